"""Chromium for tests and pictures: it asks nobody but the servers that it is sent to.

The first argument of the script is a folder for files, and the token of the cluster is in the environment."""

import os
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.request
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import sync_playwright

FLAGS = [
    "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
    "--disable-sync",
]

# Longest wait for anything that the page shows, in ms. Other tests may run on the same machine.
PATIENCE_MS = 30_000
# The same for a part of a large file, which a debug build stores slowly.
PART_MS = 120_000

folder, token = Path(sys.argv[1]), os.environ["GOSSAMER_TOKEN"]


@contextmanager
def chromium():
    """A headless browser with a profile of its own. Each of its contexts is a person with a device."""
    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=FLAGS, chromium_sandbox=False)
        try:
            yield browser
        finally:
            browser.close()


def person(browser, **device):
    """A new device, with one tab."""
    return tab(browser.new_context(**device))


def tab(context):
    """A tab that notes errors and dialogs in `faults`. A dialog means that a text has run as a script."""
    page = context.new_page()
    page.set_default_timeout(PATIENCE_MS)
    page.faults = []
    page.on("pageerror", lambda error: page.faults.append(str(error)))
    page.on("dialog", lambda dialog: page.faults.append(dialog.message))
    return page


def visit(page, view):
    """Goes to a view of the page that is open, such as `files/photos/`."""
    page.evaluate("view => { location.hash = `#/${view}`; }", view)


def until(page, check, patience_ms=PATIENCE_MS):
    """Waits until a check holds. `page.wait_for_function` would need `eval`, which the page forbids."""
    end = time.monotonic() + patience_ms / 1000
    while not check():
        assert time.monotonic() < end, f"waited {patience_ms / 1000:.0f} s"
        page.wait_for_timeout(20)


def sign_in(page, key):
    page.get_by_label("Your key").fill(key)
    page.get_by_role("button", name="Sign in").click()
    page.get_by_role("button", name="Sign out").wait_for()


def drop(page, *paths):
    """Drops files and folders from the desktop on the page."""
    devtools = page.context.new_cdp_session(page)
    data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
    for step in ("dragEnter", "dragOver", "drop"):
        devtools.send("Input.dispatchDragEvent", {"type": step, "x": 300, "y": 300, "data": data})
        # The browser drops nothing before the page has said that it takes it.
        page.locator("body.dropping").wait_for(state="detached" if step == "drop" else "attached")


def gossamer(*words):
    """What the command line prints on another machine."""
    return subprocess.run(["gossamer", *words], cwd=folder, check=True, capture_output=True).stdout


def fetched(url):
    """What somebody without a key gets, or the status."""
    try:
        return urllib.request.urlopen(url, timeout=10).read()
    except urllib.error.HTTPError as error:
        return error.code


def made(name, content):
    path = folder / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


def shown(page, text, patience_ms=PATIENCE_MS):
    page.get_by_text(text).first.wait_for(timeout=patience_ms)


def row(page, name):
    return page.get_by_role("row").filter(has=page.get_by_role("link", name=name, exact=True))
