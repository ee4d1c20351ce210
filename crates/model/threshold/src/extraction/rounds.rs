//! Reads the automaton of a protocol in rounds off its handlers.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Fields, Message, Problem, Protocol, Style, Term};
use quorate_problems::Consensus;

use super::{Extract, Extraction, Extractor, Interner, distinct, number_of};
use crate::asynchronous::Asynchronous;
use crate::automaton::{
    Automaton, Body, RoundAutomaton, RoundTiming, Schedule, Step, Transition, Unknown,
};
use crate::config::Config;
use crate::count::Count;
use crate::rounds::{AsynchronousRounds, RoundView, ThresholdRounds, configure};
use crate::synchronous::Synchronous;
use crate::tally::Tally;

impl<T: ThresholdRounds> Extract for Synchronous<T> {
    const THRESHOLDS: &'static [&'static str] = T::THRESHOLDS;

    fn automaton(extraction: &Extraction<'_>) -> Result<Automaton, String> {
        let reader = Reader::<T>::new(extraction, configure::<T>(extraction.setup)?)?;
        let scope = || reader.extractor.scope(&reader.config);
        let phases = || Ok(T::phases(scope().n, scope().f).linear());
        let rotates_king = || Ok(T::rotates_king(&scope()));
        let timing = RoundTiming::Synchronous {
            phases: reader.extractor.constant("phases", phases)?,
            rotates_king: reader.extractor.constant("rotates_king", rotates_king)?,
        };
        reader.automaton(timing)
    }
}

impl<T: AsynchronousRounds> Extract for Asynchronous<T> {
    const THRESHOLDS: &'static [&'static str] = T::THRESHOLDS;

    fn automaton(extraction: &Extraction<'_>) -> Result<Automaton, String> {
        let reader = Reader::<T>::new(extraction, Self::configure(extraction.setup)?)?;
        let Reader { extractor, config, .. } = &reader;
        let believes = extractor.tree(|| {
            let announcers = extractor.oracle.unknown(Unknown::Count(0));
            Ok(T::believes(announcers, &extractor.scope(config)))
        })?;
        let mut implied_votes = Vec::new();
        for (step, messages) in (0..).zip(&reader.messages) {
            if let Some(message) =
                messages.iter().find(|message| T::step_of(message, config.domain) != Some(step))
            {
                return Err(format!(
                    "`messages` and `step_of` disagree on the step of {message:?}"
                ));
            }
            let implied = config.domain.values().map(|value| {
                extractor.constant("implied_vote", || {
                    let vote = T::implied_vote(step, value, &extractor.scope(config));
                    vote.map(|vote| number_of(&vote, messages)).transpose()
                })
            });
            implied_votes.push(implied.collect::<Result<_, _>>()?);
        }
        reader.automaton(RoundTiming::Asynchronous { believes, implied_votes })
    }
}

struct Reader<'e, T: ThresholdRounds> {
    extraction: &'e Extraction<'e>,
    extractor: Extractor,
    config: Config,
    /// The messages of each step.
    messages: Vec<Vec<T::Message>>,
}

impl<'e, T: ThresholdRounds> Reader<'e, T> {
    fn new(extraction: &'e Extraction<'e>, config: Config) -> Result<Self, String> {
        let steps = 0..T::SCHEDULE.prologue + T::SCHEDULE.phase;
        let messages = steps.map(|step| distinct(T::messages(step, config.domain).lies()));
        let messages = messages.collect::<Result<_, _>>()?;
        Ok(Self { extraction, extractor: Extractor::new(extraction.mutation), config, messages })
    }

    fn automaton(self, timing: RoundTiming) -> Result<Automaton, String> {
        let is_synchronous = matches!(timing, RoundTiming::Synchronous { .. });
        let mut states = Interner::new();
        let initial = self.config.domain.values().map(|value| states.number(T::start(Some(value))));
        let initial: Vec<usize> = initial.collect::<Result<_, _>>()?;
        let label = |message: &T::Message| message.label(&|value| self.extraction.name(value));
        let empty = |all: &Vec<T::Message>| Step {
            messages: all.iter().map(label).collect(),
            rules: BTreeMap::new(),
        };
        let mut steps: Vec<Step> = self.messages.iter().map(empty).collect();
        let mut pending: Vec<(u16, usize)> = initial.iter().map(|state| (0, *state)).collect();
        while let Some((step, number)) = pending.pop() {
            if steps[usize::from(step)].rules.contains_key(&number) {
                continue;
            }
            let (state, next) = (states.all[number].clone(), T::SCHEDULE.locate(step + 2).1);
            let sent = self.extractor.constant("send", || self.send(&state, step))?;
            let received = self.extractor.tree(|| {
                let mut after = state.clone();
                let output = after.receive(step, &self.view(step, is_synchronous));
                let transition = match self.extractor.is_undone.get() {
                    false => Transition {
                        state: states.number(after)?,
                        output: output.map(|value| value.0),
                    },
                    true if is_synchronous => Transition { state: number, output: None },
                    true => return Ok(None),
                };
                pending.push((next, transition.state));
                Ok(Some(transition))
            })?;
            steps[usize::from(step)].rules.insert(number, (sent, received));
        }
        let states = states.all.iter().map(|state| self.describe(state)).collect();
        let body = RoundAutomaton { schedule: T::SCHEDULE, timing, states, initial, steps };
        Ok(self.extractor.finish(Consensus::NAME, self.extraction, Body::Rounds(body)))
    }

    fn send(&self, state: &T, step: u16) -> Result<Option<usize>, String> {
        let message = state.send(step, &self.extractor.scope(&self.config));
        let message = message.filter(|_| !self.extractor.is_undone.get());
        message.map(|message| number_of(&message, &self.messages[usize::from(step)])).transpose()
    }

    fn view(&self, step: u16, is_synchronous: bool) -> RoundView<'_, T::Message> {
        let Schedule { prologue, phase, king } = T::SCHEDULE;
        let (scope, oracle) = (self.extractor.scope(&self.config), &self.extractor.oracle);
        let phases_before = if step < prologue { 0.into() } else { oracle.unknown(Unknown::Phase) };
        let round = phases_before * u32::from(phase) + u32::from(step) + 1;
        let last = match is_synchronous {
            true => T::phases(scope.n, scope.f) * u32::from(phase) + u32::from(prologue),
            false => round + 1,
        };
        let is_king =
            if king == Some(step) { oracle.unknown(Unknown::IsKing) } else { Count::of(0) };
        let messages = self.messages[usize::from(step)].iter().enumerate();
        let received =
            Tally::new(messages.map(|(at, message)| (message, oracle.unknown(Unknown::Count(at)))));
        RoundView { round, last, scope, is_king, received, toss: 0 }
    }

    /// Formats a state as in `x = 0, not sure`.
    fn describe(&self, state: &dyn Fields) -> String {
        let mut fields = Vec::new();
        state.fields(&mut |field, content| {
            let field = if field == "0" { "state".into() } else { field.replace('_', " ") };
            fields.push(match Term::shown(content) {
                Term::Bool(true) => field,
                Term::Bool(false) => format!("not {field}"),
                Term::None => format!("no {field}"),
                term => {
                    let text = term.text(Style::Short, &|value| self.extraction.name(value));
                    format!("{field} = {text}")
                }
            });
        });
        fields.join(", ")
    }
}
