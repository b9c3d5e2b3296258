"""`dlog kv` on tables with a PRIMARY KEY, and on other compacted topics."""

import json
import subprocess
import threading

import pytest
from node import BINARY, Node
from waiting import PATIENCE_S, eventually


class Store:
    def __init__(self, node: Node):
        self.node = node

    def run(self, *words: str) -> subprocess.CompletedProcess:
        command = [BINARY, *words, "--bootstrap", self.node.bootstrap]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)

    def __call__(self, *words: str) -> str:
        ran = self.run(*words)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("keys")) as node:
        made = Store(node)
        made("topic", "create", "plain", "--partitions", "3", "--config", "cleanup.policy=compact")
        made("sql", "-c", "CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)")
        yield made


def test_keys_of_a_topic_are_read_written_and_erased(store):
    first = json.loads(store("kv", "put", "plain", "a", "1", "--json"))["version"]
    for key, value in [("a", "2"), ("ab", 'x "y"'), ("b,{\"\\", "3")]:
        store("kv", "put", "plain", key, value)
    assert store("kv", "get", "plain", "a") == "2\n"
    entry = json.loads(store("kv", "get", "plain", "a", "--json"))
    assert entry["key"] == "a" and entry["value"] == "2" and entry["version"] > first
    assert store("kv", "get", "plain", "b,{\"\\", "ab") == 'ab\tx "y"\nb,{"\\\t3\n'
    assert store("kv", "scan", "plain", "a") == 'a\t2\nab\tx "y"\n'
    store("kv", "erase", "plain", "a")
    missing = store.run("kv", "get", "plain", "a")
    assert missing.returncode == 1 and 'no key "a"' in missing.stderr
    assert store("kv", "scan", "plain", "a") == 'ab\tx "y"\n'


def test_a_topic_that_does_not_keep_the_newest_values_is_told_of(store):
    store("topic", "create", "log")
    advice = "`dlog topic alter log --config cleanup.policy=compact` keeps them"
    for policy, is_told in [("delete", True), ("compact", False)]:
        store("topic", "alter", "log", "--config", f"cleanup.policy={policy}")
        put = store.run("kv", "put", "log", "colour", "red")
        assert put.returncode == 0 and (advice in put.stderr) == is_told, put.stderr
    store("topic", "create", "for-ever", "--config", "retention.ms=-1")
    assert store.run("kv", "put", "for-ever", "colour", "red").stderr == ""


def test_rows_of_a_table_are_entries(store):
    store("kv", "put", "users", "7", '{"name":"ann"}')
    store("sql", "-c", "INSERT INTO users VALUES (8, 'bob')")
    assert json.loads(store("kv", "get", "users", "7")) == {"id": 7, "name": "ann"}
    keys = [line.split("\t")[0] for line in store("kv", "scan", "users").splitlines()]
    assert keys == ["7", "8"]
    store("kv", "erase", "users", "8")
    assert store("sql", "-c", "SELECT id, name FROM users", "--format", "csv") == "id,name\n7,ann\n"


def test_a_row_is_a_json_object_and_replaces_the_whole_row(store):
    store("kv", "put", "users", "9", '{"name":"eve"}')
    for value in ("nojson", "[1]", ""):
        refused = store.run("kv", "put", "users", "9", value)
        assert refused.returncode == 1 and "users has columns, and the value is not" in refused.stderr
    assert json.loads(store("kv", "get", "users", "9")) == {"id": 9, "name": "eve"}
    store("kv", "put", "users", "9", "{}")
    assert json.loads(store("kv", "get", "users", "9")) == {"id": 9, "name": None}
    store("kv", "erase", "users", "9")
    store("sql", "-c", "CREATE DOCUMENTS papers")
    store("kv", "put", "papers", "1", "[1]")
    assert store("kv", "get", "papers", "1") == "[1]\n"
    assert store("kv", "scan", "papers").split() == ["1", "[1]"]


def test_a_column_does_not_hide_the_row(store):
    store("sql", "-c", "CREATE TABLE colors (k INT PRIMARY KEY, r INT); INSERT INTO colors VALUES (1, 2)")
    assert json.loads(store("kv", "get", "colors", "1")) == {"k": 1, "r": 2}


@pytest.mark.parametrize("column", ["_key", "_value", "_offset"])
def test_a_column_that_hides_a_part_of_the_record_is_an_error(store, column):
    store("sql", "-c", f"CREATE TABLE hides{column} (id INT PRIMARY KEY, {column} TEXT)")
    for command in ("get", "scan"):
        assert f"declares the column {column}" in store.run("kv", command, f"hides{column}", "1").stderr


def test_a_document_column_that_holds_no_text_is_an_error(store):
    columns = "id INT PRIMARY KEY, doc STRUCT(a INT)"
    create = f"CREATE TABLE odd ({columns}) WITH (model = 'document')"
    assert "must be JSON or text" in store.run("sql", "-c", create).stderr
    settings = ["--config", "model=document", "--config", "cleanup.policy=compact", "--config", f"schema={columns}"]
    store("topic", "create", "odd", *settings)
    assert "must be JSON or text" in store.run("sql", "-c", "INSERT INTO odd VALUES (1, {'a': 1})").stderr
    store("kv", "put", "odd", "1", '{"a":1}')
    assert "must be JSON or text" in store("sql", "--format", "csv", "-c", "SELECT _error FROM odd")


def test_a_row_is_json_with_all_of_its_digits(store):
    store("sql", "-c", "CREATE TABLE heat (id BIGINT PRIMARY KEY, heat DOUBLE, price DECIMAL(38,18))"
                       " WITH (schema.undeclared.members = 'keep')")
    store("sql", "-c", "INSERT INTO heat VALUES (1, 'NaN', 0.5), (2, '-Infinity', 0.123456789012345678)")

    def refuse(word):
        raise AssertionError(f"{word} is no JSON")

    rows = [json.loads(store("kv", "get", "heat", key), parse_constant=refuse) for key in ("1", "2")]
    assert rows == [
        {"id": 1, "heat": "NaN", "price": 0.5},
        {"id": 2, "heat": "-Infinity", "price": "0.123456789012345678"},
    ]
    store("kv", "put", "heat", "3", '{"heat":1.5,"price":99999999999999.99,"by":0.1234567890123456789}')
    assert store("kv", "get", "heat", "3") == (
        '{"id":3,"heat":1.5,"price":"99999999999999.99","by":0.1234567890123456789}\n'
    )


@pytest.mark.parametrize("table", ["plain", "users"])
def test_one_of_several_writers_is_first(store, table):
    value = '{"name":"x"}'
    version = json.loads(store("kv", "put", table, "70", value, "--if-absent", "--json"))["version"]
    again = store.run("kv", "put", table, "70", value, "--if-absent")
    assert again.returncode == 1 and "Conflict on key" in again.stderr
    results = []
    threads = [
        threading.Thread(
            target=lambda: results.append(store.run("kv", "put", table, "70", value, "--if-version", str(version)))
        )
        for _ in range(4)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(ran.returncode for ran in results) == [0, 1, 1, 1]
    assert store.run("kv", "erase", table, "70", "--if-version", str(version)).returncode == 1


@pytest.mark.parametrize("table", ["plain", "users"])
def test_a_key_is_watched(store, table):
    store("kv", "put", table, "5", '{"name":"old"}')
    command = [BINARY, "kv", "watch", table, "5", "-n", "3", "--json", "--bootstrap", store.node.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
        assert "old" in json.loads(watch.stdout.readline())["value"]
        store("kv", "put", table, "6", '{"name":"other"}')
        store("kv", "put", table, "5", '{"name":"new"}')
        assert "new" in json.loads(watch.stdout.readline())["value"]
        store("kv", "erase", table, "5")
        assert json.loads(watch.stdout.readline())["value"] is None
        assert watch.wait(timeout=PATIENCE_S) == 0


def test_what_is_wrong_is_said(store):
    assert "missing" in store.run("kv", "get", "missing", "a").stderr
    assert store.run("kv", "get", "plain", "a", "--at", "never").returncode == 2


def test_keys_that_another_partitioner_has_placed_are_errors(store):
    def write_elsewhere(value: str) -> None:
        columns = "(_partition, _key, _value)"
        store("sql", "-c", f"INSERT INTO mixed {columns} VALUES ({1 - partition}, 'a', {value})")

    store("topic", "create", "mixed", "--partitions", "2", "--config", "cleanup.policy=compact")
    store("kv", "put", "mixed", "a", "1")
    partition = int(store("sql", "--format", "csv", "-c", "SELECT _partition FROM mixed").split()[1])
    write_elsewhere("'2'")
    for command, *words in [("get", "a"), ("scan",), ("put", "a", "3"), ("erase", "a")]:
        failed = store.run("kv", command, "mixed", *words)
        assert failed.returncode == 1 and "dlog topic repartition" in failed.stderr, command
    write_elsewhere("NULL")
    assert "several partitions" in store.run("kv", "get", "mixed", "a").stderr
    store("kv", "put", "mixed", "a", "4")
    assert store("kv", "get", "mixed", "a") == "4\n"


def test_a_write_violates_no_constraint(store):
    store("sql", "-c", "CREATE TABLE teams (id INT PRIMARY KEY, name TEXT NOT NULL)")
    for value in ("{}", '{"name":null}'):
        assert "NOT NULL column name" in store.run("kv", "put", "teams", "1", value).stderr
    for number, constraint in enumerate(["UNIQUE", "REFERENCES teams"]):
        store("sql", "-c", f"CREATE TABLE bound{number} (id INT PRIMARY KEY, n INT {constraint})")
        assert "only SQL checks" in store.run("kv", "put", f"bound{number}", "1", '{"n":0}').stderr
    store("sql", "-c", "CREATE TABLE positive (id INT PRIMARY KEY, n INT CHECK (n > 0)); CREATE TABLE keyless (n INT)")
    assert "positive_n_check" in store.run("kv", "put", "positive", "1", '{"n":0}').stderr
    store("kv", "put", "positive", "1", '{"n":1}')
    assert "no PRIMARY KEY" in store.run("kv", "put", "keyless", "1", '{"n":1}').stderr
    assert "bound1_n_fkey" in store.run("kv", "put", "teams", "1", '{"name":"red"}').stderr
    assert "only SQL checks" in store.run("kv", "erase", "teams", "1").stderr


def test_a_write_checks_constraints_without_the_privilege_to_describe_settings(tmp_path):
    with Node(tmp_path) as node:

        def run(*words: str) -> subprocess.CompletedProcess:
            return subprocess.run([BINARY, *words, "-b", node.bootstrap], capture_output=True, text=True)

        run("sql", "-c", "CREATE TABLE t (id INT PRIMARY KEY, n INT UNIQUE)")
        run("acl", "add", "--allow", "ANONYMOUS", "-o", "write", "-t", "t")
        eventually(lambda: "permission denied" in run("sql", "-c", "FROM t").stderr, "the rule applies")
        assert "only SQL checks" in run("kv", "put", "t", "1", '{"n":0}').stderr
