"""A search may merge an `int` with the equal `Value` only if the code cannot tell them apart."""

import pytest

import quorate as q

MaybeValue = q.Value | None


class Forgetful(q.Protocol):
    """Replaces its input by a plain 0, and then disagrees."""

    promises = ["agreement"]

    def start(self):
        self.estimate = None

    def on_input(self, value):
        self.estimate = value
        self.set_timer("forget", 10)

    def on_timer(self, name):
        if name == "forget":
            self.estimate = 0
            self.set_timer("decide", 10)
        else:
            self.decide(0 if self.has_value() or self.me == 0 else 1)

    def on_message(self, sender, message):
        pass


class ByInstance(Forgetful):
    def has_value(self):
        return isinstance(self.estimate, q.Value)


class ByAlias(Forgetful):
    def has_value(self):
        return isinstance(self.estimate, MaybeValue)


class ByType(Forgetful):
    def has_value(self):
        return type(self.estimate) is not int


class ByPattern(Forgetful):
    def has_value(self):
        match self.estimate:
            case q.Value():
                return True
        return False


@pytest.mark.parametrize("cls", [ByInstance, ByAlias, ByType, ByPattern])
def test_an_int_that_replaces_a_value_stays_an_int(cls):
    verdict = q.check(cls, n=2)
    assert verdict.outcome == "violated", verdict
