"""Fixtures for the tests with large frameworks, which run in their own environment: .cache/ml."""

import os
import uuid

import pytest
from dlog.testing import Node
from node import BINARY, ROOT
from waiting import PATIENCE_S

os.environ.update(
    MLFLOW_DISABLE_TELEMETRY="true",
    DO_NOT_TRACK="1",
    HF_HUB_DISABLE_TELEMETRY="1",
    HF_HUB_OFFLINE="1",
    HF_HUB_CACHE=str(ROOT / ".cache/models"),
    ORT_DISABLE_TELEMETRY="1",
    JAX_PLATFORMS="cpu",
    CUDA_VISIBLE_DEVICES="",
    OMP_NUM_THREADS="1",
    GLOO_SOCKET_IFNAME="lo",
    PYTHONPATH=str(ROOT / "sdk/python/src"),
)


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
