"""Remembers whether a safeguard has lacked the source of some code.

Such a check may give a counterexample, but no proof (decision 0088).
"""

from __future__ import annotations

import ast
import os
import types
from typing import Any

from quorate._errors import ProtocolError
from quorate._source.files_and_cells import (
    ADVICE_FOR_TEXT,
    Definition,
    MissingSource,
    Source,
    changed_since_import,
    is_generated,
    is_generated_text,
    source_of,
    source_of_file,
    sources_of_module,
)


class Sources:
    """The source of the code of one check, as its safeguards ask for it.

    A method returns `None` if the source is missing. The safeguard may then skip that code, because
    the gap is recorded here, and `notes_on` keeps the check from giving a proof.
    """

    def __init__(self) -> None:
        #: Names the first code that has no source, and says why and what to do.
        self._gap: str | None = None
        #: The files that are not the source of some code that has their name. What comes from
        #: "<string>" is either generated, or has left a gap when it was required.
        self._unreliable = {"<string>"}

    def _note(self, what: str, file: str, missing: MissingSource) -> None:
        self._unreliable.add(file)
        if self._gap is None:
            harm = "some mistakes can be seen only there"
            self._gap = f"the source of {what} is missing, and {harm}. {missing}"

    def require(self, function: types.FunctionType) -> None:
        """Compares a function with its source. A generated function needs none."""
        if not is_generated(function):
            self._compare(function.__code__, function.__name__)

    def require_class(self, cls: type, around: types.CodeType) -> None:
        """Compares the module or the function that has defined a class with its source."""
        self._compare(around, cls.__name__)

    def _compare(self, code: types.CodeType, name: str) -> None:
        try:
            source_of(code)
        except MissingSource as missing:
            self._note(name, code.co_filename, missing)

    def note_edit(self, file: str, name: str) -> None:
        """Records that a safeguard has found a class to differ from its statement in a file."""
        self._note(name, file, changed_since_import(file))

    def of_file(self, file: str) -> Source | None:
        """Returns the source of a file. Its code must have been given to `require` before."""
        if file in self._unreliable or is_generated_text(file):
            return None
        try:
            return source_of_file(file)
        except MissingSource as missing:
            self._note(os.path.basename(file), file, missing)
            return None

    def require_module(self, variables: dict[str, Any], file: str) -> None:
        """Records a gap if nothing shows how a module has computed its globals."""
        try:
            sources_of_module(variables)
        except MissingSource as missing:
            self._note(os.path.basename(file), file, missing)

    def statement_of(self, cls: type, variables: dict[str, Any]) -> tuple[str, ast.ClassDef] | None:
        """Finds a class that has no code by its name, in the module that has some globals."""
        try:
            for source in reversed(sources_of_module(variables)):
                if statement := source.class_named(cls.__qualname__):
                    return source.file, statement
            raise MissingSource(f"Its module has no class statement for it. {ADVICE_FOR_TEXT}")
        except MissingSource as missing:
            self._note(cls.__name__, "<string>", missing)
            return None

    def definition(self, code: types.CodeType) -> Definition | None:
        """Returns the `def` of some code. It is also `None` for a lambda or a comprehension."""
        source = self.of_file(code.co_filename)
        return source.definition(code) if source else None

    def has_gap(self) -> bool:
        """Returns true if any source has been missing."""
        return self._gap is not None

    def require_for_certificate(self) -> None:
        """Raises `ProtocolError` if any source is missing, because a certificate is a proof."""
        if self._gap is not None:
            raise ProtocolError(f"No certificate can be made or verified, because {self._gap}")

    def notes_on(self, outcome: str, is_check: bool) -> list[str]:
        """Returns what a verdict must say of missing source, or raises `ProtocolError`.

        Even a check that is inconclusive may have proved some of its requirements.
        """
        if self._gap is None:
            return []
        if is_check and outcome != "violated":
            raise ProtocolError(f"No counterexample was found, but there is no proof: {self._gap}")
        assert outcome != "proved", "only a check proves anything"
        return [f"Only a counterexample can be relied on, and nothing is proved: {self._gap}"]
