"""Reads what a class declares, such as its faults and its links, and refuses what does not fit.

Terms:

- The *members* are the n processes of the checked class. A *role* is a set of processes of another
  class, declared with `q.role`. A `RoleClass` describes either.
- A *design* is a class with roles or a size of its own. By default it solves no named problem,
  and its predicates say what is required.
- An *assumption* is a rule of the model, such as FIFO links. After a proof, a check tests whether
  the proof also holds without it, unless the class says that it relies on it.
- In *grading*, an assignment overrides the declarations, so that a solution cannot choose an
  easier model for itself.

To *refuse* a class is to raise `ProtocolError`.
"""

from __future__ import annotations

import contextlib
import contextvars
import enum
import inspect
import itertools
import re
from collections.abc import Collection, Iterator, Sequence
from datetime import timedelta
from fractions import Fraction
from string import ascii_uppercase
from typing import Any, NoReturn

from quorate import _core
from quorate._analysis.failed_calls import REFUSED, RESET, Reaction, reaction_to_failed_calls
from quorate._analysis.inspection import Inspection, own_uses
from quorate._analysis.tables import VARIABLES, Tables, bits_of
from quorate._api.classes import Base, Protocol, Rounds, Service
from quorate._api.instants import TIMER_MS_MAX, Clocks, ticks_of
from quorate._api.problems import ALIASES, PROBLEMS, default_promises
from quorate._api.remote_calls import Reply
from quorate._api.roles import SERVED, Parameter, takes, written
from quorate._api.threshold import ThresholdRounds, check_class
from quorate._coroutines.continuations import Programs
from quorate._design.coverage import Coverage
from quorate._design.ignored_declarations import refuse_ignored_declarations
from quorate._design.role_classes import RoleClass, read_roles, roots_of
from quorate._errors import Cancelled, Error, NeedsReplay, ProtocolError, QuestionError, Unfreezable
from quorate._execution.conditions import TestedFields
from quorate._freezing.objects import Record, new_codec
from quorate._freezing.orders import EVERY_HOLDER, Orders
from quorate._source.class_statements import line_of_attribute
from quorate._source.places import Place, head

_FAULTS = ("none", "crash", "omission", "general-omission", "byzantine")

_NEW_BALLOTS = ("ballot_above", "epoch_above")

#: The rules of the model, in the order of `Assumption::ALL` in the kernel.
ASSUMPTIONS = (
    "immediate-self-messages",
    "all-requests",
    "random-choices",
    "no-duplicates",
    "fifo",
    "no-restarts",
    "no-pauses",
    "no-drift",
    "no-repeated-requests",
    "distinct-readings",
    "no-clock-jumps",
    "boot-together",
    "no-failed-calls",
)

#: The assumption that each call of a role with a SQLite database is one serializable transaction.
_SERIALIZABLE = "serializable"

#: What a proof assumes of the clock of replayed code, in a model without clocks.
_EXACT_CLOCK = ("its clock is never set back", "no two readings of it coincide")

#: The default of `delay`, in milliseconds.
_DELAY_MS = 10

#: The names of built-in settings, of the parameters of predicates, and of inherited members.
_RESERVED = {"each", "repeat_requests", "calls_fail", "processes", "messages", "outputs"}
_RESERVED.update(dir(Base))

#: The class attributes that bound a replay, in the order of `Bounds` in
#: `_execution/replay/live_process.py`.
REPLAY_SETTINGS = {
    "max_iterations": "how often a search follows each while loop of replayed code",
    "max_overlaps": "how many events may reach a replayed process while its event loop is busy",
    "max_cancellations": "how often each request and each action may be cancelled",
}

#: The default of `recovery_ms` for a class with a replayed role, unless it asks for liveness.
REPLAY_RECOVERY_MS = 60_000

#: The handlers, each with its parameters after `self`.
_ROUNDS = {"rounds": "", "start": "value", "send": "round", "receive": "round, inbox"}
_PROTOCOL = {"start": "", "on_input": "value", "on_message": "sender, message", "on_timer": "name"}


class Declaration:
    """A class under test, for one check. `declaration.rs` reads its attributes.

    `overrides` replaces what the class declares, and the class in its "properties" the predicates.
    """

    #: Whether the question has given clocks to a replayed class that declares none.
    _is_asked_with_clocks = False
    #: The attributes that the conditions of the question test. Until one is asked, there are none.
    tested_fields = TestedFields()

    def __init__(
        self,
        cls: Any,
        name: str,
        overrides: dict[str, Any] | None = None,
        replayed: Collection[str] = (),
    ) -> None:
        """Raises `NeedsReplay` if more roles must be replayed than those named in `replayed`."""
        if not isinstance(cls, type) or not issubclass(cls, Rounds | Protocol):
            raise QuestionError(f"{cls!r} is not a subclass of quorate.Rounds or quorate.Protocol")
        self.cls: Any = cls
        self.name = name
        self._overrides = overrides or {}
        self.title = (cls.__doc__ or "a Python class").strip().partition("\n")[0]
        self.in_rounds = issubclass(cls, Rounds)
        self.only_counts = issubclass(cls, ThresholdRounds)
        self.is_graded = bool(overrides)

        # First comes what the class attributes say.
        self._read_roles()
        self._read_problem()
        self._read_model()
        self._read_promises()
        self._read_faults()
        self._name_roles()
        for role in (self.members, *self.roles):
            self._check_construction(role.cls)
            self._check_handlers(role)
        if self.only_counts:
            check_class(cls, self.problem)

        # Then comes what the code does.
        self._read_replay(replayed)
        roles = (self.members, *self.roles)
        self.inspection = Inspection(
            [root for role in roles if not role.is_replayed for root in roots_of(role)],
            [root for role in roles if role.is_replayed for root in roots_of(role)],
        )
        if any(role.factory for role in roles):
            self.inspection.assigned.add(SERVED)
        compiled = self.inspection.compiled_functions
        coroutines = [function for function in self.inspection.coroutines if function in compiled]
        self.programs = Programs(() if self.in_rounds else coroutines)
        self.has_services = any(issubclass(role_class, Service) for role_class in self.classes)
        #: Whether a handler may wait, or a method may be called.
        self.has_tasks = self.has_services or bool(self.programs.by_name) or self.has_replay
        self.codec = new_codec(thing for thing, _ in self.inspection.shared.values())
        if self.has_replay:
            # A replay takes each message as it is, and does not try the orders of its dicts.
            self.codec.ordered.add(EVERY_HOLDER)
        self.orders = Orders(self.codec, self.inspection.needs_exact_types)
        self.is_signed = self._mentions_any(("sign", "countersign"))
        self.has_own_lies = callable(getattr(cls, "lies", None))
        self.sends_to_each = self.in_rounds and takes(cls.send, 3)

        # The remaining declarations need the codec, or the results of the inspection.
        self._read_durable()
        self._read_defaults()
        self._read_switches()
        self._read_clocks()
        self._read_failed_calls()
        self._read_assumptions()
        self._read_delay()
        self._read_replay_settings()
        if not self.is_graded:
            refuse_ignored_declarations(self)
        #: The attributes of which each step reports whether it has read or set them.
        self.variables = self._traced_variables()
        #: Whether a proof for all ballots may search independent parts of a process apart, such as
        #: its proposer and its acceptor. Whether an action is enabled depends on attributes that no
        #: step may have read. To keep a process whole is always sound.
        self.is_separable = (
            bool(self.variables)
            and self._mentions_any(_NEW_BALLOTS)
            and not any(role.actions for role in (self.members, *self.roles))
        )
        #: The dicts and sets from which that proof may drop the entries of other ballots, and their
        #: bits. The last bit stands for many attributes, so it is never that of a table.
        self.keyed = Tables(
            self.inspection.functions if self.is_separable else [],
            self.variables[: VARIABLES - 1],
            self.inspection.attributes,
        )
        self.tables = sum(bits_of(self.variables)[name] for name in self.keyed.names)
        self.coverage = Coverage(
            [self.members, *self.roles], self.inspection, self.durable_names, self.programs
        )

        #: Whether a step that is not replayed must be kept from the clock, chance and the outside.
        #: The inspection does not read the code of packages.
        self.guards_steps = self.inspection.uses_packages and self.may_be_replayed(self.inspection)
        #: Whether links are FIFO, by the class or by an option.
        self.is_fifo = self.fifo
        #: Whether a check may try fewer processes first. It may not once that has been refused.
        self.has_smaller_cases = True
        #: Whether an engine has asked for the messages of a traitor.
        self.has_lied = False
        #: The traceback of each exception of a handler, by its text in a verdict.
        self.tracebacks: dict[str, str] = {}

    def _read_replay(self, replayed: Collection[str]) -> None:
        for role in (self.members, *self.roles):
            role.is_replayed = role.name in replayed
        #: Whether some role is replayed, and whether only random runs can then check the class.
        self.has_replay = bool(replayed)
        self.is_only_sampled = False
        #: Whether a random run gets a day to satisfy liveness, because the class has not said.
        self.has_open_recovery = False

        # Real code waits for seconds, so a random run that ended after one would miss most of it.
        if self.has_replay and "recovery_ms" not in written(self.cls):
            # A run that ends before a long sleep does would be a false violation of liveness.
            names = [name for cls in self.classes for name in dir(cls)]
            has_liveness = any(name.startswith(("leads_to", "eventually_always")) for name in names)
            self.recovery_ms = TIMER_MS_MAX if has_liveness else REPLAY_RECOVERY_MS
            self.has_open_recovery = has_liveness

    def may_be_replayed(self, inspection: Inspection) -> bool:
        """Returns true for a design with services or coroutines, given what its handlers reach.

        Any other class is a state machine by intent, and gains more from advice on how to stay one.
        The proofs about ballots need states that are data, and an assignment asks for the same.
        """
        has_services = any(issubclass(cls, Service) for cls in self.classes)
        waits = has_services or bool(inspection.coroutines) or inspection.uses_asyncio
        has_ballots = any(name in inspection.attributes for name in _NEW_BALLOTS)
        return waits and not (self.in_rounds or self.is_graded or has_ballots)

    def start_again_for(self, error: NeedsReplay) -> NoReturn:
        """Makes the check start again so that `error` is avoided, or raises it if nothing helps."""
        raise error

    def _read_replay_settings(self) -> None:
        """Reads the bounds of a replay. `--set` can replace each."""
        #: The name, the value and the description of each that the class does not use otherwise.
        self.replay_settings: list[tuple[str, str, str]] = []
        if not (self.has_tasks and self.may_be_replayed(self.inspection)):
            return

        for name, description in REPLAY_SETTINGS.items():
            # An attribute that the code reads is the user's own.
            if name not in self.constants and name not in self.inspection.attributes:
                value = str(getattr(self.cls, name))
                self.replay_settings.append((name, value, description))

    def _mentions_any(self, attributes: Sequence[str]) -> bool:
        return any(name in self.inspection.attributes for name in attributes)

    def _traced_variables(self) -> list[str]:
        """Returns the attributes, or none if steps cannot say reliably which of them they use."""
        # Tasks keep their state past the tracing. The steps of rounds are stored under their inbox.
        if self.has_tasks or self.in_rounds or self.inspection.may_bypass_tracing:
            return []
        return sorted({*self.inspection.assigned, *self.durable_names})

    def _author(self) -> Any:
        """Returns the class that may choose rules of the model. In grading it is the teacher's."""
        if self.is_graded:
            return self._overrides.get("properties", Protocol)
        return self.cls

    def _declared(self, name: str, options: Sequence[Any]) -> Any:
        """Returns a declaration, which must be one of `options`. The first is the default."""
        value = self._overrides.get(name, getattr(self.cls, name, options[0]))
        if value not in options:
            known = ", ".join(map(repr, options))
            message = f"{self.cls.__name__}.{name} cannot be {value!r}. It can be {known}."
            raise ProtocolError(message, line_of_attribute(self.cls, name))
        return value

    def _read_roles(self) -> None:
        """Reads the members, the roles and the parameters."""
        self.members = RoleClass(self.cls)
        self.roles, self.constants = read_roles(self.cls)
        self.classes = [self.cls, *(role.cls for role in self.roles)]

        self.parameters: dict[str, Parameter] = {}
        self.parameter_texts: list[tuple[str, list[str]]] = []
        for name, constant in self.constants.items():
            if name in _RESERVED:
                raise ProtocolError(f"A parameter or a role cannot be called {name}. Rename it.")
            if type(constant) is Parameter:
                self.parameters[name] = constant
                self.parameter_texts.append((name, list(constant.values)))

        if self.in_rounds and (self.roles or self.members.actions):
            raise ProtocolError("Roles and actions need a subclass of quorate.Protocol.")

    def _read_faults(self) -> None:
        """Reads how many of the members and of each role may fail, and whether they restart."""
        # It is 0 if the class leaves n to the check.
        n = self.members.count
        if type(n) is not int or not 0 <= n <= 2000 or ("n" in self._size() and n == 0):
            raise ProtocolError(f"The n of {self.cls.__name__} can be 1 to 2000, and not {n!r}.")

        # Some process must stay correct, but it may be in a role. By default one member may fail,
        # if the resilience bound allows that.
        most = n if self.roles else max(n - 1, 0)
        tolerated = most if self.resilience == 1 else (n - 1) // self.resilience
        usual_f = 1 if tolerated > 0 else 0
        self.members.read_faults(self.faults, usual_f, most)

        for role in self.roles:
            stated = role.cls.faults if "faults" in written(role.cls) else None
            if stated not in (None, "none", "crash"):
                message = f"{role.cls.__name__} is a role, which can only crash."
                place = line_of_attribute(role.cls, "faults")
                raise ProtocolError(f'{message} Write faults = "crash" or "none".', place)

            # A role crashes for good only if it says so.
            usual_f = 1 if stated == "crash" else 0
            role.read_faults(stated or "crash", usual_f, role.count)
            if (role.f or role.restarts) and self.faults not in ("none", "crash"):
                message = f"Beside {self.faults} faults, the role {role.name} cannot crash."
                raise ProtocolError(f'{message} Write faults = "none" in {role.cls.__name__}.')

    def _name_roles(self) -> None:
        """Makes the names of processes, such as client0, unambiguous in scripts and reports.

        A role is renamed to roleA, roleB, ... if its name could be taken for an id such as p0, or
        for a process of another role.
        """
        taken = {"p"}
        for role, letter in zip((self.members, *self.roles), itertools.cycle(ascii_uppercase)):
            stem = role.singular.rstrip("0123456789")
            is_numbered = role.is_group or role.count > 1
            # The first process of a class S3 would be s30.
            blurs_number = is_numbered and stem != role.singular
            is_ambiguous = not stem[:1].isalpha() or stem in taken or blurs_number
            if role.count and is_ambiguous:
                stem = f"role{letter}"
                role.singular = stem
            taken.add(stem)

    def _size(self) -> Any:
        """Returns the keywords of the class statement, such as `n=3`."""
        return getattr(self.cls, "_quorate_size", {})

    def _read_problem(self) -> None:
        """Reads which problem the class solves, and whether its processes get inputs."""
        problem = self._declared("problem", [*PROBLEMS, *ALIASES])
        is_design = self.roles or "n" in self._size() or issubclass(self.cls, Service)
        if is_design and "problem" not in {*written(self.cls), *self._overrides}:
            problem = None
        self.problem: str = ALIASES.get(problem, problem)

        sequential = None if self.is_graded else getattr(self.cls, "sequential", None)
        if sequential is not None:
            if not isinstance(sequential, type) or problem not in (None, Base.problem):
                raise ProtocolError("Set sequential to a class, and leave out problem.")
            self.problem = "linearizable-object"

        #: Whether the user's code says what is required, by predicates or by `sequential`.
        self.has_own_problem = self.problem in ("unspecified", "linearizable-object")
        if self.roles and not self.has_own_problem:
            raise ProtocolError(f"The problem {problem} has no roles. Write problem = None.")
        if self.in_rounds and not PROBLEMS[self.problem].in_rounds:
            raise ProtocolError(f"The problem {self.problem} needs a subclass of quorate.Protocol.")

        has_on_input = any(role.has_inputs for role in (self.members, *self.roles))
        self.has_inputs = PROBLEMS[self.problem].has_inputs and has_on_input
        self.has_many_inputs = PROBLEMS[self.problem].has_many_inputs and has_on_input

    def _read_model(self) -> None:
        """Reads the kind of faults, the timing, the links and the resilience bound."""
        self.faults = self._declared("faults", _FAULTS)
        self.declares_faults = "faults" in {*written(self.cls), *self._overrides}
        if self.in_rounds:
            self.timing = "synchronous"
            self.links = "reliable"
            self.fifo = False
        else:
            self.timing = self._declared("timing", ("asynchronous", "partial", "synchronous"))
            self.links = self._declared("links", ("reliable", "strong", "lossy", "tcp"))
            self.fifo = bool(self._declared("fifo", (False, True))) or self.links == "tcp"

        self.recovery_ms = getattr(self._author(), "recovery_ms", 1000)
        if type(self.recovery_ms) is not int or not 0 < self.recovery_ms <= TIMER_MS_MAX:
            raise ProtocolError(f"{self.cls.__name__}.recovery_ms must be an int, at most a day.")

        bound = self._overrides.get("bound", self.cls.bound)
        matched = re.fullmatch(r"n *> *([1-9]\d?)? *f", str(bound))
        if not matched:
            raise ProtocolError(f'{self.cls.__name__}.bound cannot be {bound!r}. Write "n > 3f".')
        #: The k of the bound n > kf.
        self.resilience = int(matched[1] or 1)

    def _read_promises(self) -> None:
        """Reads the names of the requirements that are checked."""
        promises = self._overrides.get("promises", self.cls.promises)
        if promises is None:
            self.promises = default_promises(self.problem, self.faults, self.in_rounds)
        else:
            self.promises = listed_names(promises)

    def _read_switches(self) -> None:
        """Reads the rules of the model that a class can turn on, such as `repeat_requests`."""
        author = self._author()
        for name in ("queue_self_messages", "optional_requests", "repeat_requests"):
            value = getattr(author, name, False)
            if not isinstance(value, bool):
                message = f"{author.__name__}.{name} can be True or False, not {value!r}."
                raise ProtocolError(message, line_of_attribute(author, name))
            setattr(self, name, value)

        # A plain `on_input` can also outlast its step, through a task that it spawns.
        roles = (self.members, *self.roles)
        for role in roles:
            if role.has_inputs and not role.has_waiting_requests:
                role.has_waiting_requests = self.inspection.may_start_task(role.cls.on_input)
        self.has_waiting_requests = any(role.has_waiting_requests for role in roles)

        if getattr(author, "repeat_requests", False) and not self.has_waiting_requests:
            message = "repeat_requests has no effect, because no on_input waits or spawns a task."
            place = line_of_attribute(author, "repeat_requests")
            raise ProtocolError(f"{message} Remove it.", place)

    def _read_failed_calls(self) -> None:
        """Lets the calls of services fail, and finds out whether the code expects that."""
        #: The replies by which a call can fail. `failed_calls.rs` fills in its number and method.
        self.failed_replies: list[_core.Frozen] = []
        self._reaction = Reaction.NONE
        if self.has_services:
            self._reaction = reaction_to_failed_calls(self.inspection, self.has_replay)
            for error in REFUSED, RESET:
                self.failed_replies.append(self.codec.freeze(Reply(None, "", None, error)))
        self.catches_failed_calls = self._reaction is Reaction.CATCHES

    def _read_delay(self) -> None:
        """Reads the bound on the delay of a message.

        Many classes have a `delay` of their own, such as a backoff. So it is the declaration only
        beside a timing that bounds delays, and only if no handler assigns it.
        """
        author = self._author()
        #: Whether the class declares it.
        self.has_delay = False
        self.delay_ticks = _DELAY_MS * 1000
        #: The class whose `delay` would be the declaration, if the class bounded delays.
        self._owner_of_idle_delay: type | None = None
        owner: Any = next((base for base in author.__mro__ if "delay" in vars(base)), None)
        if owner is None or self.in_rounds:
            return

        delay = vars(owner)["delay"]
        is_timely = {self.timing, getattr(owner, "timing", self.timing)} != {"asynchronous"}
        _, is_assigned = own_uses(author, "delay")
        kinds = (int, float, str, tuple, list, timedelta, Fraction, Parameter)
        if is_assigned or not isinstance(delay, kinds):
            return
        if not is_timely:
            self._owner_of_idle_delay = owner
            return

        if isinstance(delay, Parameter):
            message = f"{owner.__name__}.delay cannot be a parameter, because it bounds delays."
            advice = "Write a number and vary it with --delay, or rename the attribute."
            raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))

        ticks = ticks_of(delay)
        if not ticks:
            message = f"{owner.__name__}.delay cannot be {delay!r}."
            advice = "Write the most milliseconds that a message takes, above 0 and up to a day."
            raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))
        self.has_delay = True
        self.delay_ticks = ticks

    def refuse_ignored_delay(self, ticks: int) -> None:
        """Refuses a `delay` of the class if a question has bounded delays by the usual `ticks`."""
        owner = self._owner_of_idle_delay
        if owner is not None and ticks == self.delay_ticks:
            message = f"{owner.__name__}.delay bounds delays only beside a timing in the class."
            advice = "Declare the timing there, pass --delay, or rename the attribute."
            raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))

    def _read_clocks(self) -> None:
        """Reads the bounds on clocks. A class that calls `self.now` has the usual ones."""
        readings = []
        for cls in self.classes:
            # A class may have a `now` of its own, such as a logical time.
            reads, is_assigned = own_uses(cls, "now")
            if "now" not in written(cls) and "now" not in self.constants and not is_assigned:
                readings += reads

        author = self._author()
        declared = inspect.getattr_static(author, "clocks", None)
        is_declared = isinstance(declared, Clocks)
        if self.in_rounds and (readings or is_declared):
            place = readings[0] if readings else line_of_attribute(author, "clocks")
            message = "A protocol in rounds has no clock. Write a subclass of q.Protocol."
            raise ProtocolError(message, place)
        if self.is_graded and readings and not is_declared:
            message = "The model of this assignment has no clocks. Use self.set_timer(name, ms)."
            raise ProtocolError(message, readings[0])

        #: The bounds as a text, or `None` if the class has no clocks.
        self.clocks = str(declared) if is_declared else None
        if not is_declared and (readings or self._is_asked_with_clocks):
            self.clocks = str(Clocks())

    def _read_assumptions(self) -> None:
        """Reads the assumptions that a class relies on, and that a check therefore leaves alone."""
        author = self._author()
        offered = [name for role in (self.members, *self.roles) for name in _guarantees_of(role)]
        assumed = _assumed_by(author, [*ASSUMPTIONS, _SERIALIZABLE, *offered])
        self.assumes_serializable = _SERIALIZABLE in assumed
        self._read_guarantees(assumed)

        # A class that states one of these declarations has chosen that part of its model.
        stated = written(author)
        if "links" in stated:
            assumed.append("no-duplicates")
        if "fifo" in stated:
            assumed.append("fifo")
        if "repeat_requests" in stated:
            assumed.append("no-repeated-requests")
        # Code without any handler gives up at the first error, which its author knows.
        if self._reaction is Reaction.NONE:
            assumed.append("no-failed-calls")

        # A solution is graded in the model of its assignment, and in no other.
        if self.is_graded:
            assumed = list(ASSUMPTIONS)
        #: The indices of the assumptions that a check does not test.
        self.assumes = [index for index, name in enumerate(ASSUMPTIONS) if name in assumed]

    def _read_guarantees(self, assumed: list[str]) -> None:
        """Lists what each service promises, and turns on the guarantees that are assumed of it."""
        #: The clauses for the verdict.
        self.guarantees: list[str] = []
        for role in (self.members, *self.roles):
            offered = _guarantees_of(role)
            names = set(assumed)
            if not role.is_group and "assumes" in written(role.cls):
                # A rule of the model holds for all processes, so a role can only repeat one.
                names.update(_assumed_by(role.cls, [*offered, *assumed]))

            if promise := getattr(role.cls, "_quorate_promise", None):
                self.guarantees.append(promise.format(role.name))
            role.guarantees = names & offered.keys()
            for name in sorted(role.guarantees):
                self.guarantees.append(offered[name].format(role.name))

        # Each handler begins in a new context. Whether a real one does depends on the framework.
        named = (value for _, value in self.inspection.named)
        has_variable = any(type(value) is contextvars.ContextVar for value in named)
        if has_variable and "set" in self.inspection.attributes:
            self.guarantees.append("no handler sees what start or another one sets in a ContextVar")

        # No failing call raises such an error, so its handlers may never have run.
        if self.has_services and self.inspection.names_errors_of_packages():
            self.guarantees.append("no stand-in for a client fails with an error of its package")

        if self.has_replay:
            self.guarantees += [
                "replayed code does not depend on the order of sets, the values of ids, or the "
                "garbage collector",
                "no time passes while it computes",
            ]
            # With clocks the model states these itself, and no proof rests on a reading.
            may_read_clock = self.inspection.uses_clock or "time" in self.inspection.attributes
            if (may_read_clock or self.inspection.uses_packages) and self.clocks is None:
                self.guarantees += _EXACT_CLOCK

        # A check imports each module once, whereas each real process would import it for itself.
        if self.inspection.uses_packages:
            is_watched = self.has_replay or self.may_be_replayed(self.inspection)
            state = "state in C" if is_watched else "state"
            self.guarantees.append(f"its packages keep no {state}, and draw no id on import")
        files = self.inspection.files_that_may_draw()
        if files:
            self.guarantees.append(f"it uses no id or time from the import of {', '.join(files)}")

    def _check_construction(self, cls: Any) -> None:
        """Refuses a class that `object.__new__` and a `__dict__` would not rebuild faithfully."""
        for base in cls.__mro__:
            if base in (*Service.__mro__, Rounds):
                continue
            if "__new__" in vars(base):
                message = "__new__ is never called. Set the attributes in __init__() or start()."
                raise ProtocolError(message, self.head("__new__"))
            if vars(base).get("__slots__"):
                message = f"Attributes in {base.__name__}.__slots__ would be lost. Remove it."
                raise ProtocolError(message)

        if not takes(cls.__init__, 1):
            message = "__init__ gets no arguments. It can read self.me, self.n and self.f."
            raise ProtocolError(message, self.head("__init__"))

    def _check_handlers(self, role: RoleClass) -> None:
        """Refuses a handler or an action that is missing, or that cannot be called as it is."""
        cls = role.cls
        optional = {"on_timer"}
        if self.has_own_problem:
            optional |= {"on_input", "on_message"}
        if not PROBLEMS[self.problem].has_inputs:
            optional.add("on_input")

        handlers = dict(_ROUNDS if self.in_rounds else _PROTOCOL)
        if self.has_own_problem and role.has_inputs and not role.takes_value:
            handlers["on_input"] = ""
        actions = [(name, "") for name, _ in role.actions]

        for name, parameters in [*handlers.items(), *actions]:
            handler = getattr(cls, name, None)
            if handler is None and name in optional:
                continue

            wanted = f"def {name}(self, {parameters})" if parameters else f"def {name}(self)"
            if not callable(handler):
                message = f"{cls.__name__} lacks a handler. Write {wanted}."
                if name == "on_input" and not self.has_own_problem:
                    message += " If only your own invariants are to hold, write problem = None."
                raise ProtocolError(message)
            sends_to_each = name == "send" and takes(handler, 3)
            if not takes(handler, len(parameters.split()) + 1) and not sends_to_each:
                message = f"{name} has the wrong parameters. Write {wanted}."
                raise ProtocolError(message, head(handler))
            refuse_coroutine(handler, head(handler), may_wait=not self.in_rounds)

        for name in role.methods if role.factory is None else ():
            method = getattr(cls, name)
            refuse_coroutine(method, head(method), may_wait=True)

    def _read_durable(self) -> None:
        """Freezes the first values of the durable attributes, which are the initial disk."""
        if self.members.first_values and self.in_rounds:
            raise ProtocolError(
                "In rounds no process restarts. Use an ordinary attribute, not durable."
            )
        roles = (self.members, *self.roles)
        self.durable_names = sorted({name for role in roles for name in role.first_values})
        try:
            for role in roles:
                role.durable = self.codec.freeze(Record(role.first_values))
        except Unfreezable as error:
            raise ProtocolError(f"A durable attribute holds {error.what}. {error.advice}") from None

    def _read_defaults(self) -> None:
        """Finds the class attributes that serve as first values, as `leads = False` does.

        Each process gets them as attributes of its own at boot. Otherwise a process that has set
        one back to its first value would be in another state than one that has never set it.
        """
        if self.in_rounds:
            return

        for role in (self.members, *self.roles):
            for name in self.inspection.assigned & written(role.cls):
                value = inspect.getattr_static(role.cls, name)
                if isinstance(value, int | float | str | tuple | frozenset | enum.Enum | None):
                    # A value that no state can hold stays in the class.
                    with contextlib.suppress(Unfreezable, _core.Aliased):
                        self.codec.freeze(value, True)
                        role.defaults[name] = value

    def head(self, method: str) -> Place:
        """Returns the first line of a method, in the first class that has it, or else line 0."""
        for cls in self.classes:
            if hasattr(cls, method):
                return head(getattr(cls, method), self.name)
        return self.name, 0

    def function_at(self, place: Place) -> str | None:
        """Returns the name of the last method that begins at or before a line, in its file."""
        file, line = place
        earlier = []
        for name in dir(self.cls):
            if name.startswith("__"):
                continue
            method_file, first_line = self.head(name)
            if method_file == file and first_line <= line:
                earlier.append((first_line, name))
        return max(earlier)[1] if earlier else None

    @contextlib.contextmanager
    def refusing_exceptions(self, method: str) -> Iterator[None]:
        """Turns an exception of the user's `method` into a `ProtocolError`.

        It is for code that is no handler, such as a predicate. An exception there is a mistake in
        the specification, and not a run of the protocol that could be shown.
        """
        try:
            yield
        except (Error, Cancelled):
            raise
        except BaseException as error:
            frames = self.inspection.user_frames(error)
            if frames:
                place = (frames[-1].filename, frames[-1].lineno or 0)
            else:
                place = self.head(method)
            message = f"{method} raised {type(error).__name__}: {error}"
            raise ProtocolError(message, place) from error


def _guarantees_of(role: RoleClass) -> dict[str, str]:
    """Returns the guarantees of a shipped service, each with its clause for the verdict."""
    return dict(getattr(role.cls, "_quorate_guarantees", {}))


def _assumed_by(cls: type, known: list[str]) -> list[str]:
    """Returns the names in the `assumes` of a class, or refuses one that is not `known`."""
    given = getattr(cls, "assumes", ())
    names = listed_names(given if isinstance(given, str | list | tuple) else [given])
    for name in names:
        if name in known:
            continue

        message = f"{cls.__name__}.assumes cannot have {name!r}."
        if name in (*ASSUMPTIONS, _SERIALIZABLE):
            advice = "That rule holds for the whole design, so write it in the checked class."
        else:
            choices = ", ".join(map(repr, dict.fromkeys(known)))
            advice = f"It can have {choices or 'nothing'}."
        raise ProtocolError(f"{message} {advice}", line_of_attribute(cls, "assumes"))
    return names


def listed_names(names: Any) -> list[str]:
    """Reads a sequence of names, or one string in which commas or spaces separate them."""
    if isinstance(names, str):
        return names.replace(",", " ").split()
    return [str(name) for name in names]


def refuse_coroutine(function: Any, place: Place, may_wait: bool = False) -> None:
    """Refuses a function whose body a call would not run.

    That is a generator, and also an `async def` unless it `may_wait`.
    """
    is_generator = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    if is_generator or (inspect.iscoroutinefunction(function) and not may_wait):
        words = "yield" if may_wait else "yield and async"
        message = f"{function.__name__} would never run. Write it without {words}."
        raise ProtocolError(message, place)
