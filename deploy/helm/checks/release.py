"""A release of the chart in a namespace that enforces the `restricted` Pod Security Standard, as its user sees it."""

import base64
import json
import os
from pathlib import Path
from typing import Any

import boto3
from control_plane import ControlPlane, Object, run, wait
from kubelet import Kubelet, Pod
from network import Services, is_ready

CHART = Path(__file__).resolve().parents[1] / "gossamer"
VALUES = Path(__file__).resolve().parent / "values"


class Release:
    """Its name is `store`. Its pods run only after `run_pods`."""

    def __init__(self, api: ControlPlane, kubelet: Kubelet, services: Services, namespace: str) -> None:
        self.api = api
        self.kubelet = kubelet
        self.services = services
        self.namespace = namespace
        self.fullname = "store-gossamer"
        self.objects: dict[str, bytes] = {}
        run("kubectl", "create", "namespace", namespace)
        run("kubectl", "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")

    def run_pods(self) -> None:
        self.kubelet.namespaces.add(self.namespace)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        return run("kubectl", "--namespace", self.namespace, *arguments, stdin=stdin)

    def helm(self, *arguments: str | Path) -> str:
        return run("helm", "--namespace", self.namespace, *arguments)

    def install(self, *options: str | Path, chart: Path = CHART) -> str:
        """Installs or upgrades, and returns the notes."""
        return self.helm("upgrade", "--install", "store", chart, *options)

    def get(self, kind: str, name: str) -> Object:
        found: Object = json.loads(self.kubectl("get", kind, name, "--output=json"))
        return found

    def read_secret(self, name: str) -> dict[str, str]:
        return {key: base64.b64decode(value).decode() for key, value in self.get("secret", name)["data"].items()}

    def create_secret(self, name: str, data: dict[str, str]) -> None:
        self.kubectl("create", "secret", "generic", name, *(f"--from-literal={key}={value}" for key, value in data.items()))

    def find_pod(self, ordinal: int) -> Pod:
        return self.kubelet.list_running(self.namespace)[f"{self.fullname}-{ordinal}"]

    def exec(self, ordinal: int, *arguments: str) -> str:
        return run(*self.find_pod(ordinal).sandbox.wrap(["gossamer", *arguments]))

    def await_rollout(self) -> None:
        """Waits until all pods are ready and up to date, and checks that they are in one cluster."""

        def count_ready() -> int:
            stateful_set = self.get("statefulset", self.fullname)
            pods = self.api.get(self.namespace, "pods")["items"]
            revision = stateful_set["status"].get("updateRevision")
            pods = [pod for pod in pods if pod["metadata"]["labels"]["app.kubernetes.io/component"] == "gossamer"]
            assert stateful_set["status"].get("observedGeneration") == stateful_set["metadata"]["generation"]
            assert all(is_ready(pod) and pod["metadata"]["labels"]["controller-revision-hash"] == revision for pod in pods)
            assert len(pods) == stateful_set["spec"]["replicas"]
            return len(pods)

        count = wait("the pods to be ready", count_ready)
        self.await_endpoints(count)
        mark = os.urandom(8).hex()
        self.exec(0, "put", "/etc/hosts", f"marks/{mark}")
        for ordinal in range(1, count):
            assert mark in self.exec(ordinal, "ls", "marks/"), f"pod {ordinal} is in another cluster"

    def find_service(self) -> tuple[str, int]:
        spec = self.get("service", self.fullname)["spec"]
        return spec["clusterIP"], spec["ports"][0]["port"]

    def await_endpoints(self, count: int) -> None:
        addresses = {(self.find_pod(ordinal).sandbox.address, 9000) for ordinal in range(count)}
        service = self.find_service()
        wait("the Service", lambda: set(self.services.endpoints.get(service, [])) == addresses)

    def connect(self, user: str = "", password: str = "") -> Any:
        """An S3 client of the Service, with the SDK's default retries. By default it is the root user."""
        if not user:
            root = self.read_secret(self.fullname)
            user, password = root["rootUser"], root["rootPassword"]
        host, port = self.find_service()
        return boto3.Session(user, password, region_name="us-east-1").client("s3", endpoint_url=f"http://{host}:{port}")

    def write_objects(self) -> None:
        """Writes a small and a large object."""
        s3 = self.connect()
        if not self.objects:
            s3.create_bucket(Bucket="kept")
        for size in [100, 3_000_000]:
            key, content = f"object-{len(self.objects)}", os.urandom(size)
            s3.put_object(Bucket="kept", Key=key, Body=content)
            self.objects[key] = content

    def check_objects(self) -> None:
        s3 = self.connect()
        for key, content in self.objects.items():
            assert s3.get_object(Bucket="kept", Key=key)["Body"].read() == content, key

    def erase_volume(self, ordinal: int) -> None:
        """As the guide says."""
        self.kubectl("delete", "pvc", f"store-{self.fullname}-{ordinal}", "--wait=false")
        self.kubectl("delete", "pod", f"{self.fullname}-{ordinal}")
