//! Verifies a [`BallotCertificate`], which claims that some requirements hold for any number of
//! ballots.
//!
//! A certificate lists *cuts*: sets of the states that can occur between two ballots. It also lists
//! *representatives*, which are local states that take the place of others at the end of a ballot,
//! and it may [divide](super::division) each process into *parts*. An *agent* is one part of one
//! process. None of that is trusted. The verifier looks for no cut and no representative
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
//! the plain executions of the handlers, wherever those are exact. The fifth knows nothing of
//! sorting by ballots, of parts or of that system, so it can find a mistake that the others share.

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
use super::certificate::certified;
use super::division::{AGENTS_MAX, Division};
use super::invariants::state_invariants;
use super::parts::{Access, Variables, timer_variables};
use super::prover::Prover;
use super::report::Interruption;
use super::system::{Blueprint, System};
use super::{BallotOptions, Questions};
use crate::network::question::ballots::{BallotCertificate, CertifiedDivision, Reason};
use crate::network::saturation::limits::Work;
use crate::network::saturation::{Question, served_requirements};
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
            Interruption::Obstacle(blocked) => match blocked.obstacle.reason {
                Reason::HidesBallot => {
                    "an implementation of `Renamed` leaves out a field that holds a ballot"
                }
                Reason::UsesNumber => {
                    "a handler uses a ballot that it has neither received nor asked for"
                }
                _ => "a handler uses a variable that the certificate forgets",
            },
            Interruption::Unserved(..) => {
                "an invariant reads something that the certificate forgets"
            }
            Interruption::NewParts | Interruption::TooLoose | Interruption::Outdated => {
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
    let questions = Questions::of(asked);
    let question = questions.get(false, certificate.queues_self_messages);
    let all_invariants = state_invariants(question);
    let provable = served_requirements(question) | all_invariants;
    let claimed = requirements_named(question, &certificate.requirements, provable)?;
    let served = claimed & !all_invariants;

    let blueprint = Blueprint {
        question,
        served,
        invariants: claimed & all_invariants,
        lasting: requirements_named(question, &certificate.lasting, served)?,
        division: claimed_division(asked, &questions, certificate, progress)?,
        entries: certificate.entries,
    };
    let mut system = System::in_current_ballot(blueprint, Work::new(asked, progress));
    system.check_observed()?;

    // Checks 1 to 4. The facts come last, because only then have all of them been met.
    let claims = Claims::read(&mut system, certificate)?;
    let mut rules = Rules::new(system, &claims);
    let replacements = replacements::check(&mut rules, &claims)?;
    let states = Explorer::new(&mut rules, &claims).check_all()?;
    rules.check_facts()?;

    let mut system = rules.system;
    system.check_numbers_unread()?;
    if system.graph.interner.is_truncated.get() {
        return refuse("a handler's random choices have too many outcomes to check them all");
    }
    if system.stale_since.is_some() {
        return refuse("a part of a process writes a value that the other parts do not expect");
    }
    let limits_entries = system.exceeds_entries;
    let limits_retries = system.exceeds_retries;

    // Check 5.
    let real = real_ballots::compare(&mut system, &claims, &replacements)?;
    Ok(VerifiedBallots { states, real, limits_entries, limits_retries })
}

/// Returns the requirements with these names: bit k stands for requirement k. Fails if one is not
/// among those that are `allowed`, because the proof would not show each of its violations.
fn requirements_named(question: &Question<'_>, names: &[String], allowed: u64) -> Result<u64> {
    let mut named = 0;
    for name in names {
        match question.requirements.iter().position(|requirement| requirement.name == name) {
            Some(index) if allowed >> index & 1 == 1 => named |= 1 << index,
            _ => {
                return refuse(format!(
                    "{name} is not a requirement that this method can prove here"
                ));
            }
        }
    }
    Ok(named)
}

/// Returns the division that a certificate claims. It is not trusted: the system fails at any step
/// that contradicts an exact division, or that writes a value which a loose one does not list.
fn claimed_division(
    asked: &Question<'_>,
    questions: &Questions<'_>,
    certificate: &BallotCertificate,
    progress: &SearchProgress,
) -> Result<Option<Division>> {
    let Some(claimed) = &certificate.division else { return Ok(None) };

    // Parts can be checked only if the handlers report which variables they touch.
    if !AnyProtocol::has_footprints(asked.config) {
        return refuse("the processes of this protocol cannot be divided into independent parts");
    }

    let division = match claimed {
        CertifiedDivision::Exact { parts, timers, has_summaries } => {
            let mut division = Division::new(asked, timers.clone());
            for (process, parts) in asked.group.processes().zip(parts) {
                for &(variables, timers) in parts {
                    let part = Variables::from(variables) | timer_variables(timers);
                    division.join(process, Access::writing(part));
                }
                if *has_summaries {
                    division.require_summaries(process);
                }
            }
            division
        }
        CertifiedDivision::Loose { seed, .. } => {
            let options =
                BallotOptions { entries: certificate.entries, seed: *seed, has_certificate: false };
            let mut prover = Prover::new(asked, questions, options, progress);
            if let Some(reason) = prover.prove().stopped {
                return Err(reason.into());
            }
            let is_claimed = |division: &Division| certified(division, asked, *seed) == *claimed;
            let Some(division) = prover.division.filter(is_claimed) else {
                return refuse(
                    "the protocol does not fall into the parts that it describes. If the code has \
                     changed, make a new certificate",
                );
            };
            division
        }
    };

    if division.agents().len() > AGENTS_MAX {
        return refuse(format!(
            "the processes are divided into more than {AGENTS_MAX} parts in all"
        ));
    }
    Ok(Some(division))
}
