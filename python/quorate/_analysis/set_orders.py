"""Finds code that may read the order of a set which is no part of a state or a message.

A set that is thawed is tried in each of its orders (`_freezing/orders.py`). Any other has only
Python's order. Unless its members are numbers, that changes with `PYTHONHASHSEED`, and so from one
process to the next.

A set is not followed through variables and calls. It counts as read in order unless the expression
that gives it is used up on the spot, as by `in` or `len`. This guards against accidents.
"""

from __future__ import annotations

import ast
import collections
import functools
import types
from collections.abc import ItemsView, Iterator, KeysView
from typing import Any, NamedTuple

from quorate._analysis.inspection import Inspection
from quorate._api.roles import PREDICATE
from quorate._freezing.order_free_expressions import Expressions, expressions_of
from quorate._source.files_and_cells import MissingSource, source_of
from quorate._source.places import Place

_DICTS = (dict, collections.OrderedDict, collections.defaultdict, types.MappingProxyType)

#: The functions and methods that certainly go through their argument in its order.
_ITERATING = ("enumerate", "iter", "join", "list", "tuple", "zip")


class ReadOrder(NamedTuple):
    """A set whose order some code may read."""

    place: Place
    #: Whether the code certainly goes through a set of several texts.
    is_evident: bool


def read_orders(inspection: Inspection) -> Iterator[ReadOrder]:
    """Yields each set that the code makes or reaches, unless its use ignores the order."""
    shared = _SharedObjects(inspection)
    for function in inspection.functions:
        code = function.__code__
        try:
            source = source_of(code)
        except MissingSource:
            # Such a class gets no proof in any case (decision 0088).
            continue

        definition = source.definition(code)
        scopes = [definition] if definition else source.lambdas_at(code.co_firstlineno)
        expressions = expressions_of(source.tree)
        for node in (node for scope in scopes for node in ast.walk(scope)):
            if isinstance(node, ast.expr) and _may_be_read(node, expressions, shared):
                sizes = [len(thing) for thing in shared.objects_of(node) if _has_texts(thing)]
                has_orders = max([_texts_in(node), *sizes]) > 1
                is_evident = has_orders and _is_iterated(node, expressions)

                # A predicate often collects a set, and the proof for all sizes does not run it.
                if is_evident or not PREDICATE.fullmatch(function.__name__):
                    yield ReadOrder((code.co_filename, node.lineno), is_evident)

    # No expression is known to give these, such as a default argument or the value of an enum.
    for thing, use in inspection.reached:
        is_unseen = _has_texts(thing) and id(thing) not in shared.mentioned
        if isinstance(thing, functools.partial):
            is_unseen = bool(_sets_within([thing.args, thing.keywords]))
        if is_unseen or isinstance(thing, KeysView | ItemsView):
            yield ReadOrder(use.place, False)


def _may_be_read(node: ast.expr, expressions: Expressions, shared: _SharedObjects) -> bool:
    """Returns true if an expression may give a set, or lead to one, whose order is then read."""
    objects = shared.objects_of(node)
    if any(map(_has_texts, objects)):
        shared.mentioned.update(map(id, objects))
        return not _ignores_order(node, expressions)
    if sets := {address for thing in objects for address in _sets_within(thing)}:
        shared.mentioned |= sets
        return not _is_looked_into(node, expressions)

    match node:
        case ast.Set([ast.Name("sender") | ast.Attribute(ast.Name("self"), "me")]):
            # The stand-in of a name refuses any set but one of voters, and can say more about it.
            return False
        case ast.Set([member]) if not _texts_in(node):
            # It may be a set of voters, as `{self.me}` is.
            is_stored = not isinstance(member, ast.Starred) and _is_stored(node, expressions)
            return not is_stored and not _ignores_order(node, expressions)
        case ast.Set(members) if expressions.builtin_around(node) in ("max", "min", "sorted"):
            # Only constants are sure not to tie.
            return not all(isinstance(member, ast.Constant) for member in members)
        case ast.Set() | ast.SetComp() | ast.Call(ast.Name("frozenset")):
            return not _ignores_order(node, expressions)
        case ast.Call(ast.Name("set") | ast.Subscript(ast.Name("set" | "frozenset")), [_]):
            is_copy = not _texts_in(node) and _is_stored(node, expressions)
            return not is_copy and not _ignores_order(node, expressions)
        case ast.Call(ast.Attribute(attr="add" | "update"), [argument]):
            # A set that began empty gets texts.
            return _texts_in(argument) > 0 or _is_text(argument) or shared.is_text(argument)
        case ast.Call(ast.Attribute(attr="keys" | "items"), []):
            # An operator turns a view into a set.
            return not _is_iterated(node, expressions) and not _ignores_order(node, expressions)
    return False


def _has_texts(thing: object) -> bool:
    """Returns true for a set with a member whose hash may differ between processes."""
    return isinstance(thing, set | frozenset) and not all(isinstance(item, int) for item in thing)


def _is_text(node: ast.expr) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


def _texts_in(node: ast.expr) -> int:
    """Returns the number of strings among the constant members of a collection."""
    match node:
        case ast.Set(members) | ast.List(members):
            return sum(map(_is_text, members))
        case ast.Call(_, [ast.List(members) | ast.Tuple(members)]):
            return sum(map(_is_text, members))
    return 0


def _items_of(container: Any) -> list[Any]:
    """Returns the items of a built-in container. No code of the user runs."""
    if type(container) in _DICTS:
        return list(container.values())
    return list(container) if type(container) in (list, tuple) else []


def _sets_within(root: object) -> set[int]:
    """Returns the addresses of the sets with texts in an object, at any depth."""
    seen, pending = {}, [root]
    while pending:
        thing = pending.pop()
        if id(thing) not in seen:
            seen[id(thing)] = thing
            pending += _items_of(thing)
    return {address for address, thing in seen.items() if _has_texts(thing)}


class _SharedObjects:
    """The objects from before the check that are such sets or contain some, by their names."""

    def __init__(self, inspection: Inspection) -> None:
        self._by_name: dict[str, list[Any]] = collections.defaultdict(list)
        self._names_of_texts: set[str] = set()
        #: The addresses of the sets to which some expression has led.
        self.mentioned: set[int] = set()

        pairs = *inspection.named, *inspection.fields, *inspection.module_members
        for name, thing in {(name, id(thing)): (name, thing) for name, thing in pairs}.values():
            if _sets_within(thing):
                self._by_name[name].append(thing)
            elif isinstance(thing, str):
                self._names_of_texts.add(name)

    def is_text(self, node: ast.expr) -> bool:
        """Returns true for the name of a constant that is a string."""
        return isinstance(node, ast.Name) and node.id in self._names_of_texts

    def objects_of(self, node: ast.AST) -> list[Any]:
        """Returns those objects, and parts of them, that an expression may give."""
        match node:
            case ast.Name(name, ast.Load()) | ast.Attribute(_, name, ast.Load()):
                return self._by_name.get(name, [])
            case ast.Subscript(whole, key) | ast.Call(ast.Attribute(whole, "get"), [key, *_]):
                items = (item for part in self.objects_of(whole) for item in _items_at(part, key))
                return list({id(item): item for item in items}.values())
        return []


def _items_at(container: Any, key: ast.expr) -> list[Any]:
    """Returns what a subscript of a container may give."""
    if isinstance(key, ast.Slice):
        return [container]
    if isinstance(key, ast.Constant) and type(container) in _DICTS:
        return [container.get(key.value)]
    return _items_of(container)


def _is_looked_into(node: ast.expr, expressions: Expressions) -> bool:
    """Returns true if code only searches a container, or takes one item of it."""
    match parent := expressions.parents[node]:
        case ast.Subscript(whole):
            return whole is node
        case ast.Attribute(attr="get"):
            return getattr(expressions.parents[parent], "func", None) is parent
    return isinstance(parent, ast.Compare)


def _is_stored(node: ast.expr, expressions: Expressions) -> bool:
    """Returns true if an expression is assigned straight to an attribute."""
    match parent := expressions.parents[node]:
        case ast.Assign([ast.Attribute()]) | ast.AnnAssign(ast.Attribute()):
            return True
        case ast.Tuple(parts):
            match expressions.parents[parent]:
                case ast.Assign([ast.Tuple(targets)]) if len(targets) == len(parts):
                    return isinstance(targets[parts.index(node)], ast.Attribute)
    return False


def _is_iterated(node: ast.expr, expressions: Expressions) -> bool:
    """Returns true if code goes through an expression on the spot."""
    match parent := expressions.parents[node]:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return name in _ITERATING or name in ("dict", "max", "min", "sorted")
        case ast.Assign([ast.Tuple()]):
            return True
    return isinstance(parent, ast.For | ast.comprehension | ast.Starred)


def _ignores_order(node: ast.AST, expressions: Expressions) -> bool:
    """Returns true if the set that an expression gives is used up without regard to its order."""
    while isinstance(expressions.parents[node], ast.BinOp):
        node = expressions.parents[node]
    if expressions.condition(node) is not None:
        return True

    match parent := expressions.parents[node]:
        case ast.Compare() | ast.UnaryOp(ast.Not()) | ast.If() | ast.While():
            return True
        case ast.Attribute(attr="isdisjoint" | "issubset" | "issuperset"):
            return True
        case ast.Call(ast.Attribute(ast.Name("self"), "choose")):
            return True
        case ast.comprehension():
            loop = expressions.parents[parent]
            has_effect = any(isinstance(part, ast.Call | ast.NamedExpr) for part in ast.walk(loop))
            return expressions.builtin_around(loop) in ("any", "all", "sorted") and not has_effect
        case ast.FormattedValue():
            # The text of a failure decides nothing.
            text = expressions.parents[parent]
            around = expressions.parents[text]
            is_raised = isinstance(expressions.parents.get(around), ast.Raise)
            return is_raised or isinstance(around, ast.Assert) and around.msg is text
    return False
