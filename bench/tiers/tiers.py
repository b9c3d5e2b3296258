"""What tiered storage costs, on DLog and on Apache Kafka with its LocalTieredStorage plug-in, in alternating rounds.

Both brokers tier to a directory. DLog also hashes and syncs what it uploads, and verifies what it downloads; the
plug-in does neither. Files are evicted from the page cache before they are read.

cost: the broker's CPU-seconds per GB, less what it uses at rest. Up is from enabling tiering on a full topic until its
records have left the disk. Down is one consumer that reads them all from the store.

latency: the p99 of small produce requests at a fixed rate, once with plain topics and once with tiered ones. During
"uploads" another topic takes a steady load. During "cold reads" a consumer reads another topic's history at a fixed
rate, from the disk or from the store. With --read-mb 0 it reads as fast as it can, which on few cores mostly measures
the lack of CPU. In both cases, neither the plain nor the tiered topics delete local segments during a run.

memory: DLog only. See list_memory.py.
"""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
for path in ("tests/support", "bench/kafka", "bench/compaction"):
    sys.path.insert(0, str(ROOT / path))

import generator  # noqa: E402
import list_memory  # noqa: E402
from brokers import DURABILITY, Broker  # noqa: E402
from compaction import compare, cpu_rate_at_rest, print_spread  # noqa: E402
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic  # noqa: E402
from node import files_below  # noqa: E402
from waiting import eventually  # noqa: E402

PLUG_IN = ROOT / ".cache/jars/tiered-storage"
RECORD_BYTES = 1000
BULK = ["--record-size", RECORD_BYTES, "--batch-records", 64]
TIERED = {"remote.storage.enable": "true"}
REMOTE_ONLY = TIERED | {"local.retention.ms": "1000"}


def tier_settings(kind: str, store: pathlib.Path) -> dict[str, str]:
    """Returns what enables tiering, and shortens the waits before an upload and before local retention."""
    if kind == "dlog":
        waits = {"tier-segment-ms": "5000", "tier-delete-delay-ms": "4000", "log-retention-check-interval-ms": "1000"}
        return {"tier": store.as_uri(), **waits}
    if not any(PLUG_IN.glob("*.jar")):
        raise RuntimeError("Kafka's LocalTieredStorage plug-in is missing: ./dev setup bench")
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        "remote.log.storage.manager.class.path": f"{PLUG_IN}/*",
        "rsm.config.dir": str(store),
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
        "rlmm.config.remote.log.metadata.topic.min.isr": "1",
        "remote.log.manager.task.interval.ms": "1000",
        "log.retention.check.interval.ms": "1000",
        "log.initial.task.delay.ms": "1000",
    }


def evict(folder: pathlib.Path) -> None:
    for file in files_below(folder, "*.log"):
        with contextlib.suppress(FileNotFoundError), file.open("rb") as opened:
            os.fdatasync(opened.fileno())
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def log_bytes(folder: pathlib.Path, topic: str = "") -> int:
    total = 0
    for file in files_below(folder, "*.log"):
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_size if topic in str(file) else 0
    return total


class TieredBroker(Broker):
    def __init__(self, kind: str, folder: pathlib.Path, options: argparse.Namespace):
        self.options = options
        self.store = folder / f"{kind}-store"
        self.store.mkdir()
        super().__init__(kind, folder / kind, tier_settings(kind, self.store))

    @contextlib.contextmanager
    def topic(self, config: dict[str, str]) -> Iterator[str]:
        name = f"t-{uuid.uuid4().hex[:8]}"
        config = DURABILITY[self.kind][self.options.durability] | config
        self.admin.create_topics([NewTopic(name, 1, 1, config=config)])[name].result(60)
        eventually(lambda: self.has_leaders(name, 1), f"{name} has a leader")
        yield name
        self.delete(name)

    def load(self, mode: str, topic: str, *words: object) -> dict:
        texts = [str(word) for word in words]
        return generator.run(self.options.programs, mode, self.server.bootstrap, topic, self.server.pid, texts)

    def move_to_store(self, topic: str) -> None:
        entries = [ConfigEntry(*one, incremental_operation=AlterConfigOpType.SET) for one in REMOTE_ONLY.items()]
        resource = ConfigResource("topic", topic, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result(60)
        eventually(lambda: log_bytes(self.folder, topic), f"{topic} leaves the disk", equals=0, interval_s=0.25)


def measure_cost(broker: TieredBroker, mb: int) -> dict[str, float]:
    records = mb * 1_000_000 // RECORD_BYTES
    with broker.topic({}) as topic:
        broker.load("produce", topic, *BULK, "--records", records)
        evict(broker.folder)
        gb = log_bytes(broker.folder, topic) / 1e9
        # The work that is left from producing, and from deleting the previous topic, is not part of the upload.
        time.sleep(3)
        at_rest = cpu_rate_at_rest(broker)

        def cost_of(work: Callable[[], object]) -> tuple[float, float]:
            before, began = broker.cpu_s(), time.monotonic()
            work()
            seconds = time.monotonic() - began
            return max(broker.cpu_s() - before - at_rest * seconds, 0.01) / gb, seconds

        up, _ = cost_of(lambda: broker.move_to_store(topic))
        evict(broker.store)
        time.sleep(3)  # Kafka unlinks the local files a second after it has dropped them.
        down, seconds = cost_of(lambda: broker.load("consume", topic, *BULK, "--records", records))
    return {"up s/GB": up, "down s/GB": down, "down MB/s": gb * 1000 / seconds}


def p99_beside(broker: TieredBroker, config: dict[str, str], work: Callable[[], object]) -> float:
    """Returns the p99 in milliseconds of a new topic with `config`, while `work` is repeated."""
    rate, seconds = broker.options.rate, broker.options.seconds
    words = ["--record-size", 100, "--batch-records", 1, "--in-flight", 64, "--rate", rate, "--warmup", rate]
    is_done = threading.Event()

    def repeat() -> None:
        while not is_done.is_set():
            work()

    with broker.topic(config) as topic, concurrent.futures.ThreadPoolExecutor(1) as aside:
        background = aside.submit(repeat)
        try:
            p99 = broker.load("produce", topic, *words, "--records", int(rate * seconds))["p99_ms"]
        finally:
            is_done.set()
        background.result()
    return p99


def p99_during_uploads(broker: TieredBroker, config: dict[str, str]) -> float:
    rate = broker.options.load_mb * 1_000_000 // RECORD_BYTES
    words = [*BULK, "--rate", rate, "--records", int(rate * (broker.options.seconds + 2))]
    # Kafka uploads only closed segments, so they get the size of DLog's remote segments.
    with broker.topic(config | {"segment.bytes": str(64 << 20)}) as topic:
        return p99_beside(broker, config, lambda: broker.load("produce", topic, *words))


def p99_during_cold_reads(broker: TieredBroker, config: dict[str, str]) -> float:
    words = [*BULK, "--records", broker.options.mb * 1_000_000 // RECORD_BYTES]
    rate = broker.options.read_mb * 1_000_000 // RECORD_BYTES
    with broker.topic({}) as topic:
        broker.load("produce", topic, *words)
        if config:
            broker.move_to_store(topic)
        evict(broker.store if config else broker.folder)

        def read() -> None:
            broker.load("consume", topic, *words, *(["--rate", rate] if rate else []))
            evict(broker.store if config else broker.folder)

        return p99_beside(broker, config, read)


def measure_latency(broker: TieredBroker, p99_of: Callable[[TieredBroker, dict[str, str]], float]) -> dict[str, float]:
    def settled_p99(config: dict[str, str]) -> float:
        if broker.kind == "dlog":
            eventually(lambda: log_bytes(broker.store), "the previous run's objects are deleted", equals=0)
        os.sync()
        return p99_of(broker, config)

    plain, tiered = settled_p99({}), settled_p99(TIERED)
    return {"plain ms": plain, "tiered ms": tiered, "tiered/plain": tiered / plain}


def compare_brokers(brokers: dict[str, TieredBroker], options: argparse.Namespace) -> None:
    for broker in brokers.values():  # This warms the JVM, and creates both brokers' internal topics.
        measure_cost(broker, min(options.mb, 500))
    if "cost" in options.what:
        found = compare(brokers, options.rounds, "cost", lambda broker: measure_cost(broker, options.mb))
        print_spread("cost", found, ["up s/GB", "down s/GB", "down MB/s"], ["up s/GB", "down s/GB"])
    if "latency" in options.what:
        for broker in brokers.values():  # Small requests need their own warm-up.
            p99_during_uploads(broker, TIERED)
        for name, p99_of in (("p99, uploads", p99_during_uploads), ("p99, cold reads", p99_during_cold_reads)):
            found = compare(brokers, options.rounds, name, lambda broker, of=p99_of: measure_latency(broker, of))
            print_spread(name, found, ["plain ms", "tiered ms", "tiered/plain"], [])


def main() -> None:
    parts = ["cost", "latency", "memory"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="*", default=parts, help="any of cost, latency and memory; by default all")
    parser.add_argument("--programs", type=pathlib.Path, required=True)
    parser.add_argument("--brokers", default="dlog,kafka")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mb", type=int, default=1000, help="of each topic that is read; DLog's cache has 268")
    parser.add_argument("--durability", choices=["cache", "sync"], default="cache")
    parser.add_argument("--rate", type=int, default=2000, help="latency: requests per second")
    parser.add_argument("--seconds", type=float, default=15, help="latency: of each run")
    parser.add_argument("--load-mb", type=int, default=50, help="latency: MB per second during uploads")
    parser.add_argument("--read-mb", type=int, default=100, help="latency: MB per second of cold reads; 0: no limit")
    parser.add_argument("--segments", type=int, default=1_000_000, help="memory: listed remote segments")
    parser.add_argument("--partitions", default="10,1000", help="memory: partitions that share the segments")
    options = parser.parse_args()
    if unknown := set(options.what) - set(parts):
        parser.error(f"unknown part: {', '.join(unknown)}")
    if set(options.what) - {"memory"}:
        with contextlib.ExitStack() as stack:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-tiers-")))
            brokers = {
                kind: stack.enter_context(contextlib.closing(TieredBroker(kind, folder, options)))
                for kind in options.brokers.split(",")
            }
            compare_brokers(brokers, options)
    if "memory" in options.what:
        for partitions in map(int, options.partitions.split(",")):
            list_memory.report(options.programs, options.segments, partitions)


if __name__ == "__main__":
    main()
