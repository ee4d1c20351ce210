"""The guide's adapter. Its "library" is the election of Raft, and forgets to store the vote."""

import quorate_node


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS = "election 1.0", "lossy", True, ()

    def __init__(self, me, n, disk):
        self.me, self.n, self.term, self.vote, self.votes = me, n, disk or 0, None, set()

    def timer(self, name):
        self.term, self.vote, self.votes = self.term + 1, self.me, {self.me}
        for other in set(range(self.n)) - {self.me}:
            self.send(other, ("ask", self.term))

    def receive(self, sender, message):
        kind, term = message
        if term > self.term:
            self.term, self.vote, self.votes = term, None, set()
        if term == self.term and kind == "ask" and self.vote in (None, sender):
            self.vote = sender
            self.send(sender, ("grant", term))
        if term == self.term and kind == "grant" and self.vote == self.me:
            self.votes.add(sender)

    def label(self, message):
        return f"{message[0]} term {message[1]}"

    def describe(self):
        if 2 * len(self.votes) > self.n:
            self.say(f"agree leader/{self.term} p{self.me}")
        self.say("timer election 100")
        self.say(f"round {self.term}")
        self.say(f"state {self.vote} {sorted(self.votes)}")
        return self.term


quorate_node.serve(Member)
