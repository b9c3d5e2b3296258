"""While its statements are short, a client talks to the engine directly. It cannot tell, whatever happens."""

import os
import pathlib
import signal
import socket
import struct

import confluent_kafka
import psycopg
import pytest
from greedy import LONG
from node import Node, NodeCluster, suspend
from sql_clients import connect
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("lent")) as running:
        yield running


def have_lent(node: Node, connection: psycopg.Connection) -> None:
    """On a busy machine any statement may take so long that the connection goes back."""
    eventually(
        lambda: connection.execute("SELECT 1") and node.metric("dlog_sql_connections_lent") == 1,
        "a loan",
        ignoring=psycopg.errors.QueryCanceled,  # One session has a statement timeout.
    )


def line_of(connection: psycopg.Connection) -> socket.socket:
    """For bytes that no driver would send so. The connection is of no other use afterwards."""
    line = socket.socket(fileno=os.dup(connection.fileno()))
    line.settimeout(PATIENCE_S)
    return line


def query(text: str) -> bytes:
    return b"Q" + struct.pack("!i", len(text) + 5) + text.encode() + b"\0"


def messages(line: socket.socket):
    """Yields type and body until the connection ends. The last body may be incomplete."""
    with line.makefile("rb") as stream:
        while len(head := stream.read(5)) == 5:
            yield head[:1], stream.read(struct.unpack("!i", head[1:])[0] - 4)


def test_short_statements_do_not_wake_the_node(node):
    def wakes() -> int:
        states = (file.read_text() for file in pathlib.Path(f"/proc/{node.pid}/task").glob("*/status"))
        return sum(int(state.partition("\nvoluntary_ctxt_switches:")[2].split()[0]) for state in states)

    with connect(node) as connection:
        connection.execute("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)")
        connection.execute("INSERT INTO users VALUES (1, 'ann')")

        def is_quiet() -> bool:
            before = wakes()
            for _ in range(200):
                assert connection.execute("SELECT name FROM users WHERE id = %s", [1]).fetchone() == ("ann",)
            return wakes() - before < 100

        eventually(is_quiet, "200 statements wake the node less than 100 times")


def test_messages_in_pieces_and_in_bunches_are_answered_in_order(node):
    with connect(node) as connection, line_of(connection) as line:
        have_lent(node, connection)
        bunch = b"".join(query(f"SELECT {number}") for number in range(300))
        line.sendall(bunch[:7])
        eventually(lambda: node.metric("dlog_sql_connections_lent"), "half a message goes back", equals=0)
        line.sendall(bunch[7:] + b"X\0\0\0\4")
        assert [int(body[6:]) for kind, body in messages(line) if kind == b"D"] == list(range(300))


def test_an_answer_does_not_wait_for_the_next_statement(node):
    with connect(node) as connection, line_of(connection) as line:
        line.sendall(query("SELECT 1") + query(LONG))
        assert next(body[6:] for kind, body in messages(line) if kind == b"D") == b"1"
        line.shutdown(socket.SHUT_RDWR)


def test_a_client_that_is_slow_to_read_gets_every_byte(node):
    with connect(node) as connection, line_of(connection) as line:
        have_lent(node, connection)
        line.sendall(query("SELECT lpad(i::VARCHAR, 1000, '0') FROM range(30000) r(i)") + b"X\0\0\0\4")
        eventually(lambda: node.metric("dlog_sql_connections_lent"), "the connection goes back", equals=0)
        assert [int(body[6:]) for kind, body in messages(line) if kind == b"D"] == list(range(30000))


def test_limits_hold_for_a_statement_that_began_on_a_lent_connection(node):
    with connect(node) as connection:
        connection.execute("SET statement_timeout = '1s'")
        have_lent(node, connection)
        with pytest.raises(psycopg.errors.QueryCanceled, match="timeout"):
            connection.execute(LONG)
        have_lent(node, connection)
        # Nothing runs, so nothing is cancelled.
        connection.cancel()
        eventually(lambda: node.metric("dlog_sql_connections_lent"), "the connection goes back", equals=0)
        assert connection.execute("SELECT 2").fetchone() == (2,)


def is_asleep(pid: int) -> bool:
    threads = pathlib.Path(f"/proc/{pid}/task").glob("*/stat")
    return all(thread.read_text().rpartition(")")[2].split()[0] == "S" for thread in threads)


def test_the_node_tells_a_client_whose_engine_has_ended(node):
    with connect(node) as connection, line_of(connection) as line:
        have_lent(node, connection)
        (engine,) = node.engines
        # An engine that is killed before it has noted the end of its write may have left half a message.
        eventually(lambda: is_asleep(engine), "the engine has nothing to do", ignoring=OSError)  # A thread can end.
        os.kill(engine, signal.SIGKILL)
        ((kind, body),) = messages(line)
        assert kind == b"E" and b"C57P02\0" in body
    eventually(lambda: node.metric("dlog_sql_sessions"), "the session is gone", equals=0)


def check_reads_after_writes(nodes: list[Node], bootstrap: str, rounds: int) -> None:
    """Each node has to show the row that was acknowledged last."""
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "linger.ms": 0, "enable.idempotence": True})
    connections = [connect(node) for node in nodes]
    for number in range(rounds):
        producer.produce("counter", key=b"1", value=b'{"n":%d}' % number)
        assert producer.flush(PATIENCE_S) == 0
        for connection in connections:
            assert connection.execute("SELECT n FROM counter WHERE id = 1").fetchone() == (number,)
    for connection in connections:
        connection.close()


def test_a_statement_sees_the_write_that_was_just_acknowledged(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE counter (id BIGINT PRIMARY KEY, n BIGINT)")
    check_reads_after_writes([node], node.bootstrap, 300)


def test_an_engine_does_not_believe_a_leader_that_was_replaced(tmp_path):
    cluster = NodeCluster(tmp_path)
    try:
        nodes = list(cluster.nodes.values())
        with connect(nodes[0]) as connection:
            connection.execute("CREATE TABLE counter (id BIGINT PRIMARY KEY, n BIGINT)")
        check_reads_after_writes(nodes, cluster.bootstrap, 20)
        metadata = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap}).list_topics("counter", PATIENCE_S)
        leader = cluster.nodes[metadata.topics["counter"].partitions[0].leader]
        others = [node for node in nodes if node is not leader]
        with connect(leader) as stale, connect(others[0]) as fresh:
            ask = "SELECT n FROM counter WHERE id = 1"
            eventually(lambda: stale.execute(ask) and leader.metric("dlog_sql_connections_lent") == 1, "a loan")
            # Its engine goes on, with the connection and the page.
            suspend(leader.pid)
            eventually(lambda: any(node.metric("dlog_failover_seconds_count") for node in others), "another node leads")
            fresh.execute("UPDATE counter SET n = 1000")
            with line_of(stale) as line:
                line.sendall(query(ask))
                line.settimeout(0.3)
                with pytest.raises(TimeoutError):
                    line.recv(1, socket.MSG_PEEK)
                os.kill(leader.pid, signal.SIGCONT)
                line.settimeout(PATIENCE_S)
                assert next(body[6:] for kind, body in messages(line) if kind in b"DE") == b"1000"
    finally:
        cluster.close()
