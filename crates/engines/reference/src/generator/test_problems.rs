//! The problems that generated protocols are checked against: consensus, and a test-only lock
//! service.

use std::collections::BTreeSet;

use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, ProcessSet, Reflect, Renamed,
    Renaming, Requirement, RequirementClass, RunEnd, Value, Violation,
};
use quorate_problems::Consensus;

/// A problem that randomly generated protocols can be checked against, with ways to remove details
/// from its observations (the recorded inputs and outputs of a run).
pub trait GeneratedProblem: Problem<Input = Value> {
    /// Converts an output of a generated protocol to this problem's output type. Returns `None` if
    /// it has no counterpart.
    fn output(signal: LockServiceOutput) -> Option<Self::Output>;

    /// Returns an empty record of a run's inputs and outputs, which will keep as much timing
    /// information as `detail` says.
    fn observations(group: Group, detail: RecordedTimingDetail) -> Self::Observations;

    /// Returns mutable references to all timestamps in the recorded inputs and outputs of a run.
    fn timestamps(observations: &mut Self::Observations) -> Vec<&mut u64>;

    /// Removes one process's outputs from the recorded history of a run. By default it does
    /// nothing.
    fn remove_outputs(observations: &mut Self::Observations, who: Process) {
        let _ = (observations, who);
    }

    /// Returns a run's recorded inputs and outputs without details that depend on the order of
    /// processes within a round. By default it changes nothing.
    fn without_order(observations: &Self::Observations) -> Self::Observations {
        observations.clone()
    }

    /// Returns a run's recorded inputs and outputs with each timestamp replaced by its rank.
    fn with_ranked_times(observations: &Self::Observations) -> Self::Observations {
        let mut observations = observations.clone();
        let mut timestamps = Self::timestamps(&mut observations);
        let times: BTreeSet<u64> = timestamps.iter().map(|stamp| **stamp).collect();
        timestamps.iter_mut().for_each(|stamp| **stamp = times.range(..**stamp).count() as u64);
        observations
    }

    /// Returns a run's recorded inputs and outputs with all timestamps set to 0.
    fn without_times(observations: &Self::Observations) -> Self::Observations {
        let mut observations = observations.clone();
        Self::timestamps(&mut observations).into_iter().for_each(|stamp| *stamp = 0);
        observations
    }
}

impl GeneratedProblem for Consensus {
    fn output(signal: LockServiceOutput) -> Option<Value> {
        if let LockServiceOutput::Announce(value) = signal { Some(value) } else { None }
    }

    fn observations(group: Group, _: RecordedTimingDetail) -> Self::Observations {
        Observations::<Self>::open(group)
    }

    fn without_order(observations: &Self::Observations) -> Self::Observations {
        observations.clone()
    }

    fn remove_outputs(observations: &mut Self::Observations, who: Process) {
        (observations.decisions[who.index()], observations.changed) = (None, Default::default());
    }

    fn timestamps(observations: &mut Self::Observations) -> Vec<&mut u64> {
        observations.decisions.iter_mut().flatten().map(|(_, at)| at).collect()
    }
}

/// A test problem in which processes announce values and compete for a lock. Its requirements can
/// see crashes if the const parameter is true.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LockServiceProblem<const OBSERVES_CRASHES: bool>;

/// An output of a process in the test problem [`LockServiceProblem`]: an announced value or a lock
/// operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum LockServiceOutput {
    /// The process outputs a value, which counts as its decision.
    Announce(Value),
    /// The process's client requests the lock.
    RequestLock,
    /// The process acquires the lock.
    Enter,
    /// The process releases the lock.
    Leave,
}

impl Renamed for LockServiceOutput {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Announce(value) = self {
            value.rename(by);
        }
    }
}

/// The amount of timing information that the recorded history of the test problem
/// [`LockServiceProblem`] keeps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RecordedTimingDetail {
    /// The recorded history keeps neither the order nor the times of events.
    Plain,
    /// The recorded history keeps the order of the first three inputs and announced values.
    Order,
    /// The recorded history keeps the time of each process's first input and first announced value.
    Times,
}

/// The observed inputs, outputs and faults of one process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct ProcessHistory {
    input: Option<Value>,
    announced: Option<Value>,
    input_at: Option<u64>,
    announced_at: Option<u64>,
    waits: bool,
    holds: bool,
    crashed: bool,
    restarted: bool,
    announced_after_crash: bool,
}

impl Renamed for ProcessHistory {
    fn rename(&mut self, by: &Renaming) {
        self.input.rename(by);
        self.announced.rename(by);
    }
}

/// The recorded inputs, outputs and faults of a run of the test problem [`LockServiceProblem`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LockServiceHistory {
    detail: RecordedTimingDetail,
    records: Vec<ProcessHistory>,
    /// The first three inputs and announcements of the run, in order, each as a process and a flag:
    /// true for an announcement, false for an input.
    order: Vec<(Process, bool)>,
}

impl Renamed for LockServiceHistory {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.records);
        self.order.rename(by);
    }
}

impl<const OBSERVES_CRASHES: bool> Observations<LockServiceProblem<OBSERVES_CRASHES>>
    for LockServiceHistory
{
    fn open(group: Group) -> Self {
        LockServiceProblem::<OBSERVES_CRASHES>::observations(group, RecordedTimingDetail::Plain)
    }

    fn observe(
        &mut self,
        who: Process,
        at: u64,
        seen: Observation<'_, LockServiceProblem<OBSERVES_CRASHES>>,
    ) {
        let stamp = (self.detail == RecordedTimingDetail::Times).then_some(at);
        let any_crashed = self.records.iter().any(|record| record.crashed);
        let record = &mut self.records[who.index()];
        match seen {
            Observation::Input(value) => {
                (record.input, record.input_at) = (Some(*value), record.input_at.or(stamp));
            }
            Observation::Output(LockServiceOutput::Announce(value)) => {
                (record.announced, record.announced_at) =
                    (Some(*value), record.announced_at.or(stamp));
                record.announced_after_crash |= any_crashed;
            }
            Observation::Output(LockServiceOutput::RequestLock) => return record.waits = true,
            Observation::Output(LockServiceOutput::Enter) => {
                return (record.waits, record.holds) = (false, true);
            }
            Observation::Output(LockServiceOutput::Leave) => return record.holds = false,
        }
        if self.detail == RecordedTimingDetail::Order && self.order.len() < 3 {
            self.order.push((who, matches!(seen, Observation::Output(_))));
        }
    }

    fn crashed(&mut self, who: Process, _: u64) {
        self.records[who.index()].crashed |= OBSERVES_CRASHES;
    }

    fn restarted(&mut self, who: Process, _: u64) {
        self.records[who.index()].restarted |= OBSERVES_CRASHES;
    }

    fn decision(&self, who: Process) -> Option<(LockServiceOutput, u64)> {
        let record = self.records.get(who.index())?;
        record
            .announced
            .map(|value| (LockServiceOutput::Announce(value), record.announced_at.unwrap_or(0)))
    }
}

impl LockServiceHistory {
    /// Returns the correct processes whose record satisfies `has`.
    fn correct_where(&self, end: &RunEnd, has: impl Fn(&ProcessHistory) -> bool) -> Vec<Process> {
        end.group.processes().filter(|&p| end.correct(p) && has(&self.records[p.index()])).collect()
    }

    /// Returns the correct processes that are `related` to some non-Byzantine process.
    fn pairs(
        &self,
        end: &RunEnd,
        related: impl Fn(&ProcessHistory, &ProcessHistory) -> bool,
    ) -> Vec<Process> {
        let honest: ProcessSet =
            end.group.processes().filter(|p| !end.byzantine.contains(*p)).collect();
        self.correct_where(end, |one| honest.iter().any(|q| related(one, &self.records[q.index()])))
    }

    /// Returns the correct processes that still wait for the lock in a complete run.
    fn starving(&self, end: &RunEnd) -> Vec<Process> {
        self.correct_where(end, |record| end.complete && record.waits)
    }
}

/// Reports a violation unless `witnesses` is empty.
fn none_of(witnesses: Vec<Process>) -> Result<(), Violation> {
    if witnesses.is_empty() {
        Ok(())
    } else {
        Err(Violation { witnesses, text: "violated".into() })
    }
}

fn differ(one: &ProcessHistory, other: &ProcessHistory) -> bool {
    one.announced.zip(other.announced).is_some_and(|(one, other)| one != other)
}

const fn requirement<const OBSERVES_CRASHES: bool>(
    name: &'static str,
    class: RequirementClass,
    text: &'static str,
    monitor: fn(&LockServiceHistory, &RunEnd) -> Result<(), Violation>,
) -> Requirement<LockServiceProblem<OBSERVES_CRASHES>> {
    Requirement { name, aliases: &[], text, source: "", class, monitor: Monitor::Plain(monitor) }
}

impl<const OBSERVES_CRASHES: bool> LockServiceProblem<OBSERVES_CRASHES> {
    const REQUIREMENTS: &'static [Requirement<Self>] = &[
        requirement(
            "same",
            RequirementClass::Safety,
            "the latest announcements never differ",
            |all, end| none_of(all.pairs(end, differ)),
        ),
        requirement(
            "exclusion",
            RequirementClass::Safety,
            "at most one holds the lock",
            |all, end| {
                none_of(all.correct_where(end, |record| record.holds).into_iter().skip(1).collect())
            },
        ),
        requirement(
            "input-first",
            RequirementClass::Safety,
            "no input follows an announcement",
            |all, _| {
                let late = all
                    .order
                    .iter()
                    .skip_while(|(_, announced)| !announced)
                    .filter(|(_, announced)| !announced);
                none_of(late.map(|(who, _)| *who).collect())
            },
        ),
        requirement("fresh", RequirementClass::Safety, "later announcements agree", |all, end| {
            let after = |a: &ProcessHistory, b: &ProcessHistory| {
                b.announced_at.zip(a.input_at).is_some_and(|(b, a)| b < a)
            };
            none_of(all.pairs(end, |one, other| after(one, other) && differ(one, other)))
        }),
        requirement(
            "quiet",
            RequirementClass::Safety,
            "nobody announces after a crash",
            |all, end| none_of(all.correct_where(end, |record| record.announced_after_crash)),
        ),
        requirement(
            "all-say",
            RequirementClass::Liveness,
            "every correct process announces",
            |all, end| {
                none_of(all.correct_where(end, |record| end.complete && record.announced.is_none()))
            },
        ),
        requirement(
            "served",
            RequirementClass::Liveness,
            "every lock request is granted",
            |all, end| none_of(all.starving(end)),
        ),
        requirement(
            "first-served",
            RequirementClass::Liveness,
            "served, with one witness",
            |all, end| none_of(all.starving(end).into_iter().take(1).collect()),
        ),
        requirement(
            "all-served",
            RequirementClass::Liveness,
            "served, with no witness",
            |all, end| {
                none_of(all.starving(end))
                    .map_err(|violation| Violation { witnesses: Vec::new(), ..violation })
            },
        ),
        requirement(
            "converges",
            RequirementClass::Persistence,
            "eventually all agree",
            |all, end| none_of(all.pairs(end, |one, other| end.complete && differ(one, other))),
        ),
        requirement(
            "rests",
            RequirementClass::Persistence,
            "eventually the lock stays free",
            |all, end| none_of(all.correct_where(end, |record| end.complete && record.holds)),
        ),
    ];
}

impl<const OBSERVES_CRASHES: bool> Problem for LockServiceProblem<OBSERVES_CRASHES> {
    const NAME: &'static str = "service";
    const WATCHES_CRASHES: bool = OBSERVES_CRASHES;
    type Input = Value;
    type Output = LockServiceOutput;
    type Observations = LockServiceHistory;

    fn requirements() -> &'static [Requirement<Self>] {
        Self::REQUIREMENTS
    }

    fn show(output: &LockServiceOutput, _: &dyn Fn(Value) -> String) -> String {
        format!("{output:?}")
    }
}

impl<const OBSERVES_CRASHES: bool> GeneratedProblem for LockServiceProblem<OBSERVES_CRASHES> {
    fn output(signal: LockServiceOutput) -> Option<LockServiceOutput> {
        Some(signal)
    }

    fn observations(group: Group, detail: RecordedTimingDetail) -> LockServiceHistory {
        LockServiceHistory {
            detail,
            records: vec![ProcessHistory::default(); group.size()],
            order: Vec::new(),
        }
    }

    fn timestamps(observations: &mut LockServiceHistory) -> Vec<&mut u64> {
        let timestamps = observations
            .records
            .iter_mut()
            .flat_map(|record| [&mut record.input_at, &mut record.announced_at]);
        timestamps.flatten().collect()
    }
}
