//! One process: a protocol, its timers, what survives a crash, and whom it serves.

mod checkpoints;
mod messages;
mod outputs;
mod transfers;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use quorate_kernel::engine::{self, Occurrence};
use quorate_kernel::{
    Effects, Group, InputOf, Margin, Oracle, OutputOf, Process, ProcessSet, Protocol, RecordOf,
    TimerAsk,
};
use quorate_semantics::Manner;
use quorate_simulator::{Lie, Speaker, Spoken, speak, word_of};
use quorate_wal::{Disk, Error};

use crate::application::{Application, Backlog};
use crate::fate::Fate;
use crate::logs::Logs;
use crate::recording::Recording;
use crate::storage::{Damage, Found, Storage, put};
use checkpoints::Checkpoints;
use transfers::Transfers;

/// The size of the number of batches in the sender's log, which stands before all that nodes say.
const BATCHES_BYTES: usize = 8;
/// The first byte of the rest: a message; a message with a state of the
/// application; words of the application.
const MESSAGE: u8 = 0;
const WITH_STATE: u8 = 1;
const WORDS: u8 = 2;
/// In a group that writes a trace, the index of the event in which a message was sent; one of the
/// first two follows.
const TRACED: u8 = 3;
/// A part of a state; the last one, which a message with a state follows; a receipt for parts.
const PART: u8 = 4;
const LAST_PART: u8 = 5;
const RECEIPT: u8 = 6;

/// The identity of a node: its process, and its group.
#[derive(Clone, Debug)]
pub struct ProcessSetup<P: Protocol> {
    /// The process.
    pub me: Process,
    /// Of which group.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: P::Config,
}

/// A message that is to go to another process.
#[derive(Debug)]
struct Said {
    to: Process,
    bytes: Vec<u8>,
    /// If the state goes with it, which: the one that was kept when so many were.
    with: Option<u64>,
}

/// One process, which does nothing by itself. Times are in ticks since whenever its clock began.
pub struct Node<P: Protocol, A, D> {
    place: ProcessSetup<P>,
    state: Option<P>,
    stable: P::Stable,
    storage: Storage<D>,
    effects: Effects<P>,
    margin: Margin,
    fate: Fate,
    timers: BTreeMap<P::Timer, u64>,
    application: A,
    /// What the steps since the last commit have stored, asked to send, and said to themselves.
    records: Vec<u8>,
    honest: Vec<(Process, P::Message)>,
    /// Room for what a step hands out.
    outputs: Vec<OutputOf<P>>,
    sends: Vec<Said>,
    home: VecDeque<P::Message>,
    /// What the application was told to give it.
    given: VecDeque<InputOf<P>>,
    /// The number of times that something was dropped, and the states that stand for it.
    drops: u64,
    checkpoints: Checkpoints,
    transfers: Transfers,
    /// True if there were any.
    stepped: bool,
    garbled: u64,
    late: u64,
    /// How it lies, if it does, and what it was sent, where messages are signed.
    manner: Option<Manner>,
    seen: Vec<P::Message>,
    recording: Option<Recording>,
}

impl<P: Protocol, A, D> std::fmt::Debug for Node<P, A, D> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "Node({} of {:?})", self.place.me, self.place.group)
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// A process that has not booted, with what it has on its disk.
    ///
    /// # Errors
    /// If the state of the application there is none of it.
    pub fn new(
        place: ProcessSetup<P>,
        found: Found<P, D>,
        fate: Fate,
        mut application: A,
    ) -> Result<Self, Damage> {
        let Found { storage, stable, state, .. } = found;
        if !application.restore(&state, &stable) {
            return Err(Damage::Foreign { record: 0 });
        }
        let checkpoints = Checkpoints::restored(application.take_sealed());
        Ok(Self {
            place,
            state: None,
            stable,
            storage,
            effects: Effects::default(),
            margin: Margin::new(false).unjudged(),
            fate,
            timers: BTreeMap::new(),
            application,
            records: Vec::new(),
            honest: Vec::new(),
            outputs: Vec::new(),
            sends: Vec::new(),
            home: VecDeque::new(),
            given: VecDeque::new(),
            drops: 0,
            checkpoints,
            transfers: Transfers::default(),
            stepped: false,
            garbled: 0,
            late: 0,
            manner: None,
            seen: Vec::new(),
            recording: None,
        })
    }

    /// The same, which lies: it follows the protocol in what it hears, and says what it likes.
    pub fn lying(self, manner: Option<Manner>) -> Self {
        Self { manner, ..self }
    }

    /// The same, which writes down what it does.
    pub fn recorded(mut self, recording: Option<Recording>) -> Self {
        if recording.is_some() {
            self.margin = Margin::new(true);
            self.fate.tell();
        }
        Self { recording, ..self }
    }

    /// What was written down.
    pub fn recording(&self) -> Option<&Recording> {
        self.recording.as_ref()
    }

    /// Boots, for the first time or after a crash.
    pub fn boot(&mut self, now: u64) {
        self.step(Occurrence::Boot, now);
    }

    /// The application is asked for something.
    pub fn ask(&mut self, ask: A::Ask, now: u64) {
        if let Some(input) = self.application.ask(ask, &self.stable) {
            self.give(input, now);
        }
    }

    /// Gives the protocol what its application was told to: all at once, unless there is one step
    /// at a time, and something comes before it.
    fn take_given(&mut self, now: u64) {
        while !(self.is_recorded() && self.stepped)
            && let Some(input) = self.given.pop_front()
        {
            self.give(input, now);
        }
    }

    /// The protocol is given something.
    pub fn give(&mut self, input: InputOf<P>, now: u64) {
        if let Some(recording) = &mut self.recording {
            recording.request::<P>(now, &input);
        }
        self.step(Occurrence::Input(input), now);
    }

    /// True if it writes down what it does. Then there is one step at a time, and what a process
    /// tells itself it hears before anything else, as in the simulator: so a judge need not guess.
    pub(crate) fn is_recorded(&self) -> bool {
        self.recording.is_some()
    }

    /// Lets all timers go off that are due.
    pub fn wake(&mut self, now: u64) {
        while let Some(timer) = self.due(now) {
            self.timers.remove(&timer);
            if let Some(recording) = &mut self.recording {
                recording.timer(now, &timer);
            }
            self.step(Occurrence::Timer(timer), now);
            if self.is_recorded() {
                return;
            }
        }
    }

    /// The timer that is due for longest.
    fn due(&self, now: u64) -> Option<P::Timer> {
        let due = self.timers.iter().filter(|(_, at)| **at <= now);
        due.min_by_key(|(timer, at)| (**at, *timer)).map(|(timer, _)| timer.clone())
    }

    /// The time at which the next timer goes off, in ticks.
    pub fn wakes_at(&self) -> Option<u64> {
        self.timers.values().min().copied()
    }

    /// One step. Its records are applied, and will be written by the next commit; whatever else
    /// it asks for is kept until then.
    fn step(&mut self, occurrence: Occurrence<P>, now: u64) {
        self.stepped = true;
        let ProcessSetup { me, group, config } = &self.place;
        let fate: &mut dyn Oracle = &mut self.fate;
        let who = (*me, *group, config);
        let (state, stable, effects) = (&mut self.state, &mut self.stable, &mut self.effects);
        engine::step(who, state, occurrence, stable, effects, fate, &self.margin);
        self.late += u64::from(self.margin.take_broken_count());
        let recording = &mut self.recording;
        match recording {
            Some(recording) => recording.step(now, self.fate.take_drawn(), &self.margin),
            None => drop(self.margin.take_cited()),
        }
        let (application, written) = (&mut self.application, &mut self.records);
        let (checkpoints, mut drops) = (&mut self.checkpoints, false);
        let write = |records: &[RecordOf<P>]| {
            if let Some(recording) = recording {
                recording.stored::<P>(now, records);
            }
            for record in records {
                // The first byte says what all of them are.
                let from = written.len().max(1);
                put(record, written);
                if application.drops(record) {
                    drops = true;
                    checkpoints.dropped_by(from..written.len());
                }
            }
            Ok::<(), Error>(())
        };
        let mut outputs = std::mem::take(&mut self.outputs);
        // Records are only put together here, which cannot fail.
        if let Ok(mut released) = effects.store(write) {
            for ask in released.timers() {
                match ask {
                    TimerAsk::Set(timer, ticks) => {
                        self.timers.insert(timer, now.saturating_add(ticks));
                    }
                    TimerAsk::Cancel(timer) => drop(self.timers.remove(&timer)),
                }
            }
            if drops {
                application.dropped(stable);
                self.drops += 1;
            }
            outputs.extend(released.outputs());
            self.honest.extend(released.sends());
        }
        self.hand_out(&mut outputs, now);
        self.outputs = outputs;
        // After that, since a message may have to go with the state that was kept just now.
        let mut honest = std::mem::take(&mut self.honest);
        for (to, message) in honest.drain(..) {
            match to == self.place.me {
                true => self.home.push_back(message),
                false => self.send(to, message, now),
            }
        }
        self.honest = honest;
        if let (Some(recording), Some(state)) = (&mut self.recording, &self.state) {
            recording.state(now, state, &self.stable);
        }
    }

    /// A message goes to another process; or, if this one lies, whatever it says instead.
    fn send(&mut self, to: Process, honest: P::Message, now: u64) {
        let word = self.manner.and_then(|manner| word_of(manner, self.fate.draw()));
        let (mut message, mut lie) = (Some(honest), None);
        if let (Some(word), Some(honest)) = (word, &message) {
            let ProcessSetup { me, group, config } = &self.place;
            let traitors = ProcessSet::from_iter([*me]);
            let (state, seen) = (self.state.as_ref(), &self.seen[..]);
            let speaker = Speaker { group: *group, config, traitors: &traitors, seen, state };
            let Spoken { message: said, reading } = speak(&speaker, *me, to, Some(honest), &word);
            if said.is_none()
                && let Some(recording) = &mut self.recording
            {
                recording.unsent(now, to, honest);
            }
            if said != message {
                lie = Some(Lie { honest: message, reading });
            }
            message = said;
        }
        let Some(message) = message else { return };
        let recording = self.recording.as_mut();
        let sent = recording.map(|recording| recording.sent::<P>(now, to, &message, lie));
        let (bytes, with) = Self::write(&self.application, &message, sent);
        self.sends.push(Said { to, bytes, with: with.then_some(self.drops) });
    }

    /// Brings all records of the steps so far to the disk, and then says what was kept back: to
    /// `send` what goes to others, to the application that it may answer; and takes the steps for
    /// what the process has said to itself, which the next commit is for.
    ///
    /// # Errors
    /// If the disk fails: then nothing was said, and the process has to end; but after
    /// [`Error::Full`] the same call can be made again.
    pub fn commit(&mut self, now: u64, mut send: impl FnMut(Process, Bytes)) -> Result<(), Error> {
        self.application.work();
        self.store()?;
        self.say(now, &mut send);
        if let Some(state) = &self.state {
            self.application.on_durable(state, &self.stable);
        }
        while let Some((to, words)) = self.application.poll_message() {
            let batches = self.storage.logs().own().batches.to_le_bytes();
            let said = [&batches[..], &[WORDS], &words].concat();
            send(to, said.into());
        }
        self.stepped = false;
        for _ in 0..self.home.len() {
            if let Some(message) = self.home.pop_front() {
                self.step(Occurrence::Message(self.place.me, message), now);
            }
        }
        self.take_given(now);
        Ok(())
    }

    /// True if a state is being written or sent, of which each commit takes a part.
    pub fn is_saving(&self) -> bool {
        self.checkpoints.is_saving() || self.transfers.can_advance()
    }

    /// The work that commits have to go on with, whether or not anything happens.
    pub fn backlog(&self) -> Backlog {
        if self.is_saving() { Backlog::Ready } else { self.application.backlog() }
    }

    /// The number of bytes that the next commit has to write.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.records.len()
    }

    /// True if steps were made that the next commit is for.
    pub fn is_pending(&self) -> bool {
        self.stepped
    }

    /// The application that it serves.
    pub fn application(&mut self) -> &mut A {
        &mut self.application
    }

    /// The protocol's state; nothing before it has booted.
    pub fn state(&self) -> Option<&P> {
        self.state.as_ref()
    }

    /// What survives a crash.
    pub fn stable(&self) -> &P::Stable {
        &self.stable
    }

    /// The logs of the group, as far as they are known.
    pub fn logs(&self) -> &Arc<Logs> {
        self.storage.logs()
    }

    /// The number of bytes that the log takes on the disk.
    pub fn disk_bytes(&self) -> u64 {
        self.storage.disk_bytes()
    }

    /// The number of messages that were none of this protocol.
    pub fn garbled(&self) -> u64 {
        self.garbled
    }

    /// How often an assumption on time did not hold: a message of a round came after its end.
    pub fn late(&self) -> u64 {
        self.late
    }
}
