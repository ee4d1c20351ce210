//! Answers the questions of a step about logs and indices, with each result that their classes
//! allow.

use std::cmp::Ordering;

use quorate_threshold::voting::machine::{Answer, Datum, Handle, LogQuestion};

use super::chains;
use super::classes::{C, Places};
use super::executions::Execution;
use super::log_classes::{Chain, Length, LogClass};
use super::rules::{Counting, ThresholdId};

impl Execution {
    pub(super) fn chain(&self, handle: Handle) -> Chain {
        match self.logs[usize::from(handle)] {
            LogClass::Chain(chain) => chain,
            LogClass::Index(_) => unreachable!("a machine takes no index for a chain"),
        }
    }

    fn index(&self, handle: Handle) -> Length {
        match self.logs[usize::from(handle)] {
            LogClass::Index(index) => index,
            LogClass::Chain(_) => unreachable!("a machine takes no chain for an index"),
        }
    }

    /// Returns the execution that is answered by a new handle.
    fn with_handle(&self, class: LogClass) -> Self {
        let mut next = self.clone();
        let handle = next.new_handle(class);
        next.answered(Answer::Number(handle.into()))
    }

    fn with_indices(&self, indices: &[Length]) -> Vec<Self> {
        indices.iter().map(|index| self.with_handle(LogClass::Index(*index))).collect()
    }

    fn with_truths(&self, may_be_false: bool, may_be_true: bool) -> Vec<Self> {
        let truths = may_be_false.then_some(false).into_iter().chain(may_be_true.then_some(true));
        truths.map(|truth| self.clone().answered(Answer::Truth(truth))).collect()
    }

    /// Returns the execution with each possible answer.
    pub(super) fn answers_about_logs(self, question: LogQuestion) -> Vec<Self> {
        match question {
            LogQuestion::Empty => vec![self.with_handle(LogClass::Chain(Chain::EMPTY))],
            LogQuestion::AnyIndex => self.with_indices(&Length::ALL),
            LogQuestion::Length(chain) => self.with_indices(&[self.chain(chain).length]),
            LogQuestion::LastTerm(chain) => self.last_terms(self.chain(chain)),
            LogQuestion::IsBelow(low, high) => {
                let (low, high) = (self.index(low), self.index(high));
                self.with_truths(low >= high, low <= high)
            }
            LogQuestion::Prefix(chain, end) => {
                let prefixes = chains::prefixes(self.chain(chain), self.index(end));
                prefixes.map(|prefix| self.with_handle(LogClass::Chain(prefix))).collect()
            }
            LogQuestion::IsPrefix(part, whole) => {
                let (part, whole) = (self.chain(part), self.chain(whole));
                let must = chains::must_be_prefix(part, whole);
                self.with_truths(!must, chains::may_be_prefix(part, whole))
            }
            LogQuestion::Append(chain, term) => self.appends(self.chain(chain), term),

            LogQuestion::IndexOf(register, party) => {
                let mut all = Vec::new();
                for (next, is_member) in self.with_membership(register, party) {
                    all.extend(next.with_indices(&Length::ALL[..2 + usize::from(is_member)]));
                }
                all
            }
            LogQuestion::SetIndex(register, party, index) => match self.index(index) {
                Length::Full => self.with_member(register, party, None),
                Length::Short | Length::Covering => vec![self.answered(Answer::Done)],
            },
        }
    }

    fn last_terms(&self, chain: Chain) -> Vec<Self> {
        let places = Places {
            below: u8::from(chain.term == Some(Ordering::Less)),
            has_c: chain.term == Some(Ordering::Equal),
            above: u8::from(chain.term == Some(Ordering::Greater)),
        };

        let mut all = Vec::new();
        for ballots in places.numberings(&self.ballots) {
            let term = Datum { pattern: places.count().into(), ballots, ..Datum::default() };
            all.push(self.clone().given(term, &[]));
        }
        all
    }

    fn appends(&self, before: Chain, term: u64) -> Vec<Self> {
        // A term that falls within one class is seen with other marks, where c is the last term.
        let place = term.cmp(&C);
        if term == 0 || Some(place) < before.term {
            return vec![self.clone().answered(Answer::Truth(false))];
        }

        let mut all = Vec::new();
        for after in chains::extensions(before, place) {
            let mut next = self.with_handle(LogClass::Chain(after));
            next.log_effects.appended.push(after);
            if place.is_eq() && before.length < Length::Full && after.length == Length::Full {
                next.log_effects.marked_appends.push(after);
            }
            all.push(next);
        }
        all
    }

    /// Returns the execution that misses a quorum for the marked slot, and the one that finds it.
    pub(super) fn copies(self, register: u8, threshold: ThresholdId) -> Vec<Self> {
        let mut found = self.clone();
        found.counting.push(Counting::Replicated(register, threshold));
        vec![self.answered(Answer::Truth(false)), found.answered(Answer::Truth(true))]
    }

    /// Returns the execution with each index that a quorum may have reached.
    pub(super) fn replicated(mut self, register: u8, threshold: ThresholdId) -> Vec<Self> {
        let mut all = self.with_indices(&[Length::Short, Length::Covering]);

        self.counting.push(Counting::Replicated(register, threshold));
        all.extend(self.with_indices(&[Length::Full]));
        all
    }
}
