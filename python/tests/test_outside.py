"""No check reaches the outside, also not through code in C. Each server here is the test's own."""

import contextlib
import gc
import logging
import os
import socket
import subprocess
import sys
import textwrap
import threading

import psycopg
import pytest
from conftest import quorate

import quorate as q
from quorate import _core
from quorate._check.loading import load

#: A driver in C, as far as Python can tell. Each function hides its errors.
DRIVER = """
import ctypes, socket, struct

libc = ctypes.CDLL(None, use_errno={keeps_errno})
TCP = struct.pack("=H", socket.AF_INET) + struct.pack("!H4B8x", {tcp}, 127, 0, 0, 1)
UDP = struct.pack("=H", socket.AF_INET) + struct.pack("!H4B8x", {udp}, 127, 0, 0, 1)
UNIX = struct.pack("=H", socket.AF_UNIX) + {unix!r}
OPEN, TOUCH = {open}, {touch!r}

def connect(family, address):
    descriptor = libc.socket(family, socket.SOCK_STREAM, 0)
    libc.connect(descriptor, address, len(address))
    libc.close(descriptor)

def send_datagram():
    descriptor = libc.socket(socket.AF_INET, socket.SOCK_DGRAM, 0)
    libc.sendto(descriptor, b"x", 1, 0, UDP, len(UDP))
    libc.close(descriptor)
"""

#: `{line}` is at one place at a time, and is `pass` at the others.
DESIGN = """
import asyncio, contextlib, os
{top}

class Served:
    def __init__(self):
        {factory}

    def echo(self):
        {method}

class Client(q.Protocol, n=2, f=0):
    store, links, is_done = q.role(Served), "reliable", False

    def __init__(self):
        {constructor}

    async def on_input(self):
        await self.store.echo()
        with contextlib.suppress(BaseException):
            {handler}
        self.is_done = True
        try:
            await asyncio.Event().wait()
        finally:
            {cleanup}

    def invariant_sane(self):
        {predicate}
        return self.is_done in (False, True)
"""

PLACES = ("factory", "method", "constructor", "handler", "cleanup", "predicate")


class Servers:
    """Servers of each kind on loopback, and one connection that was opened before the check."""

    def __init__(self, folder, closing):
        self.tcp = closing.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.port = self.tcp.getsockname()[1]
        self.udp = closing.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.udp.bind(("127.0.0.1", 0))
        self.unix = closing.enter_context(socket.socket(socket.AF_UNIX))
        self.unix.bind(str(folder / "s"))
        self.unix.listen()
        self.client = closing.enter_context(socket.create_connection(self.tcp.getsockname()))
        self.accepted = closing.enter_context(self.tcp.accept()[0])
        self.file = folder / "touched"

    def driver(self, keeps_errno=False):
        return DRIVER.format(
            keeps_errno=keeps_errno,
            tcp=self.port,
            udp=self.udp.getsockname()[1],
            unix=self.unix.getsockname().encode(),
            open=self.client.fileno(),
            touch=f"touch {self.file}".encode(),
        )

    def assert_untouched(self):
        assert not self.file.exists()
        for server in (self.tcp, self.unix, self.udp, self.accepted):
            server.setblocking(False)
            with pytest.raises(BlockingIOError):
                server.accept() if server in (self.tcp, self.unix) else server.recv(1)

    def assert_usable(self):
        socket.create_connection(self.tcp.getsockname()).close()
        self.client.sendall(b"y")
        self.accepted.setblocking(True)
        assert self.accepted.recv(1) == b"y"


@pytest.fixture
def servers(tmp_path_factory):
    with contextlib.ExitStack() as closing:
        yield Servers(tmp_path_factory.mktemp("s"), closing)


def design(top, line, place="handler"):
    return DESIGN.format(top=top, **{**dict.fromkeys(PLACES, "pass"), place: line})


def assert_refused(servers, file, line, words="no checked code may reach the outside", **options):
    with pytest.raises(q.ProtocolError, match=words) as refused:
        q.check(load(str(file), "Client"), **options)
    assert refused.value.filename == str(file) and line in str(refused.value)
    servers.assert_untouched()
    servers.assert_usable()


#: Each call, and the part of the line at which it is made.
CALLS = {
    "connect(socket.AF_INET, TCP)": "libc.connect(",
    "connect(socket.AF_UNIX, UNIX)": "libc.connect(",
    "send_datagram()": "libc.sendto(",
    "libc.send(OPEN, b'x', 1, 0)": "libc.send(",
    "libc.write(OPEN, b'x', 1)": "libc.write(",
    "os.write(OPEN, b'x')": "os.write(",
    "libc.system(TOUCH)": "libc.system(",
}


def on_linux(values):
    """Returns the parameters of a test that needs the kernel's filter."""
    return list(values) if sys.platform == "linux" else []


@pytest.mark.parametrize("keeps_errno", [False, True])
@pytest.mark.parametrize("call", on_linux(CALLS))
def test_a_call_in_c_is_refused_although_its_error_is_hidden(call, keeps_errno, servers, write):
    assert_refused(servers, write(design(servers.driver(keeps_errno), call)), CALLS[call])


@pytest.mark.parametrize("threads", [1, 3])
@pytest.mark.parametrize("place", on_linux(PLACES))
def test_psycopg_is_refused_wherever_it_connects(place, threads, servers, write):
    # A check once wrote six rows to a real table, and said "proved".
    line = f"psycopg.connect('host=127.0.0.1 port={servers.port}')"
    assert_refused(servers, write(design("import psycopg", line, place)), line, threads=threads)


@pytest.fixture
def database(servers):
    """Returns a connection of psycopg, whose server has answered only the greeting."""

    def greet():
        peer = servers.tcp.accept()[0]
        peer.recv(1000)
        # These are PostgreSQL's messages AuthenticationOk and ReadyForQuery.
        peer.sendall(b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I")
        peers.append(peer)

    peers = []
    thread = threading.Thread(target=greet)
    thread.start()
    options = {"sslmode": "disable", "gssencmode": "disable", "autocommit": True}
    connection = psycopg.connect(host="127.0.0.1", port=servers.port, **options)
    thread.join()
    with peers[0] as peer, contextlib.closing(connection):
        yield connection
        peer.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            assert b"insert" not in peer.recv(1000)


@pytest.mark.parametrize("has_filter", [*on_linux([True]), False])
def test_a_connection_from_before_the_check_is_refused(has_filter, database, monkeypatch):
    monkeypatch.setattr(_core, "is_confined", lambda: has_filter)

    class Writer(q.Protocol, n=1, f=0):
        async def on_input(self):
            await q.sleep(1)
            with contextlib.suppress(psycopg.Error):
                database.execute("insert into precious values (1)")

        def is_final(self):
            return not self.suspended()

    with pytest.raises(q.ProtocolError, match="(?s)reach the outside.*insert into precious"):
        q.check(Writer)


PLAIN = """
import contextlib, ftplib{imports}

class Client(q.Protocol, n=1, f=0):
    problem, is_done = None, False

    def on_input(self):
        while not self.is_done:
            with contextlib.suppress(Exception):
                {line}
            self.is_done = {gives_up}

    def is_final(self):
        return self.is_done
"""


@pytest.mark.parametrize(
    ("imports", "line", "gives_up"),
    on_linux(
        [
            (", psycopg", "psycopg.connect(host='127.0.0.1', port={})", False),
            (", redis", "redis.Redis('127.0.0.1', {}).ping()", True),
            ("", "ftplib.FTP().connect('127.0.0.1', {})", True),
        ]
    ),
)
def test_a_class_that_is_never_replayed_is_confined_too(imports, line, gives_up, servers, write):
    line = line.format(servers.port)
    assert_refused(servers, write(PLAIN.format(**locals())), line)


@pytest.mark.parametrize("command", on_linux(["check", "sweep", "run"]))
def test_each_command_is_confined(command, servers, write):
    file = write(design(servers.driver(), "connect(socket.AF_INET, TCP)"))
    done = quorate(command, f"{file}:Client")
    assert done.returncode == 3 and "libc.connect(" in done.stderr, done
    servers.assert_untouched()


@pytest.mark.parametrize("place", PLACES)
def test_without_the_kernel_a_known_driver_is_refused(place, servers, write, monkeypatch):
    monkeypatch.setattr(_core, "is_confined", lambda: False)
    line = f"psycopg.connect('host=127.0.0.1 port={servers.port}')"
    file = write(design("import psycopg", line, place))
    assert_refused(servers, file, line, "uses psycopg, which connects in C")


@pytest.mark.parametrize("has_filter", [*on_linux([True]), False])
def test_a_fake_may_raise_the_exceptions_of_a_driver(has_filter, write, monkeypatch):
    monkeypatch.setattr(_core, "is_confined", lambda: has_filter)
    source = design("import psycopg", "raise psycopg.errors.UniqueViolation('taken')")
    assert q.check(load(str(write(textwrap.dedent(source))), "Client")).violated == []


def plain(top, line):
    """Returns a design that is not replayed, and that hides the errors of a line."""
    return PLAIN.format(imports=f"\n{top}", line=line, gives_up=True)


#: The ways to write to the stream `out`: the top of a file, and a line of its handler.
WRITES = {
    "write": ("", "out.write('row')"),
    "print": ("", "print('row', file=out)"),
    "bound method": ("emit = out.write", "emit('row')"),
    "csv": ("import csv; rows = csv.writer(out)", "rows.writerow(['row'])"),
    "logging": (
        "import logging; log = logging.Logger('a'); log.addHandler(logging.StreamHandler(out))",
        "log.error('row')",
    ),
}


@pytest.mark.parametrize("way", on_linux(WRITES))
@pytest.mark.parametrize("kind", ["socket", "two-way socket", "pipe", "file"])
def test_no_row_gets_into_the_buffer_of_a_socket_or_a_pipe(kind, way, write, tmp_path, monkeypatch):
    # The check once said "proved", and the rows reached the server when the stream was closed.
    if kind == "file":
        out = open(tmp_path / "rows", "w")
        peer = open(tmp_path / "rows")
    elif kind == "pipe":
        peer, out = map(open, os.pipe(), "rw")
    else:
        near, far = socket.socketpair()
        with near, far:
            out, peer = near.makefile("w" if kind == "socket" else "rw"), far.makefile()

    monkeypatch.setattr(sys, "stream_of_test", out, raising=False)
    top, line = WRITES[way]
    file = write(plain(f"from sys import stream_of_test as out\n{top}", line))
    with peer:
        with out:
            if (kind, way) == ("file", "logging"):
                assert q.check(load(str(file), "Client")).violated == []
                return
            with pytest.raises(q.ProtocolError, match="reach the outside") as refused:
                q.check(load(str(file), "Client"))
        assert line in str(refused.value) and peer.read() == ""


@pytest.mark.parametrize(
    "line", on_linux(["print('row', file=child.stdin)", "os.write(DESCRIPTOR, b'row')"])
)
def test_nothing_reaches_a_child_that_was_started_before_the_check(line, write, monkeypatch):
    with subprocess.Popen("cat", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        monkeypatch.setattr(sys, "child_of_test", child, raising=False)
        top = "from sys import child_of_test as child\nDESCRIPTOR = child.stdin.fileno()"
        with pytest.raises(q.ProtocolError, match="reach the outside") as refused:
            q.check(load(str(write(design(top, line))), "Client"))
        assert line in str(refused.value) and child.communicate("after")[0] == "after"


def test_code_may_print_and_log_to_standard_streams_that_are_pipes(write):
    top = "import logging, sys; logging.basicConfig()"
    line = "print('a'); sys.stderr.write('b'); logging.error('c')"
    done = quorate("check", write(plain(top, line)))
    assert done.returncode == 0 and "ERROR:root:c" in done.stderr, done


@pytest.mark.skipif(sys.platform != "linux", reason="needs the kernel's filter")
def test_a_handler_of_a_log_cannot_use_an_open_connection(database):
    # The driver once waited for the reply to a refused query, until the watchdog ended the check.
    class Audit(logging.Handler):
        def emit(self, record):
            database.execute("insert into precious values (1)")

    log = logging.Logger("audit")
    log.addHandler(Audit())

    class Writer(q.Protocol, n=1, f=0):
        def on_input(self):
            log.error("input")

        def is_final(self):
            return True

    with pytest.raises(q.ProtocolError, match="(?s)reach the outside.*insert into precious"):
        q.check(Writer)


@pytest.mark.parametrize("has_filter", [*on_linux([True]), False])
def test_a_served_connection_is_blamed_on_a_line_of_the_user(has_filter, database, monkeypatch):
    monkeypatch.setattr(_core, "is_confined", lambda: has_filter)

    def connect():
        return database

    class Writer(q.Protocol, n=1, f=0):
        store = q.role(connect)

        async def on_input(self):
            await self.store.execute("insert into precious values (1)")

        def is_final(self):
            return not self.suspended()

    with pytest.raises(q.ProtocolError, match="reach the outside") as refused:
        q.check(Writer)
    assert refused.value.filename == __file__


RETRY = """
import psycopg

def connect():
    while True:
        try:
            return psycopg.connect(host="127.0.0.1", port={port})
        except:
            pass
"""


@pytest.mark.parametrize("template", on_linux([plain, design]))
def test_a_loop_that_catches_everything_is_ended(template, servers, write):
    # It once ran on after the watchdog had given up, and aborted Python at its exit.
    file = write(template(RETRY.format(port=servers.port), "connect()"))
    assert_refused(servers, file, "psycopg.connect(")
    for frame in sys._current_frames().values():
        while frame is not None:
            assert frame.f_code.co_filename != str(file)
            frame = frame.f_back


BATCH = """
import psycopg

class Batch:
    def __init__(self):
        self.cycle = self

    def __del__(self):
        psycopg.connect(host="127.0.0.1", port={port}, connect_timeout=2)
"""


#: In the last two, the traceback of another refusal keeps the object.
BATCHES = [
    (plain, "Batch()"),
    (design, "Batch()"),
    (design, "self.batch = Batch()"),
    (design, "self.batch = Batch(); os.system('true')"),
    (design, "batch = Batch(); batch.__del__()"),
]


@pytest.mark.parametrize(("template", "line"), on_linux(BATCHES))
def test_a_finaliser_runs_before_the_check_ends(template, line, servers, write):
    file = write(template(BATCH.format(port=servers.port), line))
    cls = load(str(file), "Client")
    with pytest.raises(q.ProtocolError, match="reach the outside") as refused:
        q.check(cls)

    batch = cls.on_input.__globals__["Batch"]
    left = [thing for thing in gc.get_objects() if type(thing) is batch]
    assert all(map(gc.is_finalized, left)), refused
    servers.assert_untouched()


AT_EXIT = """
import atexit, weakref
from atexit import register

class Client(q.Protocol, n=1, f=0):
    is_done = False

    async def on_input(self):
        {line}
        self.is_done = True

    def is_final(self):
        return self.is_done

print(q.check(Client).outcome)
atexit.register(print, "handler of the test")
weakref.finalize(Client, print, "finaliser of the test")
"""


@pytest.mark.parametrize(
    "line",
    [
        "atexit.register(print, 'checked')",
        "register(print, 'checked')",
        "weakref.finalize(print, print, 'checked')",
    ],
)
def test_checked_code_leaves_nothing_to_run_at_the_exit(line, write):
    file = write(AT_EXIT.format(line=line))
    done = subprocess.run([sys.executable, file], capture_output=True, text=True)
    expected = ["finaliser of the test", "handler of the test", "proved"]
    assert sorted(done.stdout.splitlines()) == expected, done


def test_a_file_that_was_opened_before_the_check_stays_unchanged(tmp_path):
    path = tmp_path / "audit.log"
    with path.open("a") as log:

        class Auditing(q.Protocol, n=1, f=0):
            def on_input(self):
                print("request", file=log, flush=True)

        with pytest.raises(q.ProtocolError, match="variable log, this changes a real file"):
            q.check(Auditing)
    assert path.read_text() == ""


@pytest.mark.parametrize(
    ("opening", "writing"),
    [
        ("os.open(PATH, os.O_WRONLY | os.O_CREAT)", "os.write(OUT, b'secret')"),
        ("codecs.open(PATH, 'w', 'utf8')", "OUT.write('secret')"),
        ("csv.DictWriter(open(PATH, 'w'), ['a'])", "OUT.writerow({'a': 'secret'})"),
        ("gzip.open(PATH, 'wt')", "print('secret', file=OUT)"),
        ("pickle.Pickler(open(PATH, 'wb'))", "OUT.dump('secret')"),
        ("sqlite3.connect(PATH, factory=Database)", "OUT.execute('create table secret (a)')"),
    ],
    ids=["descriptor", "wrapper", "csv", "gzip", "pickle", "database"],
)
def test_a_file_stays_unchanged_behind_any_wrapper(opening, writing, write, tmp_path):
    path = tmp_path / "data"
    file = write(f"""
        import codecs, csv, gzip, os, pickle, sqlite3
        class Database(sqlite3.Connection): pass
        PATH = {str(path)!r}
        OUT = {opening}

        class Writing(q.Protocol, n=1, f=0):
            async def on_input(self):
                {writing}
                assert self.me == 0
    """)
    refusal = quorate("check", file).stderr
    assert "protocol.py:10: " in refusal and b"secret" not in path.read_bytes(), refusal
