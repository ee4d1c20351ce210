"""Problems that a class states itself: predicates, actions, roles, parameters and operations."""

import shlex
from typing import Literal

import pytest
from conftest import ROOT, quorate, rows

import quorate as q

CASES = [
    ("check omega.py:Right -n 2 -f 0 --max-timeouts 1 -v", 0, "eventual-leadership"),
    ("check two_timers.py -n 1", 0, "proved: no-exception"),
    ("check two_timers.py -n 1 --allow untimed", 10, "violated: no-exception"),
    ("check one_input_each.py", 0, "proved: no-debt"),
    ("check one_input_each.py --set each=2", 10, "violated: no-debt"),
    ("check misspelt_invariant.py", 3, "Did you mean invariant_mutex?"),
    ("check messages_in_rounds.py -n 3 -f 1", 3, "Leave out messages"),
    ("check safra.py:NeverBlack", 10, "violated: quiet"),
    ("explain safra.py:Right", 0, "quiet"),
    ("check redlock.py:Forgets", 20, "--max-restarts 1"),
    ("check ricart.py:BothDefer", 12, "violated: no-deadlock"),
    ("check ricart.py:NoClockMerge", 10, "violated: mutex"),
    ("check ricart.py:Right -n 3", 20, "proved only if no message is duplicated: mutex"),
]
SLOW_CASES = ["check one_input_each.py"]


@pytest.mark.parametrize(("command", "code", "text"), rows(CASES, slow=SLOW_CASES))
def test_a_case_gets_its_answer(command, code, text):
    done = quorate(*shlex.split(command), cwd=ROOT / "python" / "tests" / "cases")
    assert text in " ".join((done.stdout + done.stderr).split())
    assert done.returncode == code


class Counter(q.Protocol):
    problem, faults = None, "none"

    def start(self):
        self.count = 0

    @q.action
    def add(self):
        self.count = min(self.count + 1, 20)


def check(base=Counter, options=(), **members):
    return q.check(type("Variant", (base,), members), n=1, **dict(options))


def test_a_class_that_requires_nothing_is_refused():
    with pytest.raises(q.QuestionError, match="nothing is required"):
        check()


def test_actions_are_no_timeouts():
    assert check(options={"max_timeouts": 0}, invariant=lambda self: self.count < 20).violated


def test_only_a_fair_action_must_be_taken():
    full = {"eventually_always_full": lambda self: self.count == 20}
    assert check(**full).violated == ["full"]
    assert check(**full, add=q.action(lambda self: Counter.add(self), fair=True)).proved


def test_an_enabled_action_is_no_deadlock():
    assert check(is_final=lambda self: self.count == 20).proved
    assert check(is_final=lambda self: self.count < 20).violated == ["no-deadlock"]


@pytest.mark.parametrize("others", [0, 8])
def test_a_proof_of_no_deadlock_says_that_it_leaves_out_endless_runs(others):
    class Rally(q.Protocol):
        problem, faults = None, "none"

        def start(self):
            self.waits = self.me == 0 and self.any_of([False, True])
            self.hits = 0
            if self.waits:
                self.send(1, "ball")

        def on_message(self, sender, message):
            self.hits = 1
            self.send(sender, message)

        def is_final(self):
            return not self.waits

    invariants = {f"invariant_{at}": lambda self: self.hits < 2 for at in range(others)}
    verdict = q.check(type("Rally", (Rally,), invariants), n=2, verbose=True)
    assert verdict.proved
    assert "a run that never ends is not judged" in " ".join(str(verdict).split())


def test_an_action_is_enabled_if_any_of_its_choices_has_an_effect():
    def add(self):
        self.count |= self.choose([0, 0, 1]) * self.choose([0, 1])

    assert check(add=add, invariant=lambda self: self.count == 0).violated


def test_leads_to_and_eventually_always_differ_on_a_cycle():
    @q.action(fair=True)
    def add(self):
        self.count = (self.count + 1) % 3

    assert check(add=add, leads_to=lambda self: (self.count == 1, self.count == 0)).proved
    assert check(add=add, leads_to=lambda self: (self.count == 1, self.count == 3)).violated
    assert check(add=add, eventually_always=lambda self: self.count != 1).violated


def test_what_is_unreached_leaves_no_proof():
    assert check(reachable_top=lambda self: self.count == 20).proved
    beyond = {"reachable_top": lambda self: self.count == 21}
    assert check(**beyond).outcome == "inconclusive"
    assert check(options={"require": "never top"}, **beyond).proved


@pytest.mark.parametrize(
    "invariant",
    [
        lambda self: getattr(self, "COUNT".lower(), 0) < 3,
        lambda self: 3 not in vars(self).values(),
        lambda self: 3 not in self.__dict__.values(),
    ],
)
def test_a_predicate_gets_what_it_reads_indirectly(invariant):
    assert check(invariant=invariant).violated


def test_a_plain_check_tries_the_declared_values_of_a_parameter():
    class Limited(Counter):
        limit = q.parameter(25, 20, 2)

        def invariant(self):
            return self.count <= self.limit

    assert q.check(Limited, n=1, set={"limit": 25}).proved
    assert q.check(Limited, n=1).violated
    assert q.check(Limited, n=1, set={"limit": 19}).violated
    assert "limit=2" in str(verdict := q.check(Limited)) and verdict.violated


@pytest.mark.parametrize(
    ("members", "advice"),
    [
        ({"invarient_low": lambda self: False}, "Did you mean invariant_low"),
        ({"leadsto_top": lambda self: (True, False)}, "Did you mean leads_to_top"),
        ({"isFinal": lambda self: False}, "Did you mean is_final"),
        ({"invariant": lambda self, output: True}, "by name"),
        ({"invariant": staticmethod(lambda processes, history: not history)}, "by name"),
        ({"leads_to": lambda self: True}, "two bools"),
        ({"reachable": lambda self: None}, "True or False"),
        ({"invariant": lambda self: self.choose([True, False])}, "may only read"),
        ({"invariant_x": lambda self: True, "leads_to_x": lambda self: (True, True)}, "Rename"),
        ({"invariant": property(lambda self: False)}, "without @property"),
        ({"on_inputs": lambda self: None}, "Did you mean on_input"),
        ({"add": lambda self: self.common_coin(0), "is_final": lambda self: True}, "cannot toss"),
        ({"add": lambda self, amount: None}, "wrong parameters"),
        ({"problem": "consensus", "clients": q.role(Counter)}, "has no roles"),
    ],
)
def test_what_could_be_misread_is_refused(members, advice):
    with pytest.raises(q.ProtocolError, match=advice):
        check(**members)


class Tickets:
    count = 0

    def take(self):
        self.count += 1
        return self.count


class Client(q.Protocol):
    def on_input(self):
        self.invoke("take")
        self.send(0, "take")

    def on_message(self, sender, ticket):
        self.respond(ticket) if ticket else self.fail()


class Server(q.Protocol):
    sequential, clients, count = Tickets, q.role(Client, 2), q.durable(0)
    links = "reliable"

    def on_message(self, sender, message):
        self.count += 1
        self.send(sender, self.count)

    def invariant_sizes(self, clients):
        return (self.n, self.others, self.clients, len(clients)) == (1, [], (1, 2), 2)


def test_clients_outlive_a_server_whose_counter_must_be_durable():
    restart = {"f": 0, "max_crashes": 1, "max_restarts": 1, "require": "linearizability,sizes"}
    assert check(Server, restart).proved
    assert check(Server, restart, count=0).violated == ["linearizability"]


def test_a_failed_operation_must_have_no_effect():
    def on_message(self, sender, message):
        self.count += 1
        self.send(sender, self.count if self.count > 1 else None)

    assert check(Server, on_message=on_message).violated == ["linearizability"]


class Quiet(q.Protocol):
    problem, faults = None, "none"

    def on_message(self, sender, message):
        pass


def test_the_restart_that_nobody_asked_for_hides_no_process_from_a_predicate():
    class Indexed(Quiet):
        def start(self):
            self.asks = False

        def on_input(self):
            self.asks = True

        def invariant(self, processes):
            return processes[self.me].asks == self.asks

    assert q.check(Indexed, n=3).proved


def test_a_predicate_sees_a_fifo_link_in_order():
    class Sends(Quiet):
        fifo = True

        def start(self):
            for letter in "bac" * self.me:
                self.send(0, letter)

        def invariant(self, messages):
            return "bac".endswith("".join(it[2] for it in messages))

    assert q.check(Sends, n=2).proved


def test_messages_to_oneself_may_not_have_the_order_of_a_set():
    def start(self):
        self.all = {1, 2}

    def on_input(self):
        for it in self.all:
            self.send(0, it)

    with pytest.raises(q.ProtocolError, match="order of self.all"):
        check(Quiet, start=start, on_input=on_input, invariant=lambda self: True)


@pytest.mark.parametrize("durations", [(1,), (1, 2)])
def test_setting_and_cancelling_a_timer_may_not_have_the_order_of_a_set(durations):
    """With `set_timer_between` this was once proved, although in one order the timer fires."""

    def start(self):
        self.steps = {0, 1}

    def on_input(self):
        for step in self.steps:
            if step == 1:
                self.cancel_timer("retry")
            elif len(durations) == 1:
                self.set_timer("retry", *durations)
            else:
                self.set_timer_between("retry", *durations)

    def on_timer(self, name):
        assert name != "retry"

    with pytest.raises(q.ProtocolError, match="order of self.steps"):
        check(Quiet, start=start, on_input=on_input, on_timer=on_timer)


@pytest.mark.parametrize("timing", ["asynchronous", "partial", "synchronous"])
def test_timers_keep_their_order_even_if_the_clock_jumps(timing):
    class Close(Quiet):
        def start(self):
            self.fired = ""
            self.set_timer("b", ms=50)
            self.set_timer("a", ms=49)

        def on_timer(self, name):
            self.fired += name

        def invariant(self):
            return "ab".startswith(self.fired)

    Close.timing = timing
    assert q.check(Close, n=2).proved


@pytest.mark.parametrize("timing", ["partial", "synchronous"])
def test_an_invariant_is_promised_in_the_timing_of_its_class(timing, tmp_path, write):
    file = write(f"""
        class Steps(q.Protocol):
            problem, timing, done = None, {timing!r}, False
            @q.action
            def step(self): self.done = True
            def invariant(self): return not self.done
        """)
    for command in (["check", file, "--trace", "run.toml"], ["run", "run.toml"]):
        assert quorate(*command, cwd=tmp_path).stdout.startswith("violated: invariant")


def test_traitors_send_a_role_its_own_type():
    class Gullible(q.Protocol):
        def on_message(self, sender, message: Literal["evil"]):
            raise ValueError(message)

    class Servers(Quiet):
        faults, clients = "byzantine", q.role(Gullible)

        def on_message(self, sender, message: bool):
            assert message != "evil"

    assert "ValueError: evil" in str(q.check(Servers, n=2, f=1))


@pytest.mark.parametrize(
    ("content", "test", "outcome"),
    [
        (q.Process(0), ">= 0", "violated"),
        (1.5, "= 1.50", "violated"),
        ("a b", "= a b", "violated"),
        (frozenset({0, 1}), "= {0, 1}", "violated"),
        (frozenset({0, 1}), "= {1, 0}", "violated"),
        (frozenset({0, 1}), "has 1", "inconclusive"),
        ((1, 2), "> 1", "inconclusive"),
        (None, "> 1", "proved"),
        (2, "= 1", "proved"),
    ],
)
def test_a_condition_is_proved_false_only_if_it_is_understood(content, test, outcome):
    def start(self):
        self.x = content

    assert check(Quiet, {"require": f"never x {test}"}, start=start).outcome == outcome


def test_without_faults_a_durable_attribute_brings_no_restart():
    def start(self):
        self.boots += 1

    assert check(
        Quiet, boots=q.durable(0), start=start, invariant=lambda self: self.boots < 2
    ).proved


def test_a_proof_overrules_a_random_run_that_was_given_up():
    class Late(Quiet):
        timing, recovery_ms, is_ready = "synchronous", 1200, False
        wakes = q.parameter(False, True)

        def start(self):
            self.set_timer("wake", ms=700)

        def on_timer(self, name):
            self.is_ready = self.wakes
            self.set_timer("wake", ms=100)

        def eventually_always(self):
            return self.is_ready

    assert q.check(Late, n=2, set={"wakes": True}).proved
    assert q.check(Late, n=2).violated


def test_the_alternating_bit_is_proved_although_it_resends_for_ever():
    class AlternatingBit(Quiet):
        links, fifo, modulus = "lossy", True, q.parameter(2)

        def start(self):
            self.next = 0

        @q.action
        def resend(self):
            if self.me == 0 and self.next < 4:
                self.send(1, self.next)

        def on_message(self, sender, number):
            if number % self.modulus == self.next % self.modulus:
                assert number == self.next
                self.next += 1
            if self.me == 1:
                self.send(0, number)

        def reachable_end(self):
            return self.next == 4

    assert q.check(AlternatingBit, n=2).proved
    assert q.check(AlternatingBit, n=2, set={"modulus": 1}).violated
