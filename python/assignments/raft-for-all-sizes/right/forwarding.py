"""Raft as in figure 2 of its paper, except that a vote repeats the last entry of its request."""

from dataclasses import dataclass

import quorate as q


@dataclass
class RequestVote:
    term: q.Ballot
    last: tuple[q.Ballot, int]


@dataclass
class Vote:
    term: q.Ballot
    last: tuple[q.Ballot, int]


@dataclass
class Append:
    term: q.Ballot
    entries: q.Entries
    commit_index: int


@dataclass
class Stored:
    term: q.Ballot
    index: int


@dataclass
class Rejected:
    term: q.Ballot


@dataclass
class Forward:
    term: q.Ballot
    command: tuple[q.Process, int, q.Value]


class Raft(q.Protocol, restarts=True):
    problem, promises = "replicated-log", ["log-agreement"]
    bound, timing, links = "n > 2f", "partial", "lossy"

    term = q.durable(q.Ballot())
    voted_for = q.durable(None)
    log = q.durable(q.Log())
    command = q.durable(None)

    def start(self):
        self.commit_index = 0
        self.votes = set()
        self.match_index, self.next_index = q.Indices(), q.Indices()
        self.become_follower()

    def last(self):
        return self.log.last_term, len(self.log)

    def on_input(self, value):
        self.command = (self.me, 1, value)
        self.append(self.command)

    def on_timer(self, name):
        if name == "heartbeat":
            self.replicate()
            return

        self.set_timer_between("election", 150, 300)
        self.term = self.epoch_above(self.term)
        self.role, self.voted_for = "candidate", None
        self.votes = set()
        self.broadcast(RequestVote(self.term, self.last()))

    def on_message(self, sender, message):
        if message.term > self.term:
            self.term, self.voted_for = message.term, None
            self.become_follower()
        if message.term < self.term:
            return

        match message:
            case RequestVote(_, last):
                if self.voted_for in (None, sender) and last >= self.last():
                    self.voted_for = sender
                    self.send(sender, Vote(self.term, last))
            case Vote(_, last) if self.role == "candidate" and last == self.last():
                self.votes.add(sender)
                if len(self.votes) > self.n // 2:
                    self.become_leader()
            case Append(_, entries, commit_index):
                self.become_follower()
                self.on_append(sender, entries, commit_index)
            case Stored(_, index) if self.role == "leader":
                self.match_index[sender] = max(self.match_index[sender], index)
                self.next_index[sender] = index
                self.count_copies()
            case Rejected() if self.role == "leader":
                self.next_index[sender] -= 1
            case Forward(_, command):
                self.append(command)

    def on_append(self, leader, entries, commit_index):
        if not self.log.splice(entries):
            self.send(leader, Rejected(self.term))
            return

        self.send(leader, Stored(self.term, entries.last_index))
        self.commit(min(commit_index, entries.last_index))
        if self.command and self.command not in self.log:
            self.send(leader, Forward(self.term, self.command))

    def become_follower(self):
        self.role = "follower"
        self.cancel_timer("heartbeat")
        self.set_timer_between("election", 150, 300)

    def become_leader(self):
        self.role = "leader"
        self.match_index, self.next_index = q.Indices(), q.Indices(len(self.log))
        self.cancel_timer("election")
        self.log.append(self.term, None)
        self.append(self.command)
        self.replicate()

    def append(self, command):
        if self.role == "leader" and command and command not in self.log:
            self.log.append(self.term, command)

    def replicate(self):
        self.set_timer("heartbeat", 50)
        self.match_index[self.me] = len(self.log)
        self.count_copies()
        for peer in self.others:
            self.send(peer, Append(self.term, self.log[self.next_index[peer] :], self.commit_index))

    def count_copies(self):
        index = self.match_index.reached_by(self.n // 2 + 1)
        if self.log.term_at(index) == self.term:
            self.commit(index)

    def commit(self, index):
        if index > self.commit_index:
            self.apply(self.log[self.commit_index : index])
            self.commit_index = index
