"""Signs in at oidc-provider in Chromium: sign_in.py FOLDER URL ACCOUNT. Prints what the page shows at the end.

That is the key for the command line, an error, or the name of the person. If the page asks for a review, everything is kept."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "page"))
from browser import chromium, person

url, account = sys.argv[2:]

with chromium() as browser:
    page = person(browser)
    page.goto(url)
    if "#/files" in url:
        page.get_by_role("link", name="Sign in with 127.0.0.1").click()
    elif "#/invitation" in url:
        page.get_by_role("button", name="Continue with single sign-on").click()
    error = page.locator(".door .error:not(:empty)")
    login = page.locator("input[name=login]")
    login.or_(error).wait_for()
    if login.is_visible():
        login.fill(account)
        page.locator("input[name=password]").fill("any")
        page.get_by_role("button", name="Sign-in").click()
        page.get_by_role("button", name="Continue").click()
    key = page.get_by_label("The key for the command line").first
    name = page.locator("#who .name")
    key.or_(name).or_(error).first.wait_for()
    if error.is_visible():
        print(error.inner_text())
    elif key.is_visible():
        print(key.input_value())
    else:
        print(name.inner_text())
        if page.url.endswith("#/account"):
            with page.expect_navigation():
                page.get_by_role("button", name="Keep the rest, and resume").click()
            print("reviewed")
        elif "#/files" in url:
            page.wait_for_url(url)
    assert not page.faults, page.faults
