//! Combines the consistency models of single operations and the isolation levels of transactions in
//! one type.

use crate::object_type::ObjectType;
use crate::transactions::{IsolationLevel, Precedence};

/// A consistency model for single operations. Each variant implies the next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum OperationConsistency {
    /// Linearizability: some legal total order of all operations respects real-time precedence, so
    /// an operation that completed before another was invoked comes first (Herlihy and Wing, TOPLAS
    /// 1990).
    #[default]
    Linearizable,
    /// Sequential consistency: some legal total order of all operations respects the program order
    /// of each process (Lamport, IEEE Transactions on Computers 1979).
    Sequential,
}

impl OperationConsistency {
    /// All consistency models for single operations, the strongest first.
    pub const ALL: [Self; 2] = [Self::Linearizable, Self::Sequential];

    /// Returns the name of the consistency model on the command line.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
        }
    }

    /// Returns a one-sentence definition of the consistency model, without a final full stop.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Linearizable => "One total order of all operations that respects real time",
            Self::Sequential => {
                "One total order of all reads and writes that respects program order"
            }
        }
    }
}

/// The consistency model or isolation level that a history is checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConsistencyModel {
    /// A consistency model for single operations. Applied to transactions, the two mean strict
    /// serializability and strong session serializability.
    Operations(OperationConsistency),
    /// An isolation level for transactions.
    Transactions(IsolationLevel),
}

impl Default for ConsistencyModel {
    fn default() -> Self {
        Self::Operations(OperationConsistency::Linearizable)
    }
}

impl ConsistencyModel {
    /// All consistency models for single operations, then all isolation levels, the strongest of
    /// each kind first.
    pub const ALL: [Self; 15] = {
        let mut all = [Self::Operations(OperationConsistency::Linearizable); 15];
        all[1] = Self::Operations(OperationConsistency::Sequential);
        let mut at = 0;
        while at < IsolationLevel::ALL.len() {
            all[at + 2] = Self::Transactions(IsolationLevel::ALL[at]);
            at += 1;
        }
        all
    };

    /// Returns the name of the model on the command line.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.as_str(),
            Self::Transactions(level) => level.as_str(),
        }
    }

    /// Returns the model with this name on the command line.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.as_str() == name)
    }

    /// Returns a short definition of the consistency model or isolation level.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.description(),
            Self::Transactions(level) => level.description(),
        }
    }

    /// Returns the name of the property checked for `object`, as used in a sentence:
    /// `linearizability`.
    #[must_use]
    pub fn name(self, object: ObjectType) -> &'static str {
        object.invariant().unwrap_or(match self {
            _ if object.has_transactions() => self.level().name(),
            Self::Operations(OperationConsistency::Linearizable) => "linearizability",
            Self::Operations(OperationConsistency::Sequential) => "sequential consistency",
            _ => self.level().name(),
        })
    }

    /// Returns whether the model respects real-time precedence.
    #[must_use]
    pub fn has_real_time(self) -> bool {
        self.level().precedence == Precedence::RealTime
    }

    /// Returns the corresponding isolation level for transactions.
    pub(crate) const fn level(self) -> IsolationLevel {
        match self {
            Self::Operations(OperationConsistency::Linearizable) => {
                IsolationLevel::STRICT_SERIALIZABLE
            }
            Self::Operations(OperationConsistency::Sequential) => {
                IsolationLevel::SESSION_SERIALIZABLE
            }
            Self::Transactions(level) => level,
        }
    }

    /// Returns the level to check for sessions without timestamps. The tools that write such
    /// histories include session order in every level.
    #[must_use]
    pub const fn for_sessions(self) -> Self {
        Self::Transactions(match self.level() {
            IsolationLevel::READ_UNCOMMITTED => IsolationLevel::READ_UNCOMMITTED,
            level => IsolationLevel { precedence: Precedence::Session, ..level },
        })
    }
}
