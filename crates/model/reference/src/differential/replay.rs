//! Makes the run of a violation again, as the program does before it shows one.

use quorate_kernel::Requirement;
use quorate_kernel::any::AnyProblem;
use quorate_semantics::Names;
use quorate_simulator::{Instance, Outcome, Plan, Recorder, Runner};
use quorate_trace::{Closing, Event, Faulty, Header, Model, Time, Trace};
use quorate_validator::{Ending, validate};

use super::engines::Setup;

/// The most events of a replay. Messages of a process to itself count.
const EVENTS_MAX: u64 = 20_000;

/// Checks that the simulator's run of a plan violates a requirement.
pub(super) fn replay(
    setup: &Setup,
    requirement: &Requirement<AnyProblem>,
    plan: &Plan,
) -> Result<(), String> {
    let alone = Instance { requirements: vec![requirement.clone()], ..setup.cast() };
    let judged = alone.run(plan, EVENTS_MAX);
    match judged.breaches.is_empty() || judged.outcome.cut {
        true => Err("does not replay".into()),
        false => Ok(()),
    }
}

/// Checks that the validator accepts the run of a plan. `complete` says that the run is.
pub(super) fn validated(setup: &Setup, plan: &Plan, complete: bool) -> Result<(), String> {
    let names = Names((0..3).map(|value| value.to_string()).collect());
    let unjudged = Instance { requirements: Vec::new(), ..setup.cast() };
    let ran = unjudged.recorded(plan, Recorder::new(setup.group.n, names, &[], false));
    let ending = plan.circle.or(complete.then_some(u64::MAX)).map_or(Ending::Prefix, Ending::Fair);
    let trace = trace(plan, &ran.outcome, ran.events.ok_or("is too long to record")?);
    validate(&trace, ending).map_err(|why| format!("is outside the model: {why}"))
}

/// A trace with all that the validator reads.
fn trace(plan: &Plan, outcome: &Outcome, events: Vec<Event>) -> Trace {
    let (conditions, end) = (&plan.conditions, &outcome.end);
    let kind = |p| if end.liars.contains(p) { "traitor" } else { "crash" }.into();
    let time = Time {
        ticks_per_ms: 1_000,
        delay_ticks: conditions.delay_ticks,
        calm_from: plan.calm_from,
        over_at: end.over_at,
        round_ticks: None,
        links: conditions.links.word().into(),
        fifo: conditions.fifo,
        once: false,
        restarts: conditions.restarts,
        forgetful: conditions.forgetful,
        settled: end.settled,
        plan: plan.written(Vec::new(), Vec::new()),
    };
    let (timing, faults) = (conditions.timing.word().into(), conditions.word());
    let header = Header {
        schema: String::new(),
        version: 0,
        protocol: String::new(),
        problem: String::new(),
        n: end.group.n,
        f: end.group.f,
        model: Model { timing, faults, signed: false, protection: String::new() },
        seed: plan.seed,
        build: String::new(),
        rounds: 0,
        values: Vec::new(),
        settings: Default::default(),
        mutant: None,
        special: None,
        rules: Vec::new(),
        faulty: end.faulty.iter().map(|p| Faulty { process: p.0, kind: kind(p) }).collect(),
        reproduce: String::new(),
        time: Some(time),
    };
    let (verdict, requirements) = Default::default();
    let closing = Closing { verdict, requirements, rounds: 0, messages: 0, bits: 0, done_at: None };
    Trace { header, events, closing }
}
