"""A proof says what it assumes and what was never exercised, and no right protocol is violated."""

import re
import shlex
import sys

import pytest
from conftest import ASSIGNMENTS, ROOT, cases, quorate, rows

import quorate as q
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"
DESIGNS = sorted(file.stem for file in CASES.glob("designs/*.py"))
HOMEWORK = sorted(f"{file.parent.name}/{file.stem}" for file in CASES.glob("homework/*/*.py"))

#: The arguments of `check`, its exit code, and a pattern for what it prints.
ANSWERS = [
    ("own_message.py:Counter", 20, r"^proved only if messages to oneself arrive at once"),
    ("own_message.py:Counter --allow queue-self-messages", 10, r"^violated: no-lost-update"),
    ("own_message_at_boot.py -n 2 --max-crashes 1 --max-restarts 1", 0, r"^proved"),
    ("heartbeat_deadlock.py:Locks -n 2", 12, r"^violated: no-deadlock"),
    ("heartbeat_deadlock.py:WithHeartbeat -n 2", 12, r"^violated: no-deadlock"),
    ("heartbeat_deadlock.py:Busy -n 2", 20, r"^not-tested: no-deadlock"),
    ("restart_leads.py -n 2 --max-restarts 1", 12, r"^violated: finished"),
    ("vacuous.py:NeverAnswers", 20, r"^not-tested: linearizability.*no run has a response"),
    ("vacuous.py:NoMark", 20, r"^not-tested: .*uncovered.* ask \(vacuous.py:\d+, .*@q.action"),
    ("alternation.py", 20, r"^proved only if every process makes its request"),
    ("alternation.py --allow optional-requests", 12, r"^violated"),
    ("choose_live.py:Server -n 1 -q", 20, r"^proved with probability 1.*--allow adversarial-coins"),
    ("least_delay.py -n 2 --delay 8ms..10ms -v", 20, r"^proved.*takes between 8 ms and 10 ms"),
    ("least_delay.py -n 2", 10, r"^violated"),
    ("request_time.py -n 1 --request p0@20ms=0", 2, r"lets each request come at any time"),
    ("equal_results.py -n 1", 0, r"^proved: linearizability"),
    ("output_lost.py -n 2", 0, r"^proved: no-creation"),
    ("resend.py:Resend -n 2 -v", 0, r"^proved: done.*sent again and again arrives"),
    ("resend.py:Resend -n 2 --fairness strong", 0, r"^proved: done"),
    ("resend.py:Tcp -n 2", 0, r"^proved: done"),
    ("resend.py:Sync -n 2", 0, r"^proved: done"),
    ("resend.py:Partial -n 2", 0, r"^proved"),
    (
        "../designs/tombstones.py:Repaired -v",
        20,
        r"^proved only if no message is duplicated.*for any .*restarts",
    ),
]
SLOW_ANSWERS = ["resend.py:Tcp -n 2"]


@pytest.mark.parametrize(("arguments", "code", "pattern"), rows(ANSWERS, slow=SLOW_ANSWERS))
def test_a_case_gets_its_right_answer(arguments, code, pattern):
    done = quorate("check", *shlex.split(arguments), cwd=CASES / "model")
    assert re.search(pattern, " ".join((done.stdout + done.stderr).split())), done
    assert done.returncode == code
    if done.stdout.startswith("proved") and "-v" not in arguments.split():
        # Only what can change the reader's decision takes more than six lines.
        has_extras = re.search(r"^  (for any|uncovered|proved  +in all) ", done.stdout, re.M)
        lines = [line for line in done.stdout.splitlines() if not line.startswith("  to accept")]
        assert len(lines) <= (6 if has_extras else 8), done.stdout


@pytest.mark.parametrize("name", cases(DESIGNS, slow=[it for it in DESIGNS if it != "tombstones"]))
def test_a_design_is_violated_and_its_repair_is_proved(name):
    file = str(CASES / "designs" / f"{name}.py")
    assert q.check(load(file, "Broken")).violated
    repaired = q.check(load(file, "Repaired"))
    assert repr(repaired).startswith("proved"), repaired
    assert "not-tested" not in repaired.requirements.values()


@pytest.mark.full_size
def test_any_restarts_get_an_answer_where_messages_pile_up():
    repaired = load(str(CASES / "designs" / "high_watermark.py"), "Repaired")
    assert q.check(repaired, max_restarts="any").proved


@pytest.mark.full_size
@pytest.mark.parametrize("name", HOMEWORK)
def test_only_right_homework_gets_all_points(name):
    folders = {"raft": "raft-election", "ring": "ring-election", "mutex": "mutual-exclusion"}
    assignment = ASSIGNMENTS / folders[name.partition("/")[0]] / "assignment.toml"
    grade = q.grade(assignment, CASES / "homework" / f"{name}.py")
    assert (grade.points == grade.max_points) == ("/right-" in name), grade.first_failure


class Receiver(q.Protocol):
    def start(self):
        self.got = []

    def on_message(self, sender, message):
        self.got = [*self.got, message][:3]


class Sender(q.Protocol):
    problem, faults = None, "none"
    receivers = q.role(Receiver)

    def on_input(self):
        for number in (1, 2):
            self.send(self.receivers[0], number)

    @staticmethod
    def invariant_once(receivers):
        return len(receivers[0].got) <= 2


class InOrder(Sender):
    links = "tcp"

    @staticmethod
    def invariant_once(receivers):
        return receivers[0].got != [2, 1]


class Voter(q.Protocol):
    problem = None

    def start(self):
        self.has_voted = False

    @q.action
    def vote(self):
        if not self.has_voted:
            self.has_voted = True
            self.output("vote")

    @staticmethod
    def invariant_once(outputs):
        return len(outputs) == len(set(outputs))


def case(name):
    file, _, cls = name.partition(":")
    return load(str(CASES / "model" / file), cls or None)


#: For each rule of the model, a class whose proof needs it, and its group.
NEEDED = {
    "immediate-self-messages": (lambda: case("own_message.py:Counter"), {"n": 1}),
    "all-requests": (lambda: case("alternation.py"), {"n": 2}),
    "random-choices": (lambda: case("choose_live.py:Server"), {"n": 1}),
    "no-duplicates": (lambda: Sender, {"n": 1}),
    "fifo": (lambda: InOrder, {"n": 1}),
    "no-restarts": (lambda: Voter, {"n": 2, "f": 1}),
    "no-pauses": (lambda: case("../binding/hidden_rules.py:UnfencedLease"), {"n": 2}),
    "no-repeated-requests": (
        lambda: case("../binding/hidden_rules.py:CheckThenPay"),
        {"n": 1, "max_restarts": 1},
    ),
}


@pytest.mark.parametrize("rule", NEEDED)
def test_a_rule_that_a_proof_needs_is_named_unless_it_is_declared(rule):
    make, group = NEEDED[rule]
    verdict = q.check(cls := make(), **group)
    (condition,) = verdict.only_if
    assert verdict.outcome == "proved" and "only if" in repr(verdict).splitlines()[0]
    assert not verdict.proved
    assert condition["assumes"] in verdict.assumes
    call = next(line for line in repr(verdict).splitlines() if "q.check(" in line)
    assert condition["violated"] in eval(call, {"q": q, cls.__name__: cls}).violated
    declared = q.check(type("Declared", (cls,), {"assumes": [rule]}), **group)
    assert declared.proved and not declared.only_if and condition["assumes"] in declared.assumes


@pytest.mark.parametrize(
    ("rule", "attribute"),
    [
        ("immediate-self-messages", "queue_self_messages"),
        ("all-requests", "optional_requests"),
        ("no-repeated-requests", "repeat_requests"),
    ],
)
def test_a_class_can_drop_a_rule(rule, attribute):
    make, group = NEEDED[rule]
    assert q.check(type("Without", (make(),), {attribute: True}), **group).violated


@pytest.mark.parametrize(
    "members", [{"assumes": ["no-restart"]}, {"assumes": 1}, {"optional_requests": "yes"}]
)
def test_a_wrong_declaration_is_refused(members):
    with pytest.raises(q.ProtocolError, match=next(iter(members))):
        q.check(type("Wrong", (Voter,), members))


def test_any_of_may_starve_a_client():
    server = case("choose_live.py:Server")
    assert q.check(type("Any", (server,), {"choose": server.any_of}), n=1).violated == ["served"]


@pytest.mark.parametrize(("fair", "outcome"), [(True, "violated"), ("strong", "proved")])
def test_a_strongly_fair_action_is_taken_if_it_is_enabled_again_and_again(fair, outcome):
    class Door(q.Protocol):
        problem, faults = None, "none"

        def start(self):
            self.is_open = self.is_inside = False

        @q.action(fair=True)
        def swing(self):
            self.is_open = not self.is_open

        @q.action(fair=fair)
        def enter(self):
            self.is_inside |= self.is_open

        def eventually_always_inside(self):
            return self.is_inside

    assert q.check(Door, n=1).outcome == outcome


@pytest.mark.parametrize(
    ("fair", "jobs", "outcome"),
    [(True, 3, "proved"), ("strong", 3, "proved"), (False, 3, "violated"), (True, 2, "violated")],
)
def test_a_choice_that_changes_nothing_does_not_take_a_fair_action(fair, jobs, outcome):
    class Jobs(q.Protocol, n=1, f=0):
        def start(self):
            self.is_done = [False] * 3

        @q.action(fair=fair)
        def finish(self):
            job = self.any_of(range(jobs))
            if self.any_of([False, True]):
                self.is_done[job] = True

        def eventually_always_all_done(self):
            return all(self.is_done)

    assert q.check(Jobs).outcome == outcome


def test_a_task_may_choose_to_spin_for_ever():
    class Polling(q.Protocol, n=1, f=0):
        is_done = False

        async def on_input(self):
            while not self.any_of([True, False]):
                await q.sleep()
            self.is_done = True

        def eventually_always_done(self):
            return self.is_done

    assert q.check(Polling).violated == ["done"]


def test_a_fair_action_may_always_choose_an_effect_that_does_not_help():
    class Dithering(q.Protocol, n=1, f=0):
        is_done = is_left = False

        @q.action(fair=True)
        def work(self):
            choice = self.any_of(["nothing", "dither", "finish"])
            self.is_left ^= choice == "dither"
            self.is_done |= choice == "finish"

        def eventually_always_done(self):
            return self.is_done

    assert q.check(Dithering).violated == ["done"]


def test_what_never_ran_is_named(write):
    file = write(
        """
        class Idle(q.Protocol):
            problem, faults = None, "none"
            def start(self): self.count = 0
            def on_input(self):
                self.count += 1
                if self.count > 1: self.count = 0
                if self.count > 2:
                    self.reset()
                self.set_timer("late", ms=10)
                self.cancel_timer("late")
            def reset(self): self.count = 0
            @q.action
            def never(self):
                if self.count > 1: self.count = 0
            def invariant_small(self):
                if self.count > 1:
                    assert self.count == 2
        """
    )
    assert q.check(load(str(file), None), n=1).never_ran == [
        "reset (protocol.py:13)",
        "the action never (protocol.py:15)",
        # Python 3.10 cannot tell the statements of one line apart.
        f"lines {'8, ' if sys.version_info >= (3, 11) else ''}10, 19 of protocol.py",
        "the timer late",
    ]


@pytest.mark.parametrize(
    ("predicate", "cause"),
    [
        ("def leads_to_x(self): return self.phase == 2, self.phase == 1", "never true"),
        ("def invariant_x(self): return self.limit == 3", "no step changes limit"),
        ("def is_final(self): return False", "is_final is never asked"),
    ],
)
def test_a_vacuous_proof_is_not_tested(predicate, cause, write):
    file = write(
        f"""
        class Blinker(q.Protocol):
            problem, faults = None, "none"
            def start(self): self.phase, self.limit = 0, 3
            @q.action(fair=True)
            def blink(self): self.phase = 1 - self.phase
            {predicate}
        """
    )
    done = quorate("check", file, "-n", 1)
    assert done.stdout.startswith("not-tested") and cause in done.stdout and done.returncode == 20


def test_a_class_that_grows_without_a_rule_keeps_its_proof():
    class Counting(Receiver):
        def on_message(self, sender, message):
            self.got = [*self.got, *[message] * 1500]

    class Proved(Sender):
        receivers = q.role(Counting)

        @staticmethod
        def invariant_once(receivers):
            return 3 not in receivers[0].got

    verdict = q.check(Proved, n=1)
    assert verdict.proved and not verdict.only_if and verdict.assumes
