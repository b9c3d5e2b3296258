"""`dlog topic import` and POST /v1/import. Inference and conversion are tested in src/sql/execution/import."""

import decimal
import gzip
import json
import pathlib
import signal
import subprocess
import urllib.error
import urllib.request

import duckdb
import psycopg
import pyarrow
import pyarrow.feather
import pyarrow.ipc
import pytest
import zstandard
from node import BINARY, ROOT, Node
from waiting import PATIENCE_S, eventually

VEGA = ROOT / ".cache/npm/node_modules/vega-datasets/data"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("import")) as started:
        yield started


@pytest.fixture(autouse=True)
def in_own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command(node: Node, *words) -> list:
    return [BINARY, "topic", "import", *words, "--bootstrap", node.bootstrap]


def load(node: Node, *words, code: int = 0, stdin: bytes = b"") -> str:
    ran = subprocess.run(command(node, *words), input=stdin, capture_output=True, timeout=10 * PATIENCE_S)
    assert ran.returncode == code, ran.stderr
    return (ran.stdout + ran.stderr).decode()


def rows(node: Node, statement: str) -> list[tuple]:
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", autocommit=True) as connection:
        return connection.execute(statement).fetchall()


def exists(node: Node, table: str) -> bool:
    return rows(node, f"SELECT 1 FROM information_schema.tables WHERE table_name = '{table}'") != []


def post(node: Node, query: str, body: bytes) -> tuple[int, dict]:
    try:
        response = urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}/v1/import?{query}", body, PATIENCE_S)
    except urllib.error.HTTPError as error:
        response = error
    return response.status, json.load(response)


def has_rows(segment: pathlib.Path) -> bool:
    """A bulk load writes batches that are compressed with zstd."""
    with segment.open("rb") as file:
        return zstandard.FRAME_HEADER in file.read(1 << 16)


def test_globs_and_standard_input_make_one_table(node, tmp_path):
    (tmp_path / "a1.csv.gz").write_bytes(gzip.compress(b"n,s\n1,one\n"))
    (tmp_path / "a2.jsonl.zst").write_bytes(zstandard.compress(b'{"n":2,"t":true}\n'))
    assert "would import 2 rows into the new table mixed" in load(node, "mixed", "a*", "--dry-run")
    assert not exists(node, "mixed")
    assert "imported 3 rows" in load(node, "mixed", "a*", "-", "--key", "n", stdin=b'[{"n":3}]')
    assert rows(node, "FROM mixed ORDER BY n") == [(1, "one", None), (2, None, True), (3, None, None)]


def test_bad_input_leaves_no_table(node, tmp_path):
    (tmp_path / "good.csv").write_text("n,s\n1,a\n")
    (tmp_path / "cut.csv.gz").write_bytes(gzip.compress(b"n,s\n2,b\n")[:-3])
    (tmp_path / "latin.csv").write_bytes("n,s\n2,café\n3,c\n".encode("latin1"))
    assert "cut.csv.gz: cannot decompress" in load(node, "bad", "good.csv", "cut.csv.gz", code=1)
    assert "latin.csv: line 2, column s: invalid UTF-8" in load(node, "bad", "good.csv", "latin.csv", code=1)
    assert "would overwrite" in load(node, "bad", "good.csv", "--rejects", "good.csv", code=2)
    assert "the first argument names the table" in load(node, "good.csv", "latin.csv", code=2)
    assert not exists(node, "bad")
    assert "rejected 1 row" in load(node, "bad", "latin.csv", "--rejects", "out.csv")
    assert (tmp_path / "out.csv").read_text().splitlines()[1] == 'latin.csv,2,s,invalid UTF-8,"2,caf\\xe9"'


def test_a_pipe_that_ctrl_c_cuts_short_is_not_imported(node):
    with subprocess.Popen(command(node, "stopped", "-"), stdin=subprocess.PIPE, stderr=subprocess.PIPE) as running:
        running.stdin.write(b"n\n" + b"1\n" * 100_000)  # more than a pipe holds, so the upload has begun
        running.send_signal(signal.SIGINT)
        assert b"nothing was imported" in running.communicate(timeout=PATIENCE_S)[1]
    assert not exists(node, "stopped")


def test_arrow_files_of_pyarrow_keep_their_types(node, tmp_path):
    table = pyarrow.table({
        "n": pyarrow.array([2**64 - 1], pyarrow.uint64()), "price": [decimal.Decimal("1.50")],
        "kind": pyarrow.array([7]).dictionary_encode(), "item": [{"sizes": [1.5]}],
        "pair": pyarrow.array([[1, 2]], pyarrow.list_(pyarrow.float32(), 2)),
    })
    for compression in ("lz4", "zstd"):
        pyarrow.feather.write_feather(table, f"{compression}.feather", compression=compression)
    with pyarrow.ipc.new_stream("rows.arrows", table.schema) as writer:
        writer.write_table(table)
    load(node, "arrows", "*.feather", "rows.arrows")
    expected = ("18446744073709551615", decimal.Decimal("1.50"), 7, 1.5, 2)
    assert rows(node, "SELECT n::TEXT, price, kind, item.sizes[1], pair[2] FROM arrows") == [expected] * 3
    (tmp_path / "cut.arrows").write_bytes((tmp_path / "rows.arrows").read_bytes()[:-8])
    assert "truncated" in load(node, "arrows", "cut.arrows", code=1)


def test_http_imports_a_body(node):
    body = b'{"n":1}\nno json\n'
    status, failure = post(node, "topic=posted&name=a.jsonl", body)
    assert status == 400 and failure["error"].startswith("a.jsonl: line 2: invalid JSON")
    status, preview = post(node, "topic=posted&rejects=true&dry_run=true", body)
    assert (status, preview["rows"], preview["rejected"], preview["rejects"][0]["line"]) == (200, 1, 1, 2)
    assert preview["columns"] == [{"name": "n", "type": "BIGINT", "example": "1"}] and not exists(node, "posted")
    assert post(node, "topic=posted&rejects=true&key=n", body)[1]["created"]
    assert not post(node, "topic=posted", gzip.compress(b"n\n2\n"))[1]["created"]
    assert rows(node, "FROM posted ORDER BY n") == [(1,), (2,)]
    assert post(node, "topic=posted&colour=red", body)[0] == 400


def test_a_guessed_header_is_reported(node):
    body = b"ann,oslo\nbob,rome\n"
    assert "--header false" in load(node, "guessed", "-", "--dry-run", stdin=body)
    assert "--header false" in post(node, "topic=guessed&dry_run=true", body)[1]["warnings"][0]


@pytest.mark.full
def test_a_type_that_changes_at_row_two_million_leaves_no_table(node, tmp_path):
    (tmp_path / "late.csv").write_text("n,s\n" + f"1,{'a' * 30}\n" * 1_999_999 + "1.5,b\n")
    assert 'late.csv: line 2000001, column n: "1.5"' in load(node, "late", "late.csv", code=1)
    assert not exists(node, "late")


@pytest.mark.full
def test_a_node_that_is_killed_halfway_keeps_no_table(tmp_path):
    (tmp_path / "many.csv").write_text("n,s\n" + "".join(f"{n},{n * n}\n" for n in range(3_000_000)))
    with Node() as killed, subprocess.Popen(command(killed, "half", "many.csv"), stderr=subprocess.PIPE) as running:
        eventually(lambda: any(has_rows(file) for file in killed.data.rglob("*.log")), "rows are in the log")
        killed.kill()
        assert b"nothing was imported" in running.communicate(timeout=PATIENCE_S)[1]
        killed.start()
        assert not exists(killed, "half")


@pytest.mark.full
@pytest.mark.parametrize("name, path", [
    ("seattle-weather.csv", None), ("zipcodes.csv", None), ("birdstrikes.csv", None), ("unemployment.tsv", None),
    ("movies.json", None), ("unemployment-across-industries.json", None), ("earthquakes.json", "features"),
    ("weekly-weather.json", None), ("flights-200k.arrow", None), ("flights-3m.parquet", None),
])
def test_a_public_file_has_the_rows_that_duckdb_reads(node, name, path):
    if not VEGA.exists():
        pytest.skip("vega-datasets is missing: run ./dev setup full")
    table, oracle = name.split(".")[0].replace("-", "_"), duckdb.connect()
    load(node, table, VEGA / name, *(["--path", path] if path else []))
    if name.endswith(".arrow"):
        oracle.register("expected", pyarrow.ipc.open_file(VEGA / name).read_all())
    elif path:
        oracle.execute(f"CREATE VIEW expected AS SELECT r.* FROM (SELECT unnest({path}) r FROM '{VEGA / name}')")
    else:
        oracle.execute(f"CREATE VIEW expected AS FROM '{VEGA / name}'")
    export = [BINARY, "sql", "-c", f"COPY {table} TO 'actual.parquet'", "--bootstrap", node.bootstrap]
    subprocess.run(export, check=True, timeout=10 * PATIENCE_S)
    oracle.execute("SET TimeZone = 'UTC'; CREATE VIEW actual AS FROM 'actual.parquet'")

    def types(view: str) -> list[tuple]:
        # In JSON, DuckDB drops the zone of a timestamp, and takes integers of both signs for HUGEINT.
        described = oracle.execute(f"DESCRIBE {view}").fetchall()
        return [(row[0], row[1].replace(" WITH TIME ZONE", "").replace("HUGEINT", "BIGINT")) for row in described]

    assert types("actual") == types("expected")
    for one, other in (("actual", "expected"), ("expected", "actual")):
        assert oracle.execute(f"FROM (FROM {one} EXCEPT ALL FROM {other}) LIMIT 3").fetchall() == []
