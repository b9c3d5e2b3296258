"""No request over any door ends the node, keeps it from answering others, or takes its memory.

DLOG_SEED and DLOG_ROUNDS choose other requests, and more of them: `./test requests` runs long with new ones.
"""

import contextlib
import os
import random
import selectors
import socket
import struct
import urllib.request

import pytest
import whole_requests
from node import Node
from waiting import PATIENCE_S
from wire import Batch, Connection, text

SEED = int(os.environ.get("DLOG_SEED", "1"))
ROUNDS = int(os.environ.get("DLOG_ROUNDS", "1"))
AT_ONCE = 64
MIB = 1 << 20

SETTINGS = {
    # Rules that a request makes would keep out those that follow.
    "super-users": "User:ANONYMOUS", "cores": "2", "sql-memory-bytes": "128MiB", "tail-bytes": "16MiB",
    "queued-max-request-bytes": "64MiB",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("requests"), SETTINGS) as running:
        with Connection(running.port) as connection:
            assert connection.create_topic("t", 2, verification="true") == 0
            assert connection.create_topic("others") == 0
        for statement in whole_requests.TABLES:
            ask(running, statement)
        yield running


def ask(node, statement: str) -> str:
    url = f"http://127.0.0.1:{node.http_port}/v1/sql"
    asked = urllib.request.Request(url, statement.encode(), {"Accept": "text/csv"})
    with urllib.request.urlopen(asked, timeout=PATIENCE_S) as answer:
        return answer.read().decode()


def send_all(port: int, requests: list[bytes], silence_s: float = 0.5) -> None:
    """Each on a connection of its own, all at a time. Returns when the node has ended them, or says no more."""
    with selectors.DefaultSelector() as waiting, contextlib.ExitStack() as open_sockets:
        for request in requests:
            connection = open_sockets.enter_context(socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S))
            with contextlib.suppress(ConnectionError):
                connection.sendall(request)
            waiting.register(connection, selectors.EVENT_READ)
        while waiting.get_map() and (ready := waiting.select(silence_s)):
            for key, _ in ready:
                try:
                    is_over = not key.fileobj.recv(1 << 16)
                except ConnectionError:
                    is_over = True
                if is_over:
                    waiting.unregister(key.fileobj)


def check_others(node) -> None:
    """What another client sees of the node meanwhile."""
    assert node.is_running(), f"ended with {node.process.returncode}"
    with Connection(node.port) as other:
        assert other.produce("others", 0, Batch([b"well"]).encode())[0] == 0
    assert ask(node, "SELECT 42 AS answer") == "answer\n42\n"
    assert node.resident_bytes() < 800 * MIB


def test_an_acl_for_the_resource_type_any_is_rejected(node):
    create_acls, invalid_request = 30, 42
    any_type, literal, read_allow = b"\1", b"\3", b"\3\3"
    acl = any_type + text("t") + literal + text("User:ann") + text("*") + read_allow
    with Connection(node.port) as connection:
        response = connection.call(create_acls, 1, struct.pack(">i", 1) + acl)
    assert struct.unpack(">iih", response.take(10))[1:] == (1, invalid_request)


@pytest.mark.parametrize("door", ["kafka", "http", "postgres"])
def test_no_request_harms_the_node(node, door):
    port = {"kafka": node.port, "http": node.http_port, "postgres": node.postgres_port}[door]
    for seed in range(SEED, SEED + ROUNDS):
        chance = random.Random(f"{door} {seed}")
        requests = getattr(whole_requests, door)(chance, *[port] * (door == "http"))
        chance.shuffle(requests)
        for first in range(0, len(requests), AT_ONCE):
            send_all(port, requests[first:first + AT_ONCE])
            try:
                check_others(node)
            except Exception as fault:
                words = f"DLOG_SEED={seed}, requests {first} to {first + AT_ONCE} over {door}"
                raise AssertionError(f"{words}\n{node.log[-3000:]}") from fault
