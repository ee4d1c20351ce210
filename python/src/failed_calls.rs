//! Lets a call of a service fail with an error of its connection (`_failed_calls.py`).
//!
//! The error travels like a reply, and the service decides on it. So it means the same to a caller
//! whether that is compiled or replayed. The decision is random, so that a caller which tries again
//! succeeds in the end.

use quorate::kernel::{Context, Process};

use crate::problems::PythonProblem;
use crate::state::Attributes;
use crate::tree::Tree;

/// Returns the fields of a `Request` or a `Reply` of `_tasks.py`, if the message has that class.
/// The first two are the number of the call and its method.
fn fields<'t>(message: &'t Tree, name: &str) -> Option<&'t [Tree]> {
    let [Tree::Class(class), content] = message.children() else { return None };
    (class.key.split('#').next() == Some(name)).then(|| content.children())
}

/// Returns a failed reply like `template`, for the call with these fields.
fn reply_to(call: &[Tree], template: &Tree) -> Tree {
    let [class, content] = template.children() else { unreachable!("a reply is an object") };
    let fields = call[..2].iter().chain(&content.children()[2..]).cloned().collect();
    let kind = |tree: &Tree| tree.kind().expect("it has children");
    Tree::node(kind(template), vec![class.clone(), Tree::node(kind(content), fields)])
}

/// Decides whether a request fails before its service runs it, and if so tells the caller.
pub(crate) fn fails_unserved<Q: PythonProblem>(
    caller: Process,
    message: &Tree,
    cx: &mut Context<'_, Attributes<Q>>,
) -> bool {
    let table = &cx.config.0;
    if !table.fails_calls {
        return false;
    }
    // A request without a number wants no reply, so its caller cannot see it fail.
    let Some(call) = fields(message, "(request)").filter(|call| call[0] != Tree::None) else {
        return false;
    };

    let failures = &table.declaration.failed_replies;
    let Some(way) = cx.choose(1 + failures.len() as u32).checked_sub(1) else { return false };
    cx.send(caller, reply_to(call, &failures[way as usize].get().0));
    true
}

/// Returns a message as it is sent. In place of a reply, its caller may get a reset connection.
pub(crate) fn as_sent<Q: PythonProblem>(
    message: &Tree,
    cx: &mut Context<'_, Attributes<Q>>,
) -> Tree {
    let table = &cx.config.0;
    if table.fails_calls
        && let Some(call) = fields(message, "(reply)")
        && cx.choose(2) == 1
    {
        let reset = table.declaration.failed_replies.last().expect("calls can fail");
        return reply_to(call, &reset.get().0);
    }
    message.clone()
}
