//! Calls the machine, and remembers its replies.
//!
//! The prover gives ballots large numbers, so that there is room between any two. The machine gets
//! their ranks among those that the step has seen. So one call serves for all states that differ
//! only in what the step has not asked for.

use std::rc::Rc;

use quorate_threshold::theorem::Sizes;
use quorate_threshold::voting::machine::{Answer, Datum, Event, Machine, Question, Reply};
use quorate_threshold::{Threshold, ThresholdFact};
use rustc_hash::FxHashMap;

use super::arithmetic;
use super::effort::{Effort, Interruption, Result};
use super::rules::{Numbered, ThresholdId};

/// The most thresholds that the handlers may use.
const THRESHOLDS_MAX: usize = 12;

/// An event with the answers so far.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Call {
    pub(super) event: Event,
    pub(super) answers: Vec<Answer>,
    /// The index of the answer that is a new ballot, if there is one.
    pub(super) draw: Option<usize>,
}

impl Call {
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
    replies: FxHashMap<Call, Rc<Reply>>,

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
        let mut ranked = call.clone();
        let mut seen = Vec::new();
        ranked.each_ballot(|ballot| seen.push(*ballot));
        seen.sort_unstable();
        seen.dedup();
        ranked.each_ballot(|ballot| *ballot = seen.partition_point(|other| other <= ballot) as u64);

        effort.spend(1)?;
        let mut reply = match self.replies.get(&ranked) {
            Some(known) => Reply::clone(known),
            None => {
                effort.spend(self.call_cost)?;
                let reply = self.machine.run(&ranked.event, &ranked.answers);
                self.replies.insert(ranked, Rc::new(reply.clone()));
                reply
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
}

fn each_ballot_of(reply: &mut Reply, mut visit: impl FnMut(&mut u64)) {
    match reply {
        // The default ballot is 0 in every numbering.
        Reply::Asks(Question::BallotAbove(above)) if *above != 0 => visit(above),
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
        }
        _ => {}
    }
}
