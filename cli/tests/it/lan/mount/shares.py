"""One machine that serves the cluster's shares to people with different rights, while shares, passwords and mounts come and go."""

import errno
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

from mounts import errno_of, gossamer, wait
from smb_client import connect, passwords, smb, smbclient, succeeds


class Window:
    """A client that stays connected, and watches a whole share."""

    def __init__(self, person: str, first: str = "pwd", share: str = "office") -> None:
        self.log = Path(f"{person}-{share}.log")
        with self.log.open("w") as log:
            self.process = subprocess.Popen(smbclient(person, share, f"{first}; notify /"), stdout=log, stderr=log)
        self.await_change()

    def has_heard(self, line: str) -> bool:
        return line in self.log.read_text()

    def await_change(self) -> None:
        name = os.urandom(4).hex()
        wait(lambda: gossamer("put", "-", f"office/sales/{name}") and self.has_heard(name))

    def await_end(self) -> None:
        wait(lambda: self.process.poll() is not None)


def find_processes(word: str) -> list[int]:
    """Those of this host with a word in their arguments."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "ns/net").samefile("/proc/self/ns/net") and word.encode() in (process / "cmdline").read_bytes():
                found.append(int(process.name))
        except OSError:
            continue
    return found


def read_status() -> str:
    return subprocess.run(["gossamer", "status"], capture_output=True, text=True, timeout=60, check=False).stdout


def await_status(text: str) -> None:
    wait(lambda: text in read_status())


def start() -> subprocess.Popen[bytes]:
    """Another program has the port at first."""
    with socket.create_server(("", 445)), open("up.log", "w") as log:
        machine = subprocess.Popen(["gossamer", "up", "--smb", "--dir", "data", "--reserve", "16"], stdout=log, stderr=log)
        wait(lambda: "port 445" in Path("up.log").read_text())
        os.environ["GOSSAMER_TOKEN"] = gossamer("token", "--dir", "data").decode().strip()
        gossamer("put", "-", "office/payroll", content=b"secret")
        gossamer("put", "-", "office/sales/offer", content=b"offer")
        gossamer("key", "add", "anna", "--read", "office/", "--write", "office/")
        gossamer("key", "add", "ben", "--read", "office/sales/")
        gossamer("key", "add", "scanner", "--write", "office/")
        for person in "anna", "ben", "scanner":
            connect(person)
        gossamer("share", "office/", "--all-machines")
        await_status("another program has port 445")
    wait(lambda: succeeds("anna", "ls"))
    return machine


def quota() -> None:
    gossamer("quota", "set", "office/", "--size", "1MiB")
    wait(lambda: "1024 blocks of size 1024" in smb("anna", "ls"))
    Path("film").write_bytes(os.urandom(2 << 20))
    said = smb("anna", "put film film")
    assert "cli_push returned NT_STATUS_DISK_FULL" in said, said
    gossamer("quota", "rm", "office/")


def rights() -> None:
    Path("note").write_text("note")
    assert succeeds("anna", "put note sales/note")
    assert json.loads(gossamer("ls", "--versions", "--json", "office/sales/note").splitlines()[0])["by"] == "anna"
    assert succeeds("ben", "get sales/note copy") and Path("copy").read_text() == "note"
    listed = smb("ben", "ls")
    assert "sales" in listed and "payroll" not in listed, listed
    assert "ACCESS_DENIED" in smb("ben", "put note sales/other") and not succeeds("ben", "get payroll")


def smbcacls(person: str, name: str, *options: str) -> subprocess.CompletedProcess[str]:
    words = ["smbcacls", "-s", "/dev/null", "//127.0.0.1/office", name, "-U", f"{person}%{passwords[person]}", "--numeric", *options]
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)


def find_mount(person: str) -> Path:
    [mount] = find_processes(f"people/{person}.")
    [at] = [word for word in Path(f"/proc/{mount}/cmdline").read_text().split("\0") if f"people/{person}." in word]
    return Path(f"/proc/{mount}/root{at}")


def refused_at_the_open() -> None:
    """Samba and the mount both follow Ben's rights while he stays connected."""
    offer, team = find_mount("ben") / "office/sales/offer", find_mount("ben") / "office/sales/team/list"
    gossamer("put", "-", "office/sales/team/list")
    gossamer("key", "grant", "ben", "--write", "office/sales/team/")
    os.close(os.open(team, os.O_RDWR))
    assert errno_of(os.open, offer, os.O_RDWR) == errno.EACCES
    assert "ACCESS_DENIED" in smb("ben", "rename sales/offer sales/team/offer")
    assert "ACCESS_DENIED" in smb("ben", "rm sales/offer")
    assert succeeds("ben", "put note sales/team/note; rm sales/team/note")
    readable, writable = "ACL:S-1-1-0:0/0x0/0x00120089", "ACL:S-1-1-0:0/0x0/0x0012019f"
    assert readable in smbcacls("ben", "sales/offer").stdout and writable in smbcacls("ben", "sales/team/list").stdout
    gossamer("key", "grant", "ben", "--revoke", "office/sales/team/", code=4)  # He may still read it.
    assert errno_of(os.open, team, os.O_RDWR) == errno.EACCES
    assert readable in smbcacls("ben", "sales/team/list").stdout
    assert succeeds("scanner", "put note payroll") and gossamer("cat", "office/payroll") == b"secret"


def acls() -> None:
    """Office gives a saved file the ACL of the one that it replaces. One that would keep Ben out is refused."""
    for name in "sales/note", "sales":
        shown = smbcacls("anna", name).stdout.splitlines()
        mode = (find_mount("anna") / "office" / name).stat().st_mode
        same = smbcacls("anna", name, "--set", ",".join(line for line in shown if line.startswith("ACL:")))
        assert same.returncode == 0, same
        [owner] = [line.removeprefix("OWNER:") for line in shown if line.startswith("OWNER:")]
        private = smbcacls("anna", name, "--set", f"ACL:{owner}:0/0x0/0x001f01ff")
        assert private.returncode != 0 and "ACCESS_DENIED" in private.stdout + private.stderr, private
        assert (find_mount("anna") / "office" / name).stat().st_mode == mode


FLUSH = """
import subprocess, sys
from impacket import smb3, smb3structs, smbconnection
connection = smbconnection.SMBConnection("127.0.0.1", "127.0.0.1", preferredDialect=smb3structs.SMB2_DIALECT_30, timeout=600)
connection.login("anna", sys.argv[1])
tree, server = connection.connectTree("office"), connection.getSMBServer()
file = connection.createFile(tree, "doomed")
server.write(tree, file, b"first", 0, 5)
server.flush(tree, file)
subprocess.run(["gossamer", "rm", "office/doomed"], check=True)
try:
    server.write(tree, file, b"later", 5, 5)
except smb3.SessionError:
    sys.exit("refused")
print("flushing", flush=True)
server.flush(tree, file)
"""


def failed_flush() -> None:
    """The client does not wait for ever, and leaves the name free. Only Debian's own Python has a client that can flush."""
    ran = subprocess.run(["/usr/bin/python3", "-c", FLUSH, passwords["anna"]], capture_output=True, text=True, timeout=60, check=False)
    assert ran.returncode != 0 and ("flushing" in ran.stdout or ran.stderr.endswith("refused\n")), ran
    assert succeeds("anna", "put note doomed")


def unchanged_password() -> None:
    """The cluster would not hear of a new one."""
    former = passwords["ben"]
    words = ["rpcclient", "-s", "/dev/null", "127.0.0.1", "-U", f"ben%{former}", "-c", f"chgpasswd2 ben {former} chosen-by-ben"]
    ran = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
    assert "PASSWORD_RESTRICTION" in ran.stdout + ran.stderr and succeeds("ben", "ls"), ran


def closed_shares() -> None:
    gossamer("share", "attic/boxes/", "--all-machines")
    await_status("nobody can open the share boxes")
    gossamer("key", "grant", "scanner", "--write", "attic/boxes/")
    wait(lambda: "nobody can open" not in read_status())
    wait(lambda: succeeds("scanner", "pwd", "boxes"))
    gossamer("rm", "-r", "attic/boxes/")
    await_status("the folder of the share boxes is gone")
    gossamer("share", "attic/boxes/", "--all-machines", "--remove")


def hung_samba() -> None:
    for process in find_processes("smbd\0--foreground"):
        if Path(f"/proc/{process}/comm").read_text().startswith("smbd"):
            os.kill(process, signal.SIGSTOP)
    wait(lambda: "smbd has stopped answering" in Path("up.log").read_text(), seconds=60)
    wait(lambda: succeeds("anna", "ls"))
    await_status("Samba has failed on")


def saved_elsewhere() -> None:
    """Anna opens a document right after it was replaced, as a program does that reloads it. Her search for another name has listed it."""
    Path("draft").write_text("a longer draft")
    commands = "put note plan\nget plan copy\nallinfo missing\n!sleep 0.1 && gossamer put draft office/plan\nget plan copy\n"
    # It runs programs only for commands on its standard input.
    ran = subprocess.run(smbclient("anna", "office", "")[:-2], input=commands, capture_output=True, text=True, timeout=60, check=False)
    said = ran.stdout + ran.stderr
    assert Path("copy").read_text() == "a longer draft" and "opening remote file" not in said, said


def changes(anna: Window, ben: Window) -> None:
    gossamer("put", "-", "office/bonus/2027")
    wait(lambda: anna.has_heard("0001 bonus\n"))
    gossamer("rm", "office/bonus/2027")
    wait(lambda: anna.has_heard("0002 bonus\n"))
    assert succeeds("anna", "rename sales/note sales/memo")
    wait(lambda: ben.has_heard("0001 sales\\memo") and ben.has_heard("0002 sales\\note"))
    assert not ben.has_heard("bonus")


def another_share() -> None:
    """Ben has the offer open, through another mount and another share."""
    gossamer("share", "office/sales/", "--all-machines")
    wait(lambda: succeeds("anna", "ls", "sales"))
    assert "SHARING_VIOLATION" in smb("anna", "rm offer", "sales")
    window = Window("anna", share="sales")
    gossamer("share", "office/sales/", "--all-machines", "--read-only")
    window.await_end()
    assert "ACCESS_DENIED" in smb("anna", "put note", "sales")
    gossamer("share", "office/sales/", "--all-machines", code=2)
    gossamer("share", "office/sales/", "--all-machines", "--remove")
    wait(lambda: "BAD_NETWORK_NAME" in smb("anna", "ls", "sales"))
    assert [json.loads(line)["name"] for line in gossamer("share", "--list", "--json").splitlines()] == ["office"]


def ended_password(ben: Window) -> None:
    former = passwords["ben"]
    connect("ben", "--replace")
    ben.await_end()
    wait(lambda: succeeds("ben", "ls"))
    passwords["ben"] = former
    assert "LOGON_FAILURE" in smb("ben", "ls")
    await_status("ben could not connect")


def links_stay_in_the_store() -> None:
    """Samba would follow any of them that has replaced a shared folder. Hard links and snapshots show a link nearer to the top."""
    top = find_mount("anna")
    deep = top / "office/a/b/c"
    deep.mkdir(parents=True)
    (deep / "up").symlink_to("../../../..")
    (deep / "near").symlink_to("../c")
    assert os.readlink(deep / "up") == "../../../.."
    gossamer("snapshot", "add", "deep", "office/a/b/c/")
    os.link(deep / "up", top / "office/up", follow_symlinks=False)
    for folder in top / ".snapshots/deep", top / "office":
        assert errno_of(os.readlink, folder / "up") == errno.EACCES, folder
    assert os.readlink(top / ".snapshots/deep/near") == "../c"


def dead_mount(anna: Window) -> None:
    [mount] = find_processes("people/anna.")
    os.kill(mount, signal.SIGKILL)
    anna.await_end()
    assert succeeds("anna", "put note again") and gossamer("cat", "office/again") == b"note"


def everyday() -> None:
    rights()
    refused_at_the_open()
    acls()
    unchanged_password()
    closed_shares()
    quota()
    failed_flush()
    saved_elsewhere()
    annas, bens = Window("anna"), Window("ben", "open sales/offer")
    changes(annas, bens)
    another_share()
    ended_password(bens)
    annas.await_change()
    links_stay_in_the_store()
    dead_mount(annas)


os.chdir(Path.home())
up = start()
{"everyday": everyday, "hung": hung_samba}[sys.argv[1]]()
assert not any(password in Path("up.log").read_text() or find_processes(password) for password in passwords.values())
up.kill()
wait(lambda: not find_processes("gossamer-smb") and not find_processes("smb-service"))
