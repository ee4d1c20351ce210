"""Violates entry: a lock that does nothing is only safe."""

from properties import MutualExclusion


class Lock(MutualExclusion):
    def start(self):
        self.queue, self.is_free = [], True

    def acquire(self):
        pass

    def release(self):
        self.send(0, "release")

    def on_message(self, sender, message):
        if message == "request":
            self.queue.append(sender)
        elif message == "release":
            self.is_free = True
        else:
            self.enter()
        if self.is_free and self.queue:
            self.is_free = False
            self.send(self.queue.pop(0), "grant")
