"""Right on links that repeat no message: p1 gets one token from p0, and may not get two."""

import quorate as q


class OneToken(q.Protocol):
    problem, links = None, "lossy"

    def start(self):
        self.tokens = 0
        if self.me == 0:
            self.send(1, "token")

    def on_input(self, value):
        pass

    def on_message(self, sender, message):
        self.tokens += 1
        assert self.tokens == 1
