"""Files and folders: stored, found, changed, and given to others."""

import json
import zipfile
from datetime import datetime, timedelta, timezone

from browser import drop, fetched, folder, gossamer, made, person, row, shown, visit

# Makes the machine of the page seem dead, and loses the answer to the next upload.
SILENCE = """() => {
    const { fetch } = window;
    const { send } = XMLHttpRequest.prototype;
    window.fetch = (address, options) => (address === '/api/cluster' ? Promise.reject(new TypeError('silent')) : fetch(address, options));
    XMLHttpRequest.prototype.send = function (content) {
        XMLHttpRequest.prototype.send = send;
        this.onload = this.onerror;
        this.send(content);
    };
}"""
# Delays the next deletion until it is stopped, which the page then shows in an attribute.
DELAY = """() => {
    const { fetch } = window;
    window.fetch = (address, options) => {
        if (address !== '/api/delete') return fetch(address, options);
        window.fetch = fetch;
        document.body.dataset.delayed = '';
        return new Promise((_, reject) => {
            options.signal.addEventListener('abort', () => {
                document.body.dataset.stopped = '';
                reject(options.signal.reason);
            });
        });
    };
}"""
FOCUSED = "element => element === document.activeElement"
ODD = "<img src=x onerror=alert(1)> & %41 'ü.txt"


def act(page, name, action):
    """Chooses an action in the menu of a file."""
    page.get_by_role("button", name=f"Actions for {name}").click()
    page.get_by_role("button", name=action, exact=True).click()


def stores(page):
    """Drops files and a folder with an empty one in it, and sees them arrive."""
    page.get_by_role("link", name="Files", exact=True).click()
    page.get_by_role("button", name="New folder").click()
    page.get_by_label("Name", exact=True).fill("photos")
    page.keyboard.press("Enter")
    shown(page, "Nothing in here yet")
    for number in range(12):
        made(f"trip/day {number}/note.txt", f"note {number}".encode())
    (folder / "trip/later").mkdir()
    picture = bytes.fromhex("89504e470d0a1a0a0000000d4948445200000001000000010802000000907753de0000000c4944415408d763f8cfc0000003010100c9fe92ef0000000049454e44ae426082")
    drop(page, folder / "trip", made(ODD, b"odd"), made("dot.png", picture))
    shown(page, "15 things stored")
    row(page, "trip").wait_for()
    gossamer("get", "-r", "photos/trip/", "back")
    assert (folder / "back/day 7/note.txt").read_bytes() == b"note 7" and (folder / "back/later").is_dir()
    # The same file again is a question, not a loss.
    drop(page, made("dot.png", b"other"))
    shown(page, "dot.png is there already")
    page.get_by_role("button", name="Skip", exact=True).click()
    assert gossamer("cat", "photos/dot.png") == picture


def finds(page):
    """Searches in the wrong folder and then everywhere, and looks at what was found."""
    visit(page, "files/photos/trip/?search=dot.png")
    page.get_by_role("link", name="Search all files").click()
    row(page, "photos/dot.png").wait_for()
    # Leaving while typing cancels the search.
    page.get_by_label("Search in this folder and below").fill("dot")
    visit(page, "keys")
    page.wait_for_timeout(400)
    assert page.url.endswith("#/keys"), page.url
    visit(page, "files/photos/")
    row(page, "dot.png").wait_for()
    visit(page, "files/photos/gone.png")
    shown(page, "It may have been moved or deleted.")
    page.keyboard.press("Escape")
    page.wait_for_url(lambda url: url.endswith("/photos/"))
    # The page asks whether the file is there, and then for its text.
    old = {"body": "Müller".encode("latin-1"), "content_type": "text/plain; charset=iso-8859-1"}
    page.route("**/files/photos/old.txt", lambda route: route.fulfill(**old), times=2)
    visit(page, "files/photos/old.txt")
    shown(page, "Müller")
    page.keyboard.press("Escape")
    page.wait_for_url(lambda url: url.endswith("/photos/"))
    page.get_by_label("Search in this folder and below").fill("day 7")
    found = row(page, "trip/day 7/note.txt")
    found.get_by_role("link").click()
    shown(page, "note 7")
    page.keyboard.press("Escape")
    found.wait_for()
    page.get_by_label("Search in this folder and below").fill("")
    row(page, "dot.png").get_by_role("link").click()
    assert page.locator(".preview img").evaluate("picture => picture.decode().then(() => picture.naturalWidth)") == 1
    page.get_by_role("button", name="Close").click()
    row(page, ODD).get_by_role("link").click()
    shown(page, "odd")
    page.reload()
    page.get_by_role("button", name="Next file").wait_for()
    page.keyboard.press("Escape")
    row(page, ODD).wait_for()


def changes(page):
    """Fetches, renames, moves, fetches as a ZIP, and deletes."""
    with page.expect_download() as download:
        act(page, ODD, "Download")
    assert download.value.path().read_bytes() == b"odd"
    # A button that was pressed with the keyboard keeps the focus.
    every = page.get_by_label("Select all")
    for selected in (True, False):
        every.press("Space")
        assert every.is_checked() == selected and every.evaluate(FOCUSED)
    act(page, "dot.png", "Rename")
    page.get_by_label("New name").fill(ODD)
    again = page.get_by_role("dialog").get_by_role("button", name="Rename", exact=True)
    again.press("Enter")
    shown(page, "is there already, and would be lost")
    assert again.evaluate(FOCUSED)
    page.get_by_label("New name").fill("point.png")
    page.keyboard.press("Enter")
    row(page, "point.png").wait_for()
    act(page, "point.png", "Move")
    page.get_by_role("dialog").get_by_role("button", name="trip").click()
    page.get_by_role("button", name="Move here").click()
    row(page, "point.png").wait_for(state="detached")
    with page.expect_download() as download:
        act(page, "trip", "Download")
    names = zipfile.ZipFile(download.value.path()).namelist()
    assert "trip/point.png" in names and "trip/day 11/note.txt" in names, names
    # With Shift, a selection goes on from the last row, but not from one in another folder.
    visit(page, "files/photos/trip/")
    page.get_by_label("Select point.png").check()
    visit(page, "files/photos/")
    page.get_by_label("Select trip").click(modifiers=["Shift"])
    shown(page, "1 selected")
    page.evaluate(DELAY)
    page.get_by_role("button", name="Delete", exact=True).click()
    page.get_by_role("button", name="Delete 13 files").click()
    page.locator("body[data-delayed]").wait_for()
    page.get_by_role("button", name="Cancel").click()
    page.locator("body[data-stopped]").wait_for()
    page.get_by_label("Select trip").check()
    page.get_by_role("button", name="Delete", exact=True).click()
    page.get_by_role("button", name="Delete 13 files").click()
    row(page, "trip").wait_for(state="detached")
    assert b"trip" not in gossamer("ls", "photos/")


def gives(page):
    """A friend without a key sees one file, until the link ends. The page tells the end in the time zone of its user."""
    row(page, ODD).get_by_role("link").click()
    page.get_by_role("button", name="Get a link").click()
    page.get_by_role("dialog", name="Link to").get_by_role("button", name="Make the link").click()
    link = page.get_by_label("Link", exact=True).input_value()
    [key] = (key for key in map(json.loads, gossamer("key", "ls", "--json").splitlines()) if key["name"].startswith("link-"))
    until = datetime.fromisoformat(key["until"].replace("Z", "+00:00")).astimezone(timezone(timedelta(hours=5, minutes=30)))
    said = page.get_by_text("It works until").inner_text()
    assert f"until {until.day} " in said and f", {until:%H:%M}" in said, (said, until)
    friend = person(page.context.browser)
    assert friend.goto(link).text() == "odd"
    assert fetched(f"{link.rsplit('/', 1)[0]}/other") == 404
    page.get_by_role("dialog", name="The link is ready").get_by_role("button", name="Close").click()
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Links").click()
    page.get_by_role("button", name="End the link to").click()
    page.get_by_role("button", name="End the link", exact=True).click()
    shown(page, "There are none.")
    page.keyboard.press("Escape")
    friend.goto(link)
    shown(friend, "This link has ended")
    friend.context.close()


def makes_folder(page):
    """A new folder stays although nothing is in it."""
    visit(page, "files/spare/")
    shown(page, "No such folder")
    page.get_by_role("button", name="New folder").click()
    page.get_by_label("Name", exact=True).fill("empty")
    page.keyboard.press("Enter")
    path = page.get_by_label("Folder", exact=True)
    path.get_by_role("link", name="empty").wait_for()
    path.get_by_role("link", name="spare").click()
    row(page, "empty").wait_for()


def goes_on(page):
    """While the machine of the page is silent, another one takes a small file. It is sent twice, and the second time is no conflict."""
    page.evaluate(SILENCE)
    shown(page, "Uploads continue through another machine")
    drop(page, made("small.txt", b"small"))
    shown(page, "1 file stored")
    assert gossamer("cat", "spare/small.txt") == b"small"
    page.reload()
