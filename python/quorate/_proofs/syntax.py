"""Checks in the source what no stand-in could notice while a handler runs."""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import types
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from quorate._api.roles import HANDLERS
from quorate._proofs.stand_ins import dialogue
from quorate._source.bytecode import own_instructions
from quorate._source.files_and_cells import (
    Definition,
    MissingSource,
    definition_of,
    source_of_file,
)

#: The nodes of an expression that changes nothing, unless it runs a function of the user.
#: A subscript is not among them. It may add a key to a `defaultdict`, which a loop without any
#: round would not.
_PLAIN_NODES = (
    *(ast.Name, ast.Constant, ast.Attribute, ast.Load, ast.keyword),
    *(ast.Tuple, ast.List, ast.Dict, ast.Slice, ast.Add, ast.Sub),
)


def check_loop(frame: types.FrameType) -> set[str]:
    """Refuses a frame, unless it begins a loop over processes that leaves no trace but messages.

    That also needs the attributes which are returned to be logs or tables of indices.
    """
    file = frame.f_code.co_filename
    function, loop = _loop_at(file, frame.f_lineno)
    if not (function and loop and _only_sends(loop, frame.f_globals)):
        dialogue().refuse(
            "does more with all processes than send; write self.broadcast, or make the loop one "
            "self.send whose parts are computed before it. Only a slice to the end of the log, "
            "such as self.log[self.next_index[peer] :], may differ by receiver"
        )

    # After the loop, its variable tells who came last, and whether there was anybody.
    variable = ast.unparse(loop.target)
    harmless: set[ast.AST] = set()
    for node in ast.walk(function):
        if isinstance(node, ast.For) and _only_sends(node, frame.f_globals):
            if ast.unparse(node.target) == variable:
                harmless.update(ast.walk(node))

        # A lambda may have a parameter of the same name.
        if isinstance(node, ast.Lambda) and variable in [name.arg for name in node.args.args]:
            harmless.update(name for name in ast.walk(node.body) if ast.unparse(name) == variable)

    for node in ast.walk(function):
        if isinstance(node, ast.Name) and node not in harmless:
            reads_all_variables = node.id in ("locals", "vars", "dir")
            if node.id == variable or reads_all_variables:
                why = f"may use {variable} outside its loop over processes; write self.broadcast"
                dialogue().refuse(why, (file, node.lineno))
    return {name for node in ast.walk(loop) if (name := _attribute_looked_into(node))}


def _attribute_looked_into(node: ast.AST) -> str | None:
    """Returns the name of the attribute in `self.name[...]` or `len(self.name)`."""
    match node:
        case ast.Subscript(ast.Attribute(ast.Name("self"), name)):
            return name
        case ast.Call(ast.Name("len"), [ast.Attribute(ast.Name("self"), name)], []):
            return name
    return None


def _loop_at(file: str, line: int) -> tuple[ast.FunctionDef | None, ast.For | None]:
    """Returns the innermost function with a loop that begins in a line, and that loop."""
    try:
        tree = source_of_file(file).tree
    except MissingSource:
        return None, None

    # The walk reaches a function before those that are nested in it.
    function = None
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef) and node.lineno <= line <= (node.end_lineno or 0):
            function = node
        elif isinstance(node, ast.For) and node.iter.lineno == line:
            return function, node
    return None, None


def _only_sends(loop: ast.For, module: dict[str, Any]) -> bool:
    """Returns true for a loop over processes that does nothing but send to each."""
    if ast.unparse(loop.iter) not in ("self.others", "range(self.n)") or loop.orelse:
        return False
    return all(_is_send(line, ast.unparse(loop.target), module) for line in loop.body)


def _is_send(statement: ast.stmt, receiver: str, module: dict[str, Any]) -> bool:
    """Returns true for `self.send(receiver, message)`, if the message only puts data together."""
    match statement:
        case ast.Expr(ast.Call(function, [ast.Name(to), message], [])):
            if ast.unparse(function) != "self.send" or to != receiver:
                return False
        case _:
            return False

    for node in ast.walk(message):
        if _attribute_looked_into(node) or _is_shifted_index(node):
            continue
        if isinstance(node, ast.Call):
            cls = module.get(ast.unparse(node.func))
            if not dataclasses.is_dataclass(cls) and not hasattr(cls, "_fields"):
                return False
        elif not isinstance(node, _PLAIN_NODES):
            return False
    return True


def _is_shifted_index(node: ast.AST) -> bool:
    """Returns true for an expression such as `self.next_index[peer] - 1`."""
    match node:
        case ast.BinOp(index, ast.Add() | ast.Sub(), ast.Constant(int())):
            return _attribute_looked_into(index) is not None
    return False


def nodes_of_file(file: str) -> Iterator[ast.AST]:
    """Yields the nodes of a file, or none if its source is missing. Callers refuse without one."""
    try:
        yield from ast.walk(source_of_file(file).tree)
    except MissingSource:
        return


def covers(node: ast.expr | ast.stmt, line: int) -> bool:
    """Returns true if some of a node is in a line."""
    return node.lineno <= line <= (node.end_lineno or node.lineno)


def _assignments(node: ast.AST) -> list[tuple[ast.expr, ast.expr]]:
    """Returns each target of a statement with the expression whose value nothing else gets."""
    match node:
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
            has_star = any(isinstance(part, ast.Starred) for part in [*targets, *values])
            return [] if has_star else list(zip(targets, values, strict=False))
        case ast.Assign([target], value) | ast.AnnAssign(target, _, ast.expr() as value):
            return [(target, value)]
    return []


def _instruction_of(frame: types.FrameType) -> tuple[str, Any]:
    """Returns the name and the argument of the instruction that a frame is executing."""
    earlier = [
        found for found, _ in own_instructions(frame.f_code) if found.offset <= frame.f_lasti
    ]
    return earlier[-1].opname, earlier[-1].argval


def holders_of_literal(frame: types.FrameType) -> set[str]:
    """Returns the variables whose attribute gets the set or dict of one item that a frame makes.

    The result is empty unless each such literal of the line goes straight into an attribute, as in
    `self.votes = {self.me}`. No other reference to it can then exist.
    """
    if _instruction_of(frame) not in (("BUILD_SET", 1), ("BUILD_MAP", 1)):
        return set()

    holders: dict[ast.AST, str] = {}
    literals = []
    for node in nodes_of_file(frame.f_code.co_filename):
        for target, value in _assignments(node):
            if isinstance(target, ast.Attribute) and isinstance(target.value, ast.Name):
                holders[value] = target.value.id

        if isinstance(node, ast.Set | ast.Dict) and covers(node, frame.f_lineno):
            keys = node.elts if isinstance(node, ast.Set) else node.keys
            if None in keys or len(keys) == 1 and not isinstance(keys[0], ast.Constant):
                literals.append(node)

    if not all(literal in holders for literal in literals):
        return set()
    return {holders[literal] for literal in literals}


def assigns_new_dict(frame: types.FrameType, name: str) -> bool:
    """Returns true if a frame is giving an attribute an empty dict that has no other reference."""
    if _instruction_of(frame) != ("STORE_ATTR", name):
        return False

    targets, new = set(), set()
    for node in nodes_of_file(frame.f_code.co_filename):
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            if node.attr == name and covers(node, frame.f_lineno):
                targets.add(node)

        for target, value in _assignments(node):
            is_call = ast.unparse(value) == "dict()" and is_builtin("dict", frame)
            if is_call or isinstance(value, ast.Dict) and not value.keys:
                new.add(target)
    return bool(targets) and targets <= new


def local_names(code: types.CodeType) -> set[str]:
    """Returns the variables of a function, with those that it shares with others."""
    return {*code.co_varnames, *code.co_cellvars, *code.co_freevars}


def is_builtin(name: str, frame: types.FrameType) -> bool:
    """Returns true if a name has Python's own meaning in a frame."""
    return name not in frame.f_globals and name not in local_names(frame.f_code)


def _definitions(functions: Iterable[types.FunctionType]) -> list[Definition]:
    definitions = []
    for function in functions:
        with contextlib.suppress(MissingSource):
            definitions.append(definition_of(function))
    return list(filter(None, definitions))


def counters(functions: Iterable[types.FunctionType]) -> set[str]:
    """Returns the attributes that seem to be counted up. A wrong guess costs the proof."""
    names = set()
    for definition in _definitions(functions):
        for node in ast.walk(definition):
            match node:
                case ast.AugAssign(ast.Attribute(_, name), ast.Add()):
                    names.add(name)
                case ast.Assign([ast.Attribute(_, name)], ast.BinOp(ast.Attribute(_, same))):
                    names.update({name} & {same})
    return names


class Span(NamedTuple):
    """The attributes in a slice such as `self.log[self.applied : self.commit_index]`."""

    log: str | None
    start: str | None
    stop: str | None


def slices(functions: Iterable[types.FunctionType]) -> list[Span]:
    """Returns what seem to be the slices of logs. A wrong guess costs the proof."""
    spans = []
    for definition in _definitions(functions):
        for node in ast.walk(definition):
            if isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Slice):
                parts = node.value, node.slice.lower, node.slice.upper
                spans.append(Span(*(getattr(part, "attr", None) for part in parts)))
    return list(dict.fromkeys(spans))


def dicts_by_sender(functions: Iterable[types.FunctionType]) -> set[str]:
    """Returns the attributes that seem to be dicts by sender. A wrong guess costs the proof."""
    names = set()
    for definition, senders in _senders(_definitions(functions)).items():
        for node in ast.walk(definition):
            match node:
                case ast.Subscript(ast.Attribute(_, name), key, ast.Store()):
                    if ast.unparse(key) in senders:
                        names.add(name)
    return names


def _senders(definitions: list[Definition]) -> dict[Definition, set[str]]:
    """Returns the expressions of each function that seem to be the sender, or this process."""
    senders = {definition: {"sender", "self.me"} for definition in definitions}
    calls = [
        (definition, node)
        for definition in definitions
        for node in ast.walk(definition)
        if isinstance(node, ast.Call)
    ]
    called = {call.func.attr for _, call in calls if isinstance(call.func, ast.Attribute)}

    def passes(callee: Definition, position: int) -> bool:
        """Notes that a method gets a sender. Returns false if that was known."""
        parameters = {parameter.arg for parameter in callee.args.args[position + 1 : position + 2]}
        is_new = not parameters <= senders[callee]
        senders[callee] |= parameters
        return is_new

    for method in definitions:
        if method.name == "on_message":
            passes(method, 0)

    has_grown = True
    while has_grown:
        has_grown = False
        for caller, call in calls:
            # A method that is looked up by a message's kind is one that no line calls by its name.
            if isinstance(call.func, ast.Attribute):
                callees = [method for method in definitions if method.name == call.func.attr]
            elif isinstance(call.func, ast.Call | ast.Subscript):
                callees = [
                    method for method in definitions if method.name not in called | {*HANDLERS}
                ]
            else:
                continue

            for position, argument in enumerate(call.args):
                if ast.unparse(argument) in senders[caller]:
                    has_grown |= any([passes(callee, position) for callee in callees])
    return senders
