//! What the ledger and the monitors see of a run.

use quorate_kernel::any::NO_PANIC;
use quorate_kernel::engine::Step;
use quorate_kernel::{Class, End, Ledger, LedgerOf, Process, ProcessSet, Protocol, Timing};
use quorate_semantics::{Manner, Occurrence};

use crate::arena::Arena;
use crate::monitor::{Monitor, Suffix};
use crate::plan::Plan;
use crate::simulation::Simulation;

/// The most steps in a row that silent traitors take.
const SILENT_STEPS_MAX: u32 = 64;

/// A monitor for each requirement that the end of a run does not decide.
pub(super) fn monitors<P: Protocol>(arena: &Arena<'_, P>, plan: &Plan) -> Vec<Monitor> {
    let all = arena.requirements.iter().enumerate();
    let loops = |class| class == Class::Persistence && plan.circle.is_some();
    let watched = all.filter(|(_, one)| !one.is_standard() || loops(one.class));
    watched.map(|(place, _)| Monitor::new(place, arena.group.size())).collect()
}

/// True if a run may end soon after the ledger says that it is complete.
///
/// The ledger knows its problem's requirements, and nothing of others. A user's protocol is also
/// held to `no-panic`, and a timer that it leaves running may yet panic or decide again.
pub(super) fn may_end_early<P: Protocol>(arena: &Arena<'_, P>, plan: &Plan) -> bool {
    monitors(arena, plan).is_empty() && arena.requirements.iter().all(|one| one.name != NO_PANIC)
}

impl<P: Protocol> Simulation<'_, P> {
    /// True if the ledger sees the requests of a process. A traitor's handlers can pass requests
    /// on, so standard requirements count them. So do timed rounds, where a traitor has an input.
    pub(crate) fn shows_inputs(&self, who: Process) -> bool {
        let is_standard = || self.arena.requirements.iter().all(|one| one.is_standard());
        let in_rounds = self.plan.conditions.timing == Timing::Synchronous;
        !self.is_copy(who) && (!self.traitors.contains(who) || in_rounds || is_standard())
    }

    /// Counts a step. True if it is left out, since only silent traitors have moved for long. Their
    /// handlers affect nobody, and must not keep a complete run from ending.
    pub(super) fn is_idle_traitor(&mut self, who: Process) -> bool {
        let is_silent =
            self.plan.lies.is_empty() && self.plan.traitors.contains(&(who, Manner::Silent));
        self.silent_steps = if is_silent { self.silent_steps.saturating_add(1) } else { 0 };
        self.silent_steps > SILENT_STEPS_MAX && self.nodes[who.index()].has_booted
    }

    /// Enters an event of a process into the ledger.
    #[inline]
    pub(crate) fn observe(&mut self, who: Process, event: impl FnOnce(&mut LedgerOf<P>, u64)) {
        let before = (!self.monitors.is_empty()).then(|| self.ledger.clone());
        event(&mut self.ledger, self.now);
        if let Some(before) = before {
            self.is_unjudged = true;
            self.judge_moment((before != self.ledger).then_some(who));
        }
    }

    /// Begins to note what a step changes. Of a traitor, only its first boot is seen.
    #[cold]
    pub(super) fn begin_step(&mut self, who: Process, occurrence: &Occurrence<P>) {
        if self.is_copy(who) || self.traitors.contains(who) {
            if who.0 < self.arena.group.n && !self.nodes[who.index()].has_booted {
                self.observe(who, |ledger, _| ledger.stepped(who, &Step::<P>::hidden()));
            }
            return;
        }
        let received = match occurrence {
            Occurrence::Message(from, message) => Some((*from, message.clone())),
            _ => None,
        };
        self.step = Some(Box::new(Step { received, ..Step::hidden() }));
    }

    /// Shows the ledger the state of a process after a step, or after a crash between two steps.
    #[cold]
    pub(super) fn end_step(&mut self, who: Process) {
        let (step, host) = (self.step.take(), &self.nodes[who.index()].host);
        let (state, stable) = (host.state().cloned(), Some(host.stable().clone()));
        let step = Step { state, stable, ..step.map_or_else(Step::hidden, |step| *step) };
        self.observe(who, |ledger, _| ledger.stepped(who, &step));
    }

    #[cold]
    pub(crate) fn judge_moment(&mut self, who: Option<Process>) {
        if self.monitors.is_empty() {
            return;
        }
        let end = self.end(true);
        for monitor in &mut self.monitors {
            monitor.moment(&self.arena.requirements[monitor.place], (&self.ledger, &end), who);
        }
    }

    /// Judges the run so far, if the ledger has seen anything since the last time. The first prefix
    /// ends with the boot of the last process.
    #[inline]
    pub(crate) fn judge_prefix(&mut self) {
        if self.is_unjudged && self.nodes.iter().all(|node| node.has_booted) {
            self.is_unjudged = false;
            let end = self.end(false);
            for monitor in &mut self.monitors {
                monitor.step(&self.arena.requirements[monitor.place], &self.ledger, &end);
            }
        }
    }

    /// True if a process is correct, as far as one can say now.
    fn owed(&self, who: Process) -> bool {
        let node = &self.nodes[who.index()];
        let back = node.life == 0 || self.plan.conditions.restarts;
        let omits = self.plan.omitting.iter().any(|one| one.process == who)
            || self.plan.faulty.contains(&who);
        let is_up = node.host.is_up() || !node.has_booted;
        is_up && back && !omits && !self.traitors.contains(who)
    }

    pub(crate) fn look_whether_complete(&mut self) {
        let complete = self.may_end_early && self.ledger.complete(&|who| self.owed(who));
        self.complete_at = complete.then_some(self.now);
    }

    /// The end of the run, if it ended now.
    fn end(&self, settled: bool) -> End {
        let group = self.arena.group;
        let is_correct = |who: Process| who.index() < group.size() && self.owed(who);
        let has_lost =
            |from| is_correct(from) && self.nodes[from.index()].lost_to.iter().any(is_correct);
        End {
            group,
            faulty: group.processes().filter(|who| !self.owed(*who)).collect::<ProcessSet>(),
            liars: self.traitors.clone(),
            settled,
            deadline: self.arena.deadline_ticks.unwrap_or(u64::MAX),
            calm_from: self.plan.calm_from,
            over_at: self.now,
            lost: Some(group.processes().any(has_lost)),
        }
    }

    /// Ends the run. It is `quiet` if nothing was left to happen, and `cut` if it met a limit.
    pub(crate) fn finish(&mut self, quiet: bool, cut: bool) {
        let plan = self.plan;
        let timed_out = !cut && self.now >= plan.owed_by(self.arena.calm_ticks);
        let returned = self.image.as_ref().is_some_and(|image| *image == self.image_now());
        self.suffix = match plan.circle {
            Some(from) if returned => Some(Suffix::Loop(from)),
            _ if quiet || !timed_out => None,
            _ => Some(Suffix::Since(plan.calm_from.midpoint(self.now))),
        };
        self.judge_moment(None);
        let end = self.end(quiet || timed_out || returned);
        self.outcome.conclude(|who| end.correct(who));
        (self.outcome.end, self.outcome.quiet, self.outcome.cut) = (end, quiet, cut);
        self.outcome.digest = self.digest.take().map(super::digest::Digest::finish);
    }
}
