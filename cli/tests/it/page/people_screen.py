"""The screens People, Alerts and Topics."""

import json
from urllib.parse import urlsplit

from browser import gossamer, made, person, shown, sign_in, token, until, visit


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def read_key(name):
    keys = map(json.loads, gossamer("key", "ls", "--json").splitlines())
    return next((key for key in keys if key["name"] == name), None)


def hold_requests(page, pattern):
    """Returns a list that gets each POST, which waits until it is continued."""
    held = []
    page.route(pattern, lambda route: held.append(route) if route.request.method == "POST" else route.continue_())
    return held


def makes_key(page):
    """Neither Escape on a slow network nor a click beside the dialog loses the secret. A folder needs no slash."""
    gossamer("put", made("pia.txt", b"x"), "pia-photos/2026/pia.txt")
    visit(page, "keys")
    press(page, "New key")
    page.get_by_label("For whom").fill("pia")
    page.get_by_label("Folder", exact=True).fill("pia-photos/2026")
    held = hold_requests(page, "**/api/keys")
    press(page, "Make the key")
    until(page, lambda: held)
    page.keyboard.press("Escape")
    held[0].continue_()
    secret = page.get_by_label("The new key")
    secret.wait_for()
    page.mouse.click(2, 2)
    key = secret.input_value()
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    shown(page, "Read and write: pia-photos/2026/")
    page.unroute("**/api/keys")
    return key


def grants_topics(page, pia):
    visit(pia, "topics")
    shown(pia, "You may not follow any topics yet")
    page.get_by_label("Find a name or folder").fill("pia")
    press(page, "Rights of pia")
    page.get_by_label("pia-photos/2026/", exact=True).select_option("read")
    page.get_by_label("Allow something else").check()
    page.get_by_label("Access to", exact=True).select_option("topics")
    page.get_by_label("Filter", exact=True).fill("pia/#")
    press(page, "Save")
    shown(page, "to read and write pia-photos/2026/ becomes one to read")
    assert read_key("pia")["write"] == ["pia-photos/2026/"]
    press(page, "Take them away")
    shown(page, "Follow and send: topics pia/#")
    assert read_key("pia")["write"] == ["$topics/pia/#"]
    pia.reload()
    shown(pia, "Following pia/#")


def retains(pia):
    """A second request to send is ignored while the first runs. A retained message has no time, and can be removed."""
    pia.get_by_label("Write to").fill("pia/note")
    pia.get_by_label("Message", exact=True).fill("milk")
    pia.get_by_label("Retain for later subscribers").check()
    held = hold_requests(pia, "**/api/topics")
    for _ in range(2):
        pia.get_by_label("Message", exact=True).press("Enter")
    until(pia, lambda: held)
    held[0].continue_()
    log = pia.get_by_role("log")
    log.get_by_text("milk").wait_for()
    assert len(held) == 1
    pia.unroute("**/api/topics")
    press(pia, "Follow")
    log.get_by_text("retained").wait_for()
    assert log.locator("time").all_text_contents() == [""]
    press(pia, "Remove the retained message of pia/note")
    press(pia, "Remove")
    log.get_by_text("empty").wait_for()
    assert "milk" not in log.inner_text()


def ends_key(page):
    press(page, "End the key pia")
    shown(page, "Everybody who uses pia is signed out")
    assert read_key("pia")
    press(page, "End the key")
    page.get_by_role("button", name="Rights of pia").wait_for(state="detached")
    page.get_by_role("link", name="Audit log").click()
    page.get_by_label("Find a name", exact=True).fill("pia")
    rows = page.get_by_role("table", name="Changes").locator("tbody tr")
    until(page, lambda: rows.count() > 0 and all("pia" in text for text in rows.all_inner_texts()))
    assert "key ended pia" in rows.first.inner_text()


def ends_invitation(page):
    visit(page, "keys/invite")
    page.get_by_label("For whom").fill("pia-friend")
    press(page, "Make the link")
    shown(page, "The invitation for pia-friend")
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    press(page, "Sessions of pia-friend")
    page.get_by_role("button", name="End the invitation").click()
    press(page, "End it")
    shown(page, "pia-friend has no sessions")
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    gossamer("key", "end", "pia-friend")


def edits_receiver(page, url):
    """The receiver keeps its URL through an edit, and never shows its path. Nothing is sent to it."""
    visit(page, "alerts/add")
    page.get_by_label("Name", exact=True).fill("pia-phone")
    page.get_by_label("URL", exact=True).fill(f"{url}/pia-secret")
    press(page, "Add")
    press(page, "Edit pia-phone")
    assert page.get_by_label("URL", exact=True).input_value() == "" and "pia-secret" not in page.content()
    page.get_by_label("Kind", exact=True).select_option("json")
    press(page, "Save")
    row = page.get_by_role("row").filter(has_text="pia-phone")
    row.get_by_text("JSON").wait_for()
    assert urlsplit(url).netloc in row.inner_text()
    press(page, "Remove pia-phone")
    press(page, "Remove")
    page.get_by_role("button", name="Edit pia-phone").wait_for(state="detached")


def check(browser, url):
    page, pia = person(browser), person(browser)
    page.goto(f"{url}/#/keys")
    sign_in(page, token)
    key = makes_key(page)
    pia.goto(f"{url}/#/topics")
    sign_in(pia, key)
    grants_topics(page, pia)
    retains(pia)
    pia.context.close()
    ends_key(page)
    ends_invitation(page)
    edits_receiver(page, url)
    assert not page.faults + pia.faults, page.faults + pia.faults
    page.context.close()
