"""What programs do with files, on two mounts."""

import errno
import json
import mmap
import os
import random
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from mounts import begin, errno_of, gossamer, mount, wait

A, B = Path("a"), Path("b")


def nothing_is_stale() -> None:
    for length in 3, 9, 1, 1:
        content = os.urandom(length)
        (A / "f").write_bytes(content)
        assert (B / "f").read_bytes() == content == gossamer("cat", "try/f")
        gossamer("put", "-", "try/f", content=content * 2)
        assert (B / "f").read_bytes() == content * 2
        for maker, remover in (A, B), (A, A):
            (maker / "d").mkdir()
            assert "d" in os.listdir(B)
            (remover / "d").rmdir()
        # The cache answers `stat`, but must not refuse a lock file that the other mount has just removed.
        for _ in range(2):
            open(B / "lock", "x").close()
            (B / "lock").stat()
            (A / "lock").unlink()
    with open(B / "f", "r+b", buffering=0) as file:
        file.read()
        (A / "f").write_bytes(b"changed")
        wait(lambda: os.pread(file.fileno(), 9, 0) == b"changed")
        (A / "f").rename(A / "moved")
        assert errno_of(open, B / "f") == errno.ENOENT
        os.pwrite(file.fileno(), b"C", 0)
    assert (A / "moved").read_bytes() == b"Changed"


def races() -> None:
    def compete(side: Path) -> int:
        wins = 0
        for number in range(20):
            wins += errno_of(open, side / f"new-{number}", "x") is None
            with open(side / "lines", "a") as lines:
                lines.write(f"{side} {number}\n")
            (side / f"from-{side}").write_text("whole")
            (side / f"from-{side}").rename(side / "replaced")
            assert (side / "replaced").read_text() == "whole"
        return wins

    assert sum(ThreadPoolExecutor().map(compete, [A, B])) == 20
    assert sorted((A / "lines").read_text().splitlines()) == sorted(f"{side} {n}" for side in "ab" for n in range(20))


def attributes_move_with_a_folder() -> None:
    gossamer("put", "-", "try/d/implicit/f", content=b"1")
    inner = os.open(A / "d/implicit", os.O_RDONLY)
    with open(A / "d/implicit/f", "ab", buffering=0) as file:
        file.write(b"2")
        os.chown(file.fileno(), 5, 6)
        os.chmod(file.fileno(), 0o640)
        os.setxattr(file.fileno(), "user.tag", b"red")
        os.utime(file.fileno(), ns=(0, -123))
        inode = os.stat(file.fileno()).st_ino
        (A / "d").rename(A / "e")
    os.symlink("f", "link", dir_fd=inner)
    os.close(inner)
    link = B / "e/implicit/link"
    seen = link.stat()
    assert (seen.st_ino, seen.st_mode, seen.st_uid, seen.st_gid, seen.st_mtime_ns) == (inode, 0o100640, 5, 6, -123), seen
    assert (link.read_bytes(), os.getxattr(link, "user.tag")) == (b"12", b"red")
    for words in ["ls", "try/e/implicit/"], ["ls", "-r", "try/e/"]:
        assert [json.loads(line).get("symlink") for line in gossamer(*words, "--json").splitlines()] == [None, True]
    assert errno_of(os.rmdir, B / "e") == errno.ENOTEMPTY


def a_working_directory_outlives_its_files() -> None:
    def after(change: list[str], script: str) -> subprocess.CompletedProcess[bytes]:
        gossamer("put", "-", "try/spool/in/job")
        command = ["sh", "-ec", f'gossamer "$@" >&2; {script}', "sh", *change]
        return subprocess.run(command, cwd=A / "spool/in", capture_output=True, check=False)

    ran = after(["mv", "-r", "try/spool/", "try/renamed/"], "echo >new")
    assert ran.returncode and "spool" not in os.listdir(B) and os.listdir(B / "renamed/in") == ["job"], ran
    for add in "echo >new", "mkdir new", f"mv {A.absolute()}/renamed new":
        ran = after(["rm", "try/spool/in/job"], f"ls; {add}; ls")
        assert (ran.returncode, ran.stdout) == (0, b"new\n") and os.listdir(B / "spool/in") == ["new"], ran
        shutil.rmtree(A / "spool")


def a_large_file() -> None:
    draw = random.Random(1)
    model = bytearray(draw.randbytes(18 << 20))
    with open(A / "large", "w+b", buffering=0) as file:
        file.write(model)
        for step in range(6):
            at, data = draw.randrange(len(model)), draw.randbytes(5000)
            model[at : at + len(data)] = data
            os.pwrite(file.fileno(), data, at)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.pread(file.fileno(), 1 << 20, at) == model[at : at + (1 << 20)]
            os.fsync(file)
            if step == 3:
                assert (B / "large").read_bytes() == model == gossamer("cat", "try/large")
                (A / "large").unlink()
        assert file.read() == b"" and os.pread(file.fileno(), len(model), 0) == model
    assert "large" not in os.listdir(B)


def a_direct_append_stays_in_order() -> None:
    """The kernel splits it into many requests. `O_DIRECT` needs a buffer that begins at a page."""
    content = random.Random(2).randbytes(32 << 20)
    with mmap.mmap(-1, len(content)) as buffer:
        buffer.write(content)
        file = os.open(A / "direct", os.O_CREAT | os.O_WRONLY | os.O_APPEND | os.O_DIRECT)
        assert os.write(file, buffer) == len(content)
        os.close(file)
    assert (B / "direct").read_bytes() == content


def a_lost_write_is_reported() -> None:
    file = os.open(A / "lost", os.O_CREAT | os.O_WRONLY)
    os.write(file, b"x")
    (B / "lost").unlink()
    assert [errno_of(call, file) for call in (os.fsync, os.fsync, os.close)] == [errno.ESTALE] * 3


def snapshots() -> None:
    gossamer("snapshot", "add", "before", "try/")
    (A / "first").write_text("second")
    past = A / ".snapshots/before"
    assert os.listdir(past.parent) == ["before"] and os.listdir(past) == os.listdir(A)
    assert (past / "first").read_text() == "first" and (past / "e/implicit/link").read_text() == "12"
    assert errno_of(os.unlink, past / "first") == errno.EROFS


def refusals() -> None:
    assert errno_of(os.mkdir, A / ("x" * 256)) == errno.ENAMETOOLONG
    assert errno_of(os.truncate, A / "first", 1 << 60) == errno.EFBIG
    assert b"busy" in gossamer("mount", "try/", "a", code=1)
    assert b"not empty" in gossamer("mount", "try/", ".", code=1)
    os.mkdir("c")
    gossamer("mount", "--token-file", "writer", "other/", "c", code=6)
    gossamer("mount", "--read-only", "try/missing/", "c", code=3)
    gossamer("mount", "/", "c", "--", "sh", "-ec", "mkdir c/bucket; mv c/try/moved c/bucket; ls c | grep bucket; exit 9", code=9)
    assert gossamer("cat", "bucket/moved") == b"Changed"
    gossamer("mount", "try/made/here", "c", "--", "true")
    assert os.listdir(A / "made") == ["here"]
    helper = ["mount.gossamer", "try/", "c", "-o", "_netdev,token-file=reader"]
    subprocess.run(helper, executable=shutil.which("gossamer"), capture_output=True, check=True)
    assert Path("c/first").read_text() == "second"
    assert errno_of(open, "c/first", "w") == errno.EACCES


begin()
first, second = mount("try/", "a"), mount("try/", "b")
nothing_is_stale()
races()
attributes_move_with_a_folder()
a_working_directory_outlives_its_files()
a_large_file()
a_direct_append_stays_in_order()
a_lost_write_is_reported()
snapshots()
refusals()

subprocess.run(["umount", "b", "c"], check=True)
os.write(os.open(A / "open", os.O_CREAT | os.O_WRONLY), b"stored at the end")
first.terminate()
assert (first.wait(30), second.wait(30), os.listdir(A)) == (0, 0, [])
assert gossamer("cat", "try/open") == b"stored at the end"
