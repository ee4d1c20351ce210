"""Runs the handlers of a class for the proof for all sizes and ballots (decision 0079).

`Machine` is the trait of that name in `machine.rs`, with all data as JSON. A step runs on an
instance of a subclass, which asks the prover for each attribute when it is first read. It gets
stand-ins for names, sizes and sets (`stand_ins.py`), so a class needs no change for this proof.
"""

from __future__ import annotations

import ast
import builtins
import contextlib
import dataclasses
import enum
import inspect
import itertools
import json
import operator
import sys
import traceback
import types
from collections.abc import Iterable, Iterator
from typing import Any, NoReturn

from quorate._api.ballots import Ballot, hiding_numbers
from quorate._api.classes import Protocol, given
from quorate._api.instants import TIMER_MS_MAX, timer_ms
from quorate._api.problems import as_value
from quorate._api.roles import Constant
from quorate._api.values import Value
from quorate._design.design import Design
from quorate._errors import Cancelled, ProtocolError
from quorate._proofs.patterns import UNSET, Datum, Patterns, Seen, ballot_of, number_of
from quorate._proofs.stand_ins import (
    EACH,
    ME,
    SENDER,
    Dialogue,
    Interrupted,
    Number,
    Voters,
    dialogue,
    length,
)
from quorate._source.bytecode import instructions, own_instructions
from quorate._source.files_and_cells import MissingSource, source_of_file
from quorate._source.places import Place, caller

#: The nodes of an expression that changes nothing, unless it runs a function of the user.
#: A subscript is not among them. It may add a key to a `defaultdict`, which a loop without any
#: round would not.
_PLAIN_NODES = (
    *(ast.Name, ast.Constant, ast.Attribute, ast.Load, ast.keyword),
    *(ast.Tuple, ast.List, ast.Dict),
)

#: The instructions with which a `try` or a `with` can catch an exception, in any version of Python.
_CATCHING = ("PUSH_EXC_INFO", "SETUP_FINALLY", "SETUP_WITH")

#: The methods that `_lazy_subclass` replaces, so that those of the user would never run.
_ATTRIBUTE_HOOKS = ("__getattribute__", "__setattr__", "__delattr__")


def machine(design: Design, values: int, settings: dict[str, Any]) -> Machine | str:
    """Returns the machine of a class, or a clause that says why it can have none."""
    if design.has_tasks or design.members.actions:
        return "it has actions or handlers that wait; write it with on_message and on_timer"
    if not design.members.has_inputs:
        return "it has no on_input"

    for name in _ATTRIBUTE_HOOKS:
        hook = getattr(design.cls, name)
        if hook is not getattr(object, name):
            where = f"line {hook.__code__.co_firstlineno}" if inspect.isfunction(hook) else "it"
            return f"{where} defines {name}, which this proof would skip; use a property"
    if not design.variables or design.inspection.needs_exact_types:
        return "it inspects itself or its data, as with type(x); use plain attributes"

    for name in design.variables:
        member = inspect.getattr_static(design.cls, name, None)
        if hasattr(type(member), "__set__") and not isinstance(member, property | Constant):
            return f"self.{name} is a descriptor, which may keep state out of sight; use a property"

    for function in design.inspection.functions:
        line = _line_of_identity_test(function.__code__, function.__globals__)
        if line:
            return f"line {line} compares two objects by their identity; write =="

    try:
        return Machine(design, values, settings)
    except Interrupted:
        return str((dialogue().interruption or {})["Refuses"])


def _line_of_identity_test(code: types.CodeType, module: dict[str, Any]) -> int | None:
    """Returns a line that may test the identity of a name or a size, which no stand-in notices."""
    # The object that was loaded last, if that is known. An `int` stands for an unknown one.
    loaded: Any = 0
    operation = ""
    for instruction, (_, line) in own_instructions(code):
        previous, operation, operand = operation, instruction.opname, instruction.argval
        if operation == "IS_OP" and type(loaded) is not bool and isinstance(loaded, int):
            if not isinstance(loaded, enum.Enum):
                return line

        if operation == "LOAD_COMMON_CONSTANT" and previous == "COPY":
            # From 3.14 on, this is the hidden test that `all` or `any` is the built-in function.
            loaded = None
        elif operation in ("LOAD_CONST", "LOAD_COMMON_CONSTANT"):
            loaded = operand
        elif operation == "LOAD_GLOBAL":
            loaded = module.get(operand, getattr(builtins, operand, 0))
        elif operation in ("LOAD_ATTR", "LOAD_METHOD") and isinstance(
            loaded, type | types.ModuleType
        ):
            loaded = getattr(loaded, operand, 0)
        else:
            loaded = 0
        if any(loaded is function for function in (id, operator.is_, operator.is_not)):
            return line

    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            if inner := _line_of_identity_test(constant, module):
                return inner
    return None


def _check_loop(frame: types.FrameType) -> None:
    """Refuses a frame, unless it begins a loop over processes that leaves no trace but messages."""
    file = frame.f_code.co_filename
    function, loop = _loop_at(file, frame.f_lineno)
    if not (function and loop and _only_sends(loop, frame.f_globals)):
        dialogue().refuse("does more with all processes than send; write self.broadcast")

    # After the loop, its variable tells who came last, and whether there was anybody.
    variable = ast.unparse(loop.target)
    harmless: set[ast.AST] = set()
    for node in ast.walk(function):
        if isinstance(node, ast.For) and _only_sends(node, frame.f_globals):
            if ast.unparse(node.target) == variable:
                harmless.update(ast.walk(node))

    for node in ast.walk(function):
        if isinstance(node, ast.Name) and node not in harmless:
            reads_all_variables = node.id in ("locals", "vars", "dir")
            if node.id == variable or reads_all_variables:
                why = f"may use {variable} outside its loop over processes; write self.broadcast"
                dialogue().refuse(why, (file, node.lineno))


def _loop_at(file: str, line: int) -> tuple[ast.FunctionDef | None, ast.For | None]:
    """Returns the innermost function with a loop that begins in a line, and that loop."""
    try:
        tree = source_of_file(file).tree
    except MissingSource:
        return None, None

    # The walk reaches a function before those that are nested in it.
    function = None
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef) and node.lineno <= line <= (node.end_lineno or 0):
            function = node
        elif isinstance(node, ast.For) and node.iter.lineno == line:
            return function, node
    return None, None


def _only_sends(loop: ast.For, module: dict[str, Any]) -> bool:
    """Returns true for a loop over processes that sends each the same messages."""
    if ast.unparse(loop.iter) not in ("self.others", "range(self.n)") or loop.orelse:
        return False
    return all(_is_send(line, ast.unparse(loop.target), module) for line in loop.body)


def _is_send(statement: ast.stmt, receiver: str, module: dict[str, Any]) -> bool:
    """Returns true for `self.send(receiver, message)`, if the message only puts data together."""
    match statement:
        case ast.Expr(ast.Call(function, [ast.Name(to), message], [])):
            if ast.unparse(function) != "self.send" or to != receiver:
                return False
        case _:
            return False

    for node in ast.walk(message):
        if isinstance(node, ast.Call):
            cls = module.get(ast.unparse(node.func))
            if not dataclasses.is_dataclass(cls) and not hasattr(cls, "_fields"):
                return False
        elif not isinstance(node, _PLAIN_NODES):
            return False
    return True


class _Step:
    """One execution of a handler. It takes the place of the `Step` of `_api/classes.py`.

    The two share no name but `read_size`, so that each other use of a `Step` is refused.
    """

    def __init__(self, machine: Machine, answers: list[Any], is_boot: bool) -> None:
        self.machine = machine
        self.dialogue = Dialogue(answers)
        self.is_boot = is_boot

        #: The attributes that the step has read or set, and the data that it was given for them.
        self.attributes: dict[str, Any] = {}
        self.given: dict[str, Datum] = {}
        #: The line that has last set each attribute, or else first read it.
        self.places: dict[str, Place | None] = {}

        self.timers: dict[int, Datum] = {}
        self.sends: list[tuple[str, Datum]] = []
        self.decisions: list[int] = []
        #: The audience of the loop over processes that is running.
        self.audience_of_each: str | None = None
        #: The name and the line of the first exception that a stand-in may have caused.
        self.suspect_error: tuple[str, Place] | None = None

    def __getattr__(self, _: str) -> NoReturn:
        """Refuses the methods of `Protocol` that `_Anonymous` does not replace."""
        self.dialogue.refuse(
            "calls a method that this proof does not support. It needs ballots from ballot_above, "
            "and has no epochs, signatures or common coins. Reach a method of Protocol through "
            "self or super()"
        )

    def read_size(self, what: str) -> Any:
        """Returns what a parameter needs of the group."""
        if what != "a parameter":
            self.dialogue.refuse(f"needs {what}, which this proof does not have")
        return self.machine.group

    def read(self, name: str) -> Any:
        """Returns an attribute, or `UNSET`."""
        if name not in self.attributes:
            index = self.machine.index_of[name]
            if self.is_boot and not self.machine.is_durable(name):
                return UNSET
            self.given[name] = self.dialogue.ask({"Variable": index})
            self.attributes[name] = self.machine.patterns.data(self.given[name])
            self.places[name] = caller()
        return self.attributes[name]

    def write(self, name: str, content: object) -> None:
        """Sets an attribute."""
        self.dialogue.check_outside_loop()
        self.attributes[name] = content
        self.places[name] = caller()

    def each(self, audience: str, frame: types.FrameType) -> Iterator[Number]:
        """Returns the iterator of a loop over processes, whose one round stands for all."""
        place = frame.f_code.co_filename, frame.f_lineno
        if place not in self.machine.plain_loops:
            _check_loop(frame)
        self.machine.plain_loops.add(place)
        self.dialogue.check_outside_loop()

        # A property, or a `send` of the user, could count the rounds.
        def refuse_own_code(called: types.FrameType, event: str, _: object) -> None:
            if event == "call" and self.machine.is_own(called.f_code.co_filename):
                why = "calls your own code in a loop over processes; write self.broadcast"
                self.dialogue.refuse(why, place)

        def one_round() -> Iterator[Number]:
            self.audience_of_each, self.dialogue.is_in_loop = audience, True
            sys.setprofile(refuse_own_code)
            yield Number({EACH: 1})
            sys.setprofile(None)
            self.audience_of_each, self.dialogue.is_in_loop = None, False

        return one_round()

    def set_timer(self, name: object, is_running: bool) -> None:
        """Starts or stops a timer, which becomes a variable if it is none yet."""
        self.dialogue.check_outside_loop()
        machine = self.machine
        if not _is_plain_name(name):
            self.dialogue.refuse("names a timer by data; use a few fixed words, such as 'retry'")
        running = machine.patterns.datum(name, "the name of a timer")

        index = machine.timer_variable(running["pattern"])
        self.timers[index] = running if is_running else machine.unset

    def watch_exceptions(self, frame: types.FrameType, event: str, argument: Any) -> Any:
        """Traces the user's code, if that can catch exceptions."""
        if not self.machine.is_own(frame.f_code.co_filename):
            return None

        # The handler has caught the interruption, and might try again for ever.
        if event == "line" and self.dialogue.interruption:
            raise Interrupted

        # Python raises these for an object of the wrong class, as in `set.union(voters)`.
        if event == "exception" and issubclass(argument[0], TypeError | AttributeError):
            place = frame.f_code.co_filename, frame.f_lineno
            self.suspect_error = self.suspect_error or (argument[0].__name__, place)
        return self.watch_exceptions

    def _check_caught_exceptions(self) -> None:
        """Refuses a handler that has returned after an exception which a run might not raise."""
        if self.suspect_error:
            name, place = self.suspect_error
            why = f"raises {name}, which is caught, but may occur only in this proof"
            self.dialogue.refuse(f"{why}; test with if instead", place)

        # With n = 1 a loop over the others has no round, and so raises nothing.
        if self.dialogue.is_in_loop:
            self.dialogue.refuse(
                "a handler leaves a loop over processes by an exception; write self.broadcast"
            )

    def result(self) -> dict[str, Any]:
        """Returns what the step has done, once its handler has returned."""
        self._check_caught_exceptions()

        writes = list(self.timers.items())
        seen = dict(self.machine.shared)
        for name, content in self.attributes.items():
            if content is UNSET and self.machine.is_durable(name):
                why = f"deletes self.{name}, which is durable; set it to None"
                self.dialogue.refuse(why, self.places[name])
            datum = self.machine.patterns.datum(content, f"self.{name}", self.places[name], seen)
            if datum != self.given.get(name):
                writes.append((self.machine.index_of[name], datum))

        # All durable attributes of a step are stored together, so there are no partial writes.
        return {
            "writes": writes,
            "partial_writes": [],
            "sends": self.sends,
            "decisions": self.decisions,
            "votes": [],
        }


def _step(process: object) -> _Step:
    step: _Step = object.__getattribute__(process, "_quorate")
    return step


def _is_plain_name(name: object) -> bool:
    """Returns true if a name of a timer is equal to another only if their patterns are."""
    if type(name) is tuple:
        return all(map(_is_plain_name, name))
    is_plain_enum = isinstance(name, enum.Enum) and not isinstance(name, int | str)
    return type(name) in (str, int, type(None)) or is_plain_enum


def _check_duration(ms: Any) -> None:
    """Fails as a run would if a duration is invalid. Durations have no other effect here."""
    if type(ms) is Number:
        if ms.may_be_negative() or ms.largest() > TIMER_MS_MAX:
            dialogue().refuse(
                "sets a timer, and this proof cannot show that it never runs for less than 0 ms or "
                "more than a day; only add and multiply small numbers, as in 60 * (self.me + 1)"
            )
    elif not 0 <= ms <= TIMER_MS_MAX:
        raise ValueError(f"a timer runs between 0 ms and a day, not {ms} ms")


class _Anonymous(Protocol):
    """Replaces the methods of `Protocol`. It comes after the user's classes, which may wrap it."""

    __slots__ = ()

    @given
    def me(self) -> Any:
        return Number.of_process(ME)

    @given
    def n(self) -> Any:
        return Number({"n": 1})

    @given
    def f(self) -> Any:
        return Number({"f": 1})

    @given
    def others(self) -> Any:
        frame: Any = sys._getframe(1)
        while frame.f_code.co_filename == __file__:
            frame = frame.f_back
        return _step(self).each("Others", frame)

    def send(self, to: object, message: object) -> None:
        step = _step(self)
        audiences = {SENDER: "Sender", ME: "Itself", EACH: step.audience_of_each}
        if step.audience_of_each:
            audiences = {EACH: step.audience_of_each}

        for name, audience in audiences.items():
            if type(to) is Number and to.is_only(name) and audience:
                step.sends.append((audience, step.machine.patterns.datum(message, "a message")))
                return
        step.dialogue.refuse("sends to a certain process; reply to the sender, or broadcast")

    def broadcast(self, message: object) -> None:
        step = _step(self)
        step.dialogue.check_outside_loop()
        step.sends.append(("All", step.machine.patterns.datum(message, "a message")))

    def now(self) -> NoReturn:
        dialogue().refuse("reads its clock, which this proof does not have")

    def set_timer(self, name: object, ms: object = None, *, at: object = None) -> None:
        if at is not None:
            dialogue().refuse("sets a timer to a deadline, and this proof has no clocks")
        _check_duration(timer_ms(ms))
        _step(self).set_timer(name, True)

    def set_timer_between(self, name: object, min_ms: object, max_ms: object) -> None:
        if not (isinstance(min_ms, int) and isinstance(max_ms, int)):
            raise ValueError("a timer runs for whole ms")
        for ms in min_ms, max_ms, max_ms - min_ms:
            _check_duration(ms)
        _step(self).set_timer(name, True)

    def cancel_timer(self, name: object) -> None:
        _step(self).set_timer(name, False)

    def ballot_above(self, ballot: Ballot) -> Ballot:
        step = _step(self)
        step.dialogue.check_outside_loop()
        if not isinstance(ballot, Ballot):
            step.dialogue.refuse("gives ballot_above no q.Ballot; the smallest is q.Ballot()")
        return ballot_of(step.dialogue.ask({"BallotAbove": number_of(ballot)}))

    def choose(self, options: Iterable[Any]) -> Any:
        listed = list(itertools.islice(options, 1001))
        if not listed:
            raise ValueError("there is no option to choose")
        if len(listed) > 1000:
            dialogue().refuse("chooses among over 1,000 options; for a delay use set_timer_between")
        return listed[dialogue().choose(len(listed))]

    any_of = choose

    def decide(self, value: object) -> None:
        step = _step(self)
        step.dialogue.check_outside_loop()
        decided = as_value(value)
        if decided is None or decided >= step.machine.values:
            step.dialogue.fail(f"{decided} is decided, which cannot be proposed")
        step.decisions.append(int(decided))


def _lazy_subclass(cls: type, names: Iterable[str]) -> type:
    """Returns the subclass whose instances keep these attributes in their step."""
    names = frozenset(names)

    def get(process: object, name: str) -> Any:
        if name == "__dict__":
            dialogue().refuse("uses vars(self) or a cached_property; use plain attributes")
        content = _step(process).read(name) if name in names else UNSET
        return object.__getattribute__(process, name) if content is UNSET else content

    def assign(process: object, name: str, content: object) -> None:
        if name in names:
            _step(process).write(name, content)
        elif isinstance(getattr(cls, name, None), property):
            object.__setattr__(process, name, content)
        else:
            dialogue().refuse(f"sets self.{name} in a way that cannot be followed; assign it")

    def delete(process: object, name: str) -> None:
        if name not in names or _step(process).read(name) is UNSET:
            raise AttributeError(name)
        _step(process).write(name, UNSET)

    members = {"__getattribute__": get, "__setattr__": assign, "__delattr__": delete}
    return type(cls.__name__, (cls, _Anonymous), {**members, "__slots__": ()})


class Machine:
    """The handlers of one anonymous process. `anonymous.rs` calls the public methods."""

    def __init__(self, design: Design, values: int, settings: dict[str, Any]) -> None:
        self._design = design
        self.is_own = design.inspection.is_own
        self.values = values
        constants = {id(design.constants[name]): value for name, value in settings.items()}
        self.group = types.SimpleNamespace(constants=constants)
        self.patterns = Patterns()
        #: The loops over processes that are known to do nothing but send.
        self.plain_loops: set[Place] = set()

        #: The objects that the state must not hold, because a copy would hide that they are shared.
        self.shared: Seen = {}
        for address, (thing, use) in design.inspection.shared.items():
            self.shared[address] = thing, f"all processes share, as {use.name}; make a new one"

        #: Whether the user's code has a `try` or a `with`. Only then is a step traced for them.
        self._may_catch = any(
            instruction.opname in _CATCHING
            for function in design.inspection.functions
            for instruction, _ in instructions(function.__code__)
        )

        # Freezing may refuse a first value, for which it needs a dialogue.
        Dialogue([])
        self.unset = self.patterns.datum(UNSET, "nothing")
        #: Each variable as `machine.rs` has it, and the index of each attribute among those.
        self.declared: list[dict[str, Any]] = []
        self.index_of: dict[str, int] = {}
        #: The pattern of the name of each timer, by its index.
        self._timers: dict[int, int] = {}

        first_values = design.members.first_values
        for name in design.variables:
            if isinstance(getattr(design.cls, name, None), property | Constant):
                continue
            kind, first = "Volatile", self.unset
            if name in first_values:
                kind, first = "Durable", self.patterns.datum(first_values[name], f"self.{name}")
            self.index_of[name] = len(self.declared)
            self.declared.append({"name": name, "kind": kind, "initial": first["pattern"]})

        self._class = _lazy_subclass(design.cls, self.index_of)
        namespaces = [function.__globals__ for function in design.inspection.functions]
        by_address = {id(namespace): namespace for namespace in namespaces}
        self._modules = list(by_address.values())

    def is_durable(self, name: str) -> bool:
        """Returns true if an attribute survives a crash."""
        return name in self._design.members.first_values

    def timer_variable(self, pattern: int) -> int:
        """Returns the index of the timer whose name has this pattern."""
        for index, known in self._timers.items():
            if known == pattern:
                return index

        name = f"timer {self.patterns.text(pattern, [])}"
        self._timers[len(self.declared)] = pattern
        self.declared.append({"name": name, "kind": "Timer", "initial": self.unset["pattern"]})
        return len(self.declared) - 1

    def variables(self, _: str) -> str:
        """Returns the variables that are known so far."""
        return json.dumps(self.declared)

    def describe(self, request: str) -> str:
        """Returns the text of a pattern, with the given names for its ballots."""
        return self.patterns.text(*json.loads(request))

    def run(self, request: str) -> str:
        """Runs the handler of an event with the given answers, and returns its reply."""
        event, answers = json.loads(request)
        step = _Step(self, answers, event == "Boot")
        process: Any = object.__new__(self._class)
        object.__setattr__(process, "_quorate", step)

        reply: dict[str, Any] = {}
        try:
            with hiding_numbers(), self._with_stand_ins(step):
                self._call_handler(process, event)
            if object.__getattribute__(process, "__dict__"):
                step.dialogue.refuse("a handler sets an attribute past its class; assign it")
            reply = {"Done": step.result()}
        except Interrupted:
            pass
        except (Cancelled, KeyboardInterrupt):
            raise
        except ProtocolError as error:
            reply = {"Refuses": str(error).partition("\n")[0].rstrip(".")}
        except BaseException as error:
            reply = {"Fails": self._describe_failure(error)}

        # The handler may have caught the interruption, and what it has done since then is void.
        self._design.inspection.check_shared("a handler")
        return json.dumps(step.dialogue.interruption or reply)

    def _call_handler(self, process: object, event: object) -> None:
        # A handler is looked up in the class, because an attribute may have its name.
        cls: Any = self._class
        members = self._design.members
        match event:
            case "Boot":
                for name, content in members.defaults:
                    setattr(process, name, content)
                cls.__init__(process)
                cls.start(process)
            case {"Input": value}:
                cls.on_input(process, *[Value(value)][: members.takes_value])
            case {"Timer": index}:
                timer = {"pattern": self._timers[index], "ballots": [], "voters": []}
                cls.on_timer(process, self.patterns.data(timer))
            case {"Message": message}:
                cls.on_message(process, Number.of_process(SENDER), self.patterns.data(message))

    @contextlib.contextmanager
    def _with_stand_ins(self, step: _Step) -> Iterator[None]:
        """Replaces `set`, `len` and `range` in the user's modules, for the time of one handler.

        Code that reaches the real ones is refused as soon as it gives them a stand-in.
        """

        def numbers(*bounds: Any) -> Any:
            if len(bounds) == 1 and type(bounds[0]) is Number and bounds[0].is_only("n"):
                return step.each("All", sys._getframe(1))
            return builtins.range(*bounds)

        replaced = []
        for module in self._modules:
            for name, stand_in in ("set", Voters), ("len", length), ("range", numbers):
                if name not in module:
                    module[name] = stand_in
                    replaced.append((module, name))

        profiler, tracer = sys.getprofile(), sys.gettrace()
        try:
            if self._may_catch:
                sys.settrace(step.watch_exceptions)
            yield
        finally:
            sys.settrace(tracer)
            sys.setprofile(profiler)
            for module, name in replaced:
                del module[name]

    def _describe_failure(self, error: BaseException) -> str:
        """Returns the type of an exception and its line. Its text may need a stand-in's value."""
        frames = traceback.extract_tb(error.__traceback__)
        own = [frame for frame in frames if self.is_own(frame.filename)]
        return type(error).__name__ + (f" in line {own[-1].lineno}" if own else "")
