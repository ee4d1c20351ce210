"""The `Design`: all that is known of a class before any of its handlers has run."""

from __future__ import annotations

import dataclasses

from quorate._analysis.failed_calls import Reaction
from quorate._analysis.imported_values import Drawn
from quorate._analysis.inspection import Inspection
from quorate._analysis.tables import Tables
from quorate._coroutines.continuations import Programs
from quorate._design.assumptions import Assumptions
from quorate._design.coverage import Coverage
from quorate._design.declaration import Declaration
from quorate._design.predicates import Predicate


@dataclasses.dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Design(Declaration):
    """A declaration, with what its code does. `reading.py` makes it."""

    inspection: Inspection
    #: The compiled form of each `async def`.
    programs: Programs
    #: Whether a handler may wait, or a method may be called.
    has_tasks: bool
    #: Whether a handler signs its messages.
    is_signed: bool
    #: How the code seems to react if a call of a service fails.
    reaction: Reaction
    assumptions: Assumptions
    #: The name and the value of each bound of a replay that `--set` can replace.
    replay_settings: tuple[tuple[str, str], ...]

    #: The attributes of which each step reports whether it has read or set them.
    variables: tuple[str, ...]
    #: Whether a proof for all ballots may search independent parts of a process apart, such as its
    #: proposer and its acceptor.
    is_separable: bool
    #: The dicts and sets from which that proof may drop the entries of other ballots.
    tables: Tables
    coverage: Coverage

    predicates: tuple[Predicate, ...] = ()
    #: The variables that got a random value or a time when their modules were imported.
    drawn_at_import: tuple[Drawn, ...] = ()
    #: The words of its code, and the constants of each attribute that gets only such.
    words: tuple[str, ...] = ()
    assigned_words: tuple[tuple[str, list[str]], ...] = ()
