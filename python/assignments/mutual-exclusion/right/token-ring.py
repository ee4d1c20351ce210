"""A token goes round for ever (Le Lann 1977)."""

from properties import MutualExclusion


class Lock(MutualExclusion):
    def start(self):
        self.waits = False
        if self.me == 0:
            self.release()

    def acquire(self):
        self.waits = True

    def release(self):
        self.send((self.me + 1) % self.n, "token")

    def on_message(self, sender, message):
        if self.waits:
            self.waits = False
            self.enter()
        else:
            self.release()
