"""Backups and mirrors of a topic with partitioning=range."""

import json

import pytest
from backup_test import boundary
from dlog_command import dlog
from key_order import by_key, keyed_lines
from mirrors import mirror
from node import Node
from waiting import eventually

SMALL = {"cores": "1", "offsets-topic-num-partitions": "1", "group-initial-rebalance-delay-ms": "0"}


@pytest.fixture
def east(tmp_path):
    with Node(tmp_path / "east", SMALL) as node:
        dlog(node, "topic", "create", "t", "--partitions", 1, "-c", "partitioning=range")
        write(node, "t", 0)
        yield node


def write(site, topic: str, first: int) -> None:
    dlog(site, "produce", topic, "-K", ":", text=keyed_lines(range(first, first + 50)))


def barriers(site, topic: str) -> list[int | None]:
    (described,) = json.loads(dlog(site, "topic", "describe", topic, "--json"))
    return [each["barrier"] for each in described["ranges"]]


def check_order(site, topic: str, values: list[int]) -> None:
    for words in [], ["--group", f"{topic}-{len(values)}"]:
        assert by_key(dlog(site, "consume", topic, *words).split()) == by_key(values)


def test_a_restore_to_an_earlier_time_shortens_the_barrier(east, tmp_path):
    earlier = boundary()
    write(east, "t", 50)
    dlog(east, "topic", "split", "t", 0)
    write(east, "t", 100)
    dlog(east, "backup", "create", tmp_path / "saved", "--no-secrets")
    for name, words, barrier, end in ("whole", [], 100, 150), ("early", ["--to", earlier], 50, 50):
        dlog(east, "backup", "restore", tmp_path / "saved", "t", "--as", name, *words)
        eventually(lambda name=name: barriers(east, name), equals=[barrier, None, None])
        write(east, name, 200)
        check_order(east, name, [*range(end), *range(200, 250)])


def test_a_mirror_follows_changes_and_makes_its_own_after_a_failover(east, tmp_path):
    with Node(tmp_path / "west", SMALL) as west:
        mirror("", east, west, "--once")
        dlog(east, "topic", "split", "t", 0)
        write(east, "t", 50)
        mirror("", east, west, "--once")
        check_order(west, "t", [*range(100)])
        assert "is a mirror" in dlog(west, "topic", "split", "t", 1, code=1)
        dlog(east, "topic", "split", "t", 1)  # The mirror never sees this change, or the records after it.
        write(east, "t", 100)
        east.kill()
        mirror("failover", east, west, "--force", "--yes")
        eventually(lambda: barriers(west, "t"), equals=[50, None, None])
        dlog(west, "topic", "merge", "t", 1, 2)
        write(west, "t", 200)
        check_order(west, "t", [*range(100), *range(200, 250)])


def test_a_restore_to_a_time_before_ddl_keeps_the_ranges(east, tmp_path):
    dlog(east, "sql", "-c", "CREATE TABLE r (a INT) WITH (partitioning = 'range')")
    earlier = boundary()
    dlog(east, "sql", "-c", "ALTER TABLE r ADD COLUMN b INT")
    dlog(east, "topic", "split", "r", 0)
    dlog(east, "backup", "create", tmp_path / "saved", "--no-secrets")
    dlog(east, "backup", "restore", tmp_path / "saved", "r", "--as", "early", "--to", earlier)
    eventually(lambda: barriers(east, "early"), equals=barriers(east, "r"))
