"""Fixtures for the tests of datasets."""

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
def name():
    return f"t{uuid.uuid4().hex}"


@pytest.fixture
def dataset(client, name):
    return client.dataset(name)


@pytest.fixture(params=["topic", "bucket"])
def any_dataset(request, client, name, tmp_path):
    """A directory stands in for the bucket, because `pyarrow.fs` serves both."""
    return client.dataset(name, bucket=(tmp_path / "bucket").as_uri() if request.param == "bucket" else None)
