//! Builds the rules, and checks that the certificate lists each state and message that they reach.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::ThresholdFact;
use quorate_threshold::voting::machine::{Answer, Event, Machine, VariableKind};
use rustc_hash::{FxHashMap, FxHashSet};

use super::builder::{Builder, Outcome, Stock};
use super::handlers::Handlers;
use super::moves::Run;
use super::rules::{Arithmetic, Arrow, Ending, MAIN, Rules, State, Table, Trigger};
use super::step::Path;
use super::voters::Use;
use crate::marked::certificate::Certificate;

/// The most states. The lists alone would not end the search, because any
/// number of patterns can have the same text.
const STATES_MAX: usize = 2_000_000;

/// Returns the rules of a machine, under the certificate's division into parts.
pub(super) fn build(
    certificate: &Certificate,
    machine: &mut dyn Machine,
    facts: Vec<ThresholdFact>,
    must_stop: Box<dyn Fn() -> bool>,
) -> Result<Rules, String> {
    let homeless = certificate.parts.len();
    if homeless == 0 {
        return Err("the certificate has no main part".into());
    }
    let is_undivided = homeless == 1 && certificate.messages.values().all(Option::is_some);
    if machine.has_log() && !is_undivided {
        return Err("a process with a log must have one part".into());
    }
    if certificate.messages.values().flatten().any(|home| *home >= homeless) {
        return Err("the home of a message is not a part".into());
    }

    let rules = Rules {
        states: Table::default(),
        part_count: homeless + 1,
        shapes: Table::default(),
        messages: Vec::new(),
        moves: Table::default(),
        arrows: Vec::new(),
        entries: Table::default(),
        at_most: FxHashSet::default(),
        variables: Vec::new(),
        shared: Vec::new(),
        arithmetic: Arithmetic { thresholds: Vec::new(), facts },
        value_count: machine.value_count(),
        has_epochs: false,
        has_leaders: false,
        has_log: machine.has_log(),
        has_vote_without_ballot: false,
        must_stop,
    };
    let mut builder = Builder {
        certificate,
        handlers: Handlers::new(machine, &certificate.parts),
        rules,
        stocks: BTreeMap::new(),
        message_ids: FxHashMap::default(),
        outcomes: FxHashMap::default(),
        jobs: Vec::new(),
        takers: Vec::new(),
    };

    // Only timers are found later, which no step reads.
    builder.handlers.learn_all()?;
    let readable = builder.handlers.variables.len();
    for part in 0..=homeless {
        builder.add_state(State { part, is_up: part == homeless, ..State::default() })?;
    }
    while !builder.jobs.is_empty() {
        while let Some((state, trigger)) = builder.jobs.pop() {
            if (builder.rules.must_stop)() {
                return Err("the verifier was told to stop".into());
            }
            builder.run(state, trigger)?;
        }
        builder.plan_stale_jobs();
    }
    builder.compare_entries()?;

    let Builder { mut rules, handlers, .. } = builder;
    let read = rules.moves.items.iter().flat_map(|step| &step.reads);
    let shared = BTreeSet::from_iter(read.map(|(variable, _)| *variable));
    if builder
        .stocks
        .keys()
        .any(|stock| matches!(stock, Stock::Contents(read) if *read >= readable))
    {
        return Err("a step reads a variable that the machine did not have at first".into());
    }
    rules.shared =
        shared.into_iter().map(|variable| (variable, handlers.part_of[variable])).collect();
    rules.variables = handlers.variables;
    Ok(rules)
}

impl Builder<'_> {
    /// Returns the index of a state. If it is new, checks that it is listed and plans its steps.
    fn add_state(&mut self, state: State) -> Result<usize, String> {
        let (id, is_new) = self.rules.states.insert(state);
        if !is_new {
            return Ok(id);
        }
        if id >= STATES_MAX {
            return Err("there are too many states".into());
        }
        self.rules.arrows.push(Vec::new());
        let state = &self.rules.states.items[id];

        let mut texts = BTreeMap::new();
        for &(variable, shape) in &state.contents {
            let text = self.handlers.text(&self.rules.shapes.items[shape])?;
            texts.insert(self.handlers.variables[variable].name.clone(), text);
        }
        let part = self.certificate.parts.get(state.part);
        if part.is_some_and(|part| !part.states.contains(&texts)) {
            return Err(format!("part {} reaches {texts:?}, which is not listed", state.part));
        }

        let mut triggers = Vec::new();
        for (index, variable) in self.handlers.variables.iter().enumerate() {
            if self.handlers.part_of[index] != state.part {
                continue;
            }
            if variable.kind == VariableKind::Timer {
                triggers.extend(state.get(index).map(|_| Trigger::Timer(index)));
            } else if state.is_up || variable.kind.survives_crash() {
                self.stocks.entry(Stock::Contents(index)).or_default().insert(state.get(index));
            }
        }

        if !state.is_up {
            triggers.push(Trigger::Boot);
        } else {
            let is_at_home = |message: &usize| self.rules.messages[*message].home == state.part;
            triggers
                .extend((0..self.rules.messages.len()).filter(is_at_home).map(Trigger::Message));
            if state.part == MAIN && !state.has_input {
                triggers.extend((0..self.rules.value_count).map(Trigger::Input));
            }
            if self.certificate.theorem.has_restarts && part.is_some() {
                triggers.push(Trigger::Crash);
            }
        }
        self.jobs.extend(triggers.into_iter().map(|trigger| (id, trigger)));
        Ok(id)
    }

    /// Plans each job again whose stocks have grown since, and forgets its outcome.
    fn plan_stale_jobs(&mut self) {
        let is_stale = |outcome: &Outcome| {
            outcome.stocks.iter().any(|(stock, size)| self.stocks[stock].len() != *size)
        };
        for (_, known) in self.outcomes.values_mut().flatten() {
            known.retain(|_, outcome| !is_stale(outcome));
        }

        for (state, trigger, _) in self.takers.extract_if(.., |(.., outcome)| is_stale(outcome)) {
            let moves = &self.rules.moves.items;
            self.rules.arrows[state].retain(|arrow| moves[arrow.step].trigger != trigger);
            self.jobs.push((state, trigger));
        }
    }

    /// Returns the contents of a state that are among the `read` variables, or have voters.
    fn relevant(&self, state: &State, read: &BTreeSet<usize>) -> Vec<(usize, usize)> {
        let is_relevant = |(variable, shape): &(usize, usize)| {
            read.contains(variable) || !self.rules.shapes.items[*shape].sizes.is_empty()
        };
        state.contents.iter().copied().filter(is_relevant).collect()
    }

    fn outcome(&mut self, state: &State, trigger: Trigger) -> Result<Rc<Outcome>, String> {
        let mut groups = self.outcomes.get(&(state.part, trigger)).into_iter().flatten();
        if let Some(outcome) =
            groups.find_map(|(read, known)| known.get(&self.relevant(state, read)))
        {
            return Ok(Rc::clone(outcome));
        }

        let outcome = Rc::new(Run::outcome(self, state, trigger)?);
        let contents = self.relevant(state, &outcome.read);
        let groups = self.outcomes.entry((state.part, trigger)).or_default();
        match groups.iter_mut().find(|(read, _)| *read == outcome.read) {
            Some((_, known)) => drop(known.insert(contents, Rc::clone(&outcome))),
            None => groups.push((
                outcome.read.clone(),
                [(contents, Rc::clone(&outcome))].into_iter().collect(),
            )),
        }
        Ok(outcome)
    }

    /// Adds the arrows of one trigger in one state.
    fn run(&mut self, from: usize, trigger: Trigger) -> Result<(), String> {
        let mut before = self.rules.state(from).clone();
        if let Trigger::Timer(timer) = trigger {
            before.set(timer, None);
        }

        let outcome = self.outcome(&before, trigger)?;
        for &step in &outcome.moves {
            let is_quiet = self.rules.moves.items[step].is_quiet();
            for after in self.results(&before, step) {
                let to =
                    if after == *self.rules.state(from) { from } else { self.add_state(after)? };
                self.rules.arrows[from].push(Arrow { step, to, is_idle: is_quiet && to == from });
            }
        }
        if !outcome.stocks.is_empty() {
            self.takers.push((from, trigger, outcome));
        }
        Ok(())
    }

    /// Returns the states after a move.
    fn results(&self, before: &State, step: usize) -> Vec<State> {
        let step = &self.rules.moves.items[step];
        let mut after = before.clone();
        for &(variable, content) in &step.writes {
            after.set(variable, content);
        }

        match step.ending {
            Ending::Failure => vec![after],
            Ending::Complete => {
                after.has_input |= matches!(step.trigger, Trigger::Input(_));
                after.has_decided |= !step.decisions.is_empty();
                vec![State { is_up: true, ..after }]
            }
            // An input that the crash has cut short is given again, and that may be any.
            Ending::CutShort => {
                let variables = &self.handlers.variables;
                after.contents.retain(|(variable, _)| variables[*variable].kind.survives_crash());
                let down = State { is_up: false, has_decided: false, ..after };
                let without_input =
                    down.has_input.then(|| State { has_input: false, ..down.clone() });
                [down].into_iter().chain(without_input).collect()
            }
        }
    }

    /// Finds out which entries may be at most as high as each that some move picks.
    fn compare_entries(&mut self) -> Result<(), String> {
        let mut picks = BTreeSet::new();
        for (_, used) in self.rules.moves.items.iter().flat_map(|step| &step.log.uses) {
            if let Use::Picks { entry, order, .. } = *used {
                picks.insert((order, entry));
            }
        }

        let entries = &self.rules.entries.items;
        for (order, high) in picks {
            let (family, highest) = &entries[high];
            let first = Path::new(Event::Boot, Some(highest), &[]);
            for low in (0..entries.len()).filter(|low| entries[*low].0 == *family) {
                for path in first.given(&entries[low].1, &[]) {
                    let (Event::Message(high_datum), mut answers) = path.ranked() else {
                        unreachable!("it has begun so")
                    };
                    let Some(Answer::Content(low_datum)) = answers.pop() else {
                        unreachable!("it was given")
                    };
                    if self.handlers.is_at_most(order, low_datum, high_datum)? {
                        self.rules.at_most.insert((order, low, high));
                    }
                }
            }
        }
        Ok(())
    }
}
