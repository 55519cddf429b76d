"""Uses the page as people do, from a device of their own. The second argument says how many files the largest folder has."""

import sys
import time

from browser import chromium, gossamer, person, row, shown, sign_in, token
from cluster import MACHINES, forgets, is_led_on, looks, remembers
from daily import copies, fits_phone, keeps_both, spells
from files import FOCUSED, ODD, changes, finds, gives, goes_on, makes_folder, stores
from guests import receives, shows
from keys import ends_today, groups, is_asked_again, settles, signs_in, signs_in_twice
from long_folder import opens, sorts
from photos import leafs
from pictures import browses, shares
from previews import plays
from undo import rolls_back, undoes

# Another server on the first machine: to a browser it is the same site.
ELSEWHERE = "http://10.1.0.1:8000/"


def recovers(page):
    """The machine did not say who is signed in, and did not send a part of the page. Neither lasts, and no key is needed."""
    page.route("**/api/session", lambda route: route.abort(), times=1)
    page.reload()
    page.get_by_role("button", name="Sign out").wait_for()
    page.route("**/page/settings.js", lambda route: route.abort(), times=1)
    page.get_by_role("link", name="Settings", exact=True).click()
    page.get_by_role("button", name="Try again").click()
    page.get_by_label("Undo period").wait_for()


def talks(page, other):
    """Two people at two machines."""
    for one in (page, other):
        one.get_by_role("link", name="Topics", exact=True).click()
        shown(one, "Following all topics")
    page.get_by_label("Write to").fill("press/notes")
    page.get_by_label("Your name").fill("anna")
    page.get_by_label("Message", exact=True).fill(ODD)
    page.keyboard.press("Enter")
    line = other.get_by_role("log").locator("p")
    line.wait_for()
    assert all(text in line.inner_text() for text in ("press/notes", "anna", ODD)), line.inner_text()


def types(page):
    """Nothing takes a mouse, and a phone shows everything without scrolling sideways."""
    page.goto(f"{MACHINES[0]}/#/files/")
    row(page, "photos").focus()
    page.keyboard.press("End")
    page.keyboard.press("Home")
    page.keyboard.press("Enter")
    row(page, ODD).wait_for()
    page.keyboard.press("F2")
    page.get_by_label("New name").fill("kept.txt")
    page.keyboard.press("Enter")
    row(page, "kept.txt").wait_for()
    page.keyboard.press("Backspace")
    row(page, "photos").wait_for()
    assert row(page, "photos").evaluate(FOCUSED)
    page.set_viewport_size({"width": 360, "height": 700})
    for view in ("", "files/photos/", "topics", "keys", "settings"):
        page.goto(f"{MACHINES[0]}/#/{view}")
        page.locator("main > :not(h1):visible").first.wait_for()
        assert page.evaluate("document.documentElement.scrollWidth") <= 360, view
    page.set_viewport_size({"width": 1280, "height": 800})


def keeps_out(page):
    """A page of another server can neither read nor change anything with the browser of somebody who is signed in."""
    stranger = page.context.new_page()
    stranger.goto(ELSEWHERE)
    tried = stranger.evaluate("""async (machine) => {
        const sends = (path, options) => fetch(machine + path, { credentials: 'include', ...options }).then((answer) => answer.status, () => 'failed');
        const form = { method: 'POST', mode: 'no-cors', body: '{"names": ["photos/kept.txt"]}' };
        return [await sends('/api/files'), await sends('/files/photos/kept.txt'), await sends('/api/delete', form),
                await sends('/api/delete', { ...form, mode: 'cors', headers: { 'X-Gossamer': '1' } })];
    }""", MACHINES[0])
    assert set(tried) == {"failed"}, tried
    stranger.close()
    assert gossamer("cat", "photos/kept.txt") == b"odd"


with chromium() as browser:
    device = {"viewport": {"width": 1280, "height": 800}, "accept_downloads": True, "timezone_id": "Asia/Kolkata"}
    anna, ben = (person(browser, **device) for _ in range(2))
    ben.goto(MACHINES[1])
    steps = [
        (looks, anna), (signs_in, anna), (signs_in_twice, browser), (is_asked_again, browser), (is_led_on, browser),
        (forgets, browser), (ends_today, browser),
        (stores, anna), (finds, anna), (changes, anna), (gives, anna), (makes_folder, anna), (goes_on, anna), (recovers, anna), (plays, anna),
        (sign_in, ben, token), (talks, anna, ben), (settles, anna, ben), (types, anna), (keeps_out, anna), (remembers, anna),
        (browses, anna), (shares, anna), (undoes, anna), (rolls_back, anna), (leafs, browser), (opens, anna, int(sys.argv[2])),
        (sorts, anna), (spells, anna), (keeps_both, anna), (copies, anna), (fits_phone, anna),
        (receives, anna), (shows, anna), (groups, anna),
    ]
    for step, *who in steps:
        began = time.monotonic()
        try:
            step(*who)
            assert not anna.faults + ben.faults, anna.faults + ben.faults
        except BaseException:
            print(f"{step.__name__} failed. On the page:\n{anna.locator('body').inner_text()}", file=sys.stderr)
            raise
        print(f"{step.__name__}: {time.monotonic() - began:.1f} s")
