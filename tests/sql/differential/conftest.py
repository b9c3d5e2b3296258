"""The servers whose results are compared."""

import pathlib
import tempfile

import psycopg
import pytest
from node import Node
from postgresql import PostgreSql


@pytest.fixture(scope="module")
def topics(tmp_path_factory):
    """A connection to a node."""
    with Node(tmp_path_factory.mktemp("node")) as node:
        address = f"host=127.0.0.1 port={node.postgres_port} user=ann dbname=dlog"
        with psycopg.connect(address, autocommit=True) as connection:
            connection.execute("SET TimeZone = 'UTC'")
            yield connection


@pytest.fixture(scope="module")
def postgres():
    # Not in pytest's folder, which the user of the server may not read.
    with tempfile.TemporaryDirectory(prefix="dlog-postgres-") as folder:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("LC_ALL", "C.UTF-8")  # Strings sort by their bytes, as in DuckDB.
            server = PostgreSql(pathlib.Path(folder) / "server")
        with server.connect() as connection:
            yield connection
        server.close()
