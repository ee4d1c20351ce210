"""Looks up the class attributes by which a class describes itself, such as `links = "lossy"`.

In *grading*, an assignment overrides them, so that a solution cannot choose an easier model.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from quorate._api.classes import Protocol
from quorate._api.roles import written
from quorate._errors import ProtocolError
from quorate._source.attribute_lines import line_of_attribute


class Settings(NamedTuple):
    """The class attributes of the checked class, with those that replace them."""

    cls: Any
    #: The values of an assignment. The class in its "properties" replaces the predicates.
    overrides: Mapping[str, Any]

    @property
    def is_graded(self) -> bool:
        """Whether the class is a solution of an assignment."""
        return bool(self.overrides)

    @property
    def author(self) -> Any:
        """The class that may choose rules of the model. In grading it is the teacher's."""
        return self.overrides.get("properties", Protocol) if self.is_graded else self.cls

    def is_stated(self, name: str) -> bool:
        """Returns true if the class or the assignment gives a value, be it the default."""
        return name in self.overrides or name in written(self.cls)

    def value(self, name: str) -> Any:
        """Returns a setting that every class has."""
        return self.overrides.get(name, getattr(self.cls, name))

    def one_of(self, name: str, options: Sequence[Any]) -> Any:
        """Returns a setting, which must be one of `options`. The first is the default."""
        value = self.overrides.get(name, getattr(self.cls, name, options[0]))
        if value not in options:
            known = ", ".join(map(repr, options))
            message = f"{self.cls.__name__}.{name} cannot be {value!r}. It can be {known}."
            raise ProtocolError(message, line_of_attribute(self.cls, name))
        return value

    def switch(self, name: str) -> bool:
        """Returns whether the author has turned on a rule, such as `repeat_requests`."""
        author = self.author
        value = getattr(author, name, False)
        if not isinstance(value, bool):
            message = f"{author.__name__}.{name} can be True or False, not {value!r}."
            raise ProtocolError(message, line_of_attribute(author, name))
        return value


def listed_names(names: Any) -> list[str]:
    """Reads a sequence of names, or one string in which commas or spaces separate them."""
    if isinstance(names, str):
        return names.replace(",", " ").split()
    return [str(name) for name in names]
