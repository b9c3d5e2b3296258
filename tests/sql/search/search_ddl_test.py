"""CREATE INDEX with the methods hnsw and fulltext: validation, catalogs, and the wait for the first build."""

import concurrent.futures
import os
import pty
import re
import select
import subprocess

import psycopg
import pytest
from node import BINARY, Node
from sql_clients import connect
from sql_results import answer
from waiting import PATIENCE_S, eventually

PROGRESS = "SELECT pid, relid::regclass::text, index_relid::regclass::text FROM pg_stat_progress_create_index"
# These parameters make the build slow enough to observe. The tests cancel it.
SLOW_INDEX = "CREATE INDEX {0}_slow ON {0} USING hnsw (v vector_l2_ops) WITH (m = 100, ef_construction = 1000)"


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def create_points(sql, table, count):
    sql.execute(f"CREATE TABLE {table} (n bigint, v vector(16))")
    elements = ", ".join(["random()"] * 16)
    sql.execute(f"INSERT INTO {table} SELECT n, ARRAY[{elements}]::vector FROM generate_series(1, {count}) g(n)")


def test_an_index_that_cannot_work_is_rejected(sql):
    sql.execute("CREATE TABLE bad (id int PRIMARY KEY, body text, v vector(3), free vector, wide vector(2001))")
    expected = {
        "gin (body)": "42704",
        "ivfflat (v vector_l2_ops)": "42704",
        "hnsw (v)": "22023",
        "hnsw (v vector_l2_ops DESC)": "22023",
        "hnsw (v vector_l2_ops, v vector_ip_ops)": "22023",
        "hnsw (v vector_l2_ops) WITH (m = 101)": "22023",
        "hnsw (v vector_l2_ops) WITH (m = -1)": "22023",
        "hnsw (v vector_l2_ops) WITH (ef_construction = 31)": "22023",
        "hnsw (v vector_l2_ops) WITH (lists = 5)": "22023",
        "hnsw (v vector_l2_ops) WHERE id > 0": "0A000",
        "hnsw ((v::vector(3)) vector_l2_ops)": "0A000",
        "hnsw (free vector_l2_ops)": "22023",
        "hnsw (wide vector_l2_ops)": "54000",
        "hnsw (body vector_l2_ops)": "42804",
        "hnsw (missing vector_l2_ops)": "42703",
        "fulltext (id)": "42804",
        "fulltext (lower(body))": "0A000",
        "fulltext (body) WITH (language = 'english')": "22023",
    }
    found = {rest: answer(sql, f"CREATE INDEX ON bad USING {rest}").removeprefix("error ") for rest in expected}
    assert found == expected
    assert answer(sql, "CREATE UNIQUE INDEX ON bad USING hnsw (v vector_l2_ops)") == "error 0A000"
    assert answer(sql, "SELECT indexname FROM pg_indexes WHERE tablename = 'bad'") == "bad_pkey"


def test_the_catalog_shows_an_index_as_pgvector_does_and_follows_its_column(sql):
    sql.execute("CREATE TABLE items (n int, v vector(3))")
    sql.execute("CREATE INDEX ON items USING hnsw (v public.vector_cosine_ops) WITH (m = 8)")
    listed = "SELECT indexdef FROM pg_indexes WHERE tablename = 'items'"
    definition = "CREATE INDEX items_v_idx ON public.items USING hnsw (v vector_cosine_ops) WITH (m='8')"
    assert answer(sql, listed) == definition
    described = """SELECT amname, opcname, reloptions FROM pg_index JOIN pg_class c ON c.oid = indexrelid
        JOIN pg_am a ON a.oid = relam JOIN pg_opclass o ON o.oid = indclass[0] WHERE indrelid = 'items'::regclass"""
    assert answer(sql, described) == "hnsw|vector_cosine_ops|{m=8}"

    sql.execute("ALTER INDEX items_v_idx RENAME TO nearest")
    sql.execute("ALTER TABLE items RENAME COLUMN v TO w")
    definition = answer(sql, listed)
    assert definition == "CREATE INDEX nearest ON public.items USING hnsw (w vector_cosine_ops) WITH (m='8')"
    assert answer(sql, "ALTER TABLE items ALTER COLUMN w TYPE text") == "error 42804"
    sql.execute("DROP INDEX nearest")
    with sql.transaction():
        sql.execute(definition)
    assert answer(sql, listed) == definition
    sql.execute("ALTER TABLE items DROP COLUMN w")
    assert answer(sql, listed) == ""


@pytest.mark.full
def test_a_fulltext_index_is_dumped_with_its_analyzer(node, sql):
    sql.execute("CREATE TABLE notes (id int PRIMARY KEY, body varchar(99))")
    assert answer(sql, "CREATE INDEX ON notes USING fulltext (body) WITH (analyzer = 'klingon')").startswith("error")
    sql.execute("CREATE INDEX ON notes USING fulltext (body) WITH (analyzer = english)")
    url = f"postgresql://ann@127.0.0.1:{node.postgres_port}/dlog"
    dump = subprocess.run(["pg_dump", "-s", "-t", "notes", url], capture_output=True, text=True, check=True).stdout
    assert "CREATE INDEX notes_body_idx ON public.notes USING fulltext (body) WITH (analyzer='english');" in dump


@pytest.mark.full
def test_a_build_shows_its_progress_and_a_cancelled_wait_keeps_the_index(node, sql):
    create_points(sql, "points", 100_000)
    with connect(node) as builder, concurrent.futures.ThreadPoolExecutor() as pool:
        building = pool.submit(builder.execute, SLOW_INDEX.format("points"))
        try:
            row = f"{builder.info.backend_pid}|points|points_slow"
            eventually(lambda: answer(sql, PROGRESS + " WHERE tuples_done BETWEEN 1 AND tuples_total") == row)
        finally:
            builder.cancel()
        with pytest.raises(psycopg.errors.QueryCanceled, match="The index was created"):
            building.result()
    assert answer(sql, PROGRESS) == ""
    sql.execute("DROP INDEX points_slow")


@pytest.mark.full
def test_dlog_sql_shows_the_progress_on_a_terminal(node, sql):
    create_points(sql, "watched", 100_000)
    ours, theirs = pty.openpty()
    line = [BINARY, "sql", "-c", SLOW_INDEX.format("watched"), "--bootstrap", node.bootstrap]
    with subprocess.Popen(line, stderr=theirs) as process:
        try:
            shown = b""
            while not re.search(rb"[1-9]\d* of 100\d{3} records indexed", shown):
                assert select.select([ours], [], [], PATIENCE_S)[0], shown
                shown += os.read(ours, 4096)
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)
    sql.execute("DROP INDEX watched_slow")
