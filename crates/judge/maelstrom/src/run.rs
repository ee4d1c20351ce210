//! Executes one run as a discrete-event simulation: messages are delivered one at a time, in
//! virtual time.

mod clients;
mod nodes;

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_history::Limits;
use serde_json::Value as Json;

use crate::diagram_events::{NodeTraceEvent, NodeTraceEventKind};
use crate::disk::NodeDisk;
use crate::interruption::Interruption;
use crate::node_process::NodeProcess;
use crate::random::Seed;
use crate::request_and_fault_plan::{
    MessageDelayAndFaultModel, MessageFaults, OutageKind, PlannedRequest, RequestAndFaultPlan,
};
use crate::services::BuiltInServices;
use crate::working_folder::{WorkingFolder, named_paths};
use crate::workload::outcome::{CompletedRequest, RequestOutcome};
use crate::workload::{PolledOffsets, Verdict, WorkloadViolation, check_run};

/// The delay of a message between a client and its node, in microseconds. It also applies to a
/// node's messages to itself, and to messages between nodes before the workload phase.
const CLIENT_DELAY: u64 = 50;
/// The interval at which nodes that are not ready are retried, in microseconds.
const RETRY_INTERVAL: u64 = 100_000;
/// The time that nodes have to start, in microseconds.
const START_TIMEOUT: u64 = 10_000_000;

/// The limits of a caller that gives none.
pub(crate) const DEFAULT_LIMITS: Limits = Limits { bytes: 1 << 31, ..Limits::NONE };

/// The command that starts a node.
#[derive(Clone, Debug)]
pub struct NodeLaunchCommand {
    /// The program to run for each node, followed by its arguments.
    pub command: Vec<String>,
    /// The directory in which to keep the nodes' standard error, if any.
    pub log: Option<PathBuf>,
}

impl NodeLaunchCommand {
    /// Returns the existing files that the command names. No output may replace them.
    #[must_use]
    pub fn files(&self) -> Vec<&Path> {
        named_paths(&self.command).filter(|path| path.is_file()).collect()
    }

    /// Returns the file to which the standard error of a node is appended, if it is kept.
    #[must_use]
    pub fn log_file(&self, node: usize) -> Option<PathBuf> {
        self.log.as_ref().map(|folder| folder.join(format!("n{node}.log")))
    }
}

/// The result of a simulated Maelstrom run: its verdict, client history, messages and events.
#[derive(Clone, Debug)]
pub struct RunOutcome {
    /// The verdict on whether the run's client history satisfies the workload's guarantees.
    pub verdict: Verdict,
    /// The schedule of requests and faults that was run, with the message faults that occurred
    /// listed explicitly.
    pub plan: RequestAndFaultPlan,
    /// The client history, one event per line, in the format that `quorate judge` reads.
    pub history: String,
    /// The JSON messages delivered to nodes during the run, in order, one per line.
    pub messages: String,
    /// The size of all messages between nodes, in bytes.
    pub bytes: u64,
    /// The sends, receipts, crashes and other events at the nodes during the run, in order, for
    /// space-time diagrams.
    pub events: Vec<NodeTraceEvent>,
    /// The number of the workload's client requests that the nodes served.
    pub answered: usize,
    /// True if a node sent a message spontaneously or busy-waited, so that replaying the same
    /// requests and faults may give a different run.
    pub used_timers: bool,
    /// True if a limit of time or memory has made the run inconclusive.
    pub is_stopped: bool,
    /// Sentences about the files that the nodes did not get, or had to share.
    pub file_notes: Vec<String>,
}

impl RunOutcome {
    /// Returns the violation of the workload's guarantees that the run showed, if any.
    #[must_use]
    pub fn violation(&self) -> Option<&WorkloadViolation> {
        if let Verdict::Violated(violation) = &self.verdict { Some(violation) } else { None }
    }
}

/// An entry of the simulation's event queue.
enum ScheduledEvent {
    /// A message arrives at a node. If another node sent it, the last field is the index of the
    /// send event.
    Deliver(usize, Json, Option<usize>),
    Reply(usize, Json),
    /// Scheduled event: a node's request arrives at a built-in Maelstrom service such as `lin-kv`.
    /// Holds the node, the service name and the body.
    ServiceRequest(usize, String, Json),
    NextRequest(usize),
    /// A client gives up its request. The event is removed when the request completes.
    Timeout(usize),
    Stop(usize, OutageKind),
    /// A node resumes or restarts, unless another outage still affects it.
    Start(usize),
}

#[derive(Default)]
struct Client {
    requests: VecDeque<PlannedRequest>,
    /// The message ID and body of the request that awaits a reply.
    pending: Option<(u64, Json)>,
    /// The key in the event queue of the timeout of that request.
    timeout: (u64, u64),
    /// The client's process ID in the history. As in Jepsen, it changes after each request with an
    /// unknown outcome.
    process: usize,
    /// The sequence number, in the generated workload, of the client's latest request.
    request: usize,
    polled: PolledOffsets,
}

/// The phase of a simulated run: initialisation, the client workload, or the final reads. Faults
/// are injected only during `Load`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SimulationPhase {
    Start,
    Load,
    End,
}

struct MaelstromSimulation<'p> {
    program: &'p NodeLaunchCommand,
    plan: &'p RequestAndFaultPlan,
    limits: Limits,
    seed: Seed,
    links: MessageDelayAndFaultModel,
    /// The process of each node; `None` while it is crashed.
    nodes: Vec<Option<NodeProcess>>,
    /// What each disk begins with. It is listed when the first node starts.
    folder: Option<WorkingFolder>,
    disks: Vec<Option<NodeDisk>>,
    clients: Vec<Client>,
    services: BuiltInServices,
    queue: BTreeMap<(u64, u64), ScheduledEvent>,
    now: u64,
    /// The wall-clock time at which `now` was last set.
    real_time_base: Instant,
    /// The virtual time at which the client workload began. The times of scheduled requests and
    /// faults are relative to it.
    origin: u64,
    count: u64,
    phase: SimulationPhase,
    completed: Vec<CompletedRequest>,
    history: String,
    messages: String,
    bytes: u64,
    events: Vec<NodeTraceEvent>,
    used_timers: bool,
}

/// The reason why a run could not be completed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RunError {
    /// The schedule of requests and faults is invalid. Holds the error message.
    #[error("{0}")]
    Plan(String),
    /// A node failed to start, exited, did not answer its initialisation, hung, flooded the network
    /// or printed an invalid message. Holds the error message.
    #[error("{0}")]
    Node(String),
}

/// Executes the client requests and faults of `plan` against nodes that run `program`, and checks
/// the client history.
///
/// # Errors
///
/// Fails if the plan is invalid, or a node cannot be started or does not follow Maelstrom's
/// protocol.
pub fn run(
    program: &NodeLaunchCommand,
    plan: &RequestAndFaultPlan,
) -> Result<RunOutcome, RunError> {
    run_within(program, plan, DEFAULT_LIMITS)
}

/// Like [`run()`], within limits of time and memory. A run that reaches one is inconclusive.
///
/// # Errors
///
/// As [`run()`].
pub fn run_within(
    program: &NodeLaunchCommand,
    plan: &RequestAndFaultPlan,
    limits: Limits,
) -> Result<RunOutcome, RunError> {
    let consistency = plan.validate().map_err(RunError::Plan)?;
    let mut run = MaelstromSimulation::new(program, plan, limits);
    let ended = run.simulate();
    run.nodes.clear();
    let file_notes = run.folder.map(|folder| folder.notes(&program.command)).unwrap_or_default();

    let is_answered =
        |request: &&CompletedRequest| !request.is_final && request.outcome.is_served();
    let has_begun = run.phase != SimulationPhase::Start;
    let answered = if has_begun { run.completed.iter().filter(is_answered).count() } else { 0 };
    let mut is_stopped = matches!(ended, Err(Interruption::Limit(_)));
    let verdict = match ended {
        Ok(()) => {
            let was_down = |node| plan.outages.iter().any(|outage| outage.node == node);
            let history = (run.history.as_str(), plan.nodes);
            check_run(plan.workload, consistency, &run.completed, history, &was_down, limits)
        }
        Err(Interruption::Limit(why)) => Verdict::Inconclusive(format!(
            "{} stopped the run {}, so its history was not checked",
            why.option(),
            match run.phase {
                SimulationPhase::Start => "while the nodes were starting",
                SimulationPhase::Load => "during the requests",
                SimulationPhase::End => "before the final reads had ended",
            }
        )),
        Err(Interruption::Node(message)) => {
            let notes = file_notes.iter().map(|note| format!("\nnote: {note}"));
            return Err(RunError::Node(message + &String::from_iter(notes)));
        }
    };

    is_stopped |= matches!(verdict, Verdict::Inconclusive(_)) && limits.reached().is_some();

    run.events.iter_mut().for_each(|event| event.at = event.at.saturating_sub(run.origin));
    drop((run.clients, run.completed, run.queue));
    Ok(RunOutcome {
        verdict,
        plan: RequestAndFaultPlan { fates: MessageFaults::Given(run.links.faults), ..plan.clone() },
        history: run.history,
        messages: run.messages,
        bytes: run.bytes,
        events: run.events,
        answered,
        used_timers: run.used_timers,
        is_stopped,
        file_notes,
    })
}

impl<'p> MaelstromSimulation<'p> {
    fn new(program: &'p NodeLaunchCommand, plan: &'p RequestAndFaultPlan, limits: Limits) -> Self {
        let client = |process| Client { process, ..Client::default() };
        let mut clients: Vec<Client> = (0..plan.nodes * plan.clients).map(client).collect();
        for request in &plan.requests {
            clients[request.client].requests.push_back(*request);
        }

        let seed = Seed(plan.seed);
        Self {
            program,
            plan,
            limits,
            seed,
            folder: None,
            links: MessageDelayAndFaultModel::new(plan),
            nodes: (0..plan.nodes).map(|_| None).collect(),
            disks: (0..plan.nodes).map(|_| None).collect(),
            clients,
            services: BuiltInServices::new(seed),
            queue: BTreeMap::new(),
            now: 0,
            real_time_base: Instant::now(),
            origin: 0,
            count: 0,
            phase: SimulationPhase::Start,
            completed: Vec::new(),
            history: String::new(),
            messages: String::new(),
            bytes: 0,
            events: Vec::new(),
            used_timers: false,
        }
    }

    fn push(&mut self, after: u64, item: ScheduledEvent) {
        self.count += 1;
        self.queue.insert((self.now + after, self.count), item);
    }

    fn record_event(&mut self, node: usize, kind: NodeTraceEventKind) {
        self.events.push(NodeTraceEvent { at: self.now, node, kind });
    }

    /// Returns the virtual time since the client workload began, in microseconds.
    fn elapsed(&self) -> u64 {
        self.now - self.origin
    }

    /// Runs the workload phase: sends all scheduled client requests and injects the scheduled
    /// faults.
    fn load(&mut self) -> Result<(), Interruption> {
        (self.phase, self.origin) = (SimulationPhase::Load, self.now);
        self.completed.clear();
        for outage in &self.plan.outages {
            self.push(outage.from, ScheduledEvent::Stop(outage.node, outage.kind));
            self.push(outage.until, ScheduledEvent::Start(outage.node));
        }
        (0..self.clients.len())
            .for_each(|client| self.push(0, ScheduledEvent::NextRequest(client)));
        let is_busy = |client: &Client| client.pending.is_some() || !client.requests.is_empty();
        while self.clients.iter().any(is_busy) {
            self.step(self.now + RETRY_INTERVAL)?;
        }
        let last = self.plan.outages.iter().map(|outage| outage.until).max().unwrap_or(0);
        self.idle(last.saturating_sub(self.elapsed()) + RETRY_INTERVAL)
    }

    /// Runs the simulation for `time` microseconds of virtual time.
    fn idle(&mut self, time: u64) -> Result<(), Interruption> {
        let end = self.now + time;
        while self.now < end || self.queue.keys().next().is_some_and(|(due, _)| *due <= end) {
            self.step(end)?;
        }
        Ok(())
    }

    /// Advances time to the next event, but not beyond `limit`, and handles that event if it is
    /// due.
    fn step(&mut self, limit: u64) -> Result<(), Interruption> {
        let next = self.queue.keys().next().map_or(limit, |(time, _)| limit.min(*time));
        self.advance(next)?;
        let due = self.queue.first_entry().filter(|first| first.key().0 <= self.now);
        let Some(due) = due else { return Ok(()) };
        match due.remove() {
            ScheduledEvent::Deliver(to, message, sent) => self.arrive(to, message, sent)?,
            ScheduledEvent::Stop(at, kind) => self.stop(at, kind),
            ScheduledEvent::Start(at) => self.restart(at)?,
            ScheduledEvent::Reply(client, body) => self.receive_reply(client, body),
            ScheduledEvent::ServiceRequest(from, service, body) => {
                self.serve(from, service, &body)?
            }
            ScheduledEvent::NextRequest(client) => self.next_request(client),
            ScheduledEvent::Timeout(client) => {
                self.complete_request(client, RequestOutcome::Unknown)
            }
        }
        Ok(())
    }

    /// Advances the virtual clock to `to`. It jumps unless a node has a timer; then it runs no
    /// faster than real time, and stops when a node sends a message. After such a message the run
    /// is no longer reproducible, so the clock follows real time and nodes run concurrently.
    fn advance(&mut self, to: u64) -> Result<(), Interruption> {
        let from = self.now;
        loop {
            Interruption::check(&self.limits)?;
            let mut has_sent = false;
            let has_timers = self.has_timers();
            let real = from + self.real_time_base.elapsed().as_micros() as u64;
            self.now = match (has_timers, self.used_timers) {
                (false, _) => to.max(self.now),
                (true, false) => to.min(real),
                (true, true) => real,
            };
            self.nodes
                .iter_mut()
                .flatten()
                .filter(|_| real < to)
                .for_each(NodeProcess::refresh_timer);
            for at in 0..self.nodes.len() {
                has_sent |= self.route(at)?;
            }
            self.used_timers |= has_sent;
            if has_sent || self.now >= to {
                self.real_time_base = Instant::now();
                return Ok(());
            }
            std::thread::sleep(Duration::from_micros((to - self.now).min(2_000)));
        }
    }

    fn has_timers(&self) -> bool {
        self.nodes.iter().flatten().any(|node| node.has_timer)
    }

    /// Starts the nodes, sends the requests, stops the faults, and makes the final reads.
    fn simulate(&mut self) -> Result<(), Interruption> {
        (0..self.plan.nodes).try_for_each(|at| self.spawn(at))?;
        self.initialise_nodes()?;
        self.await_service()?;
        self.load()?;
        self.phase = SimulationPhase::End;
        self.final_reads()
    }
}
