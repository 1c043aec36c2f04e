"""Looks at each machine directly, with plain HTTP requests that use none of the clients under test and that no cut link hinders."""
import http.client
import itertools
import json
import threading
import time
from typing import Any, NamedTuple

from deployment import Deployment
from harness import decode, encode
from journal import FORGOT, REPLACING, Journal, Period
from machines import Machine

PROBES = "probe/"
FRESH_SECONDS = 4


class Row(NamedTuple):
    value: str  # without the spaces that make it large
    created: int
    modified: int


class Probe(NamedTuple):
    """An acknowledged write at one machine, which also read the others' probes."""

    number: int
    at: float
    missed: set[Machine]  # those whose probe was acknowledged before this one began, and was not there


def prefix_range(prefix: str) -> dict[str, str]:
    return {"key": encode(prefix), "range_end": encode(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class Connection:
    """Logs in as the application. Each failure is an OSError. For one thread."""

    def __init__(self, cluster: Deployment, machine: Machine, timeout: float) -> None:
        self._login, self._headers = cluster.login, dict[str, str]()
        address, tls = f"{machine.address}:{cluster.etcd_port}", cluster.tls()
        self._http = http.client.HTTPSConnection(address, timeout=timeout, context=tls) if tls else http.client.HTTPConnection(address, timeout=timeout)

    def call(self, path: str, **request: object) -> Any:
        if "password" in self._login and not self._headers:
            self._headers["Authorization"] = self._post("auth/authenticate", {"name": self._login["user"], "password": self._login["password"]})["token"]
        return self._post(path, request)

    def read(self, prefix: str) -> dict[str, Row]:
        rows = self.call("kv/range", **prefix_range(prefix)).get("kvs", [])
        return {decode(row["key"]): Row(decode(row.get("value", "")).rstrip(), int(row["create_revision"]), int(row["mod_revision"])) for row in rows}

    def _post(self, path: str, request: object) -> Any:
        try:
            self._http.request("POST", f"/v3/{path}", json.dumps(request), self._headers)
            response = self._http.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            self._http.close()
            raise OSError(repr(error)) from error
        if response.status == 401:
            self._headers.clear()
        if response.status != 200:
            raise OSError(f"status {response.status}: {body!r:.300}")
        return json.loads(body)


class Observer:
    """Finds two sides that both serve: each acknowledges writes that the other does not have."""

    def __init__(self, cluster: Deployment, journal: Journal, stopping: threading.Event) -> None:
        self._cluster, self._journal, self._stopping = cluster, journal, stopping
        self._latest: dict[Machine, Probe] = {}
        self.served: dict[Machine, list[float]] = {}  # when each machine acknowledged a probe

    def observe(self, machine: Machine) -> None:
        self.served[machine] = []
        threading.Thread(target=self._probe, args=(machine, Connection(self._cluster, machine, 2)), daemon=True).start()

    def split(self) -> list[tuple[Machine, Machine]]:
        fresh = self._fresh()
        return [(one, other) for one, other in itertools.combinations(fresh, 2)
                if one in fresh[other].missed and other in fresh[one].missed and one.host.reaches(other.host)]

    def _fresh(self) -> dict[Machine, Probe]:
        return {machine: probe for machine, probe in self._latest.copy().items() if probe.at > time.monotonic() - FRESH_SECONDS}

    def _probe(self, machine: Machine, connection: Connection) -> None:
        for number in itertools.count(1):
            if self._stopping.wait(1):
                return
            if not machine.should_run:
                continue
            before, put = self._fresh(), {"key": encode(PROBES + machine.name), "value": encode(str(number))}
            try:
                response = connection.call("kv/txn", success=[{"request_range": prefix_range(PROBES)}, {"request_put": put}])
            except OSError:
                continue  # a machine need not serve
            seen = {decode(row["key"]): int(decode(row["value"])) for row in response["responses"][0]["response_range"].get("kvs", [])}
            missed = {other for other, probe in before.items() if seen.get(PROBES + other.name, 0) < probe.number}
            last, now = self._latest.get(machine), time.monotonic()
            if last and seen.get(PROBES + machine.name, 0) < last.number and REPLACING not in self._journal.facts("", last.at, now):
                self._journal.periods.append(Period(FORGOT, "", last.at))
            self._latest[machine] = Probe(number, now, missed)
            self.served[machine].append(now)
