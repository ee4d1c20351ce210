"""Finds code that may read the order of a set which is no part of a state or a message.

A set that is thawed is tried in each of its orders (`_freezing/orders.py`). One that a handler
makes, or that a module holds, has only Python's order. Unless its members are numbers, that order
changes with `PYTHONHASHSEED`, and so from one process to the next.
"""

from __future__ import annotations

import ast
import contextlib
from collections.abc import Iterator
from typing import NamedTuple

from quorate._analysis.inspection import Inspection
from quorate._freezing.order_free_expressions import Expressions, expressions_of
from quorate._source.files_and_cells import MissingSource, source_of
from quorate._source.places import Place

#: The methods of a set whose result is another set, and those whose result has no order.
_COMBINING = ("copy", "difference", "intersection", "symmetric_difference", "union")
_UNORDERED = ("add", "clear", "discard", "isdisjoint", "issubset", "issuperset", "remove", "update")


class ReadOrder(NamedTuple):
    """A set whose order some code may read."""

    place: Place
    #: Whether the set is known to have members other than numbers.
    has_texts: bool


def read_orders(inspection: Inspection) -> Iterator[ReadOrder]:
    """Yields each set that the code makes or names, unless all its uses ignore the order."""
    shared = {
        name
        for name, thing in (*inspection.named, *inspection.fields, *inspection.module_members)
        if isinstance(thing, set | frozenset)
        and len(thing) > 1
        and not all(isinstance(member, int) for member in thing)
    }

    for function in inspection.functions:
        code = function.__code__
        # A class without its source gets no proof in any case (decision 0088).
        with contextlib.suppress(MissingSource):
            source = source_of(code)
            definition = source.definition(code)
            for scope in [definition] if definition else source.lambdas_at(code.co_firstlineno):
                uses = _Uses(expressions_of(source.tree), scope)
                for node in ast.walk(scope):
                    if isinstance(node, ast.expr) and _is_set(node, shared):
                        if not uses.ignore_order(node):
                            yield ReadOrder((code.co_filename, node.lineno), _has_texts(node))


def _is_set(node: ast.expr, shared: set[str]) -> bool:
    """Returns true for an expression that gives a set which may have several orders."""
    match node:
        case ast.Set([ast.Starred()]) | ast.SetComp():
            return True
        case ast.Set([_, _, *_] as members):
            return not all(type(getattr(member, "value", None)) is int for member in members)
        case ast.Call(ast.Name("set" | "frozenset"), [_]):
            return True
        case ast.Name(name, ast.Load()) | ast.Attribute(_, name, ast.Load()):
            return name in shared
    return False


def _has_texts(node: ast.expr) -> bool:
    match node:
        case ast.Set(members) | ast.Call(_, [ast.List(members) | ast.Tuple(members)]):
            return any(type(getattr(member, "value", None)) is str for member in members)
    return isinstance(node, ast.Name | ast.Attribute)


class _Uses:
    """Follows a set through the expressions and the local variables of one function."""

    def __init__(self, expressions: Expressions, scope: ast.AST) -> None:
        self._expressions = expressions
        self._scope = scope
        #: The variables whose uses are being followed, which ends a cycle of assignments.
        self._followed: set[str] = set()

    def ignore_order(self, node: ast.AST) -> bool:
        """Returns true if nothing depends on the order of the set that an expression gives."""
        if self._expressions.condition(node) is not None:
            return True

        parents = self._expressions.parents
        match parent := parents[node]:
            case ast.Compare() | ast.UnaryOp(ast.Not()) | ast.Expr():
                return True
            case ast.If(test) | ast.While(test) | ast.IfExp(test) | ast.Assert(test) if (
                test is node
            ):
                return True
            case ast.BinOp() | ast.BoolOp() | ast.IfExp():
                return self.ignore_order(parent)
            case ast.Attribute(attr=name):
                return self._method_ignores_order(name, parents[parent])
            case ast.Call(ast.Attribute(attr=name)):
                return name in ("send", "broadcast") or self._method_ignores_order(name, parent)
            case ast.comprehension():
                loop = parents[parent]
                consumer = self._expressions.builtin_around(loop)
                return consumer in ("any", "all", "sorted") and not _has_call(loop)
            case ast.Assign(targets):
                return all(map(self._target_ignores_order, targets))
            case ast.AnnAssign(target) | ast.AugAssign(
                target, ast.BitOr() | ast.BitAnd() | ast.Sub()
            ):
                return self._target_ignores_order(target)
        return False

    def _method_ignores_order(self, name: str, call: ast.AST) -> bool:
        return name in _UNORDERED or name in _COMBINING and self.ignore_order(call)

    def _target_ignores_order(self, target: ast.expr) -> bool:
        # A set that is stored becomes a part of the state.
        if not isinstance(target, ast.Name):
            return isinstance(target, ast.Attribute | ast.Subscript)
        if target.id in self._followed:
            return True

        self._followed.add(target.id)
        names = (node for node in ast.walk(self._scope) if isinstance(node, ast.Name))
        reads = [name for name in names if name.id == target.id and type(name.ctx) is ast.Load]
        result = all(map(self.ignore_order, reads))
        self._followed.remove(target.id)
        return result


def _has_call(node: ast.AST) -> bool:
    return any(isinstance(part, ast.Call) for part in ast.walk(node))
