"""An adapter for PySyncObj, through its hooks for a transport and for manual ticks."""

import logging
import pickle
from types import SimpleNamespace

import pysyncobj.syncobj as library
import quorate_node
from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.journal import MemoryJournal
from pysyncobj.node import Node
from pysyncobj.transport import Transport
from pysyncobj.version import VERSION

# Four names of the module are replaced: the clock, chance, the poller and, at a boot, the journal.
# The clock stands still, and a timer moves its deadline instead.
library.monotonicTime = lambda: 0
library.random = SimpleNamespace(random=lambda: 0.5)
library.createPoller = lambda _: SimpleNamespace(poll=lambda _: None)
logging.disable()

DEADLINES = {"election": "raftElectionDeadline", "heartbeat": "newAppendEntriesTime"}

# The private attributes that change, besides the journal and the indices of the followers.
CHANGING = """raftState raftCurrentTerm votedForNodeId votesCount raftCommitIndex raftLastApplied
    raftElectionDeadline newAppendEntriesTime raftLeader"""
CHANGING = [f"_SyncObj__{name}" for name in CHANGING.split()]
BY_FOLLOWER = [
    f"_SyncObj__{name}" for name in ("raftNextIndex", "raftMatchIndex", "lastResponseTime")
]


class Commands(SyncObj):
    """The replicated object. Its log shows which commands it has applied."""

    @replicated
    def put(self, id):
        pass


def command(data):
    return f"put {pickle.loads(data[1:])[1][0]}" if data[1:] else "no-op"


def entries(log):
    """Writes entries without the pickles of their commands."""
    return [f"{command(data)} of term {term}" for data, _, term in log]


class Member(quorate_node.Node):
    NAME = f"PySyncObj {VERSION}"
    LINKS = "tcp"
    RESTARTS = True
    CALLS = ("put",)

    def __init__(self, me, n, disk):
        self.me, self.journal = me, MemoryJournal()
        library.createJournal = lambda _: self.journal
        if disk:
            self.restore(disk)
        self.nodes = [Node(str(p)) for p in range(n)]
        others = self.nodes[:me] + self.nodes[me + 1 :]
        self.transport = Transport(None, None, None)
        self.transport.send = lambda node, message: self.send(node.id, message) or True
        config = SyncObjConf(autoTick=False, commandsWaitLeader=False)
        self.object = Commands(self.nodes[me], others, config, transport=self.transport)
        for node in others:
            self.transport._onNodeConnected(node)

    def receive(self, sender, message):
        self.transport._onMessageReceived(self.nodes[sender], message)
        self.object.doTick()

    def timer(self, name):
        setattr(self.object, f"_SyncObj__{DEADLINES[name]}", -1)
        self.object.doTick()

    def call(self, _, id):
        self.object.put(id)
        self.object.doTick()

    def describe(self):
        term, fields = self.object.raftCurrentTerm, vars(self.object)
        state = [fields[name] for name in CHANGING]
        if self.object._isLeader():
            self.say(f"agree leader/{term} p{self.me}")
            self.say("timer heartbeat 50")
            state += [list(fields[name].values()) for name in BY_FOLLOWER]
        else:
            self.say("timer election 100")
        for index, entry in enumerate(entries(self.journal[1 : self.object.raftLastApplied]), 2):
            self.say(f"agree log/{index} {entry}")
        self.say(f"round {term}")
        self.say(f"state {state}")
        return self.stored()

    def stored(self):
        # Old versions keep no term and no vote.
        has_vote = hasattr(self.journal, "setCurrentTerm")
        vote = has_vote and (self.journal.getCurrentTerm(), self.journal.getVotedForNodeId())
        return self.journal[:], vote

    def restore(self, disk):
        log, vote = disk
        self.journal.clear()
        for entry in log:
            self.journal.add(*entry)
        if vote:
            self.journal.setCurrentTerm(*vote)

    def save(self):
        fields = vars(self.object)
        indices = [fields[name].copy() for name in BY_FOLLOWER]
        return self.stored(), [fields[name] for name in CHANGING], indices

    def load(self, saved):
        disk, values, indices = saved
        self.restore(disk)
        values = values + [it.copy() for it in indices]
        vars(self.object).update(zip(CHANGING + BY_FOLLOWER, values, strict=True))

    def label(self, message):
        fields = dict(message)
        if "entries" in fields:
            fields["entries"] = entries(fields["entries"])
        return " ".join([fields.pop("type"), *(f"{key}={it}" for key, it in fields.items())])


quorate_node.serve(Member)
