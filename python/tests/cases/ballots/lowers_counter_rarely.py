import quorate as q


class Skipping(q.Protocol):
    """A proposer that lowers its counter after 20 lucky promises, and then uses a ballot twice."""

    problem = None
    tried, promised = q.durable(q.Ballot()), q.durable(q.Ballot())

    count = q.durable(0)

    def start(self):
        self.asked = {}
        self.set_timer("retry", ms=100)

    def on_timer(self, name):
        b = self.tried = self.ballot_above(self.tried)
        assert b not in self.asked, "a ballot is used twice"
        self.asked[b] = False
        self.broadcast(("prepare", b))
        self.set_timer("retry", ms=100)

    def on_message(self, sender, message):
        match message:
            case "prepare", b if b > self.promised:
                self.promised = b
                self.tried = max(self.tried, b)
                self.send(sender, ("promise", b))
            case "promise", b if b in self.asked:
                self.asked[b] = True
                if 0 <= self.count < 20:
                    self.count = self.count + 1 if self.choose([0, 1]) else -1
                if self.count == 20:
                    self.tried = self.ballot_above(b)
                self.output(1)

    @staticmethod
    def invariant_ones(outputs):
        assert all(v == 1 for _, v in outputs)

