"""Stores objects with a key that may write and not read. The address and the key are in the environment."""

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

s3 = boto3.client("s3", region_name="us-east-1", config=Config(s3={"addressing_style": "path"}))


def error_of(call, **arguments):
    try:
        call(Bucket="photos", Key="once", **arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]


assert error_of(s3.put_object, Body=b"first", IfNoneMatch="*") is None
assert error_of(s3.put_object, Body=b"second", IfNoneMatch="*") == "PreconditionFailed"
# The key learns nothing about the content, not even by guessing its ETag.
assert error_of(s3.put_object, Body=b"third", IfMatch='"0f"') == "AccessDenied"
assert error_of(s3.get_object) == "AccessDenied"
