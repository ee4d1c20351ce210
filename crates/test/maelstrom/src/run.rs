//! One run: messages are delivered one at a time, in virtual time.

mod clients;
mod nodes;

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use quorate_history::Promise;
use serde_json::Value as Json;

use crate::disk::Disk;
use crate::draw::Seed;
use crate::moment::{Happened, Moment};
use crate::plan::{Fates, Links, OutageKind, Plan, Request};
use crate::process::Node;
use crate::services::Services;
use crate::workload::answer::{Answer, Asked};
use crate::workload::{Positions, Verdict, Wrong, judge};

/// The time that a message takes from and to a client, in microseconds.
const NEAR: u64 = 50;
/// The time after which nodes that are not ready are asked again, in microseconds.
const INTERVAL: u64 = 100_000;
/// The time that nodes get to start, and to converge after the last fault, in microseconds.
const SETTLING: u64 = 10_000_000;
/// The largest number of messages on their way.
const QUEUE_MAX: usize = 200_000;

/// The command that starts a node.
#[derive(Clone, Debug)]
pub struct Program {
    /// The command with its arguments.
    pub command: Vec<String>,
    /// The folder for what nodes print to standard error, if that is to be kept.
    pub log: Option<PathBuf>,
}

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The verdict on the answers.
    pub verdict: Verdict,
    /// The plan, with the faults that were drawn.
    pub plan: Plan,
    /// The history of the clients, one event a line, as `quorate judge` reads it.
    pub history: String,
    /// The messages in the order in which they were delivered, one a line.
    pub messages: String,
    /// The size of all messages between nodes, in bytes.
    pub bytes: u64,
    /// The events at the nodes, in order.
    pub moments: Vec<Moment>,
    /// The number of requests that were answered.
    pub answered: usize,
    /// True if a node sent a message by itself: then the plan does not decide the run.
    pub used_timers: bool,
}

impl Outcome {
    /// The reason why the answers are wrong, if they are.
    #[must_use]
    pub fn wrong(&self) -> Option<&Wrong> {
        if let Verdict::Violated(wrong) = &self.verdict { Some(wrong) } else { None }
    }
}

/// Something that happens at a time.
enum Item {
    /// A message arrives at a node; with the moment in which another node sent it.
    Deliver(usize, Json, Option<usize>),
    Answer(usize, Json),
    /// A request of a node arrives at a service.
    Serve(usize, String, Json),
    Ask(usize),
    Expire(usize, u64),
    Stop(usize, OutageKind),
    /// A node starts again, if it has no other outage by then.
    Start(usize),
}

#[derive(Default)]
struct Client {
    requests: VecDeque<Request>,
    /// The request that waits for an answer: its message and its body.
    open: Option<(u64, Json)>,
    /// The number under which the client appears in the history: a new one after each request of
    /// which nobody knows the outcome.
    process: usize,
    /// The number of its last request.
    request: usize,
    polled: Positions,
}

/// The part of a run. Faults happen only under load.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Start,
    Load,
    End,
}

struct Run<'p> {
    program: &'p Program,
    plan: &'p Plan,
    seed: Seed,
    links: Links,
    /// The processes; none for a node that has crashed.
    nodes: Vec<Option<Node>>,
    disks: Vec<Option<Disk>>,
    clients: Vec<Client>,
    services: Services,
    queue: BTreeMap<(u64, u64), Item>,
    now: u64,
    /// The real time at which `now` was set.
    ticked: Instant,
    /// The time at which the load began: times of the plan count from there.
    origin: u64,
    count: u64,
    phase: Phase,
    asked: Vec<Asked>,
    history: String,
    messages: String,
    bytes: u64,
    moments: Vec<Moment>,
    used_timers: bool,
}

/// The reason why a run has no outcome.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RunError {
    /// The plan is not valid.
    #[error("{0}")]
    Plan(String),
    /// A node cannot be started, ends, or prints what is no message.
    #[error("{0}")]
    Node(String),
}

/// Makes a run.
///
/// # Errors
///
/// If the plan is not valid, or a node does not follow Maelstrom's protocol.
pub fn run(program: &Program, plan: &Plan) -> Result<Outcome, RunError> {
    let promise = plan.validate().map_err(RunError::Plan)?;
    execute(program, plan, promise).map_err(RunError::Node)
}

fn execute(program: &Program, plan: &Plan, promise: Promise) -> Result<Outcome, String> {
    let mut run = Run::new(program, plan);
    (0..plan.nodes).try_for_each(|at| run.spawn(at))?;
    run.greet()?;
    run.await_service()?;
    run.load()?;
    let answered = run.asked.iter().filter(|one| one.answer.is_served()).count();
    let verdict = run.finish(promise)?;
    run.moments.iter_mut().for_each(|moment| moment.at = moment.at.saturating_sub(run.origin));
    Ok(Outcome {
        verdict,
        plan: Plan { fates: Fates::Given(run.links.faults), ..plan.clone() },
        history: run.history,
        messages: run.messages,
        bytes: run.bytes,
        moments: run.moments,
        answered,
        used_timers: run.used_timers,
    })
}

impl<'p> Run<'p> {
    fn new(program: &'p Program, plan: &'p Plan) -> Self {
        let client = |at: usize| Client {
            requests: plan.requests.iter().filter(|one| one.client == at).copied().collect(),
            process: at,
            ..Client::default()
        };
        let seed = Seed(plan.seed);
        Self {
            program,
            plan,
            seed,
            links: Links::new(plan),
            nodes: (0..plan.nodes).map(|_| None).collect(),
            disks: (0..plan.nodes).map(|_| None).collect(),
            clients: (0..plan.nodes * plan.clients).map(client).collect(),
            services: Services::new(seed),
            queue: BTreeMap::new(),
            now: 0,
            ticked: Instant::now(),
            origin: 0,
            count: 0,
            phase: Phase::Start,
            asked: Vec::new(),
            history: String::new(),
            messages: String::new(),
            bytes: 0,
            moments: Vec::new(),
            used_timers: false,
        }
    }

    fn push(&mut self, after: u64, item: Item) {
        self.count += 1;
        self.queue.insert((self.now + after, self.count), item);
    }

    fn happens(&mut self, node: usize, what: Happened) {
        self.moments.push(Moment { at: self.now, node, what });
    }

    /// The time since the load began, in microseconds.
    fn elapsed(&self) -> u64 {
        self.now - self.origin
    }

    /// Runs the requests and the faults of the plan.
    fn load(&mut self) -> Result<(), String> {
        (self.phase, self.origin) = (Phase::Load, self.now);
        self.asked.clear();
        for outage in &self.plan.outages {
            self.push(outage.from, Item::Stop(outage.node, outage.kind));
            self.push(outage.until, Item::Start(outage.node));
        }
        (0..self.clients.len()).for_each(|client| self.push(0, Item::Ask(client)));
        let is_busy = |client: &Client| client.open.is_some() || !client.requests.is_empty();
        while self.clients.iter().any(is_busy) {
            self.step(self.now + INTERVAL)?;
        }
        let last = self.plan.outages.iter().map(|outage| outage.until).max().unwrap_or(0);
        self.idle(last.saturating_sub(self.elapsed()) + INTERVAL)
    }

    /// Lets so many microseconds pass.
    fn idle(&mut self, time: u64) -> Result<(), String> {
        let end = self.now + time;
        while self.now < end || self.queue.keys().next().is_some_and(|(due, _)| *due <= end) {
            self.step(end)?;
        }
        Ok(())
    }

    /// Lets time pass until the next event, but not beyond `limit`, and handles that event.
    fn step(&mut self, limit: u64) -> Result<(), String> {
        if self.queue.len() > QUEUE_MAX {
            return Err("the nodes flood the network: 200,000 messages are on their way".into());
        }
        let next = self.queue.keys().next().map_or(limit, |(time, _)| limit.min(*time));
        self.advance(next)?;
        let due = self.queue.first_entry().filter(|first| first.key().0 <= self.now);
        let Some(due) = due else { return Ok(()) };
        match due.remove() {
            Item::Deliver(to, message, sent) => self.arrive(to, message, sent)?,
            Item::Stop(at, kind) => self.stop(at, kind),
            Item::Start(at) => self.restart(at)?,
            Item::Answer(client, body) => self.hear(client, body),
            Item::Serve(from, service, body) => self.serve(from, service, &body)?,
            Item::Ask(client) => self.next(client),
            Item::Expire(client, id) => {
                if self.clients[client].open.as_ref().is_some_and(|(open, _)| *open == id) {
                    self.close(client, Answer::Unknown);
                }
            }
        }
        Ok(())
    }

    /// Moves the clock to a time. It jumps, unless a node has a timer: then it goes no faster than
    /// the node's own clock, and stops when a node sends something. From then on the run cannot
    /// be repeated anyway: the clock follows real time, and nodes work at the same time.
    fn advance(&mut self, to: u64) -> Result<(), String> {
        let from = self.now;
        loop {
            let mut spoke = false;
            let has_timers = self.has_timers();
            let real = from + self.ticked.elapsed().as_micros() as u64;
            self.now = match (has_timers, self.used_timers) {
                (false, _) => to.max(self.now),
                (true, false) => to.min(real),
                (true, true) => real,
            };
            self.nodes.iter_mut().flatten().filter(|_| real < to).for_each(Node::refresh);
            for at in 0..self.nodes.len() {
                spoke |= self.route(at)?;
            }
            self.used_timers |= spoke;
            if spoke || self.now >= to {
                self.ticked = Instant::now();
                return Ok(());
            }
            std::thread::sleep(Duration::from_micros((to - self.now).min(2_000)));
        }
    }

    fn has_timers(&self) -> bool {
        self.nodes.iter().flatten().any(|node| node.has_timer)
    }

    /// Ends the faults, and judges. Where nodes only have to converge, they are read again as long
    /// as their answers can still change.
    fn finish(&mut self, promise: Promise) -> Result<Verdict, String> {
        self.phase = Phase::End;
        let (workload, count, end) = (self.plan.workload, self.asked.len(), self.now + SETTLING);
        let (mut interval, written) = (INTERVAL, self.history.len());
        loop {
            let served = self.services.asked;
            let is_moving = self.queue.values().any(|item| !matches!(item, Item::Expire(..)));
            let had_timers = self.has_timers();
            self.read_last()?;
            let verdict = judge(workload, promise, &self.asked, (&self.history, self.plan.nodes));
            let may_change = is_moving || had_timers || self.services.asked > served;
            let is_final = self.asked.len() == count || !may_change || self.now >= end;
            if verdict == Verdict::Holds || is_final {
                return Ok(verdict);
            }
            self.asked.truncate(count);
            self.history.truncate(written);
            self.idle(interval.min(end - self.now))?;
            interval += interval / 4;
        }
    }
}
