//! The specification of failure detectors: completeness and accuracy (Chandra, Toueg 1996).

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, Reflect, Renamed, Renaming,
    Requirement, RequirementClass, RunEnd, Value, Violation, time_marker,
};

use crate::one_shot_problems::violation;

/// The failure detection problem: every process suspects or trusts each of the others. There are no
/// inputs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FailureDetection;

/// A change in a failure detector's opinion of one process. Initially every process is trusted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum DetectorOutput {
    /// The failure detector now suspects that the given process has crashed.
    Suspect(Process),
    /// The failure detector now trusts that the given process is up.
    Trust(Process),
}

impl DetectorOutput {
    fn suspicion_of(self, whom: Process) -> Option<bool> {
        match self {
            Self::Suspect(p) => (p == whom).then_some(true),
            Self::Trust(p) => (p == whom).then_some(false),
        }
    }
}

impl Renamed for DetectorOutput {
    fn rename(&mut self, by: &Renaming) {
        let (Self::Suspect(whom) | Self::Trust(whom)) = self;
        whom.rename(by);
    }
}

/// An interval in which a process was down: the time of the crash, and of the restart if there was
/// one.
pub type DowntimeInterval = (u64, Option<u64>);

/// The observations of a failure detection run: each process's outages and its detector's outputs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct DetectorHistory {
    /// The intervals in which each process was down, in order.
    pub outages: Vec<Vec<DowntimeInterval>>,
    /// The outputs of each process's detector, in order, with their times.
    pub outputs: Vec<Vec<(u64, DetectorOutput)>>,
}

impl Renamed for DetectorHistory {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.outages);
        by.by_process(&mut self.outputs);
    }
}

impl Observations<FailureDetection> for DetectorHistory {
    fn open(group: Group) -> Self {
        Self { outages: vec![Vec::new(); group.size()], outputs: vec![Vec::new(); group.size()] }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, FailureDetection>) {
        if let Observation::Output(opinion) = observation {
            self.outputs[who.index()].push((at, *opinion));
        }
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.outages[who.index()].push((at, None));
    }

    fn restarted(&mut self, who: Process, at: u64) {
        if let Some((_, until)) = self.outages[who.index()].last_mut() {
            *until = Some(at);
        }
    }

    fn decision(&self, who: Process) -> Option<(DetectorOutput, u64)> {
        self.outputs.get(who.index())?.first().map(|(at, opinion)| (*opinion, *at))
    }
}

impl DetectorHistory {
    /// Returns the times at which `who` changed its opinion of `whom`, each with whether it then
    /// suspected `whom`.
    fn changes(&self, who: Process, whom: Process) -> impl Iterator<Item = (u64, bool)> + '_ {
        let opinions = self.outputs[who.index()].iter();
        opinions.filter_map(move |(at, opinion)| Some((*at, opinion.suspicion_of(whom)?)))
    }

    /// Returns true if `who` suspected `whom` after all events up to and including `time`.
    fn suspects(&self, who: Process, whom: Process, time: u64) -> bool {
        let by_then = self.changes(who, whom).take_while(|(at, _)| *at <= time);
        by_then.last().is_some_and(|(_, suspected)| suspected)
    }

    /// Returns the time of the crash from which `whom` never restarted, if any.
    fn crashed_permanently_at(&self, whom: Process) -> Option<u64> {
        self.outages[whom.index()]
            .last()
            .filter(|(_, until)| until.is_none())
            .map(|(from, _)| *from)
    }
}

impl Problem for FailureDetection {
    const NAME: &'static str = "failure-detection";
    const STANDARD: bool = true;
    type Input = Value;
    type Output = DetectorOutput;
    type Observations = DetectorHistory;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &DetectorOutput, _: &dyn Fn(Value) -> String) -> String {
        match output {
            DetectorOutput::Suspect(p) => format!("suspects {p}"),
            DetectorOutput::Trust(p) => format!("trusts {p}"),
        }
    }
}

const REQUIREMENTS: &[Requirement<FailureDetection>] = &[
    Requirement {
        name: "strong-completeness",
        aliases: &["completeness"],
        text: "in the end every process that crashed for ever is suspected by every correct one",
        source: "Chandra, Toueg 1996, 2.2",
        class: RequirementClass::Persistence,
        monitor: Monitor::Plain(strong_completeness),
    },
    Requirement {
        name: "strong-accuracy",
        aliases: &["accuracy"],
        text: "no process is suspected before it crashes",
        source: "Chandra, Toueg 1996, 2.2",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(strong_accuracy),
    },
    Requirement {
        name: "eventual-accuracy",
        aliases: &["eventual-strong-accuracy"],
        text: "in the second half of the time since the last failure and the last broken bound, no correct process suspects a correct one",
        source: "Chandra, Toueg 1996, 2.2: after some time; a run must say after which",
        class: RequirementClass::Persistence,
        monitor: Monitor::Plain(eventual_accuracy),
    },
    Requirement {
        name: "detection-time",
        aliases: &[],
        text: "every crash is suspected by every correct process in the time that the protocol promises, and no later",
        source: "Chen, Toueg, Aguilera 2002, 2.2",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(detection_time),
    },
];

/// Returns every pair of a correct process and any other process.
fn pairs(end: &RunEnd) -> impl Iterator<Item = (Process, Process)> + '_ {
    let correct = end.group.processes().filter(|&p| end.correct(p));
    correct.flat_map(|p| end.group.others(p).map(move |q| (p, q)))
}

fn strong_completeness(observations: &DetectorHistory, end: &RunEnd) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    for (p, q) in pairs(end) {
        if let Some(at) = observations
            .crashed_permanently_at(q)
            .filter(|_| !observations.suspects(p, q, end.end_time))
        {
            let at = time_marker(at);
            let text = format!("{q} crashed at {at}, and {p} does not suspect it in the end");
            return violation(&[p, q], text);
        }
    }
    Ok(())
}

fn strong_accuracy(observations: &DetectorHistory, end: &RunEnd) -> Result<(), Violation> {
    for p in end.group.processes().filter(|&p| !end.byzantine.contains(p)) {
        for q in end.group.processes().filter(|&q| !end.byzantine.contains(q)) {
            let crashed =
                observations.outages[q.index()].first().map_or(u64::MAX, |(from, _)| *from);
            let false_suspicion =
                observations.changes(p, q).find(|(at, suspected)| *suspected && *at < crashed);
            if let Some((at, _)) = false_suspicion {
                let at = time_marker(at);
                let text = format!("{p} suspected {q} at {at}, when it had not crashed");
                return violation(&[p, q], text);
            }
        }
    }
    Ok(())
}

/// Checks eventual strong accuracy on the second half of the time after GST. Holds vacuously if the
/// run ends by GST or its liveness obligations are not yet due.
fn eventual_accuracy(observations: &DetectorHistory, end: &RunEnd) -> Result<(), Violation> {
    if !end.complete || end.end_time <= end.gst {
        return Ok(());
    }
    let half = end.gst + (end.end_time - end.gst) / 2;
    for (p, q) in pairs(end).filter(|&(_, q)| end.correct(q)) {
        let still = observations.suspects(p, q, half);
        let again = observations.changes(p, q).any(|(at, suspected)| suspected && at > half);
        if still || again {
            let half = time_marker(half);
            let text = format!("{p} suspects {q} after {half}, although it is correct");
            return violation(&[p, q], text);
        }
    }
    Ok(())
}

fn detection_time(observations: &DetectorHistory, end: &RunEnd) -> Result<(), Violation> {
    if end.deadline == u64::MAX {
        return Ok(());
    }
    for (p, q) in pairs(end) {
        for (from, until) in &observations.outages[q.index()] {
            let due = from.saturating_add(end.deadline);
            let is_due = due <= end.end_time && until.is_none_or(|until| until > due);
            if is_due && !observations.suspects(p, q, due) {
                let (from, due) = (time_marker(*from), time_marker(due));
                let text = format!("{q} crashed at {from}, and {p} did not suspect it at {due}");
                return violation(&[p, q], text);
            }
        }
    }
    Ok(())
}
