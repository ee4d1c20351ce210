"""Model checking of agreement protocols that are written as Python classes.

Subclass `Rounds` or `Protocol`, and ask `check` about it:

>>> import quorate as q
>>> class FloodSet(q.Rounds):
...     def rounds(self): return self.f + 1
...     def start(self, value): self.seen = {value}
...     def send(self, round): return self.seen
...     def receive(self, round, inbox):
...         self.seen = self.seen.union(*inbox.values())
...         if round == self.last: self.decide(min(self.seen))
>>> q.check(FloodSet, n=4, f=2).proved
True
>>> q.check(FloodSet, n=4, f=2, rounds=2).violated
['agreement']
"""

from . import services
from ._api import Inbox, Protocol, Rounds, Service, durable
from ._awaitables import gather, quorum, sleep, spawn, timeout, until
from ._ballots import Ballot
from ._counts import Count, Votes
from ._errors import Error, FileError, InternalError, ProtocolError, QuestionError, UnfinishedError
from ._grades import Grade, TestResult
from ._grading import grade, homework_tests
from ._instants import Clocks, Instant
from ._options import (
    CheckOptions,
    EventOptions,
    JudgeOptions,
    ModelOptions,
    OutputOptions,
    RunOptions,
    SweepOptions,
)
from ._questions import check, judge, replay, run, sweep
from ._roles import action, parameter, role
from ._threshold import ThresholdRounds
from ._values import ABORT, ATTACK, COMMIT, RETREAT, Message, Process, Signed, Value
from ._verdict import Verdict

__all__ = [
    "ABORT",
    "ATTACK",
    "COMMIT",
    "RETREAT",
    "Ballot",
    "CheckOptions",
    "Clocks",
    "Count",
    "Error",
    "EventOptions",
    "FileError",
    "Grade",
    "Inbox",
    "Instant",
    "InternalError",
    "JudgeOptions",
    "Message",
    "ModelOptions",
    "OutputOptions",
    "Process",
    "Protocol",
    "ProtocolError",
    "QuestionError",
    "Rounds",
    "RunOptions",
    "Service",
    "Signed",
    "SweepOptions",
    "TestResult",
    "ThresholdRounds",
    "UnfinishedError",
    "Value",
    "Verdict",
    "Votes",
    "action",
    "check",
    "durable",
    "gather",
    "grade",
    "homework_tests",
    "judge",
    "parameter",
    "quorum",
    "replay",
    "role",
    "run",
    "services",
    "sleep",
    "spawn",
    "sweep",
    "timeout",
    "until",
]
