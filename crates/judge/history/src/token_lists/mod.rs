//! A common model for registers, logs, locks and key-value stores: a list of tokens (interned
//! values) that operations set, extend, compare and read.
//!
//! A register holds a list of one token. A log holds its appended elements. A string with appends
//! holds the appended pieces if no piece is a prefix of another, so that parsing is unambiguous;
//! otherwise it holds its characters.
//!
//! For shrinking, a subset of the operations can be checked. The effects of the omitted operations
//! may then appear at any time, so a subset of a linearizable set is linearizable, and minimal
//! violations are well defined. Tokens appended by an omitted operation are removed from all lists,
//! provided that a token identifies its writers. A list that contains a value set by an omitted
//! operation, or characters appended by one, may be read at any time.

mod specification;
mod tokens;
mod unique_values;

use crate::history::Operation;
use crate::limits::Limits;
use crate::object_type::InitialValue;
use crate::search::RealTimeInterval;
use crate::subhistory::{FastLinearizabilityResult, KeySubhistory, LinearizationProblem};

use specification::{OmittedOperationEffects, TokenListSpecification};
pub(crate) use tokens::{TokenListOperation, TokenListSubhistory};
use unique_values::check_unique_values;

impl KeySubhistory for TokenListSubhistory<'_> {
    fn count(&self) -> u32 {
        self.actions.len() as u32
    }

    fn history_index(&self, operation: u32) -> usize {
        self.history_indices[operation as usize]
    }

    fn interval(&self, operation: u32) -> RealTimeInterval {
        self.intervals[operation as usize]
    }

    fn fast_path(&self, _: Limits) -> FastLinearizabilityResult {
        check_unique_values(self)
    }

    fn search_problem(&self, kept: &[u32]) -> LinearizationProblem<'_> {
        LinearizationProblem {
            object: Box::new(TokenListSpecification::new(
                self,
                &OmittedOperationEffects::new(self, kept),
                kept,
            )),
            intervals: kept.iter().map(|at| self.intervals[*at as usize]).collect(),
        }
    }

    fn window(&self, from: u32, until: u32) -> Option<(Box<dyn KeySubhistory + '_>, u32)> {
        let during = |one: &&(usize, &Operation)| {
            one.1.invoked < until && one.1.returned.is_none_or(|returned| returned > from)
        };
        let late: Vec<(usize, &Operation)> =
            self.operations.iter().filter(during).copied().collect();
        let late = TokenListSubhistory::new(self.object?, &late, &InitialValue::Unknown);
        let in_flight = late.intervals.iter().filter(|span| span.invoked < from).count() as u32;
        Some((Box::new(late), in_flight))
    }

    fn share_value(&self, one: u32, other: u32) -> bool {
        let tokens = |at: u32| match &self.actions[at as usize] {
            TokenListOperation::Read(slice)
            | TokenListOperation::Set(slice)
            | TokenListOperation::Push(slice)
            | TokenListOperation::Differs(slice) => [slice, slice],
            TokenListOperation::Cas(old, new) => [old, new],
        };
        let mut of_one = tokens(one).into_iter().flat_map(|slice| self.tokens(slice));
        let of_other = tokens(other).map(|slice| self.tokens(slice));
        of_one.any(|token| of_other.iter().any(|tokens| tokens.contains(token)))
    }
}
