"""psqlODBC's catalog functions, which Excel, Power BI and Tableau call, and its parameters and result descriptions."""

import datetime
import decimal
import os

import pyodbc
from application_steps import DATABASE, HOST, PORT, USER, execute, main

TABLES = (("public", "authors"), ("sales", "books"), ("sales", "cheap_books"))


def connect(options: str = "") -> pyodbc.Connection:
    return pyodbc.connect(f"Driver={os.environ['PSQLODBC']};Server={HOST};Port={PORT};Database={DATABASE};UID={USER};"
                          f"BoolsAsChar=0;{options}")


def report(call: str, cursor: pyodbc.Cursor, without: tuple[str, ...] = ()) -> None:
    names = [column[0].lower() for column in cursor.description]
    print(call, *([value for name, value in zip(names, row) if name not in without] for row in cursor), sep="\n  ")


def read_catalog() -> None:
    cursor = connect().cursor()
    report("tables", cursor.tables(tableType="TABLE,VIEW"))
    report("tables by pattern", cursor.tables(schema="sal%", table="%books"))
    report("types", cursor.getTypeInfo(pyodbc.SQL_INTEGER))
    for schema, table in TABLES:
        report(f"columns of {table}", cursor.columns(table, schema=schema), without=("table oid",))
        report("primary key", cursor.primaryKeys(table, schema=schema))
        report("indexes", cursor.statistics(table, schema=schema))
        report("imported keys", cursor.foreignKeys(foreignTable=table, foreignSchema=schema))
        report("exported keys", cursor.foreignKeys(table, schema=schema))
        report("row id", cursor.rowIdColumns(table, schema=schema))
    report("columns without a schema", cursor.columns("authors"), without=("table oid",))
    report("procedures", cursor.procedures(schema="sales"))
    report("procedure columns", cursor.procedureColumns("gross", schema="sales"))
    for options in ("", "UseDeclareFetch=1;Fetch=1"):
        cursor = connect(options).cursor()
        for schema, table in TABLES:
            cursor.execute(f"SELECT * FROM {schema}.{table} WHERE id > ? ORDER BY id", 0)
            # The last item is left out: on DLog, each column of a result is nullable (docs/limitations.md).
            print([column[:-1] for column in cursor.description])
            report(table, cursor)


def first() -> None:
    execute("""
        CREATE SCHEMA sales;
        CREATE TABLE authors (id serial PRIMARY KEY, email varchar(80) NOT NULL UNIQUE, born date, photo bytea,
                              is_active boolean DEFAULT true);
        CREATE TABLE sales.books (id bigint, edition smallint, author int REFERENCES authors ON DELETE CASCADE,
                                  title text, price numeric(8,2), weight float8, added timestamp(3), code char(4),
                                  PRIMARY KEY (id, edition));
        CREATE INDEX books_by_author ON sales.books (author, title DESC);
        CREATE VIEW sales.cheap_books AS SELECT id, title, price FROM sales.books WHERE price < 20;
        CREATE FUNCTION sales.gross(net numeric, rate integer) RETURNS numeric LANGUAGE sql
            AS 'SELECT net + rate';
        COMMENT ON TABLE authors IS 'People who write'""")
    with connect() as connection:
        cursor = connection.cursor()
        cursor.execute("INSERT INTO authors (email, born, photo) VALUES (?, ?, ?)", "zoë@example.org",
                       datetime.date(1980, 2, 29), b"\x00\xff")
        cursor.fast_executemany = True
        cursor.executemany("INSERT INTO sales.books VALUES (?, 1, 1, ?, ?, ?, ?, 'ab')", [
            (id, f"Volume {id}", decimal.Decimal("9.50") * id, id / 4, datetime.datetime(2026, 1, id, 12))
            for id in (1, 2, 3)])
    read_catalog()


def again() -> None:
    with connect() as connection:
        # The driver sets a savepoint before each statement, so the transaction survives an error.
        try:
            connection.execute("INSERT INTO authors (email) VALUES (?)", "zoë@example.org")
        except pyodbc.IntegrityError as error:
            print(error.args[0])
        print(connection.execute("UPDATE sales.books SET title = {fn UCASE(title)} WHERE added > {d '2026-01-02'}")
              .rowcount)
    read_catalog()


main(first=first, again=again)
