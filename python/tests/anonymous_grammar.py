"""Writes variations of Paxos for the proof for all sizes (decision 0079), and asks for that proof.

A class is a template with holes. Each hole is first filled in one of the `STYLES`, which are all
right. Then come up to two `TWISTS`. Most of those are bugs, but some are harmless in some styles or
for some n, and nothing here says which.
"""

import random
import re

import quorate as q

TEMPLATE = """\
import quorate as q


class Generated(q.Protocol):
    bound, timing, links = "n > 2f", "partial", "lossy"

    wish = <wish>
    mine = <mine>
    chosen = <chosen>
    promised = <promised>
    vote = <vote>
    <declares>

    def start(self):
        self.seen, self.mood = q.Ballot(), False
        <first_phase>
        <on_start>
        if self.chosen is not None:
            self.decide(self.chosen)
        elif self.wish is not None and <resumes>:
            self.wait()

    def wait(self):
        self.set_timer("retry", ms=<delay>)

    def enter(self, phase):
        self.phase, self.best = phase, None
        <empties>

    def learn(self, value):
        if self.chosen is None:
            self.chosen = value
            self.enter(0)
            self.cancel_timer("retry")
            self.decide(value)
            <tells>

    def on_input(self, value):
        if self.wish is None and self.chosen is None:
            self.wish = value
            self.wait()

    def on_timer(self, name):
        if self.chosen is not None or self.wish is None:
            return
        <rearms>
        <on_timer>
        self.mine = <draws>
        self.enter(1)
        <prepares>

    def on_message(self, sender, message):
        match message:
            case "prepare", ballot if <may_promise>:
                <on_prepare>
                self.promised = ballot
                self.send(sender, ("promise", ballot, <reports>))
            case "accept", ballot, value if <may_vote>:
                <on_accept>
                <votes>
                <answers>
            case "promise", ballot, vote if <takes_promise>:
                <on_promise>
                self.heard.add(sender)
                if vote and (not self.best or <is_better>):
                    self.best = vote
                if <first_quorum>:
                    value = <proposes>
                    <second_phase>
                    <asks>
            case "accepted", ballot, value if <takes_vote>:
                <on_accepted>
                self.<voters>.add(sender)
                if <second_quorum>:
                    self.learn(<learns>)
            <cases>
"""

#: These holes hold any number of statements, so a twist adds to them. It replaces any other.
BLOCKS = ["declares", "cases", "on_start", "on_timer"]
BLOCKS += ["on_prepare", "on_accept", "on_promise", "on_accepted"]

#: Tests of the number `#` of voters. Any two of these quorums intersect, and each is available.
QUORUMS = ["# > self.n // 2", "2 * # > self.n", "# > self.n / 2", "# >= self.n - self.f"]
QUORUMS += ["# == self.n // 2 + 1", "not # <= self.n // 2", "self.n - # <= (self.n - 1) // 2"]

#: Most of these are too small or too large only for some n and f.
ODD_QUORUMS = [
    *["# >= self.n // 2", "# >= (self.n + 1) // 2", "# > self.f", "# > 2 * self.f", "# >= 2"],
    *["# > self.n // 3", "# > 2 * self.n // 5", "# > 3 * self.n // 7", "# > 6 * self.n // 13"],
    *["# > 2 * self.n // 3", "# > 4 * self.n // 7", "# > 7 * self.n // 13", "# == self.n"],
    *["# > self.n // 2 or # >= 4", "# > self.n // 2 or # == 7", "# > self.n // 2 and # < 7"],
    *["# > self.n // 2 and # >= 2", "# > self.n // 2 and # > self.f", "# == self.n - self.f"],
    *["# > (self.n + self.f) // 2", "# >= self.n - self.f - 1", "# == self.f + 1"],
    *["# < self.n", "# != self.n // 2", "(# > self.n // 2, # >= 1)[1]", "True"],
    *["(# >= 1, # > self.n // 2)[1]", "(# >= self.n, # > self.n // 2)[0]"],
]

REJECTS = """\
case "prepare" | "accept", ballot, *_:
    self.send(sender, ("reject", ballot, self.promised))
"""
TELLS = 'self.broadcast(("decided", value))'
LEARNS = 'case "decided", value:\n    self.learn(value)'
PREPARES = 'self.broadcast(("prepare", self.mine))'

PLAIN = {
    **dict.fromkeys(["wish", "chosen", "vote"], "q.durable(None)"),
    **dict.fromkeys(["mine", "promised"], "q.durable(q.Ballot())"),
    **dict.fromkeys(BLOCKS, ""),
    "first_phase": "self.phase, self.best, self.heard, self.backers = 0, None, set(), set()",
    "resumes": "True",
    "delay": "100",
    "empties": "self.heard, self.backers = set(), set()",
    "tells": "",
    "rearms": "self.wait()",
    "draws": "self.ballot_above(self.mine)",
    "prepares": PREPARES,
    "may_promise": "ballot >= self.promised",
    "reports": "self.vote",
    "may_vote": "ballot >= self.promised",
    "votes": "self.promised, self.vote = ballot, (ballot, value)",
    "answers": 'self.send(sender, ("accepted", ballot, value))',
    "takes_promise": "ballot == self.mine and self.phase == 1",
    "is_better": "vote > self.best",
    "proposes": "self.best[1] if self.best else self.wish",
    "second_phase": "self.enter(2)",
    "asks": 'self.broadcast(("accept", self.mine, value))',
    "takes_vote": "ballot == self.mine and self.phase == 2",
    "voters": "heard",
    "learns": "value",
}

#: Each row has alternatives to the plain text, of which a class gets at most one.
STYLES = [
    [{"voters": "backers"}],
    [{"empties": "self.heard.clear()\nself.backers.clear()"}],
    [{"delay": "60 * (self.me + 1)"}],
    [{"may_promise": "ballot > self.promised"}],
    [{"is_better": "vote[0] > self.best[0]"}, {"is_better": "vote >= self.best"}],
    [{"prepares": 'for to in range(self.n):\n    self.send(to, ("prepare", self.mine))'}],
    [{"on_promise": "if sender in self.heard:\n    return"}],
    [{"tells": TELLS, "cases": LEARNS}],
    [
        {
            "cases": REJECTS + 'case "reject", _, promised if promised > self.mine:\n'
            "    self.mine = promised\n    self.enter(0)"
        },
        {"cases": REJECTS + 'case "reject", self.mine, _:\n    self.enter(0)'},
    ],
]

#: A hint is the promise that a rejection reports. The next ballot is above it.
HINTS = {
    "cases": REJECTS + 'case "reject", _, promised:\n    self.seen = max(self.seen, promised)',
    "draws": "self.ballot_above(max(self.mine, self.seen))",
}
KEEPS_SETS = "self.phase, self.best = 2, None"
REVOTES = 'if self.vote:\n    self.broadcast(("revoted", ballot, value))'

TWISTS = {
    "sets are kept across phases": [
        {"second_phase": KEEPS_SETS},
        {"second_phase": KEEPS_SETS + "\nself.heard, self.backers = self.backers, self.heard"},
    ],
    "sets are kept across ballots": [
        {"empties": ""},
        {"empties": "self.heard = set()"},
        {"empties": "if phase != 1:\n    self.heard, self.backers = set(), set()"},
    ],
    "sets or phases are kept across restarts": [
        {
            "declares": "phase, heard = q.durable(0), q.durable(set())",
            "first_phase": "self.best, self.backers = None, set()",
        },
        {
            "declares": "phase = q.durable(0)",
            "first_phase": "self.best, self.heard, self.backers = None, set(), set()",
        },
        {"on_start": "self.phase = 1 if self.mine else 0"},
        {"on_start": "self.phase = 2 if self.mine else 0"},
    ],
    "sets are copied or compared": [
        {"second_phase": KEEPS_SETS + "\nself.backers = set(self.heard)"},
        {"second_quorum": "self.backers >= self.heard"},
        {"on_accepted": "if self.<voters> and sender not in self.<voters>:\n    self.learn(value)"},
        {"on_accepted": "if sender in self.<voters>:\n    self.learn(value)"},
    ],
    "voters of other ballots count": [
        {"takes_vote": "self.phase == 2"},
        {"takes_vote": "ballot == self.mine"},
        {"takes_vote": "ballot <= self.mine and self.phase == 2"},
        {"takes_promise": "ballot <= self.mine and self.phase == 1"},
        {"takes_promise": "ballot >= self.mine and self.phase == 1"},
        {"takes_promise": "ballot == self.mine"},
        {
            "on_accept": REVOTES,
            "cases": 'case "revoted", ballot, _ if ballot > self.mine and self.phase == 2:\n'
            "    self.<voters>.add(sender)",
        },
    ],
    "learners are beside the proposer": [
        {"answers": 'self.broadcast(("accepted", ballot, value))'},
        {
            "answers": 'self.broadcast(("accepted", ballot, value))',
            "takes_vote": "ballot >= self.mine and self.phase == 2",
        },
        {"cases": 'case "accepted", _, value:\n    self.learn(value)'},
        {"on_accept": "if self.vote and self.vote[1] == value:\n    self.learn(value)"},
        {"on_accepted": TELLS, "cases": LEARNS},
    ],
    "a timer decides": [
        {"on_timer": "if self.phase == 2 and self.vote:\n    return self.learn(self.vote[1])"},
        {
            "on_accepted": "self.best = (ballot, value)",
            "on_timer": "if self.phase == 2 and self.<voters>:\n"
            "    return self.learn(self.best[1])",
        },
    ],
    "draws are odd": [
        {"on_timer": "self.ballot_above(self.mine)"},
        {"draws": "self.ballot_above(self.ballot_above(self.mine))"},
        {"draws": "self.ballot_above(q.Ballot())"},
        {"draws": "self.ballot_above(self.promised)"},
        {"draws": "self.ballot_above(max(self.mine, self.promised))"},
        {"draws": "self.mine or self.ballot_above(self.mine)"},
        {"draws": "max(self.ballot_above(self.mine), self.promised)"},
        {"on_start": "self.mine = self.ballot_above(self.mine)"},
        {
            "on_start": "if self.vote and self.ballot_above(self.vote[0]) < self.promised:\n"
            "    self.vote = None"
        },
    ],
    "there are two openers": [
        {
            "rearms": 'self.wait()\nself.set_timer("backup", ms=150)',
            "on_timer": 'if name == "backup":\n'
            f"    self.mine = self.ballot_above({above})\n"
            f"    self.enter(1)\n    return {PREPARES}",
        }
        for above in ("self.mine", "q.Ballot()")
    ],
    "messages reach too few": [
        {"asks": 'self.send(sender, ("accept", self.mine, value))'},
        {"asks": 'for to in self.others:\n    self.send(to, ("accept", self.mine, value))'},
        {"prepares": 'for to in self.others:\n    self.send(to, ("prepare", self.mine))'},
        {"answers": 'self.send(self.me, ("accepted", ballot, value))'},
    ],
    "rejections are misread": [
        HINTS,
        {**HINTS, "draws": "self.ballot_above(self.seen)"},
        {"cases": REJECTS + 'case "reject", self.mine, _:\n    self.heard.add(sender)'},
        {"cases": REJECTS + 'case "reject", self.mine, _:\n    self.cancel_timer("retry")'},
        {"cases": REJECTS + 'case "reject", self.mine, _:\n    self.on_timer("retry")'},
        {"cases": REJECTS + 'case "reject", _, promised:\n    self.mine = promised'},
    ],
    "timers are forgotten": [
        {"rearms": ""},
        {"rearms": "if self.phase != 2:\n    self.wait()"},
        {"resumes": "self.mine"},
        {"resumes": "not self.vote"},
        {"on_timer": "if self.phase == 2:\n    return"},
        {"on_timer": "if not self.mood:\n    self.mood = True\n    return"},
    ],
    "a variable is not durable": [
        *[{name: "None"} for name in ("wish", "chosen", "vote")],
        *[{name: "q.Ballot()"} for name in ("mine", "promised")],
    ],
    "ballots are in containers": [
        {
            "declares": f"log = q.durable({empty})",
            "on_prepare": f"self.log = {grown}\nif len(self.log) > 1:\n    {action}",
        }
        for empty, grown in [
            ("frozenset()", "self.log | {ballot}"),
            ("()", "(*self.log[-1:], ballot)"),
            ("{}", "{self.promised: 0, ballot: 0}"),
        ]
        for action in ("self.vote = None", "self.log = self.log")
    ],
    "acceptors are odd": [
        {"may_vote": "ballot == self.promised"},
        {"may_vote": "ballot > self.promised"},
        {"may_vote": "not self.vote or ballot >= self.vote[0]"},
        {"may_promise": "True"},
        {"votes": "self.vote = (ballot, value)"},
        {"votes": "self.promised, self.vote = ballot, self.vote or (ballot, value)"},
        {"reports": "self.vote and (ballot, self.vote[1])"},
        {"on_accept": "assert not self.vote or self.vote[1] == value"},
    ],
    "the wrong value is taken": [
        {"is_better": "vote < self.best"},
        {"is_better": "False"},
        {"proposes": "vote[1] if vote else self.wish"},
        {"proposes": "self.best[1] if self.best else 0"},
        {"proposes": "self.best[1] if self.best else self.choose([0, 1])"},
        {"learns": "self.wish"},
    ],
}

CONDITIONS = ["self.mood", "self.vote", "self.phase == 1", "self.phase == 2", "self.me == 1"]
CONDITIONS += ["self.promised > self.mine", "self.chosen is not None", "self.heard"]
ACTIONS = ["return", "self.mood = not self.mood", 'self.cancel_timer("retry")', "self.wait()"]
ACTIONS += ["self.enter(0)", "self.heard = set()", "self.best = None", "self.vote = None"]


def _twist(pick):
    """Returns a listed twist, odd quorums, or a random statement in a random handler."""
    match pick(["listed"] * 4 + ["quorum", "quorum", "statement"]):
        case "listed":
            return pick(pick(list(TWISTS.values())))
        case "quorum":
            holes = pick([["first_quorum"], ["second_quorum"], ["first_quorum", "second_quorum"]])
            return {hole: pick(ODD_QUORUMS) for hole in holes}

    handler = pick([hole for hole in BLOCKS if hole.startswith("on_")])
    return {handler: f"if {pick(['', 'not '])}{pick(CONDITIONS)}:\n    {pick(ACTIONS)}"}


def filled(*changes):
    """Returns the source of the plain class after some changes, each a style or a twist."""
    holes = {**PLAIN, "first_quorum": QUORUMS[0], "second_quorum": QUORUMS[0]}
    for change in changes:
        for hole, text in change.items():
            # A later case comes first, because an earlier one might take all its messages.
            holes[hole] = f"{text}\n{holes[hole]}".strip() if hole in BLOCKS else text
    holes["first_quorum"] = holes["first_quorum"].replace("#", "len(self.heard)")
    holes["second_quorum"] = holes["second_quorum"].replace("#", "len(self.<voters>)")

    def fill(found):
        indent, text = found[1], holes[found[2]].replace("<voters>", holes["voters"])
        return indent + text.replace("\n", "\n" + indent)

    return re.sub(r"( *)<(\w+)>", fill, TEMPLATE)


def source(seed):
    """Returns the source of a random class."""
    pick = random.Random(seed).choice
    quorums = {"first_quorum": pick(QUORUMS), "second_quorum": pick(QUORUMS)}
    styles = [pick([{}, {}, *alternatives]) for alternatives in STYLES]
    twists = [_twist(pick) for _ in range(pick([0, 1, 1, 1, 1, 2]))]
    return filled(quorums, *styles, *twists)


def finished_proof(cls, require, first_budget=0):
    """Returns the verdict for all sizes, with little time for the searches after a failed proof.

    A budget may also end the proof itself, which would make "not proved" say nothing. So it is
    raised until the verdict shows that the proof has ended, and the outcome depends on no clock.
    An alarm does not show that, because it is also reported if the budget ends the second attempt,
    which has one part. A refusal shows it, and so does any result of a search.
    """
    for budget in ("0.5s", "1.5s", "4s", "10s", "30s", "120s")[first_budget:]:
        try:
            verdict = q.check(cls, all_sizes=True, require=require, budget=budget)
        except q.UnfinishedError as error:
            verdict = error
            continue
        notes = " ".join(" ".join(verdict.json["notes"]).split())
        assert "the verifier refuses" not in notes, verdict

        is_refused = "There is no proof for all sizes" in notes
        has_searched = verdict.violated or "Neither a proof nor a counterexample" in notes
        is_vacuous = "It is also proved for all" in notes and verdict.outcome == "not-tested"
        is_vacuous |= "holds, but does not count" in notes
        if verdict.proved or is_refused or has_searched or is_vacuous:
            return verdict
    raise AssertionError(f"the proof does not end:\n{verdict}")
