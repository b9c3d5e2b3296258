"""The data files of an Iceberg table in the object store have every column, whatever its type or name."""

import json

import iceberg_types
import pytest
from dlog_command import dlog
from iceberg_types import EXPORTED_ROW, TIERED, plain, row_count
from node import Node
from object_servers import S3_KEY, S3_SECRET, isolate, s3_server
from pyiceberg.catalog.rest import RestCatalog
from sql_clients import connect
from tiering import FAST_TIER, create_tiered, tier_settings, wait_until_remote_only
from waiting import eventually

full = pytest.mark.full
# The table must not depend on the cache of column files, so that has no space.
SETTINGS = {"iceberg-commit-interval-ms": "100", "sql-columns-cpu-percent": "100", "sql-columns-bytes": "0"}
SYSTEM = ["_log_partition", "_offset", "_timestamp", "_key", "_headers", "_error", "_rest"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("exports")
    with Node(folder / "node", tier_settings(folder / "store", SETTINGS)) as running:
        yield running


def run(node: Node, *statements: str) -> None:
    with connect(node) as sql:
        for statement in statements:
            sql.execute(statement)


def load(node: Node, name: str, count: int):
    eventually(lambda: row_count(node, name), f"{name} is exported", equals=count)
    catalog = RestCatalog("dlog", uri=f"http://127.0.0.1:{node.http_port}/iceberg", auth={"type": "noop"})
    return catalog.load_table(("public", name))


def rows_of(node: Node, name: str, count: int, order: str = "_offset") -> list[dict]:
    return sorted(load(node, name, count).scan().to_arrow().to_pylist(), key=lambda row: row[order])


def check_each_type(node: Node, name: str, key: str, *duckdb_setup: str) -> None:
    run(node, *iceberg_types.statements(name, 2, key, options=TIERED))
    wanted = [dict.fromkeys(EXPORTED_ROW), EXPORTED_ROW]
    rows = rows_of(node, name, 2, "id")
    assert list(rows[0]) == [*(["_offset", "_timestamp"] if key else SYSTEM), "id", *EXPORTED_ROW]
    assert [{column: plain(row[column]) for column in EXPORTED_ROW} for row in rows] == wanted
    assert key or [(row["_error"], row["_rest"]) for row in rows] == [(None, None)] * 2
    database = iceberg_types.attach(node)
    for statement in duckdb_setup:
        database.execute(statement)
    rows = database.execute(f"SELECT {', '.join(EXPORTED_ROW)} FROM log.public.{name} ORDER BY id").fetchall()
    assert [plain(dict(zip(EXPORTED_ROW, row))) for row in rows] == wanted


def test_pyiceberg_and_duckdb_read_each_type(node):
    check_each_type(node, "kinds", "")


@full
def test_pyiceberg_and_duckdb_read_each_type_from_s3(tmp_path, monkeypatch):
    isolate(monkeypatch, tmp_path)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", S3_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", S3_SECRET)
    with s3_server(tmp_path) as server:
        secret = (
            f"CREATE SECRET (TYPE s3, KEY_ID '{S3_KEY}', SECRET '{S3_SECRET}', URL_STYLE 'path', USE_SSL false, "
            f"ENDPOINT '{server.endpoint.removeprefix('http://')}')"
        )
        with Node(tmp_path / "node", {"tier": server.url("tier")} | FAST_TIER | SETTINGS) as node:
            check_each_type(node, "records", "", secret)
            check_each_type(node, "keyed", "PRIMARY KEY", secret)


@full
def test_reserved_names_and_those_of_system_columns_lose_no_column(node):
    declared = ["_offset", "_rest", "_partition", "_file", "_log_file", "__duckdb_field_id", "a b.\"c"]
    names = ["_offset", "_rest", "_log_log_partition", "_log_log_file", "_log_file", "_log__duckdb_field_id", "a b.\"c"]
    columns = ", ".join('"{}" INTEGER'.format(name.replace('"', '""')) for name in declared)
    run(node, f"CREATE STREAM names ({columns}) WITH (columns = 'always'{TIERED})")
    dlog(node, "produce", "names", text=json.dumps(dict(zip(declared, range(10, 20))) | {"more": 1}) + "\n")
    (row,) = rows_of(node, "names", 1)
    assert [row[name] for name in names] == list(range(10, 17))
    assert (row["_log_partition"], row["_log_offset"], row["_log_rest"]) == (0, 0, '{"more":1}')

    run(node, f"CREATE TABLE keyed_names (id INTEGER PRIMARY KEY, {columns}) WITH (columns = 'always'{TIERED})")
    run(node, "INSERT INTO keyed_names VALUES (1, 10, 11, 12, 13, 14, 15, 16)")
    (row,) = rows_of(node, "keyed_names", 1)
    assert list(row.values())[1:] == [1, *range(10, 17)]


@full
def test_columns_whose_field_ids_collide_keep_their_values(node):
    first, second = "vrsvxkqp", "edknxurb"  # They have the same CRC-32C.
    columns = f"{first} INTEGER, {second} INTEGER, both_ STRUCT({first} INTEGER, {second} INTEGER)"
    run(node, f"CREATE TABLE twins ({columns}) WITH (columns = 'always'{TIERED})")
    run(node, "INSERT INTO twins VALUES (1, 2, (3, 4))")
    (row,) = rows_of(node, "twins", 1)
    assert (row[first], row[second], json.loads(row["both_"])) == (1, 2, {first: 3, second: 4})


@full
def test_infinite_dates_compare_correctly(node):
    columns = "id INTEGER, day DATE, moment TIMESTAMPTZ, second TIMESTAMP_S, nano TIMESTAMP_NS"
    run(node, f"CREATE TABLE ends ({columns}) WITH (columns = 'always'{TIERED})")
    for number, text in enumerate(["-infinity", "2020-01-02", "infinity"]):
        run(node, f"INSERT INTO ends VALUES ({number}" + f", '{text}'" * 4 + ")")
        table = load(node, "ends", number + 1)
    database = iceberg_types.attach(node)
    for column, limit in [("day", "2021-01-01"), ("moment", "2021-01-01T00:00:00+00:00")]:
        for operator, wanted in [("<", [0, 1]), (">", [2])]:
            condition = f"{column} {operator} '{limit}'"
            assert sorted(table.scan(condition, ("id",)).to_arrow()["id"].to_pylist()) == wanted
            query = f"SELECT list(id ORDER BY id) FROM log.public.ends WHERE {condition}"
            found = database.sql(query).fetchone()
            assert found == (wanted,)
    texts = "day::VARCHAR, moment::VARCHAR, second::VARCHAR, nano"
    found = database.sql(f"SELECT {texts} FROM log.public.ends WHERE id <> 1 ORDER BY id").fetchall()
    assert found == [("-infinity",) * 4, ("infinity",) * 4]


@full
def test_records_in_the_format_of_the_registry_are_decoded_with_the_newest_schema(node, tmp_path):
    def register(*fields: dict) -> None:
        (tmp_path / "box.avsc").write_text(json.dumps({"type": "record", "name": "Box", "fields": fields}))
        dlog(node, "registry", "register", "boxes-value", tmp_path / "box.avsc")

    register({"name": "id", "type": "long"})
    create_tiered(node, "boxes", config={"columns": "always"})
    run(node, "INSERT INTO boxes (id) VALUES (7)")
    assert [(row["id"], row["_error"]) for row in rows_of(node, "boxes", 1)] == [(7, None)]
    register({"name": "id", "type": "long"}, {"name": "grams", "type": "int", "default": 5})
    eventually(lambda: [row.get("grams") for row in rows_of(node, "boxes", 1)], "the new field appears", equals=[5])


@full
def test_a_verified_topic_is_exported_from_its_remote_records(node):
    create_tiered(node, "proven", config={"verification": "true", "schema": "id BIGINT"})
    dlog(node, "produce", "proven", text='{"id":1}\n{"id":"x","more":2}\nno JSON\n')
    wait_until_remote_only(node, "proven")
    dlog(node, "topic", "alter", "proven", "--config", "columns=always")
    rows = [(row["id"], row["_rest"], row["_error"] is None) for row in rows_of(node, "proven", 3)]
    assert rows == [(1, None, True), (None, '{"id":"x","more":2}', False), (None, None, False)]


@full
def test_nulls_stay_in_their_rows_in_converted_columns(node):
    columns = "id INTEGER, s STRUCT(v UINTEGER[2]), u UNION(n INTEGER, s VARCHAR), m MAP(UBIGINT, HUGEINT)"
    run(node, f"CREATE STREAM sparse ({columns}) WITH (columns = 'auto'{TIERED})")
    written = [
        {"id": i, "s": {"v": [i, 1] if i % 5 else None} if i % 3 else None, "u": {"n": i} if i % 2 else None,
         "m": {i: i} if i % 7 else None}
        for i in range(5000)
    ]  # fmt: skip
    dlog(node, "produce", "sparse", text="".join(json.dumps(row) + "\n" for row in written))
    dlog(node, "topic", "alter", "sparse", "--config", "columns=always")
    for wanted, row in zip(written, rows_of(node, "sparse", 5000, "id")):
        assert (row["s"], row["u"] and json.loads(row["u"])) == (wanted["s"], wanted["u"])
        assert row["m"] == (wanted["m"] and [(row["id"], str(row["id"]))])


@full
def test_large_records_are_divided_among_files(node):
    run(node, f"CREATE TABLE large (id BIGINT, text VARCHAR) WITH (columns = 'auto', partitions = 1{TIERED})")
    insert = "INSERT INTO large SELECT range, repeat('x', 900000) FROM range({}, {})"
    run(node, *(insert.format(first, first + 50) for first in range(0, 650, 50)))
    dlog(node, "topic", "alter", "large", "--config", "columns=always")
    scan = load(node, "large", 650).scan(selected_fields=("id",))
    assert len(list(scan.plan_files())) > 1
    assert sorted(scan.to_arrow()["id"].to_pylist()) == list(range(650))
