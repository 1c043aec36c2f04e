"""The static programs of a build directory, and the Debian packages from which their libraries come."""
import json
import pathlib

from build_libraries import built_package
from dpkg import BUILDER, BuildError, Package, installed, owners

TREE = pathlib.Path(__file__).resolve().parents[2]
# These are compiled from their headers, so the linker sees no file of theirs.
COMPILED_IN = ("libasio-dev", "libcli11-dev", "libflatbuffers-dev", "libkainjow-mustache-dev", "libtomlplusplus-dev", "nlohmann-json3-dev")


class StaticBuild:
    def __init__(self, directory: pathlib.Path) -> None:
        self.directory = directory.resolve()
        self._static = self.directory / "static"
        if not (self._static / "bin/conclaved").exists():
            raise BuildError(f"{self._static}/bin/conclaved is missing; build the target static_programs")
        settings = json.loads((self._static / "build.json").read_text())
        self.version: str = settings["version"]
        self.architecture: str = settings["architecture"]
        self.root = pathlib.Path(settings["root"]).resolve()
        self.programs = {name: self._static / "bin" / name for name in settings["programs"].split(";")}

    def libraries(self) -> set[pathlib.Path]:
        used = {pathlib.Path(line) for name in self.programs for line in (self._static / f"{name}.inputs").read_text().splitlines()}
        # The build directory has conclave's own libraries, but a cross build also keeps its root there.
        used = {file for file in used if not file.is_relative_to(self.directory) or (self.root != BUILDER and file.is_relative_to(self.root))}
        if not any(file.name == "libc.a" for file in used):
            raise BuildError("the linker did not say which libraries it used, so their licences are unknown; link with GNU ld")
        return used

    def packages(self) -> set[Package]:
        libraries = self.libraries()
        built = {file for file in libraries if (file.parents[1] / "record").exists()}
        of_root = {file for file in libraries - built if file.is_relative_to(self.root)}
        headers = installed(self.root, *COMPILED_IN)
        if missing := set(COMPILED_IN) - {package.name for package in headers}:
            raise BuildError(f"{self.root} lacks {', '.join(sorted(missing))}, so the licence is unknown; build with Debian's libraries")
        found = {*headers, *owners(self.root, of_root), *owners(BUILDER, libraries - built - of_root), *(built_package(file.parents[1]) for file in built)}
        # The builder may have been upgraded since the programs were linked.
        linked = {line.split()[0]: Package(*line.split(" ", 4)) for line in (self._static / "libraries/versions").read_text().splitlines()}
        return {linked.get(package.name, package) for package in found}
