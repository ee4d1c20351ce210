"""Right on links that may lose but never repeat: p0 counts answers, and each is sent once."""

import quorate as q


class CountsAnswers(q.Protocol):
    problem, links = None, "lossy"

    def start(self):
        self.answers = 0
        if self.me != 0:
            self.send(0, "here")

    def on_input(self, value):
        pass

    def on_message(self, sender, message):
        self.answers += 1
        assert self.answers < self.n
