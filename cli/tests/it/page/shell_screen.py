"""What all screens share: clicks, dialogs, sizes, the navigation, and the first screen."""

from browser import person, shown, sign_in, token, until, visit

SCREENS = ["Topics", "Connect", "Account", "Machines", "Storage", "Backups", "Shares", "People", "Alerts", "Settings"]

# Two questions, the second in the place of the first.
ASK_TWICE = """async () => {
    const { choose } = await import('./page/dialog.js');
    window.answers = [];
    const ask = async () => answers.push(await choose({ title: 'Taken', choices: [['Replace', 'replace']] }));
    ask().then(ask);
}"""
# A form that stays open if its question is not answered.
ASK_WITHIN_FORM = """async () => {
    const { ask, choose } = await import('./page/dialog.js');
    ask({ title: 'Form', button: 'Save', act: async () => await choose({ title: 'Sure?', choices: [['Yes', true]] }) ?? 'stay' });
}"""
# A form whose request lasts until `finish()`, and then shows a secret.
MAKE_SECRET = """async () => {
    const { ask, open } = await import('./page/dialog.js');
    const request = new Promise((resolve) => { window.finish = resolve; });
    ask({ title: 'Slow', button: 'Make it', act: () => request.then(() => open('Shown once', [], { secret: true })) });
}"""
FORMAT_SIZES = "async (sizes) => sizes.map((await import('./page/format.js')).bytes)"


def counts_double_click_once(page):
    page.evaluate(ASK_TWICE)
    page.get_by_role("button", name="Replace").dblclick(delay=50)
    page.get_by_role("button", name="Cancel").click()
    page.get_by_role("dialog").wait_for(state="detached")
    page.wait_for_timeout(50)
    assert page.evaluate("answers") == ["replace", None]


def closes_dialogs_on_back(page):
    """A form must not stay over another screen, even while it waits for a confirmation."""
    visit(page, "machines")
    shown(page, "Machines and their disks")
    visit(page, "alerts")
    page.get_by_role("button", name="New receiver").wait_for()
    page.evaluate(ASK_WITHIN_FORM)
    page.get_by_role("button", name="Save").click()
    page.get_by_role("dialog", name="Sure?").wait_for()
    page.go_back()
    until(page, lambda: not page.locator("dialog").count())


def keeps_secret_until_sign_out(page):
    def try_to_close():
        page.keyboard.press("Escape")
        page.keyboard.press("Escape")
        page.mouse.click(5, 5)

    page.evaluate(MAKE_SECRET)
    page.get_by_role("button", name="Make it").click()
    try_to_close()
    assert page.get_by_role("button", name="Cancel").is_disabled()
    page.evaluate("finish()")
    secret = page.get_by_role("dialog", name="Shown once")
    secret.wait_for()
    try_to_close()
    visit(page, "settings")
    shown(page, "These settings apply")
    assert secret.is_visible()
    page.evaluate("async () => (await import('./page/session.js')).signOut()")
    secret.wait_for(state="detached")


def writes_sizes_as_machines_do(page):
    sizes = page.evaluate(FORMAT_SIZES, [1023, 1280, 2**20 - 1, 50 * 2**20])
    assert sizes == ["1023 B", "1.2 KiB", "1.0 MiB", "50.0 MiB"], sizes


def lists_first_steps(page):
    done = {"backup": False, "alert": True, "machine": True, "person": False}
    page.route("**/api/first-steps", lambda route: route.fulfill(json=done))
    visit(page, "")
    steps = page.get_by_role("region", name="First steps")
    steps.wait_for()
    assert steps.get_by_role("link").all_inner_texts() == ["Add a backup", "Invite the first person"]
    assert "node " not in page.locator(".threads").text_content()
    steps.get_by_role("button", name="Dismiss").click()
    page.reload()
    shown(page, "The last hour")
    assert not steps.count()


def reaches_all_screens_on_phone(page):
    page.set_viewport_size({"width": 320, "height": 640})
    for title in SCREENS:
        page.get_by_role("button", name="Menu", exact=True).click()
        page.get_by_role("dialog").get_by_role("button", name=title).click()
        page.locator("#nav [aria-current]", has_text=title).wait_for()
        page.locator("main > :not(h1):visible").first.wait_for()
        assert page.evaluate("document.documentElement.scrollWidth") <= 320, title
    page.set_viewport_size({"width": 1280, "height": 800})


def check(browser, url):
    page = person(browser, viewport={"width": 1280, "height": 800})
    page.goto(url)
    sign_in(page, token)
    counts_double_click_once(page)
    writes_sizes_as_machines_do(page)
    lists_first_steps(page)
    reaches_all_screens_on_phone(page)
    closes_dialogs_on_back(page)
    keeps_secret_until_sign_out(page)
    assert not page.faults, page.faults
    page.context.close()
