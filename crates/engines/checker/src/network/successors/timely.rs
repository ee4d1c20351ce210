//! The successors of a state in a timely network: the zone graph of a timed automaton (Alur, Dill
//! 1994). A timer fires at its duration, and a message takes some time, up to a bound.
//!
//! Each infinite path of that graph has a run (Tripakis 2009), so it also serves for liveness. The
//! id of a state's zone takes the place of its coins.

use std::sync::Arc;

use super::sink::{SuccessorInfo, SuccessorSink};
use super::{StateExpansionResult, SuccessorGenerator};
use crate::network::global_state_encoding::{
    BoundUsage, EncodedGlobalState, HEADER_WORDS, ProcessMasks,
};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{LOSABLE, RunStatus};
use crate::network::model::zone::{Clock, Zone};

/// A successor whose time is yet to be checked.
struct Untimed {
    step: Step,
    to_check: Option<(u32, RunStatus)>,
    fired_rules: u64,
    words: Vec<u32>,
}

/// Holds back the successors of a state. A step that changes nothing needs no time.
struct Collector<'a, S> {
    sink: &'a mut S,
    all: Vec<Untimed>,
}

impl<S: SuccessorSink> SuccessorSink for Collector<'_, S> {
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let (SuccessorInfo { step, to_check, fired_rules, .. }, mut words) = (*offer, Vec::new());
        write(&mut words);
        self.all.push(Untimed { step, to_check, fired_rules, words });
    }

    fn self_loop(&mut self, step: Step, fired_rules: u64) {
        self.sink.self_loop(step, fired_rules);
    }

    fn no_op(&mut self, step: Step) {
        self.sink.no_op(step);
    }
}

impl SuccessorGenerator<'_> {
    /// Passes those successors to `sink` that the durations allow.
    #[inline(never)]
    pub(super) fn expand_timely(
        &mut self,
        state: EncodedGlobalState<'_>,
        sink: &mut impl SuccessorSink,
    ) -> StateExpansionResult {
        let known = self.tables.system().zones().get(state.coins());
        let zone = known.unwrap_or_else(|| {
            let first = Zone::first(self.clocks(state), self.scope.has_gst);
            Arc::new(self.waiting(state, first))
        });
        self.early.extend(zone.early_events());
        let mut collector = Collector { sink, all: Vec::new() };
        let result = self.expand_untimed(state, &mut collector);
        self.early.clear();
        let Collector { sink, mut all } = collector;
        all.extend((0..state.messages().len()).filter_map(|index| self.expiry(state, index)));
        for successor in all {
            if let Some(next) = self.zone_after(state, &zone, &successor) {
                self.offer_zone(successor, next, sink);
            }
        }
        result
    }

    fn clocks(&mut self, state: EncodedGlobalState<'_>) -> Vec<Clock> {
        let mut all = Vec::new();
        for local_state in state.local_states() {
            let timers = self.tables.state_info(*local_state).durations.iter();
            all.extend(timers.map(|&(event, limit)| Clock {
                event,
                limit,
                least: limit,
                is_timer: true,
            }));
        }
        for event in state.messages().iter().map(|message| message & !LOSABLE) {
            if !self.base.masks.is_traitor(self.tables.event(event).to) {
                let (limit, least) =
                    (self.scope.delay_ticks as i64, self.scope.least_delay_ticks as i64);
                all.push(Clock { event, limit, least, is_timer: false });
            }
        }
        all.sort_unstable();
        all
    }

    /// Lets time pass, unless a request of time 0 is still to come.
    fn waiting(&mut self, state: EncodedGlobalState<'_>, zone: Zone) -> Zone {
        if ProcessMasks::of(state, &mut self.tables).request_first == 0 {
            zone.delayed()
        } else {
            zone
        }
    }

    /// Returns the step in which a message is lost, if it may be. Only then can its bound pass.
    fn expiry(&mut self, state: EncodedGlobalState<'_>, index: usize) -> Option<Untimed> {
        let (messages, head) = (state.messages(), self.n + HEADER_WORDS);
        let (message, link) = (messages[index], self.tables.known_event(messages[index]));
        let is_on_link = |other: &&u32| self.tables.known_event(**other) == link;
        let is_behind = self.scope.fifo && messages[..index].last().filter(is_on_link).is_some();
        if message & LOSABLE == 0 || is_behind || self.base.masks.is_traitor(link.to) {
            return None;
        }
        let count = if self.scope.loses_suffixes() {
            messages.iter().filter(is_on_link).count()
        } else {
            1
        };
        let (mut words, usage) = (state.words.to_vec(), self.base.usage);
        words.drain(head + index..head + index + count);
        let lost = usage.lost || !self.scope.duplicates && self.is_between_correct(message);
        words[head - 2..head].copy_from_slice(&BoundUsage { lost, ..usage }.pack());
        let step =
            Step { kind: StepKind::Expire, process: link.to, event: message & !LOSABLE, branch: 0 };
        Some(Untimed { step, to_check: None, fired_rules: 0, words })
    }

    fn zone_after(
        &mut self,
        state: EncodedGlobalState<'_>,
        zone: &Zone,
        Untimed { step, words, .. }: &Untimed,
    ) -> Option<Zone> {
        let next = EncodedGlobalState { words, n: self.n };
        let clocks = self.clocks(next);
        if !step.kind.is_local() {
            return Some(self.waiting(next, zone.after(None, clocks, |_| 0)?));
        }
        let local_state = state.local_states()[usize::from(step.process)];
        let at = (self.tables.transition_range(local_state, step.event).0 + step.branch) as usize;
        let mut fired =
            matches!(step.kind, StepKind::Timer | StepKind::Deliver).then_some(step.event);
        if fired.is_some() && self.tables.effects(at).crashed {
            fired = zone
                .events()
                .find(|it| self.tables.interrupted(*it, self.base.crash.1) == step.event);
        }
        let effects = self.tables.effects(at);
        let started = |event| {
            effects
                .sends
                .iter()
                .chain(&effects.details.timers_set)
                .filter(|it| **it == event)
                .count()
        };
        let after = zone.after(fired, clocks, started)?;
        Some(self.waiting(next, after))
    }

    /// Offers a successor, unless this worker has offered its state with a zone that includes it.
    fn offer_zone(&mut self, successor: Untimed, zone: Zone, sink: &mut impl SuccessorSink) {
        let (Untimed { step, to_check, fired_rules, mut words }, n) = (successor, self.n);
        let mut fingerprint_with = |id, tables: &mut _| {
            words[n + 1] = id;
            EncodedGlobalState { words: &words, n }.fingerprint(self.scope.fifo, tables)
        };
        let passed = self
            .passed
            .as_mut()
            .map(|all| all.entry(fingerprint_with(0, &mut self.tables)).or_default());
        if passed.as_ref().is_some_and(|all| all.iter().any(|known| known.includes(&zone))) {
            return sink.self_loop(step, fired_rules);
        }
        let id = self.tables.system().zones().intern(zone);
        if let (Some(passed), Some(zone)) = (passed, self.tables.system().zones().get(id)) {
            passed.retain(|known| !zone.includes(known));
            passed.push(zone);
        }
        let fingerprint = self.mask & fingerprint_with(id, &mut self.tables);
        let offer = SuccessorInfo {
            fingerprint,
            orbit: fingerprint,
            deferred: &[],
            step,
            to_check,
            delta: None,
            fired_rules,
        };
        sink.offer(&offer, &mut |out| out.clone_from(&words));
    }
}
