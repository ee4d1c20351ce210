"""The server p0 grants a lease of 30 s, which the other nodes take and renew without any call.

A client asks 10 s after its last answer or timeout, and counts its lease from its request. That is
right. The arguments name what differs:

from-answer  a client counts its lease from the answer
deadline=S   a client holds until a timer fires S seconds after it has begun to renew, as client-go
             does. It waits at most 8 s for an answer, so this is right up to 12 s.
blind=N      a client holds until N requests in a row have had no answer
ticks        a client counts from the answer, in ticks of its ticker, and names no end of its hold
forgets      the server forgets the lease in a crash
hasty        after a crash, the server waits only for half a lease
unmarks      the server clears the mark of a lease on its disk in its boot, before it has waited
favours=N    the server keeps only half a lease for a client that has renewed N times in a row
wedges       the server never lets a lease expire
lingers=S    the server lets a lease expire only after S seconds, which is right
exits        a client that has lost its lease stops on purpose
quits        such a client stays up, and never asks again
dies         the same, although a supervisor would restart it if it stopped
pid-file     a client that has ever led stops in each later boot
alone        only p1 ever asks
ticker=MS    each node also has a ticker that does nothing
"""

import sys
import time

import quorate_node

ARGUMENTS = [word.partition("=") for word in sys.argv[1:]]
FLAGS = {name: float(value or 1) for name, _, value in ARGUMENTS}
LEASE, PAUSE = 30, 10
TIMEOUT = 8 if "deadline" in FLAGS else LEASE


class Member(quorate_node.Node):
    NAME, LINKS, CALLS = "election", "lossy no-duplicates", ()
    RESTARTS, CLOCK = "quits" not in FLAGS, True

    def __init__(self, me, n, disk):
        self.me, self.timers = me, {}
        self.owner, self.expiry = None, 0
        self.asked, self.until, self.leads, self.failures, self.ticks_left = None, 0, False, 0, 0
        self.is_marked, self.renewals = "unmarks" not in FLAGS, 0
        self.has_led = disk == "led"
        if self.has_led:
            self.stop()
        if disk and "forgets" not in FLAGS:
            self.owner, self.expiry = me, time.time() + (LEASE / 2 if "hasty" in FLAGS else LEASE)
        if "ticker" in FLAGS:
            self.timer("tick")
        if me == 1 or (me and "alone" not in FLAGS):
            self.timer("ask")

    def timer(self, name):
        now = time.time()
        self.timers.pop(name, None)
        if name == "tick":
            self.timers["tick"] = now + FLAGS["ticker"] / 1000
            self.ticks_left -= 1
        elif name == "ask":
            self.asked, self.timers["timeout"] = now, now + TIMEOUT
            self.send(0, ("take", now))
            if self.leads and "deadline" in FLAGS:
                self.timers.setdefault("deadline", now + FLAGS["deadline"])
        elif name == "timeout":
            self.asked, self.timers["ask"] = None, now + PAUSE
            self.failures += 1
            if self.failures >= FLAGS.get("blind", 0) and "deadline" not in FLAGS:
                self.lose()
        else:
            self.lose()

    def lose(self):
        if self.leads and "exits" in FLAGS:
            self.stop()
        if self.leads and FLAGS.keys() & {"quits", "dies"}:
            self.asked, self.timers = None, {}
        self.leads = False

    def receive(self, sender, message):
        kind, asked = message
        now = time.time()
        if kind == "take":
            has_expired = now >= self.expiry and (self.owner == self.me or "wedges" not in FLAGS)
            is_granted = self.owner in (None, sender) or has_expired
            if is_granted:
                self.renewals = self.renewals + 1 if self.owner == sender else 0
                self.owner, self.expiry = sender, now + FLAGS.get("lingers", LEASE)
                self.is_marked = True
                if "favours" in FLAGS and self.renewals >= FLAGS["favours"]:
                    self.expiry = now + LEASE / 2
            self.send(sender, ("grant" if is_granted else "refusal", asked))
        elif asked == self.asked:
            del self.timers["timeout"]
            self.asked, self.timers["ask"] = None, now + PAUSE
            if kind == "refusal":
                return self.lose()
            self.timers.pop("deadline", None)
            self.leads, self.failures = True, 0
            self.has_led = "pid-file" in FLAGS
            self.until = (now if "from-answer" in FLAGS else asked) + LEASE
            self.ticks_left = 0.9 * LEASE * 1000 / FLAGS.get("ticker", 1)

    def label(self, message):
        return " ".join(map(str, message))

    def describe(self):
        for name, due in self.timers.items():
            self.timer_at(name, due)
        if "ticks" in FLAGS:
            if self.leads and self.ticks_left > 0:
                self.holds("job")
        elif self.leads:
            self.holds("job", None if FLAGS.keys() & {"blind", "deadline"} else self.until)
        if not self.is_marked:
            return None
        return "led" if self.has_led else "booted"


quorate_node.serve(Member)
