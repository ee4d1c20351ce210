//! The store as the application of a log.

mod comparison;
mod forwarded;
mod leases;
mod others;
mod reads;
pub(crate) mod roster;
pub(crate) mod sealed;
pub(crate) mod seen;
mod waiting;

use std::collections::{BTreeMap, VecDeque};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Process, RecordOf};
use quorate_log::{Item, Log};
use quorate_problems::{Applied, Call};
use quorate_runtime::{Application, Note, Sealed};
use quorate_service::{LeaseTime, Outcome, Unavailable};
use quorate_store::{Command, Quota, Store};
use tokio::sync::oneshot::Sender;

use self::comparison::Comparison;
use self::forwarded::{Forwarded, Forwarding};
use self::leases::Leases;
pub use self::others::Founders;
use self::roster::Roster;
use self::sealed::{CHECKPOINTS, Kept};
use self::seen::called;
use self::waiting::{Held, Reader, Waiting, Write};
use crate::shared::Shared;
use crate::shared::leadership::Leadership;

/// The number of bytes of commands of this process may wait until they are applied.
const WAITING_BYTES: usize = 64 << 20;
/// What a command takes besides its bytes, about.
const WRITE_BYTES: usize = 128;
/// What the words between stores begin with.
const CLAIM: u8 = 0;
const LEAD: u8 = 1;
const FORWARD: u8 = 2;
const ANSWER: u8 = 3;
const LEASE: u8 = 4;
const LEASE_TIME: u8 = 5;
const REMOVED: u8 = 6;

/// What the store is asked for.
#[derive(Debug)]
pub enum Ask {
    /// To replicate a command, and say what came of it.
    Propose(Vec<u8>, Sender<Result<Outcome, Unavailable>>),
    /// The same, for the call of this number, which a trace is to tell.
    Call(u64, Vec<u8>, Sender<Result<Outcome, Unavailable>>),
    /// To have a trace tell something.
    Note(Note),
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
    notes: VecDeque<Note>,
    /// When how many are applied the state is to be kept, with the index that it is named by.
    keep: Option<(u64, u64)>,
    /// That state until it is taken, and whether one came from another process since.
    kept: Option<Kept>,
    taken_over: bool,
    /// States that came with messages, by how many commands are in each: not more than there are
    /// processes, of which each may offer one.
    opened: BTreeMap<u64, Store>,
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
            leases: Leases::default(),
            quota: Quota::default(),
            roster: Roster::new(me, n),
            founders: None,
            boots: true,
            removed: false,
            held: Vec::new(),
            words: VecDeque::new(),
            notes: VecDeque::new(),
            keep: None,
            kept: None,
            taken_over: false,
            opened: BTreeMap::new(),
            term: 0,
            leader: None,
            led: 0,
            log: PhantomData,
        }
    }

    /// What it shares with those who answer clients.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// A command goes into the log: by way of the leader, who proposes it as its own. So nothing
    /// of it is stored here before it is there. Who knows of no other leader proposes it; so does
    /// one that would not miss a leader that is gone if it had nothing of its own to propose.
    fn write(&mut self, command: &[u8], waiting: Waiting) -> Option<Call<Item>> {
        let token = self.token;
        self.token = token.wrapping_add(1);
        let item = Item::titled(self.me, token, command);
        let bytes = item.0.len() + WRITE_BYTES;
        self.waiting_bytes += bytes;
        let forwarded =
            self.leader.filter(|leader| L::READS && *leader != self.me).map(|_| self.led);
        self.writes.push_back(Write { token, bytes, forwarded, waiting });
        if forwarded.is_none() {
            return Some(Call::Write(item));
        }
        self.forwarding.push(&item);
        None
    }

    fn propose(
        &mut self,
        command: &[u8],
        to: Sender<Result<Outcome, Unavailable>>,
    ) -> Option<Call<Item>> {
        if self.shared.known().corrupt {
            let _ = to.send(Err(Unavailable::Corrupt));
            return None;
        }
        if self.waiting_bytes > WAITING_BYTES {
            let _ = to.send(Err(Unavailable::TooManyRequests));
            return None;
        }
        self.write(command, Waiting::Outcome(to))
    }

    /// A command of the log: what came of it goes to whoever waits, if a client of this process
    /// gave it.
    fn apply(&mut self, slot: u64, item: &Item) {
        self.applied = slot;
        let Some((origin, token, command)) = item.parts() else { return self.passed() };
        let title = item.0.len() - command.len();
        let answer = match Command::decode_within(&item.0, title) {
            Ok(command) => {
                let mut store = self.shared.store_mut();
                let answer = store.apply(&command);
                self.leases.applied(&command, &answer, &store, self.led);
                self.revision = store.revision();
                Some(Outcome { answer, revision: self.revision, term: self.term })
            }
            Err(_) => None,
        };
        if origin == self.me {
            self.answer(token, answer);
        }
        self.passed();
    }

    /// What came of a command. One that was given before, and was not applied before, was lost on
    /// its way, or is after it in the log: what comes of it is not known.
    fn answer(&mut self, token: u64, mut outcome: Option<Outcome>) {
        let first = self.writes.front().map_or(token, |write| write.token);
        // One of an earlier life is before all of this one, or far after them.
        let many = token.wrapping_sub(first);
        if many >= self.token.wrapping_sub(first) {
            return;
        }
        while self.writes.front().is_some_and(|one| one.token.wrapping_sub(first) <= many) {
            let Some(write) = self.writes.pop_front() else { return };
            let known = if write.token == token { outcome.take() } else { None };
            // Whoever gave a later command had everything before: so a read does.
            self.let_go(write, known, true);
        }
    }

    fn let_go(&mut self, write: Write, outcome: Option<Outcome>, passed: bool) {
        self.waiting_bytes -= write.bytes;
        let unknown = Unavailable::TimedOut;
        match write.waiting {
            Waiting::Outcome(to) => self.held.push(Held::Outcome(to, outcome.ok_or(unknown))),
            Waiting::Barrier(reader) => self.reached(reader, passed.then_some(()).ok_or(unknown)),
        }
    }

    /// What was given before something happened may never come, or was passed over: nobody waits
    /// for it any more.
    fn give_up(&mut self, which: impl Fn(&Write) -> bool) {
        let (gone, kept) = std::mem::take(&mut self.writes).into_iter().partition(which);
        self.writes = kept;
        let gone: VecDeque<Write> = gone;
        gone.into_iter().for_each(|write| self.let_go(write, None, false));
    }
}

impl<L: Log> Application<L> for Kv<L> {
    type Ask = Ask;

    fn ask(&mut self, ask: Ask, _: &L::Stable) -> Option<Call<Item>> {
        match ask {
            Ask::Propose(command, to) => self.propose(&command, to),
            Ask::Call(number, command, to) => {
                let token = self.token;
                let input = self.propose(&command, to);
                // What is refused at once has no name.
                let taken = self.token != token;
                let item = taken.then(|| Item::titled(self.me, token, &command));
                self.notes.push_back(called(number, &command, item));
                input
            }
            Ask::Note(note) => {
                self.notes.push_back(note);
                None
            }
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

    fn note(&mut self) -> Option<Note> {
        self.notes.pop_front()
    }

    fn apply(&mut self, output: Applied<Item>, state: Option<&L>, _: &L::Stable) {
        self.term = state.map_or(0, |state| u64::from(state.round()));
        match output {
            Applied::Command { slot, payload, .. } => self.apply(slot, &payload),
            Applied::Noop { slot } => {
                // A leader begins its term: what an earlier one was forwarded may be lost.
                let term = self.term;
                self.give_up(|write| write.forwarded.is_some_and(|before| before < term));
                self.applied = slot;
                self.passed();
            }
            Applied::Members { slot, members } => {
                self.set_members(&members);
                // With 0 it says who the first are.
                if slot > 0 {
                    self.applied = slot;
                    self.passed();
                }
            }
            Applied::Installed { through, members, .. } => {
                self.installed(through);
                members.iter().for_each(|members| self.set_members(members));
            }
            Applied::Answer { number, .. } => {
                self.fresh = false;
                let number = u64::from(number);
                while self.reads.front().is_some_and(|(asked, _)| *asked <= number) {
                    let Some((_, reader)) = self.reads.pop_front() else { break };
                    self.reached(reader, Ok(()));
                }
            }
            // After a crash that is said again, and what was on the disk is right.
            Applied::Anew { .. } if self.boots => {}
            Applied::Anew { .. } => self.empty(),
            // Without sessions nobody is told.
            Applied::Told { .. }
            | Applied::Leads { .. }
            | Applied::Stored { .. }
            | Applied::Committed { .. } => {}
            Applied::Changed { .. } => self.roster.asks = false,
        }
    }

    fn is_alone(&self) -> bool {
        self.roster.is_alone()
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        self.boots = false;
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
        known.commands = self.applied;
        known.commits += 1;
    }

    fn on_message(&mut self, from: Process, words: &[u8]) -> Vec<Call<Item>> {
        self.roster.hears(from);
        match words.split_first() {
            Some((&REMOVED, [])) => self.removed = true,
            Some((&CLAIM, claim)) => {
                if self.has_left(from) {
                    self.words.push_back((from, Bytes::from_static(&[REMOVED])));
                }
                let answer = Comparison::answer(claim, &self.shared.store(), self.applied);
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

    fn restore(&mut self, state: &[u8]) -> bool {
        if state.is_empty() {
            return true;
        }
        let Some((index, applied, kept)) = self.read(state) else { return false };
        self.kept = Some(Kept::new(&kept, index, applied));
        self.begin_with(applied, kept);
        true
    }

    fn drops(&self, record: &RecordOf<L>) -> bool {
        L::drops(record)
    }

    fn dropped(&mut self, stable: &L::Stable) {
        let (index, slots) = L::dropped(stable);
        self.keep = Some((slots, index));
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

    fn open(&mut self, message: &L::Message, state: Bytes) -> bool {
        let Some((index, applied, state)) = self.read(&state) else { return false };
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
