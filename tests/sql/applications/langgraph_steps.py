"""LangGraph's store and checkpointer with concurrent clients: filters, namespaces, expiry and a graph's history."""

import operator
from typing import Annotated, TypedDict

from application_steps import URL, concurrently, main
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import START, StateGraph
from langgraph.store.postgres import PostgresStore


class Chat(TypedDict):
    messages: Annotated[list[str], operator.add]


def chat(saver: PostgresSaver):
    graph = StateGraph(Chat).add_node("reply", lambda state: {"messages": [state["messages"][-1].upper()]})
    return graph.add_edge(START, "reply").compile(checkpointer=saver)


def use(phase: str, client: int) -> list:
    with PostgresStore.from_conn_string(URL) as store, PostgresSaver.from_conn_string(URL) as saver:
        for number in range(5):
            value = {"phase": phase, "number": number, "tags": {"even": number % 2 == 0}}
            store.put(("users", f"u{client}", "notes"), f"note{number}", value, ttl=600)
            store.put(("shared",), f"key{number}", {"number": number})
        store.delete(("users", f"u{client}", "notes"), "note4")
        thread = {"configurable": {"thread_id": f"t{client}"}}
        graph = chat(saver)
        graph.invoke({"messages": [f"{phase} {client}"]}, thread)
        return [(state.metadata["step"], state.values, state.next) for state in graph.get_state_history(thread)]


def steps(phase: str) -> None:
    with PostgresStore.from_conn_string(URL) as store, PostgresSaver.from_conn_string(URL) as saver:
        store.setup()
        saver.setup()
        print(*concurrently(lambda client: use(phase, client)), sep="\n")
        print(store.get(("users", "u1", "notes"), "note2", refresh_ttl=True).value, store.get(("shared",), "none"))
        for condition in (None, {"number": 1}, {"number": {"$gte": 2}}, {"tags": {"$eq": {"even": True}}},
                          {"phase": phase}):
            found = store.search(("users",), filter=condition, limit=100, refresh_ttl=True)
            print(condition, sorted((item.namespace, item.key) for item in found))
        print(len(store.search(("shared",), limit=3, offset=3)))
        for options in ({}, {"max_depth": 2}, {"prefix": ("users", "*"), "suffix": ("notes",), "limit": 2}):
            print(store.list_namespaces(**options))
        store.put(("expired",), "key", {}, ttl=-1)
        print(store.sweep_ttl(), store.get(("expired",), "key"))
        saver.delete_thread("t0")
        print(sorted(found.config["configurable"]["thread_id"] for found in saver.list(None, filter={"step": 1})))


main(first=lambda: steps("first"), again=lambda: steps("again"))
