"""Violates majority: a vote that the link repeats counts twice."""

from properties import RaftElection

import quorate as q


class Raft(RaftElection):
    term = q.durable(0)
    voted_for = q.durable(None)

    def start(self):
        self.role, self.votes = "follower", []
        self.wait()

    def wait(self):
        self.set_timer("timeout", ms=self.choose([150, 220, 290]))

    def tell_others(self, kind):
        for p in self.others:
            self.send(p, (kind, self.term))

    def vote(self, candidate):
        self.voted_for = candidate
        self.record_vote(self.term, candidate)
        self.wait()

    def on_timer(self, name):
        if self.role == "leader":
            self.tell_others("heartbeat")
            self.set_timer("timeout", ms=100)
        else:
            self.term += 1
            self.role, self.votes = "candidate", [self.me]
            self.vote(self.me)
            self.tell_others("request")

    def on_message(self, sender, message):
        kind, term = message
        if term > self.term:
            self.term, self.voted_for, self.role = term, None, "follower"
        if term < self.term:
            return
        if kind == "request" and self.voted_for in (None, sender):
            self.vote(sender)
            self.send(sender, ("vote", term))
        elif kind == "vote" and self.role == "candidate":
            self.votes.append(sender)
            if len(self.votes) > self.n // 2:
                self.role = "leader"
                self.record_leader(term, self.me)
                self.on_timer("timeout")
        elif kind == "heartbeat":
            self.start()
            self.record_leader(term, sender)
