//! Tests k-set agreement on k + 1 input values.

use quorate_prover::{
    Answer, Certificate, ExecutionsExamined, ProofSearchLimits, ProofSearchResult, Question,
    RoundModel, Simplex,
};
use quorate_prover::{SearchStopped, prove, prove_by, verify};

use crate::question;

fn k_set_question(model: RoundModel, n: u16, f: u16, rounds: u16, k: u16) -> Question {
    Question { k, ..question(model, n, f, rounds) }
}

fn uniform(question: Question) -> Question {
    Question { uniform: true, ..question }
}

/// Runs the prover on a solvability question and verifies the resulting certificate.
fn prove_and_verify(question: Question) -> ProofSearchResult {
    let proof = prove(question, ProofSearchLimits::NONE)
        .unwrap_or_else(|why| panic!("{question:?}: {why}"));
    let checked = verify(&Certificate::new(question, proof.answer.clone()));
    checked.unwrap_or_else(|refused| panic!("{question:?}: {refused}"));
    proof
}

/// Returns the number of simplices in the impossibility proof, or `None` if the question is
/// solvable.
fn impossibility_size(question: Question) -> Option<usize> {
    match prove_and_verify(question).answer {
        Answer::Parity { simplices } => Some(simplices.len()),
        _ => None,
    }
}

#[test]
fn k_set_agreement_needs_one_more_round_per_k_crashes() {
    for (n, f, k) in [
        (3, 1, 2),
        (3, 2, 2),
        (4, 2, 2),
        (4, 3, 2),
        (4, 2, 3),
        (5, 1, 2),
        (5, 2, 2),
        (5, 3, 2),
        (5, 4, 2),
        (6, 3, 2),
    ] {
        // A violation needs k + 1 survivors, so crashes that leave fewer do not add rounds.
        let least = f.min(n - k - u16::from(n > k)) / k + 1;
        for rounds in 1..=least {
            let found = impossibility_size(k_set_question(RoundModel::Crash, n, f, rounds, k));
            assert_eq!(found.is_none(), rounds == least, "n = {n}, f = {f}, k = {k}, {rounds}");
        }
    }
}

#[test]
fn snapshot_proofs_have_the_size_of_the_chromatic_subdivision() {
    for (n, rounds, k, simplices) in
        [(3, 1, 2, 13), (3, 2, 2, 13 * 13), (3, 3, 2, 13 * 13 * 13), (4, 1, 2, 13), (4, 1, 3, 75)]
    {
        let problem = k_set_question(RoundModel::ImmediateSnapshot, n, 1, rounds, k);
        assert_eq!(impossibility_size(problem), Some(simplices), "n = {n}, {rounds} rounds");
    }
    assert_eq!(impossibility_size(k_set_question(RoundModel::Snapshot, 3, 1, 1, 2)), Some(13));
    // With one late process, 2-set agreement is solvable.
    for (n, rounds) in [(3, 1), (3, 2), (4, 1)] {
        assert_eq!(
            impossibility_size(k_set_question(RoundModel::Late, n, 1, rounds, 2)),
            None,
            "n = {n}"
        );
    }
}

#[test]
fn omissions_cost_rounds_only_for_uniform_set_agreement() {
    let problem = |model, f, rounds| k_set_question(model, 3, f, rounds, 2);
    assert_eq!(impossibility_size(problem(RoundModel::Omission, 2, 1)), None);
    assert!(impossibility_size(uniform(problem(RoundModel::Omission, 2, 1))).is_some());
    assert_eq!(impossibility_size(uniform(problem(RoundModel::Omission, 2, 2))), None);
    assert_eq!(impossibility_size(uniform(problem(RoundModel::Omission, 1, 1))), None);
    assert!(impossibility_size(uniform(problem(RoundModel::GeneralOmission, 2, 1))).is_some());
}

#[test]
fn every_small_question_about_omissions_and_two_values_has_an_answer() {
    let mut impossible = Vec::new();
    for model in [RoundModel::Omission, RoundModel::GeneralOmission] {
        for (n, f) in [(3, 1), (3, 2), (4, 1), (4, 2), (4, 3)] {
            for rounds in [1, 2] {
                let problem = k_set_question(model, n, f, rounds, 2);
                // A non-uniform violation needs three correct processes.
                let found = impossibility_size(problem);
                assert_eq!(found, None, "{problem:?}");
                if impossibility_size(uniform(problem)).is_some() {
                    impossible.push((model, n, f, rounds));
                }
            }
        }
    }
    let (send, general) = (RoundModel::Omission, RoundModel::GeneralOmission);
    let one = [(3, 2, 1), (4, 2, 1), (4, 3, 1)].map(|(n, f, rounds)| (send, n, f, rounds));
    // With general omissions, two faulty processes can each stay isolated for ever.
    let more = [(3, 2, 1), (3, 2, 2), (4, 2, 1), (4, 3, 1), (4, 3, 2)];
    let more = more.map(|(n, f, rounds)| (general, n, f, rounds));
    assert_eq!(impossible, [&one[..], &more].concat());
}

#[test]
fn k_at_least_n_is_solvable_in_one_round() {
    for (n, f, k) in [(2, 1, 2), (3, 2, 3), (3, 2, 4)] {
        assert_eq!(
            impossibility_size(k_set_question(RoundModel::Crash, n, f, 1, k)),
            None,
            "n = {n}, k = {k}"
        );
        assert_eq!(
            impossibility_size(k_set_question(RoundModel::ImmediateSnapshot, n, f, 1, k)),
            None,
            "n = {n}, k = {k}"
        );
    }
}

/// Returns some unsolvable k-set agreement problems, each with the simplices of its Sperner parity
/// proof.
fn sample_parity_proofs() -> Vec<(Question, Vec<Simplex>)> {
    let questions = [
        k_set_question(RoundModel::ImmediateSnapshot, 3, 1, 1, 2),
        k_set_question(RoundModel::Snapshot, 3, 1, 1, 2),
        k_set_question(RoundModel::Crash, 5, 2, 1, 2),
        uniform(k_set_question(RoundModel::Omission, 3, 2, 1, 2)),
    ];
    let with = |question: Question| match prove_and_verify(question).answer {
        Answer::Parity { simplices } => (question, simplices),
        other => panic!("{question:?}: {other:?}"),
    };
    questions.into_iter().map(with).collect()
}

fn refused(question: Question, simplices: Vec<Simplex>) -> Option<String> {
    let certificate = Certificate::new(question, Answer::Parity { simplices });
    verify(&certificate).err().map(|refused| refused.to_string())
}

#[test]
fn a_set_of_simplices_that_lacks_one_or_has_one_twice_is_refused() {
    for (question, simplices) in sample_parity_proofs() {
        let size = usize::from(question.k) + 1;
        for at in 0..simplices.len() {
            let mut fewer = simplices.clone();
            let gone = fewer.remove(at);
            let why = refused(question, fewer).expect("one is missing");
            let whys = ["do not close", "shows that", "even number"];
            assert!(whys.iter().any(|known| why.contains(known)), "{question:?}: {why}");
            if gone.who.len() == size {
                let mut more = simplices.clone();
                more.push(gone);
                assert!(refused(question, more).is_some(), "{question:?}: {at} twice");
            }
        }
    }
}

#[test]
fn a_simplex_with_another_proposal_or_other_processes_is_refused() {
    let mut rng = crate::certificates::LinearCongruentialRng(3);
    for (question, simplices) in sample_parity_proofs() {
        for _ in 0..100 {
            let mut bad = simplices.clone();
            let simplex = &mut bad[rng.below(simplices.len())];
            let p = rng.below(usize::from(question.n));
            let input = &mut simplex.execution.inputs[p];
            *input = (*input + 1 + rng.below(2) as u8) % 3;
            let unseen = simplex.execution.faulty.contains(&(p as u16)) || question.n > 3;
            let unseen = unseen || simplex.who.len() < 3;
            assert!(refused(question, bad).is_some() || unseen, "{question:?}");
            let mut bad = simplices.clone();
            let simplex = &mut bad[rng.below(simplices.len())];
            let place = rng.below(simplex.who.len());
            simplex.who[place] = rng.below(usize::from(question.n) + 2) as u16;
            if simplices != bad {
                assert!(refused(question, bad).is_some(), "{question:?}");
            }
        }
    }
}

#[test]
fn table_that_violates_validity_or_k_agreement_is_rejected() {
    let problem = k_set_question(RoundModel::Crash, 4, 1, 1, 2);
    let whole =
        prove_by(problem, ExecutionsExamined::Whole, ProofSearchLimits::NONE).unwrap().unwrap();
    let Answer::Solvable { table } = whole.answer else { panic!() };
    let mut refused = 0;
    for at in 0..table.decisions.len() {
        for other in 1..3 {
            let mut bad = table.clone();
            bad.decisions[at] = (bad.decisions[at] + other) % 3;
            let result = verify(&Certificate::new(problem, Answer::Solvable { table: bad }));
            refused += usize::from(result.is_err());
        }
    }
    assert!(refused * 2 > table.decisions.len(), "{refused}");
    // A table for 2-set agreement does not solve consensus.
    let fewer =
        Certificate::new(k_set_question(RoundModel::Crash, 4, 1, 1, 1), Answer::Solvable { table });
    assert!(verify(&fewer).is_err());
}

#[test]
fn set_agreement_is_unsupported_for_byzantine_and_loss_models() {
    for (question, simplices) in sample_parity_proofs() {
        for model in [RoundModel::Byzantine, RoundModel::Signed, RoundModel::Loss] {
            let problem = Question { model, n: 2, f: 1, ..question };
            assert!(refused(Question { model, ..question }, simplices.clone()).is_some());
            assert_eq!(
                prove(problem, ProofSearchLimits::NONE),
                Err(SearchStopped::Inconclusive),
                "{problem:?}"
            );
        }
    }
}
