"""One execution of a handler, which collects all that the handler reads, draws and causes.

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

import dataclasses
import math
import os
from collections.abc import Iterable, Sequence
from fractions import Fraction
from typing import Any, NoReturn, TypeVar

from quorate import _core
from quorate._api.ballots import Ballot, ballot_with_key
from quorate._api.counts import Oracle
from quorate._api.instants import (
    TIMER_MS_MAX,
    Instant,
    as_data,
    reading_of,
    suspend,
    timer_deadline,
    timer_ms,
)
from quorate._api.problems import PROBLEMS
from quorate._api.values import Process
from quorate._api.waits import Scheduler
from quorate._errors import ProtocolError, Unfreezable
from quorate._source.places import Place, caller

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
    #: The guarantees that are assumed of each process, if it is a shipped service.
    guarantees: Sequence[frozenset[str]] = ()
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
        self.sent: dict[type, set[_core.Frozen]] = {cls: set() for cls in self.classes}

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
        """Keeps a message, so that `Traitors.audit` can check that a traitor could send it too."""
        sent = self.sent[self.classes[to]]
        if len(sent) < SENT_MAX:
            sent.add(message)


#: The numbers of messages, outputs, readings of the clock and timers before a timer in its step. A
#: process may pause there, which matters only with clocks. Without those, the tuple is empty.
TimerStart = tuple[int, ...]


#: What an engine decides for a step: the method that asks, its operand, and the result.
Draw = tuple[str, int, int]

#: A comparison of instants that the search has decided, with its result (`instants.py`).
Answer = tuple[Any, ...]


class Step:
    """One execution of a handler: what it reads, draws and causes."""

    #: Its draws up to the one at which it was suspended, if it was (`instants.py`).
    suspended: list[Draw] | None = None
    #: How often it has needed a draw that it does not have.
    suspensions = 0
    #: The first line that has got the text of a symbolic instant, and may do more than report it.
    shown_instant: Place | None = None
    #: Whether it is evaluating the condition of a `q.until`.
    is_in_condition = False
    #: How many of its draws are readings of the clock.
    readings = 0
    #: How many timers it has started, in a model with clocks.
    timer_starts = 0

    def __init__(
        self,
        group: Group,
        handler: str,
        me: int,
        choices: Sequence[int],
        answers: Sequence[Answer] = (),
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
        self.draws: list[Draw] = []
        #: The bits of the attributes that it has read and set, if the class notes those.
        self.variables_read = self.variables_set = 0
        #: The `TableUse` of `_analysis/tables.py`, once it has used a table.
        self.table_use: Any = None
        #: Each effect is its name and its operands, such as `("send", to, message)`.
        self.effects: list[tuple[Any, ...]] = []
        #: The points of the code that it has run, as the bits of `_design/coverage.py`.
        self.points = 0

        #: The lists that `self.others` has returned. The driver checks that none was changed.
        self.lists_of_others: list[list[Process]] = []
        #: The refusal that was raised, if any. The driver raises it again after the handler.
        self.refusal: ProtocolError | None = None
        #: What runs its tasks, if handlers may wait.
        self.tasks: Scheduler | None = None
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

    def freeze(self, what: str, thing: object, place: Place | None = None) -> _core.Frozen:
        """Freezes `thing`, or refuses it. `what` names it in the error, as "message" does."""
        try:
            if self.group.has_clocks:
                return as_data(self.group.codec.freeze, thing)
            return self.group.codec.freeze(thing)
        except Unfreezable as error:
            if error.is_time:
                assert self.tasks is not None, "only an event loop has times without numbers"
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

    def message(self, message: object, place: Place | None = None, to: int = 0) -> _core.Frozen:
        """Freezes a message for the process `to`, and notes that it was sent."""
        frozen = self.freeze("message", message, place)
        self.group.note_sent(frozen, to)
        return frozen

    def process(self, process: object) -> Process:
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

    def new_ballot(self, method: str, above: object, owner: int) -> Ballot:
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
        if self.readings >= READINGS_MAX:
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
        self.readings += 1
        if len(self.draws) >= len(self.choices):
            return reading_of(suspend(self, (method, operand, 0)) << 1 | 1)
        return reading_of(self.draw(method, operand, 0))

    def timer_start(self) -> TimerStart:
        """Returns where in this step a timer starts that is set now."""
        if not self.group.has_clocks:
            return ()

        kinds = [effect[0] for effect in self.effects]
        sends = kinds.count("send") + self.group.n * kinds.count("broadcast")
        self.timer_starts += 1
        return sends, kinds.count("output"), self.readings, self.timer_starts

    def add_timer(self, name: object, ms: object, at: object, start: TimerStart) -> None:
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

    def timer_name(self, name: object) -> _core.Frozen:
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

    def output(self, method: str, output: object) -> None:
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


def with_ints(thing: Any) -> Any:
    """Turns whole floats and fractions into the equal `int`, also within tuples and lists.

    Python takes 1 and 1.0 for equal, so they must name one timer, but they freeze differently.
    """
    if type(thing) in (tuple, list):
        return type(thing)(map(with_ints, thing))
    if isinstance(thing, float | Fraction) and thing % 1 == 0:
        return int(thing)
    return thing
