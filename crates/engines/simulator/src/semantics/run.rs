//! Executes a whole synchronous run and checks its requirements.

use quorate_kernel::{
    Faults, Observations, Problem, ProcessSet, Requirement, RoundInput, Rounds, RunEnd, Violation,
};
use quorate_trace::Event;

use crate::semantics::{
    FaultModel, RoundAdversary, RoundEngine, RoundSetup, RoundTraceRecorder, SynchronousRunCost,
};

/// The result of a synchronous run: its recorded inputs and decisions, cost, fired protocol rules
/// and trace events.
#[derive(Debug)]
pub struct FinishedSynchronousRun<R: Rounds> {
    /// The recorded inputs and outputs of the run, on which requirements are checked.
    pub observations: <R::Problem as Problem>::Observations,
    /// The faulty processes, the decision deadline and the other facts about the run that
    /// requirement checks need.
    pub end: RunEnd,
    /// The cost of the run in rounds, messages and bits.
    pub cost: SynchronousRunCost,
    /// The bit set of the protocol's pseudocode rules that fired in the run: bit k stands for rule
    /// k.
    pub cited: u64,
    /// The processes in whose state or sent messages a bit flipped.
    pub hit: ProcessSet,
    /// The trace events; empty if the run was not recorded, or was too long for that.
    pub events: Vec<Event>,
    /// The recorded history and the faulty processes after each round but the last, for checking
    /// requirements on prefixes of the run.
    prefixes: Vec<(<R::Problem as Problem>::Observations, RunEnd)>,
}

impl<R: Rounds> FinishedSynchronousRun<R> {
    /// Checks the requirements at the end of the run. A requirement that is not built in is also
    /// checked after each round.
    pub fn check(
        &self,
        requirements: &[Requirement<R::Problem>],
    ) -> Vec<CheckedRequirement<R::Problem>> {
        let results = requirements.iter().map(|one| {
            let mut prefixes = self.prefixes.iter().filter(|_| !one.is_standard());
            let early = prefixes.find_map(|(observations, end)| one.check(observations, end).err());
            let violation = early.or_else(|| one.check(&self.observations, &self.end).err());
            CheckedRequirement { requirement: one.clone(), violation }
        });
        results.collect()
    }
}

/// Turns the facts about a complete run into those about its prefix up to `round`, in which
/// liveness obligations are not yet due.
pub fn prefix_end(end: RunEnd, round: u16) -> RunEnd {
    RunEnd { complete: false, end_time: round.into(), ..end }
}

/// Runs a protocol to its last round under an adversary.
///
/// # Errors
/// If the adversary injects a fault that the model does not allow, or cannot carry out its script.
pub fn run<R: Rounds>(
    setup: RoundSetup<'_, R>,
    model: &FaultModel,
    inputs: &[Option<RoundInput<R>>],
    faulty: ProcessSet,
    adversary: &mut dyn RoundAdversary<R>,
    recorder: Option<RoundTraceRecorder>,
) -> Result<FinishedSynchronousRun<R>, String> {
    let mut engine = RoundEngine::start(setup, model.clone(), inputs, faulty, recorder)?;
    let mut prefixes = Vec::new();
    while !engine.is_over() {
        let flips = adversary.state_flips(&engine);
        let outgoing = engine.send_phase(&flips)?;
        let faults = adversary.faults(&engine, &outgoing)?;
        engine.receive_phase(&outgoing, &faults)?;
        if !engine.is_over() {
            let end =
                run_end(&setup, model, (engine.faulty(), engine.crashed()), engine.has_lost());
            prefixes
                .push((engine.observations().clone(), prefix_end(end, prefixes.len() as u16 + 1)));
        }
    }
    let end = run_end(&setup, model, (engine.faulty(), engine.crashed()), engine.has_lost());
    let (observations, mut cost, cited) =
        (engine.observations().clone(), engine.cost(), engine.cited());
    cost.rounds = time_to_decide(&setup, &observations, &end).unwrap_or(cost.rounds);
    let hit = engine.hit().clone();
    let events = engine.into_recorder().map(RoundTraceRecorder::into_events).unwrap_or_default();
    Ok(FinishedSynchronousRun { observations, end, cost, cited, hit, events, prefixes })
}

/// Returns the round in which the last correct process decided; `None` if one never did, or if no
/// process is correct.
pub fn time_to_decide<R: Rounds>(
    setup: &RoundSetup<'_, R>,
    observations: &<R::Problem as Problem>::Observations,
    end: &RunEnd,
) -> Option<u16> {
    let correct = setup.group.processes().filter(|p| end.correct(*p));
    let rounds = correct.map(|p| observations.decision(p).map(|(_, round)| round as u16));
    rounds.collect::<Option<Vec<u16>>>()?.into_iter().max()
}

/// Builds the facts about a complete synchronous run that requirement checks need: the faulty and
/// Byzantine processes and the decision deadline.
pub fn run_end<R: Rounds>(
    setup: &RoundSetup<'_, R>,
    model: &FaultModel,
    (faulty, crashed): (&ProcessSet, &ProcessSet),
    has_lost: bool,
) -> RunEnd {
    let failed: ProcessSet = faulty.iter().chain(crashed.iter()).collect();
    let failures = failed.len() as u16;
    let deadline = u64::from(R::deadline(setup.group, setup.config, failures));
    let byzantine =
        if model.faults == Faults::Byzantine { faulty.clone() } else { ProcessSet::new() };
    let end_time = u64::from(setup.last);
    RunEnd {
        group: setup.group,
        faulty: failed,
        byzantine,
        complete: true,
        terminal: true,
        deadline,
        gst: 0,
        end_time,
        lost: Some(has_lost),
    }
}

/// The result of checking one requirement on one run.
pub struct CheckedRequirement<P: Problem> {
    /// The requirement that was checked.
    pub requirement: Requirement<P>,
    /// The violation, or `None` if the requirement holds.
    pub violation: Option<Violation>,
}

impl<P: Problem> std::fmt::Debug for CheckedRequirement<P> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{}: {:?}", self.requirement.name, self.violation)
    }
}

/// Checks each requirement on a run's recorded inputs and outputs, given the facts in `end`, such
/// as its faulty processes.
pub fn check_requirements<P: Problem>(
    requirements: &[Requirement<P>],
    observations: &P::Observations,
    end: &RunEnd,
) -> Vec<CheckedRequirement<P>> {
    let results = requirements.iter().map(|requirement| CheckedRequirement {
        requirement: requirement.clone(),
        violation: requirement.check(observations, end).err(),
    });
    results.collect()
}
