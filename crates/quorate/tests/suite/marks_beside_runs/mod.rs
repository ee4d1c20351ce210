//! Compares the proof for all sizes and ballots with real runs of the same handlers in Rust.
//!
//! `certificates.rs` looks up the steps of the built-in protocols in their certificates.
//! `programs.rs` looks for runs that contradict the proofs of generated handlers.

mod certificates;
mod classes;
mod coordinator;
mod episodes;
mod grammar;
mod history;
mod programs;
mod raft;
mod slots;

use quorate::kernel::Mutation;
use quorate::prelude::*;
use quorate::threshold::theorem::{FaultKind, Resilience, Sizes, Theorem};
use quorate::threshold::voting::AnonymousCode;
use quorate::threshold::voting::machine::Machine;
use quorate_all_sizes::marked::{Obstacle, Proof, Prover};

/// The work after which a proof is given up, in units of about a microsecond.
const WORK_MAX: u64 = 10_000_000;

fn machine<H: VotingHandlers>(setup: &Setup) -> Box<dyn Machine> {
    let code = AnonymousCode::of::<Voting<H>>();
    let catch = |work: &mut dyn FnMut()| {
        work();
        Ok(())
    };
    (code.machine)(setup, Mutation::None, catch).expect("the settings are anonymous")
}

/// Tries to prove some requirements for all n > 2f. The verifier is left out, so that it cannot
/// hide a mistake of the prover.
fn prove<H: VotingHandlers>(setup: &Setup, requirements: &[&str]) -> Result<Proof, Obstacle> {
    let theorem = Theorem {
        requirements: requirements.iter().map(ToString::to_string).collect(),
        sizes: Sizes::within(Resilience { per_n: 1, per_f: 2, constant: 1 }),
        faults: FaultKind::Crash,
        has_restarts: H::describe().restarts,
        has_losses: true,
    };
    Prover::new(&mut *machine::<H>(setup), 1, theorem, &|work| work > WORK_MAX).prove(&[])
}

fn setup_with(settings: &[(&str, &str)]) -> Setup {
    let settings = settings.iter().map(|&(key, value)| (key.into(), value.into())).collect();
    Setup { settings, ..Setup::of(Group { n: 3, f: 1 }, Domain::BINARY) }
}
