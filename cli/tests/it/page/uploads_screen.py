"""Unfinished uploads, the question about taken names, and the tray."""

import json
import os
from urllib.parse import urlsplit

from browser import (
    PART_MS,
    drop,
    gossamer,
    made,
    person,
    row,
    shown,
    sign_in,
    token,
    until,
    visit,
)

# Two parts.
FILM_BYTES = 17 << 20
FOLDER = "uploads-screen/box/"


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def is_part(url, number):
    return "/uploads/" in url and urlsplit(url).path.endswith(f"/{number}")


def list_unfinished():
    return [json.loads(line) for line in gossamer("uploads", "ls", "--json", FOLDER).splitlines()]


def note_first_parts(page):
    sent = []
    page.on("request", lambda request: sent.append(request.url) if is_part(request.url, 1) else None)
    return sent


def interrupt(page, path):
    """Reloads when the first part is stored."""
    page.route(lambda url: is_part(url, 2), lambda route: route.abort())
    with page.expect_response(lambda response: is_part(response.url, 1) and response.ok, timeout=PART_MS):
        drop(page, path)
    page.reload()
    page.unroute_all()
    shown(page, "1 unfinished upload takes 16.0 MiB")


def resumes_only_the_same_content(page):
    film, sent = os.urandom(FILM_BYTES), note_first_parts(page)
    interrupt(page, made("uploads/same.bin", film))
    press(page, "Show unfinished uploads")
    with page.expect_file_chooser() as chooser:
        press(page, f"Resume {FOLDER}same.bin")
    chooser.value.set_files(made("uploads/same.bin", film))
    shown(page, "1 file stored", PART_MS)
    assert len(sent) == 1 and gossamer("cat", f"{FOLDER}same.bin") == film, sent

    path = made("uploads/other.bin", film)
    before = path.stat()
    interrupt(page, path)
    other = os.urandom(FILM_BYTES)
    path.write_bytes(other)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    drop(page, path)
    shown(page, "1 file stored", PART_MS)
    assert gossamer("cat", f"{FOLDER}other.bin") == other
    page.locator("#tray").get_by_role("button", name="Close").click()
    press(page, "Show unfinished uploads")
    press(page, f"Discard {FOLDER}other.bin")
    press(page, "Discard")
    shown(page, "There are no unfinished uploads")
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Show unfinished uploads").wait_for(state="hidden")


def answers_once_and_for_the_whole_drop(page):
    names = [f"{letter}.txt" for letter in "abcd"]
    for name in names:
        gossamer("put", made("uploads/old", b"old"), FOLDER + name)
    held = []
    page.route("**/d.txt", lambda route: held.append(route), times=1)
    drop(page, *(made(f"uploads/{name}", b"newer") for name in names))
    shown(page, "3 files are there already")
    shown(page, f"There, in {FOLDER}: 3 B, ")
    shown(page, "New, from this device: 5 B, ")
    page.get_by_label("Decide one by one").check()
    replaced = page.locator(".clash p").first.inner_text().split()[0]
    page.get_by_role("button", name="Replace", exact=True).dblclick()
    page.get_by_label("Decide one by one").uncheck()
    press(page, "Skip")
    until(page, lambda: held)
    held[0].continue_()
    shown(page, "1 file stored")
    assert not page.locator(".clash").is_visible()
    assert [name for name in names if gossamer("cat", FOLDER + name) == b"newer"] == [replaced]


def guest_resumes(browser, url):
    link = gossamer("link", FOLDER, "--upload", "--max-files", "1").decode().split()[0]
    guest, film = person(browser, ignore_https_errors=True), os.urandom(FILM_BYTES)
    guest.clock.install()
    guest.goto(f"{url.rstrip('/')}/share/{link.split('/share/')[1]}")
    sent = note_first_parts(guest)
    guest.route(lambda url: is_part(url, 2), lambda route: route.abort())
    with guest.expect_request(lambda request: is_part(request.url, 2), timeout=PART_MS):
        guest.locator("input").set_input_files(made("uploads/guest.bin", film))
    again = guest.get_by_role("button", name="Try again")
    until(guest, lambda: guest.clock.run_for(5000) or again.is_visible())
    assert len(list_unfinished()) == 1
    guest.unroute_all()
    again.click()
    shown(guest, "1 file sent. Thank you!", PART_MS)
    assert len(sent) == 1 and gossamer("cat", f"{FOLDER}guest.bin") == film, sent
    guest.context.close()


def forgets_on_sign_out(page):
    page.route("**/private.txt", lambda route: route.abort())
    drop(page, made("uploads/private.txt", b"private"))
    page.locator("#tray").get_by_text("private.txt").wait_for()
    press(page, "Sign out")
    page.locator("#tray").wait_for(state="hidden")
    assert ".txt" not in page.locator("#tray").text_content()


def check(browser, url):
    gossamer("put", made("uploads/first", b"first"), f"{FOLDER}first")
    page = person(browser, ignore_https_errors=True)
    page.goto(f"{url.rstrip('/')}/#/files/")
    sign_in(page, token)
    visit(page, f"files/{FOLDER}")
    row(page, "first").wait_for()
    # A reload during an upload asks first, and `person` leaves that question open.
    page.on("dialog", lambda dialog: dialog.accept())
    resumes_only_the_same_content(page)
    answers_once_and_for_the_whole_drop(page)
    guest_resumes(browser, url)
    forgets_on_sign_out(page)
    assert not any(page.faults), page.faults
    page.context.close()
