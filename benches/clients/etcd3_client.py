"""Tests keys, leases, locks, watches and transactions with the gRPC client etcd3 (PyPI)."""
import sys
import threading

import etcd3

# gRPC's C core takes a list of endpoints as one target, and sends that list as the authority.
host, port = f"ipv4:{sys.argv[1]}".rsplit(":", 1)
client = etcd3.client(host=host, port=int(port))

client.put("py/key", "one")
assert client.get("py/key")[0] == b"one"
change = [client.transactions.put("py/key", "two")]
compare = [client.transactions.value("py/key") == "one"]
assert client.transaction(compare=compare, success=change, failure=[])[0]
assert not client.transaction(compare=compare, success=change, failure=[])[0]

lease = client.lease(10)
client.put("py/mortal", "x", lease)
assert lease.granted_ttl == 10 and lease.keys == [b"py/mortal"]
lease.refresh()
lease.revoke()
assert client.get("py/mortal") == (None, None)

with client.lock("py", ttl=10) as lock:
    assert lock.is_acquired()

events, cancel = client.watch_prefix("py/w")
threading.Timer(0.1, lambda: [client.put(f"py/w{at}", str(at)) for at in range(3)]).start()
seen = [next(events).value for _ in range(3)]
cancel()
assert seen == [b"0", b"1", b"2"], seen
assert sorted(member.name for member in client.members) == sys.argv[2:]
print("holds: etcd3 0.12.0 (Python)")
