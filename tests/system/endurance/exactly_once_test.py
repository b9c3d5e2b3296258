"""Clients by others copy a topic in transactions for long, while nodes of the cluster and the copier are killed again
and again: the copy holds every record once, in order.

DLOG_COPY_MINUTES says how long each client copies.
"""

import os
import random
import time
import uuid

import pytest
from node import NodeCluster
from transactions_test import KEYS, Copier, Reader, check, copying, make, write

MINUTES = float(os.environ.get("DLOG_COPY_MINUTES", "4"))
RECORDS = 50 * KEYS  # of a round


@pytest.fixture
def cluster(tmp_path):
    with NodeCluster(tmp_path / "nodes", steady_leaders=False) as running:
        yield running


def kill_node(cluster: NodeCluster, rng: random.Random) -> None:
    node = rng.choice(list(cluster.nodes.values()))
    node.kill()
    time.sleep(rng.uniform(0, 2))
    node.start()


def catch_up(reader: Reader, count: int, copier: Copier) -> None:
    """librdkafka may wait for ever once a coordinator was away, so a copier that stands still is started anew."""
    end, moved, before = time.monotonic() + 240, time.monotonic(), 0
    while (seen := reader.read()) < count:
        now = time.monotonic()
        assert now < end, f"{seen} of {count}, {copier.starts} starts:\n{copier.log}"
        if seen > before:
            moved, before = now, seen
        elif now > moved + 45:
            copier.kill()
            moved = now


@pytest.mark.parametrize("client", ["java", "streams", "franz-go", "sarama", "confluent-kafka"])
def test_a_copy_stays_exact_while_nodes_and_copiers_are_killed(cluster, tmp_path, client):
    topic = f"t-{uuid.uuid4().hex[:12]}"
    rng = random.Random(topic)
    make(cluster, topic, f"{topic}-copy", replicas=3)
    count, end = 0, time.monotonic() + MINUTES * 60
    with copying(client, cluster, topic, tmp_path) as (copier, reader):
        while time.monotonic() < end:
            write(cluster, topic, count, RECORDS)
            count += RECORDS
            quiet_until = time.monotonic() + rng.uniform(0, 8)
            while time.monotonic() < quiet_until:
                reader.read()
            if rng.random() < 0.5:
                copier.kill()
            else:
                kill_node(cluster, rng)
        catch_up(reader, count, copier)
        check(reader, count)
        print(f"{client}: {count} records, {copier.starts} starts")
