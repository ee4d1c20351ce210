//! Plays one scene: a timeout, a request, a restart or old messages, and then the consequences.
//!
//! The consequences spread in hops, and only among some nodes. All other messages stay in flight
//! for later scenes. A message is *stale* if it is a duplicate, or is from an earlier round than
//! its receiver is in.

use std::ops::ControlFlow::{self, Break, Continue};

use crate::execution::{
    Action, Envelope, Execution, GlobalState, LoggedStep, NODES_MAX, NodeSet, Status, Timer,
    contains,
};
use crate::random::Random;

/// The most hops of a scene. That ends endless exchanges.
const HOPS_MAX: u8 = 10;

/// The most steps of a scene, for each pair of nodes.
const STEPS_PER_LINK: u64 = 8;

/// The most requests and restarts of a run, and the most scenes that raise its highest round.
const REQUESTS_MAX: u8 = 4;
const RESTARTS_MAX: u8 = 2;
const ROUNDS_MAX: u8 = 5;

/// The work of copying a run and drawing a scene, in units of a memoised step.
const SCENE_WORK: u64 = 12;

/// The status of a message that was sent in an earlier hop, and has not arrived.
const OLD: Status = Status::Late;

/// The status of a message that has arrived, and may do so again.
const ARRIVED: Status = Status::Held;

/// What begins a scene at its node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Opening {
    Timeout,
    Request,
    Restart,
    /// One old message arrives.
    OldMessage,
    /// All stale messages arrive. A correct protocol ignores most, so they seldom hide each other.
    StaleMessages,
    /// The same at the node of the last scene, with those of its present round. It follows scenes
    /// at a node that may take old answers for new ones, as a deposed leader may.
    OwnRound,
    /// The old messages of the node go on together, as those of a boot must.
    Release,
}

/// What a run has needed so far.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Class {
    pub(crate) requests: u8,
    pub(crate) restarts: u8,
    /// The scenes that have raised the highest round.
    pub(crate) rounds: u8,
    /// Whether a stale message has changed the observations.
    pub(crate) has_stale_output: bool,
}

/// A run between two scenes.
#[derive(Clone)]
pub(crate) struct Run {
    pub(crate) state: GlobalState,
    pub(crate) class: Class,
    pub(crate) scenes: u8,
    /// How far it is from being simple. A usual scene costs 2.
    pub(crate) cost: u32,
    /// A fingerprint of the rounds in which the observations have changed.
    pub(crate) progress: u64,
    /// The first round above 0 that any node has entered.
    pub(crate) first_round: u32,
    /// The node at which the last scene began, and those among which it spread.
    actor: u8,
    side: NodeSet,
    /// For each node, a fingerprint of the senders and kinds of its events. Nodes with the same one
    /// are taken to be symmetric, which saves the steps of all their permutations.
    roles: Vec<u64>,
}

impl Run {
    /// Begins with nodes that have booted.
    pub(crate) fn new(mut state: GlobalState) -> Self {
        state.network.iter_mut().for_each(|one| one.status = OLD);
        let role = |node: u8| {
            let input = state.initial.inputs.get(usize::from(node)).copied().flatten();
            let sends = state.network.iter().filter(|one| one.from == node).count();
            let timers = state.timers.iter().filter(|timer| timer.node == node).count();
            let is_byzantine = contains(state.initial.byzantine, node);
            let input = input.map_or(u64::MAX, |value| value.0.into());
            [sends as u64, timers as u64, is_byzantine.into()].into_iter().fold(input, mix)
        };
        let roles = (0..state.nodes.len() as u8).map(role).collect();
        let (class, scenes, cost, progress, actor, side) = Default::default();
        let first_round = highest_round(&state);
        Self { state, class, scenes, cost, progress, first_round, actor, side, roles }
    }
}

fn highest_round(state: &GlobalState) -> u32 {
    state.nodes.iter().map(|node| node.round).max().unwrap_or(0)
}

fn is_stale(state: &GlobalState, one: &Envelope) -> bool {
    one.status == ARRIVED || one.round < state.nodes[usize::from(one.to)].round
}

/// What a message does about older ones that are in flight on its link.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Backlog {
    /// They arrive first.
    Arrives,
    /// It overtakes them. On a FIFO link they are lost.
    IsOvertaken,
    /// It waits behind them.
    Blocks,
}

/// Why a scene has no successor.
pub(crate) enum End {
    /// The safety requirement with this index is violated.
    Unsafe(usize),
    /// Its opening is impossible, does nothing, or goes beyond the limits.
    Void,
}

fn require(condition: bool) -> ControlFlow<End> {
    if condition { Continue(()) } else { Break(End::Void) }
}

/// What the scenes of one search share.
pub(crate) struct Player<'a> {
    pub(crate) execution: Execution<'a>,
    pub(crate) random: Random,
    /// Whether there are one client and no restarts, and each change of the observations costs.
    pub(crate) is_narrow: bool,
    /// For each kind of message, whether a stale one has ever changed its receiver.
    pub(crate) lasting: [bool; 256],
    /// The steps of the last scene.
    pub(crate) steps: Vec<LoggedStep>,
}

impl Player<'_> {
    /// Returns true if messages of this kind are known to have an effect when they are stale.
    pub(crate) fn is_lasting(&self, one: &Envelope) -> bool {
        self.lasting[usize::from(self.execution.transitions.kind_of[one.message as usize])]
    }

    pub(crate) fn draw_opening(&mut self, run: &Run) -> Opening {
        let (state, actor) = (&run.state, run.actor);
        let is_apt = if self.is_narrow {
            let mut old = state.network.iter().filter(|one| (one.to, one.status) == (actor, OLD));
            old.any(|one| is_stale(state, one) && self.is_lasting(one))
        } else {
            state.nodes[usize::from(actor)].round < highest_round(state)
        };
        if is_apt && self.random.chance(if self.is_narrow { 2 } else { 4 }) {
            return Opening::OwnRound;
        }
        match self.random.below(16) {
            0..6 => Opening::Timeout,
            6..10 => Opening::Request,
            10 => Opening::Restart,
            11..13 => Opening::OldMessage,
            13..15 => Opening::StaleMessages,
            _ => Opening::Release,
        }
    }

    pub(crate) fn play(&mut self, run: &mut Run, opening: Opening) -> ControlFlow<End> {
        use Backlog::{Arrives, Blocks, IsOvertaken};
        self.execution.transitions.work += SCENE_WORK;
        self.steps.clear();
        let (adversary, round) = (self.execution.adversary, highest_round(&run.state));
        let backlog = self.random.pick(match (adversary.may_reorder, adversary.may_lose) {
            (true, _) => &[Arrives, IsOvertaken, IsOvertaken, IsOvertaken],
            (false, true) => &[Arrives, Blocks, IsOvertaken, IsOvertaken],
            (false, false) => &[Arrives, Arrives, Blocks],
        });
        // The symmetry is only a guess, so some scenes do without it.
        let is_symmetric = self.is_narrow || self.random.chance(7);
        self.draw_actor(run, opening, is_symmetric);
        self.open(run, opening, backlog)?;
        require(highest_round(&run.state) <= round || run.class.rounds < ROUNDS_MAX)?;
        let hops = self.draw_hops(run, is_symmetric);
        self.spread(run, hops, backlog)?;
        run.class.rounds += u8::from(highest_round(&run.state) > round);
        if run.first_round == 0 {
            run.first_round = highest_round(&run.state);
        }
        run.scenes += 1;
        run.cost += 2;
        Continue(())
    }

    fn draw_actor(&mut self, run: &mut Run, opening: Opening, is_symmetric: bool) {
        let drawn = self.random.below(run.roles.len());
        let first = if self.is_narrow && opening == Opening::Request {
            run.state.initial.requests.iter().position(|requests| !requests.is_empty())
        } else if opening == Opening::OwnRound || self.random.chance(3) {
            return;
        } else {
            run.roles.iter().position(|role| is_symmetric && *role == run.roles[drawn])
        };
        run.actor = first.unwrap_or(drawn) as u8;
    }

    fn open(&mut self, run: &mut Run, opening: Opening, backlog: Backlog) -> ControlFlow<End> {
        let node = run.actor;
        let (before, round) = (run.state.nodes[usize::from(node)], highest_round(&run.state));
        match opening {
            Opening::Timeout => {
                let mut own = run.state.timers.iter().filter(|timer| timer.node == node);
                if let Some(timer) = own.nth(self.random.below(own.clone().count())) {
                    self.step(run, node, Action::Timeout(timer.id))?;
                }
            }
            Opening::Request => {
                require(
                    run.class.requests < REQUESTS_MAX && run.state.next_request(node).is_some(),
                )?;
                run.class.requests += 1;
                self.step(run, node, Action::Request)?;
            }
            Opening::Restart => {
                require(!self.is_narrow && run.class.restarts < RESTARTS_MAX)?;
                require(self.execution.may_restart(&run.state.initial, node))?;
                run.class.restarts += 1;
                self.step(run, node, Action::Restart)?;
            }
            Opening::OldMessage => self.old_message(run, backlog)?,
            Opening::StaleMessages | Opening::OwnRound => self.stale_messages(run, opening)?,
            Opening::Release => {
                let own =
                    run.state.network.iter_mut().filter(|it| (it.from, it.status) == (node, OLD));
                own.for_each(|one| one.status = Status::Open);
            }
        }
        let after = run.state.nodes[usize::from(node)];
        let is_silent = run.state.network.iter().all(|one| one.status != Status::Open);
        if matches!(opening, Opening::Timeout | Opening::Request) {
            // The node has stopped at a bound on rounds.
            let has_timers = run.state.timers.iter().any(|timer| timer.node == node);
            require(after.round <= before.round || has_timers || !is_silent)?;
            let mut stored = |local| self.execution.transitions.stored(local);
            let is_idle = is_silent && stored(before.local) == stored(after.local);
            let joins_old_round = before.round < after.round && after.round <= round;
            run.cost += 2 * u32::from(is_idle || joins_old_round);
        }
        let is_stale = matches!(opening, Opening::StaleMessages | Opening::OwnRound);
        require(after.local != before.local || !is_silent && !is_stale)
    }

    /// Delivers one old message, mostly of those that can still have an effect.
    fn old_message(&mut self, run: &mut Run, backlog: Backlog) -> ControlFlow<End> {
        let (state, choice) = (&run.state, self.random.below(8));
        let fits = |one: &Envelope| match choice {
            _ if one.to != run.actor => false,
            0 => true,
            1..4 => !is_stale(state, one),
            _ => is_stale(state, one) && self.is_lasting(one),
        };
        let all = Vec::from_iter((0..state.network.len()).filter(|at| fits(&state.network[*at])));
        require(!all.is_empty())?;
        let at = self.random.pick(&all);
        self.deliver(run, at, if backlog == Backlog::Blocks { Backlog::Arrives } else { backlog })
    }

    /// Delivers the stale messages in their order, and sometimes those of the present round too.
    fn stale_messages(&mut self, run: &mut Run, opening: Opening) -> ControlFlow<End> {
        let (state, takes_present) =
            (&run.state, opening == Opening::OwnRound || self.random.chance(3));
        let round = state.nodes[usize::from(run.actor)].round;
        let all = state.network.iter().filter(|one| {
            one.to == run.actor && (is_stale(state, one) || takes_present && one.round == round)
        });
        let may_reorder = self.execution.adversary.may_reorder;
        for one in Vec::from_iter(all.copied()) {
            if let Some(at) = run.state.network.iter().position(|it| *it == one) {
                self.deliver(
                    run,
                    at,
                    if may_reorder { Backlog::IsOvertaken } else { Backlog::Arrives },
                )?;
            }
        }
        Continue(())
    }

    /// Draws for how many hops each node hears the consequences. Mostly that is none or all.
    fn draw_hops(&mut self, run: &mut Run, is_symmetric: bool) -> [u8; NODES_MAX] {
        let (n, actor, random) = (run.roles.len(), usize::from(run.actor), &mut self.random);
        let mut hops = [HOPS_MAX; NODES_MAX];
        if random.chance(2) {
            // The partition of the last scene stays.
            let is_apart = |node: &u8| contains(run.side, *node) != contains(run.side, run.actor);
            (0..n as u8).filter(is_apart).for_each(|node| hops[usize::from(node)] = 0);
        } else {
            let (any, minority) = (random.below(n), (n - 1) / 2);
            let absent = random.pick(&[0, 1, minority, minority, any, n.saturating_sub(2), n - 1]);
            hops[..absent.min(n - 1)].fill(0);
            random.shuffle(&mut hops[..n - 1]);
            hops.swap(n - 1, actor);
        }
        if random.chance(if self.is_narrow { 3 } else { 2 }) {
            run.cost += 1;
            let last = random.pick(&[1, 1, 2, 2, 2, 3, 4]);
            match random.below(3) {
                0 => hops[actor] = random.pick(&[1, 1, 3]),
                1 => hops = hops.map(|hops| hops.min(last)),
                _ => (0..n)
                    .filter(|node| *node != actor && random.chance(5))
                    .for_each(|node| hops[node] = hops[node].min(last)),
            }
        }
        for (one, other) in (0..n).flat_map(|one| (one + 1..n).map(move |other| (one, other))) {
            if is_symmetric && run.roles[one] == run.roles[other] && hops[one] < hops[other] {
                hops.swap(one, other);
            }
        }
        hops
    }

    /// Delivers the consequences. Sometimes the actor loses its majority at an output, as a
    /// leader does that is cut off just after its election, or just after it has committed.
    fn spread(
        &mut self,
        run: &mut Run,
        mut hops: [u8; NODES_MAX],
        backlog: Backlog,
    ) -> ControlFlow<End> {
        let n = run.roles.len();
        let steps_max = run.state.steps + STEPS_PER_LINK * n.pow(2) as u64;
        let is_cut = self.random.chance(if self.is_narrow { 4 } else { 2 });
        let mut outputs_left = if is_cut { self.random.pick(&[1, 1, 2]) } else { u8::MAX };
        let (mut observations, mut stalled) = (run.state.observations, None);
        for hop in 0..HOPS_MAX {
            // The tasks of a library take no hop. In some scenes those of one node wait.
            while run.state.steps < steps_max
                && self.execution.has_tasks
                && let Some(&Timer { node, id, .. }) = run.state.timers.iter().find(|timer| {
                    hop < hops[usize::from(timer.node)]
                        && self.execution.is_task(&run.state, timer)
                        && timer.node
                            != *stalled.get_or_insert_with(|| self.random.below(3 * n) as u8)
                })
            {
                self.step(run, node, Action::Timeout(id))?;
            }
            let has_output =
                std::mem::replace(&mut observations, run.state.observations) != observations;
            outputs_left = outputs_left.wrapping_sub(has_output.into());
            if has_output && outputs_left == 0 {
                let kept = self.random.below(n / 2 + 1).min((n / 2).saturating_sub(1));
                let others =
                    (0..).zip(&mut hops).filter(|(node, hops)| *node != run.actor && **hops > 0);
                others.skip(kept).for_each(|(_, hops)| *hops = 0);
            }
            let network = &mut run.state.network;
            if network.iter().all(|one| one.status != Status::Open) {
                break;
            }
            for one in network.iter_mut().filter(|one| one.status == Status::Open) {
                one.status = if hop < hops[usize::from(one.to)] { Status::Due } else { OLD };
            }
            while run.state.steps < steps_max
                && let Some(at) = run.state.network.iter().position(|it| it.status == Status::Due)
            {
                self.deliver(run, at, backlog)?;
            }
        }
        run.side = (0..n).map(|node| NodeSet::from(hops[node] > 0) << node).sum();
        let left = run.state.network.iter_mut().filter(|one| one.status != ARRIVED);
        left.for_each(|one| one.status = OLD);
        Continue(())
    }

    /// Delivers the message at this index of the network, unless its backlog blocks it.
    fn deliver(&mut self, run: &mut Run, mut at: usize, backlog: Backlog) -> ControlFlow<End> {
        let Envelope { from, to, .. } = run.state.network[at];
        let is_ahead = |one: &Envelope| (one.from, one.to, one.status) == (from, to, OLD);
        while let Some(first) = run.state.network[..at].iter().position(is_ahead) {
            match backlog {
                Backlog::Arrives => self.receive(run, first)?,
                Backlog::IsOvertaken if self.execution.adversary.may_reorder => break,
                Backlog::IsOvertaken => _ = run.state.network.remove(first),
                Backlog::Blocks => {
                    run.state.network[at].status = OLD;
                    return Continue(());
                }
            }
            at -= 1;
        }
        self.receive(run, at)
    }

    fn receive(&mut self, run: &mut Run, at: usize) -> ControlFlow<End> {
        let (state, adversary) = (&mut run.state, self.execution.adversary);
        let one @ Envelope { from, to, message, .. } = state.network.remove(at);
        let copy = Envelope { status: ARRIVED, ..one };
        if adversary.may_duplicate && adversary.may_reorder && !state.network.contains(&copy) {
            state.network.push(copy);
        }
        let (local, observations) = (state.nodes[usize::from(to)].local, state.observations);
        let was_stale = is_stale(state, &one);
        self.step(run, to, Action::Receive { from, message })?;
        if was_stale && run.state.nodes[usize::from(to)].local != local {
            self.lasting[usize::from(self.execution.transitions.kind_of[message as usize])] = true;
            run.class.has_stale_output |= run.state.observations != observations;
        }
        Continue(())
    }

    fn step(&mut self, run: &mut Run, node: u8, action: Action) -> ControlFlow<End> {
        let (role, before) = (&mut run.roles[usize::from(node)], run.state.observations);
        *role = match action {
            Action::Receive { from, message } => {
                let kind = self.execution.transitions.kind_of[message as usize];
                mix(mix(*role, from.into()), kind.into())
            }
            _ => mix(*role, !u64::from(node)),
        };
        let transition = self.execution.step(&mut run.state, node, action, &mut self.random);
        if run.state.observations != before {
            run.progress = mix(run.progress, transition.round.into());
            run.cost += 2 * u32::from(self.is_narrow);
        }
        self.steps.push(LoggedStep { node, action, transition });
        self.execution.unsafe_at(&mut run.state).map_or(Continue(()), |it| Break(End::Unsafe(it)))
    }
}

/// Adds a number to a fingerprint, in the same way on every machine.
pub(crate) fn mix(fingerprint: u64, number: u64) -> u64 {
    let mixed = (!fingerprint.rotate_left(23) ^ number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed ^ mixed >> 31
}
