"""What a class can declare beside its handlers: actions, roles and parameters.

Terms:

- An *action* is a step that a process may take by itself, without a message or a timer.
- The *group* is the n processes of the checked class. A *role* adds processes of another class,
  such as clients or a store.
- A *parameter* is a setting with several values, each of which is checked.
- A *constant* is a role or a parameter. It is declared as a class attribute, but its value depends
  on the check, so it is a descriptor that looks the value up when a handler reads it.
"""

from __future__ import annotations

import dis
import inspect
import re
from collections.abc import Callable, Iterator
from typing import Any, NoReturn, TypeVar, overload

from ._api import Base, Durable, Protocol, Service
from ._awaitables import split_arguments
from ._errors import ProtocolError, QuestionError, caller
from ._values import Process

T = TypeVar("T")
S = TypeVar("S", bound=Service)

#: The most processes in one role.
COUNT_MAX = 16

#: The most values of one parameter.
VALUES_MAX = 1000

#: The names of the methods that state a requirement. The groups are its kind and its name.
PREDICATE = re.compile(
    r"(invariant|leads_to|eventually_always|reachable|lemma)s?(?:_(\w+))?|is_final"
)

#: The attribute in which a service keeps the object that it serves.
SERVED = "state"

HANDLERS = ("start", "on_input", "on_message", "on_timer", "lies")


def action(method: Callable[..., Any] | None = None, *, fair: bool | str = False) -> Any:
    """Marks a method of a `Protocol` as a step that a process may take by itself, at any time.

    The action is enabled in the states in which it would change, send or output something. If it is
    `fair` and stays enabled, it is taken in the end. With `fair="strong"`, it is also taken if it
    becomes enabled again and again without staying enabled. An action that is not fair may never be
    taken. While an `async def` action waits, the process does not start it a second time.

    Write `@q.action` or `@q.action(fair=True)` above a method that takes only `self`. Any other
    use raises `ProtocolError`.
    """

    def mark(method: Any) -> Any:
        if not inspect.isfunction(method) or fair not in (False, True, "strong"):
            forms = '@q.action, @q.action(fair=True) or @q.action(fair="strong")'
            raise ProtocolError(f"Write {forms} above a method.", caller())
        # The engines take the fairness as a number: 0 for none, 1 for weak, 2 for strong.
        vars(method)["_quorate_fairness"] = [False, True, "strong"].index(fair)
        return method

    return mark if method is None else mark(method)


class Constant:
    """A class attribute whose value is given by the check."""

    def __get__(self, process: Any, owner: type) -> Any:
        if process is None:
            return self
        return process._quorate.read_size("a parameter").constants[id(self)]

    def __set__(self, process: Any, value: Any) -> None:
        process._quorate.refuse("A parameter or a role cannot be changed. Use another name.")

    def _refuse(self, *_: Any) -> NoReturn:
        """Refuses a test of the descriptor itself, as in `if Lock.is_fenced`, which is constant."""
        raise ProtocolError("Read a parameter or a role from a process: self.NAME.", caller())

    __bool__ = __eq__ = _refuse
    __hash__ = object.__hash__


class Role(Constant):
    """The marker that `role` leaves in a class. `size` may have "n", "f" and "restarts"."""

    def __init__(self, cls: type[Protocol], size: dict[str, Any]) -> None:
        self.cls = cls
        self.size = size


def _serving(factory: Callable[[], Any]) -> type[Service]:
    """Returns a service that makes an object at each boot, and lets others call its methods."""

    def start(self: Service) -> None:
        setattr(self, SERVED, factory())

    name = getattr(getattr(factory, "func", factory), "__name__", "")
    members = {"start": start, "_quorate_factory": staticmethod(factory), "__module__": __name__}
    return type(name if name.isidentifier() else "Service", (Service,), members)


# The attribute holds the names of processes. To a type checker, the name of a service is that
# service, so that an editor completes its methods.
@overload
def role(  # type: ignore[overload-overlap]
    cls: type[S], count: None = None, f: int | None = None, restarts: bool | None = None
) -> S: ...
@overload
def role(  # type: ignore[overload-overlap]
    cls: type[S], count: int, f: int | None = None, restarts: bool | None = None
) -> tuple[S, ...]: ...
@overload
def role(
    cls: type[Protocol],
    count: int | None = None,
    f: int | None = None,
    restarts: bool | None = None,
) -> tuple[Process, ...]: ...
@overload
def role(
    cls: Callable[[], Any],
    count: int | None = None,
    f: int | None = None,
    restarts: bool | None = None,
) -> Any: ...
def role(
    cls: Any,
    count: int | None = None,
    f: int | None = None,
    restarts: bool | None = None,
) -> Any:
    """Declares processes of another class, which count towards neither n nor f.

    Write it in the body of the checked class, as in `clients = q.role(Client, 2)`. Then
    `self.clients` is the tuple of their names. For a `Service` without a `count`, the attribute is
    a single name instead of a tuple. All classes of the protocol can read that attribute.
    `broadcast` does not reach these processes.

    At most `f` of them crash for good: by default none, or one if their class says
    `faults = "crash"`. They crash and restart if they have durable attributes, or with `restarts`.

    `cls` may also be any other class, or a function without arguments that makes an object, as in
    `redis = q.role(fakeredis.FakeRedis)`. The role is then a service that makes that object at each
    boot, and whose public methods are those of the object. A predicate gets the object itself.

    Raises `ProtocolError` if `cls` is none of these, or unless `count` is 1 to 16.
    """
    is_protocol = isinstance(cls, type) and issubclass(cls, Protocol)
    if not is_protocol:
        if (
            not callable(cls)
            or isinstance(cls, Base)
            or (isinstance(cls, type) and issubclass(cls, Base))
        ):
            message = (
                "q.role needs a subclass of q.Protocol or of q.Service, or what makes an object."
            )
            raise ProtocolError(f"{message} Write q.role(Client, 2).", caller())
        cls = _serving(cls)

    # The arguments take precedence over the keywords of the class statement.
    size = dict(cls._quorate_size)
    for key, value in (("n", count), ("f", f), ("restarts", restarts)):
        if value is not None:
            size[key] = value

    processes = size.get("n", 1)
    if type(processes) is not int or not 1 <= processes <= COUNT_MAX:
        message = f"A role has 1 to {COUNT_MAX} processes."
        raise ProtocolError(f"{message} Write q.role(Client, 2).", caller())
    return Role(cls, size)


class Parameter(Constant):
    """The marker that `parameter` leaves in a class."""

    def __init__(self, values: dict[str, Any]) -> None:
        #: Each value by its text. The first is the default.
        self.values = values

    def read(self, name: str, text: str | None) -> Any:
        """Returns the value that `--set` names, or the default. Raises `QuestionError`."""
        if text is None:
            return next(iter(self.values.values()))
        if text in self.values:
            return self.values[text]

        # A value that is not listed is allowed too, so that one can see how the protocol breaks.
        for value in self.values.values():
            if type(value) is int and re.fullmatch(r"-?[0-9]{1,18}", text):
                return int(text)
            if type(value) is bool and text.lower() in ("true", "false", "yes", "no", "1", "0"):
                return text.lower() in ("true", "yes", "1")
        raise QuestionError(f"{name} cannot be {text!r}: take {' or '.join(self.values)}")


def parameter(*values: Any) -> Any:
    """Declares a constant, and the values (or the `range`) for which the protocol is correct.

    Write it in the body of the class, as in `retries = q.parameter(1, 2, 3)`, and read it as
    `self.retries`. The first value is the default. A check tries the others too, unless
    `--set NAME=VALUE` picks one.

    Raises `ProtocolError` unless there are 1 to 1,000 different ints, bools, words or `None`.
    """
    if len(values) == 1 and isinstance(values[0], range | list | tuple):
        # One value more than the limit is enough to refuse a huge range.
        values = tuple(values[0][: VALUES_MAX + 1])

    # A value is selected by its text, so each needs a different one that fits in a command line.
    by_text = {str(value): value for value in values if type(value) in (int, bool, str, type(None))}
    are_words = all(re.fullmatch(r"[\w-]+", text) for text in by_text)
    if not (are_words and len(by_text) == len(values) and 0 < len(values) <= VALUES_MAX):
        message = f"A parameter has 1 to {VALUES_MAX} different ints, bools or words."
        raise ProtocolError(f"{message} Write q.parameter(1, 2, 3).", caller())
    return Parameter(by_text)


def declared(cls: type, kind: type[T]) -> dict[str, T]:
    """Returns the class attributes of one type, in the order in which they were first defined."""
    members: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        members.update(vars(base))
    return {name: member for name, member in members.items() if isinstance(member, kind)}


def takes(function: Any, count: int) -> bool:
    """Returns true if a function can be called with `count` positional arguments."""
    try:
        inspect.signature(function).bind(*range(count))
    except (TypeError, ValueError):
        return False
    return True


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
    for instruction in dis.get_instructions(code):
        # `self.value` is an attribute, and not the parameter.
        if "ATTR" in instruction.opname:
            continue
        # Since Python 3.13, one instruction may load two variables.
        operand = instruction.argval
        if operand == name or (type(operand) is tuple and name in operand):
            return True
    return False


def written(cls: type) -> set[str]:
    """Returns the names that a class sets itself, or inherits from another class of the user."""
    return {name for base in cls.__mro__ if base not in Service.__mro__ for name in vars(base)}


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
        #: Whether its processes are replayed (`_replay.py`).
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
