"""An adapter for the leader election of the Kubernetes client, with the usual 15 s, 10 s and 2 s.

p0 is the API server, which keeps one record and refuses an update of an old version. At any other
node, the call `run` starts a candidate. It holds the lock from `onstarted_leading` until
`onstopped_leading`. As with the library's `ConfigMapLock`, a request has no timeout.

The library blocks, so each candidate runs in a greenlet, which waits for the node's next event.
"""

import time
import types

import greenlet
import kubernetes
import quorate_node
from kubernetes.leaderelection import electionconfig, leaderelection, leaderelectionrecord

NOT_FOUND = types.SimpleNamespace(body='{"code": 404}', reason="Not Found")


def wait(due=None):
    """Suspends the candidate until an answer comes, or until a time."""
    return greenlet.getcurrent().parent.switch(due)


class Thread:
    """The library starts a thread only for `onstarted_leading`, which returns at once here."""

    def __init__(self, target, args, daemon):
        self.start = lambda: target(*args)


leaderelection.threading = types.SimpleNamespace(Thread=Thread, Event=leaderelection.threading.Event)
time.sleep = lambda seconds: wait(time.time() + seconds)


class Lock:
    """What the library asks of a resource lock."""

    name, namespace = "leader", "default"

    def __init__(self, node):
        self.node, self.identity, self.version = node, f"p{node.me}", 0

    def get(self, name, namespace):
        self.node.send(0, ("get",))
        self.version, fields = wait()
        if fields is None:
            return False, NOT_FOUND
        return True, leaderelectionrecord.LeaderElectionRecord(*fields)

    def update(self, name, namespace, election_record):
        self.node.send(0, ("put", self.version, tuple(vars(election_record).values())))
        return wait()[0]

    create = update


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = f"kubernetes {kubernetes.__version__}", "reliable fifo", ("run",)
    RESTARTS, CLOCK = False, True

    def __init__(self, me, n, disk):
        self.me, self.candidate, self.due, self.leads = me, None, None, False
        self.version, self.record = 0, None

    def call(self, name, id):
        # A greenlet is true while it runs.
        if self.me == 0 or self.candidate:
            return
        start, stop = (lambda leads=leads: setattr(self, "leads", leads) for leads in (True, False))
        config = electionconfig.Config(Lock(self), 15, 10, 2, start, stop)
        self.candidate = greenlet.greenlet(leaderelection.LeaderElection(config).run)
        self.due = self.candidate.switch()

    def receive(self, sender, message):
        kind, *parts = message
        if kind == "get":
            self.send(sender, ("answer", self.version, self.record))
        elif kind == "put":
            is_current = parts[0] == self.version
            if is_current:
                self.version, self.record = self.version + 1, parts[1]
            self.send(sender, ("answer", is_current))
        else:
            self.due = self.candidate.switch(parts)

    def timer(self, name):
        self.due = self.candidate.switch()

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        if self.due is not None:
            self.timer_at("sleep", self.due)
        if self.leads:
            self.holds("leader")


quorate_node.serve(Member)
