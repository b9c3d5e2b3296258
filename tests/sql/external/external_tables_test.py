"""External tables, compared with what DuckDB reads from the same files."""

import datetime
import gzip
import itertools
import pathlib
import random
import subprocess
import urllib.error
import urllib.request

import duckdb
import object_servers
import psycopg
import pyarrow
import pyarrow.parquet
import pytest
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S

full = pytest.mark.full
NUMBERS = itertools.count()
SALES = """SELECT i AS id, (i * 7919 % 1000 / 4)::DOUBLE AS amount, DATE '2026-01-01' + (i % 90)::INT AS sold,
                  CASE WHEN i % 11 > 0 THEN 'item, "' || i % 13 || '"' END AS item, 2024 + i % 3 AS year,
                  ['New York', 'Köln', 'a/b=c', NULL][i % 4 + 1] AS city FROM range(6000) AS t(i)"""
QUERIES = [
    "SELECT id, amount, sold, item, year, city FROM {} ORDER BY id",
    "SELECT count(*) FROM {}",
    "SELECT city, year, count(*), sum(amount) FROM {} GROUP BY ALL ORDER BY ALL",
    "SELECT id FROM {} WHERE year = 2025 AND id BETWEEN 100 AND 300 AND item LIKE '%1%' ORDER BY 1",
    "SELECT count(*) FROM {} WHERE city IS NULL AND item IS NULL",
    "SELECT count(*) FROM {} WHERE (year = 2024 AND city = 'Köln') OR (year = 2026 AND amount > 200)",
    "SELECT id FROM {} WHERE id IN (5, 77, 5999) AND city IN ('Köln', 'x') ORDER BY 1",
    "SELECT id, year FROM {} ORDER BY year DESC, id LIMIT 3",
    "SELECT count(*) FROM {0} a JOIN {0} b ON a.id = b.id + 1 WHERE b.sold < '2026-01-05'",
    "WITH t AS NOT MATERIALIZED (FROM {}) SELECT (SELECT max(id) FROM t WHERE year = 2024), (SELECT max(id) FROM t)",
]


@pytest.fixture(scope="module")
def root(tmp_path_factory) -> pathlib.Path:
    return tmp_path_factory.mktemp("lake")


@pytest.fixture(scope="module")
def lake_node(root):
    with Node(settings={"external-dir": str(root)}) as running:
        yield running


@pytest.fixture
def sql(lake_node):
    with connect(lake_node) as connection:
        yield connection


class Lake:
    """A new directory, and a table of the same name."""

    def __init__(self, root: pathlib.Path, sql: psycopg.Connection):
        self.name, self.sql = f"t{next(NUMBERS)}", sql
        self.folder = root / self.name
        self.folder.mkdir()

    def write(self, name: str, content: str | bytes) -> pathlib.Path:
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        return file

    def copy(self, name: str, query: str, options: str = "FORMAT parquet") -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        duckdb.connect().execute(f"COPY ({query}) TO '{self.folder / name}' ({options})")

    def create(self, clauses: str = "", glob: str = "") -> None:
        self.sql.execute(f"CREATE EXTERNAL TABLE {self.name} {clauses} LOCATION 'file://{self.folder}/{glob}'")

    def rows(self, query: str = "SELECT * FROM {}") -> list[tuple]:
        return self.sql.execute(query.format(self.name)).fetchall()

    def plan(self, query: str) -> str:
        """Without the boxes and line breaks."""
        text = " ".join(str(cell) for row in self.rows(query) for cell in row)
        return " ".join(text.replace("│", " ").split())

    def error(self, statement: str = "SELECT * FROM {}") -> str:
        with pytest.raises(psycopg.Error) as raised:
            self.sql.execute(statement.format(self.name))
        return f"{raised.value.sqlstate} {raised.value}"


@pytest.fixture
def lake(root, sql) -> Lake:
    return Lake(root, sql)


@pytest.mark.parametrize("form", ["parquet", pytest.param("csv", marks=full), pytest.param("json", marks=full)])
def test_partitioned_files_give_the_results_of_duckdb(lake, form):
    lake.copy("sales", SALES, f"FORMAT {form}" + ", PARTITION_BY (year, city)" * (form != "json"))
    if form == "json":
        (lake.folder / "sales").rename(lake.folder / "sales.json")
    for marker in ["_SUCCESS", ".part-0.crc", "_temporary/0/part-0." + form]:
        lake.write(marker, "not data")
    lake.create()
    pattern = "sales.json" if form == "json" else "sales/**/*"
    for query in QUERIES:
        expected = duckdb.connect().execute(query.format(f"read_{form}('{lake.folder}/{pattern}')")).fetchall()
        assert lake.rows(query) == expected, query


def test_explain_shows_the_pruned_files_and_what_is_pushed_down(lake):
    lake.copy("sales", SALES, "FORMAT parquet, PARTITION_BY (year)")
    lake.create(glob="**/*.parquet")
    lake.write("sales/year=2026/broken.parquet", "is never opened")
    plan = lake.plan("EXPLAIN SELECT item FROM {} WHERE year < 2026 AND id > 5")
    assert "Files: 2 of 4" in plan and "Filters:" in plan and "id>5" in plan and "amount" not in plan
    lake.sql.execute(f"CREATE TABLE {lake.name}_years AS SELECT 2025::BIGINT AS year, 'y' AS label")
    assert lake.rows("SELECT label, count(*) FROM {0} JOIN {0}_years USING (year) GROUP BY 1") == [("y", 2000)]
    assert "broken.parquet" in lake.error()


def test_columns_are_matched_by_name_and_converted_exactly(lake):
    lake.copy("a.parquet", "SELECT 1::INT AS id, 'x' AS name")
    lake.copy("b.parquet", "SELECT true AS extra, 'y' AS \"NAME\", 2::BIGINT AS id")
    lake.copy("c.parquet", "SELECT 3.0::DOUBLE AS id")
    lake.create("(id BIGINT, name TEXT)")
    assert lake.rows("SELECT *, _file FROM {}") == [
        (number, name, f"file://{lake.folder}/{file}.parquet") for number, name, file in
        [(1, "x", "a"), (2, "y", "b"), (3, None, "c")]
    ]
    assert lake.rows("SELECT id FROM {} WHERE name IS NULL") == [(3,)]
    assert lake.rows("SELECT id FROM {} WHERE name > 'a' AND id <> 1") == [(2,)]
    lake.copy("d.parquet", "SELECT 4.4::DOUBLE AS id")
    assert 'd.parquet: column id: "4.4" does not fit the type BIGINT' in lake.error("SELECT 1 FROM {} WHERE id = 4")
    lake.sql.execute(f"DROP EXTERNAL TABLE {lake.name}")
    lake.create("(id BIGINT) OPTIONS (cast true)")
    assert lake.rows() == [(1,), (2,), (3,), (4,)]


def test_a_bloom_filter_does_not_hide_binary_values(lake):
    lake.copy("a.parquet", r"SELECT '\x00\xFF'::BLOB AS b FROM range(100)")
    lake.create()
    assert lake.rows(r"SELECT count(*) FROM {} WHERE b = '\x00ff'") == [(100,)]


def test_a_later_file_is_not_rounded_to_real(lake):
    lake.copy("a.parquet", "SELECT 1::REAL AS x")
    lake.create()
    lake.copy("b.parquet", "SELECT unnest(['0.5', 'NaN', NULL]::DOUBLE[]) AS x")
    assert lake.rows("SELECT count(x) FROM {}") == [(3,)]
    for kind in ["DOUBLE", "BIGINT"]:
        lake.copy("c.parquet", f"SELECT 16777217::{kind} AS x")
        assert "does not fit the type" in lake.error()


@full
def test_readers_of_records_do_not_show_an_empty_table(lake, lake_node):
    lake.copy("a.parquet", "SELECT now() AS timestamp, 'up' AS name, '{}' AS labels, 1.0 AS value, false AS is_stale")
    lake.name = "dlog_metrics"
    lake.create()
    for path in ["v1/topics/dlog_metrics/records", "v1/topics/dlog_metrics/live", "api/v1/query?query=up"]:
        with pytest.raises(urllib.error.HTTPError) as raised:
            urllib.request.urlopen(f"http://127.0.0.1:{lake_node.http_port}/{path}", timeout=PATIENCE_S)
        with raised.value as response:
            assert response.code in (400, 422), path


def test_each_execution_sees_the_present_files(lake):
    lake.create("(id INT, day DATE) STORED AS PARQUET")
    query = f"SELECT count(*), max(id) FROM {lake.name} WHERE day >= %s"
    lake.sql.execute(f"PREPARE q AS SELECT max(id) FROM {lake.name}")
    with lake.sql.transaction():
        for number in range(3):
            found = lake.sql.execute(query, [datetime.date(2026, 1, 1)], prepare=True).fetchall()
            assert found == [(min(number, 1), number or None)]
            assert lake.rows("EXECUTE q") == [(number or None,)]
            lake.copy("day=2026-01-02/a.parquet", f"SELECT {number + 1} AS id")


def test_whatever_needs_a_log_is_rejected(lake):
    lake.write("a.csv", "id\n1\n")
    lake.create()
    lake.sql.execute(f"CREATE VIEW {lake.name}_view AS FROM {lake.name}")
    for statement in [
        "INSERT INTO {} VALUES (2)", "INSERT INTO {} (_key, id) VALUES ('k', 2)", "UPDATE {} SET id = 2",
        "DELETE FROM {}", "TRUNCATE {}", "CREATE INDEX ON {} (id)", "ALTER TABLE {} ADD PRIMARY KEY (id)",
        "ALTER TABLE {} ADD COLUMN x INT", "SELECT * FROM {} AT (TIMESTAMP => now())", "SUBSCRIBE SELECT * FROM {}",
        "CREATE MATERIALIZED VIEW {0}_live AS SELECT count(*) FROM {0}",
        "CREATE MATERIALIZED VIEW {0}_live AS SELECT count(*) FROM {0}_view",
    ]:
        assert "external" in lake.error(statement), statement
    assert lake.error(f"SELECT * FROM read_csv('file://{lake.folder}/a.csv')").startswith("42")
    assert "XX000" not in lake.error("SELECT * FROM external_scan()")
    assert lake.rows("SELECT id FROM {} WHERE rowid = 0") == []
    assert lake.rows("FROM {}_view") == [(1,)]
    lake.sql.execute(f"SET as_of = '{datetime.datetime.now(datetime.UTC)}'")
    assert "external" in lake.error()


@full
def test_a_csv_dialect_is_detected_once(lake):
    lake.write("a.csv", "name;born\nann;13/02/2001\n")
    lake.create()
    # On its own, this file would seem to have commas, and its date could be in March.
    lake.write("b.csv.gz", gzip.compress(b'born;name\n03/04/2002;b,o,b\n;""\n'))
    lake.write("c.csv", "")
    lake.write("d.csv", "name;born\n")
    assert lake.rows() == [("ann", datetime.date(2001, 2, 13)), ("b,o,b", datetime.date(2002, 4, 3)), ("", None)]
    for content, problem in [
        ("name,born\nx,y\n", "none of the table's columns"),
        ("name;born\nx\n", "line 2"),
        ('name;born\n"x;\n', "quoted"),
        (gzip.compress(b"name;born\n" + b"x;\n" * 1000)[:-9], "decompress"),
    ]:
        lake.write("e.csv", content)
        error = lake.error()
        assert "e.csv" in error and problem in error and "COPY" not in error


@full
def test_csv_without_a_header_is_matched_by_position(lake):
    lake.write("month=03/000000_0", 'a|"say \\"hi\\""|NA\n')
    lake.write("month=__HIVE_DEFAULT_PARTITION__/000000_0", "b||2\n")
    lake.create("(k TEXT, v TEXT, n INT) PARTITIONED BY (month INT) STORED AS CSV "
                "OPTIONS ('format.has_header' 'false', delimiter '|', escape = '\\', null 'NA')")
    assert lake.rows() == [("a", 'say "hi"', None, 3), ("b", None, 2, None)]
    lake.write("month=may/000000_0", "c||3\n")
    assert "month=may/000000_0" in lake.error()


@full
def test_json_members_are_matched_ignoring_case_and_never_dropped_from_a_struct(lake):
    lake.write("a.jsonl", '{"userId": 1, "place": {"lat": 1.5}}\n{"other": 2}\n')
    lake.write("b.json.zst", pyarrow.compress(b'[{"USERID": 3}]', "zstd", asbytes=True))
    lake.create("(userid INT, place STRUCT(lat DOUBLE))")
    assert lake.rows("SELECT userid, place.lat FROM {}") == [(1, 1.5), (None, None), (3, None)]
    lake.write("c.json", '{"place": {"lat": 1, "lon": 2}}')
    assert "c.json: line 1, column place.lon" in lake.error()


@full
def test_all_parquet_types_are_read_as_duckdb_reads_them(lake):
    lake.copy("a.parquet", """SELECT 1::UTINYINT a, 2::UBIGINT b, 1.25::DECIMAL(20, 2) c, 0.5::FLOAT d, 'a'::BLOB e,
        TIME '12:00' f, TIMESTAMP_NS '2026-01-01 00:00:00.123456789' g, TIMESTAMPTZ '2026-01-01 00:00:00Z' h,
        uuid() i, [1, NULL] j, {'x': [1]} k, MAP {'a': 1} l, '{"a": 1}'::JSON m, INTERVAL 1 DAY n,
        5 AS _offset, 6 AS "A b" """)
    lake.create()
    lake.sql.execute(f"CREATE TABLE {lake.name}_copy AS FROM {lake.name}")
    assert lake.rows() == lake.rows("FROM {}_copy")
    query = 'SELECT a, b, c, e, f, epoch_ns(g), epoch(h), i, j, k.x, l[\'a\'], n, _offset, "A b" FROM {}'
    assert lake.rows(query) == duckdb.connect().execute(query.format(f"'{lake.folder}/a.parquet'")).fetchall()


@full
def test_statistics_do_not_hide_nan_and_nanoseconds_are_not_rounded(lake):
    moments = pyarrow.array([1000, 1001], pyarrow.timestamp("ns", "UTC"))
    pyarrow.parquet.write_table(pyarrow.table({"x": [1.0, float("nan")], "t": moments}), lake.folder / "a.parquet")
    lake.create()
    assert lake.rows("SELECT count(*) FROM {} WHERE x > 5") == [(1,)]
    assert "nanoseconds" in lake.error()


@full
def test_large_files_keep_their_order_and_only_needed_ranges_are_read(lake, lake_node):
    for part in range(3):
        lake.copy(f"{part}.parquet", f"SELECT i + {part * 300_000} AS id, md5(i::TEXT) AS h FROM range(300000) t(i)",
                  "FORMAT parquet, ROW_GROUP_SIZE 10000")
    lake.create()
    assert lake.rows("SELECT id FROM {} WHERE id % 1000 = 0") == [(i,) for i in range(0, 900_000, 1000)]
    assert lake.rows("SELECT count(*), count(DISTINCT h) FROM {}") == [(900_000, 300_000)]
    assert lake.rows("SELECT id FROM {} LIMIT 2 OFFSET 450000") == [(450_000,), (450_001,)]
    size = sum(file.stat().st_size for file in lake.folder.iterdir())
    for query, expected, share in [
        ("SELECT count(h) FROM {} WHERE id BETWEEN 299990 AND 300009", 20, 0.1),
        ("SELECT count(*) FROM {}", 900_000, 0.05),
        ("SELECT max(id) FROM {}", 899_999, 0.25),
    ]:
        before = lake_node.metric("dlog_sql_object_read_bytes_total")
        assert lake.rows(query) == [(expected,)]
        assert 0 < lake_node.metric("dlog_sql_object_read_bytes_total") - before < share * size, query


@full
def test_a_corrupt_file_fails_only_its_statement(lake, lake_node):
    lake.copy("a.parquet", "SELECT i AS id, 'v' || i % 5 AS v, [i] AS l, TIME '1:00' AS t FROM range(200) t(i)",
              "FORMAT parquet, COMPRESSION uncompressed")
    lake.create()
    good, chance, failures = (lake.folder / "a.parquet").read_bytes(), random.Random(1), 0
    with connect(lake_node, autocommit=False) as other:
        other.execute(f"CREATE TABLE {lake.name}_kept AS SELECT 1 AS one")
        for _ in range(300):
            bad = bytearray(good)
            bad[chance.choice([chance.randrange(len(bad)), -chance.randrange(1, 600)])] = chance.randrange(256)
            lake.write("a.parquet", bytes(bad))
            try:
                lake.rows("SELECT count(id), max(v), max(l)::TEXT, max(t)::TEXT FROM {}")
            except psycopg.Error as error:
                assert "a.parquet" in str(error) and error.sqlstate[:2] not in ("XX", "57"), error
                failures += 1
    assert failures > 20 and lake.rows("FROM {}_kept") == [(1,)]


@full
def test_definitions_are_transactional_and_behave_like_those_of_tables(lake):
    lake.write("a.csv", "id\n1\n")
    with lake.sql.transaction(force_rollback=True):
        lake.create()
        assert lake.rows() == [(1,)]
    assert lake.error().startswith("42P01")
    lake.create()
    lake.sql.execute("""CREATE EXTERNAL TABLE IF NOT EXISTS {0} LOCATION 's3://never/read/';
        ALTER TABLE {0} RENAME TO {0}_new; COMMENT ON TABLE {0}_new IS 'files'""".format(lake.name))
    lake.sql.execute(f"DROP TABLE {lake.name}_new")
    lake.sql.execute("UNDROP TABLE {0}_new AS {0}; CREATE TABLE {0}_topic (id BIGINT)".format(lake.name))
    lake.sql.execute("INSERT INTO {0}_topic SELECT * FROM {0}; CREATE VIEW {0}_view AS FROM {0}".format(lake.name))
    assert lake.rows("SELECT id, obj_description('{0}'::regclass) FROM {0}_topic") == [(1, "files")]
    assert lake.error("DROP EXTERNAL TABLE {}_topic").startswith("42809")
    assert lake.error("DROP EXTERNAL LOCATION {}").startswith("42809")
    assert lake.error("DROP EXTERNAL TABLE {}").startswith("2BP01")
    lake.sql.execute(f"DROP EXTERNAL TABLE {lake.name} CASCADE; DROP EXTERNAL TABLE IF EXISTS {lake.name}")
    lake.sql.execute(f"CREATE EXTERNAL LOCATION {lake.name} URL 'file://{lake.folder}/'")
    assert "is an external location" in lake.error() and "is an external location" in lake.error("DROP TABLE {}")
    lake.sql.execute(f"DROP EXTERNAL LOCATION {lake.name}")
    assert (lake.folder / "a.csv").exists()


@full
@pytest.mark.parametrize("clauses, problem", [
    ("", "needs a LOCATION"),
    ("LOCATION '/etc/passwd'", "invalid URL"),
    ("LOCATION 'file:///etc/passwd'", "42501"),
    ("LOCATION '@/none/'", "no files"),
    ("LOCATION '@/data'", "STORED AS"),
    ("STORED AS ORC LOCATION '@/'", "PARQUET, CSV or JSON"),
    ("STORED AS PARQUET LOCATION '@/'", "not a Parquet file"),
    ("STORED AS PARQUET LOCATION '@/delta/'", "Delta Lake"),
    ("STORED AS JSON LOCATION '@/' OPTIONS (header true)", '"header" does not exist'),
    ("STORED AS CSV LOCATION '@/' OPTIONS (delimiter 'ab')", "one character"),
    ("STORED AS CSV LOCATION '@/' PARTITIONED BY (year)", "42703"),
    ("(id INT PRIMARY KEY) LOCATION '@/'", "constraints"),
    ("(id INT, id INT) LOCATION '@/'", "more than once"),
    ("(id INT", "42601"),
])
def test_a_wrong_definition_is_explained(lake, clauses, problem):
    for name in ["data", "delta/part-0.parquet", "delta/_delta_log/0.json"]:
        lake.write(name, "id\n1\n")
    assert problem in lake.error("CREATE EXTERNAL TABLE {} " + clauses.replace("@", f"file://{lake.folder}"))


@full
def test_postgresql_tools_see_a_foreign_table_and_restore_its_dump(tmp_path):
    (tmp_path / "lake").mkdir()
    (tmp_path / "lake/a.csv").write_text("id;name\n1;ann\n")

    def tool(node: Node, program: str, *words: str, text: str = "") -> str:
        command = [program, f"postgresql://ann@127.0.0.1:{node.postgres_port}/dlog", *words]
        ran = subprocess.run(command, input=text, capture_output=True, text=True, timeout=PATIENCE_S)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    settings = {"external-dir": str(tmp_path / "lake")}
    with Node(settings=settings) as first, Node(settings=settings) as second:
        dlog(first, "sql", "-c", f"CREATE EXTERNAL TABLE people LOCATION 'file://{tmp_path}/lake/'; "
             "COMMENT ON TABLE people IS 'files'; CREATE VIEW names AS SELECT name FROM people")
        described = tool(first, "psql", "-c", "\\d people")
        assert 'Foreign table "public.people"' in described and f"file://{tmp_path}/lake/" in described
        kinds = "SELECT table_type FROM information_schema.tables WHERE table_name = 'people'"
        assert tool(first, "psql", "-Atc", kinds) == "FOREIGN\n"
        dump = tool(first, "pg_dump").replace("ALTER SCHEMA public OWNER TO dlog;", "")
        tool(second, "psql", "-v", "ON_ERROR_STOP=1", text=dump)
        assert tool(second, "psql", "-Atc", "FROM names") == "ann\n"


@full
def test_a_table_in_s3_gives_the_results_of_duckdb(tmp_path, monkeypatch):
    import pyarrow.fs

    object_servers.isolate(monkeypatch, tmp_path)
    with object_servers.s3_server(tmp_path) as server:
        for name, value in server.variables.items():
            monkeypatch.setenv(name, value)
        store = pyarrow.fs.S3FileSystem(access_key=object_servers.S3_KEY, secret_key=object_servers.S3_SECRET,
                                        endpoint_override=server.endpoint, region="us-east-1")
        sales = duckdb.connect().execute(SALES.replace("6000", "120000")).to_arrow_table()
        pyarrow.parquet.write_to_dataset(sales, f"{object_servers.BUCKET}/sales", ["city"], filesystem=store)
        with Node(tmp_path / "node") as node, connect(node) as sql:
            sql.execute(f"CREATE EXTERNAL TABLE sales LOCATION '{server.url('sales/')}'")
            for query in QUERIES[1:]:
                assert sql.execute(query.format("sales")).fetchall() == duckdb.sql(query.format("sales")).fetchall()
