//! Records the inputs, outputs and faults of a simulated run, and checks requirements on them as
//! the run proceeds.

use crate::semantics::{ByzantineStrategy, HandlerEvent};
use quorate_kernel::any::{Modality, StateProperty, is_no_panic};
use quorate_kernel::engine::Step;
use quorate_kernel::idle::{Pending, is_idle};
use quorate_kernel::{
    Observations, ObservationsOf, Process, ProcessSet, Protocol, RequirementClass, RunEnd, Timing,
};

use crate::liveness_monitor::{InfiniteSuffix, LivenessMonitor};
use crate::plan::RunPlan;
use crate::run_setup::RunSetup;
use crate::simulation::{QueuedEvent, Simulation};

/// The maximum number of consecutive steps by silent Byzantine processes, after which their steps
/// are skipped so that the run can end.
const SILENT_STEPS_MAX: u32 = 64;

/// Returns a monitor for each requirement that cannot be decided from the end of the run alone.
pub(super) fn monitors<P: Protocol>(
    setup: &RunSetup<'_, P>,
    plan: &RunPlan,
) -> Vec<LivenessMonitor> {
    let all = setup.requirements.iter().enumerate();
    let loops = |class| class == RequirementClass::Persistence && plan.cycle_start.is_some();
    let all = all.filter(|(_, one)| one.class != RequirementClass::Deadlock);
    let watched = all.filter(|(_, one)| !one.is_standard() || loops(one.class));
    watched.map(|(index, _)| LivenessMonitor::new(index, setup.group.size())).collect()
}

/// Returns true if a run may end soon after its recorded outputs meet all of the problem's liveness
/// obligations.
///
/// That test covers only the problem's own requirements. A user's protocol must also satisfy
/// `no-panic`, and a timer that it leaves running may still panic or decide again. A
/// synchronous plan that gives its timers and its end is followed to that end too: it is the run of
/// a search with durations, whose last timer may fire long after all have decided.
pub(super) fn may_end_early<P: Protocol>(setup: &RunSetup<'_, P>, plan: &RunPlan) -> bool {
    let is_given = plan.model.timing == Timing::Synchronous
        && !plan.timers.is_empty()
        && plan.end_time < crate::NEVER;
    !is_given
        && monitors(setup, plan).is_empty()
        && setup.requirements.iter().all(|one| !is_no_panic(one.name))
}

impl<P: Protocol> Simulation<'_, P> {
    /// Returns true if client requests to `who` are recorded in the history that requirements
    /// check. Those to a twinned process never are. Those to another Byzantine process are recorded
    /// if all requirements are built in, since its handlers can forward them, and in timed rounds,
    /// where it has an input.
    pub(crate) fn observes_inputs(&self, who: Process) -> bool {
        let is_standard = || self.setup.requirements.iter().all(|one| one.is_standard());
        let in_rounds = self.plan.model.timing == Timing::Synchronous;
        !self.is_twinned(who) && (!self.traitors.contains(who) || in_rounds || is_standard())
    }

    /// Counts a step, and returns true if it should be skipped because only silent traitors have
    /// stepped for a long time. Their handlers affect nobody and must not keep a complete run from
    /// ending.
    pub(super) fn is_idle_traitor(&mut self, who: Process) -> bool {
        let is_silent = self.plan.lies.is_empty()
            && self.plan.traitors.contains(&(who, ByzantineStrategy::Silent));
        self.silent_steps = if is_silent { self.silent_steps.saturating_add(1) } else { 0 };
        self.silent_steps > SILENT_STEPS_MAX && self.nodes[who.index()].has_booted
    }

    /// Records an input, output or fault of process `who` in the run's history, and updates the
    /// liveness monitors.
    #[inline]
    pub(crate) fn observe(
        &mut self,
        who: Process,
        event: impl FnOnce(&mut ObservationsOf<P>, u64),
    ) {
        let before = (!self.monitors.is_empty()).then(|| self.observations.clone());
        event(&mut self.observations, self.now);
        if let Some(before) = before {
            self.needs_check = true;
            self.check_moment((before != self.observations).then_some(who));
        }
    }

    /// Starts collecting a step's state and messages for invariants over global states. Of a
    /// Byzantine process, only the first boot is reported.
    #[cold]
    pub(super) fn begin_step(&mut self, who: Process, event: &HandlerEvent<P>) {
        if self.is_twinned(who) || self.traitors.contains(who) {
            if who.0 < self.setup.group.n && !self.nodes[who.index()].has_booted {
                self.observe(who, |observations, _| {
                    observations.stepped(who, &Step::<P>::hidden())
                });
            }
            return;
        }
        let received = match event {
            HandlerEvent::Message(from, message) => Some((*from, message.clone())),
            _ => None,
        };
        self.step = Some(Box::new(Step { received, ..Step::hidden() }));
    }

    /// Records a process's state for invariants over global states, after a step or after a crash
    /// between steps.
    #[cold]
    pub(super) fn end_step(&mut self, who: Process) {
        let (step, host) = (self.step.take(), &self.nodes[who.index()].host);
        let (state, stable) = (host.state().cloned(), Some(host.stable().clone()));
        let step = Step { state, stable, ..step.map_or_else(Step::hidden, |step| *step) };
        let step = step.projected(who, self.setup.config);
        self.observe(who, |observations, _| observations.stepped(who, &step));
    }

    #[cold]
    pub(crate) fn check_moment(&mut self, who: Option<Process>) {
        if self.monitors.is_empty() {
            return;
        }
        let end = self.end(true);
        for monitor in &mut self.monitors {
            monitor.check_moment(
                &self.setup.requirements[monitor.index],
                (&self.observations, &end),
                who,
            );
        }
    }

    /// Checks the monitored requirements on the run so far, if its recorded inputs or outputs have
    /// changed. The first check waits until all processes have booted.
    #[inline]
    pub(crate) fn check_prefix(&mut self) {
        if self.needs_check && self.nodes.iter().all(|node| node.has_booted) {
            self.needs_check = false;
            let end = self.end(false);
            for monitor in &mut self.monitors {
                monitor.check_prefix(
                    &self.setup.requirements[monitor.index],
                    &self.observations,
                    &end,
                );
            }
        }
    }

    /// Returns true if the process would count as correct if the run ended now.
    fn is_correct_so_far(&self, who: Process) -> bool {
        let node = &self.nodes[who.index()];
        let back = node.incarnation == 0 || self.plan.model.restarts;
        let omits = self.plan.omitting.iter().any(|one| one.process == who)
            || self.plan.faulty.contains(&who);
        let is_up = node.host.is_up() || !node.has_booted;
        is_up && back && !omits && !self.traitors.contains(who)
    }

    pub(crate) fn update_completion(&mut self) {
        let complete =
            self.may_end_early && self.observations.complete(&|who| self.is_correct_so_far(who));
        self.complete_at = complete.then_some(self.now);
    }

    /// Returns the facts that requirement checks need, such as the faulty processes and the time,
    /// as if the run ended now.
    fn end(&self, complete: bool) -> RunEnd {
        let group = self.setup.group;
        let is_correct = |who: Process| who.index() < group.size() && self.is_correct_so_far(who);
        let has_lost =
            |from| is_correct(from) && self.nodes[from.index()].lost_to.iter().any(is_correct);
        RunEnd {
            group,
            faulty: group
                .processes()
                .filter(|who| !self.is_correct_so_far(*who))
                .collect::<ProcessSet>(),
            byzantine: self.traitors.clone(),
            complete,
            terminal: false,
            deadline: self.setup.deadline_ticks.unwrap_or(u64::MAX),
            gst: self.plan.gst,
            end_time: self.now,
            lost: Some(group.processes().any(has_lost)),
        }
    }

    /// Returns true if nothing is left for a correct process to do that changes a state, and none
    /// must restart.
    fn is_terminal(&self) -> bool {
        let group = self.setup.group;
        let is_correct = |who: Process| who.0 < group.n && self.is_correct_so_far(who);
        let correct = || group.processes().filter(|who| is_correct(*who));
        if self
            .setup
            .requirements
            .iter()
            .all(|required| required.class != RequirementClass::Deadlock)
            || self.faults_left > 0
            || !self.plan.model.tolerates(&group.processes().filter(|p| !is_correct(*p)).collect())
            || correct().any(|who| !self.nodes[who.index()].waiting.is_empty())
        {
            return false;
        }
        let mut pending = Vec::new();
        for who in correct() {
            for (timer, ..) in &self.nodes[who.index()].timers {
                if P::as_action(timer).is_some() {
                    return false;
                }
                pending.push((who, Pending::Timer(timer.clone())));
            }
        }
        // Messages in flight may be heartbeats, unless the predicate on final states can see them.
        let sees_messages = |property: &StateProperty| {
            property.modality == Modality::Final && property.reads_messages()
        };
        let may_be_in_flight =
            !pending.is_empty() && !P::properties(self.setup.config).iter().any(sees_messages);
        for event in self.queue.items().chain(&self.held) {
            match event {
                QueuedEvent::Message { id, message, .. } if is_correct(id.to) => {
                    if !may_be_in_flight {
                        return false;
                    }
                    pending
                        .push((id.to, Pending::Message(self.identity(id.from), message.clone())));
                }
                QueuedEvent::Request(at)
                    if is_correct(self.plan.requests[*at as usize].process) =>
                {
                    return false;
                }
                _ => {}
            }
        }
        let state = |who: Process| {
            let host = &self.nodes[who.index()].host;
            host.state().filter(|_| is_correct(who)).map(|state| (state, host.stable()))
        };
        let states = Vec::from_iter(group.processes().map(state));
        is_idle((group, self.setup.config, self.setup.mutation), &states, pending)
    }

    /// Returns true if a strongly fair action has been enabled since a time, and was not taken.
    fn starves_an_action(&self, since: u64) -> bool {
        let mut all = self.nodes.iter().flat_map(|node| node.strong_actions.values());
        all.any(|(enabled, taken)| *enabled >= Some(since) && *taken < Some(since))
    }

    /// Completes the run's summary at its end. `quiescent` is true if no event was left or the run
    /// ended early with all liveness obligations met. `truncated` is true if the run hit a limit.
    pub(crate) fn finish(&mut self, quiescent: bool, truncated: bool) {
        let plan = self.plan;
        let timed_out = !truncated && self.now >= plan.liveness_due_at(self.setup.recovery_ticks);
        let returned =
            self.cycle_snapshot.as_ref().is_some_and(|snapshot| self.has_returned_to(snapshot));
        self.suffix = match plan.cycle_start {
            Some(from) if returned => Some(InfiniteSuffix::Loop(from)),
            _ if quiescent || !timed_out => None,
            _ => Some(InfiniteSuffix::Since(plan.gst.midpoint(self.now))),
        };
        if let Some(InfiniteSuffix::Loop(since) | InfiniteSuffix::Since(since)) = self.suffix
            && self.starves_an_action(since)
        {
            (self.suffix, self.outcome.is_unfair) = (None, true);
        }
        self.check_moment(None);
        let is_complete = (quiescent || timed_out || returned) && !self.outcome.is_unfair;
        let end = RunEnd { terminal: self.is_terminal(), ..self.end(is_complete) };
        self.outcome.conclude(|who| end.correct(who));
        (self.outcome.end, self.outcome.quiescent, self.outcome.truncated) =
            (end, quiescent, truncated);
        self.outcome.digest = self.digest.take().map(super::run_digest::RunDigest::finish);
    }
}
