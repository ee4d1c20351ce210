//! The objects that histories can be about.

use std::borrow::Cow;

use crate::value::Value;

/// Defines [`Object`] from one list, which has the name and the summary of each.
macro_rules! objects {
    ($($(#[$doc:meta])* $object:ident = $word:literal, $about:literal;)*) => {
        /// An object that many clients use at once.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        pub enum Object {
            $($(#[$doc])* $object,)*
        }

        impl Object {
            /// All objects. Among those that fit a history equally well, the first is meant.
            pub const ALL: [Self; 27] = [$(Self::$object),*];

            /// Its name.
            #[must_use]
            pub const fn word(self) -> &'static str {
                [$($word),*][self as usize]
            }

            /// Its operations and its first value, in a few words.
            #[must_use]
            pub const fn about(self) -> &'static str {
                [$($about),*][self as usize]
            }
        }
    };
}

objects! {
    /// A register: reads and writes.
    Register = "register", "A register: read, write; nil at first";
    /// A register that also has compare-and-set.
    Cas = "cas", "A register with compare-and-set";
    /// A register whose values have versions: each write and each compare-and-set that succeeds
    /// adds one. A value is a pair `[version value]`, and a version that is nil is not checked.
    Versioned = "versioned-register", "A register whose values are [version value]";
    /// Several registers, read and written in one step: `[[:r x 1] [:w y 2]]`.
    Registers = "registers", "Several registers in one step: [[:r x 1] [:w y 2]]";
    /// Several lists, read and appended to in one step: `[[:r x [1]] [:append y 2]]`.
    Lists = "lists", "Several lists in one step: [[:r x [1]] [:append y 2]]";
    /// A store by key: read, write, append, compare-and-set. A missing key is the empty string, and
    /// so is nil. Values are strings if anything is appended.
    Kv = "kv", "A store: get, put, append, cas; a missing key is the empty string";
    /// A list: append, and reads of the whole. It is empty at first.
    Log = "log", "A list: append, read all";
    /// A lock that is free at first. Whoever wants can release it.
    Lock = "lock", "A lock: acquire, release; free at first";
    /// A lock that only its owner can release.
    OwnedLock = "owned-lock", "A lock that only its owner can release";
    /// A lock that its owner can acquire again, and has to release as often.
    ReentrantLock = "reentrant-lock", "A lock that its owner can acquire again";
    /// A lock that gives its owner a token, greater than all before.
    FencedLock = "fenced-lock", "A lock that gives out growing tokens";
    /// A number of permits to acquire and release.
    Semaphore = "semaphore", "Permits to acquire and release; --initial is their number";
    /// A queue: first in, first out.
    Queue = "queue", "A queue: enqueue, dequeue, drain; first in, first out";
    /// A queue without an order.
    Bag = "bag", "A queue without an order";
    /// A stack: last in, first out.
    Stack = "stack", "A stack: push, pop";
    /// A set: add, remove, contains, and reads of the whole.
    Set = "set", "A set: add, remove, contains, read all";
    /// A number to add to and to read. An addition may be answered with the sum.
    Counter = "counter", "A number: add, increment, decrement, read; 0 at first";
    /// A counter that answers an addition with the number before it.
    FetchAndAdd = "fetch-and-add", "A counter whose additions answer with the number before";
    /// The store of etcd: keys with revisions, transactions, leases.
    Etcd = "etcd", "The store of etcd, with revisions";
    /// Messages that reach every node in the end.
    Broadcast = "broadcast", "Messages that reach all in the end: broadcast, read";
    /// A set that only grows, and is eventually consistent.
    GSet = "g-set", "A set that is eventually consistent: add, read";
    /// A counter that is eventually consistent.
    PnCounter = "pn-counter", "A counter that is eventually consistent: add, read";
    /// Accounts whose total stays the same, and none of which is below 0.
    Bank = "bank", "Accounts: transfer, read; --initial is their total";
    /// Accounts whose total stays the same.
    OverdraftBank = "overdraft-bank", "Accounts whose balances may be negative";
    /// Logs whose messages have offsets.
    Kafka = "kafka", "Logs with offsets: send, poll";
    /// A source of ids, no two of which are the same.
    UniqueIds = "unique-ids", "Ids that all differ: generate";
    /// A service that answers with what it was told.
    Echo = "echo", "Answers that repeat their requests: echo";
}

/// A name of an operation, and other names that testers give it.
type Names = (&'static str, &'static [&'static str]);

const READ: Names = ("read", &["r", "get", "load", "fetch", "value", "finalread"]);
const WRITE: Names = ("write", &["w", "put", "set", "store", "update"]);
const CAS: Names = ("cas", &["compareandset", "compareandswap", "compareexchange", "casop"]);
const DELETE: Names = ("delete", &["del", "remove", "unset"]);
const APPEND: Names = ("append", &["rpush"]);
const ACQUIRE: Names = ("acquire", &["lock", "trylock", "tryacquire"]);
const RELEASE: Names = ("release", &["unlock"]);
const ENQUEUE: Names = ("enqueue", &["enq", "offer", "send", "put", "produce"]);
const DEQUEUE: Names = ("dequeue", &["deq", "poll", "receive", "recv", "take", "consume"]);
const DRAIN: Names = ("drain", &[]);
const ADD: Names = ("add", &["insert", "fetchadd", "fetchandadd", "getandadd", "addandget"]);
const REMOVE: Names = ("remove", &["delete", "del"]);
const CONTAINS: Names = ("contains", &["member", "has", "ismember"]);
const INCREMENT: Names = ("increment", &["inc", "incr", "incrby"]);
const DECREMENT: Names = ("decrement", &["dec", "decr", "decrby"]);

impl Object {
    /// The name of what it promises, if that is an invariant and no level of consistency.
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

    /// True if its operations are transactions.
    #[must_use]
    pub const fn has_transactions(self) -> bool {
        matches!(self, Self::Registers | Self::Lists)
    }

    /// The object of this name.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|object| object.word() == word)
    }

    /// The names of its operations.
    const fn names(self) -> &'static [Names] {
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
            Self::Etcd => &[("etcd", &[])],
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

    /// The name that this object has for an operation, if it has one.
    pub(crate) fn canonical(self, name: &str) -> Option<&'static str> {
        let plain = plain(name);
        let named = |(own, others): &&Names| *own == plain || others.contains(&&*plain);
        // An own name counts before another's second name.
        let own = self.names().iter().find(|(own, _)| *own == plain);
        own.or_else(|| self.names().iter().find(named)).map(|(own, _)| *own)
    }
}

/// A name as it is compared: without its namespace, in small letters, and without signs.
pub(crate) fn plain(name: &str) -> Cow<'_, str> {
    if name.bytes().all(|byte| byte.is_ascii_lowercase()) {
        return Cow::Borrowed(name);
    }
    let name = name.rsplit('/').next().unwrap_or(name);
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The value that an object has at first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Initial {
    /// Nil, empty, free or zero.
    #[default]
    Usual,
    /// This one. For a semaphore: the number of its permits.
    Value(Value),
    /// Any. Each key may have another.
    Unknown,
}

impl Initial {
    /// The value of a register, if it is known.
    pub(crate) fn known(&self) -> Option<&Value> {
        match self {
            Self::Usual => Some(&Value::Nil),
            Self::Value(value) => Some(value),
            Self::Unknown => None,
        }
    }
}
