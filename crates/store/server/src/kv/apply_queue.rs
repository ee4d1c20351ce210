//! The apply queue: protocol outputs that are not yet applied to the store (decision 0043).
//!
//! The consensus thread does a bounded amount of work between two commits, and the rest waits here.
//! An expensive command is applied by another thread to a copy of the store, which then replaces
//! the store.

use std::collections::VecDeque;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use quorate_etcd_api::ProposalOutcome;
use quorate_kernel::Process;
use quorate_mvcc::{Command, CommandResult, Error, LONG_WORK, Store};
use quorate_problems::LogOutput;
use quorate_runtime::BacklogStatus;

use super::KvStateMachine;
use super::fault_model::FaultModel;
use super::invariants::assert_applied;
use super::log_protocol::LogProtocol;
use crate::log_command::LogCommand;

/// The work of applying commands that is allowed between two commits, in bytes-equivalent units
/// ([`Store::work`]): about 8 ms.
pub(super) const APPLY_BUDGET: u64 = 8 * LONG_WORK;
/// Garbage collection steps per commit; each `WORK_PER_GC_STEP` of applied work adds one.
const GC_STEPS: u64 = 4;
const WORK_PER_GC_STEP: u64 = 64 << 10;
/// The queue size in bytes above which the member drops large messages from the leader
/// (backpressure).
const CONGESTED_BYTES: usize = 256 << 20;
/// When the queue becomes idle, free memory is returned to the system if there were more than this
/// many collection steps, or the backlog exceeded `TRIM_AFTER_BYTES`.
const TRIM_AFTER_GC_STEPS: u64 = 64;
const TRIM_AFTER_BYTES: usize = 32 << 20;
/// A background command that takes longer than this is logged.
const SLOW: Duration = Duration::from_millis(500);

/// Clients' writes are refused while an output has waited this long. So the end of a lease never
/// waits behind a backlog that grows without bound.
const LAG_MAX: Duration = Duration::from_secs(7);

/// The name of the threads that apply long commands.
pub(crate) const APPLY_THREAD: &str = "apply";

/// An expensive command that is being applied on another thread.
#[derive(Debug)]
struct BackgroundApply {
    /// The token of the command, if this member has proposed it.
    token: Option<u64>,
    thread: JoinHandle<(Store, Command, Result<CommandResult, Error>)>,
}

/// The queue of protocol outputs (mostly committed commands) waiting to be applied to the store,
/// with the work done since the last commit.
#[derive(Debug, Default)]
pub(super) struct ApplyQueue {
    /// The protocol outputs waiting to be applied to the store, each with the term in which it was
    /// produced.
    outputs: VecDeque<(LogOutput<LogCommand>, u64)>,
    /// The size in bytes of the protocol outputs waiting to be applied. `peak_bytes` is its maximum
    /// since the queue was last idle.
    bytes: usize,
    peak_bytes: usize,
    job: Option<BackgroundApply>,
    work: u64,
    budget: u64,
    /// The number of garbage collection steps since the queue was last idle.
    gc_steps: u64,
    has_garbage: bool,
    /// The time of a tick, and the number of outputs from before it that still wait.
    probe: (Duration, usize),
    pub(super) is_lagging: bool,
    /// True while the last outputs rest on a vote of this member that is not durable yet.
    awaits_sync: bool,
}

fn bytes(output: &LogOutput<LogCommand>) -> usize {
    let command = if let LogOutput::Command { payload, .. } = output { payload.0.len() } else { 0 };
    size_of_val(output) + command
}

impl ApplyQueue {
    pub(super) fn new(budget: u64) -> Self {
        Self { budget, ..Self::default() }
    }

    /// Measures how long outputs wait.
    pub(super) fn tick(&mut self, now: Duration) {
        if self.probe.1 == 0 {
            self.probe = (now, self.outputs.len());
        }
        self.is_lagging = now - self.probe.0 > LAG_MAX;
    }

    /// Returns whether every protocol output has been applied to the store: none is queued or
    /// running in the background.
    pub(super) fn is_empty(&self) -> bool {
        self.outputs.is_empty() && self.job.is_none()
    }

    pub(super) fn backlog(&self) -> BacklogStatus {
        match self.job {
            Some(_) => BacklogStatus::Blocked,
            None if self.outputs.is_empty() && !self.has_garbage => BacklogStatus::Empty,
            None => BacklogStatus::Ready,
        }
    }

    pub(super) fn is_congested(&self) -> bool {
        self.bytes > CONGESTED_BYTES
    }

    /// Renews the budget for applying commands after a commit, by zeroing the work done.
    pub(super) fn reset_budget(&mut self) {
        self.work = 0;
    }
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Queues a protocol output, and applies queued outputs to the store as far as the work budget
    /// allows.
    pub(super) fn enqueue(&mut self, output: LogOutput<LogCommand>, term: u64) {
        self.queue.bytes += bytes(&output);
        self.queue.peak_bytes = self.queue.peak_bytes.max(self.queue.bytes);
        self.queue.outputs.push_back((output, term));
        self.queue.awaits_sync = self.faults.awaits_sync();
        self.drain(false);
    }

    /// Applies the outputs that have waited for the sync, within the work budget.
    pub(super) fn apply_synced(&mut self) {
        if std::mem::take(&mut self.queue.awaits_sync) {
            self.drain(false);
        }
    }

    /// Applies queued protocol outputs to the store until the work budget is used up or, with
    /// `all`, until none is left.
    pub(super) fn drain(&mut self, all: bool) {
        loop {
            if let Some(job) = self.queue.job.take_if(|job| all || job.thread.is_finished()) {
                let ended = job.thread.join().unwrap_or_else(|why| std::panic::resume_unwind(why));
                let (store, command, answer) = ended;
                self.member.shared.replace(store);
                self.applied_command(job.token, &command, answer);
            }
            let is_due = self.queue.work < self.queue.budget && !self.queue.awaits_sync;
            // What follows the snapshot that is due can wait for the sync.
            let is_needed = all && (self.snapshots.due.is_some() || !self.queue.awaits_sync);
            let may = self.queue.job.is_none() && (is_needed || is_due);
            let Some((output, term)) = may.then(|| self.queue.outputs.pop_front()).flatten() else {
                return;
            };
            self.queue.probe.1 = self.queue.probe.1.saturating_sub(1);
            self.queue.bytes -= bytes(&output);
            self.queue.work += bytes(&output) as u64;
            self.apply_output(output, term);
        }
    }

    /// Applies queued protocol outputs within the work budget, and collects some of the garbage
    /// that compactions have left.
    pub(super) fn work_on_backlog(&mut self) {
        self.drain(false);
        let queue = &mut self.queue;
        if queue.job.is_some() {
            return;
        }
        queue.has_garbage = self.member.shared.store().has_garbage();
        for _ in 0..GC_STEPS + queue.work / WORK_PER_GC_STEP {
            if !queue.has_garbage {
                break;
            }
            queue.has_garbage = self.member.shared.change(Store::collect_garbage);
            queue.gc_steps += 1;
        }
        if queue.backlog() == BacklogStatus::Empty {
            let (gc_steps, bytes) = (&mut queue.gc_steps, &mut queue.peak_bytes);
            let freed = (std::mem::take(gc_steps), std::mem::take(bytes));
            if freed.0 > TRIM_AFTER_GC_STEPS || freed.1 > TRIM_AFTER_BYTES {
                queue.outputs.shrink_to_fit();
                self.member.shared.request_memory_trim();
            }
        }
    }

    /// Applies the entry of the next slot, or starts to do so on another thread if it is expensive.
    pub(super) fn apply_command(&mut self, origin: Process, entry: &LogCommand) {
        let is_own = |named| (origin, named) == (self.member.me, origin) && !self.is_booting;
        let token = entry.parts().and_then(|(named, token, _)| is_own(named).then_some(token));
        match self.faults.admit(&mut self.member, origin, entry) {
            Some(Ok(command)) => self.execute(token, command),
            refused => self.complete(token, refused.and_then(Result::err).map(Err)),
        }
    }

    fn execute(&mut self, token: Option<u64>, command: Command) {
        let shared = &self.member.shared;
        if matches!(command.inner(), Command::Compact(_)) && !self.is_booting {
            shared.keep_history();
        }
        let apply = move |store: &mut Store, command: &Command| {
            let before = store.revision();
            let answer = if token.is_some() {
                store.apply(command)
            } else {
                store.apply_without_values(command)
            };
            assert_applied(store, before, command, &answer);
            answer
        };
        let applied = shared.change(|store| {
            let work = store.work(&command);
            (work <= LONG_WORK).then(|| (work, apply(store, &command)))
        });
        if let Some((work, answer)) = applied {
            self.queue.work += work;
            return self.applied_command(token, &command, answer);
        }
        let (mut store, slot) = (Store::clone(&shared.store()), self.member.applied + 1);
        let thread = thread::Builder::new().name(APPLY_THREAD.into()).spawn(move || {
            let (began, answer) = (Instant::now(), apply(&mut store, &command));
            let took = began.elapsed();
            if took > SLOW {
                tracing::warn!(slot, ?took, "a command on many keys has held up the others");
            }
            (store, command, answer)
        });
        let thread = thread.expect("the system starts a thread for a long command");
        self.queue.job = Some(BackgroundApply { token, thread });
    }

    /// Updates the leases after the store has applied a command, and completes it.
    fn applied_command(
        &mut self,
        token: Option<u64>,
        command: &Command,
        answer: Result<CommandResult, Error>,
    ) {
        if let Ok(result) = &answer {
            self.member.leases.applied(self.member.applied + 1, command, result);
        }
        self.complete(token, Some(answer));
    }

    /// Counts the next slot as applied, and replies to its client if this member proposed it.
    fn complete(&mut self, token: Option<u64>, result: Option<Result<CommandResult, Error>>) {
        if let Some(token) = token {
            let (revision, term) = (self.member.shared.store().revision(), self.term);
            self.member
                .answer(token, result.map(|result| ProposalOutcome { result, revision, term }));
        }
        self.advance_applied();
    }
}
