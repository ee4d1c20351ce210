//! Decides the monotone requirements for any number of ballots (decision 0064).
//!
//! The checker searches one ballot after another, until a further ballot adds no new situation.
//! That needs handlers which only copy and compare ballots. If one does more, the checker names it
//! as an *obstacle*, and nothing is proved.
//!
//! Terms:
//!
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *alarm* is a violation among the abstract states of a saturated search, which no real run
//!   may have. A *widened* search forgets volatile state, and so has fewer states and more alarms.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - *Auxiliary* outputs only tell the requirements of a step inside the protocol, such as a vote.
//!   `is_auxiliary` is true for a requirement that reads them.
//! - A protocol *decides once* if each process outputs a single decision, and no log.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.

use std::time::Instant;

use quorate_checker::network::{
    BallotCertificate, BallotOptions, Durations, NetworkSearchOptions, NetworkSearchResult,
    Rejection, VerifiedBallots, saturate_ballots, verify_ballots,
};
use quorate_kernel::{Faults, Timing};

use crate::engine::NetworkRunner;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::Evidence;
use crate::note::Note;
use crate::phrase::describe_obstacle;
use crate::progress::searching;
use crate::scope::Limit;
use crate::work::Work;

/// The largest number of processes in a search by ballots.
const PROCESSES_MAX: u16 = 16;

impl NetworkRunner<'_> {
    /// Returns what keeps this scope from being searched ballot by ballot, as a clause.
    pub(crate) fn ballot_obstacle(&self) -> Option<&'static str> {
        let experiment = self.experiment;
        let model = &self.network.model;
        let monotone = self.monotone();

        if model.faults == Faults::Byzantine {
            Some("it does not cover traitors")
        } else if model.timing == Timing::Synchronous {
            Some("it does not follow the durations of synchrony")
        } else if experiment.everyone().n > PROCESSES_MAX {
            Some("it does not cover more than 16 processes")
        } else if experiment.flips > 0 {
            Some("it does not cover flipped bits")
        } else if model.lossy_disks {
            Some("it does not cover disks that lose records")
        } else if experiment.question.search.no_reduction {
            Some("it is a reduction")
        } else if monotone.is_empty() {
            Some("it decides only requirements on outputs that stay violated once they are")
        } else if monotone.iter().all(|name| experiment.is_auxiliary(name)) {
            Some("it forgets the votes of a ballot at its end, so it cannot tell what was chosen")
        } else {
            None
        }
    }

    /// Returns the options of a search by ballots. It ignores durations, which only adds runs. A
    /// bound on retries that ends a run becomes a gap that the verdict states.
    fn ballot_options(&self, work: Option<Work>) -> Result<NetworkSearchOptions> {
        let mut options = self.saturation_options(work, Durations::Ignored)?;
        if !self.decides_once() {
            // A log stores a request once more with each retry, so the retries need a bound.
            options.scope.retries = Some(0);
            // Widening forgets volatile state. That seldom gives a false alarm here, because the
            // followers of a log have stored all that binds them. A proposer of a single decision
            // is bound by the tally in its memory.
            options.scope.is_widened = self.experiment.descriptor.restarts;
        }
        Ok(options)
    }

    /// Searches with at most so much work. Unless that gives a proof or a run, the evidence has no
    /// findings.
    pub(super) fn search_ballots(&self, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        let started = Instant::now();
        let options = self.ballot_options(work)?;
        let ballot_options = BallotOptions {
            entries: experiment.scope.limits.count(Limit::Entries).unwrap_or(u16::MAX),
            seed: experiment.seed(),
            has_certificate: experiment.question.files.certificate.is_some(),
        };

        let result = searching(experiment, |progress| {
            saturate_ballots(&self.instance.as_dyn(), &options, ballot_options, progress)
        });
        let work = Work(result.findings.saturation.map_or(0, |stats| stats.work));
        if let Some(obstacle) = self.obstacle_in(&result) {
            return Ok(Evidence {
                work,
                ballot_obstacle: Some(obstacle),
                ..Evidence::new(experiment)
            });
        }

        let ballots = result.findings.ballots.clone();
        let mut evidence =
            self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
        if let Some(ballots) = ballots
            && ballots.runs > 0
        {
            for (lemma, holds) in &ballots.lemmas {
                if !holds {
                    evidence.notes.push(Note::FalseLemma(lemma));
                }
            }
            evidence.notes.push(Note::BallotsTested {
                cuts: ballots.cuts,
                runs: ballots.runs,
                ballots: ballots.ballots_in_a_run,
            });
        }
        Ok(Evidence { work, ..evidence })
    }

    /// Returns why a result is neither a proof nor a real counterexample, as a clause.
    fn obstacle_in(&self, result: &NetworkSearchResult) -> Option<String> {
        let found = &result.findings;
        if let Some(obstacle) = found.ballots.as_ref().and_then(|ballots| ballots.obstacle.as_ref())
        {
            return Some(describe_obstacle(&self.experiment.names, obstacle));
        }

        // The search has more runs than the scope. A violation is unconfirmed if it has no real
        // run, or if its run fires timers in an order that their durations rule out. Bit k of the
        // set stands for requirement k.
        let mut unconfirmed = 0;
        if result.plans.is_empty() {
            unconfirmed = found.saturation.map_or(0, |stats| stats.alarms);
        }
        for (counterexample, plan) in found.counterexamples.iter().zip(&result.plans) {
            if self.experiment.scope.keeps_timer_order() && self.record(plan).misorders_timers {
                unconfirmed |= 1 << counterexample.requirement;
            }
        }
        if unconfirmed == 0 {
            return None;
        }

        let mut names = Vec::new();
        for (index, required) in self.required.iter().enumerate() {
            if unconfirmed >> index & 1 == 1 {
                names.push(required.name);
            }
        }
        Some(format!(
            "it has met a violation of {} that may need worse links or clocks than these, or a \
             ballot that no process would choose",
            names.join(" and ")
        ))
    }

    /// Checks a certificate for the experiment, by the verifier.
    pub(crate) fn verify_ballots(
        &self,
        certificate: &BallotCertificate,
    ) -> Result<Result<VerifiedBallots, Rejection>> {
        let mut options = self.ballot_options(None)?;
        // The size of the certificate bounds the work, so the usual limit on time does not apply.
        options.budget.deadline = None;
        Ok(searching(self.experiment, |progress| {
            verify_ballots(&self.instance.as_dyn(), &options, certificate, progress)
        }))
    }
}
