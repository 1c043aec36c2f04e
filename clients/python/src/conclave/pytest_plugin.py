"""The pytest fixtures `conclave_cluster` and `conclave_client`. pytest loads this module through the package's entry point."""
from collections.abc import Iterator
from typing import Any

import pytest

from . import Client
from .testing import Cluster, find_conclaved


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("conclave").addoption("--conclaved", metavar="PATH",
                                          help="The server for conclave_cluster (default: the variable CONCLAVED, else conclaved in PATH)")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "conclave(members=1): the size of the cluster that the fixture conclave_cluster starts")


@pytest.fixture(scope="session")
def _conclaved(pytestconfig: pytest.Config) -> str:
    """Has session scope so that a relative path is resolved before the fixtures of a test change the directory."""
    try:
        return find_conclaved(pytestconfig.getoption("conclaved"))
    except FileNotFoundError as error:
        # A skip would let a suite pass that tested nothing.
        raise pytest.fail.Exception(f"{error}, or pass --conclaved=PATH", pytrace=False) from None


@pytest.fixture
def conclave_cluster(request: pytest.FixtureRequest, _conclaved: str) -> Iterator[Cluster]:
    """A new, empty conclave.testing.Cluster. It has one member, or those of @pytest.mark.conclave(members=3)."""
    marker = request.node.get_closest_marker("conclave")
    options: dict[str, Any] = {"program": _conclaved, **(marker.kwargs if marker else {})}
    with Cluster(*(marker.args if marker else ()), **options) as cluster:
        yield cluster


@pytest.fixture
def conclave_client(conclave_cluster: Cluster) -> Client:
    """A conclave.Client of conclave_cluster."""
    return conclave_cluster.client()
