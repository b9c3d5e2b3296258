"""Sessions of SQL on a node that asks nobody to sign in."""

import pathlib

import psycopg
from node import Node


def connect(node: Node, user: str = "ann", **options) -> psycopg.Connection:
    options = {"dbname": "dlog", "autocommit": True, **options}
    return psycopg.connect(host="127.0.0.1", port=node.postgres_port, user=user, **options)


def copy_csv(connection: psycopg.Connection, table: str, file: pathlib.Path) -> None:
    """Loads a CSV file that has no header."""
    with connection.cursor() as cursor, file.open("rb") as rows:
        with cursor.copy(f"COPY {table} FROM STDIN WITH (FORMAT csv)") as copy:
            while piece := rows.read(1 << 20):
                copy.write(piece)
