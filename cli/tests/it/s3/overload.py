"""Overloads a gateway on loopback, without retries. The address and the key are in the environment.

    overload.py [MIB]    with MIB, every put of the bursts has this size; otherwise every fiftieth has 2 MiB, and the others 4 KiB
"""

import asyncio
import os
import re
import resource
import ssl
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from urllib.parse import urlsplit

import boto3

BURST = 2000
# Handshakes take most of the time, so the whole burst is for `./test --long`.
TLS_BURST = BURST if sys.argv[1:] or "FULL_TLS_BURST" in os.environ else 400
# One curl makes at most 300 transfers at a time.
PROCESSES = 8
CONNECTIONS_OF_ONE = 3072
MIB = 1 << 20
MAX_MEMORY_MIB = 512
PIECE = os.urandom(64 << 10)
URL = urlsplit(boto3.client("s3", "us-east-1").generate_presigned_url("put_object", {"Bucket": "photos", "Key": "load"}))

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def connect(source: str, tls: ssl.SSLContext | None = None) -> Connection:
    return await asyncio.open_connection(URL.hostname, URL.port, ssl=tls, local_addr=(source, 0))


def begin(connection: Connection, size: int) -> None:
    connection[1].write(f"PUT {URL.path}?{URL.query} HTTP/1.1\r\nhost: {URL.netloc}\r\ncontent-length: {size}\r\n\r\n".encode())


async def put(connection: Connection, size: int) -> str:
    """Sends the whole body before it reads the answer, as simple clients do. Returns the status and the error code."""
    reader, writer = connection
    begin(connection, size)
    for offset in range(0, size, len(PIECE)):
        writer.write(PIECE[: size - offset])
        await writer.drain()
    head = (await reader.readuntil(b"\r\n\r\n")).decode()
    body = await reader.readexactly(int(re.findall(r"content-length: (\d+)", head)[0]))
    return " ".join([head.split()[1], *re.findall("<Code>(.*)</Code>", body.decode())])


def peak_memory_mib() -> int:
    listener = subprocess.check_output(["ss", "-Hltnp", f"sport = {URL.port}"], text=True)
    process = re.findall(r"pid=(\d+)", listener)[0]
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{process}/status").read_text())[0]) >> 10


def sparse_file(path: Path, size: int) -> str:
    """Makes a file in which every chunk is different."""
    with path.open("wb") as file:
        file.truncate(size)
        for offset in range(0, size, MIB):
            os.pwrite(file.fileno(), os.urandom(8), offset)
    return str(path)


def burst(source: str, scheme: str, count: int) -> None:
    """Uses curl, because Python may need longer for thousands of handshakes than a connection may be silent."""
    sizes = [int(sys.argv[1]) * MIB] * count if sys.argv[1:] else [4096 if number % 50 else 2 * MIB for number in range(count)]
    curl = ["curl", "--no-progress-meter", "--insecure", "--noproxy", "*", "--interface", source, "--max-time", "300", "-H", "expect:"]
    curl += ["--parallel", "--parallel-immediate", "--parallel-max", str(count // PROCESSES), "--write-out", "%{http_code}\n"]
    url = URL._replace(scheme=scheme).geturl()
    with tempfile.TemporaryDirectory() as folder:
        puts = [["-T", sparse_file(Path(folder, str(number)), size), url] for number, size in enumerate(sizes)]
        began = time.monotonic()
        clients = [subprocess.Popen(sum(puts[first::PROCESSES], curl), stdout=subprocess.PIPE, text=True) for first in range(PROCESSES)]
        answers = Counter(line for client in clients for line in client.communicate()[0].splitlines())
    print(f"{scheme}: {time.monotonic() - began:.1f} s, at most {peak_memory_mib()} MiB")
    assert answers == {"200": count}, answers


async def past_the_limits(source: str, tls: ssl.SSLContext) -> None:
    """One address takes all connections and all memory that it can get, with uploads that send nothing."""
    stalled = [await connect(source) for _ in range(CONNECTIONS_OF_ONE)]
    for connection in stalled:
        begin(connection, 8 * MIB)
    for encryption in (None, tls):
        for size in (0, 4096, 16 * MIB):
            answer = await put(await connect(source, encryption), size)
            assert answer == "503 SlowDown", answer
    answer = await put(await connect("127.0.0.9"), 3 * MIB)
    assert answer == "200", answer


async def main() -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert most_files >= 8192, "raise `ulimit -Hn` to 8192"
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    burst("127.0.0.2", "http", BURST)
    burst("127.0.0.3", "https", TLS_BURST)
    await past_the_limits("127.0.0.4", tls)
    assert peak_memory_mib() < MAX_MEMORY_MIB, peak_memory_mib()


asyncio.run(asyncio.wait_for(main(), 600))
