//! The state of the search for the rules. `moves` runs one job, and `lists` records its results.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::handlers::Handlers;
use super::rules::{Message, Rules, Shape, Trigger};
use crate::marked::certificate::Certificate;

/// The most messages and entries. The lists alone would not end the search, because any number of
/// patterns can have the same text.
const MESSAGES_MAX: usize = 10_000;
const ENTRIES_MAX: usize = 2_000;

/// Where a step gets data from that its state does not have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stock {
    /// What other parts can read in a variable.
    Contents(usize),
    /// The entries of a family of dicts.
    Entries(u32),
}

/// The moves of one trigger, and what they depend on.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) moves: BTreeSet<usize>,
    /// The variables of the part that were read.
    pub(super) read: BTreeSet<usize>,
    /// The stocks that answers were taken from, each with its size at the first time.
    pub(super) stocks: BTreeMap<Stock, usize>,
}

/// The outcomes of one trigger in one part, by the variables that were read.
/// An outcome holds for each state that has the same contents in those, and the same voters.
type Outcomes = Vec<(BTreeSet<usize>, FxHashMap<Vec<(usize, usize)>, Rc<Outcome>>)>;

/// The search for the rules.
pub(super) struct Builder<'a> {
    pub(super) certificate: &'a Certificate,
    pub(super) handlers: Handlers<'a>,
    pub(super) rules: Rules,
    /// The indices of the shapes or entries in each stock. `None` is an initial content.
    pub(super) stocks: BTreeMap<Stock, BTreeSet<Option<usize>>>,
    pub(super) message_ids: FxHashMap<Shape, usize>,
    pub(super) outcomes: FxHashMap<(usize, Trigger), Outcomes>,

    /// The jobs that have not been run, each of which is a state and a trigger.
    pub(super) jobs: Vec<(usize, Trigger)>,
    /// The jobs that have been run, and have taken from a stock.
    pub(super) takers: Vec<(usize, Trigger, Rc<Outcome>)>,
}

impl Builder<'_> {
    /// Returns the index of a message. If it is new, checks that it is listed and plans its steps.
    pub(super) fn add_message(&mut self, shape: Shape) -> Result<usize, String> {
        if let Some(id) = self.message_ids.get(&shape) {
            return Ok(*id);
        }
        let id = self.rules.messages.len();
        if id >= MESSAGES_MAX {
            return Err("there are too many messages".into());
        }

        let text = self.handlers.text(&shape)?;
        let home = self.certificate.messages.get(&text);
        let home = home.ok_or_else(|| format!("the message {text} is not listed"))?;
        let home = home.unwrap_or(self.certificate.parts.len());
        for (index, state) in self.rules.states.items.iter().enumerate() {
            if state.is_up && state.part == home {
                self.jobs.push((index, Trigger::Message(id)));
            }
        }

        self.message_ids.insert(shape.clone(), id);
        let form = self.handlers.form(&shape);
        self.rules.messages.push(Message { form, shape, home, unions: Vec::new() });
        Ok(id)
    }

    /// Returns the index of an entry.
    pub(super) fn add_entry(&mut self, family: u32, shape: Shape) -> Result<usize, String> {
        let (id, _) = self.rules.entries.insert((family, shape));
        if id >= ENTRIES_MAX {
            return Err("there are too many entries".into());
        }
        self.stocks.entry(Stock::Entries(family)).or_default().insert(Some(id));
        Ok(id)
    }
}
