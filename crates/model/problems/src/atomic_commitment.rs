//! Atomic commitment: every part of a transaction takes effect, or none does.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Breach, Class, End, Group, Judge, Ledger, Problem, Process, Renamed, Renaming, Requirement,
    Seen, Value, marked,
};

use crate::OneShot;
use crate::one_shot::{all_decide, breach, once, same};

/// Every process votes yes (1) or no (0); all commit (1) or all abort (0).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AtomicCommitment;

/// The votes and decisions that were seen, and any crash.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CommitmentLedger {
    /// Votes and decisions.
    pub votes: OneShot<Value, Value>,
    /// True once a process has crashed, for good or not.
    pub crashed: bool,
}

impl Renamed for CommitmentLedger {
    fn rename(&mut self, by: &Renaming) {
        self.votes.rename(by);
    }
}

impl Ledger<AtomicCommitment> for CommitmentLedger {
    fn open(group: Group) -> Self {
        let votes = <OneShot<Value, Value> as Ledger<AtomicCommitment>>::open(group);
        Self { votes, crashed: false }
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, AtomicCommitment>) {
        self.votes.observe(who, at, seen);
    }

    fn crashed(&mut self, _: Process, _: u64) {
        self.crashed = true;
    }

    fn complete(&self, owed: &dyn Fn(Process) -> bool) -> bool {
        <OneShot<Value, Value> as Ledger<AtomicCommitment>>::complete(&self.votes, owed)
    }

    fn decision(&self, who: Process) -> Option<(Value, u64)> {
        <OneShot<Value, Value> as Ledger<AtomicCommitment>>::decision(&self.votes, who)
    }
}

impl AtomicCommitment {
    /// A vote against the transaction, and the decision to abort it.
    pub const ABORT: Value = Value(0);
    /// A vote for the transaction, and the decision to commit it.
    pub const COMMIT: Value = Value(1);
}

impl Problem for AtomicCommitment {
    const NAME: &'static str = "atomic-commitment";
    const STANDARD: bool = true;
    type Input = Value;
    type Output = Value;
    type Ledger = CommitmentLedger;
    const COUNTS_LOSSES: bool = true;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Value, name: &dyn Fn(Value) -> String) -> String {
        name(*output)
    }
}

const SOURCE: &str = "Bernstein, Hadzilacos, Goodman 1987, 7.3";

const REQUIREMENTS: &[Requirement<AtomicCommitment>] = &[
    Requirement {
        name: "uniform-agreement",
        aliases: &["agreement"],
        text: "no two processes decide differently, even if they fail later",
        source: SOURCE,
        class: Class::Safety,
        judge: Judge::Plain(decide_alike),
    },
    Requirement {
        name: "irrevocability",
        aliases: &[],
        text: "a process that has decided never decides anything else",
        source: SOURCE,
        class: Class::Safety,
        judge: Judge::Plain(decide_once),
    },
    Requirement {
        name: "commit-validity",
        aliases: &[],
        text: "a process commits only if all voted yes",
        source: SOURCE,
        class: Class::Validity,
        judge: Judge::Plain(commits_with_all),
    },
    Requirement {
        name: "abort-validity",
        aliases: &[],
        text: "if all voted yes, nobody crashed and no message was lost, no process aborts",
        source: SOURCE,
        class: Class::Validity,
        judge: Judge::Plain(aborts_with_reason),
    },
    Requirement {
        name: "termination",
        aliases: &["non-blocking"],
        text: "every correct process decides",
        source: "Skeen 1981; Guerraoui 1995",
        class: Class::Liveness,
        judge: Judge::Plain(decide_all),
    },
];

fn decide_alike(ledger: &CommitmentLedger, end: &End) -> Result<(), Breach> {
    same(&ledger.votes, |p| !end.liars.contains(p))
}

fn decide_once(ledger: &CommitmentLedger, end: &End) -> Result<(), Breach> {
    once(&ledger.votes, end)
}

fn decide_all(ledger: &CommitmentLedger, end: &End) -> Result<(), Breach> {
    all_decide(&ledger.votes, end, |p| end.correct(p))
}

/// The first process that decided this.
fn decided(ledger: &CommitmentLedger, end: &End, value: Value) -> Option<Process> {
    let honest = |p: Process| !end.liars.contains(p);
    ledger.votes.decided(honest).find(|(_, decision)| **decision == value).map(|(p, _)| p)
}

/// The first process that did not vote yes.
fn against(ledger: &CommitmentLedger, end: &End) -> Option<Process> {
    let vote = |p: &Process| ledger.votes.inputs[p.index()];
    end.group.processes().find(|p| vote(p) != Some(AtomicCommitment::COMMIT))
}

fn commits_with_all(ledger: &CommitmentLedger, end: &End) -> Result<(), Breach> {
    let commit = AtomicCommitment::COMMIT;
    match (decided(ledger, end, commit), against(ledger, end)) {
        (Some(p), Some(q)) => {
            breach(&[p, q], format!("{p} decided {}, and {q} did not vote for it", marked(&commit)))
        }
        _ => Ok(()),
    }
}

fn aborts_with_reason(ledger: &CommitmentLedger, end: &End) -> Result<(), Breach> {
    let failed = ledger.crashed || !end.faulty.is_empty();
    let excused = end.lost == Some(true) || failed || against(ledger, end).is_some();
    let abort = AtomicCommitment::ABORT;
    match decided(ledger, end, abort).filter(|_| !excused) {
        None => Ok(()),
        Some(p) => breach(&[p], format!("all voted yes, and {p} decided {}", marked(&abort))),
    }
}
