//! Replays a counterexample in the simulator, as the command-line program does before it prints
//! one.

use quorate_kernel::Requirement;
use quorate_kernel::any::AnyProblem;
use quorate_simulator::semantics::Names;
use quorate_simulator::{ProtocolInstance, RunOutcome, RunPlan, SimulationRunner, TraceRecorder};
use quorate_trace::validator::{CounterexampleKind, validate};
use quorate_trace::{
    Event, Fault, FaultyProcess, Footer, Header, Outcome, TimingAssumptions, Trace, TraceModel,
};

use super::engines_under_test::GeneratedInstance;

/// The maximum number of events when the simulator replays a counterexample, including
/// self-addressed messages.
const EVENTS_MAX: u64 = 20_000;

/// Runs `plan`, the inputs, schedule and faults of a counterexample, in the simulator. Fails unless
/// the run violates `requirement` and ends within the limit on events.
pub(super) fn replay(
    setup: &GeneratedInstance,
    requirement: &Requirement<AnyProblem>,
    plan: &RunPlan,
) -> Result<(), String> {
    let alone = ProtocolInstance { requirements: vec![requirement.clone()], ..setup.as_dyn() };
    let result = alone.run(plan, EVENTS_MAX);
    match result.violations.is_empty() || result.outcome.truncated {
        true => Err("does not replay".into()),
        false => Ok(()),
    }
}

/// Simulates `plan`, a counterexample's schedule, and checks that the trace validator accepts the
/// run. The run must also be fair if it has a cycle or if `complete` is true.
pub(super) fn validate_run(
    setup: &GeneratedInstance,
    plan: &RunPlan,
    complete: bool,
) -> Result<(), String> {
    let names = Names::default();
    let unchecked = ProtocolInstance { requirements: Vec::new(), ..setup.as_dyn() };
    let ran = unchecked.recorded(plan, TraceRecorder::new(setup.group.n, names, &[], false));
    let ending = plan
        .cycle_start
        .or(complete.then_some(u64::MAX))
        .map_or(CounterexampleKind::Prefix, CounterexampleKind::Fair);
    let trace = trace(plan, &ran.outcome, ran.events.ok_or("is too long to record")?);
    validate(&trace, ending).map_err(|why| format!("is outside the model: {why}"))
}

/// Builds a trace that has only the fields which the validator reads.
fn trace(plan: &RunPlan, outcome: &RunOutcome, events: Vec<Event>) -> Trace {
    let (model, end) = (&plan.model, &outcome.end);
    let kind = |p| if end.byzantine.contains(p) { Fault::Traitor } else { Fault::Crash };
    let time = TimingAssumptions {
        clocks: None,
        ticks_per_ms: 1_000,
        delay_ticks: model.delay_ticks,
        gst: plan.gst,
        end_time: end.end_time,
        round_ticks: None,
        links: model.links,
        fifo: model.fifo,
        queues_self_messages: model.queues_self_messages,
        no_duplicates: !model.duplicates,
        restarts: model.restarts,
        lossy_disks: model.lossy_disks,
        complete: end.complete,
        plan: plan.to_record(Vec::new(), Vec::new()),
    };
    let (timing, faults) = (model.timing, Some(model.fault_kinds()));
    let header = Header {
        schema: String::new(),
        version: 0,
        protocol: String::new(),
        problem: String::new(),
        n: end.group.n,
        f: end.group.f,
        model: TraceModel { timing, faults, signed: false, protection: String::new() },
        seed: plan.seed,
        build: String::new(),
        rounds: 0,
        values: Vec::new(),
        settings: Default::default(),
        mutant: None,
        special: None,
        names: Vec::new(),
        roles: Vec::new(),
        observed: false,
        rules: Vec::new(),
        faulty: end.faulty.iter().map(|p| FaultyProcess { process: p.0, kind: kind(p) }).collect(),
        reproduce: String::new(),
        time: Some(time),
    };
    let (verdict, requirements) = (Outcome::Violated, Vec::new());
    let footer = Footer { verdict, requirements, rounds: 0, messages: 0, bits: 0, done_at: None };
    Trace { header, events, footer }
}
