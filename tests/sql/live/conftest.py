"""Live views and subscriptions on real nodes."""


import pytest
from node import Node
from sql_clients import connect


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node")) as running:
        yield running
        assert running.stop() == 0, running.log[-3000:]


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection
