"""Packed samples: old records of dlog_metrics move to dlog_metrics__packs, and queries do not change."""

import json
import random
import re
import time
import urllib.request

import psycopg
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from dlog_command import dlog_at
from node import Node, NodeCluster, free_port
from readers import PASSWORD, Client, add_readers, dlog, time_text
from sql_clients import connect
from waiting import PATIENCE_S, eventually

TOPIC, PACKS = "dlog_metrics", "dlog_metrics__packs"
NOW = int(time.time()) // 60 * 60
HOUR = 3600
QUERIES = [
    "gauge", 'sum_over_time(gauge{host=~"h[1-3]"}[10m])', "timestamp(gauge)", "native", "increase(native[30m])",
    "deltas_total", "increase(deltas_total[20m])", "native_deltas", 'count_over_time({__name__=~"g.*|odd"}[9h])',
    "last_over_time(odd[9h])", "1 / gauge",
]
ROWS = "SELECT _timestamp::TEXT, _key, _value, _headers::TEXT, _error, m::TEXT FROM {} AS m"


def send(node: Node, metrics: list[dict]) -> None:
    body = json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}).encode()
    url = f"http://127.0.0.1:{node.http_port}/v1/metrics"
    with urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})) as response:
        assert b"rejected" not in response.read()


def point(at: float, host: str = "h0", **members) -> dict:
    attributes = [{"key": "host", "value": {"stringValue": host}}]
    return {"timeUnixNano": str(int(at * 1000) * 10**6), "attributes": attributes, **members}


def random_metric(dice: random.Random) -> dict:
    at, size = NOW - 60 - dice.randrange(8 * HOUR) + dice.choice([0, 0.25]), dice.randrange(1, 1000)
    one = point(at, dice.choice(["h0", "h1", "h2", 'é"\\\n']))
    if dice.random() < 0.1:
        one["exemplars"] = [{"timeUnixNano": one["timeUnixNano"], "asDouble": size / 8, "traceId": f"{size:032x}"}]
    name = dice.choice(["gauge", "gauge", "gauge", "deltas", "native", "native_deltas"])
    if name == "gauge":
        one["asDouble"] = dice.choice([size / 100, size, dice.random(), 1e300, -0.0, "NaN", "-Infinity"])
        return {"name": name, "gauge": {"dataPoints": [one | {"flags": int(dice.random() < 0.05)}]}}
    kind = {"aggregationTemporality": 1 if "deltas" in name else 2, "dataPoints": [one]}
    if name == "deltas":
        one["asInt"] = size
        return {"name": name, "sum": kind | {"isMonotonic": True}}
    one |= {"count": size, "sum": size / 4, "positive": {"offset": size % 5, "bucketCounts": [size]}}
    return {"name": name, "exponentialHistogram": kind}


def send_odd(node: Node, dice: random.Random) -> None:
    """Records that the node would not write."""
    producer = Producer({"bootstrap.servers": node.bootstrap})
    for number in range(12):
        at = NOW - 60 - dice.randrange(8 * HOUR)
        stamp = time.strftime("%FT%T.000Z", time.gmtime(at))
        head = f'{{"timestamp":"{stamp}","name":"odd","labels":{{"case":"{number}"}}'
        record = [
            {"value": head + ',"value":1}', "key": "k"}, {"value": head + ',"value":2}', "headers": {"a": None}},
            {"value": head + ',"value":3,"note":"x"}'}, {"value": head + ',"value":4.0}'}, {"value": None},
            {"value": head + ',"value":5,"exemplars":[nonsense]}'}, {"value": b"\0\xff"}, {"value": "", "key": ""},
            {"value": head + ',"value":6,"exemplars":[],"value":7}'}, {"value": head + ',"delta":8,"delta_id":-1}'},
            {"value": json.dumps({"name": "deltas_total", "timestamp": stamp, "delta": 9, "delta_id": 1})},
            {"value": head + ',"value":10}', "timestamp": (NOW - 30) * 1000},
        ][number]
        producer.produce(TOPIC, **{"timestamp": at * 1000} | record)
    assert producer.flush(PATIENCE_S) == 0


def send_regular(node: Node, first: int, count: int) -> None:
    points = [point(NOW - 5 * HOUR + i / 100, f"h{i % 10}", asInt=i) for i in range(first, first + count)]
    send(node, [{"name": "up", "gauge": {"dataPoints": points}}])


def responses(node: Node, seed: int, nocache: int = 0) -> list:
    dice, client = random.Random(seed), Client(node.http_port)
    requests = [("query_range", {"query": query, "step": dice.choice([300, 1700])}) for query in QUERIES]
    requests += [("labels", {}), ("label/host/values", {}), ("series", {"match[]": '{host!=""}'})]
    requests += [("label/case/values", {}), ("query_exemplars", {"query": '{__name__=~"gauge|native|del.*"}'})]
    found = []
    for path, parameters in requests:
        start = NOW - dice.randrange(9 * HOUR)
        times = {"start": start, "end": start + dice.choice([600, 5 * HOUR]), "nocache": nocache}
        found.append(client.get(f"/api/v1/{path}", parameters | times))
    return found


def count(node: Node, user: str = "") -> int:
    query = {"query": "sum(count_over_time(up[1d]))", "time": NOW}
    response = Client(node.http_port, user).get("/api/v1/query", query)
    assert "warnings" not in response
    return sum(int(series["value"][1]) for series in response["data"]["result"])


def rows(node: Node, source: str = "metric_samples()") -> int:
    return int(dlog(node, "sql", "--format", "csv", "-c", f"SELECT count(*) FROM {source}").split()[1])


def set_age(node: Node, ms: int) -> None:
    dlog(node, "topic", "alter", TOPIC, "--config", f"metrics.pack.after.ms={ms}")


def wait_for_unpacked(node: Node, expected: int) -> None:
    """The statement fails if its records are packed while it runs."""
    eventually(lambda: rows(node, TOPIC), "packing is done", equals=expected, interval_s=0.2, ignoring=AssertionError)


def pack(node: Node) -> None:
    set_age(node, 0)
    wait_for_unpacked(node, 0)
    set_age(node, -1)


def authenticating_node() -> Node:
    port = free_port()
    node = Node(settings={"postgres": f"sasl://127.0.0.1:{port}"}, waits=False)
    node.postgres_port = port
    node.wait_until_ready()
    return node


def topics(node: Node) -> list[str]:
    return dlog(node, "topic", "list").split()


def newest_backup(saved) -> str:
    return max(re.findall(r"\d{8}-\d{6}-\d{3}-\w+", dlog_at(None, "backup", "list", saved)))


def assert_packs_are_missing(node: Node) -> None:
    response = Client(node.http_port).get("/api/v1/query", {"query": "count_over_time(up[1d])"})
    assert "the packed samples are missing" in response["warnings"][0]
    with connect(node) as sql, pytest.raises(psycopg.Error, match="the packed samples are missing"):
        sql.execute("SELECT count(*) FROM metric_samples()")


def first_pack(node: Node) -> bytes:
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "g"})
    consumer.assign([TopicPartition(PACKS, 0, 0)])
    value = consumer.poll(PATIENCE_S).value()
    consumer.close()
    return value


@pytest.mark.parametrize("seed, rounds", [(1, 2), pytest.param(2, 6, marks=pytest.mark.full)])
def test_packing_changes_no_result(seed, rounds):
    dice = random.Random(seed)
    with Node(settings={"telemetry-histograms-classic": "false"}) as node:
        send(node, [random_metric(dice)])
        dlog(node, "topic", "alter", TOPIC, "--partitions", "2")
        dlog(node, "sql", "-c", f"ALTER TABLE {TOPIC} ADD note TEXT")
        expected = []
        for number in range(rounds):
            metrics = [random_metric(dice) for _ in range(600)]
            # The copies stand for a sender's retries, also of samples that are packed.
            for part in metrics[:300], metrics[300:], metrics[:20], [random_metric(random.Random(seed))]:
                send(node, part)
            if number > 0:
                send_odd(node, dice)
            with connect(node) as sql:
                expected = sorted(expected + sql.execute(ROWS.format(TOPIC)).fetchall(), key=repr)
                before = responses(node, number)
                assert sum(len(json.dumps(one)) > 300 for one in before) >= 6
                assert sorted(sql.execute(ROWS.format("metric_samples()")), key=repr) == expected
                pack(node)
                assert responses(node, number) == before == responses(node, number, nocache=1)
                assert sorted(sql.execute(ROWS.format("metric_samples()")), key=repr) == expected
                moment = f"TIMESTAMPTZ '{time_text((NOW - dice.randrange(4 * HOUR)) * 10**6)}'"
                for condition in ["name = 'gauge'", "name IN ('odd', 'native')", f"timestamp >= {moment}",
                                  f"_timestamp > {moment}", f"timestamp BETWEEN '2001-01-01' AND {moment}"]:
                    counts = f"""SELECT count(*) FILTER ({condition}),
                        (SELECT count(*) FROM metric_samples() WHERE {condition}) FROM metric_samples()"""
                    [(unfiltered, prefiltered)] = sql.execute(counts)
                    assert unfiltered == prefiltered > 0
            if number == 0:
                # Everything that the node itself writes is read without SQL.
                query = {"query": "count_over_time(gauge[1d])", "stats": "all"}
                stats = Client(node.http_port).get("/api/v1/query", query)["data"]["stats"]["samples"]
                assert stats["fromSql"] == stats["intoView"] == 0 < stats["fromView"]
        assert node.metric("dlog_packer_records_total") == len(expected)


@pytest.mark.full
def test_only_old_records_are_packed_and_the_cache_keeps_no_copy():
    with Node() as node:
        send_regular(node, 0, 20_000)
        send(node, [{"name": "up", "gauge": {"dataPoints": [point(time.time() + 1800, asInt=1)]}}])
        assert count(node) == 20_000 and list(node.data.rglob("*.segment"))
        set_age(node, 100)
        wait_for_unpacked(node, 1)
        eventually(lambda: list(node.data.rglob("*.segment")), "the cache's files are removed", equals=[])
        assert (count(node), rows(node)) == (20_000, 20_001)
        dlog(node, "topic", "alter", TOPIC, "--config", "retention.ms=999999999")
        eventually(lambda: "999999999" in dlog(node, "topic", "describe", PACKS), "the packs have the new retention")


@pytest.mark.full
def test_only_committed_records_are_packed():
    with Node() as node:
        send_regular(node, 0, 10)
        producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "t"})
        producer.init_transactions()
        for number, end in enumerate([producer.abort_transaction, producer.commit_transaction, None]):
            producer.begin_transaction()
            row = {"timestamp": time_text((NOW - 60 - number) * 10**6), "name": "up", "value": 1}
            producer.produce(TOPIC, json.dumps(row), timestamp=(NOW - 60) * 1000)
            producer.flush()
            if end:
                end()
        send_regular(node, 10, 10)
        set_age(node, 0)
        wait_for_unpacked(node, 10)
        assert count(node) == rows(node) == 21
        producer.commit_transaction()
        pack(node)
        assert count(node) == rows(node) == 22


@pytest.mark.full
def test_queries_are_complete_while_packs_are_written_and_the_node_is_killed():
    with Node() as node:
        send_regular(node, 0, 1)
        set_age(node, 0)
        total = 1
        for _ in range(5):
            packed = eventually(lambda: node.metric("dlog_packer_records_total") + 1, ignoring=TypeError) - 1
            while node.metric("dlog_packer_records_total") == packed:
                send_regular(node, total, 3000)
                total += 3000
                assert count(node) == total
            send_regular(node, total, 3000)
            total += 3000
            node.kill()
            node.start()
            assert count(node) == total
        pack(node)
        assert count(node) == rows(node) == total


@pytest.mark.full
def test_packs_that_are_not_followed_by_a_deletion_are_ignored():
    """A crash or a failover leaves such packs."""
    with Node() as node:
        send_regular(node, 0, 100)
        pack(node)
        first = first_pack(node)
        send_regular(node, 100, 20)
        # The first and the end offset follow the magic bytes, the two ids and the partition.
        assert first[75:77] == bytes([0, 100])
        producer = Producer({"bootstrap.servers": node.bootstrap})
        for offsets in (0, 100), (0, 50), (100, 110), (100, 120), (100, 127):
            producer.produce(PACKS, first[:75] + bytes(offsets) + first[77:])
        assert producer.flush(PATIENCE_S) == 0
        assert count(node) == rows(node) == 120
        pack(node)
        assert count(node) == rows(node) == 120
        producer.produce(PACKS, b"DLOGPAK1")
        producer.flush(PATIENCE_S)
        assert "is not a valid pack" in Client(node.http_port).ask("/api/v1/query", {"query": "up"}).text


@pytest.mark.full
def test_another_leader_continues(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        nodes = list(cluster.nodes.values())
        send_regular(nodes[0], 0, 1000)
        set_age(nodes[0], 0)
        total = 1000
        for victim in nodes:
            survivor = nodes[nodes.index(victim) - 1]
            send_regular(victim, total, 1000)
            total += 1000
            victim.kill()
            eventually(lambda: rows(survivor, TOPIC), "all is packed", equals=0, ignoring=AssertionError)
            assert count(survivor) == rows(survivor) == total
            victim.start()
            eventually(lambda: count(victim), equals=total, ignoring=AssertionError)


@pytest.mark.full
def test_truncate_and_drop_cover_the_packs(tmp_path):
    with authenticating_node() as node:
        send_regular(node, 0, 100)
        pack(node)
        dlog(node, "sql", "-c", f"TRUNCATE {TOPIC}")
        assert count(node) == rows(node) == 0
        send_regular(node, 100, 10)
        pack(node)
        assert count(node) == rows(node) == 10
        dlog(node, "backup", "create", tmp_path / "saved", TOPIC)
        with Node() as other:
            dlog(other, "backup", "restore", tmp_path / "saved", TOPIC)
            assert count(other) == rows(other) == 10

        dlog(node, "sql", "-c", f"ALTER TABLE {TOPIC} RENAME TO earlier")
        send_regular(node, 0, 300)
        set_age(node, 0)
        node.wait_for_log("belongs to another topic")
        dlog(node, "topic", "erase", TOPIC, "--partition", "0", "--before", "110")
        assert count(node) == rows(node) == 190
        add_readers(node, TOPIC)
        assert count(node, "ann") == 190
        with connect(node, password=PASSWORD) as sql, pytest.raises(psycopg.errors.InsufficientPrivilege):
            sql.execute(f"SELECT * FROM {PACKS}")

        dlog(node, "sql", "-c", f"DROP TABLE {TOPIC}; ALTER TABLE earlier RENAME TO {TOPIC}")
        assert count(node) == 10
        dlog(node, "topic", "delete", TOPIC)
        eventually(lambda: PACKS not in topics(node), "the packs are deleted")


@pytest.mark.full
def test_truncated_packs_are_deleted_after_the_history_period():
    with Node(settings={"metadata-log-segment-bytes": str(8 << 20)}) as node:
        send_regular(node, 0, 100)
        pack(node)
        first = first_pack(node)
        dlog(node, "sql", "-c", f"TRUNCATE {TOPIC}")
        send_regular(node, 100, 10)
        pack(node)
        truncated = f"{PACKS} WHERE _offset = 0"
        assert rows(node, truncated) == 1
        # The shortest history period is five minutes, but large definitions displace the oldest ones earlier.
        with connect(node) as sql:
            for number in range(60):
                sql.execute(f"COMMENT ON TABLE {TOPIC} IS '{number} {'x' * 16_000}'")
        eventually(lambda: rows(node, truncated), "the pack is deleted", equals=0, ignoring=AssertionError)
        assert count(node) == rows(node) == 10

        # The packer has passed the snapshot of a TRUNCATE that was not committed yet.
        producer = Producer({"bootstrap.servers": node.bootstrap})
        producer.produce(PACKS, first[:75] + bytes([0, 110]) + first[77:])
        assert producer.flush(PATIENCE_S) == 0
        assert "before and after a TRUNCATE" in Client(node.http_port).ask("/api/v1/query", {"query": "up[1d]"}).text
        dlog(node, "sql", "-c", f"TRUNCATE {TOPIC}")
        assert count(node) == rows(node) == 0


@pytest.mark.full
def test_an_erasure_is_not_partial_and_deleted_packs_are_reported():
    with Node() as node:
        send_regular(node, 0, 100)
        pack(node)
        send_regular(node, 100, 10)
        erase = ["topic", "erase", TOPIC, "--partition", "0", "--before", "105"]
        assert f"delete {PACKS} first" in dlog_at(node.bootstrap, *erase, code=1)
        with connect(node) as sql, pytest.raises(psycopg.errors.FeatureNotSupported):
            sql.execute(f"DELETE FROM {TOPIC} WHERE name = 'up'")
        dlog(node, "topic", "delete", PACKS)
        dlog(node, *erase)
        set_age(node, 0)
        node.wait_for_log("its packs are missing")
        assert_packs_are_missing(node)
        dlog(node, "topic", "alter", TOPIC, "--delete-config", "metrics.pack.source")
        pack(node)
        assert count(node) == rows(node) == 5


@pytest.mark.full
def test_a_mirror_has_the_packs_or_reports_their_absence():
    with Node() as node, Node() as other:
        mirror = ["mirror", "--from", node.bootstrap, "--to", other.bootstrap, "--once"]
        send_regular(node, 0, 100)
        pack(node)
        send_regular(node, 100, 10)
        dlog_at(None, *mirror, "--exclude", PACKS)
        assert_packs_are_missing(other)
        dlog_at(None, *mirror)
        assert count(other) == rows(other) == 110
        send_regular(node, 110, 5)
        pack(node)
        send_regular(node, 115, 5)
        # The mirror reports the records that were packed before it could copy them.
        dlog_at(None, *mirror, code=1)
        assert count(other) == rows(other) == 120


@pytest.mark.full
def test_a_backup_during_packing_has_each_sample_once(tmp_path):
    with Node() as node:
        send_regular(node, 0, 1)
        set_age(node, 0)
        total = 1
        while eventually(lambda: node.metric("dlog_packer_records_total") + 1, ignoring=TypeError) < 10_000:
            send_regular(node, total, 3000)
            total += 3000
            dlog(node, "backup", "create", tmp_path / str(total))
        for expected in sorted(int(saved.name) for saved in tmp_path.iterdir())[-4:]:
            with Node() as other:
                dlog(other, "backup", "restore", tmp_path / str(expected))
                assert count(other) == rows(other) == expected


@pytest.mark.full
def test_a_restore_has_each_sample_once(tmp_path):
    saved = tmp_path / "saved"
    with Node() as node:
        send_regular(node, 0, 100)
        dlog(node, "backup", "create", saved)
        pack(node)
        send_regular(node, 100, 100)
        with connect(node) as sql:
            [(moment,)] = sql.execute("SELECT clock_timestamp() + INTERVAL '2 ms'")
        eventually(lambda: time.time() > moment.timestamp() + 0.002)
        send_regular(node, 200, 100)
        dlog(node, "backup", "create", saved)
        with Node() as other:
            dlog(other, "backup", "restore", saved, TOPIC, "--to", moment.isoformat(timespec="milliseconds"))
            assert count(other) == rows(other) == 200
            send_regular(other, 1000, 150)
            pack(other)
            assert count(other) == rows(other) == 350

        older = newest_backup(saved)
        pack(node)
        dlog(node, "backup", "create", saved)
        dlog_at(None, "backup", "verify", saved)
        with Node() as other:
            dlog(other, "backup", "restore", saved)
            assert count(other) == rows(other) == 300
        with Node() as other:
            point = ["--to", moment.isoformat(timespec="milliseconds"), "--backup", newest_backup(saved)]
            output = dlog_at(other.bootstrap, "backup", "restore", saved, TOPIC, *point, code=1)
            assert "may also have samples that were written after that time" in output
        with Node() as other:
            # The packs come from an earlier backup, so they end before the log start offset.
            dlog_at(other.bootstrap, "backup", "restore", saved, TOPIC, "--exclude", PACKS, code=1)
            assert_packs_are_missing(other)
            dlog(other, "backup", "restore", saved, PACKS, "--backup", older)
            response = Client(other.http_port).get("/api/v1/query", {"query": "count_over_time(up[1d])"})
            assert "some packed samples are missing" in response["warnings"][0]
            with connect(other) as sql, pytest.raises(psycopg.Error, match="some packed samples are missing"):
                sql.execute("SELECT count(*) FROM metric_samples()")


@pytest.mark.full
def test_the_packs_have_the_privileges_of_the_samples():
    with authenticating_node() as node:
        send_regular(node, 0, 100)
        pack(node)
        add_readers(node, TOPIC)
        dlog(node, "acl", "add", "--allow", "bob", "--operation", "all", "--topic", PACKS)
        dlog(node, "acl", "add", "--allow", "ann", "--operation", "write", "--topic", "*")
        assert count(node, "ann") == 100
        assert Client(node.http_port, "bob").ask("/api/v1/query", {"query": "up[1d]"}).status == 403
        with connect(node, "ann", password=PASSWORD) as ann, connect(node, "bob", password=PASSWORD) as bob:
            assert ann.execute("SELECT count(*) FROM metric_samples()").fetchall() == [(100,)]
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                ann.execute(f"INSERT INTO {PACKS} (value) VALUES ('forged')")
            for source in "metric_samples()", "dlog_packed_rows('deltas', '0')", PACKS:
                with pytest.raises((psycopg.errors.InsufficientPrivilege, psycopg.errors.UndefinedTable)):
                    bob.execute(f"SELECT * FROM {source}")


@pytest.mark.full
def test_another_database_and_a_live_query_cannot_read_the_packs():
    with Node() as node:
        send_regular(node, 0, 100)
        with connect(node) as sql, pytest.raises(psycopg.errors.FeatureNotSupported):
            sql.execute(f"CREATE MATERIALIZED VIEW v AS SELECT name FROM {TOPIC} JOIN metric_samples() USING (name)")
        dlog(node, "sql", "-c", "CREATE DATABASE other")
        with connect(node, dbname="other") as sql, pytest.raises(psycopg.errors.UndefinedTable):
            sql.execute("SELECT * FROM metric_samples()")


@pytest.mark.full
@pytest.mark.parametrize(
    "statement, reason",
    [
        (f"CREATE MATERIALIZED VIEW v AS SELECT count(*) AS n FROM {TOPIC}", "the live query v reads it"),
        (f"ALTER TABLE {TOPIC} RENAME exemplars TO other", "it lacks the column exemplars"),
        (f"ALTER TABLE {TOPIC} SET (retention.bytes = 1000000000)", "retention.bytes"),
    ],
)
def test_a_topic_that_needs_its_records_is_not_packed(statement, reason):
    with Node() as node:
        send_regular(node, 0, 100)
        dlog(node, "sql", "-c", statement)
        set_age(node, 0)
        node.wait_for_log(reason)
        assert node.metric("dlog_packer_stalled") == 1
        assert rows(node, TOPIC) == 100
