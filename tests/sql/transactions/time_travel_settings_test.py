"""`time_travel_by` and `as_of` are session settings, which a connection pool must be able to reset."""

import psycopg
import pytest
from node import Node
from sql_clients import connect

EARLIER = "SELECT count(*) FROM imported AT (TIMESTAMP => '2021-01-01Z')"


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        with connect(running) as sql:
            sql.execute("CREATE TABLE imported (n INT)")
            sql.execute("INSERT INTO imported (n, _timestamp) VALUES (1, '2020-01-01Z'), (2, '2022-01-01Z')")
        yield running


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def value(sql: psycopg.Connection, query: str):
    return sql.execute(query).fetchone()[0]


@pytest.mark.parametrize("reset", ["RESET ALL", "DISCARD ALL"])
def test_a_reset_ends_time_travel(sql, reset):
    sql.execute("SET time_travel_by = record_time")
    sql.execute("SET as_of = '2021-01-01Z'")
    assert value(sql, "SELECT count(*) FROM imported") == 1
    sql.execute(reset)
    assert (value(sql, "SELECT count(*) FROM imported"), value(sql, EARLIER)) == (2, 0)


@pytest.mark.parametrize("scope, end", [("", "ROLLBACK"), ("LOCAL", "COMMIT")])
def test_time_travel_by_ends_with_its_transaction(sql, scope, end):
    sql.execute(f"BEGIN; SET {scope} time_travel_by = record_time")
    assert (value(sql, "SHOW time_travel_by"), value(sql, EARLIER)) == ("record_time", 1)
    sql.execute(end)
    assert (value(sql, "SHOW time_travel_by"), value(sql, EARLIER)) == ("commit_time", 0)


def test_time_travel_by_can_be_a_connection_option(node):
    with connect(node, options="-c time_travel_by=record_time") as sql:
        assert value(sql, EARLIER) == 1


def test_a_parameter_in_at_gets_a_hint(sql):
    with pytest.raises(psycopg.errors.NullValueNotAllowed, match="Write a literal"):
        sql.execute("SELECT * FROM imported AT (VERSION => %s)", [1])
