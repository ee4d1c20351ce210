"""One step of a class in the proof for all sizes and ballots (decision 0079).

The step runs on an instance of a subclass, whose attributes and methods go to a `Step`. That asks
the prover for what the handler reads, and records what it does.
"""

from __future__ import annotations

import enum
import itertools
import sys
import types
from collections.abc import Iterable, Iterator
from typing import Any, NoReturn

from quorate._api.ballots import Ballot
from quorate._api.classes import Protocol, given
from quorate._api.instants import TIMER_MS_MAX, timer_ms
from quorate._api.problems import as_value
from quorate._api.roles import Constant
from quorate._api.subclasses import hidden_subclass
from quorate._api.values import Value
from quorate._design.design import Design
from quorate._proofs import maxima
from quorate._proofs.claims import Agreement, claims_of
from quorate._proofs.indices import Index, Sort, as_index, is_counted
from quorate._proofs.logs import Chain, Slice, Table
from quorate._proofs.patterns import UNSET, Datum, Envelope, Patterns, Seen, ballot_of
from quorate._proofs.stand_ins import (
    EACH,
    ME,
    PARTIES,
    Dialogue,
    Interrupted,
    Name,
    Number,
    dialogue,
)
from quorate._proofs.syntax import (
    assigns_new_dict,
    check_loop,
    counters,
    dicts_by_sender,
    holders_of_literal,
    slices,
)
from quorate._proofs.voters import Reports, Voters, number_of
from quorate._source.places import Place, caller

#: An instruction of some code.
_Site = tuple[types.CodeType, str, int]


def _site(frame: types.FrameType) -> _Site:
    # Code from two files may be equal.
    return frame.f_code, frame.f_code.co_filename, frame.f_lasti


class Program:
    """What all steps of a class have in common."""

    def __init__(self, design: Design, values: int, settings: dict[str, Any]) -> None:
        self.design = design
        self.is_own = design.inspection.is_own
        self.values = values
        self.parameters = {id(design.constants[name]): value for name, value in settings.items()}
        self.claims = claims_of(design)
        self.dicts_by_sender = dicts_by_sender(design.inspection.functions)
        self.has_log = design.problem.name == "replicated-log"
        self.counters = counters(design.inspection.functions) if self.has_log else set()
        self.slices = slices(design.inspection.functions) if self.has_log else []
        self.indices = {end for span in self.slices for end in (span.start, span.stop)}
        self.patterns = Patterns()
        self.unset = self.patterns.datum(UNSET, "nothing")

        #: The objects that the state must not hold, because a copy would hide that they are shared.
        self.shared: Seen = {}
        for address, (thing, use) in design.inspection.shared.items():
            self.shared[address] = thing, f"all processes share, as {use.name}; make a new one"

        #: What the source has shown of the loops over processes, of the literals and the new dicts
        #: that go into attributes, and of the calls of `values()`.
        self.plain_loops: dict[Place, set[str]] = {}
        self.holders: dict[_Site, set[str]] = {}
        self.new_dicts: dict[_Site, bool] = {}
        self.order_indices: dict[_Site, int] = {}
        self.orders: list[maxima.Order] = []

        #: Each variable as `machine.rs` has it, and the name of each timer by its index.
        self.variables: list[dict[str, Any]] = []
        self.timers: dict[int, Datum] = {}
        self.role_names = [role.name for role in design.all_roles]
        self.role_variable = self.declare("(role)", "Role") if design.roles else None
        #: For each role, the index of each of its attributes.
        self.attributes: list[dict[str, int]] = []
        for role in design.all_roles:
            prefix = f"{role.name}." if design.roles else ""
            indices = {}
            for name in design.variables:
                if not isinstance(getattr(role.cls, name, None), property | Constant):
                    kind = "Durable" if name in role.first_values else "Volatile"
                    first = self.widened(name, role.first_values.get(name, UNSET))
                    indices[name] = self.declare(prefix + name, kind, first)
            self.attributes.append(indices)

    def widened(self, name: str, content: object) -> object:
        """Returns any number in the place of a counter, which would have ever new values."""
        if name in self.counters and type(content) is int:
            return Index._unknown(Sort.COUNT if 0 <= content < 2**16 else Sort.INTEGER)
        return content

    def declare(self, name: str, kind: str, first: object = UNSET) -> int:
        """Adds a variable, and returns its index."""
        initial = self.patterns.datum(first, f"self.{name}")["pattern"]
        self.variables.append({"name": name, "kind": kind, "initial": initial})
        return len(self.variables) - 1

    def has_equal_timer(self, name: object) -> bool:
        """Returns true if a run takes another name for this one, as a `StrEnum` for its text."""
        datum = self.patterns.datum(name, "the name of a timer")
        others = (known for known in self.timers.values() if known != datum)
        return any(self.patterns.data(other) == name for other in others)

    def timer_variable(self, name: Datum) -> int:
        """Returns the index of the timer with a name."""
        for index, known in self.timers.items():
            if known == name:
                return index

        index = self.declare(f"timer {self.patterns.text(name['pattern'], [], [], [])}", "Timer")
        self.timers[index] = name
        return index


class Step:
    """One execution of a handler. It takes the place of the `Step` of `_api/step.py`.

    The two share no name but `read_size`, so that each other use of that one is refused.
    """

    def __init__(self, program: Program, answers: list[Any], is_boot: bool) -> None:
        self.program = program
        self.dialogue = Dialogue(answers, program.has_log)
        self.dialogue.may_hash = self._may_hash
        self.is_boot = is_boot
        #: The index of the role, and the object on which the handler runs.
        self.role = 0
        self.instance: object = None

        #: The attributes that the step has read or set, and the data that it was given for them.
        self.attributes: dict[str, Any] = {}
        self.given: dict[str, Datum] = {}
        #: The line that has last set each attribute, or else first read it.
        self.places: dict[str, Place | None] = {}

        #: The entries that the handler has stored or got, each with its datum and its line.
        self._entries: list[tuple[Any, Datum, Place | None]] = []
        #: The number of literals such as `{self.me}` that have not yet become stand-ins.
        self._loose_literals = 0
        self._constants: dict[int, Any] | None = None

        #: The new contents of the variables that are no attributes.
        self.writes: dict[int, Datum] = {}
        self.sends: list[tuple[str, Datum]] = []
        self.decisions: list[int] = []
        self.commits: list[dict[str, Any]] = []
        #: The audience of the loop over processes that is running.
        self.audience_of_each: str | None = None
        #: The name and the line of the first exception that a stand-in may have caused.
        self.suspect_error: tuple[str, Place] | None = None

    def __getattr__(self, _: str) -> NoReturn:
        """Refuses the methods of `Protocol` that `_Anonymous` does not replace."""
        self.dialogue.refuse(
            "calls a method that this proof does not support. It needs ballots from ballot_above "
            "or epoch_above, and has no signatures or common coins. Reach a method of Protocol "
            "through self or super()"
        )

    def read_size(self, what: str) -> Any:
        """Returns what a parameter needs of the group."""
        if what != "a parameter":
            self.dialogue.refuse(f"needs {what}, which this proof does not have")

        if self._constants is None:
            design = self.program.design
            self._constants = dict(self.program.parameters)
            for index, role in enumerate(design.roles, 1):
                names = tuple(self.dialogue.new_name(Name(index)) for _ in range(role.count))
                self._constants[id(design.constants[role.name])] = names
        return types.SimpleNamespace(constants=self._constants)

    def index_of(self, name: str) -> int:
        """Returns the index of the variable that is an attribute of this process."""
        return self.program.attributes[self.role][name]

    def _is_durable(self, name: str) -> bool:
        return name in self.program.design.all_roles[self.role].first_values

    def read(self, name: str) -> Any:
        """Returns an attribute, or `UNSET`."""
        if name not in self.attributes:
            if self.is_boot and not self._is_durable(name):
                return UNSET
            self.given[name] = self.dialogue.ask({"Variable": self.index_of(name)})
            content = self.program.patterns.data(self.given[name], self)
            if type(content) is dict and not content and name in self.program.dicts_by_sender:
                content = Reports._empty(self.index_of(name), self)
            self.attributes[name] = content
            self.places[name] = caller()
        return self.attributes[name]

    def write(self, name: str, content: object) -> None:
        """Sets an attribute."""
        self.dialogue.check_outside_loop()
        self.attributes[name] = content
        self.places[name] = caller()

    def _may_hash(self, frame: types.FrameType) -> bool:
        site = _site(frame)
        if site not in self.program.holders:
            self.program.holders[site] = holders_of_literal(frame)

        holders = self.program.holders[site]
        self._loose_literals += 1
        return bool(holders) and all(frame.f_locals.get(name) is self.instance for name in holders)

    def has_loose_literal(self) -> bool:
        """Returns true if a real set or dict has a name, so that no code of the user may get it."""
        return self._loose_literals > 0

    def stand_in(self, name: str, content: Any, frame: types.FrameType) -> Any:
        """Returns what an attribute gets in place of the content that a frame assigns to it."""
        # The number 0 would be one more content, beside the class of indices that has it.
        if type(content) is int and content == 0 and name in self.program.indices:
            return as_index(content)
        if type(content) not in (set, dict) or len(content) > 1:
            return self.program.widened(name, content)

        # Only `_may_hash` can have let a name into a real set or dict.
        if content and type(member := next(iter(content))) is Number:
            self._loose_literals -= 1
            if type(content) is set:
                voters = Voters()
                voters.add(member)
                return voters
            reports = Reports._empty(self.index_of(name), self)
            reports[member] = next(iter(content.values()))
            return reports

        if type(content) is dict and not content and name in self.program.dicts_by_sender:
            site = _site(frame)
            if site not in self.program.new_dicts:
                self.program.new_dicts[site] = assigns_new_dict(frame, name)
            if self.program.new_dicts[site]:
                return Reports._empty(self.index_of(name), self)
        return content

    def store(self, entry: object) -> Datum:
        """Returns the datum of an entry, which must not change from now on."""
        datum = self.program.patterns.datum(entry, "a dict by sender")
        self._entries.append((entry, datum, caller()))
        return datum

    def load(self, datum: Datum) -> Any:
        """Returns the entry of a datum, which must not change either."""
        entry = self.program.patterns.data(datum)
        self._entries.append((entry, datum, caller()))
        return entry

    def order_at(self, frame: types.FrameType) -> int:
        """Returns the number of the order in which a frame takes the highest entry."""
        program, site = self.program, _site(frame)
        if site not in program.order_indices:
            program.orders.append(maxima.order_at(frame))
            program.order_indices[site] = len(program.orders) - 1
        return program.order_indices[site]

    def add_output(self, value: Any) -> None:
        """Records an output for a problem of the user's own, if some claim is about those."""
        self.program.patterns.datum(value, "an output")
        if not any(isinstance(claim, Agreement) for claim in self.program.claims):
            return
        if type(value) not in (Value, int) or not 0 <= value < self.program.values:
            self.dialogue.refuse("outputs something that is no proposed value; output that alone")
        self.decisions.append(int(value))

    def commit(self, entries: Slice) -> None:
        """Records that a slice is taken for committed."""
        self.commits.append({"chain": entries._chain, "is_decisive": entries._is_counted})

    def _commit_stored_indices(self) -> None:
        """Commits up to a commit index that was counted, since a later step may apply the entries.

        A further commit is only more to prove.
        """
        for log, _, stop in self.program.slices:
            index = self.attributes.get(stop or "")
            is_new = type(index) is Index and is_counted(index._handle)
            if is_new and log in self.program.attributes[self.role]:
                if type(self.read(log)) is Chain:
                    self.commit(self.read(log)[:index])

    def post(self, audience: str, role: int, message: object) -> None:
        """Sends a message to those of an audience that have a role."""
        if self.program.role_variable is not None:
            names = self.program.role_names
            message = Envelope(names[self.role], names[role], message)
        self.sends.append((audience, self.program.patterns.datum(message, "a message")))

    def each(self, audience: str, frame: types.FrameType) -> Iterator[Number]:
        """Returns the iterator of a loop over processes, whose one round stands for all."""
        place = frame.f_code.co_filename, frame.f_lineno
        if place not in self.program.plain_loops:
            self.program.plain_loops[place] = check_loop(frame)
        self.dialogue.check_outside_loop()

        # A subscript of anything else may have an effect, such as a new key in a `defaultdict`.
        for name in sorted(self.program.plain_loops[place]):
            is_variable = name in self.program.attributes[self.role]
            if not is_variable or type(self.read(name)) not in (Chain, Table):
                why = f"looks into self.{name} in a loop over processes; write self.broadcast"
                self.dialogue.refuse(f"{why}, or keep an index for each in q.Indices()", place)

        # A property, or a `send` of the user, could count the rounds.
        def refuse_own_code(called: types.FrameType, event: str, _: object) -> None:
            if event == "call" and self.program.is_own(called.f_code.co_filename):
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
        program = self.program
        if not _is_plain_name(name) or program.has_equal_timer(name):
            self.dialogue.refuse("names a timer by data; use a few fixed words, such as 'retry'")
        running = program.patterns.datum(name, "the name of a timer")
        self.writes[program.timer_variable(running)] = running if is_running else program.unset

    def watch_exceptions(self, frame: types.FrameType, event: str, argument: Any) -> Any:
        """Traces the user's code, if that can catch exceptions."""
        if not self.program.is_own(frame.f_code.co_filename):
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
        if self._loose_literals:
            self.dialogue.refuse("a handler has a process within a key; use the process alone")

        self._commit_stored_indices()
        writes = list(self.writes.items())
        seen = dict(self.program.shared)
        for name, content in self.attributes.items():
            if content is UNSET and self._is_durable(name):
                why = f"deletes self.{name}, which is durable; set it to None"
                self.dialogue.refuse(why, self.places[name])
            datum = self.program.patterns.datum(content, f"self.{name}", self.places[name], seen)
            if datum != self.given.get(name):
                writes.append((self.index_of(name), datum))

        # The prover has each entry as it was, and nothing may reach it to change it later.
        for entry, datum, place in self._entries:
            if self.program.patterns.datum(entry, "a dict by sender", place) != datum:
                self.dialogue.refuse(
                    "has a value in a dict by sender that is changed; store a tuple", place
                )
            self.program.patterns.datum(entry, "a dict by sender", place, seen)

        # All durable attributes of a step are stored together, so there are no partial writes.
        return {
            "writes": writes,
            "partial_writes": [],
            "sends": self.sends,
            "decisions": self.decisions,
            "votes": [],
            "commits": self.commits,
        }


def _step(process: object) -> Step:
    step: Step = object.__getattribute__(process, "_quorate")
    return step


def _is_plain_name(name: object) -> bool:
    """Returns true if the name of a timer has no stand-in, and is no value."""
    if type(name) is tuple:
        return all(map(_is_plain_name, name))
    return type(name) in (str, int, type(None)) or isinstance(name, enum.Enum)


def _check_duration(ms: Any) -> None:
    """Fails as a run would if a duration is invalid. Durations have no other effect here."""
    if type(ms) is Number:
        if ms._may_be_negative() or ms._largest() > TIMER_MS_MAX:
            dialogue().refuse(
                "sets a timer, and this proof cannot show that it never runs for less than 0 ms or "
                "more than a day; only add and multiply small numbers, as in 60 * (self.me + 1)"
            )
    elif not 0 <= ms <= TIMER_MS_MAX:
        raise ValueError(f"a timer runs between 0 ms and a day, not {ms} ms")


def _draw(question: str, above: object) -> Ballot:
    dialogue().check_outside_loop()
    if not isinstance(above, Ballot):
        dialogue().refuse("asks for a ballot above no q.Ballot; the smallest is q.Ballot()")
    return ballot_of(dialogue().ask({question: number_of(above)}))


class _Anonymous(Protocol):
    """Replaces the methods of `Protocol`. It comes after the user's classes, which may wrap it."""

    __slots__ = ()

    @given
    def me(self) -> Any:
        return Number._of_process(ME)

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
        term = to._term_of_name() if type(to) is Number else None
        if term is None or (term == EACH) != bool(step.audience_of_each):
            step.dialogue.refuse("sends to a process by its number; send to a name, or broadcast")

        role, is_owner = step.dialogue.names[term]
        of_name = "All" if is_owner is None else "Owner" if is_owner else "NotOwner"
        step.post(step.audience_of_each or PARTIES.get(term, of_name), role, message)

    def broadcast(self, message: object) -> None:
        step = _step(self)
        step.dialogue.check_outside_loop()
        step.post("All", 0, message)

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
        return _draw("BallotAbove", ballot)

    def epoch_above(self, ballot: Ballot) -> Ballot:
        return _draw("EpochAbove", ballot)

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
        if step.program.design.problem.is_own:
            step.add_output(value)
            return

        if step.program.has_log:
            step.dialogue.refuse("calls decide, although its problem is a log; call apply")

        decided = as_value(value)
        if decided is None or decided >= step.program.values:
            step.dialogue.fail(f"{decided} is decided, which cannot be proposed")
        step.decisions.append(int(decided))

    def output(self, value: object) -> None:
        step = _step(self)
        step.dialogue.check_outside_loop()
        if not step.program.design.problem.is_own:
            step.dialogue.refuse("calls output, although its problem has decisions; call decide")
        step.add_output(value)

    def apply(self, slot: object, command: object = ...) -> None:
        step = _step(self)
        step.dialogue.check_outside_loop()
        if type(slot) is not Slice or command is not ...:
            step.dialogue.refuse(
                "applies a single slot; apply a slice of a q.Log, as in "
                "self.apply(self.log[self.commit_index : index])"
            )
        step.commit(slot)


def lazy_subclass(cls: type, names: Iterable[str]) -> type:
    """Returns the subclass whose instances keep these attributes in their step."""
    names = frozenset(names)

    def get(process: object, name: str) -> Any:
        if name == "__dict__":
            dialogue().refuse("uses vars(self) or a cached_property; use plain attributes")
        content = _step(process).read(name) if name in names else UNSET
        return object.__getattribute__(process, name) if content is UNSET else content

    def assign(process: object, name: str, content: object) -> None:
        step = _step(process)
        if name in names:
            step.write(name, step.stand_in(name, content, sys._getframe(1)))
        elif step.has_loose_literal():
            dialogue().refuse(f"gives self.{name} a set of processes; use a plain attribute")
        elif isinstance(getattr(cls, name, None), property):
            object.__setattr__(process, name, content)
        else:
            dialogue().refuse(f"sets self.{name} in a way that cannot be followed; assign it")

    def delete(process: object, name: str) -> None:
        if name not in names or _step(process).read(name) is UNSET:
            raise AttributeError(name)
        _step(process).write(name, UNSET)

    members = {"__getattribute__": get, "__setattr__": assign, "__delattr__": delete}
    return hidden_subclass(cls, {**members, "__slots__": ()}, _Anonymous)
