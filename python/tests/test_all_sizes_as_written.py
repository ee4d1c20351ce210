"""`all_sizes=True` proves a Paxos as it is written, or names the line that is not anonymous."""

import pytest
from conftest import ROOT, quorate

import quorate as q
from quorate._loading import load

RIGHT = ROOT / "python" / "tests" / "cases" / "termination" / "right.py"

IMPORTS = "import quorate as q\n"
START = "    def start(self):\n"
WAIT = 'self.set_timer("retry", ms=60 * (self.me + 1))'
PREPARE = 'self.broadcast(("prepare", self.mine))'
VALUE = "self.wish if self.best is None else self.best[1]"
QUORUM = "len(self.heard) > self.n // 2"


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
    assert answer.stdout.startswith("proved for all n > 2f and all ballots, termination only if")
    assert "`promised = d, vote = (c, 0)`" in in_one_line(answer.stdout)

    verified = quorate("prove", "verify", certificate)
    assert verified.returncode == 0 and "termination for all n > 2f" in verified.stdout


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
    "parameter": [
        (START, "    slack = q.parameter(0, 1)\n\n" + START),
        (QUORUM, "len(self.heard) + self.slack > self.n // 2"),
    ],
}


@pytest.mark.parametrize("style", STYLES)
def test_each_way_to_count_and_to_send_is_proved(check, style):
    verdict = check(*STYLES[style], require="agreement")
    assert verdict.proved, verdict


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
    "a threshold is rounded twice": (
        "rounded number",
        (QUORUM, "len(self.heard) > self.n / 98 * 49"),
    ),
    "a threshold is no short fraction": (
        "no short formula",
        (QUORUM, "len(self.heard) > self.n * 0.51"),
    ),
    "reports are kept by sender": (
        "keep only the highest reported vote",
        ("self.heard.add(sender)", "self.heard.add(sender); {sender: None}"),
    ),
    "a process counts itself": ("counts self.me", (PREPARE, f"{PREPARE}; self.heard.add(self.me)")),
}


@pytest.mark.parametrize("story", NOT_ANONYMOUS)
def test_a_handler_that_is_not_anonymous_is_refused_with_the_reason(write, story):
    """With n = 1 no search follows for long, and the stand-ins are the same for all sizes."""
    reason, *replacements = NOT_ANONYMOUS[story]
    cls = load(str(write(changed(replacements))), None)
    verdict = q.check(cls, all_sizes=True, n=1, f=0, require="agreement")
    assert verdict.outcome == "inconclusive" and reason in in_one_line(verdict), verdict


def test_a_quotient_is_a_float_as_in_a_run(check):
    """The stand-in for n / 1 once was an int, so the proof missed the branch of every run."""
    hasty = (QUORUM, f"{QUORUM} or not isinstance(self.n / 1, int)")
    assert check(hasty, require="agreement").violated == ["agreement"]


def test_termination_is_not_proved_if_a_process_may_get_no_input(check):
    """The proof is about processes with an input, and this Paxos tells nobody its decision."""
    verdict = check((START, "    optional_requests = True\n\n" + START), require="termination")
    assert verdict.outcome == "inconclusive", verdict


def test_a_slow_run_of_a_large_group_is_no_counterexample(check):
    """Random runs of 41 processes were cut off before the last timer, and violated termination."""
    by_sender = ("self.heard.add(sender)", "self.heard.add(sender); {sender: None}")
    verdict = check(by_sender, n=41, f=20, require="termination")
    assert verdict.outcome == "inconclusive", verdict


def test_termination_that_nobody_requires_does_not_spoil_the_proof(check):
    verdict = check(("        elif self.wish is not None:\n            self.wait()\n", ""))
    assert verdict.proved and "no proof of termination" in in_one_line(verdict), verdict
