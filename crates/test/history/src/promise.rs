//! The consistency levels of single operations and of transactions, as one list.

use crate::levels::Consistency;
use crate::object::Object;
use crate::transactions::{Level, Precedence};

/// The consistency that was promised, for single operations or for transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Promise {
    /// For single operations. For transactions they mean strict serializability, strong session
    /// serializability and causal consistency.
    Operations(Consistency),
    /// For transactions.
    Transactions(Level),
}

impl Default for Promise {
    fn default() -> Self {
        Self::Operations(Consistency::Linearizable)
    }
}

impl Promise {
    /// All of them, the strongest of each kind first. `causal` is a level of both kinds.
    pub const ALL: [Self; 15] = {
        let mut all = [Self::Operations(Consistency::Linearizable); 15];
        (all[1], all[2]) =
            (Self::Operations(Consistency::Sequential), Self::Operations(Consistency::Causal));
        let (mut at, mut next) = (0, 3);
        while at < Level::ALL.len() {
            if !matches!(Level::ALL[at], Level::CAUSAL) {
                all[next] = Self::Transactions(Level::ALL[at]);
                next += 1;
            }
            at += 1;
        }
        all
    };

    /// Its word on the command line.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.word(),
            Self::Transactions(level) => level.word(),
        }
    }

    /// Its meaning, in a few words.
    #[must_use]
    pub fn about(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.about(),
            Self::Transactions(level) => level.about(),
        }
    }

    /// Its name in a sentence about an object: `linearizability`.
    #[must_use]
    pub fn name(self, object: Object) -> &'static str {
        object.invariant().unwrap_or(match self {
            _ if object.has_transactions() => self.level().name(),
            Self::Operations(Consistency::Linearizable) => "linearizability",
            Self::Operations(Consistency::Sequential) => "sequential consistency",
            _ => self.level().name(),
        })
    }

    /// True if it keeps the order of operations in real time.
    #[must_use]
    pub fn has_real_time(self) -> bool {
        self.level().precedence == Precedence::RealTime
    }

    /// What it means for transactions.
    pub(crate) const fn level(self) -> Level {
        match self {
            Self::Operations(Consistency::Linearizable) => Level::STRICT_SERIALIZABLE,
            Self::Operations(Consistency::Sequential) => Level::SESSION_SERIALIZABLE,
            Self::Operations(Consistency::Causal) => Level::CAUSAL,
            Self::Transactions(level) => level,
        }
    }

    /// What it means for sessions without times. The tools that write those include the order of
    /// sessions in every level.
    #[must_use]
    pub const fn for_sessions(self) -> Self {
        Self::Transactions(match self.level() {
            Level::READ_UNCOMMITTED => Level::READ_UNCOMMITTED,
            level => Level { precedence: Precedence::Session, ..level },
        })
    }
}
