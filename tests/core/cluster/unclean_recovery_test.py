"""Real processes lose their quorum by kill -9 and are rescued, and the lost nodes come back."""

import json
import pathlib
import random
import subprocess
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from node import BINARY, Node, NodeCluster
from waiting import PATIENCE_S, eventually

SMALL = {"offsets-topic-num-partitions": "2", "transaction-state-log-num-partitions": "1"}


def dlog(*words: str, code: int = 0) -> str:
    ended = subprocess.run(
        [BINARY, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=PATIENCE_S
    )
    assert ended.returncode == code, ended
    return ended.stdout + ended.stderr if code else ended.stdout


def values(kind: str, count: int) -> list[bytes]:
    return [f"{kind}{number}".encode() for number in range(count)]


def write(node: Node, records: list[bytes]) -> None:
    command = [BINARY, "produce", "t", "--quiet", "-b", node.bootstrap, "--timeout-ms", "90000"]
    subprocess.run(command, input=b"\n".join(records) + b"\n", check=True, timeout=PATIENCE_S)


def read(node: Node, count: int, **settings: str) -> list[bytes]:
    """From the offset of the group "billing", which it commits."""
    own = {"bootstrap.servers": node.bootstrap, "group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(own | {"enable.auto.commit": False} | settings)
    consumer.assign([confluent_kafka.TopicPartition("t", 0)])
    got: list[bytes] = []

    def has_all() -> bool:
        got.extend(message.value() for message in consumer.consume(1000, 0.05) if message.error() is None)
        return len(got) >= count

    eventually(has_all, f"{count} records are read")
    consumer.commit(asynchronous=False)
    consumer.close()
    return got


def await_replicas(node: Node) -> None:
    dlog("cluster", "status", "--wait", "-b", node.bootstrap)


def on_disk(node: Node, folder: str = "topics") -> bytes:
    files = sorted(pathlib.Path(node.data).glob(f"{folder}/t/0-*/*.log"))
    return b"".join(file.read_bytes().rstrip(b"\0") for file in files)


def await_rescue(node: Node) -> dict:
    """A node takes a moment to miss the others, and until then a partition has its quorum."""

    def is_planned() -> bool:
        command = [BINARY, "cluster", "recover", "--dry-run", "--json", "-b", node.bootstrap]
        ended = subprocess.run(command, capture_output=True, timeout=PATIENCE_S)
        plan = json.loads(ended.stdout)["partitions"] if ended.returncode == 0 else []
        return any(one["topic"] == "t" for one in plan) and all(one["error"] is None for one in plan)

    eventually(is_planned, "the partition can be rescued")
    assert "nothing was changed" in dlog("cluster", "recover", "-b", node.bootstrap, code=1)
    return json.loads(dlog("cluster", "recover", "--yes", "--json", "-b", node.bootstrap))


def test_one_node_of_three_goes_on_alone_and_the_others_count_what_was_lost(tmp_path):
    with NodeCluster(tmp_path, settings=SMALL, steady_leaders=False) as cluster:
        survivor, *others = cluster.nodes.values()
        dlog("topic", "create", "t", "--partitions", "1", "-b", survivor.bootstrap)
        write(survivor, values("kept", 10))
        assert read(survivor, 10) == values("kept", 10)
        await_replicas(survivor)
        assert "is in use" in dlog("cluster", "recover", "--data-dir", str(survivor.data), "--yes", code=1)
        survivor.kill()
        write(others[0], values("lost", 5))
        eventually(lambda: all(b"lost4" in on_disk(node) for node in others), "both have the records")
        for node in others:
            node.kill()

        assert "--data-dir" in dlog("cluster", "recover", "-b", survivor.bootstrap, code=3)
        said = dlog("cluster", "recover", "--data-dir", str(survivor.data), code=1)
        assert "only controller" in said and "nothing was changed" in said
        assert "__consumer_offsets" not in said and "group and transaction state" in said
        dlog("cluster", "recover", "--data-dir", str(survivor.data), "--yes")
        survivor.start()
        assert "`dlog cluster recover` first" in dlog("cluster", "remove", "3", "-b", survivor.bootstrap, code=1)
        rescued = {one["topic"]: one for one in await_rescue(survivor)["partitions"]}
        assert (rescued["t"]["end"], rescued["t"]["may_lose"], rescued["t"]["error"]) == (10, True, None)
        survivor.kill()
        survivor.start()
        write(survivor, values("new", 7))
        assert read(survivor, 7) == values("new", 7)

        for node in others:
            node.start(0)
        await_replicas(survivor)
        for node in others:
            node.wait_until_ready()
            assert node.metric("dlog_rescue_lost_records_total") >= 5
            node.wait_for_log("topic=t partition=0 records=5 from_offset=10 to_offset=15")
            assert b"lost4" in on_disk(node, "lost/*/topics")
            assert on_disk(node) == on_disk(survivor)
        # These have started again within their processes.
        assert [node.stop() for node in others] == [0, 0]


def leave_only(survivor: Node, others: list[Node]) -> None:
    for node in others:
        node.kill()
    survivor.start()


def five_nodes(folder: pathlib.Path, **config: str) -> NodeCluster:
    """With the topic "t" on nodes 3, 4 and 5. Groups and transactions have a replica on every node."""
    everywhere = {"offsets-topic-replication-factor": "5", "transaction-state-log-replication-factor": "5"}
    cluster = NodeCluster(folder, 5, SMALL | everywhere, steady_leaders=False)
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    topic = confluent_kafka.admin.NewTopic("t", 1, replica_assignment=[[3, 4, 5]], config=config)
    admin.create_topics([topic])["t"].result(PATIENCE_S)
    return cluster


@pytest.mark.full
def test_a_group_that_had_read_lost_records_is_moved_back_and_a_lost_commit_can_be_aborted(tmp_path):
    with five_nodes(tmp_path) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        write(first, values("kept", 10))
        producer = confluent_kafka.Producer({"bootstrap.servers": first.bootstrap, "transactional.id": "orders"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("t", b"half")
        assert producer.flush(PATIENCE_S) == 0
        eventually(lambda: b"half" in on_disk(survivor), "the survivor has the record")
        survivor.kill()
        producer.commit_transaction(PATIENCE_S)
        write(first, values("lost", 5))
        assert len(read(first, 16)) == 16
        leave_only(survivor, others)

        outcome = await_rescue(first)
        assert [(one["end"], one["open_transaction"]) for one in outcome["partitions"]] == [(11, 10)]
        assert [(one["group"], one["lost"], one["moved"]) for one in outcome["groups"]] == [("billing", 6, True)]
        write(first, values("new", 20))
        assert "10" in dlog("txn", "find-hanging", "t", "--quiet-for-ms", "0", "-b", first.bootstrap)
        dlog("txn", "abort", "--topic", "t", "--partition", "0", "--start-offset", "10", "-b", first.bootstrap)
        assert read(first, 20) == values("new", 20)


@pytest.mark.full
@pytest.mark.parametrize("way", ["setting", "ElectLeaders"])
def test_clients_go_on_after_an_unclean_election_while_nodes_are_killed(tmp_path, way):
    rng = random.Random(way)
    config = {"unclean.leader.election.enable": "true"} if way == "setting" else {}
    with five_nodes(tmp_path, **config) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        settings = {"bootstrap.servers": first.bootstrap}
        producer = confluent_kafka.Producer(settings | {"enable.idempotence": True})
        consumer = confluent_kafka.Consumer(settings | {"group.id": "g", "auto.offset.reset": "earliest"})
        consumer.assign([confluent_kafka.TopicPartition("t", 0, 0)])
        got: list[bytes] = []

        def has_read(last: bytes) -> bool:
            got.extend(message.value() for message in consumer.consume(1000, 0.05) if message.error() is None)
            return got[-1:] == [last]

        def send(records: list[bytes]) -> None:
            failures = []
            for record in records:
                producer.produce("t", record, on_delivery=lambda error, _: error and failures.append(error))
            assert producer.flush(PATIENCE_S) == 0 and failures == []

        send(values("kept", 10))
        await_replicas(first)
        survivor.kill()
        send(values("lost", 5))
        eventually(lambda: has_read(b"lost4"), "the consumer has the records that will be lost")
        leave_only(survivor, others)
        if way == "ElectLeaders":
            admin = confluent_kafka.admin.AdminClient(settings)
            unclean, place = confluent_kafka.ElectionType.UNCLEAN, confluent_kafka.TopicPartition("t", 0)
            eventually(
                lambda: list(admin.elect_leaders(unclean, [place]).result(PATIENCE_S).values()),
                "an election",
                equals=[None],
            )
        # As with Kafka, the producer is told that records are lost which it had acknowledgements for.
        with pytest.raises(confluent_kafka.KafkaException, match="OUT_OF_ORDER_SEQUENCE_NUMBER"):
            send([b"refused"])
        producer = confluent_kafka.Producer(settings | {"enable.idempotence": True})
        new = values("new", 60)
        send(new[:20])
        for node in others:
            node.start(0)
        for begin in range(20, 60, 10):
            time.sleep(rng.uniform(0, 1))
            victim = rng.choice([survivor, *others])
            victim.kill()
            victim.start(0)
            send(new[begin : begin + 10])
        await_replicas(first)

        # The consumer notices by the leader epoch where the log was cut (KIP-320).
        eventually(lambda: has_read(new[-1]), "the consumer has the new records")
        consumer.close()
        assert got == values("kept", 10) + values("lost", 5) + new
        assert on_disk(others[0]) == on_disk(others[1]) == on_disk(survivor)
        assert b"lost" not in on_disk(survivor)
