//! The names that testers give to fields, types of events and operations.

use crate::event::Kind;
use crate::value::Value;

/// The part of an event that a field tells.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Process,
    /// The type of the event or the name of the operation: only the value tells which.
    Word,
    Key,
    Value,
    Input,
    Output,
    Old,
    New,
    Error,
    Success,
    Index,
    /// Maelstrom marks the reads that come after all faults.
    Final,
    Time,
    Called,
    Returned,
}

pub(super) const ROLES: usize = Role::Returned as usize + 1;

/// The names of each role in lower case, without `_` and `-`. Of two fields that have the same
/// role, the one that is named first here counts.
const NAMES: [(Role, &[&str]); ROLES] = [
    (
        Role::Process,
        &[
            "process",
            "client",
            "clientid",
            "proc",
            "processid",
            "worker",
            "workerid",
            "thread",
            "p",
        ],
    ),
    (Role::Word, &[]),
    (Role::Key, &["key", "k", "register", "object"]),
    (Role::Value, &["value", "val", "v"]),
    (Role::Input, &["input", "arg", "args", "argument", "arguments", "request"]),
    (Role::Output, &["output", "result", "ret", "retval", "answer", "reply"]),
    (Role::Old, &["old", "from", "expected", "expect", "oldvalue", "compare"]),
    (Role::New, &["new", "to", "newvalue", "desired", "swap", "update"]),
    (Role::Error, &["error", "err", "reason", "exception"]),
    (Role::Success, &["ok", "success", "succeeded"]),
    (Role::Index, &["index"]),
    (Role::Final, &["final?", "final"]),
    (Role::Time, &["time", "timestamp", "ts", "t"]),
    (
        Role::Called,
        &[
            "call",
            "calltime",
            "calledat",
            "invoke",
            "invoketime",
            "invoked",
            "invokedat",
            "invocation",
            "start",
            "starttime",
            "startedat",
            "started",
            "begin",
            "begintime",
        ],
    ),
    (
        Role::Returned,
        &[
            "return",
            "returned",
            "response",
            "returntime",
            "returnedat",
            "complete",
            "completetime",
            "completed",
            "completedat",
            "completion",
            "responsetime",
            "end",
            "endtime",
            "endedat",
            "ended",
            "finish",
            "finishtime",
            "finished",
            "finishedat",
        ],
    ),
];

/// Names of fields that hold a type or the name of an operation: the first of them that can be a
/// type is one, and the last of the others is the name.
const WORDS: [&str; 16] = [
    "type",
    "kind",
    "event",
    "status",
    "outcome",
    "phase",
    "name",
    "cmd",
    "command",
    "action",
    "method",
    "func",
    "function",
    "operation",
    "op",
    "f",
];

/// How many names of [`Role::Returned`] may stand for what came back, too.
pub(super) const ANSWERS: usize = 3;

/// Units that a name of a time can end in.
const UNITS: [&str; 6] = ["ns", "us", "ms", "nanos", "micros", "millis"];

/// Operations whose answer is nothing without a value.
pub(super) const READS: [&str; 8] = ["read", "get", "r", "dequeue", "pop", "poll", "peek", "list"];

/// Operations of a set, whose answer `true` says more than that they were done.
pub(super) const TESTS: [&str; 9] =
    ["add", "insert", "remove", "delete", "del", "contains", "member", "has", "is-member"];

pub(super) const COMPARE_AND_SETS: [&str; 3] = ["cas", "compare-and-set", "compare-and-swap"];

/// The place among [`WORDS`] from which on a field is more likely to hold a name than a type.
pub(super) const FIRST_NAME: usize = 6;

/// Says what a name stands for, and its place among the names of that role.
pub(super) fn role_of(name: &str) -> Option<(Role, usize)> {
    match name {
        "process" => return Some((Role::Process, 0)),
        "type" => return Some((Role::Word, 0)),
        "f" => return Some((Role::Word, WORDS.len() - 1)),
        "value" => return Some((Role::Value, 0)),
        "time" => return Some((Role::Time, 0)),
        "index" => return Some((Role::Index, 0)),
        _ => {}
    }
    if let Some(rank) = WORDS.iter().position(|known| *known == name) {
        return Some((Role::Word, rank));
    }
    let find = |name: &str| {
        NAMES.iter().find_map(|(role, names)| {
            names.iter().position(|known| *known == name).map(|rank| (*role, rank))
        })
    };
    let longest = 24;
    if let Some(found) = find(name) {
        return Some(found);
    } else if name.len() > longest {
        return None;
    }
    let plain: String =
        name.chars().filter(|c| !matches!(c, '_' | '-')).map(|c| c.to_ascii_lowercase()).collect();
    let timed =
        |(role, _): &(Role, usize)| matches!(role, Role::Time | Role::Called | Role::Returned);
    if plain != name
        && let Some(found) = role_of(&plain)
    {
        return Some(found);
    }
    UNITS.iter().find_map(|unit| find(plain.strip_suffix(unit)?).filter(timed))
}

/// The type of event that a word says, in upper or lower case.
pub(super) fn kind_of(value: &Value) -> Option<Kind> {
    let name = value.as_name()?;
    let word = name.trim_start_matches(':');
    match word {
        "invoke" => return Some(Kind::Invoke),
        "ok" => return Some(Kind::Ok),
        _ => {}
    }
    let longest = 16;
    if word.len() > longest {
        return None;
    }
    Some(match &*word.to_ascii_lowercase() {
        "invoke" | "invoked" | "invocation" | "call" | "called" | "start" | "begin" | "request" => {
            Kind::Invoke
        }
        "ok" | "return" | "returned" | "end" | "complete" | "completed" | "response"
        | "success" | "done" | "finish" | "finished" => Kind::Ok,
        "fail" | "failed" | "failure" => Kind::Fail,
        "info" | "timeout" | "unknown" | "indeterminate" | "error" | "crash" | "crashed" => {
            Kind::Info
        }
        _ => return None,
    })
}

/// The name of an operation as Jepsen would write it: `compare-and-set` for `CompareAndSet`,
/// `COMPARE_AND_SET` and `:compare-and-set`.
pub(super) fn operation_named(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    let mut was_small = false;
    for letter in text.trim_start_matches(':').chars() {
        if letter.is_ascii_uppercase() && was_small {
            name.push('-');
        }
        was_small = letter.is_ascii_lowercase();
        name.push(if letter == '_' { '-' } else { letter.to_ascii_lowercase() });
    }
    name
}

/// Says whether an answer to it needs a value.
pub(super) fn is_read(name: &str) -> bool {
    READS.contains(&name)
}

/// Says whether this process injects faults.
pub(super) fn is_nemesis(process: &str) -> bool {
    process.trim_start_matches(':').starts_with("nemesis")
}
