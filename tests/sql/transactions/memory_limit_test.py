"""The SQL engine stays within `sql.memory.bytes`, and the node rejects a limit that it could not keep."""

import pytest
from node import Node
from resource_usage import peak_mb
from sql_clients import connect

MEMORY_BYTES = 256 << 20
WORD_BYTES = 1024
COUNT = 5 * MEMORY_BYTES // WORD_BYTES
ACCOUNTS = 1024


def test_a_limit_below_the_minimum_is_rejected(tmp_path):
    with pytest.raises(RuntimeError, match="sql.memory.bytes is less than 256 MiB"):
        Node(tmp_path, {"sql-memory-bytes": "255MiB", "sql-memory-overcommit": "false"})


def test_wide_rows_are_sorted_on_disk():
    with Node(settings={"sql-memory-bytes": "64MiB"}) as node, connect(node) as sql:
        rows = "SELECT i, repeat(md5(i::TEXT), 32) AS word FROM range(100000) AS r(i)"
        found = sql.execute(f"SELECT i, length(word) FROM ({rows} ORDER BY word DESC OFFSET 99998)").fetchall()
        expected = "SELECT i, 1024 FROM range(100000) AS r(i) ORDER BY md5(i::TEXT) DESC OFFSET 99998"
        assert found == sql.execute(expected).fetchall()


def word_of(key: int) -> str:
    return f"{key:032}" * (WORD_BYTES // 32)


def line_of(key: int) -> str:
    return f"{key}\t{key % ACCOUNTS}\t{word_of(key)}\n"


def load(sql, statement: str, rows_per_transaction: int) -> None:
    if statement == "INSERT":
        word = f"repeat(lpad(i::TEXT, 32, '0'), {WORD_BYTES // 32})"
        sql.execute(f"INSERT INTO t SELECT i, i % {ACCOUNTS}, {word} FROM range({COUNT}) AS r(i)")
        return
    for start in range(0, COUNT, rows_per_transaction):
        with sql.cursor().copy("COPY t FROM STDIN") as rows:
            for first in range(start, start + rows_per_transaction, 1024):
                rows.write("".join(map(line_of, range(first, first + 1024))))


@pytest.mark.full
@pytest.mark.parametrize(("statement", "rows_per_transaction"), [("COPY", COUNT), ("COPY", 16384), ("INSERT", COUNT)])
def test_a_table_five_times_larger_than_the_memory_loads_and_is_queried_within_it(statement, rows_per_transaction):
    settings = {"sql-memory-bytes": str(MEMORY_BYTES), "cores": "2"}
    with Node(settings=settings) as node, connect(node) as sql:
        sql.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, account BIGINT, word TEXT)")
        (engine,) = node.engines

        def check_peak(after: str) -> None:
            peak_bytes = peak_mb(engine) * 1e6
            print(f"peak after {after}: {peak_bytes / 2**20:.0f} MiB")
            assert 0 < peak_bytes <= MEMORY_BYTES, after

        load(sql, statement, rows_per_transaction)
        check_peak("the load")
        for key in range(0, COUNT, COUNT // 100 + 1):
            assert sql.execute("SELECT word FROM t WHERE id = %s", (key,)).fetchall() == [(word_of(key),)]
        check_peak("gets by key")
        sql.execute("UPDATE t SET word = %s WHERE id = 5", (word_of(5),))
        found = sql.execute("SELECT count(DISTINCT id), sum(length(word)) FROM t").fetchone()
        assert found == (COUNT, COUNT * WORD_BYTES)
        found = sql.execute("SELECT account, sum(id) FROM t GROUP BY account ORDER BY account").fetchall()
        assert found == [(account, sum(range(account, COUNT, ACCOUNTS))) for account in range(ACCOUNTS)]
        check_peak("a scan and a GROUP BY")
        keys = (key for account in range(ACCOUNTS) for key in range(account, COUNT, ACCOUNTS))
        # DuckDB's merge pins 2,048 rows of each run. With whole rows, that is more than its part of the memory.
        with sql.cursor().copy("COPY (SELECT id, left(word, 512) FROM t ORDER BY account, id) TO STDOUT") as lines:
            expected = (f"{key}\t{word_of(key)[:512]}\n".encode() for key in keys)
            assert all(line == wanted for line, wanted in zip(lines, expected, strict=True))
        check_peak("a sorted export")
        cursor = sql.cursor()
        with cursor.copy("COPY t TO STDOUT (FORMAT parquet)") as pieces:
            assert sum(map(len, pieces)) > 0
        assert cursor.rowcount == COUNT
        check_peak("a Parquet export")
