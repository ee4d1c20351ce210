//! Injects faults into a simulated run: message loss, lies, crashes, restarts, clock faults and bit
//! flips.

mod pending_bit_flips;

use crate::semantics::{CorruptionOutcome, FaultEvent, HandlerEvent, LieChoice, read_flipped};
use quorate_kernel::{Bits, Effects, Links, Message, Observations, Process, ProcessSet, Protocol};
use quorate_trace::{LossCause, UnsentCause};

pub(super) use self::pending_bit_flips::PendingMessageBitFlip;
use crate::byzantine_messages::{
    AvailableLies, ByzantineSenderContext, ChosenLie, LieTraceDetails, all_lies, choose_lie,
    lie_choice_for,
};
use crate::plan::MessageId;
use crate::plan::link_model::{MessageOutcome, RandomPurpose, draw};
use crate::simulation::{QueuedEvent, Simulation};

/// The assumption reported as violated when a corrupted record prevents a restart.
const UNREADABLE: &str = "every record on the disk can be read";

/// The maximum number of lies that are enumerated when looking for one that the user specified.
const LIES_MAX: usize = 1 << 20;

impl<P: Protocol> Simulation<'_, P> {
    /// Sends a message on the fast path, where nothing is scripted or recorded.
    #[inline]
    pub(crate) fn transmit_fast(&mut self, id: MessageId, message: P::Message) {
        let plan = self.plan;
        self.outcome.messages += message.messages(self.identity(id.to));
        let drawn = self.outcome_stream.on(id.random_key());
        let outcome = plan.link_model.outcome(&plan.model, self.now, plan.gst, drawn);
        self.schedule_delivery(id, outcome, 0, message);
    }

    /// Sends a message, applying any scripted delay or loss, omission fault and bit flip. `lie` is
    /// set if a Byzantine process sends it.
    #[cold]
    pub(crate) fn transmit(
        &mut self,
        id: MessageId,
        message: P::Message,
        lie: Option<LieTraceDetails<P>>,
    ) {
        let (from, to) = (id.from, id.to);
        let plan = self.plan;
        let mut outcome = match plan.message_outcomes.is_empty() {
            false => plan.message_outcomes.get(&id).copied(),
            true => None,
        };
        if outcome.is_none() && !plan.omitting.is_empty() {
            outcome = self.omission(id);
        }
        let outcome = outcome.unwrap_or_else(|| {
            let drawn = self.outcome_stream.on(id.random_key());
            plan.link_model.outcome(&plan.model, self.now, plan.gst, drawn)
        });
        if let Some(outcomes) = &mut self.message_outcomes {
            outcomes.insert(id, outcome);
        }
        if outcome == MessageOutcome::Omitted {
            if let Some(recorder) = &mut self.recorder {
                recorder.unsent(self.now, from, to, &message, UnsentCause::Omission);
            }
            return;
        }
        self.outcome.messages += message.messages(self.identity(to));
        let mut message = message;
        let (mut event, mut damaged) = (0, false);
        if self.recorder.is_some() || !self.flips.is_empty() {
            (event, damaged) = self.record_and_corrupt(from, to, &mut message, lie);
        }
        match damaged {
            true => self.lose(id, event, LossCause::Damage),
            false => self.schedule_delivery(id, outcome, event, message),
        }
    }

    pub(super) fn lose(&mut self, id: MessageId, event: u32, cause: LossCause) {
        self.nodes[id.from.index()].lost_to.insert(id.to);
        self.outcome.lost += 1;
        if let Some(recorder) = &mut self.recorder {
            recorder.lost(self.now, id.to, id.from, event, cause);
        }
    }

    /// Applies the pending bit flips to a message and records its sending. Returns the event's
    /// index and whether the receiver will detect an error.
    fn record_and_corrupt(
        &mut self,
        from: Process,
        to: Process,
        message: &mut P::Message,
        lie: Option<LieTraceDetails<P>>,
    ) -> (u32, bool) {
        let domain = P::domain(self.setup.config);
        let code = self.plan.model.protection.messages;
        let length = code.length(message.bits(domain));
        let (mut flipped, mut damaged) = (None, false);
        // Flips scheduled at the same time hit the same message.
        let is_next = |flip: &PendingMessageBitFlip| flip.link == (from, to) && flip.skip == 0;
        let first = self.flips.iter().copied().find(is_next);
        if let Some(first) = first.filter(|_| length > 0) {
            let is_due =
                |flip: &mut PendingMessageBitFlip| is_next(flip) && flip.since == first.since;
            let due: Vec<u32> = self.flips.extract_if(.., is_due).map(|flip| flip.bit).collect();
            let bits = net_flips(due.into_iter(), length);
            let before = message.clone();
            match read_flipped(message, code, &bits, domain) {
                Some(read) => *message = read,
                None => damaged = true,
            }
            flipped = (!bits.is_empty()).then_some((bits, before));
        }
        for flip in self.flips.iter_mut().filter(|flip| flip.link == (from, to)) {
            flip.skip = flip.skip.saturating_sub(1);
        }
        let identity = self.identity(to);
        let Some(recorder) = &mut self.recorder else { return (0, damaged) };
        self.outcome.bits += message.cost_bits(identity, domain);
        (recorder.sent(self.now, from, to, message, flipped, lie), damaged)
    }

    /// Schedules the deliveries of a message, or records its loss, according to its outcome.
    #[inline(always)]
    fn schedule_delivery(
        &mut self,
        id: MessageId,
        outcome: MessageOutcome,
        event: u32,
        message: P::Message,
    ) {
        let (now, sent_at) = (self.now, self.now);
        let incarnation = self.nodes[id.from.index()].incarnation;
        let due = |again, message| QueuedEvent::Message {
            id,
            sent_at,
            incarnation,
            event,
            duplicate: again,
            message,
        };
        let delay = match outcome {
            MessageOutcome::Arrives(delay) => delay,
            MessageOutcome::Duplicated(delay, again) => {
                let more = self.plan.extra_duplicates.iter().filter(|(of, _)| *of == id);
                let mut delays = vec![delay, again];
                delays.extend(more.map(|(_, delay)| *delay));
                delays.sort_unstable();
                for (copy, delay) in delays.into_iter().enumerate() {
                    let at = self.network.arrival(id, now.saturating_add(delay));
                    self.queue.push(at, due(copy > 0, message.clone()));
                }
                return;
            }
            MessageOutcome::Lost => return self.lose(id, event, LossCause::Link),
            MessageOutcome::Missed(_) => {
                if let Some(recorder) = &mut self.recorder {
                    recorder.missed(now, id.to, id.from, event);
                }
                return;
            }
            MessageOutcome::Omitted => return,
        };
        let at = self.network.arrival(id, now.saturating_add(delay));
        self.queue.push(at, due(false, message));
    }

    fn omission(&self, id: MessageId) -> Option<MessageOutcome> {
        if self.now >= self.plan.gst && self.plan.gst > 0 {
            return None;
        }
        let drawn = draw(self.plan.seed, RandomPurpose::Omission, id.random_key());
        let of = |who: Process| self.plan.omitting.iter().find(|one| one.process == who);
        let hits = |rate: crate::Probability, part: u64| part & 0xffff < u64::from(rate.0);
        if of(id.from).is_some_and(|one| hits(one.sends, drawn)) {
            return Some(MessageOutcome::Omitted);
        }
        let missed = of(id.to).is_some_and(|one| hits(one.receives, drawn >> 16));
        missed.then_some(MessageOutcome::Missed(self.plan.link_model.delay_ticks.0))
    }

    /// Returns the information from which a Byzantine process builds its false messages, including
    /// the state of process `observed`. For a spontaneous message that is the receiver, since the
    /// adversary is omniscient.
    pub(crate) fn liar_context(&self, observed: Process) -> ByzantineSenderContext<'_, P> {
        ByzantineSenderContext {
            group: self.setup.group,
            config: self.setup.config,
            traitors: &self.traitors,
            received: &self.traitor_messages,
            state: self.nodes[observed.index()].host.state(),
        }
    }

    /// Sends a traitor's scripted or strategy-chosen lie in place of the message `honest`.
    pub(crate) fn lie(&mut self, id: MessageId, honest: P::Message) {
        if self.available_lies.as_ref().is_some_and(|(wanted, _)| *wanted == id) {
            let lies = all_lies(&self.liar_context(id.from), id, &honest, LIES_MAX);
            self.available_lies = Some((id, Some(AvailableLies { honest: honest.clone(), lies })));
        }
        let drawn = draw(self.plan.seed, RandomPurpose::Lie, id.random_key());
        let strategy = self.plan.traitors.iter().find(|(who, _)| *who == id.from);
        let choice = match (self.plan.lies.get(&id), strategy) {
            (Some(choice), _) => Some(choice.clone()),
            (None, Some((_, strategy))) => lie_choice_for(*strategy, drawn),
            (None, None) => None,
        };
        let Some(choice) = choice else { return self.transmit(id, honest, None) };
        let chosen =
            choose_lie(&self.liar_context(id.from), id.from, id.to, Some(&honest), &choice);
        self.send_lie(id, chosen, Some(honest));
    }

    fn send_lie(&mut self, id: MessageId, chosen: ChosenLie<P>, honest: Option<P::Message>) {
        let ChosenLie { message, index } = chosen;
        match (message, honest) {
            (Some(message), Some(honest)) if message == honest => {
                self.transmit(id, message, None);
            }
            (Some(message), honest) => {
                self.outcome.lies += 1;
                self.transmit(id, message, Some(LieTraceDetails { honest, index }));
            }
            (None, Some(honest)) => {
                self.outcome.lies += 1;
                if let Some(recorder) = &mut self.recorder {
                    recorder.unsent(self.now, id.from, id.to, &honest, UnsentCause::Silence);
                }
            }
            (None, None) => {}
        }
    }

    pub(crate) fn fault_event(&mut self, number: u32, effects: &mut Effects<P>) {
        self.faults_left -= 1;
        let plan = self.plan;
        let fault_event = &plan.fault_events[number as usize].1;

        match fault_event {
            FaultEvent::Crash { process, within: None, lost_records } => {
                if self.nodes[process.index()].host.is_up() {
                    self.crash_between_steps(*process, *lost_records);
                }
            }
            FaultEvent::Crash { process, within: Some(cut), lost_records } => {
                self.nodes[process.index()].pending_crash = Some((cut.clone(), *lost_records));
            }
            FaultEvent::Restart { process } => self.restart(*process, number, effects),
            FaultEvent::Pause { process, ticks } => {
                let until = self.now.saturating_add(*ticks);
                self.nodes[process.index()].paused_until = until;
                self.queue.push(until, QueuedEvent::Resume);
                self.note(*process, quorate_trace::EventKind::Pause { ticks: *ticks });
            }
            FaultEvent::ClockJump { process, ticks } => self.jump_clock(*process, *ticks),
            FaultEvent::Drift { process, ppm } => {
                self.nodes[process.index()].drift_ppm = *ppm;
                self.note(*process, quorate_trace::EventKind::Drift { ppm: *ppm });
            }
            FaultEvent::Cut { from, to } => {
                self.network.cut(from, to, self.now);
                let (from, to) = (numbers(from), numbers(to));
                self.note(Process(0), quorate_trace::EventKind::Cut { from, to });
            }
            FaultEvent::Heal { from, to } => {
                self.network.heal(from, to);
                self.resume_soon();
                let (from, to) = (numbers(from), numbers(to));
                self.note(Process(0), quorate_trace::EventKind::Heal { from, to });
            }
            FaultEvent::FlipMessage { .. } => {
                let flip = PendingMessageBitFlip::of(self.now, fault_event);
                self.flips.extend(flip.filter(|_| self.now > 0));
            }
            FaultEvent::FlipState { process, .. } => {
                let bits = self.simultaneous_flips(number, |event| match event {
                    FaultEvent::FlipState { process: who, bit } if who == process => Some(*bit),
                    _ => None,
                });
                self.flip_state(*process, &bits);
            }
            FaultEvent::FlipRecord { process, record, .. } => {
                let here = (process, record);
                let bits = self.simultaneous_flips(number, |event| match event {
                    FaultEvent::FlipRecord { process, record, bit }
                        if (process, record) == here =>
                    {
                        Some(*bit)
                    }
                    _ => None,
                });
                self.flip_record(*process, *record, &bits);
            }
            FaultEvent::SpontaneousLie { from, to, lie: choice } => {
                self.send_spontaneous_lie(*from, *to, choice)
            }
        }
        self.check_prefix();
        self.update_completion();
    }

    pub(super) fn crash_between_steps(&mut self, who: Process, lost_records: u32) {
        self.crash(who, lost_records, None);
        if P::observes_states(self.setup.config) {
            self.end_step(who);
        }
    }

    pub(super) fn note(&mut self, who: Process, kind: quorate_trace::EventKind) {
        if let Some(recorder) = &mut self.recorder {
            recorder.note(self.now, who, kind);
        }
    }

    fn send_spontaneous_lie(&mut self, from: Process, to: Process, choice: &LieChoice) {
        if from == to || !self.nodes[from.index()].host.is_up() {
            return;
        }
        let chosen = choose_lie(&self.liar_context(to), from, to, None, choice);
        if chosen.message.is_some() {
            let id = MessageId { from, to, number: self.network.next_number(from, to) };
            self.send_lie(id, chosen, None);
        }
    }

    /// Returns all bits of one state or disk record that flip at the time of fault event `number`,
    /// if that is the first such event. Otherwise they have already been flipped, and the result is
    /// empty.
    fn simultaneous_flips(
        &self,
        number: u32,
        bit: impl Fn(&FaultEvent) -> Option<u32>,
    ) -> Vec<u32> {
        let events = &self.plan.fault_events;
        let now = events[number as usize].0;
        let same = (0..).zip(events).filter(|(_, (at, _))| *at == now);
        let mut bits = same.filter_map(|(at, (_, event))| Some((at, bit(event)?))).peekable();
        let is_first = bits.peek().is_some_and(|(first, _)| *first == number);
        bits.map(|(_, bit)| bit).filter(|_| is_first).collect()
    }

    /// Flips bits in a process's state as encoded by its error-control code. A process that detects
    /// the error crashes.
    fn flip_state(&mut self, who: Process, bits: &[u32]) {
        let domain = P::domain(self.setup.config);
        let code = self.plan.model.protection.states;
        let node = &mut self.nodes[who.index()];
        let Some(before) = node.host.state().cloned() else { return };
        let width = before.bits(domain);
        let bits = net_flips(bits.iter().copied(), code.length(width));
        if bits.is_empty() {
            return;
        }
        let effect = code.effect(width, &bits);
        if let CorruptionOutcome::Unnoticed(wrong) = &effect {
            wrong.iter().rev().for_each(|bit| _ = node.host.flip_state(*bit, domain));
        }
        self.outcome.hit.insert(who);
        if let (Some(recorder), Some(after)) = (&mut self.recorder, node.host.state()) {
            recorder.flipped(self.now, who, &bits, &before, after);
        }
        if effect == CorruptionOutcome::Detected {
            self.crash(who, 0, None);
        }
    }

    /// Flips bits in a disk record as encoded by its error-control code. A process that detects the
    /// error cannot boot again.
    fn flip_record(&mut self, who: Process, record: u32, bits: &[u32]) {
        let domain = P::domain(self.setup.config);
        let code = self.plan.model.protection.records;
        let host = &mut self.nodes[who.index()].host;
        let count = host.disk().len() as u32;
        if count == 0 {
            return;
        }
        let record = record % count;
        let before = host.disk()[record as usize].clone();
        let width = before.bits(domain);
        let bits = net_flips(bits.iter().copied(), code.length(width));
        if bits.is_empty() {
            return;
        }
        match code.effect(width, &bits) {
            CorruptionOutcome::None => {}
            CorruptionOutcome::Detected => host.damage(),
            CorruptionOutcome::Unnoticed(wrong) => {
                wrong.iter().rev().for_each(|bit| _ = host.flip_record(record, *bit, domain));
            }
        }
        self.outcome.hit.insert(who);
        if let Some(recorder) = &mut self.recorder {
            let after = &host.disk()[record as usize];
            recorder.flipped_record(self.now, who, (record, &bits), &before, after);
        }
    }

    /// Crashes a process. For a mid-step crash, `within` holds ((records, messages) attempted,
    /// records stored, receivers reached).
    pub(crate) fn crash(
        &mut self,
        who: Process,
        lost_records: u32,
        within: Option<((u32, u32), u32, ProcessSet)>,
    ) {
        let node = &mut self.nodes[who.index()];
        node.host.crash(self.setup.config, lost_records);
        node.incarnation += 1;
        node.timers.clear();
        node.pending_crash = None;
        node.paused_until = 0;
        self.own.clear();
        if who == self.identity(who) {
            self.observe(who, |observations, now| observations.crashed(who, now));
        }
        self.resume_soon();
        self.outcome.crashes += 1;
        if let Some(recorder) = &mut self.recorder {
            recorder.crashed(self.now, who, lost_records, within);
        }
        self.update_completion();
    }

    /// Restarts a process, as fault event `number` prescribes.
    fn restart(&mut self, who: Process, number: u32, effects: &mut Effects<P>) {
        let node = &mut self.nodes[who.index()];
        // Cancel a pending mid-step crash that found no step, so that it cannot strike after its
        // restart.
        node.pending_crash = None;
        if node.host.is_up() {
            return;
        }
        if node.host.is_damaged() {
            self.note(who, quorate_trace::EventKind::Broken { assumption: UNREADABLE.into() });
            return;
        }
        let same = node.host.reload(self.setup.config);
        if !same && !self.outcome.hit.contains(who) {
            self.outcome.disk_replay_differs = true;
        }
        let records = node.host.records();
        // A mid-step crash scheduled next at the same instant interrupts the boot.
        if let Some((at, FaultEvent::Crash { process, within: Some(cut), lost_records })) =
            self.plan.fault_events.get(number as usize + 1)
            && (*at, *process) == (self.now, who)
        {
            node.pending_crash = Some((cut.clone(), *lost_records));
        }
        node.has_booted = false;
        if who == self.identity(who) {
            self.observe(who, |observations, now| observations.restarted(who, now));
        }
        self.outcome.restarts += 1;
        self.note(who, quorate_trace::EventKind::Restart { records });
        self.step(who, HandlerEvent::Boot, effects);
        self.resume_soon();
    }

    fn jump_clock(&mut self, who: Process, ticks: i64) {
        let now = self.now;
        let node = &mut self.nodes[who.index()];
        let mut timers = std::mem::take(&mut node.timers);
        // Those that become due together keep their order.
        timers.sort_by_key(|(_, due, _)| *due);
        for (timer, due, generation) in &mut timers {
            let earlier = i128::from(*due) - i128::from(ticks);
            *due = earlier.clamp(i128::from(now), i128::from(u64::MAX)) as u64;
            self.timers_set_count += 1;
            *generation = self.timers_set_count;
            self.queue.push(
                *due,
                QueuedEvent::Timer { who, timer: timer.clone(), generation: *generation },
            );
        }
        self.nodes[who.index()].timers = timers;
        self.note(who, quorate_trace::EventKind::Step { ticks });
    }

    /// Returns true if a cut link holds messages until it heals, instead of losing them.
    pub(crate) fn cuts_delay_messages(&self) -> bool {
        self.plan.model.links != Links::Lossy
    }
}

/// Reduces bit indices modulo `length` and cancels pairs of flips of the same bit.
fn net_flips(bits: impl Iterator<Item = u32>, length: u32) -> Vec<u32> {
    let mut flipped = Vec::new();
    for bit in bits.filter(|_| length > 0).map(|bit| bit % length) {
        match flipped.iter().position(|known| *known == bit) {
            Some(at) => _ = flipped.swap_remove(at),
            None => flipped.push(bit),
        }
    }
    flipped
}

fn numbers(set: &ProcessSet) -> Vec<u16> {
    set.iter().map(|who| who.0).collect()
}
