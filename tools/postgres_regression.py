"""Counts the statements of PostgreSQL's regression files that DLog answers as PostgreSQL does.

    postgres_regression.py POSTGRESQL DLOG FILE...

The first two are connection strings, and the files are those of src/test/regress/sql in PostgreSQL's
source. Both databases must be empty, and may be changed in any way. Files run in the given order:
later ones need the tables of test_setup.sql. Answers are the same if they have the same rows, in any
order unless the statement has ORDER BY, or if both are errors. With DIFFERENCES=1 the others are shown.
"""

import os
import pathlib
import re
import sys
from collections.abc import Iterator

import psycopg
from psycopg import pq

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "tests" / "support"))
from sql_results import rows_of

TOKEN = re.compile(
    r"""--[^\n]* | /\*.*?\*/ | ^\\[^\n]* | \b[eE]'(?:[^'\\]|\\.|'')*' | '[^']*' | "[^"]*" | (\$\w*\$).*?\1 | .""",
    re.VERBOSE | re.DOTALL | re.MULTILINE,
)
# Plans are each server's own, and COPY needs files or psql.
LEFT_OUT = re.compile(r"(explain|copy)\b", re.IGNORECASE)


def statements(text: str) -> Iterator[str]:
    """Without psql's commands and the rows of COPY."""
    text = re.sub(r"(?ims)^copy [^;]*from stdin[^;]*;.*?^\\\.$", "", text)
    parts: list[str] = []
    for match in TOKEN.finditer(text):
        token = match.group()
        if token == ";":
            statement, parts = "".join(parts).strip(), []
            if statement and not LEFT_OUT.match(statement):
                yield statement
        elif len(token) == 1 or not token.startswith(("--", "/*", "\\")):
            parts.append(token)


class Server:
    def __init__(self, address: str):
        self.address = address
        self.connection = self.connect()

    def connect(self) -> psycopg.Connection:
        return psycopg.connect(self.address, autocommit=True, options="-c statement_timeout=5s -c timezone=UTC")

    def ask(self, statement: str) -> tuple[str | None, list]:
        """The error's message, or the rows."""
        result = self.connection.pgconn.exec_(statement.encode())
        if self.connection.pgconn.status != pq.ConnStatus.OK:
            self.connection = self.connect()
        if result.status == pq.ExecStatus.FATAL_ERROR:
            return result.error_message.decode(errors="replace").partition("\n")[0], []
        rows = rows_of(result)
        return None, rows if re.search(r"(?i)\border\s+by\b", statement) else sorted(rows, key=repr)


def count(addresses: list[str], file: pathlib.Path) -> tuple[int, int, int]:
    """All statements, those with the same answer, and those of them that both refuse."""
    servers = [Server(address) for address in addresses]
    total = same = refused = 0
    for statement in statements(file.read_text(errors="replace")):
        (their_error, theirs), (our_error, ours) = (server.ask(statement) for server in servers)
        is_same = (their_error is None) == (our_error is None) and theirs == ours
        total, same, refused = total + 1, same + is_same, refused + (is_same and our_error is not None)
        if not is_same and os.environ.get("DIFFERENCES"):
            print(f"  {statement!r:.300}\n    PostgreSQL: {their_error or theirs!s:.200}")
            print(f"    DLog: {our_error or ours!s:.200}")
    for server in servers:
        server.connection.close()
    return total, same, refused


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    counts = []
    for file in map(pathlib.Path, sys.argv[3:]):
        counts.append(count(sys.argv[1:3], file))
        print(f"{file.stem}: {counts[-1][1]} of {counts[-1][0]}", flush=True)
    total, same, refused = map(sum, zip(*counts))
    print(f"{same} of {total} statements have the same answer; for {refused} of them it is an error")


if __name__ == "__main__":
    main()
