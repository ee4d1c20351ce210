//! The picture of operations that no order explains.

use quorate_diagram::{Interval, intervals_svg};
use quorate_history::Operation;

/// The read that cannot be explained: the last one; if there is none, the last operation.
fn blamed<'o>(operations: &[&'o Operation]) -> Option<&'o Operation> {
    let read = operations.iter().rfind(|one| one.call.is_read());
    read.or(operations.last()).copied()
}

/// Draws operations that no order explains, with what is written at their ends.
pub(crate) fn picture(
    heading: &str,
    because: &str,
    operations: &[&Operation],
    broke: Option<&Operation>,
    when: &dyn Fn(u32) -> String,
) -> Option<String> {
    let is_shown = |broke: &&Operation| operations.iter().any(|one| std::ptr::eq(*one, *broke));
    let worst = broke.filter(is_shown).or_else(|| blamed(operations))?;
    let interval = |one: &&Operation| Interval {
        client: one.process.to_string(),
        label: one.call.to_string(),
        begins: (one.invoked.into(), when(one.invoked)),
        ends: one.returned.map(|at| (at.into(), when(at))),
        blamed: std::ptr::eq(*one, worst),
    };
    let all: Vec<Interval> = operations.iter().map(interval).collect();
    Some(intervals_svg(heading, because, &all))
}
