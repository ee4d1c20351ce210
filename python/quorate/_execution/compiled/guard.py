"""Keeps a compiled step from the clock, from chance and from the state of packages."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import NoReturn

from quorate._api.step import Step
from quorate._errors import NeedsReplay
from quorate._execution.isolation.module_state import Changes, ModuleState, one_at_a_time
from quorate._execution.stacks import running_place
from quorate._virtual import worlds


class _Guard(worlds.World):
    """The world of a step that is not replayed, in which a library may use the clock or chance."""

    def __init__(self, step: Step) -> None:
        self._step = step

    def _need_replay(self, *_: object) -> NoReturn:
        self._step.refuse("This uses the clock or chance.", running_place(), NeedsReplay)

    seconds = choose = unique_bytes = _need_replay  # type: ignore[assignment]
    seeded = caches = _need_replay

    def process_id(self) -> int:
        # Each record of a log has it, which is no reason for a replay.
        return 0 if worlds.is_unobserved() else self._need_replay()

    def note_database(self, connection: object) -> None:
        self._step.refuse("This opens a database.", running_place(), NeedsReplay)

    def refuse(self, message: str) -> NoReturn:
        self._step.refuse(message, running_place())


@contextlib.contextmanager
def guarded(step: Step, module_state: ModuleState) -> Iterator[None]:
    """Keeps a step that is not replayed from all that is outside its state."""
    changes: Changes = {}
    try:
        with one_at_a_time, module_state.entered(changes):
            with worlds.entered(_Guard(step)), module_state.following():
                yield
    finally:
        module_state.check()
        # Only a replayed process can have its own copy of a module's state.
        if changes and not step.refusal:
            step.refusal = NeedsReplay("This changes the state of a package.")
