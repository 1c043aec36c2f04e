"""Startup, readiness and liveness probes."""
import contextlib
import http.client
import socket
import time

from .api import Object
from .environment import CannotStart


class Probe:
    """`result` is None until a threshold is reached, then the latest verdict. A probe that the container does not have passes."""

    def __init__(self, container: Object, kind: str, address: str) -> None:
        self._spec: Object = container.get(kind, {})
        self._action: Object = self._spec.get("httpGet") or self._spec.get("tcpSocket") or {}
        if self._spec and (not self._action or self._action.get("scheme") == "HTTPS"):
            raise CannotStart(f"{kind}: the stand-in has only probes over plain HTTP and TCP")
        ports = {port.get("name"): port["containerPort"] for port in container.get("ports", [])}
        self._target = address, ports.get(self._action.get("port", 0), self._action.get("port"))
        self._due = time.monotonic() + self._spec.get("initialDelaySeconds", 0)
        self._last, self._repeats = False, 0
        self.result: bool | None = None if self._spec else True

    def poll(self) -> bool | None:
        """Probes if that is due, which may take the probe's timeout."""
        if self._spec and time.monotonic() >= self._due:
            self._due = time.monotonic() + self._spec["periodSeconds"]
            passed = self._passes()
            self._last, self._repeats = passed, self._repeats + 1 if passed == self._last else 1
            if self._repeats >= self._spec["successThreshold" if passed else "failureThreshold"]:
                self.result = passed
        return self.result

    def _passes(self) -> bool:
        timeout = self._spec["timeoutSeconds"]
        try:
            if "tcpSocket" in self._spec:
                socket.create_connection(self._target, timeout).close()
                return True
            with contextlib.closing(http.client.HTTPConnection(*self._target, timeout=timeout)) as connection:
                connection.request("GET", self._action.get("path", "/"))
                return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
