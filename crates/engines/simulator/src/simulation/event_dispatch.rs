//! Dispatches due messages, timers and requests, and holds them back during pauses and partitions.

use crate::semantics::HandlerEvent;
use quorate_kernel::{Effects, Links, Observation, Observations, Process, Protocol};
use quorate_trace::LossCause;

use crate::plan::MessageId;
use crate::plan::link_model::{MessageOutcome, RandomPurpose, draw};
use crate::simulation::{QueuedEvent, Simulation};

impl<P: Protocol> Simulation<'_, P> {
    #[inline(always)]
    pub(super) fn dispatch(&mut self, due: QueuedEvent<P>, effects: &mut Effects<P>) {
        match due {
            QueuedEvent::Message { id, sent_at, incarnation, event, duplicate, message } => {
                if self.is_held_back(id) {
                    let due = QueuedEvent::Message {
                        id,
                        sent_at,
                        incarnation,
                        event,
                        duplicate,
                        message,
                    };
                    return self.held.push(due);
                }
                self.arrive((id, sent_at, incarnation), (event, duplicate), message, effects);
            }
            QueuedEvent::Resume => self.resume(effects),
            QueuedEvent::Timer { who, timer, generation } => {
                self.timer(generation, who, timer, effects)
            }
            QueuedEvent::Request(number) => {
                let who = self.plan.requests[number as usize].process;
                self.nodes[who.index()].waiting.push_back(number);
                self.deliver_requests(who, effects);
            }
            QueuedEvent::FaultEvent(number) => self.fault_event(number, effects),
            QueuedEvent::CycleStart => self.cycle_snapshot = Some(self.cycle_start()),
        }
    }

    /// Returns true if a message must wait: for a pause or cut to end, or behind a held message on
    /// a FIFO link.
    #[inline(always)]
    fn is_held_back(&self, MessageId { from, to, .. }: MessageId) -> bool {
        let is_ahead = |due: &QueuedEvent<P>| match due {
            QueuedEvent::Message { id, .. } => (id.from, id.to) == (from, to),
            _ => false,
        };
        self.is_paused(to)
            || self.network.is_cut(from, to) && self.cuts_delay_messages()
            || self.plan.model.fifo && self.held.iter().any(is_ahead)
    }

    /// Retries the client requests and events that a pause, a cut link or a crash held back, in
    /// their original order.
    #[cold]
    fn resume(&mut self, effects: &mut Effects<P>) {
        for who in 0..self.nodes.len() {
            self.deliver_requests(Process(who as u16), effects);
        }
        for due in std::mem::take(&mut self.held) {
            self.dispatch(due, effects);
        }
    }

    /// Schedules a retry of held-back events and client requests, if there are any, after the other
    /// fault events of this instant.
    pub(crate) fn resume_soon(&mut self) {
        if !self.held.is_empty() || self.nodes.iter().any(|node| !node.waiting.is_empty()) {
            self.queue.push(self.now, QueuedEvent::Resume);
        }
    }

    fn arrive(
        &mut self,
        (id, sent_at, incarnation): (MessageId, u64, u32),
        (event, duplicate): (u32, bool),
        message: P::Message,
        effects: &mut Effects<P>,
    ) {
        let (from, to) = (id.from, id.to);
        if let Some(cause) = self.loss_cause(id, sent_at, incarnation) {
            if let Some(outcomes) =
                self.message_outcomes.as_mut().filter(|_| cause == LossCause::Link)
            {
                outcomes.insert(id, MessageOutcome::Lost);
            }
            if cause == LossCause::Link {
                self.network.truncate_link(from, to);
            }
            return self.lose(id, event, cause);
        }
        if self.setup.bounds.is_some() {
            self.used.duplicates |= duplicate;
            self.used.lies +=
                u32::from(self.traitors.contains(from) && !self.traitors.contains(to));
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.received(self.now, to, from, event, duplicate);
            // With clocks a pause may hold a message back, and the validator knows how long.
            let model = &self.plan.model;
            self.outcome.is_untimely |=
                model.clocks.is_none() && self.is_overdue(sent_at, model.delay_ticks);
        }
        if P::is_signed(self.setup.config) && self.traitors.contains(to) {
            self.traitor_messages.push(message.clone());
        }
        self.step(to, HandlerEvent::Message(self.identity(from), message), effects);
    }

    #[inline]
    fn loss_cause(&self, id: MessageId, sent_at: u64, incarnation: u32) -> Option<LossCause> {
        let plan = self.plan;
        if !self.nodes[id.to.index()].host.is_up() {
            return Some(LossCause::Down);
        }
        let cut = self.network.any_cut() && !self.cuts_delay_messages();
        if cut && self.network.cut_since(id.from, id.to, sent_at) {
            return Some(LossCause::Cut);
        }
        let sender_crashed = self.nodes[id.from.index()].incarnation != incarnation;
        if sender_crashed
            && plan.model.links != Links::Strong
            && !plan.message_outcomes.contains_key(&id)
        {
            let drawn = draw(plan.seed, RandomPurpose::Orphan, id.random_key());
            // A FIFO link loses a suffix. With restarts a crash can lose any of its messages.
            let follows = !plan.model.restarts && self.network.is_truncated(id);
            return (follows || plan.link_model.orphaned(drawn)).then_some(LossCause::Link);
        }
        None
    }

    fn timer(&mut self, generation: u64, who: Process, timer: P::Timer, effects: &mut Effects<P>) {
        let node = &mut self.nodes[who.index()];
        let Some(index) = node.timers.iter().position(|(_, _, set)| *set == generation) else {
            return;
        };
        if node.paused_until > self.now {
            return self.held.push(QueuedEvent::Timer { who, timer, generation });
        }
        node.timers.swap_remove(index);
        if let Some((_, taken)) = node.strong_actions.get_mut(&timer) {
            *taken = Some(self.now);
        }
        let action = P::as_action(&timer);
        self.used.timeouts += u32::from(action.is_none() && !self.traitors.contains(who));
        if let Some(recorder) = &mut self.recorder {
            match action {
                Some(action) => recorder.action(self.now, who, &action.id),
                None => recorder.timer(self.now, who, &timer),
            }
            self.check_duration(who, generation);
        }
        self.step(who, HandlerEvent::Timer(timer), effects);
    }

    /// Delivers the waiting requests of a process in order, while it is up and not paused.
    fn deliver_requests(&mut self, who: Process, effects: &mut Effects<P>) {
        while self.nodes[who.index()].host.is_up()
            && !self.is_paused(who)
            && let Some(&index) = self.nodes[who.index()].waiting.front()
        {
            let number = self.plan.requests[index as usize].number;
            if let Some(input) = self.setup.inputs.get(number as usize) {
                if self.observes_inputs(who) {
                    self.observe(who, |observations, now| {
                        observations.observe(who, now, Observation::Input(input))
                    });
                }
                if let Some(recorder) = &mut self.recorder {
                    recorder.request::<P>(self.now, who, number, input);
                }
                self.step(who, HandlerEvent::Input(input.clone()), effects);
            }
            // After a crash within the step the client has no response, so it retries: at the
            // restart, unless the plan schedules the retry.
            let (node, later) =
                (&mut self.nodes[who.index()], &self.plan.requests[index as usize + 1..]);
            if node.host.is_up() || later.iter().any(|request| request.number == number) {
                node.waiting.pop_front();
            }
        }
    }
}
