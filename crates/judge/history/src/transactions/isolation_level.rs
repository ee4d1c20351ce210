//! Transaction isolation levels, as defined in docs/reference/consistency-models.md.

/// The rule for which versions a transaction may read and when it may commit. Each variant is
/// stricter than those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Isolation {
    /// Read uncommitted: the writes of two transactions are not interleaved (PL-1; Adya, MIT 1999,
    /// section 3.2.1).
    ReadUncommitted,
    /// Read committed: each read returns a version committed before the reading transaction (PL-2;
    /// Adya, section 3.2.2).
    ReadCommitted,
    /// Read atomic: a transaction that sees one write of another sees all its writes (Cerone,
    /// Bernardi and Gotsman, CONCUR 2015).
    ReadAtomic,
    /// Causal consistency: read atomic with transitive visibility (Cerone, Bernardi and Gotsman).
    Causal,
    /// Prefix consistency: each transaction reads from one snapshot, a prefix of the commit order
    /// (Cerone, Bernardi and Gotsman).
    Prefix,
    /// Snapshot isolation: prefix consistency where a transaction's snapshot includes every earlier
    /// writer of the keys that it writes.
    Snapshot,
    /// Serializability: each transaction sees all transactions committed before it (PL-3).
    Serializable,
}

/// The precedence relation that the commit order must respect, regardless of what is read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Precedence {
    /// The commit order need respect neither sessions nor real time.
    None,
    /// Session order: a transaction follows the earlier ones of its process (Daudjee and Salem,
    /// ICDE 2004).
    Session,
    /// Real-time order: a transaction follows all that completed before it was invoked.
    RealTime,
}

/// An isolation level: a rule for visibility together with a precedence relation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct IsolationLevel {
    /// The rule for which versions a transaction may read.
    pub isolation: Isolation,
    /// The order that commits must respect. From read atomic upwards, a transaction also sees the
    /// transactions that precede it.
    pub precedence: Precedence,
}

/// Declares each level with its command-line name, its name in prose, and a short definition.
macro_rules! levels {
    ($($level:ident = $isolation:ident, $precedence:ident, $word:literal, $name:literal,
       $about:literal;)*) => {
        impl IsolationLevel {
            $(
                #[doc = concat!($about, ".")]
                pub const $level: Self =
                    Self { isolation: Isolation::$isolation, precedence: Precedence::$precedence };
            )*

            /// The named isolation levels, strongest first: no level implies one listed before it.
            pub const ALL: [Self; 13] = [$(Self::$level),*];

            const fn words(self) -> [&'static str; 3] {
                match self {
                    $(Self::$level => [$word, $name, $about],)*
                    _ => ["unnamed"; 3],
                }
            }
        }
    };
}

levels! {
    STRICT_SERIALIZABLE = Serializable, RealTime, "strict-serializable", "strict serializability",
        "Serializable in an order that respects real time";
    SESSION_SERIALIZABLE = Serializable, Session, "strong-session-serializable",
        "strong session serializability", "Serializable in an order that respects sessions";
    SERIALIZABLE = Serializable, None, "serializable", "serializability",
        "Equivalent to some serial order of all transactions";
    STRONG_SNAPSHOT_ISOLATION = Snapshot, RealTime, "strong-snapshot-isolation",
        "strong snapshot isolation", "Snapshot isolation; snapshots respect real time";
    SESSION_SNAPSHOT_ISOLATION = Snapshot, Session, "strong-session-snapshot-isolation",
        "strong session snapshot isolation", "Snapshot isolation; snapshots respect sessions";
    SNAPSHOT_ISOLATION = Snapshot, None, "snapshot-isolation", "snapshot isolation",
        "Each transaction reads from one snapshot, and no update is lost";
    PREFIX = Prefix, Session, "prefix", "prefix consistency",
        "Snapshots are prefixes of one commit order and respect sessions; updates may be lost";
    CAUSAL = Causal, Session, "causal", "causal consistency",
        "Visibility is transitive and includes session order";
    SESSION_READ_ATOMIC = ReadAtomic, Session, "strong-session-read-atomic",
        "strong session read atomic", "Read atomic; a session sees its earlier transactions";
    READ_ATOMIC = ReadAtomic, None, "read-atomic", "read atomic",
        "A reader sees all writes of a transaction or none";
    SESSION_READ_COMMITTED = ReadCommitted, Session, "strong-session-read-committed",
        "strong session read committed", "Read committed; commits respect session order";
    READ_COMMITTED = ReadCommitted, None, "read-committed", "read committed",
        "Only committed writes are read";
    READ_UNCOMMITTED = ReadUncommitted, None, "read-uncommitted", "read uncommitted",
        "The writes of two transactions are not interleaved";
}

impl IsolationLevel {
    /// Returns the name of the isolation level on the command line, such as `serializable`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        self.words()[0]
    }

    /// Returns the name of the level in prose, such as `serializability`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.words()[1]
    }

    /// Returns a short definition of the isolation level.
    #[must_use]
    pub const fn description(self) -> &'static str {
        self.words()[2]
    }

    /// Returns whether every history that satisfies this level also satisfies `other`.
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self.isolation >= other.isolation && self.precedence >= other.precedence
    }
}
