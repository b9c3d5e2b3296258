"""Metrics beside Prometheus, with the samples of bench/telemetry."""

import contextlib
import json
import time
import urllib.parse

import samples
from dlog_command import dlog
from measuring import Comparison, Side
from node import Node
from resource_usage import bytes_in
from stores import Prometheus, Store
from telemetry import values_of
from telemetry_peers import debian
from waiting import eventually
from workloads import DISK, SAMPLE_DISK

# The panels follow the first screen of the dashboard "Node Exporter Full". HOST stands for the host's label matcher.
HOST_PANELS = [
    '100 * (1 - avg(rate(node_cpu_seconds_total{mode="idle",HOST}[5m])))',
    *(f'sum(irate(node_cpu_seconds_total{{mode="{mode}",HOST}}[5m])) '
      "/ scalar(count(count(node_cpu_seconds_total{HOST}) by (cpu)))" for mode in samples.MODES),
    "node_load1{HOST}",
    "node_memory_MemTotal_bytes{HOST}",
    "100 * (1 - node_memory_MemAvailable_bytes{HOST} / node_memory_MemTotal_bytes{HOST})",
    "node_filesystem_size_bytes{HOST}",
    "sum by (code) (rate(http_requests_total{HOST}[5m]))",
    "histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{HOST}[5m])))",
    "up{HOST}",
]
FLEET_PANELS = [query for query, is_range in samples.QUERIES.values() if is_range]
STEPS = 360
# Prometheus 2 and 3 differ in how they extrapolate the start of a counter, so no range includes it.
LEAD_S = 600
# They also differ for a sample at the exact start of a range, and no sample has this fraction of a second.
OFFSET_S = 0.125
RETENTION_H = 15 * 24
# The longest that a record stays on disk: it is packed after 6 to 8 hours, and its segment spans 6 more.
UNPACKED_H = 14


class DefaultNode(Store):
    name = "DLog"

    def __init__(self, node: Node):
        self.server, self.http_port = node, node.http_port


def metrics(run: Comparison, hours: float) -> None:
    period_s = int(hours * 3600)
    count = (period_s + LEAD_S) * 1000 // samples.INTERVAL_MS * samples.SERIES
    fleet = samples.Fleet(time.time() - period_s - LEAD_S - 1)
    requests = list(fleet.requests(count // samples.SAMPLES_A_REQUEST))
    store = DefaultNode(Node(run.directory / "dlog"))
    ours = run.add(Side(store.server, store.server.data))
    peer = Prometheus(run.directory / "prometheus", debian("prometheus"))
    theirs = run.add(Side(peer.server, peer.server.folder / "data", disk_bytes=lambda: sum(peer.disk().values())))
    run.peer_version = json.loads(peer.ask(peer.connect(), "/api/v1/status/buildinfo"))["data"]["version"]

    def load_ours() -> None:
        store.send_samples(requests[:1])  # The first request creates the topic.
        dlog(store.server, "topic", "alter", "dlog_metrics", "--config", "write.caching=true")
        store.send_samples(requests[1:])

    run.load(load_ours, lambda: peer.send_samples(requests))
    end_s = fleet.now_ms // 1000 + OFFSET_S
    times = {"start": end_s - period_s, "end": end_s, "step": period_s // STEPS}

    def dashboard(panels: list[str]):
        def show(side: Side, seed: int) -> list:
            source, host = {ours: store, theirs: peer}[side], f'instance="host-{seed * 7 % samples.HOSTS}:9100"'
            queries = [urllib.parse.urlencode({"query": panel.replace("HOST", host), **times}) for panel in panels]
            with contextlib.closing(source.connect()) as connection:
                responses = [source.ask(connection, f"/api/v1/query_range?{query}") for query in queries]
            values = [sorted(values_of(json.loads(response)).items()) for response in responses]
            assert all(values), "a panel is empty"
            return values

        return show

    run.measure("dashboard of one host", dashboard(HOST_PANELS))
    run.measure("dashboard of all hosts", dashboard(FLEET_PANELS))
    # Queries add files to DLog's directory, and none to Prometheus'.
    unpacked, in_blocks = bytes_in(ours.data) / count, run.totals[DISK][1] * 1e6 / count
    run.record(SAMPLE_DISK, unpacked, in_blocks)

    dlog(store.server, "topic", "alter", "dlog_metrics", "--config", "metrics.pack.after.ms=0")
    eventually(lambda: store.server.metric("dlog_packer_records_total"), "all samples are packed", equals=count,
               ignoring=TypeError, interval_s=1, wait_s=1800)
    packed = bytes_in(ours.data / "topics" / "dlog_metrics__packs") / count
    run.record("disk per packed sample, bytes", packed, in_blocks)
    mixed = packed + unpacked * UNPACKED_H / RETENTION_H
    run.record("disk per sample if packed after 6 hours, bytes", mixed, in_blocks)
    run.measure("dashboard of one host, packed", dashboard(HOST_PANELS))
