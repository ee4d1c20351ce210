//! All that decides a run: what clients ask, and what goes wrong.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use quorate_history::Promise;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::draw::Seed;
use crate::workload::Workload;

/// The number of requests, and the rates of faults.
#[derive(Clone, PartialEq, Debug)]
pub struct Options {
    /// The workload of the clients.
    pub workload: Workload,
    /// The consistency that a store promises.
    pub consistency: Promise,
    /// The time over which requests and faults are spread; 2 ms a request if there is none.
    pub time: Option<Duration>,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of clients of each node. With more than one, requests overlap inside a node.
    pub clients: usize,
    /// The number of requests.
    pub requests: usize,
    /// The seed of all draws.
    pub seed: u64,
    /// The part of the messages between nodes that is lost, from 0 to 1.
    pub loss: f64,
    /// The part of the messages between nodes that arrives twice.
    pub twice: f64,
    /// The number of times that the network is cut in two parts.
    pub cuts: usize,
    /// The number of times that a node crashes, and starts again with what it had on its disk.
    pub crashes: usize,
    /// The number of times that a node crashes, and starts again with an empty disk.
    pub wipes: usize,
    /// The number of times that a node stops for a while, and does not know it.
    pub pauses: usize,
}

/// The fate of a message between two nodes, if it is not delivered as usual.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// It is lost.
    Lost,
    /// It arrives twice.
    Twice,
}

/// A message between two nodes. It keeps its name if other requests are left out, so that a fault
/// stays with its message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Sent {
    /// The sender.
    pub from: usize,
    /// The receiver.
    pub to: usize,
    /// The text, without the numbers of messages.
    pub says: String,
    /// The number of messages before it that were the same.
    pub before: u64,
}

impl fmt::Display for Sent {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, says, .. } = self;
        write!(out, "n{from} to n{to}: {says}")
    }
}

/// A time during which no message passes between two parts of the network.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cut {
    /// From when on, in microseconds of virtual time.
    pub from: u64,
    /// Until when.
    pub until: u64,
    /// The nodes of one of the parts.
    pub part: Vec<usize>,
}

/// A time during which a node does nothing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Outage {
    /// The node.
    pub node: usize,
    /// From when on, in microseconds of virtual time.
    pub from: u64,
    /// Until when.
    pub until: u64,
    /// The kind.
    pub kind: OutageKind,
}

/// The kind of an outage, the mildest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutageKind {
    /// The node stops, and goes on afterwards with all messages that came.
    Pause,
    /// The node loses its memory, and keeps its files.
    Crash,
    /// The node loses its memory and its files.
    Wipe,
}

/// A request of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Request {
    /// Its number: what is asked is drawn with that.
    pub number: usize,
    /// The client. Client k asks node k mod n.
    pub client: usize,
    /// The earliest time, in microseconds of virtual time.
    pub at: u64,
}

/// The faults of messages.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fates {
    /// They are drawn, with these chances that a message is lost and that it arrives twice.
    Drawn(f64, f64),
    /// They are these.
    Given(Vec<(Sent, Fate)>),
}

/// All that decides a run, beside the nodes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// The requests of the clients.
    pub workload: Workload,
    /// The name of the consistency that a store promises.
    pub consistency: String,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of clients of each node.
    pub clients: usize,
    /// The seed of delays and of what is asked.
    pub seed: u64,
    /// The requests, in the order of their times.
    pub requests: Vec<Request>,
    /// The times during which the network is cut.
    pub cuts: Vec<Cut>,
    /// The times during which nodes do nothing.
    pub outages: Vec<Outage>,
    /// The faults of messages.
    pub fates: Fates,
}

/// The mean time between two requests, in microseconds of virtual time.
const PACE: u64 = 2_000;

/// The latest time of a plan, in microseconds: twelve days.
const TIME_MAX: u64 = 1 << 40;

impl Plan {
    /// Draws a plan.
    #[must_use]
    pub fn new(options: &Options) -> Self {
        let seed = Seed(options.seed);
        let (nodes, clients) = (options.nodes.max(1), options.clients.max(1));
        let requests = options.requests.max(1) as u64;
        let spread = |time: Duration| time.as_micros().min((TIME_MAX / 2).into()) as u64 / requests;
        let pace = options.time.map_or(PACE, spread);
        let end = pace * requests;
        let request = |number: usize| {
            let node = seed.below(nodes as u64, ("client", number)) as usize;
            let client = node + nodes * seed.below(clients as u64, ("of node", number)) as usize;
            let at = pace * number as u64 + seed.below(pace, ("request", number));
            Request { number, client, at }
        };
        let length = end / (2 * options.cuts.max(1) as u64);
        let cut = |number: usize| {
            let from = 2 * length * number as u64 + seed.below(length, ("cut", number));
            let mut part: Vec<usize> = (0..nodes).collect();
            part.sort_by_key(|node| seed.below(u64::MAX, ("side", number, *node)));
            part.truncate(1 + seed.below(nodes as u64 / 2, ("part", number)) as usize);
            part.sort_unstable();
            Cut { from, until: from + length, part }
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
            Outage { node, from, until, kind }
        };
        Self {
            workload: options.workload,
            consistency: options.consistency.word().into(),
            nodes,
            clients,
            seed: options.seed,
            requests: (0..options.requests).map(request).collect(),
            cuts: (0..options.cuts).map(cut).collect(),
            outages: kinds.enumerate().map(outage).collect(),
            fates: Fates::Drawn(options.loss, options.twice),
        }
    }

    /// Checks a plan, which may come from a file, and returns its consistency.
    pub(crate) fn validate(&self) -> Result<Promise, String> {
        let is_request = |one: &Request| {
            one.client < self.nodes * self.clients
                && one.at < TIME_MAX
                && u32::try_from(one.number).is_ok()
        };
        let is_outage =
            |one: &Outage| one.node < self.nodes && one.from < one.until && one.until < TIME_MAX;
        let fits = (1..=64).contains(&self.nodes)
            && (1..=64).contains(&self.clients)
            && self.requests.iter().all(is_request)
            && self.outages.iter().all(is_outage);
        let promise = Promise::ALL.into_iter().find(|one| fits && one.word() == self.consistency);
        promise.ok_or_else(|| "the run has an impossible node, time or consistency".into())
    }

    /// The number of faults, if they are all given.
    #[must_use]
    pub fn faults(&self) -> usize {
        self.cuts.len()
            + self.outages.len()
            + if let Fates::Given(fates) = &self.fates { fates.len() } else { 0 }
    }

    /// True if it has no request and no fault that the other plan lacks.
    pub(crate) fn is_part_of(&self, other: &Self) -> bool {
        /// True if a list is another one with some items left out.
        fn is_within<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
            let mut whole = whole.iter();
            part.iter().all(|one| whole.any(|other| other == one))
        }
        let (Fates::Given(fates), Fates::Given(others)) = (&self.fates, &other.fates) else {
            return false;
        };
        is_within(&self.requests, &other.requests)
            && is_within(&self.cuts, &other.cuts)
            && is_within(&self.outages, &other.outages)
            && is_within(fates, others)
    }

    /// The outage of a node that there is now.
    pub(crate) fn outage(&self, node: usize, now: u64) -> Option<&Outage> {
        let is_this = |one: &&Outage| one.node == node && (one.from..one.until).contains(&now);
        self.outages.iter().filter(is_this).max_by_key(|one| (one.kind, one.until))
    }

    /// True if no message passes between two nodes now.
    pub(crate) fn is_cut(&self, from: usize, to: usize, now: u64) -> bool {
        let parts = |cut: &Cut| cut.part.contains(&from) != cut.part.contains(&to);
        self.cuts.iter().any(|cut| (cut.from..cut.until).contains(&now) && parts(cut))
    }
}

/// Decides what becomes of messages, and remembers what went wrong.
pub(crate) struct Links {
    seed: Seed,
    drawn: (f64, f64),
    given: BTreeMap<Sent, Fate>,
    /// The number of messages that were the same, for each that was sent.
    counts: BTreeMap<Sent, u64>,
    /// The faults that there were.
    pub(crate) faults: Vec<(Sent, Fate)>,
}

impl Links {
    pub(crate) fn new(plan: &Plan) -> Self {
        let (drawn, given) = match &plan.fates {
            Fates::Drawn(loss, twice) => ((*loss, *twice), BTreeMap::new()),
            Fates::Given(fates) => ((0.0, 0.0), fates.iter().cloned().collect()),
        };
        let (seed, counts) = (Seed(plan.seed), BTreeMap::new());
        Self { seed, drawn, given, counts, faults: Vec::new() }
    }

    /// After how many microseconds a message arrives: never, once or twice.
    pub(crate) fn delays(&mut self, from: usize, to: usize, body: &Json) -> Vec<u64> {
        let mut says = body.clone();
        drop_numbers(&mut says);
        let sent = Sent { from, to, says: says.to_string(), before: 0 };
        let count = self.counts.entry(sent.clone()).or_default();
        let sent = Sent { before: *count, ..sent };
        *count += 1;
        let fate = self.given.get(&sent).copied().or_else(|| {
            let (loss, twice) = self.drawn;
            let lost = self.seed.chance(loss, ("lost", &sent)).then_some(Fate::Lost);
            lost.or_else(|| self.seed.chance(twice, ("twice", &sent)).then_some(Fate::Twice))
        });
        self.faults.extend(fate.map(|fate| (sent.clone(), fate)));
        let delay = |copy: u64| self.seed.delay((&sent, copy));
        match fate {
            Some(Fate::Lost) => Vec::new(),
            Some(Fate::Twice) => vec![delay(0), delay(1)],
            None => vec![delay(0)],
        }
    }
}

/// Removes the numbers of messages, also of those that a message passes on. They change whenever
/// an earlier message is left out.
fn drop_numbers(value: &mut Json) {
    match value {
        Json::Object(fields) => {
            fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
            fields.values_mut().for_each(drop_numbers);
        }
        Json::Array(all) => all.iter_mut().for_each(drop_numbers),
        _ => {}
    }
}
