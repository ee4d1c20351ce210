"""The log of Raft, and the indices that a leader keeps of the logs of others.

They are plain data. But handlers that use nothing else of their logs can be proved for logs of any
length, where they get the stand-ins of `_proofs/logs.py` (decision 0079).
"""

from __future__ import annotations

import contextlib
import dataclasses
import threading
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NoReturn, final

from quorate._api.ballots import Ballot

#: A term and a command. The command is what `Protocol.apply` takes.
Entry = tuple[Ballot, Any]

_thread = threading.local()


@contextlib.contextmanager
def replacing_logs(makers: Mapping[type, Callable[..., Any]]) -> Iterator[None]:
    """Lets the handler that runs meanwhile get other objects from `Log()` and `Indices()`."""
    _thread.makers = makers
    try:
        yield
    finally:
        del _thread.makers


def _new(cls: type, *arguments: Any) -> Any:
    makers = getattr(_thread, "makers", None)
    return makers[cls](*arguments) if makers else object.__new__(cls)


def _refuse_subclass(cls: type) -> NoReturn:
    raise TypeError(
        f"q.{cls.__bases__[0].__name__} has no subclasses: keep one in an attribute instead"
    )


def whole_number(number: Any, what: str) -> int:
    """Returns a plain `int`, or raises `TypeError`."""
    if not isinstance(number, int):
        raise TypeError(f"{what} is a whole number, not {number!r}")
    return int(number)


def ends_of(span: Any) -> tuple[Any, Any]:
    """Returns the start and the stop of a slice of a log, or raises `TypeError`."""
    if type(span) is not slice or span.step is not None:
        raise TypeError("a log has only slices, as in log[prev_index:], and log.term_at(index)")
    return span.start, span.stop


def start_of_deletion(span: Any) -> Any:
    """Returns the start of a slice that is deleted, or raises `TypeError`."""
    start, stop = ends_of(span)
    if stop is not None:
        raise TypeError("only the end of a log can be deleted, as in del log[index:]")
    return start


@final
@dataclasses.dataclass(frozen=True)
class Entries:
    """A slice of a `Log`, with the index and the term of the entry before it.

    Get one as `log[prev_index:]`. It can be sent, spliced into another log, and applied.
    """

    #: The index of the entry before the slice, which is 0 at the beginning of a log.
    prev_index: int
    _prev_term: Ballot
    _entries: tuple[Entry, ...]

    def __init_subclass__(cls) -> None:
        _refuse_subclass(cls)

    @property
    def last_index(self) -> int:
        """The index of the last entry of the slice, or `prev_index` if it is empty."""
        return self.prev_index + len(self._entries)

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[Entry]:
        return iter(self._entries)


@final
@dataclasses.dataclass(init=False)
class Log:
    """A list of entries, each of which is a term and a command. `Log()` is empty.

    Entries count from 1, as in the paper on Raft. So `len(log)` is the index of the last one, and
    `log[a:b]` has the `Entries` after index `a`, up to index `b`. `del log[a:]` keeps the first `a`
    entries, and `command in log` looks for a command.

    A handler that iterates over a log is searched, but gets no proof for all lengths.
    """

    _entries: tuple[Entry, ...]

    def __init_subclass__(cls) -> None:
        _refuse_subclass(cls)

    def __new__(cls) -> Log:
        log: Log = _new(cls)
        return log

    def __init__(self) -> None:
        self._entries = ()

    @property
    def last_term(self) -> Ballot:
        """The term of the last entry, or `Ballot()` if there is none."""
        return self._entries[-1][0] if self._entries else Ballot()

    def term_at(self, index: int) -> Ballot | None:
        """Returns the term of an entry: `Ballot()` for the index 0, and `None` if there is none."""
        if not 0 <= whole_number(index, "an index") <= len(self):
            return None
        return self._entries[index - 1][0] if index else Ballot()

    def append(self, term: Ballot, command: tuple[int, int, int] | None) -> None:
        """Adds an entry. Raises `ValueError` if its term is `Ballot()`, or below the last one."""
        if type(term) is not Ballot:
            raise TypeError("the term of an entry is a q.Ballot: get it from self.epoch_above")
        if not term or term < self.last_term:
            raise ValueError("the term of a new entry is q.Ballot(), or below that of the last one")
        self._entries += ((term, command),)

    def splice(self, entries: Entries) -> bool:
        """Stores entries of another log, and returns true, if this log has the entry before them.

        It deletes its own entries only from the first one on that has another term than the new
        entry at its index.
        """
        if type(entries) is not Entries:
            raise TypeError("splice takes a slice of a log, such as log[prev_index:]")
        if self.term_at(entries.prev_index) != entries._prev_term:
            return False

        for offset, (term, _) in enumerate(entries):
            kept = entries.prev_index + offset
            if self.term_at(kept + 1) != term:
                self._entries = self._entries[:kept] + entries._entries[offset:]
                break
        return True

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[Entry]:
        return iter(self._entries)

    def __repr__(self) -> str:
        return f"Log({', '.join(map(repr, self._entries))})"

    def __contains__(self, command: object) -> bool:
        return any(command == stored for _, stored in self._entries)

    def __getitem__(self, span: slice) -> Entries:
        start, stop, _ = slice(*ends_of(span)).indices(len(self))
        start = min(start, stop)
        prev_term = self._entries[start - 1][0] if start else Ballot()
        return Entries(start, prev_term, self._entries[start:stop])

    def __delitem__(self, span: slice) -> None:
        self._entries = self._entries[: start_of_deletion(span) or 0]


@final
@dataclasses.dataclass(init=False)
class Indices:
    """An index for each process, such as matchIndex or nextIndex. At first each has `first`.

    Read and set it as a dict, as in `self.match_index[sender] = index`. No index goes below 0.
    """

    _first: int
    #: The indices that have been set, except for a 0 that changes nothing.
    _changed: dict[int, int]

    def __init_subclass__(cls) -> None:
        _refuse_subclass(cls)

    def __new__(cls, first: int = 0) -> Indices:
        indices: Indices = _new(cls, first)
        return indices

    def __init__(self, first: int = 0) -> None:
        self._first = max(whole_number(first, "an index"), 0)
        self._changed = {}

    def reached_by(self, count: int) -> int:
        """Returns the highest index that so many processes have reached, or else 0.

        Only indices that have been set count. So a leader must set its own too.
        """
        count = max(whole_number(count, "a number of processes"), 1)

        # The result does not depend on the order of the dict, so reading that is not reported.
        indices = sorted(dict.values(self._changed), reverse=True)
        return indices[count - 1] if count <= len(indices) else 0

    def __getitem__(self, process: int) -> int:
        whole_number(process, "a process")
        return self._changed.get(process, self._first)

    def __setitem__(self, process: int, index: int) -> None:
        whole_number(process, "a process")
        self._changed[process] = max(whole_number(index, "an index"), 0)
        if self._changed[process] == self._first == 0:
            del self._changed[process]

    def __iter__(self) -> NoReturn:
        # Python would otherwise ask for the processes 0, 1, 2 and so on for ever.
        raise TypeError("q.Indices has no list of processes: use reached_by, or look one up")
