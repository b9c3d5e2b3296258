"""Loki's API, asked as the documentation of Grafana's data source and of Loki's HTTP API describe.

src/features/telemetry/engine/logql/testdata/queries.txt has the cases of the language. Here its statements meet
the real engine.
"""

import json
import time
import urllib.request

import pytest
from node import Node
from readers import Client, add_readers, fill, time_text
from waiting import PATIENCE_S

COLUMNS = """timestamp TIMESTAMPTZ, severity TEXT, service TEXT, message TEXT, trace_id TEXT, span_id TEXT,
    event_name TEXT, severity_number INTEGER, severity_text TEXT, attributes JSON, resource JSON, scope JSON,
    extra_ns INTEGER"""
START_S = (int(time.time()) - 1200) // 60 * 60
TRACE = "a" * 32
API = "/loki/api/v1"


def ns(after_s: int) -> int:
    return (START_S + after_s) * 10**9


def line(after_s: int, service: str, message: str, severity: str = "info", **more) -> dict:
    resource = {"service.name": service, "k8s.namespace.name": "prod", "host.name": "h1"}
    row = {"timestamp": ns(after_s) // 1000, "service": service, "message": message, "severity": severity}
    return row | {"resource": resource} | more


DECLINED = line(
    70, "billing", '{"msg": "it\'s declined", "card": {"code": 51}}', "error", trace_id=TRACE, severity_number=17,
    severity_text="ERROR", attributes={"user.id": 7}, scope={"name": "cards"},
)
LINES = [
    DECLINED,
    *(line(i, "shop", f"GET /items/{i} status={500 if i % 50 == 0 else 200}") for i in range(1, 301)),
    line(10, "billing", "started", attributes={"trace_id": "b" * 32}),
    DECLINED,  # An exporter has sent it again.
    {"timestamp": ns(20) // 1000},
]
RANGE = {"start": ns(0), "end": ns(600)}


@pytest.fixture(scope="module")
def loki():
    with Node() as node:
        fill(node, "dlog_logs", COLUMNS, LINES)
        yield Client(node.http_port)
        assert node.stop() == 0


def seconds_of(loki: Client, query: str, **parameters) -> list[int]:
    """The times of the lines that a log query finds, stream by stream."""
    data = loki.get(f"{API}/query_range", {"query": query, **RANGE, **parameters})["data"]
    assert data["resultType"] == "streams"
    return [int(time_ns) // 10**9 - START_S for stream in data["result"] for time_ns, _ in stream["values"]]


def test_the_health_check_computes_two(loki):
    answer = loki.get(f"{API}/query", {"query": "vector(1)+vector(1)", "time": ns(0), "direction": "backward"})
    assert answer["status"] == "success"
    assert answer["data"]["resultType"] == "vector"
    assert answer["data"]["result"] == [{"metric": {}, "value": [START_S, "2"]}]


def test_the_query_builder_gets_labels_values_and_series(loki):
    assert loki.get(f"{API}/labels", RANGE) == {"status": "success", "data": ["k8s_namespace_name", "service_name"]}
    assert loki.get(f"{API}/label/service_name/values")["data"] == ["billing", "shop", "unknown_service"]
    in_prod = {"query": '{k8s_namespace_name="prod"}', "start": ns(71), "end": ns(600)}
    assert loki.get(f"{API}/label/service_name/values", in_prod)["data"] == ["shop"]
    series = loki.get(f"{API}/series", {"match[]": ['{service_name="shop"}', '{service_name=~"u.*"}']}, "POST")
    shop = {"k8s_namespace_name": "prod", "service_name": "shop"}
    assert series["data"] == [shop, {"service_name": "unknown_service"}]


def test_the_editor_learns_how_much_a_query_reads(loki):
    size = sum(len(each["message"]) for each in LINES if each.get("service") == "shop")
    stats = loki.get(f"{API}/index/stats", {"query": '{service_name="shop"}', **RANGE})
    assert stats == {"streams": 1, "chunks": 1, "entries": 300, "bytes": size}
    volumes = loki.get(f"{API}/index/volume", {"query": '{service_name=~".+"}', "limit": 1, **RANGE})
    assert volumes["data"]["result"] == [{"metric": {"service_name": "shop"}, "value": [START_S + 600, str(size)]}]


def test_a_line_has_the_labels_that_loki_gives_logs_of_otlp(loki):
    query = '{service_name="billing"} |= `it\'s` | json | card_code > 50'
    parameters = {"query": query, "direction": "backward", "limit": 1000, "step": "2000ms", **RANGE}
    assert loki.get(f"{API}/query_range", parameters)["data"]["result"] == [{
        "stream": {
            "service_name": "billing", "k8s_namespace_name": "prod", "host_name": "h1", "user_id": "7",
            "scope_name": "cards", "trace_id": TRACE, "severity_number": "17", "severity_text": "ERROR",
            "level": "error", "detected_level": "error", "msg": "it's declined", "card_code": "51",
        },
        "values": [[str(ns(70)), DECLINED["message"]]],
    }]


def test_the_limit_keeps_the_newest_or_the_oldest_lines(loki):
    assert seconds_of(loki, '{service_name="shop"} |= ``', limit=3) == [300, 299, 298]
    assert seconds_of(loki, '{service_name="shop"} != "=200"', limit=2, direction="forward") == [50, 100]
    assert seconds_of(loki, '{service_name="shop"} | logfmt | status = 500', limit=5) == [300, 250, 200, 150, 100]
    assert seconds_of(loki, '{service_name="shop"} |~ "=5"', limit=4, direction="FORWARD") == [50, 100, 150, 200]
    assert seconds_of(loki, '{service_name="billing"}') == [70, 10]
    assert seconds_of(loki, '{service_name="unknown_service"} != "x"') == [20]


def test_a_range_has_its_start_and_not_its_end(loki):
    shop = '{service_name="shop"}'
    assert seconds_of(loki, shop, start=ns(5), end=ns(7)) == [6, 5]
    assert seconds_of(loki, shop, start=ns(5) + 1, end=ns(7) + 1) == [7, 6]
    assert seconds_of(loki, shop, start=time_text(ns(5) // 1000), end=f"{START_S + 6}.5") == [6, 5]


def test_a_trace_leads_to_its_logs(loki):
    assert seconds_of(loki, f'{{service_name=~".+"}} | trace_id="{TRACE}"') == [70]
    assert seconds_of(loki, f'{{service_name=~".+"}} | trace_id="{"b" * 32}"') == [10]


def test_the_log_volume_is_counted_by_level(loki):
    query = 'sum by (level, detected_level) (count_over_time({k8s_namespace_name="prod"} | drop __error__ [1m]))'
    data = loki.get(f"{API}/query_range", {"query": query, "step": "60000ms", **RANGE}, "POST")["data"]
    assert data["resultType"] == "matrix"
    assert data["result"] == [
        {"metric": {"level": "error", "detected_level": "error"}, "values": [[START_S + 120, "1"]]},
        {
            "metric": {"level": "info", "detected_level": "info"},
            "values": [[START_S + 60, "61"], *([START_S + 60 * i, "60"] for i in range(2, 6))],
        },
    ]
    instant = loki.get(f"{API}/query", {"query": 'sum(rate({service_name="shop"}[100s]))', "time": ns(350)})
    assert instant["data"]["result"] == [{"metric": {}, "value": [START_S + 350, "0.5"]}]


def test_no_text_of_a_query_becomes_sql(loki):
    assert seconds_of(loki, "{service_name=`x' OR service = 'shop`}") == []
    assert seconds_of(loki, r'''{service_name="shop"} |= "') OR true --" or "\x00" or "\\"''') == []
    assert seconds_of(loki, r'{service_name="shop"} |= "\xff"') == []


@pytest.mark.parametrize(("parameters", "words"), [
    ({"limit": 10**9}, "max entries limit per query exceeded"),
    ({"start": ns(-365 * 86400)}, "the query time range exceeds the limit"),
    ({"query": '{service_name="a"} |~ "((a{999}){999}){999}"'}, "error parsing regexp"),
    ({"query": "{"}, "parse error at line 1, col 2"),
    ({"query": '{service_name="a"} | unpack'}, "Query the table dlog_logs"),
])
def test_an_error_is_plain_text_in_the_words_of_loki(loki, parameters, words):
    answer = loki.ask(f"{API}/query_range", {"query": '{service_name="shop"}', **RANGE, **parameters})
    assert (answer.status, answer.content_type) == (400, "text/plain; charset=utf-8")
    assert words in answer.text


def test_a_user_who_may_not_read_the_topic_cannot_even_tell_whether_it_exists():
    shop = '{service_name="shop"}'
    asked = [
        *((f"{API}/{path}", {"query": shop}) for path in ("query_range", "labels", "index/stats", "index/volume")),
        (f"{API}/query", {"query": f"rate({shop}[1h])"}), (f"{API}/series", {}), (f"{API}/label/a/values", {}),
    ]
    with Node() as node:
        add_readers(node, "dlog_logs")
        ann, bob = Client(node.http_port, "ann"), Client(node.http_port, "bob")
        assert {ann.ask(*each).status for each in asked} == {200}
        before = [bob.ask(*each) for each in asked]
        fill(node, "dlog_logs", COLUMNS, LINES[:2])
        assert seconds_of(ann, shop) == [1]
        assert [bob.ask(*each) for each in asked] == before
        assert {answer.status for answer in before} == {403}


def test_lines_keep_their_nanoseconds_and_their_order():
    trace = [(ns(0), text) for text in ("failed", "in charge", "in basket", "in main", "because")]
    repeats = [(ns(1) + i, "GET /") for i in range(20)]
    sent = [trace[0]] * 10 + trace + repeats[::-1]
    records = [{"timeUnixNano": str(time_ns), "body": {"stringValue": text}} for time_ns, text in sent]
    body = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]}).encode()
    with Node() as node:
        url, headers = f"http://127.0.0.1:{node.http_port}/v1/logs", {"Content-Type": "application/json"}
        urllib.request.urlopen(urllib.request.Request(url, body, headers), timeout=PATIENCE_S).close()

        def found(query: str, **parameters) -> list[tuple]:
            data = Client(node.http_port).get(f"{API}/query_range", {"query": query, **RANGE, **parameters})["data"]
            return [(int(time_ns), text) for time_ns, text in data["result"][0]["values"]]

        # SQL sorts the lines of the first query only.
        for query in '{service_name=~".+"}', '{service_name=~".+"} |~ "."':
            assert found(query, direction="forward") == trace + repeats
            assert found(query) == (trace + repeats)[::-1]
            assert found(query, direction="forward", limit=2) == trace[:2]
            assert found(query, end=ns(1), limit=2) == trace[:-3:-1]
            assert found(query, direction="forward", start=ns(1) + 10, limit=2) == repeats[10:12]
            assert found(query, end=ns(1) + 10, limit=1) == [repeats[9]]
