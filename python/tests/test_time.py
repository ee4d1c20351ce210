"""Compares the search with zones to a plain enumeration of the timings of generated protocols."""

import itertools
import random

import pytest
from conftest import seeds

import quorate as q

#: The delay bound in units of the enumeration. Each message of a protocol can have its own unit.
DELAY = 4


def generate(seed):
    """Returns events as (cause, process, duration). A message has no duration, a boot no cause."""
    draw, events = random.Random(seed), [(None, p, None) for p in range(3)]
    for is_message in draw.sample([True] * 3 + [False] * 3, 6):
        cause = draw.randrange(len(events))
        process = (events[cause][1] + is_message * draw.choice([1, 2])) % 3
        events.append((cause, process, None if is_message else draw.choice([1, 1, 2, 3])))
    return tuple(events)


def possible_orders(events):
    """Returns every order in which the events after the boots can happen."""
    orders = set()
    spans = [[it[2] * DELAY] if it[2] else range(1, DELAY + 1) for it in events[3:]]
    for delays in itertools.product(*spans):
        times = [0, 0, 0]
        for (cause, _, _), delay in zip(events[3:], delays, strict=True):
            times.append(times[cause] + delay)
        ties = [[at for at, it in enumerate(times) if it == time] for time in sorted({*times})[1:]]
        orders |= {sum(it, ()) for it in itertools.product(*map(itertools.permutations, ties))}
    return orders


def check(events, allowed):
    class Generated(q.Protocol):
        problem, faults, timing = None, "none", "synchronous"
        assumes = ["no-pauses", "no-duplicates"]

        def start(self):
            self.cause(self.me)

        def cause(self, event):
            for at, (cause, process, duration) in enumerate(events):
                if cause == event:
                    self.set_timer(at, ms=10 * duration) if duration else self.send(process, at)

        def on_timer(self, event):
            self.output(event)
            self.cause(event)

        def on_message(self, sender, event):
            self.on_timer(event)

        @staticmethod
        def invariant(outputs):
            return len(outputs) < 6 or tuple(event for _, event in outputs) in allowed

    return q.check(Generated, n=3, max_timeouts=3, require="invariant")


@pytest.mark.parametrize("seed", seeds(short=20, full=400))
def test_the_search_has_the_orders_that_real_durations_allow_and_no_others(seed):
    events = generate(seed)
    orders = frozenset(possible_orders(events))
    assert check(events, orders).proved
    for order in random.Random(seed).sample(sorted(orders), min(4, len(orders))):
        assert check(events, orders - {order}).violated, order


class Hasty(q.Protocol):
    """Decides a value that nobody has proposed, after more hops than its timer lasts."""

    promises = ("validity-proposed", "termination")

    def start(self):
        self.set_timer("tick", ms=1)

    def on_timer(self, name):
        pass

    def on_input(self, value):
        self.send(1 - self.me, 3)

    def on_message(self, sender, hops):
        if hops:
            self.send(sender, hops - 1)
        else:
            self.decide(1)


def test_a_run_that_outlasts_a_timer_before_gst_keeps_to_the_bound_on_timeouts():
    """The run was once shown with the timers left to fire, and the judge rejected it."""
    model = {"timing": "partial", "links": "reliable", "faults": "none"}
    verdict = q.check(Hasty, n=2, f=0, inputs="0,-", max_timeouts=0, **model)
    assert "validity-proposed" in verdict.violated
