"""Describes an attempt to the extension, by the field names of `declaration.rs` and `entry.rs`."""

from __future__ import annotations

import functools
from collections.abc import Callable

from quorate import _core
from quorate._analysis.failed_calls import REFUSED, RESET, Reaction
from quorate._analysis.tables import bits_of
from quorate._analysis.type_tests import tests_for_values
from quorate._analysis.words import meaning_of
from quorate._api.remote_calls import Reply
from quorate._check.attempt import Attempt
from quorate._design.design import Design
from quorate._design.replayed_roles import NEW_BALLOTS, REPLAY_SETTINGS
from quorate._design.role_classes import RoleClass
from quorate._execution.evaluator import Evaluator
from quorate._execution.runtime import Runtime
from quorate._proofs.automaton import automaton
from quorate._proofs.machine import Machine, machine, own_requirements


def describe(attempt: Attempt, may_have_ballots: bool) -> dict[str, object]:
    """Returns all that the engines get of a class, with the functions that they call."""
    design, choices, executors = attempt.design, attempt.choices, attempt.executors
    model = design.model

    roles = [_role(attempt.runtime, role) for role in design.all_roles]
    lemmas = [evaluator for evaluator in attempt.evaluators if evaluator.predicate.kind == "lemma"]
    anonymous = _anonymous(design, may_have_ballots)
    bits = bits_of(design.variables)
    return {
        "name": design.name,
        "title": (design.cls.__doc__ or "a Python class").strip().partition("\n")[0],
        "is_graded": design.is_graded,
        "in_rounds": design.in_rounds,
        "members": roles[0],
        "roles": roles[1:],
        "parameter_texts": [
            (name, list(parameter.values)) for name, parameter in design.parameters.items()
        ],
        # What is required.
        "problem": design.problem.name,
        "has_own_problem": design.problem.is_own,
        "has_inputs": design.problem.has_inputs,
        "has_many_inputs": design.problem.has_many_inputs,
        "promises": design.promises,
        "properties": [
            _predicate(evaluator) for evaluator in attempt.evaluators if evaluator not in lemmas
        ],
        "lemmas": list(map(_predicate, lemmas)),
        # The model.
        "faults": model.faults,
        "declares_faults": design.settings.is_stated("faults"),
        "resilience": model.resilience,
        "timing": model.timing,
        "links": model.links,
        "fifo": model.fifo,
        "delay_ticks": model.delay.ticks,
        "clocks": None if model.clocks is None else str(model.clocks),
        "recovery_ms": model.recovery_ms,
        "queue_self_messages": model.queue_self_messages,
        "optional_requests": model.optional_requests,
        "repeat_requests": model.repeat_requests,
        "assumes": sorted(design.assumptions.untested | choices.assumed),
        "assumes_serializable": design.assumptions.is_serializable,
        "guarantees": design.assumptions.guarantees,
        # The code.
        "lacks_source": design.inspection.sources.has_gap(),
        "is_signed": design.is_signed,
        "has_own_lies": design.has_own_lies,
        "tests_for_values": tests_for_values(design.inspection),
        "has_tasks": design.has_tasks,
        "has_services": design.has_services,
        "has_waiting_requests": any(role.has_waiting_requests for role in design.all_roles),
        "catches_failed_calls": design.reaction is Reaction.CATCHES,
        "failed_replies": _failed_replies(attempt.runtime),
        "code_points": design.coverage.points,
        "words": design.words,
        "assigned_words": design.assigned_words,
        "meaning_of": functools.partial(meaning_of, design.inspection),
        # How it is run.
        "driver": attempt.driver,
        "has_smaller_cases": not choices.needs_its_size,
        "has_replay": executors.bound_every_loop,
        "is_only_sampled": executors.can_only_sample,
        "replay_settings": [
            (name, value, REPLAY_SETTINGS[name]) for name, value in design.replay_settings
        ],
        "bounds_met": lambda: sorted(map(str, executors.bounds_met())),
        "sqlite_roles": lambda: sorted(attempt.runtime.roles_with_sqlite),
        # The proofs.
        "variables": design.variables,
        "tables": sum(bits[name] for name in design.tables.names),
        "is_separable": design.is_separable and not choices.needs_whole_processes,
        "automaton": functools.partial(automaton, attempt.runtime) if design.only_counts else None,
        "anonymous": anonymous,
        "claims": own_requirements(design) if anonymous else "[]",
    }


def _role(runtime: Runtime, role: RoleClass) -> dict[str, object]:
    return {**vars(role), "durable": runtime.first_disks[role]}


def _predicate(evaluator: Evaluator) -> dict[str, object]:
    predicate = evaluator.predicate
    of_attempt = {"reads": evaluator.reads, "evaluate": evaluator.evaluate}
    return {**vars(predicate), **predicate.view._asdict(), **of_attempt}


def _failed_replies(runtime: Runtime) -> list[_core.Frozen]:
    """Returns the replies by which a call can fail. `failed_calls.rs` completes them."""
    errors = (REFUSED, RESET) if runtime.design.has_services else ()
    return [runtime.codec.freeze(Reply(None, "", None, error)) for error in errors]


def _anonymous(design: Design, may_have_ballots: bool) -> Callable[..., Machine | str] | None:
    """Returns what makes the machine of a proof for all sizes, which says itself what it lacks."""
    draws = any(name in design.inspection.attributes for name in NEW_BALLOTS)
    if design.in_rounds or not (may_have_ballots or draws):
        return None
    return lambda values, settings: machine(design, values, design.parameter_values(settings))
