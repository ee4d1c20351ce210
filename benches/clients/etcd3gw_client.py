"""Tests keys, leases, locks, watches and transactions with the JSON client etcd3gw (PyPI)."""
import sys
import threading

import etcd3gw

host, port = sys.argv[1].split(":")
client = etcd3gw.client(host=host, port=int(port))

client.put("gw/key", "one")
assert client.get("gw/key") == [b"one"]
assert client.create("gw/new", "1") and not client.create("gw/new", "2")
assert client.replace("gw/new", "1", "3") and client.get("gw/new") == [b"3"]

lease = client.lease(ttl=10)
client.put("gw/mortal", "x", lease=lease)
assert lease.keys() == [b"gw/mortal"] and lease.refresh() == 10
lease.revoke()
assert client.get("gw/mortal") == [] and lease.ttl() == -1

with client.lock("gw", ttl=10) as lock:
    assert lock.is_acquired()
    assert not client.lock("gw", ttl=10).acquire()

events, cancel = client.watch_prefix("gw/w")
threading.Timer(0.1, lambda: [client.put(f"gw/w{at}", str(at)) for at in range(3)]).start()
seen = [next(events)["kv"]["value"] for _ in range(3)]
cancel()
assert seen == [b"0", b"1", b"2"], seen
print("holds: etcd3gw 2.7.0")
