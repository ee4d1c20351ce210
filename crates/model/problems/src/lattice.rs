//! Lattice agreement: the processes decide sets of which any two are comparable.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::monotone::{History, LocalEvent, Witnesses, each_output};
use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, Renamed, Renaming, Requirement,
    RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::one_shot_problems::violation;

/// The lattice agreement problem: every process proposes values, one after the other, and decides
/// larger and larger sets of them. Of any two sets that are decided, one contains the other.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LatticeAgreement;

/// The observations of a lattice agreement run: each process's proposals and decided sets.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LatticeObservations {
    /// The values that each process proposed.
    pub proposed: Vec<BTreeSet<Value>>,
    /// The sets that each process decided, in order, and when.
    pub decided: Vec<Vec<(BTreeSet<Value>, u64)>>,
}

impl Renamed for LatticeObservations {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.proposed);
        by.by_process(&mut self.decided);
    }
}

impl Observations<LatticeAgreement> for LatticeObservations {
    fn open(group: Group) -> Self {
        let size = group.size();
        Self { proposed: vec![BTreeSet::new(); size], decided: vec![Vec::new(); size] }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, LatticeAgreement>) {
        match observation {
            Observation::Input(value) => _ = self.proposed[who.index()].insert(*value),
            Observation::Output(set) => self.decided[who.index()].push((set.clone(), at)),
        }
    }

    fn decision(&self, who: Process) -> Option<(BTreeSet<Value>, u64)> {
        self.decided.get(who.index())?.last().cloned()
    }
}

impl LatticeObservations {
    /// Returns the sets decided by non-Byzantine processes, each with its process.
    fn decided_sets(
        &self,
        end: &RunEnd,
    ) -> impl Iterator<Item = (Process, &BTreeSet<Value>)> + Clone {
        let correct = end.group.processes().filter(|p| !end.byzantine.contains(*p));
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
    type Observations = LatticeObservations;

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
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_output, comparability),
    },
    Requirement {
        name: "stability",
        aliases: &[],
        text: "a process decides no set that lacks a value of one that it decided before",
        source: "Faleiro et al. 2012",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::One, successive_decisions, stability),
    },
    Requirement {
        name: "validity-proposed",
        aliases: &["non-triviality"],
        text: "every value of a set that is decided was proposed",
        source: "Faleiro et al. 2012",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(Witnesses::OneWithInputs, each_output, proposed),
    },
    Requirement {
        name: "termination",
        aliases: &["inclusivity"],
        text: "every value that a correct process proposes is in a set that it decides",
        source: "Faleiro et al. 2012",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(inclusivity),
    },
];

/// The fact of a step is its decisions, after the one before them.
fn successive_decisions(
    last: &mut History<LatticeAgreement>,
    step: &[LocalEvent<LatticeAgreement>],
) -> Vec<History<LatticeAgreement>> {
    let all = History::from_iter(
        last.iter().chain(step).filter(|event| event.output().is_some()).cloned(),
    );
    *last = all.last().cloned().into_iter().collect();
    vec![all]
}

fn comparability(observations: &LatticeObservations, end: &RunEnd) -> Result<(), Violation> {
    for (p, one) in observations.decided_sets(end) {
        let incomparable =
            |(_, other): &(_, &BTreeSet<Value>)| !one.is_subset(other) && !one.is_superset(other);
        if let Some((q, other)) = observations.decided_sets(end).find(incomparable) {
            let (one, other) = (marked_text(one), marked_text(other));
            return violation(&[p, q], format!("{p} decided {one} and {q} decided {other}"));
        }
    }
    Ok(())
}

fn stability(observations: &LatticeObservations, end: &RunEnd) -> Result<(), Violation> {
    for p in end.group.processes().filter(|p| !end.byzantine.contains(*p)) {
        for pair in observations.decided[p.index()].windows(2) {
            if let [(before, _), (after, _)] = pair
                && !before.is_subset(after)
            {
                let (before, after) = (marked_text(before), marked_text(after));
                return violation(&[p], format!("{p} decided {before}, and then {after}"));
            }
        }
    }
    Ok(())
}

fn proposed(observations: &LatticeObservations, end: &RunEnd) -> Result<(), Violation> {
    if !end.byzantine.is_empty() {
        return Ok(());
    }
    let is_known =
        |value: &Value| observations.proposed.iter().any(|proposals| proposals.contains(value));
    for (p, set) in observations.decided_sets(end) {
        if let Some(value) = set.iter().find(|value| !is_known(value)) {
            let value = marked_text(value);
            return violation(
                &[p],
                format!("{p} decided a set with {value}, which nobody proposed"),
            );
        }
    }
    Ok(())
}

fn inclusivity(observations: &LatticeObservations, end: &RunEnd) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    for p in end.group.processes().filter(|p| end.correct(*p)) {
        let last = observations.decided[p.index()].last();
        let lacks = |value: &&Value| !last.is_some_and(|(set, _)| set.contains(value));
        if let Some(value) = observations.proposed[p.index()].iter().find(lacks) {
            let value = marked_text(value);
            return violation(
                &[p],
                format!("{p} proposed {value}, and has decided no set with it"),
            );
        }
    }
    Ok(())
}
