"""The one image that the nodes have."""
import json
import os
import pathlib
import shutil

from .commands import run
from .environment import CannotStart
from .isolation import STATE


class Image:
    """An OCI archive, unpacked. It stands for every tag of every repository named conclave."""

    def __init__(self, archive: pathlib.Path) -> None:
        layout, bundle = STATE / "image/layout", STATE / "image/bundle"
        layout.mkdir(parents=True)
        run("tar", "-xf", archive, "-C", layout)

        def blob(descriptor: dict[str, str]) -> dict:
            return json.loads((layout / "blobs" / descriptor["digest"].replace(":", "/")).read_text())

        manifest = json.loads((layout / "index.json").read_text())["manifests"][0]
        run("umoci", "unpack", "--image", f"{layout}:{manifest['annotations']['org.opencontainers.image.ref.name']}", bundle)
        config = blob(blob(manifest)["config"])["config"]
        self.root = bundle / "rootfs"
        self._released = STATE / "image/released"
        if programs := os.environ.get("RELEASED_PROGRAMS"):
            shutil.copytree(programs, self._released / "usr/bin")
        self.entrypoint: list[str] = config.get("Entrypoint") or []
        self.arguments: list[str] = config.get("Cmd") or []
        self.variables: dict[str, str] = dict(variable.split("=", 1) for variable in config.get("Env") or [])
        self.directory: str = config.get("WorkingDir") or "/"
        self.user: str = config.get("User") or "0"

    def layers(self, reference: str) -> str:
        """For overlayfs. The tag "released" gets the programs of the directory RELEASED_PROGRAMS, if that variable is set."""
        return f"{self._released}:{self.root}" if reference.endswith(":released") and self._released.exists() else str(self.root)

    @staticmethod
    def check_name(reference: str) -> None:
        if reference.partition("@")[0].rpartition("/")[2].partition(":")[0] != "conclave":
            raise CannotStart(f"cannot pull {reference}: the stand-in has only the image conclave")
