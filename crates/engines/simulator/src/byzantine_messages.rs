//! Builds the messages of Byzantine processes: one of the lies that the protocol declares possible,
//! or the honest message with a flipped bit.

use crate::semantics::{ByzantineStrategy, LieChoice, gets_first_lie};
use quorate_kernel::{
    Bits, ByzantineContext, Group, LieSpace, Process, ProcessSet, Protocol, SigningKey, engine,
};

use crate::plan::MessageId;
use crate::plan::link_model::{RandomPurpose, below, draw};

/// The message that a Byzantine process sends, with its index among the lies that the protocol
/// declares possible.
#[derive(Debug)]
pub struct ChosenLie<P: Protocol> {
    /// The message that the Byzantine process sends; `None` for silence.
    pub message: Option<P::Message>,
    /// The index of the message among the sender's possible lies, if it is one of them.
    pub index: Option<Vec<u32>>,
}

/// What a trace records about a Byzantine message: the honest message that it replaces, and its
/// index among the possible lies.
#[derive(Debug)]
pub struct LieTraceDetails<P: Protocol> {
    /// The message that an honest process would have sent, if any.
    pub honest: Option<P::Message>,
    /// The index of the Byzantine message among the sender's possible lies, if it is one of them.
    pub index: Option<Vec<u32>>,
}

/// An honest message and the lies that its sender could send instead.
#[derive(Clone, Debug)]
pub struct AvailableLies<M> {
    /// The message that the protocol prescribes.
    pub honest: M,
    /// The messages that a Byzantine sender could send instead, each with its index among the
    /// protocol's possible lies.
    pub lies: Vec<(Vec<u32>, M)>,
}

/// The information from a simulated run that a Byzantine process uses to build its false messages.
#[derive(Debug)]
pub struct ByzantineSenderContext<'a, P: Protocol> {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    /// The Byzantine processes, which share their signing keys.
    pub traitors: &'a ProcessSet,
    /// All messages that traitors have received; tracked for signed protocols only.
    pub received: &'a [P::Message],
    /// The local state of a process, from which the Byzantine sender derives its possible messages;
    /// `None` if that process is down.
    pub state: Option<&'a P>,
}

/// Returns the lie that `strategy` selects given the random number `drawn`; `None` to send the
/// honest message.
pub fn lie_choice_for(strategy: ByzantineStrategy, drawn: u64) -> Option<LieChoice> {
    match strategy {
        ByzantineStrategy::Silent => Some(LieChoice::Silence),
        ByzantineStrategy::Flip => Some(LieChoice::BitFlip(drawn)),
        ByzantineStrategy::Equivocate => Some(LieChoice::Equivocate),
        ByzantineStrategy::Random => match drawn >> 62 {
            0 => None,
            1 => Some(LieChoice::Silence),
            _ => Some(LieChoice::Random(drawn)),
        },
    }
}

/// Builds the message that the Byzantine process `from` sends to `to` as `choice` selects, either
/// in place of `honest` or spontaneously.
pub fn choose_lie<P: Protocol>(
    context: &ByzantineSenderContext<'_, P>,
    from: Process,
    to: Process,
    honest: Option<&P::Message>,
    choice: &LieChoice,
) -> ChosenLie<P> {
    let nothing = ChosenLie { message: None, index: None };
    let drawn = match choice {
        LieChoice::Silence => return nothing,
        LieChoice::BitFlip(drawn) => return flip_random_bit(context, honest, *drawn),
        LieChoice::Random(drawn) => *drawn,
        LieChoice::Index(_) | LieChoice::Equivocate => 0,
    };
    let chosen = with_lie_space(context, (from, to), honest, |lies| {
        if lies.size() == Some(0) {
            return flip_random_bit(context, honest, drawn);
        }
        let index = match choice {
            LieChoice::Index(index) => index.clone(),
            LieChoice::Equivocate => equivocation_index(lies, gets_first_lie(from, to)),
            _ => random_index(lies, drawn),
        };
        let message = lies.lie(&index);
        let index = message.is_some().then_some(index);
        ChosenLie { message, index }
    });
    chosen.unwrap_or(nothing)
}

/// Returns up to `limit` lies that could replace a message, with their indices.
pub(crate) fn all_lies<P: Protocol>(
    context: &ByzantineSenderContext<'_, P>,
    id: MessageId,
    honest: &P::Message,
    limit: usize,
) -> Vec<(Vec<u32>, P::Message)> {
    let all = with_lie_space(context, (id.from, id.to), Some(honest), |lies| {
        let indices = lies.indices().take(limit);
        indices.filter_map(|index| Some((index.clone(), lies.lie(&index)?))).collect()
    });
    all.unwrap_or_default()
}

/// Calls `work` with the set of messages that the Byzantine process `from` may send to `to`.
/// Returns `None` if the process whose state they derive from is down.
fn with_lie_space<P: Protocol, T>(
    context: &ByzantineSenderContext<'_, P>,
    (from, to): (Process, Process),
    honest: Option<&P::Message>,
    work: impl FnOnce(&LieSpace<'_, P::Message>) -> T,
) -> Option<T> {
    let state = context.state?;
    let keys: Vec<SigningKey> = context.traitors.iter().map(engine::signing_key).collect();
    let liar = ByzantineContext {
        me: from,
        group: context.group,
        config: context.config,
        state,
        last: u32::MAX,
        keys: &keys,
        received: context.received,
    };
    Some(work(&P::lies(liar, to, honest)))
}

fn equivocation_index<M: Clone>(lies: &LieSpace<'_, M>, first: bool) -> Vec<u32> {
    lies.radices().iter().map(|digit| if first { 0 } else { digit - 1 }).collect()
}

fn random_index<M: Clone>(lies: &LieSpace<'_, M>, drawn: u64) -> Vec<u32> {
    let digit = |(at, radix): (usize, &u32)| {
        below(draw(drawn, RandomPurpose::Lie, at as u64), u64::from(*radix)) as u32
    };
    lies.radices().iter().enumerate().map(digit).collect()
}

fn flip_random_bit<P: Protocol>(
    context: &ByzantineSenderContext<'_, P>,
    honest: Option<&P::Message>,
    drawn: u64,
) -> ChosenLie<P> {
    let domain = P::domain(context.config);
    let message = honest.map(|honest| {
        let mut message = honest.clone();
        let width = message.bits(domain);
        if width > 0 {
            message.flip(below(drawn, width.into()) as u32, domain);
        }
        message
    });
    ChosenLie { message, index: None }
}
