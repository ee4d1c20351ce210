//! Explains an *obstacle* of the proof for all ballots by a short run, a variable and two lines.
//!
//! The search meets an obstacle in an abstract state, of which its reader knows nothing. So this
//! file makes short random runs of whole processes with real ballots. It follows the *time* of each
//! *agent* (a process or a part of one), which is the latest ballot in which that has acted, and
//! asks the proof whether a next step breaks the same condition. Nothing here affects a verdict.

use quorate_kernel::{Footprint, Process};

use super::division::{Cause, FIELDS, INPUTS, names_of};
use super::layer::{Knowledge, Stage, Trigger};
use super::numbering::{NOW, around, union};
use super::parts::{Variables, each_variable};
use super::process::ballots_of;
use super::random_runs::{Run, Scheduler};
use super::report::{Blocked, Interruption, Result, ballot_text};
use super::system::{Datum, LocalId, RealStep, System, Transition};
use crate::network::question::ballots::{Obstacle, Reason, Use, UseKind};
use crate::network::saturation::items::ItemId;

const RUNS: u64 = 60;
/// The most steps of a run, with the boots.
const STEPS_MAX: usize = 40;
/// The number of ballots in one variable that shows that it keeps more and more.
const MANY_BALLOTS: usize = 3;

/// A run, with the time of each agent and of each message without a ballot.
#[derive(Clone)]
struct TimedRun {
    run: Run,
    /// For each agent, its time and the step that has given it that.
    times: Vec<(u64, Option<RealStep>)>,
    /// The time at which each message was first sent.
    sent_at: Vec<(ItemId, u64)>,
}

/// A run that ends in an obstacle.
struct Example {
    run: TimedRun,
    /// The real message on which the agent would break the condition.
    message: Option<ItemId>,
    blocked: Blocked,
}

/// A step of some run, with the variables that it touches.
type Toucher = (RealStep, Variables);

pub(super) struct Explainer<'e, 'q> {
    pub(super) knowledge: Knowledge<'q>,
    /// The whole processes with real ballots, which have made some random runs.
    pub(super) real: &'e mut System<'q>,
    pub(super) blocked: Blocked,
}

impl Explainer<'_, '_> {
    /// Returns the obstacle for its reader. It has no run if none of the random ones leads to it.
    pub(super) fn explain(mut self, seed: u64) -> Obstacle {
        let example = self.shortest_example(seed).ok().flatten();
        let blocked = example.as_ref().map_or(&self.blocked, |example| &example.blocked).clone();
        let mut obstacle = blocked.obstacle.clone();
        let process = obstacle.process;

        let mut entering = None;
        if let Some(Example { run, message, .. }) = &example {
            let (time, step) = run.times[usize::from(blocked.agent)];
            entering = step;

            let steps = run.run.steps.iter().filter(|step| step.transition.steps.is_some());
            obstacle.run = steps.map(|step| self.real.step_text(step)).collect();
            obstacle.ballot = (time != 0).then(|| ballot_text(time));
            if let Some(text) = message.and_then(|message| self.real.message_text(message)) {
                obstacle.step = format!("gets {text}");
            }
        }

        let (variable, users) = self.variable_in_the_way(&blocked, entering, &mut obstacle);
        let question = self.real.blueprint.question;
        obstacle.variable = names_of(question, process, variable).pop();
        obstacle.joins_parts &= obstacle.variable.is_some();
        if let Some(name) = obstacle.variable.clone() {
            obstacle.code = self.lines_using(&name, &blocked, &users);
        }
        if let Some(example) = &example {
            let shown = self.knowledge.system.owned_by(blocked.agent) | variable;
            obstacle.state = self.real.state_text(example.run.run.locals[process.index()], shown);
        }
        obstacle
    }

    /// Returns the shortest run that was found to end in an obstacle of the same kind.
    fn shortest_example(&mut self, seed: u64) -> Result<Option<Example>> {
        let mut shortest: Option<Example> = None;
        for number in 0..RUNS {
            let mut scheduler = Scheduler::new(seed, number);
            let mut run = scheduler.boot(self.real)?;
            for _ in 0..4 * STEPS_MAX {
                if run.steps.len() < STEPS_MAX {
                    scheduler.step(self.real, &mut run)?;
                }
            }

            let Some(example) = self.first_example(&run.steps)? else { continue };
            let example = self.shortened(example)?;
            let length = |example: &Example| example.run.run.steps.len();
            if shortest.as_ref().is_none_or(|known| length(&example) < length(known)) {
                shortest = Some(example);
            }
        }
        Ok(shortest)
    }

    /// Leaves out one step after another, as long as the run still ends in the obstacle.
    fn shortened(&mut self, mut example: Example) -> Result<Example> {
        let mut index = example.run.run.steps.len();
        while index > self.real.agent_count().into() {
            index -= 1;
            let mut steps = example.run.run.steps.clone();
            steps.remove(index);
            if let Some(shorter) = self.first_example(&steps)? {
                index = index.min(shorter.run.run.steps.len());
                example = shorter;
            }
        }
        Ok(example)
    }

    /// Takes those of some steps that are possible when their turn comes, up to the first obstacle.
    fn first_example(&mut self, steps: &[RealStep]) -> Result<Option<Example>> {
        let agents = usize::from(self.knowledge.system.agent_count());
        let run = Run::new(self.real);
        let mut run = TimedRun { run, times: vec![(0, None); agents], sent_at: Vec::new() };

        for wanted in steps {
            let process = self.real.local_state(wanted.from).process;
            let Some(step) = self.like(&run.run, process, wanted)? else { continue };
            self.take(&mut run, step)?;

            // The step has changed its own process, and the inboxes of its receivers.
            let mut events = vec![(process, None)];
            events.extend(
                run.run.inboxes[process.index()].iter().map(|message| (process, Some(*message))),
            );
            for item in self.real.items_added_by(&step.transition) {
                events.extend(
                    self.real.receiver(item)?.map(|receiver| (Process(receiver), Some(item))),
                );
            }
            for (process, message) in events {
                if let Some(blocked) = self.obstacle_on(&run, process, message)? {
                    return Ok(Some(Example { run, message, blocked }));
                }
            }
        }
        Ok(None)
    }

    /// Returns the step of a process in a run that has the same event as the `wanted` one.
    fn like(&mut self, run: &Run, process: Process, wanted: &RealStep) -> Result<Option<RealStep>> {
        let from = run.locals[process.index()];
        if wanted.message.is_some_and(|message| !run.inboxes[process.index()].contains(&message)) {
            return Ok(None);
        }

        let transitions = self.real.transitions(from, wanted.message)?;
        let is_same = |transition: &&Transition| {
            transition.next == wanted.transition.next
                || transition.steps.is_some() && transition.steps == wanted.transition.steps
        };
        let transition = transitions.iter().find(is_same).copied();
        Ok(transition.map(|transition| RealStep { from, transition, ..*wanted }))
    }

    /// Returns the time of a message: its largest ballot, or else the time at which it was sent.
    fn time_of(&mut self, run: &TimedRun, message: Option<ItemId>) -> u64 {
        let Some(message) = message else { return 0 };
        match self.real.highest(Datum::Item(message)) {
            0 => run.sent_at.iter().find(|(sent, _)| *sent == message).map_or(0, |(_, time)| *time),
            ballot => ballot,
        }
    }

    /// Returns the agents of a process that may take a step on a message, or on none.
    fn agents_for(&mut self, process: Process, message: Option<ItemId>) -> Result<Vec<u16>> {
        let proof = &mut self.knowledge.system;
        let Some(message) = message else { return Ok(proof.agents_of(process)) };
        let pattern = self.real.pattern(message);
        let pattern = proof.adopt_item(self.real, pattern);
        Ok(Vec::from_iter(proof.receiver(pattern)?))
    }

    /// Adds a step to a run, and moves the time of the agent that takes it.
    fn take(&mut self, run: &mut TimedRun, step: RealStep) -> Result<()> {
        let process = self.real.local_state(step.from).process;
        let mut step_time = self.time_of(run, step.message);
        let mut held = self.real.local_ballots(step.from).to_vec();
        held.extend(self.real.ballots_of_message(step.message).iter());
        let after = self.real.ballots_after(step.transition.label, step.transition.next);
        step_time =
            after.into_iter().filter(|ballot| !held.contains(ballot)).fold(step_time, u64::max);

        let cause =
            step.transition.first_step().map(|first| self.real.cause_of(process.0, first.event));
        let trigger = match cause {
            Some(Cause::Timer(timer)) => timer,
            Some(Cause::Input) => INPUTS,
            _ => 0,
        };

        let items = self.real.items_added_by(&step.transition);
        let mut sending_time = step_time;
        for agent in self.agents_for(process, step.message)? {
            let proof = &mut self.knowledge.system;
            let states = [step.from, step.transition.next];
            let [before, after] =
                states.map(|state| proof.without_hints(agent, (self.real, state)));
            let is_own = proof.may_own(agent, trigger)
                && (before != after || trigger != 0 || step.message.is_some());
            if !is_own || (before == after && items.is_empty()) {
                continue;
            }

            let (time, entering) = &mut run.times[usize::from(agent)];
            if step_time > *time {
                (*time, *entering) = (step_time, Some(step));
            }
            sending_time = sending_time.max(*time);
        }

        run.sent_at.extend(items.into_iter().map(|item| (item, sending_time)));
        run.run.take(self.real, step)
    }

    /// Returns the obstacle if a process, at the end of a run, breaks the same condition as the one
    /// that is being explained, on a message or on none.
    fn obstacle_on(
        &mut self,
        run: &TimedRun,
        process: Process,
        message: Option<ItemId>,
    ) -> Result<Option<Blocked>> {
        let whole = run.run.locals[process.index()];
        let is_peer = self.real.peers_of(self.blocked.obstacle.process).contains(&process);
        if !is_peer || self.real.snapshot(whole).is_none() {
            return Ok(None);
        }
        if self.blocked.obstacle.reason == Reason::KeepsManyBallots {
            return Ok(self.growth_in(whole).filter(|_| message.is_none()));
        }

        // The proof guesses the variables of other parts. The run is to show a real ballot in them.
        if self.blocked.obstacle.reason == Reason::SharesVariable {
            let variables = self.real.variables_of(self.real.local_state(whole));
            if ballots_of(&self.real.only(process, self.blocked.variables, &variables)).is_empty() {
                return Ok(None);
            }
        }

        let message_time = self.time_of(run, message);
        for agent in self.agents_for(process, message)? {
            let (time, _) = run.times[usize::from(agent)];
            let is_replayed = self.knowledge.system.is_replayed(agent);
            let now = if is_replayed && message_time != 0 {
                message_time
            } else {
                time.max(message_time)
            };
            let (local, message) = self.in_ballot(agent, (&run.run, message), now);

            let (stage, highest_allowed) = if now == 0 {
                (Stage::Initial, 0)
            } else if time == now || is_replayed {
                (Stage::Entered, NOW)
            } else {
                (Stage::Outside, NOW - 1)
            };

            // An earlier step of the run has broken another condition, so no layer has this state.
            let highest = self.knowledge.system.local_ballots(local).last().copied().unwrap_or(0);
            if highest > highest_allowed && !is_replayed {
                continue;
            }

            let trigger = match message {
                None => Trigger::Internal,
                Some(message) if message_time == now && now != 0 => Trigger::Current(message),
                Some(message) if !self.knowledge.system.has_ballot(message) => {
                    Trigger::Untimed(message)
                }
                Some(message) => Trigger::Late(message),
            };

            match self.knowledge.check_steps(local, stage, trigger) {
                Err(Interruption::Obstacle(blocked))
                    if blocked.obstacle.reason == self.blocked.obstacle.reason =>
                {
                    return Ok(Some(*blocked));
                }
                Err(Interruption::Stopped(reason)) => return Err(reason.into()),
                Err(Interruption::NewParts) => return Err(Interruption::NewParts),
                _ => {}
            }
        }
        Ok(None)
    }

    /// Returns the state of an agent at the end of a run and a message, with the numbers that their
    /// ballots have in the proof while the ballot `now` is the current one.
    fn in_ballot(
        &mut self,
        agent: u16,
        (run, message): (&Run, Option<ItemId>),
        now: u64,
    ) -> (LocalId, Option<ItemId>) {
        let proof = &mut self.knowledge.system;
        let process = proof.agent(agent).process;
        let whole = run.locals[process.index()];
        let mut local = proof.adopt_local(agent, (self.real, whole), |ballot| ballot == now);
        if proof.is_loose() {
            let hints = proof.division().of(process).hints & proof.owned_by(agent);
            let is_renewal =
                |step: &&RealStep| run.hints[process.index()].contains(&step.transition.next);
            let renewed = run
                .steps
                .iter()
                .rfind(is_renewal)
                .and_then(|step| self.real.snapshot(step.transition.next));
            if let Some(renewed) = renewed {
                local = proof.local_with(local, hints, &renewed);
            }
        }

        let message = message.map(|message| proof.adopt_item(self.real, message));
        let received = proof.ballots_of_message(message);
        let now = if now == 0 { NOW } else { now };
        let ballots = union([proof.local_ballots(local), &received, &[now]]);
        let new_number = |ballot| around(now, &ballots, ballot);
        let local = proof.renumber(Datum::Local(local), new_number);
        (local, message.map(|message| proof.renumber(Datum::Item(message), new_number)))
    }

    /// Returns the obstacle if the variable that is to blame holds many ballots in a real state.
    fn growth_in(&self, whole: LocalId) -> Option<Blocked> {
        let process = self.real.local_state(whole).process;
        let variable = self.real.only(process, self.blocked.variables, &self.real.snapshot(whole)?);
        if self.blocked.variables == 0 || ballots_of(&variable).len() < MANY_BALLOTS {
            return None;
        }

        let agent = self.knowledge.system.agents_of(process)[0];
        let obstacle = Obstacle { process, ..self.blocked.obstacle.clone() };
        Some(Blocked { obstacle, agent, ..self.blocked.clone() })
    }

    /// Returns the variable that is most likely to blame, and steps that use it on both sides.
    ///
    /// If the agent has entered its ballot by a step that has little to do with the one that breaks
    /// the condition, that is the variable without which the two would be in different parts.
    fn variable_in_the_way(
        &mut self,
        blocked: &Blocked,
        entering: Option<RealStep>,
        obstacle: &mut Obstacle,
    ) -> (Variables, Vec<RealStep>) {
        let touchers = self.touchers(blocked);
        let users_of = |variable: Variables| {
            let users = touchers.iter().filter(|(_, touched)| touched & variable != 0);
            Vec::from_iter(entering.into_iter().chain(users.map(|(step, _)| *step)))
        };
        if let Some(variable) = each_variable(blocked.variables & FIELDS).next() {
            return (variable, users_of(variable));
        }

        let of_entering =
            entering.map_or(0, |step| self.tied_by(blocked.agent, step.transition.footprint));
        let of_blocked = self.tied_by(blocked.agent, blocked.footprint);
        let mut bridges = Vec::new();
        for variable in each_variable(self.knowledge.system.owned_by(blocked.agent) & FIELDS) {
            let side = connected(of_entering & !variable, &touchers, variable);
            if side != 0 && of_blocked & !variable != 0 && side & of_blocked == 0 {
                bridges.push((
                    self.has_ballots(blocked.obstacle.process, variable, &touchers),
                    variable,
                    side,
                ));
            }
        }

        // The ballot of a part connects its own steps, so any other variable is the likelier cause.
        if let Some(&(_, variable, side)) = bridges.iter().min() {
            obstacle.joins_parts = true;
            let mut users = users_of(variable);
            let is_on_side = |step: &RealStep| {
                self.tied_by(blocked.agent, step.transition.footprint) & side != 0
            };
            let on_side = users.iter().copied().find(|step| {
                is_on_side(step)
                    && self.tied_by(blocked.agent, step.transition.footprint) & variable != 0
            });
            users.retain(|step| !is_on_side(step));
            return (variable, on_side.into_iter().chain(users).collect());
        }

        let changed = Variables::from(blocked.footprint.writes) & of_blocked;
        let read = Variables::from(blocked.footprint.reads) & of_blocked;
        let by_entering =
            entering.map_or(0, |step| Variables::from(step.transition.footprint.writes));
        let preferred = match blocked.obstacle.reason {
            Reason::HeedsOldMessage => [changed & by_entering, changed, read],
            _ => [read & by_entering & changed, read & by_entering, read],
        };
        for variables in preferred {
            let process = blocked.obstacle.process;
            let best = each_variable(variables)
                .max_by_key(|variable| self.has_ballots(process, *variable, &touchers));
            if let Some(variable) = best {
                return (variable, users_of(variable));
            }
        }
        (0, Vec::new())
    }

    /// Returns the variables of an agent that a step with this footprint touches.
    fn tied_by(&self, agent: u16, footprint: Footprint) -> Variables {
        let proof = &self.knowledge.system;
        let touched =
            Variables::from(footprint.reads | footprint.writes) & FIELDS & proof.owned_by(agent);
        match &proof.blueprint.division {
            Some(division) => {
                touched
                    & division
                        .access(proof.agent(agent).process, footprint, Cause::Message)
                        .touched()
            }
            None => touched,
        }
    }

    /// Returns one sampled step for each set of variables that the peers of an agent's process read
    /// and write, with those of them that tie its part together.
    fn touchers(&self, blocked: &Blocked) -> Vec<Toucher> {
        let mut touchers = Vec::<Toucher>::new();
        for step in self.real.sampled_steps(blocked.obstacle.process) {
            let footprint = step.transition.footprint;
            let is_like = |(known, _): &Toucher| {
                let known = known.transition.footprint;
                (known.reads, known.writes) == (footprint.reads, footprint.writes)
            };
            if !touchers.iter().any(is_like) {
                let blamed =
                    Variables::from(footprint.reads | footprint.writes) & blocked.variables;
                touchers.push((step, self.tied_by(blocked.agent, footprint) | blamed));
            }
        }
        touchers
    }

    /// Returns true if a variable holds a ballot after one of some steps.
    fn has_ballots(&self, process: Process, variable: Variables, touchers: &[Toucher]) -> bool {
        let mut states =
            touchers.iter().filter_map(|(step, _)| self.real.snapshot(step.transition.next));
        states.any(|state| !ballots_of(&self.real.only(process, variable, &state)).is_empty())
    }

    /// Returns two lines of code that use a variable: one of the first of its `users` that has one,
    /// and one of the blocked step. A line that uses a table as a whole is the most telling.
    fn lines_using(&mut self, name: &str, blocked: &Blocked, users: &[RealStep]) -> Vec<String> {
        let best_of = |uses: &[Use], known: &[String]| {
            let of_variable =
                uses.iter().filter(|found| found.variable == name && !known.contains(&found.line));
            of_variable.min_by_key(|found| found.kind).cloned()
        };

        let mut of_users = Vec::new();
        for user in users {
            if let Some(step) = user.transition.first_step() {
                of_users.push(self.real.uses_of(user.transition.state, step));
            }
        }
        let uses_whole = |uses: &Vec<Use>| {
            uses.iter().any(|found| found.variable == name && found.kind == UseKind::WholeTable)
        };
        of_users.sort_by_key(|uses| !uses_whole(uses));

        let mut lines = Vec::from_iter(best_of(&blocked.uses, &[]).map(|found| found.line));
        for uses in of_users.iter().chain([&blocked.uses]) {
            if lines.len() < 2
                && let Some(found) = best_of(uses, &lines)
            {
                lines.insert(0, found.line);
            }
        }
        if lines.is_empty() { blocked.obstacle.code.clone() } else { lines }
    }
}

/// Returns the variables that some steps tie to those of `start`, if one variable is `left_out`.
fn connected(start: Variables, touchers: &[Toucher], left_out: Variables) -> Variables {
    let mut reached = start;
    for _ in touchers {
        for (_, touched) in touchers {
            if touched & reached != 0 {
                reached |= touched & !left_out;
            }
        }
    }
    reached
}

impl System<'_> {
    /// Returns what an agent has of a state of the system `whole`, apart from its hints.
    fn without_hints(&mut self, agent: u16, whole: (&Self, LocalId)) -> LocalId {
        let local = self.adopt_local(agent, whole, |_| true);
        if !self.is_loose() {
            return local;
        }

        let process = self.agent(agent).process;
        let template = self.templates[process.index()].clone();
        self.local_with(local, self.division().of(process).hints, &template)
    }
}
