//! Protocol metadata: name, source, system model, resilience bound and claims.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use crate::setup::cast;
use crate::{Faults, Group, Links, Mutant, Parameter, Process, Rule, Timing, Value};

/// The default bounds of `check` for a message-passing protocol, chosen so that the search ends
/// within seconds.
///
/// The bounds admit each kind of fault that the protocol tolerates at least once. Runs beyond them
/// are sampled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DefaultSearch {
    /// Whether to search at all. If false, only seeded runs are sampled. Choose that for a protocol
    /// that has too many states, or that relies on time bounds, which the untimed search ignores.
    pub enabled: bool,
    /// The last protocol round that a process may enter during the search; `None` for no limit.
    pub rounds: Option<u16>,
    /// The maximum number of timeouts in each run that the model checker explores.
    pub timers: u8,
    /// The processes' inputs for the default search, in the syntax of `--inputs`; the last entry
    /// applies to all remaining processes. If empty, every input vector is searched. Otherwise the
    /// requests are delivered first.
    pub inputs: &'static str,
    /// Whether the search lets only the process with the highest id be Byzantine.
    pub only_last_is_byzantine: bool,
    /// The maximum number of lies that Byzantine processes send; `None` for no limit.
    pub lies: Option<u16>,
    /// A weaker link model for the default search than the one that the protocol assumes, if that
    /// is needed to exercise the protocol's purpose.
    pub links: Option<Links>,
    /// The protocol parameters for the default search, as (key, value) pairs like those of `--set`.
    pub settings: &'static [(&'static str, &'static str)],
}

impl DefaultSearch {
    /// Default search bounds that explore every run in which no timer fires.
    pub const WHOLE: Self = Self {
        enabled: true,
        rounds: None,
        timers: 0,
        inputs: "",
        only_last_is_byzantine: false,
        lies: None,
        links: None,
        settings: &[],
    };
    /// Default search bounds that explore runs up to the end of the protocol's first round, without
    /// timeouts.
    pub const ROUND: Self = Self { rounds: Some(1), ..Self::WHOLE };
    /// Default search bounds that explore two rounds (one leader and its replacement), with an
    /// input at p0 only.
    pub const LEADER: Self = Self { rounds: Some(2), inputs: "1,-", ..Self::WHOLE };
    /// Disables the default exhaustive search: runs are only sampled at random.
    pub const NONE: Self = Self { enabled: false, ..Self::WHOLE };
}

/// The bounds of a proof of safety, where the question gives none. A check raises them while it
/// has work left, and its verdict states those that it has reached. `None` stands for any.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProofBounds {
    /// The last round that a process may enter.
    pub rounds: u16,
    /// The most timeouts in a run.
    pub timeouts: Option<u8>,
    /// The most restarts, if processes restart.
    pub restarts: Option<u8>,
    /// With any restarts: how often a request is made again that a crash has left half stored.
    pub retries: Option<u8>,
    /// The most messages from traitors, if there are any.
    pub lies: Option<u16>,
    /// Whether each process is the traitor in turn, and not only p0.
    /// [`DefaultSearch::only_last_is_byzantine`] overrules it.
    pub any_traitor: bool,
    /// How many processes get an input, in turn 0 and 1. With `None` every vector is searched.
    pub proposers: Option<u16>,
    /// Parameters without which a requirement says nothing, as for `--set`.
    pub settings: &'static [(&'static str, &'static str)],
}

impl ProofBounds {
    /// Two rounds, one vector of inputs, and each kind of fault once.
    pub const USUAL: Self = Self {
        rounds: 2,
        timeouts: Some(1),
        restarts: Some(1),
        retries: Some(0),
        lies: Some(1),
        any_traitor: false,
        proposers: Some(u16::MAX),
        settings: &[],
    };
    /// The same with two inputs and any restarts, which are cheaper unless a process counts them.
    pub const RECOVERING: Self = Self { restarts: None, proposers: Some(2), ..Self::USUAL };
    /// The same with any timeouts and any lies.
    pub const VOTING: Self = Self { timeouts: None, lies: None, ..Self::USUAL };
}

/// What a process gets from outside, unless the question gives the inputs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inputs {
    /// It gets no request.
    None,
    /// It gets a request, and does not read its value. Only 0 is tried.
    Unread,
    /// It gets a request with any value.
    Values,
}

/// Processes that count towards neither n nor f, such as clients. They have faults of their own,
/// and a broadcast does not reach them. Only a problem of one's own can have them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Role {
    /// Their name in a verdict, such as `clients`.
    pub name: &'static str,
    /// How many there are.
    pub count: u16,
    /// What each gets from outside.
    pub inputs: Inputs,
    /// The name of one of them, such as `client`. If there are several, each gets a number too.
    pub singular: &'static str,
    /// How many of them may crash for good.
    pub f: u16,
    /// Whether they may crash and restart from stable storage.
    pub restarts: bool,
}

impl Role {
    /// Creates a role whose processes get no request and never fail.
    pub const fn new(name: &'static str, singular: &'static str, count: u16) -> Self {
        Self { name, count, inputs: Inputs::None, singular, f: 0, restarts: false }
    }
}

/// A rule of the model that holds unless a protocol or a question says otherwise, and that a proof
/// may depend on. After a proof, a check tries each of them without the rule (decision 0063).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Assumption {
    /// A process handles its messages to itself within the step that sends them.
    ImmediateSelfMessages,
    /// Every process that has an input makes its request in the end.
    AllRequests,
    /// The results of [`choose`](crate::Context::choose) and of the common coin are random.
    RandomChoices,
    /// A link delivers a message at most once.
    NoDuplicates,
    /// A link keeps the order of its messages.
    Fifo,
    /// A process that has crashed stays down.
    NoRestarts,
    /// No process stands still while time passes for the others. That matters in a synchronous
    /// network, and with clocks.
    NoPauses,
    /// All clocks advance at the same rate.
    NoDrift,
    /// If a crash interrupts a handler that waits on behalf of a request, nobody makes that request
    /// again after the restart.
    NoRepeatedRequests,
    /// Clocks have an infinite resolution, so two readings at different times never coincide.
    DistinctReadings,
    /// No restart sets a clock back.
    NoClockJumps,
    /// All processes boot for the first time at the same moment.
    BootTogether,
    /// A call of a service is answered or lost, but never fails with an error of its connection.
    NoFailedCalls,
}

impl Assumption {
    /// All assumptions. Those that surprise a designer most come first.
    pub const ALL: [Self; 13] = [
        Self::ImmediateSelfMessages,
        Self::AllRequests,
        Self::RandomChoices,
        Self::NoDuplicates,
        Self::Fifo,
        Self::NoRestarts,
        Self::NoPauses,
        Self::NoDrift,
        Self::NoRepeatedRequests,
        Self::DistinctReadings,
        Self::NoClockJumps,
        Self::BootTogether,
        Self::NoFailedCalls,
    ];
}

/// The description of a protocol: see [`Protocol::describe`](crate::Protocol::describe).
///
/// It is a plain value, and can be made at run time. A text that is computed is given with
/// [`String::leak`], since reports and traces refer to it for as long as the program runs.
///
/// ```
/// # use quorate_kernel::{Bound, Description, Faults};
/// let times = 3;
/// let description = Description {
///     faults: Faults::Byzantine,
///     bound: Bound::new(format!("n > {times}f"), move |group| group.n > times * group.f),
///     promises: &["agreement"],
///     ..Description::new(format!("vote-{times}").leak())
/// };
/// assert_eq!((description.name, description.bound.text), ("vote-3", "n > 3f"));
/// ```
#[derive(Clone, Debug)]
pub struct Description {
    /// The protocol's name on the command line.
    pub name: &'static str,
    /// Other names by which the protocol can be selected on the command line.
    pub aliases: &'static [&'static str],
    /// A one-line summary of the protocol.
    pub title: &'static str,
    /// The publication that defines the protocol (author, year, section); empty if unpublished.
    pub source: &'static str,
    /// A paragraph for `explain`: what differs from the source and why, and the known pitfalls.
    pub notes: &'static str,
    /// The protocol of which this is a variant, if any. Mutants that omit a rule are listed under
    /// that protocol.
    pub variant_of: Option<&'static str>,

    /// The weakest timing model under which the protocol meets all requirements that it promises.
    /// Asynchronous by default, and always synchronous for a protocol in [`Rounds`](crate::Rounds).
    pub timing: Timing,
    /// The weakest link model under which the protocol meets all requirements that it promises.
    /// Reliable by default.
    pub links: Links,
    /// Whether the protocol assumes FIFO links. Every verdict states this assumption.
    pub fifo: bool,
    /// Whether lossy links may deliver a message more than once. True by default. Lossy FIFO links
    /// without duplicates are TCP with reconnections.
    pub duplicates: bool,
    /// The most ticks that a message takes while the network is timely, unless the question says
    /// otherwise. It is 10 ms by default.
    pub delay_ticks: u64,
    /// What the protocol assumes of its clocks, if it [reads](crate::Context::now) them or relies
    /// on their rates. Its timers then keep to their durations under every timing.
    pub clocks: Option<crate::Clocks>,
    /// Whether processes may crash and restart from stable storage (the crash-recovery model).
    pub restarts: bool,
    /// Whether a message of a process to itself travels like any other, as in an actor's mailbox.
    /// By default it is handled within the step that sends it.
    pub queues_self_messages: bool,
    /// Whether any processes but one may make no request. By default all make theirs in the end.
    pub optional_requests: bool,
    /// The rules of the model that the protocol is meant to rely on. A check doubts the others.
    pub assumes: &'static [Assumption],
    /// The most severe kind of process fault that the protocol tolerates. Crashes by default.
    pub faults: Faults,
    /// The resilience bound on n and f. The default is n > f.
    pub bound: Bound,
    /// The requirements that the protocol satisfies in this model, by name or alias. A name unknown
    /// to the problem is an error. If there are no promises and no claims, all requirements are
    /// checked.
    pub promises: &'static [&'static str],
    /// Claims for other system models, with the group sizes at which they must fail.
    pub claims: Vec<Claim>,

    /// The numbered rules of the protocol's pseudocode, including those of its sub-protocols,
    /// indexed by `RuleId`.
    pub rules: Vec<Rule>,
    /// The protocol's mutants (variants with a deliberate bug), apart from those that just omit a
    /// rule. A sub-protocol's mutants are listed with that sub-protocol.
    pub mutants: Vec<Mutant>,
    /// The protocol-specific parameters that `--set` can change. The first value of each is the
    /// default.
    pub parameters: &'static [Parameter],
    /// The ranges of the parameters, as (key, values other than the default). A `check` without
    /// options draws its settings from these, so the claims must hold for every combination that
    /// `configure` accepts and that no claim excludes with `unless`.
    pub ranges: &'static [(&'static str, &'static [&'static str])],
    /// The role of the distinguished process, if there is one: `commander`, `king`, `sequencer`.
    pub special: Option<&'static str>,
    /// The protocol's word for its ballots, in the plural: `ballots`, `terms`, `epochs`.
    pub ballots: &'static str,
    /// The parameters that a proof for any number of ballots needs, as for `--set`.
    pub ballot_settings: &'static [(&'static str, &'static str)],
    /// Whether only the distinguished process, such as the commander or the sender, has an input.
    pub one_input: bool,
    /// What the n processes of a network get from outside. Values by default.
    pub inputs: Inputs,
    /// The processes of a network beside the n of the group. They are numbered from n, in order.
    pub roles: &'static [Role],
    /// The group of a design that has its own size. A question may name another, but a check tries
    /// no other by itself.
    pub size: Option<Group>,
    /// The name of one of the n processes, such as `writer`. If it is empty, they are p0, p1, ...
    pub singular: &'static str,
    /// The protocol's latency in rounds or message delays, as a human-readable formula.
    pub rounds: &'static str,
    /// The number of messages in a failure-free run, as a human-readable formula.
    pub messages: &'static str,
    /// The fields of the state that pictures show, beside what the handlers
    /// [draw](crate::Context::draw).
    pub fields: &'static [&'static str],
    /// The input of every process when none is specified. If `None`, the inputs alternate 0, 1, 0,
    /// 1, ..., which makes the run trivial for protocols such as atomic commit, where all must vote
    /// yes.
    pub default_input: Option<Value>,
    /// The default run when no faults are specified, as the text of a scenario file without a
    /// protocol. If `None`, the default run is failure-free.
    pub example: Option<&'static str>,
    /// The default bounds of `check` for a message-passing protocol. If `None`, every run is
    /// searched, unless the timing is synchronous, because the search is untimed. A synchronous
    /// protocol may set bounds only if all its timers fire when no message is in flight.
    pub default_search: Option<DefaultSearch>,
    /// The bounds at which a plain check begins its proof of safety on a network.
    pub proof: ProofBounds,
    /// The groups `(n, f)` with n ≤ 4 for which an exhaustive search is too slow for the
    /// catalogue's tests.
    #[doc(hidden)]
    pub slow_groups: &'static [(u16, u16)],
}

impl Description {
    /// Creates a description with the defaults: asynchronous, reliable links, crash faults, n > f
    /// and no promises.
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            aliases: &[],
            title: "",
            source: "",
            notes: "",
            variant_of: None,
            timing: Timing::Asynchronous,
            links: Links::Reliable,
            fifo: false,
            duplicates: true,
            delay_ticks: crate::Setup::DELAY_TICKS,
            clocks: None,
            restarts: false,
            queues_self_messages: false,
            optional_requests: false,
            assumes: &[],
            faults: Faults::Crash,
            bound: Bound::ANY,
            promises: &[],
            claims: Vec::new(),
            rules: Vec::new(),
            mutants: Vec::new(),
            parameters: &[],
            ranges: &[],
            special: None,
            ballots: "ballots",
            ballot_settings: &[],
            one_input: false,
            inputs: Inputs::Values,
            roles: &[],
            size: None,
            singular: "",
            rounds: "",
            messages: "",
            fields: &[],
            default_input: None,
            example: None,
            default_search: None,
            proof: ProofBounds::USUAL,
            slow_groups: &[],
        }
    }

    /// Creates a default description named after type `T` in kebab case: `RollCall` becomes
    /// `roll-call`.
    pub fn of<T>() -> Self {
        let path = core::any::type_name::<T>().split('<').next().unwrap_or_default();
        let mut name = String::new();
        for character in path.rsplit("::").next().unwrap_or_default().chars() {
            name.extend((character.is_uppercase() && !name.is_empty()).then_some('-'));
            name.extend(character.to_lowercase());
        }
        Self::new(name.leak())
    }

    /// Returns what each process gets from outside, with those in roles.
    pub fn inputs_of(&self, group: Group, special: Process) -> Vec<Inputs> {
        let member =
            |who| if self.one_input && who != special { Inputs::None } else { self.inputs };
        let others = self.roles.iter().flat_map(|role| (0..role.count).map(|_| role.inputs));
        group.processes().map(member).chain(others).collect()
    }

    /// Returns the number of processes in all roles.
    pub fn nonmembers(&self) -> u16 {
        self.roles.iter().fold(0, |sum, role| sum.saturating_add(role.count))
    }

    /// Returns true if the n processes or those of some role are made to restart.
    pub fn has_restarts(&self) -> bool {
        self.restarts || self.roles.iter().any(|role| role.restarts)
    }

    /// Returns the claim that this protocol satisfies `requirement` in the system model and within
    /// the resilience bound that it is designed for.
    pub fn claim(&self, requirement: &'static str) -> Claim {
        let Self { timing, links, restarts, .. } = *self;
        Claim { timing, links, restarts, ..Claim::new(requirement, self.faults, self.bound) }
    }
}

/// A tail probability, either exact or an upper bound.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct TailProbability {
    /// The probability that a correct process is still undecided after a given number of rounds.
    pub probability: f64,
    /// True if the probability is exact, false if it is an upper bound.
    pub exact: bool,
}

/// An input to be delivered to a process at a given time.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request<I> {
    /// The time at which the input is delivered, in ticks from the start of the run.
    pub at_ticks: u64,
    /// The process that receives the input.
    pub process: Process,
    /// The input that the process receives, such as a proposal or a client request.
    pub input: I,
}

impl<I> Request<I> {
    /// Returns one request at time 0 for each process whose input is `Some`.
    pub fn at_start(inputs: impl IntoIterator<Item = Option<I>>) -> Vec<Self> {
        let all = inputs.into_iter().enumerate();
        all.filter_map(|(at, input)| {
            input.map(|input| Self { at_ticks: 0, process: Process(at as u16), input })
        })
        .collect()
    }
}

impl<I: 'static> Request<I> {
    /// Casts the requests to input type `J`, for generic code that cannot prove that `J` is `I`.
    ///
    /// # Panics
    /// If `J` is not `I`.
    #[doc(hidden)]
    pub fn cast<J: 'static>(all: Vec<Self>) -> Vec<Request<J>> {
        cast(all).expect("its inputs are not of type Value, so it needs its own `requests`")
    }
}

/// A resilience bound: a condition on n and f, such as n > 3f.
#[derive(Clone, Copy)]
pub struct Bound {
    /// The resilience bound in the notation of the literature, such as `n > 3f`.
    pub text: &'static str,
    /// The predicate that is true of a group size `(n, f)` within this resilience bound.
    pub admits: &'static (dyn Fn(Group) -> bool + Sync),
}

impl Debug for Bound {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.text)
    }
}

impl Bound {
    /// No faults are tolerated: f = 0.
    pub const NO_FAULT: Self = Self { text: "f = 0", admits: &|g| g.f == 0 };
    /// All processes but one may fail: n > f.
    pub const ANY: Self = Self { text: "n > f", admits: &|g| g.n > g.f };
    /// The resilience bound n > 2f: a majority of the processes is correct.
    pub const HALF: Self = Self { text: "n > 2f", admits: &|g| exceeds(g, 2) };
    /// The resilience bound n > 3f: more than two thirds of the processes are correct.
    pub const THIRD: Self = Self { text: "n > 3f", admits: &|g| exceeds(g, 3) };
    /// The resilience bound n > 4f: more than three quarters of the processes are correct.
    pub const QUARTER: Self = Self { text: "n > 4f", admits: &|g| exceeds(g, 4) };

    /// Creates a resilience bound at run time from its text and its predicate on n and f. Their
    /// memory is leaked.
    pub fn new(text: impl Into<String>, admits: impl Fn(Group) -> bool + Sync + 'static) -> Self {
        Self { text: text.into().leak(), admits: Box::leak(Box::new(admits)) }
    }
}

/// Returns whether n > `times` * f, computed without overflow.
fn exceeds(group: Group, times: u32) -> bool {
    u32::from(group.n) > times * u32::from(group.f)
}

/// A claim that a requirement holds in a system model within a resilience bound, with the cases in
/// which it must fail.
#[derive(Clone, Debug)]
pub struct Claim {
    /// The name of the requirement, such as agreement, that the protocol is claimed to satisfy.
    pub requirement: &'static str,
    /// The kind of process faults under which the requirement is claimed to hold.
    pub faults: Faults,
    /// The weakest timing model in which the requirement is claimed to hold.
    pub timing: Timing,
    /// The weakest link model in which the requirement is claimed to hold.
    pub links: Links,
    /// Whether the claim holds even if crashed processes restart from stable storage.
    pub restarts: bool,
    /// The resilience bound within which the claim holds.
    pub within: Bound,
    /// Protocol parameter settings (key, value), under any of which the requirement is no longer
    /// claimed to hold. An empty value matches every explicit setting of the key.
    pub unless: &'static [(&'static str, &'static str)],
    /// The protocol parameter setting (key, value), if any, without which the requirement is not
    /// claimed to hold.
    pub only: Option<(&'static str, &'static str)>,
    /// Group sizes `(n, f)` outside the resilience bound for which the model checker must find a
    /// violation of the claimed requirement.
    pub breaks: &'static [(u16, u16)],
    /// Group sizes `(n, f)` within the resilience bound for which a violation must be found if the
    /// protocol runs one round fewer.
    pub breaks_early: &'static [(u16, u16)],
    /// Pairs of a weakened assumption and a group size `(n, f)` within the resilience bound, for
    /// which the model checker must find a violation.
    pub breaks_under: &'static [(WeakerAssumption, (u16, u16))],
}

/// A weakening of one assumption of a claim, used to show that the assumption is necessary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WeakerAssumption {
    /// Replaces the claim's timing assumption with this weaker timing model.
    Timing(Timing),
    /// Replaces the claim's link assumption with this weaker link model.
    Links(Links),
    /// Replaces the claim's fault assumption with this more severe fault model.
    Faults(Faults),
    /// Weakens the claim's assumptions by letting crashed processes restart.
    Restarts,
    /// Weakens the claim's assumptions by letting disks lose writes that they acknowledged.
    LossyDisks,
}

impl Claim {
    /// Creates a claim for the synchronous model with reliable links, without any expected
    /// violations.
    pub const fn new(requirement: &'static str, faults: Faults, within: Bound) -> Self {
        Self {
            requirement,
            faults,
            timing: Timing::Synchronous,
            links: Links::Reliable,
            restarts: false,
            within,
            unless: &[],
            only: None,
            breaks: &[],
            breaks_early: &[],
            breaks_under: &[],
        }
    }

    /// Sets the weakest timing model in which the claim holds.
    pub const fn timed(mut self, timing: Timing) -> Self {
        self.timing = timing;
        self
    }

    /// Sets the weakest link model in which the claim holds.
    pub const fn over(mut self, links: Links) -> Self {
        self.links = links;
        self
    }

    /// Extends the claim to runs in which crashed processes restart from stable storage.
    pub const fn with_restarts(mut self) -> Self {
        self.restarts = true;
        self
    }

    /// Sets the parameter settings that void the claim. An empty value matches every explicit
    /// setting of the key.
    pub const fn unless(mut self, set: &'static [(&'static str, &'static str)]) -> Self {
        self.unless = set;
        self
    }

    /// Restricts the claim to configurations in which parameter `key` is set to `value`.
    pub const fn only(mut self, key: &'static str, value: &'static str) -> Self {
        self.only = Some((key, value));
        self
    }

    /// Returns true if the claim applies under the given parameter settings.
    pub fn applies_with(&self, settings: &[(String, String)]) -> bool {
        let is_set = |(key, value): (&str, &str)| {
            let set = settings.iter().rev().find(|(set, _)| set == key);
            set.is_some_and(|(_, given)| given == value || value.is_empty())
        };
        !self.unless.iter().copied().any(is_set) && self.only.is_none_or(is_set)
    }

    /// Returns the parameter settings that the claim requires.
    pub fn settings(&self) -> Vec<(String, String)> {
        self.only.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect()
    }

    /// Sets the weakened assumptions, each with a group, under which a violation must be found.
    pub const fn breaks_under(mut self, cases: &'static [(WeakerAssumption, (u16, u16))]) -> Self {
        self.breaks_under = cases;
        self
    }

    /// Returns true if the claim promises something, that is, if its resilience bound admits one of
    /// three sample group sizes. Otherwise the claim only records where a requirement is violated.
    pub fn is_promise(&self) -> bool {
        let groups = [(2, 0), (1000, 0), (1000, 1)];
        groups.into_iter().any(|(n, f)| (self.within.admits)(Group { n, f }))
    }

    /// Sets the group sizes `(n, f)` outside the resilience bound for which the model checker must
    /// find a violation.
    pub const fn breaks(mut self, groups: &'static [(u16, u16)]) -> Self {
        self.breaks = groups;
        self
    }

    /// Sets the group sizes `(n, f)` for which a violation must be found if the protocol runs one
    /// round fewer.
    pub const fn breaks_early(mut self, groups: &'static [(u16, u16)]) -> Self {
        self.breaks_early = groups;
        self
    }
}

/// The exact numbers of rounds and messages of a run without failures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cost {
    /// The number of rounds that a failure-free run takes.
    pub rounds: u64,
    /// The number of messages that a failure-free run sends between different processes.
    pub messages: u64,
}
