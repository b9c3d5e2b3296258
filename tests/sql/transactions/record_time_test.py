"""HTTP and the CLI can read imported history by record time, and warn if commit time hides it."""

import json
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from node import BINARY, Node
from sql_clients import connect
from waiting import PATIENCE_S

AT = "2021-01-01T00:00:00Z"
BEFORE_MS, AFTER_MS = 1_600_000_000_000, 1_700_000_000_000
IMPORTED = """WITH ("message.timestamp.type" = 'CreateTime')"""
SPARQL = "SELECT ?o { ?s ?p ?o }"
WARNING = "was empty at that time"


def import_records(node, topic: str, times_ms: list[int]) -> None:
    """Copies the first records of the topic's source, with these timestamps."""
    settings = {"bootstrap.servers": node.bootstrap}
    consumer, producer = Consumer(settings | {"group.id": "import"}), Producer(settings)
    consumer.assign([TopicPartition(f"{topic}_source", 0, 0)])
    for time_ms in times_ms:
        record = consumer.poll(PATIENCE_S)
        producer.produce(topic, record.value(), record.key(), timestamp=time_ms)
    assert producer.flush(PATIENCE_S) == 0
    consumer.close()


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        with connect(running) as sql:
            for name, definition in [
                ("users", "TABLE {} (id INT PRIMARY KEY, name VARCHAR)"),
                ("kb", "FACTS {}"),
                ("social", "GRAPH {}"),
            ]:
                sql.execute(f"CREATE {definition.format(name + '_source')}")
                sql.execute(f"CREATE {definition.format(name)} {IMPORTED}")
            sql.execute("INSERT INTO users_source VALUES (1, 'ann')")
            sql.execute("INSERT INTO users_source VALUES (2, 'bob')")
            sql.execute("""CALL sparql('kb_source', 'INSERT DATA { <a> <name> "ann" }')""")
            sql.execute("""CALL cypher('social_source', 'CREATE (:User {name: "ann"})')""")
        import_records(running, "users", [BEFORE_MS, AFTER_MS])
        import_records(running, "kb", [BEFORE_MS])
        import_records(running, "social", [BEFORE_MS])
        yield running


def post(node, path: str, body: str, **parameters) -> tuple[str, list[str]]:
    """Returns the response's body and warnings."""
    url = f"http://127.0.0.1:{node.http_port}/v1/{path}?{urllib.parse.urlencode(parameters)}"
    headers = {"Content-Type": "application/sparql-query"} if path.startswith("sparql") else {}
    with urllib.request.urlopen(urllib.request.Request(url, body.encode(), headers), timeout=PATIENCE_S) as response:
        return response.read().decode(), response.headers.get_all("DLog-Warning", [])


def dlog(node, *words: str) -> subprocess.CompletedProcess:
    command = [BINARY, *words, "--bootstrap", node.bootstrap]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)


@pytest.mark.parametrize(
    "path, query, more",
    [
        ("sql", "SELECT name FROM users", {}),
        ("cypher", "MATCH (u:User) RETURN u.name", {"graph": "social"}),
        ("sparql/kb", SPARQL, {}),
    ],
)
def test_http_selects_record_time_or_warns(node, path, query, more):
    body, [warning] = post(node, path, query, at=AT, record_time="false", **more)
    assert "ann" not in body and WARNING in warning and "time_travel_by" in warning
    body, warnings = post(node, path, query, at=AT, record_time="true", **more)
    assert "ann" in body and "bob" not in body and warnings == []
    with pytest.raises(urllib.error.HTTPError, match="400"):
        post(node, path, query, at=AT, record_time="yes", **more)


def test_the_http_option_also_applies_to_at_clauses(node):
    query = f"SELECT count(*) AS n FROM users AT (TIMESTAMP => '{AT}')"
    body, [_] = post(node, "sql", query)
    assert json.loads(body) == [{"n": 0}]
    assert json.loads(post(node, "sql", query, record_time="true")[0]) == [{"n": 1}]


def test_a_long_result_is_complete_after_a_warning(node):
    body, [_] = post(node, "sql", "SELECT range FROM range(20000) WHERE range >= (SELECT count(*) FROM users)", at=AT)
    assert len(json.loads(body)) == 20000


def test_the_http_option_does_not_move_error_positions(node):
    def position(**parameters):
        with pytest.raises(urllib.error.HTTPError) as failed:
            post(node, "sql", "SELECT missing FROM users", **parameters)
        return json.load(failed.value)["position"]

    assert position(record_time="true") == position()


@pytest.mark.parametrize(
    "words", [("kv", "get", "users", "1"), ("kv", "scan", "users"), ("sparql", "--facts", "kb", "-c", SPARQL)]
)
def test_commands_select_record_time_or_warn(node, words):
    ran = dlog(node, *words, "--at", AT)
    assert "ann" not in ran.stdout and ran.stderr.count(WARNING) == 1 and "--record-time" in ran.stderr
    ran = dlog(node, *words, "--at", AT, "--record-time")
    assert "ann" in ran.stdout and "bob" not in ran.stdout and (ran.returncode, ran.stderr) == (0, "")
    assert "--record-time needs --at" in dlog(node, *words, "--record-time").stderr
