"""Builds the C and Go programs of this folder, once for each version of their sources."""
import hashlib
import os
import pathlib
import subprocess

from harness.golang import DEBIAN

HERE = pathlib.Path(__file__).resolve().parent


class Tools:
    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder

    def late_packets(self) -> str:
        return self._build("late_packets", "late_packets.c", 'cc -O1 -Wall -o "$OUT" late_packets.c')

    def load(self) -> str:
        return self._build("load", "load/*.go", f'GO111MODULE=off GOFLAGS= GOPATH={DEBIAN} go build -o "$OUT" ./load')

    def build_all(self) -> None:
        self.late_packets()
        self.load()

    def _build(self, name: str, sources: str, script: str) -> str:
        version = hashlib.sha256(b"".join(source.read_bytes() for source in sorted(HERE.glob(sources)))).hexdigest()[:8]
        program = self._folder / f"{name}-{version}"
        if not program.exists():
            subprocess.run(script, shell=True, check=True, cwd=HERE, env={**os.environ, "OUT": str(program)})
        return str(program)
