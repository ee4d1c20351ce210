"""Measures which functions and statements of a class are exercised during a check.

A proof says little about code that never ran, so a verdict lists such code. Each thing that can be
exercised is a *point* with a number. A *step*, which is one execution of a handler, is traced with
`sys.settrace`, and returns its points as the bits of an `int`. The kinds of point are:

- "function" and "statement": that code has run.
- "mention": a function that names this attribute has run. "change": the attribute has changed.
- "premise": in a *predicate*, such as an invariant, the condition of an implication was true.
- "sensitive": one change to a state could make this predicate fail.

Coverage never decides which runs are searched. But this file knows which functions a class
seems to call (`_analysis/call_graph.py`), and sees their exceptions, so it also *refuses* some
mistakes with a `ProtocolError`.
"""

from __future__ import annotations

import ast
import bisect
import difflib
import enum
import inspect
import os
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from quorate._analysis.always_true import Conditions, Lint
from quorate._analysis.call_graph import Calls, computes_names, names_in
from quorate._analysis.inspection import Inspection
from quorate._analysis.premises import Delegation, Reader, is_connective
from quorate._api.classes import Protocol, Rounds
from quorate._api.roles import takes
from quorate._api.values import Process
from quorate._coroutines.continuations import Programs
from quorate._design.role_classes import RoleClass
from quorate._errors import BUGS, NeedsReplay, ProtocolError
from quorate._source.bytecode import instructions, line_starts, operation_at
from quorate._source.files_and_cells import with_nested
from quorate._source.places import PACKAGE, Place

_HANDLERS = ("__init__", "start", "on_input", "on_message", "on_timer", "send", "receive")

#: The statements that are listed if they never run. A `raise` or a `pass` is not meant to matter.
_EFFECTIVE = (
    ast.Assign,
    ast.AugAssign,
    ast.AnnAssign,
    ast.Delete,
    ast.Expr,
    ast.Return,
    ast.Assert,
    ast.Break,
    ast.Continue,
)


#: What tells of the exceptions that were being handled.
_OF_ACTIVE_EXCEPTION = ("__cause__", "__context__", "__traceback__", "exc_info", "format_exc")

#: A call, with the function that it is in.
_Site = tuple[types.CodeType, ast.expr]

#: Such errors of a step or a predicate, each with its line, or with `None` if the code expects it.
Mistakes = dict[BaseException, Place | None]

#: The types of a class attribute that is replaced, and never changed in place.
_PLAIN_DEFAULTS = (type(None), bool, int, float, str, bytes, tuple, frozenset)


class Point(NamedTuple):
    """A point of the code. `declaration.rs` makes a `CodePoint` of it."""

    #: One of "function", "statement", "change", "mention", "sensitive" and "premise".
    kind: str
    #: The phrase for a function or a premise, the file of a statement, or the name of an attribute
    #: or of a predicate.
    text: str
    line: int = 0
    #: The point of the function that has this statement.
    function: int | None = None
    #: The name of the predicate that has this premise.
    predicate: str = ""


class _Code:
    """The points that a code object covers.

    The bit of a late point is a large `int`, and most code of an application never runs in a check.
    So the points are kept as numbers, and become bits when the code first runs.
    """

    def __init__(
        self, code: types.CodeType, function: int | None = None, mentions: int = 0
    ) -> None:
        #: The object itself, so that its address stays taken.
        self.code = code
        #: The number of the point of its function, and the bits of what that function mentions.
        self._function = function
        self._mentions = mentions
        #: The number of each point within the code, with the offsets of its instructions.
        self._parts: list[tuple[int, list[int]]] = []
        #: Whether some statement begins within a line, as the last one of `if ready: go()` does.
        self.needs_opcodes = False
        #: The result of `make_bits`, once that is known.
        self.bits: tuple[int, dict[int, int]] | None = None

    def add(self, point: int, offsets: list[int]) -> None:
        """Lets the instructions at some offsets cover the point with this number."""
        assert self.bits is None, "all points are added before any code is traced"
        self._parts.append((point, offsets))

    def make_bits(self) -> tuple[int, dict[int, int]]:
        """Returns the points that a call covers, and those of the instruction at each offset."""
        by_offset: dict[int, int] = {}
        for point, offsets in self._parts:
            bit = 1 << point
            for offset in offsets:
                by_offset[offset] = by_offset[offset] | bit if offset in by_offset else bit

        on_entry = 0 if self._function is None else 1 << self._function
        self.bits = (on_entry | self._mentions, by_offset)
        return self.bits


class _Positions:
    """Finds the instructions of a part of the source. Each instruction has two bytes."""

    def __init__(self, code: types.CodeType) -> None:
        self._bytecode = code.co_code
        self._line_starts = line_starts(code)

        # Python 3.10 knows only lines, and so do later versions with `-X no_debug_ranges`.
        positions = list(code.co_positions()) if hasattr(code, "co_positions") else []
        self._has_columns = any(column is not None for _, _, column, _ in positions)

        #: The line, the column and the offset of each instruction, in this order.
        self._instructions: list[tuple[int, int, int]] = []
        if self._has_columns:
            for index, (line, _, column, _) in enumerate(positions):
                self._instructions.append((line or 0, column or 0, 2 * index))
        else:
            for start, end, line in code.co_lines():
                self._instructions += [(line or 0, 0, offset) for offset in range(start, end, 2)]
        self._instructions.sort()

    def offsets(self, node: Any) -> list[int]:
        """Returns the offsets of the instructions of a statement or an expression, in order."""
        start = (node.lineno, node.col_offset if self._has_columns else 0)
        end = (node.end_lineno, node.end_col_offset if self._has_columns else 1)
        first = bisect.bisect_left(self._instructions, start)
        last = bisect.bisect_left(self._instructions, end)
        return sorted(offset for _, _, offset in self._instructions[first:last])

    def loads(self, conclusion: ast.AST) -> list[int]:
        """Returns the offsets at which a conclusion reads something.

        Other instructions do not show that it has run: Python gives its position to some jumps too.
        """
        parts = conclusion.body if isinstance(conclusion, ast.Module) else [conclusion]
        offsets = (offset for part in parts for offset in self.offsets(part))
        return [offset for offset in offsets if "LOAD" in operation_at(self._bytecode, offset)]

    def begins_line(self, offset: int) -> bool:
        """Returns true if Python reports a new line when it comes to an instruction."""
        follows_entry = operation_at(self._bytecode, max(offset - 2, 0)) == "RESUME"
        return follows_entry or offset in self._line_starts


def _is_remark(statement: ast.stmt) -> bool:
    """Returns true for a docstring, `...`, `assert False`, or an annotation without a value."""
    match statement:
        case ast.Expr(ast.Constant()) | ast.Assert(ast.Constant()) | ast.AnnAssign(value=None):
            return True
    return False


def _statements(nodes: Iterable[ast.AST]) -> Iterator[ast.stmt]:
    """Yields the effective statements within some nodes, but not those of nested definitions."""
    for node in nodes:
        if isinstance(node, _EFFECTIVE):
            if not _is_remark(node):
                yield node
        elif not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield from _statements(ast.iter_child_nodes(node))


def _can_fail(function: types.FunctionType) -> bool:
    """Returns true if a function has an assertion or a `raise`."""
    code = function.__code__
    if any(instruction.opname == "RAISE_VARARGS" for instruction, _ in instructions(code)):
        return True
    # A library may assert for it, as in `numpy.testing.assert_equal`.
    return any("assert" in name for name in names_in(code))


def _has_file(code: types.CodeType) -> bool:
    """Returns false for code of a notebook or a string, whose file name means nothing to a user."""
    return os.path.isfile(code.co_filename) and "ipykernel" not in code.co_filename


def _ask_for_opcodes() -> None:
    """Python 3.12 reports opcodes only if some frame has asked for them before `settrace`."""
    if sys.version_info[:2] == (3, 12):
        sys._getframe().f_trace_opcodes = True


class Coverage:
    """The points of the classes of a protocol, and the tracing that finds which of them run."""

    def __init__(
        self,
        roles: Sequence[RoleClass],
        inspection: Inspection,
        durable: Sequence[str],
        programs: Programs,
    ) -> None:
        self.points: list[Point] = []
        self._roles = roles
        self._classes = [role.cls for role in roles]
        self._inspection = inspection
        self._programs = programs
        #: The code that is traced, by its address.
        self._codes: dict[int, _Code] = {}
        #: The cache of `makes_calls`.
        self._callers: dict[RoleClass, bool] = {}
        self._definition = inspection.sources.definition

        #: Each of these tells something of a function together with all that it seems to call.
        self._calls = Calls(self._classes, inspection)
        self._is_own = self._calls.summary(lambda _: True)
        self._can_fail = self._calls.summary(_can_fail)
        self._can_catch = self._calls.summary(self._has_try)
        self._mentioned_by = self._calls.summary(self._mentions_in)

        # `declaration.rs` sets the points of changes itself, and expects them to come first.
        fields = sorted({*inspection.assigned, *durable})
        watched = sorted({*fields, *self._unassigned_defaults()})
        self._changes = {name: self._add(Point("change", name)) for name in watched}
        self._mentions: dict[str, int] = {}
        for name in (*fields, "output"):
            self._mentions[name] = self._add(Point("mention", name))
        #: The points that tell which attributes a handler may set.
        self.mentions = sum(self._mentions.values())

        starts = [getattr(cls, "start", None) for cls in self._classes]
        #: Whether a boot reads durable attributes, and so may find that something has gone wrong.
        self.recovers = any(
            self._mentioned_by(start) & self._mentions[name] for start in starts for name in durable
        )

        #: The points of the actions. An action counts as run only if it has an effect.
        self.actions = 0
        actions = [getattr(role.cls, name) for role in roles for name, _ in role.actions]
        handlers = [getattr(cls, name, None) for cls in self._classes for name in _HANDLERS]
        self._handlers = self._reachable([*handlers, *actions])
        addresses = set(map(id, actions))
        for function in self._handlers:
            self._add_function(function, is_action=id(function) in addresses)
        #: The points of all that handlers may run. They do not count if a predicate runs them.
        self.of_handlers = (1 << len(self.points)) - 1

        #: The points of the premises of all predicates.
        self.premises = 0
        #: The premises that count for one call only: all, and those of each code object and offset.
        self._of_calls = 0
        self._by_call: dict[tuple[int, int], int] = {}

    def _add(self, point: Point) -> int:
        """Adds a point, and returns its bit."""
        return 1 << self._add_number(point)

    def _add_number(self, point: Point) -> int:
        """Adds a point, and returns its number."""
        self.points.append(point)
        return len(self.points) - 1

    def _unassigned_defaults(self) -> Iterator[str]:
        """Yields the class attributes that look like the first value of a variable.

        If a typo keeps every handler from assigning one, an invariant about it is never tested.
        """
        never_read = self._inspection.assigned - self._inspection.loaded
        for cls in self._inspection.classes:
            for name, default in vars(cls).items():
                is_declaration = hasattr(Protocol, name) or hasattr(Rounds, name)
                if name.isupper() or name.startswith("__") or is_declaration:
                    continue

                # A value that is not empty may be a constant, such as the size of a quorum.
                is_plain = type(default) in _PLAIN_DEFAULTS or isinstance(default, enum.Enum)
                is_misspelt = bool(difflib.get_close_matches(name, never_read, cutoff=0.8))
                if is_plain and (not default or is_misspelt):
                    yield name

    def change_of(self, attribute: str) -> int:
        """Returns the point which says that an attribute has changed, or 0 if it has none."""
        return self._changes.get(attribute, 0)

    def _mentions_in(self, function: types.FunctionType) -> int:
        """Returns the points of the attributes that a function names."""
        names = names_in(function.__code__)
        return sum(self._mentions[name] for name in names if name in self._mentions)

    def makes_calls(self, role: RoleClass) -> bool:
        """Returns true if a class has an `async def` that may call a method of a service."""
        if role not in self._callers:
            members = [inspect.getattr_static(role.cls, name) for name in dir(role.cls)]
            waits = any(map(inspect.iscoroutinefunction, self._reachable(members)))
            can_be_called = (callee.methods or callee.factory for callee in self._roles)
            self._callers[role] = waits and any(can_be_called)
        return self._callers[role]

    def may_fail(self, function: object) -> bool:
        """Returns true if a function, or one that it calls, has an assertion or a `raise`."""
        # If its code is not the user's, nothing is known about it.
        return bool(self._can_fail(function) or not self._is_own(function))

    def may_catch(self, function: object) -> bool:
        """Returns true if a function, or one that it calls, may catch an exception."""
        return bool(self._can_catch(function))

    def _has_try(self, function: types.FunctionType) -> bool:
        definition = self._definition(function.__code__)
        if definition is None:
            return True
        catching = ast.ExceptHandler | ast.With | ast.Try
        return any(isinstance(node, catching) for node in ast.walk(definition))

    def refuse_always_true(self, predicates: list[Any], in_handlers: bool) -> None:
        """Refuses a condition of a predicate, or an assertion of a handler, that cannot fail."""
        lint = Lint(self._classes, self._inspection)
        of_predicates = self._reachable(predicates)
        for function in of_predicates:
            Conditions(function, lint).refuse_anywhere()

        others = self._handlers if in_handlers else []
        if in_handlers and any(map(computes_names, (*of_predicates, *others))):
            others = [*others, *self._reachable(self._calls.members())]
        for function in others:
            Conditions(function, lint).refuse_in_assertions()

    def _reachable(self, roots: list[Any]) -> list[types.FunctionType]:
        """Returns the user's functions that `roots` seem to call, and requires their source."""
        functions = self._calls.reachable(roots)
        for function in functions:
            self._inspection.sources.require(function)
        return functions

    def _file(self, code: types.CodeType) -> str:
        """Returns the name of the file of some code, or in a notebook that of its function."""
        return os.path.basename(code.co_filename) if _has_file(code) else code.co_name

    def _location(self, function: types.FunctionType) -> str:
        """Returns where the `def` of a function is, as "paxos.py:12" or as "line 12"."""
        code = function.__code__
        definition = self._definition(code)
        line = definition.lineno if definition else code.co_firstlineno
        return f"{self._file(code)}:{line}" if _has_file(code) else f"line {line}"

    def _add_function(self, function: types.FunctionType, is_action: bool) -> None:
        """Adds the points of a function that handlers may run, and of its statements."""
        phrase = f"{function.__name__} ({self._location(function)})"
        number = self._add_number(
            Point("function", f"the action {phrase}" if is_action else phrase)
        )
        if is_action:
            self.actions |= 1 << number
        mentions = self._mentioned_by(function)
        self._codes[id(function.__code__)] = _Code(function.__code__, number, mentions)

        if self._inspection.coroutines:
            self._refuse_unawaited(function)
        if self._programs.by_name and function in self._inspection.compiled_functions:
            self._refuse_active_exception(function)

        # An `async def` runs as its compiled program, which has the positions of the source.
        program = self._programs.of_function(function)
        outermost = program.code if program else function.__code__
        for code in with_nested(outermost):
            definition = self._definition(code)
            if definition:
                self._add_code(code, _statements(definition.body), number, mentions)
            elif code is outermost:
                self._add_code(code, (), number, mentions)

    def _refuse_unawaited(self, function: types.FunctionType) -> None:
        """Refuses a call of an `async def` whose result is dropped, since it would do nothing."""
        definition = self._definition(function.__code__)
        if definition is None:
            return

        # These await the coroutine, or pass it on to something that may.
        takers = (ast.Await, ast.Call, ast.Return, ast.Lambda)
        # In `await (a() if c else b())`, both calls are awaited.
        awaited = [node.value for node in ast.walk(definition) if isinstance(node, ast.Await)]
        for operand in awaited:
            if isinstance(operand, ast.IfExp):
                awaited += [operand.body, operand.orelse]
        operands = set(awaited)

        for parent in ast.walk(definition):
            if isinstance(parent, takers):
                continue
            # Unless it is a statement, it may be awaited later. A replay sees whether it is.
            is_dropped = isinstance(parent, ast.Expr)
            if not is_dropped and function not in self._inspection.compiled_functions:
                continue
            for node in ast.iter_child_nodes(parent):
                if node in operands:
                    continue
                match node:
                    case ast.Call(ast.Name(name)):
                        targets = [function.__globals__.get(name)]
                    case ast.Call(
                        ast.Attribute(ast.Name("self") | ast.Call(ast.Name("super")), name)
                    ):
                        owners = self._calls.classes_with(function)
                        targets = [getattr(cls, name, None) for cls in owners]
                    case _:
                        continue

                if targets and all(map(inspect.iscoroutinefunction, targets)):
                    message = f"{name} is an async def, so this call does nothing."
                    place = (function.__code__.co_filename, node.lineno)
                    kind = ProtocolError if is_dropped else NeedsReplay
                    raise kind(f"{message} Write await before it, or q.spawn(...).", place)

    def _refuse_active_exception(self, function: types.FunctionType) -> None:
        """Refuses code that reads which exception is being handled, since no state keeps that."""
        definition = self._definition(function.__code__)
        if definition is None:
            return

        nodes = list(ast.walk(definition))
        clauses = (node for node in nodes if isinstance(node, ast.ExceptHandler))
        in_clauses = {node for clause in clauses for node in ast.walk(clause)}
        for node in nodes:
            match node:
                case ast.Raise(None) if node not in in_clauses:
                    what = "a bare raise outside an except clause"
                case ast.Attribute(attr=name) if name in _OF_ACTIVE_EXCEPTION:
                    what = name
                case _:
                    continue
            message = f"Beside handlers that wait, {what} is not supported."
            advice = "Name the exception with `as`, and pass it on."
            raise NeedsReplay(f"{message} {advice}", (function.__code__.co_filename, node.lineno))

    def _add_code(
        self,
        code: types.CodeType,
        statements: Iterable[ast.stmt],
        function: int | None = None,
        mentions: int = 0,
    ) -> None:
        """Lets `trace` follow some code, with a new point for each of these statements.

        A call of it covers the point with the number `function`, and the bits of `mentions`.
        """
        traced = self._codes[id(code)] = _Code(code, function, mentions)
        is_program = "_quorate_saved" in code.co_varnames
        positions = _Positions(code)
        file = self._file(code)
        for statement in statements:
            # The compiler drops some statements, such as a `continue` at the end of its loop.
            offsets = positions.offsets(statement)
            if not offsets:
                continue
            point = Point("statement", file, statement.lineno, function)
            traced.add(self._add_number(point), offsets)

            # Tracing every instruction is slow, so it is done only where lines do not suffice.
            if is_program or not positions.begins_line(offsets[0]):
                traced.needs_opcodes = hasattr(code, "co_positions")

        if traced.needs_opcodes:
            _ask_for_opcodes()

    def add_predicate(self, predicate: Any) -> bool:
        """Adds the assertions of a predicate that are under a condition. Returns true if any is."""
        function = inspect.unwrap(predicate)
        definition = self._definition(function.__code__) if inspect.isfunction(function) else None
        if definition is None:
            return False

        outermost = set(definition.body)
        guarded = [
            statement
            for statement in _statements(definition.body)
            if isinstance(statement, ast.Assert) and statement not in outermost
        ]
        if guarded and id(function.__code__) not in self._codes:
            self._add_code(function.__code__, guarded)
        return bool(guarded)

    def add_premises(self, name: str, predicate: Any) -> int:
        """Adds a point for each implication of a predicate and of its helpers. Returns those."""
        points = 0
        # Each function comes with the result that it must have, and perhaps with its one call.
        queue: list[tuple[Any, bool, _Site | None]] = [(inspect.unwrap(predicate), True, None)]
        seen = set(queue)
        for function, wanted, site in queue:
            if not inspect.isfunction(function):
                continue
            code = function.__code__
            definition = (
                self._definition(code) if self._inspection.is_own(code.co_filename) else None
            )
            if definition is None:
                continue

            # A conclusion may be within a comprehension, which has code of its own.
            codes = [(nested, _Positions(nested)) for nested in with_nested(code)]
            for found in Reader(definition, wanted).read():
                if isinstance(found, Delegation):
                    delegate = self._delegate(function, found)
                    if delegate and delegate not in seen:
                        seen.add(delegate)
                        queue.append(delegate)
                    continue

                point = Point("premise", found.text, predicate=name)
                bit = self._add_conclusion(codes, found.conclusion, point)
                points |= bit
                if site:
                    self._tie_to_call(bit, *site)
        return points

    def _delegate(
        self, function: types.FunctionType, delegation: Delegation
    ) -> tuple[Any, bool, _Site | None] | None:
        """Returns the entry of `add_premises` for a helper that `function` calls, if any."""
        named = [function.__globals__.get(delegation.name)]
        named += [getattr(cls, delegation.name, None) for cls in self._classes]
        helpers = {thing for thing in named if inspect.isfunction(thing)}
        # If several functions have the name, nothing says which of them is called.
        if len(helpers) != 1:
            return None
        [helper] = helpers

        # Each call of a function such as `implies` is an implication of its own.
        definition = self._definition(helper.__code__)
        if definition and is_connective(definition):
            return helper, delegation.wanted, (function.__code__, delegation.call)
        return helper, delegation.wanted, None

    def _tie_to_call(self, bit: int, caller: types.CodeType, call: ast.expr) -> None:
        """Lets a point of a helper count only if this call has run it."""
        self._of_calls |= bit
        for code in with_nested(caller):
            for offset in _Positions(code).offsets(call):
                key = (id(code), offset)
                self._by_call[key] = self._by_call.get(key, 0) | bit

    def _add_conclusion(
        self, codes: list[tuple[types.CodeType, _Positions]], conclusion: ast.AST, point: Point
    ) -> int:
        """Adds a point that is covered if a part of a function runs. Returns its bit, or 0."""
        loads = [(code, positions.loads(conclusion)) for code, positions in codes]
        if not any(offsets for _, offsets in loads):
            return 0

        number = self._add_number(point)
        self.premises |= 1 << number
        for code, offsets in loads:
            if not offsets:
                continue
            traced = self._codes.setdefault(id(code), _Code(code))
            traced.add(number, offsets)
            # A conclusion usually begins within a line.
            traced.needs_opcodes = hasattr(code, "co_positions")
        _ask_for_opcodes()
        return 1 << number

    def add_sensitivity(self, name: str) -> int:
        """Returns the point which says that a single change would violate a predicate."""
        return self._add(Point("sensitive", name))

    def add_uncalled(self, predicates: list[Any]) -> None:
        """Adds a point for each method that neither a handler nor a predicate seems to call."""
        roots = list(predicates)
        for cls in self._classes:
            roots += [getattr(cls, name, None) for name in ("lies", "rounds", "messages")]
        used = {*self._codes, *(id(function.__code__) for function in self._reachable(roots))}

        for method in self._methods():
            code = method.__code__
            # A design need not call every method of a service that the package ships.
            is_shipped = method.__module__ == f"{PACKAGE}.services"
            if id(code) in used or is_shipped or not self._inspection.is_own_function(method):
                continue

            # Only a `Protocol` has actions, and only it has timers.
            may_be_action = takes(method, 1) and hasattr(self._classes[0], "set_timer")
            hint = "; should it be a @q.action?" if may_be_action else ""
            text = f"{method.__name__} ({self._location(method)}, which nothing calls{hint})"
            self._codes[id(code)] = _Code(code, self._add_number(Point("function", text)))

    def _methods(self) -> list[types.FunctionType]:
        """Returns the plain methods of all classes, each once, without the special ones."""
        methods: list[types.FunctionType] = []
        for cls in self._classes:
            for name in dir(cls):
                if name.startswith("__"):
                    continue
                member = inspect.getattr_static(cls, name)
                if inspect.isfunction(member):
                    methods.append(member)
        return list(dict.fromkeys(methods))

    def watch_exceptions(self, predicates: list[Any]) -> None:
        """Lets `trace` see the exceptions of those parts of predicates that have no points."""
        for function in self._reachable(predicates):
            for code in with_nested(function.__code__):
                self._codes.setdefault(id(code), _Code(code))

    def _note_mistake(
        self, mistakes: Mistakes, frame: types.FrameType, error: BaseException
    ) -> None:
        """Notes an exception that passes through a frame, if it comes from a bug."""
        # An exception of the user's own class is part of the design, whatever its base is.
        if not isinstance(error, BUGS) or self._inspection.is_own_class(type(error)):
            return
        mistakes.setdefault(error, (frame.f_code.co_filename, frame.f_lineno))

        # Code that names the exception probes for something, but a service's methods are fixed.
        is_remote = isinstance(getattr(error, "obj", None), Process)
        if not is_remote and self._expects(frame, error):
            mistakes[error] = None

    def _expects(self, frame: types.FrameType, error: BaseException) -> bool:
        """Returns true if a function names the class of an error, alone or in a global tuple."""
        names = set(frame.f_code.co_names)
        definition = self._definition(frame.f_code) if isinstance(error, AssertionError) else None
        if definition:
            # `raise AssertionError` is an assertion like any other, so that mention is left out.
            nodes = list(ast.walk(definition))
            raises = [node for node in nodes if isinstance(node, ast.Raise)]
            raised = {part for statement in raises for part in ast.walk(statement)}
            names = {node.id for node in nodes if isinstance(node, ast.Name) and node not in raised}

        listed = []
        for name in names:
            value = frame.f_globals.get(name)
            if type(value) is tuple:
                listed += [member for member in value if isinstance(member, type)]

        # A base as broad as `Exception` does not show that this error was expected.
        kinds = [kind for kind in type(error).__mro__ if issubclass(kind, BUGS)]
        return any(kind.__name__ in names or kind in listed for kind in kinds)

    def trace(
        self, work: Callable[..., Any], *arguments: object, mistakes: Mistakes | None = None
    ) -> tuple[Any, int]:
        """Returns the result of `work(*arguments)`, and the points that it has run.

        If `mistakes` is given, it gets the bugs that were raised, also those that were caught. The
        two inner functions run for every call and every line, so they must stay short.
        """
        codes = self._codes
        covered = 0

        def on_call(frame: Any, event: str, argument: Any) -> Any:
            nonlocal covered
            code = codes.get(id(frame.f_code))
            if code is None:
                return None
            on_entry, by_offset = code.bits or code.make_bits()
            covered |= on_entry
            points_at = by_offset.get

            # All points count, except the premises that belong to other calls of this function.
            counted = -1
            if self._of_calls:
                site = id(frame.f_back.f_code), frame.f_back.f_lasti
                counted = ~self._of_calls | self._by_call.get(site, 0)

            def on_instruction(frame: Any, event: str, argument: Any) -> Any:
                nonlocal covered
                covered |= points_at(frame.f_lasti, 0) & counted
                if event == "exception" and mistakes is not None:
                    self._note_mistake(mistakes, frame, argument[1])
                return frame.f_trace

            # Python 3.13 reports opcodes only if the frame has its function already.
            frame.f_trace = on_instruction
            frame.f_trace_opcodes = code.needs_opcodes
            return frame.f_trace

        usual = sys.gettrace()
        sys.settrace(on_call)
        try:
            result = work(*arguments)
        finally:
            sys.settrace(usual)
        return result, covered


def as_bytes(points: int) -> bytes:
    """Returns a set of points as the extension reads it: in little-endian 64-bit words."""
    return points.to_bytes((points.bit_length() + 63) // 64 * 8, "little")
