"""Imports the users of a running MinIO, and compares which requests of each credential the two stores allow.

The arguments are those of users.py.
"""

import datetime
import json
import subprocess

from users import (
    EVERYTHING,
    FOLDER,
    GOSSAMER,
    MINIO,
    POLICIES,
    ROOT,
    SECRET,
    SESSION_POLICY,
    STRICTER,
    Store,
    allow,
    document,
)

# MinIO accepts at most a year.
EXPIRY = f"{datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=30):%Y-%m-%dT%H:%M:%S}"
OTHER_AGENT = {"StringLike": {"aws:UserAgent": "curl*"}}
UNENCRYPTED = {"Null": {"s3:x-amz-server-side-encryption": "true"}}
# Policies that Gossamer cannot obey in full.
UNSUPPORTED = {
    "agent": [allow("GetObject", "app/*"), allow("PutObject", "app/*", Condition=OTHER_AGENT)],
    "encrypting": [EVERYTHING, allow("PutObject", "app/*", effect="Deny", Condition=UNENCRYPTED)],
    "claimed": [EVERYTHING, allow("GetObject", "other/${jwt:sub}*", effect="Deny")],
}
# With the parent, and the policy.
ACCESS_KEYS = {
    "inheriting": ("usual", None),
    "session": ("usual", SESSION_POLICY),
    "home-key": ("home", POLICIES["home"]),
    "switched-off": ("readwrite", None),
    "of-disabled": ("disabled", None),
    "of-suspended": ("suspended", None),
    "of-root": (ROOT[0], None),
    "of-root-limited": (ROOT[0], UNSUPPORTED["encrypting"]),
}
GROUPS = {"team": ("member", "undeleting"), "night shift": ("worker", "bucket"), "paused": ("suspended", "readonly")}
IDS = [*POLICIES, *UNSUPPORTED, *ACCESS_KEYS, "disabled", "member", "worker", "suspended"]
LESS = STRICTER | {"inheriting": STRICTER["usual"], "agent": {"get old version"}, "claimed": {"get other", "copy from other"}}


def fill(minio):
    for name, statements in (POLICIES | UNSUPPORTED).items():
        minio.add_user(name, statements)
    for user in ("disabled", "member", "worker", "suspended"):
        minio.admin(f"admin user add store {user}", SECRET)
    for user in ("disabled", "member", "suspended"):
        minio.admin(f"admin policy attach store readwrite --user {user}")
    for group, (member, policy) in GROUPS.items():
        minio.admin("admin group add store", group, member)
        minio.admin(f"admin policy attach store {policy} --group", group)
    for key, (parent, statements) in ACCESS_KEYS.items():
        limit = "--policy /dev/stdin" if statements else ""
        line = f"admin user svcacct add store {parent} --access-key {key} --expiry {EXPIRY}Z {limit} --secret-key"
        minio.admin(line, SECRET, given=document(statements))
    minio.admin("admin user svcacct disable store switched-off")
    minio.admin("admin user disable store disabled")
    minio.admin("admin group disable store paused")


def import_users(store, *arguments):
    """Returns the items of an import by their kind and name."""
    environment = store.environment | {"AWS_ACCESS_KEY_ID": ROOT[0], "AWS_SECRET_ACCESS_KEY": ROOT[1]}
    token = [GOSSAMER, "token", "--dir", f"{environment['HOME']}/data/.gossamer"]
    environment["GOSSAMER_TOKEN"] = subprocess.check_output(token, env=store.environment, text=True, timeout=120).strip()
    command = [GOSSAMER, "import", "--json", "--queue", "127.0.0.1", *arguments]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 1 and done.stdout and SECRET not in done.stdout + done.stderr, done
    events = map(json.loads, done.stdout.splitlines())
    return {(event["kind"], event["name"]): event for event in events if event["event"] == "iam"}


def compare(ours, minio):
    for store in (ours, minio):
        store.prepare()
    fill(minio)
    # The names of a built-in policy and of another one stand for more here.
    for name in ("readonly", "folder"):
        ours.admin(f"admin policy create store {name} /dev/stdin", given=document([EVERYTHING]))

    items = import_users(ours, minio.url, "--users")
    named = {name for (_, name), item in items.items() if item["problems"]}
    assert named == {*UNSUPPORTED, "suspended", "of-root-limited"}, items
    assert {name for (_, name), item in items.items() if item["stored_as"]} == {"readonly", "folder", "night shift"}, items

    archive = FOLDER / "iam.zip"
    minio.mc("admin", "cluster", "iam", "export", "store", "--output", archive)
    again = import_users(ours, archive, "--root-user", ROOT[0])
    assert again.keys() == items.keys() and {item["outcome"] for item in again.values()} == {"unchanged"}, again
    assert ours.admin("admin user svcacct info store session")[0]["expiration"].startswith(EXPIRY)

    here, there = ({key: store.select_allowed(store.connect(key, SECRET)) for key in IDS} for store in (ours, minio))
    more = {key: here[key] - there[key] for key in IDS if here[key] - there[key]}
    less = {key: there[key] - here[key] for key in IDS if there[key] - here[key]}
    assert not more and less == LESS, f"beyond MinIO: {more}\nshort of MinIO: {less}"


stores = [Store(GOSSAMER, 9000), Store(MINIO, 9002)]
try:
    compare(*stores)
finally:
    for each in stores:
        each.process.kill()
