"""Segments of search indexes: building, merging, removal of deleted data, corruption and encryption."""

import pathlib
import struct

import confluent_kafka
import confluent_kafka.admin
import psycopg
import pytest
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import eventually

SETTINGS = {"sql-columns-cpu-percent": "100"}
NEAREST = "SELECT id FROM t ORDER BY v <-> '[{},0]' LIMIT 1"
MATCHES = "SELECT count(*), sum(id) FROM t WHERE matches(body, 'even')"


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, SETTINGS) as started:
        yield started


def files(node: Node) -> list[pathlib.Path]:
    return sorted(node.data.glob("sql-columns*/**/*.segment"))


def spans(node: Node) -> list[tuple[int, ...]]:
    return sorted(tuple(map(int, path.name.split(".")[2].split("-"))) for path in files(node))


def indexed_rows(node: Node) -> int:
    return sum(struct.unpack("<q", path.read_bytes()[-32:-24])[0] for path in files(node))


def create(sql, key: str = "", settings: str = "") -> None:
    sql.execute(f"CREATE TABLE t (id BIGINT {key}, body TEXT, v vector(2)) WITH (partitions = 1{settings})")


def insert(sql, first: int, end: int) -> None:
    sql.execute(
        "INSERT INTO t SELECT i, CASE WHEN i % 2 = 0 THEN 'even' ELSE 'odd' END || ' w' || i, "
        f"('[' || i || ',0]')::vector FROM generate_series({first}, {end - 1}) s(i)"
    )


def evens(first: int, end: int) -> tuple[int, int]:
    ids = [i for i in range(first, end) if i % 2 == 0]
    return len(ids), sum(ids)


def is_indexed(sql) -> bool:
    return "Scanned offsets: 0" in " ".join(str(row[-1]) for row in sql.execute(f"EXPLAIN ANALYZE {MATCHES}"))


def test_an_index_from_a_transaction_block_is_built_without_a_search(node):
    with connect(node) as sql:
        with sql.transaction():
            create(sql)
            sql.execute("CREATE INDEX ON t USING hnsw (v vector_l2_ops)")
        insert(sql, 0, 2000)
        eventually(lambda: spans(node), "the build", equals=[(0, 2000)])
        sql.execute("DROP EXTENSION IF EXISTS vector, postgis CASCADE")
        with pytest.raises(psycopg.errors.UndefinedObject):
            sql.execute("DROP EXTENSION postgis")


def test_a_segment_survives_a_crash_and_is_rebuilt_if_corrupt(node):
    with connect(node) as sql:
        create(sql)
        insert(sql, 0, 2000)
        sql.execute("CREATE INDEX ON t USING hnsw (v vector_l2_ops)")
    [path] = files(node)
    whole = path.read_bytes()
    node.kill()
    path.write_bytes(whole[:100] + bytes(1000) + whole[1100:])
    node.start()
    with connect(node) as sql:
        assert sql.execute(NEAREST.format(1234)).fetchone() == (1234,)
        eventually(lambda: node.metric("dlog_sql_column_rows_made_total"), "the rebuild", equals=2000)
        assert node.metric("dlog_sql_column_files_damaged_total") == 1
        eventually(lambda: node.metric("dlog_sql_search_bytes"), "the segment is counted")
        assert node.metric("dlog_sql_column_bytes") == 0
        assert sql.execute(NEAREST.format(7)).fetchone() == (7,)


@pytest.mark.full
def test_segments_are_merged_trimmed_and_dropped(node):
    with connect(node) as sql:
        create(sql)
        sql.execute("CREATE INDEX words ON t USING fulltext (body)")
        for first in range(0, 4400, 1100):
            insert(sql, first, first + 1100)
            assert sql.execute(MATCHES).fetchone() == evens(0, first + 1100)
            eventually(lambda: is_indexed(sql), "a segment for the new rows")
        merged = eventually(lambda: spans(node), "the merge", until=lambda found: len(found) == 1)
        before = files(node)
        sql.execute("BEGIN; TRUNCATE t")
        assert sql.execute(MATCHES).fetchone() == (0, None)
        sql.execute("ROLLBACK")
        sql.execute("ALTER TABLE t RENAME COLUMN v TO w; ALTER TABLE t ADD COLUMN extra INT")
        assert is_indexed(sql) and files(node) == before

        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
        for deleted in admin.delete_records([confluent_kafka.TopicPartition("t", 0, 500)]).values():
            deleted.result()
        eventually(lambda: spans(node), "the deleted records leave the index", equals=[(500, merged[0][1])])
        assert sql.execute(MATCHES).fetchone() == evens(500, 4400)
        sql.execute("DROP INDEX words")
        eventually(lambda: files(node), "the files are removed", equals=[])


@pytest.mark.full
def test_a_rebuild_drops_deleted_rows_which_an_older_snapshot_still_finds(node):
    with connect(node) as sql, connect(node) as older:
        create(sql, "PRIMARY KEY")
        insert(sql, 0, 3000)
        sql.execute("CREATE INDEX ON t USING fulltext (body)")
        assert indexed_rows(node) == 3000
        older.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert older.execute(MATCHES).fetchone() == evens(0, 3000)
        sql.execute("DELETE FROM t WHERE id >= 1000")
        eventually(lambda: indexed_rows(node), "the rebuild", equals=1000, ignoring=FileNotFoundError)
        assert sql.execute(MATCHES).fetchone() == evens(0, 1000)
        assert older.execute(MATCHES).fetchone() == evens(0, 3000)


@pytest.mark.full
def test_an_encrypted_table_is_indexed_in_memory_and_forgets(node):
    with connect(node) as sql:
        create(sql, "PRIMARY KEY", ", encryption = 'per-key'")
        insert(sql, 0, 1100)
        sql.execute("CREATE INDEX ON t USING fulltext (body)")
        eventually(lambda: node.metric("dlog_sql_column_rows_made_total"), "the build", equals=1100)
    engines = set(node.engines)
    dlog(node, "forget", "t", "--key", 0)
    eventually(lambda: engines.isdisjoint(node.engines), "the engine that has the segments is terminated")
    with connect(node) as sql:
        assert sql.execute(MATCHES).fetchone() == evens(1, 1100)
        eventually(lambda: node.metric("dlog_sql_column_rows_made_total"), "the rebuild", equals=1100 + 1099)
        assert files(node) == []


@pytest.mark.full
@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_an_index_that_exceeds_the_build_memory_has_several_segments(tmp_path, key):
    with Node(tmp_path, {**SETTINGS, "sql-memory-bytes": str(64 << 20)}) as node, connect(node) as sql:
        sql.execute(f"CREATE TABLE t (id BIGINT {key}, v vector(2000)) WITH (partitions = 1)")
        for first in range(0, 2200, 100):
            sql.execute(
                "INSERT INTO t SELECT i, ('[' || i || repeat(',0', 1999) || ']')::vector "
                f"FROM generate_series({first}, {first + 99}) s(i)"
            )
        sql.execute("CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 8)")
        assert len(files(node)) > 1 and indexed_rows(node) == 2200


@pytest.mark.full
def test_create_index_reports_that_the_size_limit_is_reached(tmp_path):
    with Node(tmp_path, {"sql-columns-bytes": "10000"}) as node, connect(node) as sql:
        create(sql)
        insert(sql, 0, 2000)
        with pytest.raises(psycopg.errors.DiskFull, match="sql.columns.bytes"):
            sql.execute("CREATE INDEX ON t USING hnsw (v vector_l2_ops)")
        assert sql.execute(NEAREST.format(1234)).fetchone() == (1234,)
