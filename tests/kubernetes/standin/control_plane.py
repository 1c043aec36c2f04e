"""The real programs of a Kubernetes control plane."""
import json
import secrets

from harness import Group, Process, wait_for

from .api import Api, ApiError
from .commands import run

START_SECONDS = 300


class ControlPlane(Group[Process]):
    """An API server at `host` and `port` with one administrator, whose kubeconfig is `config`. The caller provides the store."""

    api: Api  # once the API server has started

    def __init__(self, host: str, port: int, directory: str | None = None) -> None:
        super().__init__(directory)
        self.host, self.port = host, port
        self.authority = self.directory / "certs/apiserver.crt"
        self.config = self.directory / "kubeconfig"
        token = secrets.token_hex(16)
        run("openssl", "genrsa", "-out", self.directory / "accounts.key", 2048)
        (self.directory / "tokens").write_text(f"{token},admin,1,system:masters\n")
        self.config.touch(mode=0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{host}:{port}", "certificate-authority": str(self.authority)}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))

    def start_api_server(self, endpoints: str, *flags: object) -> None:
        """`endpoints` are the store's, as HOST:PORT with commas between."""
        key = self.directory / "accounts.key"
        server = self.spawn("api", [
            "kube-apiserver", "--etcd-servers", ",".join(f"http://{one}" for one in endpoints.split(",")), "--bind-address", self.host,
            "--advertise-address", self.host, "--secure-port", self.port, "--cert-dir", self.authority.parent,
            "--token-auth-file", self.directory / "tokens", "--service-account-key-file", key, "--service-account-signing-key-file", key,
            "--service-account-issuer", "https://localhost", "--endpoint-reconciler-type", "none", *flags])
        wait_for("the API server is ready", lambda: server.check_runs() and self._is_ready(), START_SECONDS, ignore=(OSError, ApiError))

    def _is_ready(self) -> bool:
        if not hasattr(self, "api"):
            self.api = Api(self.config)  # fails until the server has written its certificate
        return self.api.request("GET", "/readyz") == b"ok"

    def close(self, failed: bool = False) -> None:
        if hasattr(self, "api"):
            self.api.close()
        super().close(failed)

    def start_controllers(self, *flags: object) -> None:
        self.spawn("controllers", ["kube-controller-manager", "--kubeconfig", self.config, "--leader-elect=false", "--secure-port", 0, *flags])

    def start_scheduler(self) -> None:
        self.spawn("scheduler", ["kube-scheduler", "--kubeconfig", self.config, "--leader-elect=false", "--secure-port", 0])

    def kubectl(self, *words: object, stdin: str = "") -> str:
        return run("kubectl", "--kubeconfig", self.config, "--cache-dir", self.directory / "cache", *words, stdin=stdin)
