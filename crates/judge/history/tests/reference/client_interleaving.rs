//! Generates random interleavings of clients that invoke operations and wait for them to complete.

use fastrand::Rng;

/// The outcome of a generated operation: completed, failed or indeterminate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum OperationOutcome {
    Completed,
    /// The generated operation is reported as failed and has no effect.
    Failed,
    /// The client never learns whether the operation took effect.
    Indeterminate {
        takes_effect: bool,
    },
}

impl OperationOutcome {
    /// Draws a random outcome: `percent` per cent of operations are indeterminate, and as many
    /// fail.
    pub(crate) fn draw(random: &mut Rng, percent: u32) -> Self {
        match random.u32(..100) {
            drawn if drawn < percent => Self::Indeterminate { takes_effect: random.bool() },
            drawn if drawn < 2 * percent => Self::Failed,
            _ => Self::Completed,
        }
    }

    pub(crate) fn takes_effect(self) -> bool {
        matches!(self, Self::Completed | Self::Indeterminate { takes_effect: true })
    }

    /// Returns the Jepsen type of the completion event.
    pub(crate) fn event_type(self) -> &'static str {
        match self {
            Self::Completed => "ok",
            Self::Failed => "fail",
            Self::Indeterminate { .. } => "info",
        }
    }
}

/// A phase in the life of an operation. Each client goes through the phases in this order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OperationPhase {
    Invoke,
    Begin,
    Effect,
    Complete,
}

/// One step of the interleaving: a client enters a phase of its current operation.
#[derive(Clone, Copy)]
pub(crate) struct ClientPhaseStep {
    pub(crate) phase: OperationPhase,
    pub(crate) client: usize,
    /// The index, in invocation order, of the operation that the client is performing in this step.
    pub(crate) request: usize,
}

/// Returns a random interleaving of the phases of `requests` operations by `clients` clients.
pub(crate) fn interleaving(
    seed: u64,
    clients: usize,
    requests: usize,
) -> impl Iterator<Item = ClientPhaseStep> {
    let mut random = Rng::with_seed(seed);
    let first = |client| ClientPhaseStep { phase: OperationPhase::Invoke, client, request: 0 };
    let (mut next, mut invoked): (Vec<ClientPhaseStep>, _) = ((0..clients).map(first).collect(), 0);
    std::iter::from_fn(move || {
        next.retain(|step| step.phase != OperationPhase::Invoke || invoked < requests);
        let step = random.choice(&mut next)?;
        if step.phase == OperationPhase::Invoke {
            (step.request, invoked) = (invoked, invoked + 1);
        }
        let taken = *step;
        step.phase = [
            OperationPhase::Begin,
            OperationPhase::Effect,
            OperationPhase::Complete,
            OperationPhase::Invoke,
        ][taken.phase as usize];
        Some(taken)
    })
}

/// The process, the interval and the outcome of a generated operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OperationTiming {
    pub(crate) process: usize,
    /// The index of the operation's invocation event in the history. `ended` is that of its
    /// completion.
    pub(crate) invoked: usize,
    pub(crate) ended: usize,
    pub(crate) outcome: OperationOutcome,
}

impl OperationTiming {
    /// Returns whether this operation completed successfully before `other` was invoked.
    pub(crate) fn precedes(self, other: Self) -> bool {
        self.outcome == OperationOutcome::Completed && self.ended < other.invoked
    }
}

/// Formats an event as a line of EDN.
pub(crate) fn event(process: usize, kind: &str, name: &str, value: &str) -> String {
    format!("{{:process {process}, :type :{kind}, :f :{name}, :value {value}}}\n")
}

/// Formats operations as an EDN history in event order. Each item is a timing, a name, an argument
/// and a result.
pub(crate) fn text<'a>(
    all: impl Iterator<Item = (OperationTiming, &'a str, String, String)>,
) -> String {
    let mut events = Vec::new();
    for (timing, name, request, result) in all {
        let last = if timing.outcome == OperationOutcome::Completed { &result } else { &request };
        events.push((timing.invoked, event(timing.process, "invoke", name, &request)));
        events.push((timing.ended, event(timing.process, timing.outcome.event_type(), name, last)));
    }
    events.sort();
    events.into_iter().map(|(_, event)| event).collect()
}
