"""Shortest paths with conditions in random graphs, beside NetworkX."""

import json
import os
import random

import networkx
import psycopg
import pytest
from node import Node
from sql_clients import connect

SEED = int(os.environ.get("DLOG_SEED", 1))
SEEDS = int(os.environ.get("DLOG_SEEDS", 4))
NODES, EDGES = 7, 10
LENGTHS = {"": range(1, 99), "0..": range(99), "..3": range(1, 4), "2..": range(2, 99)}
# Each condition on one element, and its test of that element's weight.
EDGE_TESTS = {"true": lambda w: True, "all(x IN relationships(p) WHERE x.w > 0)": lambda w: bool(w),
              "none(x IN r WHERE x.w = 1)": lambda w: w in (0, 2)}  # fmt: skip
NODE_TESTS = {"true": lambda w: True, "all(n IN nodes(p) WHERE n.w < 3)": lambda w: w < 3,
              "none(n IN nodes(p) WHERE n.w = 0)": lambda w: w != 0}  # fmt: skip
# Each condition on a path, and its test of the weights of its relationships and nodes.
PATH_TESTS = {
    "true": lambda edges, nodes: True,
    "length(p) % 2 = 0": lambda edges, nodes: len(edges) % 2 == 0,
    "any(x IN r WHERE x.w = 2)": lambda edges, nodes: 2 in edges,
    "(size(r) > 2 OR b.w = 1)": lambda edges, nodes: len(edges) > 2 or nodes[-1] == 1,
    "single(n IN nodes(p) WHERE n.w = b.w)": lambda edges, nodes: nodes.count(nodes[-1]) == 1,
    "all(n IN nodes(p) WHERE n.w <= b.w)": lambda edges, nodes: max(nodes) == nodes[-1],
}


@pytest.fixture(scope="module")
def sql(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("paths")) as node, connect(node) as connection:
        yield connection


def random_graph(sql, draw: random.Random, table: str) -> networkx.MultiDiGraph:
    graph = networkx.MultiDiGraph()
    graph.add_nodes_from((node, {"w": draw.randrange(4)}) for node in range(NODES))
    for key in range(100, 100 + EDGES):
        graph.add_edge(draw.randrange(NODES), draw.randrange(NODES), key, w=draw.choice([0, 1, 2, 2, None]))
    rows = [(node, ["N"], None, None, None, json.dumps({"i": node, **data})) for node, data in graph.nodes(data=True)]
    rows += [(key, None, "R", *ends, json.dumps(data)) for *ends, key, data in graph.edges(keys=True, data=True)]
    sql.execute(f"CREATE GRAPH {table}")
    with sql.transaction():
        sql.cursor().executemany(f"INSERT INTO {table} VALUES (%s, %s, %s, %s, %s, %s)", rows)
    return graph


def trails(graph: networkx.MultiGraph, nodes: list[int], edges: dict):
    """Yields each path that repeats no relationship. `edges` has the weights by key."""
    yield nodes, edges
    for _, to, key, weight in graph.edges(nodes[-1], keys=True, data="w"):
        if key not in edges:
            yield from trails(graph, [*nodes, to], edges | {key: weight})


def expected_paths(graph: networkx.MultiGraph, start: int, lengths: range, test) -> dict[int, list[list[int]]]:
    """Returns the relationships of the shortest paths to each node."""
    found = {}
    for nodes, edges in trails(graph, [start], {}) if start in graph else []:
        weights = list(edges.values()), [graph.nodes[node]["w"] for node in nodes]
        if len(edges) in lengths and (nodes[-1] != start or not edges) and test(*weights):
            found.setdefault(nodes[-1], []).append(list(edges))
    return {end: sorted(way for way in ways if len(way) == min(map(len, ways))) for end, ways in found.items()}


@pytest.mark.parametrize("seed", range(SEED, SEED + SEEDS))
def test_the_shortest_paths_are_those_that_satisfy_where(sql, seed):
    draw = random.Random(seed)
    whole = random_graph(sql, draw, f"g{seed}")
    for _ in range(100):
        on_edges, on_nodes, on_path = (draw.choice(list(tests)) for tests in (EDGE_TESTS, NODE_TESTS, PATH_TESTS))
        arrow, directed = draw.choice([("-[r*{}]->", whole), ("<-[r*{}]-", whole.reverse()), ("-[r*{}]-", None)])
        bounds, lengths = draw.choice(list(LENGTHS.items()))
        graph = whole.to_undirected() if directed is None else directed.copy()
        graph.remove_edges_from([edge for *edge, w in graph.edges(keys=True, data="w") if not EDGE_TESTS[on_edges](w)])
        graph.remove_nodes_from([node for node, w in graph.nodes(data="w") if not NODE_TESTS[on_nodes](w)])
        start, end = draw.randrange(NODES), draw.randrange(NODES)
        expected = expected_paths(graph, start, lengths, PATH_TESTS[on_path])
        if on_path == "true" and bounds == "0.." and start in graph:
            assert {to: len(ways[0]) for to, ways in expected.items()} == networkx.shortest_path_length(graph, start)
        before, target, after = draw.choice([
            ("", "b", "true"), ("", f"b {{i: {end}}}", "true"), ("", "b", f"b.i + 0 = {end}"),
            (f"MATCH (b {{i: {end}}})", "b", "true"),
        ])  # fmt: skip
        if (before, target, after) != ("", "b", "true"):
            expected = {to: ways for to, ways in expected.items() if to == end}
        for function in "allShortestPaths", "shortestPath":
            query = f"""{before} MATCH p = {function}((a {{i: {start}}}){arrow.format(bounds)}({target}))
                WHERE {on_edges} AND {on_path} AND {on_nodes} AND {after} RETURN b.i, [x IN r | id(x)]"""
            rows = sorted(sql.execute(f"CALL cypher('g{seed}', $${query}$$)").fetchall())
            if function == "allShortestPaths":
                assert rows == sorted((to, way) for to, ways in expected.items() for way in ways), query
            else:
                assert [to for to, _ in rows] == sorted(expected), query
                assert all(way in expected[to] for to, way in rows), query


def test_a_condition_cannot_use_a_later_pattern(sql):
    sql.execute("CREATE GRAPH later; CALL cypher('later', 'CREATE (:A)-[:R]->(:B)')")
    query = "CALL cypher('later', 'MATCH {}, {} WHERE x IN nodes(p) RETURN length(p)')"
    patterns = "(x:A)", "p = shortestPath((:A)-[*]->(:B))"
    assert sql.execute(query.format(*patterns)).fetchall() == [(1,)]
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="put the shortest path last"):
        sql.execute(query.format(*reversed(patterns)))
