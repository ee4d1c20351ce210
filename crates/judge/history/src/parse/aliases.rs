//! The aliases that test harnesses use for record fields, event types and operations.

use crate::event::EventType;
use crate::value::Value;

/// The part of an event that a record field holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RecordFieldRole {
    Process,
    /// A record field that holds either the event type or the operation name; its value determines
    /// which.
    TypeOrName,
    Key,
    Value,
    Input,
    Output,
    Old,
    New,
    Error,
    Success,
    Index,
    /// Maelstrom's flag for the final reads, made after all faults are healed.
    Final,
    Time,
    Called,
    Returned,
}

pub(super) const ROLE_COUNT: usize = RecordFieldRole::Returned as usize + 1;

/// The accepted names of a history record's fields for each role, such as process or value, in
/// lower case and without `_` and `-`. If a record has two fields with one role, the one listed
/// first wins.
const FIELD_NAMES: [(RecordFieldRole, &[&str]); ROLE_COUNT] = [
    (
        RecordFieldRole::Process,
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
    (RecordFieldRole::TypeOrName, &[]),
    (RecordFieldRole::Key, &["key", "k", "register", "object"]),
    (RecordFieldRole::Value, &["value", "val", "v"]),
    (RecordFieldRole::Input, &["input", "arg", "args", "argument", "arguments", "request"]),
    (RecordFieldRole::Output, &["output", "result", "ret", "retval", "answer", "reply"]),
    (RecordFieldRole::Old, &["old", "from", "expected", "expect", "oldvalue", "compare"]),
    (RecordFieldRole::New, &["new", "to", "newvalue", "desired", "swap", "update"]),
    (RecordFieldRole::Error, &["error", "err", "reason", "exception"]),
    (RecordFieldRole::Success, &["ok", "success", "succeeded"]),
    (RecordFieldRole::Index, &["index"]),
    (RecordFieldRole::Final, &["final?", "final"]),
    (RecordFieldRole::Time, &["time", "timestamp", "ts", "t"]),
    (
        RecordFieldRole::Called,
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
        RecordFieldRole::Returned,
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

/// The names of fields that hold an event type or an operation name. Of a record's fields, the
/// first in this list with a valid event type gives the type, and the last of the others gives the
/// name.
const TYPE_OR_NAME_FIELDS: [&str; 16] = [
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

/// The number of leading aliases of [`RecordFieldRole::Returned`] that may also denote the result
/// instead of the return time.
pub(super) const RESULT_ALIAS_COUNT: usize = 3;

/// The unit suffixes that the name of a time field may have.
const TIME_UNIT_SUFFIXES: [&str; 6] = ["ns", "us", "ms", "nanos", "micros", "millis"];

/// The names of the reading operations, whose successful completion must have a value.
pub(super) const READ_OPERATIONS: [&str; 8] =
    ["read", "get", "r", "dequeue", "pop", "poll", "peek", "list"];

/// The set operations for which the result `true` is more than an acknowledgement.
pub(super) const BOOLEAN_SET_OPERATIONS: [&str; 9] =
    ["add", "insert", "remove", "delete", "del", "contains", "member", "has", "is-member"];

pub(super) const COMPARE_AND_SETS: [&str; 3] = ["cas", "compare-and-set", "compare-and-swap"];

/// The index in [`TYPE_OR_NAME_FIELDS`] from which a field more likely holds an operation name than
/// an event type.
pub(super) const FIRST_NAME_FIELD: usize = 6;

/// Returns the part of an event that a record field of this name holds, and the name's rank among
/// the aliases for that part.
pub(super) fn role_of(name: &str) -> Option<(RecordFieldRole, usize)> {
    match name {
        "process" => return Some((RecordFieldRole::Process, 0)),
        "type" => return Some((RecordFieldRole::TypeOrName, 0)),
        "f" => return Some((RecordFieldRole::TypeOrName, TYPE_OR_NAME_FIELDS.len() - 1)),
        "value" => return Some((RecordFieldRole::Value, 0)),
        "time" => return Some((RecordFieldRole::Time, 0)),
        "index" => return Some((RecordFieldRole::Index, 0)),
        _ => {}
    }
    if let Some(rank) = TYPE_OR_NAME_FIELDS.iter().position(|known| *known == name) {
        return Some((RecordFieldRole::TypeOrName, rank));
    }
    let find = |name: &str| {
        FIELD_NAMES.iter().find_map(|(role, names)| {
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
    let timed = |(role, _): &(RecordFieldRole, usize)| {
        matches!(role, RecordFieldRole::Time | RecordFieldRole::Called | RecordFieldRole::Returned)
    };
    if plain != name
        && let Some(found) = role_of(&plain)
    {
        return Some(found);
    }
    TIME_UNIT_SUFFIXES.iter().find_map(|unit| find(plain.strip_suffix(unit)?).filter(timed))
}

/// Parses an event type or one of its aliases, ignoring case.
pub(super) fn event_type_of(value: &Value) -> Option<EventType> {
    let name = value.as_name()?;
    let word = name.trim_start_matches(':');
    match word {
        "invoke" => return Some(EventType::Invoke),
        "ok" => return Some(EventType::Ok),
        _ => {}
    }
    let longest = 16;
    if word.len() > longest {
        return None;
    }
    Some(match &*word.to_ascii_lowercase() {
        "invoke" | "invoked" | "invocation" | "call" | "called" | "start" | "begin" | "request" => {
            EventType::Invoke
        }
        "ok" | "return" | "returned" | "end" | "complete" | "completed" | "response"
        | "success" | "done" | "finish" | "finished" => EventType::Ok,
        "fail" | "failed" | "failure" => EventType::Fail,
        "info" | "timeout" | "unknown" | "indeterminate" | "error" | "crash" | "crashed" => {
            EventType::Info
        }
        _ => return None,
    })
}

/// Converts an operation name to Jepsen's spelling: `compare-and-set` for `CompareAndSet`,
/// `COMPARE_AND_SET` and `:compare-and-set`.
pub(super) fn to_kebab_case(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    let mut was_lowercase = false;
    for character in text.trim_start_matches(':').chars() {
        if character.is_ascii_uppercase() && was_lowercase {
            name.push('-');
        }
        was_lowercase = character.is_ascii_lowercase();
        name.push(if character == '_' { '-' } else { character.to_ascii_lowercase() });
    }
    name
}

/// Returns whether the operation `name` is a read, whose completion must have a value.
pub(super) fn is_read(name: &str) -> bool {
    READ_OPERATIONS.contains(&name)
}

/// Returns whether `process` names Jepsen's nemesis, the fault injector.
pub(super) fn is_nemesis(process: &str) -> bool {
    process.trim_start_matches(':').starts_with("nemesis")
}
