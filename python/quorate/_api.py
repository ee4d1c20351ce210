"""The base classes that users extend: `Rounds`, `Protocol` and `Service`.

A method such as `self.send` does not act at once. It records an *effect*, and the engines (the
checker and the simulator, written in Rust) apply the effects after the handler has returned.

Terms:

- A *step* is one execution of a handler. Its `Step` collects all that it reads and causes.
- The *group* is the n processes of the checked class. A *role* adds processes of another class,
  such as clients, which are numbered from n on.
- To *freeze* an object is to copy it into an immutable tree that the engines can compare and
  hash. To *thaw* a tree is to build new Python objects from it.
- A *draw* is a result that an engine decides: a random choice, a coin, a new ballot, or a
  reading of the clock.
- A step's *reads* say whether it has looked at `self.me`, and at which parts of its inbox. The
  engines reuse its result for every call that differs only in what was not read. So a missing
  read would be unsound, whereas a needless one only costs time.
- To *refuse* a class is to raise `ProtocolError`, because a verdict on it could be false.
"""

from __future__ import annotations

import collections
import dataclasses
import dis
import math
import os
import sys
import types
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence, ValuesView
from fractions import Fraction
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, TypeVar

from . import _core
from ._ballots import Ballot, ballot_with_key
from ._counts import Oracle
from ._errors import Place, ProtocolError, caller
from ._instants import (
    TIMER_MS_MAX,
    Duration,
    Instant,
    as_data,
    reading_of,
    suspend,
    timer_deadline,
    timer_ms,
)
from ._objects import Unfreezable
from ._problems import PROBLEMS, as_value
from ._values import Process, Signed, Value, signed

T = TypeVar("T")

# The bits of `Step.reads`, as in `steps.rs`. The bits of p1, p2, ... follow that of p0.
READS_ME = 1
# The messages of the inbox, without their senders.
READS_VALUES = 2
READS_INBOX = 4
READS_P0 = 8

#: The number of senders that have a bit of their own in `Step.reads`.
SENDERS_WITH_BITS = 60

#: The most readings of the clock in one handler, as in the search with clocks.
READINGS_MAX = 32

#: The handlers that are steps of a `Protocol`, and so can read its clock.
_TIMED_HANDLERS = ("start", "on_input", "on_message", "on_timer", "action")

#: After this many choices in one step, the guesses vary, so that rejection sampling ends.
EQUAL_GUESSES_MAX = 300

#: The class attributes that describe a protocol, and may be lists.
DECLARATIONS = ("promises", "watch", "assumes")

#: The attribute in which a process keeps what each of its handlers waits for.
WAITING = "(waiting)"

#: The number of distinct messages that are kept, to be compared with their annotated type.
SENT_MAX = 200_000


@dataclasses.dataclass(eq=False)
class Group:
    """What all steps of a class in one group have in common."""

    #: The class of each process. Those in roles come last.
    classes: list[Any]
    #: The value of each parameter and role, by the address of its declaration.
    constants: dict[int, Any]
    codec: _core.Codec
    problem: str
    in_rounds: bool
    is_signed: bool
    n: int
    f: int
    #: The number of values that can be proposed.
    values: int
    #: If there is one, the counts of a `ThresholdRounds` are unknowns.
    oracle: Oracle | None
    #: The number of the last round, once it is known.
    _last: int | None
    #: Whether links may repeat a message, and whether processes may restart.
    has_duplicates: bool = False
    has_restarts: bool = False
    #: Whether a retry may keep the number of its call: on links that repeat, under asynchrony.
    merges_retries: bool = False
    #: Whether timers keep to their durations in every run: under synchrony, and with clocks.
    is_synchronous: bool = False
    #: The number of requests of each process, if unfinished ones are made again after a restart.
    repeatable_requests: int = 0
    #: Whether a replayed process gets more than one request.
    has_many_requests: bool = False
    #: Whether the class declares clocks or reads its clock, so that there may be instants.
    has_clocks: bool = False

    def __post_init__(self) -> None:
        self.processes = [Process(number) for number in range(len(self.classes))]
        #: The messages that were sent to each class.
        self._sent: dict[type, set[_core.Frozen]] = {cls: set() for cls in self.classes}

    @property
    def last(self) -> int:
        """The number of the last round. It is not known yet while `rounds()` runs."""
        if self._last is None:
            raise ProtocolError("rounds() cannot use self.last.", caller())
        return self._last

    def process(self, attributes: dict[str, Any], step: Step, cls: Any = None) -> Any:
        """Returns a new instance of `cls`, or else of the class of the step's process."""
        process: Any = object.__new__(cls or self.classes[step.me])
        object.__setattr__(process, "__dict__", attributes)
        object.__setattr__(process, "_quorate", step)
        return process

    def blank(self, step: Step) -> Any:
        """Returns an instance that has not started, and has only what `__init__` gives it."""
        process = self.process({}, step)
        process.__init__()
        return process

    def note_sent(self, message: _core.Frozen, to: int) -> None:
        """Keeps a message, so that `Driver.audit` can check that a traitor could send it too."""
        sent = self._sent[self.classes[to]]
        if len(sent) < SENT_MAX:
            sent.add(message)


#: The numbers of messages, outputs, readings of the clock and timers before a timer in its step. A
#: process may pause there, which matters only with clocks. Without those, the tuple is empty.
TimerStart = tuple[int, ...]


class Step:
    """One execution of a handler: what it reads, draws and causes."""

    #: Its draws up to the one at which it was suspended, if it was (`_instants.py`).
    suspended: list[tuple[str, int, int]] | None = None
    #: How often it has needed a draw that it does not have.
    suspensions = 0
    #: The first line that has got the text of a symbolic instant, and may do more than report it.
    shown_instant: Place | None = None
    #: Whether it is evaluating the condition of a `q.until`.
    is_in_condition = False
    #: How many timers it has started, in a model with clocks.
    timer_starts = 0

    def __init__(
        self,
        group: Group,
        handler: str,
        me: int,
        choices: Sequence[int],
        answers: Sequence[Any] = (),
    ) -> None:
        self.group = group
        self.handler = handler
        self.me = me
        #: The results that the engine prescribes for the first draws.
        self.choices = choices
        #: Each comparison of instants that the search has decided, with its result.
        self.answers = answers
        # With roles, the name of a process selects its class, so every step depends on the name.
        self.reads = READS_ME if len(group.classes) > group.n else 0

        #: The `Draw` of `steps.rs` for each choice and each new ballot.
        self.draws: list[tuple[str, int, int]] = []
        #: The bits of the attributes that it has read and set, if the class notes those.
        self.variables_read = self.variables_set = 0
        #: The `TableUse` of `_tables.py`, once it has used a table.
        self.table_use: Any = None
        #: Each effect is its name and its operands, such as `("send", to, message)`.
        self.effects: list[tuple[Any, ...]] = []
        #: The points of the code that it has run, as the bits of `_coverage.py`.
        self.points = 0

        #: The lists that `self.others` has returned. The driver checks that none was changed.
        self.lists_of_others: list[list[Process]] = []
        #: The refusal that was raised, if any. The driver raises it again after the handler.
        self.refusal: ProtocolError | None = None
        #: The `Tasks` of `_tasks.py` if handlers may wait, or the `Live` of `_live.py` in a replay.
        self.tasks: Any = None
        #: In a replay, the receiver and the number of each call that it has sent.
        self.new_calls: list[tuple[Any, Any]] = []
        #: In a run on plain objects, the coroutines of the process by the names of their tasks.
        self.coroutines: Any = None

    def refuse(
        self, message: str, place: Place | None = None, kind: type[ProtocolError] = ProtocolError
    ) -> NoReturn:
        """Refuses the protocol, even if the handler catches the exception."""
        self.refusal = kind(message, place or caller())
        raise self.refusal

    def freeze(self, what: str, thing: Any, place: Place | None = None) -> _core.Frozen:
        """Freezes `thing`, or refuses it. `what` names it in the error, as "message" does."""
        try:
            if self.group.has_clocks:
                return as_data(self.group.codec.freeze, thing)
            return self.group.codec.freeze(thing)
        except Unfreezable as error:
            if error.is_time:
                self.tasks.need_numbers()
            self.refuse(
                f"This {what} holds {error.what}, which is not plain data. {error.advice}", place
            )
        except _core.TooDeep:
            self.refuse(f"This {what} contains itself, or is nested without end.", place)

    def read_size(self, name: str) -> Group:
        """Returns the group, unless a proof for all sizes runs the handler: that has no size."""
        if self.group.oracle:
            self.refuse(f"In ThresholdRounds, a handler cannot use {name}. Use counts.")
        return self.group

    def message(self, message: Any, place: Place | None = None, to: int = 0) -> _core.Frozen:
        """Freezes a message for the process `to`, and notes that it was sent."""
        frozen = self.freeze("message", message, place)
        self.group.note_sent(frozen, to)
        return frozen

    def process(self, process: Any) -> Process:
        """Returns the `Process` with a number, or raises `ValueError` if there is none."""
        count = len(self.read_size("a process").processes)
        if not isinstance(process, int) or not 0 <= process < count:
            raise ValueError(f"{process!r} is not a process: the processes are p0 to p{count - 1}")
        return self.group.processes[process]

    def draw(self, method: str, operand: int, guess: int) -> int:
        """Returns the result of the next draw: the prescribed one, or else `guess`.

        A handler cannot stop to ask the engine. So it goes on with a guess, which is recorded. If
        the engine then draws another result, it runs the handler again with that one prescribed.
        """
        index = len(self.draws)
        result = self.choices[index] if index < len(self.choices) else guess
        self.draws.append((method, operand, result))
        return result

    def guess(self, options: int) -> int:
        """Returns an index below `options`: 0 at first, and each in turn after many draws."""
        return max(0, len(self.draws) - EQUAL_GUESSES_MAX) % options

    def new_ballot(self, method: str, above: Any, owner: int) -> Ballot:
        """Draws a ballot that is larger than `above`. `owner` is a process plus 1, or else 0."""
        if not isinstance(above, Ballot):
            self.refuse(f"{method} takes a q.Ballot, not {above!r}. The smallest is q.Ballot().")

        # A key has the owner in its low 16 bits, and the round above those.
        key = above._quorate_key
        next_round = (key >> 16) + 1
        return ballot_with_key(self.draw(method, key, (next_round << 16) | owner))

    def read_clock(self) -> Instant:
        """Returns the next reading that the engine prescribes, or else suspends the handler."""
        if self.handler not in _TIMED_HANDLERS:
            self.refuse(
                f"{self.handler} cannot read a clock, because it is not evaluated while time "
                "passes. Keep a flag, and clear it with self.set_timer(name, at=deadline)."
            )
        if self.is_in_condition:
            self.refuse(
                "A condition cannot read the clock, because nothing would wake it. Write "
                "await q.sleep(until=deadline), or q.timeout(q.until(...), at=deadline)."
            )
        if self.tasks is not None:
            self.tasks.require_engine_clock()
        if not self.group.has_clocks:
            self.refuse("This reads the clock. Write clocks = q.Clocks() in the checked class.")
        if sum(method.startswith("now ") for method, _, _ in self.draws) >= READINGS_MAX:
            self.refuse(
                "One step reads the clock without end. No time passes in a step unless its "
                "process pauses, so wait with a timer or with await q.sleep(until=deadline)."
            )

        # The engines apply the effects after all draws, so they cannot see which came first.
        sends = [effect for effect in self.effects if effect[0] in ("send", "broadcast")]
        if sends:
            self.reads |= READS_ME
        is_after_send = any(
            send[1] != self.me if send[0] == "send" else self.group.n > 1 or self.me > 0
            for send in sends
        )
        is_after_output = any(effect[0] == "output" for effect in self.effects)

        file, line = caller() or ("", 0)
        method = f"now {os.path.basename(file)}"
        operand = line << 2 | is_after_output << 1 | is_after_send
        if len(self.draws) >= len(self.choices):
            return reading_of(suspend(self, (method, operand, 0)) << 1 | 1)
        return reading_of(self.draw(method, operand, 0))

    def timer_start(self) -> TimerStart:
        """Returns where in this step a timer starts that is set now."""
        if not self.group.has_clocks:
            return ()

        kinds = [effect[0] for effect in self.effects]
        sends = kinds.count("send") + self.group.n * kinds.count("broadcast")
        readings = sum(method.startswith("now ") for method, _, _ in self.draws)
        self.timer_starts += 1
        return sends, kinds.count("output"), readings, self.timer_starts

    def add_timer(self, name: Any, ms: Any, at: Any, start: TimerStart) -> None:
        """Sets a timer for the instant `at`, or if that is `None`, for the duration `ms`."""
        if at is not None:
            deadline = timer_deadline(at)
            if isinstance(deadline, Instant):
                self.effects.append(("set_timer_at", self.timer_name(name), deadline, *start))
            elif deadline == math.inf:
                self.effects.append(("cancel_timer", self.timer_name(name)))
            else:
                self.effects.append(("set_timer", self.timer_name(name), 0, *start))
            return

        number = timer_ms(ms)
        if not 0 <= number <= TIMER_MS_MAX:
            raise ValueError(f"a timer runs between 0 ms and a day, not {number} ms")
        self.effects.append(("set_timer", self.timer_name(name), round(number * 1000), *start))

    def timer_name(self, name: Any) -> _core.Frozen:
        """Freezes the name of a timer, or refuses it."""
        frozen = self.freeze("name", with_ints(name))
        if self.group.has_clocks and frozen.has_instants():
            self.refuse("The name of a timer cannot hold an instant. Keep that in an attribute.")
        return frozen

    def pick(self, method: str, options: Iterable[T]) -> T:
        """Draws one of the options. Raises `ValueError` if there is none."""
        # The engines record the index of the result, which must mean the same in every run. So
        # a set is sorted, by the frozen form of its members because they may have no `<`.
        if isinstance(options, set | frozenset):
            if self.group.has_clocks and self.freeze("option", options).has_instants():
                self.refuse("A set of instants has no fixed order. Write sorted(...) around it.")
            options = sorted(
                set(options), key=lambda option: self.freeze("option", option).with_plain_ints()
            )

        # A step is made once for each option, so copying a long range would take quadratic time.
        listed: Sequence[Any] = options if isinstance(options, range) else list(options)
        if not listed:
            raise ValueError("there is no option to choose")
        option: T = listed[self.draw(method, len(listed), self.guess(len(listed)))]
        return option

    def output(self, method: str, output: Any) -> None:
        """Records an output, such as a decision. `method` must be that of the class's problem."""
        group = self.group
        expected = PROBLEMS[group.problem].output
        if method != expected:
            self.refuse(f"The problem is {group.problem}. Call self.{expected}, or set problem.")

        effect = ("output", self.freeze("output", output))
        # The monitors of a named problem would compare the variables, and not the times.
        if group.has_clocks and group.problem != "unspecified" and effect[1].has_instants():
            self.refuse(
                f"The problem {group.problem} cannot judge an instant. Leave it out, or write "
                "problem = None and state the requirement by a predicate."
            )
        if not group.in_rounds:
            self.effects.append(effect)
            return

        # In rounds, the engines take at most one output, as the result of `receive`. A second,
        # different one must not be dropped, so it is reported as a bug of the protocol.
        if self.handler != "receive":
            self.refuse(f"A process cannot {method} in {self.handler}. Do that in receive.")
        if not self.effects:
            self.effects.append(effect)
        elif self.effects != [effect]:
            raise RuntimeError(
                f"self.{method} was called twice in one round, with different values"
            )


class Inbox(collections.UserDict[Process, Any]):
    """The messages of one round: a dictionary from sender to message, in order of sender.

    A sender that has crashed or is silent is missing. The engines note which parts are read, and
    do not call the handler again for an inbox that differs only elsewhere.
    """

    def __init__(self, messages: Any = (), step: Step | None = None) -> None:
        self._messages: dict[Any, Any] = dict(messages)
        self._step = step

    def _read(self, bits: int) -> dict[Any, Any]:
        """Notes in the step which parts are read, and returns the messages."""
        if self._step is not None:
            self._step.reads |= bits
        return self._messages

    def _read_from(self, sender: Any) -> dict[Any, Any]:
        """Notes that one sender is looked up. If it has no bit, the whole inbox counts as read."""
        has_bit = isinstance(sender, int) and 0 <= sender < SENDERS_WITH_BITS
        return self._read(READS_P0 << sender if has_bit else READS_INBOX)

    @property
    def data(self) -> dict[Any, Any]:
        """All messages. Every method that is inherited from `UserDict` goes through this."""
        return self._read(READS_INBOX)

    @data.setter
    def data(self, messages: dict[Any, Any]) -> None:
        self._read(READS_INBOX)
        self._messages = messages

    def __len__(self) -> int:
        return len(self._read(READS_VALUES))

    def __contains__(self, sender: object) -> bool:
        return sender in self._read_from(sender)

    def __getitem__(self, sender: int) -> Any:
        return self._read_from(sender)[sender]

    def get(self, sender: Any, default: Any = None) -> Any:
        return self._read_from(sender).get(sender, default)

    def values(self) -> ValuesView[Any]:
        return self._read(READS_VALUES).values()

    def items(self) -> Any:
        return self.data.items()

    def keys(self) -> Any:
        return self.data.keys()

    def copy(self) -> Any:
        return dict(self.data)

    def __copy__(self) -> Any:
        return dict(self.data)

    def __reduce__(self) -> Any:
        return dict, (self.data,)


class Durable:
    """The marker that `durable` leaves in a class. `first` is the value before any write."""

    def __init__(self, first: Any) -> None:
        self.first = first


def durable(first: Any) -> Any:
    """Declares an attribute of a `Protocol` that survives a crash, with its first value.

    Write it in the body of the class, as in `promised = q.durable(0)`, and then use `self.promised`
    like any attribute. Its changes in one step are stored together, before any message of that step
    leaves. A first value that is not plain data raises `ProtocolError` when the class is checked.
    """
    return Durable(first)


class _Given(property):
    """A property that the engine provides, such as `self.n`. Assigning it refuses the class."""

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name

    def __set__(self, process: Any, value: Any) -> None:
        process._quorate.refuse(f"self.{self.name} is provided by Quorate. Use another name.")


if TYPE_CHECKING:
    given = property
else:
    given = _Given


def _mutable_part(thing: Any) -> Any:
    """Returns a container within a class attribute that a handler could change, or `None`."""
    if isinstance(thing, tuple | frozenset):
        for member in thing:
            part = _mutable_part(member)
            if part is not None:
                return part
        return None

    if isinstance(thing, list | set | dict | collections.deque | bytearray):
        return thing
    is_record = dataclasses.is_dataclass(thing) and not isinstance(thing, type)
    if is_record and not thing.__dataclass_params__.frozen:
        return thing
    return None


#: The frame that has executed each class statement, as its code and its line.
_statements: weakref.WeakKeyDictionary[type, tuple[types.CodeType, int]]
_statements = weakref.WeakKeyDictionary()


def _note_statement(cls: type) -> None:
    """Remembers where a class is defined. Only `Base.__init_subclass__` may call it."""
    frame: Any = sys._getframe(2)
    # A metaclass, such as that of `abc.ABC`, runs between the statement and this call.
    while frame.f_code.co_name in ("__init_subclass__", "__new__") and frame.f_back:
        frame = frame.f_back
    _statements[cls] = frame.f_code, frame.f_lineno or 0


def code_around_class(cls: type) -> types.CodeType | None:
    """Returns the module or the function that has defined a protocol, if known."""
    return _statements[cls][0] if cls in _statements else None


def line_of_class(cls: type) -> Place | None:
    """Returns a line of the statement that defines a protocol, if known."""
    if cls not in _statements:
        return None
    outer, head = _statements[cls]
    return outer.co_filename, head


def line_of_attribute(cls: type, name: str) -> Place | None:
    """Returns the line that assigns a class attribute, or else that of its class, if known.

    It reads bytecode, so it also works for a class without a source file.
    """
    owner = next((base for base in cls.__mro__ if name in vars(base)), cls)
    if owner not in _statements:
        return None
    outer, class_line = _statements[owner]
    place = (outer.co_filename, class_line)

    # The body of a class is a constant of the code around it. If several classes have this name,
    # ours is the last that begins no later than its statement.
    body = None
    for code in outer.co_consts:
        if not isinstance(code, types.CodeType):
            continue
        if code.co_name == owner.__name__ and code.co_firstlineno <= class_line:
            body = code
    if body is None:
        return place

    # The last assignment is the one in effect.
    line_starts = dict(dis.findlinestarts(body))
    line = body.co_firstlineno
    for instruction in dis.get_instructions(body):
        line = line_starts.get(instruction.offset) or line
        if instruction.opname == "STORE_NAME" and instruction.argval == name:
            place = (body.co_filename, line)
    return place


class Base:
    """What `Rounds` and `Protocol` share. The attributes of an instance are its state."""

    __slots__ = ("__dict__", "_quorate")
    _quorate: Step

    #: The standard problem that the protocol solves. With `None`, the predicates of the class are
    #: its only requirements.
    problem: ClassVar[str | None] = "consensus"
    #: The faults that are tolerated: "none", "crash", "omission", "general-omission", "byzantine".
    faults: ClassVar[str] = "crash"
    #: The resilience bound, such as "n > 3f". If a check gives only one of n and f, this bound
    #: determines the other.
    bound: ClassVar[str] = "n > f"
    #: The requirements that are checked. The default depends on the problem.
    promises: ClassVar[Sequence[str] | None] = None
    #: The attributes that the predicates may read. If all of these attributes are durable, the
    #: predicates also see the processes that are down.
    watch: ClassVar[Sequence[str] | None] = None

    def __init_subclass__(cls, **options: Any) -> None:
        """Refuses a mutable class attribute, by which processes could bypass the network."""
        super().__init_subclass__(**options)
        _note_statement(cls)

        for name, value in vars(cls).items():
            if name in DECLARATIONS or name.startswith("__"):
                continue
            part = _mutable_part(value)
            if part is not None:
                written = repr(value) if len(repr(value)) < 30 else "..."
                raise ProtocolError(
                    f"{cls.__name__}.{name} is one {type(part).__name__} for all processes. Write "
                    f"self.{name} = {written} in start(), or make it a tuple if it never changes.",
                    line_of_attribute(cls, name),
                )

    @given
    def me(self) -> Process:
        """The name of this process."""
        step = self._quorate
        step.reads |= READS_ME
        return step.read_size("the name of a process").processes[step.me]

    @given
    def n(self) -> int:
        """The number of processes."""
        return self._quorate.read_size("n as an int").n

    @given
    def f(self) -> int:
        """The number of faulty processes to tolerate."""
        return self._quorate.read_size("f as an int").f

    @given
    def others(self) -> list[Process]:
        """The n processes without this one, in order. Copy the list before you change it."""
        me = self.me
        step = self._quorate
        others = [process for process in step.group.processes[: step.group.n] if process != me]
        step.lists_of_others.append(others)
        return others

    def decide(self, value: Any) -> None:
        """Decides a value, which is an `int` from 0 on, or `None` for no value.

        For interactive consistency it is a list with one value for each process, and for lattice
        agreement a set of values. Anything else raises `TypeError` or `ValueError`, which violates
        the requirement `no-exception`. In `Rounds`, only `receive` may decide.
        """
        step = self._quorate
        step.output("decide", PROBLEMS[step.group.problem].decision(value, step.group.n))

    def output(self, value: Any) -> None:
        """Appends `(self.me, value)` to the `outputs` that predicates see, if `problem` is None."""
        Base.decide(self, value)

    def follow(self, leader: int) -> None:
        """Names the leader that this process now follows, in leader election."""
        self._quorate.output("follow", self._quorate.process(leader))

    def sign(self, body: T) -> Signed[T]:
        """Signs `body`. The result has that `body`, and the `signers` `(self.me,)`."""
        return Base.countersign(self, signed(body, ()))

    def countersign(self, chain: Signed[T]) -> Signed[T]:
        """Returns `chain` with this process's signature appended."""
        step = self._quorate
        # Signatures are modelled only if the class mentions these methods. If it has reached them
        # in another way, traitors would be given no chains, and attacks would be missed.
        if not step.group.is_signed:
            step.refuse("Call self.sign or self.countersign by name, in a method of the class.")
        return signed(chain.body, (*chain.signers, self.me))


class Rounds(Base):
    """A protocol in synchronous rounds. A subclass defines these methods:

    - `rounds(self)` returns the number of rounds.
    - `start(self, value)` sets the attributes. `value` is `None` at a lieutenant.
    - `send(self, round)` returns the message for all processes, or `None` for silence. With the
      signature `send(self, round, to)` it is called for each receiver.
    - `receive(self, round, inbox)` changes attributes, and may call `self.decide`.

    Rounds count from 1. A traitor can send any value of the return type of `send`, or nothing. To
    try only some of those values, return them from `lies(self, round, to)`.
    """

    __slots__ = ()

    if TYPE_CHECKING:
        rounds: Callable[..., int]
        start: Callable[..., None]
        send: Callable[..., Any]
        receive: Callable[..., None]

    @given
    def last(self) -> int:
        """The number of the last round."""
        return self._quorate.group.last


class Protocol(Base):
    """A message-passing protocol. A subclass defines these handlers:

    - `start(self)` sets the attributes that are not `durable`, at every boot.
    - `on_input(self, value)` gets a proposal, or a value to multicast.
    - `on_message(self, sender, message)` gets a message. A traitor can send any value of the
      annotated type of `message`. To try only some of those, return them from `lies(self, to)`.
    - `on_timer(self, name)` gets a timer that has expired.

    Each handler and each action may be an `async def`. At an `await`, other steps may come, and
    the process may crash.

    A design can give its number of processes in its class statement, as in
    `class Writer(q.Protocol, n=2, f=1, restarts=True)`. Its processes are then named after the
    class, here writer0 and writer1.

    If there is an attribute `round`, the option `rounds` bounds it in a search. That option also
    bounds the round number of each `Ballot`, and `rounds="any"` proves the protocol for all
    ballots.

    The class attribute `clocks = q.Clocks(...)` bounds the drift, the pauses and the skew. Beside a
    `timing` other than "asynchronous", `delay = 500` says that a message takes at most 500 ms, in
    place of 10.
    """

    __slots__ = ()

    #: The timing that the protocol assumes: "asynchronous", "partial" or "synchronous".
    timing: ClassVar[str] = "asynchronous"
    #: The links that the protocol assumes: "strong", "reliable", "tcp" or "lossy". Lossy links may
    #: lose and duplicate messages. With "tcp", messages may be lost, but are neither duplicated nor
    #: reordered.
    links: ClassVar[str] = "reliable"
    #: Whether each link must deliver in order.
    fifo: ClassVar[bool] = False
    #: Whether a message to oneself travels like any other. Otherwise it is handled at once.
    queue_self_messages: ClassVar[bool] = False
    #: Whether some processes may never get their `on_input`. At least one process always does.
    optional_requests: ClassVar[bool] = False
    #: Whether `on_input` runs again after a restart if it, or a task that it spawned, was waiting.
    repeat_requests: ClassVar[bool] = False
    #: How often the check may cancel each `on_input` and each action, at any `await`.
    max_cancellations: ClassVar[int] = 0
    #: How many iterations of each `while` loop a search follows, in code that is replayed.
    max_iterations: ClassVar[int] = 3
    #: How many events may arrive at a replayed process while its event loop still has callbacks to
    #: run.
    max_overlaps: ClassVar[int] = 1
    #: The assumptions that the protocol is meant to rely on, and that a check therefore does not
    #: test: "immediate-self-messages", "all-requests", "random-choices", "no-duplicates", "fifo",
    #: "no-restarts", "no-pauses", "no-drift", "no-repeated-requests", "distinct-readings",
    #: "no-clock-jumps", "boot-together" and "no-failed-calls". It may also have "serializable" for
    #: a SQL database, and the guarantees of `quorate.services`: "definite-refusals" and
    #: "ordered-delivery".
    assumes: ClassVar[Sequence[str]] = ()
    #: The time after the last fault within which a random run must meet its liveness requirements.
    recovery_ms: ClassVar[int] = 1000
    #: A plain class whose methods are the operations. The problem is then their linearizability.
    sequential: ClassVar[type | None] = None

    if TYPE_CHECKING:
        # Each of these may be an `async def`.
        start: Callable[..., Any]
        on_input: Callable[..., Any]
        on_message: Callable[..., Any]
        on_timer: Callable[..., Any]
    else:

        def start(self) -> None:
            """Sets the attributes that are not durable."""

    #: The keywords of the class statement, and the name of the class that has given `n`.
    _quorate_size: ClassVar[Mapping[str, Any]] = types.MappingProxyType({})

    def __init_subclass__(
        cls, n: int | None = None, f: int | None = None, restarts: bool | None = None, **others: Any
    ) -> None:
        """Adds the keywords of the class statement to those that the class inherits."""
        super().__init_subclass__(**others)
        keywords = {"n": n, "f": f, "restarts": restarts}
        stated = {key: value for key, value in keywords.items() if value is not None}
        if not stated:
            return

        size: dict[str, Any] = {**cls._quorate_size, **stated}
        # Processes are named after the first class that gives n, so a variant keeps their names.
        if n is not None:
            size.setdefault("name", cls.__name__)
        cls._quorate_size = types.MappingProxyType(size)

    def suspended(self) -> list[str]:
        """Returns the names of the handlers that wait at an `await`, in alphabetical order."""
        tasks = self._quorate.tasks
        waits = tasks.waits if tasks else getattr(self, WAITING, ())
        # Further executions of one handler are called "on_input 2", "on_input 3" and so on.
        return sorted(name.partition(" ")[0] for name in waits)

    def send(self, to: int | Service, message: Any) -> None:
        """Sends a copy of `message`, as it is now, to the process `to`.

        A message is plain data: numbers, strings, containers, enums and dataclasses, as in
        `self.send(sender, ("ack", 3))`. Anything else raises `ProtocolError`. If there is no
        process `to`, it raises `ValueError`.
        """
        step = self._quorate
        receiver = step.process(to)
        step.effects.append(("send", receiver, step.message(message, to=receiver)))

    def broadcast(self, message: Any) -> None:
        """Sends a copy of `message` to the n processes, this one included. Roles get none."""
        self._quorate.effects.append(("broadcast", self._quorate.message(message)))

    def now(self) -> Instant:
        """Reads the clock of this process, which never runs backwards and survives a crash.

        Compare the result with other readings, as in `self.now() - self.renewed > 100`. A class
        that calls it is checked in a model with `Clocks`, in which each timer runs for its stated
        duration.
        """
        return self._quorate.read_clock()

    def set_timer(
        self, name: Any, ms: Duration | None = None, *, at: Instant | float | None = None
    ) -> None:
        """Starts or restarts a timer, so that `on_timer(name)` runs after `ms` milliseconds.

        `name` is any plain data, as in `self.set_timer("retry", ms=100)`. For comparison, a
        message takes at most 10 ms if `delay` is left out. Raises `ValueError` unless `ms` is
        between 0 and a day.

        With `at` in place of `ms`, the timer fires when the clock shows that instant, or at once if
        that instant has passed.
        """
        step = self._quorate
        if (ms is None) == (at is None):
            raise TypeError("set_timer takes either a duration ms or a deadline at")
        step.add_timer(name, ms, at, step.timer_start())

    def set_timer_between(self, name: Any, min_ms: int, max_ms: int) -> None:
        """Starts or restarts a timer, for a random number of milliseconds, both ends included.

        If durations do not matter in the model, a search does not try each duration separately.
        Raises `ValueError` unless both ends are whole numbers between 0 and a day, in order.
        """
        are_whole = isinstance(min_ms, int) and isinstance(max_ms, int)
        if not (are_whole and 0 <= min_ms <= max_ms <= TIMER_MS_MAX):
            raise ValueError(
                f"a timer runs for whole ms between 0 and a day, not {min_ms} to {max_ms}"
            )
        step = self._quorate
        operands = step.timer_name(name), int(min_ms), int(max_ms), *step.timer_start()
        step.effects.append(("set_timer_between", *operands))

    def cancel_timer(self, name: Any) -> None:
        """Stops a timer, if it is running."""
        step = self._quorate
        step.effects.append(("cancel_timer", step.timer_name(name)))

    def choose(self, options: Iterable[T]) -> T:
        """Returns one of the options at random, as in `self.choose([0, 1])`. A search tries all.

        Liveness is then proved with probability 1: a choice that is made again and again gives
        every result in the end. Raises `ValueError` if there is no option.
        """
        return self._quorate.pick("choose", options)

    def any_of(self, options: Iterable[T]) -> T:
        """Returns any of the options. Unlike `choose`, it may give the same one for ever."""
        return self._quorate.pick("any_of", options)

    def common_coin(self, toss: int) -> Value:
        """Returns 0 or 1 at random. All processes that pass the same `toss` get the same bit."""
        if not isinstance(toss, int) or not 0 <= toss < 2**63:
            raise ValueError(f"a toss is a number from 0 on, not {toss!r}")
        if self._quorate.handler == "action":
            self._quorate.refuse("An action cannot toss the common coin. Do that in a handler.")
        return Value(self._quorate.draw("common_coin", int(toss), self._quorate.guess(2)))

    def ballot_above(self, ballot: Ballot) -> Ballot:
        """Returns a ballot that is larger than `ballot`, and that no other process can get."""
        return self._quorate.new_ballot("ballot_above", ballot, self.me + 1)

    def epoch_above(self, ballot: Ballot) -> Ballot:
        """Returns a larger ballot that other processes can get too, as the next term of Raft."""
        return self._quorate.new_ballot("epoch_above", ballot, 0)

    def invoke(self, method: str, *arguments: Any) -> None:
        """Begins an operation of `sequential`, as in `self.invoke("write", 1)`.

        If an earlier operation of this process has had no response, it may still take effect later.
        Raises `ProtocolError` if `sequential` has no such method.
        """
        step = self._quorate
        if not isinstance(method, str) or not hasattr(step.group.classes[0].sequential, method):
            step.refuse(f"Set sequential to a class that has the method {method!r}.")
        step.output("invoke", (method, arguments))

    def respond(self, result: Any = None) -> None:
        """Ends the pending operation of this process with its result."""
        self._quorate.output("invoke", (result,))

    def fail(self) -> None:
        """Ends the pending operation of this process, and claims that it has had no effect."""
        self._quorate.output("invoke", ())

    def deliver(self, sender: int, value: int, number: int = 1) -> None:
        """Delivers the `number`-th message that `sender` has multicast, counted from 1."""
        step = self._quorate
        step.output("deliver", (step.process(sender), _count(number, 16), as_value(value)))

    def apply(self, slot: int, command: tuple[int, int, int] | None) -> None:
        """Applies a slot of a replicated log, counted from 1.

        `command` is `(client, number, value)` for the `number`-th input of the process `client`,
        or `None` for an empty slot.
        """
        step = self._quorate
        entry: tuple[Any, ...] = ()
        if command is not None:
            client, number, value = command
            entry = (step.process(client), _count(number, 32), as_value(value))
        step.output("apply", (_count(slot, 63), *entry))

    def suspect(self, process: int) -> None:
        """Suspects a process from now on, in failure detection."""
        self._quorate.output("suspect", (True, self._quorate.process(process)))

    def trust(self, process: int) -> None:
        """Trusts a process again, in failure detection."""
        self._quorate.output("suspect", (False, self._quorate.process(process)))


class Service(Protocol):
    """A process whose public methods others can call, as in `await self.store.get(key)`.

    A plain method is atomic. One that is an `async def` is atomic between its waits. The caller
    gets a copy of the result. If the method raises an exception whose class you have defined, the
    caller gets that exception. Any other exception is a bug of the service, and violates
    `no-exception`.
    """

    __slots__ = ()

    #: What a shipped service promises to every design, as a clause for the verdict, in which {}
    #: stands for the name of the role.
    _quorate_promise: ClassVar[str | None] = None
    #: The guarantees that a design can ask of this class with `assumes`. Each has its clause for
    #: the verdict, in which {} stands for the name of the role.
    _quorate_guarantees: ClassVar[Mapping[str, str]] = types.MappingProxyType({})

    def _guarantees(self, name: str) -> bool:
        """Returns true if the design, or this class, assumes one of `_quorate_guarantees`."""
        step = self._quorate
        return name in step.group.roles[step.me].guarantees  # type: ignore[attr-defined]

    @given
    def caller(self) -> Process:
        """The process whose call is being served."""
        step = self._quorate
        if not (step.tasks and step.tasks.origin):
            step.refuse("self.caller is known only in a method that another process has called.")
        return step.tasks.origin.caller  # type: ignore[no-any-return]


def with_ints(thing: Any) -> Any:
    """Turns whole floats and fractions into the equal `int`, also within tuples and lists.

    Python takes 1 and 1.0 for equal, so they must name one timer, but they freeze differently.
    """
    if type(thing) in (tuple, list):
        return type(thing)(map(with_ints, thing))
    if isinstance(thing, float | Fraction) and thing % 1 == 0:
        return int(thing)
    return thing


def _count(number: Any, bits: int) -> int:
    """Returns a plain `int` that the engines can store in `bits` bits, or raises `ValueError`."""
    if not isinstance(number, int) or not 0 <= number < 2**bits:
        raise ValueError(f"{number!r} is not a number between 0 and {2**bits - 1}")
    return int(number)
