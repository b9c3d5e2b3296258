"""Settings, types, arrays, cursors and binary COPY, as a driver of PostgreSQL meets them."""

import datetime
import decimal
import ipaddress
import uuid

import psycopg
import pytest
from node import Node
from psycopg.types.range import Range

UTC = datetime.timezone.utc


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("values")) as running:
        yield running


def connect(node: Node, **options) -> psycopg.Connection:
    return psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", autocommit=True, **options)


@pytest.fixture
def connection(node):
    with connect(node) as made:
        yield made


def texts(connection: psycopg.Connection, query: str, *parameters: bytes) -> list[str]:
    """The first row as the server writes it. The parameters have no types, as those of Java's driver."""
    answer = connection.pgconn.exec_params(query.encode(), parameters)
    assert answer.ntuples > 0, answer.error_message
    return [answer.get_value(0, column).decode() for column in range(answer.nfields)]


@pytest.mark.parametrize(
    "zone, name, shown",
    [
        ("'europe/rome'", "Europe/Rome", "2024-07-01 14:00:00+02"),
        ("INTERVAL '+05:30' HOUR TO MINUTE", "<+05:30>-05:30", "2024-07-01 17:30:00+05:30"),
        ("-7", "<-07>+07", "2024-07-01 05:00:00-07"),
        ("'+02:00'", "+02:00", "2024-07-01 10:00:00-02"),
    ],
)
def test_times_are_read_and_shown_in_the_zone_of_the_session(connection, zone, name, shown):
    connection.execute(f"SET TIME ZONE {zone}")
    assert connection.info.parameter_status("TimeZone") == name
    query = f"SELECT t, [t], t = '{shown[:19]}' FROM (SELECT TIMESTAMPTZ '2024-07-01 12:00Z' AS t)"
    assert texts(connection, query) == [shown, f'{{"{shown}"}}', "t"]


def test_a_zone_that_nobody_knows_is_refused(node, connection):
    with pytest.raises(psycopg.errors.InvalidParameterValue):
        connection.execute("SET timezone = 'Middle/Earth'")
    with pytest.raises(psycopg.OperationalError, match="TimeZone"):
        connect(node, options="-c timezone=Middle/Earth")


def test_functions_and_statements_share_the_settings(connection):
    with connection.transaction(force_rollback=True):
        connection.execute("SELECT set_config(%s, %s, false), set_config('timezone', 'Japan', true)", ["app.id", "7"])
        assert texts(connection, "SHOW app.id") == ["7"]
        assert texts(connection, "SELECT hour(TIMESTAMPTZ '2024-01-01 00:00Z')") == ["9"]
    assert texts(connection, "SELECT current_setting('app.id'), hour(TIMESTAMPTZ '2024-01-01 00:00Z')") == ["", "0"]
    assert connection.execute("SELECT current_setting('app.other', true)").fetchone() == (None,)
    connection.execute("SET work_mem = '8MB'")
    query = "SELECT setting, unit, source FROM pg_settings WHERE name = 'work_mem'"
    assert texts(connection, query) == ["8192", "kB", "session"]
    assert connection.execute("SELECT pg_backend_pid()").fetchone() == (connection.info.backend_pid,)


def test_answers_have_the_styles_and_the_encoding_that_were_set(connection):
    connection.execute("SET datestyle = 'SQL, DMY'; SET intervalstyle = iso_8601; SET bytea_output = escape")
    query = "SELECT $1::date, month($1::date), INTERVAL '26 hours', ['a'::bytea]"
    assert texts(connection, query, b"01/02/2024") == ["01/02/2024", "2", "PT26H", "{a}"]
    connection.execute("SET client_encoding = latin9")
    assert connection.execute("SELECT unicode(%s), chr(8364)", ["€"]).fetchone() == (8364, "€")
    with pytest.raises(psycopg.errors.UntranslatableCharacter):
        connection.execute("SELECT chr(960)")


def test_dates_and_times_come_as_java_sends_them(connection):
    sent = [b"2024-01-02 +01", b"10:00:00+01", b"2024-01-02 10:00:00+01"]
    expected = ["2024-01-02", "10:00:00", "2024-01-02 10:00:00"]
    assert texts(connection, "SELECT $1::date, $2::time, $3::timestamp", *sent) == expected


VALUES = {
    "INTEGER": -7,
    "TEXT": 'a "b",\tc',
    "DECIMAL(9,2)": decimal.Decimal("12.50"),
    "BYTEA": b"\x00\\\xff",
    "UUID": uuid.UUID(int=7),
    "DATE": datetime.date(1, 1, 1),
    "TIMESTAMPTZ": datetime.datetime(2024, 1, 2, 3, 4, 5, 6, UTC),
    "TIMETZ": datetime.time(3, 4, tzinfo=UTC),
    "INTERVAL": datetime.timedelta(days=-1, microseconds=1),
    "INET": ipaddress.ip_interface("2001:db8::1/64"),
    "DATERANGE": Range(datetime.date(2024, 1, 1), None),
}


@pytest.mark.parametrize("placeholder", ["%t", "%b"])
def test_values_and_their_arrays_come_back_as_they_went(connection, placeholder):
    for kind, value in VALUES.items():
        query = f"SELECT {placeholder}::{kind}, {placeholder}::{kind}[]"
        answer = connection.execute(query, [value, [value, None]], binary=placeholder == "%b")
        assert answer.fetchone() == (value, [value, None]), kind
    nested = connection.execute("SELECT '{{1,2},{3,NULL}}'::int[][]", binary=placeholder == "%b")
    assert nested.fetchone() == ([[1, 2], [3, None]],)


def test_any_text_is_cast_to_an_array(connection):
    query = "SELECT TRY_CAST(t AS int[]) FROM (VALUES ('{1,2}'), ('[3]'), ('{x}'), (NULL)) v(t)"
    assert connection.execute(query).fetchall() == [([1, 2],), ([3],), (None,), (None,)]
    assert connection.execute(query.replace("int[]", "text[]")).fetchall()[:3] == [(["1", "2"],), (["3"],), (["x"],)]
    assert texts(connection, "SELECT count(*) FROM range(9) r(i) WHERE i = ANY($1)", b"{1,2,30}") == ["2"]


def test_columns_have_the_names_and_types_of_postgresql(connection):
    connection.execute("CREATE TABLE prices (id INTEGER PRIMARY KEY, price DECIMAL(9,2))")
    query = "SELECT 'a'::varchar(5), 'a'::name, 1::oid, NULL::timestamp(3) with time zone, price, %s FROM prices"
    seen = [(each.name, each.type_display) for each in connection.execute(query, [1]).description]
    assert seen == [
        ("varchar", "varchar(5)"),
        ("name", "name"),
        ("oid", "oid"),
        ("timestamptz", "timestamptz(3)"),
        ("price", "numeric(9,2)"),
        ("?column?", "int2"),
    ]
    assert texts(connection, "SELECT $2", b"unused", b"used") == ["used"]


def test_oids_keep_their_type_as_asyncpg_needs_it_to_read_the_catalog(connection):
    query = b"""WITH RECURSIVE tree AS (
            SELECT oid, typtype, CASE WHEN typtype = 'c' THEN
                (SELECT array_agg(atttypid) FROM pg_attribute WHERE attrelid = typrelid) END AS parts
            FROM pg_type WHERE oid = ANY ($1::oid[]) UNION ALL SELECT * FROM tree WHERE false)
        SELECT DISTINCT *, 1 FROM tree"""
    connection.pgconn.prepare(b"", query)
    described = connection.pgconn.describe_prepared(b"")
    assert [described.param_type(0), *map(described.ftype, range(4))] == [1028, 26, 18, 1028, 23]


def test_binary_copy_takes_what_it_gives(connection):
    columns = ", ".join(f"c{i} {kind}, a{i} {kind}[]" for i, kind in enumerate(VALUES))
    connection.execute(f"CREATE TABLE originals ({columns})")
    connection.execute(f"CREATE TABLE copies ({columns})")
    row = tuple(each for value in VALUES.values() for each in (value, [value, None]))
    connection.execute(f"INSERT INTO originals VALUES ({', '.join(['%s'] * len(row))})", row)
    with connection.cursor().copy("COPY originals TO STDOUT (FORMAT binary)") as reading:
        data = b"".join(reading)
    with connection.cursor().copy("COPY copies FROM STDIN (FORMAT binary)") as writing:
        writing.write(data)
    assert connection.execute("SELECT * FROM copies").fetchall() == [row]


def test_statements_that_come_together_fail_together(connection):
    connection.execute("CREATE TABLE seats (id INTEGER PRIMARY KEY)")
    with pytest.raises(psycopg.errors.UniqueViolation):
        connection.execute("INSERT INTO seats VALUES (1); INSERT INTO seats VALUES (1)")
    with pytest.raises(psycopg.errors.UniqueViolation):
        connection.cursor().executemany("INSERT INTO seats VALUES (%s)", [[2], [3], [2]])
    connection.cursor().executemany("INSERT INTO seats VALUES (%s)", [[4], [5]])
    assert connection.execute("SELECT id FROM seats ORDER BY id").fetchall() == [(4,), (5,)]


def test_discard_all_leaves_nothing_of_the_session(connection):
    connection.execute("CREATE TEMP TABLE notes (a INTEGER)")
    connection.execute("PREPARE one AS SELECT 1; DECLARE held CURSOR WITH HOLD FOR SELECT 1; SET work_mem = '1MB'")
    query = """SELECT (SELECT count(*) FROM pg_prepared_statement()), (SELECT count(*) FROM pg_cursor()),
        current_setting('work_mem')"""
    assert texts(connection, query) == ["1", "1", "1MB"]
    connection.execute("DISCARD ALL")
    assert texts(connection, query) == ["0", "0", "4MB"]
    with pytest.raises(psycopg.errors.UndefinedTable):
        connection.execute("SELECT * FROM notes")
