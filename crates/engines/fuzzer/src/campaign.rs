//! A campaign: one search by views, with one method and one mix of faults.

use std::rc::Rc;

use quorate_checker::network::STEP_TICKS;
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Observations, Process, Protocol, Timing};
use quorate_simulator::{RunPlan, SimulationRunner};

use crate::coin_game::CoinGame;
use crate::corpus::{Corpus, Coverage, Path};
use crate::execution::{Execution, GlobalState, InitialConfig, LoggedStep};
use crate::job::{EVENT_WORK, Finding, FoundBy, Job, JobResult, Method, RUN_EVENTS_MAX};
use crate::lasso::NormalForm;
use crate::policy::{Policy, Swarm};
use crate::random::Random;
use crate::schedule::{Ending, Replay, Schedule};
use crate::view::{Phase, ViewEnd, run_view};

/// A campaign ends when this many views in a row have shown nothing new.
const SATURATION: u64 = 500;

/// The simulator gets one part in this many of the work, to judge liveness after kept states.
const SIMULATOR_SHARE: u64 = 10;

/// A run that has not recovered in time gets this many of its longest timeouts more, since they may
/// have grown before GST.
const BACKOFF_ALLOWANCE: u64 = 64;

/// The largest number of campaigns in a job. One begins when the one before it is saturated.
const CAMPAIGNS_MAX: u32 = 6;

/// The largest number of views in a row that are kept for a protocol without rounds.
const PAUSES_MAX: usize = 12;

struct Campaign<'a> {
    job: &'a Job<'a>,
    execution: Execution<'a>,
    random: Random,
    swarm: Swarm,
    /// The initial states, and the steps that lead to each.
    starts: Vec<Rc<Path>>,
    boots: Vec<Vec<LoggedStep>>,
    /// The number of views before GST, if runs are to be fair.
    gst: Option<usize>,
    views: u64,
    simulator_work: u64,
}

/// Runs campaigns with this method, each with its own mix of faults, until the job's work is done.
pub(crate) fn run_campaigns(job: &Job<'_>, method: Method) -> JobResult {
    let mut campaign = Campaign {
        job,
        execution: Execution::new(job),
        random: Random::new(job.seed),
        swarm: Swarm::default(),
        starts: Vec::new(),
        boots: Vec::new(),
        gst: None,
        views: 0,
        simulator_work: 0,
    };
    let finding = (0..CAMPAIGNS_MAX).find_map(|_| campaign.run(method));
    JobResult {
        finding,
        work: campaign.execution.transitions.work,
        views: campaign.views,
        cited: campaign.execution.transitions.cited,
        ..JobResult::default()
    }
}

impl Campaign<'_> {
    fn run(&mut self, method: Method) -> Option<Finding> {
        if !self.has_work_left() {
            return None;
        }
        let (group, adversary) = (self.job.instance.group, self.execution.adversary);
        let has_twins = adversary.traitors > 0;
        let has_liveness = self.execution.judged(true).next().is_some();
        if method == Method::CoinGame {
            let is_invariant = AnyProtocol::is_round_invariant(&self.job.instance.config);
            let is_free = adversary.timing == Timing::Asynchronous && adversary.may_reorder;
            return (is_invariant && is_free && !has_twins).then(|| self.play_against_coin())?;
        }
        let may_stall = has_twins
            && has_liveness
            && adversary.timing == Timing::Partial
            && adversary.may_reorder;
        self.gst = (method == Method::FairRuns && may_stall).then(|| self.random.pick(&[0, 1, 1]));
        self.swarm = match method {
            Method::MixedFaults => Swarm::draw(adversary, &mut self.random),
            // Twins and the fates of messages are faults enough for most attacks.
            _ if has_twins => Swarm::default(),
            _ => Swarm::partitions(&mut self.random),
        };
        (self.starts, self.boots) = Default::default();
        let starts = if has_twins { adversary.members.into() } else { 1 };
        group.processes().take(starts).for_each(|traitor| self.add_start(traitor));
        let (pairs, triples) = (Coverage::LocalStates(2), Coverage::LocalStates(3));
        let (coverage, depth) = match self.gst {
            Some(gst) => (pairs, gst + 3 * group.size()),
            None if has_twins && method == Method::RepeatedPolicies => {
                return self.repeat_policies();
            }
            None if has_twins => {
                self.random.pick(&[(pairs, 3), (pairs, 3), (triples, 3), (pairs, 5)])
            }
            None => {
                let outputs = Coverage::Observations;
                let depths = if method == Method::MixedFaults { &[4, 5, 8][..] } else { &[4] };
                (self.random.pick(&[outputs, outputs, pairs]), self.random.pick(depths))
            }
        };
        self.follow_coverage(Corpus::new(coverage, &self.starts), depth)
    }

    fn add_start(&mut self, traitor: Process) {
        let initial = Rc::new(InitialConfig::draw(&mut self.execution, traitor, &mut self.random));
        let may_be_late =
            self.job.instance.plan_generator.late_requests && self.swarm.requests_max.is_some();
        let (mut state, steps) = self.execution.boot(&initial, may_be_late, &mut self.random);
        let first = state.correct().map(|node| node.round).filter(|round| *round > 0).min();
        state.view = first.unwrap_or(0);
        self.starts.push(Path::start(self.starts.len(), state));
        self.boots.push(steps);
    }

    fn has_work_left(&self) -> bool {
        self.execution.transitions.work < self.job.work
            && (!self.views.is_multiple_of(64) || !(self.job.is_stopped)())
    }

    fn run_view(&mut self, state: &mut GlobalState, policy: &Policy, level: usize) -> ViewEnd {
        let phase = match self.gst {
            None => Phase::Prefix,
            Some(gst) if level < gst => Phase::BeforeGst,
            Some(_) => Phase::AfterGst,
        };
        self.views += 1;
        run_view(&mut self.execution, state, policy, phase)
    }

    /// Goes on from kept states of less than `depth` rounds, and keeps those that show something
    /// new.
    fn follow_coverage(&mut self, mut corpus: Corpus, depth: usize) -> Option<Finding> {
        let (n, mut last_new) = (self.job.instance.group.size(), self.views);
        while self.has_work_left() && self.views < last_new + SATURATION {
            let before = corpus.draw(&mut self.random);
            let policy = self.swarm.policy(&self.execution, &before.state, &mut self.random);
            let (level, mut state) = (before.level, before.state.clone());
            let end = self.run_view(&mut state, &policy, level);
            if let ViewEnd::Unsafe(requirement) = end {
                return Some(self.unsafe_run(&before.then(policy, state), requirement));
            }
            let is_stalled = self.gst.is_some() && self.execution.pending_at(&state).is_some();
            if is_stalled && end == ViewEnd::Quiescent {
                return self.stuck_run(&before.then(policy, state));
            }
            let goes_on = match self.gst {
                Some(_) => is_stalled && end == ViewEnd::Advanced,
                None => end != ViewEnd::Quiescent && !self.is_over(&state),
            };
            if !goes_on && self.gst.is_some() || !corpus.is_new(&state) {
                continue;
            }
            last_new = self.views;
            let path = before.then(policy, state);
            let finding = match self.gst {
                Some(gst) if level >= gst + n => self.repeat_for_ever(&path),
                Some(_) => None,
                None => self.stabilise(&path),
            };
            if finding.is_some() {
                return finding;
            }
            let pauses_max =
                if path.state.view == 0 { PAUSES_MAX } else { self.swarm.pauses_max() };
            if goes_on && path.level < depth && path.pauses <= pauses_max {
                corpus.keep(&path);
            }
        }
        None
    }

    /// Returns true if every correct process has done all that its problem asks of it.
    fn is_over(&self, state: &GlobalState) -> bool {
        let is_correct = |who: Process| !state.initial.traitors.contains(who);
        let has_requests = (0..state.nodes.len() as u8).any(|at| state.next_request(at).is_some());
        !has_requests
            && !self.swarm.restarts
            && self.execution.histories.get(state.observations).complete(&is_correct)
    }

    /// Makes runs that use one policy, relative to the leader, in three views of four. That finds
    /// long and regular attacks.
    fn repeat_policies(&mut self) -> Option<Finding> {
        let (depth, mut last_long) = (self.random.pick(&[10, 12, 16]), self.views);
        while self.has_work_left() && self.views < last_long + 4 * SATURATION {
            let mut path = Rc::clone(&self.starts[self.random.below(self.starts.len())]);
            let mut state = path.state.clone();
            let usual = self.swarm.policy(&self.execution, &state, &mut self.random);
            for level in 0..depth {
                let policy = match self.random.chance(6) {
                    true => usual.clone(),
                    false => self.swarm.policy(&self.execution, &state, &mut self.random),
                };
                let policy = Policy { is_relative: true, ..policy };
                let end = self.run_view(&mut state, &policy, level);
                path = path.then(policy, state.clone());
                match end {
                    ViewEnd::Unsafe(requirement) => {
                        return Some(self.unsafe_run(&path, requirement));
                    }
                    ViewEnd::Advanced if !self.is_over(&state) => {}
                    _ => break,
                }
                if level > 2 {
                    last_long = self.views;
                }
            }
        }
        None
    }

    /// Looks for a scheduler that prevents progress whatever the common coin shows.
    fn play_against_coin(&mut self) -> Option<Finding> {
        (self.starts, self.boots, self.swarm) = Default::default();
        self.add_start(Process(0));
        let (job, start) = (self.job, Rc::clone(&self.starts[0]));
        let requirement = self.execution.pending_at(&start.state)?;
        if (0..start.state.nodes.len() as u8).any(|at| start.state.next_request(at).is_some()) {
            return None;
        }
        let goes_on = |execution: &Execution<'_>| {
            execution.transitions.work < job.work && !(job.is_stopped)()
        };
        let game = CoinGame::solve(&mut self.execution, &start.state, &mut self.random, goes_on)?;
        self.execution.log = self.boots.pop();
        let cycle = game.lasso(&mut self.execution, &mut self.random);
        let steps = self.execution.log.take()?;
        let schedule = Schedule { initial: Rc::clone(&start.state.initial), steps };
        let replay = schedule.replay(&mut self.execution);
        let plan = replay.plan(&self.execution, &Ending::Fair { gst: 0, cycle: Some(cycle?) });
        let is_confirmed = job.runner.run(&plan, RUN_EVENTS_MAX).violates(requirement);
        is_confirmed.then_some(Finding { plan, requirement, found_by: FoundBy::CoinGame })
    }

    /// Runs the views of `path` again. Returns their steps, and how many of them precede GST.
    fn schedule(&mut self, path: &Path) -> (Schedule, u64) {
        let (mut state, mut gst) = (self.starts[path.start].state.clone(), 0);
        self.execution.log = Some(self.boots[path.start].clone());
        for (level, policy) in path.policies().into_iter().enumerate() {
            if self.gst.is_some_and(|gst| level <= gst) {
                gst = state.steps;
            }
            self.run_view(&mut state, policy, level);
        }
        let steps = self.execution.log.take().unwrap_or_default();
        (Schedule { initial: state.initial, steps }, gst)
    }

    fn unsafe_run(&mut self, path: &Path, requirement: usize) -> Finding {
        let (schedule, _) = self.schedule(path);
        schedule.finding(&mut self.execution, requirement, FoundBy::Views)
    }

    fn stuck_run(&mut self, path: &Path) -> Option<Finding> {
        let requirement = self.execution.pending_at(&path.state)?;
        let (schedule, gst) = self.schedule(path);
        let replay = schedule.replay(&mut self.execution);
        let plan = replay.plan(&self.execution, &Ending::Quiescent { gst });
        Some(Finding { plan, requirement, found_by: FoundBy::Views })
    }

    /// Repeats the policies of the last n views of a fair run that has made no progress, until a
    /// state recurs.
    ///
    /// No state recurs if the protocol does not let its rounds be shifted. Then the run counts if
    /// it lasts until liveness is due, as a random run does.
    fn repeat_for_ever(&mut self, stalled: &Rc<Path>) -> Option<Finding> {
        let (instance, generator) = (self.job.instance, &self.job.instance.plan_generator);
        let period = stalled.policies().split_off(stalled.level - instance.group.size());
        let (first, mut path, mut state) =
            (&stalled.state, Rc::clone(stalled), stalled.state.clone());
        let is_invariant = AnyProtocol::is_round_invariant(&instance.config);
        let mut seen = vec![(NormalForm::of(&self.execution, &state), state.steps)];
        let cycle = loop {
            let clock = state.clock;
            for policy in &period {
                let end = self.run_view(&mut state, policy, path.level);
                path = path.then(Policy::clone(policy), state.clone());
                if end != ViewEnd::Advanced || state.observations != first.observations {
                    return None;
                }
            }
            // If no time passed, a timer that is running would never fire.
            if state.clock == clock && !state.timers.is_empty() {
                return None;
            }
            let form = NormalForm::of(&self.execution, &state);
            if let Some((_, steps)) = seen.iter().find(|(known, _)| *known == form) {
                break Some(*steps);
            }
            seen.push((form, state.steps));
            let (steps, ticks) = (state.steps - first.steps, state.clock - first.clock);
            if is_invariant && seen.len() > 4 || steps > RUN_EVENTS_MAX {
                return None;
            }
            let is_due = ticks.min(steps * STEP_TICKS) > generator.recovery_ticks;
            if !is_invariant && is_due && steps > generator.scripted.events_min {
                break None;
            }
        };
        let requirement = self.execution.pending_at(&state)?;
        let (schedule, gst) = self.schedule(&path);
        // Liveness may hold with probability 1, and these runs repeat their random choices.
        let mut repeated = schedule.steps.iter().rev().take((state.steps - first.steps) as usize);
        if repeated.any(|step| !step.transition.draws.is_empty()) {
            return None;
        }
        let replay = schedule.replay(&mut self.execution);
        let plan = replay.plan(&self.execution, &Ending::Fair { gst, cycle });
        let is_confirmed = self.job.runner.run(&plan, RUN_EVENTS_MAX).violates(requirement);
        is_confirmed.then_some(Finding { plan, requirement, found_by: FoundBy::Views })
    }

    /// Ends all faults in a state that was kept, and lets the simulator judge what follows.
    fn stabilise(&mut self, path: &Path) -> Option<Finding> {
        let before = self.execution.transitions.work;
        if self.simulator_work * SIMULATOR_SHARE > before
            || self.execution.judged(true).next().is_none()
        {
            return None;
        }
        let adversary = self.execution.adversary;
        let mut crashed: Vec<Process> = (0..adversary.members).map(Process).collect();
        self.random.shuffle(&mut crashed);
        crashed.truncate(adversary.crashes.filter(|_| self.random.chance(5)).unwrap_or(0));
        let loses_messages = adversary.may_lose && self.random.chance(4);
        let ending = Ending::Stabilises { seed: self.random.bits(), crashed, loses_messages };
        let (schedule, _) = self.schedule(path);
        let replay = schedule.replay(&mut self.execution);
        let runner = self.job.runner;
        let found = fails_to_recover(&mut self.execution, runner, &replay, &ending);
        self.execution.transitions.work += 16 * path.state.steps + 200;
        self.simulator_work += self.execution.transitions.work - before;
        let (_, requirement) = found?;
        let work_max = self.execution.transitions.work + self.job.minimise_work;
        let schedule =
            schedule.minimise(&mut self.execution, work_max, &mut |execution, replay| {
                fails_to_recover(execution, runner, replay, &ending)
                    .is_some_and(|(_, violated)| violated == requirement)
            });
        let plan = schedule.replay(&mut self.execution).plan(&self.execution, &ending);
        Some(Finding { plan, requirement, found_by: FoundBy::Views })
    }
}

/// Simulates a run that stabilises. Returns its plan and a liveness requirement that it violates.
fn fails_to_recover(
    execution: &mut Execution<'_>,
    runner: &dyn SimulationRunner,
    replay: &Replay,
    ending: &Ending,
) -> Option<(RunPlan, usize)> {
    let plan = replay.plan(execution, ending);
    let mut violated = |plan: &RunPlan| {
        let checked = runner.run(plan, RUN_EVENTS_MAX);
        execution.transitions.work +=
            checked.outcome.events * EVENT_WORK * execution.transitions.handler_cost;
        execution.judged(true).find(|requirement| checked.violates(*requirement))
    };
    let requirement = violated(&plan)?;
    let allowance = replay.longest_timer.saturating_mul(BACKOFF_ALLOWANCE);
    let longer = RunPlan { end_time: plan.end_time.saturating_add(allowance), ..plan.clone() };
    (violated(&longer)? == requirement).then_some((plan, requirement))
}
