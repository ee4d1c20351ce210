//! The benchmarked searches, and a naive baseline that executes the same runs one at a time.

use quorate_checker::{RoundsQuestion, RoundsSearchStats, SearchBudget, SearchProgress, search};
use quorate_kernel::{Domain, Faults, Group, Problem, Process, ProcessSet, Rounds, Setup, Value};
use quorate_protocols::CataloguedRoundProtocol;
use quorate_protocols::consensus::flood_set::FloodSet;
use quorate_protocols::consensus::phase_king::PhaseKing;
use quorate_protocols::consensus::phase_king_3f::PhaseKing3f;
use quorate_protocols::generals::om::OralMessages;
use quorate_protocols::generals::sm::SignedMessages;
use quorate_simulator::semantics::{
    FaultModel, FaultScript, RoundFault, RoundSetup, check_requirements, run,
};

/// Returns the possible binary inputs of each process. If the protocol has one sender, only process
/// 0 has an input.
fn inputs<R: CataloguedRoundProtocol>(group: Group) -> Vec<Vec<Option<Value>>> {
    let both = || vec![Some(Value(0)), Some(Value(1))];
    let options = |p: Process| if R::describe().one_input && p.0 > 0 { vec![None] } else { both() };
    group.processes().map(options).collect()
}

fn configured<R: CataloguedRoundProtocol>(group: Group) -> R::Config {
    let setup = Setup::of(group, Domain::BINARY);
    R::configure(&setup).expect("the group fits the protocol")
}

/// Checks the protocol's promised requirements exhaustively on one thread.
fn search_all<R: CataloguedRoundProtocol>(group: Group) -> RoundsSearchStats {
    let config = configured::<R>(group);
    let question = RoundsQuestion {
        arena: RoundSetup::<R>::new(group, &config),
        model: FaultModel::of(group, R::describe().faults),
        inputs: inputs::<R>(group),
        faulty: None,
        requirements: promised_requirements::<R>(),
        symmetry: true,
        budget: SearchBudget::default(),
    };
    let answer = search(&question, 1, &SearchProgress::default());
    assert!(answer.stopped.is_none() && answer.findings.is_empty());
    answer.work
}

type Requirements<R> = Vec<quorate_kernel::Requirement<<R as Rounds>::Problem>>;

/// Returns the requirements that the protocol promises under its own fault model.
fn promised_requirements<R: CataloguedRoundProtocol>() -> Requirements<R> {
    let claims = R::describe().claims;
    let claimed = |name: &str| {
        claims
            .iter()
            .any(|c| c.requirement == name && c.faults >= R::describe().faults && c.is_promise())
    };
    <R::Problem as Problem>::requirements().iter().filter(|r| claimed(r.name)).cloned().collect()
}

/// Runs the exhaustive search of the named protocol and returns its statistics.
pub(crate) fn exhaustive(protocol: &str, n: u16, f: u16) -> RoundsSearchStats {
    let group = Group { n, f };
    match protocol {
        "flood-set" => search_all::<FloodSet>(group),
        "phase-king" => search_all::<PhaseKing>(group),
        "phase-king-3f" => search_all::<PhaseKing3f>(group),
        "om" => search_all::<OralMessages>(group),
        "sm" => search_all::<SignedMessages>(group),
        other => panic!("{other} is not measured"),
    }
}

/// Executes and checks every crash run of FloodSet from start to end, and returns the number of
/// runs.
pub(crate) fn enumerate_runs(n: u16, f: u16) -> u64 {
    let group = Group { n, f };
    let config = configured::<FloodSet>(group);
    let arena = RoundSetup::<FloodSet>::new(group, &config);
    let model = FaultModel::of(group, Faults::Crash);
    let requirements = promised_requirements::<FloodSet>();
    let mut runs = 0;
    for_each_crash_schedule(
        group,
        (1, arena.last),
        0,
        &mut FaultScript::default(),
        &mut |script| {
            for vector in 0..1u32 << n {
                let input = |p: Process| Some(Value((vector >> p.0 & 1) as u16));
                let inputs: Vec<Option<Value>> = group.processes().map(input).collect();
                let finished = run(arena, &model, &inputs, ProcessSet::new(), script, None);
                let finished = finished.expect("these crashes are granted");
                let results =
                    check_requirements(&requirements, &finished.observations, &finished.end);
                assert!(results.iter().all(|result| result.violation.is_none()));
                runs += 1;
            }
        },
    );
    runs
}

/// Calls `each` with every schedule in which at most f processes crash in rounds `round` to `last`.
fn for_each_crash_schedule<M>(
    group: Group,
    (round, last): (u16, u16),
    crashed: u32,
    script: &mut FaultScript<M>,
    each: &mut dyn FnMut(&mut FaultScript<M>),
) {
    if round > last {
        return each(script);
    }
    let all = (1u32 << group.n) - 1;
    for crashing in 0..=all {
        let after = crashed | crashing;
        if crashing & crashed != 0 || after.count_ones() > u32::from(group.f) {
            continue;
        }
        let (who, receivers) = (members(crashing), members(all & !after));
        // One bit for each message from a crashing process to a surviving one.
        for delivered in 0..1u64 << (who.len() * receivers.len()) {
            let len_before = script.faults.len();
            for (at, process) in who.iter().enumerate() {
                let row = delivered >> (at * receivers.len());
                let arrives = |(to, _): &(usize, &Process)| row >> to & 1 == 1;
                let reached = receivers.iter().enumerate().filter(arrives).map(|(_, p)| *p);
                let fault = RoundFault::Crash { process: *process, reached: reached.collect() };
                script.faults.push((round, fault));
            }
            for_each_crash_schedule(group, (round + 1, last), after, script, each);
            script.faults.truncate(len_before);
        }
    }
}

fn members(set: u32) -> Vec<Process> {
    (0..32).filter(|at| set >> at & 1 == 1).map(Process).collect()
}
