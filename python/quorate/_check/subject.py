"""A class under test, from its first attempt to its last. `class.rs` calls these methods."""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import sysconfig
from collections.abc import Callable, Mapping
from typing import Any, NoReturn

from quorate import _core
from quorate._check.attempt import Attempt
from quorate._check.description import describe
from quorate._check.notes import notes_on
from quorate._check.too_many_states import Counts, explain
from quorate._design.declaration import read_declaration
from quorate._design.design import Design
from quorate._design.reading import read_design
from quorate._design.replayed_roles import is_design_of
from quorate._design.signatures import check_signatures
from quorate._errors import ProtocolError, UnfinishedError
from quorate._retry import Choices, Retry
from quorate._source.files_and_cells import forget_files, hash_of_files
from quorate._virtual import worlds


class Subject:
    """A class for one question."""

    def __init__(
        self,
        cls: object,
        name: str,
        overrides: Mapping[str, object] | None = None,
        is_check: bool = True,
    ) -> None:
        """Reads the class, or refuses it. `overrides` are the settings of an assignment."""
        #: It is false for a sweep, a run and a replay. Those prove nothing, and need no source.
        self._is_check = is_check
        #: Whether the proof for all sizes is tried although the class draws no ballot.
        self.may_have_ballots = False
        #: What looks for a handler that does not return, in place of the watchdog of the engines.
        self.watchdog: Callable[[_core.Engine], None] | None = None
        #: Whether a limit on real time has ended a part of the check.
        self.has_run_out_of_time = False
        #: The traceback of the exception in the run that the verdict shows.
        self.traceback: str | None = None

        forget_files()
        self._declared = read_declaration(cls, name, overrides or {})
        check_signatures(self._declared)
        self.attempt = self._begin(Choices(), None)

    @property
    def design(self) -> Design:
        """The design of the latest attempt."""
        return self.attempt.design

    def _begin(self, choices: Choices, earlier: Attempt | None) -> Attempt:
        """Begins an attempt. The code is read again only if it is to be run in another way."""
        if earlier is not None and is_design_of(choices, earlier.choices):
            return Attempt(earlier.design, choices, earlier)

        if earlier is not None:
            earlier.runtime.module_state.close()
        while True:
            try:
                return Attempt(read_design(self._declared, choices), choices, earlier)
            except Retry as retry:
                assert choices | retry.choices != choices, "the same reading would fail again"
                choices |= retry.choices

    def description(self) -> dict[str, object]:
        """Returns what the engines get of the latest attempt."""
        return describe(self.attempt, self.may_have_ballots)

    def refuse_standard_name(self, name: str) -> NoReturn:
        """Refuses the predicate that has the name of a requirement of its problem."""
        design = self.attempt.design
        place = next((found.place for found in design.predicates if found.name == name), None)
        message = f"The problem {design.problem.name} has a requirement {name} already."
        raise ProtocolError(f"{message} Give this method another name.", place)

    def retry_after(self, error: BaseException) -> bool:
        """Begins the attempt that an error asks for. Returns false if it asks for none."""
        return isinstance(error, Retry) and self._retry(error.choices)

    def choose(self, **choices: Any) -> bool:
        """Begins an attempt with more `Choices`. Returns false if none of them is new."""
        return self._retry(Choices(**choices))

    def _retry(self, more: Choices) -> bool:
        earlier = self.attempt
        choices = earlier.choices | more
        if choices == earlier.choices:
            return False

        earlier.executors.close()
        self.attempt = self._begin(choices, earlier)
        return True

    def limits_of_executors(self) -> tuple[str | None, str | None]:
        """Returns why some options cannot be honoured, and why only random runs can be made."""
        return self.attempt.executors.limits()

    def source_hash(self) -> int:
        """Returns a 64-bit hash of the user's code, which a checkpoint names.

        A handler may call into any module, so this covers each loaded file that is not installed.
        """
        places = sysconfig.get_paths()
        installed = tuple(places[key] + os.sep for key in ("stdlib", "purelib", "scripts"))
        files = set()
        for module in list(sys.modules.values()):
            file = str(getattr(module, "__file__", None))
            if file.lower().endswith((".py", ".pyc")) and not file.startswith(installed):
                files.add(file)

        # The class itself may be installed, or be in a cell of a notebook, which is no module.
        for ancestor in self.design.cls.__mro__:
            for member in vars(ancestor).values():
                if hasattr(member, "__code__"):
                    files.add(member.__code__.co_filename)

        return hash_of_files(files, self.design.inspection.sources.has_gap())

    def refuse_ignored_delay(self, ticks: int) -> None:
        """Refuses a `delay` of the class if a question has bounded delays by the usual `ticks`."""
        self.design.model.delay.refuse_ignored(ticks)

    def conclude(
        self, outcome: str, counter: tuple[str, int] | None, proves_condition: bool
    ) -> list[str]:
        """Audits the attempt, and returns further notes. Raises an error if no verdict stands."""
        self.attempt.audit(outcome)
        notes = self.design.inspection.sources.notes_on(outcome, self._is_check)
        if outcome != "violated" or proves_condition:
            self.attempt.runtime.conditions.refuse_unseen()
        return notes + notes_on(self.attempt, outcome, counter)

    def explain_size(self, n: int, is_synchronous: bool, counts: Counts) -> str | None:
        """Returns a note that says what multiplies the states, if that is evident."""
        return explain(self.design, n, is_synchronous, counts)

    def finish(self) -> None:
        """Ends the processes, and raises `ProtocolError` if any code has reached for the outside.

        It is called on the confined thread, before any answer is given.
        """
        executors, outside = self.attempt.executors, self.attempt.runtime.outside
        inspection = self.design.inspection
        executors.close()
        # A collection takes longer than a small check, so it is made only if it may run code.
        if self._has_finalisers() or executors.keep_objects or inspection.uses_packages:
            outside.collect_garbage()
        outside.check_finally(self.design.head("on_input"), inspection.is_own)

    def _has_finalisers(self) -> bool:
        return any("__del__" in vars(cls) for cls in self.design.inspection.classes)

    def close(self, error: BaseException | None = None) -> None:
        """Ends all that the check has left running or has replaced."""
        executors, runtime = self.attempt.executors, self.attempt.runtime
        # A report, or a check that was interrupted, leaves processes with `finally` blocks to run.
        if executors.have_processes():
            with contextlib.suppress(ProtocolError):
                _core.call_confined(executors.close)

        # The traceback of a refusal keeps the objects of a process for as long as the caller likes.
        is_refused = isinstance(error, ProtocolError) and not isinstance(error, UnfinishedError)
        if is_refused and self._has_finalisers():
            _core.call_confined(functools.partial(runtime.outside.collect_garbage, error))

        runtime.restore_modules()
        worlds.uninstall()
