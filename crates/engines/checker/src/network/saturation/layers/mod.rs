//! Proves the monotone requirements for any number of ballots (decision 0064).
//!
//! If a protocol is *communication-closed*, the steps of each run can be sorted by their ballots,
//! and every process ends in the same state (Elrad, Francez 1982). The steps of one ballot are a
//! *layer*. The search explores one layer, forgets its messages, and numbers the old ballots by
//! their rank. What is left is a *cut*: a set of states between two ballots. The search repeats
//! that until no cut is new. On the way it checks that the handlers are closed:
//!
//! 1. A process that has acted in a ballot is not changed by a message of an earlier one.
//! 2. It sends no message of an earlier ballot, except as an answer to one, and opens none.
//! 3. It keeps boundedly many ballots.
//! 4. It only copies and compares them, and draws at most one new ballot in a step.
//!
//! A step that breaks one of these conditions is an *obstacle*, and there is then no proof.
//! Decision 0069 lists each place where a step is dropped or merged, with the reason.
//!
//! A process that breaks the first three as a whole may still keep them in parts, such as a
//! proposer and an acceptor (`division.rs`, decision 0077). `prover.rs` tries that. Further terms
//! are:
//!
//! - An *agent* is a process, or one *part* of a process.
//! - The *pattern* of a message is that message up to the numbers of its ballots. Patterns stand
//!   for the forgotten messages. A search that learns of one too late is *outdated*.

mod agents;
mod assignments;
mod caches;
mod certificate;
mod counterexample;
mod cuts;
mod division;
mod draws;
mod explanation;
mod guarantees;
mod invariants;
mod layer;
mod lemmas;
mod loose_steps;
mod numbering;
mod obstacle;
mod parts;
mod patterns;
mod process;
mod prover;
mod random_runs;
mod replay;
mod report;
mod representatives;
mod responses;
mod shortcuts;
mod steps;
mod survey;
mod system;
pub(crate) mod termination;
mod unsolicited;
mod variants;
pub(crate) mod verify;

use self::invariants::invariant_of;
use self::prover::Prover;
use super::Question;
use crate::SearchProgress;
use crate::network::question::findings::SearchFindings;
use crate::network::question::scope::{ANY, InitialConfig, SearchScope};

/// The options of a search for any number of ballots.
#[derive(Clone, Copy, Debug)]
pub struct BallotOptions {
    /// The most entries in a log.
    pub entries: u16,
    /// The seed of the random runs that test a proof.
    pub seed: u64,
    /// Whether the findings are to have the certificate of a proof.
    pub has_certificate: bool,
}

/// Returns a question that has all runs of the one `asked`, so that a proof of it answers that too.
///
/// Sorting a run by ballots changes the order of its events, and a cut counts none of them. So the
/// result has any number of timeouts and rounds, any number of restarts if there are some, and
/// requests at any time.
fn generalised<'q>(
    asked: &Question<'q>,
    is_widened: bool,
    queues_self_messages: bool,
) -> Question<'q> {
    let mut scope =
        SearchScope { is_widened, rounds: None, timeouts_max: None, ..asked.scope.clone() };
    if scope.restarts.min(scope.crashes) > 0 {
        scope.crashes = ANY;
        scope.restarts = ANY;
    } else {
        scope.restarts = 0;
    }

    // A message to oneself that travels like any other may still arrive at once.
    if queues_self_messages {
        scope.own_messages_max = 0;
    }

    // The first field of a queue is the number of its requests that precede all other events.
    let at_any_time = |config: &InitialConfig<_>| InitialConfig {
        requests: config.requests.iter().map(|(_, queue)| (0, queue.clone())).collect(),
        ..config.clone()
    };
    let initial_configs = asked.initial_configs.iter().map(at_any_time).collect();

    // An invariant over outputs gets a monitor that can judge single outputs, and pairs of them.
    let mut requirements = asked.requirements.clone();
    for (index, requirement) in requirements.iter_mut().enumerate() {
        let invariant = invariant_of(asked, index).filter(|property| property.reads_outputs());
        if let Some(monotone) =
            invariant.and_then(|property| property.monotone_requirement(asked.config, asked.group))
        {
            *requirement = monotone;
        }
    }
    Question { scope, initial_configs, requirements, ..*asked }
}

/// All [`generalised`] forms of a question. They are made in advance, because a search borrows one.
struct Questions<'q>([[Question<'q>; 2]; 2]);

impl<'q> Questions<'q> {
    fn of(asked: &Question<'q>) -> Self {
        let both = [false, true];
        Self(both.map(|is_widened| both.map(|queues| generalised(asked, is_widened, queues))))
    }

    fn get(&self, is_widened: bool, queues_self_messages: bool) -> &Question<'q> {
        &self.0[usize::from(is_widened)][usize::from(queues_self_messages)]
    }
}

/// Searches for violations of the monotone requirements and of the user's invariants, in runs with
/// any number of ballots.
pub(crate) fn prove(
    question: &Question<'_>,
    options: BallotOptions,
    progress: &SearchProgress,
) -> SearchFindings {
    let questions = Questions::of(question);
    Prover::new(question, &questions, options, progress).prove()
}
