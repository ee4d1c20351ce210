"""What every `Executor` must do. Each test runs the same class through each of them."""

import dataclasses
import inspect

import pytest
from conftest import ROOT, cases

import quorate as q
from quorate._api.remote_calls import Reply, Request
from quorate._check.loading import load
from quorate._check.subject import Subject
from quorate._check.supervision import ask
from quorate._execution.compiled.executor import CompiledExecutor
from quorate._execution.interface import Call, Executor
from quorate._execution.replay.executor import ReplayExecutor
from quorate._freezing.objects import Record
from quorate._retry import Choices, Reason

#: Each executor, with the choices that give it the members of a class.
EXECUTORS = {
    CompiledExecutor: {},
    ReplayExecutor: {"replayed": (Reason("processes", None),)},
}


class Store(q.Service):
    def get(self):
        return 7


class Client(q.Protocol, n=2, f=0):
    store = q.role(Store)
    total = q.durable(0)

    def start(self):
        self.seen = []

    async def on_input(self):
        value = await self.store.get()
        self.total += value
        self.output(value)

    def on_message(self, sender, message):
        self.seen.append(message)
        if message == "toss":
            self.send(sender, self.choose(["heads", "tails"]))
        if message == "fail":
            self.send(sender, "half done")
            raise KeyError(message)

    def invariant_small(self):
        assert self.total < 100


class Process:
    """Takes the steps of p0, each from the state that the one before has left."""

    def __init__(self, subject):
        network = (False, False, False, False, 0, False)
        self.executor = subject.attempt.driver(2, 0, 2, None, [], network, None).executors[0]
        self.codec = subject.attempt.runtime.codec
        self.state = self.codec.freeze(Record(total=0))
        self.steps = []
        self.take("start")

    def call(self, handler, *arguments, choices=()):
        return Call(handler, 0, 0, self.state, self.codec.freeze(arguments), choices)

    def take(self, handler, *arguments, choices=()):
        call = self.call(handler, *arguments, choices=choices)
        result = self.executor.step(call).result
        self.steps.append((call, result))
        self.state = result.state
        return list(self.codec.thaw(result.effects))

    def request(self):
        [(_, store, request)] = self.take("on_input", 0)
        assert type(request) is Request and request.method == "get"
        return store, Reply(request.number, "get", 7, None)

    def attribute(self, name):
        return self.codec.thaw(self.state)[name]


@pytest.fixture(params=EXECUTORS, ids=lambda kind: kind.__name__)
def process(request):
    subject = Subject(Client, "client")
    subject.choose(**EXECUTORS[request.param])
    process = Process(subject)
    assert type(process.executor) is request.param
    yield process
    subject.close()


def test_every_executor_is_tested_here():
    assert set(Executor.__subclasses__()) == set(EXECUTORS)


def test_a_result_depends_only_on_its_call(process):
    store, reply = process.request()
    process.take("on_message", q.Process(1), "hello")
    process.take("on_message", store, reply)

    for call, result in [*reversed(process.steps), *process.steps]:
        assert process.executor.step(call).result == result
    process.executor.audit()


def test_a_handler_waits_for_its_reply_while_others_run(process):
    store, reply = process.request()
    assert process.take("on_message", q.Process(1), "hello") == []
    assert (process.attribute("seen"), process.attribute("total")) == (["hello"], 0)

    assert process.take("on_message", store, reply) == [("output", 7)]
    assert process.attribute("total") == 7


def test_a_process_that_is_done_has_only_its_attributes(process):
    process.take("on_message", *process.request())
    assert process.codec.thaw(process.state) == {"seen": [], "total": 7}


def test_a_second_reply_is_ignored(process):
    store, reply = process.request()
    process.take("on_message", store, reply)

    before = process.state
    assert process.executor.lines(process.call("on_message", store, reply)) is None
    assert process.take("on_message", store, reply) == [] and process.state == before


@pytest.mark.parametrize(("choices", "side"), [((), "heads"), ((0,), "heads"), ((1,), "tails")])
def test_a_draw_is_reported_and_can_be_prescribed(process, choices, side):
    assert process.take("on_message", q.Process(1), "toss", choices=choices) == [("send", 1, side)]
    assert process.steps[-1][1].draws == [("choose", 2, ["heads", "tails"].index(side))]


def test_an_exception_undoes_its_step(process):
    before = process.state
    assert process.take("on_message", q.Process(1), "fail") == [] and process.state == before
    assert process.steps[-1][1].exception.startswith("KeyError: 'fail' (in on_message, line")


def test_its_lines_are_those_with_an_effect(process):
    source, first = inspect.getsourcelines(Client.on_message)
    places = process.executor.lines(process.call("on_message", q.Process(1), "hello"))
    assert [source[line - first].strip() for _, line in places] == ["self.seen.append(message)"]


def test_the_lines_of_a_step_that_ends_a_task_are_the_users(process):
    places = process.executor.lines(process.call("on_message", *process.request()))
    assert {file for file, _ in places} == {__file__}


def test_its_points_tell_the_branches_apart(process):
    calls = [process.call("on_message", q.Process(1), text) for text in ("hello", "toss")]
    plain, tossing = (process.executor.step(call).points for call in calls)
    assert plain and tossing & ~plain


def test_a_repetition_accepts_the_run_and_no_other(process):
    process.take("on_message", *process.request())
    repetition = process.executor.repetition()
    for call, result in process.steps:
        repetition.repeat(call, result)

    call = process.call("on_message", q.Process(1), "hello")
    unchanged = process.executor.step(call).result._replace(state=call.state)
    with pytest.raises(q.ProtocolError):
        repetition.repeat(call, unchanged)
    repetition.close()


def test_the_audit_refuses_a_handler_that_has_done_something_else(process, monkeypatch):
    process.take("on_message", q.Process(1), "hello")
    monkeypatch.setattr(
        Client.on_message, "__code__", (lambda self, sender, message: None).__code__
    )
    with pytest.raises(q.ProtocolError):
        process.executor.audit()


def test_a_design_cannot_be_changed():
    design = Subject(Client, "client").design
    for part in (design, design.model, design.members, design.predicates[0], Choices()):
        with pytest.raises(dataclasses.FrozenInstanceError):
            setattr(part, dataclasses.fields(part)[0].name, None)


def test_the_code_is_read_again_only_for_another_executor():
    subject = Subject(Client, "client")
    first = subject.design
    assert subject.choose(ordered=frozenset(["seen"])) and subject.design is first
    assert not subject.choose(ordered=frozenset(["seen"]))

    assert subject.choose(**EXECUTORS[ReplayExecutor]) and subject.design is not first
    assert subject.design.settings is first.settings
    assert subject.attempt.choices.ordered == {"seen"}


GALLERY = ROOT / "examples" / "designs"
#: A replay with clocks gets only random runs, so those designs are left out.
DESIGNS = [file.name for file in sorted(GALLERY.glob("*.py")) if "q.Clocks" not in file.read_text()]


@pytest.mark.parametrize("name", cases(DESIGNS, slow=DESIGNS[1:]))
@pytest.mark.parametrize("is_repaired", [False, True])
def test_the_executors_agree_on_the_gallery(name, is_repaired):
    answers = []
    for choices in EXECUTORS.values():
        repaired = load(str(GALLERY / name), "Repaired")
        subject = Subject(repaired if is_repaired else repaired.__base__, name)
        subject.choose(**choices)
        verdict = ask("check", subject, {})
        answers.append((verdict.outcome, verdict.violated))

    compiled, replayed = answers
    # A replay follows a loop only so often, and this design's liveness needs one without end.
    assert replayed == (("inconclusive", []) if name == "ghost_member.py" else compiled)
