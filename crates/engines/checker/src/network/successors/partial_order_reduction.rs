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

use std::ops::Range;
use std::sync::Arc;

use rustc_hash::FxHashSet;

use super::sink::SuccessorSink;
use super::{Move, SuccessorGenerator};
use crate::network::global_state_encoding::{EncodedGlobalState, members};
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
#[derive(Clone, Copy, Default)]
struct DeferredDeliverySequence {
    local_state: u32,
    /// The messages that these deliveries consume, as a bit set of indices into the process's
    /// deliverable messages.
    used: u64,
    /// The index of the sequence without the last delivery, and of the message that it delivers.
    /// `None` for the empty sequence.
    extends: Option<(u32, u8)>,
    fired_rules: u64,
}

/// An event that may end a compound move.
#[derive(Clone, Copy)]
struct FinalEvent {
    kind: StepKind,
    event: u32,
    /// The in-flight message that the event delivers, as a bit set of indices.
    consumed: u64,
}

/// The state of the enumeration of one process's compound moves.
#[derive(Default)]
struct MoveEnumeration {
    process: u16,
    start: u32,
    /// False if only Byzantine messages are deferred.
    defer_messages: bool,
    items: Vec<DeliverableMessage>,
    /// The sequence of deferred deliveries whose moves are being added.
    node: DeferredDeliverySequence,
    /// The indices of its messages, in order. A message that delivery does not consume may occur
    /// twice.
    order: Vec<u8>,
    /// For its first few deliveries, the local state after all the others, if they are still
    /// silent.
    without: Vec<Option<u32>>,
    /// Its range in the deferred deliveries of `moves`, once it has a move.
    stored: Option<Range<u32>>,
    /// A scratch buffer for the events that may follow it.
    events: Vec<FinalEvent>,
    moves: ProcessMacroSteps,
}

impl MoveEnumeration {
    /// Turns to the sequence of deferred deliveries at index `at`.
    fn visit(&mut self, nodes: &[DeferredDeliverySequence], at: usize) {
        (self.node, self.stored) = (nodes[at], None);
        self.without.clear();
        self.order.clear();
        let mut node = &nodes[at];
        while let Some((parent, index)) = node.extends {
            self.order.push(index);
            node = &nodes[parent as usize];
        }
        self.order.reverse();
    }

    /// Adds the move that consists of the current sequence and one transition of `last`.
    fn add_move(&mut self, last: FinalEvent, branch: u32) {
        let (process, deferred) = (self.process, &mut self.moves.deferred);
        let items = self.order.iter().map(|index| (*index, self.items[usize::from(*index)]));
        let before = self.stored.get_or_insert_with(|| {
            let first = deferred.len() as u32;
            for (_, DeliverableMessage { kind, event, .. }) in items.clone() {
                deferred.push(Step { kind, process, event, branch: 0 });
            }
            first..deferred.len() as u32
        });
        let messages = items.filter(|(_, item)| item.kind == StepKind::Deliver);
        self.moves.compounds.push(PartialOrderMacroStep {
            before: before.clone(),
            last: Step { kind: last.kind, process, event: last.event, branch },
            local_state: self.node.local_state,
            consumed: messages.fold(last.consumed, |set, (index, _)| set | 1 << index),
            fired_rules: self.node.fired_rules,
        });
    }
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
        let mut key = std::mem::take(&mut self.moves_key);
        key.clear();
        key.extend([state.local_states()[at], self.enabled_flags()]);
        key.extend(self.inboxes[at].iter().map(|index| state.messages()[*index as usize]));
        // Borrow the moves: reference counting would make workers write to shared cache lines.
        let mut cache = std::mem::take(&mut self.moves_cache);
        let moves = match cache.get(key.as_slice()) {
            Some(moves) => moves,
            None => &*cache.entry(key[..].into()).or_insert(self.find_moves(at as u16, &key)),
        };
        let must_arrive = match moves.unreduced {
            true => self.expand_unreduced(state, at, sink),
            false => self.emit_compound_moves(state, at, moves, sink),
        };
        (self.moves_cache, self.moves_key) = (cache, key);
        must_arrive
    }

    /// Returns a process's moves under partial-order reduction from the shared cache, or computes
    /// them. `key` holds its local state, event flags and in-flight messages.
    #[cold]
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
        at: usize,
        moves: &ProcessMacroSteps,
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let once = !self.base.links.duplicates;
        for compound in &moves.compounds {
            if self.is_stopped() {
                break;
            }
            if once {
                self.consumed.extend(members(compound.consumed).map(|k| self.inboxes[at][k]));
            }
            let (deferred, fired_rules) = (moves.before(compound), compound.fired_rules);
            let (from, _) = self.tables.transition_range(compound.local_state, compound.last.event);
            let known = (from + compound.last.branch) as usize;
            self.apply_step(
                &state,
                &Move { deferred, fired_rules, step: compound.last },
                known,
                sink,
            );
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
        let items = messages.iter().map(message).collect();
        let start = local_state;
        let mut all =
            MoveEnumeration { process, start, defer_messages, items, ..Default::default() };
        let mut nodes = vec![DeferredDeliverySequence { local_state, ..Default::default() }];
        let mut seen = FxHashSet::from_iter([(local_state, 0u64)]);
        let mut next = 0;
        while let Some(&node) = nodes.get(next) {
            let too_large = nodes.len() > NODES_MAX || self.must_stop();
            if too_large || !self.add_lies(node.local_state, &mut all.items) {
                return None;
            }
            all.visit(&nodes, next);
            self.add_moves_after(&mut all);
            if self.stopped.is_some() {
                return None;
            }
            for (index, item) in all.items.iter().enumerate() {
                let is_deferred = defer_messages || item.kind == StepKind::Lie;
                if !is_deferred || !may_use(&all.items, node.used, index) {
                    continue;
                }
                let Some(at) = self.silent_transition(node.local_state, item.event) else {
                    continue;
                };
                // A lie, or a message on a duplicating link, can be delivered again, so only the
                // resulting state matters. Any other message is consumed, even if it is ignored.
                let is_repeatable = self.base.links.duplicates || item.kind == StepKind::Lie;
                let used = if is_repeatable { node.used } else { node.used | 1 << index };
                let local_state = self.tables.transitions[at].next;
                if seen.insert((local_state, used)) {
                    let fired_rules = node.fired_rules | self.tables.effects(at).fired_rules;
                    let extends = Some((next as u32, index as u8));
                    nodes.push(DeferredDeliverySequence {
                        local_state,
                        used,
                        extends,
                        fired_rules,
                    });
                }
            }
            next += 1;
        }
        let can_quiesce = match defer_messages {
            true => self.can_deliver_all_silently(local_state, &all.items),
            false => !all.items.iter().any(|item| item.must_arrive),
        };
        all.moves.compounds.shrink_to_fit();
        all.moves.deferred.shrink_to_fit();
        Some(ProcessMacroSteps { can_quiesce, unreduced: false, ..all.moves })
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
    pub(super) fn expand_unreduced(
        &mut self,
        state: EncodedGlobalState<'_>,
        at: usize,
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let process = at as u16;
        let mut must_arrive = false;
        let mut before = u32::MAX;
        for k in 0..self.inboxes[at].len() {
            if self.is_stopped() {
                return true;
            }
            let index = self.inboxes[at][k];
            let event = state.messages()[index as usize];
            must_arrive |= event & LOSABLE == 0;
            if event == before {
                continue;
            }
            before = event;
            if !self.base.links.duplicates {
                self.consumed.push(index);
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

    /// Returns the index of a delivery's cached transition, if the delivery is deterministic and
    /// changes only the receiver's volatile state.
    #[inline(always)]
    pub(super) fn silent_transition(&mut self, local_state: u32, event: u32) -> Option<usize> {
        let (from, to) = self.tables.transition_range(local_state, event);
        if to != from + 1 {
            return None;
        }
        let known = self.tables.transitions[from as usize];
        // Decision probabilities depend on when a process enters a round.
        let is_visible = self.is_probabilistic
            && self.tables.round(local_state) != self.tables.round(known.next);
        (known.is_silent && !is_visible).then_some(from as usize)
    }

    /// Returns the local state after a delivery, if the delivery is silent.
    #[inline]
    fn silent_step(&mut self, local_state: u32, event: u32) -> Option<u32> {
        self.silent_transition(local_state, event).map(|at| self.tables.transitions[at].next)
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
                if let Some(after) = self.silent_step(local_state, *event)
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
    fn add_moves_after(&mut self, all: &mut MoveEnumeration) {
        let mut events = std::mem::take(&mut all.events);
        let flips = self.base.usage.flips < self.scope.flips;
        for index in (0..all.items.len()).filter(|at| may_use(&all.items, all.node.used, *at)) {
            let DeliverableMessage { event, kind, .. } = all.items[index];
            let consumed = u64::from(kind == StepKind::Deliver) << index;
            events.push(FinalEvent { kind, event, consumed });
            if kind == StepKind::Deliver && flips {
                let event = self.tables.corrupted(event);
                events.push(FinalEvent { kind: StepKind::DeliverCorrupted, event, consumed });
            }
        }
        let own = |kind, event| FinalEvent { kind, event, consumed: 0 };
        let (local_state, timers_left) = (all.node.local_state, self.timers_left());
        let info = self.tables.state_info(local_state);
        events.extend(info.request.map(|event| own(StepKind::Request, event)));
        events.extend(info.actions.iter().map(|action| own(StepKind::Request, action.id)));
        let timers = info.timers.iter().filter(|_| timers_left);
        events.extend(timers.map(|event| own(StepKind::Timer, *event)));
        for k in 0..info.faults.len() {
            let (fault, event) = self.tables.state_info(local_state).faults[k];
            events.extend(self.enabled_kind(fault).map(|kind| own(kind, event)));
        }
        let (crash, permanent) = self.base.crash;
        for last in events.drain(..) {
            self.add_moves_for(all, last);
            if crash && self.may_be_interrupted(local_state, last.kind, last.event) {
                let event = self.tables.interrupted(last.event, permanent);
                self.add_moves_for(all, FinalEvent { event, ..last });
            }
        }
        all.events = events;
    }

    fn add_moves_for(&mut self, all: &mut MoveEnumeration, last: FinalEvent) {
        let is_deferrable =
            last.kind == StepKind::Lie || all.defer_messages && last.kind == StepKind::Deliver;
        if self.stopped.is_some()
            || is_deferrable && self.silent_transition(all.node.local_state, last.event).is_some()
        {
            return;
        }
        let (from, to) = self.tables.transition_range(all.node.local_state, last.event);
        for known in from..to {
            if self.stops_after(from..to) {
                return;
            }
            // When computing probabilities, a delivery that one outcome depends on must precede all
            // outcomes.
            let outcomes = if self.is_probabilistic { from..to } else { known..known + 1 };
            if self.depends_on_all(all, last.event, outcomes) {
                all.add_move(last, known - from);
            }
        }
    }

    /// Returns true if `event` depends on every deferred delivery of the current sequence: none can
    /// be moved after it with the same result for all of `outcomes`.
    fn depends_on_all(
        &mut self,
        all: &mut MoveEnumeration,
        event: u32,
        outcomes: Range<u32>,
    ) -> bool {
        let message = |k: usize| all.items[usize::from(all.order[k])].event;
        (0..all.order.len()).all(|left_out| {
            if left_out == all.without.len() {
                let mut others = (0..all.order.len()).filter(|k| *k != left_out).map(message);
                all.without.push(others.try_fold(all.start, |at, one| self.silent_step(at, one)));
            }
            all.without[left_out].is_none_or(|local_state| {
                let deferred = message(left_out);
                outcomes.clone().any(|known| !self.commutes(local_state, event, deferred, known))
            })
        })
    }

    /// Returns true if `event` followed by the deferred delivery has the same result as the cached
    /// transition `known`.
    fn commutes(&mut self, local_state: u32, event: u32, deferred: u32, known: u32) -> bool {
        let (from, to) = self.tables.transition_range(local_state, event);
        let goal = self.tables.transitions[known as usize].next;
        (from as usize..to as usize).any(|other| {
            let (wanted, effects) =
                (self.tables.effects(known as usize), self.tables.effects(other));
            let alike = std::ptr::eq(effects, wanted)
                || effects.sends == wanted.sends
                    && effects.entry == wanted.entry
                    && effects.tosses == wanted.tosses
                    && effects.crashed == wanted.crashed
                    && effects.details.flips() == wanted.details.flips()
                    && !(self.is_probabilistic
                        && effects.details.probability != wanted.details.probability);
            let next = self.tables.transitions[other].next;
            match effects.crashed {
                true => alike && next == goal,
                false => alike && self.silent_step(next, deferred) == Some(goal),
            }
        })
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
