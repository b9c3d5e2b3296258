"""Shared code of the programs `*_steps.py`, which run in the applications' own Python environment.

Each program takes a phase as its argument: `first` on an empty database, and `again` on the database and in the working
directory that `first` has left. The variables of libpq name the server. The output must not depend on the server.
"""

import concurrent.futures
import os
import sys
from collections.abc import Callable

import psycopg

HOST, PORT, USER, DATABASE = (os.environ[f"PG{name}"] for name in ("HOST", "PORT", "USER", "DATABASE"))
URL = f"postgresql://{USER}@{HOST}:{PORT}/{DATABASE}"
CLIENTS = 4


def execute(sql: str) -> None:
    with psycopg.connect(URL, autocommit=True) as connection:
        connection.execute(sql)


def show(*queries: str) -> None:
    """Prints the column names and the rows of each query."""
    with psycopg.connect(URL, autocommit=True) as connection:
        for query in queries:
            cursor = connection.execute(query)
            print(query, [column.name for column in cursor.description], *cursor.fetchall(), sep="\n  ")


def concurrently(client: Callable[[int], object]) -> list:
    """Calls `client` with each client's number, in threads of their own, and returns the results in order."""
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(client, range(CLIENTS)))


def main(**phases: Callable[[], None]) -> None:
    phases[sys.argv[1]]()
    print("done")
