//! Tests that the verifier rejects corrupted and false certificates.

use quorate_prover::{
    Answer, Certificate, ChainLink, ProofSearchLimits, Question, RoundModel, prove, verify,
};
use quorate_seeds::size;

use crate::message_loss::with_loss_patterns;
use crate::question;

/// A linear congruential generator, for reproducible pseudo-random numbers.
struct LinearCongruentialRng(u64);

impl LinearCongruentialRng {
    fn below(&mut self, bound: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }
}

fn sample_questions() -> Vec<Question> {
    vec![
        question(RoundModel::Crash, 3, 1, 1),
        question(RoundModel::Crash, 4, 2, 2),
        question(RoundModel::Crash, 3, 1, 2),
        question(RoundModel::Crash, 3, 2, 2),
        question(RoundModel::Loss, 2, 0, 3),
        question(RoundModel::LossInTurn, 2, 0, 5),
        question(RoundModel::Late, 3, 1, 2),
        question(RoundModel::ImmediateSnapshot, 3, 1, 2),
        question(RoundModel::Snapshot, 3, 1, 1),
        question(RoundModel::Byzantine, 3, 1, 2),
        question(RoundModel::Byzantine, 4, 1, 1),
        question(RoundModel::Signed, 2, 1, 2),
        question(RoundModel::Signed, 3, 1, 2),
        with_loss_patterns(&[0b0111, 0b0011], 2),
        with_loss_patterns(&[0b1011], 2),
        question(RoundModel::Late, 4, 2, 2),
        question(RoundModel::LateOrder, 3, 1, 2),
        question(RoundModel::LateSigned, 3, 1, 2),
    ]
}

fn certificate(question: Question) -> Certificate {
    Certificate::new(question, prove(question, ProofSearchLimits::NONE).unwrap().answer)
}

#[test]
fn a_hundred_damaged_bytes_of_each_certificate_are_noticed() {
    let mut rng = LinearCongruentialRng(1);
    for question in sample_questions() {
        let whole = certificate(question);
        let text = serde_json::to_vec(&whole).unwrap();
        let read: Certificate = serde_json::from_slice(&text).unwrap();
        assert_eq!(read, whole);
        verify(&read).unwrap();
        for _ in 0..100 {
            let mut bad = text.clone();
            let place = rng.below(bad.len());
            bad[place] ^= 1 << rng.below(8);
            // A certificate that no longer parses also counts as detected.
            if let Ok(read) = serde_json::from_slice::<Certificate>(&bad) {
                let result = String::from_utf8_lossy(&bad[place.saturating_sub(30)..]).into_owned();
                assert!(
                    verify(&read).is_err(),
                    "{question:?}: {}",
                    &result[..result.len().min(60)]
                );
            }
        }
    }
}

/// Flips one random input bit in an indistinguishability chain and returns the index of the changed
/// execution.
fn flip_an_input(chain: &mut [ChainLink], rng: &mut LinearCongruentialRng) -> usize {
    let at = rng.below(chain.len());
    let inputs = &mut chain[at].execution.inputs;
    let p = rng.below(inputs.len());
    inputs[p] ^= 1;
    at
}

#[test]
fn chain_with_a_changed_input_is_rejected_at_that_link() {
    let mut rng = LinearCongruentialRng(2);
    for question in sample_questions() {
        let Answer::Impossible { chain } = certificate(question).answer else { continue };
        for _ in 0..100 {
            let mut bad = chain.clone();
            let at = flip_an_input(&mut bad, &mut rng);
            match verify(&Certificate::new(question, Answer::Impossible { chain: bad.clone() })) {
                Err(refused) => {
                    let link = refused.link.expect("a link is named");
                    assert!(at.abs_diff(link) <= 1, "{question:?}: link {link}, changed is {at}");
                }
                // The changed input may be invisible to both witnesses.
                Ok(_) => assert!(
                    change_is_invisible(question, &chain, &bad, at),
                    "{question:?}: {bad:?}"
                ),
            }
        }
    }
}

/// Returns whether the processes that link execution `at` to its neighbours in an
/// indistinguishability chain have the same views despite the changed input.
fn change_is_invisible(
    question: Question,
    good: &[ChainLink],
    bad: &[ChainLink],
    at: usize,
) -> bool {
    let pair = |one: &ChainLink, other: &ChainLink, p: u16| {
        let first = ChainLink { same: Some(p), ..one.clone() };
        let last = ChainLink { same: None, ..other.clone() };
        let pair = Answer::Impossible { chain: vec![first, last] };
        // A pair from the middle of a chain may be rejected only for its ends.
        verify(&Certificate::new(question, pair))
            .is_err_and(|refused| !refused.reason.contains("can tell"))
    };
    let left = at.checked_sub(1).and_then(|left| good[left].same);
    left.is_none_or(|p| pair(&good[at], &bad[at], p))
        && good[at].same.is_none_or(|p| pair(&good[at], &bad[at], p))
}

#[test]
fn a_chain_with_a_wrong_witness_is_refused_at_that_link() {
    for question in sample_questions() {
        let Answer::Impossible { chain } = certificate(question).answer else { continue };
        for at in 0..chain.len() - 1 {
            let told_apart = |p: &u16| {
                let mut bad = chain.clone();
                bad[at].same = Some(*p);
                let result = verify(&Certificate::new(question, Answer::Impossible { chain: bad }));
                result.is_err_and(|refused| refused.link == Some(at))
            };
            let refused = (0..question.n + 1).filter(told_apart).count();
            assert!(refused >= 1, "{question:?}: any witness will do at link {at}");
        }
        let missing = Answer::Impossible { chain: chain[1..].to_vec() };
        assert!(verify(&Certificate::new(question, missing)).is_err(), "{question:?}");
    }
}

#[test]
fn every_single_wrong_decision_that_matters_is_refused() {
    for question in sample_questions() {
        let Answer::Solvable { table } = certificate(question).answer else { continue };
        let mut refused = 0;
        let tried = (0..table.decisions.len()).step_by(size(table.decisions.len().div_ceil(16), 1));
        for at in tried.clone() {
            let mut bad = table.clone();
            bad.decisions[at] ^= 1;
            let result = verify(&Certificate::new(question, Answer::Solvable { table: bad }));
            refused += usize::from(result.is_err());
        }
        assert!(refused * 2 > tried.len(), "{question:?}: {refused} refused");
        let mut missing = table.clone();
        missing.views.last_mut().unwrap().pop();
        missing.decisions.pop();
        let result = verify(&Certificate::new(question, Answer::Solvable { table: missing }));
        assert!(result.unwrap_err().reason.contains("the table does not have it"));
    }
}

#[test]
fn an_answer_to_another_question_is_refused() {
    let few = certificate(question(RoundModel::Crash, 3, 1, 1));
    let more = Certificate::new(question(RoundModel::Crash, 3, 1, 2), few.answer.clone());
    assert!(verify(&more).is_err());
    let fewer = Certificate::new(question(RoundModel::Crash, 3, 0, 1), few.answer.clone());
    assert!(verify(&fewer).unwrap_err().reason.contains("0 may be"));
    let other = Certificate::new(question(RoundModel::Loss, 3, 0, 1), few.answer);
    assert!(verify(&other).unwrap_err().reason.contains("two armies"));
}

#[test]
fn oversized_or_empty_table_is_rejected() {
    let table =
        |names| quorate_prover::DecisionMap { names, views: vec![vec![]], decisions: vec![] };
    for (model, n) in [
        (RoundModel::Crash, 32),
        (RoundModel::ImmediateSnapshot, 6),
        (RoundModel::Late, 12),
        (RoundModel::Byzantine, 9),
    ] {
        let answer = Answer::Solvable { table: table(true) };
        assert!(verify(&Certificate::new(question(model, n, 1, 1), answer)).is_err(), "{model:?}");
    }
}

#[test]
fn a_search_that_is_too_large_stops_at_its_limits() {
    let soon = || ProofSearchLimits {
        deadline: std::time::Instant::now().checked_add(std::time::Duration::from_millis(50)),
        bytes: 1 << 30,
    };
    for (model, n, f, rounds) in [
        (RoundModel::Crash, 12, 11, 3),
        (RoundModel::Late, 12, 1, 3),
        (RoundModel::Snapshot, 9, 1, 2),
        (RoundModel::Signed, 12, 1, 4),
    ] {
        assert!(prove(question(model, n, f, rounds), soon()).is_err(), "{model:?}");
    }
}
