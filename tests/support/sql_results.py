"""What a server of PostgreSQL's protocol answers, as text that two servers can be compared by."""

import psycopg
from psycopg import pq


def rows_of(result: pq.abc.PGresult) -> list[list[str | None]]:
    """The values as the server has printed them."""
    cells = [[result.get_value(row, column) for column in range(result.nfields)] for row in range(result.ntuples)]
    return [[None if cell is None else bytes(cell).decode(errors="replace") for cell in row] for row in cells]


def answer(connection: psycopg.Connection, statement: str) -> str:
    """One line: the rows with `;` between them and `|` between their values, or an error's SQLSTATE."""
    result = connection.pgconn.exec_(statement.encode())
    if result.status == pq.ExecStatus.FATAL_ERROR:
        return "error " + (result.error_field(pq.DiagnosticField.SQLSTATE) or b"without an answer").decode()
    rows = ("|".join("NULL" if cell is None else cell for cell in row) for row in rows_of(result))
    return ";".join(rows).replace("\n", "\\n")
