"""How long clients wait when the leader of their partition dies: the longest gap between two acknowledged writes, and
between two records that a consumer gets, of a partition whose leader is killed with -9. Both clusters have three nodes
and three replicas.

The clients are librdkafka's at their defaults, but that the producer does not linger; they write to and read from six
partitions. (One with a single partition may know no other node than the one that dies: librdkafka then takes up to a
second before it asks anyone.) Each kill gets new clients, since librdkafka waits up to ten seconds before it tries a
node again that was dead a while: the node of the kill before may be the next leader.
"""

import argparse
import itertools
import pathlib
import statistics
import sys
import tempfile
import threading
import time
import uuid

import confluent_kafka
import confluent_kafka.admin

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from apache_kafka import KafkaCluster  # noqa: E402
from node import NodeCluster  # noqa: E402

# Faster than its defaults, as far as Kafka's own documentation goes without warnings.
TUNED = {
    "broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500",
    "controller.quorum.election.timeout.ms": "500", "controller.quorum.fetch.timeout.ms": "1000",
}


class Gaps:
    """The longest time between two events since the last `take`."""

    def __init__(self):
        self.last, self.longest = time.monotonic(), 0.0

    def note(self) -> None:
        now = time.monotonic()
        self.longest = max(self.longest, now - self.last)
        self.last = now

    def take(self) -> float:
        longest = max(self.longest, time.monotonic() - self.last) * 1000
        self.longest = 0.0
        return longest


REJOIN_S = 12
PARTITIONS = 6


class Load:
    """One producer and one consumer of all partitions; the gaps are those of partition 0."""

    def __init__(self, bootstrap: str, topic: str, rate: int):
        self.topic, self.rate = topic, rate
        self.writes, self.reads = Gaps(), Gaps()
        self.failed = 0
        self.is_ending = False
        self.producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "linger.ms": 0, "log_level": 0})
        self.consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap, "group.id": "gaps", "log_level": 0})
        self.consumer.assign(
            [confluent_kafka.TopicPartition(topic, n, confluent_kafka.OFFSET_END) for n in range(PARTITIONS)]
        )
        self.threads = [threading.Thread(target=self.write), threading.Thread(target=self.read)]
        for thread in self.threads:
            thread.start()

    def delivered(self, error, message) -> None:
        if error is not None:
            self.failed += 1
        elif message.partition() == 0:
            self.writes.note()

    def write(self) -> None:
        due = time.monotonic()
        for number in itertools.count():
            if self.is_ending:
                break
            self.producer.produce(self.topic, b"." * 100, partition=number % PARTITIONS, on_delivery=self.delivered)
            due += 1 / self.rate
            self.producer.poll(max(0.0, due - time.monotonic()))
        self.producer.flush(30)

    def read(self) -> None:
        while not self.is_ending:
            message = self.consumer.poll(0.2)
            if message is not None and message.error() is None and message.partition() == 0:
                self.reads.note()
        self.consumer.close()

    def end(self) -> None:
        self.is_ending = True
        for thread in self.threads:
            thread.join()


def leader_of(bootstrap: str, topic: str) -> int:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    while True:
        partition = admin.list_topics(topic, timeout=30).topics[topic].partitions.get(0)
        if partition and partition.leader > 0 and len(partition.isrs) == 3:
            return partition.leader
        time.sleep(0.1)


def measure(cluster, kills: int, rate: int, settle_s: float) -> tuple[list[float], list[float], int]:
    topic = f"failover-{uuid.uuid4().hex[:8]}"
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    while len(admin.list_topics(timeout=30).brokers) < 3:
        time.sleep(0.2)
    admin.create_topics([confluent_kafka.admin.NewTopic(topic, PARTITIONS, 3)])[topic].result(60)
    writes, reads, failed = [], [], 0
    for number in range(kills):
        # For this long after its start, a dlog node waits 120 ms for other candidates.
        time.sleep(REJOIN_S)
        leader = leader_of(cluster.bootstrap, topic)
        load = Load(cluster.bootstrap, topic, rate)
        time.sleep(1.5)
        load.writes.take(), load.reads.take()
        cluster.nodes[leader].kill()
        time.sleep(settle_s)
        writes.append(load.writes.take())
        reads.append(load.reads.take())
        cluster.nodes[leader].start()
        load.end()
        failed += load.failed
        print(f"kill {number + 1} of {kills}: writes {writes[-1]:.0f} ms, reads {reads[-1]:.0f} ms", file=sys.stderr)
    return writes, reads, failed


def quantile(values: list[float], share: float) -> float:
    return sorted(values)[min(len(values) - 1, int(share * len(values)))]


def tell(name: str, result: tuple[list[float], list[float], int]) -> None:
    writes, reads, failed = result
    for what, gaps in (("writes", writes), ("reads", reads)):
        print(f"{name:14} {what:7} p50 {statistics.median(gaps):7.0f} ms  p99 {quantile(gaps, 0.99):7.0f} ms  "
              f"max {max(gaps):7.0f} ms  of {len(gaps)} kills, {failed} records failed", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=20, help="of dlog's leader")
    parser.add_argument("--kafka-kills", type=int, default=5, help="of Kafka's, at its defaults and tuned; 0 for none")
    parser.add_argument("--rate", type=int, default=500, help="records a second")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dlog-failover-") as folder:
        root = pathlib.Path(folder)
        if options.kills:
            with NodeCluster(root / "dlog", steady_leaders=False) as cluster:
                tell("dlog", measure(cluster, options.kills, options.rate, 1.5))
        for name, settings in (("kafka", {}), ("kafka, tuned", TUNED)):
            if options.kafka_kills:
                with KafkaCluster(root / name.replace(", ", "-"), settings=settings) as cluster:
                    tell(name, measure(cluster, options.kafka_kills, options.rate, 20))


if __name__ == "__main__":
    main()
