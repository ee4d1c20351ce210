//! A test fixture that configures a synchronous protocol for a group and model-checks it.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredRounds, run};
use quorate_checker::search_erased;
use quorate_checker::{
    RoundsQuestion, RoundsSearchResult, ScriptedRun, SearchBudget, SearchProgress,
};
use quorate_kernel::any::{AnyData, AnyProblem, AnyRounds};
use quorate_kernel::{
    Domain, Faults, Group, Mutation, Process, ProtocolDescriptor, Requirement, Rounds, Setup, Value,
};
use quorate_simulator::semantics::{FaultModel, RoundSetup};

/// Returns the groups at which a protocol is tested: all admissible ones with n up to 4, and the
/// smallest that tolerates one fault if that is larger.
pub(crate) fn test_groups(descriptor: &ProtocolDescriptor) -> Vec<Group> {
    let admits = |group: &Group| group.f < group.n && (descriptor.bound.admits)(*group);
    let mut test_groups: Vec<Group> =
        (1..=4).flat_map(|n| (0..n).map(move |f| Group { n, f })).filter(admits).collect();
    let first = (2..=8).map(|n| Group { n, f: 1 }).find(admits);
    test_groups.extend(first.filter(|group| group.n > 4));
    test_groups
}

/// Returns those of the [`test_groups`] that a test can search exhaustively.
pub(crate) fn searched_groups(descriptor: &ProtocolDescriptor) -> Vec<Group> {
    let mut groups = test_groups(descriptor);
    groups.retain(|group| !descriptor.slow_groups.contains(&(group.n, group.f)));
    groups
}

/// A round-based protocol configured for one group and value domain.
pub(crate) struct RoundsFixture {
    /// The protocol's metadata from the catalogue: its name, system model, rules and claims.
    pub(crate) descriptor: ProtocolDescriptor,
    /// The round-based protocol under test, with its configuration.
    pub(crate) protocol: Arc<dyn ConfiguredRounds>,
    /// The group size and fault bound.
    pub(crate) group: Group,
    /// The values that may be proposed.
    pub(crate) domain: Domain,
    /// The last round of a run.
    pub(crate) last_round: u16,
}

/// Converts the inputs of the processes to type-erased values.
pub(crate) fn erased_inputs(inputs: &[Option<Value>]) -> Vec<Option<AnyData>> {
    inputs.iter().map(|input| input.map(AnyData::new)).collect()
}

impl RoundsFixture {
    /// Configures a protocol with the given parameter settings.
    ///
    /// # Errors
    /// Fails if the protocol is not round-based or rejects the configuration.
    pub(crate) fn new(
        descriptor: &ProtocolDescriptor,
        group: Group,
        domain: Domain,
        settings: &[(String, String)],
    ) -> Result<Self, String> {
        let setup = Setup { settings: settings.to_vec(), ..Setup::of(group, domain) };
        let configure = quorate_built_in::catalogue()
            .find(descriptor.name)
            .and_then(|entry| entry.code.in_rounds.clone());
        let missing = || format!("{} is not in the catalogue in rounds", descriptor.name);
        let protocol = configure.ok_or_else(missing)?(&setup)?;
        let last_round = AnyRounds::rounds(group, protocol.config());
        let (descriptor, protocol) = (descriptor.clone(), protocol.into());
        Ok(Self { descriptor, protocol, group, domain, last_round })
    }

    /// Configures a protocol for two values, with its default parameters.
    pub(crate) fn binary(descriptor: &ProtocolDescriptor, group: Group) -> Self {
        Self::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup")
    }

    /// Returns the fixed parameters of a run: group, configuration, last round and mutation.
    pub(crate) fn round_setup(&self) -> RoundSetup<'_, AnyRounds> {
        RoundSetup {
            group: self.group,
            config: self.protocol.config(),
            last: self.last_round,
            mutation: Mutation::None,
        }
    }

    /// Returns the possible inputs of each process.
    pub(crate) fn inputs(&self) -> Vec<Vec<Option<Value>>> {
        let every: Vec<Option<Value>> = self.domain.values().map(Some).collect();
        let proposes = |p: Process| !self.descriptor.one_input || p == Process(0);
        let all = self.group.processes();
        all.map(|p| if proposes(p) { every.clone() } else { vec![None] }).collect()
    }

    /// Returns all requirements of the protocol's problem.
    pub(crate) fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        AnyRounds::requirements(self.protocol.config())
    }

    /// Returns the requirements with the given names.
    pub(crate) fn requirements_named(&self, names: &[&str]) -> Vec<Requirement<AnyProblem>> {
        let mut all = self.requirements();
        all.retain(|one| names.contains(&one.name));
        all
    }

    /// Builds the model-checking problem for an exhaustive search of the given requirements under a
    /// fault model.
    pub(crate) fn question(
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
    pub(crate) fn search(&self, faults: Faults, names: &[&str]) -> RoundsSearchResult<AnyRounds> {
        let question =
            self.question(FaultModel::of(self.group, faults), self.requirements_named(names), true);
        search_erased(&question, 2, &SearchProgress::default())
    }

    /// Model-checks the named requirements with the given kind of fault, like `search`, but stops
    /// early if one of the initial passes with few faults finds a violation.
    pub(crate) fn search_until_violation(
        &self,
        faults: Faults,
        names: &[&str],
    ) -> RoundsSearchResult<AnyRounds> {
        let model = FaultModel::of(self.group, faults);
        let mut question = self.question(model, self.requirements_named(names), true);
        question.budget.after_violation = Some(0);
        search_erased(&question, 2, &SearchProgress::default())
    }

    /// Replays a counterexample and returns whether it violates the requirement.
    ///
    /// # Errors
    /// Fails if the model does not admit the faults of the counterexample.
    pub(crate) fn replays_violation(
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
