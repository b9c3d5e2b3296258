"""Loads into keyed tables whose rows are spilled until COMMIT."""

import concurrent.futures
import os
import signal

import confluent_kafka.admin
import psycopg
import pytest
from ended_sessions import session_ends
from node import Node, NodeCluster, files_below
from psycopg import errors
from resource_usage import bytes_in
from sql_clients import connect
from waiting import PATIENCE_S, eventually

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
    with session_ends(sql):
        sql.execute("COMMIT")
    eventually(lambda: engine not in node.engines, "the engine has ended")
    with connect(node) as again:
        assert summary(again) == (0, 0, None)


def insert_wide(sql, first: int, megabytes: int) -> int:
    """Returns the number of rows. Queries scan a load in place from 17 MB on, and 51 MB do not fit in a write set."""
    count = 250 * megabytes
    sql.execute(f"INSERT INTO t SELECT i, repeat(md5(i::TEXT), 125) FROM range({first}, {first + count}) AS r(i)")
    return count


QUERIES = [
    "SELECT count(*), sum(id), count(*) FILTER (word = repeat(md5(id::TEXT), 125)) FROM t",
    "SELECT * FROM t WHERE id = 77",
    "SELECT * FROM t WHERE id = -1",
    "SELECT id FROM t WHERE id > 500 ORDER BY id LIMIT 3",
    "SELECT a.id, b.word FROM t a JOIN t b ON b.id = a.id + 1 WHERE a.id = -1",
]


def test_a_load_that_does_not_fit_in_memory_can_be_read_but_not_changed(sql):
    sql.execute("INSERT INTO t VALUES (-1, 'committed')")
    with sql.transaction():
        count = insert_wide(sql, 0, 52)
        for statement in ("UPDATE t SET word = '' WHERE id = 5", "INSERT INTO t VALUES (-2, '')"):
            with pytest.raises(errors.OutOfMemory, match="uncommitted rows") as raised, sql.transaction():
                sql.execute(statement)
            assert "sql.memory.bytes" in raised.value.diag.message_hint
        with sql.transaction(force_rollback=True):
            sql.execute("INSERT INTO t SELECT id + 100000, word FROM t WHERE id < 999")
            assert summary(sql) == (count + 1001, count + 1001, 100_998)
        uncommitted = [sql.execute(query).fetchall() for query in QUERIES]
    assert uncommitted[0] == [(count + 1, sum(range(-1, count)), count)]
    assert uncommitted == [sql.execute(query).fetchall() for query in QUERIES]


@pytest.mark.full
def test_repeated_lookups_move_a_load_to_memory_if_it_fits(sql):
    def look_up(times: int) -> None:
        for key in range(times):
            assert sql.execute("SELECT id FROM t WHERE id = %s", (key,)).fetchall() == [(key,)]

    with sql.transaction(force_rollback=True):
        count = insert_wide(sql, 0, 20)
        look_up(1)
        with sql.transaction(force_rollback=True):
            insert_wide(sql, count, 32)
            look_up(5)
        look_up(1)
        # Only a load that follows rows in the write set must fit in memory.
        with pytest.raises(errors.OutOfMemory, match="uncommitted rows"), sql.transaction():
            insert_wide(sql, count, 32)
        assert summary(sql) == (count, count, count - 1)


@pytest.mark.full
@pytest.mark.parametrize("read", ["SELECT * FROM t WHERE id = 5", "SELECT * FROM t WHERE id = -1 FOR UPDATE"])
def test_a_load_that_does_not_fit_in_memory_commits_after_a_read_by_key(sql, read):
    sql.execute("INSERT INTO t VALUES (-1, '')")
    sql.execute("BEGIN ISOLATION LEVEL SERIALIZABLE")
    sql.execute(read)
    count = insert_wide(sql, 0, 52)
    sql.execute("COMMIT")
    assert summary(sql) == (count + 1, count + 1, count - 1)


@pytest.mark.full
def test_a_load_that_does_not_fit_in_memory_is_searched_by_an_indexed_member(sql):
    sql.execute("ALTER TABLE t ADD doc JSONB; CREATE INDEX ON t ((doc->>'name'))")
    with sql.transaction(force_rollback=True):
        rows = "SELECT i, repeat(md5(i::TEXT), 125), json_object('name', 'n' || i) FROM range(13000) AS r(i)"
        sql.execute(f"INSERT INTO t {rows}")
        assert sql.execute("SELECT id FROM t WHERE doc->>'name' = 'n7'").fetchall() == [(7,)]


@pytest.mark.full
@pytest.mark.parametrize("level", ["READ COMMITTED", "SERIALIZABLE"])
def test_a_rollback_returns_the_memory_of_a_load(sql, level):
    sql.execute(f"BEGIN ISOLATION LEVEL {level}")
    sql.execute("INSERT INTO t VALUES (-1, '')")
    with pytest.raises(errors.OutOfMemory, match="uncommitted rows"), sql.transaction():
        insert_wide(sql, 0, 52)
    for _ in range(2):
        with sql.transaction(force_rollback=True):
            insert_wide(sql, 0, 30)
    sql.execute("ROLLBACK")
    sql.execute(f"BEGIN ISOLATION LEVEL {level}")
    count = insert_wide(sql, 0, 20)
    assert sql.execute("DELETE FROM t WHERE id % 2 = 1").rowcount == count // 2
    sql.execute("COMMIT")
    assert summary(sql) == (count // 2, count // 2, count - 2)


@pytest.mark.full
def test_a_load_survives_statements_that_are_cancelled_while_they_move_it_to_memory(sql):
    with sql.transaction():
        insert(sql, 0, 5 * COUNT)
        for timeout_ms in (2**power for power in range(20)):
            try:
                with sql.transaction():
                    sql.execute(f"SET LOCAL statement_timeout = {timeout_ms}")
                    sql.execute("INSERT INTO t VALUES (-1, '')")
                    sql.execute("SET LOCAL statement_timeout = 0")
                break
            except errors.QueryCanceled:
                pass
    assert summary(sql) == (5 * COUNT + 1, 5 * COUNT + 1, 5 * COUNT - 1)


@pytest.mark.full
def test_one_transaction_adds_keys_to_a_table_that_does_not_fit_in_memory(sql):
    sql.execute("CREATE TABLE parent (id BIGINT NOT NULL, word TEXT); CREATE TABLE child (id BIGINT, t BIGINT)")
    count = 80_000
    sql.execute(f"INSERT INTO parent SELECT i, repeat(md5(i::TEXT), 20) FROM range({count}) AS r(i)")
    with sql.transaction():
        sql.execute("INSERT INTO child VALUES (1, 5)")
        sql.execute("ALTER TABLE parent ADD PRIMARY KEY (id); ALTER TABLE child ADD PRIMARY KEY (id)")
        sql.execute("ALTER TABLE child ADD FOREIGN KEY (t) REFERENCES parent")
        sql.execute("CREATE INDEX ON parent (word)")
        with pytest.raises(errors.ForeignKeyViolation), sql.transaction():
            sql.execute("INSERT INTO child VALUES (2, -1)")
    assert sql.execute("SELECT count(*) FROM parent").fetchone() == (count,)
    sql.execute("DROP TABLE child, parent")


def spill_files(node: Node) -> list:
    return [file for file in files_below(node.data) if "sql-spill" in file.parts]


def commit_and_kill(sql, victim: Node) -> bool:
    """Kills the node once some rows have reached its log. Returns whether COMMIT reported success."""

    def log_bytes() -> int:
        return bytes_in(victim.data, "*.log")

    before = log_bytes()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        commit = thread.submit(sql.execute, "COMMIT")
        eventually(lambda: log_bytes() > before + 50_000 or commit.done(), "the first rows are in the log")
        victim.kill()
    assert isinstance(commit.exception(), psycopg.Error | None)
    return commit.exception() is None


def count_rows(node: Node) -> int:
    def count() -> int:
        with connect(node) as sql:
            return sql.execute("SELECT count(*) FROM t").fetchone()[0]

    return eventually(count, "the table is readable", until=lambda _: True, ignoring=psycopg.Error)


@pytest.mark.full
def test_a_load_is_atomic_and_leaves_no_spill_file_if_its_node_is_killed():
    with Node(settings=SETTINGS) as node:
        for kills_commit in (False, True):
            with connect(node) as sql:
                sql.execute("CREATE TABLE IF NOT EXISTS t (id BIGINT PRIMARY KEY, word TEXT) WITH (partitions = 2)")
                sql.execute("BEGIN")
                count = insert_wide(sql, 0, 80)
                assert spill_files(node)
                has_committed = kills_commit and commit_and_kill(sql, node)
                node.kill()
                sql.close()
            node.start()
            eventually(lambda: spill_files(node), "the spill files are removed", equals=[])
            assert count_rows(node) in ({count} if has_committed else {0, count} if kills_commit else {0})


@pytest.mark.full
def test_a_load_is_atomic_and_leaves_no_spill_file_if_its_leader_is_killed(tmp_path):
    with NodeCluster(tmp_path, settings=SETTINGS) as cluster:
        with connect(cluster.nodes[1]) as sql:
            sql.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, word TEXT) WITH (partitions = 2)")
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})

        def find_leader() -> int:
            partitions = admin.list_topics("t", timeout=PATIENCE_S).topics["t"].partitions
            return partitions[0].leader if partitions else -1

        leader = cluster.nodes[eventually(find_leader, "the table has a leader", until=lambda found: found > 0)]
        survivor = next(node for node in cluster.nodes.values() if node is not leader)
        assert count_rows(survivor) == 0
        with connect(survivor) as sql:
            sql.execute("BEGIN")
            count = insert_wide(sql, 0, 80)
            assert spill_files(survivor)
            has_committed = commit_and_kill(sql, leader)
            assert count_rows(survivor) in ({count} if has_committed else {0, count})
            eventually(lambda: spill_files(survivor), "the spill files are removed", equals=[])
