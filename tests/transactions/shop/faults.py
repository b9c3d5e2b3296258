"""Faults. Each is a context manager that injects the fault into one node, and heals it on exit."""

import contextlib
import os
import signal

from node import suspend

from shop.runner import Shop
from shop.workload import Client


@contextlib.contextmanager
def kill(shop: Shop, victim: int):
    shop.cluster.nodes[victim].kill()
    yield
    shop.cluster.nodes[victim].start()


@contextlib.contextmanager
def freeze(shop: Shop, victim: int):
    """The node resumes with sessions, locks and leaderships that the others have taken from it."""
    suspend(shop.cluster.nodes[victim].pid)
    yield
    os.kill(shop.cluster.nodes[victim].pid, signal.SIGCONT)


@contextlib.contextmanager
def partition(shop: Shop, victim: int):
    """Clients still reach the node. Needs a SeparateCluster, like the one-way partitions."""
    shop.cluster.cut(victim)
    yield
    shop.cluster.join(victim)


@contextlib.contextmanager
def drop_outgoing(shop: Shop, victim: int):
    shop.cluster.one_way("add", victim, is_mute=True)
    yield
    shop.cluster.one_way("delete", victim, is_mute=True)


@contextlib.contextmanager
def drop_incoming(shop: Shop, victim: int):
    shop.cluster.one_way("add", victim, is_mute=False)
    yield
    shop.cluster.one_way("delete", victim, is_mute=False)


@contextlib.contextmanager
def lose(shop: Shop, victim: int):
    """The node stays dead, so this must be the last fault of a run."""
    with contextlib.closing(Client(shop, "loss")) as client, contextlib.ExitStack() as hooks:
        for workload in shop.workloads:
            hooks.enter_context(workload.around_node_loss(client, victim))
        shop.cluster.nodes[victim].kill()
        shop.lost.add(victim)
    yield


NETWORK_FAULTS = (partition, drop_outgoing, drop_incoming)
