//! The synchronous model in the textbook's form.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::any::Any;

use crate::setup::standard_domain;
use crate::{
    Bits, Cite, Coded, Cost, Data, Decoder, Description, Domain, Flaw, Group, Ledger, Margin, Pen,
    Problem, Process, ProcessSet, Requirement, Round, Setup, Signed, Value, Vocabulary, worded,
};

/// What a process may be given to propose.
pub type RoundInput<R> = <<R as Rounds>::Problem as Problem>::Input;
/// What a process may decide.
pub type RoundOutput<R> = <<R as Rounds>::Problem as Problem>::Output;

/// The messages that all receive in a round, with the protocol's own types, which only the protocol
/// can read. The list is made once for all receivers.
pub type Gathered = Option<alloc::boxed::Box<dyn Any>>;

/// A message. [`Data`](macro@crate::Data) derives this with its defaults.
pub trait Message: Data + Ord + Bits + Coded {
    /// What an arrow in a picture says, values by name.
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        worded(self, name)
    }

    /// The number of messages of the paper this one stands for when it goes to `to`.
    ///
    /// More than one where a protocol batches what the paper sends one by one.
    fn messages(&self, to: Process) -> u64 {
        let _ = to;
        1
    }

    /// The number of values that it carries to `to`.
    fn items(&self, to: Process) -> u64 {
        self.messages(to)
    }

    /// The number of bits that it takes on the way to `to`, headers and signatures excluded.
    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        let _ = to;
        u64::from(self.bits(domain))
    }

    /// The number of messages, values and bits it stands for if it goes to every process but
    /// `from`.
    #[inline]
    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3] {
        let mut cost = [0; 3];
        // Those before the sender and those after it: two plain loops, with no test in them.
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
        $(impl<$($part: Data + Ord + Bits + Coded),*> Message for $whole {})*
    };
}

messages!(
    (), bool, char, u8, u16, u32, u64, usize, i8, i16, i32, i64, isize, String, Value, Process,
    ProcessSet, Round;
    <A> Option<A>, <A> Vec<A>, <A> BTreeSet<A>, <A, B> BTreeMap<A, B>, <A, B> (A, B),
    <A, B, C> (A, B, C), <A, B, C, D> (A, B, C, D)
);

impl<T: Data + Ord + Bits + Coded, const N: usize> Message for [T; N] {}

/// A synchronous protocol: one process, as a deterministic function of what it receives.
///
/// Round k = 1, 2, ...: every live process sends from its state at the end of round k-1; the
/// survivors receive, change their state, and may decide. All randomness and all faults are the
/// engine's. A state is a value: two processes with equal states behave equally.
#[allow(unused_variables)]
pub trait Rounds: Data + Bits + crate::Fields {
    /// What is to be solved.
    type Problem: Problem;
    /// What never changes in a run. Take [`Setup`]; any other type needs [`Rounds::configure`] and
    /// [`Rounds::domain`].
    type Config: Data;
    /// What is sent.
    type Message: Message;

    /// True if messages carry signatures: then a traitor's words depend on what traitors saw.
    const SIGNED: bool = false;

    /// True if states and messages name no process, so that permuting the processes permutes the
    /// states and changes nothing else.
    const ANONYMOUS: bool = false;

    /// The number of rounds that the protocol asks for.
    fn rounds(group: Group, config: &Self::Config) -> u16;

    /// The state at the end of round 0. `input` is `None` at a process that proposes nothing.
    fn start(input: Option<RoundInput<Self>>, view: &View<'_, Self::Config>) -> Self;

    /// What this process sends in `round`, from its state at the end of the round before.
    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<Self::Message>;

    /// Receives what came in `round`; `Some` is a decision.
    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Self::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<RoundOutput<Self>>;

    /// Name, source, faults, promises and rules. By default it has the name of its type, and is
    /// held to every requirement of its problem while processes crash.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// The configuration for a setup. The default accepts the parameters of the description.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.standard(Self::describe().parameters)
    }

    /// The values that may be proposed.
    fn domain(config: &Self::Config) -> Domain {
        standard_domain(config)
    }

    /// All that a traitor may send to `to` in `round`. Silence is the engine's to add.
    ///
    /// For every message that some receiver could tell from all others, it must have one that no
    /// receiver can tell from that. By default a traitor sends what honest processes send in a
    /// sample of runs, with any value, and nothing is proved against it.
    fn vocabulary<'a>(
        liar: Liar<'a, Self>,
        round: u16,
        to: Process,
    ) -> Vocabulary<'a, Self::Message> {
        Vocabulary::none()
    }

    /// The exact cost of a run without failures, with these inputs; `None` if there is no formula.
    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        None
    }

    /// The round by whose end every correct process has decided if `failures` really fail.
    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        Self::rounds(group, config)
    }

    /// True if two processes play the same part, so that swapping them changes nothing.
    ///
    /// For a protocol of your own, a small question is searched without this and without
    /// [`Rounds::ANONYMOUS`]. The verdict on a large one says that symmetry was assumed.
    fn alike(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        a == b
    }

    // Engines ask the functions below, and not the types: see the end of `Protocol`.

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

    /// The ledger before anything happened.
    #[doc(hidden)]
    fn ledger(config: &Self::Config, group: Group) -> <Self::Problem as Problem>::Ledger {
        <Self::Problem as Problem>::Ledger::open(group)
    }

    /// Every requirement that somebody has stated for the problem.
    #[doc(hidden)]
    fn requirements(config: &Self::Config) -> Vec<Requirement<Self::Problem>> {
        Self::Problem::requirements().to_vec()
    }

    #[doc(hidden)]
    fn decoder(config: &Self::Config) -> Option<&dyn Decoder> {
        None
    }

    /// What everybody was sent in a round, if the protocol wants to read it with other types.
    #[doc(hidden)]
    #[inline]
    fn gather(config: &Self::Config, common: &[Option<Self::Message>]) -> Gathered {
        None
    }

    /// True if the ledger wants to see the states after each round.
    #[doc(hidden)]
    #[inline]
    fn is_observed(config: &Self::Config) -> bool {
        false
    }
}

/// What one process sends in one round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outgoing<M> {
    /// Nothing to anybody.
    Nothing,
    /// The same to every process, itself included.
    All(M),
    /// To some, each its own; to each at most once.
    To(Vec<(Process, M)>),
}

impl<M> Outgoing<M> {
    /// The message for one process, if there is one. A list must be in order of process, as
    /// engines make it.
    pub fn to(&self, to: Process) -> Option<&M> {
        match self {
            Self::Nothing => None,
            Self::All(message) => Some(message),
            Self::To(list) => {
                debug_assert!(list.is_sorted_by_key(|(p, _)| *p));
                let place = list.binary_search_by_key(&to, |(p, _)| *p);
                place.ok().map(|at| &list[at].1)
            }
        }
    }

    /// The same letters in other envelopes.
    pub fn map<N>(self, mut wrap: impl FnMut(M) -> N) -> Outgoing<N> {
        match self {
            Self::Nothing => Outgoing::Nothing,
            Self::All(message) => Outgoing::All(wrap(message)),
            Self::To(list) => Outgoing::To(list.into_iter().map(|(p, m)| (p, wrap(m))).collect()),
        }
    }

    /// `message` if there is one, to all.
    pub fn all_if(message: Option<M>) -> Self {
        message.map_or(Self::Nothing, Self::All)
    }
}

/// What one process receives in one round: at most one message from each process.
#[derive(Clone, Copy, Debug)]
pub struct Inbox<'a, M> {
    /// What each process sent to everybody, by position.
    common: &'a [Option<M>],
    /// What this receiver gets instead from some senders, in order of sender.
    own: &'a [(Process, Option<M>)],
    /// See [`Rounds::gather`].
    typed: Option<&'a dyn Any>,
}

impl<'a, M> Inbox<'a, M> {
    /// An inbox; `own` is in order of sender and overrides `common`.
    pub fn new(common: &'a [Option<M>], own: &'a [(Process, Option<M>)]) -> Self {
        debug_assert!(own.windows(2).all(|pair| pair[0].0 < pair[1].0));
        Self { common, own, typed: None }
    }

    /// The same, with what [`Rounds::gather`] made of what everybody gets.
    pub fn gathered(self, typed: &'a Gathered) -> Self {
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

    /// What came from one process.
    pub fn from(&self, sender: Process) -> Option<&'a M> {
        if let Ok(at) = self.own.binary_search_by_key(&sender, |(p, _)| *p) {
            return self.own[at].1.as_ref();
        }
        self.common.get(sender.index()).and_then(Option::as_ref)
    }

    /// All that came, in order of sender.
    pub fn iter(&self) -> impl Iterator<Item = (Process, &'a M)> + '_ {
        let mut own = self.own;
        // Most receivers get from most senders what everybody gets: one comparison a sender.
        let place = |own: &[(Process, Option<M>)]| own.first().map_or(usize::MAX, |o| o.0.index());
        let mut next = place(own);
        self.common.iter().enumerate().filter_map(move |(at, common)| {
            let mut message = common;
            if at == next {
                message = &own[0].1;
                own = &own[1..];
                next = place(own);
            }
            message.as_ref().map(|m| (Process(at as u16), m))
        })
    }

    /// The number of messages that came.
    pub fn len(&self) -> usize {
        self.iter().count()
    }

    /// True if nothing came.
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }
}

/// All that a process may know besides its state, and the margin in which it cites its rules.
#[derive(Clone, Copy, Debug)]
pub struct View<'a, C> {
    /// The process itself.
    pub me: Process,
    /// How many we are, and how many may fail.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: &'a C,
    /// The round after which this run ends; the protocol's own number unless the user overrides it.
    pub last: u16,
    pen: &'a Pen,
    margin: &'a Margin,
    /// The number of this part's first rule in the list of the whole protocol.
    first_rule: u32,
}

impl<'a, C> View<'a, C> {
    pub(crate) fn of(
        pen: &'a Pen,
        group: Group,
        config: &'a C,
        last: u16,
        margin: &'a Margin,
    ) -> Self {
        Self { me: pen.owner(), group, config, last, pen, margin, first_rule: 0 }
    }

    /// True if this is what is wrong with the protocol in this run: asked where it is wrong.
    #[inline]
    pub fn is_flawed(&self, flaw: Flaw) -> bool {
        self.margin.is_flawed(flaw)
    }

    pub(crate) fn margin_ref(&self) -> &'a Margin {
        self.margin
    }

    /// Notes that a rule fired.
    pub fn cite(&self, rule: Cite) {
        self.margin.cite(self.first_rule + u32::from(rule.0));
    }

    /// Notes that `liar` is exposed, and by what evidence.
    pub fn expose(&self, liar: Process, evidence: impl FnOnce() -> String) {
        self.margin.note(liar, evidence);
    }

    /// Notes what a step computes and does not keep, such as a count of votes: traces show it
    /// beside the state. Values in the text are to be [`marked`](crate::marked).
    pub fn computed(&self, name: &'static str, text: impl FnOnce() -> String) {
        self.margin.computed(name, text);
    }

    /// Signs as this process.
    pub fn sign<T: Data>(&self, body: T) -> Signed<T> {
        self.pen.sign(body)
    }

    /// Countersigns as this process.
    pub fn countersign<T: Data>(&self, signed: &Signed<T>) -> Signed<T> {
        self.pen.countersign(signed)
    }

    /// The view of a protocol that runs as a part of this one, whose rules stand `after` as many
    /// of ours, and whose last round is `last` by its own count.
    pub fn part<'b, D>(&'b self, config: &'b D, after: usize, last: u16) -> View<'b, D> {
        View {
            me: self.me,
            group: self.group,
            config,
            last,
            pen: self.pen,
            margin: self.margin,
            first_rule: self.first_rule + after as u32,
        }
    }
}

/// What a traitor has at hand when it chooses its words.
#[derive(Debug)]
pub struct Liar<'a, R: Rounds> {
    /// The traitor that speaks.
    pub me: Process,
    /// How many we are.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: &'a R::Config,
    /// The round after which the run ends.
    pub last: u16,
    /// The pens of all traitors, who share what they know.
    pub pens: &'a [Pen],
    /// Everything that a traitor has been sent, this round included: the adversary is rushing.
    /// Kept for signed protocols only.
    pub seen: &'a [R::Message],
}

impl<R: Rounds> Clone for Liar<'_, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R: Rounds> Copy for Liar<'_, R> {}

impl<'a, R: Rounds> Liar<'a, R> {
    /// The same liar inside a protocol that runs as a part of this one.
    pub fn part<'b, P: Rounds>(
        &'b self,
        config: &'b P::Config,
        last: u16,
        seen: &'b [P::Message],
    ) -> Liar<'b, P> {
        Liar { me: self.me, group: self.group, config, last, pens: self.pens, seen }
    }
}
