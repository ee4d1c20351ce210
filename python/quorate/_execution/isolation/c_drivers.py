"""Recognises the drivers that connect in C, for the checks that the kernel does not confine.

Nothing tells when such a driver connects, so any use of it counts, except for its exceptions.
"""

from __future__ import annotations

import types
from typing import Any

from quorate._source.bytecode import instructions
from quorate._source.places import TEST_TOOLS, Place, innermost_place, is_library, is_of_python
from quorate._virtual import worlds

#: The packages, and their extension modules. docs/how-to/asyncio.md lists them.
_PACKAGES = frozenset(
    "psycopg psycopg_binary psycopg_c psycopg2 MySQLdb mariadb _mysql_connector pyodbc pymssql "
    "oracledb cx_Oracle confluent_kafka cimpl grpc zmq pycurl pylibmc _pylibmc ldap _ldap".split()
)

#: The methods of Python's own sockets that reach a peer. Only a replay refuses them by itself.
_SOCKET_METHODS = frozenset("connect connect_ex send sendall sendto sendmsg write".split())
_SOCKET_MODULES = ("_socket", "socket", "_ssl")


def _package_of(thing: Any) -> str | None:
    """Returns the known package from which a function, a class or an object comes, if any."""
    cls = type(thing)
    is_exception = issubclass(thing if issubclass(cls, type) else cls, BaseException)
    if is_exception or cls is types.ModuleType:
        return None

    has_module = issubclass(cls, type | types.FunctionType | types.BuiltinFunctionType)
    package = str(thing.__module__ if has_module else cls.__module__).partition(".")[0]
    return package if package in _PACKAGES else None


def is_for_test_tool(frame: types.FrameType | None) -> bool:
    """Returns true within a tool that the checked code has called, as `print` calls a notebook."""
    while frame is not None:
        if str(frame.f_globals.get("__name__")).partition(".")[0] in TEST_TOOLS:
            return True
        frame = frame.f_back
    return False


class Drivers:
    """Looks for the known drivers in the events of a profiler."""

    def __init__(self) -> None:
        #: The code that names none of them.
        self._harmless: set[types.CodeType] = set()

    def find(
        self, frame: types.FrameType, event: str, argument: Any
    ) -> tuple[str, Place | None] | None:
        """Returns what code is about to do with a driver, and its line, or `None`."""
        package = place = None
        if event == "c_call":
            receiver = getattr(argument, "__self__", None)
            if type(receiver).__module__ in _SOCKET_MODULES:
                package = "socket" if argument.__name__ in _SOCKET_METHODS else None
            else:
                package = _package_of(argument) or _package_of(receiver)
        elif event == "call" and frame.f_code not in self._harmless:
            package, place = self._used_by(frame)

        if package is None or worlds.is_importing() or is_for_test_tool(frame):
            return None
        what = (
            "uses a real socket" if package == "socket" else f"uses {package}, which connects in C"
        )
        return what, place or innermost_place(frame)

    def _used_by(self, frame: types.FrameType) -> tuple[str | None, Place | None]:
        """Returns the driver that a function belongs to, or that it calls unseen by a profiler."""
        code = frame.f_code
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package in _PACKAGES:
            is_of_exception = isinstance(frame.f_locals.get("self"), BaseException)
            return None if is_of_exception else package, None

        # A profiler sees no call of a class in C or of a function in Cython, so a mention counts.
        if not is_of_python(code.co_filename):
            thing = None
            for instruction, place in instructions(code):
                name = instruction.argval
                if instruction.opname == "LOAD_GLOBAL":
                    thing = frame.f_globals.get(name)
                elif instruction.opname in ("LOAD_ATTR", "LOAD_METHOD"):
                    thing = vars(thing).get(name) if type(thing) is types.ModuleType else None
                else:
                    thing = None
                if driver := _package_of(thing):
                    return driver, None if is_library(code.co_filename) else place

        self._harmless.add(code)
        return None, None
