"""The measurements of bench/screens. Arguments: the machine's process, and for how many seconds each screen stays open."""

import os
import shutil
import sys
import time
from pathlib import Path
from typing import NamedTuple

from playwright.sync_api import Browser, Page, StorageState, sync_playwright

PROCESS = int(sys.argv[1])
IDLE_SECONDS = int(sys.argv[2])
URL = "http://localhost:4069"
ROUNDS = 3
PATIENCE_MS = 120_000
FLAGS = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"]

# For each screen, the elements that it has once it is complete.
SCREENS = {
    "": [".threads", ".graphs svg", ".first-steps li"],
    "files/": [".grid[aria-rowcount]:not([aria-rowcount='-1'])"],
    "files/bucket-1/": [".grid[aria-rowcount='1001']"],
    "topics": ["main form"],
    "connect": ["main h2"],
    "account": ["main h2"],
    "machines": [".card table"],
    "storage": ["table[aria-label=Buckets]", "[aria-labelledby=schedules] .no-records", "#setting-keep"],
    "backups": ["main .empty"],
    "shares": ["h3.connected", "[aria-labelledby=applications] .no-records"],
    "keys": ["table[aria-label='Keys for programs']"],
    "keys/audit": ["table[aria-label=Changes]"],
    "alerts": ["[aria-label='Past messages']"],
    "settings": ["#setting-keep"],
}

# Returns the seconds from the start of the navigation until a frame with all these elements has been drawn, and the requests so far.
AWAIT = """async (selectors) => {
    while (!selectors.every((selector) => document.querySelector(selector))) {
        if (performance.now() > 100_000) throw new Error(`not all of these appear: ${selectors}`);
        await new Promise(requestAnimationFrame);
    }
    await new Promise((resolve) => setTimeout(resolve));
    const urls = performance.getEntriesByType('resource').map(({ name }) => name);
    return [performance.now() / 1000, urls.length + 1, urls.filter((url) => url.includes('/api/')).length];
}"""

# Returns the seconds at which it began. The former screen is removed, so that its elements do not count.
NAVIGATE = """(screen) => {
    document.querySelector('main').replaceChildren();
    location.hash = `#/${screen}`;
    return performance.now() / 1000;
}"""

# The web UI asks less often after a minute without input. This spares the wait.
SKIP_MINUTE = "() => { const { now } = Date; Date.now = () => now() + 60_000; }"
# The nodes' heartbeats stay fast for five seconds after a request.
CALM_SECONDS = 6


class Load(NamedTuple):
    seconds: float
    requests: int
    api_requests: int
    processor_seconds: float


def read_processor_seconds() -> float:
    """The machine's processor time so far."""
    fields = Path(f"/proc/{PROCESS}/stat").read_text().rpartition(") ")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure_idle_percent() -> float:
    time.sleep(CALM_SECONDS)
    before = read_processor_seconds()
    time.sleep(IDLE_SECONDS)
    return 100 * (read_processor_seconds() - before) / IDLE_SECONDS


def open_tab(browser: Browser, cookies: StorageState | None = None) -> Page:
    page = browser.new_context(storage_state=cookies).new_page()
    page.set_default_timeout(PATIENCE_MS)
    return page


def sign_in(browser: Browser) -> StorageState:
    page = open_tab(browser)
    page.goto(URL)
    page.get_by_label("Your key").fill(os.environ["GOSSAMER_TOKEN"])
    page.keyboard.press("Enter")
    page.get_by_role("button", name="Sign out").wait_for()
    cookies = page.context.storage_state()
    page.context.close()
    return cookies


def measure_load(page: Page, screen: str) -> Load:
    before = read_processor_seconds()
    page.goto(f"{URL}/#/{screen}", wait_until="commit")
    seconds, requests, api_requests = page.evaluate(AWAIT, SCREENS[screen])
    return Load(seconds, requests, api_requests, read_processor_seconds() - before)


def measure_click(page: Page, screen: str) -> float:
    """Returns the seconds to the first visit of a screen from another one, in a tab with an empty cache."""
    measure_load(page, "account" if screen == "alerts" else "alerts")
    began: float = page.evaluate(NAVIGATE, screen)
    ended: float = page.evaluate(AWAIT, SCREENS[screen])[0]
    page.context.close()
    return ended - began


def measure_screen(browser: Browser, cookies: StorageState, screen: str) -> str:
    """Returns its row of the table."""
    loads = []
    idle = ""
    for turn in range(ROUNDS):
        page = open_tab(browser, cookies)
        loads.append(measure_load(page, screen))
        if turn == 0 and IDLE_SECONDS:
            page.evaluate(SKIP_MINUTE)
            idle = f"{measure_idle_percent():.2f}"
        page.context.close()
    best = min(loads)
    click = min(measure_click(open_tab(browser, cookies), screen) for _ in range(ROUNDS))
    return f"| `#/{screen}` | {click:.2f} | {best.seconds:.2f} | {best.requests} | {best.api_requests} | {1000 * best.processor_seconds:.0f} | {idle} |"


def main() -> None:
    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=FLAGS, chromium_sandbox=False)
        cookies = sign_in(browser)
        # After a start or many writes, the machine has work of its own to finish.
        time.sleep(2 * IDLE_SECONDS)
        print("| screen | from another, s | in a new tab, s | requests | to /api | processor time, ms | open and idle, % of a core |")
        print("|---|--:|--:|--:|--:|--:|--:|")
        for screen in SCREENS:
            print(measure_screen(browser, cookies, screen), flush=True)
        browser.close()
    if IDLE_SECONDS:
        print(f"| without a browser | | | | | | {measure_idle_percent():.2f} |")


main()
