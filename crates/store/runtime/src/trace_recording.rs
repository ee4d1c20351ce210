//! Records a node's events as its share of a distributed trace.

use std::fmt;
use std::io::{self, Write};

use quorate_kernel::{InputOf, Message, OutputOf, Process, Protocol, RecordOf, Reflect};
use quorate_simulator::{LieTraceDetails, TraceRecorder};
use quorate_trace::{Event, UnsentCause};

/// The trace writer of one node. Node k of `n` numbers its events k, k + n, k + 2n and so on, so
/// that the traces can be merged. A receive event refers to the sender's send event.
pub struct TraceRecording {
    me: Process,
    n: u16,
    recorder: TraceRecorder,
    /// The number of events written, excluding those that the recorder still buffers.
    written: u32,
    buffered: u32,
    /// The number of protocol inputs recorded in the trace so far, which numbers the next request
    /// event.
    requests: u32,
    to: Box<dyn Write + Send>,
    failed: Option<io::Error>,
}

impl fmt::Debug for TraceRecording {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Recording({} events)", self.written)
    }
}

impl TraceRecording {
    /// Creates the recording of process `me` of `n`. It appends JSON lines to `to`, which must
    /// already contain the header.
    pub fn new(me: Process, n: u16, recorder: TraceRecorder, to: Box<dyn Write + Send>) -> Self {
        Self { me, n, recorder, written: 0, buffered: 0, requests: 0, to, failed: None }
    }

    /// Returns the global trace index of this node's next event.
    fn next(&self) -> u32 {
        let events = self.written.saturating_add(self.buffered);
        events.saturating_mul(self.n.into()).saturating_add(self.me.0.into())
    }

    pub(crate) fn received(&mut self, at: u64, from: Process, sent: u32) {
        self.recorder.received(at, self.me, from, sent, false);
        self.buffered += 1;
    }

    pub(crate) fn timer<T: Reflect>(&mut self, at: u64, timer: &T) {
        self.recorder.timer(at, self.me, timer);
        self.buffered += 1;
    }

    pub(crate) fn request<P: Protocol>(&mut self, at: u64, input: &InputOf<P>) {
        self.recorder.request::<P>(at, self.me, self.requests, input);
        self.requests = self.requests.saturating_add(1);
        self.buffered += 1;
    }

    /// Records a step's random choices and annotations, which precede its effects.
    pub(crate) fn step(
        &mut self,
        at: u64,
        drawn: Vec<quorate_trace::EventKind>,
        annotations: &quorate_kernel::Annotations,
    ) {
        self.recorder.choices = drawn;
        self.recorder.step(at, self.me, annotations.take_cited(), annotations);
        self.write_events();
    }

    pub(crate) fn stored<P: Protocol>(&mut self, at: u64, records: &[RecordOf<P>]) {
        self.recorder.stored(at, self.me, records);
        self.write_events();
    }

    pub(crate) fn output<P: Protocol>(&mut self, at: u64, output: &OutputOf<P>) {
        self.recorder.output::<P>(at, self.me, output);
        self.write_events();
    }

    /// Records a sent message, and returns the index of the event.
    pub(crate) fn sent<P: Protocol>(
        &mut self,
        at: u64,
        to: Process,
        message: &P::Message,
        lie: Option<LieTraceDetails<P>>,
    ) -> u32 {
        let index = self.next();
        self.recorder.sent::<P>(at, self.me, to, message, None, lie);
        self.write_events();
        index
    }

    pub(crate) fn unsent<M: Message>(&mut self, at: u64, to: Process, message: &M) {
        self.recorder.unsent(at, self.me, to, message, UnsentCause::Silence);
        self.write_events();
    }

    pub(crate) fn state<P: Protocol>(&mut self, at: u64, state: &P, stable: &P::Stable) {
        self.recorder.state(at, self.me, state, stable);
        self.write_events();
    }

    /// Assigns global indices to the buffered events, and writes them.
    fn write_events(&mut self) {
        self.buffered = 0;
        for event in self.recorder.take_events() {
            let event = Event { i: self.next(), ..event };
            self.written = self.written.saturating_add(1);
            let line = serde_json::to_string(&event).map_err(io::Error::other);
            let written = line.and_then(|line| writeln!(self.to, "{line}"));
            if let Err(error) = written {
                self.failed.get_or_insert(error);
            }
        }
    }

    /// Flushes the trace's writer, and keeps the first error.
    pub(crate) fn flush(&mut self) {
        let flushed = self.to.flush();
        self.failed = self.failed.take().or(flushed.err());
    }

    /// Returns the first write error, if any; the trace is then incomplete.
    pub fn failed(&self) -> Option<&io::Error> {
        self.failed.as_ref()
    }
}
