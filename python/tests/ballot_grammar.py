"""Writes tiny protocols with ballots from a grammar that knows nothing of what the proof expects.

The grammar has discarded draws, comparisons with drawn ballots, sets and dictionaries of ballots,
and timers that are named by ballots. Most statements sit in a skeleton that is closed, because
otherwise nearly all protocols would be refused, and a refusal tests nothing.
"""

import random

SKELETON = """\
import quorate as q

class Generated(q.Protocol):
    promises = ("uniform-agreement",)
    promised, vote, tried = q.durable(q.Ballot()), q.durable(q.Ballot()), q.durable(q.Ballot())

    def start(self):
        self.saved, self.lease, self.flag = q.Ballot(), q.Ballot(), False
        self.seen, self.marks = set(), {{}}
        self.set_timer("retry", ms=100)
{start}

    def on_input(self, value):
        first = second = q.Ballot()
{on_input}

    def on_timer(self, name):
        first = second = q.Ballot()
        if name == "retry":
            self.{own} = self.{draw}(self.{own})
            self.send(1 - self.me, ("prepare", self.{own}, self.{own}))
            self.set_timer("retry", ms=100)
        elif name == "tick":
{on_tick}
        else:
            first = second = name[1]
{on_lease}

    def on_message(self, sender, message):
        kind, first, second = message
        if kind == "note":
{on_note}
        elif max(first, second) < self.promised:
{on_old_message}
        elif kind == "prepare":
            self.promised = first
{on_prepare}
        else:
            self.promised = max(first, second)
{on_reply}
"""

VARIABLES = ["self.promised"] * 5 + ["self.vote"] * 3 + ["self.saved", "first"] * 2 + ["second"]


class Grammar:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.draw_method = self.pick("epoch_above", *["ballot_above"] * 3)
        # Most protocols that compare a new ballot are refused, so only some do that.
        self.compares_draws = self.one_in(4)

    def pick(self, *options):
        return self.random.choice(options)

    def one_in(self, count):
        return self.random.randrange(count) == 0

    def operand(self):
        if self.one_in(6):
            return self.pick(
                "q.Ballot()",
                "min(self.seen, default=q.Ballot())",
                "max(self.marks, default=q.Ballot())",
            )
        return self.pick(*VARIABLES)

    def draw(self):
        above = self.expression() if self.one_in(3) else "self.promised"
        return f"self.{self.draw_method}({above})"

    def expression(self):
        if self.one_in(30):
            return self.draw()
        if not self.one_in(4):
            return self.operand()
        one, other = self.operand(), self.operand()
        return self.pick(
            f"max({one}, {other})",
            f"list(set(sorted([{one}, {other}])))[-1]",
            f"next(iter({{{one}, {other}}}))",
            f"{{({one}, 0), ({other}, 1)}}.pop()[0]",
            f"list(dict.fromkeys([{one}, {other}]))[-1]",
        )

    def condition(self):
        if self.compares_draws and self.one_in(3):
            limit = self.pick("self.promised", self.operand())
            return f"self.{self.draw_method}({self.operand()}) {self.pick('<', '<=', '==')} {limit}"
        kinds = [
            lambda: f"{self.expression()} {self.pick('<', '<=', '==', '!=')} {self.expression()}",
            lambda: f"{self.expression()} < {self.expression()}",
            lambda: f"{self.expression()} in self.{self.pick('seen', 'marks')}",
            lambda: f"self.marks.get({self.expression()})",
            lambda: self.pick("self.flag", "not self.flag", "self.me == 0"),
            lambda: f"{self.pick('', 'not ')}{self.operand()}",
        ]
        return self.pick(*kinds)()

    def statement(self, depth=2):
        """Returns the lines of one statement."""
        if depth > 0 and self.random.randrange(5) <= depth:
            return [f"if {self.condition()}:", *indented(self.statement(depth - 1), 1)]

        value = self.expression()
        first = self.expression() if self.one_in(4) else "self.promised"
        return self.pick(
            [self.draw()],
            *[[f"self.vote = {value}"], [f"self.saved = {value}"]] * 2,
            *[[f"self.flag = {self.pick(True, True, False)}"]] * 3,
            # The set and the dictionary stay small, so that the proof can end.
            [f"self.seen = {{{value}, max(self.seen, default=q.Ballot())}}"],
            [f"self.marks = {{{value}: self.flag}}"],
            ["self.seen, self.marks = set(), {}"],
            *[[f'self.send(1 - self.me, ("reply", {first}, {value}))']] * 2,
            *[['self.send(1 - self.me, ("note", q.Ballot(), q.Ballot()))']] * 2,
            [self.pick('self.set_timer("tick", ms=100)', 'self.cancel_timer("retry")')],
            [
                'self.cancel_timer(("lease", self.lease))',
                f"self.lease = {value}",
                'self.set_timer(("lease", self.lease), ms=100)',
            ],
            *[[f"self.decide({self.pick(0, 1)})"]] * 3,
        )

    def block(self, rarity=1):
        """Returns one or two statements for one in `rarity` protocols, and otherwise none."""
        if not self.one_in(rarity):
            return ["pass"]
        return [line for _ in range(self.pick(1, 2)) for line in self.statement()]


def indented(lines, levels):
    return ["    " * levels + line for line in lines]


def source(seed):
    """Returns the text of a file with one protocol for two processes."""
    grammar = Grammar(seed)
    tick = ['self.set_timer("tick", ms=100)']
    blocks = {
        "start": indented(tick, 2),
        "on_input": indented(grammar.block(4), 2),
        "on_tick": indented(tick * grammar.pick(0, 1) + grammar.block(), 3),
        "on_lease": indented(grammar.block(), 3),
        "on_note": indented(grammar.block(), 3),
        "on_old_message": indented(grammar.block(1 if grammar.compares_draws else 6), 3),
        "on_prepare": indented(grammar.block(), 3),
        "on_reply": indented(grammar.block(), 3),
    }
    # A proposer that counts its own ballots is proved only if the process falls into two parts.
    own = "tried" if grammar.one_in(4) else "promised"
    texts = {name: "\n".join(lines) for name, lines in blocks.items()}
    return SKELETON.format(own=own, draw=grammar.draw_method, **texts)
