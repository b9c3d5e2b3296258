"""Runs the shop for nemesis: each fault lasts for a given time, and the pauses of the probes are measured.

1. Leaders return to their preferred nodes, because an earlier victim would otherwise lead nothing.
2. The fault lasts for its time, and then until each probe of the healthy nodes has completed another step.
3. After it is healed, each foreground client completes a step, and all replicas catch up. Faults thus never overlap.
"""

import contextlib
import dataclasses
import itertools
import time
from collections.abc import Iterable

from fault_injection import Fault
from node import CRASH_SIGNALS
from waiting import eventually

from shop.runner import RECOVERY_S, Plan, Shop
from shop.workload import Client, CommandError, Role, command

# Under a fault of one node or link, a client of the healthy nodes pauses at most this long beyond its own timeout.
PAUSE_S_MAX = 5


@dataclasses.dataclass(frozen=True)
class TimedPlan(Plan):
    fault_s: float
    deadline: float  # No fault but the first starts after this time.


@dataclasses.dataclass(frozen=True)
class Pause:
    fault: str
    probe: str
    seconds: float
    timeout_s: float

    @property
    def is_too_long(self) -> bool:
        return self.seconds > self.timeout_s + PAUSE_S_MAX

    def __str__(self) -> str:
        return f"{self.probe} {self.seconds:4.1f}{'!' if self.is_too_long else ' '}"


def longest_gap(times: Iterable[float], begin: float, end: float) -> float:
    """Returns the longest part of a period that contains none of the ascending `times`."""
    inside = [begin, *(one for one in times if begin < one < end), end]
    return max(later - earlier for earlier, later in itertools.pairwise(inside))


def longest_by_probe(pauses: Iterable[Pause]) -> str:
    longest = {pause.probe: pause for pause in sorted(pauses, key=lambda pause: (pause.probe, pause.seconds))}
    return " ".join(map(str, longest.values()))


class TimedShop(Shop):
    def __init__(self, *arguments, period_s: float):
        super().__init__(*arguments)
        self.period_s = period_s
        self.pauses: list[Pause] = []

    def pause(self, role: Role, pause_s: float) -> None:
        """All clients but the probes start their steps together, so that they conflict even under a light load."""
        to_next_period = -(time.monotonic() + pause_s) % self.period_s
        super().pause(role, pause_s + (0 if role.timeout_s else to_next_period))

    def inject_faults(self, plan: TimedPlan) -> None:
        for fault in plan.faults:
            victim = self.random.choice(list(self.cluster.nodes))
            with contextlib.suppress(CommandError):  # It fails if a leader cannot move yet.
                command("cluster", "balance", "--bootstrap", self.cluster.bootstrap)
            self.await_steps(self.probes(set(self.cluster.nodes)), 1, since=time.monotonic())
            self.inject(fault, victim, plan.fault_s)
            if self.history.stalls or time.monotonic() > plan.deadline:
                return

    def probes(self, served: set[int]) -> list[Client]:
        """A Kafka client has no home, and must be served as long as any node must serve."""
        return [client for client in self.clients if client.role.timeout_s and served
                and (client.role.home in served or not client.role.is_on_every_node)]

    def inject(self, fault: Fault, victim: int, fault_s: float) -> None:
        name, begin = f"{fault.__name__} of node {victim}", time.monotonic()
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {begin:9.1f} {name:29}", end=" ", flush=True)
        with fault(self.cluster, victim, self.random) as served:
            time.sleep(fault_s)
            with self.recording_stall(f"during {name}"):
                self.await_steps(self.probes(served), 1, since=time.monotonic(), wait_s=RECOVERY_S)
            # Healing may restart a node, which would hide its crash.
            self.history.stalls += [f"during {name}: node {number} has crashed" for number, node in
                                    self.cluster.nodes.items() if -(node.process.poll() or 0) in CRASH_SIGNALS]
            healing = time.monotonic()
        with self.recording_stall(f"after {name}"):
            self.await_steps(self.foreground, 1, since=time.monotonic(), wait_s=RECOVERY_S)
            eventually(lambda: command("cluster", "status", "--wait", "--bootstrap", self.cluster.bootstrap),
                       "all replicas are in sync", ignoring=CommandError, wait_s=RECOVERY_S)
        # The victim's return must not disturb the others either.
        end = time.monotonic()
        pauses = [Pause(fault.__name__, probe.role.step.__name__, longest_gap(probe.completion_times, begin, end),
                        probe.role.timeout_s) for probe in self.probes(served)]
        self.pauses += pauses
        print(f"recovery {end - healing:4.1f}  {longest_by_probe(pauses)}", flush=True)
