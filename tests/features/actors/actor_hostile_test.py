"""Senders that forge headers, choose unusual keys, or flood a failing actor."""

import math
import subprocess

import pytest
from confluent_kafka import Producer
from dlog import UsageError, partition_for
from dlog.actors import Actor, Supervision, create_type
from dlog.actors.flocks import Flock, deploy
from flocks_test import Diary, Harness
from host_test import GET, Account, Add, dead_letters, error_of
from node import BINARY
from shard_test import SHARDS, World
from waiting import PATIENCE_S, eventually

NEIGHBOR = next(key for key in "bcdefgh" if partition_for(key, SHARDS) == partition_for("a", SHARDS))


def world_of(**policy):
    class Worker(Actor, supervision=Supervision(**policy)):
        def on_message(self, type, body):
            if type == "Throw":
                raise RuntimeError("boom")
            self.context.emit("out", type.lower())

    return World(Worker)


def wait_for_the_neighbor(world, seconds):
    world.send(NEIGHBOR, {"Good": {}})
    deadline = world.now + seconds * 1000
    while world.now < deadline and not any(each.value == b"good" for each in world.topics["out"]):
        world.step()
    return world.now < deadline


def test_a_forged_id_does_not_get_another_message_blamed():
    world = world_of()
    world.send("a", {"Good": {}})
    world.send("a", {"Invalid": {}}, [("actor-origin", b"t/%d/0" % partition_for("a", SHARDS))])
    world.hosts[partition_for("a", SHARDS)].start()
    world.random.randrange = lambda *bounds: bounds[-1] - 1  # Both messages fall into one round.
    world.settle()
    assert [each.value for each in world.topics["t.dead"]] == [b'{"Invalid": {}}']


@pytest.mark.parametrize("kind", ["Throw", "Hang"])
def test_a_flood_to_a_failing_actor_delays_its_shard_for_a_bounded_time(kind):
    world = world_of(timeout=1, stall=2)
    for _ in range(400):
        world.send("a", {kind: {}})
    assert wait_for_the_neighbor(world, 10)
    assert len(world.dead_letters()) + len(world.row("a")["actor_runtime"]["queue"]) == 400
    assert ("a", "overflow") in world.dead_letters()


@pytest.mark.full
@pytest.mark.parametrize(("stall", "failures"), [(math.inf, 20), (1, 2)])
def test_a_flood_does_not_overflow_within_the_stall(stall, failures):
    world = world_of(stall=stall)
    for kind in (["Throw"] * failures + ["Other"] * 140) * 3:
        world.send("a", {kind: {}})
    world.settle()
    assert world.dead_letters() == [("a", "failed")] * failures * 3


def test_a_hanging_message_at_the_size_limit_does_not_delay_its_shard():
    world = world_of()
    world.send("a", {"Hang": "x" * (1 << 20)})
    assert wait_for_the_neighbor(world, 5)


@pytest.mark.full
def test_a_message_that_is_too_large_for_a_dead_letter_is_referred_to():
    world = world_of()
    world.send("a", "x" * (16 << 20))
    world.settle()
    (letter,) = world.topics["t.dead"]
    assert letter.value is None and b"only offset 0 of the mailbox" in dict(letter.headers)["actor-error"]


@pytest.mark.parametrize(
    "message", [{"Leave": {"session": "s"}}, {"Lapse": {}}, {"Expire": {"expires_at": "2000-01-01T00:00:00Z"}}]
)
def test_messages_for_a_stranger_leave_no_row_in_a_flock(message):
    harness = Harness()
    harness.handle(1, Leave={"session": "s"})
    assert harness.handle(2, **message) == "ok" and harness.state is None


@pytest.mark.full
def test_keys_that_resemble_those_of_kafka_connect_are_ordinary_keys(client, name):
    keys = ['{"actor_id":"x"}', '{"schema":{"type":"string"},"payload":"x"}', '"x"', "x", "NULL", "a,'\\", "e\u0301"]
    for total in (1, 2):
        with client.host(Account, name, partitions=1):
            assert [client.actor(name, key).ask(Add(1)) for key in keys] == [total] * len(keys)


@pytest.mark.full
def test_forged_headers_do_not_restart_the_shard(client, name, caplog):
    create_type(client, name, 1)
    client.produce(name, b"not JSON", "ann", headers={"dlog-expect-end": "0", "trace": "1"})
    client.produce(name, b"not JSON", "ann", headers={"dlog-expect-end": "1"})
    client.produce(name, GET, "ann", headers={"actor-request": "1", "actor-reply-to": f"{name}.replies.missing"})
    client.produce(name, {"$Spawn": {}}, "ann", headers={"actor-sender": "missing/x"})
    with client.host(Account, name):
        assert client.actor(name, "ann").ask({"Delete": {}}) is None
    headers = [each for _, each in eventually(lambda: dead_letters(client, name), until=lambda found: len(found) >= 4)]
    assert [each["actor-error-code"] for each in headers].count(b"undecodable") == 3 and len(headers) == 4
    assert headers[0]["trace"] == b"1" and "restart" not in caplog.text


@pytest.mark.full
def test_a_forged_supervisor_does_not_make_a_host_write_to_another_topic(client, name):
    victim = f"{name}-victim"
    for suffix in ("", "_state", "_shards"):
        client.admin.create_topic(victim + suffix, partitions=1)
    with client.host(Account, name, partitions=1):
        client.produce(name, {"$Spawn": {}}, "ann", headers={"actor-sender": f"{victim}/x"})
        assert error_of(client.actor(name, "ann"), {"Throw": {}})[0] == "failed"
        assert "is not an actor type" in error_of(client.actor(name, "ann"), {"Tell": victim})[1]
    assert client.admin._high_watermark(victim, 0) == 0
    with pytest.raises(UsageError, match="is not a mailbox"):
        client.host(Account, victim)


@pytest.mark.full
def test_callers_ignore_the_reply_to_a_copy_of_their_request_id(node, client, name):
    """The copies go to a shard that runs, while the requests' shard waits for an operator."""
    create_type(client, name, 2)
    shard = partition_for("ann", 2)
    other = next(key for key in "abcdefgh" if partition_for(key, 2) != shard)
    client.execute(f"INSERT INTO {name}_shards (shard, next_offset) VALUES ({shard}, 100)")
    command = [BINARY, "actor", "ask", name, "ann", "Get", "-b", node.address, "--timeout-ms", f"{PATIENCE_S}000"]
    future = client.actor(name, "ann").request(GET)
    with client.host(Account, name), subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        for request in eventually(lambda: list(client.consume(name)), until=lambda found: len(found) == 2):
            client.produce(name, {"Add": {"amount": 7}}, other, headers=request.headers())
        eventually(lambda: len(list(client.consume(f"{name}.replies"))), equals=2)
        eventually(lambda: client._look_up(f"SELECT 1 FROM {name}_shards WHERE status = 'failed'"))
        client.execute(f"UPDATE {name}_shards SET next_offset = 0, mailbox_id = NULL WHERE shard = {shard}")
        assert (future.result(), process.stdout.read()) == (0, "0\n")


@pytest.mark.full
def test_a_mailbox_rejects_a_message_that_expands_beyond_its_limit(node, client, name):
    create_type(client, name, 1)
    errors = []
    producer = Producer({"bootstrap.servers": node.address, "compression.type": "zstd", "message.max.bytes": 1 << 25})
    producer.produce(name, b" " * (5 << 20), "ann", on_delivery=lambda error, _: errors.append(error))
    producer.flush(PATIENCE_S)
    assert len(errors) == 1 and errors[0] is not None and client.admin.offsets(name) == {0: 0}


@pytest.mark.full
def test_members_renew_and_leave_after_a_deployed_type_has_been_deleted(client, name, monkeypatch):
    monkeypatch.setattr("dlog.actors.flocks._DEPLOYMENTS_AGE_MAX_S", 0)
    flock, diary = Flock(client, name), f"{name}_diary"
    with flock.host(partitions=1):
        with deploy(flock, Diary, diary, partitions=1):
            ann, bob = flock.join("ann", lease=3600), flock.join("bob", lease=3600)
        client.admin.delete_topic(diary)
        client.table(f"{name}_deployments").put("no type", {})
        client.actor(name, "ann").ask({"Renew": {"session": ann.session}})
        with ann, bob, flock.join("eve"):
            pass
        eventually(flock.members, equals={})
    assert dead_letters(client, name) == []
