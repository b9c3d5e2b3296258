"""Backups and mirrors follow DDL."""

import concurrent.futures
import datetime
import json
import struct
import time

import pytest
from mirrors import RunningMirror, dlog, mirror
from node import Node
from waiting import eventually
from wire import Connection

DESCRIBE_CATALOG, SNAPSHOT_NOT_FOUND = 114, 98
SETUP = """
    CREATE TABLE bills (id SERIAL PRIMARY KEY, note TEXT); INSERT INTO bills (note) VALUES ('a');
    CREATE TABLE drafts (id INT); INSERT INTO drafts VALUES (1);
    CREATE TABLE events (id INT) WITH (partitions = 1); INSERT INTO events VALUES (1);
    CREATE TABLE people (id INT PRIMARY KEY, name TEXT UNIQUE); INSERT INTO people VALUES (1, 'ann')"""
WRITES = "INSERT INTO bills (note) VALUES ('b'); INSERT INTO drafts VALUES (2); INSERT INTO events VALUES (2)"
MIGRATION = """
    BEGIN;
    CREATE TABLE bills_new (id BIGINT PRIMARY KEY); INSERT INTO bills_new SELECT id + 10 FROM bills;
    DROP TABLE bills, drafts; ALTER TABLE bills_new RENAME TO bills;
    TRUNCATE events;
    ALTER TABLE people RENAME COLUMN name TO nickname; ALTER TABLE people RENAME TO users;
    COMMIT"""


@pytest.fixture
def east():
    with Node() as node:
        sql(node, SETUP)
        yield node


@pytest.fixture
def west():
    with Node() as node:
        yield node


def sql(node, statements: str) -> list[str]:
    return dlog("sql", "--format", "csv", "-c", statements, "--bootstrap", node.bootstrap).stdout.splitlines()


def tables(node) -> list[str]:
    return sql(node, "SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename !~ '^_' ORDER BY 1")[1:]


def contents(node) -> dict[str, list[str]]:
    return {table: sql(node, f"SELECT * FROM {table} ORDER BY 1") for table in tables(node)}


def backup(node, *words) -> dict:
    return json.loads(dlog("backup", *words, "--json", "--bootstrap", f"unix:{node.data}/dlog.sock").stdout)


def test_a_restore_to_a_time_undoes_a_migration(east, west, tmp_path):
    backup(east, "create", tmp_path)
    sql(east, WRITES)
    time = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    before = contents(east)
    sql(east, MIGRATION)
    first_files = {path.relative_to(tmp_path).as_posix() for path in tmp_path.glob("data/*/people/*/*.log")}
    manifest = next(tmp_path.glob(f"backups/{backup(east, 'create', tmp_path)['id']}*")).read_text()
    assert first_files and all(name in manifest for name in first_files)
    backup(west, "restore", tmp_path, "--to", time)
    assert contents(west) == before
    assert sql(west, "INSERT INTO bills (note) VALUES ('c') RETURNING id > 2")[1] in ("t", "true")
    with Node() as latest:
        backup(latest, "restore", tmp_path)
        assert contents(latest) == contents(east) != before


@pytest.mark.full
def test_a_table_that_is_restored_from_before_its_drop_enforces_its_constraints(east, west, tmp_path):
    backup(east, "create", tmp_path)
    time = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    sql(east, "DROP TABLE people")
    backup(east, "create", tmp_path)
    backup(west, "restore", tmp_path, "--to", time)
    sql(west, "INSERT INTO people VALUES (2, 'bob'), (3, 'ann') ON CONFLICT DO NOTHING")
    assert sql(west, "SELECT id FROM people ORDER BY 1") == ["id", "1", "2"]


@pytest.mark.full
def test_a_restore_to_a_time_names_the_backups_between_which_a_topic_may_be_lost(east, west, tmp_path):
    first = backup(east, "create", tmp_path)["id"]
    sql(east, "CREATE TABLE brief (n INT)")
    time = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    sql(east, "DROP TABLE brief PURGE")
    second = backup(east, "create", tmp_path)["id"]
    ran = dlog("backup", "restore", tmp_path, "--to", time, "--bootstrap", f"unix:{west.data}/dlog.sock")
    assert f"created after backup {first} and deleted or purged before backup {second}" in ran.stderr


@pytest.mark.full
def test_a_search_by_timestamp_finds_the_records_that_its_reader_sees_across_a_truncate(east):
    time = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    sql(east, "TRUNCATE events; INSERT INTO events VALUES (2)")
    recent = "WHERE _timestamp > TIMESTAMPTZ '2020-01-01 00:00:00Z'"
    assert sql(east, f"SELECT id FROM events AT (TIMESTAMP => '{time}') {recent}") == ["id", "1"]
    assert sql(east, f"SELECT id FROM events {recent}") == ["id", "2"]


@pytest.mark.full
def test_a_restored_sequence_passes_its_later_values_even_after_a_restart(east, west, tmp_path):
    time = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    furthest = sql(east, "SELECT max(nextval('bills_id_seq')) FROM generate_series(1, 50)")[1]
    sql(east, "TRUNCATE bills RESTART IDENTITY; INSERT INTO bills (note) VALUES ('again')")
    backup(east, "create", tmp_path)
    for _ in range(2):
        backup(west, "restore", tmp_path, "--to", time)
    assert int(sql(west, "SELECT nextval('bills_id_seq')")[1]) > int(furthest)


@pytest.mark.full
def test_a_backup_is_complete_while_tables_are_created_and_swapped(east, tmp_path):
    swap = """BEGIN; CREATE TABLE next AS SELECT id FROM drafts; DROP TABLE drafts;
              ALTER TABLE next RENAME TO drafts; COMMIT;"""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        swaps = pool.submit(sql, east, swap * 40)
        ids = [backup(east, "create", tmp_path)["id"]]
        while not swaps.done():
            ids.append(backup(east, "create", tmp_path)["id"])
        swaps.result()
    for number, id in enumerate(ids[:8]):
        backup(east, "restore", tmp_path, "drafts", "--backup", id, "--as", f"copy{number}")
        assert sql(east, f"SELECT id FROM copy{number}") == ["id", "1"]


@pytest.mark.full
def test_a_restored_topic_does_not_sign_as_its_renamed_original(east, tmp_path):
    sql(east, "CREATE TABLE ledger (id INT) WITH (verification = true); INSERT INTO ledger VALUES (1)")
    backup(east, "create", tmp_path)
    sql(east, "ALTER TABLE ledger RENAME TO ledger_old")
    backup(east, "restore", tmp_path, "ledger")
    assert "mirror.origin" not in dlog("topic", "describe", "ledger", "--bootstrap", east.bootstrap).stdout


def test_a_mirror_follows_a_migration_and_leaves_other_topics_alone(east, west, tmp_path):
    sql(west, "CREATE TABLE own AS SELECT 1 AS id")
    mirror("", east, west, "--once")
    with RunningMirror(tmp_path, east, west):
        sql(east, WRITES)
        eventually(lambda: sql(west, "SELECT count(*) FROM events")[1] == "2", "the mirror runs")
        sql(east, MIGRATION)
        eventually(lambda: "users" in tables(west), "the mirror applies the migration")
    dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes")
    assert contents(west) == contents(east) | {"own": ["id", "1"]}
    assert "drafts" in dlog("topic", "list", "--dropped", "--bootstrap", west.bootstrap).stdout
    sql(west, "INSERT INTO bills VALUES (1); INSERT INTO users VALUES (2, 'bob')")


def test_a_stopped_mirror_catches_up_with_a_migration_and_an_undrop(east, west):
    mirror("", east, west, "--once")
    for statements in (WRITES, MIGRATION, "UNDROP TABLE drafts", "DROP TABLE bills, events PURGE"):
        sql(east, statements)
        if statements != WRITES:
            mirror("", east, west, "--once")
            assert contents(west) == contents(east)
    mirror("failover", east, west)
    sql(west, "INSERT INTO drafts VALUES (3)")


@pytest.mark.full
def test_the_catalog_rejects_a_snapshot_with_a_table_that_the_user_can_no_longer_read(east):
    def error_at(time_ns: int) -> int:
        with Connection(int(east.bootstrap.rpartition(":")[2])) as connection:
            request = struct.pack(">xqi16x?BBx", time_ns, 10_000, False, 1, 1)
            response = connection.call(DESCRIBE_CATALOG, 0, request)
            response.take(1)
            return response.number("h")

    before = time.time_ns()
    sql(east, "ALTER TABLE drafts RENAME TO secrets")
    assert error_at(before) == 0
    dlog("acl", "add", "--allow", "ANONYMOUS", "--operation", "all", "--topic", "drafts", "--bootstrap", east.bootstrap)
    eventually(lambda: error_at(before), "the snapshot is rejected", equals=SNAPSHOT_NOT_FOUND)
    assert error_at(time.time_ns()) == 0
