//! The interface between a protocol and the application (state machine) that it serves.

use std::collections::VecDeque;
use std::{fmt, io};

use bytes::Bytes;
use quorate_kernel::{InputOf, OutputOf, Process, Protocol, RecordOf};

/// The application of a process: supplies the protocol's inputs and consumes its outputs.
///
/// Outputs are applied at once, but must not be visible externally before the step that produced
/// them is durable: replies are held until [`Application::on_durable`].
///
/// The application may build a state from the outputs. When the protocol compacts its log, a
/// snapshot of that state replaces the dropped entries, and is stored and sent with the protocol's
/// own data.
pub trait Application<P: Protocol>: 'static {
    /// The type of requests to the application.
    type Request: Send + 'static;

    /// Handles a request at time `now`, in ticks.
    fn request(&mut self, request: Self::Request, now: u64);

    /// Returns the next input for the protocol that a request or a message has caused.
    fn poll_input(&mut self) -> Option<InputOf<P>>;

    /// Applies one output of the protocol, such as a committed command, to the application's state
    /// machine.
    fn apply(&mut self, output: OutputOf<P>, state: Option<&P>, stable: &P::Stable);

    /// Does a bounded amount of deferred work, such as applying outputs that were too many or too
    /// large to apply at once. Called once before each commit.
    fn work(&mut self) {}

    /// Returns whether deferred work is pending, and whether it can proceed.
    fn backlog(&self) -> BacklogStatus {
        BacklogStatus::Empty
    }

    /// Applies all deferred outputs, however long that takes.
    fn flush(&mut self) {}

    /// Returns whether the backlog is so large that big protocol messages should be dropped.
    fn is_congested(&self) -> bool {
        false
    }

    /// Returns whether this process is the only voter, so that decided entries may exist nowhere
    /// else.
    fn is_sole_voter(&self) -> bool {
        false
    }

    /// Called when all steps so far are durable, so that held replies may be released.
    fn on_durable(&mut self, state: &P, stable: &P::Stable);

    /// Handles a message from another process's application.
    fn on_message(&mut self, from: Process, payload: &[u8]) {
        let _ = (from, payload);
    }

    /// Looks at a protocol message before the protocol does, and may take out of it what has
    /// expired. `sender_time` is an upper bound on the sender's present time, in ticks. Returns
    /// false to withhold the message.
    fn admits(&mut self, from: Process, message: &mut P::Message, sender_time: u64) -> bool {
        let _ = (from, message, sender_time);
        true
    }

    /// Returns the next withheld protocol message that [`Application::on_message`] has released.
    fn poll_released(&mut self) -> Option<(Process, P::Message)> {
        None
    }

    /// Returns the next message for another process's application, if any.
    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        None
    }

    /// Returns the size in bytes above which a snapshot is sent and stored in chunks.
    fn chunk_bytes(&self) -> usize {
        usize::MAX
    }

    /// Loads the next chunk of a snapshot from `from`. The last chunk goes to
    /// [`Application::accept_snapshot`] instead. Returns false if the chunk is invalid.
    fn load_chunk(&mut self, from: Process, chunk: &[u8]) -> bool {
        let _ = (from, chunk);
        false
    }

    /// Discards the chunks of an incomplete snapshot from `from`.
    fn abandon_snapshot(&mut self, from: Process) {
        let _ = from;
    }

    /// Returns what a checkpoint has to hold of the stable state.
    fn to_checkpoint(&self, stable: &P::Stable) -> P::Stable {
        stable.clone()
    }

    /// Returns whether `record` compacts the log, dropping entries that built the application's
    /// state.
    fn compacts_log(&self, record: &RecordOf<P>) -> bool {
        let _ = record;
        false
    }

    /// Called when a step has compacted the log, before its outputs are applied. The application
    /// must snapshot its state when it reflects exactly the dropped entries.
    fn on_compaction(&mut self, stable: &P::Stable) {
        let _ = stable;
    }

    /// Takes the snapshot for the last compaction. Returns `None` if it was already taken, or the
    /// application has not applied that far.
    fn take_snapshot(&mut self) -> Option<Box<dyn SnapshotStream>> {
        None
    }

    /// Returns whether the latest snapshot must replace the log at once, as when it came from
    /// another process and the log lacks its entries. Otherwise it may be written in the
    /// background.
    fn replaces_log(&self) -> bool {
        true
    }

    /// Returns whether `message` makes its receiver compact its log, and so must carry a snapshot.
    fn needs_snapshot(&self, message: &P::Message) -> bool {
        let _ = message;
        false
    }

    /// Returns whether snapshots may be sent. If not, messages that need one are dropped.
    fn may_send_snapshot(&self) -> bool {
        true
    }

    /// Hands the application the snapshot, or its last chunk, that came with the protocol message
    /// `message`. Returns false if the snapshot does not match the message.
    fn accept_snapshot(&mut self, from: Process, message: &P::Message, snapshot: Bytes) -> bool {
        let _ = (from, message, snapshot);
        false
    }
}

/// Rebuilds an application's state while its log is read. `()` reads the log alone.
pub trait Recovery<P: Protocol> {
    /// Loads the next chunk of the stored snapshot. The last one comes with the stable state of
    /// that time, and is the only one and empty if there is no snapshot.
    ///
    /// # Errors
    /// What is damaged.
    fn restore(&mut self, chunk: &[u8], stable: Option<&P::Stable>) -> Result<(), String>;

    /// Applies what `stable` shows to be committed, and may compact it. It is called after every
    /// few megabytes of records, and after the last.
    ///
    /// # Errors
    /// What the records contradict each other in.
    fn replay(
        &mut self,
        me: Process,
        config: &P::Config,
        stable: &mut P::Stable,
    ) -> Result<(), String>;
}

impl<P: Protocol> Recovery<P> for () {
    fn restore(&mut self, _: &[u8], _: Option<&P::Stable>) -> Result<(), String> {
        Ok(())
    }

    fn replay(&mut self, _: Process, _: &P::Config, _: &mut P::Stable) -> Result<(), String> {
        Ok(())
    }
}

/// The status of an application's deferred work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BacklogStatus {
    /// The application has no deferred work.
    Empty,
    /// The application has deferred work that can proceed at once.
    Ready,
    /// The application's deferred work waits for another thread, and should be polled again soon.
    Blocked,
}

/// A point-in-time snapshot of an application's state, serialised incrementally while the
/// application keeps running.
pub trait SnapshotStream: fmt::Debug {
    /// Does one step of computing the snapshot's serialised size. Returns the total in bytes once
    /// it is known.
    fn measure(&mut self) -> Option<usize>;

    /// Appends the next piece of the serialised snapshot to `out`, and returns false if none was
    /// left. `measure` must have finished.
    fn write(&mut self, out: &mut Vec<u8>) -> bool;

    /// Returns a new stream of the same snapshot, positioned at its start.
    fn rewound(&self) -> Box<dyn SnapshotStream>;

    /// Returns a new stream of the same state for the local disk, which may refer to other files.
    fn checkpoint(&self) -> Box<dyn SnapshotStream> {
        self.rewound()
    }

    /// Makes the files durable to which this checkpoint refers.
    ///
    /// # Errors
    /// Any I/O error.
    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    /// Called when this checkpoint has durably replaced the one before it.
    fn on_durable(&self) {}

    /// Appends the whole snapshot to `out`, regardless of the current position.
    fn write_all(&self, out: &mut Vec<u8>) {
        let mut all = self.rewound();
        out.reserve(std::iter::repeat_with(|| all.measure()).find_map(|bytes| bytes).unwrap_or(0));
        while all.write(out) {}
    }
}

/// An application that passes requests to the protocol unchanged, and queues its outputs.
#[derive(Debug)]
pub struct PassThroughApplication<P: Protocol> {
    input: Option<InputOf<P>>,
    pending: Vec<OutputOf<P>>,
    durable: VecDeque<OutputOf<P>>,
}

impl<P: Protocol> Default for PassThroughApplication<P> {
    fn default() -> Self {
        Self { input: None, pending: Vec::new(), durable: VecDeque::new() }
    }
}

impl<P: Protocol> PassThroughApplication<P> {
    /// Removes and returns the next protocol output whose step has been made durable.
    pub fn pop(&mut self) -> Option<OutputOf<P>> {
        self.durable.pop_front()
    }
}

impl<P: Protocol> Application<P> for PassThroughApplication<P> {
    type Request = InputOf<P>;

    fn request(&mut self, request: InputOf<P>, _: u64) {
        self.input = Some(request);
    }

    fn poll_input(&mut self) -> Option<InputOf<P>> {
        self.input.take()
    }

    fn apply(&mut self, output: OutputOf<P>, _: Option<&P>, _: &P::Stable) {
        self.pending.push(output);
    }

    fn on_durable(&mut self, _: &P, _: &P::Stable) {
        self.durable.extend(self.pending.drain(..));
    }
}
