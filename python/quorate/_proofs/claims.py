"""Recognises the invariants that the proof for all sizes can show (decision 0079).

An invariant over all processes cannot be evaluated on one. So its source must have one of a few
forms, each of which follows from a *claim* that the prover knows.
"""

from __future__ import annotations

import ast
import dataclasses
import inspect
import re
from collections.abc import Callable
from typing import Any

from quorate._design.design import Design
from quorate._design.predicates import Predicate
from quorate._proofs.maxima import LOOKING_NODES
from quorate._proofs.syntax import local_names
from quorate._source.files_and_cells import MissingSource, definition_of
from quorate._source.places import Place

_ONE_OUTPUT = re.compile(
    r"len\((?:\{(\w+) for (\w+), \1 in outputs\}"
    r"|set\(\((\w+) for (\w+), \3 in outputs\)\))\) (<= 1|< 2)"
)


@dataclasses.dataclass(frozen=True)
class Agreement:
    """All outputs are equal."""

    name: str


@dataclasses.dataclass(frozen=True)
class OneLeader:
    """No two processes ever lead in the same term."""

    name: str
    place: Place
    #: The attributes that say whether a process leads, and in which term.
    attributes: frozenset[str]
    #: Returns a list with the term of a process that leads, or else an empty one.
    terms: Callable[[Any], list[Any]]


Claim = Agreement | OneLeader


def claims_of(design: Design) -> list[Claim]:
    """Returns a claim for each invariant that follows from one."""
    if design.in_rounds or design.problem.name not in (
        "consensus",
        "replicated-log",
        "unspecified",
    ):
        return []
    return [claim for predicate in design.predicates if (claim := _claim(design, predicate))]


def _claim(design: Design, predicate: Predicate) -> Claim | None:
    function, *further = predicate.functions.values()
    if predicate.kind != "invariant" or further or hasattr(function, "__wrapped__"):
        return None
    try:
        definition = definition_of(function)
    except MissingSource:
        return None

    hidden = {*function.__globals__, *local_names(function.__code__)}
    if not isinstance(definition, ast.FunctionDef) or hidden & {"len", "set"}:
        return None

    *steps, last = definition.body
    if ast.get_docstring(definition) is not None:
        steps = steps[1:]
    match last:
        case ast.Return(ast.expr() as test) | ast.Assert(test):
            pass
        case _:
            return None

    parameters = list(predicate.parameters[function])
    if parameters == ["outputs"] and not steps and _ONE_OUTPUT.fullmatch(ast.unparse(test)):
        return None if design.problem.name == "replicated-log" else Agreement(predicate.name)

    # The disk of a process before its first boot has been through no step.
    if parameters == ["processes"] and len(steps) == 1 and not predicate.view.sees_disks:
        return _one_leader(design, predicate, function, steps[0], test)
    return None


def _one_leader(
    design: Design, predicate: Predicate, function: Any, listing: ast.stmt, test: ast.expr
) -> OneLeader | None:
    """Recognises a list of the terms of the leaders, and a test that those are distinct."""
    match listing, test:
        case (
            ast.Assign(
                [ast.Name(listed)],
                ast.ListComp(
                    term, [ast.comprehension(ast.Name(process), ast.Name("processes"), tests)]
                ),
            ),
            ast.Compare(left, [ast.Eq()], [right]),
        ):
            sides = {ast.unparse(left), ast.unparse(right)}
        case _:
            return None

    # The list may also have the leaders themselves, whose terms are then put into a set.
    distinct = f"len(set({listed}))"
    for side in left, right:
        match side:
            case ast.Call(ast.Name("len"), [ast.SetComp(element, [loop])]):
                is_over_list = ast.unparse(loop).strip() == f"for {process} in {listed}"
                if is_over_list and ast.unparse(term) == process:
                    term, distinct = element, ast.unparse(side)
    if sides != {f"len({listed})", distinct}:
        return None

    attributes = _attributes_read(design, function, process, [term, *tests])
    if attributes is None:
        return None
    condition = " and ".join(f"({ast.unparse(test)})" for test in tests) or "True"
    text = f"lambda {process}: [({ast.unparse(term)})] if {condition} else []"
    return OneLeader(predicate.name, predicate.place, attributes, eval(text, function.__globals__))


def _attributes_read(
    design: Design, function: Any, process: str, expressions: list[ast.expr]
) -> frozenset[str] | None:
    """Returns the attributes of a process that expressions read, if they depend on nothing else."""
    nodes = [node for expression in expressions for node in ast.walk(expression)]
    reads = {
        node.value: node.attr
        for node in nodes
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) == process
    }

    variables = {process, *local_names(function.__code__)}
    for node in nodes:
        is_variable = isinstance(node, ast.Name) and node.id in variables and node not in reads
        if is_variable or not isinstance(node, LOOKING_NODES):
            return None

    # A property could read any attribute.
    for name in set(reads.values()) - {"me"}:
        member = inspect.getattr_static(design.cls, name, None)
        if hasattr(type(member), "__get__") or name not in design.variables:
            return None
    return frozenset(reads.values())
