"""One try to check a class, with fixed `Choices`. If those are too few, another one follows."""

from __future__ import annotations

from collections.abc import Sequence

from quorate._api.classes import Service
from quorate._design.design import Design
from quorate._execution.driver import Driver
from quorate._execution.evaluator import Evaluator
from quorate._execution.executors import Executors
from quorate._execution.handlers import Handlers, Network, Setup
from quorate._execution.runtime import Runtime
from quorate._retry import Choices, Retry


class Attempt:
    """A design with all that runs its code."""

    def __init__(self, design: Design, choices: Choices, earlier: Attempt | None) -> None:
        self.design = design
        self.choices = choices
        self.runtime: Runtime = Runtime(design, choices, earlier.runtime if earlier else None)
        self.executors = Executors(self.runtime)
        self.evaluators = [
            Evaluator(predicate, self.runtime, self.executors, self._handlers_of)
            for predicate in design.predicates
        ]
        #: One for each setup that the engines have tried.
        self.drivers: list[Driver] = []

    def driver(
        self,
        n: int,
        f: int,
        values: int,
        rounds: int | None,
        settings: Sequence[tuple[str, str]],
        network: tuple[bool, bool, bool, bool, int, bool],
        resolution_ticks: int | None,
    ) -> Driver:
        """Makes a driver, and keeps it for the audit. `entry.rs` calls it.

        `resolution_ticks` is `None` unless an executor needs to know that the model has clocks.
        """
        # An option, a scenario or a trace may give clocks, which then count as declared.
        if resolution_ticks is not None and self.design.model.clocks is None:
            raise Retry(Choices(has_clocks=True))

        self._refuse_drawn(n)
        parameters = self.design.parameter_values(settings)
        bounds = self.executors.bounds_for(settings)
        is_coarse = bool(resolution_ticks)
        setup = Setup(n, f, values, rounds, parameters, Network(*network), bounds, is_coarse)
        driver = Driver(self.executors, Handlers(self.runtime, setup))
        self.drivers.append(driver)
        return driver

    def _refuse_drawn(self, n: int) -> None:
        """Refuses a value from an import, unless it is random and only one boot would draw it."""
        callers = [role for role in self.design.roles if not issubclass(role.cls, Service)]
        is_repeated = any(role.restarts or role.count > 1 for role in self.design.all_roles)
        for drawn in self.design.drawn_at_import:
            if drawn.is_time or n > 1 or callers or is_repeated:
                raise drawn.error()

    def _handlers_of(self, n: int, f: int, settings: Sequence[tuple[str, str]]) -> Handlers:
        """Returns the latest handlers with this size and these settings, for a predicate."""
        wanted = (n, f, self.design.parameter_values(settings))
        for driver in reversed(self.drivers):
            setup = driver.handlers.setup
            if (setup.n, setup.f, setup.settings) == wanted:
                return driver.handlers
        raise AssertionError("a predicate is evaluated only on states that a driver has made")

    def audit(self, outcome: str) -> None:
        """Tests what a verdict rests on. Raises `ProtocolError` or `Retry` if that fails."""
        # The check starts again to find the line of that call.
        if self.runtime.outside.has_missed_a_call and not self.choices.watches_all_code:
            raise Retry(Choices(watches_all_code=True))

        for driver in self.drivers:
            driver.audit(is_violated=outcome == "violated")
        if outcome == "no-violation":
            self.executors.refuse_unjudged_liveness()
