"""A fleet of devices: a flock knows which are online, each has a twin actor, and their readings flow through stages."""

import json
import uuid

import dlog
from dlog.actors import Actor, handler, stages
from dlog.actors.flocks import Flock, Joined, Left, deploy
from dlog.actors.reactive import MailboxSubscriber, TopicPublisher
from dlog.actors.stages import Item


class Twin(Actor):
    """The server's view of one device. It outlasts the device's connections."""

    status: str = "unknown"
    room: str = ""
    peak_celsius: float | None = None

    @handler
    def joined(self, message: Joined) -> None:
        self.status, self.room = "online", message.data["room"]

    @handler
    def left(self, message: Left) -> None:
        self.status = message.reason
        if message.reason == "expired":
            self.context.emit("fleet_alerts", {"room": self.room, "alert": "no heartbeat"}, self.context.key)

    @handler
    def peak(self, item: Item) -> None:
        self.peak_celsius = item.value


def text(data: bytes | None) -> str:
    return (data or b"").decode(errors="replace")


def to_celsius(reading: str) -> float:
    """Runs in a stage, so a malformed reading becomes a dead letter instead of ending the stream."""
    return json.loads(reading)["tenths"] / 10


def wait_for(client: dlog.Client, device: str, condition: str) -> dict:
    """Returns the row of a twin as soon as it meets the condition."""
    query = f"SELECT room, status, peak_celsius FROM fleet_twins_state WHERE actor_id = %s AND {condition}"
    with client.stream_sql(query, [device]) as changes:
        return next(changes).row


with dlog.connect() as client:
    # The server. Any number of processes can run this part.
    client.admin.create_topic("fleet_readings", exist_ok=True)
    client.admin.create_topic("fleet_alerts", exist_ok=True)
    fleet = Flock(client, "fleet")
    fleet.host(partitions=1)
    deploy(fleet, Twin, "fleet_twins", partitions=1)

    # A maximum is not changed by the duplicates that the first hop, from the topic to a mailbox, can deliver.
    client.host(stages.fold(max, -273.15, to="fleet_twins"), "fleet_peaks", partitions=1)
    client.host(stages.filter(lambda celsius: -40 <= celsius <= 125, to="fleet_peaks"), "fleet_valid", partitions=1)
    client.host(stages.map(to_celsius, to="fleet_valid"), "fleet_celsius", partitions=1)
    readings = MailboxSubscriber(
        client,
        "fleet_celsius",
        lambda record: (text(record.key()) or "unknown", Item(text(record.value()))),
        max_lag=1000,
        downstream=["fleet_valid", "fleet_peaks"],
    )
    TopicPublisher(client, "fleet_readings", group="fleet_ingest").subscribe(readings)

    # A device that reports four readings, of which two are faulty, and then shuts down.
    boiler = f"boiler-{uuid.uuid4()}"
    with fleet.join(boiler, {"room": "cellar"}, lease=600):
        print(fleet.members()[boiler])  # → {'room': 'cellar'}
        for reading in ({"tenths": 612}, {"tenths": 32767}, "garbage", {"tenths": 655}):
            client.produce("fleet_readings", reading, key=boiler)
    print(wait_for(client, boiler, "status = 'left' AND peak_celsius > 65"))
    # → {'room': 'cellar', 'status': 'left', 'peak_celsius': 65.5}

    # A device that loses its connection without leaving.
    freezer = f"freezer-{uuid.uuid4()}"
    with dlog.connect() as connection:
        member = Flock(connection, "fleet").join(freezer, {"room": "kitchen"}, lease=1)
    print(member.state, wait_for(client, freezer, "status = 'expired'"))
    # → lost {'room': 'kitchen', 'status': 'expired', 'peak_celsius': None}

    readings.close()  # This raises the error that has ended the stream, if any.
