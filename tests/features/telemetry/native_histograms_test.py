"""Native and exponential histograms, from ingestion to PromQL. Prometheus' scripts test the language itself."""

import collections
import json
import math
import random
import struct
import time
import urllib.error
import urllib.request

import pytest
from alert_tools import query, write_rules
from messages import varint
from node import Node
from protobuf_fields import double, labels, sized, unsigned, zigzag
from readers import Client, dlog, time_text
from sql_clients import connect
from waiting import PATIENCE_S, eventually

NOW = int(time.time())
STALE = struct.unpack("<d", struct.pack("<Q", 0x7FF0000000000002))[0]


def post(node: Node, path: str, body: bytes, headers: dict) -> str:
    request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}{path}", body, headers)
    try:
        response = urllib.request.urlopen(request, timeout=PATIENCE_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.read().decode()


def export(node: Node, name: str, *points: dict) -> str:
    metric = {"name": name, "exponentialHistogram": {"aggregationTemporality": 2, "dataPoints": points}}
    body = json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]})
    return post(node, "/v1/metrics", body.encode(), {"Content-Type": "application/json"})


def data_point(second: int, observed: list[float], scale: int, host: str = "a") -> dict:
    """An exponential histogram of positive values."""
    counts = collections.Counter(math.ceil(math.log2(value) * 2**scale) - 1 for value in observed)
    return {
        "timeUnixNano": str(second * 10**9), "count": len(observed), "sum": sum(observed), "scale": scale,
        "attributes": [{"key": "host", "value": {"stringValue": host}}],
        "positive": {"offset": min(counts), "bucketCounts": [counts[i] for i in range(min(counts), max(counts) + 1)]},
    }


def remote_write(node: Node, name: str, second: int, *fields: bytes) -> str:
    message = sized(1, labels({"__name__": name}), sized(4, *fields, unsigned(15, second * 1000)))
    literal = varint(len(message)) + bytes([61 << 2]) + struct.pack("<H", len(message) - 1) + message  # Snappy
    headers = {"Content-Type": "application/x-protobuf", "Content-Encoding": "snappy"}
    return post(node, "/api/v1/write", literal, headers)


def result(node: Node, text: str, at: int = NOW) -> list[dict]:
    """Also checks that the sample cache does not change the response."""
    client = Client(node.http_port)
    cached, plain = (client.get("/api/v1/query", {"query": text, "time": at, "nocache": n}) for n in (0, 1))
    assert cached == plain
    return cached["data"]["result"]


def value(node: Node, text: str, at: int = NOW) -> float:
    [series] = result(node, text, at)
    return float(series["value"][1])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("histograms")) as running:
        yield running


def test_quantiles_are_as_precise_as_the_senders_scales(node):
    dice = random.Random(1)
    recent = []
    for host, scales in ("a", (10, 9)), ("b", (8, 7)):
        old, new = ([dice.lognormvariate(mean, 0.3) for _ in range(2000)] for mean in (-3, -2))
        recent += new
        points = data_point(NOW - 60, old, scales[0], host), data_point(NOW, old + new, scales[1], host)
        assert export(node, "took", *points) == "{}"
    for share in 0.1, 0.5, 0.99:
        exact = sorted(recent)[round(share * len(recent)) - 1]
        assert value(node, f"histogram_quantile({share}, sum(rate(took[2m])))") == pytest.approx(exact, rel=0.006)
    assert value(node, "histogram_avg(sum(rate(took[2m])))") == pytest.approx(sum(recent) / len(recent))
    # The classic series agree with the native ones wherever they have a bound.
    below = sum(one <= 0.125 for one in recent)
    assert value(node, "histogram_count(sum(idelta(took[2m])) </ 0.125)") == below
    assert value(node, 'sum(idelta(took_bucket{le="0.125"}[2m]))') == below
    with connect(node) as sql:
        schemas = sql.execute("SELECT (histogram->>'schema')::INT FROM dlog_metrics WHERE name = 'took' ORDER BY 1")
        assert schemas.fetchall() == [(7,), (8,), (9,), (10,)]


def test_the_api_lists_buckets_as_prometheus_does(node):
    point = {
        "timeUnixNano": str(NOW * 10**9), "count": 7, "sum": 1.5, "zeroCount": 1, "zeroThreshold": 0.25,
        "negative": {"offset": 1, "bucketCounts": [2]}, "positive": {"offset": -1, "bucketCounts": [3, 0, 1]},
    }
    assert export(node, "drift", point) == "{}"
    buckets = [[1, "-4", "-2", "2"], [3, "-0.25", "0.25", "1"], [0, "0.5", "1", "3"], [0, "2", "4", "1"]]
    sample, metric = [NOW, {"count": "7", "sum": "1.5", "buckets": buckets}], {"__name__": "drift"}
    assert result(node, "drift") == [{"metric": metric, "histogram": sample}]
    rows = [{"value": 5}, {"histogram": {"count": 1, "sum": 1, "schema": 99}}, {"histogram": [1]}]
    lines = [row | {"name": "drift", "timestamp": time_text((NOW - 9 + i) * 10**6)} for i, row in enumerate(rows)]
    dlog(node, "produce", "dlog_metrics", given="".join(json.dumps(line) + "\n" for line in lines))
    assert result(node, "drift[1m]") == [{"metric": metric, "values": [[NOW - 9, "5"]], "histograms": [sample]}]
    for nocache in 0, 1:
        found = Client(node.http_port).get("/api/v1/series", {"match[]": "drift", "start": NOW, "nocache": nocache})
        assert found["data"] == [metric]


def test_remote_write_keeps_custom_bounds_and_gauges_until_the_stale_marker(node):
    def gauge(second: int, *counts: float) -> str:
        layout = zigzag(4, -53), double(16, 0.1), double(16, 0.3), sized(11, unsigned(2, 3)), unsigned(14, 3)
        return remote_write(node, "queue", second, double(2, sum(counts)), *layout, *(double(13, n) for n in counts))

    assert gauge(NOW - 20, 4, 4, 1) == gauge(NOW - 10, 1, 2, 1) == ""
    assert "negative" in gauge(NOW - 5, 1, -2, 1)
    assert value(node, "histogram_quantile(0.5, queue)") == pytest.approx(0.2)
    assert value(node, "histogram_quantile(0.5, queue_bucket)") == pytest.approx(0.2)
    response = Client(node.http_port).get("/api/v1/query", {"query": "idelta(queue[1m])", "time": NOW})
    [series] = response["data"]["result"]
    assert series["histogram"][1]["buckets"] == [[3, "-Inf", "0.1", "-3"], [0, "0.1", "0.3", "-2"]]
    assert "warnings" not in response
    assert remote_write(node, "queue", NOW, double(3, STALE)) == ""
    assert result(node, "queue") == result(node, "queue_count") == []


def test_invalid_histograms_are_dropped_with_the_reason(node):
    point = {"timeUnixNano": str(NOW * 10**9), "count": 2}
    assert "outside the range" in export(node, "bad", point | {"scale": -53})
    assert "zero threshold" in export(node, "bad", point | {"zeroThreshold": "NaN"})
    assert "indexes" in export(node, "bad", point | {"positive": {"offset": 2**31 - 1, "bucketCounts": [1, 1]}})
    assert "65536 buckets" in export(node, "bad", point | {"positive": {"bucketCounts": [1] * 70_000}})
    backwards = sized(11, unsigned(2, 1)), sized(11, zigzag(1, -1), unsigned(2, 1)), zigzag(12, 1), zigzag(12, 0)
    assert "out of order" in remote_write(node, "bad", NOW, *backwards)
    assert "ascending" in remote_write(node, "bad", NOW, zigzag(4, -53), double(16, 2), double(16, 1))
    assert result(node, '{__name__=~"bad.*"}') == []


@pytest.mark.full
def test_a_rule_records_histograms_on_a_node_without_classic_series(tmp_path):
    rules = write_rules(tmp_path / "rules.yml", {"record": "took:sum", "expr": "sum(took) / 3"})
    with Node(tmp_path / "node", {"alerts-rules": rules, "telemetry-histograms-classic": "false"}) as node:
        now = int(time.time())
        assert export(node, "took", data_point(now, [1.1, 2.5], 3), data_point(now, [7], 2, "b")) == "{}"
        eventually(lambda: query(node.http_port, "took:sum == sum(took) / 3"), "the histogram is recorded")
        assert Client(node.http_port).get("/api/v1/label/__name__/values")["data"] == ["took", "took:sum"]


def test_a_derived_bucket_is_not_added_to_the_one_that_prometheus_sends(node):
    assert export(node, "both", data_point(NOW - 30, [0.7, 1.5, 1.5, 1.5], 0)) == "{}"
    for at in NOW - 15, NOW - 30:
        with connect(node) as sql:
            sql.execute(
                f"""INSERT INTO dlog_metrics (timestamp, name, labels, value)
                VALUES (to_timestamp({at}), 'both_bucket', '{{"host":"a","le":"1.0"}}', 1)"""
            )
        assert value(node, "histogram_quantile(0.5, sum by (le) (both_bucket))", at) == pytest.approx(4 / 3)


@pytest.mark.full
def test_a_counter_that_resets_into_new_buckets_at_each_sample_is_summed_once(node):
    assert export(node, "first", data_point(NOW, [1.5], 0)) == "{}"  # creates the table
    count = 100_000
    first_ms = NOW * 1000 - count + 1
    rows = [{"name": "restless", "timestamp": time_text((first_ms + i) * 1000),
             "histogram": {"count": 1, "sum": 1, "schema": 20, "positive": {str(i): 1}}} for i in range(count)]
    dlog(node, "produce", "dlog_metrics", given="".join(json.dumps(row) + "\n" for row in rows))
    assert value(node, "histogram_count(increase(restless[100s]))") == pytest.approx(count, rel=1e-3)
