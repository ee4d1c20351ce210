"""Refuses a declaration that is misspelt, or that stands where nothing reads it.

Python accepts any class attribute. So without these checks `link = "lossy"` would leave the links
reliable, and the verdict would answer another question than the one that was asked.
"""

from __future__ import annotations

import difflib
import inspect
from collections.abc import Iterator
from typing import Any, NoReturn

from ._api import Protocol, Service, line_of_attribute
from ._errors import ProtocolError
from ._roles import RoleClass

#: A `Declaration` of `_declaration.py`, which imports this module.
Declaration = Any

#: The declarations about the network, which only a `Protocol` has.
_OF_NETWORK = (
    "timing",
    "links",
    "fifo",
    "queue_self_messages",
    "optional_requests",
    "repeat_requests",
    "recovery_ms",
)

#: The declarations that hold for all processes, and are read only from the checked class.
_OF_DESIGN = (*_OF_NETWORK, "problem", "bound", "promises", "watch", "sequential")

#: What is a keyword of the class statement, or of `q.role`.
_KEYWORDS = ("n", "f", "restarts")

#: The values that betray a declaration under any name, as in `network = "lossy"`.
_VALUES = {
    **dict.fromkeys(["lossy", "tcp"], "links"),
    **dict.fromkeys(["asynchronous", "synchronous"], "timing"),
    **dict.fromkeys(["crash", "omission", "general-omission", "byzantine"], "faults"),
}

#: Other words for a declaration, most of which are options of the command.
_SYNONYMS = {
    **dict.fromkeys(["lossy", "loss", "losses", "duplicates", "network"], "links"),
    **dict.fromkeys(["asynchronous", "synchronous"], "timing"),
    **dict.fromkeys(["byzantine", "failures"], "faults"),
    **dict.fromkeys(["ordered", "reorder"], "fifo"),
    **dict.fromkeys(["require", "requires"], "promises"),
    **dict.fromkeys(["crashes", "can_crash"], "f"),
    "assumptions": "assumes",
}

#: The options that bound a search. A class has no say in those.
_BOUNDS = ("max_crashes", "max_restarts", "max_timeouts", "max_losses", "max_lies")


def refuse_ignored_declarations(subject: Declaration) -> None:
    """Raises `ProtocolError` for the first declaration that would have no effect."""
    for role in (subject.members, *subject.roles):
        for owner, name, value in _plain_attributes(role.cls):
            _check_place(subject, role, owner, name, value)
            _check_spelling(subject, role, owner, name, value)

    inspection = subject.inspection
    for name in sorted({*_OF_NETWORK, "restarts"} & inspection.assigned - inspection.loaded):
        message = f"{name} is a declaration, so to assign it in a handler has no effect."
        advice = _advice_for(name, subject.cls)
        raise ProtocolError(f"{message} {advice}", inspection.attributes[name][0])


def _is_shipped(cls: type) -> bool:
    return cls.__module__.partition(".")[0] in (__package__, "builtins")


def _plain_attributes(cls: type) -> Iterator[tuple[type, str, Any]]:
    """Yields the user's class attributes that are in effect, each with the class that sets it."""
    for name in dir(cls):
        owner = next((base for base in cls.__mro__ if name in vars(base)), object)
        if name.startswith("_") or _is_shipped(owner):
            continue
        value = vars(owner)[name]
        is_code = inspect.isroutine(value) or isinstance(value, property)
        if not is_code:
            yield owner, name, value


def _refuse(owner: type, name: str, why: str, advice: str) -> NoReturn:
    raise ProtocolError(f"{owner.__name__}.{name} {why}. {advice}", line_of_attribute(owner, name))


def _advice_for(name: str, cls: type) -> str:
    if name in _KEYWORDS:
        keyword = f"{name}={'True' if name == 'restarts' else '1'}"
        base = "Service" if issubclass(cls, Service) else "Protocol"
        return f"Write it in the class statement, as in class {cls.__name__}(q.{base}, {keyword})."
    return f"Write it in the body of {cls.__name__}."


def _check_place(subject: Declaration, role: RoleClass, owner: type, name: str, value: Any) -> None:
    """Refuses a declaration with the right name in the wrong class, or in the wrong form."""
    # An attribute that the code reads is the user's own, such as a counter of restarts.
    is_own = name in subject.inspection.loaded
    if name in ("n", "f") and not subject.in_rounds:
        _refuse(owner, name, "does not set the size of the group", _advice_for(name, role.cls))
    if name == "restarts" and not subject.in_rounds and not is_own and value != role.restarts:
        _refuse(owner, name, "has no effect", _advice_for(name, role.cls))
    if name in _BOUNDS and not is_own:
        option = name.replace("_", "-")
        _refuse(owner, name, "has no effect", f"Give the check --{option}, or {name}=.")

    if is_own or name not in (*_OF_DESIGN, "restarts"):
        return
    if subject.in_rounds and name in (*_OF_NETWORK, "restarts"):
        if value != getattr(subject, name, False):
            advice = "Give the check that option, or write a subclass of q.Protocol."
            _refuse(owner, name, "has no effect in rounds", advice)
    elif not role.is_group and name in _OF_DESIGN:
        # A role may repeat what the design says, for example if both have one base class.
        agrees = value == getattr(subject.cls, name) or name == "problem" and value is None
        if not agrees:
            why = "has no effect in a role, because it holds for the whole design"
            _refuse(owner, name, why, _advice_for(name, subject.cls))


def _check_spelling(
    subject: Declaration, role: RoleClass, owner: type, name: str, value: Any
) -> None:
    """Refuses an attribute that no code mentions, and that looks like a declaration."""
    shipped = (base for base in (*role.cls.__mro__, *Protocol.__mro__) if _is_shipped(base))
    members = ((key, it) for base in shipped for key, it in vars(base).items())
    known = {key for key, it in members if not key.startswith("_") and not hasattr(it, "__get__")}
    is_plain = isinstance(value, str | int | float | list | tuple)
    if name in {*known, *_KEYWORDS} or name in subject.inspection.attributes or not is_plain:
        return

    word = name.lower()
    near = difflib.get_close_matches(word, sorted({*known, "restarts"}), 1, 0.75)
    by_value = _VALUES.get(value) if isinstance(value, str) else None
    meant = next(iter(near), None) or _SYNONYMS.get(word) or by_value

    # In `LINKS = "lossy"` with `links = LINKS` below it, the first is only a constant.
    if meant and not (meant in vars(owner) and vars(owner)[meant] == value):
        advice = f" {_advice_for(meant, role.cls)}" if meant in _KEYWORDS else ""
        _refuse(owner, name, "is never read, so it has no effect", f"Did you mean {meant}?{advice}")
