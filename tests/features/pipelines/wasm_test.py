"""WebAssembly on a real node: the sandboxed processes, SQL functions, and a node without the component."""

import hashlib
import json
import os
import pathlib
import shutil
import signal

import psycopg
import pytest
import wasm
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from dlog_command import dlog
from node import BINARY, Node, NodeCluster, children_of, suspended
from sql_clients import connect
from waiting import PATIENCE_S, eventually

SIGNATURE = "(bigint) RETURNS bigint"


def scalar(body: str, name: str = "f") -> str:
    return f'(module (func (export "{name}") (param i64) (result i64) {body}))'


def deploy(node, directory: pathlib.Path, name: str, text: str, *options: str, code: int = 0) -> str:
    file = directory / f"{name}.wasm"
    file.write_bytes(wasm.wat(text))
    return dlog(node, "function", "deploy", file, *options, code=code)


def function_processes(node) -> list[int]:
    children = children_of(node.process.pid)
    return [pid for pid in children if pathlib.Path(f"/proc/{pid}/comm").read_text() == "dlog-functions\n"]


def test_sql_calls_the_version_that_is_deployed(tmp_path):
    with Node(settings={"cores": "1"}) as node:
        def call(code: int = 0) -> str:
            return dlog(node, "sql", "--format", "csv", "-c", "SELECT f(20) AS n", code=code)

        assert "does not exist" in call(code=1)
        deploy(node, tmp_path, "f", scalar("(i64.add (local.get 0) (i64.const 1))"), "--sql", SIGNATURE)
        assert call().split() == ["n", "21"]
        assert "must export" in deploy(node, tmp_path, "f", scalar("local.get 0"), "--sql", "() RETURNS int", code=1)
        deploy(node, tmp_path, "f", scalar("unreachable"), "--sql", SIGNATURE)
        assert "function f: the module failed" in call(code=1)
        dlog(node, "function", "delete", "f")
        assert "does not exist" in call(code=1)
        assert node.stop() == 0


@pytest.mark.full
def test_a_node_without_a_lease_calls_no_function(tmp_path):
    """It may have missed the function's deletion, or a change of its ACLs."""
    with NodeCluster(tmp_path) as cluster:
        stale, *others = cluster.nodes.values()
        deploy(stale, tmp_path, "f", scalar("local.get 0"), "--sql", SIGNATURE)
        sql = connect(stale)
        assert sql.execute("SELECT f(1)").fetchone() == (1,)
        with suspended(*(node.pid for node in others)):
            eventually(lambda: stale.metric("dlog_node_unhealthy"), "the end of the lease", equals=1)
            with pytest.raises(psycopg.errors.CannotConnectNow):
                sql.execute("SELECT f(1)")


def test_an_sql_function_cannot_capture_the_calls_of_a_deployed_one(tmp_path):
    with Node(settings={"cores": "1"}) as node, connect(node) as sql:
        deploy(node, tmp_path, "f", scalar("local.get 0"), "--sql", SIGNATURE)
        with pytest.raises(psycopg.errors.DuplicateFunction):
            sql.execute("CREATE FUNCTION f(bigint) RETURNS bigint RETURN 0")
        sql.execute("CREATE FUNCTION g(bigint) RETURNS bigint RETURN 0")
        deploy(node, tmp_path, "g", scalar("local.get 0", "g"), "--sql", SIGNATURE)
        with pytest.raises(psycopg.errors.AmbiguousFunction, match="g__fn and g.function"):
            sql.execute("SELECT g(20)")
        sql.execute("DROP FUNCTION g")
        assert sql.execute("SELECT f(20), g(20)").fetchone() == (20, 20)


def test_a_function_has_a_sandboxed_process_that_is_replaced_when_it_dies(tmp_path):
    with Node(settings={"cores": "2"}) as node:
        for topic in ("in", "out"):
            dlog(node, "topic", "create", topic, "--partitions", "1")
        assert function_processes(node) == []
        deploy(node, tmp_path, "copy", wasm.IDENTITY, "--from", "in", "--to", "out")
        [pid] = function_processes(node)
        assert "Seccomp:\t2" in pathlib.Path(f"/proc/{pid}/status").read_text()
        os.kill(pid, signal.SIGKILL)
        dlog(node, "produce", "in", text="a\n")
        eventually(lambda: dlog(node, "consume", "out", "--isolation", "read_committed"), equals="a\n")
        assert node.stop() == 0


@pytest.mark.full
def test_a_module_that_loops_or_wants_10_gb_fails_with_the_reason(tmp_path):
    with Node(settings={"cores": "1"}) as node:
        for topic in ("in", "out"):
            dlog(node, "topic", "create", topic, "--partitions", "1")
        deploy(node, tmp_path, "greedy", wasm.GREEDY, "--from", "in", "--to", "out")
        deploy(node, tmp_path, "loops", wasm.LOOPS, "--from", "in", "--to", "out")
        dlog(node, "produce", "in", text="a\n")

        def errors() -> str:
            return str([one["error"] for one in json.loads(dlog(node, "function", "list", "--json"))])

        eventually(lambda: "memory is limited to 64 MiB" in errors(), "the memory limit is reported")
        eventually(lambda: "ran out of fuel" in errors(), "the loop is reported")
        assert node.stop() == 0


@pytest.mark.full
def test_a_module_that_exhausts_the_compiler_fails_only_its_statement(tmp_path):
    # Each call takes two bytes, and has a thousand arguments and results.
    types = "i64 " * 1000
    module = wasm.wat(f"""(module
      (func $wide (param {types}) (result {types}) unreachable)
      (func (export "bomb") (param i64) (result i64) {"local.get 0 " * 1000} {"call $wide " * 100_000} return))""")
    digest = hashlib.sha256(module).hexdigest()
    with Node(settings={"cores": "2"}) as node, connect(node) as caller, connect(node) as bystander:
        caller.autocommit = bystander.autocommit = True
        # A Kafka client bypasses the check of `deploy`.
        definition = {"pipeline.definition": f"module={digest} {len(module)}\nsignature={SIGNATURE}"}
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        topic = NewTopic("bomb.function", 1, config={"cleanup.policy": "compact", **definition})
        admin.create_topics([topic])["bomb.function"].result(PATIENCE_S)
        producer = Producer({"bootstrap.servers": node.bootstrap})
        producer.produce("bomb.function", module, f"module/{digest}/0")
        assert producer.flush(PATIENCE_S) == 0
        engines = node.engines
        with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="function bomb: .*too much memory"):
            caller.execute("SELECT bomb(1)")
        deploy(node, tmp_path, "f", scalar("local.get 0"), "--sql", SIGNATURE)
        for session in (caller, bystander):
            assert session.execute("SELECT f(7)").fetchall() == [(7,)]
        assert engines and set(engines) <= set(node.engines)
        assert node.stop() == 0


def test_a_node_without_the_component_names_the_command_that_installs_it(tmp_path):
    for name in ("dlog", "dlog-functions"):
        shutil.copy(BINARY.with_name(name), tmp_path)
    with Node(settings={"cores": "1"}, program=tmp_path / "dlog") as node:
        error = deploy(node, tmp_path, "f", scalar("local.get 0"), "--sql", SIGNATURE, code=1)
        assert "./run --with functions" in error
