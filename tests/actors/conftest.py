"""Fixtures for the tests of actors: a shared node and its client, a node of the test's own, and a unique name."""

from sdk_fixtures import client, name, node, own_node

__all__ = ["client", "name", "node", "own_node"]
