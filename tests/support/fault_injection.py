"""The faults of a cluster of real processes.

A fault is a context manager of (cluster, victim, rng). It injects the fault, yields the nodes whose clients must still
be served, and heals the fault on exit. The annotation of `cluster` is the harness that it needs.
"""

import concurrent.futures
import contextlib
import os
import random
import shutil
import signal
import threading
import time
from collections.abc import Callable, Iterable

from machines import MachineCluster
from networks import SeparateCluster
from node import NodeCluster, children_of, files_below, suspend

Fault = Callable[[NodeCluster, int, random.Random], contextlib.AbstractContextManager[set[int]]]
FAULTS: dict[str, Fault] = {}
HOUR_S = 3600


def fault(function: Callable) -> Fault:
    FAULTS[function.__name__] = contextlib.contextmanager(function)
    return FAULTS[function.__name__]


def others(cluster: NodeCluster, victim: int) -> set[int]:
    return set(cluster.nodes) - {victim}


@contextlib.contextmanager
def repeating(action: Callable[[], None], pause_s: float):
    """Calls `action` at once, and then again after each pause. Its exception is raised on exit."""
    ends = threading.Event()

    def repeat() -> None:
        while not ends.wait(pause_s):
            action()

    action()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        repetition = pool.submit(repeat)
        try:
            yield
        finally:
            ends.set()
        repetition.result()


def start_all(cluster: NodeCluster) -> None:
    """No node becomes ready before a majority runs."""
    for node in cluster.nodes.values():
        node.start(wait_s=0)
    for node in cluster.nodes.values():
        node.wait_until_ready()


@fault
def no_fault(cluster: NodeCluster, victim: int, rng: random.Random):
    """The baseline for measurements."""
    yield set(cluster.nodes)


# Processes


@fault
def kill(cluster: NodeCluster, victim: int, rng: random.Random):
    cluster.nodes[victim].kill()
    yield others(cluster, victim)
    cluster.nodes[victim].start()


@fault
def kill_all(cluster: NodeCluster, victim: int, rng: random.Random):
    for node in cluster.nodes.values():
        node.kill()
    yield set()
    start_all(cluster)


@fault
def kill_engines(cluster: NodeCluster, victim: int, rng: random.Random):
    def kill_children() -> None:
        for pid in children_of(cluster.nodes[victim].pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    with repeating(kill_children, rng.uniform(2, 4)):
        yield others(cluster, victim)


@fault
def restart(cluster: NodeCluster, victim: int, rng: random.Random):
    assert cluster.nodes[victim].stop() == 0
    yield others(cluster, victim)
    cluster.nodes[victim].start()


@fault
def freeze(cluster: NodeCluster, victim: int, rng: random.Random):
    """The node resumes with sessions, locks and leaderships that the others have taken from it."""
    suspend(cluster.nodes[victim].pid)
    yield others(cluster, victim)
    os.kill(cluster.nodes[victim].pid, signal.SIGCONT)


# Networks. Clients still reach every node, except under `unplug`.


@contextlib.contextmanager
def dropping(cluster: SeparateCluster, senders: Iterable[int], receivers: Iterable[int]):
    paths = [(sender, receiver) for sender in senders for receiver in receivers]
    for path in paths:
        cluster.blackhole("add", *path)
    yield
    for path in paths:
        cluster.blackhole("delete", *path)


@fault
def partition(cluster: SeparateCluster, victim: int, rng: random.Random):
    cluster.cut(victim)
    yield others(cluster, victim)
    cluster.join(victim)


@fault
def drop_outgoing(cluster: SeparateCluster, victim: int, rng: random.Random):
    with dropping(cluster, [victim], others(cluster, victim)):
        yield others(cluster, victim)


@fault
def drop_incoming(cluster: SeparateCluster, victim: int, rng: random.Random):
    with dropping(cluster, others(cluster, victim), [victim]):
        yield others(cluster, victim)


@fault
def break_link(cluster: SeparateCluster, victim: int, rng: random.Random):
    """Both ends still reach a majority, so they must serve too."""
    peer = rng.choice(sorted(others(cluster, victim)))
    with dropping(cluster, [victim], [peer]), dropping(cluster, [peer], [victim]):
        yield set(cluster.nodes)


@fault
def flap_links(cluster: SeparateCluster, victim: int, rng: random.Random):
    """Links of all nodes fail for about as long as an election takes."""

    def flap() -> None:
        one, *peers = rng.sample(list(cluster.nodes), rng.randint(2, len(cluster.nodes)))
        with dropping(cluster, [one], peers), dropping(cluster, peers, [one]):
            time.sleep(rng.uniform(0.2, 1.2))

    with repeating(flap, rng.uniform(0.5, 1.5)):
        yield set()


@fault
def lose_packets(cluster: SeparateCluster, victim: int, rng: random.Random):
    cluster.filter(victim, "numgen random mod 100 < 10")
    yield others(cluster, victim)
    cluster.filter(victim, None)


@fault
def drop_large_packets(cluster: SeparateCluster, victim: int, rng: random.Random):
    """An MTU black hole: connections open, and small messages pass."""
    cluster.filter(victim, "meta length > 600")
    for number in others(cluster, victim):
        cluster.filter(number, f"ip saddr {cluster.address('peers', victim)} meta length > 600")
    yield others(cluster, victim)
    for number in cluster.nodes:
        cluster.filter(number, None)


@fault
def firewall(cluster: SeparateCluster, victim: int, rng: random.Random):
    """The node's own connections work, so it sends heartbeats but receives none."""
    cluster.filter(victim, f"tcp dport {cluster.addresses[victim].rpartition(':')[2]}")
    yield others(cluster, victim)
    cluster.filter(victim, None)


@fault
def unplug(cluster: SeparateCluster, victim: int, rng: random.Random):
    """The machine vanishes for clients too, and nothing resets its connections."""
    for plane in ("clients", "peers"):
        cluster.cut(victim, plane)
    yield others(cluster, victim)
    for plane in ("clients", "peers"):
        cluster.join(victim, plane)


# Clocks


@fault
def clock_ahead(cluster: MachineCluster, victim: int, rng: random.Random):
    """The offset exceeds the default retention of seven days."""
    cluster.shift_clock(victim, 8 * 24 * HOUR_S)
    yield set(cluster.nodes)
    cluster.shift_clock(victim, 0)


@fault
def clock_behind(cluster: MachineCluster, victim: int, rng: random.Random):
    """The offset exceeds the hour by which a record's timestamp may be ahead of the broker."""
    cluster.shift_clock(victim, -2 * HOUR_S)
    yield set(cluster.nodes)
    cluster.shift_clock(victim, 0)


@fault
def strobe_clocks(cluster: MachineCluster, victim: int, rng: random.Random):
    with repeating(lambda: cluster.shift_clock(rng.choice(list(cluster.nodes)), rng.randint(-200, 200)), 0.2):
        yield set(cluster.nodes)
    for number in cluster.nodes:
        cluster.shift_clock(number, 0)


# Disks


def cut_power(cluster: MachineCluster, numbers: Iterable[int]) -> None:
    # A node that ran on would see I/O errors, which a power loss does not cause.
    for number in numbers:
        suspend(cluster.nodes[number].pid)
    for number in numbers:
        cluster.disks[number].fail()
    for number in numbers:
        cluster.nodes[number].kill()
        cluster.disks[number].remount()


@fault
def power_loss(cluster: MachineCluster, victim: int, rng: random.Random):
    cut_power(cluster, [victim])
    yield others(cluster, victim)
    cluster.nodes[victim].start()


@fault
def power_loss_of_all(cluster: MachineCluster, victim: int, rng: random.Random):
    cut_power(cluster, cluster.nodes)
    yield set()
    start_all(cluster)


@fault
def fill_disk(cluster: MachineCluster, victim: int, rng: random.Random):
    # The node frees space when it runs out, so the disk is filled again and again.
    with repeating(cluster.disks[victim].fill, 0.5):
        yield others(cluster, victim)
    cluster.disks[victim].ballast.unlink()


@fault
def stall_disk(cluster: MachineCluster, victim: int, rng: random.Random):
    cluster.disks[victim].freeze()
    yield others(cluster, victim)
    cluster.disks[victim].thaw()


@fault
def fail_disk(cluster: MachineCluster, victim: int, rng: random.Random):
    """Every access fails with EIO, until the machine is rebooted."""
    cluster.disks[victim].fail()
    yield others(cluster, victim)
    cluster.nodes[victim].kill()
    cluster.disks[victim].remount()
    cluster.nodes[victim].start()


@fault
def replace_disk(cluster: NodeCluster, victim: int, rng: random.Random):
    cluster.nodes[victim].kill()
    for path in cluster.nodes[victim].data.iterdir():  # The directory itself may be a mount point.
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    yield others(cluster, victim)
    cluster.nodes[victim].start()


@fault
def flip_bits(cluster: NodeCluster, victim: int, rng: random.Random):
    """Flips one bit in half of the partitions' files, except those of the metadata log. Nothing heals them here."""
    node = cluster.nodes[victim]
    node.kill()
    for path in sorted(files_below(node.data / "topics")):
        if "__cluster_metadata" not in str(path) and path.stat().st_size > 0 and rng.random() < 0.5:
            with path.open("r+b") as file:
                position = rng.randrange(path.stat().st_size)
                os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, position)[0] ^ 1]), position)
    node.start()
    yield others(cluster, victim)
