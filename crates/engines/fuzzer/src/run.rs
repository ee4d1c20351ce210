//! Does a job, by random runs, walks, scenes, long runs or campaigns.

use quorate_kernel::Timing;

use crate::adversary::Adversary;
use crate::campaign::run_campaigns;
use crate::execution::NODES_MAX;
use crate::job::{EVENT_WORK, Finding, FoundBy, Job, JobResult, Method, RUN_EVENTS_MAX};
use crate::long_run::play_long_runs;
use crate::scene_search::search_scenes;
use crate::walk::run_walks;

/// The work of drawing and judging one random run.
const RUN_WORK: u64 = 100;

/// The largest number of events in a run if only safety counts. Such runs need not ever end.
pub const PREFIX_EVENTS: u64 = 3_000;

impl Job<'_> {
    /// Does the job. Without traitors, the methods with twins search under few faults instead.
    /// Random runs replace the other methods if the model bounds all delays or has over 16 nodes.
    pub fn run(&self, method: Method) -> JobResult {
        let Adversary { timing, traitors, .. } = Adversary::of(&self.instance.plan_generator);
        let has_views =
            timing != Timing::Synchronous && self.instance.group.size() + traitors <= NODES_MAX;
        match method {
            Method::CoinGame
            | Method::Scenes
            | Method::NarrowScenes
            | Method::LongRuns
            | Method::Recovery { .. }
                if !has_views =>
            {
                JobResult::default()
            }
            _ if !has_views || method == Method::RandomRuns => self.random_runs(),
            Method::Walks | Method::SplitBrain => run_walks(self, method),
            Method::Scenes | Method::NarrowScenes => search_scenes(self, method),
            Method::LongRuns | Method::Recovery { .. } => play_long_runs(self, method),
            _ => run_campaigns(self, method),
        }
    }

    fn random_runs(&self) -> JobResult {
        let mut result = JobResult::default();
        let all = self.instance.requirements.iter().enumerate();
        let mut judged = all.filter(|(at, _)| self.judged >> at & 1 == 1);
        let has_liveness = judged.any(|(_, one)| one.class.is_liveness());
        let events_max =
            if has_liveness { RUN_EVENTS_MAX / self.handler_cost } else { PREFIX_EVENTS };
        while result.work < self.work && result.finding.is_none() && !(self.is_stopped)() {
            let plan = self.runner.plan(self.seed.wrapping_add(result.runs));
            let checked = self.runner.run(&plan, events_max);
            result.work += RUN_WORK + checked.outcome.events * EVENT_WORK * self.handler_cost;
            result.work += (self.external_work)();
            result.runs += 1;
            result.cited |= checked.outcome.cited;
            let mut violated = checked.violations.iter().map(|(requirement, _)| *requirement);
            result.finding = violated
                .find(|requirement| self.judged >> requirement & 1 == 1)
                .map(|requirement| Finding { plan, requirement, found_by: FoundBy::RandomRun });
        }
        result
    }
}
