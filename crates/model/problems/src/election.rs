//! Leader election: all correct processes follow the same one in the end.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Breach, Class, End, Group, Judge, Ledger, Problem, Process, Renamed, Renaming, Requirement,
    Seen, Value,
};

use crate::one_shot::breach;

/// Every process says whom it follows, as often as that changes. Nothing is ever asked of it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LeaderElection;

/// Whom each process follows, and since when; nobody after a crash.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Followed(pub Vec<Option<(Process, u64)>>);

impl Renamed for Followed {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.0);
    }
}

impl Ledger<LeaderElection> for Followed {
    fn open(group: Group) -> Self {
        Self(vec![None; group.size()])
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, LeaderElection>) {
        if let Seen::Output(leader) = seen {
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
    type Ledger = Followed;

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
    class: Class::Persistence,
    judge: Judge::Plain(one_is_followed),
}];

fn one_is_followed(ledger: &Followed, end: &End) -> Result<(), Breach> {
    if !end.settled {
        return Ok(());
    }
    let mut first: Option<(Process, Process)> = None;
    for p in end.group.processes().filter(|p| end.correct(*p)) {
        let Some((leader, _)) = ledger.0[p.index()] else {
            return breach(&[p], format!("{p} is correct and follows nobody"));
        };
        if !end.correct(leader) {
            return breach(&[p], format!("{p} follows {leader}, which has crashed"));
        }
        match first {
            Some((q, other)) if other != leader => {
                return breach(&[q, p], format!("{q} follows {other} and {p} follows {leader}"));
            }
            _ => first = Some((p, leader)),
        }
    }
    Ok(())
}
