"""Keeps a SQLite database in memory, and gives it the clock and the chance of a replay.

SQLite is written in C, so it reads the real clock and opens files without Python noticing.
"""

from __future__ import annotations

import contextlib
import functools
import os
import random
import time
from collections.abc import Callable
from typing import Any

#: The functions that read the clock if a time is "now", each with the position of its first time.
_DATE_FUNCTIONS = {
    "date": 0,
    "time": 0,
    "datetime": 0,
    "julianday": 0,
    "unixepoch": 0,
    "timediff": 0,
    "strftime": 1,
}

#: `SQLITE_OK` and `SQLITE_ATTACH`, from the interface of SQLite's authorizer.
_OK = 0
_ATTACH = 24

_KEYWORDS = {"current_date": "date", "current_time": "time", "current_timestamp": "datetime"}


def confine(connection: Any, connect: Any, refuse_file: Callable[[], Any]) -> None:
    """Lets a connection use `time.time` and `os.urandom`, and attach no file.

    `connect` is the real `sqlite3.connect`.
    """

    def date_function(name: str, *arguments: object) -> Any:
        # Without a time, or with only the modifier "subsec" in its place, the time is now.
        position = _DATE_FUNCTIONS[name]
        if len(arguments) == position or str(arguments[position]).lower().startswith("subsec"):
            arguments = (*arguments[:position], "now", *arguments[position:])
        values = [_now() if str(value).lower() == "now" else value for value in arguments]
        # This connection has lost SQLite's own function, so another one computes the result.
        with contextlib.closing(connect(":memory:")) as other:
            marks = ", ".join("?" * len(values))
            return other.execute(f"select {name}({marks})", values).fetchone()[0]

    # SQLite's own functions also count as deterministic, so that an index can use them.
    for name in _DATE_FUNCTIONS:
        function = functools.partial(date_function, name)
        connection.create_function(name, -1, function, deterministic=True)
    for keyword, name in _KEYWORDS.items():
        connection.create_function(keyword, 0, functools.partial(date_function, name))
    connection.create_function("random", 0, _random_integer)
    connection.create_function("randomblob", 1, lambda count: os.urandom(max(count, 1)))

    def authorize(action: int, file: str | None, *_: object) -> int:
        if action == _ATTACH and not is_in_memory(file):
            refuse_file()
        return _OK

    connection.set_authorizer(authorize)


def is_in_memory(file: object) -> bool:
    """Returns true if the name of a database is that of no lasting file."""
    return file == "" or ":memory:" in str(file) or "mode=memory" in str(file)


def _now() -> str:
    seconds, milliseconds = divmod(int(time.time() * 1000), 1000)
    return f"{time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime(seconds))}.{milliseconds:03}"


def _random_integer() -> int:
    # A wider range would count as that of an id, and `order by random()` would have one order.
    return random.randrange(-(2**60), 2**60)
