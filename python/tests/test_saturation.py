"""Tests questions with any number of restarts or timeouts, and timers of random duration."""

import pytest

import quorate as q


class Lossy(q.Protocol):
    links, promises = "lossy", ("agreement",)

    def on_input(self, value):
        pass

    def on_message(self, sender, message):
        pass


def test_a_decision_in_the_step_that_leaves_the_last_round_replays():
    class Late(Lossy):
        def start(self):
            self.round = 2

        def on_input(self, value):
            self.round = 3
            self.decide(value)

    verdict = q.check(Late, n=2, f=1, max_timeouts="any")
    assert verdict.violated
    assert q.replay(Late, verdict).violated


@pytest.mark.parametrize("bounds", [{}, {"max_restarts": "any"}])
def test_a_request_is_cut_short_three_times(bounds):
    class CountsAttempts(Lossy):
        attempts = q.durable(0)

        def on_input(self, value):
            self.attempts += 1
            self.decide(value if self.attempts >= 4 else q.Value(0))

    assert q.check(CountsAttempts, n=2, f=1, **bounds).violated


@pytest.mark.parametrize(("other_ms", "can_lose"), [(11, True), (13, False)])
def test_a_random_timer_loses_only_to_one_within_its_range(other_ms, can_lose):
    class Race(Lossy):
        def start(self):
            self.set_timer_between("random", 10, 12)
            self.set_timer("fixed", ms=other_ms)

        def on_timer(self, name):
            self.cancel_timer("fixed" if name == "random" else "random")
            self.decide(q.Value(int(name == "fixed")))

    verdict = q.check(Race, n=2, f=1, max_timeouts=2)
    assert verdict.violated if can_lose else verdict.proved


class CountsBoots(Lossy):
    links, promises = "reliable", ("agreement", "termination")
    boots = q.durable(0)

    def start(self):
        self.boots = min(self.boots + 1, 4)
        self.set_timer("decide", ms=5)

    def on_timer(self, name):
        self.decide(q.Value(0))


def test_an_invariant_gets_any_restarts_beside_liveness():
    class Twice(CountsBoots):
        def invariant_few(self):
            return self.boots < 3

    assert q.check(Twice, n=2, f=1, max_restarts="any").violated


def test_a_search_with_fewer_restarts_says_so():
    text = " ".join(str(q.check(CountsBoots, n=2, f=1, max_restarts="any", verbose=True)).split())
    assert "1 restart" in text.partition("tested termination")[2].partition("tested")[0]


def test_too_many_draws_at_boot_prove_nothing():
    class Draws(Lossy):
        def start(self):
            self.number = self.choose(range(200))

        def on_input(self, value):
            self.decide(q.Value(0))

    verdict = q.check(Draws, n=4, f=0, max_timeouts=0, budget="1s")
    assert verdict.outcome != "proved"
    assert not verdict.violated
