"""`all_sizes=True` proves a Paxos as it is written, or names the line that is not anonymous."""

import json
import types

import pytest
from conftest import ROOT, quorate

import quorate as q
from quorate._api.step import Step
from quorate._check.loading import load
from quorate._check.subject import Subject
from quorate._proofs import anonymous

RIGHT = ROOT / "python" / "tests" / "cases" / "termination" / "right.py"

IMPORTS = "import quorate as q\n"
START = "    def start(self):\n"
WAIT = 'self.set_timer("retry", ms=60 * (self.me + 1))'
PREPARE = 'self.broadcast(("prepare", self.mine))'
VALUE = "self.wish if self.best is None else self.best[1]"
QUORUM = "len(self.heard) > self.n // 2"
IS_FAST = "len(self.heard) is (2 if self.phase else None)"


def changed(replacements):
    source = RIGHT.read_text()
    for old, new in replacements:
        assert old in source, old
        source = source.replace(old, new)
    return source


@pytest.fixture
def check(write):
    """Checks the right Paxos for all sizes, with some texts replaced wherever they occur."""

    def check(*replacements, **options):
        cls = load(str(write(changed(replacements))), None)
        return q.check(cls, all_sizes=True, verbose=True, **options)

    return check


def in_one_line(verdict):
    return " ".join(str(verdict).split())


def test_a_class_gets_the_whole_theorem_and_a_certificate(tmp_path):
    certificate = tmp_path / "proof.json"
    answer = quorate("check", RIGHT, "--all-sizes", "-v", "--certificate", certificate)
    assert answer.returncode == 0, answer.stderr
    assert answer.stdout.startswith("proved safe for all n > 2f and all ballots")
    assert "terminates if in the end one process tries alone" in in_one_line(answer.stdout)
    assert "`promised = d, vote = (c, 0)`" in in_one_line(answer.stdout)

    verified = quorate("prove", "verify", certificate)
    assert verified.returncode == 0 and "termination for all n > 2f" in verified.stdout
    assert "its timeouts outlast all messages" in in_one_line(verified.stdout)

    stored = json.loads(certificate.read_text())
    stored["all_sizes"]["theorem"]["sizes"]["n"] = [5, 2]
    certificate.write_text(json.dumps(stored))
    assert "about no size" in quorate("prove", "verify", certificate).stderr


def loop(processes, message="self.mine"):
    return f'for p in {processes}:\n            self.send(p, ("prepare", {message}))'


STYLES = {
    "true division": [(QUORUM, "len(self.heard) > self.n / 2")],
    "doubled count": [(QUORUM, "2 * len(self.heard) > self.n")],
    "equality": [(QUORUM, "len(self.heard) == self.n // 2 + 1")],
    "negation": [(QUORUM, "not self.n // 2 >= len(self.heard)")],
    "ceiling": [(QUORUM, "len(self.heard) >= -(-(self.n + 1) // 2)")],
    "all but f": [(QUORUM, "len(self.heard) >= self.n - self.f")],
    "stored quorum": [
        (QUORUM, "len(self.heard) >= self.quorum"),
        (START, START + "        self.quorum = self.n // 2 + 1\n"),
    ],
    "loop over all": [(PREPARE, loop("range(self.n)"))],
    "loop over the others": [
        (PREPARE, loop("self.others") + '\n        self.send(self.me, ("prepare", self.mine))')
    ],
    "exact float": [(QUORUM, "len(self.heard) > self.n * 0.5")],
    "two loops with one variable": [(PREPARE, "\n        ".join([loop("range(self.n)")] * 2))],
    "parameter": [
        (START, "    slack = q.parameter(0, 1)\n\n" + START),
        (QUORUM, "len(self.heard) - self.slack > self.n // 2"),
    ],
}


@pytest.mark.parametrize("style", STYLES)
def test_each_way_to_count_and_to_send_is_proved(check, style):
    verdict = check(*STYLES[style], require="agreement")
    assert verdict.proved, verdict


def then(*lines):
    """Returns the replacement that adds some lines after the broadcast of a prepare."""
    return PREPARE, "\n        ".join([PREPARE, *lines])


def attempt(statement, caught="Exception"):
    return then("try:", f"    {statement}", f"except {caught}:", "    pass")


def hook(name):
    return START, f"    def {name}(self, *_):\n        pass\n\n{START}"


#: Most of these were once proved, although some group violates them. Each has its reason.
NOT_ANONYMOUS = {
    "a cached property keeps the value of an old ballot": (
        "cached_property",
        (IMPORTS, "import functools\n\n" + IMPORTS),
        (VALUE, "self.proposal"),
        (
            START,
            "    @functools.cached_property\n"
            f"    def proposal(self):\n        return {VALUE}\n\n{START}",
        ),
    ),
    "vars drops the vote": ("vars(self)", (WAIT, f"{WAIT}\n        vars(self).update(vote=None)")),
    "a descriptor drops the reports": (
        "is a descriptor",
        (IMPORTS, IMPORTS + "class Deaf:\n    __get__ = __set__ = lambda *_: None\n"),
        (START, "    best = Deaf()\n\n" + START),
    ),
    "an own send counts the rounds of a loop": (
        "your own code in a loop",
        (PREPARE, loop("range(self.n)")),
        (START, "    def send(self, to, message):\n        super().send(to, message)\n\n" + START),
    ),
    "an iterator runs out in a loop": (
        "does more with all processes than send",
        (PREPARE, "rest = iter([self.mine])\n        " + loop("range(self.n)", "*rest")),
    ),
    "a value names the timer that 0 cancels": (
        "names a timer by data",
        (WAIT, "self.set_timer(self.wish, ms=60)\n        self.cancel_timer(0)"),
    ),
    "a duration is too long from n = 4 on": (
        "more than a day",
        (WAIT, 'self.set_timer("retry", ms=60 + 30_000_000 * self.me)'),
    ),
    "n is compared with a complex number": (
        "needs the value of n",
        (QUORUM, f"{QUORUM} or self.n == 3 + 0j"),
    ),
    "n is compared by identity": (
        "by their identity",
        (IMPORTS, "import operator\n\n" + IMPORTS),
        (QUORUM, f"{QUORUM} or operator.is_(self.n, 3)"),
    ),
    "a size is compared by identity with one of two constants": (
        "by their identity",
        (START, f"    def __is_fast(self):\n        return {IS_FAST}\n\n{START}"),
        (QUORUM, f"{QUORUM} or self.__is_fast()"),
    ),
    "only the stand-in for set lacks a method": (
        "looks at set itself",
        (QUORUM, f"{QUORUM} or getattr(set, 'discard', None)"),
    ),
    "only the real set is an abstract set": (
        "looks at set itself",
        (QUORUM, f"{QUORUM} or issubclass(set, typing.AbstractSet)"),
        ("import quorate as q", "import typing\nimport quorate as q"),
    ),
    "the real isinstance has another name": (
        "builtins.isinstance",
        (QUORUM, f"{QUORUM} or is_a(self.n, typing.Union[int, float])"),
        (IMPORTS, f"{IMPORTS}import typing\nis_a = isinstance\n"),
    ),
    "the real isinstance comes from its module": (
        "builtins.isinstance",
        (QUORUM, f"{QUORUM} or builtins.isinstance(self.n, typing.Union[int, float])"),
        (IMPORTS, f"{IMPORTS}import builtins, typing\n"),
    ),
    "an alias hides that a hash is asked for": (
        "uses collections.abc.Hashable",
        (QUORUM, f"{QUORUM} or not isinstance(self.heard, Key)"),
        (IMPORTS, f"{IMPORTS}import typing\nKey = typing.Optional[typing.Hashable]\n"),
    ),
    "a protocol asks for a method that only a stand-in has": (
        "uses Indexed",
        (QUORUM, f"{QUORUM} or not isinstance(self.heard, Indexed)"),
        (
            IMPORTS,
            f"{IMPORTS}import typing\n@typing.runtime_checkable\n"
            "class Indexed(typing.Protocol):\n    def __getitem__(self, key): ...\n",
        ),
    ),
    "getattr asks for a method that only a stand-in has": (
        "inspects data with __getitem__",
        (QUORUM, f"{QUORUM} or not getattr(self.heard, '__getitem__', None)"),
    ),
    "a formula grows with each message": (
        "divides a formula in n and f again and again",
        (START, f"{START}        self.pause = 10 * self.n\n"),
        (
            "        match message:\n",
            "        self.pause += self.pause // 2\n        match message:\n",
        ),
    ),
    "a method that only a stand-in has is named, and not called": (
        "inspects data with __getitem__",
        (QUORUM, f"{QUORUM} or not self.heard.__getitem__"),
    ),
    "a special name is a constant of the module": (
        "inspects data with __hash__",
        (QUORUM, f"{QUORUM} or not getattr(self.heard, NAME)"),
        (IMPORTS, f"{IMPORTS}NAME = '__hash__'\n"),
    ),
    "a pattern asks for a special name": (
        "inspects data with __hash__",
        then("match self.heard:", "    case object(__hash__=None): self.decide(self.wish)"),
    ),
    "the real type comes from its module": (
        "uses type, which",
        (QUORUM, f"{QUORUM} or builtins.type(self.n) == int"),
        (IMPORTS, f"{IMPORTS}import builtins\n"),
    ),
    "a library counts references": (
        "uses sys.getrefcount",
        (QUORUM, f"{QUORUM} or sys.getrefcount(self.n) > 9"),
        (IMPORTS, f"{IMPORTS}import sys\n"),
    ),
    "a library calls a function only for a stand-in": (
        "uses json.dumps",
        (QUORUM, f"{QUORUM} or ENCODE[0](self.n) != 'null'"),
        (
            IMPORTS,
            f"{IMPORTS}import functools, json\n"
            "ENCODE = [functools.partial(json.dumps, default=lambda _: None)]\n",
        ),
    ),
    "a metaclass answers isinstance": (
        "uses Whole",
        (QUORUM, f"{QUORUM} or isinstance(self.n, Whole)"),
        (
            IMPORTS,
            f"{IMPORTS}class Exact(type):\n"
            "    def __instancecheck__(cls, thing): return type(thing) is int\n"
            "class Whole(metaclass=Exact): pass\n",
        ),
    ),
    "an error names a type": (
        "uses type, which may inspect data",
        then("assert self.mine, type(self.mine).__name__"),
    ),
    "a name is logged": ("into text", then('f"{self.me} asks"')),
    "an enum names the timer that its text cancels": (
        "names a timer by data",
        (IMPORTS, f"{IMPORTS}import enum\nclass Timer(str, enum.Enum):\n    LATE = 'late'\n"),
        then("self.set_timer(Timer.LATE, ms=60)", "self.cancel_timer('late')"),
    ),
    "a set of the module decides what comes first": (
        "order of a set",
        (IMPORTS, f"{IMPORTS}SOURCES = {{'own', 'reported'}}\n"),
        then("for source in SOURCES: break"),
    ),
    "a local set decides what comes first": (
        "order of a set",
        then("sources = {'own', 'reported'} - {'none'}", "first = next(iter(sources))"),
    ),
    "a lambda looks at set": (
        "looks at set itself",
        (QUORUM, f"{QUORUM} or is_real()"),
        ("import quorate as q", "import quorate as q\nis_real = lambda: getattr(set, 'pop', 0)"),
    ),
    "a list gains ever more sets": (
        "sets of senders in self.all",
        (START, f"{START}        self.all = []\n"),
        then("self.all += [set() for _ in range(40)]", "for s in self.all: s.add(self.me)"),
    ),
    "a threshold is rounded twice": (
        "rounded number",
        (QUORUM, "len(self.heard) > self.n / 98 * 49"),
    ),
    "a threshold is no short fraction": (
        "no short formula",
        (QUORUM, "len(self.heard) > self.n * 0.51"),
    ),
    "a dict by sender is no attribute": (
        "uses a process as a key",
        ("self.heard.add(sender)", "self.heard.add(sender); {sender: None}"),
    ),
    "a process counts a number": (
        "counts something other",
        (PREPARE, f"{PREPARE}; self.heard.add(0)"),
    ),
    "a call past the class sends an accept, and its error is caught": (
        "through self or super()",
        attempt('q.Protocol.broadcast(self, ("accept", self.mine, self.wish))'),
    ),
    "only the stand-in for set lacks a method, and the error is caught": (
        "looks at set itself",
        attempt("set.union(self.heard); self.decide(self.wish)"),
    ),
    "an error that a stand-in might have caused is caught": (
        "raises AttributeError, which is caught",
        attempt("int.union(self.heard); self.decide(self.wish)"),
    ),
    "only the stand-in for n is no int, and the error is caught": (
        "raises TypeError, which is caught",
        attempt("int.bit_length(self.n); self.decide(self.wish)"),
    ),
    "a loop raises only if there are others": (
        "leaves a loop over processes by an exception",
        then(
            "try:",
            "    for p in self.others:",
            "        self.send(p, undefined)",
            "    self.decide(self.wish)",
            "except NameError:",
            "    pass",
        ),
    ),
    "a subscript in a loop may add a key only if there are others": (
        "looks into self.phase in a loop over processes",
        then("for p in self.others:", "    self.send(p, self.phase[0])"),
    ),
    "the variable of a loop tells whether there are others": (
        "may use p outside its loop",
        then("p = None", loop("self.others"), "if p is None:", "    self.decide(self.wish)"),
    ),
    "locals has the variable of a loop only if there are others": (
        "may use p outside its loop",
        then(loop("self.others"), 'if "p" not in locals():', "    self.decide(self.wish)"),
    ),
    "two decimal fractions cancel, but not in a run": (
        "a float that a run may round",
        (QUORUM, "len(self.heard) > (self.n + 0.1) / 2 - 0.05"),
    ),
    "a large float swallows n": (
        "a float that a run may round",
        (QUORUM, "len(self.heard) > (self.n + 2**60) / 2 - 2**59"),
    ),
    "__init__ empties a set": (
        "looks into a set of senders",
        ("self.heard.add(sender)", "self.heard.__init__(); self.heard.add(sender)"),
    ),
    "a duration is positive, which its formula does not show": (
        "cannot show that it never runs for less than 0 ms",
        ("(self.me + 1)", "(self.n - self.me)"),
    ),
    "the factors of a threshold are too large together": (
        "protocol.py:49 has a threshold that is no short formula",
        (QUORUM, "len(self.heard) > (self.n * 999 // 1000 + 1) * 999 // 1997"),
    ),
}


@pytest.mark.parametrize("story", NOT_ANONYMOUS)
def test_a_handler_that_is_not_anonymous_is_refused_with_the_reason(write, story):
    """With n = 1 no search follows for long, and the stand-ins are the same for all sizes."""
    reason, *replacements = NOT_ANONYMOUS[story]
    cls = load(str(write(changed(replacements))), None)
    verdict = q.check(cls, all_sizes=True, n=1, f=0, require="agreement")
    assert verdict.outcome == "inconclusive" and reason in in_one_line(verdict), verdict


def machine_of(write, *replacements):
    """Returns the machine of a changed Paxos, or the reason why it has none."""
    subject = Subject(load(str(write(changed(replacements))), None), "it")
    return subject.description()["anonymous"](2, [])


@pytest.mark.parametrize("name", ["__setattr__", "__getattribute__", "__delattr__"])
def test_a_hook_for_attributes_is_refused(write, name):
    """The proof skipped a `__setattr__` that dropped every vote."""
    assert machine_of(write, hook(name)).startswith(f"line 16 defines {name}")


@pytest.mark.parametrize(
    ("statement", "reason"),
    [("del self.vote", "deletes self.vote"), ('self.best = float("nan")', "a NaN in self.best")],
)
def test_a_state_that_a_search_refuses_is_refused(write, statement, reason):
    machine = machine_of(
        write, ("        if self.chosen is not None:", f"        {statement}\n        if False:")
    )
    nothing = {"Datum": machine.program.patterns.datum(None, "nothing")}
    reply = json.loads(machine.run(json.dumps(["Boot", [nothing, nothing]])))
    assert reason in reply["Refuses"]


def test_no_method_of_protocol_mistakes_the_step_of_the_proof_for_its_own():
    """Both had `effects`, so `Protocol.broadcast` raised an error that a handler could catch."""
    ordinary = Step(types.SimpleNamespace(classes=[], n=0), "start", 0, ())
    of_proof = anonymous.Step(types.SimpleNamespace(has_log=False), [], False)
    common = set(dir(ordinary)) & set(dir(of_proof))
    assert {name for name in common if not name.startswith("__")} == {"read_size"}


def test_a_handler_cannot_catch_the_failure_of_an_invalid_decision(check):
    """A run decides None and raises nothing. The proof raised an error, and saw no decision."""
    verdict = check(attempt("self.decide(self.chosen)", "ValueError"), n=1, f=0)
    assert verdict.violated, verdict


ENTER = "    def enter(self, heard=set()):\n        self.heard = heard\n\n"
SHARED = {
    "a default argument of enter": [(START, ENTER + START), then("self.enter()")],
    "the global NOBODY": [
        (IMPORTS, IMPORTS + "NOBODY = set()\n"),
        ('"one", set()', '"one", NOBODY'),
    ],
}


@pytest.mark.parametrize("name", SHARED)
def test_a_shared_set_is_refused_as_in_a_search(check, name):
    """The proof took it for a new set each time, although a run never empties it."""
    with pytest.raises(q.ProtocolError, match=f"{name}, which all processes share"):
        check(*SHARED[name], require="agreement")


def test_a_float_is_no_receiver(check):
    """The proof took sender / 1 for the sender, although a run raises a ValueError."""
    verdict = check(("send(sender,", "send(sender / 1,"), require="agreement")
    assert verdict.violated == ["no-exception"], verdict


def test_a_private_slot_is_kept(check):
    """The proof lost the slot between two steps, and with it the branch that decides at once."""
    box = 'class Box:\n    __slots__ = ("__on",)\n    def __init__(self):\n        self.__on = 1\n'
    verdict = check(
        (IMPORTS, IMPORTS + box),
        (START, START + "        self.box = Box()\n"),
        (QUORUM, f'{QUORUM} or hasattr(self.box, "_Box__on")'),
        require="agreement",
    )
    assert verdict.violated == ["agreement"], verdict


def test_an_identity_with_one_of_two_constants_is_refused_as_in_a_search(check):
    with pytest.raises(q.ProtocolError, match="`is` cannot tell its parts apart"):
        check((QUORUM, f"{QUORUM} or {IS_FAST}"))


@pytest.mark.parametrize("name", ["self.me", pytest.param("sender", marks=pytest.mark.full_size)])
def test_a_stored_sum_with_a_name_stays_no_process(check, name):
    verdict = check(
        (START, f"{START}        self.rank = None\n"),
        (
            "        match message:\n",
            f"        before, self.rank = self.rank, {name} + 0\n        match message:\n",
        ),
        (QUORUM, f"{QUORUM} or isinstance(before, q.Process)"),
        require="agreement",
    )
    assert verdict.proved, verdict


@pytest.mark.parametrize(
    "test",
    [
        "isinstance(self.n, typing.Union[int, float])",
        "isinstance(sender, typing.Optional[q.Process])",
        "isinstance(self.heard, typing.Set)",
        "isinstance(self.heard, set | frozenset)",
        "isinstance(typing.cast(set[int], self.heard), (list, set))",
    ],
)
def test_an_alias_from_typing_knows_a_stand_in(check, test):
    verdict = check(
        ("import quorate as q", "import typing\nimport quorate as q"),
        (QUORUM, f"{QUORUM} or not {test}"),
        require="agreement",
    )
    assert verdict.proved, verdict


LIBRARIES = """
import abc, collections, dataclasses, enum, functools, heapq, logging, math, operator, sys, typing
from collections.abc import Mapping

log = logging.getLogger(__name__)
BY_BALLOT = operator.itemgetter(0)
LOOK_UP = {"one": 1}.get
Name = typing.NewType("Name", str)
KINDS = frozenset({"one", "two"})
T = typing.TypeVar("T")

@dataclasses.dataclass(frozen=True, order=True)
class Vote(abc.ABC, typing.Generic[T]):
    ballot: q.Ballot
    value: T

class Timer(str, enum.Enum):
    RETRY = "retry"

class Shape(typing.Protocol):
    def area(self): ...

class Base(abc.ABC):
    @abc.abstractmethod
    def area(self): ...

@functools.total_ordering
@dataclasses.dataclass(frozen=True, slots=True)
class Square(Base, Shape):
    side: int = 1
    def __post_init__(self): assert self.side
    def __lt__(self, other): return self.side < other.side
    @property
    def area(self): return self.side**2
    @staticmethod
    def unit(): return Square()

class Pair(typing.NamedTuple):
    left: int = 0

class Colour(enum.IntEnum):
    RED = enum.auto()

@functools.singledispatch
def size(thing): return 0

def ordinary():
    log.debug("%s", Colour.RED.name)
    print("______"[:0], end="", file=sys.stderr)
    assert "one" in KINDS | {"three", "four"} and sorted(KINDS)
    assert any(kind == "two" for kind in KINDS)
    parts = dataclasses.replace(Square.unit(), side=2), Pair()._replace()
    heapq.heapify([math.ceil(0.5), LOOK_UP(Name("one")), size(parts), BY_BALLOT([1])])
    return isinstance(collections.OrderedDict(), Mapping) and getattr(parts[0], "area", None)
"""


def test_the_usual_libraries_are_no_reflection(check):
    verdict = check(
        ('"retry"', "Timer.RETRY"),
        (IMPORTS, IMPORTS + LIBRARIES),
        (QUORUM, f"{QUORUM} and ordinary()"),
        ("ballot, (ballot, value)", "ballot, Vote(ballot, value)"),
        ("self.best[1]", "self.best.value"),
        require="agreement",
    )
    assert verdict.proved and "for all n" in in_one_line(verdict), verdict


SETS = "CONFIG = {'ms': 5, 'kinds': {'a', 'b'}}\nTABLE = {'a': 1, 'b': 2}\n"


@pytest.mark.parametrize(
    "statements",
    [
        "first, _ = CONFIG['kinds']",
        "first, _ = CONFIG.get(self.phase)",
        "first, _ = [*CONFIG.values()][1]",
        "first, _ = TABLE.keys() - {'c'}",
        "keys = TABLE.keys(); first, _ = keys & keys",
        "kinds = {'a'}; kinds.add('b'); first, _ = kinds",
        "first, _ = {'a'} | {'b'}",
        "self.kinds = {'a', 'b'}; first, _ = self.kinds; self.kinds = None",
        "first = sorted(set(TABLE), key=len)[0]",
        "first, _ = self.kinds_by_default()",
        "any((first := kind) for kind in CONFIG['kinds'])",
        "options = {}; options['kinds'] = {self.phase, self.wish}",
        "first, _ = set[str](TABLE)",
        "first, _ = frozenset().union('a', 'b')",
        "self.spare.add('a')",
        "look_up = CONFIG.get",
        "first = min({self.vote, self.best})",
    ],
)
def test_each_way_to_the_order_of_a_set_is_refused(write, statements):
    """The verdict on each would depend on PYTHONHASHSEED."""
    method = "    def kinds_by_default(self, kinds=frozenset('ab')):\n        return kinds\n\n"
    methods = method if "by_default" in statements else ""
    why = machine_of(write, (IMPORTS, IMPORTS + SETS), (START, methods + START), then(statements))
    assert "order of a set" in why


def test_a_set_whose_order_is_not_read_is_no_obstacle(write):
    uses = then(
        "pause = 2 * CONFIG['ms']",
        "assert self.choose({'a', 'b'}), f'none of {CONFIG[\"kinds\"]}'",
        "is_known = 'a' in CONFIG['kinds'] and 'ms' in CONFIG and len(TABLE.keys() - {'a'})",
    )
    assert not isinstance(machine_of(write, (IMPORTS, IMPORTS + SETS), uses), str)


def test_a_set_in_an_invariant_is_no_obstacle(write):
    invariant = (
        "    @staticmethod\n    def invariant_same(processes):\n"
        "        values = {p.chosen for p in processes} - {None}\n"
        "        return len(values) < 2\n\n"
    )
    assert not isinstance(machine_of(write, (START, invariant + START)), str)


UNREADABLE = {
    "CFG()": "class Cfg:\n    def __getattr__(self, key): raise KeyError(key)\n"
    "    def __call__(self): return 1\nCFG = Cfg()\n",
    "Base.tag": "class Abstract:\n    def __get__(self, *_): raise NotImplementedError\n"
    "class Base:\n    tag = Abstract()\n",
    "CFG['a']": "import collections.abc\nclass Cfg(collections.abc.Mapping):\n"
    "    def __getitem__(self, key): return 1\n    def __len__(self): return 1\n"
    "    def __iter__(self): raise NotImplementedError\nCFG = Cfg()\n",
}


@pytest.mark.parametrize("use", UNREADABLE)
def test_an_object_that_fails_when_it_is_examined_is_no_defect(write, use):
    source = changed([(IMPORTS, IMPORTS + UNREADABLE[use]), then(f"if self.mine is None: {use}")])
    assert q.check(load(str(write(source)), "Paxos"), n=1, f=0, require="agreement").proved


def test_a_search_says_that_it_has_tried_one_order_of_a_set_of_texts(write):
    cls = load(str(write(changed([then("for source in {'own', 'reported'}: break")]))), None)
    assert "tried in one order" in in_one_line(q.check(cls, n=1, f=0, no_theorem=True))


@pytest.mark.parametrize("name", ["quorum-intersection", "quorum-availability"])
def test_a_requirement_on_quorums_is_not_dropped(check, name):
    """The proof with ballots does not judge it, so it must not say "proved"."""
    with pytest.raises(ValueError, match=name):
        check(require=name)


def test_an_invariant_may_have_the_name_of_a_requirement_on_quorums(check):
    invariant = "    def invariant_quorum_intersection(self):\n        return not self.heard\n\n"
    verdict = check((START, invariant + START), require="quorum-intersection")
    assert not verdict.proved and "quorum-intersection" in str(verdict), verdict


def test_an_invariant_with_the_name_of_a_standard_requirement_is_told_so(check):
    invariant = "    def invariant_integrity(self):\n        return not self.heard\n\n"
    with pytest.raises(q.ProtocolError, match="consensus has a requirement integrity"):
        check((START, invariant + START))


def test_a_stand_in_takes_no_keyword_that_the_real_method_does_not(check):
    late = "if len(self.heard) > 5: self.heard.add(member=sender)"
    verdict = check(
        ("self.heard.add(sender)", f"self.heard.add(sender)\n{' ' * 16}{late}"), budget="1s"
    )
    assert not verdict.proved, verdict


def test_a_negative_zero_keeps_its_sign(check):
    verdict = check(
        (START, f"{START}        self.plus, self.minus = 0.0, -0.0\n"),
        (QUORUM, f"{QUORUM} or str(self.plus) == str(self.minus)"),
        require="agreement",
    )
    assert verdict.proved, verdict


@pytest.mark.parametrize("text", ["self.missing", '"\\ud800"'])
def test_data_that_cannot_be_printed_is_proved(check, text):
    kind = f"import enum\nclass Odd(enum.Enum):\n    A = 1\n    def __str__(self): return {text}\n"
    verdict = check(
        (IMPORTS, IMPORTS + kind),
        (START, f"{START}        self.odd = Odd.A, 10**5000\n"),
        require="agreement",
    )
    assert verdict.proved, verdict


def test_the_fields_of_a_record_keep_their_order(check):
    """In alphabetical order the ballot came first, which hid that votes are ranked by value."""
    vote = "class Vote(q.Message):\n    value: q.Value\n    ballot: q.Ballot\n"
    verdict = check(
        (IMPORTS, IMPORTS + vote),
        ("ballot, (ballot, value)", "ballot, Vote(value, ballot)"),
        ("vote > self.best", "[*vars(vote).values()] > [*vars(self.best).values()]"),
        ("self.best[1]", "self.best.value"),
        require="agreement",
        budget="1s",
    )
    assert not verdict.proved, verdict


def test_an_undecorated_subclass_of_a_dataclass_is_data(check):
    """It has no options of its own, and looking those up raised a KeyError."""
    classes = (
        "import dataclasses\n@dataclasses.dataclass(frozen=True, order=True)\n"
        "class Pair:\n    ballot: q.Ballot\n    value: q.Value\nclass Vote(Pair):\n    pass\n"
    )
    verdict = check(
        (IMPORTS, IMPORTS + classes),
        ("ballot, (ballot, value)", "ballot, Vote(ballot, value)"),
        ("self.best[1]", "self.best.value"),
        require="agreement",
    )
    assert verdict.proved, verdict


def test_a_loop_that_catches_everything_ends(check):
    """The first read of an attribute interrupts a step, and this loop tried it again for ever."""
    retry = then(
        "while True:",
        "    try:",
        "        self.promised",
        "        break",
        "    except:",
        "        pass",
    )
    verdict = check(retry, require="agreement")
    assert verdict.proved, verdict


def test_a_quotient_is_a_float_as_in_a_run(check):
    """The stand-in for n / 1 once was an int, so the proof missed the branch of every run."""
    hasty = (QUORUM, f"{QUORUM} or not isinstance(self.n / 1, int)")
    assert check(hasty, require="agreement").violated == ["agreement"]


def test_a_sum_with_a_name_is_no_process_as_in_a_run(check):
    """The stand-in for self.me + 0 once was a Process, so the proof missed every run."""
    hasty = (QUORUM, f"{QUORUM} or not isinstance(self.me + 0, q.Process)")
    assert check(hasty, require="agreement").violated == ["agreement"]


def test_termination_is_not_proved_if_a_process_may_get_no_input(check):
    """The proof is about processes with an input, and this Paxos tells nobody its decision."""
    verdict = check((START, "    optional_requests = True\n\n" + START), require="termination")
    assert verdict.violated == ["termination"], verdict


def test_a_slow_run_of_a_large_group_is_no_counterexample(check):
    """Random runs of 41 processes were cut off before the last timer, and violated termination."""
    by_sender = ("self.heard.add(sender)", "self.heard.add(sender); {sender: None}")
    verdict = check(by_sender, n=41, f=20, require="termination")
    assert verdict.outcome == "inconclusive", verdict


def test_termination_that_nobody_requires_does_not_spoil_the_proof(check):
    verdict = check(("        elif self.wish is not None:\n            self.wait()\n", ""))
    assert verdict.proved and "no proof of termination" in in_one_line(verdict), verdict
