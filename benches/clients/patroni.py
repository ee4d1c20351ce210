#!/usr/bin/env python3
"""Tests failover of unmodified Patroni and PostgreSQL, with a Quorate group in place of etcd.

    benches/clients/patroni.py [--quorate PROGRAM] [--faults primary leader both cut]

Patroni runs one PostgreSQL server as the primary and another as its replica, while a client writes
numbers. Each round kills, with SIGKILL: the primary and its Patroni; the leader of the group; both
at once. Finally the primary is partitioned from the group. After each fault the test checks that
there is a primary again within Patroni's own timeouts, that there were never two, and that no
acknowledged write is lost.

Needs the Debian packages patroni, python3-etcd and postgresql. If one is missing, the script
says so and fails.
"""
import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

TTL, LOOP, RETRY = 20, 1, 5
# Patroni's own failover bound is the TTL of the leader key plus a few loop intervals. The rest is
# slack for slow machines.
FAILOVER = TTL + 4 * LOOP + 30
ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


def postgres_folder():
    """Returns the directory of PostgreSQL's binaries."""
    found = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"))
    return found[-1].parent if found else sys.exit("postgresql is not installed here")


def free_port():
    with socket.socket() as one:
        one.bind(("127.0.0.1", 0))
        return one.getsockname()[1]


def wait(what, limit, done):
    """Waits until `done` returns true, and returns the time that this took."""
    began = time.monotonic()
    while not done():
        if time.monotonic() - began > limit:
            raise SystemExit(f"failed: {what} not within {limit} s")
        time.sleep(0.1)
    return time.monotonic() - began


class Store:
    """A Quorate group."""

    def __init__(self, program, folder):
        self.program, self.folder = program, folder
        self.up = subprocess.Popen([program, "up", "raft", "--keep", folder], text=True,
                                   stdout=subprocess.PIPE, start_new_session=True)
        self.members, self.again = {}, []
        for line in self.up.stdout:
            found = re.match(r"\s+(p\d)\s+process (\d+)\s+(\w+)\s+clients at (\S+)", line)
            if found:
                self.members[found[1]] = (int(found[2]), found[4])
            if line.startswith("Ctrl-C"):
                break
        threading.Thread(target=lambda: [None for _ in self.up.stdout], daemon=True).start()
        self.endpoints = [place for _, place in self.members.values()]

    def post(self, place, path):
        request = urllib.request.Request(f"http://{place}/v3/{path}", data=b"{}")
        with urllib.request.urlopen(request, timeout=2) as answer:
            return json.load(answer)

    def leader(self):
        for name, (_, place) in self.members.items():
            try:
                status = self.post(place, "maintenance/status")
            except (OSError, urllib.error.URLError):
                continue
            if status.get("leader") == status["header"]["member_id"]:
                return name
        return None

    def kill(self, name):
        os.kill(self.members[name][0], signal.SIGKILL)

    def restart(self, name):
        config = f"{self.folder}/{name}.toml"
        log = open(f"{self.folder}/{name}.again.log", "ab")
        process = subprocess.Popen([self.program, "serve", "--config", config], stderr=log)
        self.members[name] = (process.pid, self.members[name][1])
        self.again.append(process)

    def end(self):
        for process in [self.up, *self.again]:
            process.terminate()
            process.wait()


class Relay:
    """A TCP proxy to a member. It forwards nothing while `is_open` is clear."""

    def __init__(self, member, is_open):
        self.member, self.is_open = member.rsplit(":", 1), is_open
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            try:
                member = socket.create_connection(self.member)
            except OSError:
                client.close()
                continue
            for ends in (client, member), (member, client):
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and self.is_open.wait():
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class Server:
    """A PostgreSQL server and its Patroni."""

    def __init__(self, name, folder, endpoints, programs):
        self.name, self.folder = name, folder
        self.rest, self.port, self.process = free_port(), free_port(), None
        self.link = threading.Event()
        self.link.set()
        endpoints = [Relay(member, self.link).address for member in endpoints]
        user = {"username": "postgres", "password": "secret"}
        config = {
            "scope": "quorate", "name": name,
            "restapi": {"listen": f"127.0.0.1:{self.rest}",
                        "connect_address": f"127.0.0.1:{self.rest}"},
            "etcd3": {"hosts": endpoints, "use_proxies": True},
            "bootstrap": {
                "dcs": {"ttl": TTL, "loop_wait": LOOP, "retry_timeout": RETRY,
                        "synchronous_mode": True, "postgresql": {"use_pg_rewind": False}},
                "initdb": [{"encoding": "UTF8"}],
                "pg_hba": ["host all all 127.0.0.1/32 trust",
                           "host replication all 127.0.0.1/32 trust"],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{self.port}", "connect_address": f"127.0.0.1:{self.port}",
                "data_dir": f"{folder}/{name}", "bin_dir": str(programs),
                "pgpass": f"{folder}/{name}.pass",
                "authentication": {"superuser": user,
                                   "replication": {"username": "replica", "password": "secret"}},
                "parameters": {"unix_socket_directories": folder, "fsync": "off"},
                "remove_data_directory_on_diverged_timelines": True,
                "remove_data_directory_on_rewind_failure": True,
            },
        }
        # JSON is valid YAML.
        self.config = pathlib.Path(folder, f"{name}.yml")
        self.config.write_text(json.dumps(config))

    def start(self):
        log = open(f"{self.folder}/{self.name}.log", "ab")
        # PostgreSQL does not run as root.
        user = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
        self.process = subprocess.Popen(["patroni", self.config], stdout=log, stderr=log,
                                        start_new_session=True, cwd=self.folder, **user)

    def is_a(self, part):
        try:
            place = f"http://127.0.0.1:{self.rest}/{part}"
            with urllib.request.urlopen(place, timeout=2) as answer:
                return answer.status == 200
        except (OSError, urllib.error.URLError):
            return False

    def kill(self):
        """Kills Patroni and all processes of its PostgreSQL server at once."""
        import psutil
        pidfile = pathlib.Path(self.folder, self.name, "postmaster.pid")
        processes = [psutil.Process(self.process.pid)]
        # While Patroni shuts down, the server may be gone already.
        with contextlib.suppress(FileNotFoundError, psutil.NoSuchProcess):
            server = psutil.Process(int(pidfile.read_text().split()[0]))
            processes += [server, *server.children(True)]
        for process in processes:
            try:
                process.kill()
            except psutil.NoSuchProcess:
                pass
        self.process.wait()

    def end(self):
        if self.process and self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(20)
            except subprocess.TimeoutExpired:
                self.kill()


class Writer(threading.Thread):
    """A client that writes consecutive numbers to the current primary."""

    def __init__(self, servers, psycopg2):
        super().__init__(daemon=True)
        self.servers, self.psycopg2 = servers, psycopg2
        self.confirmed, self.stops, self.two = [], False, None

    def connect(self, server):
        return self.psycopg2.connect(host="127.0.0.1", port=server.port, user="postgres",
                                     dbname="postgres", connect_timeout=2)

    def may_write(self, server):
        """Returns whether PostgreSQL itself accepts writes, regardless of what Patroni reports."""
        try:
            with contextlib.closing(self.connect(server)) as open_, open_.cursor() as cursor:
                cursor.execute("SELECT pg_is_in_recovery()")
                return not cursor.fetchone()[0]
        except self.psycopg2.Error:
            return False

    def run(self):
        number, connection = 0, None
        while not self.stops:
            try:
                if connection is None:
                    primaries = [one for one in self.servers if one.is_a("primary")]
                    if len(primaries) > 1:
                        self.two = [one.name for one in primaries]
                    if not primaries:
                        time.sleep(0.1)
                        continue
                    connection = self.connect(primaries[0])
                    connection.autocommit = True
                number += 1
                with connection.cursor() as cursor:
                    cursor.execute("INSERT INTO numbers VALUES (%s)", (number,))
                self.confirmed.append(number)
                time.sleep(0.01)
            except self.psycopg2.Error:
                connection = None


def primary(servers):
    return next((one for one in servers if one.is_a("primary")), None)


def replicated(servers):
    """Returns whether a failover to a replica would lose no writes."""
    return primary(servers) and any(one.is_a("sync") for one in servers)


def cut(servers, writer):
    """Partitions the primary from the group. It must step down before the replica takes over."""
    wait("a primary", 120, lambda: primary(servers))
    old = primary(servers)
    new = next(one for one in servers if one is not old)
    old.link.clear()
    took = wait("a new primary", FAILOVER, lambda: writer.may_write(new))
    if writer.may_write(old):
        writer.two = [old.name, new.name]
    print(f"cut PostgreSQL {old.name} off: a new primary after {took:.1f} s", flush=True)
    old.link.set()
    before = len(writer.confirmed)
    wait("a write after that", FAILOVER, lambda: len(writer.confirmed) > before + 10)


def play(store, servers, faults, psycopg2):
    for server in servers:
        server.start()
        wait("the first primary", 180, lambda: primary(servers))
    wait("a synchronous replica", 180, lambda: replicated(servers))
    writer = Writer(servers, psycopg2)
    with writer.connect(primary(servers)) as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE numbers (number int PRIMARY KEY)")
    writer.start()
    for fault in (fault for fault in faults if fault != "cut"):
        kills_primary, kills_leader = fault != "leader", fault != "primary"
        enough = len(writer.confirmed) + 50
        wait("some writes", 120, lambda: len(writer.confirmed) > enough)
        wait("a leader and a primary", 120, lambda: store.leader() and primary(servers))
        killed, leader = primary(servers), store.leader()
        if kills_leader:
            store.kill(leader)
        if kills_primary:
            killed.kill()
        before = len(writer.confirmed)
        took = wait("a write after that", FAILOVER, lambda: len(writer.confirmed) > before + 10)
        told = [f"PostgreSQL {killed.name}"] * kills_primary + [f"leader {leader}"] * kills_leader
        print(f"killed {' and '.join(told)}: writes again after {took:.1f} s", flush=True)
        if kills_leader:
            store.restart(leader)
        if kills_primary:
            killed.start()
        wait("a synchronous replica", 180, lambda: replicated(servers))
    if "cut" in faults:
        cut(servers, writer)
    writer.stops = True
    writer.join()
    with writer.connect(primary(servers)) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT number FROM numbers")
        there = {number for (number,) in cursor.fetchall()}
    lost = [number for number in writer.confirmed if number not in there]
    if lost or writer.two:
        raise SystemExit(f"failed: lost {lost[:10]}, two primaries: {writer.two}")
    print(f"holds: {len(writer.confirmed)} confirmed writes are there, and there was one primary")


def main():
    words = argparse.ArgumentParser(description=__doc__,
                                    formatter_class=argparse.RawDescriptionHelpFormatter)
    words.add_argument("--quorate", default=str(ROOT / "target/release/quorate-store"))
    faults = ["primary", "leader", "both", "cut"]
    words.add_argument("--faults", nargs="+", choices=faults, default=faults,
                       help="whom to kill, in this order; cut partitions the primary at the end")
    asked = words.parse_args()
    if not shutil.which("patroni"):
        sys.exit("patroni is not installed here")
    try:
        import etcd, psycopg2  # noqa: F401, E401
    except ImportError as error:
        sys.exit(f"{error}: run it with the Python of the system")
    programs = postgres_folder()
    folder = tempfile.mkdtemp(prefix="quorate-patroni-")
    os.chmod(folder, 0o777)
    store, servers = Store(asked.quorate, f"{folder}/store"), []
    try:
        servers = [Server(name, folder, store.endpoints, programs) for name in ("a", "b")]
        play(store, servers, asked.faults, psycopg2)
    except BaseException:
        for log in pathlib.Path(folder).glob("*.log"):
            last = "\n".join(log.read_text().splitlines()[-15:])
            print(f"== {log.name}\n{last}", file=sys.stderr)
        raise
    finally:
        for server in servers:
            server.end()
        store.end()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
