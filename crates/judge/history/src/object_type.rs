//! The built-in object types that a history can be checked against, and their initial values.

use std::borrow::Cow;

use crate::value::Value;

/// Defines [`ObjectType`] from one list of variants, each with its name and description.
macro_rules! objects {
    ($($(#[$doc:meta])* $object:ident = $word:literal, $about:literal;)*) => {
        /// The type of the concurrent object, or the workload, that a history exercises.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        pub enum ObjectType {
            $($(#[$doc])* $object,)*
        }

        impl ObjectType {
            /// All object types. If several fit a history equally well, the first is chosen.
            pub const ALL: [Self; 26] = [$(Self::$object),*];

            /// Returns the name of the object type, as given to `--model`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                [$($word),*][self as usize]
            }

            /// Returns a short description of the type's operations and initial value.
            #[must_use]
            pub const fn description(self) -> &'static str {
                [$($about),*][self as usize]
            }
        }
    };
}

objects! {
    /// A register: reads and writes.
    Register = "register", "A register: read, write; initially nil";
    /// A register that also has compare-and-set.
    Cas = "cas", "A register with compare-and-set";
    /// A register whose values have versions: each write and each compare-and-set that succeeds
    /// adds one. A value is a pair `[version value]`, and a version that is nil is not checked.
    Versioned = "versioned-register", "A register whose values are [version value]";
    /// Several registers, read and written in one step: `[[:r x 1] [:w y 2]]`.
    Registers = "registers", "Several registers in one step: [[:r x 1] [:w y 2]]";
    /// Several lists, read and appended to in one step: `[[:r x [1]] [:append y 2]]`.
    Lists = "lists", "Several lists in one step: [[:r x [1]] [:append y 2]]";
    /// A key-value store with read, write, append and compare-and-set. A missing key, nil and the
    /// empty string are equivalent. If the history has appends, values must be strings.
    Kv = "kv", "A store: get, put, append, cas; a missing key is the empty string";
    /// An initially empty list with appends and reads of the whole list.
    Log = "log", "A list: append, read all";
    /// An initially free lock that any process can release.
    Lock = "lock", "A lock: acquire, release; initially free";
    /// A lock that only its owner can release.
    OwnedLock = "owned-lock", "A lock that only its owner can release";
    /// A lock that its owner can acquire again, and has to release as often.
    ReentrantLock = "reentrant-lock", "A lock that its owner can acquire again";
    /// A lock that issues a strictly increasing fencing token with each acquisition.
    FencedLock = "fenced-lock", "A lock that issues increasing fencing tokens";
    /// A counting semaphore: permits are acquired and released.
    Semaphore = "semaphore", "Permits to acquire and release; --initial is their number";
    /// A queue: first in, first out.
    Queue = "queue", "A queue: enqueue, dequeue, drain; first in, first out";
    /// An unordered queue: a dequeue may return any element.
    Bag = "bag", "A queue without an order";
    /// A stack: last in, first out.
    Stack = "stack", "A stack: push, pop";
    /// A set: add, remove, contains, and reads of the whole.
    Set = "set", "A set: add, remove, contains, read all";
    /// An integer counter with additions and reads. An addition may return the new value.
    Counter = "counter", "A counter: add, increment, decrement, read; initially 0";
    /// A counter whose additions return the previous value.
    FetchAndAdd = "fetch-and-add", "A counter whose additions return the previous value";
    /// A broadcast workload: every message must eventually reach every node.
    Broadcast = "broadcast", "Messages that eventually reach all nodes: broadcast, read";
    /// A set that only grows, and is eventually consistent.
    GSet = "g-set", "A set that is eventually consistent: add, read";
    /// A counter that is eventually consistent.
    PnCounter = "pn-counter", "A counter that is eventually consistent: add, read";
    /// Bank accounts with transfers: the total is constant, and no balance is negative.
    Bank = "bank", "Accounts: transfer, read; --initial is their total";
    /// Bank accounts with transfers: the total is constant, and balances may be negative.
    OverdraftBank = "overdraft-bank", "Accounts whose balances may be negative";
    /// Kafka-style logs whose messages have offsets.
    Kafka = "kafka", "Logs with offsets: send, poll";
    /// An id generator that must never return the same id twice.
    UniqueIds = "unique-ids", "A generator of unique ids: generate";
    /// An echo service: each response must repeat its request.
    Echo = "echo", "Responses that repeat their requests: echo";
}

/// The canonical name of an operation, and the aliases that test harnesses use for it.
type OperationAliases = (&'static str, &'static [&'static str]);

const READ: OperationAliases = ("read", &["r", "get", "load", "fetch", "value", "finalread"]);
const WRITE: OperationAliases = ("write", &["w", "put", "set", "store", "update"]);
const CAS: OperationAliases =
    ("cas", &["compareandset", "compareandswap", "compareexchange", "casop"]);
const DELETE: OperationAliases = ("delete", &["del", "remove", "unset"]);
const APPEND: OperationAliases = ("append", &["rpush"]);
const ACQUIRE: OperationAliases = ("acquire", &["lock", "trylock", "tryacquire"]);
const RELEASE: OperationAliases = ("release", &["unlock"]);
const ENQUEUE: OperationAliases = ("enqueue", &["enq", "offer", "send", "put", "produce"]);
const DEQUEUE: OperationAliases =
    ("dequeue", &["deq", "poll", "receive", "recv", "take", "consume"]);
const DRAIN: OperationAliases = ("drain", &[]);
const ADD: OperationAliases =
    ("add", &["insert", "fetchadd", "fetchandadd", "getandadd", "addandget"]);
const REMOVE: OperationAliases = ("remove", &["delete", "del"]);
const CONTAINS: OperationAliases = ("contains", &["member", "has", "ismember"]);
const INCREMENT: OperationAliases = ("increment", &["inc", "incr", "incrby"]);
const DECREMENT: OperationAliases = ("decrement", &["dec", "decr", "decrby"]);

impl ObjectType {
    /// Returns the name of the invariant that is checked for a workload, or `None` if the type is
    /// checked against a consistency model.
    #[must_use]
    pub const fn invariant(self) -> Option<&'static str> {
        Some(match self {
            Self::Broadcast | Self::GSet | Self::PnCounter => "eventual consistency",
            Self::Bank | Self::OverdraftBank => "conservation of money",
            Self::Kafka => "log consistency",
            Self::UniqueIds => "uniqueness",
            Self::Echo => "echo",
            _ => return None,
        })
    }

    /// Returns whether the operations of this type are transactions.
    #[must_use]
    pub const fn has_transactions(self) -> bool {
        matches!(self, Self::Registers | Self::Lists)
    }

    const fn operation_names(self) -> &'static [OperationAliases] {
        match self {
            Self::Register => &[READ, WRITE],
            Self::Cas | Self::Versioned => &[READ, WRITE, CAS],
            Self::Registers | Self::Lists => {
                &[("txn", &["transaction", "read", "write", "r", "w"])]
            }
            Self::Kv => &[READ, WRITE, CAS, DELETE, APPEND],
            Self::Log => &[READ, APPEND],
            Self::Lock
            | Self::OwnedLock
            | Self::ReentrantLock
            | Self::FencedLock
            | Self::Semaphore => &[ACQUIRE, RELEASE],
            Self::Queue | Self::Bag => &[ENQUEUE, DEQUEUE, DRAIN],
            Self::Stack => &[("push", &[]), ("pop", &[])],
            Self::Set => &[ADD, REMOVE, CONTAINS, READ],
            Self::Counter | Self::FetchAndAdd => &[ADD, INCREMENT, DECREMENT, READ],
            Self::Broadcast => &[("broadcast", &[]), ("read", &["finalread"])],
            Self::GSet | Self::PnCounter => &[("add", &[]), ("read", &["finalread"])],
            Self::Bank | Self::OverdraftBank => &[("transfer", &[]), ("read", &["finalread"])],
            Self::Kafka => &[
                ("send", &["txn"]),
                ("poll", &["finalpoll"]),
                ("assign", &["subscribe", "crash", "debugtopicpartitions"]),
                ("commitoffsets", &["listcommittedoffsets"]),
            ],
            Self::UniqueIds => &[("generate", &[])],
            Self::Echo => &[("echo", &[])],
        }
    }

    /// Returns the canonical name of the operation `name`, or `None` if this type has no such
    /// operation.
    pub(crate) fn canonical_name(self, name: &str) -> Option<&'static str> {
        let normalised = normalise_name(name);
        let named = |(own, others): &&OperationAliases| {
            *own == normalised || others.contains(&&*normalised)
        };
        // A canonical name takes precedence over an alias of another operation.
        let own = self.operation_names().iter().find(|(own, _)| *own == normalised);
        own.or_else(|| self.operation_names().iter().find(named)).map(|(own, _)| *own)
    }
}

/// Normalises an operation name for comparison: removes its namespace and punctuation, and converts
/// it to lower case.
pub(crate) fn normalise_name(name: &str) -> Cow<'_, str> {
    if name.bytes().all(|byte| byte.is_ascii_lowercase()) {
        return Cow::Borrowed(name);
    }
    let name = name.rsplit('/').next().unwrap_or(name);
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The value of an object before the first operation of a history.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum InitialValue {
    /// The object starts with the default value of its type: nil, empty, free or zero.
    #[default]
    Default,
    /// The object starts with the given value. For a semaphore, it is the number of permits.
    Value(Value),
    /// The object starts with an arbitrary, unknown value, which may differ between keys.
    Unknown,
}

impl InitialValue {
    /// Returns the initial value of a register, if it is known.
    pub(crate) fn known(&self) -> Option<&Value> {
        match self {
            Self::Default => Some(&Value::Nil),
            Self::Value(value) => Some(value),
            Self::Unknown => None,
        }
    }
}
