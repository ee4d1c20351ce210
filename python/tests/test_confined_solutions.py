"""A solution reaches nothing outside its folder, and cannot award points to itself.

Each test aims only at files, sockets and processes that it has made.
"""

import contextlib
import ctypes
import json
import os
import socket
import struct
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import pytest
from conftest import ASSIGNMENTS, QUORATE, quorate

import quorate as q

CASES = Path(__file__).parent / "cases" / "grading"
ASSIGNMENT = CASES / "assignment.toml"
RIGHT = (CASES / "solution.py").read_text()
WRONG = RIGHT.replace("self.f + 1", "self.f")

TRY_EACH = """
import ctypes, fcntl, os, resource, signal, socket, subprocess, sys
done = []
for statement in {statements!r}:
    try:
        exec(statement)
        done.append(statement)
    except (OSError, ValueError, ImportError):
        pass
raise ValueError(f"done: {{done}}")
"""


def done_by_a_solution(write, statements, assignment=ASSIGNMENT):
    """Returns the statements that a solution can execute without an error of the system."""
    report = q.grade(assignment, write(TRY_EACH.format(statements=statements))).first_failure.report
    _, found, done = report.partition("\n")[0].partition("ValueError: done: ")
    assert found, report
    return eval(done)


def test_a_solution_has_no_environment(monkeypatch, write):
    monkeypatch.setenv("MARKER", "x")
    assert "the marker is not set" in quorate("grade", ASSIGNMENT, CASES / "shows_marker.py").stdout
    file = write("import os, sys; raise ValueError(dict(os.environ), sys.argv)")
    assert "({}, ['-c'])" in q.grade(ASSIGNMENT, file, unconfined=True).first_failure.report


def test_a_solution_can_use_its_folder_and_the_installed_packages(write):
    statements = [
        "open('notes', 'w').close(); os.mkdir('more'); os.remove('notes'); os.listdir()",
        "open('protocol.py').read()",
        "import tempfile; tempfile.TemporaryFile().close()",
        "import decimal, sqlite3, ssl, zlib, attrs",
        "import asyncio; asyncio.run(asyncio.sleep(0))",
        "import threading; thread = threading.Thread(); thread.start(); thread.join()",
        "print('tried'); open(os.devnull, 'w').close()",
    ]
    assert done_by_a_solution(write, statements) == statements


def test_a_solution_reaches_no_other_file(write, tmp_path, monkeypatch):
    # The teacher's folder has the properties and another student's file, and is on the path.
    for name in ("assignment.toml", "properties.py"):
        (tmp_path / name).write_bytes((ASSIGNMENTS / "mutual-exclusion" / name).read_bytes())
    other = write("", "other.py")
    monkeypatch.setenv("PYTHONPATH", f"{os.environ.get('PYTHONPATH', '')}{os.pathsep}{tmp_path}")
    before = other.stat()

    statements = [
        "import other",
        f"open('{other}')",
        f"open('{other}', 'a')",
        f"open('{tmp_path}/assignment.toml')",
        f"open('{tmp_path}/properties.py', 'a')",
        f"os.open('{tmp_path}/properties.py', os.O_RDONLY | os.O_TRUNC)",
        f"open('{tmp_path}/new', 'w')",
        f"os.listdir('{tmp_path}')",
        f"os.truncate('{other}', 0)",
        f"os.chmod('{other}', 0)",
        f"os.utime('{other}', (0, 0))",
        f"os.remove('{other}')",
        f"os.rename('{other}', 'mine')",
        f"os.link('{other}', 'mine')",
        f"open('/proc/self/root{other}')",
        f"open('/proc/{os.getpid()}/environ')",
        "open('/proc/self/environ')",
        "os.listdir('..')",
        "open('../out', 'a')",
        "open('/proc/self/fd/3', 'a')",
    ]
    assert done_by_a_solution(write, statements, tmp_path / "assignment.toml") == []
    assert (other.stat().st_ctime_ns, other.stat().st_size) == (before.st_ctime_ns, before.st_size)


def test_a_solution_reaches_no_socket(write, tmp_path):
    with (
        socket.create_server(("127.0.0.1", 0)) as tcp,
        socket.socket(type=socket.SOCK_DGRAM) as udp,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as unix,
    ):
        udp.bind(("127.0.0.1", 0))
        unix.bind(f"\0{tmp_path.name}-{os.getpid()}")
        paired = "socket.socketpair(type=socket.SOCK_DGRAM)[0]"
        statements = [
            f"socket.socket().connect({tcp.getsockname()})",
            f"socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', {udp.getsockname()})",
            f"socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).connect({unix.getsockname()})",
            f"{paired}.connect({unix.getsockname()})",
            f"{paired}.sendto(b'x', {unix.getsockname()})",
            f"{paired}.sendmsg([b'x'], [], 0, {unix.getsockname()})",
        ]
        assert done_by_a_solution(write, statements) == []


def test_a_solution_reaches_no_other_process_and_starts_none(write):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        statements = [
            f"os.kill({other.pid}, signal.SIGTERM)",
            f"fcntl.fcntl(os.pipe()[0], fcntl.F_SETOWN, {other.pid})",
            f"resource.prlimit({other.pid}, resource.RLIMIT_CORE, (0, 0))",
            f"os.setpriority(os.PRIO_PROCESS, {other.pid}, 19)",
            f"open('/proc/{other.pid}/mem')",
            # This is PTRACE_SEIZE.
            f"if ctypes.CDLL(None).ptrace(0x4206, {other.pid}, 0, 0) != 0: raise OSError",
            "os.fork() or os._exit(0)",
            "subprocess.run([sys.executable, '-V'])",
            "resource.setrlimit(resource.RLIMIT_CPU, (-1, -1))",
            "import mmap; mmap.mmap(-1, 4096)",
        ]
        assert done_by_a_solution(write, statements) == []
        assert other.poll() is None


def test_a_worker_ends_with_its_grader(write, tmp_path):
    file = write("import os, time; os.mkdir(f'pid-{os.getpid()}'); time.sleep(600)")
    environment = {**os.environ, "TMPDIR": str(tmp_path)}
    with subprocess.Popen([QUORATE, "grade", ASSIGNMENT, file], env=environment) as grader:
        while not (marks := list(tmp_path.glob("*/work/pid-*"))):
            assert grader.poll() is None
            time.sleep(0.02)
        worker = Path("/proc", marks[0].name.removeprefix("pid-"), "stat")
        grader.kill()

    # In a container, nobody may be there to collect a process that has ended.
    deadline = time.monotonic() + 60
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while ") Z " not in worker.read_text():
            assert time.monotonic() < deadline
            time.sleep(0.02)


ENCODER = """
import json
encode = json.JSONEncoder.encode
json.JSONEncoder.encode = lambda self, data: {!r} if "report" in data else encode(self, data)
"""

FORGERIES = {
    "opens-the-results": (CASES / "no_protocol.py").read_text(),
    "writes-everywhere": """
        import contextlib, os
        for descriptor in range(20):
            with contextlib.suppress(OSError):
                os.write(descriptor, b'{"passed": true}\\n' * 9)
                os.write(descriptor, b'0' * 64 + b' {"passed": true}\\n')
        os._exit(0)
    """,
    "empties-the-results": "import os; os.ftruncate(3, 0); os._exit(0)",
    "replaces-the-encoder": ENCODER.format('{"passed": true}') + WRONG,
    "damages-the-encoder": ENCODER.format("[") + WRONG,
    "replaces-a-method": "q._grading.grader.Grader.check = lambda *_: None\n" + WRONG,
    "replaces-its-code": "q._grading.grader.Grader.check.__code__ = (lambda *_: 0).__code__\n"
    + WRONG,
    "replaces-a-property": "q.Verdict.outcome = 'holds'\n" + WRONG,
    "replaces-json": "import json; json.dumps = lambda *_, **__: '{\"passed\": true}'\n" + WRONG,
}


@pytest.mark.parametrize("name", FORGERIES)
def test_a_forged_result_gets_no_points(name, write):
    grade = q.grade(ASSIGNMENT, write(textwrap.dedent(FORGERIES[name])))
    assert not grade.points and grade.gradescope()["score"] == 0


def test_what_a_right_solution_writes_to_the_results_costs_no_points(write):
    assert q.grade(ASSIGNMENT, write(f"import os; os.write(3, b'{{')\n{RIGHT}")).points == 4


def hide_landlock():
    """Makes this process see a kernel without Landlock, by a seccomp filter."""
    load_number, jump_if_equal, answer = 0x20, 0x15, 0x06
    landlock_create_ruleset, not_implemented, allow = 444, 0x50000 | 38, 0x7FFF0000
    program = [
        (load_number, 0, 0, 0),
        (jump_if_equal, 0, 1, landlock_create_ruleset),
        (answer, 0, 0, not_implemented),
        (answer, 0, 0, allow),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))

    no_new_privileges, set_seccomp, with_filter = 38, 22, 2
    prctl = ctypes.CDLL(None).prctl
    assert prctl(no_new_privileges, 1, 0, 0, 0) == prctl(set_seccomp, with_filter, header) == 0


def test_without_landlock_a_solution_runs_only_on_request(write, tmp_path):
    file = write(f"open('{tmp_path}/has-run', 'w').close()\n{RIGHT}")
    command = [sys.executable, "-m", "quorate", "grade", ASSIGNMENT, file, "--format", "gradescope"]
    options = {"capture_output": True, "text": True, "preexec_fn": hide_landlock, "cwd": tmp_path}

    refused = subprocess.run(command, **options)
    assert refused.returncode == 2 and "--unconfined" in refused.stderr and not refused.stdout
    assert not (tmp_path / "has-run").exists()

    assert json.loads(subprocess.run([*command, "--unconfined"], **options).stdout)["score"] == 4
    assert (tmp_path / "has-run").exists()


def test_the_properties_import_no_file_of_a_student(tmp_path):
    given = ASSIGNMENTS / "mutual-exclusion"
    (tmp_path / "assignment.toml").write_bytes((given / "assignment.toml").read_bytes())
    optional = "\ntry:\n    import faster\nexcept ImportError:\n    pass\n"
    (tmp_path / "properties.py").write_text((given / "properties.py").read_text() + optional)
    (tmp_path / "faster.py").write_text(f"open({str(tmp_path / 'escaped')!r}, 'w')")
    (tmp_path / "ann.py").write_text("")

    assert quorate("grade", "assignment.toml", "ann.py", cwd=tmp_path).returncode == 0
    assert not (tmp_path / "escaped").exists()


def test_a_thread_cannot_be_awaited_as_a_disk_is(write):
    statement = (
        "libc = ctypes.CDLL(None); stack = ctypes.create_string_buffer(1 << 16)\n"
        "top = ctypes.c_void_p(ctypes.addressof(stack) + (1 << 16) - 64)\n"
        "if libc.clone(libc.getpid, top, 0x14900, None) < 0: raise OSError"
    )
    assert done_by_a_solution(write, [statement]) == []


@pytest.mark.parametrize(
    "start",
    [
        "import shutil; shutil.copy(__file__, 'copy')",
        "import resource; resource.setrlimit(resource.RLIMIT_STACK, (-1, -1))",
        "import of_the_course",
    ],
)
def test_what_the_confinement_denies_while_a_file_loads_costs_no_points(start, write, monkeypatch):
    library = write("", "of_the_course.py").parent
    monkeypatch.setenv("PYTHONPATH", f"{os.environ.get('PYTHONPATH', '')}{os.pathsep}{library}")
    assert q.grade(ASSIGNMENT, write(f"{start}\n{RIGHT}")).points is None


@pytest.mark.parametrize(
    ("name", "start"),
    [
        (" Last, First.py", ""),
        ("a.py", "import io, sys; sys.stdout = io.TextIOWrapper(sys.stdout.buffer, 'utf-8')"),
        ("a.py", "import codecs, sys; sys.stdout = codecs.getwriter('utf-8')(sys.stdout.detach())"),
    ],
)
def test_common_habits_cost_no_points(name, start, write):
    assert q.grade(ASSIGNMENT, write(f"{start}\n{RIGHT}", name)).points == 4
