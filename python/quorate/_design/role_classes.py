"""What is known of the class of each role, and of the group."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from typing import Any

from quorate._api.classes import Durable, Service
from quorate._api.roles import HANDLERS, PREDICATE, SERVED, Constant, Role, declared, takes, written
from quorate._api.values import Process
from quorate._api.waits import split_arguments
from quorate._errors import ProtocolError
from quorate._source.bytecode import own_instructions


def _may_read_value(on_input: Any) -> bool:
    """Returns false only if the bytecode of `on_input(self, value)` never touches `value`.

    A check then need not try different inputs. So every doubt must give true.
    """
    code = getattr(on_input, "__code__", None)
    if code is None or code.co_argcount < 2:
        return True
    if "locals" in code.co_names or "vars" in code.co_names:
        return True

    name = code.co_varnames[1]
    for instruction, _ in own_instructions(code):
        # `self.value` is an attribute, and not the parameter.
        if "ATTR" in instruction.opname:
            continue
        # Since Python 3.13, one instruction may load two variables.
        operand = instruction.argval
        if operand == name or (type(operand) is tuple and name in operand):
            return True
    return False


class RoleClass:
    """The class of a role, or without a `size` that of the group. `declaration.rs` reads it."""

    def __init__(self, cls: type, name: str = "processes", size: Any = None) -> None:
        self.cls: Any = cls
        #: The name by which a predicate asks for these processes.
        self.name = name
        self.is_group = size is None
        self._size = getattr(cls, "_quorate_size", {}) if size is None else size
        #: Whether its attribute and its parameter in a predicate are one process, and no sequence.
        self.is_single = issubclass(cls, Service) and not (self.is_group or "n" in self._size)
        #: The number of its processes, or 0 for a group that leaves n to the check.
        self.count: int = self._size.get("n", 0 if self.is_group else 1)
        #: What its processes are called in a report, such as "client" for client0 and client1.
        self.singular = _word(name if self.is_single else self._size.get("name", ""))

        #: How many of them may crash for good, and whether they restart. See `read_faults`.
        self.f = 0
        self.restarts = False

        #: The durable attributes, with the values that they have before any write.
        durable = declared(cls, Durable)
        self.first_values = {key: durable[key].first for key in sorted(durable)}
        #: Those values as a frozen record, once there is a codec.
        self.durable: Any = None
        #: The names of the guarantees that are assumed of it, if it is a shipped service.
        self.guarantees: set[str] = set()
        #: The class attributes that handlers assign. Each process begins with them as its own.
        self.defaults: dict[str, Any] = {}

        on_input = getattr(cls, "on_input", None)
        self.has_inputs = on_input is not None
        self.takes_value = takes(on_input, 2)
        self.reads_inputs = self.takes_value and _may_read_value(on_input)
        self.has_waiting_requests = inspect.iscoroutinefunction(on_input)

        marked = _marked_actions(cls)
        #: The name and the fairness of each action. A subclass removes one by setting it to `None`.
        self.actions = [(key, marked[key]) for key in marked if getattr(cls, key) is not None]
        #: The methods that other processes can call.
        self.methods = _remote_methods(cls, marked)
        #: What makes the object that it serves, if it serves one.
        self.factory: Any = getattr(cls, "_quorate_factory", None)
        if isinstance(self.factory, type):
            members = (name for name in dir(self.factory) if not name.startswith("_"))
            self.methods = [name for name in members if callable(getattr(self.factory, name, None))]
        #: Whether only the object can tell which methods it has.
        self.has_unknown_methods = self.factory is not None and (
            not isinstance(self.factory, type) or hasattr(self.factory, "__getattr__")
        )
        #: Whether its processes are replayed (`_execution/replay/executor.py`).
        self.is_replayed = False
        #: Whether any message but a reply would be an error, so that it waits for no other.
        self.takes_only_replies = not issubclass(cls, Service) and not hasattr(cls, "on_message")

    def signed_method(self, name: str) -> Any:
        """Returns a method whose first parameter is `self`, or `None` if none is known."""
        if self.factory is None:
            return getattr(self.cls, name)
        method = inspect.getattr_static(self.factory, name, None)
        return method if inspect.isfunction(method) and isinstance(self.factory, type) else None

    def serve(self, process: Any, name: str, arguments: tuple[Any, ...]) -> Any:
        """Calls a method for another process. Returns its result, or its coroutine."""
        positional, keywords = split_arguments(arguments)
        if self.factory is None:
            return getattr(type(process), name)(process, *positional, **keywords)

        # An iterator, such as the cursor of a database, cannot be sent. Its items can.
        result = getattr(getattr(process, SERVED), name)(*positional, **keywords)
        return list(result) if isinstance(result, Iterator) else result

    def read_faults(self, faults: str, usual_f: int, most: int) -> None:
        """Sets `restarts` and `f`, which is `usual_f` without a keyword, and at most `most`."""
        owner = self.cls.__name__
        size = self._size
        self.f = size.get("f", 0 if faults == "none" else usual_f)
        # Durable attributes would be pointless without restarts, so they turn restarts on.
        self.restarts = size.get("restarts", faults != "none" and bool(self.first_values))

        if "f" in size and not self.count:
            raise ProtocolError(f"{owner} has an f and no n. Write both, as in n=3, f=1.")
        if type(self.f) is not int or not 0 <= self.f <= most:
            raise ProtocolError(f"The f of {owner} can be 0 to {most}, and not {self.f!r}.")
        if type(self.restarts) is not bool:
            raise ProtocolError(f"restarts of {owner} can be True or False, not {self.restarts!r}.")
        if faults == "none" and (self.f or self.restarts):
            message = f'{owner} says faults = "none". Remove that, or its f and restarts.'
            raise ProtocolError(message)


def _marked_actions(cls: type) -> dict[str, int]:
    """Returns the fairness of each action by its name. A method that overrides one is one too."""
    fairness = {}
    for base in reversed(cls.__mro__):
        for name, member in vars(base).items():
            if inspect.isfunction(member) and "_quorate_fairness" in vars(member):
                fairness[name] = vars(member)["_quorate_fairness"]
    return fairness


def _remote_methods(cls: type, actions: dict[str, int]) -> list[str]:
    """Returns the public methods of a service that are no handlers, actions or predicates."""
    if not issubclass(cls, Service):
        return []

    methods = []
    for name in sorted(written(cls) - {*HANDLERS, *actions}):
        if name.startswith("_") or PREDICATE.fullmatch(name):
            continue
        if not inspect.isfunction(inspect.getattr_static(cls, name)):
            continue
        # A call is found by `Process.__getattr__`, which Python skips for what an int has.
        if name in dir(Process):
            raise ProtocolError(f"The name of a process is an int, which has {name}. Rename it.")
        methods.append(name)
    return methods


def _word(name: str) -> str:
    """Returns a name in letters and digits: "lock_server" gives "lockServer", and "DB" "db"."""
    first, *rest = re.findall(r"[^\W_]+", name) or [""]
    word: str = first + "".join(part.capitalize() for part in rest)
    if word.isupper():
        return word.lower()
    return word[:1].lower() + word[1:]


def read_roles(cls: type) -> tuple[list[RoleClass], dict[str, Constant]]:
    """Returns the roles of the checked class, and the constants of all classes by name."""
    shared = declared(cls, Constant)
    constants = dict(shared)
    declared_roles = declared(cls, Role)
    role_classes = [role.cls for role in declared_roles.values()]

    roles = []
    for name, role in declared_roles.items():
        # A role may add a parameter. It may not add a role, or give a name a second meaning.
        for key, constant in declared(role.cls, Constant).items():
            is_clash = constants.setdefault(key, constant) is not constant
            is_nested_role = type(constant) is Role and key not in shared
            if is_clash or is_nested_role:
                raise ProtocolError(f"Declare {key} only in {cls.__name__}. Its roles can read it.")

        # The shared constants go into a subclass, because other designs may use the same class.
        added = {key: constant for key, constant in shared.items() if not hasattr(role.cls, key)}
        extended = type(role.cls.__name__, (role.cls,), {**added, "__module__": __name__})

        # Processes are named after their class, unless two roles have the same one.
        singular = name if role_classes.count(role.cls) > 1 else role.cls.__name__
        roles.append(RoleClass(extended, name, {**role.size, "name": singular}))
    return roles, constants


def roots_of(role: RoleClass) -> list[Any]:
    """Returns all from which the code of a role can be reached."""
    return [role.cls] if role.factory is None else [role.cls, role.factory]
