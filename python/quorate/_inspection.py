"""Reads the bytecode of a class, and of all that it calls, for what lies outside its state.

Clocks, randomness and assignments to globals are refused at once. Mutable objects that handlers
can reach are copied, so that a change is noticed after the step that makes it.
"""

from __future__ import annotations

import builtins
import collections
import copy
import dis
import enum
import functools
import importlib
import inspect
import sys
import types
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ._api import DECLARATIONS, Durable
from ._errors import Place, ProtocolError, is_library
from ._objects import has_equality, slots_of

_CHOOSE = "Write self.choose([0, 1]) in a Protocol: both are then searched."
_CLOCK = "A process has no clock. Write self.set_timer(name, ms=100) in a Protocol."
_UNIQUE = "Its result differs from run to run. Use self.me with a counter in the state."
_OUTSIDE = "A handler may use only its attributes and its arguments."

#: What to write instead of a module, or of a built-in function.
_MODULES = {
    **dict.fromkeys(["random", "_random", "secrets", "numpy.random"], _CHOOSE),
    **dict.fromkeys(["time", "datetime", "_datetime"], _CLOCK),
    "uuid": _UNIQUE,
    **dict.fromkeys(["os", "posix", "nt", "pathlib", "socket", "subprocess"], _OUTSIDE),
    **dict.fromkeys(["threading", "_thread", "multiprocessing"], _OUTSIDE),
    "asyncio": "Take q.sleep, q.timeout, q.gather, q.until or q.spawn, whose steps are searched.",
    **dict.fromkeys(["ctypes", "gc", "importlib"], _OUTSIDE),
}
_BUILTINS = {
    **dict.fromkeys(["id", "hash"], _UNIQUE),
    **dict.fromkeys(["open", "input", "eval", "exec", "globals", "__import__"], _OUTSIDE),
}

_CONTAINERS = (list, dict, set, collections.deque, bytearray)
_DESCRIPTORS = (property, classmethod, functools.cached_property, functools.partialmethod)
#: The types whose objects keep their identity when a state is copied.
_UNIQUE_TYPES = (type(None), bool, type, enum.Enum)
#: With these a handler can reach an attribute past `with_footprints`.
_UNTRACED = ("__getattribute__", "__setattr__", "__delattr__", "__getstate__", "__dict__")
_UNKNOWN = object()
_KEEP = "Keep it in an attribute of self."


class Use(NamedTuple):
    """A name in a function."""

    function: str
    name: str
    place: Place


def _forbidden_module(module: Any) -> str | None:
    prefixes = str(module).split(".")
    return next((it for it in (prefixes[0], ".".join(prefixes[:2])) if it in _MODULES), None)


def _changed(handler: str, name: str, place: Place) -> ProtocolError:
    return ProtocolError(f"{handler} changed {name}, which all processes share. {_KEEP}", place)


def instructions(code: types.CodeType) -> Iterator[tuple[dis.Instruction, Place]]:
    """Yields the instructions of a function and of those nested in it."""
    starts, line = dict(dis.findlinestarts(code)), code.co_firstlineno
    for instruction in dis.get_instructions(code):
        line = starts.get(instruction.offset) or line
        yield instruction, (code.co_filename, line)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from instructions(constant)


class Inspection:
    """What the handlers of a class can reach.

    Raises `ProtocolError` if that could make a verdict false.
    """

    def __init__(self, *classes: type) -> None:
        methods = (
            member for cls in classes for base in cls.__mro__ for member in vars(base).values()
        )
        own = (method for method in methods if isinstance(method, types.FunctionType))
        own = (
            method for method in own if not str(method.__module__).startswith(f"{__package__}._")
        )
        #: The files of the class, which are the user's even if they are installed.
        self.files = {method.__code__.co_filename for method in own}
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
        #: The user's functions that are an `async def`.
        self.coroutines: list[Any] = []
        #: The mutable objects that all processes share, by address.
        self.shared: dict[int, tuple[Any, Use]] = {}
        #: Whether the code may tell a subclass of `dict` or `set` from its base, or bypass it.
        self.needs_exact_types = False
        #: Whether the code may reach an attribute without its class noticing, as `inspect` can.
        self.may_bypass_tracing = False
        self._copies: list[tuple[Any, Any, Use]] = []
        self._slots: list[tuple[Any, str, Any, Use]] = []
        self._visited: dict[int, Any] = {}
        #: Whether the code has an `assert` or a `raise`.
        self.can_raise = False
        for cls in classes:
            self._visit(cls, Use("", cls.__name__, ("", 0)))

    def is_own(self, file: str) -> bool:
        # The methods that dataclasses generate come from "<string>".
        return file in self.files or not (is_library(file) or file == "<string>")

    def _is_own_module(self, name: str) -> bool:
        if name.partition(".")[0] in sys.stdlib_module_names:
            return False
        return self.is_own(getattr(sys.modules.get(name), "__file__", None) or "")

    def is_own_class(self, cls: type) -> bool:
        """Returns true for a class of the user, and false for one of Python or of a library."""
        return self._is_own_module(cls.__module__)

    def may_start_task(self, handler: Any) -> bool:
        """Returns true if a function seems to call an `async def`, perhaps through others."""
        reached = [
            function
            for function in self.functions
            if function in (handler, inspect.unwrap(handler))
        ]
        names: set[str] = set()
        for function in reached:
            operands = (instruction.argval for instruction, _ in instructions(function.__code__))
            names.update(operand for operand in operands if isinstance(operand, str))
            outer = {id(thing) for thing in closure(function).values()}
            called = (
                callee
                for callee in self.functions
                if callee.__name__ in names or id(callee) in outer
            )
            reached += [callee for callee in called if callee not in reached]

        # Any `async def` may be the one that is found under another name, or a computed one.
        candidates = self.functions if "spawn" in names else reached
        return any(candidate in self.coroutines for candidate in candidates)

    def check_shared(self, handler: str) -> None:
        """Raises `ProtocolError` if an object outside the state has changed."""
        for thing, slot, saved, use in self._slots:
            if getattr(thing, slot, None) is not saved:
                raise _changed(handler, use.name, use.place)
        for live, saved, use in self._copies:
            if live == saved:
                continue
            name, place = use.name, use.place
            if isinstance(live, types.MappingProxyType):
                # Python itself adds some attributes to a class.
                keys = [key for key in {*live, *saved} if live.get(key) is not saved.get(key)]
                keys = [key for key in keys if not key.startswith("__")]
                if not keys:
                    saved.update(live)
                    continue
                name, place = f"{name}.{keys[0]}", self.attributes.get(keys[0], [place])[0]
            raise _changed(handler, name, place)

    def _visit(self, thing: Any, use: Use) -> None:
        if id(thing) in self._visited or isinstance(thing, int | str | None | Durable):
            return
        self._visited[id(thing)] = thing
        self.needs_exact_types |= thing is type
        self._refuse_forbidden(thing, use)
        if isinstance(thing, types.FunctionType):
            self._visit_function(thing, use)
        elif isinstance(thing, type):
            self._visit_class(thing, use)
        elif isinstance(thing, Iterator) and not hasattr(thing, "write"):
            message = f"{use.function} uses {use.name}, an iterator that all processes share."
            raise ProtocolError(f"{message} Keep a counter in an attribute of self.", use.place)
        elif isinstance(thing, (*_CONTAINERS, tuple, frozenset, types.MappingProxyType)):
            if isinstance(thing, _CONTAINERS):
                self.shared[id(thing)] = (thing, use)
                self._copies.append((thing, copy.copy(thing), use))
            for part in [*thing, *(thing.values() if isinstance(thing, Mapping) else ())]:
                self._visit(part, use)
        elif not isinstance(thing, types.ModuleType):
            self._visit_instance(thing, use)

    def _visit_instance(self, thing: Any, use: Use) -> None:
        cls: type = type(thing)
        if self._is_own_module(cls.__module__) or cls is types.SimpleNamespace:
            self._visit(cls, use)
            self._visit(getattr(thing, "__dict__", None), use)
            for slot in slots_of(cls):
                self._slots.append((thing, slot, getattr(thing, slot, None), use))
                self._visit(getattr(thing, slot, None), use)
            is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
            if not (is_frozen and has_equality(cls) or isinstance(thing, enum.Enum)):
                self.shared[id(thing)] = (thing, use)
        elif hasattr(thing, "cache_info"):
            code = getattr(inspect.unwrap(thing), "__code__", None)
            if code and self.is_own(code.co_filename):
                message = f"The cache of {code.co_name} is state that all processes share."
                place = (code.co_filename, code.co_firstlineno)
                raise ProtocolError(f"{message} Remove it: no step is computed twice.", place)
        elif callable(thing) or isinstance(thing, _DESCRIPTORS):
            for name in ("__wrapped__", "__func__", "__self__", "fget", "fset", "func", "args"):
                self._visit(getattr(thing, name, None), use)
        elif any(hasattr(cls, name) for name in ("__setitem__", "add", "append", "put")):
            message = f"{use.name} is one {cls.__name__} for all processes."
            raise ProtocolError(f"{message[0].upper()}{message[1:]} {_KEEP}", use.place)

    def _visit_class(self, cls: type, use: Use) -> None:
        for base in cls.__mro__:
            if not self._is_own_module(base.__module__):
                continue
            self.classes.append(base)
            is_enum = issubclass(base, enum.Enum)
            for member in getattr(base, "__members__", {}).values() if is_enum else ():
                self._visit(member, use)
            if not is_enum:
                self._copies.append(
                    (vars(base), dict(vars(base)), use._replace(name=base.__name__))
                )
            for name, member in list(vars(base).items()):
                is_data = not (is_enum or name.startswith("__") or name in DECLARATIONS)
                if (
                    is_data
                    and not name.startswith("_quorate_")
                    or isinstance(member, types.FunctionType)
                ):
                    place = self.attributes.get(name, [use.place])[0]
                    self._visit(member, Use(use.function, f"{base.__name__}.{name}", place))

    def _refuse_forbidden(self, thing: Any, use: Use) -> None:
        if isinstance(thing, types.ModuleType):
            modules: list[Any] = [thing.__name__]
        else:
            owner = getattr(thing, "__self__", None) if callable(thing) else None
            defined_in = getattr(thing, "__module__", None) if callable(thing) else None
            modules = [type(thing).__module__, defined_in, type(owner).__module__]
            for name, advice in _BUILTINS.items():
                if thing is getattr(builtins, name) and use.function != "__hash__":
                    raise ProtocolError(f"{use.function} uses {name}. {advice}", use.place)
        self.may_bypass_tracing |= "inspect" in modules
        for module in filter(None, map(_forbidden_module, modules)):
            user = use.function or use.name
            raise ProtocolError(f"{user} uses {module.lstrip('_')}. {_MODULES[module]}", use.place)

    def _visit_function(self, function: types.FunctionType, use: Use) -> None:
        code, name = function.__code__, function.__name__
        self._visit(getattr(function, "__wrapped__", None), use)
        if not self.is_own(code.co_filename):
            return
        self.functions.append(function)
        self.coroutines += [function] if code.co_flags & inspect.CO_COROUTINE else []
        if use.function:
            self._visit(vars(function), use._replace(name=f"an attribute of {name}"))
        head = (code.co_filename, code.co_firstlineno)
        for default in (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()):
            self._visit(default, Use(name, f"a default argument of {name}", head))
        cells = closure(function)
        module: Any = None
        # The object that the last instruction has loaded, if it is known.
        loaded: Any = _UNKNOWN
        for instruction, place in instructions(code):
            operation, target = instruction.opname, instruction.argval
            self.can_raise |= operation == "RAISE_VARARGS"
            self.may_bypass_tracing |= isinstance(target, str) and target in _UNTRACED
            is_outer = "DEREF" in operation and target in code.co_freevars
            if operation.startswith(("STORE", "DELETE")) and (is_outer or "GLOBAL" in operation):
                kind = "outer variable" if is_outer else "global"
                raise ProtocolError(f"{name} changes the {kind} {target}. {_KEEP}", place)
            if operation == "IS_OP" and not (
                isinstance(loaded, _UNIQUE_TYPES) or name.startswith("__")
            ):
                message = "A state is copied between steps, so `is` cannot tell its parts apart."
                raise ProtocolError(f"{message} Write == or !=.", place)
            thing, shown = None, f"the global {target}"
            if operation == "LOAD_GLOBAL":
                thing = function.__globals__.get(target, getattr(builtins, target, None))
            elif is_outer:
                thing, shown = cells.get(target), f"the outer variable {target}"
            elif operation == "IMPORT_NAME":
                self._visit_import(target, Use(name, target, place))
            elif operation.endswith(("_ATTR", "_METHOD")):
                self.attributes[target].append(place)
                self.assigned |= {target} if operation == "STORE_ATTR" else set()
                self.loaded |= {target} if operation.startswith("LOAD") else set()
                is_unbound = loaded is dict and target != "fromkeys"
                self.needs_exact_types |= is_unbound or target == "__class__"
                thing = getattr(module, target, None) if module else None
            if thing is not None:
                self._visit_use(thing, Use(name, shown, place), module)
            module = thing if isinstance(thing, types.ModuleType) else None
            if operation == "LOAD_ATTR" and isinstance(loaded, type):
                loaded = getattr(loaded, target, _UNKNOWN)
            elif operation == "LOAD_CONST":
                loaded = target
            elif operation != "EXTENDED_ARG":
                loaded = _UNKNOWN if thing is None else thing

    def _visit_import(self, name: str, use: Use) -> None:
        """Visits all of a module that a function imports for itself."""
        self._refuse_forbidden(types.ModuleType(name), use)
        try:
            module = importlib.import_module(name)
        except Exception:
            # The handler gets the same exception, if it comes so far.
            return
        self._visit_use(module, use, None)
        for key, thing in list(vars(module).items()) if self._is_own_module(name) else ():
            if not key.startswith("__") and not isinstance(thing, types.ModuleType):
                self._visit(thing, use._replace(name=f"{name}.{key}"))

    def _visit_use(self, thing: Any, use: Use, within: types.ModuleType | None) -> None:
        self._refuse_forbidden(thing, use)
        is_module = isinstance(thing, types.ModuleType)
        if is_module and id(thing) not in self._visited and self._is_own_module(thing.__name__):
            live: Mapping[str, Any] = types.MappingProxyType(vars(thing))
            self._copies.append((live, dict(live), use._replace(name=thing.__name__)))
        if within is None or self._is_own_module(within.__name__):
            self._visit(thing, use)


def closure(function: Any) -> dict[str, Any]:
    """Returns the outer variables of a function that have a value."""
    cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
    return {name: cell.cell_contents for name, cell in cells if cell != types.CellType()}


def returns_value(function: Any) -> bool:
    """Returns true if a function has a `return` with something other than `None`."""
    own = list(dis.get_instructions(inspect.unwrap(function)))
    for before, it in zip(own[:1] + own, own, strict=False):
        source = it if it.opname == "RETURN_CONST" else before
        if it.opname.startswith("RETURN") and (
            "CONST" not in source.opname or source.argval is not None
        ):
            return True
    return False
