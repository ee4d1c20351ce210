//! Questions on a network: every run within bounds, or many seeded ones.

use quorate_checker::network::{Order, Orders, Scope, all_inputs, ask};
use quorate_checker::{Budget, Progress};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Domain, Faults, Group, Process, ProcessSet, Protocol, Value};
use quorate_protocols::Card;
use quorate_protocols::museum::{Happening, Room, Way};
use quorate_semantics::{Conditions, FaultEvent, Names};
use quorate_simulator::{EVENTS_MAX, Fate, Letter, Plan, Recorder, Runner, Sweep};

use super::told::{lines, names_of};
use super::{MEMORY, Query, Reply, Shortest, named, settings};
use crate::hosted::{Instance, instance_over, runner};

const TICKS_PER_MS: u64 = 1_000;

/// Asks a question about a network.
pub(super) fn ask_network(card: &Card, query: Query<'_>) -> Result<Reply, String> {
    let Query { room, requirements, flaw, told, .. } = query;
    let (Way::Network { timing, links, .. } | Way::Sweep { timing, links, .. }) = room.way else {
        return Err("a room in rounds is no room on a network".into());
    };
    let group = Group { n: room.group.0, f: room.group.1 };
    let mut conditions = Conditions::of(group, timing, links, room.faults);
    conditions.restarts = room.faults <= Faults::Crash && card.restarts;
    for one in room.happens {
        if let Happening::Delay { ms } = one {
            conditions.delay_ticks = ms * TICKS_PER_MS;
        }
    }
    let domain = Domain { size: room.values };
    let mut instance = instance_over(domain, card, group, conditions, &settings(room), &[])?;
    instance.requirements = named(AnyProtocol::requirements(&instance.config), requirements)?;
    instance.workload.given = room.inputs();
    instance.flaw = flaw;
    happen(&mut instance, room.happens);
    match room.way {
        Way::Sweep { runs, .. } => sweep(&instance, requirements, runs),
        _ => {
            // The command of the room says `--requests-first`.
            instance.swarm.late_requests = false;
            search(&instance, room, told)
        }
    }
}

/// Sets up what is so in every run of a sweep.
fn happen(instance: &mut Instance, happens: &[Happening]) {
    let set = |all: &[u16]| all.iter().map(|p| Process(*p)).collect::<ProcessSet>();
    let crash = |process| FaultEvent::Crash { process, within: None, forgotten: 0 };
    let said = &mut instance.swarm.said;
    for one in happens {
        match *one {
            Happening::Cut { from, to, both, ms: (at, until) } => {
                let ways = [(from, to), (to, from)];
                for (from, to) in ways.into_iter().take(1 + usize::from(both)) {
                    let cut = FaultEvent::Cut { from: set(from), to: set(to) };
                    let heal = FaultEvent::Heal { from: set(from), to: set(to) };
                    said.fault_events.push((at * TICKS_PER_MS, cut));
                    said.fault_events.push((until * TICKS_PER_MS, heal));
                }
            }
            Happening::Down { process, ms: (at, until) } => {
                let process = Process(process);
                said.fault_events.push((at * TICKS_PER_MS, crash(process)));
                said.fault_events.push((until * TICKS_PER_MS, FaultEvent::Restart { process }));
            }
            Happening::Gone { process, ms } => {
                said.fault_events.push((ms * TICKS_PER_MS, crash(Process(process))));
            }
            Happening::Ask { process, ms, value } => {
                let asked = (ms * TICKS_PER_MS, Process(process), Value(value));
                instance.workload.beside.push(asked);
                instance.swarm.late_requests = false;
            }
            Happening::Delay { ms } => {
                said.delay_ticks = Some((ms * TICKS_PER_MS, ms * TICKS_PER_MS));
            }
            Happening::Message { link: (from, to), number, ms } => {
                let letter = Letter { from: Process(from), to: Process(to), number };
                let fate = ms.map_or(Fate::Lost, |ms| Fate::Arrives(ms * TICKS_PER_MS));
                said.fates.insert(letter, fate);
            }
        }
    }
}

/// Every run within bounds.
fn search(instance: &Instance, room: &Room, told: bool) -> Result<Reply, String> {
    let Way::Network { timers, crashes, restarts, lies, .. } = room.way else {
        return Err("this room is not one of a search".into());
    };
    let conditions = &instance.swarm.conditions;
    let owed = instance.requirements.iter().any(|one| one.class.is_liveness());
    let mut scope = Scope::under(conditions, owed);
    let in_rounds = instance.workload.protocol.round_ticks().is_some();
    scope.timers = timers.or(scope.timers.filter(|_| !in_rounds));
    scope.crashes = crashes.unwrap_or(scope.crashes);
    scope.restarts = restarts.unwrap_or(scope.restarts);
    scope.lies = lies;
    scope.any_number &= !instance.workload.card.counts_losses;
    scope.rounds = room.rounds.filter(|_| !in_rounds).map(u32::from);
    scope.collapse = true;
    let watching = instance.workload.card.watches_crashes;
    let faulty = scope.failing(instance.group, conditions, watching);
    let proposes = |p: Process| !instance.workload.card.one_input || p == Process(0);
    let inputs = match room.inputs() {
        Some(given) => vec![given],
        None => all_inputs(instance.group, &[Value(0), Value(1)], &proposes),
    };
    let budget = Budget { memory_bytes: MEMORY, ..Budget::default() };
    let order = Order::default();
    let values = Vec::new();
    let (wide, threads, keep) = (false, 1, None);
    let orders =
        Orders { scope, inputs, values, faulty, budget, wide, threads, order, keep, hosts: None };
    let came = ask(&instance.cast(), &orders, None, &Progress::default());
    let found = &came.findings;
    let open = found.stopped.is_some() || owed && (found.cut_off.any() || found.endless);
    let mut reply = Reply {
        broken: vec![None; instance.requirements.len()],
        holds: found.broken.is_empty() && !open,
        states: found.explored.states,
        ..Reply::default()
    };
    for (broken, plan) in found.broken.iter().zip(&came.plans) {
        let again = instance.run(plan, EVENTS_MAX).breaches;
        if !again.iter().any(|(place, _)| *place == broken.requirement) {
            return Err("the simulator does not break it in the run that was found".into());
        }
        let run = if told { tell(instance, plan) } else { String::new() };
        let length = broken.run.moves.len() as u64;
        reply.broken[broken.requirement] = Some(Shortest { length, run });
    }
    Ok(reply)
}

fn tell(instance: &Instance, plan: &Plan) -> String {
    let names = Names(names_of(2, instance.workload.card.problem));
    let recorder = Recorder::new(instance.group.n, names, &instance.workload.card.rules, true);
    lines(&instance.cast().recorded(plan, recorder).events.unwrap_or_default())
}

/// Seeded runs, up to the first that breaks something.
fn sweep(instance: &Instance, names: &[&str], runs: u64) -> Result<Reply, String> {
    let requirements: Vec<&'static str> =
        instance.requirements.iter().map(|one| one.name).collect();
    let made = Sweep {
        runner: &*runner(instance)?,
        requirements: &requirements,
        unpromised: &[],
        seeds: (1, 1 + runs),
        threads: 1,
        keep_going: false,
        audited: false,
        events_max: EVENTS_MAX,
        until: None,
        progress: &quorate_simulator::Progress::default(),
    }
    .make();
    if let Some(objection) = made.objection {
        return Err(objection);
    }
    let mut broken = vec![None; names.len()];
    if let Some(failing) = &made.failure {
        let run = String::new();
        broken[failing.requirement] = Some(Shortest { length: failing.seed, run });
    }
    Ok(Reply {
        holds: made.failure.is_none(),
        broken,
        states: made.tally.runs,
        messages: made.tally.messages.mean().round() as u64,
        ticks: made.tally.ticks.mean().round() as u64,
    })
}
