"""Loads into keyed tables whose rows are spilled until COMMIT."""

import os
import pathlib
import re
import signal

import psycopg
import pytest
from node import Node, files_below
from psycopg import errors
from sql_clients import connect
from waiting import eventually

# With the least memory, this many rows are a load, and COPY inserts them in several parts.
SETTINGS = {"sql-memory-bytes": "64MiB"}
COUNT = 20_000
WORD = "w" * 100


@pytest.fixture(scope="module")
def node():
    with Node(settings=SETTINGS) as running:
        yield running


@pytest.fixture
def sql(node):
    with connect(node) as opened:
        opened.execute("DROP TABLE IF EXISTS t")
        opened.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, word TEXT) WITH (partitions = 2)")
        yield opened


def copy(sql, first: int, count: int = COUNT, extra: tuple[int, ...] = ()) -> None:
    with sql.cursor().copy("COPY t FROM STDIN") as rows:
        for start in range(first, first + count, COUNT):
            rows.write("".join(f"{key}\t{WORD}\n" for key in range(start, min(start + COUNT, first + count))))
        rows.write("".join(f"{key}\t{WORD}\n" for key in extra))


def insert(sql, first: int, count: int = COUNT, extra: tuple[int, ...] = ()) -> None:
    more = "".join(f" UNION ALL SELECT {key}, ''" for key in extra)
    sql.execute(f"INSERT INTO t SELECT i, '{WORD}' FROM range({first}, {first + count}) AS r(i){more}")


def summary(sql) -> tuple:
    return sql.execute("SELECT count(*), count(DISTINCT id), max(id) FROM t").fetchone()


either_load = pytest.mark.parametrize("load", [copy, insert])


@either_load
def test_a_duplicate_key_fails_the_load_itself(sql, load):
    def expect_duplicate(key: int) -> None:
        with pytest.raises(errors.UniqueViolation, match=rf"\(id\)=\({key}\)"), sql.transaction():
            load(sql, COUNT, extra=(key,))

    sql.execute("INSERT INTO t VALUES (-1, '')")
    for key in (-1, COUNT + 5):
        with pytest.raises(errors.UniqueViolation, match=rf"\(id\)=\({key}\)"):
            load(sql, COUNT, extra=(key,))
    with sql.transaction():
        load(sql, 0)
        for key in (-1, 5, COUNT + 5):
            expect_duplicate(key)
        load(sql, COUNT)
    assert summary(sql) == (2 * COUNT + 1, 2 * COUNT + 1, 2 * COUNT - 1)


@pytest.mark.full
@pytest.mark.parametrize("key", ["7", "CASE i WHEN 599999 THEN 7 ELSE i END"])
def test_a_search_in_several_passes_finds_a_duplicate_key(sql, key):
    with pytest.raises(errors.UniqueViolation, match=r"\(id\)=\(7\)"):
        sql.execute(f"INSERT INTO t SELECT {key}, '' FROM range(600000) AS r(i)")


@pytest.mark.parametrize("level", ["READ COMMITTED", pytest.param("SERIALIZABLE", marks=pytest.mark.full)])
@pytest.mark.parametrize("load", [copy, pytest.param(insert, marks=pytest.mark.full)])
def test_a_transaction_reads_changes_and_rolls_back_its_loads(sql, load, level):
    sql.execute(f"BEGIN ISOLATION LEVEL {level}")
    load(sql, 0)
    sql.execute("SAVEPOINT one")
    load(sql, COUNT)
    assert summary(sql) == (2 * COUNT, 2 * COUNT, 2 * COUNT - 1)
    sql.execute("ROLLBACK TO one")
    sql.execute("DELETE FROM t WHERE id >= 10")
    load(sql, 10)
    with pytest.raises(errors.UniqueViolation), sql.transaction():
        load(sql, 2 * COUNT, extra=(3,))
    sql.execute("INSERT INTO t SELECT id + 100000, word FROM t")
    sql.execute("COMMIT")
    assert summary(sql) == (2 * COUNT + 20, 2 * COUNT + 20, 100_009 + COUNT)


@pytest.mark.full
@either_load
def test_a_load_commits_with_the_ddl_of_its_transaction(sql, load):
    with sql.transaction():
        sql.execute("DROP TABLE t")
        sql.execute("CREATE TABLE t (id BIGINT PRIMARY KEY CHECK (id >= 0), word TEXT)")
        load(sql, 0)
        sql.execute("ALTER TABLE t RENAME COLUMN word TO name")
    assert sql.execute("SELECT count(name) FROM t").fetchone() == (COUNT,)
    with sql.transaction():
        sql.execute("TRUNCATE t")
        load(sql, 5)
    assert summary(sql) == (COUNT, COUNT, COUNT + 4)
    with sql.transaction():
        load(sql, 2 * COUNT)
        sql.execute("DROP TABLE t")


@pytest.mark.full
def test_a_load_that_does_not_commit_leaves_no_row(node, sql):
    with connect(node) as other:
        sql.execute("BEGIN")
        insert(sql, 0, 2 * COUNT)
        # So many new rows are not locked.
        other.execute(f"INSERT INTO t VALUES ({2 * COUNT - 1}, '')")
        with pytest.raises((errors.SerializationFailure, errors.UniqueViolation)):
            sql.execute("COMMIT")
        assert other.execute("DELETE FROM t").rowcount == 1

        sql.execute("BEGIN")
        copy(sql, 0)
        other.execute("SET lock_timeout = 1")
        with pytest.raises(errors.LockNotAvailable):
            other.execute("ALTER TABLE t ADD COLUMN n INT NOT NULL")
        sql.execute("ROLLBACK")

        with pytest.raises(ZeroDivisionError), sql.cursor().copy("COPY t FROM STDIN") as rows:
            rows.write("".join(f"{key}\t{WORD}\n" for key in range(3 * COUNT)))
            raise ZeroDivisionError
        sql.execute("SET statement_timeout = 300")
        with pytest.raises(errors.QueryCanceled):
            insert(sql, 0, 10**9)
        sql.execute("RESET statement_timeout")
        assert summary(sql) == (0, 0, None)

    sql.execute("BEGIN")
    insert(sql, 0, 30 * COUNT)
    assert any("sql-spill" in str(file) for file in files_below(node.data))
    (engine,) = node.engines
    os.kill(engine, signal.SIGKILL)
    with pytest.raises(psycopg.OperationalError):
        sql.execute("COMMIT")
    eventually(lambda: engine not in node.engines, "the engine has ended")
    with connect(node) as again:
        assert summary(again) == (0, 0, None)


@pytest.mark.full
@pytest.mark.parametrize("statement", ["COPY", "INSERT"])
def test_a_table_five_times_larger_than_the_memory_loads_and_is_queried_within_it(statement):
    memory_bytes, row_bytes = 256 << 20, 1024
    count = 5 * memory_bytes // row_bytes
    with Node(settings={"sql-memory-bytes": str(memory_bytes)}) as node, connect(node) as sql:
        sql.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, word TEXT)")
        if statement == "INSERT":
            sql.execute(f"INSERT INTO t SELECT i, repeat(md5(i::TEXT), {row_bytes // 32}) FROM range({count}) AS r(i)")
        else:
            with sql.cursor().copy("COPY t FROM STDIN") as rows:
                for first in range(0, count, 1024):
                    rows.write("".join(f"{key}\t{f'{key:032}' * 32}\n" for key in range(first, first + 1024)))
        sql.execute("UPDATE t SET word = '' WHERE id = 5")
        found = sql.execute("SELECT count(DISTINCT id), sum(length(word)) FROM t").fetchone()
        assert found == (count, (count - 1) * row_bytes)
        (engine,) = node.engines
        status = pathlib.Path(f"/proc/{engine}/status").read_text()
        assert int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10 <= memory_bytes
