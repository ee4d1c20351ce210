"""Runs an `async def` so that it is plain data while it waits: its place and its live variables.

A real coroutine cannot be copied or compared, but a search must do both with every state. So:

- A `Program` is the function, compiled again from its control-flow graph (`control_flow.py`) so
  that it can be entered after any `await`.
- A *place* is the number of such an `await`. WaitPoint 0 is the beginning of the function.
- A variable is *live* at a place if the code may read it later. Only those are kept, so that
  waits which differ only in dead variables are one state.
- A `Continuation` is a stack of `Frame`s, each with a program, a place and variables. It is resumed
  like a coroutine.

Code for which this cannot be done raises `NeedsReplay`. As a cross-check, every run that is shown
is repeated on real coroutines (`_execution/compiled/plain_run.py`).
"""

from __future__ import annotations

import ast
import inspect
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from quorate._coroutines.control_flow import (
    PREFIX,
    RESULT,
    Graph,
    Node,
    assigned,
    live_after,
    parse,
)
from quorate._errors import Cancelled, NeedsReplay, ProtocolError
from quorate._source.files_and_cells import MissingSource, source_of, with_nested
from quorate._source.places import caller


def _sequence(items: object, is_new: bool) -> Any:
    """Returns the items of a `for` loop that waits, as data. An iterator would not be data.

    A list is kept itself, because the loop must see what other handlers do to it meanwhile. If it
    `is_new`, nobody else holds it, and a tuple is as good.
    """
    if not isinstance(items, list | tuple | range | str):
        kind = type(items).__name__
        message = f"A loop that waits needs a list, a tuple or a range, and this is a {kind}."
        raise NeedsReplay(f"{message} Write sorted(...) or list(...) around it.", caller())

    if isinstance(items, range | list) and not is_new:
        return items
    return tuple(items)


def _advance(items: Any, index: int) -> tuple[Any, Any, int]:
    """Returns the next item of a `_sequence`, and the sequence and the index to go on with."""
    if isinstance(items, list):
        return items[index], items, index + 1
    # The items that are done are dropped, so that loops with the same future are one state.
    return items[0], items[1:], 0


def _take(items: Iterator[Any]) -> tuple[Any, ...]:
    """Returns the next item of an iterator in a tuple, which is empty at the end."""
    for item in items:
        return (item,)
    return ()


#: What the compiled code calls. It gets them as outer variables, which the user cannot hide.
_HELPERS: dict[str, Any] = {
    "sequence": _sequence,
    "advance": _advance,
    "take": _take,
    "length": len,
    "iterate": iter,
    "matches": isinstance,
    "locals": locals,
    "BaseException": BaseException,
    "Cancelled": Cancelled,
}


def _definition(function: Any) -> ast.AsyncFunctionDef:
    """Returns the syntax tree of a function. Without one, only a replay can run the function."""
    code = function.__code__
    try:
        definition = source_of(code).definition(code)
    except MissingSource as missing:
        message = f"{code.co_name} waits, so its source is needed, and that is missing: {missing}"
        raise NeedsReplay(message, (code.co_filename, code.co_firstlineno)) from None

    assert isinstance(definition, ast.AsyncFunctionDef), "only an async def has such code"
    return definition


def _is_repeatable(awaited: object) -> bool:
    """Returns true if evaluating an awaited expression again gives the same condition.

    A function is not data, so the condition of `q.until` cannot be stored. It is made anew in
    each step, which is right only if the expression has no side effect and captures no value.
    """
    if not isinstance(awaited, ast.Call):
        return False
    name = getattr(awaited.func, "attr", getattr(awaited.func, "id", None))
    arguments = [*awaited.args, *(keyword.value for keyword in awaited.keywords)]

    if name == "until":
        return all(map(_names_function, arguments))
    if name != "timeout" or not arguments:
        return False

    condition, *duration = arguments
    parts = (part for argument in duration for part in ast.walk(argument))
    has_side_effect = any(isinstance(part, ast.Call | ast.NamedExpr) for part in parts)
    return _is_repeatable(condition) and not has_side_effect


def _names_function(node: object) -> bool:
    """Returns true for a name, a method, or a lambda without default arguments.

    A default argument would be evaluated again, and might then have another value.
    """
    match node:
        case ast.Lambda(ast.arguments(defaults=[], kw_defaults=[])):
            return True
        case ast.Name() | ast.Attribute(ast.Name()):
            return True
    return False


def _refuse_mangled_names(definition: ast.AsyncFunctionDef, file: str) -> None:
    """Refuses a name such as `__x`. Python renames it within a class, and a program is in none."""
    for node in ast.walk(definition):
        if not isinstance(node, ast.Name | ast.Attribute):
            continue
        name = node.id if isinstance(node, ast.Name) else node.attr
        if name.startswith("__") and not name.endswith("__"):
            message = f"In a handler that waits, write {name} with one underscore."
            raise NeedsReplay(message, (file, node.lineno))


class WaitPoint(NamedTuple):
    """An `await` of a program, or its beginning."""

    line: int
    #: The variables that are kept while it waits.
    live: frozenset[str]
    #: Whether it waits for a condition, which is evaluated again after each step.
    is_repeatable: bool


class Program:
    """An `async def`, compiled so that it can be entered at any of its places."""

    def __init__(self, function: Any, name: str) -> None:
        self.function = function
        #: The name by which a stored frame refers to this program.
        self.name = name
        original = function.__code__
        definition = _definition(function)
        graph = Graph(definition, original.co_filename)
        _refuse_mangled_names(definition, original.co_filename)

        self._first_parameter = graph.first
        self._numbers = {node: number for number, node in enumerate(graph.nodes)}
        self.places: dict[int, WaitPoint] = {}
        for node, number in self._numbers.items():
            if node.kind != "await":
                continue
            # The code of such a node is `x = await expression`. If that expression is evaluated
            # again, the variables that it reads must be kept too.
            is_repeatable = bool(node.code) and _is_repeatable(node.code.value.value)
            live = node.live if is_repeatable else live_after(node)
            line = node.origin.lineno  # type: ignore[attr-defined]
            self.places[number] = WaitPoint(line, frozenset(live), is_repeatable)

        # The new function shares the globals and the outer variables of the original.
        self.code = self._compile(graph, original)
        cells = dict(zip(original.co_freevars, function.__closure__ or (), strict=True))
        for key, helper in _HELPERS.items():
            cells[PREFIX + key] = types.CellType(helper)
        closure = tuple(cells[key] for key in self.code.co_freevars)
        self._run = types.FunctionType(self.code, function.__globals__, closure=closure)

    def _compile(self, graph: Graph, original: types.CodeType) -> types.CodeType:
        """Writes the graph as a loop over a program counter `at`, in this form:

            def handler(self, at, saved, resume):
                if "x" in saved: x = saved["x"]
                while True:
                    try:
                        if at == 2: handler = ...; STATEMENT; at = 4
                        if at == 4: ...
                    except BaseException as caught:
                        error, at = caught, handler

        The counter is twice the number of a node, and one more where an `await` is resumed.
        `handler` is the counter to go to on an exception, or -1 if that leaves the function.
        """
        # The added code gets the line of the `def`, so that coverage takes it for no statement.
        head = ast.Pass(lineno=original.co_firstlineno, col_offset=0)
        head.end_lineno = head.lineno
        head.end_col_offset = 0

        loop = parse(
            "while True:\n try: pass\n except _BaseException as _caught:\n"
            "  if _handler < 0 or _matches(_caught, _Cancelled): raise\n"
            "  _error, _at = _caught, _handler",
            head,
        )
        attempt = loop.body[0]
        attempt.handlers[0].name = f"{PREFIX}caught"
        attempt.body = [branch for node in graph.nodes for branch in self._branches(node, head)]

        # A variable that was unbound when the handler began to wait is unbound again.
        prologue = []
        kept = sorted({name for place in self.places.values() for name in place.live})
        for name in kept:
            prologue.append(parse(f"if {name!r} in _saved: x = _saved[{name!r}]", head, x=name))
        # A variable that is read and never assigned stays a local one, as in the original.
        for name in sorted(graph.variables - assigned(loop) - {*kept, graph.first}):
            prologue.append(parse("if False: x = None", head, x=name))

        # The outer function never runs. It only makes its parameters outer variables.
        outer_names = ", ".join([*original.co_freevars, *(PREFIX + name for name in _HELPERS)])
        parameters = f"{graph.first}, {PREFIX}at, {PREFIX}saved, {PREFIX}resume"
        outer = parse(
            f"def outer({outer_names}):\n def {original.co_name}({parameters}): pass", head
        )
        outer.body[0].body = [*prologue, loop]
        # The function must not hide a global of its own name.
        if original.co_name not in original.co_freevars:
            outer.body.insert(0, ast.copy_location(ast.Global([original.co_name]), head))

        tree = ast.fix_missing_locations(ast.Module([outer], []))
        codes = with_nested(compile(tree, original.co_filename, "exec", dont_inherit=True))
        return next(code for code in codes if f"{PREFIX}saved" in code.co_varnames)

    def _branches(self, node: Node, head: ast.AST) -> list[ast.stmt]:
        """Returns the `if at == ...` statements of the loop that execute one node."""
        number = self._numbers[node]
        counter = 2 * number
        origin = node.origin
        handler = 2 * self._numbers[node.handler] if node.handler else -1
        jumps = [parse(f"_at = {2 * self._numbers[target]}", head) for target in node.successors]

        def branch(counter: int, *body: ast.stmt) -> Any:
            statement = parse(f"if _at == {counter}: _handler = {handler}", head)
            statement.body += body
            return statement

        if node.kind == "run":
            return [branch(counter, node.code, *jumps)]

        if node.kind == "test":
            test = ast.If(node.code, jumps[:1], jumps[1:])
            return [branch(counter, ast.copy_location(test, origin))]

        if node.kind == "match":
            # The last jump is for no match. It is set first, and a case that matches replaces it.
            *case_jumps, fallback = jumps
            cases = [
                ast.match_case(case.pattern, case.guard, [jump])
                for case, jump in zip(node.code.cases, case_jumps, strict=True)
            ]
            statement = ast.Match(node.code.subject, cases)
            return [branch(counter, fallback, ast.copy_location(statement, origin))]

        if node.kind == "return":
            return [branch(counter, parse("return None, x, None", head, x=RESULT))]

        # The beginning of the function is an `await` without code, which is only ever resumed.
        assert node.kind == "await"
        if node.code is None:
            return [branch(counter + 1, parse("_resume()", head), *jumps)]
        suspend = parse(f"return {number}, x, _locals()", origin, x=node.code.value.value)
        resume = parse("x = _resume()", origin, x=node.code.targets[0])
        return [branch(counter, suspend), branch(counter + 1, resume, *jumps)]

    def run(self, place: int, variables: dict[str, Any], resume: Callable[[], Any] | None) -> Any:
        """Runs from a place to the next `await`, or to the end.

        `resume` returns or raises the result of the wait. Without it, the `await` is begun again.
        At an `await`, it returns the new place, what is awaited, and the live variables. At the
        end, it returns `None`, the function's result, and `None`.
        """
        counter = 2 * place if resume is None else 2 * place + 1
        first_argument = variables.get(self._first_parameter)
        next_place, value, local_variables = self._run(first_argument, counter, variables, resume)
        if next_place is None:
            return None, value, None
        return next_place, value, self.kept(next_place, local_variables)

    def kept(self, place: int, variables: Any) -> dict[str, Any]:
        """Returns those of the variables that are live at a place."""
        return {name: variables[name] for name in self.places[place].live if name in variables}


class Programs:
    """The programs of all `async def` that the handlers of a protocol can reach."""

    def __init__(self, functions: Iterable[Any]) -> None:
        self.by_name: dict[str, Program] = {}
        #: Closures share their code, so one address of code may have several programs.
        self._by_code: dict[int, list[Program]] = {}
        for function in functions:
            name = function.__name__
            if name in self.by_name:
                name += f"#{len(self.by_name)}"
            program = Program(function, name)
            self.by_name[name] = program
            self._by_code.setdefault(id(function.__code__), []).append(program)

    def of_function(self, function: Any) -> Program | None:
        """Returns the program of a function, or `None` if that is not an `async def`."""
        for program in self._by_code.get(id(function.__code__), ()):
            if program.function is function:
                return program
        return None

    def first_frame(self, coroutine: Any) -> Frame:
        """Returns the frame that takes the place of a new coroutine, and closes that coroutine.

        Calling an `async def` runs none of its body, but binds its arguments. Those become the
        variables of the frame. Raises `NeedsReplay` if it has begun, or has no program.
        """
        code = coroutine.cr_code
        is_new = inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED
        variables = dict(coroutine.cr_frame.f_locals) if is_new else {}
        coroutine.close()

        if is_new:
            # Closures with the same code are told apart by their outer variables.
            for program in self._by_code.get(id(code), ()):
                cells = zip(code.co_freevars, program.function.__closure__ or (), strict=True)
                if all(variables.get(name) is cell.cell_contents for name, cell in cells):
                    return Frame(program, 0, program.kept(0, variables))

        raise NeedsReplay(
            f"{code.co_name} cannot be awaited here. Await the call of a method or of a function "
            "of the module, and only once.",
            (code.co_filename, code.co_firstlineno),
        )


class Frame(NamedTuple):
    """One function of a stack that waits."""

    program: Program
    place: int
    variables: dict[str, Any]


def _returning(value: object) -> Callable[[], Any]:
    """Returns the `resume` of a wait that ends with a value."""
    return lambda: value


def _raising(error: BaseException) -> Callable[[], Any]:
    """Returns the `resume` of a wait that ends with an exception."""

    def resume() -> Any:
        raise error

    return resume


class Continuation:
    """A stack of frames, with the methods `send` and `throw` of a coroutine."""

    def __init__(self, programs: Programs, frames: list[Frame]) -> None:
        self._programs = programs
        #: The outermost frame comes first.
        self.frames = frames

    def send(self, value: object) -> Any:
        """Returns what is awaited next, or raises `StopIteration` with the result."""
        return self._resume(lambda: value)

    def throw(self, error: BaseException) -> Any:
        """Does what `send` does, but raises `error` at the `await`."""
        return self._resume(_raising(error))

    def _resume(self, resume: Callable[[], Any]) -> Any:
        """Runs the innermost frame, and those around it as it ends, until one has to wait."""
        while self.frames:
            program, place, variables = self.frames.pop()
            try:
                place, value, variables = program.run(place, variables, resume)
            except (ProtocolError, Cancelled):
                raise
            except StopIteration as error:
                # Python converts it too (PEP 479), or it would be taken for a normal return.
                converted = RuntimeError("coroutine raised StopIteration")
                resume = _raising(converted.with_traceback(error.__traceback__))
                continue
            except BaseException as error:
                resume = _raising(error)
                continue

            # The function has returned, so its caller's `await` gets the result.
            if place is None:
                resume = _returning(value)
                continue

            self.frames.append(Frame(program, place, variables))
            if inspect.iscoroutine(value):
                # Awaiting another `async def` is a call, and lets no other step come between.
                self.frames.append(self._programs.first_frame(value))
                resume = _returning(None)
            elif hasattr(type(value), "__await__"):
                return value
            else:
                text = f"object {type(value).__name__} can't be used in 'await' expression"
                resume = _raising(TypeError(text))

        # If the outermost frame has ended with an exception, `resume` raises that.
        raise StopIteration(resume())

    def awaited(self) -> Any:
        """Evaluates again the condition that the innermost frame waits for."""
        program, place, variables = self.frames[-1]
        return program.run(place, variables, None)[1]

    def place(self) -> tuple[str, int]:
        """Returns the file and the line of the innermost `await`."""
        program, place, _ = self.frames[-1]
        return program.code.co_filename, program.places[place].line

    def is_repeatable(self) -> bool:
        """Returns true if `awaited` may be called for the innermost `await`."""
        program, place, _ = self.frames[-1]
        return program.places[place].is_repeatable
