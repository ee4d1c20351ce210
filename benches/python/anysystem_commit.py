"""Two-phase commit for AnySystem, as in compare.py."""

from anysystem import Message, Process


class Commit(Process):
    def __init__(self, me, n):
        self.others = [str(p) for p in range(n) if str(p) != me]
        self.votes, self.committed = [], False

    def on_start(self, ctx):
        pass

    def on_timer(self, name, ctx):
        pass

    def on_local_message(self, message, ctx):
        for other in self.others:
            ctx.send(Message("prepare", {}), other)

    def on_message(self, message, sender, ctx):
        if message.type == "prepare":
            ctx.send(Message("yes", {}), sender)
        elif message.type == "commit":
            self.committed = True
        else:
            self.votes = sorted([*self.votes, sender])
            if len(self.votes) == len(self.others):
                self.committed = True
                for other in self.others:
                    ctx.send(Message("commit", {}), other)
