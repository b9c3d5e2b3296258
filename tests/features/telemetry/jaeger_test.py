"""Jaeger's query API, asked as Jaeger's UI does, and as the documentation of Grafana's data source describes."""

import json
import re
import time

import pytest
from node import Node
from readers import Client, add_readers, dlog, fill, time_text
from waiting import eventually

COLUMNS = """timestamp TIMESTAMPTZ, trace_id TEXT, span_id TEXT, parent_span_id TEXT, span_name TEXT, service TEXT,
    kind TEXT, duration_ms DOUBLE, status TEXT, status_message TEXT, attributes JSON, resource JSON, scope JSON,
    events JSON, links JSON, trace_state TEXT"""
START = (int(time.time()) - 600) * 1_000_000
PAID, FAILED, SHORT, WIDE = "a" * 32, "b" * 32, "0" * 31 + "c", "d" * 32
ODD = "it's a/b ~\"c\" $.d"


def span(trace_id: str, number: int, service: str, name: str, after_us: int, parent: int = 0, **more) -> dict:
    row = {
        "timestamp": START + after_us, "trace_id": trace_id, "span_id": f"{number:016x}", "span_name": name,
        "service": service, "duration_ms": 1.0, "status": "unset",
        "resource": {"service.name": service, "host.name": f"{service}-1"},
    }
    return row | ({"parent_span_id": f"{parent:016x}"} if parent else {}) | more


CHARGE = span(
    FAILED, 2, "billing", "charge", 2_000_100, 1, kind="client", duration_ms=250.1234, status="error",
    status_message="declined", attributes={"retries": 2, ODD: ODD}, scope={"name": "cards", "version": "1.0"},
    events=[{"timestamp": time_text(START + 2_000_200), "name": "exception", "attributes": {"code": "E51"}}],
    links=[{"trace_id": PAID, "span_id": f"{1:016x}"}], trace_state="a=1",
)
SPANS = [
    span(PAID, 2, "billing", "charge", 100, 1, kind="server", status="ok"),
    span(PAID, 1, "shop", "checkout", 0, kind="server", duration_ms=20.0, attributes={"http.status_code": 200}),
    CHARGE,
    span(FAILED, 1, "shop", "checkout", 2_000_000, kind="server", duration_ms=300.0),
    CHARGE,  # An exporter has sent it again.
    span(SHORT, 1, "shop", "browse", 4_000_000, 9),
    *(span(WIDE, 1 + i, ODD, "step", 5_000_000 + i, attributes={"note": "x" * 3000}) for i in range(200)),
]


@pytest.fixture(scope="module")
def node():
    with Node() as node:
        fill(node, "dlog_traces", COLUMNS, SPANS)
        yield node
        assert node.stop() == 0


@pytest.fixture(scope="module")
def jaeger(node):
    return Client(node.http_port)


def found(jaeger: Client, service: str, **parameters) -> list[str]:
    return [trace["traceID"] for trace in jaeger.get("/api/traces", {"service": service, **parameters})["data"]]


def tag(key: str, value, kind: str = "string") -> dict:
    return {"key": key, "type": kind, "value": value}


def test_services_and_operations_are_listed(jaeger):
    services = {"data": ["billing", ODD, "shop"], "total": 3, "limit": 0, "offset": 0, "errors": None}
    assert jaeger.get("/api/services") == services
    assert jaeger.get("/api/v3/services") == {"services": services["data"]}
    assert jaeger.get("/api/services/billing/operations")["data"] == ["charge"]
    assert jaeger.get("/api/services/it's%20a%2Fb%20~%22c%22%20$.d/operations")["data"] == ["step"]
    operations = [{"name": "browse", "spanKind": ""}, {"name": "checkout", "spanKind": "server"}]
    assert jaeger.get("/api/operations", {"service": "shop"})["data"] == operations
    assert jaeger.get("/api/v3/operations", {"service": "shop", "span_kind": "server"})["operations"] == operations[1:]


def test_a_trace_has_each_span_once_with_the_tags_that_jaeger_gives_it(jaeger):
    (trace,) = jaeger.get(f"/api/traces/{FAILED.upper()}")["data"]
    assert trace["processes"] == {
        "p1": {"serviceName": "shop", "tags": [tag("host.name", "shop-1")]},
        "p2": {"serviceName": "billing", "tags": [tag("host.name", "billing-1")]},
    }
    assert trace["spans"][1:] == [{
        "traceID": FAILED, "spanID": f"{2:016x}", "operationName": "charge", "processID": "p2", "warnings": None,
        "startTime": START + 2_000_100, "duration": 250_123,
        "references": [
            {"refType": "CHILD_OF", "traceID": FAILED, "spanID": f"{1:016x}"},
            {"refType": "FOLLOWS_FROM", "traceID": PAID, "spanID": f"{1:016x}"},
        ],
        "tags": [
            tag("error", True, "bool"), tag(ODD, ODD), tag("otel.scope.name", "cards"),
            tag("otel.scope.version", "1.0"), tag("otel.status_code", "ERROR"),
            tag("otel.status_description", "declined"), tag("retries", 2, "int64"), tag("span.kind", "client"),
            tag("w3c.tracestate", "a=1"),
        ],
        "logs": [{"timestamp": START + 2_000_200, "fields": [tag("event", "exception"), tag("code", "E51")]}],
    }]
    (short,) = jaeger.get("/api/traces/c")["data"]
    assert short["traceID"] == SHORT[16:]
    assert "invalid parent span" in short["spans"][0]["warnings"][0]
    assert len(jaeger.get(f"/api/traces/{WIDE}")["data"][0]["spans"]) == 200  # It comes in several pieces.


def test_several_traces_are_asked_for_by_their_ids(jaeger):
    answer = jaeger.get("/api/traces", {"traceID": [FAILED, "e" * 32, PAID]})
    assert [trace["traceID"] for trace in answer["data"]] == [FAILED, PAID]
    assert answer["errors"] == [{"msg": "trace not found", "traceID": "e" * 32}]


def test_a_search_gives_whole_traces_newest_first(jaeger):
    as_grafana = {"start": START - 1, "end": START + 9_000_000, "lookback": "custom", "limit": "", "tags": "{}"}
    assert found(jaeger, "shop", **as_grafana) == [SHORT[16:], FAILED, PAID]
    assert found(jaeger, "shop", operation="checkout", limit=1) == [FAILED]
    assert found(jaeger, "shop", limit=10**9, minDuration="20ms", maxDuration="0.299s") == [PAID]
    assert found(jaeger, "shop", lookback="5m") == []
    # The root began before this range.
    (trace,) = jaeger.get("/api/traces", {"service": "billing", "start": START + 50, "end": START + 100})["data"]
    assert [each["operationName"] for each in trace["spans"]] == ["checkout", "charge"]


def test_a_tag_is_found_in_spans_processes_and_events(jaeger):
    for tags in [
        {"error": "true"}, {"span.kind": "client", "retries": "2"}, {"otel.status_code": "ERROR"}, {ODD: ODD},
        {"otel.scope.name": "cards"}, {"code": "E51"}, {"event": "exception", "host.name": "billing-1"},
    ]:
        assert found(jaeger, "billing", tags=json.dumps(tags)) == [FAILED], tags
    assert found(jaeger, "shop", tag="http.status_code:200") == [PAID]
    assert found(jaeger, "shop", tag="error:true") == []
    assert found(jaeger, "shop", tags=json.dumps({"a\0*": "' OR ''='", "": "", "*": "200"})) == []
    assert found(jaeger, "x' OR service='shop") == []


def test_dependencies_count_the_calls_between_services(jaeger):
    calls = [{"parent": "shop", "child": "billing", "callCount": 2}]
    assert jaeger.get("/api/dependencies", {"endTs": START // 1000 + 9000, "lookback": 3_600_000})["data"] == calls
    assert jaeger.get("/api/dependencies", {"endTs": START // 1000 + 1000})["data"] == [calls[0] | {"callCount": 1}]
    assert jaeger.get("/api/dependencies", {"service": ODD})["data"] == []


def test_version_3_answers_in_otlp(jaeger):
    billing, _ = jaeger.get(f"/api/v3/traces/{FAILED}")["result"]["resourceSpans"]
    assert {"key": "service.name", "value": {"stringValue": "billing"}} in billing["resource"]["attributes"]
    ((scope, (charge,)),) = [(each["scope"], each["spans"]) for each in billing["scopeSpans"]]
    assert scope == CHARGE["scope"]
    assert (charge["kind"], charge["status"]) == (3, {"message": "declined", "code": 2})
    assert int(charge["endTimeUnixNano"]) - int(charge["startTimeUnixNano"]) == 250_123_400
    assert charge["attributes"][0] == {"key": "retries", "value": {"intValue": "2"}}
    search = {
        "query.service_name": "billing", "query.duration_min": "100ms", "query.num_traces": 20,
        "query.start_time_min": time_text(START), "query.start_time_max": time_text(START + 9_000_000),
    }
    assert jaeger.get("/api/v3/traces", search) == jaeger.get(f"/api/v3/traces/{FAILED}")
    missing = jaeger.ask("/api/v3/traces", search | {"query.operation_name": "refund"})
    assert missing.status == 404
    assert json.loads(missing.text) == {"error": {"httpCode": 404, "message": "No traces found"}}


@pytest.mark.parametrize(("path", "parameters", "status", "words"), [
    ("/api/traces/ee", {}, 404, "trace not found"),
    ("/api/traces/xyz", {}, 400, "hex characters"),
    ("/api/traces", {}, 400, "parameter 'service' is required"),
    ("/api/traces", {"service": "a", "tags": '{"a": 1}'}, 400, "malformed 'tags'"),
    ("/api/traces", {"service": "a", "start": "today"}, 400, "unable to parse param 'start'"),
    ("/api/traces", {"service": "a", "minDuration": "2s", "maxDuration": "1s"}, 400, "should be greater"),
    ("/api/archive/ee", {}, 404, "unknown path"),
])
def test_an_error_has_the_shape_of_jaegers(jaeger, path, parameters, status, words):
    answer = jaeger.ask(path, parameters)
    (error,) = json.loads(answer.text)["errors"]
    assert (answer.status, error["code"]) == (status, status)
    assert words in error["msg"]


def test_a_user_who_may_not_read_the_topic_cannot_even_tell_whether_it_exists():
    asked = [
        ("/api/services", {}), ("/api/services/shop/operations", {}), ("/api/dependencies", {}),
        ("/api/traces", {"service": "shop"}), (f"/api/traces/{PAID}", {}), (f"/api/v3/traces/{PAID}", {}),
    ]
    with Node() as node:
        add_readers(node, "dlog_traces")
        ann, bob = Client(node.http_port, "ann"), Client(node.http_port, "bob")
        assert [ann.ask(*each).status for each in asked] == [200, 200, 200, 200, 404, 404]
        before = [bob.ask(*each) for each in asked]
        fill(node, "dlog_traces", COLUMNS, SPANS[:2])
        assert found(ann, "shop") == [PAID]
        assert [bob.ask(*each) for each in asked] == before
        assert {answer.status for answer in before} == {403}


def test_a_request_that_takes_too_long_ends_and_the_engine_goes_on():
    with Node() as node:
        # Each of these spans is the parent of all, so that there are ten billion pairs.
        dlog(node, "sql", "-c", f"""
            CREATE TABLE dlog_traces ({COLUMNS});
            INSERT INTO dlog_traces (timestamp, trace_id, span_id, parent_span_id, service)
                SELECT now(), 'a', 'b', 'b', (i % 2)::TEXT FROM generate_series(1, 100000) AS r(i)""")
        jaeger, engines = Client(node.http_port), node.engines
        answer = jaeger.ask("/api/dependencies", {"timeout": "300ms"})
        assert (answer.status, "query timed out" in answer.text) == (503, True)
        assert jaeger.get("/api/services")["data"] == ["0", "1"]
        assert node.engines == engines


def test_a_trace_is_whole_from_the_index_and_from_records_that_have_no_file_yet():
    with Node(settings={"sql-columns-cpu-percent": "100"}) as node:
        dlog(node, "sql", "-c", f"""
            CREATE TABLE dlog_traces ({COLUMNS}) WITH (partitions = 1, columns = 'always');
            CREATE INDEX ON dlog_traces (trace_id);
            INSERT INTO dlog_traces (timestamp, trace_id, span_id)
                SELECT now(), md5((i // 40)::TEXT), i::TEXT FROM generate_series(0, 124999) AS r(i)""")
        wanted = "c4ca4238a0b923820dcc509a6f75849b"  # md5('1')

        def plan() -> str:
            return dlog(node, "sql", "-c", f"EXPLAIN ANALYZE SELECT * FROM dlog_traces WHERE trace_id = '{wanted}'")

        eventually(lambda: "Sorted copies" in plan(), "the index")
        assert int(re.search(r"Records: (\d+)", plan())[1]) >= 40  # No row group is read for them.
        late = [f'{{"trace_id": "{wanted}", "span_id": "a"}}', f'{{"trace_id": "\\u0063{wanted[1:]}", "span_id": "b"}}']
        others = [f'{{"trace_id": "{PAID}", "span_name": "{wanted}"}}', f'{{"trace_id": "{PAID}"}}']
        dlog(node, "produce", "dlog_traces", given="\n".join(late + others) + "\n")
        (trace,) = Client(node.http_port).get(f"/api/traces/{wanted}")["data"]
        assert {each["spanID"] for each in trace["spans"]} == {"a", "b", *map(str, range(40, 80))}
