"""Graphs in dlog, Kùzu and Neo4j, and facts in dlog, Oxigraph and Apache Jena. The stores take turns.

Each round of imports begins with new stores. The first answer is measured by itself: dlog, which was asked once while
it was empty, folds for it what it has not folded during the import. Then the same questions go to all, for some
seconds each, and their answers must agree. Neo4j and Kùzu have an index of the names by which the questions begin.
CPU is that of the store, and at an import that of its tool too.

The peers cannot be asked for the past, so dlog is alone with `entity_at`: some facts are deleted, and it must still
find them at the time before.
"""

import argparse
import collections
import contextlib
import pathlib
import random
import statistics
import string
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import BUILD, child_cpu_s  # noqa: E402
from stores import DlogFacts, DlogGraph, Jena, Kuzu, Neo4j, Oxigraph  # noqa: E402

SEED = 20_260_101
CITIES = ["Accra", "Bern", "Cairo", "Delhi", "Essen", "Faro", "Graz", "Hanoi", "Izmir", "Jena"]
NAMES = "http://example.org/"

COUNT_RELATIONSHIPS = "MATCH ()-[r:FOLLOWS]->() RETURN count(r) AS relationships"
GRAPH_QUESTIONS = {
    "two hops": "MATCH (a:User {name: '$user'})-[:FOLLOWS]->()-[:FOLLOWS]->(b) "
    "RETURN count(*) AS paths, count(DISTINCT b) AS users",
    "both ends filtered, grouped": "MATCH (a:User)-[:FOLLOWS]->(b:User) WHERE a.city = '$city' AND b.age > $age "
    "RETURN b.city AS city, count(*) AS relationships",
    "paths of 1 to 3": "MATCH (a:User {name: '$user'})-[:FOLLOWS*1..3]->(b) "
    "RETURN count(*) AS paths, count(DISTINCT b) AS users",
    "shortestPath": "MATCH (a:User {name: '$user'}), (b:User {name: '$other'}), p = shortestPath((a)-[:FOLLOWS*]->(b)) "
    "RETURN length(p) AS hops",
}
# In these steps dlog runs `SELECT * FROM cypher(...)`, and in the others `CALL cypher(...)`.
FROM_QUESTIONS = {"two hops, in FROM": GRAPH_QUESTIONS["two hops"]}
# Kùzu's paths may follow a relationship twice unless told otherwise, and have at most 30 relationships.
KUZU_QUESTIONS = {
    "paths of 1 to 3": GRAPH_QUESTIONS["paths of 1 to 3"].replace("*1..3", "* TRAIL 1..3"),
    "shortestPath": "MATCH (a:User {name: '$user'})-[p:FOLLOWS* SHORTEST 1..30]->(b:User {name: '$other'}) "
    "RETURN length(p) AS hops",
}
COUNT_FACTS = "SELECT (COUNT(*) AS ?facts) { ?s ?p ?o }"
PREFIX = f"PREFIX : <{NAMES}> "
FACTS_QUESTIONS = {
    "filter": PREFIX + "SELECT (COUNT(*) AS ?people) { ?who :city '$city' ; :age ?age FILTER(?age > $age) }",
    "OPTIONAL": PREFIX + "SELECT ?who ?email { ?who :city '$city' ; :age $age OPTIONAL { ?who :email ?email } }",
    "grouped": PREFIX + "SELECT ?city (COUNT(*) AS ?people) (SUM(?age) AS ?years) "
    "{ ?who :city ?city ; :age ?age } GROUP BY ?city",
    "one entity": PREFIX + "SELECT ?attribute ?value { :$user ?attribute ?value }",
}


def write_graph(folder: pathlib.Path, relationships: int) -> tuple[int, list[pathlib.Path]]:
    """Ten relationships from each user on average. Returns how many users there are, and the files."""
    rng, users = random.Random(SEED), relationships // 10
    nodes, edges = folder / "nodes.csv", folder / "edges.csv"
    with nodes.open("w") as file:
        file.write("id,name,city,age\n")
        file.writelines(f"u{i},u{i},{rng.choice(CITIES)},{rng.randrange(18, 88)}\n" for i in range(users))
    with edges.open("w") as file:
        file.write("from,to,since\n")
        for _ in range(relationships):
            start = rng.randrange(users)
            end = (start + rng.randrange(1, users)) % users
            file.write(f"u{start},u{end},{rng.randrange(2000, 2026)}\n")
    return users, [nodes, edges]


def write_facts(folder: pathlib.Path, facts: int) -> tuple[int, list[pathlib.Path]]:
    """Seven about each person. Returns how many people there are, and the file."""
    rng, people, path = random.Random(SEED), facts // 7, folder / "people.nt"
    with path.open("w") as file:
        for i in range(people):
            values = [
                ("name", f'"u{i}"'),
                ("city", f'"{rng.choice(CITIES)}"'),
                ("age", f'"{rng.randrange(18, 88)}"^^<http://www.w3.org/2001/XMLSchema#integer>'),
                ("email" if i % 2 else "phone", f'"{i}"'),
                *(("knows", f"<{NAMES}u{friend}>") for friend in rng.sample(range(people), 3)),
            ]
            file.writelines(f"<{NAMES}u{i}> <{NAMES}{name}> {value} .\n" for name, value in values)
    return people, [path]


class Comparison:
    """For each step and store, the milliseconds that each round took: by the clock, and of CPU."""

    def __init__(self) -> None:
        self.spent = collections.defaultdict(list)

    def add(self, step: str, store, count: int, wall_s: float, used_cpu_s: float) -> None:
        self.spent[step, store.name].append((wall_s / count * 1000, used_cpu_s / count * 1000))

    def take_turns(self, step: str, stores: list, act, seconds: float = 0, is_warm: bool = True) -> None:
        """Calls act(store, 0), act(store, 1), … for so long, once at least. All must return what the first does."""
        expected = []
        for store in stores:
            found = []
            cpu, began = store.cpu_s() + child_cpu_s(), time.monotonic()
            while not found or time.monotonic() - began < seconds:
                found.append(act(store, len(found)))
            wall, used = time.monotonic() - began, store.cpu_s() + child_cpu_s() - cpu
            if is_warm:
                self.add(step, store, len(found), wall, used)
            for rows, known in zip(found, expected, strict=False):
                must_agree(f"{step}, {store.name}", rows, known)
            expected = expected or found

    def print(self) -> None:
        print("\n| step | store | ms | CPU ms |\n| --- | --- | ---: | ---: |")
        for (step, store), figures in self.spent.items():
            wall, cpu = (with_spread(column) for column in zip(*figures, strict=True))
            print(f"| {step} | {store} | {wall} | {cpu} |", flush=True)


def must_agree(step: str, rows: list, known: list) -> None:
    if rows != known:
        raise RuntimeError(f"{step}: the answer is {rows}, and not {known}")


def with_spread(figures: tuple[float, ...]) -> str:
    """The median, the least and the most."""
    median, least, most = (
        f"{value:,.{2 if value < 10 else 0}f}" for value in (statistics.median(figures), min(figures), max(figures))
    )
    return f"{median} ({least} to {most})"


@contextlib.contextmanager
def new_stores(kinds: list):
    with tempfile.TemporaryDirectory(prefix="bench-models-") as folder, contextlib.ExitStack() as opened:
        stores = []
        for kind in kinds:
            stores.append(kind(pathlib.Path(folder) / str(len(stores))))
            opened.callback(stores[-1].close)
        yield stores


def fill_in(question: str, people: int, seed: int) -> str:
    """Chooses what the question is about. The same seed chooses the same."""
    rng = random.Random(seed)
    user, other = rng.sample(range(people), 2)
    values = {"user": f"u{user}", "other": f"u{other}", "city": rng.choice(CITIES), "age": rng.randrange(18, 88)}
    return string.Template(question).substitute(values)


def ask_all(comparison: Comparison, stores: list, questions: dict, people: int, options: argparse.Namespace) -> None:
    for number in range(options.rounds + 1):  # the first warms up
        for step, question in questions.items():

            def ask(store, count: int) -> list:
                own = KUZU_QUESTIONS.get(step, question) if isinstance(store, Kuzu) else question
                form = ["SELECT * FROM"] if step in FROM_QUESTIONS and isinstance(store, DlogGraph) else []
                return sorted(store.ask(fill_in(own, people, number * 1_000_000 + count), *form))

            comparison.take_turns(step, stores, ask, options.seconds, is_warm=number > 0)


def ask_past(comparison: Comparison, facts: DlogFacts, people: int, options: argparse.Namespace) -> None:
    """Twenty people lose their age. Until then they had one."""
    names = [f"{NAMES}u{i}" for i in random.Random(SEED).sample(range(people), min(people, 20))]
    about = f"VALUES ?who {{ {' '.join(f'<{name}>' for name in names)} }}"
    known = sorted(facts.ask(f"SELECT ?who ?attribute ?value {{ {about} ?who ?attribute ?value }}"))
    past_ms = int(time.time() * 1000)
    time.sleep(0.1)
    facts.request(update=f"DELETE {{ ?who <{NAMES}age> ?age }} WHERE {{ {about} ?who <{NAMES}age> ?age }}")
    ageless = [row for row in known if row[1] != f"{NAMES}age"]
    for number in range(options.rounds + 1):
        for step, time_ms, expected in (("entity_at, past", past_ms, known), ("entity_at, now", -1, ageless)):
            command = [BUILD / "release/bench/models/entity_at", facts.node.bootstrap, "kb", str(time_ms)]
            command += [str(options.seconds), *names]
            cpu = facts.cpu_s()
            ran = subprocess.run(command, check=True, capture_output=True, text=True)
            used = facts.cpu_s() - cpu
            (count, wall), *rows = (line.split("\t") for line in ran.stdout.splitlines())
            must_agree(step, sorted(rows), expected)
            if number > 0:
                comparison.add(step, facts, int(count), float(wall), used)


@contextlib.contextmanager
def filled_stores(comparison: Comparison, kinds: list, files: list, first_question: str, rounds: int):
    """Imports in rounds, each into new stores. Those of the last one are left."""
    for number in range(rounds):
        with new_stores(kinds) as stores:
            comparison.take_turns("import", stores, lambda store, _: store.load(*files))
            comparison.take_turns("first answer", stores, lambda store, _: store.ask(first_question))
            if number == rounds - 1:
                yield stores


def compare_graphs(folder: pathlib.Path, options: argparse.Namespace) -> None:
    users, files = write_graph(folder, options.relationships)
    comparison = Comparison()
    kinds = [DlogGraph, Kuzu, Neo4j]
    with filled_stores(comparison, kinds, files, COUNT_RELATIONSHIPS, options.rounds) as stores:
        ask_all(comparison, stores, GRAPH_QUESTIONS | FROM_QUESTIONS, users, options)
    comparison.print()


def compare_facts(folder: pathlib.Path, options: argparse.Namespace) -> None:
    people, files = write_facts(folder, options.facts)
    comparison = Comparison()
    kinds = [DlogFacts, Oxigraph, Jena]
    with filled_stores(comparison, kinds, files, COUNT_FACTS, options.rounds) as stores:
        ask_all(comparison, stores, FACTS_QUESTIONS, people, options)
        ask_past(comparison, stores[0], people, options)
    comparison.print()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--relationships", type=int, default=1_000_000, help="ten for each node; 0 leaves graphs out")
    parser.add_argument("--facts", type=int, default=1_400_000, help="seven for each entity; 0 leaves facts out")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=1.0, help="of each question in a round")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="bench-models-") as name:
        folder = pathlib.Path(name)
        if options.relationships:
            compare_graphs(folder, options)
        if options.facts:
            compare_facts(folder, options)


if __name__ == "__main__":
    main()
