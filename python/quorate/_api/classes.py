"""The base classes that users extend: `Rounds`, `Protocol` and `Service`.

A method such as `self.send` does not act at once. It records an *effect*, and the engines (the
checker and the simulator, written in Rust) apply the effects after the handler has returned.
`step.py` has the terms.
"""

from __future__ import annotations

import collections
import dataclasses
import types
from collections.abc import Callable, Iterable, Mapping, Sequence, ValuesView
from typing import TYPE_CHECKING, Any, ClassVar, TypeVar, overload

from quorate._api.ballots import Ballot
from quorate._api.instants import (
    TIMER_MS_MAX,
    Duration,
    Instant,
)
from quorate._api.logs import Entries
from quorate._api.problems import PROBLEMS, as_value
from quorate._api.remote_calls import WAITING
from quorate._api.step import READS_INBOX, READS_ME, READS_P0, READS_VALUES, SENDERS_WITH_BITS, Step
from quorate._api.values import Process, Signed, Value, signed
from quorate._errors import ProtocolError
from quorate._source.attribute_lines import line_of_attribute, note_statement

T = TypeVar("T")


#: The class attributes that describe a protocol, and may be lists.
DECLARATIONS = ("promises", "watch", "assumes")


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
        note_statement(cls)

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

    @overload
    def apply(self, slot: Entries) -> None: ...

    @overload
    def apply(self, slot: int, command: tuple[int, int, int] | None) -> None: ...

    def apply(self, slot: int | Entries, command: Any = ...) -> None:
        """Applies a slot of a replicated log, counted from 1, or each entry of a slice of a `Log`.

        `command` is `(client, number, value)` for the `number`-th input of the process `client`,
        or `None` for an empty slot. A slice has its own commands, as in
        `self.apply(self.log[self.commit_index : index])`.
        """
        if command is ...:
            if type(slot) is not Entries:
                raise TypeError("apply takes a slot and its command, or a slice of a q.Log")
            for index, (_, stored) in enumerate(slot, slot.prev_index + 1):
                Protocol.apply(self, index, stored)
            return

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
        return name in step.group.guarantees[step.me]

    @given
    def caller(self) -> Process:
        """The process whose call is being served."""
        step = self._quorate
        if not (step.tasks and step.tasks.origin):
            step.refuse("self.caller is known only in a method that another process has called.")
        return step.process(step.tasks.origin.caller)


def _count(number: Any, bits: int) -> int:
    """Returns a plain `int` that the engines can store in `bits` bits, or raises `ValueError`."""
    if not isinstance(number, int) or not 0 <= number < 2**bits:
        raise ValueError(f"{number!r} is not a number between 0 and {2**bits - 1}")
    return int(number)
