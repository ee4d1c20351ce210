"""Recognises expressions such as `max(d.values())`, whose value is the same in every order.

This only saves time. What is not recognised is run in every order, and so is all code without
source text or under Python 3.10, whose instructions have no columns.
"""

from __future__ import annotations

import ast
import dis
import functools
import itertools
import linecache
from collections.abc import Callable, Iterable
from types import CodeType, FrameType
from typing import Any

#: What must hold of the items for a consumer to ignore their order.
Condition = Callable[[Iterable[Any]], bool]


def _always(_: Iterable[Any]) -> bool:
    return True


def _are_ints(items: Iterable[Any]) -> bool:
    return all(isinstance(item, int) for item in items)


def _form_a_chain(items: Iterable[Any]) -> bool:
    """Returns true if any two items are ordered or indistinguishable. Sets are often neither."""
    try:
        pairs = itertools.pairwise(sorted(items))
        return all(
            a < b or isinstance(a, int | str | tuple) and repr(a) == repr(b) for a, b in pairs
        )
    except Exception:
        return False


_CONSUMERS: dict[str | None, Condition] = {
    **dict.fromkeys(["len", "set", "frozenset", "any", "all"], _always),
    **dict.fromkeys(["sorted", "min", "max"], _form_a_chain),
    "sum": _are_ints,
}

_PURE = (ast.Name, ast.Attribute, ast.Constant, ast.Tuple, ast.Compare, ast.BoolOp, ast.UnaryOp)


def _is_view(node: ast.AST) -> bool:
    name = getattr(node.func, "attr", None) if isinstance(node, ast.Call) else None
    return name in ("keys", "values", "items")


def _has_pure_parts(node: ast.AST) -> bool:
    parts = (it for it in ast.walk(node) if it is not node and isinstance(it, ast.expr))
    return all(isinstance(it, _PURE) or _is_view(it) for it in parts)


class _Source:
    """The syntax tree of a file."""

    def __init__(self, text: str) -> None:
        nodes = list(ast.walk(ast.parse(text)))
        self.parents = {child: it for it in nodes for child in ast.iter_child_nodes(it)}
        self.at: dict[Any, ast.expr] = {
            (it.lineno, it.end_lineno, it.col_offset, it.end_col_offset): it
            for it in nodes
            if isinstance(it, ast.expr)
        }
        stored = (it for it in nodes if not isinstance(getattr(it, "ctx", None), ast.Load))
        #: The names that the file binds anywhere, and that may therefore be no built-in functions.
        self.bound = {
            getattr(it, key, "") for it in stored for key in ("id", "name", "asname", "arg")
        }

    def builtin_around(self, node: ast.AST) -> str | None:
        """Returns the built-in function whose only operand is `node`."""
        match self.parents[node]:
            case ast.Call(ast.Name(name), [operand], keywords) if operand is node:
                is_plain = all(it.arg in ("default", "reverse") for it in keywords)
                return name if is_plain and self.bound.isdisjoint((name, "*")) else None
        return None

    def condition(self, node: ast.AST) -> Condition | None:
        """Returns when the order of the iterable `node` has no effect, if that is known."""
        parent, builtin = self.parents[node], self.builtin_around(node)
        match parent:
            case ast.Attribute(attr="count") | ast.Compare(ops=[ast.In() | ast.NotIn()]):
                return None if getattr(parent, "left", None) is node else _always
            case ast.comprehension() if parent.iter is node:
                return self.condition_of_loops(self.parents[parent])
        return self.condition(parent) if builtin in ("list", "tuple") else _CONSUMERS.get(builtin)

    def condition_of_loops(self, node: Any) -> Condition | None:
        """Returns the same for the loops of a comprehension that counts, or makes a set."""
        builtin = "set" if isinstance(node, ast.SetComp) else self.builtin_around(node)
        counts = builtin == "sum" and isinstance(
            getattr(node, "elt", 0), ast.Constant | ast.Compare
        )
        is_unordered = counts or builtin in ("set", "frozenset", "len")
        return _always if is_unordered and _has_pure_parts(node) else None


_source = functools.lru_cache(maxsize=16)(_Source)


@functools.lru_cache(maxsize=4096)
def _consumer(file: str, code: CodeType, offset: int) -> tuple[Condition | None, CodeType | None]:
    """Returns the condition of an instruction, and the operand if it calls a built-in function."""
    linecache.checkcache(file)
    instruction = [it for it in dis.get_instructions(code) if it.offset <= offset][-1]
    try:
        source = _source("".join(linecache.getlines(file)))
        node = source.at[getattr(instruction, "positions", None)]
    except (SyntaxError, KeyError):
        return None, None
    if instruction.opname == "GET_ITER":
        has_loops = hasattr(node, "generators")
        return source.condition_of_loops(node) if has_loops else source.condition(node), None
    if "CALL" in instruction.opname and isinstance(node, ast.Call):
        if _is_view(node) and not node.args:
            return source.condition(node), None
        if node.args and _has_pure_parts(operand := ast.Expression(node.args[0])):
            return source.condition(operand.body), compile(operand, "<string>", "eval")
    return None, None


def ignores_order(frame: FrameType, container: Any, items: Iterable[Any]) -> bool:
    """Returns true if the frame is about to use these items of a container in no order."""
    condition, operand = _consumer(frame.f_code.co_filename, frame.f_code, frame.f_lasti)
    if condition is None:
        return False
    try:
        # The operand may also be an iterator that reads the container, as `map(tuple, dicts)` is.
        is_direct = not operand or eval(operand, frame.f_globals, frame.f_locals) is container
    except (NameError, AttributeError):
        return False
    return is_direct and condition(items)
