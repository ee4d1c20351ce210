"""Runs kube-apiserver and the controller manager on a store, and provides a small API client."""

import http.client
import json
import os
import ssl
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "etcd"))
from groups import Group, ports, run, until

TOKEN = "test"
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


def program(name):
    """Returns the path of a Kubernetes binary in the directory KUBERNETES_BIN."""
    return Path(os.environ["KUBERNETES_BIN"], name)


class Refused(OSError):
    """An HTTP response with a status other than 2xx."""

    def __init__(self, status, text):
        super().__init__(f"{status}: {text[:300]}")
        self.status = status


class ControlPlane(Group):
    """A context manager that starts the control plane and waits until it is ready."""

    def __init__(self, folder, store, *options, controllers=False):
        folder.mkdir(exist_ok=True)
        (self.port,), self.local = ports(1), threading.local()
        key, tokens, self.kubeconfig = folder / "sa.key", folder / "tokens", folder / "kubeconfig"
        if not key.exists():
            run("openssl", "genrsa", "-out", key, "2048")
        tokens.write_text(f"{TOKEN},admin,1,system:masters\n")
        url = f"https://127.0.0.1:{self.port}"
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": {"server": url, "insecure-skip-tls-verify": True}}],
            "users": [{"name": "c", "user": {"token": TOKEN}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
        }))
        super().__init__(folder, [[
            program("kube-apiserver"), f"--etcd-servers={','.join(store.endpoints)}",
            f"--cert-dir={folder}", f"--secure-port={self.port}", "--bind-address=127.0.0.1",
            "--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.0.0.0/24",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            "--service-account-issuer=test", f"--token-auth-file={tokens}",
            "--authorization-mode=RBAC", *options,
        ]], [url])
        self.manager = controllers and [
            program("kube-controller-manager"), f"--kubeconfig={self.kubeconfig}",
            "--secure-port=0", "--leader-elect=false", f"--service-account-private-key-file={key}",
            f"--flex-volume-plugin-dir={folder}/plugins", "--feature-gates=WatchListClient=true",
        ]

    def __enter__(self):
        try:
            self.start()
            until("the apiserver is ready", lambda: self.send("GET", "/readyz").read() == b"ok")
            until("there is a namespace", lambda: self.ask("GET", "/api/v1/namespaces/default"))
            if self.manager:
                self.commands.append(self.manager)
                self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def connect(self):
        # The apiserver makes its own certificate.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=context)

    def send(self, method, path, body=None, connection=None):
        """Sends a request, by default on the connection of this thread."""
        if not connection:
            connection = self.local.connection = getattr(self.local, "connection", self.connect())
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}
        try:
            connection.request(method, path, body and json.dumps(body), headers)
            answer = connection.getresponse()
        except OSError:
            connection.close()
            raise
        if answer.status >= 300:
            raise Refused(answer.status, answer.read().decode())
        return answer

    def ask(self, method, path, body=None):
        return json.load(self.send(method, path, body))

    def watch(self, path, query):
        """Yields the events of a watch until the apiserver ends it."""
        connection = self.connect()
        try:
            yield from map(json.loads, self.send("GET", f"{path}?watch=1&{query}", None, connection))
        finally:
            connection.close()

    def create(self, name, size=2000):
        """Creates a ConfigMap with `size` bytes of data."""
        return self.ask("POST", CONFIG_MAPS, {"metadata": {"name": name}, "data": {"d": "x" * size}})
