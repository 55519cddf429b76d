"""Kills the machine that serves the page while a film is being uploaded.

The second argument is the machine's process id, the third the size of the film in MB."""

import os
import random
import re
import signal
import subprocess
import sys
import time

from browser import PATIENCE_MS, chromium, drop, folder, made, person, shown, sign_in, tab, token, until
from cluster import MACHINES

PAGE = f"{MACHINES[0]}/#/files/films/"
PROCESS, SIZE_MB = int(sys.argv[2]), int(sys.argv[3])
# Enough for 10 MB a second.
SENT_WITHIN_MS = PATIENCE_MS + 100 * SIZE_MB


def film():
    path, noise = made("film.mp4", b""), random.Random(7)
    with path.open("wb") as file:
        for _ in range(SIZE_MB):
            file.write(noise.randbytes(1_000_000))
    return path


def begin(page, path):
    """Drops the film into the open folder, and waits until a tenth of it has been sent."""
    page.locator(".files .empty").wait_for()
    drop(page, path)
    until(page, lambda: page.get_by_label("All uploads").evaluate("bar => bar.value") >= 0.1, SENT_WITHIN_MS)


def kill(page, other):
    """Kills the machine of `page`, and waits until both pages show it in red."""
    marks = {"its own page": page.locator("[data-health=bad]"), "the page of another machine": other.locator(".machine.dead")}
    os.kill(PROCESS, signal.SIGKILL)
    killed, seen = time.monotonic(), {}

    def are_red():
        for where, mark in marks.items():
            if where not in seen and mark.count():
                seen[where] = time.monotonic() - killed
        return len(seen) == len(marks)

    until(page, are_red)
    # The aim is 3 s, but other tests that run at the same time may delay it.
    print("The dead machine was red", ", ".join(f"on {where} after {seconds:.1f} s" for where, seconds in seen.items()))
    red, green, blue = map(int, re.findall(r"\d+", other.evaluate("getComputedStyle(document.querySelector('.dead .rim')).stroke")))
    assert red > 2 * max(green, blue), (red, green, blue)


with chromium() as browser:
    first, other = person(browser), person(browser)
    other.goto(MACHINES[1])
    other.locator(".machine.alive").nth(2).wait_for()
    first.goto(PAGE)
    sign_in(first, token)
    sent = []
    first.context.on("response", lambda response: sent.append(response.url) if response.request.method == "PUT" and response.ok else None)
    path = film()
    begin(first, path)
    # The tab is closed, and the same file is dropped again in a new one.
    first.close()
    page = tab(first.context)
    page.goto(PAGE)
    begin(page, path)
    kill(page, other)
    shown(page, "Uploads continue through another machine")
    shown(page, "1 file stored", SENT_WITHIN_MS)
    # Both tabs continued one upload. Another machine took the rest, and no part that had arrived was sent again.
    machines, uploads, parts = zip(*(re.match(r"(.+)/api/uploads/(\w+)/(\d+)", url).groups() for url in sent))
    assert len(set(uploads)) == 1 and len(set(parts)) == len(parts) and set(machines) != {MACHINES[0]}, sent
    for one in (page, other):
        shown(one, re.compile("does not respond. All files can be read; the cluster can lose no further machine"), SENT_WITHIN_MS)
        assert one.locator("#advice").inner_text()
    page.get_by_role("link", name="Cluster", exact=True).click()
    page.locator(".machine.dead").wait_for()
    assert page.locator(".machine.alive").count() == 2
    assert not first.faults + page.faults + other.faults, first.faults + page.faults + other.faults
    subprocess.run("gossamer cat films/film.mp4 | cmp - film.mp4", shell=True, cwd=folder, check=True)
