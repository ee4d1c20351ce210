//! What there is to know beside the outcome.
// The sentence of a variant explains it.
#![allow(missing_docs)]

use std::collections::BTreeSet;
use std::path::PathBuf;

use derive_more::Display;
use quorate_adapter::Coverage;
use quorate_fuzzer::{PREFIX_EVENTS, RECOVERY_DURATIONS, RECOVERY_TIMEOUTS};
use quorate_kernel::{Assumption, Faults, Group, Timing};
use quorate_threshold::theorem::Sizes;
use quorate_trace::Trace;
use quorate_trace::text::{grouped, ms_text, plural};

use crate::experiment::{Experiment, NEVER};
use crate::phrase::{assumed, count, each};
use crate::question::{Keyword, Question, SEARCHED_MAX};
use crate::script::{Message, Strategy};

/// A fact about a verdict. It displays as a sentence for people; code matches on the variant.
#[derive(Clone, Debug, Display)]
#[non_exhaustive]
pub enum Note {
    // These notes are about a library.
    #[display("Seen in {} of the library: {}.", count(_0.steps, "distinct step"), seen(_0))]
    Coverage(Coverage),
    #[display("Never seen: {}.", _0.join("; "))]
    Unexercised(Vec<String>),
    #[display("After its faults, the group recovered in {} with all nodes up, and in {} with some \
        down{}. It had {RECOVERY_TIMEOUTS} timeouts for each node, and {RECOVERY_DURATIONS} times \
        its longest timer.{}",
        count(runs[0], "run"), grouped(runs[1].into()),
        if *knows_members { "" } else { ", for which the adapter must say `members`" },
        match unfinished {
            0 => String::new(),
            _ => format!(" In {} it was stuck only with some seeds, or took too many steps to \
                tell.",
                count(*unfinished, "run")),
        })]
    Recovered { runs: [u64; 2], unfinished: u64, knows_members: bool },
    #[display("{}", match &repeats[..] {
        [] => "After the faults have ended, the group comes to a standstill.".into(),
        all => format!("After the faults have ended, this repeats for {}:\n    {}",
            count(*timeouts, "timeout"), all.join("\n    ")),
    })]
    Stuck { timeouts: u64, repeats: Vec<String> },
    #[display(
        "Assumed: a message that makes a node send or store restarts its only timer. If it \
        does not, let the adapter answer hello with `durations exact`."
    )]
    RestartedTimers,
    #[display("Each run ends {} after its last call, or after {} events. To look further, take \
        `run` with `until`.", ms_text(*_0), grouped(PREFIX_EVENTS.into()))]
    RunLength(u64),
    #[display(
        "Not judged: progress and converges. Only a check without bounds and without `timing` \
        tests whether a group gets stuck."
    )]
    LivenessLeftOut,
    #[display("A traitor is two copies of one member, whose facts are ignored. It sends nothing \
        that a right node would not.{}",
        if *are_too_many { " No protocol tolerates a third of traitors here." } else { "" })]
    LibraryTwins { are_too_many: bool },
    #[display("Assumed: the adapter is deterministic{} ({} audited), and a step is on the disk \
        before its messages leave.",
        if *has_states { " and its `state` omits nothing" } else { "" },
        count(*steps, "step"))]
    Audited { steps: u64, has_states: bool },
    #[display("A proof needs a line `state` in each answer. Without it, a search seldom ends.")]
    UnnamedStates,
    #[display("The run was repeated on fresh nodes, by its history alone.")]
    Confirmed,
    #[display("The adapter says that the library assumes better links than these.")]
    WorseLinks,
    #[display("The library panicked in {}, which stopped that node (for a run: --require \
        no-panic). The first panic: {first}", count(*steps, "distinct step"))]
    Panics { steps: u64, first: String },
    #[display(
        "The search was made again, with a panic stopping only its node. It found no wrong answer."
    )]
    NothingBeyondPanic,
    #[display(
        "The values of `now` were only compared with each other. To test that the library notices \
        which nodes are up, say `now alive p0 p2`."
    )]
    NoViews,
    #[display("The library answers otherwise than in the trace. Of its {}, {}. That is one run: to \
        look for others, check again.",
        count(*events as u64, "event"), match &skipped[..] {
            [] => "none was impossible".into(),
            all => format!("these could not happen: {}",
                each(all, ", ", |at| (at + 1).to_string())),
        })]
    Followed { events: usize, skipped: Vec<usize> },

    // These notes are about the question.
    #[display("The error: it {_0}.")]
    Mutant(String),
    #[display("{name} needs {bound}{}.", each(fewest, "",
        |n| format!(": with f = {f}, that is {n} processes")))]
    OutsideBound { name: &'static str, bound: &'static str, f: u16, fewest: Option<u16> },
    #[display("The faults that {name} is made for: {}.", tolerated.name())]
    WorseFaults { name: &'static str, tolerated: Faults },
    #[display("The timing that {name} is made for: {}.", assumed.name())]
    WeakerTiming { name: &'static str, assumed: Timing },
    #[display("A scripted delay, partition, pause or clock breaks the bounds of synchrony.")]
    BreaksSynchrony,
    #[display("No input was given to {_0}.")]
    NoInput(String),
    #[display("No correct process has an input, so there is nothing to decide.")]
    NoProposer,
    #[display("Links between correct processes are cut for ever, so no progress is promised.")]
    LastingPartition,
    #[display("Beside a traitor, a crash counts as a traitor that falls silent: {_0}.")]
    SilentTraitors(String),
    #[display("This holds if no process fails. To let one crash, add -f 1.")]
    NothingFails,
    #[display(
        "Liveness is judged only where the network settles (GST). Otherwise it need not \
        hold: ask with --timing asynchronous and --require."
    )]
    NeedsGst,
    #[display("Not judged, since not promised here: {}. To judge: --require {}.", _0.join(", "),
        _0.join(","))]
    LeftOut(Vec<&'static str>),
    #[display(
        "No option says what happens, so this example was shown: {_0}. Any option of your own \
        replaces all of these."
    )]
    Example(Box<Question>),
    #[display(
        "The engines were built without optimisation, and are about ten times slower. Put \
        `opt-level = 3` below `[profile.dev.package.\"*\"]` in your Cargo.toml."
    )]
    Unoptimised,

    // These notes are about one run.
    #[display("Replayed: every event is as it was.")]
    Replayed,
    #[display("The run is too long to be drawn or saved.")]
    TooLong,
    #[display(
        "The protocol assumes synchronous rounds, but {_0} messages arrived outside their round."
    )]
    LateMessages(u64),
    #[display("The run was cut off after {}: it may never end.", count(*_0, "event"))]
    Truncated(u64),
    #[display("The run had not ended by {}, and is judged as if it never would. If the protocol \
        needs longer, raise Protocol::recovery_ticks.", ms_text(*_0))]
    GivenUp(u64),
    #[display("The run stopped at {}. Pending liveness requirements were not judged.",
        ms_text(*_0))]
    EndedEarly(u64),
    #[display("there is no message {_0} in this run: p{} sends fewer to p{}, counted from 0",
        _0.from, _0.to)]
    NeverSent(Message),
    #[display("All processes had decided by {}, so a failure at {} changes nothing. Let it happen \
        earlier.", ms_text(*done), ms_text(*first))]
    FaultTooLate { done: u64, first: u64 },
    #[display("All requests were done by {}. To show who serves requests after the last failure, \
        {who} gets a request for {value} at {} (--request chooses another request).",
            ms_text(*done), ms_text(*at))]
    LateRequest { done: u64, who: String, value: String, at: u64 },
    #[display("Nobody leads at the end: {who} led term {term} and crashed at {}.", ms_text(*at))]
    Leaderless { who: String, term: String, at: u64 },
    #[display("{liar} is caught by {by}: it {evidence}.")]
    Caught { liar: String, by: String, evidence: String },
    #[display("{survival}: {}.", requirements.join(", "))]
    Flip { survival: Survival, requirements: Vec<&'static str> },
    #[display("No bit flipped: the process had crashed, or had no bit to flip in that round.")]
    NoFlip,
    #[display("The worst that {_0} can do was searched for, and this is it.")]
    WorstFound(String),
    #[display("No lie of {_0} that breaks a requirement was found in time.")]
    WorstNotFound(String),
    #[display("No lie of {traitors} breaks a requirement (all {} were tried).", grouped(*runs))]
    HarmlessLies { traitors: String, runs: u128 },
    #[display(
        "The worst lie is searched for only if no other fault is given and n is at most {}.",
        SEARCHED_MAX
    )]
    WorstNotSearched,
    #[display("The run shown is an example, with the strategy {}.", _0.word())]
    ExampleOfLies(Strategy),
    #[display("{_0} has no opportunity to lie.")]
    CannotLie(String),

    // These notes are about an exhaustive search.
    #[display("This is a shortest run within the bounds: {}.", count(*_0 as u64, "step"))]
    Shortest(usize),
    #[display(
        "The run has {}, and needs each. There may be a shorter one.",
        count(*_0 as u64, "step")
    )]
    Minimal(usize),
    #[display("The run has {}. There may be a shorter one.", count(*_0 as u64, "step"))]
    Unminimised(usize),
    #[display(
        "A process has too many states between two messages for the saturated search. If it counts \
        restarts or timeouts, give a number in place of any."
    )]
    EndlessClosure,
    #[display("After {}, a cycle of {} can repeat for ever{}. Every message that must arrive does, \
        and every running timer fires.", count(*prefix as u64, "step"), count(*steps as u64,
            "step"),
        each((*shift > 0).then_some(shift), "",
            |step| format!(", with rounds higher by {step} each time")))]
    Cycle { prefix: usize, steps: usize, shift: u32 },
    #[display("With {}, the last decision comes in round {round} at the latest (promised: \
        {promised}).", count(*failures, "failure"))]
    Slowest { failures: u16, round: u16, promised: u16 },
    #[display("Also searched: {}.", groups(_0))]
    AlsoSearched(Vec<Group>),
    #[display("No {} happened in any run, so nothing is proved.", _0.join(" and no "))]
    AbsentFaults(Vec<&'static str>),
    #[display(
        "The protocol declares no lies. Traitors sent {sent}. For a proof, list all lies in \
            `{function}`."
    )]
    UndeclaredLies { sent: &'static str, function: &'static str },
    #[display(
        "After GST a search fires a timer only when no message is in flight. Let the protocol \
        pause before it asks again, or take --timing asynchronous or `quorate sweep`."
    )]
    BlockedTimers,
    #[display("No run reached the bound of --rounds. It applies to the result of Protocol::round.")]
    RoundsUnreached,
    #[display(
        "Twins send only messages that a correct process could send. Another lie may still \
        break a requirement: `--adversary messages` tries them all."
    )]
    Twins,
    #[display(
        "The multicasts of different senders do not affect each other, so each sender was \
        searched alone. --no-reduction searches them together."
    )]
    PerSender,
    #[display(
        "The observations contain timestamps. A search models their order, but not durations."
    )]
    Timestamps,
    #[display("The simulator agrees: no violation in {} within these bounds.", count(*_0,
        "random run"))]
    SimulatorAgrees(u64),
    #[display("A random run has a violation that the search missed: {_0}.")]
    Missed(&'static str),
    #[display("The search was resumed from {}. The time is that of this part alone.", _0.display())]
    Resumed(PathBuf),
    #[display("The search is saved in {}. To continue it: {}", _0.display(), _1.command())]
    Saved(PathBuf, Box<Question>),
    #[display("The search could not be saved in {}: {_1}.", _0.display())]
    SaveFailed(PathBuf, std::io::ErrorKind),
    #[display("The search {_1}, so it was not saved in {}.", _0.display())]
    Unsaved(PathBuf, &'static str),
    #[display(
        "No initial state was found from which both decisions are possible for so long. Give \
        other inputs, or a larger f: a silent process, or the order of timers, must be able to \
        change the decision."
    )]
    NotBivalent,
    #[display(
        "The run was kept undecided for {steps} steps. No pending event waited for more than \
            {wait} of them."
    )]
    Bivalent { steps: usize, wait: usize },
    #[display("From the {} of the run: {}.", if *after > 0 { "end" } else { "beginning" },
        each(results, ", or ", |result| format!("{} in {} steps", result.0, result.1)))]
    Reachable { after: usize, results: Vec<(String, usize)> },

    #[display(
        "Messages and clocks can be of any speed here, so the times give only the order. To let \
         durations count, add --timing synchronous."
    )]
    Untimely,
    #[display(
        "{_0} never was what the condition names. Among what it was: {}",
        each(_1, "; ", String::clone)
    )]
    NeverMatched(&'static str, BTreeSet<String>),
    #[display("{_0} was {_1}, which the condition may or may not mean. Write {_0} = {_1}.")]
    Ambiguous(&'static str, String),
    #[display(
        "Two rules of \"{_0}\" fire in one step, which includes the messages of a process to \
        itself, so their order is not known. Write \"and\" in place of \"then\"."
    )]
    SameStep(&'static str),
    #[display("Before GST a clock can have any speed, so a timer set then may fire early.")]
    EarlyTimers,

    #[display(
        "The requests come in the order given. Without synchrony their times bind no search, so \
        the run has others."
    )]
    RetimedRequests,

    // These notes answer follow-up questions.
    #[display("reached: {}, {how}. To see the run: --require '{name}'", &name[NEVER.len()..])]
    Reached { name: &'static str, how: String, trace: Option<Box<Trace>> },
    #[display("{}: {}. What holds may hold only because of that.",
        if *is_proved { "no run reaches" } else { "not reached" }, &name[NEVER.len()..])]
    Unreached { name: &'static str, is_proved: bool },

    #[display("A request can wait for ever: {_0}. If that is a deadlock, say with is_final where a \
        run may end. To see it: {}", _1.command())]
    Unserved(String, Box<Question>),
    #[display("{} To have that proved, say with is_final where a run may end.",
        if *_0 { "No deadlock was found." } else { "Freedom from deadlock was not checked." })]
    NoFinalStates(bool),
    #[display("Some of what never ran does run within wider bounds, which need more work: {}",
        _0.command())]
    IdleCode(Box<Question>),
    #[display("Also proved: {_0}")]
    VariationProved(Box<Question>),
    #[display("Another setting is proved only if {}: {}", assumed(*_0), _1.command())]
    VariationProvedOnlyIf(Assumption, Box<Question>),

    // These notes are about random runs.
    #[display("The failing run of seed {seed} was minimised: from {} faults and {} requests to {} \
        and {}.", before.0, before.1, after.0, after.1)]
    Minimised { seed: u64, before: (usize, usize), after: (usize, usize) },
    #[display("Only {done} of {all} runs were made.")]
    RunsMade { done: u64, all: u64 },
    #[display("Liveness was not judged in {} that had to be cut off.", count(*_0, "run"))]
    Unsettled(u64),
    #[display("Seeds {} to {} are missing: run part {} again, with the same --results FILE.",
        seeds.start, seeds.end - 1, each(parts, ", ", |part| format!("{part}/{shards}")))]
    SeedsMissing { seeds: std::ops::Range<u64>, parts: Vec<u64>, shards: u64 },
    #[display("{} and {} have the same seeds: they count once.", _0.display(), _1.display())]
    SameSeeds(PathBuf, PathBuf),
    #[display("The protocol terminates only with probability 1. Share of the random runs in which \
        all had decided, by round: {}.",
        each(_0, ", ", |(round, share)| format!("{round}: {share:.1} %")))]
    DecidedByRound(Vec<(u64, f64)>),
    #[display("The random runs include {} of the question, with n = {}, f = {}{}{}.",
        plural(*count as u128, "variation"), span(n), span(f),
        if keys.is_empty() { "" } else { ", and other values of " }, each(keys, ", ",
            String::clone))]
    Variations { count: usize, n: BTreeSet<u16>, f: BTreeSet<u16>, keys: BTreeSet<String> },
    #[display("The run is of a variation of the question: {_0}.")]
    Variation(Box<Question>),
    #[display(
        "The scheduler sees each common coin once a process has asked for it. In every round \
        of the cycle it has an answer to either result. The run shows one sequence of coins."
    )]
    CoinGame,

    // These notes are about a proof for any number of ballots.
    #[display("There is no proof for all {_0}: {_1}.")]
    NoBallotProof(&'static str, String),
    #[display("The proof could not be widened: {_0}.")]
    NoWiderProof(String),
    #[display("Not judged, since no proof for all {_0} covers it: {}. To judge it within bounds, \
        leave out --rounds.", _1.join(", "))]
    BeyondBallots(&'static str, Vec<&'static str>),
    #[display(
        "The protocol states a lemma that the proof does not need, and cannot confirm: {_0}."
    )]
    FalseLemma(&'static str),
    #[display("The proof has {} of states between two ballots. {} with up to {} stayed \
        within them.",
        count(*cuts, "set"), count(*runs, "random run"), count(*ballots as u64, "ballot"))]
    BallotsTested { cuts: u64, runs: u64, ballots: usize },

    // These notes are about a proof for every n and f.
    #[display("It is also proved for {sizes}{}: {}", except_for(except), question.command())]
    AlsoProved { sizes: Sizes, except: Vec<&'static str>, question: Box<Question> },
    #[display("Another size may break: there is no proof for {_0}. See {}", _1.command())]
    OtherSizeMayBreak(Sizes, Box<Question>),
    #[display(
        "{_0} formulas of the form (an + bf + c)/d were tried. A process needs at least that many \
            votes."
    )]
    Formulas(usize),
    #[display(
        "This is no proof of the protocol, whose ballots are unbounded. Check one size with -n \
            and -f."
    )]
    OnlyQuorums,
    #[display("A separate verifier has checked the {} of this proof.", count(*_0 as u64,
        "refutation"))]
    Verified(usize),
    #[display(
        "No bound n >= af + b with small a and b is proved, so the protocol's own was tried."
    )]
    NoWeakestBound,
    #[display("No bound is weaker: a group needs n > f.")]
    NoWeakerBound,
    #[display("With one process fewer, n = {} and f = {}, {name} is violated: {because}.",
        group.n, group.f)]
    Tight { group: Group, name: &'static str, because: String },
    #[display("The proof fails just outside this bound, but no run was found there.")]
    NotShownTight,
    #[display("Neither a proof nor a run was found for {}.", groups(_0))]
    OpenSizes(Vec<Group>),
    #[display("This is the smallest size that breaks{}.", each(_0, "",
        |sizes| format!(": it is proved for {sizes}")))]
    SmallestSize(Option<Sizes>),
    #[display("A proof that fails is no violation: the method is not complete.")]
    Incomplete,
    #[display("Not written, since there is no proof: {}.", _0.display())]
    NoCertificate(PathBuf),
    #[display("wrote {}", _0.display())]
    Wrote(PathBuf),
}

/// Where a requirement survives the flipped bits of some processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Display)]
pub enum Survival {
    #[display("Survives the flipped bit, even at {_0}, which was hit")]
    Everywhere(String),
    #[display("Survives only if {_0}, which was hit, counts as faulty")]
    Elsewhere(String),
    #[display("Does not survive the flipped bit")]
    Nowhere,
}

impl Note {
    /// Returns true if the note tells how the engines worked, and not what the answer means.
    pub fn is_detail(&self) -> bool {
        matches!(
            self,
            Self::Shortest(_)
                | Self::Minimal(_)
                | Self::Unminimised(_)
                | Self::PerSender
                | Self::BallotsTested { .. }
                | Self::SimulatorAgrees(_)
                | Self::Minimised { .. }
                | Self::Variations { .. }
                | Self::VariationProved(_)
        )
    }

    /// Returns true if the note says why the protocol may break, and so belongs beside the outcome.
    pub fn is_cause(&self) -> bool {
        matches!(
            self,
            Self::Mutant(_)
                | Self::OutsideBound { .. }
                | Self::WorseFaults { .. }
                | Self::WeakerTiming { .. }
                | Self::BreaksSynchrony
                | Self::NoInput(_)
                | Self::NoProposer
                | Self::LastingPartition
                | Self::SilentTraitors(_)
                | Self::NothingFails
                | Self::WorstNotSearched
                | Self::Audited { .. }
                | Self::Unexercised(_)
                | Self::NoViews
                | Self::Stuck { .. }
                | Self::LibraryTwins { .. }
                | Self::RunLength(_)
                | Self::LivenessLeftOut
                | Self::Followed { .. }
                | Self::UnnamedStates
                | Self::WorseLinks
                | Self::Reached { .. }
                | Self::Unreached { .. }
                | Self::Ambiguous(..)
                | Self::SameStep(_)
        )
    }

    pub(crate) fn undeclared_lies(experiment: &Experiment) -> Self {
        let sent = match experiment.descriptor.signed {
            true => "only what they could sign as honest processes",
            false => "what honest processes send in a sample of runs, with any value",
        };
        Self::UndeclaredLies {
            sent,
            function: if experiment.descriptor.in_rounds {
                "Rounds::lies"
            } else {
                "Protocol::lies"
            },
        }
    }
}

pub(crate) fn except_for(names: &[&str]) -> String {
    if names.is_empty() { String::new() } else { format!(", except for {}", names.join(", ")) }
}

fn seen(coverage: &Coverage) -> String {
    let Coverage { last_round, keys, last_index, member_sets, changing_facts, .. } = coverage;
    let kinds = |label: &str, all: &BTreeSet<String>| {
        let more = if all.len() > 12 { ", …" } else { "" };
        let first = each(all.iter().take(12), ", ", String::clone);
        (!all.is_empty()).then(|| format!("{label}: {first}{more}"))
    };
    let facts = each(keys.iter().take(8), "; ", |(kind, keys)| match &**kind {
        "leader" => format!("leaders elected in {}", count(*keys, "round")),
        "log" => format!("up to {} committed", count(*keys, "command")),
        _ => format!("{} `{kind}`", count(*keys, "key")),
    });
    let parts = [
        (*last_round > 0).then(|| format!("rounds up to {last_round}")),
        Some(if keys.is_empty() { "no line `agree`".into() } else { facts }),
        (*last_index > 0 && !keys.contains_key("log"))
            .then(|| format!("logs applied up to index {last_index}")),
        (*member_sets > 1).then(|| format!("{member_sets} sets of members")),
        (*changing_facts > 0)
            .then(|| format!("{} of `now`", count(*changing_facts as u64, "value"))),
        coverage.reads.1.then(|| "reads answered".into()),
        coverage.has_unsynced.then(|| "data that is not synced".into()),
        kinds("messages", &coverage.messages),
        kinds("timers", &coverage.timers),
        kinds("tasks", &coverage.tasks),
        coverage.panics.is_none().then(|| "no panic".into()),
    ];
    each(parts.into_iter().flatten(), "; ", |part| part)
}

fn groups(all: &[Group]) -> String {
    let more = if all.len() > 4 { format!("; and {} more", all.len() - 4) } else { String::new() };
    each(all.iter().take(4), "; ", |group| format!("n = {}, f = {}", group.n, group.f)) + &more
}

fn span(all: &BTreeSet<u16>) -> String {
    each(BTreeSet::from_iter(all.first().into_iter().chain(all.last())), " to ", u16::to_string)
}
