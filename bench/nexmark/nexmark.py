"""Nexmark's queries q0 to q8 in DLog, Flink SQL and Kafka Streams, in input records per CPU-second. See README.md."""

import argparse
import contextlib
import functools
import json
import operator
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from confluent_kafka import Producer  # noqa: E402
from engines import ENGINES, DLog, Peer, Run, statements  # noqa: E402
from events import Events, generate  # noqa: E402
from model import QUERIES, digest  # noqa: E402
from node import Node  # noqa: E402
from sql_clients import connect  # noqa: E402
from stream_peers import json_values  # noqa: E402

WARM_UP_EVENTS_MAX = 100_000
CLOCK_TICK_S = 0.01

Rates = dict[tuple[str, str], float]  # By query and engine.


def load(node: Node, events: Events) -> None:
    """A record's key is its first column. So an auction and its bids are in partitions with the same number."""
    producer = Producer({"bootstrap.servers": node.bootstrap, "partitioner": "murmur2", "linger.ms": 100})
    encode = json.JSONEncoder(separators=(",", ":")).encode
    for topic, rows in events._asdict().items():
        for first in range(0, len(rows), 50_000):
            for row in rows[first : first + 50_000]:
                producer.produce(topic, encode(row._asdict()), str(row[0]))
            assert producer.flush(120) == 0


@contextlib.contextmanager
def loaded_node(folder: pathlib.Path, events: Events) -> Iterator[Node]:
    with Node(folder, {"group-initial-rebalance-delay-ms": "0"}) as node:
        with connect(node) as sql:
            for statement in statements(DLog.SQL["tables"]):
                sql.execute(statement)
        load(node, events)
        yield node


def written_rows(node: Node, query: str, run: Run) -> Iterator[tuple]:
    """Kafka Streams writes the rows of one window as an array."""
    columns = operator.itemgetter(*QUERIES[query].columns.split())
    for value in json_values(node, run.topic, run.is_table):
        yield from map(columns, value if isinstance(value, list) else [value])


def warm_up(peer: Peer, query: str, small_node: Node, empty_node: Node) -> float:
    """Runs the query on a small input and then on none. Returns the CPU of the second job: its start and its end."""
    with peer.run(small_node, query):
        pass
    with peer.run(empty_node, query) as run:
        return run.cpu_s


def measure(folder: pathlib.Path, options: argparse.Namespace) -> tuple[Rates, list[str]]:
    """Returns the rates of the runs whose answers are right, and the names of the other runs."""
    events = generate(options.events, options.seed)
    expected = functools.cache(lambda query: digest(QUERIES[query].answer(events)))
    rates, wrong = {}, []
    with (
        loaded_node(folder / "node", events) as node,
        loaded_node(folder / "small", generate(min(options.events, WARM_UP_EVENTS_MAX), options.seed + 1)) as small,
        loaded_node(folder / "empty", Events([], [], [])) as empty,
    ):
        for name in options.engines:
            with contextlib.closing(ENGINES[name](folder)) as engine:
                for query in options.queries:
                    start_up_s = warm_up(engine, query, small, empty) if isinstance(engine, Peer) else 0
                    with engine.run(node, query) as run:
                        found = digest(written_rows(node, query, run))
                    used_s = max(run.cpu_s - start_up_s, CLOCK_TICK_S)
                    if found == expected(query):
                        inputs = sum(len(getattr(events, topic)) for topic in QUERIES[query].inputs.split())
                        rates[query, name] = inputs / used_s
                        verdict = "as in the model"
                    else:
                        wrong.append(f"{query} in {name}")
                        verdict = f"WRONG: they differ from the model's {expected(query)[0]:,}"
                    cpu = f"{used_s:6.2f} CPU-s (without {start_up_s:.2f} of start-up)"
                    print(f"{query} {name:8}{cpu} {found[0]:10,} rows, {verdict}", flush=True)
    return rates, wrong


def report(rates: Rates, queries: list[str], engines: list[str]) -> None:
    def line(title: str, cells: Iterable[str]) -> None:
        print(f"{title:15}" + "".join(f"{cell:>15}" for cell in cells))

    peers = [name for name in engines if name != "dlog" and "dlog" in engines]
    ratios = {
        peer: {q: rates[q, "dlog"] / rates[q, peer] for q in queries if (q, "dlog") in rates and (q, peer) in rates}
        for peer in peers
    }
    print("\ninput records per CPU-second")
    line("query", [*engines, *(f"dlog / {peer}" for peer in peers)])
    for query in queries:
        cells = [f"{rates[query, name]:,.0f}" if (query, name) in rates else "-" for name in engines]
        line(query, cells + [f"{ratios[peer][query]:.2f}" if query in ratios[peer] else "-" for peer in peers])
    if peers:
        means = [f"{statistics.geometric_mean(found.values()):.2f}" if found else "-" for found in ratios.values()]
        line("geometric mean", [""] * len(engines) + means)


def some_of(choices: Iterable[str]):
    """Parses names with commas between them, and returns them in the order of `choices`."""
    def parse(text: str) -> list[str]:
        if unknown := set(text.split(",")) - set(choices):
            raise argparse.ArgumentTypeError(f"{unknown.pop()} is not one of {','.join(choices)}")
        return [choice for choice in choices if choice in text.split(",")]

    return parse


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench nexmark", description=__doc__)
    parser.add_argument("--events", type=int, default=500_000, help="people, auctions and bids together")
    parser.add_argument("--queries", type=some_of(QUERIES), default=list(QUERIES), help="for example q0,q5")
    parser.add_argument("--engines", type=some_of(ENGINES), default=list(ENGINES), help="of dlog,flink,streams")
    parser.add_argument("--seed", type=int, default=1, help="seed of the random events")
    options = parser.parse_args()
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="dlog-nexmark-") as folder:
        rates, wrong = measure(pathlib.Path(folder), options)
    report(rates, options.queries, options.engines)
    if "q6" in options.queries and "flink" in options.engines:
        print("\nFlink cannot express q6 in its usual form, with an OVER window. It runs a top 10 of each seller.")
    print(f"\n{options.events:,} events, {(time.monotonic() - started) / 60:.1f} minutes")
    if wrong:
        print(f"wrong answers: {', '.join(wrong)}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
