//! A problem without requirements, for protocols that are checked only against their own
//! invariants.

use core::marker::PhantomData;

use quorate_kernel::{
    Data, Group, Observation, Observations, Problem, Process, Reflect, Renamed, Requirement, Value,
};

/// A problem with inputs `I` and outputs `O` and no requirements. It observes nothing, so it does
/// not enlarge the state space.
#[derive(Clone, Data)]
pub struct Unspecified<I = Value, O = Value>(PhantomData<fn(I, O)>);

impl<I: Data + Ord + Reflect + Renamed, O: Data + Ord + Reflect + Renamed> Problem
    for Unspecified<I, O>
{
    const NAME: &'static str = "unspecified";
    type Input = I;
    type Output = O;
    type Observations = Self;

    const WATCHES_CRASHES: bool = false;

    fn requirements() -> &'static [Requirement<Self>] {
        &[]
    }
}

impl<I: Data + Ord + Reflect + Renamed, O: Data + Ord + Reflect + Renamed> Observations<Self>
    for Unspecified<I, O>
{
    fn open(_: Group) -> Self {
        Self(PhantomData)
    }

    fn observe(&mut self, _: Process, _: u64, _: Observation<'_, Self>) {}
}
