//! Calls the machine, and remembers its replies.

use std::cmp::Ordering;
use std::rc::Rc;

use quorate_threshold::voting::machine::{Datum, Machine, Reply, Variable, VariableKind};
use rustc_hash::FxHashMap;

use super::rules::{MAIN, Shape};
use super::step::Path;
use crate::marked::certificate::{DATUM_BALLOTS_MAX, FORM_LOG, FORM_NAMES, Part, ballot_names};

/// A machine whose variables are divided into parts.
pub(super) struct Handlers<'a> {
    machine: &'a mut dyn Machine,
    parts: &'a [Part],
    replies: FxHashMap<Vec<u64>, Rc<Reply>>,
    comparisons: FxHashMap<(u32, Datum, Datum), Result<bool, String>>,
    texts: FxHashMap<Shape, String>,
    /// The variables that are known so far.
    pub(super) variables: Vec<Variable>,
    /// The part of each of those.
    pub(super) part_of: Vec<usize>,
}

impl<'a> Handlers<'a> {
    /// Wraps a machine that has not been asked for its variables yet.
    pub(super) fn new(machine: &'a mut dyn Machine, parts: &'a [Part]) -> Self {
        let (replies, comparisons, texts, variables, part_of) = Default::default();
        Self { machine, parts, replies, comparisons, texts, variables, part_of }
    }

    /// Runs the handler of a path with these ballots. It gets their ranks, so that many paths share
    /// one call.
    pub(super) fn run(&mut self, path: &Path, numbers: &[u64]) -> Rc<Reply> {
        let reply = self.replies.entry(path.signature(numbers)).or_insert_with(|| {
            let (event, answers) = path.ranked();
            Rc::new(self.machine.run(&event, &answers))
        });
        Rc::clone(reply)
    }

    /// Compares two entries, whose ballots are ranks.
    pub(super) fn is_at_most(
        &mut self,
        order: u32,
        low: Datum,
        high: Datum,
    ) -> Result<bool, String> {
        let known = self.comparisons.entry((order, low, high));
        known
            .or_insert_with_key(|(order, low, high)| self.machine.is_at_most(*order, low, high))
            .clone()
    }

    /// Makes sure that a variable which a step has named is known.
    pub(super) fn learn(&mut self, index: usize) -> Result<(), String> {
        if index < self.variables.len() {
            return Ok(());
        }

        self.learn_all()?;
        if index >= self.variables.len() {
            return Err("a step uses a variable that the machine does not have".into());
        }
        Ok(())
    }

    /// Takes over the variables that the machine knows by now.
    pub(super) fn learn_all(&mut self) -> Result<(), String> {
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
        Ok(())
    }

    /// Returns the text of a shape, as the certificate has it.
    pub(super) fn text(&mut self, shape: &Shape) -> Result<String, String> {
        if shape.ballots.len() > DATUM_BALLOTS_MAX {
            return Err("a variable or a message has too many ballots".into());
        }
        if let Some(text) = self.texts.get(shape) {
            return Ok(text.clone());
        }

        let count = |order| shape.ballots.iter().filter(|ballot| **ballot == order).count();
        let has_c = count(Ordering::Equal) > 0;
        let names = ballot_names(count(Ordering::Less), has_c, count(Ordering::Greater));
        let logs = Vec::from_iter(shape.logs.iter().map(ToString::to_string));
        let text = self.machine.describe(shape.pattern, &names, &shape.names, &logs);
        self.texts.insert(shape.clone(), text.clone());
        Ok(text)
    }

    /// Returns the form of a message that has a [text](Self::text).
    pub(super) fn form(&mut self, shape: &Shape) -> String {
        let names = vec![false; shape.names.len()];
        let logs = vec![FORM_LOG.into(); shape.logs.len()];
        self.machine.describe(shape.pattern, &FORM_NAMES[..shape.ballots.len()], &names, &logs)
    }
}
