"""The spans of a made-up shop of six services, as the OTLP requests that a Collector would forward."""

import collections
import functools
import random
import struct
from collections.abc import Iterator

from protobuf_fields import sized, unsigned

SPANS_A_REQUEST = 512
SERVER, CLIENT = 2, 3
TRACES_A_SECOND = 100
# Each service's route, its table, and the services that it may call.
SERVICES = {
    "frontend": ("/shop/{page}", "sessions", ["catalog", "cart", "checkout"]),
    "catalog": ("/products/{id}", "products", []),
    "cart": ("/carts/{id}", "carts", ["catalog"]),
    "checkout": ("/orders/{id}", "orders", ["payment", "shipping"]),
    "payment": ("/charges/{id}", "charges", []),
    "shipping": ("/quotes/{id}", "tariffs", []),
}
AGENTS = [
    f"Mozilla/5.0 ({system}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{version}.0.0.0 Safari/537.36"
    for system in ("Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "Linux; Android 14")
    for version in range(126, 132)
]


@functools.cache
def attribute(field: int, key: str, value: str | int) -> bytes:
    return sized(field, sized(1, key), sized(2, sized(1, value) if isinstance(value, str) else unsigned(3, value)))


def attributes(field: int, pairs: dict[str, str | int]) -> bytes:
    return b"".join(attribute(field, key, value) for key, value in pairs.items())


def resource(service: str, replica: int) -> bytes:
    pairs = {
        "service.name": service, "service.version": "2.14.1", "deployment.environment.name": "production",
        "k8s.namespace.name": "shop", "k8s.pod.name": f"{service}-7d9f8c6b5-x{replica}k2p",
        "host.name": f"node-{replica}", "telemetry.sdk.name": "opentelemetry", "telemetry.sdk.language": "go",
        "telemetry.sdk.version": "1.38.0",
    }
    return sized(1, attributes(1, pairs))


class Shop:
    """Makes traces of 10 spans on average, with 8 to 15 attributes each. One request in fifty fails."""

    def __init__(self, start_s: float):
        self.random = random.Random(1)
        self.now_ns = int(start_s * 1e9)
        self.span_ids: dict[str, list[str]] = {}  # of the spans in the requests made so far, by the trace's id
        self.waiting: collections.deque = collections.deque()

    def span(self, place: tuple, ids: tuple[bytes, bytes, bytes], name: str, kind: int, times: tuple, rest: bytes):
        trace, own, parent = ids
        head = b"\x0a\x10" + trace + b"\x12\x08" + own + (b"\x22\x08" + parent if parent else b"")
        middle = sized(5, name) + struct.pack("<BBBQBQ", 6 << 3, kind, 7 << 3 | 1, times[0], 8 << 3 | 1, times[1])
        self.waiting.append((place, trace.hex(), own.hex(), sized(2, head + middle + rest)))

    def query(self, place: tuple, trace: bytes, parent: bytes, start_ns: int) -> int:
        """Like the next two, it adds the spans of one step, and returns when the step ends."""
        table = SERVICES[place[0]][1]
        end_ns = start_ns + int(self.random.lognormvariate(14, 0.8))
        pairs = {
            "db.system.name": "postgresql", "db.namespace": place[0], "db.collection.name": table,
            "db.operation.name": "SELECT", "db.query.text": f"SELECT * FROM {table} WHERE id = $1 AND tenant = $2",
            "db.response.returned_rows": self.random.randrange(20), "server.address": f"{place[0]}-db.shop.svc",
            "server.port": 5432,
        }
        ids = (trace, self.random.randbytes(8), parent)
        self.span(place, ids, f"SELECT {table}", CLIENT, (start_ns, end_ns), attributes(9, pairs))
        return end_ns

    def call(self, place: tuple, trace: bytes, parent: bytes, start_ns: int, service: str) -> int:
        own, route = self.random.randbytes(8), SERVICES[service][0]
        path = route.partition("{")[0] + str(self.random.randrange(50_000))
        end_ns = self.serve(service, trace, own, start_ns + self.random.randrange(300_000), path) + 150_000
        pairs = {
            "http.request.method": "GET", "url.full": f"http://{service}.shop.svc:8080{path}", "url.template": route,
            "http.response.status_code": 200, "server.address": f"{service}.shop.svc", "server.port": 8080,
            "network.protocol.version": "1.1", "peer.service": service,
        }
        self.span(place, (trace, own, parent), f"GET {route}", CLIENT, (start_ns, end_ns), attributes(9, pairs))
        return end_ns

    def serve(self, service: str, trace: bytes, parent: bytes, start_ns: int, path: str) -> int:
        below = self.random.randrange
        route, _, callees = SERVICES[service]
        place, own, has_failed = (service, below(3)), self.random.randbytes(8), below(50) == 0
        end_ns = self.query(place, trace, own, start_ns + below(200_000))
        for callee in callees:
            if below(100) < 58:
                end_ns = self.call(place, trace, own, end_ns + below(200_000), callee)
        end_ns += int(self.random.lognormvariate(13, 1))
        pairs = {
            "http.request.method": "GET", "http.route": route, "url.path": path, "url.scheme": "http",
            "http.response.status_code": 500 if has_failed else 200, "http.response.body.size": below(200, 20_000),
            "server.address": f"{service}.shop.svc", "server.port": 8080, "network.protocol.version": "1.1",
            "network.peer.address": f"10.0.{below(3)}.{below(20)}", "network.peer.port": below(32_768, 61_000),
            "user_agent.original": "Go-http-client/1.1" if parent else self.random.choice(AGENTS),
        }
        if not parent:
            user = below(20_000)
            address = f"84.{user % 251}.{user % 241}.{user % 239}"
            pairs |= {"user.id": f"u{user}", "client.address": address, "session.id": f"{user * 0x9E3779B97F4A7C15:x}"}
        rest = attributes(9, pairs)
        if has_failed:
            cause = attributes(3, {"exception.type": "TimeoutError", "exception.message": "the pool has no connection"})
            rest += sized(11, struct.pack("<BQ", 1 << 3 | 1, end_ns), sized(2, "exception"), cause)
            rest += sized(15, sized(2, "internal error"), unsigned(3, 2))
        self.span(place, (trace, own, parent), f"GET {route}", SERVER, (start_ns, end_ns), rest)
        return end_ns

    def requests(self, count: int) -> Iterator[bytes]:
        """ExportTraceServiceRequests. A trace may go on in the next one."""
        scope = sized(1, sized(1, "go.opentelemetry.io/contrib/instrumentation"), sized(2, "0.63.0"))
        for _ in range(count):
            while len(self.waiting) < SPANS_A_REQUEST:
                self.now_ns += int(self.random.expovariate(TRACES_A_SECOND) * 1e9)
                page = f"/shop/{self.random.randrange(500)}"
                self.serve("frontend", self.random.randbytes(16), b"", self.now_ns, page)
            by_place = collections.defaultdict(list)
            for _ in range(SPANS_A_REQUEST):
                place, trace_id, span_id, span = self.waiting.popleft()
                by_place[place].append(span)
                self.span_ids.setdefault(trace_id, []).append(span_id)
            yield b"".join(sized(1, resource(*place), sized(2, scope, *spans)) for place, spans in by_place.items())
