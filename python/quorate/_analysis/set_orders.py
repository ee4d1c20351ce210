"""Finds code that may read the order of a set which is no part of a state or a message.

A set that is thawed is tried in each of its orders (`_freezing/orders.py`). Any other has only
Python's order. Unless its members are numbers, that changes with `PYTHONHASHSEED`, and so from one
process to the next.

Code gets such a set in one of four ways: from a literal or a comprehension, from `set` or
`frozenset`, from an operator on a view of a dict, or from an object that was made before the check.
Each is followed from there, and a use counts as reading the order unless it is known not to.
"""

from __future__ import annotations

import ast
import collections
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from quorate._analysis.inspection import Inspection
from quorate._freezing.order_free_expressions import Expressions, expressions_of
from quorate._source.files_and_cells import MissingSource, source_of
from quorate._source.places import Place

#: The methods of a set whose result is another set, and those whose result has no order.
_COMBINING = ("copy", "difference", "intersection", "symmetric_difference", "union")
_UNORDERED = ("add", "clear", "discard", "isdisjoint", "issubset", "issuperset", "remove", "update")

_OPERATORS = (ast.BitAnd, ast.BitOr, ast.BitXor, ast.Sub)


class ReadOrder(NamedTuple):
    """A set whose order some code may read."""

    place: Place
    #: Whether the set is known to have several texts, and not to be stored in a state.
    is_evident: bool


def read_orders(inspection: Inspection) -> Iterator[ReadOrder]:
    """Yields each set that the code makes or reaches, unless all its uses ignore the order."""
    shared = _SharedSets(inspection)
    for function in inspection.functions:
        code = function.__code__
        try:
            source = source_of(code)
        except MissingSource:
            # Such a class gets no proof in any case (decision 0088).
            continue

        definition = source.definition(code)
        for scope in [definition] if definition else source.lambdas_at(code.co_firstlineno):
            for node, is_evident in _read_in(scope, expressions_of(source.tree), shared):
                yield ReadOrder((code.co_filename, node.lineno), is_evident)

    # No expression is known to give these, such as a default argument, so they are not followed.
    for thing, use in inspection.reached:
        if _has_orders(thing) and id(thing) not in shared.named_sets:
            yield ReadOrder(use.place, False)


def _read_in(
    scope: ast.AST, expressions: Expressions, shared: _SharedSets
) -> Iterator[tuple[ast.expr, bool]]:
    """Yields each expression of a function whose order may be read, with whether it is evident."""
    uses = _Uses(expressions, scope, may_store=False)
    uses_or_stores = _Uses(expressions, scope, may_store=True)

    for node in ast.walk(scope):
        if not isinstance(node, ast.expr):
            continue

        objects = shared.objects_of(node)
        is_shared = any(map(_has_orders, objects))
        if is_shared or _makes_set(node) or uses.combines_view(node):
            # A set such as `{self.me}` may be one of voters, which is stored.
            may_be_voters = not is_shared and _makes_set(node) and not _texts_in(node)
            if not (uses_or_stores if may_be_voters else uses).ignore_order(node):
                is_evident = is_shared or _texts_in(node) > 1
                yield node, is_evident and not uses_or_stores.ignore_order(node)
        elif any(map(_sets_within, objects)) and not _is_looked_into(node, expressions):
            yield node, False


def _has_orders(thing: object) -> bool:
    """Returns true for a set whose order depends on the hashes of texts, or on addresses."""
    if not isinstance(thing, set | frozenset):
        return False
    return len(thing) > 1 and not all(isinstance(member, int) for member in thing)


def _items_of(container: object) -> list[Any]:
    if isinstance(container, Mapping):
        return list(container.values())
    return list(container) if isinstance(container, list | tuple) else []


def _sets_within(root: object) -> set[int]:
    """Returns the addresses of the sets with several orders in an object, at any depth."""
    seen, pending = {}, [root]
    while pending:
        thing = pending.pop()
        if id(thing) not in seen:
            seen[id(thing)] = thing
            pending += _items_of(thing)
    return {address for address, thing in seen.items() if _has_orders(thing)}


class _SharedSets:
    """The objects from before the check that are such sets or contain some, by their names."""

    def __init__(self, inspection: Inspection) -> None:
        self._by_name: dict[str, list[Any]] = collections.defaultdict(list)
        #: The addresses of all those sets.
        self.named_sets: set[int] = set()

        pairs = *inspection.named, *inspection.fields, *inspection.module_members
        for name, thing in {(name, id(thing)): (name, thing) for name, thing in pairs}.values():
            if sets := _sets_within(thing):
                self._by_name[name].append(thing)
                self.named_sets |= sets

    def objects_of(self, node: ast.AST) -> list[Any]:
        """Returns those objects, and parts of them, that an expression may give."""
        match node:
            case ast.Name(name, ast.Load()) | ast.Attribute(_, name, ast.Load()):
                return self._by_name.get(name, [])
            case ast.Subscript(whole, key) | ast.Call(ast.Attribute(whole, "get"), [key, *_]):
                return [item for part in self.objects_of(whole) for item in _items_at(part, key)]
        return []


def _items_at(container: object, key: ast.expr) -> list[Any]:
    """Returns what a subscript of a container may give."""
    if isinstance(key, ast.Slice):
        return [container]
    if isinstance(key, ast.Constant) and isinstance(container, Mapping):
        return [container.get(key.value)]
    return _items_of(container)


def _is_looked_into(node: ast.expr, expressions: Expressions) -> bool:
    """Returns true if code only searches a container, or takes one item of it."""
    match expressions.parents[node]:
        case ast.Subscript(whole) | ast.Attribute(whole, "get"):
            return whole is node
        case ast.Compare():
            return True
    return False


def _makes_set(node: ast.expr) -> bool:
    """Returns true for a literal or a call that gives a set. A small one may still grow."""
    match node:
        case ast.Set() | ast.SetComp() | ast.Call(ast.Name("set" | "frozenset"), [_]):
            return True
    return False


def _texts_in(node: ast.expr) -> int:
    """Returns the number of strings among the constant members of a set."""
    match node:
        case ast.Set(members) | ast.Call(_, [ast.List(members) | ast.Tuple(members)]):
            return sum(type(getattr(member, "value", None)) is str for member in members)
    return 0


def _is_view(node: ast.AST | None) -> bool:
    match node:
        case ast.Call(ast.Attribute(attr="keys" | "items")):
            return True
    return False


class _Uses:
    """Follows a set through the expressions and the local variables of one function."""

    def __init__(self, expressions: Expressions, scope: ast.AST, may_store: bool) -> None:
        self._expressions = expressions
        self._scope = scope
        #: Whether to store or to send a set counts as ignoring its order. It is then frozen, but
        #: only at the end of the step.
        self._may_store = may_store
        #: The variables whose uses are being followed, which ends a cycle of assignments.
        self._followed: set[str] = set()

    def combines_view(self, node: ast.expr) -> bool:
        """Returns true for an expression such as `first.keys() & second.keys()`, which is a set."""
        if not (isinstance(node, ast.BinOp) and isinstance(node.op, _OPERATORS)):
            return False

        assignments = (found for found in ast.walk(self._scope) if isinstance(found, ast.Assign))
        views = {ast.unparse(found.targets[0]) for found in assignments if _is_view(found.value)}
        return any(_is_view(part) or ast.unparse(part) in views for part in (node.left, node.right))

    def ignore_order(self, node: ast.AST) -> bool:
        """Returns true if nothing depends on the order of the set that an expression gives."""
        if self._expressions.condition(node) is not None:
            return True

        parents = self._expressions.parents
        match parent := parents[node]:
            case ast.Compare() | ast.UnaryOp(ast.Not()) | ast.Expr() | ast.If() | ast.While():
                return True
            case ast.Assert(test) | ast.IfExp(test) if test is node:
                return True
            case ast.BinOp() | ast.BoolOp() | ast.IfExp():
                return self.ignore_order(parent)
            case ast.Attribute(attr=name):
                return self._method_ignores_order(name, parents[parent])
            case ast.Call(ast.Attribute(attr="send" | "broadcast")):
                return self._may_store
            case ast.Call(ast.Attribute(attr=name)):
                # A dict has `update` too, which keeps the order of its argument.
                return name != "update" and self._method_ignores_order(name, parent)
            case ast.comprehension():
                loop = parents[parent]
                has_call = any(isinstance(part, ast.Call) for part in ast.walk(loop))
                consumer = self._expressions.builtin_around(loop)
                return consumer in ("any", "all", "sorted") and not has_call
            case ast.Assign(targets):
                return all(map(self._target_ignores_order, targets))
            case ast.Tuple(parts):
                match parents[parent]:
                    case ast.Assign([ast.Tuple(targets)]) if len(targets) == len(parts):
                        position = [part is node for part in parts].index(True)
                        return self._target_ignores_order(targets[position])
            case ast.AnnAssign(target):
                return self._target_ignores_order(target)
            case ast.AugAssign(target, operator) if isinstance(operator, _OPERATORS):
                return self._target_ignores_order(target)
        return False

    def _method_ignores_order(self, name: str, call: ast.AST) -> bool:
        return name in _UNORDERED or name in _COMBINING and self.ignore_order(call)

    def _target_ignores_order(self, target: ast.expr) -> bool:
        if not isinstance(target, ast.Name):
            return self._may_store and isinstance(target, ast.Attribute | ast.Subscript)
        if target.id in self._followed:
            return True

        self._followed.add(target.id)
        names = (node for node in ast.walk(self._scope) if isinstance(node, ast.Name))
        reads = [name for name in names if name.id == target.id and type(name.ctx) is ast.Load]
        result = all(map(self.ignore_order, reads))
        self._followed.remove(target.id)
        return result
