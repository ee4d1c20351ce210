//! A test fixture that configures a synchronous protocol for a group and model-checks it.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredRounds, entry, run, search};
use quorate_checker::{
    RoundsQuestion, RoundsSearchResult, ScriptedRun, SearchBudget, SearchProgress,
};
use quorate_kernel::any::{AnyData, AnyProblem, AnyRounds};
use quorate_kernel::{Domain, Faults, Group, Mutation, Process, Requirement, Rounds, Setup, Value};
use quorate_protocols::ProtocolDescriptor;
use quorate_simulator::semantics::{FaultModel, RoundSetup};

/// Returns the groups at which a protocol is tested: all admissible ones with n up to 4, and the
/// smallest that tolerates one fault if that is larger.
pub fn test_groups(descriptor: &ProtocolDescriptor) -> Vec<Group> {
    let admits = |group: &Group| group.f < group.n && (descriptor.bound.admits)(*group);
    let mut test_groups: Vec<Group> =
        (1..=4).flat_map(|n| (0..n).map(move |f| Group { n, f })).filter(admits).collect();
    let first = (2..=8).map(|n| Group { n, f: 1 }).find(admits);
    test_groups.extend(first.filter(|group| group.n > 4));
    test_groups
}

/// A round-based protocol configured for one group and value domain.
pub struct RoundsFixture {
    /// The protocol's metadata from the catalogue: its name, system model, rules and claims.
    pub descriptor: ProtocolDescriptor,
    /// The round-based protocol under test, with its configuration.
    pub protocol: Arc<dyn ConfiguredRounds>,
    /// The group size and fault bound.
    pub group: Group,
    /// The values that may be proposed.
    pub domain: Domain,
    /// The last round of a run.
    pub last_round: u16,
    /// The mutation (deliberate bug) injected into the protocol, if any.
    pub mutation: Mutation,
}

/// Converts the inputs of the processes to type-erased values.
pub fn erased_inputs(inputs: &[Option<Value>]) -> Vec<Option<AnyData>> {
    inputs.iter().map(|input| input.map(AnyData::new)).collect()
}

/// The result of model checking one requirement.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RequirementCheckOutcome {
    /// The requirement holds in every run.
    Holds,
    /// Some run violates the requirement.
    Violated,
    /// The search stopped early without finding a violation, so it is unknown whether the
    /// requirement holds.
    Unknown,
}

impl RoundsFixture {
    /// Configures a protocol with the given parameter settings.
    ///
    /// # Errors
    /// Fails if the protocol is not round-based or rejects the configuration.
    pub fn new(
        descriptor: &ProtocolDescriptor,
        group: Group,
        domain: Domain,
        settings: &[(String, String)],
    ) -> Result<Self, String> {
        let setup = Setup { settings: settings.to_vec(), ..Setup::of(group, domain) };
        let configure = entry(descriptor.name).and_then(|entry| entry.code.in_rounds.clone());
        let missing = || format!("{} is not in the catalogue in rounds", descriptor.name);
        let protocol = configure.ok_or_else(missing)?(&setup)?;
        let last_round = AnyRounds::rounds(group, protocol.config());
        let (descriptor, protocol, mutation) =
            (descriptor.clone(), protocol.into(), Mutation::None);
        Ok(Self { descriptor, protocol, group, domain, last_round, mutation })
    }

    /// Returns the fixed parameters of a run: group, configuration, last round and mutation.
    pub fn round_setup(&self) -> RoundSetup<'_, AnyRounds> {
        RoundSetup {
            group: self.group,
            config: self.protocol.config(),
            last: self.last_round,
            mutation: self.mutation,
        }
    }

    /// Returns the possible inputs of each process.
    pub fn inputs(&self) -> Vec<Vec<Option<Value>>> {
        let every: Vec<Option<Value>> = self.domain.values().map(Some).collect();
        let proposes = |p: Process| !self.descriptor.one_input || p == Process(0);
        let all = self.group.processes();
        all.map(|p| if proposes(p) { every.clone() } else { vec![None] }).collect()
    }

    /// Returns all requirements of the protocol's problem.
    pub fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        AnyRounds::requirements(self.protocol.config())
    }

    /// Returns the requirements with the given names.
    pub fn requirements_named(&self, names: &[&str]) -> Vec<Requirement<AnyProblem>> {
        let mut all = self.requirements();
        all.retain(|one| names.contains(&one.name));
        all
    }

    /// Builds the model-checking problem for an exhaustive search of the given requirements under a
    /// fault model.
    pub fn question(
        &self,
        model: FaultModel,
        requirements: Vec<Requirement<AnyProblem>>,
        symmetry: bool,
    ) -> RoundsQuestion<'_, AnyRounds> {
        RoundsQuestion {
            arena: self.round_setup(),
            model,
            inputs: self.inputs().iter().map(|options| erased_inputs(options)).collect(),
            faulty: None,
            requirements,
            symmetry,
            budget: SearchBudget::default(),
        }
    }

    /// Checks the named requirements in every run with the given kind of fault.
    pub fn search(&self, faults: Faults, names: &[&str]) -> RoundsSearchResult<AnyRounds> {
        let question =
            self.question(FaultModel::of(self.group, faults), self.requirements_named(names), true);
        search(&question, 2, &SearchProgress::default())
    }

    /// Model-checks the named requirements with the given kind of fault, like `search`, but stops
    /// early if one of the initial passes with few faults finds a violation.
    pub fn search_until_violation(
        &self,
        faults: Faults,
        names: &[&str],
    ) -> RoundsSearchResult<AnyRounds> {
        let model = FaultModel::of(self.group, faults);
        let mut question = self.question(model, self.requirements_named(names), true);
        question.budget.after_violation = Some(std::time::Duration::ZERO);
        search(&question, 2, &SearchProgress::default())
    }

    /// Returns whether a search found the requirement with this index to hold or to be violated, or
    /// left that unknown.
    pub fn outcome(
        answer: &RoundsSearchResult<AnyRounds>,
        requirement: usize,
    ) -> RequirementCheckOutcome {
        if answer.findings.iter().any(|finding| finding.requirement == requirement) {
            return RequirementCheckOutcome::Violated;
        }
        if answer.stopped.is_some() {
            RequirementCheckOutcome::Unknown
        } else {
            RequirementCheckOutcome::Holds
        }
    }

    /// Replays a counterexample and returns whether it violates the requirement.
    ///
    /// # Errors
    /// Fails if the model does not admit the faults of the counterexample.
    pub fn replays_violation(
        &self,
        model: &FaultModel,
        requirement: &Requirement<AnyProblem>,
        counterexample: &ScriptedRun<AnyRounds>,
    ) -> Result<bool, String> {
        let (mut script, faulty) = (counterexample.script.clone(), counterexample.faulty.clone());
        let done =
            run(self.round_setup(), model, &counterexample.inputs, faulty, &mut script, None)?;
        Ok(requirement.check(&done.observations, &done.end).is_err())
    }
}
