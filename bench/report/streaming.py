"""Produce and consume beside Apache Kafka, with the brokers and the load of bench/kafka."""

import functools

import cases
from apache_kafka import JARS
from brokers import Broker
from measuring import Comparison, Rounds, Side
from node import BUILD
from waiting import eventually

PROGRAMS = BUILD / "release/bench"
TOPICS = {"cache-1": (1, "cache"), "cache-16": (16, "cache"), "sync-1": (1, "sync"), "warm-up": (1, "cache")}
ROUNDS = Rounds(seconds=0, warm_up_s=6)


def log(run: Comparison, record_bytes: int) -> None:
    records = (5_000_000 if run.is_quick else 100_000_000) // record_bytes
    brokers: dict[Side, Broker] = {}
    for kind in ("dlog", "kafka"):
        broker = Broker(kind, run.directory / kind)
        # Kafka uses about 4 % of a core when it has nothing to do.
        side = run.add(Side(broker.server, broker.folder / "data", idle_cores=0.15))
        brokers[side] = broker
        for topic, settings in TOPICS.items():
            broker.create(topic, *settings)
        # Kafka listens before it has loaded its logs.
        side.await_ready = functools.partial(
            eventually, lambda broker=broker: all(broker.has_leaders(name, TOPICS[name][0]) for name in TOPICS),
            "all partitions have leaders", ignoring=Exception)
    run.peer_version = next(JARS.glob("kafka_2.13-*.jar")).stem.partition("-")[2]

    def drive(mode: str, topic: str, side: Side, _seed: int = 0) -> list:
        partitions, durability = TOPICS[topic]
        driver = {"size": record_bytes, "partitions": partitions, "acks": "all", "records": records}
        case = cases.Case(topic, "produce", partitions, durability, driver)
        result = brokers[side].drive(PROGRAMS, mode, topic, case)
        assert result["complete"], result
        # The producer first sends one more record to each partition, and a consumer may read these too.
        return [min(result["records"], records), result["bytes"] / result["records"]]

    def warm_jvm(side: Side, round_number: int) -> None:
        """Kafka uses up to five times more CPU until it has served enough requests for its JVM to compile them."""
        if round_number == 1 and brokers[side].kind == "kafka":
            driver = {"rate": 3000, "seconds": 1 if run.is_quick else 20, "linger_ms": 0}
            brokers[side].drive(PROGRAMS, "roundtrip", "warm-up", cases.Case("", "roundtrip", 1, "cache", driver))

    run.load(*(lambda side=side: [drive("produce", topic, side) for topic in ("cache-1", "cache-16")]
               for side in run.sides))
    for case, mode, topic in (
        ("consume, 1 partition", "consume", "cache-1"),
        ("consume, 16 partitions", "consume", "cache-16"),
        ("produce without fsync, 16 partitions", "produce", "cache-16"),
        ("produce with fsync, 1 partition", "produce", "sync-1"),
    ):
        run.measure(case, functools.partial(drive, mode, topic), rounds=ROUNDS, prepare=warm_jvm)
