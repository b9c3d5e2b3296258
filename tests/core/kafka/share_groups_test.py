"""Share groups (KIP-932) and streams groups (KIP-1071), with single requests and with unmodified clients."""

import collections
import contextlib
import json
import pathlib
import subprocess
import uuid

import confluent_kafka
import pytest
from dlog_command import dlog
from drivers import CACHE, CLIENTS, HERE, built_by_one, console, is_newer, run
from messages import Client
from node import Node, NodeCluster
from waiting import PATIENCE_S, eventually
from wire import decode_batches

ACCEPT, RELEASE, REJECT = 1, 2, 3
TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, NON_EMPTY_GROUP, INVALID_RECORD_STATE = 29, 30, 68, 121
GROUP_ID_NOT_FOUND, SHARE_SESSION_NOT_FOUND = 69, 122
DEAD_LETTERS = "errors.deadletterqueue.topic.name=dlq.jobs"
COPIES = "errors.deadletterqueue.copy.record.enable=true"
BRISK = {
    f"group-{kind}-{name}": value
    for kind in ("share", "streams")
    for name, value in (("heartbeat-interval-ms", "500"), ("session-timeout-ms", "6000"))
}


def java(name: str, jars: str) -> list[str]:
    classes, source, path = CACHE / f"probe-{name}", HERE / f"java/{name}.java", f"{CACHE}/jars/{jars}/*"
    with built_by_one(f"probe-{name}"):
        if not is_newer(classes / f"{name}.class", source):
            run(["javac", "-d", str(classes), "-cp", path, str(source)])
    return ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classes}:{path}", name]


def produce(place, topic: str, values: list[str]) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": place.bootstrap, "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value, key=value)
    assert producer.flush(PATIENCE_S) == 0


class Reader:
    """Collects the committed records of a topic."""

    def __init__(self, place, topic: str, partitions: int = 1):
        self.consumer = confluent_kafka.Consumer({"bootstrap.servers": place.bootstrap, "group.id": "reader"})
        self.consumer.assign([confluent_kafka.TopicPartition(topic, number, 0) for number in range(partitions)])
        self.records = []

    def __call__(self) -> list:
        self.records += [record for record in self.consumer.consume(1000, 0.1) if not record.error()]
        return self.records


class Member:
    """A share consumer of partition 0 that sends single requests."""

    def __init__(self, node: Node, topic: str = "jobs", group: str = "g", partition: int = 0):
        self.client, self.epoch, self.partition = Client(node.bootstrap), 0, partition
        self.names = {"GroupId": group, "MemberId": uuid.uuid4().hex}
        self.client.ask("FindCoordinator", 4, CoordinatorKeys=[group])
        joined = eventually(
            lambda: self.client.ask("ShareGroupHeartbeat", 1, SubscribedTopicNames=[topic], **self.names),
            until=lambda response: response["ErrorCode"] == 0,
        )
        self.topic_id = joined["Assignment"]["TopicPartitions"][0]["TopicId"]

    def send(self, api: str, batches: list[dict], **more) -> dict:
        partitions = [{"PartitionIndex": self.partition, "AcknowledgementBatches": batches}]
        topics = [{"TopicId": self.topic_id, "Partitions": partitions}]
        response = self.client.ask(api, 2, ShareSessionEpoch=self.epoch, Topics=topics, **self.names, **more)
        self.epoch += 1
        return response["Responses"][0]["Partitions"][0] if response["Responses"] else response

    def poll(self, count: int = 100, wait_ms: int = 30_000) -> dict:
        return self.send("ShareFetch", [], MaxWaitMs=wait_ms, MaxRecords=count, ShareAcquireMode=1)

    def fetch(self, count: int = 100) -> list[tuple[int, str, int]]:
        """Waits for records. Returns the offset, value and delivery count of each."""
        partition = self.poll(count)
        values = {record.offset: record.value for record in decode_batches(partition["Records"])}
        return [
            (offset, values[offset].decode(), span["DeliveryCount"])
            for span in partition["AcquiredRecords"]
            for offset in range(span["FirstOffset"], span["LastOffset"] + 1)
        ]

    def acknowledge(self, first: int, *types: int) -> int:
        batch = {"FirstOffset": first, "LastOffset": first + len(types) - 1, "AcknowledgeTypes": list(types)}
        return self.send("ShareAcknowledge", [batch])["ErrorCode"]

    def leave(self) -> None:
        assert self.client.ask("ShareGroupHeartbeat", 1, MemberEpoch=-1, **self.names)["ErrorCode"] == 0
        self.client.__exit__()


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path / "node", BRISK) as running:
        dlog(running, "topic", "create", "jobs")
        dlog(running, "config", "set", "--group", "g", "share.auto.offset.reset=earliest")
        yield running


def test_records_are_accepted_released_or_dead_lettered_and_a_restart_keeps_that(node):
    dlog(node, "config", "set", "--group", "g", DEAD_LETTERS, COPIES, "share.delivery.count.limit=2")
    produce(node, "jobs", ["a", "b", "c", "d", "e"])
    first, second = Member(node), Member(node)
    assert [offset for offset, _, _ in first.fetch(4)] == [0, 1, 2, 3]
    assert second.acknowledge(0, ACCEPT) != 0
    assert first.acknowledge(1, ACCEPT, RELEASE, REJECT) == 0
    second = Member(node)
    assert second.fetch(1) == [(2, "c", 2)]
    assert second.acknowledge(0, ACCEPT) == INVALID_RECORD_STATE
    assert second.acknowledge(2, RELEASE) == 0
    dead = eventually(Reader(node, "dlq.jobs"), until=lambda records: len(records) == 2)
    assert [record.value() for record in dead] == [b"d", b"c"]
    assert dict(dead[1].headers()) == {
        "__dlq.errors.topic": b"jobs",
        "__dlq.errors.partition": b"0",
        "__dlq.errors.offset": b"2",
        "__dlq.errors.group": b"g",
        "__dlq.errors.delivery.count": b"2",
        "__dlq.errors.message": b"The record reached the delivery limit.",
    }

    def lag() -> int:
        offsets = second.client.ask("DescribeShareGroupOffsets", 1, Groups=[{"GroupId": "g", "Topics": None}])
        return offsets["Groups"][0]["Topics"][0]["Partitions"][0]["Lag"]

    eventually(lag, equals=2)
    assert node.metric("dlog_share_dead_letters_total") == 2
    described = json.loads(dlog(node, "group", "describe", "g", "--json"))[0]
    assert (described["type"], len(described["members"]), described["partitions"][0]["committed"]) == ("share", 3, 0)
    node.kill()
    node.start()
    assert Member(node).fetch() == [(0, "a", 2), (4, "e", 1)]


def test_the_records_of_a_consumer_that_disconnects_are_released_at_once(node):
    dlog(node, "config", "set", "--group", "g", "share.record.lock.duration.ms=60000")
    produce(node, "jobs", ["a"])
    first, second = Member(node), Member(node)
    assert first.fetch() == [(0, "a", 1)]
    with Client(node.bootstrap, source="127.0.0.2") as other_user:
        closed = other_user.ask("ShareAcknowledge", 2, ShareSessionEpoch=-1, **first.names)
    assert closed["ErrorCode"] == SHARE_SESSION_NOT_FOUND
    first.client.__exit__()
    eventually(lambda: node.metric("dlog_share_sessions"), equals=0)
    assert second.poll(wait_ms=20_000)["AcquiredRecords"] == [{"FirstOffset": 0, "LastOffset": 0, "DeliveryCount": 2}]


def test_a_group_that_starts_at_the_end_reads_a_later_child_from_its_start(node):
    dlog(node, "topic", "create", "ranged", "--partitions", 1, "-c", "partitioning=range")
    dlog(node, "produce", "ranged", text="old\n")
    assert not Member(node, "ranged", "late").poll(wait_ms=0).get("AcquiredRecords")
    eventually(lambda: '"committed":1' in dlog(node, "group", "describe", "late", "--json"), "the start offset")
    dlog(node, "topic", "split", "ranged", 0)
    dlog(node, "produce", "ranged", "--partition", 1, text="new\n")
    assert Member(node, "ranged", "late", partition=1).fetch() == [(0, "new", 1)]


def test_a_reset_and_a_restore_set_the_start_offset(node, tmp_path):
    produce(node, "jobs", ["a", "b", "c"])
    member = Member(node)
    assert len(member.fetch()) == 3 and member.acknowledge(0, ACCEPT, ACCEPT, ACCEPT) == 0
    topics = [{"TopicName": "jobs", "Partitions": [{"PartitionIndex": 0, "StartOffset": 0}]}]
    assert member.client.ask("AlterShareGroupOffsets", 0, GroupId="g", Topics=topics)["ErrorCode"] == NON_EMPTY_GROUP
    member.leave()
    commit = [{"Name": "jobs", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 0}]}]
    with Client(node.bootstrap) as consumer:
        (topic,) = consumer.ask("OffsetCommit", 9, GroupId="g", Topics=commit)["Topics"]
    assert topic["Partitions"][0]["ErrorCode"] == GROUP_ID_NOT_FOUND
    dlog(node, "group", "reset", "g", "--to", "1")
    member = Member(node)
    assert member.fetch(1) == [(1, "b", 1)] and member.acknowledge(1, ACCEPT) == 0
    dlog(node, "backup", "create", tmp_path / "backup", "jobs")
    with Node(tmp_path / "restored") as restored:
        dlog(restored, "backup", "restore", tmp_path / "backup")
        assert "share.auto.offset.reset = earliest" in dlog(restored, "config", "get", "--group", "g")
        assert Member(restored).fetch() == [(2, "c", 1)]


def test_read_committed_skips_aborted_records_and_waits_for_open_transactions(node):
    dlog(node, "config", "set", "--group", "g", "share.isolation.level=read_committed")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "p"})
    producer.init_transactions(PATIENCE_S)
    for value in ("aborted", "committed"):
        producer.begin_transaction()
        producer.produce("jobs", value)
        producer.flush(PATIENCE_S)
        if value == "aborted":
            producer.abort_transaction(PATIENCE_S)
    member = Member(node)
    assert not member.poll(wait_ms=200).get("AcquiredRecords")
    producer.commit_transaction(PATIENCE_S)
    assert member.fetch() == [(2, "committed", 1)]


def test_a_dead_letter_has_no_copy_of_an_encrypted_value(node):
    dlog(node, "topic", "create", "secrets", "--config", "encryption=per-key")
    dlog(node, "config", "set", "--group", "g", DEAD_LETTERS, COPIES)
    produce(node, "secrets", ["private"])
    member = Member(node, "secrets")
    assert member.fetch() == [(0, "private", 1)] and member.acknowledge(0, REJECT) == 0
    (letter,) = eventually(Reader(node, "dlq.jobs"))
    assert (letter.key(), letter.value()) == (None, None)
    assert b"encrypted" in dict(letter.headers())["__dlq.errors.message"]


def test_a_share_consumer_needs_the_group_the_topic_and_the_dead_letter_topic(node):
    produce(node, "jobs", ["a"])
    dlog(node, "config", "set", "--group", "g", DEAD_LETTERS)
    members = [Member(node) for _ in range(4)]
    allow = ["acl", "add", "--allow", "ANONYMOUS", "--operation"]
    dlog(node, *allow, "all", "--cluster")
    assert members.pop().poll()["ErrorCode"] == GROUP_AUTHORIZATION_FAILED
    dlog(node, *allow, "read", "--group", "g")
    assert members.pop().poll()["ErrorCode"] == TOPIC_AUTHORIZATION_FAILED
    dlog(node, *allow, "read", "--topic", "jobs")
    assert "Write on its dead-letter topic dlq.jobs" in members.pop().poll()["ErrorMessage"]
    dlog(node, *allow, "write", "--topic", "dlq.jobs")
    assert members.pop().fetch() == [(0, "a", 1)]


def test_a_session_that_is_closed_for_its_failing_partitions_acquires_no_records(node):
    produce(node, "jobs", ["a"])
    member = Member(node)
    topics = [{"TopicId": member.topic_id, "Partitions": [{"PartitionIndex": number} for number in range(200)]}]
    response = member.client.ask("ShareFetch", 2, Topics=topics, MaxRecords=9, MaxWaitMs=30_000, **member.names)
    assert [each for each in response["Responses"][0]["Partitions"] if each["AcquiredRecords"]] == []
    assert Member(node).fetch() == [(0, "a", 1)]


class Workers:
    """Processes that append their output to one file."""

    def __init__(self, output: pathlib.Path, stack: contextlib.ExitStack):
        self.output, self.stack = output, stack

    def start(self, *command: object) -> subprocess.Popen:
        with self.output.open("ab") as output:
            process = subprocess.Popen(list(map(str, command)), stdout=output, stderr=output)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process

    def lines(self, word: str) -> list[list[str]]:
        return [line.split()[1:] for line in self.output.read_text().splitlines() if line.startswith(f"{word} ")]


@pytest.mark.full
@pytest.mark.parametrize("client", ["java", "franz-go"])
def test_every_record_is_processed_or_dead_lettered_while_consumers_and_nodes_are_killed(client, tmp_path):
    command = java("ShareWorker", "clients") if client == "java" else [*CLIENTS[client].command(), "share"]
    with NodeCluster(tmp_path, settings=BRISK, steady_leaders=False) as cluster, contextlib.ExitStack() as stack:
        dlog(cluster, "topic", "create", "jobs", "--partitions", 3)
        dlog(cluster, "topic", "create", "dlq.jobs", "--partitions", 1)
        dlog(cluster, "config", "set", "--group", "g", "share.auto.offset.reset=earliest", DEAD_LETTERS, COPIES)
        workers = Workers(tmp_path / "workers.log", stack)
        running = [workers.start(*command, cluster.bootstrap, "jobs", "g") for _ in range(2)]
        values = []
        for turn, node in cluster.nodes.items():
            batch = [f"{('reject', 'release', 'job')[min(i % 100, 2)]}-{turn}-{i}" for i in range(1000)]
            values += batch
            produce(cluster, "jobs", batch)
            eventually(lambda: any(f"-{turn}-" in value for value, _ in workers.lines("seen")))  # noqa: B023
            node.kill()
            if turn == 2:
                running.pop(0).kill()
                running.append(workers.start(*command, cluster.bootstrap, "jobs", "g"))
            node.start()

        def lags() -> list:
            (group,) = json.loads(dlog(cluster, "group", "describe", "g", "--json"))
            return [row["lag"] for row in group["partitions"]]

        eventually(lags, equals=[0, 0, 0], ignoring=AssertionError, interval_s=0.2)
        poison = {value.encode() for value in values if not value.startswith("job")}
        dead = Reader(cluster, "dlq.jobs")
        eventually(lambda: poison <= {record.value() for record in dead()})
        seen = workers.lines("seen")
        assert {value for value, _ in seen} == set(values)
        assert max(int(count) for _, count in seen) == 5
        confirmed = [value for (value,) in workers.lines("accepted")]
        assert len(confirmed) == len(set(confirmed)) and (client != "java" or len(confirmed) > 1000)


@pytest.mark.full
def test_kafkas_tool_describes_resets_and_deletes_a_share_group(node):
    produce(node, "jobs", ["a", "b", "c"])
    member = Member(node)
    assert len(member.fetch()) == 3 and member.acknowledge(1, ACCEPT) == 0

    def tool(*words: str) -> str:
        return console("consumer.group.ShareGroupCommand", "--bootstrap-server", node.bootstrap, *words)

    member.leave()
    assert tool("--list").split() == ["g"]
    assert tool("--describe", "--group", "g").splitlines()[-1].split() == ["g", "jobs", "0", "0", "2"]
    tool("--reset-offsets", "--group", "g", "--topic", "jobs", "--to-latest", "--execute")
    assert tool("--describe", "--group", "g").splitlines()[-1].split() == ["g", "jobs", "0", "3", "0"]
    tool("--delete-offsets", "--group", "g", "--topic", "jobs")
    assert json.loads(dlog(node, "group", "describe", "g", "--json"))[0]["partitions"] == []
    tool("--delete", "--group", "g")
    assert dlog(node, "group", "list") == ""


@pytest.mark.parametrize("kills", [False, pytest.param(True, marks=pytest.mark.full)])
def test_kafka_streams_counts_exactly_once_in_a_streams_group(kills, tmp_path):
    settings = BRISK | {"group-streams-initial-rebalance-delay-ms": "0", "group-streams-num-standby-replicas": "1"}
    with NodeCluster(tmp_path, settings=settings, steady_leaders=not kills) as cluster, contextlib.ExitStack() as stack:
        dlog(cluster, "topic", "create", "counts", "--partitions", 3)
        workers, counts = Workers(tmp_path / "streams.log", stack), Reader(cluster, "counts", 3)
        command = [*java("StreamsCount", "frameworks"), cluster.bootstrap, "words", "counts", "app"]
        running = [workers.start(*command, tmp_path / f"state-{i}") for i in range(2 if kills else 1)]
        if kills:  # The members must then join again to create their internal topics.
            eventually(lambda: "NotReady" in dlog(cluster, "group", "list"))
        dlog(cluster, "topic", "create", "words", "--partitions", 3)
        expected = collections.Counter()

        def latest() -> dict[str, int]:
            return {record.key().decode(): int(record.value()) for record in counts()}

        for turn, node in list(cluster.nodes.items())[: 3 if kills else 1]:
            words = [f"word-{i % 17}" for i in range(500)]
            expected.update(words)
            produce(cluster, "words", words)
            if kills:
                node.kill()
                node.start()
            if turn == 2:
                running.pop(0).kill()
                running.append(workers.start(*command, tmp_path / "state-new"))
            eventually(latest, equals=dict(expected))
        described = json.loads(dlog(cluster, "group", "describe", "app", "--json"))[0]
        assert described["type"] == "streams" and described["members"]
        assert "app-KSTREAM-AGGREGATE-STATE-STORE" in dlog(cluster, "topic", "list")
