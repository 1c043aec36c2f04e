"""A small client of the Kubernetes API, and caches that follow it."""
import contextlib
import datetime
import http.client
import json
import pathlib
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

from harness import TIMEOUT

Object = dict[str, Any]
ZONE_LABEL = "topology.kubernetes.io/zone"


class ApiError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status}: {text}")
        self.status = status


def timestamp(timespec: str = "seconds") -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec=timespec).replace("+00:00", "Z")


def annotation(item: Object | None, name: str) -> str:
    return item["metadata"].get("annotations", {}).get(name, "") if item else ""


def is_ready(item: Object) -> bool:
    """Whether a pod or a node has the condition Ready."""
    return any(one["type"] == "Ready" and one["status"] == "True" for one in item.get("status", {}).get("conditions", []))


class Api:
    """Uses the only cluster and user of a kubeconfig in JSON. Any thread may call it."""

    def __init__(self, kubeconfig: pathlib.Path) -> None:
        config = json.loads(kubeconfig.read_text())
        cluster = config["clusters"][0]["cluster"]
        self._address = urllib.parse.urlsplit(cluster["server"]).netloc
        self._tls = ssl.create_default_context(cafile=cluster["certificate-authority"])
        self._headers = {"Authorization": f"Bearer {config['users'][0]['user']['token']}"}
        self._idle: list[tuple[http.client.HTTPSConnection, float]] = []  # with the time of their last use

    def _connect(self, timeout: float | None) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self._address, context=self._tls, timeout=timeout)

    def close(self) -> None:
        while self._idle:
            self._idle.pop()[0].close()

    def request(self, method: str, path: str, body: Object | None = None) -> bytes:
        """Raises ApiError unless the status is 2xx. A PATCH is a strategic merge."""
        try:
            connection, used = self._idle.pop()
            if time.monotonic() - used > 30:  # the server closes it after 90 s
                connection.close()
        except IndexError:
            connection = self._connect(TIMEOUT)
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        payload = json.dumps(body).encode() if body is not None else None
        with contextlib.ExitStack() as on_error:
            on_error.callback(connection.close)
            connection.request(method, path, payload, {**self._headers, "Content-Type": kind})
            response = connection.getresponse()
            text = response.read()
            on_error.pop_all()
        self._idle.append((connection, time.monotonic()))
        if response.status >= 300:
            raise ApiError(response.status, f"{method} {path}: {text.decode()}")
        return text

    def get(self, path: str) -> Object:
        return json.loads(self.request("GET", path))

    def create(self, path: str, body: Object) -> Object:
        return json.loads(self.request("POST", path, body))

    def attempt(self, method: str, path: str, body: Object | None = None) -> None:
        """A request that is based on a cache: it is no error if the object has gone, changed or appeared meanwhile."""
        try:
            self.request(method, path, body)
        except ApiError as error:
            if error.status not in (404, 409) and "metadata.uid" not in str(error):
                raise

    def watch(self, path: str, version: str, on_event: Callable[[str, Object], None]) -> None:
        """Returns when the server ends the watch."""
        with contextlib.closing(self._connect(None)) as connection:
            connection.request("GET", f"{path}?watch=1&resourceVersion={version}", headers=self._headers)
            for line in connection.getresponse():
                event = json.loads(line)
                if event.get("type", "ERROR") == "ERROR":
                    return
                on_event(event["type"], event["object"])


class Cache:
    """All objects below `path`, kept up to date by a thread that sets `changed`. Any thread may read it."""

    def __init__(self, api: Api, path: str, changed: threading.Event) -> None:
        self._api, self._path, self._changed = api, path, changed
        self._items: dict[tuple[str, str], Object] = {}
        threading.Thread(target=self._follow, args=(self._list(),), daemon=True).start()

    def all(self) -> list[Object]:
        return list(self._items.values())

    def find(self, name: str, namespace: str = "") -> Object | None:
        return self._items.get((namespace, name))

    @staticmethod
    def _key(item: Object) -> tuple[str, str]:
        return item["metadata"].get("namespace", ""), item["metadata"]["name"]

    def _list(self) -> str:
        listed = self._api.get(self._path)
        self._items = {self._key(item): item for item in listed["items"]}
        self._changed.set()
        return listed["metadata"]["resourceVersion"]

    def _follow(self, version: str) -> None:
        while True:
            self._api.watch(self._path, version, self._apply)
            time.sleep(0.1)
            version = self._list()

    def _apply(self, kind: str, item: Object) -> None:
        if kind == "DELETED":
            self._items.pop(self._key(item), None)
        else:
            self._items[self._key(item)] = item
        self._changed.set()


class Caches:
    """The objects that nodes need."""

    def __init__(self, api: Api) -> None:
        self.changed = threading.Event()

        def core(kind: str) -> Cache:
            return Cache(api, f"/api/v1/{kind}", self.changed)

        self.namespaces, self.nodes, self.pods, self.services = core("namespaces"), core("nodes"), core("pods"), core("services")
        self.secrets, self.config_maps = core("secrets"), core("configmaps")
        self.claims, self.volumes = core("persistentvolumeclaims"), core("persistentvolumes")
        self.slices = Cache(api, "/apis/discovery.k8s.io/v1/endpointslices", self.changed)

    def slices_of(self, service: Object) -> list[Object]:
        wanted = service["metadata"]["namespace"], service["metadata"]["name"]
        return [one for one in self.slices.all()
                if (one["metadata"]["namespace"], one["metadata"].get("labels", {}).get("kubernetes.io/service-name")) == wanted]
