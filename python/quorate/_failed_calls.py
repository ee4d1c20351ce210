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

#: Code that names one of these can catch such an error, wherever the name stands: in an `except`,
#: in `contextlib.suppress`, or in a tuple of the errors after which it tries again.
_NAMES = {
    *("ConnectionError", "ConnectionRefusedError", "ConnectionResetError"),
    *("OSError", "IOError", "EnvironmentError"),
    *("Exception", "BaseException", "ExceptionGroup", "BaseExceptionGroup"),
    "RedisError",
}

#: The retries of tenacity, which follow every exception unless they have the keyword `retry`.
_RETRIES = {"retry", "AsyncRetrying"}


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
        if source and _has_handler(source.tree):
            return True
    return False


def _has_handler(tree: ast.AST) -> bool:
    # A class of exceptions catches nothing where it is only raised, extended or named as a type.
    harmless: list[ast.AST | None] = []
    for node in ast.walk(tree):
        match node:
            case ast.Raise(ast.Call(raised) | raised):
                harmless.append(raised)
            case ast.ClassDef(bases=bases):
                harmless += bases
            case ast.arg(annotation=annotation) | ast.AnnAssign(annotation=annotation):
                harmless += ast.walk(annotation) if annotation else ()

    skipped = set(map(id, harmless))
    return any(_can_catch(node) for node in ast.walk(tree) if id(node) not in skipped)


def _can_catch(node: ast.AST) -> bool:
    match node:
        case ast.Attribute(ast.Name("socket" | "os" | "select"), "error"):
            return True
        case ast.Name(name) | ast.Attribute(attr=name) | ast.alias(name):
            return name in _NAMES
        case ast.ExceptHandler(None) | ast.Call(ast.Attribute(attr="exception"), []):
            return True
        case ast.keyword("return_exceptions", value):
            return not (isinstance(value, ast.Constant) and not value.value)
        case ast.Call(keywords=keywords) if last_name(node) in _RETRIES:
            return all(keyword.arg != "retry" for keyword in keywords)
        case ast.AsyncFunctionDef(decorator_list=decorators):
            plain = [it for it in decorators if not isinstance(it, ast.Call)]
            return any(last_name(decorator) in _RETRIES for decorator in plain)
    return False
