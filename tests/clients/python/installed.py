"""The package as its users have it: in a virtual environment that knows nothing of the tree."""
import os
import pathlib
import re
import subprocess
import sys
import venv

from harness import Cluster

PROJECT = pathlib.Path(__file__).resolve().parents[3] / "clients/python"


def readme_block(index):
    return re.findall(r"^```python\n(.*?)^```", (PROJECT / "README.md").read_text(), re.M | re.S)[index]


def run(*command, code=0, variables=None, timeout=200, cwd="/"):
    """Without the variables that point Python at the tree."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("CONCLAVE", "PYTHONPATH", "PYTEST"))}
    kept["CONCLAVE_TIMEOUT"] = "60s"  # for a busy machine
    ran = subprocess.run(command, env=kept | (variables or {}), cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout)
    assert ran.returncode == code, f"{command} exited with {ran.returncode}:\n{ran.stdout[-5000:]}{ran.stderr[-5000:]}"
    return ran


class Environment:
    """Has no package at all: not even pip, which runs from outside."""

    def __init__(self, folder):
        venv.create(folder, symlinks=True)
        self.interpreter = folder / "bin/python"
        self.site_packages, = folder.glob("lib/python*/site-packages")

    def install(self, *arguments, **how):
        run(sys.executable, "-m", "pip", "--python", self.interpreter, "--isolated", "--disable-pip-version-check", "--no-cache-dir",
            "install", "--no-index", "--no-compile", *arguments, **how)

    def python(self, source):
        return run(self.interpreter, "-I", "-B", "-c", source).stdout

    def check_example(self, programs):
        """The first example of the README writes its key, through the library that was installed."""
        with Cluster(programs, 1) as cluster:
            example = readme_block(0)
            assert example.count("127.0.0.1:7400") == 1, example
            mapped = self.python(example.replace("127.0.0.1:7400", cluster.endpoints()) + "print(open('/proc/self/maps').read())")
            assert set(re.findall(r"/.*libconclave.*", mapped)) == {str(self.site_packages.resolve() / "conclave/libconclave.so")}, mapped
            assert "done" in cluster.ctl("get", "reports/last").stdout
