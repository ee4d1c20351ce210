"""Conditions compare the attributes of a class as Python's `==` does, or refuse the operand."""

import asyncio
import collections
import copy
import dataclasses
import enum
import functools
import random
import shlex
from typing import NamedTuple

import pytest
from conftest import ROOT, quorate, seeds

import quorate as q

UPGRADE = "check never_reads_text.py -n 2 --require"
CASES = [
    (f"{UPGRADE} 'never mode != s'", 10, "violated"),
    (f"{UPGRADE} 'never owner != p1'", 2, 'at the start it is "p1"'),
    (f"{UPGRADE} 'never owner != \"p1\"'", 10, "violated"),
    (f"{UPGRADE} 'never stamp > 9007199254740992'", 10, "violated"),
    (f"{UPGRADE} 'never stamp > 9007199254740993'", 0, "proved"),
    (f"{UPGRADE} 'never reply != None'", 10, "violated"),
    ("check idle_is_minus_one.py:IdleIsNone -n 2", 12, "violated: no-deadlock"),
    ("check idle_is_minus_one.py:IdleIsMinusOne -n 2", 12, "violated: no-deadlock"),
    ("check timed_ping.py -n 2 --max-crashes 0", 20, "proved only if no process pauses: accuracy"),
]


@pytest.mark.parametrize(("command", "code", "text"), CASES, ids=[case[0] for case in CASES])
def test_a_case_gets_its_answer(command, code, text):
    done = quorate(*shlex.split(command), cwd=ROOT / "python" / "tests" / "cases")
    assert text in " ".join((done.stdout + done.stderr).split())
    assert done.returncode == code


class Role(enum.Enum):
    FOLLOWER = enum.auto()
    LEADER = enum.auto()


@dataclasses.dataclass(frozen=True)
class Vote:
    term: object
    voter: object


class Ballot(NamedTuple):
    number: int
    owner: int


def ask(content, condition):
    """Returns the outcome of `never CONDITION` for a process whose attribute x is `content`."""

    class Holder(q.Protocol):
        problem, faults = None, "none"

        def start(self):
            self.x = content()

        # No message comes, but a condition may name only what the code has.
        def on_message(self, sender, message):
            self.x = LEAVES, Vote

    return q.check(Holder, n=2, f=0, max_timeouts=0, require=f"never {condition}").outcome


#: Data that differs only in case, blanks, quotes or rounding, or that looks like other data.
LEAVES = [
    *(None, True, False, 0, 1, -1, 1.0, 1.5, 2**53, 2**53 + 1, float(2**53), 2**70, 2**70 + 1),
    *("s", "S", "a b", "ab", "'s'", "None", "True", "p1", "1", "", "a and b", "x, (y then"),
]


CONTAINERS = tuple | list | frozenset | dict


def draw(rng, depth, is_key=False):
    kind = rng.randrange(1 if depth == 0 else 4 if is_key else 6)
    if kind == 0:
        return rng.choice(LEAVES)
    keys = [draw(rng, depth - 1, True) for _ in range(2)]
    some = keys[: rng.randrange(3)]
    return [Vote(*keys), tuple(some), frozenset(some), some, {keys[0]: keys[1]}][kind - 1]


@pytest.mark.parametrize("half", [0, 1])
def test_equality_in_a_condition_is_that_of_python(half):
    pairs = [(a, b) for a in LEAVES for b in LEAVES if a == b or str(a).lower() == str(b).lower()]
    for seed in seeds(short=20, full=1500):
        rng = random.Random(seed)
        held = draw(rng, seed % 3)
        others = (draw(rng, seed % 3) for _ in range(1000))
        pairs += [(held, held), (held, next(it for it in others if type(it) is type(held)))]
    for held, other in pairs[half * len(pairs) // 2 : (half + 1) * len(pairs) // 2]:
        try:
            outcome = ask(functools.partial(copy.deepcopy, held), f"x = {other!r}")
        except q.QuestionError:
            # An object is not told from the tuple of its fields, which a named tuple equals.
            # Nor is a text within other data told from the number that it looks like.
            doubts = ["Vote"] + ["'1'", "'p1'", "'True'"] * isinstance(held, CONTAINERS)
            assert any(doubt in repr(held) + repr(other) for doubt in doubts) and held != other
            continue
        # Who compares a text with a number has probably forgotten the quotes, or added them.
        is_numeric = [isinstance(leaf, int | float) for leaf in (held, other)]
        if str in (type(held), type(other)) and any(is_numeric):
            assert outcome == "inconclusive", (held, other)
        else:
            assert outcome == ("violated" if held == other else "proved"), (held, other)


@pytest.mark.parametrize(
    ("content", "condition", "outcome"),
    [
        (lambda: Role.LEADER, "x = LEADER", "violated"),
        (lambda: Role.LEADER, "x = Role.LEADER", "violated"),
        (lambda: Role.LEADER, "x = follower", "proved"),
        (lambda: Vote(3, q.Process(1)), "x = Vote", "violated"),
        (lambda: Vote(3, q.Process(1)), "x.term > 2 and x.voter = p1", "violated"),
        (lambda: Ballot(1, 0), "x = Ballot(owner=0, number=1)", "violated"),
        (lambda: collections.defaultdict(int, a=1), "x = {a: 1}", "violated"),
        (lambda: q.Process(1), "x = 1", "violated"),
        (lambda: 1, "x = p1", "violated"),
        (lambda: {q.Process(1)}, "x has p1", "violated"),
        (lambda: {q.Process(1)}, "x has p0", "proved"),
        (lambda: {q.Process(1)}, "x has 1", "inconclusive"),
        (lambda: {q.Process(1)}, "x = {0}", "proved"),
        (lambda: {q.Process(1)}, "x = {p1, 7}", "inconclusive"),
        (lambda: [q.Value(1)], "x = [0]", "proved"),
        (lambda: [q.Value(1)], "x = [2]", "inconclusive"),
        (lambda: ("vote", q.Value(1)), 'x = ("vote", 2)', "inconclusive"),
    ],
)
def test_an_object_is_tested_by_its_class_and_its_fields(content, condition, outcome):
    assert ask(content, condition) == outcome


@pytest.mark.parametrize(
    ("content", "condition", "reason"),
    [
        (lambda: Role.FOLLOWER, "x = LEADR", "did you mean LEADER?"),
        (lambda: Role.LEADER, "x = Rule.LEADER", "did you mean Role.LEADER?"),
        (lambda: Role.FOLLOWER, "x = 1", "its Enum has no member"),
        (lambda: Vote(3, 1), "x.trem > 2", "did you mean term?"),
        (lambda: Vote(3, 1), "x = Vote(3)", "Vote { term: 3, voter: 1 }"),
        (lambda: Ballot(1, 0), "x = (1, 0)", "may or may not mean"),
        *[
            (lambda: 1000, f"x = {operand}", "is no plain number")
            for operand in ["1_000", "0x3e8", "999+1", "Some(1000)", "q.Value(1)", "(1, _)"]
        ],
        *[(lambda: 5, f"x = {operand}", "may or may not") for operand in ["(5)", "Level.HIGH"]],
        (lambda: None, "x = none", "may or may not mean"),
        (lambda: Role.LEADER, "x = Role(2)", "its Enum has no member"),
        (lambda: (1, 0), "x = Ballot(1, 0)", "may or may not mean"),
        (lambda: collections.deque([7]), "x.0 = 7", "it has no part"),
        (lambda: 1, "x > many", "many is no number"),
        (lambda: q.Process(1), "x >= p7", "there is no process p7"),
    ],
)
def test_an_operand_that_does_not_fit_is_refused(content, condition, reason):
    with pytest.raises(q.QuestionError) as refusal:
        ask(content, condition)
    assert reason in str(refusal.value)


class Ledger:
    def __init__(self):
        self.balance = 10
        self.state = -1

    def withdraw(self, amount):
        self.balance -= amount
        self.last = -amount
        note_debt(self)
        return 0


def note_debt(ledger):
    ledger.debt = -1


@pytest.mark.parametrize("factory", [Ledger, lambda: Ledger()])
def test_an_attribute_of_a_served_object_does_not_pass_for_that_of_a_client(factory):
    class Client(q.Protocol, n=2, f=0):
        assumes = ("no-duplicates",)
        ledger = q.role(factory)

        def start(self):
            self.balance = self.last = self.debt = 0

        async def on_input(self):
            self.balance = self.last = await self.ledger.withdraw(10)

    for name in ["balance", "last", "debt"]:
        with pytest.raises(q.QuestionError, match=f"Write state.{name} "):
            q.check(Client, require=f"never {name} < 0")
    with pytest.raises(q.QuestionError, match="Write state.state "):
        q.check(Client, require="never state = None")
    with pytest.raises(q.QuestionError, match="Write state.balance "):
        q.check(Client, require=["never balance < 0", "never p0: last = 0"])
    assert q.check(Client, require="never state.balance < 0").outcome == "violated"
    assert q.check(Client, require="never p0: balance < 0").outcome == "proved"


class Versions(q.Protocol, n=1, f=0):
    def start(self):
        self.value = "v0"
        self.expected = "v1"

    def on_input(self):
        self.value = f"v{len(self.value) - 1}"
        assert self.value, "value is not as expected"


@pytest.mark.parametrize("operand", ["expected", "not v0"])
def test_an_expression_does_not_pass_for_a_text(operand):
    with pytest.raises(q.QuestionError, match=f"cannot compute `{operand}`"):
        q.check(Versions, require=f"never value = {operand}")


class Counting(q.Protocol):
    def start(self):
        self.got = 0

    def on_message(self, sender, message):
        self.got += 1


class AcksFirst(q.Protocol, n=1, f=0):
    peer = q.role(Counting)

    def start(self):
        self.saved = 0

    async def on_input(self):
        self.send(self.peer[0], "ack")
        await asyncio.sleep(0)
        self.saved += 1


def test_a_message_may_arrive_before_a_change_in_the_next_turn_of_the_loop():
    class Watched(AcksFirst):
        def invariant_saved(self, peer):
            return self.saved >= peer[0].got

    assert q.check(Watched).outcome == "violated"
    with pytest.raises(q.QuestionError, match="between two turns"):
        q.check(AcksFirst, require="never saved = 0 and got = 1")


class Busy(q.Protocol, n=1, f=0):
    def start(self):
        self.busy = 0

    async def work(self):
        self.busy -= 1
        await asyncio.sleep(1)

    def invariant_idle(self):
        return self.busy == 0


def counted(method):
    @functools.wraps(method)
    def wrapper(self):
        self.busy += 1
        return method(self)

    return wrapper


class ReturnsCoroutine(Busy):
    def on_input(self):
        self.busy += 1
        return self.work()


class Decorated(Busy):
    @counted
    async def on_input(self):
        await self.work()


class NamedAsInAsyncio(Busy):
    def _on_timeout(self, done):
        self.busy += 1
        done.set_result(None)

    async def on_input(self):
        loop = asyncio.get_running_loop()
        done = loop.create_future()
        loop.call_later(1, self._on_timeout, done)
        await done
        await self.work()


@pytest.mark.parametrize("protocol", [ReturnsCoroutine, Decorated, NamedAsInAsyncio])
def test_what_a_plain_function_changes_is_seen_before_a_task_undoes_it(protocol):
    assert q.check(protocol).outcome == "violated"


class Pool:
    def __init__(self):
        self.queued = 0

    def submit(self):
        self.queued += 1
        return self.work()

    async def work(self):
        self.queued -= 1
        await asyncio.sleep(0)

    def peek(self):
        return self.queued


class Peeking(q.Protocol, n=1, f=0):
    assumes = ["no-duplicates"]
    pool = q.role(Pool)

    async def on_input(self):
        _, queued = await asyncio.gather(self.pool.submit(), self.pool.peek())
        assert queued == 0


def test_a_call_may_come_between_a_plain_method_and_the_coroutine_that_it_returns():
    assert q.check(Peeking).outcome == "violated"


class Alias:
    def __get__(self, process, owner):
        return self if process is None else process.hidden

    def __set__(self, process, value):
        process.hidden = value


class Aliased(q.Protocol):
    x = Alias()

    def start(self):
        self.x = 2


class BesideAlias(q.Protocol, n=1, f=0):
    other = q.role(Aliased)

    def start(self):
        self.x = 0


class Popping(q.Protocol, n=1, f=0):
    x = 2

    def start(self):
        self.x = 0

    def on_input(self):
        self.__dict__.pop("x")


class Computing(q.Protocol, n=1, f=0):
    def __getattr__(self, name):
        if name == "x":
            return 2
        raise AttributeError(name)

    def start(self):
        self.x = 0

    def on_input(self):
        del self.x


@pytest.mark.parametrize("protocol", [BesideAlias, Popping, Computing])
def test_a_value_outside_the_attributes_of_a_process_prevents_a_proof(protocol):
    with pytest.raises(q.QuestionError, match="A condition cannot see"):
        q.check(protocol, require="never x = 2")


class Buffering(q.Protocol, n=1, f=0):
    def start(self):
        self.buffer = b""

    def on_input(self):
        self.buffer = bytes([1])


def test_a_condition_is_not_proved_of_the_content_of_bytes():
    assert q.check(Buffering, require="never buffer has 1").outcome == "inconclusive"
