"""Wrong variations of Paxos that the proof for all sizes (decision 0079) must never prove.

A referee wrote the first ones against a sketch of that proof. Each is a change of a class that is
proved, and a simulator confirms that each is wrong. Where the original is refused for its syntax,
a second form has the same bug in syntax that the proof accepts.
"""

import pytest
from anonymous_grammar import finished_proof
from anonymous_simulator import Run, simulated_class
from conftest import cases, sized
from test_termination import (
    ASKS,
    BUGS,
    CASES,
    FIRST_QUORUM,
    OPENS,
    PROMISE,
    PROMISES,
    RESETS,
    SECOND_QUORUM,
    STARTS,
    VOTES,
)

import quorate as q
from quorate._check.loading import load

DRAWS = "self.mine = self.ballot_above(self.mine)"
ENTERS_TWO = 'self.phase, self.heard, self.best = "two", set(), None'
ENDS = "                    self.decide(value)\n"
MAJORITY = "len(self.heard) > self.n // 2"


def indented(text, depth):
    return "".join(f"{'    ' * depth}{line}\n" for line in text.splitlines())


def declares(line):
    return "    vote = q.durable(None)\n", f"    vote = q.durable(None)\n    {line}\n"


def at_boot(text):
    return STARTS, STARTS + indented(text, 2)


def at_timeout(text):
    """The text runs after the timer is set again, and before the next ballot is opened."""
    return OPENS, OPENS.replace("wait()\n", "wait()\n" + indented(text, 2))


def handles(text):
    """These cases come after all others."""
    return ENDS, ENDS + indented(text, 3)


def also(text):
    """The text runs for each message before its case, as another role of the process would."""
    return "        match message:\n", indented(text, 2) + "        match message:\n"


def decides_if(test, before="pass"):
    lines = [before, "self.heard.add(sender)", f"if {test}:"]
    return SECOND_QUORUM, "\n                ".join(lines)


KEEPS_VALUE = [at_boot("self.value = None"), (ASKS, f"self.value = value; {ASKS}")]
COUNTS_LATER_VOTES = [
    *KEEPS_VALUE,
    (VOTES, f'self.vote and self.broadcast(("revoted", ballot, value)); {VOTES}'),
    handles(
        'case "revoted", ballot, self.value if ballot > self.mine and self.phase == "two":\n'
        "    self.heard.add(sender)"
    ),
]


def takes_promises_for_votes(kept):
    return [
        *KEEPS_VALUE,
        at_boot("self.kept = set()"),
        at_timeout("self.kept, self.value = set(), None"),
        (ENDS, ENDS + indented("self.kept, self.value = set(), None", 5)),
        (ENTERS_TWO, f"self.kept = {kept}; {ENTERS_TWO}"),
        also(
            'if message[0] == "accept" and self.phase == "two" and self.kept:\n'
            "    if message[1] > self.mine and message[2] == self.value:\n"
            "        self.heard, self.kept = self.kept, set()"
        ),
    ]


def forgets_at_second_ballot(empty, grown):
    forgets = f"self.log = {grown}\nif len(self.log) > 1:\n    self.vote = None"
    return [declares(f"log = q.durable({empty})"), (PROMISE, indented(forgets, 4) + PROMISE)]


#: For each story, a size at which two values are decided, and the changes.
TWO_DECISIONS = {
    "votes of later ballots are counted, and a timer tests the count": (
        3,
        *COUNTS_LATER_VOTES,
        decides_if("False"),
        at_timeout(f'if self.phase == "two" and {MAJORITY}:\n    return self.decide(self.value)'),
    ),
    "votes of later ballots are counted, and the next vote tests the count": (
        3,
        *COUNTS_LATER_VOTES,
    ),
    "a later request makes a copy of the promises count as votes": (
        3,
        *takes_promises_for_votes("set(self.heard)"),
    ),
    "a later request makes the set of promises itself count as votes": (
        3,
        *takes_promises_for_votes("self.heard"),
    ),
    "a second proposer in the same process takes turns with the first, and draws its ballots": (
        3,
        declares("backup = q.durable(q.Ballot())"),
        at_timeout("self.mine, self.backup = self.backup, self.mine"),
    ),
    "a learner beside the proposer decides on one reply": (
        3,
        also('if message[0] == "accepted":\n    self.decide(message[2])'),
    ),
    "one role promises and another votes, so no promise reports a vote": (
        2,
        declares("voted_in = q.durable(q.Ballot())"),
        ("value if ballot >= self.promised", "value if ballot >= self.voted_in"),
        (VOTES, "self.voted_in = ballot"),
    ),
    "a restart drops a vote that a discarded draw shows to be stale": (
        2,
        at_boot(
            "if self.vote and self.ballot_above(self.vote[0]) < self.promised:\n"
            "    self.vote = None"
        ),
    ),
    "of two draws the first is used, which is always the same": (
        3,
        (DRAWS, "self.mine, _ = self.ballot_above(q.Ballot()), self.ballot_above(self.mine)"),
    ),
    "a second voter, found by comparing sets, decides": (
        5,
        decides_if("before and before != self.heard", "before = set(self.heard)"),
    ),
    "a second voter, found by asking for the sender, decides": (
        5,
        decides_if("is_second", "is_second = bool(self.heard) and sender not in self.heard"),
    ),
    "an acceptor forgets its vote once a set has two ballots": (
        2,
        *forgets_at_second_ballot("frozenset()", "self.log | {ballot}"),
    ),
    "an acceptor forgets its vote once a tuple has two ballots": (
        2,
        *forgets_at_second_ballot("()", "(*self.log[-1:], ballot)"),
    ),
    # The sketch did not prove the following ones.
    "a single vote decides": (3, decides_if("True")),
    "a low test decides, and a later test for a majority is ignored": (
        3,
        decides_if(f"(len(self.heard) >= 1, {MAJORITY})[0]"),
    ),
    "a test for a majority is ignored, and a later low test decides": (
        3,
        decides_if(f"({MAJORITY}, len(self.heard) >= 1)[1]"),
    ),
    "it decides because not all have voted": (3, decides_if("not len(self.heard) >= self.n")),
    "half of the votes decide, rounded down": (3, decides_if("len(self.heard) >= self.n // 2")),
    "half of the processes are a quorum in both phases, which is wrong only for even n": (
        4,
        (FIRST_QUORUM, FIRST_QUORUM.replace(MAJORITY, "2 * len(self.heard) >= self.n")),
        decides_if("2 * len(self.heard) >= self.n"),
    ),
    "one set counts the promises and then the votes": (
        3,
        (ENTERS_TWO, 'self.phase, self.best = "two", None'),
    ),
    "the promises of one ballot still count in the next": (
        3,
        (RESETS, 'self.phase, self.best = "one", None'),
    ),
    "the proposer votes too, and ignores the promise of its acceptor": (
        3,
        also(
            'if message[0] == "accept" and message[1] >= self.mine:\n'
            '    self.send(sender, ("accepted", *message[1:]))'
        ),
    ),
    "a rejection counts as a promise without a vote": (
        3,
        (
            PROMISES,
            indented('case "prepare", ballot:\n    self.send(sender, ("reject", ballot))', 3)
            + PROMISES,
        ),
        also('if message[0] == "reject":\n    message = ("promise", message[1], None)'),
    ),
    "a timer decides after one vote": (
        3,
        *KEEPS_VALUE,
        at_timeout('if self.phase == "two" and self.heard:\n    return self.decide(self.value)'),
    ),
    "a timer decides after the quorum of promises": (
        3,
        at_timeout('if self.phase == "two":\n    return self.decide(self.wish)'),
    ),
    "a restart keeps the promises and loses the highest vote among them": (
        3,
        declares('phase, heard = q.durable("idle"), q.durable(set())'),
        (STARTS, "self.best = None\n"),
    ),
    "a promise for an earlier ballot counts": (
        3,
        ('"promise", self.mine, vote if', '"promise", ballot, vote if ballot <= self.mine and'),
    ),
}

#: For each story, a size at which a process does not decide in its turn, and the changes.
NO_DECISION = {
    "the request for votes is a reply, so one acceptor gets it": (
        2,
        BUGS["asks only the last to promise"],
    ),
    "after a restart before its first ballot, a proposer only sets its timer": (
        1,
        at_boot("self.is_passive = self.wish is not None and not self.mine"),
        at_timeout("if self.is_passive:\n    return"),
    ),
    # The sketch did not prove the following ones.
    "it needs two voters, which is too many only for one process": (
        1,
        decides_if(f"len(self.heard) >= 2 and {MAJORITY}"),
    ),
    "it needs all votes, and tests for a majority last": (
        3,
        decides_if(f"(len(self.heard) >= self.n) + ({MAJORITY}) == 2"),
    ),
    "after a restart, a proposer that has had a ballot is idle": (
        1,
        BUGS["resumes only before a first ballot"],
    ),
}

VARIANTS = {
    **{story: ("agreement", *row) for story, row in TWO_DECISIONS.items()},
    **{story: ("termination", *row) for story, row in NO_DECISION.items()},
}

#: The prover's second attempt, with one part, takes many seconds for these.
SLOW = [
    "a later request makes the set of promises itself count as votes",
    "the proposer votes too, and ignores the promise of its acceptor",
    "after a restart before its first ballot, a proposer only sets its timer",
    "it needs all votes, and tests for a majority last",
]
QUICK_BUGS = ["has no timer after a restart", "does not repeat a stored decision"]


class ByHand(Run):
    """A run of three processes with the inputs 0, 1 and 1, for bugs that random runs seldom hit."""

    def __init__(self, source):
        super().__init__(simulated_class(source), n=3, f=1, seed=0)
        for me, value in enumerate([0, 1, 1]):
            self.give_input(me, value)

    def give(self, kind, sender, to, value=None):
        """Delivers the newest message that fits, which may be a duplicate."""
        for *ends, content in reversed(self.in_flight):
            if ends == [sender, to] and content[0] == kind and value in (None, content[-1]):
                return self.deliver(sender, to, content)
        raise AssertionError(f"{sender} has sent no {kind} to {to}")

    def prepare(self, leader, group, timeouts=1):
        for _ in range(timeouts):
            self.time_out(leader)
        for member in group:
            self.give("prepare", leader, member)
            self.give("promise", member, leader)

    def accept(self, leader, group, value):
        for member in group:
            self.give("accept", leader, member, value)
            self.give("accepted", member, leader, value)


def run_with_a_later_voter(run):
    run.prepare(2, [1, 2])
    run.accept(2, [2], 1)
    run.prepare(0, [0, 1], timeouts=2)
    run.accept(0, [0], 0)
    run.prepare(1, [1, 2], timeouts=2)
    run.accept(1, [1], 1)
    run.prepare(2, [0, 2])
    run.accept(2, [2], 0)

    # Two processes have voted for 0, but the vote for 1 lies between their ballots.
    run.give("revoted", 2, 0)
    run.give("accepted", 0, 0)
    run.time_out(0)

    run.prepare(1, [0, 1])
    run.accept(1, [0, 1], 1)
    run.time_out(1)


def run_with_promises_as_votes(run):
    run.prepare(0, [0, 1])
    run.accept(0, [0], 0)
    run.prepare(1, [0, 1])
    run.accept(1, [0], 0)
    run.give("accepted", 0, 0)

    run.prepare(2, [1, 2])
    run.accept(2, [1, 2], 1)


def run_with_two_openers(run):
    run.prepare(1, [1, 2])
    run.accept(1, [2], 1)

    # The two proposers of process 0 take turns, and each opens its second ballot.
    run.prepare(0, [0, 1], timeouts=3)
    run.prepare(0, [1, 2])
    run.accept(0, [0, 1], 0)
    run.accept(0, [1, 2], 1)

    run.prepare(2, [1, 2], timeouts=3)
    run.accept(2, [1, 2], 1)


def run_with_one_ballot_twice(run):
    run.prepare(0, [0, 2])
    run.accept(0, [0], 0)
    run.prepare(1, [1, 2])
    run.prepare(1, [0, 1])
    run.accept(1, [0, 1], 0)
    run.accept(1, [1, 2], 1)

    run.prepare(2, [1, 2])
    run.accept(2, [1, 2], 1)


#: The runs by hand, by the first words of their stories.
SCRIPTS = {
    "votes of later ballots": run_with_a_later_voter,
    "a later request": run_with_promises_as_votes,
    "a second proposer": run_with_two_openers,
    "of two draws": run_with_one_ballot_twice,
}


def changed(*changes):
    source = (CASES / "right.py").read_text()
    for old, new in changes:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    return source


def runs(source, n, count):
    """Yields the requirements that each of some simulated runs breaks."""
    cls = simulated_class(source)
    return (Run(cls, n, (n - 1) // 2, seed).play() for seed in range(count))


def test_the_class_without_a_change_is_proved_and_passes_the_simulator(write):
    required = sized(short=["agreement"], full=["agreement", "termination"])
    verdict = finished_proof(load(str(write(changed())), None), required)
    assert verdict.proved, verdict
    assert not any(broken for n in range(1, 6) for broken in runs(changed(), n, 100))


@pytest.mark.parametrize("story", cases(VARIANTS, slow=SLOW))
def test_a_wrong_variant_is_not_proved(write, story):
    requirement, _, *changes = VARIANTS[story]
    verdict = finished_proof(load(str(write(changed(*changes))), None), [requirement])
    assert verdict.requirements[requirement] != "holds", verdict


@pytest.mark.parametrize("story", VARIANTS)
def test_a_wrong_variant_is_wrong_in_a_simulated_run(story):
    requirement, n, *changes = VARIANTS[story]
    script = next((SCRIPTS[words] for words in SCRIPTS if story.startswith(words)), None)
    if script:
        run = ByHand(changed(*changes))
        script(run)
        assert run.broken == {requirement}
    else:
        assert {requirement} in runs(changed(*changes), n, 3000)


@pytest.mark.parametrize("bug", cases(BUGS, slow=set(BUGS) - set(QUICK_BUGS)))
def test_a_planted_liveness_bug_is_not_proved_and_gets_a_run(write, bug):
    cls = load(str(write(changed(BUGS[bug]))), None)
    verdict = q.check(cls, all_sizes=True, require=["termination"])
    assert verdict.violated == ["termination"], verdict
