"""Measures the CPU of building and querying fulltext and hnsw indexes, beside PostgreSQL, tantivy and LanceDB.

README.md describes the data and the method.
"""

import argparse
import contextlib
import os
import pathlib
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import corpus
import numpy as np
import psutil
import psycopg
from pgvector.psycopg import register_vector

sys.path.insert(0, str(corpus.ROOT / "tests/support"))

from node import Node, children_of, exact_cpu_s, files_below  # noqa: E402
from postgresql import WITH_PGVECTOR, PostgreSql  # noqa: E402
from sql_clients import connect  # noqa: E402

os.environ["ORT_DISABLE_TELEMETRY"] = "1"

# Each query in the syntax of DLog and tantivy, and as a tsquery.
TEXT_QUERIES = {
    "unique word": ("id471x", "id471x"),
    "rare word": ("w5000x", "w5000x"),
    "common word": ("w3x", "w3x"),
    "two words": ("w3x AND w90x", "w3x & w90x"),
    "phrase": ('"w1x w2x"', "w1x <-> w2x"),
}
DLOG_TEXT = {
    "count": "SELECT count(*) FROM lines WHERE matches(message, %(q)s)",
    "best ten": "SELECT message FROM lines WHERE matches(message, %(q)s) ORDER BY bm25(message, %(q)s) DESC LIMIT 10",
}
MATCHES = "FROM lines WHERE to_tsvector('simple', message) @@ to_tsquery('simple', %(q)s)"
POSTGRESQL_TEXT = {
    "count": f"SELECT count(*) {MATCHES}",
    "best ten": f"SELECT message {MATCHES} "
                "ORDER BY ts_rank(to_tsvector('simple', message), to_tsquery('simple', %(q)s)) DESC LIMIT 10",
}
FULLTEXT_INDEX = "CREATE INDEX words ON lines USING fulltext (message)"
RECALL_MIN = 0.95
EF_SEARCH = [10, 20, 40, 80, 160, 320, 640, 1000]


def show(system: str, step: str, cpu_s: float, note: str = "") -> None:
    print(f"{system:11} {step:24} {cpu_s * 1000:12.2f} ms CPU  {note}", flush=True)


def measure(cpu_s: Callable[[], float], work: Callable, rounds: int = 1) -> tuple[float, object]:
    """Returns the mean CPU-seconds and the last result. Repeated work first runs once without being measured."""
    if rounds > 1:
        work()
    before = cpu_s()
    results = [work() for _ in range(rounds)]
    return (cpu_s() - before) / rounds, results[-1]


class Server:
    """A session on DLog or PostgreSQL, and the CPU of all processes of that server."""

    def __init__(self, name: str, pid: int, sql: psycopg.Connection, folder: pathlib.Path):
        self.name, self.pid, self.sql, self.folder = name, pid, sql, folder

    def total_cpu_s(self) -> float:
        """Includes threads and workers that have ended, but counts in ticks of 10 ms."""
        root = psutil.Process(self.pid)
        return sum(sum(each.cpu_times()[:4]) for each in [root, *root.children(recursive=True)])

    def wait_until_idle(self) -> None:
        while measure(self.total_cpu_s, lambda: time.sleep(2))[0] > 0.04:
            pass

    def disk_mb(self) -> float:
        return sum(file.stat().st_size for file in files_below(self.folder) if "pg_wal" not in file.parts) / 1e6

    def memory(self) -> str:
        statuses = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in children_of(self.pid)]
        peak_kib = max(int(status.split("VmHWM:")[1].split()[0]) for status in statuses)
        return f"largest process peaked at {peak_kib >> 10} MiB"

    def load_lines(self, count: int) -> None:
        self.sql.execute("CREATE TABLE lines (message TEXT)")
        for batch in corpus.log_lines(count):
            with self.sql.cursor().copy("COPY lines FROM STDIN") as copy:
                copy.write("\n".join(batch) + "\n")

    def build(self, statement: str) -> None:
        """The figure includes background work that the statement leaves behind, such as merges."""
        self.wait_until_idle()
        before_mb = self.disk_mb()
        cpu_s, _ = measure(self.total_cpu_s, lambda: (self.sql.execute(statement), self.wait_until_idle()))
        show(self.name, "build", cpu_s, f"{self.disk_mb() - before_mb:.1f} MB on disk; {self.memory()}")

    def query_cpu_s(self) -> float:
        return exact_cpu_s(self.pid)

    def query_lines(self, rounds: int) -> list[int]:
        """Returns the number of matches of each query."""
        statements, counts = DLOG_TEXT if self.name == "DLog" else POSTGRESQL_TEXT, []
        for name, (text, tsquery) in TEXT_QUERIES.items():
            parameters = {"q": text if self.name == "DLog" else tsquery}
            for kind, statement in statements.items():
                cpu_s, cursor = measure(self.query_cpu_s, lambda: self.sql.execute(statement, parameters), rounds)
                if kind == "count":
                    counts.append(cursor.fetchone()[0])
                show(self.name, f"{name}, {kind}", cpu_s, f"{counts[-1]} matches")
        return counts


@contextlib.contextmanager
def dlog() -> Iterator[Server]:
    with Node() as node, connect(node) as sql:
        yield Server("DLog", node.pid, sql, node.data)


@contextlib.contextmanager
def postgresql() -> Iterator[Server]:
    # The index fits in memory. Parallel workers and JIT would only add CPU.
    settings = {"shared_buffers": "1GB", "maintenance_work_mem": "1GB", "work_mem": "64MB", "jit": "off",
                "max_parallel_workers": "0"}
    with tempfile.TemporaryDirectory() as parent:
        folder = pathlib.Path(parent, "postgresql")
        with contextlib.closing(PostgreSql(folder, settings, WITH_PGVECTOR)) as server, server.connect() as sql:
            yield Server("PostgreSQL", server.process.pid, sql, folder)


def tantivy_alone(rows: int, rounds: int) -> list[int]:
    import tantivy

    batches, counts = list(corpus.log_lines(rows)), []
    with tempfile.TemporaryDirectory() as folder:
        index = tantivy.Index(tantivy.SchemaBuilder().add_text_field("message").build(), folder)

        def build() -> None:
            writer = index.writer(200_000_000, 1)
            for line in (line for batch in batches for line in batch):
                document = tantivy.Document()
                document.add_text("message", line)
                writer.add_document(document)
            writer.commit()
            writer.wait_merging_threads()
            index.reload()

        cpu_s, _ = measure(time.process_time, build)
        size = sum(file.stat().st_size for file in files_below(pathlib.Path(folder)))
        show("tantivy", "build", cpu_s, f"{size / 1e6:.1f} MB on disk")
        searcher = index.searcher()
        for name, (text, _) in TEXT_QUERIES.items():
            query = index.parse_query(text, ["message"])
            counts.append(searcher.search(query, 1).count)
            cpu_s, _ = measure(time.process_time, lambda: searcher.search(query, 10, count=False), rounds)
            show("tantivy", f"{name}, best ten", cpu_s, f"{counts[-1]} matches")
    return counts


def text(arguments: argparse.Namespace) -> None:
    rows = arguments.rows or 1_000_000
    expected = tantivy_alone(rows, arguments.rounds)
    gin = "CREATE INDEX ON lines USING gin (to_tsvector('simple', message)); ANALYZE lines"
    for start, statement in (postgresql, gin), (dlog, FULLTEXT_INDEX):
        with start() as server:
            server.load_lines(rows)
            server.build(statement)
            assert server.query_lines(arguments.rounds) == expected, f"{server.name} and tantivy count differently"


def growth(arguments: argparse.Namespace) -> None:
    rows = arguments.rows or 50_000_000
    for size in rows // 50, rows // 10, rows // 3, rows:
        print(f"{size} lines")
        with dlog() as server:
            server.load_lines(size)
            server.build(FULLTEXT_INDEX)
            server.query_lines(arguments.rounds)


def report_nearest(system: str, cpu_s: Callable[[], float], search_with: Callable, queries, truth) -> None:
    """Measures the smallest ef_search that reaches RECALL_MIN. `search_with(ef)` returns a function of a vector."""
    for ef in EF_SEARCH:
        search = search_with(ef)
        total_s, found = measure(cpu_s, lambda: [search(query) for query in queries], 2)
        recall = np.mean([len(set(ids) & set(best)) / 10 for ids, best in zip(found, truth)])
        if recall >= RECALL_MIN:
            break
    show(system, "nearest ten", total_s / len(queries), f"recall@10 {recall:.3f} at ef_search {ef}")


def lancedb_alone(rows: np.ndarray, queries: np.ndarray, truth: list) -> None:
    import lancedb
    import pyarrow as pa

    with tempfile.TemporaryDirectory() as folder:
        column = pa.FixedSizeListArray.from_arrays(rows.ravel(), rows.shape[1])
        table = lancedb.connect(folder).create_table("items", pa.table({"id": np.arange(len(rows)), "vector": column}))
        index = lancedb.index.HnswSq(distance_type="cosine", num_partitions=1, m=16, ef_construction=64)
        show("LanceDB", "build", measure(time.process_time, lambda: table.create_index("vector", config=index))[0])

        def search_with(ef: int) -> Callable:
            return lambda query: (table.search(query).distance_type("cosine").ef(ef).limit(10)
                                  .select(["id", "_distance"]).to_arrow()["id"].to_pylist())

        report_nearest("LanceDB", time.process_time, search_with, queries, truth)


def vectors(arguments: argparse.Namespace) -> None:
    real = corpus.real_embeddings(arguments.real + arguments.queries)
    queries, rows = real[: arguments.queries], corpus.embeddings(real[arguments.queries :], arguments.rows or 200_000)
    print(f"{len(rows)} vectors, of which {min(len(rows), len(real) - len(queries))} are real embeddings")
    truth = [np.argsort(rows @ -query)[:10].tolist() for query in queries]
    lancedb_alone(rows, queries, truth)
    for start, key in (postgresql, ""), (dlog, ""), (dlog, "PRIMARY KEY"):
        with start() as server:
            sql = server.sql
            sql.execute("CREATE EXTENSION IF NOT EXISTS vector")
            register_vector(sql)
            sql.execute(f"CREATE TABLE items (id BIGINT {key}, embedding vector(384))")
            server.name += ", keyed" if key else ""
            for first in range(0, len(rows), 5000):
                with sql.cursor().copy("COPY items FROM STDIN (FORMAT BINARY)") as copy:
                    copy.set_types(["int8", "vector"])
                    for row in enumerate(rows[first : first + 5000], first):
                        copy.write_row(row)
            server.build("CREATE INDEX ON items USING hnsw (embedding vector_cosine_ops)")

            def search_with(ef: int) -> Callable:
                sql.execute(f"SET hnsw.ef_search = {ef}")
                nearest = "SELECT id FROM items ORDER BY embedding <=> %s LIMIT 10"
                return lambda query: [row[0] for row in sql.execute(nearest, [query])]

            report_nearest(server.name, server.query_cpu_s, search_with, queries, truth)


def main() -> None:
    cases = {case.__name__: case for case in (text, vectors, growth)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", choices=cases)
    parser.add_argument("--rows", type=int, help="default: 1 million, 200,000 and 50 million for the three cases")
    parser.add_argument("--rounds", type=int, default=10, help="runs of each text query")
    parser.add_argument("--real", type=int, default=10_000, help="the most vectors that the model computes")
    parser.add_argument("--queries", type=int, default=200, help="query vectors")
    arguments = parser.parse_args()
    cases[arguments.case](arguments)


if __name__ == "__main__":
    main()
