//! Names the options that may remove a violation, since the history may only be misunderstood.

use crate::answer::Outcome;
use crate::history::{History, Operation};
use crate::limits::Limits;
use crate::object_type::{InitialValue, ObjectType};
use crate::parse::HistoryFormat;
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::vacuity_and_coverage::{unchecked_results, unwritten_value};
use crate::value::Value;

/// The most configurations that the search of one key may explore for the sake of a note.
const MAX_CONFIGURATIONS: u64 = 100_000;

impl HistoryQuery {
    /// Returns the notes on `--initial` and `--model` for a history that is violated. Each
    /// has been tried.
    pub(crate) fn remedies(&self, recording: &Recording) -> Vec<String> {
        if self.limits.reached().is_some() {
            return Vec::new();
        }

        let initial = (self.initial == InitialValue::Default).then(|| self.other_start(recording));
        let model = match &recording.content {
            Content::Operations(history) if self.object.is_none() => {
                self.other_model(recording, history)
            }
            _ => None,
        };
        initial.flatten().into_iter().chain(model).collect()
    }

    fn other_start(&self, recording: &Recording) -> Option<String> {
        use ObjectType::{Counter, FetchAndAdd, Lock, Log, PnCounter};
        let holds = |initial| Self { initial, ..self.clone() }.soon_holds(recording);
        let (start, object) = (unwritten_value(&recording.content), recording.object());
        let may_be_unknown =
            start.is_some() || matches!(object, Counter | FetchAndAdd | Lock | Log);
        let is_counter = matches!(object, Counter | FetchAndAdd | PnCounter);
        let start = if is_counter { surplus(recording.operations()) } else { start };
        let start = start.filter(|start| holds(InitialValue::Value(start.clone())));
        let text = |start: Value| match recording.source.format {
            HistoryFormat::Json => start.to_json(),
            _ => start.to_string(),
        };
        let (start, option) = match (start, may_be_unknown && holds(InitialValue::Unknown)) {
            (Some(start), true) => {
                (text(start), "give that with --initial, or take --initial unknown")
            }
            (Some(start), false) => (text(start), "give that with --initial"),
            (None, true) => ("another value".into(), "take --initial unknown"),
            (None, false) => return None,
        };
        Some(format!("perhaps it began with {start}: if so, {option}"))
    }

    /// Names a model that has the same operations, and with which the violation is gone.
    fn other_model(&self, recording: &Recording, history: &History) -> Option<String> {
        let has_sum =
            |one: &Operation| !one.call.is_read() && matches!(one.call.output, Some(Value::Int(_)));
        let (object, promise) = match history.object {
            ObjectType::Counter if !history.all().any(has_sum) => {
                (ObjectType::PnCounter, "reads may be stale")
            }
            ObjectType::Set => (ObjectType::GSet, "reads may be stale"),
            ObjectType::Queue => (ObjectType::Bag, "elements may leave in any order"),
            ObjectType::Bank => (ObjectType::OverdraftBank, "balances may be negative"),
            ObjectType::Register => (
                ObjectType::OverdraftBank,
                "these are accounts, take --model bank, and if they may be negative",
            ),
            _ => return None,
        };
        // Only lists or maps can be balances, and a copy of a long history takes time and memory.
        let has_balances =
            |read: &Operation| matches!(read.call.output, Some(Value::List(_) | Value::Map(_)));
        let may_fit = object != ObjectType::OverdraftBank || history.all().any(has_balances);
        if !may_fit || self.limits.bytes_left() < history.bytes() {
            return None;
        }

        let other = History { object, ..history.clone() };
        // Duplicates in a set are not stale, but only unchecked by the other model.
        let is_hidden = object == ObjectType::GSet && !unchecked_results(&other).is_empty();
        (!is_hidden && self.soon_holds(&recording.with_history(other)))
            .then(|| format!("if {promise}, take --model {}", object.name()))
    }

    fn soon_holds(&self, recording: &Recording) -> bool {
        let limits = Limits { configurations: MAX_CONFIGURATIONS, ..self.limits };
        // Naming the level of transactions saves the ranking of the weaker ones.
        let level = self.level(recording).ok().filter(|_| recording.object().has_transactions());
        let query = Self { limits, consistency: self.consistency.or(level), ..self.clone() };
        matches!(query.outcome_of(recording), Some(Outcome::Holds(_)))
    }
}

/// Returns by how much the last read of a counter exceeds the acknowledged additions, if it does.
fn surplus(all: &[Operation]) -> Option<Value> {
    let mut completed = all.iter().filter(|one| one.returned.is_some());
    let read = completed.rfind(|one| one.call.name.ends_with("read"))?;
    let mut added = completed.filter(|one| one.key == read.key && one.call.name == "add");
    let sum = read.call.output.as_ref()?.as_int()?;
    let rest = added.try_fold(sum, |rest, one| rest.checked_sub(one.call.input.as_int()?))?;
    (rest > 0).then_some(Value::Int(rest))
}
