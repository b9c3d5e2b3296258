"""Topics with encryption=per-key: clients read plain values, the nodes' files have none, nor what is forgotten."""

import json
import struct
import subprocess
import time

import psycopg
import pytest
from confluent_kafka import Consumer, TopicPartition
from ended_sessions import session_ends
from node import BINARY, Node, NodeCluster
from proofs_test import done, files_with, produce_pairs, run
from waiting import PATIENCE_S, eventually

SECRET = "ann lives in a house by the river"
HEADERS = [("trace", b"7f")]


def create(bootstrap: str, topic: str, *configs: str, replicas: int = 1) -> None:
    settings = [word for config in ("encryption=per-key", *configs) for word in ("--config", config)]
    shape = ("--partitions", 1, "--replication-factor", replicas)
    done("topic", "create", topic, *shape, *settings, "--bootstrap", bootstrap)


def produce(bootstrap: str, topic: str, pairs, **settings) -> None:
    produce_pairs(bootstrap, topic, pairs, HEADERS, **settings)


def consume(bootstrap: str, topic: str, count: int) -> list[tuple[str, str | None]]:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    found, until = [], time.monotonic() + PATIENCE_S
    while len(found) < count:
        message = consumer.poll(0.5)
        assert time.monotonic() < until, found
        if message is not None and message.error() is None:
            assert message.headers() == HEADERS
            value = message.value()
            found.append((message.key().decode(), None if value is None else value.decode()))
    consumer.close()
    return found


def seeds_in(node: Node) -> set[bytes]:
    """The seeds from which the keys of the node's only encrypted topic are computed (docs/formats/keyring.md)."""
    (file,) = (node.data / "keyrings").glob("*.keyring")
    data = file.read_bytes()
    assert data[:4] == b"DLK2"
    seeds, at = set(), 12
    trees = struct.unpack_from("<I", data, 8)[0]
    for _ in range(trees):
        destroyed, nodes = struct.unpack_from("<II", data, at + 40)
        at += 48 + 8 * destroyed
        seeds |= {data[at + 17 * i + 1 : at + 17 * (i + 1)] for i in range(nodes)}
        at += 17 * nodes
    assert data[at:] == bytes(4 * trees), "no key is only retired"
    return seeds


def test_no_file_of_any_node_leads_to_a_forgotten_value(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        create(nodes[0].bootstrap, "people", "verification=true", replicas=3)
        pairs = [("ann", SECRET), ("bob", "bob's own"), ("ann", None), ("ann", "")]
        produce(cluster.bootstrap, "people", pairs, **{"compression.type": "zstd"})
        produce(cluster.bootstrap, "people", [("ann", SECRET + "!")], **{"transactional.id": "people"})
        expected = [*pairs, ("ann", SECRET + "!")]
        assert consume(cluster.bootstrap, "people", 5) == expected
        assert files_with(tmp_path, b"by the river") == []

        # Until something is forgotten, each node has the root of the tree, from which every key can be computed.
        # A node that was not needed to agree on it may get it a moment later.
        eventually(lambda: all(any(node.data.glob("keyrings/*.keyring")) for node in nodes), "the keyrings")
        before = seeds_in(nodes[0])
        assert len(before) == 1 and all(seeds_in(node) == before for node in nodes)
        (root,) = before
        assert len(files_with(tmp_path, root)) == 3

        told = json.loads(done("forget", "people", "--key", "ann", "--json", "--bootstrap", cluster.bootstrap))
        assert told == {"forgotten": 1, "pending_nodes": []}
        after = seeds_in(nodes[0])
        assert root not in after and all(seeds_in(node) == after for node in nodes)
        assert files_with(tmp_path, root) == []
        left = [(key, value if key == "bob" else None) for key, value in expected]
        assert consume(cluster.bootstrap, "people", 5) == left
        assert files_with(tmp_path, b"by the river") == []

        # The receipt of the ciphertext holds all the same.
        receipt = tmp_path / "receipt"
        done("prove", "people:0@0", "--output", receipt, "--bootstrap", cluster.bootstrap)
        assert "Its value is encrypted" in done("verify", receipt)

        # A node that is away forgets when it is back.
        produce(cluster.bootstrap, "people", [("ann", "again"), ("eve", "here")])
        seeds = seeds_in(nodes[2])
        nodes[2].kill()
        others = f"{nodes[0].bootstrap},{nodes[1].bootstrap}"
        told = run("forget", "people", "--key", "eve", "--bootstrap", others)
        assert told.returncode == 0 and "Pending on node 3" in told.stdout, told.stderr
        gone = seeds - seeds_in(nodes[0])
        assert gone and all(files_with(nodes[2].data, seed) for seed in gone)
        nodes[2].start()
        eventually(lambda: not any(files_with(tmp_path, seed) for seed in gone), "node 3 has forgotten too")
        assert consume(nodes[2].bootstrap, "people", 7)[-2:] == [("ann", "again"), ("eve", None)]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("forget")) as running:
        yield running


def test_tables_forget_rows_and_keep_none_on_disk(node):
    place = {"host": "127.0.0.1", "port": node.postgres_port, "user": "ann", "dbname": "dlog", "autocommit": True}
    with psycopg.connect(**place) as connection:
        connection.execute("CREATE TABLE users (id BIGINT PRIMARY KEY, home VARCHAR) WITH (encryption = 'per-key')")
        connection.execute("INSERT INTO users VALUES (1, %s), (2, 'elsewhere')", [SECRET])
        connection.execute("UPDATE users SET home = home || '!' WHERE id = 1")
        ask = "SELECT id, home FROM users ORDER BY id"
        assert connection.execute(ask).fetchall() == [(1, SECRET + "!"), (2, "elsewhere")]
        versions = "SELECT home FROM users AT (TIMESTAMP => now()) WHERE id = 1"
        assert connection.execute(versions).fetchall() == [(SECRET + "!",)]
        done("forget", "users", "--key", 1, "--bootstrap", node.bootstrap)

        def read_again() -> None:
            assert connection.execute(ask).fetchall() == [(2, "elsewhere")]

        # The node soon kills the engine, whose memory holds the value. Until then the session must not see it.
        with session_ends(connection):
            eventually(read_again, "the engine is killed")
    with psycopg.connect(**place) as connection:
        read_again()
        connection.execute("INSERT INTO users VALUES (1, 'nowhere')")
        assert connection.execute(ask).fetchall() == [(1, "nowhere"), (2, "elsewhere")]
    node.stop()
    assert files_with(node.data, b"by the river") == []
    node.start()


def test_many_keys_go_in_parts(node, tmp_path):
    create(node.bootstrap, "crowd")
    names = [f"user-{number}" for number in range(10_001)]
    produce(node.bootstrap, "crowd", [(names[0], "first"), ("other", "stays"), (names[-1], "last")])
    (tmp_path / "gone").write_text("\n".join([*names, names[0]]))
    told = done("forget", "crowd", "--keys-from", tmp_path / "gone", "--json", "--bootstrap", node.bootstrap)
    assert json.loads(told) == {"forgotten": 10_001, "pending_nodes": []}
    assert consume(node.bootstrap, "crowd", 3) == [(names[0], None), ("other", "stays"), (names[-1], None)]


def test_a_start_removes_rows_that_a_killed_node_has_spilled(tmp_path):
    spilled = tmp_path / "data" / "sql-spill" / "duckdb_temp_storage-0.tmp"
    spilled.parent.mkdir(parents=True)
    spilled.write_text(SECRET)
    with Node(tmp_path):
        eventually(lambda: not spilled.exists(), "the file is gone, though nobody asks for SQL")


def test_what_does_not_fit_is_refused_with_the_reason(node):
    create(node.bootstrap, "closed")
    done("topic", "create", "open", "--bootstrap", node.bootstrap)
    both = ("--config", "encryption=per-key", "--config", "replication.mode=record")
    for words, reason in (
        (("topic", "alter", "open", "--config", "encryption=per-key"), "only be set at topic creation"),
        (("topic", "alter", "closed", "--config", "encryption=none"), "only be set at topic creation"),
        (("topic", "create", "odd", *both), "encryption=per-key needs replication.mode=partition"),
        (("forget", "open", "--key", "ann"), "encryption=per-key"),
        (("forget", "nowhere", "--key", "ann"), "no such topic"),
        (("forget", "closed"), "--key KEY"),
        (("forget", "closed", "--keys-from", "/none"), "cannot read"),
    ):
        refused = run(*words, "--bootstrap", node.bootstrap)
        assert refused.returncode != 0 and reason in refused.stderr, (words, refused.stderr)
    keys = subprocess.run(
        [BINARY, "forget", "closed", "--keys-from", "-", "--bootstrap", node.bootstrap],
        input="ann\nbob\n", capture_output=True, text=True, timeout=PATIENCE_S,
    )
    assert keys.returncode == 0 and "that 2 keys may have had" in keys.stdout, keys.stderr
    command = [BINARY, "produce", "closed", "--bootstrap", node.bootstrap]
    keyless = subprocess.run(command, input="no key\n", capture_output=True, text=True, timeout=PATIENCE_S)
    assert keyless.returncode != 0 and "needs a key in every record" in keyless.stderr


def test_a_file_of_keys_may_come_from_windows(node, tmp_path):
    create(node.bootstrap, "listed")
    produce(node.bootstrap, "listed", [("ann", "x"), ("bob", "y")])
    (tmp_path / "gone.txt").write_bytes(b"\xef\xbb\xbfann\r\nbob\r\n\r\n")
    said = done("forget", "listed", "--keys-from", tmp_path / "gone.txt", "--bootstrap", node.bootstrap)
    assert "that 2 keys may have had" in said
    assert consume(node.bootstrap, "listed", 2) == [("ann", None), ("bob", None)]


@pytest.mark.full
def test_a_dropped_table_that_keeps_its_values_does_not_stop_a_long_list_of_keys(tmp_path):
    with Node(tmp_path) as node:
        at = ("--bootstrap", node.bootstrap)
        done("sql", *at, "-c", "CREATE TABLE reused (n INT)", "-c", "DROP TABLE reused")
        create(node.bootstrap, "reused")
        produce(node.bootstrap, "reused", [("zoe", SECRET)])
        # The last key needs a second request.
        (tmp_path / "keys").write_text("\n".join([*map(str, range(10_000)), "zoe"]))
        failed = run("forget", "reused", "--keys-from", tmp_path / "keys", *at)
        assert failed.returncode == 1 and "keeps its values" in failed.stderr
        assert consume(node.bootstrap, "reused", 1) == [("zoe", None)]


def test_forgetting_takes_the_right_to_delete_and_is_written_down(node):
    owner = f"unix:{node.data}/dlog.sock"
    create(node.bootstrap, "watched")
    produce(node.bootstrap, "watched", [("ann", "x")])
    rights = [word for operation in ("read", "write", "describe") for word in ("-o", operation)]
    done("acl", "add", "--allow", "ANONYMOUS", *rights, "-t", "*", "--bootstrap", owner)
    refused = run("forget", "watched", "--key", "ann", "--bootstrap", node.bootstrap)
    assert refused.returncode != 0 and "TOPIC_AUTHORIZATION_FAILED" in refused.stderr
    done("forget", "watched", "--key", "ann", "--bootstrap", owner)
    lines = done("consume", "__audit", "--format", "%v\\n", "--bootstrap", owner).splitlines()
    events = [json.loads(line) for line in lines if "ForgetKeys" in line and '"change"' in line]
    assert [event["outcome"] for event in events] == ["TOPIC_AUTHORIZATION_FAILED", "done"]
    assert events[-1]["resources"] == "topic:watched"
