"""Building the load programs of the other systems, and naming those of all."""
import glob
import os
import pathlib

from harness import processes

from .. import common, systems
from . import loads, zookeeper

HERE = os.path.dirname(os.path.abspath(__file__))


def newest(paths):
    return max((os.path.getmtime(path) for path in paths), default=0)


def build_zkload(build):
    classes = os.path.join(build, "zkload")
    sources = sorted(glob.glob(os.path.join(HERE, "zkload", "*.java")))
    main = os.path.join(classes, "Load.class")
    if not os.path.exists(main) or os.path.getmtime(main) < newest(sources):
        common.run("javac", "-nowarn", "-proc:none", "-implicit:none", "-cp", zookeeper.JAR, "-d", classes, *sources)
    return classes


class Conclave:
    def __init__(self, _build, where):
        self.programs = where["conclave"]

    def cluster(self, directory):
        return systems.Conclave(directory, self.programs)

    def load(self, directory):
        return loads.LoadProcess([os.path.join(self.programs, "conclave-bench")], serves=False, directory=directory)

    def version(self):
        words = processes.output_of([os.path.join(self.programs, "conclaved"), "--version"]).split()
        return words[-1] if words else "unknown"


class Etcd:
    def __init__(self, build, where):
        self.program = systems.build_etcdload(pathlib.Path(build, "etcdload"))
        self.etcd = where["etcd"]

    def cluster(self, directory):
        return systems.Etcd(directory, self.etcd)

    def load(self, directory):
        return loads.LoadProcess([self.program], serves=False, directory=directory)

    def version(self):
        return systems.etcd_version(self.etcd)


class ZooKeeper:
    def __init__(self, build, _where):
        self.classes = build_zkload(build)

    def cluster(self, directory):
        return zookeeper.ZooKeeper(directory)

    def load(self, directory):
        """One process for all runs of a round: a virtual machine that has just started would measure its own compiler."""
        return loads.LoadProcess(["java", "-cp", f"{self.classes}:{zookeeper.JAR}", "Load"], serves=True, directory=directory)

    def version(self):
        return zookeeper.ZooKeeper.version()


SYSTEMS = {"conclave": Conclave, "etcd": Etcd, "zookeeper": ZooKeeper}


def prepare(names, build, where):
    """Name -> what makes its clusters and load programs. `where` names conclave's directory and the etcd program."""
    os.makedirs(build, exist_ok=True)
    return {name: SYSTEMS[name](build, where) for name in names}
