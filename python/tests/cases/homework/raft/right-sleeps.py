"""Raft's election as one loop that sleeps, with a broadcast of its own."""
from properties import RaftElection
import quorate as q

class Raft(RaftElection):
    term, voted_for = q.durable(0), q.durable(None)

    async def start(self):
        self.is_leader, self.votes, self.has_heard = False, set(), False
        while True:
            await q.sleep(ms=100 if self.is_leader else 250 + 40 * self.me)
            if self.is_leader:
                self.broadcast(("append", self.term))
            elif not self.has_heard:
                self.term, self.voted_for, self.votes = self.term + 1, self.me, {self.me}
                self.record_vote(self.term, self.me)
                self.broadcast(("request", self.term))
            self.has_heard = False

    def broadcast(self, message):
        for p in self.others:
            self.send(p, message)

    def on_timer(self, name):
        pass

    def on_message(self, sender, message):
        kind, term = message
        if term > self.term:
            self.term, self.voted_for, self.is_leader, self.votes = term, None, False, set()
        if term < self.term:
            return
        if kind == "request" and self.voted_for in (None, sender):
            self.voted_for, self.has_heard = sender, True
            self.record_vote(term, sender)
            self.send(sender, ("vote", term))
        elif kind == "vote" and self.votes and not self.is_leader:
            self.votes.add(sender)
            if 2 * len(self.votes) > self.n:
                self.is_leader = True
                self.record_leader(term, self.me)
                self.broadcast(("append", term))
        elif kind == "append":
            self.has_heard, self.votes = True, set()
            self.record_leader(term, sender)
