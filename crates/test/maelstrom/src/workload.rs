//! The requests of clients, and the answers that are right.

pub(crate) mod answer;
mod kafka;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use quorate_history::workloads::{self, Objection};
use quorate_history::{
    BadHistory, Doubt, History, Initial, Limits, Object, Operation, Promise, Question, draw,
    recording,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use self::answer::{Answer, Asked, NO_KEY, OTHER_VALUE};
pub use self::answer::{Verdict, Wrong};
pub(crate) use self::kafka::{Positions, advance};
use crate::draw::Seed;

/// A test of the form of a value.
type Shape = fn(&Json) -> bool;

/// True for a list. Go writes an empty one as `null`.
fn is_list(value: &Json) -> bool {
    value.is_array() || value.is_null()
}

/// A workload of Maelstrom: the requests of clients to the nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// A node answers with what it was told.
    Echo,
    /// No two answers are the same.
    UniqueIds,
    /// A value that one node is told reaches all.
    Broadcast,
    /// Elements that are added reach all nodes.
    GSet,
    /// A counter that grows.
    GCounter,
    /// A counter that grows and shrinks.
    PnCounter,
    /// Logs to which messages are appended, and from which clients poll.
    Kafka,
    /// A linearizable store with compare-and-set.
    LinKv,
    /// Transactions that append to lists.
    TxnListAppend,
    /// Transactions that read and write registers.
    TxnRwRegister,
}

impl Workload {
    /// All of them, with their names.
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

    /// The object that its history is judged as.
    fn object(self) -> Object {
        match self {
            Self::Echo => Object::Echo,
            Self::UniqueIds => Object::UniqueIds,
            Self::Broadcast => Object::Broadcast,
            Self::GSet => Object::GSet,
            Self::GCounter | Self::PnCounter => Object::PnCounter,
            Self::Kafka => Object::Kafka,
            Self::LinKv => Object::Cas,
            Self::TxnListAppend => Object::Lists,
            Self::TxnRwRegister => Object::Registers,
        }
    }

    /// True if clients read what is there after all faults are over.
    pub(crate) fn reads_last(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter)
    }

    /// The request for each node after all faults are over, if there is one. A poll is repeated
    /// from the positions that it has reached.
    pub(crate) fn last_request(self, polled: &Positions) -> Option<Json> {
        match self {
            Self::Kafka => Some(kafka::poll(polled)),
            _ => self.reads_last().then(|| json!({"type": "read"})),
        }
    }

    /// The field that the answer to a request of this type must have, and a test of its value.
    fn field(self, request: &str) -> Option<(&'static str, Shape)> {
        Some(match (self, request) {
            (_, "generate") => ("id", |id| !id.is_null()),
            (_, "txn") => ("txn", Json::is_array),
            (_, "send") => ("offset", Json::is_i64),
            (_, "poll") => ("msgs", kafka::is_polled),
            (Self::Broadcast, "read") => ("messages", is_list),
            (Self::GSet, "read") => ("value", is_list),
            (Self::GCounter | Self::PnCounter, "read") => ("value", Json::is_i64),
            _ => return None,
        })
    }

    /// The body of a request of a client that has polled up to these positions.
    pub(crate) fn request(self, seed: Seed, number: usize, polled: &Positions) -> Json {
        let half = seed.chance(0.5, ("what", number));
        match self {
            Self::Echo => json!({"type": "echo", "echo": format!("Please echo {number}")}),
            Self::UniqueIds => json!({"type": "generate"}),
            _ if self.reads_last() && !half => json!({"type": "read"}),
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
                        // The value of the last write of this key, so that many succeed.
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

/// Judges all answers of a run of so many nodes: their form, and then their history.
pub(crate) fn judge(
    workload: Workload,
    promise: Promise,
    all: &[Asked],
    (history, nodes): (&str, usize),
) -> Verdict {
    if let Some(wrong) = all.iter().find_map(|one| malformed(workload, one)) {
        return Verdict::Violated(wrong);
    }
    if !all.iter().any(|one| !one.is_last && one.answer.is_served()) {
        return Verdict::Inconclusive("no request succeeded, so nothing was tested".into());
    }
    let verdict = consistency(workload, promise, history, nodes).unwrap_or_else(|bad| {
        Verdict::Violated(Wrong::new(format!("the answers make no history: {bad}")))
    });
    match all.iter().find(|one| one.is_last && one.reply().is_none()) {
        Some(silent) if !matches!(verdict, Verdict::Violated(_)) => {
            Verdict::Inconclusive(format!("n{} served no read after the last fault", silent.node))
        }
        _ if verdict == Verdict::Holds => unserved(all).map_or(verdict, Verdict::Inconclusive),
        _ => verdict,
    }
}

/// A sentence on a type of request that was made often and never served.
fn unserved(all: &[Asked]) -> Option<String> {
    const OFTEN: usize = 10;
    let types: BTreeSet<&str> = all.iter().filter_map(|one| one.body["type"].as_str()).collect();
    types.into_iter().find_map(|name| {
        let of_type = || all.iter().filter(move |one| one.body["type"] == name);
        let is_unserved =
            of_type().count() >= OFTEN && !of_type().any(|one| one.answer.is_served());
        is_unserved.then(|| format!("no `{name}` succeeded, so that was not tested"))
    })
}

/// Checks that an answer has the type and the field that belong to its request.
fn malformed(workload: Workload, one: &Asked) -> Option<Wrong> {
    let (reply, request) = (one.reply()?, one.body["type"].as_str()?);
    let lack = if reply["type"] == format!("{request}_ok") {
        let (field, fits) = workload.field(request)?;
        (!reply.get(field).is_some_and(fits)).then(|| format!("it needs a valid `{field}`"))?
    } else {
        format!("the type must be `{request}_ok` or `error`")
    };
    Some(Wrong::new(format!("n{} answers `{request}` with {reply}: {lack}", one.node)))
}

fn consistency(
    workload: Workload,
    promise: Promise,
    text: &str,
    nodes: usize,
) -> Result<Verdict, BadHistory> {
    let history = History::new(recording(text, None)?, Some(workload.object()))?;
    if history.object.invariant().is_some() {
        let node =
            |one: &Operation| format!("n{}", one.process.as_int().unwrap_or(0) as usize % nodes);
        return Ok(match workloads::check(&history, &Initial::Usual, &node) {
            Ok(()) => Verdict::Holds,
            Err(Objection::Undecided(why)) => Verdict::Inconclusive(why),
            Err(Objection::Violated(says, places)) => {
                let suspects = requests(text, places.iter().map(|at| history.operations[*at].line));
                Verdict::Violated(Wrong { suspects, ..Wrong::new(says) })
            }
        });
    }
    let question = Question {
        // Maelstrom accepts registers that begin at 0.
        initial: if workload == Workload::TxnRwRegister {
            Initial::Unknown
        } else {
            Initial::Usual
        },
        promise,
        is_named: true,
        limits: Limits {
            deadline: Some(Instant::now() + Duration::from_secs(60)),
            bytes: 1 << 31,
            ..Limits::NONE
        },
    };
    let answer = question.ask(&history)?;
    if let Some(defect) = &answer.judgement.defect {
        return Ok(Verdict::Inconclusive(format!("Quorate has a defect: {defect}")));
    }
    match answer.doubt {
        None => {}
        Some(Doubt::NoEvidence(why) | Doubt::Undecided(why)) => {
            return Ok(Verdict::Inconclusive(why));
        }
        // The object is known here, and it is empty at first.
        Some(_) => {
            return Ok(Verdict::Violated(Wrong::new("a value was read that nobody wrote".into())));
        }
    }
    if let Some((anomaly, transactions)) = &answer.anomaly {
        let lines = transactions.iter().map(|one| {
            let steps: Vec<String> = one.steps.iter().map(ToString::to_string).collect();
            format!("  line {}: process {}, {}\n", one.line, one.process, steps.join("; "))
        });
        let suspects = requests(text, transactions.iter().map(|one| one.line));
        let (says, drawn) = (anomaly.to_string(), lines.collect());
        return Ok(Verdict::Violated(Wrong { says, drawn, suspects }));
    }
    let witness = match &answer.judgement.verdict {
        quorate_history::Verdict::Violated(witness) => witness,
        quorate_history::Verdict::Holds => return Ok(Verdict::Holds),
        _ => {
            return Ok(Verdict::Inconclusive("the history is too hard; use fewer requests".into()));
        }
    };
    // The sentence names the first answer that nothing explains, so that is drawn too.
    let shown: BTreeSet<&usize> = witness.operations.iter().chain(&witness.broke).collect();
    let shown: Vec<_> = shown.into_iter().filter_map(|at| history.operations.get(*at)).collect();
    let mut says = answer.reason.clone().unwrap_or_else(|| witness.reason(&history));
    // The advice is for those who write histories. Here the node has said that it failed.
    if let Some(advice) = says.find("is marked as failed") {
        says.replace_range(advice.., "was answered with an error that says it had no effect");
    }
    let suspects = requests(text, shown.iter().map(|one| one.line));
    Ok(Verdict::Violated(Wrong { says, drawn: draw(&shown), suspects }))
}

/// The numbers of the requests in these lines of a history.
fn requests(history: &str, lines: impl Iterator<Item = u32>) -> Vec<usize> {
    let lines: BTreeSet<u32> = lines.collect();
    let events = (1..).zip(history.lines()).filter(|(line, _)| lines.contains(line));
    let events = events.filter_map(|(_, event)| serde_json::from_str::<Json>(event).ok());
    events.filter_map(|event| Some(event["number"].as_u64()? as usize)).collect()
}

/// The event of a request in a history, as Maelstrom writes it: without an answer the invocation.
pub(crate) fn event(workload: Workload, body: &Json, answer: Option<&Answer>) -> Json {
    let request = body["type"].as_str().unwrap_or_default();
    let (kind, reply) = match answer {
        None => ("invoke", None),
        Some(Answer::Ok(reply)) => ("ok", Some(reply)),
        // These errors say what the key held, so they are answers that can be wrong.
        Some(Answer::Failed(NO_KEY)) if workload == Workload::LinKv && request != "write" => {
            ("ok", None)
        }
        Some(Answer::Failed(OTHER_VALUE)) if request == "cas" => ("ok", None),
        Some(Answer::Failed(_)) => ("fail", None),
        Some(Answer::Unknown) => ("info", None),
    };
    let field = |name: &str| reply.unwrap_or(body)[name].clone();
    let (name, value) = match (request, answer) {
        ("cas", Some(Answer::Failed(_))) if kind == "ok" => (request, false.into()),
        ("cas", _) => (request, json!([body["from"], body["to"]])),
        ("write", _) => (request, body["value"].clone()),
        ("read", _) => {
            (request, field(if workload == Workload::Broadcast { "messages" } else { "value" }))
        }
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
