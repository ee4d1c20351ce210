//! Benchmark models with published state counts, used to validate the network checker.

pub(crate) mod abd;
pub(crate) mod atomic_commit;
pub(crate) mod centralised_paxos;
pub(crate) mod diffusion_broadcast;
pub(crate) mod nonblocking_commit;
pub(crate) mod paxos;
pub(crate) mod paxos_commit;
pub(crate) mod paxos_register;
pub(crate) mod register;
pub(crate) mod tla_specs;
pub(crate) mod two_phase;
pub(crate) mod unreplicated_register;

use quorate_kernel::{Problem, Requirement};

/// Returns the problem's requirements with the given names.
pub(crate) fn named<P: Problem>(names: &[&str]) -> Vec<Requirement<P>> {
    let known = P::requirements();
    let one = |name: &&str| known.iter().find(|r| r.name == *name).expect("a known requirement");
    names.iter().map(one).cloned().collect()
}
