"""Phase King with a Counter, a table of votes in the state, and the threshold n - f."""

from collections import Counter

import quorate as q


def king_of(round):
    return (round - 1) // 2


class King(q.Rounds):
    faults, bound = "byzantine", "n > 4f"

    def rounds(self):
        return 2 * self.f + 2

    def start(self, value):
        self.preference, self.votes = value, Counter()

    def send(self, round) -> q.Value | None:
        is_silent = round % 2 == 0 and self.me != king_of(round)
        return None if is_silent else self.preference

    def receive(self, round, inbox):
        if round % 2:
            self.votes = Counter(vote for _, vote in inbox.items())
            self.preference = int(self.votes[1] > self.votes[0])
            return
        if self.votes[self.preference] < self.n - self.f:
            self.preference = inbox.get(king_of(round), 0)
        self.votes.clear()
        if round == self.last:
            self.decide(self.preference)
