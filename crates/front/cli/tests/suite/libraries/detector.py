"""A failure detector with heartbeats, and one flaw that the first argument names.

none      it is right, and gives a node up after 3 periods of silence
slow      it is right, and waits for 100 periods
blind     it never gives a node up
leader    the same, and it names only the lowest node that it takes for alive
shuns     it takes p2 for dead, and so does p2 itself
numbered  it is right, but says how many are alive
late      it never gives a node up, and states its view only from its first period on
wrapped   it names its leader as `Some(0)`
leaderless it is right about who is alive, and never names a leader
evicts    it never hears a node again that it has given up, and lists the others as its members
"""

import sys

import quorate_node

FLAW = sys.argv[1]
PERIODS = 100 if FLAW == "slow" else 3


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS, EXACT_DURATIONS = f"detector ({FLAW})", "lossy", True, (), True

    def __init__(self, me, n, disk):
        self.me, self.n, self.silence = me, n, dict.fromkeys(range(n), 0)
        self.has_view = FLAW != "late"

    def timer(self, name):
        self.has_view = True
        for other in set(range(self.n)) - {self.me}:
            self.send(other, "beat")
            if FLAW not in ("blind", "leader", "late"):
                self.silence[other] = min(self.silence[other] + 1, PERIODS)

    def receive(self, sender, message):
        if FLAW != "evicts" or self.silence[sender] < PERIODS:
            self.silence[sender] = 0

    def describe(self):
        alive = sorted(node for node, periods in self.silence.items() if periods < PERIODS)
        names = [f"p{node}" for node in alive if (FLAW, node) != ("shuns", 2)]
        self.say("timer beat 100")
        if FLAW == "evicts":
            self.say(f"members {' '.join(map(str, alive))}")
        if FLAW == "leaderless":
            self.say("now leader -")
        if FLAW == "wrapped":
            self.say(f"now leader Some({alive[0]})")
        elif FLAW == "leader":
            self.say(f"now leader {names[0]}")
        elif FLAW == "numbered":
            self.say(f"now alive {len(names)} nodes")
        elif self.has_view:
            self.say(f"now alive {' '.join(names) or '-'}")


quorate_node.serve(Member)
