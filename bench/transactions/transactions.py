"""Runs pgbench against one dlog node and PostgreSQL in turns, both with their default settings.

The result is the CPU time of all server processes per committed transaction, and dlog's as a multiple of PostgreSQL's.
pgbench does not retry: a serialization failure costs CPU time, and is counted separately.

  TPC-B    pgbench's built-in script. At scale 1, all transactions update the same branch row.
  one row  BEGIN, a SELECT by primary key, COMMIT: in a database with one table, and with 200 more.

"cold" covers the start of the server and its first transactions; the page cache stays warm. "warm" follows it.
"""

import argparse
import collections
import contextlib
import dataclasses
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import psycopg  # noqa: E402
from node import Node, cpu_s  # noqa: E402
from postgresql import PROGRAMS, PostgreSql  # noqa: E402
from sql_clients import connect  # noqa: E402

COLD_TRANSACTIONS = 80
OTHER_TABLES = 200
ONE_ROW = "\\set id random(1, 1000)\nBEGIN;\nSELECT value FROM items WHERE id = :id;\nCOMMIT;\n"


class Dlog:
    database = "dlog"

    def __init__(self, directory: pathlib.Path):
        self.node = Node(directory / "dlog")
        self.port = self.node.postgres_port

    @property
    def pid(self) -> int:
        return self.node.pid

    def connect(self) -> psycopg.Connection:
        return connect(self.node)

    def start(self) -> None:
        self.node.start()

    def close(self) -> None:
        self.node.stop()


class Peer(PostgreSql):
    database = "postgres"

    def __init__(self, directory: pathlib.Path):
        super().__init__(directory / "postgresql")

    @property
    def pid(self) -> int:
        return self.process.pid


Server = Dlog | Peer


@dataclasses.dataclass(frozen=True)
class Sample:
    cpu_ms: float  # per committed transaction
    per_second: float
    committed: int
    failed: int


def pgbench(server: Server, *words: object) -> str:
    place = ["-h", "127.0.0.1", "-p", server.port, "-U", "ann"]
    command = [PROGRAMS[-1] / "pgbench", *map(str, [*place, *words, server.database])]
    ran = subprocess.run(command, capture_output=True, text=True)
    if ran.returncode != 0:
        sys.exit(f"pgbench failed on {server.database}:\n{ran.stderr}")
    return ran.stdout


def settled_cpu_s(server: Server) -> float:
    """Waits for the background work that transactions leave behind, so that it counts for them and for no others."""
    used = cpu_s(server.pid)
    for _ in range(100):
        time.sleep(0.2)
        before, used = used, cpu_s(server.pid)
        if used - before < 0.015:
            break
    return used


def measure(server: Server, cpu_before_s: float, *words: object) -> tuple[Sample, float]:
    """Also returns the server's CPU time at the end."""
    report = pgbench(server, "--no-vacuum", *words)
    cpu_after_s = settled_cpu_s(server)
    committed = int(re.search(r"actually processed: (\d+)", report)[1])
    failed = int(re.search(r"number of failed transactions: (\d+)", report)[1])
    per_second = float(re.search(r"tps = ([\d.]+)", report)[1])
    return Sample(1000 * (cpu_after_s - cpu_before_s) / committed, per_second, committed, failed), cpu_after_s


def compare(servers: list[Server], name: str, clients: int, script: list, options: argparse.Namespace) -> None:
    samples = collections.defaultdict(list)
    words = ["--client", clients, "--protocol", options.protocol, *script]
    for _ in range(options.rounds):
        for server in servers:
            server.close()
            server.start()
            server.connect().close()
            cold, used_s = measure(server, 0, *words, "--transactions", COLD_TRANSACTIONS // clients)
            warm, _ = measure(server, used_s, *words, "--time", options.seconds)
            samples["cold", server].append(cold)
            samples["warm", server].append(warm)
    for state in ("cold", "warm"):
        sides = [samples[state, server] for server in servers]
        ours, theirs = (statistics.median(sample.cpu_ms for sample in side) for side in sides)
        rates = (f"{statistics.median(sample.per_second for sample in side):.0f}" for side in sides)
        failures = (f"{sum(s.failed for s in side)} of {sum(s.failed + s.committed for s in side)}" for side in sides)
        cells = [name, clients, state, f"{ours:.3f}", f"{theirs:.3f}", f"{ours / theirs:.1f}", *rates, *failures]
        print(f"| {' | '.join(map(str, cells))} |", flush=True)


@contextlib.contextmanager
def new_servers():
    with tempfile.TemporaryDirectory(prefix="bench-transactions-") as name, contextlib.ExitStack() as closing:
        directory = pathlib.Path(name)
        servers = [closing.enter_context(contextlib.closing(kind(directory))) for kind in (Dlog, Peer)]
        for server in servers:
            server.connect().close()
        yield directory, servers


def compare_tpcb(scale: int, options: argparse.Namespace) -> None:
    with new_servers() as (_, servers):
        for server in servers:
            # The keys come before the rows, because adding a key rewrites a table in dlog.
            pgbench(server, "--initialize", "--init-steps", "tpgv", "--scale", scale)
            settled_cpu_s(server)
        for clients in (1, 8):
            compare(servers, f"TPC-B, scale {scale}", clients, [], options)


def compare_one_row(options: argparse.Namespace) -> None:
    with new_servers() as (directory, servers):
        script = directory / "one_row.sql"
        script.write_text(ONE_ROW)
        first = ["CREATE TABLE items (id INT PRIMARY KEY, value INT)",
                 "INSERT INTO items SELECT n, n FROM generate_series(1, 1000) AS numbers (n)"]
        others = [f"CREATE TABLE other_{number} (id INT PRIMARY KEY, note TEXT)" for number in range(OTHER_TABLES)]
        for name, statements in (("one row", first), (f"one row, {OTHER_TABLES} other tables", others)):
            for server in servers:
                with server.connect() as sql:
                    for statement in statements:
                        sql.execute(statement)
            compare(servers, name, 1, ["--file", script], options)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="one round of 3 seconds: about 90 seconds in all")
    parser.add_argument("--rounds", type=int, default=3, help="the results are medians")
    parser.add_argument("--seconds", type=int, default=10, help="of each warm measurement")
    parser.add_argument("--scales", type=int, nargs="*", default=[1, 10], help="of TPC-B, in 100,000 accounts")
    parser.add_argument("--protocol", choices=["simple", "extended", "prepared"], default="simple")
    if parser.parse_args().quick:
        parser.set_defaults(rounds=1, seconds=3)
    options = parser.parse_args()
    if not PROGRAMS:
        sys.exit("PostgreSQL is not installed: apt-get install postgresql-15")
    print("| case | clients | state | dlog CPU ms | PostgreSQL CPU ms | ratio | dlog per s | PostgreSQL per s "
          "| dlog failures | PostgreSQL failures |")
    print("| --- | ---: | --- |" + " ---: |" * 7)
    for scale in options.scales:
        compare_tpcb(scale, options)
    compare_one_row(options)


if __name__ == "__main__":
    main()
