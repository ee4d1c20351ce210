//! Tests the synchronous models with send and general omissions.

use quorate_prover::{Question, RoundModel};

use crate::{chain_len, prove_exhaustively, question};

#[test]
fn omissions_need_as_many_rounds_as_crashes() {
    for (model, n, f, rounds, impossible) in [
        (RoundModel::Omission, 3, 1, 1, true),
        (RoundModel::Omission, 3, 1, 2, false),
        (RoundModel::Omission, 4, 1, 1, true),
        (RoundModel::Omission, 4, 1, 2, false),
        (RoundModel::GeneralOmission, 3, 1, 1, true),
        (RoundModel::GeneralOmission, 3, 1, 2, false),
    ] {
        let proof = prove_exhaustively(question(model, n, f, rounds));
        assert_eq!(chain_len(&proof).is_some(), impossible, "{model:?}, n = {n}, {rounds} rounds");
    }
}

#[test]
fn uniform_agreement_despite_general_omission_needs_a_majority() {
    for (n, rounds, impossible) in
        [(2, 1, true), (2, 2, true), (2, 3, true), (3, 1, true), (3, 2, false)]
    {
        let problem = question(RoundModel::GeneralOmission, n, 1, rounds);
        let proof = prove_exhaustively(Question { uniform: true, ..problem });
        assert_eq!(chain_len(&proof).is_some(), impossible, "n = {n}, {rounds} rounds");
    }
    let proof = prove_exhaustively(question(RoundModel::GeneralOmission, 2, 1, 1));
    assert_eq!(chain_len(&proof), None, "without uniformity one correct process is free to decide");
}

#[test]
fn uniformity_needs_no_extra_round_with_crashes_or_send_omissions() {
    for (n, f, rounds) in [(3, 1, 1), (3, 1, 2), (3, 2, 2), (4, 2, 2)] {
        let problem = question(RoundModel::Crash, n, f, rounds);
        let proof = prove_exhaustively(Question { uniform: true, ..problem });
        assert_eq!(proof.counts, prove_exhaustively(problem).counts);
        let send = Question { model: RoundModel::Omission, n: 3, f: 1, ..problem };
        if (n, f) == (3, 1) {
            assert_eq!(
                chain_len(&prove_exhaustively(Question { uniform: true, ..send })).is_some(),
                rounds == 1
            );
        }
    }
}
