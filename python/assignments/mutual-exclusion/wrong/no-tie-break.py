"""Violates mutex: with equal stamps, both consent."""

from properties import MutualExclusion


class Lock(MutualExclusion):
    def start(self):
        self.clock, self.stamp, self.missing, self.deferred = 0, None, 0, set()

    def acquire(self):
        self.stamp, self.missing = self.clock + 1, self.n - 1
        for p in self.others:
            self.send(p, ("request", self.stamp))

    def release(self):
        for p in self.deferred:
            self.send(p, "ok")
        self.stamp, self.deferred = None, set()

    def on_message(self, sender, message):
        match message:
            case "request", stamp:
                self.clock = max(self.clock, stamp)
                if self.stamp is not None and self.stamp < stamp:
                    self.deferred.add(sender)
                else:
                    self.send(sender, "ok")
            case "ok":
                self.missing -= 1
                if self.missing == 0:
                    self.enter()
