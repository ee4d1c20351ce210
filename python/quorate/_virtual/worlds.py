"""Gives ordinary code a virtual clock and virtual chance, and keeps it away from the outside.

While a check has `installed` them, *stand-ins* take the place of functions such as `time.time` and
`os.urandom`, wherever a module, a class, a closure or a default argument refers to one. A stand-in
asks the *world* of its thread, which belongs to the process that is taking a step. On a thread
without a world, and while a module is being imported, it calls the real function.

Python's sockets, threads, subprocesses and writes to files are refused here before they take
effect. `_execution/isolation/outside.py` deals with the connections of extensions in C. Both guard
against accidents, and are no sandbox.
"""

from __future__ import annotations

import _thread
import asyncio
import atexit
import concurrent.futures
import contextlib
import copy
import ctypes
import datetime
import functools
import gc
import importlib
import math
import os
import random
import socket
import sys
import threading
import time
import types
import uuid
import warnings
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NoReturn

from quorate._source.places import is_library
from quorate._virtual import logs, sqlite
from quorate._virtual.timeline import Bound

#: What `time.time()` and `time.monotonic()` return at the first boot, in seconds.
WALL_START = 1_800_000_000
MONOTONIC_START = 1_000_000

#: A random integer with at most so many values is tried with each of them.
VALUES_TRIED_MAX = 16

#: Two random integers with at least so many values are never equal.
VALUES_UNIQUE = 2**31

#: A random integer with at least so many values is taken for an id, whose value does not matter.
VALUES_OF_ID = 2**62

#: What `random.random()` returns in a search. Some distributions take the logarithm of 0.
_FRACTIONS = (0.001, 0.999)

_USE_SERVICE = "Give the code a stand-in for what it talks to, with q.role."

#: The events of `sys.audit` that would reach the outside, each with what it does.
_OUTSIDE = {
    **dict.fromkeys(
        ["socket.connect", "socket.bind", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo"],
        "uses a real socket",
    ),
    **dict.fromkeys(["socket.gethostbyname", "socket.gethostbyaddr"], "uses a real socket"),
    **dict.fromkeys(
        ["_thread.start_new_thread", "_thread.start_joinable_thread"], "starts a thread"
    ),
    **dict.fromkeys(
        ["subprocess.Popen", "os.system", "os.fork", "os.forkpty", "os.exec", "os.posix_spawn"],
        "starts a subprocess",
    ),
    **dict.fromkeys(["os.kill", "os.killpg"], "sends a signal"),
    **dict.fromkeys(
        ["os.remove", "os.rename", "os.mkdir", "os.rmdir", "os.link", "os.symlink", "os.truncate"],
        "changes a real file",
    ),
    **dict.fromkeys(["os.chmod", "os.chown", "os.utime"], "changes a real file"),
    **dict.fromkeys(["os.putenv", "os.unsetenv", "os.chdir"], "changes what all processes share"),
    "builtins.input": "reads from the terminal",
}

_AUDITED = frozenset([*_OUTSIDE, "open", "sqlite3.connect"])

# No advice may hide a race, as a direct call in the place of a thread would.
_ADVICE = {
    "starts a thread": (
        "A check cannot order threads. If no other task uses the data of the function, call it "
        "directly, with await q.sleep() before and after it, so that other tasks run meanwhile."
    ),
    "changes a real file": f"Keep the data in a q.durable attribute. Or: {_USE_SERVICE}",
    "changes what all processes share": "Do that before the check.",
    "opens a database that all replays would share": (
        "Open one connection without cache=shared, in a function that you give to q.role, and let "
        "all its users call that role."
    ),
    "opens a database with the real clock": "Call sqlite3.connect.",
}

#: The functions in C that read the clock or chance, beside those that have a `_StandIn`.
_DATETIME_READERS = ("now", "utcnow")
_UNREPLACED_READERS = ("clock_gettime", "clock_gettime_ns", "getrandom")

#: The globals of the functions that run each import.
_IMPORTER = vars(sys.modules["_frozen_importlib"])

_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND


class World:
    """What the code of one process gets in place of the clock, of chance and of the outside."""

    def seconds(self, start: int) -> Any:
        """Reads a clock that has shown `start` at the first boot, as a float or a `Time`."""
        raise NotImplementedError

    def holds(self, bound: Bound) -> bool:
        """Decides a comparison of two `Time`s."""
        raise NotImplementedError

    def relate_readings(self) -> None:
        """Says that code gets a number for the time between two readings of one event."""

    def seconds_at(self, moment: int) -> float:
        """Returns the time of a moment, which is fixed from then on."""
        raise NotImplementedError

    def need_numbers(self) -> NoReturn:
        """Says that code needs a `float` in the place of a `Time`."""
        raise NotImplementedError

    def choose(self, options: Sequence[Any], others: Sequence[Any] = ()) -> Any:
        """Returns a random one of `options`, or in a random run perhaps one of the `others`."""
        raise NotImplementedError

    def unique_bytes(self, count: int) -> bytes:
        """Returns bytes that look random, and that no other call in this run returns."""
        raise NotImplementedError

    def process_id(self) -> int:
        """Returns the result of `os.getpid()`, by which libraries tell their instances apart."""
        raise NotImplementedError

    def seeded(self) -> dict[random.Random, random.Random]:
        """Returns this process's real generator for each one to which it has given a seed."""
        raise NotImplementedError

    def caches(self) -> dict[Any, Any]:
        """Returns this process's copy of each cached function that it has used."""
        raise NotImplementedError

    def note_database(self, connection: object) -> None:
        """Says that code has opened a SQLite database."""

    def forget_coroutine(self, coroutine: object) -> None:
        """Says that a coroutine is dropped without ever having been awaited."""

    def refuse(self, message: str) -> NoReturn:
        """Ends the check with an error that names the running line."""
        raise NotImplementedError


class _Thread(threading.local):
    world: World | None = None
    #: Whether the running code only writes a log or statistics, which nobody will read.
    is_unobserved = False


_here = _Thread()


@contextlib.contextmanager
def without_collector() -> Iterator[None]:
    """Keeps the garbage collector from running.

    It could run the finaliser of any object at any time. One that reads the clock or closes a
    socket would then count as a part of the step.
    """
    was_collecting = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_collecting:
            gc.enable()


@contextlib.contextmanager
def entered(world: World) -> Iterator[None]:
    """Gives this thread a world. Its caller must have paused the garbage collector."""
    outer = _here.world
    _here.world = world
    try:
        yield
    finally:
        _here.world = outer


@contextlib.contextmanager
def unobserved() -> Iterator[None]:
    """Gives a fixed time, and one value for each id, to a block that needs them only for a log."""
    outer = _here.is_unobserved
    _here.is_unobserved = True
    try:
        yield
    finally:
        _here.is_unobserved = outer


def is_unobserved() -> bool:
    """Returns true within a block of `unobserved`."""
    return _here.is_unobserved


def running_world() -> World | None:
    """Returns the world of the running code, or `None` if that is to get the real things.

    A module is imported only once, so what it does then must not be a part of any step.
    """
    if _here.world is None or is_importing():
        return None
    return _here.world


def is_importing() -> bool:
    """Returns true while this thread imports a module."""
    # Each read of `f_code` would call the audit hook.
    frame: types.FrameType | None = sys._getframe()
    while frame is not None:
        if frame.f_globals is _IMPORTER:
            return True
        frame = frame.f_back
    return False


class Time:
    """A reading of a clock whose number is left open until code needs it.

    It is `constant` plus a multiple of the seconds at each of some moments (`timeline.py`). Code
    can add, subtract, scale and compare such times, and a search then covers all their values. For
    any other use, the world fixes those moments. If code needs a real `float`, the check starts
    again, and gives it one at each reading.
    """

    __slots__ = ("_constant", "_factors", "_reading", "_world")

    def __init__(
        self, world: World, factors: dict[int, float], constant: float, reading: int | None
    ) -> None:
        """`reading` identifies the reading from which it is computed. It is `None` for several."""
        self._reading = reading
        self._world = world
        self._factors = factors
        self._constant = constant

    def _need_float(self, *_: object) -> NoReturn:
        if _here.is_unobserved:
            raise TypeError("this time has no number")
        self._world.need_numbers()

    def _class(self) -> type:
        # `logging` asks whether the argument of a message is a mapping.
        return float if _here.is_unobserved else self._need_float()

    def __add__(self, other: Any) -> Any:
        factors, reading = dict(self._factors), self._reading
        if type(other) is Time:
            # Only a predicate can get the times of two processes.
            if other._world is not self._world:
                return float(self) + float(other)
            if other._reading != reading:
                reading = None
            for moment, factor in other._factors.items():
                factors[moment] = factors.get(moment, 0) + factor
                if not factors[moment]:
                    del factors[moment]
            other = other._constant
        if not isinstance(other, int | float):
            return float(self) + other

        constant = self._constant + other
        if not factors and reading is None and not _here.is_unobserved:
            self._world.relate_readings()
        is_number = not factors or not math.isfinite(constant)
        return constant if is_number else Time(self._world, factors, constant, reading)

    def __mul__(self, scale: Any) -> Any:
        if type(scale) not in (int, float) or not 0 < abs(scale) < math.inf:
            return float(self) * scale
        factors = {moment: factor * scale for moment, factor in self._factors.items()}
        return Time(self._world, factors, self._constant * scale, self._reading)

    __radd__ = __add__
    __rmul__ = __mul__

    def __neg__(self) -> Any:
        return self * -1

    def __sub__(self, other: Any) -> Any:
        return self + other * -1

    def __rsub__(self, other: object) -> Any:
        return -self + other

    def __truediv__(self, divisor: Any) -> Any:
        return self * (1 / divisor)

    def __abs__(self) -> Any:
        return -self if self < 0 else self

    def _is_negative(self, difference: Any, or_zero: bool) -> bool:
        """Compares a difference of times with 0, by asking the world about two moments."""
        if type(difference) is not Time:
            return bool(difference <= 0 if or_zero else difference < 0)

        # A moment that is missing is moment 0, whose time is 0.
        factors = difference._factors
        later = [moment for moment in factors if factors[moment] > 0] or [0]
        earlier = [moment for moment in factors if factors[moment] < 0] or [0]
        scales = {abs(factor) for factor in factors.values()}
        if len(later) > 1 or len(earlier) > 1 or len(scales) > 1:
            return self._is_negative(float(difference), or_zero)
        ticks = round(-difference._constant / scales.pop() * 1_000_000)
        return self._world.holds(Bound(later[0], earlier[0], ticks if or_zero else ticks - 1))

    def __lt__(self, other: object) -> bool:
        return self._is_negative(self - other, or_zero=False)

    def __le__(self, other: object) -> bool:
        return self._is_negative(self - other, or_zero=True)

    def __gt__(self, other: object) -> bool:
        return not self <= other

    def __ge__(self, other: object) -> bool:
        return not self < other

    def __eq__(self, other: object) -> bool:
        return type(other) in (Time, int, float) and self <= other and not self < other

    def __bool__(self) -> bool:
        return self != 0

    def __copy__(self, *_: object) -> Time:
        return self

    __deepcopy__ = __copy__

    def __float__(self) -> float:
        if _here.is_unobserved:
            return float(self._constant)
        seconds = self._world.seconds_at
        return self._constant + sum(
            factor * seconds(moment) for moment, factor in self._factors.items()
        )

    def __getattr__(self, name: str) -> Any:
        if not hasattr(float, name):
            raise AttributeError(f"'float' object has no attribute {name!r}")
        return getattr(float(self), name)

    # Functions in C, such as `datetime.fromtimestamp`, ask for the first if they get no `float`.
    # `isinstance` asks for the last if the type is not the one that it looks for.
    __index__ = __reduce_ex__ = _need_float
    __class__ = property(_class)


def _of_number(name: str) -> Callable[..., Any]:
    """Returns a special method of `Time` that is that of its number."""

    def method(*operands: object) -> Any:
        first, *others = [
            float(operand) if type(operand) is Time else operand for operand in operands
        ]
        return getattr(first, name)(*others)

    return method


for _name in (
    "int round trunc floor ceil pos hash repr str format rtruediv floordiv rfloordiv mod rmod "
    "divmod rdivmod pow rpow"
).split():
    setattr(Time, f"__{_name}__", _of_number(f"__{_name}__"))


class _StandIn:
    """A function that is `virtual` in a world, and `real` outside of one.

    Like a built-in function, and unlike one in Python, it is not bound if a class has it.
    """

    __slots__ = ("real", "virtual")

    def __init__(self, real: Any, virtual: Callable[..., Any]) -> None:
        self.real = real
        self.virtual = virtual

    def __call__(self, *arguments: object, **keywords: object) -> Any:
        world = running_world()
        if world is None:
            return self.real(*arguments, **keywords)
        return self.virtual(world, *arguments, **keywords)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.real, name)


class _CachedFunction:
    """A function of the user's with a cache, of which each process has its own copy.

    Real processes share no cache, so `@functools.cache` on `node_id()` gives each its own id.
    """

    __slots__ = ("_empty", "real")

    def __init__(self, real: Any) -> None:
        self.real = real
        self._empty = _empty_copy(real)

    def _of_process(self) -> Any:
        world = running_world()
        if world is None:
            return self.real
        if self not in world.caches():
            world.caches()[self] = _empty_copy(self._empty)
        return world.caches()[self]

    def __call__(self, *arguments: object, **keywords: object) -> Any:
        return self._of_process()(*arguments, **keywords)

    def __get__(self, instance: object, owner: object = None) -> Any:
        cached = self._of_process()
        return cached.__get__(instance, owner) if hasattr(cached, "__get__") else cached

    def __getattr__(self, name: str) -> Any:
        return getattr(self._of_process(), name)


def can_copy_cache(cached: object) -> bool:
    """Returns true if each process can get its own copy of a function with a cache."""
    try:
        return _empty_copy(cached) is not cached
    except (TypeError, copy.Error):
        return False


def _empty_copy(cached: object) -> Any:
    """Returns a copy of a cached function, with an empty cache. It may be the function itself."""
    if isinstance(cached, functools._lru_cache_wrapper):
        return functools.lru_cache(**cached.cache_parameters())(cached.__wrapped__)
    duplicate = copy.deepcopy(cached)
    if duplicate is not cached and hasattr(duplicate, "cache_clear"):
        duplicate.cache_clear()
    return duplicate


def outside_message(what: str, subject: str = "This") -> str:
    """Returns the refusal of code that `what`, which is a phrase such as "starts a thread"."""
    advice = _ADVICE.get(what, _USE_SERVICE)
    return f"{subject} {what}, and no checked code may reach the outside. {advice}"


def refuse_outside(world: World, what: str) -> NoReturn:
    """Refuses code that `what`, which is a value of `_OUTSIDE`."""
    if _here.is_unobserved:
        raise logs.Discarded
    world.refuse(outside_message(what))


def _seconds(world: World, start: int) -> Any:
    return float(start) if _here.is_unobserved else world.seconds(start)


def _wall_number(world: World) -> float:
    return float(_seconds(world, WALL_START))


def _clock(start: int) -> Callable[[World], Any]:
    return lambda world: _seconds(world, start)


def _clock_ns(start: int) -> Callable[[World], Any]:
    def read(world: World) -> Any:
        return start * 10**9 + round(float(_seconds(world, 0)) * 10**6) * 1000

    return read


def _convert(name: str, world: World, seconds: Any = None) -> Any:
    """Calls a function such as `time.gmtime`, whose default is the present."""
    return _real(name)(_wall_number(world) if seconds is None else float(seconds))


def _sleep(world: World, seconds: float) -> None:
    if seconds:
        world.refuse("time.sleep blocks all tasks of its process. Write await asyncio.sleep(...).")


def _fraction(world: World) -> float:
    return float(world.choose(_FRACTIONS, [eighths / 8 for eighths in range(1, 8)]))


def _below(world: World, count: int) -> int:
    """Returns a random integer from 0 to `count` - 1."""
    if count >= VALUES_UNIQUE:
        unique = int.from_bytes(world.unique_bytes(count.bit_length() // 8 + 8), "big")
        if count >= VALUES_OF_ID:
            return unique % count
        # It may be an id, or pick a shard. So one value is small and even, and one large and odd.
        small = unique % (count // 8) * 2
        return int(world.choose((small, (count - 2 - small) | 1), [unique % count]))
    if count <= VALUES_TRIED_MAX:
        return int(world.choose(range(count)))
    return int(world.choose((0, count - 1), [count * eighths // 8 for eighths in range(1, 8)]))


def _bits(world: World, count: int) -> int:
    return _below(world, 1 << count)


def _bytes(world: World, count: int) -> bytes:
    if 256**count >= VALUES_OF_ID or _here.is_unobserved:
        return world.unique_bytes(count)
    return _below(world, 256**count).to_bytes(count, "big")


def _strftime(world: World, *arguments: object) -> Any:
    return _real("strftime")(*arguments, *([time.localtime()] if len(arguments) == 1 else []))


def _asctime(world: World, *arguments: object) -> Any:
    return _real("asctime")(*(arguments or [time.localtime()]))


def _connect(world: World, *arguments: object, **keywords: object) -> Any:
    connection = _real("connect")(*arguments, **keywords)
    refuse_file = functools.partial(refuse_outside, world, "changes a real file")
    sqlite.confine(connection, _real("connect"), refuse_file)
    world.note_database(connection)
    return connection


def _uuid1(world: World, *_: object, **__: object) -> uuid.UUID:
    return uuid.UUID(bytes=world.unique_bytes(16), version=1)


def _as_completed(_: World, fs: Any, **options: Any) -> Any:
    """Starts coroutines in their order. The real function would start them by their addresses."""
    return _real("as_completed")(list(map(asyncio.ensure_future, fs)), **options)


def _register_exit(_: World, function: object, /, *__: object, **___: object) -> Any:
    """Drops a handler for `atexit`: no process of a check exits, and it would run unconfined."""
    # `weakref.finalize` registers one handler for all its objects, also for those after the check.
    if getattr(function, "__self__", None) is weakref.finalize:
        _real("register")(function)
    return function


def _rebound(method: Any) -> _StandIn:
    """Returns a stand-in for a bound method, which calls the present method of that name."""

    def call(_: World, *arguments: Any, **keywords: Any) -> Any:
        return getattr(method.__self__, method.__name__)(*arguments, **keywords)

    return _StandIn(method, call)


def _kept_clocks() -> list[_StandIn]:
    """Returns a stand-in for each `datetime.now` that was looked up before the check.

    `partial(datetime.now, UTC)` has one, and calls it from C, where `catch_escapes` sees nothing.
    """
    stand_ins = []
    for method in gc.get_referrers(datetime.datetime):
        if type(method) is types.BuiltinMethodType and method.__name__ in ("now", "utcnow"):
            stand_ins.append(_rebound(method))
    return stand_ins


def _real(name: str) -> Any:
    """Returns a real function. A variable that held it would get the stand-in, like any other."""
    return next(stand_in.real for stand_in in _stand_ins() if stand_in.real.__name__ == name)


@functools.cache
def _stand_ins() -> tuple[_StandIn, ...]:
    """Returns the stand-ins for functions. They are made once, since a module may keep one."""
    stand_ins = [
        _StandIn(time.time, _clock(WALL_START)),
        _StandIn(time.time_ns, _clock_ns(WALL_START)),
        _StandIn(time.sleep, _sleep),
        _StandIn(os.urandom, _bytes),
        _StandIn(os.getpid, lambda world: world.process_id()),
        _StandIn(
            _thread.start_new_thread, lambda world, *_: refuse_outside(world, "starts a thread")
        ),
        _StandIn(uuid.uuid1, _uuid1),
        _StandIn(asyncio.as_completed, _as_completed),
        _StandIn(time.strftime, _strftime),
        _StandIn(time.asctime, _asctime),
        _StandIn(atexit.register, _register_exit),
    ]
    # These were bound to the generator of the module before its class got other methods.
    for name in ("random", "getrandbits", "seed", "getstate", "setstate"):
        stand_ins.append(_rebound(getattr(random, name)))
    for name in ("monotonic", "perf_counter", "process_time"):
        stand_ins.append(_StandIn(getattr(time, name), _clock(MONOTONIC_START)))
        stand_ins.append(_StandIn(getattr(time, f"{name}_ns"), _clock_ns(MONOTONIC_START)))
    for real in (time.gmtime, time.localtime, time.ctime):
        stand_ins.append(_StandIn(real, functools.partial(_convert, real.__name__)))
    # Python can be built without SQLite.
    with contextlib.suppress(ImportError):
        stand_ins.append(_StandIn(importlib.import_module("sqlite3").connect, _connect))
    return tuple(stand_ins)


def _method(real: Any, virtual: Callable[..., Any]) -> Callable[..., Any]:
    """Returns a method that calls `virtual` with the world and its own arguments, if it has one."""

    def method(self: Any, *arguments: Any, **keywords: Any) -> Any:
        world = running_world()
        if world is None:
            return real(self, *arguments, **keywords)
        return virtual(world, self, *arguments, **keywords)

    return method


def _random_method(real: Any, virtual: Callable[..., Any]) -> Callable[..., Any]:
    """Does what `_method` does, for a method that stays real in a generator with a seed."""

    def draw(world: World, generator: random.Random, *arguments: Any) -> Any:
        if generator in world.seeded():
            return real(world.seeded()[generator], *arguments)
        return virtual(world, *arguments)

    return _method(real, draw)


def _private_generator(world: World, generator: random.Random) -> random.Random:
    """Returns the generator that keeps a seed for one process, since all may share `generator`."""
    if generator not in world.seeded():
        private = type(generator).__new__(type(generator))
        world.seeded().update({generator: private, private: private})
    return world.seeded()[generator]


def _seed(real: Any) -> Callable[..., Any]:
    def seed(world: World, generator: random.Random, a: Any = None, version: int = 2) -> None:
        generator.gauss_next = None  # type: ignore[attr-defined]
        if a is None:
            world.seeded().pop(generator, None)
        else:
            real(_private_generator(world, generator), a, version)

    return _method(real, seed)


def _getstate(real: Any) -> Callable[..., Any]:
    return _method(real, lambda world, generator: real(world.seeded().get(generator, generator)))


def _setstate(real: Any) -> Callable[..., Any]:
    def setstate(world: World, generator: random.Random, state: Any) -> None:
        real(_private_generator(world, generator), state)

    return _method(real, setstate)


def _wait(world: World, _: threading.Condition, timeout: float | None = None) -> bool:
    if timeout is None or timeout > 0:
        world.refuse(
            "This blocks until another thread acts, and a check has none. Use a call that returns "
            "at once, such as lpop for blpop or get_nowait for get, and repeat it after a sleep."
        )
    return False


def _refusing(real: object, what: str) -> Callable[..., Any]:
    return _method(real, lambda world, *_, **__: refuse_outside(world, what))


def _methods() -> Iterator[tuple[Any, str, Any]]:
    """Yields each class or module whose attribute is replaced, with its name and its new value."""
    generator: Any
    for generator in (random.Random, random.SystemRandom):
        yield generator, "random", _random_method(generator.random, _fraction)
        yield generator, "getrandbits", _random_method(generator.getrandbits, _bits)
        yield generator, "_randbelow", _random_method(generator._randbelow, _below)
    yield random.Random, "seed", _seed(random.Random.seed)
    yield random.Random, "getstate", _getstate(random.Random.getstate)
    yield random.Random, "setstate", _setstate(random.Random.setstate)

    # No event is audited if a socket or a thread that exists already is used.
    for name in ("send", "sendall", "sendfile", "recv", "recv_into", "recvfrom", "accept"):
        yield socket.socket, name, _refusing(getattr(socket.socket, name), "uses a real socket")
    # Before Python 3.12, the start of a thread is not audited.
    yield threading.Thread, "start", _refusing(threading.Thread.start, "starts a thread")
    pool = concurrent.futures.ThreadPoolExecutor
    yield pool, "submit", _refusing(pool.submit, "starts a thread")
    # Events and queues of threads wait by this method too.
    yield threading.Condition, "wait", _method(threading.Condition.wait, _wait)

    yield from logs.methods(unobserved)

    init_finalizer = weakref.finalize.__init__

    def init_without_exit(_: World, finalizer: Any, /, *arguments: Any, **keywords: Any) -> None:
        init_finalizer(finalizer, *arguments, **keywords)
        finalizer.atexit = False

    yield weakref.finalize, "__init__", _method(init_finalizer, init_without_exit)

    warn = vars(warnings)["_warn_unawaited_coroutine"]

    def forget(coroutine: object) -> None:
        # Outside of a step, the coroutines of abandoned replays are collected, which is no news.
        if _here.world is not None:
            _here.world.forget_coroutine(coroutine)
        elif threading.current_thread() is threading.main_thread() and not _installed:
            warn(coroutine)

    yield warnings, "_warn_unawaited_coroutine", forget


def _datetime_methods() -> dict[str, Any]:
    """Returns the virtual `now` and `utcnow` of `datetime`. `today` calls `time.time` itself."""
    real = dict(vars(datetime.datetime))

    def now(cls: Any, tz: Any = None) -> Any:
        world = running_world()
        if world is None:
            return real["now"].__get__(None, cls)(tz)
        return cls.fromtimestamp(_wall_number(world), tz)

    def utcnow(cls: object) -> Any:
        if running_world() is None:
            return real["utcnow"].__get__(None, cls)()
        return now(cls, datetime.timezone.utc).replace(tzinfo=None)

    return {"now": classmethod(now), "utcnow": classmethod(utcnow)}


def _set_in_datetime(methods: dict[str, Any]) -> None:
    """Replaces methods of `datetime`, which as a class in C refuses `setattr`."""
    [namespace] = gc.get_referents(vars(datetime.datetime))
    namespace.update(methods)
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(datetime.datetime))


def _replace_references(replacements: dict[int, Any], old: list[Any]) -> None:
    """Replaces each object of `old` by the entry for its address, in all that can be changed."""
    tuples = []
    namespaces = []
    for holder in gc.get_referrers(*old):
        # `isinstance` would run code of the holder, which may be any object.
        cls = type(holder)
        is_ours = holder is replacements or holder is old or holder is _cached_functions
        if is_ours or cls in (_StandIn, _CachedFunction):
            continue
        if cls is types.CellType:
            holder.cell_contents = replacements[id(holder.cell_contents)]
        elif cls is tuple:
            tuples.append(holder)
        elif cls is functools.partial and id(holder.func) in replacements:
            function = replacements[id(holder.func)]
            holder.__setstate__((function, holder.args, holder.keywords, vars(holder)))
        elif cls in (staticmethod, classmethod):
            holder.__init__(replacements.get(id(holder.__func__), holder.__func__))
        elif cls is dict:
            namespaces.append(holder)
        elif cls.__dictoffset__ and not issubclass(cls, type):
            with contextlib.suppress(AttributeError):
                namespaces.append(object.__getattribute__(holder, "__dict__"))

    # A tuple may be the default arguments of a function. A class caches what its namespace has.
    owners = [*tuples, *(namespace for namespace in namespaces if "__module__" in namespace)]
    classes = []
    for owner in gc.get_referrers(*owners) if owners else ():
        if type(owner) is types.FunctionType and owner.__defaults__:
            owner.__defaults__ = tuple(
                replacements.get(id(default), default) for default in owner.__defaults__
            )
        elif issubclass(type(owner), type):
            classes.append(owner)

    for namespace in namespaces:
        for name, value in list(namespace.items()):
            if id(value) in replacements:
                namespace[name] = replacements[id(value)]
    for cls in classes:
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(cls))


def _fault_of_database(file: object, caller: types.CodeType) -> str | None:
    """Returns how a connection to SQLite would reach the outside, if it would."""
    if not sqlite.is_in_memory(file):
        return "changes a real file"
    if "cache=shared" in str(file):
        return "opens a database that all replays would share"
    is_confined = caller is _connect.__code__ or caller.co_filename == sqlite.__file__
    return None if is_confined else "opens a database with the real clock"


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    """Refuses an event before it reaches the outside. Python calls it for every event."""
    if event not in _AUDITED:
        return

    if event == "open":
        what = "changes a real file" if arguments[2] & _WRITING else None
    elif event == "sqlite3.connect":
        what = _fault_of_database(arguments[0], sys._getframe(1).f_code)
    else:
        what = _OUTSIDE[event]

    if what is not None:
        world = running_world()
        if world is not None:
            refuse_outside(world, what)


@functools.cache
def _add_audit_hook() -> None:
    """Adds the hook once, because none can be removed."""
    sys.addaudithook(_audit)


#: What undoes `install`, while the stand-ins are in place.
_installed: list[contextlib.ExitStack] = []


#: The stand-ins for the user's cached functions, by the addresses of those.
_cached_functions: dict[int, _CachedFunction] = {}


def install(cached_functions: Sequence[Any] = ()) -> None:
    """Puts the stand-ins in place, unless they are. It also discards the output of `logging`."""
    if not _installed:
        _install_functions()
    for real in cached_functions:
        if id(real) not in _cached_functions:
            stand_in = _cached_functions[id(real)] = _CachedFunction(real)
            _replace_references({id(real): stand_in}, [real])
            _installed[0].callback(_restore_cached_function, id(real))


def _restore_cached_function(address: int) -> None:
    stand_in = _cached_functions.pop(address)
    _replace_references({id(stand_in): stand_in.real}, [stand_in])


def _install_functions() -> None:
    _add_audit_hook()
    undo = contextlib.ExitStack()

    for owner, name, value in list(_methods()):
        if name in vars(owner):
            undo.callback(setattr, owner, name, vars(owner)[name])
        else:
            undo.callback(delattr, owner, name)
        setattr(owner, name, value)

    methods = _datetime_methods()
    undo.callback(_set_in_datetime, {name: vars(datetime.datetime)[name] for name in methods})
    _set_in_datetime(methods)

    stand_ins = [*_stand_ins(), *_kept_clocks()]
    undo.callback(_swap_functions, stand_ins, to_real=True)
    _swap_functions(stand_ins, to_real=False)
    _installed.append(undo)


def _swap_functions(stand_ins: list[_StandIn], to_real: bool) -> None:
    """Replaces the real functions by their stand-ins, or the other way round."""
    if to_real:
        _replace_references(
            {id(stand_in): stand_in.real for stand_in in stand_ins}, list(stand_ins)
        )
    else:
        _replace_references(
            {id(stand_in.real): stand_in for stand_in in stand_ins},
            [stand_in.real for stand_in in stand_ins],
        )


def uninstall() -> None:
    """Puts the real functions back, if `install` has replaced them."""
    while _installed:
        _installed.pop().close()


@functools.cache
def _real_readers() -> dict[int, str]:
    """Returns the names of the built-in functions that read the clock or chance, by address."""
    converters = ("gmtime", "localtime", "ctime", "asctime", "strftime", "sleep", "connect")
    reals = [stand_in.real for stand_in in _stand_ins() if stand_in.virtual is not _register_exit]
    return {id(real): real.__name__ for real in reals if real.__name__ not in converters}


@functools.cache
def escape_names() -> frozenset[str]:
    """Returns the names of all the functions that `catch_escapes` may refuse."""
    return frozenset([*_real_readers().values(), *_DATETIME_READERS, *_UNREPLACED_READERS, "hash"])


def real_reader(function: object) -> str | None:
    """Returns the name of a built-in function if it reads the real clock, or real chance."""
    if type(function) is not types.BuiltinFunctionType:
        return None
    if function.__name__ in _DATETIME_READERS:
        return "datetime.now" if function.__self__ is datetime.datetime else None
    if function.__name__ in _UNREPLACED_READERS:
        return function.__name__
    return _real_readers().get(id(function))


def escape_message(subject: str, name: str) -> str:
    """Returns the refusal of a `real_reader`. `subject` says who calls it."""
    return (
        f"{subject} calls the real {name}, which a check cannot replace here. Call time.time, "
        "datetime.now or os.urandom by its name, as in lambda: datetime.now()."
    )


def _refuse_hash(frame: types.FrameType) -> None:
    """Refuses `hash` in the user's code, except where it serves a set or a dict."""
    code = frame.f_code
    is_harmless = code.co_name == "__hash__" or is_library(code.co_filename)
    world = None if is_harmless else running_world()
    if world is not None:
        world.refuse(
            "The hash of a string differs from one real process to the next, whereas all processes "
            "of a check would agree on it. Use zlib.crc32 or hashlib."
        )


def catch_escapes(frame: types.FrameType, function: object) -> None:
    """Refuses a call of a real clock that no stand-in has replaced. `function` is one in C.

    A search takes almost no real time, so code that reads such a clock would never see a deadline
    pass, and would look safer than it is.
    """
    if function is hash:
        _refuse_hash(frame)

    name = real_reader(function)
    if name is not None:
        world = running_world()
        if world is not None:
            world.refuse(escape_message("This", name))
