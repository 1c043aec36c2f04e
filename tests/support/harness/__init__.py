"""Starts real processes for all Python tests and benchmarks, and waits for conditions.

ctest and ./dev put tests/support on PYTHONPATH; set that variable yourself to run a script by hand.

    with Cluster(sys.argv[1]) as cluster:
        cluster.ctl("put", "k", "v")
        cluster.kill(cluster.await_leader())
        assert cluster.ctl("get", "k").stdout.split() == ["k", "v"]
"""
from .browser import Browser
from .certificates import Certificates
from .checks import TIMEOUT, CommandFailed, Failure, cannot_run, eventually, report_skipped, require, require_modules, retry, skip, wait_for
from .cluster import Cluster, Member, MemberGroup
from .disk import hanging
from .etcd import ETCDCTL, Etcd
from .load import Load
from .network import Network
from .ports import free_ports
from .processes import Group, Process, processor_seconds, resident
from .unit import TestCase, main
from .web import Stream, decode, encode, http_get
from .writer import Writer

__all__ = ["ETCDCTL", "TIMEOUT", "Browser", "Certificates", "Cluster", "CommandFailed", "Etcd", "Failure", "Group", "Load", "Member", "MemberGroup", "Network", "Process",
           "Stream", "TestCase", "Writer", "cannot_run", "decode", "encode", "eventually", "free_ports", "hanging", "http_get", "main",
           "processor_seconds", "report_skipped", "require", "require_modules", "resident", "retry", "skip", "wait_for"]
