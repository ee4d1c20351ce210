"""Runs an `async def` so that it is data while it waits: its place and its live variables.

A `Program` is the function compiled from its control-flow graph, to be entered after any `await`.
A `Continuation` is a stack of such places, and is resumed like a coroutine.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import os
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from ._control_flow import PREFIX, RESULT, Graph, Node, assigned, live_after, parse
from ._errors import Cancelled, ProtocolError, caller


def _sequence(items: Any, is_new: bool) -> Any:
    """Returns what a loop that waits goes through. Others may change a list meanwhile."""
    if not isinstance(items, list | tuple | range | str):
        kind = type(items).__name__
        message = f"A loop that waits needs a list, a tuple or a range, and this is a {kind}."
        raise ProtocolError(f"{message} Write sorted(...) or list(...) around it.", caller())
    return items if isinstance(items, range | list) and not is_new else tuple(items)


def _advance(items: Any, at: int) -> tuple[Any, Any, int]:
    return (items[at], items, at + 1) if isinstance(items, list) else (items[0], items[1:], 0)


def _take(items: Iterator[Any]) -> tuple[Any, ...]:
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


def _nested_codes(code: types.CodeType) -> Iterator[types.CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield constant
            yield from _nested_codes(constant)


def _definition(function: Any) -> ast.AsyncFunctionDef:
    """Returns the syntax tree of a function, after checking that the file still has that code."""
    code = function.__code__
    file, place = code.co_filename, (code.co_filename, code.co_firstlineno)
    linecache.checkcache(file)
    try:
        tree = ast.parse("".join(linecache.getlines(file, function.__globals__)))
        # A notebook compiles a cell in pieces, and pytest rewrites assertions.
        is_comparable = os.path.isfile(file) and "@pytest_ar" not in function.__globals__
        is_comparable &= "ipykernel" not in file
        fresh = (
            _nested_codes(compile(tree, file, "exec", dont_inherit=True)) if is_comparable else ()
        )
    except (SyntaxError, ValueError):
        tree, fresh, is_comparable = ast.parse(""), (), False
    for node in ast.walk(tree):
        if isinstance(node, ast.AsyncFunctionDef) and node.name == code.co_name:
            if min([node.lineno, *(it.lineno for it in node.decorator_list)]) == place[1]:
                if not is_comparable or any(_is_same(code, it) for it in fresh):
                    return node
    message = f"{code.co_name} waits, so its source is needed, and that is missing or has changed."
    raise ProtocolError(f"{message} Keep it in a file or a notebook, and load that again.", place)


def _is_same(one: Any, other: Any) -> bool:
    if not (isinstance(one, types.CodeType) and isinstance(other, types.CodeType)):
        return type(one) is type(other) and one == other
    fields = ("co_name", "co_firstlineno", "co_code", "co_names", "co_varnames")
    constants = one.co_consts, other.co_consts
    are_equal = all(getattr(one, it) == getattr(other, it) for it in fields)
    return are_equal and len(constants[0]) == len(constants[1]) and all(map(_is_same, *constants))


def _is_repeatable(awaited: Any) -> bool:
    """Returns true if evaluating an expression again gives a condition that means the same."""
    match awaited:
        case ast.Call(function, arguments, keywords):
            name = getattr(function, "attr", getattr(function, "id", None))
            parts = (*arguments, *(it.value for it in keywords))
            if name == "timeout":
                others = (it for part in parts[1:] for it in ast.walk(part))
                is_plain = not any(isinstance(it, ast.Call | ast.NamedExpr) for it in others)
                return bool(parts) and _is_repeatable(parts[0]) and is_plain
            return name == "until" and all(map(_names_function, parts))
    return False


def _names_function(node: Any) -> bool:
    match node:
        case ast.Lambda(ast.arguments(defaults=[], kw_defaults=[])):
            return True
        case ast.Name() | ast.Attribute(ast.Name()):
            return True
    return False


class Place(NamedTuple):
    """An `await` of a program, or its beginning."""

    line: int
    #: The variables that are kept while it waits.
    live: frozenset[str]
    #: Whether it waits for a condition, which is evaluated again after each step.
    is_repeatable: bool


class Program:
    """An `async def`, compiled so that it can be entered at any of its places."""

    def __init__(self, function: Any, name: str) -> None:
        self.function, self.name = function, name
        original = function.__code__
        definition = _definition(function)
        graph = Graph(definition, original.co_filename)
        # Python prefixes the names that begin with two underscores, and this code is in no class.
        for word in (it for it in ast.walk(definition) if isinstance(it, ast.Name | ast.Attribute)):
            text = word.id if isinstance(word, ast.Name) else word.attr
            if text.startswith("__") and not text.endswith("__"):
                message = f"In a handler that waits, write {text} with one underscore."
                raise ProtocolError(message, (original.co_filename, word.lineno))
        self._first, self._numbers = graph.first, {it: at for at, it in enumerate(graph.nodes)}
        self.places: dict[int, Place] = {}
        for node, at in self._numbers.items():
            if node.kind == "await":
                is_repeatable = bool(node.code) and _is_repeatable(node.code.value.value)
                live = frozenset(node.live if is_repeatable else live_after(node))
                self.places[at] = Place(node.origin.lineno, live, is_repeatable)  # type: ignore[attr-defined]
        self.code = self._compile(graph, original)
        cells = dict(zip(original.co_freevars, function.__closure__ or (), strict=True))
        cells |= {PREFIX + key: types.CellType(it) for key, it in _HELPERS.items()}
        closure = tuple(cells[key] for key in self.code.co_freevars)
        self._run = types.FunctionType(self.code, function.__globals__, closure=closure)

    def _compile(self, graph: Graph, original: types.CodeType) -> types.CodeType:
        """Writes the graph as a loop over a program counter.

        The counter is twice the number of a node, and one more where an `await` is resumed.
        """
        # What stands for no statement of the source gets the first line, which has no statement.
        head = ast.Pass(lineno=original.co_firstlineno, col_offset=0)
        head.end_lineno, head.end_col_offset = head.lineno, 0
        loop = parse(
            "while True:\n try: pass\n except _BaseException as _caught:\n"
            "  if _handler < 0 or _matches(_caught, _Cancelled): raise\n"
            "  _error, _at = _caught, _handler",
            head,
        )
        loop.body[0].handlers[0].name = f"{PREFIX}caught"
        loop.body[0].body = [it for node in graph.nodes for it in self._branches(node, head)]
        kept = sorted(set().union(*(it.live for it in self.places.values())))
        restoring = [parse(f"if {it!r} in _saved: x = _saved[{it!r}]", head, x=it) for it in kept]
        # A variable that is read and never assigned stays a local one, as in the original.
        unassigned = sorted(graph.variables - assigned(loop) - {*kept, graph.first})
        restoring += [parse("if False: x = None", head, x=it) for it in unassigned]
        outer = ", ".join([*original.co_freevars, *(PREFIX + it for it in _HELPERS)])
        inner = f"{graph.first}, {PREFIX}at, {PREFIX}saved, {PREFIX}resume"
        module = parse(f"def outer({outer}):\n def {original.co_name}({inner}): pass", head)
        module.body[0].body = [*restoring, loop]
        # The function must not hide a global of its own name.
        if original.co_name not in original.co_freevars:
            module.body.insert(0, ast.copy_location(ast.Global([original.co_name]), head))
        tree = ast.fix_missing_locations(ast.Module([module], []))
        codes = _nested_codes(compile(tree, original.co_filename, "exec", dont_inherit=True))
        return next(it for it in codes if f"{PREFIX}saved" in it.co_varnames)

    def _branches(self, node: Node, head: ast.AST) -> Iterator[ast.stmt]:
        at, origin = 2 * self._numbers[node], node.origin
        handler = 2 * self._numbers[node.handler] if node.handler else -1
        jumps = [parse(f"_at = {2 * self._numbers[it]}", head) for it in node.successors]

        def branch(counter: int, *body: ast.stmt) -> Any:
            statement = parse(f"if _at == {counter}: _handler = {handler}", head)
            statement.body += body
            return statement

        if node.kind == "run":
            yield branch(at, node.code, *jumps)
        elif node.kind == "test":
            yield branch(at, ast.copy_location(ast.If(node.code, jumps[:1], jumps[1:]), origin))
        elif node.kind == "match":
            cases = zip(node.code.cases, jumps, strict=False)
            heads = [ast.match_case(it.pattern, it.guard, [jump]) for it, jump in cases]
            yield branch(
                at, jumps[-1], ast.copy_location(ast.Match(node.code.subject, heads), origin)
            )
        elif node.kind == "return":
            yield branch(at, parse("return None, x, None", head, x=RESULT))
        elif node.code is None:
            yield branch(at + 1, parse("_resume()", head), *jumps)
        else:
            awaited, target = node.code.value.value, node.code.targets[0]
            yield branch(at, parse(f"return {at // 2}, x, _locals()", origin, x=awaited))
            yield branch(at + 1, parse("x = _resume()", origin, x=target), *jumps)

    def run(self, place: int, variables: dict[str, Any], resume: Callable[[], Any] | None) -> Any:
        """Runs from a place to the next `await`, or to the end.

        `resume` returns or raises the result of the wait. Without it, the `await` is begun again.
        Returns the new place, what it waits for and its variables, or `None`, the result and
        `None`.
        """
        counter = 2 * place + (resume is not None)
        place, value, all = self._run(variables.get(self._first), counter, variables, resume)
        return place, value, all and self.kept(place, all)

    def kept(self, place: int, variables: Any) -> dict[str, Any]:
        return {name: variables[name] for name in self.places[place].live if name in variables}


class Programs:
    """The programs of all `async def` that the handlers of a protocol can reach."""

    def __init__(self, functions: Iterable[Any]) -> None:
        self.by_name: dict[str, Program] = {}
        self._by_code: dict[int, list[Program]] = {}
        for function in functions:
            name = function.__name__
            name += f"#{len(self.by_name)}" if name in self.by_name else ""
            self.by_name[name] = program = Program(function, name)
            self._by_code.setdefault(id(function.__code__), []).append(program)

    def of_function(self, function: Any) -> Program | None:
        same_code = self._by_code.get(id(function.__code__), ())
        return next((it for it in same_code if it.function is function), None)

    def first_frame(self, coroutine: Any) -> Frame:
        """Returns the frame of a coroutine that has not begun, and closes that coroutine."""
        code, has_begun = coroutine.cr_code, inspect.getcoroutinestate(coroutine) != "CORO_CREATED"
        variables = {} if has_begun else dict(coroutine.cr_frame.f_locals)
        coroutine.close()
        for program in () if has_begun else self._by_code.get(id(code), ()):
            cells = zip(code.co_freevars, program.function.__closure__ or (), strict=True)
            if all(variables.get(name) is cell.cell_contents for name, cell in cells):
                return Frame(program, 0, program.kept(0, variables))
        raise ProtocolError(
            f"{code.co_name} cannot be awaited here. Await the call of a method or of a function "
            "of the module, and only once.",
            (code.co_filename, code.co_firstlineno),
        )


class Frame(NamedTuple):
    """One function of a stack that waits."""

    program: Program
    place: int
    variables: dict[str, Any]


def _raising(error: BaseException) -> Callable[[], Any]:
    def resume() -> Any:
        raise error

    return resume


class Continuation:
    """A stack of frames, with the methods `send` and `throw` of a coroutine."""

    def __init__(self, programs: Programs, frames: list[Frame]) -> None:
        self._programs, self.frames = programs, frames

    def send(self, value: Any) -> Any:
        """Returns what is awaited next, or raises `StopIteration` with the result."""
        return self._resume(lambda: value)

    def throw(self, error: BaseException) -> Any:
        return self._resume(_raising(error))

    def _resume(self, resume: Callable[[], Any]) -> Any:
        while self.frames:
            program, place, variables = self.frames.pop()
            try:
                place, value, variables = program.run(place, variables, resume)
            except (ProtocolError, Cancelled):
                raise
            except StopIteration as error:
                changed = RuntimeError("coroutine raised StopIteration")
                resume = _raising(changed.with_traceback(error.__traceback__))
                continue
            except BaseException as error:
                resume = _raising(error)
                continue
            if place is None:
                resume = lambda result=value: result  # type: ignore[misc]  # noqa: E731
                continue
            self.frames.append(Frame(program, place, variables))
            if inspect.iscoroutine(value):
                self.frames.append(self._programs.first_frame(value))
                resume = lambda: None  # noqa: E731
            elif hasattr(type(value), "__await__"):
                return value
            else:
                text = f"object {type(value).__name__} can't be used in 'await' expression"
                resume = _raising(TypeError(text))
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
        program, place, _ = self.frames[-1]
        return program.places[place].is_repeatable
