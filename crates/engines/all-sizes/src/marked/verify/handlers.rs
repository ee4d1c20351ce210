//! Calls the machine, and remembers its replies.

use std::rc::Rc;

use quorate_threshold::voting::machine::{Answer, Event, Machine, Reply, Variable, VariableKind};
use rustc_hash::FxHashMap;

use super::rules::MAIN;
use crate::marked::certificate::{BALLOT_NAMES, Part};

/// A machine whose variables are divided into parts.
pub(super) struct Handlers<'a> {
    machine: &'a mut dyn Machine,
    parts: &'a [Part],
    replies: FxHashMap<(Event, Vec<Answer>), Rc<Reply>>,
    /// The variables that are known so far.
    pub(super) variables: Vec<Variable>,
    /// The part of each of those.
    pub(super) part_of: Vec<usize>,
}

impl<'a> Handlers<'a> {
    /// Wraps a machine that has not been asked for its variables yet.
    pub(super) fn new(machine: &'a mut dyn Machine, parts: &'a [Part]) -> Self {
        let (variables, part_of) = (Vec::new(), Vec::new());
        Self { machine, parts, replies: FxHashMap::default(), variables, part_of }
    }

    /// Runs a handler. The ballots are ranks, so that many steps share one call.
    pub(super) fn run(&mut self, event: Event, answers: Vec<Answer>) -> Rc<Reply> {
        let reply = self
            .replies
            .entry((event, answers))
            .or_insert_with_key(|(event, answers)| Rc::new(self.machine.run(event, answers)));
        Rc::clone(reply)
    }

    /// Makes sure that a variable which a step has named is known.
    pub(super) fn learn(&mut self, index: usize) -> Result<(), String> {
        if index < self.variables.len() {
            return Ok(());
        }

        for variable in self.machine.variables().into_iter().skip(self.variables.len()) {
            let name = &variable.name;
            let mut owners =
                (0..self.parts.len()).filter(|part| self.parts[*part].variables.contains(name));
            let part = owners.next().unwrap_or(MAIN);
            if owners.next().is_some() {
                return Err(format!("the variable {name} is in two parts"));
            }
            if variable.kind == VariableKind::Timer && part != MAIN {
                return Err(format!("the timer {name} is not in the main part"));
            }
            self.part_of.push(part);
            self.variables.push(variable);
        }

        if index >= self.variables.len() {
            return Err("a step uses a variable that the machine does not have".into());
        }
        Ok(())
    }

    /// Returns the text of a pattern whose ballots have these ranks, which count from 1.
    pub(super) fn text(&mut self, pattern: u32, ranks: &[u64]) -> Result<String, String> {
        let mut names = Vec::new();
        for rank in ranks {
            let name = BALLOT_NAMES.get(*rank as usize - 1);
            names.push(*name.ok_or("a state or a message has too many ballots")?);
        }
        Ok(self.machine.describe(pattern, &names))
    }
}
