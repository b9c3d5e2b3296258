"""Answers queries, one a line, over Parquet files: file_queries.py DuckDB|Spark FILE..."""

import json
import os
import sys

PAGES = "SELECT '/pages/' || i AS page, 'part ' || (i % 10) AS part FROM range(1000) AS r(i)"


def open_duckdb(files: list[str]):
    import duckdb

    connection = duckdb.connect(config={"threads": 2})
    connection.execute(f"CREATE VIEW events AS FROM read_parquet({files}); CREATE TABLE pages AS {PAGES}")
    return lambda query: connection.execute(query).fetchall()


def open_spark(files: list[str]):
    from pyspark.sql import SparkSession

    os.environ["JAVA_HOME"] = "/usr/lib/jvm/java-17-openjdk-amd64"  # Spark 4.1 does not run on Java 25.
    settings = {"spark.ui.enabled": "false", "spark.sql.shuffle.partitions": "2"}
    spark = SparkSession.builder.master("local[2]").config(map=settings).getOrCreate()
    spark.read.parquet(*files).createTempView("events")
    spark.sql(PAGES).createTempView("pages")
    return lambda query: [list(row) for row in spark.sql(query).collect()]


def main() -> None:
    engine, *files = sys.argv[1:]
    ask = {"DuckDB": open_duckdb, "Spark": open_spark}[engine](files)
    for query in sys.stdin:
        print(json.dumps(ask(query), default=str), flush=True)


if __name__ == "__main__":
    main()
