"""The autopilot with real nodes and clients. `src/core/cluster/autopilot` has its simulator tests."""

import contextlib
import json
import re
import struct
import subprocess
import threading

import confluent_kafka.admin
import pytest
import wire
from dlog_command import dlog, dlog_at
from messages import Client
from node import BINARY, Node, NodeCluster
from waiting import PATIENCE_S, eventually

# All nodes share this machine's disk, which may be nearly full.
BRISK = {"autopilot-interval-ms": "50", "autopilot-node-lost-ms": "2000", "autopilot-disk-full-percent": "100"}


def status(node) -> dict:
    return json.loads(dlog(node, "autopilot", "--json", "-n", 500))


def decisions(node, action: str, state: str = "started") -> list[dict]:
    return [one for one in status(node)["decisions"] if (one["action"], one["state"]) == (action, state)]


def success_count(node, action: str) -> int:
    """An action that fails has two records: it is recorded before it starts."""
    states = [one["state"] for one in status(node)["decisions"] if one["action"] == action]
    return states.count("started") - states.count("failed")


def repairs_of_node_4(entries: list[dict]) -> set[str]:
    """Returns the partitions of `orders` for which a repair is proposed because node 4 is down."""
    return {
        one["subject"] for one in entries
        if (one["action"], one["state"]) == ("replace-replica", "proposed") and one["subject"].startswith("orders ")
        and re.fullmatch(r"node 4 has been down for \d+ s", one["reason"])
    }


def partitions(node, topic: str) -> list:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    return list(admin.list_topics(topic, timeout=PATIENCE_S).topics[topic].partitions.values())


def open_count(node, topic: str) -> int:
    (described,) = json.loads(dlog(node, "topic", "describe", topic, "--json"))
    return sum(one["state"] == "open" for one in described["ranges"])


@contextlib.contextmanager
def repeating(step):
    """Calls `step` until the block ends."""
    ended = threading.Event()

    def repeat():
        while not ended.is_set():
            step()

    worker = threading.Thread(target=repeat)
    worker.start()
    try:
        yield
    finally:
        ended.set()
        worker.join()


def test_a_lost_node_is_proposed_for_repair_and_then_repaired(tmp_path):
    with NodeCluster(tmp_path, 4, BRISK) as cluster:
        node = cluster.nodes[1]
        dlog(node, "topic", "create", "orders", "--partitions", 4)
        dlog(node, "produce", "orders", text="".join(f"{number}\n" for number in range(100)))
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
        single = confluent_kafka.admin.NewTopic("single", 2, replica_assignment=[[1], [4]])
        admin.create_topics([single])["single"].result(PATIENCE_S)
        affected = {f"orders partition {one.id}" for one in partitions(node, "orders") if 4 in one.replicas}
        cluster.nodes[4].kill()
        eventually(lambda: repairs_of_node_4(status(node)["decisions"]), "the proposals", equals=affected)
        eventually(lambda: dlog(node, "topic", "describe", "single").count(" none "), equals=1, ignoring=AssertionError)
        assert "node 4 has been down for" in str(node.console_json("/v1/autopilot")["decisions"])
        assert "`dlog autopilot mode act`" in dlog(node, "autopilot")
        assert any(4 in one.replicas for one in partitions(node, "orders"))
        dlog(node, "topic", "create", "later", "--partitions", "auto")
        assert [sorted(one.replicas) for one in partitions(node, "later")] == [[1, 2, 3]] * 64

        assert dlog(node, "autopilot", "mode", "act") == "autopilot mode act\n"
        eventually(lambda: [sorted(one.replicas) for one in partitions(node, "orders")], equals=[[1, 2, 3]] * 4)
        assert len(dlog(node, "consume", "orders").split()) == 100
        assert decisions(node, "replace-replica")

        # Only the owner's socket shows the topic of decisions, and the other nodes deny it to this client.
        cluster.nodes[4].start()
        for one in cluster.nodes.values():
            assert "without leader=0" in dlog_at(f"unix:{one.data}/dlog.sock", "cluster", "status", "--wait")


def test_the_status_is_for_administrators_and_only_nodes_write_decisions(tmp_path):
    with Node(tmp_path / "node") as node:
        assert "mode=propose" in dlog(node, "autopilot")
        assert "off, propose or act" in dlog(node, "autopilot", "mode", "on", code=2)
        assert "applies to the cluster" in dlog(node, "config", "set", "--broker", 1, "autopilot.mode=act", code=1)
        dlog(node, "topic", "create", "__autopilot", code=1)
        owner = f"unix:{node.data}/dlog.sock"
        dlog_at(owner, "acl", "add", "--allow", "ANONYMOUS", "--operation", "describe-configs", "--cluster")
        assert "Alter privilege" in dlog(node, "autopilot", code=1)
        dlog(node, "autopilot", "mode", "act", code=1)
        assert "mode=propose" in dlog_at(owner, "autopilot")


def test_thresholds_split_a_busy_topic_name_a_hot_key_and_merge_an_idle_topic(tmp_path):
    with Node(tmp_path / "node", BRISK | {"autopilot-mode": "act", "autopilot-interval-ms": "100"}) as node:
        split = "partitions.split.bytes.per.second=4000"
        assert "partitioning=range" in dlog(node, "topic", "create", "plain", "-c", split, code=1)
        for topic in ("many", "one"):
            dlog(node, "topic", "create", topic, "-c", "partitioning=range", "-c", split, "-c", "partitions.max=3")
        sent = []
        with contextlib.ExitStack() as stack:
            producers = {
                topic: stack.enter_context(subprocess.Popen(
                    [BINARY, "produce", topic, "--key-separator", ":", "--quiet", "-b", node.bootstrap],
                    stdin=subprocess.PIPE, text=True, bufsize=1))
                for topic in ("many", "one")
            }  # fmt: skip
            pace = threading.Event()

            def produce():
                sent.append(f"{len(sent) % 50}:{len(sent):0100}")
                producers["many"].stdin.write(sent[-1] + "\n")
                producers["one"].stdin.write(f"hot:{0:0100}\n")
                pace.wait(0.002)

            with repeating(produce):
                eventually(lambda: open_count(node, "many"), "two splits", equals=3)
                eventually(lambda: decisions(node, "none", "blocked"), "the hot key")
        assert [each.returncode for each in producers.values()] == [0, 0]
        # A lasting problem is recorded again every 360 rounds.
        problems = {(one["subject"], "is one key" in one["reason"]) for one in decisions(node, "none", "blocked")}
        assert problems == {("one partition 0", True)}
        dlog(node, "topic", "alter", "many", "-c", "partitions.merge.bytes.per.second=1000")
        eventually(lambda: open_count(node, "many"), "two merges", equals=1)
        # A success is recorded after the change.
        eventually(lambda: (success_count(node, "split"), success_count(node, "merge")), equals=(2, 2))
        received = dlog(node, "consume", "many", "--format", "%k:%v\\n").split()

        def by_key(lines):
            return sorted(lines, key=lambda line: line.partition(":")[0])

        assert by_key(received) == by_key(sent)


@pytest.mark.full
def test_a_client_that_saturates_a_core_is_limited_and_released(tmp_path):
    with Node(tmp_path / "node", {"autopilot-mode": "act", "autopilot-interval-ms": "300", "cores": "1"}) as node:
        dlog(node, "topic", "create", "t", "--partitions", 64)
        all_metadata = wire.sized(struct.pack(">hhi", 3, 1, 1) + wire.text("flood") + struct.pack(">i", -1))
        flood, pace = Client(node.bootstrap), threading.Event()

        def request_metadata():
            flood.socket.sendall(all_metadata * 1000)
            for _ in range(1000):
                flood.stream.read(struct.unpack(">i", flood.stream.read(4))[0])

        with Client(node.bootstrap) as quiet, repeating(lambda: (quiet.ask("ApiVersions", 3), pace.wait(0.02))):
            with flood, repeating(request_metadata):
                limit = eventually(lambda: status(node)["limits"], "a limit")[0]
                assert limit["client"] == status(node)["nodes"][0]["top_client"] == "client-id flood"
                eventually(lambda: node.metric("dlog_autopilot_throttled_requests_total") > 0, "throttling")
            eventually(lambda: decisions(node, "lift-limit"), "the limit is lifted")
