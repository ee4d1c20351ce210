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

import importlib
from typing import TYPE_CHECKING

from quorate import services
from quorate._api.ballots import Ballot
from quorate._api.classes import Inbox, Protocol, Rounds, Service, durable
from quorate._api.counts import Count, Votes
from quorate._api.instants import Clocks, Instant
from quorate._api.logs import Entries, Indices, Log
from quorate._api.roles import action, parameter, role
from quorate._api.threshold import ThresholdRounds
from quorate._api.values import ABORT, ATTACK, COMMIT, RETREAT, Message, Process, Signed, Value
from quorate._api.waits import gather, quorum, sleep, spawn, timeout, until
from quorate._check.options import (
    CheckOptions,
    EventOptions,
    JudgeOptions,
    ModelOptions,
    OutputOptions,
    RunOptions,
    SweepOptions,
)
from quorate._check.questions import check, judge, replay, run, sweep
from quorate._check.verdict import Verdict
from quorate._errors import (
    Error,
    FileError,
    InternalError,
    ProtocolError,
    QuestionError,
    UnfinishedError,
)

if TYPE_CHECKING:
    from quorate._grading.functions import grade, homework_tests
    from quorate._grading.grades import Grade, TestResult
else:

    def __getattr__(name: str) -> object:
        """Imports the grader on first use, because that takes a twentieth of a small check."""
        if name in ("grade", "homework_tests"):
            return getattr(importlib.import_module("quorate._grading.functions"), name)
        if name in ("Grade", "TestResult"):
            return getattr(importlib.import_module("quorate._grading.grades"), name)
        raise AttributeError(f"module 'quorate' has no attribute {name!r}")

    def __dir__() -> list[str]:
        return __all__


__all__ = [
    "ABORT",
    "ATTACK",
    "COMMIT",
    "RETREAT",
    "Ballot",
    "CheckOptions",
    "Clocks",
    "Count",
    "Entries",
    "Error",
    "EventOptions",
    "FileError",
    "Grade",
    "Inbox",
    "Indices",
    "Instant",
    "InternalError",
    "JudgeOptions",
    "Log",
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
