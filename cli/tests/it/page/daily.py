"""A household's day: names that are taken, copies, a selection as a ZIP, names as people type them, and a phone."""

import json
import zipfile

from browser import gossamer, made, row, shown, until, visit
from files import act
from undo import press

TOP = "family-photos/"


def pick(page, *contents):
    """Chooses pictures that are all called the same, as those of a phone are."""
    page.locator("input[type=file][multiple]").set_input_files([{"name": "image.jpg", "mimeType": "image/jpeg", "buffer": content} for content in contents])


def stored(folder):
    return {name.removeprefix(folder): gossamer("cat", name) for name in gossamer("find", folder).decode().splitlines()}


def spells(page):
    visit(page, "files/")
    press(page, "New folder")
    page.get_by_label("Name", exact=True).fill("Family Photos")
    shown(page, "It will be called family-photos.")
    press(page, "Make the folder")
    shown(page, "Nothing in here yet")
    visit(page, "keys")
    press(page, "Invite a person")
    page.get_by_label("For whom").fill("Jürgen")
    press(page, "Browse")
    press(page, "family-photos")
    press(page, "Choose")
    press(page, "Make the link")
    shown(page, "The invitation for juergen")
    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    page.get_by_role("region", name="People").get_by_text(f"Read and write: {TOP}").wait_for()
    assert "juergen" not in page.get_by_role("region", name="Keys for programs").inner_text()


def keeps_both(page):
    gossamer("put", made("picture", b"first"), f"{TOP}image.jpg")
    visit(page, f"files/{TOP}")
    # Somebody else takes the name that is proposed, before the upload commits.
    def take(route):
        answer = route.fetch()
        gossamer("put", made("picture", b"quicker"), json.loads(answer.text())["name"])
        route.fulfill(response=answer)

    page.route("**/api/other-name*", take, times=1)
    large = bytes(9 << 20)
    pick(page, b"second", b"third", large)
    shown(page, "3 files are there already")
    press(page, "Keep both")
    shown(page, "3 files stored")
    files = stored(TOP)
    assert (files.pop("image.jpg"), files.pop("image (2).jpg")) == (b"first", b"quicker")
    assert sorted(files) == [f"image ({number}).jpg" for number in (3, 4, 5)] and set(files.values()) == {b"second", b"third", large}
    page.locator("#tray").get_by_role("button", name="Close").click()


def copies(page):
    for name in ("a.txt", "b.txt", "c.txt", "Rome/d.txt"):
        gossamer("put", made("text", b"new"), f"desk/{name}")
    for name in ("a.txt", "b.txt"):
        gossamer("put", made("text", b"old"), f"shelf/box/{name}")
    visit(page, "files/desk/")
    row(page, "Rome").wait_for()
    page.get_by_label("Select all").check()
    page.get_by_label("Select c.txt").uncheck()
    with page.expect_download() as download:
        press(page, "Download")
    assert sorted(zipfile.ZipFile(download.value.path()).namelist()) == ["Rome/d.txt", "a.txt", "b.txt"]

    press(page, "Copy")
    dialog = page.get_by_role("dialog")
    assert dialog.get_by_role("button", name="Rome").is_disabled()
    for step in ("All files", "shelf", "box", "Copy here"):
        press(page, step)
    shown(page, "2 files are there already")
    dialog.get_by_label("Decide one by one").check()
    first = "a" if "a.txt" in dialog.inner_text() else "b"
    other = "b" if first == "a" else "a"
    press(page, "Keep both")
    shown(page, f"{other}.txt is there already")
    press(page, "Replace")
    dialog.wait_for(state="detached")
    assert stored("shelf/box/") == {f"{first}.txt": b"old", f"{first} (2).txt": b"new", f"{other}.txt": b"new", "Rome/d.txt": b"new"}

    act(page, "c.txt", "Copy")
    press(page, "Copy here")
    row(page, "c (2).txt").wait_for()
    act(page, "c (2).txt", "Move")
    assert page.get_by_role("button", name="Move here").is_disabled()
    dialog.get_by_role("button", name="New folder").click()
    page.get_by_label("Name", exact=True).fill("<b>Later")
    press(page, "Make the folder")
    press(page, "Move here")
    row(page, "c (2).txt").wait_for(state="detached")
    assert stored("desk/<b>Later/") == {"c (2).txt": b"new"}


def fits_phone(page):
    """The first file is in the upper part of the screen, and the other buttons are in a menu."""
    page.set_viewport_size({"width": 360, "height": 700})
    visit(page, f"files/{TOP}")
    until(page, lambda: row(page, "image.jpg").bounding_box()["y"] < 280)
    assert page.get_by_role("button", name="Upload files").is_visible() and not page.get_by_role("button", name="New folder").count()
    press(page, "More")
    page.get_by_role("button", name="New folder").wait_for()
    page.keyboard.press("Escape")
    page.get_by_label("Select image.jpg").check()
    last = page.get_by_role("button", name="Clear selection").bounding_box()
    assert last["x"] + last["width"] <= 360
    press(page, "Clear selection")
    page.set_viewport_size({"width": 1280, "height": 800})
