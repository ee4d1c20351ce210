//! Judges the run of a local cluster by the protocol's requirements.
//!
//! Requirements need typed outputs, and a trace has only their text. So the steps that the nodes
//! have recorded are repeated here, and must give the same outputs.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;

use bytes::Bytes;
use quorate::internal::{NetworkRunner, judge_observed};
use quorate::{Experiment, Verdict};
use quorate_catalogue::ConfiguredProtocol;
use quorate_kernel::any::{AnyData, AnyMessage, AnyOutput, AnyProblem, AnyProtocol};
use quorate_kernel::engine::decode_for;
use quorate_kernel::{
    Message, Observation, Observations, Problem, Process, ProcessSet, Protocol, Reflect, Request,
    RunEnd, Value, humanise,
};
use quorate_report::failure::Failure;
use quorate_report::trace_files::read_node_trace;
use quorate_runtime::{Envelope, LogOwner, Storage};
use quorate_simulator::{RunOutcome, SimulatedRun};
use quorate_trace::{Event, EventKind, Trace};
use quorate_wal::memory::MemoryDisk;

use crate::node::{AnyNode, new_node};

/// Returns the verdict on the run whose nodes have written the traces in `files`.
pub(crate) fn judge(
    runner: &NetworkRunner<'_>,
    cluster: u64,
    files: &[PathBuf],
) -> Result<Verdict, Failure> {
    let parts = files.iter().map(|file| read_node_trace(file)).collect::<Result<_, _>>()?;
    let trace = merge(parts).ok_or_else(|| Failure::file("the traces are not of one run"))?;
    let mut run = repeat(runner, cluster, &trace)?;
    run.events = Some(trace.events);
    Ok(judge_observed(runner, run)?)
}

/// Merges the traces of the nodes by time, but puts each receive after its send. Returns `None` if
/// there is no such order.
fn merge(parts: Vec<Trace>) -> Option<Trace> {
    let Trace { header, footer, .. } = parts.first()?;
    let mut trace = Trace { header: header.clone(), events: Vec::new(), footer: footer.clone() };
    let mut queues: Vec<VecDeque<Event>> = parts.into_iter().map(|it| it.events.into()).collect();
    let mut new_indices = BTreeMap::new();
    loop {
        queues.retain(|queue| !queue.is_empty());
        let waits = |event: &Event| match event.kind {
            EventKind::Receive { sent, .. } => !new_indices.contains_key(&sent),
            _ => false,
        };
        let first = queues.iter_mut().min_by_key(|queue| (waits(&queue[0]), queue[0].at));
        let Some(mut event) = first.and_then(VecDeque::pop_front) else { return Some(trace) };
        if let EventKind::Receive { sent, .. } = &mut event.kind {
            *sent = *new_indices.get(sent)?;
        }
        let i = trace.events.len() as u32;
        new_indices.insert(event.i, i);
        trace.events.push(Event { i, ..event });
    }
}

/// Repeats the steps of a trace, and returns what the requirements observe of them.
fn repeat(
    runner: &NetworkRunner<'_>,
    cluster: u64,
    trace: &Trace,
) -> Result<SimulatedRun<AnyProtocol>, Failure> {
    let (experiment, protocol) = (runner.experiment, &*runner.protocol);
    let (setup, group) = (experiment.setup(), experiment.group);
    let boot = |me| {
        let (disk, owner) = (MemoryDisk::new(0), LogOwner { cluster, process: me, log: 1 });
        let storage = Storage::open(disk, Default::default(), owner, (protocol.config(), group.n));
        let storage = storage.map_err(|error| Failure::internal(error.to_string()))?;
        let mut node = new_node(experiment, protocol, me, cluster, storage).monitored();
        node.boot(0);
        Ok(node)
    };
    let observations = AnyProtocol::observations(protocol.config(), group);
    let mut replay = Replay {
        experiment,
        protocol,
        nodes: group.processes().map(boot).collect::<Result<_, Failure>>()?,
        requests: protocol.requests(&setup, &experiment.run_inputs()),
        unsent: vec![VecDeque::new(); group.size()],
        in_flight: BTreeMap::new(),
        run: SimulatedRun::observed(RunOutcome::new(group), observations),
    };
    if let Some(event) = trace.events.iter().find(|event| replay.event(event).is_none()) {
        return Err(Failure::internal(format!(
            "the steps of p{} cannot be repeated: is the protocol deterministic?",
            event.process
        )));
    }
    let time = trace.header.time.as_ref();
    let time = time.ok_or_else(|| Failure::file("the trace of p0 has no times"))?;
    // The votes after a node's last decision count too.
    for (who, node) in group.processes().zip(&mut replay.nodes) {
        while next_visible_output(node, &mut replay.run, who, time.end_time).is_some() {}
    }
    let traitors: ProcessSet = experiment.traitors.iter().map(|(who, _)| *who).collect();
    replay.run.outcome.conclude(|who| !traitors.contains(who));
    replay.run.outcome.end = RunEnd {
        group,
        faulty: traitors.clone(),
        byzantine: traitors,
        complete: time.complete,
        terminal: false,
        deadline: protocol.deadline_ticks(group).unwrap_or(u64::MAX),
        gst: time.gst,
        end_time: time.end_time,
        lost: Some(false),
    };
    Ok(replay.run)
}

/// Takes a node's outputs up to the next one that a trace shows, and returns that. The auxiliary
/// outputs before it go straight to the monitors.
fn next_visible_output(
    node: &mut AnyNode<MemoryDisk>,
    run: &mut SimulatedRun<AnyProtocol>,
    who: Process,
    at: u64,
) -> Option<AnyOutput> {
    loop {
        let output = node.application().pop()?;
        if !AnyProblem::is_auxiliary(&output) {
            return Some(output);
        }
        run.observations.observe(who, at, Observation::Output(&output));
    }
}

/// The nodes of a cluster, without sockets and disks.
struct Replay<'a> {
    experiment: &'a Experiment,
    protocol: &'a dyn ConfiguredProtocol,
    nodes: Vec<AnyNode<MemoryDisk>>,
    requests: Vec<Request<AnyData>>,
    /// For each node, the messages whose send events are still to come.
    unsent: Vec<VecDeque<Bytes>>,
    /// The messages that are sent and not received, by the index of their send event.
    in_flight: BTreeMap<u32, Bytes>,
    run: SimulatedRun<AnyProtocol>,
}

impl Replay<'_> {
    /// Repeats one event. Returns `None` if its node does something else.
    fn event(&mut self, event: &Event) -> Option<()> {
        let (who, at, config) = (Process(event.process), event.at?, self.protocol.config());
        let (node, unsent) = (self.nodes.get_mut(who.index())?, &mut self.unsent[who.index()]);
        let names = &self.experiment.names;
        let text = |data: &dyn Reflect| names.text(&humanise(data, &Value::marked));
        while node.is_pending() {
            node.commit(at, |_, bytes| unsent.push_back(bytes)).ok()?;
        }
        match &event.kind {
            EventKind::Request { request, .. } => {
                let mut own = self.requests.iter().filter(|one| one.process == who);
                let input = &own.find(|one| text(&one.input) == *request)?.input;
                self.run.observations.observe(who, at, Observation::Input(input));
                node.input(input.clone(), at);
            }
            EventKind::Timer { timer, .. } => {
                let timer = node.timers().find(|one| text(one) == *timer)?.clone();
                node.fire(timer, at);
            }
            EventKind::Receive { from, sent } => {
                node.receive(Process(*from), &self.in_flight.remove(sent)?, at).ok()?;
            }
            EventKind::Send { to, count, .. } => {
                let bytes = unsent.pop_front()?;
                let (payload, n) = (Envelope::read(&bytes)?.payload, self.experiment.group.n);
                // A lie need not be a valid message.
                if let Ok(sent) = decode_for::<AnyProtocol, AnyMessage>(config, payload, n, None) {
                    self.run.outcome.bits +=
                        sent.cost_bits(Process(*to), AnyProtocol::domain(config));
                }
                self.run.outcome.messages += count;
                self.in_flight.insert(event.i, bytes);
            }
            EventKind::Decide { value } | EventKind::Output { value } => {
                let output = next_visible_output(node, &mut self.run, who, at)
                    .filter(|one| names.text(&AnyProblem::show(one, &Value::marked)) == *value)?;
                self.run.observations.observe(who, at, Observation::Output(&output));
                self.run.outcome.output(who, at, node.state()?.round());
            }
            EventKind::Broken { .. } => self.run.outcome.broken_assumptions += 1,
            _ => {}
        }
        Some(())
    }
}
