"""Uses the gateway with rclone, restic, s3fs, a Docker registry, DuckDB and deltalake, and compares what they read with what they stored.
The address and the key are in the environment, the folder for files is the first argument."""

import contextlib
import gzip
import hashlib
import io
import json
import os
import random
import re
import subprocess
import sys
import tarfile
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MIB = 1 << 20
# Longest time for a command, and for all that is done with a server or a mount, in seconds.
PATIENCE = 300

folder = Path(sys.argv[1]).resolve()
home = folder / "home"
names = ("AWS_ENDPOINT_URL", "AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
login = {name: os.environ[name] for name in names}
url, region, key, secret = login.values()
# The programs get nothing else, so no proxy, no settings of the user, and no AWS_CA_BUNDLE, with which the registry does not start.
environment = {"PATH": os.environ["PATH"], "HOME": str(home), "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true"}


def say(line):
    print(line, file=sys.stderr, flush=True)


def run(*command, **variables):
    """Returns what the program prints. If it fails or takes too long, the error has all of its output."""
    command = [str(word) for word in command]
    settings = {"env": environment | variables, "stdin": subprocess.DEVNULL, "capture_output": True}
    try:
        ended = subprocess.run(command, timeout=PATIENCE, **settings)
        if ended.returncode == 0:
            return ended.stdout
        how = f"exit code {ended.returncode}"
    except subprocess.TimeoutExpired as late:
        ended, how = late, f"not finished after {PATIENCE} s"
    out, error = ((text or b"").decode(errors="replace") for text in (ended.stdout, ended.stderr))
    raise AssertionError(f"{' '.join(command)}: {how}\n{out}\n{error}")


@contextlib.contextmanager
def running(*command):
    """A program in the background, and the file with its output, which is shown if anything fails meanwhile."""
    log = folder / f"{command[0]}.log"
    with log.open("wb") as output:
        settings = {"env": environment, "stdin": subprocess.DEVNULL, "stdout": output, "stderr": subprocess.STDOUT}
        process = subprocess.Popen([str(word) for word in command], **settings)
    # Nothing else ends a system call on a mount that does not answer.
    limit = threading.Timer(PATIENCE, process.kill)
    limit.start()
    try:
        yield process, log
    except BaseException:
        say(f"--- {command[0]} printed:\n{log.read_text(errors='replace')}")
        raise
    finally:
        process.terminate()
        process.wait()
        limit.cancel()


def wait(process, ready):
    """Waits until the process is ready, and returns what `ready` returns then."""
    while not (answer := ready()):
        assert process.poll() is None, f"{process.args[0]} ended with {process.returncode}"
        time.sleep(0.1)
    return answer


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def make_tree(tree):
    made = random.Random(1)
    for number in range(200):
        # Some of them are empty.
        write(tree / f"folder {number % 7}/{number % 3}/file {number}.txt", made.randbytes(number // 5 * 100))
    for name in ("ü/漢字 und Wörter", "a+b & c%20d", "it's [one] #1?", "many.dots..", "=~!@$^(){}"):
        write(tree / name, name.encode())
    write(tree / "large", made.randbytes(30 * MIB + 1))
    return tree


def change(tree):
    """Deletes and changes files, some of which keep their length, and adds one."""
    files = sorted(tree.rglob("*.txt"))
    for path in files[::10]:
        path.unlink()
    for path in files[1::10]:
        path.write_bytes(path.read_bytes()[::-1])
    for path in files[2::10]:
        path.write_bytes(path.read_bytes() + b"more")
    write(tree / "new folder/new", b"new")


def compare(one, other):
    """Both folders have the same files with the same content."""
    one, other = (
        {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}
        for root in (one, other)
    )
    differing = sorted(name for name in one.keys() | other.keys() if one.get(name) != other.get(name))
    assert one and not differing, f"{len(one)} and {len(other)} files, these differ: {differing[:20]}"


def rclone():
    tree, there = make_tree(folder / "rclone"), "store:rclone/tree"
    run("rclone", "sync", tree, there)
    run("rclone", "check", tree, there)
    change(tree)
    run("rclone", "sync", tree, there)
    run("rclone", "sync", there, folder / "rclone-back")
    compare(tree, folder / "rclone-back")


def restic():
    def use(*arguments):
        return run("restic", *arguments, RESTIC_REPOSITORY=f"s3:{url}/restic", RESTIC_PASSWORD="secret", **login)

    def restore(name):
        use("restore", "latest", "--target", folder / name)
        # restic restores the whole path of what it has stored.
        compare(tree, folder / name / tree.relative_to("/"))

    tree = make_tree(folder / "restic")
    use("init")
    use("backup", tree)
    change(tree)
    use("backup", tree)
    use("check", "--read-data")
    restore("restic-back")
    use("forget", "--keep-last", "1", "--prune")
    assert len(json.loads(use("snapshots", "--json"))) == 1
    use("check", "--read-data")
    restore("restic-pruned")


def s3fs():
    run("rclone", "mkdir", "store:s3fs")
    password, mount = home / "passwd-s3fs", folder / "mount"
    password.touch(mode=0o600)
    password.write_text(f"{key}:{secret}\n")
    mount.mkdir()

    def is_mounted():
        return f" {mount} " in Path("/proc/self/mounts").read_text()

    options = f"passwd_file={password},url={url},use_path_request_style"
    with running("s3fs", "s3fs", mount, "-f", "-o", options) as (process, _):
        try:
            wait(process, is_mounted)
            use_mount(mount)
        finally:
            if is_mounted():
                run("fusermount3", "-u", "-z", mount)
    assert run("rclone", "lsf", "-R", "--files-only", "store:s3fs") == b"folder/renamed\n"


def use_mount(mount):
    inside, large = mount / "folder", random.Random(2).randbytes(25 * MIB)
    write(inside / "a name", b"first\n")
    write(mount / "large", large)
    for path, more in ((inside / "a name", b"second\n"), (mount / "large", b"end")):
        with path.open("ab") as file:
            file.write(more)
    (mount / "large").rename(inside / "renamed")
    assert sorted(os.listdir(mount)) == ["folder"], os.listdir(mount)
    assert sorted(os.listdir(inside)) == ["a name", "renamed"], os.listdir(inside)
    # s3fs may read from its cache, and rclone cannot.
    for name, content in (("a name", b"first\nsecond\n"), ("renamed", large + b"end")):
        assert (inside / name).read_bytes() == content, f"s3fs reads another {name}"
        assert run("rclone", "cat", f"store:s3fs/folder/{name}") == content, f"rclone reads another {name}"
    (inside / "a name").unlink()
    assert os.listdir(inside) == ["renamed"], os.listdir(inside)


def make_image(image):
    """An image with one layer, in the layout of OCI. It is the same each time."""

    def blob(kind, content):
        digest = hashlib.sha256(content).hexdigest()
        write(image / "blobs/sha256" / digest, content)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(content)}

    files, content = io.BytesIO(), random.Random(3).randbytes(12 * MIB)
    with tarfile.open(fileobj=files, mode="w") as archive:
        entry = tarfile.TarInfo("content")
        entry.size = len(content)
        archive.addfile(entry, io.BytesIO(content))
    layer = blob("layer.v1.tar+gzip", gzip.compress(files.getvalue(), mtime=0))
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files.getvalue()).hexdigest()}"]}
    config = {"architecture": "amd64", "os": "linux", "config": {}, "rootfs": layers}
    manifest = {
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": blob("config.v1+json", json.dumps(config).encode()),
        "layers": [layer],
    }
    named = blob("manifest.v1+json", json.dumps(manifest).encode())
    named["annotations"] = {"org.opencontainers.image.ref.name": "latest"}
    write(image / "index.json", json.dumps({"schemaVersion": 2, "manifests": [named]}).encode())
    write(image / "oci-layout", b'{"imageLayoutVersion": "1.0.0"}')


def registry():
    run("rclone", "mkdir", "store:registry")
    config, image, back = folder / "registry.yml", folder / "image", folder / "image-back"
    config.write_text(f"""
version: 0.1
log:
  level: info
storage:
  s3:
    accesskey: {key}
    secretkey: {secret}
    region: {region}
    regionendpoint: {url}
    bucket: registry
    forcepathstyle: true
    secure: false
    v4auth: true
http:
  addr: 127.0.0.1:0
""")
    make_image(image)
    with running("docker-registry", "serve", config) as (process, log):
        found = wait(process, lambda: re.search(r"listening on (127\.0\.0\.1:\d+)", log.read_text(errors="replace")))
        there = f"docker://{found[1]}/made/image:latest"
        copy = ("skopeo", "--insecure-policy", "copy")
        run(*copy, "--dest-tls-verify=false", f"oci:{image}:latest", there)
        run(*copy, "--src-tls-verify=false", there, f"oci:{back}:latest")
    sent, got = (json.loads((layout / "index.json").read_bytes())["manifests"][0]["digest"] for layout in (image, back))
    assert sent == got, f"{sent} was sent, and {got} came back"
    compare(image / "blobs", back / "blobs")


def tables(*arguments):
    """Runs in a process of its own, because a library has no deadline."""
    run(sys.executable, Path(__file__).with_name("tables.py"), *arguments, **login)


def duckdb():
    run("rclone", "mkdir", "store:duckdb")
    tables("duckdb")


def deltalake():
    run("rclone", "mkdir", "store:delta")
    tables("delta")
    writers = ("one", "two")
    with ThreadPoolExecutor(len(writers)) as pool:
        list(pool.map(lambda writer: tables("append", writer), writers))
    tables("appended", *writers)


# rclone would send up to 200 MiB in one part.
write(home / ".config/rclone/rclone.conf", f"""
[store]
type = s3
provider = Other
endpoint = {url}
region = {region}
access_key_id = {key}
secret_access_key = {secret}
upload_cutoff = 8M
chunk_size = 8M
""".encode())
failed = []
for use in (rclone, restic, s3fs, registry, duckdb, deltalake):
    begun = time.monotonic()
    try:
        use()
    except Exception:
        traceback.print_exc()
        failed.append(use.__name__)
    say(f"{use.__name__}: {time.monotonic() - begun:.0f} s")
if failed:
    sys.exit(f"failed: {', '.join(failed)}")
