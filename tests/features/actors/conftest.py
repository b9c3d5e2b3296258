"""Fixtures for the tests of actors: a shared node and its client, a node of the test's own, and a unique name."""

import pathlib

import cpp_client_test
import pytest
from cpp_client_test import prefix
from sdk_fixtures import client, name, node, own_node

__all__ = ["client", "name", "node", "own_node", "prefix"]


@pytest.fixture(scope="module")
def cpp_actors(prefix) -> pathlib.Path:
    """The program in cpp/, built against the installed C++ client."""
    return cpp_client_test.build(pathlib.Path(__file__).parent / "cpp", prefix) / "actors"
