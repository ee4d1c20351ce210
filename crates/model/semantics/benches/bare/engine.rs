//! Runs the benchmark protocols in the round engine or as baseline loops.

use quorate_kernel::{Domain, Group, Process, ProcessSet, Setup, Value};
use quorate_protocols::CataloguedRoundProtocol;
use quorate_protocols::consensus::flood_set::FloodSet;
use quorate_protocols::consensus::phase_king::PhaseKing;
use quorate_protocols::generals::om::OralMessages;
use quorate_semantics::{FaultModel, FaultScript, RoundSetup, SynchronousRunCost, run};

/// Runs `R` without faults and returns its cost.
///
/// Even processes propose 0 and odd ones 1; a commander orders 1.
fn failure_free_cost<R: CataloguedRoundProtocol>(group: Group) -> SynchronousRunCost {
    let setup = Setup::of(group, Domain::BINARY);
    let config = R::configure(&setup).expect("the group fits the protocol");
    let proposal = |p: Process| Some(Value(p.0 % 2));
    let order = |p: Process| (p.0 == 0).then_some(Value(1));
    let input = |p| if R::describe().one_input { order(p) } else { proposal(p) };
    let inputs: Vec<Option<Value>> = group.processes().map(input).collect();
    let round_setup = RoundSetup::<R>::new(group, &config);
    let model = FaultModel::of(group, R::describe().faults);
    let finished =
        run(round_setup, &model, &inputs, ProcessSet::new(), &mut FaultScript::default(), None);
    finished.expect("a run without faults is granted").cost
}

/// Runs the named protocol in the round engine without faults and returns its cost.
pub(crate) fn run_engine(protocol: &str, n: u16, f: u16) -> SynchronousRunCost {
    let group = Group { n, f };
    match protocol {
        "phase-king" => failure_free_cost::<PhaseKing>(group),
        "flood-set" => failure_free_cost::<FloodSet>(group),
        "om" => failure_free_cost::<OralMessages>(group),
        other => panic!("there is no bare loop for {other}"),
    }
}

/// Runs the hand-written loop that exchanges the same messages as the named protocol, as a baseline
/// for benchmarks.
pub(crate) fn run_baseline(protocol: &str, n: u16, f: u16) -> super::BaselineResult {
    let (n, f) = (usize::from(n), usize::from(f));
    let inputs: Vec<u16> = (0..n).map(|p| p as u16 % 2).collect();
    match protocol {
        "phase-king" => super::phase_king(n, f, &inputs),
        "flood-set" => super::flood_set(n, f, &inputs),
        "om" => super::om(n, f, 1),
        other => panic!("there is no bare loop for {other}"),
    }
}
