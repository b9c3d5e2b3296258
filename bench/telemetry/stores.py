"""The stores that are compared. Each has its own defaults, but for what a comment here explains."""

import http.client
import json
import pathlib
import re
import time
import urllib.parse

import grpc
from node import Node, children_of, free_port, process_cpu_s
from resource_usage import bytes_in
from waiting import eventually
from sql_clients import connect
from telemetry_peers import Peer, debian, prometheus_3, start_jaeger_store, start_prometheus

REMOTE_WRITE = {
    "Content-Type": "application/x-protobuf", "Content-Encoding": "snappy",
    "X-Prometheus-Remote-Write-Version": "0.1.0",
}


class Store:
    """One server. `cpu_s` and `disk` have their parts by name."""

    name: str
    server: Node | Peer
    http_port: int
    grpc_address: str

    def send_spans(self, requests: list[bytes]) -> None:
        with grpc.insecure_channel(self.grpc_address) as channel:
            export = channel.unary_unary("/opentelemetry.proto.collector.trace.v1.TraceService/Export")
            for request in requests:
                answer = export(request, timeout=120)
                assert answer in (b"", b"\x0a\x00"), f"{self.name} has rejected spans: {answer}"

    def send_samples(self, requests: list[bytes]) -> None:
        connection = self.connect()
        for request in requests:
            self.ask(connection, "/api/v1/write", request, REMOTE_WRITE)

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=120)

    def ask(self, connection: http.client.HTTPConnection, path: str, body: bytes | None = None, headers=None) -> bytes:
        connection.request("GET" if body is None else "POST", path, body, headers or {})
        answer = connection.getresponse()
        content = answer.read()
        assert answer.status in (200, 204), f"{self.name}, {path}: {answer.status} {content[:500]}"
        return content

    def count_samples(self, names: list[str], time_s: float) -> int:
        queries = [{"query": f"sum(count_over_time({name}[1d]))", "time": time_s} for name in names]
        answers = [self.ask(self.connect(), f"/api/v1/query?{urllib.parse.urlencode(query)}") for query in queries]
        return sum(int(json.loads(answer)["data"]["result"][0]["value"][1]) for answer in answers)

    def cpu_s(self) -> dict[str, float]:
        return {"": process_cpu_s(self.server.pid)}

    def settle(self) -> None:
        """Waits until it does no more work in the background."""

        def is_quiet() -> bool:
            before = sum(self.cpu_s().values())
            time.sleep(0.5)
            return sum(self.cpu_s().values()) - before < 0.01

        eventually(is_quiet, f"{self.name} is quiet", wait_s=300)

    def disk(self) -> dict[str, int]:
        """The last thing to ask for: it may stop the server."""
        self.server.stop()
        return {"": bytes_in(self.server.folder / "data")}


class DLog(Store):
    name = "DLog"

    def __init__(self, folder: pathlib.Path, topic: str):
        self.topic, self.grpc_address = topic, f"127.0.0.1:{free_port()}"
        # By default, column files get 5 % of a core. They would take the same CPU time, but for much longer.
        settings = {"otlp-grpc": self.grpc_address, "otlp-http": "127.0.0.1:0", "sql-columns-cpu-percent": "100"}
        self.server = Node(folder, settings)
        self.http_port = self.server.http_port

    def cpu_s(self) -> dict[str, float]:
        return {"node": process_cpu_s(self.server.pid), "engine": sum(map(process_cpu_s, children_of(self.server.pid)))}

    def rows_in(self, ending: str) -> int:
        """The names of column files have their offsets (docs/formats/column-files.md)."""
        names = [file.name for file in (self.server.data / "sql-columns").rglob(f"*.{ending}") if "~" not in file.name]
        offsets = [re.search(r"\.(\d+)-(\d+)\.", name) for name in names]
        return sum(int(found[2]) - int(found[1]) for found in offsets)

    def await_files(self, rows: int) -> None:
        endings = ("parquet", "sorted") if self.topic == "dlog_traces" else ("parquet",)
        eventually(
            lambda: all(self.rows_in(ending) >= rows for ending in endings), "all rows are in column files", wait_s=300
        )

    def count_rows(self) -> int:
        with connect(self.server) as sql:
            return sql.execute(f"SELECT count(*) FROM {self.topic}").fetchone()[0]

    def disk(self) -> dict[str, int]:
        self.server.stop()
        columns = self.server.data / "sql-columns"
        parts = {"column files": bytes_in(columns, "*.parquet"), "index": bytes_in(columns, "*.sorted")}
        return {"log and the rest": bytes_in(self.server.data) - sum(parts.values())} | parts


class Jaeger(Store):
    """With Badger. It has no batch processor: the requests are batches already, and so it answers after storing."""

    name = "Jaeger"

    def __init__(self, folder: pathlib.Path):
        self.grpc_address, self.http_port = f"127.0.0.1:{free_port()}", free_port()
        badger = {"directories": {"keys": "data", "values": "data"}, "ephemeral": False}
        self.server = start_jaeger_store(folder, {"badger": badger}, "grpc", self.grpc_address, self.http_port)


class Prometheus(Store):
    name = "Prometheus"

    def __init__(self, folder: pathlib.Path, program: list[str] | None = None):
        self.http_port = free_port()
        command = [*(program or prometheus_3()), "--web.enable-remote-write-receiver", "--web.enable-admin-api"]
        self.server = start_prometheus(folder, command, self.http_port, {})

    def disk(self) -> dict[str, int]:
        """Of a snapshot, which has the samples in a block, as Prometheus keeps all but those of the last hours."""
        self.ask(self.connect(), "/api/v1/admin/tsdb/snapshot", b"")
        return {"": bytes_in(self.server.folder / "data" / "snapshots")}


class VictoriaMetrics(Store):
    name = "VictoriaMetrics"

    def __init__(self, folder: pathlib.Path):
        self.http_port = free_port()
        # The queries are repeated, so its cache would answer them. And it hides the last 30 s by default.
        flags = ["-search.disableCache", "-search.latencyOffset=1ms", "-storageDataPath=data"]
        command = [*debian("victoria-metrics"), f"-httpListenAddr=127.0.0.1:{self.http_port}", *flags]
        self.server = Peer(folder, command, f"http://127.0.0.1:{self.http_port}/health")

    def settle(self) -> None:
        self.ask(self.connect(), "/internal/force_flush")
        super().settle()

    def disk(self) -> dict[str, int]:
        """Without the caches that it saves when it stops."""
        self.ask(self.connect(), "/internal/force_merge")
        self.settle()
        return {"": super().disk()[""] - bytes_in(self.server.folder / "data" / "cache")}
