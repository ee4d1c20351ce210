"""Raft's election with one timer that only ticks, as in etcd."""
from properties import RaftElection
import quorate as q

class Raft(RaftElection):
    term, voted_for = q.durable(0), q.durable(None)

    def start(self):
        self.is_leader, self.votes, self.ticks = False, set(), 0
        self.set_timer("tick", ms=60)

    def on_timer(self, name):
        self.set_timer("tick", ms=60)
        if self.is_leader:
            for p in self.others:
                self.send(p, ("append", self.term))
            return
        self.ticks += 1
        if self.ticks >= 2 + self.me:
            self.term, self.voted_for, self.votes, self.ticks = self.term + 1, self.me, {self.me}, 0
            self.record_vote(self.term, self.me)
            for p in self.others:
                self.send(p, ("request", self.term))

    def on_message(self, sender, message):
        kind, term = message
        if term > self.term:
            self.term, self.voted_for, self.is_leader, self.votes = term, None, False, set()
        if term < self.term:
            return
        if kind == "request" and self.voted_for in (None, sender):
            self.voted_for, self.ticks = sender, 0
            self.record_vote(term, sender)
            self.send(sender, ("vote", term))
        elif kind == "vote" and self.votes:
            self.votes.add(sender)
            if 2 * len(self.votes) > self.n:
                self.is_leader = True
                self.record_leader(term, self.me)
        elif kind == "append":
            self.ticks, self.votes = 0, set()
            self.record_leader(term, sender)
