"""Many clients change one row."""

import itertools
import threading

import psycopg
from node import Node
from sql_clients import connect

CLIENTS = 4


def test_every_change_of_a_hot_row_gets_through(tmp_path):
    """Each statement runs again by itself, as long as others are quicker."""
    changes = 40
    with Node(tmp_path) as node:
        with connect(node) as connection:
            connection.execute("CREATE TABLE counters (id BIGINT PRIMARY KEY, count BIGINT)")
            connection.execute("INSERT INTO counters SELECT range, 0 FROM range(100)")
        ends = threading.Event()

        def change_others() -> None:
            with connect(node) as connection:
                for number in itertools.count():
                    if ends.is_set():
                        return
                    connection.execute("UPDATE counters SET count = count + 1 WHERE id = %s", (1 + number % 99,))

        failures: list[Exception] = []

        def count_up() -> None:
            try:
                with connect(node) as connection:
                    for _ in range(changes):
                        connection.execute("UPDATE counters SET count = count + 1 WHERE id = 0")
            except psycopg.Error as error:
                failures.append(error)

        other = threading.Thread(target=change_others)
        threads = [threading.Thread(target=count_up) for _ in range(CLIENTS)]
        for thread in (other, *threads):
            thread.start()
        for thread in threads:
            thread.join()
        ends.set()
        other.join()
        assert failures == []
        with connect(node) as connection:
            assert connection.execute("SELECT count FROM counters WHERE id = 0").fetchone() == (CLIENTS * changes,)
