"""Keeps a transaction that a handler or a caller has left open from counting as committed.

A SQLite database in memory has one connection, so all callers of its service share one transaction.
Each would see the writes of the others before they are committed, and nothing would roll back those
of a caller that has crashed. So a design is refused once two callers meet in a transaction, and a
predicate sees only what is committed.
"""

from __future__ import annotations

import contextlib
import re
import sys
from typing import Any

from quorate._analysis.inspection import Inspection
from quorate._api.remote_calls import Request
from quorate._source.bytecode import instructions, loads_constant

#: The statements that commit a transaction.
_COMMIT = re.compile(r"\s*(commit|end|release)\b", re.IGNORECASE)

# A call is atomic. So it is no remedy to move the statements of a transaction into one method,
# unless the real database makes that transaction serializable.
_SHARED = (
    "{call} comes while another caller, or one that has crashed, has left a transaction open. A "
    "served database is one connection, so it can neither keep the two apart nor roll one back. "
    "A transaction of several calls cannot be checked on SQLite. Write a q.Service with the locks "
    "and the uncommitted rows of your real database."
)

_NEVER_COMMITTED = (
    "{call} leaves a transaction open, and no code commits it, so its writes would be lost. Only "
    "if your real connection commits each statement at once, connect with isolation_level=None."
)


class Transactions:
    """The connections to SQLite of one process, and the caller that may have a transaction open."""

    def __init__(self, inspection: Inspection) -> None:
        self._inspection = inspection
        self.connections: list[Any] = []
        #: The latest caller with the number of its boot, since a restart ends a real connection.
        self._caller: tuple[int, int | None] | None = None

    def _open(self) -> list[Any]:
        """Returns the connections that are within a transaction."""
        found = []
        for connection in self.connections:
            # A connection that is closed raises this error, and has rolled its transaction back.
            with contextlib.suppress(sys.modules["sqlite3"].ProgrammingError):
                if connection.in_transaction:
                    found.append(connection)
        return found

    def commit_first_rows(self) -> None:
        """Commits what a service has written as it boots, which stands for the existing data."""
        for connection in self._open():
            connection.commit()

    def fault_before(self, caller: int, request: Request) -> str | None:
        """Notes that a call begins. Returns a refusal if it would join another's transaction."""
        earlier = self._caller
        self._caller = (caller, request.number[0] if request.number else None)
        if earlier != self._caller and self._open():
            return _SHARED.format(call=_shown(request))
        return None

    def fault_after(self, request: Request) -> str | None:
        """Returns a refusal if a call has left a transaction open of which the code knows nothing.

        Python begins one at each write. Predicates would never see those writes, and would hold.
        """
        if self._is_never_committed():
            return _NEVER_COMMITTED.format(call=_shown(request))
        return None

    def _is_never_committed(self) -> bool:
        """Returns true if Python has begun a transaction by itself, and no code can end it."""
        is_unasked = any(connection.isolation_level is not None for connection in self._open())
        return is_unasked and not _may_commit(self._inspection)

    def hide_uncommitted(self) -> str | None:
        """Rolls back what any code has left open, in a process that only a predicate will read.

        Returns a refusal if no code could commit it, for the reason that `fault_after` gives.
        """
        if self._is_never_committed():
            return _NEVER_COMMITTED.format(call="A handler")
        for connection in self._open():
            connection.rollback()
        return None


def _may_commit(inspection: Inspection) -> bool:
    """Returns true if the user's code names the method `commit`, or has such a statement."""
    if "commit" in inspection.attributes:
        return True
    for function in inspection.functions:
        for instruction, _ in instructions(function.__code__):
            is_text = loads_constant(instruction) and type(instruction.argval) is str
            if is_text and _COMMIT.match(instruction.argval):
                return True
    return False


def _shown(request: Request) -> str:
    """Returns a call for a message, with its statement if it has one."""
    has_statement = request.arguments and type(request.arguments[0]) is str
    return f"The call {request.method}({repr(request.arguments[0]) if has_statement else '...'})"
