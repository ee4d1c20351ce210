"""Makes a user's text safe to show, so that it cannot act on a terminal or in a spreadsheet."""

from __future__ import annotations

import re

#: Control characters but for the line feed and the tab, those that change the direction of writing,
#: and the surrogates by which Python keeps the invalid bytes of a file's name.
_UNPRINTABLE = re.compile("[\0-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")

#: The places at which a formula would begin, with any of the usual separators of cells.
_BEFORE_FORMULA = re.compile(r"""(?:^|(?<=[,;|]))(?=[\s"]*[-+=@\uff0b\uff0d\uff1d\uff20])""")


def _escaped(found: re.Match[str]) -> str:
    return f"\\u{ord(found.group()):04x}"


def printable(text: str) -> str:
    r"""Spells out control characters, as in `\u001b`. Lines and tabs stay."""
    return _UNPRINTABLE.sub(_escaped, text.replace("\r\n", "\n"))


def printable_line(text: str) -> str:
    """Does what `printable` does, and also spells out line feeds and tabs."""
    return re.sub("[\n\t]", _escaped, printable(text))


def encodable(text: str) -> str:
    """Spells out lone surrogates, which the engines cannot take, since UTF-8 has none."""
    return text.encode(errors="backslashreplace").decode()


def csv_cell(text: str) -> str:
    """Returns a cell of CSV that a spreadsheet takes for text.

    In many countries a spreadsheet splits a row at semicolons, and then ignores quotation marks
    that follow a comma. So each part of the text that could become a formula gets an apostrophe.
    """
    text = _BEFORE_FORMULA.sub("'", printable_line(text))
    if re.search('[,;|"]', text):
        return '"' + text.replace('"', '""') + '"'
    return text
