"""SQLMesh with its state in the database and four concurrent tasks: each model kind, environments and the janitor."""

import pathlib
import shutil

from application_steps import CLIENTS, DATABASE, HOST, PORT, USER, main, show
from sqlmesh import Context
from sqlmesh.core.config import Config, GatewayConfig, ModelDefaultsConfig, PostgresConnectionConfig
from waiting import PATIENCE_S


def context() -> Context:
    connection = PostgresConnectionConfig(host=HOST, port=PORT, user=USER, password="", database=DATABASE,
                                          concurrent_tasks=CLIENTS, connect_timeout=PATIENCE_S)
    return Context(paths=".", config=Config(
        gateways=GatewayConfig(connection=connection), disable_anonymized_analytics=True, snapshot_ttl="in 0 seconds",
        model_defaults=ModelDefaultsConfig(dialect="postgres", start="2026-01-01")))


def show_models(schema: str) -> None:
    show(*(f"SELECT * FROM {schema}.{name} ORDER BY 1, 2" for name in ("daily", "latest", "totals", "best", "history")))


def first() -> None:
    shutil.copytree(pathlib.Path(__file__).with_name("sqlmesh_project"), ".", dirs_exist_ok=True)
    project = context()
    project.plan(auto_apply=True, no_prompts=True, execution_time="2026-01-03")
    show_models("shop")
    assert project.run(execution_time="2026-01-05", skip_janitor=True).is_success
    show_models("shop")


def again() -> None:
    model = pathlib.Path("models/totals.sql")
    model.write_text(model.read_text().replace(" FROM", ", COUNT(*) AS sales FROM"))
    project = context()
    options = {"auto_apply": True, "no_prompts": True, "execution_time": "2026-01-05"}
    project.plan("dev", include_unmodified=True, **options)
    show_models("shop__dev")
    project.plan(**options)
    project.plan(restate_models=["shop.daily"], start="2026-01-02", **options)
    assert project.audit("2026-01-01", "2026-01-04")
    project.invalidate_environment("dev")
    project.run_janitor(ignore_ttl=True)
    show_models("shop")
    show("SELECT table_schema, table_type, count(*) FROM information_schema.tables "
         "WHERE table_schema LIKE '%shop%' GROUP BY 1, 2 ORDER BY min(length(table_schema)), 2")


main(first=first, again=again)
