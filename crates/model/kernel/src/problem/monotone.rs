//! Requirements that are monotone functions of a set of facts (decision 0055).
//!
//! A *fact* is a short history of one process, such as "decided 1". A requirement is *monotone* if
//! its monitor rejects some facts of every run that violates it, in whatever order they arose and
//! whatever other facts there are. The saturated search proves such requirements.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use super::{Observation, Observations, Problem};
use crate::Process;

/// What a monitor sees of one process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum LocalEvent<P: Problem> {
    /// It received this input.
    Input(P::Input),
    /// It produced this output.
    Output(P::Output),
    /// It crashed.
    Crashed,
    /// It restarted from stable storage.
    Restarted,
}

impl<P: Problem> LocalEvent<P> {
    /// Records this event of the process `who`, at time 0.
    pub fn record(&self, who: Process, observations: &mut P::Observations) {
        match self {
            Self::Input(input) => observations.observe(who, 0, Observation::Input(input)),
            Self::Output(output) => observations.observe(who, 0, Observation::Output(output)),
            Self::Crashed => observations.crashed(who, 0),
            Self::Restarted => observations.restarted(who, 0),
        }
    }

    /// Returns the output, if the event is one.
    pub fn output(&self) -> Option<&P::Output> {
        if let Self::Output(output) = self { Some(output) } else { None }
    }
}

/// Events of one process, in their order.
pub type History<P> = Vec<LocalEvent<P>>;

/// Returns the facts of one step of a process, from its summary and the events of that step.
///
/// The *summary* is what the function keeps of the process's earlier events. It is empty at first.
/// A search has a state for each summary, so it should be short.
pub type FactsOf<P> = fn(&mut History<P>, &[LocalEvent<P>]) -> Vec<History<P>>;

type SharedFactsOf<P> = dyn Fn(&mut History<P>, &[LocalEvent<P>]) -> Vec<History<P>> + Send + Sync;

/// Which facts the monitor must see together to find a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Witnesses {
    /// One alone. No process counts as crashed.
    One,
    /// One or two, in either order. If both are of one process, it restarts between them. No
    /// process counts as crashed.
    Two,
    /// All of them, in any order. No process counts as crashed.
    All,
    /// One, after the inputs so far, and with the processes that are down. An input that is given
    /// again after a crash counts once.
    OneWithInputs,
    /// The same, but such an input counts again. It is then monotone only without restarts.
    OneWithCountedInputs,
    /// All of them, with the inputs and the crashes of [`Witnesses::OneWithInputs`].
    AllWithInputs,
}

impl Witnesses {
    /// Returns true if the monitor also needs the inputs, and the processes that are down.
    pub fn has_inputs(self) -> bool {
        !matches!(self, Self::One | Self::Two | Self::All)
    }
}

/// The declaration that a requirement is monotone.
#[derive(Clone)]
pub struct Monotone<P: Problem> {
    /// Which facts show a violation.
    pub witnesses: Witnesses,
    /// See [`FactsOf`].
    pub facts_of: Arc<SharedFactsOf<P>>,
}

impl<P: Problem> Debug for Monotone<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Monotone({:?})", self.witnesses)
    }
}

/// Returns one fact for each output of a step: a history that has only that output. The first
/// argument, in which such a function can remember earlier steps, is not used.
pub fn each_output<P: Problem>(_: &mut History<P>, step: &[LocalEvent<P>]) -> Vec<History<P>> {
    outputs_where(step, |_| true)
}

/// Returns a fact for each output of a step that `is_read`.
pub fn outputs_where<P: Problem>(
    step: &[LocalEvent<P>],
    is_read: fn(&P::Output) -> bool,
) -> Vec<History<P>> {
    let read = step.iter().filter(|event| event.output().is_some_and(is_read));
    read.map(|event| vec![event.clone()]).collect()
}
