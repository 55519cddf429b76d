"""Shares, and links: a share that no machine serves, two links to one folder, and the password of a link to a PDF."""

import json

from browser import gossamer, made, person, row, shown, sign_in, tab, token, visit

PASSWORD = "open sesame"
PDF = b"%PDF-1.4 a letter"


def press(within, name):
    within.get_by_role("button", name=name, exact=True).click()


def adds_and_removes_a_share(page):
    visit(page, "shares")
    press(page, "Add a share")
    page.get_by_label("Folder", exact=True).fill("shelf/Old maps")
    press(page, "Add the share")
    share = page.get_by_role("table", name="Shares").get_by_role("row").filter(has_text="old-maps")
    assert "shelf/Old maps/" in share.inner_text() and "Not served" in share.inner_text()
    shown(page, "Shares cannot be opened, because no machine runs the SMB service")
    press(page, "Remove the share old-maps")
    shown(page, "The files in shelf/Old maps/ stay")
    assert b"old-maps" in gossamer("share", "--list")
    press(page, "Remove the share")
    shown(page, "There are no shares.")


def make_link(page, name, password=""):
    row(page, name).get_by_role("button").click()
    page.get_by_text("Get a link").click()
    page.get_by_label("Password", exact=True).fill(password)
    press(page, "Make the link")
    ready = page.get_by_role("dialog", name="The link is ready")
    ready.get_by_text("shown only once").wait_for()
    page.keyboard.press("Escape")
    link = ready.get_by_label("Link", exact=True).input_value()
    press(ready, "Close")
    return link


def ends_one_of_two_links(page):
    first, second = (make_link(page, "letters").split("/share/")[1].split(".")[0] for _ in range(2))
    press(page, "Links")
    line = page.get_by_role("dialog", name="Links to files").get_by_role("listitem").filter(has_text=first)
    assert "Made on" in line.inner_text()
    line.get_by_role("button").click()
    question = page.get_by_role("dialog", name="End this link?")
    assert first in question.inner_text()
    press(question, "End the link")
    line.wait_for(state="detached")
    left = [json.loads(link)["key"] for link in gossamer("link", "ls", "--json").splitlines()]
    assert first not in left and second in left
    page.keyboard.press("Escape")
    gossamer("link", "rm", second)


def unlocks_a_download_in_two_tabs(page):
    link = make_link(page, "letter.pdf", PASSWORD)
    first = person(page.context.browser, ignore_https_errors=True)
    tabs = [first, tab(first.context)]
    for guest in tabs:
        guest.goto(link)
    for guest in tabs:
        guest.get_by_label("Password").fill(PASSWORD)
        with guest.expect_download() as download:
            press(guest, "Open")
        assert download.value.path().read_bytes() == PDF
        shown(guest, "The link is unlocked")
        assert not guest.get_by_label("Password").count()
    first.context.close()
    gossamer("link", "rm", link)


def check(browser, url):
    for name in "shelf/letter.pdf", "shelf/letters/first.pdf":
        gossamer("put", made("letter.pdf", PDF), name)
    page = person(browser, ignore_https_errors=True)
    page.goto(url)
    visit(page, "files/shelf/")
    sign_in(page, token)
    ends_one_of_two_links(page)
    unlocks_a_download_in_two_tabs(page)
    adds_and_removes_a_share(page)
    page.get_by_text("no machine serves the shares").first.wait_for(state="hidden")
    assert not page.faults, page.faults
    page.context.close()
