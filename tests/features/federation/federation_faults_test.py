"""Federations under network partitions, kills of whole firms, and a member that runs twice."""

import concurrent.futures
import contextlib
import random
import shutil
import signal
import threading

import confluent_kafka
import pytest
from dlog_command import dlog_at
from federations import TOPIC, Federation, Firm
from networks import Networks
from selection import require_root
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full


def write_until(firm: Firm, stop: threading.Event) -> list[str]:
    producer = confluent_kafka.Producer({"bootstrap.servers": firm.node.bootstrap, "enable.idempotence": True,
                                         "log_level": 0})
    values, errors = [], []
    while not stop.wait(0.005):
        values.append(f"{firm.name}/{len(values)}")
        producer.produce(f"{TOPIC}.out", values[-1], on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(PATIENCE_S) == 0 and errors == []
    return values


@contextlib.contextmanager
def load(federation: Federation):
    """All firms write meanwhile. Afterwards each must have every acknowledged record, once and in order."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_until, firm, stop) for firm in federation.firms]
        try:
            yield
        finally:
            stop.set()
    written = [writer.result() for writer in writers]
    records = federation.agreed(sum(map(len, written)))
    for firm, values in zip(federation.firms, written):
        assert [record for record in records if record.startswith(firm.name)] == values
        assert firm.status()["evidence"] == [] and "journal lacks" not in firm.log


def await_progress(firm: Firm) -> None:
    height = firm.status()["height"]
    eventually(lambda: firm.status()["height"] > height + 3, f"{firm.name} decides more blocks")


def test_nothing_is_lost_when_nodes_and_members_are_killed_at_random(tmp_path):
    with Federation(tmp_path) as federation, load(federation):
        for _ in range(15):
            victims = random.sample(federation.firms, random.choice([1, 1, 2, 4]))
            print("killing", [firm.name for firm in victims])
            for firm in victims:
                firm.node.kill()
                if random.random() < 0.6:
                    firm.stop(signal.SIGKILL)
            for firm in victims:
                firm.node.start()
                if firm.process is None:
                    firm.start()
            await_progress(random.choice(federation.firms))


@pytest.mark.parametrize("consensus", ["tendermint", "pbft"])
def test_a_majority_continues_and_two_halves_wait(tmp_path, consensus):
    require_root("network namespaces")
    with contextlib.closing(Networks(4)) as networks:
        def place(number: int) -> dict:
            own = {"settings": {"anonymous-access": "true"}, "peer_host": networks.address("peers", number + 1)}
            return own | networks.place(number + 1)

        with Federation(tmp_path, settings={"consensus": consensus}, place=place) as federation, load(federation):
            await_progress(federation[0])
            for number in range(4):
                networks.cut(number + 1)
                await_progress(federation[number - 1])
                networks.join(number + 1)
                await_progress(federation[number])
            pairs = [(sender, receiver) for sender in (1, 2) for receiver in (3, 4)]
            for pair in pairs:
                networks.blackhole("add", *pair)
            for firm in federation.firms:
                eventually(lambda: "at most two thirds" in " ".join(firm.status()["problems"]))
            heights = [firm.status()["height"] for firm in federation.firms]
            assert max(heights) - min(heights) <= 1
            for pair in pairs:
                networks.blackhole("delete", *pair)


def test_a_member_moves_to_its_mirror_by_a_planned_failover(tmp_path):
    with Federation(tmp_path, settings={"block.idle.ms": 300, "clock.drift.ms": 2000}) as federation:
        old, new = federation[3], federation.add("second-site")
        shutil.copy(old.key_file, new.key_file)
        old.write("a", "b")
        federation.agreed(2)
        sites = ["--from", old.node.bootstrap, "--to", new.node.bootstrap]
        dlog_at(None, "mirror", *sites, "--once")
        dlog_at(None, "mirror", "failover", *sites)
        assert old.process.wait(PATIENCE_S) == 1
        old.process = None
        new.start("--restored")
        new.write("c")
        eventually(lambda: new.status()["state"], equals="voting")
        federation[0].stop()
        new.write("d")
        assert federation.agreed(4) == list("abcd") and new.status()["evidence"] == []


@pytest.mark.parametrize("choose", [min, max])
def test_a_key_that_runs_on_two_clusters_is_noticed_and_forks_nothing(tmp_path, choose):
    """The twin of the lowest key takes over the links. Those of the highest key's twin are closed as duplicates."""
    with Federation(tmp_path, settings={"block.idle.ms": 100}) as federation:
        original = choose(federation.firms, key=lambda firm: firm.key)
        others = [firm for firm in federation.firms if firm is not original]
        twin = federation.add("twin")
        shutil.copy(original.key_file, twin.key_file)
        original.write("original")
        federation.agreed(1)
        twin.start()
        eventually(lambda: "is its key in use elsewhere" in twin.log)
        for number in range(20):
            others[number % 3].write(str(number))
        federation.agreed(21)
