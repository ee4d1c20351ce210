//! Formats the verdict on one history as JSON.

use quorate_history::transactions::{DependencyEdge, IsolationLevel, Transaction};
use quorate_history::{
    Answer, Content, Operation, Outcome, Proof, StopReason, Violation, WeakerLevels,
    WitnessMinimality, WitnessOrder,
};
use serde_json::{Value as Json, json};

use super::report::CheckedHistory;

impl CheckedHistory {
    pub(super) fn json(&self) -> Json {
        let Answer { outcome, weaker, unchecked, notes, configurations, .. } = &self.answer;
        let mut json = json!({
            "file": self.file,
            "object": self.recording.object().name(),
            "verdict": outcome.word(),
            "operations": self.counts.operations,
            "failed": self.counts.failed,
            "keys": self.counts.keys,
            "processes": self.counts.processes,
            "states": configurations,
            "seconds": self.seconds,
            "because": outcome.to_string(),
            "notes": notes,
            "unread": self.recording.source.unread,
            "unchecked": unchecked,
            "verified": outcome.is_verified(),
            "witness": null,
        });
        if let Some(WeakerLevels { holding, next, undecided }) = weaker {
            json["strongest"] = holding.iter().map(|it| it.as_str()).collect();
            json["next"] = next.map(IsolationLevel::as_str).into();
            json["undecided"] = undecided.iter().map(|it| it.as_str()).collect();
        }
        match outcome {
            Outcome::Violated(violation) => json["witness"] = self.violation_json(violation),
            Outcome::Holds(proof) if self.show_order => match self.orders_json(proof) {
                Ok(Json::Null) => {}
                Ok(orders) => json["explained"] = orders,
                Err(why) => {
                    let note = format!("the order is left out: give more with {}", why.option());
                    json["notes"] = notes.iter().cloned().chain([note]).collect();
                }
            },
            _ => {}
        }
        json
    }

    /// Returns the orders that explain the history, which take far more memory than it does.
    fn orders_json(&self, proof: &Proof) -> Result<Json, StopReason> {
        // Printing takes about as much time and memory again, so half of each is kept for it.
        let limits = self.limits.halved();
        let order_json = |key: Option<String>, entries: &mut dyn Iterator<Item = Json>| {
            let mut order = Vec::new();
            for (step, entry) in entries.enumerate() {
                limits.reached_at(step).map_or(Ok(()), Err)?;
                order.push(entry);
            }
            let mut json = json!({"key": key});
            json["order"] = Json::Array(order);
            Ok(json)
        };

        match (proof, &self.recording.content) {
            (Proof::Orders(orders), Content::Operations(history)) => {
                let mut all = Vec::new();
                for WitnessOrder { key, operations } in orders {
                    limits.reached().map_or(Ok(()), Err)?;
                    let mut entries =
                        operations.iter().map(|at| operation_json(&history.operations[*at]));
                    all.push(order_json(key.as_ref().map(ToString::to_string), &mut entries)?);
                }
                Ok(Json::Array(all))
            }
            (Proof::Commits(commits), Content::Transactions(all)) => {
                let mut entries = commits.order.iter().map(|at| transaction_json(&all.get(*at)));
                Ok(Json::Array(vec![order_json(None, &mut entries)?]))
            }
            _ => Ok(Json::Null),
        }
    }

    fn violation_json(&self, violation: &Violation) -> Json {
        let edge = |edge: &DependencyEdge| {
            let DependencyEdge { from, to, is_assumed, .. } = edge;
            json!({"from": from, "to": to, "is": edge.label(), "assumed": is_assumed})
        };
        let operation = |at: &usize| operation_json(&self.recording.operations()[*at]);
        match violation {
            Violation::Operations(witness, reason) => json!({
                "key": witness.key.as_ref().map(ToString::to_string),
                "operations": self.shown(witness).into_iter().map(operation_json).collect::<Json>(),
                "minimal": matches!(
                    witness.minimality,
                    WitnessMinimality::Minimal | WitnessMinimality::SufficientSince(_)
                ) && self.shown(witness).len() == witness.operations.len(),
                "because": reason,
                "broke": witness.first_failure.as_ref().map(operation),
                "states": witness.states,
            }),
            Violation::Anomaly(anomaly) => json!({
                "anomaly": anomaly.name,
                "breaks": anomaly.violated_level.as_str(),
                "transactions": anomaly.witness.iter().map(transaction_json).collect::<Json>(),
                "cycle": anomaly.edges.iter().map(edge).collect::<Json>(),
                "because": anomaly.explanation,
            }),
        }
    }
}

fn transaction_json(one: &Transaction) -> Json {
    json!({
        "process": one.process.to_string(),
        "line": one.line,
        "steps": one.steps.iter().map(ToString::to_string).collect::<Vec<String>>(),
    })
}

fn operation_json(operation: &Operation) -> Json {
    json!({
        "process": operation.process.to_string(),
        "does": operation.call.to_string(),
        "invoked": operation.invoked,
        "returned": operation.returned,
        "line": operation.line,
    })
}
