"""Changing settings and deleting records of a running broker, by the administration calls of real clients."""

import functools
import json
import subprocess

import confluent_kafka
import confluent_kafka.admin as confluent
import kafka
import kafka.admin
import pytest
from drivers import CLIENTS, console
from node import BINARY
from selection import one_by_default
from waiting import PATIENCE_S, eventually

COUNT = 100
RETENTION = "7200000"


def made(broker, topic: str, **configs: str) -> str:
    """The topic with one partition and COUNT records."""
    settings = {name.replace("_", "."): value for name, value in configs.items()}
    new = confluent.NewTopic(topic, 1, 1, config=settings)
    next(iter(admin_of(broker).create_topics([new]).values())).result(PATIENCE_S)
    CLIENTS["confluent-kafka"].produce(broker, topic, "none", COUNT)
    return topic


@functools.cache
def admin_at(bootstrap: str):
    """Kept, because the outcome of a call is lost with its client."""
    return confluent.AdminClient({"bootstrap.servers": bootstrap})


def admin_of(broker):
    return admin_at(broker.bootstrap)


def done(futures):
    (future,) = futures.values()
    return future.result(PATIENCE_S)


def resource(name: str, kind=confluent.ResourceType.TOPIC, **changes):
    """A setting is set to text, and deleted by None."""
    operation = confluent.AlterConfigOpType
    entries = [
        confluent.ConfigEntry(
            key.replace("_", "."), value, incremental_operation=operation.SET if value else operation.DELETE
        )
        for key, value in changes.items()
    ]
    return confluent.ConfigResource(kind, name, incremental_configs=entries)


def setting(broker, name: str, key: str, kind=confluent.ResourceType.TOPIC):
    """The value of a setting and where it comes from."""
    entry = done(admin_of(broker).describe_configs([confluent.ConfigResource(kind, name)])).get(key)
    return (entry.value, confluent.ConfigSource(entry.source).name) if entry else None


def name_of(futures) -> str:
    """The name of the error that a call ends with."""
    with pytest.raises(confluent_kafka.KafkaException) as caught:
        done(futures)
    return caught.value.args[0].name()


def earliest(broker, topic: str) -> int:
    consumer = CLIENTS["confluent-kafka"].consumer(broker)
    try:
        return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=PATIENCE_S)[0]
    finally:
        consumer.close()


def delete(broker, topic: str, offset: int) -> int:
    """The offset at which the log begins after what lies before `offset` was deleted."""
    return done(admin_of(broker).delete_records([confluent_kafka.TopicPartition(topic, 0, offset)])).low_watermark


def test_a_topics_settings_change_one_by_one(broker, topic):
    made(broker, topic, segment_ms="9000000")
    admin = admin_of(broker)
    done(admin.incremental_alter_configs([resource(topic, retention_ms=RETENTION)]))
    eventually(lambda: setting(broker, topic, "retention.ms"), equals=(RETENTION, "DYNAMIC_TOPIC_CONFIG"))
    assert setting(broker, topic, "segment.ms") == ("9000000", "DYNAMIC_TOPIC_CONFIG")
    done(admin.incremental_alter_configs([resource(topic, retention_ms=None)]))
    eventually(lambda: setting(broker, topic, "retention.ms"), equals=("604800000", "DEFAULT_CONFIG"))


def test_alter_configs_takes_back_what_it_does_not_name(broker, topic):
    made(broker, topic, segment_ms="9000000")
    whole = confluent.ConfigResource(confluent.ResourceType.TOPIC, topic, set_config={"retention.ms": RETENTION})
    done(admin_of(broker).alter_configs([whole]))
    eventually(lambda: setting(broker, topic, "retention.ms"), equals=(RETENTION, "DYNAMIC_TOPIC_CONFIG"))
    assert setting(broker, topic, "segment.ms") == ("604800000", "DEFAULT_CONFIG")


def test_a_changed_setting_holds_at_once(broker, topic):
    made(broker, topic)
    done(admin_of(broker).incremental_alter_configs([resource(topic, max_message_bytes="1000")]))
    producer = CLIENTS["confluent-kafka"].producer(broker)
    failed = []

    def is_refused() -> bool:
        producer.produce(topic, "x" * 5000, on_delivery=lambda error, _: error and failed.append(error.name()))
        producer.flush(PATIENCE_S)
        return failed == ["MSG_SIZE_TOO_LARGE"]

    eventually(is_refused)


def test_a_brokers_settings_outlast_a_restart(own_broker, topic):
    """Those of all nodes have the empty name, which only Java's client can say: Probe.java."""
    made(own_broker, topic)
    kind = confluent.ResourceType.BROKER
    of_node = ("9000000", "DYNAMIC_BROKER_CONFIG")
    done(admin_of(own_broker).incremental_alter_configs([resource("1", kind, log_retention_ms="9000000")]))
    eventually(lambda: setting(own_broker, topic, "retention.ms"), equals=of_node)
    own_broker.stop()
    own_broker.start()
    eventually(lambda: setting(own_broker, "1", "log.retention.ms", kind), equals=of_node)
    done(admin_of(own_broker).incremental_alter_configs([resource("1", kind, log_retention_ms=None)]))
    eventually(lambda: setting(own_broker, topic, "retention.ms"), equals=("604800000", "DEFAULT_CONFIG"))


def test_refusals_have_kafkas_names_and_change_nothing(broker, topic):
    made(broker, topic)
    alter = admin_of(broker).incremental_alter_configs
    kind = confluent.ResourceType.BROKER
    assert name_of(alter([resource(topic, retention_ms="x")])) == "INVALID_CONFIG"
    assert name_of(alter([resource(topic, no_such_setting="1")])) == "INVALID_CONFIG"
    assert name_of(alter([resource(topic + "none", retention_ms="1")])) == "UNKNOWN_TOPIC_OR_PART"
    assert name_of(alter([resource("1", kind, node_id="7")])) == "INVALID_REQUEST"
    assert name_of(alter([resource("1", kind, log_retention_ms="x")])) == "INVALID_REQUEST"
    assert setting(broker, topic, "retention.ms") == ("604800000", "DEFAULT_CONFIG")
    done(alter([resource(topic, retention_ms="5")], validate_only=True))
    assert setting(broker, topic, "retention.ms") == ("604800000", "DEFAULT_CONFIG")


def test_deleted_records_stay_deleted(own_broker, topic, request):
    """Kafka notes the start of a log now and then only, and forgets it when it is killed."""
    made(own_broker, topic)
    assert delete(own_broker, topic, 40) == 40
    assert delete(own_broker, topic, 10) == 40
    if request.config.getoption("--against") == "kafka":
        own_broker.stop()
    else:
        own_broker.kill()
    own_broker.start()
    assert earliest(own_broker, topic) == 40
    assert CLIENTS["confluent-kafka"].consume(own_broker, topic, 60)[0] == (40, "k40", "v40")


def test_records_are_deleted_up_to_the_end_and_no_further(broker, topic):
    made(broker, topic)
    with pytest.raises(confluent_kafka.KafkaException) as caught:
        delete(broker, topic, COUNT + 1)
    assert caught.value.args[0].name() == "OFFSET_OUT_OF_RANGE"
    assert delete(broker, topic, confluent_kafka.OFFSET_END) == COUNT
    assert earliest(broker, topic) == COUNT


def test_kafka_python_administers(broker, topic):
    made(broker, topic)
    admin = kafka.KafkaAdminClient(bootstrap_servers=broker.bootstrap)
    try:
        for incremental in (True, False):
            value = RETENTION if incremental else "7300000"
            change = kafka.admin.ConfigResource("TOPIC", topic, {"retention.ms": value})
            admin.alter_configs([change], incremental=incremental)
            eventually(lambda value=value: setting(broker, topic, "retention.ms")[0] == value)
        shown = admin.describe_configs([kafka.admin.ConfigResource("TOPIC", topic)])
        assert "7300000" in str(shown)
        partition = kafka.TopicPartition(topic, 0)
        admin.delete_records({partition: 30})
        assert earliest(broker, topic) == 30
        assert topic in str(admin.describe_log_dirs({topic: [0]}))
        assert partition in admin.describe_producers([partition])
    finally:
        admin.close()


def test_kafka_python_sees_quorum_folders_and_resources(broker, topic):
    made(broker, topic)
    admin = kafka.KafkaAdminClient(bootstrap_servers=broker.bootstrap)
    try:
        (metadata,) = admin.describe_metadata_quorum()["topics"]
        (quorum,) = metadata["partitions"]
        (voter,) = quorum["current_voters"]
        assert quorum["leader_id"] == voter["replica_id"] == 1
        assert voter["log_end_offset"] >= quorum["high_watermark"] > 0
        assert admin.list_config_resources(["BROKER"]) == {"broker": ["1"]}
        assert topic in admin.list_config_resources()["topic"]
        folder = admin.describe_log_dirs()[0]["log_dirs"][0]["log_dir"]
        replica = kafka.TopicPartitionReplica(topic, 0, 1)
        assert admin.alter_replica_log_dirs({replica: folder}) == {replica: kafka.errors.NoError}
        assert admin.alter_replica_log_dirs({replica: "/nowhere"}) == {replica: kafka.errors.LogDirNotFoundError}
    finally:
        admin.close()


def test_settings_of_kafka_4_are_taken_at_their_defaults(broker, topic):
    """ksqlDB names the first when it makes its command topic."""
    settings = {
        "unclean.leader.election.enable": "false",
        "preallocate": "false",
        "remote.storage.enable": "false",
        "remote.log.copy.disable": "false",
        "remote.log.delete.on.disable": "false",
        "local.retention.ms": "-2",
        "local.retention.bytes": "-2",
    }
    made(broker, topic, **settings)
    shown = {key: setting(broker, topic, key) for key in settings}
    assert shown == {key: (value, "DYNAMIC_TOPIC_CONFIG") for key, value in settings.items()}


def test_what_is_described_can_be_set_back(broker, topic):
    """By tools that read all settings, change one and write all."""
    made(broker, topic)
    shown = done(admin_of(broker).describe_configs([confluent.ConfigResource(confluent.ResourceType.TOPIC, topic)]))
    whole = {key: entry.value for key, entry in shown.items()} | {"retention.ms": RETENTION}
    change = confluent.ConfigResource(confluent.ResourceType.TOPIC, topic, set_config=whole)
    done(admin_of(broker).alter_configs([change]))
    eventually(lambda: setting(broker, topic, "retention.ms"), equals=(RETENTION, "DYNAMIC_TOPIC_CONFIG"))


def test_a_broker_keeps_settings_that_it_does_not_know(own_broker):
    """librdkafka's own tests set this one."""
    kind, key = confluent.ResourceType.BROKER, "sasl.kerberos.min.time.before.relogin"
    entry = confluent.ConfigEntry(key, "58000", incremental_operation=confluent.AlterConfigOpType.SET)
    change = confluent.ConfigResource(kind, "1", incremental_configs=[entry])
    done(admin_of(own_broker).incremental_alter_configs([change]))
    eventually(lambda: setting(own_broker, "1", key, kind)[1], equals="DYNAMIC_BROKER_CONFIG")


@pytest.mark.full
def test_the_quorum_tool_describes_who_votes_on_the_metadata(broker):
    where = ["--bootstrap-server", broker.bootstrap, "describe"]
    status = console("MetadataQuorumCommand", *where, "--status")
    told = dict(line.split(":", 1) for line in status.strip().split("\n"))
    assert told["LeaderId"].strip() == "1" and told["MaxFollowerLag"].strip() == "0"
    head, line = console("MetadataQuorumCommand", *where, "--replication").strip().split("\n")
    assert dict(zip(head.split(), line.split()))["Status"] == "Leader"


@pytest.mark.parametrize("name", one_by_default("java", ["java", "franz-go"]))
def test_a_client_in_a_program_of_its_own_administers(broker, topic, name):
    made(broker, topic)
    CLIENTS[name].administer(broker, topic)
    assert earliest(broker, topic) == 40


def test_the_consume_command_goes_on_behind_what_is_deleted_under_it(broker, topic):
    count = 20_000
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap})
    for number in range(count):
        producer.produce(topic, str(number).rjust(1000), partition=0)
        producer.poll(0)
    assert producer.flush(PATIENCE_S) == 0
    command = [BINARY, "consume", topic, "-b", broker.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        # Whoever does not read on holds it up.
        read = [int(reader.stdout.readline())]
        delete(broker, topic, count - 10)
        read += [int(line) for line in reader.stdout]
        said = reader.stderr.read()
    assert reader.returncode == 0, said
    assert read[-10:] == list(range(count - 10, count))
    assert read == sorted(set(read)) and len(read) < count
    assert f"up to, not including, {count - 10} were deleted before they were read" in said


@pytest.mark.full
def test_console_tools_delete_records_and_describe_log_folders(broker, topic, tmp_path):
    made(broker, topic)
    where = ["--bootstrap-server", broker.bootstrap]
    plan = tmp_path / "offsets.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": 25}]}))
    assert "low_watermark: 25" in console("DeleteRecordsCommand", *where, "--offset-json-file", str(plan))
    assert earliest(broker, topic) == 25
    told = console("LogDirsCommand", *where, "--describe", "--topic-list", topic)
    folders = json.loads(told.strip().split("\n")[-1])["brokers"][0]["logDirs"]
    (partition,) = folders[0]["partitions"]
    assert partition["partition"] == f"{topic}-0" and partition["size"] > 0


def test_the_transactions_tool_describes_idempotent_producers(broker, topic):
    made(broker, topic)
    producer = CLIENTS["confluent-kafka"].producer(broker, **{"enable.idempotence": True})
    CLIENTS["confluent-kafka"].send(producer, topic, range(7))
    where = ["--bootstrap-server", broker.bootstrap]
    told = console("TransactionsCommand", *where, "describe-producers", "--topic", topic, "--partition", "0")
    _, line = told.strip().split("\n")
    assert line.split()[3] == "6"
