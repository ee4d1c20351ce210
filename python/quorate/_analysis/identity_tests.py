"""Recognises `a is b` between two processes in a predicate, as in an invariant over all pairs.

States are copied between steps, so `is` cannot tell their parts apart, and is refused. But a
predicate gets exactly one object for each process, so between those it means what it says.

The processes are recognised in the source, by where a variable comes from. What is not recognised
stays refused, with the advice to write `==`, which means the same for processes.
"""

from __future__ import annotations

import ast
import collections
from collections.abc import Collection

from quorate._analysis.class_bodies import last_name
from quorate._source.files_and_cells import Definition

#: The functions that give the items of their first argument, and those that give tuples of items.
_REORDERING = ("list", "tuple", "sorted", "reversed")
_PAIRING = ("combinations", "permutations", "pairwise")


def lines_that_compare_processes(predicate: Definition, lists: Collection[str]) -> set[int]:
    """Returns the lines on which each `is` is between two processes, or tests for a constant.

    `lists` has the names of the parameters that are lists of processes.
    """
    variables = _Variables(predicate, lists)
    harmless: set[int] = set()
    others: set[int] = set()
    for node in ast.walk(predicate):
        if not isinstance(node, ast.Compare):
            continue

        lines = range(node.lineno, (node.end_lineno or node.lineno) + 1)
        operands = [node.left, *node.comparators]
        for left, operator, right in zip(operands, node.ops, operands[1:], strict=False):
            if not isinstance(operator, ast.Is | ast.IsNot):
                continue
            is_constant = isinstance(right, ast.Constant) and isinstance(right.value, bool | None)
            if is_constant or variables.depth(left) == variables.depth(right) == 0:
                harmless.update(lines)
            else:
                others.update(lines)
    return harmless - others


class _Variables:
    """The *depth* of an expression is 0 for a process, 1 for a list of processes, and so on."""

    def __init__(self, predicate: Definition, lists: Collection[str]) -> None:
        #: For each binding of a variable, an expression and the number of levels that it unpacks.
        #: The expression is `None` if the value is not known.
        self._bindings: dict[str, list[tuple[ast.expr | None, int]]] = collections.defaultdict(list)
        #: The depth of each variable that holds nothing but processes.
        self._depths: dict[str, int] = {}

        # The walk reaches a statement before its targets.
        known: set[ast.AST] = {predicate, *predicate.args.args}
        for node in ast.walk(predicate):
            match node:
                case ast.For(target, items) | ast.comprehension(target, items):
                    known.update(self._bind(target, items, 1))
                case ast.Assign([target], value):
                    known.update(self._bind(target, value, 0))
                case ast.Name(_, ast.Load()):
                    pass
                case _ if node not in known:
                    for field in ("id", "arg", "name", "asname", "rest"):
                        if isinstance(name := getattr(node, field, None), str):
                            self._bindings[name].append((None, 0))

        given = {"self": 0, **dict.fromkeys(lists, 1)}
        for parameter in predicate.args.args:
            if parameter.arg in given:
                self._depths[parameter.arg] = given[parameter.arg]
            else:
                self._bindings[parameter.arg].append((None, 0))
        self._infer_depths()

    def _infer_depths(self) -> None:
        """Variables may depend on each other, as in `ps = [p for p in processes]; for p in ps`."""
        # Each variable is first assumed to have the depth that one of its bindings gives it.
        for _ in self._bindings:
            for name in self._bindings:
                for depth in self._depths_of_bindings(name):
                    if depth is not None:
                        self._depths.setdefault(name, depth)

        # If all bindings keep the assumptions that remain, then those hold by induction.
        while refuted := [name for name in self._depths if not self._is_kept(name)]:
            for name in refuted:
                del self._depths[name]

    def _depths_of_bindings(self, name: str) -> list[int | None]:
        return [_plus(self.depth(value), -levels) for value, levels in self._bindings.get(name, ())]

    def _is_kept(self, name: str) -> bool:
        return all(depth == self._depths[name] for depth in self._depths_of_bindings(name))

    def _bind(self, target: ast.expr, value: ast.expr, levels: int) -> list[ast.Name]:
        """Notes the variables of a target, and returns those that it has understood."""
        match target, value:
            case ast.Name(name), _:
                self._bindings[name].append((value, levels))
                return [target]
            case ast.Tuple([_, item]), ast.Call(ast.Name("enumerate"), [items]) if levels == 1:
                return self._bind(item, items, 1)
            case ast.Tuple(parts), _:
                return [name for part in parts for name in self._bind(part, value, levels + 1)]
        return []

    def depth(self, node: ast.expr | None) -> int | None:
        """Returns the depth of an expression, or `None` if it may hold anything but processes."""
        match node:
            case ast.Name(name):
                return self._depths.get(name)
            case ast.Subscript(items, ast.Slice()):
                return self.depth(items)
            case ast.Subscript(items):
                return _plus(self.depth(items), -1)
            case ast.ListComp(item) | ast.GeneratorExp(item):
                return _plus(self.depth(item), 1)
            case ast.Call(_, [items, *_]) if last_name(node) in _REORDERING:
                return self.depth(items)
            case ast.Call(_, [items, *_]) if last_name(node) in _PAIRING:
                return _plus(self.depth(items), 1)
            case ast.Call(_, arguments) if last_name(node) in ("product", "zip"):
                return _plus(_common([self.depth(items) for items in arguments]), 1)
        return None


def _plus(depth: int | None, levels: int) -> int | None:
    return None if depth is None or depth + levels < 0 else depth + levels


def _common(depths: list[int | None]) -> int | None:
    return depths[0] if len(set(depths)) == 1 else None
