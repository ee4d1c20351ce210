//! n processes in lock-step rounds.

mod grants;

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Faults, Flaw, Group, Inbox, Ledger, Liar, Margin, Message, Outgoing, Pen, Problem,
    Process, ProcessSet, RoundInput, RoundOutput, Rounds, Seen, View, Vocabulary, engine,
};

use crate::edits::{Edit, Letter, Plan};
use crate::record::Recorder;
use crate::{Fault, Model, UNBOUNDED, read_flipped};

/// What does not change in a run.
#[derive(Debug)]
pub struct Arena<'a, R: Rounds> {
    /// The group.
    pub group: Group,
    /// The protocol's configuration.
    pub config: &'a R::Config,
    /// The round after which the run ends.
    pub last: u16,
    /// What is wrong with the protocol on purpose.
    pub flaw: Flaw,
}

impl<R: Rounds> Clone for Arena<'_, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R: Rounds> Copy for Arena<'_, R> {}

impl<'a, R: Rounds> Arena<'a, R> {
    /// A run of as many rounds as the protocol asks for.
    pub fn new(group: Group, config: &'a R::Config) -> Self {
        Self { group, config, last: R::rounds(group, config), flaw: Flaw::None }
    }

    /// The view of the owner of a pen.
    pub fn view<'b>(&'b self, pen: &'b Pen, margin: &'b Margin) -> View<'b, R::Config> {
        engine::view(pen, self.group, self.config, self.last, margin)
    }
}

/// What a run cost.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Cost {
    /// The round in which the last correct process decided; all that were run if one never did.
    pub rounds: u16,
    /// Messages between different processes.
    pub messages: u64,
    /// Values in these messages.
    pub items: u64,
    /// Bits of these messages, headers and signatures excluded.
    pub bits: u64,
}

/// n processes of a synchronous protocol in the middle of a run.
pub struct Rounded<'a, R: Rounds> {
    arena: Arena<'a, R>,
    pub(crate) model: Model,
    pens: Vec<Pen>,
    margin: Margin,
    states: Vec<R>,
    round: u16,
    /// The processes that have crashed so far.
    crashed: ProcessSet,
    /// The processes that may lie or lose messages; fixed before the run.
    faulty: ProcessSet,
    /// Those of them that stopped because they found an error in their state.
    stopped: ProcessSet,
    /// The number of bits that have flipped.
    flips: u16,
    /// The number of messages that lossy links have lost.
    losses: u32,
    /// The processes that a flipped bit hit.
    hit: ProcessSet,
    ledger: <R::Problem as Problem>::Ledger,
    /// All that traitors have been sent, for signed protocols.
    seen: Vec<R::Message>,
    cost: Cost,
    cited: u64,
    recorder: Option<Recorder>,
}

impl<R: Rounds> core::fmt::Debug for Rounded<'_, R> {
    fn fmt(&self, out: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        out.debug_struct("Rounded")
            .field("round", &self.round)
            .field("states", &self.states)
            .finish()
    }
}

impl<'a, R: Rounds> Rounded<'a, R> {
    /// The processes at the end of round 0.
    ///
    /// `faulty` are the traitors, or those that omit: fixed now, since a process that will fail
    /// is faulty in the whole run. Crashes are not announced.
    ///
    /// # Errors
    /// If more are faulty than the model grants.
    pub fn start(
        arena: Arena<'a, R>,
        model: Model,
        inputs: &[Option<RoundInput<R>>],
        faulty: ProcessSet,
        mut recorder: Option<Recorder>,
    ) -> Result<Self, String> {
        if faulty.len() > usize::from(model.faulty_max) {
            let (given, most) = (faulty.len(), model.faulty_max);
            return Err(format!("{given} named as faulty, and at most {most} may be (raise -f)"));
        }
        let margin = Margin::new(recorder.is_some()).flawed(arena.flaw);
        let pens: Vec<Pen> = arena.group.processes().map(engine::pen).collect();
        let mut ledger = R::ledger(arena.config, arena.group);
        let mut states = Vec::with_capacity(arena.group.size());
        for (pen, input) in pens.iter().zip(inputs) {
            if let Some(input) = input {
                ledger.observe(pen.owner(), 0, Seen::Input(input));
                if let Some(recorder) = &mut recorder {
                    recorder.input(pen.owner(), input);
                }
            }
            states.push(engine::start::<R>(input.clone(), &arena.view(pen, &margin)));
        }
        let cited = margin.take_cited();
        let (crashed, stopped, hit) = Default::default();
        let (seen, cost) = (Vec::new(), Cost::default());
        let (round, flips, losses) = (0, 0, 0);
        let mut started = Self {
            arena,
            model,
            pens,
            margin,
            states,
            round,
            crashed,
            stopped,
            faulty,
            flips,
            losses,
            hit,
            ledger,
            seen,
            cost,
            cited,
            recorder,
        };
        started.show_states();
        Ok(started)
    }

    /// Shows the states of all but the crashed and the traitors to a ledger that judges states.
    fn show_states(&mut self) {
        if R::is_observed(self.arena.config) {
            let lies = |who| self.model.faults == Faults::Byzantine && self.faulty.contains(who);
            let all = self.arena.group.processes().zip(&self.states);
            let seen = |(who, state): (_, &R)| {
                (!lies(who) && !self.crashed.contains(who)).then(|| state.clone())
            };
            self.ledger.stepped(Process(0), &all.map(seen).collect::<Vec<_>>());
        }
    }

    /// True if lossy links have lost a message.
    pub fn has_lost(&self) -> bool {
        self.losses > 0
    }

    /// The arena.
    pub fn arena(&self) -> &Arena<'a, R> {
        &self.arena
    }

    /// The faults that are allowed.
    pub fn model(&self) -> &Model {
        &self.model
    }

    /// The round that is under way, or that ended last.
    pub fn round(&self) -> u16 {
        self.round
    }

    /// True if the last round is over.
    pub fn is_over(&self) -> bool {
        self.round >= self.arena.last
    }

    /// The states, by process; those of the crashed are as they were.
    pub fn states(&self) -> &[R] {
        &self.states
    }

    /// The processes that may lie or omit in this run.
    pub fn faulty(&self) -> &ProcessSet {
        &self.faulty
    }

    /// The processes that have crashed so far.
    pub fn crashed(&self) -> &ProcessSet {
        &self.crashed
    }

    /// The processes that have stopped so far because they found an error in their state.
    pub fn stopped(&self) -> &ProcessSet {
        &self.stopped
    }

    /// The processes that a flipped bit has hit so far: in the state, or in a message that was
    /// sent.
    pub fn hit(&self) -> &ProcessSet {
        &self.hit
    }

    /// What was seen at the border so far.
    pub fn ledger(&self) -> &<R::Problem as Problem>::Ledger {
        &self.ledger
    }

    /// What the run cost so far.
    pub fn cost(&self) -> Cost {
        self.cost
    }

    /// The rules that have fired so far: bit k stands for rule k.
    pub fn cited(&self) -> u64 {
        self.cited
    }

    /// The record of the run, if one was kept.
    pub fn into_recorder(self) -> Option<Recorder> {
        self.recorder
    }

    /// Begins the next round: flips bits of states, then lets every live process speak.
    ///
    /// What is returned is what each would send if nothing went wrong.
    ///
    /// # Errors
    /// If the model does not grant a flip, or there is no such bit.
    pub fn speak(&mut self, flips: &[(Process, u32)]) -> Result<Vec<Outgoing<R::Message>>, String> {
        self.round += 1;
        for process in flips.iter().map(|(process, _)| *process).collect::<ProcessSet>().iter() {
            let bits = flips.iter().filter(|(hit, _)| *hit == process).map(|(_, bit)| *bit);
            self.flip_state(process, bits.collect())?;
        }
        let mut outgoing = Vec::with_capacity(self.states.len());
        for (pen, state) in self.pens.iter().zip(&self.states) {
            outgoing.push(if self.crashed.contains(pen.owner()) {
                Outgoing::Nothing
            } else {
                engine::send(state, self.round, &self.arena.view(pen, &self.margin))
            });
            let cited = self.margin.take_cited();
            self.cited |= cited;
            if let Some(recorder) = &mut self.recorder {
                recorder.spoke(cited);
            }
        }
        if R::is_signed(self.arena.config) && self.model.faults == Faults::Byzantine {
            self.listen_in(&outgoing);
        }
        Ok(outgoing)
    }

    /// What a process sends in the next round if nothing goes wrong with it until then.
    pub(crate) fn about_to_send(&self, process: Process) -> Outgoing<R::Message> {
        let (pen, state) = (&self.pens[process.index()], &self.states[process.index()]);
        state.send(self.round + 1, &self.arena.view(pen, &Margin::new(false)))
    }

    /// What traitors are sent in this round is theirs to repeat, in this round already.
    fn listen_in(&mut self, outgoing: &[Outgoing<R::Message>]) {
        for traitor in self.faulty.iter() {
            for from in outgoing {
                if let Some(message) = from.to(traitor).filter(|m| !self.seen.contains(m)) {
                    self.seen.push(message.clone());
                }
            }
        }
    }

    /// What a traitor may say to `to` in this round, handed to `then`.
    pub fn vocabulary<T>(
        &self,
        from: Process,
        to: Process,
        then: impl FnOnce(&Vocabulary<'_, R::Message>) -> T,
    ) -> T {
        let pens: Vec<Pen> = self.faulty.iter().map(engine::pen).collect();
        let (group, config, last) = (self.arena.group, self.arena.config, self.arena.last);
        let liar: Liar<'_, R> =
            Liar { me: from, group, config, last, pens: &pens, seen: &self.seen };
        then(&R::vocabulary(liar, self.round, to))
    }

    /// Flips bits of the codeword of a state. A process that detects it stops.
    fn flip_state(&mut self, process: Process, flipped: Vec<u32>) -> Result<(), String> {
        if self.crashed.contains(process) {
            return Err(format!("{process} has crashed, so no bit of it can flip"));
        }
        let domain = R::domain(self.arena.config);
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
                self.ledger.crashed(process, u64::from(self.round));
            }
        }
        Ok(())
    }

    /// Counts bits that flip in a codeword of `length` bits, and refuses what cannot flip.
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

    /// Ends the round: applies the faults to what was to be sent, and lets survivors receive.
    ///
    /// # Errors
    /// A sentence, if the model does not grant one of the faults.
    pub fn hear(
        &mut self,
        outgoing: &[Outgoing<R::Message>],
        faults: &[Fault<R::Message>],
    ) -> Result<(), String> {
        let plan = self.plan(faults)?;
        if let Some(recorder) = &mut self.recorder {
            for (process, reached) in &plan.crashes {
                recorder.crashed(self.round, *process, reached);
            }
        }
        let size = self.arena.group.size();
        let mut common: Vec<Option<R::Message>> = vec![None; size];
        let mut own: Vec<Exceptions<R::Message>> = vec![Vec::new(); size];
        for (at, out) in outgoing.iter().enumerate() {
            let from = Process(at as u16);
            match (out, &plan.edits[at]) {
                (Outgoing::All(message), None) if self.recorder.is_none() => {
                    self.count_broadcast(from, message);
                    common[at] = Some(message.clone());
                }
                (Outgoing::Nothing, None) => {}
                (_, edits) => self.deliver(from, out, edits.as_deref(), &plan, &mut own)?,
            }
        }
        let crashing: ProcessSet = plan.crashes.iter().map(|(process, _)| *process).collect();
        for process in crashing.iter() {
            self.crashed.insert(process);
            self.ledger.crashed(process, u64::from(self.round));
        }
        let gathered = R::gather(self.arena.config, &common);
        for to in self.arena.group.processes() {
            if !self.crashed.contains(to) {
                self.receive(to, &Inbox::new(&common, &own[to.index()]).gathered(&gathered));
            }
        }
        self.cost.rounds = self.round;
        self.show_states();
        Ok(())
    }

    fn receive(&mut self, to: Process, inbox: &Inbox<'_, R::Message>) {
        let pen = &self.pens[to.index()];
        let view = self.arena.view(pen, &self.margin);
        let output = engine::receive(&mut self.states[to.index()], self.round, inbox, &view);
        let cited = self.margin.take_cited();
        self.cited |= cited;
        let lies = self.model.faults == Faults::Byzantine && self.faulty.contains(to);
        if let Some(recorder) = &mut self.recorder {
            let shown = output.as_ref().filter(|_| !lies);
            let shown = shown.map(|o| <R::Problem as Problem>::show(o, &|v| recorder.name(v)));
            recorder.received(self.round, to, cited, shown, &self.margin, &self.states[to.index()]);
        }
        if let Some(output) = output.filter(|_| !lies) {
            self.decide(to, &output);
        }
    }

    fn decide(&mut self, who: Process, output: &RoundOutput<R>) {
        self.ledger.observe(who, u64::from(self.round), Seen::Output(output));
    }

    fn count_broadcast(&mut self, from: Process, message: &R::Message) {
        let domain = R::domain(self.arena.config);
        let [messages, items, bits] = message.cost_to_all(from, self.arena.group.n, domain);
        self.cost.messages += messages;
        self.cost.items += items;
        self.cost.bits += bits;
    }

    /// Hands one process's messages to each recipient, with the round's faults applied.
    fn deliver(
        &mut self,
        from: Process,
        out: &Outgoing<R::Message>,
        edits: Option<&[Option<Edit<'_, R::Message>>]>,
        plan: &Plan<'_, R::Message>,
        own: &mut [Exceptions<R::Message>],
    ) -> Result<(), String> {
        let crash = plan.crashes.iter().find(|(p, _)| *p == from).map(|(_, reached)| *reached);
        for to in self.arena.group.processes() {
            let honest = out.to(to);
            let edit = edits.and_then(|row| row[to.index()].as_ref());
            let cut = crash.is_some_and(|reached| !reached.contains(to)) && to != from;
            let letter = Letter { from, to, honest, edit, cut };
            if let Some(message) = self.carry(&letter)? {
                own[to.index()].push((from, Some(message)));
            }
        }
        Ok(())
    }

    /// What arrives of one message; counts it and records it.
    fn carry(&mut self, letter: &Letter<'_, R::Message>) -> Result<Option<R::Message>, String> {
        let Letter { from, to, honest, edit, cut } = *letter;
        let mut missed = false;
        let sent: Option<R::Message> = match edit {
            _ if cut => None,
            Some(Edit::Say(said, _)) => said.cloned(),
            Some(Edit::Omit) => None,
            Some(Edit::Miss) => {
                self.losses += u32::from(self.model.is_lossy() && honest.is_some());
                let most = self.model.losses_max;
                if most != UNBOUNDED && self.losses > most.into() {
                    return Err(format!("this would lose more than {most} messages"));
                }
                missed = true;
                honest.cloned()
            }
            Some(Edit::Flip(flipped)) => {
                let read = self.flip_message(from, to, honest, flipped)?;
                missed = read.is_none();
                read.or_else(|| honest.cloned())
            }
            None => honest.cloned(),
        };
        // A message that stands for none is silence.
        let sent = sent.filter(|message| message.messages(to) > 0);
        if let Some(message) = sent.as_ref().filter(|_| from != to) {
            let domain = R::domain(self.arena.config);
            self.cost.messages += message.messages(to);
            self.cost.items += message.items(to);
            self.cost.bits += message.cost_bits(to, domain);
        }
        if let Some(recorder) = self.recorder.as_mut().filter(|_| from != to) {
            recorder.carried(self.round, letter, sent.as_ref(), missed);
        }
        Ok(sent.filter(|_| !missed))
    }

    /// The message read if bits have flipped; `None` if the receiver detects an error.
    fn flip_message(
        &mut self,
        from: Process,
        to: Process,
        honest: Option<&R::Message>,
        flipped: &[u32],
    ) -> Result<Option<R::Message>, String> {
        let domain = R::domain(self.arena.config);
        let Some(message) = honest else {
            let round = self.round;
            return Err(format!("{from} sends nothing to {to} in round {round}: no bit can flip"));
        };
        let code = self.model.protection.messages;
        self.count_flips(from, flipped, code.length(message.bits(domain)), "the message")?;
        Ok(read_flipped(message, code, flipped, domain))
    }
}

/// What one receiver gets instead of what is sent to everybody, in order of sender.
type Exceptions<M> = Vec<(Process, Option<M>)>;

fn bits(width: u32) -> String {
    match width {
        0 => "no bits".into(),
        1 => "one bit, bit 0".into(),
        _ => format!("{width} bits, from bit 0"),
    }
}
