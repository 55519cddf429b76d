"""Guests on phones: they upload through one link, and look at the result through another, which has a password."""

import os
import struct
import zlib

from browser import PART_MS, fetched, gossamer, made, person, row, shown, until, visit

PHONE = {"viewport": {"width": 390, "height": 700}, "is_mobile": True, "has_touch": True, "ignore_https_errors": True}
PHOTOS = 12
PASSWORD = "open sesame"
# Two parts.
FILM_BYTES = 17 << 20
LOADED = "pictures => pictures.filter((picture) => picture.naturalWidth > 0).length"


def picture(shade):
    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    rows = b"".join(b"\0" + bytes([shade, 3 * line, 255 - shade]) * 80 for line in range(60))
    head = struct.pack(">IIBBBBB", 80, 60, 8, 2, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")


def make_link(page, fields):
    visit(page, "files/party/")
    row(page, "night").get_by_role("button").click()
    page.get_by_text("Get a link").click()
    fields()
    page.get_by_role("button", name="Make the link").click()
    link = page.get_by_label("Link", exact=True).input_value()
    page.get_by_role("dialog", name="The link is ready").get_by_role("button", name="Close").click()
    return link


def fits(guest):
    return guest.evaluate("document.documentElement.scrollWidth") <= PHONE["viewport"]["width"] and not guest.faults


def receives(page):
    """Many files at once, with a lost request, a taken name, and one file too many."""
    gossamer("put", made("first.png", picture(0)), "party/night/IMG_1.png")

    def fields():
        page.get_by_label("Guests may").select_option("upload")
        page.get_by_label("At most, in files").fill(str(PHOTOS + 1))

    guest = person(page.context.browser, **PHONE)
    guest.goto(make_link(page, fields))
    film = os.urandom(FILM_BYTES)
    files = [made(f"phone/IMG_{number}.png", picture(20 * number)) for number in range(1, PHOTOS + 1)]
    files += [made("phone/<b>film.bin", film), made("phone/too much.txt", b"")]
    held = []
    guest.route("**/uploads/*/2", lambda route: held.append(route), times=1)
    guest.locator("input").set_input_files(files)
    until(guest, lambda: held, PART_MS)
    shown(guest, f"{PHOTOS} of {PHOTOS + 2} files sent")
    assert 0.8 < guest.locator("progress").evaluate("bar => bar.position") < 1
    held[0].abort()
    shown(guest, f"{PHOTOS + 1} files sent, 1 not sent")
    shown(guest, "no room")
    assert fits(guest) and "night" not in guest.content() and "(2)" not in guest.locator("main").inner_text()
    guest.context.close()
    assert gossamer("cat", "party/night/<b>film.bin") == film
    assert [gossamer("cat", f"party/night/IMG_1{copy}.png") for copy in ("", " (2)")] == [picture(0), picture(20)]
    page.get_by_role("button", name="Links").click()
    shown(page, f"{PHOTOS + 1} of {PHOTOS + 1} files")
    page.keyboard.press("Escape")


def shows(page):
    """The guest has the owner's order, thumbnails and viewer, which the phone's “back” closes."""
    link = make_link(page, lambda: page.get_by_label("Password").fill(PASSWORD))
    guest = person(page.context.browser, **PHONE)
    guest.goto(link)
    for password in ("not this one", PASSWORD):
        guest.get_by_label("Password").fill(password)
        guest.get_by_role("button", name="Open").click()
        shown(guest, "Download as ZIP" if password == PASSWORD else "This password is wrong")
    until(guest, lambda: guest.locator("img[src$='thumbnail=tile']").evaluate_all(LOADED) >= 6)
    visit(page, "files/party/night/")
    row(page, "IMG_10.png").wait_for()
    owners = page.locator(".rows .name a").evaluate_all("links => links.map((link) => link.title)")
    guests = guest.locator("li a").evaluate_all("links => links.map((link) => decodeURIComponent(link.getAttribute('href')))")
    assert len(owners) > 10 and guests[: len(owners)] == owners, (guests, owners)

    guest.get_by_role("link", name="IMG_9.png").tap()
    guest.get_by_role("dialog", name="IMG_9.png").get_by_role("button", name="Next file").tap()
    until(guest, lambda: guest.get_by_role("dialog", name="IMG_10.png").locator("img").evaluate_all(LOADED) == 1)
    downloads = []
    guest.on("download", lambda download: downloads.append(download))
    with guest.expect_download() as download:
        guest.get_by_role("button", name="Download").dblclick()
    assert download.value.path().read_bytes() == picture(200)
    guest.go_back()
    guest.get_by_role("dialog").wait_for(state="detached")
    shown(guest, "Download as ZIP")
    assert len(downloads) == 1, "a double click counts once"
    assert fits(guest) and fetched(guest.url.replace("https:", "http:")) == 401
    size = guest.get_by_role("link", name="<b>film.bin").locator("small").inner_text()
    assert size == "17.0 MiB", f"{size} is not in the units of the owner's page"
    visit(page, "keys")
    links = page.get_by_role("region", name="Links").get_by_role("row")
    links.filter(has_text="For uploads").wait_for()
    protected = links.filter(has_text="party/night/").filter(has_text="with a password")
    assert protected.get_by_role("button").all_inner_texts() == ["End"]
    protected.get_by_role("button").click()
    page.get_by_role("button", name="End the link", exact=True).click()
    protected.wait_for(state="detached")
    assert guest.reload().status == 404
    guest.context.close()
