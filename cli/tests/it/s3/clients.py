"""Uses the gateway as programs do. The address and the key are in the environment, the folder for files is the first argument."""

import base64
import concurrent.futures
import hashlib
import os
import random
import subprocess
import sys
import urllib.error
import urllib.request
import zlib

import boto3
from boto3.s3.transfer import TransferConfig
from botocore.auth import S3SigV4QueryAuth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError

MIB = 1 << 20
folder = sys.argv[1]
programs = os.path.dirname(sys.executable)
s3 = boto3.client("s3", config=Config(signature_version="s3v4", s3={"addressing_style": "path"}))


def path(name):
    return os.path.join(folder, name)


def made(name, length):
    content = random.Random(name).randbytes(length)
    with open(path(name), "wb") as file:
        file.write(content)
    return content


def refused(code, call, **arguments):
    """The call fails with this code, or the status of a HEAD."""
    try:
        call(**arguments)
    except ClientError as error:
        assert error.response["Error"]["Code"] == code, (code, error)
    else:
        raise AssertionError(f"not refused with {code}: {arguments}")


def attempt(number, call):
    """Makes a call as SDKs do when they send the same request for this time."""

    def send(**arguments):
        def count(request, **_):
            request.headers["amz-sdk-invocation-id"] = call.__name__
            request.headers["amz-sdk-request"] = f"attempt={number}; max=3"

        s3.meta.events.register("before-send.s3", count)
        try:
            return call(**arguments)
        finally:
            s3.meta.events.unregister("before-send.s3", count)

    return send


def get(key, **arguments):
    return s3.get_object(Bucket="photos", Key=key, **arguments)["Body"].read()


# The command line has made this bucket and an object.
assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["photos"]
assert get("from-here") == b"stored by gossamer"
tags = [{"Key": f"{number:02}", "Value": "a"} for number in range(50)]
s3.create_bucket(Bucket="empty", CreateBucketConfiguration={"Tags": tags})
assert s3.get_bucket_tagging(Bucket="empty")["TagSet"] == tags
assert s3.head_bucket(Bucket="empty")["BucketRegion"] == "us-east-1"
s3.create_multipart_upload(Bucket="empty", Key="unfinished")
s3.delete_bucket(Bucket="empty")
refused("NoSuchBucket", s3.put_object, Bucket="empty", Key="a", Body=b"a")
# A repeated deletion leaves alone what was created after the first one.
s3.create_bucket(Bucket="again")
attempt(1, s3.delete_bucket)(Bucket="again")
s3.create_bucket(Bucket="again")
s3.create_multipart_upload(Bucket="again", Key="unfinished")
attempt(2, s3.delete_bucket)(Bucket="again")
assert len(s3.list_multipart_uploads(Bucket="again")["Uploads"]) == 1
s3.delete_bucket(Bucket="again")
refused("NoSuchBucket", s3.list_multipart_uploads, Bucket="again")
for number in (1, 2):
    refused("NoSuchBucket", attempt(number, s3.delete_object), Bucket="nothing", Key="a")
    refused("NoSuchBucket", attempt(number, s3.delete_objects), Bucket="nothing", Delete={"Objects": [{"Key": "a"}]})
refused("NoSuchKey", s3.get_object, Bucket="photos", Key="nothing")

# A whole object, its headers, metadata, tags and ranges.
whole = made("whole", 3 * MIB + 5)
s3.put_object(
    Bucket="photos", Key="whole", Body=whole, ContentType="image/png", Metadata={"a": "b"}, Tagging="c=d",
    ContentMD5=base64.b64encode(hashlib.md5(whole).digest()).decode(),
)
head = s3.head_object(Bucket="photos", Key="whole")
assert head["ETag"] == f'"{hashlib.md5(whole).hexdigest()}"' and head["ContentLength"] == len(whole)
assert (head["ContentType"], head["Metadata"]["a"]) == ("image/png", "b")
assert s3.get_object_tagging(Bucket="photos", Key="whole")["TagSet"] == [{"Key": "c", "Value": "d"}]
assert get("whole") == whole
assert get("whole", Range=f"bytes={MIB - 3}-{2 * MIB + 3}") == whole[MIB - 3 : 2 * MIB + 4]
assert get("whole", Range="bytes=-7") == whole[-7:]
refused("InvalidRange", s3.get_object, Bucket="photos", Key="whole", Range=f"bytes={len(whole)}-")
refused("304", s3.get_object, Bucket="photos", Key="whole", IfNoneMatch=head["ETag"])

# What is wrong leaves nothing behind.
wrong = base64.b64encode(hashlib.md5(b"other").digest()).decode()
refused("BadDigest", s3.put_object, Bucket="photos", Key="wrong", Body=b"a", ContentMD5=wrong)
refused("BadDigest", s3.put_object, Bucket="photos", Key="wrong", Body=b"a", ChecksumCRC32="AAAAAA==")
refused("NotImplemented", s3.put_object, Bucket="photos", Key="wrong", Body=b"a", ServerSideEncryption="AES256")
refused("404", s3.head_object, Bucket="photos", Key="wrong")

# Of many clients that create the same object, one wins. A write that expects another version is refused.
def create(number):
    try:
        s3.put_object(Bucket="photos", Key="once", Body=str(number).encode(), IfNoneMatch="*")
        return 1
    except ClientError as error:
        assert error.response["Error"]["Code"] == "PreconditionFailed", error
        return 0


with concurrent.futures.ThreadPoolExecutor(32) as pool:
    assert sum(pool.map(create, range(32))) == 1
refused("PreconditionFailed", s3.put_object, Bucket="photos", Key="once", Body=b"x", IfMatch='"other"')
# So is a request whose ETag is not ASCII, such as one in typographic quotes.
for call in (s3.put_object, s3.delete_object, s3.get_object):
    refused("PreconditionFailed", call, Bucket="photos", Key="once", IfMatch="“other”")

# Parts: of whole MiB, as all clients send them, and of odd lengths, which are split into chunks again.
parts = made("in-parts", 21 * MIB + 3)
s3.upload_file(path("in-parts"), "photos", "in-parts", Config=TransferConfig(multipart_chunksize=8 * MIB))
assert get("in-parts") == parts and s3.head_object(Bucket="photos", Key="in-parts")["ETag"].endswith('-3"')
odd = made("odd-parts", 11 * MIB)
upload = dict(Bucket="photos", Key="odd-parts")
upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
sent = []
for number, begin in enumerate(range(0, len(odd), 5 * MIB + 1), 1):
    part = s3.upload_part(PartNumber=number, Body=odd[begin : begin + 5 * MIB + 1], **upload)
    sent.append({"PartNumber": number, "ETag": part["ETag"]})
refused("InvalidPartOrder", s3.complete_multipart_upload, MultipartUpload={"Parts": sent[::-1]}, **upload)


# Clients that have waited for long send the same request again, possibly while it is still carried out.
def complete(_):
    return s3.complete_multipart_upload(MultipartUpload={"Parts": sent}, **upload)["ETag"]


with concurrent.futures.ThreadPoolExecutor(2) as pool:
    assert set(pool.map(complete, range(2))) == {complete(3)}
assert get("odd-parts") == odd and "Uploads" not in s3.list_multipart_uploads(Bucket="photos")

# An upload that was refused because of an object in its way can be completed once that is gone.
upload = dict(Bucket="photos", Key="in-the-way")
upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
part = s3.upload_part(PartNumber=1, Body=b"in parts", **upload)
upload |= {"MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}, "IfNoneMatch": "*"}
s3.put_object(Bucket="photos", Key="in-the-way", Body=b"whole")
# Only a second attempt gets as far as the cluster, which remembers the refusal.
refused("PreconditionFailed", attempt(2, s3.complete_multipart_upload), **upload)
s3.delete_object(Bucket="photos", Key="in-the-way")
# Web pages use this as the address of the object.
location = s3.complete_multipart_upload(**upload)["Location"]
assert location == f"{os.environ['AWS_ENDPOINT_URL']}/photos/in-the-way", location
assert get("in-the-way") == b"in parts"


def begun(key):
    """The arguments that complete an upload, whose content is always the same."""
    upload = dict(Bucket="photos", Key=key)
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    part = s3.upload_part(PartNumber=1, Body=b"in parts", **upload)
    return upload | {"MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}}


def abort(upload):
    s3.abort_multipart_upload(**{name: upload[name] for name in ("Bucket", "Key", "UploadId")})


# An aborted upload is not taken for another one with the same content.
aborted, completed = begun("aborted"), begun("aborted")
abort(aborted)
s3.complete_multipart_upload(**completed)
refused("NoSuchUpload", s3.complete_multipart_upload, **aborted)
refused("NoSuchUpload", abort, upload=completed)


def race(number):
    """Completes and aborts an upload at the same time. Once it is not listed any more, nothing comes of it."""
    upload = begun(f"race/{number}")

    def is_there():
        return s3.list_objects_v2(Bucket="photos", Prefix=upload["Key"])["KeyCount"]

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        ends = [pool.submit(s3.complete_multipart_upload, **upload), pool.submit(abort, upload)]
        while "Uploads" in s3.list_multipart_uploads(Bucket="photos", Prefix=upload["Key"]):
            assert not all(end.done() and end.exception() for end in ends), [end.exception() for end in ends]
        there = is_there()
    assert is_there() == there, number
    errors = [end.exception() for end in ends]
    assert there == (errors[0] is None), (number, errors)
    assert all(error is None or error.response["Error"]["Code"] == "NoSuchUpload" for error in errors), errors


with concurrent.futures.ThreadPoolExecutor(8) as pool:
    list(pool.map(race, range(10, 50)))

listed = s3.get_object_attributes(Bucket="photos", Key="in-parts", ObjectAttributes=["ObjectParts"])["ObjectParts"]
assert listed["TotalPartsCount"] == 3 and get("in-parts", PartNumber=3) == parts[16 * MIB :]
last = s3.get_object(Bucket="photos", Key="in-parts", PartNumber=3)
checksum = base64.b64encode(zlib.crc32(parts[16 * MIB :]).to_bytes(4, "big")).decode()
assert last["ChecksumCRC32"] == listed["Parts"][2]["ChecksumCRC32"] == checksum

# Copies keep the content, and get new metadata if asked to.
source = {"Bucket": "photos", "Key": "in-parts"}
s3.copy_object(Bucket="photos", Key="copy", CopySource=source, MetadataDirective="REPLACE", Metadata={"e": "f"})
refused("AccessDenied", s3.copy_object, Bucket="photos", Key="copy", CopySource=source, ExpectedSourceBucketOwner="other")
assert get("copy") == parts and s3.head_object(Bucket="photos", Key="copy")["Metadata"] == {"e": "f"}
refused("InvalidArgument", s3.copy_object, Bucket="photos", Key="copy", CopySource="in-parts")
# rclone sets the time of a file in this way.
source = {"Bucket": "photos", "Key": "from-here"}
s3.copy_object(CopySource=source, MetadataDirective="REPLACE", Metadata={"mtime": "1700000000"}, **source)
# Nothing but the name of a storage class is kept, and a copy has its own.
source = {"Bucket": "photos", "Key": "once"}
for key, named in (("once", {"StorageClass": "STANDARD_IA"}), ("moved", {})):
    s3.copy_object(Bucket="photos", Key=key, CopySource=source, **named)
    assert s3.head_object(Bucket="photos", Key=key).get("StorageClass") == named.get("StorageClass")
refused("InvalidStorageClass", s3.put_object, Bucket="photos", Key="wrong", Body=b"a", StorageClass="COLD")

# Listings, by pages and with folders. Odd names are kept, or clearly refused.
names = [" ", "a+b", "a&b", "ü/漢", "many/1/x", "many/1/y", "many/2", "many/3/z", "many/3/"]
for name in names:
    s3.put_object(Bucket="photos", Key=f"names/{name}", Body=b"" if name.endswith("/") else name.encode())
pages = s3.get_paginator("list_objects_v2").paginate(Bucket="photos", Prefix="names/", PaginationConfig={"PageSize": 2})
listed = [item["Key"].removeprefix("names/") for page in pages for item in page.get("Contents", [])]
assert listed == sorted(names, key=str.encode), listed
for operation in ("list_objects_v2", "list_objects"):
    pages = s3.get_paginator(operation).paginate(
        Bucket="photos", Prefix="names/many/", Delimiter="/", PaginationConfig={"PageSize": 1}
    )
    pages = list(pages)
    groups = [group["Prefix"] for page in pages for group in page.get("CommonPrefixes", [])]
    assert groups == ["names/many/1/", "names/many/3/"], (operation, groups)
    assert [item["Key"] for page in pages for item in page.get("Contents", [])] == ["names/many/2"]
for name in ("a//b", "../a", "a\nb", "x/"):
    refused("InvalidArgument", s3.put_object, Bucket="photos", Key=name, Body=b"a")
for name in ("beside/a", "beside/a/b"):
    s3.put_object(Bucket="photos", Key=name, Body=name.encode())
    assert get(name) == name.encode()
s3.delete_objects(Bucket="photos", Delete={"Objects": [{"Key": f"names/{name}"} for name in names + ["none"]]})
assert s3.list_objects_v2(Bucket="photos", Prefix="names/")["KeyCount"] == 0

# Signed URLs, of both signatures, and what nobody has signed.
for version in ("s3", "s3v4"):
    signer = boto3.client("s3", config=Config(signature_version=version, s3={"addressing_style": "path"}))
    signer.head_bucket(Bucket="photos")
    url = signer.generate_presigned_url("get_object", Params={"Bucket": "photos", "Key": "whole"})
    assert urllib.request.urlopen(url).read() == whole
    try:
        urllib.request.urlopen(url.replace("whole", "copy"))
        raise AssertionError("the URL is not for this object")
    except urllib.error.HTTPError as error:
        assert error.code == 403, error

# Browsers that continue a download get everything if the object is another one by now.
for known, length in ((head["ETag"], 1), ('"other"', len(whole))):
    rest = urllib.request.Request(url, headers={"Range": "bytes=0-0", "If-Range": known})
    assert len(urllib.request.urlopen(rest).read()) == length

# A signed URL says under which name a browser saves the object, in any language.
disposition = 'attachment; filename="für.png"'
url = s3.generate_presigned_url(
    "get_object", Params={"Bucket": "photos", "Key": "whole", "ResponseContentDisposition": disposition}
)
assert urllib.request.urlopen(url).headers["Content-Disposition"].encode("latin-1").decode() == disposition
# Parameters that Signature 2 does not cover change no header.
signer = boto3.client("s3", config=Config(signature_version="s3", s3={"addressing_style": "path"}))
params = {"Bucket": "photos", "Key": "once", "ResponseContentType": "text/plain"}
url = signer.generate_presigned_url("get_object", Params=params)
for added in ("content-type=text/html", "Content-Type=text/html", "refresh=1"):
    answer = urllib.request.urlopen(f"{url}&response-{added}")
    assert (answer.headers["Content-Type"], answer.headers["Refresh"]) == ("text/plain", None), added


def put_signed(key, body, method="PUT", **headers):
    """Uses a signed URL that covers these headers. Returns the status."""
    headers = {f"x-amz-{name.replace('_', '-')}": value for name, value in headers.items()}
    signed = AWSRequest(method, f"{os.environ['AWS_ENDPOINT_URL']}/photos/{key}", headers)
    S3SigV4QueryAuth(boto3.Session().get_credentials(), "s3", os.environ["AWS_REGION"]).add_auth(signed)
    try:
        return urllib.request.urlopen(urllib.request.Request(signed.url, body, headers, method=method)).status
    except urllib.error.HTTPError as error:
        return error.code


# A signed URL for one content only, whose hash is in a header.
for content, status in ((b"wrong", 400), (b"right", 200)):
    assert put_signed("hashed", content, content_sha256=hashlib.sha256(b"right").hexdigest()) == status
assert put_signed("hashed", b"wrong", content_sha256="none") == 400
# Operations that the gateway does not have leave the object alone.
for parameter in ("annotation", "append", "encryption", "renameObject"):
    assert put_signed(f"hashed?{parameter}", b"wrong") == 501, parameter
# So do requests for a part of it with a method that the part does not have.
for method, parameter in (("DELETE", "acl"), ("DELETE", "policy"), ("PUT", "attributes"), ("PUT", "partNumber=1")):
    assert put_signed(f"hashed?{parameter}", b"wrong", method) == 405, parameter
# And so do conditions that writes and deletes do not have.
url = f"{os.environ['AWS_ENDPOINT_URL']}/photos/hashed"
unmodified = {"If-Unmodified-Since": "Wed, 07 Jul 2010 21:53:04 GMT"}
for method, condition in (("PUT", unmodified), ("DELETE", unmodified), ("DELETE", {"If-None-Match": "*"})):
    signed = AWSRequest(method, url, condition)
    SigV4Auth(boto3.Session().get_credentials(), "s3", os.environ["AWS_REGION"]).add_auth(signed)
    try:
        urllib.request.urlopen(urllib.request.Request(url, headers=dict(signed.headers), method=method))
        raise AssertionError(f"{method} has ignored {condition}")
    except urllib.error.HTTPError as error:
        assert error.code == 501, error
assert get("hashed") == b"right"
# curl signs an empty body without saying so.
signed = AWSRequest("GET", f"{os.environ['AWS_ENDPOINT_URL']}/photos/hashed")
SigV4Auth(boto3.Session().get_credentials(), "s3", os.environ["AWS_REGION"]).add_auth(signed)
assert urllib.request.urlopen(urllib.request.Request(signed.url, headers=dict(signed.headers))).read() == b"right"

# A signed URL may have headers as parameters. boto3 writes them so for Signature 2, and other SDKs for 4.
signer = boto3.client("s3", config=Config(signature_version="s3", s3={"addressing_style": "path"}))
params = {"Bucket": "photos", "Key": "by-old-url", "Metadata": {"a": "b"}, "ContentType": "text/plain"}
url = signer.generate_presigned_url("put_object", Params=params)
urllib.request.urlopen(urllib.request.Request(url, b"a", {"Content-Type": "text/plain"}, method="PUT"))
assert put_signed("by-url?x-amz-meta-a=b", b"a") == 200
for key in ("by-old-url", "by-url"):
    assert s3.head_object(Bucket="photos", Key=key)["Metadata"] == {"a": "b"}, key

# Content in chunks with a checksum at the end, as AWS describes it and as minio-go writes it.
right = base64.b64encode(zlib.crc32(b"right").to_bytes(4, "big"))
for end in (b"\r\n\r\n", b"\n\r\n\r\n"):
    for content, status in ((b"wrong", 400), (b"right", 200)):
        body = b"5\r\n" + content + b"\r\n0\r\nx-amz-checksum-crc32:" + right + end
        framing = {"content_sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "trailer": "x-amz-checksum-crc32"}
        assert put_signed("in-chunks", body, decoded_content_length="5", **framing) == status
    assert get("in-chunks") == b"right"
# Without the checksum that it announces, a content may be a wrong one.
assert put_signed("in-chunks", b"5\r\nwrong\r\n0\r\n\r\n", decoded_content_length="5", **framing) == 400


def send_document(method, target, body, headers):
    """Sends a document that the signature does not cover. Returns the code of the error, if there is one."""
    signed = AWSRequest(method, f"{os.environ['AWS_ENDPOINT_URL']}/photos{target}", headers)
    S3SigV4QueryAuth(boto3.Session().get_credentials(), "s3", os.environ["AWS_REGION"]).add_auth(signed)
    try:
        urllib.request.urlopen(urllib.request.Request(signed.url, body, headers, method=method)).read()
    except urllib.error.HTTPError as error:
        return error.read().decode().split("<Code>")[1].split("<")[0]


# A damaged document is not carried out. One with right checksums is, and so is one with none or with an unknown kind.
deletes = b"<Delete><Object><Key>listed-1</Key></Object></Delete>"
damaged = deletes.replace(b"listed-1", b"listed-2")
md5 = {"Content-MD5": base64.b64encode(hashlib.md5(deletes).digest()).decode()}
crc = base64.b64encode(zlib.crc32(deletes).to_bytes(4, "big")).decode()
sha512 = {"x-amz-checksum-sha512": base64.b64encode(hashlib.sha512(deletes).digest()).decode()}
s3.put_object(Bucket="photos", Key="listed-2", Body=b"stays")
for sums in (md5, {"x-amz-checksum-crc32": crc}):
    assert send_document("POST", "?delete", damaged, sums) == "BadDigest", sums
    for target in ("?cors", "?lifecycle", "?tagging", "/listed-2?tagging"):
        assert send_document("PUT", target, damaged, sums) == "BadDigest", (target, sums)
for sums in (md5, {"x-amz-checksum-crc32": crc}, sha512, {}):
    s3.put_object(Bucket="photos", Key="listed-1", Body=b"goes")
    assert send_document("POST", "?delete", deletes, sums) is None, sums
    refused("404", s3.head_object, Bucket="photos", Key="listed-1")
chunked = {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-trailer": "x-amz-checksum-crc32"}
for content, code in ((damaged, "BadDigest"), (deletes, None)):
    body = b"%x\r\n%s\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n" % (len(content), content, crc.encode())
    assert send_document("POST", "?delete", body, chunked) == code
assert get("listed-2") == b"stays"
# The checksum that completes an upload is that of the object.
upload = dict(Bucket="photos", Key="summed")
upload["UploadId"] = s3.create_multipart_upload(ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT", **upload)["UploadId"]
part = s3.upload_part(PartNumber=1, Body=deletes, **upload)
s3.complete_multipart_upload(MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}, ChecksumCRC32=crc, **upload)


# The form of a web page: as its policy allows it, with another key, and too long. The page is from elsewhere, and may read all answers.
page = "https://page.example"
rule = {"AllowedOrigins": [page], "AllowedMethods": ["POST"]}
s3.put_bucket_cors(Bucket="photos", CORSConfiguration={"CORSRules": [rule]})
form = s3.generate_presigned_post("photos", "from-a-form")
long = {f"x-ignore-{number}": "a" * 19_000 for number in range(4)}
for other, status in (({}, 204), ({"key": "another"}, 403), (long, 400)):
    fields = {**form["fields"], **other, "file": "by a browser"}
    sent = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n' for name, value in fields.items())
    headers = {"Content-Type": "multipart/form-data; boundary=b", "Origin": page}
    try:
        answer = urllib.request.urlopen(urllib.request.Request(form["url"], f"{sent}--b--\r\n".encode(), headers))
    except urllib.error.HTTPError as error:
        answer = error
    allowed = [answer.headers[f"Access-Control-Allow-{what}"] for what in ("Origin", "Credentials")]
    assert (answer.code, allowed) == (status, [page, "true"]), answer.read()
assert get("from-a-form") == b"by a browser"
try:
    urllib.request.urlopen(urllib.request.Request(f"{os.environ['AWS_ENDPOINT_URL']}/photos/a", b"--b--\r\n", headers))
    raise AssertionError("an object has taken a form")
except urllib.error.HTTPError as error:
    assert error.code == 405, error

# A rule of the bucket, and the day on which it removes an object.
rule = {"ID": "month", "Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 30}}
s3.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": [rule]})
rules = s3.get_bucket_lifecycle_configuration(Bucket="photos")
assert rules["Rules"] == [rule]
# Terraform waits until it reads this.
assert rules["TransitionDefaultMinimumObjectSize"] == "all_storage_classes_128K"
assert 'rule-id="month"' in s3.put_object(Bucket="photos", Key="old/a", Body=b"a")["Expiration"]
assert "Expiration" not in s3.head_object(Bucket="photos", Key="whole")


# Everybody may read what is public, and nothing else.
def anybody(key):
    try:
        return urllib.request.urlopen(f"{os.environ['AWS_ENDPOINT_URL']}/photos/{key}").read()
    except urllib.error.HTTPError as error:
        return error.code


s3.put_object_acl(Bucket="photos", Key="whole", ACL="public-read")
assert s3.head_object(Bucket="photos", Key="whole")["LastModified"] == head["LastModified"]
assert (anybody("whole"), anybody("copy"), anybody("none"), anybody("whole?acl")) == (whole, 403, 403, 403)
source = {"Bucket": "photos", "Key": "whole"}
s3.copy_object(Bucket="photos", Key="closed", CopySource=source)
s3.copy_object(Bucket="photos", Key="open", CopySource=source, ACL="public-read")
assert (anybody("closed"), anybody("open")) == (403, whole)
# In a public bucket, a private object stays private when it is copied in parts, unless the request sets another list.
s3.put_bucket_acl(Bucket="photos", ACL="public-read")
s3.put_object_acl(Bucket="photos", Key="in-parts", ACL="private")
source = {"Bucket": "photos", "Key": "in-parts"}
s3.copy(source, "photos", "closed")
s3.copy(source, "photos", "open", ExtraArgs={"ACL": "public-read"})
assert anybody("closed") == 403 and anybody("open") == parts
s3.put_bucket_acl(Bucket="photos", ACL="private")

# aws and s5cmd, in both directions.
def run(*command):
    return subprocess.run([os.path.join(programs, command[0]), *command[1:]], check=True, capture_output=True).stdout


run("aws", "s3", "cp", path("in-parts"), "s3://photos/by-aws")
run("aws", "s3", "cp", "s3://photos/by-aws", path("back"))
with open(path("back"), "rb") as file:
    assert file.read() == parts
# It does not read AWS_ENDPOINT_URL, and would ask Amazon.
s5cmd = ("s5cmd", "--endpoint-url", os.environ["AWS_ENDPOINT_URL"])
assert b"by-aws" in run(*s5cmd, "ls", "s3://photos/")
assert run(*s5cmd, "cat", "s3://photos/whole") == whole
