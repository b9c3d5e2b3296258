"""Fixtures for the tests with large frameworks, which run in their own environment: .cache/ml."""

import os

from node import ROOT
from sdk_fixtures import client, dataset, name, node, own_node

__all__ = ["client", "dataset", "name", "node", "own_node"]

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
