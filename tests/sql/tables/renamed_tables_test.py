"""What Kafka's clients and the command line see when SQL renames, drops or truncates a table."""

import json

import drivers
import pytest
from node import BINARY, Node


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("renamed")) as made:
        yield made


def dlog(node: Node, *words: str) -> str:
    return drivers.run([BINARY, *words, "--bootstrap", node.bootstrap])


def consume(node: Node, topic: str) -> list[int]:
    read = drivers.run(["kcat", "-b", node.bootstrap, "-C", "-t", topic, "-o", "beginning", "-e", "-q"])
    return [json.loads(line)["n"] for line in read.splitlines()]


def listed(node: Node) -> set[str]:
    return {topic["topic"] for topic in json.loads(drivers.run(["kcat", "-b", node.bootstrap, "-L", "-J"]))["topics"]}


def test_a_dropped_table_is_listed_only_on_request_and_can_be_deleted(node):
    dlog(node, "sql", "-c", "CREATE TABLE old (n INT); INSERT INTO old VALUES (1)")
    dlog(node, "sql", "-c", "ALTER TABLE old RENAME TO new")
    assert consume(node, "new") == [1]
    assert "old" not in listed(node)
    dlog(node, "sql", "-c", "DROP TABLE new")
    [dropped] = json.loads(dlog(node, "topic", "list", "--dropped", "--json"))
    assert dropped["name"] == "new"
    assert not listed(node) & {"new", dropped["reserved_name"]}
    dlog(node, "topic", "delete", dropped["reserved_name"])
    assert dlog(node, "topic", "list", "--dropped") == ""


def test_a_consumer_starts_after_the_truncated_records(node):
    dlog(node, "sql", "-c", "CREATE TABLE events (n INT); INSERT INTO events VALUES (1)")
    dlog(node, "sql", "-c", "TRUNCATE events")
    dlog(node, "sql", "-c", "INSERT INTO events VALUES (2)")
    assert consume(node, "events") == [2]
