"""Fixtures for the tests of the clients. Nodes come from the Python client's `dlog.testing`."""

import subprocess

import pytest
from dlog.testing import Node
from node import BINARY, ROOT, node_environment
from sdk_fixtures import client, name, node
from waiting import PATIENCE_S

__all__ = ["client", "name", "node"]


@pytest.fixture
def own_node():
    """A node that the test may kill."""
    with Node(program=BINARY, timeout=PATIENCE_S) as node:
        yield node


@pytest.fixture(scope="session")
def run(node):
    """Runs a command that can import the package and reach the shared node, and returns its output."""

    def run(*command, stdin=b"", exit_code=0, cwd=None, **variables):
        own = {"DLOG_BOOTSTRAP": node.address, "PYTHONPATH": str(ROOT / "sdk/python/src")}
        done = subprocess.run(
            command,
            input=stdin,
            capture_output=True,
            timeout=PATIENCE_S,
            cwd=cwd,
            env=node_environment() | own | variables,
        )
        assert done.returncode == exit_code, (done.stdout + done.stderr).decode()
        return done.stdout.decode()

    return run
