"""dbt with four threads: seeds, views of both kinds, tables, each incremental strategy, snapshots, tests and docs."""

import json
import pathlib
import shutil

from application_steps import execute, main, show
from dbt.cli.main import dbtRunner


def dbt(*words: str) -> list:
    ran = dbtRunner().invoke([*words, "--log-level", "none", "--no-version-check"])
    results = getattr(ran.result, "results", [])
    assert ran.success, (ran.exception, [result.message for result in results if result.status == "error"], words)
    return results


def build(*words: str) -> None:
    for result in sorted(dbt("build", *words), key=lambda result: result.node.name):
        # PostgreSQL's command tag for a new materialized view is that of its query.
        is_live = result.node.config.materialized == "materialized_view"
        print(result.node.name, result.status, "" if is_live else result.message)
    show(
        "SELECT * FROM analytics.revenue ORDER BY 1",
        "SELECT * FROM analytics.ranking ORDER BY 1",
        "SELECT * FROM analytics.best",
        *(f"SELECT * FROM analytics.orders_{name} ORDER BY id, updated_at"
          for name in ("appended", "replaced", "merged")),
        "SELECT * FROM analytics_history.orders_history ORDER BY id, updated_at",
        "SELECT id, name, dbt_valid_to IS NULL AS is_current FROM analytics_history.customers_history ORDER BY 1, 2",
    )


def first() -> None:
    shutil.copytree(pathlib.Path(__file__).with_name("dbt_project"), ".", dirs_exist_ok=True)
    execute("""
        CREATE SCHEMA raw;
        CREATE TABLE raw.customers (id int PRIMARY KEY, name text, code varchar(2));
        CREATE TABLE raw.orders (id int, customer_id int, amount numeric(10,2), status text, updated_at timestamp);
        INSERT INTO raw.customers VALUES (1, 'Ann', 'it'), (2, 'Bo', 'no'), (3, 'Cy', NULL);
        INSERT INTO raw.orders VALUES (1, 1, 10.50, 'placed', '2026-01-01'), (2, 2, 25, 'placed', '2026-01-02')""")
    build()
    execute("""
        UPDATE raw.orders SET status = 'shipped', updated_at = '2026-01-03' WHERE id = 1;
        INSERT INTO raw.orders VALUES (3, 1, 99.99, 'placed', '2026-01-04');
        UPDATE raw.customers SET name = 'Bob' WHERE id = 2;
        DELETE FROM raw.customers WHERE id = 3""")
    build()


def again() -> None:
    execute("""
        ALTER TABLE raw.orders ADD COLUMN note text;
        UPDATE raw.orders SET note = 'gift', updated_at = '2026-01-05' WHERE id = 2""")
    build()
    print([str(result.status) for result in dbt("run", "--full-refresh", "--select", "orders_merged")])
    print([str(result.max_loaded_at) for result in dbt("source", "freshness")])
    dbt("docs", "generate", "--no-compile")
    catalog = json.loads(pathlib.Path("target/catalog.json").read_text())
    for name, node in sorted((catalog["nodes"] | catalog["sources"]).items()):
        print(name, *(node["metadata"][key] for key in ("schema", "type", "comment")))
        print([(column["name"], column["type"], column["comment"]) for column in node["columns"].values()])


# dbt imports each module whose name starts with `dbt_`, in search of plug-ins.
if __name__ == "__main__":
    main(first=first, again=again)
