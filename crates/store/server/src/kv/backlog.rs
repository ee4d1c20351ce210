//! The outputs of the protocol that are not applied yet (decision 0043).
//!
//! Between two commits, only a bounded amount of work is done on the thread that runs consensus.
//! The rest waits here. A command that is long by itself is applied by another thread to a copy of
//! the store, which then takes the store's place.

use std::collections::VecDeque;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use quorate_etcd_api::Outcome;
use quorate_mvcc::{Command, Done, Error, LONG_WORK, Store};
use quorate_problems::Applied;
use quorate_replication::{Item, Log};
use quorate_runtime::Backlog;

use super::Kv;

/// The work between two commits, in the unit of [`Store::work`]: about 8 ms.
const TURN_WORK: u64 = 8 * LONG_WORK;
/// The number of steps of garbage collection in a commit, and the work of commands that adds one.
const COLLECTIONS: u64 = 4;
const WORK_PER_COLLECTION: u64 = 64 << 10;
/// The bytes that may wait before the log takes nothing more from its leader.
const CONGESTED_BYTES: usize = 256 << 20;
/// The steps of garbage collection, and the bytes of a backlog, after which memory is given back.
const MANY_COLLECTIONS: u64 = 64;
const MANY_BYTES: usize = 32 << 20;
/// The time from which on a long command is logged.
const SLOW: Duration = Duration::from_millis(500);

/// The name of the threads that apply long commands.
pub(crate) const APPLY_THREAD: &str = "apply";

/// A long command that another thread applies.
#[derive(Debug)]
struct Job {
    slot: u64,
    item: Item,
    thread: JoinHandle<(Store, Command, Result<Done, Error>)>,
}

/// The outputs that wait, and the work that was done since the last commit.
#[derive(Debug)]
pub(super) struct Queue {
    /// Each with the term in which it was handed out.
    outputs: VecDeque<(Applied<Item>, u64)>,
    /// The bytes of their commands, and the most since there were none.
    bytes: usize,
    peak_bytes: usize,
    job: Option<Job>,
    work: u64,
    pub(super) turn_work: u64,
    /// The number of steps of garbage collection since there was no garbage.
    collections: u64,
    has_garbage: bool,
}

impl Default for Queue {
    fn default() -> Self {
        let (outputs, bytes, peak_bytes, job, work, collections, has_garbage) = Default::default();
        let turn_work = TURN_WORK;
        Self { outputs, bytes, peak_bytes, job, work, turn_work, collections, has_garbage }
    }
}

fn bytes(output: &Applied<Item>) -> usize {
    let command = if let Applied::Command { payload, .. } = output { payload.0.len() } else { 0 };
    size_of_val(output) + command
}

impl Queue {
    /// True if every output is applied.
    pub(super) fn is_empty(&self) -> bool {
        self.outputs.is_empty() && self.job.is_none()
    }

    pub(super) fn backlog(&self) -> Backlog {
        match self.job {
            Some(_) => Backlog::Blocked,
            None if self.outputs.is_empty() && !self.has_garbage => Backlog::Empty,
            None => Backlog::Ready,
        }
    }

    pub(super) fn is_congested(&self) -> bool {
        self.bytes > CONGESTED_BYTES
    }

    /// A commit has ended, so that the next turn begins.
    pub(super) fn next_turn(&mut self) {
        self.work = 0;
    }
}

impl<L: Log> Kv<L> {
    /// Applies an output after all before it: now, if the turn has room for that.
    pub(super) fn enqueue(&mut self, output: Applied<Item>, term: u64) {
        self.queue.bytes += bytes(&output);
        self.queue.peak_bytes = self.queue.peak_bytes.max(self.queue.bytes);
        self.queue.outputs.push_back((output, term));
        self.drain(false);
    }

    /// Applies outputs while the turn has room; with `all`, until none is left.
    pub(super) fn drain(&mut self, all: bool) {
        loop {
            if let Some(job) = self.queue.job.take_if(|job| all || job.thread.is_finished()) {
                let ended = job.thread.join().unwrap_or_else(|why| std::panic::resume_unwind(why));
                let (store, command, answer) = ended;
                self.shared.replace(store);
                self.applied_command(job.slot, &job.item, Some((&command, answer)));
            }
            let may = self.queue.job.is_none() && (all || self.queue.work < self.queue.turn_work);
            let Some((output, term)) = may.then(|| self.queue.outputs.pop_front()).flatten() else {
                return;
            };
            self.queue.bytes -= bytes(&output);
            self.queue.work += bytes(&output) as u64;
            self.take(output, term);
        }
    }

    /// Goes on with the outputs, and collects some garbage.
    pub(super) fn work_off(&mut self) {
        self.drain(false);
        let queue = &mut self.queue;
        if queue.job.is_some() {
            return;
        }
        queue.has_garbage = self.shared.store().has_garbage();
        for _ in 0..COLLECTIONS + queue.work / WORK_PER_COLLECTION {
            if !queue.has_garbage {
                break;
            }
            queue.has_garbage = self.shared.change(Store::collect_garbage);
            queue.collections += 1;
        }
        if queue.backlog() == Backlog::Empty {
            let (collections, bytes) = (&mut queue.collections, &mut queue.peak_bytes);
            let freed = (std::mem::take(collections), std::mem::take(bytes));
            if freed.0 > MANY_COLLECTIONS || freed.1 > MANY_BYTES {
                queue.outputs.shrink_to_fit();
                self.shared.has_freed_memory();
            }
        }
    }

    /// Applies a command of the log, or has another thread begin with that.
    ///
    /// # Panics
    /// If it cannot be decoded. A member that went on would differ from those that can read it.
    pub(super) fn apply_command(&mut self, slot: u64, item: Item) {
        let length = item.parts().map_or(item.0.len(), |(.., command)| command.len());
        if length == 0 {
            return self.applied_command(slot, &item, None);
        }
        let command = Command::decode_within(&item.0, item.0.len() - length).unwrap_or_else(|_| {
            panic!(
                "command {slot} of the log cannot be decoded. If another member runs a newer \
                 program, run that here too"
            )
        });
        let applied = self.shared.change(|store| {
            let work = store.work(&command);
            (work <= LONG_WORK).then(|| (work, store.apply(&command)))
        });
        match applied {
            Some((work, answer)) => {
                self.queue.work += work;
                self.applied_command(slot, &item, Some((&command, answer)));
            }
            None => {
                let mut store = Store::clone(&self.shared.store());
                let apply = move || {
                    let (began, answer) = (Instant::now(), store.apply(&command));
                    if began.elapsed() > SLOW {
                        let took = began.elapsed();
                        tracing::warn!(
                            slot,
                            ?took,
                            "a command on many keys has held up the others"
                        );
                    }
                    (store, command, answer)
                };
                let thread = thread::Builder::new().name(APPLY_THREAD.into()).spawn(apply);
                let thread = thread.expect("the system starts a thread for a long command");
                self.queue.job = Some(Job { slot, item, thread });
            }
        }
    }

    /// What came of a command goes to whoever waits, if a client of this process gave it.
    fn applied_command(
        &mut self,
        slot: u64,
        item: &Item,
        done: Option<(&Command, Result<Done, Error>)>,
    ) {
        let outcome = done.map(|(command, answer)| {
            let store = self.shared.store();
            assert!(store.revision() >= self.revision, "the revision of the store never falls");
            self.leases.applied(command, &answer, &store, self.led);
            self.revision = store.revision();
            Outcome { answer, revision: self.revision, term: self.term }
        });
        if let Some((_, token, _)) = item.parts().filter(|(origin, ..)| *origin == self.me) {
            self.answer(token, outcome);
        }
        self.pass(slot);
    }
}
