//! Calls the machine, and remembers its replies.
//!
//! The prover gives ballots large numbers, so that there is room between any two. The machine gets
//! their ranks among those that the step has seen. So one call serves for all states that differ
//! only in what the step has not asked for.

use std::collections::BTreeSet;
use std::collections::hash_map::Entry;

use quorate_threshold::theorem::Sizes;
use quorate_threshold::voting::machine::{
    Answer, Datum, Event, LogQuestion, Machine, Question, Reply,
};
use quorate_threshold::{Threshold, ThresholdFact};
use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::arithmetic;
use super::effort::{Effort, Interruption, Result};
use super::rules::{Numbered, ThresholdId};

/// The most thresholds that the handlers may use.
const THRESHOLDS_MAX: usize = 12;

/// An event with the answers so far.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) event: Event,
    pub(super) answers: Vec<Answer>,
    /// The index of the answer that is a new ballot, if there is one.
    pub(super) draw: Option<usize>,
}

impl Call {
    /// Returns the ballots that the step has seen, in ascending order.
    fn ballots(&self) -> SmallVec<[u64; 16]> {
        let mut ballots = SmallVec::new();
        if let Event::Message(message) = &self.event {
            ballots.extend_from_slice(&message.ballots);
        }
        for (index, answer) in self.answers.iter().enumerate() {
            match answer {
                Answer::Content(content) => ballots.extend_from_slice(&content.ballots),
                Answer::Number(ballot) if self.draw == Some(index) => ballots.push(*ballot),
                _ => {}
            }
        }
        ballots.sort_unstable();
        ballots.dedup();
        ballots
    }

    /// Returns numbers that are equal for two calls if the machine gets the same of both. A pattern
    /// says how many ballots, names, sets and handles follow it.
    fn key(&self, rank: impl Fn(u64) -> u64) -> Vec<u64> {
        let mut key = Vec::with_capacity(32);
        let add = |key: &mut Vec<u64>, Datum { pattern, ballots, names, voters, logs }: &Datum| {
            key.push(u64::from(*pattern));
            key.extend(ballots.iter().map(|ballot| rank(*ballot)));
            key.extend(names.iter().map(|is_owner| u64::from(*is_owner)));
            key.extend(voters.iter().chain(logs).map(|number| u64::from(*number)));
        };

        match &self.event {
            Event::Boot => key.push(0),
            Event::Input(value) => key.extend([1, u64::from(*value)]),
            Event::Timer(timer) => key.extend([2, *timer as u64]),
            Event::Message(message) => {
                key.push(3);
                add(&mut key, message);
            }
        }

        // The earlier answers determine the question, and so the kind of each answer.
        for (index, answer) in self.answers.iter().enumerate() {
            match answer {
                Answer::Content(content) => add(&mut key, content),
                Answer::Number(ballot) if self.draw == Some(index) => key.push(rank(*ballot)),
                Answer::Number(number) => key.push(*number),
                Answer::Truth(truth) => key.push(u64::from(*truth)),
                Answer::Done => key.push(0),
            }
        }
        key
    }

    fn each_ballot(&mut self, mut visit: impl FnMut(&mut u64)) {
        if let Event::Message(message) = &mut self.event {
            message.ballots.iter_mut().for_each(&mut visit);
        }
        for (index, answer) in self.answers.iter_mut().enumerate() {
            match answer {
                Answer::Content(content) => content.ballots.iter_mut().for_each(&mut visit),
                Answer::Number(ballot) if self.draw == Some(index) => visit(ballot),
                _ => {}
            }
        }
    }
}

pub(super) struct Handlers<'a> {
    pub(super) machine: &'a mut dyn Machine,
    /// The work of one call of the machine.
    call_cost: u64,
    replies: FxHashMap<Vec<u64>, Reply>,
    comparisons: FxHashMap<(u32, [Datum; 2]), bool>,
    /// Whether some step has drawn a ballot that other processes can get too.
    pub(super) has_epochs: bool,
    /// Whether some step has asked who leads an epoch.
    pub(super) has_leaders: bool,

    sizes: Sizes,
    pub(super) thresholds: Numbered<Threshold>,
    /// For each threshold, whether it is at least 1 at all sizes.
    pub(super) is_positive: Vec<bool>,
}

impl<'a> Handlers<'a> {
    pub(super) fn new(machine: &'a mut dyn Machine, call_cost: u64, sizes: Sizes) -> Self {
        let mut handlers = Self {
            machine,
            call_cost,
            replies: FxHashMap::default(),
            comparisons: FxHashMap::default(),
            has_epochs: false,
            has_leaders: false,
            sizes,
            thresholds: Numbered::default(),
            is_positive: Vec::new(),
        };
        handlers.threshold(Threshold::majority()).expect("it is the first");
        handlers
    }

    pub(super) fn threshold(&mut self, threshold: Threshold) -> Result<ThresholdId> {
        let id = self.thresholds.number(threshold.clone());
        if id >= THRESHOLDS_MAX {
            let why = format!("the handlers compare voters with over {THRESHOLDS_MAX} thresholds");
            return Err(Interruption::Refused(why));
        }

        if id == self.is_positive.len() {
            let fact = ThresholdFact::IsPositive(threshold);
            self.is_positive.push(arithmetic::prove(&fact, self.sizes).is_some());
        }
        Ok(id)
    }

    /// Returns the machine's reply, with the ballots numbered as in the call.
    pub(super) fn reply(&mut self, call: &Call, effort: &Effort<'_>) -> Result<Reply> {
        let seen = call.ballots();
        let rank = |ballot: u64| seen.partition_point(|other| *other <= ballot) as u64;

        effort.spend(1)?;
        let mut reply = match self.replies.entry(call.key(rank)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(unknown) => {
                effort.spend(self.call_cost)?;
                let mut ranked = call.clone();
                ranked.each_ballot(|ballot| *ballot = rank(*ballot));
                unknown.insert(self.machine.run(&ranked.event, &ranked.answers)).clone()
            }
        };

        let mut has_unknown_ballot = false;
        each_ballot_of(&mut reply, |ballot| {
            match (*ballot as usize).checked_sub(1).and_then(|rank| seen.get(rank)) {
                Some(number) => *ballot = *number,
                None => has_unknown_ballot = true,
            }
        });
        if has_unknown_ballot {
            let why = "a handler uses a ballot that it has neither been given nor drawn";
            return Err(Interruption::Refused(why.into()));
        }
        Ok(reply)
    }

    /// Returns true if a dict may have the entry `low` although `high` is its highest.
    pub(super) fn is_at_most(
        &mut self,
        order: u32,
        low: &Datum,
        high: &Datum,
        effort: &Effort<'_>,
    ) -> Result<bool> {
        let seen = BTreeSet::from_iter(low.ballots.iter().chain(&high.ballots));
        let mut ranked = [low.clone(), high.clone()];
        for ballot in ranked.iter_mut().flat_map(|entry| &mut entry.ballots) {
            *ballot = seen.iter().filter(|other| ***other <= *ballot).count() as u64;
        }

        effort.spend(1)?;
        let key = (order, ranked);
        if let Some(known) = self.comparisons.get(&key) {
            return Ok(*known);
        }
        effort.spend(self.call_cost)?;
        let result = self.machine.is_at_most(order, &key.1[0], &key.1[1]);
        let result = result.map_err(Interruption::Refused)?;
        self.comparisons.insert(key, result);
        Ok(result)
    }
}

fn each_ballot_of(reply: &mut Reply, mut visit: impl FnMut(&mut u64)) {
    match reply {
        // The default ballot is 0 in every numbering.
        Reply::Asks(
            Question::BallotAbove(ballot)
            | Question::EpochAbove(ballot)
            | Question::IsMarked(ballot)
            | Question::Place(ballot)
            | Question::IsLedByOwner(ballot)
            | Question::Log(LogQuestion::Append(_, ballot)),
        ) if *ballot != 0 => visit(ballot),
        Reply::Asks(Question::Insert(_, _, entry)) => entry.ballots.iter_mut().for_each(visit),
        Reply::Done(effects) => {
            let partial = effects.partial_writes.iter_mut().flatten();
            let written = effects.writes.iter_mut().chain(partial).map(|(_, datum)| datum);
            let sent = effects.sends.iter_mut().map(|(_, datum)| datum);
            for Datum { ballots, .. } in written.chain(sent) {
                ballots.iter_mut().for_each(&mut visit);
            }
            for (ballot, _) in &mut effects.votes {
                visit(ballot);
            }
            for (term, _) in effects.leads.iter_mut().filter(|(term, _)| *term != 0) {
                visit(term);
            }
            let terms = effects.commits.iter_mut().filter_map(|commit| commit.term.as_mut());
            let counted = effects.applied.iter_mut().filter_map(|entry| entry.counted_in.as_mut());
            terms.chain(counted).filter(|term| **term != 0).for_each(visit);
        }
        _ => {}
    }
}
