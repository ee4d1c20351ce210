"""Keeps a predicate from a wrong view of a served fakeredis.

Its keys expire only when a command meets them. Each key that the predicate reads and that can
expire is a question to `_expiries.py`, so the server needs no later clock.

The objects that are changed here belong to a process which only that predicate will read.
"""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

from ._expiries import Expiries

_OTHER_DATABASE = (
    "This reads the Redis database {own}, but there are keys in database {other}. Begin the "
    "predicate with server.select({other}), or with server.select({own}) if you mean that one."
)


def is_called_by_fakeredis() -> bool:
    """Returns true if code of fakeredis is running on this thread."""
    frames = (frame for frame, _ in traceback.walk_stack(None))
    return any(str(frame.f_globals.get("__name__")).startswith("fakeredis.") for frame in frames)


class RedisView:
    """What one evaluation of a predicate sees of each fakeredis."""

    def __init__(self, expiries: Expiries, refuse: Callable[[str], NoReturn]) -> None:
        self._expiries = expiries
        self._refuse = refuse

    def watch(self, things: list[Any]) -> None:
        """Takes control of the servers and the clients among the objects of a process."""
        fakeredis = sys.modules.get("fakeredis")
        if fakeredis is None:
            return

        # `isinstance` would ask a reading of the clock for its number.
        for thing in things:
            if issubclass(type(thing), fakeredis.FakeServer):
                for database in thing.dbs.values():
                    self._watch_expiry(database)
            elif issubclass(type(thing), fakeredis.FakeRedis):
                self._watch_selection(thing)
                self._watch_times_to_live(thing)

    def _watch_expiry(self, database: Any) -> None:
        """Lets the `Expiries` decide on each key whose time has not come by the latest event."""
        was_expired = database.expired
        names = {id(item): key for key, item in database._dict.items()}
        is_gone: dict[bytes, bool] = {}

        def expired(item: Any) -> bool:
            if item.expireat is None or id(item) not in names:
                return False
            if was_expired(item):
                return True

            key = names[id(item)]
            if key not in is_gone:
                what = f"the key {key.decode(errors='replace')!r}"
                is_gone[key] = self._expiries.has_expired(what)
            return is_gone[key]

        def remove_expired() -> None:
            # A lookup removes a key that has expired.
            for key in list(database._dict):
                database.get(key)

        database.expired, database.remove_expired = expired, remove_expired

    def _watch_times_to_live(self, client: Any) -> None:
        """Lets a key that is still there have either all of its time left, or none."""

        def time_left(reply: int, **_: Any) -> int:
            # A negative reply says that the key is missing, or that it never expires.
            is_over = reply > 0 and self._expiries.has_expired("a part of a key's time to live")
            return 0 if is_over else reply

        for command in "TTL", "PTTL":
            client.set_response_callback(command, time_left)

    def _watch_selection(self, client: Any) -> None:
        """Refuses a command before any SELECT, if another database than the client's has keys."""
        options = client.connection_pool.connection_kwargs
        own = int(options.get("db") or 0)
        databases = getattr(options.get("server"), "dbs", {})
        others = [index for index in sorted(databases) if index != own and databases[index]._dict]
        if not others:
            return

        def execute_command(*words: Any, **keywords: Any) -> Any:
            if str(words[0]).upper() != "SELECT":
                refuse()
            del client.execute_command, client.pipeline
            return client.execute_command(*words, **keywords)

        def refuse(*_: Any, **__: Any) -> NoReturn:
            self._refuse(_OTHER_DATABASE.format(own=own, other=others[0]))

        client.execute_command, client.pipeline = execute_command, refuse
