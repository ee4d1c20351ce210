//! Combines the consistency models of single operations and the isolation levels of transactions in
//! one type.

use crate::consistency::OperationConsistency;
use crate::object_type::ObjectType;
use crate::transactions::{IsolationLevel, Precedence};

/// The consistency model or isolation level that a history is checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConsistencyModel {
    /// A consistency model for single operations. Applied to transactions, the three mean strict
    /// serializability, strong session serializability and causal consistency.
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
    /// each kind first. `causal` belongs to both kinds and appears once.
    pub const ALL: [Self; 15] = {
        let mut all = [Self::Operations(OperationConsistency::Linearizable); 15];
        (all[1], all[2]) = (
            Self::Operations(OperationConsistency::Sequential),
            Self::Operations(OperationConsistency::Causal),
        );
        let (mut at, mut next) = (0, 3);
        while at < IsolationLevel::ALL.len() {
            if !matches!(IsolationLevel::ALL[at], IsolationLevel::CAUSAL) {
                all[next] = Self::Transactions(IsolationLevel::ALL[at]);
                next += 1;
            }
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
            Self::Operations(OperationConsistency::Causal) => IsolationLevel::CAUSAL,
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
