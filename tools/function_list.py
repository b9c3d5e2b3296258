"""Writes docs/reference/functions.md: the functions of PostgreSQL and of DuckDB, and what DLog does with each.

    function_list.py POSTGRESQL DLOG > docs/reference/functions.md

Both arguments are connection strings. tests/sql/postgres/functions_test.py checks that the page is true.
"""

import collections
import re
import sys
import textwrap

import duckdb
import psycopg

# Those that users call: not the code behind operators, casts, aggregates, indexes and triggers.
OF_POSTGRESQL = """
    SELECT DISTINCT proname FROM pg_proc p LEFT JOIN pg_description d ON d.objoid = p.oid
    WHERE pronamespace = 'pg_catalog'::regnamespace AND NOT 'internal'::regtype = ANY (proargtypes::oid[])
    AND prorettype::regtype::text !~ 'trigger|handler|cstring|internal'
    AND NOT 'cstring'::regtype = ANY (proargtypes::oid[])
    AND coalesce(description, '') !~ '^(implementation of|I/O|hash|less-equal|statistics:|for use by|deprecated)'
    AND coalesce(description, '') !~ 'RANGE support|^aggregate (transition|final|combine|inverse)'
    AND proname !~ '^(bt[^r]|btrecord|fmgr_)|_validator$|(larger|smaller)$|^numeric_|^d(exp|log|round|trunc)'
    AND proname !~ '^int.(inc|dec)|_transfn$' AND NOT EXISTS (SELECT FROM pg_type WHERE typname = proname)"""
# These have a syntax of their own, so they cannot be asked for by a plain call.
SYNTAX = {
    "cume_dist", "dense_rank", "extract", "fill", "first_value", "lag", "last_value", "lead", "nth_value", "ntile",
    "overlaps", "overlay", "percent_rank", "percentile_cont", "percentile_disc", "position", "rank", "rank_dense",
    "row_number", "unnest",
}
DIFFERENCES = {
    "exp": "Returns `double precision`, even for a `numeric` argument.",
    "avg ln log log10 pow power sqrt stddev stddev_pop stddev_samp var_pop var_samp variance":
        "A `numeric` result is [rounded](../guides/sql/postgresql-compatibility.md#precision-and-formatting).",
    "generate_series": "A `numeric` series needs a decimal literal or a cast among its arguments.",
    "bit_length ntile": "Integers are `bigint`.",
    "factorial": "Up to 33.",
    "lower upper": "Support all Unicode letters, although strings sort in byte order.",
    "sha256": "Also accepts `text`, and then returns hexadecimal `text`, as in DuckDB.",
    "string_agg": "Does not accept `bytea`.",
    "array_fill": "Creates only one-dimensional arrays.",
    "pg_typeof": "Returns a string, and reports `text` for a `varchar`.",
}
OWN = {
    "blake3": "Returns the 32-byte BLAKE3 hash of a `bytea`, or of a `text` in UTF-8, as `bytea`. "
              "As for `md5`, an untyped literal is `text`.",
}
NO_HINT = "The error names a function with a similar name, if there is one."
INTRODUCTION = """\
# Functions

This reference lists all user-callable PostgreSQL 15 functions and all DuckDB functions, and whether DLog supports each.
See [PostgreSQL compatibility](../guides/sql/postgresql-compatibility.md#functions) for details.
`tools/function_list.py` generates this page.
"""


def refusal(dlog: psycopg.Connection, name: str) -> str | None:
    """None if the function is there. Else the hint of its error, which may be empty."""
    if name in SYNTAX:
        return None
    hint = ""
    calls = [f'"{name}"({", ".join(["NULL"] * count)})' for count in range(5)]
    for statement in [f"SELECT {call}" for call in calls] + [f"SELECT * FROM {call}" for call in calls[:2]]:
        # Only parsed and bound: some functions would change the session.
        result = dlog.pgconn.prepare(b"", statement.encode())
        message = (result.error_field(psycopg.pq.DiagnosticField.MESSAGE_PRIMARY) or b"").decode()
        if not re.search(rf"(?i)function (with name )?{re.escape(name)} does not exist", message):
            return None
        hint = hint or (result.error_field(psycopg.pq.DiagnosticField.MESSAGE_HINT) or b"").decode()
    return "" if hint.startswith("Did you mean") else hint


def of_duckdb() -> set[str]:
    rows = duckdb.sql("SELECT function_name FROM duckdb_functions() WHERE function_type <> 'pragma'").fetchall()
    return {name for (name,) in rows if re.fullmatch(r"(?!icu_collate_)[a-z]\w*", name)}


def listed(names) -> str:
    return ", ".join(f"`{name}`" for name in sorted(names))


def page(postgresql: psycopg.Connection, dlog: psycopg.Connection) -> str:
    theirs = {name for (name,) in postgresql.execute(OF_POSTGRESQL)}
    refusals = {name: refusal(dlog, name.lower()) for name in theirs | of_duckdb()}
    there = {name for name, hint in refusals.items() if hint is None}
    different = {name for names in DIFFERENCES for name in names.split()}
    by_hint = collections.defaultdict(list)
    for name in theirs - there:
        by_hint[refusals[name] or NO_HINT].append(name)

    def paragraph(names) -> str:
        return textwrap.fill(listed(names), 150) + "\n"

    def table(title: str, rows) -> str:
        lines = (f"| {listed(names)} | {text} |\n" for names, text in rows)
        return f"| functions | {title} |\n| --- | --- |\n" + "".join(lines)

    return "\n".join((
        INTRODUCTION,
        "## PostgreSQL-compatible functions\n",
        paragraph((theirs & there) - different),
        "## PostgreSQL functions with differences\n",
        table("difference", ((names.split(), text) for names, text in DIFFERENCES.items())),
        "## DuckDB functions\n",
        paragraph(there - theirs),
        "## DLog functions\n",
        table("description", (([name], text) for name, text in OWN.items())),
        "## Unsupported functions\n",
        "Calling one of these PostgreSQL functions fails with SQLSTATE 42883.\n",
        table("hint", sorted((sorted(names), hint) for hint, names in by_hint.items())),
        "These DuckDB functions are disabled because they read files or expose the server and other sessions:\n",
        paragraph(set(refusals) - there - theirs),
    ))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.stdout.write(page(*(psycopg.connect(address, autocommit=True) for address in sys.argv[1:])))
