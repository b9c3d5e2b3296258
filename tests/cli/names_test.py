"""Names from outside reach a terminal as text, whichever command prints them, and JSON has them exactly."""

import json
import os
import subprocess

import pytest
from node import BINARY, Node
from waiting import PATIENCE_S
from wire import Connection

# Clears the screen, begins a line, and does both again by C1 controls.
HOSTILE = "a\033[2J\rb\n\u009b2J\u0085"
SHOWN = r"a\x1b[2J\x0db\x0a\xc2\x9b2J\xc2\x85"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("names") / "node", {"rack": HOSTILE}) as node:
        assert dlog(node, "topic", "create", "t").returncode == 0
        assert dlog(node, "group", "reset", HOSTILE, "--topic", "t", "--to", "beginning").returncode == 0
        assert dlog(node, "quota", "set", "--client-id", HOSTILE, "producer_byte_rate=1MB").returncode == 0
        added = dlog(node, "user", "add", HOSTILE, "--password-file", "-", text=b"secret\n")
        assert added.returncode == 0
        yield node


def dlog(node: Node, *words: str, text: bytes = b"") -> subprocess.CompletedProcess:
    environment = {**os.environ, "DLOG_BOOTSTRAP": node.bootstrap}
    return subprocess.run([str(BINARY), *words], input=text, capture_output=True, env=environment, timeout=PATIENCE_S)


@pytest.mark.parametrize(
    "words",
    [
        ("group", "list"), ("group", "describe", HOSTILE), ("group", "reset", HOSTILE, "--shift", "0"),
        ("group", "describe", HOSTILE + "not there"), ("group", "delete", HOSTILE + "not there"),
        ("quota", "list"), ("quota", "set", "--client-id", HOSTILE, "producer_byte_rate=2MB"),
        ("quota", "delete", "--client-id", HOSTILE, "consumer_byte_rate"),
        ("cluster", "status"), ("top", "-n", "1", "--interval", "0.1"),
        ("topic", "create", HOSTILE), ("topic", "describe", HOSTILE), ("topic", "delete", HOSTILE),
        ("config", "get", "--topic", "t", HOSTILE), ("config", "set", "--topic", "t", f"cleanup.policy={HOSTILE}"),
        ("user", "list"), ("user", "delete", HOSTILE + "not there"), ("role", "create", HOSTILE),
        ("role", "grant", HOSTILE, "ann"), ("acl", "test", "--user", HOSTILE, "--produce", "--topic", HOSTILE),
        ("consume", HOSTILE), ("produce", "t", HOSTILE), (HOSTILE,), ("topic", "list", HOSTILE),
    ],
    ids=" ".join,
)
def test_no_command_prints_a_control_character(node, words):
    ran = dlog(node, *words)
    printed = (ran.stdout + ran.stderr).decode()
    assert SHOWN in printed
    assert all(character == "\n" or character.isprintable() for character in printed), printed


def test_json_has_the_exact_name_and_no_control_character(node):
    for words in (
        ("group", "list"), ("group", "describe", HOSTILE), ("quota", "list"), ("user", "list"), ("cluster", "status"),
    ):
        printed = dlog(node, *words, "--json").stdout.decode()
        assert all(character == "\n" or character.isprintable() for character in printed), printed
        assert json.dumps(HOSTILE)[1:-1] in json.dumps(json.loads(printed)), printed


def test_no_log_line_has_a_control_character(node):
    with Connection(node.port) as connection:
        connection.socket.sendall(b"\033[2J" * 100)
        assert connection.is_closed_by_broker()
    assert all(character == "\n" or character.isprintable() for character in node.log), node.log
