"""Statements that take very long hold up neither other users nor the end of the node."""

import os
import socket

import psycopg
import pytest
from greedy import LONG
from node import Node
from sql_clients import connect

# Many minutes of work: each match reads the rest of the text, in one call that nothing can stop.
UNSTOPPABLE = "SELECT len(regexp_extract_all(repeat('x', 4000000), 'x*y|x'))"


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, {"sql-statements-max": "4"}) as running:
        yield running


def begin(node: Node, user: str, statement: str) -> psycopg.Connection:
    """Sends the statement and waits for no answer."""
    connection = connect(node, user)
    connection.pgconn.send_query(statement.encode())
    connection.pgconn.flush()
    return connection


def vanish(connection: psycopg.Connection) -> None:
    """Ends the connection as a client does that is killed: one that says goodbye gets its statements done."""
    with socket.socket(fileno=os.dup(connection.fileno())) as line:
        line.shutdown(socket.SHUT_RDWR)


def test_a_client_that_goes_away_ends_its_statement(node):
    for client in [begin(node, "ann", LONG) for _ in range(2)]:
        vanish(client)
    with connect(node, "ann") as connection:
        assert connection.execute("SELECT 1").fetchone() == (1,)


def test_a_node_ends_while_a_statement_runs_that_nothing_can_stop(node):
    with connect(node, "ann") as connection:
        connection.execute("CREATE TABLE t (n BIGINT)")
        connection.execute("INSERT INTO t VALUES (7)")
        client = begin(node, "ann", UNSTOPPABLE)
        assert connection.execute("SELECT n FROM t").fetchone() == (7,)
    assert node.stop() == 0
    vanish(client)
    node.start()
    with connect(node, "ann") as connection:
        assert connection.execute("SELECT n FROM t").fetchone() == (7,)


def test_a_client_of_http_that_goes_away_ends_its_statement(node):
    for _ in range(2):
        with socket.create_connection(("127.0.0.1", node.http_port)) as client:
            client.sendall(f"POST /v1/sql HTTP/1.1\r\nHost: node\r\nContent-Length: {len(LONG)}\r\n\r\n{LONG}".encode())
    with connect(node, "ann") as connection:
        assert connection.execute("SELECT 1").fetchone() == (1,)
