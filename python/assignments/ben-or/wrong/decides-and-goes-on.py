"""Violates agreement: it decides on one proposal, as it enters the next round."""

import quorate as q


class BenOr(q.Protocol):
    bound = "n > 2f"

    def start(self):
        self.round, self.phase, self.votes, self.done = 0, 1, {}, False

    def on_input(self, value):
        if not self.done:
            self.enter(1, 1, value)

    def enter(self, round, phase, value):
        self.round, self.phase = round, phase
        self.broadcast((round, phase, value))

    def on_message(self, sender, message):
        if self.done:
            return
        if message[0] == "decided":
            return self.finish(message[1])
        round, phase, value = message
        if (round, phase) >= (self.round, self.phase):
            votes = self.votes.setdefault((round, phase), [])
            votes.append(value)
            votes.sort(key=str)
        if len(self.votes.get((self.round, self.phase), [])) >= self.n - self.f:
            self.count(self.votes.pop((self.round, self.phase)))

    def count(self, votes):
        values = [vote for vote in votes if vote is not None]
        best = max(values, key=values.count, default=None)
        if self.phase == 1:
            self.enter(self.round, 2, best if values.count(best) > self.n / 2 else None)
        elif values:
            self.round += 1
            self.finish(best)
        else:
            self.enter(self.round + 1, 1, best if values else self.choose([0, 1]))

    def finish(self, value):
        self.done, self.votes = True, {}
        self.broadcast(("decided", value))
        self.decide(value)
