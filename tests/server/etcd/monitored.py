"""What the tests of metrics, probes and alerts share."""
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
