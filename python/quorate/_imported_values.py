"""Finds the variables that get a random value or a time while their module is imported.

Each real process imports a module for itself, so `WORKER_ID = uuid.uuid4()` differs between them.
A check imports it once, with the real clock, and all its processes would share the result.
"""

from __future__ import annotations

import ast
import datetime
import functools
import linecache
import os
import random
import types
from collections.abc import Iterator
from typing import Any, NamedTuple

from ._errors import Place, ProtocolError

_CLOCKS = ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")
_IDS = ("uuid1", "uuid4", "uuid6", "uuid7")


class Drawn(NamedTuple):
    """A call at import whose result a variable keeps."""

    variable: str
    place: Place
    is_time: bool

    def error(self) -> ProtocolError:
        """Returns the refusal of a class that reads the variable."""
        if self.is_time:
            fault = "reads the real clock, which has nothing to do with the clock of a process"
        else:
            fault = "is drawn once, so all processes of a check would share it, even after a crash"
        return ProtocolError(
            f"{self.variable} {fault}. Compute it in start, or in a function with "
            "@functools.cache, whose result is separate for each process. If all processes "
            "should have one value, write that value.",
            self.place,
        )


def drawn_at_import(module: types.ModuleType) -> dict[str, Drawn]:
    """Returns the globals, class attributes and default arguments that a module draws, by name."""
    file = str(module.__file__)
    drawn: dict[str, Drawn] = {}
    for name, expression in _assignments("".join(linecache.getlines(file))):
        for node in _evaluated(expression):
            if isinstance(node, ast.Name) and node.id in drawn:
                drawn[name] = drawn[node.id]
            if isinstance(node, ast.Call):
                function = _value_of(node.func, vars(module))
                if _is_clock(function) or _is_chance(function, has_arguments=bool(node.args)):
                    drawn[name] = Drawn(name, (file, node.lineno), _is_clock(function))
    return drawn


@functools.lru_cache(maxsize=64)
def _assignments(source: str) -> list[tuple[str, ast.expr]]:
    """Returns each name that an import assigns, with its expression, in the order of the lines."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):
        return []

    assignments = []
    for node in _evaluated(tree):
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
            for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                for part in target.elts if isinstance(target, ast.Tuple) else [target]:
                    if isinstance(part, ast.Name):
                        assignments.append((part.id, node.value))
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            defaults = filter(None, [*node.args.defaults, *node.args.kw_defaults])
            assignments += [(node.name, default) for default in defaults]
    return assignments


def _evaluated(node: ast.AST) -> Iterator[ast.AST]:
    """Yields a node and all within it, but for the bodies of functions."""
    yield node
    if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        for child in ast.iter_child_nodes(node):
            yield from _evaluated(child)


def _value_of(node: ast.expr, variables: dict[str, Any]) -> Any:
    """Returns the object that a name such as `uuid.uuid4` means, or `None`."""
    if isinstance(node, ast.Name):
        return variables.get(node.id)
    if isinstance(node, ast.Attribute):
        owner = _value_of(node.value, variables)
        if isinstance(owner, types.ModuleType | type):
            return getattr(owner, node.attr, None)
    return None


def _origin(function: Any) -> tuple[Any, Any]:
    """Returns the module and the name of a function. Its stand-in gives the same."""
    if type(function).__module__ == f"{__package__}._virtual":
        function = function.real
    return getattr(function, "__module__", None), getattr(function, "__name__", None)


def _is_clock(function: Any) -> bool:
    module, name = _origin(function)
    if getattr(function, "__self__", None) in (datetime.datetime, datetime.date):
        return name in ("now", "utcnow", "today")
    return module == "time" and name in _CLOCKS


def _is_chance(function: Any, has_arguments: bool) -> bool:
    # A check cannot see a seed that was given before it began, so it would vary the results.
    if function is random.Random:
        return has_arguments
    if isinstance(getattr(function, "__self__", None), random.Random):
        return True

    module, name = _origin(function)
    if module == os.name:
        return name in ("urandom", "getpid")
    return (module == "uuid" and name in _IDS) or (module == "secrets" and name != "SystemRandom")
