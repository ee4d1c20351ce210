"""Keeps a predicate from a wrong view of a served fakeredis.

The clock of a server moves only at its events, and its keys expire only when a command meets them.
So between two events a key may be gone although the state still has it. A predicate is therefore
evaluated for each set of the keys that it reads and that can expire. All results must be the same.

The objects that are changed here belong to a process which only that predicate will read.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

#: The most evaluations of one predicate in one state. That is enough for six keys.
EVALUATIONS_MAX = 64

DEPENDS_ON_EXPIRY = (
    "{predicate} depends on whether the key {key} has expired, and a predicate is not evaluated "
    "while time passes. Let a handler read the key and keep the answer in an attribute, or let the "
    "predicate accept that the key is gone."
)

TOO_MANY_KEYS = (
    "{predicate} reads too many keys that can expire to try each set of them. Read at most six."
)

_OTHER_DATABASE = (
    "This reads the Redis database {own}, but there are keys in database {other}. Begin the "
    "predicate with server.select({other}), or with server.select({own}) if you mean that one."
)


class RedisView:
    """What one evaluation of a predicate sees of each fakeredis."""

    def __init__(self, expiries: Sequence[bool], refuse: Callable[[str], NoReturn]) -> None:
        """`expiries` says of the first keys that it reads whether each is gone. No other is."""
        self.expiries = list(expiries)
        self._refuse = refuse
        #: The keys that it has read and that can expire, in the order of `expiries`.
        self.keys: list[bytes] = []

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

    def _watch_expiry(self, database: Any) -> None:
        """Lets `expiries` decide on each key whose time has not come by the latest event."""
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
                if len(self.keys) == len(self.expiries):
                    self.expiries.append(False)
                is_gone[key] = self.expiries[len(self.keys)]
                self.keys.append(key)
            return is_gone[key]

        def remove_expired() -> None:
            # A lookup removes a key that has expired.
            for key in list(database._dict):
                database.get(key)

        database.expired, database.remove_expired = expired, remove_expired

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

    def next_expiries(self) -> list[bool] | None:
        """Returns the `expiries` of the next evaluation, depth first, or `None` after the last."""
        expiries = self.expiries[: len(self.keys)]
        while expiries and expiries[-1]:
            expiries.pop()
        return [*expiries[:-1], True] if expiries else None

    def last_expired(self) -> str:
        """Returns the last key that this evaluation has found gone, for a message."""
        gone = [key for key, is_gone in zip(self.keys, self.expiries, strict=False) if is_gone]
        return repr(gone[-1].decode(errors="replace"))
