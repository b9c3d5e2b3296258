"""Statements that dbt, dlt, SQLMesh and old dumps need, beside PostgreSQL: LIKE, named arbiters, columns of views."""

import contextlib
import struct

import psycopg
import pytest
from dlog_command import dlog
from node import Node
from postgresql import PostgreSql
from sql_clients import connect

COLUMNS = ("SELECT column_name, data_type, character_maximum_length, is_nullable, is_identity, is_generated, "
           "col_description(table_name::regclass, ordinal_position) FROM information_schema.columns "
           "WHERE table_name = '{}' ORDER BY ordinal_position")

# Each line is one statement.
SCRIPT = f"""
SET default_with_oids = false
CREATE TABLE source (id INT GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY, tag VARCHAR(5) CONSTRAINT tags UNIQUE)
ALTER TABLE source ADD n INT NOT NULL DEFAULT 1 CHECK (n > 0), ADD twice INT GENERATED ALWAYS AS (2 * n) STORED
ALTER TABLE source REPLICA IDENTITY FULL, ALTER n SET STATISTICS 100, CLUSTER ON source_pkey
CREATE INDEX ON source (n DESC)
CREATE UNIQUE INDEX ON source (lower(tag))
COMMENT ON COLUMN source.n IS 'positive'
CREATE TABLE bare (note TEXT, LIKE source)
CREATE TABLE whole (LIKE source INCLUDING ALL)
CREATE TABLE most (LIKE source INCLUDING ALL EXCLUDING INDEXES EXCLUDING COMMENTS)
CREATE TEMP TABLE scratch (LIKE source INCLUDING DEFAULTS)
CREATE TABLE wrong (LIKE missing)
CREATE TABLE wrong (LIKE source, LIKE source)
CREATE TABLE wrong (LIKE source INCLUDING NOTHING)
{COLUMNS.format("bare")}
{COLUMNS.format("whole")}
{COLUMNS.format("most")}
SELECT indexname FROM pg_indexes WHERE tablename IN ('bare', 'whole', 'most') ORDER BY 1
INSERT INTO source (tag) VALUES ('a') RETURNING *
INSERT INTO whole (tag) VALUES ('a') RETURNING *
INSERT INTO whole (tag) VALUES ('A')
INSERT INTO whole (n) VALUES (0)
INSERT INTO bare (id, n) VALUES (1, 0), (1, 0) RETURNING *
INSERT INTO bare (id) VALUES (1)
INSERT INTO scratch (id) VALUES (1) RETURNING *
CREATE TABLE pairs (a INT, b INT, tag TEXT CONSTRAINT "One tag" UNIQUE CONSTRAINT c CHECK (a > 0), PRIMARY KEY (b, a))
INSERT INTO pairs VALUES (1, 2, 'x')
INSERT INTO pairs VALUES (1, 2, 'y') ON CONFLICT ON CONSTRAINT pairs_pkey DO UPDATE SET tag = excluded.tag RETURNING *
INSERT INTO pairs VALUES (3, 4, 'y') ON CONFLICT ON CONSTRAINT "One tag" DO NOTHING; SELECT 1
INSERT INTO pairs VALUES (3, 4, 'y') ON CONFLICT ON CONSTRAINT pairs_pkey DO NOTHING
INSERT INTO pairs VALUES (3, 4, 'z') ON CONFLICT ON CONSTRAINT c DO NOTHING
INSERT INTO pairs VALUES (3, 4, 'z') ON CONFLICT ON CONSTRAINT tags DO NOTHING
SELECT * FROM pairs
CREATE TABLE seen (id INT PRIMARY KEY, at DATE DEFAULT '2000-01-01'); INSERT INTO seen (id) VALUES (1)
INSERT INTO seen (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET at = CURRENT_TIMESTAMP WHERE seen.at < current_date
SELECT at > '2020-01-01' FROM seen
CREATE TABLE made AS SELECT upper(p.tag) AS big, p.tag AS label, s.tag FROM pairs p, source s
{COLUMNS.format("made")}
CREATE TABLE united AS SELECT tag, 'over five'::TEXT AS mixed FROM source UNION ALL SELECT tag, tag FROM source
{COLUMNS.format("united")}
CREATE TABLE computed AS SELECT a::BIGINT, b + 1, count(*), rank() OVER (ORDER BY a) FROM pairs GROUP BY a, b
{COLUMNS.format("computed")}
CREATE VIEW computing AS SELECT a::BIGINT, (SELECT max(b) FROM pairs), coalesce(b, 0) FROM pairs
{COLUMNS.format("computing")}
SELECT a, max, computing.coalesce FROM computing
INSERT INTO pairs AS p VALUES (5, 6, 'p') RETURNING p.a + 1, p.*
CREATE VIEW inner_view AS SELECT a, tag FROM pairs
CREATE VIEW outer_view AS WITH w AS (SELECT * FROM inner_view) SELECT tag AS "it's", rank() OVER (ORDER BY a) FROM w
COMMENT ON COLUMN outer_view.rank IS 'from 1'
COMMENT ON COLUMN outer_view.missing IS 'none'
ALTER VIEW inner_view RENAME TO renamed_view
ALTER VIEW outer_view RENAME COLUMN rank TO place
{COLUMNS.format("outer_view")}
CREATE OR REPLACE VIEW outer_view AS SELECT tag AS "it's", 1::BIGINT AS place, a FROM renamed_view
{COLUMNS.format("outer_view")}
"""


def outcome(connection: psycopg.Connection, statement: str) -> list | str | None:
    try:
        cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else None
    except psycopg.Error as error:
        return error.sqlstate


@pytest.fixture
def node():
    with Node() as started:
        yield started


@pytest.mark.full
def test_each_statement_has_the_outcome_that_it_has_on_postgresql(node, postgres_path):
    with contextlib.closing(PostgreSql(postgres_path)) as server, server.connect() as peer, connect(node) as sql:
        outcomes = [(line, outcome(sql, line), outcome(peer, line)) for line in SCRIPT.strip().splitlines()]
    assert [row for row in outcomes if row[1] != row[2]] == []


@pytest.mark.full
def test_result_columns_have_the_names_and_types_that_clients_expect(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE t (n INT PRIMARY KEY); CREATE TYPE mood AS ENUM ('low')")
        for write in ("INSERT INTO t VALUES (1)", "UPDATE t SET n = 2", "DELETE FROM t"):
            described = sql.execute(f"{write} RETURNING n + 1, abs(n), n::BIGINT, n AS Upper").description
            assert [column.name for column in described] == ["?column?", "abs", "n", "upper"]
        labels = sql.execute("SELECT (SELECT array_agg(enumlabel) FROM pg_enum)").description[0]
        assert (labels.name, labels.type_code) == ("array_agg", psycopg.postgres.types["name"].array_oid)


def test_the_catalog_lists_the_columns_of_any_view_also_after_its_setting_is_edited(node):
    listed = "SELECT attname FROM pg_attribute WHERE attrelid = 'deep'::regclass"
    with connect(node) as sql:
        sql.execute("CREATE TABLE a (id INT PRIMARY KEY); CREATE TABLE b (LIKE a INCLUDING ALL)")
        sql.execute("INSERT INTO b VALUES (1), (1) ON CONFLICT ON CONSTRAINT b_pkey DO NOTHING")
        sql.execute("CREATE VIEW deep AS WITH w AS (SELECT * FROM b) SELECT * FROM w")
        assert outcome(sql, "TABLE deep") == [(1,)]
        assert outcome(sql, listed) == [("id",)]
        first = "SELECT (SELECT sum(n) FROM (SELECT n FROM unnest([id, 2, 4]) AS t(n) ORDER BY n LIMIT %s) s) FROM b"
        assert sql.execute(first, [2]).fetchall() == [(3,)]
        sql.execute("CREATE TABLE notes (x TEXT, y TEXT)")
        with sql.cursor().copy("COPY notes (x, y) FROM STDIN (FORMAT CSV, FORCE_NULL (y))") as copy:
            copy.write('"",""\n')
        assert outcome(sql, "TABLE notes") == [("", None)]
        key = "SELECT indkey FROM pg_index WHERE indrelid = 'b'::regclass"
        assert sql.execute(key).description[0].type_code == 22
        assert sql.execute(key, binary=True).fetchone() == (struct.pack(">6ih", 1, 0, 21, 1, 0, 2, 1),)
        dlog(node, "topic", "alter", "deep", "--config", "view=WITH w AS (SELECT 1 AS other) FROM w")
        assert outcome(sql, listed) == [("other",)]
        assert outcome(sql, "SET default_with_oids = true") == "55P02"
