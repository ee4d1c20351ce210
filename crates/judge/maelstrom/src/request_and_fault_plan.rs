//! The plan of a simulated Maelstrom run: the schedule of client requests and of the faults to
//! inject.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use quorate_history::ConsistencyModel;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::random::Seed;
use crate::workload::Workload;

/// The parameters from which a schedule of client requests and faults is generated: workload, size
/// and fault rates.
#[derive(Clone, PartialEq, Debug)]
pub struct PlanGenerationOptions {
    /// The Maelstrom workload that the simulated clients run.
    pub workload: Workload,
    /// The consistency model that a transactional workload must satisfy.
    pub consistency: ConsistencyModel,
    /// The virtual time over which requests and faults are spread; `None` for 2 ms per request.
    pub time: Option<Duration>,
    /// The number of nodes in the simulated cluster.
    pub nodes: usize,
    /// The number of clients of each node. With more than one, requests overlap inside a node.
    pub clients: usize,
    /// The total number of client requests to generate.
    pub requests: usize,
    /// The seed of all random choices in generating and simulating the run.
    pub seed: u64,
    /// The probability that a message between nodes is lost, from 0 to 1.
    pub loss: f64,
    /// The probability that a message between nodes is duplicated, from 0 to 1.
    pub duplication: f64,
    /// The number of times that the network is partitioned into two sides.
    pub partitions: usize,
    /// The number of times that a node crashes and restarts with its disk intact.
    pub crashes: usize,
    /// The number of times that a node crashes and restarts with an empty disk.
    pub wipes: usize,
    /// The number of times that a node is paused for a while without noticing.
    pub pauses: usize,
}

/// A fault that affects one message between two nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageFault {
    /// The message is lost.
    Lost,
    /// The message is delivered twice.
    Twice,
}

/// Identifies a message between nodes by its content. The key is stable when other requests are
/// removed, so a fault stays with its message during shrinking.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct MessageContentKey {
    /// The index of the node that sent the message.
    pub from: usize,
    /// The index of the node to which the message is addressed.
    pub to: usize,
    /// The message body as JSON, without message IDs.
    pub says: String,
    /// The number of earlier messages with the same sender, receiver and body, which distinguishes
    /// repetitions.
    pub before: u64,
}

impl fmt::Display for MessageContentKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, says, .. } = self;
        write!(out, "n{from} to n{to}: {says}")
    }
}

/// An interval during which the network is partitioned into two sides.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Partition {
    /// The start of the network partition, in microseconds of virtual time.
    pub from: u64,
    /// The time at which the network partition heals, in microseconds of virtual time.
    pub until: u64,
    /// The nodes on one side of the partition.
    pub part: Vec<usize>,
}

/// An interval during which a node is paused or crashed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeOutage {
    /// The index of the node that is paused or crashed during the outage.
    pub node: usize,
    /// The time at which the node pauses or crashes, in microseconds of virtual time.
    pub from: u64,
    /// The time at which the paused or crashed node resumes or restarts, in microseconds of virtual
    /// time.
    pub until: u64,
    /// Whether the node pauses, crashes, or also loses its disk.
    pub kind: OutageKind,
}

/// The kind of a node outage: a pause, a crash, or a crash that also loses the disk, in order of
/// severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutageKind {
    /// The node is paused, and afterwards receives all messages that arrived meanwhile.
    Pause,
    /// The node crashes and restarts, losing its memory but keeping its files.
    Crash,
    /// The node crashes and restarts, losing both its memory and its files.
    Wipe,
}

/// A scheduled client request: which client sends it, and when.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlannedRequest {
    /// The request's number. The content of the request is derived from this number and the seed.
    pub number: usize,
    /// The index of the client that sends the request. Client k sends to node k mod n.
    pub client: usize,
    /// The earliest time at which the client sends the request, in microseconds of virtual time.
    pub at: u64,
}

/// The message losses and duplications to inject in a run, as probabilities or as an explicit list.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageFaults {
    /// Messages are lost and duplicated at random, with these two probabilities.
    Drawn(f64, f64),
    /// Exactly the listed messages are lost or duplicated.
    Given(Vec<(MessageContentKey, MessageFault)>),
}

/// The workload, client requests and faults of a simulated run: everything that determines it,
/// apart from the nodes' program.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RequestAndFaultPlan {
    /// The workload that the clients run.
    pub workload: Workload,
    /// The name of the consistency model that the history must satisfy.
    pub consistency: String,
    /// The number of nodes in the simulated cluster.
    pub nodes: usize,
    /// The number of clients of each node.
    pub clients: usize,
    /// The seed of the message delays and of the requests' contents.
    pub seed: u64,
    /// The client requests to send during the run, in order of time.
    pub requests: Vec<PlannedRequest>,
    /// The network partitions to inject during the run.
    pub cuts: Vec<Partition>,
    /// The pauses and crashes of nodes to inject during the run.
    pub outages: Vec<NodeOutage>,
    /// The losses and duplications of messages to inject during the run.
    pub fates: MessageFaults,
    /// The time between the end of the faults and the final reads, in microseconds of virtual time.
    #[serde(default = "default_recovery")]
    pub recovery: u64,
}

/// Returns the time for which Maelstrom waits before its final reads.
fn default_recovery() -> u64 {
    10_000_000
}

/// The default mean time between two generated client requests, in microseconds of virtual time.
const REQUEST_INTERVAL: u64 = 2_000;

/// The exclusive upper limit on the virtual time of a scheduled request or outage, in microseconds:
/// almost thirteen days.
const TIME_MAX: u64 = 1 << 40;

impl RequestAndFaultPlan {
    /// Generates a random schedule of client requests and faults from the options and their seed.
    #[must_use]
    pub fn new(options: &PlanGenerationOptions) -> Self {
        let seed = Seed(options.seed);
        let (nodes, clients) = (options.nodes.max(1), options.clients.max(1));
        let requests = options.requests.max(1) as u64;
        let spread = |time: Duration| time.as_micros().min((TIME_MAX / 2).into()) as u64 / requests;
        let interval = options.time.map_or(REQUEST_INTERVAL, spread);
        let end = interval * requests;
        let request = |number: usize| {
            let node = seed.below(nodes as u64, ("client", number)) as usize;
            let client = node + nodes * seed.below(clients as u64, ("of node", number)) as usize;
            let at = interval * number as u64 + seed.below(interval, ("request", number));
            PlannedRequest { number, client, at }
        };
        let length = end / (2 * options.partitions.max(1) as u64);
        let cut = |number: usize| {
            let from = 2 * length * number as u64 + seed.below(length, ("cut", number));
            let mut part: Vec<usize> = (0..nodes).collect();
            part.sort_by_key(|node| seed.below(u64::MAX, ("side", number, *node)));
            part.truncate(1 + seed.below(nodes as u64 / 2, ("part", number)) as usize);
            part.sort_unstable();
            Partition { from, until: from + length, part }
        };
        let kinds = [
            (OutageKind::Crash, options.crashes),
            (OutageKind::Wipe, options.wipes),
            (OutageKind::Pause, options.pauses),
        ];
        let kinds = kinds.into_iter().flat_map(|(kind, count)| std::iter::repeat_n(kind, count));
        let outage = |(number, kind): (usize, OutageKind)| {
            let from = seed.below(end, ("outage", number));
            let until = from + 1 + seed.below(end / 4, ("outage ends", number));
            let node = seed.below(nodes as u64, ("node", number)) as usize;
            NodeOutage { node, from, until, kind }
        };
        Self {
            workload: options.workload,
            consistency: options.consistency.as_str().into(),
            nodes,
            clients,
            seed: options.seed,
            requests: (0..options.requests).map(request).collect(),
            cuts: (0..options.partitions).map(cut).collect(),
            outages: kinds.enumerate().map(outage).collect(),
            fates: MessageFaults::Drawn(options.loss, options.duplication),
            recovery: default_recovery(),
        }
    }

    /// Checks that the plan's node and client counts, indices and times are in range, since the
    /// plan may come from a file. Returns the consistency model that the plan names.
    ///
    /// # Errors
    ///
    /// Says what is impossible.
    pub fn validate(&self) -> Result<ConsistencyModel, String> {
        let is_request = |one: &PlannedRequest| {
            one.client < self.nodes * self.clients
                && one.at < TIME_MAX
                && u32::try_from(one.number).is_ok()
        };
        let is_outage = |one: &NodeOutage| {
            one.node < self.nodes && one.from < one.until && one.until < TIME_MAX
        };
        let fits = (1..=64).contains(&self.nodes)
            && (1..=64).contains(&self.clients)
            && self.recovery < TIME_MAX
            && self.requests.iter().all(is_request)
            && self.outages.iter().all(is_outage);
        let consistency =
            ConsistencyModel::ALL.into_iter().find(|one| fits && one.as_str() == self.consistency);
        let consistency =
            consistency.ok_or("the run has an impossible node, time or consistency")?;
        // A plan names the default also if no level was asked for.
        if consistency != ConsistencyModel::default() {
            self.workload.admits(consistency)?;
        }
        Ok(consistency)
    }

    /// Returns the number of partitions, outages and explicitly listed message faults.
    #[must_use]
    pub fn faults(&self) -> usize {
        self.cuts.len()
            + self.outages.len()
            + if let MessageFaults::Given(fates) = &self.fates { fates.len() } else { 0 }
    }

    /// Returns whether this plan's requests and faults are a subset of `other`'s. Both must list
    /// their message faults explicitly.
    pub(crate) fn is_subplan_of(&self, other: &Self) -> bool {
        /// Returns whether `part` is a subsequence of `whole`.
        fn is_subsequence<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
            let mut whole = whole.iter();
            part.iter().all(|one| whole.any(|other| other == one))
        }
        let (MessageFaults::Given(fates), MessageFaults::Given(others)) =
            (&self.fates, &other.fates)
        else {
            return false;
        };
        is_subsequence(&self.requests, &other.requests)
            && is_subsequence(&self.cuts, &other.cuts)
            && is_subsequence(&self.outages, &other.outages)
            && is_subsequence(fates, others)
    }

    /// Returns the most severe outage of `node` at time `now`, if any.
    pub(crate) fn outage(&self, node: usize, now: u64) -> Option<&NodeOutage> {
        let is_this = |one: &&NodeOutage| one.node == node && (one.from..one.until).contains(&now);
        self.outages.iter().filter(is_this).max_by_key(|one| (one.kind, one.until))
    }

    /// Returns whether a partition separates two nodes at time `now`.
    pub(crate) fn is_partitioned(&self, from: usize, to: usize, now: u64) -> bool {
        let parts = |cut: &Partition| cut.part.contains(&from) != cut.part.contains(&to);
        self.cuts.iter().any(|cut| (cut.from..cut.until).contains(&now) && parts(cut))
    }
}

/// Decides the delay, loss or duplication of each message, and records the faults injected.
pub(crate) struct MessageDelayAndFaultModel {
    seed: Seed,
    probabilities: (f64, f64),
    scripted: BTreeMap<MessageContentKey, MessageFault>,
    /// The number of times that each distinct message has been sent.
    counts: BTreeMap<MessageContentKey, u64>,
    /// The message losses and duplications injected so far, each with the message affected.
    pub(crate) faults: Vec<(MessageContentKey, MessageFault)>,
}

impl MessageDelayAndFaultModel {
    pub(crate) fn new(plan: &RequestAndFaultPlan) -> Self {
        let (probabilities, scripted) = match &plan.fates {
            MessageFaults::Drawn(loss, twice) => ((*loss, *twice), BTreeMap::new()),
            MessageFaults::Given(fates) => ((0.0, 0.0), fates.iter().cloned().collect()),
        };
        let (seed, counts) = (Seed(plan.seed), BTreeMap::new());
        Self { seed, probabilities, scripted, counts, faults: Vec::new() }
    }

    /// Returns the delay of each delivered copy of a message, in microseconds: none if it is lost,
    /// two if it is duplicated.
    pub(crate) fn delays(&mut self, from: usize, to: usize, body: &Json) -> Vec<u64> {
        let mut says = body.clone();
        drop_message_ids(&mut says);
        let key = MessageContentKey { from, to, says: says.to_string(), before: 0 };
        let count = self.counts.entry(key.clone()).or_default();
        let key = MessageContentKey { before: *count, ..key };
        *count += 1;
        let fault = self.scripted.get(&key).copied().or_else(|| {
            let (loss, twice) = self.probabilities;
            let lost = self.seed.chance(loss, ("lost", &key)).then_some(MessageFault::Lost);
            lost.or_else(|| self.seed.chance(twice, ("twice", &key)).then_some(MessageFault::Twice))
        });
        self.faults.extend(fault.map(|fault| (key.clone(), fault)));
        let delay = |copy: u64| self.seed.delay((&key, copy));
        match fault {
            Some(MessageFault::Lost) => Vec::new(),
            Some(MessageFault::Twice) => vec![delay(0), delay(1)],
            None => vec![delay(0)],
        }
    }
}

/// Removes `msg_id` and `in_reply_to` recursively, because they change whenever an earlier message
/// is removed.
fn drop_message_ids(value: &mut Json) {
    match value {
        Json::Object(fields) => {
            fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
            fields.values_mut().for_each(drop_message_ids);
        }
        Json::Array(all) => all.iter_mut().for_each(drop_message_ids),
        _ => {}
    }
}
