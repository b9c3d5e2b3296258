"""pytest fixtures. Installing the package registers them."""

from collections.abc import Iterator, Mapping

import pytest

from ._client import Client
from .testing import Node


@pytest.fixture
def dlog_settings() -> Mapping[str, object]:
    """The settings of `dlog_node`. Override or parametrize this fixture to change them."""
    return {}


@pytest.fixture
def dlog_node(dlog_settings: Mapping[str, object]) -> Iterator[Node]:
    """A new, empty DLog node for this test."""
    with Node(dlog_settings) as node:
        yield node


@pytest.fixture
def dlog_client(dlog_node: Node) -> Iterator[Client]:
    """A client of `dlog_node`."""
    with dlog_node.connect() as client:
        yield client
