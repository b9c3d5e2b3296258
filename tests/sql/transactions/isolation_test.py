"""The scenarios in specs/ have their recorded outcomes on DLog, and on PostgreSQL, which validates the records."""

import contextlib
import pathlib
import tempfile

import pytest
from isolation_specs import Server, parse
from node import Node, NodeCluster
from postgresql import PostgreSql
from selection import one_by_default
from sql_clients import connect

SCENARIOS = [one for file in sorted(pathlib.Path(__file__).parent.glob("specs/*.spec")) for one in parse(file)]


@pytest.fixture(scope="module", params=one_by_default("node", ["node", "postgresql", "cluster"]))
def server(request):
    with contextlib.ExitStack() as stack:
        # Not tmp_path, which PostgreSQL's user cannot enter.
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        if request.param == "postgresql":
            peer = PostgreSql(directory / "server", {"fsync": "off", "deadlock_timeout": "50ms"})
            stack.callback(peer.close)
            running = Server(lambda _: peer.connect(), is_dlog=False)
        elif request.param == "node":
            node = stack.enter_context(Node(directory))
            running = Server(lambda _: connect(node), is_dlog=True)
        else:
            nodes = stack.enter_context(NodeCluster(directory)).nodes
            running = Server(lambda index: connect(nodes[index + 1]), True, "WITH (partitions = 3)")
        yield stack.enter_context(contextlib.closing(running))


@pytest.mark.parametrize(("scenario", "level"), [
    pytest.param(scenario, level, id=f"{scenario.name}-{level}") for scenario in SCENARIOS for level in scenario.levels
])
def test_scenario(server, scenario, level):
    if mismatch := server.run(scenario, level):
        pytest.fail(mismatch, pytrace=False)
