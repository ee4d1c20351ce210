//! The built-in models as one: a list of tokens that operations set, extend, compare and read.
//!
//! A register holds a list of one token, its value. A log holds what was appended. A string that is
//! appended to holds its pieces, as long as no piece begins with another, so that each string is
//! read in one way; else it holds its letters.
//!
//! An object can be asked about some of its operations only. The others are not denied then: what
//! they wrote may be there at any time. So fewer operations never explain less, and the least set
//! that cannot be explained is well-defined. Tokens that were appended by an operation outside are
//! struck from all lists, where a token tells which operations wrote it. What an operation outside
//! has set, or appended as letters, makes every list that contains it one that may be found at any
//! time.

mod machine;
mod tokens;
mod unique;

use crate::history::Operation;
use crate::object::Initial;
use crate::part::{Fast, Machine, Part};
use crate::search::Span;

use machine::{Lists, Outside};
pub(crate) use tokens::{Act, Slice, Subject};
use unique::fast;

impl Part for Subject<'_> {
    fn count(&self) -> u32 {
        self.acts.len() as u32
    }

    fn origin(&self, operation: u32) -> usize {
        self.origin[operation as usize]
    }

    fn span(&self, operation: u32) -> Span {
        self.spans[operation as usize]
    }

    fn fast(&self) -> Fast {
        fast(self)
    }

    fn machine(&self, kept: &[u32]) -> Machine<'_> {
        Machine {
            object: Box::new(Lists::new(self, &Outside::new(self, kept), kept)),
            spans: kept.iter().map(|at| self.spans[*at as usize]).collect(),
        }
    }

    fn between(&self, from: u32, until: u32) -> Option<(Box<dyn Part + '_>, u32)> {
        let during = |one: &&(usize, &Operation)| {
            one.1.invoked < until && one.1.returned.is_none_or(|returned| returned > from)
        };
        let late: Vec<(usize, &Operation)> =
            self.operations.iter().filter(during).copied().collect();
        let late = Subject::new(self.object?, &late, &Initial::Unknown);
        let under_way = late.spans.iter().filter(|span| span.invoked < from).count() as u32;
        Some((Box::new(late), under_way))
    }

    fn related(&self, one: u32, other: u32) -> bool {
        let tokens = |at: u32| match &self.acts[at as usize] {
            Act::Read(part) | Act::Set(part) | Act::Push(part) | Act::Differs(part) => [part, part],
            Act::Cas(old, new) => [old, new],
        };
        let mut of_one = tokens(one).into_iter().flat_map(|part| self.tokens(part));
        let of_other = tokens(other).map(|part| self.tokens(part));
        of_one.any(|token| of_other.iter().any(|tokens| tokens.contains(token)))
    }
}
