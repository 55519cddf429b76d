"""The backups screen: a job is added with a saved key, runs, is checked, and gives files back. No request destroys its backups."""

import json
import tempfile
from pathlib import Path

from browser import gossamer, made, person, shown, sign_in, token, until, visit

# Sends a request as the web UI does, and returns the answer or the error.
ASK = """async ([method, path, body]) => {
    const { ask } = await import('/page/api.js');
    return ask(method, path, body ?? undefined).catch((problem) => ({ error: problem.message, status: problem.status }));
}"""

# More than one chunk.
FILM = bytes(range(256)) * 9000


def ask(page, method, path, body=None):
    return page.evaluate(ASK, [method, f"/api/backups{path}", body])


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def adds(page, target):
    """There is no job until the key is saved. A lost answer costs neither the job nor its key. Returns the request."""
    visit(page, "backups/add")
    page.get_by_label("Name", exact=True).fill("screen")
    page.get_by_label("Machine", exact=True).select_option(index=1)
    page.get_by_label("Folder", exact=True).fill(str(target))
    button(page, "Continue").click()
    key = page.get_by_label("Key of the backup").input_value()
    with page.expect_download() as download:
        button(page, "Download the key").click()
    assert Path(download.value.path()).read_text() == f"{key}\n"
    button(page, "Start backing up").click()
    assert ask(page, "GET", "")["jobs"] == []
    assert not target.exists()

    sent = []

    def lose_answer(route):
        sent.append(json.loads(route.request.post_data))
        route.fetch()
        route.abort()

    page.route("**/api/backups/add", lose_answer, times=1)
    page.get_by_label("I have saved the key").check()
    button(page, "Start backing up").click()
    shown(page, "does not answer")
    button(page, "Start backing up").click()
    shown(page, "Up to date")
    shown(page, "Runs every day at 03:00")
    gossamer("backup", "check", str(target), "--key-file", str(made("screen.key", key.encode())))
    return sent[0]


def cannot_destroy(page, target, request):
    """Neither a second job nor one of the same name gets at the backups."""
    (target.parent / "used").mkdir()
    (target.parent / "used/letter").touch()
    second = {**request, "name": "second"}
    for body, cause in [
        ({**request, "target": {"folder": f"{target}-2"}}, "already"),
        (second, "target of the job screen"),
        ({**second, "target": {"folder": str(target.parent)}}, "target of the job screen"),
        ({**second, "target": {"folder": f"{target}/damaged"}}, "target of the job screen"),
        ({**second, "machine": other_machine(page, request)}, "not empty"),
        ({**second, "machine": other_machine(page, request), "target": {"folder": f"{target}/damaged"}}, "another job"),
        ({**second, "target": {"folder": f"{target.parent}/used"}}, "not empty"),
        ({**second, "target": {"folder": "relative"}}, "full path"),
        ({**second, "target": {"folder": f"{target}-2"}, "key": ""}, "key is missing"),
        ({**second, "target": {"folder": f"{target}-2"}, "keep_last": 1}, "unknown field"),
    ]:
        answer = ask(page, "POST", "/add", body)
        assert cause in answer["error"], (cause, answer)
    listed = ask(page, "GET", "")
    assert [job["name"] for job in listed["jobs"]] == ["screen"]
    assert "AGE-SECRET" not in json.dumps(listed)


def other_machine(page, request):
    return next(machine["id"] for machine in ask(page, "GET", "")["machines"] if machine["id"] != request["machine"])


def gets_files_back(page):
    gossamer("rm", "saved/2026/film")
    gossamer("put", str(made("note", b"newer")), "saved/2026/note")
    button(page, "Browse screen").click()
    button(page, "saved").click()
    button(page, "2026").click()
    with page.expect_download() as download:
        button(page, "Download film").click()
    assert Path(download.value.path()).read_bytes() == FILM
    page.get_by_role("navigation", name="Folder in the backup").get_by_role("button", name="saved").click()
    button(page, "Put back 2026").click()
    button(page, "Put back").click()
    shown(page, "1 left as changed")
    assert gossamer("cat", "saved/2026/film") == FILM
    assert gossamer("cat", "saved/2026/note") == b"newer"


def checks(page):
    button(page, "Check screen").click()
    button(page, "Check").click()
    shown(page, "1 backup is intact")


def a_key_sees_nothing(browser, url):
    page = person(browser)
    page.goto(url)
    sign_in(page, gossamer("key", "add", "saver", "--own", "saved/").decode().strip())
    for method, path in [("GET", ""), ("GET", "/generations"), ("GET", "/file"), ("POST", "/run"), ("POST", "/prepare")]:
        assert ask(page, method, path)["status"] == 403, path
    page.context.close()


def check(browser, url):
    gossamer("put", str(made("film", FILM)), "saved/2026/film")
    gossamer("put", str(made("note", b"older")), "saved/2026/note")
    page = person(browser)
    page.goto(url)
    sign_in(page, token)
    # This is another file system than that of the data folders.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as disk:
        target = Path(disk) / "screen"
        cannot_destroy(page, target, adds(page, target))
        gets_files_back(page)
        checks(page)
        a_key_sees_nothing(browser, url)
        gossamer("backup", "rm", "screen")
        gossamer("backup", "off")
        until(page, lambda: page.get_by_text("There is no backup.").is_visible())
    assert not page.faults, page.faults
    page.context.close()
