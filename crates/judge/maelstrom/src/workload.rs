//! Maelstrom's workloads: generates the clients' requests and checks the replies.

mod kafka;
pub(crate) mod outcome;
mod replies;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use quorate_history::workloads::{self, InvariantFailure};
use quorate_history::{
    ConsistencyModel, Content, History, HistoryError, HistoryQuery, InconclusiveReason,
    InitialValue, Limits, ObjectType, Operation, Outcome, ReadError, StopReason, Violation,
    draw_timeline,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

pub(crate) use self::kafka::{PolledOffsets, acknowledged_offsets, advance_offsets, poll};
use self::outcome::{CompletedRequest, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, RequestOutcome};
pub use self::outcome::{Verdict, WorkloadViolation};
pub(crate) use self::replies::malformed;
use crate::random::Seed;

/// The time for checking the history of a run, in a command without a deadline.
const CHECK_TIME: Duration = Duration::from_secs(60);

/// A Maelstrom workload: the requests that clients send, and the replies that are correct.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Each node echoes its request back.
    Echo,
    /// Nodes generate IDs, which must be globally unique.
    UniqueIds,
    /// A message broadcast at one node must reach all nodes.
    Broadcast,
    /// A grow-only set, whose elements must reach all nodes.
    GSet,
    /// An eventually consistent grow-only counter.
    GCounter,
    /// An eventually consistent counter with increments and decrements.
    PnCounter,
    /// Maelstrom's `kafka` workload: clients append messages to per-key logs and poll them by
    /// offset.
    Kafka,
    /// Maelstrom's `lin-kv` workload: a linearizable key-value store with read, write and
    /// compare-and-set.
    LinKv,
    /// Maelstrom's `txn-list-append` workload: transactions that read lists and append to them.
    TxnListAppend,
    /// Maelstrom's `txn-rw-register` workload: transactions that read and write registers.
    TxnRwRegister,
}

impl Workload {
    /// All workloads, with their Maelstrom names.
    pub const ALL: [(&str, Self); 10] = [
        ("echo", Self::Echo),
        ("unique-ids", Self::UniqueIds),
        ("broadcast", Self::Broadcast),
        ("g-set", Self::GSet),
        ("g-counter", Self::GCounter),
        ("pn-counter", Self::PnCounter),
        ("kafka", Self::Kafka),
        ("lin-kv", Self::LinKv),
        ("txn-list-append", Self::TxnListAppend),
        ("txn-rw-register", Self::TxnRwRegister),
    ];

    /// Checks that the histories of the workload can be judged by `model`.
    ///
    /// # Errors
    /// If the workload has no transactions, and is checked for something other than `model`.
    pub fn admits(self, model: ConsistencyModel) -> Result<(), String> {
        let usual = ConsistencyModel::default();
        if self.object().has_transactions()
            || (model == usual && self.object().invariant().is_none())
        {
            return Ok(());
        }
        Err(format!(
            "this workload is checked for {}, not {}: leave out --consistency, or take \
             txn-rw-register or txn-list-append",
            usual.name(self.object()),
            model.as_str()
        ))
    }

    /// Returns the data type against which the workload's history is checked.
    fn object(self) -> ObjectType {
        match self {
            Self::Echo => ObjectType::Echo,
            Self::UniqueIds => ObjectType::UniqueIds,
            Self::Broadcast => ObjectType::Broadcast,
            Self::GSet => ObjectType::GSet,
            Self::GCounter | Self::PnCounter => ObjectType::PnCounter,
            Self::Kafka => ObjectType::Kafka,
            Self::LinKv => ObjectType::Cas,
            Self::TxnListAppend => ObjectType::Lists,
            Self::TxnRwRegister => ObjectType::Registers,
        }
    }

    /// Returns whether clients send a final `read` request after all faults have ended. Kafka's
    /// final polls do not count.
    pub(crate) fn has_final_read(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter)
    }

    /// Returns how long a client waits for a reply, in microseconds. These are Maelstrom's times.
    pub(crate) fn timeout(self) -> u64 {
        if self == Self::LinKv { 1_000_000 } else { 5_000_000 }
    }

    /// Generates the body of request `number`. `polled` holds the client's Kafka offsets.
    pub(crate) fn request(self, seed: Seed, number: usize, polled: &PolledOffsets) -> Json {
        let half = seed.chance(0.5, ("what", number));
        match self {
            Self::Echo => json!({"type": "echo", "echo": format!("Please echo {number}")}),
            Self::UniqueIds => json!({"type": "generate"}),
            _ if self.has_final_read() && !half => json!({"type": "read"}),
            Self::Broadcast => json!({"type": "broadcast", "message": number}),
            Self::GSet => json!({"type": "add", "element": number}),
            Self::GCounter => json!({"type": "add", "delta": seed.below(5, ("delta", number))}),
            Self::PnCounter => {
                let delta = seed.below(11, ("delta", number)) as i64 - 5;
                json!({"type": "add", "delta": delta})
            }
            Self::Kafka => kafka::request(seed, number, polled),
            Self::LinKv => {
                let draw = |at: usize| (seed.below(3, ("key", at)), seed.below(3, ("op", at)));
                match draw(number) {
                    (key, 0) => json!({"type": "read", "key": key}),
                    (key, 1) => json!({"type": "write", "key": key, "value": number}),
                    (key, _) => {
                        // Expect the value of the key's last write, so that many compare-and-sets
                        // succeed.
                        let from = (0..number).rfind(|at| draw(*at) == (key, 1)).unwrap_or(0);
                        json!({"type": "cas", "key": key, "from": from, "to": number})
                    }
                }
            }
            Self::TxnListAppend | Self::TxnRwRegister => {
                let write = if self == Self::TxnListAppend { "append" } else { "w" };
                let step = |at: u64| {
                    let key = seed.below(4, ("key", number, at));
                    match seed.chance(0.5, ("write", number, at)) {
                        true => json!([write, key, 10 * number as u64 + at + 1]),
                        false => json!(["r", key, null]),
                    }
                };
                let steps = 1 + seed.below(3, ("steps", number));
                json!({"type": "txn", "txn": (0..steps).map(step).collect::<Vec<_>>()})
            }
        }
    }
}

/// Checks a run: first the format of every reply, then the consistency of the history.
pub(crate) fn check_run(
    workload: Workload,
    model: ConsistencyModel,
    all: &[CompletedRequest],
    (history, nodes): (&str, usize),
    was_down: &dyn Fn(usize) -> bool,
    limits: Limits,
) -> Verdict {
    if let Some(message) = all.iter().find_map(|completed| malformed(workload, completed)) {
        return Verdict::Violated(WorkloadViolation::new(message));
    }
    if !all.iter().any(|one| !one.is_final && one.outcome.is_served()) {
        return Verdict::Inconclusive("no request succeeded, so nothing was tested".into());
    }
    if workload == Workload::Echo
        && let Some(violation) = missing_echo(all, was_down)
    {
        return Verdict::Violated(violation);
    }

    let verdict =
        check_consistency(workload, model, history, nodes, limits).unwrap_or_else(|bad| {
            Verdict::Violated(WorkloadViolation::new(format!(
                "the replies do not form a valid history: {bad}"
            )))
        });
    match all.iter().find(|one| one.is_final && one.reply().is_none()) {
        Some(silent) if !matches!(verdict, Verdict::Violated(_)) => {
            Verdict::Inconclusive(format!("n{} served no read after the last fault", silent.node))
        }
        _ if verdict == Verdict::Holds => unserved(all).map_or(verdict, Verdict::Inconclusive),
        _ => verdict,
    }
}

/// Returns a message that explains an inconclusive run if some type of request was sent at least
/// ten times and never succeeded.
fn unserved(all: &[CompletedRequest]) -> Option<String> {
    const MIN_ATTEMPTS: usize = 10;
    let types: BTreeSet<&str> = all.iter().filter_map(|one| one.body["type"].as_str()).collect();
    types.into_iter().find_map(|name| {
        let of_type = || all.iter().filter(move |one| one.body["type"] == name);
        let is_unserved =
            of_type().count() >= MIN_ATTEMPTS && !of_type().any(|one| one.outcome.is_served());
        is_unserved.then(|| format!("no `{name}` succeeded, so that was not tested"))
    })
}

/// Returns the violation of a run in which an `echo` was not answered with its text. For Maelstrom,
/// a timeout or an error is a wrong echo. Only a node that is down has an excuse.
fn missing_echo(
    all: &[CompletedRequest],
    was_down: &dyn Fn(usize) -> bool,
) -> Option<WorkloadViolation> {
    let request =
        all.iter().find(|request| request.reply().is_none() && !was_down(request.node))?;
    Some(WorkloadViolation::new(format!(
        "n{} answers {} with an error, or not within {} s",
        request.node,
        request.body["echo"],
        Workload::Echo.timeout() / 1_000_000
    )))
}

/// Checks the history of a workload that has an invariant instead of a consistency model.
fn check_invariant(history: &History, text: &str, nodes: usize) -> Verdict {
    let node = |one: &Operation| format!("n{}", one.process.as_int().unwrap_or(0) as usize % nodes);
    match workloads::check(history, &InitialValue::Default, &node) {
        Ok(()) => Verdict::Holds,
        Err(InvariantFailure::Undecided(reason)) => Verdict::Inconclusive(reason),
        Err(InvariantFailure::Violated { reason: message, operations, .. }) => {
            let suspects =
                request_numbers(text, operations.iter().map(|at| history.operations[*at].line));
            Verdict::Violated(WorkloadViolation { suspects, ..WorkloadViolation::new(message) })
        }
    }
}

fn check_consistency(
    workload: Workload,
    model: ConsistencyModel,
    text: &str,
    nodes: usize,
    limits: Limits,
) -> Result<Verdict, HistoryError> {
    let question = HistoryQuery {
        consistency: Some(model),
        object: Some(workload.object()),
        limits: Limits {
            deadline: limits.deadline.or(Some(Instant::now() + CHECK_TIME)),
            ..limits
        },
        ..HistoryQuery::default()
    };
    let too_hard = |why: StopReason| {
        let option = why.option();
        Ok(Verdict::Inconclusive(format!(
            "the check of the history was stopped: use fewer requests, or give more with {option}"
        )))
    };
    let recording = match question.read(text.as_bytes()) {
        Ok(recording) => recording,
        Err(ReadError::Invalid(error)) => return Err(error),
        Err(ReadError::TooLarge) => {
            return too_hard(question.limits.reached().unwrap_or(StopReason::Memory));
        }
    };
    if let Content::Operations(history) = &recording.content
        && history.object.invariant().is_some()
    {
        return Ok(check_invariant(history, text, nodes));
    }
    let (witness, mut message) = match question.check(&recording)?.outcome {
        Outcome::Holds(_) => return Ok(Verdict::Holds),
        Outcome::Inconclusive(InconclusiveReason::Stopped(why)) => return too_hard(why),
        open @ Outcome::Inconclusive(_) => return Ok(Verdict::Inconclusive(open.to_string())),
        Outcome::Violated(Violation::Operations(witness, reason)) => (witness, reason),
        Outcome::Violated(Violation::Anomaly(anomaly)) => {
            let lines = (1..).zip(&anomaly.witness).map(|(at, one)| {
                let steps: Vec<String> = one.steps.iter().map(ToString::to_string).collect();
                format!(
                    "  T{at}, line {}: process {}, {}\n",
                    one.line,
                    one.process,
                    steps.join("; ")
                )
            });
            let suspects = request_numbers(text, anomaly.witness.iter().map(|one| one.line));
            let (message, diagram) = (anomaly.to_string(), lines.collect());
            return Ok(Verdict::Violated(WorkloadViolation { message, diagram, suspects }));
        }
    };
    // The message names the first reply that cannot be explained, so the diagram includes it too.
    let shown: BTreeSet<&usize> = witness.operations.iter().chain(&witness.first_failure).collect();
    let shown: Vec<_> =
        shown.into_iter().filter_map(|at| recording.operations().get(*at)).collect();
    // That advice is for authors of histories. Here the node itself reported the failure.
    if let Some(advice) = message.find("is marked as failed") {
        message.replace_range(advice.., "was answered with an error that says it had no effect");
    }
    let suspects = request_numbers(text, shown.iter().map(|one| one.line));
    Ok(Verdict::Violated(WorkloadViolation { message, diagram: draw_timeline(&shown), suspects }))
}

/// Returns the sequence numbers of the client requests whose events are on the given lines of the
/// JSON history.
fn request_numbers(history: &str, lines: impl Iterator<Item = u32>) -> Vec<usize> {
    let lines: BTreeSet<u32> = lines.collect();
    let events = (1..).zip(history.lines()).filter(|(line, _)| lines.contains(line));
    let events = events.filter_map(|(_, event)| serde_json::from_str::<Json>(event).ok());
    events.filter_map(|event| Some(event["number"].as_u64()? as usize)).collect()
}

/// Returns a transaction in which each read of 0 is one of `null`. Maelstrom accepts either for a
/// register that was never written, and no client writes a 0.
fn zero_as_null(mut transaction: Json) -> Json {
    for step in transaction.as_array_mut().into_iter().flatten() {
        if step[0] == "r" && step[2] == 0 {
            step[2] = Json::Null;
        }
    }
    transaction
}

/// Returns the Jepsen history event for a request: its completion if `answer` is given, otherwise
/// its invocation.
pub(crate) fn event(workload: Workload, body: &Json, answer: Option<&RequestOutcome>) -> Json {
    let request = body["type"].as_str().unwrap_or_default();
    let (kind, reply) = match answer {
        None => ("invoke", None),
        Some(RequestOutcome::Ok(reply)) => ("ok", Some(reply)),
        // These errors reveal the key's state, so they count as results that can be wrong.
        Some(RequestOutcome::Failed(KEY_DOES_NOT_EXIST))
            if workload == Workload::LinKv && request != "write" =>
        {
            ("ok", None)
        }
        Some(RequestOutcome::Failed(PRECONDITION_FAILED)) if request == "cas" => ("ok", None),
        Some(RequestOutcome::Failed(_)) => ("fail", None),
        Some(RequestOutcome::Unknown) => ("info", None),
    };
    let field = |name: &str| reply.unwrap_or(body)[name].clone();
    let (name, value) = match (request, answer) {
        ("cas", Some(RequestOutcome::Failed(_))) if kind == "ok" => (request, false.into()),
        ("cas", _) => (request, json!([body["from"], body["to"]])),
        ("write", _) => (request, body["value"].clone()),
        ("read", _) => {
            (request, field(if workload == Workload::Broadcast { "messages" } else { "value" }))
        }
        ("txn", _) if workload == Workload::TxnRwRegister => (request, zero_as_null(field("txn"))),
        ("echo" | "txn", _) => (request, field(request)),
        ("generate", _) => (request, field("id")),
        ("broadcast", _) => (request, body["message"].clone()),
        ("add", _) => {
            (request, body[if workload == Workload::GSet { "element" } else { "delta" }].clone())
        }
        _ => kafka::event(body, reply),
    };
    let mut event = json!({"type": kind, "f": name, "value": value});
    if workload == Workload::LinKv {
        event["key"] = body["key"].clone();
    }
    event
}
