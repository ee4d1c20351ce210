//! The isolation levels. docs/histories.md has their definitions.

/// What transactions may read, and which of them may commit. Each allows less than those before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Isolation {
    /// The writes of two transactions are not interleaved (PL-1; Adya, MIT 1999, section 3.2.1).
    ReadUncommitted,
    /// Each read returns a version that was committed before its transaction (PL-2, section 3.2.2).
    ReadCommitted,
    /// Who sees one write of a transaction sees all (Cerone, Bernardi and Gotsman, CONCUR 2015).
    ReadAtomic,
    /// Who sees a transaction sees all that it has seen (the same paper).
    Causal,
    /// Each transaction reads from one snapshot, a prefix of the commit order (the same paper).
    Prefix,
    /// The same, and the snapshot has every earlier writer of the keys that it writes.
    Snapshot,
    /// Each transaction sees all that were committed before it (PL-3).
    Serializable,
}

/// Which transactions must come before another, whatever they read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Precedence {
    /// None.
    None,
    /// The earlier ones of the same process (Daudjee and Salem, ICDE 2004).
    Session,
    /// Those that had returned before it began.
    RealTime,
}

/// An isolation level.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Level {
    /// What transactions may read.
    pub isolation: Isolation,
    /// The order that they keep. From read atomic on, a transaction also sees what precedes it.
    pub precedence: Precedence,
}

/// Declares each level with its word on the command line, its name in a sentence, and its meaning.
macro_rules! levels {
    ($($level:ident = $isolation:ident, $precedence:ident, $word:literal, $name:literal,
       $about:literal;)*) => {
        impl Level {
            $(
                #[doc = concat!($about, ".")]
                pub const $level: Self =
                    Self { isolation: Isolation::$isolation, precedence: Precedence::$precedence };
            )*

            /// The levels that have a name. None implies one that comes before it.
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
        "Serializable, and in agreement with real time";
    SESSION_SERIALIZABLE = Serializable, Session, "strong-session-serializable",
        "strong session serializability", "Serializable, and in the order of each process";
    SERIALIZABLE = Serializable, None, "serializable", "serializability",
        "One order of all transactions";
    STRONG_SNAPSHOT_ISOLATION = Snapshot, RealTime, "strong-snapshot-isolation",
        "strong snapshot isolation", "Snapshot isolation; a snapshot has all that had returned";
    SESSION_SNAPSHOT_ISOLATION = Snapshot, Session, "strong-session-snapshot-isolation",
        "strong session snapshot isolation", "Snapshot isolation; a process sees its own past";
    SNAPSHOT_ISOLATION = Snapshot, None, "snapshot-isolation", "snapshot isolation",
        "Each transaction reads from one snapshot, and no update is lost";
    PREFIX = Prefix, Session, "prefix", "prefix consistency",
        "Snapshots in one order, with sessions; updates may be lost";
    CAUSAL = Causal, Session, "causal", "causal consistency",
        "A transaction sees the causes of all that it sees";
    SESSION_READ_ATOMIC = ReadAtomic, Session, "strong-session-read-atomic",
        "strong session read atomic", "Read atomic; a process sees what it did before";
    READ_ATOMIC = ReadAtomic, None, "read-atomic", "read atomic",
        "Who sees one write of a transaction sees all";
    SESSION_READ_COMMITTED = ReadCommitted, Session, "strong-session-read-committed",
        "strong session read committed", "Read committed; commits are in the order of each process";
    READ_COMMITTED = ReadCommitted, None, "read-committed", "read committed",
        "Only what was committed is read";
    READ_UNCOMMITTED = ReadUncommitted, None, "read-uncommitted", "read uncommitted",
        "The writes of two transactions are not interleaved";
}

impl Level {
    /// Its word on the command line: `serializable`.
    #[must_use]
    pub const fn word(self) -> &'static str {
        self.words()[0]
    }

    /// Its name in a sentence: `serializability`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.words()[1]
    }

    /// Its meaning, in a few words.
    #[must_use]
    pub const fn about(self) -> &'static str {
        self.words()[2]
    }

    /// True if every history that keeps this level keeps the other.
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self.isolation >= other.isolation && self.precedence >= other.precedence
    }
}
