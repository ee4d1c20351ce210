//! Notes: the facts about a verdict that its outcomes do not state.
//!
//! A note has up to two parts. Its *statement* is what the note displays as, and is true wherever
//! the verdict is shown. Its [advice](Note::advice) says what to type next, so a front end without
//! a command line, such as the lab, leaves it out.
//!
//! A clean verdict has room for only a few notes. [`Note::weight`] says which of them come first.
//!
//! Terms:
//! - A verdict is *clean* if its outcome is "proved", "no violation" or, for a single run, "holds".
//! - A *library* is third-party code behind an adapter, whose answers have lines such as those
//!   below. Its `Coverage` sums them up.
//! - `agree KEY TEXT` is a fact that no node may contradict. `keys` counts such keys by their kind:
//!   `leader` has one for each round with a leader, and `log` one for each committed command.
//! - `reach N` says that a node has applied its log up to N, and `last_index` is the highest N.
//! - `now KEY TEXT` is a fact that may change, and `changing_facts` counts the different ones.
//! - `members` lists the voters, and `member_sets` counts the different lists.
//! - `reads` says whether some read has begun, and whether some has ended.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of an
//!   honest one.

// The statement of a variant explains it.
#![allow(missing_docs)]

use std::collections::BTreeSet;
use std::path::PathBuf;

use derive_more::Display;
use quorate_adapter::Coverage;
use quorate_fuzzer::{PREFIX_EVENTS, RECOVERY_DURATIONS};
use quorate_kernel::{Faults, Group, Timing};
use quorate_threshold::theorem::Sizes;
use quorate_trace::Trace;
use quorate_trace::text::{grouped, ms_text};

use crate::experiment::{Experiment, NEVER};
use crate::phrase::{abridged, count, each};
use crate::question::{Keyword, Question, SEARCHED_MAX};
use crate::script::{Message, Strategy};

/// The most groups that a note lists.
const GROUPS_SHOWN: usize = 4;

/// The columns of a note, which is indented.
const NOTE_WIDTH: usize = 96;
/// The most kinds of messages, timers or tasks of a library that a note lists.
const KINDS_SHOWN: usize = 12;
/// The most kinds of facts of a library that a note lists.
const FACTS_SHOWN: usize = 8;

/// A fact about a verdict. Code matches on the variant. For people, it displays as its statement,
/// and [`with_advice`](Self::with_advice) adds what to do about it.
#[derive(Clone, Debug, Display)]
#[non_exhaustive]
pub enum Note {
    // These notes are about a library behind an adapter.
    #[display("Seen in {} of the library: {}.", count(_0.steps, "distinct step"), seen(_0))]
    Coverage(Coverage),
    #[display("Never seen in any run: {}.", _0.join("; "))]
    Unexercised(Vec<String>),
    #[display("{}", recoveries(*runs, *unfinished, *knows_members, *seconds))]
    Recovered { runs: [u64; 2], unfinished: u64, knows_members: bool, seconds: u64 },
    #[display("{}", time_to_recover(*_0))]
    RecoveryBound(u64),
    #[display("{}", standstill(*timeouts, repeats))]
    Stuck { timeouts: u64, repeats: Vec<String> },
    #[display(
        "Assumed: if a message makes a node send or store something, the node restarts its only \
        timer. If that is wrong, add the line `durations exact` to the adapter's first reply."
    )]
    RestartedTimers,
    #[display("Each run ends {} after its last call, or after {} events.", ms_text(*_0),
        grouped(PREFIX_EVENTS.into()))]
    RunLength(u64),
    #[display("Liveness (progress, converges) was not checked, so the cluster may get stuck.")]
    LivenessLeftOut,
    #[display(
        "Progress was not checked, so the lock may stay taken for ever. Its holds name no end, so \
        it may be meant to."
    )]
    LockMayWedge,
    #[display("Assumed: a former holder that sends nothing more has given up on purpose. In {}, \
        nobody took a key again for that reason.", count(*_0, "run"))]
    SilentHolders(u64),
    #[display("A Byzantine node is modelled as two copies of a correct one, so it can equivocate \
        but not forge.{}",
        if *are_too_many { " No protocol tolerates a third of Byzantine nodes here." } else { "" })]
    LibraryTwins { are_too_many: bool },
    #[display(
        "Assumed: the adapter (the program that runs your library) is deterministic{} (tested on \
        {}).",
        if *has_states { " and its `state` omits nothing" } else { "" }, count(*steps, "step"))]
    Audited { steps: u64, has_states: bool },
    #[display(
        "Assumed: a node saves to its disk before it sends the messages of the same step, so a \
        vote that is sent before it is saved is not found."
    )]
    SavesBeforeSending,
    #[display(
        "For a proof, each reply of the adapter needs a line `state ...` with the node's whole \
        state, so that the search can recognise a state that it has already visited."
    )]
    UnnamedStates,
    #[display("The counterexample was confirmed by running it again on fresh nodes.")]
    Confirmed,
    #[display(
        "The library assumes better links than this check has, so a violation may not be a bug."
    )]
    WorseLinks,
    #[display("The library panicked in {}, which stopped that node. The first panic: {first}",
        count(*steps, "distinct step"))]
    Panics { steps: u64, first: String },
    #[display(
        "A second search treated each panic as a crash of that node. It found no wrong answer."
    )]
    NothingBeyondPanic,
    #[display(
        "The values of `now` were only compared with each other. To test that the library notices \
        which nodes are up, let the adapter say `now alive p0 p2`."
    )]
    NoViews,
    #[display("The library behaves differently now than when the trace was saved. Of the trace's \
        {}, {}. A replay is only one run, so repeat the full check to learn whether the bug is \
        gone.",
        count(*events as u64, "event"), skipped_events(skipped))]
    Followed { events: usize, skipped: Vec<usize> },
    #[display(
        "The library behaves differently now than when the trace was saved. It got the same calls, \
        faults and delays. A replay is only one run, so repeat the full check."
    )]
    SameTimes,
    #[display("In this model, the clocks of two nodes may run apart without any bound.")]
    ClocksRunApart,

    // These notes are about the question.
    #[display("The bug: it {_0}.")]
    Mutant(String),
    #[display("{name} needs {bound}{}.", each(fewest, "",
        |n| format!(": with f = {f}, that is {n} processes")))]
    OutsideBound { name: &'static str, bound: &'static str, f: u16, fewest: Option<u16> },
    #[display("{name} is designed for milder faults than these: {}.", tolerated.name())]
    WorseFaults { name: &'static str, tolerated: Faults },
    #[display(
        "If the bug changes the threshold {_0}, the given value takes the place of the bug's own."
    )]
    ThresholdOverBug(&'static str),
    #[display("{name} is designed for stricter timing than this: {}.", assumed.name())]
    WeakerTiming { name: &'static str, assumed: Timing },
    #[display(
        "A scripted delay, partition, pause or clock breaks synchrony, so a violation may not be a \
        bug."
    )]
    BreaksSynchrony,
    #[display("No input was given to {_0}.")]
    NoInput(String),
    #[display("No correct process has an input, so there is nothing to decide.")]
    NoProposer,
    #[display("Links between correct processes are cut for ever, so no progress is promised.")]
    LastingPartition,
    #[display(
        "Every random choice has the same result in this run, but progress is promised only if \
        they are random."
    )]
    FixedChoices,
    #[display("With a traitor, a crash counts as a traitor that falls silent: {_0}.")]
    SilentTraitors(String),
    #[display("This result covers only runs in which no process fails.")]
    NothingFails,
    #[display("Liveness was checked only in runs where the network eventually becomes timely.")]
    NeedsGst,
    #[display("Not checked, because not promised in this model: {}.", _0.join(", "))]
    LeftOut(Vec<&'static str>),
    #[display("{name} can {} if a process {}.",
        if *requirement == "termination" { "block".into() } else {
            format!("violate {requirement}") },
        if *faults == Faults::Crash { "crashes" } else { "is faulty" })]
    KnownLimit { name: &'static str, requirement: &'static str, faults: Faults },
    #[display(
        "You gave no faults or other options, so this run is the protocol's built-in example."
    )]
    Example(Box<Question>),
    #[display("This build is unoptimised, and about ten times slower.")]
    Unoptimised,

    // These notes are about one run.
    #[display("Replayed: every event is as it was.")]
    Replayed,
    #[display(
        "The run has too many events to be drawn or saved. To see its beginning, use `quorate run` \
        with an earlier --until."
    )]
    TooLong,
    #[display(
        "The protocol assumes synchronous rounds, but {_0} messages arrived outside their round."
    )]
    LateMessages(u64),
    #[display(
        "The run was cut off after {}: it may never end. Look for messages that answer each \
        other for ever.", count(*_0, "event"))]
    Truncated(u64),
    #[display("The run had not ended by {}, and is judged as if it never would.", ms_text(*_0))]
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
        {who} gets a request for {value} at {}.", ms_text(*done), ms_text(*at))]
    LateRequest { done: u64, who: String, value: String, at: u64 },
    #[display("Nobody leads at the end: {who} led term {term} and crashed at {}.", ms_text(*at))]
    Leaderless { who: String, term: String, at: u64 },
    #[display("{liar} is caught by {by}: it {evidence}.")]
    Caught { liar: String, by: String, evidence: String },
    #[display("{survival}: {}.", requirements.join(", "))]
    Flip { survival: Survival, requirements: Vec<&'static str> },
    #[display(
        "No bit flipped, although the script asks for a flip: the process had crashed, or had no \
        bit to flip in that round."
    )]
    NoFlip,
    #[display("The lies of {_0} in this run were found by a search for the most harmful ones.")]
    WorstFound(String),
    #[display(
        "The search for a lie of {_0} that breaks a requirement was stopped before it found \
        one. Such a lie may still exist."
    )]
    WorstNotFound(String),
    #[display("No lie of {traitors} breaks a requirement (all {} were tried).", grouped(*runs))]
    HarmlessLies { traitors: String, runs: u128 },
    #[display(
        "The worst lie is searched for only if no other fault is given and n is at most {}. So a \
        traitor may be able to do more harm than this run shows.",
        SEARCHED_MAX
    )]
    WorstNotSearched,
    #[display(
        "The run shown is an example, in which the traitors lie by the strategy {}.", _0.word())]
    ExampleOfLies(Strategy),
    #[display("{_0} has no opportunity to lie.")]
    CannotLie(String),

    // These notes are about an exhaustive search.
    #[display("This is a shortest run within the bounds: {}.", count(*_0 as u64, "step"))]
    Shortest(usize),
    #[display("The run has {}, none of which can be left out. There may be a shorter one.",
        count(*_0 as u64, "step"))]
    Minimal(usize),
    #[display("The run has {}. There may be a shorter one.", count(*_0 as u64, "step"))]
    Unminimised(usize),
    #[display(
        "A process has too many states between two messages, perhaps because it counts its \
        restarts or timeouts. If so, bound those with a number in place of any, as in \
        --max-restarts 1."
    )]
    EndlessClosure,
    #[display("After {}, a cycle of {} can repeat for ever{}. The cycle is fair: every message \
        that must arrive does, and every running timer fires.",
        count(*prefix as u64, "step"), count(*steps as u64, "step"),
        if *shift > 0 { format!(", with rounds higher by {shift} each time") } else {
            String::new() })]
    Cycle { prefix: usize, steps: usize, shift: u32 },
    #[display("With {}, the last decision comes in round {round} at the latest (promised: \
        {promised}).", count(*failures, "failure"))]
    Slowest { failures: u16, round: u16, promised: u16 },
    #[display("Also searched: {}.", groups(_0))]
    AlsoSearched(Vec<Group>),
    #[display("No {} happened in any run, so nothing is proved.", _0.join(" and no "))]
    AbsentFaults(Vec<&'static str>),
    #[display(
        "The protocol declares no lies, so traitors sent {sent}. For a proof, list all lies in \
        `{function}`."
    )]
    UndeclaredLies { sent: &'static str, function: &'static str },
    #[display(
        "The processes can exchange messages for ever without a pause, while a timer is running. \
        The search fires a timer only when no message is in flight, so it cannot tell what that \
        timer would do, and proves nothing. Let a process wait for a timer before it sends again."
    )]
    BlockedTimers,
    #[display(
        "No run reached the bound on rounds, so the bound had no effect. If the protocol has \
        rounds, return the current one from Protocol::round, or in Python keep it in self.round."
    )]
    RoundsUnreached,
    #[display(
        "A traitor ran as two copies of a correct process (twins), so some lies were not tried."
    )]
    Twins,
    #[display(
        "The multicasts of different senders do not affect each other, so each sender was \
        searched alone."
    )]
    PerSender,
    #[display(
        "The requirements read the times of events. A search tries every order of the events, \
        but not every duration between them, so it may not see that a deadline is missed."
    )]
    Timestamps,
    #[display("The simulator agrees: no violation in {} within these bounds.",
        count(*_0, "random run"))]
    SimulatorAgrees(u64),
    #[display("A random run has a violation that the search missed: {_0}.")]
    Missed(&'static str),
    #[display("The search was resumed from {}. The time shown excludes the earlier work.",
        _0.display())]
    Resumed(PathBuf),
    #[display("The protocol or Quorate has changed since {} was saved, so the search began \
        again.",
        _0.display())]
    Redone(PathBuf),
    #[display("The search is saved in {}.", _0.display())]
    Saved(PathBuf, Box<Question>),
    #[display("The search could not be saved in {}: {_1}.", _0.display())]
    SaveFailed(PathBuf, std::io::ErrorKind),
    #[display("The search {_1}, so it was not saved in {}.", _0.display())]
    Unsaved(PathBuf, &'static str),
    #[display(
        "No initial state was found from which both decisions stay possible for that many steps. \
        Give other inputs, or a larger f: a silent process, or the order of timers, must be able \
        to change the decision."
    )]
    NotBivalent,
    #[display(
        "The run was kept undecided for {steps} steps. No pending event waited for more than \
        {wait} of them."
    )]
    Bivalent { steps: usize, wait: usize },
    #[display("From the {} of this run, these decisions are still possible: {}.",
        if *after > 0 { "end" } else { "beginning" },
        each(results, ", or ", |(result, steps)| format!("{result} in {steps} steps")))]
    Reachable { after: usize, results: Vec<(String, usize)> },
    #[display("Messages and clocks can be of any speed here, so the times give only the order.")]
    Untimely,
    #[display(
        "{_0} never had the value that the condition names. Some values that it had: {}",
        each(_1, "; ", String::clone)
    )]
    NeverMatched(&'static str, BTreeSet<String>),
    #[display("The condition names {word}, but the code has no such word{hint}")]
    UnknownWord { word: String, hint: String },
    #[display("The condition names {_0}, which is no whole record of the code, and in no run.")]
    UnknownName(String),
    #[display("The condition names {word}, but the code never assigns that to {field}.")]
    UnassignedWord { word: String, field: &'static str },
    #[display("The condition compares {_0} with data of another type than it has in any run.")]
    OtherForm(&'static str),
    #[display("No process that the condition is about has the attributes of `{_0}`.")]
    NoHolder(&'static str),
    #[display(
        "In one run {_0} was {_1}, and it is unclear whether your condition is meant to match that \
        value. To match it, write {_0} = {_1}."
    )]
    Ambiguous(&'static str, String),
    #[display(
        "Your condition \"{_0}\" asks in which order two rules of the protocol fire. But both \
        fire within one step of a process, where no order is recorded. Write \"and\" in place \
        of \"then\"."
    )]
    SameStep(&'static str),
    #[display(
        "Until the network becomes timely (GST), a clock can have any speed, so a timer may fire \
        early."
    )]
    EarlyTimers,
    #[display(
        "The requests come in the order given, but at other times, because only a synchronous \
        search keeps to given times."
    )]
    RetimedRequests,

    // These notes answer follow-up questions.
    #[display("reached: {}, {how}.", &name[NEVER.len()..])]
    Reached { name: &'static str, how: String, trace: Option<Box<Trace>> },
    #[display("{}: {}. The requirements may hold only because this never happens.",
        if *is_proved { "no run reaches" } else { "not reached" }, &name[NEVER.len()..])]
    Unreached { name: &'static str, is_proved: bool },
    #[display(
        "A request can wait for ever: {_0}. If that is a deadlock, define is_final to say \
        which end states are acceptable."
    )]
    Unserved(String, Box<Question>),
    #[display("{} Define is_final to say which end states are acceptable.",
        if *_0 { "No deadlock was found, but that is no proof." } else {
            "Deadlocks were not checked." })]
    NoFinalStates(bool),
    #[display("Some code was not exercised only because of the bounds.")]
    IdleCode(Box<Question>),
    #[display("For a smaller case, {claim}.")]
    SmallerCaseProved { claim: String, question: Box<Question> },
    #[display("Also proved: {_0}")]
    VariationProved(Box<Question>),
    #[display("The verdict does not cover every value that is listed for a parameter.")]
    SettingUnproved(Box<Question>),

    // These notes are about random runs.
    #[display("The failing run of seed {seed} was minimised: from {} faults and {} requests to {} \
        and {}.", before.0, before.1, after.0, after.1)]
    Minimised { seed: u64, before: (usize, usize), after: (usize, usize) },
    #[display("Only {done} of {all} runs were made.")]
    RunsMade { done: u64, all: u64 },
    #[display("Liveness was not judged in {} that had to be cut off.", count(*_0, "run"))]
    Unsettled(u64),
    #[display("Seeds {} to {} are missing.", seeds.start, seeds.end - 1)]
    SeedsMissing { seeds: std::ops::Range<u64>, parts: Vec<u64>, shards: u64 },
    #[display("{} and {} have the same seeds: they count once.", _0.display(), _1.display())]
    SameSeeds(PathBuf, PathBuf),
    #[display("The protocol terminates only with probability 1. Share of the random runs in which \
        all processes had decided, by round: {}.",
        each(_0, ", ", |(round, share)| format!("{round}: {share:.1} %")))]
    DecidedByRound(Vec<(u64, f64)>),
    #[display("The random runs also covered {}, with n = {}, f = {}{}{}.",
        self::count(*count as u64, "other configuration"), span(n), span(f),
        if keys.is_empty() { "" } else { ", and other values of " },
        each(keys, ", ", String::clone))]
    Variations { count: usize, n: BTreeSet<u16>, f: BTreeSet<u16>, keys: BTreeSet<String> },
    #[display("The counterexample was found in another configuration than the one asked for.")]
    Variation(Box<Question>),
    #[display(
        "An adversary that orders the messages sees each shared random bit (common coin) once any \
        process asks for it, and can then prevent a decision whatever the bit is. So the processes \
        may never decide. The run shows this for one sequence of bits."
    )]
    CoinGame,

    // These notes are about a proof for any number of ballots.
    #[display("{}", with_first_line_wrapped(&format!("There is no proof for all {_0}: {_1}.")))]
    NoBallotProof(&'static str, String),
    #[display(
        "{}",
        with_first_line_wrapped(&format!("There is no proof of {name} for all {ballots}: {why}."))
    )]
    NoProofOfRequirement { ballots: &'static str, name: &'static str, why: String },
    #[display(
        "{}",
        with_first_line_wrapped(&format!("The proof could not be made more general: {_0}."))
    )]
    NoWiderProof(String),
    #[display("{}", with_first_line_wrapped(&turns(ballots, *ballots_max)))]
    Turns { ballots: &'static str, ballots_max: Option<u8> },
    #[display("{}", with_first_line_wrapped(&rotation(first_leader)))]
    Rotation { first_leader: String },
    #[display(
        "The protocol states a lemma that the proof does not need, and cannot confirm: {_0}."
    )]
    FalseLemma(&'static str),
    #[display(
        "The proof lists all states that can occur between two ballots, in {}. As a test of that \
        list, {} with up to {} had no other state.",
        count(*cuts, "set"), count(*runs, "random run"), count(*ballots as u64, "ballot"))]
    BallotsTested { cuts: u64, runs: u64, ballots: usize },

    // These notes are about a proof for every n and f.
    #[display("It is also proved for {sizes}{}.", except_for(except))]
    AlsoProved { sizes: Sizes, except: Vec<&'static str> },
    #[display(
        "The theorem for {_0} holds, but does not count, because no run that was tried could have \
        violated it. Check that some process decides, or applies a command."
    )]
    UnexercisedTheorem(Sizes),
    #[display("{}", partly_proved(sizes, names))]
    PartlyProved { sizes: Sizes, names: Vec<&'static str> },
    #[display("Other values of n and f may fail: there is no proof for {_0}.")]
    OtherSizeMayBreak(Sizes, Box<Question>),
    #[display(
        "{_0} thresholds of the form (an + bf + c)/d, such as (n + 1)/2, were tried, each as the \
        least number of votes."
    )]
    Formulas(usize),
    #[display(
        "Only this is proved for every n and f: any two quorums share a process. The protocol \
        itself is not, because its handlers tell processes apart."
    )]
    OnlyQuorums,
    #[display("The proof for all n is about fixed members, and runs with writes alone.")]
    FixedMembers,
    #[display("A separate verifier has checked the {} of this proof.", count(*_0 as u64, "case"))]
    Verified(usize),
    #[display(
        "A separate verifier has checked the {} of this proof, and its {}.",
        count(*states as u64, "state"), count(*rules as u64, "step")
    )]
    VerifiedRules { states: usize, rules: usize },
    #[display("{}", with_first_line_wrapped(&format!(
        "There is no proof{} for all sizes: {why}.",
        if names.is_empty() { String::new() } else { format!(" of {}", names.join(", ")) }
    )))]
    NoProofOfSizes { names: Vec<String>, why: String },
    #[display(
        "{}",
        with_first_line_wrapped(
            "After any faults, a process with an input decides once the network has settled, at \
        most f processes are down, and only its own timers fire, each after all messages have \
        arrived."
        )
    )]
    TurnsOfAllSizes,
    #[display("Termination is not promised, and is violated {_0}.")]
    Stalls(String),
    #[display(
        "No bound on n such as n > 2f or n > 3f could be proved to suffice, so the protocol's \
        own bound was tried."
    )]
    NoWeakestBound,
    #[display("No bound is weaker: a group needs n > f.")]
    NoWeakerBound,
    #[display("With one process fewer, n = {} and f = {}, {name} is violated: {because}.",
        group.n, group.f)]
    Tight { group: Group, name: &'static str, because: String },
    #[display(
        "With fewer processes than this bound on n allows, the proof fails, but no \
        counterexample was found. So the protocol may be correct there too."
    )]
    NotShownTight,
    #[display("Neither a proof nor a counterexample was found for {}.", groups(_0))]
    OpenSizes(Vec<Group>),
    #[display("This is the smallest size that breaks{}.", each(_0, "",
        |sizes| format!(": it is proved for {sizes}")))]
    SmallestSize(Option<Sizes>),
    #[display("The protocol may still be correct, because this method cannot prove everything.")]
    Incomplete,
    #[display("Not written, since there is no proof: {}.", _0.display())]
    NoCertificate(PathBuf),
    #[display("The proof of termination has no certificate. Only one of safety has.")]
    NoCertificateOfTermination,
    #[display("wrote {}", _0.display())]
    Wrote(PathBuf),
}

/// Where a requirement survives the flipped bits of some processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Display)]
pub enum Survival {
    #[display("Survives the flipped bit, even at {_0}, whose bit was flipped")]
    Everywhere(String),
    #[display("Survives only if {_0}, whose bit was flipped, counts as faulty")]
    Elsewhere(String),
    #[display("Does not survive the flipped bit")]
    Nowhere,
}

/// How much a note matters to the reader of a clean verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Weight {
    /// The note could change the reader's decision, so it is always shown.
    Caveat,
    /// The note names requirements that nobody has promised or asked for. If the verdict has no
    /// room for it, the last line mentions it.
    Unasked,
    /// The note is useful, and is shown if there is room.
    Remark,
    /// The note is shown only on request.
    Background,
}

impl Note {
    /// Returns what a user of the command line can do about the note, if anything.
    pub fn advice(&self) -> Option<String> {
        Some(match self {
            Self::RunLength(_) => "To look further, use `quorate run` with --until.".into(),
            Self::LivenessLeftOut => {
                "To check it, use `check` without bounds and without --timing synchronous.".into()
            }
            Self::LockMayWedge => "If it has a lease, add --require progress.".into(),
            Self::RecoveryBound(seconds) => {
                format!("If it needs longer, add --set recovery={}.", 5 * seconds)
            }
            Self::SavesBeforeSending => {
                "To test that, make each write a task (in Go, call host.Await).".into()
            }
            Self::ClocksRunApart => "If they must keep step, add --timing partial.".into(),
            Self::Panics { .. } => "(To see a run, add --require no-panic.)".into(),
            Self::NothingFails => "To let one crash, add -f 1.".into(),
            Self::NeedsGst => {
                "For other runs, add --timing asynchronous and name it with --require.".into()
            }
            Self::LeftOut(names) => format!("To check anyway, add --require {}.", names.join(",")),
            Self::KnownLimit { requirement, .. } => {
                format!("To see how, add --require {requirement}.")
            }
            Self::Example(example) => {
                format!("Any option of your own replaces all of its options: {example}")
            }
            Self::Unoptimised => {
                "Put `opt-level = 3` below `[profile.dev.package.\"*\"]` in your Cargo.toml.".into()
            }
            Self::GivenUp(_) => {
                "If the protocol needs longer, raise Protocol::recovery_ticks.".into()
            }
            Self::LateRequest { .. } => "To choose another request, add --request.".into(),
            Self::BlockedTimers => "Or use --timing asynchronous, or `quorate sweep`.".into(),
            Self::Twins => "To try them all, use --adversary messages.".into(),
            Self::PerSender => "To search them together, add --no-reduction.".into(),
            Self::Saved(_, again) => format!("To continue it: {}", again.command()),
            Self::Untimely => "To let durations count, add --timing synchronous.".into(),
            Self::Reached { name, .. } => format!("To see the run: --require '{name}'"),
            Self::IdleCode(wider) => {
                format!("This slower check covers more of it: {}", wider.command())
            }
            Self::SeedsMissing { parts, shards, .. } => {
                let parts = each(parts, ", ", |part| format!("{part}/{shards}"));
                format!("Run shard {parts} again, with the same --results FILE.")
            }
            Self::Variation(question) => format!("Its options: {question}"),
            Self::Stalls(_) => "To see how, add --require termination.".into(),
            Self::OnlyQuorums => "To check the protocol for one size, use -n and -f.".into(),
            Self::Unserved(_, question)
            | Self::SmallerCaseProved { question, .. }
            | Self::SettingUnproved(question)
            | Self::OtherSizeMayBreak(_, question) => format!("See: {}", question.command()),
            _ => return None,
        })
    }

    /// Returns the statement and the advice as one text.
    pub fn with_advice(&self) -> String {
        match self.advice() {
            Some(advice) => format!("{self} {advice}"),
            None => self.to_string(),
        }
    }

    /// Returns how much the note matters beside a clean verdict.
    pub fn weight(&self) -> Weight {
        match self {
            Self::Unexercised(_)
            | Self::NoViews
            | Self::RunLength(_)
            | Self::LivenessLeftOut
            | Self::LockMayWedge
            | Self::SilentHolders(_)
            | Self::LibraryTwins { .. }
            | Self::Twins
            | Self::UndeclaredLies { .. }
            | Self::ThresholdOverBug(_)
            | Self::RestartedTimers
            | Self::Audited { has_states: true, .. }
            | Self::SavesBeforeSending
            | Self::Panics { .. }
            | Self::OutsideBound { .. }
            | Self::WorseFaults { .. }
            | Self::WorseLinks
            | Self::NothingFails
            | Self::AbsentFaults(_)
            | Self::KnownLimit { .. }
            | Self::LateMessages(_)
            | Self::BlockedTimers
            | Self::Timestamps
            | Self::Missed(_)
            | Self::NeverMatched(..)
            | Self::Ambiguous(..)
            | Self::SameStep(_)
            | Self::Unreached { .. }
            | Self::Unserved(..)
            | Self::NoFinalStates(_)
            | Self::Stalls(_)
            | Self::RunsMade { .. }
            | Self::SeedsMissing { .. }
            | Self::SameSeeds(..)
            | Self::Unsettled(_)
            | Self::FalseLemma(_)
            | Self::OtherSizeMayBreak(..)
            | Self::OnlyQuorums
            | Self::FixedMembers
            | Self::UnexercisedTheorem(_)
            | Self::PartlyProved { .. }
            | Self::NoProofOfSizes { .. }
            | Self::SaveFailed(..)
            | Self::NoCertificate(_)
            | Self::NoCertificateOfTermination => Weight::Caveat,

            Self::LeftOut(_) => Weight::Unasked,

            Self::Coverage(_)
            | Self::Recovered { .. }
            | Self::NeedsGst
            | Self::Turns { .. }
            | Self::TurnsOfAllSizes
            | Self::AlsoSearched(_)
            | Self::Slowest { .. }
            | Self::IdleCode(_)
            | Self::DecidedByRound(_) => Weight::Background,
            _ if self.is_detail() => Weight::Background,
            _ => Weight::Remark,
        }
    }

    /// Returns true if the note says why a prover has no proof.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::NoBallotProof(..)
                | Self::NoProofOfRequirement { .. }
                | Self::NoProofOfSizes { .. }
        )
    }

    /// Returns true if the note tells how the engines worked, and not what the answer means.
    pub fn is_detail(&self) -> bool {
        matches!(
            self,
            Self::Shortest(_)
                | Self::Minimal(_)
                | Self::Unminimised(_)
                | Self::PerSender
                | Self::BallotsTested { .. }
                | Self::VerifiedRules { .. }
                | Self::SimulatorAgrees(_)
                | Self::Minimised { .. }
                | Self::Variations { .. }
                | Self::VariationProved(_)
                | Self::SettingUnproved(_)
        )
    }

    /// Returns true if the note says why the protocol may break. Such a note is printed directly
    /// below the outcome, and the others follow the picture of the run.
    pub fn is_cause(&self) -> bool {
        matches!(
            self,
            Self::Mutant(_)
                | Self::ThresholdOverBug(_)
                | Self::OutsideBound { .. }
                | Self::WorseFaults { .. }
                | Self::WeakerTiming { .. }
                | Self::BreaksSynchrony
                | Self::NoInput(_)
                | Self::NoProposer
                | Self::LastingPartition
                | Self::FixedChoices
                | Self::UnknownWord { .. }
                | Self::UnknownName(_)
                | Self::UnassignedWord { .. }
                | Self::OtherForm(_)
                | Self::NoHolder(_)
                | Self::SilentTraitors(_)
                | Self::NothingFails
                | Self::WorstNotSearched
                | Self::Audited { .. }
                | Self::SavesBeforeSending
                | Self::RecoveryBound(_)
                | Self::LockMayWedge
                | Self::Unexercised(_)
                | Self::NoViews
                | Self::Stuck { .. }
                | Self::LibraryTwins { .. }
                | Self::RunLength(_)
                | Self::LivenessLeftOut
                | Self::Followed { .. }
                | Self::SameTimes
                | Self::ClocksRunApart
                | Self::UnnamedStates
                | Self::WorseLinks
                | Self::Reached { .. }
                | Self::Unreached { .. }
                | Self::Ambiguous(..)
                | Self::SameStep(_)
        )
    }

    /// Returns the note for a check of one group, if the proof for these `sizes` has failed.
    #[cfg(feature = "all-sizes")]
    pub(crate) fn other_size_may_break(experiment: &Experiment, sizes: Sizes) -> Self {
        let Question { subject, model, .. } = experiment.question.bare();
        let subject =
            crate::question::Subject { inputs: Vec::new(), rounds: None, seed: None, ..subject };
        let question = Question { subject, model, ..Question::default() };
        Self::OtherSizeMayBreak(sizes, Box::new(question.all_sizes()))
    }

    /// Returns true if a note on a run is still of use where that run is only an example beside a
    /// proof. Any other would be taken for a statement about all runs.
    pub(crate) fn describes_example(&self) -> bool {
        matches!(self, Self::ExampleOfLies(_) | Self::CannotLie(_))
    }

    /// Returns the note for a protocol that does not list the lies of its traitors, so that the
    /// engines had to invent some.
    pub(crate) fn undeclared_lies(experiment: &Experiment) -> Self {
        let descriptor = &experiment.descriptor;
        let sent = if descriptor.signed {
            "only what they could sign as honest processes"
        } else {
            "what honest processes send in a sample of runs, with any value"
        };
        let function = if descriptor.in_rounds { "Rounds::lies" } else { "Protocol::lies" };
        Self::UndeclaredLies { sent, function }
    }
}

/// Returns the end of a claim that does not cover the requirements `names`, which may be none.
pub(crate) fn except_for(names: &[&str]) -> String {
    if names.is_empty() { String::new() } else { format!(", except for {}", names.join(", ")) }
}

/// Says in how many runs a library made progress again after its faults had ended.
fn recoveries(
    [all_up, some_down]: [u64; 2],
    unfinished: u64,
    knows_members: bool,
    seconds: u64,
) -> String {
    let mut text = format!(
        "After its faults, the cluster recovered in {} with all nodes up, and in {} with some down",
        count(all_up, "run"),
        grouped(some_down.into())
    );
    if !knows_members {
        text += ", for which the adapter must say `members`";
    }
    text += &format!(". {}", time_to_recover(seconds));
    if unfinished > 0 {
        text += &format!(
            " In {} it was stuck only with some seeds, or took too many steps to tell.",
            count(unfinished, "run")
        );
    }
    text
}

fn time_to_recover(seconds: u64) -> String {
    format!(
        "The cluster had at least {seconds} s to recover, and {RECOVERY_DURATIONS} times its \
         longest timer."
    )
}

/// Says what a library does when it is stuck: nothing, or the same steps again and again.
fn standstill(timeouts: u64, repeated_steps: &[String]) -> String {
    if repeated_steps.is_empty() {
        return "After the faults have ended, the cluster comes to a standstill.".into();
    }
    format!(
        "After the faults have ended, this repeats for {}:\n    {}",
        count(timeouts, "timeout"),
        repeated_steps.join("\n    ")
    )
}

/// Names the events of a trace that could not happen. The listing of a run counts them from 1.
fn skipped_events(indices: &[usize]) -> String {
    if indices.is_empty() {
        return "none was impossible".into();
    }
    format!("these could not happen: {}", each(indices, ", ", |index| (index + 1).to_string()))
}

/// Lists what the runs of a library have exercised, so that a reader can see what is missing.
fn seen(coverage: &Coverage) -> String {
    let Coverage { last_round, keys, last_index, member_sets, changing_facts, .. } = coverage;
    let mut parts = Vec::new();

    if *last_round > 0 {
        parts.push(format!("rounds up to {last_round}"));
    }
    if coverage.holders > 0 {
        parts.push(format!("a key held by {}", count(coverage.holders as u64, "node")));
    } else if keys.is_empty() {
        parts.push("no line `agree`".into());
    }
    for (kind, number) in keys.iter().take(FACTS_SHOWN) {
        parts.push(match &**kind {
            "leader" => format!("leaders elected in {}", count(*number, "round")),
            "log" => format!("up to {} committed", count(*number, "command")),
            _ => format!("{} `{kind}`", count(*number, "key")),
        });
    }
    if keys.len() > FACTS_SHOWN {
        parts.push("and more".to_owned());
    }
    // With keys of the kind `log`, the length of the log is already said.
    if *last_index > 0 && !keys.contains_key("log") {
        parts.push(format!("logs applied up to index {last_index}"));
    }
    // A single set means that the members never changed.
    if *member_sets > 1 {
        parts.push(format!("{member_sets} sets of members"));
    }
    if *changing_facts > 0 {
        parts.push(format!("{} of `now`", count(*changing_facts as u64, "value")));
    }
    if coverage.reads.1 {
        parts.push("reads answered".into());
    }
    if coverage.has_unsynced {
        parts.push("data that is not synced".into());
    }

    let Coverage { messages, timers, tasks, .. } = coverage;
    for (label, kinds) in [("messages", messages), ("timers", timers), ("tasks", tasks)] {
        if !kinds.is_empty() {
            let shown = each(kinds.iter().take(KINDS_SHOWN), ", ", String::clone);
            let more = if kinds.len() > KINDS_SHOWN { ", …" } else { "" };
            parts.push(format!("{label}: {shown}{more}"));
        }
    }

    if coverage.panics.is_none() {
        parts.push("no panic".into());
    }
    parts.join("; ")
}

/// Says in one line which requirements a theorem proves, as a clean verdict has only six.
fn partly_proved(sizes: &Sizes, names: &[&str]) -> String {
    let start = format!("For {sizes}, a theorem proves");
    let room = NOTE_WIDTH.saturating_sub(start.chars().count() + " .".len());
    format!("{start} {}.", abridged(names, ", ", room))
}

/// Lists the first few of some group sizes, and counts the rest.
fn groups(sizes: &[Group]) -> String {
    let shown = sizes.iter().take(GROUPS_SHOWN);
    let mut text = each(shown, "; ", |group| format!("n = {}, f = {}", group.n, group.f));
    if sizes.len() > GROUPS_SHOWN {
        text += &format!("; and {} more", sizes.len() - GROUPS_SHOWN);
    }
    text
}

/// Writes a set of numbers as its range, such as `3 to 5`.
fn span(numbers: &BTreeSet<u16>) -> String {
    match (numbers.first(), numbers.last()) {
        (Some(least), Some(greatest)) if least < greatest => format!("{least} to {greatest}"),
        (Some(only), _) => only.to_string(),
        (None, _) => String::new(),
    }
}

/// Returns what a proof of termination has shown.
fn turns(ballots: &str, ballots_max: Option<u8>) -> String {
    let bound = match ballots_max {
        Some(most) => format!(" within {most} {ballots}"),
        None => String::new(),
    };
    format!(
        "After any faults, a process with an input decides{bound} once the network has settled, at \
         most f processes are down, and only its own timers fire, each after all messages have \
         arrived. A process without an input does so once another has decided."
    )
}

fn rotation(first_leader: &str) -> String {
    format!(
        "The processes lead the rounds in turn, beginning with {first_leader}. A timeout counts as \
         a suspicion of the leader, unless its process then decides or begins the next round. \
         Every correct process decides, however long messages take and whoever is wrongly \
         suspected, if one correct leader is in the end no longer suspected. Such a failure \
         detector is called eventually strong."
    )
}

/// Wraps the first line of a text. Its further lines have a layout of their own.
fn with_first_line_wrapped(text: &str) -> String {
    match text.split_once('\n') {
        Some((first, rest)) => format!("{}\n{rest}", quorate_trace::text::wrapped(first, "")),
        None => quorate_trace::text::wrapped(text, ""),
    }
}
