"""Helpers for the tests of `dlog mirror`."""

import json
import pathlib
import subprocess

import confluent_kafka
from node import BINARY
from waiting import PATIENCE_S


def dlog(*words: object, lines: str = "", code: int | None = 0) -> subprocess.CompletedProcess:
    ran = subprocess.run([BINARY, *map(str, words)], input=lines, capture_output=True, text=True, timeout=240)
    assert code is None or ran.returncode == code, (words, ran.stdout, ran.stderr)
    return ran


def mirror(command: str, source, target, *words: object, code: int | None = 0) -> subprocess.CompletedProcess:
    return dlog("mirror", *command.split(), "--from", source.bootstrap, "--to", target.bootstrap, *words, code=code)


def records(site, topic: str, *words: str) -> list[dict]:
    """With their offsets and times, by partition."""
    printed = dlog("consume", topic, "--json", "--bootstrap", site.bootstrap, *words).stdout
    return sorted(map(json.loads, printed.splitlines()), key=lambda record: (record["partition"], record["offset"]))


def consumer(site, group: str) -> confluent_kafka.Consumer:
    return confluent_kafka.Consumer({"bootstrap.servers": site.bootstrap, "group.id": group})


def commit(site, group: str, topic: str, offset: int) -> None:
    client = consumer(site, group)
    client.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
    client.close()


def committed(site, group: str, topic: str) -> int:
    client = consumer(site, group)
    (found,) = client.committed([confluent_kafka.TopicPartition(topic, 0)], timeout=PATIENCE_S)
    client.close()
    return found.offset


class RunningMirror:
    def __init__(self, folder: pathlib.Path, source, target, *words: str):
        self.log_file = folder / "mirror.log"
        sites = ["--from", source.bootstrap, "--to", target.bootstrap]
        self.command = [BINARY, "mirror", *sites, "--interval-ms", "100", *words]
        self.start()

    def start(self) -> None:
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    @property
    def log(self) -> str:
        return self.log_file.read_text()

    def __enter__(self) -> "RunningMirror":
        return self

    def __exit__(self, *_) -> None:
        self.kill()
