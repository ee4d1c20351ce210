//! The verdict on one history, for programs.

use quorate_history::transactions::{Edge, Transaction};
use quorate_history::{Operation, Order, Shows};
use serde_json::{Value as Json, json};

use super::{One, Recorded};
use quorate_cli::output::Verdict;

impl One {
    pub(super) fn json(&self) -> Json {
        let witness = self.witness().map(|(witness, operations)| {
            let operations: Vec<Json> = operations.into_iter().map(operation_json).collect();
            json!({
                "key": witness.key.as_ref().map(ToString::to_string),
                "operations": operations,
                "minimal": matches!(witness.shows, Shows::Least | Shows::Since(_)),
                "because": self.because(),
                "broke": witness.broke.and_then(|at| self.operations().get(at))
                    .map(operation_json),
                "states": witness.states,
            })
        });
        let order = |order: &Order| {
            let operations = order.operations.iter().map(|at| &self.operations()[*at]);
            json!({
                "key": order.key.as_ref().map(ToString::to_string),
                "order": operations.map(operation_json).collect::<Vec<Json>>(),
            })
        };
        let mut json = json!({
            "file": self.file,
            "object": self.object.word(),
            "verdict": self.verdict().word(),
            "operations": self.counts.operations,
            "failed": self.counts.failed,
            "keys": self.answer.judgement.keys,
            "processes": self.processes(),
            "states": self.answer.judgement.configurations,
            "seconds": self.seconds,
            "because": self.because(),
            "notes": self.answer.notes,
            "unchecked": self.answer.unchecked,
            "verified": self.verdict() != Verdict::Inconclusive && self.answer.is_verified(),
            "witness": witness.or_else(|| self.anomaly()),
        });
        if self.explains && self.verdict() == Verdict::Holds {
            json["explained"] = self.answer.judgement.orders.iter().map(order).collect();
            if let (Recorded::Transactions(all), Some(found)) =
                (&self.recorded, &self.answer.certificate)
            {
                let order = found.order.iter().map(|at| transaction_json(&all.get(*at)));
                json["explained"] = json!([{"key": null, "order": order.collect::<Vec<Json>>()}]);
            }
        }
        json
    }

    /// An anomaly of transactions, for programs.
    fn anomaly(&self) -> Option<Json> {
        let (anomaly, transactions) = self.answer.anomaly.as_ref()?;
        let edge = |edge: &Edge| {
            let Edge { from, to, is_assumed, .. } = edge;
            json!({"from": from, "to": to, "is": edge.label(), "assumed": is_assumed})
        };
        Some(json!({
            "anomaly": anomaly.name,
            "breaks": anomaly.breaks.word(),
            "transactions": transactions.iter().map(transaction_json).collect::<Vec<Json>>(),
            "cycle": anomaly.edges.iter().map(edge).collect::<Vec<Json>>(),
            "because": anomaly.because,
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
