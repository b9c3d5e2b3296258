"""The CPU time of a dashboard over six hours of samples, beside Prometheus 2.42. Both have their default settings."""

import contextlib
import json
import math
import pathlib
import statistics
import sys
import tempfile
import time
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

import samples  # noqa: E402
from node import Node, free_port  # noqa: E402
from stores import DLog, Store, bytes_in  # noqa: E402
from telemetry import values_of  # noqa: E402
from telemetry_peers import debian, start_prometheus  # noqa: E402

HOUR = 3600
# The samples begin earlier than any range, because Prometheus 2 and 3 extrapolate the start of a counter differently.
SCRAPES = (6 * HOUR + 600) * 1000 // samples.INTERVAL_MS
ROUNDS = 7
# After the first screen of "Node Exporter Full".
PANELS = [
    '100 * (1 - avg(rate(node_cpu_seconds_total{mode="idle",HOST}[5m])))',
    *(f'sum(irate(node_cpu_seconds_total{{mode="{mode}",HOST}}[5m])) '
      "/ scalar(count(count(node_cpu_seconds_total{HOST}) by (cpu)))" for mode in samples.MODES),
    "node_load1{HOST}", "node_memory_MemTotal_bytes{HOST}", "node_filesystem_size_bytes{HOST}", "up{HOST}",
    "100 * (1 - node_memory_MemAvailable_bytes{HOST} / node_memory_MemTotal_bytes{HOST})",
    "sum by (code) (rate(http_requests_total{HOST}[5m]))",
    "histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{HOST}[5m])))",
]


class DefaultDLog(DLog):
    def __init__(self, folder: pathlib.Path):
        self.topic, self.server = "dlog_metrics", Node(folder)
        self.http_port = self.server.http_port


class Prometheus2(Store):
    name = "Prometheus"

    def __init__(self, folder: pathlib.Path):
        self.http_port = free_port()
        command = [*debian("prometheus"), "--web.enable-remote-write-receiver"]
        self.server = start_prometheus(folder, command, self.http_port, {})


def dashboard(host: int, end_s: float, hours: int) -> list[str]:
    times = {"start": end_s - hours * HOUR, "end": end_s, "step": 60 if hours > 1 else 15}
    queries = [panel.replace("HOST", f'instance="host-{host}:9100"') for panel in PANELS]
    return [f"/api/v1/query_range?{urllib.parse.urlencode({'query': query} | times)}" for query in queries]


def run(store: Store, paths: list[str]) -> tuple[float, list]:
    """Returns the CPU time in milliseconds, and the responses."""
    with contextlib.closing(store.connect()) as connection:
        before = sum(store.cpu_s().values())
        responses = [store.ask(connection, path) for path in paths]
        return (sum(store.cpu_s().values()) - before) * 1000, [json.loads(response) for response in responses]


def compare(title: str, stores: list[Store], rounds: list[list[str]]) -> None:
    costs = []
    for paths in rounds:
        (our_ms, ours), (their_ms, theirs) = (run(store, paths) for store in stores)
        costs.append((our_ms, their_ms))
        for path, one, other in zip(paths, ours, theirs, strict=True):
            if "query_range" in path:
                one, other = values_of(one), values_of(other)
                assert one.keys() == other.keys() and all(math.isclose(one[at], other[at]) for at in one), path
            assert one and ("query_range" in path or one == other), path
    our_ms, their_ms = map(statistics.median, zip(*costs))
    print(f"{title:42}{our_ms:10.1f}{their_ms:12.1f}{our_ms / their_ms:8.2f}", flush=True)


def measure(stores: list[Store], end_s: float) -> None:
    print(f"{'CPU-ms':42}{'DLog':>10}{'Prometheus':>12}{'ratio':>8}")
    compare("6 hours, first time", stores, [dashboard(0, end_s, 6)])
    compare("6 hours", stores, [dashboard(host, end_s, 6) for host in range(ROUNDS)])
    compare("the last hour", stores, [dashboard(host, end_s, 1) for host in range(ROUNDS)])
    compare("one hour, 4 hours ago", stores, [dashboard(host, end_s - 4 * HOUR, 1) for host in range(ROUNDS)])
    for title, path in ("label names", "labels"), ("metric names", "label/__name__/values"):
        paths = [f"/api/v1/{path}?start={end_s - 6 * HOUR}&end={end_s}"] * 10
        compare(f"{title}, 6 hours, 10 times", stores, [paths] * ROUNDS)
    stores[0].server.stop()
    stores[0].server.start()
    run(stores[0], ["/api/v1/query?query=1"])  # This starts the engine.
    compare("6 hours, after a restart of DLog", stores, [dashboard(0, end_s, 6)])
    size = bytes_in(stores[0].server.data / "sql-columns", "*.segment")
    print(f"The cache's files have {size / SCRAPES / samples.SERIES:.2f} bytes per sample.")


def load(stores: list[Store]) -> float:
    """Returns the end of the queries. No sample is at the start of a range, where Prometheus 2 and 3 differ."""
    fleet = samples.Fleet(time.time() - SCRAPES * samples.INTERVAL_MS / 1000 - 1)
    requests = list(fleet.requests(SCRAPES * samples.SERIES // samples.SAMPLES_A_REQUEST))
    for store in stores:
        store.send_samples(requests)
    stores[0].await_files(SCRAPES * samples.SERIES)
    for store in stores:
        store.settle()
    return fleet.now_ms // 1000 + 0.125


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="dlog-bench-") as folder, contextlib.ExitStack() as servers:
        stores = []
        for kind in DefaultDLog, Prometheus2:
            stores.append(kind(pathlib.Path(folder) / kind.name))
            servers.enter_context(stores[-1].server)
        measure(stores, load(stores))


if __name__ == "__main__":
    main()
