//! Runs one view under a policy.
//!
//! A message belongs to the round in which its sender is after the step, and waits until the search
//! has come to that round. In a view, messages are delivered in waves until none is left. Then
//! timers fire, and so on, until a correct process is in a later round. A protocol without rounds
//! has views all the same: they end when the policy has no timeouts left, or at its trigger.

use std::ops::ControlFlow::{self, Break, Continue};

use quorate_kernel::Observations;

use crate::execution::{
    Action, Envelope, Execution, GlobalState, NODES_MAX, NodeSet, Status, contains,
};
use crate::policy::{Expiry, Fate, Policy, TIMEOUTS_MAX, Trigger};
use crate::random::Random;
use crate::transitions::Transition;

/// The largest number of steps in a view, for each pair of nodes. It ends endless exchanges.
const STEPS_PER_LINK: u64 = 48;

/// The largest number of held messages. Older ones are lost.
const HELD_MAX: usize = 48;

/// The work of copying a state and drawing a policy, in units of a memoised step.
const VIEW_WORK: u64 = 12;

/// How a view ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ViewEnd {
    /// The safety requirement with this index is violated.
    Unsafe(usize),
    /// A correct process has entered a later round.
    Advanced,
    /// The policy has ended the view within the round.
    Paused,
    /// No message is in flight, no timer runs and no request is left.
    Quiescent,
}

/// What limits the adversary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Phase {
    /// Nothing does, since the run is only a prefix.
    Prefix,
    /// Messages between correct processes may be late, but they arrive. Timers fire in the order of
    /// their expiry.
    BeforeGst,
    /// In addition, messages between correct processes arrive before any timer fires.
    AfterGst,
}

struct View<'v, 'a> {
    execution: &'v mut Execution<'a>,
    state: &'v mut GlobalState,
    policy: &'v Policy,
    phase: Phase,
    random: Random,
    is_fifo: bool,
    /// Whether a message may be lost while later ones on its link arrive.
    may_skip: bool,
    steps_max: u64,
    triggers_left: u8,
}

/// Runs the view that begins in `state`.
pub(crate) fn run_view(
    execution: &mut Execution<'_>,
    state: &mut GlobalState,
    policy: &Policy,
    phase: Phase,
) -> ViewEnd {
    execution.transitions.work += VIEW_WORK;

    let adversary = execution.adversary;
    let mut view = View {
        is_fifo: !adversary.may_reorder,
        may_skip: adversary.may_reorder || adversary.may_lose,
        steps_max: state.steps + STEPS_PER_LINK * state.nodes.len().pow(2) as u64,
        triggers_left: policy.trigger.1,
        random: Random::new(policy.seed),
        execution,
        state,
        policy,
        phase,
    };
    let end = view.run().break_value().unwrap_or(ViewEnd::Paused);
    view.forget_old_messages();
    execution.unsafe_at(state).map_or(end, ViewEnd::Unsafe)
}

impl View<'_, '_> {
    fn run(&mut self) -> ControlFlow<ViewEnd> {
        for envelope in &mut self.state.network {
            if envelope.status == Status::Held && self.random.chance(self.policy.releases) {
                envelope.status = Status::Open;
            }
        }
        let restarting = self.execution.adversary.restarting;
        for node in self.nodes(self.policy.restarts & restarting & !self.state.initial.byzantine) {
            self.step(node, Action::Restart)?;
        }
        let mut wave = Vec::new();
        let is_prefix = self.phase == Phase::Prefix;
        let timeouts = if is_prefix { self.policy.timeouts.1 } else { TIMEOUTS_MAX };
        // When timers fire one at a time, it takes more of them to get anywhere.
        let is_in_order = !is_prefix || self.policy.expiry == Expiry::InOrder;
        let (timeouts, idle_max) = if is_in_order { (4 * timeouts, 8) } else { (timeouts, 0) };
        let (mut before, mut idle) = (None, 0);
        for timeouts_left in (0..=timeouts).rev() {
            while self.make_requests()? | self.deliver(&mut wave)? {}
            if let Some(requirement) = self.execution.unsafe_at(self.state) {
                return Break(ViewEnd::Unsafe(requirement));
            }
            let (state, view) = (&*self.state, self.state.view);
            let is_ahead = |one: &Envelope| one.round > view && self.is_correct(one.from);
            if state.network.iter().any(is_ahead) {
                self.advance()?;
            }
            let state = &*self.state;
            let has_requests = self.nodes(NodeSet::MAX).any(|at| state.next_request(at).is_some());
            if state.network.is_empty() && state.timers.is_empty() && !has_requests {
                return Break(ViewEnd::Quiescent);
            }
            // Timeouts that change no local state would only do the same again.
            let locals = state.nodes.iter().fold(0, |sum, node| sum + u64::from(node.local));
            idle = if before.replace(locals) == Some(locals) { idle + 1 } else { 0 };
            if timeouts_left == 0 || is_prefix && idle > idle_max {
                break;
            }
            self.time_out()?;
            self.advance()?;
        }
        Continue(())
    }

    /// Ends the view if a correct process is in a later round, or has sent a message there.
    fn advance(&mut self) -> ControlFlow<ViewEnd> {
        let sent = self.state.network.iter().filter(|one| self.is_correct(one.from));
        let rounds = self.state.correct().map(|node| node.round).chain(sent.map(|one| one.round));
        match rounds.filter(|round| *round > self.state.view).min() {
            Some(next) => self.state.view = next,
            None => return Continue(()),
        }
        Break(ViewEnd::Advanced)
    }

    fn nodes(&self, set: NodeSet) -> impl Iterator<Item = u8> + use<> {
        (0..self.state.nodes.len() as u8).filter(move |node| contains(set, *node))
    }

    fn is_correct(&self, node: u8) -> bool {
        !contains(self.state.initial.byzantine, node)
    }

    /// Returns the name by which the policy knows a node in a round.
    fn name(&self, node: u8, round: u32) -> u8 {
        let n = u32::from(self.execution.instance.group.n);
        match self.policy.is_relative && u32::from(node) < n {
            true => ((u32::from(node) + n - round % n) % n) as u8,
            false => node,
        }
    }

    /// Gives some nodes their next request. Returns true if it gave any.
    fn make_requests(&mut self) -> ControlFlow<ViewEnd, bool> {
        let ((clients, chance), mut any) = (self.policy.requests, false);
        for node in self.nodes(clients) {
            let made: u32 = self.state.nodes.iter().map(|node| node.requests).sum();
            let may_ask =
                made < self.policy.requests_max && self.state.next_request(node).is_some();
            if may_ask && self.random.chance(chance) {
                any = true;
                self.step(node, Action::Request)?;
            }
        }
        Continue(any)
    }

    /// Delivers one wave: the messages that are in flight now and may arrive. Late messages come
    /// only when there are no others. Returns true if there was any.
    fn deliver(&mut self, wave: &mut Vec<Envelope>) -> ControlFlow<ViewEnd, bool> {
        wave.clear();
        self.select(Status::Open, wave);
        if wave.is_empty() {
            self.select(Status::Due, wave);
        }
        if self.policy.shuffles && !self.is_fifo {
            self.random.shuffle(wave);
        } else {
            let (n, view) = (self.execution.instance.group.n as u8, self.state.view);
            let sender = |one: &Envelope| self.state.initial.identities[usize::from(one.from)].0;
            wave.sort_by_key(|one| (self.name(sender(one) as u8, view) + self.policy.first) % n);
        }
        for (at, one) in wave.iter().enumerate() {
            if self.phase == Phase::Prefix && self.random.chance(self.policy.duplicates) {
                let status = self.random.pick(&[Status::Open, Status::Held]);
                self.state.network.push(Envelope { status, ..*one });
            }
            let end = self.step(one.to, Action::Receive { from: one.from, message: one.message });
            if let Break(end) = end {
                self.state.network.splice(..0, wave[at + 1..].iter().copied());
                return Break(end);
            }
        }
        Continue(!wave.is_empty())
    }

    /// Decides the fate of the messages with this status, and moves those that arrive to `wave`.
    fn select(&mut self, status: Status, wave: &mut Vec<Envelope>) {
        let mut network = std::mem::take(&mut self.state.network);
        let mut blocked = [0 as NodeSet; NODES_MAX];
        network.retain_mut(|one| {
            let blocked = &mut blocked[usize::from(one.from)];
            if one.status == status && one.round <= self.state.view && !contains(*blocked, one.to) {
                match if status == Status::Due { Fate::Arrives } else { self.fate(one) } {
                    Fate::Arrives => {
                        wave.push(*one);
                        return false;
                    }
                    Fate::Lost if self.may_skip => return false,
                    Fate::Lost | Fate::Held => one.status = Status::Held,
                    Fate::Late => one.status = Status::Late,
                }
            }
            *blocked |= NodeSet::from(self.is_fifo) << one.to;
            true
        });
        self.state.network = network;
    }

    fn fate(&mut self, one: &Envelope) -> Fate {
        let must_arrive = self.state.initial.are_correct(one.from, one.to);
        if must_arrive && self.phase == Phase::AfterGst || one.from == one.to {
            return Fate::Arrives;
        }
        let (from, to) = (self.name(one.from, one.round), self.name(one.to, one.round));
        let is_twin = u16::from(one.from) >= self.execution.instance.group.n;
        let is_heard = is_twin == contains(self.policy.hear_twin, to) || self.policy.hears_both;
        if !self.is_correct(one.from) && !is_heard {
            return Fate::Lost;
        }
        let kind = self.execution.transitions.kind_of[one.message as usize];
        let rule = self.policy.rules.iter().find(|rule| {
            contains(rule.from, from)
                && contains(rule.to, to)
                && rule.kind.is_none_or(|wanted| wanted == kind)
        });
        match rule {
            Some(_) if must_arrive && self.phase == Phase::BeforeGst => Fate::Late,
            Some(rule) => rule.fate,
            None if self.phase == Phase::Prefix && self.random.chance(self.policy.delays) => {
                self.random.pick(&[Fate::Late, Fate::Held])
            }
            None => Fate::Arrives,
        }
    }

    /// Fires at most one timer of each node, after which the late messages are due.
    fn time_out(&mut self) -> ControlFlow<ViewEnd> {
        for one in self.state.network.iter_mut().filter(|one| one.status == Status::Late) {
            one.status = Status::Due;
        }
        let (is_prefix, state) = (self.phase == Phase::Prefix, &*self.state);
        let may_time_out = |node: &u8| {
            let is_chosen = contains(self.policy.timeouts.0, self.name(*node, state.view));
            !is_prefix || is_chosen && state.nodes[usize::from(*node)].round <= state.view
        };
        let nodes = self.nodes(NodeSet::MAX).filter(may_time_out).fold(0, |all, at| all | 1 << at);
        let running = state.timers.iter().filter(|timer| contains(nodes, timer.node));
        let first = running.map(|timer| timer.due).min();
        let expiry = if is_prefix { self.policy.expiry } else { Expiry::InOrder };
        for node in self.nodes(nodes) {
            let mut own = self.state.timers.iter().filter(|timer| timer.node == node);
            let timer = match expiry {
                Expiry::InOrder => own.find(|timer| Some(timer.due) == first),
                Expiry::EarliestOfEach => own.min_by_key(|timer| timer.due),
                Expiry::AnyOfEach => own.clone().nth(self.random.below(own.count())),
            };
            if let Some(timer) = timer {
                self.step(node, Action::Timeout(timer.id))?;
            }
        }
        Continue(())
    }

    fn step(&mut self, node: u8, action: Action) -> ControlFlow<ViewEnd> {
        let in_flight = self.state.network.len();
        let transition = self.execution.step(self.state, node, action, &mut self.random);
        if !self.execution.is_standard
            && let Some(requirement) = self.execution.unsafe_at(self.state)
        {
            return Break(ViewEnd::Unsafe(requirement));
        }
        if self.phase == Phase::Prefix {
            if self.policy.mutes_decisions && self.may_skip && self.decides(node, &transition) {
                self.state.network.truncate(in_flight);
            }
            if self.is_trigger(&transition) {
                let Some(left) = self.triggers_left.checked_sub(1) else {
                    return Break(ViewEnd::Paused);
                };
                self.triggers_left = left;
            }
        }
        if self.state.steps >= self.steps_max { Break(ViewEnd::Paused) } else { Continue(()) }
    }

    /// Returns true if the node has just made the last output that its problem asks of it. Any
    /// output of a traitor counts, since those are not observed.
    fn decides(&self, node: u8, transition: &Transition) -> bool {
        let observations = || self.execution.histories.get(self.state.observations);
        let is_done = || observations().complete(&|who| who.0 == u16::from(node));
        transition.has_visible_output() && (!self.is_correct(node) || is_done())
    }

    fn is_trigger(&self, transition: &Transition) -> bool {
        let kind_of = &self.execution.transitions.kind_of;
        match self.policy.trigger.0 {
            Trigger::Never => false,
            Trigger::Cites(rules) => transition.cited & rules != 0,
            Trigger::Sends(kind) => {
                transition.sends.iter().any(|(_, message)| kind_of[*message as usize] == kind)
            }
            Trigger::Outputs => transition.has_visible_output(),
        }
    }

    fn forget_old_messages(&mut self) {
        let network = &mut self.state.network;
        let held = network.iter().filter(|one| one.status == Status::Held).count();
        let mut excess = if self.may_skip { held.saturating_sub(HELD_MAX) } else { 0 };
        network.retain(|one| {
            let is_lost = excess > 0 && one.status == Status::Held;
            excess -= usize::from(is_lost);
            !is_lost
        });
    }
}
