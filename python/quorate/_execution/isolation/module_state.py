"""Gives each replayed process its own copy of what packages keep in their modules and classes.

Real processes share no memory, whereas all processes of a check, and all their replays, run in one
interpreter. The user's code may not change what they share (`_analysis/inspection.py`). But
packages keep caches, registries and singletons, and the user cannot rewrite those.

So before a function first runs, all that it can reach by the names in its code is *watched*. The
*changes* that a process makes there are undone when its step ends, and are made again when its next
step begins. Objects that it has made itself can be reached only through those changes, so they need
no copy. What an import does is no change, because it happens only once.
"""

from __future__ import annotations

import collections
import contextlib
import ctypes
import dataclasses
import enum
import functools
import gc
import itertools
import logging
import operator
import random
import sys
import threading
import types
import weakref
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from quorate._analysis.inspection import Inspection, closure
from quorate._errors import ProtocolError
from quorate._execution.isolation.outside import Outside, Profiler
from quorate._freezing.objects import slots_of
from quorate._source.bytecode import own_instructions
from quorate._source.places import PACKAGE, TEST_TOOLS, is_of_python
from quorate._virtual import worlds

#: It stands for an attribute that is not set.
_MISSING = object()
_SEPARATOR = (_MISSING,)

#: The objects that lead to no state of a package. A logger would lead to all other loggers.
_ENDS = (
    *(int, float, str, bytes, type(None)),
    *(logging.Logger, logging.Handler, threading.Thread),
    *(types.ModuleType, types.CodeType, types.FrameType, types.GeneratorType, types.CoroutineType),
)

#: The built-in types of a `_Container`. A subclass comes before its base.
_CONTAINERS = (collections.OrderedDict, dict, list, set, collections.deque, bytearray)

#: The ways to look up a variable of a module by a computed name.
_LOOKUPS = frozenset(("getattr", "vars", "__dict__"))

#: What Python itself keeps in modules and classes. It adds some of them only on demand.
_NAMES_OF_PYTHON = frozenset(
    "__abstractmethods__ __annotate_func__ __annotations__ __annotations_cache__ __builtins__ "
    "__dataclass_fields__ __dict__ __slotnames__ __slots__ __warningregistry__ __weakref__ "
    "_abc_impl".split()
)


class _Sources(NamedTuple):
    """Where the present content of an object can be read at any time."""

    #: The objects whose referents it is, and the iterables that give the rest of it.
    holders: list[Any]
    views: list[Iterable[Any]]


class _Watched:
    """A mutable object, with the content that it has outside of all processes."""

    def __init__(self, holder: Any, name: str) -> None:
        self.holder = holder
        #: The variable through which it was found, such as "cachetools.keys._kwmark".
        self.name = name
        self.first = self.content()

    def content(self) -> Any:
        """Returns a shallow copy of the present content."""
        raise NotImplementedError

    def sources(self) -> _Sources:
        """Returns where a `_Snapshot` can read the content."""
        raise NotImplementedError

    def undo(self) -> Any:
        """Puts the first content back. Returns the change, or `None` if there was none."""
        raise NotImplementedError

    def redo(self, change: Any) -> None:
        """Makes a change that `undo` has returned."""
        raise NotImplementedError

    def names_of(self, change: Any) -> list[str]:
        """Returns the variables that a change concerns."""
        return [self.name]


class _Container(_Watched):
    """A dict, a list, a set, a deque or a bytearray. A change is its whole content."""

    def __init__(self, holder: Any, name: str) -> None:
        # The methods of a subclass may do anything, so those of the built-in type are used.
        self._kind: Any = next(kind for kind in _CONTAINERS if issubclass(type(holder), kind))
        super().__init__(holder, name)

    def content(self) -> list[Any]:
        if issubclass(self._kind, dict):
            return list(itertools.chain.from_iterable(self._kind.items(self.holder)))
        return list(self._kind.__iter__(self.holder))

    def sources(self) -> _Sources:
        if self._kind is collections.OrderedDict:
            return _Sources([], [self._kind.keys(self.holder), self._kind.values(self.holder)])
        if self._kind is dict:
            # The collector leaves out keys that are strings.
            holders, views = _sources_of_values(self.holder)
            return _Sources(holders, [dict.keys(self.holder), *views])
        if self._kind is bytearray:
            return _Sources([], [self.holder])
        return _Sources([self.holder], [])

    def undo(self) -> list[Any] | None:
        content = self.content()
        if self._kind is set:
            # A set that is filled again may have another order.
            is_same = set(map(id, content)) == set(map(id, self.first))
        else:
            is_same = _are_identical(content, self.first)
        if is_same:
            return None
        self.redo(self.first)
        return content

    def redo(self, change: list[Any]) -> None:
        self._kind.clear(self.holder)
        if issubclass(self._kind, dict):
            for key, value in zip(change[::2], change[1::2], strict=True):
                self._kind.__setitem__(self.holder, key, value)
        elif self._kind is set:
            set.update(self.holder, change)
        else:
            self._kind.extend(self.holder, change)


class _Attributes(_Container):
    """The `__dict__` of an object. As in a `_Namespace`, its values are enough to show a change."""

    def sources(self) -> _Sources:
        return _sources_of_values(self.holder)


class _Namespace(_Watched):
    """The globals of a module, a class, a `threading.local`, an outer variable, or some slots.

    A change has only the names that differ, so it keeps what a later import adds to a module.
    """

    #: The beginning of the names whose changes are undone.
    prefix = ""

    def _entries(self) -> Any:
        cls: Any = type(self.holder)
        if cls is dict:
            return self.holder
        if issubclass(cls, type | threading.local):
            return vars(self.holder)

        entries = {}
        for name in ["cell_contents"] if cls is types.CellType else slots_of(cls):
            with contextlib.suppress(AttributeError, ValueError):
                entries[name] = object.__getattribute__(self.holder, name)
        return entries

    def content(self) -> dict[str, Any]:
        return dict(self._entries())

    def sources(self) -> _Sources:
        cls: Any = type(self.holder)
        if cls is dict:
            return _sources_of_values(self.holder)
        if issubclass(cls, type):
            [entries] = gc.get_referents(vars(self.holder))
            return _sources_of_values(entries)

        # The collector skips an empty slot, so it would not show that a value has moved there.
        is_full = gc.is_tracked(self.holder) and len(self._entries()) == len(slots_of(cls))
        if cls is types.CellType or (is_full and not issubclass(cls, threading.local)):
            return _Sources([self.holder], [])
        return _Sources([], [self])

    def __iter__(self) -> Iterator[Any]:
        return iter(self.content().values())

    def undo(self) -> dict[str, Any] | None:
        entries = self._entries()
        first = self.first
        if _are_identical(entries.values(), first.values()) and entries.keys() == first.keys():
            return None

        names = [name for name, value in entries.items() if value is not first.get(name, _MISSING)]
        names += first.keys() - entries.keys()

        change = {}
        for name in names:
            if name.startswith(self.prefix) and name not in _NAMES_OF_PYTHON:
                change[name] = entries.get(name, _MISSING)
        self.redo({name: first.get(name, _MISSING) for name in change})
        return change or None

    def redo(self, change: dict[str, Any]) -> None:
        cls = type(self.holder)
        base: Any = type if issubclass(cls, type) else object
        for name, value in change.items():
            if cls is not dict and not issubclass(cls, threading.local):
                if value is _MISSING:
                    base.__delattr__(self.holder, name)
                else:
                    base.__setattr__(self.holder, name, value)
            elif value is _MISSING:
                del self._entries()[name]
            else:
                self._entries()[name] = value

    def names_of(self, change: dict[str, Any]) -> list[str]:
        if issubclass(type(self.holder), dict | type):
            return [f"{self.name}.{name}" for name in change]
        return [self.name]


#: What one process has changed.
Changes = dict[_Watched, Any]


def _are_identical(first: Collection[Any], second: Collection[Any]) -> bool:
    """Compares items in order without `==`, which could run any code and takes 1 for `True`."""
    return len(first) == len(second) and all(map(operator.is_, first, second))


class _Snapshot:
    """Tells whether any of the watched objects has changed.

    That is asked after each new step, about thousands of objects. So it runs no line of Python for
    each of them, and lets the garbage collector read as many as it can in one call.
    """

    def __init__(self) -> None:
        self._holders: list[Any] = []
        self._views: list[Iterable[Any]] = []
        #: The addresses of what those gave when they were added.
        self._of_holders = bytearray()
        self._of_views = bytearray()
        #: The objects at those addresses. They are kept, so that no address is used again.
        self._kept: list[Any] = []

    def add(self, watched: _Watched) -> None:
        """Adds an object with its present content."""
        holders, views = watched.sources()
        # The separator shows if an item moves from one object to the next.
        if holders:
            self._holders += (*holders, _SEPARATOR)
            self._kept.append(gc.get_referents(*holders, _SEPARATOR))
            self._of_holders += _addresses(self._kept[-1])
        if views:
            self._views += (*views, _SEPARATOR)
            self._kept.append(list(itertools.chain(*views, _SEPARATOR)))
            self._of_views += _addresses(self._kept[-1])

    def is_current(self) -> bool:
        """Returns true if each object has the content with which it was added."""
        if _addresses(gc.get_referents(*self._holders)) != self._of_holders:
            return False
        return _addresses(itertools.chain.from_iterable(self._views)) == self._of_views


def _addresses(things: Iterable[Any]) -> bytes:
    """Returns the `id` of each object, as a tuple has them in memory. That takes one call."""
    items = tuple(things)
    return ctypes.string_at(id(items) + tuple.__basicsize__, len(items) * tuple.__itemsize__)


def _raw_content(thing: Any) -> bytes | None:
    """Returns the memory of an `array.array`, a NumPy array or the like, if code can change it."""
    try:
        with memoryview(thing) as view:
            return None if view.readonly else view.tobytes()
    except (TypeError, ValueError, BufferError):
        return None


def _sources_of_values(entries: dict[Any, Any]) -> _Sources:
    """Returns the quickest way to read the values of a dict."""
    # From Python 3.13 on, the collector may find the values of a `__dict__` only in its object.
    if type(entries) is dict and gc.get_referents(entries):
        return _Sources([entries], [])
    return _Sources([], [dict.values(entries)])


@dataclasses.dataclass
class _Reads:
    """The names that a predicate reads without saying of which process."""

    #: The addresses of the code that it has run.
    codes: set[int] = dataclasses.field(default_factory=set)
    variables: set[str] = dataclasses.field(default_factory=set)
    attributes: set[str] = dataclasses.field(default_factory=set)
    #: Whether it has a module, a class or a shared object, of which it may read the attributes.
    #: Without one, `process.leader` is no read of a package's variable `leader`.
    has_owner: bool = False

    def includes(self, name: str) -> bool:
        return name in self.variables or (self.has_owner and name in self.attributes)


def _is_standard(module: Any) -> bool:
    """Returns true for the name of a module of Python's library."""
    return str(module).partition(".")[0] in sys.stdlib_module_names


def _is_ignored(module: Any) -> bool:
    """Returns true for the name of a module whose objects belong to the check or to the test."""
    # The classes of `redis.py` extend those of packages, and their objects belong to processes.
    if module == f"{PACKAGE}.redis":
        return False
    return str(module).partition(".")[0] in (PACKAGE, *TEST_TOOLS)


#: A live process belongs to the thread that runs it, and patches what all threads share.
one_at_a_time = threading.RLock()


class ModuleState:
    """All that is watched in one check. Only the holder of `one_at_a_time` may use it."""

    def __init__(self, inspection: Inspection, roots: Sequence[Any], outside: Outside) -> None:
        """`roots` is all from which the code of the processes can be reached."""
        self._inspection = inspection
        self._outside = outside
        # `random.gauss` makes two numbers at a time, and keeps one in the generator of its module.
        self._roots = [(root, "") for root in roots] + [(random.gauss, "random.gauss")]
        #: The variables that some process has changed.
        self.changed_names: set[str] = set()
        #: What each predicate reads, by its name.
        self._reads: dict[str, _Reads] = {}
        #: Why an object that was found cannot be checked, such as one that keeps a real clock.
        self._refusal: str | None = None

        self._watched: list[_Watched] = []
        #: Those that some process has changed, as an ordered set. Repeated steps change no others.
        self._changed: dict[_Watched, None] = {}
        #: All that is watched, as it is outside of all processes.
        self._snapshot = _Snapshot()

        #: The objects and the code by address. They are kept, so that no address is used again.
        self._visited: dict[int, Any] = {}
        #: The variable through which each of those objects was found.
        self._names: dict[int, str] = {}
        #: The globals of each module that code has used, by their address.
        self._globals: dict[int, _Namespace] = {}
        #: The caches in C that all processes still share, by the names of their variables.
        self._caches: dict[str, list[Any]] = collections.defaultdict(list)
        #: The variable of each generator that has not ended, by its frame. None can be copied.
        self._generators: dict[types.FrameType, str] = {}
        #: Each `itertools.count` with its variable and its first text. None can be set back.
        self._counters: list[tuple[Any, str, str]] = []
        #: The objects whose content lies in raw memory, each with its variable and that content.
        self._buffers: list[tuple[Any, str, bytes]] = []

        #: The changes that are in place, or `None` outside of all processes.
        self._current: Changes | None = None
        #: The frame of the import that a step is making, and the changes of that step.
        self._import: tuple[types.FrameType, Changes | None] | None = None
        self._module_count = len(sys.modules)

    @contextlib.contextmanager
    def entered(self, changes: Changes, is_repeated: bool = False) -> Iterator[None]:
        """Puts the changes of a process in place, and adds to them what the block changes.

        If the block `is_repeated`, it does only what it has done before, which is quicker to undo.
        The garbage collector is paused meanwhile.
        """
        # The stand-ins come first, because to install them changes the globals of many modules.
        worlds.install(self._inspection.cached_functions)
        while self._roots:
            self._visit(*self._roots.pop())

        outer = self._current
        with worlds.without_collector():
            self.switch_to(changes)
            try:
                yield
            finally:
                self._import = None
                self.switch_to(outer, is_repeated)

    def _undo_finalisers(self) -> None:
        """Undoes what the objects of ended replays have changed when they were collected.

        A `__del__` may count down what its `__init__` has counted up, but its process is gone.
        """
        for watched in self._changed:
            watched.undo()

    def close(self) -> None:
        """Leaves the modules as they were before the check. All processes must have been closed."""
        # The changes of a handler that never returns are still in place.
        if self._changed and self._current is None:
            gc.collect()
            self._undo_finalisers()

    @contextlib.contextmanager
    def following(self, on_event: Profiler | None = None) -> Iterator[None]:
        """Watches all that the code of a block can reach, and sees that it reads no real clock.

        It is for code that runs for the first time, within `entered`. `on_event` gets all events
        of the profiler but those of an import.
        """
        escapes = worlds.escape_names()

        # It runs twice for each call, so its usual cases must stay short.
        def profile(frame: types.FrameType, event: str, argument: Any) -> None:
            if self._import is not None:
                self._follow_import(frame, event)
                return
            if event == "call" and id(frame.f_code) not in self._visited:
                self._follow_call(frame)
            elif event == "c_call" and argument.__name__ in escapes:
                worlds.catch_escapes(frame, argument)
            if on_event and self._import is None:
                on_event(frame, event, argument)

        with self._outside.watched(profile):
            yield

    def switch_to(self, changes: Changes | None, is_repeated: bool = False) -> None:
        """Undoes the changes that are in place, and makes others.

        `is_repeated` says that nothing has been changed for the first time since the last switch.
        """
        has_imported = self._module_count != len(sys.modules)
        self._module_count = len(sys.modules)

        if self._current is not None:
            self._current.clear()
            self._undo(self._changed, self._current)
            # An import that `following` has not seen must not be undone, because it happens once.
            if not (is_repeated or has_imported or self._snapshot.is_current()):
                self._undo(self._watched, self._current)
                self._accept()
        elif not has_imported:
            self._undo_finalisers()
        if has_imported:
            self._accept()

        self._current = changes
        for watched, change in (changes or {}).items():
            watched.redo(change)

    def _undo(self, candidates: Iterable[_Watched], changes: Changes) -> None:
        """Undoes the changes to some objects, and adds them to `changes`."""
        for watched in list(candidates):
            change = watched.undo()
            if change is not None:
                changes[watched] = change
                self._changed[watched] = None
                self.changed_names.update(watched.names_of(change))

    def _accept(self) -> None:
        """Takes the present content of everything for its first. No changes may be in place."""
        if self._snapshot.is_current():
            return

        self._snapshot = _Snapshot()
        for watched in list(self._watched):
            watched.first = watched.content()
            self._snapshot.add(watched)
            if isinstance(watched, _Container):
                for part in watched.first:
                    self._visit(part, watched.name)

    def private_objects(self, roots: Iterable[Any]) -> list[Any]:
        """Returns the objects that `roots` lead to, without those that all processes share."""
        found: dict[int, Any] = {}
        stack = list(roots)
        while stack:
            thing = stack.pop()
            cls = type(thing)
            is_shared = issubclass(cls, (*_ENDS, type, types.FunctionType, enum.Enum))
            if is_shared or _is_ignored(cls.__module__):
                continue
            if id(thing) not in found and id(thing) not in self._visited:
                found[id(thing)] = thing
                stack += gc.get_referents(thing)

        # These may be constants of some code.
        return [thing for thing in found.values() if type(thing) not in (tuple, frozenset)]

    def suspects(self) -> str:
        """Returns a sentence, after a space, on the shared counters that have moved."""
        names = sorted(name for counter, name, text in self._counters if repr(counter) != text)
        if not names:
            return ""
        return f" All processes share the itertools.count in {', '.join(names)}, and it has moved."

    def note_read(self, predicate: str, frame: types.FrameType, is_of_one_process: bool) -> None:
        """Notes that a predicate runs some code, on the objects of one process or not."""
        # A method of a package's object may look into its module, where it finds the changes of
        # its process. But if the predicate itself names such a variable, it names no process.
        code = frame.f_code
        is_own = self._inspection.is_own(code.co_filename)
        if not is_own and (is_of_one_process or is_of_python(code.co_filename)):
            return
        reads = self._reads.setdefault(predicate, _Reads())
        if id(code) in reads.codes:
            return
        reads.codes.add(id(code))

        reads.attributes.update(code.co_names)
        # A package's function can reach its state by `self`, or by any other argument.
        reads.has_owner |= not is_own
        for instruction, _ in own_instructions(code):
            name = instruction.argval
            if instruction.opname == "IMPORT_NAME":
                reads.has_owner |= not _is_standard(name)
            elif instruction.opname == "LOAD_GLOBAL":
                self._note_variable(reads, name, frame.f_globals.get(name))
        for name in code.co_freevars:
            # A comprehension has the processes among its outer variables.
            value = frame.f_locals.get(name)
            if id(value) in self._names or type(value) is types.ModuleType:
                self._note_variable(reads, name, value)

    def _note_variable(self, reads: _Reads, name: str, value: Any) -> None:
        # The object may have been found first through another variable.
        reads.variables.update((name, self._names.get(id(value), name).rpartition(".")[2]))

        cls = value if issubclass(type(value), type) else type(value)
        module = vars(value).get("__name__") if cls is types.ModuleType else cls.__module__
        is_known = _is_standard(module) or _is_ignored(module) or issubclass(cls, enum.Enum)
        reads.has_owner |= not is_known

    def check(self) -> None:
        """Raises `ProtocolError` if an object is refused, or a predicate reads a change."""
        if self._refusal:
            raise ProtocolError(self._refusal)
        for buffer, name, content in self._buffers:
            if _raw_content(buffer) != content:
                raise ProtocolError(
                    f"A process has changed the {type(buffer).__name__} in {name}, which all "
                    "processes would share. Give each process one of its own."
                )

        for name in sorted(self.changed_names):
            for predicate, reads in self._reads.items():
                if reads.includes(name.rpartition(".")[2]):
                    raise ProtocolError(
                        f"{predicate} reads {name}, but each process has its own. Let a handler "
                        "copy what the predicate needs into an attribute of self."
                    )

    def _follow_import(self, frame: types.FrameType, event: str) -> None:
        """Puts the changes of a step back in place once its import has ended."""
        assert self._import is not None
        import_frame, changes = self._import
        if event == "return" and frame is import_frame:
            self._import = None
            self.switch_to(changes)

    def _follow_call(self, frame: types.FrameType) -> None:
        """Watches what a function can reach, before it runs for the first time."""
        code = frame.f_code
        if code.co_name == "_find_and_load" and is_of_python(code.co_filename):
            self._import = frame, self._current
            self.switch_to(None)
            return

        self._visited[id(code)] = code
        if frame in self._generators:
            self._refusal = (
                f"All processes would share the generator in {self._generators[frame]}, because it "
                "cannot be copied. Give each process a generator of its own."
            )
        if is_of_python(code.co_filename) or _is_ignored(frame.f_globals.get("__name__")):
            return
        self._visit_globals(frame.f_globals, code.co_names)

        # The function has not loaded any variable yet, so it will find the stand-ins.
        names = (*code.co_names, *code.co_freevars)
        caches = [cache for name in names for cache in self._caches.pop(name, ())]
        if caches:
            changes = self._current
            self.switch_to(None)
            worlds.install(caches)
            self._accept()
            self.switch_to(changes)

    def _visit_globals(self, variables: dict[str, Any], names: Sequence[str]) -> None:
        """Visits the globals with some names, also in the modules that these names lead to."""
        # A function may import a module for itself, by a full name or a relative one.
        package = variables.get("__package__")
        imported = [sys.modules.get(full) for name in names for full in (name, f"{package}.{name}")]
        namespaces = [variables]
        for module in imported:
            self._add_module(module, namespaces)

        for namespace in namespaces:
            if id(namespace) not in self._globals:
                watched = _Namespace(namespace, str(namespace.get("__name__")))
                self._globals[id(namespace)] = watched
                self._watch(watched)

            # The present value of a variable may be an object that the running process has made.
            watched = self._globals[id(namespace)]
            reached = list(names)
            # With a computed name, the function may reach any variable of the module.
            is_named = namespace is not variables or "modules" in names
            may_look_up = is_named and not _LOOKUPS.isdisjoint(names)
            if may_look_up or (namespace is variables and "globals" in names):
                reached += [name for name in watched.first if not name.endswith("__")]
            for name in reached:
                self._add_module(watched.first.get(name), namespaces)
                self._visit(watched.first.get(name), f"{watched.name}.{name}")

    def _add_module(self, module: Any, namespaces: list[dict[str, Any]]) -> None:
        """Adds the globals of a module to a list, unless it has them or they are Python's."""
        if not issubclass(type(module), types.ModuleType):
            return
        name = str(vars(module).get("__name__"))
        is_listed = any(vars(module) is namespace for namespace in namespaces)
        if not (_is_standard(name) or is_listed or _is_ignored(name)):
            namespaces.append(vars(module))

    def _watch(self, watched: _Watched) -> None:
        # A change to what the inspection watches is refused, so it must stay for that to see.
        if self._inspection.watches(watched.holder):
            if not issubclass(type(watched.holder), type):
                return
            # It leaves out special names, under which pydantic completes a class at its first use.
            assert isinstance(watched, _Namespace)
            watched.prefix = "__"
        self._watched.append(watched)
        self._snapshot.add(watched)

    def _visit(self, root: Any, root_name: str) -> None:
        """Watches an object, and all that it refers to but the globals of functions."""
        stack = [(root, root_name)]
        while stack:
            thing, name = stack.pop()
            # `isinstance` would run code of the object, which may be a proxy.
            cls = type(thing)
            if cls is functools._lru_cache_wrapper and not _is_ignored(thing.__module__):
                self._note_cache(thing, name)
            if cls is types.GeneratorType and thing.gi_frame:
                self._generators[thing.gi_frame] = name
            if id(thing) in self._visited or issubclass(cls, _ENDS):
                continue
            self._visited[id(thing)] = thing
            self._names[id(thing)] = name

            if issubclass(cls, type):
                stack += self._parts_of_class(thing)
            elif cls is types.FunctionType:
                stack += self._parts_of_function(thing, name)
            # A file is outside of all processes.
            elif not (_is_ignored(cls.__module__) or hasattr(cls, "fileno")):
                stack += [(part, name) for part in self._parts_of_instance(thing, name)]

    def _note_cache(self, cache: Any, name: str) -> None:
        """Notes a variable with a `functools.cache`. Those of Python's library change no result."""
        if not _is_standard(cache.__module__):
            self._caches[name.rpartition(".")[2]].append(cache)

    def _parts_of_class(self, cls: type) -> list[tuple[Any, str]]:
        parts: list[tuple[Any, str]] = [(base, "") for base in (*cls.__bases__, type(cls))]
        if _is_standard(cls.__module__) or _is_ignored(cls.__module__):
            return parts

        # An enum adds each combination of its flags to its tables, which changes no result.
        owner = f"{cls.__module__}.{cls.__name__}"
        if issubclass(cls, enum.Enum):
            return parts + [(member, f"{owner}.{name}") for name, member in cls.__members__.items()]

        watched = _Namespace(cls, owner)
        self._watch(watched)
        for name, member in watched.first.items():
            if name not in _NAMES_OF_PYTHON:
                parts.append((member, f"{owner}.{name}"))
        return parts

    def _parts_of_function(self, function: Any, name: str) -> list[tuple[Any, str]]:
        if _is_ignored(function.__module__):
            return []
        for cell in function.__closure__ or ():
            if id(cell) not in self._visited:
                self._visited[id(cell)] = cell
                self._watch(_Namespace(cell, name))

        # An outer variable has its own name, because predicates and caches are known by that.
        parts = [(value, f"{name}.{outer}") for outer, value in closure(function).items()]
        defaults = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
        parts += [(default, name) for default in defaults]

        # A function may give itself an attribute. Methods hardly do, and there are thousands.
        *outer_scopes, _ = function.__qualname__.split(".")
        is_method = bool(outer_scopes) and outer_scopes[-1] != "<locals>"
        if vars(function) or not is_method:
            parts.append((vars(function), name))
        return parts

    def _parts_of_instance(self, thing: Any, name: str) -> list[Any]:
        cls: type = type(thing)
        if cls is itertools.count:
            self._counters.append((thing, name, repr(thing)))
        if issubclass(cls, weakref.ref):
            # Its target is kept from now on, or else its end would look like a change.
            return [weakref.ref.__call__(thing)]
        if cls is functools._lru_cache_wrapper:
            return [thing.__wrapped__]
        if issubclass(cls, enum.Enum):
            # The names of `enum` itself end with an underscore.
            return [value for key, value in vars(thing).items() if not key.endswith("_")]
        if issubclass(cls, threading.local):
            self._watch(_Namespace(thing, name))
            return [cls, *vars(thing).values()]

        if issubclass(cls, _CONTAINERS):
            self._watch(_Container(thing, name))
        elif (content := _raw_content(thing)) is not None:
            self._buffers.append((thing, name, content))
        parts = [cls, *gc.get_referents(thing)]
        if any("__slots__" in vars(base) for base in cls.__mro__):
            self._watch(_Namespace(thing, name))
        elif not _is_standard(cls.__module__):
            # An extension calls what it keeps from C, unseen, as pydantic does a `default_factory`.
            for reader in filter(None, map(worlds.real_reader, parts)):
                self._refusal = worlds.escape_message(name, reader)

        try:
            attributes = object.__getattribute__(thing, "__dict__")
        except AttributeError:
            return parts
        if type(attributes) is not dict or id(attributes) in self._visited:
            return [*parts, attributes]
        self._visited[id(attributes)] = attributes
        self._watch(_Attributes(attributes, name))
        return [*parts, *attributes.values()]
