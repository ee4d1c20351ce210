"""Writes the wrong solutions of an assignment as files: `python wrong_solutions.py FOLDER OUT`.

FOLDER/wrong.toml has a table for each wrong solution. Its `base` names a right solution, or a wrong
one further up. Each `replace` changes a text that occurs exactly once in the base. The `mistake`
says what is wrong, and the `failure` is what grading must report.
"""

import argparse
import dataclasses
import re
import sys
from pathlib import Path

if sys.version_info >= (3, 11):
    import tomllib
else:
    import tomli as tomllib

KEYS = {"base", "mistake", "failure", "replace"}


@dataclasses.dataclass(frozen=True)
class WrongSolution:
    failure: str
    source: str


def _source(table, sources):
    """Returns the program that a table describes. `sources` has the programs of its bases."""
    if not isinstance(table, dict) or table.keys() != KEYS:
        raise ValueError(f"it needs exactly the keys {', '.join(sorted(KEYS))}")
    if table["base"] not in sources:
        raise ValueError(f"its base must be one of {', '.join(sources)}")
    code = re.sub(r'(?s)\A""".*?"""\n', "", sources[table["base"]])
    for change in table["replace"]:
        match change:
            case {"old": str(old), "new": str(new)} if code.count(old) == 1:
                code = code.replace(old, new)
            case {"old": str(old), "new": str()}:
                raise ValueError(f"{old!r} must occur once, and occurs {code.count(old)} times")
            case _:
                raise ValueError("each replacement needs the texts old and new")
    return f'"""{table["mistake"]}\n\nGrading reports: {table["failure"]}.\n"""\n{code}'


def wrong_solutions(folder):
    """Returns the wrong solutions of an assignment by name, or raises `ValueError`."""
    path, solutions = folder / "wrong.toml", {}
    files = sorted(folder.glob("right/*.py"))
    sources = {f"right/{file.stem}": file.read_text(encoding="utf-8") for file in files}
    for name, table in tomllib.loads(path.read_text(encoding="utf-8")).items():
        try:
            source = sources[f"wrong/{name}"] = _source(table, sources)
        except ValueError as error:
            raise ValueError(f"{path}: {name}: {error}") from None
        solutions[name] = WrongSolution(table["failure"], source)
    return solutions


def write_wrong_solutions(folder, out):
    solutions = wrong_solutions(folder)
    out.mkdir(parents=True, exist_ok=True)
    for name, solution in solutions.items():
        (out / f"{name}.py").write_text(solution.source, encoding="utf-8")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", metavar="FOLDER", type=Path, help="the assignment's folder")
    parser.add_argument("out", metavar="OUT", type=Path, help="the folder that gets the files")
    given = parser.parse_args()
    try:
        write_wrong_solutions(given.folder, given.out)
    except (OSError, ValueError) as error:
        sys.exit(str(error))
