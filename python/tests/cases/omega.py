"""Leader election by heartbeats: follow the least process that was heard in the last 100 ms."""

import quorate as q


class Right(q.Protocol):
    problem, timing = "leader-election", "partial"

    def start(self):
        self.alive = {self.me}
        self.follow(self.me)
        self.on_timer("beat")

    def on_timer(self, name):
        if name == "beat":
            for p in self.others:
                self.send(p, "beat")
            self.set_timer("beat", ms=20)
        else:
            self.alive.discard(name)
            self.follow(min(self.alive))

    def on_message(self, sender, message):
        self.set_timer(sender, ms=100)
        if sender not in self.alive:
            self.alive.add(sender)
            self.follow(min(self.alive))


class NeverForgets(Right):  # follows a dead process for ever
    def on_timer(self, name):
        if name == "beat":
            Right.on_timer(self, name)
