"""The samples of 64 made-up hosts with 64 series each, as the requests of remote write 1 that Prometheus would send."""

import itertools
import random
import struct
from collections.abc import Iterator

import snappy
from messages import varint
from protobuf_fields import labels, unsigned

HOSTS = 64
SERIES = HOSTS * 64
INTERVAL_MS = 15_000
SAMPLES_A_REQUEST = 2048  # Prometheus' default is 2,000.
MODES = {"idle": 11, "user": 3, "system": 0.9, "iowait": 0.1}  # seconds of a CPU in each interval
ROUTES = ["/shop", "/products", "/carts", "/orders"]
CODES = ["200", "404", "500"]
BOUNDS = ["0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "+Inf"]
SHARES = [0.1, 0.2, 0.3, 0.2, 0.1, 0.06, 0.02, 0.01, 0.006, 0.004]  # of the requests, in each bucket
QUERIES = {
    "one series, an hour": ('node_memory_MemAvailable_bytes{instance="host-7:9100"}', True),
    "rate of 2,048 series, now": ("sum by (mode) (rate(node_cpu_seconds_total[5m]))", False),
    "rate of 2,048 series, an hour": ("sum by (instance) (rate(node_cpu_seconds_total[5m]))", True),
    "quantile of 640 series, an hour": (
        "histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[5m])))", True,
    ),
}


def series_of_a_host() -> list[tuple[str, dict[str, str]]]:
    """In the order of `values_of_a_host`."""
    return [
        *(("node_cpu_seconds_total", {"cpu": str(cpu), "mode": mode}) for cpu in range(8) for mode in MODES),
        *(("http_requests_total", {"route": route, "code": code}) for route in ROUTES for code in CODES),
        *(("http_request_duration_seconds_bucket", {"le": bound}) for bound in BOUNDS),
        ("http_request_duration_seconds_count", {}), ("http_request_duration_seconds_sum", {}),
        ("node_memory_MemAvailable_bytes", {}), ("node_load1", {}),
        *(("node_filesystem_size_bytes", {"mountpoint": place, "fstype": "ext4"}) for place in ("/", "/var", "/home")),
        ("node_memory_MemTotal_bytes", {}), ("process_max_fds", {}), ("up", {}),
    ]


def values_of_a_host(chance: random.Random) -> Iterator[list[float]]:
    """For each scrape: counters that grow unevenly, gauges that wander, and constants."""
    cpu = [(chance.uniform(1e4, 1e5) * mean, mean) for _ in range(8) for mean in MODES.values()]
    requests, buckets, seconds, pages = [0] * 12, [0] * len(BOUNDS), 0.0, 4_000_000
    while True:
        cpu = [(round(used + mean * (0.7 + 0.6 * chance.random()), 2), mean) for used, mean in cpu]
        requests = [count + int(most * chance.random()) for count, most in zip(requests, [300, 4, 1.1] * 4)]
        buckets = [count + int(1200 * share * chance.random()) for count, share in zip(buckets, SHARES)]
        seconds += chance.uniform(20, 50)
        pages += chance.randrange(-2000, 2001)
        gauges = [pages * 4096, round(chance.uniform(1, 3), 2)]
        constants = [52_576_092_160, 210_304_368_640, 105_152_184_320, 33_554_432_000, 1_048_576, 1]
        cumulative = list(itertools.accumulate(buckets))
        yield [*(used for used, _ in cpu), *requests, *cumulative, cumulative[-1], seconds, *gauges, *constants]


class Fleet:
    def __init__(self, start_s: float):
        self.now_ms = int(start_s) * 1000
        self.names = sorted({name for name, _ in series_of_a_host()})
        self.hosts = []
        for host in range(HOSTS):
            target = {"job": "node", "instance": f"host-{host}:9100", "cluster": "eu-west-1", "env": "production"}
            series = [labels({"__name__": name, **own, **target}) for name, own in series_of_a_host()]
            assert len(series) * HOSTS == SERIES
            # A sample takes 18 bytes while its time has 41 bits.
            heads = [b"\x0a" + varint(len(one) + 18) + one + b"\x12\x10\x09" for one in series]
            self.hosts.append((heads, values_of_a_host(random.Random(host))))

    def requests(self, count: int) -> Iterator[bytes]:
        """Compressed WriteRequests. The scrapes of the hosts are spread over the interval, as Prometheus does it."""
        hosts = itertools.cycle(self.hosts)
        pack = struct.Struct("<d").pack
        assert count * SAMPLES_A_REQUEST % SERIES == 0
        for _ in range(count):
            parts = []
            while len(parts) < SAMPLES_A_REQUEST:
                heads, values = host = next(hosts)
                self.now_ms += INTERVAL_MS // HOSTS + (INTERVAL_MS % HOSTS if host is self.hosts[0] else 0)
                time = unsigned(2, self.now_ms)
                assert len(time) == 7
                parts += [head + pack(value) + time for head, value in zip(heads, next(values), strict=True)]
            yield snappy.compress(b"".join(parts))
