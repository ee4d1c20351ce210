"""A check that cannot fail is never "proved": each of these designs once was."""

import sys
import textwrap

import pytest

import quorate as q
from quorate._check.loading import load

DESIGN = """\
import contextlib, typing
EXPECTED = (TypeError, KeyError)
def implies(a, b):
    return (not a
        or b)
def is_fine(): return False
def require(condition, message="wrong"):
    if not condition: raise AssertionError(message)
def require_all(conditions): assert conditions and all(conditions)
def early(ps):
    if not ps: return True
    return (p.x == 0 for p in ps)
lazy = lambda ps: (p.x == 0 for p in ps)
class Note(typing.NamedTuple):
    is_safe_note: bool
class Refused(TypeError): pass
class Store(q.Service):
    def is_safe_note(self): pass
    def get(self): return 0
    def refuse(self): raise Refused
class Client(q.Protocol, n=1, f=0):
    links, store, x, acked = "reliable", q.role(Store), 0, False
    def is_safe(self): return self.x == 0
    def zeros(self): return (it == 0 for it in [self.x])
    @property
    def is_zero(self): return (x == 0 for x in [self.x])
    async def fetch(self): return self.x == 0
    def find(self):
        if self.x: return (self.x, 0)
    async def on_input(self):
        self.x, self.acked = 1, {acks}
{handler}
    def invariant_other(self): return implies(self.x, self.x < 2)
    def invariant_safe(self, processes):
{predicate}
"""


def check(write, handler="pass", predicate="return self.x < 2", acks=False):
    parts = {"handler": handler, "predicate": predicate}
    parts = {name: textwrap.indent(it, " " * 8) for name, it in parts.items()}
    return q.check(load(str(write(DESIGN.format(acks=acks, **parts))), "Client"), n=1)


def assert_refused(write, words, **parts):
    with pytest.raises(q.ProtocolError, match=words) as refusal:
        check(write, **parts)
    assert str(refusal.value).endswith("# here")


@pytest.mark.parametrize(
    ("predicate", "words"),
    [
        ("assert (p.x == 0 for p in processes)  # here", "generator.*all"),
        ("assert [p.x == 0 for p in processes]  # here", "unless it is empty"),
        ("assert (self.x == 0, 'zero')  # here", "tuple"),
        ("assert lambda: self.x == 0  # here", "lambda"),
        ("assert self.is_safe  # here", "not called"),
        ("assert self.x < 2 and is_fine  # here", "not called"),
        ("return all(p.is_safe for p in processes)  # here", "not called"),
        ("if not self.is_safe: return False  # here\nreturn True", "not called"),
        ("ok = (p.x == 0 for p in processes)\nassert ok  # here", "generator"),
        ("assert self.zeros()  # here", "generator"),
        ("assert self.x < 2 and self.fetch()  # here", "coroutine"),
        ("assert self.x < 2 and self.find != 0  # here", "not called"),
        ("assert self.is_zero  # here", "generator"),
        ("require(p.x == 0 for p in processes)  # here", "generator"),
        ("assert early(processes)  # here", "generator"),
        ("assert lazy(processes)  # here", "generator"),
        ("def same(): return (p.x == 0 for p in processes)\nassert same()  # here", "generator"),
        ("assert self.x == 'a' or 'b'  # here", "string"),
    ],
)
@pytest.mark.filterwarnings("ignore:assertion is always true")
def test_a_condition_that_is_always_true_is_refused(write, predicate, words):
    assert_refused(write, words, predicate=predicate)


def test_an_assertion_of_a_handler_that_is_always_true_is_refused(write):
    assert_refused(write, "not called", handler="assert self.is_safe  # here")


@pytest.mark.parametrize(
    "predicate",
    [
        "assert [p for p in processes if p.x < 2]",
        "require_all(p.x < 2 for p in processes)",
        "assert all(lazy(processes)) or self.x == 1",
        "assert (self.find() or (0, 0)) < (2, 0)",
        "return bool(self.find()) == bool(self.x)",
        "assert Note(self.x < 2).is_safe_note",
        "is_fine = self.x < 2\nassert is_fine",
        "try: return self.xx\nexcept AttributeError: return self.x < 2",
        "try: assert self.x == 0\nexcept AssertionError: assert self.x == 1",
        "bad = [p for p in processes if p.x > 1]\nassert not bad",
        "bad = [p for p in processes if p.x and p.acked and p.x > 1]\nassert not bad",
        "try: assert self.x < 2\nexcept KeyError: assert self.acked",
    ],
)
def test_a_predicate_that_only_looks_empty_is_proved(write, predicate):
    assert check(write, predicate=predicate).proved


@pytest.mark.parametrize(
    ("line", "kind"),
    [
        ("self.xx", "AttributeError"),
        ("later += 1", "UnboundLocalError"),
        ("self.x + 'a'", "TypeError"),
        ("assert self.x == 7", "AssertionError"),
        ("raise AssertionError", "AssertionError"),
    ],
)
@pytest.mark.parametrize("where", ["handler", "predicate"])
def test_a_bug_that_a_broad_except_hides_is_refused(write, where, line, kind):
    body = f"try:\n {line}  # here\nexcept Exception: pass\nassert self.x < 2"
    assert_refused(write, f"hides this {kind}", **{where: body})


@pytest.mark.parametrize(
    "handler",
    [
        "try: self.x + 'a'\nexcept TypeError: pass",
        "try: self.x + 'a'\nexcept EXPECTED: pass",
        "with contextlib.suppress(AssertionError): assert self.x == 7",
        "try: await self.store.refuse()\nexcept Exception: pass",
    ],
)
def test_a_handler_may_catch_what_it_names_and_its_own_exceptions(write, handler):
    assert check(write, handler=handler).proved


def test_an_assertion_that_is_not_hidden_is_a_violation(write):
    waits = "try: assert self.x == 7\nfinally: await self.store.get()"
    assert check(write, handler=waits).violated == ["no-exception"]

    catches = "try: assert self.x == 0\nexcept KeyError: pass"
    assert check(write, predicate=catches).violated == ["safe"]


@pytest.mark.parametrize(
    "predicate",
    [
        "return implies(self.acked, self.x == 1)",
        "assert implies(self.x, self.x < 2)\nassert implies(self.acked, self.x == 1)",
        "return all(implies(p.acked, p.x == 1) for p in processes)",
        "lost = [p for p in processes if p.acked\n and p.x != 1]\nassert not lost",
        "lost = {p.x for p in processes if p.acked\n if p.x != 1}\nreturn len(lost) == 0",
        "return not any(True for p in processes if p.acked\n and p.x != 1)",
        "return (self.x < 1 or not self.acked\n or self.x == 1)",
        "return bool(not self.acked\n or self.x == 1)",
        "try:\n if self.acked:\n  assert self.x == 1\nfinally: pass",
        "with contextlib.nullcontext():\n if self.acked:\n  assert self.x == 1",
        "while self.acked:\n assert self.x == 1\n break",
    ],
)
def test_a_premise_that_is_never_true_is_found(write, predicate):
    assert check(write, predicate=predicate, acks=True).proved

    # Python 3.10 knows only lines, and gives some jumps the line of the conclusion.
    vacuous = check(write, predicate=predicate)
    assert vacuous.outcome == "not-tested" or sys.version_info < (3, 11)
