//! A partial-order reduction that defers silent deliveries until an event depends on them.
//!
//! A delivery is *silent* if it changes only the receiver's volatile state: it sends, stores and
//! outputs nothing, and sets no timer. It is a right mover: it commutes with all events of other
//! processes, and possibly with later events of its receiver. Moving every silent delivery as far
//! right as possible gives a run of *compound moves*, each consisting of silent deliveries at one
//! process followed by an event that depends on all of them. A silent delivery on which no event
//! depends is never made, because no requirement can observe it. An ignored message is silent too;
//! an event depends on it if it would not be ignored after that event. Lies of traitors are
//! deferred in the same way.
//!
//! Every run of the full model has a reduced run with the same output sequence at each process. The
//! same requirements are therefore violated, including those checked on complete runs. This is
//! reduction by commutativity (Lipton 1975; Godefroid 1996), with dependence computed from the
//! local transitions themselves.

use std::sync::Arc;

use rustc_hash::FxHashSet;

use super::SuccessorGenerator;
use super::sink::SuccessorSink;
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::model::partial_order_moves::{PartialOrderMacroStep, ProcessMacroSteps};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::LOSABLE;

/// The maximum number of sequences of deferred deliveries that partial-order reduction explores
/// from one local state.
pub(super) const NODES_MAX: usize = 1 << 14;
/// The maximum number of deliverable messages considered, since sets of them are 64-bit masks.
pub(super) const ITEMS_MAX: usize = 63;

/// A message that can be delivered to a process: one in flight, or one that a Byzantine process can
/// make up.
#[derive(Clone, Copy)]
struct DeliverableMessage {
    event: u32,
    kind: StepKind,
    must_arrive: bool,
}

/// A sequence of deferred deliveries, which change only the receiver's volatile state, and the
/// local state that it leads to.
struct DeferredDeliverySequence {
    local_state: u32,
    /// The messages that these deliveries consume, as a bit set of indices into the process's
    /// deliverable messages.
    used: u64,
    /// The indices of the delivered messages, in order. A message that delivery does not consume
    /// may occur twice.
    order: Vec<u8>,
    fired_rules: u64,
}

impl SuccessorGenerator<'_> {
    /// Emits every move of one process under partial-order reduction: deferred deliveries followed
    /// by an event that depends on them. Returns true if the messages that must arrive cannot all
    /// be delivered without a visible effect.
    pub(crate) fn compound_moves(
        &mut self,
        state: EncodedGlobalState<'_>,
        at: usize,
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let local_state = state.local_states()[at];
        let (mut key, mut indices) = std::mem::take(&mut self.inbox);
        key.clear();
        indices.clear();
        key.extend([local_state, self.enabled_flags()]);
        for (index, event) in state.messages().iter().enumerate() {
            if usize::from(self.tables.event(*event).to) == at {
                indices.push(index);
                key.push(*event);
            }
        }
        // Borrow the moves: reference counting would make workers write to shared cache lines.
        let mut cache = std::mem::take(&mut self.moves_cache);
        let moves = match cache.get(key.as_slice()) {
            Some(moves) => moves,
            None => &*cache.entry(key[..].into()).or_insert(self.find_moves(at as u16, &key)),
        };
        let must_arrive = match moves.unreduced {
            true => self.expand_unreduced(state, at, &indices, sink),
            false => self.emit_compound_moves(state, moves, &indices, sink),
        };
        (self.moves_cache, self.inbox) = (cache, (key, indices));
        must_arrive
    }

    /// Returns a process's moves under partial-order reduction from the shared cache, or computes
    /// them. `key` holds its local state, event flags and in-flight messages.
    fn find_moves(&mut self, process: u16, key: &[u32]) -> Arc<ProcessMacroSteps> {
        self.tables.cached_moves(key).unwrap_or_else(|| {
            let who = (process, key[0]);
            let moves = self.compute_moves(who, &key[2..], true);
            let moves = moves.or_else(|| self.compute_moves(who, &key[2..], false));
            let moves = Arc::new(moves.unwrap_or_default());
            if self.stopped.is_none() {
                self.tables.cache_moves(key, &moves);
            }
            moves
        })
    }

    fn emit_compound_moves(
        &mut self,
        state: EncodedGlobalState<'_>,
        moves: &ProcessMacroSteps,
        indices: &[usize],
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let once = !self.base.links.duplicates;
        for compound in &moves.compounds {
            if self.is_stopped() {
                break;
            }
            if once {
                self.consumed.extend(compound.consumed.iter().map(|k| indices[usize::from(*k)]));
            }
            self.silent_prefix.extend_from_slice(&compound.before);
            self.base.fired_rules = compound.fired_rules;
            let (from, _) = self.tables.transition_range(compound.local_state, compound.last.event);
            let known = (from + compound.last.branch) as usize;
            self.apply_transition(state, compound.local_state, compound.last, known, sink);
            self.base.fired_rules = 0;
            self.silent_prefix.clear();
            self.consumed.clear();
        }
        !moves.can_quiesce
    }

    /// Returns the cache-key flags: whether timeouts, crashes and bit flips are enabled, whether a
    /// crash would be permanent, and whether probabilities are computed.
    fn enabled_flags(&self) -> u32 {
        let (crash, permanent) = self.base.crash;
        let flips = self.base.usage.flips < self.scope.flips;
        let flags = [self.timers_left(), crash, permanent, flips, self.is_probabilistic];
        flags.iter().enumerate().fold(0, |set, (at, flag)| set | u32::from(*flag) << at)
    }

    /// Computes a process's moves under partial-order reduction for these in-flight messages. If
    /// `defer_messages` is false, only Byzantine messages are deferred. Returns `None` if the
    /// reduction's limits are exceeded.
    fn compute_moves(
        &mut self,
        who: (u16, u32),
        messages: &[u32],
        defer_messages: bool,
    ) -> Option<ProcessMacroSteps> {
        let (process, local_state) = who;
        let message = |event: &u32| {
            let must_arrive = event & LOSABLE == 0;
            DeliverableMessage { event: event & !LOSABLE, kind: StepKind::Deliver, must_arrive }
        };
        let mut items: Vec<DeliverableMessage> = messages.iter().map(message).collect();
        let mut compound_moves = Vec::new();
        let mut nodes = vec![DeferredDeliverySequence {
            local_state,
            used: 0,
            order: Vec::new(),
            fired_rules: 0,
        }];
        let mut seen = FxHashSet::from_iter([(local_state, 0u64)]);
        let mut next = 0;
        while next < nodes.len() {
            let too_large = nodes.len() > NODES_MAX || self.must_stop();
            if too_large || !self.add_lies(nodes[next].local_state, &mut items) {
                return None;
            }
            self.add_moves_after(
                (process, local_state, defer_messages),
                (&items, &nodes[next]),
                &mut compound_moves,
            );
            for index in 0..items.len() {
                let is_deferred = defer_messages || items[index].kind == StepKind::Lie;
                if !is_deferred || !may_use(&items, nodes[next].used, index) {
                    continue;
                }
                let (item, node) = (items[index], &nodes[next]);
                let Some((after, fired_rules)) = self.silent_step(node.local_state, item.event)
                else {
                    continue;
                };
                // A lie, or a message on a duplicating link, can be delivered again, so only the
                // resulting state matters. Any other message is consumed, even if it is ignored.
                let is_repeatable = self.base.links.duplicates || item.kind == StepKind::Lie;
                let used = if is_repeatable { node.used } else { node.used | 1 << index };
                if !seen.insert((after, used)) {
                    continue;
                }
                let mut order = node.order.clone();
                order.push(index as u8);
                let fired_rules = node.fired_rules | fired_rules;
                nodes.push(DeferredDeliverySequence {
                    local_state: after,
                    used,
                    order,
                    fired_rules,
                });
            }
            next += 1;
        }
        let can_quiesce = match defer_messages {
            true => self.can_deliver_all_silently(local_state, &items),
            false => !items.iter().any(|item| item.must_arrive),
        };
        Some(ProcessMacroSteps { compounds: compound_moves, can_quiesce, unreduced: false })
    }

    /// Adds to `items` the messages that Byzantine processes can send to this local state. Returns
    /// false if there are then too many deliverable messages.
    fn add_lies(&mut self, local_state: u32, items: &mut Vec<DeliverableMessage>) -> bool {
        for event in &self.tables.state_info(local_state).lies {
            let known =
                |item: &DeliverableMessage| item.kind == StepKind::Lie && item.event == *event;
            if !items.iter().any(known) {
                items.push(DeliverableMessage {
                    event: *event,
                    kind: StepKind::Lie,
                    must_arrive: false,
                });
            }
        }
        items.len() <= ITEMS_MAX
    }

    /// Emits every event of one process as a separate step, as a fallback when the reduction
    /// exceeds its limits. Returns true if a message must still arrive.
    fn expand_unreduced(
        &mut self,
        state: EncodedGlobalState<'_>,
        at: usize,
        indices: &[usize],
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let process = at as u16;
        let mut must_arrive = false;
        let mut before = u32::MAX;
        for index in indices {
            if self.is_stopped() {
                return true;
            }
            let event = state.messages()[*index];
            must_arrive |= event & LOSABLE == 0;
            if event == before {
                continue;
            }
            before = event;
            if !self.base.links.duplicates {
                self.consumed.push(*index);
            }
            self.apply_event(state, process, StepKind::Deliver, event & !LOSABLE, sink);
            if self.base.usage.flips < self.scope.flips {
                let garbled = self.tables.corrupted(event & !LOSABLE);
                self.apply_event(state, process, StepKind::DeliverCorrupted, garbled, sink);
            }
            self.consumed.clear();
        }
        self.lies(state, at, sink);
        self.requests(state, at, sink);
        self.timers(state, at, sink, true);
        self.faults(state, at, sink);
        must_arrive
    }

    /// Returns the next local state and the fired rules, if a delivery is deterministic and changes
    /// only the receiver's volatile state.
    pub(super) fn silent_step(&mut self, local_state: u32, event: u32) -> Option<(u32, u64)> {
        let (from, to) = self.tables.transition_range(local_state, event);
        if to != from + 1 {
            return None;
        }
        let transition = &self.tables.transitions[from as usize].transition;
        let (next, fired_rules) = (transition.local_state, transition.fired_rules);
        if !transition.silent || self.is_probabilistic && self.changes_round(local_state, next) {
            return None;
        }
        Some((next, fired_rules))
    }

    /// Returns true if a step enters another round, which decision probabilities depend on.
    fn changes_round(&mut self, local_state: u32, next: u32) -> bool {
        self.tables.state_info(local_state).round != self.tables.state_info(next).round
    }

    /// Returns true if, in some order, all messages that must arrive can be delivered so that they
    /// change only the receiver's volatile state.
    fn can_deliver_all_silently(&mut self, local_state: u32, items: &[DeliverableMessage]) -> bool {
        let must_arrive: Vec<u32> =
            items.iter().filter(|i| i.must_arrive).map(|i| i.event).collect();
        self.silent_order(local_state, &must_arrive).is_some()
    }

    /// Returns an order, as indices, in which delivering all these messages changes only the
    /// receiver's volatile state, if there is one.
    fn silent_order(&mut self, local_state: u32, must_arrive: &[u32]) -> Option<Vec<usize>> {
        let all = (1u64 << must_arrive.len()) - 1;
        let mut nodes = vec![(local_state, 0u64, Vec::new())];
        let mut seen = FxHashSet::from_iter([(local_state, 0u64)]);
        while let Some((local_state, used, order)) = nodes.pop() {
            if used == all {
                return Some(order);
            }
            // Among equal messages, try only the first undelivered one.
            let free = |at: usize| used >> at & 1 == 0;
            let is_next =
                |at: usize| at == 0 || must_arrive[at - 1] != must_arrive[at] || !free(at - 1);
            for (index, event) in
                must_arrive.iter().enumerate().filter(|(at, _)| free(*at) && is_next(*at))
            {
                if let Some((after, _)) = self.silent_step(local_state, *event)
                    && seen.insert((after, used | 1 << index))
                {
                    let order = order.iter().copied().chain([index]).collect();
                    nodes.push((after, used | 1 << index, order));
                }
            }
        }
        None
    }

    /// Returns the obligatory deliveries left in a terminal state, in an order in which none has a
    /// visible effect. In another order a receiver might still react.
    pub(crate) fn final_deliveries(&mut self, words: &[u32]) -> Vec<Step> {
        let state = EncodedGlobalState { words, n: self.n };
        let mut all = Vec::new();
        for (process, local_state) in (0..).zip(state.local_states()) {
            let reliable = state.messages().iter().filter(|event| *event & LOSABLE == 0).copied();
            let must_arrive: Vec<u32> =
                reliable.filter(|event| self.tables.event(*event).to == process).collect();
            if must_arrive.len() > ITEMS_MAX {
                continue;
            }
            for index in self.silent_order(*local_state, &must_arrive).unwrap_or_default() {
                all.push(Step {
                    kind: StepKind::Deliver,
                    process,
                    event: must_arrive[index],
                    branch: 0,
                });
            }
        }
        all
    }

    /// Adds a move of the partial-order reduction for each event that can follow this sequence of
    /// deferred deliveries, is not deferred itself, and depends on all of them.
    fn add_moves_after(
        &mut self,
        who: (u16, u32, bool),
        (items, node): (&[DeliverableMessage], &DeferredDeliverySequence),
        out: &mut Vec<PartialOrderMacroStep>,
    ) {
        let local_state = node.local_state;
        let mut events: Vec<(StepKind, u32, Option<u8>)> = Vec::new();
        let flips = self.base.usage.flips < self.scope.flips;
        for index in (0..items.len()).filter(|index| may_use(items, node.used, *index)) {
            let DeliverableMessage { event, kind, .. } = items[index];
            let taken = (kind == StepKind::Deliver).then_some(index as u8);
            events.push((kind, event, taken));
            if kind == StepKind::Deliver && flips {
                events.push((StepKind::DeliverCorrupted, self.tables.corrupted(event), taken));
            }
        }
        let timers_left = self.timers_left();
        let info = Arc::clone(&self.tables.local_states[local_state as usize]);
        events.extend(info.request.map(|event| (StepKind::Request, event, None)));
        let timers = info.timers.iter().filter(|_| timers_left);
        events.extend(timers.map(|event| (StepKind::Timer, *event, None)));
        for (fault, event) in &info.faults {
            events.extend(self.enabled_kind(*fault).map(|kind| (kind, *event, None)));
        }
        let (crash, permanent) = self.base.crash;
        for (kind, event, taken) in events {
            self.add_moves_for(who, (items, node), (kind, event, taken), out);
            if crash && !matches!(kind, StepKind::Crash | StepKind::Flip) {
                let cut = self.tables.interrupted(event, permanent);
                self.add_moves_for(who, (items, node), (kind, cut, taken), out);
            }
        }
    }

    fn add_moves_for(
        &mut self,
        (process, start, defer_messages): (u16, u32, bool),
        (items, node): (&[DeliverableMessage], &DeferredDeliverySequence),
        (kind, event, taken): (StepKind, u32, Option<u8>),
        out: &mut Vec<PartialOrderMacroStep>,
    ) {
        let is_silent = self.silent_step(node.local_state, event).is_some();
        let delivered = kind == StepKind::Lie || (defer_messages && kind == StepKind::Deliver);
        if is_silent && delivered {
            return;
        }
        let (from, to) = self.tables.transition_range(node.local_state, event);
        for known in from..to {
            // When computing probabilities, a delivery that one outcome depends on must precede all
            // outcomes.
            let outcomes = if self.is_probabilistic { from..to } else { known..known + 1 };
            if !self.depends_on_all(start, items, node, event, outcomes) {
                continue;
            }
            let step = |index: &u8| {
                let DeliverableMessage { kind, event, .. } = items[usize::from(*index)];
                Step { kind, process, event, branch: 0 }
            };
            let message = |index: &&u8| items[usize::from(**index)].kind == StepKind::Deliver;
            let mut taken: Vec<u8> =
                node.order.iter().filter(message).copied().chain(taken).collect();
            taken.sort_unstable();
            out.push(PartialOrderMacroStep {
                before: node.order.iter().map(step).collect(),
                last: Step { kind, process, event, branch: known - from },
                local_state: node.local_state,
                consumed: taken,
                fired_rules: node.fired_rules,
            });
        }
    }

    /// Returns true if `event` depends on every deferred delivery in `node`: none can be moved
    /// after it with the same result for all of `outcomes`.
    fn depends_on_all(
        &mut self,
        start: u32,
        items: &[DeliverableMessage],
        node: &DeferredDeliverySequence,
        event: u32,
        outcomes: std::ops::Range<u32>,
    ) -> bool {
        (0..node.order.len()).all(|left_out| {
            let mut local_state = start;
            for (k, index) in node.order.iter().enumerate() {
                if k == left_out {
                    continue;
                }
                match self.silent_step(local_state, items[usize::from(*index)].event) {
                    Some((after, _)) => local_state = after,
                    None => return true,
                }
            }
            let deferred = items[usize::from(node.order[left_out])].event;
            outcomes.clone().any(|known| !self.commutes(local_state, event, deferred, known))
        })
    }

    /// Returns true if `event` followed by the deferred delivery has the same result as the cached
    /// transition `known`.
    fn commutes(&mut self, local_state: u32, event: u32, deferred: u32, known: u32) -> bool {
        let (from, to) = self.tables.transition_range(local_state, event);
        for other in from..to {
            let wanted = &self.tables.transitions[known as usize].transition;
            let transition = &self.tables.transitions[other as usize].transition;
            let alike = transition.sends == wanted.sends
                && transition.entry == wanted.entry
                && transition.tosses == wanted.tosses
                && transition.crashed == wanted.crashed
                && transition.details.flips() == wanted.details.flips()
                && !(self.is_probabilistic
                    && transition.details.probability != wanted.details.probability);
            let (next, goal, crashed) =
                (transition.local_state, wanted.local_state, wanted.crashed);
            if !alike {
                continue;
            }
            let same = match crashed {
                true => next == goal,
                false => self.silent_step(next, deferred).is_some_and(|(after, _)| after == goal),
            };
            if same {
                return true;
            }
        }
        false
    }
}

/// Returns true if the message at `index` may be delivered next. Among equal messages, only the
/// first undelivered one may.
fn may_use(items: &[DeliverableMessage], used: u64, index: usize) -> bool {
    let free = |at: usize| used >> at & 1 == 0;
    let alike =
        |at: usize| items[at].event == items[index].event && items[at].kind == items[index].kind;
    free(index) && (index == 0 || !alike(index - 1) || !free(index - 1))
}
