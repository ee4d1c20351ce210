//! No problem in particular: for a protocol that is held only to invariants of its own.

use core::marker::PhantomData;

use quorate_kernel::{Data, Group, Ledger, Problem, Process, Renamed, Requirement, Seen, Value};

/// A problem with inputs `I` and outputs `O`, and without a requirement. Nothing of a run is
/// remembered, so that it adds no state to a search.
#[derive(Clone, Data)]
pub struct Unspecified<I = Value, O = Value>(PhantomData<fn(I, O)>);

impl<I: Data + Ord + Renamed, O: Data + Ord + Renamed> Problem for Unspecified<I, O> {
    const NAME: &'static str = "unspecified";
    type Input = I;
    type Output = O;
    type Ledger = Self;

    const WATCHES_CRASHES: bool = false;

    fn requirements() -> &'static [Requirement<Self>] {
        &[]
    }
}

impl<I: Data + Ord + Renamed, O: Data + Ord + Renamed> Ledger<Self> for Unspecified<I, O> {
    fn open(_: Group) -> Self {
        Self(PhantomData)
    }

    fn observe(&mut self, _: Process, _: u64, _: Seen<'_, Self>) {}
}
