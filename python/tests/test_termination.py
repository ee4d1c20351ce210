"""`rounds="any"` with `require="termination"` proves that each process decides in its turn."""

import pytest
from conftest import ROOT, cases, quorate, sized

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases" / "termination"

#: These bounds only shorten the searches after a refusal.
BRIEF = {"max_timeouts": 0}


@pytest.fixture
def check(write):
    """Checks the termination of a case, with some texts replaced."""

    def check(*replacements, case="right", **options):
        source = (CASES / f"{case}.py").read_text()
        for old, new in replacements:
            assert source.count(old) == 1, old
            source = source.replace(old, new)
        options = {"rounds": "any", "require": "termination", "verbose": True, **options}
        return q.check(load(str(write(source)), None), no_theorem=True, **options)

    return check


def in_one_line(verdict):
    return " ".join(str(verdict).split())


def test_a_paxos_without_rejections_terminates_without_a_bound():
    options = ["--rounds", "any", "--require", "termination", "--no-theorem"]
    answer = quorate("check", CASES / "right.py", *options)
    assert answer.returncode == 0, answer.stderr
    assert answer.stdout.startswith("proved for all ballots: terminates if one process tries alone")
    assert "its timeouts outlast all messages" in " ".join(answer.stdout.split())
    assert "within 2" not in answer.stdout


PROMISES = '            case "accept", ballot, value if'
REJECTS = (
    PROMISES,
    '            case "prepare", ballot:\n'
    '                self.send(sender, ("reject", ballot, self.promised))\n'
    '            case "reject", _, promised if promised > self.mine:\n'
    '                self.mine, self.phase = promised, "idle"\n' + PROMISES,
)
SMALL = sized(short={"n": 2, "f": 0}, full={})


def test_with_rejections_it_decides_within_two_ballots(check):
    """For n = 3, the planned work suffices for the bound only if the inputs are named."""
    for_all_inputs = check(REJECTS, **SMALL)
    for_named_inputs = check(REJECTS, inputs=sized(short="0,0", full="0,0,0"), **SMALL)
    for verdict in for_all_inputs, for_named_inputs:
        assert verdict.proved, verdict
        assert not any(known["needed"] for known in verdict.assumptions)
        assert "turns" in [known["name"] for known in verdict.assumptions]

    assert "decides within 2 ballots" in in_one_line(for_named_inputs)


def test_two_processes_get_the_bound_for_all_inputs(check):
    verdict = check(REJECTS, n=2, f=0)
    assert verdict.proved and "decides within 2 ballots" in in_one_line(verdict), verdict


def test_a_proposer_that_heeds_only_the_first_rejection_has_no_bound(check):
    """Another acceptor may have a higher promise, and reject the next ballot too."""
    only_first = ('"reject", _, promised if', '"reject", self.mine, promised if')
    verdict = check(REJECTS, only_first)
    assert verdict.proved, verdict
    assert "within 2" not in in_one_line(verdict)


def test_safety_and_termination_are_proved_together(check):
    verdict = check(require=["agreement", "termination"], n=2, f=0)
    assert verdict.proved, verdict
    assert "ballots" in verdict.unbounded


@pytest.mark.parametrize("case", ["two_values", "same_ballot", "no_timer_in_phase_two"])
def test_a_case_with_a_bug_gets_a_run(check, case):
    verdict = check(case=case)
    assert verdict.violated == ["termination"], verdict


def test_the_run_of_an_old_vote_beside_rising_ballots_is_a_cycle_that_can_be_repeated(tmp_path):
    trace = tmp_path / "run.jsonl"
    options = ["--rounds", "any", "--require", "termination", "--trace", trace, "-v"]
    answer = quorate("check", CASES / "two_values.py", *options)
    assert answer.returncode == 12, answer.stderr
    assert "from here on, the run repeats" in answer.stdout
    assert quorate("replay", trace).stdout.startswith("violated")


OPENS = "        self.wait()\n        self.mine = self.ballot_above(self.mine)\n"
FIRST_QUORUM = "self.best = vote\n                if len(self.heard) > self.n // 2:"
SECOND_QUORUM = "self.heard.add(sender)\n                if len(self.heard) > self.n // 2:"
RESUMES = "        elif self.wish is not None:\n            self.wait()\n"
ASKS = 'self.broadcast(("accept", self.mine, value))'
RESETS = 'self.phase, self.heard, self.best = "one", set(), None'
PROMISE = "                self.promised = ballot\n"
VOTES = "self.promised, self.vote = ballot, (ballot, value)"

#: Each of these leaves a correct process without a decision in some fair run.
BUGS = {
    "waits for all promises": (FIRST_QUORUM, FIRST_QUORUM.replace("> self.n // 2", "== self.n")),
    "waits for all votes": (SECOND_QUORUM, SECOND_QUORUM.replace("> self.n // 2", "== self.n")),
    "tries only once": (OPENS, OPENS.replace("        self.wait()\n", "")),
    "has no timer after a restart": (RESUMES, ""),
    "has no timer after its input": (
        "self.wish = value\n            self.wait()",
        "self.wish = value",
    ),
    "loses its input in a restart": ("    wish = q.durable(None)\n", "    wish = None\n"),
    "resumes only after a first ballot": ("elif self.wish is not None:", "elif self.mine:"),
    "resumes only before a first ballot": (
        RESUMES,
        RESUMES.replace("None:", "None and not self.mine:"),
    ),
    "does not repeat a stored decision": (
        "            self.decide(self.chosen)\n",
        "            pass\n",
    ),
    "stops its timer when it promises": (
        PROMISE,
        PROMISE + '                self.cancel_timer("retry")\n',
    ),
    "stops its timer when it votes": (VOTES, VOTES + '; self.cancel_timer("retry")'),
    "never draws a second ballot": (
        "= self.ballot_above(self.mine)",
        "= self.mine or self.ballot_above(self.mine)",
    ),
    "draws above the first ballot": (
        "self.ballot_above(self.mine)",
        "self.ballot_above(q.Ballot())",
    ),
    "votes only above its promise": (
        "value if ballot >= self.promised",
        "value if ballot > self.promised",
    ),
    "votes only once": (
        "value if ballot >= self.promised",
        "value if ballot >= self.promised and not self.vote",
    ),
    "promises only before its vote": (
        "ballot if ballot >= self.promised",
        "ballot if ballot >= self.promised and not self.vote",
    ),
    "is deaf once it has decided": (
        "        match message:\n",
        "        if self.chosen is not None:\n            return\n        match message:\n",
    ),
    "asks only the last to promise": (ASKS, ASKS.replace("broadcast(", "send(sender, ")),
    "does not retry in the second phase": (
        OPENS,
        OPENS.replace("wait()\n", 'wait()\n        if self.phase == "two":\n            return\n'),
    ),
    "gives up for a value that is not its own": (ASKS, "value == self.wish and " + ASKS),
}
QUICK_BUGS = ["waits for all votes", "has no timer after a restart", "votes only once"]


@pytest.mark.parametrize("bug", cases(BUGS, slow=set(BUGS) - set(QUICK_BUGS)))
def test_a_planted_bug_gets_a_run(check, bug):
    verdict = check(BUGS[bug])
    assert verdict.violated == ["termination"], verdict


STARTS = 'self.phase, self.heard, self.best = "idle", set(), None\n'
RETRIES_AT_ONCE = (
    'self.mine, self.phase = promised, "idle"',
    'self.mine = promised; self.on_timer("retry")',
)
REPEATS_AT_ONCE = (RETRIES_AT_ONCE[0], 'self.send(sender, ("prepare", self.mine))')

#: For each protocol without a proof: its changes, the reason, and the change that it advises.
REFUSALS = {
    "retries on a rejection": (
        [REJECTS, RETRIES_AT_ONCE],
        "opens a ballot when it gets reject",
        RETRIES_AT_ONCE[::-1],
    ),
    "repeats a rejected request": (
        [REJECTS, REPEATS_AT_ONCE],
        "messages may cause each other for ever",
        REPEATS_AT_ONCE[::-1],
    ),
    "keeps every ballot": (
        [
            (STARTS, STARTS + "        self.seen = ()\n"),
            (RESETS, RESETS + "; self.seen += (self.mine,)"),
        ],
        "keeps more and more ballots",
        ("self.seen += (self.mine,)", "self.seen = (self.mine,)"),
    ),
    "may always skip its try": (
        [
            (
                OPENS,
                OPENS.replace(
                    "wait()\n", "wait()\n        if self.choose([0, 1]):\n            return\n"
                ),
            )
        ],
        "p0 may try for ever",
        ("self.choose([0, 1])", "False"),
    ),
}


@pytest.mark.parametrize(
    "name", cases(REFUSALS, slow=["keeps every ballot", "may always skip its try"])
)
def test_a_refusal_gives_the_reason_and_its_advice_leads_to_a_proof(check, name):
    changes, reason, repair = REFUSALS[name]
    group = {"n": 2, "f": 0, "inputs": "0,0"}
    verdict = check(*changes, **group, **BRIEF)
    assert not verdict.proved, verdict
    assert "There is no proof of termination for all ballots" in in_one_line(verdict), verdict
    assert reason in in_one_line(verdict), verdict
    assert check(*changes, repair, **group).proved


def test_an_assertion_that_no_run_breaks_is_left_to_the_proof_of_safety(check):
    """The lists of the proof have states that no run has, and in some this assertion fails."""
    asserts = (
        VOTES,
        f"assert not self.vote or self.vote[0] < ballot or self.vote[1] == value; {VOTES}",
    )
    verdict = check(asserts, n=2, f=0)
    assert verdict.proved, verdict


def test_an_assertion_that_a_run_breaks_is_no_way_to_terminate(check):
    verdict = check((VOTES, f"assert not self.vote; {VOTES}"), n=2, f=0)
    assert verdict.violated == ["no-exception"], verdict


def test_rising_ballots_are_no_cycle_while_they_may_pass_a_ballot_that_stays(check):
    """The floor is drawn anew in each step, so no state shows it. The ninth ballot decides."""
    waits = """floor = q.Ballot()
        for _ in range(8):
            floor = self.ballot_above(floor)
        if self.mine > floor:
            self.broadcast(("prepare" """.rstrip()
    verdict = check(('self.broadcast(("prepare"', waits), n=2, f=0, **BRIEF)
    assert not verdict.violated, verdict
    assert "opens two ballots in one step" in in_one_line(verdict), verdict


ASKS_AT_TIMEOUT = """\
        if self.phase == "ready":
            self.phase, self.heard, self.best = "two", set(), None
            return self.broadcast(("accept", self.mine, self.value))
"""


def test_a_duel_is_no_counterexample_if_each_would_decide_in_its_turn(check):
    """A ballot takes two timeouts here, and another's ballot between them makes it fail."""
    verdict = check(
        ('self.phase, self.heard, self.best = "two", set(), None', 'self.phase = "ready"'),
        (ASKS, "self.value = value"),
        (
            STARTS + "        if self.chosen",
            STARTS + "        self.value = None\n        if self.chosen",
        ),
        (OPENS, OPENS.replace("wait()\n", "wait()\n" + ASKS_AT_TIMEOUT)),
        n=2,
        f=0,
    )
    assert verdict.proved, verdict


def test_the_name_of_a_timer_may_have_a_ballot(check):
    """The record of coverage printed that name, and the proof took that for the handler's doing."""
    named = [
        (f'{use}("retry"', f'{use}(("retry", q.Ballot())') for use in ("set_timer", "cancel_timer")
    ]
    assert check(*named, n=2, f=0).proved


TICKS = """
import quorate as q


class Ticking(q.Protocol):
    bound, timing, links = "n > 2f", "partial", "lossy"
    mine = q.durable(q.Ballot())

    def start(self):
        self.ticks = 0

    def on_input(self, value):
        self.value, self.mine = value, self.ballot_above(self.mine)
        self.set_timer("retry", ms=5000)
        self.set_timer("tick", ms=10)

    def on_timer(self, name):
        if name == "retry":
            self.mine, self.ticks = self.ballot_above(self.mine), 0
            self.set_timer("retry", ms=5000)
        elif self.ticks == 0:
            self.ticks = 1
            self.set_timer("tick", ms=10)
        else:
            self.cancel_timer("retry")
            self.decide(self.value)

    def on_message(self, sender, message):
        pass
"""


def test_a_counterexample_keeps_to_the_durations_of_timers(write):
    """A cycle once fired the timer of 5 s as often as that of 10 ms, which two ticks outrun."""
    protocol = load(str(write(TICKS)), None)
    options = {"n": 1, "f": 0, "max_crashes": 0, "max_timeouts": 2}
    verdict = q.check(protocol, rounds="any", no_theorem=True, require="termination", **options)
    assert not verdict.violated, verdict


def test_a_counterexample_keeps_to_the_bound_on_timeouts(check):
    """A lone proposer that tries only once fails only if it does so before the network settles."""
    only_first = (
        "if self.wish is None and",
        "if self.me == 1:\n            self.decide(0)\n        elif",
    )
    options = {"n": 2, "f": 0, "inputs": "0,0", "max_crashes": 0}
    assert check(BUGS["tries only once"], only_first, **options).violated
    assert not check(BUGS["tries only once"], only_first, **options, **BRIEF).violated


def test_a_class_whose_attributes_are_not_traced_is_proved(check):
    verdict = check(("def on_input(", "async def on_input("), n=1, f=0)
    assert verdict.proved, verdict
