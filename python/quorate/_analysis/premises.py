"""Finds the implications in a predicate, so that a verdict can say if a premise is never true.

`not self.acked or "k" in store.data` holds in a design that never acknowledges anything, and then
proves nothing. This is antecedent failure (Beatty and Bryant, 1994). Python evaluates a conclusion
only if its premise is true, so it is enough to know whether the conclusion has ever run.

An implication is read from left to right. `a or not b` says "if not a, then not b", and is tested
even if b is never true, because b may well be what must never happen.

`wanted` is the truth that an expression must have for the predicate to hold. All of this only adds
a warning to a verdict: an implication that is not recognised is still checked as it is written.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import NamedTuple

from quorate._coroutines.control_flow import own_nodes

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
    body = definition.body[1:] if ast.get_docstring(definition) else definition.body
    match body:
        case [ast.Return(ast.expr() as result)]:
            logic = ast.BoolOp | ast.UnaryOp | ast.IfExp | ast.Name | ast.Constant | ast.Call
            parts = [part for part in ast.walk(result) if isinstance(part, ast.expr)]
            return all(isinstance(part, logic) for part in parts)
    return False


def _never(test: ast.expr, value: bool) -> str:
    """Says in words that a test never has the truth `value`, without a double negation."""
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
        self._body = definition.body
        self._wanted = wanted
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
        """Returns true if a block ends by making the predicate fail, whatever the state is."""
        match statements[-1]:
            case ast.Raise():
                return True
            case ast.Assert(test):
                return _constant(test) is False
            case ast.Return(ast.Constant(bool(result))):
                return result != self._wanted
        return False

    def _block(self, statements: list[ast.stmt]) -> Found:
        """Reads statements. What a branch or a loop checks is the conclusion of its condition."""
        for index, statement in enumerate(statements):
            match statement:
                case ast.Assert(test):
                    yield from self._test(test, True)
                case ast.Return(ast.expr() as result):
                    yield from self._test(result, self._wanted)
                case ast.Expr(ast.Call() as call):
                    yield from self._test(call, True)
                case ast.If():
                    yield from self._branches(statement, statements[index + 1 :])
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
        """Reads a block that runs only under a premise. `text` says that it is never true."""
        if self._checks(statements):
            yield Implication(ast.Module(statements, []), text)
        yield from self._block(statements)

    def _branches(self, statement: ast.If, rest: list[ast.stmt]) -> Found:
        """Reads an `if`, after which the statements `rest` follow in its block."""
        test = statement.test
        body = statement.body
        if self._fails(body):
            # `if test: return False` means the same as `assert not test`.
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
                # The value is removed, so that it is read once, even if it mentions its own name.
                yield from self._test(self._values.pop(name), wanted)
            case ast.UnaryOp(ast.Not(), operand):
                yield from self._test(operand, not wanted)

            # One operand suffices for a true `or` and a false `and`. Otherwise each is required.
            case ast.BoolOp(operator, operands) if isinstance(operator, ast.Or) == wanted:
                yield from self._alternatives(operands, wanted)
            case ast.BoolOp(_, operands):
                for operand in operands:
                    yield from self._test(operand, wanted)
            case ast.IfExp(condition, if_true, if_false):
                for truth, branch in ((True, if_true), (False, if_false)):
                    if _constant(branch) is None:
                        yield Implication(branch, _never(condition, truth))
                        yield from self._test(branch, wanted)

            # A true `all` and a false `any` hold vacuously if there is no item.
            case ast.Call(ast.Name("all" | "any" as name), [ast.GeneratorExp() | ast.ListComp()]):
                if (name == "all") == wanted:
                    yield from self._each(test.args[0], wanted)  # type: ignore[arg-type]

            # These say that a collection of offenders is empty, as `len([...]) == 0` does.
            case ast.Call(ast.Name("bool" | "len" | "list" | "set" | "sorted"), [operand]):
                yield from self._test(operand, wanted)
            case ast.Compare(left, [ast.Eq() | ast.NotEq() | ast.Gt() as operator], [right]):
                must_be_equal = isinstance(operator, ast.Eq) == wanted
                if must_be_equal and ast.unparse(right) in _EMPTY and self._is_collection(left):
                    yield from self._test(left, False)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp() if not wanted:
                yield from self._offenders(test.generators)

            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
                yield Delegation(name, wanted, test)

    def _alternatives(self, operands: list[ast.expr], wanted: bool) -> Found:
        """Reads `a or b` that must be true, or `a and b` that must be false."""
        # The conclusion is the first positive operand after a denial. So in `not a or not b or c`
        # and in `a or not b or c` it is c. Without such an operand it is the second: denials then
        # exclude each other, and only the first is sure to be meant to happen.
        conclusion = 1
        if wanted:
            for index in range(1, len(operands)):
                if _is_denial(operands[index - 1]) and not _is_denial(operands[index]):
                    conclusion = index
                    break

        # The conclusion runs only if the operands before it have not settled the result.
        before = operands[0] if conclusion == 1 else ast.BoolOp(ast.Or(), operands[:conclusion])
        if _constant(operands[conclusion]) is None:
            yield Implication(operands[conclusion], _never(before, not wanted))

        # Only the last operand is required to have the truth `wanted` whenever it runs.
        if conclusion == len(operands) - 1:
            yield from self._test(operands[conclusion], wanted)

    def _is_collection(self, node: ast.expr) -> bool:
        """Returns true for a comprehension or a length, also if a variable holds it."""
        value = self._values.get(node.id) if isinstance(node, ast.Name) else node
        match value:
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
                parts = [test]
                if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And):
                    parts = test.values
                conditions += parts
                in_order += parts

        # Whatever is evaluated next after the first condition runs only if that is true.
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
