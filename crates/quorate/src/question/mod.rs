//! What is asked: a protocol, a group, a model, bounds, a script and a budget.
//!
//! A question holds only what the user has said. A field that is `None` or false was left open, and
//! gets its default later, from the protocol's description.
//!
//! Each field is declared once, in `sections!`. That gives its *key*, which is its name in a
//! scenario, in JSON and in Python, its option of the command line, and its help, which is its
//! comment. The help is shown in all these places, so it names no option by its hyphens.
//!
//! A *scenario* is a question that is saved as a TOML file. A *script* lists events that are given,
//! such as a crash at 150 ms. A *sweep* is a batch of random runs. A *guided* search steers random
//! runs by coverage, and proves nothing.

mod keys;
pub(crate) mod resources;
mod scenario;
mod values;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use quorate_kernel::{Clocks, Faults, Group, Links, Process, Timing};
use quorate_simulator::semantics::BitFlipProtection;

pub use self::keys::{FLAG_GROUPS, FlagGroup, KEYS, Key, Section};
use self::resources::Resources;
pub use self::scenario::{Origin, SCENARIOS};
use self::values::Field;
pub use self::values::{Adversary, Arity, Bytes, Expect, Fairness, Max, Method, Shard, Values};
pub use crate::keyword::Keyword;
use crate::script::Script;

/// Whether this build can share a search among machines, which needs the feature `hosts`.
pub const HAS_HOSTS: bool = cfg!(feature = "hosts");
/// The name of a library begins with this, so it is never taken for a protocol of the catalogue.
pub const LIBRARY_PREFIX: &str = "library ";
/// The largest number of processes of which every run is searched.
pub(crate) const SEARCHED_MAX: u16 = 64;
/// The number of runs of a sweep, unless another is given.
pub(crate) const SWEEP_RUNS: u64 = 10_000;

/// A question about a protocol. What it leaves open is taken from the protocol's description.
///
/// It parses from the text of a scenario, and displays as the options of the program. With serde it
/// is one map with the keys of a scenario.
///
/// ```
/// use quorate::prelude::*;
///
/// let question = Question::new(3, 1).protocol("om").faults(Faults::Byzantine);
/// assert_eq!(question.to_string(), "om -n 3 -f 1 --faults byzantine");
/// quorate::check(quorate_built_in::catalogue(), &question)?.assert_violated("ic2");
///
/// let crash = Question::default().protocol("paxos").script("crash p0@3ms".parse()?);
/// quorate::run(quorate_built_in::catalogue(), &crash)?.assert_no_violation();
/// # Ok::<(), quorate::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(type = "object"))]
pub struct Question {
    /// Whether it is about one run, many random runs, or all runs.
    pub method: Method,
    /// The protocol, its inputs, and what is required of it.
    pub subject: Subject,
    /// The number of processes and of faults.
    pub group: Size,
    /// What may fail.
    pub model: Model,
    /// How often it may fail in the runs of a check.
    pub bounds: Bounds,
    /// How a check searches.
    pub search: Search,
    /// How a sweep samples.
    pub sweep: Sweep,
    /// The events that are given.
    pub script: Script,
    /// The time, memory and threads that may be used.
    pub budget: Budget,
    /// The files that the engines read and write.
    pub files: Files,
    /// What changes only how the answer is shown.
    pub labels: Labels,
    /// The scenario that it was read from, so that an error can name its line.
    pub origin: Option<Origin>,
    /// The command of the [`Adapter`](crate::Adapter) that is asked, so that the question can be
    /// written down. It is no key: no file or link can start a program.
    pub node: Option<String>,
    /// A hash of the protocol's source, if an interpreter runs it. A checkpoint is continued only
    /// with the same source. It is no key.
    pub source_hash: Option<u64>,
    /// The budget as it has been running since [`Question::start`]. It is no key.
    #[doc(hidden)]
    pub started: Option<Resources>,
}

/// Declares the parts of a question, and a [`Key`] for each of their fields.
macro_rules! sections {
    ($($(#[$about:meta])+ $part:ident: $name:ident {
        $($(#[doc = $help:literal])+ $field:ident: $kind:ty = $placeholder:literal,)+
    })+) => {
        $(
            $(#[$about])+
            #[derive(Clone, PartialEq, Eq, Debug, Default)]
            #[allow(rustdoc::broken_intra_doc_links)]
            pub struct $name {
                $($(#[doc = $help])+ pub $field: $kind,)+
            }
        )+

        fn fields() -> Vec<Key> {
            vec![$($(Key {
                name: stringify!($field).replace('_', "-").leak(),
                placeholder: $placeholder,
                help: concat!($($help, "\n"),+),
                section: Section::$name,
                arity: <$kind>::ARITY,
                choices: <$kind>::choices,
                read: |question, _, text| question.$part.$field.read(text),
                write: |question| question.$part.$field.write(),
            },)+)+]
        }
    };
}

sections! {
    /// The size of the group.
    group: Size {
        /// Number of processes [default: the fewest for f]
        n: Option<u16> = "N",
        /// How many may fail [default: the most for n]
        f: Option<u16> = "F",
    }

    /// The protocol, its inputs, and what is required of it.
    subject: Subject {
        /// A protocol, a built-in scenario, or a file
        ///
        /// `quorate list` prints the names of the protocols.
        protocol: Option<String> = "PROTOCOL|FILE",
        /// How many input values, or their names [default: 2]
        values: Option<Values> = "K|NAME,...",
        /// Set a parameter of the protocol
        ///
        /// `quorate explain PROTOCOL` lists them.
        set: BTreeMap<String, String> = "KEY=VALUE",
        /// Plant a known bug in the protocol
        ///
        /// `quorate explain PROTOCOL` lists them.
        mutant: Option<String> = "NAME",
        /// The commander, the first king or the first leader [default: p0]
        commander: Option<Process> = "P",
        /// Use the variant of the protocol that signs its messages
        signed: bool = "",
        /// Rounds, ballots or terms [default: the protocol's]
        ///
        /// With any, a check proves safety for every number of them, or names the handler that
        /// prevents the proof. The protocol must keep them in the types `Ballot` or `Epoch`.
        rounds: Option<Max<u16>> = "R|any",
        /// The value that each process proposes: 0,1,1,0
        ///
        /// For generals, give only the commander's order. On a network, - means no proposal.
        inputs: Vec<String> = "V,V,...",
        /// Requirements to check [default: all promised]
        ///
        /// To ask whether something can happen, require that it never does: 'never rule 3', or
        /// 'never accepted has 0 then accepted has 1'. A part is `rule ID`, `FIELD = DATA`,
        /// `FIELD != DATA`, `FIELD > NUMBER` (also <, <=, >=) or `FIELD has VALUE`. Parts joined by
        /// `then` follow each other at one process. Before them, `p1:` names that process, and `2:`
        /// asks for at least two. `and` joins such clauses.
        require: Vec<String> = "NAME,...",
        /// Seed of all random choices [default: 1]
        seed: Option<u64> = "S",
    }

    /// What may fail. Every field binds every engine.
    model: Model {
        /// How processes fail
        ///
        /// The default is what the protocol is designed for.
        faults: Option<Faults> = "KIND",
        /// How long messages take
        ///
        /// If synchronous, delays have a known bound. If asynchronous, they have none. With partial
        /// synchrony, the bound holds only from some unknown time on, which is called GST. The
        /// default is what the protocol is designed for.
        timing: Option<Timing> = "KIND",
        /// Bounds on clocks and pauses: drift=1%,pause=20ms,skew=5ms [default: the protocol's]
        ///
        /// With drift, the rate of each clock varies by that much. With a pause, which may be any,
        /// a step ends up to so long after it is due, also between reading the clock and acting.
        /// The skew is how far two clocks may be apart, and is needed to compare them. Readings
        /// are rounded down to the resolution. A restart sets a clock back by up to the jump, and
        /// boots is how late a first boot may be. With this option, timers keep to their durations
        /// under every timing, which then bounds only messages.
        clocks: Option<Clocks> = "BOUND,...",
        /// Whether messages can be lost
        ///
        /// Strong links deliver every message. Reliable links may lose a message if an endpoint
        /// crashes. Lossy (fair-loss) links lose and duplicate messages, but deliver one that is
        /// retransmitted for ever. With tcp, they keep the order and never duplicate, but may lose
        /// messages, like connections that break and reconnect.
        links: Option<Links> = "KIND",
        /// Deliver the messages of each link in the order of sending
        fifo: bool = "",
        /// Links may reorder messages, even if the protocol assumes that they do not
        reorder: bool = "",
        /// Lossy links deliver each message at most once
        no_duplicates: bool = "",
        /// The first requests are made before any message is delivered
        requests_first: bool = "",
        /// A process may never make its request, as long as some process does
        optional_requests: bool = "",
        /// A message to oneself is delayed like any other, and does not arrive at once
        queue_self_messages: bool = "",
        /// No process restarts, even if the protocol can recover
        crash_stop: bool = "",
        /// A crash may lose writes that the disk had already acknowledged
        lossy_disks: bool = "",
        /// Largest number of bits that flip in a run, in states, messages and stored records
        max_flips: Option<Max<u16>> = "K|any",
        /// Protect data against flipped bits: parity, crc, secded, tmr [default: none]
        ///
        /// The protocol itself is not changed. `messages=crc,states=secded,records=crc` gives each
        /// kind of data its own code. A message with a detected error is dropped. A process that
        /// detects an error in its state stops. The bit number of a scripted flip counts the data
        /// bits first, and then the check bits.
        protect: Option<BitFlipProtection> = "CODE",
    }

    /// The bounds of a check. If one is given, the others take their defaults, and the verdict
    /// states them all. If none is, the question is about every run.
    bounds: Bounds {
        /// Largest number of timeouts in a run
        ///
        /// With partial synchrony, only those count that fire before the network is timely (GST).
        /// The default is 2 if crashes or restarts are bounded, and else the protocol's own. It is
        /// raised while the search stays small. With any, the rounds default to at most 2.
        max_timeouts: Option<Max<u8>> = "K|any",
        /// Largest number of crashes in a run [default: f, or f + 1 if processes restart]
        ///
        /// The default is at least the number of restarts. At most f processes are down for good,
        /// so each further crash needs a restart.
        max_crashes: Option<Max<u8>> = "K|any",
        /// Largest number of restarts in a run [default: 1 if processes restart, else 0]
        ///
        /// With any, the crashes default to any too, and the rounds to at most 2. For safety, that
        /// is often faster than a number.
        max_restarts: Option<Max<u8>> = "K|any",
        /// Largest number of messages from Byzantine processes [default: no limit]
        max_lies: Option<Max<u16>> = "K|any",
        /// Largest number of lost messages in a run [default: as the links allow]
        ///
        /// It implies lossy links without duplicates, unless it is `any` and the links are lossy
        /// already. Messages to and from a process that crashes do not count.
        max_losses: Option<Max<u8>> = "K|any",
        /// Largest number of log entries in a proof for any rounds [default: raised from 1]
        max_entries: Option<u16> = "K",
        /// How often other timers may overtake a running timer after GST, 1 to 15 [default: 2]
        timer_ratio: Option<u8> = "K",
    }

    /// How a check searches.
    search: Search {
        /// Prove it for every n and f, or find a size that breaks
        ///
        /// The protocol's handlers may only count messages. If n or f is given, only the other
        /// varies. If a threshold is set to ?, the answer lists the formulas for it that are
        /// proved. The option `plot` draws the result for each small n and f.
        all_sizes: bool = "",
        /// Find the weakest bound n >= af + b that is proved, and a counterexample below it
        weakest_bound: bool = "",
        /// Only hunt for bugs, in random and guided runs, with this share of the usual work
        ///
        /// Use it if there are too many states for a proof. Unlike with a time budget, the answer
        /// does not depend on the machine. The option `shard` splits the work among machines.
        guided: Option<u16> = "PERCENT",
        /// Compare states by 128-bit fingerprints [default: 64 bits]
        wide_fingerprints: bool = "",
        /// Explore every order of deliveries, even where they commute
        no_reduction: bool = "",
        /// Search one group, even if a theorem for all sizes answers the question
        no_theorem: bool = "",
        /// Coin flips may be unlucky for ever, so that probability 1 is not enough
        adversarial_coins: bool = "",
        /// Any running timer may fire, whatever its duration, as in the built-in protocols
        untimed: bool = "",
        /// Disable symmetry reduction over processes and values
        no_symmetry: bool = "",
        /// Show a fair run that stays undecided for this many steps
        ///
        /// The run begins in a state from which both decisions can still be reached (a bivalent
        /// state), and each of its steps keeps both within reach. This is the run of the theorem of
        /// Fischer, Lynch and Paterson.
        undecided: Option<u16> = "STEPS",
        /// Compute the probability that all correct processes have decided by round 1, 2, ... R
        ///
        /// Prints the exact minimum and maximum over all schedules and faults.
        probabilities: Option<u16> = "R",
        /// How Byzantine processes are modelled [default: messages]
        ///
        /// With messages, a Byzantine process may send anything. With twins, it is two correct
        /// copies with one identity and different inputs, which is faster but misses some lies.
        adversary: Option<Adversary> = "KIND",
        /// Which infinite runs can violate liveness [default: weak]
        ///
        /// With weak fairness, a step that stays enabled is eventually taken. With strong fairness,
        /// so is one that is enabled infinitely often.
        fairness: Option<Fairness> = "KIND",
    }

    /// How a sweep samples.
    sweep: Sweep {
        /// Number of runs [default: 10000]
        runs: Option<u64> = "N",
        /// Count all violations [default: stop at the first]
        keep_going: bool = "",
        /// Execute every run twice and compare the two step by step, to detect nondeterminism
        check_determinism: bool = "",
        /// Do only one part of a sweep or a guided search: 3/16 is the third of sixteen
        shard: Option<Shard> = "K/M",
        /// Show the first failing run unminimised [default: minimise it]
        no_minimise: bool = "",
    }

    /// The resources for one question.
    budget: Budget {
        /// Stop after this time: 500ms, 60s, 5m
        budget: Option<Duration> = "TIME",
        /// Stop when the work takes this much memory [default: 4G]
        memory: Option<Bytes> = "BYTES",
        /// Number of threads [default: one for each core]
        threads: Option<u16> = "N",
    }

    /// The files that the engines read and write. A scenario cannot name them.
    files: Files {
        /// Save an unfinished search to this file; if it exists, continue from it
        ///
        /// The search is also saved after Ctrl-C. Only the breadth-first search of a network is
        /// saved, so give bounds for a check that may take hours. The verdict stays the same.
        checkpoint: Option<PathBuf> = "FILE",
        /// Distribute the search over several machines: a file with one ADDRESS:PORT per line
        ///
        /// Start the same command once for each line. A process takes the first address on which it
        /// can listen. Each has its own checkpoint, FILE.1, FILE.2 and so on, and its own limit
        /// on memory. Hosts trust each other: use a private network.
        hosts: Option<PathBuf> = "FILE",
        /// Write a proof for all sizes or any rounds to this file, for `quorate prove verify`
        certificate: Option<PathBuf> = "FILE",
        /// Write the queries of a proof for all sizes as SMT-LIB, for z3 or cvc5
        smtlib: Option<PathBuf> = "FILE",
        /// Plot as SVG: the distributions of a sweep, or n against f in a proof for all sizes
        plot: Option<PathBuf> = "FILE",
        /// Save the statistics to this file; if it exists, resume from it
        results: Option<PathBuf> = "FILE",
        /// Merge the saved statistics of several shards, without executing runs
        merge: Vec<PathBuf> = "FILE",
    }

    /// What changes only how the answer is shown.
    labels: Labels {
        /// One line that says what a scenario shows
        title: Option<String> = "TEXT",
        /// Names for p0, p1, ... in the options and the report: C,L1,L2
        names: Vec<String> = "NAME,...",
        /// The verdict that counts as success; any other counts as failure
        expect: Option<Expect> = "VERDICT",
    }
}

/// Generates a builder method for each listed field.
macro_rules! setters {
    ($($part:ident.$field:ident: $kind:ty,)*) => { $(
        #[doc = concat!("Returns the question with `", stringify!($field), "` set.")]
        #[must_use]
        pub fn $field(mut self, value: $kind) -> Self {
            self.$part.$field = Some(value.into());
            self
        }
    )* };
}

impl Question {
    /// Creates a question about `n` processes, of which at most `f` are faulty.
    pub fn new(n: u16, f: u16) -> Self {
        Self::default().group(Group { n, f })
    }

    setters! {
        subject.protocol: &str,
        subject.mutant: &str,
        subject.rounds: impl Into<Max<u16>>,
        subject.seed: u64,
        model.faults: Faults,
        model.timing: Timing,
        model.clocks: Clocks,
        model.links: Links,
        model.max_flips: impl Into<Max<u16>>,
        bounds.max_timeouts: impl Into<Max<u8>>,
        bounds.max_crashes: impl Into<Max<u8>>,
        bounds.max_restarts: impl Into<Max<u8>>,
        bounds.max_lies: impl Into<Max<u16>>,
        bounds.max_losses: impl Into<Max<u8>>,
        bounds.max_entries: u16,
        sweep.runs: u64,
        budget.budget: Duration,
    }

    /// Returns the question for another method, without what only the others use.
    #[must_use]
    pub fn method(mut self, method: Method) -> Self {
        if method != Method::Check {
            // A bound on losses implies links of this kind, which must outlast the bound.
            if self.bounds.max_losses.is_some() {
                self.model.links.get_or_insert(Links::Lossy);
                self.model.no_duplicates = true;
            }
            self.bounds = Bounds::default();
            if self.has_any_rounds() {
                self.subject.rounds = None;
            }
            self.search = Search::default();
        }

        if method != Method::Sweep {
            // Besides a sweep, only a guided search has shards.
            let shard = if self.search.guided.is_some() { self.sweep.shard } else { None };
            self.sweep = Sweep { shard, ..Sweep::default() };
        }
        Self { method, ..self }
    }

    /// Returns the question for this group.
    #[must_use]
    pub fn group(self, Group { n, f }: Group) -> Self {
        Self { group: Size { n: Some(n), f: Some(f) }, ..self }
    }

    /// Returns the question with this script.
    #[must_use]
    pub fn script(self, script: Script) -> Self {
        Self { script, ..self }
    }

    /// Sets the input of each process, by the name or the number of a value.
    #[must_use]
    pub fn inputs(mut self, inputs: impl IntoIterator<Item = impl Display>) -> Self {
        self.subject.inputs = inputs.into_iter().map(|input| input.to_string()).collect();
        self
    }

    /// Adds a requirement. Once any is named, only the named ones are checked.
    #[must_use]
    pub fn require(mut self, name: &str) -> Self {
        self.subject.require.push(name.into());
        self
    }

    /// Sets a parameter of the protocol.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl Display) -> Self {
        self.subject.set.insert(key.into(), value.to_string());
        self
    }

    /// Asks about links that keep the order, may lose and never duplicate: TCP with reconnections.
    #[must_use]
    pub fn tcp(self) -> Self {
        let model = Model { fifo: true, no_duplicates: true, ..self.model };
        Self { model, ..self }.links(Links::Lossy)
    }

    /// Asks for a proof for every n and f within the protocol's bound.
    #[must_use]
    pub fn all_sizes(mut self) -> Self {
        self.search.all_sizes = true;
        self
    }

    /// Asks for a search of one group, even if a theorem for all sizes answers the question.
    #[must_use]
    pub fn no_theorem(mut self) -> Self {
        self.search.no_theorem = true;
        self
    }

    /// Returns the question without its budget, files and labels, which select no runs.
    #[must_use]
    pub fn bare(&self) -> Self {
        Self {
            budget: Budget::default(),
            files: Files::default(),
            labels: Labels::default(),
            origin: None,
            started: None,
            ..self.clone()
        }
    }

    /// Lets the budget begin to run, unless it does already, and returns it. So all attempts to
    /// answer this question have the same deadline.
    #[doc(hidden)]
    pub fn start(&mut self) -> Resources {
        let started = self.started.get_or_insert_with(|| Resources::start(&self.budget));
        started.with_budget(&self.budget)
    }

    /// Returns true if the question asks for a proof for all sizes, or for the weakest bound.
    pub fn is_about_all_sizes(&self) -> bool {
        self.search.all_sizes || self.search.weakest_bound
    }

    /// Returns true if the question asks for a proof for any number of rounds.
    pub fn has_any_rounds(&self) -> bool {
        self.subject.rounds == Some(Max::Any)
    }
}

impl Subject {
    /// Returns the last round, if a number is given.
    pub fn last_round(&self) -> Option<u16> {
        self.rounds.and_then(Max::count)
    }
}

impl Budget {
    /// Returns the number of threads to use. WebAssembly has only one.
    pub fn threads(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        if cfg!(target_family = "wasm") { 1 } else { self.threads.map_or_else(cores, usize::from) }
    }

    /// Returns the memory that a search may take, in bytes.
    pub fn memory_bytes(&self) -> u64 {
        self.memory.map_or(4 << 30, |bytes| bytes.0)
    }
}
