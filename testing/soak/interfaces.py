"""The ways in which clients store, read and remove a file. The working directory has the key, the root certificates and the mount."""

import hmac
import json
import re
import ssl
import subprocess
import time
from hashlib import sha256
from http.client import HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from typing import Protocol
from urllib.parse import quote

TIMEOUT_SECONDS = 60
# Each connection serves this many requests, so that a leak for each connection shows, too.
REQUESTS_PER_CONNECTION = 20
NOT_FOUND_EXIT_CODE = 3
KEY: dict[str, str] = json.loads(Path("key.json").read_text())
TLS = ssl.create_default_context(cafile="roots.pem")


def run(*words: str, stdin: bytes = b"") -> bytes:
    done = subprocess.run(words, input=stdin, capture_output=True, timeout=TIMEOUT_SECONDS, check=False)
    if done.returncode == 0:
        return done.stdout
    error = FileNotFoundError if done.returncode == NOT_FOUND_EXIT_CODE else OSError
    raise error(f"{' '.join(words[:2])}: exit code {done.returncode}: {done.stderr.decode()}")


class Interface(Protocol):
    """Failures are an OSError, and a missing file is a FileNotFoundError."""

    def put(self, name: str, content: bytes) -> None: ...
    def get(self, name: str) -> bytes: ...
    def remove(self, name: str) -> None: ...


class CommandLine:
    def put(self, name: str, content: bytes) -> None:
        run("gossamer", "put", "-", name, stdin=content)

    def get(self, name: str) -> bytes:
        return run("gossamer", "cat", name)

    def remove(self, name: str) -> None:
        run("gossamer", "rm", name)


class Mount:
    def put(self, name: str, content: bytes) -> None:
        path = Path("mount", name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)

    def get(self, name: str) -> bytes:
        return Path("mount", name).read_bytes()

    def remove(self, name: str) -> None:
        Path("mount", name).unlink()


class Https:
    def __init__(self, address: str) -> None:
        self.address = address
        self.connection = HTTPSConnection(address, timeout=TIMEOUT_SECONDS, context=TLS)
        self.requests = 0

    def exchange(self, method: str, target: str, body: bytes, headers: dict[str, str]) -> tuple[HTTPResponse, bytes]:
        self.requests += 1
        if self.requests % REQUESTS_PER_CONNECTION == 0:
            self.connection.close()
        try:
            self.connection.request(method, target, body, headers)
            response = self.connection.getresponse()
            content = response.read()
        except (OSError, HTTPException) as error:
            self.connection.close()
            raise OSError(f"{method}: {error!r}") from error
        if response.status >= 300:
            raise (FileNotFoundError if response.status == 404 else OSError)(f"{method}: {response.status} {content!r}")
        return response, content


class Page(Https):
    def __init__(self, address: str) -> None:
        super().__init__(address)
        self.headers = {"origin": f"https://{address}", "x-gossamer": "1", "content-type": "application/json"}
        response, _ = self.exchange("POST", "/api/session", json.dumps({"key": KEY["key"]}).encode(), self.headers)
        self.headers["cookie"] = response.headers["set-cookie"].split(";")[0]

    def put(self, name: str, content: bytes) -> None:
        self.exchange("PUT", f"/files/{name}", content, self.headers)

    def get(self, name: str) -> bytes:
        return self.exchange("GET", f"/files/{name}", b"", self.headers)[1]

    def remove(self, name: str) -> None:
        self.exchange("POST", "/api/delete", json.dumps({"names": [name]}).encode(), self.headers)
        for view in ("/api/cluster", f"/api/files?prefix={Path(name).parent}/"):
            self.exchange("GET", view, b"", self.headers)


class S3(Https):
    def signed(self, method: str, name: str, query: str = "", body: bytes = b"") -> tuple[HTTPResponse, bytes]:
        """Signature version 4. Name and query have to be in its canonical form."""
        now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), sha256(body).hexdigest()
        headers = {"host": self.address, "x-amz-content-sha256": digest, "x-amz-date": now}
        names, scope = ";".join(headers), f"{now[:8]}/us-east-1/s3/aws4_request"
        request = "\n".join([method, f"/{name}", query, *map(":".join, headers.items()), "", names, digest])
        signature = f"AWS4{KEY['secret']}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(request.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={KEY['id']}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        return self.exchange(method, f"/{name}?{query}", body, headers)

    def put(self, name: str, content: bytes) -> None:
        if len(content) < 1 << 20:
            self.signed("PUT", name, body=content)
            return
        begun = self.signed("POST", name, "uploads=")[1].decode()
        upload = "uploadId=" + quote(re.findall("<UploadId>(.*)</UploadId>", begun)[0], safe="")
        etag = self.signed("PUT", name, f"partNumber=1&{upload}", content)[0].headers["etag"]
        parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
        self.signed("POST", name, upload, parts.encode())

    def get(self, name: str) -> bytes:
        return self.signed("GET", name)[1]

    def remove(self, name: str) -> None:
        self.signed("DELETE", name)
