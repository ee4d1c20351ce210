"""Keeps a predicate from a wrong view of a served fakeredis.

Its keys expire only when a command meets them. Each key that the predicate reads and that can
expire is a question to `expiries.py`, so the server needs no later clock.

The objects that are changed here belong to a process which only that predicate will read.
"""

from __future__ import annotations

import functools
import math
import sys
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

from quorate._execution.replay.clock_and_chance import TICKS
from quorate._execution.replay.expiries import NEEDS_NUMBER, Expiries, LaterClock

_OTHER_DATABASE = (
    "This reads the Redis database {own}, but there are keys in database {other}. Begin the "
    "predicate with server.select({other}), or with server.select({own}) if you mean that one."
)


def _shown(key: bytes) -> str:
    return repr(key.decode(errors="replace"))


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
                self._watch_times(thing)

    def _watch_expiry(self, database: Any) -> None:
        """Lets the `Expiries` decide on each key whose time has not come by the latest event."""
        was_expired = database.expired
        names = {id(item): key for key, item in database._dict.items()}
        unread = set(names)
        is_gone: dict[bytes, bool] = {}

        def expired(item: Any) -> bool:
            if id(item) in unread:
                unread.remove(id(item))
                self._watch_fields(names[id(item)], item.value)
            if item.expireat is None or id(item) not in names:
                return False
            if was_expired(item):
                return True

            key = names[id(item)]
            if key not in is_gone:
                is_gone[key] = self._expiries.has_expired(f"the key {_shown(key)}")
            return is_gone[key]

        def remove_expired() -> None:
            # A lookup removes a key that has expired.
            for key in list(database._dict):
                database.get(key)

        database.expired, database.remove_expired = expired, remove_expired

    def _watch_fields(self, key: bytes, fields: Any) -> None:
        """Lets the `Expiries` decide on each field of a hash that has a time to live of its own."""
        for field in list(getattr(fields, "_expirations", ())):
            if self._expiries.has_expired(f"a field of the key {_shown(key)}"):
                del fields._expirations[field], fields._values[field]

    def _watch_times(self, client: Any) -> None:
        """Lets time pass for each reply that has a duration, and refuses those that have a time."""

        def passed_seconds(most_seconds: float = math.inf) -> Any:
            has_expired = functools.partial(self._expiries.has_expired, "some time to live")
            if not has_expired():
                return 0
            return LaterClock(has_expired, self._refuse, most_ticks=most_seconds * TICKS).passed()

        def time_left(per_second: int, reply: Any, **_: object) -> Any:
            if isinstance(reply, list):
                return [time_left(per_second, part) for part in reply]
            # A negative reply says that the key is missing, or that it never expires.
            return reply - passed_seconds(reply / per_second) * per_second if reply > 0 else reply

        def pending(reply: object, **options: object) -> Any:
            entries = parse_pending(reply, **options)
            if entries and isinstance(entries, list):
                passed = passed_seconds()
                for entry in entries:
                    entry["time_since_delivered"] += passed * 1000
            return entries

        def xpending_range(*arguments: Any, **keywords: Any) -> Any:
            # The server would compare that bound with its own clock.
            if keywords.get("idle"):
                self._refuse(NEEDS_NUMBER)
            return type(client).xpending_range(client, *arguments, **keywords)

        client.xpending_range = xpending_range
        parse_pending = client.response_callbacks["XPENDING"]
        client.set_response_callback("XPENDING", pending)
        client.set_response_callback("TIME", lambda *_, **__: self._refuse(NEEDS_NUMBER))
        for command, per_second in ("TTL", 1), ("HTTL", 1), ("PTTL", 1000), ("HPTTL", 1000):
            client.set_response_callback(command, functools.partial(time_left, per_second))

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

        def refuse(*_: object, **__: object) -> NoReturn:
            self._refuse(_OTHER_DATABASE.format(own=own, other=others[0]))

        client.execute_command, client.pipeline = execute_command, refuse
