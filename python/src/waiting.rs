//! Describes where the handlers of a process wait, for the page that steps through a run.

use quorate::kernel::{Style, Term, Value};

use crate::steps::StepTable;
use crate::tree::Tree;

/// The attribute with the stack of each task, as in `_execution/compiled/tasks.py`. A frame of such
/// a stack has the name of its program, its place, and the variables that may still be read.
pub(crate) const FRAMES: &str = "(frames)";

/// The attribute with the name of the history of a replayed process, as in
/// `_execution/replay/states.py`.
pub(crate) const HISTORY: &str = "(history)";

/// What the names of the compiler's own variables begin with, as in `_coroutines/control_flow.py`.
const PREFIX: &str = "_quorate_";

/// Returns the line of code at which each frame waits, with the frame's variables below it. The
/// text is empty if no handler waits in the volatile attributes `state`.
pub(crate) fn waiting_lines(table: &StepTable, state: &Tree) -> String {
    if let Some(history) = state.attribute(HISTORY) {
        return table.waiting_tasks(history.text());
    }

    let mut lines = Vec::new();
    for [_, stack] in state.attribute(FRAMES).map_or(&[][..], Tree::entries) {
        for frame in stack.children() {
            let [program, place, variables] = frame.children() else { continue };
            lines.push(table.waiting_line(program.text(), place.number().unwrap_or_default()));

            let assignments = Vec::from_iter(variables.entries().iter().filter_map(assignment));
            if !assignments.is_empty() {
                lines.push(format!("    {}", assignments.join(", ")));
            }
        }
    }
    lines.join("\n")
}

/// Returns `name = value` for a variable of the user, other than `self`.
fn assignment([name, value]: &[Tree; 2]) -> Option<String> {
    let shown = |tree: &Tree| Term::shown(tree).text(Style::Short, &Value::marked);
    let name = name.text();
    if name.starts_with(PREFIX) {
        return None;
    }

    // An alias is stored as a `Reference` of `_coroutines/aliases.py`: a root, and the path from
    // there.
    let (Some(root), Some(path)) = (value.field("root"), value.field("path")) else {
        return Some(format!("{name} = {}", shown(value)));
    };
    let mut target = match root.children() {
        [_, _, variable] => variable.text().to_owned(),
        _ if path.children().is_empty() => return None,
        _ => "self".to_owned(),
    };
    for key in path.children() {
        target += &match key {
            Tree::Text(attribute) => format!(".{attribute}"),
            index => format!("[{}]", shown(index)),
        };
    }
    Some(format!("{name} is {target}"))
}
