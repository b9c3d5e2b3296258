"""Graphs from outside: imported from files, asked over HTTP, changed by several at once."""

import contextlib
import datetime
import fcntl
import http.client
import itertools
import json
import os
import pty
import shutil
import struct
import subprocess
import termios
import time
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from node import BINARY, Node
from proofs_test import done, run
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("graphs") / "data") as running:
        dlog(running, "sql", "-c", "CREATE GRAPH social")
        yield running


def dlog(node, *words):
    return done(*words, "--bootstrap", node.bootstrap)


def ask(node, query, **parameters):
    address = urllib.parse.urlencode({"graph": "social", "params": json.dumps(parameters)})
    request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}/v1/cypher?{address}", query.encode())
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
        return json.load(answer)


def test_files_are_imported_and_the_same_files_again_change_nothing(node, tmp_path):
    nodes, edges = tmp_path / "nodes.csv", tmp_path / "edges.csv"
    nodes.write_text('id,label,name,code\na,User,"Ada, the first",007\nb,User;Admin,Bob,7\n')
    edges.write_text("from,to,type,since\na,b,KNOWS,2020\na,b,KNOWS,2021\n")
    for _ in range(2):
        dlog(node, "graph", "import", "social", "--nodes", str(nodes), "--edges", str(edges))
        found = ask(node, "MATCH (a:User)-[k:KNOWS]->(b:Admin) RETURN a.name, a.code, b.code, k.since ORDER BY k.since")
        assert found == [
            {"a.name": "Ada, the first", "a.code": "007", "b.code": 7, "k.since": 2020},
            {"a.name": "Ada, the first", "a.code": "007", "b.code": 7, "k.since": 2021},
        ]


def test_a_script_is_all_or_nothing_and_other_formats_are_named(node, tmp_path):
    script, drawing = tmp_path / "films.cypher", tmp_path / "films.xml"
    script.write_text("CREATE CONSTRAINT IF NOT EXISTS FOR (f:Film) REQUIRE f.title IS UNIQUE;\n"
                      "CREATE (:Person);\n\nCREATE (:Film {title: 'It\\'s; over'});")
    assert dlog(node, "graph", "import", "films", script) == "ran 3 statements in films\n"

    def error_of(*words):
        ran = run(*map(str, words), "--bootstrap", node.bootstrap)
        assert ran.returncode == 1
        return ran.stderr

    assert "line 4: duplicate key" in error_of("graph", "import", "films", script)
    assert dlog(node, "cypher", "-g", "films", "-c", "MATCH (n) RETURN count(n) AS n", "--format", "csv") == "n\n2\n"
    (tmp_path / "more.csv").write_text("~id,~label,title\n1,Film,It's; over\n")
    assert "cannot check the constraint" in error_of("graph", "import", "films", tmp_path / "more.csv")
    drawing.write_text("<?xml version='1.0'?><graphml/>")
    assert "is GraphML" in error_of("graph", "import", "films", drawing)
    assert "is GraphML" in error_of("facts", "import", "kb", drawing)


def test_a_constraint_holds_among_concurrent_writers(node):
    dlog(node, "sql", "-c", "CREATE GRAPH tags")
    dlog(node, "cypher", "-g", "tags", "-c", "CREATE CONSTRAINT FOR (t:Tag) REQUIRE t.name IS UNIQUE")

    def write(query):
        return run("cypher", "-g", "tags", "-c", query, "--bootstrap", node.bootstrap).returncode

    with ThreadPoolExecutor(4) as writers:
        assert sorted(writers.map(write, ["CREATE (:Tag {name: 'a'})"] * 4)) == [0, 1, 1, 1]
        assert list(writers.map(write, ["MERGE (:Tag {name: 'b'})"] * 4)) == [0] * 4
    assert dlog(node, "cypher", "-g", "tags", "-c", "MATCH (n) RETURN count(n) AS n", "--format", "csv") == "n\n2\n"


def test_relationships_without_their_nodes_are_told_of(node, tmp_path):
    nodes, edges = tmp_path / "nodes.csv", tmp_path / "edges.csv"
    nodes.write_text("id,label\nsun,Star\n")
    edges.write_text("from,to,type\nsun,sun,KNOWS\nearth,sun,ORBITS\nearth,moon,KNOWS\n")

    def import_files(*words):
        ran = run("graph", "import", "social", *words, "--bootstrap", node.bootstrap)
        assert ran.returncode == 0, ran.stderr
        return ran.stderr

    told = import_files("--nodes", str(nodes), "--edges", str(edges))
    assert "social is missing 2 nodes" in told and f"{edges}, line 3" in told
    nodes.write_text("id,label\nearth,Planet\nmoon,Moon\n")
    assert "lacks" not in import_files("--nodes", str(nodes))
    assert "lacks" not in import_files("--edges", str(edges))


def test_those_who_merge_at_the_same_time_make_one_node(node):
    with ThreadPoolExecutor(4) as writers:
        query = "MERGE (p:Page {url: $url}) ON CREATE SET p.hits = 1 ON MATCH SET p.hits = p.hits + 1"
        list(writers.map(lambda _: ask(node, query, url="/"), range(12)))
    assert ask(node, "MATCH (p:Page) RETURN count(*) AS pages, sum(p.hits) AS hits") == [{"pages": 1, "hits": 12}]


def test_no_relationship_ends_at_a_node_that_is_deleted_meanwhile(node):
    ask(node, "UNWIND range(1, 12) AS i CREATE (:From {i: i}), (:To {i: i})")
    lead = "MATCH (a:From {i: $i}), (b:To {i: $i}) CREATE (a)-[:LEADS]->(b)"
    delete = "MATCH (b:To {i: $i}) DETACH DELETE b"
    with ThreadPoolExecutor(4) as writers:
        asked = [writers.submit(ask, node, query, i=i) for i in range(1, 13) for query in (lead, delete)]
    for answer in asked:
        answer.result()  # raises what the query was refused for
    assert ask(node, "MATCH (b:To) RETURN count(b) AS left") == [{"left": 0}]
    ends = """SELECT count(*) AS lost FROM social r WHERE type = 'LEADS'
              AND NOT EXISTS (SELECT 1 FROM social n WHERE n.id = r."to")"""
    assert json.loads(dlog(node, "sql", "-c", ends, "--format", "json")) == {"lost": 0}


def everything(node, moment):
    """All elements as they are now, and what the hub had at that moment."""
    query = "MATCH (h:Hub) RETURN toInteger(h.items) AS items"
    then = f"SELECT items FROM cypher('social', '{query}', at => TIMESTAMPTZ '{moment}')"
    # The crash has lost the commit timestamps around that moment.
    by_record_time = ("-c", "SET time_travel_by = record_time")
    return [
        ask(node, "MATCH (n) RETURN n ORDER BY n"),
        ask(node, "MATCH ()-[r]->() RETURN r ORDER BY r"),
        json.loads(dlog(node, "sql", *by_record_time, "-c", then, "--format", "json").splitlines()[-1]),
    ]


def test_parallel_writers_lose_nothing_when_the_node_is_killed(tmp_path):
    add = "MATCH (h:Hub) CREATE (h)-[:HAS]->(:Item {name: $name}) SET h.items = h.items + 1"
    added = []

    def write(node, writer):
        for i in itertools.count():
            name = f"{writer}.{i}"
            try:
                ask(node, add, name=name)
            except urllib.error.HTTPError:
                raise
            except (OSError, http.client.HTTPException):
                return  # the node is gone
            added.append(name)

    with Node(tmp_path) as node:
        dlog(node, "sql", "-c", "CREATE GRAPH social")
        ask(node, "CREATE (:Hub {items: 0})")
        moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
        # The times of records are whole milliseconds, and the next record has to be later than the moment.
        time.sleep(0.01)
        with ThreadPoolExecutor(4) as writers:
            running = [writers.submit(write, node, writer) for writer in range(4)]
            eventually(lambda: len(added) >= 24 or any(writer.done() for writer in running), "24 items are added")
            node.kill()
        for writer in running:
            writer.result()
        node.start()
        items = [row["name"] for row in ask(node, "MATCH (:Hub)-[:HAS]->(i:Item) RETURN i.name AS name")]
        assert len(added) >= 24
        assert set(added) <= set(items)
        assert ask(node, "MATCH (h:Hub) RETURN h.items AS items") == [{"items": len(items)}]

        # Without the files of its views, the node folds the topic from its beginning.
        found = everything(node, moment)
        assert found[2] == {"items": 0}
        node.kill()
        shutil.rmtree(node.data / "sql-tables")
        node.start()
        assert everything(node, moment) == found


def test_files_that_are_not_utf_8_are_refused_with_the_line(node, tmp_path):
    file = tmp_path / "nodes.csv"
    file.write_bytes("\ufeffid,label,name\nbom,Marked,Ann\n".encode())
    dlog(node, "graph", "import", "social", "--nodes", str(file))
    assert ask(node, "MATCH (n:Marked) RETURN n.name AS name") == [{"name": "Ann"}]
    file.write_bytes("id,label,name\nl1,Latin,Jos\u00e9\n".encode("latin1"))
    with pytest.raises(AssertionError, match="line 2: invalid UTF-8"):
        dlog(node, "graph", "import", "social", "--nodes", str(file))


def test_an_empty_answer_is_drawn_as_an_empty_graph(node):
    def draw(query, drawing):
        ran = run("cypher", "--graph", "social", "-c", query, "--format", drawing, "--bootstrap", node.bootstrap)
        return ran.returncode, ran.stdout

    assert draw("MATCH (n:Nowhere) RETURN n", "picture") == (0, "")
    assert draw("MATCH (n:Nowhere) RETURN n", "dot") == (0, "digraph {\n}\n")
    assert draw("RETURN 1", "dot") == (1, "")


def test_a_wrong_query_is_refused_with_its_place(node):
    with pytest.raises(urllib.error.HTTPError) as refused:
        ask(node, "MATCH (n) RETURN m")
    assert refused.value.code == 400
    assert "variable m is not defined, at m" in json.load(refused.value)["error"]


def seen_on_terminal(node, query, columns=100):
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 30, columns, 0, 0))
    command = [str(BINARY), "cypher", "--graph", "social", "-c", query, "--bootstrap", node.bootstrap]
    seen = b""
    with subprocess.Popen(command, stdout=theirs, stderr=theirs) as asking:
        os.close(theirs)
        with contextlib.suppress(OSError):  # EIO: the command has ended
            while piece := os.read(ours, 1 << 16):
                seen += piece
    os.close(ours)
    assert asking.returncode == 0, seen
    return seen.decode().replace("\r\n", "\n")


def test_a_terminal_shows_a_small_graph_below_its_table(node):
    ask(node, "CREATE (:Stop {name: 'A'})-[:NEXT]->(:Stop {name: 'B'})-[:NEXT]->(:Stop {name: 'C'})")
    paths = "MATCH p = (:Stop)-[:NEXT]->() RETURN p"
    drawing = "(A:Stop) --- NEXT -> (B:Stop) --- NEXT -> (C:Stop)\n\n"
    assert seen_on_terminal(node, paths).endswith("(2 rows)\n\n" + drawing)
    assert seen_on_terminal(node, paths, columns=20).endswith("(2 rows)\n\n"), "it does not fit"
    assert seen_on_terminal(node, "MATCH (s:Stop) RETURN s").endswith("(3 rows)\n\n"), "it has no relationships"

    ask(node, "UNWIND range(1, 30) AS i CREATE (:Start)-[:HOP]->(:End)")
    last = seen_on_terminal(node, "MATCH p = (:Start)-->() RETURN p").split("\n\n")[-2]
    assert "too large" in last and "--format dot" in last


def test_a_folder_is_no_query(tmp_path):
    for words in [("sql", "--file"), ("cypher", "--graph", "social", "--file"), ("schema", "check")]:
        ran = run(*words, tmp_path)
        assert ran.returncode in (1, 2) and "is a directory" in ran.stderr, words
