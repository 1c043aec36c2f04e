"""The volumes of a pod as directories, with the owners and modes that a kubelet gives them."""
import os
import pathlib
import shutil
import tempfile

from .api import Api, ApiError, Caches, Object
from .claims import volume_directory
from .environment import CannotStart, content, downward_value

Files = dict[str, tuple[bytes, int]]  # the content and the mode of each path
FILE_VOLUMES = ("secret", "configMap", "downwardAPI", "projected")


class Mounts:
    def __init__(self, api: Api, caches: Caches, pod: Object, directory: pathlib.Path) -> None:
        self._api, self._caches, self._pod, self._directory = api, caches, pod, directory
        self._namespace = pod["metadata"]["namespace"]
        self._group: int | None = pod["spec"].get("securityContext", {}).get("fsGroup")
        self._written: dict[str, Files] = {}
        self._token = b""
        self.paths: dict[str, pathlib.Path] = {}  # by the name of the volume

    def is_read_only(self, name: str) -> bool:
        return name in self._written

    def update(self) -> None:
        """Prepares the volumes that are new, and rewrites those whose source has changed. Raises CannotStart if one is missing."""
        for volume in self._pod["spec"].get("volumes", []):
            name = volume["name"]
            kind, = volume.keys() - {"name"}
            if kind in FILE_VOLUMES:
                files = self._files(kind, volume[kind], volume[kind].get("defaultMode", 0o644))
                if files != self._written.get(name):
                    self._swap(self._directory / name, files)
                self.paths[name], self._written[name] = self._directory / name, files
            elif name not in self.paths:
                self.paths[name] = self._writable(name, kind, volume[kind])

    def _writable(self, name: str, kind: str, source: Object) -> pathlib.Path:
        if kind == "emptyDir":
            path = self._directory / name
            path.mkdir(parents=True)
            path.chmod(0o777)
        elif kind == "persistentVolumeClaim":
            claim = self._caches.claims.find(source["claimName"], self._namespace)
            if not claim or not claim["spec"].get("volumeName") or not (path := volume_directory(claim["spec"]["volumeName"])).is_mount():
                raise CannotStart(f"the claim {source['claimName']} is not bound")
        else:
            raise CannotStart(f"the stand-in has no volumes of the kind {kind}")
        policy = self._pod["spec"].get("securityContext", {}).get("fsGroupChangePolicy")
        if self._group is not None and (policy != "OnRootMismatch" or path.stat().st_gid != self._group):
            for entry in (path, *path.rglob("*")):
                os.chown(entry, -1, self._group)
                entry.chmod(entry.stat().st_mode | (0o2770 if entry.is_dir() else 0o660))
        return path

    def _files(self, kind: str, source: Object, mode: int) -> Files:
        if kind == "projected":
            return {path: file for part in source["sources"] for kind, inner in part.items() for path, file in self._files(kind, inner, mode).items()}
        if kind == "serviceAccountToken":
            return {source["path"]: (self._account_token(), mode)}
        if kind == "downwardAPI":
            container = self._pod["spec"]["containers"][0]
            return {item["path"]: (downward_value(self._pod, container, item).encode(), item.get("mode", mode)) for item in source["items"]}
        values = content(self._caches, kind, self._namespace, source)
        items = source.get("items") or [{"key": key, "path": key} for key in values]
        if (missing := [item["key"] for item in items if item["key"] not in values]) and not source.get("optional"):
            raise CannotStart(f"the {kind} {source.get('name') or source['secretName']} has no key {missing[0]}")
        return {item["path"]: (values[item["key"]], item.get("mode", mode)) for item in items if item["key"] in values}

    def _account_token(self) -> bytes:
        if not self._token:
            path = f"/api/v1/namespaces/{self._namespace}/serviceaccounts/{self._pod['spec']['serviceAccountName']}/token"
            try:
                self._token = self._api.create(path, {"spec": {"expirationSeconds": 86400}})["status"]["token"].encode()
            except ApiError as error:
                raise CannotStart(f"no token for the service account: {error}") from error
        return self._token

    def _swap(self, volume: pathlib.Path, files: Files) -> None:
        """Each name is a link through the link ..data to a directory, so that one rename changes all files."""
        volume.mkdir(parents=True, exist_ok=True)
        new, current = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=volume)), volume / "..data"
        new.chmod(0o755)
        for path, (data, mode) in files.items():
            (new / path).parent.mkdir(parents=True, exist_ok=True)
            (new / path).write_bytes(data)
            (new / path).chmod(mode if self._group is None else mode | 0o440)
            os.chown(new / path, 0, self._group or 0)
        old = current.resolve() if current.exists() else None
        (volume / "..data_tmp").symlink_to(new.name)
        (volume / "..data_tmp").rename(current)
        wanted, linked = set(os.listdir(new)), {name for name in os.listdir(volume) if not name.startswith("..")}
        for name in wanted - linked:
            (volume / name).symlink_to(f"..data/{name}")
        for name in linked - wanted:
            (volume / name).unlink()
        if old:
            shutil.rmtree(old)
