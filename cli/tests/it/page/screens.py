"""Runs the check of each screen against the cluster of the lab. Further arguments name the checks to run."""

import importlib
import sys
import time

from browser import chromium

URL = "http://10.1.0.1:4069"
SCREENS = ["shell", "files", "uploads", "storage", "people", "shares", "backups", "machines"]

with chromium() as browser:
    for screen in sys.argv[2:] or SCREENS:
        began = time.monotonic()
        try:
            importlib.import_module(f"{screen}_screen").check(browser, URL)
        except BaseException:
            for context in browser.contexts:
                for page in context.pages:
                    print(f"{screen} failed. At {page.url}:\n{page.locator('body').inner_text()}", file=sys.stderr)
            raise
        for context in browser.contexts:
            context.close()
        print(f"{screen}: {time.monotonic() - began:.1f} s")
