"""Starts etcd or Quorate groups on loopback, for the benchmark scripts."""

import base64
import json
import os
import re
import shutil
import socket
import subprocess
import time
import urllib.request
from pathlib import Path

TICKS = os.sysconf("SC_CLK_TCK")
READY_SECONDS = 120
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def ports(many):
    """Returns free ports. All stay bound until the last is found, so they are distinct."""
    held = [socket.create_server(("127.0.0.1", 0)) for _ in range(many)]
    found = [one.getsockname()[1] for one in held]
    for one in held:
        one.close()
    return found


def until(what, condition, seconds=READY_SECONDS):
    """Waits until the condition returns a true value. An OSError counts as false."""
    end, last = time.monotonic() + seconds, None
    while time.monotonic() < end:
        try:
            if last := condition():
                return last
        except OSError as error:
            last = error
        time.sleep(0.1)
    raise TimeoutError(f"not within {seconds} s: {what} ({last})")


def run(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))}: {done.stderr}")
    return done.stdout


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Group:
    """A context manager for the processes of a group, with their client addresses."""

    def __init__(self, folder, commands, endpoints):
        self.folder, self.commands, self.endpoints = folder, commands, endpoints
        self.processes = {}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        """Starts the members that are not running."""
        for at, command in enumerate(self.commands):
            if at not in self.processes:
                with open(self.folder / f"p{at}.log", "ab") as log:
                    self.processes[at] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, *members):
        """Kills some members, or all."""
        for at in members or list(self.processes):
            self.processes[at].kill()
            self.processes.pop(at).wait()

    def call(self, path, body, at=0, seconds=10):
        request = urllib.request.Request(f"{self.endpoints[at]}/v3/{path}", json.dumps(body).encode())
        with DIRECT.open(request, timeout=seconds) as answer:
            return json.load(answer)

    def revision(self, at=0):
        return int(self.call("kv/range", {"key": "AA=="}, at)["header"]["revision"])

    def ready(self, seconds=READY_SECONDS):
        """Waits until each member answers a linearizable read."""
        members = range(len(self.endpoints))
        until("all members answer", lambda: all(map(self.revision, members)), seconds)

    def statuses(self):
        return [self.call("maintenance/status", {}, at) for at in range(len(self.endpoints))]

    def term(self):
        return max(int(one["raftTerm"]) for one in self.statuses())

    def leader(self):
        leads = lambda: [at for at, one in enumerate(self.statuses())
                         if one.get("leader") == one["header"]["member_id"]]
        return until("a member leads", leads)[0]

    def proc(self, name):
        return [Path(f"/proc/{one.pid}/{name}").read_text() for one in self.processes.values()]

    def cpu_seconds(self):
        return sum(self.cpu_seconds_each())

    def cpu_seconds_each(self):
        # The command name, in parentheses, may contain spaces.
        fields = [text.rpartition(")")[2].split() for text in self.proc("stat")]
        return [(int(one[11]) + int(one[12])) / TICKS for one in fields]

    def held_mib(self, field="VmHWM"):
        return [int(re.search(rf"{field}:\s+(\d+) kB", text).group(1)) / 1024
                for text in self.proc("status")]


def etcd(folder, snapshot=None):
    """A group of the etcd on the PATH, empty or restored from a snapshot."""
    folder.mkdir(exist_ok=True)
    urls = [f"http://127.0.0.1:{port}" for port in ports(6)]
    peers, clients, commands = urls[:3], urls[3:], []
    members = ",".join(f"p{at}={peers[at]}" for at in range(3))
    for at in range(3):
        member = ["--name", f"p{at}", "--data-dir", folder / f"p{at}", "--initial-cluster", members,
                  "--initial-advertise-peer-urls", peers[at]]
        if snapshot:
            run(shutil.which("etcdutl") or "etcdctl", "snapshot", "restore", snapshot, *member)
        commands.append([
            *("etcd", *member, "--listen-peer-urls", peers[at]),
            *("--listen-client-urls", clients[at], "--advertise-client-urls", clients[at]),
            *("--logger", "zap", "--log-level", "error"),
        ])
    return Group(folder, commands, clients)


class GatewayGroup(Group):
    """Four members on Simplex, and the gateway p4, which is the only endpoint."""

    turn = 0

    def leader(self):
        """Nobody leads for long, so this names the correct members and the gateway in turn."""
        self.turn += 1
        return [3, 0, 4, 1][self.turn % 4]


def quorate(folder, program, snapshot=None, options=(), protocol="raft", traitor=None):
    """A group of Quorate, empty or restored from a snapshot, with options of `up` or `restore`.

    With Simplex, `traitor` says how p2 lies.
    """
    if snapshot:
        run(program, "restore", snapshot, "--protocol", protocol, "--data", folder, *options)
    else:
        run(program, "up", protocol, "--once", "--keep", folder, *options)
    clients = re.findall(r'clients = "(.*)"', (folder / "p0.toml").read_text())
    if protocol == "simplex":
        if traitor:
            (folder / "p2.toml").write_text(f'traitor = "{traitor}"\n' + (folder / "p2.toml").read_text())
        verbs = ["serve", "serve", "traitor" if traitor else "serve", "serve", "gateway"]
        commands = [[program, verb, "--config", folder / f"p{at}.toml"] for at, verb in enumerate(verbs)]
        return GatewayGroup(folder, commands, [f"http://{clients[4]}"])
    commands = [[program, "serve", "--config", folder / f"p{at}.toml"] for at in range(3)]
    return Group(folder, commands, [f"http://{address}" for address in clients])
