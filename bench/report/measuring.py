"""Measures the same operations on DLog and on one peer. rendering.METHOD defines the figures."""

import contextlib
import dataclasses
import functools
import math
import os
import pathlib
import statistics
import threading
import time
from collections.abc import Callable

import sql_clients
from node import Node, child_cpu_s, children_of, exact_cpu_s, files_below
from resource_usage import bytes_in, evict_from_page_cache, proportional_mb
from workloads import DISK, LOAD_CPU, LOAD_MEMORY, START_CPU

DROP_CACHES = pathlib.Path("/proc/sys/vm/drop_caches")
IDLE_WAIT_S_MAX = 600
# Some caches are only built for a statement that has run three times.
WARM_UP_OPERATIONS_MIN = 5


class Failure(Exception):
    """DLog returned an error or a different result. The page reports this, unlike a failure of the peer."""


@dataclasses.dataclass(eq=False)
class Side:
    """`server` has `process`, `start`, `stop` and `close`. `data` is the directory of its files."""

    server: object
    data: pathlib.Path
    connect: Callable[[], object] | None = None
    await_ready: Callable[[], object] = lambda: None
    disk_bytes: Callable[[], int] | None = None
    idle_cores: float = 0.04

    @functools.cached_property
    def client(self):
        return self.connect()

    @property
    def pid(self) -> int:
        return self.server.process.pid

    def disconnect(self) -> None:
        if client := vars(self).pop("client", None):
            client.close()

    def close(self) -> None:
        self.disconnect()
        self.server.close()


def node_side(node: Node) -> Side:
    return Side(node, node.data, lambda: sql_clients.connect(node))


def has_running_thread(pid: int) -> bool:
    """A thread that waits for a CPU or for the disk has work to do, although it uses no CPU time."""
    for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
        with contextlib.suppress(OSError):  # The thread has just ended.
            if stat.read_text().rpartition(")")[2].split()[0] in "RD":
                return True
    return any(map(has_running_thread, children_of(pid)))


def idle_cpu_s(side: Side, quiet_s: float) -> float:
    """Waits until the server is idle for `quiet_s`, and returns its CPU time at the start of that period."""
    deadline, used = time.monotonic() + IDLE_WAIT_S_MAX, exact_cpu_s(side.pid)
    while time.monotonic() < deadline:
        time.sleep(quiet_s)
        before, used = used, exact_cpu_s(side.pid)
        if used - before < side.idle_cores * quiet_s and not has_running_thread(side.pid):
            return before
    raise TimeoutError(f"the server is still busy after {IDLE_WAIT_S_MAX} s")


@contextlib.contextmanager
def memory_samples(pid: int):
    """Yields a list that receives the server's memory in MB, five times a second and at the end."""
    samples, is_over = [], threading.Event()

    def sample() -> None:
        while not is_over.wait(0.2):
            samples.append(proportional_mb(pid))

    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        yield samples
    finally:
        is_over.set()
        sampler.join()
        samples.append(proportional_mb(pid))


def is_equal(ours, theirs) -> bool:
    """Embedded peers return text, and sums of floats depend on their order, so fractions may differ by rounding."""
    if isinstance(ours, list | tuple) and isinstance(theirs, list | tuple):
        return len(ours) == len(theirs) and all(map(is_equal, ours, theirs))
    ours, theirs = ("" if value is None else str(value) for value in (ours, theirs))
    if ours != theirs and "." in ours + theirs:
        with contextlib.suppress(ValueError):
            return math.isclose(float(ours), float(theirs), rel_tol=1e-9)
    return ours == theirs


def rounded(value: float) -> float:
    return float(f"{value:.4g}")


@dataclasses.dataclass(frozen=True)
class Rounds:
    """Each round has at least `operations` and lasts at least `seconds`. With no durations, both sides do the same."""

    count: int = 3
    seconds: float = 0.7
    operations: int = 1
    warm_up_s: float = 1


@dataclasses.dataclass(frozen=True)
class Sample:
    """The times are per operation."""

    results: list
    cpu_ms: float
    elapsed_ms: float
    memory_mb: float


class Comparison:
    """One workload at one size. Each figure in `totals` and `cases` is a pair: DLog's value and the peer's."""

    def __init__(self, directory: pathlib.Path, is_quick: bool, closing: contextlib.ExitStack):
        self.directory, self.is_quick, self.closing = directory, is_quick, closing
        self.sides: list[Side] = []
        self.peer_version = ""
        self.totals: dict[str, list] = {}
        self.cases: dict[str, dict[str, list]] = {}
        self.starts_cpu_s: list[list[float]] = []
        # A quick run only checks the workload, so it spares the other processes of the machine.
        self.drops_page_cache = not is_quick

    def add(self, side: Side) -> Side:
        """DLog comes first."""
        self.closing.callback(side.close)
        self.sides.append(side)
        side.await_ready()
        return side

    def sample(self, side: Side, operate: Callable[[], list], quiet_s: float = 0.25) -> Sample:
        try:
            with memory_samples(side.pid) as memory:
                cpu_s, began = exact_cpu_s(side.pid), time.monotonic()
                results = operate()
                elapsed_s = time.monotonic() - began
                cpu_s = idle_cpu_s(side, quiet_s) - cpu_s
        except Exception as error:
            if side is self.sides[0]:
                raise Failure(f"{type(error).__name__}: {error}") from error
            raise
        return Sample(results, 1000 * cpu_s / len(results), 1000 * elapsed_s / len(results), max(memory))

    def load(self, ours: Callable[[], object], theirs: Callable[[], object], counts_tools: bool = False) -> None:
        """`counts_tools` adds the CPU time of the programs that `ours` runs, if they do part of the server's work."""
        before_s = child_cpu_s()
        samples = [self.sample(side, lambda: [load()], quiet_s=3) for side, load in zip(self.sides, (ours, theirs))]
        tools_s = child_cpu_s() - before_s if counts_tools else 0
        self.record(LOAD_CPU, samples[0].cpu_ms / 1000 + tools_s, samples[1].cpu_ms / 1000)
        self.record(LOAD_MEMORY, *(sample.memory_mb for sample in samples))
        self.record(DISK, *((side.disk_bytes() if side.disk_bytes else bytes_in(side.data)) / 1e6
                            for side in self.sides))

    def record(self, name: str, ours: float, theirs: float | None = None) -> None:
        self.totals[name] = [rounded(ours), theirs and rounded(theirs)]
        print(f"    {name}: {self.totals[name]}", flush=True)

    def check(self, what: str, ours, theirs) -> None:
        if not is_equal(ours, theirs):
            raise Failure(f"{what}: DLog's result is {ours!s:.200}, and the peer's is {theirs!s:.200}")

    def restart(self, side: Side) -> float:
        """Returns the CPU time from the start of the process until it is idle."""
        side.disconnect()
        side.server.stop()
        evict_from_page_cache(files_below(side.data))
        if self.drops_page_cache:
            try:
                os.sync()
                DROP_CACHES.write_text("1")
            except OSError:
                self.drops_page_cache = False
        side.server.start()
        side.await_ready()
        return idle_cpu_s(side, 0.25)

    def measure(self, case: str, ours: Callable, theirs: Callable | None = None, rounds: Rounds = Rounds(),
                prepare: Callable[[Side, int], object] | None = None) -> None:
        """Measures an operation cold, and then warm in rounds in which the sides take turns.

        `ours(side, seed)` and `theirs(side, seed)` must return equal results for equal seeds. `prepare(side, n)`
        runs before the warm-up (n = 1) and before each warm round, and is not measured.
        """
        if self.is_quick:
            rounds = Rounds(1, min(rounds.seconds, 0.1), min(rounds.operations, 20), min(rounds.warm_up_s, 0.1))
        operations = dict(zip(self.sides, (ours, theirs or ours), strict=True))

        def run_round(side: Side, number: int, count_min: int, seconds: float) -> Sample:
            def operate() -> list:
                results, end = [], time.monotonic() + seconds
                while len(results) < count_min or time.monotonic() < end:
                    results.append(operations[side](side, number * 1_000_000 + len(results)))
                return results

            if prepare and number > 0:
                prepare(side, number)
            return self.sample(side, operate)

        starts, cold = [], []
        for side in self.sides:
            starts.append(self.totals[START_CPU][len(starts)] if self.is_quick and self.cases else self.restart(side))
            cold.append(run_round(side, 0, 1, 0))
        count = rounds.operations
        warm_up = [run_round(side, 1, max(count, WARM_UP_OPERATIONS_MIN), rounds.warm_up_s) for side in self.sides]
        warm = [[run_round(side, 2 + n, count, rounds.seconds) for side in self.sides] for n in range(rounds.count)]
        for pair in (cold, warm_up, *warm):
            for our_result, their_result in zip(pair[0].results, pair[1].results):
                self.check(case, our_result, their_result)
        self.starts_cpu_s.append(starts)
        self.totals[START_CPU] = [rounded(statistics.median(values)) for values in zip(*self.starts_cpu_s)]
        self.record_case(case, cold, warm_up, warm)

    def record_case(self, case: str, cold: list[Sample], warm_up: list[Sample], warm: list[list[Sample]]) -> None:
        ratios = [ours.cpu_ms / theirs.cpu_ms for ours, theirs in warm]
        figures = {
            "warm_cpu_ms": [statistics.median(sample.cpu_ms for sample in side) for side in zip(*warm)],
            "warm_ratio_range": [min(ratios), max(ratios)],
            "warm_elapsed_ms": [statistics.median(sample.elapsed_ms for sample in side) for side in zip(*warm)],
            "cold_cpu_ms": [sample.cpu_ms for sample in cold],
            "cold_elapsed_ms": [sample.elapsed_ms for sample in cold],
            "memory_mb": [max(sample.memory_mb for sample in side) for side in zip(cold, warm_up, *warm)],
        }
        self.cases[case] = figures = {name: list(map(rounded, pair)) for name, pair in figures.items()}
        print(f"    {case}, CPU ms: warm {figures['warm_cpu_ms']}, cold {figures['cold_cpu_ms']}", flush=True)
