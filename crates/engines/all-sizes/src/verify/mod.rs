//! Checks a certificate. It builds every formula anew, and shares no code with the search.

mod arithmetic;
mod events;
mod rounds;
mod well_formed;

use quorate_threshold::automaton::{Body, Linear, Tree};
use quorate_threshold::theorem::FaultKind;

use self::arithmetic::{Checker, Refutations, facts_of_sizes, le, named, number, value_at, walk};
use crate::certificate::{Certificate, Clause, Query};

/// Checks that a certificate proves its theorem about its automaton. Returns the number of
/// refutations.
///
/// Whether the automaton is that of some protocol is for the caller to check.
///
/// # Errors
/// A sentence that says what is wrong. No certificate causes a panic.
pub fn verify(certificate: &Certificate) -> Result<usize, String> {
    well_formed::check(certificate)?;
    let mut refutations =
        Refutations(certificate.refutations.iter().map(|(query, it)| (query, it)).collect());
    if refutations.0.len() < certificate.refutations.len() {
        return Err("a query is refuted twice".into());
    }
    match &certificate.automaton.body {
        Body::Rounds(body) => rounds::check(certificate, body, &mut refutations)?,
        _ if !certificate.nodes.is_empty() => return Err("only rounds have nodes".into()),
        Body::Events(body) => events::check(certificate, body, &mut refutations)?,
        Body::Quorums(size) => check_quorums(certificate, size, &mut refutations)?,
    }
    match refutations.0.keys().next() {
        Some(query) => Err(format!("the refutation of {query:?} belongs to nothing")),
        None => Ok(certificate.refutations.len()),
    }
}

fn check_quorums(
    Certificate { theorem, automaton, .. }: &Certificate,
    size: &Tree<Linear>,
    refutations: &mut Refutations<'_>,
) -> Result<(), String> {
    let (facts, faults) = (facts_of_sizes(&theorem.sizes), theorem.faults);
    for name in &theorem.requirements {
        let is_intersection = match name.as_str() {
            "quorum-intersection" => true,
            "quorum-availability" => false,
            _ => return Err(format!("{name} does not follow from the size of a quorum")),
        };
        let mut cases = Vec::new();
        walk(size, 1, &[], &mut |size, known| {
            let (size, n, f) = (value_at(size, 1), named('n'), named('f'));
            let violation = match is_intersection {
                true => le(size * 2, n + f * (faults == FaultKind::Byzantine)),
                false => le(n - f * (faults != FaultKind::None) + number(1), size),
            };
            cases.push([known, &[violation]].concat());
        });
        let paths = |clause: &Clause, process| {
            (*clause == Clause::Path && process == 1).then(|| cases.clone().into())
        };
        let query = Query::Violation(name.clone(), Vec::new());
        refutations.require(&query, || Checker::new(automaton, &[&facts], &paths))?;
    }
    Ok(())
}
