"""Settings and the storage screen: harmful changes are confirmed, and the stored values are shown."""

from browser import gossamer, made, person, shown, sign_in, token, until, visit


def check(browser, url):
    page = person(browser)
    page.goto(f"{url}#/settings")
    sign_in(page, token)
    for name in ("stays", "gone"):
        gossamer("put", str(made(f"storage/{name}", b"1234567")), f"storage-screen/{name}")
    gossamer("rm", "storage-screen/gone")
    asks_before_harm(page)
    shows_what_is_stored(page)
    visit(page, "storage")
    limits_a_bucket(page)
    schedules_snapshots(page)
    assert not page.faults, page.faults
    page.context.close()


def press(page, name):
    """Presses a button of the topmost dialog by keyboard."""
    page.get_by_role("dialog").last.get_by_role("button", name=name, exact=True).press("Enter")


def save(field, value):
    field.fill(value)
    field.press("Enter")


def asks_before_harm(page):
    keep = page.get_by_label("Undo period")
    before = keep.input_value()
    save(keep, "6m")
    shown(page, "minutes or months")
    save(keep, "1h")
    shown(page, "Let undo reach back only 1h, and drop up to")
    press(page, "Cancel")
    until(page, lambda: keep.input_value() == before)
    assert gossamer("config", "get", "keep").decode().strip() == before

    save(keep, "1h")
    shown(page, f"1h instead of {before}")
    gossamer("config", "set", "keep", "80d")
    press(page, "Change")
    shown(page, "1h instead of 80d")
    press(page, "Cancel")
    assert gossamer("config", "get", "keep").decode().strip() == "80d"
    gossamer("config", "set", "keep", before, "--yes")

    assert not page.get_by_label("voters").is_visible()
    page.get_by_text("Rare settings").click()
    page.get_by_label("voters").select_option("1")
    page.get_by_role("button", name="Save").click()
    shown(page, "the cluster stops if that one fails")
    press(page, "Cancel")


def shows_what_is_stored(page):
    replace, rebuild = page.get_by_label("replace-after"), page.get_by_label("rebuild-after")
    save(replace, "2")
    shown(page, "this needs a unit")
    save(replace, "240s")
    until(page, lambda: replace.input_value() == "4m")

    rebuild.fill("45")
    gossamer("config", "set", "replace-after", "default")
    gossamer("config", "set", "rebuild-after", "30m")
    shown(page, "Meanwhile, this was changed to 30m")
    assert (replace.input_value(), rebuild.input_value()) == ("5m", "45")
    save(rebuild, "")
    until(page, lambda: rebuild.input_value() == "1h")


def limits_a_bucket(page):
    page.get_by_label("Find a bucket").fill("storage-screen")
    bucket = page.get_by_role("table", name="Buckets").get_by_role("row").filter(has_text="storage-screen")
    bucket.get_by_role("button", name="Quota of").press("Enter")
    save(page.get_by_label("Largest size"), "5")
    shown(page, "Set a quota that leaves no room in storage-screen/?")
    press(page, "Set the quota")
    bucket.get_by_text("7 B of 5 B used").wait_for()
    bucket.get_by_role("button", name="Quota of").press("Enter")
    save(page.get_by_label("Largest size"), "")
    bucket.get_by_text("7 B of 5 B used").wait_for(state="detached")

    purge = bucket.get_by_role("button", name="Purge")
    purge.press("Enter")
    shown(page, "Drop 1 version (7 B) of storage-screen/ from undo?")
    press(page, "Purge")
    purge.wait_for(state="detached")


def schedules_snapshots(page):
    page.get_by_role("button", name="New schedule").press("Enter")
    page.get_by_label("Name", exact=True).fill("storage-screen")
    save(page.get_by_label("Folder", exact=True), "storage-screen")
    schedule = page.get_by_role("table", name="Snapshot schedules").get_by_role("row").filter(has_text="storage-screen")
    schedule.get_by_text("next ").wait_for()
    schedule.get_by_role("button", name="Remove").press("Enter")
    page.get_by_label("Also delete its 1 snapshot").check()
    press(page, "Remove")
    shown(page, "Remove the schedule storage-screen and its 1 snapshot?")
    press(page, "Delete the snapshots")
    schedule.wait_for(state="detached")
    assert b"storage-screen" not in gossamer("snapshot", "ls")
