"""`dlog demo` beside other people's data."""

import json
import signal
import subprocess

import pytest
from dlog_command import dlog
from node import BINARY, Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually


@pytest.fixture
def node():
    with Node() as running:
        yield running


def value(node, query: str) -> str:
    return dlog(node, "sql", "--format", "csv", "-c", query).split("\n")[1]


@pytest.mark.full
def test_the_shop_moves_and_is_removed_without_a_trace(node):
    dlog(node, "demo", "--seconds", 0)
    stock = value(node, "SELECT sum(stock) FROM demo_products")
    with subprocess.Popen([BINARY, "demo", "-b", node.bootstrap], stdout=subprocess.DEVNULL) as demo:
        try:
            eventually(lambda: value(node, "SELECT sum(stock) FROM demo_products") != stock, "the stock changes")
            assert json.loads(dlog(node, "group", "describe", "demo-billing", "--json"))[0]["members"]
        finally:
            demo.send_signal(signal.SIGINT)
        assert demo.wait(PATIENCE_S) == 0
    assert value(node, "SELECT count(*) = count(DISTINCT id) AND count(*) > 3600 FROM demo_orders") == "t"
    for topic in ("demo_orders", "demo_payments", "dlog_traces", "dlog_logs", "dlog_metrics"):
        assert value(node, f"SELECT count(*) > 0 AND count(_error) = 0 FROM {topic}") == "t"
    dlog(node, "sql", "-c", "REFRESH MATERIALIZED VIEW demo_revenue")
    assert value(node, "SELECT sum(revenue) FROM demo_revenue") == value(node, "SELECT sum(total) FROM demo_orders")
    dlog(node, "demo", "--remove")
    left = dlog(node, "topic", "list") + dlog(node, "topic", "list", "--dropped") + dlog(node, "group", "list")
    assert "demo" not in left and "dlog_" not in left


@pytest.mark.full
def test_topics_and_telemetry_of_others_are_left_alone(node):
    dlog(node, "produce", "demo_payments", text="mine\n")
    assert "demo_payments, which it did not create" in dlog(node, "demo", code=1)
    assert "no demo shop" in dlog(node, "demo", "--remove")
    assert "demo_orders" not in dlog(node, "topic", "list")
    assert dlog(node, "consume", "demo_payments") == "mine\n"
    dlog(node, "topic", "delete", "demo_payments")

    dlog(node, "topic", "create", "dlog_traces")
    dlog(node, "demo", "--seconds", 0)
    assert dlog(node, "consume", "dlog_traces") == ""
    dlog(node, "produce", "dlog_logs", text='{"service":"demo-app"}\n')
    dlog(node, "sql", "-c", "CREATE VIEW mine AS SELECT id FROM demo_orders")
    assert "mine" in dlog(node, "demo", "--remove", code=1)
    dlog(node, "sql", "-c", "DROP VIEW mine")
    dlog(node, "demo", "--remove")
    topics = dlog(node, "topic", "list")
    assert "dlog_logs" in topics and "dlog_traces" in topics and "dlog_metrics" not in topics


@pytest.mark.full
def test_telemetry_that_arrives_during_the_removal_is_kept(node):
    dlog(node, "demo", "--seconds", 0)
    with connect(node) as holder:
        holder.execute("BEGIN; LOCK TABLE demo_suppliers")
        with subprocess.Popen([BINARY, "demo", "--remove", "-b", node.bootstrap]) as removal:
            waits = "SELECT count(*) FROM pg_stat_activity WHERE len(pg_blocking_pids(pid)) > 0"
            try:
                eventually(lambda: value(node, waits) == "1", "the DROP waits")
                dlog(node, "produce", "dlog_logs", text='{"service":"real"}\n')
            finally:
                holder.execute("ROLLBACK")
            assert removal.wait(PATIENCE_S) == 1
    dlog(node, "demo", "--remove")
    assert value(node, "SELECT count(*) FROM dlog_logs WHERE service = 'real'") == "1"
