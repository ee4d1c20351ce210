//! A schedule: the steps of a run that was found. It is minimised here, and turned into a plan that
//! the simulator replays.

use std::rc::Rc;

use quorate_checker::network::{MessagePassingRun, RunEvent, RunStep, STEP_TICKS, StepEffects};
use quorate_kernel::{Process, TimerCommand, Timing};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{MessageId, MessageOutcome, NEVER, RunPlan, ScheduledRequest};
use rustc_hash::FxHashMap;

use crate::execution::{
    Action, Envelope, Execution, GlobalState, InitialConfig, LoggedStep, Repeated, Status,
};
use crate::job::{Finding, FoundBy};
use crate::transitions::{Draw, Id, Transition};

/// A run from the boot of all nodes on.
#[derive(Clone)]
pub(crate) struct Schedule {
    pub(crate) initial: Rc<InitialConfig>,
    pub(crate) steps: Vec<LoggedStep>,
}

/// A message that was sent on a link.
struct Sent {
    from: u8,
    to: u8,
    /// Its index among the messages of the link.
    number: u32,
    message: Id,
    has_arrived: bool,
    /// Whether it is lost, since it was in flight on a lossy link when the faults ended.
    is_lost: bool,
}

/// A schedule that is being replayed.
pub(crate) struct Replay {
    pub(crate) state: GlobalState,
    /// The steps that could be taken.
    pub(crate) taken: Vec<LoggedStep>,
    /// The first safety requirement that was violated. The replay ends there.
    pub(crate) violated: Option<usize>,
    run: MessagePassingRun,
    sent: Vec<Sent>,
    /// By link and message of the schedule, the message that the same step has sent in its place.
    renamed: FxHashMap<(u8, Process, Id), Id>,
    /// For each node, the timers that it has set, in order.
    timers_set: Vec<Vec<Id>>,
    /// The shortest and the longest duration of any of them, in ticks.
    pub(crate) shortest_timer: u64,
    pub(crate) longest_timer: u64,
    /// Whether a timer has fired before one of its node that expires earlier.
    misorders_timers: bool,
}

/// How a run goes on after its schedule.
#[derive(Clone, Debug)]
pub(crate) enum Ending {
    /// It is a prefix.
    Prefix,
    /// Nothing more happens. GST came after this many steps.
    Quiescent { gst: u64 },
    /// It has been fair since `gst`, and repeats from step `cycle` on, if that is known.
    Fair { gst: u64, cycle: Option<u64> },
    /// Its faults ended at the time `gst`, when some processes crashed. Liveness is due by its end.
    Recovers { gst: u64, crashed: Vec<Process> },
    /// The faults end, and the simulator goes on with random delays until liveness is due.
    Stabilises { seed: u64, crashed: Vec<Process>, loses_messages: bool },
}

impl Schedule {
    /// Takes the steps in order, and skips those that have become impossible.
    ///
    /// In place of a message that is no longer sent, the one arrives that its step sends now, or
    /// else one of the same kind on the same link. So a step can be removed even if that renumbers
    /// all later terms and requests.
    pub(crate) fn replay(&self, execution: &mut Execution<'_>) -> Replay {
        let mut replay = Replay {
            state: execution.unbooted(&self.initial),
            taken: Vec::new(),
            violated: None,
            run: MessagePassingRun {
                initial_config: 0,
                boots: Vec::new(),
                steps: Vec::new(),
                final_deliveries: Vec::new(),
                ignored: Default::default(),
                cycle_start: None,
                round_shift: 0,
                times: Vec::new(),
            },
            sent: Vec::new(),
            renamed: FxHashMap::default(),
            timers_set: vec![Vec::new(); self.initial.identities.len()],
            shortest_timer: u64::MAX,
            longest_timer: 0,
            misorders_timers: false,
        };
        for step in &self.steps {
            replay.take(execution, step);
            if replay.taken.len() >= replay.state.nodes.len() {
                replay.violated = execution.unsafe_at(&mut replay.state);
            }
            if replay.violated.is_some() {
                break;
            }
        }
        replay
    }

    /// Returns the minimised run of a schedule that violates a safety requirement.
    pub(crate) fn finding(
        self,
        execution: &mut Execution<'_>,
        requirement: usize,
        found_by: FoundBy,
    ) -> Finding {
        // Another requirement may be violated earlier.
        let requirement = self.replay(execution).violated.unwrap_or(requirement);
        let work_max = execution.transitions.work + execution.minimise_work;
        let fails = &mut |_: &mut Execution<'_>, it: &Replay| it.violated == Some(requirement);
        let schedule = self.minimise(execution, work_max, fails);
        let plan = schedule.replay(execution).plan(execution, &Ending::Prefix);
        Finding { plan, requirement, found_by }
    }

    /// Removes steps for as long as `fails` holds of the replay (Zeller, Hildebrandt 2002), or
    /// until the work of the execution reaches `work_max`.
    pub(crate) fn minimise(
        mut self,
        execution: &mut Execution<'_>,
        work_max: u64,
        fails: &mut dyn FnMut(&mut Execution<'_>, &Replay) -> bool,
    ) -> Self {
        // Every node boots, and requests that must come first stay.
        let late_requests = execution.instance.plan_generator.late_requests;
        let is_fixed = |step: &&LoggedStep| {
            step.action == Action::Boot || step.action == Action::Request && !late_requests
        };
        let fixed = self.steps.iter().take_while(is_fixed).count();
        loop {
            let length = self.steps.len();
            let halves = std::iter::successors(Some(length / 2), |width| Some(width / 2));
            for width in halves.take_while(|width| *width > 4).chain([4, 3, 2, 1]) {
                let mut end = self.steps.len();
                while end > fixed
                    && execution.transitions.work < work_max
                    && !(execution.is_overdue)()
                {
                    let mut candidate = self.clone();
                    candidate.steps.drain(end.saturating_sub(width).max(fixed)..end);
                    let replay = candidate.replay(execution);
                    let is_possible = !(execution.keeps_durations && replay.misorders_timers);
                    if is_possible && fails(execution, &replay) {
                        self.steps = replay.taken;
                    }
                    end =
                        end.saturating_sub(if width > 4 { width } else { 1 }).min(self.steps.len());
                }
            }
            if self.steps.len() == length {
                return self;
            }
        }
    }
}

impl Replay {
    /// Takes a step, unless it is impossible.
    pub(crate) fn take(&mut self, execution: &mut Execution<'_>, step: &LoggedStep) {
        let (node, process) = (step.node, Process(step.node.into()));
        let mut action = step.action;
        let event = match action {
            Action::Boot | Action::Restart => Some(RunEvent::Restart),
            Action::Request => {
                self.state.next_request(node).map(|next| RunEvent::Request { number: next.number })
            }
            Action::Probe => {
                self.state.next_probe(node).map(|next| RunEvent::Request { number: next.number })
            }
            Action::Timeout(id) => {
                let own = self.state.timers.iter().filter(|one| one.node == node);
                let due = own.clone().find(|one| one.id == id).map(|one| one.due);
                let mut timers = own.filter(|one| !execution.is_action(one.id));
                self.misorders_timers |=
                    !execution.is_action(id) && timers.any(|one| Some(one.due) < due);
                let set = self.timers_set[process.index()].iter().rposition(|set| *set == id);
                set.filter(|_| due.is_some()).map(|at| RunEvent::Timer { timer_number: at as u32 })
            }
            Action::Receive { from, message } => {
                let to = self.state.initial.identities[process.index()];
                let message = self.renamed.get(&(from, to, message)).copied().unwrap_or(message);
                self.arrival(execution, (from, node), message).map(|sent| {
                    sent.has_arrived = true;
                    action = Action::Receive { from, message: sent.message };
                    RunEvent::Deliver { from: Process(from.into()), number: sent.number }
                })
            }
        };
        let Some(event) = event else { return };
        let draws = &mut Repeated(&step.transition.draws);
        let transition = execution.step(&mut self.state, node, action, draws);
        let (mut sends, kind_of) = (transition.sends.clone(), &execution.transitions.kind_of);
        for &(to, old) in &step.transition.sends {
            let is_like = |&(other, new): &(Process, Id)| {
                other == to && kind_of[new as usize] == kind_of[old as usize]
            };
            if let Some(at) = sends.iter().position(is_like) {
                self.renamed.insert((node, to, old), sends.remove(at).1);
            }
        }
        let effects = self.effects(execution, node, &transition);
        let step = |event, effects| RunStep {
            process,
            event,
            effects,
            crash_point: None,
            lost_records: 0,
            bits: None,
        };
        if action == Action::Restart {
            self.run.steps.push(step(RunEvent::Crash, StepEffects::default()));
        }
        match action {
            Action::Boot => self.run.boots.push(effects),
            _ => self.run.steps.push(step(event, effects)),
        }
        self.taken.push(LoggedStep { node, action, transition });
    }

    /// Returns the messages that were sent on a link, each with whether it has arrived.
    pub(crate) fn sent_on(&self, link: (u8, u8)) -> impl Iterator<Item = (Id, bool)> {
        let on_link = self.sent.iter().filter(move |one| (one.from, one.to) == link);
        on_link.map(|one| (one.message, one.has_arrived))
    }

    /// Returns the time just after the last step, in ticks.
    pub(crate) fn gst(&self) -> u64 {
        self.state.steps * STEP_TICKS + STEP_TICKS / 2
    }

    /// Returns the messages in flight that cannot be lost.
    pub(crate) fn must_arrive(&self, execution: &Execution<'_>) -> Vec<Envelope> {
        let waiting = self.sent.iter().filter(|one| !one.has_arrived);
        let envelope = |&Sent { from, to, message, .. }| Envelope {
            from,
            to,
            status: Status::Open,
            message,
            round: 0,
        };
        waiting.filter(|_| !execution.adversary.may_lose).map(envelope).collect()
    }

    /// Loses all other messages in flight.
    pub(crate) fn end_faults(&mut self, execution: &Execution<'_>) {
        for one in &mut self.sent {
            one.is_lost = execution.adversary.may_lose;
        }
    }

    /// Returns the message on `link` that arrives when the schedule names `wanted`.
    fn arrival(
        &mut self,
        execution: &Execution<'_>,
        link: (u8, u8),
        wanted: Id,
    ) -> Option<&mut Sent> {
        let (adversary, kind_of) = (execution.adversary, &execution.transitions.kind_of);
        let on_link = self.sent.iter().enumerate().filter(|(_, one)| (one.from, one.to) == link);
        let mut all: Vec<(usize, &Sent)> = on_link.filter(|(_, one)| !one.is_lost).collect();
        if !adversary.may_reorder {
            let arrived = all.iter().rposition(|(_, one)| one.has_arrived);
            all.drain(..arrived.map_or(0, |at| at + 1));
            all.truncate(if adversary.may_lose { usize::MAX } else { 1 });
        }
        let is_same = |(_, one): &&(usize, &Sent)| one.message == wanted;
        let is_like =
            |(_, one): &&(usize, &Sent)| kind_of[one.message as usize] == kind_of[wanted as usize];
        let waiting = || all.iter().filter(|(_, one)| !one.has_arrived);
        let (at, _) = *(waiting().find(is_same))
            .or_else(|| all.iter().find(is_same).filter(|_| adversary.may_duplicate))
            .or_else(|| waiting().rfind(is_like))?;
        Some(&mut self.sent[at])
    }

    /// Notes the messages and timers of a step, and returns them as a run lists them.
    fn effects(
        &mut self,
        execution: &Execution<'_>,
        node: u8,
        transition: &Transition,
    ) -> StepEffects {
        let mut effects = StepEffects::default();
        for (draw, result) in &transition.draws {
            match draw {
                Draw::Choice(_) => effects.choices.push(*result),
                Draw::Toss(toss) => effects.tosses.push((*toss, *result == 1)),
            }
        }
        for command in &transition.timers {
            if let TimerCommand::Set(id, ticks) = command {
                self.timers_set[usize::from(node)].push(*id);
                if !execution.is_action(*id) {
                    self.shortest_timer = self.shortest_timer.min(*ticks);
                    self.longest_timer = self.longest_timer.max(*ticks);
                }
                effects.timers_set += 1;
            }
        }
        for one in self.state.network.drain(..) {
            let (from, to, message) = (one.from, one.to, one.message);
            let last = self.sent.iter().rfind(|sent| (sent.from, sent.to) == (from, to));
            let number = last.map_or(0, |last| last.number + 1);
            self.sent.push(Sent { from, to, number, message, has_arrived: false, is_lost: false });
            effects.sends.push(Process(to.into()));
        }
        effects
    }

    /// Returns the plan of this run, at one step in a millisecond.
    pub(crate) fn plan(&self, execution: &Execution<'_>, ending: &Ending) -> RunPlan {
        let (initial, generator) = (&self.state.initial, &execution.instance.plan_generator);
        let mut plan = execution.instance.fault_free_plan(&initial.inputs);
        let mut run = self.run.clone();
        if let Ending::Fair { cycle, .. } = ending {
            run.cycle_start = cycle.map(|steps| steps as usize);
        }
        let traitors: Vec<Process> = initial.traitors.iter().collect();
        let is_complete = matches!(ending, Ending::Quiescent { .. });
        run.write_plan((&traitors, Some(&initial.twins), &[]), (is_complete, true), &mut plan);
        let crash = |process| FaultEvent::Crash { process, within: None, lost_records: 0 };
        match ending {
            Ending::Prefix if execution.adversary.timing == Timing::Partial => {
                plan.gst = plan.end_time
            }
            Ending::Prefix => {}
            Ending::Quiescent { gst } | Ending::Fair { gst, .. } => {
                plan.gst = gst * STEP_TICKS + STEP_TICKS / 2;
            }
            Ending::Recovers { gst, crashed } => {
                plan.gst = *gst;
                plan.end_time = plan.end_time.max(gst + generator.recovery_ticks);
                plan.fault_events.extend(crashed.iter().map(|who| (plan.gst, crash(*who))));
                for one in self.sent.iter().filter(|one| one.is_lost && !one.has_arrived) {
                    let (from, to) = (Process(one.from.into()), Process(one.to.into()));
                    let id = MessageId { from, to, number: one.number };
                    plan.message_outcomes.insert(id, MessageOutcome::Lost);
                }
                plan.sort();
            }
            Ending::Stabilises { seed, crashed, loses_messages } => {
                self.stabilise(&mut plan, *loses_messages);
                plan.fault_events.extend(crashed.iter().map(|who| (plan.end_time, crash(*who))));
                let last_request = plan.requests.last().map_or(0, |request| request.at);
                plan.end_time = plan.gst.max(last_request).saturating_add(generator.recovery_ticks);
                (plan.seed, plan.events_min) = (*seed, generator.scripted.events_min);
            }
        }
        plan
    }

    /// Lets all that is pending at the end of the prefix in `plan` happen before GST.
    fn stabilise(&self, plan: &mut RunPlan, loses_messages: bool) {
        let (end, initial) = (plan.end_time, &self.state.initial);
        for (id, outcome) in &mut plan.message_outcomes {
            if *outcome == MessageOutcome::Arrives(NEVER) {
                let arrives =
                    !loses_messages && initial.are_correct(id.from.0 as u8, id.to.0 as u8);
                *outcome =
                    if arrives { MessageOutcome::Arrives(end) } else { MessageOutcome::Lost };
            }
        }
        plan.timers.values_mut().filter(|ticks| **ticks >= NEVER).for_each(|ticks| *ticks = end);
        for ((all, node), at) in initial.requests.iter().zip(&self.state.nodes).zip(0..) {
            let mut time = end;
            for request in &all[node.requests as usize..] {
                time = time.max(end + request.at_ticks);
                let (number, process) = (request.number, Process(at));
                plan.requests.push(ScheduledRequest { number, at: time, process });
            }
        }
        plan.sort();
        plan.gst = 2 * end;
        plan.default_choices = false;
        plan.link_model.delay_ticks = (plan.model.delay_ticks / 10, plan.model.delay_ticks);
    }
}
