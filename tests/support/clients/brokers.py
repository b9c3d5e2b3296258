"""Starts the broker under test: a DLog node or Apache Kafka."""

import pathlib

from apache_kafka import Kafka
from node import Node

# Groups of the new protocol move at their members' heartbeats; a new group waits less long for more members. Without
# any wait kafka-python's members can be left without partitions on a loaded machine.
BRISK = {"group.initial.rebalance.delay.ms": "1000", "group.consumer.heartbeat.interval.ms": "500"}


def start_broker(kind: str, folder: pathlib.Path):
    if kind == "kafka":
        return Kafka(folder / "kafka", {**BRISK, "group.consumer.min.heartbeat.interval.ms": "500"}, heap="512m")
    return Node(folder, {name.replace(".", "-"): value for name, value in BRISK.items()})
