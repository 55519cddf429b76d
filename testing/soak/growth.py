"""Measures what could grow, and judges whether it did: the median of the last third of a run is compared with that of the first third."""

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

MIB = 1 << 20
# The feed of changes takes hours to reach its limit, so it is compared with that.
FEED = "feed MiB"
MAX_FEED_MIB = 64
# The allowed growth of each quantity: a factor, and an amount. Files grow in steps, so their amount is one step.
TOLERANCES = {
    "memory MiB": (1.1, 2),
    "descriptors": (1, 8),
    "threads": (1, 8),
    "log MiB": (1, 64),
    "extents MiB": (1.1, 8),
    "catalogue MiB": (1.1, 8),
    "Raft snapshots MiB": (1.1, 0.5),
    "other files MiB": (1, 1),
    "backup MiB": (1.1, 16),
    "latency ms": (1.5, 2),
}
PARTS = {
    "log": "log MiB",
    "extents": "extents MiB",
    "catalogue/changes": FEED,
    "catalogue": "catalogue MiB",
    "snapshots": "Raft snapshots MiB",
    "": "other files MiB",
}


class Sample(NamedTuple):
    # Since the end of the warm-up.
    seconds: float
    subject: str
    quantity: str
    value: float


def of_process(pid: int) -> dict[str, float]:
    status = {name: int(value) for name, value in re.findall(r"(\w+):\s+(\d+)", Path(f"/proc/{pid}/status").read_text())}
    assert "RssAnon" in status, f"process {pid} has ended"
    memory = (status["RssAnon"] + status["VmSwap"]) / 1024
    return {"memory MiB": memory, "descriptors": len(os.listdir(f"/proc/{pid}/fd")), "threads": status["Threads"]}


def file_sizes(folder: Path) -> Iterator[tuple[str, float]]:
    for parent, _, names in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            with suppress(FileNotFoundError):
                yield str(path.relative_to(folder)), path.stat().st_blocks * 512 / MIB


def of_data_folder(folder: Path) -> dict[str, float]:
    sizes = dict.fromkeys(PARTS.values(), 0.0)
    for name, size in file_sizes(folder):
        sizes[next(part for prefix, part in PARTS.items() if name.startswith(prefix))] += size
    return sizes


def is_flat(samples: list[Sample], seconds: float) -> bool:
    """Prints the medians of each third, and the verdicts."""
    series: dict[tuple[str, str], list[list[float]]] = defaultdict(lambda: [[], [], []])
    for sample in samples:
        thirds = series[sample.quantity, sample.subject]
        if 0 <= sample.seconds < seconds:
            thirds[int(3 * sample.seconds / seconds)].append(sample.value)
    print(f"{'':34}{'first':>9}{'second':>9}{'last':>9}{'allowed':>9}")
    verdicts = []
    for (quantity, subject), thirds in sorted(series.items()):
        assert all(thirds), f"{quantity} of {subject} was not measured in every third of the run"
        first, second, last = map(median, thirds)
        factor, amount = (0, MAX_FEED_MIB) if quantity == FEED else TOLERANCES[quantity]
        allowed = first * factor + amount
        verdicts.append(last <= allowed)
        print(f"{quantity:20}{subject:14}{first:9.1f}{second:9.1f}{last:9.1f}{allowed:9.1f}{'' if verdicts[-1] else '  GROWS'}")
    return all(verdicts)
