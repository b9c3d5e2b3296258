"""The stores that bench/models compares: dlog, for graphs Kùzu and Neo4j, for facts Oxigraph and Apache Jena.

Each is made empty, and is ready then. `load` reads files into it, `ask` gives the rows of an answer as texts, in any
order. The peers are libraries, in a process of their own, with their own defaults.
"""

import csv
import pathlib
import subprocess
import sys
import urllib.parse
import urllib.request

import psycopg
from node import BINARY, ROOT, Node, cpu_s

HERE = pathlib.Path(__file__).parent
PYTHON = [sys.executable, HERE / "peer.py"]
JAVA = ["java", "-cp", f"{ROOT}/.cache/jars/models/*", HERE / "Peer.java"]


class Dlog:
    name = "dlog"

    def __init__(self, folder: pathlib.Path):
        self.node = Node(folder)

    def run(self, *words) -> None:
        command = [BINARY, *words, "--bootstrap", self.node.bootstrap]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def cpu_s(self) -> float:
        return cpu_s(self.node.pid)

    def close(self) -> None:
        self.node.close()


class DlogGraph(Dlog):
    def __init__(self, folder: pathlib.Path):
        super().__init__(folder)
        address = f"host=127.0.0.1 port={self.node.postgres_port} user=ann dbname=dlog"
        self.connection = psycopg.connect(address, autocommit=True)
        self.connection.execute("CREATE GRAPH social")
        self.ask("MATCH (n) RETURN count(n)")

    def load(self, nodes: pathlib.Path, edges: pathlib.Path) -> None:
        files = ["--nodes", nodes, "--edges", edges]
        self.run("graph", "import", "social", *files, "--label", "User", "--type", "FOLLOWS")

    def ask(self, question: str, form: str = "CALL") -> list[list[str]]:
        rows = self.connection.execute(f"{form} cypher('social', $${question}$$)")
        return [[str(value) for value in row] for row in rows]

    def close(self) -> None:
        self.connection.close()
        super().close()


class DlogFacts(Dlog):
    def __init__(self, folder: pathlib.Path):
        super().__init__(folder)
        self.run("sql", "-c", "CREATE FACTS kb; SELECT count(*) FROM kb")

    def load(self, file: pathlib.Path) -> None:
        self.run("facts", "import", "kb", file)

    def request(self, **form: str) -> str:
        url = f"http://127.0.0.1:{self.node.http_port}/v1/sparql/kb"
        request = urllib.request.Request(url, urllib.parse.urlencode(form).encode(), {"Accept": "text/csv"})
        with urllib.request.urlopen(request) as answer:
            return answer.read().decode()

    def ask(self, question: str) -> list[list[str]]:
        return list(csv.reader(self.request(query=question).splitlines()))[1:]


class Peer:
    """`command` is run with a folder, and speaks as Peer.java says."""

    name: str
    command: list

    def __init__(self, folder: pathlib.Path):
        folder.mkdir()
        self.folder = folder
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(
            [*self.command, self.folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.answer()

    def stop(self) -> None:
        """The peer closes its database at the end of its input."""
        self.process.communicate()

    def answer(self) -> list[list[str]]:
        lines = []
        for line in self.process.stdout:
            if line == ".\n":
                return list(csv.reader(lines))[1:]
            lines.append(line)
        raise RuntimeError(f"{self.name} has ended")

    def ask(self, question: str) -> list[list[str]]:
        self.process.stdin.write(question + "\n")
        self.process.stdin.flush()
        return self.answer()

    def load(self, file: pathlib.Path) -> None:
        self.ask(f"load {file}")

    def cpu_s(self) -> float:
        return cpu_s(self.process.pid)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Kuzu(Peer):
    name = "Kùzu"
    command = [*PYTHON, "kuzu"]

    def load(self, nodes: pathlib.Path, edges: pathlib.Path) -> None:
        self.ask("CREATE NODE TABLE User (id STRING, name STRING, city STRING, age INT64, PRIMARY KEY (name))")
        self.ask("CREATE REL TABLE FOLLOWS (FROM User TO User, since INT64)")
        self.ask(f"COPY User FROM '{nodes}' (HEADER=true)")
        self.ask(f"COPY FOLLOWS FROM '{edges}' (HEADER=true)")


class Neo4j(Peer):
    """LOAD CSV fills a graph that others use meanwhile, as dlog's import does. Neo4j also has a faster tool, which only
    fills new databases offline."""

    name = "Neo4j"
    command = [*JAVA, "neo4j"]

    def load(self, nodes: pathlib.Path, edges: pathlib.Path) -> None:
        self.ask("CREATE INDEX FOR (u:User) ON (u.name)")
        self.load_rows(nodes, "CREATE (:User {name: row.name, city: row.city, age: toInteger(row.age)})")
        self.ask("CALL db.awaitIndexes()")
        ends = "MATCH (a:User {name: row.from}), (b:User {name: row.to})"
        self.load_rows(edges, f"{ends} CREATE (a)-[:FOLLOWS {{since: toInteger(row.since)}}]->(b)")

    def load_rows(self, file: pathlib.Path, act: str) -> None:
        rows = f"LOAD CSV WITH HEADERS FROM 'file://{file}' AS row"
        self.ask(f"{rows} CALL {{ WITH row {act} }} IN TRANSACTIONS OF 10000 ROWS")


class Oxigraph(Peer):
    name = "Oxigraph"
    command = [*PYTHON, "oxigraph"]


class Jena(Peer):
    name = "Apache Jena"
    command = [*JAVA, "jena"]
