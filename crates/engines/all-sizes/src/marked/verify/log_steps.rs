//! Answers the questions of a path about logs and indices.

use std::cmp::Ordering;

use quorate_threshold::voting::machine::{Answer, Handle, LogQuestion};

use super::chains::RELATIONS;
use super::rules::Shape;
use super::step::Path;
use super::voters::Use;
use crate::marked::Few;
use crate::marked::log_classes::{Chain, Length, LogClass};

impl Path {
    pub(super) fn class_of(&self, handle: Handle) -> Result<LogClass, String> {
        let class = self.handles.get(usize::from(handle));
        class.copied().ok_or("a step has a log or an index that it was not given".into())
    }

    pub(super) fn chain(&self, handle: Handle) -> Result<Chain, String> {
        match self.class_of(handle)? {
            LogClass::Chain(chain) => Ok(chain),
            LogClass::Index(_) => Err("a step takes an index for a log".into()),
        }
    }

    fn index(&self, handle: Handle) -> Result<Length, String> {
        match self.class_of(handle)? {
            LogClass::Index(index) => Ok(index),
            LogClass::Chain(_) => Err("a step takes a log for an index".into()),
        }
    }

    /// Returns a path for each class, whose next answer is a new handle of that class.
    fn handed(&self, classes: impl IntoIterator<Item = LogClass>) -> Vec<Self> {
        let answer = Answer::Number(self.handles.len() as u64);
        let with = |class| {
            let mut path = self.clone().with(answer.clone());
            path.handles.push(class);
            path
        };
        classes.into_iter().map(with).collect()
    }

    fn told(&self, is_possible: impl Fn(bool) -> bool) -> Vec<Self> {
        let truths = [false, true].into_iter().filter(|truth| is_possible(*truth));
        truths.map(|truth| self.clone().with(Answer::Truth(truth))).collect()
    }

    /// Returns the paths with each answer to a question, whose ballot has a number of this path.
    pub(super) fn log_answers(&self, question: LogQuestion) -> Result<Vec<Self>, String> {
        Ok(match question {
            LogQuestion::Empty => self.handed([LogClass::Chain(Chain::EMPTY)]),
            LogQuestion::AnyIndex => self.handed(Length::ALL.map(LogClass::Index)),
            LogQuestion::Length(log) => self.handed([LogClass::Index(self.chain(log)?.length)]),
            LogQuestion::LastTerm(log) => {
                let ballots = Few::from_iter(self.chain(log)?.term);
                self.given(
                    &Shape { pattern: ballots.len() as u32, ballots, ..Shape::default() },
                    &[],
                )
            }
            LogQuestion::IsBelow(low, high) => {
                let order = self.index(low)?.cmp(&self.index(high)?);
                self.told(|is_below| order.is_eq() || order.is_lt() == is_below)
            }
            LogQuestion::Prefix(log, end) => {
                let (whole, end) = (self.chain(log)?, self.index(end)?);
                let from_here = RELATIONS.prefixes.range((whole, end, Chain::EMPTY)..);
                let found = from_here.take_while(|found| (found.0, found.1) == (whole, end));
                self.handed(found.map(|(.., part)| LogClass::Chain(*part)))
            }
            LogQuestion::IsPrefix(part, whole) => {
                let (part, whole) = (self.chain(part)?, self.chain(whole)?);
                self.told(|is_prefix| RELATIONS.pairs.contains(&(whole, part, is_prefix)))
            }
            LogQuestion::Append(log, term) => self.appended(self.chain(log)?, term),

            LogQuestion::IndexOf(register, party) => {
                let mut paths = Vec::new();
                for (path, is_member) in self.memberships(self.set_in(register)?, party) {
                    let indices =
                        Length::ALL.into_iter().filter(|at| is_member || *at < Length::Full);
                    paths.extend(path.handed(indices.map(LogClass::Index)));
                }
                paths
            }
            LogQuestion::SetIndex(register, party, index) if self.index(index)? == Length::Full => {
                self.additions(self.set_in(register)?, party, None)
            }
            LogQuestion::SetIndex(..) => vec![self.clone().with(Answer::Done)],
        })
    }

    fn appended(&self, log: Chain, term: u64) -> Vec<Self> {
        let term = (term != 0).then(|| term.cmp(&self.c));
        if term.is_none() || term < log.term {
            return vec![self.clone().with(Answer::Truth(false))];
        }

        let mut paths = Vec::new();
        for &(longer, shorter) in &RELATIONS.appends {
            if shorter != log || longer.term != term {
                continue;
            }
            let mut path = self.clone();
            let is_at_end = log.length != Length::Full && longer.length == Length::Full;
            path.log_use
                .rivals
                .extend((is_at_end && term == Some(Ordering::Equal)).then_some(longer));
            paths.extend(path.handed([LogClass::Chain(longer)]));
        }
        paths
    }

    /// Returns the paths that are told an index which so many processes have reached.
    pub(super) fn copies(&self, set: usize, threshold: usize) -> Vec<Self> {
        let mut paths = self.handed(Length::ALL.map(LogClass::Index));
        for (path, index) in paths.iter_mut().zip(Length::ALL) {
            path.uses.extend((index == Length::Full).then_some((set, Use::Copies { threshold })));
        }
        paths
    }
}
