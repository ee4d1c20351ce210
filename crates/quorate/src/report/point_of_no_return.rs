//! The point of no return of a violating run: the last fault event before which the violation could
//! still be avoided.

/// The decisive event of a violating run: with only the faults before it, the run would have no
/// violation.
#[derive(Clone, Debug)]
pub(crate) struct PointOfNoReturn {
    /// The index in the trace of the fault event after which the violation could no longer be
    /// avoided.
    pub(crate) event: u32,
    /// The sentence in the report that says after which event the violation became unavoidable.
    pub(crate) text: String,
}
