//! The store as the application of a log.

pub(crate) mod backlog;
mod comparison;
mod forwarded;
mod leases;
mod others;
mod reads;
pub(crate) mod roster;
pub(crate) mod sealed;
mod waiting;
mod writes;

use std::collections::{BTreeMap, VecDeque};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::{LeaseTime, Outcome, Unavailable};
use quorate_kernel::{Process, RecordOf};
use quorate_mvcc::{Quota, Store};
use quorate_problems::{Applied, Call};
use quorate_replication::{Item, Log};
use quorate_runtime::{Application, Backlog, Sealed};
use tokio::sync::oneshot::Sender;

use self::backlog::Queue;
use self::comparison::Comparison;
use self::forwarded::{Forwarded, Forwarding};
use self::leases::Leases;
pub use self::others::Founders;
use self::roster::Roster;
use self::sealed::{CHECKPOINTS, Incoming, Kept, PART_BYTES, PARTS};
use self::waiting::{Held, Reader, Write};
use crate::shared::Shared;
use crate::shared::leadership::Leadership;

/// What the words between stores begin with.
const OLD_CLAIM: u8 = 0;
const LEAD: u8 = 1;
const FORWARD: u8 = 2;
const ANSWER: u8 = 3;
const LEASE: u8 = 4;
const LEASE_TIME: u8 = 5;
const REMOVED: u8 = 6;
const CLAIM: u8 = 7;

/// What the store is asked for.
#[derive(Debug)]
pub enum Ask {
    /// To replicate a command, and say what came of it.
    Propose(Vec<u8>, Sender<Result<Outcome, Unavailable>>),
    /// To say when it has everything that was done before.
    Barrier(Sender<Result<(), Unavailable>>),
    /// How long a lease lives; with `true` it is renewed first.
    Lease(i64, bool, Sender<Option<LeaseTime>>),
    /// It is so late, in this life.
    Tick(Duration),
    /// To let another lead: this one, or whoever comes next.
    HandOver(Option<Process>, Sender<Result<(), Unavailable>>),
    /// To compare a part of the state with that of the others.
    Compare,
}

/// The store, driven by a log.
#[derive(Debug)]
pub struct Kv<L> {
    me: Process,
    n: u16,
    shared: Arc<Shared>,
    /// The number of commands, and entries that do nothing, are applied.
    applied: u64,
    /// The revision of the store.
    revision: i64,
    queue: Queue,
    comparison: Comparison,
    leadership: Leadership,
    /// What the next command of a client of this process is called: no two are the same, not even
    /// in different lives.
    token: u64,
    /// What the first of this life was called.
    life: u64,
    /// Commands of clients of this process that are not applied, as they were given.
    writes: VecDeque<Write>,
    waiting_bytes: usize,
    /// Those that are for the leader to propose, since the last commit.
    forwarding: Forwarding,
    /// The commands that others have sent to it as the leader.
    forwarded: Forwarded,
    /// Reads without an entry, by number; how many were asked for in this life, and whether the
    /// last of them is so new that it is for whoever reads now.
    reads: VecDeque<(u64, Reader)>,
    asked: u64,
    fresh: bool,
    leases: Leases,
    /// How large the store may become, by what this process was told.
    quota: Quota,
    roster: Roster,
    /// The first members, if members may come and go.
    founders: Option<Founders>,
    /// True until the first steps of this life are on the disk.
    boots: bool,
    /// True if others have said that this process is no member any more.
    removed: bool,
    held: Vec<Held>,
    words: VecDeque<(Process, Bytes)>,
    /// When how many are applied the state is to be kept, with the index that it is named by.
    keep: Option<(u64, u64)>,
    /// That state until it is taken, and whether one came from another process since.
    kept: Option<Kept>,
    taken_over: bool,
    /// States that came with messages, by how many commands are in each: not more than there are
    /// processes, of which each may offer one.
    opened: BTreeMap<u64, Store>,
    /// States of which some parts have come, by sender.
    incoming: BTreeMap<Process, Incoming>,
    term: u64,
    /// The leader as of the last commit, and its term.
    leader: Option<Process>,
    led: u64,
    log: PhantomData<fn() -> L>,
}

impl<L: Log> Kv<L> {
    /// An empty store of one process among `n`. The commands of its clients are called by numbers
    /// from `token` on, which no other life of it may use.
    pub fn new(me: Process, n: u16, shared: Arc<Shared>, token: u64) -> Self {
        Self {
            me,
            n,
            shared,
            applied: 0,
            revision: 1,
            queue: Queue::default(),
            comparison: Comparison::new(me, n),
            leadership: Leadership::new(me),
            token,
            life: token,
            writes: VecDeque::new(),
            waiting_bytes: 0,
            forwarding: Forwarding::default(),
            forwarded: Forwarded::default(),
            reads: VecDeque::new(),
            asked: 0,
            fresh: false,
            leases: Leases::numbered_from(token),
            quota: Quota::default(),
            roster: Roster::new(me, n),
            founders: None,
            boots: true,
            removed: false,
            held: Vec::new(),
            words: VecDeque::new(),
            keep: None,
            kept: None,
            taken_over: false,
            opened: BTreeMap::new(),
            incoming: BTreeMap::new(),
            term: 0,
            leader: None,
            led: 0,
            log: PhantomData,
        }
    }

    /// The same, which does so much work between two commits, in the unit of [`Store::work`]. Tests
    /// choose little, so that outputs have to wait.
    #[must_use]
    pub fn with_turns_of(mut self, work: u64) -> Self {
        self.queue.turn_work = work.max(1);
        self
    }

    /// What it shares with those who answer clients.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Takes an output of the protocol, which was handed out in a term, when it is its turn.
    fn take(&mut self, output: Applied<Item>, term: u64) {
        match output {
            Applied::Command { slot, payload, .. } => self.apply_command(slot, payload),
            Applied::Noop { slot } => {
                // A leader begins its term: what an earlier one was forwarded may be lost.
                self.give_up(|write| write.forwarded.is_some_and(|before| before < term));
                self.pass(slot);
            }
            Applied::Members { slot, members } => {
                self.set_members(&members);
                // With 0 it says who the first are.
                if slot > 0 {
                    self.pass(slot);
                }
            }
            Applied::Installed { through, members, .. } => {
                self.installed(through);
                members.iter().for_each(|members| self.set_members(members));
            }
            Applied::Answer { number, .. } => {
                let number = u64::from(number);
                while self.reads.front().is_some_and(|(asked, _)| *asked <= number) {
                    let Some((_, reader)) = self.reads.pop_front() else { break };
                    self.reached(reader, Ok(()));
                }
            }
            Applied::Anew { .. } => self.empty(),
            Applied::Changed { .. } => self.roster.asks = false,
            _ => {}
        }
    }

    /// The next slot of the log is applied.
    fn pass(&mut self, slot: u64) {
        assert_eq!(slot, self.applied + 1, "the log is applied in order, and without a gap");
        self.applied = slot;
        self.passed();
    }
}

impl<L: Log> Application<L> for Kv<L> {
    type Ask = Ask;

    fn ask(&mut self, ask: Ask, _: &L::Stable) -> Option<Call<Item>> {
        match ask {
            Ask::Propose(command, to) => self.propose(&command, to),
            Ask::Barrier(to) => self.barrier(Reader::Client(to)),
            Ask::Lease(id, renew, to) => self.ask_lease((id, renew), to),
            Ask::Tick(now) => self.tick(now),
            Ask::HandOver(chosen, to) => {
                // Whoever is asked stands for election.
                let next = chosen.or_else(|| self.roster.next_voter());
                if let Some(next) = next.filter(|next| *next != self.me)
                    && self.leader == Some(self.me)
                {
                    self.words.push_back((next, Bytes::from_static(&[LEAD])));
                }
                self.held.push(Held::Barrier(to, Ok(())));
                None
            }
            Ask::Compare => {
                self.compare();
                None
            }
        }
    }

    fn apply(&mut self, output: Applied<Item>, state: Option<&L>, _: &L::Stable) {
        self.term = state.map_or(0, |state| u64::from(state.round()));
        // The state that stands for a drop is kept in the same step.
        let is_urgent = matches!(output, Applied::Installed { .. } | Applied::Anew { .. });
        match output {
            // After a crash that is said again, and what was on the disk is right.
            Applied::Anew { .. } if self.boots => return,
            // Without sessions nobody is told.
            Applied::Told { .. }
            | Applied::Leads { .. }
            | Applied::Stored { .. }
            | Applied::Committed { .. } => return,
            Applied::Answer { .. } => self.fresh = false,
            _ => {}
        }
        self.enqueue(output, self.term);
        if is_urgent {
            self.drain(true);
        }
    }

    fn work(&mut self) {
        self.work_off();
    }

    fn backlog(&self) -> Backlog {
        self.queue.backlog()
    }

    fn flush(&mut self) {
        self.drain(true);
    }

    fn is_congested(&self) -> bool {
        self.queue.is_congested()
    }

    fn is_alone(&self) -> bool {
        self.roster.is_alone()
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        self.boots = false;
        self.queue.next_turn();
        self.held.drain(..).for_each(Held::say);
        self.fresh = false;
        let words = self.leader.and_then(|_| self.forwarding.take(FORWARD, self.led, self.life));
        self.words.extend(self.leader.zip(words));
        self.words.extend(self.leases.words(self.leader));
        self.shared.tell_revision(self.revision);
        self.leader = state.leader();
        self.term = state.round().into();
        self.led = self.term;
        self.leadership.sees(self.term, self.leader);
        let bytes = self.shared.store().bytes();
        let mut known = self.shared.lock();
        known.bytes = bytes;
        known.leadership = self.leadership.counts();
        (known.voters, known.learners) = (self.roster.voters, self.roster.learners);
        (known.alive, known.removed) = (self.roster.alive(), self.removed);
        known.term = self.term;
        known.leader = self.leader.map(|leader| leader.0);
        known.commit = state.commit();
        known.last = L::last(stable);
        if self.queue.is_empty() {
            known.applied = known.commit;
        }
        known.commands = self.applied;
        known.commits += 1;
    }

    fn on_message(&mut self, from: Process, words: &[u8]) -> Vec<Call<Item>> {
        self.roster.hears(from);
        match words.split_first() {
            Some((&REMOVED, [])) => self.removed = true,
            // The claims of older programs have another hash.
            Some((&kind @ (CLAIM | OLD_CLAIM), claim)) => {
                if self.has_left(from) {
                    self.words.push_back((from, Bytes::from_static(&[REMOVED])));
                }
                let answer = Comparison::answer(claim, &self.shared.store(), self.applied);
                let answer = answer.filter(|_| kind == CLAIM);
                let words = answer.map(|answer| [&[ANSWER], &answer[..]].concat());
                self.words.extend(words.map(|words| (from, words.into())));
            }
            Some((&ANSWER, answer)) => self.compared(from, answer),
            Some((&LEAD, [])) => return vec![Call::Lead],
            Some((&LEASE, words)) if self.leader == Some(self.me) => {
                let questions = self.leases.questions(from, words);
                return questions.filter_map(|one| self.barrier(Reader::Lease(one))).collect();
            }
            Some((&LEASE_TIME, words)) => self.leases.hears(words),
            Some((&FORWARD, words)) if self.leader == Some(self.me) => {
                let new = self.forwarded.take(from, words, self.led);
                return new.into_iter().map(Call::Write).collect();
            }
            _ => {}
        }
        Vec::new()
    }

    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        self.words.pop_front()
    }

    fn part_bytes(&self) -> usize {
        if self.shared.store().version() < PARTS { usize::MAX } else { PART_BYTES }
    }

    fn load(&mut self, from: Process, part: &[u8]) -> bool {
        let new = || Incoming::new(&self.shared.store());
        self.incoming.entry(from).or_insert_with(new).push(part)
    }

    fn abandon(&mut self, from: Process) {
        self.incoming.remove(&from);
    }

    fn restore(&mut self, state: &[u8], stable: &L::Stable) -> bool {
        let (_, dropped) = L::dropped(stable);
        if state.is_empty() && self.incoming.is_empty() {
            return dropped == 0;
        }
        let Some((index, applied, kept)) = self.read(self.me, state) else { return false };
        self.kept = Some(Kept::new(&kept, index, applied));
        self.begin_with(applied, kept);
        applied >= dropped
    }

    fn drops(&self, record: &RecordOf<L>) -> bool {
        L::drops(record)
    }

    fn dropped(&mut self, stable: &L::Stable) {
        let (index, slots) = L::dropped(stable);
        (self.keep, self.kept) = (Some((slots, index)), None);
        if self.applied == slots {
            self.seal();
        }
    }

    fn take_sealed(&mut self) -> Option<Box<dyn Sealed>> {
        self.taken_over = false;
        Some(Box::new(self.kept.take()?))
    }

    /// Programs that take part in older versions cannot read a log that went on.
    fn replaces_log(&self, is_due: bool) -> bool {
        self.taken_over || is_due && self.shared.store().version() < CHECKPOINTS
    }

    fn needs_snapshot(&self, message: &L::Message) -> bool {
        L::carries(message).is_some()
    }

    fn gives_state(&self) -> bool {
        !self.comparison.found().1
    }

    fn open(&mut self, from: Process, message: &L::Message, state: Bytes) -> bool {
        let Some((index, applied, state)) = self.read(from, &state) else { return false };
        if L::carries(message) != Some((index, applied)) {
            return false;
        }
        self.opened.insert(applied, state);
        if self.opened.len() > usize::from(self.n) {
            self.opened.pop_first();
        }
        true
    }
}
