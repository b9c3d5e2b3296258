"""The node whose results are compared."""

import psycopg
import pytest
from node import Node


@pytest.fixture(scope="module")
def topics(tmp_path_factory):
    """A connection to a node."""
    with Node(tmp_path_factory.mktemp("node")) as node:
        address = f"host=127.0.0.1 port={node.postgres_port} user=ann dbname=dlog"
        with psycopg.connect(address, autocommit=True) as connection:
            connection.execute("SET TimeZone = 'UTC'")
            yield connection
