"""COPY to and from a URL. DuckDB reads what it writes."""

import concurrent.futures
import gzip
import itertools
import json
import pathlib
import subprocess
import urllib.request

import duckdb
import object_servers
import psycopg
import pytest
from node import BINARY, Node, files_below
from sql_clients import connect
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
NUMBERS = itertools.count()
# The values of each type. Missing ones are NULL.
VALUES = {
    "BOOLEAN": ["true", "false"],
    "TINYINT": ["-128"],
    "BIGINT": ["-9223372036854775808", "9223372036854775807"],
    "UBIGINT": ["18446744073709551615"],
    "HUGEINT": ["99999999999999999999999999999999999999", "-9007199254740993"],
    "REAL": ["0.1", "'NaN'", "3.4028235e38"],
    "DOUBLE": ["0.30000000000000004", "'-Infinity'", "5e-324", "1.7976931348623157e308"],
    "DECIMAL(38,10)": ["'1234567890123456789012345678.0123456789'", "0.5"],
    "DECIMAL(2,2)": ["-0.05"],
    "NUMERIC": ["12.5", "'0.000000000000000001'"],
    "TEXT": ["''", "'NULL'", "E'a,\"b\"\\r\\n\\\\'", "' grüß; '"],
    "CHAR(3)": ["'a'"],
    "BYTEA": ["''", r"'\x413432'", r"'\x00ff5c'"],
    "UUID": ["'123e4567-e89b-12d3-a456-426614174000'"],
    "DATE": ["'2024-02-29'", "'0001-01-01'", "'infinity'", "'0044-03-15 BC'"],
    "TIME": ["'01:02:03.000004'", "'24:00:00'"],
    "TIMETZ": ["'01:02:03+05:30'"],
    "TIMESTAMP": ["'2024-02-29 01:02:03.000004'", "'-infinity'", "'12345-01-01 00:00:00'"],
    "TIMESTAMPTZ": ["'2024-02-29 01:02:03.5+02'", "'1800-01-01 00:00:00+00'", "'infinity'"],
    "TIMESTAMP_NS": ["'2024-02-29 01:02:03.123456789'"],
    "INTERVAL": ["'1 month 2 days 0.000001 seconds'", "'-3 months'", "'-1 day 02:00:00'"],
    "JSON": ["'{\"a\":[1,\"x\"]}'", "'\"text\"'"],
    "JSONB": ["'{\"b\": 1.50}'"],
    "INTEGER[]": ["[1, NULL]", "[]"],
    "INTEGER[2]": ["[1, 2]"],
    "TEXT[]": ["['', 'NULL', NULL, ' a,]''\"\\']"],
    "BYTEA[]": [r"['\x413432'::BYTEA, NULL]"],
    "STRUCT(a HUGEINT, b BYTEA, c INTERVAL)": [r"{'a': 9007199254740993, 'b': '\x00'::BYTEA, 'c': INTERVAL '-1 us'}"],
    "MAP(TEXT, DOUBLE)": ["MAP {'k=1': 0.1, '': NULL}"],
}


@pytest.fixture(scope="module")
def root(tmp_path_factory) -> pathlib.Path:
    return tmp_path_factory.mktemp("copies")


@pytest.fixture(scope="module")
def copy_node(root):
    with Node(settings={"external-dir": str(root), "sql-memory-bytes": str(256 << 20)}) as running:
        yield running


class Place:
    """A session, a new directory and an unused table name. In a statement, @ is the former and # the latter."""

    def __init__(self, root: pathlib.Path, sql: psycopg.Connection):
        self.table, self.sql = f"c{next(NUMBERS)}", sql
        self.folder = root / self.table
        self.folder.mkdir()

    def text(self, statement: str) -> str:
        return statement.replace("#", self.table).replace("@", f"file://{self.folder}")

    def run(self, statement: str, *values) -> str:
        return self.sql.execute(self.text(statement), values or None).statusmessage

    def rows(self, query: str) -> list[tuple]:
        return self.sql.execute(self.text(query)).fetchall()

    def error(self, statement: str) -> str:
        with pytest.raises(psycopg.Error) as raised:
            self.run(statement)
        return f"{raised.value.sqlstate} {raised.value}"

    def write(self, name: str, content: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(content)

    def files(self) -> list[str]:
        return sorted(str(file.relative_to(self.folder)) for file in files_below(self.folder) if file.is_file())


@pytest.fixture
def place(root, copy_node):
    with connect(copy_node) as connection:
        yield Place(root, connection)


@pytest.mark.parametrize(
    "name", ["a.parquet", "a.csv", "a.json", *(pytest.param(name, marks=full) for name in ["a.tsv.gz", "a.jsonl.zst"])]
)
def test_every_type_survives_a_round_trip(place, name):
    columns = ", ".join(f"c{i} {kind}" for i, kind in enumerate(VALUES))
    rows = [", ".join(f"CAST({(each + ['NULL'] * 5)[n]} AS {kind})" for kind, each in VALUES.items()) for n in range(5)]
    place.run(f"SET TimeZone = 'Europe/Berlin'; CREATE TABLE # ({columns}); CREATE TABLE #_back ({columns})")
    place.run("INSERT INTO # VALUES " + ", ".join(f"({row})" for row in rows))
    assert place.run(f"COPY # TO '@/{name}'") == "COPY 5"
    assert place.run(f"COPY #_back FROM '@/{name}'") == "COPY 5"
    texts = ", ".join(f"c{i}::TEXT" for i in range(len(VALUES)))
    assert place.rows(f"SELECT {texts} FROM #_back") == place.rows(f"SELECT {texts} FROM #")


@pytest.mark.parametrize("form", ["parquet", pytest.param("csv", marks=full), pytest.param("json", marks=full)])
def test_partitions_are_read_back_by_copy_external_tables_and_duckdb(place, form):
    place.run("""CREATE TABLE # AS SELECT i AS id, 2024 + i % 2 AS year,
                 ['New York', 'a/b=c%', 'Köln', '', 'NULL', '__HIVE_DEFAULT_PARTITION__', NULL][i % 7 + 1] AS city
                 FROM range(5000) t(i)""")
    query = "SELECT id, year, city FROM {} ORDER BY id"
    expected = place.rows(query.format("#"))
    copy = f"COPY (SELECT * FROM # ORDER BY id DESC) TO '@/' (FORMAT {form}, PARTITION_BY (year, city)"
    assert place.run(copy + ")") == "COPY 5000"
    assert len(place.files()) == 14
    assert duckdb.sql(query.format(f"'{place.folder}/*/*/*.{form}'")).fetchall() == expected
    ids = duckdb.sql(f"SELECT id FROM '{place.folder / place.files()[0]}'").fetchall()
    assert ids == sorted(ids, reverse=True)
    place.run("CREATE EXTERNAL TABLE #_there LOCATION '@/'")
    place.run("COPY #_new FROM '@/' (CREATE)")
    assert place.rows(query.format("#_there")) == place.rows(query.format("#_new")) == expected
    assert "55000 the directory of COPY is not empty" in place.error(copy + ")")
    place.run(copy + ", APPEND)")
    assert place.rows("SELECT count(*) FROM #_there") == [(10_000,)]


def test_copy_takes_part_in_transactions(place):
    place.run("CREATE TABLE # (id INT PRIMARY KEY)")
    place.run("BEGIN; INSERT INTO # VALUES (1), (2); COPY # TO '@/a.csv'; ROLLBACK")
    place.run("BEGIN; COPY # FROM '@/a.csv'")
    assert place.rows("SELECT count(*) FROM #") == [(2,)]
    place.run("ROLLBACK")
    place.write("b.csv", "id\n3\n1.5\n")
    assert "b.csv: line 3, column id" in place.error("COPY # FROM '@/*.csv'")
    assert place.rows("SELECT count(*) FROM #") == [(0,)]
    assert place.run("COPY # FROM '@/*.csv' (REJECTS)") == "COPY 3"
    assert place.error("COPY # FROM '@/a.csv'").startswith("23505")
    for statement in ["COPY # TO '@/c.csv'", "COPY # FROM '@/a.csv'"]:
        place.run("BEGIN READ ONLY")
        assert place.error(statement).startswith("25006")
        assert place.error(statement).startswith("25P02")
        place.run("ROLLBACK")
    assert place.files() == ["a.csv", "b.csv"]


@full
def test_an_export_sees_the_snapshot_of_its_transaction(place, copy_node):
    place.run("CREATE TABLE # AS SELECT 1 AS id")
    place.run("BEGIN ISOLATION LEVEL REPEATABLE READ")
    assert place.run("COPY (SELECT 1) TO '@/first.csv'") == "COPY 1"
    with connect(copy_node) as other:
        other.execute(place.text("INSERT INTO # VALUES (2)"))
    assert place.run("COPY # TO '@/a.csv'") == "COPY 1"
    place.run("COMMIT")
    assert place.run("COPY # TO '@/a.csv'") == "COPY 2"


@full
def test_a_failed_export_leaves_nothing_and_keeps_the_older_object(place):
    place.write("a.csv", "old")
    failing = "SELECT i, CASE WHEN i < 900000 THEN i ELSE error('late') END AS v FROM range(1000000) t(i)"
    assert "late" in place.error(f"COPY ({failing}) TO '@/a.csv'")
    # The last partition fails after the others are complete.
    too_long = f"SELECT i AS p, CASE WHEN i = 19 THEN {2**127 - 1} END AS v FROM range(20) t(i)"
    assert place.error(f"COPY ({too_long}) TO '@/parts/' (FORMAT parquet, PARTITION_BY (p))").startswith("22")
    assert place.files() == ["a.csv"]
    assert (place.folder / "a.csv").read_text() == "old"


@full
@pytest.mark.parametrize(
    "statement",
    [
        "COPY (FROM range(1000000000000)) TO '@/a.csv'",
        "COPY (SELECT i, i AS p FROM range(10000) t(i)) TO '@/' (FORMAT csv, PARTITION_BY p)",
    ],
)
def test_a_cancelled_export_leaves_nothing(place, statement):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        failure = pool.submit(place.error, statement)
        eventually(place.files, "the export has begun")
        place.sql.cancel()
        assert failure.result(PATIENCE_S).startswith("57014")
    eventually(place.files, "its files are deleted", equals=[])


@full
@pytest.mark.parametrize("name", ["a.parquet", "a.json"])
def test_columns_and_members_get_distinct_names(place, name):
    place.run(f"COPY (SELECT 1 AS a, 2 AS a, row(3, 'x') AS r) TO '@/{name}'")
    assert duckdb.sql(f"SELECT a, a_1, r FROM '{place.folder / name}'").fetchall() == [(1, 2, {"f1": 3, "f2": "x"})]


@full
def test_csv_options(place):
    place.run("CREATE TABLE # (a TEXT, b INT); INSERT INTO # VALUES ('NA', 1), (NULL, NULL), ('', 3)")
    place.run("COPY # TO '@/a.txt' (FORMAT csv, HEADER off, DELIM ';', NULL 'NA', COMPRESSION gzip)")
    assert gzip.decompress((place.folder / "a.txt").read_bytes()) == b'"NA";1\nNA;NA\n"";3\n'
    place.run("COPY # FROM '@/a.txt' (FORMAT csv, HEADER false, DELIMITER ';', NULL 'NA')")
    place.run("COPY # (a) TO '@/b.txt' WITH CSV HEADER")
    place.run("COPY # (a) FROM '@/b.txt' CSV HEADER")
    assert place.rows("SELECT a FROM #") == [("NA",), (None,), ("",)] * 4


@full
@pytest.mark.parametrize("name", ["a.parquet", "a.csv", "a.json", "a.csv.gz", "a.json.zst"])
def test_an_empty_result_is_a_valid_file(place, name):
    place.run("CREATE TABLE # (a INT, b TEXT)")
    assert place.run(f"COPY # TO '@/{name}'") == place.run(f"COPY # FROM '@/{name}'") == "COPY 0"


@full
def test_directories_fill_columns_exactly(place):
    notices = []
    place.sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    place.run("CREATE TABLE # (year INT, id INT, v TEXT)")
    place.write("host=x/year=2026/a.csv", "1,a\n")
    place.write("year=1.5/a.csv", "id\n2\n")
    place.run("COPY # FROM '@/host=x/' (HEADER false)")
    assert notices == ["the table has no column host, so the directory host= is ignored"]
    place.run("COPY # (year, id, v) FROM '@/host=x/' (HEADER false)")
    place.run("COPY # (id, v) FROM '@/host=x/' (HEADER false)")
    assert 'column year: "1.5" does not fit' in place.error("COPY # FROM '@/year=1.5/'")
    place.run("COPY # FROM '@/year=1.5/' (HIVE_PARTITIONING false)")
    assert place.rows("FROM #") == [(2026, 1, "a"), (2026, 1, "a"), (None, 1, "a"), (None, 2, None)]


@full
def test_invalid_statements_are_rejected(place):
    place.run("CREATE TABLE # (a INT PRIMARY KEY, b INT); INSERT INTO # VALUES (1, 2)")
    for statement, expected in {
        "COPY # TO '@/a'": "must be parquet, csv or json",
        "COPY # TO '@/a.csv' (OVERWRITE)": '"overwrite" is not supported',
        "COPY # TO '@/a.csv' (HEADER, HEADER)": "specified twice",
        "COPY # TO '@/a.csv' (COMPRESSION snappy)": "must be none, gzip or zstd",
        "COPY # TO '@/a.csv' (NULL ',')": "cannot contain the delimiter",
        "COPY # TO '@/a.json' (HEADER)": "applies only to CSV",
        "COPY # TO '@/a.csv' (PARTITION_BY a)": "needs a directory",
        "COPY # TO '@/' (FORMAT csv, PARTITION_BY (c))": "42703",
        "COPY # TO '@/' (FORMAT csv, PARTITION_BY (a, b))": "at least one column",
        "COPY # TO '@/*.csv'": "22023",
        "COPY # TO '@/../../a.csv'": "22023",
        "COPY # TO 'file:///etc/dlog-test.csv'": "42501",
        "COPY # TO 'ftp://host/a.csv'": "22023",
        "COPY (DELETE FROM # RETURNING *) TO '@/a.csv'": "needs a table or a SELECT",
        "COPY #_missing TO '@/a.csv'": "42P01",
        "COPY # FROM '@/*.csv'": "58P01 no file matches",
        "COPY # FROM '@/a.csv'": "a.csv",
        "COPY # FROM '@/a.csv' (SPEED 1)": "unknown import option",
        "COPY # FROM '@/a.csv' WHERE a > 1": "42601",
        "COPY # FROM 'file:///etc/passwd'": "42501",
        "COPY (SELECT 1) FROM '@/a.csv'": "42601",
    }.items():
        assert expected in place.error(statement), statement
    assert place.files() == []
    assert place.rows("FROM #") == [(1, 2)]


@full
def test_every_client_can_run_it(place, copy_node):
    place.run("CREATE TABLE # (id BIGINT)")
    for count in (2, 3):
        statement = place.text("COPY (SELECT i AS id FROM range(9) t(i) WHERE i < %s) TO '@/a.parquet'")
        assert place.sql.execute(statement, [count], prepare=True).rowcount == count
        assert place.sql.execute(place.text("COPY # FROM '@/a.parquet'"), prepare=True).rowcount == count
    statement = place.text("COPY # TO '@/a.json'; COPY # FROM '@/a.json'")
    psql = ["psql", "-X", f"postgresql://ann@127.0.0.1:{copy_node.postgres_port}/dlog", "-c", statement]
    assert subprocess.check_output(psql, text=True, timeout=PATIENCE_S).endswith("COPY 5\n")
    subprocess.run([BINARY, "sql", "-c", statement, "--bootstrap", copy_node.bootstrap], check=True, timeout=PATIENCE_S)
    for each in statement.split(";"):
        with urllib.request.urlopen(f"http://127.0.0.1:{copy_node.http_port}/v1/sql", each.encode()) as response:
            assert json.load(response) == []
    assert place.rows("SELECT count(*) FROM #") == [(40,)]


@full
def test_copy_and_external_tables_agree_on_directories(place):
    notices = []
    place.sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    place.write("a/n=1/Year=2026/a.csv", "year,id\n1999,1\n")
    place.write("a/n=NULL/Year=2025/a.csv", "id\n2\n")
    place.write("b/year=02024/a.csv", "1999,3\n")
    place.write("c/year=2023/a.csv", "year\n1999\n1998\n")
    place.run("CREATE EXTERNAL TABLE #_there LOCATION '@/a/'")
    place.run("COPY # FROM '@/a/' (CREATE)")
    assert notices == ["column Year is taken from the directories Year=, not from the files"] * 2
    assert place.rows("FROM #_there ORDER BY id") == place.rows("FROM # ORDER BY id") == [(2026, 1, 1), (2025, 2, None)]
    place.run("COPY # (year, id) FROM '@/b/' (HEADER false)")
    place.run("COPY # FROM '@/c/' (HEADER true)")
    assert place.rows("FROM # WHERE year < 2025") == [(2024, 3, None), (2023, None, None), (2023, None, None)]


@full
def test_partitions_of_wide_rows_spill(place):
    query = "SELECT i % 3 AS p, repeat(md5(i::TEXT), 32) AS v FROM range(400000) t(i)"
    assert place.run(f"COPY ({query}) TO '@/' (FORMAT parquet, PARTITION_BY p)") == "COPY 400000"
    assert len(place.files()) == 3


@full
@pytest.mark.parametrize("options", ["FORMAT parquet, COMPRESSION none, PARTITION_BY p", "FORMAT csv"])
def test_a_result_may_be_larger_than_memory(place, options):
    query = "SELECT i % 3 AS p, repeat(md5(i::TEXT), 8) AS v FROM range(1200000) t(i)"
    assert place.run(f"COPY ({query}) TO '@/' ({options})") == "COPY 1200000"
    assert sum((place.folder / name).stat().st_size for name in place.files()) > 256 << 20
    place.run("CREATE TABLE # (p INT, v TEXT)")
    assert place.run("COPY # FROM '@/' (DRY_RUN)") == "COPY 1200000"


@full
def test_s3(tmp_path, monkeypatch):
    object_servers.isolate(monkeypatch, tmp_path)
    with object_servers.s3_server(tmp_path) as server:
        for name, value in server.variables.items():
            monkeypatch.setenv(name, value)
        with Node() as node, connect(node) as sql:
            sql.execute("""CREATE TABLE t AS SELECT i AS id, md5(i::TEXT) AS v, ['a b', 'ü/+', NULL][i % 3 + 1] AS p
                           FROM range(250000) t(i)""")
            total = "SELECT p, count(*), sum(id), max(v) FROM {} GROUP BY p ORDER BY p"
            targets = {"a.csv": "", "a.json.gz": "", "parts/": "(FORMAT parquet, PARTITION_BY p)"}
            for number, (key, options) in enumerate(targets.items()):
                sql.execute(f"COPY t TO '{server.url(key)}' {options}")
                sql.execute(f"COPY t{number} FROM '{server.url(key)}' (CREATE)")
                assert sql.execute(total.format(f"t{number}")).fetchall() == sql.execute(total.format("t")).fetchall()
            with pytest.raises(psycopg.Error, match="not empty"):
                sql.execute(f"COPY t TO '{server.url('parts/')}' (FORMAT csv)")
