"""The same, with a named tuple and a defaultdict."""

from collections import defaultdict
from typing import NamedTuple

import quorate as q


class Data(NamedTuple):
    origin: q.Process
    number: int
    value: q.Value


class Eager(q.Protocol):
    problem = "multicast"

    def start(self):
        self.numbers = defaultdict(set)

    def on_input(self, value):
        self.on_message(self.me, Data(self.me, len(self.numbers[self.me]) + 1, value))

    def on_message(self, sender, data):
        if data.number not in self.numbers[data.origin]:
            self.numbers[data.origin].add(data.number)
            self.broadcast(data)
            self.deliver(data.origin, data.value, data.number)
