"""DLog watches DLog: the metrics of topics and groups, and a node's own telemetry."""

import base64
import re
import urllib.error
import urllib.request

import confluent_kafka
import psycopg
import pytest
import wire
from node import Node, NodeCluster, free_port
from readers import dlog
from sql_clients import connect
from waiting import PATIENCE_S, eventually

TRACE, SPAN = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"


def metrics(node: Node, user: str = "", query: str = "", **headers: str) -> str:
    if user:
        headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
    request = urllib.request.Request(f"http://{node.host}:{node.http_port}/metrics{query}", headers=headers)
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
        return answer.read().decode()


def values(series: str, *nodes: Node) -> list[float]:
    text = "".join(map(metrics, nodes))
    return [float(value) for value in re.findall(rf"^{re.escape(series)} (\S+)$", text, re.MULTILINE)]


def rows(node: Node, statement: str) -> list[tuple]:
    """Empty if the table is not there yet."""
    with connect(node) as session:
        try:
            return session.execute(statement).fetchall()
        except psycopg.errors.UndefinedTable:
            return []


def test_metrics_name_only_what_their_reader_may_describe(tmp_path):
    port = free_port()
    with Node(tmp_path, {"super-users": "User:ann", "http": f"sasl://127.0.0.1:{port}"}) as node:
        node.http_port = port
        for topic, group in (("orders", "billing"), ("salaries", "payroll")):
            dlog(node, "topic", "create", topic)
            dlog(node, "produce", topic, given="a\nb\n")
            dlog(node, "group", "reset", group, "--topic", topic, "--to", "beginning")
        (tmp_path / "password").write_text("open sesame now")
        for user in ("ann", "bob"):
            dlog(node, "user", "add", user, "--password-file", str(tmp_path / "password"))
        dlog(node, "acl", "add", "--allow", "bob", "--consume", "--topic", "orders", "--group", "billing")
        ann, bob = "ann:open sesame now", "bob:open sesame now"

        eventually(lambda: 'lag_records{group="payroll",topic="salaries"} 2' in metrics(node, ann), "the lag")
        assert 'dlog_topic_size_bytes{topic="salaries"}' in metrics(node, ann)
        seen = metrics(node, bob)
        assert 'dlog_topic_records_in_total{topic="orders"} 2' in seen
        assert 'dlog_group_lag_records{group="billing",topic="orders"} 2' in seen
        assert not re.search("salaries|payroll|dlog_topic_size_bytes", seen)
        for text in (metrics(node), metrics(node, ann, Host="evil.example"), metrics(node, ann, "?topics=off")):
            assert "dlog_disk_free_bytes " in text and "orders" not in text
        with pytest.raises(urllib.error.HTTPError, match="401"):
            metrics(node, "ann:a guess")


def test_a_batch_that_is_sent_again_counts_once_and_a_new_topic_begins_at_zero(tmp_path):
    with Node(tmp_path) as node, wire.Connection(node.port) as connection:
        assert connection.create_topic("t") == 0
        producer, epoch = connection.init_producer_id()
        batch = wire.Batch([b"a", b"b"], producer_id=producer, producer_epoch=epoch, base_sequence=0).encode()
        assert [connection.produce("t", 0, batch) for _ in range(2)] == [(0, 0), (0, 0)]
        connection.fetch("t", 0, 0)
        names = ("records_in", "bytes_in", "bytes_out")
        counted = [values(f'dlog_topic_{name}_total{{topic="t"}}', node) for name in names]
        assert counted == [[2], [len(batch)], [len(batch)]]
        dlog(node, "topic", "delete", "t")
        assert 'topic="t"' not in metrics(node)
        assert connection.create_topic("t") == 0
        eventually(lambda: values('dlog_topic_records_in_total{topic="t"}', node), "the new topic", equals=[0])
        assert "dlog_" not in dlog(node, "topic", "list") and not node.engines, "without --observe there is nothing"


def test_three_nodes_count_each_record_once_and_follow_a_produce_to_its_replicas(tmp_path):
    with NodeCluster(tmp_path, 3, {"observe": "true", "observe-interval-ms": "1000"}) as cluster:
        nodes = list(cluster.nodes.values())
        dlog(nodes[0], "topic", "create", "orders", "--partitions", "3")
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
        for number in range(30):
            producer.produce("orders", b"paid", partition=number % 3)
        assert producer.flush(PATIENCE_S) == 0
        producer.produce("orders", b"paid", partition=0, headers={"traceparent": f"00-{TRACE}-{SPAN}-01"})
        assert producer.flush(PATIENCE_S) == 0
        dlog(nodes[0], "group", "reset", "billing", "--topic", "orders", "--to", "beginning")

        assert sum(values('dlog_topic_records_in_total{topic="orders"}', *nodes)) == 31
        lag = 'dlog_group_lag_records{group="billing",topic="orders"}'
        eventually(lambda: values(lag, *nodes), "one node tells the lag", equals=[31])

        trace = f"SELECT DISTINCT span_name, parent_span_id = '{SPAN}' FROM dlog_traces WHERE trace_id = '{TRACE}'"
        steps = dict.fromkeys(("socket", "append", "sync", "replication", "answer"), False)
        eventually(lambda: dict(rows(nodes[0], trace)), "the trace is complete", equals=steps | {"Produce": True})
        ups = "SELECT DISTINCT labels->>'instance' FROM dlog_metrics WHERE name = 'up' ORDER BY 1"
        eventually(lambda: rows(nodes[0], ups), "all nodes", equals=[("node-1",), ("node-2",), ("node-3",)])
        # The last one cannot write any more, and stops all the same.
        assert [node.stop() for node in nodes] == [0, 0, 0]


def test_a_node_writes_its_metrics_lines_and_spans_and_then_rests(tmp_path):
    with Node(tmp_path, {"observe": "true", "observe-interval-ms": "1000", "observe-verification": "true"}) as node:
        with wire.Connection(node.port) as connection:
            assert connection.create_topic("orders") == 0
            assert connection.produce("orders", 0, wire.Batch([b"a"]).encode()) == (0, 0)
            assert connection.produce("nowhere", 0, wire.Batch([b"a"]).encode())[0] == wire.UNKNOWN_TOPIC
        failed = """SELECT attributes->>'messaging.destination.name', status_message FROM dlog_traces
            WHERE status = 'error' """
        eventually(lambda: rows(node, failed), "the failed request", equals=[("nowhere", "UNKNOWN_TOPIC_OR_PARTITION")])
        records = """SELECT value, is_stale FROM dlog_metrics WHERE name = 'dlog_topic_records_in_total'
            AND (labels->>'topic') = 'orders' ORDER BY timestamp DESC LIMIT 1"""
        eventually(lambda: rows(node, records), "the sample", equals=[(1, None)])
        described = "SELECT type FROM dlog_metrics_metadata WHERE name = 'dlog_group_lag_records'"
        eventually(lambda: rows(node, described), "the metadata", equals=[("gauge",)])
        ready = "SELECT severity, (attributes->>'pid')::INT FROM dlog_logs WHERE message = 'ready'"
        eventually(lambda: rows(node, ready) == [("info", node.pid)], "the log line")
        # The first query has caused this line, which can be written one round after the others.
        engine = "SELECT message FROM dlog_logs WHERE message LIKE 'the SQL engine has started%'"
        eventually(lambda: rows(node, engine), "the engine's line")

        latencies = rows(node, """
            SELECT span_name, AVG(duration_ms) as avg_latency, MAX(duration_ms) as p99_latency,
                COUNT(*) as request_count
            FROM dlog_traces WHERE timestamp > NOW() - INTERVAL '5' MINUTE
            GROUP BY span_name ORDER BY avg_latency DESC""")
        assert {"Produce": 2, "append": 1, "sync": 1}.items() <= {row[0]: row[3] for row in latencies}.items()

        # Telemetry makes no telemetry: while two more rounds of samples are written and read, no span or line comes.
        def count(source: str) -> int:
            return rows(node, f"SELECT count(*) FROM {source}")[0][0]

        def telemetry() -> tuple[int, list[tuple]]:
            # The column builder starts once, whenever the samples become due for their first file.
            lines = "SELECT message FROM dlog_logs WHERE message <> 'the column builder has started' ORDER BY 1"
            return count("dlog_traces"), rows(node, lines)

        before, rounds = telemetry(), count("dlog_metrics WHERE name = 'up'")
        eventually(lambda: count("dlog_metrics WHERE name = 'up'") >= rounds + 2, "two rounds")
        assert telemetry() == before

        assert dlog(node, "prove", "dlog_traces:0@0")
        assert node.stop() == 0
        node.settings = {}
        node.start()
        assert rows(node, records) == [(None, True)], "a node that stops ends its series"
        assert count("dlog_logs WHERE message = 'stopping'") == 1
