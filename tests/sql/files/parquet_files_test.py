"""Files of the client's machine: `dlog topic export`, and COPY with Parquet through each client."""

import datetime
import decimal
import io
import pathlib
import signal
import subprocess

import duckdb
import psycopg
import pyarrow
import pyarrow.parquet
import pytest
from node import BINARY, Node
from waiting import PATIENCE_S, eventually

RECORD = ["_partition", "_offset", "_timestamp", "_key", "_headers"]


class Clients:
    """They run in `folder`."""

    def __init__(self, node: Node, folder: pathlib.Path, connection: psycopg.Connection):
        self.node, self.folder, self.connection = node, folder, connection

    def command(self, *words: str) -> list:
        return [BINARY, *words, "--bootstrap", self.node.bootstrap]

    def dlog(self, *words: str, code: int = 0) -> str:
        ran = subprocess.run(self.command(*words), cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE_S)
        assert ran.returncode == code, ran.stderr
        return ran.stderr if code else ran.stdout

    def sql(self, text: str, code: int = 0) -> str:
        return self.dlog("sql", "-c", text, code=code)

    def rows(self, statement: str) -> list[tuple]:
        return self.connection.execute(statement).fetchall()

    def write(self, name: str, **columns) -> None:
        pyarrow.parquet.write_table(pyarrow.table(columns), self.folder / name)

    def send(self, table: str, file: bytes) -> int:
        with self.connection.cursor() as cursor:
            with cursor.copy(f"COPY {table} FROM STDIN (FORMAT parquet)") as copy:
                copy.write(file)
            return cursor.rowcount

    def names(self, folder: str = ".") -> list[str]:
        return sorted(path.name for path in (self.folder / folder).iterdir())


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("parquet")) as started:
        yield started


@pytest.fixture
def clients(node, tmp_path):
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", autocommit=True) as connection:
        yield Clients(node, tmp_path, connection)


def test_an_export_is_one_table_and_imports_again(clients):
    columns = '(id BIGINT, "net price" DECIMAL(9,2), tags VARCHAR[])'
    clients.sql(
        f"CREATE TABLE orders {columns} WITH (partitions = 3); CREATE TABLE orders_again {columns};"
        'INSERT INTO orders (_key, _headers, id, "net price", tags) '
        "SELECT 'k' || n % 7, MAP {'n': n::VARCHAR}, n, n / 4, ['a'] FROM range(3000) t(n)"
    )
    said = clients.dlog("topic", "export", "orders", "--to", "new/orders", "--records-per-file", "800")
    assert said == f"exported 3000 rows of orders to {len(clients.names('new/orders'))} files in new/orders\n"
    assert len(clients.names("new/orders")) > 3
    table = pyarrow.parquet.read_table(clients.folder / "new/orders")
    assert table.column_names == [*RECORD, "id", "net price", "tags", "_error"]
    places = 'SELECT _partition, _offset, _key, id, "net price" FROM {} ORDER BY 1, 2'
    assert duckdb.sql(places.format(f"'{clients.folder}/new/orders/*.parquet'")).fetchall() == clients.rows(
        places.format("orders")
    )
    assert clients.sql("COPY orders_again FROM 'new/orders'") == "COPY 3000\n"
    # The records of each key keep their order.
    records = "SELECT _timestamp, _key, _headers, _value FROM {} ORDER BY _key, _offset"
    assert clients.rows(records.format("orders_again")) == clients.rows(records.format("orders"))


@pytest.mark.parametrize(("topic", "columns"), [("loose", "n INT"), ("loose_keyed", "id INT PRIMARY KEY, n INT")])
def test_an_export_reports_what_it_leaves_out(clients, topic, columns):
    clients.sql(f"CREATE TABLE {topic} ({columns}, s STRUCT(a INT)[], j JSONB) WITH (schema.validation = false)")
    records = '1|{"n":1}\n2|{"n":"x"}\n3|no JSON\n4|{"n":4,"more":1}\n'
    records += '5|{"s":[{"a":1},{"b":2}]}\n6|{"s":[{}],"j":{"b":2}}\n'
    subprocess.run(clients.command("produce", topic, "-K", "|", "-q"), input=records, text=True, check=True)
    command = clients.command("topic", "export", topic, "--to", str(clients.folder))
    warnings = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    assert "values of 2 records" in warnings and "undeclared fields of 2 records:" in warnings


def test_a_topic_without_columns_exports_its_values(clients):
    clients.dlog("topic", "create", "lines")
    clients.dlog("topic", "export", "lines", "--to", "empty")
    empty = pyarrow.parquet.read_table(clients.folder / "empty")
    assert (empty.column_names, empty.num_rows) == ([*RECORD, "_value"], 0)
    clients.sql("INSERT INTO lines (_key, _value) VALUES ('a', 'no JSON'), ('a', NULL)")
    clients.dlog("topic", "export", "lines", "--to", "lines")
    assert clients.sql("COPY lines TO 'all.parquet'; COPY lines FROM 'lines/*.parquet'") == "COPY 2\nCOPY 2\n"
    clients.sql("COPY lines FROM 'all.parquet'")
    assert clients.rows("SELECT _key, _value FROM lines ORDER BY _offset") == [("a", "no JSON"), ("a", None)] * 3


def test_a_keyed_table_and_a_view_export_their_rows(clients):
    clients.sql(
        "CREATE TABLE stock (item VARCHAR PRIMARY KEY, n BIGINT); INSERT INTO stock VALUES ('pen', 1), ('ink', 2);"
        "UPDATE stock SET n = 5; DELETE FROM stock WHERE item = 'ink'"
    )
    clients.dlog("topic", "create", "stocked", "--config", "view=SELECT * FROM stock")
    for name in ("stock", "stocked"):
        clients.dlog("topic", "export", name, "--to", name)
        assert pyarrow.parquet.read_table(clients.folder / name).to_pylist() == [{"item": "pen", "n": 5}]
    assert "duplicate key" in clients.sql("COPY stock FROM 'stock'", code=1)
    clients.sql("DELETE FROM stock; COPY stock FROM 'stock'")
    assert clients.rows("FROM stock") == [("pen", 5)]


def test_an_export_replaces_only_an_export_and_only_if_asked(clients):
    clients.sql("CREATE TABLE few WITH (partitions = 1) AS FROM range(3)")
    export = ("topic", "export", "few", "--to", ".")
    clients.dlog(*export, "--records-per-file", "1")
    assert "--overwrite" in clients.dlog(*export, code=2)
    assert "dlog topic list" in clients.dlog("topic", "export", "absent", "--to", ".", "--overwrite", code=1)
    assert len(clients.names()) == 3
    clients.dlog(*export, "--overwrite")
    assert len(clients.names()) == 1
    clients.write("mine.parquet", n=[1])
    assert "mine.parquet is not from an export" in clients.dlog(*export, "--overwrite", code=2)


def test_an_export_shows_one_moment_and_leaves_nothing_if_it_is_stopped(clients):
    clients.sql("CREATE TABLE busy WITH (partitions = 2) AS FROM range(2000)")

    def begin(folder: str, records_per_file: str) -> subprocess.Popen:
        (clients.folder / folder).mkdir()
        words = clients.command("topic", "export", "busy", "--to", folder, "--records-per-file", records_per_file)
        export = subprocess.Popen(words, cwd=clients.folder)
        eventually(lambda: clients.names(folder), "the export has begun")
        return export

    stopped = begin("stopped", "1")
    stopped.send_signal(signal.SIGINT)
    assert (stopped.wait(PATIENCE_S), clients.names("stopped")) == (1, [])
    whole = begin("whole", "50")
    clients.connection.execute("INSERT INTO busy FROM range(100)")
    assert whole.wait(PATIENCE_S) == 0
    assert pyarrow.parquet.read_table(clients.folder / "whole").num_rows == 2000


def test_psql_and_psycopg_send_files_of_other_writers(clients):
    clients.sql("CREATE TABLE typed (id BIGINT, day DATE, price DECIMAL(9,2), note VARCHAR DEFAULT 'none')")
    day, price = datetime.date(2024, 2, 29), decimal.Decimal("1.5")
    for compression in ("none", "gzip", "zstd"):
        file = io.BytesIO()
        table = pyarrow.table({"Price": [price], "day": [day], "id": pyarrow.array([7], pyarrow.int8())})
        pyarrow.parquet.write_table(table, file, compression=compression)
        assert clients.send("typed", file.getvalue()) == 1
    (clients.folder / "one.parquet").write_bytes(file.getvalue())
    address = f"postgresql://127.0.0.1:{clients.node.postgres_port}/dlog"
    copy = r"\copy typed FROM 'one.parquet' (FORMAT parquet)"
    subprocess.run(["psql", "-X", address, "-c", copy], cwd=clients.folder, check=True, timeout=PATIENCE_S)
    assert clients.rows("FROM typed") == [(7, day, price, "none")] * 4


def test_the_files_of_an_import_are_one_transaction(clients):
    clients.sql("CREATE TABLE whole (n BIGINT)")
    clients.write("a.parquet", n=[1, 2])
    (clients.folder / "b.parquet").write_bytes((clients.folder / "a.parquet").read_bytes()[:-20])
    assert "b.parquet: the file is corrupt" in clients.sql("COPY whole FROM '.'", code=1)
    clients.write("b.parquet", n=[3])
    assert "COPY 3" in clients.sql("BEGIN; COPY whole FROM '*.parquet'; ROLLBACK")
    assert "found no file" in clients.sql("COPY whole FROM 'c.parquet'", code=1)
    assert clients.rows("FROM whole") == []


def test_csv_files_have_a_header_unless_options_say_otherwise(clients):
    clients.sql("CREATE TABLE plain (a BIGINT, b VARCHAR); COPY (SELECT 1 AS a, 'x,y' AS b) TO 'rows.csv'")
    assert (clients.folder / "rows.csv").read_text() == 'a,b\n1,"x,y"\n'
    (clients.folder / "bare.csv").write_text("2;z\n")
    clients.sql("COPY plain FROM 'bare.csv'", code=1)
    clients.sql("COPY plain FROM 'rows.csv'; COPY plain FROM 'bare.csv' (DELIMITER ';')")
    assert clients.rows("FROM plain ORDER BY a") == [(1, "x,y"), (2, "z")]
    assert "needs a file" in clients.sql("COPY plain FROM STDIN", code=1)
    assert "cannot infer the format" in clients.sql("COPY plain TO 'rows.xls'", code=1)


def test_a_copy_that_fails_leaves_the_old_file(clients):
    (clients.folder / "kept.csv").write_text("old")
    clients.sql("COPY (SELECT (9 - range // 10000)::UTINYINT FROM range(200000)) TO 'kept.csv'", code=1)
    assert (clients.names(), (clients.folder / "kept.csv").read_text()) == (["kept.csv"], "old")
    assert "not a regular file" in clients.sql("COPY (SELECT 1) TO '.' (FORMAT csv)", code=1)
