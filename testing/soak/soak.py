"""Paces the clients and the faults of a soak run. `run` starts it on the clients' host: soak.py MINUTES WARM_UP_MINUTES SEED SAMPLES_FILE

Only h3 is ever restarted. The machines that serve the gateways and the backup, the mount and the watcher live through the whole run.
"""

import json
import math
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from itertools import cycle
from pathlib import Path
from random import Random
from threading import Event
from typing import TextIO

import growth
from interfaces import S3, CommandLine, Interface, Mount, Page, run
from work import Files, Folder, Messages

LASTING = ["h1", "h2"]
RESTARTED = "h3"
FAULT_INTERVAL_SECONDS = 75
FAULT_SECONDS = 4
# For so long after a fault has ended, requests may still fail.
RECOVERY_SECONDS = 10
SAMPLE_INTERVAL_SECONDS = 5


class Soak:
    def __init__(self, warm_up_seconds: float, journal: TextIO) -> None:
        self.warm_at = time.monotonic() + warm_up_seconds
        self.journal = journal
        self.samples: list[growth.Sample] = []
        self.counts: Counter[str] = Counter()
        self.disturbed_until = 0.0
        self.ended = Event()
        self.folders = {host: Path(run("lab", "path", host).decode().strip()) for host in [*LASTING, RESTARTED]}
        self.pids = {host: int((self.folders[host] / "run/up.pid").read_text()) for host in LASTING}

    def start_clients(self) -> None:
        CommandLine().put("soak/first", b"")
        Path("mount").mkdir()
        for words in (["mount", "/", "mount"], ["watch", "soak/"]):
            self.pids[words[0]] = subprocess.Popen(["gossamer", "--quiet", *words], stdout=subprocess.DEVNULL).pid
        run("sh", "-c", "until mountpoint -q mount; do sleep 0.1; done")

    def note(self, subject: str, values: dict[str, float]) -> None:
        for quantity, value in values.items():
            sample = growth.Sample(time.monotonic() - self.warm_at, subject, quantity, value)
            self.samples.append(sample)
            self.journal.write(json.dumps(sample) + "\n")

    def measure(self) -> None:
        while not self.ended.wait(SAMPLE_INTERVAL_SECONDS):
            for name, pid in self.pids.items():
                self.note(name, growth.of_process(pid))
            for host, folder in self.folders.items():
                self.note(host, growth.of_data_folder(folder / "data"))
            self.note("target", {"backup MiB": sum(size for _, size in growth.file_sizes(Path("backup")))})

    def repeat(self, name: str, step: Callable[[], None], interval_seconds: float) -> None:
        began = -math.inf
        while not self.ended.wait(max(0, began + interval_seconds - time.monotonic())):
            began = time.monotonic()
            try:
                step()
            except OSError as error:
                if began > self.disturbed_until:
                    raise
                print(f"{name} failed during a fault: {error}")
                self.counts["failed steps"] += 1
                continue
            self.counts[f"{name} steps"] += 1
            if began > self.disturbed_until:
                self.note(name, {"latency ms": (time.monotonic() - began) * 1000})

    def disturb(self) -> None:
        faults = cycle(
            [
                ("pause {leader}", "resume {leader}"),
                (f"pause {RESTARTED}", f"power-cycle --again {RESTARTED}"),
                ("cut {follower} all", "heal"),
                ("slow {follower} 10mbit", "fast {follower}"),
            ]
        )
        while not self.ended.wait(FAULT_INTERVAL_SECONDS - FAULT_SECONDS):
            status = json.loads(run("gossamer", "status", "--wait", "3", "--json"))
            leader = next(machine["name"] for machine in status["machines"] if machine["id"] == status["leader"])
            follower = next(host for host in LASTING if host != leader)
            begin, end = (words.format(leader=leader, follower=follower).split() for words in next(faults))
            self.disturbed_until = math.inf
            run("lab", *begin)
            time.sleep(FAULT_SECONDS)
            run("lab", *end)
            self.disturbed_until = time.monotonic() + RECOVERY_SECONDS
            self.counts["faults"] += 1


def main(seconds: float, warm_up_seconds: float, seed: str, journal: TextIO) -> None:
    soak = Soak(warm_up_seconds, journal)
    soak.start_clients()
    interfaces: dict[str, Interface] = {"command": CommandLine(), "S3": S3("10.1.0.1:4070"), "page": Page("10.1.0.2:4069"), "mount": Mount()}
    files = {name: Files(f"soak/{name}/", interface, Random(seed + name)) for name, interface in interfaces.items()}
    clients = [
        ("command", files["command"].step, 4),
        ("S3", files["S3"].step, 0.6),
        ("page", files["page"].step, 1),
        ("mount", files["mount"].step, 0.5),
        ("MQTT", Messages("10.1.0.1", "10.1.0.2", Random(seed)).step, 5),
        ("snapshot", Folder("snapshotted", Random(seed + "snapshot")).snapshot, 20),
        ("backup", Folder("backed-up", Random(seed + "backup")).backup, 60),
    ]
    with ThreadPoolExecutor(len(clients) + 2) as pool:
        threads = [pool.submit(soak.measure), pool.submit(soak.disturb), *(pool.submit(soak.repeat, *client) for client in clients)]
        try:
            wait(threads, warm_up_seconds + seconds, FIRST_EXCEPTION)
        finally:
            soak.ended.set()
    for thread in threads:
        thread.result()
    print(", ".join(f"{count} {what}" for what, count in sorted(soak.counts.items())))
    is_flat = growth.is_flat(soak.samples, seconds)
    run("gossamer", "status", "--wait", "3")
    for written in files.values():
        for slot in range(len(written.names)):
            written.check(slot, CommandLine())
    run("gossamer", "verify")
    run("gossamer", "backup", "check", "./backup", "--key-file", "backup.key")
    sys.exit(0 if is_flat else "FAILED: something grows")


if __name__ == "__main__":
    with Path(sys.argv[4]).open("w", buffering=1) as file:
        main(float(sys.argv[1]) * 60, float(sys.argv[2]) * 60, sys.argv[3], file)
