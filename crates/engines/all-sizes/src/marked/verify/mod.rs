//! Checks a proof by marked quorums (decision 0079). It shares no logic with the prover.
//!
//! Only the facts about thresholds are taken from the certificate as true, once the solver's
//! verifier has accepted them. The division into parts and the decisive rules are hints, which are
//! sound whatever they are. The lists only bound the search.

mod builder;
mod calm;
mod chains;
mod closure;
mod handlers;
mod lists;
mod log_steps;
mod logs;
mod merging;
mod moves;
mod open_world;
mod rules;
mod safety;
mod step;
mod termination;
mod voters;

use std::cell::Cell;
use std::rc::Rc;

use quorate_threshold::ThresholdFact;
use quorate_threshold::theorem::FaultKind;
use quorate_threshold::voting::machine::{Claim, Machine};

#[cfg(test)]
pub(super) use self::chains::RELATIONS;
use self::open_world::AllRuns;
use super::certificate::{
    AGREEMENT, Certificate, LOG_AGREEMENT, NO_FAILURE, ONE_VALUE_CHOSEN, TERMINATION, VALIDITY,
};

/// Checks that a certificate proves its theorem about the handlers of a machine. Returns the number
/// of rules.
///
/// # Errors
/// A sentence that says why the certificate is refused. No certificate causes a panic.
pub fn verify(certificate: &Certificate, machine: &mut dyn Machine) -> Result<usize, String> {
    check(certificate, machine, Box::new(|| false))
}

/// Does what [`verify`] does, but has no result if it is told to stop.
pub fn verify_until(
    certificate: &Certificate,
    machine: &mut dyn Machine,
    must_stop: impl Fn() -> bool + 'static,
) -> Option<Result<usize, String>> {
    let was_told = Rc::new(Cell::new(false));
    let noted = Rc::clone(&was_told);
    let must_stop = move || {
        noted.set(noted.get() || must_stop());
        noted.get()
    };

    // A closure that is cut short lacks steps, so what is concluded from it counts for nothing.
    let result = check(certificate, machine, Box::new(must_stop));
    (!was_told.get()).then_some(result)
}

fn check(
    certificate: &Certificate,
    machine: &mut dyn Machine,
    must_stop: Box<dyn Fn() -> bool>,
) -> Result<usize, String> {
    let theorem = &certificate.theorem;
    if theorem.faults == FaultKind::Byzantine {
        return Err("a marked quorum proves nothing about Byzantine faults".into());
    }

    let others = [ONE_VALUE_CHOSEN, TERMINATION];
    let has_log = machine.has_log();
    let mut known = [&AGREEMENT[..], &VALIDITY, &NO_FAILURE, &others].concat();
    if has_log {
        known = [&[LOG_AGREEMENT][..], &NO_FAILURE].concat();
    }
    let own = machine.own_requirements();

    // A requirement of the protocol's own may have the name of a standard one, and then replaces
    // it.
    let (mut standard, mut leaderships) = (Vec::new(), Vec::new());
    let mut has_complete_leaders = false;
    for name in &theorem.requirements {
        match (0..).zip(&own).find(|(_, own)| own.name == *name) {
            Some((index, own)) if own.claim == Claim::OneLeader => leaderships.push(index),
            Some((_, requirement)) if has_log && requirement.claim == Claim::UniqueEntries => {}
            Some((_, requirement)) if has_log && requirement.claim == Claim::CompleteLeaders => {
                standard.push(LOG_AGREEMENT);
                has_complete_leaders = true;
            }
            Some((_, requirement)) if !has_log && requirement.claim != Claim::Agreement => {
                return Err(format!("{name} is about a log, and not values"));
            }
            Some(_) if has_log => return Err(format!("{name} is about values, and not a log")),
            Some(_) => standard.push(AGREEMENT[0]),
            None if known.contains(&name.as_str()) => standard.push(name),
            None => return Err(format!("{name} does not follow from a marked quorum")),
        }
    }
    let claims = |names: &[&str]| standard.iter().any(|name| names.contains(name));

    let facts = checked_facts(certificate)?;
    let mut rules = lists::build(certificate, machine, facts, must_stop)?;
    let rule_count = rules.arrows.iter().map(Vec::len).sum();
    if has_log {
        merging::merge_arrows(&mut rules);
    }

    // No rule follows a failure, so any requirement would hold vacuously after one.
    let all_runs = AllRuns::new(&rules);
    if has_log {
        logs::check(&all_runs, claims(&[LOG_AGREEMENT]), has_complete_leaders)?;
    } else {
        safety::check_decisions(&rules, &certificate.decisive, claims(&AGREEMENT))?;
    }

    for leadership in leaderships {
        safety::check_one_leader(&all_runs, leadership)?;
    }
    if claims(&VALIDITY) {
        safety::check_validity(&rules)?;
    }
    if claims(&[ONE_VALUE_CHOSEN]) {
        safety::check_one_value_chosen(&rules)?;
    }
    if claims(&[TERMINATION]) {
        termination::check(&rules)?;
    }
    Ok(rule_count)
}

/// Returns the facts of a certificate, if each is proved for the sizes of the theorem.
fn checked_facts(certificate: &Certificate) -> Result<Vec<ThresholdFact>, String> {
    let mut facts = Vec::new();
    for (fact, proof) in &certificate.facts {
        let proves_fact = proof.automaton == fact.automaton()
            && proof.theorem.sizes == certificate.theorem.sizes
            && proof.theorem.faults == FaultKind::Crash
            && proof.theorem.requirements.iter().any(|name| name == ThresholdFact::REQUIREMENT);
        if !proves_fact {
            return Err(format!("the proof of {fact:?} is about something else"));
        }

        crate::verify(proof).map_err(|why| format!("the proof of {fact:?} is wrong: {why}"))?;
        facts.push(fact.clone());
    }
    Ok(facts)
}
