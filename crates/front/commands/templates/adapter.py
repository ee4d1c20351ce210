"""An adapter, through which Quorate gives events to a library and learns what it does.

    quorate check --node "python3 {{FILE}}" --max-timeouts 2 --max-crashes 1

A small election stands in for the library. Replace it with calls of yours.
"""

import quorate_node


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS = "election 1.0", "lossy", True, ()

    def __init__(self, me, n, disk):
        # The disk has what describe() returned last, or None at the first start.
        self.me, self.n, self.votes = me, n, set()
        self.term, self.vote = disk or (0, None)

    def timer(self, name):
        self.term, self.vote, self.votes = self.term + 1, self.me, {self.me}
        for other in range(self.n):
            if other != self.me:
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
        # This follows each event. All nodes must give a key of `agree` the same value.
        if 2 * len(self.votes) > self.n:
            self.say(f"agree leader/{self.term} p{self.me}")
        self.say("timer election 100")
        self.say(f"round {self.term}")
        self.say(f"state {sorted(self.votes)}")
        return self.term, self.vote


quorate_node.serve(Member)
