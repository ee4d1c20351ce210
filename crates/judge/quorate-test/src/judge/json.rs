//! Formats the verdict on one history as JSON.

use quorate_history::transactions::{DependencyEdge, Transaction};
use quorate_history::{Operation, WitnessMinimality, WitnessOrder};
use serde_json::{Value as Json, json};

use super::{CheckedHistory, OperationsOrTransactions};
use quorate_terminal::output::Verdict;

impl CheckedHistory {
    pub(super) fn json(&self) -> Json {
        let witness = self.witness().map(|(witness, operations)| {
            let operations: Vec<Json> = operations.into_iter().map(operation_json).collect();
            json!({
                "key": witness.key.as_ref().map(ToString::to_string),
                "operations": operations,
                "minimal": matches!(
                    witness.minimality,
                    WitnessMinimality::Minimal | WitnessMinimality::SufficientSince(_)
                ),
                "because": self.explanation(),
                "broke": witness.first_failure.and_then(|at| self.operations().get(at))
                    .map(operation_json),
                "states": witness.states,
            })
        });
        let order = |order: &WitnessOrder| {
            let operations = order.operations.iter().map(|at| &self.operations()[*at]);
            json!({
                "key": order.key.as_ref().map(ToString::to_string),
                "order": operations.map(operation_json).collect::<Vec<Json>>(),
            })
        };
        let mut json = json!({
            "file": self.file,
            "object": self.object.name(),
            "verdict": self.verdict().word(),
            "operations": self.counts.operations,
            "failed": self.counts.failed,
            "keys": self.result.check_result.keys,
            "processes": self.processes(),
            "states": self.result.check_result.configurations,
            "seconds": self.seconds,
            "because": self.explanation(),
            "notes": self.result.notes,
            "unchecked": self.result.unchecked,
            "verified": self.verdict() != Verdict::Inconclusive && self.result.is_verified(),
            "witness": witness.or_else(|| self.anomaly_json()),
        });
        if self.show_order && self.verdict() == Verdict::Holds {
            json["explained"] = self.result.check_result.orders.iter().map(order).collect();
            if let (OperationsOrTransactions::Transactions(all), Some(found)) =
                (&self.data, &self.result.certificate)
            {
                let order = found.order.iter().map(|at| transaction_json(&all.get(*at)));
                json["explained"] = json!([{"key": null, "order": order.collect::<Vec<Json>>()}]);
            }
        }
        json
    }

    /// Returns the transaction anomaly as JSON, if there is one.
    fn anomaly_json(&self) -> Option<Json> {
        let (anomaly, transactions) = self.result.anomaly.as_ref()?;
        let edge = |edge: &DependencyEdge| {
            let DependencyEdge { from, to, is_assumed, .. } = edge;
            json!({"from": from, "to": to, "is": edge.label(), "assumed": is_assumed})
        };
        Some(json!({
            "anomaly": anomaly.name,
            "breaks": anomaly.violated_level.as_str(),
            "transactions": transactions.iter().map(transaction_json).collect::<Vec<Json>>(),
            "cycle": anomaly.edges.iter().map(edge).collect::<Vec<Json>>(),
            "because": anomaly.explanation,
        }))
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
