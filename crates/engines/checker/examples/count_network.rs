//! Model checks one benchmark model, for comparison with published or recorded state counts.
//!
//! ```text
//! count_network MODEL [THREADS] [symmetry]
//! ```
//!
//! Prints states, transitions, depth, violations, states per second and bytes per state. Without a
//! model, lists the available ones.
#![allow(clippy::print_stdout)]

use std::time::Instant;

use quorate_checker::SearchProgress;
use quorate_checker::network::{NetworkQuestion, SearchFindings, explore};
use quorate_kernel::Protocol;

#[path = "../tests/suite/models/mod.rs"]
mod models;

use models::{
    abd, atomic_commit, centralised_paxos, diffusion_broadcast, nonblocking_commit, paxos,
    paxos_commit, paxos_register, register, tla_specs, two_phase, unreplicated_register,
};

/// The names of the benchmark models that take a size parameter. The upper-case suffix stands for a
/// number.
const MODELS: &[&str] = &[
    "two-phase-MANAGERS",
    "atomic-commit-PARTICIPANTS",
    "nonblocking-PROCESSES",
    "diffusion-PROCESSES",
    "paxos-PROPOSERS",
    "ballots-BALLOTS",
    "paxos-commit-RESOURCES",
    "paxos-register-CLIENTS",
    "single-copy-CLIENTS",
    "abd-CLIENTS",
    "abd-ordered-CLIENTS",
];

/// The number of threads, and whether symmetry reduction is on.
type ThreadsAndSymmetry = (usize, bool);

fn count<P: Protocol>(
    mut question: NetworkQuestion<'_, P>,
    (threads, symmetry): ThreadsAndSymmetry,
) -> SearchFindings {
    question.scope.symmetry = symmetry;
    explore(&question, threads, &SearchProgress::default())
}

fn search(model: &str, mode: ThreadsAndSymmetry) -> Option<SearchFindings> {
    if let Some((_, spec, published, _)) =
        tla_specs::PUBLISHED.iter().find(|board| board.0 == model)
    {
        println!(
            "{:?} counted as TLC does, {published:?} published",
            tla_specs::count_like_tlc(*spec)
        );
        return Some(count(tla_specs::question(spec), mode));
    }
    let (name, number) = model.rsplit_once('-')?;
    let size: u16 = number.parse().ok()?;
    Some(match name {
        "two-phase" => count(two_phase::question(size), mode),
        "atomic-commit" => count(atomic_commit::question(size), mode),
        "nonblocking" => count(nonblocking_commit::question(size), mode),
        "diffusion" => count(diffusion_broadcast::question(size, 1), mode),
        "ballots" => count(centralised_paxos::question(&u8::try_from(size).ok()?), mode),
        "paxos-commit" => count(paxos_commit::question(size), mode),
        "paxos" => count(paxos::question(&size), mode),
        "paxos-register" => {
            count(register::question::<paxos_register::Paxos>(&3, size, false), mode)
        }
        "single-copy" => {
            count(register::question::<unreplicated_register::SingleCopy>(&1, size, false), mode)
        }
        "abd" => count(register::question::<abd::Abd>(&3, size, false), mode),
        "abd-ordered" => count(register::question::<abd::Abd>(&3, size, true), mode),
        _ => return None,
    })
}

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let threads = args.get(1).and_then(|arg| arg.parse().ok()).unwrap_or(1);
    let symmetry = args.get(2).is_some_and(|arg| arg == "symmetry");
    let started = Instant::now();
    let Some(found) = args.first().and_then(|model| search(model, (threads, symmetry))) else {
        let boards: Vec<&str> = tla_specs::PUBLISHED.iter().map(|board| board.0).collect();
        return println!(
            "count_network MODEL [THREADS] [symmetry], where MODEL is one of\n{}\n{}",
            MODELS.join("\n"),
            boards.join("\n")
        );
    };
    let seconds = started.elapsed().as_secs_f64();
    let e = found.explored;
    println!(
        "{} states, {} transitions, depth {}, {} terminal states, {} violations",
        e.states,
        e.transitions,
        e.depth,
        e.terminal_states,
        found.counterexamples.len(),
    );
    println!(
        "{seconds:.2} s, {:.0} states/s, {:.1} bytes/state, collision probability {:.1e}",
        e.states as f64 / seconds,
        e.bytes as f64 / e.states as f64,
        found.collision_probability,
    );
    if symmetry {
        println!("{:?}", found.symmetry);
    }
    if let Some(stop) = found.stopped {
        println!("stopped: {stop:?}");
    }
}
