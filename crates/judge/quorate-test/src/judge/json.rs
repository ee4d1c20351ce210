//! Formats the verdict on one history as JSON.

use quorate_history::transactions::{DependencyEdge, IsolationLevel, Transaction};
use quorate_history::{
    Answer, Content, Operation, Outcome, Proof, Violation, WeakerLevels, WitnessMinimality,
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
        match (outcome, &self.recording.content) {
            (Outcome::Violated(violation), _) => json["witness"] = self.violation_json(violation),
            _ if !self.show_order => {}
            (Outcome::Holds(Proof::Orders(orders)), Content::Operations(history)) => {
                json["explained"] = orders
                    .iter()
                    .map(|it| {
                        let order: Json = it
                            .operations
                            .iter()
                            .map(|at| operation_json(&history.operations[*at]))
                            .collect();
                        json!({"key": it.key.as_ref().map(ToString::to_string), "order": order})
                    })
                    .collect();
            }
            (Outcome::Holds(Proof::Commits(commits)), Content::Transactions(all)) => {
                let order: Json =
                    commits.order.iter().map(|at| transaction_json(&all.get(*at))).collect();
                json["explained"] = json!([{"key": null, "order": order}]);
            }
            _ => {}
        }
        json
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
