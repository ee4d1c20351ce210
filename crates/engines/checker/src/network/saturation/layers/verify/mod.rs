//! Verifies a [`BallotCertificate`], which claims that some requirements hold for any number of
//! ballots.
//!
//! A certificate lists *cuts*: sets of the states that can occur between two ballots. It also lists
//! *representatives*, which are local states that take the place of others at the end of a ballot,
//! and it may divide each process into *parts* that share no variable. An *agent* is one part of
//! one process. None of that is trusted. The verifier looks for no cut and no representative
//! itself, and checks five things:
//!
//! 1. The beginning of a run leads into the cuts, and so does one ballot from each cut
//!    (`layers.rs`).
//! 2. No state on the way violates a requirement (`layers.rs`).
//! 3. Every step keeps the conditions of *communication closure*, under which the steps of any run
//!    can be sorted by their ballots (`steps.rs`).
//! 4. Each representative does all that the state does whose place it takes (`replacements.rs`).
//! 5. Every state of an exhaustive search with a few real ballots lies in a cut, and violates no
//!    requirement (`real_ballots.rs`).
//!
//! The first four are an induction on the number of ballots. They get their transitions from the
//! same [`System`] as the search. They use none of its shortcuts, and judge the draws of ballots on
//! the plain executions of the handlers. The fifth knows nothing of sorting by ballots, of parts or
//! of that system, so it can find a mistake that the others share.

mod executions;
mod layers;
mod membership;
mod reader;
mod real_ballots;
mod real_steps;
mod replacements;
mod steps;

use quorate_kernel::Protocol;
use quorate_kernel::any::AnyProtocol;

use self::layers::Explorer;
use self::reader::Claims;
pub use self::real_ballots::RealBallotSearch;
use self::steps::Rules;
use super::generalised;
use super::parts::Parts;
use super::report::Interruption;
use super::system::{Blueprint, System};
use crate::network::question::ballots::{BallotCertificate, Reason};
use crate::network::saturation::limits::Work;
use crate::network::saturation::{Question, served_requirements};
use crate::{SearchProgress, StopReason};

/// The most agents. The search keeps a set of agents in one word.
const AGENTS_MAX: u16 = 64;

/// What a valid certificate proves, and how much was checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerifiedBallots {
    /// The number of states within ballots, each with a set of local states for every process.
    pub states: u64,
    /// The exhaustive search with real ballots, all of whose states lie in the cuts.
    pub real: RealBallotSearch,
    /// Whether the certificate's bound on the entries of a log has ended some run.
    pub limits_entries: bool,
    /// Whether some run was not followed because it retries a request whose write a crash has
    /// interrupted.
    pub limits_retries: bool,
}

/// Why a certificate was not accepted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Rejection {
    /// The certificate is no proof for this protocol. The text is a clause that says why.
    Invalid(String),
    /// The verifier has not come to its end, so the certificate may or may not be valid.
    Stopped(StopReason),
}

impl From<StopReason> for Rejection {
    fn from(reason: StopReason) -> Self {
        Self::Stopped(reason)
    }
}

/// Translates the failures of [`System`]. Where the search would try again, the verifier refuses.
impl From<Interruption> for Rejection {
    fn from(interruption: Interruption) -> Self {
        let why = match interruption {
            Interruption::Stopped(reason) => return Self::Stopped(reason),
            Interruption::Obstacle(obstacle) if obstacle.reason == Reason::HidesBallot => {
                "an implementation of `Renamed` leaves out a field that holds a ballot"
            }
            Interruption::Obstacle(_) => {
                "a handler uses a ballot that it has neither received nor asked for"
            }
            // Of these, a system reports only the first.
            Interruption::NewParts | Interruption::Unserved(_) | Interruption::Outdated => {
                "the certificate divides a process into parts that share a variable"
            }
        };
        Self::Invalid(why.into())
    }
}

type Result<T> = std::result::Result<T, Rejection>;

/// Refuses the certificate, for the reason in the clause `why`.
fn refuse<T>(why: impl Into<String>) -> Result<T> {
    Err(Rejection::Invalid(why.into()))
}

/// Checks that a certificate proves its requirements for a question and any number of ballots.
pub(crate) fn verify(
    asked: &Question<'_>,
    certificate: &BallotCertificate,
    progress: &SearchProgress,
) -> Result<VerifiedBallots> {
    // This question has all runs of the one that was asked, whatever the certificate says.
    let question = generalised(asked, false, certificate.queues_self_messages);
    let served = claimed_requirements(asked, certificate)?;

    // Parts can be checked only if the handlers report which variables they touch. A message to
    // oneself that is handled within the same step would belong to two parts.
    let can_divide =
        AnyProtocol::has_footprints(asked.config) && question.scope.own_messages_max == 0;
    if certificate.parts.is_some() && !can_divide {
        return refuse("the processes of this protocol cannot be divided into independent parts");
    }
    let parts = certificate.parts.as_deref().map(Parts::with);
    let blueprint = Blueprint { question: &question, served, parts, entries: certificate.entries };
    let mut system = System::in_current_ballot(blueprint, Work::new(asked, progress));
    if system.agents() > AGENTS_MAX {
        return refuse(format!(
            "the processes are divided into more than {AGENTS_MAX} parts in all"
        ));
    }

    // Checks 1 to 4. The facts come last, because only then have all of them been met.
    let claims = Claims::read(&mut system, certificate)?;
    let mut rules = Rules::new(system, &claims);
    let replacements = replacements::check(&mut rules, &claims)?;
    let states = Explorer::new(&mut rules, &claims).check_all()?;
    rules.check_facts()?;

    let mut system = rules.system;
    if system.graph.interner.is_truncated.get() {
        return refuse("a handler's random choices have too many outcomes to check them all");
    }
    let limits_entries = system.exceeds_entries;
    let limits_retries = system.exceeds_retries;

    // Check 5.
    let real = real_ballots::compare(&mut system, &claims, &replacements)?;
    Ok(VerifiedBallots { states, real, limits_entries, limits_retries })
}

/// Returns the requirements that a certificate names: bit k stands for requirement k. Fails if one
/// is not monotone in this question, because its facts would then not show every violation.
fn claimed_requirements(asked: &Question<'_>, certificate: &BallotCertificate) -> Result<u64> {
    let monotone = served_requirements(asked);
    let mut claimed = 0;
    for name in &certificate.requirements {
        match asked.requirements.iter().position(|requirement| requirement.name == name) {
            Some(index) if monotone >> index & 1 == 1 => claimed |= 1 << index,
            _ => {
                return refuse(format!(
                    "{name} is not a requirement that this method can prove here"
                ));
            }
        }
    }
    Ok(claimed)
}
