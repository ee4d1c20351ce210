"""Finds the functions of the user that some function seems to call.

Calls are followed by name: a function that has the name `run` anywhere in its code seems to call
each method `run` of the user's classes. So the answers may include functions that are never called.

A name is a node of the graph, between the functions that use it and the methods that have it. If a
thousand methods `run` each call `run`, that makes two thousand edges, and not a million.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import inspect
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from quorate._analysis.graphs import Summaries
from quorate._analysis.inspection import Inspection, closure, defaults_of, local_imports, member_or
from quorate._source.files_and_cells import with_nested

#: The attributes by which decorators and descriptors lead to the functions that they call.
_WRAPPED = ("__wrapped__", "__func__", "fget", "fset", "func", "dispatcher", "registry")

#: The functions and attributes that find a member by a computed name.
_LOOKUPS = {"getattr", "attrgetter", "methodcaller", "getmembers", "globals", "vars", "__dict__"}

#: The name of a member of the user's classes or objects, or the address of an object.
_Node = str | int


def computes_names(function: types.FunctionType) -> bool:
    """Returns true if a function may look something up by a name that its code does not show."""
    return not _LOOKUPS.isdisjoint(names_in(function.__code__))


def names_in(code: types.CodeType) -> set[str]:
    """Returns the global names and the attributes in a function and in those nested in it."""
    return {name for nested in with_nested(code) for name in nested.co_names}


class Calls:
    """The graph of calls among the functions that the classes of some processes can reach."""

    def __init__(self, classes: list[type], inspection: Inspection) -> None:
        self._inspection = inspection
        #: The objects by address. They are kept, so that no address is used again.
        self._things: dict[int, Any] = {}
        self._edges: dict[_Node, list[_Node]] = {}

        #: The bases of the classes of the processes, by their names.
        self._bases: dict[str, list[type]] = collections.defaultdict(list)
        #: For the address of a method, each class of processes that has it, with the defining base.
        self._owners: dict[int, dict[type, type]] = collections.defaultdict(dict)
        for cls in classes:
            for base in cls.__mro__:
                self._bases[base.__name__].append(base)
                for member in vars(base).values():
                    self._owners[id(member)].setdefault(cls, base)

        # A process has only the member that is in effect, unless its code asks for a base's.
        self._members: dict[str, list[Any]] = collections.defaultdict(list)
        for cls in classes:
            for name in {name for base in cls.__mro__ for name in vars(base)}:
                self._members[name].append(inspect.getattr_static(cls, name))

        # Each of the user's other classes counts, and so do its bases and its metaclass. The
        # `sequential` specification is left out, because no handler calls it.
        left_out = {base for cls in classes for base in cls.__mro__}
        left_out.add(getattr(classes[0], "sequential", object))
        others = [cls for cls in inspection.classes if cls not in left_out]
        for base in {base for cls in others for base in (*cls.__mro__, *inspect.getmro(type(cls)))}:
            for name, member in vars(base).items():
                self._members[name].append(member)
        for name, value in (*inspection.fields, *inspection.module_members):
            self._members[name].append(value)

        #: The modules among those members, by name and by address.
        self._modules: dict[str, dict[int, Any]] = collections.defaultdict(dict)
        for name, members in self._members.items():
            for member in members:
                if isinstance(member, types.ModuleType):
                    self._modules[name][id(member)] = member

    def classes_with(self, method: types.FunctionType) -> dict[type, type]:
        """Returns each class of processes that has a method, with its base that defines that."""
        return self._owners.get(id(method), {})

    def reachable(self, roots: Iterable[Any]) -> list[types.FunctionType]:
        """Returns the user's functions that `roots` seem to call, in the order of the source."""
        nodes: list[_Node] = list(self._nodes(roots))
        seen = set(nodes)
        # The closures that one `def` has made share their code, so one stands for all.
        found: dict[int, types.FunctionType] = {}
        for node in nodes:
            if function := self._function_at(node):
                found.setdefault(id(function.__code__), function)
            for successor in self._successors(node):
                if successor not in seen:
                    seen.add(successor)
                    nodes.append(successor)

        def position(function: types.FunctionType) -> tuple[str, int]:
            return function.__code__.co_filename, function.__code__.co_firstlineno

        return sorted(found.values(), key=position)

    def members(self) -> list[Any]:
        """Returns all that a computed name may mean."""
        return [member for members in self._members.values() for member in members]

    def summary(self, bits_of: Callable[[types.FunctionType], int]) -> Callable[[Any], int]:
        """Returns a function that unites `bits_of` over all that its argument seems to call.

        All its calls together take no longer than one of `reachable`.
        """

        def bits_at(node: _Node) -> int:
            function = self._function_at(node)
            return bits_of(function) if function else 0

        def united(root: object) -> int:
            return sum(map(summaries.of, self._nodes([root])))

        summaries = Summaries(self._successors, bits_at)
        return united

    def _nodes(self, things: Iterable[Any]) -> Iterator[int]:
        """Yields the nodes of those objects that may lead to a function."""
        for thing in things:
            if not isinstance(thing, type | types.ModuleType | str | int | None):
                self._things[id(thing)] = thing
                yield id(thing)

    def _function_at(self, node: _Node) -> types.FunctionType | None:
        """Returns the function of the user that a node is, if it is one."""
        thing = self._things[node] if isinstance(node, int) else None
        if isinstance(thing, types.FunctionType) and self._inspection.is_own_function(thing):
            return thing
        return None

    def _successors(self, node: _Node) -> list[_Node]:
        if node in self._edges:
            return self._edges[node]

        successors: list[_Node] = []
        if isinstance(node, str):
            successors += self._nodes(self._members[node])
        else:
            successors += self._nodes(_parts_of(self._things[node]))
        if function := self._function_at(node):
            names = sorted(names_in(function.__code__))
            successors += self._nodes(self._named_by(function, names))
            successors += [name for name in names if name in self._members]

        self._edges[node] = successors
        return successors

    def _named_by(self, function: types.FunctionType, names: list[str]) -> list[Any]:
        """Returns what a function's names may mean as globals, in modules, or in base classes."""
        things = [function.__globals__.get(name) for name in names]

        # The function may write `Base.m()`.
        for base in (base for name in names for base in self._bases.get(name, ())):
            things += [vars(base).get(name) for name in names]

        # It may write `module.f()` or `package.module.f()`, wherever it has got the module from.
        candidates = [*things, *_parts_of(function)]
        candidates += [sys.modules.get(name) for name, _ in local_imports(function)]
        candidates += [module for name in names for module in self._modules.get(name, {}).values()]
        seen = set()
        for candidate in candidates:
            if isinstance(candidate, types.ModuleType) and id(candidate) not in seen:
                seen.add(id(candidate))
                members = [vars(candidate).get(name) for name in names]
                things += members
                candidates += members

        if "super" in names:
            for cls, owner in self.classes_with(function).items():
                things.append(getattr(super(owner, cls), function.__name__, None))
        return things


def _parts_of(thing: object) -> list[Any]:
    """Returns what a function wraps or keeps, the functions of a property, or a table's items."""
    parts: list[Any] = []
    if isinstance(thing, types.FunctionType):
        parts += [*closure(thing).values(), *defaults_of(thing)]
    elif isinstance(thing, functools.partial | functools.partialmethod):
        parts += [*thing.args, *thing.keywords.values()]

    if isinstance(thing, Mapping):
        # A mapping of the user need not be iterable.
        with contextlib.suppress(Exception):
            parts += [*thing, *thing.values()]
    elif isinstance(thing, list | tuple | set | frozenset | collections.deque):
        parts += thing
    elif callable(thing) or hasattr(type(thing), "__get__"):
        parts += [member_or(None, thing, name) for name in _WRAPPED]
    return parts
