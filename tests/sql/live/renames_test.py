"""Random renames of tables, views and columns change no dependent's result, and restart no live query.

The oracle is the same query over twins that are never renamed. DLOG_SEED is the first seed, and DLOG_SEEDS how many
there are.
"""

import os
import random

import psycopg
import pytest
from following import records, rows

FIRST = int(os.environ.get("DLOG_SEED", 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get("DLOG_SEEDS", 1)))
ROUNDS = 4

TABLES = {
    "sales": "CREATE STREAM sales (k INT, unused INT, n INT, t TIMESTAMP)",
    "items": "CREATE TABLE items (k INT PRIMARY KEY, unused INT, label TEXT, "
             "twice INT GENERATED ALWAYS AS (k * 2) STORED)",
}
STORED = {
    "joined": "SELECT k, n, label, t FROM sales JOIN items USING (k)",
    "above": "SELECT j.k, n::text, twice FROM joined j, items WHERE items.k = j.k",
    "nested": "WITH spare AS (SELECT max(n) AS k FROM sales) SELECT spare.k, (SELECT min(label) FROM items) FROM spare",
    "positional": "SELECT x, t FROM sales AS s (x) WHERE EXISTS (SELECT FROM items WHERE k = x AND n > twice)",
    "sorted": "SELECT n AS label FROM sales ORDER BY t DESC, k LIMIT 2",
}
BY_MINUTE = "GROUP BY TUMBLE(t, INTERVAL '1' MINUTE)"
MATERIALIZED = {
    "sums": "SELECT label, sum(n) AS n FROM sales s JOIN items i ON i.k = s.k GROUP BY label",
    "outer_rows": "SELECT s.n, twice FROM sales s LEFT JOIN items USING (k)",
    "top": "SELECT k, n FROM joined ORDER BY n DESC LIMIT 3",
    "windows": f"SELECT window_start, sum(n) AS n FROM sales {BY_MINUTE}",
    "view_windows": f"SELECT window_start, count(label) AS n FROM joined {BY_MINUTE}",
}
CONTINUOUS = "SELECT k, n FROM sales WHERE n % 2 = 0"
# They include the names of other relations, columns, aliases and WITH queries.
RELATION_NAMES = ("sales", "items", "joined", "spare", "s", "j", '"Odd name"')
COLUMN_NAMES = ("k", "n", "t", "label", "twice", "x", "s", "sales", '"Odd name"', '"order"')


class Names:
    """The present names of the relations and their columns, by their first ones."""

    def __init__(self, draw: random.Random):
        self.draw = draw
        self.relations = {name: name for name in ("sales", "items", "joined")}
        self.columns = {"sales": ["k", "unused", "n", "t"], "items": ["k", "unused", "label", "twice"],
                        "joined": ["k", "n", "label", "t"]}  # fmt: skip
        self.columns = {table: {name: name for name in names} for table, names in self.columns.items()}

    def give(self, names: dict[str, str], pool: tuple[str, ...], rename: str) -> list[str]:
        """Gives one of `names` another name, or swaps it with the holder of that."""
        first, new = self.draw.choice(list(names)), self.draw.choice(pool)
        old = names[first]
        holder = next((other for other, name in names.items() if name == new), None)
        if holder == first:
            return []
        names[first] = new
        if holder is None:
            return [rename.format(old, new)]
        names[holder] = old
        return [rename.format(old, "swapped"), rename.format(new, old), rename.format("swapped", new)]

    def change(self) -> list[str]:
        relation = self.draw.choice(list(self.relations))
        alter, columns = f"ALTER TABLE {self.relations[relation]}", self.columns[relation]
        kind = self.draw.randrange(8)
        if kind < 3:
            return self.give(self.relations, RELATION_NAMES, "ALTER TABLE {} RENAME TO {}")
        if kind < 7 or relation == "joined":
            return self.give(columns, COLUMN_NAMES, alter + " RENAME {} TO {}")
        if "unused" in columns:
            return [f"{alter} DROP {columns.pop('unused')}"]
        columns["unused"] = self.draw.choice([name for name in COLUMN_NAMES if name not in columns.values()])
        return [f"{alter} ADD {columns['unused']} INT"]

    def insert(self, table: str, **values: str) -> str:
        columns = ", ".join(self.columns[table][name] for name in values)
        return f"INSERT INTO {self.relations[table]} ({columns}) VALUES ({', '.join(values.values())})"


def shape_of(node, view: str) -> bytes:
    """The fingerprint of its plan, which changes if it is computed again."""
    return dict(records(node.bootstrap, view)[-1].headers())["dlog-progress"].split()[1]


@pytest.mark.parametrize("seed", SEEDS)
def test_renames_change_no_result(node, sql, seed):
    schema, names, twins = f"renames{seed}", Names(random.Random(seed)), Names(random.Random())
    twin = psycopg.connect(sql.info.dsn, autocommit=True)
    for connection, path in [(sql, schema), (twin, f"{schema}_twins")]:
        connection.execute(f"CREATE SCHEMA {path}; SET search_path = {path}")
        views = [f"CREATE VIEW {name} AS {query}" for name, query in STORED.items()]
        connection.execute("; ".join([*TABLES.values(), *views]))

    def write(number: int) -> None:
        for connection, present in [(sql, names), (twin, twins)]:
            connection.execute(present.insert("items", k=str(number), label=f"'l{number % 2}'"))
            for n in (2 * number, 2 * number + 7):
                time = f"TIMESTAMP '2027-01-01' + INTERVAL '{number * 40 + n} seconds'"
                connection.execute(present.insert("sales", k=str(n % 4), n=str(n), t=time))

    def expect_stored_views(history: list[str]) -> None:
        for name in STORED:
            view, expected = names.relations.get(name, name), rows(twin, f"FROM {name}")
            assert rows(sql, f"FROM {view}") == expected, "\n".join([name, *history])
            [(definition,)] = sql.execute("SELECT pg_get_viewdef(%s::regclass)", [view]).fetchall()
            assert rows(sql, definition) == expected, "\n".join([definition, *history])

    write(0)
    for name, query in MATERIALIZED.items():
        sql.execute(f"CREATE MATERIALIZED VIEW {name} AS {query}")
    sql.execute(f"CREATE CONTINUOUS QUERY copying INTO copied AS {CONTINUOUS}")
    shapes = [shape_of(node, f"{schema}.{name}") for name in ("windows", "view_windows")]
    history = []
    for number in range(1, ROUNDS + 1):
        with sql.transaction():
            for statement in [one for _ in range(4) for one in names.change()]:
                history.append(statement)
                sql.execute(statement)
            expect_stored_views(history)
        write(number)
        expect_stored_views(history)
        for name, query in MATERIALIZED.items():
            sql.execute(f"REFRESH MATERIALIZED VIEW {name}")
            assert rows(sql, f"FROM {name}") == rows(twin, query), "\n".join([name, *history])
        sql.execute("REFRESH CONTINUOUS QUERY copying")
        assert rows(sql, "FROM copied") == rows(twin, CONTINUOUS), history
    assert [shape_of(node, f"{schema}.{name}") for name in ("windows", "view_windows")] == shapes, history
    sql.execute(f"DROP SCHEMA {schema}, {schema}_twins CASCADE")
    twin.close()


def test_a_view_of_the_past_has_the_names_of_that_time(sql):
    sql.execute("CREATE TABLE one AS SELECT 1 AS n; CREATE TABLE two AS SELECT 2 AS n; CREATE VIEW first AS FROM one")
    [(before,)] = sql.execute("SELECT now()::text").fetchall()
    sql.execute("ALTER TABLE one RENAME TO old; ALTER TABLE two RENAME TO one; ALTER TABLE old RENAME TO two")
    assert sql.execute(f"FROM first AT (TIMESTAMP => '{before}')").fetchall() == [(1,)]


@pytest.mark.parametrize("query", ["SELECT (w).x FROM w", "SELECT r.x FROM (SELECT w AS r FROM w)",
                                   "SELECT w['x'] FROM w", "SELECT x FROM (SELECT unnest(w) FROM w)"])  # fmt: skip
def test_a_column_that_is_read_as_a_field_of_its_row_keeps_its_name(sql, query):
    with sql.transaction(force_rollback=True), pytest.raises(psycopg.errors.DependentObjectsStillExist):
        sql.execute(f"CREATE TABLE w (x INT); CREATE VIEW fields AS {query}")
        sql.execute("ALTER TABLE w RENAME x TO y")
