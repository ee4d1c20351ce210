//! What is said of a protocol: its name, its source, its model and its promises.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use crate::setup::cast;
use crate::{Faults, Group, Links, Mutant, Parameter, Process, Rule, Timing, Value};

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
    /// The name on the command line.
    pub name: &'static str,
    /// Other names for it.
    pub aliases: &'static [&'static str],
    /// The protocol in one line.
    pub title: &'static str,
    /// Author, year and section; empty if it is not published.
    pub source: &'static str,
    /// A paragraph for `explain`: what differs from the source and why, and the known pitfalls.
    pub notes: &'static str,
    /// The protocol that it is a variant of, if it is one. The mutants that lack a rule are shown
    /// there.
    pub form_of: Option<&'static str>,

    /// The weakest timing under which it keeps all its promises. Asynchronous by default, and
    /// always synchronous for a protocol in [`Rounds`](crate::Rounds).
    pub timing: Timing,
    /// The weakest links over which it keeps all its promises. Reliable by default.
    pub links: Links,
    /// True if it assumes that each link delivers in the order of sending. Every verdict says so.
    pub fifo: bool,
    /// True if its processes may crash and restart with what they stored.
    pub restarts: bool,
    /// The worst faults that it tolerates. Crashes by default.
    pub faults: Faults,
    /// The condition on n and f. By default any number of processes short of all may fail.
    pub bound: Bound,
    /// The requirements that it meets in this model, by name or alias. A name that the problem does
    /// not have is an error. If nothing is promised or claimed, all requirements are judged.
    pub promises: &'static [&'static str],
    /// Promises for other models than this, with the sizes at which they end.
    pub claims: Vec<Claim>,

    /// The rules, those of its parts included, in the order in which they are cited.
    pub rules: Vec<Rule>,
    /// The mutants, besides those that lack a rule. Those of a part belong to the part's protocol.
    pub mutants: Vec<Mutant>,
    /// The protocol's own parameters. The first value of each is the default.
    pub parameters: &'static [Parameter],
    /// The role of the distinguished process, if there is one: `commander`, `king`, `sequencer`.
    pub special: Option<&'static str>,
    /// True if only that process proposes.
    pub one_input: bool,
    /// The number of rounds or message delays, as a formula for people.
    pub rounds: &'static str,
    /// The number of messages without failures, as a formula for people.
    pub messages: &'static str,
    /// The most telling fields of a state, in the order of a table; none if all are.
    pub fields: &'static [&'static str],
    /// The value that every process is given in a run that names none. Without one they are given
    /// 0, 1, 0, 1, ...: that leaves nothing at stake where all must be ready.
    pub at_stake: Option<Value>,
    /// The run that is shown if nothing is said of what fails, as the text of a scenario file
    /// without a protocol. Without one, nothing fails.
    pub example: Option<&'static str>,
    /// The bounds of `check` on a network where none are given. Without any, every run is searched,
    /// unless the timing is synchronous: a search knows no times. Such a protocol may name bounds
    /// only if all its timers fire when no message is in flight.
    pub default_search: Option<Search>,
    /// Groups up to n = 4 at which a search of every run takes too long for the catalogue's tests.
    #[doc(hidden)]
    pub heavy: &'static [(u16, u16)],
}

impl Description {
    /// An asynchronous protocol on reliable links, which promises nothing. Any process may crash.
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            aliases: &[],
            title: "",
            source: "",
            notes: "",
            form_of: None,
            timing: Timing::Asynchronous,
            links: Links::Reliable,
            fifo: false,
            restarts: false,
            faults: Faults::Crash,
            bound: Bound::ANY,
            promises: &[],
            claims: Vec::new(),
            rules: Vec::new(),
            mutants: Vec::new(),
            parameters: &[],
            special: None,
            one_input: false,
            rounds: "",
            messages: "",
            fields: &[],
            at_stake: None,
            example: None,
            default_search: None,
            heavy: &[],
        }
    }

    /// The same with the name of a type: `RollCall` is `roll-call`.
    pub fn of<T>() -> Self {
        let path = core::any::type_name::<T>().split('<').next().unwrap_or_default();
        let mut name = String::new();
        for letter in path.rsplit("::").next().unwrap_or_default().chars() {
            name.extend((letter.is_uppercase() && !name.is_empty()).then_some('-'));
            name.extend(letter.to_lowercase());
        }
        Self::new(name.leak())
    }

    /// The claim that a requirement holds in the model that the protocol is built for.
    pub fn claim(&self, requirement: &'static str) -> Claim {
        let Self { timing, links, restarts, .. } = *self;
        Claim { timing, links, restarts, ..Claim::new(requirement, self.faults, self.bound) }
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

impl<I: 'static> Request<I> {
    /// The same requests for generic code, which knows their type of input by another name.
    ///
    /// # Panics
    /// If `J` is not `I`.
    #[doc(hidden)]
    pub fn cast<J: 'static>(all: Vec<Self>) -> Vec<Request<J>> {
        cast(all).expect("its inputs are not of type Value, so it needs its own `requests`")
    }
}

/// A condition on n and f.
#[derive(Clone, Copy)]
pub struct Bound {
    /// As the literature writes it.
    pub text: &'static str,
    /// True if a group satisfies it.
    pub admits: &'static (dyn Fn(Group) -> bool + Sync),
}

impl Debug for Bound {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.text)
    }
}

impl Bound {
    /// Nothing fails.
    pub const NO_FAULT: Self = Self { text: "f = 0", admits: &|g| g.f == 0 };
    /// Any number of failures short of all.
    pub const ANY: Self = Self { text: "n > f", admits: &|g| g.n > g.f };
    /// A majority is correct.
    pub const HALF: Self = Self { text: "n > 2f", admits: &|g| exceeds(g, 2) };
    /// More than two thirds are correct.
    pub const THIRD: Self = Self { text: "n > 3f", admits: &|g| exceeds(g, 3) };
    /// More than three quarters are correct.
    pub const QUARTER: Self = Self { text: "n > 4f", admits: &|g| exceeds(g, 4) };

    /// A condition that is made at run time. Its memory is never freed.
    pub fn new(text: impl Into<String>, admits: impl Fn(Group) -> bool + Sync + 'static) -> Self {
        Self { text: text.into().leak(), admits: Box::leak(Box::new(admits)) }
    }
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
