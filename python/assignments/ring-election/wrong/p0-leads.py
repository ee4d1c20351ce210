"""Violates greatest: p0 need not have the greatest identifier."""

from properties import RingElection


class Election(RingElection):
    def setup(self, uid):
        self.uid, self.takes_part = uid, False

    def forward(self, kind, uid):
        self.takes_part = True
        self.send((self.me + 1) % self.n, (kind, uid))

    def on_wake(self):
        if not self.takes_part:
            self.forward("candidate", self.uid)

    def on_message(self, sender, message):
        kind, uid = message
        if kind == "elected":
            self.announce(uid)
            if uid != self.uid:
                self.forward("elected", uid)
        elif self.me != 0:
            self.forward("candidate", uid)
        else:
            self.forward("elected", self.uid)
