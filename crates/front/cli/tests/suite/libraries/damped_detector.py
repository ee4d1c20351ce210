"""A failure detector that beats every 200 ms, and gives a node up after a second of silence.

It takes that node for alive again only after as many seconds as the first argument says. With 0, it
never gives a node up. The further arguments name what differs:

clock    its adapter declares a clock
retires  p2 stops on purpose at its first timeout
"""

import sys

import quorate_node

BEATS_PER_SECOND = 5
DAMPING = float(sys.argv[1]) * BEATS_PER_SECOND


class Member(quorate_node.Node):
    NAME, LINKS, RESTARTS, CALLS = "damped detector", "lossy no-duplicates", True, ()
    EXACT_DURATIONS, CLOCK = True, "clock" in sys.argv

    def __init__(self, me, n, disk):
        self.me = me
        self.silence = {other: 0 for other in range(n) if other != me}
        self.banned = dict.fromkeys(self.silence, 0)

    def timer(self, name):
        if self.me == 2 and "retires" in sys.argv:
            self.stop()
        for other in self.silence:
            self.send(other, "beat")
            self.silence[other] += 1
            is_silent = self.silence[other] > BEATS_PER_SECOND
            self.banned[other] = DAMPING if is_silent else max(0, self.banned[other] - 1)

    def receive(self, sender, message):
        self.silence[sender] = 0

    def describe(self):
        alive = sorted([self.me, *(other for other, left in self.banned.items() if left == 0)])
        self.say(f"timer beat {1000 // BEATS_PER_SECOND}")
        self.say(f"now alive {' '.join(f'p{node}' for node in alive)}")


quorate_node.serve(Member)
