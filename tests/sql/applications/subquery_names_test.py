"""Names in subqueries mean what they mean in PostgreSQL. A name that binds to the wrong query raises no error."""

import contextlib

import psycopg
import pytest
from node import Node
from postgresql import PostgreSql
from sql_clients import connect
from sql_results import answer

TABLES = """
CREATE TABLE a (id INT PRIMARY KEY, n INT, "Tag" TEXT); INSERT INTO a VALUES (1, 10, 'x'), (2, 9, 'y'), (3, 1, 'z');
CREATE TABLE b (id TEXT, k INT); INSERT INTO b VALUES ('1', 10), ('7', 1)"""

RESULTS = {
    # The outputs of derived tables.
    "SELECT id FROM a WHERE id IN (SELECT id FROM (SELECT id::INT FROM b) s)": "1",
    "WITH w AS (SELECT id::INT FROM b) SELECT id FROM a WHERE id IN (SELECT id FROM w)": "1",
    "SELECT id FROM a WHERE id IN (SELECT id FROM (SELECT id::INT FROM b UNION SELECT 2) s) ORDER BY 1": "1;2",
    "SELECT id FROM a WHERE id IN (SELECT id FROM (SELECT k.*, id::INT FROM b, (SELECT 0) k) s)": "1",
    "SELECT (SELECT s.n FROM (SELECT n::BIGINT) s) FROM a ORDER BY id": "10;9;1",
    "SELECT n FROM a NATURAL JOIN (SELECT id::INT FROM b) s": "10",
    "SELECT count, max FROM (SELECT count(*), max(n) FROM a) s": "3|10",
    "SELECT row_to_json(s) FROM (SELECT count(*), coalesce(min(n), 0) FROM a) s": '{"count":3,"coalesce":1}',
    'SELECT (SELECT row_to_json(s) FROM (SELECT ID, a."Tag", n::VARCHAR(1) FROM a WHERE id = 1) s)':
        '{"id":1,"Tag":"x","n":"1"}',
    "SELECT row_to_json(v), column2 FROM (VALUES (1, 2)) v (x)": '{"x":1,"column2":2}|2',
    # Such a name does not hide an input column.
    "SELECT * FROM (SELECT n::TEXT FROM a WHERE n > 2 GROUP BY n HAVING n < 10) s": "9",
    "SELECT * FROM (SELECT n::TEXT FROM a ORDER BY -n LIMIT 1) s": "10",
    "SELECT * FROM (SELECT n::TEXT, rank() OVER (ORDER BY n) FROM a) s WHERE rank = 3": "10|3",
    "SELECT (SELECT max FROM (SELECT max(k) FROM b WHERE k < max) s) FROM (SELECT 5 AS max) o": "1",
    # In WHERE, an alias does not hide a column of an outer query.
    "SELECT (SELECT k AS n FROM b WHERE k = n LIMIT 1) FROM a ORDER BY id": "10;NULL;1",
    "SELECT a.id, s.n FROM a, LATERAL (SELECT k AS n FROM b WHERE k = n) s ORDER BY 1": "1|10;3|1",
    "SELECT id FROM a WHERE EXISTS (SELECT k AS n FROM b WHERE k = n UNION SELECT 1 WHERE false) ORDER BY 1": "1;3",
    "SELECT (SELECT -k AS k FROM b WHERE k > 0 ORDER BY k LIMIT 1)": "-10",
    "SELECT (SELECT -k AS k FROM b WHERE k > 0 UNION SELECT 0 ORDER BY k LIMIT 1)": "-10",
    # A name that is also an alias, but has only one meaning.
    "SELECT (SELECT -k AS n FROM b GROUP BY n ORDER BY n LIMIT 1) FROM a WHERE id = 1": "-10",
    "SELECT ARRAY(SELECT -k AS n FROM b ORDER BY n) FROM a WHERE id = 1": "{-10,-1}",
    "SELECT s.* FROM a, LATERAL (SELECT -k AS id, id || 'x' FROM b WHERE k = n) s ORDER BY 1": "-10|1x;-1|7x",
    "SELECT s.* FROM a, LATERAL (SELECT k AS n, (SELECT max(n) FROM a) FROM b WHERE k = 1) s WHERE id = 1": "1|10",
    "CREATE FUNCTION g(n INT) RETURNS BIGINT LANGUAGE sql AS 'SELECT n FROM (SELECT sum(n) AS n FROM a) s'": "",
    "SELECT g(1)": "20",
    "SELECT (SELECT col1 FROM (VALUES (1, 2)) v) FROM (SELECT 7 AS col1) s": "7",
    "WITH v AS (VALUES (1)) SELECT (SELECT col0 FROM v) FROM (SELECT 7 AS col0) s": "7",
    "SELECT column1, col1 FROM (VALUES (1)) v, (SELECT 2 AS col1) s": "1|2",
    "CREATE VIEW v (x, y) AS VALUES (1, 2)": "",
    "CREATE VIEW w AS SELECT * FROM (VALUES (1)) v, (SELECT count(*) FROM a) s": "",
    "SELECT y, column1, count FROM v, w": "2|1|3",
    # Keywords with a precision, and options of columns.
    "SELECT CURRENT_TIMESTAMP(3) = now()::TIMESTAMPTZ(3), LOCALTIMESTAMP(0) = now()::TIMESTAMP(0)": "t|t",
    "SELECT LOCALTIME(1) = LOCALTIME::TIME(1), CURRENT_TIME(2) = CURRENT_TIME::TIMETZ(2)": "t|t",
    "CREATE TABLE c (id INT PRIMARY KEY, at TIMESTAMPTZ DEFAULT CURRENT_TIMESTAMP(0))": "",
    "INSERT INTO c (id) VALUES (1) RETURNING at = now()::TIMESTAMPTZ(0)": "t",
    "ALTER TABLE c ALTER at SET (n_distinct = -0.02), ALTER at RESET (n_distinct)": "",
    # An output's alias neither hides a column of an outer query, nor is a column itself.
    "SELECT s.* FROM a, LATERAL (SELECT k AS n, n + 1 FROM b) s WHERE id = 2 ORDER BY 1": "1|10;10|10",
    "SELECT s.* FROM a, LATERAL (SELECT k AS n, (SELECT n + 1) FROM b) s WHERE id = 2 ORDER BY 1": "1|10;10|10",
    "SELECT s.* FROM a, LATERAL (SELECT b.*, k AS n FROM b WHERE k = n) s ORDER BY 1": "1|10|10;7|1|1",
    "SELECT (SELECT k AS n FROM b WHERE k = n ORDER BY n LIMIT 1) FROM a ORDER BY id": "10;NULL;1",
    "SELECT (SELECT max(k) AS n FROM b HAVING max(k) = n) FROM a ORDER BY id": "10;NULL;NULL",
    "SELECT (SELECT k AS n FROM b ORDER BY abs(k - n) LIMIT 1) FROM a ORDER BY id": "10;10;1",
    "SELECT (SELECT k AS n FROM b WHERE k = n UNION SELECT 5 ORDER BY 1 LIMIT 1) FROM a ORDER BY id": "5;5;1",
    "SELECT (SELECT count(*) FROM b c, (SELECT k AS n FROM b WHERE k = n) s) FROM a ORDER BY id": "2;0;2",
    "SELECT (SELECT (WITH w AS (SELECT k AS n, n + 1 AS m FROM b) SELECT max(m) FROM w)) FROM a ORDER BY id": "11;10;2",
    "SELECT s.* FROM a, LATERAL (SELECT k AS m, m + n FROM b) s": "error 42703",
    "SELECT (SELECT max(k) AS m FROM b HAVING m > n) FROM a": "error 42703",
    "SELECT s.* FROM a, (SELECT k AS n, n + 1 FROM b WHERE n = 1) s": "error 42703",
    "UPDATE a SET n = (SELECT max(k) AS n FROM b HAVING max(k) = n) WHERE id = 1 RETURNING n": "10",
    "DELETE FROM a WHERE EXISTS (SELECT max(k) AS n FROM b HAVING max(k) = n) RETURNING id": "1",
}


def results_of(connection: psycopg.Connection) -> dict[str, str]:
    connection.execute(TABLES)
    return {statement: answer(connection, statement) for statement in RESULTS}


def test_each_statement_has_the_result_that_it_has_on_postgresql():
    with Node() as node, connect(node) as sql:
        assert results_of(sql) == RESULTS


def test_an_alias_that_would_hide_a_parameter_is_rejected():
    body = "SELECT m FROM (SELECT 1 AS n, n + 1 AS m) s"
    with Node() as node, connect(node) as sql:
        assert answer(sql, f"CREATE FUNCTION f(n INT) RETURNS INT LANGUAGE sql AS '{body}'") == "error 42703"


@pytest.mark.full
def test_the_expected_results_are_those_of_postgresql(postgres_path):
    with contextlib.closing(PostgreSql(postgres_path)) as server, server.connect() as peer:
        assert results_of(peer) == RESULTS
