//! Verifies a [`BallotCertificate`].
//!
//! The verifier compares no states with each other, and looks for no representative. It checks
//! five things:
//!
//! 1. The beginning of a run leads into the cuts, and so does one ballot from each cut.
//! 2. No state on the way violates a requirement.
//! 3. Every step keeps the conditions of communication closure.
//! 4. Each representative does all that the state does whose place it takes.
//! 5. Every state of an exhaustive search with a few real ballots lies in a cut, and violates no
//!    requirement.
//!
//! The first four get their transitions from the same [`System`] as the search. They use none of
//! its shortcuts, and judge the draws of ballots on the plain executions of the handlers. The fifth
//! knows nothing of layers, parts or that system, so it can find a mistake that the others share.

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
use super::parts::Parts;
use super::report::Interruption;
use super::system::{Blueprint, System};
use super::{Question, generalised};
use crate::network::question::ballots::{BallotCertificate, Reason};
use crate::network::saturation::limits::Work;
use crate::network::saturation::served;
use crate::{SearchProgress, StopReason};

/// What a valid certificate proves, and how much was checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerifiedBallots {
    /// The number of states within ballots, each with a set of local states for every process.
    pub states: u64,
    /// The exhaustive search with real ballots, all of whose states lie in the cuts.
    pub real: RealBallotSearch,
    /// Whether the certificate's bound on the entries of a log has ended some run.
    pub limits_entries: bool,
    /// Whether the bound on repeats of a half-stored request has ended some run.
    pub limits_retries: bool,
}

/// Why a certificate was not accepted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Rejection {
    /// The certificate is not one of this protocol, for the reason in this clause.
    Invalid(String),
    /// The verifier has not come to its end.
    Stopped(StopReason),
}

impl From<StopReason> for Rejection {
    fn from(reason: StopReason) -> Self {
        Self::Stopped(reason)
    }
}

impl From<Interruption> for Rejection {
    fn from(interruption: Interruption) -> Self {
        match interruption {
            Interruption::Stopped(reason) => Self::Stopped(reason),
            Interruption::Obstacle(obstacle) if obstacle.reason == Reason::HidesBallot => {
                Self::Invalid("a ballot is left out of the implementation of `Renamed`".into())
            }
            Interruption::Obstacle(_) => {
                Self::Invalid("a step has a ballot that it has neither received nor drawn".into())
            }
            _ => Self::Invalid("the parts of a process share a variable".into()),
        }
    }
}

type Result<T> = std::result::Result<T, Rejection>;

fn ensure(holds: bool, why_not: impl FnOnce() -> String) -> Result<()> {
    if holds { Ok(()) } else { Err(Rejection::Invalid(why_not())) }
}

/// Checks that a certificate proves its requirements for a question and any number of ballots.
pub(crate) fn verify(
    asked: &Question<'_>,
    certificate: &BallotCertificate,
    progress: &SearchProgress,
) -> Result<VerifiedBallots> {
    let question = generalised(asked, false, certificate.queues_self_messages);
    let mut claimed = 0;
    for name in &certificate.requirements {
        let at = asked.requirements.iter().position(|required| required.name == name);
        let at = at.filter(|at| served(asked) >> at & 1 == 1);
        claimed |= 1
            << at.ok_or_else(|| {
                Rejection::Invalid(format!("{name} is no monotone requirement of the question"))
            })?;
    }
    let can_divide =
        AnyProtocol::has_footprints(asked.config) && question.scope.own_messages_max == 0;
    ensure(certificate.parts.is_none() || can_divide, || {
        "the processes cannot be divided into parts".into()
    })?;
    let parts = certificate.parts.as_deref().map(Parts::with);
    let blueprint =
        Blueprint { question: &question, served: claimed, parts, entries: certificate.entries };
    let mut system = System::in_current_ballot(blueprint, Work::new(asked, progress));
    ensure(system.agents() <= 64, || "there are too many parts".into())?;
    let claims = Claims::read(&mut system, certificate)?;
    let mut rules = Rules::new(system, &claims);
    let replacements = replacements::check(&mut rules, &claims)?;
    let states = Explorer::new(&mut rules, &claims).check_all()?;
    rules.check_facts()?;
    let mut system = rules.system;
    ensure(!system.graph.interner.is_truncated.get(), || "a step has too many outcomes".into())?;

    let (limits_entries, limits_retries) = (system.exceeds_entries, system.exceeds_retries);
    let real = real_ballots::compare(&mut system, &claims, &replacements)?;
    Ok(VerifiedBallots { states, real, limits_entries, limits_retries })
}
