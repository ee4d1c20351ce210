"""Violates greatest: a process sends its identifier after the one that it relays."""

from properties import RingElection


class Election(RingElection):
    def setup(self, uid):
        self.uid, self.greatest, self.has_sent = uid, uid, False
        self.next = (self.me - 1) % self.n

    def on_wake(self):
        if not self.has_sent:
            self.has_sent = True
            self.send(self.next, self.uid)

    def on_message(self, sender, uid):
        if uid == self.uid:
            self.announce(self.greatest)
        else:
            self.greatest = max(self.greatest, uid)
            self.send(self.next, uid)
        self.on_wake()
