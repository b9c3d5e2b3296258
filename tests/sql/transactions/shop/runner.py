"""Runs workloads under faults, and returns the history.

Operation counts drive a run, not the clock, so a busy machine only makes it slower:

1. The workloads create their tables, and all clients start.
2. A calm period lasts until each foreground client has completed its steps.
3. A fault lasts until a transfer has committed in spite of it. After it is healed, each foreground client completes a
   step, which ends all transactions that the fault has touched. Steps 2 and 3 repeat for each fault. The last
   fault is the loss of a node for good.
4. The clients stop, and the workloads read their final state.
"""

import collections
import contextlib
import dataclasses
import pathlib
import random
import threading
import time
from collections.abc import Callable

import psycopg
from fault_injection import Fault, others
from histories import COMMITTED
from node import NodeCluster
from waiting import PATIENCE_S, eventually

from shop.history import History, Source
from shop.workload import Client, Role, Workload, connect

# The deadline for the first progress after a fault. It is below the shortest transaction timeout, 60 s, so that a
# cluster that only recovers by that timeout fails.
RECOVERY_S = 50
# A leader change may cost a serialization failure, so only faults may cause one.
SETTINGS = {"auto-leader-rebalance-enable": "false"}


@dataclasses.dataclass(frozen=True)
class Plan:
    faults: tuple[Fault, ...]
    calm_steps: int  # of each foreground client in each calm period
    background_steps: int  # of each background client in the whole run


class Shop:
    def __init__(self, cluster: NodeCluster, workloads: list[Workload], seed: int):
        self.cluster, self.workloads, self.seed = cluster, workloads, seed
        self.history = History()
        self.random = random.Random(seed)
        self.lost: set[int] = set()
        self.opened_ms = 0  # the cluster's time when all workloads were set up
        self.ends = threading.Event()
        self.clients = [
            Client(self, f"{type(workload).__name__}.{role.step.__name__} {number}", role)
            for workload in workloads
            for number, role in enumerate(self.placed_roles(workload))
        ]
        self.foreground = [client for client in self.clients if not client.role.is_background]

    def placed_roles(self, workload: Workload) -> list[Role]:
        return [dataclasses.replace(role, home=home) for role in workload.roles()
                for home in (self.cluster.nodes if role.is_on_every_node else [role.home])]

    def pause(self, role: Role, pause_s: float) -> None:
        """Each client calls this between its steps."""
        self.ends.wait(pause_s)

    @property
    def directory(self) -> pathlib.Path:
        return self.cluster.folder

    @property
    def copied(self) -> list[Workload]:
        return [workload for workload in self.workloads if workload.copied_topics]

    @property
    def copied_topics(self) -> str:
        return "|".join(workload.copied_topics for workload in self.copied)

    def run(self, plan: Plan) -> History:
        """Closes the cluster, and leaves the history in history.txt beside the nodes' directories."""
        try:
            with self.cluster:
                self.drive(plan)
        finally:
            # After a failure, the clients still have to stop the processes that they have started.
            self.ends.set()
            for client in self.clients:
                if client.thread.is_alive():
                    client.thread.join(PATIENCE_S)
            lines = (f"{one} until {one.end:.3f}: {one.outcome} {one.value}\n" for one in self.history.operations)
            (self.directory / "history.txt").write_text("".join(lines))
        return self.history

    def drive(self, plan: Plan) -> None:
        with connect(self.cluster.nodes[1]) as sql:
            for workload in self.workloads:
                workload.set_up(sql)
                workload.set_up_kafka(self.cluster)
            (self.opened_ms,) = sql.execute("SELECT epoch_ms(now())").fetchone()
        for client in self.clients:
            client.thread.start()
        self.await_steps(self.foreground, 1, since=0)
        eventually(lambda: self.run_calm_period(plan.calm_steps), "a period passes in which no node is suspected")
        self.inject_faults(plan)
        if self.history.stalls:
            # A restart ends what the node has left behind, so that the other checks still get a final state.
            for number in self.lost:
                self.cluster.nodes[number].start()
        self.await_steps(self.clients, plan.background_steps, since=0)
        self.ends.set()
        self.wait(lambda: [client.name for client in self.clients if client.thread.is_alive()], "all clients stop")
        with contextlib.closing(Client(self, "final")) as client:
            for workload in self.workloads:
                eventually(lambda workload=workload: workload.observe(client, client.session(), Source.FINAL),
                           "the final state is readable", equals=None, ignoring=psycopg.OperationalError)

    def inject_faults(self, plan: Plan) -> None:
        victims = list(self.cluster.nodes)
        self.random.shuffle(victims)
        for number, fault in enumerate((*plan.faults, self.lose)):
            victim = victims[number % len(victims)]
            name = f"{fault.__name__} of node {victim}"
            with fault(self.cluster, victim, self.random):
                begin = time.monotonic()
                with self.recording_stall(f"during {name}"):
                    self.await_transfer(since=begin)
            healed = time.monotonic()
            with self.recording_stall(f"after {name}"):
                self.await_steps(self.foreground, 1, since=healed, wait_s=RECOVERY_S)
            if self.history.stalls:
                return
            self.run_calm_period(plan.calm_steps)
            with self.recording_stall(f"after {name}"):
                self.await_steps([one for one in self.clients if one.role.follows_faults], 1, since=healed)

    @contextlib.contextmanager
    def lose(self, cluster: NodeCluster, victim: int, _rng: random.Random):
        with contextlib.closing(Client(self, "loss")) as client, contextlib.ExitStack() as hooks:
            for workload in self.workloads:
                hooks.enter_context(workload.around_node_loss(client, victim))
            cluster.nodes[victim].kill()
            self.lost.add(victim)
        yield others(cluster, victim)

    def run_calm_period(self, steps: int) -> bool:
        """Returns false if the period does not count, because the machine was so busy that a node seemed dead."""
        suspicions = self.suspicion_count()
        self.await_steps(self.foreground, 1, since=time.monotonic())
        begin = time.monotonic()
        self.await_steps(self.foreground, steps, since=begin)
        end = time.monotonic()
        # Nodes log asynchronously, so a suspicion within the period needs time to appear.
        self.await_steps(self.foreground, 1, since=end)
        if self.suspicion_count() != suspicions:
            return False
        self.history.calm_periods.append((begin, end))
        return True

    def suspicion_count(self) -> int:
        return sum(node.log.count("missed its heartbeats") for node in self.cluster.nodes.values())

    @contextlib.contextmanager
    def recording_stall(self, when: str):
        try:
            yield
        except AssertionError as timeout:
            self.history.stalls.append(f"{when}: {timeout}")

    def await_transfer(self, since: float) -> None:
        def obstacles() -> list[str]:
            transfers = [one for one in self.history.of("transfer") if one.begin >= since]
            if any(one.outcome == COMMITTED for one in transfers):
                return []
            return [str(one) for one in transfers[-3:]] or ["no transfer has begun"]

        self.wait(obstacles, "a transfer commits", RECOVERY_S)

    def await_steps(self, clients: list[Client], count: int, since: float, wait_s: float = PATIENCE_S) -> None:
        def laggards() -> list[str]:
            return [f"{one.name}: {one.last_error}" for one in clients if one.completed_since(since) < count]

        self.wait(laggards, f"each client completes {count} steps", wait_s)

    def wait(self, obstacles: Callable[[], list[str]], what: str, wait_s: float = PATIENCE_S) -> None:
        def probe() -> list[str]:
            for client in self.clients:
                if client.crash:
                    raise RuntimeError(f"client {client.name} has crashed") from client.crash
            return obstacles()

        eventually(probe, what, equals=[], wait_s=wait_s)


def summary(history: History) -> str:
    """Counts the operations by kind and result."""
    counts = collections.Counter(
        (one.kind, one.source.value if one.source else "", one.outcome, one.sqlstate or "")
        for one in history.operations
    )
    lines = [f"{count:6} {' '.join(filter(None, key))}" for key, count in sorted(counts.items())]
    return "\n".join([*lines, f"{len(history.calm_periods):6} calm periods"])
