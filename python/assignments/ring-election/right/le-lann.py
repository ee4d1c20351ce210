"""Every identifier goes round, and a process gets its own back last (Le Lann 1977)."""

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
        self.on_wake()
        if uid == self.uid:
            self.announce(self.greatest)
        else:
            self.greatest = max(self.greatest, uid)
            self.send(self.next, uid)
