"""A cluster of real processes under faults, with producers and consumers of librdkafka and Java: nothing that was
acknowledged is lost, written twice or out of order, whoever leads, and consumers read just that. What is there is told
by support/wire.py, which is no client's code.

DLOG_CLUSTER_FAULTS=100 for a long run, with five nodes too.
"""

import collections
import os
import random
import time
import uuid

import confluent_kafka
import confluent_kafka.admin
import fault_injection as faults
import pytest
from load import JavaLoad, LibrdkafkaLoad, Load
from machines import MachineCluster
from networks import SeparateCluster
from node import NodeCluster
from waiting import PATIENCE_S, eventually
from wire import Connection

FAULTS = int(os.environ.get("DLOG_CLUSTER_FAULTS", "6"))
PARTITIONS = 4
CLIENTS = [LibrdkafkaLoad, JavaLoad]
# How long each fault lasts, in seconds. A kill may be shorter than the failure detection, and the others outlast it.
PROCESS_FAULTS = [(faults.kill, 0, 1), (faults.freeze, 0.4, 1.5), (faults.restart, 0, 0)]
NETWORK_FAULTS = [(fault, 0.3, 2) for fault in (faults.partition, faults.drop_outgoing, faults.drop_incoming)]


def leaders(bootstrap: str, topic: str) -> dict[int, int]:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": bootstrap})
    partitions = admin.list_topics(topic, timeout=PATIENCE_S).topics[topic].partitions
    return {number: one.leader for number, one in partitions.items()}


def await_leaders(bootstrap: str, topic: str) -> dict[int, int]:
    return eventually(
        lambda: leaders(bootstrap, topic),
        "every partition has a leader",
        until=lambda found: len(found) == PARTITIONS and min(found.values()) > 0,
    )


def read_partition(cluster: NodeCluster, topic: str, partition: int) -> list[tuple[int, bytes]]:
    """From its leader, which may be another one a moment later: partitions go back to those that they prefer."""
    end = time.monotonic() + PATIENCE_S
    while True:
        leader = cluster.nodes[await_leaders(cluster.bootstrap, topic)[partition]]
        try:
            with Connection(leader.port, host=leader.host) as connection:
                return [(record.offset, record.value) for record in connection.read_all(topic, partition)]
        except ValueError as error:
            if "error 6" not in str(error) or time.monotonic() > end:
                raise


def check(cluster: NodeCluster, topic: str, loads: list[Load]) -> int:
    """Reads every partition from its leader; the number of records."""
    log: dict[int, list[tuple[int, bytes]]] = {}
    places: dict[bytes, tuple[int, int]] = {}
    for partition in range(PARTITIONS):
        last = collections.Counter()
        log[partition] = read_partition(cluster, topic, partition)
        for offset, value in log[partition]:
            assert value not in places, f"{value} is there twice"
            places[value] = (partition, offset)
            name, _, number = value.decode().rsplit("-", 2)
            assert int(number) >= last[name], f"{value} is behind number {last[name]}"
            last[name] = int(number) + 1
    for load in loads:
        for value, place in load.acknowledged.items():
            found = places.get(value)
            # Of a batch that it sent again and that was long there a producer may learn no offset.
            is_there = found is not None and found[0] == place[0] and place[1] in (found[1], None)
            assert is_there, f"{value} was acknowledged at {place}, and is at {found}"
        assert load.sent == len(load.acknowledged)
        load.await_reads(len(places))
        assert load.reads == log, f"{load.name} read something else than is there"
    return len(places)


def hurt_leaders(cluster: NodeCluster, plan: list, rng: random.Random, **topic_options) -> None:
    """FAULTS of them, in turn, each at the leader of some partition, under load."""
    topic = f"load-{uuid.uuid4().hex[:8]}"
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    new = confluent_kafka.admin.NewTopic(topic, PARTITIONS, **topic_options)
    admin.create_topics([new])[topic].result(PATIENCE_S)
    loads = [kind(cluster.bootstrap, topic, f"w{number}", PARTITIONS) for number, kind in enumerate(CLIENTS)]
    try:
        for number in range(FAULTS):
            time.sleep(rng.uniform(0.3, 1.0))
            leader = await_leaders(cluster.bootstrap, topic)[rng.randrange(PARTITIONS)]
            fault, *seconds = plan[number % len(plan)]
            with fault(cluster, leader, rng):
                time.sleep(rng.uniform(*seconds))
            cluster.nodes[leader].wait_until_ready()
            for load in loads:
                load.await_writes(100)
        for load in loads:
            load.end_writing()
        count = check(cluster, topic, loads)
    finally:
        for load in loads:
            load.close()
    gap_ms = max(load.longest_gap_s for load in loads) * 1000
    print(f"{FAULTS} faults, {count} records, longest gap between acknowledgements {gap_ms:.0f} ms")


def test_nothing_acknowledged_is_lost_whatever_becomes_of_the_leaders(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        hurt_leaders(cluster, PROCESS_FAULTS, random.Random("processes"))


@pytest.mark.full
def test_nothing_acknowledged_is_lost_where_records_are_spread(tmp_path):
    spread = {"replication_factor": 5, "config": {"replication.mode": "record"}}
    with NodeCluster(tmp_path, 5, steady_leaders=False) as cluster:
        hurt_leaders(cluster, PROCESS_FAULTS, random.Random("spread"), **spread)


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to create network namespaces")
@pytest.mark.parametrize("size", [3, 5] if "DLOG_CLUSTER_FAULTS" in os.environ else [3])
@pytest.mark.full
def test_nothing_acknowledged_is_lost_when_leaders_are_cut_off(tmp_path, size):
    with SeparateCluster(tmp_path, size) as cluster:
        hurt_leaders(cluster, NETWORK_FAULTS, random.Random(f"networks-{size}"))
        lost = sum(node.log.count("a node missed its heartbeats") for node in cluster.nodes.values())
        assert lost >= FAULTS, "the faults were none"


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
@pytest.mark.full
def test_nothing_acknowledged_is_lost_when_disks_are_full(tmp_path):
    with MachineCluster(tmp_path) as cluster:
        hurt_leaders(cluster, [(faults.fill_disk, 0.5, 2)], random.Random("disks"))
        refused = sum(node.log.count("no space left on device") for node in cluster.nodes.values())
        assert refused >= FAULTS, "the disks were not full"
