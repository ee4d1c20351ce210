//! Verifies a certificate of an isolation level (a commit order with snapshots) by replaying the
//! commits and checking every read against its snapshot.
//!
//! The time is linear in the size of the history, apart from a binary search per read. Causal
//! consistency adds a factor of the width of the causal order.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::transactions::{
    InternedMicroOp, Isolation, IsolationCertificate, IsolationLevel, NONE, Precedence,
    TransactionOutcome, Transactions, VisibleCommits,
};

/// The state of a key after a commit.
#[derive(Clone, Copy)]
struct CommittedVersion {
    /// The index, in the commit order, of the transaction that installed this version.
    commit: u32,
    /// The content of the key in this version: the interned value of a register, or the length of a
    /// list.
    content: u32,
}

struct CommitReplay<'a> {
    all: &'a Transactions,
    level: IsolationLevel,
    initial: &'a [u32],
    certificate: &'a IsolationCertificate,
    /// For each transaction, its index in the commit order, or [`NONE`].
    commits: Vec<u32>,
    /// The versions of each key committed so far. `lists` holds the elements of each list.
    versions: Vec<Vec<CommittedVersion>>,
    lists: Vec<Vec<u32>>,
    /// The keys that the current transaction has read from other transactions, each with the number
    /// of its versions in the snapshot.
    reads: Vec<(u32, usize)>,
    visibility: VisibilityTracker,
}

/// Verifies that `certificate`, a commit order with snapshots, proves that the transactions satisfy
/// the isolation level `level`. The error is a clause for use in a longer message.
pub(crate) fn verify_certificate(
    all: &Transactions,
    level: IsolationLevel,
    initial: &[u32],
    certificate: &IsolationCertificate,
) -> Result<(), String> {
    let error = |at: u32, problem: &str| {
        format!("the transaction of line {} {problem}", all.invocation(at).1)
    };
    check_shape(all, level, certificate)?;
    let mut commits = vec![NONE; all.len()];
    for (commit, &at) in (0..).zip(&certificate.order) {
        if std::mem::replace(&mut commits[at as usize], commit) != NONE
            || all.outcome(at) == TransactionOutcome::Aborted
        {
            return Err(error(at, "commits although it has failed, or twice"));
        }
    }
    if let Some(at) =
        all.indices().find(|at| all.is_committed(*at) && commits[*at as usize] == NONE)
    {
        return Err(error(at, "is missing"));
    }
    let required = required_prefixes(all, level.precedence, &commits);
    let (versions, lists) = (vec![Vec::new(); all.keys.len()], vec![Vec::new(); all.keys.len()]);
    let (reads, visibility) = Default::default();
    let mut replay = CommitReplay {
        all,
        level,
        initial,
        certificate,
        commits,
        versions,
        lists,
        reads,
        visibility,
    };
    for &at in &certificate.order {
        replay.commit(at, required[at as usize]).map_err(|problem| error(at, problem))?;
    }
    match (level.isolation == Isolation::ReadUncommitted)
        .then(|| replay.find_impossible_read())
        .flatten()
    {
        Some(at) => Err(error(at, "reads a state that never existed")),
        None => Ok(()),
    }
}

/// Checks that the certificate is about these transactions, and of a kind that can prove `level`.
fn check_shape(
    all: &Transactions,
    level: IsolationLevel,
    certificate: &IsolationCertificate,
) -> Result<(), &'static str> {
    let needs_one_snapshot = level.isolation >= Isolation::Prefix
        || level.isolation >= Isolation::ReadAtomic && level.precedence == Precedence::RealTime;
    match &certificate.snapshots {
        _ if certificate.order.iter().any(|at| *at as usize >= all.len()) => {
            Err("a transaction commits that is not in the history")
        }
        VisibleCommits::Transactions(each) if each.len() != all.len() => {
            Err("there is not one snapshot for each transaction")
        }
        VisibleCommits::Steps(_) if needs_one_snapshot => {
            Err("each step has a snapshot of its own, which the level forbids")
        }
        VisibleCommits::Steps(each) if each.len() != all.accesses.len() => {
            Err("there is not one snapshot for each step")
        }
        _ => Ok(()),
    }
}

/// Returns, for each transaction, the length of the shortest prefix of the commit order that
/// contains all its predecessors in session order or real time, as `precedence` selects.
fn required_prefixes(all: &Transactions, precedence: Precedence, commits: &[u32]) -> Vec<u32> {
    let committed = || all.records.iter().zip(commits).filter(|(one, _)| one.returned != NONE);
    match precedence {
        Precedence::None => vec![0; all.len()],
        Precedence::Session => {
            let mut latest: FxHashMap<u32, u32> = FxHashMap::default();
            let mut required = Vec::with_capacity(all.len());
            for (one, commit) in all.records.iter().zip(commits) {
                let latest = latest.entry(one.process).or_default();
                required.push(*latest);
                if one.returned != NONE && one.process != NONE {
                    *latest = (commit + 1).max(*latest);
                }
            }
            required
        }
        Precedence::RealTime => {
            let events = committed().map(|(one, _)| one.returned as usize).max().unwrap_or(0);
            let mut before = vec![0; events + 2];
            for (one, commit) in committed() {
                let next = &mut before[one.returned as usize + 1];
                *next = (commit + 1).max(*next);
            }
            (1..before.len())
                .for_each(|event| before[event] = before[event].max(before[event - 1]));
            all.records.iter().map(|one| before[(one.invoked as usize).min(events + 1)]).collect()
        }
    }
}

impl CommitReplay<'_> {
    /// Replays transaction `at` as the next commit. Its snapshot must include the first `required`
    /// commits.
    fn commit(&mut self, at: u32, required: u32) -> Result<(), &'static str> {
        let (isolation, commit) = (self.level.isolation, self.commits[at as usize]);
        let (snapshot, of_steps) = match &self.certificate.snapshots {
            VisibleCommits::Latest => (commit, None),
            VisibleCommits::Transactions(all) => (all[at as usize], None),
            VisibleCommits::Steps(all) => (commit, Some(all)),
        };
        let is_too_weak = isolation == Isolation::Serializable && snapshot != commit;
        if is_too_weak || !(required..=commit).contains(&snapshot) {
            return Err("has a snapshot that the level forbids");
        }
        self.reads.clear();
        for step in self.all.steps(at) {
            let access = &self.all.accesses[step];
            match *access {
                InternedMicroOp::Write { key, value } => {
                    self.write(commit, snapshot, key as usize, value)?
                }
                InternedMicroOp::UnknownRead { .. } => {}
                _ if isolation == Isolation::ReadUncommitted => {}
                _ => self.read(commit, of_steps.map_or(snapshot, |all| all[step]), access)?,
            }
        }
        match of_steps.is_some() && isolation >= Isolation::ReadAtomic {
            true => self.check_visibility(at),
            false => Ok(()),
        }
    }

    fn write(
        &mut self,
        commit: u32,
        snapshot: u32,
        key: usize,
        value: u32,
    ) -> Result<(), &'static str> {
        let versions = &mut self.versions[key];
        versions.pop_if(|last| last.commit == commit);
        if self.level.isolation >= Isolation::Snapshot
            && versions.last().is_some_and(|last| last.commit >= snapshot)
        {
            return Err("overwrites a version that it has not seen");
        }
        self.lists[key].extend(self.all.has_lists().then_some(value));
        let content = if self.all.has_lists() { self.lists[key].len() as u32 } else { value };
        versions.push(CommittedVersion { commit, content });
        Ok(())
    }

    fn read(
        &mut self,
        commit: u32,
        snapshot: u32,
        access: &InternedMicroOp,
    ) -> Result<(), &'static str> {
        let (key, has_lists) = (access.key() as usize, self.all.has_lists());
        let versions = &self.versions[key];
        let seen = versions.partition_point(|version| version.commit < snapshot);
        let own = versions.last().filter(|last| last.commit == commit);
        let content = own.or(versions[..seen].last()).map(|version| version.content);
        let is_right = match has_lists {
            true => {
                self.all.read_result(access) == &self.lists[key][..content.unwrap_or(0) as usize]
            }
            false => self.all.read_result(access) == [content.unwrap_or(self.initial[key])],
        };
        // A read after the transaction's own append reveals all earlier versions, so they must be
        // in its snapshot.
        if !is_right
            || snapshot > commit
            || has_lists && own.is_some() && seen + 1 != versions.len()
        {
            return Err("reads a value that is not in its snapshot");
        }
        self.reads.extend((has_lists || own.is_none()).then_some((key as u32, seen)));
        Ok(())
    }

    /// Checks that no read of the current transaction misses a write that is visible to it.
    fn check_visibility(&mut self, at: u32) -> Result<(), &'static str> {
        let (all, order) = (self.all, &self.certificate.order);
        let mut sources: Vec<u32> = Vec::new();
        for &(key, seen) in &self.reads {
            let first_visible = if all.has_lists() { 0 } else { seen.saturating_sub(1) };
            sources.extend(
                self.versions[key as usize][first_visible..seen].iter().map(|one| one.commit),
            );
        }
        sources.sort_unstable();
        sources.dedup();
        let has_session =
            self.level.precedence > Precedence::None && all.records[at as usize].process != NONE;
        let session = has_session.then_some(all.records[at as usize].process);
        // For each key read, the earliest commit of it that a read did not observe.
        let mut unseen: FxHashMap<u32, u32> = FxHashMap::default();
        for &(key, seen) in &self.reads {
            let next = self.versions[key as usize].get(seen).map_or(NONE, |version| version.commit);
            unseen.entry(key).and_modify(|first| *first = next.min(*first)).or_insert(next);
        }
        let is_missed =
            |key: u32, commit: u32| unseen.get(&key).is_some_and(|first| commit >= *first);
        let writes =
            |at: u32| all.accesses_of(at).iter().filter(|one| one.is_write()).map(|one| one.key());
        let (commit, visibility) = (self.commits[at as usize], &mut self.visibility);
        let misses = if self.level.isolation == Isolation::Causal {
            let previous = session.and_then(|session| visibility.sessions.get(&session).copied());
            let clock = visibility.clock(sources.into_iter().chain(previous));
            let misses = unseen.keys().any(|key| {
                visibility.latest_writer(*key, &clock).is_some_and(|commit| is_missed(*key, commit))
            });
            visibility.add(clock, previous, commit, writes(at));
            misses
        } else {
            let of_session =
                |key: &u32| Some((*key, *visibility.session_writes.get(&(session?, *key))?));
            sources
                .iter()
                .any(|source| writes(order[*source as usize]).any(|key| is_missed(key, *source)))
                || unseen.keys().filter_map(of_session).any(|(key, commit)| is_missed(key, commit))
        };
        if let Some(session) = session.filter(|_| all.is_committed(at)) {
            visibility.sessions.insert(session, commit);
            visibility.session_writes.extend(writes(at).map(|key| ((session, key), commit)));
        }
        if misses { Err("misses a write that is visible to it") } else { Ok(()) }
    }

    /// Returns a transaction with a read that even read uncommitted forbids. A register read must
    /// return a written value. A list read must be a prefix of the final list, possibly interleaved
    /// with elements that never commit.
    fn find_impossible_read(&self) -> Option<u32> {
        let all = self.all;
        let mut dirty: FxHashMap<(u32, u32), usize> = FxHashMap::default();
        let mut written: FxHashSet<(u32, u32)> = (0..).zip(self.initial.iter().copied()).collect();
        for (at, access) in
            all.indices().flat_map(|at| all.accesses_of(at).iter().map(move |one| (at, one)))
        {
            match *access {
                InternedMicroOp::Write { key, value } if !all.has_lists() => {
                    _ = written.insert((key, value))
                }
                InternedMicroOp::Write { key, value } if self.commits[at as usize] == NONE => {
                    *dirty.entry((key, value)).or_default() += 1
                }
                _ => {}
            }
        }
        let is_right = |access: &InternedMicroOp| match *access {
            InternedMicroOp::Read { key, value } => written.contains(&(key, value)),
            _ => {
                let mut list = self.lists[access.key() as usize].iter().peekable();
                let mut rest: Vec<u32> = all
                    .read_result(access)
                    .iter()
                    .filter(|one| list.next_if_eq(one).is_none())
                    .copied()
                    .collect();
                rest.sort_unstable();
                let is_dirty =
                    |same: &[u32]| dirty.get(&(access.key(), same[0])) >= Some(&same.len());
                rest.chunk_by(u32::eq).all(is_dirty)
            }
        };
        all.indices().find(|at| !all.accesses_of(*at).iter().all(is_right))
    }
}

/// The visibility relation among the commits replayed so far, which are identified by their index
/// in the commit order.
#[derive(Default)]
struct VisibilityTracker {
    /// The commit-order index of the latest committed transaction of each client session.
    /// `session_writes` holds that of the session's latest write to each key.
    sessions: FxHashMap<u32, u32>,
    session_writes: FxHashMap<(u32, u32), u32>,
    /// The commits are partitioned into chains in which each sees its predecessor. For each commit,
    /// this holds its chain and its vector clock: the latest commit of each chain that it sees,
    /// including itself.
    clocks: Vec<(usize, Vec<Option<u32>>)>,
    tails: Vec<u32>,
    /// For each key and each chain of causally ordered transactions, the commit-order indices of
    /// those in the chain that wrote the key.
    writers: FxHashMap<u32, FxHashMap<usize, Vec<u32>>>,
}

impl VisibilityTracker {
    /// Returns the vector clock of a commit that sees the commits `seen`: the join of their clocks.
    fn clock(&self, seen: impl Iterator<Item = u32>) -> Vec<Option<u32>> {
        let mut clock = vec![None; self.tails.len()];
        for (_, other) in seen.map(|commit| &self.clocks[commit as usize]) {
            clock.iter_mut().zip(other).for_each(|(own, other)| *own = *other.max(own));
        }
        clock
    }

    fn latest_writer(&self, key: u32, clock: &[Option<u32>]) -> Option<u32> {
        let latest = |(chain, commits): (&usize, &Vec<u32>)| {
            commits[..commits.partition_point(|commit| Some(*commit) <= clock[*chain])]
                .last()
                .copied()
        };
        self.writers.get(&key)?.iter().filter_map(latest).max()
    }

    fn add(
        &mut self,
        mut clock: Vec<Option<u32>>,
        previous: Option<u32>,
        commit: u32,
        keys: impl Iterator<Item = u32>,
    ) {
        let is_seen = |chain: &usize| clock[*chain] == Some(self.tails[*chain]);
        let own = previous.map(|commit| self.clocks[commit as usize].0).filter(is_seen);
        let oldest = || (0..clock.len()).filter(is_seen).min_by_key(|chain| self.tails[*chain]);
        let chain = own.or_else(oldest).unwrap_or(clock.len());
        if chain == clock.len() {
            clock.push(None);
            self.tails.push(commit);
        }
        (clock[chain], self.tails[chain]) = (Some(commit), commit);
        self.clocks.push((chain, clock));
        keys.for_each(|key| {
            self.writers.entry(key).or_default().entry(chain).or_default().push(commit)
        });
    }
}
