"""What the state of a replayed process has in the place of its tasks and its objects."""

from __future__ import annotations

from typing import NamedTuple

#: The attribute with the name of the history.
HISTORY = "(history)"

#: The actions that may never be taken, and the mark of a state that a search drops, as in
#: `protocol.rs`.
OPTIONAL = "(optional)"

BEYOND_BOUNDS = "(beyond bounds)"


class Hidden(NamedTuple):
    """What a state has in the place of an attribute that is not plain data."""

    cls: str


# A report shows it as `object(Lock)`.
Hidden.__name__ = "object"
