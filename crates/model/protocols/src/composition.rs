//! Composition of round-based protocols: routing messages to a subprotocol, and lifting the
//! messages that its Byzantine processes may send to the enclosing protocol.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, ByzantineView, Data, Domain, Group, Inbox, LieSpace, Message, Process, Renamed, Renaming,
    Rounds, Value,
};

/// A message of a protocol that exchanges plain values first and then runs another protocol.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub enum TwoStageMessage<M> {
    /// A first-stage message: a plain value, exchanged before the inner protocol starts.
    Initial(Value),
    /// A second-stage message: one of the inner protocol, which runs after the initial exchange of
    /// values.
    Inner(M),
}

impl<M> TwoStageMessage<M> {
    /// Returns the value if this is a message of the first stage.
    pub(crate) fn initial(&self) -> Option<Value> {
        match self {
            Self::Initial(value) => Some(*value),
            Self::Inner(_) => None,
        }
    }

    /// Returns the inner protocol's message if this is a message of the second stage.
    pub(crate) fn inner(&self) -> Option<&M> {
        match self {
            Self::Initial(_) => None,
            Self::Inner(message) => Some(message),
        }
    }
}

impl<M: Renamed> Renamed for TwoStageMessage<M> {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Initial(value) => value.rename(by),
            Self::Inner(message) => message.rename(by),
        }
    }
}

impl<M: Bits> Bits for TwoStageMessage<M> {
    fn bits(&self, domain: Domain) -> u32 {
        match self {
            Self::Initial(value) => value.bits(domain),
            Self::Inner(message) => message.bits(domain),
        }
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        match self {
            Self::Initial(value) => value.flip(bit, domain),
            Self::Inner(message) => message.flip(bit, domain),
        }
    }
}

impl<M: Message> Message for TwoStageMessage<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Initial(value) => value.label(name),
            Self::Inner(message) => message.label(name),
        }
    }

    fn messages(&self, to: Process) -> u64 {
        self.inner().map_or(1, |message| message.messages(to))
    }

    fn items(&self, to: Process) -> u64 {
        self.inner().map_or(1, |message| message.items(to))
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        match self {
            Self::Initial(value) => value.cost_bits(to, domain),
            Self::Inner(message) => message.cost_bits(to, domain),
        }
    }
}

/// Returns the messages of `inbox` that belong to one subprotocol, indexed by sender.
pub(crate) fn project_inbox<M, P: Clone>(
    inbox: &Inbox<'_, M>,
    group: Group,
    part: impl Fn(&M) -> Option<&P>,
) -> Vec<Option<P>> {
    let mut received = alloc::vec![None; group.size()];
    for (sender, message) in inbox.iter() {
        received[sender.index()] = part(message).cloned();
    }
    received
}

/// A Byzantine process's view of one subprotocol.
pub(crate) struct SubprotocolView<'a, P: Rounds> {
    pub(crate) config: &'a P::Config,
    /// The current round, in the subprotocol's numbering.
    pub(crate) round: u16,
    pub(crate) last: u16,
    pub(crate) seen: Vec<P::Message>,
}

impl<P: Rounds> SubprotocolView<'_, P> {
    /// Calls `visit` with the messages that the Byzantine process may send to `to` in the
    /// subprotocol.
    ///
    /// That set borrows from this view, so it is rebuilt on every call.
    pub(crate) fn with_lies<R: Rounds, T>(
        &self,
        traitor: &ByzantineView<'_, R>,
        to: Process,
        visit: impl FnOnce(&LieSpace<'_, P::Message>) -> T,
    ) -> T {
        let part = traitor.part(self.config, self.last, &self.seen);
        visit(&P::lies(part, self.round, to))
    }
}

/// Returns the messages that a Byzantine process may send to `to` in a subprotocol, each wrapped as
/// a message of the enclosing protocol.
pub(crate) fn lift_lies<'a, R: Rounds, P: Rounds, M: Clone + 'a>(
    traitor: ByzantineView<'a, R>,
    view: SubprotocolView<'a, P>,
    to: Process,
    wrap: impl Fn(P::Message) -> M + 'a,
) -> LieSpace<'a, M> {
    let (digits, empty, silence) = view.with_lies(&traitor, to, |lies| {
        (lies.radices().to_vec(), lies.size() == Some(0), lies.includes_silence())
    });
    if empty {
        return LieSpace::none();
    }
    let lifted = LieSpace::mixed_radix(digits, move |lie_index| {
        let lie = view.with_lies(&traitor, to, |lies| lies.lie(lie_index));
        wrap(lie.expect("the lie index fits the digits of this lie space"))
    });
    if silence { lifted.with_silence() } else { lifted }
}
