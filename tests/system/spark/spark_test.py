"""Spark reads topics as Iceberg tables, with each column type.

The examples come from docs/guides/sql/apache-iceberg-tables.md and docs/guides/sql/spark.md.
"""

import json
import os
import pathlib
import pickle
import re
import subprocess
import sys

import console
import iceberg_types
import pytest
from confluent_kafka import Producer
from iceberg_types import EXPORTED_ROW, ROW, TIERED, row_count
from node import BINARY, ROOT, Node, NodeCluster
from object_servers import S3_KEY, S3_SECRET, isolate, s3_server
from selection import require_installed
from sql_clients import connect
from tiering import FAST_TIER, tier_settings, wait_until_remote_only
from waiting import PATIENCE_S, eventually

pyspark = pytest.importorskip("pyspark")

JARS = ROOT / ".cache/jars/spark"
SETTINGS = {"sql-columns-cpu-percent": "100", "iceberg-commit-interval-ms": "200"}
# Spark starts two executor processes, and runs no task before both have registered.
TWO_EXECUTORS = (
    "--master local-cluster[2,1,1024] --conf spark.cores.max=2 --conf spark.sql.shuffle.partitions=4 "
    "--conf spark.scheduler.minRegisteredResourcesRatio=1 --conf spark.scheduler.maxRegisteredResourcesWaitingTime=600s"
).split()


@pytest.fixture
def node(tmp_path):
    require_installed(JARS)
    with Node(tmp_path / "node", tier_settings(tmp_path / "store", SETTINGS)) as running:
        yield running


def submit(folder: pathlib.Path, *arguments: str) -> str:
    """Runs spark-submit with the jars that the set-up has fetched, and returns what the script printed."""
    home = folder / "spark"  # Executors write beneath it.
    if not home.exists():
        home.mkdir()
        for name in ["bin", "jars", "python"]:
            (home / name).symlink_to(pathlib.Path(pyspark.__file__).parent / name)
    jars = ",".join(map(str, JARS.glob("*.jar")))
    environment = {"SPARK_HOME": str(home), "SPARK_LOCAL_IP": "127.0.0.1", "PYSPARK_PYTHON": sys.executable}
    environment["JAVA_HOME"] = "/usr/lib/jvm/java-17-openjdk-amd64"  # Spark 4.1 does not run on Java 25.
    # The jobs are too short to gain from the optimising compiler, which doubles their CPU time.
    environment |= {"TZ": "UTC", "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
    command = [home / "bin/spark-submit", "--master", "local[2]", "--conf", "spark.ui.enabled=false", "--jars", jars]
    with (folder / "spark.log").open("w") as log:
        ran = subprocess.run(
            [*command, *arguments], cwd=folder, env=os.environ | environment, stdout=subprocess.PIPE, stderr=log,
            text=True, timeout=900,
        )
    assert ran.returncode == 0, f"{ran.stdout[:5000]}\nSee {folder / 'spark.log'}"
    return ran.stdout


def steps_of(page: str, node: Node) -> list[tuple[str, str]]:
    text = re.sub(r"<!-- not run:.*-->", "", (ROOT / page).read_text())
    text = text.replace("127.0.0.1:9092", node.bootstrap).replace("127.0.0.1:9644", f"127.0.0.1:{node.http_port}")
    return console.steps(text)


def follow(steps: list[tuple[str, str]], node: Node, folder: pathlib.Path) -> list[str]:
    environment = os.environ | {"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "DLOG_BOOTSTRAP": node.bootstrap}
    return [console.run(command, folder, environment) for command, _ in steps]


def script_of(command: str) -> str:
    """Checks that the set-up has fetched the packages that a page's spark-submit names."""
    program, option, packages, script = command.split()
    assert (program, option) == ("spark-submit", "--packages")
    for package in packages.split(","):
        assert (JARS / "{1}-{2}.jar".format(*package.split(":"))).exists(), package
    return script


def test_the_table_and_the_tail_of_the_page_are_every_record_once(node, tmp_path):
    steps = steps_of("docs/guides/sql/apache-iceberg-tables.md", node)
    place = next(place for place, (command, _) in enumerate(steps) if command.startswith("spark-submit"))
    follow([step for step in steps[:place] if "pageviews" in step[0]], node, tmp_path)
    script, expected = script_of(steps[place][0]), steps[place][1]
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


# The job runs this after it has chosen its snapshot, so these records are its tail. They get into a newer snapshot
# before the job goes on, so it would count them twice if it read that one.
WRITE_TAIL = """
import json
from confluent_kafka import Producer
from waiting import PATIENCE_S, eventually

producer = Producer({"log_level": 4, "bootstrap.servers": BROKERS, "transactional.id": "trips"})
producer.init_transactions(PATIENCE_S)
for city, end in [("Lima", producer.abort_transaction), ("Rome", producer.commit_transaction)]:
    producer.begin_transaction()
    for number in range(600):
        producer.produce("trips", json.dumps({"id": 30000 + number, "city": city, "fare": 1}), partition=number % 3)
    producer.flush(PATIENCE_S)
    end(PATIENCE_S)


def newest_count():
    spark.catalog.refreshTable("dlog.public.trips")
    return spark.table("dlog.public.trips").count()


eventually(newest_count, "a newer snapshot has the tail", equals=30600, interval_s=1)
"""


@pytest.mark.timeout(1200)
def test_two_executors_read_the_bucket_and_the_tail_of_a_cluster_and_write_a_topic(tmp_path, monkeypatch):
    require_installed(JARS)
    isolate(monkeypatch, tmp_path)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", S3_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", S3_SECRET)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests/support"))
    settings = FAST_TIER | SETTINGS | {"tier-interval-ms": "500", "iceberg-commit-interval-ms": "1000"}
    with (
        s3_server(tmp_path) as server,
        NodeCluster(tmp_path / "nodes", settings=settings | {"tier": server.url("tier")}) as cluster,
    ):
        node = cluster.nodes[3]
        *steps, (command, expected), query = steps_of("docs/guides/sql/spark.md", node)
        for (_, wanted), printed in zip(steps, follow(steps, node, tmp_path)):
            assert console.matches(wanted, printed), printed
        wait_until_remote_only(node, "trips")

        def have_one_table() -> bool:
            first, *others = [iceberg_types.load_table(each, "trips") for each in cluster.nodes.values()]
            return others == [first, first] and iceberg_types.rows_in(first) == 30000

        eventually(have_one_table, "the catalog of each node has the same table, with all records")
        assert iceberg_types.load_table(node, "trips")["metadata"]["location"].startswith("s3://")

        script = tmp_path / script_of(command)
        before, middle, after = script.read_text().partition("tail = (")
        assert middle
        script.write_text(before + WRITE_TAIL + middle + after)
        printed = submit(tmp_path, *TWO_EXECUTORS, script.name)
        assert console.matches(expected, printed) and printed.startswith("30000 "), printed
        executors = re.findall(r"Finished task .* \(executor (\w+)\)", (tmp_path / "spark.log").read_text())
        assert len(set(executors)) >= 2 and "driver" not in executors
        assert follow([query], node, tmp_path)[0].split() == [*query[1].split(), "Rome,600,600.00"]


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
    selected = [rows.where("id < 2").select(names).collect() for names in wanted]
    firsts = [{row.id: row.asDict(recursive=True) for row in some} for some in selected]
    found[table.tableName] = rows.count(), firsts
with open(sys.argv[1], "wb") as file:
    pickle.dump(found, file)
"""


def test_spark_reads_each_type_that_the_table_has(node, tmp_path):
    counts = dict.fromkeys(["records", "unsigned", "keyed", "tiered"], 100)
    omitted = {name: iceberg_types.CONVERTED[name] for name in ["utiny", "unsigned", "ubig", "clock", "span"]}
    with connect(node) as sql:
        for statement in [
            *iceberg_types.statements("records", counts["records"], others={"huge": ("HUGEINT", "1")}),
            *iceberg_types.statements("unsigned", counts["unsigned"], others=omitted),
            *iceberg_types.statements("keyed", counts["keyed"], "PRIMARY KEY"),
            *iceberg_types.statements("tiered", counts["tiered"], options=TIERED),
        ]:
            sql.execute(statement)
    eventually(lambda: {name: row_count(node, name) for name in counts}, "the rows are in files", equals=counts)
    (tmp_path / "kinds.py").write_text(READ_KINDS)
    address = f"http://127.0.0.1:{node.http_port}/iceberg"
    catalog = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "rest", ".uri": address}
    settings = [word for name, value in catalog.items() for word in ("--conf", f"spark.sql.catalog.dlog{name}={value}")]
    submit(tmp_path, *settings, "kinds.py", "found")
    found = pickle.loads((tmp_path / "found").read_bytes())
    assert found.keys() == counts.keys()
    for name, (count, firsts) in found.items():
        assert count == counts[name] and firsts
        row = EXPORTED_ROW if name in ("keyed", "tiered") else ROW
        flat_row = {column: value for column, value in row.items() if not isinstance(value, (list, dict))}
        for first, wanted in zip(firsts, [flat_row, row]):
            assert {column: first[0][column] for column in wanted} == dict.fromkeys(wanted), name
            assert {column: first[1][column] for column in wanted} == wanted, name
