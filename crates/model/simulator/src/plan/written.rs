//! Plans as data in a trace, and back.

use quorate_kernel::{Process, ProcessSet, Value};
use quorate_semantics::{CutShort, FaultEvent, Manner, Word};
use quorate_trace::{Fate as FateText, Plan as PlanText, Upset as UpsetText, Word as WordText};

use super::link_model::{Fate, LinkModel, Rate};
use crate::plan::{Letter, Omitting, Plan, Twin};

fn numbers(set: &ProcessSet) -> Vec<u16> {
    set.iter().map(|who| who.0).collect()
}

fn set(numbers: &[u16]) -> ProcessSet {
    numbers.iter().map(|who| Process(*who)).collect()
}

impl Plan {
    /// The plan as data. The values that processes are given are the caller's to name.
    pub fn written(&self, inputs: Vec<Option<String>>, asks: Vec<String>) -> PlanText {
        let link_model = &self.link_model;
        let requests = self.requests.iter();
        PlanText {
            until: self.over_at,
            events_min: self.events_min,
            repeats: self
                .repeats
                .iter()
                .map(|(at, delay)| (at.from.0, at.to.0, at.number, *delay))
                .collect(),
            weather: quorate_trace::Weather {
                delay_ticks: link_model.delay_ticks,
                slow: link_model.slow.0,
                slow_factor: link_model.slow_factor,
                loss: link_model.loss.0,
                again: link_model.again.0,
                orphaned: link_model.orphaned.0,
            },
            inputs,
            asks,
            requests: requests.map(|one| (one.number, one.at, one.process.0)).collect(),
            upsets: self
                .fault_events
                .iter()
                .map(|(at, fault_event)| (*at, upset_text(fault_event)))
                .collect(),
            traitors: self
                .traitors
                .iter()
                .map(|(who, manner)| (who.0, manner.word().into()))
                .collect(),
            twins: self
                .twins
                .iter()
                .map(|twin| (twin.of.0, twin.input.map(|value| value.0)))
                .collect(),
            omitting: self
                .omitting
                .iter()
                .map(|one| (one.process.0, one.sends.0, one.receives.0))
                .collect(),
            faulty: self.faulty.iter().map(|who| who.0).collect(),
            fates: self
                .fates
                .iter()
                .map(|(at, fate)| (at.from.0, at.to.0, at.number, fate_text(*fate)))
                .collect(),
            lies: self
                .lies
                .iter()
                .map(|(at, word)| (at.from.0, at.to.0, at.number, word_text(word)))
                .collect(),
            choices: self.choices.iter().map(|((who, k), lot)| (who.0, *k, *lot)).collect(),
            timers: self.timers.iter().map(|((who, k), ticks)| (who.0, *k, *ticks)).collect(),
            coins: self.coins.iter().map(|(toss, coin)| (*toss, *coin)).collect(),
            plain_lots: self.plain_lots,
            circle: self.circle,
        }
    }

    /// Takes from data all but the seed, the conditions, the times and the requests.
    ///
    /// # Errors
    /// If it names a process that is not in a group of `n`, or a manner that there is not.
    pub fn adopt(&mut self, text: &PlanText, n: u16) -> Result<(), String> {
        let link_model = &text.weather;
        if link_model.delay_ticks.0 > link_model.delay_ticks.1 {
            return Err("its shortest delay is longer than its longest".into());
        }
        self.link_model = LinkModel {
            delay_ticks: link_model.delay_ticks,
            slow: Rate(link_model.slow),
            slow_factor: link_model.slow_factor.max(1),
            loss: Rate(link_model.loss),
            again: Rate(link_model.again),
            orphaned: Rate(link_model.orphaned),
        };
        let known = |who: u16, n: u16| match who < n {
            true => Ok(Process(who)),
            false => Err(format!("its plan names p{who}, and there are {n} processes")),
        };
        for (of, input) in &text.twins {
            self.twins.push(Twin { of: known(*of, n)?, input: input.map(Value) });
        }
        let n = n.saturating_add(self.twins.len().min(usize::from(u16::MAX)) as u16);
        let known = |who: u16| known(who, n);
        (self.over_at, self.events_min) = (text.until, text.events_min);
        for (from, to, number, delay) in &text.repeats {
            let letter = Letter { from: known(*from)?, to: known(*to)?, number: *number };
            self.repeats.push((letter, *delay));
        }
        self.fault_events = Vec::new();
        for (at, fault_event) in &text.upsets {
            let fault_event = upset_of(fault_event);
            let places = [fault_event.place(), second_place(&fault_event)];
            places.iter().flatten().try_for_each(|who| known(who.0).map(drop))?;
            self.fault_events.push((*at, fault_event));
        }
        for (who, word) in &text.traitors {
            let manner = Manner::ALL.into_iter().find(|manner| manner.word() == word);
            let manner = manner.ok_or_else(|| format!("a traitor cannot be {word:?}"))?;
            self.traitors.push((known(*who)?, manner));
        }
        for (who, sends, receives) in &text.omitting {
            let (sends, receives) = (Rate(*sends), Rate(*receives));
            self.omitting.push(Omitting { process: known(*who)?, sends, receives });
        }
        for who in &text.faulty {
            self.faulty.push(known(*who)?);
        }
        for (from, to, number, fate) in &text.fates {
            let letter = Letter { from: known(*from)?, to: known(*to)?, number: *number };
            self.fates.insert(letter, fate_of(fate));
        }
        for (from, to, number, word) in &text.lies {
            let letter = Letter { from: known(*from)?, to: known(*to)?, number: *number };
            self.lies.insert(letter, word_of(word));
        }
        self.choices =
            text.choices.iter().map(|(who, k, lot)| ((Process(*who), *k), *lot)).collect();
        self.timers =
            text.timers.iter().map(|(who, k, ticks)| ((Process(*who), *k), *ticks)).collect();
        self.coins = text.coins.iter().copied().collect();
        (self.plain_lots, self.circle) = (text.plain_lots, text.circle);
        Ok(())
    }
}

fn second_place(fault_event: &FaultEvent) -> Option<Process> {
    match fault_event {
        FaultEvent::FlipMessage { to, .. } | FaultEvent::Say { to, .. } => Some(*to),
        _ => None,
    }
}

fn fate_text(fate: Fate) -> FateText {
    match fate {
        Fate::Arrives(delay) => FateText::Arrives(delay),
        Fate::Twice(delay, again) => FateText::Twice(delay, again),
        Fate::Lost => FateText::Lost,
        Fate::Omitted => FateText::Omitted,
        Fate::Missed(delay) => FateText::Missed(delay),
    }
}

fn fate_of(fate: &FateText) -> Fate {
    match *fate {
        FateText::Arrives(delay) => Fate::Arrives(delay),
        FateText::Twice(delay, again) => Fate::Twice(delay, again),
        FateText::Lost => Fate::Lost,
        FateText::Omitted => Fate::Omitted,
        FateText::Missed(delay) => Fate::Missed(delay),
    }
}

fn word_text(word: &Word) -> WordText {
    match word {
        Word::Silence => WordText::Silence,
        Word::Reading(reading) => WordText::Reading(reading.clone()),
        Word::Drawn(drawn) => WordText::Drawn(*drawn),
        Word::Garbled(drawn) => WordText::Garbled(*drawn),
        Word::Split => WordText::Split,
    }
}

fn word_of(word: &WordText) -> Word {
    match word {
        WordText::Silence => Word::Silence,
        WordText::Reading(reading) => Word::Reading(reading.clone()),
        WordText::Drawn(drawn) => Word::Drawn(*drawn),
        WordText::Garbled(drawn) => Word::Garbled(*drawn),
        WordText::Split => Word::Split,
    }
}

fn upset_text(fault_event: &FaultEvent) -> UpsetText {
    match fault_event {
        FaultEvent::Crash { process, within, forgotten } => UpsetText::Crash {
            process: process.0,
            within: within.as_ref().map(|cut| (cut.stored, numbers(&cut.reached))),
            passed: within.as_ref().map_or(0, |cut| cut.passed),
            forgotten: *forgotten,
        },
        FaultEvent::Restart { process } => UpsetText::Restart { process: process.0 },
        FaultEvent::Pause { process, ticks } => {
            UpsetText::Pause { process: process.0, ticks: *ticks }
        }
        FaultEvent::Step { process, ticks } => {
            UpsetText::Step { process: process.0, ticks: *ticks }
        }
        FaultEvent::Drift { process, ppm } => UpsetText::Drift { process: process.0, ppm: *ppm },
        FaultEvent::Cut { from, to } => UpsetText::Cut { from: numbers(from), to: numbers(to) },
        FaultEvent::Heal { from, to } => UpsetText::Heal { from: numbers(from), to: numbers(to) },
        FaultEvent::FlipState { process, bit } => {
            UpsetText::FlipState { process: process.0, bit: *bit }
        }
        FaultEvent::FlipRecord { process, record, bit } => {
            UpsetText::FlipRecord { process: process.0, record: *record, bit: *bit }
        }
        FaultEvent::FlipMessage { from, to, skip, bit } => {
            let skip = Some(*skip).filter(|skip| *skip > 0);
            UpsetText::FlipMessage { from: from.0, to: to.0, skip, bit: *bit }
        }
        FaultEvent::Say { from, to, word } => {
            UpsetText::Say { from: from.0, to: to.0, word: word_text(word) }
        }
    }
}

fn upset_of(fault_event: &UpsetText) -> FaultEvent {
    let one = Process;
    match fault_event {
        UpsetText::Crash { process, within, passed, forgotten } => FaultEvent::Crash {
            process: one(*process),
            within: within.as_ref().map(|(stored, reached)| CutShort {
                passed: *passed,
                stored: *stored,
                reached: set(reached),
            }),
            forgotten: *forgotten,
        },
        UpsetText::Restart { process } => FaultEvent::Restart { process: one(*process) },
        UpsetText::Pause { process, ticks } => {
            FaultEvent::Pause { process: one(*process), ticks: *ticks }
        }
        UpsetText::Step { process, ticks } => {
            FaultEvent::Step { process: one(*process), ticks: *ticks }
        }
        UpsetText::Drift { process, ppm } => {
            FaultEvent::Drift { process: one(*process), ppm: *ppm }
        }
        UpsetText::Cut { from, to } => FaultEvent::Cut { from: set(from), to: set(to) },
        UpsetText::Heal { from, to } => FaultEvent::Heal { from: set(from), to: set(to) },
        UpsetText::FlipState { process, bit } => {
            FaultEvent::FlipState { process: one(*process), bit: *bit }
        }
        UpsetText::FlipRecord { process, record, bit } => {
            FaultEvent::FlipRecord { process: one(*process), record: *record, bit: *bit }
        }
        UpsetText::FlipMessage { from, to, skip, bit } => {
            let skip = skip.unwrap_or(0);
            FaultEvent::FlipMessage { from: one(*from), to: one(*to), skip, bit: *bit }
        }
        UpsetText::Say { from, to, word } => {
            FaultEvent::Say { from: one(*from), to: one(*to), word: word_of(word) }
        }
    }
}
