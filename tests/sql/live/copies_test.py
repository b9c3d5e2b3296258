"""Views with a state table, an error table and options, in backups, mirrors, dumps and on a node that is lost."""

import subprocess

import pytest
from following import described, dlog, error_of
from node import BINARY, Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full

SETTINGS = {"cores": "1", "super-users": "User:ANONYMOUS"}
DAILY = "SELECT window_start AS w, count(*) AS n, sum(6 / x) AS s FROM t GROUP BY TUMBLE(ms, INTERVAL '1' DAY)"
SET_UP = [
    "CREATE TABLE t (ms BIGINT, x INT)",
    f"CREATE MATERIALIZED VIEW days WITH (key = 'w', idle_timeout = '1 hour') AS {DAILY} EMIT FINAL",
    "CREATE MATERIALIZED VIEW newest AS SELECT ms FROM t ORDER BY ms DESC LIMIT 1",
    "CREATE MATERIALIZED VIEW both_views WITH (on_error = 'stop') AS"
    " SELECT (SELECT sum(n) FROM days) AS n, ms / 3600000 AS hour FROM newest",
    "CREATE CONTINUOUS QUERY q INTO shares AS SELECT 6 / x AS s FROM t",
]


def add_hours(sql, first: int, end: int) -> None:
    """The record of each tenth hour fails the queries."""
    sql.execute(f"INSERT INTO t SELECT range * 3600000, range % 10 FROM range({first}, {end})")
    sql.execute("REFRESH MATERIALIZED VIEW both_views")
    sql.execute("REFRESH CONTINUOUS QUERY q")


def set_up(node: Node) -> None:
    """Leaves the second day open, without its records."""
    with connect(node) as sql:
        for statement in SET_UP:
            sql.execute(statement)
        add_hours(sql, 0, 30)
        sql.execute("TRUNCATE t")
        add_hours(sql, 30, 35)


def expect_to_go_on(node: Node, first: int = 35) -> None:
    with connect(node) as sql:
        add_hours(sql, first, 50)
        assert sql.execute("SELECT n FROM days ORDER BY w").fetchall() == [(21,), (22,)]
        assert sql.execute("FROM both_views").fetchall() == [(43, 49)]
        assert sql.execute("SELECT count(*) FROM shares").fetchall() == [(45,)]
        for name in ("days", "q"):  # The three records that TRUNCATE deleted are only counted.
            assert sql.execute(f'SELECT source_offset FROM "{name}.errors" ORDER BY 1').fetchall() == [(30,), (40,)]
    eventually(lambda: described(node, "days")["errors"], equals=5)


def run(*words: object, text: str | None = None) -> str:
    ran = subprocess.run(list(map(str, words)), input=text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode == 0, ran
    return ran.stdout


def test_a_restored_view_goes_on_from_its_state(tmp_path):
    restore = [BINARY, "backup", "restore", tmp_path, "--trust-view-owners", "--bootstrap"]
    with Node(settings=SETTINGS) as source, connect(source) as sql:
        set_up(source)
        (time,) = sql.execute("SELECT strftime(now(), '%Y-%m-%dT%H:%M:%S.%gZ')").fetchone()
        eventually(lambda: sql.execute(f"SELECT now() > TIMESTAMPTZ '{time}' + INTERVAL '2 ms'").fetchone()[0])
        add_hours(sql, 35, 45)
        run(BINARY, "backup", "create", tmp_path, "--bootstrap", source.bootstrap)
        run(*restore, source.bootstrap, "days", "--as", "days_again", "--to", time)
        expect_to_go_on(source, 45)
        sql.execute("REFRESH MATERIALIZED VIEW days_again")
        assert sql.execute("SELECT n FROM days_again ORDER BY w").fetchall() == [(21,), (22,)]
    for options, first in (((), 45), (("--to", time), 35)):
        with Node(settings=SETTINGS) as target:
            run(*restore, target.bootstrap, *options)
            expect_to_go_on(target, first)


def test_a_mirrored_view_goes_on_after_failover_and_failback():
    with Node(settings=SETTINGS) as east, Node(settings=SETTINGS) as west:
        set_up(east)
        eastwards = ["--from", west.bootstrap, "--to", east.bootstrap]
        westwards = ["--from", east.bootstrap, "--to", west.bootstrap]
        run(BINARY, "mirror", *westwards, "--once")
        with connect(east) as sql:
            # This purges the state table, and creates another one.
            sql.execute(SET_UP[2].replace("CREATE", "CREATE OR REPLACE").replace("ORDER", "WHERE ms > 0 ORDER"))
        run(BINARY, "mirror", "failover", *westwards)
        with connect(west) as sql:
            add_hours(sql, 35, 45)
        run(BINARY, "mirror", "failover", *eastwards)
        expect_to_go_on(east, 45)


def test_a_dump_keeps_the_options():
    with Node(settings=SETTINGS) as source, Node(settings=SETTINGS) as target:
        set_up(source)
        dump = run("pg_dump", "--no-owner", "-h", source.host, "-p", source.postgres_port, "dlog")
        run("psql", "-v", "ON_ERROR_STOP=1", "-h", target.host, "-p", target.postgres_port, "dlog", text=dump)
        for view in ("days", "newest", "both_views"):
            assert described(target, view)["options"] == described(source, view)["options"]


def test_idle_windows_close_once_after_their_node_is_lost(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        with connect(cluster.nodes[1]) as sql:
            sql.execute(f"{SET_UP[0]}; INSERT INTO t VALUES (1, 0), (2, 3), (3, 6)")
            sql.execute(f"CREATE MATERIALIZED VIEW days WITH (idle_timeout = '7 seconds') AS {DAILY} EMIT FINAL")
        nodes = cluster.nodes.values()
        victim = eventually(lambda: next((one for one in nodes if one.metric("dlog_live_views")), None))
        victim.kill()
        other = next(one for one in nodes if one is not victim)
        with connect(other) as sql:
            eventually(lambda: not error_of(sql, "FROM days") and sql.execute("SELECT n, s FROM days").fetchall(),
                       equals=[(2, 3)])
            sql.execute("INSERT INTO t VALUES (4, 1)")
            eventually(lambda: [described(other, "days")[count] for count in ("late", "errors")], equals=[1, 1])
        assert len(dlog(other, "consume", "days", "--isolation", "read_committed").stdout.splitlines()) == 1
