"""What a proof for all ballots needs to know of a step.

That proof divides a process into parts, such as a proposer and an acceptor. To find those, each
*step* (one execution of a handler) reports its *footprint*: the *variables*, which are attributes,
that it has read and that it has set, and the keys that it has used in *tables*
(`_analysis/tables.py`).
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from typing import Any

from quorate._analysis.tables import VARIABLES, Table, Tables, TableUse, ballots_of, bits_of
from quorate._api.subclasses import hidden_subclass
from quorate._source.places import Place

#: These expose every attribute at once.
_EXPOSING = ("__dict__", "__getstate__", "__reduce__", "__reduce_ex__")


def with_footprints(cls: type, variables: Sequence[str], tables: Tables) -> type:
    """Returns a subclass whose instances note in their step which variables they read and set.

    Too large a footprint only ties parts together, whereas too small a one would be unsound. A
    change within a container is only a read here. `steps.rs` finds it by comparing the states.
    """
    last_variable = 1 << (VARIABLES - 1)
    all_variables = (1 << VARIABLES) - 1
    bits = {**bits_of(variables), **dict.fromkeys(_EXPOSING, all_variables)}
    special = {*tables.names, *_EXPOSING}

    # It reads the slot directly, because `process._quorate` would call `get` again.
    step_of = cls._quorate.__get__  # type: ignore[attr-defined]
    base: Any = cls

    def table_use(process: object) -> TableUse:
        step = step_of(process)
        if step.table_use is None:
            step.table_use = TableUse()
        use: TableUse = step.table_use
        return use

    def note_set(process: object, name: str) -> None:
        step_of(process).variables_set |= bits.get(name, last_variable)

    def get(process: object, name: str) -> Any:
        # A constant or a method of the class counts as the last variable, because `setattr` could
        # hide it. As long as no step sets that variable, reading it ties no parts together.
        step_of(process).variables_read |= bits.get(name, last_variable)
        value = base.__getattribute__(process, name)
        if name not in special:
            return value

        if name == "__dict__":
            # Whoever has the dictionary, as from `vars`, can add and remove any attribute.
            step_of(process).variables_set |= all_variables
        if name in tables.names and not isinstance(value, dict | set):
            # A proof forgets nothing in any other object.
            return value
        if name in tables.names and tables.is_known_use(name, sys._getframe(1)):
            return Table(name, value, table_use(process), lambda: note_set(process, name))

        table_use(process).reads_whole_table = bool(tables.names)
        return value

    def put(process: object, name: str, value: object) -> None:
        note_set(process, name)
        if name in tables.names and isinstance(value, dict | set):
            keys = dict.__iter__(value) if isinstance(value, dict) else set.__iter__(value)
            if any(ballots_of(key) is None for key in keys):
                table_use(process).reads_whole_table = True
        base.__setattr__(process, name, value)

    def delete(process: object, name: str) -> None:
        # It fails if there is no such attribute, so it also reads that.
        step_of(process).variables_read |= bits.get(name, last_variable)
        note_set(process, name)
        base.__delattr__(process, name)

    members = {"__getattribute__": get, "__setattr__": put, "__delattr__": delete}
    return hidden_subclass(cls, members)


def with_uses(cls: type, note: Callable[[str, Place, bool], None]) -> type:
    """Returns a subclass whose instances call `note` with each attribute and line that they use.

    Its last argument says whether that is an assignment.
    """
    base: Any = cls

    def note_caller(name: str, is_assignment: bool) -> None:
        frame = sys._getframe(2)
        note(name, (frame.f_code.co_filename, frame.f_lineno), is_assignment)

    def get(process: object, name: str) -> Any:
        note_caller(name, False)
        return base.__getattribute__(process, name)

    def put(process: object, name: str, value: object) -> None:
        note_caller(name, True)
        base.__setattr__(process, name, value)

    members = {"__getattribute__": get, "__setattr__": put}
    return hidden_subclass(cls, members)
