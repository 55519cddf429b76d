"""Signing in, and what a key opens."""

from browser import fetched, gossamer, person, row, shown, sign_in, tab, token, visit
from cluster import CERTIFIED, MACHINES

# Drops a file. A real one is not dropped before the page has said that it takes it.
DROP = """() => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(['x'], 'x.txt'));
    dispatchEvent(new DragEvent('drop', { dataTransfer, cancelable: true }));
}"""


def signs_in(page):
    assert fetched(f"{MACHINES[0]}/api/files") == 401
    page.get_by_label("Your key").fill("wrong")
    page.keyboard.press("Enter")
    shown(page, "NAME@CLUSTER.LETTERS-AND-DIGITS")
    sign_in(page, token)
    page.get_by_role("button", name="Upload files").wait_for()
    assert page.context.request.get(f"{MACHINES[0]}/api/files").status == 401, "the cookie alone is not enough"
    page.get_by_role("link", name="Cluster", exact=True).click()
    page.get_by_role("link", name="Add a machine").click()
    page.get_by_label("The token").fill(token)
    page.keyboard.press("Enter")
    assert page.get_by_label("Command for the new machine").input_value() == f"GOSSAMER_TOKEN={token} gossamer up --service"
    assert page.get_by_role("img", name="The command as a QR code").locator("path").count() == 1
    page.keyboard.press("Escape")


def signs_in_twice(browser):
    """A browser that has signed in by HTTPS can also sign in without encryption, at the same machine."""
    page = person(browser, ignore_https_errors=True)
    for scheme in ("https", "http"):
        page.goto(f"{scheme}://{CERTIFIED}")
        sign_in(page, token)
    assert not page.faults, page.faults
    page.context.close()


def is_asked_again(browser):
    """Tabs sign in and out together. When the cookie has ended, whoever follows a topic is asked for the key."""
    page = person(browser)
    page.goto(MACHINES[0])
    sign_in(page, token)
    other = tab(page.context)
    other.goto(f"{MACHINES[0]}/#/topics")
    shown(other, "Following all topics")
    page.get_by_role("button", name="Sign out").click()
    sign_in(other, token)
    page.get_by_role("button", name="Sign out").wait_for()
    shown(other, "Following all topics")
    page.context.clear_cookies()
    other.get_by_role("button", name="Follow", exact=True).click()
    other.get_by_label("Your key").wait_for()
    page.context.close()


def ends_today(browser):
    """In the evening west of Greenwich, a new key can still end on the same day."""
    page = person(browser, timezone_id="America/New_York")
    page.clock.install(time="2030-06-01T03:00Z")
    page.goto(f"{MACHINES[0]}/#/keys")
    sign_in(page, token)
    page.get_by_role("button", name="New key").click()
    assert page.get_by_label("Until", exact=True).get_attribute("min") == "2030-05-31"
    page.context.close()


def settles(page, other):
    """The owner changes a setting and makes a key. With that key, only its folder is shown, until it ends."""
    page.get_by_role("link", name="Settings", exact=True).click()
    page.get_by_text("Rare settings").click()
    page.get_by_label("scrub-rate").fill("30MiB")
    page.keyboard.press("Enter")
    shown(page, "Saved")
    assert b"30" in gossamer("config", "get", "scrub-rate")
    page.get_by_label("Copies of large files").select_option("2")
    page.get_by_role("button", name="Save").click()
    shown(page, "After, with copies 2: capacity")
    page.get_by_role("button", name="Cancel").click()
    assert gossamer("config", "get", "copies").strip() == b"all"
    page.get_by_role("link", name="Alerts", exact=True).click()
    page.get_by_role("button", name="New receiver").click()
    page.get_by_label("Name", exact=True).fill("phone")
    page.get_by_label("URL", exact=True).fill("http://127.0.0.1:9/secret")
    page.keyboard.press("Enter")
    page.get_by_role("button", name="Test phone").click()
    page.get_by_role("dialog").get_by_text("Connection refused").wait_for()
    page.keyboard.press("Escape")
    assert b"127.0.0.1:9" in gossamer("alert", "ls") and "/secret" not in page.content()
    page.get_by_role("button", name="Remove phone").click()
    page.get_by_role("button", name="Remove", exact=True).click()
    shown(page, "nobody is notified")
    page.get_by_role("link", name="People", exact=True).click()
    page.get_by_role("button", name="New key").click()
    page.get_by_label("For whom").fill("anna")
    page.get_by_label("Folder", exact=True).fill("trips/")
    page.get_by_label("May", exact=True).select_option("read")
    page.get_by_label("Until", exact=True).fill("2099-12-31")
    page.get_by_role("button", name="Make the key").click()
    key = page.get_by_label("The new key").input_value()
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    shown(page, "1 Jan 2100, 00:00")
    gossamer("put", "dot.png", "trips/rome.png")
    other.route("**/api/session", lambda route: route.abort(), times=1)
    other.get_by_role("button", name="Sign out").click()
    shown(other, "You are still signed in")
    other.keyboard.press("Escape")
    other.get_by_role("button", name="Sign out").click()
    sign_in(other, key)
    row(other, "trips").wait_for()
    assert other.get_by_role("row").count() == 2 and other.get_by_role("link", name="Settings").count() == 0
    other.evaluate(DROP)
    shown(other, "Your key may not store files here")
    other.keyboard.press("Escape")
    page.get_by_role("button", name="End the key anna").click()
    page.get_by_role("button", name="End the key", exact=True).click()
    row(other, "trips").get_by_role("link").click()
    other.get_by_label("Your key").wait_for()


def groups(page):
    """The owner makes a group, invites a person into it, and sees in a folder's menu that she has access."""
    gossamer("put", "dot.png", "taxes/2026/scan.png")
    page.get_by_role("link", name="People", exact=True).click()
    page.get_by_role("button", name="New group").click()
    page.get_by_label("Name", exact=True).fill("Tax Office")
    page.get_by_role("button", name="Make the group").click()
    page.get_by_role("button", name="Members of @tax-office").wait_for()
    gossamer("key", "grant", "@tax-office", "--read", "taxes/")
    page.get_by_role("button", name="Invite a person").click()
    page.get_by_label("For whom").fill("dora")
    page.get_by_label("@tax-office", exact=True).check()
    page.get_by_label("A private space").check()
    page.get_by_role("button", name="Make the link").click()
    shown(page, "The invitation for dora")
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    members = page.get_by_role("table", name="Groups")
    members.get_by_text("dora", exact=True).wait_for()
    visit(page, "files/taxes/")
    page.get_by_role("button", name="Actions for 2026").click()
    page.get_by_role("button", name="Who has access").click()
    shown(page, "gossamer group leave tax-office dora")
    page.keyboard.press("Escape")
    page.get_by_role("link", name="People", exact=True).click()
    page.get_by_role("button", name="Members of @tax-office").click()
    page.get_by_label("dora", exact=True).uncheck()
    page.get_by_role("button", name="Save").click()
    shown(page, "no longer lets dora read taxes/")
    page.get_by_role("button", name="Remove", exact=True).click()
    members.get_by_text("none", exact=True).wait_for()
    page.get_by_role("button", name="End the group @tax-office").click()
    page.get_by_role("button", name="End the group", exact=True).click()
    page.get_by_text("There are none yet.", exact=True).wait_for()
