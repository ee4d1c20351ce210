"""Ends a handler that does not return, by the CPU time that it has used.

The watchdog of the engines counts real time, so on a busy machine it may end a handler that is only
slow. The grader uses this one in its place.
"""

from __future__ import annotations

import os

from quorate import _core
from quorate._check.supervision import refuse_endless
from quorate._errors import UnfinishedError


class CpuWatchdog:
    """Watches the calls of one check. `supervise` calls it several times a second."""

    def __init__(self, call_seconds: float) -> None:
        self._call_seconds = call_seconds
        #: The call that was running at the last look, and the CPU time when it was first seen.
        self._call: int | None = None
        self._since = 0.0
        self.has_ended_a_call = False

    def __call__(self, engine: _core.Engine) -> None:
        """Raises `UnfinishedError` if a call has used up its time."""
        call = engine.running_call()
        times = os.times()
        now = times.user + times.system
        if call is None or call != self._call:
            self._call, self._since = call, now
            return
        if now - self._since < self._call_seconds:
            return

        self.has_ended_a_call = True
        engine.stop()
        why = f"a handler does not return within {self._call_seconds:g} s of CPU time"
        refuse_endless(why)
        raise UnfinishedError(why)
