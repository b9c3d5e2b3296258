"""Sends the worst known requests of each type to a node with one core, and prints the longest time for which each type
kept the event loop from its sockets. The time is the thread's CPU time, so other load on the machine hardly matters.

Kafka requests are generated from the schemas: each array in turn is filled up to the node's limit and far beyond it,
and each byte field with 90 MB. The other cases are written by hand. Each type gets a new node, except that
`wide_topic` and `many_topics` send all types to one node with 10,000 partitions.
"""

import argparse
import base64
import contextlib
import functools
import gzip
import http.client
import mmap
import pathlib
import re
import socket
import struct
import sys
import tempfile
import time

import grpc as grpcio

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import wire  # noqa: E402
from messages import Client, Codec, apis, default_of, varint  # noqa: E402
from node import BUILD, Node, exact_cpu_s, free_port  # noqa: E402

GOAL_MS = 50
ELEMENTS = 32_700
PARTITIONS = 10_000
# The limits with so many partitions: the higher one is for requests to the controller.
LARGE_CLUSTER_ELEMENTS = (4 * PARTITIONS - 100, ELEMENTS + 4 * PARTITIONS)
LARGE = 90 << 20
# Later versions name topics by id, or are for brokers only.
VERSIONS = {"Produce": 9, "Fetch": 12, "OffsetCommit": 9, "OffsetFetch": 9, "AddPartitionsToTxn": 3, "DeleteTopics": 5}
# Values with which a request gets past the first checks.
PLAUSIBLE = {
    "Acks": 1, "NumPartitions": 1, "ReplicationFactor": 1, "ResourceType": 2, "ResourcePatternType": 3, "Operation": 3,
    "PermissionType": 3, "Principal": "User:u", "Host": "*", "SessionTimeoutMs": 10_000, "RebalanceTimeoutMs": 100,
    "MemberId": "", "EntityType": "user", "Key": "producer_byte_rate", "Mechanism": 1, "Iterations": 4096,
    "Salt": b"s" * 16, "SaltedPassword": b"p" * 32, "ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Value": 1000.0,
    "AllowAutoTopicCreation": False, "IncludeDocumentation": True, "IncludeSynonyms": True, "ConfigurationKeys": None,
    "ServerAssignor": None, "SubscribedTopicRegex": None, "ClientSoftwareName": "a",
}
TYPES = {"string": str, "bytes": bytes, "float64": float, "bool": bool}


class Flood(Codec):
    """Writes a request whose field at `path` has `count` elements. Other arrays have as few as possible."""

    def paths(self, fields: list[dict], above: tuple = ()):
        for field in self.fields(fields):
            path = (*above, field["name"])
            if field["type"].startswith("[]") or field["type"] in ("bytes", "records"):
                yield path, field["type"].startswith("[]")
            if self.is_struct(field):
                yield from self.paths(self.parts(field), path)

    def is_struct(self, field: dict) -> bool:
        return field["type"].startswith("[]") and field["type"][2].isupper()

    def flood(self, fields: list[dict], path: tuple, count: int, name: str, index: int = 0) -> bytes:
        written = [self.field(field, path, count, name, index) for field in self.fields(fields)]
        return b"".join(written) + b"\0" * self.is_flexible

    def field(self, field: dict, path: tuple, count: int, name: str, index: int) -> bytes:
        kind, own = field["type"], field["name"]
        if path[:1] == (own,) and len(path) > 1:
            return self.write_size(1, False) + self.flood(self.parts(field), path[1:], count, name)
        if path == (own,):
            return self.array(field, count) if kind.startswith("[]") else self.write_value(field, bytes(count))
        if own in PLAUSIBLE and (PLAUSIBLE[own] is None or type(PLAUSIBLE[own]) is TYPES.get(kind, int)):
            return self.write_value(field, PLAUSIBLE[own])
        if kind == "string":
            return self.write_value(field, name)
        if kind == "int32" and re.search("Partition(s|Index|Indexes)?$|^Index", own):
            return self.write_value(field, index)
        return self.write_value(field, [] if kind.startswith("[]") else default_of(field))

    def array(self, field: dict, count: int) -> bytes:
        """Up to the limit, the elements differ in their names and partitions."""
        name, index = "@" * 7, 0x23232323
        one = (self.flood(self.parts(field), (), 0, name, index) if self.is_struct(field)
               else self.field({**self.item(field), "name": "Index", "default": None}, (), 0, name, index))
        if count > max(LARGE_CLUSTER_ELEMENTS):
            return self.write_size(count, False) + one * count
        return self.write_size(count, False) + b"".join(
            one.replace(name.encode(), b"n%06d" % i).replace(b"####", struct.pack(">i", i)) for i in range(count))


def exchange(port: int, data: bytes) -> None:
    """Returns with the first byte of the response, or when the node closes the connection."""
    with socket.create_connection(("127.0.0.1", port), timeout=120) as connection, contextlib.suppress(OSError):
        connection.sendall(data)
        connection.recv(1)


def frame(codec: Codec, body: bytes, tags: bytes = b"\0") -> bytes:
    head = struct.pack(">hhih", codec.message["apiKey"], codec.version, 7, -1)
    return wire.sized(head + tags * codec.is_flexible + body)


def call(node: Node, api: str, version: int, **values) -> None:
    codec = Codec(f"{api}Request", version)
    exchange(node.port, frame(codec, codec.write(values)))


def create(node: Node, name: str, settings: dict[str, str], partitions: int = 1) -> None:
    topic = {"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1,
             "Configs": [{"Name": key, "Value": value} for key, value in settings.items()]}
    with Client(node.bootstrap) as client:
        (created,) = client.ask("CreateTopics", 7, Topics=[topic])["Topics"]
    assert created["ErrorCode"] == 0, created


# A case is a generator that yields a label after each request, or None after preparations.


def generated(api: str, version: int, node: Node):
    create(node, "t", {})
    codec = Flood(f"{api}Request", version)
    fields = codec.message["fields"]
    if re.search("Group|Offset[CDF]|Txn|Transaction", api):
        call(node, "FindCoordinator", 3, Key="t")
    yield None
    exchange(node.port, frame(codec, codec.flood(fields, (), 0, "x" * 32_000)))
    yield "long strings"
    for path, is_array in codec.paths(fields):
        for count in (10_000, ELEMENTS, 300_000) if is_array else (LARGE,):
            exchange(node.port, frame(codec, codec.flood(fields, path, count, "t")))
            yield f"{count} {'.'.join(path)}"


def tagged_fields(node: Node):
    exchange(node.port, frame(Codec("ApiVersionsRequest", 3), b"", varint(LARGE // 2) + bytes(LARGE)))
    yield "in the header"


@functools.cache
def batch(count: int, value_bytes: int = 1, header: bytes = b"", headers: int = 0, codec: str = "zstd") -> bytes:
    tail = wire.varint(value_bytes) + b"1" * value_bytes + wire.varint(headers) + header * headers
    records = (b"\0\0" + wire.varint(i) + b"\6" + i.to_bytes(3, "big") + tail for i in range(count))
    body = wire.compress(codec, b"".join(wire.varint(len(record)) + record for record in records))
    return wire.Batch(codec=codec, count=count, body=body, timestamp_ms=int(time.time() * 1000)).encode()


def produce(node: Node, topic: str, batches: list[bytes]) -> None:
    data = [{"Records": one} for one in batches]
    call(node, "Produce", 9, Acks=1, TimeoutMs=60_000, TopicData=[{"Name": topic, "PartitionData": data}])


def records(settings: dict[str, str], node: Node):
    unmet = b"\x16dlog-expect\x029"
    shapes = {
        "2500 records": [batch(2_500)], "130000 records": [batch(130_000)], "500000 records": [batch(500_000)],
        "100 MB inflated": [batch(100, 1 << 20)], "7 million headers": [batch(1, 1, b"\0\0", 7_000_000)],
        "60000 conflicts": [batch(60_000, 1, unmet, 1, "none")], "inflated conflicts": [batch(100, 1 << 20, unmet, 1)],
        "many batches": [batch(1)] * ELEMENTS, "250000 headers": [batch(1, 1, b"\0\0", 250_000)],
        "7000 records of 1000 headers": [batch(7_000, 1, b"\0\0", 1_000)],
    }
    for number, (shape, batches) in enumerate(shapes.items()):
        topic = f"t{number}"
        create(node, topic, {"max.message.bytes": "8000000", **settings})
        # After a conditional batch, a compacted partition tracks its keys.
        produce(node, topic, [batch(1, 1, unmet, 1)])
        yield None
        produce(node, topic, batches)
        yield f"Produce, {shape}"
        call(node, "Fetch", 12, Topics=[{"Topic": topic, "Partitions": [{"PartitionMaxBytes": LARGE}]}])
        yield f"Fetch, {shape}"
        call(node, "ListOffsets", 7, Topics=[{"Name": topic, "Partitions": [{"Timestamp": 1}]}])
        yield f"ListOffsets, {shape}"
        call(node, "ProveRecord", 0, Topic=topic, TimeoutMs=10_000)
        yield f"ProveRecord, {shape}"


def snapshot(node: Node):
    for step in range(30):
        rules = [{"ResourceType": 2, "ResourceName": f"{step}-{i}-" + "x" * 800, "ResourcePatternType": 3,
                  "Principal": "User:u", "Host": "*", "Operation": 3, "PermissionType": 3} for i in range(1_000)]
        call(node, "CreateAcls", 3, Creations=rules)
    node.wait_for_log("took a snapshot of the cluster metadata")
    yield "20 MB of rules"
    anything = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None,
                "HostFilter": None, "Operation": 1, "PermissionType": 1}
    call(node, "DescribeAcls", 3, **anything)
    yield "DescribeAcls of them"
    call(node, "DeleteAcls", 3, Filters=[{**anything, "HostFilter": "10.0.0.1"}] * 60)
    yield "DeleteAcls with 60 filters"


def many_resources(node: Node):
    count = 3_000
    call(node, "Metadata", 12, Topics=[{"Name": f"n{i}"} for i in range(count)], AllowAutoTopicCreation=True)
    yield f"Metadata creates {count} topics"
    data = [{"Name": f"n{i}", "PartitionData": [{"Records": batch(1)}]} for i in range(count)]
    call(node, "Produce", 9, Acks=1, TopicData=data)
    yield "Produce to them"
    for kind, resources in ((2, count), (32, ELEMENTS)):
        named = [{"ResourceType": kind, "ResourceName": f"n{i}"} for i in range(resources)]
        call(node, "DescribeConfigs", 4, Resources=named, IncludeDocumentation=True, IncludeSynonyms=True)
        yield f"DescribeConfigs of {resources} resources"
    call(node, "DeleteTopics", 5, TopicNames=[f"n{i}" for i in range(count)])
    yield "DeleteTopics"


def get(node: Node, path: str) -> str:
    """Reads the first line, which in a stream is its first event."""
    with contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=120)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        response.readline()
        return f"GET {path} ({response.status})"


def large_cluster(node: Node, topics: dict[str, range]):
    """The arrays of generated requests name the topics n000000 and so on, or the partitions of `t`."""
    call(node, "FindCoordinator", 3, Key="t")
    data = [{"Name": name, "PartitionData": [{"Index": i, "Records": batch(1)} for i in partitions]}
            for name, partitions in topics.items()]
    for label in ("first", "second"):
        call(node, "Produce", 9, Acks=1, TimeoutMs=60_000, TopicData=data)
        yield f"{label} Produce to all"
    call(node, "Fetch", 12, MaxBytes=LARGE, Topics=[
        {"Topic": name, "Partitions": [{"Partition": i, "PartitionMaxBytes": LARGE} for i in partitions]}
        for name, partitions in topics.items()])
    yield "Fetch from all"
    call(node, "OffsetCommit", 9, GroupId="all", GenerationIdOrMemberEpoch=-1, Topics=[
        {"Name": name, "Partitions": [{"PartitionIndex": i} for i in partitions]}
        for name, partitions in topics.items()])
    yield "OffsetCommit for all"
    call(node, "OffsetFetch", 9, Groups=[{"GroupId": "all", "Topics": None}])
    yield "OffsetFetch of all"
    call(node, "Metadata", 12, Topics=None, IncludeTopicAuthorizedOperations=True)
    yield "Metadata of all"
    call(node, "DescribeLogDirs", 4, Topics=None)
    yield "DescribeLogDirs of all"
    first = next(iter(topics))
    for path in ("/metrics", "/v1/cluster", "/v1/cluster/past?minutes=30", "/v1/groups/all", "/v1/access",
                 f"/v1/topics/{first}", f"/v1/topics/{first}/times?hours=24&steps=96", f"/v1/topics/{first}/live"):
        yield get(node, path)
    call(node, "IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": 4, "ResourceName": "", "Configs": [{"Name": "log.retention.ms", "Value": "99999999"}]}])
    yield "a default of all topics changes"
    node.stop()
    yield None
    node.start()
    yield "start, which loads the metadata"
    for api, version in sorted(served_apis().items(), key=lambda one: one[0] in ("CreateTopics", "DeleteTopics")):
        codec = Flood(f"{api}Request", version)
        fields = codec.message["fields"]
        for path, is_array in codec.paths(fields):
            for count in (PARTITIONS, *LARGE_CLUSTER_ELEMENTS) * is_array:
                exchange(node.port, frame(codec, codec.flood(fields, path, count, "t")))
                yield f"{api}, {count} {'.'.join(path)}"


def wide_topic(node: Node):
    create(node, "t", {}, PARTITIONS)
    yield "CreateTopics"
    yield from large_cluster(node, {"t": range(PARTITIONS)})


def create_many(node: Node) -> list[str]:
    names = [f"n{i:06}" for i in range(PARTITIONS)]
    call(node, "CreateTopics", 7, Topics=[{"Name": name, "NumPartitions": 1, "ReplicationFactor": 1} for name in names])
    return names


def many_topics(node: Node):
    create(node, "t", {})
    names = create_many(node)
    yield "CreateTopics"
    yield from large_cluster(node, dict.fromkeys(names, range(1)))


def group_settings(node: Node):
    setting = [{"Name": "consumer.session.timeout.ms", "Value": "50000"}]
    for step in range(20):
        groups = [{"ResourceType": 32, "ResourceName": f"{step}-{i}", "Configs": setting} for i in range(10_000)]
        call(node, "IncrementalAlterConfigs", 1, Resources=groups)
    yield "200000 groups get settings"
    create(node, "t", {})
    yield "a small change after that"
    call(node, "ListConfigResources", 1, ResourceTypes=[32])
    yield "ListConfigResources"


def stored_sql(node: Node):
    """Twenty topics are few enough to be decided on the loop."""
    settings = {"schema": ", ".join(f"c{i} INT DEFAULT {i}" for i in range(900)),
                "sql.authors": "\n".join(f"1 {i}" for i in range(4_800))}
    configs = [{"Name": key, "Value": value} for key, value in settings.items()]
    call(node, "CreateTopics", 7, Topics=[
        {"Name": f"n{i}", "NumPartitions": 1, "ReplicationFactor": 1, "Configs": configs} for i in range(20)])
    yield "20 topics with 900 defaults and 4800 authors"


def large_groups(node: Node):
    def join(group: str, members: int, **subscription) -> None:
        for i in range(members):
            call(node, "ConsumerGroupHeartbeat", 1, GroupId=group, MemberId=f"m{i}", RebalanceTimeoutMs=60_000,
                 TopicPartitions=[], **subscription)

    create(node, "t", {}, PARTITIONS)
    names = create_many(node)
    call(node, "FindCoordinator", 3, Key="t")
    yield None
    for assignor in ("uniform", "range"):
        join(assignor, 500, SubscribedTopicNames=["t"], ServerAssignor=assignor)
        yield f"500 members share {PARTITIONS} partitions, {assignor}"
        join(f"{assignor}-names", 20, SubscribedTopicNames=names, ServerAssignor=assignor)
        yield f"20 members name {PARTITIONS} topics, {assignor}"
        join(f"{assignor}-regex", 100, SubscribedTopicRegex="n.*", ServerAssignor=assignor)
        yield f"100 members match {PARTITIONS} topics, {assignor}"
    for group in ("uniform", "uniform-names", "uniform-regex"):
        call(node, "ConsumerGroupDescribe", 1, GroupIds=[group])
        yield f"ConsumerGroupDescribe of {group}"
        yield get(node, f"/v1/groups/{group}")
    yield get(node, "/v1/cluster")
    create(node, "n", {})
    yield "a new topic matches"
    codec = Codec("JoinGroupRequest", 2)
    body = codec.write({"GroupId": "classic", "SessionTimeoutMs": 60_000, "RebalanceTimeoutMs": 2_000,
                        "ProtocolType": "consumer", "Protocols": [{"Name": "range", "Metadata": bytes(1_000)}]})
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(socket.create_connection((node.host, node.port), 120)) for _ in range(900)]
        for member in members:
            member.sendall(frame(codec, body))
        for member in members:
            member.recv(1)
    yield "900 classic members join"
    call(node, "DescribeGroups", 5, Groups=["classic"])
    yield "DescribeGroups of them"


def grpc(node: Node):
    def h2(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
        return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload

    path = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
    address = node.settings["otlp-grpc"]
    for label, options in {"plain": {}, "gzip": {"compression": grpcio.Compression.Gzip}}.items():
        with grpcio.insecure_channel(address, **options) as channel:
            calls = [channel.unary_unary(path).future(b"\n\0" * 2_000_000) for _ in range(16)]
            codes = {one.code().name for one in calls}
        yield f"16 calls of 4 MB, {label} ({', '.join(codes)})"
    fields = {":method": "POST", ":scheme": "http", ":authority": "a", ":path": path,
              "content-type": "application/grpc"}
    head = b"".join(bytes([0, len(name), *name.encode(), len(value), *value.encode()])
                    for name, value in fields.items())
    floods = {"100000 calls": b"".join(h2(1, 4, i, head) + h2(0, 1, i, bytes(5)) for i in range(1, 200_000, 2)),
              "1000000 empty frames": h2(1, 4, 1, head) + h2(0, 0, 1) * 1_000_000,
              "1000000 pings": h2(6, 0, 0, bytes(8)) * 1_000_000,
              "endless headers": h2(1, 0, 1, head) + h2(9, 0, 1, b"\0\1a\1b" * 3000) * 300}
    for label, flood in floods.items():
        with socket.create_connection(address.split(":"), 5) as connection, contextlib.suppress(OSError):
            connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + h2(4, 0, 0) + flood)
        yield label


def sasl(node: Node):
    greet, send = Codec("SaslHandshakeRequest", 1), Codec("SaslAuthenticateRequest", 2)
    marks = "\u0301\u0316" * 15_000
    nested = base64.urlsafe_b64encode(b"[" * 21_000).decode()
    messages = {"PLAIN": f"\0u\0{marks}", "SCRAM-SHA-256": f"n,,n={marks},r=x",
                "SCRAM-SHA-512": "n,,n=u,r=x" + ",a=b" * 15_000,
                "OAUTHBEARER": f"n,,\1auth=Bearer {nested}.{nested}.AA\1\1"}
    for mechanism, message in messages.items():
        exchange(node.port, frame(greet, greet.write({"Mechanism": mechanism}))
                 + frame(send, send.write({"AuthBytes": message.encode()})))
        yield mechanism


def postgres(node: Node):
    def query(text: bytes) -> bytes:
        return b"Q" + struct.pack(">i", len(text) + 5) + text + b"\0"

    start = struct.pack(">i", 3 << 16) + b"user\0dlog\0\0"
    messages = {"60 MB statement": query(b"SELECT 1 --" + b"x" * (60 << 20)), "200000 messages": b"H\0\0\0\4" * 200_000,
                "60 MB result": query(b"SELECT repeat('x', 10000000) FROM range(6)")}
    for label, message in messages.items():
        with socket.create_connection((node.host, node.postgres_port), timeout=120) as connection:
            connection.sendall(struct.pack(">i", len(start) + 4) + start)
            connection.recv(1)
            connection.sendall(message + b"X\0\0\0\4")
            while connection.recv(1 << 20):
                pass
        yield label


def web(node: Node):
    size = (16 << 20) - 100
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    protobuf = {"Content-Type": "application/x-protobuf"}
    requests = [
        ("/v1/sql", b"SELECT 1 --" + b"x" * size, {}),
        ("/v1/sql?chunks", b"1\r\n \r\n" * 1_000_000 + b"0\r\n\r\n", {"Transfer-Encoding": "chunked"}),
        ("/v1/cypher?graph=g", b"'" * size, {}),
        ("/v1/sparql/t", b"a=b&" * (size // 4), form),
        ("/api/v1/query", b"a=" + b"%41" * 340_000, form),
        ("/iceberg/v1/namespaces", b"[" + b"0," * 500_000 + b"0]", {"Content-Type": "application/json"}),
        ("/v1/traces", gzip.compress(b"\n\0" * (size // 2)), {**protobuf, "Content-Encoding": "gzip"}),
        ("/v1/logs", b'{"resourceLogs":[{"scopeLogs":[{"logRecords":[' + b"{}," * 300_000 + b"{}]}]}]}",
         {"Content-Type": "application/json"}),
        ("/api/v1/write", wire.compress("snappy", b"".join(b"\x1a\x0c\x08\1\x12\x08m%07d" % i for i in range(500_000))),
         {**protobuf, "Content-Encoding": "snappy"}),
    ]
    for path, body, headers in requests:
        status = "closed"
        with contextlib.closing(http.client.HTTPConnection(node.host, node.http_port, timeout=120)) as connection:
            with contextlib.suppress(OSError):
                connection.request("POST", path, body, headers)
                status = connection.getresponse().status
        yield f"{path} ({status})"


@functools.cache
def served_apis() -> dict[str, int]:
    """The version of each API that is measured."""
    with Node() as node, Client(node.bootstrap) as client:
        served = client.versions()
    return {api.name: VERSIONS.get(api.name, served[api.key]) for api in apis() if api.key in served}


def cases() -> dict:
    found = {api: functools.partial(generated, api, version) for api, version in served_apis().items()}
    topics = {"plain": {}, "encrypted": {"encryption": "per-key"}, "verified": {"verification": "true"},
              "compacted": {"cleanup.policy": "compact"},
              "ranked": {"cleanup.policy": "compact", "compaction.strategy": "timestamp"}}
    found |= {f"{kind} records": functools.partial(records, settings) for kind, settings in topics.items()}
    others = (tagged_fields, many_resources, snapshot, wide_topic, many_topics, group_settings, stored_sql,
              large_groups, sasl, postgres, web, grpc)
    return found | {case.__name__: case for case in others}


def wait_until_idle(node: Node) -> None:
    """Some work follows the response, such as hashing."""
    used = 0.0
    while (now := exact_cpu_s(node.pid)) - used > 0.002:
        used = now
        time.sleep(0.05)


def measure(case, probe: pathlib.Path) -> list[tuple[float, str]]:
    settings = {"cores": "1", "offsets-topic-num-partitions": "1", "group-initial-rebalance-delay-ms": "0",
                "super-users": "User:ANONYMOUS"}
    port = free_port()
    if case is sasl:
        settings["listen"] = f"SASL_PLAINTEXT://127.0.0.1:{port}"
    if case is grpc:
        settings["otlp-grpc"] = f"127.0.0.1:{free_port()}"
    found = []
    with tempfile.NamedTemporaryFile() as file:
        file.truncate(8)
        within = ["env", f"LD_PRELOAD={probe}", f"TURN_PROBE_FILE={file.name}"]
        with mmap.mmap(file.fileno(), 8) as longest, Node(settings=settings, port=port, within=within) as node:
            longest[:] = bytes(8)
            for label in case(node):
                wait_until_idle(node)
                if label:
                    found.append((struct.unpack("q", longest)[0] / 1e6, label))
                longest[:] = bytes(8)
    return sorted(found, reverse=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="a regular expression for the types to run")
    parser.add_argument("--probe", type=pathlib.Path, default=BUILD / "release/bench/turns/libturn_probe.so")
    options = parser.parse_args()
    for name, case in cases().items():
        if not re.search(options.pattern, name):
            continue
        worst, *others = measure(case, options.probe)
        for ms, label in [worst, *(other for other in others if other[0] > GOAL_MS)]:
            print(f"{name:30}{ms:8.1f} ms {'!' if ms > GOAL_MS else ' '} {label}", flush=True)


if __name__ == "__main__":
    main()
