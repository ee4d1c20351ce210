"""Finds the variables that get a random value or a time while their module is imported.

Each real process imports a module for itself, so `WORKER_ID = uuid.uuid4()` differs between them.
A check imports it once, with the real clock, and all its processes would share the result.

The import is over when a check begins, so only its source can tell. A value that evidently comes
from a draw is refused. If an import can merely reach a draw, the verdict states an assumption.
"""

from __future__ import annotations

import ast
import dataclasses
import datetime
import functools
import gc
import importlib.util
import linecache
import os
import random
import sys
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from ._errors import TEST_TOOLS, Place, ProtocolError

_CLOCKS = ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")
_IDS = ("uuid1", "uuid4", "uuid6", "uuid7")

#: The modules that draw only by the functions that this one knows.
_KNOWN_MODULES = frozenset([*sys.stdlib_module_names, __package__, *TEST_TOOLS, "None"])

_WRAPPERS = (types.MethodType, staticmethod, classmethod, functools._lru_cache_wrapper)

_Function = ast.FunctionDef | ast.AsyncFunctionDef

#: Tells by the name of a module whether it is the user's.
_IsOwn = Callable[[str], bool]


class Drawn(NamedTuple):
    """A call at import whose result a variable keeps."""

    variable: str
    place: Place
    is_time: bool
    #: Whether it is a generator with a seed.
    is_generator: bool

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


def drawn_at_import(module: types.ModuleType, is_own: _IsOwn) -> dict[str, Drawn]:
    """Returns the globals, class attributes and default arguments that a module draws.

    The key of a class attribute is its qualified name, such as "Config.port".
    """
    scope = _Scope(vars(module), is_own, callers=())
    scope.run(_statements(str(module.__file__)))
    return scope.drawn


class _Scope:
    """Follows drawn values through the assignments of a module, or of a helper that it calls."""

    def __init__(self, variables: dict[str, Any], is_own: _IsOwn, callers: tuple[Any, ...]) -> None:
        self._variables = variables
        self._is_own = is_own
        #: The helpers that are being followed. One that calls itself is not followed again.
        self._callers = callers
        self.drawn: dict[str, Drawn] = {}
        #: A draw that the helper returns.
        self.result: Drawn | None = None

    def run(self, nodes: Iterable[ast.AST], prefix: str = "") -> None:
        """Notes what some statements assign. In a class, `prefix` is its name and a dot."""
        for node in nodes:
            if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    self._assign(target, node.value, prefix)
            elif isinstance(node, _Function):
                for default in _defaults(node):
                    self._assign(ast.Name(node.name), default, prefix)
            elif isinstance(node, ast.ClassDef):
                self.run(node.body, f"{prefix}{node.name}.")
            elif isinstance(node, ast.Return) and node.value:
                self.result = self.result or self._draw_in(node.value, prefix)
            elif not isinstance(node, ast.expr):
                self.run(_children(node, self._variables), prefix)

    def _assign(self, target: ast.expr, value: ast.expr, prefix: str) -> None:
        if isinstance(target, ast.Tuple):
            values = [value] * len(target.elts)
            if isinstance(value, ast.Tuple) and len(value.elts) == len(target.elts):
                values = value.elts
            for part, value_of_part in zip(target.elts, values, strict=True):
                self._assign(part, value_of_part, prefix)

        elif isinstance(target, ast.Name):
            drawn = self._draw_in(value, prefix)
            if drawn:
                name = drawn.variable or target.id
                self.drawn[prefix + target.id] = drawn._replace(variable=name)

    def _draw_in(self, expression: ast.expr, prefix: str) -> Drawn | None:
        """Returns a draw that an expression uses. It has no name if no variable has kept it yet."""
        file = str(self._variables.get("__file__"))
        for node in _evaluated(expression, self._variables):
            if isinstance(node, ast.Name | ast.Attribute):
                name = ast.unparse(node)
                drawn = self.drawn.get(prefix + name) or self.drawn.get(name)
                # What the import itself takes from a generator with a seed is a constant.
                if drawn and (node is expression or not drawn.is_generator):
                    return drawn

            elif isinstance(node, ast.Call):
                function = _value_of(node.func, self._variables)
                # A check cannot see a seed that was given before it began, so it would vary the
                # later results.
                is_generator = function is random.Random and bool(node.args) and node is expression
                if is_generator or _is_clock(function) or _is_chance(function):
                    return Drawn("", (file, node.lineno), _is_clock(function), is_generator)

                drawn = self._result_of(function)
                if drawn and (node is expression or not drawn.is_generator):
                    return drawn._replace(variable="", place=(file, node.lineno))
        return None

    def _result_of(self, function: Any) -> Drawn | None:
        """Returns a draw that a function of the user returns."""
        function = _unwrapped(function)
        is_helper = type(function) is types.FunctionType and self._is_own(str(function.__module__))
        if not is_helper or function in self._callers:
            return None

        code = function.__code__
        scope = _Scope(function.__globals__, self._is_own, (*self._callers, function))
        scope.run(_bodies(_source(code.co_filename)).get(code.co_firstlineno, []))
        return scope.result


def modules_that_may_draw(names: Iterable[str], is_own: _IsOwn) -> list[str]:
    """Returns those of the user's modules whose import can reach a clock, chance or a package.

    It examines the modules with some names, and all of the user's modules that those import.
    """
    found = []
    pending = sorted(set(names))
    for name in pending:
        module = sys.modules.get(name)
        if module is None or not getattr(module, "__file__", None) or not is_own(name):
            continue

        called = []
        for statement in _statements(str(module.__file__)):
            for node in _evaluated(statement, vars(module)):
                if isinstance(node, ast.Call):
                    # Of `settings.load()`, only the object may be known.
                    owner = getattr(node.func, "value", node.func)
                    called.append(_value_of(node.func, vars(module)))
                    if called[-1] is None:
                        called.append(_value_of(owner, vars(module)))
                pending += [other for other in _imported(node, module) if other not in pending]
        if _can_reach_draw(called, is_own):
            found.append(os.path.basename(str(module.__file__)))
    return found


def _imported(node: ast.AST, module: types.ModuleType) -> list[str]:
    """Returns the names of the modules that a node may import."""
    if isinstance(node, ast.Import):
        return [alias.name for alias in node.names]
    if isinstance(node, ast.ImportFrom) and (module.__package__ or not node.level):
        relative = "." * node.level + (node.module or "")
        base = importlib.util.resolve_name(relative, module.__package__)
        return [base, *(f"{base}.{alias.name}" for alias in node.names)]
    return []


def _can_reach_draw(things: list[Any], is_own: _IsOwn) -> bool:
    """Returns true if some functions and classes lead to a clock, to chance or to a package."""
    seen: set[int] = set()
    for thing in things:
        # `isinstance` would run code of the object, which may be a proxy.
        cls = type(thing)
        if id(thing) in seen:
            continue
        seen.add(id(thing))

        if cls is dataclasses.Field:
            things.append(thing.default_factory)
        elif cls is functools.partial:
            things += [thing.func, *thing.args, *thing.keywords.values()]
        elif cls is types.MethodType:
            things += [thing.__func__, thing.__self__]
        elif cls in _WRAPPERS:
            things.append(_unwrapped(thing))
        elif not issubclass(cls, type | types.FunctionType | types.BuiltinFunctionType):
            things.append(thing.real if _is_stand_in(thing) else cls)
        elif _is_clock(thing) or _is_chance(thing) or thing in (random.Random, random.SystemRandom):
            return True
        elif str(thing.__module__).partition(".")[0] in _KNOWN_MODULES:
            continue
        elif not is_own(thing.__module__):
            return True
        elif issubclass(cls, type):
            fields = getattr(thing, "__dataclass_fields__", {})
            things += [*thing.__bases__, *vars(thing).values(), *fields.values()]
        elif cls is types.FunctionType:
            things += _named_by(thing)
    return False


def _named_by(function: types.FunctionType) -> list[Any]:
    """Returns the outer variables of a function, and all that its names may mean."""
    codes = [function.__code__]
    for code in codes:
        codes += [constant for constant in code.co_consts if type(constant) is types.CodeType]
    names = {name for code in codes for name in code.co_names}

    # A function may import a module for itself.
    things = [function.__globals__.get(name, sys.modules.get(name)) for name in names]
    for cell in function.__closure__ or ():
        things += gc.get_referents(cell)

    owners: list[Any] = []
    for thing in things:
        if issubclass(type(thing), types.ModuleType | type) and thing not in owners:
            owners.append(thing)
            things += [getattr(thing, name) for name in names if name in vars(thing)]
    return things


def _unwrapped(function: Any) -> Any:
    """Returns the function within a method or a cache."""
    while type(function) in _WRAPPERS:
        is_method = type(function) is types.MethodType
        function = function.__func__ if is_method else function.__wrapped__
    return function


def _source(file: str) -> str:
    return "".join(linecache.getlines(file))


def _statements(file: str) -> list[ast.stmt]:
    return _parsed(_source(file)).body


@functools.lru_cache(maxsize=64)
def _parsed(source: str) -> ast.Module:
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):
        return ast.Module([], [])


@functools.lru_cache(maxsize=64)
def _bodies(source: str) -> dict[int, list[ast.stmt]]:
    """Returns the body of each plain function by its first line, which may be a decorator's."""
    bodies = {}
    for node in ast.walk(_parsed(source)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            bodies[first.lineno] = node.body
    return bodies


def _defaults(function: _Function | ast.Lambda) -> list[ast.expr]:
    return [default for default in (*function.args.defaults, *function.args.kw_defaults) if default]


def _children(node: ast.AST, variables: dict[str, Any]) -> Iterable[ast.AST]:
    """Returns the parts of a node that may run with it, in a module with some globals."""
    if isinstance(node, _Function | ast.Lambda):
        return _defaults(node)
    if isinstance(node, ast.If) and ast.unparse(node.test) == "__name__ == '__main__'":
        return node.body if variables.get("__name__") == "__main__" else node.orelse
    return ast.iter_child_nodes(node)


def _evaluated(node: ast.AST, variables: dict[str, Any]) -> Iterator[ast.AST]:
    """Yields a node and all that may run with it."""
    yield node
    for child in _children(node, variables):
        yield from _evaluated(child, variables)


def _value_of(node: ast.expr, variables: dict[str, Any]) -> Any:
    """Returns the object that a name such as `uuid.uuid4` means, or `None`."""
    if isinstance(node, ast.Name):
        return variables.get(node.id)
    if isinstance(node, ast.Attribute):
        owner = _value_of(node.value, variables)
        if isinstance(owner, types.ModuleType | type):
            return getattr(owner, node.attr, None)
    return None


def _is_stand_in(function: Any) -> bool:
    return type(function).__module__ == f"{__package__}._virtual"


def _origin(function: Any) -> tuple[Any, Any]:
    """Returns the module and the name of a function. Its stand-in gives the same."""
    if _is_stand_in(function):
        function = function.real
    return getattr(function, "__module__", None), getattr(function, "__name__", None)


def _is_clock(function: Any) -> bool:
    module, name = _origin(function)
    if getattr(function, "__self__", None) in (datetime.datetime, datetime.date):
        return name in ("now", "utcnow", "today")
    return module == "time" and name in _CLOCKS


def _is_chance(function: Any) -> bool:
    if isinstance(getattr(function, "__self__", None), random.Random):
        return True

    module, name = _origin(function)
    if module == os.name:
        return name in ("urandom", "getpid")
    return (module == "uuid" and name in _IDS) or (module == "secrets" and name != "SystemRandom")
