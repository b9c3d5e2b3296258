"""The three programs of docs/guides/sql/apache-flink-and-kafka-streams.md count one topic, and agree with a model."""

import collections
import datetime
import json
import pathlib
import random
import re
import time

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from node import ROOT, Node
from sql_clients import connect
from stream_peers import FLINK_SQL, Jvm, json_values
from waiting import PATIENCE_S, eventually

EXAMPLES = ROOT / "examples/clicks-per-minute"
CREATE_TABLE, CREATE_VIEW = (EXAMPLES / "dlog.sql").read_text().split("\n\n")
PARTITIONS = 4
MINUTE_MS = 60_000
LIGHT_JVM = ["-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Clicks:
    """Writes the topic `clicks`. `counts` is the model: clicks by user and start of the minute."""

    def __init__(self, node: Node):
        self.node = node
        self.producer = Producer({"bootstrap.servers": node.bootstrap})
        self.random = random.Random(1)
        self.counts: collections.Counter[tuple[int, int]] = collections.Counter()
        self.now_ms = (int(time.time()) - 3600) * 1000

    def write(self, count: int = 3000) -> None:
        """Ten clicks a second, each up to 3 seconds late."""
        for number in range(count):
            self.now_ms += 100
            user, ts = self.random.randrange(50), self.now_ms - self.random.randrange(3000)
            click = {"user_id": user, "page": "/", "ts": ts}
            self.producer.produce("clicks", json.dumps(click), partition=number % PARTITIONS)
            self.counts[user, ts - ts % MINUTE_MS] += 1
        assert self.producer.flush(PATIENCE_S) == 0

    def write_until_mid_minute(self) -> None:
        """Afterwards every minute but the last is over, also for a watermark that is some seconds behind."""
        self.write(3000 + (30_000 - self.now_ms) % MINUTE_MS // 100)

    def closed_counts(self) -> dict[tuple[int, int], int]:
        return {(user, start): count for (user, start), count in self.counts.items() if start + MINUTE_MS < self.now_ms}


@pytest.fixture(scope="module")
def clicks(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node"), {"group-initial-rebalance-delay-ms": "0"}) as node:
        with connect(node) as sql:
            sql.execute(CREATE_TABLE)
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        outputs = [NewTopic(f"clicks_per_minute_{engine}", 1) for engine in ("flink", "streams")]
        for created in admin.create_topics(outputs).values():
            created.result(PATIENCE_S)
        written = Clicks(node)
        written.write_until_mid_minute()
        yield written


def milliseconds(moment: int | str) -> int:
    """Flink writes a time as text, in UTC."""
    if isinstance(moment, int):
        return moment
    return int(datetime.datetime.fromisoformat(moment).replace(tzinfo=datetime.UTC).timestamp()) * 1000


def expect_counts(node: Node, topic: str, wanted: dict, is_table: bool, jvm: Jvm | None = None) -> None:
    """Waits until the topic has one row for each count, and no other row."""
    wanted_rows = sorted(wanted.items())

    def counts() -> list:
        has_exited = jvm and jvm.process.poll() is not None
        rows = json_values(node, topic, is_table)
        found = sorted(((row["user_id"], milliseconds(row["window_start"])), row["clicks"]) for row in rows)
        assert found == wanted_rows or not has_exited, jvm.log
        return found

    eventually(counts, f"{topic} has all counts", equals=wanted_rows)


def copy_for(node: Node, name: str, folder: pathlib.Path) -> pathlib.Path:
    """Copies an example, with the node's address."""
    (folder / name).write_text((EXAMPLES / name).read_text().replace("127.0.0.1:9092", node.bootstrap))
    return folder / name


def test_the_page_shows_the_programs_that_run_here():
    page = (ROOT / "docs/guides/sql/apache-flink-and-kafka-streams.md").read_text()
    shown = re.findall(r"^```(?:sql|java)\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    assert sorted(shown) == sorted(file.read_text() for file in EXAMPLES.iterdir())


def test_a_live_view_counts_old_and_new_clicks(clicks):
    with connect(clicks.node) as sql:
        sql.execute(CREATE_VIEW)
    expect_counts(clicks.node, "clicks_per_minute", clicks.counts, is_table=True)
    clicks.write_until_mid_minute()
    expect_counts(clicks.node, "clicks_per_minute", clicks.counts, is_table=True)


def test_flink_counts_old_and_new_clicks_of_the_minutes_that_are_over(clicks, tmp_path):
    with Jvm(tmp_path, "flink", FLINK_SQL, LIGHT_JVM) as flink:
        flink.send(str(copy_for(clicks.node, "flink.sql", tmp_path)))
        expect_counts(clicks.node, "clicks_per_minute_flink", clicks.closed_counts(), is_table=False, jvm=flink)
        clicks.write_until_mid_minute()
        expect_counts(clicks.node, "clicks_per_minute_flink", clicks.closed_counts(), is_table=False, jvm=flink)


def test_streams_counts_old_and_new_clicks(clicks, tmp_path):
    with Jvm(tmp_path, "frameworks", copy_for(clicks.node, "ClicksPerMinute.java", tmp_path), LIGHT_JVM) as streams:
        expect_counts(clicks.node, "clicks_per_minute_streams", clicks.counts, is_table=True, jvm=streams)
        clicks.write_until_mid_minute()
        expect_counts(clicks.node, "clicks_per_minute_streams", clicks.counts, is_table=True, jvm=streams)
