"""Finds the variables that get a random value or a time while their module is imported.

Each real process imports a module for itself, so `WORKER_ID = uuid.uuid4()` differs between them.
A check imports it once, with the real clock, and all its processes would share the result.

The import is over when a check begins, so only its source can tell. A value that evidently comes
from a draw is refused. If an import can merely reach a draw, the verdict states an assumption.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import dataclasses
import datetime
import functools
import gc
import importlib.machinery
import importlib.util
import os
import random
import sys
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from quorate._analysis.graphs import Summaries
from quorate._analysis.source_gaps import Sources
from quorate._errors import ProtocolError
from quorate._source.files_and_cells import (
    Definition,
    MissingSource,
    Source,
    is_generated,
    source_of,
    sources_of_module,
    with_nested,
)
from quorate._source.places import PACKAGE, TEST_TOOLS, Place

_CLOCKS = ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")
_IDS = ("uuid1", "uuid4", "uuid6", "uuid7")

#: The modules that draw only by the functions that this one knows.
_KNOWN_MODULES = frozenset([*sys.stdlib_module_names, PACKAGE, *TEST_TOOLS, "None"])

_CALLABLES = (type, types.FunctionType, types.BuiltinFunctionType)
_WRAPPERS = (types.MethodType, staticmethod, classmethod, functools._lru_cache_wrapper)

#: The globals of a module or of a notebook.
_Variables = dict[str, Any]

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


class Imports:
    """What the imports of the user's code have drawn. A notebook counts as a module."""

    def __init__(
        self,
        classes: list[type],
        functions: list[types.FunctionType],
        is_own: _IsOwn,
        sources: Sources,
    ) -> None:
        self._classes = classes
        self._is_own = is_own
        self._sources = sources
        #: The draw that each helper returns, if it returns one.
        self._results: dict[types.FunctionType, Drawn | None] = {}

        # A module need not be in `sys.modules`, so the functions are asked for their globals.
        roots = [function.__globals__ for function in functions if not is_generated(function)]
        roots += self._modules(cls.__module__ for cls in classes)
        roots.sort(key=lambda variables: str(variables.get("__name__")))

        #: The modules of the code, and all of the user's modules that those import, by address.
        self._used: dict[int, _Variables] = {}
        for variables in roots:
            if id(variables) in self._used or not is_own(str(variables.get("__name__"))):
                continue
            self._used[id(variables)] = variables
            for node in _nodes_at_import(variables):
                roots += self._modules(_imported(node, variables))

    def _modules(self, names: Iterable[str]) -> list[_Variables]:
        """Returns the globals of those modules that are loaded, and are the user's."""
        modules = (sys.modules.get(name) for name in names if self._is_own(name))
        return [vars(module) for module in modules if isinstance(module, types.ModuleType)]

    def drawn_among(self, named: list[tuple[str, Any]]) -> list[Drawn]:
        """Returns the draws of the globals, class attributes and functions that code has named."""
        reached = {(name, id(value)) for name, value in named}
        classes = collections.defaultdict(list)
        for cls in self._classes:
            classes[cls.__module__].append(cls)

        # A variable may have come into the module of its reader by `from ... import`, or by a call.
        modules = {id(variables): variables for variables in self._modules(list(sys.modules))}
        drawn = []
        for variables in (modules | self._used).values():
            namespaces: list[tuple[str, Any]] = [("", variables)]
            for cls in classes[str(variables.get("__name__"))]:
                namespaces.append((f"{cls.__qualname__}.", vars(cls)))

            is_used = id(variables) in self._used
            names = set()
            for prefix, namespace in namespaces:
                for name, value in list(namespace.items()):
                    # If `import asyncio` counted, most files of a project would have to be parsed.
                    is_import = not is_used and type(value) is types.ModuleType
                    if (name, id(value)) in reached and not is_import:
                        names.add(prefix + name)
            if not names:
                continue

            # Any other module, such as the script that asks for the check, has only imported them.
            file = _file_of(variables)
            if file and is_used:
                self._sources.require_module(variables, file)
            drawn += [draw for name, draw in self._draws(variables).items() if name in names]
        return drawn

    def _draws(self, variables: _Variables) -> dict[str, Drawn]:
        """Returns the globals, class attributes and default arguments that a module draws.

        The key of a class attribute is its qualified name, such as "Config.port".
        """
        scope = _Scope(variables, self)
        for source in _sources_of(variables) or ():
            scope.run_part(source)
        return scope.drawn

    def result_of(self, function: object) -> Drawn | None:
        """Returns a draw that a function of the user returns."""
        function = _unwrapped(function)
        if type(function) is not types.FunctionType or not self._is_own(str(function.__module__)):
            return None

        if function not in self._results:
            # A helper that calls itself is not followed again.
            self._results[function] = None
            # If a helper without source can draw, `files_that_may_draw` sees that in its bytecode.
            with contextlib.suppress(MissingSource):
                definition = source_of(function.__code__).definition(function.__code__)
                scope = _Scope(function.__globals__, self)
                scope.run(definition.body if isinstance(definition, ast.FunctionDef) else [])
                self._results[function] = scope.result
        return self._results[function]

    def files_that_may_draw(self) -> list[str]:
        """Returns those of the modules whose import can reach a clock, chance or a package."""
        draws = _Draws(self._is_own)
        found = []
        for variables in self._used.values():
            called = []
            for node in _nodes_at_import(variables):
                if isinstance(node, ast.Call):
                    # Of `settings.load()`, only the object may be known.
                    owner = getattr(node.func, "value", node.func)
                    called.append(_value_of(node.func, variables))
                    if called[-1] is None:
                        called.append(_value_of(owner, variables))

            # An import that cannot be read may have done anything.
            if _sources_of(variables) is None or any(map(draws.can_be_reached_from, called)):
                unnamed = "the notebook" if "_ih" in variables else "the program"
                found.append(os.path.basename(variables.get("__file__") or unnamed))
        return found


def _file_of(variables: _Variables) -> str | None:
    """Returns the file that Python has run with some globals, unless it is an extension in C."""
    file = variables.get("__file__")
    extensions = tuple(importlib.machinery.EXTENSION_SUFFIXES)
    return file if isinstance(file, str) and not file.endswith(extensions) else None


def _sources_of(variables: _Variables) -> list[Source] | None:
    """Returns the file of a module or the cells of a notebook, or `None` if that is missing."""
    try:
        return sources_of_module(variables)
    except MissingSource:
        return None


def _nodes_at_import(variables: _Variables) -> Iterator[ast.AST]:
    """Yields all that may have run in the import of a module, as far as its source is known."""
    for source in _sources_of(variables) or ():
        yield from _evaluated(source.tree, variables)


class _Scope:
    """Follows drawn values through the assignments of a module, or of a helper that it calls."""

    def __init__(self, variables: _Variables, imports: Imports) -> None:
        self._variables = variables
        self._imports = imports
        self._file = ""
        #: The draws of earlier cells. A later cell replaces one if it assigns that variable.
        self._earlier: set[str] = set()
        self.drawn: dict[str, Drawn] = {}
        #: A draw that the helper returns.
        self.result: Drawn | None = None

    def run_part(self, source: Source) -> None:
        """Notes what a file assigns, or the next cell of a notebook."""
        self._file = source.file
        self._earlier = set(self.drawn)
        self.run(source.tree.body)

    def run(self, nodes: Iterable[ast.AST], prefix: str = "") -> None:
        """Notes what some statements assign. In a class, `prefix` is its name and a dot."""
        for node in nodes:
            if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    self._assign(target, node.value, prefix)
            elif isinstance(node, Definition):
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
            elif prefix + target.id in self._earlier:
                del self.drawn[prefix + target.id]
            self._earlier.discard(prefix + target.id)

    def _draw_in(self, expression: ast.expr, prefix: str) -> Drawn | None:
        """Returns a draw that an expression uses. It has no name if no variable has kept it yet."""
        file = self._file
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

                drawn = self._imports.result_of(function)
                if drawn and (node is expression or not drawn.is_generator):
                    return drawn._replace(variable="", place=(file, node.lineno))
        return None


def _imported(node: ast.AST, variables: _Variables) -> list[str]:
    """Returns the names of the modules that a node may import."""
    package = variables.get("__package__")
    if isinstance(node, ast.Import):
        return [alias.name for alias in node.names]
    if isinstance(node, ast.ImportFrom) and (package or not node.level):
        relative = "." * node.level + (node.module or "")
        base = importlib.util.resolve_name(relative, package)
        return [base, *(f"{base}.{alias.name}" for alias in node.names)]
    return []


class _Draws:
    """Tells which functions and classes lead to a clock, to chance or to a package."""

    def __init__(self, is_own: _IsOwn) -> None:
        self._is_own = is_own
        #: The objects by address. They are kept, so that no address is used again.
        self._things: dict[int, Any] = {}
        self._summaries = Summaries(self._successors, self._is_draw)

    def can_be_reached_from(self, thing: object) -> bool:
        """Returns true if a call of something may draw."""
        self._things[id(thing)] = thing
        return bool(self._summaries.of(id(thing)))

    def _is_draw(self, address: int) -> bool:
        thing = self._things[address]
        # `isinstance` would run code of the object, which may be a proxy.
        if not issubclass(type(thing), _CALLABLES):
            return False
        if _is_clock(thing) or _is_chance(thing) or thing in (random.Random, random.SystemRandom):
            return True
        return not _is_known(thing) and not self._is_own(str(thing.__module__))

    def _successors(self, address: int) -> list[int]:
        parts = [] if self._is_draw(address) else _parts_of(self._things[address])
        self._things.update((id(part), part) for part in parts)
        return list(map(id, parts))


def _is_known(thing: object) -> bool:
    return str(thing.__module__).partition(".")[0] in _KNOWN_MODULES


def _parts_of(thing: Any) -> list[Any]:
    """Returns all that a call of something may run, unless that is Python's own."""
    cls = type(thing)
    if cls is dataclasses.Field:
        return [thing.default_factory]
    if cls is functools.partial:
        return [thing.func, *thing.args, *thing.keywords.values()]
    if cls is types.MethodType:
        return [thing.__func__, thing.__self__]
    if cls in _WRAPPERS:
        return [_unwrapped(thing)]
    if not issubclass(cls, _CALLABLES):
        return [thing.real if _is_stand_in(thing) else cls]

    if _is_known(thing):
        return []
    if issubclass(cls, type):
        fields = getattr(thing, "__dataclass_fields__", {})
        return [*thing.__bases__, *vars(thing).values(), *fields.values()]
    return _named_by(thing) if cls is types.FunctionType else []


def _named_by(function: types.FunctionType) -> list[Any]:
    """Returns the outer variables of a function, and all that its names may mean."""
    names = {name for code in with_nested(function.__code__) for name in code.co_names}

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


def _defaults(function: Definition | ast.Lambda) -> list[ast.expr]:
    return [default for default in (*function.args.defaults, *function.args.kw_defaults) if default]


def _children(node: ast.AST, variables: _Variables) -> Iterable[ast.AST]:
    """Returns the parts of a node that may run with it, in a module with some globals."""
    if isinstance(node, Definition | ast.Lambda):
        return _defaults(node)
    if isinstance(node, ast.If) and ast.unparse(node.test) == "__name__ == '__main__'":
        return node.body if variables.get("__name__") == "__main__" else node.orelse
    return ast.iter_child_nodes(node)


def _evaluated(node: ast.AST, variables: _Variables) -> Iterator[ast.AST]:
    """Yields a node and all that may run with it."""
    yield node
    for child in _children(node, variables):
        yield from _evaluated(child, variables)


def _value_of(node: ast.expr, variables: _Variables) -> Any:
    """Returns the object that a name such as `uuid.uuid4` means, or `None`."""
    if isinstance(node, ast.Name):
        return variables.get(node.id)
    if isinstance(node, ast.Attribute):
        owner = _value_of(node.value, variables)
        if isinstance(owner, types.ModuleType | type):
            return getattr(owner, node.attr, None)
    return None


def _is_stand_in(function: object) -> bool:
    return type(function).__module__ == f"{PACKAGE}._virtual.worlds"


def _origin(function: Any) -> tuple[Any, Any]:
    """Returns the module and the name of a function. Its stand-in gives the same."""
    if _is_stand_in(function):
        function = function.real
    return getattr(function, "__module__", None), getattr(function, "__name__", None)


def _is_clock(function: object) -> bool:
    module, name = _origin(function)
    if getattr(function, "__self__", None) in (datetime.datetime, datetime.date):
        return name in ("now", "utcnow", "today")
    return module == "time" and name in _CLOCKS


def _is_chance(function: object) -> bool:
    if isinstance(getattr(function, "__self__", None), random.Random):
        return True

    module, name = _origin(function)
    if module == os.name:
        return name in ("urandom", "getpid")
    return (module == "uuid" and name in _IDS) or (module == "secrets" and name != "SystemRandom")
