"""The generated protocols of the differential tests get the same verdicts in Python as in Rust.

The example `generated_verdicts` prints each rule table, with the verdict on the interpreter in
Rust without symmetry reduction. The interpreters here follow those of the crate `reference`.
"""

import collections
import dataclasses
import enum
import json
import re
import subprocess

import pytest
from conftest import BIN, seeds, sized

import quorate as q

PROMISES = ["agreement", "irrevocability", "integrity", "termination"]
BOTTOM = 65535
#: The example passes over seeds of other problems, and goes on until it has as many protocols.
SEEDS = seeds(short=20, full=300)


def parse(text):
    """Reads the `Debug` text of a rule table. A variant becomes a tuple, with its name first."""
    tokens = collections.deque(re.findall(r"\w+|[^\s,:]", text))

    def until(close):
        items = []
        while tokens[0] != close:
            items.append(item())
        tokens.popleft()
        return tuple(items)

    def item():
        token = tokens.popleft()
        if token == "[":
            return until("]")
        if token in ("true", "false") or re.fullmatch(r"p?\d+", token):
            return token == "true" if token.isalpha() else int(token.lstrip("p"))
        if tokens and tokens[0] == "{" and tokens.popleft():
            fields = until("}")
            names = [name for (name,) in fields[::2]]
            return collections.namedtuple(token, names)(*fields[1::2])
        if tokens and tokens[0] == "(" and tokens.popleft():
            return (token, *until(")"))
        return (token,)

    return item()


@dataclasses.dataclass(frozen=True, slots=True)
class Slotted:
    content: object


class Inherited(Slotted):
    pass


class Simple:
    __slots__ = ("content",)

    def __init__(self, content):
        self.content = content


Named = collections.namedtuple("Named", "content")
Number = enum.Enum("Number", {f"N{it}": q.Value(it) for it in range(8)} | {"BOTTOM": BOTTOM})

#: How a value is wrapped in states and messages, and how it is unwrapped.
STYLES = {
    "plain": (lambda it: it, lambda it: it),
    "dataclass with slots": (Slotted, lambda it: it.content),
    "inheritance": (Inherited, lambda it: it.content),
    "object with slots": (Simple, lambda it: it.content),
    "named tuple": (Named, lambda it: it.content),
    "enum": (Number, lambda it: it.value),
    "dict by key": (lambda it: {"z": it, "a": None}, lambda it: it["z"]),
    "dict by order": (lambda it: {"z": it, "a": None}, lambda it: next(iter(it.values()))),
}


def holder(wrap, unwrap):
    class Holder:
        @property
        def value(self):
            return unwrap(self.wrapped)

        @value.setter
        def value(self, value):
            self.wrapped = wrap(value)

    return Holder


def in_rounds(table, wrap, unwrap):
    class Generated(holder(wrap, unwrap), q.Rounds):
        promises = PROMISES

        def rounds(self):
            return len(table.rules)

        def start(self, value):
            self.value, self.changed, self.decided = value, True, False
            self.heard, self.count = self.n, 0

        def send(self, round, to):
            match table.rules[round - 1].send:
                case ("All",):
                    sends = True
                case ("IfChanged",):
                    sends = self.changed
                case ("IfUndecided",):
                    sends = not self.decided
                case "From", p:
                    sends = self.me == p
                case ("Others",):
                    sends = to != self.me
                case "To", p:
                    sends = to == p
                case ("Next",):
                    sends = to == (self.me + 1) % self.n
            return self.wrapped if sends else None

        def lies(self, round, to):
            return [wrap(q.Value(it)) for it in range(table.lies)]

        def receive(self, round, inbox):
            rule, received = table.rules[round - 1], list(map(unwrap, inbox.values()))
            is_unanimous = len(set(received)) < 2
            match rule.update:
                case ("Keep",):
                    value = self.value
                case ("Least",):
                    value = min([*received, self.value])
                case ("Greatest",):
                    value = max(received, default=self.value)
                case ("Majority",):
                    value = max(
                        received, key=lambda it: (received.count(it), it), default=self.value
                    )
                case ("Unanimous",) if not is_unanimous:
                    value = q.Value(0)
                case ("Unanimous" | "First",):
                    value = [*received, self.value][0]
                case "Follow", p:
                    value = unwrap(inbox.get(p, self.wrapped))
            self.value, self.changed = value, value != self.value
            self.count += len(received) if rule.decide[0] == "IfCounted" else 0
            match rule.decide:
                case ("Never",):
                    is_due = False
                case ("IfUndecided" | "Again",):
                    is_due = True
                case ("IfUnanimous",):
                    is_due = is_unanimous
                case "IfHeard", least:
                    is_due = len(received) >= least
                case ("IfNoNewFailure",):
                    is_due = len(received) == self.heard
                case "IfCounted", least:
                    is_due = self.count >= least
            self.heard = len(received)
            if is_due and (not self.decided or rule.decide == ("Again",)):
                self.decided = True
                self.decide(self.value)

    return Generated


def on_a_network(table, restarts, wrap, unwrap):
    class Generated(holder(wrap, unwrap), q.Protocol):
        promises = PROMISES
        stored, marked = (q.durable(None), q.durable(False)) if restarts else (None, False)

        def start(self):
            self.phase, self.value, self.count = 0, BOTTOM, 0
            self.heard, self.fired, self.ignored = set(), set(), set()
            self.react(("Boot",), self.me, BOTTOM, 0)

        def on_input(self, value):
            self.react(("Input",), self.me, value, 0)

        def on_message(self, sender, message):
            if message[0] not in self.ignored:
                self.react(("Message", message[0]), sender, unwrap(message[1]), message[2])

        def on_timer(self, name):
            self.react(("Timer", name), self.me, self.value, 0)

        def lies(self, to):
            return [
                (kind, wrap(q.Value(it)), 0) for kind in table.lies for it in range(table.values)
            ]

        def react(self, trigger, *event):
            for at, rule in enumerate(table.rules):
                is_enabled = rule.trigger == trigger and at not in self.fired
                if is_enabled and all(self.holds(guard, *event[:2]) for guard in rule.guards):
                    self.fired |= {at} if rule.once else set()
                    for action in rule.actions:
                        self.act(action, *event)
                    if ("Stop",) in rule.actions:
                        return

        def holds(self, guard, sender, value):
            match guard:
                case "Me", p:
                    return self.me == p
                case "NotMe", p:
                    return self.me != p
                case "Phase", phase:
                    return self.phase == phase
                case ("HasValue",):
                    return self.value != BOTTOM
                case ("NoValue",):
                    return self.value == BOTTOM
                case ("Same",):
                    return value == self.value
                case ("Differs",):
                    return value != self.value
                case ("Smaller",):
                    return value < self.value
                case "ValueIs", other:
                    return self.value == other
                case "Heard", least:
                    return len(self.heard) >= least
                case ("FromOther",):
                    return sender != self.me
                case "CountAtLeast", least:
                    return self.count >= least
                case "CountBelow", bound:
                    return self.count < bound
                case "CountIs", count:
                    return self.count == count
                case ("Stored",):
                    return self.stored is not None
                case ("Marked",):
                    return self.marked
                case "Choice", options:
                    return self.choose(range(options)) == 0
                case "Coin", toss:
                    return self.common_coin(toss)
            raise ValueError(guard)

        def act(self, action, sender, value, count):
            match action:
                case ("Announce",):
                    self.decide(None if self.value == BOTTOM else self.value)
                case "Phase", phase:
                    self.phase = phase
                case ("Adopt",):
                    self.value = value
                case "Set", other:
                    self.value = q.Value(other)
                case ("ChooseValue",):
                    self.value = q.Value(self.choose(range(table.values)))
                case ("RecordSender",):
                    self.heard.add(sender)
                case "Count", limit:
                    self.count = min(max(self.count, count) + 1, limit)
                case ("Store",):
                    self.stored = self.value
                case ("Mark",):
                    self.marked = True
                case ("Load",):
                    self.value = self.value if self.stored is None else self.stored
                case "Send", target, kind:
                    for to in self.receivers(target, sender):
                        self.send(to, (kind, self.wrapped, self.count))
                case "SetTimer", timer:
                    self.set_timer(timer, 3 + 2 * timer)
                case "CancelTimer", timer:
                    self.cancel_timer(timer)
                case "Ignore", kind:
                    self.ignored.add(kind)
                case _:
                    assert action[0] in ("Stop", "RequestLock", "Enter", "Leave")

        def receivers(self, target, sender):
            match target:
                case ("All",):
                    return range(self.n)
                case ("Others",):
                    return self.others
                case ("Me",):
                    return [self.me]
                case ("Sender",):
                    return [sender]
                case ("Next",):
                    return [(self.me + 1) % self.n]
                case ("Random",):
                    return [self.choose(self.others)] if self.n > 1 else []
                case "Process", to:
                    return [to]

    return Generated


@pytest.fixture(scope="module")
def generated():
    command = [BIN / "generated_verdicts", str(SEEDS.start), str(len(SEEDS))]
    return [json.loads(line) for line in subprocess.check_output(command, text=True).splitlines()]


def compare(case, style):
    """Yields for each requirement the verdict on which both languages agree, or "undecided"."""
    if case["verdict"] is None:
        return
    table = parse(case["table"])
    options = {key: it for key, it in case["question"].items() if key != "method"}
    restarts = options.get("max-restarts", 0) > 0
    is_in_rounds = type(table).__name__ == "RoundRuleTable"
    cls = in_rounds(table, *style) if is_in_rounds else on_a_network(table, restarts, *style)
    try:
        ours = q.check(cls, **options).requirements
    except q.ProtocolError as error:
        assert "so far" in error.message, case
        return
    # A Python class promises no earlier deadline than its last round.
    for line in case["verdict"]["requirements"]:
        if line["name"] in ("deadline", "no-panic"):
            continue
        pair = {line["verdict"], ours[line["name"]]}
        assert pair != {"holds", "violated"}, (line["name"], options)
        yield pair.pop() if len(pair) == 1 else "undecided"


@pytest.mark.parametrize("name", STYLES)
def test_generated_protocols_get_the_verdicts_that_they_get_in_rust(name, generated):
    share = 1 if name == "plain" else sized(short=2, full=4)
    count, compared = len(SEEDS) // share, collections.Counter()
    for case in generated[:count]:
        try:
            compared.update(compare(case, STYLES[name]))
        except Exception as error:
            raise AssertionError(f"the protocol of seed {case['seed']}: {error}") from error
    decided = min(compared["holds"], compared["violated"])
    assert decided > count / 2 > compared["undecided"], (SEEDS, compared)
