"""Refuses a class whose constructor, handlers or actions cannot be called as they are written."""

from __future__ import annotations

import inspect
from typing import Any

from quorate._api.classes import Rounds, Service
from quorate._api.problems import PROBLEMS
from quorate._api.roles import takes
from quorate._api.threshold import check_class
from quorate._design.declaration import Declaration
from quorate._design.role_classes import RoleClass
from quorate._errors import ProtocolError
from quorate._source.places import Place, head

#: The handlers, each with its parameters after `self`.
_ROUNDS = {"rounds": "", "start": "value", "send": "round", "receive": "round, inbox"}


_PROTOCOL = {"start": "", "on_input": "value", "on_message": "sender, message", "on_timer": "name"}


def check_signatures(declared: Declaration) -> None:
    """Raises `ProtocolError` for the first method that is missing or does not fit."""
    for role in declared.all_roles:
        _check_construction(declared, role.cls)
        _check_handlers(declared, role)
    if declared.only_counts:
        check_class(declared.cls, declared.problem.name)


def _check_construction(declared: Declaration, cls: Any) -> None:
    """Refuses a class that `object.__new__` and a `__dict__` would not rebuild faithfully."""
    if abstract := sorted(vars(cls).get("__abstractmethods__", ())):
        message = f"{cls.__name__} does not define the abstract method {abstract[0]}."
        raise ProtocolError(message, head(getattr(cls, abstract[0])))

    metaclass: type = type(cls)
    if metaclass.__call__ is not type.__call__:
        message = "__call__ of a metaclass is never called. Set the attributes in start()."
        raise ProtocolError(message, head(metaclass.__call__))

    for base in cls.__mro__:
        if base in (*Service.__mro__, Rounds):
            continue
        if "__new__" in vars(base):
            message = "__new__ is never called. Set the attributes in __init__() or start()."
            raise ProtocolError(message, declared.head("__new__"))
        if vars(base).get("__slots__"):
            message = f"Attributes in {base.__name__}.__slots__ would be lost. Remove it."
            raise ProtocolError(message)

    if not takes(cls.__init__, 1):
        message = "__init__ gets no arguments. It can read self.me, self.n and self.f."
        raise ProtocolError(message, declared.head("__init__"))


def _check_handlers(declared: Declaration, role: RoleClass) -> None:
    """Refuses a handler or an action that is missing, or that cannot be called as it is."""
    cls = role.cls
    problem = declared.problem
    optional = {"on_timer"}
    if problem.is_own:
        optional |= {"on_input", "on_message"}
    if not PROBLEMS[problem.name].has_inputs:
        optional.add("on_input")

    handlers = dict(_ROUNDS if declared.in_rounds else _PROTOCOL)
    if problem.is_own and role.has_inputs and not role.takes_value:
        handlers["on_input"] = ""
    actions = [(name, "") for name, _ in role.actions]

    for name, parameters in [*handlers.items(), *actions]:
        handler = getattr(cls, name, None)
        if handler is None and name in optional:
            continue

        wanted = f"def {name}(self, {parameters})" if parameters else f"def {name}(self)"
        if not callable(handler):
            message = f"{cls.__name__} lacks a handler. Write {wanted}."
            if name == "on_input" and not problem.is_own:
                message += " If only your own invariants are to hold, write problem = None."
            raise ProtocolError(message)
        sends_to_each = name == "send" and takes(handler, 3)
        if not takes(handler, len(parameters.split()) + 1) and not sends_to_each:
            message = f"{name} has the wrong parameters. Write {wanted}."
            raise ProtocolError(message, head(handler))
        refuse_coroutine(handler, head(handler), may_wait=not declared.in_rounds)

    for name in role.methods if role.factory is None else ():
        method = getattr(cls, name)
        refuse_coroutine(method, head(method), may_wait=True)


def refuse_coroutine(function: Any, place: Place, may_wait: bool = False) -> None:
    """Refuses a function whose body a call would not run.

    That is a generator, and also an `async def` unless it `may_wait`.
    """
    is_generator = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    if is_generator or (inspect.iscoroutinefunction(function) and not may_wait):
        words = "yield" if may_wait else "yield and async"
        message = f"{function.__name__} would never run. Write it without {words}."
        raise ProtocolError(message, place)
