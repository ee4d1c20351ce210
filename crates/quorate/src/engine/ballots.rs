//! Decides the monotone requirements for any number of ballots (decision 0064).

use std::time::Instant;

use quorate_checker::network::{
    BallotCertificate, BallotOptions, Durations, NetworkSearchOptions, Rejection, SearchScope,
    VerifiedBallots, saturate_ballots, verify_ballots,
};
use quorate_kernel::{Faults, Timing};

use crate::engine::NetworkRunner;
use crate::engine::network_search::Search;
use crate::error::Result;
use crate::evidence::Evidence;
use crate::note::Note;
use crate::phrase::{describe_obstacle, each};
use crate::progress::searching;
use crate::work::Work;

impl NetworkRunner<'_> {
    /// Returns what keeps this model from being searched ballot by ballot, as a clause.
    pub(crate) fn ballot_obstacle(&self) -> Option<&'static str> {
        let (experiment, model) = (self.experiment, &self.network.model);
        let all = [
            (model.faults == Faults::Byzantine, "it does not cover traitors"),
            (model.timing == Timing::Synchronous, "it does not follow the durations of synchrony"),
            (experiment.everyone().n > 16, "it does not cover more than 16 processes"),
            (experiment.flips > 0, "it does not cover flipped bits"),
            (model.lossy_disks, "it does not cover disks that lose records"),
            (experiment.question.search.no_reduction, "it is a reduction"),
            (
                self.monotone().is_empty(),
                "it decides only requirements on outputs that stay violated once they are",
            ),
            (
                self.monotone().iter().all(|name| experiment.is_auxiliary(name)),
                "it forgets the votes of a ballot at its end, so it cannot tell what was chosen",
            ),
        ];
        all.into_iter().find(|(is_so, _)| *is_so).map(|(_, why)| why)
    }

    fn ballot_options(&self, work: Option<Work>) -> Result<NetworkSearchOptions> {
        let mut options = self.options(Search::OPTIONAL, work, Durations::Ignored)?;
        options.budget.steps_max = work.map(|work| work.0);
        // A log stores a request once more with each retry. Its followers have stored all that
        // binds them, whereas a proposer is bound by the tally in its memory.
        let has_log = !self.decides_once();
        options.scope = SearchScope {
            has_gst: false,
            timer_ratio: None,
            retries: has_log.then_some(0),
            is_widened: has_log && self.experiment.descriptor.restarts,
            ..options.scope
        };
        Ok(options)
    }

    /// Searches with at most so much work. Unless that gives a proof or a run, the evidence has no
    /// findings.
    pub(super) fn search_ballots(&self, work: Option<Work>) -> Result<Evidence> {
        let (experiment, started) = (self.experiment, Instant::now());
        let options = self.ballot_options(work)?;
        let own = BallotOptions {
            entries: experiment.question.bounds.max_entries.unwrap_or(u16::MAX),
            seed: experiment.seed(),
            has_certificate: experiment.question.files.certificate.is_some(),
        };
        let result = searching(experiment, |progress| {
            saturate_ballots(&self.instance.as_dyn(), &options, own, progress)
        });
        let (stats, found) = (result.findings.saturation, result.findings.ballots.clone());
        let work = Work(stats.map_or(0, |stats| stats.work));
        let misorders = |plan| experiment.is_timed() && self.record(plan).misorders_timers;
        let runs = result.findings.counterexamples.iter().zip(&result.plans);
        let alarms = runs.filter(|(_, plan)| misorders(plan)).fold(
            stats.filter(|_| result.plans.is_empty()).map_or(0, |stats| stats.alarms),
            |all, (run, _)| all | 1 << run.requirement,
        );
        let unconfirmed = self.required.iter().enumerate().filter(|(at, _)| alarms >> at & 1 == 1);
        let note = match found.as_ref().and_then(|found| found.obstacle.as_ref()) {
            Some(obstacle) => Some(describe_obstacle(&experiment.names, obstacle)),
            None => (alarms != 0).then(|| {
                format!(
                    "it has met a violation of {} that may need worse links or clocks than these, \
                     or a ballot that no process would choose",
                    each(unconfirmed, " and ", |(_, required)| required.name.into())
                )
            }),
        };
        if let Some(why) = note {
            let notes = vec![Note::NoBallotProof(experiment.descriptor.ballots, why)];
            return Ok(Evidence { work, notes, ..Evidence::new(experiment) });
        }
        let mut evidence =
            self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
        if let Some(found) = found.filter(|found| found.runs > 0) {
            let broken = found.lemmas.iter().filter(|(_, holds)| !holds);
            evidence.notes.extend(broken.map(|(text, _)| Note::FalseLemma(text)));
            evidence.notes.push(Note::BallotsTested {
                cuts: found.cuts,
                runs: found.runs,
                ballots: found.ballots_in_a_run,
            });
        }
        Ok(Evidence { work, ..evidence })
    }

    /// Checks a certificate for the experiment, by the verifier.
    pub(crate) fn verify_ballots(
        &self,
        certificate: &BallotCertificate,
    ) -> Result<Result<VerifiedBallots, Rejection>> {
        let mut options = self.ballot_options(None)?;
        options.budget.deadline = None;
        Ok(searching(self.experiment, |progress| {
            verify_ballots(&self.instance.as_dyn(), &options, certificate, progress)
        }))
    }
}
