"""Paxos of Lamport 1998, in which each proposer learns the value by a ballot of its own."""

import quorate as q


class Paxos(q.Protocol):
    bound, timing = "n > 2f", "partial"

    proposal = q.durable(None)
    promised = q.durable(q.Ballot())
    accepted = q.durable(None)

    def start(self):
        self.ballot = None
        self.reports, self.votes = {}, set()
        if self.proposal is not None:
            self.set_timer("retry", ms=50)

    def on_input(self, value):
        self.proposal = value
        self.on_timer("retry")

    def on_timer(self, name):
        self.ballot = self.promised = self.ballot_above(self.promised)
        self.reports, self.votes = {}, set()
        self.broadcast(("prepare", self.ballot))
        self.set_timer("retry", ms=50 * (self.me + 1))

    def on_message(self, sender, message):
        majority = self.n // 2 + 1
        # A proposer gives up its ballot when it meets a later one.
        if self.ballot and message[1] > self.ballot:
            self.ballot, self.reports, self.votes = None, {}, set()
        match message:
            case "prepare", ballot if ballot >= self.promised:
                self.promised = ballot
                self.send(sender, ("promise", ballot, self.accepted))
            case "promise", self.ballot, accepted if len(self.reports) < majority:
                self.reports[sender] = accepted
                if len(self.reports) == majority:
                    reports = filter(None, self.reports.values())
                    _, value = max(reports, default=(0, self.proposal))
                    self.broadcast(("accept", self.ballot, value))
            case "accept", ballot, value if ballot >= self.promised:
                self.promised, self.accepted = ballot, (ballot, value)
                self.send(sender, ("accepted", ballot, value))
            case "accepted", self.ballot, value:
                self.votes.add(sender)
                if len(self.votes) == majority:
                    self.ballot, self.reports, self.votes = None, {}, set()
                    self.cancel_timer("retry")
                    self.decide(value)
