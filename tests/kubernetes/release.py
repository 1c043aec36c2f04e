"""A release of the chart in the stand-in cluster, handled with the commands of docs/operate/kubernetes.md."""
import base64
import json
import os
import pathlib
import shutil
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
LAST_RELEASE = "ba5b8c9b"  # 0.6.0
BY_CERTIFICATE = {"user": None, "password_file": None}  # for `attempt`: a user that is not root, and no password to check
Values = Mapping[str, object]


def released_chart(directory: pathlib.Path) -> pathlib.Path:
    """The chart of the last release, from git."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=directory))
    run("git", "-C", TREE, "archive", "--output", folder / "deploy.tar", LAST_RELEASE, "deploy")
    run("tar", "-xf", folder / "deploy.tar", "-C", folder)
    return folder / "deploy/helm/conclave"


def umbrella_chart(directory: pathlib.Path) -> pathlib.Path:
    """A chart with two clusters, under the aliases one and two."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=directory))
    shutil.copytree(CHART, folder / "charts/conclave")
    dependencies = [{"name": "conclave", "version": "*", "alias": alias} for alias in ("one", "two")]
    (folder / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": dependencies}))
    return folder


class Release:
    """`name` is the cluster's. With an `alias` it is a subchart, and values that begin with a dot are those of the parent."""

    def __init__(self, cluster: StandIn, programs: pathlib.Path, name: str = NAME, chart: pathlib.Path = CHART, alias: str = "") -> None:
        self.name, self.chart, self._alias = name, chart, alias
        self._cluster, self._programs = cluster, programs
        self._files = pathlib.Path(tempfile.mkdtemp(dir=cluster.directory)) / "current"
        self.login = Login(f"{self.name}.default.svc.cluster.local:{CLIENT_PORT}", self._files, "writer", "of-the-writer")

    def _flags(self, values: Values) -> list[str]:
        return [f"--set-json={(key if key[0] == '.' else f'{self._alias}.{key}').lstrip('.')}={json.dumps(value)}" for key, value in values.items()]

    def helm(self, *words: object) -> str:
        return run("helm", words[0], "--timeout", f"{HELM_SECONDS}s", *words[1:], timeout=2 * HELM_SECONDS)

    def install(self, values: Values, *flags: str) -> None:
        self.helm("install", NAME, self.chart, "--wait", *self._flags(values), *flags)
        self.fetch_credentials()

    def upgrade(self, values: Values, *flags: str) -> None:
        self.helm("upgrade", NAME, self.chart, "--reuse-values", *self._flags(values), *flags)

    def uninstall(self) -> None:
        """Also deletes the volumes and Secrets, which Helm keeps."""
        self.helm("uninstall", NAME, "--ignore-not-found")
        self._cluster.kubectl("delete", "jobs,pods,pvc,secrets,configmaps", "--selector", f"app.kubernetes.io/instance={NAME}", "--grace-period=0", "--force")

    def secret(self, name: str) -> dict[str, bytes]:
        return {key: base64.b64decode(text) for key, text in self._cluster.items("secrets").get(f"{self.name}-{name}", {}).get("data", {}).items()}

    def set_secret(self, name: str, files: Mapping[str, str]) -> None:
        """Creates or replaces a Secret that `uninstall` deletes."""
        self._cluster.kubectl("apply", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"{self.name}-{name}", "labels": {"app.kubernetes.io/instance": NAME}}, "stringData": files}))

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
        self.ctl("user", "add", f"{self.name}-client", "--no-password")  # the name in the certificate
        for user in (self.login.user, f"{self.name}-client"):
            self.ctl("user", "grant", user, "history")

    def attempt(self, *words: object, **settings: object) -> subprocess.CompletedProcess[str]:
        """Runs conclavectl beside the pods, as root and through the Service. `settings` replace CONCLAVECTL_* variables; None removes one."""
        settings = {"endpoints": self.login.endpoints, "cacert": self._files / "ca.crt", "cert": self._files / "tls.crt", "key": self._files / "tls.key",
                    "user": "root", "password_file": self._files / "password", **settings}
        for file, names in (("ca.crt", ("cacert", "cert", "key", "server_name")), ("password", ("user", "password_file"))):
            if not (self._files / file).exists():
                settings.update(dict.fromkeys(names))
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
        return {name: pod for name, pod in self._cluster.items("pods").items() if pod["spec"].get("subdomain") == f"{self.name}-peers"}

    def ready_pods(self) -> set[str]:
        return {name for name, pod in self.pods().items() if is_ready(pod) and "deletionTimestamp" not in pod["metadata"]}

    def zone_of(self, pod: str) -> str:
        return NODES[self.pods()[pod]["spec"]["nodeName"]]

    def endpoint(self, pod: str) -> dict[str, str]:
        """The settings with which `attempt` asks one pod, whatever DNS says."""
        return {"endpoints": f"{self.pods()[pod]['status']['podIP']}:{CLIENT_PORT}", "server_name": f"{pod}.{self.name}-peers.default.svc.cluster.local"}

    def status(self, pod: str) -> Object:
        """Empty if the member does not answer."""
        ran = self.attempt("status", "-w", "json", **self.endpoint(pod), **BY_CERTIFICATE)
        return json.loads(ran.stdout)[0] if ran.returncode == 0 else {}

    def members(self) -> dict[str, Object]:
        """By name. Empty if the cluster does not answer."""
        ran = self.attempt("member", "list", "-w", "json")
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

    def fingerprint(self) -> object:
        """What a refused change must leave as it is."""
        sets = self._cluster.api.get("/apis/apps/v1/namespaces/default/statefulsets")["items"]
        return [one["spec"] for one in sets], {pod["metadata"]["uid"] for pod in self.pods().values()}, self.ctl("cluster", "show")

    def destroy(self, *pods: str) -> None:
        """Kills the pods and deletes their volumes."""
        self._cluster.kubectl("delete", "pvc", *(f"data-{pod}" for pod in pods), "--wait=false")
        self._cluster.kubectl("delete", "pod", *pods, "--grace-period=0", "--force")
