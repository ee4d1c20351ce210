"""What a class can declare beside its handlers: actions, roles and parameters."""

from __future__ import annotations

import dis
import inspect
import re
from collections.abc import Callable
from typing import Any, NoReturn, TypeVar

from ._api import Durable, Protocol, Service
from ._errors import ProtocolError, QuestionError, caller
from ._values import Process

T = TypeVar("T")

#: The most processes in one role, and the most values of one parameter.
COUNT_MAX, VALUES_MAX = 16, 1000

#: The names of the methods that state a requirement.
PREDICATE = re.compile(
    r"(invariant|leads_to|eventually_always|reachable|lemma)s?(?:_(\w+))?|is_final"
)

HANDLERS = ("start", "on_input", "on_message", "on_timer", "lies")


def action(method: Callable[..., Any] | None = None, *, fair: bool | str = False) -> Any:
    """Marks a method of a `Protocol` as a step that a process may take by itself, at any time.

    It is enabled in the states in which it would change, send or output something. If it is `fair`
    and stays enabled, it is taken in the end. With `fair="strong"`, it is also taken if it is
    only enabled again and again. Otherwise it may never be taken. An `async def` does not begin
    again while it waits.
    """

    def mark(method: Any) -> Any:
        if not inspect.isfunction(method) or fair not in (False, True, "strong"):
            forms = '@q.action, @q.action(fair=True) or @q.action(fair="strong")'
            raise ProtocolError(f"Write {forms} above a method.", caller())
        vars(method)["_quorate_fairness"] = [False, True, "strong"].index(fair)
        return method

    return mark if method is None else mark(method)


class Constant:
    """A class attribute whose value is given by the question."""

    def __get__(self, process: Any, owner: type) -> Any:
        if process is None:
            return self
        return process._quorate.read_size("a parameter").constants[id(self)]

    def __set__(self, process: Any, value: Any) -> None:
        process._quorate.refuse("A parameter or a role cannot be changed. Take another name.")

    def _refuse(self, *_: Any) -> NoReturn:
        raise ProtocolError("Read a parameter or a role from a process: self.NAME.", caller())

    __bool__ = __eq__ = _refuse
    __hash__ = object.__hash__


class Role(Constant):
    def __init__(self, cls: type[Protocol], size: dict[str, Any]) -> None:
        self.cls, self.size = cls, size


def role(
    cls: type[Protocol],
    count: int | None = None,
    f: int | None = None,
    restarts: bool | None = None,
) -> Any:
    """Declares processes of another class, which count towards neither n nor f.

    The attribute is the tuple of their names, or the one name of a `Service` without a `count`.
    All classes of the protocol can read it. `broadcast` does not reach them.

    At most `f` of them crash for good: by default none, or one if their class says
    `faults = "crash"`. They crash and restart if they have durable attributes, or with `restarts`.
    """
    if not isinstance(cls, type) or not issubclass(cls, Protocol):
        message = "A role has a subclass of q.Protocol or of q.Service."
        raise ProtocolError(f"{message} Write q.role(Client, 2).", caller())
    given = {"n": count, "f": f, "restarts": restarts}
    size = {**cls._quorate_size, **{key: it for key, it in given.items() if it is not None}}
    if type(size.get("n", 1)) is not int or not 1 <= size.get("n", 1) <= COUNT_MAX:
        message = f"A role has 1 to {COUNT_MAX} processes."
        raise ProtocolError(f"{message} Write q.role(Client, 2).", caller())
    return Role(cls, size)


class Parameter(Constant):
    def __init__(self, values: dict[str, Any]) -> None:
        self.values = values

    def read(self, name: str, text: str | None) -> Any:
        """Returns the value that `--set` names, or the default."""
        if text is None or text in self.values:
            return self.values[text or next(iter(self.values))]
        for value in self.values.values():
            if type(value) is int and re.fullmatch(r"-?[0-9]{1,18}", text):
                return int(text)
            if type(value) is bool and text.lower() in ("true", "false", "yes", "no", "1", "0"):
                return text.lower() in ("true", "yes", "1")
        raise QuestionError(f"{name} cannot be {text!r}: take {' or '.join(self.values)}")


def parameter(*values: Any) -> Any:
    """Declares a constant with the values for which the protocol is right: several, or a `range`.

    The first is the default. A plain check tries the others too, and `--set NAME=VALUE` picks one.
    """
    if len(values) == 1 and isinstance(values[0], range | list | tuple):
        values = tuple(values[0][: VALUES_MAX + 1])
    texts = {str(it): it for it in values if type(it) in (int, bool, str, type(None))}
    are_words = all(re.fullmatch(r"[\w-]+", text) for text in texts)
    if not (0 < len(texts) == len(values) <= VALUES_MAX and are_words):
        message = f"A parameter has 1 to {VALUES_MAX} different ints, bools or words."
        raise ProtocolError(f"{message} Write q.parameter(1, 2, 3).", caller())
    return Parameter(texts)


def declared(cls: type, kind: type[T]) -> dict[str, T]:
    """Returns the class attributes of one type, in the order in which they were first defined."""
    members = {name: it for base in reversed(cls.__mro__) for name, it in vars(base).items()}
    return {name: it for name, it in members.items() if isinstance(it, kind)}


def takes(function: Any, count: int) -> bool:
    try:
        inspect.signature(function).bind(*range(count))
    except (TypeError, ValueError):
        return False
    return True


def _may_read_value(on_input: Any) -> bool:
    code = getattr(on_input, "__code__", None)
    if code is None or code.co_argcount < 2 or {"locals", "vars"} & {*code.co_names}:
        return True
    operands = (it.argval for it in dis.get_instructions(code) if "ATTR" not in it.opname)
    return any(code.co_varnames[1] in (it if type(it) is tuple else (it,)) for it in operands)


def written(cls: type) -> set[str]:
    """Returns the names that a class sets itself, or inherits from another class of the user."""
    return {name for base in cls.__mro__ if base not in Service.__mro__ for name in vars(base)}


class RoleClass:
    """The class of some processes. `Role` in `declaration.rs` reads it."""

    def __init__(self, cls: type, name: str = "processes", size: Any = None) -> None:
        self.cls: Any = cls
        self.name, self.is_group = name, size is None
        self._size = getattr(cls, "_quorate_size", {}) if size is None else size
        #: Whether its attribute and its parameter in a predicate are one process, and no sequence.
        self.is_single = issubclass(cls, Service) and not (self.is_group or "n" in self._size)
        self.count: int = self._size.get("n", 0 if self.is_group else 1)
        self.singular = _word(name if self.is_single else self._size.get("name", ""))
        self.first_values = {key: it.first for key, it in sorted(declared(cls, Durable).items())}
        #: Those values as a frozen record, once there is a codec.
        self.durable: Any = None
        self.f, self.restarts = 0, False
        #: The names of the guarantees that are assumed of it, if it is a shipped service.
        self.guarantees: set[str] = set()
        #: The class attributes that handlers assign. Each process begins with them as its own.
        self.defaults: dict[str, Any] = {}
        on_input = getattr(cls, "on_input", None)
        self.has_inputs, self.takes_value = on_input is not None, takes(on_input, 2)
        self.has_waiting_requests = inspect.iscoroutinefunction(on_input)
        self.reads_inputs = self.takes_value and _may_read_value(on_input)
        # A method that overrides an action is one too.
        marks = {
            name: vars(it)["_quorate_fairness"]
            for base in reversed(cls.__mro__)
            for name, it in vars(base).items()
            if inspect.isfunction(it) and "_quorate_fairness" in vars(it)
        }
        self.actions = [it for it in marks.items() if getattr(cls, it[0]) is not None]
        own = written(cls) - {*HANDLERS, *marks} if issubclass(cls, Service) else ()
        #: The methods that other processes can call.
        self.methods = sorted(
            name
            for name in own
            if inspect.isfunction(inspect.getattr_static(cls, name))
            and not (name.startswith("_") or PREDICATE.fullmatch(name))
        )
        for name in {*self.methods} & {*dir(Process)}:
            raise ProtocolError(f"The name of a process is an int, which has {name}. Rename it.")

    def read_faults(self, faults: str, usual_f: int, most: int) -> None:
        """Sets `restarts` and `f`, which is `usual_f` without a keyword, and at most `most`."""
        owner, size = self.cls.__name__, self._size
        self.f = size.get("f", 0 if faults == "none" else usual_f)
        self.restarts = size.get("restarts", faults != "none" and bool(self.first_values))
        if "f" in size and not self.count:
            raise ProtocolError(f"{owner} has an f and no n. Write both, as in n=3, f=1.")
        if type(self.f) is not int or not 0 <= self.f <= most:
            raise ProtocolError(f"The f of {owner} can be 0 to {most}, and not {self.f!r}.")
        if type(self.restarts) is not bool:
            raise ProtocolError(f"restarts of {owner} can be True or False, not {self.restarts!r}.")
        if faults == "none" and (self.f or self.restarts):
            raise ProtocolError(
                f'{owner} says faults = "none". Remove that, or its f and restarts.'
            )


def _word(name: str) -> str:
    """Returns a name as letters and digits, which begin with a small letter."""
    first, *others = re.findall(r"[^\W_]+", name) or [""]
    word: str = first + "".join(it.capitalize() for it in others)
    return word.lower() if word.isupper() else word[:1].lower() + word[1:]


def read_roles(cls: type) -> tuple[list[RoleClass], dict[str, Constant]]:
    """Returns the roles, and all constants. The class of a role gets those of `cls`."""
    roles, shared = [], declared(cls, Constant)
    constants = dict(shared)
    for name, role in declared(cls, Role).items():
        own = declared(role.cls, Constant)
        for key, it in own.items():
            if constants.setdefault(key, it) is not it or key not in shared and type(it) is Role:
                raise ProtocolError(f"Declare {key} only in {cls.__name__}. Its roles can read it.")
        added = {key: it for key, it in shared.items() if not hasattr(role.cls, key)}
        extended = type(role.cls.__name__, (role.cls,), {**added, "__module__": __name__})
        is_shared = [it.cls for it in declared(cls, Role).values()].count(role.cls) > 1
        singular = name if is_shared else role.cls.__name__
        roles.append(RoleClass(extended, name, {**role.size, "name": singular}))
    return roles, constants
