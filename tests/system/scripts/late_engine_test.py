"""A node that starts before `dlog-engine` is built, as under `./run`, and the summary that it prints."""

import fcntl
import json
import pathlib
import re
import shutil
import subprocess
import urllib.error
import urllib.request

import psycopg
import pytest
from node import BINARY, Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

COMPILING = "the SQL engine is still compiling"


@pytest.fixture
def program(tmp_path) -> pathlib.Path:
    """A copy of `dlog` without an engine, in a directory whose name needs shell quoting."""
    directory = tmp_path.resolve() / "my build"
    directory.mkdir()
    return pathlib.Path(shutil.copy(BINARY, directory))


@pytest.fixture
def building(program):
    with program.with_name("dlog-engine.building").open("w") as marker:
        fcntl.flock(marker, fcntl.LOCK_EX)
        yield


def install_engine(program: pathlib.Path) -> None:
    program.with_name("dlog-engine").symlink_to(BINARY.with_name("dlog-engine"))


def dlog(node: Node, *words: str, stdin: str = "") -> subprocess.CompletedProcess:
    command = [BINARY, *words, "--bootstrap", node.bootstrap]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE_S)


def view_state(node: Node, view: str) -> str:
    return json.loads(dlog(node, "view", "describe", view, "--json").stdout)["state"]


def http_sql_error(node: Node) -> dict:
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen(f"http://{node.host}:{node.http_port}/v1/sql", b"SELECT 1", timeout=PATIENCE_S)
    assert refused.value.code == 503
    return json.load(refused.value)


def summary(node: Node) -> str:
    eventually(lambda: "Try this" in node.log, "the start summary")
    return node.log.partition("DLog is running.")[2]


def sql_warnings(log: str) -> list[str]:
    return re.findall(r" (?:WARN|ERROR) .*(?:SQL|view|rule|alert).*", log)


def test_sql_is_refused_while_the_engine_compiles_and_works_as_soon_as_it_exists(program, building):
    with Node(program=program) as node:
        assert "still compiling" in summary(node)
        for _ in range(5):  # More failures than an engine may have before its restarts are delayed.
            with pytest.raises(psycopg.OperationalError, match=COMPILING):
                connect(node)
        refused = dlog(node, "sql", "-c", "SELECT 1")
        assert refused.returncode != 0 and COMPILING in refused.stderr
        error = http_sql_error(node)
        assert error["sqlstate"] == "57P03" and COMPILING in error["error"]
        install_engine(program)
        with connect(node) as session:
            assert session.execute("SELECT 1").fetchall() == [(1,)]
        assert sql_warnings(node.log) == []


def test_a_missing_engine_is_reported_with_its_path(program):
    program.with_name("dlog-engine.building").touch()  # left by a build that was killed
    with Node(program=program) as node:
        assert "compiling" not in summary(node)
        error = http_sql_error(node)
        assert "./run" in error["hint"]
        node.wait_for_log(str(program.with_name("dlog-engine")))
        assert "; Put dlog-engine" in dlog(node, "sql", "-c", "SELECT 1").stderr


def test_the_engine_is_found_after_the_running_program_was_replaced(program):
    install_engine(program)
    with Node(program=program) as node:
        program.unlink()
        program.symlink_to(BINARY)
        with connect(node) as session:
            assert session.execute("SELECT 6 * 7").fetchall() == [(42,)]


def test_views_alerts_and_column_files_wait_for_the_engine(program, building, tmp_path):
    with Node(tmp_path / "node") as node:
        with connect(node) as session:
            session.execute("CREATE TABLE sales (amount INT) WITH (columns = 'always')")
            session.execute("CREATE MATERIALIZED VIEW large AS SELECT amount FROM sales WHERE amount > 10")
        eventually(lambda: view_state(node, "large"), equals="live")
        assert node.stop() == 0
        node.log_file.unlink()
    with Node(tmp_path / "node", {"alerts-rules": "builtin"}, program=program) as node:
        eventually(lambda: "alert rules wait" in node.log, "the alert evaluator waits")
        assert dlog(node, "produce", "sales", stdin='{"amount":4711}\n').returncode == 0
        eventually(lambda: view_state(node, "large"), equals="waiting")
        assert sql_warnings(node.log) == []
        install_engine(program)
        eventually(lambda: view_state(node, "large"), equals="live")
        eventually(lambda: "4711" in dlog(node, "consume", "large").stdout, "the view is refreshed")
        eventually(lambda: node.metric("dlog_alerts_evaluations_total") > 0, "rules are evaluated")
        assert node.metric("dlog_live_views_broken") == 0


def test_the_start_ends_with_the_bound_addresses_and_a_command_that_works(program):
    any_ports = dict.fromkeys(["listen", "postgres", "http"], "127.0.0.1:0")
    with Node(settings=any_ports, waits=False, program=program) as node:
        text = summary(node)
        ready = re.search(r" ready (.*)", node.log.partition("DLog is running.")[0])[1]
        bound = dict(re.findall(r"(\w+)=(\S+)", ready))
        assert f"Kafka       {bound['listen']}\n" in text
        assert f"PostgreSQL  {bound['postgres']}\n" in text
        assert f"Console     http://{bound['http']}/\n" in text
        command = re.search(r"another terminal:\n(.*)", text)[1]
        assert bound["listen"] in subprocess.check_output(command, shell=True, cwd="/", text=True, timeout=PATIENCE_S)


def test_json_logs_contain_no_summary():
    with Node(settings={"log-format": "json"}) as node:
        eventually(lambda: '"ready"' in node.log, "the node is ready")
        assert node.stop() == 0
        assert all("message" in json.loads(line) for line in node.log.splitlines())
