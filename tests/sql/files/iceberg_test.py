"""PyIceberg and DuckDB read topics as Iceberg tables, by the node's REST catalog. Spark does in tests/system/spark."""

import base64
import http.client
import json

import iceberg_types
import pytest
from dlog_command import dlog
from iceberg_types import EXPORTED_ROW, plain
from node import Node
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import ForbiddenError, NoSuchTableError
from sql_clients import connect
from waiting import PATIENCE_S, eventually

PASSWORD = "pw-0123456789"
TABLES = "/iceberg/v1/namespaces/public/tables"
GROUP = 122_880  # So many records get a file at once.


def catalog_of(node: Node, user: str = "") -> RestCatalog:
    auth = {"type": "basic", "basic": {"username": user, "password": PASSWORD}} if user else {"type": "noop"}
    return RestCatalog("dlog", uri=f"http://127.0.0.1:{node.http_port}/iceberg", auth=auth)


def ask(node: Node, path: str, user: str = "", method: str = "GET", password: str = PASSWORD) -> tuple[int, dict]:
    secret = base64.b64encode(f"{user}:{password}".encode()).decode()
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=PATIENCE_S)
    body = "{}" if method == "POST" else None
    connection.request(method, path, body, {"Authorization": f"Basic {secret}"} if user else {})
    answer = connection.getresponse()
    return answer.status, json.loads(answer.read() or "{}")


def wait_for_ends(node: Node, name: str, ends: list[int]) -> None:
    wanted = {name: {str(partition): end for partition, end in enumerate(ends)}}

    def is_there() -> bool:
        status, table = ask(node, f"{TABLES}/{name}")
        return status == 200 and json.loads(table["metadata"]["properties"]["dlog.end-offsets"]) == wanted

    eventually(is_there, f"the table ends at {wanted}")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """`bob` may read `events` and `plain`, and describe `stock`."""
    folder = tmp_path_factory.mktemp("iceberg")
    with Node(folder, {"sql-columns-cpu-percent": "100"}) as running, connect(running) as sql:
        for statement in [
            "CREATE TABLE events (id BIGINT, word VARCHAR) WITH (columns = 'always', partitions = 3)",
            f"INSERT INTO events (_partition, id, word) SELECT range % 2, range, 'w' FROM range({2 * GROUP})",
            "CREATE TABLE plain (id BIGINT)",
            "CREATE TABLE stock (item VARCHAR PRIMARY KEY, pieces BIGINT) WITH (columns = 'always')",
            "INSERT INTO stock VALUES ('pen', 7), ('ink', 1), ('cap', 2)",
            # So large that the keeper, which is the first to read it, asks other nodes for a copy.
            "CREATE TABLE large (id BIGINT PRIMARY KEY)",
            "INSERT INTO large FROM range(100000)",
            *iceberg_types.statements("kinds", 2, "PRIMARY KEY"),
        ]:
            sql.execute(statement)
        dlog(running, "topic", "alter", "large", "--config", "columns=always")
        (folder / "password").write_text(PASSWORD)
        dlog(running, "user", "add", "bob", "--password-file", str(folder / "password"))
        dlog(running, "acl", "add", "--allow", "ANONYMOUS", "--operation", "all", "--cluster", "--topic", "*")
        dlog(running, "acl", "add", "--allow", "bob", "--operation", "read", "--topic", "events", "--topic", "plain")
        dlog(running, "acl", "add", "--allow", "bob", "--operation", "describe", "--topic", "stock")
        wait_for_ends(running, "events", [GROUP + 1, GROUP + 1, 0])  # with the marker of the transaction
        wait_for_ends(running, "stock", [3])
        wait_for_ends(running, "kinds", [2])
        wait_for_ends(running, "large", [100_001])
        yield running


def test_pyiceberg_reads_a_topic_and_skips_files_by_their_bounds(node):
    table = catalog_of(node).load_table("public.events")
    assert sorted(table.scan(selected_fields=("id",)).to_arrow()["id"].to_pylist()) == list(range(2 * GROUP))
    for condition, file_count in [
        ("_log_partition = 1", 1), (f"_offset >= {GROUP}", 0), (f"_offset = {GROUP - 1}", 2), ("id = 0", 1),
        ("_timestamp < '2001-01-01T00:00:00+00:00'", 0), ("_timestamp > '2001-01-01T00:00:00+00:00'", 2),
    ]:  # fmt: skip
        assert len(list(table.scan(row_filter=condition).plan_files())) == file_count, condition
    (row,) = table.scan(row_filter="id = 5").to_arrow().to_pylist()
    assert (row["_log_partition"], row["_offset"], row["word"]) == (1, 2, "w")


def test_pyiceberg_reads_each_type_that_the_table_has(node):
    (row,) = catalog_of(node).load_table("public.kinds").scan(row_filter="id = 1").to_arrow().to_pylist()
    assert list(row) == ["_offset", "_timestamp", "id", *EXPORTED_ROW]
    assert {name: plain(row[name]) for name in EXPORTED_ROW} == EXPORTED_ROW


def test_duckdb_attaches_the_catalog(node):
    database = iceberg_types.attach(node)
    found = database.execute("SELECT count(*), sum(id) FROM log.public.events WHERE _log_partition = 1").fetchone()
    assert found == (GROUP, GROUP * GROUP)
    row = database.execute(f"SELECT {', '.join(EXPORTED_ROW)} FROM log.public.kinds WHERE id = 1").fetchone()
    assert plain(dict(zip(EXPORTED_ROW, row))) == EXPORTED_ROW


def test_a_user_learns_only_of_the_tables_that_the_rules_allow(node):
    catalog = catalog_of(node, "bob")
    assert catalog.list_namespaces() == [("public",)]
    assert catalog.list_tables("public") == [("public", "events"), ("public", "stock")]
    assert catalog.table_exists("public.events") and not catalog.table_exists("public.kinds")
    with pytest.raises(ForbiddenError, match="may not read"):
        catalog.load_table("public.stock")
    with pytest.raises(NoSuchTableError, match="dlog topic alter plain --config columns=always"):
        catalog.load_table("public.plain")

    location = ask(node, f"{TABLES}/kinds")[1]["metadata-location"]
    file = location.rpartition("/")[2]
    topic_id = file.partition(".")[0]
    for guess in ["kinds", "KINDS", "__audit", topic_id, file, f"{topic_id}.catalog.json", "..", "%ff"]:
        assert ask(node, f"{TABLES}/{guess}", "bob") == ask(node, f"{TABLES}/nowhere", "bob"), guess
    for guess in [f"events/../{topic_id}", f"..%2Fsql-columns%2F{topic_id}", "events/../kinds"]:
        assert ask(node, f"{TABLES}/{guess}", "bob")[0] == 404, guess


def test_refusals_have_the_shape_of_the_catalog(node):
    for expected, (status, answer) in {
        (401, "NotAuthorizedException"): ask(node, "/iceberg/v1/config", "bob", password="wrong"),
        (404, "NoSuchNamespaceException"): ask(node, "/iceberg/v1/namespaces/other/tables"),
        (404, "NotFoundException"): ask(node, "/iceberg/v1/namespaces/public/views"),
        (406, "UnsupportedOperationException"): ask(node, f"{TABLES}/events", method="DELETE"),
    }.items():
        assert (status, answer["error"]["type"]) == expected and answer["error"]["code"] == status
    assert ask(node, f"{TABLES}/events", method="POST")[0] == 406
    assert ask(node, f"{TABLES}/events/metrics", method="POST") == (204, {})


def test_a_keyed_table_follows_its_rows_and_an_older_snapshot_stays_readable(node):
    def pieces(table, **options) -> dict:
        return {row["item"]: row["pieces"] for row in table.scan(**options).to_arrow().to_pylist()}

    before = catalog_of(node).load_table("public.stock")
    with connect(node) as sql:
        sql.execute("UPDATE stock SET pieces = 6 WHERE item = 'pen'")
        sql.execute("DELETE FROM stock WHERE item = 'ink'")
    wait_for_ends(node, "stock", [5])
    after = catalog_of(node).load_table("public.stock")
    assert pieces(after) == {"pen": 6, "cap": 2}
    old = {"pen": 7, "ink": 1, "cap": 2}
    assert pieces(before) == pieces(after, snapshot_id=before.current_snapshot().snapshot_id) == old
