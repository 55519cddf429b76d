"""An owner invites a person, who uses the page and S3 behind nginx. The second argument is the folder that has `aws`."""

import subprocess
import sys

from browser import (
    chromium,
    drop,
    folder,
    gossamer,
    made,
    person,
    row,
    shown,
    sign_in,
    token,
    visit,
)

PAGE = "https://files.lan/store/"
NAME = "50% of a+b?é.txt"
FILM = bytes(range(256)) * 36_000

# Sends a CONNECT of MQTT 3.1.1, and returns the answer.
MQTT = """([user, password]) => new Promise((resolve, reject) => {
  const text = (value) => [0, value.length, ...new TextEncoder().encode(value)];
  const body = [...text('MQTT'), 4, 0xc2, 0, 60, ...text('page'), ...text(user), ...text(password)];
  const socket = new WebSocket('wss://files.lan/store/mqtt', 'mqtt');
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => socket.send(new Uint8Array([0x10, body.length, ...body]));
  socket.onmessage = ({ data }) => resolve([...new Uint8Array(data)]);
  socket.onclose = () => reject(new Error('the WebSocket was closed'));
})"""


def press(page, name):
    page.get_by_role("button", name=name).click()


def choose_password(page, password):
    page.get_by_label("New password").fill(password)
    page.get_by_label("The same again").fill(password)
    press(page, "Save")


def shell(script):
    variables = {"HOME": str(folder), "PATH": f"{sys.argv[2]}:/usr/bin:/bin", "AWS_EC2_METADATA_DISABLED": "true"}
    return subprocess.run(["sh", "-ec", script], cwd=folder, env=variables, check=True, stdout=subprocess.PIPE, text=True).stdout


def invitation(owner, anna):
    owner.goto(PAGE.rstrip("/"))
    sign_in(owner, token)
    visit(owner, "keys")
    press(owner, "Invite a person")
    owner.get_by_label("For whom").fill("anna")
    press(owner, "Make the link")
    link = owner.get_by_label("The link of the invitation").input_value()
    owner.get_by_role("dialog").get_by_role("button", name="Close").click()
    anna.goto(link)
    choose_password(anna, "first password")
    anna.wait_for_url(f"{PAGE}#/files/**")
    [cookie] = anna.context.cookies()
    assert cookie["name"].startswith("__Secure-") and cookie["path"] == "/store/", cookie
    owner.goto(link)
    shown(owner, "already used")


def files(anna):
    visit(anna, "files/files/")
    anna.get_by_label("Search in this folder and below").wait_for()
    drop(anna, made(NAME, b"through the proxy"), made("film", FILM))
    row(anna, "film").wait_for()
    assert gossamer("cat", "files/film") == FILM
    anna.get_by_role("link", name=NAME, exact=True).click()
    shown(anna, "through the proxy")
    with anna.expect_download() as download:
        anna.get_by_role("dialog").get_by_text("Download").click()
    assert download.value.path().read_bytes() == b"through the proxy"


def topics(owner):
    gossamer("pub", "--retain", "door", "is ajar")
    visit(owner, "topics")
    shown(owner, "is ajar")
    visit(owner, "connect")
    press(owner, "Connect Home Assistant")
    press(owner, "Make the key")
    login = [owner.get_by_label(label).input_value() for label in ("Username", "Password")]
    # Another website on the LAN.
    owner.goto("http://10.1.0.1:4069/healthz")
    assert owner.evaluate(MQTT, login) == [0x20, 2, 0, 0]


def s3(anna):
    visit(anna, "connect")
    press(anna, "Connect aws")
    press(anna, "Make the key")
    lines = anna.get_by_label("Lines for a shell").input_value()
    anna.get_by_role("dialog").get_by_role("button", name="Close").click()
    shell(f"{lines}aws --endpoint-url https://s3.lan --ca-bundle proxy.pem s3 cp film 's3://files/s3/{NAME}' --metadata a_b=c")
    assert gossamer("cat", f"files/s3/{NAME}") == FILM
    assert "public-url" in shell("curl -ks -H 'Host: files.lan' https://10.1.0.1:4070/files/film")


def drive(anna):
    visit(anna, "connect")
    press(anna, "Connect Network drive")
    press(anna, "Make the password")
    assert anna.get_by_label("User name").input_value() == "anna"
    anna.get_by_role("dialog").get_by_role("button", name="Close").click()
    visit(anna, "account")
    press(anna, "End anna’s SMB password")
    press(anna, "End it")
    anna.get_by_role("dialog").wait_for(state="detached")
    assert b"SMB" not in gossamer("session", "ls")
    visit(anna, "connect")
    press(anna, "Connect Phones and apps")
    anna.get_by_label("Device or app").fill("<b>Pixel")
    press(anna, "Make the password")
    assert anna.get_by_label("Address").input_value() == "https://files.lan/store/dav/"
    anna.get_by_role("dialog").get_by_role("button", name="Close").click()
    assert b"<b>Pixel" in gossamer("session", "ls")


def passwords(anna, phone):
    phone.goto(PAGE)
    phone.get_by_label("Your name").fill("anna")
    phone.get_by_label("Your key or password").fill("second password")
    press(phone, "Sign in")
    shown(phone, "the name or the password is wrong")
    visit(anna, "account")
    press(anna, "Change the password")
    anna.get_by_label("Current password").fill("first password")
    choose_password(anna, "second password")
    shown(anna, "The password is changed")
    sign_in(phone, "second password")
    visit(phone, "account")
    press(phone, "End anna’s session: Chrome on Linux at 10.1.0.4")
    press(phone, "End it")
    phone.get_by_role("dialog").wait_for(state="detached")
    anna.reload()
    anna.get_by_label("Your key or password").wait_for()
    press(phone, "Use the command line")
    phone.get_by_label("Current password").fill("second password")
    press(phone, "Get a key")
    assert b"film" in gossamer("ls", "files/", "--token", phone.get_by_label("The key for the command line").input_value())


with chromium() as browser:
    people = owner, anna, phone = [person(browser, ignore_https_errors=True) for _ in range(3)]
    invitation(owner, anna)
    files(anna)
    s3(anna)
    drive(anna)
    passwords(anna, phone)
    topics(owner)
    assert not any(page.faults for page in people), [page.faults for page in people]

# This device is no proxy, so it cannot claim to have used TLS.
assert '"needs":"https"' in shell("curl -s -H 'Host: files.lan' -H 'X-Forwarded-Proto: https' http://10.1.0.1:4069/api/session")
