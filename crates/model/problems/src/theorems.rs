//! Impossibility results and lower bounds, which hold for every protocol.

use quorate_kernel::{Faults, Group, ProtocolDescriptor, SystemAssumptions, Timing, claim_applies};

/// An impossibility theorem: the reason why a problem cannot be solved under some assumptions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ImpossibilityTheorem {
    /// The statement of the theorem.
    pub text: &'static str,
    /// The authors and year of the theorem's publication.
    pub source: &'static str,
    /// True if the theorem applies only to deterministic algorithms.
    pub deterministic: bool,
    /// The `quorate prove` command that demonstrates the theorem.
    pub proof: ProofCommand,
}

/// The command that demonstrates a theorem, at the requested size or at a small one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProofCommand {
    /// The theorem is demonstrated by `quorate prove traitors` (too many Byzantine processes), at
    /// the requested n and f.
    Traitors,
    /// The theorem is demonstrated by `quorate prove traitors --late` (Byzantine processes and late
    /// messages), at the requested n and f.
    LateTraitors,
    /// The theorem (FLP) is demonstrated by `quorate prove asynchrony`, for three processes of
    /// which one may be late.
    Asynchrony,
    /// The theorem (two partitioned halves decide differently) is demonstrated by `quorate prove
    /// asynchrony`, at the requested n and f.
    Partition,
    /// The theorem (a slow commander looks like a failed one) is demonstrated by `quorate prove
    /// asynchrony --order`, for three processes.
    SlowSender,
}

/// The requirements that a protocol must satisfy to count as solving a problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProblemSpec {
    /// The identifier of the agreement problem, such as `consensus` or `replicated-log`.
    pub problem: &'static str,
    /// The problem's name as it appears in a sentence.
    pub title: &'static str,
    /// The requirements, as groups of alternatives. One requirement of each group must hold.
    pub requirements: &'static [&'static [&'static str]],
}

impl ProblemSpec {
    /// Returns true if the protocol, with its default settings, claims to solve this problem under
    /// the assumptions.
    pub fn is_solved_by(
        &self,
        descriptor: &ProtocolDescriptor,
        assumptions: SystemAssumptions,
    ) -> bool {
        let is_claimed = |name: &&str| {
            let named = descriptor.claims.iter().filter(|claim| claim.requirement == *name);
            named
                .filter(|claim| claim.applies_with(&[]))
                .any(|claim| claim_applies(claim, assumptions))
        };
        descriptor.problem == self.problem
            && self.requirements.iter().all(|any| any.iter().any(is_claimed))
    }
}

/// The agreement problems, each with the requirements that define it.
pub const PROBLEM_SPECS: &[ProblemSpec] = &[
    ProblemSpec {
        problem: "consensus",
        title: "consensus",
        requirements: &[
            &["agreement", "uniform-agreement"],
            &["integrity", "validity-all", "validity-proposed"],
            &["termination"],
        ],
    },
    ProblemSpec {
        problem: "generals",
        title: "the Byzantine generals",
        requirements: &[&["ic1"], &["ic2"], &["termination"]],
    },
    ProblemSpec {
        problem: "interactive-consistency",
        title: "interactive consistency",
        requirements: &[&["vector-agreement"], &["vector-integrity"], &["termination"]],
    },
    ProblemSpec {
        problem: "replicated-log",
        title: "a replicated log",
        requirements: &[&["log-agreement"], &["termination"]],
    },
];

/// Returns a known theorem by which a problem of [`PROBLEM_SPECS`] is unsolvable under the
/// assumptions, if there is one. `signed` is true if messages may be signed.
pub fn impossible(
    problem: &str,
    assumptions: SystemAssumptions,
    signed: bool,
) -> Option<ImpossibilityTheorem> {
    let Group { n, f } = assumptions.group;
    let (n, f) = (u32::from(n), u32::from(f));
    if f == 0 || assumptions.faults == Faults::None {
        return None;
    }
    let byzantine = assumptions.faults == Faults::Byzantine;
    let is_broadcast = matches!(problem, "generals" | "interactive-consistency");
    match assumptions.timing {
        Timing::Synchronous if !byzantine => None,
        Timing::Synchronous if !signed && n <= 3 * f && (n > 2 || !is_broadcast) => {
            Some(ORAL_BOUND)
        }
        Timing::Synchronous if !is_broadcast && n <= 2 * f => Some(SIGNED_BOUND),
        Timing::Synchronous => None,
        _ if is_broadcast => Some(SLOW_SENDER),
        _ if byzantine && n <= 3 * f => Some(LATE_BYZANTINE_BOUND),
        _ if n <= 2 * f => Some(PARTITION_BOUND),
        Timing::Asynchronous => Some(FLP),
        Timing::Partial => None,
    }
}

const ORAL_BOUND: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "without signatures, agreement needs n > 3f",
    source: "Pease, Shostak, Lamport 1980",
    deterministic: false,
    proof: ProofCommand::Traitors,
};

const SIGNED_BOUND: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "deciding the value that all correct processes propose needs n > 2f, with or without \
        signatures",
    source: "Dolev, Strong 1983",
    deterministic: false,
    proof: ProofCommand::Traitors,
};

const SLOW_SENDER: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "the others need the commander's order, but cannot wait for it for ever: a failed \
        commander is indistinguishable from a slow one",
    source: "Fischer, Lynch, Paterson 1985",
    deterministic: false,
    proof: ProofCommand::SlowSender,
};

const LATE_BYZANTINE_BOUND: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "if messages may be late, Byzantine agreement needs n > 3f, even with signatures",
    source: "Bracha, Toueg 1985; Dwork, Lynch, Stockmeyer 1988",
    deterministic: false,
    proof: ProofCommand::LateTraitors,
};

const PARTITION_BOUND: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "if messages may be late, two partitioned halves can decide differently, so n > 2f is \
        needed",
    source: "Bracha, Toueg 1985; Dwork, Lynch, Stockmeyer 1988",
    deterministic: false,
    proof: ProofCommand::Partition,
};

const FLP: ImpossibilityTheorem = ImpossibilityTheorem {
    text: "without a bound on delays, no deterministic algorithm always decides if one process \
        may crash",
    source: "Fischer, Lynch, Paterson 1985",
    deterministic: true,
    proof: ProofCommand::Asynchrony,
};

/// Returns the lower bound on the worst-case number of synchronous rounds: f + 1, or n - 1 if all
/// but one process may fail, and never less than 1.
#[must_use]
pub fn rounds_needed(group: Group) -> u16 {
    group.f.saturating_add(1).min(group.n.saturating_sub(1)).max(1)
}
