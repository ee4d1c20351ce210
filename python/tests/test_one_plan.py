"""The answer does not depend on how one asks (decision 0091).

Each question is asked in many ways, from outside, and two laws are checked on the status and the
scope of every requirement:

1. A narrower question never gets a weaker answer.
2. No way of asking proves what another one violates within the same scope.
"""

import asyncio
import enum
import functools
import json
import random
import re
from dataclasses import dataclass

import pytest
from anonymous_grammar import source
from conftest import ROOT, cases, quorate, rows, seeds, sized

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases" / "one_plan"
GALLERY = ROOT / "examples" / "designs"

#: The statuses without a counterexample, from the weakest to the strongest.
STRENGTH = {"inconclusive": 0, "not-tested": 1, "no-violation": 1, "holds": 2}


@dataclass(frozen=True)
class Scope:
    """Where a requirement is proved."""

    #: The sizes of a theorem, such as "all n > 2f", or None for the verdict's own group.
    sizes: str | None
    #: The bounds that Quorate has chosen.
    bounds: frozenset[str]


class Answer:
    """What a verdict says of each requirement."""

    def __init__(self, way, verdict):
        self.way, self.verdict = way, verdict
        self.group = verdict["n"], verdict["f"]
        self.statuses = {line["name"]: line["verdict"] for line in verdict["requirements"]}
        self.is_violated = verdict["verdict"] == "violated"

    def scope(self, name):
        if self.statuses.get(name) != "holds":
            return None
        theorem = self.verdict.get("all_sizes", {"proved_for": None, "except": []})
        sizes = None if name in theorem["except"] else theorem["proved_for"]
        gaps = [gap for gap in self.verdict["gaps"] if name in gap["requirements"]]
        return Scope(sizes, frozenset(gap["text"] for gap in gaps if gap["chosen"]))

    def proves_whole(self, name, group):
        """Returns true if the requirement is proved for every run of this group."""
        scope = self.scope(name)
        if scope is None or scope.bounds:
            return False
        return group == self.group or contains(scope.sizes, group)

    def __repr__(self):
        lines = {name: (status, self.scope(name)) for name, status in self.statuses.items()}
        return f"{self.way}: {lines}"


def contains(sizes, group):
    """Returns true if sizes such as "all n > 2f" have a group. Other forms count as having none."""
    match = re.fullmatch(r"all n > (\d*)f", sizes or "")
    return bool(match) and group[0] > int(match[1] or 1) * group[1]


@functools.cache
def ask(target, *options):
    """Returns the answer of the command line, or None if it refuses the question."""
    done = quorate("check", target, *options, "--format", "json", cwd=CASES)
    if done.returncode == 2:
        return None
    assert done.stdout, done.stderr
    return Answer(" ".join(map(str, ["check", target, *options])), json.loads(done.stdout))


def assert_same(first, second):
    assert first.verdict["verdict"] == second.verdict["verdict"], (first, second)
    if first.is_violated:
        return
    assert first.statuses == second.statuses, (first, second)
    for name in first.statuses:
        assert first.scope(name) == second.scope(name), (first, second)


def assert_not_weaker(narrow, wide):
    """The first law. A violation ends a check, so the other requirements then get no answer."""
    if narrow.is_violated or wide.is_violated:
        return
    for name in narrow.statuses.keys() & wide.statuses.keys():
        if wide.proves_whole(name, narrow.group):
            assert narrow.proves_whole(name, narrow.group), (name, narrow, wide)
        elif wide.statuses[name] != "inconclusive" and not narrow.verdict["cut_short"]:
            assert STRENGTH[narrow.statuses[name]] > 0, (name, narrow, wide)


def assert_consistent(first, second):
    """The second law. The first answer may not come from a question with further bounds."""
    for name, status in second.statuses.items():
        if status == "violated" and not first.is_violated:
            assert not first.proves_whole(name, second.group), (name, first, second)


def same_ways(target, plain, folder):
    """Yields the answers to the same question, asked otherwise."""
    model = plain.verdict["model"]
    faults = model["faults"].removesuffix("-recovery")
    defaults = [["--values", "2"], ["--seed", "1", "--threads", "1"], ["--timing", model["timing"]]]
    if faults in ("crash", "byzantine"):
        defaults.append(["--faults", faults])
    # A counterexample may be one of another model.
    for options in defaults[: 2 if plain.is_violated else None]:
        yield ask(target, *options)
    yield ask(target, "--checkpoint", folder / "saved")

    file, _, name = target.partition(":")
    protocol = load(str(CASES / file), name or None) if file.endswith(".py") else target
    yield Answer(f"q.check({target})", q.check(protocol).json)


def assert_laws(target, folder, ways):
    plain = ask(target)
    assert plain is not None, target
    n, f = plain.group

    if "same" in ways:
        for answer in filter(None, same_ways(target, plain, folder)):
            assert_same(plain, answer)

    answers = [plain]
    if "wider" in ways:
        for wide in filter(None, [ask(target, "--all-sizes"), ask(target, "--rounds", "any")]):
            assert_not_weaker(plain, wide)
            answers.append(wide)

    if "narrower" in ways:
        # A theorem also covers the groups that are larger than the usual one.
        groups = [(n, f), (max(n - 1, 1), 0)]
        if any(scope and scope.sizes for scope in map(plain.scope, plain.statuses)):
            groups += [(n + 2, f), (4 * n, f + 1)]
        narrower = [ask(target, "-n", group[0], "-f", group[1]) for group in groups]
        for narrow in filter(None, narrower):
            for wide in answers:
                if narrow.group == plain.group or wide.verdict.get("all_sizes"):
                    assert_not_weaker(narrow, wide)
        answers += filter(None, narrower)

    if "named" in ways and not plain.is_violated:
        # Naming one requirement narrows the question too. That of progress has engines of its own.
        for name in sorted(plain.statuses.keys() & {"agreement", "termination", "totality"}):
            named = ask(target, "--require", name)
            assert_not_weaker(named, plain)
            for wide in filter(None, [ask(target, "--require", name, "--rounds", "any")]):
                assert_not_weaker(named, wide)
                answers.append(wide)
            answers.append(named)

    for first in answers:
        for second in answers:
            assert_consistent(first, second)


ALL_WAYS = ["same", "wider", "narrower", "named"]


def catalogue():
    """Returns the protocols with a theorem, and at full size some others that the seed draws."""
    names = ["phase-king", "flood-set", "bracha", "paxos", "ben-or", "two-phase-commit", "om"]
    listed = json.loads(quorate("list", "--format", "json").stdout)["protocols"]
    others = sorted({protocol["name"] for protocol in listed} - {*names})
    drawn = random.Random(seeds(short=1, full=1)[0]).sample(others, sized(short=0, full=3))
    return cases(names + drawn, slow=names[3:] + drawn)


@pytest.mark.parametrize("ways", ALL_WAYS)
@pytest.mark.parametrize("name", catalogue())
def test_the_catalogue(name, ways, tmp_path):
    assert_laws(name, tmp_path, [ways])


@pytest.mark.parametrize("options", [["-n", "5"], ["--values", "2"], ["--checkpoint", "{}"]])
def test_paxos_of_the_catalogue_keeps_its_theorem(options, tmp_path):
    answer = ask("paxos", *(option.format(tmp_path / "saved") for option in options))
    assert len(answer.statuses) == 6
    assert {answer.scope(name) for name in answer.statuses} == {Scope("all n > 2f", frozenset())}


@pytest.mark.parametrize(
    ("name", "n", "f"),
    rows(
        [("phase-king", 9, 2), ("phase-king-3f", 3, 1), ("paxos", 5, 2), ("ben-or", 3, 1)],
        slow=["paxos", "ben-or"],
    ),
)
def test_the_lab_on_the_catalogue(name, n, f):
    screen = call_lab({"ask": {"method": "run", "protocol": name, "n": n, "f": f}})
    shown = call_lab({"ask": screen["run"]["check"]})

    verdict = ask(name, "-n", n, "-f", f).verdict
    assert words_of(shown) == words_of(verdict)
    assert all(sizes in shown["headline"] for sizes in filter(None, [verdict["sizes"]]))


def call_lab(call):
    done = quorate("lab", "--call", input=json.dumps(call))
    return json.loads(done.stdout.splitlines()[-1])["reply"]


def words_of(verdict):
    return {line["name"]: (line["status"], line["words"]) for line in verdict["requirements"]}


def gallery():
    designs = [f"{file}:{name}" for file in sorted(GALLERY.glob("*.py")) for name in names_in(file)]
    drawn = random.Random(seeds(short=1, full=1)[0]).sample(designs, sized(short=0, full=3))
    return cases(["flag.py", *drawn], slow=drawn)


def names_in(file):
    return re.findall(
        r"^class (\w+)\((?:q\.Protocol|(?!q\.))", file.read_text(encoding="utf-8"), re.M
    )


@pytest.mark.parametrize("ways", ALL_WAYS)
@pytest.mark.parametrize("target", gallery())
def test_the_gallery(target, ways, tmp_path):
    assert_laws(target, tmp_path, [ways])


@pytest.mark.full_size
@pytest.mark.parametrize("seed", seeds(short=1, full=2))
def test_generated_classes(seed, tmp_path):
    file = tmp_path / f"generated_{seed}.py"
    file.write_text(source(seed))
    assert_laws(str(file), tmp_path, ALL_WAYS)


MISTAKES = ["parameter.py", "own_invariant.py", "paxos.py", "heartbeat.py", "nothing_durable.py"]


@pytest.mark.parametrize("target", cases(MISTAKES, slow=MISTAKES[1:]))
def test_reported_classes(target, tmp_path):
    assert_laws(target, tmp_path, sized(short=["wider"], full=ALL_WAYS))


#: A command, its exit code, and patterns that its output has.
REPORTED = [
    (
        "paxos.py",
        0,
        ["^proved safe for all n > 2f and all ballots", "^  terminates  if in the end"],
    ),
    ("parameter.py --all-sizes", 10, ["^violated: agreement", "extra=0"]),
    ("parameter.py -n 3", 10, ["^violated: agreement", "extra=0"]),
    ("heartbeat.py --all-sizes --require termination", 12, ["faults      none"]),
    ("heartbeat.py --rounds any --require termination", 12, ["faults      none"]),
    ("heartbeat.py --rounds any --require termination --no-theorem", 12, ["faults      none"]),
    ("heartbeat.py", 0, ["^proved for all n", "Termination is not promised, and is violated"]),
    ("heartbeat.py --max-timeouts 1 --require termination", 12, ["the run repeats"]),
    ("heartbeat.py --max-losses 1 --require termination", 12, ["faults      none"]),
    ("short_timeout.py --require termination", 12, ["the run repeats"]),
    ("short_timeout.py", 0, ["^proved for all n", "Termination is not promised, and is violated"]),
    ("short_timeout.py --all-sizes --require termination", 12, ["faults      none"]),
    ("never_decides.py --all-sizes", 20, ["^not-tested: agreement"]),
    ("reachable_dropped.py --all-sizes", 20, ["not reached: decision"]),
    ("own_invariant.py --all-sizes --expect holds", 1, ["^violated: one-value"]),
    ("nothing_durable.py --all-sizes", 0, ["assumes     no process restarts"]),
    ("nack_highest_vote.py --rounds any", 0, ["^proved for all n > 2f and all ballots"]),
    ("p01_nack.py --all-sizes -q", 0, ["^proved for all n > 2f and all ballots"]),
    ("p10_multi.py --all-sizes", 2, ["covers only consensus, replicated logs"]),
    ("p03_learner_with_invariant.py --all-sizes", 0, ["^proved for all n > 2f", "proposers = 2"]),
    ("seven_buyers.py", 0, ["^proved: two", "in all 22 states"]),
    ("flag.py --budget 8s --expect holds", 0, [r"^proved: .*\)$", "in all 3 states"]),
    ("king.py --faults byzantine -n 4 -f 1", 10, ["^violated: ", r"\A(?s:(?!.*designed for))"]),
    ("roles.py --require never~role~=~leadr", 20, ["no such word; did you mean leader"]),
    ("roles.py --require never~p0:role~=~leader~then~role~=~follower", 0, ["^proved"]),
]
SLOW = [row[0] for row in REPORTED if row[0].startswith(("short_", "never_", "reachable_"))]


@pytest.mark.parametrize(("command", "code", "patterns"), rows(REPORTED, slow=SLOW))
def test_reported_cases(command, code, patterns):
    done = quorate("check", *(word.replace("~", " ") for word in command.split()), cwd=CASES)
    output = done.stdout + done.stderr
    assert done.returncode == code, output
    for pattern in patterns:
        assert re.search(pattern, output, re.M), output


def changed_paxos(write, *replacements):
    text = (CASES / "paxos.py").read_text()
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    return write(text)


IGNORES_VOTES = ("max(self.best, vote or self.best)", "self.best")


@pytest.mark.parametrize("options", sized(short=[{}], full=[{}, {"n": 3}, {"max_timeouts": 1}]))
def test_a_theorem_of_validity_does_not_hide_what_random_runs_never_exercise(options, write):
    # With this timeout, nobody decides in a random run.
    file = changed_paxos(write, IGNORES_VOTES, ('"retry", 100', '"retry", 1'))
    assert q.check(load(str(file), None), **options).violated == ["agreement"]


@pytest.mark.full_size
@pytest.mark.parametrize("options", ["-n 25", "-n 25 --rounds any", "-n 70"])
def test_a_group_whose_runs_decide_nothing_does_not_pass_without_agreement(options, write):
    done = quorate("check", changed_paxos(write, IGNORES_VOTES), *options.split())
    assert done.returncode in (10, 20), done.stdout


NEVER_FINAL = (
    "    def on_input",
    "    def is_final(self):\n        return False\n\n    def on_input",
)


@pytest.mark.parametrize("options", [{}, {"rounds": "any"}], ids=str)
def test_a_deadlock_of_the_runs_that_exercise_a_theorem_counts(options, write):
    file = changed_paxos(write, NEVER_FINAL, ('"retry", 100', '"retry", 1'))
    assert q.check(load(str(file), None), **options).violated == ["no-deadlock"]


@pytest.mark.full_size
def test_the_runs_of_another_group_exercise_nothing_but_the_theorem(write):
    done = quorate("check", changed_paxos(write, NEVER_FINAL), "-n", 70, "--rounds", "any")
    assert re.match("(not-tested|violated): no-deadlock", done.stdout)


@pytest.mark.full_size
def test_a_setting_that_is_right_for_one_size_does_not_share_the_theorem(write):
    invariant = (
        "    def invariant(self):\n        return self.phase != 2 or self.wish is not None\n"
    )
    file = changed_paxos(
        write,
        ("    wish = q", "    most = q.parameter(1000, 1)\n    wish = q"),
        ("> self.n // 2", "> self.n // 2 or self.most == 1 and len(self.voters) > 1"),
        ("    def on_input", f"{invariant}\n    def on_input"),
    )
    done = quorate("check", file, "-n", 3)
    assert "only most=1000" in done.stdout


@pytest.mark.full_size
def test_a_theorem_does_not_hide_the_last_of_many_settings(write):
    parameter = ("    def start(", "    slack = q.parameter(range(20))\n\n    def start(")
    quorum = ("len(self.voters) >", "len(self.voters) + (self.slack == 19) >")
    done = quorate("check", changed_paxos(write, parameter, quorum))
    assert done.returncode == 10 and "slack=19" in done.stdout, done.stdout


def test_a_theorem_for_the_usual_size_does_not_hide_a_bug_of_another(write):
    done = quorate("check", changed_paxos(write, ("> self.n // 2", "> self.f")))
    assert done.returncode == 10 and done.stdout.startswith("violated: agreement"), done.stdout


@pytest.mark.full_size
def test_a_theorem_does_not_hide_a_bug_of_another_size_and_setting(write):
    parameter = ("    def start(", "    small = q.parameter(False, True)\n\n    def start(")
    quorum = ("> self.n // 2", "> (self.f if self.small else self.n // 2)")
    done = quorate("check", changed_paxos(write, parameter, quorum))
    assert done.returncode == 10 and "small=True" in done.stdout, done.stdout


def test_a_theorem_does_not_hide_a_broken_claim_for_another_model():
    assert ask("reliable", "--mutant", "delivers-first").statuses["uniform-agreement"] == "violated"


class Codes(q.Protocol, n=3):
    problem, faults = None, "none"
    bits = q.parameter(1, 4)
    code = 1

    @q.action
    def append(self):
        if self.code < 2**self.bits:
            self.code = 2 * self.code + self.choose([0, 1])

    @staticmethod
    def invariant(processes):
        return [process.code for process in processes] != [0b10110, 0b11001, 0b10011]


@pytest.mark.full_size
def test_a_setting_with_more_states_than_the_first_is_searched():
    assert "bits=4" in str(verdict := q.check(Codes)) and verdict.violated


@pytest.mark.parametrize(("other", "is_reached"), [(0, False), (2, True)])
def test_a_setting_is_called_proved_only_if_it_has_the_reachable_states(other, is_reached):
    class Lamp(q.Protocol, n=1):
        problem, faults = None, "none"
        top = q.parameter(1, other)
        level = 0

        @q.action
        def light(self):
            self.level = self.top

        def invariant(self):
            return self.level < 3

        def reachable_light(self):
            return self.level > 0

    assert ("only top=1" not in str(q.check(Lamp))) == is_reached


class Retries(q.Protocol, n=2, f=0):
    step = q.parameter(0, 1)
    most = 40

    def start(self):
        self.count = 0

    def on_input(self):
        self.count = 1
        if self.step:
            self.set_timer("retry", ms=10)

    def on_timer(self, name):
        self.count += self.step
        self.set_timer("retry", ms=10)

    def invariant_small(self):
        return self.count < self.most


class RetriesLong(Retries):
    most = 10**9


class Boots(q.Protocol, n=1, f=0, restarts=True):
    step = q.parameter(0, 1)
    boots = q.durable(0)

    def start(self):
        self.boots = self.boots + 1 if self.step else 1
        self.asked = 0

    def on_input(self):
        self.asked = 1

    def invariant_small(self):
        return self.boots + self.asked < 30


class BootsAlike(Boots):
    def start(self):
        self.boots = 1 + self.step
        self.asked = 0


@pytest.mark.parametrize(
    ("protocol", "outcome", "is_only_first"),
    [
        (Retries, "violated", False),
        (RetriesLong, "proved", True),
        (Boots, "violated", False),
        (BootsAlike, "proved", False),
    ],
)
def test_a_setting_needs_a_proof_as_wide_as_that_of_the_first(protocol, outcome, is_only_first):
    verdict = q.check(protocol, n=1)
    assert (verdict.outcome, "only step=0" in str(verdict)) == (outcome, is_only_first)


def test_an_assumption_of_another_setting_counts_in_a_proof_within_bounds():
    class Counts(q.Protocol, n=2, f=0):
        is_idempotent = q.parameter(1, 0)

        def start(self):
            self.count = self.ticks = 0

        def on_input(self):
            for other in self.others:
                self.send(other, "add")
            self.set_timer("tick", ms=10)

        def on_timer(self, name):
            self.ticks += 1
            self.set_timer("tick", ms=10)

        def on_message(self, sender, message):
            self.count = 1 if self.is_idempotent else self.count + 1

        def invariant_once(self):
            return self.count < 2

    verdict = q.check(Counts, n=2)
    assert str(verdict).startswith("proved only if no message is duplicated")


@pytest.mark.parametrize("options", [{}, {"n": 1}], ids=str)
def test_a_verdict_has_the_assumptions_of_each_setting(options):
    class Tosses(q.Protocol, n=1, f=0):
        assumes = ("random-choices",)
        has_coin = q.parameter(0, 1)

        def start(self):
            self.is_done = False

        def on_input(self):
            self.set_timer("toss", ms=1)

        def on_timer(self, name):
            self.is_done = not self.has_coin or self.choose([False, True])
            if not self.is_done:
                self.set_timer("toss", ms=1)

        def eventually_always_done(self):
            return self.is_done

    assert not q.check(Tosses, set={"has_coin": 0}, **options).json["probabilistic"]
    assert q.check(Tosses, **options).json["probabilistic"]


def test_a_setting_that_exercises_nothing_is_not_called_proved():
    class Switched(q.Protocol, n=2, f=0):
        on = q.parameter(1, 0)

        def start(self):
            self.count = 0

        def on_input(self):
            if self.on:
                self.count += 1

        def invariant_small(self):
            return self.count < 40

    assert "only on=1" in str(q.check(Switched))


def test_a_setting_in_which_nobody_decides_is_not_called_proved():
    class Mute(q.Protocol):
        is_mute = q.parameter(0, 1)

        def start(self):
            self.count = 0

        def on_input(self, value):
            self.count = 1
            if self.me == 0:
                self.broadcast(value)

        def on_message(self, sender, message):
            if not self.is_mute:
                self.decide(message)

        def invariant_small(self):
            return self.count < 2

    assert "only is_mute=0" in str(q.check(Mute))


def test_a_verdict_names_the_only_setting_that_it_is_about():
    assert "only bits=1" in str(q.check(Codes, guided=1))


def test_a_search_does_not_hide_the_last_of_many_settings():
    class Hasty(q.Rounds):
        slack = q.parameter(range(20))

        def rounds(self):
            return self.f + (self.slack != 19)

        def start(self, value):
            self.seen = {value}

        def send(self, round):
            return self.seen

        def receive(self, round, inbox):
            self.seen = self.seen.union(*inbox.values())
            if round == self.last:
                self.decide(min(self.seen))

    verdict = q.check(Hasty)
    assert verdict.violated == ["agreement"] and "slack=19" in str(verdict)


@pytest.mark.full_size
def test_a_timeout_that_only_fast_messages_beat_violates_termination(write):
    file = changed_paxos(write, ('"retry", 100', '"retry", 15'))
    done = quorate("check", file, "--timing", "partial", "--require", "termination")
    assert done.returncode == 12 and "faults      none" in done.stdout, done.stdout


def impatient_paxos(write, boots, timeout=12):
    """Returns a Paxos whose timeout is too short from that many boots on."""
    count = f"self.boots = min(self.boots + 1, {boots})\n        "
    return changed_paxos(
        write,
        ("    def start(self):\n        ", f"    def start(self):\n        {count}"),
        ("    def start(", "    boots = q.durable(0)\n\n    def start("),
        ('"retry", 100', f'"retry", 100 if self.boots < {boots} else {timeout}'),
    )


@pytest.mark.parametrize(
    ("way", "options"),
    rows(
        [
            ("theorem", []),
            ("larger", ["-n", "5"]),
            ("bounded", ["--max-restarts", "any"]),
            ("all-sizes", ["--all-sizes", "-f", "2"]),
            ("turns", ["--no-theorem", "--rounds", "any", "--inputs", "0,0,0"]),
        ],
        slow=["bounded", "all-sizes", "turns"],
    ),
)
def test_a_timeout_that_is_too_short_after_a_restart_violates_termination(way, options, write):
    file = impatient_paxos(write, boots=2)
    done = quorate("check", file, "--timing", "partial", "--require", "termination", *options)
    assert done.returncode == 12, done.stdout


@pytest.mark.full_size
def test_a_stall_after_a_restart_says_nothing_of_runs_without_crashes(write):
    options = ["--timing", "partial", "--require", "termination", "--max-crashes", "0"]
    assert quorate("check", impatient_paxos(write, boots=2), *options).returncode == 0


@pytest.mark.full_size
def test_a_stall_of_the_usual_group_withdraws_the_termination_of_a_larger_one(write):
    options = ["--timing", "partial", "--require", "termination", "-n", "4"]
    assert (
        ask(impatient_paxos(write, boots=3, timeout=1), *options).statuses["termination"] != "holds"
    )


@pytest.mark.full_size
def test_a_stall_that_only_a_guided_search_finds_violates_termination(write):
    file = impatient_paxos(write, boots=3, timeout=1)
    done = quorate("check", file, "--timing", "partial", "--require", "termination", "-v")
    assert done.returncode == 12, done.stdout
    assert re.search(r"^  theorem .* proved$", done.stdout, re.M)
    assert re.search(r"^  termination +views .* violates termination$", done.stdout, re.M)


@pytest.mark.parametrize("budget", sized(short=["0.6s"], full=["0.3s", "0.6s", "1s", "2s"]))
def test_a_budget_that_ends_before_the_runs_without_faults_proves_no_termination(budget):
    options = ["--require", "termination", "--budget", budget]
    done = quorate("check", "short_timeout.py", *options, cwd=CASES)
    assert done.returncode in (12, 20) and "terminates" not in done.stdout, done.stdout

    # Without `--require`, the check either reports the stall or says that it was cut short.
    done = quorate("check", "short_timeout.py", "--budget", budget, "--expect", "holds", cwd=CASES)
    assert done.returncode == 20 or "is violated in a run" in done.stdout, done.stdout


def test_a_certificate_does_not_claim_the_termination_that_a_run_has_violated(tmp_path):
    file = tmp_path / "certificate.json"
    quorate("check", "heartbeat.py", "--all-sizes", "--certificate", file, cwd=CASES)
    verified = quorate("prove", "verify", file, cwd=CASES).stdout
    assert verified.startswith("verified: agreement") and "termin" not in verified


@pytest.mark.full_size
@pytest.mark.parametrize(
    ("question", "status"),
    [
        ("chandra-toueg", "holds"),
        ("paxos --inputs 0,-,-", "no-violation"),
        ("paxos --allow optional-requests", "no-violation"),
    ],
)
def test_naming_termination_does_not_leave_it_open(question, status):
    assert ask(*question.split(), "--require", "termination").statuses["termination"] == status


@pytest.mark.parametrize(
    ("question", "name"),
    [
        ("paxos.py --inputs 0,1,0", "validity-proposed"),
        ("two-phase-commit -n 6 --inputs 1,1,1,1,1,1", "commit-validity"),
    ],
)
def test_given_inputs_keep_the_theorem(question, name):
    for named in [], ["--require", name]:
        answer = ask(*question.split(), *named)
        assert answer.proves_whole(name, answer.group), answer


@pytest.mark.full_size
def test_an_invariant_beyond_any_search_keeps_the_proof_for_all_ballots(write):
    invariant = """    def invariant_order(self):
        return self.accepted is None or self.accepted[0] <= self.promised

    def on_message("""
    file = changed_paxos(write, ("    def on_message(", invariant))
    answer = ask(file, "--inputs", "0,1,-", "--max-timeouts", 3, "--require", "order")
    assert answer.proves_whole("order", (3, 1)), answer


class Undecided(q.ThresholdRounds):
    faults, bound = "byzantine", "n > 4f"
    phase_rounds, has_king = 2, True
    promises = ["agreement"]

    def start(self, value):
        self.x = value

    def send(self, step):
        return self.x

    def receive(self, step, votes):
        self.x, _ = votes.most_frequent(default=0)
        if votes.is_last and self.n < 0:
            self.decide(self.x)


@pytest.mark.parametrize("options", [{"n": 101}, {"all_sizes": True}])
def test_rounds_that_never_decide_exercise_no_theorem(options):
    assert q.check(Undecided, **options).statuses["agreement"] == "not-exercised"


@pytest.mark.parametrize("first", [False, 0.0, (), "free", 100, enum.Enum("State", "FREE").FREE])
def test_an_invariant_about_an_attribute_that_nothing_assigns_is_not_tested(first):
    class Lock(q.Protocol, n=2):
        lockState = first

        def on_input(self):
            self.lockStat = "held"

        @staticmethod
        def invariant_mutex(processes):
            return sum(process.lockState == "held" for process in processes) <= 1

    assert q.check(Lock).statuses["mutex"] == "not-exercised"


def test_an_invariant_about_crashes_may_read_a_constant():
    class Node(q.Protocol, n=3, f=1):
        quorum, kind = 2, "acceptor"

        def on_input(self):
            self.is_asked = True

        @staticmethod
        def invariant_enough_up(processes):
            return sum(process.kind == "acceptor" for process in processes) >= Node.quorum

    assert q.check(Node).proved


def test_the_inputs_of_a_large_group_leave_integrity_unexercised():
    inputs = ",".join("01" * 32 + "0")
    answer = ask("phase-king", "-n", 65, "--inputs", inputs, "--require", "integrity,agreement")
    assert answer.statuses == {"integrity": "not-tested", "agreement": "holds"}


def test_random_runs_of_a_large_group_have_equal_inputs_too():
    options = ["-n", 30, "-f", 3, "--guided", 5, "--require", "validity-all"]
    assert ask("flood-set", *options).statuses["validity-all"] == "no-violation"


def test_a_large_group_with_a_theorem_has_its_reachable_states(write):
    predicate = "    def reachable_vote(self):\n        return self.accepted is not None\n\n"
    file = changed_paxos(write, ("    def on_message(", predicate + "    def on_message("))
    done = quorate("check", file, "-n", 65, "-v")
    assert done.returncode == 0 and "reached: vote" in done.stdout, done.stdout


@pytest.mark.parametrize(
    "n", [*(pytest.param(n, marks=pytest.mark.full_size) for n in (4, 21, 101)), 1000]
)
def test_a_state_that_only_the_usual_group_reaches_is_not_reached_in_another(n, write):
    predicate = "    def reachable_three(self):\n        return self.phase == 2 and self.n == 3\n\n"
    file = changed_paxos(write, ("    def on_message(", predicate + "    def on_message("))
    done = quorate("check", file, "-n", n)
    assert done.returncode == 20 and "reached: three" in done.stdout, done.stdout


def test_the_inputs_of_a_large_group_keep_the_theorem():
    answer = ask("paxos.py", "-n", 20, "--inputs", ",".join("01" * 10))
    assert answer.proves_whole("agreement", (20, 9)), answer


@pytest.mark.full_size
@pytest.mark.parametrize("bound", ["--max-crashes 0", "--max-timeouts 2"])
def test_bounds_keep_the_proof_by_turns(bound):
    options = ["--inputs", "0,0,0", "--require", "termination", *bound.split()]
    assert ask("../termination/right.py", *options).statuses["termination"] == "holds"


def test_bounds_do_not_hide_the_last_of_many_settings():
    class Dial(q.Protocol, n=2):
        top = q.parameter(range(1, 21))
        level = 0

        def on_input(self):
            self.level = self.top

        def invariant(self):
            return self.level < 20

    assert "top=20" in str(verdict := q.check(Dial, max_crashes=1)) and verdict.violated


@pytest.mark.full_size
def test_a_bug_that_needs_a_restart_leaves_the_theorem_for_runs_without_one(write):
    file = changed_paxos(write, ("accepted = q.durable(None)", "accepted = None"))
    assert ask(file).is_violated
    assert ask(file, "--max-restarts", 0).scope("agreement").sizes == "all n > 2f"


def test_a_theorem_answers_a_question_about_any_rounds_without_crashes():
    answer = ask("paxos.py", "--rounds", "any", "--max-crashes", 0)
    assert answer.scope("agreement").sizes == answer.scope("termination").sizes == "all n > 2f"


@pytest.mark.full_size
def test_bounds_that_no_search_can_reach_keep_the_proof_for_all_ballots():
    assert ask("p05_vr.py", "--max-timeouts", 8).proves_whole("agreement", (3, 1))


@pytest.mark.parametrize("option", ["--max-restarts 1", "--max-crashes 1", "--traitor p0=silent"])
def test_a_theorem_accepts_no_question_that_a_search_refuses(option):
    for engine in [], ["--no-theorem"]:
        assert quorate("check", "bracha", *option.split(), *engine).returncode == 2


@pytest.mark.full_size
def test_termination_can_be_required_for_any_rounds():
    answer = ask("paxos.py", "--rounds", "any", "--require", "termination")
    assert answer.proves_whole("termination", (3, 1)), answer


@pytest.mark.full_size
def test_a_large_group_gets_the_time_for_a_turn_of_each_process():
    answer = ask("paxos.py", "-n", 21, "--timing", "partial", "--require", "termination")
    assert answer.proves_whole("termination", (21, 10)), answer


@pytest.mark.full_size
def test_a_group_with_too_many_inputs_for_a_search_is_tested():
    assert ask("p01_nack.py", "-n", 21, "--no-theorem").statuses["agreement"] == "no-violation"


@pytest.mark.full_size
@pytest.mark.parametrize(
    ("question", "engine"),
    [
        ("never_decides.py -n 12 -f 2", "search by ballots"),
        ("p01_nack.py -n 12 -f 2 --no-theorem", "search by ballots"),
        ("raft-core -n 11", "breadth-first search"),
    ],
)
def test_a_large_group_is_searched_until_the_work_ends(question, engine):
    done = quorate("check", *question.split(), "-v", cwd=CASES)
    assert engine in done.stdout.partition("Jobs, with their work")[2], done.stdout
    assert "cut short" not in done.stdout


@pytest.mark.full_size
def test_symmetry_that_is_too_costly_to_test_is_given_up():
    class Shuffle(q.Protocol, n=12, f=0):
        def start(self):
            self.order = []

        def on_input(self):
            self.broadcast("hello")

        def on_message(self, sender, message):
            self.order.append(sender)

        def invariant_short(self):
            assert len(self.order) < 9

    assert q.check(Shuffle).outcome == "violated"


def test_a_word_of_a_docstring_is_no_value(write):
    text = (CASES / "roles.py").read_text()
    text = re.sub(r"(    def on_input.*\n)", r'\1        """The boss is elected."""\n', text)
    assert "boss" in text
    done = quorate("check", write(text), "--require", "never role = boss")
    assert done.returncode == 20 and "no such word" in done.stdout, done.stdout


VOTER = """
LEADER = "leader"

class Node(q.Protocol, n=2, f=0):
    BOSS = "boss"
    role, turns, first = "follower", 0, q.Ballot()

    def start(self):
        self.seen, self.pair = set(), (LEADER, 1)
        if self.me == 0:
            self.first = self.ballot_above(self.first)

    def on_input(self):
        self.become("candidate")
        self.send(1 - self.me, "vote")

    def on_message(self, sender, message):
        if message == "never sent":
            {}

    def become(self, role):
        self.role = role

    def invariant_has_role(self):
        assert self.role
"""


@pytest.mark.parametrize(
    ("statement", "word", "code"),
    [
        ('self.role = "leader"', "vote", 20),
        ('self.role = "leader"', "leader", 0),
        ("self.turns, self.role = 1, LEADER if self.turns else self.BOSS", "vote", 20),
        ("self.turns, self.role = 1, LEADER if self.turns else self.BOSS", "leader", 0),
        ("self.turns, self.role = 1, LEADER if self.turns else self.BOSS", "boss", 0),
        ('self.role = "the leader"', "leader", 20),
        ('self.role = "leader"', "1", 20),
        ('self.become(role="leader")', "leader", 0),
        ("self.become(message)", "vote", 0),
        ("self.role = message", "vote", 0),
        ('setattr(self, "role", message)', "vote", 0),
    ],
)
def test_a_word_counts_only_if_the_code_can_assign_it_to_the_field(statement, word, code, write):
    done = quorate("check", write(VOTER.format(statement)), "--require", f"never role = {word}")
    assert done.returncode == code, done.stdout + done.stderr
    assert ("never assigns that to role" in done.stdout) == (code == 20)


def test_no_random_runs_follow_a_whole_search_for_a_word_that_is_in_doubt(write):
    cls = load(str(write(VOTER.format('self.role = "leader"'))), None)
    doubted, proved = (q.check(cls, require=f"never role = {word}") for word in ("vote", "leader"))

    assert (doubted.outcome, proved.outcome) == ("inconclusive", "proved")
    assert doubted.json["work"]["runs"] <= proved.json["work"]["runs"]


@pytest.mark.parametrize(
    ("condition", "code", "reason"),
    [
        ("role = p7", 2, "no process p7"),
        ("role = Node.BOSS", 2, "may or may not mean"),
        ("pair = (LEADER, 1)", 2, "Write the operand in that form"),
        ("first = none", 2, "Assign it to self.first in start"),
        ("seen = vote", 20, "another type"),
        ("seen = (vote,)", 20, "another type"),
    ],
)
def test_a_condition_that_no_content_can_meet_is_not_proved(condition, code, reason, write):
    done = quorate("check", write(VOTER.format("pass")), "--require", f"never {condition}")
    assert done.returncode == code and reason in done.stdout + done.stderr, done.stdout


@pytest.mark.parametrize(
    ("condition", "outcome"),
    [
        ("vote = (1.1, yes)", "violated"),
        ("vote = (2.1, yes)", "proved"),
        ("vote = (1, yes)", "inconclusive"),
        ("vote = (1.9, yes)", "inconclusive"),
        ("vote = ('1.1', yes)", "inconclusive"),
        ("ballot = 1.0", "violated"),
        ("ballot = none", "violated"),
    ],
)
def test_a_condition_names_a_ballot_as_a_run_shows_it(condition, outcome):
    class Voter(q.Protocol, n=2, f=0):
        def start(self):
            self.ballot, self.vote = q.Ballot(), None

        def on_input(self):
            self.ballot = self.ballot_above(self.ballot)
            self.vote = (self.ballot, "yes")

        def invariant(self):
            return self.vote != "no"

    assert q.check(Voter, max_timeouts=0, require=f"never {condition}").outcome == outcome


REPLAYED = """
import asyncio

class Node(q.Protocol, n=2, f=0):
    cursor = q.Ballot()

    def start(self):
        self.level, self.pending, self.cursor = 0, {}, None

    async def on_input(self):
        self.level = 2
        await asyncio.sleep(0)
        self.level, self.pending = 3, {self.me: asyncio.Event()}
        del self.cursor

    def invariant(self):
        return self.pending is not None
"""


@pytest.mark.parametrize(
    ("condition", "code", "reason"),
    [
        ("level = 2", 2, "between two turns"),
        ("level = 3", 10, "this can happen"),
        ("pending has p1", 20, "unclear"),
        ("cursor = 1.0", 2, "after `del`"),
        ("pending = {} and \n  level = 2", 2, "between two turns"),
    ],
)
def test_a_condition_that_has_missed_a_value_is_not_proved(condition, code, reason, write):
    done = quorate("check", write(REPLAYED), "--require", f"never {condition}")
    assert done.returncode == code and reason in done.stdout + done.stderr, done.stdout


WORKERS = """
from dataclasses import dataclass

@dataclass
class Failed:
    reason: str

class TimedOut(Failed):
    pass

class Lock(q.Service):
    state, grants, busy = 0, 0, False

    def acquire(self):
        self.state, self.grants, self.busy = 1, self.grants + 1, self.grants < 0

class Worker(q.Protocol):
    problem = None
    lock = q.role(Lock)
    state, code, outcome, error = 0, "", None, None

    def start(self):
        self.log, self.leader = [], self.me

    async def on_input(self):
        self.code, self.error = str(self.me + 200), ConnectionResetError()
        await self.lock.acquire()
        self.state, self.outcome, self.log = 2, TimedOut("slow"), ["abort", f"by {self.me}"]

    @property
    def busy(self):
        return self.state == 2

    def invariant(self):
        return self.state < 3
"""


@pytest.mark.parametrize(
    ("condition", "code", "reason"),
    [
        ("outcome = Failed", 10, "this can happen"),
        ("error = OSError", 10, "this can happen"),
        ("code = str", 2, "may or may not mean"),
        ("log has abort", 10, "this can happen"),
        ("log has p1", 20, "unclear"),
        ("p0: busy = True", 2, "the property Worker.busy"),
        ("p0: grants > 0", 20, "has the attributes"),
        ("outcome = None then grants = 1", 20, "has the attributes"),
        ("code = 200", 20, "another type"),
        ("leader != me", 2, "no such word"),
    ],
)
def test_a_condition_is_read_as_its_author_means_it(condition, code, reason, write):
    options = ["-n", 2, "-f", 0, "--values", "commit,abort", "--require", f"never {condition}"]
    done = quorate("check", write(WORKERS), *options)
    assert done.returncode == code and reason in done.stdout + done.stderr, done.stdout


CHANGER = """
import enum
from dataclasses import dataclass
from collections import OrderedDict
from decimal import Decimal
from typing import NamedTuple, TypedDict

class Row(TypedDict):
    term: int

class Ballot(NamedTuple):
    round: int
    proposer: int

class Quorum:
    def __init__(self, n):
        self.needed = n // 2 + 1

class Votes:
    class Ok: pass

    Phase = enum.Enum("Phase", "OPEN SHUT")

class Commits:
    class Ok(Quorum): pass

    Phase = enum.Enum("Phase", "OPEN DONE")

class Flagged:
    done = False

class Step:
    working, committed = range(2)

NIL = None

class Task: pass

class Future: pass

Votes.Work = Task

class Entry:
    def __init__(self, term, command):
        self.term, self.command = term, command

class Renamed:
    def __init__(self, t, c):
        self.term, self.command = t, c

    def __repr__(self):
        return "renamed " + self.command.upper()

class Slot(NamedTuple):
    term: int
    command: int

Place = Slot
Record = Slot | Entry

class Pair(tuple, enum.Enum):
    FIRST = (1, 2)

class Perm(enum.IntFlag):
    READ, WRITE = 1, 2

class Vote(enum.IntEnum):
    NO, YES = 0, 1

class Decision(enum.Enum):
    STOP = "abort"

@dataclass(frozen=True)
class Mode:
    name: str

NOOP = Mode("noop")

class State:
    WRITE = Mode("WRITE")

    class Follower: pass

    class Leader: pass

class Node(q.Protocol, n=1, f=0):
    def start(self):
        self.x = {}

    def on_input(self, value):
        self.x = {}

    def invariant(self):
        return self.x != "other"
"""


@pytest.mark.parametrize(
    ("first", "later", "condition", "outcome"),
    [
        ("None", "Perm.WRITE", "x = Perm.WRITE", "violated"),
        ("None", "Perm.READ", "x = Perm.WRITE", "proved"),
        ("0", "Perm.READ | Perm.WRITE", "x = 3", "inconclusive"),
        ("State.Follower()", "State.Leader()", "x = State.Leader", "violated"),
        ("State.Follower()", "State.Follower()", "x != State.Follower", "proved"),
        ("None", "State.WRITE", "x = State.WRITE", "inconclusive"),
        ("None", "State.WRITE", "x = WRITE", "inconclusive"),
        ("0", "Decimal(5)", "x = 5", "inconclusive"),
        ("0", "self.now() - self.now()", "x = 100", "inconclusive"),
        ("'idle'", "frozenset({1})", "x = frozenset", "inconclusive"),
        ("[]", "[Vote.YES]", "x has abort", "inconclusive"),
        ("[]", "[Decision.STOP]", "x has abort", "inconclusive"),
        ("''", "f'v{value}'", "x has abort", "inconclusive"),
        ("''", "f'lock:{self.me:d}'", "x has p0", "inconclusive"),
        ("None", "Decimal('1.50')", "x = '1.50'", "inconclusive"),
        ("None", "Entry(3, 1)", "x = Entry(3, 1)", "violated"),
        ("None", "Entry(3, 1)", "x = Entry(3, command=1)", "violated"),
        ("None", "Entry(3, 1)", "x = Entry(1, 3)", "proved"),
        ("None", "Slot(3, 1)", "x = Slot(3, 1)", "violated"),
        ("None", "Slot(3, 1)", "x = Slot(1, 3)", "proved"),
        ("None", "Renamed(3, 1)", "x = Renamed(3, 1)", "inconclusive"),
        ("None", "self.now()", "x = 1", "inconclusive"),
        ("None", "('vote', 3)", "x = vote(3)", "inconclusive"),
        ("None", "dict.fromkeys([self.me])", "x = {p0}", "inconclusive"),
        ("None", "('ok', 200)", "x = (ok, '200')", "inconclusive"),
        ("None", "['0']", "x = [0]", "inconclusive"),
        ("None", "OrderedDict(a=1)", "x = dict(a=1)", "inconclusive"),
        ("(0, 0)", "Pair.FIRST", "x = (1, 2)", "inconclusive"),
        ("None", "frozenset([" * 34 + "1" + "])" * 34, f"x = {'{' * 34}1{'}' * 34}", "violated"),
        ("q.Ballot()", "q.Ballot()", "x.proposer = p0", "inconclusive"),
        ("None", "self.epoch_above(q.Ballot())", "x.proposer > 0", "inconclusive"),
        ("None", "Ballot(0, self.me)", "x.proposer = p0", "inconclusive"),
        ("None", "Ballot(1, self.me)", "x = Ballot(1, p0)", "violated"),
        ("None", "Row(term=1)", "x = Row(term=1)", "inconclusive"),
        ("Vote.NO", "self.x + 1", "x = YES", "inconclusive"),
        ("None", "Decision.STOP.value", "x = STOP", "inconclusive"),
        ("None", "Commits and Votes.Ok()", "x = Quorum", "inconclusive"),
        ("'idle'", "Row(term=1)", "x = Row", "inconclusive"),
        ("'idle'", "self.me", "x = int", "inconclusive"),
        ("'idle'", "Flagged and 'done'", "x = done", "violated"),
        ("None", "'COMMIT' and (q.COMMIT, 2)", "x = (COMMIT, 2)", "inconclusive"),
        ("None", "Votes.Ok()", "x = Commits.Ok", "inconclusive"),
        ("None", "Task()", "x = Votes.Work", "violated"),
        ("None", "Place(3, 1)", "x = Place(3, 1)", "inconclusive"),
        ("None", "[Place(3, 1)]", "x = [Place(term=3, command=1)]", "inconclusive"),
        ("None", "Place(3, 1)", "x = Place(3, 2)", "proved"),
        ("None", "'Commit' and Slot(3, 1)", "x = Commit(1)", "inconclusive"),
        ("None", "Slot(3, frozenset([self.me]))", "x = Slot(3, [p0])", "inconclusive"),
        ("None", "Task and Slot(3, 'task')", "x = Slot(3, Task)", "inconclusive"),
        ("Votes.Phase.OPEN", "Commits.Phase.OPEN", "x != Votes.Phase.OPEN", "inconclusive"),
        ("Votes.Phase.OPEN", "Votes.Phase.SHUT", "x = Votes.Phase.SHUT", "violated"),
        ("None", "value", "x = 2", "inconclusive"),
        ("'idle'", "'COMMIT'", "x = commit", "inconclusive"),
        ("[]", "'Commit' and [value]", "x = [Commit]", "inconclusive"),
        ("()", "('vote', (1, self.me))", "x = (vote, 1, p0)", "inconclusive"),
        ("[]", "[(1, 'put')]", "x = [1, put]", "inconclusive"),
        ("Vote.NO", "(Vote.YES, 1)", "x = Vote.YES", "inconclusive"),
        ("()", "'élu' and ('ÉLU', 1)", "x = (élu, 1)", "inconclusive"),
        ("None", "Vote and 'NIL' and None", "x = NIL.YES", "inconclusive"),
        ("[]", "[(self.me, Slot(3, 1))]", "x = [[p0, Slot]]", "inconclusive"),
        ("[]", "[(1, dict(y=2, n=0))]", "x = [[1, {y: 2, n: 0}]]", "inconclusive"),
        ("[]", "[dict(y=2, n=0)]", "x = [[(y, 2), (n, 0)]]", "inconclusive"),
        ("[]", "[[('y', 2), ('n', 0)]]", "x = [{n: 0, y: 2}]", "inconclusive"),
        ("-1", "(value, 1)", "x = commit", "inconclusive"),
        ("-1", "(self.me, 1)", "x = p0", "inconclusive"),
        ("[]", "['COMMIT']", "x has commit", "inconclusive"),
        ("None", "Vote.NO + 1", "x = Yes", "inconclusive"),
        ("[]", "Vote and [Slot(3, 1)]", "x = [Yes(1)]", "inconclusive"),
        ("[]", "'Record' and [Slot(3, 1)]", "x = [Record]", "inconclusive"),
        ("None", "None", "x.trm > 1", "inconclusive"),
        ("None", "Slot(0, 1)", "x.term > 1", "proved"),
        ("None", "'put commit' and None", "x = put.commit", "inconclusive"),
        ("None", "Vote and None", "x = Vote(7)", "inconclusive"),
        ("None", "'db.example'", "x = db.example", "violated"),
        ("None", "'committed' and {1: Step.committed}", "x = {1: committed}", "inconclusive"),
        ("None", "'NIL' and (1, NIL)", "x = (1, NIL)", "inconclusive"),
        ("None", "Decision.STOP.name", "x = stop", "inconclusive"),
        ("'idle'", "Decision.STOP.name", "x = 'Stop'", "proved"),
        ("'idle'", "('prepared', 1)", "x = prepared", "inconclusive"),
        ("[]", "[('put', 1)]", "x = [put]", "inconclusive"),
        ("[]", "[('put', 1)]", "x = [[put, 1]]", "inconclusive"),
        ("[]", "[('put', 1)]", "x = [(put, 2)]", "proved"),
        ("()", "['put', 1]", "x = (put, 1)", "inconclusive"),
        ("None", "dict([(1, frozenset([0]))])", "x = {1: [p0]}", "inconclusive"),
        ("[]", "'NOOP' and [NOOP]", "x = [NOOP]", "inconclusive"),
        ("[]", "[(Decision.STOP, 1)]", "x = [stop]", "inconclusive"),
        ("None", "'entry' and Entry(3, 1)", "x = entry(3, 1)", "inconclusive"),
        ("[]", "[Slot(3, 'put')]", "x = [[3, put]]", "inconclusive"),
        ("[]", "'term command' and [Slot(3, 1)]", "x = [{term: 3, command: 1}]", "inconclusive"),
        ("None", "dict([(self.me, [])])", "x = {p0: set()}", "inconclusive"),
        ("None", "dict([(1, frozenset([0]))])", "x = {1: p0}", "inconclusive"),
        ("None", "dict([(1, frozenset([0]))])", "x = {1: {1}}", "proved"),
        ("None", "(1, 2)", "x = ((1, 2))", "inconclusive"),
        ("None", "Quorum(3)", "x = Quorum(3)", "inconclusive"),
        ("None", "Entry and Task()", "x = Entry(3)", "inconclusive"),
        ("None", "Slot and Task()", "x = Slot(term=3)", "inconclusive"),
        ("None", "Entry and Task()", "x = Entry(3, 1)", "proved"),
        ("None", "Renamed(3, 'put').command.lower()", "x = renamed", "inconclusive"),
        ("None", "Future and Task()", "x = Future", "proved"),
        ("None", "Vote and 1", "x = Vote(1)", "inconclusive"),
        ("None", "Entry(3, 1)", "x = other", "inconclusive"),
        ("None", "Entry(3, 1)", "x = [3, 1]", "inconclusive"),
        ("None", "[Entry(3, 1)]", "x = Entry(3, 1)", "inconclusive"),
        ("None", "range(-2, 3, 2)", "x has p0", "inconclusive"),
        ("q.Ballot()", "q.Ballot()", "x has p0", "inconclusive"),
        ("q.Ballot()", "self.ballot_above(self.x)", "x != none", "violated"),
        ("q.Ballot()", "self.epoch_above(self.x)", "x = 1", "violated"),
        ("q.Ballot()", "self.epoch_above(self.x)", "x = 1.0", "inconclusive"),
    ],
)
def test_an_object_differs_from_an_operand_only_evidently(first, later, condition, outcome, write):
    text = CHANGER.replace("{}", first, 1).replace("= {}", f"= {later}")
    cls = load(str(write(text)), None)
    assert q.check(cls, values=["commit", "abort"], require=f"never {condition}").outcome == outcome


@pytest.mark.parametrize(
    ("condition", "why"),
    [
        ("x = Renamed(term=3, upper=1)", 'Renamed has no field "upper"'),
        ("x = Node.Ok", 'Node has no member "Ok"'),
        ("x != Node.Ok", 'Node has no member "Ok"'),
        ("x = Votes.Leader", 'Votes has no member "Leader", but only Ok, Phase, Work'),
        ("x = [Vote.STOP]", 'Vote has no member "STOP", but only NO, YES'),
        ("x = Slot(trm=1, command=2)", 'Slot has no field "trm", but only term, command'),
        ("x = Entry(trm=1)", 'Entry has no field "trm"'),
        ("x = Slot(1, term=2)", "Slot has term twice here"),
        ("x = Slot(1, 2, 3)", "Slot has 3 arguments here, but fewer fields"),
        ("x = Nonsense.Ok", "the code has no Nonsense"),
        ("x = Votes.Vote.YES", 'Votes has no member "Vote"'),
    ],
)
def test_a_member_or_a_field_of_a_class_must_exist(condition, why, write):
    text = CHANGER.replace("{}", "None", 1).replace("= {}", "= Vote.YES and Votes.Ok()")
    with pytest.raises(q.QuestionError, match=why):
        q.check(load(str(write(text)), None), require=f"never {condition}")


def test_a_value_that_is_called_by_a_number_may_be_held_as_its_position(write):
    text = CHANGER.replace("{}", "None", 1).replace("= {}", "= int(value)")
    verdict = q.check(load(str(write(text)), None), values=["5", "7"], require="never x = 7")
    assert verdict.outcome == "inconclusive"


def test_a_theorem_of_nothing_is_proved_for_no_size():
    class Big(q.ThresholdRounds):
        faults, bound = "crash", "n > f"

        def start(self, value):
            self.value, self.big = value, False

        def send(self, step):
            return self.value

        def receive(self, step, votes):
            self.big = bool(votes.total() > 40)
            if votes.is_last:
                self.decide(self.value)

    verdict = q.check(Big, all_sizes=True, require="never big = True")
    assert str(verdict).startswith("inconclusive: no proof for all sizes can cover never big")


def test_a_keyword_as_an_operand_hides_no_field_of_replayed_code():
    class Node(q.Protocol, n=1, f=0):
        def start(self):
            self.flag, self.sync = False, "never"

        async def on_input(self):
            await asyncio.sleep(1)
            self.flag = True
            await asyncio.sleep(0)
            self.flag = False

        def invariant(self):
            return self.sync != "always"

    with pytest.raises(q.QuestionError, match="between two turns"):
        q.check(Node, require="never sync = never and flag = True")


def test_a_condition_on_the_process_of_a_role_fixes_the_group(write):
    done = quorate("check", write(WORKERS), "--require", "never p3: state = 2")
    assert done.returncode == 0, done.stdout


def test_a_reachable_state_of_one_class_does_not_answer_for_another(write):
    done = "    def reachable_done(self):\n        return self.state == 2\n\n"
    text = WORKERS.replace("    def acquire", done + "    def acquire")
    done = quorate("check", write(text.replace("    @property", done + "    @property")), "-n", 2)
    assert done.returncode == 20 and "no run reaches: done-of-lock" in done.stdout, done.stdout


@pytest.mark.parametrize(("state", "code"), [(2, 0), (3, 20)])
def test_guided_runs_must_reach_the_reachable_states(state, code, write):
    text = f"{WORKERS}\n    def reachable_done(self):\n        return self.state == {state}\n"
    done = quorate("check", write(text), "-n", 2, "--guided", 1)
    assert done.returncode == code, done.stdout


@pytest.mark.parametrize(("required", "code"), [("never state = 2", 1), ("no-exception", 0)])
def test_an_exception_is_not_the_violation_that_was_expected(required, code, write):
    file = write(WORKERS.replace("str(self.me + 200)", "self.log[0]"))
    done = quorate("check", file, "--require", required, "--expect", "violated")
    assert done.returncode == code, done.stdout


def test_a_refusal_comes_before_any_search(write):
    start = "    def start(self):\n"
    text = (
        (CASES / "paxos.py").read_text().replace(start, start + "        self.odd = self.n % 2\n")
    )
    verdict = q.check(load(str(write(text)), None), all_sizes=True, verbose=True)
    assert verdict.outcome == "inconclusive" and "needs the value of n" in " ".join(
        str(verdict).split()
    )
    assert "search" not in repr(verdict).partition("Jobs, with their work")[2]


def test_a_theorem_that_runs_contradict_gets_no_certificate(tmp_path):
    file = tmp_path / "certificate.json"
    verdict = q.check(load(str(CASES / "parameter.py"), None), all_sizes=True, certificate=file)
    assert verdict.violated == ["agreement"]
    assert not file.exists()


def test_a_proposer_that_counts_itself_without_voting_gets_a_counterexample(write):
    text = (CASES / "paxos.py").read_text().replace("2, set()", "2, {self.me}")
    assert quorate("check", write(text), "--all-sizes").stdout.startswith("violated: agreement")


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("raft-core -n 3 -f 2 --inputs -,-,- --crash p0@1ms --crash p1@2ms", "not-exercised"),
        ("paxos --inputs 0,-,- --crash p0@0ms", "not-exercised"),
        ("paxos --inputs 0,-,-", "tested"),
        ("raft-core --crash p0@20ms --choices first --delay 5ms --slow 0", "outside-assumption"),
        ("paxos-duel", "outside-assumption"),
    ],
)
def test_the_status_of_termination_in_a_run(command, status):
    verdict = json.loads(quorate("run", *command.split(), "--format", "json").stdout)
    [line] = [line for line in verdict["requirements"] if line["name"] == "termination"]
    assert line["status"] == status


def test_a_value_that_nobody_has_proposed_exercises_validity():
    command = "run flood-set --inputs 0,1,1 --values 3 --require validity-proposed"
    assert quorate(*command.split()).returncode == 0


@pytest.mark.full_size
def test_a_group_that_no_search_takes_keeps_its_theorem():
    narrow = ask("ben-or", "-n", 9)
    assert narrow.statuses["termination"] == "no-violation"
    assert narrow.proves_whole("agreement", (9, 4))


@pytest.mark.full_size
@pytest.mark.parametrize("f", [0, 9])
def test_no_search_begins_if_its_inputs_or_lies_are_too_many_to_list(f):
    done = quorate("check", f"{ROOT}/python/tests/test_all_sizes.py:King", "-n", 40, "-f", f, "-v")
    assert done.stdout.startswith("proved for all n > 4f")
    assert "search in rounds" not in done.stdout


@pytest.mark.full_size
def test_the_first_search_of_a_large_group_in_rounds_counts_the_cost_of_python():
    done = quorate("check", f"{ROOT}/python/tests/test_all_sizes.py:King", "-n", 10, "-v")
    assert done.stdout.startswith("proved for all n > 4f")
    assert re.search(r"search in rounds +0\.0[0-2]  unfinished", done.stdout)


def test_a_proof_has_no_note_on_one_run():
    assert "is caught" in quorate("run", "sm", "--traitor", "p0=equivocate").stdout
    assert "is caught" not in quorate("check", "sm", "-n", "3", "-f", "1", "-v").stdout


def test_a_proof_that_needs_an_assumption_fails_until_that_is_accepted(write):
    text = (CASES.parent / "options" / "self_message.py").read_text()
    done = quorate("check", write(text))
    assert done.returncode == 20, done.stdout

    [declaration] = re.findall(r"^  to accept   write (.*) in the class$", done.stdout, re.M)
    accepted = re.sub(r"^    def ", f"    {declaration}\n\n    def ", text, count=1, flags=re.M)
    assert quorate("check", write(accepted), "--expect", "holds").returncode == 0


@pytest.mark.parametrize(
    "command",
    [
        "check raft --mutant forgets-vote --budget 1ms --expect holds",
        "check flood-set --inputs 0,1,1 --require agreement,validity-all",
        "run paxos --inputs 0,-,- --crash p0@0ms --require termination",
    ],
)
def test_what_went_unchecked_gives_no_exit_code_0(command):
    done = quorate(*command.split())
    assert done.returncode == 20, done.stdout + done.stderr
