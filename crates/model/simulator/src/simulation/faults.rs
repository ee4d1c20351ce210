//! What is done to a run: faults, lies, messages put on the wire, and the end.

mod flips;

use quorate_kernel::{Bits, Effects, Ledger, Links, Message, Process, ProcessSet, Protocol};
use quorate_semantics::{DAMAGE, Effect, FaultEvent, Occurrence, Word, read_flipped};

pub(super) use self::flips::PendingFlip;
use crate::plan::Letter;
use crate::plan::link_model::{Fate, Purpose, draw};
use crate::simulation::{Due, Simulation};
use crate::words::{Lie, Offered, Speaker, Spoken, all_words, speak, word_of};

/// The reason why a process cannot boot.
const UNREADABLE: &str = "every record on the disk can be read";

/// The most words of a vocabulary that are looked through for one that somebody wrote down.
const WORDS_MAX: usize = 1 << 20;

impl<P: Protocol> Simulation<'_, P> {
    /// Puts a message on the wire where nothing is said of single messages.
    #[inline]
    pub(crate) fn carry_plainly(&mut self, letter: Letter, message: P::Message) {
        let plan = self.plan;
        self.outcome.messages += message.messages(self.named(letter.to));
        let drawn = self.fate_draws.on(letter.occasion());
        let fate = plan.link_model.fate(&plan.conditions, self.now, plan.calm_from, drawn);
        self.launch(letter, fate, 0, message);
    }

    /// Puts a message on the wire. `lie` says what the honest machine would have said instead, and
    /// which word it was.
    #[cold]
    pub(crate) fn carry(&mut self, letter: Letter, message: P::Message, lie: Option<Lie<P>>) {
        let (from, to) = (letter.from, letter.to);
        let plan = self.plan;
        let mut fate = match plan.fates.is_empty() {
            false => plan.fates.get(&letter).copied(),
            true => None,
        };
        if fate.is_none() && !plan.omitting.is_empty() {
            fate = self.omission(letter);
        }
        let fate = fate.unwrap_or_else(|| {
            let drawn = self.fate_draws.on(letter.occasion());
            plan.link_model.fate(&plan.conditions, self.now, plan.calm_from, drawn)
        });
        if let Some(fates) = &mut self.fates {
            fates.insert(letter, fate);
        }
        if fate == Fate::Omitted {
            if let Some(recorder) = &mut self.recorder {
                recorder.unsent(self.now, from, to, &message, "omission");
            }
            return;
        }
        self.outcome.messages += message.messages(self.named(to));
        let mut message = message;
        let (mut event, mut damaged) = (0, false);
        if self.recorder.is_some() || !self.flips.is_empty() {
            (event, damaged) = self.written(from, to, &mut message, lie);
        }
        match damaged {
            true => self.lose(letter, event, DAMAGE),
            false => self.launch(letter, fate, event, message),
        }
    }

    pub(super) fn lose(&mut self, letter: Letter, event: u32, cause: &str) {
        self.nodes[letter.from.index()].lost_to.insert(letter.to);
        self.outcome.lost += 1;
        if let Some(recorder) = &mut self.recorder {
            recorder.lost(self.now, letter.to, letter.from, event, cause);
        }
    }

    /// Writes down what is sent, and flips the bits of it that are due to flip. What is returned is
    /// the event, and whether the receiver will detect an error.
    fn written(
        &mut self,
        from: Process,
        to: Process,
        message: &mut P::Message,
        lie: Option<Lie<P>>,
    ) -> (u32, bool) {
        let domain = P::domain(self.arena.config);
        let code = self.plan.conditions.protection.messages;
        let length = code.length(message.bits(domain));
        let (mut flipped, mut damaged) = (None, false);
        // Those that flip at the same time hit the same message.
        let is_next = |flip: &PendingFlip| flip.link == (from, to) && flip.skip == 0;
        let first = self.flips.iter().copied().find(is_next);
        if let Some(first) = first.filter(|_| length > 0) {
            let is_due = |flip: &mut PendingFlip| is_next(flip) && flip.since == first.since;
            let due: Vec<u32> = self.flips.extract_if(.., is_due).map(|flip| flip.bit).collect();
            let bits = distinct(due.into_iter(), length);
            let before = message.clone();
            match read_flipped(message, code, &bits, domain) {
                Some(read) => *message = read,
                None => damaged = true,
            }
            flipped = (!bits.is_empty()).then_some((bits, before));
        }
        for flip in self.flips.iter_mut().filter(|flip| flip.link == (from, to)) {
            flip.skip = flip.skip.saturating_sub(1);
        }
        let named = self.named(to);
        let Some(recorder) = &mut self.recorder else { return (0, damaged) };
        self.outcome.bits += message.cost_bits(named, domain);
        (recorder.sent(self.now, from, to, message, flipped, lie), damaged)
    }

    /// Lets a message meet its fate: nearly always it arrives, once.
    #[inline(always)]
    fn launch(&mut self, letter: Letter, fate: Fate, event: u32, message: P::Message) {
        let (now, sent_at) = (self.now, self.now);
        let life = self.nodes[letter.from.index()].life;
        let due = |again, message| Due::Message { letter, sent_at, life, event, again, message };
        let delay = match fate {
            Fate::Arrives(delay) => delay,
            Fate::Twice(delay, again) => {
                let more = self.plan.repeats.iter().filter(|(of, _)| *of == letter);
                let mut delays = vec![delay, again];
                delays.extend(more.map(|(_, delay)| *delay));
                delays.sort_unstable();
                for (copy, delay) in delays.into_iter().enumerate() {
                    let at = self.network.arrival(letter, now.saturating_add(delay));
                    self.queue.push(at, due(copy > 0, message.clone()));
                }
                return;
            }
            Fate::Lost => return self.lose(letter, event, "link"),
            Fate::Missed(_) => {
                if let Some(recorder) = &mut self.recorder {
                    recorder.missed(now, letter.to, letter.from, event);
                }
                return;
            }
            Fate::Omitted => return,
        };
        let at = self.network.arrival(letter, now.saturating_add(delay));
        self.queue.push(at, due(false, message));
    }

    fn omission(&self, letter: Letter) -> Option<Fate> {
        if self.now >= self.plan.calm_from && self.plan.calm_from > 0 {
            return None;
        }
        let drawn = draw(self.plan.seed, Purpose::Omission, letter.occasion());
        let of = |who: Process| self.plan.omitting.iter().find(|one| one.process == who);
        let hits = |rate: crate::Rate, part: u64| part & 0xffff < u64::from(rate.0);
        if of(letter.from).is_some_and(|one| hits(one.sends, drawn)) {
            return Some(Fate::Omitted);
        }
        let missed = of(letter.to).is_some_and(|one| hits(one.receives, drawn >> 16));
        missed.then_some(Fate::Missed(self.plan.link_model.delay_ticks.0))
    }

    /// What a traitor has at hand. Out of turn the adversary looks at the process that it lies to,
    /// since it sees everything.
    pub(crate) fn speaker(&self, sees: Process) -> Speaker<'_, P> {
        Speaker {
            group: self.arena.group,
            config: self.arena.config,
            traitors: &self.traitors,
            seen: &self.seen,
            state: self.nodes[sees.index()].host.state(),
        }
    }

    /// What a traitor says instead of the truth.
    pub(crate) fn lie(&mut self, letter: Letter, honest: P::Message) {
        if self.offered.as_ref().is_some_and(|(wanted, _)| *wanted == letter) {
            let words = all_words(&self.speaker(letter.from), letter, &honest, WORDS_MAX);
            self.offered = Some((letter, Some(Offered { honest: honest.clone(), words })));
        }
        let drawn = draw(self.plan.seed, Purpose::Lie, letter.occasion());
        let manner = self.plan.traitors.iter().find(|(who, _)| *who == letter.from);
        let word = match (self.plan.lies.get(&letter), manner) {
            (Some(word), _) => Some(word.clone()),
            (None, Some((_, manner))) => word_of(*manner, drawn),
            (None, None) => None,
        };
        let Some(word) = word else { return self.carry(letter, honest, None) };
        let spoken =
            speak(&self.speaker(letter.from), letter.from, letter.to, Some(&honest), &word);
        self.utter(letter, spoken, Some(honest));
    }

    fn utter(&mut self, letter: Letter, spoken: Spoken<P>, honest: Option<P::Message>) {
        let Spoken { message, reading } = spoken;
        match (message, honest) {
            (Some(message), Some(honest)) if message == honest => {
                self.carry(letter, message, None);
            }
            (Some(message), honest) => {
                self.outcome.lies += 1;
                self.carry(letter, message, Some(Lie { honest, reading }));
            }
            (None, Some(honest)) => {
                self.outcome.lies += 1;
                if let Some(recorder) = &mut self.recorder {
                    recorder.unsent(self.now, letter.from, letter.to, &honest, "silence");
                }
            }
            (None, None) => {}
        }
    }

    pub(crate) fn fault_event(&mut self, number: u32, effects: &mut Effects<P>) {
        self.upsets_left -= 1;
        let plan = self.plan;
        let fault_event = &plan.fault_events[number as usize].1;
        if let Some(node) = fault_event.place().and_then(|who| self.nodes.get(who.index())) {
            self.outcome.met.push((fault_event.word(), node.phase));
        }
        match fault_event {
            FaultEvent::Crash { process, within: None, forgotten } => {
                if self.nodes[process.index()].host.is_up() {
                    self.down(*process, *forgotten, None);
                    if P::is_observed(self.arena.config) {
                        self.end_step(*process);
                    }
                }
            }
            FaultEvent::Crash { process, within: Some(cut), forgotten } => {
                self.nodes[process.index()].armed = Some((cut.clone(), *forgotten));
            }
            FaultEvent::Restart { process } => self.up(*process, number, effects),
            FaultEvent::Pause { process, ticks } => {
                let until = self.now.saturating_add(*ticks);
                self.nodes[process.index()].paused_until = until;
                self.queue.push(until, Due::Resume);
                self.note(*process, quorate_trace::What::Pause { ticks: *ticks });
            }
            FaultEvent::Step { process, ticks } => self.clock_steps(*process, *ticks),
            FaultEvent::Drift { process, ppm } => {
                self.nodes[process.index()].drift_ppm = *ppm;
                self.note(*process, quorate_trace::What::Drift { ppm: *ppm });
            }
            FaultEvent::Cut { from, to } => {
                self.network.cut(from, to, self.now);
                let (from, to) = (numbers(from), numbers(to));
                self.note(Process(0), quorate_trace::What::Cut { from, to });
            }
            FaultEvent::Heal { from, to } => {
                self.network.heal(from, to);
                self.resume_soon();
                let (from, to) = (numbers(from), numbers(to));
                self.note(Process(0), quorate_trace::What::Heal { from, to });
            }
            FaultEvent::FlipMessage { .. } => {
                self.flips.extend(PendingFlip::of(self.now, fault_event).filter(|_| self.now > 0));
            }
            FaultEvent::FlipState { process, .. } => {
                let bits = self.at_once(number, |event| match event {
                    FaultEvent::FlipState { process: who, bit } if who == process => Some(*bit),
                    _ => None,
                });
                self.flip_state(*process, &bits);
            }
            FaultEvent::FlipRecord { process, record, .. } => {
                let here = (process, record);
                let bits = self.at_once(number, |event| match event {
                    FaultEvent::FlipRecord { process, record, bit }
                        if (process, record) == here =>
                    {
                        Some(*bit)
                    }
                    _ => None,
                });
                self.flip_record(*process, *record, &bits);
            }
            FaultEvent::Say { from, to, word } => self.say(*from, *to, word),
        }
        self.judge_prefix();
        self.look_whether_complete();
    }

    fn note(&mut self, who: Process, what: quorate_trace::What) {
        if let Some(recorder) = &mut self.recorder {
            recorder.note(self.now, who, what);
        }
    }

    fn say(&mut self, from: Process, to: Process, word: &Word) {
        if from == to || !self.nodes[from.index()].host.is_up() {
            return;
        }
        let spoken = speak(&self.speaker(to), from, to, None, word);
        if spoken.message.is_some() {
            let letter = Letter { from, to, number: self.network.number(from, to) };
            self.utter(letter, spoken, None);
        }
    }

    /// The bits of a datum that flip at the same time as a fault event says, if it is the first
    /// that says so; none if they have flipped already.
    fn at_once(&self, number: u32, bit: impl Fn(&FaultEvent) -> Option<u32>) -> Vec<u32> {
        let events = &self.plan.fault_events;
        let now = events[number as usize].0;
        let same = (0..).zip(events).filter(|(_, (at, _))| *at == now);
        let mut bits = same.filter_map(|(at, (_, event))| Some((at, bit(event)?))).peekable();
        let is_first = bits.peek().is_some_and(|(first, _)| *first == number);
        bits.map(|(_, bit)| bit).filter(|_| is_first).collect()
    }

    /// Flips bits of the codeword of a state. A process that detects it goes down.
    fn flip_state(&mut self, who: Process, bits: &[u32]) {
        let domain = P::domain(self.arena.config);
        let code = self.plan.conditions.protection.states;
        let node = &mut self.nodes[who.index()];
        let Some(before) = node.host.state().cloned() else { return };
        let width = before.bits(domain);
        let bits = distinct(bits.iter().copied(), code.length(width));
        if bits.is_empty() {
            return;
        }
        let effect = code.effect(width, &bits);
        if let Effect::Unnoticed(wrong) = &effect {
            wrong.iter().rev().for_each(|bit| _ = node.host.flip_state(*bit, domain));
        }
        self.outcome.hit.insert(who);
        if let (Some(recorder), Some(after)) = (&mut self.recorder, node.host.state()) {
            recorder.flipped(self.now, who, &bits, &before, after);
        }
        if effect == Effect::Detected {
            self.down(who, 0, None);
        }
    }

    /// Flips bits of the codeword of a record. A process that detects it cannot boot again.
    fn flip_record(&mut self, who: Process, record: u32, bits: &[u32]) {
        let domain = P::domain(self.arena.config);
        let code = self.plan.conditions.protection.records;
        let host = &mut self.nodes[who.index()].host;
        let count = host.disk().len() as u32;
        if count == 0 {
            return;
        }
        let record = record % count;
        let before = host.disk()[record as usize].clone();
        let width = before.bits(domain);
        let bits = distinct(bits.iter().copied(), code.length(width));
        if bits.is_empty() {
            return;
        }
        match code.effect(width, &bits) {
            Effect::None => {}
            Effect::Detected => host.damage(),
            Effect::Unnoticed(wrong) => {
                wrong.iter().rev().for_each(|bit| _ = host.flip_record(record, *bit, domain));
            }
        }
        self.outcome.hit.insert(who);
        if let Some(recorder) = &mut self.recorder {
            let after = &host.disk()[record as usize];
            recorder.flipped_record(self.now, who, (record, &bits), &before, after);
        }
    }

    /// A process goes down; `within` says how many records and messages its last step wanted, how
    /// many records were stored, and whom its messages reached.
    pub(crate) fn down(
        &mut self,
        who: Process,
        forgotten: u32,
        within: Option<((u32, u32), u32, ProcessSet)>,
    ) {
        let node = &mut self.nodes[who.index()];
        node.host.crash(self.arena.config, forgotten);
        node.life += 1;
        node.timers.clear();
        node.armed = None;
        node.paused_until = 0;
        self.own.clear();
        if who == self.named(who) {
            self.observe(who, |ledger, now| ledger.crashed(who, now));
        }
        self.resume_soon();
        self.outcome.crashes += 1;
        if let Some(recorder) = &mut self.recorder {
            recorder.crashed(self.now, who, forgotten, within);
        }
        self.look_whether_complete();
    }

    /// Restarts a process for the fault event of this number.
    fn up(&mut self, who: Process, number: u32, effects: &mut Effects<P>) {
        let node = &mut self.nodes[who.index()];
        // A crash that found no step to cut short does not come after the restart meant for it.
        node.armed = None;
        if node.host.is_up() {
            return;
        }
        if node.host.is_damaged() {
            self.note(who, quorate_trace::What::Broken { assumption: UNREADABLE.into() });
            return;
        }
        let same = node.host.reload(self.arena.config);
        if !same && !self.outcome.hit.contains(who) {
            self.outcome.replays_differ = true;
        }
        let records = node.host.records();
        // A crash within a step that follows in the same instant cuts the boot short.
        if let Some((at, FaultEvent::Crash { process, within: Some(cut), forgotten })) =
            self.plan.fault_events.get(number as usize + 1)
            && (*at, *process) == (self.now, who)
        {
            node.armed = Some((cut.clone(), *forgotten));
        }
        node.has_booted = false;
        if who == self.named(who) {
            self.observe(who, |ledger, now| ledger.restarted(who, now));
        }
        self.outcome.restarts += 1;
        self.note(who, quorate_trace::What::Restart { records });
        self.step(who, Occurrence::Boot, effects);
        self.resume_soon();
    }

    fn clock_steps(&mut self, who: Process, ticks: i64) {
        let now = self.now;
        let node = &mut self.nodes[who.index()];
        let mut timers = std::mem::take(&mut node.timers);
        for (timer, due, setting) in &mut timers {
            let earlier = i128::from(*due) - i128::from(ticks);
            *due = earlier.clamp(i128::from(now), i128::from(u64::MAX)) as u64;
            self.settings += 1;
            *setting = self.settings;
            self.queue.push(*due, Due::Timer { who, timer: timer.clone(), setting: *setting });
        }
        self.nodes[who.index()].timers = timers;
        self.note(who, quorate_trace::What::Step { ticks });
    }

    /// True if a message that meets a cut waits until it is healed.
    pub(crate) fn holds(&self) -> bool {
        self.plan.conditions.links != Links::Lossy
    }
}

/// The bits of a codeword that flip, counted round if there are fewer. One that flips twice is as
/// it was.
fn distinct(bits: impl Iterator<Item = u32>, length: u32) -> Vec<u32> {
    let mut flipped = Vec::new();
    for bit in bits.filter(|_| length > 0).map(|bit| bit % length) {
        match flipped.iter().position(|known| *known == bit) {
            Some(at) => _ = flipped.swap_remove(at),
            None => flipped.push(bit),
        }
    }
    flipped
}

fn numbers(set: &ProcessSet) -> Vec<u16> {
    set.iter().map(|who| who.0).collect()
}
