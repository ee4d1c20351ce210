//! Draws the operations of a violation witness as an SVG timeline.

use quorate_diagram::{OperationInterval, intervals_svg};
use quorate_history::Operation;

/// Returns the operation to highlight in the diagram of a violation if the first failing operation
/// is unknown or not shown: the last read, or else the last operation.
fn default_highlight<'o>(operations: &[&'o Operation]) -> Option<&'o Operation> {
    let read = operations.iter().rfind(|one| one.call.is_read());
    read.or(operations.last()).copied()
}

/// Draws the operations of a consistency violation as an SVG timeline. `event_label` gives the
/// label for the start or end of an interval from its event index. Returns `None` if there are no
/// operations.
pub(crate) fn witness_svg(
    heading: &str,
    explanation: &str,
    operations: &[&Operation],
    first_failure: Option<&Operation>,
    event_label: &dyn Fn(u32) -> String,
) -> Option<String> {
    let is_shown = |first_failure: &&Operation| {
        operations.iter().any(|one| std::ptr::eq(*one, *first_failure))
    };
    let highlighted = first_failure.filter(is_shown).or_else(|| default_highlight(operations))?;
    let interval = |one: &&Operation| OperationInterval {
        client: one.process.to_string(),
        label: one.call.to_string(),
        invocation: (one.invoked.into(), event_label(one.invoked)),
        response: one.returned.map(|at| (at.into(), event_label(at))),
        is_violating: std::ptr::eq(*one, highlighted),
    };
    let all: Vec<OperationInterval> = operations.iter().map(interval).collect();
    Some(intervals_svg(heading, explanation, &all))
}
