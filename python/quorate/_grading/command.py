"""The command `quorate grade` for solutions in Python: its options, its progress and its files."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Any, NoReturn

from quorate import _core
from quorate._errors import FileError, QuestionError
from quorate._grading.assignment import Assignment
from quorate._grading.functions import grade_by, read_and_try
from quorate._grading.grades import (
    Grade,
    as_csv,
    as_gradescope,
    as_json,
    as_text,
    feedback,
    student_names,
)
from quorate._grading.worker_process import kill_workers

#: The files that `--out` has beside the folder `students`, and the endings of those in it.
_TABLES = {"grades.csv": as_csv, "grades.json": as_json}
_ENDINGS = ("txt", "results.json", "svg")


def _parse_arguments(arguments: list[str]) -> Any:
    """Returns the options of `quorate grade`. Raises `QuestionError` if they are invalid."""
    import argparse

    class Parser(argparse.ArgumentParser):
        """Prints and fails as the rest of the command does."""

        def print_help(self, file: object = None) -> None:
            _core.print(self.format_help())

        def error(self, message: str) -> NoReturn:
            raise QuestionError(f"{message}; `quorate grade -h` lists the options")

    parser = Parser(
        prog="quorate grade",
        description="Grade solutions of an assignment that are written in Python. "
        "To grade links from the lab, run: quorate grade EXERCISE LINKS.txt [--format json]",
        epilog="Each solution runs in a process of its own, with limits of CPU time and memory. "
        "That process is confined to a temporary folder, and has no network and no environment.",
    )
    parser.add_argument("assignment", metavar="ASSIGNMENT.toml")
    parser.add_argument("files", metavar="FILE.py", nargs="+", help="one file for each student")
    formats = ["text", "csv", "json", "gradescope"]
    parser.add_argument("--format", choices=formats, default="text", help="format of the table")
    parser.add_argument(
        "--out",
        metavar="FOLDER",
        type=Path,
        help="also write the tables, and each student's failing run",
    )
    parser.add_argument(
        "--jobs",
        metavar="N",
        type=int,
        default=_core.usable_cores(),
        help="solutions at a time [default: one for each usable core, here %(default)s]",
    )
    parser.add_argument(
        "--unconfined",
        action="store_true",
        help="let solutions do all that you may do; needed on a system without Linux's Landlock",
    )

    options = parser.parse_args(arguments)
    if options.format == "gradescope" and len(options.files) > 1:
        parser.error("Gradescope takes one solution at a time, and --out writes a file for each")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def _prepare_folder(folder: Path, students: list[str], inputs: list[str]) -> None:
    """Makes the folder of `--out`, and checks that its files can be written and destroy nothing."""
    try:
        (folder / "students").mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise FileError(f"{error.filename} cannot be written: {error.strerror}") from None

    # No output may be a source file anyway, so a large class costs no comparisons.
    others = [file for file in inputs if not os.path.realpath(file).lower().endswith(".py")]
    reports = [f"students/{student}.{ending}" for student in students for ending in _ENDINGS]
    for name in [*_TABLES, *reports]:
        _core.check_output(folder / name, others)


def _write_files(folder: Path, grades: dict[str, Grade]) -> None:
    """Writes the tables, and each student's report, results and picture of a counterexample."""
    for name, table in _TABLES.items():
        _core.write(folder / name, table(grades).encode())

    for student, grade in grades.items():
        failure = grade.first_failure
        texts = (feedback(grade), as_gradescope(grade), failure.svg if failure else None)
        for ending, text in zip(_ENDINGS, texts, strict=True):
            path = folder / "students" / f"{student}.{ending}"
            if text:
                _core.write(path, text.encode())
                continue

            # An earlier grading may have left the picture of a failure that is now repaired.
            try:
                path.unlink(missing_ok=True)
            except OSError as error:
                raise FileError(f"{path} cannot be removed: {error.strerror}") from None


def _grade_all(
    assignment: Assignment, files: list[str], jobs: int, unconfined: bool
) -> list[Grade]:
    """Grades `jobs` solutions at a time."""
    import concurrent.futures

    # Threads suffice, because each only waits for its worker.
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    grades = []
    try:
        for grade in pool.map(lambda file: grade_by(assignment, file, unconfined), files):
            grades.append(grade)
            if sys.stderr and sys.stderr.isatty():
                # The last line of progress is erased.
                end = "\r" if len(grades) < len(files) else "\r\x1b[K"
                _core.print_error(f"graded {len(grades)} of {len(files)}{end}")
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        kill_workers()
    return grades


def main(arguments: list[str]) -> int:
    """Runs `quorate grade`. Its exit code is 0 whatever the points are."""
    options = _parse_arguments(arguments)
    assignment = read_and_try(options.assignment, options.files)
    students = student_names(options.files)

    # A wrong path is reported before the long work.
    if options.out:
        _prepare_folder(options.out, students, [options.assignment, *options.files])
    results = _grade_all(assignment, options.files, options.jobs, options.unconfined)
    grades = dict(zip(students, results, strict=True))
    if options.out:
        _write_files(options.out, grades)

    if options.format == "gradescope":
        _core.print(as_gradescope(results[0]))
    else:
        table = {"text": as_text, "csv": as_csv, "json": as_json}[options.format]
        _core.print(table(grades))
    return 0
