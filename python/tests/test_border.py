"""A class means to the engines what it means to Python."""

import pytest
from conftest import ASSIGNMENTS, ROOT, quorate
from test_refusals import in_rounds

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        ("slots_hide_signatures.py", "violated: ic2"),
        ("dict_as_ordered_set.py", "violated: total-order"),
        ("two_thirds_as_float.py -n 6 -f 1", "The float 0.6666666666666666 is inexact"),
    ],
)
def test_a_case_that_had_a_false_verdict(command, answer):
    done = quorate("check", *command.split(), "-q", cwd=CASES)
    assert answer in done.stdout + done.stderr


def test_a_list_of_a_set_gets_full_points():
    done = quorate("grade", ASSIGNMENTS / "flood-set/assignment.toml", CASES / "list_of_a_set.py")
    assert "10 / 10" in done.stdout


def test_in_an_assignment_int_stands_for_the_values(write):
    source = (ASSIGNMENTS / "generals/right/majority.py").read_text()
    path = write(source.replace("-> q.Value", "-> int"))
    assert "10 / 10" in quorate("grade", ASSIGNMENTS / "generals/assignment.toml", path).stdout
    assert "Write q.Value" in quorate("check", path).stderr


COLLECTOR = """
import collections, copy, json
class P(q.Protocol):
    problem, faults = None, "none"
    def start(self):
        self.heard = {table}
        if self.me:
            self.send(0, int(self.me))
    def on_message(self, sender, message):
        if sender:
            self.heard[message] = message
            if len(self.heard) == self.n - 1:
                self.send(0, {message})
        else:
            d = message or self.heard
            assert {claim}
    @staticmethod
    def invariant(processes):
        return True
"""


def collector(write, claim, table="{}", message="None"):
    """Returns a class in which p0 hears the others in any order, and then asserts a claim."""
    return load(str(write(COLLECTOR.format(claim=claim, table=table, message=message))), "P")


@pytest.mark.parametrize("table", ["{}", "collections.defaultdict(int)", "collections.Counter()"])
@pytest.mark.parametrize(
    "order",
    [
        "list(d)",
        "[it for it in d.values()]",
        "list({**d})",
        "list(d | d)",
        "list(d.copy())",
        "list(copy.deepcopy(d))",
        "list(reversed(d))",
        "list(dict.keys(d))",
        "[d.popitem()[0] for _ in range(3)]",
        "list(json.loads(json.dumps(d)).values())",
        "sorted(d, key=bool)",
        "(logs := map(list, [d])) and max(logs)",
        "type(d) == type(TABLE) and list(d)",
    ],
)
def test_the_one_harmful_order_of_a_dict_is_found(write, order, table):
    cls = collector(write, f"({order.replace('TABLE', table)}) != [2, 1, 3]", table)
    assert q.check(cls, n=4, f=0).violated == ["no-exception"]


def test_a_dict_keeps_its_order_in_a_message_and_in_a_replay(write):
    cls = collector(write, "list(d) != [2, 1, 3]", message="self.heard")
    verdict = q.check(cls, n=4, f=0)
    assert verdict.violated == q.replay(cls, verdict).violated == ["no-exception"]


@pytest.mark.parametrize(
    "claim",
    [
        "len(d) and 1 in d and sorted(d) and max(d.values()) and sum(d.values())",
        "sum(1 for it in d.values() if it > 1) and list(d.values()).count(1)",
        "max(d, key=d.get) == 4",
    ],
)
def test_an_order_without_effect_adds_no_states(write, claim):
    blind, reading = (q.check(collector(write, it), n=5, f=0) for it in ("True", claim))
    assert reading.proved and reading.states == blind.states


def test_a_traitor_sends_a_dict_in_every_order():
    class Trusting(q.Rounds):
        faults, promises = "byzantine", ["termination"]

        def rounds(self):
            return 1

        def start(self, value):
            pass

        def send(self, round) -> dict[q.Value, bool]:
            return {}

        def receive(self, round, inbox):
            if all(list(it) != [1, 0] for it in inbox.values()):
                self.decide(0)

    verdict = q.check(Trusting, n=2, f=1)
    assert verdict.violated == q.replay(Trusting, verdict).violated == ["termination"]


@pytest.mark.parametrize("claim", ["list(m) != [1, 0]", "m != {1: True}"])
def test_a_saved_lie_is_the_same_whether_or_not_its_order_matters(write, claim):
    path = write(f"""
        class P(q.Protocol):
            faults = "byzantine"
            def on_input(self, value): pass
            def on_message(self, sender, m: dict[q.Value, bool]): assert {claim}
    """)
    quorate("check", path, "-n", 2, "-f", 1, "--trace", saved := path.with_name("run.toml"))
    assert quorate("run", saved, "-q").stdout.startswith("violated: no-exception")


def test_the_order_of_a_list_of_a_set_must_not_matter_later(write):
    source = in_rounds(send="return list(self.seen)", receive="self.x = inbox[self.me][0]")
    with pytest.raises(q.ProtocolError, match="order of a part of a message"):
        q.check(load(str(write(source)), "P"), n=3, f=1)


@pytest.mark.parametrize("ask", [q.check, q.sweep, q.run])
def test_a_run_that_plain_objects_do_not_make_is_an_error(write, ask):
    """A copy of the state has its attributes in another order, and fails these assertions."""
    source = in_rounds(start="self.a = 0", receive="assert list(vars(self)) == ['seen', 'a']")
    on_a_network = collector(write, "list(vars(self))[0] == 'heard'", "{}; self.a = 0")
    for cls in (load(str(write(source, "rounds.py")), "P"), on_a_network):
        with pytest.raises(q.ProtocolError, match="On plain Python objects"):
            ask(cls, n=2, f=0)
