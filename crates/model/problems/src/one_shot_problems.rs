//! Observations and monitors shared by one-shot problems, in which each process has one input and
//! one decision.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Group, Observation, Observations, Problem, Process, ProcessSet, Reflect, Renamed, Renaming,
    RunEnd, Violation, marked_text,
};

/// The observations of a problem in which a process proposes at most once and decides at most once.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct OneShotObservations<I, O> {
    /// The value that each process proposed, indexed by process; `None` if it has proposed none.
    pub inputs: Vec<Option<I>>,
    /// The first decision of each process, and its time.
    pub decisions: Vec<Option<(O, u64)>>,
    /// The processes that have changed their decision to a different value.
    pub changed: ProcessSet,
}

impl<I: Renamed, O: Renamed> Renamed for OneShotObservations<I, O> {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.inputs);
        by.by_process(&mut self.decisions);
        self.changed.rename(by);
    }
}

impl<P: Problem> Observations<P> for OneShotObservations<P::Input, P::Output> {
    fn open(group: Group) -> Self {
        Self {
            inputs: vec![None; group.size()],
            decisions: vec![None; group.size()],
            changed: ProcessSet::new(),
        }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, P>) {
        match observation {
            Observation::Input(input) => self.inputs[who.index()] = Some(input.clone()),
            Observation::Output(output) => match &self.decisions[who.index()] {
                None => self.decisions[who.index()] = Some((output.clone(), at)),
                Some((first, _)) if first == output => {}
                Some(_) => _ = self.changed.insert(who),
            },
        }
    }

    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        let mut open = self.decisions.iter().enumerate().filter(|(_, done)| done.is_none());
        open.all(|(at, _)| !required(Process(at as u16)))
    }

    fn decision(&self, who: Process) -> Option<(P::Output, u64)> {
        self.decisions.get(who.index())?.as_ref().map(|(output, at)| (output.clone(), *at))
    }
}

impl<I, O: Ord> OneShotObservations<I, O> {
    /// Returns the decisions of the processes selected by `counts`, in process order.
    pub(crate) fn decided<'a>(
        &'a self,
        counts: impl Fn(Process) -> bool + 'a,
    ) -> impl Iterator<Item = (Process, &'a O)> + 'a {
        let decisions = self.decisions.iter().enumerate();
        decisions.filter_map(move |(at, decision)| {
            let who = Process(at as u16);
            decision.as_ref().filter(|_| counts(who)).map(|(output, _)| (who, output))
        })
    }
}

/// Checks that, in a complete run, every process selected by `required` has decided.
pub(crate) fn check_termination<I, O: Ord>(
    observations: &OneShotObservations<I, O>,
    end: &RunEnd,
    required: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    let missing = |p: &Process| required(*p) && observations.decisions[p.index()].is_none();
    match end.group.processes().find(missing) {
        None => Ok(()),
        Some(p) => violation(&[p], format!("{p} is correct and has not decided")),
    }
}

/// Checks that every correct process decides by the deadline.
pub(crate) fn check_deadline<I, O: Ord>(
    observations: &OneShotObservations<I, O>,
    end: &RunEnd,
) -> Result<(), Violation> {
    for p in end.group.processes().filter(|&p| end.correct(p)) {
        match &observations.decisions[p.index()] {
            Some((_, at)) if *at > end.deadline => {
                let text = format!("{p} decided in round {at}, later than round {}", end.deadline);
                return violation(&[p], text);
            }
            None if end.complete => {
                let text = format!("{p} had not decided by round {}", end.deadline);
                return violation(&[p], text);
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that no two processes selected by `counts` decide different values. Only the first
/// decision of each counts.
pub(crate) fn check_agreement<I, O: Ord + Reflect>(
    observations: &OneShotObservations<I, O>,
    counts: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    let mut decided = observations.decided(counts);
    let Some((first, value)) = decided.next() else { return Ok(()) };
    match decided.find(|(_, other)| *other != value) {
        None => Ok(()),
        Some((p, other)) => {
            let (value, other) = (marked_text(value), marked_text(other));
            violation(&[first, p], format!("{first} decided {value} and {p} decided {other}"))
        }
    }
}

/// Checks that no non-Byzantine process changes its decision.
pub(crate) fn check_irrevocability<I, O: Ord>(
    observations: &OneShotObservations<I, O>,
    end: &RunEnd,
) -> Result<(), Violation> {
    match observations.changed.iter().find(|p| !end.byzantine.contains(*p)) {
        None => Ok(()),
        Some(p) => violation(&[p], format!("{p} changed its decision")),
    }
}

pub(crate) fn violation(witnesses: &[Process], text: String) -> Result<(), Violation> {
    let mut witnesses = witnesses.to_vec();
    witnesses.dedup();
    Err(Violation { witnesses, text })
}
