"""Refuses a condition that is true whatever the state is, because it is the wrong kind of object.

`assert (p.x == 0 for p in processes)` and `assert self.is_safe` test a generator and a method.
Python takes both for true, so such an invariant would be proved of any design.
"""

from __future__ import annotations

import ast
import collections
import inspect
import types
from collections.abc import Callable, Iterator
from typing import Any

from ._ballots import Ballot
from ._control_flow import own_nodes
from ._errors import ProtocolError
from ._inspection import Inspection, closure
from ._values import Signed

Definition = ast.FunctionDef | ast.AsyncFunctionDef

#: The fields of objects that are not the user's. A method of the user may have the same name.
_FOREIGN_FIELDS = {"name", "value", "args", *dir(range), *dir(Ballot), *dir(Signed)}

_QUANTIFY = "Write all(...) or any(...) around it."


def _is_comparison(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(ast.Not()):
            return True
        case ast.BoolOp(_, operands):
            return _is_comparison(operands[-1])
    return False


def _conditions(root: ast.AST) -> Iterator[ast.expr]:
    """Yields the expressions of which only the truth is used, except those that are asserted."""
    for node in ast.walk(root):
        match node:
            case ast.If(test) | ast.While(test) | ast.IfExp(test):
                yield test
            case ast.comprehension(ifs=tests):
                yield from tests
            case ast.match_case(guard=ast.expr() as test) | ast.Call(ast.Name("bool"), [test]):
                yield test
            case ast.Call(ast.Name("all" | "any"), [ast.GeneratorExp(test) | ast.ListComp(test)]):
                yield test
            case ast.Call(ast.Name("all" | "any"), [ast.List(tests) | ast.Tuple(tests)]):
                yield from tests


class Conditions:
    """The conditions of one function."""

    def __init__(
        self,
        function: types.FunctionType,
        definition_of: Callable[[types.CodeType], Definition | None],
        classes: list[type],
        inspection: Inspection,
    ) -> None:
        self._function, self._definition_of = function, definition_of
        self._classes, self._inspection = classes, inspection
        self._definition = definition_of(function.__code__)
        self._nodes = list(ast.walk(self._definition)) if self._definition else []

        #: How often each local name is bound, and to what if that is plain to see.
        self._bindings: collections.Counter[str] = collections.Counter()
        self._values: dict[str, ast.AST] = {}
        for node in self._nodes[1:]:
            match node:
                case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(
                    ast.Name(name), value=ast.expr() as value
                ):
                    self._values[name] = value
                case ast.FunctionDef(name):
                    self._bindings[name] += 1
                    self._values[name] = node
                case ast.Name(name, ast.Store()) | ast.arg(name) | ast.MatchAs(name=str(name)):
                    self._bindings[name] += 1

    def refuse_in_assertions(self) -> None:
        """Raises `ProtocolError` if a part of an assertion is always true."""
        for node in self._nodes:
            if isinstance(node, ast.Assert):
                self._refuse(node.test, True)
                for test in _conditions(node.test):
                    self._refuse(test, None)

    def refuse_anywhere(self) -> None:
        """Raises `ProtocolError` if a part of any condition is always true."""
        self.refuse_in_assertions()
        for test in _conditions(self._definition) if self._definition else ():
            self._refuse(test, None)

        for node in self._nodes:
            match node:
                case ast.UnaryOp(ast.Not(), operand):
                    self._refuse(operand, False)
                case ast.BoolOp(_, operands):
                    # The last operand may be a value, as in `self.ballot or (0, 0)`.
                    for operand in operands[:-1]:
                        self._refuse(operand, None)

    def _refuse(self, test: ast.expr, wanted: bool | None) -> None:
        """Reads a condition that must have the truth `wanted`, if that is known."""
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                self._refuse(operand, None if wanted is None else not wanted)
            case ast.BoolOp(ast.Or(), [ast.Compare(), *_, ast.Constant(str(text))]) if text:
                self._raise(test, "ends in a string, which is always true. Write x in (a, b).")
            case ast.BoolOp(_, operands):
                for operand in operands:
                    self._refuse(operand, wanted)
            case ast.IfExp(_, one, other):
                self._refuse(one, wanted)
                self._refuse(other, wanted)
            case _ if reason := self._reason(test, wanted, frozenset()):
                self._raise(test, reason)

    def _raise(self, test: ast.expr, reason: str) -> None:
        place = (self._function.__code__.co_filename, test.lineno)
        raise ProtocolError(f"{ast.unparse(test)} {reason}", place)

    def _reason(self, node: ast.AST, wanted: bool | None, seen: frozenset[Any]) -> str | None:
        """Says why the truth of an expression means nothing, and what to write, or is `None`."""
        uncalled = "is a function that is not called, so it is always true. Write (...) after it."
        match node:
            case ast.GeneratorExp():
                return f"is a generator, which is always true. {_QUANTIFY}"
            case ast.Call(ast.Name("map" | "filter" as name)) if self._global(name) is None:
                if not self._bindings[name]:
                    return f"is an iterator, which is always true. {_QUANTIFY}"
            case ast.ListComp(item) | ast.SetComp(item) if _is_comparison(item):
                if wanted is not False:
                    return f"is true unless it is empty, even if all in it is false. {_QUANTIFY}"
            case ast.Tuple(items) if not all(isinstance(item, ast.Starred) for item in items):
                advice = 'Write assert condition, "message" without parentheses, or join with and.'
                return f"is a tuple, which is always true. {advice}"
            case ast.Lambda():
                return "is a lambda, which is always true. Write its condition alone."
            case ast.FunctionDef(decorator_list=[]):
                return uncalled
            case ast.Name(name) if self._bindings[name] == 1 and name not in seen:
                if name in self._values:
                    return self._reason(self._values[name], wanted, seen | {name})
            case ast.Name() | ast.Attribute() if self._functions(node):
                return uncalled
            case ast.BoolOp(ast.Or(), operands):
                return self._reason(operands[-1], wanted, seen)
            case ast.BoolOp(_, operands) if self._functions(operands[-1]):
                return f"ends in {ast.unparse(operands[-1])}, which {uncalled}"
            case ast.Call(callee) if len(helpers := self._functions(callee)) == 1:
                if (helper := helpers.pop()) not in seen:
                    known = (self._definition_of, self._classes, self._inspection)
                    return Conditions(helper, *known)._reason_of_result(wanted, seen | {helper})
        return None

    def _reason_of_result(self, wanted: bool | None, seen: frozenset[Any]) -> str | None:
        if inspect.isgeneratorfunction(self._function):
            return f"is a generator, which is always true. {_QUANTIFY}"

        body = self._definition.body if self._definition else []
        returns = [
            part
            for statement in body
            for part in own_nodes(statement)
            if isinstance(part, ast.Return)
        ]
        if len(returns) == 1 and returns[0] is body[-1] and returns[0].value:
            if reason := self._reason(returns[0].value, wanted, seen):
                return f"returns {ast.unparse(returns[0].value)}. That {reason}"
        return None

    def _global(self, name: str) -> Any:
        return closure(self._function).get(name, self._function.__globals__.get(name))

    def _functions(self, node: ast.AST) -> set[types.FunctionType]:
        """Returns the functions that an expression may be, or none if it may be something else."""
        match node:
            case ast.Name(name) if not self._bindings[name]:
                things = [self._global(name)]
            case ast.Attribute(receiver, name) if name not in self._inspection.assigned:
                things = self._members(receiver, name)
            case _:
                return set()

        # A function under another name, as in `on_error = print`, is a setting that may be `None`.
        functions = [getattr(thing, "__func__", thing) for thing in things]
        if all(
            inspect.isfunction(function) and function.__name__ == name for function in functions
        ):
            return {*functions}
        return set()

    def _members(self, receiver: ast.expr, name: str) -> list[Any]:
        """Returns all that an attribute may be, with `None` for a field."""
        classes = [*self._classes, *self._inspection.classes]
        owners = [cls for cls in classes if self._is_method_of(cls)]
        if owners and ast.unparse(receiver) == "self":
            classes = owners
        elif name in _FOREIGN_FIELDS:
            return []
        elif "SimpleNamespace" in {*self._inspection.attributes, *self._function.__globals__}:
            # Its fields are declared nowhere.
            return []

        bases = [base for cls in classes for base in cls.__mro__]
        fields = [None for base in bases if name in getattr(base, "__annotations__", ())]
        return [*fields, *(vars(base)[name] for base in bases if name in vars(base))]

    def _is_method_of(self, cls: type) -> bool:
        return any(
            member is self._function for base in cls.__mro__ for member in vars(base).values()
        )
