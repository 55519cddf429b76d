"""What is checked. Each scenario gets a release that is not installed yet."""

import json
import os
import re
import shutil
import threading
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from control_plane import run, wait
from release import CHART, VALUES, Release

THREE_PODS = "--set=replicas=3"


def expect_error(words: str, action: Callable[..., object], *arguments: object) -> None:
    try:
        action(*arguments)
    except Exception as error:
        if words not in str(error).split("\n", 1)[-1]:
            raise
    else:
        raise AssertionError(f"no error about {words}: {arguments}")


def values(release: Release) -> None:
    """Misspelt values are refused. Those of other charts give pods that the API server admits, and the ignored ones are named."""
    for misspelt in ["replcas=3", "persistence.sise=1Gi", "buckets[0].nmae=a", "auth.rootPasword=a", "global.a=1,replcas=3"]:
        expect_error(re.split(r"[.,]", misspelt)[-1].split("=")[0], release.install, f"--set={misspelt}")
    expect_error("prefx", release.install, "--set=provisioning.buckets[0].lifecycle[0].prefx=tmp/")
    expect_error("8 characters", release.install, "--set=rootPassword=short")
    files = sorted(VALUES.glob("*.yaml"))
    if folder := os.environ.get("GOSSAMER_CHART_VALUES"):
        files += sorted(Path(folder).glob("*.yaml"))
    for file in files:
        notes = release.install("--values", file, "--no-hooks")
        assert "have no effect: " in notes, notes
        pods = wait(f"the pods of {file}", lambda: release.api.get(release.namespace, "pods")["items"], 30)
        assert pods[0]["spec"]["containers"][0]["image"] == "gossamer:latest"
        release.helm("uninstall", "store")
        wait("the pods to end", lambda: not release.api.get(release.namespace, "pods")["items"])
    assert "kind: ServiceMonitor" in release.helm("template", CHART, "--set=metrics.serviceMonitor.enabled=true")

    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    metadata = {"name": release.fullname, "annotations": {"meta.helm.sh/release-name": "store"}}
    release.api.call("POST", f"/api/v1/namespaces/{release.namespace}/persistentvolumeclaims", {"metadata": metadata, "spec": claim})
    expect_error("would delete MinIO's volume", release.install)


def reinstall(release: Release) -> None:
    """Without values there is a store. Its Secrets and objects outlast an upgrade and an uninstall."""
    release.run_pods()
    release.install()
    release.await_rollout()
    release.write_objects()
    names = [release.fullname, f"{release.fullname}-join"]
    secrets = [release.read_secret(name) for name in names]
    release.install("--set=podLabels.changed=yes")
    release.helm("uninstall", "store")
    wait("the pod to end", lambda: not release.api.get(release.namespace, "pods")["items"])
    release.install()
    assert [release.read_secret(name) for name in names] == secrets
    release.await_rollout()
    release.check_objects()


def new_password(release: Release) -> None:
    """An upgrade puts another root password in force, which the setup job needs. The next upgrade restarts nothing."""
    release.run_pods()
    release.install("--set=rootPassword=the-first-password")
    release.await_rollout()
    changed = "--set=rootPassword=the-next-password,defaultBucket.enabled=true,defaultBucket.versioning=true"
    release.install(changed)
    release.await_rollout()
    assert release.connect("admin", "the-next-password").get_bucket_versioning(Bucket="bucket")["Status"] == "Enabled"
    expect_error("SignatureDoesNotMatch", release.connect("admin", "the-first-password").list_buckets)
    template = release.get("statefulset", release.fullname)["spec"]["template"]
    release.install(changed, "--no-hooks")
    assert release.get("statefulset", release.fullname)["spec"]["template"] == template


def existing_secrets(release: Release) -> None:
    """With existing Secrets, the chart renders the same each time, as Argo CD needs. One of them has a certificate."""
    key, certificate = release.api.folder / "pod.key", release.api.folder / "pod.crt"
    options = "req -x509 -newkey rsa:2048 -nodes -subj /CN=store -addext subjectAltName=DNS:s3.example"
    run("openssl", *options.split(), "-addext", "basicConstraints=CA:FALSE", "-keyout", key, "-out", certificate)
    release.create_secret("tls", {"public.crt": certificate.read_text(), "private.key": key.read_text()})
    release.create_secret("root", {"rootUser": "anna", "rootPassword": "annas-password"})
    release.create_secret("join", {"joinSecret": os.urandom(32).hex()})
    given = "--set=existingSecret=root,joinSecret.existingSecret=join,tls.enabled=true,tls.certSecret=tls,buckets[0].name=photos"
    assert release.helm("template", CHART, given) == release.helm("template", CHART, given)
    release.run_pods()
    release.install(given)
    release.await_rollout()
    expect_error("NotFound", release.read_secret, release.fullname)


def create_parent(release: Release, values_file: str) -> Path:
    """A chart that has ours under the alias `minio`, with a value of its own among those of the subchart."""
    parent = release.api.folder / release.namespace
    shutil.copytree(CHART, parent / "charts/gossamer")
    dependency = {"name": "gossamer", "version": "*", "alias": "minio", "condition": "minio.enabled"}
    (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": [dependency]}))
    lines = ["minio:", "enabled: true", "address: of-the-parent", *(VALUES / values_file).read_text().splitlines()]
    (parent / "values.yaml").write_text("\n  ".join(lines))
    release.fullname = "store-minio"
    return parent


def minio_subchart(release: Release) -> None:
    """In place of MinIO's subchart: its Service and Secret, and buckets, users, policies and access keys, also at a second run."""
    parent = create_parent(release, "minio.yaml")
    release.create_secret("reader", {"password": "it's $(secret)"})
    release.run_pods()
    release.install(chart=parent)
    release.install(chart=parent)
    release.await_rollout()
    assert release.find_service()[1] == 9000
    assert "address" in release.get("statefulset", "store-minio")["metadata"]["annotations"]["gossamer/ignored-values"]
    root = release.connect("app", "the-root-password")
    assert root.get_bucket_versioning(Bucket="public")["Status"] == "Enabled"
    assert root.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"]
    release.connect("writer", "writer's \"secret\"").put_object(Bucket="public", Key="a", Body=b"a")
    with urllib.request.urlopen(f"http://{release.find_service()[0]}:9000/public/a") as response:
        assert response.read() == b"a"
    for reader in [release.connect("reader", "it's $(secret)"), release.connect("writers-key", "the-keys-secret")]:
        assert reader.get_object(Bucket="public", Key="a")["Body"].read() == b"a"
        expect_error("AccessDenied", lambda reader=reader: reader.put_object(Bucket="public", Key="b"))
    expect_error("InvalidAccessKeyId", release.connect("console", "console123").list_buckets)


def bitnami_subchart(release: Release) -> None:
    """In place of Bitnami's subchart: its Secret, `defaultBuckets` and `provisioning`, also at a second run."""
    parent = create_parent(release, "bitnami.yaml")
    release.create_secret("people", {"ben": "username=ben\npassword=bens=password\ndisabled=false\npolicies=readwrite,diagnostics"})
    release.run_pods()
    release.install(chart=parent)
    release.install(chart=parent)
    release.await_rollout()
    secret = release.read_secret("store-minio")
    root = release.connect(secret["root-user"], secret["root-password"])
    assert {"app", "media", "logs", "extra"} <= {bucket["Name"] for bucket in root.list_buckets()["Buckets"]}
    assert root.get_bucket_lifecycle_configuration(Bucket="logs")["Rules"][0]["Expiration"] == {"Days": 7}
    assert root.get_bucket_tagging(Bucket="logs")["TagSet"] == [{"Key": "team", "Value": "night shift"}]
    release.connect("ben", "bens=password").put_object(Bucket="app", Key="a")
    anna = release.connect("anna", "annas-password")
    anna.put_object(Bucket="logs", Key="a")
    # In this chart, a statement without an effect denies.
    expect_error("AccessDenied", lambda: anna.put_object(Bucket="logs", Key="closed/a"))


def start_three(release: Release) -> None:
    release.run_pods()
    release.install(THREE_PODS)
    release.await_rollout()
    release.write_objects()


def restart(release: Release) -> None:
    """All pods are killed at once, and return at other addresses."""
    start_three(release)
    for pod in [release.find_pod(ordinal) for ordinal in range(3)]:
        assert pod.process
        pod.process.kill()
    release.kubectl("delete", "pods", "--all", "--force")
    release.await_rollout()
    release.check_objects()


def erase(release: Release) -> None:
    """The first pod loses its volume while the others are down. It waits for them, and founds no second cluster."""
    start_three(release)
    release.install("--set=replicas=0")
    wait("the pods to end", lambda: not release.api.get(release.namespace, "pods")["items"])
    release.kubectl("delete", "pvc", f"store-{release.fullname}-0")
    release.kubelet.held.update(f"{release.fullname}-{ordinal}" for ordinal in [1, 2])
    release.install(THREE_PODS)
    log = release.kubelet.folder / f"{release.namespace}.{release.fullname}-0.log"
    wait("the first pod to wait", lambda: "Waiting for" in log.read_text().split("=== starts")[-1])
    release.kubelet.held.clear()
    release.await_rollout()
    release.check_objects()


def scale(release: Release) -> None:
    """One pod becomes three, and one again as the guide says."""
    release.run_pods()
    release.install()
    release.await_rollout()
    release.write_objects()
    release.install(THREE_PODS)
    release.await_rollout()
    release.exec(0, "status", "--wait", "3")
    release.write_objects()
    for ordinal in [2, 1]:
        release.exec(0, "node", "remove", f"{release.fullname}-{ordinal}", "--yes")
    release.install("--set=replicas=1")
    release.await_rollout()
    release.check_objects()


def remove(release: Release) -> None:
    """After `node remove` has replaced the token, a new pod joins, and so does the first one with an empty volume."""
    start_three(release)
    first_token = release.exec(1, "token")
    release.install("--set=replicas=4")
    release.await_rollout()
    release.exec(1, "node", "drain", f"{release.fullname}-0")
    release.exec(1, "node", "remove", f"{release.fullname}-0", "--yes")
    wait("a new token", lambda: release.exec(1, "token") != first_token)
    release.erase_volume(0)
    release.install("--set=replicas=5")
    release.await_rollout()
    assert len({release.exec(ordinal, "token") for ordinal in range(5)}) == 1
    release.check_objects()


def upgrade(release: Release) -> None:
    """Clients of the Service lose no request while all pods are replaced in turn."""
    start_three(release)
    has_ended = threading.Event()

    def keep_busy(size: int) -> int:
        s3, count = release.connect(), 0
        while not has_ended.is_set():
            key, content = f"busy-{size}-{count}", os.urandom(size)
            s3.put_object(Bucket="kept", Key=key, Body=content)
            body, parts = s3.get_object(Bucket="kept", Key=key)["Body"], []
            # A slow reader, so that most pods stop during a download.
            while part := body.read(1 << 20):
                parts.append(part)
                has_ended.wait(0.05)
            assert b"".join(parts) == content, key
            count += 2
        return count

    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(keep_busy, size) for size in [100, 1000, 200_000, 30_000_000]]
        try:
            release.install(THREE_PODS, "--set=podLabels.changed=yes")
            release.await_rollout()
        finally:
            has_ended.set()
        print(f"  {sum(client.result() for client in clients)} requests, none lost")
    release.check_objects()


ALL = [values, reinstall, new_password, existing_secrets, minio_subchart, bitnami_subchart, restart, erase, scale, remove, upgrade]
