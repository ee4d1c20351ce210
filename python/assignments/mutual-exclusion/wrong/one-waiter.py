"""Violates entry: a request overwrites the one that waits."""

from properties import MutualExclusion


class Lock(MutualExclusion):
    def start(self):
        self.queue, self.is_free = [], True

    def acquire(self):
        self.send(0, "request")

    def release(self):
        self.send(0, "release")

    def on_message(self, sender, message):
        if message == "request":
            self.queue = [sender]
        elif message == "release":
            self.is_free = True
        else:
            self.enter()
        if self.is_free and self.queue:
            self.is_free = False
            self.send(self.queue.pop(0), "grant")
