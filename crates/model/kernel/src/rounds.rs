//! The synchronous model in the textbook's form.

use alloc::string::String;
use alloc::vec::Vec;
use core::any::Any;

use crate::{
    Bits, Cite, Coded, Data, Decoder, Domain, Flaw, Group, Ledger, Margin, Pen, Problem, Process,
    Requirement, Signed, Value, worded,
};

/// What a process may be given to propose.
pub type RoundInput<R> = <<R as Rounds>::Problem as Problem>::Input;
/// What a process may decide.
pub type RoundOutput<R> = <<R as Rounds>::Problem as Problem>::Output;

/// The messages that all receive in a round, with the protocol's own types, which only the protocol
/// can read. The list is made once for all receivers.
pub type Gathered = Option<alloc::boxed::Box<dyn Any>>;

/// A message of the synchronous model.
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

impl Message for Value {}

impl Message for u16 {}

impl<A, B> Message for (A, B)
where
    A: Data + Ord + Bits + Coded,
    B: Data + Ord + Bits + Coded,
{
}

/// A synchronous protocol: one process, as a deterministic function of what it receives.
///
/// Round k = 1, 2, ...: every live process sends from its state at the end of round k-1; the
/// survivors receive, change their state, and may decide. All randomness and all faults are the
/// engine's. A state is a value: two processes with equal states behave equally.
pub trait Rounds: Data + Bits + crate::Fields {
    /// What is to be solved.
    type Problem: Problem;
    /// What never changes in a run.
    type Config: Data;
    /// What is sent.
    type Message: Message;

    /// True if messages carry signatures: then a traitor's words depend on what traitors saw.
    const SIGNED: bool = false;

    /// True if states and messages name no process, so that permuting the processes permutes the
    /// states and changes nothing else.
    const ANONYMOUS: bool = false;

    /// [`Rounds::SIGNED`], for an engine: see [`Protocol::is_signed`](crate::Protocol::is_signed).
    #[inline]
    fn is_signed(config: &Self::Config) -> bool {
        let _ = config;
        Self::SIGNED
    }

    /// [`Rounds::ANONYMOUS`], for an engine.
    #[inline]
    fn is_anonymous(config: &Self::Config) -> bool {
        let _ = config;
        Self::ANONYMOUS
    }

    /// The ledger before anything happened.
    fn ledger(config: &Self::Config, group: Group) -> <Self::Problem as Problem>::Ledger {
        let _ = config;
        <Self::Problem as Problem>::Ledger::open(group)
    }

    /// Every requirement that somebody has stated for the problem.
    fn requirements(config: &Self::Config) -> Vec<Requirement<Self::Problem>> {
        let _ = config;
        Self::Problem::requirements().to_vec()
    }

    /// See [`Protocol::decoder`](crate::Protocol::decoder).
    fn decoder(config: &Self::Config) -> Option<&dyn Decoder> {
        let _ = config;
        None
    }

    /// What everybody was sent in a round, if the protocol wants to read it with other types.
    #[inline]
    fn gather(config: &Self::Config, common: &[Option<Self::Message>]) -> Gathered {
        let _ = (config, common);
        None
    }

    /// The number of rounds that the protocol asks for.
    fn rounds(group: Group, config: &Self::Config) -> u16;

    /// The values that may be proposed.
    fn domain(config: &Self::Config) -> Domain;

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

    /// The round by whose end every correct process has decided if `failures` really fail.
    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        let _ = failures;
        Self::rounds(group, config)
    }

    /// True if two processes play the same part, so that swapping them changes nothing.
    ///
    /// For a protocol of your own, a small question is searched without this and without
    /// [`Rounds::ANONYMOUS`]. The verdict on a large one says that symmetry was assumed.
    fn alike(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        let _ = (group, config);
        a == b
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
