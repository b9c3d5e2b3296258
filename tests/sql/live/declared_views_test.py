"""Materialized views whose topics are declared by their settings."""

from following import dlog, error_of
from waiting import eventually


def declare_view(sql, name: str, columns: str, table: str, query: str) -> None:
    quoted = query.replace("'", "''")
    settings = f"'live.query' = '{quoted}', 'live.inputs' = '{table}', model = 'table', 'cleanup.policy' = 'compact'"
    sql.execute(f"CREATE TABLE {name} ({columns}) WITH ({settings})")


def test_a_view_keeps_its_floating_point_columns_unless_they_are_keys_of_windows(sql):
    sql.execute("CREATE TABLE fares (t TIMESTAMP, price NUMERIC(9,2), r REAL)")
    sql.execute("INSERT INTO fares VALUES ('2024-01-01', 5, 1.5)")
    windows = "FROM fares GROUP BY TUMBLE(t, INTERVAL '1' MINUTE)"
    declare_view(sql, "fare_means", "a DOUBLE, b REAL", "fares", f"SELECT avg(price) AS a, max(r * 2) AS b {windows}")
    eventually(lambda: sql.execute("FROM fare_means").fetchall(), equals=[(5.0, 3.0)])
    declare_view(sql, "fare_bands", "band DOUBLE", "fares", f"SELECT floor(price / 2) AS band {windows}, band")
    eventually(lambda: "columns have changed" in error_of(sql, "FROM fare_bands"), "it stops")


def test_compaction_keeps_the_progress_tombstone_of_a_windowed_view(node, sql):
    sql.execute("CREATE TABLE ticks (t TIMESTAMP)")
    query = "SELECT count(*) AS n FROM ticks GROUP BY TUMBLE(t, INTERVAL '1' MINUTE)"
    views = {"closing": f"{query} EMIT FINAL", "open": query, "nested": f"SELECT max(n) FROM ({query})"}
    for name, text in views.items():
        sql.execute(f"CREATE MATERIALIZED VIEW ticks_{name} AS {text}")
        assert "3153600000000" in dlog(node, "topic", "describe", f"ticks_{name}", "--json").stdout
