//! What one engine has found out, together with what it was asked.

use std::sync::Arc;

use quorate_all_sizes::Sizes;
use quorate_checker::StopReason;
use quorate_checker::network::SearchScope;
use quorate_simulator::RunBounds;
use quorate_simulator::semantics::FaultModel;
use quorate_trace::text::{grouped, plural};
use quorate_trace::validator::CounterexampleKind;

use crate::experiment::{Experiment, Required};
use crate::run::{Run, Status};
use crate::verdict::{Note, Statistics};

/// The result of one [`Job`](crate::Job). Only an engine can make it, and only
/// [`judge`](crate::judge()) draws a conclusion from it.
#[derive(Clone, Debug)]
pub struct Evidence {
    /// What the engine was given, which need not be what was asked.
    pub(crate) experiment: Experiment,
    pub(crate) scope: Scope,
    pub(crate) findings: Vec<(Required, Finding)>,
    /// Why the engine has not done all of its work.
    pub(crate) stopped: Option<Stop>,
    /// Whether a saturated search has ended only for lack of work.
    pub(crate) needs_more_work: bool,
    /// A run to show if none violates a requirement.
    pub(crate) example: Option<Arc<Run>>,
    pub(crate) statistics: Statistics,
    pub(crate) notes: Vec<Note>,
}

/// The runs that an engine has searched, in its own terms.
#[derive(Clone, Debug)]
pub(crate) enum Scope {
    /// Only some runs.
    Samples,
    /// The runs in rounds with these faults.
    Rounds(FaultModel),
    /// The runs on a network within these bounds.
    Network(SearchScope, RunBounds),
    /// The runs of all these sizes.
    Sizes(Sizes),
}

/// What an engine says of one requirement.
#[derive(Clone, Debug)]
pub(crate) enum Finding {
    Violated(Counterexample),
    /// It holds in every run of the scope, and no bound has cut one off.
    Exhausted,
    /// It holds up to these bounds, which some runs exceed.
    CutOff(Vec<Limit>),
    /// It holds in the runs that were made.
    Sampled,
    /// No run had anything that it applies to.
    Vacuous,
    Open(Gap),
}

/// What has kept a finished search from covering every run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
    Timeouts,
    Rounds,
    /// The retries of requests that a crash has cut short.
    Retries,
    /// The protocol declares no lies, so that only some were tried.
    SampledLies,
    /// A kind of fault was allowed, and happened in no run.
    AbsentFault,
    /// The adapter of a library names no states.
    UnnamedStates,
}

/// Why an engine can say nothing of a requirement.
#[derive(Clone, Copy, PartialEq, Eq, Debug, derive_more::Display)]
pub(crate) enum Gap {
    #[display("the work was not finished")]
    Stopped,
    #[display("the search ended at the violation")]
    Preempted,
    #[display("the search follows only tosses 0 to 15 of the common coin")]
    Tosses,
    #[display("after GST, endless messages keep a timer from firing")]
    BlockedTimers,
    #[display(
        "some process is always waiting, so the monitor may hide starvation: make it name every \
            waiting process"
    )]
    HiddenStarvation,
    #[display("some runs go beyond the bounds")]
    BeyondBounds,
    #[display("it holds in runs that end, and some may never end")]
    UncheckedCycles,
    #[display("random runs toss fair coins: name it with --require")]
    FairCoins,
    #[display("the run ended before it was due")]
    Pending,
    #[display("the run was cut off before its end")]
    Truncated,
    #[display("a trace does not show the global state")]
    NoGlobalState,
    #[display("a run was found, and could not be repeated with the real durations")]
    Untimely,
    #[display(
        "a run was found in which bits flip in one copy of a repeated message, and the simulator \
            cannot confirm it: try --no-duplicates"
    )]
    FlippedCopy,
    #[display("the saturated search has a violation that may need worse links than these")]
    Unconfirmed,
    #[display("beyond this method")]
    BeyondMethod,
    #[display("no proof was found")]
    Unproved,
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
    #[display("in a random run")]
    Random,
    #[display("in a search by views")]
    Views,
    #[display("in a search by scenes")]
    Scenes,
    #[display("against the common coin")]
    CoinGame,
    #[display("in a run that was found by counting processes")]
    Counting,
}

/// Why an engine has not done all of its work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    /// It has visited as many states as the plan gives to it.
    States,
    /// A resource is spent, or the user has interrupted it.
    Engine(StopReason),
}

impl Stop {
    pub(crate) const TIME: Self = Self::Engine(StopReason::Time);
    pub(crate) const HALT: Self = Self::Engine(StopReason::Halt);
}

impl std::fmt::Display for Stop {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self::Engine(reason) = self else {
            return out.write_str(
                "there are too many states for a first search (give it time with --budget)",
            );
        };
        out.write_str(match reason {
            StopReason::Time => "the time was up (raise it with --budget)",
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
            scope: Scope::Samples,
            findings: Vec::new(),
            stopped: None,
            needs_more_work: false,
            example: None,
            statistics: Statistics::default(),
            notes: Vec::new(),
        }
    }

    /// Returns the evidence of a single run.
    pub(crate) fn of_run(run: Run, source: &Source) -> Self {
        let (mut evidence, run) = (Self::new(&run.experiment), Arc::new(run));
        for (required, status) in &run.requirements {
            let finding = match status {
                Status::Violated(_) => Finding::Violated(Counterexample {
                    run: Arc::clone(&run),
                    ending: CounterexampleKind::Prefix,
                    source: source.clone(),
                }),
                Status::Pending(_) => Finding::Open(Gap::Pending),
                Status::Holds if run.is_truncated() => Finding::Open(Gap::Truncated),
                Status::Holds => Finding::Sampled,
            };
            evidence.findings.push((*required, finding));
        }
        let statistics =
            Statistics { runs: 1, fired_rules: run.fired_rules, ..Statistics::default() };
        Self { example: Some(run), statistics, ..evidence }
    }

    /// Returns true if it is from a saturated search.
    pub(crate) fn is_saturated(&self) -> bool {
        self.statistics.search.as_ref().and_then(|it| it.network.as_ref()?.saturation).is_some()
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
}
