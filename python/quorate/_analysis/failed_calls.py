"""Calls of services that fail with an error of their connection.

`failed_calls.rs` lets a call fail if the parameter `calls_fail` is 1. If the code of a class reacts
to such an error, a check tests whether its proof needs that to be 0. Otherwise the proof only lists
the assumption.
"""

from __future__ import annotations

import ast
import enum
import types
from collections.abc import Iterator

from quorate._analysis.inspection import Inspection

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

#: Like `finally`, these let other code go on after a call has failed.
_CLEANING_UP = {"ExitStack", "AsyncExitStack", "Lock", "Semaphore", "Condition"}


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


class Reaction(enum.Enum):
    """What code does about a call that fails."""

    #: The error ends its task, and nothing else seems to notice.
    NONE = enum.auto()
    #: No handler names the error, but some code goes on after it. That may harm safety.
    GOES_ON = enum.auto()
    #: A handler can catch the error, so progress is expected too.
    CATCHES = enum.auto()


def reaction_to_failed_calls(inspection: Inspection, runs_clients: bool) -> Reaction:
    """Returns the strongest reaction that the code which handlers can reach seems to have.

    It `runs_clients` if the code of a package may make a call.
    """
    first_lines: dict[str, set[int]] = {}
    for function in inspection.functions:
        code = function.__code__
        first_lines.setdefault(code.co_filename, set()).add(code.co_firstlineno)

    nodes: list[ast.AST] = []
    for file, lines in sorted(first_lines.items()):
        # A file without source gets no proof, so it needs no test of an assumption.
        if source := inspection.sources.of_file(file):
            nodes += _used_nodes(source.tree, lines)

    has_other_name = any(_is_other_name_of_error(name, value) for name, value in inspection.named)
    has_retries = any(_is_of_tenacity(value) for _, value in inspection.named)
    if has_other_name or has_retries or _has_handler(nodes):
        return Reaction.CATCHES
    # The code of packages is not read, and clients such as redis-py try again by default.
    if runs_clients or any(map(_goes_on, nodes)):
        return Reaction.GOES_ON
    return Reaction.NONE


def _is_other_name_of_error(name: str, value: object) -> bool:
    """Returns true for a variable such as `TRANSIENT`, which may come from an unread file."""
    if isinstance(value, tuple | list | set | frozenset):
        return any(_is_other_name_of_error("", member) for member in value)
    is_class = isinstance(value, type) and value.__name__ != name
    return is_class and any(value in type(error).__mro__[:-1] for error in (REFUSED, RESET))


def _is_of_tenacity(value: object) -> bool:
    """Returns true for a class of that package, and for a function with one of its decorators."""
    if isinstance(value, types.FunctionType):
        module = value.__globals__.get("__name__")
    else:
        module = value.__module__ if isinstance(value, type) else None
    return str(module).partition(".")[0] == "tenacity"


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

        case ast.FunctionDef("__exit__") | ast.AsyncFunctionDef("__aexit__"):
            return _heeds_exception(node)
    return False


def _goes_on(node: ast.AST) -> bool:
    match node:
        case ast.Try(finalbody=[_, *_]) | ast.Attribute(ast.Name("asyncio"), "wait"):
            return True
        case ast.Name(name) | ast.Attribute(attr=name) | ast.alias(name):
            return name in _CLEANING_UP
    return False


def _heeds_exception(method: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    """Returns true if an `__exit__` reads its exception, or may suppress that."""
    parameters = [part.arg for part in ast.walk(method.args) if isinstance(part, ast.arg)][1:]
    for node in ast.walk(method):
        match node:
            case ast.Name(name) if name in parameters:
                return True
            case ast.Return(ast.Constant(False | None) | None):
                continue
            case ast.Return():
                return True
    return False
