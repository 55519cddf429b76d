"""A machine of its own that fills up, and then goes away: no write is lost without an error, and the mounts end."""

import errno
import os
import subprocess
from pathlib import Path

from mounts import begin, errno_of, gossamer, mount, wait


def sh(line: str) -> int:
    return subprocess.run(["bash", "-c", line], timeout=60, check=False).returncode


def leave_free(mebibytes: int) -> None:
    used = os.statvfs("disk")
    used_bytes = (used.f_blocks - used.f_bfree) * used.f_frsize
    assert sh(f"mount -o remount,size={used_bytes + (mebibytes << 20)} disk") == 0


def in_the_folder_of_another() -> None:
    owner = mount("try/app/", "x", "--exclusive")
    assert sh("echo old >x/log && sync x/log") == 0
    assert sh("echo lost >>a/app/log") == 1 and gossamer("cat", "try/app/log") == b"old\n"
    owner.terminate()
    assert owner.wait(30) == 0


def while_the_disk_fills() -> None:
    """The exit repeats a loss that nobody could foresee, even if a call has reported it."""
    owner = mount("try/app/", "x", "--exclusive")
    late = os.open("x/late", os.O_WRONLY | os.O_CREAT)
    os.write(late, os.urandom(100_000))
    leave_free(100)
    wait(lambda: not os.statvfs("x").f_bavail)
    assert errno_of(os.fsync, late) == errno_of(os.close, late) == errno.ENOSPC
    owner.terminate()
    assert owner.wait(30) != 0 and "not everything that was written could be stored" in Path("x.log").read_text()


def on_a_full_disk() -> None:
    owner = mount("try/app/", "x", "--exclusive")
    Path("source").write_bytes(os.urandom(3 << 20))
    wait(lambda: not os.statvfs("x").f_bavail and not os.statvfs("b").f_bavail)
    assert sh("mv source x/") == 1 and Path("source").exists()
    assert sh("echo lost >>b/first") == 1 and gossamer("cat", "try/first") == b"first"
    os.unlink("x/log")
    owner.terminate()
    assert owner.wait(30) == 0


os.chdir(Path.home())
assert sh("mkdir disk && mount -t tmpfs -o size=3g disk disk") == 0
machine = subprocess.Popen(["gossamer", "up", "--dir", "disk/data"])
wait(lambda: Path("disk/data/token").exists() and Path("disk/data/token").read_text())
os.environ["GOSSAMER_TOKEN"] = Path("disk/data/token").read_text().strip()
begin()
shared, _ = mount("try/", "a"), mount("try/", "b")
in_the_folder_of_another()
while_the_disk_fills()
on_a_full_disk()
machine.kill()
assert sh("umount a") == 0 and shared.wait(30) == 0
