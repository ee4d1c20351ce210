//! The built-in object types that a history can be checked against, and their initial values.

use crate::conditional_put::CONDITIONAL_PUT;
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
            /// All object types.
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

    /// Returns the names of its operations. Transactions may have any name.
    pub(crate) const fn operations(self) -> &'static [&'static str] {
        match self {
            Self::Register => &["read", "write"],
            Self::Cas => &["read", "write", "cas"],
            Self::Versioned => &["read", "write", "cas", CONDITIONAL_PUT],
            Self::Registers | Self::Lists => &["txn"],
            Self::Kv => &["read", "write", "cas", "delete", "append"],
            Self::Log => &["read", "append"],
            Self::Lock
            | Self::OwnedLock
            | Self::ReentrantLock
            | Self::FencedLock
            | Self::Semaphore => &["acquire", "release"],
            Self::Queue | Self::Bag => &["enqueue", "dequeue", "drain"],
            Self::Stack => &["push", "pop"],
            Self::Set => &["add", "remove", "contains", "read"],
            Self::Counter | Self::FetchAndAdd => &["add", "increment", "decrement", "read"],
            Self::Broadcast => &["broadcast", "read", "final-read"],
            Self::GSet => &["add", "read", "final-read"],
            Self::PnCounter => &["add", "increment", "decrement", "read", "final-read"],
            Self::Bank | Self::OverdraftBank => &["transfer", "read", "final-read"],
            Self::Kafka => &[
                "send",
                "poll",
                "final-poll",
                "txn",
                "assign",
                "subscribe",
                "crash",
                "commit-offsets",
                "list-committed-offsets",
                "debug-topic-partitions",
            ],
            Self::UniqueIds => &["generate"],
            Self::Echo => &["echo"],
        }
    }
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
    /// Returns what it would have to be, unless an object of this type can begin with it.
    pub(crate) fn misfit(&self, object: ObjectType) -> Option<&'static str> {
        use ObjectType::*;
        let is_empty =
            self.known().is_some_and(|it| *it == Value::Nil || it.as_list() == Some(&[]));
        let is = |is: fn(&Value) -> bool| self.known().is_some_and(is);
        let (fits, wanted) = match object {
            Semaphore => (is(|it| it.as_int() >= Some(0)), "the number of permits"),
            Register | Cas | Kv | Versioned | Registers => return None,
            Counter | FetchAndAdd | Log | Lock | Bank | OverdraftBank if *self == Self::Unknown => {
                return None;
            }
            _ if is_empty => return None,
            Queue | Bag | Stack | Set | Log => (is(|it| it.as_list().is_some()), "a list"),
            Counter | FetchAndAdd | PnCounter | Bank | OverdraftBank => {
                (is(|it| it.as_int().is_some()), "an integer")
            }
            Lock => (is(|it| it.as_name() == Some("held")), "held or nil"),
            _ => (false, "left out, since it begins empty"),
        };
        (!fits).then_some(wanted)
    }

    /// Returns the initial value of a register, if it is known.
    pub(crate) fn known(&self) -> Option<&Value> {
        match self {
            Self::Default => Some(&Value::Nil),
            Self::Value(value) => Some(value),
            Self::Unknown => None,
        }
    }
}
