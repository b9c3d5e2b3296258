"""Prometheus scrapes a target and writes to a node. The node must then have the samples that Prometheus has itself."""

import collections
import dataclasses
import http.server
import json
import math
import threading
import urllib.parse
import urllib.request

import pytest
from messages import varint
from node import Node, free_port
from protobuf_fields import double, labels, sized, unsigned, zigzag
from shop_rows import check_buckets, rows_of
from sql_clients import connect
from telemetry_peers import debian, prometheus_3, start_prometheus
from waiting import eventually

pytestmark = pytest.mark.full

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
COUNTER, GAUGE, HISTOGRAM = 0, 1, 4
# The values that the native histogram has observed.
WEIGHTS = [-3, 0, 1.5, 3, 3, 12]


def family(name: str, kind: int, *metrics: bytes) -> bytes:
    """A MetricFamily of io.prometheus.client. Only this format of targets has native histograms."""
    described = sized(1, name) + sized(2, f"Help of {name}.") + unsigned(3, kind)
    message = described + b"".join(sized(4, metric) for metric in metrics)
    return varint(len(message)) + message


def native_histogram() -> bytes:
    """In schema 0, the bucket i ends at 2^i. The counts are differences to the bucket before."""
    head = unsigned(1, len(WEIGHTS)) + double(2, sum(WEIGHTS)) + zigzag(5, 0) + double(6, 0.001) + unsigned(7, 1)
    negative = sized(9, zigzag(1, 2), unsigned(2, 1)) + zigzag(10, 1)
    spans = sized(12, zigzag(1, 1), unsigned(2, 2)) + sized(12, zigzag(1, 1), unsigned(2, 1))
    return sized(7, head, negative, spans, *(zigzag(13, difference) for difference in (1, 1, -1)))


def exposition(scrape: int, is_open: bool) -> bytes:
    """A till that is closed no longer has two of its metrics."""
    exemplar = sized(2, labels({"trace_id": TRACE_ID}), double(2, 19.5))
    buckets = [sized(3, unsigned(1, count), double(2, bound)) for count, bound in ((scrape, 0.1), (2 * scrape, 1))]
    odd = {"nan": math.nan, "high": math.inf, "low": -math.inf, "tiny": 5e-324, "third": 1 / 3, 'k"ä\\se\n': 1e300}
    families = [
        family("till_orders_total", COUNTER, labels({"pay": "card"}) + sized(3, double(1, 3 * scrape), exemplar)),
        family("till_odd", GAUGE, *(labels({"is": name}) + sized(2, double(1, value)) for name, value in odd.items())),
        # More than Prometheus puts into one request.
        family("till_stock", GAUGE, *(labels({"item": str(i)}) + sized(2, double(1, i + scrape)) for i in range(300))),
        family("till_wait_seconds", HISTOGRAM, sized(7, unsigned(1, 3 * scrape), double(2, scrape / 7), *buckets)),
    ]
    if is_open:
        families.append(family("till_queue", GAUGE, sized(2, double(1, 4))))
        families.append(family("till_kg", HISTOGRAM, native_histogram()))
    return b"".join(families)


class Till(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.scrapes += 1
        body = exposition(self.server.scrapes, self.server.is_open)
        self.send_response(200)
        kind = "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_) -> None:
        pass


@dataclasses.dataclass
class Written:
    rows: list[dict]  # of dlog_metrics, in the order of their times
    metadata: dict[str, dict]  # by name
    own: list[dict]  # the series in Prometheus' own storage, up to `until_ms`
    native: dict  # the series till_kg, from the node's API
    until_ms: int
    counters: str  # Prometheus' own metrics

    def named(self, name: str) -> list[dict]:
        return [row for row in self.rows if row["name"] == name]


def sender(version: str) -> tuple[list[str], dict, dict]:
    """The command, and its settings for scraping and for writing."""
    if version == "prometheus 2, remote write 1":
        return [*debian("prometheus"), "--enable-feature=exemplar-storage,native-histograms"], {}, {}
    message = "io.prometheus.write.v2.Request" if version.endswith("2") else "prometheus.WriteRequest"
    command = [*prometheus_3(), "--enable-feature=exemplar-storage,metadata-wal-records"]
    return command, {"scrape_native_histograms": True}, {"protobuf_message": message}


def read(port: int, path: str, **parameters: object) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}?{urllib.parse.urlencode(parameters)}") as answer:
        return answer.read().decode()


def milliseconds(row: dict) -> int:
    return round(row["timestamp"].timestamp() * 1000)


def watch(node: Node, till: http.server.HTTPServer, port: int) -> Written:
    """Closes the till after some scrapes have arrived, and waits for two scrapes after that."""
    with connect(node) as sql:

        def arrived(condition: str) -> list[dict]:
            return rows_of(sql, f"SELECT * FROM dlog_metrics WHERE {condition} ORDER BY timestamp")

        def metadata() -> dict[str, dict]:
            return {row["name"]: row for row in rows_of(sql, "SELECT * FROM dlog_metrics_metadata")}

        eventually(lambda: len(arrived("name = 'till_queue'")) >= 3 and "till_kg" in metadata(), "three scrapes")
        till.is_open = False
        eventually(lambda: arrived("name = 'till_queue' AND is_stale"), "the stale marker")
        until_ms = milliseconds(arrived("name = 'till_queue' AND is_stale")[0])
        # The rows of a request need not appear at once. A scrape fills more than a request, so the request with a
        # sample of the second scrape was sent after all samples up to `until_ms` were written.
        later = f"name = 'till_orders_total' AND value IS NOT NULL AND epoch_ms(timestamp) > {until_ms}"
        eventually(lambda: len(set(map(milliseconds, arrived(later)))) >= 2, "two more scrapes")
        own = json.loads(read(port, "/api/v1/query", query='{job="till"}[10m]', time=until_ms / 1000))
        kept = json.loads(read(node.http_port, "/api/v1/query", query="till_kg[10m]", time=until_ms / 1000))
        (native,) = kept["data"]["result"]
        return Written(arrived("true"), metadata(), own["data"]["result"], native, until_ms, read(port, "/metrics"))


@pytest.fixture(
    scope="module",
    params=["prometheus 2, remote write 1", "prometheus 3, remote write 1", "prometheus 3, remote write 2"],
)
def written(request, tmp_path_factory) -> Written:
    command, scraping, writing = sender(request.param)
    with Node() as node, http.server.HTTPServer(("127.0.0.1", 0), Till) as till:
        till.scrapes, till.is_open = 0, True
        threading.Thread(target=till.serve_forever, daemon=True).start()
        scraping |= {"job_name": "till", "static_configs": [{"targets": [f"127.0.0.1:{till.server_port}"]}]}
        writing |= {
            "url": f"http://127.0.0.1:{node.http_port}/api/v1/write",
            "send_exemplars": True, "send_native_histograms": True, "metadata_config": {"send_interval": "1s"},
            # One shard sends in order, so a later sample shows that the earlier ones have arrived.
            "queue_config": {"batch_send_deadline": "200ms", "max_shards": 1, "max_samples_per_send": 200},
        }
        configuration = {"global": {"scrape_interval": "1s"}, "scrape_configs": [scraping], "remote_write": [writing]}
        port = free_port()
        try:
            with start_prometheus(tmp_path_factory.mktemp("prometheus"), command, port, configuration):
                return watch(node, till, port)
        finally:
            till.shutdown()


def test_the_node_has_every_float_sample_of_prometheus_and_no_other(written):
    wanted = [
        (series["metric"]["__name__"], sorted(series["metric"].items() - {("__name__", series["metric"]["__name__"])}),
         round(time_s * 1000), repr(float(value)))
        for series in written.own
        for time_s, value in series.get("values", [])
    ]
    found = [
        (row["name"], list(row["labels"].items()), milliseconds(row), repr(row["value"]))
        for row in written.rows
        if milliseconds(row) <= written.until_ms and "value" in row and not row["name"].startswith("till_kg")
    ]
    assert len(wanted) > 1200
    assert sorted(found) == sorted(wanted)


def test_prometheus_counts_nothing_as_failed_or_retried(written):
    counters = [line for line in written.counters.split("\n") if line.startswith("prometheus_remote_storage_")]
    troubles = [line for line in counters if "_failed_total" in line or "_retried_total" in line]
    assert troubles and all(line.endswith(" 0") for line in troubles), troubles


def test_a_series_that_disappears_ends_with_a_stale_marker(written):
    for name in ("till_queue", "till_kg_count", "till_kg_sum"):
        *living, last = written.named(name)
        assert living and all("value" in row and "is_stale" not in row for row in living)
        assert (milliseconds(last), last["is_stale"], "value" in last) == (written.until_ms, True, False)
    is_ended = {row["labels"]["le"]: "is_stale" in row for row in written.named("till_kg_bucket")}
    assert is_ended and all(is_ended.values()) and written.named("till_kg")[-1]["is_stale"]
    assert not any("is_stale" in row for row in written.named("till_odd")), "a NaN is no stale marker"


def test_a_native_histogram_is_kept_and_also_becomes_a_classic_one(written):
    (own,) = [series for series in written.own if series["metric"]["__name__"] == "till_kg"]
    assert written.native == own
    times = [round(time_s * 1000) for time_s, _ in own["histograms"]]
    for name, value in (("till_kg_count", len(WEIGHTS)), ("till_kg_sum", sum(WEIGHTS))):
        found = [(milliseconds(row), row["value"]) for row in written.named(name) if "value" in row]
        assert found == [(time_ms, value) for time_ms in times]
    buckets = collections.defaultdict(dict)
    for row in written.named("till_kg_bucket"):
        if "value" in row:
            buckets[milliseconds(row)][float(row["labels"]["le"])] = row["value"]
    assert list(buckets) == times
    for counts in buckets.values():
        check_buckets(counts, WEIGHTS)


def test_exemplars_are_kept_with_their_series(written):
    found = [(row, exemplar) for row in written.rows for exemplar in row.get("exemplars", [])]
    assert found
    for row, exemplar in found:
        assert (row["name"], row["labels"]["pay"]) == ("till_orders_total", "card")
        assert (exemplar["value"], exemplar["labels"]) == (19.5, {"trace_id": TRACE_ID})


def test_metadata_has_the_type_and_help_of_each_metric(written):
    types = {
        "till_orders_total": "counter", "till_odd": "gauge", "till_stock": "gauge", "till_queue": "gauge",
        "till_wait_seconds": "histogram", "till_kg": "histogram",
    }
    found = {name: (row["type"], row["help"]) for name, row in written.metadata.items() if name.startswith("till_")}
    assert found == {name: (kind, f"Help of {name}.") for name, kind in types.items()}
