"""Functions, operators and jsonb answer as PostgreSQL's do."""

import concurrent.futures
import pathlib
import re
import tempfile

import function_list
import psycopg
import pytest
import sqlalchemy
from function_inputs import Calls
from node import Node
from postgresql import PostgreSql
from psycopg.types.json import Jsonb
from sql_results import answer
from sql_clients import connect
from sqlalchemy.dialects.postgresql import JSONB
from waiting import PATIENCE_S, eventually

HERE = pathlib.Path(__file__).parent
ROOT = HERE.parents[2]
PAGE = ROOT / "docs/reference/functions.md"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("functions")) as started:
        yield started


@pytest.fixture
def dlog(node):
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", dbname="dlog", autocommit=True) as made:
        yield made


@pytest.fixture(scope="module")
def postgresql():
    # The server may run as another user, who cannot enter pytest's folders.
    folder = tempfile.TemporaryDirectory()
    server = PostgreSql(pathlib.Path(folder.name) / "server", {"timezone": "UTC"})
    with server.connect() as connection:
        # Texts in jsonb are sorted by the database's collation.
        connection.execute("CREATE DATABASE plain TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'")
    with psycopg.connect(host="127.0.0.1", port=server.port, user="ann", dbname="plain", autocommit=True) as connection:
        yield connection
    server.close()
    folder.cleanup()


def wrong_answers(connection: psycopg.Connection) -> list[tuple[str, str, str]]:
    cases = re.findall(r"^(SELECT .*)\n\[(.*)\]$", (HERE / "functions" / "answers.txt").read_text(), re.MULTILINE)
    assert len(cases) > 100
    return [(statement, right, seen) for statement, right in cases if (seen := answer(connection, statement)) != right]


def test_answers_are_those_on_record(dlog):
    assert wrong_answers(dlog) == []


@pytest.mark.full
def test_answers_on_record_are_those_of_postgresql(postgresql):
    assert wrong_answers(postgresql) == []


@pytest.mark.full
@pytest.mark.parametrize("subject", ["jsonb", "times", "numbers", "texts"])
def test_random_calls_are_answered_as_by_postgresql(dlog, postgresql, subject):
    calls = Calls(seed=1)
    for _ in range(2000):
        statement = "SELECT " + getattr(calls, subject)()
        assert answer(dlog, statement) == answer(postgresql, statement), statement


def test_columns_have_the_names_of_their_functions(dlog):
    cursor = dlog.execute(
        "SELECT to_char(1, '9'), btrim('a'), jsonb_agg(1), extract(year FROM now()), 'a' ~ 'b', '{}'::jsonb -> 'a', "
        "jsonb_object_keys('{}'), substring('a' FROM 0)::text, mod(1, 2)"
    )
    names = "to_char btrim jsonb_agg extract ?column? ?column? jsonb_object_keys substring mod"
    assert [column.name for column in cursor.description] == names.split()


@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_tables_keep_jsonb(dlog, key):
    table = "keyed" if key else "logged"
    dlog.execute(f"CREATE TABLE {table} (id INT {key}, doc JSONB)")
    dlog.execute(f"INSERT INTO {table} VALUES (1, %s)", [Jsonb({"tags": ["a", "b"], "n": 1})])
    dlog.execute(f"""INSERT INTO {table} VALUES (2, '{{"price":1.10,"n":2}}')""")
    assert answer(dlog, f"INSERT INTO {table} VALUES (3, '{{')") == "error 22P02"
    assert answer(dlog, f"SELECT doc FROM {table} WHERE id = 2") == '{"n": 2, "price": 1.10}'
    for condition, value in [
        ("doc @> %s", Jsonb({"tags": ["b"]})), ("doc ? %s", "tags"), ("doc ?| %s", ["x", "tags"]),
        ("(doc -> 'n') = %s", Jsonb(1.0)), ("doc #>> %s = 'a'", ["tags", "0"]), ("doc -> 'tags' ->> %s = 'b'", 1),
        ("doc - %s = '{\"n\":1}'", "tags"), ("(doc || %s) ->> 'n' = '1'", "{}"), ("doc -> %s < '2'", "n"),
    ]:
        for is_binary in (False, True):
            cursor = dlog.execute(f"SELECT id, doc FROM {table} WHERE {condition}", [value], binary=is_binary)
            assert cursor.fetchall() == [(1, {"n": 1, "tags": ["a", "b"]})], condition
            assert cursor.description[1].type_display == "jsonb"
    assert answer(dlog, f"SELECT jsonpath(doc, '$.tags[0]')[1] #>> '{{}}' FROM {table} WHERE id = 1") == "a"


@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_stored_json_keeps_digits_and_null(dlog, key):
    table, number = "exact_keyed" if key else "exact_logged", "[1.000000000000000001]"
    dlog.execute(f"CREATE TABLE {table} (id INT {key}, j JSON, b JSONB, "
                 "js JSON[], bs JSONB[], s STRUCT(n INT, j JSON))")
    dlog.execute(f"CREATE MATERIALIZED VIEW {table}_view AS SELECT id, j, b FROM {table}")
    dlog.execute(f"""INSERT INTO {table} VALUES (1, 'null', 'null', ARRAY['{number}', '"1"', NULL]::json[],
        ARRAY['{number}', '"1"', 'null']::jsonb[], {{'n': 1, 'j': '{number}'}}), (2, NULL, NULL, NULL, NULL, NULL)""")
    nested = answer(dlog, f"SELECT unnest(js), unnest(bs) FROM {table}")
    assert nested == f'{number}|{number};"1"|"1";NULL|null'
    assert answer(dlog, f"SELECT s.j FROM {table} WHERE id = 1") == number
    expected = "null|null;NULL|NULL"
    assert answer(dlog, f"SELECT j, b FROM {table} ORDER BY id") == expected
    eventually(lambda: answer(dlog, f"SELECT j, b FROM {table}_view ORDER BY id") == expected, "the view has both rows")
    assert answer(dlog, f"INSERT INTO {table} (id, js) VALUES (3, ARRAY['null'::json])") == "error 0A000"
    assert answer(dlog, f"INSERT INTO {table} (id, j) VALUES (3, '[1,' || ']')") == "error 22P02"


def test_sqlalchemy_asks_jsonb(node):
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://ann@127.0.0.1:{node.postgres_port}/dlog")
    key = sqlalchemy.Column("id", sqlalchemy.Integer, primary_key=True, autoincrement=False)
    table = sqlalchemy.Table("things", sqlalchemy.MetaData(), key, sqlalchemy.Column("doc", JSONB))
    doc = table.c.doc
    with engine.begin() as connection:
        table.create(connection)
    with engine.begin() as connection:
        connection.execute(table.insert(), [{"id": 1, "doc": {"a": {"b": [5, 6]}, "s": "x"}}, {"id": 2, "doc": {}}])
        for condition in (
            doc["s"].astext == "x", doc["a"]["b"][1].as_integer() == 6, doc[("a", "b", 0)].astext == "5",
            doc.contains({"s": "x"}), doc.has_key("a"), doc["a"] == {"b": [5, 6]}, ~doc.contained_by({}),
        ):
            assert connection.scalars(sqlalchemy.select(key).where(condition)).all() == [1], str(condition)
        connection.execute(table.update().where(key == 2).values(doc=doc.concat({"n": 1})))
        assert connection.scalar(sqlalchemy.select(doc).where(key == 2)) == {"n": 1}
    engine.dispose()


def test_times_are_in_the_zone_of_the_session(dlog):
    dlog.execute("SET timezone = 'Asia/Kolkata'")
    shown = "SELECT to_char(to_timestamp(n * 3600), 'HH24:MI OF') FROM generate_series(0, 1) n"
    assert answer(dlog, shown) == "05:30 +05:30;06:30 +05:30"
    assert answer(dlog, "SELECT date_part('epoch', to_timestamp('1970-01-01 06:30', 'YYYY-MM-DD HH24:MI'))") == "3600"


def test_a_fixed_session_zone_has_its_own_abbreviation(dlog):
    for zone, name in {"'EST'": "EST", "'UTC+3'": "UTC", "'<ABC>-05:30'": "ABC", "5.5": "+05:30"}.items():
        dlog.execute(f"SET timezone = {zone}")
        assert answer(dlog, "SELECT to_char(now(), 'TZ')") == name


def test_duckdb_keeps_its_own(dlog):
    own = ("SELECT main.format('{}!', 1), list_transform([1], x -> x + 1)[1], "
           "json_extract('[[7]]', '$[0][0]'), main.mod(1, 0)")
    assert answer(dlog, own) == "1!|2|7|NULL"
    assert answer(dlog, "SELECT 1 WHERE regexp_matches('abc', 'b')") == "1"
    assert answer(dlog, "CREATE TEMP MACRO to_char(a, b) AS a") == "error 42723"


def test_hostile_arguments_are_refused(dlog):
    for expression, state in [
        ("(repeat('[', 100000) || repeat(']', 100000))::jsonb", "54001"),
        ("jsonb_build_array((repeat('[', 1000) || repeat(']', 1000))::jsonb)", "54001"),
        ("('[' || repeat('1e100000,', 1000) || '1]')::jsonb", "22003"),
        ("format('%2000000000s', 'x')", "53200"),
        ("array_fill(1, ARRAY[2000000000])", "53200"),
        ("initcap(" * 30 + "'a'" + ")" * 30, "54001"),
        ("'[7]'::json ->> '$[0]'", "0A000"),
        ("upper(VARIADIC ARRAY[1])", "0A000"),
        ("(ARRAY[[1, 2]])[1:1][1:1]", "0A000"),
        ("jsonb_object(ARRAY[['a', '1'], ['b', '2']])", "42883"),
        ("'[0:1]={1,2}'::int[]", "0A000"),
        (r"'aa' ~ '(a)\1'", "0A000"),
    ]:
        assert answer(dlog, "SELECT " + expression) == "error " + state, expression


def test_a_relative_time_cannot_be_stored_in_a_definition(dlog):
    for sql in ["CREATE TABLE stamped (at TIMESTAMP DEFAULT 'now')", "CREATE TABLE dated (d DATE CHECK (d < 'today'))",
                "CREATE VIEW overdue AS SELECT now() < 'tomorrow' AS yes"]:
        assert answer(dlog, sql) == "error 0A000", sql


def test_sleep_can_be_cancelled(node):
    with connect(node) as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
        sleeping = pool.submit(answer, connection, f"SELECT pg_sleep({2 * PATIENCE_S})")

        def is_cancelled() -> bool:
            """A cancel request that arrives before the statement has no effect, so it is repeated."""
            if concurrent.futures.wait([sleeping], timeout=0.2).done:
                return True
            connection.cancel()
            return False

        eventually(is_cancelled, "the sleep ends early", wait_s=30)
        assert sleeping.result() == "error 57014"


def test_blake3_matches_the_official_test_vectors_also_in_a_view(dlog):
    # From test_vectors.json of BLAKE3-team/BLAKE3: the input repeats the bytes 0 to 250.
    for size, expected in {
        0: "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
        1: "2d3adedff11b61f14c886e35afa036736dcd87a74d27b5c1510225d0f592e213",
        1025: "d00278ae47eb27b34faecf67b4fe263f82d5412916c1ffd97c8cb7fb814b8444",
    }.items():
        data = bytes(i % 251 for i in range(size))
        assert dlog.execute("SELECT blake3(%s)", [data]).fetchone()[0].hex() == expected
    same = r"blake3('é\x61') = blake3(convert_to('é\x61', 'UTF8')), blake3('\x61'::bytea) = blake3('a'::varchar)"
    row = dlog.execute(f"SELECT {same}, blake3(NULL), pg_typeof(blake3('a'))").fetchone()
    assert row == (True, True, None, "bytea")
    dlog.execute("CREATE TABLE hashed (name TEXT)")
    for kind, name in ("VIEW", "hashes"), ("MATERIALIZED VIEW", "kept_hashes"):
        dlog.execute(f"CREATE {kind} {name} AS SELECT encode(blake3(name), 'hex') AS hash FROM hashed")
    dlog.execute("INSERT INTO hashed VALUES ('abc')")
    abc = "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85"
    both = "SELECT hash FROM hashes UNION ALL SELECT hash FROM kept_hashes"
    eventually(lambda: dlog.execute(both).fetchall(), "both views", equals=[(abc,), (abc,)])


def test_the_list_of_functions_is_true(dlog):
    there, _, refused = PAGE.read_text().partition("## Unsupported functions")
    names = lambda text: set(re.findall(r"(?:^|\| |, )`(\w+)`(?=,| \||$)", text, re.MULTILINE))  # noqa: E731
    assert function_list.of_duckdb() <= names(there) | names(refused)
    assert [name for name in names(there) if function_list.refusal(dlog, name.lower()) is not None] == []
    # All of them take too long: DuckDB looks for a similar name each time.
    rows = re.findall(r"^\| `(\w+)`.* \| (.*) \|$", refused, re.MULTILINE)
    assert rows
    for row in rows:
        assert (function_list.refusal(dlog, row[0]) or function_list.NO_HINT) == row[1]


@pytest.mark.full
def test_the_list_of_functions_is_what_its_tool_writes(dlog, postgresql):
    assert PAGE.read_text() == function_list.page(postgresql, dlog)
