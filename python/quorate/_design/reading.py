"""Reads the code of a declared class into a `Design`."""

from __future__ import annotations

import dataclasses
import enum
import inspect
from collections.abc import Iterator

from quorate import _core
from quorate._analysis.assigned_constants import assigned_words_of
from quorate._analysis.inspection import Inspection
from quorate._analysis.own_class import uses_own_class
from quorate._analysis.tables import VARIABLES, Tables
from quorate._analysis.words import words_of
from quorate._api.roles import written
from quorate._coroutines.continuations import Programs
from quorate._design.assumptions import guarantees_assumed_of, read_assumptions
from quorate._design.coverage import Coverage
from quorate._design.declaration import Declaration
from quorate._design.design import Design
from quorate._design.finding_predicates import read_predicates
from quorate._design.ignored_declarations import refuse_ignored_declarations
from quorate._design.replayed_roles import (
    NEW_BALLOTS,
    guarantees_of_executors,
    inspect_roles,
    model_for,
    reaction_of,
    replay_settings_of,
    retry_for,
    waits,
)
from quorate._design.role_classes import RoleClass
from quorate._errors import NeedsReplay, ProtocolError, Unfreezable
from quorate._freezing.objects import new_codec
from quorate._retry import Choices
from quorate._source.attribute_lines import line_of_attribute


def read_design(declared: Declaration, choices: Choices) -> Design:
    """Raises `Retry` if more roles must be replayed, or `ProtocolError` to refuse the class."""
    try:
        return declared.context.copy().run(_read, declared, choices)
    except NeedsReplay as error:
        raise retry_for(declared, choices, error) from error.__cause__


def _read(declared: Declaration, choices: Choices) -> Design:
    design = _read_handlers(declared, choices)
    if not design.is_graded:
        refuse_ignored_declarations(design)

    inspection = design.inspection
    drawn = inspection.drawn_at_import() if design.has_tasks else []
    predicates = read_predicates(design)

    # A class may state all that it requires by assertions in its handlers.
    promises = design.promises
    has_requirement = promises or any(predicate.kind != "lemma" for predicate in predicates)
    if not has_requirement and inspection.can_raise:
        promises = ("no-exception",)

    return dataclasses.replace(
        design,
        promises=promises,
        predicates=tuple(predicates),
        drawn_at_import=tuple(drawn),
        words=tuple(words_of(inspection)),
        assigned_words=tuple(assigned_words_of(inspection)),
    )


def _read_handlers(declared: Declaration, choices: Choices) -> Design:
    """Returns the design without its predicates."""
    inspection = inspect_roles(declared, choices)
    compiled = inspection.compiled_functions
    coroutines = [function for function in inspection.coroutines if function in compiled]
    programs = Programs(() if declared.in_rounds else coroutines)
    has_tasks = waits(declared, choices, programs)

    members, *roles = (_with_code(declared, inspection, role) for role in declared.all_roles)
    model = model_for(declared, choices)
    declared = dataclasses.replace(declared, members=members, roles=tuple(roles), model=model)
    if model.repeat_requests and not any(role.has_waiting_requests for role in declared.all_roles):
        message = "repeat_requests has no effect, because no on_input waits or spawns a task."
        place = line_of_attribute(declared.settings.author, "repeat_requests")
        raise ProtocolError(f"{message} Remove it.", place)

    # Tasks keep their state past the tracing. The steps of rounds are stored under their inbox.
    is_traced = not (has_tasks or declared.in_rounds or inspection.may_bypass_tracing)

    # The tracing is done by a subclass, which a handler must not be able to tell from its class.
    # The processes of a role belong to a subclass in any case.
    if uses_own_class(declared.members.cls, inspection):
        is_traced = False
    for role in declared.roles:
        if uses_own_class(role.cls, inspection):
            message = f"{role.cls.__name__} uses its class as a value, and a role has a subclass."
            raise ProtocolError(f"{message} Write the name of the class, or read an attribute.")
    variables = sorted({*inspection.assigned, *declared.durable_names}) if is_traced else []

    # Whether an action is enabled depends on attributes that no step may have read. To keep a
    # process whole is always sound.
    has_ballots = any(name in inspection.attributes for name in NEW_BALLOTS)
    has_actions = any(role.actions for role in declared.all_roles)
    is_separable = bool(variables) and has_ballots and not has_actions

    # The last bit of a footprint stands for many attributes, so it is never that of a table.
    functions = inspection.functions if is_separable else []
    tables = Tables(functions, variables[: VARIABLES - 1], inspection.attributes)

    reaction = reaction_of(declared, choices, inspection)
    of_executors = list(guarantees_of_executors(declared, choices, inspection))
    return Design(
        **{field.name: getattr(declared, field.name) for field in dataclasses.fields(declared)},
        inspection=inspection,
        programs=programs,
        has_tasks=has_tasks,
        is_signed="sign" in inspection.attributes or "countersign" in inspection.attributes,
        reaction=reaction,
        assumptions=read_assumptions(declared, inspection, reaction, of_executors),
        replay_settings=tuple(replay_settings_of(declared, inspection)) if has_tasks else (),
        variables=tuple(variables),
        is_separable=is_separable,
        tables=tables,
        coverage=Coverage(declared.all_roles, inspection, declared.durable_names, programs),
    )


def _with_code(declared: Declaration, inspection: Inspection, role: RoleClass) -> RoleClass:
    """Returns a role with what only its code, and the `assumes` of the class, can tell."""
    # A plain `on_input` can also outlast its step, through a task that it spawns.
    has_waiting_requests = role.has_waiting_requests or (
        role.has_inputs and inspection.may_start_task(role.cls.on_input)
    )
    return dataclasses.replace(
        role,
        has_waiting_requests=has_waiting_requests,
        guarantees=guarantees_assumed_of(declared, role),
        defaults=() if declared.in_rounds else tuple(_defaults_of(role, inspection)),
    )


def _defaults_of(role: RoleClass, inspection: Inspection) -> Iterator[tuple[str, object]]:
    """Yields the class attributes that serve as first values, as `leads = False` does.

    Each process gets them as attributes of its own at boot. Otherwise a process that has set one
    back to its first value would be in another state than one that has never set it.
    """
    codec = new_codec(thing for thing, _ in inspection.shared.values())
    for name in sorted(inspection.assigned & written(role.cls)):
        value = inspect.getattr_static(role.cls, name)
        if not isinstance(value, int | float | str | tuple | frozenset | enum.Enum | None):
            continue
        try:
            codec.freeze(value, True)
        except (Unfreezable, _core.Aliased):
            # A value that no state can hold stays in the class.
            continue
        yield name, value
