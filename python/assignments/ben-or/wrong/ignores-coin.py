"""Is not randomised: it tosses the coin, and reports another value."""

import quorate as q


class BenOr(q.Protocol):
    bound = "n > 2f"

    def start(self):
        self.round, self.phase, self.box, self.done = 0, 1, {}, False

    def on_input(self, value):
        if not self.done:
            self.round, self.x = 1, value
            self.broadcast((1, 1, value))

    def on_message(self, sender, message):
        round, phase, value = message
        if self.done:
            return
        if phase == 3:
            return self.finish(value)
        if (round, phase) >= (self.round, self.phase):
            self.box.setdefault((round, phase), {})[sender] = value
        if len(self.box.get((self.round, self.phase), ())) < self.n - self.f:
            return
        votes = list(self.box.pop((self.round, self.phase)).values())
        best = 1 if votes.count(1) > votes.count(0) else 0
        count = votes.count(best)
        if self.phase == 1:
            self.phase = 2
            self.broadcast((self.round, 2, best if count > self.n / 2 else None))
        elif count >= self.f + 1:
            self.finish(best)
        else:
            self.x = best if count >= 1 else self.choose([0, 1])
            self.round, self.phase = self.round + 1, 1
            self.broadcast((self.round, 1, best))

    def finish(self, value):
        self.done, self.box, self.x = True, {}, None
        self.broadcast((0, 3, value))
        self.decide(value)
