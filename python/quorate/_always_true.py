"""Refuses a condition that is true whatever the state is, because it is the wrong kind of object.

`assert (p.x == 0 for p in processes)` and `assert self.is_safe` test a generator and a method.
Python takes both for true, so such an invariant would be proved of any design.

This is a lint on the source. It refuses a class, with a `ProtocolError`, only where it is sure what
kind of object an expression is. Whatever it does not recognise is checked as it is written.

`wanted` is the truth that a condition must have for its assertion to pass, or `None` if that is not
known. It matters for a list: `assert not [bad for ...]` is a sensible test for emptiness.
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
_GENERATOR = f"is a generator, which is always true. {_QUANTIFY}"
_UNCALLED = "is a function that is not called, so it is always true. Write (...) after it."


def _is_comparison(node: ast.expr) -> bool:
    """Returns true for an expression that is plainly meant as a truth value, such as `a < b`."""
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
        self._function = function
        self._definition_of = definition_of
        self._classes = classes
        self._inspection = inspection
        #: Its syntax tree. Without a source it is `None`, and nothing is refused.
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
        if self._definition:
            for test in _conditions(self._definition):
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
        """Raises `ProtocolError` if a condition, or one of its logical parts, is always true."""
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                self._refuse(operand, None if wanted is None else not wanted)
            case ast.BoolOp(ast.Or(), [ast.Compare(), *_, ast.Constant(str(text))]) if text:
                # This is `role == "leader" or "candidate"`.
                self._raise(test, "ends in a string, which is always true. Write x in (a, b).")
            case ast.BoolOp(_, operands):
                for operand in operands:
                    self._refuse(operand, wanted)
            case ast.IfExp(_, if_true, if_false):
                self._refuse(if_true, wanted)
                self._refuse(if_false, wanted)
            case _:
                reason = self._reason(test, wanted, frozenset())
                if reason:
                    self._raise(test, reason)

    def _raise(self, test: ast.expr, reason: str) -> None:
        place = (self._function.__code__.co_filename, test.lineno)
        raise ProtocolError(f"{ast.unparse(test)} {reason}", place)

    def _reason(self, node: ast.AST, wanted: bool | None, seen: frozenset[Any]) -> str | None:
        """Says why the truth of an expression means nothing, and what to write, or is `None`.

        It follows variables and calls of helpers. `seen` has those on the way here, to end cycles.
        """
        match node:
            case ast.GeneratorExp():
                return _GENERATOR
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
                return _UNCALLED

            # A variable that is bound only once is sure to have that value.
            case ast.Name(name) if self._bindings[name] == 1 and name not in seen:
                if name in self._values:
                    return self._reason(self._values[name], wanted, seen | {name})
            case ast.Name() | ast.Attribute() if self._functions(node):
                return _UNCALLED

            case ast.BoolOp(ast.Or(), operands):
                return self._reason(operands[-1], wanted, seen)
            case ast.BoolOp(_, operands) if self._functions(operands[-1]):
                return f"ends in {ast.unparse(operands[-1])}, which {_UNCALLED}"
            case ast.Call(callee):
                return self._reason_of_call(callee, wanted, seen)
        return None

    def _reason_of_call(
        self, callee: ast.expr, wanted: bool | None, seen: frozenset[Any]
    ) -> str | None:
        """Does what `_reason` does for a call, if exactly one function can be meant."""
        helpers = self._functions(callee)
        if len(helpers) != 1:
            return None
        [helper] = helpers
        if helper in seen:
            return None

        conditions = Conditions(helper, self._definition_of, self._classes, self._inspection)
        return conditions._reason_of_result(wanted, seen | {helper})

    def _reason_of_result(self, wanted: bool | None, seen: frozenset[Any]) -> str | None:
        """Does what `_reason` does for the result of this function."""
        if inspect.isgeneratorfunction(self._function):
            return _GENERATOR
        if not self._definition:
            return None

        # The result is certain only if the last statement is the only `return`.
        body = self._definition.body
        parts = (part for statement in body for part in own_nodes(statement))
        returns = [part for part in parts if isinstance(part, ast.Return)]
        if len(returns) != 1 or returns[0] is not body[-1] or not returns[0].value:
            return None

        result = returns[0].value
        reason = self._reason(result, wanted, seen)
        return f"returns {ast.unparse(result)}. That {reason}" if reason else None

    def _global(self, name: str) -> Any:
        """Returns the outer or global variable with a name. For a built-in one it is `None`."""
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
        """Returns all that `receiver.name` may be, with `None` for a field.

        The type of a receiver other than `self` is not known, so it may be any class of the user.
        The list is empty if the receiver might also be some other object with such a field.
        """
        classes = [*self._classes, *self._inspection.classes]
        owners = [cls for cls in classes if self._is_method_of(cls)]
        if owners and ast.unparse(receiver) == "self":
            classes = owners
        elif name in _FOREIGN_FIELDS:
            return []
        elif "SimpleNamespace" in {*self._inspection.attributes, *self._function.__globals__}:
            # Its fields are declared nowhere.
            return []

        members: list[Any] = []
        for cls in classes:
            for base in cls.__mro__:
                if name in getattr(base, "__annotations__", ()):
                    members.append(None)
                if name in vars(base):
                    members.append(vars(base)[name])
        return members

    def _is_method_of(self, cls: type) -> bool:
        return any(
            member is self._function for base in cls.__mro__ for member in vars(base).values()
        )
