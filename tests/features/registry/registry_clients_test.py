"""The schema registry with the unmodified clients and serializers of confluent-kafka and franz-go."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import signal
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from dlog_command import dlog, dlog_at
from drivers import built_with_go
from node import BINARY, Node, NodeCluster, children_of, free_port
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from waiting import PATIENCE_S, eventually


def url_of(node: Node) -> str:
    return f"http://{node.host}:{node.http_port}"


def registry_of(*nodes: Node, user: str = "") -> SchemaRegistryClient:
    """A new client, whose caches are empty."""
    credentials = {"basic.auth.user.info": f"{user}:{user}-password"} if user else {}
    return SchemaRegistryClient({"url": ",".join(map(url_of, nodes)), "timeout": PATIENCE_S, **credentials})


def avro(name: str, *fields: dict, references: list[SchemaReference] | None = None) -> Schema:
    text = json.dumps({"type": "record", "name": name, "fields": [{"name": "id", "type": "long"}, *fields]})
    return Schema(text, "AVRO", references or [])


def error_code(call, *arguments) -> int:
    with pytest.raises(SchemaRegistryError) as raised:
        call(*arguments)
    return raised.value.error_code


def round_trip(node: Node, topic: str, serializer, deserializer, value):
    written = SerializationContext(topic, MessageField.VALUE, [])
    producer = Producer({"bootstrap.servers": node.bootstrap})
    producer.produce(topic, serializer(value, written), partition=0, headers=written.headers)
    assert producer.flush(PATIENCE_S) == 0
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    record = consumer.poll(PATIENCE_S)
    consumer.close()
    return deserializer(record.value(), SerializationContext(topic, MessageField.VALUE, record.headers()))


def check_serializers(writer: Node, reader: Node) -> None:
    """Each schema has a reference, and is registered on one node and fetched from the other."""
    registry_of(writer).register_schema("Customer", avro("Customer"))
    references = [SchemaReference("Customer", "Customer", 1)]
    order = avro("Order", {"name": "customer", "type": "Customer"}, references=references)
    value = {"id": 10**9, "customer": {"id": 10**12}}
    for topic, settings in {"avro": {}, "guids": {"schema.id.serializer": header_schema_id_serializer}}.items():
        serializer = AvroSerializer(registry_of(writer), order, conf=settings)
        assert round_trip(writer, topic, serializer, AvroDeserializer(registry_of(reader)), value) == value

    registry_of(writer).register_schema("id.json", Schema('{"type": "integer"}', "JSON"))
    text = json.dumps({"title": "Order", "type": "object", "properties": {"id": {"$ref": "id.json"}}})
    serializer = JSONSerializer(Schema(text, "JSON", [SchemaReference("id.json", "id.json", 1)]), registry_of(writer))
    deserializer = JSONDeserializer(None, schema_registry_client=registry_of(reader))
    assert round_trip(writer, "json", serializer, deserializer, {"id": 1}) == {"id": 1}

    # A nested message, in a file whose imports become subjects with slashes.
    event = Span.Event(name="paid", attributes=[{"key": "cents", "value": {"int_value": 250}}])
    serializer = ProtobufSerializer(Span.Event, registry_of(writer))
    deserializer = ProtobufDeserializer(Span.Event, schema_registry_client=registry_of(reader))
    assert round_trip(writer, "protobuf", serializer, deserializer, event) == event
    context = SerializationContext("protobuf", MessageField.VALUE)
    expected = ProtobufSerializer(Span, registry_of(writer))(Span(events=[event]), context)
    for settings in ({}, {"use.latest.version": True}):
        other = ProtobufSerializer(Span, registry_of(reader), {"auto.register.schemas": False, **settings})
        assert other(Span(events=[event]), context) == expected
    assert "message Span {" in registry_of(reader).get_latest_version("protobuf-value").schema.schema_str


def test_the_serializers_of_all_three_types_work_and_their_schemas_survive_a_kill():
    with Node() as node:
        assert registry_of(node).get_subjects() == []
        assert not children_of(node.pid) and "_schemas" not in dlog(node, "topic", "list")
        check_serializers(node, node)
        subjects = registry_of(node).get_subjects()
        node.kill()
        node.start()
        registry = registry_of(node)
        assert registry.get_subjects() == subjects
        assert registry.get_referenced_by("Customer", 1) == [registry.get_latest_version("avro-value").schema_id]
        assert error_code(registry.delete_subject, "Customer") == 42206
        assert error_code(registry.register_schema, "Customer", avro("Customer", {"name": "a", "type": "int"})) == 409
        assert error_code(registry.register_schema, "large", Schema('"' + "a" * 10_000_000 + '"')) == 42209
        nested = 'syntax = "proto3";' + "message M {" * 70_000 + "}" * 70_000
        assert error_code(registry.register_schema, "deep", Schema(nested, "PROTOBUF")) == 42201
        os.kill(*children_of(node.pid), signal.SIGKILL)
        assert registry.test_compatibility("Customer", avro("Customer", {"name": "a", "type": "int", "default": 0}))
        assert node.stop() == 0


def test_the_acls_of_a_topic_protect_its_subjects(tmp_path):
    port = free_port()
    with Node(settings={"listen": f"sasl://127.0.0.1:{port}"}, port=port) as node:
        owner = f"unix:{node.data}/dlog.sock"
        for user in ("ann", "bob"):
            (tmp_path / user).touch(0o600)
            (tmp_path / user).write_text(f"{user}-password")
            dlog_at(owner, "user", "add", user, "--password-file", tmp_path / user)
            dlog_at(owner, "acl", "add", "--allow", user, "--produce", "--topic", user)
        ann, bob = registry_of(node, user="ann"), registry_of(node, user="bob")
        number = ann.register_schema("ann-value", avro("Salary"))
        assert bob.get_subjects() == []
        assert error_code(bob.get_schema, number) == 40301
        assert error_code(bob.register_schema, "ann-key", avro("Squatter")) == 40301
        assert error_code(ann.delete_subject, "ann-value") == 40301
        assert error_code(registry_of(node, user="eve").get_subjects) == 401
        as_ann = ("-X", "sasl.username=ann", "-X", f"sasl.password.file={tmp_path / 'ann'}")
        assert dlog(node, "registry", "list", *as_ann) == "ann-value\n"
        assert json.loads(dlog(node, "registry", "get", "--id", number, *as_ann))["name"] == "Salary"
        assert "requires the privilege delete" in dlog(node, "registry", "delete", "ann-value", *as_ann, code=1)
        dlog_at(owner, "topic", "create", "bob", "--config", "schema.validation=true")
        assert error_code(bob.register_schema, "bob-value", Schema("{}", "JSON")) == 40301
        retention = ("topic", "alter", "_schemas", "--config", "cleanup.policy=compact,delete")
        assert "needs cleanup.policy=compact" in dlog_at(owner, *retention, code=1)
        events = map(json.loads, dlog_at(owner, "consume", "__audit").splitlines())
        outcomes = {(each["principal"], each["outcome"]) for each in events if each["action"] == "RegisterSchema"}
        assert outcomes >= {("User:ann", "done"), ("User:bob", 'This requires the privilege write on the topic "ann".')}


@pytest.mark.full
def test_a_batch_of_tiny_records_that_are_costly_to_decode_is_rejected():
    doubling = {"type": "record", "name": "R0", "fields": []}
    for level in range(1, 40):
        fields = [{"name": "a" * 400, "type": doubling}, {"name": "b" * 400, "type": f"R{level - 1}"}]
        doubling = {"type": "record", "name": f"R{level}", "fields": fields}
    with Node() as node:
        dlog(node, "topic", "create", "t", "--partitions", "1", "--config", "schema.validation=true")
        number = registry_of(node).register_schema("t-value", Schema(json.dumps(doubling), "AVRO"))
        frame = b"\0" + number.to_bytes(4, "big")
        # The batch is sent when it is full, because it would linger for longer than the test waits.
        settings = {"batch.num.messages": 5000, "linger.ms": 900_000, "message.timeout.ms": 0}
        producer, errors = Producer({"bootstrap.servers": node.bootstrap, **settings}), []
        for _ in range(5000):
            producer.produce("t", frame, partition=0, on_delivery=lambda error, _: errors.append(error.name()))
        eventually(lambda: producer.poll(0.1) >= 0 and len(errors), "the batch is rejected", equals=5000)
        assert set(errors) == {"MSG_SIZE_TOO_LARGE"}


@pytest.mark.full
def test_three_nodes_share_one_registry_and_outlive_a_node(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        nodes = list(cluster.nodes.values())

        def register(number: int) -> int:
            found = registry_of(nodes[number % len(nodes)]).register_schema(f"s{number}", avro(f"R{number}"))
            assert f'"R{number}"' in registry_of(nodes[(number + 1) % len(nodes)]).get_schema(found).schema_str
            return found

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            assert sorted(pool.map(register, range(24))) == list(range(1, 25))
        check_serializers(nodes[0], nodes[1])
        described = json.loads(dlog(nodes[0], "topic", "describe", "_schemas", "--json"))[0]["partitions"][0]
        assert len(described["replicas"]) == 3
        leader = cluster.nodes[described["leader"]]
        leader.kill()
        nodes.remove(leader)
        last = register(24)
        leader.start()
        assert registry_of(leader).get_latest_version("s24").schema_id == last


@pytest.mark.full
def test_franz_go_uses_three_nodes_in_turn(tmp_path):
    program = built_with_go("registry-franz", pathlib.Path(__file__).with_name("franz"))
    with NodeCluster(tmp_path) as cluster:
        urls = map(url_of, cluster.nodes.values())
        subprocess.run([program, cluster.nodes[1].bootstrap, *urls], check=True, timeout=PATIENCE_S)


@pytest.mark.full
def test_a_copy_that_lacks_its_schemas_says_so(tmp_path):
    def notes(*words: object) -> str:
        ran = subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, check=True, timeout=PATIENCE_S)
        return ran.stdout + ran.stderr

    with Node() as source, Node() as target:
        backup = lambda *words: notes("backup", *words, "--bootstrap", source.bootstrap)
        for topic in ("plain", "typed"):
            dlog(source, "topic", "create", topic, "--partitions", 1)
        registry_of(source).register_schema("typed-value", avro("a"))
        assert "_schemas" not in backup("create", tmp_path / "plain", "plain")
        assert "typed needs its schemas" in backup("create", tmp_path / "typed", "typed")
        assert "other-value" in backup("restore", tmp_path / "typed", "typed", "--as", "other")
        # The exception hides the topic _schemas.
        dlog(source, "acl", "add", "--allow", "*", "--operation", "all", "--cluster", "--topic", "*", "--group", "*")
        dlog(source, "acl", "add", "--deny", "ANONYMOUS", "--operation", "read", "--topic", "unrelated")
        assert "denied" in dlog(source, "acl", "test", "--topic", "_schemas", "--operation", "read", code=1)
        assert "typed needs its schemas" in backup("create", tmp_path / "all")
        sites = ("--from", source.bootstrap, "--to", target.bootstrap)
        assert "typed needs its schemas" in notes("mirror", *sites, "--once")


@pytest.mark.full
def test_a_mirror_that_is_stopped_right_after_the_first_typed_record_warns_about_its_schema():
    with Node() as source, Node() as target:
        dlog(source, "topic", "create", "late", "--partitions", 1)
        words = [BINARY, "mirror", "--from", source.bootstrap, "--to", target.bootstrap, "--topics", "late"]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as mirror:
            try:
                eventually(lambda: "late" in dlog(target, "topic", "list"), "the mirror topic exists")
                registry_of(source).register_schema("late-value", avro("a"))
                dlog(source, "produce", "late", text="1\n")
                eventually(lambda: dlog(target, "consume", "late"), "the record is copied")
            finally:
                mirror.terminate()
            assert "late needs its schemas" in mirror.communicate(timeout=PATIENCE_S)[0]


@pytest.mark.full
def test_a_privilege_on_the_cluster_does_not_allow_creating_the_registry_topic():
    with Node() as node:
        dlog(node, "acl", "add", "--allow", "*", "--operation", "all", "--cluster", "--topic", "*")
        dlog(node, "acl", "add", "--deny", "ANONYMOUS", "--operation", "alter", "--cluster")
        dlog(node, "topic", "create", "_schemas", "--partitions", 1, code=1)
        assert "denied" in dlog(node, "sql", "-c", "CREATE TABLE _schemas (id INT PRIMARY KEY)", code=1)
        Producer({"bootstrap.servers": node.bootstrap}).list_topics("_schemas", PATIENCE_S)
        assert "_schemas" not in dlog(node, "topic", "list")
        assert registry_of(node).register_schema("a", avro("a")) == 1


@pytest.mark.full
def test_unread_responses_take_a_bounded_amount_of_memory():
    with Node() as node, contextlib.ExitStack() as stack:
        def request(path: str) -> http.client.HTTPResponse:
            connection = http.client.HTTPConnection(node.host, node.http_port, timeout=25 + PATIENCE_S)
            stack.callback(connection.close)
            connection.request("GET", path)
            return connection.getresponse()

        registry = registry_of(node)
        for i in range(20):
            registry.register_schema(f"s{i}", avro(f"s{i}", {"name": "a", "type": "int", "doc": "x" * 700_000}))
        # Each response has 14 MB, and a user's share is 32 MiB.
        unread = [request("/schemas") for _ in range(2)]
        assert json.load(request("/schemas")).get("error_code") == 50001
        assert len(json.load(request("/subjects"))) == 20
        assert len(json.load(unread[0])) == 20
        assert len(json.load(request("/schemas"))) == 20
        assert len(dlog(node, "registry", "get", "s0")) > 700_000
        assert node.stop() == 0


@pytest.mark.full
def test_a_backup_and_a_mirror_keep_the_ids(tmp_path):
    with Node() as source, Node() as restored, Node() as mirror:
        ids = [registry_of(source).register_schema(name, avro(name)) for name in ("a", "b")]
        dlog(source, "backup", "create", tmp_path / "backup")
        dlog(restored, "backup", "restore", tmp_path / "backup")
        pair = ("--from", source.bootstrap, "--to", mirror.bootstrap)
        dlog_at(None, "mirror", *pair, "--once")
        eventually(registry_of(mirror).get_subjects, "the mirror has the subjects", equals=["a", "b"])
        assert registry_of(mirror).register_schema("b", avro("b")) == ids[1]
        assert error_code(registry_of(mirror).register_schema, "c", avro("c")) == 42205
        dlog_at(None, "mirror", "failover", *pair)
        for node in (restored, mirror):
            assert [registry_of(node).register_schema(name, avro(name)) for name in "cba"] == [3, *reversed(ids)]
