"""Options that select no runs must not change a verdict (decision 0075)."""

import json
import shlex

import pytest
from conftest import ROOT, cases, quorate

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"


def check(*arguments):
    """Returns the exit code, the JSON verdict (None after a refusal) and the error text."""
    done = quorate(*arguments, "--format", "json", cwd=CASES)
    return done.returncode, json.loads(done.stdout) if done.stdout else None, done.stderr


def decision(verdict):
    """Returns what a reader decides by."""
    needed = [rule["assumes"] for rule in verdict["only_if"]]
    return verdict["verdict"], verdict["within_bounds"], needed


@pytest.mark.parametrize(
    "options",
    [
        "--checkpoint {saved}",
        "--checkpoint {saved} --max-timeouts 2",
        "--timing partial --timer-ratio 2",
        "--timer-ratio 3",
        "-n 2 -f 1 --faults byzantine --adversary twins --max-timeouts 2",
    ],
)
def test_the_short_timer_still_fires_first(options, tmp_path):
    """Each of these options once dropped the durations, so that 100 ms ended before 10 ms."""
    arguments = options.format(saved=tmp_path / "saved").split()
    code, verdict, error = check("check", "options/two_timers.py", *arguments)
    assert (code, verdict and verdict["verdict"]) == (0, "proved"), error


@pytest.mark.parametrize("bounds", [[], ["--max-timeouts", "2"]])
def test_a_checkpoint_does_not_hide_a_needed_assumption(bounds, tmp_path):
    """With a checkpoint, the assumptions were once not tested, which gave a plain "proved"."""
    _, verdict, _ = check(
        "check", "options/self_message.py", *bounds, "--checkpoint", tmp_path / "x"
    )
    assert decision(verdict) == ("proved", False, ["messages to oneself arrive at once"])


@pytest.mark.parametrize(
    ("options", "key"),
    [
        ("--timing synchronous --checkpoint {saved}", "--checkpoint"),
        ("--timing partial --timer-ratio 3", "--timer-ratio"),
    ],
)
def test_an_option_that_the_search_cannot_honour_is_refused(options, key, tmp_path):
    arguments = options.format(saved=tmp_path / "saved").split()
    code, _, error = check("check", "options/two_timers.py", *arguments)
    assert code == 2
    assert key in error


def test_a_rule_is_not_needless_because_a_bound_hides_its_counterexample():
    """No timer runs in the proof, so its test once had no timeouts, and removed the rule."""
    _, verdict, error = check("check", "options/late_effects.py:AfterFiveTimeouts")
    assert decision(verdict) == ("proved", False, ["messages to oneself arrive at once"]), error


def test_two_rules_stay_if_the_proof_needs_one_of_them():
    """Each rule alone is needless, so the verdict once listed neither."""
    _, verdict, error = check("check", "options/late_effects.py:OnlyWithDuplicates")
    names = {assumption["name"] for assumption in verdict["assumptions"]}
    assert names == {"immediate-self-messages", "no-duplicates"}, error


@pytest.mark.parametrize("options", ["--budget 10m", "--checkpoint {saved}"])
def test_more_resources_do_not_lose_a_proof(options, tmp_path):
    """Only weaker links make these states finite, and either option once skipped that search."""
    arguments = options.format(saved=tmp_path / "saved").split()
    _, verdict, error = check(
        "check", "options/retransmits.py", "--max-timeouts", "any", *arguments
    )
    assert verdict["verdict"] == "proved", error


COUNTS = """
class Counts(q.Protocol):
    problem, faults, links, fifo = None, "crash", "reliable", True
    step = q.parameter(1, 2)

    def start(self):
        self.count = 0
        self.broadcast("hello")

    def on_message(self, sender, message):
        self.count += self.step

    def invariant_few(self):
        return self.count <= self.n
"""


def test_a_checkpoint_is_searched_anew_after_an_edit(write, tmp_path):
    """The saved states are those of the old code, and once gave a proof for the new one."""
    file = write(COUNTS)
    command = ["check", file, "-n", "2", "--max-timeouts", "0", "--checkpoint", tmp_path / "saved"]
    command += ["--set", "step=1"]
    assert check(*command, "--budget", "0s")[0] == 20
    assert check(*command)[1]["verdict"] == "proved"

    write(COUNTS.replace("<= self.n", "< self.n"))
    code, verdict, _ = check(*command)
    assert (code, verdict["verdict"]) == (10, "violated")
    assert "the search began again" in str(verdict["notes"])


@pytest.mark.parametrize("default", ["--fifo", "--max-lies any", "--max-restarts 0"])
def test_naming_a_default_still_tries_the_other_settings(default, write):
    _, verdict, error = check("check", write(COUNTS), *default.split())
    assert verdict["verdict"] == "violated", error


def test_naming_the_size_still_tries_the_other_settings(write):
    done = quorate("check", write(COUNTS), "-n", "2")
    assert done.returncode == 10 and "step=2" in done.stdout


def test_restarts_can_be_asked_of_a_class_without_durable_state(write):
    """The replay of this counterexample was once judged in a scope without restarts."""
    code, _, error = check("check", write(COUNTS), "-n", "2", "--max-restarts", "1")
    assert code == 10, error


def test_gaps_and_assumptions_are_data():
    counter = load(str(CASES / "options" / "self_message.py"), None)
    needed = [item["name"] for item in q.check(counter).assumptions if item["needed"]]
    assert needed == ["immediate-self-messages"]

    renewer = load(str(CASES / "options" / "two_timers.py"), None)
    [gap] = q.check(renewer, max_timeouts=1).gaps
    assert (gap["dimension"], gap["limit"], gap["chosen"]) == ("max-timeouts", 1, False)


#: Each design with its bug, and repaired.
DESIGNS = [
    f"designs/{file.name}:{name}"
    for file in sorted(CASES.glob("designs/*.py"))
    for name in ["Broken", "Repaired"]
]
QUICK = ["options/two_timers.py", "options/self_message.py", "designs/tombstones.py:Broken"]


@pytest.mark.parametrize(
    "target", cases(sorted({*QUICK, *DESIGNS}), slow=sorted({*DESIGNS} - {*QUICK}))
)
def test_every_spelling_has_the_same_verdict(target, tmp_path):
    _, plain, error = check("check", target)
    assert plain is not None, error

    spellings = [
        ["check", target, "--checkpoint", tmp_path / "saved", "--memory", "8G"],
        ["check", target, "--timer-ratio", "2", "--fairness", "weak", "--seed", "1"],
        shlex.split(plain["reproduce"])[1:],
    ]
    for arguments in spellings:
        code, verdict, error = check(*arguments)
        if verdict is None:
            assert code == 2 and "--checkpoint" in error, error
        else:
            assert decision(verdict) == decision(plain), arguments


#: Two requests arrive in some order. A link that duplicates can deliver three.
TWO_REQUESTS = """
class Counter(q.Protocol, n=2, f=0):
    problem = None

    def start(self):
        self.count = 0
        if self.me == 0:
            self.send(1, "add")

    def on_message(self, sender, message):
        self.count = min(self.count + 1, 2)

    def invariant_once(self):
        return self.count <= 1
"""


@pytest.mark.parametrize("default", [[], ["--max-losses", "any"]])
def test_any_losses_do_not_take_the_duplicates_from_lossy_links(default, write):
    """Naming this default once turned "violated" into "proved"."""
    code, _, error = check("check", write(TWO_REQUESTS), "--links", "lossy", *default)
    assert code == 10, error


#: The third timeout breaks the invariant.
TICKS = """
class Ticks(q.Protocol, n=1, f=0):
    problem, timing = None, "{timing}"

    def start(self):
        self.ticks = 0
        self.set_timer("tick", ms=10)

    def on_timer(self, name):
        self.ticks += 1
        if self.ticks < 5:
            self.set_timer("tick", ms=10)

    def invariant_few(self):
        return self.ticks < 3
"""


@pytest.mark.parametrize("timing", ["asynchronous", "synchronous"])
@pytest.mark.parametrize("rounds", [[], ["--rounds", "any"]])
def test_a_run_beyond_the_bound_on_timeouts_is_no_counterexample(timing, rounds, write):
    """With `--rounds any`, a random run once gave "violated" with more timeouts than allowed."""
    file = write(TICKS.format(timing=timing))
    _, verdict, error = check("check", file, "--max-timeouts", "1", *rounds)
    assert verdict["verdict"] != "violated", error
    assert check("check", file, "--max-timeouts", "3", *rounds)[0] == 10


def test_pauses_are_not_blamed_for_a_bug_beyond_the_bound(write):
    """The test of that assumption once had any number of timeouts, and found the third."""
    file = write(TICKS.format(timing="synchronous"))
    _, verdict, error = check("check", file, "--max-timeouts", "1")
    assert (verdict["verdict"], verdict["only_if"]) == ("proved", []), error


def test_a_proof_for_any_rounds_tries_the_other_settings(write):
    source = COUNTS.replace("q.Protocol)", "q.Protocol, n=2)")
    done = quorate("check", write(source), "--rounds", "any")
    assert done.returncode == 10 and "step=2" in done.stdout
