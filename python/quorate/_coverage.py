"""Measures which functions and statements of a class the steps of the engines run.

Each of them is a point with a number, and a step returns its points as the bits of an `int`. The
engines collect those, and the verdict names the points that no step has run.
"""

from __future__ import annotations

import ast
import dis
import inspect
import linecache
import os
import sys
import types
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from ._always_true import Conditions
from ._continuations import Programs
from ._errors import Place, ProtocolError
from ._inspection import Inspection, closure, instructions
from ._premises import Delegation, Reader, is_connective
from ._roles import RoleClass, takes
from ._values import Process

_HANDLERS = ("__init__", "start", "on_input", "on_message", "on_timer", "send", "receive")

#: The attributes by which decorators and descriptors lead to the functions that they call.
_WRAPPED = ("__wrapped__", "__func__", "fget", "fset", "func", "dispatcher", "registry")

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

_Definition = ast.FunctionDef | ast.AsyncFunctionDef

#: A call, with the function that it is in.
_Site = tuple[types.CodeType, ast.expr]

#: The errors that come from a bug in the code, and not from a fault that it should tolerate.
_BUGS = (AttributeError, NameError, TypeError, AssertionError)

#: Such errors of a step or a predicate, each with its line, or with `None` if the code expects it.
Mistakes = dict[BaseException, Place | None]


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


class _Code(NamedTuple):
    """The points that a code object covers, as bits."""

    #: The object itself, so that its address stays taken.
    code: types.CodeType
    on_entry: int
    by_offset: dict[int, int]
    #: Whether some statement begins within a line, as the last one of `if ready: go()` does.
    needs_opcodes: bool


def _functions_of(thing: Any) -> Iterator[types.FunctionType]:
    """Yields a function and those that it wraps, or the functions of a property or a table."""
    things, seen = [thing], {}
    while things:
        thing = things.pop()
        if id(thing) in seen or isinstance(thing, type | types.ModuleType | str | int | None):
            continue
        seen[id(thing)] = thing
        if isinstance(thing, types.FunctionType):
            yield thing
            things += closure(thing).values()
        if isinstance(thing, Mapping | list | tuple):
            things += thing.values() if isinstance(thing, Mapping) else thing
        elif callable(thing) or hasattr(type(thing), "__get__"):
            things += [getattr(thing, name, None) for name in _WRAPPED]


def _names(code: types.CodeType) -> set[str]:
    """Returns the global names and the attributes in a function and in those nested in it."""
    nested = (it for it in code.co_consts if isinstance(it, types.CodeType))
    return {*code.co_names}.union(*map(_names, nested))


def _has_method(cls: type, function: Any) -> bool:
    return any(member is function for base in cls.__mro__ for member in vars(base).values())


def _statements(nodes: Iterable[ast.AST]) -> Iterator[ast.stmt]:
    """Yields the effective statements within some nodes, but not those of nested definitions."""
    for node in nodes:
        if isinstance(node, _EFFECTIVE):
            value = node.test if isinstance(node, ast.Assert) else getattr(node, "value", node)
            is_remark = isinstance(node, ast.Expr | ast.Assert) and isinstance(value, ast.Constant)
            if (value is not None or isinstance(node, ast.Return)) and not is_remark:
                yield node
        elif not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield from _statements(ast.iter_child_nodes(node))


def _offsets(code: types.CodeType, statement: Any) -> list[int]:
    """Returns the offsets of the instructions of a statement. Python 3.10 knows only lines."""
    first = (statement.lineno, statement.col_offset)
    end = (statement.end_lineno, statement.end_col_offset)
    if hasattr(code, "co_positions") and any(it[2] is not None for it in code.co_positions()):
        starts = ((2 * at, (it[0] or 0, it[2] or 0)) for at, it in enumerate(code.co_positions()))
        return [offset for offset, start in starts if first <= start < end]
    spans = (it for it in code.co_lines() if first[0] <= (it[2] or 0) <= end[0])
    return [offset for start, stop, _ in spans for offset in range(start, stop, 2)]


def _loads(code: types.CodeType, conclusion: ast.AST) -> list[int]:
    """Returns the offsets at which a conclusion reads something.

    Other instructions do not show that it has run: Python gives its position to some jumps too.
    """
    parts = conclusion.body if isinstance(conclusion, ast.Module) else [conclusion]
    offsets = {offset for part in parts for offset in _offsets(code, part)}
    loads = (
        operation.offset for operation in dis.get_instructions(code) if "LOAD" in operation.opname
    )
    return [offset for offset in loads if offset in offsets]


def _with_nested(code: types.CodeType) -> list[types.CodeType]:
    codes = [code]
    for outer in codes:
        codes += [constant for constant in outer.co_consts if isinstance(constant, types.CodeType)]
    return codes


def _begins_line(code: types.CodeType, offset: int) -> bool:
    """Returns true if Python reports a new line when it comes to an instruction."""
    follows_entry = dis.opname[code.co_code[max(offset - 2, 0)]] == "RESUME"
    return follows_entry or offset in dict(dis.findlinestarts(code))


def _ask_for_opcodes() -> None:
    """Python 3.12 reports opcodes only if some frame has asked for them before `settrace`."""
    if sys.version_info[:2] == (3, 12):
        sys._getframe().f_trace_opcodes = True


class Coverage:
    """The points of the classes of a protocol, and the tracing that finds which of them run."""

    def __init__(
        self, roles: list[RoleClass], inspection: Inspection, durable: list[str], programs: Programs
    ) -> None:
        self.points: list[Point] = []
        self._classes, self._inspection = [role.cls for role in roles], inspection
        self._codes: dict[int, _Code] = {}
        self._programs, self._roles = programs, roles
        self._callers: dict[RoleClass, bool] = {}
        self._definitions: dict[str, dict[int, _Definition]] = {}
        fields = sorted({*inspection.assigned, *durable})
        for name in fields:
            self._add(Point("change", name))
        self._mentions = {name: self._add(Point("mention", name)) for name in (*fields, "output")}
        #: The points that tell which attributes a handler may set.
        self.mentions = sum(self._mentions.values())
        #: Whether a boot reads durable attributes, and so may find that something has gone wrong.
        self.recovers = not {*durable}.isdisjoint(
            self._names_from([getattr(cls, "start", None) for cls in self._classes])
        )
        #: The points of the actions. An action counts as run only if it has an effect.
        self.actions = 0
        marked = [getattr(role.cls, name) for role in roles for name, _ in role.actions]
        handlers = [getattr(cls, name, None) for cls in self._classes for name in _HANDLERS]
        self._handlers = self._reachable([*handlers, *marked])
        for function in self._handlers:
            self._add_function(function, function in marked)
        #: The points of all that handlers may run. They do not count if a predicate runs them.
        self.of_handlers = (1 << len(self.points)) - 1
        #: The points of the premises of all predicates.
        self.premises = 0
        #: The premises that count for one call only: all, and those of each code object and offset.
        self._of_calls = 0
        self._by_call: dict[tuple[int, int], int] = {}

    def _add(self, point: Point) -> int:
        self.points.append(point)
        return 1 << len(self.points) - 1

    def _names_from(self, roots: list[Any]) -> set[str]:
        """Returns the names in some functions, and in those that they seem to call."""
        return {name for it in self._reachable(roots) for name in _names(it.__code__)}

    def makes_calls(self, role: RoleClass) -> bool:
        """Returns true if a class has an `async def` that may call a method of a service."""
        if role not in self._callers:
            own = [inspect.getattr_static(role.cls, name) for name in dir(role.cls)]
            waits = any(map(inspect.iscoroutinefunction, self._reachable(own)))
            self._callers[role] = waits and any(it.methods for it in self._roles)
        return self._callers[role]

    def may_fail(self, function: Any) -> bool:
        """Returns true if a function, or one that it calls, has an assertion or a `raise`."""
        codes = [it.__code__ for it in self._reachable([function])]
        operations = (one.opname for code in codes for one, _ in instructions(code))
        names = (name for code in codes for name in _names(code))
        return not codes or "RAISE_VARARGS" in operations or any("assert" in it for it in names)

    def may_catch(self, function: Any) -> bool:
        """Returns true if a function, or one that it calls, may catch an exception."""
        for definition in (
            self._definition(helper.__code__) for helper in self._reachable([function])
        ):
            if not definition or any(
                isinstance(part, ast.ExceptHandler | ast.With | ast.Try)
                for part in ast.walk(definition)
            ):
                return True
        return False

    def refuse_always_true(self, predicates: list[Any], in_handlers: bool) -> None:
        """Refuses a condition of a predicate, or an assertion of a handler, that cannot fail."""
        known = (self._definition, self._classes, self._inspection)
        for function in self._reachable([*predicates]):
            Conditions(function, *known).refuse_anywhere()
        for function in self._handlers if in_handlers else ():
            Conditions(function, *known).refuse_in_assertions()

    def _reachable(self, roots: list[Any]) -> list[types.FunctionType]:
        """Returns the user's functions that `roots` seem to call, in the order of the source."""
        found: dict[types.CodeType, types.FunctionType] = {}
        helpers = [
            it
            for it in self._inspection.classes
            if not any(it in cls.__mro__ for cls in self._classes)
        ]
        while roots:
            for function in _functions_of(roots.pop()):
                code = function.__code__
                if code in found or not self._inspection.is_own(code.co_filename):
                    continue
                found[code], names = function, _names(code)
                owners = [
                    *self._classes,
                    *(
                        it
                        for it in helpers
                        if it is not getattr(self._classes[0], "sequential", None)
                    ),
                ]
                used = [function.__globals__.get(name) for name in names]
                modules = (vars(it) for it in used if isinstance(it, types.ModuleType))
                roots += [*used, *(module.get(name) for module in modules for name in names)]
                roots += [
                    inspect.getattr_static(cls, name, None) for cls in owners for name in names
                ]
                roots += self._overridden(function, names)
        return sorted(
            found.values(), key=lambda it: (it.__code__.co_filename, it.__code__.co_firstlineno)
        )

    def _overridden(self, function: types.FunctionType, names: set[str]) -> list[Any]:
        """Returns the methods of base classes that a method calls, as by `super()`."""
        methods = []
        for cls in self._classes:
            methods += [
                vars(base).get(name)
                for base in cls.__mro__
                if base.__name__ in names
                for name in names
            ]
            owner = next(
                (
                    it
                    for it in cls.__mro__
                    if any(member is function for member in vars(it).values())
                ),
                None,
            )
            if owner and "super" in names:
                methods.append(getattr(super(owner, cls), function.__name__, None))
        return methods

    def _definition(self, code: types.CodeType) -> _Definition | None:
        """Returns the syntax tree of a function, if its source can be found."""
        if (file := code.co_filename) not in self._definitions:
            linecache.checkcache(file)
            try:
                nodes = list(ast.walk(ast.parse("".join(linecache.getlines(file)))))
            except (SyntaxError, ValueError):
                nodes = []
            functions = (it for it in nodes if isinstance(it, _Definition))
            self._definitions[file] = {
                min([it.lineno, *(mark.lineno for mark in it.decorator_list)]): it
                for it in functions
            }
        definition = self._definitions[file].get(code.co_firstlineno)
        return definition if definition and definition.name == code.co_name else None

    def _file(self, code: types.CodeType) -> str:
        is_file = os.path.isfile(code.co_filename) and "ipykernel" not in code.co_filename
        return os.path.basename(code.co_filename) if is_file else code.co_name

    def _phrase(self, function: types.FunctionType) -> str:
        code, definition = function.__code__, self._definition(function.__code__)
        line = definition.lineno if definition else code.co_firstlineno
        place = f"line {line}" if self._file(code) == code.co_name else f"{self._file(code)}:{line}"
        return f"{function.__name__} ({place})"

    def _add_function(self, function: types.FunctionType, is_action: bool) -> None:
        number = len(self.points)
        entry = self._add(
            Point("function", ("the action " if is_action else "") + self._phrase(function))
        )
        self.actions |= entry if is_action else 0
        entry |= sum(self._mentions.get(name, 0) for name in self._names_from([function]))
        program = self._programs.of_function(function)
        self._codes[id(function.__code__)] = _Code(function.__code__, entry, {}, False)
        self._refuse_unawaited(function)
        self._refuse_active_exception(function)
        codes = [program.code if program else function.__code__]
        for code in codes:
            codes += [it for it in code.co_consts if isinstance(it, types.CodeType)]
            if (definition := self._definition(code)) or code is codes[0]:
                self._add_code(
                    code, entry, _statements(definition.body if definition else ()), number
                )

    def _refuse_unawaited(self, function: types.FunctionType) -> None:
        """Refuses a call of an `async def` whose result is dropped, since it would do nothing."""
        definition = self._definition(function.__code__) if self._programs.by_name else None
        for parent in ast.walk(definition) if definition else ():
            if isinstance(parent, ast.Await | ast.Call | ast.Return | ast.Lambda):
                continue
            for node in ast.iter_child_nodes(parent):
                match node:
                    case ast.Call(ast.Name(name)):
                        targets = [function.__globals__.get(name)]
                    case ast.Call(
                        ast.Attribute(ast.Name("self") | ast.Call(ast.Name("super")), name)
                    ):
                        owners = (it for it in self._classes if _has_method(it, function))
                        targets = [getattr(it, name, None) for it in owners]
                    case _:
                        continue
                if targets and all(map(inspect.iscoroutinefunction, targets)):
                    message = f"{name} is an async def, so this call does nothing."
                    place = (function.__code__.co_filename, node.lineno)
                    raise ProtocolError(f"{message} Write await before it, or q.spawn(...).", place)

    def _refuse_active_exception(self, function: types.FunctionType) -> None:
        """Refuses code that reads which exception is being handled, since no state keeps that."""
        definition = self._definition(function.__code__) if self._programs.by_name else None
        nodes = list(ast.walk(definition)) if definition else []
        clauses = (it for it in nodes if isinstance(it, ast.ExceptHandler))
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
            raise ProtocolError(f"{message} {advice}", (function.__code__.co_filename, node.lineno))

    def _add_code(
        self, code: types.CodeType, entry: int, statements: Iterable[ast.stmt], function: int | None
    ) -> None:
        by_offset: dict[int, int] = {}
        needs_opcodes = False
        for statement in statements:
            # The compiler drops some statements, such as a `continue` at the end of its loop.
            if not (offsets := _offsets(code, statement)):
                continue
            bit = self._add(Point("statement", self._file(code), statement.lineno, function))
            by_offset |= {offset: by_offset.get(offset, 0) | bit for offset in offsets}
            is_program = "_quorate_saved" in code.co_varnames
            is_within_line = is_program or not _begins_line(code, offsets[0])
            needs_opcodes |= hasattr(code, "co_positions") and is_within_line
        self._codes[id(code)] = _Code(code, entry, by_offset, needs_opcodes)
        if needs_opcodes:
            _ask_for_opcodes()

    def add_predicate(self, predicate: Any) -> bool:
        """Adds the assertions of a predicate that are under a condition. Returns true if any is."""
        function = inspect.unwrap(predicate)
        definition = self._definition(function.__code__) if inspect.isfunction(function) else None
        body = definition.body if definition else []
        nested = [it for it in _statements(body) if isinstance(it, ast.Assert) and it not in body]
        if nested and id(function.__code__) not in self._codes:
            self._add_code(function.__code__, 0, nested, None)
        return bool(nested)

    def add_premises(self, name: str, predicate: Any) -> int:
        """Adds a point for each implication of a predicate and of its helpers. Returns those."""
        points = 0
        functions: list[tuple[Any, bool, _Site | None]] = [(inspect.unwrap(predicate), True, None)]
        for function, wanted, site in functions:
            is_own = inspect.isfunction(function)
            is_own = is_own and self._inspection.is_own(function.__code__.co_filename)
            definition = self._definition(function.__code__) if is_own else None
            for found in Reader(definition, wanted).read() if definition else ():
                if not isinstance(found, Delegation):
                    point = Point("premise", found.text, predicate=name)
                    bit = self._add_conclusion(function.__code__, found.conclusion, point)
                    points |= bit
                    if site:
                        self._tie_to_call(bit, *site)
                    continue

                # If several functions have the name, nothing says which of them is called.
                owners = (getattr(cls, found.name, None) for cls in self._classes)
                named = (function.__globals__.get(found.name), *owners)
                helpers = {thing for thing in named if inspect.isfunction(thing)}
                if len(helpers) != 1:
                    continue

                # Each call of `implies` is an implication of its own.
                helper = helpers.pop()
                source = self._definition(helper.__code__)
                own = (function.__code__, found.call) if source and is_connective(source) else None
                if (helper, found.wanted, own) not in functions:
                    functions.append((helper, found.wanted, own))
        return points

    def _tie_to_call(self, bit: int, caller: types.CodeType, call: ast.expr) -> None:
        """Lets a point of a helper count only if this call has run it."""
        self._of_calls |= bit
        for code in _with_nested(caller):
            for key in ((id(code), offset) for offset in _offsets(code, call)):
                self._by_call[key] = self._by_call.get(key, 0) | bit

    def _add_conclusion(self, outer: types.CodeType, conclusion: ast.AST, point: Point) -> int:
        """Adds a point that is covered if a part of a function runs. Returns its bit, or 0."""
        codes = _with_nested(outer)
        loads = [(code, offsets) for code in codes if (offsets := _loads(code, conclusion))]
        if not loads:
            return 0

        bit = self._add(point)
        self.premises |= bit
        for code, offsets in loads:
            if id(code) not in self._codes:
                self._add_code(code, 0, (), None)
            known = self._codes[id(code)]
            known.by_offset.update(
                {offset: known.by_offset.get(offset, 0) | bit for offset in offsets}
            )
            self._codes[id(code)] = known._replace(needs_opcodes=hasattr(code, "co_positions"))
        _ask_for_opcodes()
        return bit

    def add_sensitivity(self, name: str) -> int:
        """Returns the point which says that a single change would violate a predicate."""
        return self._add(Point("sensitive", name))

    def add_uncalled(self, predicates: list[Any]) -> None:
        """Adds the methods that neither a handler nor a predicate calls."""
        others = [
            getattr(cls, name, None)
            for cls in self._classes
            for name in ("lies", "rounds", "messages")
        ]
        used = {*self._codes, *(id(it.__code__) for it in self._reachable([*predicates, *others]))}
        members = (
            inspect.getattr_static(cls, name)
            for cls in self._classes
            for name in dir(cls)
            if not name.startswith("__")
        )
        for method in dict.fromkeys(it for it in members if inspect.isfunction(it)):
            code = method.__code__
            # A design need not call every method of a service that the package ships.
            is_own = self._inspection.is_own(code.co_filename)
            if id(code) not in used and is_own and method.__module__ != f"{__package__}.services":
                may_be_action = takes(method, 1) and hasattr(self._classes[0], "set_timer")
                hint = "; should it be a @q.action?" if may_be_action else ""
                text = f"{self._phrase(method)[:-1]}, which nothing calls{hint})"
                self._codes[id(code)] = _Code(code, self._add(Point("function", text)), {}, False)

    def watch_exceptions(self, predicates: list[Any]) -> None:
        """Lets `trace` see the exceptions of those parts of predicates that have no points."""
        for function in self._reachable([*predicates]):
            for code in _with_nested(function.__code__):
                self._codes.setdefault(id(code), _Code(code, 0, {}, False))

    def _note_mistake(
        self, mistakes: Mistakes, frame: types.FrameType, error: BaseException
    ) -> None:
        """Notes an exception that passes through a frame, if it comes from a bug."""
        # An exception of the user's own class is part of the design, whatever its base is.
        if not isinstance(error, _BUGS) or self._inspection.is_own_class(type(error)):
            return
        mistakes.setdefault(error, (frame.f_code.co_filename, frame.f_lineno))

        # Code that names the exception probes for something, but a service's methods are fixed.
        is_remote = isinstance(getattr(error, "obj", None), Process)
        if not is_remote and self._expects(frame, error):
            mistakes[error] = None

    def _expects(self, frame: types.FrameType, error: BaseException) -> bool:
        """Returns true if a function names the class of an error, alone or in a global tuple."""
        names = {*frame.f_code.co_names}
        if isinstance(error, AssertionError) and (definition := self._definition(frame.f_code)):
            # `raise AssertionError` is an assertion like any other.
            nodes = list(ast.walk(definition))
            raised = {
                part
                for statement in nodes
                if isinstance(statement, ast.Raise)
                for part in ast.walk(statement)
            }
            names = {node.id for node in nodes if isinstance(node, ast.Name) and node not in raised}

        kinds = [kind for kind in type(error).__mro__ if issubclass(kind, _BUGS)]
        tuples = (thing for thing in map(frame.f_globals.get, names) if type(thing) is tuple)
        listed = [part for group in tuples for part in group if isinstance(part, type)]
        return any(kind.__name__ in names or kind in listed for kind in kinds)

    def trace(
        self, work: Callable[..., Any], *arguments: Any, mistakes: Mistakes | None = None
    ) -> tuple[Any, int]:
        """Returns the result of a call, and the points that it has run. Fills in `mistakes`."""
        codes, covered = self._codes, 0

        def on_call(frame: Any, event: str, argument: Any) -> Any:
            nonlocal covered
            if (code := codes.get(id(frame.f_code))) is None:
                return None
            covered |= code.on_entry
            points_at, counted = code.by_offset.get, -1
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
            frame.f_trace, frame.f_trace_opcodes = on_instruction, code.needs_opcodes
            return frame.f_trace

        usual = sys.gettrace()
        sys.settrace(on_call)
        try:
            result = work(*arguments)
        finally:
            sys.settrace(usual)
        return result, covered


def as_bytes(points: int) -> bytes:
    """Returns a set of points as the extension reads it."""
    return points.to_bytes((points.bit_length() + 63) // 64 * 8, "little")
