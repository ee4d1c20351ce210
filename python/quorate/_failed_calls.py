"""Calls of services that fail with an error of their connection.

`failed_calls.rs` lets a call fail if the parameter `calls_fail` is 1. Only a class whose code has a
handler for such an error gets that parameter, and a check tests whether its proof needs it to be 0.
"""

from __future__ import annotations

import ast
import types
from collections.abc import Iterable, Iterator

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
    """Returns true if some functions, or the code around them, can catch a call that fails."""
    first_lines: dict[str, set[int]] = {}
    for function in functions:
        code = function.__code__
        first_lines.setdefault(code.co_filename, set()).add(code.co_firstlineno)

    for file, lines in sorted(first_lines.items()):
        # A file without source gets no proof, so it needs no test of an assumption.
        source = sources.of_file(file)
        if source and _has_handler(list(_used_nodes(source.tree, lines))):
            return True
    return False


def _used_nodes(tree: ast.AST, first_lines: set[int]) -> Iterator[ast.AST]:
    """Yields all nodes but those of functions that neither are used nor enclose one that is."""
    pending = [tree]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            first = min([node.lineno, *(decorator.lineno for decorator in node.decorator_list)])
            if first in first_lines:
                yield from ast.walk(node)
                continue
            if first_lines.isdisjoint(range(first, (node.end_lineno or first) + 1)):
                continue
        yield node
        pending.extend(ast.iter_child_nodes(node))


def _has_handler(nodes: list[ast.AST]) -> bool:
    # A class of exceptions catches nothing where it is only raised, extended or named as a type.
    harmless: list[ast.AST | None] = []
    for node in nodes:
        match node:
            case ast.Raise(ast.Call(raised) | raised):
                harmless.append(raised)
            case ast.ClassDef(bases=bases):
                harmless += bases
            case ast.arg(annotation=annotation) | ast.AnnAssign(annotation=annotation):
                harmless += ast.walk(annotation) if annotation else ()

    skipped = set(map(id, harmless))
    return any(_can_catch(node) for node in nodes if id(node) not in skipped)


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
            plain = [decorator for decorator in decorators if not isinstance(decorator, ast.Call)]
            return any(last_name(decorator) in _RETRIES for decorator in plain)
    return False
