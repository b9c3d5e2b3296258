"""Answers as Parquet and Arrow: what each door sends is what the readers of both formats take."""

import datetime
import decimal
import io
import pathlib
import subprocess
import urllib.error
import urllib.request

import pandas
import polars
import psycopg
import pyarrow
import pyarrow.parquet
import pytest
from node import BINARY, Node, files_below
from waiting import PATIENCE_S, eventually

UTC = datetime.timezone.utc
WHEN = datetime.datetime(2024, 2, 29, 1, 2, 3, 500_000)
TYPES = {"parquet": "application/vnd.apache.parquet", "arrow": "application/vnd.apache.arrow.stream"}
FORMATS = sorted(TYPES)

# A value of each type, and below it a row of nulls.
VALUES = {
    "b": ("true", True),
    "i1": ("-1::TINYINT", -1),
    "i4": ("70000::INTEGER", 70_000),
    "i8": ("5000000000::BIGINT", 5_000_000_000),
    "u8": ("18446744073709551615::UBIGINT", 2**64 - 1),
    "sum": ("170141183460469231731687303715::HUGEINT", decimal.Decimal(170141183460469231731687303715)),
    "f": ("0.5::FLOAT", 0.5),
    "d": ("1e300::DOUBLE", 1e300),
    "money": ("-12.50::DECIMAL(18,2)", decimal.Decimal("-12.50")),
    "text": ("'grüß dich'", "grüß dich"),
    "raw": (r"'\x00\xFF'::BLOB", b"\0\xff"),
    "day": ("DATE '2024-02-29'", WHEN.date()),
    "clock": ("TIME '01:02:03.5'", WHEN.time()),
    "plain": ("TIMESTAMP '2024-02-29 01:02:03.5'", WHEN),
    "zoned": ("TIMESTAMPTZ '2024-02-29 01:02:03.5+00'", WHEN.replace(tzinfo=UTC)),
    "list": ("[1, NULL, 3]", [1, None, 3]),
    "lists": ("[['a'], [], NULL]", [["a"], [], None]),
    "pair": ("{'a': 1, 'b': 'x'}", {"a": 1, "b": "x"}),
    "three": ("[1, 2, 3]::INTEGER[3]", [1, 2, 3]),
    "map": ("MAP {'k': 7}", [("k", 7)]),
    "mood": ("'ok'::ENUM('ok', 'bad')", "ok"),
}
ALL = ", ".join(f"{sql} AS {name}" for name, (sql, _) in VALUES.items())
NULLS = ", ".join(f"NULL AS {name}" for name in VALUES)


class Asked:
    def __init__(self, node: Node):
        self.node = node

    def connect(self) -> psycopg.Connection:
        return psycopg.connect(
            host="127.0.0.1", port=self.node.postgres_port, user="ann", dbname="dlog", autocommit=True
        )

    def by_psql(self, statement: str, form: str) -> bytes:
        place = ["-h", "127.0.0.1", "-p", str(self.node.postgres_port), "-U", "ann", "-d", "dlog"]
        copy = f"COPY ({statement}) TO STDOUT (FORMAT {form})"
        return subprocess.run(
            ["psql", "-X", *place, "-c", copy], capture_output=True, check=True, timeout=PATIENCE_S
        ).stdout

    def by_dlog(self, statement: str, form: str) -> bytes:
        command = [BINARY, "sql", "-c", statement, "--format", form, "--bootstrap", self.node.bootstrap]
        return subprocess.run(command, capture_output=True, check=True, timeout=PATIENCE_S).stdout

    def post(self, statement: str, accept: str) -> tuple[str, bytes]:
        url = f"http://127.0.0.1:{self.node.http_port}/v1/sql"
        request = urllib.request.Request(url, statement.encode(), {"Accept": accept})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return answer.headers["Content-Type"], answer.read()

    def by_http(self, statement: str, form: str) -> bytes:
        kind, answer = self.post(statement, TYPES[form])
        assert kind == TYPES[form]
        return answer


@pytest.fixture(scope="module")
def asked(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("files")) as node:
        yield Asked(node)


def table_of(answer: bytes, form: str) -> pyarrow.Table:
    if form == "parquet":
        return pyarrow.parquet.read_table(io.BytesIO(answer))
    table = pyarrow.ipc.open_stream(answer).read_all()
    table.validate(full=True)
    return table


@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.parametrize("door", ["psql", "dlog", "http"])
def test_every_type_and_nulls_come_through_every_door(asked, door, form):
    answer = getattr(asked, f"by_{door}")(f"SELECT {ALL} UNION ALL SELECT {NULLS}", form)
    table = table_of(answer, form)
    assert table.column_names == list(VALUES)
    assert table.to_pylist() == [{name: value for name, (_, value) in VALUES.items()}, dict.fromkeys(VALUES)]


@pytest.mark.parametrize("form", FORMATS)
def test_pandas_and_polars_read_them(asked, form):
    statement = "SELECT n, n / 4 AS part, [n] AS list, 'x' || n AS text, n::DECIMAL(9,1) AS money, " \
        "TIMESTAMPTZ '2024-02-29 00:00:00+00' + INTERVAL (n) DAY AS day FROM range(3) t(n)"
    answer = asked.by_http(statement, form)
    frame = polars.read_parquet(io.BytesIO(answer)) if form == "parquet" else polars.read_ipc_stream(answer)
    assert frame.shape == (3, 6)
    assert frame["list"].to_list() == [[0], [1], [2]] and frame["money"].sum() == 3
    assert frame["day"][2] == datetime.datetime(2024, 3, 2, tzinfo=UTC)
    data = pandas.read_parquet(io.BytesIO(answer)) if form == "parquet" else table_of(answer, form).to_pandas()
    assert list(data["text"]) == ["x0", "x1", "x2"] and str(data["day"].dt.tz) in ("UTC", "Etc/UTC")


def test_a_client_gets_the_type_that_it_weighs_most(asked):
    assert asked.post("SELECT 1 AS n", f"{TYPES['parquet']};q=0.1, text/csv") == ("text/csv; charset=utf-8", b"n\n1\n")
    assert asked.post("SELECT 1 AS n", "*/*") == ("application/json", b'[{"n":1}]\n')


def test_a_comment_behind_a_statement_is_no_other_statement(asked):
    table = table_of(asked.by_dlog("SELECT E'it\\'s; one' AS n; -- the end", "parquet"), "parquet")
    assert table.to_pylist() == [{"n": "it's; one"}]


@pytest.mark.parametrize("form", FORMATS)
def test_an_answer_without_rows_has_its_columns(asked, form):
    table = table_of(asked.by_psql("SELECT 1 AS a, 'x' AS b WHERE false", form), form)
    assert (table.num_rows, table.column_names) == (0, ["a", "b"])


@pytest.mark.parametrize("form", FORMATS)
def test_a_large_answer_comes_in_several_batches(asked, form):
    count = 300_000
    with asked.connect() as connection, connection.cursor() as cursor:
        copy = f"COPY (SELECT range AS n, CASE WHEN range % 3 > 0 THEN 't' || range END AS t FROM range({count})) " \
            f"TO STDOUT (FORMAT {form})"
        with cursor.copy(copy) as rows:
            answer = b"".join(rows)
        assert cursor.rowcount == count
    if form == "parquet":
        assert pyarrow.parquet.ParquetFile(io.BytesIO(answer)).num_row_groups > 1
    else:
        assert len(list(pyarrow.ipc.open_stream(answer))) > 1
    table = table_of(answer, form)
    assert table["n"].to_pylist() == list(range(count))
    assert table["t"].null_count == count // 3 and table["t"][count - 1].as_py() == f"t{count - 1}"


def files_of_answers(node: Node) -> list[pathlib.Path]:
    """What the engine keeps on disk while it answers. The node changes its other files at any time."""
    return [*node.data.glob("sql-spill/**/*"), *files_below(node.data, "answer.*")]


@pytest.mark.parametrize("form", FORMATS)
def test_a_copy_that_ends_early_leaves_the_session_usable_and_no_file(asked, form):
    with asked.connect() as connection:
        fails = f"COPY (SELECT (9 - range // 100000)::UTINYINT FROM range(10000000)) TO STDOUT (FORMAT {form})"
        with pytest.raises(psycopg.errors.NumericValueOutOfRange):
            with connection.cursor().copy(fails) as rows:
                list(rows)
        assert connection.execute("SELECT 1").fetchone() == (1,)
    left = asked.connect()
    with left.cursor().copy(f"COPY (SELECT * FROM range(1000000000)) TO STDOUT (FORMAT {form})") as rows:
        rows.read()
        left.close()
    assert asked.by_dlog("SELECT 1 AS one", form)
    eventually(lambda: not files_of_answers(asked.node), "the answers' files are gone", ignoring=FileNotFoundError)


def test_what_is_no_query_or_has_no_format_is_refused(asked):
    with asked.connect() as connection:
        for statement in (
            "COPY (SELECT 1) TO '/tmp/rows.parquet' (FORMAT parquet)",
            "COPY (SELECT 1) TO STDOUT (FORMAT parquet, HEADER)",
            "COPY (SELECT 1) TO STDOUT (FORMAT orc)",
            "COPY (SELECT * FROM missing) TO STDOUT (FORMAT parquet)",
            "COPY (CREATE TABLE never (a INTEGER)) TO STDOUT (FORMAT parquet)",
        ):
            with pytest.raises(psycopg.Error), connection.cursor().copy(statement) as rows:
                list(rows)
        with pytest.raises(psycopg.errors.UndefinedTable):
            connection.execute("SELECT * FROM never")
    with pytest.raises(urllib.error.HTTPError, match="400"):
        asked.by_http("SELECT * FROM missing", "arrow")
