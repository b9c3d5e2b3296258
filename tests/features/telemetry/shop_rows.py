"""Runs a shop (shops/, jaeger/shop), and checks the rows of its checkout, whichever SDK has sent them."""

import dataclasses
import datetime
import json
import math
import os
import pathlib
import subprocess
import sys
import time
import uuid

import psycopg
import psycopg.rows
import telemetry_peers
from selection import require_installed

HERE = pathlib.Path(__file__).parent
ITEMS = 600
SCOPE = {"name": "shop", "version": "1.2.3"}
COMMANDS = {
    "python": lambda: [sys.executable, HERE / "shops/shop.py"],
    "nodejs": lambda: ["node", HERE / "shops/shop.js"],
    "go": lambda: telemetry_peers.built("shop-go", "jaeger", "./shop"),
}


@dataclasses.dataclass
class Checkout:
    language: str
    service: str
    start: datetime.datetime
    trace_id: str
    span_ids: dict[str, str]  # by the span's name
    complaints: str  # what the SDK has logged

    def at(self, microseconds: int) -> datetime.datetime:
        return self.start + datetime.timedelta(microseconds=microseconds)


def run_shop(language: str, endpoint: str, protocol: str, **exporter: str) -> Checkout:
    """`exporter` has more of the variables OTEL_EXPORTER_OTLP_*. Each run is a service with a new name."""
    if language == "nodejs":
        require_installed(telemetry_peers.CACHE / "npm/node_modules")
    service, start = f"shop-{uuid.uuid4().hex[:8]}", int(time.time())
    exporter |= {"endpoint": endpoint, "protocol": protocol}
    environment = {f"OTEL_EXPORTER_OTLP_{name.upper()}": value for name, value in exporter.items()} | {
        "OTEL_SERVICE_NAME": service,
        "OTEL_RESOURCE_ATTRIBUTES": "service.instance.id=till-1,deployment.environment.name=test",
        "NODE_PATH": str(telemetry_peers.CACHE / "npm/node_modules"),
    }
    # Python's requests would trust these authorities instead of the one that a test names.
    environment |= {"REQUESTS_CA_BUNDLE": "", "CURL_CA_BUNDLE": ""}
    if language == "go" and "certificate" in exporter:
        environment["SSL_CERT_FILE"] = exporter["certificate"]  # Its gRPC exporter of logs ignores the standard one.
    command = [*COMMANDS[language](), str(start)]
    ran = subprocess.run(command, env=os.environ | environment, capture_output=True, text=True, timeout=180)
    assert ran.returncode == 0, ran.stderr[-3000:]
    ids = json.loads(ran.stdout)
    began = datetime.datetime.fromtimestamp(start, datetime.UTC)
    return Checkout(language, service, began, ids["trace"], ids["spans"], ran.stderr)


def rows_of(sql: psycopg.Connection, query: str, *values: str) -> list[dict]:
    """Without their NULLs. A table that nothing has been written to does not exist yet, and has no rows."""
    try:
        found = sql.cursor(row_factory=psycopg.rows.dict_row).execute(query, values).fetchall()
    except psycopg.errors.UndefinedTable:
        return []
    return [{name: value for name, value in row.items() if value is not None} for row in found]


def spans_of(sql: psycopg.Connection, sent: Checkout) -> list[dict]:
    return rows_of(sql, "SELECT * FROM dlog_traces WHERE service = %s", sent.service)


def samples_of(sql: psycopg.Connection, sent: Checkout) -> list[dict]:
    return rows_of(sql, "SELECT * FROM dlog_metrics WHERE labels->>'job' = %s", sent.service)


def logs_of(sql: psycopg.Connection, sent: Checkout) -> list[dict]:
    return rows_of(sql, "SELECT * FROM dlog_logs WHERE service = %s ORDER BY timestamp", sent.service)


def same_json(found: object, wanted: object) -> bool:
    """For Python, 1 is equal to True and to 1.0."""
    return json.dumps(found, sort_keys=True, default=str) == json.dumps(wanted, sort_keys=True, default=str)


def take_origin(row: dict, sent: Checkout) -> None:
    """Checks and removes the columns that all spans and log lines of a shop have in common."""
    resource = {
        "service.name": sent.service, "service.instance.id": "till-1", "deployment.environment.name": "test",
        "telemetry.sdk.language": sent.language,
    }
    assert resource.items() <= row.pop("resource").items()
    assert (row.pop("service"), row.pop("scope")) == (sent.service, SCOPE)


def wanted_spans(sent: Checkout) -> dict[str, dict]:
    child = {"parent_span_id": sent.span_ids["POST /checkout"]}
    cart = {"trace_id": "0af7651916cd43dd8448eb211c80319c", "span_id": "00f067aa0ba902b7"}
    spans = {
        "POST /checkout": {
            "timestamp": sent.at(0), "kind": "server", "duration_ms": 250.5, "status": "error",
            "status_message": "out of stock",
            "attributes": {
                "http.route": "/checkout", "http.response.status_code": 500, "is_retry": True, "cart.total": 19.5,
                "cart.items": ["tea", "käse"], "note": 'say "hi"\n\\ 🛒',
            },
            "events": [{"timestamp": sent.at(10_000), "name": "retry", "attributes": {"attempt": 2}}],
            "links": [cart | {"attributes": {"reason": "cart"}}],
        },
        "SELECT stock": child | {"timestamp": sent.at(5_001), "kind": "client", "duration_ms": 20, "status": "unset"},
    }
    for i in range(ITEMS):
        spans[f"item {i}"] = child | {
            "timestamp": sent.at(i), "kind": "internal", "duration_ms": 0.125, "status": "ok",
            "attributes": {"item.number": -i, "item.text": f"{i:04}" * 50},
        }
    return {name: span | {"trace_id": sent.trace_id, "span_id": sent.span_ids[name]} for name, span in spans.items()}


def check_spans(sql: psycopg.Connection, sent: Checkout) -> None:
    wanted = wanted_spans(sent)
    for row in spans_of(sql, sent):
        take_origin(row, sent)
        for event in row.get("events", []):
            event["timestamp"] = datetime.datetime.fromisoformat(event["timestamp"])
        span = wanted.pop(row.pop("span_name"))
        assert row == span
        assert same_json(row.get("attributes"), span.get("attributes"))
    assert not wanted, f"{len(wanted)} spans are missing. {sent.complaints}"


def check_buckets(buckets: dict[float, float], observed: list[float]) -> None:
    """Each SDK chooses the bounds of an exponential histogram itself. Whichever they are, the counts must fit."""
    assert buckets == {bound: sum(value <= bound for value in observed) for bound in buckets}
    assert math.inf in buckets
    for value in observed:
        assert value <= 0 or any(value <= bound < 2 * value for bound in buckets), f"{value} is lost in {buckets}"


def check_metrics(sql: psycopg.Connection, sent: Checkout) -> None:
    values, payloads, exemplars = {}, {}, {}
    for row in samples_of(sql, sent):
        labels = row["labels"]
        assert list(labels) == sorted(labels)
        assert (labels.pop("job"), labels.pop("instance")) == (sent.service, "till-1")
        assert len(labels.pop("otel_resource_id")) == 16
        assert sent.start <= row["timestamp"] <= datetime.datetime.now(datetime.UTC)
        if row["name"] == "target_info":
            assert (labels["deployment_environment_name"], labels["telemetry_sdk_language"]) == ("test", sent.language)
            labels = {}
        else:
            assert {"name": labels.pop("otel_scope_name"), "version": labels.pop("otel_scope_version")} == SCOPE
        series = row["name"] + "".join(f" {name}={value}" for name, value in labels.items())
        assert series not in values
        if row["name"] == "shop_payload_bytes_bucket":
            payloads[float(labels["le"])] = row["value"]
        elif "histogram" in row:
            values[series] = (row["histogram"]["count"], sorted(row["histogram"]["positive"].values()))
        else:
            values[series] = row["value"]
        exemplars |= {series: (one["value"], one["labels"]) for one in row.get("exemplars", [])}
    assert values == {
        "target_info": 1, "shop_orders_total pay_method=card": 3, "shop_orders_total pay_method=cash": 1,
        "shop_carts": -2, "shop_queue_size_bytes": 1024.5,
        "shop_checkout_duration_seconds_bucket le=0.1": 1, "shop_checkout_duration_seconds_bucket le=1": 3,
        "shop_checkout_duration_seconds_bucket le=+Inf": 4, "shop_checkout_duration_seconds_sum": 4.0625,
        "shop_checkout_duration_seconds_count": 4, "shop_payload_bytes_sum": 19.5, "shop_payload_bytes_count": 4,
        "shop_payload_bytes": (4, [1, 1, 2]),
    }, sent.complaints
    check_buckets(payloads, [1.5, 3, 3, 12])
    if sent.language != "nodejs":  # Its SDK sends no exemplars.
        ids = {"trace_id": sent.trace_id, "span_id": sent.span_ids["POST /checkout"]}
        assert exemplars == {"shop_orders_total pay_method=card": (3, ids)}
    described = {row.pop("name"): row for row in rows_of(sql, "SELECT * FROM dlog_metrics_metadata")}
    assert {name: row["type"] for name, row in described.items() if name.startswith("shop_")} == {
        "shop_orders_total": "counter", "shop_carts": "gauge", "shop_queue_size_bytes": "gauge",
        "shop_checkout_duration_seconds": "histogram", "shop_payload_bytes": "histogram",
    }
    assert described["shop_orders_total"]["help"] == "Orders that were placed."
    assert described["shop_queue_size_bytes"]["unit"] == "bytes"


def check_logs(sql: psycopg.Connection, sent: Checkout) -> None:
    rows = logs_of(sql, sent)
    assert len(rows) == 2, sent.complaints
    for row in rows:
        take_origin(row, sent)
    warning, refund = rows
    assert warning == {
        "timestamp": sent.at(7_000), "severity": "warn", "severity_number": 13, "severity_text": "Warning",
        "message": "only 2 × käse left", "attributes": {"stock.left": 2},
        "trace_id": sent.trace_id, "span_id": sent.span_ids["POST /checkout"],
    }
    assert same_json(json.loads(refund.pop("message")), {"order": 7, "lines": ["tea"]})
    assert refund == {
        "timestamp": sent.at(8_000), "severity": "info", "severity_number": 10, "event_name": "shop.refund",
    }


def check_checkout(sql: psycopg.Connection, sent: Checkout) -> None:
    check_spans(sql, sent)
    check_metrics(sql, sent)
    check_logs(sql, sent)
