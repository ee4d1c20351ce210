//! One process at run time: its protocol, timers, stable storage and application.

mod checkpoints;
mod messages;
mod outputs;
mod snapshot_transfer;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, Effects, Group, InputOf, OutputOf, Process, ProcessSet, Protocol, Randomness,
    RecordOf, TimerCommand,
};
use quorate_simulator::semantics::ByzantineStrategy;
use quorate_simulator::{
    ByzantineSenderContext, ChosenLie, LieTraceDetails, choose_lie, lie_choice_for,
};
use quorate_wal::{Disk, Error};

use crate::application::{Application, BacklogStatus};
use crate::peer_log_registry::PeerLogRegistry;
use crate::randomness::RuntimeRandomness;
use crate::storage::{RecoveredStorage, Storage, put};
use crate::trace_recording::TraceRecording;
use checkpoints::CheckpointState;
pub use messages::{Envelope, MessageHeader};
use snapshot_transfer::SnapshotTransfers;

/// Size of the [`MessageHeader`] that begins every message between nodes.
const HEADER_BYTES: usize = 24;
/// Tag of a message between nodes that holds a plain protocol message.
const MESSAGE: u8 = 0;
/// Tag of a message between nodes that holds a protocol message with a snapshot.
const WITH_SNAPSHOT: u8 = 1;
/// Tag of a message between the applications of two nodes.
const APPLICATION: u8 = 2;
/// Tag of a message between nodes while a trace is recorded: the index of the send event follows,
/// then `MESSAGE` or `WITH_SNAPSHOT`.
const TRACED: u8 = 3;
/// Tag of a message between nodes that holds a snapshot chunk other than the last.
const CHUNK: u8 = 4;
/// Tag of the last chunk of a snapshot, which also carries the protocol message.
const LAST_CHUNK: u8 = 5;
/// Tag of the acknowledgement of snapshot chunks.
const CHUNK_ACK: u8 = 6;

/// The identity and configuration of a node.
#[derive(Clone, Debug)]
pub struct ProcessSetup<P: Protocol> {
    /// The node's process id.
    pub me: Process,
    /// The group's size `n`, and the maximum number `f` of faulty processes.
    pub group: Group,
    /// The protocol's configuration, which never changes.
    pub config: P::Config,
}

/// An encoded message held back until the next commit.
#[derive(Debug)]
struct OutgoingMessage {
    to: Process,
    bytes: Vec<u8>,
    /// The snapshot to attach to the outgoing message, if any, identified by the number of log
    /// compactions when the message was queued.
    snapshot: Option<u64>,
}

/// One process as a passive state machine, driven by its caller. Times are in ticks since an
/// arbitrary origin.
pub struct Node<P: Protocol, A, D> {
    setup: ProcessSetup<P>,
    state: Option<P>,
    stable: P::Stable,
    storage: Storage<D>,
    effects: Effects<P>,
    annotations: Annotations,
    randomness: RuntimeRandomness,
    timers: BTreeMap<P::Timer, u64>,
    application: A,
    /// The encoded records of the steps since the last commit, which the next commit writes to
    /// disk.
    records: Vec<u8>,
    /// The messages of the current step as the protocol produced them, before a Byzantine strategy
    /// alters any.
    honest: Vec<(Process, P::Message)>,
    /// A reusable buffer for the outputs of a step.
    outputs: Vec<OutputOf<P>>,
    sends: Vec<OutgoingMessage>,
    self_messages: VecDeque<P::Message>,
    /// The number of log compactions so far.
    compactions: u64,
    checkpoints: CheckpointState,
    transfers: SnapshotTransfers,
    /// True if a step was taken since the last commit.
    stepped: bool,
    /// For each peer, the clock reading in its last message, and the local time of its arrival.
    peer_clocks: Vec<(u64, u64)>,
    undecodable: u64,
    late_messages: u64,
    /// The strategy by which this node alters its outgoing messages, if it is Byzantine.
    strategy: Option<ByzantineStrategy>,
    /// The signed messages that a Byzantine node has received, which it can reuse in its lies.
    received: Vec<P::Message>,
    recording: Option<TraceRecording>,
}

impl<P: Protocol, A, D> std::fmt::Debug for Node<P, A, D> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "Node({} of {:?})", self.setup.me, self.setup.group)
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Creates a node from its recovered storage, without booting it. An application with a state
    /// must have rebuilt it in [`Storage::read`].
    pub fn new(
        setup: ProcessSetup<P>,
        recovered: RecoveredStorage<P, D>,
        randomness: RuntimeRandomness,
        mut application: A,
    ) -> Self {
        let RecoveredStorage { storage, stable, .. } = recovered;
        let checkpoints = CheckpointState::restored(application.take_snapshot());
        Self {
            peer_clocks: vec![(0, u64::MAX); setup.group.size()],
            setup,
            state: None,
            stable,
            storage,
            effects: Effects::default(),
            annotations: Annotations::new(false).unmonitored(),
            randomness,
            timers: BTreeMap::new(),
            application,
            records: Vec::new(),
            honest: Vec::new(),
            outputs: Vec::new(),
            sends: Vec::new(),
            self_messages: VecDeque::new(),

            compactions: 0,
            checkpoints,
            transfers: SnapshotTransfers::default(),
            stepped: false,
            undecodable: 0,
            late_messages: 0,
            strategy: None,
            received: Vec::new(),
            recording: None,
        }
    }

    /// Makes the node Byzantine: it processes messages correctly, but alters those that it sends.
    pub fn with_strategy(self, strategy: Option<ByzantineStrategy>) -> Self {
        Self { strategy, ..self }
    }

    /// Lets the protocol give the outputs that only monitors need, as it does while it is recorded.
    pub fn monitored(self) -> Self {
        Self { annotations: Annotations::new(false), ..self }
    }

    /// Makes the node record a trace of its events.
    pub fn with_recording(mut self, recording: Option<TraceRecording>) -> Self {
        if recording.is_some() {
            self.annotations = Annotations::new(true);
            self.randomness.start_recording();
        }
        Self { recording, ..self }
    }

    /// Returns the trace recording, if there is one.
    pub fn recording(&self) -> Option<&TraceRecording> {
        self.recording.as_ref()
    }

    /// Runs the protocol's start-up step, for the first time or after a crash.
    pub fn boot(&mut self, now: u64) {
        self.step(HandlerEvent::Boot, now);
    }

    /// Passes a request to the application, and any resulting input to the protocol.
    pub fn request(&mut self, request: A::Request, now: u64) {
        self.application.request(request, now);
        self.drain_inputs(now);
    }

    /// Gives the application's queued inputs to the protocol.
    fn drain_inputs(&mut self, now: u64) {
        while let Some(input) = self.application.poll_input() {
            self.input(input, now);
        }
    }

    /// Gives an input to the protocol.
    pub fn input(&mut self, input: InputOf<P>, now: u64) {
        if let Some(recording) = &mut self.recording {
            recording.request::<P>(now, &input);
        }
        self.step(HandlerEvent::Input(input), now);
    }

    /// Returns whether a trace is recorded. The node then commits after each step and handles
    /// messages to itself first, as the simulator does, so that the trace determines the steps.
    pub(crate) fn is_recorded(&self) -> bool {
        self.recording.is_some()
    }

    /// Fires all timers that are due, or only the first while tracing.
    pub fn fire_timers(&mut self, now: u64) {
        while let Some(timer) = self.due_timer(now) {
            self.fire(timer, now);
            if self.is_recorded() {
                return;
            }
        }
    }

    /// Fires one timer, whether or not it is due.
    pub fn fire(&mut self, timer: P::Timer, now: u64) {
        self.timers.remove(&timer);
        if let Some(recording) = &mut self.recording {
            recording.timer(now, &timer);
        }
        self.step(HandlerEvent::Timer(timer), now);
    }

    /// Returns the timers that are set.
    pub fn timers(&self) -> impl Iterator<Item = &P::Timer> {
        self.timers.keys()
    }

    /// Returns the timer with the earliest expired deadline.
    fn due_timer(&self, now: u64) -> Option<P::Timer> {
        let due_timer = self.timers.iter().filter(|(_, at)| **at <= now);
        due_timer.min_by_key(|(timer, at)| (**at, *timer)).map(|(timer, _)| timer.clone())
    }

    /// Returns the time at which the next timer fires, in ticks.
    pub fn next_deadline(&self) -> Option<u64> {
        self.timers.values().min().copied()
    }

    /// Takes one protocol step. Its records are applied now and written by the next commit; its
    /// messages are held until then.
    fn step(&mut self, occurrence: HandlerEvent<P>, now: u64) {
        self.stepped = true;
        let ProcessSetup { me, group, config } = &self.setup;
        let randomness: &mut dyn Randomness = &mut self.randomness;
        let identity = (*me, *group, config);
        let (state, stable, effects) = (&mut self.state, &mut self.stable, &mut self.effects);
        engine::step(identity, state, occurrence, stable, effects, randomness, &self.annotations);
        self.late_messages += u64::from(self.annotations.take_broken_count());
        let recording = &mut self.recording;
        match recording {
            Some(recording) => recording.step(now, self.randomness.take_drawn(), &self.annotations),
            None => drop(self.annotations.take_cited()),
        }
        let (application, written) = (&mut self.application, &mut self.records);
        let (checkpoints, mut compacts) = (&mut self.checkpoints, false);
        let write = |records: &[RecordOf<P>]| {
            if let Some(recording) = recording {
                recording.stored::<P>(now, records);
            }
            for record in records {
                // Skip the tag byte that starts the buffer.
                let from = written.len().max(1);
                put(record, written);
                if application.compacts_log(record) {
                    compacts = true;
                    checkpoints.mark_compaction(from..written.len());
                }
            }
            Ok::<(), Error>(())
        };
        let mut outputs = std::mem::take(&mut self.outputs);
        // The records are only buffered here, which cannot fail.
        if let Ok(mut released) = effects.store(write) {
            for command in released.timers() {
                match command {
                    TimerCommand::Set(timer, ticks) => {
                        self.timers.insert(timer, now.saturating_add(ticks));
                    }
                    TimerCommand::Cancel(timer) => drop(self.timers.remove(&timer)),
                }
            }
            if compacts {
                application.on_compaction(stable);
                self.compactions += 1;
            }
            outputs.extend(released.outputs());
            self.honest.extend(released.sends());
        }
        self.apply_outputs(&mut outputs, now);
        self.outputs = outputs;
        // Send after applying the outputs, since a message may need the snapshot just taken.
        let mut honest = std::mem::take(&mut self.honest);
        for (to, message) in honest.drain(..) {
            match to == self.setup.me {
                true => self.self_messages.push_back(message),
                false => self.send(to, message, now),
            }
        }
        self.honest = honest;
        if let (Some(recording), Some(state)) = (&mut self.recording, &self.state) {
            recording.state(now, state, &self.stable);
        }
    }

    /// Queues a message to a peer. A Byzantine node may replace or omit it.
    fn send(&mut self, to: Process, honest: P::Message, now: u64) {
        let choice =
            self.strategy.and_then(|strategy| lie_choice_for(strategy, self.randomness.draw()));
        let (mut message, mut lie) = (Some(honest), None);
        if let (Some(choice), Some(honest)) = (choice, &message) {
            let ProcessSetup { me, group, config } = &self.setup;
            let traitors = ProcessSet::from_iter([*me]);
            let (state, received) = (self.state.as_ref(), &self.received[..]);
            let speaker = ByzantineSenderContext {
                group: *group,
                config,
                traitors: &traitors,
                received,
                state,
            };
            let ChosenLie { message: spoken, index: reading } =
                choose_lie(&speaker, *me, to, Some(honest), &choice);
            if spoken.is_none()
                && let Some(recording) = &mut self.recording
            {
                recording.unsent(now, to, honest);
            }
            if spoken != message {
                lie = Some(LieTraceDetails { honest: message, index: reading });
            }
            message = spoken;
        }
        let Some(message) = message else { return };
        let recording = self.recording.as_mut();
        let sent = recording.map(|recording| recording.sent::<P>(now, to, &message, lie));
        let (bytes, snapshot) = Self::encode_message(&self.application, &message, sent);
        self.sends.push(OutgoingMessage {
            to,
            bytes,
            snapshot: snapshot.then_some(self.compactions),
        });
    }

    /// Makes the records of all steps so far durable. Then passes the held messages to `send`, lets
    /// the application reply, and processes messages to itself, which the next commit covers.
    ///
    /// # Errors
    /// If the disk fails. Nothing was sent, and the process must exit; only after [`Error::Full`]
    /// can the call be retried.
    pub fn commit(&mut self, now: u64, mut send: impl FnMut(Process, Bytes)) -> Result<(), Error> {
        self.application.work();
        self.store()?;
        assert!(self.records.is_empty(), "all records are stored before anything is sent");
        assert!(!self.checkpoints.has_compaction(), "a commit covers each compaction");
        self.flush_messages(now, &mut send);
        if let Some(state) = &self.state {
            self.application.on_durable(state, &self.stable);
        }
        while let Some((to, payload)) = self.application.poll_message() {
            let header = MessageHeader::new(self.storage.logs(), &self.peer_clocks, to, now);
            send(to, Envelope { header, is_protocol: false, payload: &payload }.bytes());
        }
        self.stepped = false;
        self.drain_inputs(now);
        for _ in 0..self.self_messages.len() {
            if let Some(message) = self.self_messages.pop_front() {
                self.step(HandlerEvent::Message(self.setup.me, message), now);
            }
        }
        Ok(())
    }

    /// Returns whether a snapshot is being written or is due, or one is being sent and need not
    /// wait for an acknowledgement. Each commit advances that work.
    pub fn is_saving(&self) -> bool {
        self.checkpoints.is_saving() || self.transfers.can_advance()
    }

    /// Returns the status of the background work that needs commits even if no event arrives.
    pub fn backlog(&self) -> BacklogStatus {
        if self.is_saving() { BacklogStatus::Ready } else { self.application.backlog() }
    }

    /// The number of bytes that the next commit has to write.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.records.len()
    }

    /// Returns whether there are steps that have not been committed.
    pub fn is_pending(&self) -> bool {
        self.stepped
    }

    /// Returns the node's application.
    pub fn application(&mut self) -> &mut A {
        &mut self.application
    }

    /// Returns the protocol's volatile state, or `None` before booting.
    pub fn state(&self) -> Option<&P> {
        self.state.as_ref()
    }

    /// Returns the protocol's stable state, which survives a crash.
    pub fn stable(&self) -> &P::Stable {
        &self.stable
    }

    /// Returns the registry of the id and length of each process's write-ahead log.
    pub fn logs(&self) -> &Arc<PeerLogRegistry> {
        self.storage.logs()
    }

    /// The number of bytes that the log takes on the disk.
    pub fn disk_bytes(&self) -> u64 {
        self.storage.disk_bytes()
    }

    /// Returns the number of received messages that could not be decoded.
    pub fn undecodable(&self) -> u64 {
        self.undecodable
    }

    /// Returns the number of synchrony violations: messages that arrived after their round had
    /// ended.
    pub fn late_messages(&self) -> u64 {
        self.late_messages
    }
}
