"""A node with 10,000 topics and ten users, for endurance_test.py and bench/console."""

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic
from node import Node
from web import Visitor, add_user, dlog, password_of

TOPICS = 10_000


def fill(node: Node) -> confluent_kafka.Producer:
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for first in range(0, TOPICS, 1000):
        for made in admin.create_topics([NewTopic(f"topic-{n}", 1) for n in range(first, first + 1000)]).values():
            made.result()
    for user in range(10):
        add_user(node, f"user-{user}")
    dlog(node, "acl", "add", "--allow", "*", "--operation", "all", "--topic", "topic-*", "--group", "*", "--cluster")
    for group in range(100):
        dlog(node, "group", "reset", f"group-{group}", "--topic", f"topic-{group}", "--to", "end")
    return confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})


def browser_of(node: Node, user: str) -> Visitor:
    """A browser sends its password only once."""
    answer = Visitor(node).ask("POST", "/v1/sign-in", {"user": user, "password": password_of(user)})
    return Visitor(node, Cookie=answer.headers["Set-Cookie"].split(";")[0])
