//! Consensus as Paxos states it: acceptors vote in ballots, and only one value is chosen.
//!
//! A value is *chosen* once a majority has accepted it in one ballot, even if no process knows
//! that. So a run can choose two values and still keep agreement, which speaks only of decisions.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::monotone::{History, LocalEvent, Witnesses, outputs_where};
use quorate_kernel::{
    Ballot, DataType, Form, Group, Monitor, Observation, Observations, Problem, Process,
    ProcessSet, Reflect, Renamed, Renaming, Requirement, RequirementClass, RunEnd, Term, Value,
    Violation, marked_text,
};

use crate::consensus::{self, Consensus, ConsensusObservations, ConsensusProblem};
use crate::one_shot_problems::violation;

/// The consensus problem for a protocol whose acceptors report their votes. It adds the requirement
/// `one-value-chosen` to those of [`Consensus`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ConsensusByVotes;

/// An output in [`ConsensusByVotes`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum VoteOrDecision {
    /// The process decides this value.
    Decision(Value),
    /// The process has accepted this value in this ballot. It is an
    /// [auxiliary](Problem::is_auxiliary) output.
    Vote(Ballot, Value),
}

/// A decision is shown as its value, as in [`Consensus`].
impl Reflect for VoteOrDecision {
    fn to_term(&self, form: Form) -> Term {
        match *self {
            Self::Decision(value) => value.to_term(form),
            Self::Vote(ballot, value) => (ballot, value).to_term(form),
        }
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}

impl Renamed for VoteOrDecision {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Decision(value) => value.rename(by),
            Self::Vote(ballot, value) => {
                ballot.rename(by);
                value.rename(by);
            }
        }
    }
}

/// The proposals, decisions and votes of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct VoteObservations {
    consensus: ConsensusObservations,
    /// Who has voted in which ballot, for the values that are not chosen yet. A vote counts for
    /// ever, even after its acceptor has replaced it or has lost its disk.
    voters: BTreeMap<(Ballot, Value), ProcessSet>,
    /// The chosen values, each with the first ballot that has chosen it.
    chosen: BTreeMap<Value, Ballot>,
}

impl VoteObservations {
    fn count_vote(&mut self, voter: Process, ballot: Ballot, value: Value) {
        // More votes for a chosen value cannot matter. Without them, a search has fewer states.
        if self.chosen.contains_key(&value) {
            return;
        }

        let voters = self.voters.entry((ballot, value)).or_default();
        voters.insert(voter);
        let processes = self.consensus.inputs.len();
        if 2 * voters.len() > processes {
            self.chosen.insert(value, ballot);
            self.voters.retain(|(_, other), _| *other != value);
        }
    }
}

impl Renamed for VoteObservations {
    fn rename(&mut self, by: &Renaming) {
        self.consensus.rename(by);
        self.voters.rename(by);
        self.chosen.rename(by);
    }
}

impl Observations<ConsensusByVotes> for VoteObservations {
    fn open(group: Group) -> Self {
        let consensus = Observations::<Consensus>::open(group);
        Self { consensus, voters: BTreeMap::new(), chosen: BTreeMap::new() }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, ConsensusByVotes>) {
        let observation = match observation {
            Observation::Input(proposal) => Observation::<Consensus>::Input(proposal),
            Observation::Output(VoteOrDecision::Decision(value)) => Observation::Output(value),
            Observation::Output(&VoteOrDecision::Vote(ballot, value)) => {
                return self.count_vote(who, ballot, value);
            }
        };
        self.consensus.observe(who, at, observation);
    }

    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        Observations::<Consensus>::complete(&self.consensus, required)
    }

    fn decision(&self, who: Process) -> Option<(VoteOrDecision, u64)> {
        let (value, at) = Observations::<Consensus>::decision(&self.consensus, who)?;
        Some((VoteOrDecision::Decision(value), at))
    }
}

impl Problem for ConsensusByVotes {
    const NAME: &'static str = Consensus::NAME;
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    const AUXILIARY_REQUIREMENTS: &'static [&'static str] = &[ONE_VALUE_CHOSEN];
    type Input = Value;
    type Output = VoteOrDecision;
    type Observations = VoteObservations;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &VoteOrDecision, name: &dyn Fn(Value) -> String) -> String {
        match *output {
            VoteOrDecision::Decision(value) => name(value),
            VoteOrDecision::Vote(ballot, value) => format!("accepted {ballot}: {}", name(value)),
        }
    }

    /// A vote counts once it is stored, even if a crash keeps the acceptor from telling anybody.
    fn precedes_messages(output: &VoteOrDecision) -> bool {
        Self::is_auxiliary(output)
    }

    fn is_auxiliary(output: &VoteOrDecision) -> bool {
        matches!(output, VoteOrDecision::Vote(..))
    }
}

impl ConsensusProblem for ConsensusByVotes {
    fn decision(output: &VoteOrDecision) -> Option<Value> {
        match *output {
            VoteOrDecision::Decision(value) => Some(value),
            VoteOrDecision::Vote(..) => None,
        }
    }

    fn vote(output: &VoteOrDecision) -> Option<(Ballot, Value)> {
        match *output {
            VoteOrDecision::Decision(_) => None,
            VoteOrDecision::Vote(ballot, value) => Some((ballot, value)),
        }
    }

    fn decisions(observations: &VoteObservations) -> &ConsensusObservations {
        &observations.consensus
    }
}

const ONE_VALUE_CHOSEN: &str = "one-value-chosen";

const REQUIREMENTS: &[Requirement<ConsensusByVotes>] = &[
    consensus::agreement(),
    consensus::uniform_agreement(),
    consensus::irrevocability(),
    consensus::integrity(),
    consensus::weak_integrity(),
    consensus::validity_all(),
    consensus::validity_proposed(),
    Requirement {
        name: ONE_VALUE_CHOSEN,
        aliases: &[],
        text: "only one value is chosen, that is, accepted by a majority in one ballot",
        source: "Lamport 2001, 2.1 and 2.2",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::All, each_vote, check_one_value_chosen),
    },
    consensus::termination(),
    consensus::deadline(),
];

/// Returns one fact for each vote of a step.
fn each_vote(
    _: &mut History<ConsensusByVotes>,
    step: &[LocalEvent<ConsensusByVotes>],
) -> Vec<History<ConsensusByVotes>> {
    outputs_where(step, ConsensusByVotes::is_auxiliary)
}

fn check_one_value_chosen(observations: &VoteObservations, _: &RunEnd) -> Result<(), Violation> {
    if observations.chosen.len() < 2 {
        return Ok(());
    }

    let mut choices = Vec::from_iter(&observations.chosen);
    choices.sort_by_key(|(_, ballot)| **ballot);
    let [first, second] = [choices[0], choices[1]]
        .map(|(value, ballot)| format!("{} in ballot {ballot}", marked_text(value)));
    violation(&[], format!("a majority accepted {first}, and a majority accepted {second}"))
}
