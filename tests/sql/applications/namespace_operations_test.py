"""Schemas, databases and row ids with concurrent DDL, node failures, backups and mirrors."""

import concurrent.futures
import os
import signal

import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster, suspend
from sql_clients import connect
from waiting import eventually

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


def rows(sql: psycopg.Connection, query: str) -> list[tuple]:
    return sorted(sql.execute(query).fetchall())


@pytest.mark.parametrize(
    "name, removal, addition",
    [
        ("one", "DROP SCHEMA one CASCADE", "CREATE TABLE one.t (n INT)"),
        ("two", "ALTER SCHEMA two RENAME TO other", "CREATE TABLE two.t AS SELECT 1 AS n"),
        ("three", "DROP SCHEMA three", "CREATE TABLE moved (n INT); ALTER TABLE moved SET SCHEMA three"),
    ],
)
def test_no_table_is_created_in_a_schema_that_was_dropped_meanwhile(node, name, removal, addition):
    with connect(node) as first, connect(node) as second:
        first.execute(f"CREATE SCHEMA {name}")
        second.execute(f"BEGIN; {addition}")
        first.execute(removal)
        with pytest.raises(psycopg.Error, match="was dropped or renamed"):
            second.execute("COMMIT")
        assert f"{name}." not in dlog(node, "topic", "list")
        second.execute(f"BEGIN; CREATE SCHEMA {name}; {addition}; COMMIT")


@pytest.mark.parametrize("kind, prefix", [("SCHEMA", "early."), ("DATABASE", "earlier..")])
def test_a_namespace_is_not_dropped_without_a_table_that_was_created_meanwhile(node, kind, prefix):
    drop = f"DROP {kind} {prefix.rstrip('.')}" + (" CASCADE" if kind == "SCHEMA" else "")
    with connect(node) as first:
        first.execute(f"CREATE {kind} {prefix.rstrip('.')}")
        first.execute(f"BEGIN; {drop}")
        with connect(node, dbname="earlier" if kind == "DATABASE" else "dlog") as second:
            second.execute(f"CREATE TABLE {'early.' if kind == 'SCHEMA' else ''}t (n INT)")
        with pytest.raises(psycopg.errors.SerializationFailure):
            first.execute("COMMIT")
        assert f"{prefix}t" in dlog(node, "topic", "list")
        first.execute(drop)
        assert prefix not in dlog(node, "topic", "list")


def test_a_node_never_takes_a_new_database_for_the_default_one(tmp_path):
    def database_at(node: Node, name: str) -> str:
        with connect(node, user=name, dbname=name) as sql:
            return sql.execute("SELECT current_database()").fetchone()[0]

    with NodeCluster(tmp_path) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        one, two, late = cluster.nodes.values()
        with connect(one) as sql:
            suspend(late.pid)
            eventually(lambda: sql.execute("CREATE DATABASE shop"), "the database is created", ignoring=psycopg.Error)
            found = pool.submit(eventually, lambda: database_at(late, "shop"), "it connects", ignoring=psycopg.Error)
            os.kill(late.pid, signal.SIGCONT)
            assert found.result() == "shop"
        assert database_at(late, "ann") == "dlog"
        one.kill()
        two.kill()

        def failure() -> str:
            try:
                return database_at(late, "ann")
            except psycopg.OperationalError as error:
                return str(error)

        eventually(failure, "it needs a controller", until=lambda text: "cannot look up the database" in text)


def test_row_ids_survive_a_restore_a_mirror_and_more_partitions(tmp_path):
    def check(node: Node, table: str) -> None:
        with connect(node) as sql:
            assert rows(sql, f"TABLE {table}") == [(1, "low"), (1, "low"), (9, "high")]
            assert sql.execute(f"UPDATE {table} SET n = 2 WHERE level < 'high'").rowcount == 2
            assert rows(sql, f"SELECT n FROM {table}") == [(2,), (2,), (9,)]

    with Node() as source, connect(source) as sql:
        sql.execute(
            """CREATE SCHEMA s; CREATE TYPE s.level AS ENUM ('low', 'high');
            CREATE TABLE s.t (n INT, level s.level) WITH (partitions = 2);
            INSERT INTO s.t VALUES (1, 'low'), (1, 'low'), (2, 'high'), (3, 'low')"""
        )
        with Node() as mirror:
            sites = "--from", source.bootstrap, "--to", mirror.bootstrap
            dlog_at(None, "mirror", *sites, "--once")
            sql.execute("UPDATE s.t SET n = 9 WHERE n = 2; DELETE FROM s.t WHERE n = 3")
            dlog_at(f"unix:{source.data}/dlog.sock", "backup", "create", tmp_path)
            dlog_at(None, "mirror", "failover", *sites)
            check(mirror, "s.t")
    with Node() as restored:
        dlog_at(f"unix:{restored.data}/dlog.sock", "backup", "restore", tmp_path)
        assert "topic alter" in dlog(restored, "topic", "repartition", "s.t", "s.wide", "--partitions", 3, code=1)
        dlog(restored, "topic", "alter", "s.t", "--partitions", 3)
        check(restored, "s.t")


def test_a_table_with_row_ids_cannot_become_a_stream(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE changed (n INT); INSERT INTO changed VALUES (1), (2)")
        sql.execute("DELETE FROM changed WHERE n = 1")
        for setting in "model = 'log'", "kind = 'stream'":
            with pytest.raises(psycopg.Error, match="stream"):
                sql.execute(f"ALTER TABLE changed SET ({setting})")
        assert rows(sql, "TABLE changed") == [(2,)]


def test_a_restored_table_gets_the_changes_of_its_types(node):
    with connect(node) as sql:
        sql.execute("CREATE DOMAIN amount AS INT; CREATE TYPE size AS ENUM ('s')")
        sql.execute("CREATE TABLE back (n amount, s size); INSERT INTO back VALUES (1, 's')")
        sql.execute("DROP TABLE back")
        sql.execute("ALTER DOMAIN amount ADD CHECK (VALUE > 0); ALTER TYPE size ADD VALUE 'm'")
        sql.execute("UNDROP TABLE back")
        sql.execute("INSERT INTO back VALUES (2, 'm')")
        with pytest.raises(psycopg.errors.CheckViolation):
            sql.execute("INSERT INTO back VALUES (0, 's')")
        assert rows(sql, "TABLE back") == [(1, "s"), (2, "m")]
