"""Tests Kubernetes on a Quorate group. run.sh installs the dependencies and runs this script."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from control_plane import CONFIG_MAPS, ControlPlane, Refused, program
import groups
from groups import run, until

WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
KILLS = 3
BEGAN = time.monotonic()


def passed(what):
    print(f"ok after {time.monotonic() - BEGAN:3.0f} s: {what}", flush=True)


def version(item):
    return int(item["metadata"]["resourceVersion"])


def by_name(items):
    return {one["metadata"]["name"]: (one["metadata"]["uid"], version(one), one.get("data"))
            for one in items if one["metadata"]["name"] != "kube-root-ca.crt"}


def objects(api):
    """The objects of this test, with their identities, versions and data."""
    lists = [until(f"{path} is listed", lambda: api.ask("GET", path))
             for path in (CONFIG_MAPS, WIDGETS)]
    return [by_name(one["items"]) for one in lists]


def status_of(api, path):
    try:
        return api.ask("GET", path) and 200
    except Refused as refused:
        return refused.status


def populate(api):
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    api.ask("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": "widgets.example.com"},
        "spec": {
            "group": "example.com", "scope": "Namespaced",
            "names": {"plural": "widgets", "kind": "Widget"},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": schema}}],
        },
    })
    until("the custom resource is served", lambda: api.ask("GET", WIDGETS))
    for number in range(50):
        api.create(f"first-{number}", 900_000 if number == 0 else 2000)
        widget = {"apiVersion": "example.com/v1", "kind": "Widget", "data": number}
        api.ask("POST", WIDGETS, {**widget, "metadata": {"name": f"widget-{number}"}})
    assert [len(one) for one in objects(api)] == [50, 50]


def custom_resources(api):
    old = api.ask("GET", f"{WIDGETS}/widget-1")
    assert version(api.ask("PATCH", f"{WIDGETS}/widget-1", {"data": "new"})) > version(old)
    try:
        api.ask("PUT", f"{WIDGETS}/widget-1", old)
        raise AssertionError("an update of an old version was accepted")
    except Refused as refused:
        assert refused.status == 409, refused
    api.ask("DELETE", f"{WIDGETS}/widget-2")
    widgets = objects(api)[1]
    assert widgets["widget-1"][2] == "new" and "widget-2" not in widgets
    passed("custom resources are patched and deleted, and a stale update is refused")


def lists(api):
    query = "sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
    for path, listed in zip((CONFIG_MAPS, WIDGETS), objects(api)):
        streamed = []
        for event in api.watch(path, f"{query}&timeoutSeconds=30"):
            assert event["type"] != "ERROR", f"the streaming list has failed: {event['object']}"
            if event["type"] == "BOOKMARK":
                break
            streamed.append(event["object"])
        assert event["object"]["metadata"]["annotations"]["k8s.io/initial-events-end"] == "true"
        assert by_name(streamed) == listed, "a streaming list differs from a list"
        page = api.ask("GET", f"{path}?limit=7")
        paged = page["items"]
        while token := page["metadata"].get("continue"):
            page = api.ask("GET", f"{path}?limit=7&continue={token}")
            paged += page["items"]
        assert by_name(paged) == listed, "the pages differ from a list"
    passed("streaming lists and lists in pages have all objects")


def controllers(api):
    api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "app"}})
    until("there is a service account",
          lambda: api.ask("GET", "/api/v1/namespaces/app/serviceaccounts/default"))
    kubectl = [program("kubectl"), f"--kubeconfig={api.kubeconfig}", f"--cache-dir={api.folder}"]
    run(*kubectl, "-n", "app", "create", "deployment", "web", "--image=none", "--replicas=10")
    until("there are ten pods",
          lambda: len(api.ask("GET", "/api/v1/namespaces/app/pods")["items"]) == 10)
    api.ask("DELETE", "/api/v1/namespaces/app")
    until("the namespace is gone", lambda: status_of(api, "/api/v1/namespaces/app") == 404)
    passed("the controllers make the pods of a deployment, and delete their namespace")


def compaction(api, store):
    old = version(api.create("before-compaction"))
    exact = f"{CONFIG_MAPS}?resourceVersionMatch=Exact&resourceVersion={old}"
    assert status_of(api, exact) == 200
    api.create("after-compaction")

    def is_compacted():
        try:
            store.call("kv/range", {"key": "AA==", "revision": old})
        except OSError as error:
            return hasattr(error, "read") and b"compacted" in error.read()

    until("the apiserver has compacted the store", is_compacted)
    until("the old list has expired", lambda: status_of(api, exact) == 410)
    passed("the apiserver compacts the store, and a list of an old version expires")


def kills(api, store):
    acknowledged, events, stop = [], [], threading.Event()
    start = version(api.ask("GET", CONFIG_MAPS))

    def write(writer):
        for number in itertools.takewhile(lambda _: not stop.wait(0.02), itertools.count()):
            with contextlib.suppress(OSError):
                acknowledged.append(api.create(f"kill-{writer}-{number}", 100))

    def watch():
        while not stop.is_set() or by_name(acknowledged).keys() - by_name(events).keys():
            assert time.monotonic() < deadline, "the event of an acknowledged object is lost"
            last = version(events[-1]) if events else start
            for event in api.watch(CONFIG_MAPS, f"resourceVersion={last}&timeoutSeconds=3"):
                assert event["type"] == "ADDED", event
                events.append(event["object"])

    def progress():
        goal = len(acknowledged) + 30
        until("writes go on", lambda: len(acknowledged) >= goal)

    deadline = float("inf")
    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write, writer) for writer in range(3)]
        watcher = pool.submit(watch)
        try:
            for _ in range(KILLS):
                progress()
                store.kill(store.leader())
                # Beside a traitor, a second fault may stop the group until the restart.
                if not isinstance(store, groups.GatewayGroup):
                    progress()
                store.start()
                store.ready()
            progress()
        finally:
            deadline = time.monotonic() + 60
            stop.set()
        for one in [*writers, watcher]:
            one.result()
    written = by_name(acknowledged).items()
    assert written <= objects(api)[0].items(), "an acknowledged object is lost"
    # The watch may have ended before the last write was acknowledged.
    watch()
    assert written <= by_name(events).items(), "an event differs from its object"
    assert all(version(a) < version(b) for a, b in zip(events, events[1:])), "events out of order"
    passed(f"{KILLS} kills of the leader lose none of {len(written)} objects, and no event")


def kubeadm(folder, store):
    def complaints(endpoints):
        (folder / "kubeadm.json").write_text(json.dumps({
            "apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration",
            "kubernetesVersion": "v1.34.3", "etcd": {"external": {"endpoints": endpoints}},
        }) + "\n---\n" + json.dumps({
            "apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "InitConfiguration",
            "localAPIEndpoint": {"advertiseAddress": "192.0.2.1"},
        }))
        command = [program("kubeadm"), "init", "phase", "preflight", "--dry-run", "--v=1",
                   "--config", folder / "kubeadm.json", "--ignore-preflight-errors=IsPrivilegedUser"]
        # This machine is not a Kubernetes node, so other checks fail.
        done = subprocess.run(command, capture_output=True, text=True, timeout=120,
                              env={**os.environ, "KUBEADM_INIT_DRYRUN_DIR": str(folder)})
        said = done.stdout + done.stderr
        assert "validating the external etcd version" in said, said
        return [line for line in said.splitlines() if "ExternalEtcdVersion" in line]

    assert not (found := complaints(store.endpoints)), found
    passed("kubeadm accepts the version of the store")


def backup(quorate, store, file):
    run(quorate, "backup", "--from", store.endpoints[0].removeprefix("http://"), file)
    return file


def free_port():
    """A port for p0, such that those of the other members, up to 50 higher, are free too."""
    def is_free(port):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return True

    return next(port for port in range(25000 + os.getpid() % 20 * 50, 32000, 50)
                if all(map(is_free, range(port, port + 50))))


def main(quorate, folder, traitor):
    protocol = {"protocol": "simplex", "traitor": traitor} if traitor else {}
    has_etcd = shutil.which("etcd") and shutil.which("etcdctl")
    options, snapshot = ["--port", free_port()], None
    if has_etcd:
        snapshot = folder / "etcd.db"
        with groups.etcd(folder / "etcd") as store:
            with ControlPlane(folder / "api", store) as api:
                populate(api)
                before = objects(api)
            run("etcdctl", "--endpoints", store.endpoints[0], "snapshot", "save", snapshot)
    else:
        print("skipped: the way from etcd and back: etcd or etcdctl is missing")
    with contextlib.ExitStack() as stack:
        store = groups.quorate(folder / "store", quorate, snapshot, options, **protocol)
        stack.enter_context(store)
        with ControlPlane(folder / "api", store, "--etcd-compaction-interval=8s",
                          controllers=True) as api:
            if has_etcd:
                assert objects(api) == before, "the objects differ from those in etcd"
                passed("all objects have come from etcd, with their versions")
            else:
                populate(api)
            custom_resources(api)
            lists(api)
            kubeadm(folder, store)
            controllers(api)
            compaction(api, store)
            kills(api, store)
            before, snapshot = objects(api), backup(quorate, store, folder / "backup.db")
            api.create("after-backup")
            store.kill()
            store = groups.quorate(folder / "new", quorate, snapshot, options, **protocol)
            stack.enter_context(store)
            until("the apiserver shows the backup", lambda: objects(api) == before)
            assert status_of(api, f"{CONFIG_MAPS}/after-backup") == 404
            api.create("after-restore")
            before = objects(api)
            passed("a backup is restored under the running apiserver")
        snapshot = backup(quorate, store, folder / "last.db")
    if has_etcd:
        with groups.etcd(folder / "back", snapshot) as store, ControlPlane(folder / "api", store) as api:
            assert objects(api) == before, "the objects differ from those in Quorate"
            api.create("on-etcd")
            passed("all objects have gone back to etcd, with their versions")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended"))
    with tempfile.TemporaryDirectory(prefix="quorate-kubernetes-") as temporary:
        try:
            main(Path(sys.argv[1]).resolve(), Path(temporary), "".join(sys.argv[2:]))
        except Exception:
            for log in sorted(Path(temporary).glob("*/*.log")):
                lines = log.read_text(errors="replace").splitlines()[-5:]
                print(f"-- {log.relative_to(temporary)}", *(line[:250] for line in lines), sep="\n")
            raise
