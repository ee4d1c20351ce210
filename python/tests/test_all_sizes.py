"""Proofs for every n and f of classes that only count their messages."""

import pytest
from conftest import quorate

import quorate as q


class King(q.ThresholdRounds):
    faults, bound, phase_rounds, has_king = "byzantine", "n > 4f", 2, True

    def enough(self, mult):
        return mult > self.n / 2 + self.f

    def start(self, value):
        self.x, self.sure = value, False

    def send(self, step):
        return self.x

    def receive(self, step, votes):
        value, mult = votes.most_frequent(default=0)
        if step == 0:
            self.x, self.sure = value, self.enough(mult)
        else:
            self.x, self.sure = self.x if self.sure else value, False
        if votes.is_last:
            self.decide(self.x)


class SeventyPercent(King):
    def enough(self, mult):
        return mult > 7 * self.n / 10


class Rounded(King):
    def enough(self, mult):
        return mult >= self.n // 2 + self.f


class Flood(q.ThresholdRounds):
    def messages(self, step):
        return [(0,), (1,), (0, 1)]

    def start(self, value):
        self.seen = {value}

    def send(self, step):
        return tuple(sorted(self.seen))

    def receive(self, step, votes):
        self.seen = self.seen.union(*votes)
        if votes.is_last:
            self.decide(min(self.seen))


class ShortFlood(Flood):
    def phases(self):
        return self.f // 2 + 1


@pytest.mark.parametrize(("cls", "sizes"), [(King, "all n > 4f"), (Flood, "all n > f")])
def test_a_right_class_is_proved_for_all_sizes(cls, sizes):
    verdict = q.check(cls, all_sizes=True)
    assert verdict.proved and str(verdict).startswith(f"proved for {sizes} ")


@pytest.mark.parametrize(
    ("cls", "sizes"),
    [pytest.param(King, "all n > 4f", marks=pytest.mark.full_size), (Flood, "all n > f")],
)
def test_a_plain_check_adds_the_proof_for_all_sizes(cls, sizes):
    assert str(q.check(cls)).startswith(f"proved for {sizes} ")


@pytest.mark.parametrize(
    ("cls", "size"),
    [(SeventyPercent, "n = 14, f = 3"), (Rounded, "n = 5, f = 1"), (ShortFlood, "n = 3, f = 1")],
)
def test_a_wrong_class_breaks_at_its_smallest_size_and_the_run_replays(cls, size):
    verdict = q.check(cls, all_sizes=True)
    assert "agreement" in verdict.violated and size in str(verdict).splitlines()[0]
    assert "agreement" in q.replay(cls, verdict).violated


def test_the_weakest_bound_is_that_of_the_paper():
    assert str(q.check(King, weakest_bound=True)).startswith("proved for all n > 4f ")


class Keeps(King):
    def enough(self, mult):
        return mult


class Reads(King):
    def enough(self, mult):
        return int(mult) > 3


class Named(King):
    def enough(self, mult):
        return self.me == 0


class Loops(King):
    def enough(self, mult):
        while mult > 0:
            mult -= 1
        return True


class ReadsRounds(King):
    """`rounds()` is an int that depends on f, so a proof must not see its value for one group."""

    def enough(self, mult):
        return self.rounds() == 4 or super().enough(mult)


class ReadsBaseClass(King):
    def enough(self, mult):
        return super(q.ThresholdRounds, self).n == 5 or super().enough(mult)


class CatchesLimit(King):
    """Only a proof raises this error, so the handler would take a path that no run takes."""

    def enough(self, mult):
        try:
            return self.n * 2**40 > 9 * 2**39
        except OverflowError:
            return super().enough(mult)


class Plain(q.Rounds):
    def rounds(self):
        return 1

    def start(self, value):
        self.x = value

    def send(self, round):
        return self.x

    def receive(self, round, inbox):
        self.decide(min(inbox.values()))


@pytest.mark.parametrize(
    ("cls", "reason"),
    [
        (Keeps, "a Count"),
        (Reads, "cannot become an int"),
        (Named, "no process has a name"),
        (Loops, "compares counts over 100 times"),
        (ReadsRounds, "cannot use self.rounds"),
        (ReadsBaseClass, "cannot use n as an int"),
        (CatchesLimit, "a factor exceeds 2"),
        (Plain, "ThresholdRounds"),
    ],
)
def test_what_does_not_only_count_is_refused_with_the_reason(cls, reason):
    with pytest.raises(q.Error, match=reason):
        q.check(cls, all_sizes=True)


def test_the_certificate_of_a_class_is_verified_without_its_code(tmp_path):
    q.check(King, all_sizes=True, certificate=tmp_path / "king.json")
    done = quorate("prove", "verify", tmp_path / "king.json")
    assert done.returncode == 0 and "not compared with any code" in done.stdout
