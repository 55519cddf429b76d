"""Kills a machine while a person and a guest upload over HTTPS, at an address that outlives it.

The arguments after the folder are the URL of the web UI; `name` if that is the cluster's name, or `proxy`; and ADDRESS=PID for each machine
that may be killed."""

import os
import signal
import socket
import sys
from urllib.parse import urlsplit

from browser import (
    PART_MS,
    chromium,
    drop,
    gossamer,
    made,
    person,
    row,
    shown,
    sign_in,
    token,
    until,
)

URL, IS_PROXY = sys.argv[2], sys.argv[3] == "proxy"
PROCESSES = dict(machine.split("=") for machine in sys.argv[4:])
# Two parts.
FILM_BYTES = 17 << 20
# Chromium remembers the address of a name for a minute.
FAILOVER_MS = 150_000


def hold_second_part(page):
    held = []
    page.route(lambda url: "/uploads/" in url and urlsplit(url).path.endswith("/2"), lambda route: held.append(route), times=1)
    return held


def make_link(*words):
    return URL + "share/" + gossamer("link", *words).decode().split()[0].split("/share/")[1]


def kill():
    address = next(iter(PROCESSES)) if IS_PROXY else socket.gethostbyname(urlsplit(URL).hostname)
    os.kill(int(PROCESSES[address]), signal.SIGKILL)


def has_sent(guest):
    """A guest whose browser has given up taps the button."""
    again = guest.get_by_role("button", name="Try again")
    if again.is_visible():
        again.click()
    return guest.get_by_text("1 file sent. Thank you!").is_visible()


with chromium() as browser:
    # Only the proxy has a certificate that the browser does not trust.
    owner, guest = (person(browser, ignore_https_errors=IS_PROXY) for _ in range(2))
    gossamer("put", made("note.txt", b"before"), "failover/box/note.txt")
    reading, inbox = make_link("failover/box/"), make_link("failover/box/", "--upload", "--max-files", "1")
    films = {name: os.urandom(FILM_BYTES) for name in ("owner.bin", "guest.bin")}
    owner.goto(f"{URL}#/files/failover/box/")
    sign_in(owner, token)
    row(owner, "note.txt").wait_for()
    guest.goto(inbox)
    held = [hold_second_part(page) for page in (owner, guest)]
    drop(owner, made("owner.bin", films["owner.bin"]))
    guest.locator("input").set_input_files(made("guest.bin", films["guest.bin"]))
    until(owner, lambda: all(held), PART_MS)

    kill()
    for [route] in held:
        route.abort()
    shown(owner, "1 file stored", FAILOVER_MS)
    until(guest, lambda: has_sent(guest), FAILOVER_MS)
    for name, film in films.items():
        assert gossamer("cat", f"failover/box/{name}") == film, name
    guest.goto(reading)
    with guest.expect_download() as download:
        guest.evaluate("() => Object.assign(document.createElement('a'), { href: 'owner.bin', download: '' }).click()")
    assert download.value.path().read_bytes() == films["owner.bin"]

    # The tab that stayed open reaches another machine at the same address, and is still signed in.
    until(owner, lambda: owner.evaluate("fetch('api/cluster').then((answer) => answer.ok, () => false)"), FAILOVER_MS)
    owner.get_by_role("link", name="failover", exact=True).click()
    row(owner, "box").get_by_role("link").click()
    row(owner, "guest.bin").wait_for()
    assert not owner.faults + guest.faults, owner.faults + guest.faults
