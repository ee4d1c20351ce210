//! Benchmarks exhaustive model checking on one thread against Stateright: `bench-checkers SYSTEM
//! MODEL-SIZE`.
//!
//! Prints the model, the system, CPU nanoseconds per state, the number of states, and peak memory
//! in bytes per state. Asserts the known numbers of states and transitions.

use std::process::ExitCode;

use cpu_time::ProcessTime;

/// The reference models from the tests of Quorate's checker.
#[expect(dead_code, reason = "not every model is compared")]
#[path = "../../../crates/engines/checker/tests/suite/models/mod.rs"]
mod models;
mod ours;
mod paxos;
mod two_phase;

/// The size of a state space: states, transitions and depth.
type Counts = (u64, u64, u64);

/// Stateright's search order. Quorate searches breadth first.
#[derive(Clone, Copy)]
enum Order {
    DepthFirst,
    BreadthFirst,
}

/// Explores a model exhaustively with Stateright.
fn stateright<M>(model: M, order: Order) -> Counts
where
    M: stateright::Model + Send + Sync + 'static,
    M::State: Clone + PartialEq + std::hash::Hash + Send + Sync + 'static,
    M::Action: Clone + PartialEq,
{
    use stateright::Checker;
    let builder = model.checker().threads(1);
    match order {
        Order::DepthFirst => found(&builder.spawn_dfs().join()),
        Order::BreadthFirst => found(&builder.spawn_bfs().join()),
    }
}

fn found<M>(checker: &impl stateright::Checker<M>) -> Counts
where
    M: stateright::Model,
    M::State: Clone + PartialEq + std::hash::Hash,
    M::Action: Clone + PartialEq,
{
    assert!(checker.discoveries().is_empty(), "every property holds");
    let states = [checker.unique_state_count(), checker.state_count(), checker.max_depth()];
    let [states, transitions, depth] = states.map(|count| count as u64);
    (states, transitions, depth)
}

fn search(system: &str, model: &str, size: u16) -> Option<Counts> {
    let order = match system {
        "quorate" => return ours::search(model, size),
        "stateright-dfs" => Order::DepthFirst,
        "stateright-bfs" => Order::BreadthFirst,
        _ => return None,
    };
    match model {
        "two-phase" => Some(stateright(two_phase::TwoPhaseCommit { managers: size.into() }, order)),
        "paxos-register" => Some(stateright(paxos::model(size.into()), order)),
        _ => None,
    }
}

/// Returns the numbers of states and transitions that every checker must find.
fn known(model: &str, size: u16) -> Option<(u64, u64)> {
    match (model, size) {
        ("two-phase", 7) => Some((296_448, 2_744_706)),
        ("two-phase", 8) => Some((1_745_408, 18_507_778)),
        ("paxos-register", 2) => Some((16_668, 32_971)),
        ("paxos-register", 3) => Some((1_194_428, 2_420_477)),
        _ => None,
    }
}

/// Returns the peak resident memory of this process, if `/proc` reports it.
fn peak_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [system, name] = &args[..] else { return usage() };
    let Some((model, Ok(size))) = name.rsplit_once('-').map(|(m, size)| (m, size.parse())) else {
        return usage();
    };
    let Some(known) = known(model, size) else { return usage() };
    let start = ProcessTime::now();
    let Some((states, transitions, _)) = search(system, model, size) else { return usage() };
    let each = start.elapsed().as_nanos() as f64 / states as f64;
    assert_eq!((states, transitions), known, "{system} counts something else in {name}");
    let bytes = peak_bytes().map_or("-".into(), |all| format!("{:.1}", all as f64 / states as f64));
    println!("{name} {system} {each:.1} {states} {bytes}");
    ExitCode::SUCCESS
}

fn usage() -> ExitCode {
    eprintln!(
        "bench-checkers quorate|stateright-dfs|stateright-bfs two-phase-7|8 or paxos-register-2|3"
    );
    ExitCode::from(2)
}
