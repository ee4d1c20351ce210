//! Ends the faults of a run, and judges whether the group recovers (decision 0065).
//!
//! From then on messages are much faster than timers, and timers fire in the order in which they
//! expire. Once the group has finished its old work, the clients make the requests that wait for
//! that moment.
//!
//! A stuck run is costly, so most runs have a short bound, in timeouts. That alone would refute a
//! right library that beats often and waits long. So a group is reported only if it also stays
//! stuck for the clients' patience, which is a time, and with several other seeds.

use quorate_kernel::{Process, TimerCommand};

use crate::execution::{
    Action, Envelope, Execution, FirstChoice, GlobalState, LoggedStep, NodeSet, contains,
};
use crate::job::{Finding, FoundBy, Job, JobResult};
use crate::random::Random;
use crate::schedule::{Ending, Replay, Schedule};

/// How long a run goes on while its group is stuck. It lasts until all parts are reached.
#[derive(Clone, Copy)]
struct Bound {
    /// The timeouts for each node.
    timeouts: u64,
    /// Whether the time of the clients' patience must pass too.
    is_patient: bool,
    /// The steps after which the run is cut off, and is not judged.
    steps_max: usize,
}

/// The bound with which a shorter schedule is tried first.
const TRIAL: Bound = Bound { timeouts: 6, ..USUAL };

/// The bound of most runs, and of the one that is shown.
const USUAL: Bound = Bound { timeouts: 50, is_patient: false, steps_max: 20_000 };

/// The bound that decides. A right failure detector may count many periods, however long they are.
const PATIENT: Bound = Bound { timeouts: 500, is_patient: true, steps_max: 200_000 };

/// With any bound, a group has the time of this many of its longest timers.
pub const RECOVERY_DURATIONS: u64 = 4;

/// The number of seeds with which a group must fail to recover.
const RECOVERY_SEEDS: u64 = 8;

/// The timeouts for each node for which a group must stay recovered. An earlier fault may show
/// late, and views that change back and forth are equal now and then.
const STABLE_TIMEOUTS: u64 = 2;

/// The timeouts between two requests are those so far, divided by this. So the requests last until
/// the bound, however many short timers fire before a long one.
const REQUEST_SPACING: u64 = 12;

/// The number of seeds with which a shorter schedule is tried first.
const TRIAL_SEEDS: u64 = 4;

/// Where timers fire in order, many short ones come before a long one. Runs are then this much
/// longer.
pub(crate) const ORDERED_STRETCH: u64 = 4;

/// A message takes the duration of the shortest timer, divided by this.
pub const DELAYS_PER_TIMER: u64 = 20;

/// How a run ends after its faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    /// No liveness requirement was ever pending, or none is due.
    Idle,
    Recovers,
    /// The group recovers with some seeds, and is stuck with others.
    Unsure,
    /// The liveness requirement with this index is still not met at the bound.
    Stuck(usize),
    /// The safety requirement with this index is violated.
    Unsafe(usize),
    /// The run has too many steps, or too little time, to reach the bound.
    TooLong,
    /// The group is stuck for the usual bound, and its run is too long to reach the patient one.
    StuckWhenCutOff,
}

/// The part of a run after its faults.
struct Recovery<'r, 'a> {
    execution: &'r mut Execution<'a>,
    random: Random,
    state: GlobalState,
    steps: Vec<LoggedStep>,
    /// The nodes that take no more steps.
    down: NodeSet,
    /// The shortest and the longest duration of any timer so far, in ticks.
    durations: (u64, u64),
    /// The node that gets the next request, or one after it.
    client: usize,
    /// Whether the clients have begun to make requests.
    is_probing: bool,
    violated: Option<usize>,
}

/// Ends the faults of a long run. With `may_crash`, a minority often stays down. Returns the run,
/// with the fewest steps before that moment, if it violates a requirement.
pub(crate) fn judge(
    execution: &mut Execution<'_>,
    job: &Job<'_>,
    schedule: Schedule,
    may_crash: bool,
    random: &mut Random,
    result: &mut JobResult,
) -> Option<Finding> {
    let (adversary, seed) = (execution.adversary, random.bits() >> 1);
    let mut members = Vec::from_iter(0..adversary.members);
    random.shuffle(&mut members);
    let most = adversary.crashes.filter(|_| may_crash && random.chance(4)).unwrap_or(0);
    members.truncate(most.min(1 + random.below(most)));
    let mut crashed: NodeSet = members.into_iter().map(|node| 1 << node).sum();
    let replay = schedule.replay(execution);
    let (end, mut steps) = recover_with_any_seed(execution, &replay, crashed, seed);
    match end {
        End::Recovers => result.recoveries[usize::from(crashed != 0)] += 1,
        End::Unsure | End::TooLong => result.unfinished_recoveries += 1,
        End::StuckWhenCutOff => result.cut_off_recoveries += 1,
        End::Unsafe(broken) => {
            let whole = Schedule { steps: [replay.taken, steps].concat(), ..schedule };
            return Some(whole.finding(execution, broken, FoundBy::LongRun));
        }
        End::Idle | End::Stuck(_) => {}
    }
    let End::Stuck(requirement) = end else { return None };

    // The run is simpler without crashes, and with fewer steps before its faults end.
    let stuck = |execution: &mut Execution<'_>, replay: &Replay, crashed| {
        let (other_end, steps) = recover_with_any_seed(execution, replay, crashed, seed);
        (other_end == end).then_some(steps)
    };
    let mut replay = replay;
    if let Some(with_all) = (crashed != 0).then(|| stuck(execution, &replay, 0)).flatten() {
        (steps, crashed) = (with_all, 0);
    }
    // A short trial may take a slow group for a stuck one. The whole bound is used only then.
    for (seeds, bound) in [(TRIAL_SEEDS, TRIAL), (RECOVERY_SEEDS, USUAL)] {
        let work_max = execution.transitions.work + execution.minimise_work;
        let fails = &mut |execution: &mut Execution<'_>, replay: &Replay| {
            let is_stuck = |seed| recover(execution, replay, crashed, seed, bound).0 == end;
            replay.violated.is_none() && (seed..seed + seeds).all(is_stuck)
        };
        let shorter = schedule.clone().minimise(execution, work_max, fails).replay(execution);
        if let Some(after) = stuck(execution, &shorter, crashed) {
            (replay, steps) = (shorter, after);
            break;
        }
    }

    let plan = extended(execution, replay, &steps, crashed);
    let is_confirmed = job.runner.run(&plan, u64::MAX).violates(requirement);
    result.unfinished_recoveries += u64::from(!is_confirmed);
    is_confirmed.then_some(Finding { plan, requirement, found_by: FoundBy::LongRun })
}

/// Returns the plan of a run whose faults end after `replay`, and which then has these steps.
pub(crate) fn extended(
    execution: &mut Execution<'_>,
    mut replay: Replay,
    steps: &[LoggedStep],
    crashed: NodeSet,
) -> quorate_simulator::RunPlan {
    let gst = replay.gst();
    replay.end_faults(execution);
    steps.iter().for_each(|step| replay.take(execution, step));
    let crashed = (0..NodeSet::BITS as u8).filter(|node| contains(crashed, *node));
    let crashed = crashed.map(|node| Process(node.into())).collect();
    replay.plan(execution, &Ending::Recovers { gst, crashed })
}

/// Goes on from a safe run with seeds from `first_seed` on, until the group is not stuck with one.
/// Returns how that ends, and the steps of that seed. If it is stuck with all, they are the steps
/// of the first.
pub(crate) fn recover_with_any_seed(
    execution: &mut Execution<'_>,
    replay: &Replay,
    crashed: NodeSet,
    first_seed: u64,
) -> (End, Vec<LoggedStep>) {
    assert!(replay.violated.is_none(), "a run ends at its first violation");
    let first = recover(execution, replay, crashed, first_seed, USUAL);
    if !matches!(first.0, End::Stuck(_)) {
        return first;
    }

    // This run repeats the first and goes on, so a group that is only slow costs few new steps.
    let end = match recover(execution, replay, crashed, first_seed, PATIENT) {
        (End::Stuck(_), _) => first.0,
        (End::TooLong, _) => End::StuckWhenCutOff,
        other => return other,
    };

    for seed in first_seed + 1..first_seed + RECOVERY_SEEDS {
        match recover(execution, replay, crashed, seed, USUAL) {
            (End::Stuck(_), _) => {}
            (End::Recovers | End::Idle, steps) => return (End::Unsure, steps),
            other => return other,
        }
    }
    (end, first.1)
}

/// Goes on from a run without further faults. Returns how that ends, and its steps.
fn recover(
    execution: &mut Execution<'_>,
    replay: &Replay,
    crashed: NodeSet,
    seed: u64,
    bound: Bound,
) -> (End, Vec<LoggedStep>) {
    let mut state = replay.state.clone();
    (state.crashed, state.gst) = (crashed, replay.gst());
    let down = crashed | state.initial.byzantine;
    state.network = replay.must_arrive(execution);
    state.timers.retain(|timer| !contains(down, timer.node));
    // A timer that is long overdue would start an election, which repairs much that is stuck.
    let mut random = Random::new(seed);
    for timer in state.timers.iter_mut().filter(|_| !execution.keeps_durations) {
        timer.due = state.clock.saturating_add(timer.ticks + jitter(timer.ticks, &mut random));
    }
    let mut recovery = Recovery {
        execution,
        client: random.below(state.nodes.len()),
        random,
        state,
        steps: Vec::new(),
        down,
        durations: (replay.shortest_timer, replay.longest_timer),
        is_probing: false,
        violated: None,
    };
    (recovery.run(bound), recovery.steps)
}

/// Returns a random part of a duration.
fn jitter(ticks: u64, random: &mut Random) -> u64 {
    ticks / 1_000 * random.below(1_000) as u64
}

impl Recovery<'_, '_> {
    fn run(&mut self, bound: Bound) -> End {
        let clients = self.execution.clients.filter(|_| bound.is_patient);
        let patience = clients.map_or(0, |clients| clients.patience_ticks());
        let (mut start, n) = (self.state.clock, self.state.initial.inputs.len() as u64);
        let (mut timeouts, mut deadline, mut next_request, mut last_pending) = (0, None, 0, 0);
        let stretch = if self.execution.keeps_durations { ORDERED_STRETCH } else { 1 };
        self.request();
        let mut was_pending = self.execution.pending_at(&self.state).is_some();

        while self.steps.len() < bound.steps_max && !(self.execution.is_overdue)() {
            let is_quiet = !self.exchange();
            if let Some(broken) = self.violated {
                return End::Unsafe(broken);
            }
            let is_timer = |at: &usize| !self.execution.is_action(self.state.timers[*at].id);
            let next = (0..self.state.timers.len()).filter(is_timer);
            let next = next.map(|at| self.state.timers[at]).min_by_key(|timer| timer.due);
            if !is_quiet && next.is_none_or(|timer| timer.due > self.state.clock) {
                continue;
            }

            // The requests get the whole bound, however long the old work has taken.
            if !self.is_probing && self.request() {
                (start, timeouts, deadline) = (self.state.clock, 0, None);
                (next_request, last_pending) = (0, 0);
                continue;
            }
            if timeouts >= next_request {
                next_request =
                    timeouts + 1 + self.random.below(3) as u64 + timeouts / REQUEST_SPACING;
                if self.request() {
                    continue;
                }
            }

            let pending = self.execution.pending_at(&self.state);
            if pending.is_some() {
                (was_pending, last_pending) = (true, timeouts);
            }
            let is_stable = timeouts - last_pending >= stretch * STABLE_TIMEOUTS * n;
            if timeouts >= bound.timeouts * n {
                deadline.get_or_insert(start + patience.max(RECOVERY_DURATIONS * self.durations.1));
            }
            let is_late = deadline.is_some_and(|deadline| self.state.clock >= deadline);
            match (pending, next) {
                (None, _) if is_stable || next.is_none() => {
                    // A request that succeeds within its step is never seen pending.
                    let is_tested =
                        (was_pending || self.is_probing) && !self.execution.is_excused(&self.state);
                    return if is_tested { End::Recovers } else { End::Idle };
                }
                (Some(broken), _) if is_late => return End::Stuck(broken),
                (_, Some(timer)) => {
                    self.step(timer.node, Action::Timeout(timer.id), 0);
                    timeouts += 1;
                }
                // Without timers, only the clients can still change anything.
                (Some(broken), None) if !self.request() => return End::Stuck(broken),
                _ => {}
            }
        }
        End::TooLong
    }

    /// Takes all actions, and delivers the messages that are in flight now, which takes one delay.
    /// Returns false if there were none.
    fn exchange(&mut self) -> bool {
        let before = self.steps.len();
        for timer in self.state.timers.clone() {
            let runs =
                self.state.timers.iter().any(|it| (it.node, it.id) == (timer.node, timer.id));
            if runs && self.execution.is_action(timer.id) {
                self.step(timer.node, Action::Timeout(timer.id), 0);
            }
        }
        let mut messages = std::mem::take(&mut self.state.network);
        messages.retain(|one| !contains(self.down, one.to));
        // The links take turns in a random order, and each keeps its own.
        let order = self.random.bits();
        let link = |one: &Envelope| u64::from(one.from) << 8 | u64::from(one.to);
        messages.sort_by_key(|one| crate::scene::mix(order, link(one)));
        for Envelope { from, to, message, .. } in messages {
            self.step(to, Action::Receive { from, message }, 0);
        }
        let has_steps = self.steps.len() > before;
        if has_steps && self.durations.1 > 0 {
            self.state.clock += (self.durations.0 / DELAYS_PER_TIMER).max(1);
        }
        has_steps
    }

    /// Makes the requests of the next node in turn. Returns false if none has any left, or if the
    /// clients are still waiting to begin.
    fn request(&mut self) -> bool {
        let has_request =
            |node: &u8| !contains(self.down, *node) && self.state.next_probe(*node).is_some();
        let n = self.state.nodes.len();
        let mut nodes = (self.client..self.client + n).map(|at| (at % n) as u8);
        let (Some(node), Some(clients)) = (nodes.find(has_request), self.execution.clients) else {
            return false;
        };

        // A new request could carry an old one along, which would hide that it was forgotten.
        let is_pending = self.execution.pending_at(&self.state).is_some();
        if is_pending && !self.is_probing {
            return false;
        }

        let local = self.state.nodes[usize::from(node)].local;
        let state = self.execution.transitions.locals[local as usize].state.as_ref();
        let mut probes = clients.probes(state.expect("the node has booted"), self.down == 0);
        if self.is_probing && !is_pending {
            probes.truncate(1);
        }
        // A right library may refuse one kind of request while another is under way.
        self.random.shuffle(&mut probes);
        for choices in probes {
            if self.state.next_probe(node).is_some() {
                self.step(node, Action::Probe, choices);
            }
        }
        (self.is_probing, self.client) = (true, usize::from(node) + 1);
        true
    }

    /// Takes a step. Unless durations count, each timer that it sets takes up to twice as long,
    /// since an adapter has fixed what the library would draw. `choices` is as in [`FirstChoice`].
    fn step(&mut self, node: u8, action: Action, choices: u64) {
        if self.violated.is_some() {
            return;
        }
        let source = &mut FirstChoice { allowed: choices, random: &mut self.random };
        let transition = self.execution.step(&mut self.state, node, action, source);
        for command in &transition.timers {
            let TimerCommand::Set(id, ticks) = *command else { continue };
            if self.execution.is_action(id) {
                continue;
            }
            self.durations = (self.durations.0.min(ticks), self.durations.1.max(ticks));
            let timer = self.state.timers.iter_mut().find(|it| (it.node, it.id) == (node, id));
            if let Some(timer) = timer.filter(|_| !self.execution.keeps_durations) {
                timer.due += jitter(ticks, &mut self.random);
            }
        }
        self.steps.push(LoggedStep { node, action, transition });
        self.violated = self.execution.unsafe_at(&mut self.state);
    }
}
