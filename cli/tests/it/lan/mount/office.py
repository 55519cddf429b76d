"""What an office needs of the cluster's shares: previous versions, drop folders for scanners, and the rights of groups."""

import errno
import io
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from impacket import smb3structs as smb3
from impacket.smbconnection import SessionError, SMBConnection
from mounts import errno_of, gossamer, mount, wait
from smb_client import connect, passwords, smb, succeeds

RIGHTS_SECONDS = 2


class Client:
    """A connection that stays open."""

    def __init__(self, person: str, share: str = "office") -> None:
        self.share = share
        self.connection = SMBConnection("127.0.0.1", "127.0.0.1", preferredDialect=smb3.SMB2_DIALECT_30)
        self.connection.login(person, passwords[person])
        self.tree = self.connection.connectTree(share)

    def list(self, folder: str = "") -> set[str]:
        return {entry.get_longname() for entry in self.connection.listPath(self.share, f"{folder}/*")} - {".", ".."}

    def open(self, name: str, disposition: int = smb3.FILE_OPEN) -> bytes:
        return self.connection.createFile(self.tree, name, smb3.GENERIC_READ | smb3.GENERIC_WRITE, creationDisposition=disposition)

    def open_version(self, name: str, at: str) -> bytes:
        _, context = self.connection.getSMBServer().timestampForSnapshot(at)
        access = smb3.GENERIC_READ | smb3.GENERIC_WRITE
        return self.connection.createFile(self.tree, name, access, creationDisposition=smb3.FILE_OPEN, createContexts=[context])

    def write(self, name: str, content: bytes, offset: int = 0, disposition: int = smb3.FILE_OPEN_IF) -> None:
        file = self.open(name, disposition)
        try:
            self.connection.writeFile(self.tree, file, content, offset)
        finally:
            self.connection.closeFile(self.tree, file)

    def read(self, name: str) -> bytes:
        content = io.BytesIO()
        self.connection.getFile(self.share, name, content.write)
        return content.getvalue()


def is_refused(call: Callable[..., object], *arguments: object) -> bool:
    try:
        call(*arguments)
    except SessionError:
        return True
    return False


def add_person(name: str, *rights: str) -> None:
    gossamer("key", "add", name, *rights)
    connect(name)
    wait(lambda: "LOGON_FAILURE" not in smb(name, "pwd"))


def list_names(person: str, folder: str = "", share: str = "office") -> set[str]:
    listed = smb(person, f'ls "{folder}/*"', share)
    assert "NT_STATUS" not in listed, listed
    return set(re.findall(r"^  (\S.*?) +[A-Z]+ +\d+  \w{3} ", listed, re.MULTILINE)) - {".", ".."}


def fetch(person: str, name: str, share: str = "office") -> bytes | None:
    return Path("copy").read_bytes() if succeeds(person, f'get "{name}" copy', share) else None


def send(person: str, name: str, content: bytes, share: str = "office") -> None:
    Path("sent").write_bytes(content)
    said = smb(person, f'put sent "{name}"', share)
    assert "NT_STATUS" not in said, said


def read_store(folder: str) -> dict[str, bytes]:
    listed = [json.loads(line) for line in gossamer("ls", "-r", "--json", folder).splitlines()]
    return {file["name"].removeprefix(folder): gossamer("cat", file["name"]) for file in listed if "name" in file}


def share(folder: str) -> None:
    gossamer("share", folder, "--all-machines")
    wait(lambda: succeeds("anna", "ls", Path(folder).name))


def start() -> subprocess.Popen[bytes]:
    with open("up.log", "w") as log:
        machine = subprocess.Popen(["gossamer", "up", "--smb", "--dir", "data", "--reserve", "16"], stdout=log, stderr=log)
    wait(lambda: subprocess.run(["gossamer", "token", "--dir", "data"], capture_output=True, timeout=60, check=False).returncode == 0)
    os.environ["GOSSAMER_TOKEN"] = gossamer("token", "--dir", "data").decode().strip()
    gossamer("put", "-", "office/payroll", content=b"secret")
    gossamer("put", "-", "office/sales/offer", content=b"first")
    add_person("anna", "--read", "office/", "--write", "office/")
    add_person("ben", "--read", "office/sales/")
    share("office/")
    return machine


def list_versions(person: str, name: str, share: str = "office") -> list[str]:
    """The oldest first. Like Explorer, this leaves out the times at which the file cannot be found."""
    said = smb(person, f"allinfo {name}", share)
    return sorted(re.findall(r"^(@GMT-\S+)\ncreate_time", said, re.MULTILINE))


def begin_second() -> None:
    time.sleep(1 - time.time() % 1)


def take_in_one_second(*folders: str) -> None:
    """Schedules of several folders do that. A busy machine may need more than one attempt."""
    for _ in range(20):
        begin_second()
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda number: gossamer("snapshot", "add", f"together-{number}", folders[number]), range(len(folders))))
        taken = [json.loads(line) for line in gossamer("snapshot", "ls", "--json").splitlines()]
        if len({it["created_ms"] // 1000 for it in taken if it["name"].startswith("together")}) == 1:
            return
        for number in range(len(folders)):
            gossamer("snapshot", "rm", f"together-{number}")
    raise AssertionError("the machine is too slow")


def versions() -> None:
    share("office/sales/")
    gossamer("put", "-", "office/sales/gone/list", content=b"list")
    gossamer("put", "-", "office/board/minutes", content=b"minutes")
    assert list_versions("anna", "payroll") == []
    gossamer("snapshot", "add", "whole", "office/")
    gossamer("put", "-", "office/sales/offer", content=b"second")
    gossamer("rm", "office/sales/gone/list")
    take_in_one_second("office/sales/", "office/board/")
    gossamer("put", "-", "office/sales/offer", content=b"third")

    whole, together = list_versions("anna", "sales/offer")
    assert [fetch("anna", f"{at}/sales/offer") for at in (whole, together)] == [b"first", b"second"]
    assert list_versions("anna", "payroll") == [whole] and list_versions("anna", "board") == [whole, together]
    assert list_names("anna", together) == {"sales", "board"} and fetch("anna", f"{together}/board/minutes") == b"minutes"
    assert list_names("anna", whole, "sales") == {"offer", "gone"} and list_names("anna", f"{whole}/gone", "sales") == {"list"}

    # The past is restored by a copy, and never changed.
    for change in f"put copy {whole}/payroll", f"put copy {whole}/new", f"rm {whole}/payroll", f"mkdir {together}/new":
        assert not succeeds("anna", change), change
    assert succeeds("anna", f"scopy {whole}/sales/offer sales/old; mkdir sales/gone; scopy {whole}/sales/gone/list sales/gone/list")
    assert read_store("office/sales/") == {"offer": b"third", "old": b"first", "gone/list": b"list"}
    assert fetch("anna", f"{whole}/payroll") == b"secret" and fetch("anna", "new") is None

    # Windows opens a version for writing when it restores it.
    anna = Client("anna")
    opened = anna.open_version("payroll", whole)
    assert anna.connection.readFile(anna.tree, opened) == b"secret" and is_refused(anna.connection.writeFile, anna.tree, opened, b"x")

    # Each person has their present rights.
    assert list_versions("ben", "sales/offer") == [whole, together] and fetch("ben", f"{whole}/sales/offer") == b"first"
    assert list_names("ben", whole) == list_names("ben", together) == {"sales"}
    hidden, missing = (smb("ben", f"get {whole}/{name} copy").split()[0] for name in ("payroll", "missing"))
    assert hidden == missing and "NOT_FOUND" in hidden, (hidden, missing)
    add_person("cora", "--read", "office/payroll", "--write", "office/sales/")
    assert fetch("cora", f"{whole}/payroll") == b"secret" and fetch("cora", f"{whole}/sales/offer") is None
    assert together not in smb("cora", "allinfo payroll")
    gossamer("key", "grant", "ben", "--revoke", "office/sales/", "--read", "office/board/")
    assert fetch("ben", f"{whole}/sales/offer") is None and fetch("ben", f"{whole}/board/minutes") == b"minutes"

    # Samba would take a stored folder of this name for the snapshots.
    gossamer("put", "-", f"office/sales/.gossamer-versions/{whole}/offer", content=b"forged")
    assert fetch("anna", f"{whole}/sales/offer") == b"first"
    gossamer("snapshot", "rm", "whole")
    assert list_versions("anna", "sales/offer") == [together]
    begin_second()
    gossamer("snapshot", "add", "everything")
    assert fetch("anna", f"{list_versions('anna', 'payroll')[0]}/sales/offer") == b"third"


def take_scans() -> list[bytes]:
    """Moves away all that has arrived, as a document archive does. The files of others have to be as they were."""
    found = read_store("office/inbox/")
    assert found.pop("taken.pdf") == found.pop("anna/letter") == b"of somebody else"
    for name in found:
        gossamer("rm", f"office/inbox/{name}")
    return sorted(found.values())


def habits_of_scanners() -> None:
    assert succeeds("scanner", "cd inbox; put sent test.tmp; ls test.tmp; rm test.tmp; mkdir job.lck; rmdir job.lck")
    assert b"job.lck" not in gossamer("ls", "office/inbox/") and take_scans() == []

    large = os.urandom(5 << 20)
    send("scanner", "inbox/scan.tmp", large)
    assert succeeds("scanner", "rename inbox/scan.tmp inbox/scan.pdf")
    assert read_store("office/inbox/")["scan.pdf"] == large and list_names("scanner", "inbox") == {"scan.pdf"}
    assert json.loads(gossamer("ls", "--versions", "--json", "office/inbox/scan.pdf").splitlines()[0])["by"] == "scanner"
    assert take_scans() == [large]

    # The file is closed after each page, and its header is written last.
    scanner = Client("scanner")
    scanner.connection.closeFile(scanner.tree, scanner.open("inbox/pages.pdf", smb3.FILE_CREATE))
    for offset, page in (4, b"one"), (7, b"two"), (0, b"%PDF"):
        scanner.write("inbox/pages.pdf", page, offset, smb3.FILE_OPEN)
    assert scanner.read("inbox/pages.pdf") == b"%PDFonetwo" and fetch("scanner", "inbox/pages.pdf") is None
    assert take_scans() == [b"%PDFonetwo"]
    scanner.write("inbox/pages.pdf", b"three", 10, smb3.FILE_OPEN)
    assert take_scans() == [b"%PDFonetwothree"]

    assert succeeds("scanner", "cd inbox; mkdir new; rename new today; put sent today/page")
    assert "today/page" in read_store("office/inbox/") and take_scans() == [large]


def nothing_is_replaced() -> None:
    """Not the files of others, nor the former scans of a device that always uses one name."""
    for content in b"1", b"2", b"3":
        send("scanner", "inbox/taken.pdf", content)
    send("scanner", "inbox/part", b"4")
    assert succeeds("scanner", "rename inbox/part inbox/taken.pdf -f")
    assert sum(bool(re.fullmatch(r"taken \(20\d\d-.*\)\.pdf", name)) for name in read_store("office/inbox/")) == 4
    assert succeeds("scanner", "rm inbox/taken.pdf") and take_scans() == [b"1", b"2", b"3"]

    assert succeeds("scanner", "mkdir inbox/anna") and list_names("scanner", "inbox/anna") == set()
    send("scanner", "inbox/anna/letter", b"5")
    assert succeeds("scanner", "rename inbox/anna/letter inbox/edited; rmdir inbox/anna")
    gossamer("put", "-", "office/inbox/edited", content=b"by Anna")
    assert succeeds("scanner", "rm inbox/edited") and take_scans() == [b"by Anna"]


def beside_other_rights() -> None:
    gossamer("key", "grant", "ben", "--write", "office/sales/", "--write", "office/inbox/")
    assert list_names("ben") == {"sales", "inbox"} and list_names("ben", "inbox") == set()
    assert "NOT_SAME_DEVICE" in smb("ben", "rename sales/offer inbox/taken.pdf")
    assert not succeeds("ben", "hardlink sales/offer inbox/taken.pdf")
    assert succeeds("ben", "scopy sales/offer inbox/taken.pdf") and take_scans() == [b"first"]

    # A share within a drop folder opens, and a subfolder is shown if it has a grant.
    share("office/inbox/anna/")
    send("scanner", "note", b"note", "anna")
    gossamer("key", "grant", "ben", "--write", "office/inbox/anna/")
    assert "anna" in list_names("ben", "inbox") and take_scans() == [b"note"]
    share("office/sales/")
    assert not succeeds("scanner", "ls", "sales")


def refusals() -> None:
    scanner = Client("scanner")
    scanner.write("inbox/long", b"first page")
    gossamer("quota", "set", "office/", "--size", "1MiB")
    wait(lambda: "1024 blocks of size 1024" in smb("scanner", "ls"))
    Path("film").write_bytes(os.urandom(2 << 20))
    assert "cli_push returned NT_STATUS_DISK_FULL" in smb("scanner", "put film inbox/film")
    wait(lambda: "film" not in list_names("scanner", "inbox"))
    file = scanner.open("inbox/long")
    assert is_refused(scanner.connection.writeFile, scanner.tree, file, b"last page", 2 << 20)
    assert is_refused(scanner.connection.closeFile, scanner.tree, file)
    gossamer("quota", "rm", "office/")
    assert take_scans() == [] and "long" not in list_names("scanner", "inbox")

    file = scanner.open("inbox/late", smb3.FILE_CREATE)
    scanner.connection.writeFile(scanner.tree, file, b"late")
    gossamer("key", "grant", "scanner", "--revoke", "office/")
    assert is_refused(scanner.connection.closeFile, scanner.tree, file) and take_scans() == []
    wait(lambda: is_refused(scanner.list, "inbox"), RIGHTS_SECONDS)

    # With the right to read, it gets a mount that the SMB session fences.
    gossamer("key", "grant", "scanner", "--read", "office/inbox/")
    assert list_names("scanner", "inbox") == {"taken.pdf", "anna", "today"}
    sessions = [json.loads(line) for line in gossamer("mounts", "--json").splitlines()]
    assert [bool(session.get("within")) for session in sessions if session["by"] == "scanner"] == [True], sessions


def drops() -> None:
    for name in "taken.pdf", "anna/letter":
        gossamer("put", "-", f"office/inbox/{name}", content=b"of somebody else")
    gossamer("snapshot", "add", "whole", "office/")
    add_person("scanner", "--write", "office/inbox/")
    Path("sent").write_text("test")
    assert list_names("scanner") == {"inbox"} and list_names("scanner", "inbox") == set()
    assert "ACCESS_DENIED" in smb("scanner", "put sent beside") and "@GMT" not in smb("scanner", "allinfo inbox")
    for command in "ls {}", "allinfo {}", "get {} copy", "rm {}", "rename {} other", "rmdir {}":
        answers = {smb("scanner", f"cd inbox; {command.format(name)}").replace(name, "") for name in ("taken.pdf", "anna", "missing")}
        assert len(answers) == 1 and "NT_STATUS" in answers.pop(), command
    habits_of_scanners()
    nothing_is_replaced()
    beside_other_rights()
    refusals()


def change_group(verb: str, person: str, has_effect: Callable[[], bool]) -> None:
    gossamer("group", verb, "board", person)
    began = time.monotonic()
    wait(has_effect, RIGHTS_SECONDS)
    print(f"{verb} {person}: {time.monotonic() - began:.2f} s")


def groups() -> None:
    """Ben keeps a right of his own, and Cora has only those of the group. Their mounts have cached what they lose."""
    gossamer("put", "-", "office/board/minutes", content=b"minutes")
    add_person("cora", "--read", "elsewhere/")
    gossamer("key", "grant", "cora", "--revoke", "elsewhere/")
    gossamer("group", "add", "board", "cora")
    gossamer("key", "grant", "@board", "--read", "office/board/", "--write", "office/board/")
    for person, own in ("ben", {"sales"}), ("cora", set()):
        check_member(person, own)
    assert not succeeds("cora", "ls")
    check_plain_mount()


def check_plain_mount() -> None:
    Path("writer").write_text(json.loads(gossamer("key", "add", "dora", "--json", "--read", "office/sales/"))["key"])
    process = mount("office/", "at")
    minutes = Path("at/board/minutes")
    assert os.listdir("at") == ["sales"]
    change_group("join", "dora", lambda: "board" in os.listdir("at") and minutes.read_text() == "minutes")
    change_group("leave", "dora", lambda: errno_of(minutes.read_text) == errno.ENOENT and os.listdir("at") == ["sales"])
    process.terminate()
    process.wait()


def check_member(person: str, own: set[str]) -> None:
    client = Client(person)

    def has_rights() -> bool:
        is_shown = not is_refused(client.list) and client.list() == own | {"board"}
        return is_shown and client.read("board/minutes") == b"minutes" and "minutes" in client.list("board")

    def has_none() -> bool:
        is_hidden = is_refused(client.read, "board/minutes") and is_refused(client.list, "board")
        return is_hidden and (client.list() == own if own else is_refused(client.list))

    if own:
        assert has_none()
        change_group("join", person, has_rights)
    for _ in range(2):
        assert has_rights()
        client.write(f"board/{person}", b"member")
        file = client.open(f"board/{person}")
        change_group("leave", person, has_none)
        assert is_refused(client.connection.writeFile, client.tree, file, b"former") and is_refused(client.write, "board/new", b"former")
        change_group("join", person, has_rights)
        client.connection.closeFile(client.tree, file)
    gossamer("group", "leave", "board", person)
    assert gossamer("cat", f"office/board/{person}") == b"member"


os.chdir(Path.home())
up = start()
{"versions": versions, "drops": drops, "groups": groups}[sys.argv[1]]()
up.kill()
