//! The traits that describe a protocol for the catalogue.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Deceit, Faults, Group, InputOf, Links, Mutant, Problem, Process, Protocol, Rounds, Rule,
    Timing, Traitor, Value, marked, named,
};

use crate::setup::{Parameter, Setup};

/// The bounds of `check` on a network where none are said: the search ends within seconds.
///
/// Each kind of fault that the protocol is built for happens at least once. Runs beyond these
/// bounds are sampled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Search {
    /// True if there is a search. Without one there are seeded runs alone: for protocols that have
    /// too many states, or that rely on times, which a search does not know.
    pub ends: bool,
    /// The last round that a process may enter; any if not said.
    pub rounds: Option<u16>,
    /// The number of timeouts.
    pub timers: u8,
    /// The inputs of the processes, as `--inputs` has them; the last word counts for all that
    /// follow. Every vector of inputs is searched if it is empty. Otherwise requests come first.
    pub inputs: &'static str,
    /// True if the last process is the only one that may be a traitor.
    pub last_lies: bool,
    /// The number of words that traitors say; any number if not said.
    pub lies: Option<u16>,
    /// Links over which it shows what the protocol is about, if they are weaker than its own.
    pub links: Option<Links>,
    /// Parameters, as `--set` has them.
    pub settings: &'static [(&'static str, &'static str)],
}

impl Search {
    /// Of every run in which no timer goes off.
    pub const WHOLE: Self = Self {
        ends: true,
        rounds: None,
        timers: 0,
        inputs: "",
        last_lies: false,
        lies: None,
        links: None,
        settings: &[],
    };
    /// Up to the end of the first round.
    pub const ROUND: Self = Self { rounds: Some(1), ..Self::WHOLE };
    /// Of one leader, and of what others do without it; one process asks for something.
    pub const LEADER: Self = Self { rounds: Some(2), inputs: "1,-", ..Self::WHOLE };
    /// None: runs are sampled.
    pub const NONE: Self = Self { ends: false, ..Self::WHOLE };
}

/// The run that is shown of a protocol if nothing is said of what fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Example {
    /// The point of the run, in one line.
    pub title: &'static str,
    /// The faults and requests, as options of `quorate run`.
    pub options: &'static [&'static str],
}

/// The description of a protocol.
pub trait Listed {
    /// The name on the command line.
    const NAME: &'static str;
    /// The protocol that it is a form of, if it is one: what can be wrong with it on purpose is
    /// shown there.
    const FORM_OF: Option<&'static str> = None;
    /// Other names for it.
    const ALIASES: &'static [&'static str] = &[];
    /// The protocol in one line.
    const TITLE: &'static str;
    /// Author, year, section; empty if it is nobody else's.
    const SOURCE: &'static str = "";
    /// A paragraph for `explain`: what differs from the source and why, and the known pitfalls.
    const NOTES: &'static str = "";
    /// The timing that it is built for: the least that it needs to keep all its promises.
    const TIMING: Timing = Timing::Synchronous;
    /// The links that it is built for: the least that it needs to keep all its promises.
    const LINKS: Links = Links::Reliable;
    /// True if its processes may crash and come back with what they stored.
    const RESTARTS: bool = false;
    /// The default kind of faults: the strongest that it is built for.
    const FAULTS: Faults = Faults::Crash;
    /// The bound on n and f, as the literature writes it.
    const BOUND: Bound = Bound::ANY;
    /// The number of rounds or delays, as a formula for people.
    const ROUNDS: &'static str = "";
    /// The number of messages without failures, as a formula for people.
    const MESSAGES: &'static str = "";
    /// The part of the special process, if there is one: `commander`, `king`, `sequencer`.
    const SPECIAL: Option<&'static str> = None;
    /// True if only the special process proposes.
    const ONE_INPUT: bool = false;
    /// The protocol's own parameters; the first word of each is the default.
    const PARAMETERS: &'static [Parameter] = &[];
    /// The value that every process is given in a run that names none. Without one they are given
    /// 0, 1, 0, 1, ...: that leaves nothing at stake where all must be ready.
    const AT_STAKE: Option<Value> = None;
    /// The run that is shown if nothing is said of what fails; one without a failure if there is
    /// none.
    const EXAMPLE: Option<Example> = None;

    /// The bounds of `check` on a network where none are said. A protocol that relies on times is
    /// not searched, unless it says that all its timers go off when no message is on its way: the
    /// search knows no times.
    const SEARCH: Search = match Self::TIMING {
        Timing::Synchronous => Search::NONE,
        _ => Search::WHOLE,
    };

    /// Groups up to n = 4 at which a search of every run takes longer than a test may.
    const HEAVY: &'static [(u16, u16)] = &[];

    /// The fields of a state that say most of it, in the order of a table; none if all do.
    const FIELDS: &'static [&'static str] = &[];

    /// The requirements that it meets in the model that it is built for, by name or alias. A name
    /// that the problem does not have is an error.
    const PROMISES: &'static [&'static str] = &[];

    /// The rules, those of its parts included, in the order in which views count them.
    fn rules() -> Vec<Rule> {
        Vec::new()
    }

    /// The promises, with the places at which they end; the default takes them from
    /// [`PROMISES`](Self::PROMISES).
    fn claims() -> Vec<Claim> {
        let claim = |requirement: &&'static str| Claim {
            timing: Self::TIMING,
            links: Self::LINKS,
            restarts: Self::RESTARTS,
            ..Claim::new(requirement, Self::FAULTS, Self::BOUND)
        };
        Self::PROMISES.iter().map(claim).collect()
    }

    /// The mutants, besides those that lack a rule. Mistakes in a part belong to the protocol that
    /// the part is from.
    fn mutants() -> Vec<Mutant> {
        Vec::new()
    }
}

/// A synchronous protocol with everything that the conformance suite and the manual need.
pub trait Catalogued: Listed + Traitor + Rounds<Problem: Problem<Input = Value>> {
    /// The configuration for a setup.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure(setup: &Setup<'_>) -> Result<Self::Config, String>;

    /// The exact cost of a run without failures, where all propose what `inputs` says; `None` if
    /// there is no formula.
    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let _ = (group, config, inputs);
        None
    }
}

/// A protocol for a network with delays. Synchronous ones are run there too, in timed rounds.
pub trait Hosted: Listed + Deceit {
    /// The configuration for a setup.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure(setup: &Setup<'_>) -> Result<Self::Config, String>;

    /// The requests for these proposed values.
    fn requests(
        setup: &Setup<'_>,
        config: &Self::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<Self>>>;

    /// The time after the last fault by which every promise is kept, in ticks: 1,000 are a
    /// millisecond. By default a run is given up after a second, but not before 5,000 events.
    fn calm_ticks(group: Group, config: &Self::Config) -> u64 {
        let _ = (group, config);
        Setup::CALM_TICKS
    }

    /// The exact cost of a run without failures and with all delays equal; `None` if there is no
    /// formula for these inputs.
    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let _ = (group, config, inputs);
        None
    }

    /// The longest time to an answer while all bounds hold, in ticks: the
    /// [`End::deadline`](quorate_kernel::End::deadline) of a run in time.
    fn deadline_ticks(group: Group, config: &Self::Config) -> Option<u64> {
        let _ = (group, config);
        None
    }

    /// For a protocol that draws lots, the probability that somebody correct is undecided after
    /// `round` rounds, if nobody fails and the processes are given these values.
    fn tail(
        group: Group,
        config: &Self::Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<Tail> {
        let _ = (group, config, inputs, round);
        None
    }

    /// The length of a round, for a synchronous protocol in timed rounds.
    fn round_ticks(config: &Self::Config) -> Option<u64> {
        let _ = config;
        None
    }

    /// True if what is promised holds only for processes that are all asked at the start of a run,
    /// as in the synchronous model. Otherwise a request can come at any time, also after messages.
    fn begins_together(config: &Self::Config) -> bool {
        Self::TIMING == Timing::Synchronous || Self::round_ticks(config).is_some()
    }

    /// The requirements that a search may check for one sender at a time (decision 0040).
    ///
    /// Name them only if senders are independent: each step reads and changes what belongs to one
    /// sender's requests, and sends only messages about these. For a protocol of your own, a small
    /// question is searched without this, and the verdict on a large one says that it was assumed.
    fn per_sender(config: &Self::Config) -> &'static [&'static str] {
        let _ = config;
        &[]
    }

    /// A request, for people.
    fn show_request(input: &InputOf<Self>, name: &dyn Fn(Value) -> String) -> String {
        named(&marked(input), name)
    }
}

/// A protocol on a network as the catalogue has it, or a form of one: the same code with a
/// configuration of its own.
pub trait Formed: Listed {
    /// The protocol whose code it is.
    type Protocol: Hosted;

    /// Its configuration for a setup; see [`Hosted::configure`].
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn settle(setup: &Setup<'_>) -> Result<<Self::Protocol as Protocol>::Config, String>;
}

impl<P: Hosted> Formed for P {
    type Protocol = P;

    fn settle(setup: &Setup<'_>) -> Result<P::Config, String> {
        P::configure(setup)
    }
}

/// A probability, known exactly or from above.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Tail {
    /// The probability.
    pub probability: f64,
    /// True if it is exactly this, and not at most this.
    pub exact: bool,
}

/// Something asked of a process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request<I> {
    /// The time, in ticks from the start.
    pub at_ticks: u64,
    /// Of whom.
    pub process: Process,
    /// The input.
    pub input: I,
}

impl<I> Request<I> {
    /// One request at the start for everybody who has an input.
    pub fn at_once(inputs: impl IntoIterator<Item = Option<I>>) -> Vec<Self> {
        let all = inputs.into_iter().enumerate();
        all.filter_map(|(at, input)| {
            input.map(|input| Self { at_ticks: 0, process: Process(at as u16), input })
        })
        .collect()
    }
}

/// A condition on n and f.
#[derive(Clone, Copy, Debug)]
pub struct Bound {
    /// As the literature writes it.
    pub text: &'static str,
    /// True if a group satisfies it.
    pub admits: fn(Group) -> bool,
}

impl Bound {
    /// Nothing fails.
    pub const NO_FAULT: Self = Self { text: "f = 0", admits: |g| g.f == 0 };
    /// Any number of failures short of all.
    pub const ANY: Self = Self { text: "n > f", admits: |g| g.n > g.f };
    /// A majority is correct.
    pub const HALF: Self = Self { text: "n > 2f", admits: |g| exceeds(g, 2) };
    /// More than two thirds are correct.
    pub const THIRD: Self = Self { text: "n > 3f", admits: |g| exceeds(g, 3) };
    /// More than three quarters are correct.
    pub const QUARTER: Self = Self { text: "n > 4f", admits: |g| exceeds(g, 4) };
}

/// True if n > times f, in numbers wide enough for any group.
fn exceeds(group: Group, times: u32) -> bool {
    u32::from(group.n) > times * u32::from(group.f)
}

/// A promise: a requirement, under a kind of fault, within a bound; and where it ends.
#[derive(Clone, Debug)]
pub struct Claim {
    /// The requirement's name.
    pub requirement: &'static str,
    /// The kind of faults.
    pub faults: Faults,
    /// The weakest timing for which it holds.
    pub timing: Timing,
    /// The weakest links for which it holds.
    pub links: Links,
    /// True if it is promised even if crashed processes come back with what they stored.
    pub restarts: bool,
    /// For which groups it is promised.
    pub within: Bound,
    /// The parameters, and their words, with each of which it is not promised; any that is set if
    /// the word is empty.
    pub unless: &'static [(&'static str, &'static str)],
    /// The parameter, and its word, with which alone it is promised.
    pub only: Option<(&'static str, &'static str)>,
    /// Groups `(n, f)` outside the bound at which it must be seen to break.
    pub breaks: &'static [(u16, u16)],
    /// Groups inside the bound at which it must break with one round less.
    pub breaks_early: &'static [(u16, u16)],
    /// Groups inside the bound at which it must break under one weaker assumption.
    pub breaks_under: &'static [(Weaker, (u16, u16))],
}

/// An assumption made weaker than a claim needs it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Weaker {
    /// Less is known of time.
    Timing(Timing),
    /// Links promise less.
    Links(Links),
    /// More may fail.
    Faults(Faults),
    /// Crashed processes come back.
    Restarts,
    /// Disks forget what they said they had stored.
    Forgetful,
}

impl Claim {
    /// A claim for the synchronous model that says nothing of where it ends.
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

    /// The same, promised even if no more than this is known of time.
    pub const fn timed(mut self, timing: Timing) -> Self {
        self.timing = timing;
        self
    }

    /// The same, promised over these links.
    pub const fn over(mut self, links: Links) -> Self {
        self.links = links;
        self
    }

    /// The same, promised even if crashed processes come back with what they stored.
    pub const fn with_restarts(mut self) -> Self {
        self.restarts = true;
        self
    }

    /// The same, not promised where one of these parameters is set to this word; to any if there
    /// is none.
    pub const fn unless(mut self, set: &'static [(&'static str, &'static str)]) -> Self {
        self.unless = set;
        self
    }

    /// The same, promised only where this parameter is set to this word.
    pub const fn only(mut self, key: &'static str, word: &'static str) -> Self {
        self.only = Some((key, word));
        self
    }

    /// True if it is promised with the parameters that are set.
    pub fn is_made_with(&self, settings: &[(String, String)]) -> bool {
        let is_set = |(key, word): (&str, &str)| {
            let set = settings.iter().rev().find(|(set, _)| set == key);
            set.is_some_and(|(_, given)| given == word || word.is_empty())
        };
        !self.unless.iter().copied().any(is_set) && self.only.is_none_or(is_set)
    }

    /// The parameters for which it is promised.
    pub fn settings(&self) -> Vec<(String, String)> {
        self.only.iter().map(|(key, word)| ((*key).into(), (*word).into())).collect()
    }

    /// The same, breaking under weaker assumptions at these groups.
    pub const fn breaks_under(mut self, cases: &'static [(Weaker, (u16, u16))]) -> Self {
        self.breaks_under = cases;
        self
    }

    /// True if anything is promised at all: a claim may also just say where a requirement breaks.
    pub fn is_promise(&self) -> bool {
        let groups = [(2, 0), (1000, 0), (1000, 1)];
        groups.into_iter().any(|(n, f)| (self.within.admits)(Group { n, f }))
    }

    /// The same, breaking at these groups outside the bound.
    pub const fn breaks(mut self, groups: &'static [(u16, u16)]) -> Self {
        self.breaks = groups;
        self
    }

    /// The same, breaking at these groups with one round less.
    pub const fn breaks_early(mut self, groups: &'static [(u16, u16)]) -> Self {
        self.breaks_early = groups;
        self
    }
}

/// The exact cost of a run without failures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cost {
    /// Rounds.
    pub rounds: u64,
    /// Messages between different processes.
    pub messages: u64,
}
