"""Everybody sends its secret to all. The invariant says that no message ever carries it."""

import quorate as q


class Leaks(q.Rounds):
    problem = None

    def rounds(self):
        return 2

    def start(self, value):
        self.secret = ("secret", value)

    def send(self, round):
        return self.secret

    def receive(self, round, inbox):
        pass

    @staticmethod
    def invariant_kept(processes, messages):
        assert all(message[0] != "secret" for _, _, message in messages)
