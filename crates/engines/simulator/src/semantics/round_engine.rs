//! The engine that executes n processes in synchronous rounds.

mod fault_validation;

use quorate_kernel::{
    Annotations, Bits, ByzantineView, Faults, Group, Inbox, LieSpace, Message, Mutation,
    Observation, Observations, Outgoing, Problem, Process, ProcessSet, RoundInput, RoundOutput,
    Rounds, SigningKey, Value, View, engine,
};

use crate::semantics::message_faults::{IndexedRoundFaults, MessageFault, MessageInTransit};
use crate::semantics::round_recorder::RoundTraceRecorder;
use crate::semantics::{FaultModel, RoundFault, UNBOUNDED, read_flipped};
use crate::watchdog::leave_if_given_up;

/// The fixed parameters of a synchronous run: the group size, the protocol's configuration, the
/// number of rounds and any injected bug.
#[derive(Debug)]
pub struct RoundSetup<'a, R: Rounds> {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration.
    pub config: &'a R::Config,
    /// The round after which the run ends.
    pub last: u16,
    /// The bug that is deliberately injected into the protocol for mutation testing, if any.
    pub mutation: Mutation,
}

impl<R: Rounds> Clone for RoundSetup<'_, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R: Rounds> Copy for RoundSetup<'_, R> {}

impl<'a, R: Rounds> RoundSetup<'a, R> {
    /// Creates the parameters of a synchronous run with the protocol's own number of rounds and no
    /// injected bug.
    pub fn new(group: Group, config: &'a R::Config) -> Self {
        Self { group, config, last: R::rounds(group, config), mutation: Mutation::None }
    }

    /// Returns the context that a round handler of the process that owns `key` gets: its id,
    /// signing key, group and configuration.
    pub fn view<'b>(
        &'b self,
        key: &'b SigningKey,
        annotations: &'b Annotations,
    ) -> View<'b, R::Config> {
        engine::view(key, self.group, self.config, self.last, annotations)
    }
}

/// The cost of a synchronous run in rounds, messages, values and bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SynchronousRunCost {
    /// The round in which the last correct process decided. While the run is in progress, or if a
    /// correct process never decided, it is the number of rounds run.
    pub rounds: u16,
    /// The number of messages between different processes.
    pub messages: u64,
    /// The number of values carried by all messages between different processes.
    pub items: u64,
    /// The total size in bits of the messages between different processes, excluding headers and
    /// signatures.
    pub bits: u64,
}

/// A synchronous run in progress: the states of all processes, the faults so far and the recorded
/// inputs and decisions.
pub struct RoundEngine<'a, R: Rounds> {
    setup: RoundSetup<'a, R>,
    pub(crate) model: FaultModel,
    keys: Vec<SigningKey>,
    annotations: Annotations,
    states: Vec<R>,
    round: u16,
    /// The processes that have crashed so far, including those that stopped on a detected error.
    crashed: ProcessSet,
    /// The Byzantine or omission-faulty processes, which are fixed before the run.
    faulty: ProcessSet,
    /// The processes that stopped because they detected an error in their state. They also count as
    /// crashed.
    stopped: ProcessSet,
    /// The number of bits that have flipped so far in this run.
    flips: u16,
    /// The number of messages that lossy links have lost.
    losses: u32,
    /// The processes in whose state or sent messages a bit has flipped.
    hit: ProcessSet,
    observations: <R::Problem as Problem>::Observations,
    /// All messages that traitors have received; tracked for signed protocols only.
    traitor_messages: Vec<R::Message>,
    cost: SynchronousRunCost,
    cited: u64,
    recorder: Option<RoundTraceRecorder>,
}

impl<R: Rounds> std::fmt::Debug for RoundEngine<'_, R> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("RoundEngine")
            .field("round", &self.round)
            .field("states", &self.states)
            .finish()
    }
}

impl<'a, R: Rounds> RoundEngine<'a, R> {
    /// Starts a run, with all processes in their initial states.
    ///
    /// `faulty` holds the Byzantine or omission-faulty processes, which are faulty for the whole
    /// run. Processes that will crash are not listed in advance.
    ///
    /// # Errors
    /// If more processes are faulty than the model allows.
    pub fn start(
        setup: RoundSetup<'a, R>,
        model: FaultModel,
        inputs: &[Option<RoundInput<R>>],
        faulty: ProcessSet,
        mut recorder: Option<RoundTraceRecorder>,
    ) -> Result<Self, String> {
        if faulty.len() > usize::from(model.faulty_max) {
            let (given, most) = (faulty.len(), model.faulty_max);
            return Err(format!("{given} named as faulty, and at most {most} may be (raise -f)"));
        }
        let annotations = Annotations::new(recorder.is_some()).with_mutation(setup.mutation);
        let keys: Vec<SigningKey> = setup.group.processes().map(engine::signing_key).collect();
        let mut observations = R::observations(setup.config, setup.group);
        let mut states = Vec::with_capacity(setup.group.size());
        for (key, input) in keys.iter().zip(inputs) {
            if let Some(input) = input {
                observations.observe(key.owner(), 0, Observation::Input(input));
                if let Some(recorder) = &mut recorder {
                    recorder.input(key.owner(), input);
                }
            }
            states.push(engine::start::<R>(input.clone(), &setup.view(key, &annotations)));
        }
        let cited = annotations.take_cited();
        let (crashed, stopped, hit) = Default::default();
        let (traitor_messages, cost) = (Vec::new(), SynchronousRunCost::default());
        let (round, flips, losses) = (0, 0, 0);
        let mut started = Self {
            setup,
            model,
            keys,
            annotations,
            states,
            round,
            crashed,
            stopped,
            faulty,
            flips,
            losses,
            hit,
            observations,
            traitor_messages,
            cost,
            cited,
            recorder,
        };
        started.observe_states();
        Ok(started)
    }

    /// Passes the states of all live, non-Byzantine processes to the run's recorded history, if
    /// invariants over states are checked.
    fn observe_states(&mut self) {
        if R::observes_states(self.setup.config) {
            let lies = |who| self.model.faults == Faults::Byzantine && self.faulty.contains(who);
            let all = self.setup.group.processes().zip(&self.states);
            let seen = |(who, state): (_, &R)| {
                (!lies(who) && !self.crashed.contains(who)).then(|| state.clone())
            };
            self.observations.stepped(Process(0), &all.map(seen).collect::<Vec<_>>());
        }
    }

    /// Returns true if lossy links have lost a message in this run.
    pub fn has_lost(&self) -> bool {
        self.losses > 0
    }

    /// Returns the fixed parameters of the run.
    pub fn setup(&self) -> &RoundSetup<'a, R> {
        &self.setup
    }

    /// Returns the fault model of the run: the kinds and numbers of faults that are allowed.
    pub fn model(&self) -> &FaultModel {
        &self.model
    }

    /// Returns the round that is under way or that ended last, or 0 before the first round.
    pub fn round(&self) -> u16 {
        self.round
    }

    /// Returns true if the run has reached its last round.
    pub fn is_over(&self) -> bool {
        self.round >= self.setup.last
    }

    /// Returns the state of each process. A crashed process keeps its last state.
    pub fn states(&self) -> &[R] {
        &self.states
    }

    /// Returns the Byzantine or omission-faulty processes of this run.
    pub fn faulty(&self) -> &ProcessSet {
        &self.faulty
    }

    /// Returns the processes that have crashed so far, including those that stopped on a detected
    /// error.
    pub fn crashed(&self) -> &ProcessSet {
        &self.crashed
    }

    /// The processes that have stopped so far because they found an error in their state.
    pub fn stopped(&self) -> &ProcessSet {
        &self.stopped
    }

    /// Returns the processes in whose state or sent messages a bit has flipped so far.
    pub fn hit(&self) -> &ProcessSet {
        &self.hit
    }

    /// Returns the inputs, decisions and crashes recorded so far, on which requirements are
    /// checked.
    pub fn observations(&self) -> &<R::Problem as Problem>::Observations {
        &self.observations
    }

    /// Returns the rounds, messages, values and bits that the run has used so far.
    pub fn cost(&self) -> SynchronousRunCost {
        self.cost
    }

    /// Returns the bit set of the protocol's pseudocode rules that have fired so far: bit k stands
    /// for rule k.
    pub fn cited(&self) -> u64 {
        self.cited
    }

    /// Returns the trace recorder, if there is one.
    pub fn into_recorder(self) -> Option<RoundTraceRecorder> {
        self.recorder
    }

    /// Begins the next round: applies the state bit flips, then calls `send` at every live process.
    ///
    /// Returns the messages that each process would send without faults.
    ///
    /// # Errors
    /// If the model does not allow a flip, or there is no such bit.
    pub fn send_phase(
        &mut self,
        flips: &[(Process, u32)],
    ) -> Result<Vec<Outgoing<R::Message>>, String> {
        self.round += 1;
        for process in flips.iter().map(|(process, _)| *process).collect::<ProcessSet>().iter() {
            let bits = flips.iter().filter(|(hit, _)| *hit == process).map(|(_, bit)| *bit);
            self.flip_state(process, bits.collect())?;
        }
        let mut outgoing = Vec::with_capacity(self.states.len());
        for (key, state) in self.keys.iter().zip(&self.states) {
            leave_if_given_up();
            outgoing.push(if self.crashed.contains(key.owner()) {
                Outgoing::Nothing
            } else {
                engine::send(state, self.round, &self.setup.view(key, &self.annotations))
            });
            let cited = self.annotations.take_cited();
            self.cited |= cited;
            if let Some(recorder) = &mut self.recorder {
                recorder.record_send_rules(cited);
            }
        }
        if R::is_signed(self.setup.config) && self.model.faults == Faults::Byzantine {
            self.collect_traitor_messages(&outgoing);
        }
        Ok(outgoing)
    }

    /// Returns the messages that a process will send in the next round, unless a fault hits it
    /// first.
    pub(crate) fn about_to_send(&self, process: Process) -> Outgoing<R::Message> {
        let (key, state) = (&self.keys[process.index()], &self.states[process.index()]);
        state.send(self.round + 1, &self.setup.view(key, &Annotations::new(false)))
    }

    /// Adds the messages that Byzantine processes receive in this round to the adversary's
    /// knowledge, so that it can relay them in the same round (rushing).
    fn collect_traitor_messages(&mut self, outgoing: &[Outgoing<R::Message>]) {
        for traitor in self.faulty.iter() {
            for from in outgoing {
                if let Some(message) =
                    from.to(traitor).filter(|m| !self.traitor_messages.contains(m))
                {
                    self.traitor_messages.push(message.clone());
                }
            }
        }
    }

    /// Calls `then` with the lies that traitor `from` may send to `to` in this round.
    pub fn with_lie_space<T>(
        &self,
        from: Process,
        to: Process,
        then: impl FnOnce(&LieSpace<'_, R::Message>) -> T,
    ) -> T {
        let keys: Vec<SigningKey> = self.faulty.iter().map(engine::signing_key).collect();
        let (group, config, last) = (self.setup.group, self.setup.config, self.setup.last);
        let liar: ByzantineView<'_, R> = ByzantineView {
            me: from,
            group,
            config,
            last,
            keys: &keys,
            received: &self.traitor_messages,
        };
        then(&R::lies(liar, self.round, to))
    }

    /// Flips bits in a process's state as encoded by its error-control code. A process that detects
    /// the error stops.
    fn flip_state(&mut self, process: Process, flipped: Vec<u32>) -> Result<(), String> {
        if self.crashed.contains(process) {
            return Err(format!("{process} has crashed, so no bit of it can flip"));
        }
        let domain = R::domain(self.setup.config);
        let code = self.model.protection.states;
        let before = self.states[process.index()].clone();
        let length = code.length(before.bits(domain));
        self.count_flips(process, &flipped, length, &format!("the state of {process}"))?;
        let after = read_flipped(&before, code, &flipped, domain);
        if let Some(recorder) = &mut self.recorder {
            recorder.flipped(self.round, process, &flipped, &before, after.as_ref());
        }
        match after {
            Some(after) => self.states[process.index()] = after,
            None => {
                self.crashed.insert(process);
                self.stopped.insert(process);
                self.observations.crashed(process, u64::from(self.round));
            }
        }
        Ok(())
    }

    /// Counts bit flips in a codeword of `length` bits against the fault model's maximum, and
    /// rejects invalid or repeated bits.
    fn count_flips(
        &mut self,
        hit: Process,
        flipped: &[u32],
        length: u32,
        of: &str,
    ) -> Result<(), String> {
        if let Some(bit) = flipped.iter().find(|bit| **bit >= length) {
            return Err(format!("bit {bit} of {of} cannot flip: it has {}", bits(length)));
        }
        if let Some(at) = (1..flipped.len()).find(|at| flipped[..*at].contains(&flipped[*at])) {
            return Err(format!("bit {} of {of} flips twice in one round", flipped[at]));
        }
        let most = self.model.flips_max;
        if usize::from(self.flips) + flipped.len() > usize::from(most) {
            return Err(format!("this would flip more bits than the {most} that the model grants"));
        }
        self.flips += flipped.len() as u16;
        self.hit.insert(hit);
        Ok(())
    }

    /// Ends the round: applies the faults to the outgoing messages and delivers the result to the
    /// survivors.
    ///
    /// # Errors
    /// If the model does not allow one of the faults.
    pub fn receive_phase(
        &mut self,
        outgoing: &[Outgoing<R::Message>],
        faults: &[RoundFault<R::Message>],
    ) -> Result<(), String> {
        let round_faults = self.index_faults(faults)?;
        if let Some(recorder) = &mut self.recorder {
            for (process, reached) in &round_faults.crashes {
                recorder.crashed(self.round, *process, reached);
            }
        }
        let size = self.setup.group.size();
        let mut common: Vec<Option<R::Message>> = vec![None; size];
        let mut own: Vec<InboxOverrides<R::Message>> = vec![Vec::new(); size];
        for (at, out) in outgoing.iter().enumerate() {
            leave_if_given_up();
            let from = Process(at as u16);
            match (out, &round_faults.edits[at]) {
                (Outgoing::All(message), None) if self.recorder.is_none() => {
                    self.count_broadcast(from, message);
                    common[at] = Some(message.clone());
                }
                (Outgoing::Nothing, None) => {}
                (_, edits) => self.deliver(from, out, edits.as_deref(), &round_faults, &mut own)?,
            }
        }
        let crashing: ProcessSet =
            round_faults.crashes.iter().map(|(process, _)| *process).collect();
        for process in crashing.iter() {
            self.crashed.insert(process);
            self.observations.crashed(process, u64::from(self.round));
        }
        let gathered = R::gather(self.setup.config, &common);
        for to in self.setup.group.processes() {
            if !self.crashed.contains(to) {
                self.receive(to, &Inbox::new(&common, &own[to.index()]).gathered(&gathered));
            }
        }
        self.cost.rounds = self.round;
        self.observe_states();
        Ok(())
    }

    fn receive(&mut self, to: Process, inbox: &Inbox<'_, R::Message>) {
        leave_if_given_up();
        let key = &self.keys[to.index()];
        let view = self.setup.view(key, &self.annotations);
        let output = engine::receive(&mut self.states[to.index()], self.round, inbox, &view);
        let cited = self.annotations.take_cited();
        self.cited |= cited;
        let lies = self.model.faults == Faults::Byzantine && self.faulty.contains(to);
        self.recorder.take_if(|recorder| recorder.is_full());
        if let Some(recorder) = &mut self.recorder {
            let shown = output.as_ref().filter(|_| !lies);
            let shown = shown.map(|output| R::Problem::show(output, &Value::marked));
            recorder.received(
                self.round,
                to,
                cited,
                shown,
                &self.annotations,
                &self.states[to.index()],
            );
        }
        if let Some(output) = output.filter(|_| !lies) {
            self.decide(to, &output);
        }
    }

    fn decide(&mut self, who: Process, output: &RoundOutput<R>) {
        self.observations.observe(who, u64::from(self.round), Observation::Output(output));
    }

    fn count_broadcast(&mut self, from: Process, message: &R::Message) {
        let domain = R::domain(self.setup.config);
        let [messages, items, bits] = message.cost_to_all(from, self.setup.group.n, domain);
        self.cost.messages += messages;
        self.cost.items += items;
        self.cost.bits += bits;
    }

    /// Hands one process's messages to each recipient, with the round's faults applied.
    fn deliver(
        &mut self,
        from: Process,
        out: &Outgoing<R::Message>,
        edits: Option<&[Option<MessageFault<'_, R::Message>>]>,
        round_faults: &IndexedRoundFaults<'_, R::Message>,
        own: &mut [InboxOverrides<R::Message>],
    ) -> Result<(), String> {
        let crash =
            round_faults.crashes.iter().find(|(p, _)| *p == from).map(|(_, reached)| *reached);
        for to in self.setup.group.processes() {
            let honest = out.to(to);
            let edit = edits.and_then(|row| row[to.index()].as_ref());
            let sender_crashed = crash.is_some_and(|reached| !reached.contains(to)) && to != from;
            let transit = MessageInTransit { from, to, honest, edit, sender_crashed };
            if let Some(message) = self.carry(&transit)? {
                own[to.index()].push((from, Some(message)));
            }
        }
        Ok(())
    }

    /// Applies the fault to one message, counts and records it, and returns what the receiver gets.
    fn carry(
        &mut self,
        transit: &MessageInTransit<'_, R::Message>,
    ) -> Result<Option<R::Message>, String> {
        let MessageInTransit { from, to, honest, edit, sender_crashed } = *transit;
        let mut missed = false;
        let sent: Option<R::Message> = match edit {
            _ if sender_crashed => None,
            Some(MessageFault::Lie(lie, _)) => lie.cloned(),
            Some(MessageFault::Omit) => None,
            Some(MessageFault::Miss) => {
                self.losses += u32::from(self.model.is_lossy() && honest.is_some());
                let most = self.model.losses_max;
                if most != UNBOUNDED && self.losses > most.into() {
                    return Err(format!("this would lose more than {most} messages"));
                }
                missed = true;
                honest.cloned()
            }
            Some(MessageFault::Flip(flipped)) => {
                let read = self.flip_message(from, to, honest, flipped)?;
                missed = read.is_none();
                read.or_else(|| honest.cloned())
            }
            None => honest.cloned(),
        };
        // A message that counts as zero messages is equivalent to silence.
        let sent = sent.filter(|message| message.messages(to) > 0);
        if let Some(message) = sent.as_ref().filter(|_| from != to) {
            let domain = R::domain(self.setup.config);
            self.cost.messages += message.messages(to);
            self.cost.items += message.items(to);
            self.cost.bits += message.cost_bits(to, domain);
        }
        self.recorder.take_if(|recorder| recorder.is_full());
        if let Some(recorder) = self.recorder.as_mut().filter(|_| from != to) {
            recorder.record_message(self.round, transit, sent.as_ref(), missed);
        }
        Ok(sent.filter(|_| !missed))
    }

    /// Returns the message as decoded after the bit flips, or `None` if the receiver detects the
    /// error.
    fn flip_message(
        &mut self,
        from: Process,
        to: Process,
        honest: Option<&R::Message>,
        flipped: &[u32],
    ) -> Result<Option<R::Message>, String> {
        let domain = R::domain(self.setup.config);
        let Some(message) = honest else {
            let round = self.round;
            return Err(format!("{from} sends nothing to {to} in round {round}: no bit can flip"));
        };
        let code = self.model.protection.messages;
        self.count_flips(from, flipped, code.length(message.bits(domain)), "the message")?;
        Ok(read_flipped(message, code, flipped, domain))
    }
}

/// The messages of a round that one receiver gets individually, in place of the senders'
/// broadcasts, sorted by sender.
type InboxOverrides<M> = Vec<(Process, Option<M>)>;

fn bits(width: u32) -> String {
    match width {
        0 => "no bits".into(),
        1 => "one bit, bit 0".into(),
        _ => format!("{width} bits, from bit 0"),
    }
}
