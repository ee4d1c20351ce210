"""What all steps and predicates of one attempt share."""

from __future__ import annotations

import contextlib
import os
import re
import traceback
from collections.abc import Iterator

from quorate import _core
from quorate._api.roles import PREDICATE
from quorate._design.design import Design
from quorate._design.predicates import Predicate
from quorate._design.replayed_roles import retry_for
from quorate._design.role_classes import RoleClass, roots_of
from quorate._errors import Cancelled, Error, NeedsReplay, ProtocolError, Unfreezable
from quorate._execution.isolation.module_state import ModuleState
from quorate._execution.isolation.outside import Outside
from quorate._execution.never_conditions import TestedFields
from quorate._execution.replay.states import HISTORY
from quorate._freezing.objects import Record, new_codec
from quorate._freezing.orders import EVERY_HOLDER, Orders
from quorate._printable import encodable
from quorate._retry import Choices, Retry
from quorate._source.places import Place


class Runtime:
    """A design with the `Choices` of an attempt, and all that changes while its code runs."""

    def __init__(self, design: Design, choices: Choices, earlier: Runtime | None) -> None:
        """`earlier` is that of the attempt before, whose findings about the code still hold."""
        self.design = design
        self.choices = choices

        self.codec = new_codec(thing for thing, _ in design.inspection.shared.values())
        self.codec.ordered.update(choices.ordered)
        if choices.replayed:
            # A replay takes each message as it is, and does not try the orders of its dicts.
            self.codec.ordered.add(EVERY_HOLDER)
        self.orders = Orders(self.codec, design.inspection.needs_exact_types)
        #: The first values of the durable attributes of each role.
        self.first_disks = {role: self._first_disk(role) for role in design.all_roles}
        #: Whether the order in which a handler sends its messages can be observed.
        self.is_fifo = design.model.fifo or choices.is_fifo
        #: Whether a message that is not yet sent differs from one that is slow or lost in a crash.
        self.sees_sends = (
            design.model.links == "strong"
            or choices.has_strong_links
            or any(predicate.view.sees_messages for predicate in design.predicates)
        )

        self.outside: Outside = earlier.outside if earlier else Outside()
        # To find the state of large packages takes long, and depends only on the design.
        is_known = earlier is not None and earlier.design is design
        self.module_state: ModuleState = (
            earlier.module_state if earlier and is_known else self._watch_modules()
        )

        self.conditions = TestedFields(choices.conditions, design)
        #: The attributes that some predicate reads, or `None` if one may read all.
        self.watched_attributes = self._watched_attributes()
        #: The line of an `is` in a predicate, or in a function that it calls.
        self.identity_test = self._identity_test()
        #: The names of the roles that have opened a SQLite database, in any attempt.
        self.roles_with_sqlite: set[str] = earlier.roles_with_sqlite if earlier else set()
        #: Whether an engine has asked for the messages of a traitor.
        self.has_lied = False
        #: The traceback of each exception of a handler, by its text in a verdict.
        self.tracebacks: dict[str, str] = {}

    def _first_disk(self, role: RoleClass) -> _core.Frozen:
        try:
            return self.codec.freeze(Record(role.first_values))
        except Unfreezable as error:
            raise ProtocolError(f"A durable attribute holds {error.what}. {error.advice}") from None

    def _watch_modules(self) -> ModuleState:
        return ModuleState(self.design.inspection, roots_of(*self.design.all_roles), self.outside)

    def restore_modules(self) -> None:
        """Leaves the modules as they were, and lets go of all objects that were found in them."""
        self.module_state.close()
        self.module_state = self._watch_modules()

    def reads_of(self, predicate: Predicate) -> list[str] | None:
        """Returns the attributes that a predicate is given, or `None` for all."""
        guess = predicate.view.reads
        if predicate.view.is_restricted and self.choices.replayed:
            return [*(guess or ()), HISTORY]

        missed = sorted(name for reader, name in self.choices.reads if reader == predicate.name)
        # Through `__dict__` and the like, it can read every attribute.
        if guess is None or any(name.startswith("__") for name in missed):
            return None
        assert not set(guess).intersection(missed), "a predicate misses only what it was not given"
        return [*guess, *missed]

    def _watched_attributes(self) -> set[str] | None:
        watched = set()
        for predicate in self.design.predicates:
            if predicate.kind != "lemma":
                if (reads := self.reads_of(predicate)) is None:
                    return None
                watched.update(reads)
        return watched

    def _identity_test(self) -> Place | None:
        # The watched names include those of the functions that a predicate calls.
        for name, place in self.design.inspection.identity_tests.items():
            if PREDICATE.fullmatch(name) or name in (self.watched_attributes or ()):
                return place
        return None

    def retry_for(self, error: NeedsReplay) -> Retry | NeedsReplay:
        """Returns the `Retry` that avoids an error, or the error itself if no replay can."""
        return retry_for(self.design, self.choices, error)

    def watched_code(self) -> contextlib.AbstractContextManager[None]:
        """Returns the context in which the user's code runs outside of a replay.

        Without packages it can hardly reach the outside, and a profiler would only slow it down.
        But a logger, say, may lead to an open socket. The mark of a refused write is only in
        `errno`, and may be overwritten before the code returns.
        """
        inspection = self.design.inspection
        may_write = inspection.may_do_io and self.outside.may_have_channels
        if inspection.uses_packages or may_write or self.choices.watches_all_code:
            return self.outside.watched()
        return self.outside.unwatched

    @contextlib.contextmanager
    def refusing_exceptions(self, method: str) -> Iterator[None]:
        """Turns an exception of the user's `method` into a `ProtocolError`.

        It is for code that is no handler, such as a predicate. An exception there is a mistake in
        the specification, and not a run of the protocol that could be shown.
        """
        with self.watched_code():
            try:
                yield
            except (Error, Cancelled):
                raise
            except BaseException as error:
                frames = self.design.inspection.user_frames(error)
                if frames:
                    place = (frames[-1].filename, frames[-1].lineno or 0)
                else:
                    place = self.design.head(method)
                message = f"{method} raised {type(error).__name__}: {error}"
                raise ProtocolError(message, place) from error

    def describe(self, error: BaseException) -> str:
        """Returns an exception in one line, which is the same in every run, and keeps its stack."""
        frames = self.design.inspection.user_frames(error)
        summary = encodable("".join(traceback.format_exception_only(error)).strip())

        # Memory addresses differ from run to run, and a replay must give the same text.
        text = re.sub(r" at 0x[0-9a-fA-F]+", "", " ".join(summary.split()))[:200]
        if frames:
            text += f" (in {frames[-1].name}, line {frames[-1].lineno})"

        if text not in self.tracebacks:
            stack = "".join(traceback.format_list(frames)).replace(os.getcwd() + os.sep, "")
            self.tracebacks[text] = f"Traceback (most recent call last):\n{stack}{summary}"
        return text
