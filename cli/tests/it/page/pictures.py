"""An album on a phone: as a grid, searched, and shared with somebody who has no key."""

import io
import json
import struct
import zipfile

from browser import fetched, gossamer, made, person, row, shown, until, visit

PICTURES = 60
FOLDER = "album/A long holiday in the summer of 2026/Rome/"
LOADED = "pictures => pictures.filter((picture) => picture.naturalWidth > 0).length"
IS_UNCUT = "piece => piece.scrollWidth <= piece.clientWidth && piece.getBoundingClientRect().right <= innerWidth"
TEXT = "Grüße, 5 €"
ENCODINGS = ("utf-16", "utf-16-be", "cp1252", "utf-8-sig")


def pixel(shade):
    return struct.pack("<2sI4xIIiiHH24xI", b"BM", 58, 54, 40, 1, 1, 1, 24, shade * 4)


def browses(page):
    for number in range(PICTURES):
        made(f"{FOLDER}IMG_{number}.BMP", pixel(number))
    for encoding in ENCODINGS:
        made(f"album/{encoding}.txt", TEXT.encode(encoding))
    made(f"album/<b>{'long ' * 20}\u202etxt.exe", b"")
    gossamer("sync", "album", ":stored/album/")
    page.set_viewport_size({"width": 390, "height": 700})

    visit(page, "files/stored/?search=rome *_7.bmp holiday")
    assert row(page, f"{FOLDER}IMG_7.BMP").get_by_text("IMG_7.BMP").evaluate(IS_UNCUT)
    assert page.locator(".rows .row").count() == 1
    visit(page, "files/stored/album/")
    assert page.get_by_text(".exe", exact=True).evaluate(IS_UNCUT)
    assert "\u202e" not in page.locator("main").inner_text()
    for encoding in ENCODINGS:
        row(page, f"{encoding}.txt").get_by_role("link").click()
        assert page.locator(".preview pre").text_content() == TEXT, encoding
        page.go_back()

    visit(page, f"files/stored/{FOLDER}")
    row(page, "IMG_0.BMP").wait_for()
    page.get_by_role("button", name="Grid").click()
    until(page, lambda: page.locator(".rows img").evaluate_all(LOADED) >= 4)
    assert page.locator(".rows .row").count() < PICTURES / 2
    row(page, "IMG_0.BMP").focus()
    for key in ("ArrowRight", "ArrowDown", "Enter"):
        page.keyboard.press(key)
    page.get_by_role("dialog", name="IMG_3.BMP").get_by_role("button", name="Close").click()
    page.get_by_role("button", name="List", exact=True).click()
    page.set_viewport_size({"width": 1280, "height": 800})


def shares(page):
    visit(page, "files/stored/")
    row(page, "album").get_by_role("button").click()
    page.get_by_text("Get a link").click()
    page.get_by_role("button", name="Make the link").click()
    page.get_by_role("img", name="QR code").wait_for()
    friend = person(page.context.browser, ignore_https_errors=True)
    friend.goto(page.get_by_label("Link", exact=True).input_value())
    page.get_by_role("dialog", name="The link is ready").get_by_role("button", name="Close").click()
    shown(friend, "<b>long")
    for folder in ("A long holiday", "Rome"):
        friend.get_by_role("link", name=folder).click()
    until(friend, lambda: friend.locator("img").evaluate_all(LOADED) >= 4)

    link = json.loads(gossamer("link", f"stored/{FOLDER}", "--for", "1h", "--json"))
    url = "http://10.1.0.2:4069/" + link["url"].split("/", 3)[3]
    assert zipfile.ZipFile(io.BytesIO(fetched(f"{url}?zip=1"))).read("Rome/IMG_7.BMP") == pixel(7)
    gossamer("key", "end", link["key"])
    assert friend.goto(url).status == 404
    friend.get_by_role("main").get_by_text("This link has ended").wait_for()
    friend.context.close()
