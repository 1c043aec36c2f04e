"""Writes the tar files of the archive and the image."""
import io
import pathlib
import tarfile


class Tar:
    """A tar file whose bytes depend only on what was added: sorted, with one fixed time, and without the builder's user."""

    def __init__(self, time: int = 0) -> None:
        self._time = time
        self._entries: dict[str, tuple[tarfile.TarInfo, bytes]] = {}

    def add_file(self, path: str, content: bytes, mode: int = 0o644) -> None:
        self._add(path, tarfile.REGTYPE, mode, content)

    def add_link(self, path: str, target: str) -> None:
        self._add(path, tarfile.SYMTYPE, 0o777).linkname = target

    def add_directory(self, path: str, owner: int = 0) -> None:
        entry = self._add(path, tarfile.DIRTYPE, 0o755)
        entry.uid = entry.gid = owner

    def to_bytes(self) -> bytes:
        output = io.BytesIO()
        with tarfile.open(fileobj=output, mode="w", format=tarfile.PAX_FORMAT) as archive:
            for name in sorted(self._entries):
                entry, content = self._entries[name]
                archive.addfile(entry, io.BytesIO(content))
        return output.getvalue()

    def _add(self, path: str, kind: bytes, mode: int, content: bytes = b"") -> tarfile.TarInfo:
        entry = tarfile.TarInfo(path.lstrip("/"))
        entry.type, entry.mode, entry.size, entry.mtime = kind, mode, len(content), self._time
        parent = entry.name.rpartition("/")[0]
        if parent and parent not in self._entries:
            self.add_directory(parent)
        self._entries[entry.name] = (entry, content)
        return entry


def write_whole(path: pathlib.Path, content: bytes) -> None:
    partial = path.with_name(path.name + ".partial")
    partial.write_bytes(content)
    partial.replace(path)
