"""The code of a worker: it gives up all that a solution must not have, and then grades one.

It gets its job as JSON on standard input, and answers with messages (`worker_messages.py`). One on
standard error says whether it is ready. That stream is closed before the solution is loaded. Then
standard output gets one for each test, so that finished tests count if the process is killed.

The solution shares this interpreter. The kernel keeps it from the outside (decision 0089), but
nothing can keep it from the memory of the worker. So the signatures and the search for replaced
functions stop only a forgery that was not written against this very code.
"""

from __future__ import annotations

import json
import math
import os
import pkgutil
import signal
import sys
import sysconfig
import tempfile
import time
import types
from typing import Any

from quorate import _core
from quorate._errors import exit_code_and_text
from quorate._grading.assignment import Assignment, read_assignment
from quorate._grading.grader import ClosedModuleError, results
from quorate._grading.worker_messages import GRADER_CHANGED, signed
from quorate._source.places import PACKAGE, PACKAGE_FOLDER

#: The largest file that a worker can write.
FILE_BYTES_MAX = 100_000_000

#: What Python and the libraries of installed packages read.
_OF_THE_SYSTEM = (
    *("/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/etc/ld.so.cache"),
    *("/usr/share/zoneinfo", "/dev/urandom"),
)

#: Where a check finds its open descriptors and its memory. The rest of /proc stays closed.
_OF_THIS_PROCESS = ("/proc/self/fd", "/proc/self/statm", "/proc/self/smaps")

#: A name, the module or class that has it, its value, and the code of that if it is a function.
_Binding = tuple[str, Any, Any, types.CodeType | None]


def limit_resources(assignment: Assignment) -> None:
    """Limits the CPU time, the memory and the files of this process, where the system can."""
    if sys.platform != "win32":
        import resource

        # This timer counts CPU time from now on, and its signal ends the process.
        signal.signal(signal.SIGPROF, signal.SIG_DFL)
        signal.setitimer(signal.ITIMER_PROF, assignment.seconds)

        # A solution could switch the timer off, but cannot raise this limit in whole seconds.
        seconds = math.ceil(time.process_time() + assignment.seconds)
        limits = {
            resource.RLIMIT_CPU: (seconds, seconds + 1),
            resource.RLIMIT_CORE: (0, 0),
            resource.RLIMIT_FSIZE: (FILE_BYTES_MAX, FILE_BYTES_MAX),
        }
        if sys.platform == "linux":
            limits[resource.RLIMIT_DATA] = (assignment.megabytes * 1_000_000,) * 2
        for kind, limit in limits.items():
            resource.setrlimit(kind, limit)


class _ClosedModules:
    """Tells an import that the confinement prevents from one of a module that does not exist."""

    def __init__(self, names: set[str]) -> None:
        self._names = names

    def find_spec(self, name: str, *_: object, **__: object) -> None:
        if name in self._names:
            raise ClosedModuleError(f"{name} is installed outside Python's own folders", name=name)


def _confine() -> None:
    """Confines this process to its folder. Raises `OSError` if the system cannot do that."""
    whole_path = sys.path.copy()

    # Any other folder on the path may be the teacher's, as with PYTHONPATH.
    standard = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib"))
    of_python = [
        os.path.join(base, sys.platlibdir) for base in (sys.base_prefix, sys.base_exec_prefix)
    ]
    sys.path[:] = [
        folder
        for folder in sys.path
        if folder.startswith((*standard, *of_python))
        or os.path.basename(folder) in ("site-packages", "dist-packages")
    ]
    closed = [folder for folder in whole_path if folder and folder not in sys.path]
    sys.meta_path.append(_ClosedModules({found.name for found in pkgutil.iter_modules(closed)}))

    # A check reads the source of what is loaded, such as the teacher's properties.
    modules = [vars(module) for module in sys.modules.values() if type(module) is types.ModuleType]
    loaded = [module["__file__"] for module in modules if isinstance(module.get("__file__"), str)]

    # The kernel forgets the rule for a file of /proc once nobody has that file open.
    for path in _OF_THIS_PROCESS:
        if os.path.exists(path):
            os.open(path, os.O_RDONLY)

    readable = [*sys.path, *of_python, PACKAGE_FOLDER, *loaded, *_OF_THE_SYSTEM, *_OF_THIS_PROCESS]
    _core.confine_process(os.getcwd(), readable)


def _code_of_the_grader(assignment: Assignment) -> list[_Binding]:
    """Lists the functions and classes on which the points rest, and the modules that they use."""
    names = [name for name in sys.modules if name.startswith(f"{PACKAGE}.")]
    owners: list[Any] = [sys.modules[name] for name in [*names, "json", "hmac"]]
    for module in owners.copy():
        members = vars(module).values()
        classes = [member for member in members if isinstance(member, type)]
        owners += [cls for cls in classes if cls.__module__ == module.__name__]

    of_teacher: list[Any] = []
    if assignment.properties:
        of_teacher += [cls for cls in assignment.properties.__mro__ if cls not in owners]
        of_teacher.append(sys.modules[assignment.properties.__module__])

    bindings: list[_Binding] = []
    for owner in [*owners, *of_teacher]:
        for key, value in vars(owner).items():
            is_constant = key.isupper() and owner in of_teacher
            if is_constant or callable(value) or isinstance(value, types.ModuleType | property):
                code = value.__code__ if type(value) is types.FunctionType else None
                bindings.append((key, owner, value, code))
    return bindings


def _prepare(job: dict[str, Any]) -> tuple[Assignment | None, dict[str, Any]]:
    """Makes this process fit to run a solution. Returns the assignment, or why it cannot."""
    # The few variables that Python needed to start are not for the solution. The engines find the
    # folder for their temporary files through one that `os.environ` does not show.
    os.environ.clear()
    tempfile.tempdir = os.getcwd()
    os.putenv("TMPDIR", tempfile.tempdir)

    try:
        assignment = read_assignment(job["assignment"], [job["handed_in"]])
        limit_resources(assignment)
    except Exception as error:
        return None, {"cannot_start": exit_code_and_text(error)[1]}

    if not job["unconfined"]:
        try:
            _confine()
        except OSError as error:
            return None, {"cannot_confine": str(error)}

    # From here on, the kernel ends this process with the grader, which may be gone already.
    if sys.platform == "linux" and os.getppid() != job["grader"]:
        return None, {"cannot_start": "the grader has ended"}
    return assignment, {}


def main() -> None:
    """Does the job that `worker_process.py` has written to standard input."""
    job = json.load(sys.stdin)
    key = bytes.fromhex(job.pop("key"))

    # What the solution prints is discarded.
    out = open(os.dup(1), "wb")
    start = open(os.dup(2), "wb")
    nowhere = os.open(os.devnull, os.O_RDWR)
    for descriptor in (0, 1, 2):
        os.dup2(nowhere, descriptor)

    assignment, obstacle = _prepare(job)
    with start:
        start.write(signed(key, 0, obstacle))
    if assignment is None:
        return

    # This loop calls only local names, since the solution could replace any other.
    bindings = _code_of_the_grader(assignment)
    namespace_of, sign, end = vars, signed, os._exit
    for number, result in enumerate(results(assignment, job["solution"])):
        for name, owner, value, code in bindings:
            has_other_code = code is not None and value.__code__ is not code
            if has_other_code or namespace_of(owner).get(name) is not value:
                end(GRADER_CHANGED)
        out.write(sign(key, number, result))
        out.flush()

    # The solution may have left a thread or a finaliser that never ends.
    end(0)
