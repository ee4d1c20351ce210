"""Connects a client of redis-py to a Redis in the check. It needs `pip install redis fakeredis`.

Only the client's socket is replaced. So its options, pipelines, `WATCH`, timeouts and retries are
those of redis-py.
"""

from __future__ import annotations

import asyncio
import dataclasses
import io
import uuid
from collections.abc import Iterable, Iterator
from typing import Any

import fakeredis
import redis.asyncio

from quorate._api.waits import running
from quorate._errors import ProtocolError
from quorate._execution.stacks import running_place
from quorate._virtual.worlds import unobserved

__all__ = ["Server", "connect"]

#: A command with its arguments. Each is decoded as Latin-1, so that a diagram shows it as text.
_Command = tuple[str, ...]

#: After these commands, a server sends without being asked.
_SUBSCRIPTIONS = ("SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR")


@dataclasses.dataclass
class _Session:
    """The server's end of a connection."""

    connection: Any
    #: The number of its latest request, and the reply to that.
    number: int = 0
    reply: bytes = b""


class Server(fakeredis.FakeRedis):
    """A Redis for `q.role`, which keeps the state of each connection of a client.

    It is a `fakeredis.FakeRedis`, so a predicate reads it as in `server.get("lock")`. If a client
    uses another database than 0, the predicate begins with `server.select(db)`. A predicate is
    refused if its result depends on whether a key has expired since the latest command.
    """

    def __init__(self) -> None:
        self._sessions: dict[str, _Session] = {}

        # fakeredis notes when a server and each connection have begun. Only its statistics show
        # that, so a search need not try values. The first command opens the predicates' connection.
        with unobserved():
            self._data = fakeredis.FakeServer()
            super().__init__(server=self._data)
            self.ping()

    def run(self, session: tuple[str, int, int], number: int, *commands: _Command) -> bytes | None:
        """Runs the commands of a request, and returns their replies. Only `connect` needs it.

        `session` is the id of a connection, its database and its version of the protocol. The
        result is `None` if the server has lost that connection by a restart.
        """
        name, db, protocol = session
        if name not in self._sessions:
            if number > 1:
                return None
            with unobserved():
                connection = fakeredis.FakeRedisConnection(
                    server=self._data, db=db, protocol=protocol, socket_timeout=None
                )
                connection.connect()
            self._sessions[name] = _Session(connection)

        # The links of a model may repeat a request, but TCP never gives it to the server twice.
        state = self._sessions[name]
        if number > state.number:
            assert number == state.number + 1, "a client waits for each reply"
            replies = [_reply(state.connection, command) for command in commands]
            state.number = number
            state.reply = b"".join(_encoded(reply, protocol) for reply in replies)
        return state.reply


def _reply(connection: Any, command: _Command) -> Any:
    """Gives a command to a connection of fakeredis, and returns its result or its error."""
    connection.send_command(*(word.encode("latin-1") for word in command))
    try:
        return connection.read_response(disable_decoding=True)
    except redis.RedisError as error:
        return error


def _encoded(reply: Any, protocol: int) -> bytes:
    """Returns a reply in the protocol of Redis, RESP."""
    match reply:
        case None:
            return b"_\r\n" if protocol == 3 else b"$-1\r\n"
        case Exception():
            return f"-{_text_of_error(reply)}\r\n".encode()
        case int():
            return b":%d\r\n" % reply
        case float() if protocol == 3:
            return f",{reply!r}\r\n".encode()
        case dict():
            parts = [_encoded(part, protocol) for item in reply.items() for part in item]
            return b"%%%d\r\n" % len(reply) + b"".join(parts)
        case list():
            return b"*%d\r\n" % len(reply) + b"".join(_encoded(part, protocol) for part in reply)
    text = reply if isinstance(reply, bytes) else str(reply).encode()
    return b"$%d\r\n%s\r\n" % (len(text), text)


def _text_of_error(error: Exception) -> str:
    """Returns the text from which redis-py makes an exception. That has lost a known code."""
    for code, cls in redis.connection.DefaultParser.EXCEPTION_CLASSES.items():
        if type(error) is cls:
            return f"{code} {error}"
    return f"ERR {error}"


def _decoded(data: bytes) -> Iterator[_Command]:
    """Yields the commands that a client has written. Each is an array of strings in RESP."""
    stream = io.BytesIO(data)
    while header := stream.readline():
        words = []
        for _ in range(int(header[1:])):
            length = int(stream.readline()[1:])
            words.append(stream.read(length).decode("latin-1"))
            stream.readline()
        yield tuple(words)


class _Socket:
    """The client's end of a connection, in the place of an `asyncio.StreamWriter`."""

    def __init__(self, server: Any, db: int, protocol: int) -> None:
        self.transport = self
        self.reader = asyncio.StreamReader()
        self._server = server
        self._session = (uuid.uuid4().hex[:8], db, protocol)
        self._request_count = 0
        self._unsent: list[_Command] = []
        self._sender: asyncio.Task[None] | None = None
        self._is_closed = False

    def writelines(self, parts: Iterable[bytes]) -> None:
        self._unsent += _decoded(b"".join(parts))
        if self._sender is None:
            self._sender = asyncio.create_task(self._send())

    async def _send(self) -> None:
        """Sends one request at a time, since calls may overtake each other and bytes may not.

        As on a real socket, what has been written is still sent after a timeout of the client.
        """
        try:
            while self._unsent:
                commands = self._take_request()
                self._request_count += 1
                replies = await self._server.run(self._session, self._request_count, *commands)
                if replies is None:
                    raise ConnectionResetError("the server has restarted")
                self.reader.feed_data(replies)
        except ConnectionError as error:
            self._is_closed = True
            self.reader.set_exception(error)
        self._sender = None

    def _take_request(self) -> list[_Command]:
        """Removes the next command, since Redis may serve others within a pipeline.

        The commands of a transaction have no effect before its EXEC, so they go together.
        """
        names = [command[0].upper() for command in self._unsent]
        count = names.index("EXEC") + 1 if names[0] == "MULTI" and "EXEC" in names else 1
        commands, self._unsent = self._unsent[:count], self._unsent[count:]
        return commands

    def close(self) -> None:
        self._is_closed = True

    def is_closing(self) -> bool:
        return self._is_closed

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return default

    async def drain(self) -> None:
        """Returns at once, because the buffer has no limit."""

    async def wait_closed(self) -> None:
        """Returns at once, because a socket does not wait for its peer either."""


def _refuse(message: str) -> None:
    tasks = running.get()
    assert tasks is not None, "only a handler uses a connection"
    tasks.refuse(message, running_place(), ProtocolError)


def connect(client: redis.asyncio.Redis, server: Any) -> redis.asyncio.Redis:
    """Lets a client talk to `server`, which is a `q.role` of `Server`. Returns the client.

    Call it in a handler, before the first command, as in
    `client = connect(redis.asyncio.Redis(decode_responses=True), self.server)`.
    """
    if not isinstance(client, redis.asyncio.Redis):
        cls = type(client)
        _refuse(f"connect needs a redis.asyncio.Redis, and not a {cls.__module__}.{cls.__name__}.")
    if not hasattr(server, "run"):
        _refuse("connect needs a role of quorate.redis.Server, as in server = q.role(Server).")

    pool = client.connection_pool
    base: Any = pool.connection_class

    class Connection(base):  # type: ignore[misc]
        async def _connect(self) -> None:
            self._writer = _Socket(server, int(self.db), int(self.protocol))
            self._reader = self._writer.reader

        async def on_connect_check_health(self, check_health: bool = True) -> None:
            # The greeting would multiply the runs. Each request has all that it would settle.
            self._parser.on_connect(self)

        on_connect = on_connect_check_health

        def pack_command(self, *arguments: Any) -> Any:
            if str(arguments[0]).upper() in _SUBSCRIPTIONS:
                _refuse("A served Redis only answers requests. Write a q.Service that publishes.")
            return super().pack_command(*arguments)

    pool.connection_class = Connection
    return client
