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

import inspect
import re
from collections.abc import Callable
from typing import Any, NoReturn, TypeVar, overload

from quorate._api.classes import Base, Protocol, Service
from quorate._api.values import Process
from quorate._errors import ProtocolError, QuestionError
from quorate._source.places import caller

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

    def mark(method: object) -> Any:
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

    def __set__(self, process: Any, value: object) -> None:
        process._quorate.refuse("A parameter or a role cannot be changed. Use another name.")

    def _refuse(self, *_: object) -> NoReturn:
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


def parameter(*values: object) -> Any:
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


def written(cls: type) -> set[str]:
    """Returns the names that a class sets itself, or inherits from another class of the user."""
    return {name for base in cls.__mro__ if base not in Service.__mro__ for name in vars(base)}
