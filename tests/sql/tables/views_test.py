"""Topics that are views: by the setting `view`, which `dlog schema migrate` sets."""

import subprocess
import urllib.request

import drivers
import pytest
from dlog_command import plant
from node import BINARY, Node
from proofs_test import run
from waiting import PATIENCE_S

SCHEMA = """
schema v1
  entity users (id BIGINT)
    street VARCHAR
    fax VARCHAR
  entity orders (id BIGINT)
    buyer -> users
    city VARCHAR
schema v2
  entity people (id BIGINT)
    home -> addresses
    twin -> people
    twin.twin = id
  entity addresses (id BIGINT)
    street VARCHAR
    city VARCHAR
  entity orders (id BIGINT)
    buyer -> people
mapping
  entity users -> people
    street -> home.street
    fax -> nothing
  entity orders -> orders
    city -> buyer.home.city
"""


def sql(node: Node, *statements: str) -> str:
    words = [word for statement in statements for word in ("-c", statement)]
    return drivers.run([str(BINARY), "sql", "--bootstrap", node.bootstrap, "--format", "csv", *words])


def dlog(node: Node, *words: str) -> subprocess.CompletedProcess:
    return run(*words, "--bootstrap", node.bootstrap)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("views")) as made:
        sql(
            made, "CREATE TABLE addresses (id BIGINT PRIMARY KEY, street VARCHAR, city VARCHAR)",
            "CREATE TABLE people (id BIGINT PRIMARY KEY, home BIGINT, twin BIGINT)",
            "CREATE TABLE orders (id BIGINT PRIMARY KEY, buyer BIGINT)",
            "INSERT INTO addresses VALUES (7, 'Elm Street', 'Bonn')",
            "INSERT INTO people VALUES (1, 7, 1), (2, NULL, 1)",
            "INSERT INTO orders VALUES (5, 1)",
        )
        yield made


def test_old_tables_are_views_through_every_door_and_after_a_restart(node, tmp_path):
    file = tmp_path / "shop.schema"
    file.write_text(SCHEMA)
    done = dlog(node, "schema", "migrate", str(file))
    assert (done.stdout, done.returncode) == (
        f"{file}:13: 1 rows violate twin.twin = id of people\nusers is a view now\nv1_orders is a view now\n"
        f"not lossless: {file}:22: fax is dropped\n", 0
    ), done.stderr
    for _ in range(2):
        assert sql(node, "SELECT * FROM users ORDER BY id") == "id,street,fax\n1,Elm Street,\n2,,\n"
        assert sql(node, "SELECT * FROM v1_orders") == "id,buyer,city\n5,1,Bonn\n"
        psql = ["psql", "-h", "127.0.0.1", "-p", str(node.postgres_port), "-U", "ann", "-d", "dlog", "-XAt"]
        assert drivers.run([*psql, "-c", "SELECT street FROM users WHERE id = 1"]) == "Elm Street\n"
        asked = urllib.request.Request(
            f"http://127.0.0.1:{node.http_port}/v1/sql", b"SELECT count(*) AS n FROM users", {"Accept": "text/csv"}
        )
        with urllib.request.urlopen(asked, timeout=PATIENCE_S) as answer:
            assert answer.read() == b"n\n2\n"
        node.stop()
        node.start()


def test_a_view_that_fits_no_topic_changes_nothing(node, tmp_path):
    file = tmp_path / "wrong.schema"
    file.write_text("schema v1\n entity shops (id BIGINT)\n  owner VARCHAR\n"
                    "schema v2\n entity people (id BIGINT)\n  owner VARCHAR\nmapping\n entity shops -> people\n")
    done = dlog(node, "schema", "migrate", str(file))
    assert done.returncode == 1 and '"owner"' in done.stderr
    file.write_text("schema v1\n entity shops (id BIGINT)\n  home VARCHAR\n"
                    "schema v2\n entity people (id BIGINT)\n  home VARCHAR\nmapping\n entity shops -> people\n")
    done = dlog(node, "schema", "migrate", str(file))
    assert done.returncode == 1 and 'in shops, "home" is BIGINT, not VARCHAR' in done.stderr
    assert "shops" not in dlog(node, "topic", "list").stdout


def test_a_table_whose_rows_were_not_moved_stays(node, tmp_path):
    sql(node, "CREATE TABLE clerks (id BIGINT PRIMARY KEY)", "INSERT INTO clerks VALUES (1), (2)",
        "CREATE TABLE staff (id BIGINT PRIMARY KEY)")  # fmt: skip
    file = tmp_path / "staff.schema"
    file.write_text("schema v1\n entity clerks (id BIGINT)\nschema v2\n entity staff (id BIGINT)\n"
                    "mapping\n entity clerks -> staff\n")
    refused = dlog(node, "schema", "migrate", str(file))
    assert refused.returncode == 1 and "clerks has 2 rows, and the view in its place would have 0" in refused.stderr
    assert sql(node, "SELECT count(*) AS n FROM clerks") == "n\n2\n"
    sql(node, "INSERT INTO staff SELECT * FROM clerks")
    assert dlog(node, "schema", "migrate", str(file)).returncode == 0


def test_a_view_is_one_select_and_a_broken_one_hinders_nobody(node):
    for name, query in {"broken": "SELECT FROM", "several": "SELECT 1; DROP TABLE people"}.items():
        assert dlog(node, "topic", "create", name, "--config", f"view={query}").returncode == 1
        plant(lambda *words: dlog(node, *words).check_returncode(), name, f"view={query}")
    assert sql(node, "SELECT count(*) AS n FROM people") == "n\n2\n"
    assert sql(node, "BEGIN", "SELECT count(*) AS n FROM people, (SELECT 1 AS broken)", "COMMIT") == "n\n2\n"


def test_a_view_may_read_another_and_be_read_in_a_transaction(node):
    views = {"inner_view": "SELECT id FROM people", "Outer-View": "SELECT max(id) AS id FROM inner_view"}
    for name, query in views.items():
        assert dlog(node, "topic", "create", name, "--config", f"view={query}").returncode == 0
    asked = 'SELECT id FROM "Outer-View"'
    assert sql(node, asked) == "id\n2\n"
    assert sql(node, "BEGIN", asked, "ROLLBACK", asked) == "id\n2\nid\n2\n"


def test_a_table_that_a_view_reads_is_dropped_by_cascade_only(node):
    sql(node, "CREATE TABLE read_by_view (id BIGINT)")
    assert dlog(node, "topic", "create", "reader", "--config", "view=SELECT id FROM Read_By_View").returncode == 0
    for table in ["read_by_view", 'IF EXISTS public."read_by_view"']:
        refused = dlog(node, "sql", "-c", f"DROP TABLE {table}")
        assert refused.returncode == 1
        assert 'because the view "reader" reads it' in refused.stderr and "CASCADE" in refused.stderr
    sql(node, "DROP TABLE read_by_view CASCADE")
    assert "read_by_view" not in dlog(node, "topic", "list").stdout


def test_a_column_that_a_view_reads_is_dropped_by_cascade_only(node):
    sql(node, "CREATE TABLE hats (id BIGINT PRIMARY KEY, size BIGINT, colour VARCHAR)")
    assert dlog(node, "topic", "create", "sizes", "--config", 'view=SELECT t1."size" FROM hats AS t1').returncode == 0
    for drop in ["hats DROP size", 'IF EXISTS public."hats" DROP COLUMN IF EXISTS Size']:
        refused = dlog(node, "sql", "-c", f"ALTER TABLE {drop}")
        assert refused.returncode == 1
        assert 'of table "hats" because the view "sizes" reads it' in refused.stderr and "CASCADE" in refused.stderr
    sql(node, "ALTER TABLE hats DROP COLUMN colour", "ALTER TABLE hats DROP COLUMN size CASCADE")
    assert sql(node, "SELECT * FROM hats") == "id\n"


def test_a_topic_without_the_setting_is_no_view_any_more(node):
    assert dlog(node, "topic", "create", "ones", "--config", "view=SELECT 1 AS one").returncode == 0
    assert sql(node, "FROM ones") == "one\n1\n"
    assert dlog(node, "topic", "alter", "ones", "--delete-config", "view").returncode == 0
    assert sql(node, "SELECT count(*) AS n FROM ones") == "n\n0\n"
