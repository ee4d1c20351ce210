"""MongoDB's pull-based replication (Zhou and Mu, NSDI 2021), with the primary as the only sync source."""
from dataclasses import dataclass
import quorate as q


@dataclass(frozen=True)
class AskVote:
    term: q.Ballot
    optime: tuple

@dataclass(frozen=True)
class Yea:
    term: q.Ballot
    optime: tuple

@dataclass(frozen=True)
class Heartbeat:
    term: q.Ballot

@dataclass(frozen=True)
class Pull:
    term: q.Ballot
    after: int

@dataclass(frozen=True)
class Batch:
    term: q.Ballot
    entries: q.Entries
    commit_point: int

@dataclass(frozen=True)
class UpdatePosition:
    term: q.Ballot
    index: int


class Mongo(q.Protocol):
    problem = "replicated-log"
    promises = ["log-agreement"]
    bound = "n > 2f"
    links = "lossy"

    term = q.durable(q.Ballot())
    last_vote_term = q.durable(q.Ballot())
    log = q.durable(q.Log())
    writes = q.durable(0)

    def start(self):
        self.state = "secondary"
        self.yeas = set()
        self.positions = q.Indices()
        self.commit_point = 0
        self.set_timer("t", 100)

    def optime(self):
        return self.log.last_term, len(self.log)

    def on_input(self, value):
        if self.state == "primary":
            self.writes += 1
            self.log.append(self.term, (self.me, self.writes, value))

    def on_timer(self, name):
        self.set_timer("t", 100)
        if self.state == "primary":
            self.broadcast(Heartbeat(self.term))
        else:
            self.term = self.epoch_above(self.term)
            self.state = "candidate"
            self.yeas = set()
            self.broadcast(AskVote(self.term, self.optime()))

    def advance(self, index):
        if index > self.commit_point:
            self.apply(self.log[self.commit_point:index])
            self.commit_point = index

    def on_message(self, sender, msg):
        if msg.term < self.term:
            return
        if msg.term > self.term:
            self.term = msg.term
            self.state = "secondary"
        match msg:
            case AskVote(term, optime):
                if term > self.last_vote_term and optime >= self.optime():
                    self.last_vote_term = term
                    self.send(sender, Yea(term, optime))
            case Yea(_, optime):
                if self.state == "candidate" and optime == self.optime():
                    self.yeas.add(sender)
                    if len(self.yeas) >= self.n // 2 + 1:
                        self.state = "primary"
                        self.positions = q.Indices()
                        self.log.append(self.term, None)
                        self.broadcast(Heartbeat(self.term))
            case Heartbeat():
                if self.state != "primary":
                    self.state = "secondary"
                    self.set_timer("t", 100)
                    self.send(sender, Pull(self.term, len(self.log)))
            case Pull(_, after):
                if self.state == "primary":
                    self.send(sender, Batch(self.term, self.log[min(after, len(self.log)):], self.commit_point))
            case Batch(_, entries, commit_point):
                if self.state == "secondary":
                    if self.log.splice(entries):
                        self.advance(min(commit_point, entries.last_index))
                        self.send(sender, UpdatePosition(self.term, entries.last_index))
                    else:  # diverged: look for the common point, and roll back
                        self.send(sender, Pull(self.term, entries.prev_index - 1))
            case UpdatePosition(_, index):
                if self.state == "primary":
                    self.positions[self.me] = len(self.log)
                    self.positions[sender] = max(index, self.positions[sender])
                    majority_index = self.positions.reached_by(self.n // 2 + 1)
                    if self.log.term_at(majority_index) == self.term:
                        self.advance(majority_index)
