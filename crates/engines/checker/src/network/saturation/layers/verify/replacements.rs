//! Checks that each representative simulates the state whose place it takes.

use rustc_hash::FxHashSet;

use super::reader::Claims;
use super::steps::{Rules, Time};
use super::{Result, ensure};
use crate::network::saturation::layers::numbering::{
    BALLOTS_MAX, NOW, by_rank, old_by_rank, union,
};
use crate::network::saturation::layers::system::{Datum, Response, Transition};

/// The most pairs of states that one representative may lead to.
const PAIRS_MAX: usize = 10_000;

/// The representative must have each step of the current ballot that the state has. If the two
/// steps lead to different states, those must be alike in turn, in this ballot and in later ones.
pub(super) fn check(rules: &mut Rules<'_, '_>, claims: &Claims) -> Result<()> {
    let mut seen = FxHashSet::default();
    for (&own, &other) in &claims.representatives {
        let (mut open, most) = (vec![(own, other, Time::Earlier)], seen.len() + PAIRS_MAX);
        while let Some(pair) = open.pop() {
            let is_simulated = !seen.insert(pair)
                || seen.len() <= most && simulates(rules, claims, pair, &mut open)?;
            ensure(is_simulated, || {
                let [own, other] = [own, other].map(|local| rules.system.text(Datum::Local(local)));
                format!("\"{other}\" does not do all that \"{own}\" does")
            })?;
        }
    }
    Ok(())
}

fn simulates(
    rules: &mut Rules<'_, '_>,
    claims: &Claims,
    (own, other, time): (u32, u32, Time),
    open: &mut Vec<(u32, u32, Time)>,
) -> Result<bool> {
    let held = union([own, other].map(|local| rules.system.local_ballots(local)));
    // Each event is a message or none, and whether it makes the agent enter the ballot.
    let mut events = vec![(None, false)];
    for pattern in rules.patterns_for(own) {
        let has_ballot = rules.system.highest(Datum::Item(pattern)) > 0;
        let enters = has_ballot || claims.entering.contains(&pattern);
        events.extend(
            rules
                .instances(pattern, false, &held)
                .into_iter()
                .map(|message| (Some(message), enters)),
        );
        if has_ballot && (time == Time::Now || claims.late.contains(&pattern)) {
            events.extend(
                rules
                    .instances(pattern, true, &held)
                    .into_iter()
                    .map(|message| (Some(message), false)),
            );
        }
    }
    let is_alike = rules.system.summary(own) == rules.system.summary(other);
    let mut scratch = rules.system.scratch(own).filter(|_| is_alike);
    for (message, enters) in events {
        if let (Some(message), true, Some(scratch)) = (message, enters, &mut scratch) {
            let response = rules.system.respond(scratch, message)?;
            if response != Response::Unknown
                && response == rules.system.known_response(other, message)?
            {
                continue;
            }
        }
        let counts = |step: &&Transition| time == Time::Now || enters || step.highest >= NOW;
        let (ours, theirs) =
            (rules.system.transitions(own, message)?, rules.system.transitions(other, message)?);
        let (ours, theirs) = (
            Vec::from_iter(ours.iter().filter(counts)),
            Vec::from_iter(theirs.iter().filter(counts)),
        );
        let effect = |Transition { label, footprint, .. }: &Transition| {
            (*label, footprint.owner, footprint.new_ballots, footprint.is_above_older)
        };
        // A late message must leave both states as they are, and not make one of the other.
        let is_kept = |step: &Transition, from| (step.next == from) || step.highest > NOW;
        let is_late = time == Time::Now
            && !enters
            && message.is_some_and(|item| rules.system.highest(Datum::Item(item)) > 0);
        if is_late && !ours.iter().all(|step| is_kept(step, own)) {
            return Ok(false);
        }
        for (at, step) in ours.iter().enumerate() {
            if theirs.iter().any(|its| (effect(its), its.next) == (effect(step), step.next)) {
                continue;
            }
            let Some(its) = theirs.get(at).filter(|its| effect(its) == effect(step)) else {
                return Ok(false);
            };
            let after = union([step, its].map(|one| rules.system.local_ballots(one.next)));
            if after.last() > Some(&NOW) || after.len() > BALLOTS_MAX {
                return Ok(false);
            }
            let [now, later] =
                [&old_by_rank(&after) as &dyn Fn(u64) -> u64, &by_rank(&after)].map(|number| {
                    [step, its].map(|one| rules.system.renumber(Datum::Local(one.next), number))
                });
            open.extend([(now[0], now[1], Time::Now), (later[0], later[1], Time::Earlier)]);
        }
    }
    Ok(true)
}
