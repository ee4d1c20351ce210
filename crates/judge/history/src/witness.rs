//! Writes a violation as a small history that is violated by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::answer::{Answer, Outcome, Violation};
use crate::history::{History, Operation, OperationCall, REFUSED_CAS};
use crate::limits::{Limits, halve_time};
use crate::linearizability::{ViolationWitness, WitnessMinimality};
use crate::object_type::ObjectType;
use crate::parse::{FieldMap, HistoryFormat};
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::transactions::{Transaction, TransactionOutcome, TransactionStep};
use crate::value::Value;
use crate::value_shapes::{observed_values, written_values};

/// The time for leaving out the operations that a violation does not need.
const SHRINK_TIME: Duration = Duration::from_secs(3);

impl HistoryQuery {
    /// Returns the text of a small history that has the violation of `answer`, if there is one.
    ///
    /// The text has been read again and found violated, with the same object, level and initial
    /// value. It is JSON if the file was, dbcop's if that had no times, and else EDN. There is none
    /// if a limit is reached before that.
    #[must_use]
    pub fn witness(&self, recording: &Recording, answer: &Answer) -> Option<String> {
        let (Outcome::Violated(violation), format) = (&answer.outcome, recording.source.format)
        else {
            return None;
        };
        if self.limits.reached().is_some() {
            return None;
        }

        let text = match (violation, &recording.content) {
            (Violation::Anomaly(anomaly), _) if !format.has_real_time() => dbcop(&anomaly.witness),
            (Violation::Anomaly(anomaly), Content::Transactions(_)) => {
                events(&operations(&anomaly.witness), format)
            }
            (Violation::Anomaly(anomaly), Content::Operations(history)) => events(
                &history.only(|one| anomaly.witness.iter().any(|it| it.invoked == one.invoked)),
                format,
            ),
            (Violation::Operations(_, reason), Content::Operations(history))
                if history.object.invariant().is_some() =>
            {
                let is_same = |part: &History| {
                    self.check_workload(part).to_string() == *reason
                        && self.is_violated_as_text(part, format)
                };
                events(&history.shrunk(|_| false, is_same, self.limits), format)
            }
            (Violation::Operations(witness, _), Content::Operations(history)) => {
                events(&self.with_causes(recording, history, witness), format)
            }
            (Violation::Operations(..), Content::Transactions(_)) => return None,
        };
        self.is_violated(&text, Some(recording.object())).then_some(text)
    }

    /// Returns true if these operations are found violated once they are written and read again.
    fn is_violated_as_text(&self, part: &History, format: HistoryFormat) -> bool {
        // The text, and the history that is read from it, each take about as much as the part.
        self.limits.bytes_left() / 2 > part.bytes()
            && self.is_violated(&events(part, format), self.object)
    }

    fn is_violated(&self, text: &str, object: Option<ObjectType>) -> bool {
        let limits = Limits { shrinks: false, ..self.limits };
        let again = Self { format: None, map: FieldMap::default(), object, limits, ..self.clone() };
        let answer = again.read(text.as_bytes()).ok().and_then(|it| again.check(&it).ok());
        answer.is_some_and(|it| matches!(it.outcome, Outcome::Violated(_)))
    }

    /// Returns the operations that were shown, and as many others as make all but the last legal.
    fn with_causes(
        &self,
        recording: &Recording,
        history: &History,
        witness: &ViolationWitness,
    ) -> History {
        let is_enough = witness.minimality != WitnessMinimality::RecentOnly;
        let last =
            witness.operations.iter().filter_map(|at| history.operations[*at].returned).max();
        // The write of an element is left out only together with that element in each read.
        let mut shown = witness.with_writes(history);
        shown.retain(|at| {
            witness.operations.contains(at)
                || element(history.object, &history.operations[*at]).is_none()
        });
        let shown = Vec::from_iter(shown.iter().map(|at| &history.operations[*at]));
        let whole = history.only(|one| {
            one.key == witness.key
                && (last.is_none_or(|last| one.invoked < last)
                    || shown.iter().any(|other| other.invoked == one.invoked)
                    || element(history.object, one).is_some())
        });
        // A value without its writer would look as if it came from nowhere.
        let writers =
            shown.iter().flat_map(|one| observed_values(history.object, one)).filter_map(|seen| {
                let writes = |one: &&Operation| written_values(one).contains(&seen);
                shown
                    .iter()
                    .copied()
                    .chain(whole.operations.iter().rev())
                    .chain(&whole.failed)
                    .find(writes)
            });
        let needed: BTreeSet<u32> =
            writers.chain(shown.iter().copied()).map(|one| one.invoked).collect();
        let is_needed = |one: &Operation| {
            if is_enough {
                needed.contains(&one.invoked)
            } else {
                element(history.object, one).is_none() && !one.call.is_read()
            }
        };
        let is_violated = |part: &History| self.is_violated_as_text(part, recording.source.format);
        let fails_earlier = |part: &History| {
            let mut earlier = part.clone();
            for one in earlier.operations.iter_mut().filter(|one| one.returned >= last) {
                (one.returned, one.call.output) = (None, None);
            }
            let query = Self { object: Some(history.object), ..self.clone() };
            matches!(query.outcome_of(&recording.with_history(earlier)), Some(Outcome::Violated(_)))
        };
        let is_first = !fails_earlier(&whole);
        whole.shrunk(
            is_needed,
            |part| is_violated(part) && !(is_first && fails_earlier(part)),
            self.limits,
        )
    }
}

/// Returns the element of a container that an operation is about.
fn element(object: ObjectType, one: &Operation) -> Option<&Value> {
    use ObjectType::{Bag, Broadcast, GSet, Queue, Set, Stack};
    let is_of_one = matches!(object, Bag | Broadcast | GSet | Queue | Set | Stack)
        && !one.call.name.ends_with("read");
    [&one.call.input].into_iter().chain(&one.call.output).find(|it| is_of_one && **it != Value::Nil)
}

impl History {
    /// Returns some operations. A set that is read loses the elements that only others are about.
    fn only(&self, is_kept: impl Fn(&Operation) -> bool) -> Self {
        let elements = |side: bool| {
            BTreeSet::from_iter(
                self.all()
                    .filter(|one| is_kept(one) == side)
                    .filter_map(|one| Some((&one.key, element(self.object, one)?))),
            )
        };
        let gone = &elements(false) - &elements(true);
        let cut = |one: &Operation| {
            let mut call = one.call.clone();
            if let (true, Some(Value::List(all) | Value::Set(all))) =
                (one.call.name.ends_with("read"), &mut call.output)
            {
                all.retain(|value| !gone.contains(&(&one.key, value)));
            }
            Operation { call, ..one.clone() }
        };
        let kept = |all: &[Operation]| all.iter().filter(|one| is_kept(one)).map(cut).collect();
        Self { object: self.object, operations: kept(&self.operations), failed: kept(&self.failed) }
    }

    /// Leaves out operations for as long as the rest `is_same`, by delta debugging (Zeller and
    /// Hildebrandt 2002). Those about one element go together.
    fn shrunk(
        &self,
        is_needed: impl Fn(&Operation) -> bool,
        is_same: impl Fn(&Self) -> bool,
        limits: Limits,
    ) -> Self {
        let unit = |one: &Operation| element(self.object, one).cloned().ok_or(one.invoked);
        let part = |units: &[_]| {
            self.only(|one| is_needed(one) || units.binary_search(&unit(one)).is_ok())
        };
        let mut units = Vec::from_iter(BTreeSet::from_iter(self.all().map(unit)));
        let (started, mut width, mut at) = (Instant::now(), units.len(), 0);
        // The other half of the time is for checking the result.
        let limits = halve_time(limits);
        while width > 0 && started.elapsed() < SHRINK_TIME && limits.reached().is_none() {
            let fewer = [&units[..at], &units[units.len().min(at + width)..]].concat();
            if is_same(&part(&fewer)) {
                units = fewer
            } else {
                at += width
            }
            if at >= units.len() {
                (width, at) = (width / 2, 0);
            }
        }
        part(&units)
    }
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
        // The dequeues of one drain may overlap, and a name that was made up is no EDN.
        let process = match &one.process {
            name if invoked.replace(one.invoked) == Some(one.invoked) => {
                Value::Text(format!("{name}/{at}"))
            }
            Value::Symbol(name) => Value::Text(name.clone()),
            name => name.clone(),
        };
        let mut add = |position: u32, kind: &str, field: &str, value: &Value| {
            let name = word(match &*call.name {
                REFUSED_CAS => "cas",
                "add" if has_sums => "increment",
                name => name,
            });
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
