//! What one engine has found out, together with what it was asked.
//!
//! Terms:
//! - The *plan* chooses the *jobs* for a question, each of which is one search or one batch of
//!   runs. The *judge* makes the verdict from their results.
//! - An *experiment* is a question with its defaults filled in from its protocol.
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen.
//! - *Work* is counted in steps and not timed, so it is the same on any machine.
//! - The *saturated* search treats every message that was ever sent as deliverable for ever. It
//!   decides only *monotone* requirements, which stay violated once they are. It may have more runs
//!   than its scope, so it can raise an *alarm* that no real run confirms.
//! - A *rule of the model* is something that the model takes for granted, such as that no message
//!   is duplicated.
//! - A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//!   covers any number of them.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::sync::Arc;

use quorate_catalogue::coverage::Covered;
use quorate_checker::StopReason;
use quorate_checker::network::{BallotFindings, BoundsHit, Durations, SearchFindings, Termination};
use quorate_clocks::ClockUse;
use quorate_kernel::Assumption;
use quorate_threshold::theorem::Sizes;
use quorate_trace::text::{grouped, plural};
use quorate_trace::validator::CounterexampleKind;

use crate::assumed::Assumed;
use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::phrase::count;
use crate::question::Question;
use crate::run::{Monitored, Run};
use crate::scope::Scope;
use crate::statistics::{AllSizes, Statistics};
use crate::work::Work;

/// The result of one job. Only an engine makes it, and only the judge draws a conclusion from it.
#[derive(Clone, Debug)]
pub(crate) struct Evidence {
    /// The experiment that the engine was given, which need not be the one that was asked.
    pub(crate) experiment: Experiment,
    /// Whether that experiment is a variation of the question: another group, model or setting.
    pub(crate) is_variation: bool,
    pub(crate) explored: Explored,
    pub(crate) findings: Vec<(Required, Finding)>,
    /// Why the engine has not done all of its work.
    pub(crate) stopped: Option<Stop>,
    /// The work that the engine has done.
    pub(crate) work: Work,
    /// The result that a saturated search gives to the plan, even if it has no findings.
    pub(crate) saturation: Option<SaturationResult>,
    /// A run to show if none violates a requirement.
    pub(crate) example: Option<Arc<Run>>,
    /// What the runs have exercised, if that was recorded.
    pub(crate) covered: Option<Covered>,
    /// What the runs have done with time, if the search had clocks.
    pub(crate) clock_use: ClockUse,
    /// What has become of a proof without a rule of the model.
    pub(crate) assumption_test: Option<AssumptionTest>,
    /// What the proof of another setting assumes, if the verdict is to cover that setting.
    pub(crate) assumed_in_setting: Vec<Assumed>,
    /// Whether no run was found for something that the protocol says can happen. A proof may then
    /// be vacuous.
    pub(crate) misses_reachable_state: bool,
    /// Why the proof for all ballots does not apply to the protocol, as a clause.
    pub(crate) ballot_obstacle: Option<String>,
    /// What has become of the search, if it was shared with other processes.
    pub(crate) saving: Option<Saving>,
    /// Whether that search has begun again, because its checkpoint was of other code.
    pub(crate) is_redone: bool,
    /// The file that certifies a theorem for all sizes, if the question asks for one.
    pub(crate) certificate: Option<Arc<[u8]>>,
    /// Where a theorem about ballots has failed, if the question is about all sizes.
    #[cfg(feature = "all-sizes")]
    pub(crate) unproved_sizes: UnprovedSizes,
    pub(crate) statistics: Statistics,
    /// Remarks for the reader. No decision depends on them.
    pub(crate) notes: Vec<Note>,
}

/// The sizes at which a theorem has failed.
#[cfg(feature = "all-sizes")]
#[derive(Clone, Debug, Default)]
pub(crate) struct UnprovedSizes {
    /// The smallest of them in their order, each with the requirements that it leaves unproved.
    pub(crate) smallest: Vec<(quorate_kernel::Group, Vec<String>)>,
    /// The sizes below the first, if those are proved.
    pub(crate) proved: Option<Sizes>,
}

/// The answer to the question whether a proof needs a rule of the model.
#[derive(Clone, Debug)]
pub(crate) enum AssumptionTest {
    /// What is proved holds without all of these rules too, within the same bounds.
    Needless(Vec<Assumption>),
    /// A requirement is violated without the rule.
    Needed(Box<Condition>),
}

/// A rule of the model without which a proved requirement is violated.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Condition {
    /// The rule that the proof needs.
    pub assumption: Assumption,
    /// The name of the requirement that is violated without it.
    pub requirement: &'static str,
    /// The question whose verdict shows the run.
    pub question: Question,
}

/// How coarsely a saturated search looks at states and timers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Abstraction {
    /// Whether the search is widened, which makes it smaller and may give false alarms.
    pub(crate) is_widened: bool,
    pub(crate) durations: Durations,
}

/// What the plan needs to know of a saturated search, to choose the next one. In its sets of
/// requirements, bit k stands for requirement k.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SaturationResult {
    /// The abstraction to which the search was refined in the end.
    pub(crate) abstraction: Abstraction,
    /// The work of the search with that abstraction alone.
    pub(crate) work: Work,
    /// The requirements that hold in every run within the bounds.
    pub(crate) holding: u64,
    /// The requirements that some run could have violated.
    pub(crate) tested: u64,
    /// The bounds that have ended some run.
    pub(crate) cut_off: BoundsHit,
    /// Whether the bound on retries has ended some run.
    pub(crate) limits_retries: bool,
    /// Whether some facts violate a requirement, which a real run may or may not do.
    pub(crate) has_alarm: bool,
    /// Whether the search has ended only for lack of work.
    pub(crate) needs_more_work: bool,
    /// Whether a process has too many states between two messages.
    pub(crate) is_endless: bool,
}

/// How an engine has explored the runs of its experiment.
#[derive(Clone, Debug)]
pub(crate) enum Explored {
    /// The engine has made only some runs.
    Samples,
    /// The engine has searched the runs in synchronous rounds.
    Rounds,
    /// The engine has searched the runs on a network.
    Network(NetworkSearch),
    /// The engine has covered the runs of all these sizes.
    #[cfg_attr(not(feature = "all-sizes"), allow(dead_code))]
    Sizes(Sizes),
}

/// The bounds within which a network was searched.
#[derive(Clone, Debug)]
pub(crate) struct NetworkSearch {
    /// The scope of the search, with only the limits that have cut off a run.
    pub(crate) scope: Arc<Scope>,
    /// The bound on timeouts that the search has had, even if no run has reached it.
    pub(crate) timeouts_max: Option<u8>,
    /// Whether the runs have a GST, so that only the timeouts before it are counted.
    pub(crate) has_gst: bool,
}

/// What has become of a search that was to be saved in a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Saving {
    /// The search was stopped for this reason, and is saved.
    Written(Option<StopReason>),
    Failed(std::io::ErrorKind),
    /// A counterexample has ended the search.
    Violated,
    /// The hosts save only together, and the search was stopped in between.
    BetweenCheckpoints,
    /// The search for infinite runs, which cannot be saved, was stopped.
    StoppedInCycles,
    Finished,
}

/// What an engine says of one requirement.
#[derive(Clone, Debug)]
pub(crate) enum Finding {
    Violated(Counterexample),
    /// The requirement holds in every run of this scope. The judge compares the scope with the one
    /// that was asked.
    Holds(Arc<Scope>),
    /// The requirement holds in the runs that were made.
    Sampled,
    /// No run had anything that the requirement applies to.
    Vacuous,
    Open(OpenReason),
}

impl Finding {
    /// Returns the scope in whose every run the requirement holds, if there is one.
    pub(crate) fn covered_scope(&self) -> Option<&Scope> {
        match self {
            Self::Holds(scope) => Some(scope),
            _ => None,
        }
    }

    /// Returns true if a search has shown that the requirement holds in some scope.
    pub(crate) fn holds(&self) -> bool {
        matches!(self, Self::Holds(_))
    }

    /// Returns true if some run could have violated the requirement, and none has.
    pub(crate) fn is_exercised(&self) -> bool {
        matches!(self, Self::Holds(_) | Self::Sampled)
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self, Self::Open(_))
    }
}

/// Why an engine can say nothing of a requirement.
#[derive(Clone, Copy, PartialEq, Eq, Debug, derive_more::Display)]
pub(crate) enum OpenReason {
    #[display("the work was not finished")]
    Stopped,
    #[display("the search ended at the violation")]
    Preempted,
    #[display("runs that toss the common coin more than 16 times were not checked")]
    Tosses,
    #[display("once the network is timely, endless messages keep a timer from firing")]
    BlockedTimers,
    #[display(
        "at all times some process is waiting, but the requirement's monitor does not say which, \
        so one may wait for ever: make it name every waiting process"
    )]
    HiddenStarvation,
    #[display("some runs go beyond the bounds")]
    BeyondBounds,
    #[display("it holds in runs that end, but endless runs were not checked")]
    UncheckedCycles,
    #[display(
        "random runs toss fair coins, but here an adversary chooses them: to check this \
        requirement, name it with --require"
    )]
    FairCoins,
    #[display("the run ended before this requirement had to be met")]
    Pending,
    #[display("the run was cut off before its end")]
    Truncated,
    #[display("a trace does not show the global state")]
    NoGlobalState,
    #[display(
        "a counterexample was found, but could not be replayed with the real durations of timers \
        and messages, so it may not be a bug"
    )]
    Untimely,
    #[display(
        "the search approximates clocks, and has found a violation for which it has no real \
        times, so it may not be a bug: try a smaller drift, skew or resolution, or a larger \
        margin"
    )]
    NoRealTimes,
    #[display("with clocks, only random runs check it, and a check with bounds makes none")]
    LivenessWithClocks,
    #[display(
        "a violation was found, but only if a timer fires before a shorter one, which their \
        durations rule out: add --allow untimed to see that run"
    )]
    MisorderedTimers,
    #[display(
        "a counterexample was found in which bits flip in one copy of a duplicated message, but \
        it could not be repeated, so it may not be a bug: try --assume no-duplicates"
    )]
    FlippedCopy,
    #[display(
        "a search that lets links lose, duplicate and reorder messages found a violation, which \
        may be impossible on the links of this check"
    )]
    Unconfirmed,
    #[display(
        "it is unknown whether the cluster works again after its faults have ended, because most \
        runs were cut off first: look for endless messages, or shorten its longest timer"
    )]
    Unrecovered,
    #[display(
        "the nodes must agree once the faults have ended and the cluster is quiet, but no run came \
        that far: search longer, as with --budget 60s"
    )]
    NothingCompared,
    #[display(
        "no run in which a node crashes for good was checked: search longer, as with --budget 60s"
    )]
    NoLastingCrash,
    #[display(
        "the cluster was still stuck when a run had too many events or days to go on, so it may \
        only be slow: bring its fastest and its slowest timers closer together, or give it less \
        time, as with --set recovery=10"
    )]
    StuckWhenCutOff,
    #[display(
        "too few runs lasted until a hold was over: slow the library's fastest timers down, \
        shorten its lease, or search longer, as with --budget 10m"
    )]
    HoldsNotOutlasted,
    #[display("only one node has ever held a key")]
    SingleHolder,
    #[display("this method of proof cannot check it")]
    BeyondMethod,
    #[display("no proof was found")]
    #[cfg_attr(not(feature = "all-sizes"), allow(dead_code))]
    Unproved,
}

impl OpenReason {
    /// Returns true if the requirement applies, and the runs have given it no real test. Then no
    /// other requirement can make the verdict a clean one.
    pub(crate) fn is_untested(self) -> bool {
        matches!(self, Self::HoldsNotOutlasted | Self::SingleHolder)
    }
}

/// A run that violates a requirement. The simulator has made or repeated it.
#[derive(Clone, Debug)]
pub(crate) struct Counterexample {
    pub(crate) run: Arc<Run>,
    pub(crate) ending: CounterexampleKind,
    pub(crate) source: Source,
}

/// How a counterexample was found.
#[derive(Clone, Debug, derive_more::Display)]
pub(crate) enum Source {
    #[display("")]
    Script,
    #[display("in a run of real processes")]
    Observed,
    #[display("in {}", plural(*_0 as u128, "step"))]
    Shortest(usize),
    #[display("in {}", plural(*_0 as u128, "step"))]
    Saturated(usize),
    #[display("a cycle of {} never ends", plural(*_0 as u128, "step"))]
    Cycle(usize),
    #[display("in {} of {} runs", grouped(*violating), grouped(*all))]
    Rounds { violating: u128, all: u128 },
    #[display("in a search that was not finished")]
    Unfinished,
    #[display("in {violating} of {all} runs, first with seed {seed}")]
    Sweep { violating: u64, all: u64, seed: u64 },
    #[display("in a random run, which is not the simplest")]
    Probe,
    #[display("in a run without faults")]
    Calm,
    #[display("in a run in which each process restarts once")]
    Restarts,
    #[display("in a random run")]
    Random,
    #[display("in a search by views")]
    Views,
    #[display("in a search by scenes")]
    Scenes,
    #[display("in a long run")]
    LongRun,
    #[display("in a run in which the processes take turns")]
    Turns,
    #[display("against the common coin")]
    CoinGame,
    #[display("in a run that the check for all sizes found")]
    #[cfg_attr(not(feature = "all-sizes"), allow(dead_code))]
    Counting,
}

/// Why an engine has not done all of its work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    /// The engine has done all the work that the plan has given to it.
    States,
    /// A resource is spent, or the user has interrupted the engine.
    Engine(StopReason),
}

impl Stop {
    pub(crate) const TIME: Self = Self::Engine(StopReason::Time);
    pub(crate) const HALT: Self = Self::Engine(StopReason::Halt);

    /// Says why the work has ended, without the option of the command line that would help.
    pub fn without_advice(self) -> &'static str {
        match self {
            Self::Engine(StopReason::Time) => "the time budget was too small",
            Self::Engine(StopReason::Halt) => "it was interrupted",
            Self::Engine(StopReason::Memory | StopReason::Disk(_)) => "the memory was full",
            Self::Engine(StopReason::HostLost) => "another host has ended",
            _ => "there are too many states",
        }
    }
}

impl std::fmt::Display for Stop {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self::Engine(reason) = self else {
            return out.write_str(
                "there are too many states for a first search (give it time with --budget)",
            );
        };
        out.write_str(match reason {
            // The clock need not have run out, because a small budget also plans less work.
            StopReason::Time => "the time budget was too small (raise it with --budget)",
            StopReason::Halt => "it was interrupted",
            StopReason::Memory => "the memory was full (raise it with --memory)",
            StopReason::Disk(kind) => {
                let remedy = "set TMPDIR to another folder, or raise --memory";
                return write!(
                    out,
                    "frontier states could not be spilled to disk: {kind} ({remedy})"
                );
            }
            StopReason::HostLost => "another host has ended, or cannot be reached",
            StopReason::EnumerationLimit => {
                "a traitor has more lies, or a step more outcomes, than can be enumerated"
            }
            StopReason::TooManyInitialConfigs => {
                "there are too many inputs and sets of faulty processes (name some with --inputs)"
            }
            StopReason::TooManyCrashSets => {
                "too many sets of processes may crash in one round (take a smaller -n or -f)"
            }
            StopReason::TooManySilentSteps => "a process has too many states between two messages",
            StopReason::TooManyFlipPatterns => {
                "there are too many patterns of flipped bits (take a smaller --max-flips)"
            }
        })
    }
}

impl Evidence {
    /// Creates evidence that says nothing.
    pub(crate) fn new(experiment: &Experiment) -> Self {
        Self {
            experiment: experiment.clone(),
            is_variation: false,
            explored: Explored::Samples,
            findings: Vec::new(),
            stopped: None,
            work: Work::ZERO,
            saturation: None,
            example: None,
            covered: None,
            clock_use: ClockUse::default(),
            assumption_test: None,
            assumed_in_setting: Vec::new(),
            misses_reachable_state: false,
            ballot_obstacle: None,
            saving: None,
            is_redone: false,
            certificate: None,
            #[cfg(feature = "all-sizes")]
            unproved_sizes: UnprovedSizes::default(),
            statistics: Statistics::default(),
            notes: Vec::new(),
        }
    }

    /// Returns the evidence of a single run.
    pub(crate) fn of_run(run: Run, source: &Source) -> Self {
        let mut evidence = Self::new(&run.experiment);
        let run = Arc::new(run);
        for (required, status) in &run.requirements {
            let finding = match status {
                Monitored::Violated(_) => Finding::Violated(Counterexample {
                    run: Arc::clone(&run),
                    ending: CounterexampleKind::Prefix,
                    source: source.clone(),
                }),
                Monitored::Pending(_) => Finding::Open(OpenReason::Pending),
                // The part of the run that was cut off could still violate the requirement.
                Monitored::Holds | Monitored::Vacuous if run.is_truncated() => {
                    Finding::Open(OpenReason::Truncated)
                }
                Monitored::Holds => Finding::Sampled,
                Monitored::Vacuous => Finding::Vacuous,
            };
            evidence.findings.push((*required, finding));
        }

        let statistics =
            Statistics { runs: 1, fired_rules: run.fired_rules, ..Statistics::default() };
        let work =
            Work::EVENT.times(run.trace.as_ref().map_or(0, |trace| trace.events.len() as u64));
        Self { example: Some(run), statistics, work, ..evidence }
    }

    /// Returns evidence that has only a note for the reader.
    pub(crate) fn of_note(experiment: &Experiment, note: Note) -> Self {
        Self { notes: vec![note], ..Self::new(experiment) }
    }

    /// Returns the bounds of the search, if the evidence is from one on a network.
    pub(crate) fn network_search(&self) -> Option<&NetworkSearch> {
        match &self.explored {
            Explored::Network(search) => Some(search),
            _ => None,
        }
    }

    /// Returns true if the evidence is from a saturated search.
    pub(crate) fn is_saturated(&self) -> bool {
        self.search_findings().is_some_and(|found| found.saturation.is_some())
    }

    /// Returns what a search for any number of ballots has found, if the evidence is from one.
    pub(crate) fn ballots(&self) -> Option<&BallotFindings> {
        self.search_findings()?.ballots.as_ref()
    }

    /// Returns the summary of an attempt at a theorem for all sizes, if the evidence is from one.
    pub(crate) fn theorem(&self) -> Option<&AllSizes> {
        self.statistics.all_sizes.as_ref()
    }

    /// Returns the requirements that a prover for all sizes covers, and has failed to prove.
    pub(crate) fn unproved(&self) -> Vec<&'static str> {
        let findings = self.findings.iter();
        let unproved =
            findings.filter(|(_, finding)| matches!(finding, Finding::Open(OpenReason::Unproved)));
        unproved.map(|(required, _)| required.name).collect()
    }

    /// Returns true if the evidence is from a prover for any number of ballots. Such a prover shows
    /// termination only under a condition.
    pub(crate) fn is_of_all_ballots(&self) -> bool {
        self.ballots().is_some() || self.theorem().is_some_and(|theorem| theorem.is_of_ballots)
    }

    /// Returns the checker's own account, if the evidence is from a search on a network.
    pub(crate) fn search_findings(&self) -> Option<&SearchFindings> {
        self.statistics.search.as_ref()?.network.as_ref()
    }

    /// Returns the evidence with the work of an earlier attempt added.
    pub(crate) fn after(self, earlier: Work) -> Self {
        Self { work: self.work + earlier, ..self }
    }

    /// Returns why the runs could not have violated a requirement of the protocol's own, if so.
    /// Only such a requirement has coverage that tells this.
    pub(crate) fn vacuity(&self, required: &Required) -> Option<String> {
        if !required.is_own {
            return None;
        }
        self.covered.as_ref()?.vacuity(&self.experiment, required.name)
    }

    /// Returns true if some run violates a requirement.
    pub(crate) fn is_violated(&self) -> bool {
        self.counterexamples().next().is_some()
    }

    /// Returns true if a requirement applies, and has had no real test.
    pub(crate) fn lacks_test(&self) -> bool {
        let mut findings = self.findings.iter().map(|(_, finding)| finding);
        findings.any(|finding| matches!(finding, Finding::Open(reason) if reason.is_untested()))
    }

    pub(crate) fn finding(&self, name: &str) -> Option<&Finding> {
        self.findings.iter().find(|(required, _)| required.name == name).map(|(_, finding)| finding)
    }

    pub(crate) fn counterexamples(&self) -> impl Iterator<Item = (&Required, &Counterexample)> {
        self.findings.iter().filter_map(|(required, finding)| match finding {
            Finding::Violated(counterexample) => Some((required, counterexample)),
            _ => None,
        })
    }

    /// Says in which runs a requirement holds that the engine has searched to its end.
    pub(crate) fn extent(&self, required: &Required) -> String {
        if let Explored::Sizes(sizes) = &self.explored {
            return format!("for {sizes}");
        }
        let search = self.statistics.search.clone().unwrap_or_default();
        // Only a search in synchronous rounds counts runs.
        if let Some(runs) = search.runs {
            return format!("in all {}", count(runs, "run"));
        }

        let found = search.network.unwrap_or_default();
        let states = count(search.states, "state");
        if let Some(proof) = found.ballots {
            let ballots = self.experiment.descriptor.ballots;
            return match proof.termination {
                Some(Termination::Proved { ballots_max: Some(most) }) => {
                    format!("for all {ballots}, with a decision within {most}, in {states}")
                }
                _ => format!("for all {ballots}, in {states}"),
            };
        }
        if let Some(cycles) = found.liveness
            && cycles.is_complete()
            && required.class.is_liveness()
        {
            let surely = if found.is_randomised { " with probability 1" } else { "" };
            return format!("in every fair run{surely} ({})", count(cycles.states, "state"));
        }
        if search.states == 1 { "in the only state".into() } else { format!("in all {states}") }
    }
}
