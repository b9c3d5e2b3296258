"""Fixtures for the tests that use the Python client. Each conftest.py that imports them gets its own node."""

import uuid

import pytest
from dlog.testing import Node
from node import BINARY
from waiting import PATIENCE_S


@pytest.fixture(scope="session")
def node():
    with Node(program=BINARY, timeout=PATIENCE_S) as node:
        yield node


@pytest.fixture(scope="session")
def client(node):
    return node.connect(timeout=PATIENCE_S)


@pytest.fixture
def own_node():
    """An empty node, which the test may kill."""
    with Node(program=BINARY, timeout=PATIENCE_S) as node:
        yield node


@pytest.fixture
def name():
    return f"t{uuid.uuid4().hex}"


@pytest.fixture
def dataset(client, name):
    return client.dataset(name)
