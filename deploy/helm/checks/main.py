"""Runs scenarios. deploy/helm/check starts this in namespaces of its own."""

import os
import shutil
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path

import scenarios
from control_plane import ControlPlane, run
from kubelet import Kubelet
from network import Services, create_gateway
from release import Release


def main() -> None:
    if os.getpid() != 1:
        sys.exit("run deploy/helm/check: this changes the network and the mounts")
    # The first process of a namespace ignores the signals that it does not handle.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    known = {scenario.__name__.replace("_", "-"): scenario for scenario in scenarios.ALL}
    names = list(dict.fromkeys(sys.argv[1:] or known))
    if not known.keys() >= set(names):
        sys.exit(f"the scenarios are: {' '.join(known)}")

    folder = Path(tempfile.mkdtemp(prefix="gossamer-chart-"))
    kept = {name: os.environ[name] for name in ["PATH", "GOSSAMER", "GOSSAMER_CHART_VALUES"] if name in os.environ}
    os.environ.clear()
    os.environ.update(kept, HOME=str(folder), AWS_EC2_METADATA_DISABLED="true")
    os.umask(0o022)
    run("mount", "-t", "tmpfs", "none", "/run")
    create_gateway()
    api = ControlPlane(folder)
    kubelet, services = Kubelet(api, folder), Services(api)

    failed = []
    for name in names:
        began = time.monotonic()
        release = Release(api, kubelet, services, name)
        try:
            known[name](release)
            print(f"{name}: ok after {time.monotonic() - began:.0f} s")
        except Exception:  # noqa: BLE001 - the other scenarios still run
            print(f"{name}: FAILED\n{traceback.format_exc()}")
            failed.append(name)
        release.kubectl("delete", "statefulsets,jobs", "--all")
    if failed:
        sys.exit(f"failed: {' '.join(failed)}; the logs are in {folder}")
    shutil.rmtree(folder, ignore_errors=True)


main()
