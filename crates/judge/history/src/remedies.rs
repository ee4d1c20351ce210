//! Names the options that may remove a violation, since the history may only be misunderstood.

use crate::answer::{InconclusiveReason, Outcome};
use crate::history::{History, Operation};
use crate::linearizability::{Verdict, check_with_initial_values};
use crate::object_type::{InitialValue, ObjectType};
use crate::parse::HistoryFormat;
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::search::Limits;
use crate::vacuity_and_coverage::unwritten_value;
use crate::value::Value;
use crate::workloads::validate_operation;

/// The most configurations that the search of one key may explore for the sake of a note.
const MAX_CONFIGURATIONS: u64 = 100_000;

impl HistoryQuery {
    /// Returns the notes on `--initial` and `--model` for a history that is violated.
    pub(crate) fn remedies(&self, recording: &Recording) -> Vec<String> {
        let initial = (self.initial == InitialValue::Default).then(|| self.other_start(recording));
        let model = match &recording.content {
            Content::Operations(history) if self.object.is_none() => self.weaker_model(history),
            _ => None,
        };
        initial.flatten().into_iter().chain(model).collect()
    }

    fn other_start(&self, Recording { content, source, .. }: &Recording) -> Option<String> {
        use ObjectType::{Counter, FetchAndAdd, Lock, Log};
        let start = match (unwritten_value(content), content) {
            (Some(value), _) if source.format == HistoryFormat::Json => value.to_json(),
            (Some(value), _) => value.to_string(),
            (None, Content::Operations(history))
                if matches!(history.object, Counter | FetchAndAdd | Lock | Log)
                    && self.soon_holds(history, &InitialValue::Unknown) =>
            {
                "another value".into()
            }
            _ => return None,
        };
        Some(format!(
            "perhaps it began with {start}: if so, give that with --initial, or take --initial \
            unknown"
        ))
    }

    /// Names a model that has the same operations and promises less, unless it is violated too.
    fn weaker_model(&self, history: &History) -> Option<String> {
        let has_sum =
            |one: &Operation| !one.call.is_read() && matches!(one.call.output, Some(Value::Int(_)));
        let (object, promise) = match history.object {
            ObjectType::Counter if !history.all().any(has_sum) => {
                (ObjectType::PnCounter, "reads may be stale")
            }
            ObjectType::Set => (ObjectType::GSet, "reads may be stale"),
            ObjectType::Queue => (ObjectType::Bag, "elements may leave in any order"),
            ObjectType::Bank => (ObjectType::OverdraftBank, "balances may be negative"),
            _ => return None,
        };
        let other = History { object, ..history.clone() };
        let may_hold = if object.invariant().is_some() {
            other.all().all(|one| validate_operation(object, one).is_none())
                && matches!(
                    self.check_workload(&other),
                    Outcome::Holds(_) | Outcome::Inconclusive(InconclusiveReason::Undecided(_))
                )
        } else {
            self.soon_holds(&other, &self.initial)
        };
        may_hold.then(|| format!("if {promise}, take --model {}", object.name()))
    }

    fn soon_holds(&self, history: &History, initial: &InitialValue) -> bool {
        let limits = Limits { shrinks: false, configurations: MAX_CONFIGURATIONS, ..self.limits };
        check_with_initial_values(history, |_| initial.clone(), limits).verdict == Verdict::Holds
    }
}
