#!/usr/bin/env bash
# One would expect: a vote counts only in the term for which it was given.
# What happens: a candidate of raftos 0.2.6 also counts a late vote from its earlier candidacy. Two
# of three members then lead the same term, though no message is lost or repeated.
set -uo pipefail
package=raftos version=0.2.6

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
# Its pins are of 2016. Cryptography is optional, and msgpack is only imported.
python3 -m pip -qq --disable-pip-version-check install --target lib --no-deps \
  "$package==$version" msgpack==1.1.0 || cannot "pip cannot install $package $version"

cat >group.py <<'EOF'
import asyncio, logging, sys
logging.disable()
import raftos, raftos.serializers, raftos.server

# Since Python 3.10 a queue takes no loop. The timers are so long that only the program fires them.
asyncio.Queue = lambda loop, plain=asyncio.Queue: plain()
raftos.configure({"log_path": "data", "heartbeat_interval": 3600,
                  "serializer": raftos.serializers.JSONSerializer})
NAMES, group, links = "abc", {}, {}

def time_out(name):
    group[name].state.state.election_timer.callback()

async def deliver(sender, receiver):
    """Hands over the oldest datagram of a link."""
    await asyncio.sleep(0)
    while not group[sender].requests.empty():
        sent = group[sender].requests.get_nowait()
        links.setdefault((sender, sent["destination"][0]), []).append(sent["data"])
    group[receiver].request_handler({**links[sender, receiver].pop(0), "sender": (sender, 1)})

async def main():
    for name in NAMES:  # As raftos.register does, but without a socket.
        node = group[name] = raftos.server.Node((name, 1), asyncio.get_running_loop())
        node.state.start()
        for other in NAMES.replace(name, ""):
            node.update_cluster((other, 1))
    time_out("a")
    await deliver("a", "b")  # b votes in term 1, and its answer is slow.
    time_out("a")  # a gives up,
    time_out("a")  # and stands for term 2.
    time_out("b")  # So does b, and c elects it.
    await deliver("b", "c")
    await deliver("c", "b")
    await deliver("b", "a")
    return {name: node.state.storage.term for name, node in group.items()
            if isinstance(node.state.state, raftos.state.Leader)}

leaders = asyncio.run(main())
print(f"a got only a vote of term 1; leaders and their terms: {leaders}")
sys.exit(leaders != {"a": 2, "b": 2})
EOF
result=$(PYTHONPATH=lib python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
