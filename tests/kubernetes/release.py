"""A release of the chart in the stand-in cluster, handled with the commands of docs/kubernetes.md."""
import base64
import json
import os
import pathlib
import socket
import ssl
import subprocess
import tempfile
from collections.abc import Mapping

from harness import TIMEOUT
from history import PREFIX, Login
from standin.api import Object, is_ready
from standin.cluster import TREE, StandIn
from standin.commands import run
from standin.nodes import NODES

CHART = TREE / "deploy/helm/conclave"
NAME = "conclave"
PODS = "app.kubernetes.io/name=conclave"
CLIENT_PORT, PEER_PORT = 7400, 7401
HELM_SECONDS = 600
BY_CERTIFICATE = {"user": None, "password_file": None}  # for `attempt`: a user that is not root, and no password to check
Values = Mapping[str, object]


def _flags(values: Values) -> list[str]:
    return [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]


class Release:
    def __init__(self, cluster: StandIn, programs: pathlib.Path) -> None:
        self._cluster, self._programs = cluster, programs
        self._files = pathlib.Path(tempfile.mkdtemp(dir=cluster.directory)) / "current"
        self.login = Login(programs.parent / "lib/libconclave.so", f"{NAME}.default.svc.cluster.local:{CLIENT_PORT}", self._files, "writer", "of-the-writer")

    def helm(self, *words: object) -> str:
        return run("helm", *words, "--timeout", f"{HELM_SECONDS}s", timeout=2 * HELM_SECONDS)

    def install(self, values: Values) -> None:
        self.helm("install", NAME, CHART, "--wait", *_flags(values))
        self.fetch_credentials()

    def upgrade(self, values: Values, *flags: str) -> None:
        self.helm("upgrade", NAME, CHART, "--reuse-values", *_flags(values), *flags)

    def uninstall(self) -> None:
        """Also deletes the volumes and Secrets, which Helm keeps."""
        self.helm("uninstall", NAME, "--ignore-not-found")
        self._cluster.kubectl("delete", "jobs,pods,pvc,secrets,configmaps", "--selector", f"app.kubernetes.io/instance={NAME}", "--grace-period=0", "--force")

    def secret(self, name: str) -> dict[str, bytes]:
        return {key: base64.b64decode(text) for key, text in self._cluster.items("secrets")[f"{NAME}-{name}"]["data"].items()}

    def set_secret(self, name: str, files: Mapping[str, str]) -> None:
        """Creates or replaces a Secret that `uninstall` deletes."""
        self._cluster.kubectl("apply", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"{NAME}-{name}", "labels": {"app.kubernetes.io/instance": NAME}}, "stringData": files}))

    def fetch_credentials(self) -> None:
        """Copies the client certificate and root's password from their Secrets, for the clients of the test."""
        new = pathlib.Path(tempfile.mkdtemp(dir=self._files.parent))
        for name, data in {**self.secret("client-tls"), **self.secret("root")}.items():
            (new / name).write_bytes(data)
        with self.login.files_lock:
            (self._files.parent / "link").symlink_to(new)
            (self._files.parent / "link").rename(self._files)

    def add_users(self) -> None:
        (self._files / "writer").write_text(self.login.password)
        self.ctl("role", "add", "history")
        self.ctl("role", "grant", "history", "readwrite", "--prefix", PREFIX)
        self.ctl("user", "add", self.login.user, "--password-file", self._files / "writer")
        self.ctl("user", "add", f"{NAME}-client", "--no-password")  # the name in the certificate
        for user in (self.login.user, f"{NAME}-client"):
            self.ctl("user", "grant", user, "history")

    def attempt(self, *words: object, **settings: object) -> subprocess.CompletedProcess[str]:
        """Runs conclavectl beside the pods, as root and through the Service. `settings` replace CONCLAVECTL_* variables; None removes one."""
        settings = {"endpoints": self.login.endpoints, "cacert": self._files / "ca.crt", "cert": self._files / "tls.crt", "key": self._files / "tls.key",
                    "user": "root", "password_file": self._files / "password", **settings}
        variables = {f"CONCLAVECTL_{name.upper()}": str(value) for name, value in settings.items() if value is not None}
        return subprocess.run([self._programs / "conclavectl", *map(str, words)], env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def ctl(self, *words: object) -> str:
        ran = self.attempt(*words)
        assert ran.returncode == 0, f"conclavectl {words}: {ran.stdout}{ran.stderr}"
        return ran.stdout

    def execute(self, pod: str, *words: str) -> subprocess.CompletedProcess[str]:
        """Runs conclavectl in a pod."""
        return subprocess.run(["kubectl", "exec", pod, "--", "conclavectl", *words], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def pods(self) -> dict[str, Object]:
        return {name: pod for name, pod in self._cluster.items("pods").items() if pod["metadata"]["labels"].get("app.kubernetes.io/name") == NAME}

    def ready_pods(self) -> set[str]:
        return {name for name, pod in self.pods().items() if is_ready(pod) and "deletionTimestamp" not in pod["metadata"]}

    def zone_of(self, pod: str) -> str:
        return NODES[self.pods()[pod]["spec"]["nodeName"]]

    def endpoint(self, pod: str) -> dict[str, str]:
        """The settings with which `attempt` asks one pod, whatever DNS says."""
        return {"endpoints": f"{self.pods()[pod]['status']['podIP']}:{CLIENT_PORT}", "server_name": f"{pod}.{NAME}-peers.default.svc.cluster.local"}

    def status(self, pod: str) -> Object:
        """Empty if the member does not answer."""
        ran = self.attempt("status", "-w", "json", **self.endpoint(pod), **BY_CERTIFICATE)
        return json.loads(ran.stdout)[0] if ran.returncode == 0 else {}

    def members(self) -> dict[str, Object]:
        """By name. Empty if the cluster does not answer."""
        ran = self.attempt("member", "list", "-w", "json", **BY_CERTIFICATE)
        return {member["name"]: member for member in json.loads(ran.stdout)["members"]} if ran.returncode == 0 else {}

    def voters(self) -> set[str]:
        return {name for name, member in self.members().items() if not member["isLearner"]}

    def leader(self) -> str:
        return self._cluster.wait("a member leads", lambda: next((pod for pod in self.ready_pods() if self.status(pod).get("role") == "leader"), None))

    def certificate(self, pod: str, port: int) -> bytes | None:
        """The certificate that a pod presents, as DER."""
        tls = ssl.create_default_context(cafile=self._files / "ca.crt")
        tls.load_cert_chain(self._files / "tls.crt", self._files / "tls.key")
        with socket.create_connection((self.pods()[pod]["status"]["podIP"], port), TIMEOUT) as plain:
            with tls.wrap_socket(plain, server_hostname=self.endpoint(pod)["server_name"]) as connection:
                return connection.getpeercert(binary_form=True)

    def destroy(self, *pods: str) -> None:
        """Kills the pods and deletes their volumes."""
        self._cluster.kubectl("delete", "pvc", *(f"data-{pod}" for pod in pods), "--wait=false")
        self._cluster.kubectl("delete", "pod", *pods, "--grace-period=0", "--force")
