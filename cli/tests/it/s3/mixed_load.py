"""Loads a gateway with hundreds of connections, and checks all that it reads. The address and the key are in the environment.

    mixed_load.py FOLDER    works below this folder of the bucket `photos`, so that several can run at once

boto3 only signs most requests, because hundreds of threads would keep Python busy. Like boto3, this script reuses its connections,
and makes five attempts.
"""

import asyncio
import random
import re
import sys
from urllib.parse import unquote, urlsplit

import boto3
from botocore.config import Config

KIB = 1 << 10
MIB = 1 << 20
BUCKET = "photos"
FOLDER = sys.argv[1]
CONNECTIONS = 240
ATTEMPTS = 5
PARTS = 64
PART_BYTES = 5 * MIB
LISTED_NAMES = 1000
SLOW_CLIENTS = 6
STEP_BYTES = 128 * KIB
SLOW_PAUSE_S = 0.25
S3 = boto3.client("s3", "us-east-1", config=Config(signature_version="s3v4"))

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]
idle: list[Connection] = []
turns = asyncio.Semaphore(CONNECTIONS)


async def exchange(connection: Connection, head: str, body: bytes, pause_s: float) -> tuple[str, bytes]:
    """Returns the head and the body of the answer. Pauses after each step of either body."""
    reader, writer = connection
    writer.write(f"{head}content-length: {len(body)}\r\n\r\n".encode())
    for offset in range(0, len(body), STEP_BYTES):
        writer.write(body[offset : offset + STEP_BYTES])
        await writer.drain()
        await asyncio.sleep(pause_s)
    answer = (await reader.readuntil(b"\r\n\r\n")).decode()
    length = int(re.findall(r"content-length: (\d+)", answer)[0])
    pieces = []
    for offset in range(0, length, STEP_BYTES):
        pieces.append(await reader.readexactly(min(STEP_BYTES, length - offset)))
        await asyncio.sleep(pause_s)
    return answer, b"".join(pieces)


async def request(method: str, signed_url: str, body: bytes = b"", headers: str = "", pause_s: float = 0) -> tuple[str, bytes]:
    url = urlsplit(signed_url)
    head = f"{method} {url.path}?{url.query} HTTP/1.1\r\nhost: {url.netloc}\r\n{headers}"
    failures = []
    async with turns:
        for attempt in range(ATTEMPTS):
            # The gateway may have closed all idle connections.
            connection = idle.pop() if idle and attempt == 0 else await asyncio.open_connection(url.hostname, url.port)
            try:
                answer, content = await exchange(connection, head, body, pause_s)
                if answer.startswith("HTTP/1.1 20"):
                    idle.append(connection)
                    return answer, content
                assert b"<Code>SlowDown</Code>" in content, (url.path, answer, content)
                failures.append(content.decode())
            except (ConnectionError, asyncio.IncompleteReadError) as error:
                failures.append(repr(error))
            connection[1].close()
            await asyncio.sleep(random.random() * 2**attempt)
    raise AssertionError((url.path, failures))


def locate(name: str) -> dict[str, object]:
    return {"Bucket": BUCKET, "Key": f"{FOLDER}/{name}"}


def make_content(name: str, size: int) -> bytes:
    return random.Random(f"{FOLDER}/{name}").randbytes(size)


async def put_and_get(name: str, size: int, pause_s: float = 0) -> None:
    content = make_content(name, size)
    await request("PUT", S3.generate_presigned_url("put_object", locate(name)), content, pause_s=pause_s)
    _, received = await request("GET", S3.generate_presigned_url("get_object", locate(name)), pause_s=pause_s)
    assert received == content, name


async def upload_in_parts(name: str) -> None:
    """Sends all parts at once, and then reads them at once."""
    created = await asyncio.to_thread(S3.create_multipart_upload, **locate(name))
    upload = {**locate(name), "UploadId": created["UploadId"]}

    async def send(number: int) -> dict[str, object]:
        url = S3.generate_presigned_url("upload_part", {**upload, "PartNumber": number})
        answer, _ = await request("PUT", url, make_content(f"{name} {number}", PART_BYTES))
        return {"PartNumber": number, "ETag": re.findall(r"etag: (\S+)", answer)[0]}

    async def compare(number: int) -> None:
        wanted = f"range: bytes={(number - 1) * PART_BYTES}-{number * PART_BYTES - 1}\r\n"
        _, part = await request("GET", S3.generate_presigned_url("get_object", locate(name)), headers=wanted)
        assert part == make_content(f"{name} {number}", PART_BYTES), (name, number)

    numbers = range(1, PARTS + 1)
    parts = await asyncio.gather(*map(send, numbers))
    await asyncio.to_thread(S3.complete_multipart_upload, **upload, MultipartUpload={"Parts": parts})
    await asyncio.gather(*map(compare, numbers))


async def list_names(names: list[str]) -> None:
    _, page = await request("GET", S3.generate_presigned_url("list_objects_v2", {"Bucket": BUCKET, "Prefix": f"{FOLDER}/listed/"}))
    listed = [unquote(key) for key in re.findall("<Key>(.*?)</Key>", page.decode())]
    assert listed == [f"{FOLDER}/{name}" for name in names], listed[:3]


async def main() -> None:
    names = [f"listed/{number:04}-{'x' * 100}" for number in range(LISTED_NAMES)]
    await asyncio.gather(*(put_and_get(name, KIB) for name in names))
    jobs = [put_and_get(f"slow/{number}", 4 * MIB, SLOW_PAUSE_S) for number in range(SLOW_CLIENTS)]
    jobs += [upload_in_parts("parts"), put_and_get("large", 64 * MIB)]
    for number in range(100):
        jobs += [put_and_get(f"medium/{number}", 3 * MIB + number), put_and_get(f"small/{number}", 60 * KIB), list_names(names)]
    await asyncio.gather(*jobs)


asyncio.run(main())
