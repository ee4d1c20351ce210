//! Checks that each representative simulates the state whose place it takes.

use std::rc::Rc;

use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::executions::{self, Execution};
use super::reader::Claims;
use super::steps::{Rules, Time};
use super::{Result, ensure};
use crate::network::saturation::layers::numbering::{
    BALLOTS_MAX, NOW, by_rank, old_by_rank, union,
};
use crate::network::saturation::layers::system::{Datum, Transition};

/// The most pairs of states that one representative may lead to.
const PAIRS_MAX: usize = 10_000;

/// A state, the state that simulates it, and the time of both.
type Pair = (u32, u32, Time);

/// A message or none, and whether it makes the agent enter the ballot.
type Event = (Option<u32>, bool);

/// Checks that each representative has every step of the current ballot that its state has. If the
/// two steps lead to different states, those must be alike in turn, in this ballot and later ones.
///
/// Returns each state between two ballots that was met, with the state that simulates it. The
/// ballots of such a pair are numbered together by their rank.
pub(super) fn check(rules: &mut Rules<'_, '_>, claims: &Claims) -> Result<Vec<(u32, u32)>> {
    let mut claimed =
        Vec::from_iter(claims.representatives.iter().map(|(state, other)| (*state, *other)));
    claimed.sort_unstable_by_key(|(state, other)| (*other, *state));

    let mut seen = IndexSet::<Pair, FxBuildHasher>::default();
    for group in claimed.chunk_by(|a, b| a.1 == b.1) {
        let mut simulation =
            Simulation { rules, claims, open: Vec::new(), known: FxHashMap::default() };
        for &(state, other) in group {
            let most = seen.len() + PAIRS_MAX;
            simulation.open.push((state, other, Time::Earlier));
            while let Some(pair) = simulation.open.pop() {
                let is_simulated =
                    !seen.insert(pair) || seen.len() <= most && simulation.holds(pair)?;
                ensure(is_simulated, || {
                    let texts = simulation.rules.system.texts_of(&[state, other]);
                    format!("\"{}\" does not do all that \"{}\" does", texts[1], texts[0])
                })?;
            }
        }
    }

    let between_ballots = seen.into_iter().filter(|(.., time)| *time == Time::Earlier);
    Ok(between_ballots.map(|(state, other, _)| (state, other)).collect())
}

/// The check of the states that have one representative.
struct Simulation<'s, 'c, 'q> {
    rules: &'s mut Rules<'c, 'q>,
    claims: &'s Claims,
    /// The pairs that have yet to be checked.
    open: Vec<Pair>,
    /// The executions of the simulating states, by the state and the event's message.
    known: FxHashMap<(u32, Option<u32>), Rc<[Execution]>>,
}

impl Simulation<'_, '_, '_> {
    fn holds(&mut self, pair: Pair) -> Result<bool> {
        for event in self.events(pair) {
            if !self.holds_on(pair, event)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns all that can happen to a pair in the current ballot.
    fn events(&mut self, (state, other, time): Pair) -> Vec<Event> {
        let (rules, claims) = (&mut *self.rules, self.claims);
        let held = union([state, other].map(|local| rules.system.local_ballots(local)));
        let mut events = vec![(None, false)];
        for pattern in rules.patterns_for(state) {
            let has_ballot = rules.system.highest(Datum::Item(pattern)) > 0;
            let enters = has_ballot || claims.entering.contains(&pattern);
            for message in rules.instances(pattern, false, &held) {
                events.push((Some(message), enters));
            }
            if has_ballot && (time == Time::Now || claims.late.contains(&pattern)) {
                for message in rules.instances(pattern, true, &held) {
                    events.push((Some(message), false));
                }
            }
        }
        events
    }

    fn executions(&mut self, local: u32, message: Option<u32>) -> Result<Vec<Execution>> {
        match message {
            Some(message) => executions::on_message(&mut self.rules.system, local, message),
            None => Ok(executions::on_own_events(&self.rules.system, local)),
        }
    }

    fn holds_on(&mut self, pair: Pair, (message, enters): Event) -> Result<bool> {
        let (state, other, time) = pair;
        let ours = self.executions(state, message)?;
        if !self.known.contains_key(&(other, message)) {
            let theirs = self.executions(other, message)?;
            self.known.insert((other, message), theirs.into());
        }
        let theirs = Rc::clone(&self.known[&(other, message)]);

        // Only the representative is followed further. So the verifier would not notice a draw that
        // the state alone makes.
        let is_now = time == Time::Now || enters;
        let misuses = |executions| executions::misuse_of_ballots(executions, is_now).is_some();
        if misuses(&ours) {
            return Ok(misuses(&theirs));
        }

        let system = &self.rules.system;
        let is_settled = message.is_some()
            && (executions::are_idle(system, state, &ours)
                || enters
                    && executions::have_same_result(system, [state, other], [&ours, &theirs]));
        if is_settled {
            return Ok(true);
        }
        self.has_all_transitions(pair, (message, enters))
    }

    fn has_all_transitions(&mut self, pair: Pair, (message, enters): Event) -> Result<bool> {
        let ((state, other, time), system) = (pair, &mut self.rules.system);
        let (ours, theirs) =
            (system.transitions(state, message)?, system.transitions(other, message)?);
        let is_now = time == Time::Now || enters;
        let counts = |step: &&Transition| is_now || step.highest >= NOW;
        let ours = Vec::from_iter(ours.iter().filter(counts));
        let theirs = Vec::from_iter(theirs.iter().filter(counts));

        // A late message must leave both states as they are, and not make one of the other.
        let is_late = time == Time::Now
            && !enters
            && message.is_some_and(|item| system.highest(Datum::Item(item)) > 0);
        if is_late && ours.iter().any(|step| step.next != state && step.highest <= NOW) {
            return Ok(false);
        }

        // A step with a crash and a restart has the draws of two executions, so those count here.
        let effect = |Transition { label, footprint, .. }: &Transition| {
            let is_misuse = footprint.uses_numbers
                || footprint.new_ballots > 1
                || is_now && footprint.is_above_older;
            (*label, footprint.owner, is_misuse)
        };
        for (at, step) in ours.iter().enumerate() {
            if theirs.iter().any(|counterpart| {
                (effect(counterpart), counterpart.next) == (effect(step), step.next)
            }) {
                continue;
            }
            let Some(counterpart) =
                theirs.get(at).filter(|counterpart| effect(counterpart) == effect(step))
            else {
                return Ok(false);
            };
            let after = union([step, counterpart].map(|taken| system.local_ballots(taken.next)));
            if after.last() > Some(&NOW) || after.len() > BALLOTS_MAX {
                return Ok(false);
            }

            let next = [step.next, counterpart.next].map(Datum::Local);
            let now = next.map(|local| system.renumber(local, old_by_rank(&after)));
            let later = next.map(|local| system.renumber(local, by_rank(&after)));
            self.open.extend([(now[0], now[1], Time::Now), (later[0], later[1], Time::Earlier)]);
        }
        Ok(true)
    }
}
