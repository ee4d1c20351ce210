//! What a protocol serves: whoever asks it, and takes what it hands out.

use std::collections::VecDeque;
use std::fmt;

use bytes::Bytes;
use quorate_kernel::{InputOf, OutputOf, Process, Protocol, RecordOf};

/// The side of a process that asks its protocol, and takes what comes of it.
///
/// What a protocol hands out is taken at once, but nobody outside may see it before the step that
/// handed it out is safe on the disk: answers are kept until [`Application::on_durable`].
///
/// An application may have a state that the protocol's outputs make, and that stands for them once
/// the protocol drops what they were made of: then it goes to the disk and to other processes
/// beside the protocol's own.
pub trait Application<P: Protocol>: 'static {
    /// What it is asked for.
    type Ask: Send + 'static;

    /// Somebody asks: whatever the protocol has to be given for it.
    fn ask(&mut self, ask: Self::Ask, stable: &P::Stable) -> Option<InputOf<P>>;

    /// The protocol hands something out.
    fn apply(&mut self, output: OutputOf<P>, state: Option<&P>, stable: &P::Stable);

    /// Does a bounded part of the work that it has put off, such as outputs that were too many or
    /// too long to be taken at once. It is called once before each commit.
    fn work(&mut self) {}

    /// Whether it has such work.
    fn backlog(&self) -> Backlog {
        Backlog::Empty
    }

    /// Takes all outputs that it has put off, however long that lasts.
    fn flush(&mut self) {}

    /// True if it has put off so much that large messages of the protocol are to be lost.
    fn is_congested(&self) -> bool {
        false
    }

    /// True if no other process has a vote, so that nobody else may have what is decided.
    fn is_alone(&self) -> bool {
        false
    }

    /// Everything so far is safe on the disk: what was kept back may be said.
    fn on_durable(&mut self, state: &P, stable: &P::Stable);

    /// The application of another process says something: whatever the protocol has to be given
    /// for it.
    fn on_message(&mut self, from: Process, words: &[u8]) -> Vec<InputOf<P>> {
        let _ = (from, words);
        Vec::new()
    }

    /// What it has to say to the application of another process.
    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        None
    }

    /// The size from which on a state is sent and stored in parts, in bytes.
    fn part_bytes(&self) -> usize {
        usize::MAX
    }

    /// The next part of a state comes from a process; from this one, if it is on its disk. The last
    /// part goes to [`Application::open`] or [`Application::restore`]. False if it is none.
    fn load(&mut self, from: Process, part: &[u8]) -> bool {
        let _ = (from, part);
        false
    }

    /// The rest of the state of which parts came from a process will not come.
    fn abandon(&mut self, from: Process) {
        let _ = from;
    }

    /// The process boots, and this is the state that was on its disk, or its last part; false if it
    /// is none, or lacks what `stable` has dropped. It counts as kept, for
    /// [`Application::take_sealed`].
    fn restore(&mut self, state: &[u8], stable: &P::Stable) -> bool {
        let _ = stable;
        state.is_empty()
    }

    /// True if a record drops what made the state.
    fn drops(&self, record: &RecordOf<P>) -> bool {
        let _ = record;
        false
    }

    /// A step has dropped something, and what it handed out is taken next: the state is to be kept
    /// as it is when all that was dropped is in it, and nothing else.
    fn dropped(&mut self, stable: &P::Stable) {
        let _ = stable;
    }

    /// The state that stands for the last drop, once; nothing before the application has got there.
    fn take_sealed(&mut self) -> Option<Box<dyn Sealed>> {
        None
    }

    /// True if the state that was kept last has to take the place of the log at once: if it came
    /// from another process, so that the log does not have what made it. If not, it may be written
    /// while the log goes on. `is_due` says whether it is to be written at all.
    fn replaces_log(&self, is_due: bool) -> bool {
        let _ = is_due;
        true
    }

    /// True if a message makes its receiver drop something, so that the state has to go with it.
    fn needs_snapshot(&self, message: &P::Message) -> bool {
        let _ = message;
        false
    }

    /// True if others may be given the state; if not, messages that it has to go with are lost.
    fn gives_state(&self) -> bool {
        true
    }

    /// A message comes with a state, or with its last part; false if these do not belong together.
    fn open(&mut self, from: Process, message: &P::Message, state: Bytes) -> bool {
        let _ = (from, message, state);
        false
    }
}

/// The work that an application has put off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Backlog {
    /// There is none.
    Empty,
    /// It can go on at once.
    Ready,
    /// It waits for another thread, and is to be asked again soon.
    Blocked,
}

/// A state of an application as it was when it was kept, as bytes that are put together part by
/// part while the application goes on.
pub trait Sealed: fmt::Debug {
    /// Counts some more of the bytes: how many there are in all, once that is known.
    fn measure(&mut self) -> Option<usize>;

    /// Appends the next part; false if there was none left. It has to be measured before.
    fn write(&mut self, out: &mut Vec<u8>) -> bool;

    /// The same state, of which nothing is written yet.
    fn rewound(&self) -> Box<dyn Sealed>;

    /// Appends all of it, whatever was written before.
    fn write_all(&self, out: &mut Vec<u8>) {
        let mut all = self.rewound();
        out.reserve(std::iter::repeat_with(|| all.measure()).find_map(|bytes| bytes).unwrap_or(0));
        while all.write(out) {}
    }
}

/// An application that gives the protocol what it is told to, and keeps what comes of it.
#[derive(Debug)]
pub struct Plain<P: Protocol> {
    kept: Vec<OutputOf<P>>,
    said: VecDeque<OutputOf<P>>,
}

impl<P: Protocol> Default for Plain<P> {
    fn default() -> Self {
        Self { kept: Vec::new(), said: VecDeque::new() }
    }
}

impl<P: Protocol> Plain<P> {
    /// The next thing that was handed out and is safe.
    pub fn pop(&mut self) -> Option<OutputOf<P>> {
        self.said.pop_front()
    }
}

impl<P: Protocol> Application<P> for Plain<P> {
    type Ask = InputOf<P>;

    fn ask(&mut self, ask: InputOf<P>, _: &P::Stable) -> Option<InputOf<P>> {
        Some(ask)
    }

    fn apply(&mut self, output: OutputOf<P>, _: Option<&P>, _: &P::Stable) {
        self.kept.push(output);
    }

    fn on_durable(&mut self, _: &P, _: &P::Stable) {
        self.said.extend(self.kept.drain(..));
    }
}
