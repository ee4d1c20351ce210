"""A process votes only as it enters a term, so it stores no vote. Timeouts differ by process."""

from properties import RaftElection

import quorate as q


class Raft(RaftElection):
    term = q.durable(0)

    def start(self):
        self.voters = set()
        self.cancel_timer("heartbeat")
        self.set_timer("election", ms=150 + 30 * self.me)

    def on_timer(self, name):
        if name == "election":
            self.broadcast(("request", self.term + 1))
            self.start()
        else:
            self.record_leader(self.term, self.me)
            for p in self.others:
                self.send(p, ("heartbeat", self.term))
            self.set_timer("heartbeat", ms=100)

    def on_message(self, sender, message):
        match message:
            case "request", term if term > self.term:
                self.term = term
                self.start()
                self.record_vote(term, sender)
                self.send(sender, ("vote", term))
            case "vote", term if term == self.term and sender not in self.voters:
                self.voters.add(sender)
                if 2 * len(self.voters) > self.n:
                    self.cancel_timer("election")
                    self.on_timer("heartbeat")
            case "heartbeat", term if term >= self.term:
                self.term = term
                self.start()
                self.record_leader(term, sender)
