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
use quorate_kernel::any::{AnyProtocol, Modality, is_no_panic};
use quorate_kernel::{Faults, Protocol, Timing};

use crate::ballot_refusals::{describe_obstacle, describe_unserved};
use crate::engine::NetworkRunner;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::{Evidence, Stop};
use crate::note::Note;
use crate::progress::searching;
use crate::scope::Limit;
use crate::work::Work;

/// The largest number of processes in a search by ballots.
const PROCESSES_MAX: u16 = 16;

/// Why there is no proof if each requirement has a reason of its own.
const COVERS_NONE: &str = "it covers none of these requirements";

impl NetworkRunner<'_> {
    /// Returns the invariants of the user that are required, each with a clause that says why no
    /// search by ballots can decide it, if that is known beforehand.
    pub(crate) fn invariants(&self) -> Vec<(&'static str, Option<&'static str>)> {
        let mut invariants = Vec::new();
        for property in AnyProtocol::properties(&self.instance.config) {
            let is_invariant = matches!(property.modality, Modality::Always | Modality::Never);
            let is_required = self.required.iter().any(|required| required.name == property.name);
            if is_invariant && is_required && property.reads().is_some() {
                let why_not = property.witnesses.err().filter(|_| property.reads_outputs());
                invariants.push((property.name, why_not));
            }
        }
        invariants
    }

    /// Returns the names of the requirements that a search by ballots may decide in this scope.
    pub(crate) fn provable_by_ballots(&self) -> Vec<&'static str> {
        if !self.can_saturate() {
            return Vec::new();
        }

        let mut names = self.monotone();
        for (name, why_not) in self.invariants() {
            if why_not.is_none() {
                names.push(name);
            }
        }
        names
    }

    /// Returns what keeps any requirement from being proved for all ballots here, as a clause.
    pub(super) fn obstacle_of_model(&self) -> Option<&'static str> {
        let experiment = self.experiment;
        let model = &self.network.model;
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
        } else {
            None
        }
    }

    /// Returns what keeps this scope from being searched ballot by ballot, as a clause.
    pub(crate) fn ballot_obstacle(&self) -> Option<&'static str> {
        let experiment = self.experiment;
        let provable = self.provable_by_ballots();

        if let Some(obstacle) = self.obstacle_of_model() {
            Some(obstacle)
        } else if self.required.iter().all(|required| is_no_panic(required.name)) {
            // The assertions in the handlers are then all that the protocol claims.
            None
        } else if provable.is_empty() && self.invariants().is_empty() {
            Some("it decides only invariants, and requirements that stay violated once they are")
        } else if provable.is_empty() {
            Some(COVERS_NONE)
        } else if provable.iter().all(|name| experiment.is_auxiliary(name)) {
            Some("it forgets the votes of a ballot at its end, so it cannot tell what was chosen")
        } else {
            None
        }
    }

    /// Returns the options of a search by ballots. It ignores durations, which only adds runs. A
    /// bound on retries that ends a run becomes a gap that the verdict states.
    pub(super) fn ballot_options(&self, work: Option<Work>) -> Result<NetworkSearchOptions> {
        let mut options = self.saturation_options(work, Durations::Ignored)?;
        if !self.decides_once() && !self.monotone().is_empty() {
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
        let unproved_invariants = self.unproved_invariants(&result);
        if let Some(obstacle) = self.obstacle_in(&result) {
            let is_cut_short = result.findings.stopped.is_some();
            return Ok(Evidence {
                work,
                ballot_obstacle: Some(obstacle),
                stopped: is_cut_short.then_some(Stop::States),
                notes: unproved_invariants,
                ..Evidence::new(experiment)
            });
        }

        let ballots = result.findings.ballots.clone();
        let mut evidence =
            self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
        if let Some(ballots) = ballots
            && ballots.runs > 0
        {
            evidence.notes.extend(unproved_invariants);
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

    /// Returns a note for each invariant of the user that a search has given up.
    fn unproved_invariants(&self, result: &NetworkSearchResult) -> Vec<Note> {
        let mut notes = Vec::new();
        for (index, why) in result.findings.ballots.iter().flat_map(|found| &found.unserved) {
            let name = self.required[*index].name;
            if self.invariants().iter().any(|(invariant, _)| *invariant == name) {
                let (ballots, why) = (self.experiment.descriptor.ballots, describe_unserved(why));
                notes.push(Note::NoProofOfRequirement { ballots, name, why });
            }
        }
        notes
    }

    /// Returns why a result is neither a proof nor a real counterexample, as a clause.
    fn obstacle_in(&self, result: &NetworkSearchResult) -> Option<String> {
        let found = &result.findings;
        if let Some(obstacle) = found.ballots.as_ref().and_then(|ballots| ballots.obstacle.as_ref())
        {
            let mut why = describe_obstacle(&self.experiment.names, obstacle);
            if found.stopped.is_some() {
                why += ".\nOr raise --budget, since the proof ran out of work as it tried to \
                        get round this";
            }
            return Some(why);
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
            let ballots = found.ballots.as_ref();
            if found.stopped.is_some()
                || !result.plans.is_empty()
                || ballots.is_some_and(|ballots| ballots.runs > 0)
            {
                return None;
            }

            // Every requirement or every approach has been given up, without a step to blame.
            if ballots.is_some_and(|ballots| !ballots.unserved.is_empty()) {
                return Some(COVERS_NONE.into());
            }
            return Some("a process keeps too much about several ballots at once".into());
        }

        let mut names = Vec::new();
        for (index, required) in self.required.iter().enumerate() {
            if unconfirmed >> index & 1 == 1 {
                names.push(required.name);
            }
        }
        Some(format!(
            "it has met a violation of {}, but has found no real run for that. The proof also has \
             runs with more timeouts, with worse links and clocks, with ballots that no process \
             would choose, and with outdated values in a variable that two parts of a process \
             share",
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
