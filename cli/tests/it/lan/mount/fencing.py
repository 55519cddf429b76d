"""Locks and exclusive folders, and mounts that fall silent while they have them."""

import errno
import fcntl
import json
import os
import signal
import sqlite3
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import chdir, closing
from pathlib import Path

from mounts import begin, errno_of, gossamer, mount, start, wait

WRITER = """
import sqlite3, sys, time
database = sqlite3.connect(sys.argv[1] + "/db", isolation_level=None)
database.executescript("pragma journal_mode=wal; pragma synchronous=full; create table if not exists rows(side)")
for _ in range(3000):
    print("row", database.execute("insert into rows values(?)", sys.argv[1:]).lastrowid, flush=True)
    time.sleep(0.02)
"""


def count(side: str) -> None:
    with open(f"{side}/count", "r+b", buffering=0) as file:
        for _ in range(20):
            fcntl.lockf(file, fcntl.LOCK_EX)
            os.pwrite(file.fileno(), b"%d" % (int(os.pread(file.fileno(), 9, 0)) + 1), 0)
            fcntl.lockf(file, fcntl.LOCK_UN)


def locks() -> None:
    silent, _ = mount("try/", "a"), mount("try/", "b")
    Path("a/count").write_text("0")
    list(ThreadPoolExecutor().map(count, "ab"))
    assert Path("a/count").read_text() == "40"

    former = os.open("a/count", os.O_RDWR)
    fcntl.flock(former, fcntl.LOCK_EX)
    os.write(former, b"stale")
    with open("b/count", "r+") as file:
        assert errno_of(fcntl.flock, file, fcntl.LOCK_SH | fcntl.LOCK_NB) == errno.EAGAIN
        silent.send_signal(signal.SIGSTOP)
        fcntl.flock(file, fcntl.LOCK_EX)
        file.write("new")
    silent.send_signal(signal.SIGCONT)
    assert [errno_of(os.fsync, former), errno_of(os.unlink, "a/count"), errno_of(os.close, former)] == [errno.EIO] * 3
    assert Path("a/count").read_text() == "new"
    wait(lambda: errno_of(os.unlink, "a/count") is None)


def conflict(path: str, kind: int, start: int = 0) -> tuple[int, int, int] | None:
    """Kind, start and length of the lock that is in the way of one from `start` to the end of the file."""
    with open(path, "rb") as file:
        answer = fcntl.fcntl(file, fcntl.F_GETLK, struct.pack("hhqqi4x", kind, os.SEEK_SET, start, 0, 0))
    kind, _, start, length, _ = struct.unpack("hhqqi4x", answer)
    return None if kind == fcntl.F_UNLCK else (kind, start, length)


def leases(folder: str) -> list[str]:
    mounts = map(json.loads, gossamer("mounts", "--json").splitlines())
    return [name for one in mounts for name in one["locked"] if name.startswith(folder)]


def questions() -> None:
    """Whoever asks about a lock learns the truth, takes no lease, and evicts nobody."""
    owner, exclusive = mount("try/asked/", "o"), mount("try/alone/", "e", "--exclusive")
    Path("o/free").touch()
    with open("o/f", "w+b", buffering=0) as file, open("e/f", "w+b") as alone, open("o/unstored", "wb", buffering=0) as unstored:
        os.fsync(file)
        os.fsync(alone)
        fcntl.flock(file, fcntl.LOCK_SH)
        assert [conflict(f"b/{name}", fcntl.F_WRLCK) for name in ("asked/free", "asked/f", "alone/f")] == [None] * 3
        for locked, path in (file, "b/asked/f"), (alone, "b/alone/f"):
            fcntl.lockf(locked, fcntl.LOCK_SH, 5, 10)
            assert conflict(path, fcntl.F_WRLCK) == (fcntl.F_RDLCK, 10, 5)
            assert conflict(path, fcntl.F_RDLCK) is None and conflict(path, fcntl.F_WRLCK, 15) is None
        fcntl.lockf(file, fcntl.LOCK_EX)
        assert conflict("b/asked/f", fcntl.F_RDLCK) == (fcntl.F_WRLCK, 0, 0)
        unstored.write(b"work")
        owner.send_signal(signal.SIGSTOP)
        wait(lambda: conflict("b/asked/f", fcntl.F_RDLCK) is None)
        owner.send_signal(signal.SIGCONT)
        assert leases("try/asked/") == ["try/asked/f"]
    assert gossamer("cat", "try/asked/unstored") == b"work"
    for process in owner, exclusive:
        process.terminate()
        assert process.wait(30) == 0


def committed(side: str) -> set[tuple[int, str]]:
    lines = Path(f"{side}.log").read_text().split("\n")[:-1]
    return {(int(line[4:]), side) for line in lines if line.startswith("row ")}


def takeover() -> None:
    former = mount("try/app/", "x", "--exclusive", "--", "python3", "-c", WRITER, "x")
    standby = start("try/app/", "y", "--exclusive", "--", "python3", "-c", WRITER, "y")
    wait(lambda: len(committed("x")) > 30 and "h4" in Path("y.log").read_text())
    assert b"h4" in gossamer("put", "-", "try/app/f", content=b"x", code=6)
    assert errno_of(os.mkdir, "a/app/d") == errno.EBUSY and not committed("y")
    former.send_signal(signal.SIGSTOP)
    wait(lambda: committed("y"))
    former.send_signal(signal.SIGCONT)
    assert former.wait(30) == 6 and errno_of(os.listdir, "x") == errno.ENOTCONN
    standby.terminate()
    assert standby.wait(30) == 0
    printed = committed("x") | committed("y")

    last = mount("try/app/", "x", "--exclusive")
    with closing(sqlite3.connect("x/db")) as database:
        assert database.execute("pragma integrity_check").fetchall() == [("ok",)]
        rows = database.execute("select rowid, side from rows order by rowid").fetchall()
    assert printed <= set(rows) and rows == sorted(rows, key=lambda row: row[1])

    # An unlink waits for the new files before it.
    for number in range(50):
        Path(f"x/{number}").write_text(str(number))
    os.unlink("x/db")
    last.kill()
    assert all(Path(f"b/app/{number}").read_text() == str(number) for number in range(50))


def handover() -> None:
    """The program stops in good order, the chosen standby gets its last write, and the former machine waits again."""
    Path("relay").write_text("""trap 'trap "" TERM; echo stopped $1 >>$1/log; exit' TERM; echo started $1 >>$1/log; sleep 100 & wait""")

    def sessions(state: str) -> dict[str, str]:
        mounts = map(json.loads, gossamer("mounts", "--json").splitlines())
        return {Path(one["mount_point"]).name: one["id"] for one in mounts if one["folder"] == "try/relay/" and one[state]}

    def move(at: str) -> None:
        wait(lambda: at in sessions("waiting"))
        gossamer("mounts", "--move", "try/relay/", "--to", sessions("waiting")[at], "--yes")
        wait(lambda: gossamer("cat", "try/relay/log").endswith(f"started {at}\n".encode()))

    running = [mount("try/relay/", "r1", "--exclusive", "--", "sh", "relay", "r1")]
    running += [start("try/relay/", at, "--exclusive", "--", "sh", "relay", at) for at in ("r2", "r3")]
    wait(lambda: len(sessions("waiting")) == 2 and Path("r1/log").exists())
    assert b"several standbys" in gossamer("mounts", "--move", "try/relay", "--yes", code=2)
    move("r3")
    move("r1")
    assert gossamer("cat", "try/relay/log") == b"started r1\nstopped r1\nstarted r3\nstopped r3\nstarted r1\n"
    for process in reversed(running):
        process.terminate()
        assert process.wait(30) == 0


def started_in_the_mount_point() -> None:
    os.mkdir("here")
    with chdir("here"):
        assert b"is a file" in gossamer("mount", "try/first", ".", code=1)
        gossamer("mount", "try/here/", ".", "--", "sh", "-c", "echo stored >f")
    assert not os.listdir("here") and gossamer("cat", "try/here/f") == b"stored\n"


def nothing_outlives_its_mount() -> None:
    """Not even a daemon, which keeps the pipe open as long as it lives."""
    os.mkdir("z")
    program = ["sh", "-c", "(setsid sleep 100 &); echo started; sleep 100"]
    killed = subprocess.Popen(["gossamer", "-q", "mount", "try/", "z", "--", *program], stdout=subprocess.PIPE)
    assert killed.stdout and killed.stdout.readline() == b"started\n"
    killed.kill()
    killed.communicate(timeout=30)
    assert b"status: 7" in gossamer("mount", "try/", "z", "--", "sh", "-c", "(setsid sleep 100 &); exit 7", code=7)


def wrapped_programs_get_their_time() -> None:
    """`runuser` and `su` kill their child 2 s after a SIGTERM, and a shell dies at once."""
    Path("slow").write_text("""trap 'trap "" TERM; sleep 3; echo state >$1/saved; exit' TERM; : >$1/started; sleep 100 & wait""")
    programs = {
        "runuser": ["runuser", "-u", "root", "--", "sh", "slow", "runuser"],
        "login": ["su", "-c", "sh slow login"],
        "shell": ["sh", "-c", "runuser -u root -- sh slow shell; true"],
    }
    running = [mount(f"try/{at}/", at, "--", *program) for at, program in programs.items()]
    wait(lambda: all(Path(at, "started").exists() for at in programs))
    for process in running:
        process.terminate()
    for at, process in zip(programs, running):
        assert process.wait(30) == 0 and gossamer("cat", f"try/{at}/saved") == b"state\n", at


begin()
wrapped_programs_get_their_time()
nothing_outlives_its_mount()
started_in_the_mount_point()
locks()
questions()
takeover()
handover()
