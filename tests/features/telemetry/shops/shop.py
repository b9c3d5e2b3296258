"""A shop that reports one checkout by OpenTelemetry's SDK for Python. ../shop_rows.py has what must arrive.

The argument is the checkout's start in seconds since 1970. The standard variables OTEL_* say where it sends, and how.
It prints the ids that the SDK chose.
"""

import importlib
import json
import os
import sys

from opentelemetry import trace
from opentelemetry.logs import SeverityNumber
from opentelemetry.sdk.logs import LoggerProvider
from opentelemetry.sdk.logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation, View
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor

ITEMS = 600


def exporter(module: str, name: str):
    transport = "grpc" if os.environ["OTEL_EXPORTER_OTLP_PROTOCOL"] == "grpc" else "http"
    return getattr(importlib.import_module(f"opentelemetry.exporter.otlp.proto.{transport}.{module}"), name)()


def at(microseconds: int) -> int:
    return int(sys.argv[1]) * 10**9 + microseconds * 1000


def send_spans() -> dict[str, trace.Span]:
    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(exporter("trace_exporter", "OTLPSpanExporter")))
    tracer = provider.get_tracer("shop", "1.2.3")
    attributes = {
        "http.route": "/checkout", "http.response.status_code": 500, "is_retry": True, "cart.total": 19.5,
        "cart.items": ["tea", "käse"], "note": 'say "hi"\n\\ 🛒',
    }
    cart = trace.SpanContext(0x0AF7651916CD43DD8448EB211C80319C, 0x00F067AA0BA902B7, is_remote=True)
    root = tracer.start_span(
        "POST /checkout", kind=trace.SpanKind.SERVER, attributes=attributes, start_time=at(0),
        links=[trace.Link(cart, {"reason": "cart"})],
    )
    root.add_event("retry", {"attempt": 2}, at(10_000))
    root.set_status(trace.StatusCode.ERROR, "out of stock")
    inside = trace.set_span_in_context(root)
    spans = {root.name: root}
    spans["SELECT stock"] = tracer.start_span("SELECT stock", inside, trace.SpanKind.CLIENT, start_time=at(5_001))
    spans["SELECT stock"].end(at(25_001))
    for i in range(ITEMS):
        attributes = {"item.number": -i, "item.text": f"{i:04}" * 50}
        item = spans[f"item {i}"] = tracer.start_span(f"item {i}", inside, attributes=attributes, start_time=at(i))
        item.set_status(trace.StatusCode.OK)
        item.end(at(i + 125))
    root.end(at(250_500))
    provider.shutdown()
    return spans


def send_metrics(inside) -> None:
    reader = PeriodicExportingMetricReader(exporter("metric_exporter", "OTLPMetricExporter"), 3_600_000)
    view = View(instrument_name="shop.payload", aggregation=ExponentialBucketHistogramAggregation(max_scale=0))
    provider = MeterProvider([reader], views=[view])
    meter = provider.get_meter("shop", "1.2.3")
    orders = meter.create_counter("shop.orders", "{order}", "Orders that were placed.")
    orders.add(3, {"pay.method": "card"}, inside)
    orders.add(1, {"pay.method": "cash"})
    meter.create_up_down_counter("shop.carts").add(-2)
    meter.create_gauge("shop.queue.size", "By").set(1024.5)
    waits = meter.create_histogram("shop.checkout.duration", "s", explicit_bucket_boundaries_advisory=[0.1, 1])
    for seconds in (0.0625, 0.5, 0.5, 3):
        waits.record(seconds)
    payloads = meter.create_histogram("shop.payload", "By")
    for size in (1.5, 3, 3, 12):
        payloads.record(size)
    provider.shutdown()


def send_logs(inside) -> None:
    provider = LoggerProvider()
    provider.add_log_record_processor(BatchLogRecordProcessor(exporter("log_exporter", "OTLPLogExporter")))
    logger = provider.get_logger("shop", "1.2.3")
    logger.emit(
        timestamp=at(7_000), context=inside, severity_number=SeverityNumber.WARN, severity_text="Warning",
        body="only 2 × käse left", attributes={"stock.left": 2},
    )
    logger.emit(
        timestamp=at(8_000), severity_number=SeverityNumber.INFO2, event_name="shop.refund",
        body={"order": 7, "lines": ["tea"]},
    )
    provider.shutdown()


def main() -> None:
    spans = send_spans()
    root = spans["POST /checkout"]
    send_metrics(trace.set_span_in_context(root))
    send_logs(trace.set_span_in_context(root))
    ids = {name: f"{span.get_span_context().span_id:016x}" for name, span in spans.items()}
    json.dump({"trace": f"{root.get_span_context().trace_id:032x}", "spans": ids}, sys.stdout)


if __name__ == "__main__":
    main()
