"""The guards read all code that a handler can reach, also if no handler names it."""

import pytest

import quorate as q
from quorate._check.loading import load

SOURCE = """
import collections, enum, typing
from dataclasses import dataclass, field
import quorate as q

calls = 0

def count():
    global calls
    calls += 1
    return calls

{helper}

class Counter(q.Protocol):
    {member}

    def on_input(self, value):
        self.count = {use}
        self.decide(value)

    def on_message(self, sender, message):
        pass
"""

METHOD = "    def next(self): return count()"

WAYS = {
    "a durable value": (
        f"class Disk:\n{METHOD}",
        "disk = q.durable((Disk(),))",
        "self.disk[0].next()",
    ),
    "a named tuple": (
        f"class Rule(typing.NamedTuple):\n    step: int\n{METHOD}\nRULE = Rule(1)",
        "",
        "RULE.next()",
    ),
    "a subclass of dict": (f"class Rule(dict):\n{METHOD}\nRULE = Rule()", "", "RULE.next()"),
    "an enum of numbers": (
        f"class Rule(enum.IntEnum):\n    ONE = 1\n{METHOD}",
        "rule = Rule.ONE",
        "self.rule.next()",
    ),
    "a metaclass": (
        f"class Meta(type):\n{METHOD}\nclass Rule(metaclass=Meta): pass",
        "",
        "Rule.next()",
    ),
    "the factory of a field": (
        "@dataclass\nclass Rule:\n    n: int = field(default_factory=count)",
        "",
        "Rule().n",
    ),
    "the factory of a dict": ("RULES = collections.defaultdict(count)", "", "RULES.copy()[0]"),
    "__new__": ("class Rule:\n    def __new__(cls): return count()", "", "Rule()"),
}


def check(write, helper, member, use):
    cls = load(str(write(SOURCE.format(helper=helper, member=member, use=use))), "Counter")
    return q.check(cls, n=1, f=0, require="irrevocability")


@pytest.mark.parametrize("way", WAYS)
def test_a_global_that_unnamed_code_changes_is_refused(write, way):
    with pytest.raises(q.ProtocolError, match="count changes the global calls"):
        check(write, *WAYS[way])


ONCE = """
def once(method):
    def wrapper(self):
        has_run, wrapper.has_run = wrapper.has_run, True
        return has_run or method(self)
    wrapper.has_run = False
    return wrapper
"""


def test_state_in_the_wrapper_of_a_method_is_refused(write):
    with pytest.raises(q.ProtocolError, match="an attribute of wrapper, which all processes share"):
        check(write, ONCE, "@once\n    def first(self): return 0", "self.first()")
