//! Verifies certificates of solvability or impossibility without using any code of the proof
//! search.
//!
//! A chain is replayed link by link, in linear time. Each execution must be admissible, the two
//! ends must force different decisions, and each witness must be subject to agreement and have the
//! same view in both of its executions.
//!
//! A decision table is checked against every execution. Executions that reach the same state are
//! merged, and the last round is checked per process, so the time grows with the number of states
//! before the last round rather than with the number of executions.

mod claimable_views;
pub(crate) mod decision_table;
mod model_conditions;
mod replay;
mod round_choices;
mod table_check_state;

use std::fmt;

use crate::certificate::{Answer, Certificate, ChainLink, Question, RoundModel, SCHEMA, VERSION};
use model_conditions::check_admissible;
pub(crate) use model_conditions::forced_decision;
pub(crate) use replay::{
    CertificateFault, CertificateFaultKind, ExecutionViews, ViewInterner, replay,
};

/// The largest number of processes accepted in a certificate. A set of processes must fit in a
/// machine word.
const N_MAX: u16 = 32;
/// The largest number of rounds accepted in a certificate.
const ROUNDS_MAX: u16 = 1_000;

/// The reason why a certificate was rejected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidCertificate {
    /// The index of the first invalid link of the indistinguishability chain, if one is at fault.
    pub link: Option<usize>,
    /// A description of why the certificate is invalid.
    pub reason: String,
}

impl fmt::Display for InvalidCertificate {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.link {
            Some(link) => write!(out, "link {link}: {}", self.reason),
            None => out.write_str(&self.reason),
        }
    }
}

impl std::error::Error for InvalidCertificate {}

/// The result of verifying a valid certificate: how many executions or states were checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerifiedCertificateSummary {
    /// The number of executions that the verifier replayed or, for a decision table, of global
    /// states before the last round.
    pub checked: u64,
}

/// Verifies a certificate that an agreement problem is solvable or impossible, independently of the
/// proof search.
///
/// # Errors
///
/// Fails if the certificate is corrupted or its evidence does not prove its answer.
pub fn verify(certificate: &Certificate) -> Result<VerifiedCertificateSummary, InvalidCertificate> {
    let global_error = |reason: String| InvalidCertificate { link: None, reason };
    let Certificate { schema, version, question, answer, .. } = certificate;
    if (schema.as_str(), *version) != (SCHEMA, VERSION) {
        return Err(global_error(format!(
            "found {schema} version {version}, but expected {SCHEMA} version {VERSION}"
        )));
    }
    if certificate.digest != certificate.computed_digest() {
        return Err(global_error("the file is damaged: its digest does not fit".into()));
    }
    validate_question(question).map_err(global_error)?;
    match answer {
        Answer::Impossible { chain } => verify_chain(question, chain),
        Answer::Solvable { table } => {
            decision_table::verify_table(question, table).map_err(global_error)
        }
    }
}

/// Checks that the parameters of a solvability question (model, n, f, rounds and losses) are
/// in range and consistent.
fn validate_question(question: &Question) -> Result<(), String> {
    let Question { model, n, f, rounds, losses } = *question;
    let too_many = f >= n && model != RoundModel::LossFew;
    if !(2..=N_MAX).contains(&n) || too_many || !(1..=ROUNDS_MAX).contains(&rounds) {
        return Err(format!("n = {n}, f = {f}, rounds = {rounds} is out of range"));
    }
    if model.is_two_generals() && n != 2 {
        return Err(format!("there are two armies, not {n}"));
    }
    let lost = losses.all().iter().all(|set| (1..=0b1111).contains(set));
    if !lost || !losses.is_empty() && model != RoundModel::Loss {
        return Err("loss patterns need two armies, and a set for each round".into());
    }
    Ok(())
}

fn verify_chain(
    question: &Question,
    chain: &[ChainLink],
) -> Result<VerifiedCertificateSummary, InvalidCertificate> {
    let bad = |link: usize, reason: String| InvalidCertificate { link: Some(link), reason };
    if chain.len() < 2 {
        return Err(InvalidCertificate {
            link: None,
            reason: "a chain needs two executions".into(),
        });
    }
    let mut views = ViewInterner::default();
    let mut before: Option<(u16, ExecutionViews)> = None;
    let mut ends = Vec::new();
    for (at, link) in chain.iter().enumerate() {
        let replayed = replay(question, &link.execution, &mut views).map_err(|why| bad(at, why))?;
        check_admissible(question, &replayed, &views).map_err(|why| bad(at, why))?;
        if let Some((witness, earlier)) = &before {
            check_indistinguishable(question, *witness, earlier, &replayed)
                .map_err(|why| bad(at - 1, why))?;
        }
        let last = at + 1 == chain.len();
        if at == 0 || last {
            let value = forced_decision(question, &replayed);
            let free = || bad(at, "nothing forces a decision at this end of the chain".into());
            ends.push(value.ok_or_else(free)?);
        }
        before = match (link.same, last) {
            (Some(witness), false) => Some((witness, replayed)),
            (None, true) => None,
            (None, false) => return Err(bad(at, "no process links it to the next".into())),
            (Some(_), true) => return Err(bad(at, "the last link leads nowhere".into())),
        };
    }
    if ends[0] == ends[1] {
        let why = format!("both ends of the chain force the decision {}", ends[0]);
        return Err(bad(chain.len() - 1, why));
    }
    Ok(VerifiedCertificateSummary { checked: chain.len() as u64 })
}

/// Checks that `p` is correct and has the same final view in both executions. It then decides the
/// same in both.
fn check_indistinguishable(
    question: &Question,
    p: u16,
    a: &ExecutionViews,
    b: &ExecutionViews,
) -> Result<(), String> {
    if p >= question.n {
        return Err(format!("there is no process p{p}"));
    }
    let both = [("this", a), ("the next", b)];
    if let Some((which, _)) = both.iter().find(|(_, one)| one.faulty.contains(&p)) {
        return Err(format!("p{p} need not agree in {which} execution: it is faulty"));
    }
    if a.final_view(p) != b.final_view(p) {
        return Err(format!("p{p} can tell this execution from the next"));
    }
    Ok(())
}
