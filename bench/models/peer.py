"""An embedded database in a process of its own: peer.py duckdb|kuzu|oxigraph FOLDER. It speaks as Peer.java does."""

import csv
import pathlib
import sys


def open_duckdb(folder: pathlib.Path):
    import duckdb

    connection = duckdb.connect(folder / "tables.duckdb")
    connection.execute("SET enable_progress_bar = false")
    results = csv.writer(sys.stdout)

    def execute(statement: str) -> None:
        rows = connection.execute(statement).fetchall()
        results.writerow(column[0] for column in connection.description)
        results.writerows(rows)

    return execute


def open_kuzu(folder: pathlib.Path):
    import kuzu

    connection = kuzu.Connection(kuzu.Database(folder / "graph"))
    answers = csv.writer(sys.stdout)

    def answer(question: str) -> None:
        rows = connection.execute(question)
        answers.writerow(rows.get_column_names())
        answers.writerows(rows)

    return answer


def open_oxigraph(folder: pathlib.Path):
    import pyoxigraph

    store = pyoxigraph.Store(folder)

    def answer(question: str) -> None:
        if question.startswith("load "):
            store.bulk_load(path=question.removeprefix("load "))
        else:
            solutions = store.query(question)
            sys.stdout.write(solutions.serialize(format=pyoxigraph.QueryResultsFormat.CSV).decode())

    return answer


def main() -> None:
    openers = {"duckdb": open_duckdb, "kuzu": open_kuzu, "oxigraph": open_oxigraph}
    answer = openers[sys.argv[1]](pathlib.Path(sys.argv[2]))
    print(".", flush=True)
    for question in sys.stdin:
        answer(question.rstrip("\n"))
        print(".", flush=True)


if __name__ == "__main__":
    main()
