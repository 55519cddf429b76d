"""The screen "Machines": a disk of another machine comes and goes, and no machine is removed without a question."""

from browser import folder, person, sign_in, token, visit


def check(browser, url):
    page = person(browser)
    page.goto(url)
    sign_in(page, token)
    adds_machine(page)
    other = page.locator("section.card").filter(has_not_text="serves this web UI").first
    other.get_by_text("Running", exact=True).wait_for()
    assert page.locator("section.card").count() == 3
    adds_and_retires_disk(page, other)
    asks_before_removal(page, other)
    shows_missing_disk(page, other)
    page.set_viewport_size({"width": 320, "height": 640})
    assert page.evaluate("document.documentElement.scrollWidth") <= 320
    assert not page.faults, page.faults
    page.context.close()


def adds_machine(page):
    """The command makes the machine start at boot."""
    visit(page, "machines/add")
    page.get_by_label("The token").fill(token)
    page.keyboard.press("Enter")
    assert page.get_by_label("Command for the new machine").input_value() == f"GOSSAMER_TOKEN={token} gossamer up --service"
    page.keyboard.press("Escape")


def adds_and_retires_disk(page, machine):
    """A path that is missing is refused, and one that is no disk of its own needs a confirmation. Other files there stay."""
    disk = folder / "machines-disk"
    machine.get_by_role("button", name="Add a disk").click()
    page.get_by_label("Where the disk is mounted").fill(str(disk))
    page.get_by_role("button", name="Continue").click()
    page.get_by_text("is its disk mounted?").wait_for()

    disk.mkdir()
    (disk / "other.txt").write_text("kept")
    page.get_by_role("button", name="Continue").click()
    page.get_by_text("so it adds no space").wait_for()
    assert not (disk / "gossamer").exists()
    page.get_by_role("button", name="Add the disk").click()
    row = machine.get_by_role("row").filter(has_text=str(disk))
    row.get_by_role("button", name="Retire").click()
    page.get_by_role("dialog").get_by_role("button", name="Retire").click()
    row.wait_for(state="detached")
    assert (disk / "other.txt").read_text() == "kept"


def shows_missing_disk(page, machine):
    """Its machine does not look healthy, and nothing can be moved to it."""
    def add_missing_disk(route):
        answer = route.fetch().json()
        for one in answer["machines"]:
            data = one["disks"][0] | {"path": "/data"}
            one["disks"] = [data, data | {"path": "/mnt/gone", "is_data_folder": False, "state": "absent"}]
        route.fulfill(json=answer)

    page.route("**/api/machines", add_missing_disk)
    machine.get_by_text("A disk needs attention").wait_for()
    assert machine.get_by_role("table").get_by_role("button").all_inner_texts() == ["Give up"]
    page.unroute_all(behavior="wait")


def asks_before_removal(page, machine):
    """One of three machines goes only after a second question, and the one that serves the web UI not at all."""
    dialog = page.get_by_role("dialog")
    machine.get_by_role("button", name="Remove").click()
    dialog.get_by_text("replaces its token").wait_for()
    dialog.get_by_role("button", name="Remove", exact=True).click()
    dialog.get_by_text("1 instead of 3 machines would vote").wait_for()
    dialog.get_by_role("button", name="Cancel").click()

    page.locator("section.card").filter(has_text="serves this web UI").get_by_role("button", name="Remove").click()
    dialog.get_by_text("cannot remove itself").wait_for()
    assert dialog.get_by_role("link").count() == 2
    page.keyboard.press("Escape")
    assert page.locator("section.card").count() == 3
