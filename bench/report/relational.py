"""SQL workloads, beside PostgreSQL and DuckDB."""

import functools
import pathlib
import random
import subprocess
import zlib

import duckdb
import tables
import tpch_data
from external import external_tables
from measuring import Comparison, Rounds, Side, idle_cpu_s, node_side
from models import stores
from node import Node, children_of
from postgresql import PostgreSql
from resource_usage import peak_mb
from sql_clients import copy_csv
from workloads import ENGINE_MEMORY, MEMORY_LIMIT

SCAN = "SELECT sum(id + visits) FROM users"
JOIN = "SELECT u.id, u.name, u.visits FROM picks p JOIN users u ON u.id = p.user_id ORDER BY u.id"

WIDE_COLUMNS = "id BIGINT PRIMARY KEY, account BIGINT, cents BIGINT, note TEXT"
WIDE_ROWS_PER_FILE = 50_000
MEMORY_LIMIT_BYTES = 256 << 20
SORTED_EXPORT = "COPY (SELECT * FROM payments ORDER BY cents, id) TO STDOUT"


class DuckDb(stores.Peer):
    name = "DuckDB"
    command = [*stores.PYTHON, "duckdb"]


def add_duckdb(run: Comparison) -> DuckDb:
    peer = DuckDb(run.directory / "duckdb")
    run.add(Side(peer, peer.folder))
    run.peer_version = duckdb.__version__
    return peer


def add_postgresql(run: Comparison, server: PostgreSql) -> Side:
    side = run.add(Side(server, run.directory / "postgresql/data", server.connect, lambda: server.connect().close()))
    side.disk_bytes = lambda: side.client.execute("SELECT pg_database_size(current_database())").fetchone()[0]
    run.peer_version = side.client.info.parameter_status("server_version").split()[0]
    return side


def finish_load(postgresql: Side) -> None:
    """Does at once what autovacuum and the checkpointer would do minutes later."""
    postgresql.client.execute("VACUUM ANALYZE")
    postgresql.client.execute("CHECKPOINT")


def fetch(query: str, prepare: bool = True):
    """Do not prepare beside an embedded peer, which plans each execution. psycopg's default prepares the sixth."""
    return lambda side, _: side.client.execute(query, prepare=prepare).fetchall()


def by_key(statement: str, rows: int, parameter=lambda key: key):
    """Returns an operation that runs the prepared statement for a random key."""

    def execute(side: Side, seed: int):
        key = random.Random(seed).randrange(rows)
        cursor = side.client.execute(statement, (parameter(key),), prepare=True)
        return cursor.fetchall() if cursor.description else cursor.rowcount

    return execute


def is_at_rest(ours: Side) -> bool:
    """Whether the row store has no tail. A scan of one partition then needs no `dlog_rows`."""
    return "DLOG_ROWS" not in str(ours.client.execute(f"EXPLAIN {SCAN}").fetchall())


def bring_to_rest(run: Comparison, rows: int) -> None:
    """A row store merges its recent rows only when there are enough of them, so both sides get more until it has."""
    for first in range(rows, rows + max(rows, 200_000), 5000):
        run.sides[0].client.execute(SCAN)
        idle_cpu_s(run.sides[0], 1)
        if is_at_rest(run.sides[0]):
            finish_load(run.sides[1])
            run.record("rows in the scans", first)
            return
        for side, fill in zip(run.sides, tables.FILL.values(), strict=True):
            side.client.execute(fill.format(first, first + 5000))
    raise RuntimeError("the row store has not merged its recent rows")


def keys(run: Comparison, rows: int) -> None:
    store = tables.Dlog(run.directory)
    ours = run.add(node_side(store.node))
    theirs = add_postgresql(run, tables.Peer(run.directory))
    picks = ", ".join(f"({number}, {key})" for number, key in enumerate(random.Random(0).sample(range(rows), 20)))

    def load(side: Side, filled: tables.SqlStore) -> None:
        filled.fill(rows)
        filled.make_index()
        side.client.execute("CREATE TABLE picks (id BIGINT PRIMARY KEY, user_id BIGINT)")
        side.client.execute(f"INSERT INTO picks VALUES {picks}")

    run.load(lambda: load(ours, store), lambda: (load(theirs, theirs.server), finish_load(theirs)))
    update = by_key(tables.STATEMENTS["update"], rows)
    # One scan per round, so that each follows its UPDATE before a background merge can remove the difference.
    single_scans = Rounds(count=11, seconds=0)
    run.measure("get by key", by_key(tables.STATEMENTS["get"], rows))
    run.measure("page of 20 rows by key", by_key(tables.STATEMENTS["page"], rows))
    run.measure("row by a secondary index", by_key(tables.STATEMENTS["by index"], rows, "user {}".format))
    run.measure("20 rows joined by key", fetch(JOIN))
    bring_to_rest(run, rows)
    run.measure("scan at rest", fetch(SCAN), rounds=single_scans, prepare=by_key(tables.STATEMENTS["get"], rows))
    assert is_at_rest(ours), "the table had unmerged rows during the scans at rest"
    for side in run.sides:
        update(side, 0)
    assert not is_at_rest(ours), "the plan does not show the tail that an UPDATE leaves"
    run.measure("scan after one UPDATE", fetch(SCAN), rounds=single_scans, prepare=update)
    run.measure("update by key", update, rounds=Rounds(seconds=0, operations=1000, warm_up_s=0))
    run.check("the table after the updates", *(fetch(SCAN)(side, 0) for side in run.sides))


def tpch(run: Comparison, scale: float) -> None:
    with tpch_data.generate(scale) as generated:
        definitions = tpch_data.definitions(generated)
        files = {name: tpch_data.export(generated, name, run.directory) for name in definitions}
        texts = generated.execute("SELECT query FROM tpch_queries()").fetchall()
    queries = [" ".join(text.split()) for (text,) in texts]
    ours = run.add(node_side(Node(run.directory / "dlog")))
    peer = add_duckdb(run)

    def load_ours() -> None:
        for name, columns in definitions.items():
            ours.client.execute(f"CREATE TABLE {name} ({columns}, PRIMARY KEY ({tpch_data.PRIMARY_KEYS[name]}))")
            copy_csv(ours.client, name, files[name])

    def load_theirs() -> None:
        for name, columns in definitions.items():
            peer.ask(f"CREATE TABLE {name} ({columns}); COPY {name} FROM '{files[name]}' (HEADER false); CHECKPOINT")

    run.load(load_ours, load_theirs)
    run.measure("22 queries on keyed tables",
                lambda side, seed: [fetch(query, prepare=False)(side, seed) for query in queries],
                lambda *_: list(map(peer.ask, queries)))


def write_wide_rows(directory: pathlib.Path, size_bytes: int) -> list[pathlib.Path]:
    files, rng = [], random.Random(0)
    while sum(file.stat().st_size for file in files) < size_bytes:
        first = len(files) * WIDE_ROWS_PER_FILE
        files.append(directory / f"{first}.csv")
        notes = rng.randbytes(240 * WIDE_ROWS_PER_FILE).hex("\n", 240).split("\n")
        files[-1].write_text("".join(f"{key},{rng.getrandbits(10)},{rng.getrandbits(17)},{note}\n"
                                     for key, note in enumerate(notes, first)))
    return files


def export_checksum(side: Side) -> int:
    """Uses psql, because Python would take longer for the rows than the servers do."""
    info, checksum = side.client.info, 0
    command = ["psql", "-X", "-h", info.host, "-p", str(info.port), "-U", info.user, "-c", SORTED_EXPORT, info.dbname]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as psql:
        while piece := psql.stdout.read(1 << 20):
            checksum = zlib.crc32(piece, checksum)
    if psql.returncode != 0:
        raise RuntimeError("the sorted export failed")
    return checksum


def memory(run: Comparison, table_mib: int) -> None:
    files = write_wide_rows(run.directory, table_mib << 20)
    ours = run.add(node_side(Node(run.directory / "dlog", {"sql-memory-bytes": str(MEMORY_LIMIT_BYTES)})))
    theirs = add_postgresql(run, PostgreSql(run.directory / "postgresql"))
    run.record(MEMORY_LIMIT, MEMORY_LIMIT_BYTES / 1e6)

    def load(side: Side) -> None:
        side.client.execute(f"CREATE TABLE payments ({WIDE_COLUMNS})")
        for file in files:
            copy_csv(side.client, "payments", file)

    def record_peak() -> None:
        """Must precede each restart, which resets the peaks."""
        earlier_mb = run.totals.get(ENGINE_MEMORY, [0])[0]
        run.record(ENGINE_MEMORY, max(earlier_mb, sum(map(peak_mb, children_of(ours.pid)))))

    run.load(lambda: load(ours), lambda: (load(theirs), finish_load(theirs)))
    record_peak()
    for case, operation in {
        "get by key": by_key("SELECT * FROM payments WHERE id = %s", len(files) * WIDE_ROWS_PER_FILE),
        "group": fetch("SELECT account, count(*), sum(cents) FROM payments GROUP BY account ORDER BY account"),
        "scan of all text": fetch("SELECT count(*) FROM payments WHERE note LIKE '%abcde%'"),
    }.items():
        run.measure(case, operation)
        record_peak()
    exports = [run.sample(side, lambda: [export_checksum(side)]) for side in run.sides]
    run.check("the checksum of the sorted export", *(export.results for export in exports))
    run.record("CPU for a sorted export, s", *(export.cpu_ms / 1000 for export in exports))
    record_peak()


def external(run: Comparison, rows: int) -> None:
    lake = run.directory / "lake"
    duckdb.execute("SET enable_progress_bar = false")
    duckdb.execute(f"COPY ({external_tables.ROWS.format(rows)}) TO '{lake}' (FORMAT parquet, PARTITION_BY month)")
    ours = run.add(node_side(Node(run.directory / "dlog", {"external-dir": str(lake)})))
    peer = add_duckdb(run)
    for side in run.sides:
        side.data = lake
    ours.client.execute(f"CREATE EXTERNAL TABLE sales LOCATION 'file://{lake}/'")
    for case, query in external_tables.QUERIES.items():
        theirs = functools.partial(peer.ask, query.format(f"read_parquet('{lake}/*/*')"))
        run.measure(case, fetch(query.format("sales"), prepare=False), lambda *_: theirs())
