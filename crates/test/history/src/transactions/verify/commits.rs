//! Replays a commit order with its snapshots, and checks every read of every transaction.
//!
//! The time is linear in the size of the history, but for a binary search in each read. Causal
//! consistency has a factor for the width of the causal order.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::transactions::{
    Access, Certificate, Isolation, Level, NONE, Outcome, Precedence, Snapshots, Transactions,
};

/// The state of a key after a commit.
#[derive(Clone, Copy)]
struct Version {
    /// The place of the commit in the order.
    commit: u32,
    /// The value of a register, or the length of a list.
    content: u32,
}

struct Replay<'a> {
    all: &'a Transactions,
    level: Level,
    initial: &'a [u32],
    certificate: &'a Certificate,
    /// For each transaction, its place in the order, or [`NONE`].
    commits: Vec<u32>,
    /// For each key, its versions so far, and the elements of its list.
    versions: Vec<Vec<Version>>,
    lists: Vec<Vec<u32>>,
    /// The keys that the present transaction has read from others, each with the number of versions
    /// in its snapshot.
    reads: Vec<(u32, usize)>,
    visibility: Visibility,
}

/// Checks that a certificate shows that a level is kept. The error is a part of a sentence.
pub(crate) fn certificate(
    all: &Transactions,
    level: Level,
    initial: &[u32],
    certificate: &Certificate,
) -> Result<(), String> {
    let wrong =
        |at: u32, what: &str| format!("the transaction of line {} {what}", all.invocation(at).1);
    let mut commits = vec![NONE; all.len()];
    for (commit, &at) in (0..).zip(&certificate.order) {
        if std::mem::replace(&mut commits[at as usize], commit) != NONE
            || all.outcome(at) == Outcome::Aborted
        {
            return Err(wrong(at, "commits although it has failed, or twice"));
        }
    }
    if let Some(at) = all.places().find(|at| all.is_committed(*at) && commits[*at as usize] == NONE)
    {
        return Err(wrong(at, "is missing"));
    }
    let required = required(all, level.precedence, &commits);
    let (versions, lists) = (vec![Vec::new(); all.keys.len()], vec![Vec::new(); all.keys.len()]);
    let (reads, visibility) = Default::default();
    let mut replay =
        Replay { all, level, initial, certificate, commits, versions, lists, reads, visibility };
    for &at in &certificate.order {
        replay.commit(at, required[at as usize]).map_err(|what| wrong(at, what))?;
    }
    match (level.isolation == Isolation::ReadUncommitted).then(|| replay.dirty_read()).flatten() {
        Some(at) => Err(wrong(at, "reads what was never there")),
        None => Ok(()),
    }
}

/// For each transaction, the length of the shortest prefix of the order with all that precede it.
fn required(all: &Transactions, precedence: Precedence, commits: &[u32]) -> Vec<u32> {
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

impl Replay<'_> {
    /// Runs the next transaction. The first `required` commits must precede it.
    fn commit(&mut self, at: u32, required: u32) -> Result<(), &'static str> {
        let (isolation, commit) = (self.level.isolation, self.commits[at as usize]);
        let (snapshot, of_steps) = match &self.certificate.snapshots {
            Snapshots::Latest => (commit, None),
            Snapshots::Transactions(all) => (all[at as usize], None),
            Snapshots::Steps(all) => (commit, Some(all)),
        };
        let is_too_weak = match isolation {
            Isolation::Serializable => snapshot != commit || of_steps.is_some(),
            _ => isolation >= Isolation::Prefix && of_steps.is_some(),
        };
        if is_too_weak || !(required..=commit).contains(&snapshot) {
            return Err("has a snapshot that the level forbids");
        }
        self.reads.clear();
        for step in self.all.steps(at) {
            let access = &self.all.accesses[step];
            match *access {
                Access::Write { key, value } => {
                    self.write(commit, snapshot, key as usize, value)?
                }
                Access::Unknown { .. } => {}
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
        versions.push(Version { commit, content });
        Ok(())
    }

    fn read(&mut self, commit: u32, snapshot: u32, access: &Access) -> Result<(), &'static str> {
        let (key, has_lists) = (access.key() as usize, self.all.has_lists());
        let versions = &self.versions[key];
        let seen = versions.partition_point(|version| version.commit < snapshot);
        let own = versions.last().filter(|last| last.commit == commit);
        let content = own.or(versions[..seen].last()).map(|version| version.content);
        let is_right = match has_lists {
            true => self.all.found(access) == &self.lists[key][..content.unwrap_or(0) as usize],
            false => self.all.found(access) == [content.unwrap_or(self.initial[key])],
        };
        // A read after an own append shows all earlier versions, so they are in its snapshot.
        if !is_right
            || snapshot > commit
            || has_lists && own.is_some() && seen + 1 != versions.len()
        {
            return Err("reads what its snapshot does not have");
        }
        self.reads.extend((has_lists || own.is_none()).then_some((key as u32, seen)));
        Ok(())
    }

    /// Checks that the present transaction has read no key without a visible write of it.
    fn check_visibility(&mut self, at: u32) -> Result<(), &'static str> {
        let (all, order) = (self.all, &self.certificate.order);
        let mut sources: Vec<u32> = Vec::new();
        for &(key, seen) in &self.reads {
            let shown = if all.has_lists() { 0 } else { seen.saturating_sub(1) };
            sources.extend(self.versions[key as usize][shown..seen].iter().map(|one| one.commit));
        }
        sources.sort_unstable();
        sources.dedup();
        let has_session =
            self.level.precedence > Precedence::None && all.records[at as usize].process != NONE;
        let session = has_session.then_some(all.records[at as usize].process);
        // For each key that was read, the earliest commit that a read of it has not seen.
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

    /// A transaction with a read that not even read uncommitted allows. A register has a value that
    /// was written. A list is a prefix of the final one, with elements among them that never
    /// commit.
    fn dirty_read(&self) -> Option<u32> {
        let all = self.all;
        let mut dirty: FxHashMap<(u32, u32), usize> = FxHashMap::default();
        let mut written: FxHashSet<(u32, u32)> = (0..).zip(self.initial.iter().copied()).collect();
        for (at, access) in
            all.places().flat_map(|at| all.accesses_of(at).iter().map(move |one| (at, one)))
        {
            match *access {
                Access::Write { key, value } if !all.has_lists() => {
                    _ = written.insert((key, value))
                }
                Access::Write { key, value } if self.commits[at as usize] == NONE => {
                    *dirty.entry((key, value)).or_default() += 1
                }
                _ => {}
            }
        }
        let is_right = |access: &Access| match *access {
            Access::Read { key, value } => written.contains(&(key, value)),
            _ => {
                let mut list = self.lists[access.key() as usize].iter().peekable();
                let mut rest: Vec<u32> = all
                    .found(access)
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
        all.places().find(|at| !all.accesses_of(*at).iter().all(is_right))
    }
}

/// What the commits so far have seen. Commits are known by their places in the order.
#[derive(Default)]
struct Visibility {
    /// The latest commit of each session, and the latest that wrote each key.
    sessions: FxHashMap<u32, u32>,
    session_writes: FxHashMap<(u32, u32), u32>,
    /// The commits are covered by chains, in which each sees the one before. For each commit: its
    /// chain, and for each chain the latest commit that it sees or is.
    clocks: Vec<(usize, Vec<Option<u32>>)>,
    tails: Vec<u32>,
    /// For each key and chain, the commits that wrote it.
    writers: FxHashMap<u32, FxHashMap<usize, Vec<u32>>>,
}

impl Visibility {
    /// What a commit sees that sees these.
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
