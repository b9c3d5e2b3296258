"""Live views and subscriptions on real nodes."""

import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "support")]

from nightly import pytest_configure  # noqa: E402, F401
from node import Node  # noqa: E402
from sql_clients import connect  # noqa: E402


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node")) as running:
        yield running
        assert running.stop() == 0, running.log[-3000:]


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection
