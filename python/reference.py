"""Writes the book's reference for Python from the docstrings: python python/reference.py

griffe reads the source without importing it, and griffe2md renders each object as Markdown. This
script only chooses the order of the objects. A test fails if the pages are out of date.
"""

import re
from pathlib import Path

import griffe
import mdformat
from griffe2md import render_object_docs

PACKAGE = Path(__file__).resolve().parent
BOOK = PACKAGE.parent / "docs" / "reference"
NOTICE = "<!-- python/reference.py writes this page from the docstrings. Edit those instead. -->"

API_INTRODUCTION = """# Python API

These are the public names of the package, which the examples import with `import quorate as q`.
The options of `check` and its relatives are on [a page of their own](python-keywords.md), and
[Protocol classes](python-classes.md) explains how the parts fit together."""

KEYWORDS_INTRODUCTION = """# Keyword arguments

These are the keyword arguments of [`q.check`, `q.sweep`, `q.run`, `q.replay` and
`q.judge`](python-api.md#running-checks). They are typed, so an editor can complete them.

Each is also an option of the command line, with `-` for `_`: `max_timeouts=2` is
`--max-timeouts 2`. Flags that add or drop an assumption share two options there, as in
`--assume no-duplicates` and `--allow reorder`. `script` and `title` have no option.

| function | it takes |
| - | - |
| `check` | [CheckOptions](#checkoptions), [ModelOptions](#modeloptions), \
[OutputOptions](#outputoptions), and a few [EventOptions](#eventoptions) |
| `sweep` | [SweepOptions](#sweepoptions), ModelOptions, EventOptions and OutputOptions |
| `run` | ModelOptions, EventOptions and OutputOptions |
| `replay` | OutputOptions |
| `judge` | [JudgeOptions](#judgeoptions) |"""

#: The sections of the API. Public names that are not listed here go into a last section.
SECTIONS = {
    "Running checks": "check sweep run replay judge Verdict",
    "Base classes": "Protocol Service Rounds ThresholdRounds",
    "Declaring": "role durable action parameter Clocks",
    "Logs": "Log Entries Indices",
    "Waiting": "timeout sleep until gather quorum spawn",
    "Services": "services.KeyValueStore services.Lease services.FencedLease services.Queue",
    "Grading": "grade homework_tests Grade TestResult",
    "Exceptions": "Error QuestionError ProtocolError UnfinishedError FileError InternalError",
}
KEYWORDS = (
    "CheckOptions ModelOptions OutputOptions SweepOptions EventOptions RunOptions JudgeOptions"
)

#: These classes list the members of their private base class. The others refer to a public one.
WITH_INHERITED = ("Protocol", "Rounds")

CONFIG = {
    "members_order": "source",
    "show_signature_annotations": True,
    "show_if_no_docstring": False,
    "show_root_full_path": False,
    "show_root_members_full_path": False,
    "show_object_full_path": False,
    "show_bases": False,
    "summary": False,
}


def rendered(package, name, **config):
    """Returns the Markdown for one public name."""
    documented = package[name]
    # Users construct only `Clocks`. The other constructors are for the package itself.
    config = {**CONFIG, **config, "merge_init_into_class": name == "Clocks"}
    config["inherited_members"] = name in WITH_INHERITED
    text = render_object_docs(documented, config)

    # A doctest outside a section "Examples" would be read as a quotation.
    text = re.sub(r"(?<=\n\n)>>> .*?(?=\n\n|\Z)", r"```pycon\n\g<0>\n```", text, flags=re.S)

    # griffe2md links every type to an anchor, but this book has none for `int` or private names.
    def plain_code(found):
        return "`" + re.sub(r"\[([\w.]+)\]\(#[\w.]+\)", r"\1", found[1]) + "`"

    return mdformat.text(re.sub(r"<code>(.*?)</code>", plain_code, text))


def pages():
    """Returns the text of each page, by its path."""
    package = griffe.load(
        "quorate",
        search_paths=[PACKAGE],
        extensions=griffe.load_extensions("griffe_sphinx"),
        docstring_parser="google",
        docstring_options={"warnings": False},
        allow_inspection=False,
        resolve_aliases=True,
    )
    listed = " ".join([*SECTIONS.values(), KEYWORDS, "services"]).split()
    others = " ".join(name for name in package.exports if name not in listed)
    sections = {**SECTIONS, "Values and other names": others}

    api = [NOTICE, API_INTRODUCTION]
    for title, names in sections.items():
        links = [f"[`{name}`](#{name.split('.')[-1].lower()})" for name in names.split()]
        api += [f"## {title}", ", ".join(links)]
        api += [rendered(package, name, heading_level=3) for name in names.split()]

    keywords = [NOTICE, KEYWORDS_INTRODUCTION]
    keywords += [rendered(package, name, heading_level=2) for name in KEYWORDS.split()]

    texts = {"python-api.md": api, "python-keywords.md": keywords}
    return {BOOK / name: "\n\n".join(map(str.strip, parts)) + "\n" for name, parts in texts.items()}


if __name__ == "__main__":
    for path, text in pages().items():
        path.write_text(text, encoding="utf-8")
