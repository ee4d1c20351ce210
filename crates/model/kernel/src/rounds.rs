//! The textbook model of synchronous rounds: in each round every process sends, receives and may
//! decide.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::any::Any;

use crate::setup::standard_domain;
use crate::{
    Annotations, Bits, Coded, Cost, Coverage, CoveragePoint, Data, Description, Domain,
    ErasedDataDecoder, Figure, Group, LieSpace, Mutation, Observations, Problem, Process,
    ProcessSet, Reflect, Requirement, Round, RuleId, Setup, Signed, SigningKey, Value, humanise,
};

/// The input type of the synchronous protocol `R`.
pub type RoundInput<R> = <<R as Rounds>::Problem as Problem>::Input;
/// The output (decision) type of the synchronous protocol `R`.
pub type RoundOutput<R> = <<R as Rounds>::Problem as Problem>::Output;

/// A round's broadcast messages, downcast to the protocol's own message type. Built once and shared
/// by all receivers.
pub type TypedBroadcasts = Option<alloc::boxed::Box<dyn Any>>;

/// A message of a protocol, with its label in diagrams and its cost. [`Data`](macro@crate::Data)
/// derives this trait with its defaults.
pub trait Message: Data + Ord + Bits + Coded + Reflect {
    /// Returns the label of this message's arrow in a diagram, using `name` to print values.
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        humanise(self, name)
    }

    /// Returns how many messages of the published protocol this message counts as when sent to
    /// `to`.
    ///
    /// It is more than one if the implementation batches messages that the paper sends separately.
    fn messages(&self, to: Process) -> u64 {
        let _ = to;
        1
    }

    /// Returns the number of values that this message carries to `to`.
    fn items(&self, to: Process) -> u64 {
        self.messages(to)
    }

    /// Returns the size in bits of this message when sent to `to`, excluding headers and
    /// signatures.
    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        let _ = to;
        u64::from(self.bits(domain))
    }

    /// Returns the total `[messages, values, bits]` of sending this message to all `n` processes
    /// except `from`.
    #[inline]
    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3] {
        let mut cost = [0; 3];
        // Two ranges around the sender avoid a branch in the loop.
        let (before, after) = (0..from.0, from.0 + 1..n);
        before.chain(after).map(Process).for_each(|to| {
            cost[0] += self.messages(to);
            cost[1] += self.items(to);
            cost[2] += self.cost_bits(to, domain);
        });
        cost
    }
}

macro_rules! messages {
    ($($plain:ty),*; $(<$($part:ident),*> $whole:ty),*) => {
        $(impl Message for $plain {})*
        $(impl<$($part: Data + Ord + Bits + Coded + Reflect),*> Message for $whole {})*
    };
}

messages!(
    (), bool, char, u8, u16, u32, u64, usize, i8, i16, i32, i64, isize, String, Value, Process,
    ProcessSet, Round;
    <A> Option<A>, <A> Vec<A>, <A> BTreeSet<A>, <A, B> BTreeMap<A, B>, <A, B> (A, B),
    <A, B, C> (A, B, C), <A, B, C, D> (A, B, C, D)
);

impl<T: Data + Ord + Bits + Coded + Reflect, const N: usize> Message for [T; N] {}

/// A synchronous protocol: one process, as a deterministic function of what it receives.
///
/// Round k = 1, 2, ...: every live process sends from its state at the end of round k-1; the
/// survivors receive, change their state, and may decide. All randomness and all faults are the
/// engine's. A state is a value: two processes with equal states behave equally.
#[allow(unused_variables)]
pub trait Rounds: Data + Bits + crate::Fields + Reflect {
    /// The problem that the protocol solves, which defines its inputs, outputs and requirements.
    type Problem: Problem;
    /// The configuration, which is constant during a run. Use [`Setup`]; any other type needs
    /// [`Rounds::configure`] and [`Rounds::domain`].
    type Config: Data;
    /// The messages that processes exchange.
    type Message: Message;

    /// Whether messages carry signatures, so that a traitor's lies depend on the messages that
    /// traitors have received.
    const SIGNED: bool = false;

    /// True if states and messages name no process, so that permuting the processes permutes the
    /// states and changes nothing else.
    const ANONYMOUS: bool = false;

    /// Returns the number of synchronous rounds that the protocol needs.
    fn rounds(group: Group, config: &Self::Config) -> u16;

    /// Creates the initial state of a process, before round 1. `input` is `None` at a process that
    /// proposes nothing.
    fn start(input: Option<RoundInput<Self>>, view: &View<'_, Self::Config>) -> Self;

    /// Returns the messages that this process sends in `round`, given its state at the end of the
    /// previous round.
    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<Self::Message>;

    /// Processes the messages received in `round`. Returns the decision, if the process decides.
    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Self::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<RoundOutput<Self>>;

    /// Returns the protocol's name, source, fault model, claims and rules. By default it is named
    /// after its type and must satisfy every requirement of its problem under crash faults.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// Builds the configuration from a setup. The default accepts the parameters listed in the
    /// description.
    ///
    /// # Errors
    /// A sentence that says which setting is invalid and what would be valid.
    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.standard(Self::describe().parameters)
    }

    /// Returns the domain of the values that processes may propose under this configuration.
    fn domain(config: &Self::Config) -> Domain {
        standard_domain(config)
    }

    /// Returns the messages that a traitor may send to `to` in `round`. The engine adds the option
    /// of sending nothing.
    ///
    /// The lie space must contain a representative of every class of messages that receivers can
    /// distinguish. By default a traitor sends the messages that honest processes send in a sample
    /// of runs, with any value. A search against such a traitor does not cover every Byzantine
    /// behaviour.
    fn lies<'a>(
        liar: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, Self::Message> {
        LieSpace::none()
    }

    /// The exact cost of a run without failures, with these inputs; `None` if there is no formula.
    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        None
    }

    /// Returns the round by whose end every correct process has decided, given the actual number of
    /// `failures`.
    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        Self::rounds(group, config)
    }

    /// Returns true if two processes have the same role, so that swapping them is a symmetry of the
    /// protocol.
    ///
    /// For your own protocol, a small question is searched without this and without
    /// [`Rounds::ANONYMOUS`]. The verdict on a large one states that symmetry was assumed.
    fn are_symmetric(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        a == b
    }

    /// Tests the symmetry that [`Rounds::are_symmetric`] and [`Rounds::ANONYMOUS`] claim, on every
    /// step taken so far and on its orbit. Only an interpreter that records its steps can do that.
    ///
    /// Returns `None` if there is no such test. After `Some(false)` less symmetry is claimed, and a
    /// search must be repeated. The test withdraws all claims once `must_stop` returns true.
    #[doc(hidden)]
    fn check_symmetry(config: &Self::Config, must_stop: &dyn Fn() -> bool) -> Option<bool> {
        None
    }

    // Engines call the functions below instead of reading associated items, to support type erasure
    // as in `Protocol`.

    #[doc(hidden)]
    #[inline]
    fn is_signed(config: &Self::Config) -> bool {
        Self::SIGNED
    }

    #[doc(hidden)]
    #[inline]
    fn is_anonymous(config: &Self::Config) -> bool {
        Self::ANONYMOUS
    }

    /// Returns the initial summary of inputs and outputs, for a run in which nothing has happened
    /// yet.
    #[doc(hidden)]
    fn observations(
        config: &Self::Config,
        group: Group,
    ) -> <Self::Problem as Problem>::Observations {
        <Self::Problem as Problem>::Observations::open(group)
    }

    /// Returns all requirements of the protocol's problem.
    #[doc(hidden)]
    fn requirements(config: &Self::Config) -> Vec<Requirement<Self::Problem>> {
        Self::Problem::requirements().to_vec()
    }

    #[doc(hidden)]
    fn decoder(config: &Self::Config) -> Option<&dyn ErasedDataDecoder> {
        None
    }

    /// Downcasts a round's broadcast messages once for all receivers. Only type-erased protocols
    /// need this.
    #[doc(hidden)]
    #[inline]
    fn gather(config: &Self::Config, common: &[Option<Self::Message>]) -> TypedBroadcasts {
        None
    }

    /// Returns true if the engine must report the process states after each round, because
    /// invariants or leads-to properties are being checked.
    #[doc(hidden)]
    #[inline]
    fn observes_states(config: &Self::Config) -> bool {
        false
    }
}

/// The messages that one process sends in one round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outgoing<M> {
    /// The process sends no message in this round.
    Nothing,
    /// The process sends the same message to every process, including itself.
    All(M),
    /// The process sends individual messages in this round, at most one per receiver.
    To(Vec<(Process, M)>),
}

impl<M> Outgoing<M> {
    /// Returns the message for process `to`, if any. A `To` list must be sorted by receiver, as
    /// engines keep it.
    pub fn to(&self, to: Process) -> Option<&M> {
        match self {
            Self::Nothing => None,
            Self::All(message) => Some(message),
            Self::To(list) => {
                debug_assert!(list.is_sorted_by_key(|(p, _)| *p));
                let position = list.binary_search_by_key(&to, |(p, _)| *p);
                position.ok().map(|at| &list[at].1)
            }
        }
    }

    /// Applies `wrap` to every message, keeping the receivers.
    pub fn map<N>(self, mut wrap: impl FnMut(M) -> N) -> Outgoing<N> {
        match self {
            Self::Nothing => Outgoing::Nothing,
            Self::All(message) => Outgoing::All(wrap(message)),
            Self::To(list) => Outgoing::To(list.into_iter().map(|(p, m)| (p, wrap(m))).collect()),
        }
    }

    /// Broadcasts `message` if it is `Some`, and sends nothing otherwise.
    pub fn all_if(message: Option<M>) -> Self {
        message.map_or(Self::Nothing, Self::All)
    }
}

/// The messages that one process receives in one round, at most one from each sender.
#[derive(Clone, Copy, Debug)]
pub struct Inbox<'a, M> {
    /// The broadcast message of each process, indexed by sender.
    common: &'a [Option<M>],
    /// The messages that this receiver gets instead of a sender's broadcast in `common`, sorted by
    /// sender. `None` means that it gets nothing.
    own: &'a [(Process, Option<M>)],
    /// The round's broadcast messages, already downcast to the protocol's own message type: see
    /// [`Rounds::gather`].
    typed: Option<&'a dyn Any>,
}

impl<'a, M> Inbox<'a, M> {
    /// Creates the inbox of one process for one round. `common` holds each sender's broadcast;
    /// `own`, sorted by sender, overrides it for this receiver.
    pub fn new(common: &'a [Option<M>], own: &'a [(Process, Option<M>)]) -> Self {
        debug_assert!(own.windows(2).all(|pair| pair[0].0 < pair[1].0));
        Self { common, own, typed: None }
    }

    /// Attaches the downcast broadcast messages that [`Rounds::gather`] returned.
    pub fn gathered(self, typed: &'a TypedBroadcasts) -> Self {
        Self { typed: typed.as_deref(), ..self }
    }

    pub(crate) fn common(&self) -> &'a [Option<M>] {
        self.common
    }

    pub(crate) fn own(&self) -> &'a [(Process, Option<M>)] {
        self.own
    }

    pub(crate) fn typed(&self) -> Option<&'a dyn Any> {
        self.typed
    }

    /// Returns the message from `sender`, if any.
    pub fn from(&self, sender: Process) -> Option<&'a M> {
        if let Ok(at) = self.own.binary_search_by_key(&sender, |(p, _)| *p) {
            return self.own[at].1.as_ref();
        }
        self.common.get(sender.index()).and_then(Option::as_ref)
    }

    /// Returns the received messages in order of sender.
    pub fn iter(&self) -> impl Iterator<Item = (Process, &'a M)> + '_ {
        let mut own = self.own;
        // Overrides are rare, so the common case costs one comparison per sender.
        let position =
            |own: &[(Process, Option<M>)]| own.first().map_or(usize::MAX, |o| o.0.index());
        let mut next = position(own);
        self.common.iter().enumerate().filter_map(move |(at, common)| {
            let mut message = common;
            if at == next {
                message = &own[0].1;
                own = &own[1..];
                next = position(own);
            }
            message.as_ref().map(|m| (Process(at as u16), m))
        })
    }

    /// Returns the number of messages received.
    pub fn len(&self) -> usize {
        self.iter().count()
    }

    /// Returns true if no message was received.
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }
}

/// The context of a handler in synchronous rounds: identity, configuration, signing key and trace
/// annotations.
#[derive(Clone, Copy, Debug)]
pub struct View<'a, C> {
    /// The id of this process.
    pub me: Process,
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a C,
    /// The round after which this run ends; the protocol's own number unless the user overrides it.
    pub last: u16,
    key: &'a SigningKey,
    annotations: &'a Annotations,
    /// The index of this sub-protocol's first rule in the rule list of the whole protocol.
    first_rule: u32,
    pub(crate) coverage: Option<&'a dyn Coverage>,
}

impl<'a, C> View<'a, C> {
    pub(crate) fn of(
        key: &'a SigningKey,
        group: Group,
        config: &'a C,
        last: u16,
        annotations: &'a Annotations,
    ) -> Self {
        Self {
            me: key.owner(),
            group,
            config,
            last,
            key,
            annotations,
            first_rule: 0,
            coverage: None,
        }
    }

    /// Returns true if the deliberate bug `mutation` is switched on in this run. A protocol calls
    /// it on the line that the bug changes.
    #[inline]
    pub fn has_mutation(&self, mutation: Mutation) -> bool {
        self.annotations.has_mutation(mutation)
    }

    pub(crate) fn annotations(&self) -> &'a Annotations {
        self.annotations
    }

    /// Records that a numbered rule of the protocol fired in this step, for traces and rule
    /// coverage.
    pub fn cite(&self, rule: RuleId) {
        self.annotations.cite(self.first_rule + u32::from(rule.0));
    }

    /// Records points of a protocol's code, as [`Context::cover`](crate::Context::cover) does.
    #[doc(hidden)]
    pub fn cover(&self, points: &[u64]) {
        self.coverage.inspect(|coverage| coverage.record(CoveragePoint::Code(points)));
    }

    /// Records that this process has detected `liar` as Byzantine, with a description of the
    /// evidence.
    pub fn expose(&self, liar: Process, evidence: impl FnOnce() -> String) {
        self.annotations.accuse(liar, evidence);
    }

    /// Records an intermediate result of the step, such as a vote count, which traces show next to
    /// the state. Format values in the text with [`marked_text`](crate::marked_text).
    pub fn computed(&self, name: &'static str, text: impl FnOnce() -> String) {
        self.annotations.computed(name, text);
    }

    /// Shows a figure, as [`Context::draw`](crate::Context::draw) does.
    #[inline]
    pub fn draw(&self, name: &'static str, figure: impl FnOnce() -> Figure) {
        if self.first_rule == 0 {
            self.annotations.draw(name, figure);
        }
    }

    /// Signs `body` with this process's key, starting a signature chain.
    pub fn sign<T: Data>(&self, body: T) -> Signed<T> {
        self.key.sign(body)
    }

    /// Returns the signature chain `signed`, extended by this process's signature.
    pub fn countersign<T: Data>(&self, signed: &Signed<T>) -> Signed<T> {
        self.key.countersign(signed)
    }

    /// Returns the view for a sub-protocol. `rule_offset` is the number of rules that precede its
    /// own, and `last` is its last round in its own numbering.
    pub fn part<'b, D>(&'b self, config: &'b D, rule_offset: usize, last: u16) -> View<'b, D> {
        View {
            me: self.me,
            group: self.group,
            config,
            last,
            key: self.key,
            annotations: self.annotations,
            first_rule: self.first_rule + rule_offset as u32,
            coverage: self.coverage,
        }
    }
}

/// The knowledge from which a Byzantine process constructs its lies in synchronous rounds.
#[derive(Debug)]
pub struct ByzantineView<'a, R: Rounds> {
    /// The Byzantine process that sends the lie.
    pub me: Process,
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a R::Config,
    /// The round after which the run ends.
    pub last: u16,
    /// The signing keys of all traitors, who collude.
    pub keys: &'a [SigningKey],
    /// All messages that traitors have received, including in this round: the adversary is rushing.
    /// Tracked only for signed protocols.
    pub received: &'a [R::Message],
}

impl<R: Rounds> Clone for ByzantineView<'_, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R: Rounds> Copy for ByzantineView<'_, R> {}

impl<'a, R: Rounds> ByzantineView<'a, R> {
    /// Returns the view of the same Byzantine process within a sub-protocol.
    pub fn part<'b, P: Rounds>(
        &'b self,
        config: &'b P::Config,
        last: u16,
        received: &'b [P::Message],
    ) -> ByzantineView<'b, P> {
        ByzantineView { me: self.me, group: self.group, config, last, keys: self.keys, received }
    }
}

impl Message for crate::Instant {}
