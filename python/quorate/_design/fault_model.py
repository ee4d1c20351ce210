"""Reads the model that a class declares: its faults, its links, its delays and its clocks."""

from __future__ import annotations

import dataclasses
import inspect
import re
from collections.abc import Collection, Sequence
from datetime import timedelta
from fractions import Fraction
from typing import NamedTuple

from quorate._analysis.inspection import own_uses
from quorate._api.classes import Rounds
from quorate._api.instants import TIMER_MS_MAX, Clocks, ticks_of
from quorate._api.roles import Parameter, written
from quorate._design.attribute_lookup import Settings
from quorate._errors import ProtocolError
from quorate._source.attribute_lines import line_of_attribute

_FAULTS = ("none", "crash", "omission", "general-omission", "byzantine")


#: The default of `delay`, in milliseconds.
_DELAY_MS = 10


class Delay(NamedTuple):
    """The bound on the delay of a message."""

    ticks: int = _DELAY_MS * 1000
    is_declared: bool = False
    #: The class whose `delay` would be the declaration, if the class bounded delays.
    idle_owner: type | None = None

    def refuse_ignored(self, ticks: int) -> None:
        """Refuses a `delay` of the class if a question has bounded delays by the usual `ticks`."""
        owner = self.idle_owner
        if owner is not None and ticks == self.ticks:
            message = f"{owner.__name__}.delay bounds delays only beside a timing in the class."
            advice = "Declare the timing there, pass --delay, or rename the attribute."
            raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))


@dataclasses.dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Model:
    """The runs that a class is written for, unless a question says otherwise."""

    faults: str
    #: The k of the bound n > kf.
    resilience: int
    timing: str
    links: str
    fifo: bool
    delay: Delay
    #: The bounds on clocks, if the class has clocks.
    clocks: Clocks | None

    queue_self_messages: bool
    optional_requests: bool
    repeat_requests: bool

    #: The time within which a random run must meet its liveness, and whether that is a whole day
    #: because the class has not said.
    recovery_ms: int
    has_open_recovery: bool = False


def read_model(settings: Settings, classes: Sequence[type], constants: Collection[str]) -> Model:
    """Reads the model of a class whose processes have these `classes`."""
    name = settings.cls.__name__
    faults = settings.one_of("faults", _FAULTS)
    timing, links, fifo = "synchronous", "reliable", False
    if not issubclass(settings.cls, Rounds):
        timing = settings.one_of("timing", ("asynchronous", "partial", "synchronous"))
        links = settings.one_of("links", ("reliable", "strong", "lossy", "tcp"))
        fifo = bool(settings.one_of("fifo", (False, True))) or links == "tcp"

    recovery_ms = getattr(settings.author, "recovery_ms", 1000)
    if type(recovery_ms) is not int or not 0 < recovery_ms <= TIMER_MS_MAX:
        raise ProtocolError(f"{name}.recovery_ms must be an int, at most a day.")

    bound = settings.value("bound")
    matched = re.fullmatch(r"n *> *([1-9]\d?)? *f", str(bound))
    if not matched:
        raise ProtocolError(f'{name}.bound cannot be {bound!r}. Write "n > 3f".')

    return Model(
        faults=faults,
        resilience=int(matched[1] or 1),
        timing=timing,
        links=links,
        fifo=fifo,
        queue_self_messages=settings.switch("queue_self_messages"),
        optional_requests=settings.switch("optional_requests"),
        repeat_requests=settings.switch("repeat_requests"),
        clocks=_read_clocks(settings, classes, constants),
        delay=_read_delay(settings, timing),
        recovery_ms=recovery_ms,
    )


def _read_clocks(
    settings: Settings, classes: Sequence[type], constants: Collection[str]
) -> Clocks | None:
    """Reads the bounds on clocks. A class that calls `self.now` has the usual ones."""
    readings = []
    for cls in classes:
        # A class may have a `now` of its own, such as a logical time.
        reads, is_assigned = own_uses(cls, "now")
        if "now" not in written(cls) and "now" not in constants and not is_assigned:
            readings += reads

    declared = inspect.getattr_static(settings.author, "clocks", None)
    is_declared = isinstance(declared, Clocks)
    if issubclass(settings.cls, Rounds) and (readings or is_declared):
        place = readings[0] if readings else line_of_attribute(settings.author, "clocks")
        message = "A protocol in rounds has no clock. Write a subclass of q.Protocol."
        raise ProtocolError(message, place)
    if settings.is_graded and readings and not is_declared:
        message = "The model of this assignment has no clocks. Use self.set_timer(name, ms)."
        raise ProtocolError(message, readings[0])

    if isinstance(declared, Clocks):
        return declared
    return Clocks() if readings else None


def _read_delay(settings: Settings, timing: str) -> Delay:
    """Reads the bound on the delay of a message.

    Many classes have a `delay` of their own, such as a backoff. So it is the declaration only
    beside a timing that bounds delays, and only if no handler assigns it.
    """
    author = settings.author
    owner = next((base for base in author.__mro__ if "delay" in vars(base)), None)
    if owner is None or issubclass(settings.cls, Rounds):
        return Delay()

    delay = vars(owner)["delay"]
    is_timely = {timing, getattr(owner, "timing", timing)} != {"asynchronous"}
    _, is_assigned = own_uses(author, "delay")
    kinds = (int, float, str, tuple, list, timedelta, Fraction, Parameter)
    if is_assigned or not isinstance(delay, kinds):
        return Delay()
    if not is_timely:
        return Delay(idle_owner=owner)

    if isinstance(delay, Parameter):
        message = f"{owner.__name__}.delay cannot be a parameter, because it bounds delays."
        advice = "Write a number and vary it with --delay, or rename the attribute."
        raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))

    ticks = ticks_of(delay)
    if not ticks:
        message = f"{owner.__name__}.delay cannot be {delay!r}."
        advice = "Write the most milliseconds that a message takes, above 0 and up to a day."
        raise ProtocolError(f"{message} {advice}", line_of_attribute(owner, "delay"))
    return Delay(ticks, is_declared=True)
