"""Administers Gossamer and MinIO with MinIO's `mc`, and compares which requests of their users they allow.

Arguments: a folder; the path of `gossamer`; that of `minio`, beside which `mc` is. It needs a network of its own.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

FOLDER, GOSSAMER, MINIO = map(Path, sys.argv[1:])
ROOT = ("root", "the secret of root")
SECRET = "a short one"


def allow(actions, *resources, effect="Allow", **more):
    actions = [action if ":" in action else f"s3:{action}" for action in actions.split()]
    return {"Effect": effect, "Action": actions, "Resource": [f"arn:aws:s3:::{it}" for it in resources], **more}


def document(statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


EVERYTHING = allow("*", "*")
POLICIES = {
    "readonly": None,
    "writeonly": None,
    "readwrite": None,
    "diagnostics": None,
    "consoleAdmin": None,
    "bucket": [allow("*", "app", "app/*")],
    "objects": [allow("*", "app/*")],
    "prefixed": [allow("*", "ap*")],
    "usual": [allow("ListBucket GetBucketLocation", "app"), allow("GetObject PutObject DeleteObject", "app/*")],
    "home": [
        allow("GetObject PutObject", "app/${aws:username}/*"),
        allow("ListBucket", "app", Condition={"StringLike": {"s3:prefix": "${aws:username}/*"}}),
    ],
    "folder": [allow("ListBucket GetObject", "app/home/*")],
    "undeleting": [EVERYTHING, allow("DeleteObject DeleteBucket", "*", effect="Deny")],
    "versionless": [EVERYTHING, allow("DeleteObjectVersion", "*", effect="Deny")],
    "fenced": [EVERYTHING, allow("*", "app/*", effect="Deny")],
    "elsewhere": [allow("*", "*", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})],
    "tagged": [allow("GetObject", "app/*", Condition={"StringEquals": {"s3:ExistingObjectTag/open": "yes"}})],
}
SESSION_POLICY = [allow("GetObject PutObject", "app/home/*"), allow("ListBucket", "app")]
# Where Gossamer allows less than MinIO, as docs/guides/s3-users.md says.
STRICTER = {
    "readonly": {"get old version"},
    "usual": {"get old version", "list versions", "delete version"},
    "objects": {"put bucket tags", "delete bucket policy", "delete bucket"},
    "session": {"list versions"},
}


class Store:
    def __init__(self, program, port):
        self.url, home = f"http://127.0.0.1:{port}", FOLDER / str(port)
        # After a refused upload, MinIO closes the connection without saying so.
        self.attempts = 3 if program == MINIO else 1
        (home / "data").mkdir(parents=True)
        self.environment = {"HOME": str(home), "PATH": os.environ["PATH"], "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
        self.environment |= {"MINIO_ROOT_USER": ROOT[0], "MINIO_ROOT_PASSWORD": ROOT[1]}
        command = [program, "server", home / "data", "--address", f"127.0.0.1:{port}", "--quiet"]
        self.process = subprocess.Popen(command, env=self.environment)

    def prepare(self):
        self.mc("alias", "set", "--api", "S3v4", "store", self.url, *ROOT)
        self.mc("ready", "store")
        self.root = self.connect(*ROOT)
        self.mc("mb", "store/other")
        self.mc("mb", "--with-versioning", "store/app")
        self.old = self.root.put_object(Bucket="app", Key="a", Body=b"old")["VersionId"]
        for bucket, key in [("app", "a"), ("app", "home/a"), ("other", "a")]:
            self.root.put_object(Bucket=bucket, Key=key, Body=b"new")
        self.root.put_object(Bucket="app", Key="open", Body=b"new", Tagging="open=yes")

    def mc(self, *arguments, fails=False, given=""):
        command = [MINIO.with_name("mc"), *arguments]
        done = subprocess.run(command, env=self.environment, input=given, capture_output=True, text=True, timeout=120, check=False)
        assert (done.returncode != 0) == fails, (self.url, done)
        return done.stdout

    def admin(self, line, *more, **options):
        lines = self.mc("--json", *line.split(), *more, **options).splitlines()
        return [json.loads(line) for line in lines]

    def connect(self, key, secret, token=None, service="s3"):
        config = Config(retries={"total_max_attempts": self.attempts}, signature_version="s3v4" if service == "s3" else None)
        keys = {"aws_access_key_id": key, "aws_secret_access_key": secret, "aws_session_token": token}
        return boto3.client(service, "us-east-1", endpoint_url=self.url, config=config, **keys)

    def add_user(self, name, statements):
        if statements:
            self.admin(f"admin policy create store {name} /dev/stdin", given=document(statements))
        self.admin(f"admin user add store {name}", SECRET)
        self.admin(f"admin policy attach store {name} --user {name}")
        return self.connect(name, SECRET)

    def assume_role(self, user):
        asked = {"RoleArn": "arn:aws:iam::000000000000:role/any", "RoleSessionName": "test", "Policy": document(SESSION_POLICY)}
        issued = self.connect(user, SECRET, service="sts").assume_role(**asked)["Credentials"]
        return self.connect(issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"])

    def select_allowed(self, s3):
        """The requests that this client may make."""
        app, other = {"Bucket": "app"}, {"Bucket": "other"}
        doomed = self.root.put_object(Key="doomed", Body=b"x", **app)["VersionId"]
        upload = {"Key": "up", "UploadId": self.root.create_multipart_upload(Key="up", **app)["UploadId"], **app}
        tags = {"TagSet": [{"Key": "a", "Value": "b"}]}

        def delete_batch():
            for error in s3.delete_objects(Delete={"Objects": [{"Key": "none"}]}, **app).get("Errors", []):
                raise ClientError({"Error": error}, "delete")

        requests = {
            "list buckets": s3.list_buckets,
            "head bucket": lambda: s3.head_bucket(**app),
            "location": lambda: s3.get_bucket_location(**app),
            "make bucket": lambda: s3.create_bucket(**app),
            "delete bucket": lambda: s3.delete_bucket(**app),
            "list": lambda: s3.list_objects_v2(**app),
            "list home": lambda: s3.list_objects_v2(Prefix="home/", **app),
            "list other": lambda: s3.list_objects_v2(**other),
            "list versions": lambda: s3.list_object_versions(**app),
            "list uploads": lambda: s3.list_multipart_uploads(**app),
            "get": lambda: s3.get_object(Key="a", **app),
            "get home": lambda: s3.get_object(Key="home/a", **app),
            "get tagged": lambda: s3.get_object(Key="open", **app),
            "get other": lambda: s3.get_object(Key="a", **other),
            "get old version": lambda: s3.get_object(Key="a", VersionId=self.old, **app),
            "head": lambda: s3.head_object(Key="a", **app),
            "get tags": lambda: s3.get_object_tagging(Key="a", **app),
            "put tags": lambda: s3.put_object_tagging(Key="doomed", Tagging=tags, **app),
            "put": lambda: s3.put_object(Key="b", Body=b"x", ACL="public-read", Tagging="a=b", **app),
            "put home": lambda: s3.put_object(Key="home/b", Body=b"x", **app),
            "copy": lambda: s3.copy_object(Key="home/b", CopySource="app/a", **app),
            "copy from other": lambda: s3.copy_object(Key="b", CopySource="other/a", **app),
            "put part": lambda: s3.upload_part(PartNumber=1, Body=b"x", **upload),
            "list parts": lambda: s3.list_parts(**upload),
            "abort": lambda: s3.abort_multipart_upload(**upload),
            "delete": lambda: s3.delete_object(Key="b", **app),
            "delete batch": delete_batch,
            "delete version": lambda: s3.delete_object(Key="doomed", VersionId=doomed, **app),
            "get versioning": lambda: s3.get_bucket_versioning(**app),
            "put bucket tags": lambda: s3.put_bucket_tagging(Tagging=tags, **app),
            "delete bucket policy": lambda: s3.delete_bucket_policy(**app),
        }
        return {name for name, request in requests.items() if is_allowed(request)}


def is_allowed(request):
    try:
        request()
    except ClientError as error:
        code = error.response["Error"]["Code"]
        assert code in ("AccessDenied", "403", "InvalidAccessKeyId", "BucketAlreadyOwnedByYou", "BucketNotEmpty"), error
        return code.startswith("Bucket")
    return True


def administer(store):
    """What init jobs do, and what they read of the answers."""
    store.admin("admin user info store job", fails=True)
    store.admin("admin user add store", given=f"job\n{SECRET}\n")
    for _ in range(2):
        store.admin("admin policy attach store readonly writeonly --user=job")
    store.admin("admin policy detach store writeonly --user job")
    store.admin("admin policy attach store none --user job", fails=True)
    store.admin("admin policy rm store usual", fails=True)
    assert store.admin("admin user info store job")[0]["policyName"] == "readonly"
    assert {"job", "usual"} < {user["accessKey"] for user in store.admin("admin user ls store")}
    assert set(POLICIES) <= {policy["policy"] for policy in store.admin("admin policy ls store")}
    assert "s3:GetObject" in store.mc("admin", "policy", "info", "store", "usual")
    assert "job" in store.mc("admin", "policy", "entities", "store", "--policy", "readonly")

    made = store.admin("admin accesskey create store job --expiry-duration 2h")[0]
    clients = [store.connect("job", SECRET), store.connect(made["accessKey"], made["secretKey"])]

    def check_reads(*expected):
        assert tuple(is_allowed(lambda s3=s3: s3.get_object(Bucket="app", Key="a")) for s3 in clients) == expected, store.url

    check_reads(True, True)
    assert [key["accessKey"] for key in store.admin("admin accesskey ls store job")[0]["svcaccs"]] == [made["accessKey"]]
    store.admin(f"admin user svcacct disable store {made['accessKey']}")
    assert store.admin(f"admin user svcacct info store {made['accessKey']}")[0]["accountStatus"] == "off"
    check_reads(True, False)
    store.admin("admin user disable store job")
    check_reads(False, False)
    store.admin("admin user enable store job")
    check_reads(True, False)
    store.admin("admin user rm store job")
    check_reads(False, False)
    store.admin(f"admin user svcacct info store {made['accessKey']}", fails=True)

    store.admin("quota set store/other --size 1GiB")
    assert store.admin("quota info store/other")[0]["quota"] == 1 << 30
    store.admin("quota clear store/other")
    assert "quota" not in store.admin("quota info store/other")[0]
    assert store.admin("admin info store")[0]["info"]["servers"][0]["state"] == "online"
    store.mc("admin", "info", "store")


def observe(store):
    store.prepare()
    clients = {name: store.add_user(name, statements) for name, statements in POLICIES.items()}
    clients["session"] = store.assume_role("usual")
    store.admin("admin user svcacct add store usual --access-key narrowed --policy /dev/stdin --secret-key", SECRET, given=document(POLICIES["home"]))
    clients["narrowed"] = store.connect("narrowed", SECRET)
    allowed = {name: store.select_allowed(client) for name, client in clients.items()}
    administer(store)
    return allowed


def main():
    stores = [Store(GOSSAMER, 9000), Store(MINIO, 9002)]
    try:
        ours, theirs = map(observe, stores)
    finally:
        for each in stores:
            each.process.kill()
    more = {name: ours[name] - theirs[name] for name in ours if ours[name] - theirs[name]}
    less = {name: theirs[name] - ours[name] for name in ours if theirs[name] - ours[name]}
    assert not more and less == STRICTER, f"beyond MinIO: {more}\nshort of MinIO: {less}"


if __name__ == "__main__":
    main()
