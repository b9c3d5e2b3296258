"""Delta metrics, resources, and the storage of samples by series."""

import http.client
import json
import random
import time

import pytest
from alert_tools import rules_of, write_rules
from node import Node, NodeCluster
from readers import Client, dlog
from sql_clients import connect
from waiting import PATIENCE_S, eventually

NOW = int(time.time()) // 60 * 60
HOUR = 3600
DELTA, CUMULATIVE = 1, 2


def attributes(texts: dict) -> list[dict]:
    return [{"key": key, "value": {"stringValue": value}} for key, value in texts.items()]


def send(node: Node, *metrics: dict, resource: dict | None = None) -> None:
    group = {"resource": {"attributes": attributes(resource or {})}, "scopeMetrics": [{"metrics": metrics}]}
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=PATIENCE_S)
    try:
        body = json.dumps({"resourceMetrics": [group]})
        connection.request("POST", "/v1/metrics", body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        assert (response.status, json.loads(response.read())) == (200, {})
    finally:
        connection.close()


def point(second: int, length: int = 60, **fields) -> dict:
    return {"startTimeUnixNano": str((second - length) * 10**9), "timeUnixNano": str(second * 10**9), **fields}


def counter(name: str, *points: dict, temporality: int = DELTA) -> dict:
    return {"name": name, "sum": {"aggregationTemporality": temporality, "isMonotonic": True, "dataPoints": points}}


def get(node: Node, path: str, **parameters):
    """Also checks that the caches do not change the response."""
    cached, plain = (Client(node.http_port).get(f"/api/v1/{path}", parameters | {"nocache": n}) for n in (0, 1))
    assert cached == plain
    return cached["data"]


def values(node: Node, query: str, at: int = NOW) -> list[float]:
    return [float(series["value"][1]) for series in get(node, "query", query=query, time=at)["result"]]


def graph(node: Node, query: str, start: int, end: int, step: int) -> dict[int, float]:
    found = get(node, "query_range", query=query, start=start, end=end, step=step)["result"]
    return {second: float(value) for series in found for second, value in series["values"]}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("series")) as running:
        yield running


def test_deltas_are_counted_once_in_any_order(node):
    dice = random.Random(1)
    deltas = {NOW - 60 * minute: dice.randrange(100) for minute in dice.sample(range(300), 200)}
    points = [point(second, asInt=value) for second, value in deltas.items()]
    for part in points[:120], points[80:], points[:10]:
        send(node, counter("visits", *part))

    def total(after: int, until: int) -> int | None:
        found = [value for second, value in deltas.items() if after < second <= until]
        return sum(found) if found else None

    for start, step in (NOW - 4 * HOUR, 60), (NOW - 4 * HOUR, 1020), (NOW - HOUR, 420):
        steps = range(start, NOW + 1, step)
        increases = {at: total(at - 120, at) for at in steps if total(at - 120, at) is not None}
        assert graph(node, "increase(visits_total[2m])", start, NOW, step) == increases
        rates = {at: value / 120 for at, value in increases.items()}
        assert graph(node, "rate(visits_total[2m])", start, NOW, step) == pytest.approx(rates)
        totals = {at: total(0, at) for at in steps if total(at - 300, at) is not None}
        assert graph(node, "visits_total", start, NOW, step) == totals
    assert values(node, "resets(visits_total[5h])") == [0]
    assert get(node, "series", **{"match[]": "visits_total"}) == [{"__name__": "visits_total"}]


def test_different_deltas_of_one_millisecond_all_count(node):
    send(node, counter("calls", point(NOW, 60, asInt=1), point(NOW, 30, asInt=1), point(NOW, 30, asInt=5)))
    assert values(node, "calls_total") == values(node, "increase(calls_total[1m])") == [7]
    send(node, counter("calls", point(NOW + 1, flags=1)))
    assert values(node, "calls_total", NOW + 1) == []
    assert values(node, "increase(calls_total[1m])", NOW + 1) == [7]


def test_a_sender_may_change_its_temporality(node):
    before = [point(NOW - 600 + 60 * i, asInt=1000 + 10 * i) for i in range(6)]
    send(node, counter("moved", *before, temporality=CUMULATIVE))
    send(node, counter("moved", *(point(NOW - 60 * i, asInt=10) for i in range(5))))
    assert values(node, "increase(moved_total[10m1s])") == [pytest.approx(100, abs=6)]
    assert values(node, "increase(moved_total[3m])") == [30]


def test_delta_histograms_add_up(node):
    def metrics(second: int, scale: int, buckets: dict) -> list[dict]:
        explicit = point(second, count=4, sum=6, explicitBounds=[1, 2], bucketCounts=[1, 2, 1])
        exponential = point(second, count=4, sum=6, scale=scale, positive=buckets)
        return [
            {"name": "fixed", "histogram": {"aggregationTemporality": DELTA, "dataPoints": [explicit]}},
            {"name": "free", "exponentialHistogram": {"aggregationTemporality": DELTA, "dataPoints": [exponential]}},
        ]

    for _ in range(2):
        send(node, *metrics(NOW - 3 * HOUR, 0, {"bucketCounts": [4]}))
        send(node, *metrics(NOW - 60, 1, {"bucketCounts": [1, 3]}))
        send(node, *metrics(NOW, 0, {"offset": 1, "bucketCounts": [4]}))
    assert values(node, "fixed_bucket") == [12, 3, 9]
    assert values(node, "histogram_quantile(0.5, rate(fixed_bucket[5m]))") == [1.5]
    assert values(node, "histogram_count(free)") == values(node, "free_count") == [12]
    assert values(node, "histogram_sum(increase(free[5m]))") == values(node, "increase(free_sum[5m])") == [12]
    assert values(node, "histogram_fraction(1, 2, rate(free[5m]))") == [0.5]
    assert values(node, "histogram_fraction(1, 2, free)") == [pytest.approx(2 / 3)]


@pytest.mark.parametrize("instance", [{}, {"service.instance.id": "localhost:80"}])
def test_series_that_differ_only_in_a_resource_attribute_stay_apart(node, instance):
    job = f"web{len(instance)}"
    for host, value in ("a", 1), ("b", 2):
        resource = {"service.name": job, "host.name": host, "os.type": "linux"} | instance
        for second, order in (NOW - 1, resource), (NOW, dict(reversed(resource.items()))):
            send(node, {"name": "load", "gauge": {"dataPoints": [point(second, asInt=value)]}}, resource=order)
    assert values(node, f'count_over_time(load{{job="{job}"}}[1m])') == [2, 2]
    joined = f'load{{job="{job}"}} * on (job, instance, otel_resource_id) group_left (host_name) target_info'
    found = get(node, "query", query=joined, time=NOW)["result"]
    assert {series["metric"]["host_name"]: series["value"][1] for series in found} == {"a": "1", "b": "2"}


@pytest.mark.full
def test_the_series_of_a_table_that_sql_fills_are_listed_exactly_and_ingestion_needs_all_columns():
    with Node() as node, connect(node) as sql:
        sql.execute(
            "CREATE TABLE dlog_metrics (timestamp TIMESTAMPTZ, name TEXT, labels JSON, value DOUBLE, is_stale BOOLEAN,"
            " exemplars JSON, own TEXT) WITH (partitions = 1)"
        )
        dice, times = random.Random(2), {}

        def insert(count: int) -> None:
            new = {f"m{len(times) + i}": NOW - dice.randrange(100 * HOUR) for i in range(count)}
            rows = ", ".join(f"(to_timestamp({at}), to_timestamp({at}), '{name}', 1)" for name, at in new.items())
            sql.execute(f"INSERT INTO dlog_metrics (_timestamp, timestamp, name, value) VALUES {rows}")
            times.update(new)

        def check() -> None:
            for hours in 3, 30, 101:
                start, end = NOW - dice.randrange(hours * HOUR // 2, hours * HOUR), NOW - dice.randrange(HOUR)
                expected = sorted(name for name, at in times.items() if at and start <= at <= end)
                assert get(node, "label/__name__/values", start=start, end=end) == expected

        insert(400)
        check()
        insert(100)
        check()
        dlog(node, "topic", "erase", "dlog_metrics", "--partition", "0", "--before", "200")
        kept = {name for (name,) in sql.execute("SELECT name FROM dlog_metrics")}
        times.update({name: None for name in times.keys() - kept})
        check()
        late = counter("late", point(NOW - 60, asInt=2), point(NOW, asInt=3))
        for column in "histogram JSON", "delta_id BIGINT", "delta DOUBLE":
            with pytest.raises(AssertionError, match="400"):
                send(node, late)
            sql.execute(f"ALTER TABLE dlog_metrics ADD COLUMN {column}")
        send(node, late)
        assert values(node, "late_total") == [5]


@pytest.mark.full
def test_a_series_is_read_from_few_row_groups_and_the_lists_from_none():
    with Node(settings={"sql-columns-cpu-percent": "100"}) as node, connect(node) as sql:
        send(node, counter("first", point(NOW - 9 * HOUR, asInt=1)))
        moment = f"to_timestamp({NOW - 8 * HOUR} + range // 1000 * 15)"
        sql.execute(
            f"""INSERT INTO dlog_metrics (_timestamp, timestamp, name, labels, value) SELECT {moment}, {moment},
            'm' || range % 10, '{{"host":"h' || range % 1000 // 10 || '"}}', range FROM range(250000)"""
        )

        def plan() -> str:
            return str(sql.execute("EXPLAIN ANALYZE SELECT sum(value) FROM dlog_metrics WHERE name = 'm0'").fetchall())

        eventually(plan, "the file is sorted", until=lambda text: "Row groups: 1 of 3" in text, interval_s=0.5)
        assert values(node, 'count_over_time(m3{host="h7"}[9h])') == [250]
        assert get(node, "labels", start=NOW - 12 * HOUR) == ["__name__", "host"]
        stats = Client(node.http_port).get("/api/v1/labels", {"start": NOW - 12 * HOUR, "stats": "all"})["stats"]
        assert stats["samples"] == {"fromView": 0, "fromSql": 0, "intoView": 0}


@pytest.mark.full
def test_deltas_survive_retries_on_other_nodes_and_restarts(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        for minute in range(6):
            metric = counter("sales", point(NOW - 60 * minute, asInt=2**minute))
            for node in nodes[minute % 3], nodes[(minute + 1) % 3]:
                eventually(lambda: send(node, metric) or True, "the delta is accepted", ignoring=AssertionError)
            if minute == 0:
                dlog(nodes[0], "topic", "alter", "dlog_metrics", "--partitions", "3")
            if minute == 3:
                nodes[0].kill()
                nodes[0].start()
        for node in nodes:
            for query in "sales_total", "increase(sales_total[1h])":
                eventually(lambda: values(node, query), query, equals=[63], ignoring=AssertionError)


@pytest.mark.full
def test_a_total_that_may_lack_deleted_deltas_is_reported(tmp_path):
    rules = [{"record": "paid:all", "expr": "sum(paid_total)"}, {"record": "paid:new", "expr": "rate(paid_total[1h])"}]
    with Node(tmp_path / "node", {"alerts-rules": write_rules(tmp_path / "rules.yml", *rules)}) as node:
        now = int(time.time())

        def warnings(query: str) -> str:
            return str(Client(node.http_port).get("/api/v1/query", {"query": query}).get("warnings", ""))

        for second in now - 2, now - 1:
            send(node, counter("paid", point(second, 1, asInt=5)))
        with connect(node) as sql:
            stored = sql.execute("SELECT value, delta FROM dlog_metrics WHERE name = 'paid_total'").fetchall()
            assert stored == [(None, 5), (None, 5)]
        assert warnings("paid_total") == ""
        dlog(node, "topic", "erase", "dlog_metrics", "--partition", "0", "--before", "1")
        assert "retention has deleted" in warnings("paid_total")
        assert "retention has deleted" in warnings("paid_total[1m]")
        send(node, counter("paid", point(now, 1, asInt=7)))
        for function, expected in ("increase", 12), ("rate", 6), ("irate", 7):
            query = f"{function}(paid_total[2s])"
            response = Client(node.http_port).get("/api/v1/query", {"query": query, "time": now})
            assert [float(series["value"][1]) for series in response["data"]["result"]] == [expected]
        assert warnings("increase(paid_total[1m])") == warnings("irate(paid_total[1m])") == ""
        eventually(lambda: [rule["health"] for rule in rules_of(node.http_port)], "a rule fails", equals=["err", "ok"])
