"""Writes tiny protocols whose processes have a proposer, an acceptor and a learner.

The grammar has hints, rejections, a timer for each part, dictionaries and sets by ballot, flags
that stop another part, roles, and invariants over states and over outputs. A statement mostly uses
the variables of its own part, and sometimes those of another, whether or not that makes sense.
"""

from ballot_grammar import Grammar, indented

HANDLERS = """\
    tried, promised, vote = q.durable(q.Ballot()), q.durable(q.Ballot()), q.durable(q.Ballot())
{stored}
    def start(self):
        self.ballot = self.highest = self.latest = q.Ballot()
        self.phase, self.is_leased, self.has_heard = 0, False, False
        self.replies, self.votes = {{}}, set()
{start}

    def on_timer(self, name):
        first = second = q.Ballot()
        if name == "retry":
{stop}
            first = second = self.ballot = self.tried = self.{draw}({above})
            self.phase = 0
            {send}("prepare", first, first))
            self.set_timer("retry", ms=100)
{on_retry}
        else:
            self.is_leased = False
{on_lease}

    def on_message(self, sender, message):
        kind, first, second = message
        if kind == "prepare":
            if first < self.promised:
{on_old_prepare}
                return
            self.promised = first
{on_prepare}
        elif kind == "reply":
            if {is_awaited}:
{on_reply}
        elif kind == "reject":
{on_reject}
        elif kind == "vote":
{on_vote}
        else:
{on_note}
"""

BALLOTS = {
    "proposer": ["first", "first", "second", "self.ballot", "self.tried", "self.highest"],
    "acceptor": ["first", "first", "self.promised", "self.vote", "self.vote"],
    "learner": ["first", "first", "first", "second", "self.latest"],
}
FLAGS = {
    "proposer": ["self.phase", "self.phase == 1", "self.is_done"],
    "acceptor": ["self.is_leased", "self.is_leased", "self.is_done"],
    "learner": ["self.has_heard", "self.is_done"],
}
NOTE = '"note", q.Ballot(), q.Ballot())'


class PartsGrammar(Grammar):
    def __init__(self, seed):
        super().__init__(seed)
        self.has_roles = self.one_in(5)
        self.has_own_problem = self.has_roles or self.one_in(2)
        self.has_tables = self.one_in(2)
        # Most protocols whose parts share much are refused, so only some do that.
        self.crossing_rarity = self.pick(4, 10, 10, 30)

    def part_near(self, part):
        return self.pick(*BALLOTS) if self.one_in(self.crossing_rarity) else part

    def ballot(self, part):
        return self.pick(*BALLOTS[self.part_near(part)])

    def key(self, part):
        return self.ballot(part) if self.one_in(8) else "first"

    def send(self):
        """Returns the beginning of a call that sends a message, up to its content."""
        if self.has_roles or self.one_in(3):
            return "self.broadcast("
        return "self.send(1 - self.me, "

    def test(self, part):
        part = self.part_near(part)
        relation = self.pick("<", "<=", "==", "!=")
        tests = [
            f"{self.ballot(part)} {relation} {self.ballot(part)}",
            f"{self.pick('', 'not ')}{self.pick(*FLAGS[part])}",
            f"{self.pick('', 'not ')}{self.pick(*FLAGS[part])}",
            f"{self.pick('', 'not ')}{self.ballot(part)}",
            "self.me == 0",
        ]
        if self.has_tables and part != "acceptor":
            table = "self.replies" if part == "proposer" else "self.votes"
            tests += [f"{self.key(part)} {self.pick('in', 'not in')} {table}"] * 3
            tests.append(f"len({table}) > 1" if self.one_in(6) else f"first in {table}")
        if self.has_tables and part == "proposer":
            tests.append(f"self.replies.get({self.key(part)})")
        return self.pick(*tests)

    def result(self):
        value = self.pick(0, 0, 1, "self.me % 2")
        if not self.has_own_problem:
            return f"self.decide({value})"
        return f"self.output(({self.pick('first', 'first', 'q.Ballot()')}, {value}))"

    def actions(self, part):
        """Returns the statements without a condition that a part may have, each as its lines."""
        common = [[self.result()], [f"{self.send()}({NOTE})"]]
        if part == "acceptor":
            return [
                *[[f"self.vote = {self.pick('first', 'first', self.ballot(part))}"]] * 3,
                *[["self.is_leased = True", 'self.set_timer("lease", ms=50)']] * 2,
                [f'{self.send()}("vote", first, {self.pick("first", "self.vote")}))'],
                self.pick(*common),
            ]

        if part == "proposer":
            own = [
                *[[f"self.phase = {self.pick(0, 1, 1, 2)}"]] * 3,
                ['self.cancel_timer("retry")'],
                [f'{self.send()}("vote", first, first))'],
                [f"self.highest = max(self.highest, {self.ballot(part)})"],
            ]
            tables = [
                *[[f"self.replies[{self.key(part)}] = {self.pick(True, False, 'self.phase')}"]] * 3,
                [f"self.replies.pop({self.key(part)}, None)"],
                [self.pick("self.replies = {}", "self.replies.clear()")],
            ]
        else:
            own = [
                *[["self.is_done = True"]] * 2,
                [f"self.has_heard = {self.pick(True, True, False)}"],
                [f"self.latest = {self.pick('first', 'max(self.latest, first)')}"],
                ["self.is_done = True", 'self.cancel_timer("retry")'],
            ]
            tables = [
                *[[f"self.votes.add({self.key(part)})"]] * 3,
                [f"self.votes.discard({self.key(part)})"],
            ]
        return own + common * 2 + (tables if self.has_tables else [])

    def statement_of(self, part, depth=2):
        if depth > 0 and self.random.randrange(5) < depth:
            return [f"if {self.test(part)}:", *indented(self.statement_of(part, depth - 1), 1)]
        return self.pick(*self.actions(self.part_near(part)))

    def block_of(self, part, rarity=1):
        """Returns one or two statements for one in `rarity` protocols, and otherwise none."""
        if not self.one_in(rarity):
            return ["pass"]
        return [line for _ in range(self.pick(1, 2, 2)) for line in self.statement_of(part)]

    def ending_of(self, part):
        """Returns a conditional result for most protocols, since only results are judged."""
        if self.one_in(3):
            return []
        return [f"if {self.test(part)}:", f"    {self.result()}"]

    def on_reject(self):
        skips = self.pick(
            *["self.highest = max(self.highest, second)"] * 3,
            "self.highest = second",
            "self.tried = max(self.tried, second)",
            self.pick("self.tried = second", "pass"),
        )
        gives_up = ["if first == self.ballot:", "    self.phase = 2"]
        return [skips, *gives_up * self.pick(0, 1), *self.block_of("proposer", 6)]

    def on_note(self):
        stops = self.pick([], ['self.cancel_timer("retry")'], ["self.ballot = q.Ballot()"])
        return ["self.is_done = True", *stops, *self.block_of("learner", 3)]

    def state_invariant(self):
        """Returns the body of an invariant that some pair of processes may violate."""

        def fact(name, other):
            ballots = self.pick(*[("vote", "promised"), ("promised", "tried"), ("ballot", "vote")])
            return self.pick(
                f"{name}.{self.pick('is_leased', 'has_heard', 'is_done', 'vote', 'latest')}",
                f"not {name}.{self.pick('is_done', 'vote', 'promised')}",
                f"{name}.phase == {self.pick(1, 2)}",
                f"{name}.{ballots[0]} {self.pick('<', '>', '==')} {other}.{ballots[1]}",
            )

        facts = " and ".join([fact("a", "b"), fact("b", "b"), fact(self.pick("a", "b"), "a")])
        return [f"return not any({facts} for a in processes for b in processes)"]

    def output_invariant(self):
        pairs = "for _, (a, x) in outputs for _, (b, y) in outputs"
        return self.pick(
            ["return len({value for _, (_, value) in outputs}) <= 1"],
            [f"return all(x == y {pairs} if a == b)"],
            [f"return all(x <= y {pairs} if a < b)"],
            ["return len({ballot for _, (ballot, _) in outputs}) <= 1"],
            ["return all(value == 0 or not ballot for _, (ballot, value) in outputs)"],
            [f"return len(outputs) <= {self.pick(1, 3)}"],
            [f"return len({{ballot for _, (ballot, _) in outputs}}) <= {self.pick(2, 3)}"],
        )

    def handlers(self, is_proposer):
        is_stored = self.one_in(3)
        start = ['self.set_timer("retry", ms=100)'] * is_proposer
        start += ["self.is_done = False"] * (not is_stored)
        above = ["self.tried", *self.pick([], ["self.promised"], ["self.highest"], ["self.latest"])]
        reject = 'self.send(sender, ("reject", first, self.promised))'
        reply = 'self.send(sender, ("reply", first, self.vote))'
        votes = [f'{self.send()}("vote", first, first))'] * self.pick(0, 1)
        in_table = self.has_tables and self.one_in(2)

        blocks = {
            "start": indented(start, 2),
            "stop": indented(["if self.is_done:", "    return"] * self.pick(0, 1), 3),
            "on_retry": indented(
                ["self.replies[first] = False"] * in_table + self.block_of("proposer", 5), 3
            ),
            "on_lease": indented(self.block_of("acceptor", 8), 3),
            "on_old_prepare": indented([reject] * self.pick(0, 1), 4),
            "on_prepare": indented([reply, *self.block_of("acceptor"), *votes], 3),
            "on_reply": indented(self.block_of("proposer") + self.ending_of("proposer"), 4),
            "on_reject": indented(self.on_reject(), 3),
            "on_vote": indented(self.block_of("learner") + self.ending_of("learner"), 3),
            "on_note": indented(self.on_note(), 3),
        }
        return HANDLERS.format(
            stored="    is_done = q.durable(False)\n" * is_stored,
            draw=self.draw_method,
            above=above[0] if len(above) == 1 else f"max({', '.join(above)})",
            send=self.send(),
            is_awaited="first in self.replies" if in_table else "first == self.ballot",
            **{name: "\n".join(lines) for name, lines in blocks.items()},
        )


def source(seed):
    """Returns the text of a file with one protocol, whose group has two processes."""
    grammar = PartsGrammar(seed)
    lines = ["import quorate as q", ""]
    if grammar.has_roles:
        lines += ["class Proposer(q.Protocol):", grammar.handlers(is_proposer=True)]

    lines.append("class Generated(q.Protocol):")
    if grammar.has_roles:
        lines.append(f"    proposers = q.role(Proposer, 2, f={grammar.pick(0, 0, 1)})")
    if not grammar.has_own_problem:
        lines += ['    promises = ("uniform-agreement",)', "    def on_input(self, value): pass"]
    else:
        of_states = grammar.one_in(2)
        body = grammar.state_invariant() if of_states else grammar.output_invariant()
        lines += ["    problem = None", "    @staticmethod"]
        lines += [f"    def invariant({'processes' if of_states else 'outputs'}):"]
        lines += indented(body, 2)
    return "\n".join([*lines, "", grammar.handlers(is_proposer=not grammar.has_roles)])
