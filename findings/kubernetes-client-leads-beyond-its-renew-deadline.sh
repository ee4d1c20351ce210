#!/usr/bin/env bash
# One would expect: a leader that cannot renew its lease within `renew_deadline` stops leading before
# the lease ends and another candidate starts.
# What happens: the Python client kubernetes 37.0.3 looks at the deadline only between requests, which
# have no timeout. While one answer of the API server is slow, two candidates lead.
set -uo pipefail
package=kubernetes version=37.0.3

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip install --quiet --no-compile --target lib "$package==$version" >pip.log 2>&1 ||
  cannot "pip cannot install $package $version"

cat >candidates.py <<'EOF'
import http.server, json, os, threading, time
from kubernetes import client
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.configmaplock import ConfigMapLock

stored, leaders, slow, guard = {}, set(), ["a"], threading.Lock()


class ApiServer(http.server.BaseHTTPRequestHandler):
    """It keeps one ConfigMap. Its answer to the first renewal of a takes eight seconds."""

    def answer(self, code, body):
        data = json.dumps(body if code < 300 else {"code": code}).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        self.answer(200 if stored else 404, stored)

    def do_PUT(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with guard:
            version = stored.get("metadata", {}).get("resourceVersion")
            is_current = body["metadata"].get("resourceVersion") == version
            if is_current:
                body["metadata"]["resourceVersion"] = str(int(version or 0) + 1)
                stored.update(body)
        if self.command == "PUT" and slow and slow.pop():
            time.sleep(8)
        self.answer(409 if not is_current else 200 if self.command == "PUT" else 201, body)

    do_POST = do_PUT

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), ApiServer)
threading.Thread(target=server.serve_forever, daemon=True).start()
client.Configuration.set_default(client.Configuration(host=f"http://127.0.0.1:{server.server_port}"))


def campaign(name):
    lock = ConfigMapLock("leader", "default", name)
    config = electionconfig.Config(lock, 3, 2, 1, lambda: leaders.add(name), lambda: leaders.discard(name))
    threading.Thread(target=leaderelection.LeaderElection(config).run, daemon=True).start()
    end = time.time() + 20
    while name not in leaders and time.time() < end:
        time.sleep(0.05)


campaign("a")
campaign("b")
print(f"with a lease of 3 s and a deadline of 2 s, started and not stopped: {sorted(leaders)}", flush=True)
os._exit(0 if leaders == {"a", "b"} else 1)
EOF
result=$(PYTHONPATH=lib python3 candidates.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
