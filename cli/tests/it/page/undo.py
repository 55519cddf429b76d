"""Somebody overwrites and deletes files, and gets them back in each way that the page has."""

import zipfile

from browser import gossamer, made, row, shown, visit


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def previewed(page):
    text = page.locator(".preview pre").text_content()
    page.keyboard.press("Escape")
    return text


def undoes(page):
    for name in ("a.txt", "old/b.txt", "old/c.txt"):
        gossamer("put", made("text", b"first"), f"try/{name}")
    gossamer("rm", "try/old/c.txt")
    visit(page, "files/try/")
    row(page, "old").wait_for()
    press(page, "As it was")
    press(page, "Take snapshot")
    page.get_by_label("Name", exact=True).fill("<b>before")
    press(page, "Take the snapshot")
    shown(page, "a snapshot of try/")
    page.keyboard.press("Escape")

    page.get_by_label("Select old").check()
    press(page, "Delete")
    shown(page, "brought back for 30 days")
    press(page, "Delete 1 file")
    press(page, "Undo")
    shown(page, "1 file is back")
    press(page, "Deleted files")
    press(page, "Open old/")
    press(page, "Restore c.txt")
    page.get_by_role("dialog").get_by_text("1 file is back").wait_for()
    page.keyboard.press("Escape")
    assert gossamer("cat", "try/old/b.txt") == gossamer("cat", "try/old/c.txt") == b"first"

    gossamer("put", made("text", b"second"), "try/a.txt")
    press(page, "As it was")
    page.get_by_label("Time").fill("2020-01-01T12:00")
    press(page, "Show")
    shown(page, "reaches back only to")
    press(page, "Open <b>before")
    press(page, "Open a.txt")
    assert previewed(page) == "first"
    with page.expect_download() as download:
        press(page, "Download try/")
    archive = zipfile.ZipFile(download.value.path())
    assert archive.read("try/a.txt") == b"first" and "try/old/c.txt" not in archive.namelist()
    for title in ("As of", "as it was"):
        page.get_by_role("dialog", name=title).get_by_role("button", name="Close").click()

    gossamer("bucket", "try/", "--versioning", "on", "--lock", "governance:1d")
    press(page, "Actions for a.txt")
    press(page, "Versions")
    page.get_by_role("button", name="Lock").click()
    press(page, "Lock")
    shown(page, "locked until")
    page.get_by_role("button", name="Open").last.click()
    assert previewed(page) == "first"
    page.get_by_role("button", name="Restore").click()
    press(page, "Replace")
    shown(page, "The version is restored.")
    page.keyboard.press("Escape")
    assert gossamer("cat", "try/a.txt") == b"first"


def rolls_back(page):
    gossamer("put", made("text", b"first"), "back/a/kept.txt")
    gossamer("snapshot", "add", "whole", "back/")
    gossamer("put", made("text", b"second"), "back/a/added.txt")
    gossamer("key", "add", "guest", "--read", "back/a/")
    visit(page, "files/back/")
    press(page, "Actions for a")
    press(page, "Rename")
    page.get_by_label("New name").fill("b")
    press(page, "Rename")
    shown(page, "Keep the access of guest")
    press(page, "Rename")
    row(page, "b").wait_for()
    assert b"back/b/" in gossamer("key", "ls")

    press(page, "As it was")
    press(page, "Open whole")
    press(page, "Roll back back/")
    shown(page, "Roll back back/: bring back 1 file (5 B), remove 2 files (11 B)?")
    press(page, "Roll back")
    shown(page, "roll back to the snapshot before-rollback-")
    for title in ("Rolled back", "As of", "as it was"):
        page.get_by_role("dialog", name=title).get_by_role("button", name="Close").click()
    assert gossamer("find", "back/") == b"back/a/kept.txt\n"
