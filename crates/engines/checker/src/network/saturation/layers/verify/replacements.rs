//! Checks that each representative of a certificate simulates the state whose place it takes.
//!
//! At the end of a ballot, the proof replaces a local state by its *representative*, and follows
//! only that. No run is lost if the representative *simulates* the state: it has each of the
//! state's steps in every later ballot, with the same messages and facts, and the two steps lead to
//! equal states, or to a *pair* of which one simulates the other in turn. So the check assumes that
//! of each pair that it meets, and verifies one step of each.
//!
//! - [`NOW`] is the current ballot, and smaller ones are *old*. A `local` is a state of an *agent*,
//!   which is a process or an independent part of one.
//! - The [`Time`] of an agent says whether it has acted in the current ballot. A step that does not
//!   take it there belongs to an earlier ballot, and was explored before the replacement.
//! - A *pattern* is a message up to the numbers of its ballots, and its *instances* have those in
//!   every order among the receiver's. A *late* instance has only old ballots. `steps.rs` checks
//!   that the certificate lists the pattern of every message that is sent.
//! - An *execution* is one plain run of a handler. A *transition* is made from executions, and may
//!   include a crash and a restart.

use std::rc::Rc;

use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::executions::{self, Execution};
use super::reader::Claims;
use super::steps::{Event, Rules, Time};
use super::{Result, refuse};
use crate::network::saturation::items::ItemId;
use crate::network::saturation::layers::numbering::{
    BALLOTS_MAX, NOW, by_rank, old_by_rank, union,
};
use crate::network::saturation::layers::patterns::Arrival;
use crate::network::saturation::layers::system::{Datum, LocalId, Transition};

/// The most new pairs that one replacement may lead to. Beyond that the certificate is refused.
const PAIRS_MAX: usize = 10_000;

/// A state and the state that is to simulate it. Their ballots are numbered together.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Pair {
    replaced: LocalId,
    simulator: LocalId,
    /// The time of both.
    time: Time,
}

/// Checks all representatives of a certificate.
///
/// Returns each state between two ballots that was met, with the state that simulates it. The
/// ballots of such a pair are numbered together by their rank.
pub(super) fn check(rules: &mut Rules<'_, '_>, claims: &Claims) -> Result<Vec<(LocalId, LocalId)>> {
    // The states with one representative are checked together, so that they share its executions.
    let mut claimed = Vec::from_iter(&claims.representatives);
    claimed.sort_unstable_by_key(|(replaced, representative)| (**representative, **replaced));

    let mut seen = IndexSet::default();
    for group in claimed.chunk_by(|(_, left), (_, right)| left == right) {
        let mut simulation =
            Simulation { rules, claims, unchecked: Vec::new(), executions: FxHashMap::default() };
        for &(&replaced, &simulator) in group {
            let pair = Pair { replaced, simulator, time: Time::Earlier };
            if !simulation.holds_from(pair, &mut seen)? {
                let texts = simulation.rules.system.texts_of(&[replaced, simulator]);
                return refuse(format!(
                    "the certificate replaces one state by another, but \"{}\" does not do all \
                     that \"{}\" does",
                    texts[1], texts[0]
                ));
            }
        }
    }

    let between_ballots = seen.into_iter().filter(|pair| pair.time == Time::Earlier);
    Ok(between_ballots.map(|pair| (pair.replaced, pair.simulator)).collect())
}

/// The check of the states that have one representative.
struct Simulation<'s, 'c, 'q> {
    rules: &'s mut Rules<'c, 'q>,
    claims: &'s Claims,
    /// The pairs that have been assumed, and have yet to be checked.
    unchecked: Vec<Pair>,
    /// The executions of the simulating states, by the state and the event's message.
    executions: FxHashMap<(LocalId, Option<ItemId>), Rc<[Execution]>>,
}

impl Simulation<'_, '_, '_> {
    /// Returns true if a pair and all pairs that it leads to are simulations. `seen` has the pairs
    /// that have been checked before. None of them has failed, because that ends the verification.
    fn holds_from(
        &mut self,
        first: Pair,
        seen: &mut IndexSet<Pair, FxBuildHasher>,
    ) -> Result<bool> {
        let seen_max = seen.len() + PAIRS_MAX;
        self.unchecked.push(first);

        while let Some(pair) = self.unchecked.pop() {
            if !seen.insert(pair) {
                continue;
            }
            if seen.len() > seen_max || !self.rules.system.look_alike(pair.replaced, pair.simulator)
            {
                return Ok(false);
            }
            for event in self.events(pair) {
                if !self.holds_on(pair, event)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Returns all that can happen to a pair in the current ballot.
    fn events(&mut self, pair: Pair) -> Vec<Event> {
        let system = &self.rules.system;
        let held =
            union([system.local_ballots(pair.replaced), system.local_ballots(pair.simulator)]);

        let mut events = vec![Event::INTERNAL];
        for pattern in self.rules.patterns_for(pair.replaced) {
            // A message without a ballot counts as one of the current ballot only if it is listed.
            let has_ballot = self.rules.system.has_ballot(pattern);
            let is_current = has_ballot || self.claims.entering.contains(&pattern);
            for message in self.rules.instances(pattern, Arrival::Current, &held) {
                events.push(Event { message: Some(message), is_current });
            }

            // Before an agent has acted in this ballot, a late message matters only if it lets the
            // agent open the ballot. The certificate must list such a pattern.
            if has_ballot && (pair.time == Time::Now || self.claims.late.contains(&pattern)) {
                for message in self.rules.instances(pattern, Arrival::Late, &held) {
                    events.push(Event { message: Some(message), is_current: false });
                }
            }
        }
        events
    }

    /// Returns the executions of a simulating state. Many states are compared with each.
    fn executions_of_simulator(
        &mut self,
        simulator: LocalId,
        message: Option<ItemId>,
    ) -> Result<Rc<[Execution]>> {
        if let Some(known) = self.executions.get(&(simulator, message)) {
            return Ok(Rc::clone(known));
        }
        let executions: Rc<[Execution]> =
            executions::on_event(&mut self.rules.system, simulator, message)?.into();
        self.executions.insert((simulator, message), Rc::clone(&executions));
        Ok(executions)
    }

    /// Returns true if the simulator of a pair does all that the replaced state does on an event,
    /// provided that the pairs which this adds to `unchecked` are simulations too.
    fn holds_on(&mut self, pair: Pair, event: Event) -> Result<bool> {
        let Pair { replaced, simulator, time } = pair;
        let wanted = executions::on_event(&mut self.rules.system, replaced, event.message)?;
        let offered = self.executions_of_simulator(simulator, event.message)?;

        // Only the representative is followed further, so the verifier would not notice a misuse of
        // ballots by the replaced state alone. If both misuse them, the certificate is refused
        // wherever this event really happens, and their results do not matter.
        let is_now = event.is_in_ballot(time);
        let system = &mut self.rules.system;
        if executions::misuse_of_ballots(system, (replaced, event.message), &wanted, is_now)?
            .is_some()
        {
            let stimulus = (simulator, event.message);
            return Ok(executions::misuse_of_ballots(system, stimulus, &offered, is_now)?.is_some());
        }

        // Nearly all messages are settled without making transitions. A message that is ignored
        // gives no step to match, and equal executions give equal transitions.
        let system = &self.rules.system;
        if event.message.is_some() {
            if executions::are_idle(system, replaced, &wanted) {
                return Ok(true);
            }
            if event.is_current
                && executions::have_same_result(system, [replaced, simulator], [&wanted, &offered])
            {
                return Ok(true);
            }
        }
        self.has_all_transitions(pair, event)
    }

    /// Does the same as [`Simulation::holds_on`], by finding a counterpart for each transition.
    fn has_all_transitions(&mut self, pair: Pair, event: Event) -> Result<bool> {
        let is_now = event.is_in_ballot(pair.time);
        let steps = self.relevant_steps(pair.replaced, event, is_now)?;
        let counterparts = self.relevant_steps(pair.simulator, event, is_now)?;

        // A late message must not change an agent that has acted in this ballot, unless the agent
        // opens a later one. The replaced state is not followed further, so that is checked here.
        let is_late = pair.time == Time::Now
            && !event.is_current
            && event.message.is_some_and(|message| self.rules.system.has_ballot(message));
        if is_late && steps.iter().any(|step| step.next != pair.replaced && step.highest <= NOW) {
            return Ok(false);
        }

        for (index, step) in steps.iter().enumerate() {
            let has_same_effect = |counterpart| have_same_effect(step, counterpart, is_now);
            let has_equal = counterparts
                .iter()
                .any(|counterpart| has_same_effect(counterpart) && counterpart.next == step.next);
            if has_equal {
                continue;
            }

            // Any counterpart would do, and the one at the same position is the natural guess. A
            // wrong guess can only get the certificate refused.
            let Some(counterpart) = counterparts.get(index) else { return Ok(false) };
            if !has_same_effect(counterpart) || !self.assume_pair(step.next, counterpart.next) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the transitions on an event that belong to the current ballot or to a later one.
    /// `is_now` tells whether the agent is in the current ballot, whatever the transition does.
    fn relevant_steps(
        &mut self,
        local: LocalId,
        event: Event,
        is_now: bool,
    ) -> Result<Vec<Transition>> {
        let transitions = self.rules.system.transitions(local, event.message)?;
        Ok(transitions.iter().filter(|step| is_now || step.highest >= NOW).copied().collect())
    }

    /// Notes that one state must simulate another after a step of the current ballot: for the rest
    /// of this ballot, and once it is an old one. Returns false if their ballots cannot be numbered
    /// for that, because they hold a later ballot, or too many.
    fn assume_pair(&mut self, replaced: LocalId, simulator: LocalId) -> bool {
        let system = &mut self.rules.system;
        let held = union([system.local_ballots(replaced), system.local_ballots(simulator)]);
        if held.iter().any(|ballot| *ballot > NOW) || held.len() > BALLOTS_MAX {
            return false;
        }

        self.unchecked.push(Pair {
            replaced: system.renumber(Datum::Local(replaced), old_by_rank(&held)),
            simulator: system.renumber(Datum::Local(simulator), old_by_rank(&held)),
            time: Time::Now,
        });
        self.unchecked.push(Pair {
            replaced: system.renumber(Datum::Local(replaced), by_rank(&held)),
            simulator: system.renumber(Datum::Local(simulator), by_rank(&held)),
            time: Time::Earlier,
        });
        true
    }
}

/// Returns true if two transitions add the same messages and facts, need the same owner of the
/// current ballot, and either both misuse ballots or neither does.
///
/// A transition with a crash and a restart has the draws of two executions, so it may misuse
/// ballots although no single execution does.
fn have_same_effect(step: &Transition, counterpart: &Transition, is_now: bool) -> bool {
    let is_misuse = |Transition { footprint, .. }: &Transition| {
        footprint.uses_numbers || footprint.new_ballots > 1 || (is_now && footprint.is_above_older)
    };
    step.label == counterpart.label
        && step.footprint.owner == counterpart.footprint.owner
        && is_misuse(step) == is_misuse(counterpart)
}
