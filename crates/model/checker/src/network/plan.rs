//! A run that the search found, as a plan for the simulator: made again there, it is judged by
//! another engine, drawn, saved and replayed like any run in time.

use std::collections::BTreeMap;

use quorate_kernel::{Links, Process};
use quorate_semantics::{CutShort, FaultEvent, Manner, Word};
use quorate_simulator::{Asked, Fate, Letter, NEVER, Plan, Twin};

use super::question::run::{Done, Move, STEP_TICKS, Shown, What};

impl Shown {
    /// Writes the run into a plan that has its conditions and inputs: one step each millisecond.
    ///
    /// Traitors are mute but for their words, unless further copies of them are given: then each
    /// follows the protocol in several copies. `over` says that nothing more must happen after the
    /// last step: what has not arrived by then never does. Otherwise it is still on its way when
    /// the run ends. `hear` says that the run tells what traitors hear, and when.
    pub fn schedule(
        &self,
        (traitors, twins, doomed): (&[Process], Option<&[Twin]>, &[Process]),
        (over, hear): (bool, bool),
        plan: &mut Plan,
    ) {
        let end = ((self.moves.len() + self.last.len()) as u64 + 1) * STEP_TICKS;
        plan.over_at = if over { NEVER } else { end };
        plan.link_model.delay_ticks = (1, 1);
        match twins {
            None => plan.traitors = traitors.iter().map(|who| (*who, Manner::Silent)).collect(),
            Some(twins) => {
                plan.faulty = traitors.to_vec();
                plan.twins = twins.to_vec();
            }
        }
        plan.requests.clear();
        plan.plain_lots = true;
        let mut clock = Clock {
            plan,
            sent: BTreeMap::new(),
            carried: BTreeMap::new(),
            lots: BTreeMap::new(),
            settings: BTreeMap::new(),
            outages: Vec::new(),
        };
        for (who, boot) in self.boots.iter().enumerate() {
            clock.done(Process(who as u16), boot, 0);
        }
        for (at, one) in self.moves.iter().chain(&self.last).enumerate() {
            clock.step(one, (at as u64 + 1) * STEP_TICKS);
        }
        clock.plan.requests.extend(self.unanswered().map(|(process, number)| Asked {
            number,
            at: 2 * NEVER,
            process,
        }));
        if let Some(circle) = self.circle {
            clock.plan.circle = Some((circle as u64 + 1) * STEP_TICKS - STEP_TICKS / 4);
            // In a fair run even the messages arrive that are ignored.
            for (letter, moves) in &self.ignored {
                let delay = *moves as u64 * STEP_TICKS + STEP_TICKS / 8 - clock.sent[letter];
                clock.plan.fates.entry(*letter).or_insert(Fate::Arrives(delay));
            }
        }
        for who in doomed {
            let last = self.moves.iter().rposition(|one| one.process == *who);
            if last.is_some_and(|last| self.circle.is_some_and(|circle| last >= circle)) {
                clock.plan.faulty.push(*who);
                continue;
            }
            let at = last.map_or(0, |last| (last as u64 + 1) * STEP_TICKS) + STEP_TICKS / 2;
            let crash = FaultEvent::Crash { process: *who, within: None, forgotten: 0 };
            clock.plan.fault_events.push((at, crash));
        }
        let mut faulty: Vec<Process> = traitors.iter().chain(doomed).copied().collect();
        let group = clock.plan.inputs.len();
        faulty.extend((group..self.boots.len()).map(|at| Process(at as u16)));
        let deaf = if twins.is_some() || hear { &[] } else { traitors };
        clock.rest((deaf, &faulty), over.then_some(end));
        plan.sort();
    }

    /// The requests that a crash cut short, and that a restarted process has not got again.
    fn unanswered(&self) -> impl Iterator<Item = (Process, u32)> + '_ {
        self.moves.iter().enumerate().filter_map(|(at, one)| {
            let What::Request { number } = one.what else { return None };
            let later = || self.moves[at + 1..].iter().filter(|next| next.process == one.process);

            let is_open = one.cut.is_some() && later().all(|next| next.what != one.what);
            (is_open && later().next().is_some()).then_some((one.process, number))
        })
    }
}

/// Turns an order of steps into times.
struct Clock<'p> {
    plan: &'p mut Plan,
    /// The time at which each message was sent.
    sent: BTreeMap<Letter, u64>,
    carried: BTreeMap<(Process, Process), u32>,
    lots: BTreeMap<Process, u32>,
    /// The times at which each process set its timers.
    settings: BTreeMap<Process, Vec<u64>>,
    /// Each crash: of whom, when, and until when; for ever if it is `NEVER`.
    outages: Vec<(Process, u64, u64)>,
}

impl Clock<'_> {
    fn step(&mut self, one: &Move, at: u64) {
        let who = one.process;
        let before = at - 1;
        match &one.what {
            What::Deliver { from, number } => {
                self.arrives(Letter { from: *from, to: who, number: *number }, at, one);
            }
            What::Request { number } => {
                self.plan.requests.push(Asked { number: *number, at, process: who });
            }
            What::Timer { setting } => {
                let set = self.settings.get(&who).and_then(|all| all.get(*setting as usize));
                let ticks = at - set.copied().unwrap_or(0);
                self.plan.timers.insert((who, *setting), ticks);
            }
            What::Word { from, reading } => {
                let word = Word::Reading(reading.clone());
                self.plan
                    .fault_events
                    .push((before, FaultEvent::Say { from: *from, to: who, word }));
            }
            What::Crash => {
                let forgotten = one.forgotten;
                self.plan
                    .fault_events
                    .push((at, FaultEvent::Crash { process: who, within: None, forgotten }));
            }
            What::Restart => {
                self.plan.fault_events.push((at, FaultEvent::Restart { process: who }))
            }
            What::Flip => {
                let (record, bits) = one.bits.clone().unwrap_or_default();
                let flip = |bit| match record {
                    None => FaultEvent::FlipState { process: who, bit },
                    Some(record) => FaultEvent::FlipRecord { process: who, record, bit },
                };
                self.plan.fault_events.extend(bits.into_iter().map(|bit| (at, flip(bit))));
                if record.is_none() && !self.plan.conditions.protection.is_none() {
                    // Nothing, unless it has detected the error and stopped.
                    let restart = FaultEvent::Restart { process: who };
                    self.plan.fault_events.push((at + 1, restart));
                }
            }
            What::Lose => {}
            What::Calm => self.plan.calm_from = at,
        }
        if one.what == What::Restart
            && let Some(outage) = self.outages.iter_mut().rfind(|outage| outage.0 == who)
        {
            outage.2 = at;
        }
        if one.what == What::Crash || one.cut.is_some() {
            self.outages.push((who, at, NEVER));
        }
        if let Some((passed, stored, reached)) = &one.cut {
            let reached = reached.iter().copied().collect();
            let within = Some(CutShort { passed: *passed, stored: *stored, reached });
            let crash = FaultEvent::Crash { process: who, within, forgotten: one.forgotten };
            self.plan
                .fault_events
                .push((if one.what == What::Restart { at } else { before }, crash));
        }
        self.done(who, &one.done, at);
    }

    fn arrives(&mut self, letter: Letter, at: u64, one: &Move) {
        let sent = self.sent.get(&letter).copied().unwrap_or(0);
        let delay = at - sent;
        let fate = match self.plan.fates.get(&letter) {
            Some(Fate::Arrives(first)) => Fate::Twice(*first, delay),
            Some(twice @ Fate::Twice(..)) => {
                self.plan.repeats.push((letter, delay));
                *twice
            }
            _ => Fate::Arrives(delay),
        };
        self.plan.fates.insert(letter, fate);
        for bit in one.bits.iter().flat_map(|(_, bits)| bits) {
            // One step may send several messages on a link.
            let earlier = self.sent.range(Letter { number: 0, ..letter }..letter);
            let skip = earlier.filter(|(_, at)| **at == sent).count() as u32;
            let flip =
                FaultEvent::FlipMessage { from: letter.from, to: letter.to, skip, bit: *bit };
            self.plan.fault_events.push((sent.saturating_sub(STEP_TICKS / 2), flip));
        }
    }

    fn done(&mut self, who: Process, done: &Done, at: u64) {
        let lots = self.lots.entry(who).or_default();
        for lot in &done.lots {
            self.plan.choices.insert((who, *lots), *lot);
            *lots += 1;
        }
        self.plan.coins.extend(done.tosses.iter().copied());
        let settings = self.settings.entry(who).or_default();
        settings.extend((0..done.sets).map(|_| at));
        for to in &done.sends {
            let carried = self.carried.entry((who, *to)).or_default();
            self.sent.insert(Letter { from: who, to: *to, number: *carried }, at);
            *carried += 1;
        }
    }

    /// What has not arrived never does, or not before the run ends; so with timers.
    ///
    /// At the end of a run that is over, what correct processes sent to each other over links that
    /// lose nothing arrives last of all, where it changes nothing.
    fn rest(&mut self, (traitors, faulty): (&[Process], &[Process]), over: Option<u64>) {
        let keeps = self.plan.conditions.links != Links::Lossy;
        let strong = self.plan.conditions.links == Links::Strong;
        let mut last = over.unwrap_or(0);
        for (letter, sent) in self.sent.iter().filter(|(l, _)| !traitors.contains(&l.to)) {
            let is_hit = |(who, from, until): &(Process, u64, u64)| {
                *who == letter.to && until > sent || *who == letter.from && from >= sent && !strong
            };
            let sure = keeps
                && !faulty.contains(&letter.from)
                && !faulty.contains(&letter.to)
                && !self.outages.iter().any(is_hit);
            if self.plan.fates.contains_key(letter) {
                continue;
            }
            let later = *letter..=Letter { number: u32::MAX, ..*letter };
            let is_skipped = self.plan.conditions.fifo && self.plan.fates.range(later).count() > 0;
            let fate = match over {
                _ if is_skipped => Fate::Lost,
                None => Fate::Arrives(NEVER),
                Some(_) if sure => {
                    last += STEP_TICKS;
                    Fate::Arrives(last - sent)
                }
                Some(_) => Fate::Lost,
            };
            self.plan.fates.insert(*letter, fate);
        }
        for (who, settings) in &self.settings {
            for setting in 0..settings.len() as u32 {
                self.plan.timers.entry((*who, setting)).or_insert(2 * NEVER);
            }
        }
    }
}
