"""What users see of a tiered topic: `dlog tier status`, `dlog topic describe` and the console's routes."""

import json
import urllib.request

import pytest
from dlog_command import dlog, dlog_at
from node import Node
from tiering import create_tiered, remote_segments, tier_status, wait_until_remote_only
from waiting import PATIENCE_S, eventually

RECORDS = "".join(f"record {number}\n" for number in range(100))


def get_json(node: Node, path: str) -> dict:
    request = urllib.request.Request(f"http://{node.host}:{node.http_port}{path}")
    request.add_header("Accept", "application/json")
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
        return json.load(response)


def overview(node: Node) -> dict:
    return get_json(node, "/v1/cluster")


def test_sizes_and_record_counts_cover_the_object_store(node, store):
    assert dlog(node, "tier", "status", "--json") == "[]\n"
    dlog(node, "topic", "create", "plain")
    create_tiered(node, "events")
    dlog(node, "produce", "events", text=RECORDS)
    status = wait_until_remote_only(node, "events", 100)

    files = remote_segments(store)
    remote_bytes = sum(file.stat().st_size for file in files)
    assert (status["remote_bytes"], status["remote_segments"]) == (remote_bytes, len(files))
    (partition,) = status["partitions"]
    offsets = [partition[f"{name}_offset"] for name in ("log_start", "local_start", "uploaded_end", "last_stable")]
    assert (offsets, status["lag_bytes"], status["lag_ms"]) == ([0, 100, 100, 100], 0, 0)
    eventually(lambda: tier_status(node, "events")["local_bytes"], "the local files are deleted", equals=0)

    _, row = dlog(node, "tier", "status").splitlines()
    assert row.split()[:7] == ["events", "0", "0", "100", "100", "0", "B"]
    assert "remote.storage.enable=true" in dlog(node, "tier", "status", "plain", code=1)
    assert "tiered storage: 0 B local, " in dlog(node, "topic", "describe", "events")
    tiered, plain = json.loads(dlog(node, "topic", "describe", "events", "plain", "--json"))
    assert (tiered["tier"]["remote_bytes"], tiered["partitions"][0]["first_offset"]) == (remote_bytes, 0)
    assert plain["tier"] is None

    def listed() -> list[tuple]:
        return [(row["name"], row["records"], row.get("remote_bytes")) for row in overview(node)["topics"]]

    eventually(listed, "the console lists the topics", equals=[("events", 100, remote_bytes), ("plain", 0, None)])


def test_the_console_waits_for_records_that_are_being_downloaded(node):
    create_tiered(node, "events")
    dlog(node, "produce", "events", text=RECORDS)
    wait_until_remote_only(node, "events", 100)
    assert len(get_json(node, "/v1/topics/events/records?limit=300")["records"]) == 100


@pytest.mark.full
def test_an_outage_is_reported_until_it_ends(node, store):
    create_tiered(node, "events")
    dlog(node, "produce", "events", text=RECORDS)
    wait_until_remote_only(node, "events", 100)
    away = store.rename(store.with_name("away"))
    dlog(node, "produce", "events", text=RECORDS)

    status = eventually(
        lambda: tier_status(node, "events"), "the status has the error and the lag",
        until=lambda status: status["error"] and status["lag_ms"] and status["lag_bytes"],
    )
    assert status["partitions"][0]["uploaded_end_offset"] == 100
    assert "partition 0 of events: " in dlog(node, "tier", "status", code=1)
    assert "tiered storage error: " in dlog(node, "topic", "describe", "events")
    eventually(lambda: node.metric("dlog_tier_upload_lag_seconds") > 0, "the metric shows the lag")

    def warns() -> bool:
        return "dlog tier status events" in [problem["command"] for problem in overview(node)["problems"]]

    eventually(warns, "the console warns")
    away.rename(store)
    wait_until_remote_only(node, "events", 200)
    eventually(lambda: tier_status(node, "events")["error"], "the error is cleared", equals=None)
    eventually(warns, "the warning ends", equals=False)


@pytest.mark.full
def test_the_status_needs_read_and_its_errors_need_describe_on_the_cluster(node, store):
    owner = f"unix:{node.data}/dlog.sock"
    create_tiered(node, "events")
    dlog(node, "produce", "events", text=RECORDS)
    wait_until_remote_only(node, "events", 100)
    store.rename(store.with_name("away"))
    dlog(node, "produce", "events", text=RECORDS)
    eventually(lambda: str(store) in (tier_status(node, "events")["error"] or ""), "the error names the store")

    def allow(operation: str, *resource: str) -> None:
        dlog_at(owner, "acl", "add", "--allow", "*", "--operation", operation, *resource)

    allow("describe", "--topic", "events")
    assert "TOPIC_AUTHORIZATION_FAILED" in dlog(node, "tier", "status", "events", code=1)
    allow("read", "--topic", "events")
    for words, code in ((("tier", "status"), 1), (("topic", "describe", "events"), 0)):
        printed = dlog(node, *words, code=code)
        assert "requires Describe on the cluster" in printed and str(store) not in printed
    allow("describe", "--cluster")
    assert str(store) in dlog(node, "tier", "status", code=1)


@pytest.mark.full
def test_the_status_comes_from_the_leader_of_each_partition(cluster):
    node = cluster.nodes[1]
    create_tiered(node, "events", partitions=3)
    for partition in range(3):
        dlog(node, "produce", "events", "--partition", partition, text=RECORDS)
    status = wait_until_remote_only(node, "events", 100)
    assert [partition["uploaded_end_offset"] for partition in status["partitions"]] == [100] * 3

    def remote_bytes() -> list[int | None]:
        return [row.get("remote_bytes") for row in overview(cluster.nodes[2])["topics"]]

    eventually(remote_bytes, "the console counts each remote segment once", equals=[status["remote_bytes"]])
