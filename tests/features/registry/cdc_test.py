"""Connect's keys, `format=debezium` and changefeeds, on records that are written by hand."""

import concurrent.futures
import datetime
import decimal
import itertools
import json
import random

import confluent_kafka
import psycopg
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from dlog_command import dlog
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format
from node import Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    return lambda statement: run(node, statement)


def run(node: Node, statement: str) -> list:
    with connect(node) as connection:
        cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else []


def compact(value) -> bytes | None:
    return value if value is None or isinstance(value, bytes) else json.dumps(value, separators=(",", ":")).encode()


def produce(node: Node, topic: str, *records: tuple, **settings) -> str:
    """Writes (key, value) pairs as Kafka Connect does, and returns the delivery errors."""
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "partitioner": "murmur2", **settings})
    if settings:
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
    for key, value in records:
        producer.produce(topic, compact(value), compact(key), on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_S) == 0
    if settings:
        producer.commit_transaction(PATIENCE_S)
    return " ".join(str(error) for error in errors if error)


def rejection(node: Node, topic: str, line: str) -> str:
    return dlog(node, "produce", topic, "--key-separator", "|", text=line + "\n", code=1)


def event(operation: str, after: dict | None, before: dict | None = None) -> dict:
    return {"before": before, "after": after, "source": {}, "op": operation}


def events(node: Node, feed: str, topic: str) -> list[tuple]:
    """The key and the value of each record that the changefeed has committed."""
    run(node, f"REFRESH CONTINUOUS QUERY {feed}")
    rows = run(node, f"SELECT _key, _value FROM {topic} ORDER BY _partition, _offset")
    return [(key and json.loads(key), value and json.loads(value)) for key, value in rows]


def changes(found: list[tuple]) -> list[tuple]:
    return [value and (value["op"], value["before"], value["after"]) for _, value in found]


def test_sql_and_connect_write_the_same_rows(node, sql):
    sql("CREATE TABLE mixed (a TEXT, b INT, v TEXT, PRIMARY KEY (a, b)) WITH (partitions = 3)")
    assert not produce(node, "mixed", *(({"b": b, "a": "x"}, {"v": "connect"}) for b in range(9)))
    for b in range(9):
        assert sql(f"SELECT v, _error FROM mixed WHERE a = 'x' AND b = {b}") == [("connect", None)]
    with pytest.raises(psycopg.errors.UniqueViolation):
        sql("INSERT INTO mixed VALUES ('x', 1, 'again')")
    sql("""INSERT INTO mixed VALUES ('x', 2, 'sql'), ('x', 9, 'sql'), ('x', 10, 'sql')
        ON CONFLICT (a, b) DO UPDATE SET v = 'sql'""")
    sql("BEGIN; UPDATE mixed SET v = 'sql' WHERE a = 'x' AND b = 3; DELETE FROM mixed WHERE b > 3 AND b < 9; COMMIT")
    assert not produce(node, "mixed", ({"b": 0, "a": "x"}, None), ({"b": 9, "a": "x"}, {"v": "connect"}))
    assert sql("SELECT b, v FROM mixed ORDER BY b") == [
        (1, "connect"),
        (2, "sql"),
        (3, "sql"),
        (9, "connect"),
        (10, "sql"),
    ]
    assert set(dlog(node, "consume", "mixed", "--format", "%k\n").split()) == {
        f'{{"b":{b},"a":"x"}}' for b in range(11)
    }
    assert "key.format" in rejection(node, "mixed", '{"a":"x","b":1}|{}')


@pytest.mark.parametrize(
    ("narrow", "wide", "sent", "literal"),
    [
        ("int", "bigint", 7, "7"),
        ("int", "numeric(20)", 7, "7"),
        ("numeric(5,2)", "numeric(9,2)", "1.50", "1.5"),
        ("varchar(3)", "text", "a ", "a "),
        ("char(3)", "text", "a  ", "a"),
        ("timestamptz(3)", "timestamptz", "2026-03-04T05:06:07.120Z", "2026-03-04 05:06:07.12+00"),
    ],
)
def test_a_widened_key_keeps_its_rows(node, sql, narrow, wide, sent, literal):
    for table, key in ("widened_connect", {"k": sent}), ("widened_plain", None):
        sql(f"DROP TABLE IF EXISTS {table}")
        sql(f"CREATE TABLE {table} (k {narrow} PRIMARY KEY, v INT) WITH (partitions = 2, debezium.decimals = 'string')")
        assert not (produce(node, table, (key, {"v": 1})) if key
                    else sql(f"INSERT INTO {table} VALUES ('{literal}', 1)"))
        sql(f"ALTER TABLE {table} ALTER k TYPE {wide}")
        assert sql(f"UPDATE {table} SET v = v + 1 WHERE k = '{literal}' RETURNING v") == [(2,)]
        dlog(node, "kv", "put", table, literal, '{"v":3}')
        assert json.loads(dlog(node, "kv", "get", table, literal))["v"] == 3
        assert not (key and produce(node, table, (key, {"v": 3})))
        assert sql(f"SELECT v, _error FROM {table}") == [(3, None)]
        assert len(set(dlog(node, "consume", table, "--format", "%k\n").splitlines())) == 1


def test_forget_takes_a_key_as_select_prints_it(node, sql):
    keys = {"numeric": "12345", "char(8)": "ann", "bytea": r"\x0061", "float8": "1e15", "interval": "1 mon",
            "date": "0044-03-15 BC", "timestamptz": "2026-03-04 05:06:07+02", "jsonb": '{"bb":1,"c":2}'}
    for n, (kind, key) in enumerate(keys.items()):
        sql(f"CREATE TABLE people{n} (k {kind} PRIMARY KEY, v TEXT) WITH (encryption = 'per-key', partitions = 1)")
        [(printed,)] = sql(f"INSERT INTO people{n} VALUES ('{key}', 'marker') RETURNING format('%s', k)")
        dlog(node, "forget", f"people{n}", "--key", printed)
        assert "marker" not in dlog(node, "consume", f"people{n}"), kind
    assert "not a valid" in dlog(node, "forget", "people0", "--key", "ann", code=1)
    assert "not a valid" in dlog(node, "kv", "put", "people0", "ann", "{}", code=1)


def test_a_primary_key_over_existing_keys_adopts_their_format(node, sql):
    dlog(node, "topic", "create", "later", "--partitions", "2", "--config", "cleanup.policy=compact")
    assert not produce(node, "later", (b"1", {"v": 0}))
    wrap = lambda number: {"schema": {"type": "struct", "fields": [{"field": "id"}]}, "payload": {"id": number}}
    assert not produce(
        node, "later", *((wrap(i), wrap(i) | {"payload": {"v": i}}) for i in range(8)), **{"transactional.id": "later"}
    )
    committed = ("consume", "later", "--isolation", "read_committed")
    eventually(lambda: len(dlog(node, *committed).splitlines()), "the markers are written", equals=9)
    assert "not a column" in dlog(node, "topic", "alter", "later", "--config", "schema=other INT PRIMARY KEY", code=1)
    alter = ("topic", "alter", "later", "--config", "schema=id INT PRIMARY KEY, v INT")
    assert "schema.validation=false" in dlog(node, *alter, code=1)
    dlog(node, *alter, "--config", "schema.validation=false")
    assert sql("SELECT v FROM later WHERE id = 1") == [(1,)]
    assert sql("DELETE FROM later WHERE id IS NULL RETURNING v") == [(0,)]
    assert sql("SELECT count(*), count(id) FROM later") == [(8, 8)]


def test_a_table_with_plain_keys_rejects_those_of_connect(node, sql):
    sql("CREATE TABLE seeded (id INT PRIMARY KEY, v TEXT); INSERT INTO seeded VALUES (1, 'sql')")
    assert "has records but no key.format" in rejection(node, "seeded", '{"id":1}|{"v":"connect"}')
    sql("DROP TABLE seeded; CREATE TABLE seeded (id INT PRIMARY KEY, v TEXT)")
    assert not produce(node, "seeded", ({"id": 1}, {"v": "connect"}))
    sql("""CREATE TABLE declared (id INT PRIMARY KEY) WITH (key.format = '{"id":0}');
        INSERT INTO declared VALUES (1)""")
    assert not produce(node, "declared", ({"id": 1}, {}))
    assert sql("SELECT id FROM seeded UNION ALL SELECT id FROM declared") == [(1,), (1,)]


def test_a_key_of_connect_is_found_behind_a_plain_one(node, sql):
    sql("CREATE TABLE behind (id TEXT PRIMARY KEY) WITH (partitions = 1); INSERT INTO behind VALUES ('a')")
    # Only the flush sends the batch.
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 200_000})
    producer.list_topics("behind", PATIENCE_S)
    for key in (b"b", b'{"id":"a"}'):
        producer.produce("behind", b"{}", key, partition=0)
    assert producer.flush(PATIENCE_S) == 0
    assert sql("SELECT id FROM behind WHERE id <> 'b'") == [("a",)]


@pytest.mark.full
def test_forget_spells_a_key_for_each_table_that_has_had_the_name(node, sql):
    sql("CREATE TABLE secret (id INT PRIMARY KEY, v TEXT) WITH (encryption = 'per-key')")
    assert not produce(node, "secret", *(({"id": i}, {"v": "x"}) for i in range(3)))
    dlog(node, "forget", "secret", "--key", 0)
    sql("DROP TABLE secret")
    sql("CREATE TABLE secret (id INT PRIMARY KEY, v TEXT) WITH (encryption = 'per-key')")
    dlog(node, "forget", "secret", "--key", 1)
    sql("ALTER TABLE secret RENAME TO later_secret")
    sql("UNDROP TABLE secret")
    assert sql("SELECT id FROM secret WHERE v = 'x'") == [(2,)]


@pytest.mark.full
def test_a_row_of_an_open_transaction_prevents_the_adoption(node, sql):
    sql("CREATE TABLE racing (id INT PRIMARY KEY)")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "racing"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("racing", b"{}", b"1")
    assert producer.flush(PATIENCE_S) == 0
    assert "has records" in rejection(node, "racing", '{"id":2}|{}')
    producer.commit_transaction(PATIENCE_S)
    assert sql("SELECT id FROM racing") == [(1,)]


@pytest.mark.full
def test_a_producer_that_may_only_write_cannot_lock_others_out():
    with Node() as own:
        run(own, "CREATE TABLE t_plain (id INT PRIMARY KEY)")
        run(own, "CREATE TABLE t_events (id INT PRIMARY KEY) WITH (format = 'debezium')")
        dlog(own, "acl", "add", "--allow", "*", "--operation", "all", "--cluster", "--topic", "*")
        for table in ("t_plain", "t_events"):
            dlog(own, "acl", "add", "--deny", "ANONYMOUS", "--operation", "alter-configs", "--topic", table)
        assert 'set key.format={"id":0}' in rejection(own, "t_plain", '{"id":1}|{}')
        assert not produce(own, "t_plain", (b"1", {}))
        assert not produce(own, "t_events", ({"id": 1}, event("c", {"id": 1})))


def test_nothing_bypasses_a_key_format(node, sql):
    sql("CREATE TABLE guarded (id INT PRIMARY KEY)")
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="key.format"):
        sql("""ALTER TABLE guarded SET (key.format = '{"id":0}'); INSERT INTO guarded VALUES (1)""")
    sql("""ALTER TABLE guarded SET (key.format = '{"id":0}')""")
    assert "key.format" in dlog(node, "kv", "watch", "guarded", "1", code=1)


@pytest.mark.full
def test_a_watch_ends_when_its_table_gets_a_key_format():
    with concurrent.futures.ThreadPoolExecutor() as pool, Node() as own:
        run(own, "CREATE TABLE watched (id INT PRIMARY KEY)")
        watch = pool.submit(dlog, own, "kv", "watch", "watched", "1", code=1)
        eventually(lambda: own.metric('dlog_requests_total{api="Fetch"}'), "the watch has started", ignoring=TypeError)
        assert not produce(own, "watched", ({"id": 1}, {}))
        assert "key.format" in watch.result(PATIENCE_S)


def test_change_events_become_rows(node, sql):
    sql("CREATE TABLE sales (id INT PRIMARY KEY, note TEXT, at TIMESTAMP)"
        " WITH (schema.validation = false, format = 'debezium')")
    sql("CREATE MATERIALIZED VIEW sale_count AS SELECT count(*) AS n FROM sales")
    assert not produce(
        node,
        "sales",
        ({"id": 1}, event("r", {"id": 1, "note": "a", "extra": 1})),
        ({"id": 2}, event("c", {"id": 2, "note": "b"})),
        ({"id": 2}, event("d", None, {"id": 2})),
        ({"id": 3}, event("u", {"id": 3, "note": "__debezium_unavailable_value"})),
        ({"id": 4}, event("c", {"id": 4, "note": "d", "at": 1_500_000})),
    )
    one, three, four = sql("SELECT id, note, _rest, _error FROM sales ORDER BY id")
    assert one == (1, "a", {"extra": 1}, None)
    assert three[:3] == (3, None, None) and "REPLICA IDENTITY FULL" in three[3]
    assert four[:3] == (4, "d", None) and "debezium.time.unit" in four[3]
    dlog(node, "topic", "alter", "sales", "--config", "debezium.time.unit=us", "--config", "schema.validation=true")
    assert sql("SELECT at FROM sales WHERE id = 4") == [(datetime.datetime(1970, 1, 1, 0, 0, 1, 500_000),)]
    assert "not a Debezium event" in rejection(node, "sales", '{"id":5}|{"id":5}')
    assert not produce(node, "sales", ({"id": 4}, event("d", None)), ({"id": 5}, event("c", {"id": 5, "at": 1})))
    assert "TRUNCATE" in dlog(node, "produce", "sales", text='{"op":"t"}\n', code=1)
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="format=debezium"):
        sql("UPDATE sales SET note = 'x'")
    sql("REFRESH MATERIALIZED VIEW sale_count")
    assert sql("SELECT n FROM sale_count") == [(3,)]


def test_keys_and_events_may_be_avro(node, sql):
    sql("CREATE TABLE framed (id BIGINT PRIMARY KEY, price NUMERIC(9,2)) WITH (format = 'debezium', partitions = 2)")
    registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{node.http_port}"})

    def serializer(field: str, name: str, *fields: tuple):
        schema = {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields]}
        encode = AvroSerializer(registry, json.dumps(schema), conf={"subject.name.strategy.type": "TOPIC"})
        return lambda value: encode(value, SerializationContext("framed", field))

    price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
    row = {
        "type": "record",
        "name": "Value",
        "fields": [{"name": "id", "type": "long"}, {"name": "price", "type": price}],
    }
    key = serializer(MessageField.KEY, "Key", ("id", "long"))
    value = serializer(
        MessageField.VALUE, "Envelope", ("before", ["null", row]), ("after", ["null", "Value"]), ("op", "string")
    )
    rows = [{"id": 100 * i, "price": decimal.Decimal("12.34")} for i in range(6)]
    assert not produce(
        node, "framed", *((key(r), value(event("c", r))) for r in rows), (key(rows[0]), value(event("d", None)))
    )
    sql("DELETE FROM framed WHERE id = 100")
    found = [sql(f"SELECT price FROM framed WHERE id = {r['id']}") for r in rows]
    assert found == 2 * [[]] + 4 * [[(decimal.Decimal("12.34"),)]]


def protobuf_class(name: str, *messages: str):
    pool = descriptor_pool.DescriptorPool()
    text = 'name: "a.proto" syntax: "proto3" ' + " ".join(f"message_type {{ {message} }}" for message in messages)
    pool.Add(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(name))


@pytest.mark.full
def test_protobuf_and_json_schema_keys_have_one_spelling(node, sql, tmp_path):
    registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{node.http_port}"})
    by_topic = {"subject.name.strategy.type": "TOPIC"}

    def framed(topic: str, part: str, message) -> bytes:
        return ProtobufSerializer(type(message), registry, by_topic)(message, SerializationContext(topic, part))

    with_id = 'field { name: "id" number: 1 type: TYPE_INT32 }'
    key = protobuf_class("Key", f'name: "Key" {with_id}')
    envelope = protobuf_class(
        "Envelope",
        f"""name: "Envelope" field {{ name: "after" number: 1 type: TYPE_MESSAGE type_name: ".Envelope.Value" }}
        field {{ name: "op" number: 2 type: TYPE_STRING }} nested_type {{ name: "Value" {with_id} }}""",
    )
    sql("CREATE TABLE proto (id INT PRIMARY KEY) WITH (format = 'debezium', partitions = 2)")
    keys = [framed("proto", "key", key(id=i)) for i in range(3)]
    created = [framed("proto", "value", envelope(op="c", after={"id": i})) for i in range(3)]
    assert not produce(node, "proto", *zip(keys, created), (keys[1], framed("proto", "value", envelope(op="d"))))
    assert "INVALID_RECORD" in produce(node, "proto", (keys[2] + b"\x08\x02", None))
    assert sql("SELECT id, _error FROM proto ORDER BY id") == [(0, None), (2, None)]

    sql("CREATE TABLE second (id INT PRIMARY KEY)")
    later = protobuf_class("Key", 'name: "First"', f'name: "Key" {with_id}')
    assert "INVALID_RECORD" in produce(node, "second", (framed("second", "key", later(id=1)), {}))
    assert not produce(node, "second", (b"1", {}))

    sql("CREATE TABLE described (id TEXT PRIMARY KEY)")
    schema = json.dumps({"title": "Key", "type": "object", "properties": {"id": {"type": "string"}}})
    stored = JSONSerializer(schema, registry, conf=by_topic)({"id": "a"}, SerializationContext("described", "key"))
    assert not produce(node, "described", (stored, {}))
    assert "INVALID_RECORD" in produce(node, "described", (stored + b" ", None))
    assert sql("SELECT id FROM described") == [("a",)]

    dlog(node, "backup", "create", tmp_path, "described")
    dlog(node, "backup", "restore", tmp_path, "described", "--as", "restored")
    for query in ("SELECT id FROM restored", "SELECT id FROM restored WHERE id = 'a'"):
        with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="subject restored-key"):
            sql(query)
    repartition = ("topic", "repartition", "described", "moved", "--partitions", "3")
    assert "subject moved-key" in dlog(node, *repartition, code=1)
    registry.register_schema("moved-key", registry.get_latest_version("described-key").schema)
    dlog(node, *repartition)
    assert sql("SELECT id FROM moved WHERE id = 'a'") == [("a",)]


@pytest.mark.full
def test_a_restored_table_keeps_its_keys_and_restarts_its_changefeed(node, sql, tmp_path):
    sql("CREATE TABLE saved (id TEXT PRIMARY KEY) WITH (partitions = 1); INSERT INTO saved VALUES ('a')")
    sql("""INSERT INTO saved VALUES ('{"id":"b"}')""")
    sql("CREATE CONTINUOUS QUERY of_saved WITH (envelope = 'debezium') INTO saved_changes AS SELECT * FROM saved")
    dlog(node, "backup", "create", tmp_path, "saved")
    sql("INSERT INTO saved VALUES ('lost')")
    assert len(events(node, "of_saved", "saved_changes")) == 3
    dlog(node, "topic", "delete", "saved")
    # Without history the changefeed stops, so the table grows back to its progress unseen.
    dlog(node, "backup", "restore", tmp_path, "saved", "--config", "min.compaction.lag.ms=0")
    sql("INSERT INTO saved VALUES ('new')")
    dlog(node, "topic", "alter", "saved", "--config", "min.compaction.lag.ms=3600000")
    truncated, *rows = changes(events(node, "of_saved", "saved_changes")[3:])
    assert (truncated[0], sorted(row[2]["id"] for row in rows)) == ("t", ["a", "new", '{"id":"b"}'])


@pytest.mark.full
def test_a_changefeed_that_is_behind_compaction_stops():
    with Node(settings={"log-cleaner-backoff-ms": "50"}) as own:
        run(own, "CREATE TABLE hot (id INT PRIMARY KEY, n INT) WITH (segment.ms = 1, min.cleanable.dirty.ratio = 0)")
        run(own, "CREATE CONTINUOUS QUERY feed WITH (envelope = 'debezium') INTO hot_changes AS SELECT * FROM hot")
        # No event fits, so the changefeed cannot advance.
        dlog(own, "topic", "alter", "hot_changes", "--config", "max.message.bytes=1")
        run(own, "ALTER TABLE hot SET (min.compaction.lag.ms = 0)")

        def first_offset() -> int:
            assert not produce(own, "hot", (b"1", {"n": 1}))
            return int(dlog(own, "consume", "hot", "--format", "%o\n").split()[0])

        eventually(first_offset, "compaction removes the first record")
        run(own, "ALTER TABLE hot SET (min.compaction.lag.ms = 3600000)")
        dlog(own, "topic", "alter", "hot_changes", "--config", "max.message.bytes=100000")
        with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="further behind"):
            events(own, "feed", "hot_changes")


@pytest.mark.full
def test_a_changefeed_restarts_only_if_existing_rows_get_other_keys(node, sql):
    sql("CREATE TABLE renamed (id INT PRIMARY KEY)")
    sql("CREATE CONTINUOUS QUERY of_renamed WITH (envelope = 'debezium') INTO rekeyed AS SELECT * FROM renamed")
    assert not produce(node, "renamed", ({"id": 1}, {}))
    assert changes(events(node, "of_renamed", "rekeyed")) == [("c", None, {"id": 1})]
    sql("ALTER TABLE renamed RENAME id TO code")
    assert changes(events(node, "of_renamed", "rekeyed")[1:]) == [("t", None, None), ("r", None, {"code": 1})]


def test_a_changefeed_has_each_change_with_its_commit_timestamp(node, sql):
    sql("CREATE TABLE stock (id INT PRIMARY KEY, n INT) WITH (partitions = 2); INSERT INTO stock VALUES (1, 1)")
    sql("CREATE CONTINUOUS QUERY feed WITH (envelope = 'debezium') INTO stock_changes AS SELECT * FROM stock")
    assert not produce(node, "stock", (b"1", {"n": 2}), (b"1", {"n": 3}), (b"1", None), (b"1", None))
    found = events(node, "feed", "stock_changes")
    row = lambda n: {"id": 1, "n": n}
    assert changes(found) == [
        ("r", None, row(1)),
        ("u", row(1), row(2)),
        ("u", row(2), row(3)),
        ("d", row(3), None),
        None,
    ]
    assert all(key == {"id": 1} for key, _ in found)

    sql("INSERT INTO stock SELECT i, 0 FROM generate_series(1, 8) AS t(i)")
    sources = [value["source"] for _, value in events(node, "feed", "stock_changes")[5:]]
    assert {source["partition"] for source in sources} == {0, 1} and all(source["ts_exact"] for source in sources)
    (time_us,) = {source["ts_us"] for source in sources}
    count_at = lambda us: sql(f"SELECT count(*) FROM stock AT (TIMESTAMP => make_timestamptz({us}))")
    assert (count_at(time_us - 1), count_at(time_us)) == ([(0,)], [(8,)])

    sql("ALTER TABLE stock ADD COLUMN note TEXT")
    sql("UPDATE stock SET note = 'new' WHERE id = 1")
    updated = ("u", row(0) | {"note": None}, row(0) | {"note": "new"})
    assert changes(events(node, "feed", "stock_changes")[13:]) == [updated]

    dlog(node, "topic", "delete", "stock")
    sql("CREATE TABLE stock (id INT PRIMARY KEY, n INT); INSERT INTO stock VALUES (1, 7)")
    truncated, inserted = changes(events(node, "feed", "stock_changes")[14:])
    assert (truncated, inserted[1:]) == (("t", None, None), (None, row(7)))


@pytest.mark.full
def test_a_changefeed_needs_all_of_a_table_with_history(node, sql):
    sql("CREATE TABLE brief (id INT PRIMARY KEY) WITH (min.compaction.lag.ms = 0); CREATE TABLE unkeyed (id INT)")
    create = "CREATE CONTINUOUS QUERY bad WITH (envelope = 'debezium') INTO bad_changes AS SELECT "
    sql("CREATE TABLE shadowing (id INT PRIMARY KEY, _offset TEXT)")
    for query, reason in [
        ("* FROM shadowing", "shadows"),
        ("* FROM brief", "history"),
        ("* FROM unkeyed", "PRIMARY KEY"),
        ("* FROM brief WHERE id > 1", "SELECT"),
    ]:
        with pytest.raises(psycopg.Error, match=reason):
            sql(create + query)
    sql("INSERT INTO unkeyed VALUES (1)")
    sql("CREATE MATERIALIZED VIEW totals AS SELECT id, count(*) AS n FROM unkeyed GROUP BY id")
    create = """CREATE CONTINUOUS QUERY of_view WITH (envelope = 'debezium', snapshot = 'never')
        INTO total_changes AS SELECT * FROM totals"""
    for late_start in (" WITH NO DATA", "; INSERT INTO unkeyed VALUES (1)"):
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="would miss"):
            sql(create + late_start)
    sql(create)
    sql("INSERT INTO unkeyed VALUES (1)")
    assert changes(events(node, "of_view", "total_changes")) == [("u", {"id": 1, "n": 1}, {"id": 1, "n": 2})]


@pytest.mark.full
def test_a_changefeed_writes_each_change_once_while_nodes_are_killed(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        first = cluster.nodes[1]
        run(first, "CREATE TABLE counters (id INT PRIMARY KEY, n INT) WITH (partitions = 3)")
        run(first, "CREATE CONTINUOUS QUERY feed WITH (envelope = 'debezium') INTO counted AS SELECT * FROM counters")
        producer = confluent_kafka.Producer(
            {
                "bootstrap.servers": ",".join(node.bootstrap for node in cluster.nodes.values()),
                "partitioner": "murmur2",
                "enable.idempotence": True,
            }
        )
        chance, written = random.Random(1), dict.fromkeys(range(20), 0)
        for node in cluster.nodes.values():
            for _ in range(300):
                key = chance.randrange(20)
                written[key] += 1
                producer.produce("counters", compact({"n": written[key]}), compact({"id": key}))
            assert producer.flush(PATIENCE_S) == 0
            node.kill()
            node.start()
        found = eventually(lambda: events(first, "feed", "counted"), "the events", ignoring=psycopg.Error)
        for key, count in written.items():
            rows = [None] + [{"id": key, "n": n + 1} for n in range(count)]
            assert [(v["before"], v["after"]) for k, v in found if k == {"id": key}] == list(itertools.pairwise(rows))
