"""Programs save a file in their various ways. Undo, watchers and the log get each save once, and nothing in between."""

import json
import mmap
import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from mounts import begin, gossamer, mount, wait

NEW = b"new\nnew\n"


def sh(line: str) -> Callable[[str], object]:
    return lambda path: subprocess.run(["bash", "-ec", line, path], timeout=60, check=True)


def with_a_copy_closed(path: str) -> None:
    with open(path, "wb", buffering=0) as file:
        file.write(NEW[:4])
        os.close(os.dup(file.fileno()))
        file.write(NEW[4:])


def with_a_child(path: str) -> None:
    with open(path, "wb", buffering=0) as file:
        file.write(NEW[:4])
        subprocess.run(["true"], check=True)
        file.write(NEW[4:])


def left_to_a_child(path: str) -> None:
    """The parent's close looks like the end of the save."""
    closed, closing = os.pipe()
    with open(path, "wb", buffering=0) as file:
        file.write(NEW[:4])
        if not (child := os.fork()):
            os.read(closed, 1)
            file.write(NEW[4:])
            os._exit(0)
    os.write(closing, b".")
    os.waitpid(child, 0)


def through_a_map(path: str) -> None:
    with open(path, "w+b") as file:
        file.truncate(len(NEW))
        mapped = mmap.mmap(file.fileno(), 0)
    with mapped:
        mapped[:] = NEW


def beside_another_handle(path: str) -> None:
    with open(path, "r+b"):
        Path(path).write_bytes(NEW)
        wait(lambda: len(saves(path)) == 2)


def with_fsync(path: str) -> None:
    with open(path, "wb", buffering=0) as file:
        file.write(NEW)
        os.close(os.dup(file.fileno()))
        os.fsync(file.fileno())
        wait(lambda: len(saves(path)) == 2)


SAVERS: dict[str, Callable[[str], object]] = {
    "cp": sh('cp new "$0"'),
    "shell": sh('cat new >"$0"'),
    "pieces": sh('exec 3>"$0"; echo new >&3; /bin/echo new >&3'),
    "vim": sh('mv "$0" "$0~"; cat new >"$0"; rm "$0~"'),
    "rename": sh('cat new >"$0.tmp"; mv "$0.tmp" "$0"'),
    "copy": with_a_copy_closed,
    "child": with_a_child,
    "map": through_a_map,
    "two": beside_another_handle,
    "fsync": with_fsync,
}


def stored(path: str) -> str:
    return f"try/{path}"


def events(log: str, path: str) -> list[dict[str, Any]]:
    lines = Path(log).read_text().split("\n")[:-1]
    return [event for event in map(json.loads, lines) if event.get("name") == stored(path)]


def saves(path: str) -> list[int]:
    return [event["size"] for event in events("saves", path) if event["change"] == "saved"]


def overwrite(path: str, save: Callable[[str], object], size: int) -> None:
    Path(path).write_bytes(b"old")
    wait(lambda: saves(path))
    save(path)
    wait(lambda: saves(path)[-1] == size)


def undo(path: str) -> bytes:
    gossamer("undo", stored(path))
    return gossamer("cat", stored(path))


def each_saver(at: str) -> None:
    for name, save in SAVERS.items():
        overwrite(f"{at}/{name}", save, len(NEW))
        assert saves(f"{at}/{name}") == [3, len(NEW)], (name, events("saves", f"{at}/{name}"))
    overwrite(f"{at}/heir", left_to_a_child, len(NEW))
    overwrite(f"{at}/empty", sh(': >"$0"'), 0)
    sh('cat new >"$0"')(f"{at}/empty")


def each_undo(at: str) -> None:
    for name in [*SAVERS, "heir"]:
        assert undo(f"{at}/{name}") == b"old", name
    assert undo(f"{at}/empty") == b""


def a_plain_close_ends_the_save() -> None:
    """So it needs no further log entry. Other watchers get each record, as before."""
    assert all(event["index"] == event["version"] for event in events("saves", "shared/cp"))
    wait(lambda: len(events("changes", "shared/cp")) >= 3)
    assert [event.get("unfinished") for event in events("changes", "shared/cp")[:3]] == [True, None, None]
    listed = map(json.loads, gossamer("ls", "--versions", "--json", "try/shared/cp").splitlines())
    assert [version["size"] for version in listed if version["unfinished"]] == [0]


def the_mount_dies() -> None:
    process = mount("try/dying/", "dying")
    Path("dying/a").write_bytes(b"old")
    half = os.open("dying/a", os.O_WRONLY | os.O_TRUNC)
    os.close(os.dup(half))
    os.write(half, b"half")
    os.close(os.dup(half))
    process.kill()
    gossamer("put", "new", "try/dying/a")
    wait(lambda: len(saves("dying/a")) > 1)
    assert saves("dying/a") == [3, len(NEW)] and undo("dying/a") == b"old"


begin()
Path("new").write_bytes(NEW)
for log, options in ("saves", ["--saves"]), ("changes", []):
    with open(log, "w") as out:
        subprocess.Popen(["gossamer", "watch", "--json", "try/", *options], stdout=out, stderr=subprocess.DEVNULL)
    wait(Path(log).read_text)
for at, options in ("shared", []), ("exclusive", ["--exclusive"]):
    process = mount(f"try/{at}/", at, *options)
    each_saver(at)
    process.terminate()
    assert process.wait(30) == 0
    each_undo(at)
a_plain_close_ends_the_save()
the_mount_dies()
