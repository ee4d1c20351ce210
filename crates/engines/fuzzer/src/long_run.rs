//! Long random runs from the boot, with partitions that last (decision 0065).
//!
//! Mostly something happens that is *due*: a message within a side of the partition, or an action.
//! Otherwise a timer fires, a client calls, or a fault strikes. Requests and new partitions are
//! likeliest just after *news*: a step that changes the observations, or in which a node answers a
//! message by writing to several others, as a new leader does. Each run draws its own rates (Groce
//! et al. 2012). No state is kept, so a run never needs one to recur.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};
use std::rc::Rc;

use quorate_kernel::Process;

use crate::execution::{
    Action, Envelope, Execution, FirstChoice, GlobalState, InitialConfig, LoggedStep, NodeSet,
    Status, Timer, contains,
};
use crate::job::{FoundBy, Job, JobResult, Method};
use crate::random::Random;
use crate::recovery::{self, ORDERED_STRETCH};
use crate::schedule::Schedule;

/// The steps of a run of three nodes, without its last takeover. They grow with the nodes.
const LENGTHS: [u64; 2] = [120, 240];

/// The same for a run whose faults then end. Later events often repair what would be stuck.
const LENGTHS_BEFORE_RECOVERY: [u64; 4] = [15, 30, 60, 120];

/// The most requests of such a run. A later request often hides that an earlier one was lost.
const REQUESTS_BEFORE_RECOVERY: [u32; 4] = [1, 3, u32::MAX, u32::MAX];

/// The campaigns with which the larger side tries to take over.
const TAKEOVER_CAMPAIGNS: usize = 4;

/// The most steps that follow one event of a campaign, for each pair of nodes.
const STEPS_PER_LINK: usize = 8;

/// The requests of a burst. They are enough to fill a small window of unanswered messages.
const BURST: usize = 12;

/// The most old messages that arrive in a row. They are the newest ones.
const OLD_MESSAGES_MAX: usize = 24;

/// The work of drawing an event, and of beginning a run, in units of a memoised step.
const DRAW_WORK: u64 = 2;
const RUN_WORK: u64 = 50;

/// What may happen although it is not due.
#[derive(Clone, Copy)]
enum Disturbance {
    Timeout,
    Request,
    Partition,
    Restart,
    /// One message arrives that is not due, or is a copy.
    OldMessage,
    /// Many such messages arrive at one node.
    OldMessages,
    /// A node tries to become the leader of its side.
    Campaign,
    /// The larger side of a new partition tries to go on by itself.
    Takeover,
}

/// The rates of one run. A probability is in per cent.
struct Rates {
    /// The probability of a disturbance while something is due.
    disturbance: u8,
    /// The disturbances with their weights.
    weights: [(Disturbance, usize); 8],
    /// The probability that a disturbance happens at the focus.
    at_focus: u8,
    /// The probability that any due message arrives, and not the oldest.
    reordering: u8,
    /// The probability that a message is late from the start.
    delay: u8,
    /// The probability that a late copy of a message stays.
    duplication: u8,
    /// The probability that the actions of a node wait until the next partition.
    stall: u8,
    /// The probability that a timeout is the shortest of its side, as a leader's heartbeat is.
    shortest_timer: u8,
    /// The probability that a node campaigns just after its restart.
    campaign_after_restart: u8,
    /// The probabilities of a request, and then of a partition, just after news.
    request_after_news: u8,
    partition_after_news: u8,
    /// The probability of a partition just after any other request.
    partition_after_request: u8,
    /// The probability that a client makes many requests at once.
    burst: u8,
    /// The results that the first choice of a request may have: bit k stands for result k.
    choices: u64,
}

impl Rates {
    fn draw(random: &mut Random) -> Self {
        let choices = if random.chance(3) { u64::MAX } else { random.bits() };
        Self {
            disturbance: random.pick(&[0, 0, 5, 5, 20]),
            weights: [
                (Disturbance::Timeout, random.pick(&[5, 15, 30])),
                (Disturbance::Request, random.pick(&[10, 30, 60])),
                (Disturbance::Partition, 3),
                (Disturbance::Restart, random.pick(&[0, 5, 20])),
                (Disturbance::OldMessage, random.pick(&[0, 20])),
                (Disturbance::OldMessages, random.pick(&[0, 15])),
                (Disturbance::Campaign, random.pick(&[10, 35])),
                (Disturbance::Takeover, random.pick(&[2, 10])),
            ],
            at_focus: random.pick(&[20, 70]),
            reordering: random.pick(&[0, 30, 100]),
            delay: random.pick(&[0, 3]),
            duplication: random.pick(&[10, 100, 100, 100]),
            stall: random.pick(&[0, 30, 60]),
            shortest_timer: random.pick(&[0, 70]),
            campaign_after_restart: random.pick(&[20, 70]),
            request_after_news: random.pick(&[50, 90]),
            partition_after_news: random.pick(&[0, 20, 50]),
            partition_after_request: random.pick(&[10, 40, 90]),
            burst: random.pick(&[0, 0, 0, 25]),
            choices,
        }
    }
}

/// A run so far. Its methods break with the index of a safety requirement that is violated.
struct LongRun<'r, 'a> {
    execution: &'r mut Execution<'a>,
    random: &'r mut Random,
    rates: Rates,
    state: GlobalState,
    steps: Vec<LoggedStep>,
    /// The smaller side of the partition.
    minority: NodeSet,
    /// The nodes whose actions are not due.
    stalled: NodeSet,
    /// The node at which the next disturbance happens.
    actor: u8,
    /// The node that has had the last news.
    focus: u8,
    /// How often there was news.
    news: u32,
    /// What is to follow that, each after so many other events. The last comes first.
    planned: Vec<(Disturbance, usize)>,
    /// The requests that may still be made.
    requests_left: u32,
}

/// Makes runs until one violates a requirement, or the job's work is done.
pub(crate) fn play_long_runs(job: &Job<'_>, method: Method) -> JobResult {
    let (mut execution, mut random) = (Execution::new(job), Random::new(job.seed));
    let (mut result, may_be_late) =
        (JobResult::default(), job.instance.plan_generator.late_requests);
    while result.finding.is_none() && execution.transitions.work < job.work && !(job.is_stopped)() {
        result.long_runs += 1;
        execution.transitions.work += RUN_WORK;
        let traitor = Process(random.below(execution.adversary.members.into()) as u16);
        let initial = Rc::new(InitialConfig::draw(&mut execution, traitor, &mut random));
        let (state, steps) = execution.boot(&initial, may_be_late, &mut random);
        let (rates, actor) = (Rates::draw(&mut random), random.below(state.nodes.len()) as u8);
        let mut run = LongRun {
            execution: &mut execution,
            random: &mut random,
            rates,
            state,
            steps,
            minority: 0,
            stalled: 0,
            actor,
            focus: actor,
            news: 0,
            planned: Vec::new(),
            requests_left: u32::MAX,
        };
        let end = run.play(method);
        let schedule = Schedule { initial, steps: run.steps };
        result.finding = match (end, method) {
            (Break(broken), _) => Some(schedule.finding(&mut execution, broken, FoundBy::LongRun)),
            (_, Method::Recovery { may_crash }) => {
                execution.observes_liveness = true;
                let (random, result) = (&mut random, &mut result);
                let finding =
                    recovery::judge(&mut execution, job, schedule, may_crash, random, result);
                execution.observes_liveness = false;
                finding
            }
            _ => None,
        };
    }
    JobResult { work: execution.transitions.work, cited: execution.transitions.cited, ..result }
}

impl LongRun<'_, '_> {
    fn play(&mut self, method: Method) -> ControlFlow<usize> {
        self.execution.unsafe_at(&mut self.state).map_or(Continue(()), Break)?;
        let stretch = if self.execution.keeps_durations { ORDERED_STRETCH } else { 1 };
        let mut length = self.random.pick(&LENGTHS);
        if method != Method::LongRuns {
            length = self.random.pick(&LENGTHS_BEFORE_RECOVERY);
            self.requests_left = self.random.pick(&REQUESTS_BEFORE_RECOVERY);
        }
        let length = stretch * length * self.state.nodes.len().max(3) as u64 / 3;
        if !self.state.initial.twins.is_empty() || self.random.chance(2) {
            self.partition(false);
        }
        // Some draws change nothing, and a group that is idle has no other ones.
        for _ in 0..4 * length {
            if self.state.steps >= length {
                break;
            }
            self.execution.transitions.work += DRAW_WORK;
            self.next()?;
        }
        if method == Method::LongRuns { self.take_over() } else { Continue(()) }
    }

    fn next(&mut self) -> ControlFlow<usize> {
        match self.planned.pop() {
            Some((Disturbance::Request, 0)) => return self.request(self.focus, self.rates.choices),
            Some((_, 0)) => {
                let isolates = self.random.percent(67);
                self.partition(isolates);
                return Continue(());
            }
            Some((disturbance, events)) => self.planned.push((disturbance, events - 1)),
            None => {}
        }
        if self.random.percent(self.rates.disturbance) || !self.do_something_due()? {
            self.disturb()?;
        }
        Continue(())
    }

    fn is_due(&self, message: &Envelope) -> bool {
        message.status == Status::Open
            && contains(self.minority, message.from) == contains(self.minority, message.to)
    }

    /// Delivers a message or takes an action. Returns false if none is due.
    fn do_something_due(&mut self) -> ControlFlow<usize, bool> {
        let is_due = |timer: &&Timer| {
            !contains(self.stalled, timer.node) && self.execution.is_task(&self.state, timer)
        };
        let actions = Vec::from_iter(self.state.timers.iter().filter(is_due).copied());
        let all = self.state.network.iter().enumerate();
        let messages = Vec::from_iter(all.filter(|(_, one)| self.is_due(one)).map(|(at, _)| at));
        if !actions.is_empty() && (messages.is_empty() || self.random.chance(4)) {
            let Timer { node, id, .. } = self.random.pick(&actions);
            self.step(node, Action::Timeout(id), 0)?;
        } else if let Some(&oldest) = messages.first() {
            let is_any = self.random.percent(self.rates.reordering);
            let at = if is_any { self.random.pick(&messages) } else { oldest };
            self.deliver(at)?;
        }
        Continue(!actions.is_empty() || !messages.is_empty())
    }

    fn disturb(&mut self) -> ControlFlow<usize> {
        let any = self.random.below(self.state.nodes.len()) as u8;
        if self.random.percent(self.rates.at_focus) {
            self.actor = self.focus;
        } else if self.random.chance(4) {
            self.actor = any;
        }
        match self.random.weighted(&self.rates.weights) {
            Disturbance::Timeout => self.time_out(),
            Disturbance::Request => {
                if self.planned.is_empty() {
                    self.plan(Disturbance::Partition, self.rates.partition_after_request);
                }
                let node = if self.random.chance(4) { self.focus } else { any };
                let count = if self.random.percent(self.rates.burst) { BURST } else { 1 };
                (0..count).try_for_each(|_| self.request(node, self.rates.choices))
            }
            Disturbance::Partition => {
                self.partition(false);
                Continue(())
            }
            Disturbance::Restart => self.restart(self.actor),
            Disturbance::OldMessage => self.old_message(),
            Disturbance::OldMessages => self.old_messages(self.actor),
            Disturbance::Campaign if self.random.chance(5) => self.campaign(any),
            Disturbance::Campaign => {
                let majority = self.split();
                self.actor = self.random.pick(&majority);
                self.campaign(self.actor)
            }
            Disturbance::Takeover => self.take_over(),
        }
    }

    /// Lets a disturbance follow within the next events, with this probability.
    fn plan(&mut self, disturbance: Disturbance, percent: u8) {
        if self.random.percent(percent) {
            self.planned.push((disturbance, self.random.below(3)));
        }
    }

    /// Draws new sides. The two copies of a traitor are always on different ones.
    fn partition(&mut self, isolates_focus: bool) {
        let initial = Rc::clone(&self.state.initial);
        let (n, all) = (initial.inputs.len(), 0..self.state.nodes.len() as u8);
        let mut correct = Vec::from_iter(all.clone().filter(|at| initial.are_correct(*at, *at)));
        self.random.shuffle(&mut correct);
        correct.sort_by_key(|node| !isolates_focus || *node != self.focus);
        let least = usize::from(isolates_focus && correct.len() > 1);
        let size = least + self.random.below((correct.len() / 2 + 1).saturating_sub(least));
        correct.truncate(size);
        for (twin, copy) in initial.twins.iter().zip(n as u8..) {
            correct.push(self.random.pick(&[twin.of.0 as u8, copy]));
        }
        for at in 0..self.state.network.len() {
            if !self.is_due(&self.state.network[at]) && self.random.chance(6) {
                self.state.network[at].status = Status::Late;
            }
        }
        self.minority = correct.into_iter().map(|node| 1 << node).sum();
        self.stalled =
            all.filter(|_| self.random.percent(self.rates.stall)).map(|node| 1 << node).sum();
    }

    /// Makes all messages late, and draws new sides, mostly with the focus in the smaller one.
    /// Returns the nodes of the larger side.
    fn split(&mut self) -> Vec<u8> {
        self.state.network.iter_mut().for_each(|one| one.status = Status::Late);
        let isolates = self.random.chance(5);
        self.partition(isolates);
        (0..self.state.nodes.len() as u8).filter(|node| !contains(self.minority, *node)).collect()
    }

    /// Fires a timer of the actor, or of that node of its side which has the shortest one.
    fn time_out(&mut self) -> ControlFlow<usize> {
        let (actor, takes_shortest) = (self.actor, self.random.percent(self.rates.shortest_timer));
        let near = self.state.timers.iter().filter(|timer| {
            contains(self.minority, timer.node) == contains(self.minority, actor)
                && !self.execution.is_task(&self.state, timer)
        });
        let shortest = near.min_by_key(|timer| (timer.ticks, timer.node != actor));
        self.fire_timer(shortest.filter(|_| takes_shortest).map_or(actor, |timer| timer.node))
    }

    /// Restarts a node. If it then campaigns, what it has sent before often arrives afterwards.
    fn restart(&mut self, node: u8) -> ControlFlow<usize> {
        if !self.execution.may_restart(&self.state.initial, node) {
            return Continue(());
        }
        self.step(node, Action::Restart, 0)?;
        if self.random.percent(self.rates.campaign_after_restart) {
            self.campaign(node)?;
            if self.random.chance(4) {
                self.settle_until(u32::MAX)?;
                self.deliver_all(|one| one.from == node, 6)?;
            }
        }
        Continue(())
    }

    /// Lets a node time out, and does what is due until there is news. If there is none, the others
    /// of its side time out unheard, and it tries again. A follower may refuse to vote until its
    /// own timer has fired.
    fn campaign(&mut self, candidate: u8) -> ControlFlow<usize> {
        let (news, sides) = (self.news + 1, self.minority);
        let is_near = |node: &u8| contains(sides, *node) == contains(sides, candidate);
        let others = (0..self.state.nodes.len() as u8).filter(|node| *node != candidate);
        for unheard in [Vec::new(), others.filter(is_near).collect()] {
            for node in unheard {
                let sent = self.state.network.len();
                self.fire_timer(node)?;
                self.state.network[sent..].iter_mut().for_each(|one| one.status = Status::Late);
            }
            self.fire_timer(candidate)?;
            self.settle_until(news)?;
            if self.news >= news {
                break;
            }
        }
        Continue(())
    }

    fn fire_timer(&mut self, node: u8) -> ControlFlow<usize> {
        let is_own =
            |timer: &&Timer| timer.node == node && !self.execution.is_task(&self.state, timer);
        let own = Vec::from_iter(self.state.timers.iter().filter(is_own));
        let timer = match self.execution.keeps_durations {
            true => own.into_iter().min_by_key(|timer| timer.due),
            false => own.get(self.random.below(own.len())).copied(),
        };
        let Some(&Timer { id, .. }) = timer else { return Continue(()) };
        self.step(node, Action::Timeout(id), 0)
    }

    fn request(&mut self, node: u8, choices: u64) -> ControlFlow<usize> {
        if self.requests_left == 0 || self.state.next_request(node).is_none() {
            return Continue(());
        }
        self.requests_left -= 1;
        self.step(node, Action::Request, choices)
    }

    /// Delivers the message at this index of the network. On a FIFO link an earlier one arrives in
    /// its place, unless that is not due and can be lost.
    fn deliver(&mut self, mut at: usize) -> ControlFlow<usize> {
        let (adversary, Envelope { from, to, .. }) =
            (self.execution.adversary, self.state.network[at]);
        if !adversary.may_reorder {
            let is_on_link = |one: &Envelope| (one.from, one.to) == (from, to);
            let is_ahead = |one| is_on_link(one) && (!adversary.may_lose || self.is_due(one));
            at = self.state.network[..at].iter().position(is_ahead).unwrap_or(at);
            at -= self.state.network.extract_if(..at, |one| is_on_link(one)).count();
        }
        let one = self.state.network.remove(at);
        let may_duplicate = adversary.may_duplicate && adversary.may_reorder;
        if may_duplicate && self.random.percent(self.rates.duplication) {
            self.state.network.insert(at, Envelope { status: Status::Late, ..one });
        }
        self.step(to, Action::Receive { from, message: one.message }, 0)
    }

    /// Delivers one message, mostly of those that are not from an earlier round than their
    /// receiver. Each kind is equally likely, so that a snapshot is not lost among the heartbeats.
    fn old_message(&mut self) -> ControlFlow<usize> {
        let (is_recent, mut kinds) = (self.random.chance(6), BTreeMap::<_, Vec<_>>::new());
        for (at, one) in self.state.network.iter().enumerate() {
            if !is_recent || one.round >= self.state.nodes[usize::from(one.to)].round {
                let kind = self.execution.transitions.kind_of[one.message as usize];
                kinds.entry(kind).or_default().push(at);
            }
        }
        let all = kinds.values().nth(self.random.below(kinds.len()));
        all.map(|all| self.random.pick(all)).map_or(Continue(()), |at| self.deliver(at))
    }

    /// Gives a node all messages of its own round, or else half of all that wait for it.
    fn old_messages(&mut self, node: u8) -> ControlFlow<usize> {
        let round = self.state.nodes[usize::from(node)].round;
        match self.random.chance(6) {
            true => self.deliver_all(|one| (one.to, one.round) == (node, round), 8),
            false => self.deliver_all(|one| one.to == node, 4),
        }
    }

    /// Delivers some messages in their order, each with a probability of so many eighths.
    fn deliver_all(
        &mut self,
        is_wanted: impl Fn(&Envelope) -> bool,
        eighths: u8,
    ) -> ControlFlow<usize> {
        let all = Vec::from_iter(self.state.network.iter().copied().filter(is_wanted));
        for one in &all[all.len().saturating_sub(OLD_MESSAGES_MAX)..] {
            let at = self.state.network.iter().position(|other| other == one);
            if let Some(at) = at.filter(|_| self.random.chance(eighths)) {
                self.deliver(at)?;
            }
        }
        Continue(())
    }

    /// Lets the larger side of a new partition try to go on by itself. The nodes of the other side
    /// then get requests, and old messages. A deposed leader may still answer.
    fn take_over(&mut self) -> ControlFlow<usize> {
        let (majority, sides) = (self.split(), self.minority);
        self.stalled &= sides;
        for _ in 0..TAKEOVER_CAMPAIGNS {
            let node = self.random.pick(&majority);
            self.campaign(node)?;
            self.settle_until(u32::MAX)?;
            self.request(node, 1)?;
            let before = self.state.observations;
            self.settle_until(u32::MAX)?;
            if self.state.observations != before {
                break;
            }
        }
        for node in (0..self.state.nodes.len() as u8).filter(|node| contains(sides, *node)) {
            for _ in 0..2 {
                self.request(node, self.rates.choices)?;
            }
            self.old_messages(node)?;
        }
        self.settle_until(u32::MAX)
    }

    /// Does all that is due, but stops once there has been news so often.
    fn settle_until(&mut self, news: u32) -> ControlFlow<usize> {
        let mut left = STEPS_PER_LINK * self.state.nodes.len().pow(2);
        while left > 0 && self.news < news && self.do_something_due()? {
            left -= 1;
        }
        Continue(())
    }

    fn step(&mut self, node: u8, action: Action, choices: u64) -> ControlFlow<usize> {
        let (before, sent) = (self.state.observations, self.state.network.len());
        let source = &mut FirstChoice { allowed: choices, random: self.random };
        let transition = self.execution.step(&mut self.state, node, action, source);
        for one in &mut self.state.network[sent..] {
            if self.random.percent(self.rates.delay) {
                one.status = Status::Late;
            }
        }
        let leads = matches!(action, Action::Receive { .. }) && transition.sends.len() > 1;
        self.steps.push(LoggedStep { node, action, transition });
        if leads || self.state.observations != before && action != Action::Request {
            (self.focus, self.news) = (node, self.news + 1);
            if self.planned.is_empty() {
                self.plan(Disturbance::Partition, self.rates.partition_after_news);
                self.plan(Disturbance::Request, self.rates.request_after_news);
            }
        }
        self.execution.unsafe_at(&mut self.state).map_or(Continue(()), Break)
    }
}
