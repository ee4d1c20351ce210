"""Recognises expressions such as `max(d.values())`, whose value is the same in every order.

A handler that iterates over a set or a dict is run again in each of its orders. Before a container
reports such a read, it asks `ignores_order` here, which looks up the running instruction in the
source to find the *consumer*: the expression that uses up the items.

This only saves time. What is not recognised is run in every order, and so is all code without
source text or under Python 3.10, whose instructions have no columns. So every doubt must give
"the order matters".
"""

from __future__ import annotations

import ast
import functools
import itertools
from collections.abc import Callable, Iterable
from types import CodeType, FrameType
from typing import Any

from quorate._source.bytecode import own_instructions
from quorate._source.files_and_cells import MissingSource, source_of_file

#: What must hold of the items for a consumer to ignore their order.
Condition = Callable[[Iterable[Any]], bool]


def _always(_: Iterable[Any]) -> bool:
    return True


def _are_ints(items: Iterable[Any]) -> bool:
    return all(isinstance(item, int) for item in items)


def _form_a_chain(items: Iterable[Any]) -> bool:
    """Returns true if any two items are ordered or indistinguishable. Sets are often neither.

    Otherwise `max` and `sorted` break ties by the order in which the items come.
    """
    try:
        for lower, higher in itertools.pairwise(sorted(items)):
            if lower < higher:
                continue
            # The texts tell equal values of different types apart, such as 1 and `True`.
            if not (isinstance(lower, int | str | tuple) and repr(lower) == repr(higher)):
                return False
    except Exception:
        return False
    return True


#: The built-in functions that may ignore order. A sum of floats does not, because it rounds.
_CONSUMERS: dict[str | None, Condition] = {
    **dict.fromkeys(["len", "set", "frozenset", "any", "all"], _always),
    **dict.fromkeys(["sorted", "min", "max"], _form_a_chain),
    "sum": _are_ints,
}

_PURE = (ast.Name, ast.Attribute, ast.Constant, ast.Tuple, ast.Compare, ast.BoolOp, ast.UnaryOp)


def _is_view(node: ast.AST) -> bool:
    """Returns true for a call such as `d.values()`."""
    name = getattr(node.func, "attr", None) if isinstance(node, ast.Call) else None
    return name in ("keys", "values", "items")


def _has_pure_parts(node: ast.AST) -> bool:
    """Returns true if the expressions within a node only read and compare, and call nothing."""
    for part in ast.walk(node):
        if part is node or not isinstance(part, ast.expr):
            continue
        if not isinstance(part, _PURE) and not _is_view(part):
            return False
    return True


class Expressions:
    """The expressions of a file."""

    def __init__(self, tree: ast.Module) -> None:
        self.parents: dict[ast.AST, ast.AST] = {}
        #: Each expression by its lines and columns, in the form of an instruction's `positions`.
        self.at: dict[Any, ast.expr] = {}
        #: The names that the file binds anywhere, and that may therefore be no built-in functions.
        self.bound: set[str] = set()

        for node in ast.walk(tree):
            for child in ast.iter_child_nodes(node):
                self.parents[child] = node
            if isinstance(node, ast.expr):
                self.at[node.lineno, node.end_lineno, node.col_offset, node.end_col_offset] = node
            if not isinstance(getattr(node, "ctx", None), ast.Load):
                self.bound.update(getattr(node, key, "") for key in ("id", "name", "asname", "arg"))

    def builtin_around(self, node: ast.AST) -> str | None:
        """Returns the built-in function whose only operand is `node`, if there is one."""
        match self.parents[node]:
            case ast.Call(ast.Name(name), [operand], keywords) if operand is node:
                # With a `key`, different items may tie. After `import *`, any name may be bound.
                is_plain = all(keyword.arg in ("default", "reverse") for keyword in keywords)
                if is_plain and name not in self.bound and "*" not in self.bound:
                    return name
        return None

    def condition(self, node: ast.AST) -> Condition | None:
        """Returns when the order of the iterable `node` has no effect, if that is known."""
        parent = self.parents[node]
        match parent:
            case ast.Attribute(attr="count"):
                return _always
            case ast.Compare(left, [ast.In() | ast.NotIn()]):
                # The order of what is searched has no effect, but that of what is sought may have.
                return None if left is node else _always
            case ast.comprehension() if parent.iter is node:
                return self.condition_of_loops(self.parents[parent])

        builtin = self.builtin_around(node)
        if builtin in ("list", "tuple"):
            # These keep the order, so it depends on their own consumer.
            return self.condition(parent)
        return _CONSUMERS.get(builtin)

    def condition_of_loops(self, node: Any) -> Condition | None:
        """Does what `condition` does for the iterables of the comprehension `node`.

        Their order has no effect if it only counts or makes a set, and calls nothing meanwhile.
        """
        builtin = "set" if isinstance(node, ast.SetComp) else self.builtin_around(node)
        item = getattr(node, "elt", None)
        counts = builtin == "sum" and isinstance(item, ast.Constant | ast.Compare)
        is_unordered = counts or builtin in ("set", "frozenset", "len")
        if is_unordered and _has_pure_parts(node):
            return _always
        return None


expressions_of = functools.lru_cache(maxsize=64)(Expressions)


@functools.lru_cache(maxsize=4096)
def _consumer(
    tree: ast.Module, code: CodeType, offset: int
) -> tuple[Condition | None, CodeType | None]:
    """Returns when the instruction at `offset` ignores the order of the container that it reads.

    If it calls a built-in function, the second result is the code of the operand. The condition
    then applies only if that operand is the container itself.
    """
    instruction = [step for step, _ in own_instructions(code) if step.offset <= offset][-1]
    source = expressions_of(tree)
    node = source.at.get(getattr(instruction, "positions", None))
    if node is None:
        return None, None

    # A loop begins. Its position is that of the comprehension or of the iterable.
    if instruction.opname == "GET_ITER":
        if hasattr(node, "generators"):
            return source.condition_of_loops(node), None
        return source.condition(node), None

    if "CALL" not in instruction.opname or not isinstance(node, ast.Call):
        return None, None
    if not node.args:
        condition = source.condition(node) if _is_view(node) else None
        return condition, None

    # The operand will be evaluated a second time, so it must have no side effect.
    operand = ast.Expression(node.args[0])
    if not _has_pure_parts(operand):
        return None, None
    return source.condition(operand.body), compile(operand, "<string>", "eval")


def ignores_order(frame: FrameType, container: object, items: Iterable[Any]) -> bool:
    """Returns true if the frame is about to use these items of a container in no order."""
    try:
        tree = source_of_file(frame.f_code.co_filename).tree
    except MissingSource:
        return False

    condition, operand = _consumer(tree, frame.f_code, frame.f_lasti)
    if condition is None:
        return False

    # The operand may also be an iterator that reads the container, as `map(tuple, dicts)` is.
    # The consumer then gets something else than these items.
    if operand is not None:
        try:
            if eval(operand, frame.f_globals, frame.f_locals) is not container:
                return False
        except (NameError, AttributeError):
            return False
    return condition(items)
