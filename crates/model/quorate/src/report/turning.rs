//! The point of no return of a run.

/// Where a run turns: with what happened before this event alone, it would end well.
#[derive(Clone, Debug)]
pub(crate) struct Turning {
    /// The index of the event in the trace.
    pub(crate) event: u32,
    /// What is said of it.
    pub(crate) text: String,
}
