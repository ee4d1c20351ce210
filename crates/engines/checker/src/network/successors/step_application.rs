//! Applies a local transition to the global state that is being expanded.
//!
//! Every step of a process goes through [`SuccessorGenerator::apply_step`], whatever the faults,
//! links and reductions. It builds a [`StateDelta`], and passes that to the sink.

use super::sink::{SuccessorInfo, SuccessorSink};
use super::{Move, SuccessorGenerator};
use crate::network::global_state_encoding::state_delta::StateDelta;
use crate::network::global_state_encoding::{
    BoundUsage, CommonCoinResults, EncodedGlobalState, HEADER_WORDS, TOSSES_MAX, bit,
    usage_fingerprint,
};
use crate::network::model::fingerprint::{Fingerprint, StateComponent, component_hash};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::RunStatus;
use crate::network::model::transition_table::TransitionEffects;
use crate::network::question::scope::{ANY, Durations};

/// Returns the change in a fingerprint if one component of the state changes from `old` to `new`.
#[inline]
fn replaced(component: StateComponent, old: u32, new: u32) -> Fingerprint {
    component_hash(component, new.into()).wrapping_sub(component_hash(component, old.into()))
}

impl SuccessorGenerator<'_> {
    /// Emits the successor of a move that ends with the cached transition at index `at`, if the
    /// search bounds allow it and it changes the state.
    #[inline(never)]
    pub(super) fn apply_step(
        &mut self,
        state: &EncodedGlobalState<'_>,
        taken: &Move<'_>,
        at: usize,
        sink: &mut impl SuccessorSink,
    ) {
        let (known, process) = (self.tables.transitions[at], taken.step.process);
        if known.is_no_op && self.consumed.is_empty() && self.stutters(taken, at, sink) {
            return;
        }
        let effects = &self.tables.effects[known.effects as usize];
        let TransitionEffects { entry, crashed, fired_rules, .. } = *effects;
        let before = self.tables.state_hash(state.words[usize::from(process)]);
        let mut change = self.tables.state_hash(known.next).wrapping_sub(before);
        let is_beyond = !self.scope.admits_round(self.tables.round(known.next));
        let (header, start) = (self.base.header, self.edits.len() as u32);
        let mut delta = StateDelta { process, local_state: known.next, header, edits: (start, 0) };
        // Most deliveries and requests leave the coins and the counts of events unchanged.
        let is_uncounted = matches!(taken.step.kind, StepKind::Deliver | StepKind::Request)
            && !(crashed || self.scope.lies.is_some() || self.base.counts_overtakes);
        if !(is_uncounted && effects.tosses.is_empty()) {
            let Some((header, counts)) = self.count_step(state, taken, at) else { return };
            (delta.header, change) = (header, change.wrapping_add(counts));
        }
        if is_beyond {
            self.base.cut_off.rounds = true;
            return;
        }
        // Crashes and restarts are recorded, so only a step with an entry can change a verdict.
        debug_assert!(entry != 0 || !crashed && taken.step.kind != StepKind::Restart);
        let mut to_check = None;
        if entry != 0 {
            let after = self.tables.record_entry(header[0], process, entry);
            change = change.wrapping_add(replaced(StateComponent::Observations, header[0], after));
            delta.header[0] = after;
            to_check = self.status_to_check(*state, taken.step, after, crashed);
            let is_postponed =
                self.reductions.postpones_crashes && taken.step.kind == StepKind::Crash;
            if is_postponed && !self.is_harmful_crash(*state, process, after) {
                return;
            }
        }
        change = change.wrapping_add(self.edit_messages(state, &delta, known.effects as usize));
        delta.edits.1 = self.edits.len() as u32;
        let fingerprint = self.base.fingerprint.wrapping_add(change) & self.mask;
        if cfg!(debug_assertions) {
            self.assert_fingerprint(state, delta, fingerprint);
        }
        let orbit = if self.orbits.is_some() || self.calls.is_some() {
            self.orbit_of_successor(state, delta, fingerprint)
        } else {
            fingerprint
        };
        let offer = SuccessorInfo {
            fingerprint,
            orbit,
            deferred: taken.deferred,
            step: taken.step,
            to_check,
            fired_rules: fired_rules | taken.fired_rules,
            delta: Some(delta),
        };
        sink.offer(&offer, &mut |out| {
            out.clear();
            delta.write_successor(*state, &self.edits, self.base.links.fifo, &self.tables, out);
        });
    }

    /// Reports a transition that neither changes its local state nor consumes, sends or records
    /// anything. Returns false if the global state may change all the same.
    #[inline(never)]
    fn stutters(&mut self, taken: &Move<'_>, at: usize, sink: &mut impl SuccessorSink) -> bool {
        let (step, effects) = (taken.step, self.tables.effects(at));
        // After GST, even a timeout without other effects updates the overtaking counters.
        let is_timed = step.kind == StepKind::Timer || !effects.details.timers_set.is_empty();
        // A coin toss changes the state, because its result is then fixed.
        if (self.base.counts_overtakes || self.base.is_timely) && is_timed
            || !effects.tosses.is_empty()
        {
            return false;
        }
        // A lie cannot be repeated forever if the number of lies is bounded.
        if step.kind == StepKind::Lie && self.scope.lies.is_some() {
            return true;
        }
        let fired_rules = effects.fired_rules;
        if fired_rules == 0 || step.kind != StepKind::Deliver {
            sink.no_op(step);
            return true;
        }
        if taken.deferred.is_empty() {
            sink.self_loop(step, fired_rules);
        }
        taken.deferred.is_empty()
    }

    /// Returns the header with a move's coin tosses and bounded events added, and the change in the
    /// fingerprint. Returns `None` if a bound or an earlier toss rules the move out.
    #[inline(never)]
    fn count_step(
        &mut self,
        state: &EncodedGlobalState<'_>,
        taken: &Move<'_>,
        at: usize,
    ) -> Option<([u32; HEADER_WORDS], Fingerprint)> {
        let [observations, old_coins, old_low, old_high] = self.base.header;
        let tosses = &self.tables.effects(at).tosses;
        if tosses
            .iter()
            .any(|(toss, _)| *toss >= TOSSES_MAX || self.scope.durations == Durations::Exact)
        {
            self.base.cut_off.tosses = true;
            return None;
        }
        let CommonCoinResults(coins) = CommonCoinResults(old_coins).with(tosses)?;
        let [low, high] = self.usage_after(*state, taken, at)?.pack();
        let mut change = 0;
        if (low, high) != (old_low, old_high) {
            change =
                usage_fingerprint(low, high).wrapping_sub(usage_fingerprint(old_low, old_high));
        }
        if coins != old_coins {
            change = change.wrapping_add(replaced(StateComponent::Coins, old_coins, coins));
        }
        Some(([observations, coins, low, high], change))
    }

    /// Returns the counts of bounded events after a step, or `None` if one exceeds its bound.
    #[inline(always)]
    fn usage_after(
        &mut self,
        state: EncodedGlobalState<'_>,
        &Move { deferred, step, .. }: &Move<'_>,
        at: usize,
    ) -> Option<BoundUsage> {
        let (mut usage, effects) = (self.base.usage, self.tables.effects(at));
        match step.kind {
            StepKind::Timer if !usage.after_gst && self.scope.timeouts_max.is_some() => {
                usage.timers += 1
            }
            StepKind::Restart => usage.restarts += u8::from(self.scope.crashes != ANY),
            StepKind::Flip | StepKind::DeliverCorrupted => usage.flips += effects.details.flips(),
            _ => {}
        }
        if usage.flips > self.scope.flips {
            return None;
        }
        if let Some(max) = self.scope.lies {
            let is_lie = |step: &&Step| step.kind == StepKind::Lie;
            let lies = deferred.iter().filter(is_lie).count() as u16;
            usage.lies += lies + u16::from(step.kind == StepKind::Lie);
            if usage.lies > max {
                return None;
            }
        }
        // The limits of a role depend on who crashes, so they are kept here.
        let restarts_left = self.scope.restarts.saturating_sub(usage.restarts).into();
        let down = self.base.masks.down | bit(step.process);
        if effects.crashed
            && self.scope.roles.have_faults()
            && !self.scope.tolerates(down, restarts_left)
        {
            return None;
        }
        usage.crashes += u8::from(effects.crashed && self.scope.crashes != ANY);
        if self.base.counts_overtakes {
            usage.overtakes = self.overtakes_after(state, step, at);
        }
        Some(usage)
    }

    /// Returns the history id and run status after a step, unless both are unchanged.
    #[inline(always)]
    fn status_to_check(
        &mut self,
        state: EncodedGlobalState<'_>,
        step: Step,
        observations: u32,
        crashed: bool,
    ) -> Option<(u32, RunStatus)> {
        let restarted = step.kind == StepKind::Restart;
        (observations != self.base.header[0] || crashed || restarted).then(|| {
            let (mut status, own) = (self.status(state, false), bit(step.process));
            if crashed {
                status.down |= own;
            } else if restarted {
                status.down &= !own;
            }
            (observations, status)
        })
    }

    /// Encodes a successor in the scratch buffer, which the caller puts back.
    fn encode_successor(&mut self, state: &EncodedGlobalState<'_>, delta: StateDelta) -> Vec<u32> {
        let mut words = std::mem::take(&mut self.out);
        words.clear();
        delta.write_successor(*state, &self.edits, self.base.links.fifo, &self.tables, &mut words);
        words
    }

    /// Returns the fingerprint of a successor's symmetry orbit.
    #[inline(never)]
    fn orbit_of_successor(
        &mut self,
        state: &EncodedGlobalState<'_>,
        delta: StateDelta,
        fingerprint: Fingerprint,
    ) -> Fingerprint {
        if let Some(orbit) = self.orbits.as_ref().and_then(|orbits| orbits.cached(fingerprint)) {
            return orbit;
        }
        let words = self.encode_successor(state, delta);
        let orbit = self.orbit(EncodedGlobalState { words: &words, n: self.n }, fingerprint);
        self.out = words;
        orbit
    }

    /// Asserts that an incremental fingerprint equals the one computed from the whole successor.
    fn assert_fingerprint(
        &mut self,
        state: &EncodedGlobalState<'_>,
        delta: StateDelta,
        fingerprint: Fingerprint,
    ) {
        let words = self.encode_successor(state, delta);
        let successor = EncodedGlobalState { words: &words, n: self.n };
        let expected = successor.fingerprint(self.base.links.fifo, &mut self.tables) & self.mask;
        assert_eq!(fingerprint, expected, "from {:?} to {words:?}", state.words);
        self.out = words;
    }
}
