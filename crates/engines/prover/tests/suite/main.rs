//! Tests the prover against known bounds and independently computed counts.

mod byzantine;
mod certificates;
mod crash_round_lower_bound;
mod message_loss;

use quorate_prover::{
    Answer, Certificate, ExecutionsExamined, ProofSearchLimits, ProofSearchResult, Question,
    RoundModel, prove_by, verify,
};

fn question(model: RoundModel, n: u16, f: u16, rounds: u16) -> Question {
    Question::new(model, n, f, rounds)
}

/// Answers a solvability question by one proof method, if that settles it, and verifies the
/// certificate.
fn prove_with(method: ExecutionsExamined, question: Question) -> Option<ProofSearchResult> {
    let proof = prove_by(question, method, ProofSearchLimits::NONE).unwrap()?;
    let checked = verify(&Certificate::new(question, proof.answer.clone()));
    checked.unwrap_or_else(|refused| panic!("{question:?}: {refused}"));
    Some(proof)
}

/// Answers a solvability question from the full view graph and verifies the certificate.
fn prove_exhaustively(question: Question) -> ProofSearchResult {
    prove_with(ExecutionsExamined::Whole, question).expect("the whole graph has an answer")
}

/// Returns the number of executions in the proof's indistinguishability chain, if it has one.
fn chain_len(proof: &ProofSearchResult) -> Option<usize> {
    match &proof.answer {
        Answer::Impossible { chain } => Some(chain.len()),
        Answer::Solvable { .. } => None,
    }
}
