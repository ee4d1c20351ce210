//! Coverage: what the runs of an engine have exercised (decision 0063).
//!
//! The type-erased protocol reports to a [`Coverage`], so every engine measures it in the same way.

use core::any::Any;
use core::fmt::Debug;

use crate::DataType;

/// Something that a step or a predicate has exercised.
#[derive(Clone, Copy, Debug)]
pub enum CoveragePoint<'a> {
    /// A process on a network has booted. Its timers and actions have this type.
    Boot(DataType),
    /// A step has changed the state or the stable storage of its process.
    StateChange,
    /// A process has sent a message to another.
    Message,
    /// A process has sent a message to itself.
    SelfMessage,
    /// A process has asked its context for a new ballot or epoch.
    NewBallot,
    /// A process has made an output.
    Output,
    /// A process has made an output that [is a response](crate::Problem::is_response).
    Response,
    /// This timer was set, or this action has become enabled. It is an
    /// [`AnyData`](crate::any::AnyData).
    TimerSet(&'a dyn Any),
    /// This timer has fired, or this action was taken.
    TimerFired(&'a dyn Any),
    /// The property with this index was evaluated to a [`Truth`](crate::any::Truth) that says
    /// something: it was asked of a process that is there, and a leads-to had its trigger.
    Property(usize),
    /// An interpreter has run these points of a protocol's code. Bit k of the words stands for
    /// point k.
    Code(&'a [u64]),
}

/// Collects the coverage of one job. Several threads may report to it at once.
pub trait Coverage: Debug + Send + Sync {
    /// Notes that a point was exercised.
    fn record(&self, point: CoveragePoint<'_>);

    /// Returns true once [`CoveragePoint::StateChange`] is recorded. From then on, no state needs
    /// to be copied for a comparison.
    fn has_state_change(&self) -> bool;
}
