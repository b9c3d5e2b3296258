"""Writes src/sql/catalog/pgcatalog/facts/: the part of PostgreSQL's catalog that is the same in every database.

    postgres_facts.py "host=127.0.0.1 user=postgres dbname=template1"

The server has to be PostgreSQL 15, and the database as `initdb` made it. Only names and numbers are taken, no prose and
no code. A file has a line of column names, a line with each column's most common value, and then a line for each row.
Tabs divide the values. An empty one is the most common value, \\N is NULL, \\E is empty, and commas divide a list.
"""

import collections
import pathlib
import sys

import psycopg
from psycopg.sql import SQL, Identifier

FOLDER = pathlib.Path(__file__).parents[1] / "src/sql/catalog/pgcatalog/facts"

# The tables whose rows are kept, and which of them.
TABLES = {
    "pg_aggregate": "true",
    "pg_am": "true",
    "pg_amop": "true",
    "pg_amproc": "true",
    "pg_cast": "true",
    # The others come from the operating system.
    "pg_collation": "collname IN ('default', 'C', 'POSIX', 'ucs_basic')",
    "pg_language": "NOT lanispl",
    "pg_namespace": "true",
    "pg_opclass": "true",
    "pg_operator": "true",
    "pg_opfamily": "true",
    "pg_proc": "probin IS NULL",
    "pg_range": "true",
    "pg_tablespace": "true",
    "pg_type": "true",
}
# Columns that are not taken as they are.
CHANGED = {
    "nspowner": "10",
    "prosrc": "CASE WHEN prolang = 12 THEN prosrc ELSE '' END",
    "typdefault": "NULL",
}
ADDED = {"pg_type": ", format_type(oid, NULL) AS sql_name"}
LEFT_OUT = ("aclitem[]", "pg_node_tree")

RELATIONS = """
    SELECT c.oid, relname, relnamespace, relkind, reltype, relisshared,
        array_agg(concat_ws(' ', attname, atttypid, attnotnull::int) ORDER BY attnum) AS columns
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum > 0
    WHERE relkind IN ('r', 'v') GROUP BY c.oid ORDER BY c.oid"""
KEYWORDS = "SELECT word, catcode, barelabel, catdesc, baredesc FROM pg_get_keywords() ORDER BY word"


def expression(name: str, type_name: str) -> str:
    conversions = {"regproc": "::oid", "real": "::int", "oidvector": "::oid[]"}
    return f"{CHANGED.get(name, name + conversions.get(type_name, ''))} AS {name}"


def query_of(database: psycopg.Connection, table: str) -> SQL:
    columns = database.execute(
        "SELECT attname, atttypid::regtype::text FROM pg_attribute"
        " WHERE attrelid = %s::regclass AND attnum > 0 ORDER BY attnum",
        [table],
    )
    listed = ", ".join(expression(*column) for column in columns if column[1] not in LEFT_OUT) + ADDED.get(table, "")
    return SQL(f"SELECT {listed} FROM {{}} WHERE {TABLES[table]} ORDER BY 1").format(Identifier(table))


def text_of(value) -> str:
    if value is None:
        return "\\N"
    if isinstance(value, list):
        assert not any("," in str(item) for item in value), value
        value = ",".join(map(str, value))
    text = str(int(value)) if isinstance(value, bool) else str(value)
    assert not set(text) & set("\t\n\\"), text
    return text or "\\E"


def write(name: str, answer: psycopg.Cursor) -> None:
    rows = [[text_of(value) for value in row] for row in answer]
    common = [collections.Counter(column).most_common(1)[0][0] for column in zip(*rows)]
    # The first value is always written, so that no line is empty.
    rows = [[row[0], *("" if value == usual else value for value, usual in zip(row[1:], common[1:]))] for row in rows]
    lines = [[column.name for column in answer.description], common, *rows]
    (FOLDER / f"{name}.tsv").write_text("".join("\t".join(line).rstrip("\t") + "\n" for line in lines))


def main() -> None:
    with psycopg.connect(sys.argv[1]) as database:
        assert database.info.server_version // 10000 == 15, "the server is not PostgreSQL 15"
        assert not database.execute("SELECT FROM pg_type WHERE oid >= 16384").fetchall(), "the database is not new"
        for table in TABLES:
            write(table, database.execute(query_of(database, table)))
        write("relations", database.execute(RELATIONS))
        write("keywords", database.execute(KEYWORDS))


if __name__ == "__main__":
    main()
