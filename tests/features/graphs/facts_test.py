"""Facts over HTTP as the SPARQL 1.1 protocol has it, and from the terminal."""

import json
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import pytest
from node import Node
from proofs_test import run
from waiting import PATIENCE_S

PEOPLE = """INSERT DATA { <ann> <name> "Ann"@en ; <age> 31 . <bob> <name> "Bob" .
  GRAPH <http://e/g> { <eve> <name> "Eve" } }"""
NAMES = "SELECT ?name { ?who <name> ?name } ORDER BY ?name"


class Facts:
    def __init__(self, node: Node):
        self.node = node

    def dlog(self, *words: str) -> subprocess.CompletedProcess:
        return run(*words, "--bootstrap", self.node.bootstrap)

    def http(self, query=None, body=None, sent=None, accept=None, table="kb") -> tuple[int, str, str]:
        """The status, the type and the text of an answer."""
        url = f"http://127.0.0.1:{self.node.http_port}/v1/sparql/{table}"
        if query:
            url += "?" + urllib.parse.urlencode(query)
        data = urllib.parse.urlencode(body).encode() if isinstance(body, (dict, list)) else body and body.encode()
        headers = {name: value for name, value in [("Content-Type", sent), ("Accept", accept)] if value}
        try:
            with urllib.request.urlopen(urllib.request.Request(url, data, headers), timeout=PATIENCE_S) as answer:
                return answer.status, answer.headers["Content-Type"], answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.headers["Content-Type"], error.read().decode()


@pytest.fixture(scope="module")
def facts(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("facts")) as node:
        made = Facts(node)
        assert made.dlog("sql", "-c", "CREATE FACTS kb").returncode == 0
        assert made.http(body=PEOPLE, sent="application/sparql-update")[0] == 200
        yield made


@pytest.mark.parametrize("way", [
    {"query": {"query": NAMES}},
    {"body": {"query": NAMES}},
    {"body": NAMES, "sent": "application/sparql-query"},
])
def test_a_query_comes_in_three_ways(facts, way):
    status, kind, text = facts.http(**way, accept="application/sparql-results+json")
    assert (status, kind) == (200, "application/sparql-results+json")
    assert [row["name"] for row in json.loads(text)["results"]["bindings"]] == [
        {"type": "literal", "value": "Ann", "xml:lang": "en"}, {"type": "literal", "value": "Bob"}]


@pytest.mark.parametrize(("accept", "query", "text"), [
    ("text/csv", NAMES, "name\r\nAnn\r\nBob\r\n"),
    ("text/tab-separated-values", NAMES, '?name\n"Ann"@en\n"Bob"\n'),
    ("application/n-triples", "CONSTRUCT { ?n <of> ?w } { ?w <age> ?n }", ""),
    ("text/turtle", "CONSTRUCT WHERE { <bob> ?p ?o }", '<bob> <name> "Bob" .\n'),
    ("application/json", "ASK { <ann> <age> 31 }", '{"head":{},"boolean":true}\n'),
    ("text/csv", "SELECT * { GRAPH ?g { ?s ?p ?o } }", "g,s,p,o\r\nhttp://e/g,eve,name,Eve\r\n"),
])
def test_accept_chooses_the_format(facts, accept, query, text):
    status, kind, answer = facts.http(query={"query": query}, accept=accept)
    assert (status, kind, answer) == (200, accept, text)


@pytest.mark.parametrize(("accept", "kind"), [
    ("text/csv;q=0.1, application/sparql-results+xml;q=0.9", "application/sparql-results+xml"),
    ("application/json;q=0, */*;q=0.1", "application/sparql-results+json"),
    ("*/*, text/csv", "text/csv"),
    ("text/html, text/*;q=0.5", "text/csv"),
])
def test_accept_says_what_is_wanted_most(facts, accept, kind):
    assert facts.http(query={"query": NAMES}, accept=accept)[:2] == (200, kind)


def test_the_request_names_the_graphs(facts):
    graphs = [("query", NAMES), ("default-graph-uri", "http://e/g")]
    assert facts.http(query=graphs, accept="text/csv")[2] == "name\r\nEve\r\n"


@pytest.mark.parametrize(("way", "status", "words"), [
    ({"query": {"query": "SELECT ?x { ?x foaf:name ?y }"}}, 400, "at byte 15"),
    ({"query": {"update": "CLEAR ALL"}}, 400, "POST"),
    ({"query": {"query": "CLEAR ALL"}}, 400, "an update"),
    ({"body": {"update": NAMES}}, 400, "sent as an update"),
    ({"body": {"query": NAMES, "update": "CLEAR ALL"}}, 400, "one query"),
    ({"body": {"update": "CLEAR ALL", "using-graph-uri": "http://e/g"}}, 400, "USING"),
    ({"body": {"update": "CLEAR ALL", "at": "2020-01-01T00:00:00Z"}}, 400, "only for queries"),
    ({"body": NAMES, "sent": "text/plain"}, 415, "application/sparql-query"),
    ({"query": {"query": NAMES}, "accept": "image/png"}, 406, "text/csv"),
    ({"query": {"query": NAMES}, "table": "nowhere"}, 400, "does not exist"),
])
def test_a_refusal_says_what_to_do(facts, way, status, words):
    code, _, text = facts.http(**way)
    assert code == status and words in text


def test_files_are_imported_and_a_wrong_line_is_named(facts, tmp_path):
    good, bad = tmp_path / "good.nq", tmp_path / "bad.ttl"
    good.write_text("".join(f'<http://e/{i}> <http://e/n> "{i}" <http://e/numbers> .\n' for i in range(50_000)))
    bad.write_text('<http://e/a> <http://e/n> "1" .\n<http://e/a> <http://e/n "2" .\n')
    assert facts.dlog("facts", "import", "numbers", str(good)).stdout == "50000 facts\n"
    failed = facts.dlog("facts", "import", "numbers", str(bad))
    assert failed.returncode == 1 and "bad.ttl, line 2: expected" in failed.stderr
    wrong = facts.dlog("facts", "import", "numbers", str(good), "--graph", "<http://e/g>")
    assert wrong.returncode == 2 and "--graph is not a valid IRI: <http://e/g>" in wrong.stderr
    bad.write_bytes('<http://e/a> <http://e/n> "\u00e9" .\n'.encode("latin1"))
    assert "line 1 or later: invalid UTF-8" in facts.dlog("facts", "import", "numbers", str(bad)).stderr
    count = "SELECT (COUNT(DISTINCT ?n) AS ?c) { GRAPH <http://e/numbers> { ?s ?p ?n } }"
    assert facts.dlog("sparql", "--facts", "numbers", "-c", count, "--format", "csv").stdout == "c\n50000\n"


def test_a_hint_may_have_several_lines(facts):
    failed = facts.dlog("sql", "-c", "FROM sparql('kb')")
    assert "HINT:  Candidate functions:\n    sparql(VARCHAR, VARCHAR" in failed.stderr
