"""Starts the worker for one solution, waits for it, and says why it has ended.

No limit that costs points counts real time, because that depends on the load of the machine. The
kernel limits the CPU time. A solution that sleeps or blocks uses none, so on Linux this module also
counts the time in which no thread of the worker is ready to run.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import re
import signal
import site
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorate._errors import FileError, InternalError, QuestionError
from quorate._grading.assignment import Assignment
from quorate._grading.worker_messages import GRADER_CHANGED, verified

if TYPE_CHECKING:
    import subprocess

_FASTER = "A process should stop sending when it is done, and forget what it will not read again."

#: The time between two looks at a worker. Looks are counted, and no clock is read, so that time in
#: which the grader is suspended does not count.
_LOOK_SECONDS = 0.05

#: The variables without which some installations of Python do not start.
_NEEDED_TO_START = ("PYTHONHOME", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "SYSTEMROOT")

#: The solution's folder is not on the path when the package is imported.
_START = "import sys; del sys.path[0]; from quorate._grading.worker import main; main()"

#: The exit codes of a worker that has been ended by SIGPROF or SIGXCPU, by SIGKILL and by SIGABRT.
_OUT_OF_TIME = (-27, -24)
_KILLED = -9
_ABORTED = -6

#: The workers that have not ended, so that Ctrl-C can end them.
_running: set[subprocess.Popen[bytes]] = set()


@dataclasses.dataclass
class _Usage:
    """How a worker has spent its time, in seconds."""

    cpu: float = 0
    asleep: float = 0
    #: The time in which it was suspended or waited for a disk, or of which nothing is known.
    unknown: float = 0


def _unknown_seconds_max(assignment: Assignment) -> float:
    return 60 + 5 * assignment.seconds


def _kill(process: subprocess.Popen[bytes]) -> None:
    """Ends a worker, and all that it has started if it is not confined."""
    with contextlib.suppress(OSError):
        if sys.platform == "win32":
            process.kill()
        else:
            os.killpg(process.pid, signal.SIGKILL)


def kill_workers() -> None:
    """Ends all workers. They are in sessions of their own, so Ctrl-C does not reach them."""
    for process in list(_running):
        _kill(process)


def _environment() -> dict[str, str]:
    """Returns what the worker needs to find the same Python and the same package."""
    environment = {name: os.environ[name] for name in _NEEDED_TO_START if name in os.environ}
    folders = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    environment["PYTHONPATH"] = os.pathsep.join(map(os.path.abspath, filter(None, folders)))
    if site.ENABLE_USER_SITE:
        environment["PYTHONUSERBASE"] = site.getuserbase()
    else:
        environment["PYTHONNOUSERSITE"] = "1"

    # Points must depend neither on the order of a set of strings, nor on the locale.
    return {**environment, "PYTHONHASHSEED": "0", "PYTHONUTF8": "1"}


def _status(path: str) -> list[bytes]:
    """Returns the fields of a file `stat` in /proc that follow the name, which may be any text."""
    with open(f"{path}/stat", "rb") as file:
        return file.read().rpartition(b")")[2].split()


def _look_at(pid: int, usage: _Usage) -> None:
    """Adds the time since the last look to what a worker is doing now."""
    states = set()
    try:
        user, system = _status(f"/proc/{pid}")[11:13]
        for thread in os.listdir(f"/proc/{pid}/task"):
            # The thread may have ended meanwhile.
            with contextlib.suppress(OSError, IndexError):
                states.add(_status(f"/proc/{pid}/task/{thread}")[0])
    except (OSError, ValueError):
        usage.unknown += _LOOK_SECONDS
        return

    # A thread that waits for a core has the state R, and one that waits for the disk has D.
    cpu = (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
    if cpu == usage.cpu and b"R" not in states:
        if states & {b"D", b"T", b"t"}:
            usage.unknown += _LOOK_SECONDS
        else:
            usage.asleep += _LOOK_SECONDS
    usage.cpu = cpu


def _wait(process: subprocess.Popen[bytes], assignment: Assignment) -> _Usage:
    """Waits until a worker has ended, or has waited too long itself. Then it is killed."""
    import subprocess

    usage = _Usage()
    _running.add(process)
    try:
        while usage.asleep <= assignment.seconds and usage.unknown <= _unknown_seconds_max(
            assignment
        ):
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(_LOOK_SECONDS)
                break
            _look_at(process.pid, usage)
    finally:
        _kill(process)
        process.wait()
        _running.discard(process)
    return usage


def _outcome_of_the_rest(code: int, usage: _Usage, assignment: Assignment) -> dict[str, Any]:
    """Returns the outcome of the tests that a worker has not finished."""
    seconds = f"{assignment.seconds:g} s"
    if code in _OUT_OF_TIME or (code == _KILLED and usage.cpu >= assignment.seconds):
        return {"report": f"out of time: the solution has used its {seconds}\n{_FASTER}"}
    if usage.asleep > assignment.seconds:
        return {"report": f"out of time: the solution has slept or been blocked for {seconds}"}

    # The machine may be to blame for these two, as when it has no memory left.
    if usage.unknown > _unknown_seconds_max(assignment):
        waited = f"{_unknown_seconds_max(assignment):g} s"
        report = f"not graded: no result after {waited}: it is blocked, or the machine is too busy"
        return {"report": report, "refused": True}
    if code == _KILLED:
        return {
            "report": "not graded: its process was killed, as for lack of memory",
            "refused": True,
        }

    if code == _ABORTED:
        return {"report": f"out of memory, or aborted: the solution has {assignment.megabytes} MB"}
    if code == GRADER_CHANGED:
        return {"report": "the solution has changed the code of Quorate or of the assignment"}
    return {"report": f"the solution has ended the process, with exit code {code}"}


@contextlib.contextmanager
def _temporary_folder() -> Iterator[Path]:
    folder = tempfile.TemporaryDirectory(prefix="quorate-", ignore_cleanup_errors=True)
    try:
        yield Path(folder.name)
    finally:
        # Before 3.12, Python cannot remove folders that a solution has nested a thousand times.
        try:
            folder.cleanup()
        except RecursionError:
            import subprocess

            subprocess.run(["rm", "-rf", "--", folder.name], check=False)


def run_worker(
    assignment: Assignment, file: str, source: bytes, unconfined: bool
) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Returns the outcome of each test that a worker has finished, and that of all the others.

    If the worker fails before it has loaded the solution, this raises an error and costs no points.
    """
    import subprocess

    # This becomes the name of a protocol, which has no comma, and a report repeats it in a command,
    # where a leading dash would make it an option.
    stem = re.sub(r"[^\w .()+-]", "_", Path(file).stem)[:50].strip("- ")
    name = f"{stem or 'solution'}.py"
    key = os.urandom(32)
    job = {"assignment": assignment.path, "solution": name, "unconfined": unconfined}
    job |= {"key": key.hex(), "grader": os.getpid(), "handed_in": os.path.abspath(file)}

    try:
        with _temporary_folder() as folder:
            # The worker can open only what is in `work`, and so neither its job nor its messages.
            work = folder / "work"
            work.mkdir()
            (work / name).write_bytes(source)

            with (
                tempfile.TemporaryFile(dir=folder) as given,
                open(folder / "start", "ab") as start,
                open(folder / "out", "ab") as out,
            ):
                given.write(json.dumps(job).encode())
                given.seek(0)
                process = subprocess.Popen(
                    [sys.executable, "-c", _START],
                    cwd=work,
                    env=_environment(),
                    start_new_session=True,
                    stdin=given,
                    stdout=out,
                    stderr=start,
                )
            usage = _wait(process, assignment)

            start_lines = (folder / "start").read_bytes().splitlines()
            with open(folder / "out", "rb") as lines:
                outcomes = verified(key, lines)
    except OSError as error:
        raise FileError(f"{file} cannot be graded: {error}") from None

    messages = verified(key, start_lines)
    if not messages:
        last_words = b"".join(start_lines[-1:]).decode(errors="replace")
        cause = last_words or f"exit code {process.returncode}"
        raise InternalError(f"{file} cannot be graded, because no worker starts: {cause}")
    if why := messages[0].get("cannot_start"):
        raise FileError(f"{file} cannot be graded: {why}")
    if why := messages[0].get("cannot_confine"):
        raise QuestionError(
            f"this system cannot confine a solution: {why}. To let solutions do all that you may "
            "do, add --unconfined, or unconfined=True in Python"
        )
    return outcomes, _outcome_of_the_rest(process.returncode, usage, assignment)
