"""The cluster's DNS server: address records of Services and their pods, which can be made to lag behind."""
import random
import socket
import struct
import threading
import time

from .api import Caches
from .network import NAME_SERVER

DOMAIN = "cluster.local"
ADDRESS_RECORD, NO_SUCH_NAME = 1, 3
Records = dict[str, list[str]]


def resolver_file(namespace: str) -> str:
    """The /etc/resolv.conf of a pod."""
    return f"search {namespace}.svc.{DOMAIN} svc.{DOMAIN} {DOMAIN}\nnameserver {NAME_SERVER}\noptions ndots:5\n"


def _records(caches: Caches) -> Records:
    records: Records = {}
    for service in caches.services.all():
        name = f"{service['metadata']['name']}.{service['metadata']['namespace']}.svc.{DOMAIN}"
        if service["spec"].get("clusterIP", "None") != "None":
            records[name] = [service["spec"]["clusterIP"]]
            continue
        for endpoint in (endpoint for one in caches.slices_of(service) for endpoint in one.get("endpoints") or []):
            if endpoint["conditions"].get("ready"):
                records.setdefault(name, []).extend(endpoint["addresses"])
                if "hostname" in endpoint:
                    records[f"{endpoint['hostname']}.{name}"] = endpoint["addresses"]
    return records


class NameServer:
    """Answers from the records of `delay` seconds ago: a new name is missing for so long, and a moved one has its old address."""

    def __init__(self) -> None:
        self._delay = 0.0
        self._versions: list[tuple[float, Records]] = [(0, {})]  # with the time from which each is served
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((NAME_SERVER, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def update(self, caches: Caches, delay: float) -> None:
        now, records = time.monotonic(), _records(caches)
        if records != self._versions[-1][1] or delay != self._delay:
            pending = [version for version in self._versions if now < version[0] <= now + delay]
            self._versions, self._delay = [(0, self._served(now)), *pending, (now + delay, records)], delay

    def _served(self, now: float) -> Records:
        return [records for since, records in self._versions if since <= now][-1]

    def _serve(self) -> None:
        while True:
            query, sender = self._socket.recvfrom(4096)
            self._socket.sendto(self._answer(query), sender)

    def _answer(self, query: bytes) -> bytes:
        labels, end = [], 12
        while length := query[end]:
            labels.append(query[end + 1:end + 1 + length].decode(errors="replace").lower())
            end += 1 + length
        kind, = struct.unpack_from("!H", query, end + 1)
        known = self._served(time.monotonic()).get(".".join(labels))
        addresses = random.sample(known, len(known)) if known and kind == ADDRESS_RECORD else []
        flags = 0x8580 | (0 if known else NO_SUCH_NAME)  # an authoritative response, with recursion
        answers = b"".join(struct.pack("!HHHIH", 0xC00C, ADDRESS_RECORD, 1, 0, 4) + socket.inet_aton(address) for address in addresses)
        return query[:2] + struct.pack("!HHHHH", flags, 1, len(addresses), 0, 0) + query[12:end + 5] + answers
