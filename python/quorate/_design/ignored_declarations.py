"""Refuses a declaration that is misspelt, or that stands where nothing reads it.

A *declaration* is a class attribute by which the user describes the model, such as `links`. Python
accepts any class attribute. So without these checks `link = "lossy"` would leave the links
reliable, and the verdict would answer another question than the one that was asked.

The *design* is the checked class with all that is known of it. A *role* is a class of further
processes, and a *constant* is a role or a parameter. A *shipped* class comes with this package or
with Python. The `inspection` says which attributes the user's code reads and assigns. An attribute
that the code reads is the user's own, whatever its name is, and is mostly left alone.
"""

from __future__ import annotations

import ast
import builtins
import difflib
import inspect
import re
from collections.abc import Iterator
from datetime import timedelta
from fractions import Fraction
from typing import Any, NoReturn

from quorate._analysis.class_bodies import Syntax, annotations_of, is_plain_function, last_name
from quorate._analysis.source_gaps import Sources
from quorate._api.classes import Durable, Protocol, Service
from quorate._api.instants import Clocks, ticks_of
from quorate._api.roles import HANDLERS, PREDICATE, Constant, Parameter, declared, written
from quorate._design.design import Design
from quorate._design.role_classes import RoleClass
from quorate._errors import ProtocolError
from quorate._source.attribute_lines import line_of_attribute, line_of_class
from quorate._source.files_and_cells import Definition
from quorate._source.places import PACKAGE

#: The declarations about the network, which only a `Protocol` has.
_OF_NETWORK = (
    "timing",
    "links",
    "fifo",
    "queue_self_messages",
    "optional_requests",
    "repeat_requests",
    "recovery_ms",
    "max_iterations",
    "max_overlaps",
    "max_cancellations",
)

#: The declarations that hold for all processes, and are read only from the checked class.
_OF_DESIGN = (*_OF_NETWORK, "problem", "bound", "promises", "watch", "sequential")

#: What is a keyword of the class statement, or of `q.role`.
_KEYWORDS = ("n", "f", "restarts")

#: All that a class declares by a name.
_DECLARED = (*_OF_DESIGN, *_KEYWORDS, "faults", "assumes")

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

#: The keywords of `Clocks`.
_CLOCK_BOUNDS = ("drift", "pause", "skew", "resolution", "jump", "boots")

#: The names that suggest a bound on the delay of a message.
_DELAY = re.compile(r"delay|latenc|^(delta|rtt|round_trip)(_|$)", re.IGNORECASE)

#: The options that bound a search. A class has no say in those.
_BOUNDS = ("max_crashes", "max_restarts", "max_timeouts", "max_losses", "max_lies")


def refuse_ignored_declarations(design: Design) -> None:
    """Raises `ProtocolError` for the first declaration that would have no effect."""
    all_roles = design.all_roles
    for role in all_roles:
        settings = _shipped_settings(role.cls)
        for owner, name, value in _plain_attributes(role.cls):
            _check_place(design, role, owner, name, value)
            _check_spelling(design, role, owner, name, value, settings)

    inspection = design.inspection
    never_read = inspection.assigned - inspection.loaded
    for name in sorted(never_read):
        if name in (*_OF_NETWORK, "restarts") and not name.startswith("max_"):
            message = f"{name} is a declaration, so to assign it in a handler has no effect."
            advice = _advice_for(name, design.cls)
            raise ProtocolError(f"{message} {advice}", inspection.attributes[name][0])

    # The remaining mistakes can be seen only in the source.
    bases = (base for cls in design.classes for base in cls.__mro__)
    classes = [base for base in bases if inspection.is_own_class(base)]
    syntax = Syntax(classes, inspection.functions, inspection.sources, _may_declare)
    for role in design.roles:
        _check_hidden_constants(design, role)
        _check_hidden_attributes(design, role, syntax)
    for role in all_roles:
        for base in role.cls.__mro__:
            if base in syntax.classes:
                _compare_mixin(base, *syntax.classes[base], inspection.sources)
                _check_repetitions(role, *syntax.classes[base])
                _check_annotations(role, *syntax.classes[base])
        _check_unknown_handlers(design, role, syntax)
    _check_stray_functions(design, syntax)


def _may_declare(cls: type) -> bool:
    """Returns true if a class has a declaration, or an annotation that may be meant as one."""
    return bool(annotations_of(cls)) or not vars(cls).keys().isdisjoint(_DECLARED)


def _is_shipped(cls: type) -> bool:
    return cls.__module__.partition(".")[0] in (PACKAGE, "builtins")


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
    """Says where the declaration `name` belongs, for it to apply to `cls`."""
    if name not in _KEYWORDS:
        return f"Write it in the body of {cls.__name__}."

    keyword = "restarts=True" if name == "restarts" else f"{name}=1"
    base = "Service" if issubclass(cls, Service) else "Protocol"
    return f"Write it in the class statement, as in class {cls.__name__}(q.{base}, {keyword})."


def _check_place(design: Design, role: RoleClass, owner: type, name: str, value: object) -> None:
    """Refuses a declaration with the right name in the wrong class, or in the wrong form."""
    if name in ("n", "f") and not design.in_rounds:
        _refuse(owner, name, "does not set the size of the group", _advice_for(name, role.cls))
    if isinstance(value, Clocks) and value != getattr(design.cls, "clocks", None):
        if name == "clocks":
            why = "has no effect in a role, because it holds for the whole design"
            _refuse(owner, name, why, _advice_for(name, design.cls))
        _refuse(owner, name, "has no effect", f"Call it clocks, in {design.cls.__name__}.")
    # An attribute that the code reads is the user's own, such as a counter of restarts.
    if name in design.inspection.loaded:
        return

    if name == "clocks" and isinstance(value, str | dict) or value is Clocks:
        _refuse(owner, name, "has no effect", "Write clocks = q.Clocks(drift=0.01, pause=20).")
    if name in _CLOCK_BOUNDS and design.model.clocks and isinstance(value, int | float | str):
        _refuse(owner, name, "has no effect", f"Write clocks = q.Clocks({name}={value!r}).")
    if _DELAY.search(name):
        _check_delay(design, owner, name, value)
    if name in _BOUNDS:
        option = name.replace("_", "-")
        _refuse(owner, name, "has no effect", f"Give the check --{option}, or {name}=.")

    # In each case below, a value that agrees with what holds anyway misleads nobody.
    if design.in_rounds:
        if name in (*_OF_NETWORK, "restarts") and value != getattr(design.model, name, False):
            advice = "Give the check that option, or write a subclass of q.Protocol."
            _refuse(owner, name, "has no effect in rounds", advice)
    elif name == "restarts":
        if value != role.restarts:
            _refuse(owner, name, "has no effect", _advice_for(name, role.cls))
    elif name in _OF_DESIGN and not role.is_group:
        # A role may repeat what the design says, for example if both have one base class.
        agrees = value == getattr(design.cls, name) or (name == "problem" and value is None)
        if not agrees:
            why = "has no effect in a role, because it holds for the whole design"
            _refuse(owner, name, why, _advice_for(name, design.cls))


def _check_delay(design: Design, owner: type, name: str, value: object) -> None:
    """Refuses an attribute that no code reads, and that looks like the bound on delays."""
    is_data = isinstance(value, int | float | str | tuple | list | timedelta | Fraction | Parameter)
    if not is_data or name in design.inspection.assigned or design.in_rounds:
        return
    # The declaration itself passes, and so does a constant from which it has its value.
    if design.model.delay.is_declared and ticks_of(value) == design.model.delay.ticks:
        return

    if design.model.timing != "asynchronous":
        advice = f"To bound the delay of a message, write delay = <ms> in {design.cls.__name__}."
        _refuse(owner, name, "is never read, so it has no effect", advice)
    if name == "delay" or design.model.clocks:
        declarations = 'timing = "synchronous" and delay = <ms>'
        advice = f"To bound it, write {declarations} in {design.cls.__name__}."
        _refuse(owner, name, "has no effect, because a message may take any time", advice)


def _shipped_settings(cls: type) -> set[str]:
    """Returns the public data attributes of `Protocol`, and of the shipped bases of a class."""
    names = set()
    for base in (*cls.__mro__, *Protocol.__mro__):
        if not _is_shipped(base):
            continue
        for name, member in vars(base).items():
            if not name.startswith("_") and not hasattr(member, "__get__"):
                names.add(name)
    return names


def _check_spelling(
    design: Design, role: RoleClass, owner: type, name: str, value: object, known: set[str]
) -> None:
    """Refuses an attribute that no code mentions, and that looks like one of the `known` ones."""
    if name in known or name in _KEYWORDS or name in design.inspection.attributes:
        return
    if not isinstance(value, str | int | float | list | tuple):
        return

    # It may be betrayed by its spelling, by its meaning, or by its value.
    word = name.lower()
    near = difflib.get_close_matches(word, sorted({*known, "restarts"}), 1, 0.75)
    if near:
        meant = near[0]
    elif word in _SYNONYMS:
        meant = _SYNONYMS[word]
    elif isinstance(value, str) and value in _VALUES:
        meant = _VALUES[value]
    else:
        return

    # In `LINKS = "lossy"` with `links = LINKS` below it, the first is only a constant.
    if meant in vars(owner) and vars(owner)[meant] == value:
        return

    advice = f"Did you mean {meant}?"
    if meant in _KEYWORDS:
        advice += f" {_advice_for(meant, role.cls)}"
    _refuse(owner, name, "is never read, so it has no effect", advice)


def _owner(cls: type, name: str) -> type:
    """Returns the base of a class from which it has the attribute `name`."""
    return next(base for base in cls.__mro__ if name in vars(base))


def _advice_for_role(role: RoleClass, name: str) -> str:
    """Says how to give a role another value of its attribute `name`."""
    owner = _owner(role.cls, name)
    where = f"a subclass of {owner.__name__}" if _is_shipped(owner) else owner.__name__
    return f"Set {name} only in {where}, or use another name."


def _check_hidden_constants(design: Design, role: RoleClass) -> None:
    """Refuses a parameter or a role in whose place a role would read an attribute of its own."""
    names_of_role = written(role.cls)
    for name, constant in declared(design.cls, Constant).items():
        # A class that inherits the constant and replaces it does so on purpose.
        is_inherited = any(vars(base).get(name) is constant for base in role.cls.__mro__)
        if is_inherited or name not in names_of_role:
            continue
        hiding = inspect.getattr_static(role.cls, name)
        if inspect.isroutine(hiding):
            continue

        # `log = q.role(Log)` is natural for a class with the state `log`, and nobody confuses them.
        is_state = isinstance(hiding, Durable | property) or name in design.inspection.assigned
        why = f"is hidden from {role.name} by {_owner(role.cls, name).__name__}.{name}"
        if isinstance(constant, Parameter):
            _refuse(_owner(design.cls, name), name, why, _advice_for_role(role, name))
        if not is_state:
            _refuse(_owner(design.cls, name), name, why, "Remove that attribute, or rename it.")


def _check_hidden_attributes(design: Design, role: RoleClass, syntax: Syntax) -> None:
    """Refuses an attribute of the checked class that seems meant to replace one of a role.

    An example is `duration_ms = 500` beside `lease = q.role(Lease)`: the lease would keep its own.
    """
    all_bases = {base for cls in design.classes for base in cls.__mro__}
    role_bases = all_bases - set(design.cls.__mro__)
    role_names = {declared_role.name for declared_role in design.roles}
    names_of_role = written(role.cls)

    for owner, name, value in _plain_attributes(design.cls):
        is_in_both = name in names_of_role and owner not in role.cls.__mro__
        if not is_in_both or name in _DECLARED or isinstance(value, Constant | Durable):
            continue
        role_value = inspect.getattr_static(role.cls, name)
        is_equal = type(role_value) is type(value) and role_value == value
        if name not in design.inspection.loaded or is_equal:
            continue

        # If the checked class reads the attribute itself, then each class simply has its own.
        if owner in syntax.classes and syntax.is_only_attribute_of(name, role_bases, role_names):
            why = f"has no effect, because {role.name} reads its own {name}"
            _refuse(owner, name, why, _advice_for_role(role, name))


def _compare_mixin(cls: type, file: str, statement: ast.ClassDef, sources: Sources) -> None:
    """Notes an edit that has given a base class a declaration which the loaded class lacks.

    Python keeps no code of the body of a class that is no protocol, so only its names can tell.
    """
    if line_of_class(cls):
        return
    loaded = {*vars(cls), *getattr(cls, "__dataclass_fields__", ())}
    for node in statement.body:
        if not loaded.issuperset(_significant_names(node, set(HANDLERS))):
            sources.note_edit(file, cls.__name__)


def _check_repetitions(role: RoleClass, file: str, statement: ast.ClassDef) -> None:
    """Refuses a predicate, a handler or a declaration that a later one of its class replaces."""
    handlers = {*HANDLERS, *role.methods, *dict(role.actions), "rounds", "send", "receive"}
    # It has the line of each such definition that nothing has read since.
    lines: dict[str, int] = {}
    for node in statement.body:
        # What is read, as by `@name.setter` or `old = name`, is not lost.
        for part in ast.walk(node):
            if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Load):
                lines.pop(part.id, None)

        for name in _significant_names(node, handlers):
            if name in lines:
                message = f"{statement.name} has {name} twice, so line {lines[name]} has no effect."
                advice = "Rename one." if PREDICATE.fullmatch(name) else "Join them, or remove one."
                raise ProtocolError(f"{message} {advice}", (file, node.lineno))
            lines[name] = node.lineno


def _significant_names(node: ast.stmt, handlers: set[str]) -> list[str]:
    """Returns the handlers, predicates and declarations that a statement of a class defines."""
    names = []
    if isinstance(node, Definition) and is_plain_function(node):
        if node.name in handlers or PREDICATE.fullmatch(node.name):
            names.append(node.name)
    elif isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
        for part in ast.walk(node):
            if isinstance(part, ast.Name) and type(part.ctx) is ast.Store and part.id in _DECLARED:
                names.append(part.id)
    return names


def _is_value(annotation: ast.expr) -> bool:
    """Returns true for an annotation that is no type, not even one in quotes."""
    match annotation:
        case ast.Constant(str(text)):
            is_name = hasattr(builtins, text) or text[:1].isupper()
            return not (is_name or any(sign in text for sign in "[|."))
    return isinstance(annotation, ast.Constant | ast.List | ast.Tuple | ast.Set)


def _check_annotations(role: RoleClass, file: str, statement: ast.ClassDef) -> None:
    """Refuses a declaration with a colon in the place of its equals sign: `links: "lossy"`."""
    for node in statement.body:
        if not isinstance(node, ast.AnnAssign) or node.value:
            continue
        name = ast.unparse(node.target)
        if not _is_meant_as_value(role, name, node.annotation):
            continue

        message = f"{statement.name}.{name} is only an annotation, so it has no effect."
        if name in _KEYWORDS:
            advice = _advice_for(name, role.cls)
        else:
            advice = f"Write {name} = {ast.unparse(node.annotation)}."
        raise ProtocolError(f"{message} {advice}", (file, node.lineno))


def _is_meant_as_value(role: RoleClass, name: str, annotation: ast.expr) -> bool:
    """Returns true if `name: annotation` makes sense only as an assignment."""
    match annotation:
        case ast.Call():
            return last_name(annotation) in ("durable", "parameter", "role")
        case ast.Constant(value) if value in _VALUES:
            return True
        case ast.Name(class_name) if name == "sequential":
            # Its value is a class, and so looks like a type.
            return name not in written(role.cls) and class_name not in ("type", "Any")
    return name in _DECLARED and _is_value(annotation)


def _check_unknown_handlers(design: Design, role: RoleClass, syntax: Syntax) -> None:
    """Refuses a method such as `on_restart`, which neither Quorate nor the user's code calls."""
    # With `getattr(self, "on_" + kind)`, any such method may be called.
    if syntax.computes_names or syntax.is_incomplete:
        return

    known = {*HANDLERS, *dict(role.actions), *syntax.mentioned, *design.inspection.attributes}
    for name in sorted(written(role.cls) - known):
        owner = _owner(role.cls, name)
        if not name.startswith("on_") or owner not in syntax.classes:
            continue

        file, statement = syntax.classes[owner]
        for node in statement.body:
            if isinstance(node, Definition) and node.name == name and is_plain_function(node):
                advice = _advice_for_handler(name, design.in_rounds)
                raise ProtocolError(f"{name} is never called. {advice}", (file, node.lineno))


def _advice_for_handler(name: str, in_rounds: bool) -> str:
    """Names the handler that is spelt almost like `name`, or else all handlers."""
    near = difflib.get_close_matches(name, HANDLERS, 1, 0.8)
    if near:
        return f"Did you mean {near[0]}?"

    if in_rounds:
        handlers = "start, send and receive"
    else:
        handlers = "start, which runs at every boot, on_input, on_message and on_timer"
    return f"The handlers are {handlers}. Call it from one of them, or remove it."


def _check_stray_functions(design: Design, syntax: Syntax) -> None:
    """Refuses a predicate or a handler that its indentation has put outside of its class."""
    if syntax.is_incomplete:
        return

    known = {"self", "processes", "messages", "outputs", *design.constants}
    used = {
        (function.__code__.co_filename, function.__name__)
        for function in design.inspection.functions
    }
    for file, node in syntax.free_functions:
        parameters = [parameter.arg for parameter in node.args.args]
        is_predicate = PREDICATE.fullmatch(node.name) and parameters and {*parameters} <= known
        is_handler = node.name in HANDLERS and parameters[:1] == ["self"]
        if not (is_predicate or is_handler) or not is_plain_function(node):
            continue

        # A class may have been given the function without its name, as by `locals()`.
        is_method = (file, node.name) in used and (file, node.name) not in syntax.methods
        if node.name not in syntax.variables and not is_method:
            message = f"{node.name} is not a method, and nothing uses it."
            advice = "Indent it like the other methods of its class."
            raise ProtocolError(f"{message} {advice}", (file, node.lineno))
