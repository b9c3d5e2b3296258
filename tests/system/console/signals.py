"""Traces, logs and metrics of the made-up shop, sent as OpenTelemetry's programs send them."""

import math
import random
import time

from node import Node
from web import Visitor

# Each step of an order: its parent's index, its service and name, and its start and length in milliseconds.
ORDER = [
    (None, "shop", "POST /orders", 0, 42), (0, "shop", "check the cart", 0.5, 4.5), (1, "stock", "SELECT stock", 1, 3),
    (0, "payments", "POST /charge", 5.5, 26), (3, "fraud-check", "known card?", 6, 4),
    (3, "payments", "bank.authorise", 10.5, 19), (0, "warehouse", "reserve", 6, 11.5),
    (6, "stock", "UPDATE stock", 7.5, 9), (0, "mailer", "mail the customer", 34, 7),
    (8, "mailer", "smtp.send", 36.5, 4),
]
BANK = 5
ORDERS = 40
FAILED_ORDERS = (7, 23)


def trace_id(number: int) -> str:
    return f"{0xD106 << 112 | number:032x}"


def span_id(index: int) -> str:
    return f"{index + 1:016x}"


def nanoseconds(seconds: float) -> str:
    return str(round(seconds * 1e6) * 1000)


def attributes(members: dict) -> list[dict]:
    return [
        {"key": key, "value": {"intValue": str(value)} if isinstance(value, int) else {"stringValue": value}}
        for key, value in members.items()
    ]


def span(trace: int, index: int, parent: int | None, name: str, start: float, ms: float, **more) -> dict:
    return {
        "traceId": trace_id(trace), "spanId": span_id(index), "parentSpanId": "" if parent is None else span_id(parent),
        "name": name, "startTimeUnixNano": nanoseconds(start), "endTimeUnixNano": nanoseconds(start + ms / 1000),
        **more,
    }


def log_line(at: float, severity: int, text: str, **more) -> dict:
    return {"timeUnixNano": nanoseconds(at), "severityNumber": severity, "body": {"stringValue": text}, **more}


def point(at: float, value: float | str, **labels: str) -> dict:
    return {"timeUnixNano": nanoseconds(at), "asDouble": value, "attributes": attributes(labels)}


def gauge(name: str, points: list[dict], description: str = "") -> dict:
    return {"name": name, "description": description, "gauge": {"dataPoints": points}}


def send(node: Node, signal: str, by_service: dict[str, list[dict]]) -> None:
    """`signal` is traces, logs or metrics."""
    words = {"traces": ("Spans", "spans"), "logs": ("Logs", "logRecords"), "metrics": ("Metrics", "metrics")}
    kind, items = words[signal]
    body = {f"resource{kind}": [
        {
            "resource": {"attributes": attributes({"service.name": service, "host.name": "till-1"})},
            f"scope{kind}": [{"scope": {"name": "shop.tracing"}, items: some}],
        }
        for service, some in by_service.items()
    ]}
    answer = Visitor(node).ask("POST", f"/v1/{signal}", body, Content_Type="application/json")
    assert answer.status == 200 and "rejected" not in answer.text, answer.text


def send_orders(node: Node, now: float) -> None:
    """Order N was N and a half minutes ago. The newest is sent first, so the records are not in the order of time."""
    spans, lines = {}, {}
    for number in range(ORDERS):
        start, pace = now - number * 60 - 30, 30 if number == 12 else 1 + number % 5 / 4
        own = [
            span(number, index, parent, name, start + begin * pace / 1000, ms * pace)
            for index, (parent, _, name, begin, ms) in enumerate(ORDER)
        ]
        ids = {"traceId": trace_id(number), "spanId": span_id(0)}
        lines.setdefault("shop", []).append(log_line(start, 9, f"order {number} has come", **ids))
        if number in FAILED_ORDERS:
            stack = "Timeout: no answer\n  at bank.authorise (bank.py:88)\n  at payments.charge (payments.py:31)"
            own[BANK] |= {
                "kind": 3, "status": {"code": 2, "message": "the bank does not answer"},
                "attributes": attributes({"order.id": 9007199254740993, "server.address": "bank.example"}),
                "events": [{
                    "timeUnixNano": own[BANK]["endTimeUnixNano"], "name": "exception",
                    "attributes": attributes({"exception.stacktrace": stack}),
                }],
                "links": [{"traceId": trace_id(number + 1), "spanId": span_id(3)}],
            }
            more = {**ids, "spanId": span_id(BANK), "attributes": attributes({"attempt": 3})}
            unpaid = log_line(start + 0.03, 17, f"order {number} is not 100% paid", **more)
            lines.setdefault("payments", []).append(unpaid)
        for step, one in zip(ORDER, own):
            spans.setdefault(step[1], []).append(one)
    send(node, "traces", spans)
    send(node, "logs", lines)


def send_metrics(node: Node, now: float) -> None:
    chance = random.Random(3)
    times = [now - ago for ago in range(3000, 0, -30)]
    sold = [point(at, (at - times[0]) * rate, city=city) for city, rate in (("Oslo", 2), ("Rome", 5)) for at in times]
    waiting = [
        point(at, round(10 + till * 3 + 6 * math.sin(at / 300 + till) + chance.random() * 2), till=str(till))
        for till in range(8) for at in times[till * 6:]
    ]
    counter = {"aggregationTemporality": 2, "isMonotonic": True, "dataPoints": sold}
    send(node, "metrics", {"shop": [
        {"name": "shop.orders", "description": "Orders that were taken.", "sum": counter},
        gauge("shop.waiting", waiting, "Customers who wait at a till."),
    ]})


def send_an_hour(node: Node) -> float:
    """Returns the time that all others count back from."""
    now = time.time()
    send_orders(node, now)
    send_metrics(node, now)
    return now
