//! Lets a call of a service fail with an error of its connection (`_analysis/failed_calls.py`).
//!
//! The error comes from the service, like any reply. So it means the same to a caller
//! whether that is compiled or replayed. The decision is random, so that a caller which tries again
//! succeeds in the end.

use quorate::kernel::{Context, Process};

use crate::problems::PythonProblem;
use crate::state::Attributes;
use crate::tree::Tree;

/// Stands before the method in the message by which a connection breaks. No method has such a name.
const BREAKS: &str = "connection breaks during ";

/// Returns the number and the method of a call, if the message is a `Request` of
/// `_api/remote_calls.py` that can fail. One without a number wants no reply, so its caller cannot
/// see it fail.
fn call_of<'t, Q: PythonProblem>(
    message: &'t Tree,
    cx: &Context<'_, Attributes<Q>>,
) -> Option<(&'t Tree, &'t str)> {
    if !cx.config.0.fails_calls {
        return None;
    }
    let [Tree::Class(class), content] = message.children() else { return None };
    let [number, method, _] = content.children() else { return None };
    let is_request = class.key.split('#').next() == Some("(request)");
    (is_request && *number != Tree::None).then(|| (number, method.text()))
}

/// Returns a request or a reply like `template`, with another number and method.
fn with_call(template: &Tree, number: &Tree, method: &str) -> Tree {
    let [class, content] = template.children() else { unreachable!("it is an object") };
    let mut fields = vec![number.clone(), Tree::Text(method.into())];
    fields.extend_from_slice(&content.children()[2..]);

    let kind = |tree: &Tree| tree.kind().expect("it has children");
    Tree::node(kind(template), vec![class.clone(), Tree::node(kind(content), fields)])
}

/// Decides whether the connection breaks while a request that has just been sent is under way.
///
/// The break travels beside the request, and the service answers it with a reset. So the caller may
/// get that error before the service runs the request, or afterwards in place of the reply.
pub(crate) fn may_reset<Q: PythonProblem>(
    service: Process,
    message: &Tree,
    cx: &mut Context<'_, Attributes<Q>>,
) {
    if let Some((number, method)) = call_of(message, cx)
        && cx.choose(2) == 1
    {
        cx.send(service, with_call(message, number, &format!("{BREAKS}{method}")));
    }
}

/// Decides whether a request fails without being run, and if so tells the caller.
pub(crate) fn fails_unserved<Q: PythonProblem>(
    caller: Process,
    message: &Tree,
    cx: &mut Context<'_, Attributes<Q>>,
) -> bool {
    let Some((number, method)) = call_of(message, cx) else { return false };
    let [refused, reset] = &cx.config.0.declaration.failed_replies[..] else {
        unreachable!("a class with this parameter has both replies");
    };

    let (failure, method) = match method.strip_prefix(BREAKS) {
        Some(method) => (reset, method),
        None => match cx.choose(3) {
            0 => return false,
            1 => (refused, method),
            _ => (reset, method),
        },
    };
    cx.send(caller, with_call(&failure.get().0, number, method));
    true
}
