//! Tests the synchronous Byzantine models, with and without signatures.

use quorate_prover::{
    Answer, Certificate, ExecutionsExamined, ProofSearchLimits, RoundModel, prove, verify,
};

use crate::{chain_len, prove_exhaustively, prove_with, question};

#[test]
fn one_traitor_graphs_match_an_independent_computation() {
    for (n, rounds, runs, unions, views, components, joined) in [
        (3, 1, 48, 48, 24, 1, true),
        (3, 2, 3_072, 768, 672, 1, true),
        (4, 1, 256, 192, 64, 1, true),
        (4, 2, 1_048_576, 12_288, 11_584, 16, false),
        (5, 1, 1_280, 640, 160, 1, true),
    ] {
        let proof = prove_exhaustively(question(RoundModel::Byzantine, n, 1, rounds));
        let counts = proof.counts;
        let found = (counts.runs, counts.unions, counts.views, counts.components);
        assert_eq!(found, (runs, unions, views, components), "n = {n}, {rounds} rounds");
        assert_eq!(chain_len(&proof).is_some(), joined, "n = {n}, {rounds} rounds");
    }
}

#[test]
fn oral_agreement_is_impossible_if_n_is_at_most_3f() {
    for (n, f) in [(2, 1), (3, 1), (4, 2), (5, 2), (6, 2), (9, 3)] {
        for rounds in 1..=3 {
            let proof = prove_with(
                ExecutionsExamined::Covering,
                question(RoundModel::Byzantine, n, f, rounds),
            );
            assert_eq!(proof.as_ref().and_then(chain_len), Some(3), "n = {n}, f = {f}");
        }
    }
    assert_eq!(
        prove_with(ExecutionsExamined::Covering, question(RoundModel::Byzantine, 4, 1, 2)),
        None
    );
    let shortest = prove_exhaustively(question(RoundModel::Byzantine, 3, 1, 2));
    assert_eq!(chain_len(&shortest), Some(3), "and no chain is shorter than the ring");
}

#[test]
fn signatures_relax_the_bound_to_n_above_2f() {
    for (n, f) in [(2, 1), (3, 2), (4, 2), (4, 3)] {
        for rounds in 1..=4 {
            let proof = prove_with(
                ExecutionsExamined::Covering,
                question(RoundModel::Signed, n, f, rounds),
            );
            assert_eq!(proof.as_ref().and_then(chain_len), Some(3), "n = {n}, f = {f}");
        }
    }
    assert_eq!(
        prove_with(ExecutionsExamined::Covering, question(RoundModel::Signed, 3, 1, 2)),
        None
    );
    for n in [3, 4] {
        assert!(
            chain_len(&prove_exhaustively(question(RoundModel::Signed, n, 1, 1))).is_some(),
            "n = {n}, one round"
        );
        assert!(
            chain_len(&prove_exhaustively(question(RoundModel::Signed, n, 1, 2))).is_none(),
            "n = {n}, two rounds"
        );
    }
}

#[test]
fn a_forged_signature_and_a_lie_of_a_correct_process_are_refused() {
    let problem = question(RoundModel::Signed, 2, 1, 2);
    let Answer::Impossible { chain } = prove(problem, ProofSearchLimits::NONE).unwrap().answer
    else {
        panic!()
    };
    let refused = |chain| {
        let result = verify(&Certificate::new(problem, Answer::Impossible { chain }));
        result.expect_err("it is not true").reason
    };
    let mut forged = chain.clone();
    let fault = forged[0].execution.faults.iter_mut().find(|fault| fault.contains("@2:")).unwrap();
    *fault = "lie p0@2:p1=(1,1)".into();
    assert!(refused(forged).contains("p0 forges a signature of p1"));
    let mut blamed = chain.clone();
    blamed[0].execution.faulty.clear();
    assert!(refused(blamed).contains("not said to be faulty"));
    let mut oral = chain;
    oral[0].execution.faults.push("lie p0@2:p1=(1,".into());
    assert!(refused(oral).contains("is not a fault such as"));
}
