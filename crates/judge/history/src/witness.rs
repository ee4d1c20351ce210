//! Writes a violation as a small history that is violated by itself.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::answer::{Answer, Outcome, Violation};
use crate::history::{History, Operation, OperationCall, REFUSED_CAS};
use crate::linearizability::{ViolationWitness, WitnessMinimality, quick_xplain};
use crate::object_type::ObjectType;
use crate::parse::{FieldMap, HistoryFormat};
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::search::Limits;
use crate::transactions::{Transaction, TransactionOutcome, TransactionStep};
use crate::value::Value;
use crate::value_shapes::{observed_values, written_values};

/// The time for leaving out the operations of a workload that its violation does not need.
const SHRINK_TIME: Duration = Duration::from_secs(3);

impl HistoryQuery {
    /// Returns the text of a small history that has the violation of `answer`, if there is one.
    ///
    /// The text has been read again and found violated, with the same object, level and initial
    /// value. It is JSON if the file was, dbcop's if that had no times, and else EDN.
    #[must_use]
    pub fn witness(&self, recording: &Recording, answer: &Answer) -> Option<String> {
        let (Outcome::Violated(violation), format) = (&answer.outcome, recording.source.format)
        else {
            return None;
        };
        let texts = match (violation, &recording.content) {
            (Violation::Anomaly(anomaly), _) if !format.has_real_time() => {
                vec![dbcop(&anomaly.witness)]
            }
            (Violation::Anomaly(anomaly), Content::Transactions(_)) => {
                vec![events(&operations(&anomaly.witness), format)]
            }
            (Violation::Anomaly(anomaly), Content::Operations(history)) => {
                vec![events(
                    &history.only(|one| anomaly.witness.iter().any(|it| it.invoked == one.invoked)),
                    format,
                )]
            }
            (Violation::Operations(_, reason), Content::Operations(history))
                if history.object.invariant().is_some() =>
            {
                vec![events(&self.shrunk(history, reason), format)]
            }
            (Violation::Operations(witness, _), Content::Operations(history)) => {
                candidates(history, witness).iter().map(|it| events(it, format)).collect()
            }
            (Violation::Operations(..), Content::Transactions(_)) => return None,
        };
        let (object, limits) = (Some(recording.object()), Limits { shrinks: false, ..self.limits });
        let again = Self { format: None, map: FieldMap::default(), object, limits, ..self.clone() };
        texts.into_iter().find(|text| {
            let answer = again.read(text.as_bytes()).ok().and_then(|it| again.check(&it).ok());
            answer.is_some_and(|it| matches!(it.outcome, Outcome::Violated(_)))
        })
    }

    /// Returns few operations of a workload that are violated for the very same reason. Where that
    /// says what did not happen, leaving out operations keeps it true.
    fn shrunk(&self, history: &History, reason: &str) -> History {
        let only = |kept: &[u32]| {
            let kept: rustc_hash::FxHashSet<_> = kept.iter().collect();
            history.only(|one| kept.contains(&one.invoked))
        };
        let (started, all) = (Instant::now(), Vec::from_iter(history.all().map(|one| one.invoked)));
        let mut smallest = all.clone();
        let mut is_same = |kept: &[u32]| {
            let is_same = started.elapsed() < SHRINK_TIME
                && self.check_workload(&only(kept)).to_string() == reason;
            if is_same && kept.len() < smallest.len() {
                smallest = kept.into();
            }
            is_same
        };
        let found = quick_xplain(&mut is_same, &mut Vec::new(), false, &all);
        is_same(&found);
        only(&smallest)
    }
}

impl History {
    fn only(&self, is_kept: impl Fn(&Operation) -> bool) -> Self {
        let kept = |all: &[Operation]| all.iter().filter(|one| is_kept(one)).cloned().collect();
        Self { object: self.object, operations: kept(&self.operations), failed: kept(&self.failed) }
    }
}

/// Returns the operations that were shown with a writer of each value that they saw, if they are
/// enough. Then returns all of their key up to the violation.
fn candidates(history: &History, witness: &ViolationWitness) -> Vec<History> {
    let mut shown: Vec<&Operation> =
        witness.operations.iter().map(|at| &history.operations[*at]).collect();
    let last =
        witness.first_failure.and_then(|at| history.operations[at].returned).unwrap_or(u32::MAX);
    for reader in shown.clone() {
        for seen in observed_values(history.object, reader) {
            let writes = |one: &&Operation| {
                Some(one.invoked) < reader.returned && written_values(one).contains(&seen)
            };
            let writer = history.failed.iter().chain(&history.operations).rfind(writes);
            shown.extend(writer.filter(|_| !shown.iter().any(writes)));
        }
    }
    let few = history.only(|one| shown.iter().any(|it| std::ptr::eq(*it, one)));
    let few = (witness.minimality != WitnessMinimality::RecentOnly).then_some(few);
    few.into_iter()
        .chain([history.only(|one| one.key == witness.key && one.invoked < last)])
        .collect()
}

/// Returns the name, the key and the value of each step whose value is known.
fn steps(one: &Transaction) -> impl Iterator<Item = (&'static str, &Value, &Value)> {
    one.steps.iter().filter_map(|step| match step {
        TransactionStep::Read { key, value } => Some(("r", key, value.as_ref()?)),
        TransactionStep::Write { key, value } => Some(("w", key, value)),
        TransactionStep::Append { key, value } => Some(("append", key, value)),
    })
}

fn operations(all: &[Transaction]) -> History {
    let mut history = History::EMPTY;
    for one @ &Transaction { invoked, returned, line, outcome, .. } in all {
        let value = |has_results: bool| {
            Value::List(
                steps(one)
                    .map(|(name, key, value)| {
                        let value =
                            if name != "r" || has_results { value.clone() } else { Value::Nil };
                        Value::List(vec![Value::Keyword(name.into()), key.clone(), value])
                    })
                    .collect(),
            )
        };
        let call = OperationCall {
            name: "txn".into(),
            input: value(false),
            output: returned.map(|_| value(true)),
        };
        let process = if one.process == Value::Nil {
            Value::Int(invoked.into())
        } else {
            one.process.clone()
        };
        history.push(
            Operation { process, key: None, call, invoked, returned, line },
            outcome == TransactionOutcome::Aborted,
        );
    }
    history
}

/// Writes Jepsen's events. An operation that is not `ok` ends as soon as it is invoked.
fn events(history: &History, format: HistoryFormat) -> String {
    let word = |word: &str| Value::Keyword(word.to_owned().into());
    // A sum that equals its argument must not be taken for an echo.
    let has_sums = matches!(history.object, ObjectType::Counter | ObjectType::FetchAndAdd);
    let (mut lines, mut invoked) = (Vec::new(), None);
    for (at, one @ Operation { call, .. }) in history.all().enumerate() {
        // The dequeues of one drain may overlap, and a session that was split has a made-up name.
        let process = match &one.process {
            name if invoked.replace(one.invoked) == Some(one.invoked) => {
                Value::Text(format!("{name}/{at}"))
            }
            Value::Symbol(name) => Value::Text(name.clone()),
            name => name.clone(),
        };
        let mut add = |position: u32, kind: &str, field: &str, value: &Value| {
            let name = word(if call.name == REFUSED_CAS { "cas" } else { &call.name });
            let fields = [
                ("process", Some(&process)),
                ("type", Some(&word(kind))),
                ("f", Some(&name)),
                ("key", one.key.as_ref()),
                (field, Some(value)),
            ];
            let fields = fields.into_iter().filter_map(|(name, value)| {
                Some(match format {
                    HistoryFormat::Json => format!("\"{name}\":{}", value?.to_json()),
                    _ => format!(":{name} {}", value?),
                })
            });
            lines.push((position, format!("{{{}}}\n", Vec::from_iter(fields).join(", "))));
        };
        add(one.invoked, "invoke", "value", &call.input);
        match one.returned.zip(call.output.as_ref()) {
            Some((returned, Value::Nil)) if call.written().is_some() => {
                add(returned, "ok", "value", &call.input)
            }
            Some((returned, output)) => {
                add(returned, "ok", if has_sums { "result" } else { "value" }, output)
            }
            None => add(
                one.invoked,
                if at < history.operations.len() { "info" } else { "fail" },
                "value",
                &call.input,
            ),
        }
    }
    lines.sort_by_key(|(position, _)| *position);
    lines.into_iter().map(|(_, line)| line).collect()
}

fn dbcop(all: &[Transaction]) -> String {
    let mut sessions = BTreeMap::<_, BTreeMap<_, _>>::new();
    for one in all {
        let events = steps(one).map(|(name, key, value)| {
            let kind = if name == "r" { "Read" } else { "Write" };
            format!(r#"{{"{kind}":{{"variable":{key},"version":{}}}}}"#, value.to_json())
        });
        let (events, committed) = (Vec::from_iter(events).join(","), one.returned.is_some());
        sessions
            .entry(&one.process)
            .or_default()
            .insert(one.invoked, format!(r#"{{"events":[{events}],"committed":{committed}}}"#));
    }
    let sessions = sessions.into_values().map(|it| Vec::from_iter(it.into_values()).join(",\n  "));
    format!("[[{}]]\n", Vec::from_iter(sessions).join("],\n ["))
}
