"""`dlog txn`, and transactions in `dlog produce` and `dlog consume`."""

import json

import confluent_kafka
import pytest
from clients_test import make
from dlog_command import dlog
from waiting import PATIENCE_S, eventually


def committed(broker, topic: str) -> str:
    return dlog(broker, "consume", topic, "--isolation", "read_committed")


@pytest.fixture
def open_producer(broker, topic):
    """One that has a record in an open transaction under the topic's name."""
    make(broker, topic)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "transactional.id": topic})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce(topic, "open")
    producer.flush(PATIENCE_S)
    return producer


def test_lines_are_written_in_one_transaction_or_in_several(broker, topic):
    make(broker, topic)
    lines = "".join(f"{i}\n" for i in range(25))
    dlog(broker, "produce", topic, "--quiet", "--transactional-id", topic, text=lines)
    eventually(lambda: committed(broker, topic), "the marker follows the commit", equals=lines)
    several = ["--transactional-id", topic, "--transaction-records", "10"]
    dlog(broker, "produce", topic, "--quiet", *several, text=lines)
    eventually(lambda: committed(broker, topic), "the last marker follows its commit", equals=lines * 2)


def test_a_file_that_cannot_be_read_to_its_end_leaves_nothing(broker, topic, tmp_path):
    make(broker, topic)
    (tmp_path / "lines").write_text("a\nb\n")
    files = [str(tmp_path / "lines"), str(tmp_path)]
    said = dlog(broker, "produce", topic, *files, "--quiet", "--transactional-id", topic, code=1)
    assert "the transaction was aborted" in said
    assert committed(broker, topic) == ""


def test_an_open_transaction_is_listed_described_and_aborted_by_its_name(broker, topic, open_producer):
    listed = json.loads(dlog(broker, "txn", "list", "--state", "Ongoing", "--json"))
    assert topic in [one["id"] for one in listed]
    assert topic not in dlog(broker, "txn", "list", "--state", "CompleteCommit")
    assert topic not in dlog(broker, "txn", "list", "--open-for-ms", "3600000")
    (described,) = json.loads(dlog(broker, "txn", "describe", topic, "--json"))
    assert (described["state"], described["partitions"]) == ("Ongoing", [{"topic": topic, "partition": 0}])
    assert f"{topic}  state=Ongoing" in dlog(broker, "txn", "describe", topic)
    assert dlog(broker, "txn", "abort", topic) == f"{topic} has no open transaction any more\n"
    assert topic not in dlog(broker, "txn", "list", "--state", "Ongoing")
    with pytest.raises(confluent_kafka.KafkaException) as refused:
        open_producer.commit_transaction(PATIENCE_S)
    assert refused.value.args[0].fatal()
    assert committed(broker, topic) == ""


def test_a_transaction_is_aborted_by_its_place(broker, topic, open_producer):
    assert dlog(broker, "txn", "find-hanging", topic, "--quiet-for-ms", "0") == "no hanging transactions\n"
    place = ["--topic", topic, "--partition", "0", "--start-offset"]
    assert "no open transaction begins at offset 7" in dlog(broker, "txn", "abort", *place, "7", code=1)
    dlog(broker, "produce", topic, "--quiet", text="behind it\n")
    assert committed(broker, topic) == ""
    dlog(broker, "txn", "abort", *place, "0")
    assert committed(broker, topic) == "behind it\n"


def test_mistakes_are_told_with_what_to_do(broker, topic):
    assert "no such transactional id" in dlog(broker, "txn", "describe", topic, code=1)
    assert "no such transactional id" in dlog(broker, "txn", "abort", topic, code=1)
    assert 'state "Open"' in dlog(broker, "txn", "list", "--state", "Open", code=1)
    assert "--partition and --start-offset" in dlog(broker, "txn", "abort", code=2)
    assert "--transactional-id" in dlog(broker, "produce", topic, "--transaction-records", "5", code=2)
