"""etcd, the API server and the controllers of Kubernetes, on the loopback of this network namespace."""

import json
import os
import secrets
import ssl
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

Object = dict[str, Any]
T = TypeVar("T")

URL = "https://127.0.0.1:6443"
CONTROLLERS = "statefulset,job,serviceaccount,garbagecollector,pvc-protection,disruption"


def run(*command: str | Path, stdin: str = "") -> str:
    """Returns the output of a command that has to succeed."""
    ended = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, f"{' '.join(map(str, command))}\n{ended.stdout}{ended.stderr}"
    return ended.stdout


def wait(what: str, find: Callable[[], T | None], seconds: int = 240) -> T:
    """Calls `find` until it returns something true. Its errors count as false."""
    deadline = time.monotonic() + seconds
    last_error = None
    while time.monotonic() < deadline:
        try:
            if found := find():
                return found
        except (OSError, AssertionError) as error:
            last_error = error
        time.sleep(0.5)
    raise AssertionError(f"waited in vain for {what}") from last_error


class ControlPlane:
    """Its processes end with the namespace."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.token = secrets.token_hex()
        key, certificate, tokens = folder / "api.key", folder / "api.crt", folder / "tokens"
        options = "req -x509 -newkey rsa:2048 -nodes -subj /CN=api -addext subjectAltName=IP:127.0.0.1"
        run("openssl", *options.split(), "-keyout", key, "-out", certificate)
        tokens.write_text(f"{self.token},admin,admin,system:masters\n")
        self.tls = ssl.create_default_context(cafile=certificate)

        self.start("etcd", f"--data-dir={folder}/etcd", "--unsafe-no-fsync")
        self.start(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--bind-address=127.0.0.1",
            "--advertise-address=10.244.0.1",
            "--service-cluster-ip-range=10.96.0.0/16",
            f"--tls-cert-file={certificate}",
            f"--tls-private-key-file={key}",
            f"--token-auth-file={tokens}",
            f"--service-account-issuer={URL}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
        )
        wait("the API server", lambda: self.call("GET", "/api/v1/namespaces/default"))

        config = folder / "kubeconfig"
        config.touch(0o600)
        os.environ["KUBECONFIG"] = str(config)
        run("kubectl", "config", "set-cluster", "check", f"--server={URL}", f"--certificate-authority={certificate}")
        run("kubectl", "config", "set-credentials", "admin", f"--token={self.token}")
        run("kubectl", "config", "set-context", "check", "--cluster=check", "--user=admin")
        run("kubectl", "config", "use-context", "check")
        options = f"--controllers={CONTROLLERS} --leader-elect=false --secure-port=0"
        self.start("kube-controller-manager", f"--kubeconfig={config}", *options.split())

    def start(self, *command: str) -> None:
        with (self.folder / f"{command[0]}.log").open("w") as log:
            subprocess.Popen(command, stdout=log, stderr=log)

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(URL + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=30, context=self.tls) as response:
            answer: Object = json.load(response)
            return answer

    def get(self, namespace: str, kind: str, name: str = "") -> Object:
        """An object of the core API, or the list of all of a kind."""
        return self.call("GET", f"/api/v1/namespaces/{namespace}/{kind}/{name}")
