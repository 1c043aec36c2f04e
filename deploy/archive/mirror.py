"""Downloads packages from the builder's mirrors, with an apt state of its own."""
import pathlib
import platform
import re

from dpkg import BuildError, run


def own_release() -> str:
    return platform.freedesktop_os_release().get("VERSION_CODENAME", "sid")


def mirrors(release: str) -> list[str]:
    """The distribution's own entries among the builder's sources, each as "URI SUITE COMPONENT"."""
    targets = ("apt-get", "indextargets", "-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache=", "--format")
    entry = re.compile(rf"^(\S+) {own_release()}(|-updates|-security) (main|universe)$", re.MULTILINE)
    # The lists tell the distribution from other vendors, and what "stable" means. Container images often come without lists.
    origin = platform.freedesktop_os_release()["ID"].capitalize()
    listed = run(*targets, "$(REPO_URI) $(CODENAME) $(COMPONENT)\n$(REPO_URI) $(RELEASE) $(COMPONENT)", f"Origin: {origin}", check=False)
    found = entry.findall(listed) or entry.findall(run(*targets, "$(REPO_URI) $(RELEASE) $(COMPONENT)", "--no-release-info"))
    if not found:
        raise BuildError(f"apt knows no mirror of {origin} {own_release()}; check its sources and run apt-get update")
    return sorted({f"{uri} {release}{suffix} {component}" for uri, suffix, component in found})


class Apt:
    def __init__(self, state: pathlib.Path, kind: str, architecture: str, release: str) -> None:
        """`kind` is deb or deb-src. Downloads the lists into the new directory `state`."""
        self._state = state
        for folder in ("lists/partial", "archives/partial", "empty"):
            (state / folder).mkdir(parents=True)
        (state / "status").touch()
        keyring = f"/usr/share/keyrings/{platform.freedesktop_os_release()['ID']}-archive-keyring.gpg"
        (state / "sources.list").write_text("".join(f"{kind} [signed-by={keyring} target=Packages,Sources] {entry}\n" for entry in mirrors(release)))
        # The builder's proxies apply, but not its hooks, which would act on its own state.
        (state / "apt.conf").write_text(f"""
            #clear APT::Update;
            #clear APT::Architectures;
            #clear APT::Default-Release;
            APT {{ Architecture "{architecture}"; Architectures {{ "{architecture}"; }}; Sandbox::User "root"; }};
            Dir::State "{state}";
            Dir::State {{ lists "{state}/lists"; status "{state}/status"; }};
            Dir::Cache "{state}";
            Dir::Cache::archives "{state}/archives";
            Dir::Etc {{ sourcelist "{state}/sources.list"; sourceparts "{state}/empty"; }};
            Acquire::Retries "5";
        """)
        self._get("update", "--error-on=any")

    def _get(self, *words: str, cwd: pathlib.Path | None = None) -> None:
        run("apt-get", "-qq", "-c", self._state / "apt.conf", *words, cwd=cwd)

    def source(self, name: str, folder: pathlib.Path) -> pathlib.Path:
        """Unpacks the newest version into the new `folder` and applies Debian's patches. Returns the tree."""
        folder.mkdir()
        self._get("source", "--only-source", name, cwd=folder)
        return next(path for path in folder.iterdir() if path.is_dir())

    def binaries(self, names: list[str]) -> list[pathlib.Path]:
        self._get("install", "--download-only", "--no-install-recommends", *names)
        return sorted(self._state.glob("archives/*.deb"))
