"""Turns the syntax tree of an `async def` into a control-flow graph, and finds its live variables.

Each node is one statement or one test. An `await` is a node of its own, of the form
`x = await expression`, and whatever its statement has computed before it is in a variable. So a
handler that waits is fully described by a node and the values of the variables that are *live*
there, which are those that it may read later (decision 0067).

To *hoist* an `await` is to move it out of a larger expression into such a statement. That must
keep Python's order of evaluation, because other handlers may change attributes during the wait:
`self.x + await f()` becomes `a = self.x`, `b = await f()` and `a + b`. A construct for which that
is not done raises `NeedsReplay`.

The graph is built backwards: each method gets the node that follows some code, and returns the
node at which that code begins.
"""

from __future__ import annotations

import ast
import dataclasses
import itertools
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple, NoReturn

from quorate._errors import NeedsReplay
from quorate._source.files_and_cells import parse_template

#: The prefix of the variables that the graph adds, and of the helpers that it calls.
PREFIX = "_quorate_"

#: The variable that has the exception on an edge to a handler.
ERROR = f"{PREFIX}error"

#: The variable that has the function's result.
RESULT = f"{PREFIX}result"

_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)


@dataclasses.dataclass(eq=False)
class Node:
    """One of "run" (a statement), "test", "match", "await" and "return" (of `RESULT`)."""

    kind: str
    code: Any
    #: The statement of the source that it is a part of.
    origin: ast.AST
    #: The nodes that may follow: for a test if it is true and if not, and for a match one for each
    #: case and one for none.
    successors: list[Node]
    #: The node that follows an exception, unless that leaves the function.
    handler: Node | None
    #: The variables that may be read from here on, before they are assigned.
    live: set[str] = dataclasses.field(default_factory=set)


class _Exits(NamedTuple):
    """Where each way out of a block leads."""

    on_return: Node
    on_error: Node | None = None
    on_break: Node | None = None
    on_continue: Node | None = None
    #: The variable with the exception that a bare `raise` raises again.
    caught: str | None = None


def own_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yields a node and its parts, but not those of nested functions and classes."""
    yield node
    if not isinstance(node, _DEFINITIONS):
        for child in ast.iter_child_nodes(node):
            yield from own_nodes(child)


def _has(node: ast.AST, *kinds: type) -> bool:
    """Returns true if some code has a node of these kinds, outside of nested functions."""
    return any(isinstance(part, kinds) for part in own_nodes(node))


def assigned(node: ast.AST) -> set[str]:
    """Returns the local variables that a statement or a pattern may assign or delete."""
    if isinstance(node, _COMPREHENSIONS):
        # Its loop variables are in a scope of their own. Only `:=` reaches the function's.
        return {part.target.id for part in own_nodes(node) if isinstance(part, ast.NamedExpr)}
    if isinstance(node, ast.Name):
        return set() if isinstance(node.ctx, ast.Load) else {node.id}
    if isinstance(node, ast.alias):
        return {node.asname or node.name.partition(".")[0]}

    # Definitions, `except ... as` and patterns hold their variables as strings.
    names = set()
    for field in ("name", "rest"):
        name = getattr(node, field, None)
        if isinstance(name, str):
            names.add(name)

    if not isinstance(node, _DEFINITIONS):
        for child in ast.iter_child_nodes(node):
            names |= assigned(child)
    return names


def parse(template: str, origin: ast.AST, **parts: object) -> Any:
    """Returns one statement at the place of `origin`. The `parts` replace the names in it.

    A part is a syntax tree, or the name of a variable. Any other name that begins with an
    underscore gets `PREFIX`. For example, `parse("x = _take(y)", origin, x="a", y=tree)` gives
    `a = _quorate_take(TREE)`.
    """

    class Filler(ast.NodeTransformer):
        def visit_Name(self, name: ast.Name) -> Any:
            if name.id in parts:
                part = parts[name.id]
            elif name.id.startswith("_"):
                part = PREFIX + name.id[1:]
            else:
                return name

            if type(part) is str:
                return ast.copy_location(ast.Name(part, name.ctx), name)
            return part

    statement = parse_template(template)
    for node in ast.walk(statement):
        ast.copy_location(node, origin)
    return Filler().visit(statement)


def _operands(node: Any) -> Iterator[tuple[Any, Any]]:
    """Yields where the operands of an expression are, in Python's order of evaluation.

    Each is an owner and a key, so that `owner[key]` can be read and replaced. Of a method that is
    called, the operand is its object.
    """
    if isinstance(node, ast.Dict):
        # Keys and values alternate. An entry `**table` has no key.
        for index, entry_key in enumerate(node.keys):
            if entry_key is not None:
                yield node.keys, index
            yield node.values, index
        return

    for field, value in ast.iter_fields(node):
        slots: list[tuple[Any, Any]]
        if type(value) is list:
            slots = [(value, index) for index in range(len(value))]
        else:
            slots = [(vars(node), field)]

        for owner, key in slots:
            part = owner[key]
            is_method = field == "func" and isinstance(part, ast.Attribute)
            # These cannot stand alone in an assignment, so their own parts are the operands.
            if is_method or isinstance(part, ast.keyword | ast.Slice | ast.FormattedValue):
                yield from _operands(part)
            elif isinstance(part, ast.expr) and field != "target":
                yield owner, key


def _is_unpacked(node: Any, owner: Any, key: Any) -> bool:
    """Returns true for the place of an operand after `**`."""
    if isinstance(node, ast.Dict):
        return owner is node.values and node.keys[key] is None
    return type(owner) is dict and owner.get("arg", "") is None


class Graph:
    """The graph of one function. Its constructor raises `NeedsReplay` for what it cannot hold."""

    def __init__(self, definition: ast.AsyncFunctionDef, file: str) -> None:
        self._file = file
        self._numbers = itertools.count()
        self._refuse_unsupported(definition)

        parameters = [node.arg for node in ast.walk(definition.args) if isinstance(node, ast.arg)]
        #: The parameter that `super()` reads.
        self.first = parameters[0] if parameters else f"{PREFIX}first"

        # A function that runs off its end returns `None`.
        exits = _Exits(Node("return", None, definition, [], None))
        no_result = parse("x = None", definition, x=RESULT)
        end = Node("run", no_result, definition, [exits.on_return], None)
        body = self._block(definition.body, end, exits)

        #: The nodes that can be reached. The first stands for the call, and is resumed like a wait.
        self.nodes = [Node("await", None, definition, [body], None)]
        seen = set(self.nodes)
        for node in self.nodes:
            for following in (*node.successors, node.handler):
                if following and following not in seen:
                    seen.add(following)
                    self.nodes.append(following)

        #: The local variables. `ERROR` is none, because it is read right after it is set.
        self.variables = set(parameters)
        for node in self.nodes:
            if node.code:
                self.variables |= assigned(node.code)
        self.variables.discard(ERROR)
        self._find_live_variables()

    def _refuse(self, node: Any, message: str) -> NoReturn:
        raise NeedsReplay(message, (self._file, node.lineno))

    def _refuse_unsupported(self, definition: ast.AsyncFunctionDef) -> None:
        """Refuses the constructs whose state during a wait is not just a node and variables."""
        for node in (part for statement in definition.body for part in own_nodes(statement)):
            match node:
                case ast.Yield() | ast.YieldFrom():
                    self._refuse(node, "A handler cannot yield. Return a list.")
                case ast.AsyncFor() | ast.AsyncWith():
                    advice = "Write a loop, or try and finally, with await in it."
                    self._refuse(node, f"async for and async with are not supported. {advice}")
                case ast.AsyncFunctionDef():
                    self._refuse(node, "Make this async def a method, and give it its arguments.")
                case ast.Call(ast.Name("locals" | "vars" | "dir"), []):
                    self._refuse(node, "A handler that waits cannot list its variables. Name them.")

    def _new_variable(self) -> str:
        return f"{PREFIX}{next(self._numbers)}"

    def _store(self, value: ast.expr, origin: ast.stmt, before: list[ast.stmt]) -> ast.Name:
        """Appends a statement that gives a value to a new variable, and returns that."""
        name = self._new_variable()
        before.append(parse("x = value", origin, x=name, value=value))
        return ast.copy_location(ast.Name(name, ast.Load()), origin)

    def _hoist(self, node: Any, origin: ast.stmt, before: list[ast.stmt]) -> Any:
        """Returns an expression without `await`. The statements that it needs go to `before`.

        Those may still have an `await`, which is hoisted when they become nodes in turn.
        """
        if node is None or not _has(node, ast.Await):
            return node

        match node:
            case ast.Await():
                node.value = self._hoist(node.value, origin, before)
                return self._store(node, origin, before)

            # These evaluate an operand only under a condition, so they become `if` statements.
            case ast.IfExp(test, if_true, if_false):
                name = self._new_variable()
                template = "if test: x = a\nelse: x = b"
                before.append(parse(template, origin, x=name, test=test, a=if_true, b=if_false))
                return parse("x", origin, x=name).value
            case ast.BoolOp(operator, [first, *rest]):
                result = self._store(first, origin, before)
                template = "if x: x = y" if isinstance(operator, ast.And) else "if not x: x = y"
                for operand in rest:
                    before.append(parse(template, origin, x=result.id, y=operand))
                return result

            # In `a < b < await c()`, the wait happens only if the first comparison is true.
            case ast.Compare(comparators=[_, *rest]) if any(_has(part, ast.Await) for part in rest):
                self._refuse(node, "Assign the result of await before this chain of comparisons.")

        if isinstance(node, _COMPREHENSIONS):
            # Only its first iterable is evaluated exactly once, and before all the rest.
            outermost = node.generators[0]
            outermost.iter = self._hoist(outermost.iter, origin, before)
            if _has(node, ast.Await):
                self._refuse(node, "A comprehension cannot wait. Write a loop, or q.gather.")
            return node

        self._hoist_operands(node, origin, before)
        return node

    def _hoist_operands(self, node: object, origin: ast.stmt, before: list[ast.stmt]) -> None:
        """Does the work of `_hoist` for an expression that evaluates all its operands in order."""
        slots = list(_operands(node))
        last = max(index for index, (owner, key) in enumerate(slots) if _has(owner[key], ast.Await))
        method = getattr(node, "func", None)

        # The operands before the last `await` must have their values before that wait begins.
        for index, (owner, key) in enumerate(slots[:last]):
            if isinstance(node, ast.JoinedStr) and type(owner) is dict:
                # Python would also turn this field into text before the wait.
                self._refuse(node, "Assign the result of await before this f-string.")

            operand = self._hoist(owner[key], origin, before)
            if _is_unpacked(node, owner, key):
                operand = parse("{**x}", origin, x=operand).value
            owner[key] = self._kept(operand, origin, before)

            if index == 0 and isinstance(method, ast.Attribute):
                # Python looks up a method, and may fail, before it evaluates the arguments.
                before.append(parse("x", origin, x=_copy(method)))

        owner, key = slots[last]
        owner[key] = self._hoist(owner[key], origin, before)

    def _kept(self, operand: Any, origin: ast.stmt, before: list[ast.stmt]) -> Any:
        """Evaluates an operand now, unless its value will be the same after a wait."""
        # During the wait, only a `:=` in this very statement can assign a local variable.
        rebound = {part.target.id for part in ast.walk(origin) if isinstance(part, ast.NamedExpr)}
        match operand:
            case ast.Constant() | ast.Lambda() | ast.Call(ast.Name("super"), []):
                return operand
            case ast.Name(name) if name.startswith(PREFIX) or name not in rebound:
                return operand
            case ast.Starred(items):
                items = parse("[*items]", origin, items=items).value
                operand.value = self._store(items, origin, before)
                return operand
        return self._store(operand, origin, before)

    def _block(self, statements: Iterable[ast.stmt], after: Node, exits: _Exits) -> Node:
        """Returns the first node of some statements, which `after` follows."""
        for statement in reversed(list(statements)):
            after = self._statement(statement, after, exits)
        return after

    def _statement(self, statement: Any, after: Node, exits: _Exits) -> Node:
        """Returns the first node of a statement, which `after` follows."""

        def node(kind: str, code: Any, *successors: Node) -> Node:
            return Node(kind, code, statement, list(successors), exits.on_error)

        # These come before hoisting: the first is its result, and a loop repeats its test.
        match statement:
            case ast.Assign([ast.Name()], ast.Await(awaited)) if not _has(awaited, ast.Await):
                return node("await", statement, after)
            case ast.While():
                return self._while(statement, after, exits)
            case ast.Try():
                return self._try(statement, after, exits)

        simpler = self._without_nested_awaits(statement)
        if simpler:
            return self._block(simpler, after, exits)

        match statement:
            case ast.If(test, body, otherwise):
                if_true = self._block(body, after, exits)
                if_false = self._block(otherwise, after, exits)
                return node("test", test, if_true, if_false)
            case ast.For():
                return self._block(self._as_while(statement), after, exits)
            case ast.Match(subject, cases):
                heads = [ast.match_case(case.pattern, case.guard, []) for case in cases]
                if any(_has(head, ast.Await) for head in heads):
                    self._refuse(statement, "A guard cannot wait. Test it inside its case.")
                bodies = [self._block(case.body, after, exits) for case in cases]
                return node("match", ast.Match(subject, heads), *bodies, after)
            case ast.Return(value):
                code = parse("x = y" if value else "x = None", statement, x=RESULT, y=value)
                return node("run", code, exits.on_return)
            case ast.Break():
                return node("run", parse("pass", statement), exits.on_break or after)
            case ast.Continue():
                return node("run", parse("pass", statement), exits.on_continue or after)
            case ast.Raise(None) if exits.caught:
                # Python's own record of the active exception does not survive a wait.
                return node("run", parse("raise x", statement, x=exits.caught))
            case ast.Raise():
                return node("run", statement)
            case ast.Global() | ast.Nonlocal() | ast.AnnAssign(value=None):
                return after
            case ast.AnnAssign(target, _, value):
                return node("run", parse("x = y", statement, x=target, y=value), after)

        # Any other statement, such as a `with`, is one node. So it must run to its end at once.
        if _has(statement, ast.Await, ast.Return, ast.Break, ast.Continue):
            advice = "Write try and except, or assign the result of await to a variable first."
            self._refuse(statement, f"This statement cannot wait, or be left early. {advice}")
        return node("run", statement, after)

    def _while(self, loop: ast.While, after: Node, exits: _Exits) -> Node:
        """Returns the head of a loop. Every iteration begins there, and then evaluates the test."""
        head = Node("run", parse("pass", loop), loop, [], exits.on_error)
        body = self._block(loop.body, head, exits._replace(on_break=after, on_continue=head))
        otherwise = self._block(loop.orelse, after, exits)

        before: list[ast.stmt] = []
        test = self._hoist(_copy(loop.test), loop, before)
        if isinstance(test, ast.Constant) and test.value:
            # `while True` gets no edge out, which would keep variables live for nothing.
            decision = body
        else:
            decision = Node("test", test, loop, [body, otherwise], exits.on_error)

        head.successors.append(self._block(before, decision, exits))
        return head

    def _without_nested_awaits(self, statement: Any) -> list[ast.stmt]:
        """Returns simpler statements in place of one whose expression waits, or else none."""
        # A statement has at most one of these, and evaluates it before its body or its targets.
        for field in ("value", "test", "iter", "subject", "exc"):
            expression = getattr(statement, field, None)
            if isinstance(expression, ast.expr):
                break
        else:
            return []
        if not _has(expression, ast.Await):
            return []

        if isinstance(statement, ast.AugAssign) and not isinstance(statement.target, ast.Name):
            return self._split_update(statement)

        before: list[ast.stmt] = []
        rest = type(statement)(**_fields(statement))
        setattr(rest, field, self._hoist(_copy(expression), statement, before))
        return [*before, rest]

    def _split_update(self, statement: ast.AugAssign) -> list[ast.stmt]:
        """Rewrites `self.x += await f()` as `a = self.x`, `a += await f()` and `self.x = a`.

        Python reads the old value before the wait, so a change during the wait is lost. That is a
        real bug of such code, and the search must be able to find it.
        """
        target = _copy(statement.target)
        if _has(target, ast.Await):
            self._refuse(statement, "Assign the result of await to a variable first.")

        before: list[ast.stmt] = []
        for owner, key in _operands(target):
            owner[key] = self._kept(owner[key], statement, before)
        old_value = type(target)(**{**_fields(target), "ctx": ast.Load()})
        name = self._store(old_value, statement, before).id

        update = ast.AugAssign(**_fields(statement))
        update.target = ast.copy_location(ast.Name(name, ast.Store()), statement)
        return [*before, update, parse("x = y", statement, x=target, y=name)]

    def _as_while(self, loop: ast.For) -> list[ast.stmt]:
        """Rewrites a `for` as a `while`, with the helpers of `continuations.py`."""
        names = {"items": self._new_variable(), "at": self._new_variable(), "x": loop.target}
        if any(_has(statement, ast.Await) for statement in loop.body):
            # Its position must be data: a sequence and an index. A new list is held by nobody
            # else, so the items that are done can be forgotten.
            function = getattr(getattr(loop.iter, "func", None), "id", None)
            is_new = function in ("list", "sorted") or isinstance(
                loop.iter, ast.List | ast.ListComp
            )
            start = f"items, at = _sequence(source, {is_new}), 0"
            test = "at < _length(items)"
            step = "x, items, at = _advance(items, at)"
        else:
            # It ends within one step, so any iterator will do.
            start = "items = _iterate(source)"
            test = "(at := _take(items))"
            step = "x = at[0]"

        rewritten = parse(f"while {test}: {step}", loop, **names)
        rewritten.body = [*rewritten.body, *loop.body]
        rewritten.orelse = loop.orelse
        return [parse(start, loop, source=loop.iter, **names), rewritten]

    def _try(self, statement: ast.Try, after: Node, outer: _Exits) -> Node:
        """Returns the first node of a `try`. Its exception is kept in a variable of its own."""
        caught = self._new_variable()
        exits = outer
        if statement.finalbody:
            exits = self._through_finally(statement, caught, outer)
            after = self._block(statement.finalbody, after, outer)

        # The clauses form a chain of tests, at whose end the exception is raised again.
        dispatch = _raising(caught, statement, exits)
        for clause in reversed(statement.handlers):
            dispatch = self._except(clause, caught, dispatch, after, exits)

        # The clauses catch what the body raises, but not what the `else` block raises.
        otherwise = self._block(statement.orelse, after, exits)
        inner = exits._replace(on_error=_catching(caught, statement, dispatch))
        return self._block(statement.body, otherwise, inner)

    def _through_finally(self, statement: ast.Try, caught: str, outer: _Exits) -> _Exits:
        """Returns exits that each run the `finally` block, and then go on to those of `outer`.

        Like Python's compiler, this copies the block for each way into it.
        """
        cleanup = statement.finalbody
        raise_again = _raising(caught, statement, outer)
        on_error = self._block(cleanup, raise_again, outer._replace(caught=caught))

        # A `return` inside the block may be cancelled, and must leave the result as it was.
        saved = self._new_variable()
        returning = cleanup
        if any(_has(part, ast.Return) for part in cleanup):
            save = parse("x = y", statement, x=saved, y=RESULT)
            restore = parse("x = y", statement, x=RESULT, y=saved)
            returning = [save, *cleanup, restore]

        exits = outer._replace(
            on_return=self._block(returning, outer.on_return, outer),
            on_error=_catching(caught, statement, on_error),
        )
        if outer.on_break:
            exits = exits._replace(on_break=self._block(cleanup, outer.on_break, outer))
        if outer.on_continue:
            exits = exits._replace(on_continue=self._block(cleanup, outer.on_continue, outer))
        return exits

    def _except(
        self, clause: ast.ExceptHandler, caught: str, unmatched: Node, after: Node, exits: _Exits
    ) -> Node:
        """Returns the first node of a clause. Another class of exception leads to `unmatched`."""
        statements = clause.body
        if clause.name:
            # The name is unbound when the clause is left.
            guarded = parse("try: pass\nfinally: x = None; del x", clause, x=clause.name)
            guarded.body = statements
            statements = [parse("x = y", clause, x=clause.name, y=caught), guarded]
        body = self._block(statements, after, exits._replace(caught=caught))
        if not clause.type:
            return body

        if _has(clause.type, ast.Await):
            self._refuse(clause, "The class of an except clause cannot wait.")
        test = parse("_matches(x, y)", clause, x=caught, y=clause.type).value
        return Node("test", test, clause, [body, unmatched], exits.on_error)

    def _reads(self, node: Node) -> set[str]:
        """Returns the local variables that a node may read, also from a lambda within it."""
        if node.kind == "return":
            return {RESULT} & self.variables
        if not node.code:
            return set()

        # `del x` counts as a read, because it fails if x is unbound.
        names = set()
        for part in ast.walk(node.code):
            if isinstance(part, ast.Name) and not isinstance(part.ctx, ast.Store):
                names.add(part.id)
        if "super" in names:
            names.add(self.first)
        if isinstance(node.code, ast.AugAssign):
            names |= assigned(node.code)
        return names & self.variables

    def _find_live_variables(self) -> None:
        """Computes `live` for each node, by the usual backward iteration to a fixed point."""
        reads = {node: self._reads(node) for node in self.nodes}
        is_changed = True
        while is_changed:
            is_changed = False
            for node in reversed(self.nodes):
                live = reads[node] | live_after(node)
                if live != node.live:
                    assert live > node.live, "the sets only grow, so the iteration ends"
                    node.live = live
                    is_changed = True


def _catching(name: str, origin: ast.AST, then: Node) -> Node:
    """Returns a node that saves the exception which has just been raised in a variable."""
    return Node("run", parse("x = y", origin, x=name, y=ERROR), origin, [then], None)


def _raising(name: str, origin: ast.AST, exits: _Exits) -> Node:
    """Returns a node that raises the exception in a variable."""
    return Node("run", parse("raise x", origin, x=name), origin, [], exits.on_error)


def live_after(node: Node) -> set[str]:
    """Returns the variables whose values from before a node may be read after it.

    A variable too many only keeps equal situations apart, whereas one too few would change what
    the code does. So a variable is left out only on an edge where it is sure to be overwritten.
    """
    # This has the overwritten variables for the first successors. The others have none.
    match node.code:
        case ast.Assign(targets):
            overwritten = [{name for target in targets for name in assigned(target)}]
        case ast.Match(_, cases):
            overwritten = [assigned(case.pattern) for case in cases]
        case ast.NamedExpr(target):
            overwritten = [{target.id}, {target.id}]
        case _:
            overwritten = []

    live: set[str] = set()
    for index, successor in enumerate(node.successors):
        if index < len(overwritten):
            live |= successor.live - overwritten[index]
        else:
            live |= successor.live

    # An exception may come before anything is overwritten.
    if node.handler:
        live |= node.handler.live
    return live


def _fields(node: ast.AST) -> dict[str, Any]:
    """Returns the parts and the position of a node, but nothing that other code has attached.

    All trees share one `ast.Load` object, and IPython gives that a `parent` to show a traceback.
    """
    names = (*node._fields, *node._attributes)
    return {name: getattr(node, name) for name in names if hasattr(node, name)}


def _copy(node: object) -> Any:
    """Copies a syntax tree. Hoisting changes it, and a `finally` block is hoisted several times."""
    if isinstance(node, ast.AST):
        return type(node)(**{field: _copy(value) for field, value in _fields(node).items()})
    if type(node) is list:
        return [_copy(item) for item in node]
    return node
