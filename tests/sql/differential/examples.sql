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

-- outer joins with conditions on both sides
SELECT * FROM t FULL JOIN u ON t.a = u.a AND t.id + u.id > 2;
SELECT * FROM u x FULL JOIN u y ON x.a = y.a AND x.b + y.b = 13 AND x.id < 3 FULL JOIN t ON t.id = x.id AND t.a + y.a > 1;
SELECT t.id, u.id, (SELECT count(*) FROM u v WHERE v.a = t.a OR v.b = u.b) FROM t FULL JOIN u ON t.a = u.a AND t.a + u.b > 6;
SELECT id, (SELECT count(u.id) + 10 * count(*) FROM t x LEFT JOIN u ON x.a = u.a AND x.id + u.id > 2 WHERE x.id <= t.id) FROM t;
SELECT id, (SELECT count(x.id) + 10 * count(*) FROM t x RIGHT JOIN u ON x.a = u.a AND x.id + u.id > 2 WHERE u.id <= t.id) FROM t;
UPDATE t SET a = 9 FROM t x FULL JOIN u ON x.a = u.a AND x.id + u.id > 4 WHERE x.id = t.id AND u.id IS NULL RETURNING t.id;

-- a WITH query that refers to an outer query
SELECT id, (WITH c AS (SELECT b FROM u WHERE u.a = t.a) SELECT (SELECT max(b) FROM c WHERE b > v.id) FROM u v WHERE v.id = 4) FROM t;
SELECT id, (WITH c AS (SELECT id FROM u WHERE a = length(name) - 2) SELECT count(*) FROM u WHERE id IN (SELECT id FROM c)) FROM t;
SELECT id, (WITH c AS (SELECT t.a AS n), d AS (SELECT n + 1 AS n FROM c)
    SELECT count(*) FROM u, c WHERE EXISTS (SELECT 1 FROM d WHERE d.n = u.id) AND c.n > 0) FROM t;
SELECT id, (WITH c(n) AS (SELECT name) SELECT (SELECT n || count(*) FROM c GROUP BY n) FROM (SELECT 'x' AS name) s) FROM t;
SELECT id, (WITH RECURSIVE c(n) AS (SELECT t.id UNION ALL SELECT n + 1 FROM c WHERE n < 3)
    SELECT count(*) FROM u WHERE u.id IN (SELECT n FROM c)) FROM t;
SELECT id, (WITH a AS (SELECT random() + t.id AS r), b AS (SELECT r FROM a) SELECT floor(r) FROM u, (TABLE b) s LIMIT 1) FROM t;
SELECT t.id, s.* FROM t, LATERAL (WITH c AS (SELECT b FROM u WHERE u.a = t.a)
    SELECT u.id, m FROM u, LATERAL (SELECT min(b) AS m FROM c WHERE b > u.b) l) s;

-- aggregates and times
SELECT string_agg(name, NULL ORDER BY id), string_agg(name, NULL::text ORDER BY id), string_agg(name, '-' ORDER BY id) FROM t;
SELECT sum(10 / (a - 1)) FILTER (WHERE a <> 1), count(*) FILTER (WHERE a = 1) FROM t;
SELECT sum((SELECT t.a)), sum((SELECT count(*) FROM u)) FROM t;
SELECT date_trunc('month', DATE '2020-02-20')::text, date_trunc('decade', DATE '2021-02-20' + id)::text FROM t;

-- renames under a materialized view
CREATE VIEW plain AS SELECT a, b FROM u;
CREATE MATERIALIZED VIEW totals AS SELECT a, sum(b)::int AS b, max(id) AS id FROM u GROUP BY a;
CREATE MATERIALIZED VIEW named AS SELECT name, b FROM t JOIN plain USING (a);
CREATE MATERIALIZED VIEW above AS SELECT count(*) AS n FROM totals WHERE a > 1;
ALTER TABLE u RENAME TO v;
ALTER TABLE v RENAME COLUMN b TO name;
ALTER TABLE t RENAME COLUMN name TO label;
ALTER MATERIALIZED VIEW totals RENAME TO sums;
INSERT INTO v VALUES (5, 2, 8), (6, 3, 9);
REFRESH MATERIALIZED VIEW sums;
REFRESH MATERIALIZED VIEW named;
REFRESH MATERIALIZED VIEW above;
TABLE sums;
TABLE named;
TABLE above;
DROP TABLE v;

-- any quoted name
CREATE TABLE "order details" ("line no" serial PRIMARY KEY, t int REFERENCES t, note text UNIQUE CHECK (note <> ''));
CREATE TABLE "заказы/2020 😀" AS SELECT * FROM t;
CREATE TYPE "day of ""week""" AS ENUM ('mon');
CREATE VIEW "who's there?" AS SELECT "order details".note, name, 'mon'::"day of ""week""" AS d FROM "order details" JOIN t ON t = id;
CREATE INDEX "by note & t" ON "order details" (note, t);
INSERT INTO "order details" (t, note) VALUES (1, 'a'), (2, 'b') RETURNING "order details"."line no";
INSERT INTO "order details" (note) VALUES ('a') ON CONFLICT (note) DO UPDATE SET t = "order details".t + 2;
UPDATE "order details" SET note = note || z.name FROM "заказы/2020 😀" z WHERE z.id = "order details".t;
SELECT relname, relkind FROM pg_class WHERE relnamespace = current_schema::regnamespace AND relname NOT LIKE '%key';
SELECT '"order details"'::regclass::text, currval('"order details_line no_seq"');
ALTER TABLE "order details" RENAME TO "a+b";
TABLE "who's there?";
TABLE "order details";
DROP INDEX "by note & t";
DROP TABLE IF EXISTS "заказы/2020 😀", "no such";
DROP TABLE "a+b" CASCADE;
CREATE SCHEMA a;
CREATE TABLE a.t (n int);
CREATE TABLE public.a_t AS SELECT 1 AS n;
CREATE TABLE public."x y" AS SELECT 2 AS n;
SET search_path = public;
CREATE TABLE "x,y" (n serial);
INSERT INTO "x,y" DEFAULT VALUES;
SELECT "x y".n FROM a_t, "x y" UNION ALL TABLE a.t UNION ALL TABLE "x,y";
CREATE TEMP TABLE "x y" AS SELECT 3 AS n;
TABLE "x y";
DROP TABLE "x y";
DROP TABLE a_t, "x y", "x,y";

-- a schema with materialized views can be renamed
CREATE SCHEMA before_rename;
CREATE TABLE before_rename.m (n int);
CREATE MATERIALIZED VIEW before_rename.a AS SELECT count(*) AS n FROM before_rename.m;
CREATE MATERIALIZED VIEW before_rename.z AS SELECT max(n) AS n FROM before_rename.m;
ALTER SCHEMA before_rename RENAME TO after_rename;
INSERT INTO after_rename.m VALUES (4);
REFRESH MATERIALIZED VIEW after_rename.a;
REFRESH MATERIALIZED VIEW after_rename.z;
TABLE after_rename.a UNION ALL TABLE after_rename.z;

-- a RANGE frame measures intervals by their length
CREATE TABLE spans (n int, i interval);
INSERT INTO spans VALUES (1, '1 month'), (2, '30 days'), (3, '29 days 25 hours'), (4, '1 month -2 days'), (5, '-1 day'),
  (6, '1 day -50 hours'), (7, NULL), (8, '720 hours'), (9, '1 year -300 days');
SELECT n, sum(n) OVER (ORDER BY i RANGE BETWEEN interval '1 day' PRECEDING AND interval '1 hour' FOLLOWING) FROM spans;
SELECT n, sum(n) OVER (ORDER BY i DESC RANGE BETWEEN interval '1 month' PRECEDING AND CURRENT ROW) FROM spans;
SELECT n, sum(n) OVER (ORDER BY i RANGE BETWEEN CURRENT ROW AND interval '2 days' FOLLOWING) FROM spans;
SELECT DISTINCT ON (n) n, generate_series(1, 1) FROM spans;

-- every kind of write respects GENERATED ALWAYS AS IDENTITY
CREATE TABLE ids (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int);
INSERT INTO ids OVERRIDING SYSTEM VALUE VALUES (7, 1);
INSERT INTO ids SELECT 8, 1 WHERE false;
INSERT INTO ids OVERRIDING SYSTEM VALUE VALUES (7, 2) ON CONFLICT (id) DO UPDATE SET id = 9;
MERGE INTO ids USING t ON ids.n = t.a WHEN NOT MATCHED THEN INSERT VALUES (t.id, t.a);
MERGE INTO ids USING t ON ids.n = t.a WHEN NOT MATCHED THEN INSERT OVERRIDING SYSTEM VALUE VALUES (t.id, t.a);
MERGE INTO ids USING t ON ids.n = t.a WHEN MATCHED THEN UPDATE SET id = t.id;
WITH moved AS (UPDATE ids SET id = 1 RETURNING id) TABLE moved;
ALTER TABLE ids ALTER n TYPE text USING n || '!';
ALTER TABLE ids ALTER id DROP NOT NULL;
ALTER TABLE ids ALTER n DROP IDENTITY;
ALTER TABLE ids ALTER n SET GENERATED ALWAYS;
ALTER TABLE u ALTER b ADD GENERATED ALWAYS AS IDENTITY;
TABLE ids;

-- contradictory clauses of a definition are errors
CREATE TABLE c (a int DEFAULT 1 DEFAULT 2);
CREATE TABLE c (a int NULL NOT NULL);
CREATE TABLE c (a int GENERATED ALWAYS AS IDENTITY GENERATED ALWAYS AS IDENTITY);
CREATE TABLE c (a serial[]);
CREATE TABLE c (a serial(5));
CREATE DOMAIN d AS int DEFAULT 1 DEFAULT 2;
CREATE DOMAIN d AS int;
ALTER TYPE d ADD VALUE 'a';
CREATE SEQUENCE s;
ALTER TABLE s ADD a int;

-- a definition finds its objects behind qualifiers and temporary tables
CREATE SCHEMA rows_of;
CREATE TABLE rows_of.r AS SELECT 1 AS n;
CREATE FUNCTION first_row() RETURNS rows_of.r LANGUAGE sql AS 'SELECT * FROM rows_of.r';
SELECT n FROM first_row();
CREATE TYPE public.hue AS ENUM ('red');
CREATE TABLE public.painted (n int, h public.hue);
CREATE TEMP TABLE painted (h int);
DROP TYPE public.hue CASCADE;
INSERT INTO public.painted VALUES (1);
INSERT INTO painted VALUES (2);
TABLE public.painted UNION ALL TABLE painted;

-- the variance of values that are not finite is NaN
SELECT var_pop(x), stddev_pop(x), var_samp(x) FROM (VALUES ('inf'::float8)) v(x);
SELECT a, var_pop(x), stddev(x) FROM (VALUES (1, 1::float8), (1, 'inf'), (2, 'nan'), (3, 1e8 + 3), (3, 1e8 + 7)) v(a, x) GROUP BY a;
SELECT var_pop(x) FROM (VALUES (1e300::float8), (-1e300)) v(x);
SELECT id, variance(b::float8) OVER (ORDER BY id) FROM u;

-- lastval follows setval, and DISCARD forgets it
CREATE SEQUENCE one;
CREATE SEQUENCE other;
SELECT nextval('one'), setval('one', 7), setval('other', 9);
SELECT lastval();
DISCARD SEQUENCES;
SELECT lastval();
SELECT currval('one');

-- set-returning functions in keys, and the time fields of a date
SELECT id FROM t ORDER BY id, generate_series(1, 2);
SELECT id, generate_series(1, 2) FROM t ORDER BY generate_series(1, 2), id;
SELECT ARRAY(SELECT id FROM t ORDER BY generate_series(1, 2), id);
SELECT generate_series(1, 2), count(*) FROM t GROUP BY generate_series(1, 2);
SELECT extract(hour FROM date 'infinity');
SELECT date_part('hour', date '2020-08-11');

-- rows are sent as records
SELECT t, (SELECT t), ARRAY[t], ARRAY[row(id, name)] FROM t;
SELECT array_agg(t ORDER BY id) FROM t;
SELECT x.whole FROM (SELECT u AS whole FROM t LEFT JOIN u ON u.id = t.id + 2) x;
SELECT jsonb_each('{"a": [1, 2], "b": null}'), json_each_text('{"a": "b c"}');
SELECT ARRAY[1, 2]::int[2], ARRAY['1 2'::int2vector], to_json('pg_class'::regclass);
SELECT row_to_json(t, true), array_to_json(ARRAY[[1, 2], [3, 4]], true) FROM t;

-- VARIADIC
SELECT concat(VARIADIC ARRAY[id, a]), concat_ws(name, VARIADIC ARRAY[[id, a], [a, id]]) FROM t;
SELECT format('%s %L', VARIADIC ARRAY[name, NULL]), num_nulls(VARIADIC ARRAY[id, a]) FROM t;
SELECT format('x', VARIADIC NULL::int[]), concat(VARIADIC NULL::int[]), concat(VARIADIC '{}'::int[]);
SELECT jsonb_build_object(VARIADIC ARRAY['a', name]), json_build_array(VARIADIC ARRAY[id, a]) FROM t;
SELECT jsonb_extract_path_text('{"a": {"b": 1}}', VARIADIC '{a,b}');

-- relative times
SELECT date 'today' = current_date, 'now'::timestamptz = now(), date 'tomorrow' - date 'yesterday';
SELECT timestamp 'today 10:30' - current_date, 'now'::time = localtime, now() < 'tomorrow';
SELECT word::date - current_date FROM (VALUES ('Today'), (' yesterday')) v(word);
SELECT time 'today';
CREATE VIEW named_today AS SELECT id FROM t WHERE name <> 'today';
TABLE named_today;

-- date and time input
SELECT date 'J2451187', timestamptz 'J2451187.5-08', date '1999.008', date '990108', date '1999 08 Jan';
SELECT time '040506.5', timetz 'T040506-08', time '01:02'::interval, interval '-1 hour'::time;
SELECT timestamptz '2011-03-27 02:30 MSK', timestamptz '2016-05-01 02:45 VET';
SELECT date '4714-11-23 BC';
SELECT timestamp '2000-01-01' - interval '2483590 days';
SELECT interval '1 2' day to hour, interval '1 2:03' minute to second, interval '1-2' year to month AS x;
SELECT interval '1.235' second(2), interval(0) '1 day 1.5 sec' * 2, interval '1 day 2:03' hour;
SELECT interval '1 2' day to minute;

-- scalar functions
SELECT x % -1, x % 7 FROM (VALUES (-2147483648), (NULL), (9)) v(x);
SELECT gcd((-2147483648)::int, 0);
SELECT btrim('\x00610062'::bytea, '\x0062'), get_bit('\x0102'::bytea, 9), set_bit('\x00'::bytea, 1, 1);
SELECT substring('foobar' SIMILAR '%#"o_b#"%' ESCAPE '#'), regexp_match('aab', '^(a*){1,1}?(.*)$');
SELECT jsonb_set_lax('{"a": 1}', '{a}', NULL, null_value_treatment => 'delete_key');
SELECT * FROM generate_series(0.1, 1.0, 0.3);
SELECT generate_series(2.5, 0, -1);
SELECT '1e-400'::float8;
SELECT ('[1, 2]'::jsonb)[1:2];

-- OVERRIDING applies to its own INSERT
CREATE TABLE ids (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int, note text DEFAULT 'none');
INSERT INTO ids OVERRIDING USER VALUE VALUES (70, 1), (80, 2) RETURNING *;
INSERT INTO ids (n, id) OVERRIDING USER VALUE SELECT 3, 90 RETURNING *;
INSERT INTO ids OVERRIDING USER VALUE SELECT * FROM ids WHERE id = 1 RETURNING *;
MERGE INTO ids USING t ON false WHEN NOT MATCHED AND t.id = 1 THEN INSERT OVERRIDING SYSTEM VALUE VALUES (50, 5)
  WHEN NOT MATCHED THEN INSERT VALUES (50 + t.id, 6);
MERGE INTO ids USING t ON false WHEN NOT MATCHED AND t.id = 1 THEN INSERT OVERRIDING SYSTEM VALUE VALUES (50, 5)
  WHEN NOT MATCHED AND t.id = 2 THEN INSERT (id, n) OVERRIDING USER VALUE VALUES (60, 6);
MERGE INTO ids USING t ON true WHEN MATCHED THEN INSERT DEFAULT VALUES;
WITH kept AS (INSERT INTO ids OVERRIDING SYSTEM VALUE VALUES (51) RETURNING id) INSERT INTO ids SELECT id + 1 FROM kept;
PREPARE overriding AS INSERT INTO ids (id) OVERRIDING SYSTEM VALUE VALUES ($1);
EXECUTE overriding(99);
INSERT INTO ids VALUES (100, 1, 'direct');
SELECT CASE WHEN id >= 50 THEN id END, n, note FROM ids;
CREATE TEMP TABLE own_ids (id int GENERATED ALWAYS AS IDENTITY, free int GENERATED BY DEFAULT AS IDENTITY, n serial);
ALTER TABLE own_ids RENAME id TO renamed;
INSERT INTO own_ids VALUES (7, 7, 7);
INSERT INTO own_ids OVERRIDING SYSTEM VALUE VALUES (7, 7, 7);
INSERT INTO own_ids OVERRIDING USER VALUE VALUES (8, 8, 8);
UPDATE own_ids SET renamed = 9;
UPDATE own_ids SET free = free + 1;
TABLE own_ids;

-- subqueries in assignments
INSERT INTO t VALUES (1, 0, 'x'), (9, 0, 'y') ON CONFLICT (id) DO UPDATE SET a = (SELECT max(b) FROM u) RETURNING *;
INSERT INTO t VALUES (8, 1, 'x'), (2, 1, 'y'), (3, 2, 'z') ON CONFLICT (id)
  DO UPDATE SET name = t.name || (SELECT count(*) FROM u WHERE u.a = excluded.a AND u.id >= t.id) RETURNING *;
INSERT INTO t VALUES (1, 5, 'x'), (2, 4, 'y') ON CONFLICT (id) DO UPDATE SET a = 0 WHERE excluded.a IN (SELECT b FROM u);
INSERT INTO t VALUES (1, 5, 'x'), (2, 4, 'y') ON CONFLICT (id) DO UPDATE SET a = 1 WHERE t.a = ANY (ARRAY[2, 3]);
INSERT INTO t VALUES (1, 5, 'x'), (1, 4, 'y') ON CONFLICT (id) DO UPDATE SET a = (SELECT 1);
INSERT INTO t VALUES (1, 5, 'x') ON CONFLICT (id) DO UPDATE SET a = (SELECT b FROM u);
WITH given AS (SELECT 4 AS a, 'four' AS name)
  INSERT INTO t VALUES (3) ON CONFLICT (id) DO UPDATE SET (name, a) = (SELECT name, a FROM given);
INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET a = 1;
INSERT INTO t VALUES (1) ON CONFLICT (a) DO NOTHING;
TABLE t;
UPDATE t SET (a, name) = (SELECT b, 'u' || id FROM u WHERE u.a = t.id ORDER BY b DESC LIMIT 1);
UPDATE t SET (a, name) = (SELECT 1);
TABLE t;

-- comparisons of whole rows
INSERT INTO t VALUES (1, 1, 'ann'), (2, 9, 'bert'), (3, NULL, 'abe') ON CONFLICT (id)
  DO UPDATE SET a = excluded.a WHERE (t.*) IS DISTINCT FROM (excluded.*) RETURNING id;
SELECT x.id, x.* = y.*, ROW(x.*) = ROW(y.*), ROW(x.*, 1) < ROW(y.*, 2) FROM t x JOIN t y USING (id);
SELECT row_to_json(x) FROM t x(p, q);
SELECT t.id, x IS NULL, to_json(x) FROM t LEFT JOIN u x(p) ON p = t.id + 2;

-- ORDER BY USING, WITH TIES and an empty select list
SELECT id FROM u ORDER BY a USING >, b USING < NULLS FIRST;
SELECT array_agg(b ORDER BY b USING >) FROM u;
SELECT a FROM u ORDER BY a FETCH FIRST ROW WITH TIES;
SELECT -a AS a FROM u ORDER BY a FETCH FIRST 1 ROW WITH TIES;
SELECT a FROM u ORDER BY 1 DESC OFFSET 1 FETCH NEXT 1 ROWS WITH TIES;
SELECT a FROM u ORDER BY a FETCH FIRST 0 ROWS WITH TIES OFFSET 1;
SELECT count(*) FROM u GROUP BY b ORDER BY count(*) FETCH FIRST 2 ROWS WITH TIES;
SELECT id, (SELECT count(*) FROM (SELECT v.a FROM u v WHERE v.id >= t.id ORDER BY a FETCH FIRST 1 ROW WITH TIES) f) FROM t;
SELECT a FROM u FETCH FIRST 1 ROW WITH TIES;
SELECT id FROM t WHERE EXISTS (SELECT FROM u WHERE u.a = t.a GROUP BY u.a HAVING count(*) > 1);
SELECT EXISTS (SELECT WHERE false), NOT EXISTS (SELECT FROM t JOIN u USING (id));
CREATE VIEW clauses AS SELECT a FROM u WHERE EXISTS (SELECT FROM t) ORDER BY a USING < FETCH FIRST 1 ROW WITH TIES;
TABLE clauses;

-- hypothetical-set aggregates and frames
SELECT a, rank(6) WITHIN GROUP (ORDER BY b), dense_rank(7) WITHIN GROUP (ORDER BY b DESC),
  percent_rank(NULL::int) WITHIN GROUP (ORDER BY b), cume_dist(1, 6) WITHIN GROUP (ORDER BY a, b NULLS FIRST) FROM u GROUP BY a;
SELECT dense_rank(3) WITHIN GROUP (ORDER BY a), rank(3) WITHIN GROUP (ORDER BY a) FILTER (WHERE id > 1) FROM u;
SELECT rank(1, 2) WITHIN GROUP (ORDER BY a) FROM u;
SELECT id, sum(id) OVER (ORDER BY b RANGE BETWEEN 1 PRECEDING AND 2147483647 FOLLOWING) FROM u;
SELECT id, sum(id) OVER (ORDER BY b::bigint DESC RANGE 9223372036854775807 PRECEDING) FROM u;
SELECT id, sum(id) OVER (ORDER BY timestamp '2020-01-01' + id * interval '1 day' RANGE '2 days' PRECEDING) FROM u;
SELECT sum(id) OVER (GROUPS 1 PRECEDING) FROM u;

-- queries that PostgreSQL rejects
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t LEFT JOIN r ON n = id WHERE n < 3) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LEFT JOIN t ON n = id WHERE n < 3) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT x.n + y.n FROM r x, r y WHERE x.n < 3) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT id FROM t WHERE id - 1 IN (TABLE r)) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION (SELECT 2 EXCEPT TABLE r)) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION (WITH r AS (SELECT 2) SELECT * FROM r UNION TABLE r)) TABLE r;
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 0.5 FROM r WHERE n < 3) TABLE r;
WITH w(x, y) AS (SELECT 1) TABLE w;
SELECT a FROM t UNION SELECT b FROM u ORDER BY b;
SELECT 1 FROM t, t;
CREATE SCHEMA beside;
CREATE TABLE beside.t (id int);
SELECT 1 FROM t, beside.t;
UPDATE t SET a = 1 FROM u t;
SELECT DISTINCT ON (a) id FROM u ORDER BY b, a;
SELECT DISTINCT ON (a, b) a, b FROM u ORDER BY a, id, b;
SELECT DISTINCT ON (a, b) u.a AS x, b FROM u ORDER BY 2, x, id, a;
SELECT DISTINCT ON (name, a) name FROM t ORDER BY t.name;
SELECT id FROM t WHERE id::bigint = true;
SELECT 1 FROM t JOIN u ON (t.a > 1) = u.a;
SELECT id FROM t WHERE (a > 1)::int = 1::bigint;
SELECT a FROM t GROUP BY a HAVING EXISTS (SELECT 1 FROM u WHERE sum(t.id + u.id) = u.b);
SELECT a FROM t GROUP BY a HAVING EXISTS (SELECT 1 FROM u WHERE sum(t.id) = u.a);
SELECT coalesce(generate_series(1, 2), 0);
SELECT CASE WHEN id > 1 THEN unnest(ARRAY[1, 2]) END FROM t;
SELECT min(generate_series(1, 2)) OVER ();
VALUES (generate_series(1, 2));

-- READ ONLY and advisory locks end with their savepoint
BEGIN;
SAVEPOINT one;
SET TRANSACTION READ ONLY;
RELEASE one;
SHOW transaction_read_only;
DELETE FROM t WHERE id = 1;
SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_lock(4);
SAVEPOINT one;
SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2), pg_try_advisory_xact_lock(4);
SAVEPOINT two;
SELECT pg_try_advisory_xact_lock_shared(3), pg_try_advisory_lock(5);
RELEASE two;
ROLLBACK TO one;
SELECT objid FROM pg_locks WHERE locktype = 'advisory';
COMMIT;
SELECT objid FROM pg_locks WHERE locktype = 'advisory';
SELECT pg_advisory_unlock_all();

-- a sequence is read like a table, and depends on no dropped object
CREATE SEQUENCE used;
CREATE SEQUENCE "Un used";
SELECT * FROM used;
SELECT nextval('used');
SELECT last_value, is_called FROM used WHERE is_called;
SELECT sequencename, last_value FROM pg_sequences WHERE schemaname = current_schema();
UPDATE used SET last_value = 5;
DELETE FROM used;
ALTER SEQUENCE used RENAME TO renamed;
SELECT lastval();
CREATE TEMP TABLE numbered (id serial, n int DEFAULT nextval('renamed'));
DROP SEQUENCE numbered_id_seq;
DROP SEQUENCE renamed;
DROP SEQUENCE renamed CASCADE;
SELECT lastval();
BEGIN;
DROP TABLE numbered;
CREATE TEMP SEQUENCE undone;
ROLLBACK;
SELECT nextval('undone');
INSERT INTO numbered DEFAULT VALUES RETURNING *;
DROP TABLE numbered;
SELECT nextval('numbered_id_seq');
CREATE TABLE identified (id int GENERATED ALWAYS AS IDENTITY);
ALTER SEQUENCE identified_id_seq OWNED BY NONE;

-- the types of a foreign key stay comparable
CREATE TABLE inexact (id numeric REFERENCES t);
CREATE TABLE child (id smallint REFERENCES t);
ALTER TABLE child ALTER id TYPE text;
ALTER TABLE child ALTER id TYPE bigint;
CREATE TABLE parent (id int UNIQUE, other int REFERENCES parent (id));
ALTER TABLE parent ALTER id TYPE text;
ALTER TABLE parent ALTER id TYPE text, ALTER other TYPE text;
ANALYZE t (a, missing);

-- functions have options and parameters
CREATE FUNCTION largest(n int, OUT m int, more text[] DEFAULT NULL) LANGUAGE sql AS 'SELECT max(a) FROM t';
UPDATE t SET a = largest(1) + 1 WHERE id = 1 RETURNING a;
INSERT INTO t VALUES (4, largest(1) + 1, 'new') RETURNING a;
UPDATE u SET a = largest(1) RETURNING a;
ALTER FUNCTION largest STABLE PARALLEL SAFE COST 5 LEAKPROOF;
UPDATE t SET a = largest(1) + 1 RETURNING a;
ALTER FUNCTION largest(int, text[]) RETURNS NULL ON NULL INPUT RESTRICT;
SELECT largest(1), provolatile, proparallel, proisstrict, proleakproof FROM pg_proc WHERE proname = 'largest';
SELECT ordinal_position, parameter_mode, parameter_name, data_type, udt_name FROM information_schema.parameters
    WHERE specific_schema = current_schema();
CREATE FUNCTION twice() RETURNS int LANGUAGE sql AS 'SELECT 1' RETURN 2;
CREATE FUNCTION parsed() RETURNS int LANGUAGE sql AS 'SELECT name FROM t';

-- the catalogs list domains and prepared statements
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE counted (n positive);
SELECT domain_name, table_name, column_name FROM information_schema.column_domain_usage WHERE table_schema = current_schema();
SELECT domain_name, constraint_name FROM information_schema.domain_constraints WHERE domain_schema = current_schema();
SELECT domain_name, udt_name FROM information_schema.domain_udt_usage WHERE domain_schema = current_schema();
PREPARE listed (int) AS SELECT $1;
SELECT statement, from_sql FROM pg_prepared_statements WHERE name = 'listed';

-- COPY quotes the columns that it is told to
COPY t TO STDOUT CSV FORCE QUOTE id, a ESCAPE '|';
COPY (SELECT a, name FROM t) TO STDOUT (FORMAT csv, HEADER, FORCE_QUOTE *);
COPY t (id) TO STDOUT (FORMAT csv, FORCE_QUOTE (a));
COPY t TO STDOUT (FORCE_QUOTE (a));

-- spellings that the engine's grammar lacks
SELECT pg_catalog.abs(-a) OPERATOR(pg_catalog.+) 1, 'pg_catalog.x' AS "pg_catalog" FROM t ORDER BY 1;
SELECT 1 OPERATOR(pg_catalog.+) 2 OPERATOR(pg_catalog.*) 3, 2 * 3 OPERATOR(^) 2, 7 OPERATOR(/) 2, OPERATOR(-) 7 OPERATOR(%) 4;
CREATE TABLE sums (n int DEFAULT 1 OPERATOR(pg_catalog.+) 2 CHECK (n OPERATOR(pg_catalog.-) 1 > 0));
INSERT INTO sums DEFAULT VALUES RETURNING n;
SELECT relname FROM "pg_catalog".pg_class c WHERE c.oid OPERATOR(pg_catalog.=) 't'::pg_catalog.regclass;
SELECT name COLLATE pg_catalog.default FROM t WHERE name OPERATOR(pg_catalog.~) '^a' ORDER BY 1;
SELECT id FROM t WHERE name <> ALL ('{ann,"o''k"}') AND id = ANY ('{1, 2,NULL}');
SELECT 1 = ANY ('{}'), 2 <> ALL ('{3,NULL}'), 'a b' = ANY ('{"a b"}'), 3 = ANY ('{{1,2},{3,4}}');
SELECT 1 = ANY ('{1');
CREATE TABLE w (at timestamp CHECK (at > '2000-01-01'));
INSERT INTO w (at) VALUES ('2020-01-01');
SELECT at, (w.AT AT TIME ZONE 'UTC') AT TIME ZONE 'UTC' AS later FROM w WHERE at IS NOT NULL ORDER BY at;
CREATE VIEW latest AS SELECT max(at) AS at FROM w;
UPDATE w SET at = at + interval '1 day' RETURNING at;
TABLE latest;

-- a star over duplicate columns or a lateral function keeps its columns too
CREATE VIEW pairs AS SELECT count(*) AS n FROM (SELECT DISTINCT * FROM u, u AS twice) p;
CREATE VIEW series AS SELECT * FROM u, LATERAL (SELECT * FROM t, generate_series(1, u.a) g WHERE t.id = 1) l (x, y, z, g);
CREATE VIEW whole AS SELECT row_to_json(u)::text AS j, b FROM u;
INSERT INTO u VALUES (1, 1, 5);
ALTER TABLE u ADD c serial;
ALTER TABLE t ADD c int;
TABLE pairs;
TABLE series;
TABLE whole;
ALTER TABLE u RENAME b TO renamed;
TABLE pairs;
TABLE series;
TABLE whole;

-- a domain compares with an array literal
CREATE DOMAIN letter AS text CHECK (VALUE = ANY ('{a,"b''s"}'));
CREATE DOMAIN small AS int CHECK (VALUE <> ALL ('{7,8}'));
CREATE TABLE w (l letter, s small);
INSERT INTO w VALUES ('a', 1), ('b''s', 2);
INSERT INTO w VALUES ('c', 1);
INSERT INTO w VALUES ('a', 8);
TABLE w;
