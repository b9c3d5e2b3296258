"""A stock Kafka client can talk to an actor, knowing only docs/formats/actors.md."""

import json
import subprocess
from dataclasses import dataclass

import pytest
from dlog.actors import Actor, handler
from waiting import PATIENCE_S


@dataclass
class Append:
    text: str


class Note(Actor):
    text: str = ""

    @handler
    def append(self, message: Append) -> str:
        self.text += message.text
        return self.text


# librdkafka's default partitioner uses CRC-32, so a host has to forward the message to the shard that murmur2 chooses.
@pytest.mark.parametrize("partitioner", [None, "murmur2"])
def test_kcat_tells_and_asks(node, client, name, partitioner):
    def kcat(*arguments, stdin=None):
        command = ["kcat", "-q", "-b", node.address, *arguments]
        return subprocess.check_output(command, input=stdin, text=True, timeout=PATIENCE_S)

    def send(text, *options):
        settings = ["-X", f"partitioner={partitioner}"] if partitioner else []
        kcat("-P", "-t", name, "-k", "ann", *settings, *options, stdin=json.dumps({"Append": {"text": text}}))

    with client.host(Note, name, partitions=2):
        send("a")
        send("b", "-H", "actor-request=first")
        reply = kcat("-C", "-t", f"{name}.replies", "-o", "beginning", "-c", "1", "-f", "%k %s")
        assert reply == 'first {"ok":"ab"}'
        assert client.actor(name, "ann").ask(Append("c")) == "abc"
    assert len({record.partition() for record in client.consume(name)}) == (1 if partitioner else 2)
