"""The first page: the machines, the last hour, the line for a further machine, and links to the others if its own is silent."""

import re

from browser import person, shown, sign_in, token

MACHINES = ["http://10.1.0.1:4069", "http://10.1.0.2:4069"]
# The machine that has a certificate.
CERTIFIED = "10.1.0.3:4069"
# Makes the machine of the page seem dead. The others take no uploads, as without `--plain`.
ALONE = """() => {
    const { fetch } = window;
    window.fetch = async (address, options) => {
        if (address === '/api/cluster') throw new TypeError('silent');
        const answer = await fetch(address, options);
        return address.endsWith('/api/cluster') ? new Response(JSON.stringify({ ...await answer.json(), takes_uploads: false })) : answer;
    };
}"""


def looks(page):
    """Without a key, the page shows how the cluster is, and nothing else. All of it comes from the machines of the cluster."""
    answers = []
    page.on("response", lambda response: answers.append((response.url, int(response.headers.get("content-length", 0)))))
    page.goto(MACHINES[0])
    shown(page, "The last hour")
    shown(page, "; the cluster can lose 1 more machine")
    assert page.locator(".machine.alive").count() == 3 and page.locator(".threads .thread").count() == 2
    wide = page.viewport_size
    page.set_viewport_size({"width": 390, "height": 700})
    assert page.locator(".machine.alive:visible").count() == 3, "a phone shows the machines, too"
    page.set_viewport_size(wide)
    assert sum(size for _, size in answers) < 150_000, answers
    assert all(url.startswith(("http://10.1.0.", "data:")) for url, _ in answers), answers
    assert page.get_by_role("link", name="Files").count() == 0
    page.get_by_text("Show the machines as a table").click()
    for fact in ("leads", "up to date", "% full", "/s,"):
        page.get_by_role("cell", name=fact).first.wait_for()
    ground = "getComputedStyle(document.body).backgroundColor"
    light = page.evaluate(ground)
    page.emulate_media(color_scheme="dark")
    assert page.evaluate(ground) != light
    page.emulate_media(color_scheme="light")


def is_led_on(browser):
    """If the machine of the page does not answer, a viewer without a key finds another one, also from an encrypted page."""
    page = person(browser, ignore_https_errors=True)
    for address in (MACHINES[0], f"https://{CERTIFIED}"):
        page.goto(address)
        shown(page, "; the cluster can lose")
        page.evaluate(ALONE)
        page.locator("#elsewhere").get_by_role("link").first.wait_for()
    # Many browsers let an encrypted page ask no machine without a certificate that they trust.
    page.route("**/api/cluster", lambda route: route.abort())
    shown(page, f"{CERTIFIED} does not answer")
    page.context.close()


def forgets(browser):
    """The line with the token can be copied, and disappears after a minute, even if the computer has slept meanwhile."""
    page = person(browser)
    page.clock.install()
    page.goto(MACHINES[0])
    sign_in(page, token)
    page.get_by_role("link", name="Cluster", exact=True).click()
    page.get_by_role("link", name="Add a machine").click()
    page.get_by_label("The token").fill(token)
    page.keyboard.press("Enter")
    line = page.get_by_label("Command for the new machine")
    line.wait_for()
    copy = page.get_by_role("button", name="Copy", exact=True)
    copy.dblclick()
    page.clock.run_for(2500)
    copy.wait_for()
    page.clock.fast_forward("01:00")
    line.wait_for(state="detached")
    page.context.close()


def remembers(page):
    """The graphs show the last hour as lines and in words, and the time under the pointer."""
    page.get_by_role("link", name="Cluster", exact=True).click()
    traffic = r"Throughput .* at most [\d.]+ [KMG]iB.s", r"Requests .* at most (?!0.s)"
    for graph in (*traffic, r"Latency .* at most [\d.,]+ ms", r"Room used .* at most [\d.]+ [MG]iB"):
        page.get_by_role("img", name=re.compile(graph)).wait_for()
    assert page.locator(".graph .line").evaluate_all("lines => lines.every(line => line.getTotalLength() > 0)")
    page.locator(".graph svg").first.hover()
    page.locator(".graph figcaption").first.filter(has_text=re.compile(r"\d\d:\d\d")).wait_for()
