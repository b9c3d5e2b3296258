"""Spark reads topics as Iceberg tables: the example of docs/iceberg.md, and a column of each type."""

import json
import os
import pathlib
import pickle
import re
import subprocess
import sys
import urllib.request

import console
import iceberg_types
import pytest
from confluent_kafka import Producer
from node import BINARY, ROOT, Node
from selection import require_installed
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pyspark = pytest.importorskip("pyspark")

PAGE = (ROOT / "docs/iceberg.md").read_text()
JARS = ROOT / ".cache/jars/spark"
GROUP = 122_880  # So many records get a file at once.


@pytest.fixture
def node(tmp_path):
    require_installed(JARS)
    with Node(tmp_path / "node", {"sql-columns-cpu-percent": "100"}) as running:
        yield running


def submit(folder: pathlib.Path, *arguments: str) -> str:
    """Runs spark-submit with the jars that the set-up has fetched, and returns what the script printed."""
    home = pathlib.Path(pyspark.__file__).parent
    jars = ",".join(map(str, JARS.glob("*.jar")))
    environment = {"SPARK_HOME": str(home), "SPARK_LOCAL_IP": "127.0.0.1", "PYSPARK_PYTHON": sys.executable}
    environment["TZ"] = "UTC"
    command = [home / "bin/spark-submit", "--master", "local[2]", "--conf", "spark.ui.enabled=false", "--jars", jars]
    ran = subprocess.run(
        [*command, *arguments], cwd=folder, env=os.environ | environment, capture_output=True, text=True, timeout=600
    )
    (folder / "spark.log").write_text(ran.stderr)
    assert ran.returncode == 0, f"{ran.stdout[:5000]}\nSee {folder / 'spark.log'}"
    return ran.stdout


def row_count(node: Node, name: str) -> int:
    address = f"http://127.0.0.1:{node.http_port}/iceberg/v1/namespaces/public/tables/{name}"
    with urllib.request.urlopen(address, timeout=PATIENCE_S) as answer:
        return int(json.load(answer)["metadata"]["snapshots"][-1]["summary"]["total-records"])


def test_the_table_and_the_tail_of_the_page_are_every_record_once(node, tmp_path):
    page = re.sub(r"<!-- not run:.*-->", "", PAGE)
    page = page.replace("127.0.0.1:9092", node.bootstrap).replace("127.0.0.1:9644", f"127.0.0.1:{node.http_port}")
    *steps, (command, expected) = console.steps(page)
    environment = os.environ | {"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "DLOG_BOOTSTRAP": node.bootstrap}
    for step, _ in steps:
        console.run(step, tmp_path, environment)
    program, option, packages, script = command.split()
    assert (program, option) == ("spark-submit", "--packages")
    for package in packages.split(","):
        assert (JARS / "{1}-{2}.jar".format(*package.split(":"))).exists(), package
    assert console.matches(expected, submit(tmp_path, script))

    # Later records stay in the tail, since the node is left no room for their files.
    eventually(lambda: row_count(node, "pageviews"), "the records are in files", equals=3000)
    stored = sum(file.stat().st_size for file in (node.data / "sql-columns").glob("*.parquet"))
    node.stop()
    node.settings["sql-columns-bytes"] = str(stored + 100)
    node.start()
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "pageviews"})
    producer.init_transactions(PATIENCE_S)
    for first, end in [(0, producer.abort_transaction), (3000, producer.commit_transaction)]:
        producer.begin_transaction()
        for number in range(first, first + 500):
            producer.produce("pageviews", json.dumps({"id": number, "page": "late"}), partition=number % 2)
        producer.flush(PATIENCE_S)
        end(60)
    with connect(node) as sql:
        assert sql.execute("SELECT count(*) FROM pageviews").fetchone() == (3500,)
    assert submit(tmp_path, script) == "3500 records with 3500 ids, 3000 of them from files\n"


READ_KINDS = """
import pickle, sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
found = {}
for table in spark.sql("SHOW TABLES IN dlog.public").collect():
    rows = spark.table(f"dlog.public.{table.tableName}")
    # Without nested columns, Iceberg reads by vectors, which is other code.
    flat = [name for name, kind in rows.dtypes if "<" not in kind]
    wanted = [flat] if table.tableName == "unsigned" else [flat, rows.columns]
    firsts = [rows.where("id = 1").select(names).first().asDict(recursive=True) for names in wanted]
    found[table.tableName] = rows.count(), firsts
with open(sys.argv[1], "wb") as file:
    pickle.dump(found, file)
"""


def test_spark_reads_each_type_that_the_table_has(node, tmp_path):
    counts = {"records": GROUP, "unsigned": GROUP, "keyed": 5000}
    with connect(node) as sql:
        for statement in [
            *iceberg_types.statements("records", counts["records"], others={"huge": ("HUGEINT", "1")}),
            *iceberg_types.statements("unsigned", counts["unsigned"]),
            *iceberg_types.statements("keyed", counts["keyed"], "PRIMARY KEY"),
        ]:
            sql.execute(statement)
    eventually(lambda: all(row_count(node, name) == count for name, count in counts.items()), "the rows are in files")
    (tmp_path / "kinds.py").write_text(READ_KINDS)
    address = f"http://127.0.0.1:{node.http_port}/iceberg"
    catalog = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "rest", ".uri": address}
    settings = [word for name, value in catalog.items() for word in ("--conf", f"spark.sql.catalog.dlog{name}={value}")]
    submit(tmp_path, *settings, "kinds.py", "found")
    found = pickle.loads((tmp_path / "found").read_bytes())
    assert found.keys() == counts.keys()
    flat_row = {name: value for name, value in iceberg_types.ROW.items() if not isinstance(value, (list, dict))}
    for name, (count, firsts) in found.items():
        assert count == counts[name] and firsts
        for first, wanted in zip(firsts, [flat_row, iceberg_types.ROW]):
            assert {column: first[column] for column in wanted} == wanted, name
