"""Fixtures for the tests of the clients. Nodes come from the Python client's `dlog.testing`."""

import subprocess

import pytest
from dlog.actors import Actor, RejectedError
from node import ROOT, node_environment
from sdk_fixtures import client, name, node, own_node
from waiting import PATIENCE_S

__all__ = ["client", "name", "node", "own_node"]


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


@pytest.fixture
def counters(own_node):
    """Hosts the actor type that the Go and Java guides call."""

    class Counter(Actor):
        count: int = 0

        def on_message(self, type, body):
            self.count += body["amount"]
            if self.count < 0:
                raise RejectedError("the count cannot be negative")
            return self.count

    with own_node.connect(timeout=PATIENCE_S).host(Counter, "counters", partitions=1):
        yield
