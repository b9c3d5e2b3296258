"""Graphs beside Kùzu, and RDF triples beside Oxigraph, with the data and the queries of bench/models."""

import importlib.metadata

import models
from measuring import Comparison, Side, node_side
from stores import DlogFacts, DlogGraph, Kuzu, Oxigraph


def add_stores(run: Comparison, our_kind: type, their_kind: type, package: str) -> tuple:
    store = our_kind(run.directory / "dlog")
    run.add(node_side(store.node))
    peer = their_kind(run.directory / package)
    run.add(Side(peer, peer.folder))
    run.peer_version = importlib.metadata.version(package)
    return store, peer


def graph(run: Comparison, relationships: int) -> None:
    users, files = models.write_graph(run.directory, relationships)
    store, peer = add_stores(run, DlogGraph, Kuzu, "kuzu")
    run.load(lambda: store.load(*files), lambda: peer.load(*files), counts_tools=True)
    store.connection.close()
    for name, query in models.GRAPH_QUESTIONS.items():
        for form in ("CALL", "FROM") if name == "two hops" else ("CALL",):
            start = "SELECT * FROM" if form == "FROM" else form

            def ours(side: Side, seed: int) -> list:
                text = models.fill_in(query, users, seed)
                return sorted(side.client.execute(f"{start} cypher('social', $${text}$$)", prepare=False))

            def theirs(_: Side, seed: int) -> list:
                return sorted(peer.ask(models.fill_in(models.KUZU_QUESTIONS.get(name, query), users, seed)))

            run.measure(f"{name}, `{form} cypher()`", ours, theirs)


def facts(run: Comparison, triples: int) -> None:
    people, files = models.write_facts(run.directory, triples)
    store, peer = add_stores(run, DlogFacts, Oxigraph, "pyoxigraph")
    run.load(lambda: store.load(*files), lambda: peer.load(*files), counts_tools=True)
    for name, query in models.FACTS_QUESTIONS.items():
        run.measure(name, lambda _, seed: sorted(store.ask(models.fill_in(query, people, seed))),
                    lambda _, seed: sorted(peer.ask(models.fill_in(query, people, seed))))
