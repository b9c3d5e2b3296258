"""TPC-H at scale factor 0.1: its 22 queries over topics give what DuckDB gives over tables of its own."""

import math

import psycopg
import pytest
import tpch_data
from node import Node
from sql_clients import copy_csv


@pytest.fixture(scope="module")
def tables():
    """DuckDB with the data that its extension generates."""
    connection = tpch_data.generate(0.1)
    yield connection
    connection.close()


@pytest.fixture(scope="module")
def topics(tables, tmp_path_factory):
    """The same tables as topics, by way of COPY."""
    folder = tmp_path_factory.mktemp("tpch")
    with Node(folder) as node:
        address = f"host=127.0.0.1 port={node.postgres_port} user=ann dbname=dlog"
        with psycopg.connect(address, autocommit=True) as connection:
            for name, definition in tpch_data.definitions(tables).items():
                connection.execute(f"CREATE TABLE {name} ({definition}) WITH (partitions = 2)")
                file = tpch_data.export(tables, name, folder)
                copy_csv(connection, name, file)
                file.unlink()
            yield connection


def test_all_rows_are_there(tables, topics):
    names = tables.execute("SELECT table_name FROM duckdb_tables()").fetchall()
    assert len(names) == 8
    for (name,) in names:
        rows = f"SELECT count(*) FROM {name}"
        assert topics.execute(rows).fetchone() == tables.execute(rows).fetchone(), name


def is_same(left, right) -> bool:
    """DuckDB's quotients and averages are floats, and DLog's are decimal."""
    if left is not None and isinstance(right, float):
        return math.isclose(left, right, rel_tol=1e-9)
    return left == right


@pytest.mark.parametrize("number", range(1, 23))
def test_query(tables, topics, number):
    (query,) = tables.execute("SELECT query FROM tpch_queries() WHERE query_nr = ?", [number]).fetchone()
    expected = tables.execute(query).fetchall()
    found = topics.execute(query).fetchall()
    assert len(found) == len(expected)
    for row, (left, right) in enumerate(zip(found, expected, strict=True)):
        assert all(map(is_same, left, right)), f"row {row}: {left} is not {right}"
