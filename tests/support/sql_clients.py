"""Sessions of SQL on a node that asks nobody to sign in."""

import psycopg
from node import Node


def connect(node: Node, user: str = "ann", **options) -> psycopg.Connection:
    options = {"dbname": "dlog", "autocommit": True, **options}
    return psycopg.connect(host="127.0.0.1", port=node.postgres_port, user=user, **options)
