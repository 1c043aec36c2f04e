"""The files that releases have written, in testdata/KIND-VERSION.tar.xz. KIND is `directory`, `backup`, `cluster` or `setup`."""
import json
import pathlib
import re
import tarfile
from typing import Any

TESTDATA = pathlib.Path(__file__).resolve().parent / "testdata"
EXPECTED = "expected.json"  # what clients of the release read
MADE_AGAIN = ("BALLAST", "spare")  # large, and without content
SECOND_BUILD = "0.1.0, second build"  # commit d3e0663


def path_of(kind: str, version: str) -> pathlib.Path:
    """`version` is the release's heading in the changelog."""
    return TESTDATA / f"{kind}-{re.sub(',? ', '-', version)}.tar.xz"


def all_of(kind: str) -> list[pathlib.Path]:
    found = sorted(TESTDATA.glob(path_of(kind, "*").name))
    assert found, f"{TESTDATA} has no recorded {kind}"
    return found


def pack(archive: pathlib.Path, folder: pathlib.Path, names: list[str], expected: object) -> None:
    def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return None if pathlib.PurePath(entry.name).name in MADE_AGAIN else entry

    (folder / EXPECTED).write_text(json.dumps(expected))
    with tarfile.open(archive, "w:xz") as tar:
        for name in (EXPECTED, *names):
            tar.add(folder / name, name, filter=without_owner)


def unpack(archive: pathlib.Path, folder: pathlib.Path) -> Any:
    """Returns the `expected` of `pack`."""
    with tarfile.open(archive) as tar:
        tar.extractall(folder)
    return json.loads((folder / EXPECTED).read_text())
