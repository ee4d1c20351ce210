"""The `Machine` of `machine.rs` for a class, with all data as JSON (decision 0079).

A step runs on an instance of a subclass (`anonymous.py`), which asks the prover for each attribute
when it is first read. It gets stand-ins for names, sizes and sets, so a class needs no change for
this proof.
"""

from __future__ import annotations

import builtins
import contextlib
import inspect
import json
import sys
import traceback
from collections.abc import Iterator
from typing import Any, NoReturn

from quorate._analysis.set_orders import read_orders
from quorate._api.ballots import Ballot, hiding_numbers
from quorate._api.logs import Indices, Log, replacing_logs
from quorate._api.roles import Constant
from quorate._api.values import Value
from quorate._design.design import Design
from quorate._errors import Cancelled, ProtocolError
from quorate._proofs.anonymous import Program, Step, lazy_subclass
from quorate._proofs.claims import OneLeader, claims_of
from quorate._proofs.indices import Index, Sort
from quorate._proofs.logs import NEEDS_LOG_PROBLEM, Chain, Table
from quorate._proofs.patterns import UNSET, Envelope
from quorate._proofs.reflection import reflection
from quorate._proofs.stand_ins import ME, SENDER, Dialogue, Interrupted, Name, Number, dialogue
from quorate._proofs.voters import Voters, length, number_of
from quorate._source.bytecode import instructions
from quorate._source.places import shown

#: The instructions with which a `try` or a `with` can catch an exception, in any version of Python.
_CATCHING = ("PUSH_EXC_INFO", "SETUP_FINALLY", "SETUP_WITH")

#: The methods that `lazy_subclass` replaces, so that those of the user would never run.
_ATTRIBUTE_HOOKS = ("__getattribute__", "__setattr__", "__delattr__")


def machine(design: Design, values: int, settings: dict[str, Any]) -> Machine | str:
    """Returns the machine of a class, or a clause that says why it can have none."""
    if design.has_tasks or design.has_services or any(role.actions for role in design.all_roles):
        return "it has actions or handlers that wait; write it with on_message and on_timer"
    if not design.members.has_inputs and not design.problem.is_own:
        return "it has no on_input"
    if design.inspection.needs_exact_types:
        # That clause names the line.
        if clause := reflection(design.inspection):
            return clause
        return "it inspects data, as with type(x); use isinstance"

    if design.problem.name == "replicated-log" and not _may_have_log(design):
        return "it has no q.Log; keep the entries in one, as in log = q.durable(q.Log())"

    for cls in design.classes:
        for name in _ATTRIBUTE_HOOKS:
            hook = getattr(cls, name)
            if hook is not getattr(object, name):
                where = f"line {hook.__code__.co_firstlineno}" if inspect.isfunction(hook) else "it"
                return f"{where} defines {name}, which this proof would skip; use a property"

        for name in sorted({*design.variables, *design.inspection.assigned}):
            member = inspect.getattr_static(cls, name, None)
            if hasattr(type(member), "__set__") and not isinstance(member, property | Constant):
                why = "which may keep state out of sight; use a property"
                return f"self.{name} is a descriptor, {why}"

    if not design.variables:
        return "it inspects itself, as with __dict__ or its class; use plain attributes"
    if clause := reflection(design.inspection):
        return clause
    if read := next(read_orders(design.inspection), None):
        why = "may depend on the order of a set, which Python leaves open"
        return f"{shown(read.place)} {why}; write a tuple, or use sorted()"

    try:
        return Machine(design, values, settings)
    except Interrupted:
        return str((dialogue().interruption or {})["Refuses"])


def _may_have_log(design: Design) -> bool:
    first_values = [first for role in design.all_roles for first in role.first_values.values()]
    return any(type(first) is Log for first in first_values) or any(
        "Log" in function.__code__.co_names for function in design.inspection.functions
    )


def _refuse_log(*_: object) -> NoReturn:
    dialogue().refuse(f"makes a q.Log or a q.Indices, which {NEEDS_LOG_PROBLEM}")


def own_requirements(design: Design) -> str:
    """Returns the own requirements of the machines of a class."""
    claims = claims_of(design)
    return json.dumps([{"name": claim.name, "claim": type(claim).__name__} for claim in claims])


class Machine:
    """The handlers of one anonymous process. `anonymous.rs` calls the public methods."""

    def __init__(self, design: Design, values: int, settings: dict[str, Any]) -> None:
        # Freezing may refuse a first value, for which it needs a dialogue.
        Dialogue([], design.problem.name == "replicated-log")
        self._design = design
        self.program = Program(design, values, settings)
        self._classes = [
            lazy_subclass(role.cls, attributes)
            for role, attributes in zip(design.all_roles, self.program.attributes, strict=True)
        ]

        self.has_log = self.program.has_log
        self._makers: dict[type, Any] = {Log: Chain._of, Indices: Table._new}
        if not self.has_log:
            self._makers = dict.fromkeys(self._makers, _refuse_log)

        #: Whether the prover gives each process its one input. With a log or a problem of one's own
        #: there may be any number of them, so a timer that always runs stands for those.
        self.takes_inputs = not (design.problem.is_own or self.has_log)
        self._requests = None if self.takes_inputs else self.program.declare("(requests)", "Timer")

        #: Whether the user's code has a `try` or a `with`. Only then is a step traced for them.
        self._may_catch = any(
            instruction.opname in _CATCHING
            for function in design.inspection.functions
            for instruction, _ in instructions(function.__code__)
        )

        namespaces = [function.__globals__ for function in design.inspection.functions]
        by_address = {id(namespace): namespace for namespace in namespaces}
        self._modules = list(by_address.values())

    def variables(self, _: str) -> str:
        """Returns the variables that are known so far."""
        return json.dumps(self.program.variables)

    def describe(self, request: str) -> str:
        """Returns the text of a pattern, with the given texts for its ballots."""
        Dialogue([])
        return self.program.patterns.text(*json.loads(request))

    def is_at_most(self, request: str) -> str:
        """Returns whether a dict may have one entry although another is its highest."""
        index, *data = json.loads(request)
        order, patterns = self.program.orders[index], self.program.patterns
        unanswered = Dialogue([])
        why = (
            "compares or changes values of a dict by sender in a way that this proof cannot follow"
        )
        try:
            with hiding_numbers():
                entries = list(map(patterns.data, data))
                result = order.is_at_most(*entries)
            if [patterns.datum(entry, "a value") for entry in entries] == data:
                return json.dumps({"Ok": result})
        except Interrupted:
            if "Refuses" in (unanswered.interruption or {}):
                return json.dumps({"Err": (unanswered.interruption or {})["Refuses"]})
        except Exception as error:
            why = f"may raise {type(error).__name__} for some values of a dict by sender"

        advice = "give max a key that every value has, such as its ballot"
        return json.dumps({"Err": f"{shown(order.place)} {why}; {advice}"})

    def run(self, request: str) -> str:
        """Runs the handler of an event with the given answers, and returns its reply."""
        event, answers = json.loads(request)
        step = Step(self.program, answers, event == "Boot")

        reply: dict[str, Any] = {}
        try:
            process = self._process(step)
            with hiding_numbers(), replacing_logs(self._makers), self._with_stand_ins(step):
                self._call_handler(step, process, event)
            if object.__getattribute__(process, "__dict__"):
                step.dialogue.refuse("a handler sets an attribute past its class; assign it")

            effects = step.result()
            reply = {"Done": {**effects, "leads": self._leads(step, process, effects["writes"])}}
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

    def _process(self, step: Step) -> Any:
        """Returns the object of a step, which has the role that its first boot has chosen."""
        program = self.program
        if program.role_variable is not None:
            name = program.patterns.data(step.dialogue.ask({"Variable": program.role_variable}))
            if name is UNSET:
                name = program.role_names[step.dialogue.choose(len(self._classes))]
                step.writes[program.role_variable] = program.patterns.datum(name, "a role")
            step.role = program.role_names.index(name)
            step.dialogue.names[ME] = Name(step.role)

        step.instance = object.__new__(self._classes[step.role])
        object.__setattr__(step.instance, "_quorate", step)
        return step.instance

    def _call_handler(self, step: Step, process: object, event: object) -> None:
        # A handler is looked up in the class, because an attribute may have its name.
        cls: Any = self._classes[step.role]
        role, patterns = self._design.all_roles[step.role], self.program.patterns
        match event:
            case "Boot":
                if self._requests is not None and role.has_inputs:
                    step.writes[self._requests] = patterns.datum("may come", "a timer")
                for name, content in role.defaults:
                    setattr(process, name, content)
                cls.__init__(process)
                cls.start(process)
            case {"Input": value}:
                cls.on_input(process, *[Value(value)][: role.takes_value])
            case {"Timer": index} if index == self._requests:
                step.writes[index] = patterns.datum("may come", "a timer")
                cls.on_input(process, *([self._any_value(step)] if role.takes_value else []))
            case {"Timer": index}:
                cls.on_timer(process, patterns.data(self.program.timers[index]))
            case {"Message": datum}:
                message = patterns.data(datum)
                if type(message) is Envelope:
                    sender, receiver = map(self.program.role_names.index, message[:2])
                    if receiver != step.role:
                        return
                    step.dialogue.names[SENDER] = Name(sender)
                    message = message.content
                cls.on_message(process, Number._of_process(SENDER), message)

    def _any_value(self, step: Step) -> object:
        if self.has_log:
            return Index._unknown(Sort.VALUE)
        return Value(step.dialogue.choose(self.program.values))

    def _leads(self, step: Step, process: object, writes: list[Any]) -> list[tuple[int, int]]:
        """Returns each term that the process may have come to lead, with the index of its claim."""
        # A set of voters changes in place, and one name or counter may replace another, without a
        # write.
        written = {variable for variable, _ in writes}
        for name, datum in step.given.items():
            if datum["voters"] or datum["names"] or self.has_log:
                written.add(step.index_of(name))

        indices = self.program.attributes[0]
        leads = []
        for index, claim in enumerate(self.program.claims):
            if not isinstance(claim, OneLeader) or step.role != 0:
                continue
            if not step.is_boot and written.isdisjoint(map(indices.get, claim.attributes)):
                continue

            try:
                with hiding_numbers():
                    terms = claim.terms(process)
            except Exception as error:
                why = f"may raise {type(error).__name__}; set its attributes in start"
                step.dialogue.refuse(why, claim.place)
            if any(type(term) is not Ballot for term in terms):
                why = "compares terms that are no q.Ballot; get each from self.epoch_above"
                step.dialogue.refuse(why, claim.place)
            leads += [(number_of(term), index) for term in terms]
        return leads

    @contextlib.contextmanager
    def _with_stand_ins(self, step: Step) -> Iterator[None]:
        """Replaces some built-in names in the user's modules, for the time of one handler.

        Code that reaches the real ones is refused as soon as it gives them a stand-in.
        """

        def numbers(*bounds: Any) -> Any:
            if len(bounds) == 1 and type(bounds[0]) is Number and bounds[0]._is_only("n"):
                return step.each("All", sys._getframe(1))
            return builtins.range(*bounds)

        def is_instance(value: Any, kind: Any, /) -> bool:
            # An alias from `typing` asks for the real type, and not for the pretended `__class__`.
            if isinstance(value, kind):
                return True
            return value.__class__ is not type(value) and issubclass(value.__class__, kind)

        stand_ins = {"set": Voters, "len": length, "range": numbers, "isinstance": is_instance}
        replaced = []
        for module in self._modules:
            for name, stand_in in stand_ins.items():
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
        own = [frame for frame in frames if self.program.is_own(frame.filename)]
        return type(error).__name__ + (f" in line {own[-1].lineno}" if own else "")
