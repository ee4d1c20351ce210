//! Runs one handler with every answer to each of its questions.
//!
//! The ballots of a path are numbered 2, 4, 6 and so on, and c is one of those numbers. A new
//! ballot gets a known number or an odd one, and then all are numbered again.

use std::cmp::Ordering;

use quorate_threshold::voting::machine::{Answer, Datum, Event, Party};

use super::rules::{LogUse, Shape};
use super::voters::{EQUAL, GREATER, LESS, Orders, Size, Use};
use crate::marked::Few;
use crate::marked::log_classes::LogClass;

/// Returns the rank of a ballot among some, which counts from 1.
fn rank(numbers: &[u64], ballot: u64) -> u64 {
    numbers.iter().filter(|number| **number <= ballot).count() as u64
}

/// A set of voters during a step.
#[derive(Clone, Copy)]
pub(super) struct Set {
    pub(super) size: Size,
    has_sender: Option<bool>,
    has_itself: Option<bool>,
}

impl Set {
    pub(super) fn new(size: Size) -> Self {
        let known = (size == Size::Empty).then_some(false);
        Self { size, has_sender: known, has_itself: known }
    }

    fn has(&mut self, party: Party) -> &mut Option<bool> {
        match party {
            Party::Sender => &mut self.has_sender,
            Party::Itself => &mut self.has_itself,
        }
    }
}

/// The event of a step, and the answers that it has had so far.
#[derive(Clone)]
pub(super) struct Path {
    pub(super) event: Event,
    pub(super) answers: Vec<Answer>,
    /// The index of the answer that is a new ballot.
    pub(super) draw: Option<usize>,
    pub(super) c: u64,
    /// The number of ballots, c among them.
    count: u64,

    /// Each variable of another part that was read, with its shape and the index of that answer.
    pub(super) reads: Vec<(usize, Option<usize>, usize)>,
    pub(super) needs_owner: [Option<bool>; 2],
    pub(super) sets: Few<Set>,
    pub(super) uses: Vec<(usize, Use)>,
    /// The class of each handle.
    pub(super) handles: Vec<LogClass>,
    pub(super) log_use: LogUse,
}

impl Path {
    /// Begins a step. `message` is the shape of the message, if the event has one.
    pub(super) fn new(event: Event, message: Option<&Shape>, sizes: &[Size]) -> Self {
        let mut path = Self {
            event,
            answers: Vec::new(),
            draw: None,
            c: 2,
            count: 1,
            reads: Vec::new(),
            needs_owner: [None; 2],
            sets: sizes.iter().copied().map(Set::new).collect(),
            uses: Vec::new(),
            handles: Vec::new(),
            log_use: LogUse::default(),
        };

        if let Some(shape) = message {
            path = path.given(shape, &[]).pop().expect("a first datum has one order");
            let Some(Answer::Content(datum)) = path.answers.pop() else {
                unreachable!("it was given")
            };
            path.event = Event::Message(datum);
        }
        path
    }

    /// Returns the shape of a datum with the numbers of this path, without its voters.
    pub(super) fn shape_of(&self, datum: &Datum) -> Result<Shape, String> {
        Ok(Shape {
            pattern: datum.pattern,
            ballots: datum.ballots.iter().map(|ballot| ballot.cmp(&self.c)).collect(),
            names: datum.names.clone(),
            sizes: Few::new(),
            logs: datum
                .logs
                .iter()
                .map(|handle| self.class_of(*handle))
                .collect::<Result<_, _>>()?,
        })
    }

    fn each_ballot(&mut self, mut change: impl FnMut(&mut u64)) {
        if let Event::Message(message) = &mut self.event {
            message.ballots.iter_mut().for_each(&mut change);
        }
        for (index, answer) in self.answers.iter_mut().enumerate() {
            match answer {
                Answer::Content(datum) => datum.ballots.iter_mut().for_each(&mut change),
                Answer::Number(ballot) if self.draw == Some(index) => change(ballot),
                _ => {}
            }
        }
    }

    fn data(&self) -> impl Iterator<Item = &Datum> {
        let message = if let Event::Message(message) = &self.event { Some(message) } else { None };
        let contents = self.answers.iter().filter_map(|answer| match answer {
            Answer::Content(datum) => Some(datum),
            _ => None,
        });
        message.into_iter().chain(contents)
    }

    /// Returns the ballots that the machine is given, in ascending order. c is among them only if
    /// some datum has it.
    pub(super) fn numbers(&self) -> Vec<u64> {
        let has_c = self.drawn() == Some(Ordering::Equal)
            || self.data().any(|datum| datum.ballots.contains(&self.c));
        (1..=self.count).map(|rank| 2 * rank).filter(|number| has_c || *number != self.c).collect()
    }

    /// Returns the event and the answers, with the ranks of the [`Self::numbers`].
    pub(super) fn ranked(&self) -> (Event, Vec<Answer>) {
        let numbers = self.numbers();
        let mut copy = self.clone();
        copy.each_ballot(|ballot| *ballot = rank(&numbers, *ballot));
        (copy.event, copy.answers)
    }

    /// Returns a text that tells the [ranked](Self::ranked) path from all others of one machine.
    /// The pattern of a datum gives the lengths of its lists, and a question gives the kind of its
    /// answer.
    pub(super) fn signature(&self, numbers: &[u64]) -> Vec<u64> {
        let mut words = Vec::with_capacity(32);
        words.extend(match self.event {
            Event::Boot => [0, 0],
            Event::Input(value) => [1, value.into()],
            Event::Timer(timer) => [2, timer as u64],
            Event::Message(_) => [3, 0],
        });
        words.push(self.answers.len() as u64);
        for (index, answer) in self.answers.iter().enumerate() {
            words.push(match *answer {
                Answer::Number(ballot) if self.draw == Some(index) => rank(numbers, ballot),
                Answer::Number(number) => number,
                Answer::Truth(truth) => truth.into(),
                Answer::Content(_) | Answer::Done => 0,
            });
        }
        for datum in self.data() {
            words.push(datum.pattern.into());
            words.extend(datum.ballots.iter().map(|ballot| rank(numbers, *ballot)));
            words.extend(datum.names.iter().map(|name| u64::from(*name)));
            words.extend(datum.voters.iter().chain(&datum.logs).map(|number| u64::from(*number)));
        }
        words
    }

    /// Returns the path with room for a ballot at a number, and the number that this then has.
    fn with_ballot_at(&self, number: u64) -> (Self, u64) {
        let mut path = self.clone();
        if number.is_multiple_of(2) {
            return (path, number);
        }

        let shift = |ballot: &mut u64| *ballot += if *ballot > number { 2 } else { 0 };
        path.each_ballot(shift);
        shift(&mut path.c);
        path.count += 1;
        (path, number + 1)
    }

    pub(super) fn with(mut self, answer: Answer) -> Self {
        self.answers.push(answer);
        self
    }

    /// Returns the paths whose next answer is a datum of some shape, in each order of the ballots.
    pub(super) fn given(&self, shape: &Shape, voters: &[u8]) -> Vec<Self> {
        let (pattern, names) = (shape.pattern, shape.names.clone());
        let logs = (self.handles.len()..).take(shape.logs.len()).map(|next| next as u8).collect();
        let blank =
            Datum { pattern, ballots: Few::new(), names, voters: Few::from_slice(voters), logs };

        let mut first = self.clone().with(Answer::Content(blank));
        first.handles.extend(&shape.logs);
        let mut paths = vec![(first, 0)];
        for &class in &shape.ballots {
            let mut longer = Vec::new();
            for (path, last) in paths {
                for number in
                    (last + 1..=2 * path.count + 1).filter(|number| number.cmp(&path.c) == class)
                {
                    let (mut next, ballot) = path.with_ballot_at(number);
                    if let Some(Answer::Content(datum)) = next.answers.last_mut() {
                        datum.ballots.push(ballot);
                    }
                    longer.push((next, ballot));
                }
            }
            paths = longer;
        }
        paths.into_iter().map(|(path, _)| path).collect()
    }

    /// Returns the paths whose next answer is a ballot above some number.
    pub(super) fn draws(&self, above: u64) -> Result<Vec<Self>, String> {
        if self.draw.is_some() {
            return Err("a step draws two ballots".into());
        }

        let mut paths = Vec::new();
        for number in above + 1..=2 * self.count + 1 {
            let (mut path, ballot) = self.with_ballot_at(number);
            path.draw = Some(path.answers.len());
            paths.push(path.with(Answer::Number(ballot)));
        }
        Ok(paths)
    }

    /// Returns how the new ballot compares with c, if one was drawn.
    pub(super) fn drawn(&self) -> Option<Ordering> {
        match self.answers[self.draw?] {
            Answer::Number(ballot) => Some(ballot.cmp(&self.c)),
            _ => unreachable!("a draw is answered by a number"),
        }
    }

    /// Returns the paths that are told whether a process is the owner.
    pub(super) fn ownerships(&self, party: Party) -> Vec<Self> {
        let index = usize::from(party == Party::Sender);
        let possible = self.needs_owner[index].map_or(vec![false, true], |known| vec![known]);
        let told = |is_owner| {
            let mut path = self.clone();
            path.needs_owner[index] = Some(is_owner);
            path.with(Answer::Truth(is_owner))
        };
        possible.into_iter().map(told).collect()
    }

    /// Returns the index of the set in a register.
    pub(super) fn set_in(&self, register: u8) -> Result<usize, String> {
        let set = usize::from(register);
        (set < self.sets.len()).then_some(set).ok_or("a step uses an unknown set of voters".into())
    }

    /// Returns the path with one more set, which is empty unless it was forgotten.
    pub(super) fn with_set(mut self, is_forgotten: bool) -> Self {
        let set = self.sets.len();
        self.sets.push(Set::new(if is_forgotten { Size::Unknown } else { Size::Empty }));
        self.uses.extend(is_forgotten.then_some((set, Use::Recalls)));
        self.with(Answer::Number(set as u64))
    }

    /// Returns the paths in which it is settled whether a set has a process, each with the result.
    pub(super) fn memberships(&self, set: usize, party: Party) -> Vec<(Self, bool)> {
        let mut paths = Vec::new();
        for is_member in [false, true] {
            let mut path = self.clone();
            if *path.sets[set].has(party).get_or_insert(is_member) == is_member {
                path.uses.push((set, Use::Finds { party, is_member }));
                paths.push((path, is_member));
            }
        }
        paths
    }

    /// Returns the paths after a process has been added to a set.
    pub(super) fn additions(&self, set: usize, party: Party, entry: Option<usize>) -> Vec<Self> {
        let mut paths = Vec::new();
        for (mut path, was_member) in self.memberships(set, party) {
            if !was_member {
                // The two parties may be one process.
                let Set { size, has_sender, has_itself } = path.sets[set];
                let [has_sender, has_itself] =
                    [has_sender, has_itself].map(|has| has.filter(|has| *has));
                path.sets[set] = Set { size: size.grown(), has_sender, has_itself };
                *path.sets[set].has(party) = Some(true);
            }
            if !was_member || entry.is_some() {
                path.uses.push((set, Use::Adds { party, entry }));
            }
            paths.push(path.with(Answer::Done));
        }
        paths
    }

    /// Returns the paths that are told whether the size of a set has one of the `wanted` orders
    /// relative to a threshold. They are either all but `LESS`, or only `EQUAL`.
    pub(super) fn tests(
        &self,
        set: usize,
        threshold: usize,
        is_positive: bool,
        wanted: Orders,
    ) -> Vec<Self> {
        let size = self.sets[set].size;
        let mut paths = Vec::new();
        for result in [LESS, wanted, (EQUAL | GREATER) & !wanted] {
            let orders = result & size.orders(threshold, is_positive);
            if orders == 0 {
                continue;
            }

            let mut path = self.clone();
            if size != Size::Empty {
                path.sets[set].size = Size::Compared(threshold, orders);
            }
            let used = if result == LESS {
                Use::FallsShort { threshold }
            } else {
                Use::Reaches { threshold }
            };
            path.uses.push((set, used));
            paths.push(path.with(Answer::Truth(result == wanted)));
        }
        paths
    }
}
