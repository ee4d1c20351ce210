"""*Tables*: the dicts and sets of a process that its code uses only by key.

Students keep the replies of Paxos in a dict by ballot, and never remove an entry. A proof for all
ballots ends only if it can forget the entries of other ballots. That is sound if it knows each
entry that a step reads (decision 0077), so a table must never be counted, iterated over or copied.

Which attributes are tables is read from the source. A handler that loads one gets a `Table` in its
place, which notes each key. If the handler reaches the attribute in a way that the source does not
show, as by `getattr`, it gets the real object, and the step counts as reading all of it.
"""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import enum
import functools
import types
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from quorate._api.ballots import Ballot
from quorate._source.bytecode import own_instructions
from quorate._source.files_and_cells import MissingSource, source_of
from quorate._source.places import Place

#: The methods whose first argument is a key, and that touch no other entry.
_KEYED_METHODS = ("get", "setdefault", "pop", "add", "discard", "remove")

#: The names of the methods that no handler calls, since they state what must hold.
_PREDICATES = ("invariant", "lemma", "reachable", "leads_to", "eventually_always")


#: The number of variables that are told apart, as `Footprint::VARIABLES` in the kernel. The last
#: one stands for all further attributes.
VARIABLES = 62


def bits_of(variables: Sequence[str]) -> dict[str, int]:
    """Returns the bit of each variable in a footprint."""
    return {name: 1 << min(index, VARIABLES - 1) for index, name in enumerate(variables)}


class Tables:
    """The attributes that the files of some functions use only by key."""

    def __init__(
        self, functions: Iterable[types.FunctionType], variables: list[str], called: Iterable[str]
    ) -> None:
        """Only `variables` can be tables. `called` has the methods that the code may call."""
        self._called = set(called)
        self._keyed: set[str] = set()
        #: The lines that use each attribute otherwise.
        self._used_whole: dict[str, set[Place]] = {}

        #: The files whose every use of a table is known to be by key.
        self._files: set[str] = set()
        for function in functions:
            # What code without source does with an attribute counts as reading all of it.
            with contextlib.suppress(MissingSource):
                source = source_of(function.__code__)
                if source.file not in self._files:
                    self._files.add(source.file)
                    self._read(source.file, source.tree, [])

        self.names = frozenset(self._keyed - set(self._used_whole)).intersection(variables)

    def _read(self, file: str, node: ast.AST, around: list[ast.AST]) -> None:
        """Sorts the attributes that a node loads. `around` are its ancestors, the nearest last."""
        if isinstance(node, ast.FunctionDef):
            if node.name.startswith(_PREDICATES) and node.name not in self._called:
                return

        if isinstance(node, ast.Attribute):
            if _is_keyed(node, around):
                self._keyed.add(node.attr)
            elif isinstance(node.ctx, ast.Load) or isinstance(around[-1], ast.AugAssign):
                self._used_whole.setdefault(node.attr, set()).add((file, node.lineno))

        for child in ast.iter_child_nodes(node):
            self._read(file, child, [*around[-1:], node])

    def uses_whole(self, name: str, place: Place) -> bool:
        """Returns true if a line keeps an attribute from being a table."""
        return name in self._keyed and place in self._used_whole.get(name, ())

    def is_known_use(self, name: str, frame: types.FrameType) -> bool:
        """Returns true if a frame is loading an attribute where its source says so."""
        code = frame.f_code
        is_predicate = code.co_name.startswith(_PREDICATES)
        if code.co_filename not in self._files or is_predicate:
            return False
        return _loaded_attributes(code).get(frame.f_lasti) == name


def _is_keyed(attribute: ast.Attribute, around: list[ast.AST]) -> bool:
    """Returns true if an attribute is only subscripted, asked for a member, or emptied."""
    match around:
        case [*_, ast.Subscript(table, key)]:
            return table is attribute and not isinstance(key, ast.Slice)
        case [*_, ast.Compare(_, [ast.In() | ast.NotIn()], [table])]:
            return table is attribute
        case [ast.Call(function, arguments, []), ast.Attribute(_, method) as bound]:
            has_key = bool(arguments) and not isinstance(arguments[0], ast.Starred)
            return function is bound and (method == "clear" or method in _KEYED_METHODS and has_key)
    return False


@functools.lru_cache(maxsize=256)
def _loaded_attributes(code: types.CodeType) -> dict[int, str]:
    """Returns the attribute that is loaded at each offset of some bytecode.

    A frame may point anywhere into the cache that follows an instruction, so those offsets count.
    """
    names = {}
    instructions = [instruction for instruction, _ in own_instructions(code)]
    for instruction, following in zip(instructions, instructions[1:], strict=False):
        if instruction.opname == "LOAD_ATTR":
            offsets = range(instruction.offset, following.offset)
            names.update(dict.fromkeys(offsets, instruction.argval))
    return names


def ballots_of(key: Any) -> list[Ballot] | None:
    """Returns the ballots in a key, or `None` if it may equal a key that has other ballots."""
    kind: Any = type(key)
    if kind is Ballot:
        return [key]
    if key is None or isinstance(key, int | float | str | bytes | enum.Enum):
        return []

    if kind.__eq__ in (tuple.__eq__, frozenset.__eq__):
        # The order of the members does not matter here, so a watched set must not report it.
        parts = list(frozenset.__iter__(key) if isinstance(key, frozenset) else key)
    elif _compares_all_fields(kind):
        parts = [getattr(key, field.name) for field in dataclasses.fields(key)]
    else:
        return None

    ballots = []
    for part in parts:
        of_part = ballots_of(part)
        if of_part is None:
            return None
        ballots += of_part
    return ballots


def _compares_all_fields(kind: object) -> bool:
    """Returns true for a dataclass with the `__eq__` that Python has generated for it."""
    if not dataclasses.is_dataclass(kind) or "__eq__" not in vars(kind):
        return False
    is_generated = getattr(kind.__eq__, "__code__", None) and kind.__eq__.__code__.co_filename
    return is_generated == "<string>" and all(field.compare for field in dataclasses.fields(kind))


class TableUse:
    """What one step has done with the tables of its process."""

    def __init__(self) -> None:
        #: For each use of a key that has a ballot: whether it was a read, and its largest ballot.
        self.ballots: list[tuple[bool, Ballot]] = []
        #: Whether the step may have read any entry.
        self.reads_whole_table = False
        #: The tables and keys that the step has overwritten. Reading those tells it nothing.
        self._overwritten: set[tuple[str, Any]] = set()

    def note(self, table: str, key: object, is_read: bool) -> None:
        ballots = ballots_of(key)
        if ballots is None:
            self.reads_whole_table = True
        if not ballots:
            return

        if not is_read:
            self._overwritten.add((table, key))
        self.ballots.append(((table, key) not in self._overwritten, max(ballots)))


class Table:
    """Stands for a dict or a set in one expression of a handler, and notes the key that it uses."""

    __slots__ = ("_name", "_note_replaced", "_real", "_use")

    def __init__(
        self, name: str, real: Any, use: TableUse, note_replaced: Callable[[], None]
    ) -> None:
        self._name = name
        self._real = real
        self._use = use
        self._note_replaced = note_replaced

    def _read(self, key: object) -> Any:
        self._use.note(self._name, key, is_read=True)
        return self._real

    def _overwrite(self, key: object) -> Any:
        self._use.note(self._name, key, is_read=False)
        return self._real

    def __contains__(self, key: object) -> bool:
        return key in self._read(key)

    def __getitem__(self, key: object) -> Any:
        return self._read(key)[key]

    def __setitem__(self, key: object, value: object) -> None:
        self._overwrite(key)[key] = value

    def __delitem__(self, key: object) -> None:
        del self._read(key)[key]

    def get(self, key: object, *default: object) -> Any:
        return self._read(key).get(key, *default)

    def setdefault(self, key: object, *default: object) -> Any:
        return self._read(key).setdefault(key, *default)

    def pop(self, key: object, *default: object) -> Any:
        return self._read(key).pop(key, *default)

    def add(self, key: object) -> None:
        self._overwrite(key).add(key)

    def discard(self, key: object) -> None:
        self._overwrite(key).discard(key)

    def remove(self, key: object) -> None:
        self._read(key).remove(key)

    def clear(self) -> None:
        self._note_replaced()
        self._real.clear()
