//! The requests of clients, and the answers that are right.

pub(crate) mod answer;
mod kafka;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use quorate_history::{
    BadHistory, Doubt, History, Initial, Limits, Object, Promise, Question, draw, recording,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use self::answer::{Answer, Asked, NO_KEY};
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

    /// True if the answers are judged as a history.
    #[must_use]
    pub fn has_history(self) -> bool {
        matches!(self, Self::LinKv | Self::TxnListAppend | Self::TxnRwRegister)
    }

    /// True if clients read what is there after all faults are over.
    pub(crate) fn reads_last(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter)
    }

    /// The request of each client after all faults are over, if there is one.
    pub(crate) fn last_request(self) -> Option<Json> {
        match self {
            Self::Kafka => Some(kafka::poll(&Positions::new())),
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

/// Judges all answers of a run. Those of a store are judged as a history.
pub(crate) fn judge(workload: Workload, promise: Promise, all: &[Asked], history: &str) -> Verdict {
    let malformed = all.iter().find_map(|one| malformed(workload, one));
    if let Some(wrong) = malformed.or_else(|| violation(workload, all)) {
        return Verdict::Violated(wrong);
    }
    if !all.iter().any(|one| !one.is_last && one.reply().is_some()) {
        return Verdict::Inconclusive("no request succeeded, so nothing was tested".into());
    }
    if let Some(silent) = all.iter().find(|one| one.is_last && one.reply().is_none()) {
        let node = silent.node;
        return Verdict::Inconclusive(format!("n{node} served no read after the last fault"));
    }
    if history.is_empty() {
        return Verdict::Holds;
    }
    consistency(workload, promise, history).unwrap_or_else(|bad| {
        Verdict::Violated(Wrong::new(format!("the answers make no history: {bad}")))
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

/// Checks the condition of a workload whose answers are no history.
fn violation(workload: Workload, all: &[Asked]) -> Option<Wrong> {
    match workload {
        Workload::Echo => all.iter().find_map(|one| match &one.answer {
            Answer::Ok(answer) if answer["echo"] != one.body["echo"] => {
                let [echo, asked] = [&answer["echo"], &one.body["echo"]];
                Some(Wrong::new(format!("n{} answers {echo} to {asked}", one.node)))
            }
            _ => None,
        }),
        Workload::UniqueIds => {
            let mut seen: BTreeMap<String, usize> = BTreeMap::new();
            all.iter().find_map(|one| {
                let Answer::Ok(answer) = &one.answer else { return None };
                let id = answer["id"].to_string();
                let first = seen.insert(id.clone(), one.node)?;
                Some(Wrong::new(match one.node {
                    node if node == first => format!("n{node} made the id {id} twice"),
                    node => format!("n{first} and n{node} both made the id {id}"),
                }))
            })
        }
        Workload::Broadcast => elements(all, "message", "messages"),
        Workload::GSet => elements(all, "element", "value"),
        Workload::GCounter | Workload::PnCounter => sums(all),
        Workload::LinKv | Workload::TxnListAppend | Workload::TxnRwRegister => None,
        Workload::Kafka => kafka::judge(all).err().map(Wrong::new),
    }
}

/// Checks that each node has at last what was added, and never anything else.
fn elements(all: &[Asked], added: &str, read: &str) -> Option<Wrong> {
    let given = |one: &Asked| one.body.get(added).map(Json::to_string);
    let tried: BTreeSet<String> = all.iter().filter_map(given).collect();
    let is_done = |one: &&Asked| matches!(one.answer, Answer::Ok(_));
    let done: Vec<(usize, String)> =
        all.iter().filter(is_done).filter_map(|one| Some((one.node, given(one)?))).collect();
    all.iter().find_map(|one| {
        let Answer::Ok(answer) = &one.answer else { return None };
        let values = answer.get(read).filter(|_| one.body["type"] == "read")?;
        let values = values.as_array().map_or(&[][..], Vec::as_slice);
        let has: BTreeSet<String> = values.iter().map(Json::to_string).collect();
        if let Some(odd) = has.iter().find(|value| !tried.contains(*value)) {
            return Some(Wrong::new(format!("n{} has {odd}, which nobody sent", one.node)));
        }
        let (node, lost) = done.iter().find(|(_, value)| one.is_last && !has.contains(value))?;
        let says = format!("n{} never got {lost}, which n{node} had acknowledged", one.node);
        // An element is the number of the request that adds it.
        Some(Wrong { suspects: lost.parse().into_iter().collect(), ..Wrong::new(says) })
    })
}

/// Checks that each node has at last the sum of what was added.
fn sums(all: &[Asked]) -> Option<Wrong> {
    let (mut least, mut most) = (0, 0);
    for one in all {
        let delta = one.body["delta"].as_i64().unwrap_or_default();
        match one.answer {
            Answer::Ok(_) => (least, most) = (least + delta, most + delta),
            Answer::Unknown => (least, most) = (least + delta.min(0), most + delta.max(0)),
            Answer::Failed(_) => {}
        }
    }
    all.iter().filter(|one| one.is_last).find_map(|one| {
        let Answer::Ok(answer) = &one.answer else { return None };
        let value = answer["value"].as_i64()?;
        let right = if least == most { least.to_string() } else { format!("{least} to {most}") };
        let is_right = (least..=most).contains(&value);
        let says = || format!("n{} reads {value} in the end, but the sum is {right}", one.node);
        (!is_right).then(|| Wrong::new(says()))
    })
}

fn consistency(workload: Workload, promise: Promise, text: &str) -> Result<Verdict, BadHistory> {
    let object = (workload == Workload::LinKv).then_some(Object::Cas);
    let history = History::new(recording(text, None)?, object)?;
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

/// The event of a request in a history, as `type` and what was answered. Nothing for workloads
/// whose answers are no history.
pub(crate) fn line(workload: Workload, process: usize, kind: &str, body: &Json) -> Option<Json> {
    let event = |f: &str, value: Json| {
        let mut event = json!({"process": process, "type": kind, "f": f, "value": value});
        if let Some(key) = body.get("key") {
            event["key"] = key.clone();
        }
        event
    };
    match (workload, body["type"].as_str()?) {
        (Workload::LinKv, "cas") => Some(event("cas", json!([body["from"], body["to"]]))),
        (Workload::LinKv, f @ ("read" | "write")) => Some(event(f, body["value"].clone())),
        (Workload::TxnListAppend | Workload::TxnRwRegister, "txn") => {
            Some(event("txn", body["txn"].clone()))
        }
        _ => None,
    }
}

/// The effect of a request, as far as it is known: the request, with what the answer adds.
pub(crate) fn completed(body: &Json, answer: &Answer) -> (&'static str, Json) {
    let mut done = body.clone();
    match answer {
        Answer::Ok(answer) => {
            for field in ["value", "txn"] {
                if let Some(value) = answer.get(field) {
                    done[field] = value.clone();
                }
            }
            ("ok", done)
        }
        // To have found no key is an answer to a read.
        Answer::Failed(NO_KEY) if body["type"] == "read" => ("ok", done),
        Answer::Failed(_) => ("fail", done),
        Answer::Unknown => ("info", done),
    }
}
