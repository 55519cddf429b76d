"""The network of the pods: routed, so without broadcasts, with stand-ins for the cluster's DNS and for kube-proxy. Both lag behind."""

import contextlib
import random
import socket
import struct
import threading
import time
from collections.abc import Callable

from control_plane import ControlPlane, Object, run

GATEWAY = "10.244.0.1"
LAG_SECONDS = 2


def spawn(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def create_gateway() -> None:
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", f"{GATEWAY}/32", "dev", "lo")
    with open("/proc/sys/net/ipv4/ip_forward", "w") as setting:
        setting.write("1")


def connect_pod(name: str, address: str) -> None:
    """Creates the network namespace `name`, with a link to the gateway."""
    run("ip", "netns", "add", name)
    outside = [f"link add {name} up type veth peer name eth0 netns {name}", f"route add {address} dev {name} src {GATEWAY}"]
    inside = ["link set lo up", "link set eth0 up", f"address add {address}/32 dev eth0"]
    inside += [f"route add {GATEWAY} dev eth0", f"route add default via {GATEWAY}"]
    run("ip", "-batch", "-", stdin="\n".join(outside))
    run("ip", "-netns", name, "-batch", "-", stdin="\n".join(inside))


def disconnect_pod(name: str, address: str) -> None:
    """Packets to a former address vanish without an error, which is the worst case."""
    run("ip", "link", "delete", name)
    run("ip", "netns", "delete", name)
    run("ip", "route", "add", "blackhole", address)


def is_ready(pod: Object) -> bool:
    conditions = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def copy_stream(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Services:
    """Answers for the names and addresses of all Services."""

    def __init__(self, api: ControlPlane) -> None:
        self.api = api
        self.names: dict[str, str] = {}
        self.endpoints: dict[tuple[str, int], list[tuple[str, int]]] = {}
        spawn(self.follow)
        spawn(self.answer_dns)

    def follow(self) -> None:
        while True:
            services = self.api.call("GET", "/api/v1/services")["items"]
            pods = self.api.call("GET", "/api/v1/pods")["items"]
            time.sleep(LAG_SECONDS / 2)
            names: dict[str, str] = {}
            for service in services:
                if "selector" in service["spec"]:
                    names |= self.publish(service, pods)
            self.names = names

    def publish(self, service: Object, pods: list[Object]) -> dict[str, str]:
        """Updates the endpoints of a Service, and returns its DNS records."""
        spec, namespace = service["spec"], service["metadata"]["namespace"]
        domain = f"{service['metadata']['name']}.{namespace}.svc.cluster.local"
        pods = [pod for pod in pods if pod["metadata"]["namespace"] == namespace and "podIP" in pod["status"]]
        pods = [pod for pod in pods if spec["selector"].items() <= pod["metadata"]["labels"].items()]
        pods = [pod for pod in pods if spec.get("publishNotReadyAddresses") or is_ready(pod)]
        if spec["clusterIP"] == "None":
            return {f"{pod['spec']['hostname']}.{domain}": pod["status"]["podIP"] for pod in pods}
        for port in spec["ports"]:
            address = (spec["clusterIP"], port["port"])
            is_new = address not in self.endpoints
            self.endpoints[address] = [(pod["status"]["podIP"], find_port(pod, port["targetPort"])) for pod in pods]
            if is_new:
                run("ip", "address", "replace", f"{spec['clusterIP']}/32", "dev", "lo")
                spawn(self.accept, socket.create_server(address))
        return {domain: spec["clusterIP"]}

    def accept(self, listener: socket.socket) -> None:
        while True:
            spawn(self.forward, listener.accept()[0])

    def forward(self, client: socket.socket) -> None:
        """As with kube-proxy, a connection stays with its pod, and no other pod is tried."""
        with client, contextlib.suppress(OSError, IndexError):
            endpoint = random.choice(self.endpoints[client.getsockname()])
            with socket.create_connection(endpoint, source_address=(GATEWAY, 0)) as server:
                spawn(copy_stream, client, server)
                copy_stream(server, client)

    def answer_dns(self) -> None:
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        while True:
            query, client = server.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1 : at + 1 + query[at]].decode())
                at += 1 + query[at]
            address = self.names.get(".".join(labels))
            record = b""
            if address and query[at + 1 : at + 3] == b"\0\1":
                record = struct.pack("!HHHIH", 0xC00C, 1, 1, LAG_SECONDS, 4) + socket.inet_aton(address)
            header = struct.pack("!5H", 0x8580 if address else 0x8583, 1, bool(record), 0, 0)
            with contextlib.suppress(OSError):
                server.sendto(query[:2] + header + query[12 : at + 5] + record, client)


def find_port(pod: Object, name: str) -> int:
    return next(int(port["containerPort"]) for port in pod["spec"]["containers"][0]["ports"] if port["name"] == name)
