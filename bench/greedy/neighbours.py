"""Measures how greedy statements and kills of the SQL engine delay a producer on the same node.

The producer sends one small record at a fixed rate. Its latency is measured on a quiet node, beside 30 clients that
repeat greedy statements, and beside those while the engine is killed ten times a second. The floor is a quiet node
while another node has the greedy clients: what sharing the machine, and not the node, costs. The cases take turns.
"""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import psycopg  # noqa: E402
from greedy import GREEDY, written_mib  # noqa: E402
from node import BINARY, BUILD, Node  # noqa: E402
from waiting import eventually  # noqa: E402
from sql_clients import connect  # noqa: E402

CLIENTS = 30
RATE = 200  # records a second
SETTINGS = {"sql-memory-bytes": "256MiB"}


def produce(node: Node, seconds: float) -> dict:
    command = [BUILD / "release/bench/load/kload", "produce", node.bootstrap, "modest", "--partitions", "1",
               "--record-size", "100", "--batch-records", "1", "--rate", str(RATE), "--in-flight", "100",
               "--records", str(int(seconds * RATE))]
    return json.loads(subprocess.run(command, check=True, capture_output=True, text=True).stdout.splitlines()[-1])


def kill_engines(node: Node) -> None:
    for pid in node.engines:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


@contextlib.contextmanager
def greedy_clients(node: Node, kills: bool):
    ended = threading.Event()

    def ask(number: int) -> None:
        while not ended.wait(0.05):
            with contextlib.suppress(psycopg.Error), connect(node, f"user{number}") as connection:
                connection.execute(GREEDY[number % len(GREEDY)]).fetchall()

    def kill() -> None:
        while not ended.wait(0.1):
            # One that is killed again and again before it is ready would be started less often.
            if node.log.count("engine has started") > node.metric("dlog_sql_engines_lost_total"):
                kill_engines(node)

    threads = [threading.Thread(target=ask, args=(number,)) for number in range(CLIENTS)]
    threads += [threading.Thread(target=kill)] if kills else []
    for thread in threads:
        thread.start()
    time.sleep(1)
    try:
        yield
    finally:
        ended.set()
        while any(thread.is_alive() for thread in threads):
            kill_engines(node)
            time.sleep(0.3)


def measure_recovery(node: Node, rows: int) -> None:
    """From a kill to the next row of a table, whose file the engine has left."""
    with connect(node, "ann") as connection:
        connection.execute("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)")
        connection.execute(f"INSERT INTO users SELECT range, 'user ' || range FROM range({rows})")
        connection.execute("SELECT count(name) FROM users")
    times = []
    for _ in range(10):
        began = time.monotonic()
        kill_engines(node)
        with connect(node, "ann") as connection:
            assert connection.execute("SELECT name FROM users WHERE id = 7").fetchone() == ("user 7",)
        times.append((time.monotonic() - began) * 1000)
    print(f"kill to first row: {statistics.median(times):.0f} ms ({min(times):.0f} to {max(times):.0f})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=8.0, help="of each case in a round")
    options = parser.parse_args()
    with Node(settings=SETTINGS) as node, Node(settings=SETTINGS) as other:
        subprocess.run([BINARY, "topic", "create", "modest", "--bootstrap", node.bootstrap], check=True)
        measure_recovery(node, 300_000)
        before_mib = written_mib(node.pid)
        cases = {
            "quiet": contextlib.nullcontext,
            "greedy": lambda: greedy_clients(node, kills=False),
            "greedy, floor": lambda: greedy_clients(other, kills=False),
            "greedy and kills": lambda: greedy_clients(node, kills=True),
            "greedy and kills, floor": lambda: greedy_clients(other, kills=True),
        }
        figures = collections.defaultdict(list)
        for _ in range(options.rounds):
            for name, case in cases.items():
                with case():
                    figures[name].append(produce(node, options.seconds))
        print("\n| case | p50 ms | p99 ms | p99 to that of a quiet node |\n| --- | ---: | ---: | --- |")
        for name, rounds in figures.items():
            ratios = [one["p99_ms"] / quiet["p99_ms"] for one, quiet in zip(rounds, figures["quiet"], strict=True)]
            p50, p99 = (statistics.median(one[key] for one in rounds) for key in ("p50_ms", "p99_ms"))
            spread = f"{statistics.median(ratios):.1f} ({min(ratios):.1f} to {max(ratios):.1f})"
            print(f"| {name} | {p50:.2f} | {p99:.2f} | {spread} |")
        eventually(lambda: node.metric("dlog_sql_sessions"), "all sessions end", equals=0)
        print(f"\n{node.metric('dlog_sql_engines_lost_total'):.0f} engines were lost")
        print(f"the node's own memory: {before_mib} MiB before, {written_mib(node.pid)} MiB after")


if __name__ == "__main__":
    main()
