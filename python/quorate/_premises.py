"""Finds the implications in a predicate, so that a verdict can say if a premise is never true.

`not self.acked or "k" in store.data` holds in a design that never acknowledges anything, and then
proves nothing. This is antecedent failure (Beatty and Bryant, 1994). Python evaluates a conclusion
only if its premise is true, so it is enough to know whether the conclusion has ever run.

An implication is read from left to right. `a or not b` says "if not a, then not b", and is tested
even if b is never true, because b may well be what must never happen.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import NamedTuple

from ._control_flow import own_nodes

#: Each comparison that denies something, with the one that it denies.
_DENIED: dict[type, type] = {ast.NotEq: ast.Eq, ast.NotIn: ast.In, ast.IsNot: ast.Is}


#: What a collection, or its length, is compared with to say that it is empty.
_EMPTY = ("0", "[]", "{}", "set()")


class Implication(NamedTuple):
    """A part of a predicate that is checked only under a condition."""

    #: The code that runs only if the premise is true.
    conclusion: ast.AST
    #: What to say if it never runs, such as "self.acked is never true".
    text: str


class Delegation(NamedTuple):
    """A call of a function whose result, or whose assertions, the predicate requires."""

    name: str
    #: The result that is required.
    wanted: bool
    call: ast.expr


Found = Iterator[Implication | Delegation]


def is_connective(definition: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    """Returns true for a function such as `implies`, which only joins its arguments."""
    match definition.body[bool(ast.get_docstring(definition)) :]:
        case [ast.Return(ast.expr() as result)]:
            logic = ast.BoolOp | ast.UnaryOp | ast.IfExp | ast.Name | ast.Constant | ast.Call
            parts = [part for part in ast.walk(result) if isinstance(part, ast.expr)]
            return all(isinstance(part, logic) for part in parts)
    return False


def _never(test: ast.expr, value: bool) -> str:
    """Says that a test never has a value."""
    match test:
        case ast.UnaryOp(ast.Not(), operand):
            return _never(operand, not value)
        case ast.Compare(left, [operator], right) if not value and type(operator) in _DENIED:
            return _never(ast.Compare(left, [_DENIED[type(operator)]()], right), True)
    return f"{ast.unparse(test)} is {'never' if value else 'always'} true"


def _is_denial(test: ast.expr) -> bool:
    """Returns true for a test that says that something is not the case."""
    match test:
        case ast.UnaryOp(ast.Not()) | ast.Compare(ops=[ast.NotEq() | ast.NotIn()]):
            return True
        case ast.Compare(ops=[ast.Is()], comparators=[ast.Constant(None)]):
            return True
    return False


def _constant(node: ast.expr | None) -> bool | None:
    """Returns the truth of a constant, or `None` for any other expression."""
    return bool(node.value) if isinstance(node, ast.Constant) else None


class Reader:
    """Reads one function, which must return `wanted` and must not fail an assertion."""

    def __init__(self, definition: ast.FunctionDef | ast.AsyncFunctionDef, wanted: bool) -> None:
        self._body, self._wanted = definition.body, wanted
        nodes = [node for statement in self._body for node in own_nodes(statement)]
        targets = [
            node.id for node in nodes if isinstance(node, ast.Name) and type(node.ctx) is ast.Store
        ]

        #: The value of each variable that is assigned only once, as in `is_safe = not a or b`.
        self._values: dict[str, ast.expr] = {}
        for node in nodes:
            match node:
                case ast.Assign([ast.Name(name)], value) if targets.count(name) == 1:
                    self._values[name] = value

    def read(self) -> Found:
        """Yields the implications and the delegations, each before those that are nested in it."""
        return self._block(self._body)

    def _checks(self, statements: list[ast.stmt]) -> bool:
        """Returns true if some statements may pass a test and may fail it.

        A block that can only fail, as under `if is_broken:`, is right never to run.
        """
        for node in (part for statement in statements for part in own_nodes(statement)):
            match node:
                case ast.Assert(test) | ast.Return(ast.expr() as test) if _constant(test) is None:
                    return True
                case ast.If(body=body) if self._fails(body):
                    return True
        return False

    def _fails(self, statements: list[ast.stmt]) -> bool:
        match statements[-1]:
            case ast.Raise():
                return True
            case ast.Assert(test):
                return _constant(test) is False
            case ast.Return(ast.Constant(bool(result))):
                return result != self._wanted
        return False

    def _block(self, statements: list[ast.stmt]) -> Found:
        for at, statement in enumerate(statements):
            match statement:
                case ast.Assert(test):
                    yield from self._test(test, True)
                case ast.Return(ast.expr() as result):
                    yield from self._test(result, self._wanted)
                case ast.Expr(ast.Call() as call):
                    yield from self._test(call, True)
                case ast.If():
                    yield from self._branches(statement, statements[at + 1 :])
                case ast.For(iter=items, body=body):
                    yield from self._guarded(body, f"{ast.unparse(items)} is always empty")
                case ast.While(test, body):
                    yield from self._guarded(body, _never(test, True))
                case ast.With(body=body):
                    yield from self._block(body)
                case ast.Try(body, _, orelse, finalbody):
                    # An `except` clause is right never to run.
                    yield from self._block([*body, *orelse])
                    yield from self._block(finalbody)
                case ast.Match(subject, cases):
                    for case in cases:
                        text = f"{ast.unparse(subject)} never matches {ast.unparse(case.pattern)}"
                        yield from self._guarded(case.body, text)

    def _guarded(self, statements: list[ast.stmt], text: str) -> Found:
        if self._checks(statements):
            yield Implication(ast.Module(statements, []), text)
        yield from self._block(statements)

    def _branches(self, statement: ast.If, rest: list[ast.stmt]) -> Found:
        test, body = statement.test, statement.body
        if self._fails(body):
            yield from self._test(test, False)
        elif isinstance(body[-1], ast.Return | ast.Continue) and self._checks(rest):
            # After `if not self.acked: return True`, the rest of the block is the conclusion.
            yield Implication(ast.Module(rest, []), _never(test, False))
        yield from self._guarded(body, _never(test, True))
        yield from self._guarded(statement.orelse, _never(test, False))

    def _test(self, test: ast.expr, wanted: bool) -> Found:
        """Reads an expression that must have the truth `wanted`."""
        match test:
            case ast.Name(name) if name in self._values:
                yield from self._test(self._values.pop(name), wanted)
            case ast.UnaryOp(ast.Not(), operand):
                yield from self._test(operand, not wanted)
            case ast.BoolOp(operator, operands) if isinstance(operator, ast.Or) == wanted:
                yield from self._alternatives(operands, wanted)
            case ast.BoolOp(_, operands):
                for operand in operands:
                    yield from self._test(operand, wanted)
            case ast.IfExp(condition, one, other):
                for value, branch in (True, one), (False, other):
                    if _constant(branch) is None:
                        yield Implication(branch, _never(condition, value))
                        yield from self._test(branch, wanted)
            case ast.Call(ast.Name("all" | "any" as name), [ast.GeneratorExp() | ast.ListComp()]):
                if (name == "all") == wanted:
                    yield from self._each(test.args[0], wanted)  # type: ignore[arg-type]
            case ast.Call(ast.Name("bool" | "len" | "list" | "set" | "sorted"), [operand]):
                yield from self._test(operand, wanted)
            case ast.Compare(left, [ast.Eq() | ast.NotEq() | ast.Gt() as operator], [right]):
                if ast.unparse(right) in _EMPTY and isinstance(operator, ast.Eq) == wanted:
                    if self._is_collection(left):
                        yield from self._test(left, False)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp() if not wanted:
                yield from self._offenders(test.generators)
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
                yield Delegation(name, wanted, test)

    def _alternatives(self, operands: list[ast.expr], wanted: bool) -> Found:
        """Reads `a or b` that must be true, or `a and b` that must be false."""
        # In `not a or not b or c` the premise is `a and b`. If all operands are denials, they
        # exclude each other, and only the first is sure to be meant to happen. In `a or not b or c`
        # the conclusion is c too.
        denials = [_is_denial(operand) for operand in operands]
        conclusions = (at for at in range(1, len(operands)) if denials[at - 1] and not denials[at])
        count = next(conclusions, 1) if wanted else 1
        operator = ast.Or() if wanted else ast.And()
        premise = operands[0] if count == 1 else ast.BoolOp(operator, operands[:count])

        if _constant(operands[count]) is None:
            yield Implication(operands[count], _never(premise, not wanted))
        if count == len(operands) - 1:
            yield from self._test(operands[count], wanted)

    def _is_collection(self, node: ast.expr) -> bool:
        """Returns true for a comprehension or a length, also if a variable holds it."""
        match self._values.get(node.id) if isinstance(node, ast.Name) else node:
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.Call(ast.Name("len")):
                return True
        return False

    def _offenders(self, generators: list[ast.comprehension]) -> Found:
        """Reads a comprehension that must be empty.

        `if a and b` says "if a, then not b". A single condition is what must never happen.
        """
        conditions: list[ast.expr] = []
        in_order: list[ast.expr] = []
        for generator in generators:
            in_order.append(generator.iter)
            for test in generator.ifs:
                is_and = isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And)
                parts = test.values if is_and else [test]  # type: ignore[attr-defined]
                conditions += parts
                in_order += parts

        if len(conditions) > 1:
            conclusion = in_order[in_order.index(conditions[0]) + 1]
            yield Implication(conclusion, _never(conditions[0], True))

    def _each(self, loop: ast.GeneratorExp | ast.ListComp, wanted: bool) -> Found:
        """Reads the argument of `all` that must be true, or of `any` that must be false."""
        # `not any(error for error in self.errors)` only says that there is none.
        if isinstance(loop.elt, ast.Constant | ast.Name):
            if not wanted:
                yield from self._offenders(loop.generators)
            return

        filters = [test for generator in loop.generators for test in generator.ifs]
        if filters:
            premise = filters[0] if len(filters) == 1 else ast.BoolOp(ast.And(), filters)
            yield Implication(loop.elt, _never(premise, True))
        else:
            yield Implication(loop.elt, f"{ast.unparse(loop.generators[-1].iter)} is always empty")
        yield from self._test(loop.elt, wanted)
