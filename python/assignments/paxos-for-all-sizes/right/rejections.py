"""Paxos with rejections, in which the first process to decide tells the others."""

import quorate as q


class Paxos(q.Protocol):
    bound, timing, links = "n > 2f", "partial", "lossy"

    proposal = q.durable(None)
    ballot = q.durable(q.Ballot())
    chosen = q.durable(None)
    promised = q.durable(q.Ballot())
    accepted = q.durable(None)

    def start(self):
        self.enter("idle")
        if self.chosen is not None:
            self.decide(self.chosen)
        elif self.proposal is not None:
            self.wait()

    def enter(self, phase):
        self.phase, self.voters, self.highest = phase, set(), None

    def wait(self):
        self.set_timer_between("retry", 50, 50 + 100 * self.n)

    def on_input(self, value):
        if self.chosen is None:
            self.proposal = value
            self.on_timer("retry")

    def on_timer(self, name):
        self.ballot = self.ballot_above(self.ballot)
        self.enter("preparing")
        self.broadcast(("prepare", self.ballot))
        self.wait()

    def on_message(self, sender, message):
        majority = self.n // 2 + 1
        match message:
            case "prepare", ballot if ballot >= self.promised:
                self.promised = ballot
                self.send(sender, ("promise", ballot, self.accepted))
            case "accept", ballot, value if ballot >= self.promised:
                self.promised, self.accepted = ballot, (ballot, value)
                self.send(sender, ("accepted", ballot, value))
            case ("prepare", _) | ("accept", _, _):
                self.send(sender, ("reject", self.promised))

            case "reject", promised if promised > self.ballot:
                self.ballot = promised
                self.enter("idle")
            case "promise", self.ballot, accepted if self.phase == "preparing":
                self.voters.add(sender)
                if accepted and (not self.highest or accepted > self.highest):
                    self.highest = accepted
                if len(self.voters) >= majority:
                    value = self.highest[1] if self.highest else self.proposal
                    self.enter("accepting")
                    self.broadcast(("accept", self.ballot, value))
            case "accepted", self.ballot, value if self.phase == "accepting":
                self.voters.add(sender)
                if len(self.voters) >= majority:
                    self.broadcast(("chosen", value))
            case "chosen", value if self.chosen is None:
                self.chosen = value
                self.enter("idle")
                self.cancel_timer("retry")
                self.decide(value)
