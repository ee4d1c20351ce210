//! Generates test cases that compare the engines: small random protocols, each with a system model
//! and bounds to check it under. A case is a function of its seed.

mod network_case;
mod random;
mod rounds_case;
mod rule_generator;
mod rule_interpreter;
pub(crate) mod rule_table;
mod test_problems;

pub use network_case::MessagePassingTestCase;
pub use random::Random;
pub use rounds_case::{RoundRuleInterpreter, RoundRuleTable, SynchronousTestCase};
pub use rule_interpreter::RuleInterpreter;
pub use rule_table::RuleTable;
pub use test_problems::{
    GeneratedProblem, LockServiceHistory, LockServiceOutput, LockServiceProblem,
    RecordedTimingDetail,
};

/// The problem whose requirements a generated protocol is checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProblemKind {
    /// The generated protocol is checked against the requirements of consensus.
    Consensus,
    /// The generated protocol is checked against the variant of [`LockServiceProblem`] whose
    /// requirements cannot see crashes.
    Service,
    /// The generated protocol is checked against the variant of [`LockServiceProblem`] whose
    /// requirements can see crashes and restarts.
    CrashAwareService,
}

/// A test case: a randomly generated protocol, with the problem, system model and bounds to check
/// it under.
#[derive(Clone, Debug)]
pub enum GeneratedCase {
    /// A test case with a random message-passing protocol, and the problem that it is checked
    /// against.
    Network(ProblemKind, MessagePassingTestCase),
    /// A test case with a random protocol in synchronous rounds, and the problem that it is checked
    /// against.
    Rounds(ProblemKind, SynchronousTestCase),
}

impl GeneratedCase {
    /// Generates a random protocol and system model from a seed. One in five uses synchronous
    /// rounds.
    pub fn of(seed: u64) -> Self {
        use ProblemKind::{Consensus, CrashAwareService, Service};
        let random = &mut Random::new(seed);
        if random.percent(20) {
            let problem = random.pick(&[Consensus, Consensus, Service, CrashAwareService]);
            return Self::Rounds(problem, SynchronousTestCase::draw(random, problem == Consensus));
        }
        let problem = random.pick(&[Consensus, Service, Service, CrashAwareService]);
        Self::Network(problem, MessagePassingTestCase::draw(random, problem == Consensus))
    }
}
