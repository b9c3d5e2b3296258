"""Nodes that tier to a directory. The helpers are in support/tiering.py."""

import pathlib

import pytest
from node import Node, NodeCluster
from tiering import tier_settings


@pytest.fixture
def store(tmp_path) -> pathlib.Path:
    """The directory that serves as the object store of `node` and `cluster`."""
    return tmp_path / "store"


@pytest.fixture
def node(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store)) as running:
        yield running


@pytest.fixture
def cluster(tmp_path, store):
    """Three nodes that keep their leaders."""
    with NodeCluster(tmp_path / "cluster", settings=tier_settings(store)) as running:
        yield running
