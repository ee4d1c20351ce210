//! The part of the partial-order reduction that needs the protocol: it reads the links off the
//! local steps, tells which steps a requirement can see, and tests whether deliveries commute.

use std::collections::BTreeMap;

use quorate_kernel::any::{Modality, Reads};
use quorate_kernel::engine::Step;
use quorate_kernel::{Fields, Problem, Process, ProcessSet, Protocol};

use super::cycle_detector::back_edges;
use super::{ObservableEvent, ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::model::learned_links::{Gain, LearnedLinks, Link};
use crate::network::model::transition::InitialState;
use crate::network::model::transition_system::TransitionSystem;

/// The most local states in which a delivery is tested against the events that may overtake it.
const OVERTAKEN_STATES_MAX: usize = 64;

/// What a local step does, as far as the order of two steps can matter.
#[derive(Clone, PartialEq, Eq)]
struct Outcome {
    next: u32,
    sends: Vec<u32>,
    entry: u32,
    tosses_coin: bool,
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the tables that describe all local steps so far. `used` are those of the last pass.
    pub(crate) fn learn_links(&self, used: &LearnedLinks, roots: &[InitialState]) -> LearnedLinks {
        let n = self.question.slot_count();
        let mut links = BTreeMap::<(u16, u16), Link>::new();
        let mut add = |message: u32, is_reply: bool| {
            let on = self.event_infos[message as usize];
            let new = || Link { from: on.from, messages: Vec::new(), has_only_replies: true };
            let link = links.entry((on.to, on.from)).or_insert_with(new);
            link.messages.push(message);
            link.has_only_replies &= is_reply;
        };
        for root in roots {
            // These are in flight from the start, and nobody sends them later.
            let state = EncodedGlobalState { words: &root.words, n };
            state.messages().iter().for_each(|message| add(*message, true));
        }
        let mut receivers = vec![ProcessSet::new(); self.local_states.len()];
        let mut predecessors = vec![Vec::new(); receivers.len()];
        for (source, event, transition) in self.table.iter() {
            let is_delivery = matches!(self.events[event as usize], ProcessEvent::Message { .. });
            predecessors[transition.next as usize].push(source as usize);
            for &sent in &self.table.effects_of(transition).sends {
                let to = self.receiver(sent);
                add(sent, is_delivery && self.event_infos[event as usize].from == to);
                receivers[source as usize].insert(Process(to));
            }
        }
        let mut changed = Vec::from_iter(0..receivers.len());
        while let Some(later) = changed.pop() {
            let inherited = receivers[later].clone();
            for &earlier in &predecessors[later] {
                let count = receivers[earlier].len();
                inherited.iter().for_each(|to| _ = receivers[earlier].insert(to));
                changed.extend((receivers[earlier].len() > count).then_some(earlier));
            }
        }
        let mut incoming = vec![Vec::new(); n];
        for ((to, _), mut link) in links {
            link.messages.sort_unstable();
            link.messages.dedup();
            incoming[usize::from(to)].push(link);
        }
        let mut closes_cycle = used.closes_cycle.clone();
        closes_cycle.extend(self.steps_in_open_cycles(used));
        let gain = Gain::new(used.gain.states_max.saturating_sub(used.gain.states()));
        let tests_commutation = used.tests_commutation && !used.gain.has_costly_tests();
        LearnedLinks { incoming, receivers, closes_cycle, tests_commutation, gain }
    }

    /// Returns one step of each cycle that has none of those in `used`. As the module
    /// `cycle_detector` explains, a cycle of global states needs one of local states or of
    /// messages.
    fn steps_in_open_cycles(&self, used: &LearnedLinks) -> Vec<(u32, u32)> {
        let (mut of_states, mut of_messages) = (Vec::new(), Vec::new());
        for (source, event, transition) in self.table.iter() {
            let is_delivery = matches!(self.events[event as usize], ProcessEvent::Message { .. });
            if used.closes_cycle.contains(&(source, event)) {
            } else if is_delivery && transition.next == source {
                let sends = self.table.effects_of(transition).sends.iter();
                of_messages.extend(sends.map(|sent| (event, *sent, (source, event))));
            } else {
                of_states.push((source, transition.next, (source, event)));
            }
        }
        [back_edges(of_states), back_edges(of_messages)].concat()
    }

    /// Returns true if an event has a step, and no requirement can tell whether that comes before
    /// or after the steps of other processes.
    pub(super) fn has_only_invisible_steps(&mut self, local_state: u32, event: u32) -> bool {
        self.transitions(local_state, event);
        let all = self.outcomes(local_state, event);
        !all.is_empty() && all.iter().all(|outcome| !self.is_visible(local_state, outcome))
    }

    fn is_visible(&self, source: u32, outcome: &Outcome) -> bool {
        let (scope, properties) = (&self.question.scope, P::properties(self.question.config));
        let reads_outputs = properties.iter().any(|one| one.reads().is_some_and(|it| it.outputs));
        // The other modalities are judged at the end of a run, or by the search for fair cycles.
        let of_each_state = properties
            .iter()
            .filter(|one| !matches!(one.modality, Modality::Final | Modality::EventuallyAlways));
        let is_seen = |entry: &ObservableEvent<P>| match entry {
            ObservableEvent::Input(_) => scope.observes_inputs_and_outputs,
            ObservableEvent::Output(output) => {
                scope.observes_inputs_and_outputs || reads_outputs || P::Problem::is_panic(output)
            }
            ObservableEvent::Step(step) => of_each_state.clone().any(|property| {
                let states = [source, outcome.next];
                property.reads().is_none_or(|reads| self.changes(reads, step, states))
            }),
            ObservableEvent::Crashed | ObservableEvent::Restarted => true,
        };
        outcome.tosses_coin
            || !scope.admits_round(self.infos[outcome.next as usize].round)
            || self.entries_of(outcome.entry).iter().any(is_seen)
    }

    /// Returns true if a step between two local states changes what a predicate reads, and other
    /// processes can change its truth too.
    fn changes(&self, reads: &Reads, step: &Step<P>, local_states: [u32; 2]) -> bool {
        let seen = |id: u32| {
            let ProcessState::Up(up) = &self.local_states[id as usize].state else { return None };
            let (mut state, mut stable) = (up.state.clone(), up.durable.stable.clone());
            if let Some(fields) = &reads.fields {
                let is_read = |name: &str| fields.iter().any(|field| field == name);
                state.retain(&is_read);
                stable.retain(&is_read);
            }
            Some((state, stable))
        };
        if reads.messages && (step.received.is_some() || !step.sent.is_empty()) {
            return true;
        }

        // A predicate on one process alone sees the same local states in any order of the steps.
        // One that also reads outputs or messages sees which steps of others come between them.
        let is_global = reads.other_processes || reads.outputs || reads.messages;
        is_global && seen(local_states[0]) != seen(local_states[1])
    }

    /// Returns the outcomes of an event. If no run has taken that step, it covers no code.
    fn outcomes(&mut self, local_state: u32, event: u32) -> Vec<Outcome> {
        let outcome = |next, sends: &[u32], entry, tosses: &[_]| Outcome {
            next,
            sends: sends.into(),
            entry,
            tosses_coin: !tosses.is_empty(),
        };
        if let Some(range) = self.table.range(local_state, event) {
            let all = self.table.get(range).iter().map(|one| (one, self.table.effects_of(one)));
            return all
                .map(|(one, it)| outcome(one.next, &it.sends, it.entry, &it.tosses))
                .collect();
        }
        self.learned_links.iter().for_each(|links| links.gain.count_hypothetical());
        self.annotations.set_hypothetical(true);
        let all = self.distinct_transitions(local_state, event);
        self.annotations.set_hypothetical(false);
        all.iter().map(|it| outcome(it.local_state, &it.sends, it.entry, &it.tosses)).collect()
    }

    /// Returns true if the delivery `event` commutes with every sequence of its receiver's
    /// requests, actions and these `messages`. The steps that show it then count as taken.
    pub(super) fn commutes_with(&mut self, local_state: u32, event: u32, messages: &[u32]) -> bool {
        let Some(steps) = self.commuting_steps(local_state, event, messages) else { return false };
        steps.into_iter().for_each(|(source, event)| _ = self.transitions(source, event));
        true
    }

    fn commuting_steps(
        &mut self,
        local_state: u32,
        event: u32,
        messages: &[u32],
    ) -> Option<Vec<(u32, u32)>> {
        let (mut reached, mut steps, mut next) = (vec![local_state], Vec::new(), 0);
        while let Some(&source) = reached.get(next) {
            next += 1;
            let first = self.unobserved_outcome(source, event)?;
            let (own, own_after) = (self.own_events(source)?, self.own_events(first.next)?);
            if next > OVERTAKEN_STATES_MAX || own.iter().any(|one| !own_after.contains(one)) {
                return None;
            }
            steps.push((source, event));
            for &other in messages.iter().chain(&own).filter(|other| **other != event) {
                let swapped = self.outcomes(first.next, other);
                let swapped = Vec::from_iter(swapped.iter().map(|last| self.both(&first, last)));
                for overtaking in self.outcomes(source, other) {
                    let late = self.unobserved_outcome(overtaking.next, event)?;
                    if overtaking.tosses_coin || !swapped.contains(&self.both(&overtaking, &late)) {
                        return None;
                    }
                    reached.extend(Some(overtaking.next).filter(|new| !reached.contains(new)));
                }
                steps.push((source, other));
            }
        }
        Some(steps)
    }

    /// Returns the only outcome of a delivery, if it has one and the history does not record it.
    fn unobserved_outcome(&mut self, local_state: u32, event: u32) -> Option<Outcome> {
        let [only] = self.outcomes(local_state, event).try_into().ok()?;
        (only.entry == 0 && !self.is_visible(local_state, &only)).then_some(only)
    }

    /// Returns the request and the actions of a local state, unless one of its timers may fire.
    fn own_events(&self, local_state: u32) -> Option<Vec<u32>> {
        let info = &self.infos[local_state as usize];
        let is_untimed = info.timers.is_empty() || self.question.scope.timeouts_max == Some(0);
        is_untimed.then(|| info.actions.iter().map(|one| one.id).chain(info.request).collect())
    }

    /// Returns the outcome of two steps in a row, of which the history records at most one.
    fn both(&self, first: &Outcome, second: &Outcome) -> Outcome {
        let mut sends = [&first.sends[..], &second.sends].concat();
        match self.question.scope.fifo {
            true => sends.sort_by_key(|message| self.receiver(*message)),
            false => sends.sort_unstable(),
        }
        Outcome { sends, entry: first.entry.max(second.entry), ..*second }
    }
}
