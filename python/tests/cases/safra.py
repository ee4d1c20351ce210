"""Safra's termination detection (EWD 998). At a timeout a process sends work once, or becomes passive."""

import quorate as q


class Right(q.Protocol):
    problem, faults = None, "none"
    blackens, counts = True, True

    def start(self):
        self.active, self.black, self.balance, self.may_send = True, False, 0, True
        self.token, self.announced = (True, 0) if self.me == 0 else None, False
        self.set_timer("work", ms=5)

    def on_timer(self, name):
        to = self.choose([None, *self.others]) if self.may_send else None
        if to is not None:
            self.balance, self.may_send = self.balance + 1, False
            self.send(to, ("work",))
            return self.set_timer("work", ms=5)
        self.active = False
        self.pass_token()

    def on_message(self, sender, message):
        if message[0] == "work":
            self.active, self.balance, self.black = True, self.balance - 1, self.blackens
            self.set_timer("work", ms=5)
        else:
            self.token = message[1:]
            self.pass_token()

    def pass_token(self):
        if self.token is None or self.active:
            return
        black, total = self.token[0] or self.black, self.token[1] + self.balance
        self.token, self.black = None, False
        if self.me != 0:
            self.send(self.me - 1, ("token", black, total))
        elif not black and (total == 0 or not self.counts):
            self.announced = True
        else:
            self.send(self.n - 1, ("token", False, 0))

    @staticmethod
    def invariant_quiet(processes, messages):
        if processes[0].announced:
            assert not any(p.active for p in processes) and not messages


class NeverBlack(Right):
    blackens = False


class NoCounters(Right):
    counts = False
