"""Recognises the sockets, pipes and files that were opened before a check, and their streams.

Such a *channel* leads to a server, to another process, or to a file that it can change. The
standard streams are no channels, whatever they are connected to, and nor are the files of loggers,
because checked code may print and log.
"""

from __future__ import annotations

import contextlib
import io
import logging
import os
import stat
import sys
from typing import Any

_USES_CONNECTION = "uses a real socket or a pipe to another process"

_STREAMS = (io.BufferedWriter, io.BufferedReader, io.BufferedRandom, io.FileIO)

#: What tells one channel from another: its device and its inode.
_Identity = tuple[int, int]


def _identity(descriptor: int) -> _Identity | None:
    """Returns the identity of a socket, a pipe or a file, and `None` for any other descriptor."""
    try:
        status = os.fstat(descriptor)
    except OSError:
        return None
    if stat.S_IFMT(status.st_mode) in (stat.S_IFSOCK, stat.S_IFIFO, stat.S_IFREG):
        return status.st_dev, status.st_ino
    return None


def _is_file(descriptor: int) -> bool:
    return stat.S_ISREG(os.fstat(descriptor).st_mode)


def _standard_streams() -> set[_Identity | None]:
    """Returns the identities of the standard streams and the log files, and also `None`."""
    descriptors = [0, 1, 2]
    # A notebook or a test tool may have moved the terminal to another descriptor.
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            descriptors.append(stream.fileno())

    for reference in list(logging._handlerList):  # type: ignore[attr-defined]
        handler = reference()
        with contextlib.suppress(AttributeError, OSError, ValueError):
            if isinstance(handler, logging.StreamHandler) and _is_file(handler.stream.fileno()):
                descriptors.append(handler.stream.fileno())
    return {None, *map(_identity, descriptors)}


def open_channels() -> list[int] | None:
    """Returns the descriptors of all channels, or `None` if this system does not list them."""
    try:
        descriptors = [int(name) for name in os.listdir("/proc/self/fd")]
    except OSError:
        return None

    standard = _standard_streams()
    channels = []
    for descriptor in descriptors:
        # Another thread may close it meanwhile.
        with contextlib.suppress(OSError):
            # The permissions of this link say how the descriptor was opened.
            is_writable = os.lstat(f"/proc/self/fd/{descriptor}").st_mode & stat.S_IWUSR
            if _identity(descriptor) not in standard and (is_writable or not _is_file(descriptor)):
                channels.append(descriptor)
    return channels


def has_new_channels() -> bool:
    """Returns true if some channel was opened after the import of this package."""
    return not _AT_IMPORT.issuperset(map(_identity, open_channels() or ()))


def effect_of_writing(thing: Any) -> str | None:
    """Says what code does that uses a file object over a channel. Any other thing gets `None`."""
    # The `fileno` of any other class could be the user's code.
    cls = type(thing)
    if cls is io.TextIOWrapper:
        return effect_of_writing(thing.buffer)
    # `makefile("rw")` returns this class, which does not reveal its descriptor.
    if cls is io.BufferedRWPair:
        return _USES_CONNECTION
    is_compressed = cls.__module__ in ("gzip", "bz2", "lzma") and issubclass(cls, io.IOBase)
    if cls not in _STREAMS and not is_compressed:
        return None

    try:
        if _identity(thing.fileno()) in _standard_streams():
            return None
        if _is_file(thing.fileno()):
            return "changes a real file" if thing.writable() else None
    except (OSError, ValueError):
        return None
    return _USES_CONNECTION


#: These are mostly the channels of a test tool or a notebook, which stay open. A standard stream
#: becomes one while a test tool captures the output.
_AT_IMPORT = {*map(_identity, open_channels() or ()), *_standard_streams()}
