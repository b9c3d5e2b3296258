"""Many sign-ins fail, from many addresses: the node stays as large as it was, and others come in meanwhile."""

import base64
import concurrent.futures
import subprocess
import time

import pytest
from messages import Client
from node import BINARY, Node, free_port

ADDRESSES, TRIES = 2_000, 10
FAILED = 58  # SASL_AUTHENTICATION_FAILED


def fail_by_scram(place: str, source: str, number: int) -> None:
    """With a proof of no password (RFC 5802 §5.1)."""
    with Client(place, source=source) as client:
        assert client.ask("SaslHandshake", 1, Mechanism="SCRAM-SHA-256")["ErrorCode"] == 0
        first = client.ask("SaslAuthenticate", 2, AuthBytes=f"n,,n=user{number},r=abc".encode())
        nonce = first["AuthBytes"].decode().partition(",")[0]
        proof = base64.b64encode(bytes(32)).decode()
        last = client.ask("SaslAuthenticate", 2, AuthBytes=f"c=biws,{nonce},p={proof}".encode())
        assert last["ErrorCode"] == FAILED, last


@pytest.fixture
def node(tmp_path):
    plain, asking = free_port(), free_port()
    with Node(tmp_path, {"listen": f"127.0.0.1:{plain},sasl://127.0.0.1:{asking}"}, port=plain) as running:
        words = [BINARY, "user", "add", "ann", "--password-file", "-", "-b", running.bootstrap]
        subprocess.run(words, input=b"sesame\n", check=True)
        running.asking = f"127.0.0.1:{asking}"
        yield running


def test_many_failures_from_many_addresses_cost_no_memory_and_disturb_nobody(node):
    def fail_from(number: int) -> None:
        source = f"127.{1 + number // 250}.0.{1 + number % 250}"
        for attempt in range(TRIES):
            fail_by_scram(node.asking, source, number * TRIES + attempt)

    def sign_in_until(end: concurrent.futures.Future) -> int:
        count = 0
        while not end.done():
            with Client(node.asking, "ann", "sesame") as client:
                client.ask("Metadata", 12, Topics=None)
            count += 1
            time.sleep(0.05)
        return count

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(fail_from, range(ADDRESSES // 10)))
        before = node.resident_bytes()
        flood = pool.submit(lambda: [fail_from(number) for number in range(ADDRESSES // 10, ADDRESSES)])
        assert sign_in_until(flood) > 0
        flood.result()
    assert node.resident_bytes() < before + (16 << 20)
    assert node.metric("dlog_sign_ins_refused_total") == ADDRESSES * TRIES


def test_one_address_that_fails_again_and_again_has_to_wait(node):
    began = time.monotonic()
    for number in range(40):
        fail_by_scram(node.asking, "127.0.0.9", number)
    # The first twenty are free, then there are five a second.
    assert time.monotonic() - began > 2
    with Client(node.asking, "ann", "sesame") as client:
        assert client.ask("Metadata", 12, Topics=None)["Topics"] == []
