"""Clients at their defaults that write numbered records and read all that is there while nodes fail."""

import collections
import pathlib
import random
import subprocess
import threading
import time

import confluent_kafka
from waiting import PATIENCE_S, eventually

HERE = pathlib.Path(__file__).parent
JARS = HERE.parents[2] / ".cache/jars/clients"


class Load:
    """The value of a record is NAME-PARTITION-NUMBER, with numbers from 0 on in each partition."""

    def __init__(self, name: str):
        self.name = name
        self.sent = 0
        self.acknowledged: dict[bytes, tuple[int, int | None]] = {}
        self.reads: dict[int, list[tuple[int, bytes]]] = collections.defaultdict(list)
        self.errors: list[str] = []
        self.longest_gap_s = 0.0
        self.last: float | None = None

    def note_written(self, value: bytes, partition: int, offset: int | None) -> None:
        now = time.monotonic()
        self.longest_gap_s = max(self.longest_gap_s, now - (self.last or now))
        self.last = now
        self.acknowledged[value] = (partition, offset)

    def await_writes(self, count: int) -> None:
        """Returns when so many more than now are acknowledged."""
        wanted = len(self.acknowledged) + count
        eventually(lambda: len(self.acknowledged) >= wanted, f"{self.name} writes")

    def await_reads(self, count: int) -> None:
        what = f"{self.name} reads {count} records"
        eventually(lambda: sum(map(len, self.reads.values())), what, until=lambda seen: seen >= count)

    def end_writing(self) -> None:
        """Returns once it knows what became of everything that it sent."""
        self.stop_writer()
        assert not self.errors, self.errors[:5]

    def stop_writer(self) -> None:
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError


class LibrdkafkaLoad(Load):
    """Idempotent, which is not librdkafka's default: without it a record may be there twice."""

    def __init__(self, bootstrap: str, topic: str, name: str, partitions: int):
        super().__init__(name)
        self.bootstrap, self.topic, self.partitions = bootstrap, topic, partitions
        self.is_writing = self.is_reading = True
        self.threads = [threading.Thread(target=self.write), threading.Thread(target=self.read)]
        for thread in self.threads:
            thread.start()

    def delivered(self, error, message) -> None:
        if error is not None:
            self.errors.append(str(error))
        else:
            self.note_written(message.value(), message.partition(), message.offset())

    def write(self) -> None:
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True})
        rng, numbers = random.Random(self.name), collections.Counter()
        while self.is_writing:
            partition = rng.randrange(self.partitions)
            value = f"{self.name}-{partition}-{numbers[partition]}".encode()
            numbers[partition] += 1
            producer.produce(self.topic, value, partition=partition, on_delivery=self.delivered)
            producer.poll(0.001)
        if producer.flush(PATIENCE_S) > 0:
            self.errors.append("the producer does not come to its end")
        self.sent = numbers.total()

    def read(self) -> None:
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": self.name})
        begin = confluent_kafka.OFFSET_BEGINNING
        consumer.assign([confluent_kafka.TopicPartition(self.topic, n, begin) for n in range(self.partitions)])
        while self.is_reading:
            for message in consumer.consume(1000, timeout=0.1):
                if message.error() is not None:
                    self.errors.append(str(message.error()))
                else:
                    self.reads[message.partition()].append((message.offset(), message.value()))
        consumer.close()

    def stop_writer(self) -> None:
        self.is_writing = False
        self.threads[0].join()

    def close(self) -> None:
        self.is_writing = self.is_reading = False
        for thread in self.threads:
            thread.join()


class JavaLoad(Load):
    """java/Load.java."""

    def __init__(self, bootstrap: str, topic: str, name: str, partitions: int):
        super().__init__(name)
        options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{JARS}/*"]
        command = ["java", *options, str(HERE / "java/Load.java"), bootstrap, topic, name, str(partitions)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.has_sent_all = threading.Event()
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def listen(self) -> None:
        for line in self.process.stdout:
            match line.rstrip().split(b" "):
                case [b"wrote", partition, offset, value]:
                    self.note_written(value, int(partition), int(offset) if int(offset) >= 0 else None)
                case [b"read", partition, offset, value]:
                    self.reads[int(partition)].append((int(offset), value))
                case [b"sent", count]:
                    self.sent = int(count)
                    self.has_sent_all.set()
                case _:
                    self.errors.append(line.decode())

    def stop_writer(self) -> None:
        self.process.stdin.write(b"\n")
        self.process.stdin.flush()
        if not self.has_sent_all.wait(PATIENCE_S):
            self.errors.append("the producer does not come to its end")

    def close(self) -> None:
        self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.thread.join()
