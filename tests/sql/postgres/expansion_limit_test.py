"""A statement that would grow exponentially while it is parsed or bound fails at once, with SQLSTATE 54001."""

import psycopg
import pytest
from node import Node
from sql_clients import connect

DEPTH = 30
PATTERNS = [
    "nullif(@, 1)",
    "fmod(y := 1, x := @)",
    "(@).nullif(1)",
    "(SELECT nullif(@, 1))",
    "main.split_part(@, 'a', 1)",
    "(@ BETWEEN false AND true)",
    "(@ NOT BETWEEN false AND true)",
    "CASE @ WHEN 1 THEN 1 WHEN 2 THEN 2 END",
    "CASE @ WHEN 1 THEN 1when 2 THEN 2end",
    "EXISTS (SELECT 1 FROM t LEFT JOIN t u ON @ = ANY (ARRAY[u.n > 0]))",
    "((@, 1) = ('t', 1))",
    "((@, 1) IN (('t', 1), ('f', 2)))",
    "switch(@, MAP {1: 1, 2: 2})",
    "ARRAY(SELECT 1 ORDER BY @)",
    "(SELECT rank() OVER w + count(*) OVER w WINDOW w AS (ORDER BY @))",
]


def nested(pattern: str, depth: int = DEPTH, inner: str = "n") -> str:
    for _ in range(depth):
        inner = pattern.replace("@", inner)
    return inner


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("expansion") / "data") as running, connect(running) as sql:
        sql.execute("CREATE TABLE t (n INT PRIMARY KEY); INSERT INTO t VALUES (5)")
        yield running


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        # Without the limit, the node then terminates the engine, so that the test fails instead of hanging.
        connection.execute("SET statement_timeout = '20s'")
        yield connection


def sqlstate(sql, statement: str, **options) -> str | None:
    try:
        sql.execute(statement, **options)
    except psycopg.Error as error:
        return error.sqlstate or "closed"
    return None


@pytest.mark.parametrize("pattern", PATTERNS)
def test_nested_constructs_that_repeat_an_operand_are_rejected(sql, pattern):
    statement = f"SELECT {nested(pattern)} FROM t"
    assert sqlstate(sql, statement) == "54001"
    assert sqlstate(sql, statement, prepare=True) == "54001"


@pytest.mark.parametrize("pattern", ["nullif(@, 1)", "CASE @ WHEN 1 THEN 1 WHEN 2 THEN 2 END"])
def test_the_limit_applies_to_every_kind_of_statement(sql, pattern):
    value, constant = nested(pattern), nested(pattern, inner="3")
    sql.execute("CREATE TEMP TABLE scratch (n INT)")
    for statement in [
        f"SELECT * FROM t WHERE n = {constant}",
        f"INSERT INTO t VALUES ({constant})",
        f"UPDATE t SET n = {value}",
        f"WITH gone AS (DELETE FROM t WHERE {value} = 1 RETURNING n) SELECT * FROM gone",
        f"PIVOT t ON ({value}) IN (1) USING count(*)",
        f"UNPIVOT t ON ({value})",
        f"CALL range({constant})",
        f"CREATE VIEW v AS SELECT {value} AS x FROM t",
        f"CREATE MATERIALIZED VIEW v AS SELECT {value} AS x FROM t",
        f"CREATE TABLE u (n INT CHECK ({value} > 0))",
        f"CREATE TABLE u (n INT DEFAULT {constant})",
        f"CREATE FUNCTION f(n INT) RETURNS INT LANGUAGE sql AS 'SELECT {value}'",
        f"CREATE TEMP MACRO m(n) AS {value}",
        f"CREATE TEMP TABLE u (n INT CHECK ({value} > 0))",
        f"CREATE TEMP TABLE u (n INT DEFAULT {constant})",
        f"ALTER TABLE scratch ALTER n SET DEFAULT {constant}",
        f"ALTER TABLE scratch ALTER n TYPE BIGINT USING {value}",
        f"CREATE INDEX i ON scratch (({value}))",
    ]:
        assert sqlstate(sql, statement) == "54001", statement[:40]


@pytest.mark.full
def test_no_built_in_macro_expands_without_a_limit(sql):
    macros = "SELECT DISTINCT function_name, len(parameters) FROM duckdb_functions() WHERE function_type = 'macro'"
    rejected = set()
    for name, count in sql.execute(macros).fetchall():
        for place in range(count):
            arguments = ", ".join("@" if i == place else "NULL" for i in range(count))
            call = nested(f'system."{name}"({arguments})', inner="NULL")
            state = sqlstate(sql, f"EXPLAIN SELECT {call}")
            assert state not in ("closed", "57P02", "57014"), name
            if state == "54001":
                rejected.add(name)
    assert {"nullif", "fmod", "dlog_any"} <= rejected


def test_functions_and_temporary_macros_count_the_copies_in_their_bodies(sql):
    sql.execute(f"CREATE FUNCTION few(n INT) RETURNS INT LANGUAGE sql AS 'SELECT {nested('nullif(@, 1)', 4)}'")
    sql.execute(f"CREATE FUNCTION many(n INT) RETURNS INT LANGUAGE sql AS 'SELECT {nested('nullif(@, 1)', 9)}'")
    sql.execute("CREATE TEMP MACRO twice(x) AS x + x")
    sql.execute("CREATE TEMP MACRO four_times(x) AS twice(twice(x))")
    assert sql.execute("SELECT few(n), many(n), four_times(twice(n)) FROM t").fetchall() == [(5, 5, 40)]
    for call in [nested("few(@)", 8), nested("many(@)", 4, "3"), nested("four_times(@)", 15)]:
        assert sqlstate(sql, f"SELECT {call} FROM t") == "54001", call
    assert sqlstate(sql, f"CREATE TEMP TABLE u (n INT CHECK ({nested('twice(@)')} > 0))") == "54001"


def test_a_function_accepts_a_volatile_argument_that_it_evaluates_once(sql):
    sql.execute("CREATE SEQUENCE calls")
    sql.execute("CREATE FUNCTION is_one(n BIGINT) RETURNS BOOLEAN LANGUAGE sql AS 'SELECT n BETWEEN 1 AND 1'")
    sql.execute("CREATE FUNCTION nonzero(n BIGINT) RETURNS BIGINT LANGUAGE sql AS 'SELECT nullif(n, 0)'")
    assert sql.execute("SELECT is_one(nextval('calls'))").fetchall() == [(True,)]
    assert sql.execute("SELECT nextval('calls')").fetchall() == [(2,)]
    assert sqlstate(sql, "SELECT nonzero(nextval('calls'))") == "0A000"
    assert sqlstate(sql, f"SELECT {nested('is_one(@)::BIGINT')} FROM t") == "54001"


def test_nested_session_windows_are_rejected(sql):
    query = "(SELECT window_start AS at FROM @ GROUP BY SESSION(at, INTERVAL '1 minute'))"
    assert sqlstate(sql, f"SELECT * FROM {nested(query, inner='(SELECT now() AS at)')}") == "54001"


def test_moderate_nesting_and_long_statements_are_accepted(sql):
    def mapping(operand: str, count: int) -> str:
        return f"CASE {operand} " + " ".join(f"WHEN {i} THEN {i}" for i in range(count)) + " END"

    for value in [
        nested("nullif(@, 1)", 8),
        nested("nullif(5, @ + 1)", 20),
        nested("CASE @ WHEN 4 THEN 4 WHEN 5 THEN 5 END", 6),
        mapping("abs(n)", 500),
        mapping(mapping("t.n", 100), 50),
    ]:
        assert sql.execute(f"SELECT {value} FROM t").fetchall() == [(5,)]


def test_the_type_of_nested_alternatives_is_found_in_linear_time(sql):
    for inner, expected in [("n::TEXT", "5"), ("n::TEXT::CHAR(2)", "5 ")]:
        value = nested("CASE WHEN n = 1 THEN 'ab' ELSE @ END", 40, inner)
        assert sql.execute(f"SELECT {value} FROM t").fetchall() == [(expected,)]


# ---- Chains in which each link uses the previous one twice

JOINED = "SELECT a.n FROM @ a JOIN @ b ON a.n = b.n"
UNITED = "SELECT n FROM @ UNION SELECT n FROM @"
CHOSEN = "SELECT CASE WHEN n > 1 THEN n ELSE 0 END AS n FROM @"


def with_chain(link: str, length: int = DEPTH, hint: str = "") -> str:
    """The last CTE is named `last`."""
    names = ["t", *(f"c{i}" for i in range(1, length)), "last"]
    return "WITH " + ", ".join(f"{name} AS {hint} ({link.replace('@', used)})" for used, name in zip(names, names[1:]))


# A query can use its own aliases only over a table whose columns are unknown until it is bound.
OPAQUE = "query('FROM t')"


def aliases(length: int = DEPTH) -> list[str]:
    return ["n AS a0", *(f"coalesce(a{i}, a{i}) AS a{i + 1}" for i in range(length))]


@pytest.mark.parametrize("statement", [
    f"SELECT {', '.join(aliases())} FROM {OPAQUE}",
    f"SELECT {', '.join(reversed(aliases()))} FROM {OPAQUE} WHERE a{DEPTH} = 1",
    f"CREATE VIEW v AS SELECT {', '.join(aliases())} FROM {OPAQUE}",
    f"SELECT * FROM query('SELECT {', '.join(aliases())} FROM t')",
    f"SELECT * FROM query('SELECT {nested('nullif(@, 1)')} FROM t')",
    f"SELECT * FROM {nested('(SELECT *, s.* FROM @ s)', inner='t')}",
    f"{with_chain('SELECT * FROM @ a, @ b')} SELECT 1 FROM last",
    f"SELECT * FROM {nested('(SELECT n FROM @ GROUP BY n)', inner='t')}",
    f"SELECT * FROM {nested('(SELECT max(n) OVER (PARTITION BY n) AS n FROM @)', inner='t')}",
], ids=range(9))
def test_chains_of_aliases_stars_and_aggregates_are_rejected(sql, statement):
    assert sqlstate(sql, statement) == "54001"


@pytest.mark.parametrize("statement", [
    f"{with_chain(JOINED)} SELECT * FROM last LIMIT 1",
    f"{with_chain(UNITED, hint='NOT MATERIALIZED')} SELECT * FROM last",
    f"{with_chain(CHOSEN)} SELECT * FROM last WHERE n > 0",
    f"{with_chain(CHOSEN, hint='MATERIALIZED')} SELECT * FROM last WHERE n > 0",
    f"{with_chain(CHOSEN + ' GROUP BY 1')} SELECT * FROM last WHERE n > 0",
    f"{with_chain(CHOSEN + ' UNION SELECT 5')} SELECT * FROM last WHERE n > 0",
    f"SELECT * FROM {nested(f'({CHOSEN})', inner='t')} WHERE n > 0",
    f"WITH c AS NOT MATERIALIZED {nested(f'({CHOSEN})', inner='t')} SELECT * FROM c JOIN c d USING (n) WHERE n > 0",
], ids=range(8))
def test_chains_that_the_optimizer_would_expand_return_their_rows(sql, statement):
    assert sql.execute(statement).fetchall() == [(5,)]


@pytest.mark.parametrize(("create", "call", "link"), [
    ("TEMP VIEW NAME AS BODY", "", UNITED),
    ("TEMP MACRO NAME() AS TABLE BODY", "()", UNITED),
    ("TEMP MACRO NAME(x) AS TABLE BODY", "(x + x)", "SELECT x FROM @"),
    pytest.param("VIEW NAME AS BODY", "", UNITED, marks=pytest.mark.full),
    pytest.param("FUNCTION NAME() RETURNS TABLE (n INT) LANGUAGE sql AS 'BODY'", "()", UNITED, marks=pytest.mark.full),
])
def test_chains_of_views_macros_and_functions_are_rejected(sql, create, call, link):
    prefix, body = "_".join(create.split()[:2]).strip("()").lower().replace("(", ""), "SELECT 5 AS n"
    for i in range(DEPTH):
        state = sqlstate(sql, "CREATE " + create.replace("NAME", f"{prefix}{i}").replace("BODY", body))
        if state:
            break
        body = link.replace("@", f"{prefix}{i}{call}")
    # Not every definition is checked when it is created.
    assert (state or sqlstate(sql, f"SELECT * FROM {prefix}{i}{call.replace('x', '1')}")) == "54001"
    assert i >= 8


def test_realistic_chains_are_accepted(sql):
    months = [f"m{i}" for i in range(24)]
    shares = ", ".join(f"{month} / ({' + '.join(months)}) AS {month}" for month in months)
    assert sqlstate(sql, f"SELECT {shares} FROM (SELECT {', '.join(f'n AS {m}' for m in months)} FROM t) s") is None
    assert sqlstate(sql, f"SELECT {', '.join(aliases(8))} FROM {OPAQUE}") is None
    widening = with_chain("SELECT a.*, b.n AS m FROM @ a JOIN @ b USING (n)", 40)
    assert sql.execute(f"{widening} SELECT n FROM last LIMIT 1").fetchall() == [(5,)]
    sql.execute(f"CREATE TEMP VIEW long AS SELECT * FROM (VALUES {', '.join(['(1, 2, 3)'] * 8000)}) v")
    assert sql.execute("SELECT count(*) FROM long").fetchall() == [(8000,)]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["VIEW", "TEMP VIEW"])
def test_layers_of_dbt_models_are_accepted(sql, kind):
    """Each model joins two of the previous layer, so the last one expands to 255 views."""
    names = ["t", "t"]
    for layer in range(8):
        model = f"""WITH one AS (SELECT * FROM {names[0]}), other AS (SELECT * FROM {names[1]}),
            totals AS (SELECT n, count(*) AS c FROM other GROUP BY n),
            final AS (SELECT coalesce(one.n, totals.n) AS n FROM one LEFT JOIN totals ON one.n = totals.n)
            SELECT * FROM final"""
        names = [f"{kind[0].lower()}_model_{layer}_{i}" for i in range(2)]
        for name in names:
            sql.execute(f"CREATE {kind} {name} AS {model}")
    assert sql.execute(f"SELECT * FROM {names[0]} WHERE n > 0 LIMIT 10").fetchall() == [(5,)]


def test_a_chain_that_is_completed_by_replacing_its_links_is_rejected(sql):
    for i in range(13):
        sql.execute(f"CREATE TEMP VIEW replaced{i} AS SELECT 5 AS n")
    for i in range(12, 0, -1):
        sql.execute(f"CREATE OR REPLACE TEMP VIEW replaced{i} AS {UNITED.replace('@', f'replaced{i - 1}')}")
    for table in ["replaced12", "query('FROM replaced12')", "query_table('replaced12')", "query_table(['replaced12'])"]:
        assert sqlstate(sql, f"SELECT * FROM {table}") == "54001", table


def test_a_statement_can_repeat_a_long_temporary_view(sql):
    sql.execute(f"CREATE TEMP VIEW repeated AS SELECT n FROM t WHERE n IN ({', '.join(map(str, range(1500)))})")
    scan = "SELECT n FROM repeated"
    assert sql.execute(" UNION ALL ".join([scan] * 40)).fetchall() == [(5,)] * 40
    assert sqlstate(sql, " UNION ALL ".join([scan] * 240)) == "54001"


def test_qualified_columns_do_not_count_as_aliases(sql):
    months = f"(SELECT {', '.join(f'n AS m{i}' for i in range(24))} FROM t) s"
    averages = ", ".join(f"(s.m{i - 2} + s.m{i - 1}) / 2 AS m{i}" for i in range(2, 24))
    assert sql.execute(f"SELECT {averages} FROM {months}").fetchall() == [(5,) * 22]


# ---- Statements that the limits miss


DOUBLING_ROW = "SELECT n IS NULL FROM " + nested("(SELECT {'a': n, 'b': n} AS n FROM @)", 40, "t")


@pytest.mark.parametrize("statement", [
    DOUBLING_ROW,
    f"CREATE FUNCTION doubling() RETURNS BOOLEAN LANGUAGE sql AS $${DOUBLING_ROW}$$",
    "SELECT 1 FROM " + nested("(SELECT concat(*columns(*)), * FROM @)", 30, "t"),
], ids=["type", "function", "name"])
def test_a_timeout_ends_exponential_planning_and_spares_other_sessions(node, sql, statement):
    with connect(node) as other:
        other.execute("CREATE TEMP TABLE survivor AS SELECT 1")
        sql.execute("SET statement_timeout = '300ms'")
        assert sqlstate(sql, statement) == "57014"
        assert other.execute("SELECT * FROM survivor").fetchall() == [(1,)]


def test_a_timeout_ends_the_planning_of_a_prepared_statement_whose_views_were_replaced(sql):
    for i in range(DEPTH):
        sql.execute(f"CREATE TEMP VIEW late{i} AS SELECT 5 AS n")
    statement = f"SELECT * FROM late{DEPTH - 1}"
    assert sqlstate(sql, statement, prepare=True) is None
    for i in range(DEPTH - 1, 0, -1):
        sql.execute(f"CREATE OR REPLACE TEMP VIEW late{i} AS {UNITED.replace('@', f'late{i - 1}')}")
    sql.execute("SET statement_timeout = '300ms'")
    assert sqlstate(sql, statement, prepare=True) == "57014"
