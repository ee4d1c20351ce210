//! Clients that ask, wait and are answered, in a random interleaving.

use fastrand::Rng;

/// What becomes of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    Answered,
    /// It fails, and takes no effect.
    Failed,
    /// Nobody learns whether it takes effect.
    Unanswered {
        takes_effect: bool,
    },
}

impl Fate {
    /// Draws a fate. So many of 100 requests are not answered, and as many fail.
    pub(crate) fn draw(random: &mut Rng, percent: u32) -> Self {
        match random.u32(..100) {
            drawn if drawn < percent => Self::Unanswered { takes_effect: random.bool() },
            drawn if drawn < 2 * percent => Self::Failed,
            _ => Self::Answered,
        }
    }

    pub(crate) fn takes_effect(self) -> bool {
        matches!(self, Self::Answered | Self::Unanswered { takes_effect: true })
    }

    /// The type of its last event.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Answered => "ok",
            Self::Failed => "fail",
            Self::Unanswered { .. } => "info",
        }
    }
}

/// A stage of a request. Each client goes through them in this order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Invoke,
    Begin,
    Effect,
    Answer,
}

/// A stage that a client goes through.
#[derive(Clone, Copy)]
pub(crate) struct Turn {
    pub(crate) stage: Stage,
    pub(crate) client: usize,
    /// The number of the request, in the order of invocations.
    pub(crate) request: usize,
}

/// The turns of so many requests by some clients.
pub(crate) fn turns(seed: u64, clients: usize, requests: usize) -> impl Iterator<Item = Turn> {
    let mut random = Rng::with_seed(seed);
    let first = |client| Turn { stage: Stage::Invoke, client, request: 0 };
    let (mut next, mut invoked): (Vec<Turn>, _) = ((0..clients).map(first).collect(), 0);
    std::iter::from_fn(move || {
        next.retain(|turn| turn.stage != Stage::Invoke || invoked < requests);
        let turn = random.choice(&mut next)?;
        if turn.stage == Stage::Invoke {
            (turn.request, invoked) = (invoked, invoked + 1);
        }
        let taken = *turn;
        turn.stage =
            [Stage::Begin, Stage::Effect, Stage::Answer, Stage::Invoke][taken.stage as usize];
        Some(taken)
    })
}

/// When a request was made and answered, and by whom.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    pub(crate) process: usize,
    /// Places among all events.
    pub(crate) invoked: usize,
    pub(crate) ended: usize,
    pub(crate) fate: Fate,
}

impl Timing {
    /// True if it was answered before another began.
    pub(crate) fn precedes(self, other: Self) -> bool {
        self.fate == Fate::Answered && self.ended < other.invoked
    }
}

/// An event in EDN.
pub(crate) fn event(process: usize, kind: &str, name: &str, value: &str) -> String {
    format!("{{:process {process}, :type :{kind}, :f :{name}, :value {value}}}\n")
}

/// The events of requests in their order. Each is a timing, a name, a request and an answer.
pub(crate) fn text<'a>(all: impl Iterator<Item = (Timing, &'a str, String, String)>) -> String {
    let mut events = Vec::new();
    for (timing, name, request, answer) in all {
        let last = if timing.fate == Fate::Answered { &answer } else { &request };
        events.push((timing.invoked, event(timing.process, "invoke", name, &request)));
        events.push((timing.ended, event(timing.process, timing.fate.word(), name, last)));
    }
    events.sort();
    events.into_iter().map(|(_, event)| event).collect()
}
