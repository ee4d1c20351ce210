//! A level as constraints on the order of events, and the certificate that an order gives.
//!
//! Each transaction has a node for its commit. Under snapshot isolation and prefix consistency it
//! has another for its snapshot (Adya's start-ordered graph; Huang and others, "PolySI", VLDB
//! 2023). A version lasts from its commit until its last read. Two versions of a key never last at
//! once: those are the choices that are left to the solver.

use rustc_hash::FxHashMap;

use super::graph::Graph;
use super::solver::{Interval, Solved, solve};
use super::versions::Versions;
use super::{Certificate, Isolation, Level, NONE, Precedence, Snapshots, Transactions};
use crate::search::{Limits, Spent};

/// The reason why there is no certificate.
pub(super) enum Unsolved {
    /// The level is violated, and these transactions have a part in that.
    Violated(Vec<u32>),
    Stopped(Spent),
}

/// The constraints of one level on one history.
pub(super) struct Constraints<'a> {
    pub(super) all: &'a Transactions,
    pub(super) versions: &'a Versions,
    pub(super) level: Level,
    pub(super) graph: Graph,
    /// For each transaction, the one before it in its session, or [`NONE`].
    pub(super) previous: Vec<u32>,
    /// The node of a transaction's commit is its place. That of its snapshot is so much further.
    snapshot_offset: u32,
    intervals: Vec<Interval>,
}

/// Versions of one key that follow each other directly (Tan and others, "Cobra", OSDI 2020).
struct Chain {
    /// The writers of the first and of the last version. The initial version has none.
    first: Option<u32>,
    last: Option<u32>,
    /// The node after which the last version is not read any more.
    end: Option<u32>,
}

/// Finds an order in which a history keeps a level.
pub(super) fn order(
    all: &Transactions,
    versions: &Versions,
    level: Level,
    limits: Limits,
) -> Result<Certificate, Unsolved> {
    let mut constraints = Constraints::new(all, versions, level);
    match level.precedence {
        Precedence::None => {}
        Precedence::Session => constraints.add_sessions(),
        Precedence::RealTime => constraints.add_real_time(),
    }
    for key in 0..all.keys.len() as u32 {
        constraints.add_dependencies(key);
        if level.isolation >= Isolation::Prefix {
            constraints.add_anti_dependencies(key);
        }
    }
    match level.isolation {
        Isolation::ReadAtomic => constraints.add_atomic_visibility()?,
        Isolation::Causal => constraints.add_causal_visibility(limits)?,
        _ => {}
    }
    let Constraints { graph, intervals, .. } = &constraints;
    let successors = graph.successors();
    let sorted = graph.sort(&successors).map_err(Unsolved::Violated)?;
    match solve(&successors, sorted, intervals, limits) {
        Solved::Order(nodes) => Ok(constraints.certificate(&nodes)),
        Solved::Conflict(nodes) => {
            let owners = nodes.into_iter().map(|node| graph.owners[node as usize]);
            Err(Unsolved::Violated(owners.filter(|owner| *owner != NONE).collect()))
        }
        Solved::Stopped(spent) => Err(Unsolved::Stopped(spent)),
    }
}

impl<'a> Constraints<'a> {
    fn new(all: &'a Transactions, versions: &'a Versions, level: Level) -> Self {
        let mut graph = Graph::default();
        for (at, one) in all.places().zip(&all.records) {
            let time = if one.returned == NONE { NONE } else { one.invoked.midpoint(one.returned) };
            graph.add_node(at, time);
        }
        // A transaction without an answer most likely took effect just before it was first read.
        for key in 0..all.keys.len() as u32 {
            for (reader, version) in versions.reads(all, key) {
                if let Some(writer) =
                    versions.writer(key, version).filter(|at| !all.is_committed(*at))
                {
                    graph.times[writer as usize] =
                        graph.times[writer as usize].min(graph.times[reader as usize]);
                }
            }
        }
        for (time, one) in graph.times.iter_mut().zip(&all.records).filter(|one| *one.0 == NONE) {
            *time = one.invoked;
        }
        let is_split = matches!(level.isolation, Isolation::Prefix | Isolation::Snapshot);
        for at in all.places().filter(|_| is_split) {
            let snapshot = graph.add_node(at, graph.times[at as usize]);
            graph.add_edge(snapshot, at);
        }
        let snapshot_offset = if is_split { all.len() as u32 } else { 0 };
        let (previous, intervals) = Default::default();
        Self { all, versions, level, graph, previous, snapshot_offset, intervals }
    }

    /// The node at which a transaction reads.
    fn snapshot(&self, at: u32) -> u32 {
        at + self.snapshot_offset
    }

    /// The node of a transaction that must come after the commit of the version that it replaces.
    fn overwrite(&self, at: u32) -> u32 {
        if self.level.isolation == Isolation::Snapshot { self.snapshot(at) } else { at }
    }

    fn add_sessions(&mut self) {
        let mut latest: FxHashMap<u32, u32> = FxHashMap::default();
        for (at, one) in self.all.places().zip(&self.all.records) {
            let previous = latest.get(&one.process).copied();
            if let Some(previous) = previous {
                self.graph.add_edge(previous, self.snapshot(at));
            }
            self.previous.push(previous.unwrap_or(NONE));
            if one.process != NONE && self.all.is_committed(at) {
                latest.insert(one.process, at);
            }
        }
    }

    /// Adds a path from each transaction to those that began after its answer. It leads through
    /// nodes that stand for moments, so that the number of edges is linear.
    fn add_real_time(&mut self) {
        let records = self.all.places().zip(&self.all.records);
        let mut answers: Vec<(u32, u32)> =
            records.clone().map(|(at, one)| (one.returned, at)).collect();
        answers.sort_by_key(|(returned, _)| *returned);
        let (mut answers, mut now) = (&answers[..], None);
        for (at, one) in records {
            let over = answers.iter().take_while(|(returned, _)| *returned < one.invoked).count();
            if over > 0 {
                let moment = self.graph.add_node(NONE, 0);
                for from in answers[..over].iter().map(|(_, at)| *at).chain(now.replace(moment)) {
                    self.graph.add_edge(from, moment);
                }
                answers = &answers[over..];
            }
            if let Some(now) = now {
                self.graph.add_edge(now, self.snapshot(at));
            }
        }
    }

    /// Adds the write-read dependencies of a key, and the write-write ones that its lists show.
    fn add_dependencies(&mut self, key: u32) {
        let versions = self.versions;
        let (writers, ordered) =
            (versions.writers.of(key), versions.ordered[key as usize] as usize);
        for (index, &later) in writers.iter().enumerate() {
            if index.min(ordered) > 0 && versions.took_effect[later as usize] {
                self.graph.add_edge(writers[index.min(ordered) - 1], self.overwrite(later));
            }
        }
        for (reader, version) in versions.reads(self.all, key) {
            if let Some(writer) = versions.writer(key, version) {
                self.graph.add_edge(writer, self.snapshot(reader));
            }
        }
    }

    /// For each version of a key, the one that is known to follow it directly, or [`NONE`].
    fn successors(&self, key: u32) -> Vec<u32> {
        let versions = self.versions;
        let ordered = versions.ordered[key as usize];
        let mut next: Vec<u32> = (1..=ordered).collect();
        next.resize(versions.writers.of(key).len() + 1, NONE);
        // No update is lost: who reads a key and writes it makes the next version.
        let transactions = versions.steps.of(key).chunk_by(|one, next| one.0 == next.0);
        for steps in transactions.filter(|_| self.level.isolation >= Isolation::Snapshot) {
            let version = |is_write: bool| {
                let steps = steps.iter().map(|(_, step)| *step as usize);
                let steps = steps.filter(|step| self.all.accesses[*step].is_write() == is_write);
                steps.map(|step| versions.of_step[step]).find(|version| *version != NONE)
            };
            if let (Some(read), Some(written)) = (version(false), version(true))
                && read >= ordered
                && written > ordered
            {
                next[read as usize] = written;
            }
        }
        next
    }

    /// Puts each read of a key before the next version. Returns the chains, the initial one first.
    fn chains(&mut self, key: u32) -> Vec<Chain> {
        let (versions, next) = (self.versions, self.successors(key));
        let writer = |version: u32| versions.writer(key, version);
        let mut ends = vec![None; next.len()];
        for (reader, version) in versions.reads(self.all, key) {
            let to = match next[version as usize] {
                NONE => *ends[version as usize].get_or_insert_with(|| self.graph.add_node(NONE, 0)),
                next => writer(next).expect("the initial version follows none"),
            };
            if to != reader {
                self.graph.add_edge(self.snapshot(reader), to);
            }
        }
        let took_effect =
            |version| writer(version).is_none_or(|at| versions.took_effect[at as usize]);
        let mut is_first: Vec<bool> = (0..next.len() as u32).map(took_effect).collect();
        next.iter().filter(|next| **next != NONE).for_each(|next| is_first[*next as usize] = false);
        let chain = |first: u32| {
            let mut last = first;
            while next[last as usize] != NONE {
                last = next[last as usize];
            }
            Chain {
                first: writer(first),
                last: writer(last),
                end: ends[last as usize].or(writer(last)),
            }
        };
        (0..next.len() as u32).filter(|version| is_first[*version as usize]).map(chain).collect()
    }

    /// Adds the read-write dependencies of a key, and the intervals that must not overlap.
    fn add_anti_dependencies(&mut self, key: u32) {
        let chains = self.chains(key);
        let (initial, others) = (&chains[0], &chains[1..]);
        let is_read = others.iter().any(|chain| chain.end != chain.first);
        for chain in others {
            let (Some(first), Some(last), Some(end)) = (chain.first, chain.last, chain.end) else {
                continue;
            };
            if let Some(before) = initial.end {
                self.graph.add_edge(before, first);
            }
            if let Some(before) = initial.last {
                self.graph.add_edge(before, self.overwrite(first));
            }
            if others.len() > 1 && is_read {
                self.intervals.push(Interval { resource: 2 * key, start: first, end });
            }
            // Two writers of a key never run at once.
            if others.len() > 1 && self.level.isolation == Isolation::Snapshot {
                let start = self.snapshot(first);
                self.intervals.push(Interval { resource: 2 * key + 1, start, end: last });
            }
        }
    }

    /// The certificate that an order of all nodes stands for.
    fn certificate(&self, nodes: &[u32]) -> Certificate {
        let (all, versions) = (self.all, self.versions);
        let mut order = Vec::with_capacity(all.len());
        // For each transaction, the number of commits up to its own, and before its snapshot.
        let (mut commits, mut snapshots) =
            (vec![0; all.len()], vec![0; self.snapshot_offset as usize]);
        for node in nodes.iter().map(|node| *node as usize) {
            if node < all.len() && versions.took_effect[node] {
                order.push(node as u32);
                commits[node] = order.len() as u32;
            } else if let Some(at) = node.checked_sub(all.len()).filter(|at| *at < snapshots.len())
            {
                snapshots[at] = order.len() as u32;
            }
        }
        let of_step = |(access, version): (&super::Access, &u32)| {
            let is_read = !access.is_write() && *version != NONE;
            let writer = is_read.then(|| versions.writer(access.key(), *version)).flatten();
            writer.map_or(0, |writer| commits[writer as usize])
        };
        let snapshots = match self.level.isolation {
            Isolation::Serializable => Snapshots::Latest,
            Isolation::Snapshot | Isolation::Prefix => Snapshots::Transactions(snapshots),
            _ => {
                Snapshots::Steps(all.accesses.iter().zip(&versions.of_step).map(of_step).collect())
            }
        };
        Certificate { order, snapshots }
    }
}
