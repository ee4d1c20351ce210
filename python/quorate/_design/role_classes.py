"""What is known of the class of each role, and of the group."""

from __future__ import annotations

import dataclasses
import inspect
import itertools
import re
import types
from collections.abc import Callable, Iterator, Mapping, Sequence
from string import ascii_uppercase
from typing import Any

from quorate._api.classes import Durable, Service
from quorate._api.roles import HANDLERS, PREDICATE, SERVED, Constant, Role, declared, takes, written
from quorate._api.subclasses import hidden_subclass
from quorate._api.values import Process
from quorate._api.waits import split_arguments
from quorate._errors import ProtocolError
from quorate._source.bytecode import own_instructions


def _may_read_value(on_input: object) -> bool:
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


@dataclasses.dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class RoleClass:
    """The class of a role or of the group, with its number of processes and their faults."""

    cls: Any
    #: The name by which a predicate asks for these processes.
    name: str
    is_group: bool
    #: The keywords of `q.role` and of the class statement, such as "n" and "f".
    size: Mapping[str, Any]
    #: Whether its attribute and its parameter in a predicate are one process, and no sequence.
    is_single: bool
    #: The number of its processes, or 0 for a group that leaves n to the check.
    count: int
    #: What its processes are called in a report, such as "client" for client0 and client1.
    singular: str
    #: The durable attributes, with the values that they have before any write.
    first_values: Mapping[str, Any]

    has_inputs: bool
    takes_value: bool
    reads_inputs: bool
    #: Whether an `on_input` can outlast its step, because it waits or spawns a task.
    has_waiting_requests: bool
    #: The name and the fairness of each action.
    actions: tuple[tuple[str, int], ...]
    #: The methods that other processes can call.
    methods: tuple[str, ...]
    #: What makes the object that it serves, if it serves one.
    factory: Callable[[], Any] | None
    #: Whether only the object can tell which methods it has.
    has_unknown_methods: bool
    #: Whether any message but a reply would be an error, so that it waits for no other.
    takes_only_replies: bool

    #: How many of them may crash for good, and whether they restart. See `with_faults`.
    f: int = 0
    restarts: bool = False
    #: The names of the guarantees that are assumed of it, if it is a shipped service.
    guarantees: frozenset[str] = frozenset()
    #: The class attributes that handlers assign. Each process begins with them as its own.
    defaults: tuple[tuple[str, Any], ...] = ()

    def signed_method(self, name: str) -> Callable[..., Any] | None:
        """Returns a method whose first parameter is `self`, or `None` if none is known."""
        if self.factory is None:
            class_member: Callable[..., Any] = getattr(self.cls, name)
            return class_member
        method = inspect.getattr_static(self.factory, name, None)
        return method if inspect.isfunction(method) and isinstance(self.factory, type) else None

    def serve(self, process: object, name: str, arguments: tuple[Any, ...]) -> Any:
        """Calls a method for another process. Returns its result, or its coroutine."""
        positional, keywords = split_arguments(arguments)
        if self.factory is None:
            return getattr(type(process), name)(process, *positional, **keywords)

        # An iterator, such as the cursor of a database, cannot be sent. Its items can.
        result = getattr(getattr(process, SERVED), name)(*positional, **keywords)
        return list(result) if isinstance(result, Iterator) else result

    def with_faults(self, faults: str, usual_f: int, most: int) -> RoleClass:
        """Returns it with `restarts` and `f`. That is `usual_f` by default, and at most `most`."""
        owner = self.cls.__name__
        f = self.size.get("f", 0 if faults == "none" else usual_f)
        # Durable attributes would be pointless without restarts, so they turn restarts on.
        restarts = self.size.get("restarts", faults != "none" and bool(self.first_values))

        if "f" in self.size and not self.count:
            raise ProtocolError(f"{owner} has an f and no n. Write both, as in n=3, f=1.")
        if type(f) is not int or not 0 <= f <= most:
            raise ProtocolError(f"The f of {owner} can be 0 to {most}, and not {f!r}.")
        if type(restarts) is not bool:
            raise ProtocolError(f"restarts of {owner} can be True or False, not {restarts!r}.")
        if faults == "none" and (f or restarts):
            message = f'{owner} says faults = "none". Remove that, or its f and restarts.'
            raise ProtocolError(message)
        return dataclasses.replace(self, f=f, restarts=restarts)


def read_role(
    cls: type, name: str = "processes", size: Mapping[str, Any] | None = None
) -> RoleClass:
    """Reads the class of a role, or without a `size` that of the group."""
    is_group = size is None
    if size is None:
        size = getattr(cls, "_quorate_size", {})
    is_single = issubclass(cls, Service) and not (is_group or "n" in size)

    marked = _marked_actions(cls)
    methods = _remote_methods(cls, marked)
    factory = getattr(cls, "_quorate_factory", None)
    if isinstance(factory, type):
        public = (member for member in dir(factory) if not member.startswith("_"))
        methods = [member for member in public if callable(getattr(factory, member, None))]
    is_opaque = not isinstance(factory, type) or hasattr(factory, "__getattr__")

    durable = declared(cls, Durable)
    on_input = getattr(cls, "on_input", None)
    takes_value = takes(on_input, 2)
    return RoleClass(
        cls=cls,
        name=name,
        is_group=is_group,
        size=types.MappingProxyType(dict(size)),
        is_single=is_single,
        count=size.get("n", 0 if is_group else 1),
        singular=_word(name if is_single else size.get("name", "")),
        first_values=types.MappingProxyType({key: durable[key].first for key in sorted(durable)}),
        has_inputs=on_input is not None,
        takes_value=takes_value,
        reads_inputs=takes_value and _may_read_value(on_input),
        has_waiting_requests=inspect.iscoroutinefunction(on_input),
        # A subclass removes an action by setting it to `None`.
        actions=tuple((key, marked[key]) for key in marked if getattr(cls, key) is not None),
        methods=tuple(methods),
        factory=factory,
        has_unknown_methods=factory is not None and is_opaque,
        takes_only_replies=not issubclass(cls, Service) and not hasattr(cls, "on_message"),
    )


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
        extended = hidden_subclass(role.cls, added)

        # Processes are named after their class, unless two roles have the same one.
        singular = name if role_classes.count(role.cls) > 1 else role.cls.__name__
        roles.append(read_role(extended, name, {**role.size, "name": singular}))
    return roles, constants


def roots_of(*roles: RoleClass) -> list[object]:
    """Returns all from which the code of some roles can be reached."""
    return [root for role in roles for root in (role.cls, role.factory) if root is not None]


def with_distinct_names(roles: Sequence[RoleClass]) -> list[RoleClass]:
    """Makes the names of processes, such as client0, unambiguous in scripts and reports.

    A role is renamed to roleA, roleB, ... if its name could be taken for an id such as p0, or for a
    process of another role.
    """
    taken = {"p"}
    renamed = []
    for role, letter in zip(roles, itertools.cycle(ascii_uppercase)):
        stem = role.singular.rstrip("0123456789")
        is_numbered = role.is_group or role.count > 1
        # The first process of a class S3 would be s30.
        blurs_number = is_numbered and stem != role.singular
        is_ambiguous = not stem[:1].isalpha() or stem in taken or blurs_number
        if role.count and is_ambiguous:
            stem = f"role{letter}"
            role = dataclasses.replace(role, singular=stem)
        taken.add(stem)
        renamed.append(role)
    return renamed
