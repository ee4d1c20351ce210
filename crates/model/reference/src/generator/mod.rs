//! A generator of small random protocols, each with a question. A case is a function of its seed.

mod machine;
mod network;
mod problem;
mod random;
mod rounds;
mod rules;
pub(crate) mod table;

pub use machine::Machine;
pub use network::NetworkCase;
pub use problem::{Detail, Notes, Observed, Service, Signal};
pub use random::Random;
pub use rounds::{RoundMachine, RoundTable, RoundsCase};
pub use table::Table;

/// The problem that a generated protocol is held to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProblemKind {
    /// The catalogue's consensus.
    Consensus,
    /// [`Service`], with a ledger that sees no crashes.
    Service,
    /// [`Service`], with a ledger that sees crashes and restarts.
    WatchedService,
}

/// A protocol with a question.
#[derive(Clone, Debug)]
pub enum Case {
    /// On a network.
    Network(ProblemKind, NetworkCase),
    /// In rounds.
    Rounds(ProblemKind, RoundsCase),
}

impl Case {
    /// The case of a seed. One in five is in rounds.
    pub fn of(seed: u64) -> Self {
        use ProblemKind::{Consensus, Service, WatchedService};
        let random = &mut Random::new(seed);
        if random.percent(20) {
            let problem = random.pick(&[Consensus, Consensus, Service, WatchedService]);
            return Self::Rounds(problem, RoundsCase::draw(random, problem == Consensus));
        }
        let problem = random.pick(&[Consensus, Service, Service, WatchedService]);
        Self::Network(problem, NetworkCase::draw(random, problem == Consensus))
    }
}
