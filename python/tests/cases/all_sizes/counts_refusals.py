"""Round-based register and consensus of Boichat, Dutta, Frolund and Guerraoui, Deconstructing Paxos.
An operation waits for a majority of answers, and aborts if one of them is a nack."""
import quorate as q


class Register(q.Protocol):
    bound = "n > 2f"

    read_k = q.durable(q.Ballot())
    write_k = q.durable(q.Ballot())
    v = q.durable(None)
    k = q.durable(q.Ballot())

    def start(self):
        self.op = "none"
        self.init = None
        self.estimate = None
        self.nacked = False
        self.read_replies = {}
        self.write_replies = set()

    def on_input(self, value):
        self.init = value
        self.read()

    def on_timer(self, name):
        self.read()

    def read(self):
        self.k = self.ballot_above(self.k)
        self.op, self.nacked = "read", False
        self.read_replies = {}
        self.broadcast(("READ", self.k))

    def write(self, value):
        self.op, self.nacked, self.estimate = "write", False, value
        self.write_replies = set()
        self.broadcast(("WRITE", self.k, value))

    def abort(self):
        self.op = "none"
        self.set_timer("retry", 50)

    def on_message(self, sender, message):
        tag, k = message[:2]
        if tag == "READ":
            if self.write_k >= k or self.read_k >= k:
                self.send(sender, ("nackREAD", k))
            else:
                self.read_k = k
                self.send(sender, ("ackREAD", k, self.write_k, self.v))
        elif tag == "WRITE":
            if self.write_k > k or self.read_k > k:
                self.send(sender, ("nackWRITE", k))
            else:
                self.write_k, self.v = k, message[2]
                self.send(sender, ("ackWRITE", k))
        elif k != self.k:
            return
        elif tag in ("ackREAD", "nackREAD") and self.op == "read":
            if tag == "nackREAD":
                self.nacked = True
                self.read_replies[sender] = (q.Ballot(), None)
            else:
                self.read_replies[sender] = (message[2], message[3])
            if len(self.read_replies) >= (self.n + 2) // 2:
                if self.nacked:
                    self.abort()
                else:
                    _, value = max(self.read_replies.values(), key=lambda r: r[0])
                    self.write(self.init if value is None else value)
        elif tag in ("ackWRITE", "nackWRITE") and self.op == "write":
            self.nacked = self.nacked or tag == "nackWRITE"
            self.write_replies.add(sender)
            if len(self.write_replies) >= (self.n + 2) // 2:
                if self.nacked:
                    self.abort()
                else:
                    self.op = "none"
                    self.decide(self.estimate)
