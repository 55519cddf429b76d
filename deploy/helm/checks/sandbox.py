"""The first container of a pod as a process: its own network and host name, its user, no capabilities, and a read-only root.

The root has this machine's /usr instead of the image. Limits and seccomp are not applied.
"""

import base64
import os
import shlex
from pathlib import Path

from control_plane import ControlPlane, Object
from network import GATEWAY

# The variables of deploy/image/Dockerfile.
IMAGE_ENV = {"PATH": "/opt/bin:/usr/bin", "HOME": "/home", "GOSSAMER_HIDE_TOKEN": "1", "MC_CONFIG_DIR": "/tmp/.mc"}


class Sandbox:
    def __init__(self, api: ControlPlane, pod: Object, folder: Path, address: str) -> None:
        self.api = api
        self.pod = pod
        self.folder = folder
        self.address = address
        self.container = pod["spec"]["containers"][0]
        self.context = pod["spec"]["securityContext"] | self.container["securityContext"]
        self.root = folder / "root"
        self.env = IMAGE_ENV | {variable["name"]: self.read_variable(variable) for variable in self.container["env"]}
        self.mounts = {"/usr": Path("/usr"), "/dev": Path("/dev"), "/proc": Path("/proc")}
        self.mounts |= {mount["mountPath"]: self.create_volume(mount) for mount in self.container["volumeMounts"]}
        self.create_root()

    def get(self, kind: str, name: str) -> Object:
        return self.api.get(self.pod["metadata"]["namespace"], kind, name)

    def read_variable(self, variable: Object) -> str:
        match variable.get("valueFrom"):
            case {"secretKeyRef": {"name": name, "key": key}}:
                return base64.b64decode(self.get("secrets", name)["data"][key]).decode()
            case {"configMapKeyRef": {"name": name, "key": key}}:
                return str(self.get("configmaps", name)["data"][key])
            case {"fieldRef": {"fieldPath": "status.podIP"}}:
                return self.address
            case _:
                return str(variable["value"])

    def create_volume(self, mount: Object) -> Path:
        volume = next(volume for volume in self.pod["spec"]["volumes"] if volume["name"] == mount["name"])
        path = self.folder / "volumes" / str(volume["name"])
        if claim := volume.get("persistentVolumeClaim"):
            path = self.folder.parent / f"claim-{self.get('persistentvolumeclaims', claim['claimName'])['metadata']['uid']}"
            (path / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        path /= str(mount.get("subPath", ""))
        path.mkdir(parents=True, exist_ok=True)
        if secret := volume.get("secret"):
            data = self.get("secrets", secret["secretName"])["data"]
            for item in secret.get("items") or [{"key": key, "path": key} for key in data]:
                (path / item["path"]).write_bytes(base64.b64decode(data[item["key"]]))
        os.chown(path, 0, self.context["fsGroup"])
        path.chmod(0o2775)
        return path

    def create_root(self) -> None:
        for path in [*self.mounts, "/etc", "/home", "/opt/bin"]:
            (self.root / path[1:]).mkdir(parents=True, exist_ok=True)
        for name in ["bin", "lib", "lib64"]:
            (self.root / name).symlink_to(f"usr/{name}")
        (self.root / "opt/bin/mc").symlink_to("gossamer")
        (self.root / "opt/bin/gossamer").touch()
        self.mounts["/opt/bin/gossamer"] = Path(os.environ["GOSSAMER"])
        name, namespace = self.pod["metadata"]["name"], self.pod["metadata"]["namespace"]
        domain = f"{namespace}.svc.cluster.local"
        own_names = f"{name}.{self.pod['spec'].get('subdomain')}.{domain} {name}"
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {own_names}\n")
        resolver = f"nameserver {GATEWAY}\nsearch {domain} svc.cluster.local cluster.local\noptions ndots:5\n"
        (self.root / "etc/resolv.conf").write_text(resolver)

    def wrap(self, command: list[str]) -> list[str]:
        """The command line that runs `command` in the container."""
        root = str(self.root)
        steps = [["hostname", self.pod["metadata"]["name"]], ["mount", "--bind", root, root]]
        steps += [["mount", "--rbind", str(source), root + target] for target, source in self.mounts.items()]
        steps += [["mount", "-o", "remount,bind,ro", path] for path in [root, f"{root}/usr"]]
        user = [f"--reuid={self.context['runAsUser']}", f"--regid={self.context['runAsGroup']}", f"--groups={self.context['fsGroup']}"]
        env = [f"{name}={value}" for name, value in self.env.items()]
        steps += [["exec", "chroot", root, "setpriv", *user, "--no-new-privs", "--bounding-set=-all", "env", "-i", *env, *command]]
        script = " && ".join(map(shlex.join, steps))
        return ["nsenter", f"--net=/run/netns/{self.folder.name}", "unshare", "--mount", "--uts", "sh", "-c", script]
