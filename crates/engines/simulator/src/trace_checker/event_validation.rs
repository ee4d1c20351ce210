//! Validates one trace event against the behaviour of the protocol's code.

use quorate_kernel::{Bits, ByzantineContext, Message, Process, Protocol, SigningKey, engine};
use quorate_trace::{Event, EventKind, MessageFlip};

use super::possible_process_state::{ExpectedTraceEvent, PossibleProcessState, StepTrigger};
use super::{TraceConformanceChecker, TypedEventPayload};

/// The result of validating one trace event: the process's possible next states and the event's
/// typed input, output or message, or the reason why the code cannot produce it.
type EventValidationResult<P> =
    Result<(Vec<PossibleProcessState<P>>, TypedEventPayload<P>), String>;

impl<P: Protocol> TraceConformanceChecker<'_, P> {
    /// Describes an expected event for an error message.
    pub(crate) fn describe_expected(&self, due: &ExpectedTraceEvent<P>) -> String {
        match due {
            ExpectedTraceEvent::Exact { kind, .. } => self.env.recorder.text(kind),
            ExpectedTraceEvent::Sent { to, message, .. } => {
                format!("it sends {to} {:?}", self.env.recorder.label(message))
            }
        }
    }

    /// Checks that a trace event is the next one that the replayed step produced, and that it lists
    /// the same protocol rules.
    pub(crate) fn match_expected(
        &self,
        candidate: &mut PossibleProcessState<P>,
        event: &Event,
    ) -> Result<TypedEventPayload<P>, String> {
        let Some(due) = candidate.expected.pop_front() else {
            return Ok(TypedEventPayload::Nothing);
        };
        let (cited, effect) = match &due {
            ExpectedTraceEvent::Exact { kind, rules, output } if *kind == event.kind => (
                rules,
                output.clone().map_or(TypedEventPayload::Nothing, TypedEventPayload::Output),
            ),
            ExpectedTraceEvent::Sent { to, message, rules } if is_for(&event.kind, *to) => {
                (rules, self.check_send(candidate, *to, message, &event.kind)?)
            }
            _ => return Err(format!("the code does this here: {}", self.describe_expected(&due))),
        };
        let rules_unknown = self.rules_unknown[candidate.me.index()] && event.rules.is_empty();
        if *cited == event.rules || rules_unknown {
            return Ok(effect);
        }
        let list = |rules: &[String]| match rules {
            [] => "no rule".to_string(),
            rules => format!("rule {}", rules.join(", ")),
        };
        let (cites, traced) = (list(cited), list(&event.rules));
        Err(format!("the code follows {cites} here, and the trace cites {traced}"))
    }

    /// Checks a send or omission event against the message `honest` that the code sends.
    fn check_send(
        &self,
        candidate: &PossibleProcessState<P>,
        to: Process,
        honest: &P::Message,
        kind: &EventKind,
    ) -> Result<TypedEventPayload<P>, String> {
        let (me, label) = (candidate.me, self.env.recorder.label(honest));
        let liar = self.traitors.contains(me);
        match kind {
            EventKind::Unsent { message, cause, .. } => {
                let may = match cause.as_str() {
                    "silence" => liar,
                    _ => self.faults.contains(cause.as_str()) && cause.as_str() == "omission",
                };
                match (*message == label, may) {
                    (true, true) => Ok(TypedEventPayload::Nothing),
                    (true, false) => Err(format!(
                        "{me} is not one that may leave out a message by {cause}, and the code \
                         sends {to} {label:?}"
                    )),
                    (false, _) => Err(format!("the code sends {to} {label:?} here")),
                }
            }
            EventKind::Send {
                message, honest: Some(claimed_honest), lie_index, flipped, ..
            } => {
                if !liar {
                    return Err(only_traitors(me));
                }
                if *claimed_honest != label {
                    return Err(format!("an honest process sends {label:?} here"));
                }
                let text = flipped.as_ref().map_or(message, |flipped| &flipped.before);
                let state = candidate.host.state();
                let actual =
                    self.find_lie(me, to, Some(honest), state, (lie_index.as_deref(), text))?;
                self.check_wire_message(to, actual, kind)
            }
            _ => self.check_wire_message(to, honest.clone(), kind),
        }
    }

    /// Checks that a send event shows the message `actual`, after any recorded bit flip.
    fn check_wire_message(
        &self,
        to: Process,
        mut actual: P::Message,
        kind: &EventKind,
    ) -> Result<TypedEventPayload<P>, String> {
        let EventKind::Send { message, flipped, count, .. } = kind else {
            return Err("a message is not on the wire".into());
        };
        let label = self.env.recorder.label(&actual);
        if let Some(MessageFlip { bit, before, .. }) = flipped {
            let domain = P::domain(self.env.config);
            if *before != label || *bit >= actual.bits(domain) {
                return Err(format!("the code sends {to} {label:?} here, before any bit flips"));
            }
            actual.flip(*bit, domain);
        }
        let label = self.env.recorder.label(&actual);
        if *message != label {
            return Err(format!("the code sends {to} {label:?} here"));
        }
        let paper_count = actual.messages(to);
        if *count != paper_count {
            return Err(format!(
                "the message stands for {paper_count} of the paper, not for {count}"
            ));
        }
        Ok(TypedEventPayload::Sent(to, actual))
    }

    /// Reconstructs the message that a Byzantine process sent in a trace, from its index among the
    /// possible lies, or else as the honest message with one bit flipped.
    fn find_lie(
        &self,
        me: Process,
        to: Process,
        honest: Option<&P::Message>,
        state: Option<&P>,
        (index, text): (Option<&[u32]>, &str),
    ) -> Result<P::Message, String> {
        let unknown = || format!("{text:?} is not a lie that {me} can send there");
        let label = |lie: &P::Message| self.env.recorder.label(lie);
        let actual = match (index, honest) {
            (Some(index), _) => {
                let keys: Vec<SigningKey> = self.traitors.iter().map(engine::signing_key).collect();
                let (group, config) = (self.env.group, self.env.config);
                let state = state.ok_or_else(unknown)?;
                let (seen, last) = (&self.traitor_messages[..], u32::MAX);
                let liar = ByzantineContext {
                    me,
                    group,
                    config,
                    state,
                    last,
                    keys: &keys,
                    received: seen,
                };
                P::lies(liar, to, honest).lie(index)
            }
            (None, Some(honest)) => {
                let domain = P::domain(self.env.config);
                let with_flip = |bit| {
                    let mut lie = honest.clone();
                    lie.flip(bit, domain);
                    lie
                };
                (0..honest.bits(domain)).map(with_flip).find(|lie| label(lie) == text)
            }
            (None, None) => None,
        };
        actual.filter(|lie| label(lie) == text).ok_or_else(unknown)
    }

    /// Validates a trace event that occurs between two steps and may trigger a new one, and returns
    /// the process's possible next states.
    pub(crate) fn begin_step(
        &mut self,
        mut candidate: PossibleProcessState<P>,
        at: u64,
        event: &Event,
    ) -> EventValidationResult<P> {
        let (me, read) = (candidate.me, self.cursors[event.process as usize].1);
        if candidate.has_overdue_own_message(at) {
            return Err("the code first handles a message that it sent to itself".into());
        }
        if !candidate.host.is_up() && !matches!(event.kind, EventKind::Restart { .. }) {
            return Err(format!("{me} is down"));
        }
        let cause = match &event.kind {
            EventKind::Pause { ticks } => {
                candidate.paused_until = at.saturating_add(*ticks);
                return Ok((vec![candidate], TypedEventPayload::Nothing));
            }
            EventKind::Send { to, spontaneous: true, .. } => {
                let effect = self.check_spontaneous_lie(&candidate, Process(*to), &event.kind)?;
                return Ok((vec![candidate], effect));
            }
            EventKind::Receive { from, sent } | EventKind::Duplicate { from, sent } => {
                let message = self.sent_to(me, *from, *sent)?;
                let received = self.sent.get(sent).is_some_and(|one| one.3);
                if received && matches!(event.kind, EventKind::Receive { .. }) {
                    return Err(format!("the message of event {sent} was received before"));
                }
                StepTrigger::Message(Process(*from), message)
            }
            EventKind::Timer { timer } => {
                let runs = |one: &P::Timer| self.env.recorder.text(one) == *timer;
                let Some(position) = candidate.timers.iter().position(runs) else {
                    return Err(format!("no timer {timer:?} runs at {me}"));
                };
                StepTrigger::Timer(candidate.timers.swap_remove(position))
            }
            EventKind::Request { request, .. } => {
                let unknown = || format!("{request:?} is nothing that {me} can be asked");
                let input = self.inputs.get(request).cloned().ok_or_else(unknown)?;
                let effect = TypedEventPayload::Input(input.clone());
                return Ok((
                    self.step_candidates(candidate, &StepTrigger::Input(input), at, read),
                    effect,
                ));
            }
            EventKind::Crash { within: None, forgotten: lost_records, .. } => {
                if *lost_records > 0 && !self.time.lossy_disks {
                    return Err("disks do not forget in this model".into());
                }
                candidate.crash(self.env.config, *lost_records);
                return Ok((vec![candidate], TypedEventPayload::Nothing));
            }
            EventKind::Restart { records } => {
                self.check_restart(&mut candidate, *records)?;
                StepTrigger::Boot
            }
            EventKind::Flip { .. } | EventKind::FlipRecord { .. } => {
                self.check_flip(&mut candidate, at, event)?;
                return Ok((vec![candidate], TypedEventPayload::Nothing));
            }
            _ => return Err("the code does nothing more in this step".into()),
        };
        Ok((self.step_candidates(candidate, &cause, at, read), TypedEventPayload::Nothing))
    }

    fn check_restart(
        &self,
        candidate: &mut PossibleProcessState<P>,
        records: u32,
    ) -> Result<(), String> {
        let has = candidate.host.records();
        if candidate.host.is_up() {
            return Err(format!("{} is up already", candidate.me));
        }
        if has != records {
            return Err(format!("there are {has} records on its disk"));
        }
        candidate.host.reload(self.env.config);
        Ok(())
    }

    /// Returns the message sent in event `sent`, checking that it went from `from` to `to`.
    pub(crate) fn sent_to(&self, to: Process, from: u16, sent: u32) -> Result<P::Message, String> {
        match self.sent.get(&sent) {
            Some((by, whom, message, _)) if by.0 == from && *whom == to => Ok(message.clone()),
            Some((by, whom, ..)) => {
                Err(format!("event {sent} sends a message from {by} to {whom}"))
            }
            None => Err(format!("no message was sent by event {sent} before this")),
        }
    }

    /// Checks a lie that a traitor sent where an honest process sends nothing.
    fn check_spontaneous_lie(
        &self,
        candidate: &PossibleProcessState<P>,
        to: Process,
        kind: &EventKind,
    ) -> Result<TypedEventPayload<P>, String> {
        let me = candidate.me;
        let EventKind::Send { message, lie_index, flipped, .. } = kind else {
            return Ok(TypedEventPayload::Nothing);
        };
        if !self.traitors.contains(me) {
            return Err(only_traitors(me));
        }
        let text = flipped.as_ref().map_or(message, |flipped| &flipped.before);
        let candidates = self.candidates.get(to.index()).map(Vec::as_slice).unwrap_or_default();
        let state = candidates.first().and_then(|other| other.host.state());
        let actual = self.find_lie(me, to, None, state, (lie_index.as_deref(), text))?;
        self.check_wire_message(to, actual, kind)
    }

    /// Applies a bit flip in a state or record, and checks that it has the traced effect.
    fn check_flip(
        &mut self,
        candidate: &mut PossibleProcessState<P>,
        at: u64,
        event: &Event,
    ) -> Result<(), String> {
        let (me, domain) = (candidate.me, P::domain(self.env.config));
        let recorder = &mut self.env.recorder;
        match &event.kind {
            EventKind::Flip { bit, .. } => {
                let before = candidate.host.state().cloned();
                let flipped = candidate.host.flip_state(*bit, domain);
                if let (true, Some(before), Some(after)) = (flipped, before, candidate.host.state())
                {
                    recorder.flipped(at, me, &[*bit], &before, after);
                }
            }
            EventKind::FlipRecord { record, bit, .. } => {
                let before = candidate.host.disk().get(*record as usize).cloned();
                let flipped = candidate.host.flip_record(*record, *bit, domain);
                let after = candidate.host.disk().get(*record as usize);
                if let (true, Some(before), Some(after)) = (flipped, before, after) {
                    recorder.flipped_record(at, me, (*record, &[*bit]), &before, after);
                }
            }
            _ => {}
        }
        match recorder.take_events().pop() {
            Some(traced) if traced.kind == event.kind => Ok(()),
            Some(traced) => Err(format!("the flip does this: {}", recorder.text(&traced.kind))),
            None => Err("there is no such bit".into()),
        }
    }
}

/// Returns true if a trace event is the send, or the omitted send, of a message to `process`, other
/// than a spontaneous Byzantine one.
fn is_for(kind: &EventKind, process: Process) -> bool {
    match kind {
        EventKind::Send { to, spontaneous, .. } => *to == process.0 && !spontaneous,
        EventKind::Unsent { to, .. } => *to == process.0,
        _ => false,
    }
}

fn only_traitors(me: Process) -> String {
    format!("{me} is no traitor, and only a traitor may say this in place of what the code sends")
}
