//! Computes the successor of an arbitrary step, with crashes, coin tosses, bounds and symmetry
//! reduction.

use super::sink::{SuccessorInfo, SuccessorSink};
use super::{SourceStateContext, SuccessorGenerator};
use crate::network::global_state_encoding::{
    BoundUsage, CommonCoinResults, EncodedGlobalState, GlobalStateDelta, TOSSES_MAX,
    in_flight_form, usage_fingerprint, write_successor,
};
use crate::network::model::fingerprint::{Fingerprint, StateComponent, component_hash};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::LOSABLE;

impl SuccessorGenerator<'_> {
    #[inline]
    fn usage_after(&self, kind: StepKind, crashed: bool, flips: u8) -> Option<BoundUsage> {
        let mut usage = self.base.usage;
        if matches!(kind, StepKind::Deliver | StepKind::Request)
            && !crashed
            && self.scope.lies.is_none()
        {
            return Some(usage);
        }
        match kind {
            StepKind::Timer if !usage.after_gst && self.scope.timeouts_max.is_some() => {
                usage.timers += 1
            }
            StepKind::Restart => usage.restarts += 1,
            StepKind::Flip | StepKind::DeliverCorrupted => usage.flips += flips,
            _ => {}
        }
        if usage.flips > self.scope.flips {
            return None;
        }
        if let Some(max) = self.scope.lies {
            let is_lie = |step: &&Step| step.kind == StepKind::Lie;
            let lies = self.silent_prefix.iter().filter(is_lie).count() as u16;
            usage.lies += lies + u16::from(kind == StepKind::Lie);
            if usage.lies > max {
                return None;
            }
        }
        usage.crashes += u8::from(crashed);
        Some(usage)
    }

    /// Emits the successor for a transition on the general code path, which handles crashes, coin
    /// tosses, bounds and symmetry reduction. See [`SuccessorGenerator::apply_transition`].
    #[inline(never)]
    pub(super) fn apply_general(
        &mut self,
        state: EncodedGlobalState<'_>,
        local_state: u32,
        step: Step,
        at: usize,
        sink: &mut impl SuccessorSink,
    ) {
        let transition = &self.tables.transitions[at].transition;
        let fired_rules = transition.fired_rules;
        let (next, entry, crashed) = (transition.local_state, transition.entry, transition.crashed);
        let flips = transition.details.flips();
        if transition.tosses.iter().any(|(toss, _)| *toss >= TOSSES_MAX) {
            self.base.cut_off.tosses = true;
            return;
        }
        let coins = CommonCoinResults(state.coins()).with(&transition.tosses);
        let (Some(CommonCoinResults(coins)), Some(mut usage)) =
            (coins, self.usage_after(step.kind, crashed, flips))
        else {
            return;
        };
        if usage.after_gst && self.scope.timer_ratio.is_some() {
            usage.overtakes = self.overtakes_after(state, step, at);
        }
        if let Some(last) = self.scope.rounds
            && self.tables.state_info(next).round > last
        {
            self.base.cut_off.rounds = true;
            return;
        }
        let observations = self.tables.record_entry(state.observations(), step.process, entry);
        let restarted = step.kind == StepKind::Restart;
        let update = NonMessageStateUpdate { next, observations, coins, usage, crashed, restarted };
        self.emit(state, (step, local_state), at, update, fired_rules, sink);
    }

    fn emit(
        &mut self,
        state: EncodedGlobalState<'_>,
        (step, local_state): (Step, u32),
        at: usize,
        update: NonMessageStateUpdate,
        fired_rules: u64,
        sink: &mut impl SuccessorSink,
    ) {
        let SourceStateContext { masks, links, usage, .. } = self.base;
        let index = usize::from(step.process);
        self.tables.transitions[at].phases_taken |= self.current_phase();
        let sends = std::mem::take(&mut self.tables.transitions[at].transition.sends);
        let consumed = std::mem::take(&mut self.consumed);
        let change = GlobalStateDelta {
            process: index,
            local_state: update.next,
            observations: update.observations,
            coins: update.coins,
            usage: update.usage.pack(),
            consumed: &consumed,
            sends: &sends,
            crashed: update.crashed,
            restarts_left: self.scope.restarts > usage.restarts && !usage.after_gst,
            drops_obsolete: self.drops_obsolete,
        };
        let status_changed = update.crashed || update.restarted;
        let to_check = (update.observations != state.observations() || status_changed).then(|| {
            let (mut status, bit) = (self.status(state, false), 1u64 << index);
            if update.crashed {
                status.down |= bit;
            } else if update.restarted {
                status.down &= !bit;
            }
            (update.observations, status)
        });
        let rehash = links.fifo || status_changed || self.drops_obsolete;
        if rehash {
            write_successor(state, &change, (masks, links), &mut self.tables, &mut self.out);
        }
        let fingerprint = self.mask
            & match rehash {
                true => EncodedGlobalState { words: &self.out, n: self.n }
                    .fingerprint(links.fifo, &mut self.tables),
                false => self.fingerprint_after(state, &change, (local_state, at)),
            };
        let fired_rules = fired_rules | self.base.fired_rules;
        if !sink.is_duplicate(fingerprint, fired_rules) {
            if !rehash {
                write_successor(state, &change, (masks, links), &mut self.tables, &mut self.out);
            }
            let cached =
                self.orbits.as_ref().map_or(Some(fingerprint), |orbits| orbits.cached(fingerprint));
            let orbit = cached.unwrap_or_else(|| self.orbit_of_buffer(fingerprint));
            self.silent_prefix.push(step);
            let offer = SuccessorInfo {
                fingerprint,
                orbit,
                steps: &self.silent_prefix,
                to_check,
                fired_rules,
            };
            sink.offer(&offer, &mut |out| out.clone_from(&self.out));
            self.silent_prefix.pop();
        }
        self.consumed = consumed;
        self.tables.transitions[at].transition.sends = sends;
    }

    /// Returns the successor's fingerprint, computed incrementally from the source state's
    /// fingerprint and the step's changes.
    #[inline]
    fn fingerprint_after(
        &mut self,
        state: EncodedGlobalState<'_>,
        change: &GlobalStateDelta<'_>,
        (local_state, at): (u32, usize),
    ) -> Fingerprint {
        let SourceStateContext { masks, links, usage, mut fingerprint, .. } = self.base;
        let swap = |fingerprint: Fingerprint, part: StateComponent, old: u32, new: u32| {
            if old == new {
                return fingerprint;
            }
            fingerprint
                .wrapping_sub(component_hash(part, u64::from(old)))
                .wrapping_add(component_hash(part, u64::from(new)))
        };
        let before = state.local_states()[change.process];
        fingerprint = match before == local_state {
            true => fingerprint.wrapping_add(self.tables.transitions[at].state_delta),
            false => swap(fingerprint, StateComponent::LocalState, before, change.local_state),
        };
        fingerprint = swap(
            fingerprint,
            StateComponent::Observations,
            state.observations(),
            change.observations,
        );
        fingerprint = swap(fingerprint, StateComponent::Coins, state.coins(), change.coins);
        let before = usage.pack();
        if before != change.usage {
            fingerprint = fingerprint
                .wrapping_sub(usage_fingerprint(before[0], before[1]))
                .wrapping_add(usage_fingerprint(change.usage[0], change.usage[1]));
        }
        for index in change.consumed {
            fingerprint = fingerprint.wrapping_sub(component_hash(
                StateComponent::Message,
                u64::from(state.messages()[*index]),
            ));
        }
        if masks.down | masks.traitors | masks.crash_stop == 0 && !links.duplicates {
            let known = &self.tables.transitions[at];
            return fingerprint.wrapping_add(if links.loss_flag == 0 {
                known.reliable_sends
            } else {
                known.losable_sends
            });
        }
        let own = masks.loss_flag(change.process as u16);
        for (k, event) in change.sends.iter().enumerate() {
            let receiver = self.tables.event(*event).to;
            let sent = in_flight_form(*event, receiver, masks, links, change.restarts_left);
            let Some(event) = sent.map(|event| event | own) else { continue };
            // If messages form a set, one that is already in flight or sent twice counts only once.
            let known = links.duplicates
                && (state.messages().binary_search(&event).is_ok()
                    || change.sends[..k].iter().any(|sent| sent | LOSABLE == event | LOSABLE));
            if !known {
                fingerprint = fingerprint
                    .wrapping_add(component_hash(StateComponent::Message, u64::from(event)));
            }
        }
        fingerprint
    }
}

/// The changes that a step makes, other than to the in-flight messages.
#[derive(Clone, Copy)]
struct NonMessageStateUpdate {
    next: u32,
    observations: u32,
    coins: u32,
    usage: BoundUsage,
    crashed: bool,
    restarted: bool,
}
