-- Statements that DLog must answer as PostgreSQL does, and not with an error of its own. A blank line starts a new
-- script. Each has the tables of paired_scripts_test.py.

-- a write changes each row once
UPDATE t SET a = t.a + 1 FROM u WHERE u.a = t.a RETURNING t.id;
UPDATE t SET id = t.id + 10 FROM u WHERE u.a + 1 = t.a;
WITH gone AS (DELETE FROM t USING u WHERE u.a + 1 = t.a RETURNING t.*) SELECT count(*), sum(a) FROM gone;
BEGIN;
INSERT INTO t VALUES (7, 1, 'new'), (8, 1, 'newer');
DELETE FROM t USING u WHERE u.a = t.a RETURNING t.id;
COMMIT;
UPDATE u SET a = u.a + 1 FROM u AS other RETURNING u.id;
CREATE TEMP TABLE own AS SELECT * FROM u;
UPDATE own SET a = own.a + 1 FROM u RETURNING own.id;
DELETE FROM own USING u RETURNING own.id;
TABLE t;

-- volatile calls
CREATE SEQUENCE numbers;
SELECT id, nextval('numbers') FROM t ORDER BY id DESC;
SELECT id, nextval('numbers') + id FROM t ORDER BY a NULLS FIRST, id LIMIT 2;
SELECT nextval('numbers') FROM t ORDER BY 1 DESC;
SELECT count(DISTINCT (SELECT nextval('numbers') FROM t WHERE t.id = u.a)) FROM u;
SELECT count(DISTINCT (SELECT (SELECT random() + t.a + u.a) FROM t WHERE t.id = u.a)) FROM u;
SELECT id, CASE WHEN id = 1 THEN (SELECT nextval('numbers') FROM t WHERE t.id = u.a) END FROM u;
SELECT CASE WHEN id > 9 THEN (SELECT nextval('numbers')) END FROM u;
SELECT currval('numbers');
SELECT min(total) = sum(i) FROM (SELECT i, sum(i) OVER (PARTITION BY g) AS total
    FROM (SELECT 1 AS g, i FROM generate_series(1, 9999) i WHERE random() < 0.5) x) y;

-- subqueries under CASE
SELECT id, CASE WHEN a <> 1 THEN (SELECT id FROM u WHERE u.a = t.a) END FROM t;
SELECT id, coalesce(nullif(a = 1, false)::int, (SELECT 6 / (t.a - 1))) FROM t;
SELECT CASE WHEN false THEN (SELECT id FROM u) ELSE 0 END;
SELECT CASE WHEN id = 1 THEN (SELECT id FROM u) ELSE 0 END FROM t;

-- USING and NATURAL
SELECT * FROM t JOIN u USING (a);
SELECT * FROM t NATURAL FULL JOIN u;
SELECT * FROM t x, t y RIGHT JOIN u USING (a, id) WHERE x.id = 1;
SELECT * FROM t NATURAL JOIN (SELECT 1, 2) s;
SELECT * FROM t JOIN generate_series(1, 2) g (a) USING (a);
SELECT * FROM t JOIN jsonb_to_recordset('[{"z": 5, "a": 2}]') r (z int, a int) USING (a);
SELECT * FROM (t JOIN u USING (a)) j;

-- scopes
SELECT (SELECT c FROM (SELECT 0 AS a) x, (SELECT a AS c) y) FROM t;
SELECT (SELECT c FROM (SELECT 0 AS a) x, LATERAL (SELECT a AS c) y) FROM t;
SELECT (SELECT u.id AS name FROM u WHERE u.id = length(name) - 2) FROM t;
SELECT (SELECT count(*) FROM generate_series(1, 5) name (n) WHERE n < length(name)) FROM t;
SELECT * FROM t, (SELECT t.a) s;
SELECT (SELECT x.name FROM u x LIMIT 1) FROM t x;
SELECT a + 1 AS n FROM t WHERE n > 1;
SELECT a FROM (SELECT 1 AS a, 2 AS a) s;
SELECT * FROM repeat('ab', 2);

-- quoted names
SELECT "X", x, X FROM (SELECT 1 AS x, 2 AS "X") s;
SELECT "total" FROM (SELECT 1 AS Total) s;
SELECT id, -id AS "Name" FROM t ORDER BY name, id;
DELETE FROM "T";
UPDATE t SET "A" = 1;
INSERT INTO t ("ID") VALUES (9);
DROP TABLE IF EXISTS "T";
ALTER TABLE t DROP IF EXISTS "Name";
CREATE TABLE "Users" (id int);
DROP TABLE IF EXISTS users;
TABLE "Users";
TABLE "users";
TABLE t;

-- a later column does not change a view
CREATE VIEW lone AS SELECT name FROM t WHERE NOT EXISTS (SELECT 1 FROM u WHERE u.a = length(name) - 2);
CREATE VIEW pairs AS SELECT name, b FROM t NATURAL JOIN u;
CREATE VIEW parity AS SELECT a % 2 AS odd, count(*) FROM t GROUP BY odd;
CREATE MATERIALIZED VIEW totals AS SELECT b, count(name) AS n FROM t JOIN u ON t.id = u.a GROUP BY b;
ALTER TABLE u ADD name text;
ALTER TABLE t ADD b int, ADD odd int;
INSERT INTO u VALUES (9, 2, 9);
REFRESH MATERIALIZED VIEW totals;
TABLE lone;
TABLE pairs;
TABLE parity;
TABLE totals;

-- a view depends only on the columns that it uses
CREATE VIEW v AS SELECT id, a AS b FROM u;
ALTER TABLE u RENAME a TO z;
ALTER TABLE u DROP b;
TABLE v;

-- values
SELECT 32767.6::float8::smallint;
SELECT 32767.4::float8::smallint, 2.5::float8::int, (-2147483648.5)::float8::int;
SELECT '\xa1b2c3zz'::bytea;
SELECT count(*) FROM t WHERE id = ANY ('{2,5000000000}'::int8[]);
SELECT count(*) FROM t WHERE a = ANY ('{1.005}'::numeric[]) OR id > ALL ('{2}'::int[]);
SELECT regexp_replace('crème brûlée', '\W', '', 'g'), 'é' ~ '^[[:alpha:]]$', regexp_replace('é_-é', '[\W_]', '', 'g');
SELECT '10.0.0.9'::inet BETWEEN '10.0.0.1' AND '10.0.0.255';
SELECT v FROM unnest('{::1,10.0.0.9,10.0.0.10,10.0.0.10/8,9.0.0.0/24}'::inet[]) v ORDER BY v;
SELECT min(v), max(v) FROM unnest('{10.0.0.9,10.0.0.10}'::inet[]) v;

-- date_trunc is compared as it is written
CREATE TABLE times (at timestamp);
INSERT INTO times VALUES ('2024-01-15 12:30'), ('infinity'), ('-infinity'), (NULL);
SELECT count(*) FROM times WHERE date_trunc('day', at) <> '2024-01-15 12:30';
SELECT count(*) FROM times WHERE NOT date_trunc('day', at) = '2024-01-15 12:30';
SELECT count(*) FROM times WHERE date_trunc('day', at) = 'infinity';
SELECT count(*) FROM times WHERE '-infinity' >= date_trunc('day', at);
SELECT count(*) FROM times WHERE date_trunc('day', at) = '2024-01-15';
SELECT date_trunc('day', at) = '2024-01-15 12:30' FROM times;

-- a frame can begin or end far beyond the last row
SELECT id, count(*) OVER (ORDER BY id ROWS BETWEEN 9223372036854775807 FOLLOWING AND UNBOUNDED FOLLOWING) FROM t;
SELECT id, count(*) OVER (ORDER BY id ROWS BETWEEN 9223372036854775807 PRECEDING AND CURRENT ROW) FROM t;
