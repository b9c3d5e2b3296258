"""docs/guides/cluster/migrate-from-kafka.md: its steps with the real Apache Kafka, and its lists of settings."""

import fnmatch
import json
import re
import subprocess
import threading

import confluent_kafka
import pytest
from apache_kafka import JARS, Kafka
from confluent_kafka.admin import AdminClient, NewTopic
from mirrors import commit, committed, dlog, mirror, records
from node import ROOT, Node
from waiting import eventually

NAME = re.compile(r"`([a-z0-9.*]+)`")
PAGE = (ROOT / "docs/guides/cluster/migrate-from-kafka.md").read_text()
SAME, _, TABLE = PAGE.partition("### Settings with the same name")[2].partition("| Kafka setting | DLog equivalent |")
SAME_NAMES = [name for name in NAME.findall(SAME) if name != "*"]
ROWS = [[NAME.findall(cell) for cell in line.split("|")[1:3]] for line in TABLE.strip().splitlines()[1:]]
OTHER_NAMES = [name for kafkas, _ in ROWS for name in kafkas]

PRINT_NAMES = """
public class Names {
    public static void main(String[] words) {
        kafka.server.KafkaConfig.configDef().configKeys().forEach((name, key) -> {
            if (!key.internalConfig) System.out.println("broker " + name);
        });
        org.apache.kafka.storage.internals.log.LogConfig.nonInternalConfigNames()
            .forEach(name -> System.out.println("topic " + name));
    }
}
"""


def test_the_page_leads_to_settings_that_exist():
    flags = re.findall(r"^ +--([a-z0-9-]+)", dlog("serve", "--help-all").stdout, re.M)
    ours = {flag.replace("-", ".") for flag in flags}
    assert len(SAME_NAMES) > 50 and len(ROWS) > 20
    assert {*SAME_NAMES, *(name for _, names in ROWS for name in names)} - ours == set()
    assert [name for pattern in OTHER_NAMES for name in fnmatch.filter(ours, pattern)] == []


@pytest.mark.full
def test_the_page_has_each_of_kafkas_settings_once(tmp_path):
    (tmp_path / "Names.java").write_text(PRINT_NAMES)
    printed = subprocess.check_output(["java", "-cp", f"{JARS}/*", tmp_path / "Names.java"], text=True)
    brokers, topics = (re.findall(rf"^{kind} (\S+)$", printed, re.M) for kind in ("broker", "topic"))
    listed = {pattern: fnmatch.filter(brokers, pattern) for pattern in SAME_NAMES + OTHER_NAMES}
    assert [pattern for pattern, names in listed.items() if not names] == []
    assert sorted(name for names in listed.values() for name in names) == sorted(brokers)
    compatibility = (ROOT / "docs/reference/kafka-compatibility.md").read_text()
    assert topics and [name for name in topics if f"| `{name}` |" not in compatibility] == []


def fill(kafka: Kafka) -> confluent_kafka.Producer:
    """Makes a compacted topic with gaps, one that starts inside a batch, and one with transactions."""
    address = {"bootstrap.servers": kafka.bootstrap}
    admin = AdminClient(address)
    compact = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01"}
    topics = [NewTopic("compacted", 1, 1, config=compact), NewTopic("trimmed", 1, 1), NewTopic("atomic", 2, 1)]
    for made in admin.create_topics(topics).values():
        made.result()
    producer = confluent_kafka.Producer(address | {"compression.type": "lz4", "linger.ms": 200})
    for number in range(100):
        producer.produce("trimmed", str(number))
    producer.produce("compacted", "kept", key="first")

    def has_gaps() -> bool:
        for number in range(20):
            producer.produce("compacted", str(number), key=str(number % 5))
        producer.flush()
        kept = records(kafka, "compacted")
        return len(kept) + 40 < kept[-1]["offset"]

    eventually(has_gaps, "Kafka has compacted")
    dlog("topic", "erase", "trimmed", "--partition", 0, "--before", 42, "--bootstrap", kafka.bootstrap)
    atomic = confluent_kafka.Producer(address | {"transactional.id": "billing", "transaction.timeout.ms": 600_000})
    atomic.init_transactions()
    for outcome in ("committed", "aborted", "committed", "open"):
        atomic.begin_transaction()
        for partition in range(2):
            atomic.produce("atomic", outcome, partition=partition)
        atomic.flush()
        if outcome != "open":
            atomic.commit_transaction() if outcome == "committed" else atomic.abort_transaction()
    return atomic


@pytest.mark.full
def test_topics_and_groups_move_from_kafka(tmp_path):
    settings = {
        "log.cleaner.backoff.ms": "200", "log.retention.hours": "-1", "log.cleaner.dedupe.buffer.size": "4000000",
        "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
    }
    with Kafka(tmp_path / "kafka", settings, heap="256m") as kafka, Node(tmp_path / "node") as node:
        atomic = fill(kafka)
        commit(kafka, "readers", "trimmed", 50)
        mirror("", kafka, node, "--once", "--users")
        assert json.loads(mirror("status", kafka, node, "--json").stdout)["lag"] == 2
        assert "retention.ms = -1" in dlog("config", "get", "--topic", "trimmed", "-b", node.bootstrap).stdout
        assert "transactions are open" in mirror("failover", kafka, node, "--quiet-ms", 0, code=1).stderr
        atomic.commit_transaction()

        is_over = threading.Event()

        def write_on() -> None:
            while not is_over.wait(0.1):
                dlog("produce", "trimmed", "--bootstrap", kafka.bootstrap, lines="late\n")

        writer = threading.Thread(target=write_on)
        writer.start()
        try:
            assert "stop the producers" in mirror("failover", kafka, node, code=1).stderr
        finally:
            is_over.set()
            writer.join()
        dlog("produce", "trimmed", "--bootstrap", node.bootstrap, lines="refused\n", code=1)

        for _ in range(2):
            assert "failed over atomic" in mirror("failover", kafka, node, "--quiet-ms", 100).stdout
        for topic in ("trimmed", "atomic"):
            assert records(node, topic) == records(kafka, topic)
        assert records(node, "trimmed")[0]["offset"] == 42
        copied = records(node, "compacted")
        assert len(copied) < copied[-1]["offset"] and all(one in copied for one in records(kafka, "compacted"))
        read = dlog("consume", "atomic", "--isolation", "read_committed", "--bootstrap", node.bootstrap).stdout
        assert sorted(read.split()) == ["committed"] * 4 + ["open"] * 2
        assert committed(node, "readers", "trimmed") == 50
        dlog("produce", "atomic", "--bootstrap", node.bootstrap, lines="new\n")
