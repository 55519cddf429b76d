"""Runs smbclient against the shares of this host."""

import json
import subprocess

from mounts import gossamer

passwords: dict[str, str] = {}


def smbclient(person: str, share: str, commands: str) -> list[str]:
    return ["stdbuf", "-oL", "smbclient", f"//127.0.0.1/{share}", "-s", "/dev/null", "-U", f"{person}%{passwords[person]}", "-c", commands]


def smb(person: str, commands: str, share: str = "office") -> str:
    ran = subprocess.run(smbclient(person, share, commands), capture_output=True, text=True, timeout=60, check=False)
    return ran.stdout + ran.stderr


def succeeds(person: str, commands: str, share: str = "office") -> bool:
    return "NT_STATUS" not in smb(person, commands, share)


def connect(person: str, *options: str) -> None:
    passwords[person] = json.loads(gossamer("connect", "smb", person, "--json", *options))["password"]
