"""A stand-in for the scheduler and the kubelet: runs each pod at a new address, probes it, restarts it, and stops it when it is deleted."""

import contextlib
import http.client
import ipaddress
import ssl
import subprocess
import threading
import time
from pathlib import Path

from control_plane import ControlPlane, Object
from network import GATEWAY, connect_pod, disconnect_pod, spawn
from sandbox import Sandbox


class Pod:
    def __init__(self, api: ControlPlane, pod: Object, folder: Path, address: str) -> None:
        self.api = api
        self.spec = pod["spec"]
        self.name = pod["metadata"]["name"]
        self.namespace = pod["metadata"]["namespace"]
        self.uid = pod["metadata"]["uid"]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.log = folder.with_name(f"{self.namespace}.{self.name}.log")
        self.sandbox = Sandbox(api, pod, folder, address)
        self.process: subprocess.Popen[bytes] | None = None
        self.is_deleted = threading.Event()

    def run(self) -> None:
        network = (self.sandbox.folder.name, self.sandbox.address)
        connect_pod(*network)
        has_succeeded = False
        while not has_succeeded and not self.is_deleted.is_set():
            has_succeeded = self.run_container() == 0 and self.spec["restartPolicy"] != "Always"
            self.report("Succeeded" if has_succeeded else "Running", is_ready=False)
            self.is_deleted.wait(2)
        self.is_deleted.wait()
        disconnect_pod(*network)
        with contextlib.suppress(OSError):
            self.api.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def run_container(self) -> int:
        container = self.sandbox.container
        command = container.get("command", ["gossamer"]) + container.get("args", [])
        with self.log.open("a") as log:
            print(f"=== starts at {self.sandbox.address}", file=log, flush=True)
            # In a session of its own, it gets its own share of the processor, as a container does.
            process = subprocess.Popen(self.sandbox.wrap(command), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.process = process
        self.report("Running", is_ready=False)
        if "readinessProbe" in container:
            spawn(self.follow_probes, process)
        while process.poll() is None:
            if self.is_deleted.wait(0.2):
                self.stop(process)
        return process.returncode

    def stop(self, process: subprocess.Popen[bytes]) -> None:
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if lifecycle := self.sandbox.container.get("lifecycle"):
            subprocess.run(self.sandbox.wrap(lifecycle["preStop"]["exec"]["command"]), check=False)
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(deadline - time.monotonic())
        process.kill()
        process.wait()

    def follow_probes(self, process: subprocess.Popen[bytes]) -> None:
        """The liveness probe has the path of the startup probe, and is not repeated."""
        startup, readiness = self.sandbox.container["startupProbe"], self.sandbox.container["readinessProbe"]
        while process.poll() is None and not self.probe(startup):
            time.sleep(startup["periodSeconds"])
        is_ready, failures = False, 0
        while process.poll() is None:
            failures = 0 if self.probe(readiness) else failures + 1
            was_ready, is_ready = is_ready, failures == 0 or (is_ready and failures < readiness["failureThreshold"])
            if is_ready != was_ready:
                self.report("Running", is_ready=is_ready)
            time.sleep(readiness["periodSeconds"])

    def probe(self, probe: Object) -> bool:
        request = probe["httpGet"]
        port = next(port["containerPort"] for port in self.sandbox.container["ports"] if port["name"] == request["port"])
        connection = http.client.HTTPConnection(self.sandbox.address, port, probe["timeoutSeconds"])
        if request["scheme"] == "HTTPS":
            unverified = ssl.create_default_context()
            unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(self.sandbox.address, port, timeout=probe["timeoutSeconds"], context=unverified)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", request["path"])
            return connection.getresponse().status < 400
        return False

    def report(self, phase: str, *, is_ready: bool) -> None:
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
        status = {"phase": phase, "podIP": self.sandbox.address, "conditions": [ready]}
        # The pod may be gone.
        with contextlib.suppress(OSError):
            self.api.call("PATCH", f"{self.path}/status", {"metadata": {"uid": self.uid}, "status": status})


class Kubelet:
    def __init__(self, api: ControlPlane, folder: Path) -> None:
        self.api = api
        self.folder = folder
        self.pods: dict[str, Pod] = {}
        # Pods run only in these namespaces, and unless their name is held.
        self.namespaces: set[str] = set()
        self.held: set[str] = set()
        spawn(self.follow)

    def follow(self) -> None:
        while True:
            listed = self.api.call("GET", "/api/v1/pods")["items"]
            wanted = {pod["metadata"]["uid"]: pod for pod in listed if "deletionTimestamp" not in pod["metadata"]}
            for uid, pod in wanted.items():
                if uid not in self.pods and pod["metadata"]["namespace"] in self.namespaces and pod["metadata"]["name"] not in self.held:
                    # A Secret or a claim may not be there yet.
                    with contextlib.suppress(OSError):
                        self.start(pod)
            for uid in self.pods.keys() - wanted.keys():
                self.pods[uid].is_deleted.set()
            time.sleep(0.3)

    def start(self, pod: Object) -> None:
        number = len(self.pods) + 1
        folder = self.folder / f"pod{number}"
        if not all(self.is_claim_usable(pod, volume) for volume in pod["spec"]["volumes"]):
            return
        started = Pod(self.api, pod, folder, str(ipaddress.ip_address(GATEWAY) + number))
        self.pods[started.uid] = started
        spawn(started.run)
        self.api.call("POST", f"{started.path}/binding", {"metadata": {"name": started.name}, "target": {"name": "node"}})

    def is_claim_usable(self, pod: Object, volume: Object) -> bool:
        if not (claim := volume.get("persistentVolumeClaim")):
            return True
        found = self.api.get(pod["metadata"]["namespace"], "persistentvolumeclaims", claim["claimName"])
        return "deletionTimestamp" not in found["metadata"]

    def list_running(self, namespace: str) -> dict[str, Pod]:
        pods = list(self.pods.values())
        return {pod.name: pod for pod in pods if pod.namespace == namespace and not pod.is_deleted.is_set()}
