//! Eventual leader election (Ω): eventually all correct processes follow the same correct process.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, Renamed, Renaming, Requirement,
    RequirementClass, RunEnd, Value, Violation,
};

use crate::one_shot_problems::violation;

/// The leader election problem: every process outputs its leader whenever that changes. There are
/// no inputs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LeaderElection;

/// The leader that each process follows, and since when. A crash resets the entry to `None`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CurrentLeaders(pub Vec<Option<(Process, u64)>>);

impl Renamed for CurrentLeaders {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.0);
    }
}

impl Observations<LeaderElection> for CurrentLeaders {
    fn open(group: Group) -> Self {
        Self(vec![None; group.size()])
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, LeaderElection>) {
        if let Observation::Output(leader) = observation {
            self.0[who.index()] = Some((*leader, at));
        }
    }

    fn crashed(&mut self, who: Process, _: u64) {
        self.0[who.index()] = None;
    }

    fn decision(&self, who: Process) -> Option<(Process, u64)> {
        self.0.get(who.index()).copied().flatten()
    }
}

impl Problem for LeaderElection {
    const NAME: &'static str = "leader-election";
    const STANDARD: bool = true;
    type Input = Value;
    type Output = Process;
    type Observations = CurrentLeaders;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(leader: &Process, _: &dyn Fn(Value) -> String) -> String {
        format!("follows {leader}")
    }
}

const REQUIREMENTS: &[Requirement<LeaderElection>] = &[Requirement {
    name: "eventual-leadership",
    aliases: &["omega"],
    text: "in the end all correct processes follow the same correct process",
    source: "Chandra, Hadzilacos, Toueg 1996, on the detector Omega",
    class: RequirementClass::Persistence,
    monitor: Monitor::Plain(eventual_leadership),
}];

fn eventual_leadership(observations: &CurrentLeaders, end: &RunEnd) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    let mut first: Option<(Process, Process)> = None;
    for p in end.group.processes().filter(|p| end.correct(*p)) {
        let Some((leader, _)) = observations.0[p.index()] else {
            return violation(&[p], format!("{p} is correct and follows nobody"));
        };
        if !end.correct(leader) {
            return violation(&[p], format!("{p} follows {leader}, which has crashed"));
        }
        match first {
            Some((q, other)) if other != leader => {
                return violation(&[q, p], format!("{q} follows {other} and {p} follows {leader}"));
            }
            _ => first = Some((p, leader)),
        }
    }
    Ok(())
}
