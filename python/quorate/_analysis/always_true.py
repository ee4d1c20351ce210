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
import functools
import inspect
import types
from collections.abc import Callable, Iterator
from typing import Any

from quorate._analysis.class_bodies import annotations_of
from quorate._analysis.inspection import Inspection, closure
from quorate._api.ballots import Ballot
from quorate._api.values import Signed
from quorate._coroutines.control_flow import own_nodes
from quorate._errors import ProtocolError
from quorate._source.files_and_cells import Definition

#: The fields of objects that are not the user's. A method of the user may have the same name.
_FOREIGN_FIELDS = {"name", "value", "args", *dir(range), *dir(Ballot), *dir(Signed)}

#: Picks the functions among the things that have a name.
_Selection = Callable[[str, list[Any]], set[types.FunctionType]]

_METHODS = (staticmethod, classmethod, types.MethodType)

#: The longest chain of helpers whose results are followed. Each takes several of Python's frames.
_HELPERS_MAX = 100

_QUANTIFY = "Write all(...) or any(...) around it."
_GENERATOR = f"is a generator, which is always true. {_QUANTIFY}"
_COROUTINE = "is a coroutine, which is always true. A predicate can call only a plain def."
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


class Lint:
    """What the conditions of all functions share, so that nothing is worked out twice."""

    def __init__(self, classes: list[type], inspection: Inspection) -> None:
        self.inspection = inspection

        #: For each name, what it is in each class that has it. It is `None` for a field.
        self._members: dict[str, dict[type, list[Any]]] = collections.defaultdict(dict)
        #: The classes that define each method, by its address, and those that inherit each class.
        self._definers: dict[int, list[type]] = collections.defaultdict(list)
        self._heirs: dict[type, list[type]] = collections.defaultdict(list)
        for cls in {*classes, *inspection.classes}:
            for base in cls.__mro__:
                self._heirs[base].append(cls)
        for base in self._heirs:
            for name, member in vars(base).items():
                self._members[name][base] = [member]
                self._definers[id(member)].append(base)
            for name in annotations_of(base):
                self._members[name].setdefault(base, []).append(None)

        self._family = functools.cache(self._find_family)
        self.methods = functools.cache(self._find_methods)
        #: What `Conditions.reason_of_result` has said of each helper, for each wanted truth.
        self._reasons: dict[tuple[types.FunctionType, bool | None], str | None] = {}
        self._depth = 0

    def definers(self, method: types.FunctionType) -> tuple[type, ...]:
        """Returns the classes in whose bodies a method is."""
        return tuple(self._definers.get(id(method), ()))

    def _find_family(self, definers: tuple[type, ...]) -> set[type]:
        """Returns the classes from which `self` may have its members, in a method of these."""
        return {base for cls in definers for heir in self._heirs[cls] for base in heir.__mro__}

    def _find_methods(
        self, name: str, definers: tuple[type, ...], select: _Selection
    ) -> set[types.FunctionType]:
        """Returns the methods with a name, or none if some class has other data by that name.

        It looks in the family of some classes, or without any in all of the user's classes.
        """
        members = self._members[name]
        classes = members.keys() & self._family(definers) if definers else members
        return select(name, [member for cls in classes for member in members[cls]])

    def reason_of_result(self, helper: types.FunctionType, wanted: bool | None) -> str | None:
        """Says why the truth of a function's result means nothing, or is `None`."""
        key = (helper, wanted)
        if key not in self._reasons and self._depth < _HELPERS_MAX:
            # This ends a recursion.
            self._reasons[key] = None
            self._depth += 1
            self._reasons[key] = Conditions(helper, self).reason_of_result(wanted)
            self._depth -= 1
        return self._reasons.get(key)


def _as_functions(name: str, things: list[Any]) -> set[types.FunctionType]:
    """Returns the functions that some things are, or none if one of them is something else."""
    # A function under another name, as in `on_error = print`, is a setting that may be `None`.
    functions: list[Any] = [
        thing.__func__ if isinstance(thing, _METHODS) else thing for thing in things
    ]
    if all(inspect.isfunction(function) and function.__name__ == name for function in functions):
        return {*functions}
    return set()


def _as_getters(name: str, things: list[Any]) -> set[types.FunctionType]:
    """Does what `_as_functions` does for properties."""
    return _as_functions(
        name, [thing.fget if type(thing) is property else None for thing in things]
    )


def _reason_of_generator(function: Definition | ast.Lambda) -> str | None:
    """Says that one of the results of a function is a generator of truth values, or is `None`."""
    results: list[ast.AST | None] = [function.body] if isinstance(function, ast.Lambda) else []
    for statement in [] if isinstance(function, ast.Lambda) else function.body:
        results += [part.value for part in own_nodes(statement) if isinstance(part, ast.Return)]

    for result in results:
        if isinstance(result, ast.GeneratorExp) and _is_comparison(result.elt):
            return f"returns {ast.unparse(result)}. That {_GENERATOR}"
    return None


class Conditions:
    """The conditions of one function."""

    def __init__(self, function: types.FunctionType, lint: Lint) -> None:
        self._function = function
        self._lint = lint
        self._inspection = lint.inspection
        #: Its syntax tree. If the source is missing it is `None`, and the check gives no proof.
        self._definition = lint.inspection.sources.definition(function.__code__)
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
            elif isinstance(node, ast.Call):
                self._refuse_arguments(node)

    def _refuse_arguments(self, call: ast.Call) -> None:
        """Refuses `require(x for ...)`, if that helper asserts its parameter as it is."""
        generators = [argument for argument in call.args if isinstance(argument, ast.GeneratorExp)]
        helpers = self._functions(call.func) if generators else set()
        if len(helpers) != 1:
            return

        [helper] = helpers
        parameters = list(helper.__code__.co_varnames[: helper.__code__.co_argcount])
        if isinstance(call.func, ast.Attribute) and parameters[:1] in (["self"], ["cls"]):
            del parameters[0]
        tested = Conditions(helper, self._lint).tested_parameters()
        for parameter, argument in zip(parameters, call.args, strict=False):
            if parameter in tested and argument in generators:
                self._raise(argument, _GENERATOR)

    def tested_parameters(self) -> set[str]:
        """Returns the variables of which this function uses nothing but the truth."""
        tests = [node.test for node in self._nodes if isinstance(node, ast.Assert | ast.If)]
        tests += [node.operand for node in tests if isinstance(node, ast.UnaryOp)]
        loads = [node for node in self._nodes if isinstance(node, ast.Name)]
        return {node.id for node in loads} - {node.id for node in loads if node not in tests}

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

    def _reason(self, node: ast.AST, wanted: bool | None, seen: frozenset[str]) -> str | None:
        """Says why the truth of an expression means nothing, and what to write, or is `None`.

        It follows variables and calls of helpers. `seen` has the variables on the way here.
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
            case ast.Attribute(receiver, name) if name not in self._inspection.assigned:
                getters = self._methods(receiver, name, _as_getters)
                if len(getters) == 1:
                    return self._lint.reason_of_result(next(iter(getters)), wanted)

            case ast.Compare(left, [ast.NotEq()], [ast.Constant(value)]) if value is not None:
                if self._functions(left):
                    return f"compares {ast.unparse(left)}, which {_UNCALLED}"

            case ast.BoolOp(ast.Or(), operands):
                return self._reason(operands[-1], wanted, seen)
            case ast.BoolOp(_, operands) if self._functions(operands[-1]):
                return f"ends in {ast.unparse(operands[-1])}, which {_UNCALLED}"
            case ast.Call(ast.Name(name)) if self._bindings[name] == 1 and name not in seen:
                if isinstance(local := self._values.get(name), ast.FunctionDef | ast.Lambda):
                    return _reason_of_generator(local)
            case ast.Call(ast.Name(name)) if (found := self._global_lambda(name)) is not None:
                return _reason_of_generator(found)
            case ast.Call(callee) if len(self._functions(callee)) == 1:
                [helper] = self._functions(callee)
                return self._lint.reason_of_result(helper, wanted)
        return None

    def reason_of_result(self, wanted: bool | None) -> str | None:
        """Does what `_reason` does for the result of this function."""
        if inspect.isgeneratorfunction(self._function):
            return _GENERATOR
        if inspect.iscoroutinefunction(self._function):
            return _COROUTINE
        if not self._definition:
            return None

        # The result is certain only if the last statement is the only `return`.
        body = self._definition.body
        parts = (part for statement in body for part in own_nodes(statement))
        returns = [part for part in parts if isinstance(part, ast.Return)]
        if len(returns) != 1 or returns[0] is not body[-1] or not returns[0].value:
            return _reason_of_generator(self._definition)

        result = returns[0].value
        reason = self._reason(result, wanted, frozenset())
        return f"returns {ast.unparse(result)}. That {reason}" if reason else None

    def _global(self, name: str) -> Any:
        """Returns the outer or global variable with a name. For a built-in one it is `None`."""
        return closure(self._function).get(name, self._function.__globals__.get(name))

    def _global_lambda(self, name: str) -> ast.Lambda | None:
        """Returns the lambda that an outer or global variable has, if its line has only one."""
        function = None if self._bindings[name] else self._global(name)
        if not inspect.isfunction(function) or function.__code__.co_name != "<lambda>":
            return None
        if not self._inspection.is_own_function(function):
            return None

        source = self._inspection.sources.of_file(function.__code__.co_filename)
        lambdas = source.lambdas_at(function.__code__.co_firstlineno) if source else []
        return lambdas[0] if len(lambdas) == 1 else None

    def _functions(self, node: ast.AST) -> set[types.FunctionType]:
        """Returns the functions that an expression may be, or none if it may be something else."""
        match node:
            case ast.Name(name) if not self._bindings[name]:
                return _as_functions(name, [self._global(name)])
            case ast.Attribute(receiver, name) if name not in self._inspection.assigned:
                return self._methods(receiver, name)
        return set()

    def _methods(
        self, receiver: ast.expr, name: str, select: _Selection = _as_functions
    ) -> set[types.FunctionType]:
        """Returns the methods that `receiver.name` may be, or none if it may be a field.

        The type of a receiver other than `self` is not known, so it may be any class of the user,
        or some other object with such a field.
        """
        if isinstance(receiver, ast.Name) and receiver.id == "self":
            if definers := self._lint.definers(self._function):
                return self._lint.methods(name, definers, select)

        # The fields of a `SimpleNamespace` are declared nowhere.
        scopes = (self._inspection.attributes, self._function.__globals__)
        if name in _FOREIGN_FIELDS or any("SimpleNamespace" in names for names in scopes):
            return set()
        return self._lint.methods(name, (), select)
