"""Finds and names the lines of code at which a replayed process is running or waiting."""

from __future__ import annotations

import asyncio
import inspect
import sys
import types
from collections.abc import Iterator
from typing import Any

from quorate._source.places import Place, is_library, is_of_python
from quorate._virtual.event_loop import EventLoop


def running_frames() -> Iterator[types.FrameType]:
    """Yields the frames of the running callback that are not Python's or ours, innermost first."""
    frame: types.FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code is not EventLoop.run_callback.__code__:
        # `dataclasses` and others make functions from text.
        file = frame.f_code.co_filename
        if not is_of_python(file) and file != "<string>":
            yield frame
        frame = frame.f_back


def running_place() -> Place | None:
    """Returns the innermost running line of the user's code, or else that of a library."""
    places = [(frame.f_code.co_filename, frame.f_lineno) for frame in running_frames()]
    of_user = (place for place in places if not is_library(place[0]))
    return next(of_user, places[0] if places else None)


def waiting_frame(task: asyncio.Task[Any]) -> types.FrameType | None:
    """Returns the innermost frame of a task in the user's code, or else in a library's."""
    frames: list[types.FrameType] = []
    coroutine: Any = task.get_coro()
    while inspect.iscoroutine(coroutine) and coroutine.cr_frame is not None:
        if not is_of_python(coroutine.cr_code.co_filename):
            frames.insert(0, coroutine.cr_frame)
        coroutine = coroutine.cr_await

    of_user = (frame for frame in frames if not is_library(frame.f_code.co_filename))
    return next(of_user, frames[0] if frames else None)


def waiting_place(task: asyncio.Task[Any] | None) -> Place | None:
    """Returns the line of `waiting_frame`, if there is one."""
    frame = waiting_frame(task) if task else None
    return (frame.f_code.co_filename, frame.f_lineno) if frame else None


def free_name(name: str, taken: Any) -> str:
    """Returns the first of "name", "name 2", "name 3", ... that is not taken."""
    free = name
    number = 1
    while free in taken:
        number += 1
        free = f"{name} {number}"
    return free
