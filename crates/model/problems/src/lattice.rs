//! Lattice agreement: the processes decide sets of which any two are comparable.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Breach, Class, End, Group, Judge, Ledger, Problem, Process, Renamed, Renaming, Requirement,
    Seen, Value, marked,
};

use crate::one_shot::breach;

/// Every process proposes values, one after the other, and decides larger and larger sets of them.
/// Of any two sets that are decided, one contains the other.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LatticeAgreement;

/// What each process proposed and decided.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Sets {
    /// The values that each process proposed.
    pub proposed: Vec<BTreeSet<Value>>,
    /// The sets that each process decided, in order, and when.
    pub decided: Vec<Vec<(BTreeSet<Value>, u64)>>,
}

impl Renamed for Sets {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.proposed);
        by.by_process(&mut self.decided);
    }
}

impl Ledger<LatticeAgreement> for Sets {
    fn open(group: Group) -> Self {
        let size = group.size();
        Self { proposed: vec![BTreeSet::new(); size], decided: vec![Vec::new(); size] }
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, LatticeAgreement>) {
        match seen {
            Seen::Input(value) => _ = self.proposed[who.index()].insert(*value),
            Seen::Output(set) => self.decided[who.index()].push((set.clone(), at)),
        }
    }

    fn decision(&self, who: Process) -> Option<(BTreeSet<Value>, u64)> {
        self.decided.get(who.index())?.last().cloned()
    }
}

impl Sets {
    /// The sets that correct processes decided, each with its process.
    fn all(&self, end: &End) -> impl Iterator<Item = (Process, &BTreeSet<Value>)> + Clone {
        let correct = end.group.processes().filter(|p| !end.liars.contains(*p));
        let correct: Vec<Process> = correct.collect();
        correct
            .into_iter()
            .flat_map(|p| self.decided[p.index()].iter().map(move |(set, _)| (p, set)))
    }
}

impl Problem for LatticeAgreement {
    const NAME: &'static str = "lattice-agreement";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = BTreeSet<Value>;
    type Ledger = Sets;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &BTreeSet<Value>, name: &dyn Fn(Value) -> String) -> String {
        let values: Vec<String> = output.iter().map(|value| name(*value)).collect();
        format!("{{{}}}", values.join(", "))
    }
}

const REQUIREMENTS: &[Requirement<LatticeAgreement>] = &[
    Requirement {
        name: "comparability",
        aliases: &[],
        text: "of any two sets that are decided, one contains the other",
        source: "Attiya, Herlihy, Rachman 1995",
        class: Class::Safety,
        judge: Judge::Plain(comparability),
    },
    Requirement {
        name: "stability",
        aliases: &[],
        text: "a process decides no set that lacks a value of one that it decided before",
        source: "Faleiro et al. 2012",
        class: Class::Safety,
        judge: Judge::Plain(stability),
    },
    Requirement {
        name: "validity-proposed",
        aliases: &["non-triviality"],
        text: "every value of a set that is decided was proposed",
        source: "Faleiro et al. 2012",
        class: Class::Validity,
        judge: Judge::Plain(proposed),
    },
    Requirement {
        name: "termination",
        aliases: &["inclusivity"],
        text: "every value that a correct process proposes is in a set that it decides",
        source: "Faleiro et al. 2012",
        class: Class::Liveness,
        judge: Judge::Plain(included),
    },
];

fn comparability(ledger: &Sets, end: &End) -> Result<(), Breach> {
    for (p, one) in ledger.all(end) {
        let apart =
            |(_, other): &(_, &BTreeSet<Value>)| !one.is_subset(other) && !one.is_superset(other);
        if let Some((q, other)) = ledger.all(end).find(apart) {
            let (one, other) = (marked(one), marked(other));
            return breach(&[p, q], format!("{p} decided {one} and {q} decided {other}"));
        }
    }
    Ok(())
}

fn stability(ledger: &Sets, end: &End) -> Result<(), Breach> {
    for p in end.group.processes().filter(|p| !end.liars.contains(*p)) {
        for pair in ledger.decided[p.index()].windows(2) {
            if let [(before, _), (after, _)] = pair
                && !before.is_subset(after)
            {
                let (before, after) = (marked(before), marked(after));
                return breach(&[p], format!("{p} decided {before}, and then {after}"));
            }
        }
    }
    Ok(())
}

fn proposed(ledger: &Sets, end: &End) -> Result<(), Breach> {
    if !end.liars.is_empty() {
        return Ok(());
    }
    let is_known = |value: &Value| ledger.proposed.iter().any(|all| all.contains(value));
    for (p, set) in ledger.all(end) {
        if let Some(value) = set.iter().find(|value| !is_known(value)) {
            let value = marked(value);
            return breach(&[p], format!("{p} decided a set with {value}, which nobody proposed"));
        }
    }
    Ok(())
}

fn included(ledger: &Sets, end: &End) -> Result<(), Breach> {
    if !end.settled {
        return Ok(());
    }
    for p in end.group.processes().filter(|p| end.correct(*p)) {
        let last = ledger.decided[p.index()].last();
        let lacks = |value: &&Value| !last.is_some_and(|(set, _)| set.contains(value));
        if let Some(value) = ledger.proposed[p.index()].iter().find(lacks) {
            let value = marked(value);
            return breach(&[p], format!("{p} proposed {value}, and has decided no set with it"));
        }
    }
    Ok(())
}
