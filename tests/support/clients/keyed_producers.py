"""Stock idempotent producers that choose partitions by murmur2, as Java's does by default."""

import subprocess
import threading

import confluent_kafka
from drivers import CLIENTS
from key_order import KEY_COUNT, key_of
from waiting import eventually

KEYED_CLIENTS = ["java", "confluent-kafka", "franz-go"]


class KeyedProducer:
    """Its values count from 0."""

    def __init__(self, client: str, bootstrap: str, topic: str):
        self.topic, self.sent, self.process = topic, 0, None
        self.errors: dict[int, str] = {}  # By value. An acknowledged record has an empty one.
        if client == "confluent-kafka":
            settings = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "partitioner": "murmur2_random"}
            self.kafka = confluent_kafka.Producer(settings)
            return
        command = [*CLIENTS[client].command(), "keyed", bootstrap, topic]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.read_reports, daemon=True).start()

    def read_reports(self) -> None:
        for line in self.process.stdout:
            value, _, error = line.strip().partition(" ")
            self.errors[int(value)] = error

    def on_delivery(self, error, record) -> None:
        self.errors[int(record.value())] = error.name() if error else ""

    def send_round(self) -> range:
        """Queues one record for each key, and returns their values."""
        values = range(self.sent, self.sent + KEY_COUNT)
        self.sent = values.stop
        for value in values:
            if self.process:
                print(key_of(value), value, file=self.process.stdin, flush=value == values[-1])
            else:
                self.kafka.produce(self.topic, str(value), key_of(value), on_delivery=self.on_delivery)
        return values

    def flush(self) -> dict[int, str]:
        """Returns the error of each record that has failed so far."""

        def reported() -> int:
            if not self.process:
                self.kafka.poll(0)
            return len(self.errors)

        eventually(reported, "each record has a delivery report", equals=self.sent)
        return {value: error for value, error in self.errors.items() if error}

    def __enter__(self) -> "KeyedProducer":
        return self

    def __exit__(self, *_) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
