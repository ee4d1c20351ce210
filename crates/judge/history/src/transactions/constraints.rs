//! Encodes an isolation level as ordering constraints on commits and snapshots, and turns a
//! solution into a certificate.
//!
//! Each transaction has a commit node. Under snapshot isolation and prefix consistency it also has
//! a snapshot node (Adya's start-ordered graph; Huang et al., "PolySI", VLDB 2023). A version is
//! live from its commit to its last read. Two versions of a key are never live at once, and the
//! solver chooses which comes first.

use rustc_hash::FxHashMap;

use super::precedence_graph::PrecedenceGraph;
use super::version_order_solver::{ExclusiveInterval, VersionOrderOutcome, solve};
use super::versions::InferredKeyVersions;
use super::{
    Isolation, IsolationCertificate, IsolationLevel, NONE, Precedence, Transactions, VisibleCommits,
};
use crate::limits::{Limits, StopReason};

/// The reason why no valid commit order was found.
pub(super) enum CommitOrderFailure {
    /// The isolation level is violated, and the transactions with these indices are involved.
    Violated(Vec<u32>),
    Stopped(StopReason),
}

/// The ordering constraints that an isolation level imposes on a history.
pub(super) struct CommitOrderConstraints<'a> {
    pub(super) all: &'a Transactions,
    pub(super) versions: &'a InferredKeyVersions,
    pub(super) level: IsolationLevel,
    pub(super) graph: PrecedenceGraph,
    /// For each transaction, its latest committed predecessor in session order, or [`NONE`]. Empty
    /// unless the level's precedence is session order.
    pub(super) previous: Vec<u32>,
    /// The offset from a transaction's commit node to its snapshot node; 0 if the level has no
    /// separate snapshot nodes. The number of a commit node is the transaction's history index.
    snapshot_offset: u32,
    intervals: Vec<ExclusiveInterval>,
}

/// A run of versions of one key that are known to be consecutive (Tan et al., "Cobra", OSDI 2020).
struct VersionChain {
    /// The transaction that wrote the first version of the run, or `None` for the initial version.
    /// `last` wrote the last one.
    first: Option<u32>,
    last: Option<u32>,
    /// The precedence graph's node that follows all reads of the last version in this run. If that
    /// version is never read, it is the commit of its writer, or `None` for the initial version.
    end: Option<u32>,
}

/// Searches for a commit order under which the history satisfies `level`.
pub(super) fn find_commit_order(
    all: &Transactions,
    versions: &InferredKeyVersions,
    level: IsolationLevel,
    limits: Limits,
) -> Result<IsolationCertificate, CommitOrderFailure> {
    let mut constraints = CommitOrderConstraints::new(all, versions, level);
    match level.precedence {
        Precedence::None => {}
        Precedence::Session => constraints.add_sessions(),
        Precedence::RealTime => constraints.add_real_time(),
    }
    for key in 0..all.keys.len() as u32 {
        if let Some(why) = limits.reached_at(key as usize) {
            return Err(CommitOrderFailure::Stopped(why));
        }
        constraints.add_dependencies(key);
        if level.isolation >= Isolation::Prefix {
            constraints.add_anti_dependencies(key);
        }
    }
    match level.isolation {
        Isolation::ReadAtomic => constraints.add_atomic_visibility(limits)?,
        Isolation::Causal => constraints.add_causal_visibility(limits)?,
        _ => {}
    }
    if let Some(why) = limits.reached() {
        return Err(CommitOrderFailure::Stopped(why));
    }

    let CommitOrderConstraints { graph, intervals, .. } = &constraints;
    let successors = graph.successors();
    let sorted = graph.sort(&successors).map_err(CommitOrderFailure::Violated)?;
    match solve(&successors, sorted, intervals, limits) {
        VersionOrderOutcome::Order(nodes) => Ok(constraints.certificate(&nodes)),
        VersionOrderOutcome::Conflict(nodes) => {
            let owners = nodes.into_iter().map(|node| graph.owners[node as usize]);
            Err(CommitOrderFailure::Violated(owners.filter(|owner| *owner != NONE).collect()))
        }
        VersionOrderOutcome::Stopped(stop_reason) => Err(CommitOrderFailure::Stopped(stop_reason)),
    }
}

impl<'a> CommitOrderConstraints<'a> {
    fn new(
        all: &'a Transactions,
        versions: &'a InferredKeyVersions,
        level: IsolationLevel,
    ) -> Self {
        let mut graph = PrecedenceGraph::default();
        for (at, one) in all.indices().zip(&all.records) {
            let time = if one.returned == NONE { NONE } else { one.invoked.midpoint(one.returned) };
            graph.add_node(at, time);
        }
        // As a hint, place an indeterminate transaction just before its first reader.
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
        // A reader that comes as early as it can keeps no version alive for longer than it must.
        for at in all.indices().filter(|at| !all.accesses_of(*at).iter().any(|one| one.is_write()))
        {
            graph.times[at as usize] = 0;
        }
        let is_split = matches!(level.isolation, Isolation::Prefix | Isolation::Snapshot);
        for at in all.indices().filter(|_| is_split) {
            let snapshot = graph.add_node(at, graph.times[at as usize]);
            graph.add_edge(snapshot, at);
        }
        let snapshot_offset = if is_split { all.len() as u32 } else { 0 };
        let (previous, intervals) = Default::default();
        Self { all, versions, level, graph, previous, snapshot_offset, intervals }
    }

    /// Returns the precedence graph's node that stands for transaction `at` taking its snapshot.
    fn snapshot_node(&self, at: u32) -> u32 {
        at + self.snapshot_offset
    }

    /// Returns the node of transaction `at` that must follow the commit of the version it
    /// overwrites.
    fn overwrite_node(&self, at: u32) -> u32 {
        if self.level.isolation == Isolation::Snapshot { self.snapshot_node(at) } else { at }
    }

    fn add_sessions(&mut self) {
        let mut latest: FxHashMap<u32, u32> = FxHashMap::default();
        for (at, one) in self.all.indices().zip(&self.all.records) {
            let previous = latest.get(&one.process).copied();
            if let Some(previous) = previous {
                self.graph.add_edge(previous, self.snapshot_node(at));
            }
            self.previous.push(previous.unwrap_or(NONE));
            if one.process != NONE && self.all.is_committed(at) {
                latest.insert(one.process, at);
            }
        }
    }

    /// Adds real-time precedence: a path from each transaction to those invoked after its
    /// completion. Auxiliary nodes for points in time keep the number of edges linear.
    fn add_real_time(&mut self) {
        let records = self.all.indices().zip(&self.all.records);
        let mut completions: Vec<(u32, u32)> =
            records.clone().map(|(at, one)| (one.returned, at)).collect();
        completions.sort_by_key(|(returned, _)| *returned);
        let (mut completions, mut now) = (&completions[..], None);
        for (at, one) in records {
            let completed =
                completions.iter().take_while(|(returned, _)| *returned < one.invoked).count();
            if completed > 0 {
                let moment = self.graph.add_node(NONE, 0);
                for from in
                    completions[..completed].iter().map(|(_, at)| *at).chain(now.replace(moment))
                {
                    self.graph.add_edge(from, moment);
                }
                completions = &completions[completed..];
            }
            if let Some(now) = now {
                self.graph.add_edge(now, self.snapshot_node(at));
            }
        }
    }

    /// Adds the write-read dependencies of a key, and the write-write dependencies that its list
    /// reads reveal.
    fn add_dependencies(&mut self, key: u32) {
        let versions = self.versions;
        let (writers, ordered) =
            (versions.writers.of(key), versions.ordered[key as usize] as usize);
        for (index, &later) in writers.iter().enumerate() {
            if index.min(ordered) > 0 && versions.took_effect[later as usize] {
                self.graph.add_edge(writers[index.min(ordered) - 1], self.overwrite_node(later));
            }
        }
        for (reader, version) in versions.reads(self.all, key) {
            if let Some(writer) = versions.writer(key, version) {
                self.graph.add_edge(writer, self.snapshot_node(reader));
            }
        }
    }

    /// Returns, for each version of a key, its known direct successor, or [`NONE`].
    fn next_versions(&self, key: u32) -> Vec<u32> {
        let versions = self.versions;
        let ordered = versions.ordered[key as usize];
        let mut next: Vec<u32> = (1..=ordered).collect();
        next.resize(versions.writers.of(key).len() + 1, NONE);
        // Without lost updates, a transaction that reads and writes a key installs the next
        // version.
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

    /// Orders each read of a key before the next version. Returns the version chains, starting with
    /// that of the initial version.
    fn chains(&mut self, key: u32) -> Vec<VersionChain> {
        let (versions, next) = (self.versions, self.next_versions(key));
        let writer = |version: u32| versions.writer(key, version);
        let mut ends = vec![None; next.len()];
        for (reader, version) in versions.reads(self.all, key) {
            let to = match next[version as usize] {
                NONE => *ends[version as usize].get_or_insert_with(|| self.graph.add_node(NONE, 0)),
                next => writer(next).expect("the initial version follows none"),
            };
            if to != reader {
                self.graph.add_edge(self.snapshot_node(reader), to);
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
            VersionChain {
                first: writer(first),
                last: writer(last),
                end: ends[last as usize].or(writer(last)),
            }
        };
        (0..next.len() as u32).filter(|version| is_first[*version as usize]).map(chain).collect()
    }

    /// Adds the read-write dependencies of a key to the precedence graph, and the lifetimes of its
    /// versions as intervals that must not overlap.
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
                self.graph.add_edge(before, self.overwrite_node(first));
            }
            if others.len() > 1 && is_read {
                self.intervals.push(ExclusiveInterval { resource: 2 * key, start: first, end });
            }
            // Under snapshot isolation, two writers of a key are never concurrent.
            if others.len() > 1 && self.level.isolation == Isolation::Snapshot {
                let start = self.snapshot_node(first);
                self.intervals.push(ExclusiveInterval { resource: 2 * key + 1, start, end: last });
            }
        }
    }

    /// Converts a topological order of the precedence graph into a certificate of isolation: a
    /// commit order and the snapshots.
    fn certificate(&self, nodes: &[u32]) -> IsolationCertificate {
        let (all, versions) = (self.all, self.versions);
        let mut order = Vec::with_capacity(all.len());
        // For each transaction, the number of commits up to and including its own, and the number
        // before its snapshot.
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
        let of_step = |(access, version): (&super::InternedMicroOp, &u32)| {
            let is_read = !access.is_write() && *version != NONE;
            let writer = is_read.then(|| versions.writer(access.key(), *version)).flatten();
            writer.map_or(0, |writer| commits[writer as usize])
        };
        let snapshots = match self.level.isolation {
            Isolation::Serializable => VisibleCommits::Latest,
            Isolation::Snapshot | Isolation::Prefix => VisibleCommits::Transactions(snapshots),
            _ => VisibleCommits::Steps(
                all.accesses.iter().zip(&versions.of_step).map(of_step).collect(),
            ),
        };
        IsolationCertificate { order, snapshots }
    }
}
