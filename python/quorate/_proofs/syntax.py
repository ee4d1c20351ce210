"""Checks in the source what no stand-in could notice while a handler runs."""

from __future__ import annotations

import ast
import builtins
import contextlib
import dataclasses
import enum
import operator
import types
import typing
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from quorate._api.roles import HANDLERS
from quorate._proofs.stand_ins import dialogue
from quorate._source.bytecode import own_instructions
from quorate._source.files_and_cells import (
    Definition,
    MissingSource,
    definition_of,
    source_of,
    source_of_file,
)

#: The nodes of an expression that changes nothing, unless it runs a function of the user.
#: A subscript is not among them. It may add a key to a `defaultdict`, which a loop without any
#: round would not.
_PLAIN_NODES = (
    *(ast.Name, ast.Constant, ast.Attribute, ast.Load, ast.keyword),
    *(ast.Tuple, ast.List, ast.Dict, ast.Slice, ast.Add, ast.Sub),
)

#: Methods that a stand-in may define only to refuse them, while the real object lacks them.
_METHODS_OF_CONTAINERS = """__getitem__ __setitem__ __delitem__ __contains__ __iter__ __reversed__
    __len__ __hash__""".split()

#: The function and the abstract classes that look at the members of a type.
_STRUCTURAL = "is_dataclass Collection Container Hashable Iterable Reversible Sized".split()


def line_of_identity_test(code: types.CodeType, module: dict[str, Any]) -> int | None:
    """Returns a line that may test the identity of a name or a size, which no stand-in notices."""
    # The object that was loaded last, if that is known. An `int` stands for an unknown one.
    loaded: Any = 0
    operation = ""
    for instruction, (_, line) in own_instructions(code):
        previous, operation, operand = operation, instruction.opname, instruction.argval
        if instruction.is_jump_target:
            # The other branch of a conditional expression may have loaded anything.
            loaded = 0
        if operation == "IS_OP" and type(loaded) is not bool and isinstance(loaded, int):
            if not isinstance(loaded, enum.Enum):
                return line

        if operation == "LOAD_COMMON_CONSTANT" and previous == "COPY":
            # From 3.14 on, this is the hidden test that `all` or `any` is the built-in function.
            loaded = None
        elif operation in ("LOAD_CONST", "LOAD_COMMON_CONSTANT"):
            loaded = operand
        elif operation == "LOAD_GLOBAL":
            loaded = module.get(operand, getattr(builtins, operand, 0))
        elif operation in ("LOAD_ATTR", "LOAD_METHOD") and isinstance(
            loaded, type | types.ModuleType
        ):
            loaded = getattr(loaded, operand, 0)
        else:
            loaded = 0
        if any(loaded is function for function in (id, operator.is_, operator.is_not)):
            return line

    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            if inner := line_of_identity_test(constant, module):
                return inner
    return None


def structural_test(code: types.CodeType, module: dict[str, Any]) -> str | None:
    """Returns a name by which code may ask which members an object has. Stand-ins have others."""
    for name in code.co_names:
        meant = getattr(module.get(name), "__name__", None) if name in module else name
        if isinstance(meant, str) and (meant in _STRUCTURAL or meant.startswith("Supports")):
            return meant
        if name in _METHODS_OF_CONTAINERS or _is_structural(module.get(name)):
            return name

    # Only the name `isinstance` has a stand-in, so the real function must stay out of reach.
    for instruction, _ in own_instructions(code):
        name = instruction.argval
        if instruction.opname in ("LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"):
            if name == "isinstance":
                return "builtins.isinstance"
        elif instruction.opname == "LOAD_GLOBAL" and module.get(name) is isinstance:
            return "builtins.isinstance"

    for constant in code.co_consts:
        if isinstance(constant, types.CodeType) and (inner := structural_test(constant, module)):
            return inner
        if isinstance(constant, str) and constant.startswith("__") and constant != "__name__":
            for function in "hasattr", "getattr":
                if function in code.co_names:
                    return function
    return None


def _is_structural(kind: Any) -> bool:
    """Returns true for a type, or a union with one, whose instances are known by their members."""
    if typing.get_origin(kind) in (typing.Union, types.UnionType):
        return any(_is_structural(part) for part in typing.get_args(kind))
    if type(kind) is tuple:
        return any(_is_structural(part) for part in kind)
    kind = typing.get_origin(kind) or kind
    return isinstance(kind, type) and (
        kind.__name__ in _STRUCTURAL or vars(kind).get("_is_runtime_protocol", False)
    )


def inspected_builtin(function: types.FunctionType) -> str | None:
    """Returns a built-in name, such as `set`, if code may look at the stand-in that replaces it."""
    try:
        definition = definition_of(function)
    except MissingSource:
        # Such a class gets no proof in any case (decision 0088).
        return None

    code = function.__code__
    replaced = {"set", "len", "range", "isinstance"} - {*function.__globals__, *code.co_varnames}
    if definition is not None:
        nodes = list(ast.walk(definition))
    elif code.co_name == "<lambda>" and replaced.intersection(code.co_names):
        # Several lambdas may begin in one line, so all of those are read.
        lambdas = source_of(code).lambdas_at(code.co_firstlineno)
        nodes = [node for expression in lambdas for node in ast.walk(expression)]
    else:
        return None

    harmless = {used for node in nodes for used in _harmless_uses(node)}
    for node in nodes:
        if isinstance(node, ast.Name) and node.id in replaced and node not in harmless:
            return node.id
    return None


def _harmless_uses(node: ast.AST) -> list[ast.AST]:
    """Returns the parts of a node that are only called, or only serve as a type."""
    match node:
        case ast.Call(ast.Name("isinstance") as called, [_, kind]):
            return [called, *_names_of_type(kind)]
        case ast.Call(ast.Name("cast") | ast.Attribute(_, "cast"), [hint, _]):
            return list(ast.walk(hint))
        case ast.Call(ast.Subscript(ast.Name("defaultdict")) as generic, [first, *_]):
            return [*ast.walk(generic), first]
        case ast.MatchClass(kind):
            return [kind]
        case ast.Call(
            ast.Name("defaultdict" | "map") | ast.Attribute(_, "defaultdict"), [first, *_]
        ):
            return [first]
        case ast.Call(ast.Subscript(called)) | ast.Call(called):
            return [called]
        case ast.keyword("key" | "default_factory", called):
            return [called]
        case (
            ast.AnnAssign(annotation=hint)
            | ast.arg(annotation=hint)
            | ast.FunctionDef(returns=hint)
        ):
            return list(ast.walk(hint)) if hint else []
    return []


def _names_of_type(kind: ast.AST) -> list[ast.AST]:
    """Returns the alternatives in a tuple or a union of types."""
    match kind:
        case ast.Tuple(parts):
            return [name for part in parts for name in _names_of_type(part)]
        case ast.BinOp(left, ast.BitOr(), right):
            return [*_names_of_type(left), *_names_of_type(right)]
    return [kind]


def check_loop(frame: types.FrameType) -> set[str]:
    """Refuses a frame, unless it begins a loop over processes that leaves no trace but messages.

    That also needs the attributes which are returned to be logs or tables of indices.
    """
    file = frame.f_code.co_filename
    function, loop = _loop_at(file, frame.f_lineno)
    if not (function and loop and _only_sends(loop, frame.f_globals)):
        dialogue().refuse(
            "does more with all processes than send; write self.broadcast, or compute the parts "
            "of the message before the loop"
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
