"""The same spans go to a node and to Jaeger by OTLP, and both must answer the same."""

import json
import time
import urllib.request

import pytest
from node import Node, free_port
from readers import Client, time_text
from telemetry_peers import start_jaeger_store
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full

START_NS = (int(time.time()) - 60) * 10**9
FIRST, SECOND = "a1" * 16, "00" * 8 + "b2" * 8


def attributes(**values: dict) -> list[dict]:
    return [{"key": key.replace("_", "."), "value": value} for key, value in values.items()]


def span(trace_id: str, number: int, name: str, length_ms: int, parent: int = 0, **more) -> dict:
    start_ns = START_NS + number * 1_000_000
    return {
        "traceId": trace_id, "spanId": f"{number:016x}", "parentSpanId": f"{parent:016x}" if parent else "",
        "name": name, "startTimeUnixNano": str(start_ns), "endTimeUnixNano": str(start_ns + length_ms * 1_000_000 + 7),
    } | more


def of_service(name: str, *spans: dict) -> dict:
    resource = attributes(service_name={"stringValue": name}, process_pid={"intValue": "7"})
    scope = {"name": f"{name}.lib", "version": "1.2"}
    return {"resource": {"attributes": resource}, "scopeSpans": [{"scope": scope, "spans": spans}]}


VALUES = attributes(
    a_text={"stringValue": 'ä "b"\n'}, a_bool={"boolValue": False}, a_double={"doubleValue": 2.0},
    a_large={"intValue": str(2**60)}, a_list={"arrayValue": {"values": [{"intValue": "1"}, {"stringValue": "x"}]}},
    a_map={"kvlistValue": {"values": attributes(k={"doubleValue": 0.5})}}, http_code={"intValue": "402"},
)
EVENT = {"timeUnixNano": str(START_NS + 2_500_000), "name": "retry", "attributes": attributes(a={"stringValue": "b"})}
SPANS = {"resourceSpans": [
    of_service(
        "shop", span(FIRST, 1, "checkout", 90, kind=2, status={"code": 1}), span(SECOND, 4, "browse", 5, 9, kind=1),
    ),
    of_service(
        "billing",
        span(
            FIRST, 2, "charge", 50, 1, kind=3, status={"code": 2, "message": "declined"}, traceState="a=1",
            attributes=VALUES, events=[EVENT], links=[{"traceId": SECOND, "spanId": f"{4:016x}"}],
        ),
        # Its parent is of the other service: only Jaeger counts calls within one as dependencies.
        span(FIRST, 3, "note", 1, 1, kind=4),
    ),
]}
RANGE = {"start": START_NS // 1000, "end": START_NS // 1000 + 10**6}


@pytest.fixture(scope="module")
def both(tmp_path_factory):
    otlp_port, query_port, own_port = free_port(), free_port(), free_port()
    memory = {"memory": {"max_traces": 100}}
    with (
        start_jaeger_store(tmp_path_factory.mktemp("jaeger"), memory, "http", f"127.0.0.1:{otlp_port}", query_port),
        Node(settings={"otlp-http": f"127.0.0.1:{own_port}"}) as node,
    ):
        for port in own_port, otlp_port:
            headers = {"Content-Type": "application/json"}
            request = urllib.request.Request(f"http://127.0.0.1:{port}/v1/traces", json.dumps(SPANS).encode(), headers)
            urllib.request.urlopen(request, timeout=PATIENCE_S).close()
        eventually(lambda: Client(query_port).get("/api/services")["total"], "Jaeger has the spans", equals=2)
        yield Client(node.http_port), Client(query_port)


def normal(value, key: str = ""):
    """Without what is left to the server: the order of most lists, and the numbers of processes."""
    if isinstance(value, list):
        items = [normal(item) for item in value]
        return items if key in ("references", "fields") else sorted(items, key=str)
    if not isinstance(value, dict):
        return value
    if "processes" in value:
        spans = [each | {"processID": value["processes"][each["processID"]]} for each in value["spans"]]
        value = value | {"spans": spans, "processes": list(value["processes"].values())}
    return {name: normal(value[name], name) for name in sorted(value)}


@pytest.mark.parametrize(("path", "parameters"), [
    ("/api/services", {}),
    ("/api/services/billing/operations", {}),
    ("/api/operations", {"service": "billing"}),
    (f"/api/traces/{FIRST}", {}),
    (f"/api/traces/{SECOND}", {}),
    ("/api/traces/ff", {}),
    ("/api/traces", {"traceID": [FIRST, "ff"]}),
    ("/api/traces", {"service": "shop", **RANGE}),
    ("/api/traces", {"service": "shop", "operation": "checkout", "minDuration": "10ms", **RANGE}),
    ("/api/traces", {"service": "shop", "maxDuration": "1ms", **RANGE}),
    # Jaeger's store in memory takes error=true for false, so that is not compared.
    ("/api/traces", {"service": "billing", "tags": '{"process.pid": "7", "http.code": "402", "a": "b"}', **RANGE}),
    ("/api/dependencies", {}),
    ("/api/v3/services", {}),
    ("/api/v3/operations", {"service": "shop", "span_kind": "server"}),
    (f"/api/v3/traces/{FIRST}", {}),
    ("/api/v3/traces/ff", {}),
    ("/api/v3/traces", {
        "query.service_name": "billing", "query.num_traces": 5,
        "query.start_time_min": time_text(RANGE["start"]), "query.start_time_max": time_text(RANGE["end"]),
    }),
])
def test_the_answer_is_that_of_jaeger(both, path, parameters):
    own, jaegers = (client.ask(path, parameters) for client in both)
    assert own.status == jaegers.status, (own.text, jaegers.text)
    assert normal(json.loads(own.text)) == normal(json.loads(jaegers.text))
