"""The OpenTelemetry Collector, as Jaeger distributes it, forwards a shop's checkout in every way that it can."""

import pytest
from node import Node, free_port
from shop_rows import ITEMS, check_checkout, logs_of, run_shop, samples_of, spans_of
from sql_clients import connect
from telemetry_peers import start_jaeger
from waiting import eventually

pytestmark = pytest.mark.full

WAYS = {
    **{f"grpc-{codec}": ("otlp", {"compression": codec}) for codec in ("none", "gzip", "zstd", "snappy")},
    **{f"http-{codec}": ("otlphttp", {"compression": codec}) for codec in ("none", "gzip", "zstd", "snappy")},
    "json-gzip": ("otlphttp", {"compression": "gzip", "encoding": "json"}),
}


@pytest.fixture(scope="module")
def behind(tmp_path_factory):
    """The node behind the Collector."""
    addresses = {name: f"127.0.0.1:{free_port()}" for name in ("otlp-grpc", "otlp-http")}
    with Node(tmp_path_factory.mktemp("node"), addresses) as node:
        yield node


@pytest.fixture(scope="module")
def collector(behind, tmp_path_factory):
    """Each way has a receiver, an exporter and three pipelines. Yields the Collector and the receivers' addresses."""
    targets = {
        "otlp": {"endpoint": behind.settings["otlp-grpc"], "tls": {"insecure": True}},
        "otlphttp": {"endpoint": f"http://{behind.settings['otlp-http']}"},
    }
    addresses = {way: f"127.0.0.1:{free_port()}" for way in WAYS}
    receivers, exporters, pipelines = {}, {}, {}
    for way, (exporter, settings) in WAYS.items():
        receivers[f"otlp/{way}"] = {"protocols": {"http": {"endpoint": addresses[way]}}}
        exporters[f"{exporter}/{way}"] = targets[exporter] | settings | {"retry_on_failure": {"initial_interval": "1s"}}
        pipeline = {"receivers": [f"otlp/{way}"], "processors": ["batch"], "exporters": [f"{exporter}/{way}"]}
        pipelines |= {f"{signal}/{way}": pipeline for signal in ("traces", "metrics", "logs")}
    configuration = {
        "receivers": receivers, "processors": {"batch": {}}, "exporters": exporters,
        "service": {"pipelines": pipelines},
    }
    with start_jaeger(tmp_path_factory.mktemp("collector"), configuration) as peer:
        yield peer, addresses


def check_forwarded(node: Node, collector, sent) -> None:
    with connect(node) as sql:

        def has_arrived() -> bool:
            assert "Dropping data" not in collector.log, collector.log[-3000:]
            return len(spans_of(sql, sent)) >= ITEMS + 2 and samples_of(sql, sent) and len(logs_of(sql, sent)) >= 2

        eventually(has_arrived, "the checkout is forwarded")
        check_checkout(sql, sent)


@pytest.mark.parametrize("way", WAYS)
def test_the_collector_forwards_a_checkout(behind, collector, way):
    peer, addresses = collector
    logged = len(peer.log)
    check_forwarded(behind, peer, run_shop("python", f"http://{addresses[way]}", "http/protobuf"))
    assert "Exporting failed" not in peer.log[logged:] and "Partial success" not in peer.log[logged:]


def test_the_collector_delivers_what_it_got_while_the_node_was_stopped(behind, collector):
    peer, addresses = collector
    assert behind.stop() == 0
    sent = [run_shop("python", f"http://{addresses[way]}", "http/protobuf") for way in ("grpc-zstd", "http-zstd")]
    eventually(lambda: "Will retry" in peer.log, "the Collector misses the node")
    behind.start()
    for checkout in sent:
        check_forwarded(behind, peer, checkout)
