//! The store as the application of a log, and whoever looks over its shoulder.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::rc::Rc;

use bytes::Bytes;
use quorate_kernel::{InputOf, OutputOf, Process, RecordOf};
use quorate_mvcc::Command;
use quorate_problems::Applied;
use quorate_replication::Item;
use quorate_runtime::{Application, Backlog, Sealed};
use quorate_server::{Ask, Kv};

use super::{Stormy, Tally};

/// A command with who proposed it and its number; none for what does nothing.
type Line = Option<(Process, u32, Item)>;

/// What is so for all processes and lives.
#[derive(Default)]
pub(crate) struct Truth {
    slots: BTreeMap<u64, Line>,
    /// The revision and the hash of the store after so many commands.
    states: BTreeMap<u64, (i64, u32)>,
    /// Leases that have ended for want of time, and nobody has looked at that.
    pub(crate) ended: Vec<i64>,
    /// What was found wrong first.
    pub(crate) wrong: Option<String>,
    pub(crate) tally: Tally,
}

impl Truth {
    fn line(&mut self, me: Process, slot: u64, line: Line) {
        let before = match self.slots.entry(slot) {
            Entry::Vacant(place) => {
                place.insert(line);
                return;
            }
            Entry::Occupied(before) => before.into_mut(),
        };
        if *before != line {
            let said = |line: &Line| line.as_ref().map(|(client, number, _)| (*client, *number));
            let text = format!(
                "{me} applies {:?} in slot {slot}, and another applied {:?}",
                said(&line),
                said(before)
            );
            self.wrong.get_or_insert(text);
        }
    }

    /// The state of a process after so many commands: the same as that of any other.
    pub(crate) fn state(&mut self, me: Process, slot: u64, state: (i64, u32)) {
        self.tally.compared += 1;
        let before = *self.states.entry(slot).or_insert(state);
        if before != state {
            let text = format!(
                "after {slot} commands {me} has revision and hash {state:?}, another had {before:?}"
            );
            self.wrong.get_or_insert(text);
        }
    }
}

/// The store, watched.
pub(crate) struct Watched<L> {
    me: Process,
    inner: Kv<L>,
    truth: Rc<RefCell<Truth>>,
    /// The number of commands, and entries that do nothing, are applied.
    slot: u64,
    /// What was applied and may not be on the disk: the only voter of a group applies at once.
    open: Vec<(u64, Line)>,
    /// True if it has booted: what it takes over from then on was not on its disk.
    pub(crate) booted: bool,
    /// True if what is heard is a state of a leader.
    pub(crate) installs: bool,
}

impl<L: Stormy> Watched<L> {
    pub(crate) fn new(me: Process, inner: Kv<L>, truth: Rc<RefCell<Truth>>) -> Self {
        Self { me, inner, truth, slot: 0, open: Vec::new(), booted: false, installs: false }
    }

    /// The number of commands, and entries that do nothing, are applied.
    pub(crate) fn slot(&self) -> u64 {
        self.slot
    }

    fn next(&mut self, slot: u64, line: Line) {
        let mut truth = self.truth.borrow_mut();
        if slot != self.slot + 1 {
            let text = format!("{} applies slot {slot} right after {}", self.me, self.slot);
            truth.wrong.get_or_insert(text);
        }
        self.slot = slot;
        self.open.push((slot, line));
    }

    fn installed(&mut self, through: u64) {
        if self.slot < through && self.booted {
            let tally = &mut self.truth.borrow_mut().tally;
            *(if self.installs { &mut tally.installed } else { &mut tally.brought }) += 1;
        }
        self.slot = self.slot.max(through);
    }
}

impl<L: Stormy> Application<L> for Watched<L> {
    type Ask = Ask;

    fn ask(&mut self, ask: Ask, stable: &L::Stable) -> Option<InputOf<L>> {
        self.inner.ask(ask, stable)
    }

    fn apply(&mut self, output: OutputOf<L>, state: Option<&L>, stable: &L::Stable) {
        match &output {
            Applied::Command { slot, client, number, payload } => {
                self.next(*slot, Some((*client, *number, payload.clone())));
            }
            // That says who the first members are.
            Applied::Members { slot: 0, .. } => {}
            Applied::Noop { slot } | Applied::Members { slot, .. } => self.next(*slot, None),
            // The process is taken up anew, with an empty log.
            Applied::Anew { .. } => self.slot = 0,
            Applied::Installed { through, .. } => self.installed(*through),
            _ => {}
        }
        let expires = match &output {
            Applied::Command { payload, .. } => {
                payload.parts().and_then(|(.., command)| match Command::decode(command) {
                    Ok(Command::Expire { ids, .. }) => Some(ids),
                    _ => None,
                })
            }
            _ => None,
        };
        let shared = self.inner.shared().clone();
        let there = |id: &i64| shared.store().lease(*id).is_some();
        let (is_expiry, ids) = (expires.is_some(), expires.into_iter().flatten());
        if is_expiry {
            self.inner.flush();
        }
        let before: Vec<i64> = ids.filter(there).collect();
        self.inner.apply(output, state, stable);
        if is_expiry {
            self.inner.flush();
        }
        let ended = before.into_iter().filter(|id| !there(id));
        self.truth.borrow_mut().ended.extend(ended);
    }

    fn work(&mut self) {
        self.inner.work();
    }

    fn backlog(&self) -> Backlog {
        self.inner.backlog()
    }

    fn flush(&mut self) {
        self.inner.flush();
    }

    /// A state has a few kilobytes here, so any size but the largest makes it go in parts.
    fn part_bytes(&self) -> usize {
        let has_parts = self.inner.part_bytes() < usize::MAX && self.me.0.is_multiple_of(2);
        if has_parts { 1 } else { self.inner.part_bytes() }
    }

    fn load(&mut self, from: Process, part: &[u8]) -> bool {
        self.inner.load(from, part)
    }

    fn abandon(&mut self, from: Process) {
        self.inner.abandon(from);
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        for (slot, line) in self.open.drain(..) {
            self.truth.borrow_mut().line(self.me, slot, line);
        }
        self.inner.on_durable(state, stable);
    }

    fn on_message(&mut self, from: Process, words: &[u8]) -> Vec<InputOf<L>> {
        self.inner.on_message(from, words)
    }

    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        self.inner.poll_message()
    }

    fn restore(&mut self, state: &[u8], stable: &L::Stable) -> bool {
        self.inner.restore(state, stable)
    }

    fn drops(&self, record: &RecordOf<L>) -> bool {
        self.inner.drops(record)
    }

    fn dropped(&mut self, stable: &L::Stable) {
        self.truth.borrow_mut().tally.checkpoints += 1;
        self.inner.dropped(stable);
    }

    fn take_sealed(&mut self) -> Option<Box<dyn Sealed>> {
        self.inner.take_sealed()
    }

    fn replaces_log(&self, is_due: bool) -> bool {
        self.inner.replaces_log(is_due)
    }

    fn needs_snapshot(&self, message: &L::Message) -> bool {
        self.inner.needs_snapshot(message)
    }

    fn open(&mut self, from: Process, message: &L::Message, state: Bytes) -> bool {
        self.installs = L::is_install(message);
        self.inner.open(from, message, state)
    }
}
