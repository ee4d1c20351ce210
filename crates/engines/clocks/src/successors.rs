//! The steps that a state allows, each with the zone after it.

use std::collections::BTreeSet;
use std::rc::Rc;

use quorate_checker::network::ROUND_BEYOND_BOUNDS;
use quorate_kernel::{Faults, Links, Process, ProcessSet, TimeBound, Timing, Value};
use quorate_simulator::TypeErasedInstance;
use quorate_simulator::semantics::SystemModel;
use rustc_hash::FxHashMap;

use crate::decisions::{Branch, Cause, Side};
use crate::handlers::{Handlers, Outcome, TimerChange, Trigger};
use crate::state::{
    Bounds, ClockUse, Datum, Message, NOW, Node, Origin, Refusal, Site, Stamp, State, Timer,
    Variable,
};
use crate::timers::{self, Due};
use crate::zone::{Time, Zone};

/// The most offsets that the stored readings of one site may have.
const OFFSETS_MAX: usize = 32;

/// What happens in a step. An index is that of a timer of the process, or of a message in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    Boot,
    Request,
    /// The next request arrives, and the process may pause in that step. Or the time 0 comes, and
    /// its first boot may be late.
    Arrival,
    Timer(usize),
    Receive(usize),
    /// So many messages are lost, from this one on.
    Lose(usize, usize),
    Crash,
}

/// One step from a state.
pub(crate) struct Successor {
    pub(crate) event: Event,
    /// The process, its choices and its readings. The variables are those before renumbering.
    pub(crate) branch: Branch,
    pub(crate) outcome: Rc<Outcome>,
    pub(crate) state: State,
    /// The old number of each variable of the new state.
    pub(crate) kept: Vec<Variable>,
    /// The bit of each requirement that the new state violates.
    pub(crate) violated: u64,
}

/// A protocol in its model.
pub(crate) struct System<'a> {
    pub(crate) model: &'a SystemModel,
    pub(crate) time: Rc<Time>,
    pub(crate) handlers: Handlers<'a>,
    bounds: Bounds,
    pub(crate) least_delay_ticks: u64,
    /// For each vector of inputs and each process, the number and the index of each request.
    pub(crate) requests: Vec<Vec<Vec<(u32, u32)>>>,
    /// The processes that have read their clock, or started a timer, before the end of a step.
    readers: ProcessSet,
    /// The processes whose first boot reads the clock, sets a timer or sends. A pause in any other
    /// first boot is the same as one before the next step, and it is never late.
    timed_boots: ProcessSet,
    /// The processes that have read their clock in a handler, and those that have restarted.
    have_read: ProcessSet,
    have_restarted: ProcessSet,
    offsets: FxHashMap<Site, BTreeSet<i64>>,
    /// Whether the bound on timeouts, and that on rounds, has kept the search from a step.
    pub(crate) cuts_off_timeouts: bool,
    pub(crate) cuts_off_rounds: bool,
    pub(crate) fired_rules: u64,
}

impl<'a> System<'a> {
    pub(crate) fn new(
        instance: &'a TypeErasedInstance<'a>,
        inputs: &[Vec<Option<Value>>],
        judged: u64,
        bounds: Bounds,
        least_delay_ticks: u64,
    ) -> Self {
        let model = &instance.plan_generator.model;
        let clocks = model.clocks.expect("this search is for models with clocks");
        let time = Rc::new(Time::new(clocks, instance.group.size()));
        let mut handlers = Handlers::new(instance, Rc::clone(&time), judged);

        let mut requests = Vec::new();
        for vector in inputs {
            let mut all = Vec::from_iter(instance.request_inputs(vector, &[]).into_iter().zip(0..));
            all.sort_by_key(|((at, ..), _)| *at);
            let mut by_process = vec![Vec::new(); instance.group.size()];
            for ((_, who, input), number) in all {
                by_process[who.index()].push((number, handlers.request(input)));
            }
            requests.push(by_process);
        }

        Self {
            model,
            time,
            handlers,
            bounds,
            least_delay_ticks,
            requests,
            readers: ProcessSet::new(),
            timed_boots: ProcessSet::new(),
            have_read: ProcessSet::new(),
            have_restarted: ProcessSet::new(),
            offsets: FxHashMap::default(),
            cuts_off_timeouts: false,
            cuts_off_rounds: false,
            fired_rules: 0,
        }
    }

    /// Returns the state before the first boot.
    pub(crate) fn first_state(&mut self, inputs: usize) -> State {
        let (local, observations) = self.handlers.blank();
        let node = Node {
            is_up: false,
            local,
            timers: Vec::new(),
            requests: 0,
            arrival: None,
            idle: None,
        };
        State {
            inputs,
            booted: 0,
            nodes: vec![node; self.requests[inputs].len()],
            messages: Vec::new(),
            observations,
            crashes: 0,
            restarts: 0,
            timeouts: 0,
            sites: Vec::new(),
        }
    }

    pub(crate) fn clock_use(&self) -> ClockUse {
        let mut restarted = self.have_restarted.iter();
        ClockUse {
            has_reading: !self.have_read.is_empty(),
            has_reading_around_restart: restarted.any(|who| self.have_read.contains(who)),
            has_timed_boot: !self.timed_boots.is_empty(),
        }
    }

    pub(crate) fn has_late_boots(&self) -> bool {
        self.time.model.boots != TimeBound::ZERO
    }

    /// Returns true if a first boot may end after the time 0.
    fn may_delay_boots(&self) -> bool {
        self.has_late_boots() || self.time.model.pause != TimeBound::ZERO
    }

    pub(crate) fn has_bounded_delays(&self) -> bool {
        self.model.timing == Timing::Synchronous
    }

    /// Returns true if a lost message allows more than one that is never delivered: time may then
    /// pass its bound, or the next message may come.
    fn needs_losses(&self) -> bool {
        self.has_bounded_delays() || self.model.fifo
    }

    fn has_duplicates(&self) -> bool {
        self.model.links == Links::Lossy && self.model.duplicates
    }

    fn may_pause_in_step(&self, who: Process) -> bool {
        self.time.model.pause != TimeBound::ZERO && self.readers.contains(who)
    }

    fn restarts_left(&self, state: &State) -> u16 {
        let bound = if self.model.restarts { self.bounds.restarts } else { Some(0) };
        bound.map_or(u16::MAX, |bound| bound - state.restarts)
    }

    fn may_restart(&self, state: &State, who: Process) -> bool {
        self.restarts_left(state) > 0 && self.model.roles.may_restart(who)
    }

    /// Returns true if the remaining restarts could leave few enough processes down after a crash.
    fn may_crash(&self, state: &State, who: Process) -> bool {
        let has_crashes = self.model.faults == Faults::Crash || self.model.restarts;
        if !has_crashes || self.bounds.crashes.is_some_and(|most| state.crashes >= most) {
            return false;
        }

        let is_down = |id: &u16| *id == who.0 || state.is_down(Process(*id));
        let mut excess = 0;
        if self.model.roles.0.is_empty() {
            let down = (0..state.nodes.len() as u16).filter(is_down).count();
            excess = down.saturating_sub(self.model.faulty_max.into());
        }
        for role in &self.model.roles.0 {
            let beyond =
                role.processes.clone().filter(is_down).count().saturating_sub(role.f.into());
            if beyond > 0 && !role.restarts {
                return false;
            }
            excess += beyond;
        }
        excess <= self.restarts_left(state).into()
    }

    /// Returns the events of a state, each with its process, whatever the time is.
    fn events(&self, state: &State) -> Vec<(Process, Event)> {
        if !state.has_booted() {
            let who = Process(state.booted as u16);
            let may_be_late = self.may_delay_boots() && self.timed_boots.contains(who);
            return vec![(who, if may_be_late { Event::Arrival } else { Event::Boot })];
        }

        // A process whose request has arrived is in that step, and can only end it or crash.
        let is_free = |who: Process| {
            let node = &state.nodes[who.index()];
            node.is_up && node.arrival.is_none()
        };
        let (mut events, mut faults) = (Vec::new(), Vec::new());
        for (who, node) in (0..).map(Process).zip(&state.nodes) {
            if node.is_up && node.requests < self.requests[state.inputs][who.index()].len() {
                let arrives_first = is_free(who) && self.may_pause_in_step(who);
                events.push((who, if arrives_first { Event::Arrival } else { Event::Request }));
            }
            if is_free(who) {
                events.extend((0..node.timers.len()).map(|index| (who, Event::Timer(index))));
            }
            if node.is_up && self.may_crash(state, who) {
                faults.push((who, Event::Crash));
            }
            if node.is_booting() || !node.is_up && self.may_restart(state, who) {
                events.push((who, Event::Boot));
            }
        }

        for (index, message) in state.messages.iter().enumerate() {
            let is_on_link =
                |other: &&Message| (other.from, other.to) == (message.from, message.to);
            if self.model.fifo && state.messages[..index].last().filter(is_on_link).is_some() {
                continue;
            }
            if is_free(message.to) {
                events.push((message.to, Event::Receive(index)));
            }
            if message.may_be_lost {
                // Without restarts, a reliable FIFO link loses all that follows too, as TCP does.
                let loses_rest =
                    self.model.fifo && self.model.links != Links::Lossy && !self.model.restarts;
                let count =
                    if loses_rest { state.messages.iter().filter(is_on_link).count() } else { 1 };
                faults.push((message.to, Event::Lose(index, count)));
            }
        }

        // Of two equally short counterexamples, the one with fewer faults is found first.
        events.extend(faults);
        events
    }

    /// Returns all steps from a state with a zone. `depth` is the number of steps before them.
    pub(crate) fn successors(
        &mut self,
        state: &State,
        zone: &Zone,
        depth: usize,
    ) -> Vec<Successor> {
        let mut successors = Vec::new();
        for (who, event) in self.events(state) {
            for (branch, outcome) in self.outcomes(state, zone, who, event) {
                for branch in self.with_timers(state, event, branch, &outcome) {
                    self.apply(state, event, branch, &outcome, depth, &mut successors);
                }
            }
        }
        successors
    }

    /// Returns the ways through the handlers of an event.
    fn outcomes(
        &mut self,
        state: &State,
        zone: &Zone,
        who: Process,
        event: Event,
    ) -> Vec<(Branch, Rc<Outcome>)> {
        let node = &state.nodes[who.index()];
        let mut zone = zone.open(&state.sites);

        // The process may still be pausing before the last timer of its previous step.
        if let (Some(idle), TimeBound::Ticks(_)) = (node.idle, self.time.model.pause)
            && !matches!(event, Event::Lose(..))
            && !zone.within(&self.time, (NOW, idle), 0, false)
        {
            return Vec::new();
        }

        let request = || self.requests[state.inputs][who.index()][node.requests].1;
        let mut content: &[Stamp] = &[];
        let (trigger, cause) = match event {
            Event::Boot if !state.has_booted() => (Trigger::FirstBoot, Cause::Now),
            Event::Boot => match node.arrival {
                Some(begin) => (Trigger::FirstBoot, Cause::Request(begin)),
                None => (Trigger::Restart, Cause::Idle),
            },
            Event::Request => match node.arrival {
                Some(arrival) => (Trigger::Request(request(), true), Cause::Request(arrival)),
                None => (Trigger::Request(request(), false), Cause::Now),
            },
            Event::Arrival if state.has_booted() => (Trigger::Arrival(request()), Cause::Now),
            Event::Timer(index) => {
                let timer = &node.timers[index];
                (Trigger::Timer(timer.index), timer.deadline.map_or(Cause::Idle, Cause::Timer))
            }
            Event::Receive(index) => {
                let message = &state.messages[index];
                let least = self.least_delay_ticks;
                let cause = message.sent.map_or(Cause::Idle, |sent| Cause::Message(sent, least));
                content = &message.content.stamps;
                (Trigger::Message(message.from, message.content.index), cause)
            }
            Event::Crash => (Trigger::Crash, Cause::Now),
            // No code runs, and the monitors see nothing.
            Event::Arrival | Event::Lose(..) => {
                let branch = Branch::new(zone, who, Cause::Now, None);
                return vec![(branch, Rc::default())];
            }
        };

        if trigger == Trigger::Restart {
            self.have_restarted.insert(who);
            if self.time.model.jump != TimeBound::ZERO {
                zone.set_back(&self.time, who);
            }
        }

        let mut branch = Branch::new(zone, who, cause, node.idle);
        let end = branch.zone.add(Site::End(who));
        if !branch.begin_by(&self.time, end) {
            return Vec::new();
        }
        if matches!(cause, Cause::Timer(_)) && self.bounds.timeouts == Some(state.timeouts) {
            self.cuts_off_timeouts = true;
            return Vec::new();
        }

        branch.slots.push(Stamp::at(end));
        branch.slots.extend(node.local.stamps.iter().chain(content));
        let may_crash = match trigger {
            Trigger::FirstBoot => false,
            // The restart is used up by the time of a crash in its step.
            Trigger::Restart => {
                let restarts = state.restarts + u16::from(self.bounds.restarts.is_some());
                self.may_crash(&State { restarts, ..state.clone() }, who)
            }
            _ => self.may_crash(state, who),
        };
        self.handlers.step(branch, node.local.index, trigger, may_crash)
    }

    /// Returns the branches that differ in when the timers of a step start.
    fn with_timers(
        &mut self,
        before: &State,
        event: Event,
        branch: Branch,
        outcome: &Outcome,
    ) -> Vec<Branch> {
        let (who, readings) = (branch.process, branch.readings.len());
        let sides = timers::sides(&self.time, outcome, readings, self.has_bounded_delays());

        // Earlier states lack the variables that bound the past of this process from below.
        let has_past = readings > 0 || sides.iter().any(|(_, side)| *side != Side::Future);
        if has_past && self.readers.insert(who) && self.time.model.pause != TimeBound::ZERO {
            self.time.has_learned.set(true);
        }
        if readings > 0 {
            self.have_read.insert(who);
        }

        if sides.is_empty() {
            return vec![branch];
        }
        let due = self.due_of_step(before, who, event);
        timers::move_timers(&self.time, branch, outcome, &sides, due)
    }

    /// Returns when the step for an event is due, if there is a bound on that.
    pub(crate) fn due_of_step(&self, state: &State, who: Process, event: Event) -> Option<Due> {
        let node = &state.nodes[who.index()];
        match event {
            Event::Timer(index) => node.timers[index].deadline.map(Due::OnClock),
            Event::Receive(index) => self.due_of_message(state, &state.messages[index]),
            Event::Boot | Event::Request => self.due_of_arrival(node),
            Event::Arrival | Event::Lose(..) | Event::Crash => None,
        }
    }

    fn due_of_arrival(&self, node: &Node) -> Option<Due> {
        let ticks = if node.is_booting() { self.time.model.boots.ticks()? } else { 0 };
        Some(Due::AfterArrival(node.arrival?, ticks))
    }

    fn due_of_message(&self, state: &State, message: &Message) -> Option<Due> {
        let is_waiting = self.has_late_boots() && state.nodes[message.to.index()].is_booting();
        if !self.has_bounded_delays() || is_waiting {
            return None;
        }
        Some(Due::AfterSending(message.delayed_since()?, self.model.delay_ticks))
    }

    /// Returns all that is due in a state, each with the process that must take the step.
    pub(crate) fn dues<'s>(&'s self, state: &'s State) -> impl Iterator<Item = (Process, Due)> {
        let of_nodes = (0..).map(Process).zip(&state.nodes).flat_map(|(who, node)| {
            let timers = node.timers.iter().filter_map(|timer| timer.deadline.map(Due::OnClock));
            timers.chain(self.due_of_arrival(node)).map(move |due| (who, due))
        });
        let messages = state.messages.iter();
        let of_messages =
            messages.filter_map(|message| Some((message.to, self.due_of_message(state, message)?)));
        of_nodes.chain(of_messages)
    }

    /// Adds the successors that one outcome of a step gives. They differ in what the monitors see.
    fn apply(
        &mut self,
        before: &State,
        event: Event,
        mut branch: Branch,
        outcome: &Rc<Outcome>,
        depth: usize,
        successors: &mut Vec<Successor>,
    ) {
        let who = branch.process;
        if outcome.round > self.bounds.rounds.map_or(ROUND_BEYOND_BOUNDS - 1, u32::from) {
            self.cuts_off_rounds = true;
            return;
        }
        self.fired_rules |= outcome.fired_rules;

        // The first boot of this process has been taken at the time 0, although it may be late.
        let sets_timer = |(_, change): &(_, _)| matches!(change, TimerChange::Set(..));
        let is_timed = !branch.readings.is_empty()
            || !outcome.sends.is_empty()
            || outcome.timers.iter().any(sets_timer);
        let is_first_boot = !before.has_booted() || before.nodes[who.index()].is_booting();
        if is_first_boot && is_timed && self.timed_boots.insert(who) && self.may_delay_boots() {
            self.time.has_learned.set(true);
        }

        let mut state = before.clone();
        self.consume(&mut state, event, &mut branch, outcome);
        if !matches!(event, Event::Lose(..) | Event::Arrival) {
            self.add_effects(&mut state, &mut branch, outcome, depth);
        }
        self.sort_messages(&mut state);

        let Some(observed) = &outcome.observed else {
            successors.extend(self.settle(state, event, branch, outcome, 0));
            return;
        };
        let seen = resolve(&branch, observed).stamps;
        branch.slots = [&state.observations.stamps[..], &seen].concat();
        let down = (0..).map(Process).zip(&state.nodes).filter(|(_, node)| !node.is_up);
        let have_booted = state.has_booted() && !state.nodes.iter().any(Node::is_booting);
        let down = have_booted.then(|| down.map(|(who, _)| who).collect());

        let judgments =
            self.handlers.judge(branch, (state.observations.index, who, observed.index, down));
        let states = std::iter::repeat_n(state, judgments.len());
        for (mut state, (branch, judgment)) in states.zip(judgments) {
            state.observations = resolve(&branch, &judgment.observations);
            successors.extend(self.settle(state, event, branch, outcome, judgment.violated));
        }
    }

    /// Removes from a state what an event uses up.
    fn consume(&self, state: &mut State, event: Event, branch: &mut Branch, outcome: &Outcome) {
        let is_first_boot = !state.has_booted();
        state.booted += usize::from(is_first_boot);

        let node = &mut state.nodes[branch.process.index()];
        match event {
            Event::Boot if is_first_boot || node.is_booting() => {}
            Event::Boot => state.restarts += u16::from(self.bounds.restarts.is_some()),
            // A request whose step was cut short is made again after a restart.
            Event::Request => node.requests += usize::from(outcome.is_up),
            Event::Arrival => node.arrival = Some(branch.zone.add(Site::Arrival)),
            Event::Timer(index) => {
                let is_timeout = node.timers.remove(index).deadline.is_some();
                state.timeouts += u16::from(is_timeout && self.bounds.timeouts.is_some());
            }
            Event::Receive(index) if self.has_duplicates() => {
                // A duplicate comes after this step, which says more than the time of sending.
                if !self.has_bounded_delays() {
                    state.messages[index].sent = None;
                }
            }
            Event::Receive(index) => drop(state.messages.remove(index)),
            Event::Lose(index, count) => drop(state.messages.drain(index..index + count)),
            Event::Crash => {}
        }
    }

    /// Adds the effects of a step to a state.
    fn add_effects(
        &mut self,
        state: &mut State,
        branch: &mut Branch,
        outcome: &Outcome,
        step: usize,
    ) {
        let who = branch.process;
        let node = &mut state.nodes[who.index()];
        if node.is_booting() && self.has_late_boots() && self.has_bounded_delays() {
            let site = Site::Sent(branch.zone.has_clock_values().then_some(who));
            let booted = branch.zone.add(site);
            for message in state.messages.iter_mut().filter(|message| message.to == who) {
                message.waited_until = Some(booted);
            }
        }

        node.is_up = outcome.is_up;
        node.local = resolve(branch, &outcome.local);
        node.arrival = None;
        node.idle = timers::busy_until(&self.time, branch)
            .or_else(|| self.may_pause_in_step(who).then(|| branch.zone.add(Site::Idle(who))));

        for (position, &(index, change)) in outcome.timers.iter().enumerate() {
            node.timers.retain(|timer| timer.index != index);
            let deadline = match change {
                TimerChange::Cancel => continue,
                TimerChange::Enable => None,
                TimerChange::Set(deadline, _) => {
                    Some(timers::deadline_of(branch, position, (index, deadline)))
                }
            };
            node.timers.push(Timer { index, deadline, origin: Origin { step, index: position } });
        }
        node.timers.sort_by_key(|timer| timer.index);

        let mut shared = None;
        for (index, (to, content)) in outcome.sends.iter().enumerate() {
            let sent = if branch.zone.has_clock_values() {
                branch.zone.add(Site::Sent(Some(*to)))
            } else {
                *shared.get_or_insert_with(|| branch.zone.add(Site::Sent(None)))
            };
            let is_unreliable = self.model.links == Links::Lossy;
            let is_down = state.is_down(*to);
            state.messages.push(Message {
                from: who,
                to: *to,
                content: resolve(branch, content),
                sent: Some(sent),
                waited_until: None,
                may_be_lost: self.needs_losses() && (is_unreliable || is_down),
                origin: Origin { step, index },
            });
        }

        if !outcome.is_up {
            self.crash(state, who);
        }
        self.check_offsets(state, branch);
    }

    fn crash(&self, state: &mut State, who: Process) {
        state.crashes += u16::from(self.bounds.crashes.is_some());
        state.nodes[who.index()].timers.clear();

        // Even a message to itself may arrive after the restart, if it is in flight already.
        for message in &mut state.messages {
            let is_orphan = message.from == who && self.model.links != Links::Strong;
            message.may_be_lost |= self.needs_losses() && (is_orphan || message.to == who);
        }
    }

    /// Refuses a protocol that adds to one reading for ever, because each sum is another state.
    fn check_offsets(&mut self, state: &State, branch: &Branch) {
        let in_flight = state.messages.iter().map(|message| &message.content);
        for datum in in_flight.chain([&state.nodes[branch.process.index()].local]) {
            for stamp in datum.stamps.iter().filter(|stamp| stamp.ticks != 0) {
                let site = branch.zone.site(stamp.variable);
                let offsets = self.offsets.entry(site).or_default();
                if offsets.insert(stamp.ticks) && offsets.len() > OFFSETS_MAX {
                    self.time.refuse(Refusal::MovingInstant(self.time.place(site)));
                }
            }
        }
    }

    /// Brings the messages into a canonical order, and drops those that can add no run.
    fn sort_messages(&self, state: &mut State) {
        let mut messages = std::mem::take(&mut state.messages);
        messages.retain(|Message { to, .. }| !state.is_down(*to) || self.may_restart(state, *to));

        let is_fifo = self.model.fifo;
        messages.sort_by_key(|it| (it.to, it.from, if is_fifo { 0 } else { it.content.index }));

        // If a message can arrive again at any time, a later one that equals it adds nothing.
        if self.has_duplicates() && !self.needs_losses() {
            messages.dedup_by(|later, earlier| {
                (later.from, later.to, &later.content)
                    == (earlier.from, earlier.to, &earlier.content)
            });
        }
        state.messages = messages;
    }

    /// Drops dead variables, and lets as much time pass as the timers and the messages allow.
    fn settle(
        &self,
        mut state: State,
        event: Event,
        mut branch: Branch,
        outcome: &Rc<Outcome>,
        violated: u64,
    ) -> Option<Successor> {
        let kept = state.renumber(&branch.zone.sites);
        branch.zone = branch.zone.keep(&self.time, &kept);

        // Time stays at 0 until each process has booted, or is known to be late.
        if state.has_booted() {
            branch.zone.delay(&self.time);
            self.keep_deadlines(&state, &mut branch).then_some(())?;
            branch.zone.extrapolate(&self.time);
            // Extrapolation may have dropped these bounds, which hold for the next step too.
            self.keep_deadlines(&state, &mut branch).then_some(())?;
        }
        Some(Successor { event, branch, outcome: Rc::clone(outcome), state, kept, violated })
    }

    /// Requires that nothing is overdue by more than a pause. Returns false if no time is left.
    fn keep_deadlines(&self, state: &State, branch: &mut Branch) -> bool {
        let (time, zone) = (&*self.time, &mut branch.zone);
        let Some(pause) = time.model.pause.ticks() else { return true };

        self.dues(state).all(|(who, due)| due.keep(time, zone, (who, NOW), pause))
    }
}

/// Returns data of a step with the values of its slots.
fn resolve(branch: &Branch, datum: &Datum) -> Datum {
    Datum {
        index: datum.index,
        stamps: datum.stamps.iter().map(|slot| branch.value(*slot)).collect(),
    }
}
