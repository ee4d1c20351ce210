//! Runs the handlers of a process in its round, and checks the conditions on a single step.
//!
//! The *round* of a process or a message is the highest ballot that it holds. A message without one
//! is an *announcement*. Here the current round is [`NOW`], and the round after it is [`NEXT`].
//!
//! A local state has only the timers that were set in its round. Any other timer that the process
//! has ever set may still run, so the search lets it fire, and never relies on that.

use std::rc::Rc;
use std::sync::Arc;

use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::{Message, Problem, Process, ProcessSet, Protocol, Value};
use quorate_simulator::semantics::HandlerEvent;
use rustc_hash::FxHashMap;

use crate::network::protocol::handler_execution::StepExecution;
use crate::network::protocol::timer_names::OTHER_TIMERS;
use crate::network::protocol::{InternTable, LocalState, ProcessEvent, ProcessState};
use crate::network::question::termination::{RoundFault, RoundFaultKind, TerminationObstacle};
use crate::network::saturation::items::{Item, ItemId, NOTHING};
use crate::network::saturation::layers::numbering::{
    NOW, by_rank, for_display, from_rank, old, union,
};
use crate::network::saturation::layers::parts::Variables;
use crate::network::saturation::layers::system::{Datum, Local, LocalId, System};
use crate::network::saturation::layers::termination::{Failure, Result};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::Node;

/// The round after the current one. No handler is run on this number.
pub(super) const NEXT: u64 = 2 * NOW;

/// The most ballots in a local state, and in a message. Their orders grow very fast.
const STATE_BALLOTS_MAX: usize = 6;
const MESSAGE_BALLOTS_MAX: usize = 4;

/// How many places the leader of a round is behind that of round 1. It is `None` before round 1.
pub(super) type Place = Option<u16>;

/// One result of an event.
pub(super) type Execution = StepExecution<AnyProtocol>;

/// What makes a process take a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Event {
    Boot,
    Input,
    /// The timeout with this id in the interner.
    Timer(u32),
    Message(ItemId),
}

/// The result of an event at a process that has not decided.
#[derive(Clone)]
pub(super) enum Step {
    /// The process decides, and sends an announcement to every other. It sends them nothing else.
    Decides,
    /// Its next state and all these messages are of the current round or the next.
    Moves { next: LocalId, sends: Rc<[ItemId]> },
}

pub(super) struct Steps<'q> {
    pub(super) system: System<'q>,
    /// The timeouts of all timers that have been set, as ids of the interner.
    pub(super) timers: InternTable<u32>,
    /// All messages that have been sent, with their ballots numbered by rank.
    pub(super) patterns: InternTable<ItemId>,
    /// The states of processes that have decided, with their ballots numbered by rank.
    pub(super) decided: InternTable<LocalId>,
    /// Whether some step has asked who leads its round.
    pub(super) has_leaders: bool,
    /// The protocol's own rules that have fired, as bits.
    pub(super) fired_rules: u64,
    known: FxHashMap<(LocalId, Event, Place), Step>,
}

impl<'q> Steps<'q> {
    pub(super) fn new(system: System<'q>) -> Self {
        Self {
            system,
            timers: InternTable::default(),
            patterns: InternTable::default(),
            decided: InternTable::default(),
            has_leaders: false,
            fired_rules: 0,
            known: FxHashMap::default(),
        }
    }

    pub(super) fn process(&self, local: LocalId) -> Process {
        Process(self.system.local(local).agent)
    }

    /// Returns the sender and the receiver of a message.
    pub(super) fn ends(&self, message: ItemId) -> (Process, Process) {
        let Item::Message { from, to, .. } = *self.system.item(message) else {
            unreachable!("only messages are sent")
        };
        (Process(from), Process(to))
    }

    /// Returns true if a process has begun the next round.
    pub(super) fn has_left(&self, local: LocalId) -> bool {
        self.system.local_ballots(local).last() == Some(&NEXT)
    }

    /// Returns the place of the round after the one with this place.
    pub(super) fn place_after(&self, place: Place) -> u16 {
        place.map_or(0, |place| (place + 1) % self.system.blueprint.question.group.n)
    }

    /// Returns the state of a process before its boot, in the initial configuration `config`.
    pub(super) fn blank(&mut self, process: Process, config: u16) -> Result<LocalId> {
        let start = self.system.start(process.0);
        let mut blank = self.system.local_state(start).clone();
        let classes = &self.system.graph.interner.config_classes;
        blank.initial_config = classes.representative(process, config);

        let blank = self.intern(blank);
        if !self.system.local_ballots(blank).is_empty() {
            return Err(self.fault(RoundFaultKind::SkipsRound, blank, None));
        }
        Ok(blank)
    }

    /// Returns the events that need no message: the next input, and each timer that may run.
    pub(super) fn internal_events(&self, local: LocalId) -> Vec<Event> {
        let interner = &self.system.graph.interner;
        let info = &interner.infos[self.system.interned(local) as usize];
        let is_own = |timer: &&u32| interner.receiver(**timer) == self.process(local).0;
        let timers = self.timers.iter().filter(is_own).map(|timer| Event::Timer(*timer));
        timers.chain(info.request.map(|_| Event::Input)).collect()
    }

    /// Returns true if a timer is known to run.
    pub(super) fn is_running(&self, local: LocalId, timer: u32) -> bool {
        let infos = &self.system.graph.interner.infos;
        infos[self.system.interned(local) as usize].timers.contains(&timer)
    }

    /// Returns a local state without its timers, and with its ballots numbered by their rank.
    pub(super) fn bare(&mut self, local: LocalId) -> LocalId {
        let mut local_state = self.system.local_state(local).clone();
        if let ProcessState::Up(up) = &mut local_state.state {
            up.timers = Arc::default();
        }

        let local = Datum::Local(self.intern(local_state));
        let ballots = self.system.ballots(local);
        self.system.renumber(local, by_rank(&ballots))
    }

    fn intern(&mut self, local_state: LocalState<AnyProtocol>) -> LocalId {
        let (agent, graph) = (local_state.process.0, &mut self.system.graph);
        graph.work.done += Work::CALL;
        let state = graph.interner.intern_state(local_state);
        let node = graph.intern(Node { state, summary: 0 });
        self.system.intern(Local { agent, node, inputs: NOTHING, is_new: false })
    }

    /// Returns the obstacle that a local state is, perhaps with an event.
    pub(super) fn fault(
        &mut self,
        kind: RoundFaultKind,
        local: LocalId,
        event: Option<Event>,
    ) -> Failure {
        let message = match event {
            Some(Event::Message(message)) => Some(message),
            _ => None,
        };

        // The reader sees the ballots of the state and the message in one numbering.
        let received = self.system.ballots_of_message(message);
        let ballots = union([self.system.local_ballots(local), &received]);
        let shown = self.system.renumber(Datum::Local(local), for_display(&ballots));
        let state = self.system.state_text(shown, Variables::MAX);
        let message = message.and_then(|message| {
            let shown = self.system.renumber(Datum::Item(message), for_display(&ballots));
            let ProcessEvent::Message { message, .. } = self.system.message(shown)? else {
                unreachable!("only messages are sent")
            };
            Some(message.label(&Value::marked))
        });
        let fault = RoundFault { kind, process: self.process(local), state, message };
        TerminationObstacle::InRound(fault).into()
    }

    /// Returns every result of an event. Fails if one of them is beyond the proof.
    pub(super) fn run(&mut self, local: LocalId, event: Event) -> Result<Vec<Execution>> {
        let interner = &self.system.graph.interner;
        let local_state = self.system.local_state(local);
        let durable = local_state.state.durable().expect("no process halts in this search");
        let occurrence = match event {
            Event::Boot => HandlerEvent::Boot,
            Event::Input => {
                let (_, queue) = interner.requests(local_state);
                HandlerEvent::Input(queue[usize::from(durable.requests_done)].1.clone())
            }
            Event::Timer(id) => match &interner.events[id as usize] {
                ProcessEvent::Timer { timer, .. } => HandlerEvent::Timer(timer.clone()),
                _ => unreachable!("the id is that of a timeout"),
            },
            Event::Message(id) => match self.system.message(id) {
                Some(ProcessEvent::Message { from, message, .. }) => {
                    HandlerEvent::Message(*from, message.clone())
                }
                _ => unreachable!("the id is that of a message"),
            },
        };
        let up = match &local_state.state {
            ProcessState::Up(up) => Some(up),
            _ => None,
        };
        let executions = interner.executions(local_state.process, up, durable, occurrence);

        let cost = Work::CALL / 2 + Work::STATE * interner.question.scope.step_cost;
        self.system.graph.work.spend(cost * executions.len() as u64)?;
        for execution in &executions {
            self.fired_rules |= execution.fired_rules;
            if outputs(execution).any(AnyProblem::is_panic) {
                return Err(self.fault(RoundFaultKind::Panics, local, Some(event)));
            }
            if execution.footprint.uses_numbers {
                return Err(TerminationObstacle::UsesNumber.into());
            }
            if execution.footprint.new_ballots > 1 {
                return Err(TerminationObstacle::OpensTwoBallots.into());
            }
            if !execution.tosses().is_empty() {
                return Err(TerminationObstacle::TossesCommonCoin.into());
            }
        }
        Ok(executions)
    }

    /// Returns the step of a process that is in the current round, which has this place.
    pub(super) fn step(&mut self, local: LocalId, event: Event, place: Place) -> Result<Step> {
        if let Some(known) = self.known.get(&(local, event, place)) {
            return Ok(known.clone());
        }

        let mut executions = self.run(local, event)?;
        self.has_leaders |= has_several_owners(&executions);
        executions.retain(|execution| {
            place.is_none() || execution.footprint.owner.is_none_or(|owner| Some(owner.0) == place)
        });

        let draws = |execution: &Execution| execution.footprint.new_ballots > 0;
        let step = if executions.len() == 1 && !draws(&executions[0]) {
            let ballots = self.ballots_of(local, event);
            let execution = executions.remove(0);
            self.result((local, event), execution, &ballots, |ballot| ballot)?
        } else if executions.is_empty() || !executions.iter().all(draws) {
            return Err(self.fault(RoundFaultKind::Chooses, local, Some(event)));
        } else if place.is_some() && executions.iter().any(|any| any.footprint.is_above_older) {
            // A run would give it the round after some earlier one.
            return Err(self.fault(RoundFaultKind::SkipsRound, local, Some(event)));
        } else {
            self.drawing_step(local, event, place)?
        };
        self.known.insert((local, event, place), step.clone());
        Ok(step)
    }

    /// Returns the sorted ballots of a local state and an event.
    pub(super) fn ballots_of(&mut self, local: LocalId, event: Event) -> Vec<u64> {
        let received = match event {
            Event::Message(message) => self.system.ballots(Datum::Item(message)),
            _ => Rc::default(),
        };
        union([self.system.local_ballots(local), &received])
    }

    /// Returns a step that asks for a ballot above its round. A handler learns the leader only of
    /// [`NOW`], so it is run again with lower numbers, and then draws that.
    fn drawing_step(&mut self, local: LocalId, event: Event, place: Place) -> Result<Step> {
        let ballots = self.ballots_of(local, event);
        let lowered = self.system.renumber(Datum::Local(local), by_rank(&ballots));
        let lowered_event = match event {
            Event::Message(message) => {
                Event::Message(self.system.renumber(Datum::Item(message), by_rank(&ballots)))
            }
            other => other,
        };
        let mut executions = self.run(lowered, lowered_event)?;
        self.has_leaders |= has_several_owners(&executions);

        // There is one result, or one for each leader. `ballot_above` gives neither, because it
        // makes its caller the owner. Its ballots differ between processes, so they are no rounds.
        let owners = Vec::from_iter(executions.iter().map(|any| any.footprint.owner));
        let processes = self.system.blueprint.question.group.processes();
        let execution = if owners == [None] {
            executions.remove(0)
        } else if owners.len() > 1 && owners.iter().copied().eq(processes.map(Some)) {
            executions.swap_remove(self.place_after(place).into())
        } else if owners.len() == 1 {
            return Err(self.fault(RoundFaultKind::SkipsRound, local, Some(event)));
        } else {
            return Err(self.fault(RoundFaultKind::Chooses, local, Some(event)));
        };

        let given = Vec::from_iter((0..ballots.len()).map(old).chain([NOW]));
        let raised = |ballot| if ballot == NOW { NEXT } else { from_rank(&ballots)(ballot) };
        self.result((local, event), execution, &given, raised)
    }

    /// Makes a step of an execution that has had the ballots `given`, and gives those the numbers
    /// that they have in the search.
    fn result(
        &mut self,
        (local, event): (LocalId, Event),
        execution: Execution,
        given: &[u64],
        new_number: impl Fn(u64) -> u64,
    ) -> Result<Step> {
        let (process, draws) = (self.process(local), execution.footprint.new_ballots > 0);
        let decides = outputs(&execution).any(|output| !AnyProblem::is_auxiliary(output));
        let mut sends = self.sends(process, &execution, given)?;
        let next = self.state_after((local, event), execution, given)?;
        let next = self.system.renumber(Datum::Local(next), &new_number);

        // What a process tells itself after its decision reaches no other, as `outside.rs` checks.
        sends.retain(|message| !decides || self.ends(*message).1 != process);
        let mut rounds = Vec::new();
        for message in &mut sends {
            *message = self.system.renumber(Datum::Item(*message), &new_number);
            rounds.push(self.system.highest(Datum::Item(*message)));
        }

        if decides {
            let told = ProcessSet::from_iter(sends.iter().map(|message| self.ends(*message).1));
            let mut others = self.system.blueprint.question.group.others(process);
            if rounds.iter().any(|round| *round != 0) || !others.all(|other| told.contains(other)) {
                return Err(self.fault(RoundFaultKind::KeepsDecision, local, Some(event)));
            }
            let bare = self.bare(next);
            self.decided.insert(bare);
            return Ok(Step::Decides);
        }

        let round = if draws { NEXT } else { self.system.highest(Datum::Local(local)) };
        if self.system.highest(Datum::Local(next)) != round {
            return Err(self.fault(RoundFaultKind::SkipsRound, local, Some(event)));
        }
        if rounds.iter().any(|round| *round < NOW) {
            return Err(self.fault(RoundFaultKind::SendsWithoutRound, local, Some(event)));
        }
        Ok(Step::Moves { next, sends: sends.into() })
    }

    /// Returns the messages of an execution, and lists their patterns.
    fn sends(
        &mut self,
        from: Process,
        execution: &Execution,
        given: &[u64],
    ) -> Result<Vec<ItemId>> {
        let mut sends = Vec::new();
        for (to, message) in execution.handlers.iter().flat_map(|handler| &handler.sends) {
            let graph = &mut self.system.graph;
            let delivery = ProcessEvent::Message { from, to: *to, message: message.clone() };
            let event = graph.interner.intern_event(delivery);
            let message = graph.items.intern(Item::Message { from: from.0, to: to.0, event });

            let ballots = self.checked_ballots(Datum::Item(message), given, MESSAGE_BALLOTS_MAX)?;
            self.patterns.insert(self.system.renumber(Datum::Item(message), by_rank(&ballots)));
            sends.push(message);
        }
        Ok(sends)
    }

    /// Returns the local state after an execution, and lists its timers.
    pub(super) fn state_after(
        &mut self,
        (local, event): (LocalId, Event),
        Execution { mut after, footprint, .. }: Execution,
        given: &[u64],
    ) -> Result<LocalId> {
        let before = self.system.local_state(local);
        let (process, mut initial_config) = (before.process, before.initial_config);
        let inputs = self.system.graph.interner.requests(before).1.len();

        // Which inputs a process has had matters no more, once it has had them all.
        after.durable.requests_done += u16::from(event == Event::Input);
        if usize::from(after.durable.requests_done) >= inputs {
            (initial_config, after.durable.requests_done) = (0, u16::MAX);
        }

        if footprint.timers & OTHER_TIMERS != 0 {
            return Err(self.fault(RoundFaultKind::NamesTimerByRound, local, Some(event)));
        }
        let interner = &mut self.system.graph.interner;
        for timer in after.timers.iter() {
            if AnyProtocol::as_action(timer).is_some() {
                return Err(TerminationObstacle::HasActions.into());
            }
            let timeout = ProcessEvent::Timer { who: process, timer: timer.clone() };
            self.timers.insert(interner.intern_event(timeout));
        }
        if footprint.new_ballots > 0 {
            let is_just_set = |timer: &_| footprint.timers & interner.timer_bit(timer) != 0;
            Arc::make_mut(&mut after.timers).retain(is_just_set);
        }

        let state = ProcessState::Up(after);
        let next = self.intern(LocalState { process, initial_config, state });
        self.checked_ballots(Datum::Local(next), given, STATE_BALLOTS_MAX)?;
        Ok(next)
    }

    /// Returns the ballots of a new state or message. Fails unless all of them can be renumbered,
    /// and were `given` to its step.
    fn checked_ballots(&mut self, datum: Datum, given: &[u64], most: usize) -> Result<Rc<[u64]>> {
        let ballots = self.system.ballots(datum);
        if self.system.hides_ballot() {
            return Err(TerminationObstacle::HidesBallot.into());
        }
        if !ballots.iter().all(|ballot| given.contains(ballot)) {
            return Err(TerminationObstacle::UsesNumber.into());
        }
        if ballots.len() > most {
            return Err(TerminationObstacle::KeepsManyBallots.into());
        }
        Ok(ballots)
    }
}

/// Returns the outputs of an execution. In consensus, each that is not auxiliary is a decision.
pub(super) fn outputs(
    execution: &Execution,
) -> impl Iterator<Item = &<AnyProblem as Problem>::Output> {
    execution.handlers.iter().flat_map(|handler| &handler.outputs)
}

/// Returns true if these results of one event differ in the leader of the current round.
fn has_several_owners(executions: &[Execution]) -> bool {
    let owners = executions.iter().filter_map(|execution| execution.footprint.owner);
    ProcessSet::from_iter(owners).len() > 1
}
