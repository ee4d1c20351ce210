"""A candidate leads once two different peers have voted for it. Wrong from n = 6 on."""
import quorate as q


class Election(q.Protocol):
    problem = None
    bound = "n > 2f"
    term = q.durable(q.Ballot())

    def start(self):
        self.first = self.last = None
        self.is_candidate = False
        self.set_timer("election", 150)

    def on_timer(self, name):
        self.term = self.epoch_above(self.term)
        self.first = self.last = None
        self.is_candidate = True
        for p in self.others:
            self.send(p, ("ask", self.term))

    def on_message(self, sender, message):
        match message:
            case "ask", term if term > self.term:
                self.term, self.is_candidate = term, False
                self.first = self.last = None
                self.send(sender, ("vote", term))
            case "vote", self.term if self.is_candidate:
                if self.last is None:
                    self.first = sender
                self.last = sender

    @staticmethod
    def invariant_one_leader(processes):
        terms = [p.term for p in processes if p.first != p.last]
        return len(terms) == len(set(terms))
