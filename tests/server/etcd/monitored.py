"""What the tests of metrics, probes and alerts share."""
import os
import re

from harness import free_ports, http_get


def add_metrics_port(member):
    """Takes effect at the member's next start."""
    member.metrics_address = f"127.0.0.1:{free_ports(1)[0]}"
    member.flags += ["--listen-metrics", member.metrics_address]


def probe(member, path):
    return http_get(f"http://{member.metrics_address}{path}")


def scrape(member):
    """The samples of the metrics port by name, with their labels as the page has them."""
    status, page = probe(member, "/metrics")
    assert status == 200, f"{member.name}: /metrics: {status} {page}"
    return {name: float(value) for name, value in re.findall(r"^([^#\s].*) (\S+)$", page, re.M)}


def hanging_disk(programs, folder):
    """The environment of a member whose log flushes hang while `folder` has a file named after its pid."""
    library = programs.parent / "tests/server/libhanging_disk.so"
    assert library.exists(), f"{library} is missing: build the target hanging_disk"
    return {"LD_PRELOAD": str(library), "CONCLAVE_TEST_HANG": str(folder),
            "ASAN_OPTIONS": "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")}
