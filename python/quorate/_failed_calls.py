"""Calls of services that fail with an error of their connection.

`failed_calls.rs` lets a call fail if the parameter `calls_fail` is 1. Only a class whose code has a
handler for such an error gets that parameter, and a check tests whether its proof needs it to be 0.
"""

from __future__ import annotations

import ast
import types
from collections.abc import Iterable

from ._source import Sources
from ._syntax import last_name

#: The text by which these errors are told from those that the user's code raises.
_TEXT = "the connection has failed"

#: The errors of a call that has not reached its service, and of one that may have.
REFUSED = ConnectionRefusedError(_TEXT)
RESET = ConnectionResetError(_TEXT)

#: Code that names one of these expects a call to fail, wherever the name stands: in an `except`, in
#: `contextlib.suppress`, or in a tuple of the errors after which it tries again.
_NAMES = {"ConnectionError", "ConnectionRefusedError", "ConnectionResetError", "OSError", "IOError"}

#: These catch such an error too, but they are also the bases of the user's own exceptions.
_BROAD_NAMES = {"Exception", "BaseException"}


def is_failed_call(error: BaseException) -> bool:
    """Returns true for the error with which a call has failed, or a client's translation of it.

    redis-py raises a `ConnectionError` of its own. An exception of any other kind may be a bug in
    the code that handles the failure, so its cause does not excuse it.
    """
    chain = [error]
    for link in chain:
        if isinstance(link, ConnectionError) and link.args == (_TEXT,):
            return True
        cause = link.__cause__ or link.__context__
        is_of_connection = any(base.__name__ == "ConnectionError" for base in type(link).__mro__)
        if is_of_connection and cause is not None and cause not in chain:
            chain.append(cause)
    return False


def handles_failed_calls(functions: Iterable[types.FunctionType], sources: Sources) -> bool:
    """Returns true if the files of some functions have a handler for a call that fails."""
    for file in sorted({function.__code__.co_filename for function in functions}):
        # A file without source gets no proof, so it needs no test of an assumption.
        source = sources.of_file(file)
        if source and any(map(_expects_failure, ast.walk(source.tree))):
            return True
    return False


def _expects_failure(node: ast.AST) -> bool:
    match node:
        case ast.Name(name) | ast.Attribute(attr=name):
            return name in _NAMES
        case ast.keyword("return_exceptions", value):
            return not (isinstance(value, ast.Constant) and not value.value)
        case ast.Try(body, handlers) if _waits(body):
            return any(_catches_all(handler.type) for handler in handlers)
        case ast.With(items, body) if _waits(body):
            calls = [item.context_expr for item in items if isinstance(item.context_expr, ast.Call)]
            caught = [name for call in calls if last_name(call) == "suppress" for name in call.args]
            return any(map(_catches_all, caught))
    return False


def _waits(statements: list[ast.stmt]) -> bool:
    nodes = (node for statement in statements for node in ast.walk(statement))
    return any(isinstance(node, ast.Await | ast.AsyncWith | ast.AsyncFor) for node in nodes)


def _catches_all(caught: ast.expr | None) -> bool:
    if caught is None:
        return True
    return any(isinstance(node, ast.Name) and node.id in _BROAD_NAMES for node in ast.walk(caught))
