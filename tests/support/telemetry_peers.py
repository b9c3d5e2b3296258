"""Jaeger, Prometheus, Alertmanager and VictoriaMetrics: where their programs are, and how one is run.

Debian's come with `./dev setup full`. The others are built at their first use, which takes some minutes each.
"""

import fcntl
import hashlib
import json
import os
import pathlib
import subprocess
import urllib.request

from node import ROOT, free_port
from selection import require_installed
from waiting import PATIENCE_S, eventually

CACHE = ROOT / ".cache"
UNPACKED = CACHE / "unpacked"
MODULES = ROOT / "tests/features/telemetry"


def debian(name: str) -> list[str]:
    """The command of prometheus (2.42), promtool, prometheus-alertmanager, amtool or victoria-metrics."""
    program = UNPACKED / "usr" / "bin" / name
    require_installed(program)
    if name != "prometheus-alertmanager":
        return [str(program)]
    # It reads its templates from /usr/share, and no flag names another place.
    script = 'mount --bind "$0" /usr/share && exec "$@"'
    return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, str(UNPACKED / "usr" / "share"), str(program)]


def built(name: str, module: str, package: str, *flags: str) -> list[str]:
    """The command of a Go package in a module of tests/features/telemetry. It is rebuilt when its sources change."""
    folder = MODULES / module
    sources = [folder / "go.mod", *sorted((folder / package).glob("*.go"))]
    # By content, because a checkout gives every file a new time.
    digest = hashlib.sha256(b"".join(source.read_bytes() for source in sources)).hexdigest()
    program, stamp = CACHE / name, CACHE / f"{name}.built"
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (program.exists() and stamp.exists() and stamp.read_text() == digest):
            without_symbols = ["-gcflags=all=-dwarf=false", "-ldflags=-s -w"]
            command = ["go", "build", "-buildvcs=false", *without_symbols, *flags, "-o", program, package]
            subprocess.run(command, cwd=folder, env=os.environ | {"CGO_ENABLED": "0"}, check=True, timeout=2400)
            stamp.write_text(digest)
    return [str(program)]


def jaeger() -> list[str]:
    """Jaeger 2, which is a distribution of the OpenTelemetry Collector. Its Go module still has the version 1.75."""
    # The clients of Elasticsearch and Kafka are a third of its code, and never run here. So they are not optimised.
    unused = ("github.com/elastic", "github.com/olivere", "github.com/twmb", "github.com/IBM")
    flags = [f"-gcflags={owner}/...=-N -l -dwarf=false" for owner in unused]
    return built("jaeger", "jaeger", "github.com/jaegertracing/jaeger/cmd/jaeger", *flags)


def prometheus_3() -> list[str]:
    """Prometheus 3.16, without the service discovery of clouds. A Go before 1.26.7 fetches a newer Go for it."""
    return built("prometheus-3", "prometheus", "github.com/prometheus/prometheus/cmd/prometheus", "-tags=remove_all_sd")


class Peer:
    """A server as a child process in `folder`. The constructor returns when `ready_url` answers."""

    def __init__(self, folder: pathlib.Path, command: list[str], ready_url: str):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.command, self.ready_url = folder, command, ready_url
        self.start()

    def start(self) -> None:
        """Also restarts the server after `stop`."""
        with (self.folder / "peer.log").open("ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.process = subprocess.Popen(self.command, cwd=self.folder, **streams)
        try:
            eventually(self.is_ready, f"{self.command[0]} answers {self.ready_url}")
        except BaseException:
            self.close()
            raise

    def is_ready(self) -> bool:
        assert self.process.poll() is None, f"it ended with {self.process.returncode}:\n{self.log[-3000:]}"
        try:
            with urllib.request.urlopen(self.ready_url, timeout=5):
                return True
        except OSError:
            return False

    @property
    def pid(self) -> int:
        return self.process.pid

    @property
    def log(self) -> str:
        return (self.folder / "peer.log").read_text(errors="replace")

    def stop(self) -> int:
        """A clean stop; the exit code."""
        self.process.terminate()
        return self.process.wait(PATIENCE_S)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def __enter__(self) -> "Peer":
        return self

    def __exit__(self, *_) -> None:
        self.close()


def start_jaeger(folder: pathlib.Path, configuration: dict) -> Peer:
    """With this configuration of the Collector, and a health check beside it."""
    health = f"127.0.0.1:{free_port()}"
    check = {"healthcheckv2": {"use_v2": True, "http": {"endpoint": health}}}
    extensions = configuration.get("extensions", {}) | check
    service = configuration["service"] | {"extensions": list(extensions), "telemetry": {"metrics": {"level": "none"}}}
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "jaeger.yml").write_text(json.dumps(configuration | {"extensions": extensions, "service": service}))
    # Or else it traces its own queries, and sends the spans to the port 4317.
    command = ["env", "OTEL_TRACES_SAMPLER=always_off", *jaeger(), "--config=jaeger.yml"]
    return Peer(folder, command, f"http://{health}/status")


def start_jaeger_store(folder: pathlib.Path, backend: dict, protocol: str, address: str, query_port: int) -> Peer:
    """It takes spans by OTLP's `protocol` at `address`, keeps them in `backend`, and answers queries by HTTP."""
    query = {"http": {"endpoint": f"127.0.0.1:{query_port}"}, "grpc": {"endpoint": f"127.0.0.1:{free_port()}"}}
    return start_jaeger(folder, {
        "extensions": {
            "jaeger_storage": {"backends": {"spans": backend}},
            "jaeger_query": query | {"storage": {"traces": "spans"}},
        },
        "receivers": {"otlp": {"protocols": {protocol: {"endpoint": address}}}},
        "exporters": {"jaeger_storage_exporter": {"trace_storage": "spans"}},
        "service": {"pipelines": {"traces": {"receivers": ["otlp"], "exporters": ["jaeger_storage_exporter"]}}},
    })


def start_prometheus(folder: pathlib.Path, command: list[str], port: int, configuration: dict) -> Peer:
    """Its data is in folder/data."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "prometheus.yml").write_text(json.dumps(configuration))
    flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address=127.0.0.1:{port}"]
    return Peer(folder, [*command, *flags], f"http://127.0.0.1:{port}/-/ready")
