"""Reads the bytecode of a class, and of all that it calls, for what lies outside its state.

The engines assume that a handler is a function of its attributes and its arguments. They run each
distinct call once, in any order, for all processes. So anything else that a handler can read or
change could make a verdict false:

- Assignments to globals are *refused* at once, with a `ProtocolError`.
- Real clocks, randomness and `asyncio` raise `NeedsReplay`, unless the class is replayed already.
- A mutable object that handlers can reach, such as a global list, is *shared*. It may be read. It
  is copied here, so that a change is noticed after the step that makes it.

To *visit* an object is to examine it and all that it refers to. Only the user's *own* code is read,
and not that of Python or of installed libraries. This guards against accidents, and is no sandbox.
"""

from __future__ import annotations

import argparse
import asyncio
import builtins
import collections
import contextlib
import contextvars
import copy
import csv
import dataclasses
import datetime
import enum
import functools
import gc
import importlib
import importlib.util
import inspect
import os
import subprocess
import sys
import traceback
import types
import weakref
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from quorate._analysis.identity_tests import lines_that_compare_processes
from quorate._analysis.imported_values import Drawn, Imports
from quorate._analysis.open_files import effect_of_writing
from quorate._analysis.source_gaps import Sources
from quorate._api.classes import DECLARATIONS, Durable
from quorate._api.roles import PREDICATE, Role, declared
from quorate._errors import NeedsReplay, ProtocolError
from quorate._freezing.objects import has_equality, slots_of
from quorate._source.attribute_lines import code_around_class
from quorate._source.bytecode import Instruction, instructions
from quorate._source.files_and_cells import MissingSource, definition_of, is_generated
from quorate._source.places import PACKAGE, TEST_TOOLS, Place, is_library
from quorate._virtual.worlds import can_copy_cache, outside_message

_CHOOSE = "Write self.choose([0, 1]) in a Protocol: both are then searched."
_CLOCK = "In a Protocol, read the clock with self.now(), and wait with self.set_timer."
_UNIQUE = "Its result differs from run to run. Use self.me with a counter in the state."
_WAIT = "Use q.sleep, q.timeout, q.gather, q.until or q.spawn, whose steps are searched."
_OUTSIDE = "A handler may use only its attributes and its arguments."

#: What to write instead of a module, or of a built-in function.
_MODULES = {
    **dict.fromkeys(["random", "_random", "secrets", "numpy.random"], _CHOOSE),
    **dict.fromkeys(["time", "datetime", "_datetime"], _CLOCK),
    "uuid": _UNIQUE,
    **dict.fromkeys(["os", "posix", "nt", "pathlib", "socket", "subprocess"], _OUTSIDE),
    **dict.fromkeys(["threading", "_thread", "multiprocessing"], _OUTSIDE),
    **dict.fromkeys(["sqlite3", "_sqlite3", "dbm", "shelve", "shutil", "tempfile"], _OUTSIDE),
    **dict.fromkeys(["urllib.request", "http.client", "smtplib", "concurrent.futures"], _OUTSIDE),
    **dict.fromkeys(["asyncio", "_asyncio"], _WAIT),
    **dict.fromkeys(["atexit", "ctypes", "gc", "importlib"], _OUTSIDE),
}
_BUILTINS = {
    **dict.fromkeys(["id", "hash"], _UNIQUE),
    **dict.fromkeys(["open", "input", "eval", "exec", "globals", "__import__"], _OUTSIDE),
}

#: The modules of Python that only compute. Any other one may lead to a socket or a pipe.
_COMPUTING = frozenset(
    "abc bisect builtins collections copy dataclasses enum fractions functools hashlib heapq "
    "itertools json math operator re reprlib statistics string struct types typing zlib".split()
)

_CONTAINERS = (list, dict, set, collections.deque, bytearray)
_NAMESPACES = (types.SimpleNamespace, argparse.Namespace)
_DESCRIPTORS = (property, classmethod, functools.cached_property, functools.partialmethod)
#: The types whose objects keep their identity when a state is copied.
_UNIQUE_TYPES = (type(None), bool, type, enum.Enum)
#: With these a handler can reach an attribute past `with_footprints`.
_UNTRACED = ("__getattribute__", "__setattr__", "__delattr__", "__getstate__", "__dict__")
#: It stands for an object on Python's stack that the bytecode does not reveal.
_UNKNOWN = object()
#: The methods that betray a library's container.
_CHANGING = ("__setitem__", "add", "append", "put")
_KEEP = "Keep it in an attribute of self."


class Use(NamedTuple):
    """Where the user's code names an object, and how an error message should call that object."""

    function: str
    name: str
    place: Place


#: The objects that a visit leads to. Each is visited completely before the next is asked for.
_Parts = Iterator[tuple[Any, Use]]


def _forbidden_module(module: object) -> str | None:
    """Returns the key of `_MODULES` that a module, given by its name, is or is a part of."""
    parts = str(module).split(".")
    for prefix in (parts[0], ".".join(parts[:2])):
        if prefix in _MODULES:
            return prefix
    return None


def _may_do_io(module: object) -> bool:
    """Returns true for the name of a module of Python that may do more than to compute."""
    package = str(module).partition(".")[0]
    return package in sys.stdlib_module_names and package.lstrip("_") not in _COMPUTING


def _changed(handler: str, name: str, place: Place) -> ProtocolError:
    return ProtocolError(f"{handler} changed {name}, which all processes share. {_KEEP}", place)


def local_imports(function: types.FunctionType) -> Iterator[tuple[str, Place]]:
    """Yields the full name of each module that a function imports for itself, with the line."""
    listed = [pair for pair in instructions(function.__code__) if pair[0].opname != "EXTENDED_ARG"]
    for index, (instruction, place) in enumerate(listed):
        if instruction.opname != "IMPORT_NAME":
            continue

        # The two instructions before it load the number of dots, and the names after `import`.
        dots, members = (earlier.argval for earlier, _ in listed[index - 2 : index])
        package = function.__globals__.get("__package__")
        try:
            name = importlib.util.resolve_name("." * dots + instruction.argval, package)
        except ImportError:
            # The function gets the same exception, if it comes so far.
            continue
        yield name, place

        # `from package import module` imports both. The caller has imported the package by now.
        parent = sys.modules.get(name)
        for member in members if members and hasattr(parent, "__path__") else ():
            if member not in vars(parent) or isinstance(vars(parent)[member], types.ModuleType):
                yield f"{name}.{member}", place


def member_or(default: Any, thing: object, name: str) -> Any:
    """Returns an attribute, or a default if reading it fails, as code of the user may."""
    try:
        return getattr(thing, name)
    except Exception:
        return default


def defaults_of(function: types.FunctionType) -> list[Any]:
    """Returns the default arguments of a function."""
    return [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]


def own_uses(cls: type, name: str) -> tuple[list[Place], bool]:
    """Returns where the user's methods of a class read `self.name`, and whether one assigns it."""
    reads = []
    is_assigned = False
    for member in (member for base in cls.__mro__ for member in vars(base).values()):
        function = member.fget if isinstance(member, property) else member
        if not isinstance(function, types.FunctionType):
            continue
        code = getattr(inspect.unwrap(function), "__code__", None)
        if code is None or not code.co_argcount or not _mentions(code, name):
            continue

        receiver = None
        is_augmented = False
        for instruction, place in instructions(code):
            operation, operand = instruction.opname, instruction.argval
            if receiver == code.co_varnames[0] and operand == name:
                is_assigned |= operation == "STORE_ATTR" or is_augmented
                if operation in ("LOAD_ATTR", "LOAD_METHOD"):
                    reads.append(place)

            # `self.name += 1` copies its receiver before it reads the attribute.
            if operation in ("COPY", "DUP_TOP"):
                is_augmented = True
            elif operation != "EXTENDED_ARG":
                is_augmented = False
                # From Python 3.13 on, one instruction may name two variables.
                is_variable = "LOAD_FAST" in operation or operation == "LOAD_DEREF"
                receiver = operand[-1] if is_variable and type(operand) is tuple else operand
                receiver = receiver if is_variable else None
    return reads, is_assigned


def _mentions(code: types.CodeType, name: str) -> bool:
    """Returns true if a function, or one that is nested in it, names an attribute or a global."""
    nested = (constant for constant in code.co_consts if isinstance(constant, types.CodeType))
    return name in code.co_names or any(_mentions(inner, name) for inner in nested)


def _files_of(classes: Sequence[type]) -> set[str]:
    """Returns the files of all methods of some classes, but for this package's base classes."""
    files = set()
    for cls in classes:
        for base in cls.__mro__:
            for member in vars(base).values():
                if not isinstance(member, types.FunctionType):
                    continue
                # A dataclass has functions of these modules as members. They are not the user's.
                if member.__globals__.get("__name__") in ("dataclasses", "reprlib"):
                    continue
                if not str(member.__module__).startswith(f"{PACKAGE}._"):
                    files.add(member.__code__.co_filename)
    return files


class Inspection:
    """What the handlers of a class can reach.

    Raises `ProtocolError` if that could make a verdict false.
    """

    def __init__(self, compiled: Sequence[Any], replayed: Sequence[Any] = ()) -> None:
        """Takes the classes of the processes, and what makes the objects that they serve."""
        classes = [root for root in (*compiled, *replayed) if hasattr(root, "_quorate")]
        self._protocols = classes
        #: The parameters by which a predicate gets processes. A served object is none.
        self._process_lists = {"processes"}
        for cls in classes:
            for name, role in declared(cls, Role).items():
                if member_or(None, role.cls, "_quorate_factory") is None:
                    self._process_lists.add(name)

        #: The files of the class, which are the user's even if they are installed.
        self.files = _files_of(classes)
        #: The lines that mention each attribute.
        self.attributes: dict[str, list[Place]] = collections.defaultdict(list)
        #: The attributes that some line assigns.
        self.assigned: set[str] = set()
        #: The attributes that some line reads.
        self.loaded: set[str] = set()
        #: The user's classes that handlers can reach.
        self.classes: list[type] = []
        #: The user's functions that handlers can reach.
        self.functions: list[types.FunctionType] = []
        #: The name and the value of each attribute of the user's objects that handlers can reach.
        self.fields: list[tuple[str, Any]] = []
        #: The name and the value of each member of a module that code can get as a whole.
        self.module_members: list[tuple[str, Any]] = []
        #: The name and the value of each global, class attribute and function that code can reach.
        self.named: list[tuple[str, Any]] = []
        #: Each object that code can reach, with one use for each way to it. A library's is among
        #: them, but not its parts.
        self.reached: list[tuple[Any, Use]] = []
        #: The user's functions that are an `async def`.
        self.coroutines: list[Any] = []
        #: The user's functions with a cache, such as `functools.cache`, that replayed code uses.
        self.cached_functions: list[Any] = []
        #: The value of each context variable that code can reach, if it has one.
        self.context_values: dict[contextvars.ContextVar[Any], Any] = {}
        #: The mutable objects that all processes share, by address.
        self.shared: dict[int, tuple[Any, Use]] = {}
        #: Whether the code may tell a subclass of `dict` or `set` from its base, or bypass it.
        self.needs_exact_types = False
        #: Whether the code may reach an attribute without its class noticing, as `inspect` can.
        self.may_bypass_tracing = False
        #: Whether the code has an `assert` or a `raise`.
        self.can_raise = False
        #: Whether the code names `asyncio`, or a package that is not a part of Python.
        self.uses_asyncio = False
        self.uses_packages = False
        #: Whether the code names a part of Python that may write somewhere, such as a logger.
        self.may_do_io = False
        #: Whether the code names `time` or `datetime`.
        self.uses_clock = False
        #: Whether replayed code may tell an object from its copy, by `is` or `id`.
        self.uses_identity = False
        #: The line of such an `is`, by the name of each function that has one.
        self.identity_tests: dict[str, Place] = {}

        #: Each shared container or namespace, with a shallow copy. Its parts have entries too.
        self._copies: list[tuple[Any, Any, Use]] = []
        #: The class or the module of each of those namespaces, with the same copy.
        self._owners: list[tuple[Any, dict[str, Any]]] = []
        #: Each shared object with slots, with the name and the value of one slot.
        self._slots: list[tuple[Any, str, Any, Use]] = []
        #: The addresses of the classes, of the globals of modules, and of the objects with slots
        #: that those lists are about.
        self._watched: set[int] = set()
        #: The user's modules within those that are visited as a whole, with their names there.
        self._inner_modules: list[tuple[str, types.ModuleType, Use]] = []
        #: The objects by address. They are kept, so that no address is used again.
        self._visited: dict[int, Any] = {}
        #: The classes whose members have been visited.
        self._bases: set[type] = set()
        #: Whether the code that is being visited may go beyond what the compiler takes.
        self._allows_any_code = False
        for root in compiled:
            self._visit_all(root, Use("", getattr(root, "__name__", "a role"), ("", 0)))
        #: The functions that a process may run which is not replayed.
        self.compiled_functions = set(self.functions)

        self._allows_any_code = True
        for root in replayed:
            self._visit_all(root, Use("", getattr(root, "__name__", "a role"), ("", 0)))

    @functools.cached_property
    def sources(self) -> Sources:
        """The source of all that handlers can reach. Each part has been compared with its code."""
        sources = Sources()
        for base in dict.fromkeys(base for cls in self._protocols for base in cls.__mro__):
            # The code around a class has its body, and what its indentation has put beside it.
            code = code_around_class(base)
            if code and (code.co_filename in self.files or not is_library(code.co_filename)):
                sources.require_class(base, code)
        for function in self.functions:
            sources.require(function)
        return sources

    def is_own(self, file: str) -> bool:
        """Returns true for a file of the user's code."""
        # Most code from "<string>" has been generated by Python or by a library.
        return file in self.files or not (is_library(file) or file == "<string>")

    def is_own_function(self, function: types.FunctionType) -> bool:
        """Returns true for a function of the user, even if `exec` has made it."""
        file = function.__code__.co_filename
        if file != "<string>" or is_generated(function):
            return self.is_own(file)
        # A library that generates a function gives it the name of one of its modules.
        return file in self.files or self.is_own_module(str(function.__module__))

    def is_own_module(self, name: str) -> bool:
        """Returns true for the name of a module of the user."""
        if name.partition(".")[0] in sys.stdlib_module_names:
            return False
        return self.is_own(getattr(sys.modules.get(name), "__file__", None) or "")

    def is_own_class(self, cls: type) -> bool:
        """Returns true for a class of the user, and false for one of Python or of a library."""
        return self.is_own_module(cls.__module__)

    def user_frames(self, error: BaseException) -> list[traceback.FrameSummary]:
        """Returns the frames of an exception that are in the user's code, the innermost last."""
        frames = traceback.extract_tb(error.__traceback__)
        return [frame for frame in frames if self.is_own(frame.filename)]

    def may_start_task(self, handler: Any) -> bool:
        """Returns true if a function seems to call an `async def`, perhaps through others.

        Calls are followed by name, so it may also be true where no such call happens.
        """
        by_name = collections.defaultdict(list)
        for function in self.functions:
            by_name[function.__name__].append(function)
        by_address = {id(function): function for function in self.functions}

        names: set[str] = set()
        reached: set[types.FunctionType] = set()
        pending = [handler, inspect.unwrap(handler)]
        while pending:
            callee = by_address.get(id(pending.pop()))
            if callee is None or callee in reached:
                continue
            reached.add(callee)

            for instruction, _ in instructions(callee.__code__):
                if isinstance(instruction.argval, str) and instruction.argval not in names:
                    names.add(instruction.argval)
                    pending += by_name[instruction.argval]
            # A decorator holds the function that it wraps in an outer variable.
            pending += closure(callee).values()

        # Any `async def` may be the one that is found under another name, or a computed one.
        starts_tasks = not names.isdisjoint(["spawn", "create_task", "ensure_future"])
        return bool(self.coroutines) if starts_tasks else not reached.isdisjoint(self.coroutines)

    def watches(self, thing: object) -> bool:
        """Returns true if `check_shared` refuses a change of an object."""
        return id(thing) in self._watched or id(thing) in self.shared

    @functools.cached_property
    def _imported(self) -> Imports:
        return Imports(self.classes, self.functions, self.is_own_module, self.sources)

    def drawn_at_import(self) -> list[Drawn]:
        """Returns the variables that code can reach, and whose values an import has drawn."""
        return self._imported.drawn_among(self.named)

    def files_that_may_draw(self) -> list[str]:
        """Returns the files of the user's code whose import may have drawn an id or a time."""
        return self._imported.files_that_may_draw()

    def check_shared(self, handler: str) -> None:
        """Raises `ProtocolError` if a shared object has changed. It runs after every step."""
        try:
            self._compare_shared(handler)
        except ProtocolError:
            # A second check would take the change for the first value, and could give a proof.
            self._restore_shared()
            raise

    def _restore_shared(self) -> None:
        for thing, slot, saved, _ in self._slots:
            if getattr(thing, slot, None) is not saved:
                object.__setattr__(thing, slot, saved)

        for owner, saved in self._owners:
            for name in {*vars(owner), *saved}:
                if name.startswith("__") or vars(owner).get(name) is saved.get(name):
                    continue
                if name in saved:
                    setattr(owner, name, saved[name])
                else:
                    delattr(owner, name)

        for live, saved, _ in self._copies:
            if isinstance(live, _CONTAINERS) and live != saved:
                live.clear()
                if isinstance(live, dict | set):
                    live.update(saved)
                else:
                    live.extend(saved)

    def _compare_shared(self, handler: str) -> None:
        for thing, slot, saved, use in self._slots:
            if getattr(thing, slot, None) is not saved:
                raise _changed(handler, use.name, use.place)

        for live, saved, use in self._copies:
            if live == saved:
                continue
            if not isinstance(live, types.MappingProxyType):
                raise _changed(handler, use.name, use.place)

            # It is the namespace of a class or a module, to which Python itself adds some names.
            for key in {*live, *saved}:
                if live.get(key) is not saved.get(key) and not key.startswith("__"):
                    place = self.attributes.get(key, [use.place])[0]
                    raise _changed(handler, f"{use.name}.{key}", place)
            saved.update(live)

    def _visit_all(self, root: object, use: Use) -> None:
        """Visits all that an object leads to, depth first. Python's stack would be too small."""
        stack = [self._visit_inner_modules(), self._visit(root, use)]
        while stack:
            if part := next(stack[-1], None):
                stack.append(self._visit(*part))
            else:
                stack.pop()

    def _visit_inner_modules(self) -> _Parts:
        """Visits each module within a module whose name is an attribute in some of the code.

        To visit all of them would take in each module that any other imports.
        """
        while waiting := [
            (module, use)
            for name, module, use in self._inner_modules
            if name in self.attributes and id(module) not in self._visited
        ]:
            yield from waiting

    def _visit(self, thing: object, use: Use) -> _Parts:
        """Examines an object that a handler can reach, once, and yields all that it refers to."""
        self.reached.append((thing, use))

        if id(thing) in self._visited or type(thing) in (int, bool, str, type(None)):
            return
        self._visited[id(thing)] = thing

        # The methods of any object may run, be it a tuple, a member of an enum or a class.
        if self.is_own_class(type(thing)):
            yield type(thing), use
        if isinstance(thing, Durable):
            # A first value is frozen, so each process gets its own copy, and shares only the code.
            yield from ((cls, use) for cls in self._classes_within(thing.first))
        if isinstance(thing, int | str | Durable):
            return

        if thing is type:
            self.needs_exact_types = True
        self._refuse_forbidden(thing, use)
        _refuse_stream(thing, use)

        if isinstance(thing, types.FunctionType):
            yield from self._visit_function(thing, use)
        elif isinstance(thing, type):
            yield from self._visit_class(thing, use)
        elif isinstance(thing, Iterator) and not hasattr(thing, "write"):
            # Its position cannot be copied. A file such as `sys.stderr` is allowed, for printing.
            message = f"{use.function} uses {use.name}, an iterator that all processes share."
            raise ProtocolError(f"{message} Keep a counter in an attribute of self.", use.place)
        elif isinstance(thing, (*_CONTAINERS, tuple, frozenset, types.MappingProxyType)):
            yield from self._visit_container(thing, use)
        elif isinstance(thing, types.ModuleType):
            yield from self._visit_whole_module(thing, use)
        else:
            yield from self._visit_instance(thing, use)

    def _classes_within(self, data: object) -> list[type]:
        """Returns the user's classes of some data and of its parts."""
        seen: dict[int, Any] = {}
        pending = [data]
        while pending:
            part = pending.pop()
            if id(part) in seen or isinstance(part, type):
                continue
            seen[id(part)] = part

            if isinstance(part, (*_CONTAINERS, tuple, frozenset)):
                pending += part.items() if isinstance(part, dict) else part
            cls: type = type(part)
            if self.is_own_class(cls):
                pending += member_or({}, part, "__dict__").values()
                pending += (member_or(None, part, slot) for slot in slots_of(cls))
        return list(filter(self.is_own_class, dict.fromkeys(map(type, seen.values()))))

    def _visit_container(self, container: Any, use: Use) -> _Parts:
        """Watches a container for changes if it is mutable, and visits its items."""
        if isinstance(container, _CONTAINERS):
            self.shared[id(container)] = (container, use)
            self._copies.append((container, copy.copy(container), use))

        parts = list(container)
        if isinstance(container, Mapping):
            parts += container.values()
        if isinstance(container, collections.defaultdict):
            parts.append(container.default_factory)
        for part in parts:
            yield part, use

    def _visit_instance(self, thing: Any, use: Use) -> _Parts:
        """Visits an object that is no function, class, module or built-in container."""
        cls: type = type(thing)
        if any(base.__module__ == "sqlite3" and hasattr(base, "execute") for base in cls.__mro__):
            message = f"All replays would share the database of {use.name}."
            raise ProtocolError(f"{message} Give q.role a function that connects.", use.place)

        if self.is_own_module(cls.__module__) or cls in _NAMESPACES:
            yield getattr(thing, "__dict__", None), use
            self.fields += getattr(thing, "__dict__", {}).items()
            for slot in slots_of(cls):
                self.fields.append((slot, getattr(thing, slot, None)))
                self._slots.append((thing, slot, getattr(thing, slot, None), use))
                self._watched.add(id(thing))
                yield getattr(thing, slot, None), use

            is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
            is_value = (is_frozen and has_equality(cls)) or isinstance(thing, enum.Enum)
            if not is_value:
                self.shared[id(thing)] = (thing, use)

        elif hasattr(thing, "cache_info"):
            code = getattr(inspect.unwrap(thing), "__code__", None)
            if not (code and self.is_own(code.co_filename)):
                return
            message = f"The cache of {code.co_name} is state that all processes share."
            place = (code.co_filename, code.co_firstlineno)
            if not self._allows_any_code:
                raise NeedsReplay(f"{message} Remove it: no step is computed twice.", place)
            if not can_copy_cache(thing):
                raise ProtocolError(f"{message} {_KEEP}", place)
            self.cached_functions.append(thing)
            yield inspect.unwrap(thing), use

        elif isinstance(thing, functools.singledispatchmethod):
            yield thing.dispatcher, use

        elif inspect.isbuiltin(thing) and inspect.ismodule(thing.__self__):
            # A function such as `len` counts as a method of its module, but uses no other member.
            return

        elif callable(thing) or isinstance(thing, _DESCRIPTORS):
            # A bound method, a property or a partial function leads on to the user's code.
            for name in ("__wrapped__", "__func__", "__self__", "fget", "fset", "func", "args"):
                yield member_or(None, thing, name), use
            if isinstance(thing, functools.partial | functools.partialmethod):
                yield tuple(thing.keywords.values()), use

        elif cls is contextvars.ContextVar:
            if not self._allows_any_code:
                message = f"{use.function} uses {use.name}, whose value is not a part of any state."
                raise NeedsReplay(f"{message} {_KEEP}", use.place)
            # Each process begins with the value from before the check, and so all share that.
            with contextlib.suppress(LookupError):
                self.context_values[thing] = thing.get()
                yield self.context_values[thing], use

        elif thing is os.environ:
            # No step can change it, because a replay refuses that.
            return

        elif any(hasattr(cls, name) for name in _CHANGING) or cls.__module__ == "asyncio.locks":
            # It is a library's container, in which a change could not be noticed.
            message = f"{use.name} is one {cls.__name__} for all processes."
            raise ProtocolError(f"{message[0].upper()}{message[1:]} {_KEEP}", use.place)

    def _visit_class(self, cls: type, use: Use) -> _Parts:
        """Visits the methods and the class attributes of each of the user's bases of a class."""
        for base in cls.__mro__:
            self.may_do_io |= _may_do_io(base.__module__)
            if base in self._bases or not self.is_own_module(base.__module__):
                continue
            self._bases.add(base)
            self.classes.append(base)

            # An enum fills caches in its namespace, so only its members are watched.
            is_enum = issubclass(base, enum.Enum)
            if is_enum:
                for member in getattr(base, "__members__", {}).values():
                    yield member, use
            else:
                self._watch_namespace(base, use)

            for name, member in list(vars(base).items()):
                # From 3.14 on, the compiler keeps the annotations in a function, which is no code
                # of the protocol.
                if name in ("__annotate__", "__annotate_func__"):
                    continue
                # A metaclass has made its classes before the check.
                if issubclass(base, type) and name in ("__init__", "__new__"):
                    continue
                if name == "__new__" and not is_enum:
                    member = getattr(member, "__func__", member)
                is_reserved = name.startswith(("__", "_quorate_")) or name in DECLARATIONS
                is_data = not is_enum and not is_reserved
                if is_data or isinstance(member, types.FunctionType):
                    self.named.append((name, member))
                    place = self.attributes.get(name, [use.place])[0]
                    yield member, Use(use.function, f"{base.__name__}.{name}", place)

            # The generated `__init__` of a dataclass calls these.
            for field in vars(base).get("__dataclass_fields__", {}).values():
                if field.default_factory is not dataclasses.MISSING:
                    yield field.default_factory, use._replace(name=f"{base.__name__}.{field.name}")

    def _watch_namespace(self, owner: Any, use: Use) -> None:
        """Watches the attributes of a class or of a module for changes."""
        saved = dict(vars(owner))
        live = types.MappingProxyType(vars(owner))
        self._copies.append((live, saved, use._replace(name=owner.__name__)))
        self._owners.append((owner, saved))
        self._watched.add(id(owner if isinstance(owner, type) else vars(owner)))

    def _refuse_forbidden(self, thing: object, use: Use) -> None:
        """Refuses a forbidden built-in function or module, and all that comes from one."""
        # `q.timeout` raises this in the function that it cancels, so handlers may name it.
        if thing is asyncio.CancelledError:
            return
        # A duration reads no clock.
        if thing is datetime.timedelta or type(thing) is datetime.timedelta:
            return

        # A `__hash__` method may call `hash`, as usual.
        for name, advice in _BUILTINS.items():
            if thing is getattr(builtins, name) and use.function != "__hash__":
                self.uses_identity = True
                if not self._allows_any_code:
                    raise NeedsReplay(f"{use.function} uses {name}. {advice}", use.place)

        modules: list[Any]
        if isinstance(thing, types.ModuleType):
            modules = [thing.__name__]
        elif thing is weakref.finalize:
            # Its callback may run when Python exits.
            modules = ["atexit"]
        elif callable(thing):
            # `random.choice` is a bound method, which is recognised by the class of its object.
            owner = member_or(None, thing, "__self__")
            defined_in = getattr(thing, "__module__", None)
            modules = [type(thing).__module__, defined_in, type(owner).__module__]
        else:
            modules = [type(thing).__module__]

        if "inspect" in modules:
            self.may_bypass_tracing = True
        for module in modules:
            self.uses_packages |= self._is_of_package(str(module))
            self.may_do_io |= _may_do_io(module)

            forbidden = _forbidden_module(module)
            self.uses_asyncio |= forbidden in ("asyncio", "_asyncio")
            self.uses_clock |= forbidden in ("time", "datetime", "_datetime")
            if forbidden and not self._allows_any_code:
                message = f"{use.function or use.name} uses {forbidden.lstrip('_')}."
                raise NeedsReplay(f"{message} {_MODULES[forbidden]}", use.place)

    def names_errors_of_packages(self) -> bool:
        """Returns true if the code names a class of exceptions that a package defines."""
        values: list[Any] = []
        for _, value in self.named:
            values += value if type(value) is tuple else [value]
        errors = [value for value in values if isinstance(value, type)]
        return any(
            issubclass(error, Exception) and self._is_of_package(error.__module__)
            for error in errors
        )

    def _is_of_package(self, module: str) -> bool:
        """Returns true unless a module is Python's, ours, a test tool's or the user's."""
        package = module.partition(".")[0]
        is_of_python = package in sys.stdlib_module_names or package in (PACKAGE, "None")
        return not (is_of_python or package in TEST_TOOLS or self.is_own_module(module))

    def _visit_function(self, function: types.FunctionType, use: Use) -> _Parts:
        """Visits what a function wraps. If it is the user's, visits its defaults and its code."""
        code = function.__code__
        name = function.__name__
        yield getattr(function, "__wrapped__", None), use
        if not self.is_own_function(function):
            # `functools.singledispatch` keeps its implementations there.
            if isinstance(registry := getattr(function, "registry", None), Mapping):
                yield tuple(registry.values()), use
            # The wrapper that a decorator makes has the `__module__` of what it wraps.
            if hasattr(function, "__wrapped__"):
                self.uses_packages |= self._is_of_package(str(function.__globals__.get("__name__")))
            return

        self.functions.append(function)
        if code.co_flags & inspect.CO_COROUTINE:
            self.coroutines.append(function)

        if use.function:
            yield from self._visit_attributes(function, use)
        head = (code.co_filename, code.co_firstlineno)
        for default in defaults_of(function):
            yield default, Use(name, f"a default argument of {name}", head)

        yield from self._visit_code(function)
        for module, place in local_imports(function):
            yield from self._visit_import(module, Use(name, module, place))

    def _visit_attributes(self, function: types.FunctionType, use: Use) -> _Parts:
        """Visits the attributes of a function that code names, since it can keep state there."""
        if id(vars(function)) not in self._visited:
            self.fields += vars(function).items()
            yield vars(function), use._replace(name=f"an attribute of {function.__name__}")

    def _visit_code(self, function: types.FunctionType) -> _Parts:
        """Visits each global and outer variable that a function names, and notes its attributes."""
        name = function.__name__
        outer_variables = closure(function)
        # The object that the last instruction has loaded, if it is known, and if it is a module.
        loaded: Any = _UNKNOWN
        module: types.ModuleType | None = None
        # Whether the other branch of a conditional expression may have loaded another object.
        is_conditional = False

        listed = list(instructions(function.__code__))
        for index, (instruction, place) in enumerate(listed):
            operation = instruction.opname
            operand = instruction.argval
            is_outer = "DEREF" in operation and operand in function.__code__.co_freevars
            _refuse_assignment(name, instruction, is_outer, place)
            is_conditional |= instruction.is_jump_target
            if operation == "IS_OP":
                self._note_identity(function, _UNKNOWN if is_conditional else loaded, place)
            is_conditional &= operation.endswith(("_ATTR", "_METHOD", "EXTENDED_ARG"))
            if operation == "RAISE_VARARGS":
                self.can_raise = True
            if isinstance(operand, str) and operand in _UNTRACED:
                self.may_bypass_tracing = True

            # This finds the object that the instruction names, if it lies outside the function.
            thing = None
            if operation == "LOAD_GLOBAL":
                thing = function.__globals__.get(operand, getattr(builtins, operand, None))
            elif is_outer:
                thing = outer_variables.get(operand)
            elif operation.endswith(("_ATTR", "_METHOD")):
                self._note_attribute(instruction, loaded, place)
                if module:
                    thing = getattr(module, operand, None)
            if thing is not None and not _only_names_allowed_class(thing, listed[index + 1][0]):
                kind = "outer variable" if is_outer else "global"
                self.named.append((operand, thing))
                use = Use(name, f"the {kind} {operand}", place)
                is_receiver = listed[index + 1][0].opname.endswith(("_ATTR", "_METHOD"))
                yield from self._visit_use(thing, use, module, is_receiver)
                if thing is globals or thing is sys.modules:
                    yield from self._visit_siblings(function, use)

            module = thing if isinstance(thing, types.ModuleType) else None
            if operation == "LOAD_ATTR" and isinstance(loaded, type):
                loaded = member_or(_UNKNOWN, loaded, operand)
            elif operation == "LOAD_COMMON_CONSTANT" and listed[index - 1][0].opname == "COPY":
                # From 3.14 on, `all(... for ...)` begins with a hidden test that `all` is still the
                # built-in function. That `is` compares no states, so it is allowed like `is None`.
                loaded = None
            elif operation in ("LOAD_CONST", "LOAD_COMMON_CONSTANT"):
                loaded = operand
            elif operation != "EXTENDED_ARG":
                loaded = _UNKNOWN if thing is None else thing

    def _note_identity(self, function: types.FunctionType, loaded: object, place: Place) -> None:
        """Notes an `is` that could tell an object from its copy. `loaded` is its right operand."""
        # A special method such as `__eq__` may use `is` as a shortcut.
        if isinstance(loaded, _UNIQUE_TYPES) or function.__name__.startswith("__"):
            return

        message = "A state is copied between steps, so `is` cannot tell its parts apart."
        advice = "Write == or !=."
        if PREDICATE.fullmatch(function.__name__):
            try:
                definition = definition_of(function)
            except MissingSource as missing:
                gap = f"the source of {function.__name__} is missing"
                advice = f"It may compare processes, but {gap}, so nothing shows that. {missing}"
            else:
                lists = self._process_lists
                if definition and place[1] in lines_that_compare_processes(definition, lists):
                    return

        self.uses_identity = True
        self.identity_tests[function.__name__] = place
        if not self._allows_any_code:
            raise NeedsReplay(f"{message} {advice}", place)

    def _note_attribute(self, instruction: Instruction, receiver: object, place: Place) -> None:
        """Records an instruction that reads, assigns or deletes an attribute of `receiver`."""
        name = instruction.argval
        self.attributes[name].append(place)
        if instruction.opname == "STORE_ATTR":
            self.assigned.add(name)
        elif instruction.opname.startswith("LOAD"):
            self.loaded.add(name)

        # `dict.items(d)` would get past the subclass that notices reads of the order of `d`.
        is_unbound_method = receiver is dict and name != "fromkeys"
        if is_unbound_method or name == "__class__":
            self.needs_exact_types = True

    def _visit_import(self, name: str, use: Use) -> _Parts:
        """Visits all of a module that a function imports for itself."""
        self._refuse_forbidden(types.ModuleType(name), use)
        try:
            module = importlib.import_module(name)
        except Exception:
            # The handler gets the same exception, if it comes so far.
            return
        yield module, use

    def _visit_whole_module(self, module: types.ModuleType, use: Use) -> _Parts:
        """Visits all of a module that goes into a variable, because its uses are not followed."""
        name = module.__name__
        if not self.is_own_module(name):
            return
        self._watch_module(module, use)

        for key, thing in list(vars(module).items()):
            use_of_member = use._replace(name=f"{name}.{key}")
            if isinstance(thing, types.ModuleType):
                if self.is_own_module(thing.__name__):
                    self._inner_modules.append((key, thing, use_of_member))
            elif not key.startswith("__"):
                self.module_members.append((key, thing))
                yield thing, use_of_member

    def _visit_siblings(self, function: types.FunctionType, use: Use) -> _Parts:
        """Visits the functions of a module whose code may look them up, as in `globals()[name]`."""
        for key, thing in list(function.__globals__.items()):
            if isinstance(thing, types.FunctionType):
                self.module_members.append((key, thing))
                yield thing, use._replace(name=f"the global {key}")

    def _watch_module(self, module: types.ModuleType, use: Use) -> None:
        if id(vars(module)) not in self._watched and self.is_own_module(module.__name__):
            self._watch_namespace(module, use)

    def _visit_use(
        self, thing: object, use: Use, within: types.ModuleType | None, is_receiver: bool
    ) -> _Parts:
        """Visits an object that code names, either directly or as an attribute of a module
        `within`.

        A module of the user is watched for changes. If it only `is_receiver` of an attribute, its
        other members are left out. What is within a library's module is only compared with the
        forbidden names.
        """
        self._refuse_forbidden(thing, use)
        if isinstance(thing, types.ModuleType) and is_receiver:
            self._watch_module(thing, use)
        elif within is None or self.is_own_module(within.__name__):
            yield thing, use
            # A method has been visited from its class already.
            if isinstance(thing, types.FunctionType) and self.is_own_function(thing):
                yield from self._visit_attributes(thing, use)
        else:
            self.reached.append((thing, use))


def _refuse_stream(thing: object, use: Use) -> None:
    """Refuses a stream that leads to the outside, and an object of Python that writes to one.

    `print` and `csv` fill its buffer from C, where no profiler sees it.
    """
    streams = [thing]
    if type(thing) is subprocess.Popen:
        streams = [thing.stdin]
    elif type(thing) is csv.DictWriter:
        return _refuse_stream(thing.writer, use)
    elif type(thing).__module__ in ("_csv", "_pickle"):
        streams = [getattr(part, "__self__", None) for part in gc.get_referents(thing)]

    for stream in streams:
        if what := effect_of_writing(stream):
            raise ProtocolError(outside_message(what, f"Through {use.name}, this"), use.place)


def _only_names_allowed_class(thing: object, following: Instruction) -> bool:
    """Returns true for the module in `asyncio.CancelledError` and in `datetime.timedelta`."""
    is_attribute = following.opname in ("LOAD_ATTR", "LOAD_METHOD")
    if thing is datetime:
        return is_attribute and following.argval == "timedelta"
    return thing is asyncio and is_attribute and following.argval == "CancelledError"


def _refuse_assignment(
    function: str, instruction: Instruction, is_outer: bool, place: Place
) -> None:
    """Refuses an assignment to a global, or to an outer variable if the operand `is_outer`."""
    operation = instruction.opname
    if operation.startswith(("STORE", "DELETE")) and (is_outer or "GLOBAL" in operation):
        kind = "outer variable" if is_outer else "global"
        raise ProtocolError(f"{function} changes the {kind} {instruction.argval}. {_KEEP}", place)


def closure(function: Any) -> dict[str, Any]:
    """Returns the outer variables of a function that have a value."""
    cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
    empty = types.CellType()
    return {name: cell.cell_contents for name, cell in cells if cell != empty}
