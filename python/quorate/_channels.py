"""Recognises the sockets and pipes that were opened before a check, and the streams over them.

Such a *channel* leads to a server or to another process. The standard streams are no channels,
whatever they are connected to, because checked code may print.
"""

from __future__ import annotations

import contextlib
import io
import os
import stat
import sys
from typing import Any

USES_CHANNEL = "uses a real socket or a pipe to another process"

#: What tells one socket or pipe from another: its device and its inode.
_Identity = tuple[int, int]


def _identity(descriptor: int) -> _Identity | None:
    """Returns the identity of a socket or a pipe, and `None` for any other descriptor."""
    try:
        status = os.fstat(descriptor)
    except OSError:
        return None
    if stat.S_ISSOCK(status.st_mode) or stat.S_ISFIFO(status.st_mode):
        return status.st_dev, status.st_ino
    return None


def _standard_descriptors() -> list[int]:
    descriptors = [0, 1, 2]
    # A notebook or a test tool may have moved the terminal to another descriptor.
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            descriptors.append(stream.fileno())
    return descriptors


def _standard_streams() -> set[_Identity | None]:
    """Returns the identities of the standard streams, and `None`, which is no channel either."""
    return {None, *map(_identity, _standard_descriptors())}


def open_channels() -> list[int] | None:
    """Returns the descriptors of all channels, or `None` if this system does not list them."""
    try:
        descriptors = [int(name) for name in os.listdir("/proc/self/fd")]
    except OSError:
        return None
    standard = _standard_streams()
    return [descriptor for descriptor in descriptors if _identity(descriptor) not in standard]


def is_stream_of_channel(thing: Any) -> bool:
    """Returns true for a file object over a channel, such as the result of `socket.makefile`."""
    # The `fileno` of any other class could be the user's code.
    cls = type(thing)
    if cls is io.TextIOWrapper:
        return is_stream_of_channel(thing.buffer)
    # `makefile("rw")` returns this class, which does not reveal its descriptor.
    if cls is io.BufferedRWPair:
        return True
    if cls not in (io.BufferedWriter, io.BufferedReader, io.FileIO):
        return False

    try:
        identity = _identity(thing.fileno())
    except (OSError, ValueError):
        return False
    return identity is not None and identity not in _standard_streams()


def is_writable_file(thing: Any) -> bool:
    """Returns true for a file object that can change a file on a disk, but no standard stream."""
    if type(thing) not in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO):
        return False
    try:
        descriptor = thing.fileno()
        is_writable = thing.writable() and stat.S_ISREG(os.fstat(descriptor).st_mode)
    except (OSError, ValueError):
        return False
    return is_writable and descriptor not in _standard_descriptors()
