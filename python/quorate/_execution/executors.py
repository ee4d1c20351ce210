"""Gives each role its executor, and says what follows from that choice.

No module above this one knows which roles are replayed.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Sequence
from typing import TypeVar

from quorate._api.classes import Protocol
from quorate._design.predicates import Predicate
from quorate._design.replayed_roles import REPLAY_SETTINGS
from quorate._errors import NeedsReplay, ProtocolError, QuestionError, UnfinishedError
from quorate._execution.compiled.executor import CompiledExecutor
from quorate._execution.handlers import Handlers, Setup
from quorate._execution.interface import Executor
from quorate._execution.replay.executor import Histories, ReplayExecutor
from quorate._execution.replay.inspector import Inspector, inspected
from quorate._execution.replay.iteration_bounds import BoundMet
from quorate._execution.runtime import Runtime
from quorate._source.places import Place, shown

T = TypeVar("T")

#: The largest value of a bound of a replay.
REPLAY_BOUND_MAX = 1000


class Executors:
    """The executors of one attempt."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._design = runtime.design
        self._choices = runtime.choices
        self._replayed = dict(runtime.choices.replayed)
        self._histories = Histories()
        #: The executor of the replayed roles in each setup, the first one first.
        self._replays: list[tuple[Setup, ReplayExecutor]] = []

        #: Whether a search follows each loop only so often, and a random run may count as far as it
        #: likes. Growing attributes are then no reason for a refusal.
        self.bound_every_loop = bool(self._replayed)
        #: Whether they keep real objects of the user, whose finalisers may run any code.
        self.keep_objects = bool(self._replayed)
        #: Whether only random runs can check the class.
        self.can_only_sample = bool(runtime.choices.sampled)

    def of_processes(self, handlers: Handlers) -> list[Executor]:
        """Returns the executor of each process of a setup."""
        compiled = CompiledExecutor(handlers)
        if not self._replayed:
            return [compiled] * len(handlers.roles)

        replay = ReplayExecutor(handlers, self._histories)
        self._replays.append((handlers.setup, replay))
        return [replay if role.name in self._replayed else compiled for role in handlers.roles]

    def bounds_for(self, settings: Sequence[tuple[str, str]]) -> tuple[int, ...]:
        """Returns the `replay_bounds` of a setup, given the names and the texts of `--set`."""
        texts = {name: str(getattr(Protocol, name)) for name in REPLAY_SETTINGS}
        for name, declared in self._design.replay_settings:
            texts[name] = dict(settings).get(name, declared)

        for name, text in texts.items():
            least = int(name == "max_iterations")
            if not (text.isdecimal() and least <= int(text) <= REPLAY_BOUND_MAX):
                raise QuestionError(f"{name} can be {least} to {REPLAY_BOUND_MAX}, and not {text}")
        if int(texts["max_cancellations"]):
            self._require_cancellation()
        return tuple(map(int, texts.values()))

    def _require_cancellation(self) -> None:
        """Lets the check start again unless each role that may be cancelled is replayed."""
        cancellable = []
        for role in self._design.all_roles:
            handlers = [getattr(role.cls, name, None) for name in ("on_input", *dict(role.actions))]
            unwrapped = (inspect.unwrap(handler) for handler in handlers if handler)
            if any(map(inspect.iscoroutinefunction, unwrapped)):
                cancellable.append(role)
        if not cancellable:
            message = "max_cancellations has no effect, because no on_input and no action"
            raise ProtocolError(f"{message} is an async def. Remove it.")

        for role in cancellable:
            if role.name not in self._replayed:
                error = NeedsReplay("Only an event loop can cancel a handler at any await.")
                error.role = role.name
                raise self._runtime.retry_for(error)

    def observe(
        self,
        predicate: Predicate,
        evaluate: Callable[[Inspector | None], T],
        truth_of: Callable[[T], tuple[bool, bool]],
    ) -> T:
        """Evaluates a predicate. Its inspector gives it the objects that no state holds."""
        if not self._replayed:
            return evaluate(None)
        module_state = self._runtime.module_state
        return inspected(self._histories, module_state, predicate, evaluate, truth_of)

    def waiting_lines(self, history: str) -> list[tuple[Place, dict[str, object]]]:
        """Returns where each task waits after a history, with its variables that are plain data."""
        return self._histories.by_name[history].executor.waiting_lines(history)

    def have_processes(self) -> bool:
        """Returns true if `close` would run code of the user."""
        return self._histories.has_kept()

    def close(self) -> None:
        """Ends the processes that are kept alive."""
        self._histories.close()

    def limits(self) -> tuple[str | None, str | None]:
        """Returns why the class is replayed, and why only in random runs, if it is."""
        replayed = sampled = None
        if self._replayed:
            name, place = self._choices.replayed[-1]
            [role] = (role for role in self._design.all_roles if role.name == name)
            where = f" (see {shown(place)})" if place else ""
            replayed = f"{role.cls.__name__} is checked by replay{where}"
        if self.can_only_sample:
            place = self._choices.sampled[0].place
            sampled = f"the code at {shown(place)} needs the number of a clock"
        return replayed, sampled

    def bounds_met(self) -> set[BoundMet]:
        """Returns the bounds that some run has gone beyond."""
        of_all: set[BoundMet] = set()
        of_asked: set[BoundMet] = set()
        for setup, replay in self._replays:
            # The first setup has the asked model. Later ones may test its assumptions.
            network, asked = setup.network, self._replays[0][0].network
            has_asked_links = network.has_duplicates == asked.has_duplicates
            if has_asked_links and network.has_restarts == asked.has_restarts:
                of_asked |= replay.bounds_met
            of_all |= replay.bounds_met
        return of_asked or of_all

    def refuse_unjudged_liveness(self) -> None:
        """Refuses to say that liveness was tested, if runs may have been cut off before it was due.

        A process that polls for ever would otherwise pass, because no run lasts for a whole day.
        """
        endless = {phrase for _, replay in self._replays for phrase in replay.endless}
        if self._design.model.has_open_recovery and endless:
            raise UnfinishedError(
                f"Liveness was not judged, because a random run went on after {min(endless)}, and "
                "may never make progress. Say in the class how long progress may take after the "
                "last fault, as in recovery_ms = 10_000. That should be at most a few dozen pauses "
                "of the code, because longer runs are cut off."
            )

    def notes(self) -> list[str]:
        """Returns what a reader must know to get more from a check without a counterexample."""
        replayed, sampled = self.limits()
        if sampled:
            return [
                f"Only random runs were made, because {sampled}, and a search with time has none. "
                "Their messages take at most the option delay, or up to 30 times that without "
                "synchrony."
            ]

        bounds = self.bounds_met()
        if not bounds:
            return []
        met = {bound.setting for bound in bounds}
        settings = [name for name in ("max_overlaps", "max_iterations") if name in met]
        advice = f" To search further, raise {' or '.join(settings)}." if settings else ""
        return [f"{replayed}, which cannot cover endless runs.{advice}"]
