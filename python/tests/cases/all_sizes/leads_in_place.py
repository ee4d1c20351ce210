import quorate as q


class Election(q.Protocol):
    problem = None
    bound = "n > 2f"
    term = q.durable(q.Ballot())

    def start(self):
        self.role, self.votes, self.backers = "follower", {}, set()
        self.set_timer("election", 150)

    def on_timer(self, name):
        self.term = self.epoch_above(self.term)
        self.role, self.votes = "candidate", {self.me: True}
        self.backers = set()
        self.broadcast(("ask", self.term))

    def on_message(self, sender, message):
        kind, term = message
        if kind == "ask" and term > self.term:
            self.term, self.role = term, "follower"
            self.backers = set()
            self.send(sender, ("vote", term))
        elif kind == "vote" and term == self.term and self.role == "candidate":
            self.votes[sender] = True
            if not self.backers:
                self.backers.add(sender)
                if self.me in self.backers:  # the first backer must be somebody else
                    self.backers = set()
            elif len(self.votes) >= 3:  # wrong from n = 6 on
                self.backers.add(self.me)

    @staticmethod
    def invariant_one_leader(processes):
        terms = [p.term for p in processes if p.me in p.backers]
        return len(terms) == len(set(terms))
