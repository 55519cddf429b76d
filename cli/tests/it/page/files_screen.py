"""Ways back that must not end blind: renamed files, emptied folders, removed versions. And a viewer that keeps its place."""

import struct
import zipfile

from browser import gossamer, made, person, row, shown, sign_in, token, until, visit
from files import act
from undo import press


def store(name, content):
    gossamer("put", made("stored", content), name)


def close(page, *titles):
    for title in titles:
        page.get_by_role("dialog", name=title).get_by_role("button", name="Close").click()


def follows_rename(page):
    store("files-named/draft.txt", b"first")
    store("files-named/draft.txt", b"second")
    gossamer("mv", "files-named/draft.txt", "files-named/letter.txt")
    visit(page, "files/files-named/")
    act(page, "letter.txt", "Versions")
    former = page.get_by_role("listitem").filter(has_text="as draft.txt")
    until(page, lambda: former.count() == 2)
    former.last.get_by_role("button", name="Restore").click()
    press(page, "Replace")
    shown(page, "The version is restored.")
    close(page, "Versions of")
    assert gossamer("cat", "files-named/letter.txt") == b"first"


def empties_and_returns(page):
    """The folder outlasts its last file, and a rollback of the empty folder can be taken back."""
    store("files-back/trip/a.txt", b"a")
    gossamer("snapshot", "add", "files-full", "files-back/trip/")
    visit(page, "files/files-back/trip/")
    act(page, "a.txt", "Delete")
    press(page, "Delete 1 file")
    shown(page, "Nothing in here yet")
    assert b"trip" in gossamer("ls", "files-back/")

    press(page, "As it was")
    press(page, "Open files-full")
    press(page, "Roll back files-back/trip/")
    press(page, "Roll back")
    close(page, "Rolled back", "As of")
    page.get_by_role("button", name="Open before-rollback-").first.click()
    shown(page, "There was nothing here then")
    press(page, "Roll back files-back/trip/")
    shown(page, "Roll back files-back/trip/: remove 1 file (1 B)?")
    press(page, "Roll back")
    close(page, "Rolled back", "As of", "as it was")
    assert b"a.txt" not in gossamer("ls", "files-back/trip/")

    visit(page, "files/files-back/")
    act(page, "trip", "Delete")
    page.get_by_role("dialog").get_by_role("button", name="Delete", exact=True).click()
    press(page, "Undo")
    shown(page, "The folder is back.")
    visit(page, "files/files-back/mistyped/")
    shown(page, "No such folder")


def restores_and_removes(page):
    store("files-room/kept.txt", b"kept")
    gossamer("bucket", "files-room/", "--versioning", "on")
    for name in ("old/a.txt", "old/b.txt", "big.txt"):
        store(f"files-room/{name}", b"content")
        gossamer("rm", f"files-room/{name}")
    visit(page, "files/files-room/")
    row(page, "kept.txt").wait_for()
    press(page, "Deleted files")
    press(page, "Restore old/")
    shown(page, "Bring back 2 files")
    press(page, "Restore")
    shown(page, "2 files are back.")
    press(page, "Remove big.txt")
    shown(page, "Drop 1 version")
    press(page, "Remove")
    shown(page, "The old versions are removed.")
    close(page, "Deleted files")
    assert b"big.txt" not in gossamer("ls", "--versions", "files-room/")


def notices_gap_in_selection(page):
    for name in ("a.txt", "b.txt"):
        store(f"files-zip/{name}", b"text")
    visit(page, "files/files-zip/")
    row(page, "b.txt").wait_for()
    page.get_by_label("Select all").check()
    gossamer("mv", "files-zip/b.txt", "files-zip/c.txt")
    press(page, "Download")
    shown(page, "b.txt was moved, renamed or deleted meanwhile.")
    with page.expect_download() as download:
        press(page, "Download the rest")
    assert zipfile.ZipFile(download.value.path()).namelist() == ["a.txt"]


def steps_through(page):
    for number in range(60):
        made(f"files-many/{number // 30}/note {number}.txt", b"note")
    gossamer("sync", "files-many", ":files-many/")
    visit(page, "files/files-many/?search=note")
    row(page, "0/note 0.txt").get_by_role("link").click()
    shown(page, "1 of 60")
    page.keyboard.press("End")
    page.wait_for_url(lambda url: url.endswith("59.txt"))
    page.keyboard.press("Escape")
    page.wait_for_url(lambda url: url.endswith("?search=note"))
    last = row(page, "1/note 59.txt")
    until(page, lambda: 0 < last.bounding_box()["y"] < page.viewport_size["height"])


def turns_webp(page):
    """The picture is 96 by 64 pixels, and its EXIF turns it by a quarter."""
    # A lossless picture of one colour takes a few bytes, whatever its size.
    pixels = b"\x2f" + struct.pack("<I", 95 | 63 << 14) + b"\x88\x88\x08"
    exif = b"II*\0" + struct.pack("<IHHHIII", 8, 1, 0x112, 3, 1, 6, 0)
    header = b"\x08\0\0\0" + (95).to_bytes(3, "little") + (63).to_bytes(3, "little")
    chunks = b"".join(name + struct.pack("<I", len(data)) + data for name, data in ((b"VP8X", header), (b"VP8L", pixels), (b"EXIF", exif)))
    store("files-turned/turned.webp", b"RIFF" + struct.pack("<I", 4 + len(chunks)) + b"WEBP" + chunks)
    visit(page, "files/files-turned/turned.webp")
    press(page, "Original")
    page.get_by_role("button", name="Original").wait_for(state="detached")
    box = page.locator(".preview img").bounding_box()
    assert (round(box["width"]), round(box["height"])) == (64, 96), box
    page.keyboard.press("Escape")


def check(browser, url):
    page = person(browser)
    page.goto(url)
    sign_in(page, token)
    for step in (follows_rename, empties_and_returns, restores_and_removes, notices_gap_in_selection, steps_through, turns_webp):
        step(page)
    assert not page.faults, page.faults
    page.context.close()
