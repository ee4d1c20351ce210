"""Lets `logging` run during a check, and keeps its output from going anywhere.

A call of a logger can raise an exception, and it runs filters and `__str__`, so it is a part of
what code does. But each step is repeated many times, so the log would tell the story of no run.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterator
from typing import Any

from quorate._source.places import is_library

#: Returns the context in which what code reads of the clock has no effect on a search.
Unobserved = Callable[[], contextlib.AbstractContextManager[None]]


class Discarded(BaseException):
    """Ends a handler that is about to send a record to the outside, as if it had sent it."""


def methods(unobserved: Unobserved) -> Iterator[tuple[Any, str, Any]]:
    """Yields each class of `logging` whose method is replaced, with its name and its new value."""
    real_init = logging.LogRecord.__init__

    def init(record: logging.LogRecord, *arguments: Any, **keywords: Any) -> None:
        # The time of a record is only printed, so a search need not try values for it.
        with unobserved():
            real_init(record, *arguments, **keywords)

    def discard(handler: logging.Handler, record: logging.LogRecord) -> None:
        # A real handler also goes on after a record that it cannot format.
        with unobserved(), contextlib.suppress(Exception, Discarded):
            handler.format(record)

    def handle(handler: logging.Handler, record: logging.LogRecord) -> Any:
        # Since Python 3.12, a filter may return another record.
        accepted: Any = handler.filter(record)
        if not accepted:
            return accepted
        record = accepted if isinstance(accepted, logging.LogRecord) else record

        # The handlers of packages only send records. One of the user's may also raise an exception.
        code = getattr(handler.emit, "__code__", None)
        if code is None or is_library(code.co_filename):
            discard(handler, record)
        else:
            with unobserved(), contextlib.suppress(Discarded):
                handler.emit(record)
        return accepted

    yield logging.LogRecord, "__init__", init
    yield logging.Handler, "handle", handle
    # A handler of the user's may pass its record on to these.
    yield logging.StreamHandler, "emit", discard
    yield logging.FileHandler, "emit", discard
