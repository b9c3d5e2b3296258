-- Each line must give the same rows, or the same SQLSTATE, as in PostgreSQL.
CREATE SCHEMA a
CREATE SCHEMA a
CREATE SCHEMA IF NOT EXISTS a
CREATE SCHEMA "Big" AUTHORIZATION CURRENT_USER
CREATE SCHEMA pg_mine
CREATE SCHEMA b
CREATE TABLE nowhere.t (n INT)
SELECT * FROM nowhere.t
INSERT INTO nowhere.t VALUES (1)
DROP TABLE nowhere.t
DROP TABLE IF EXISTS nowhere.t
ALTER TABLE IF EXISTS nowhere.t RENAME TO u
DROP SCHEMA nowhere
DROP SCHEMA IF EXISTS nowhere CASCADE
CREATE TABLE t (id SERIAL PRIMARY KEY, v TEXT UNIQUE, n INT CHECK (n > 0))
CREATE TABLE a.t (id SERIAL PRIMARY KEY, v TEXT UNIQUE, n INT CHECK (n > 0))
CREATE TABLE b.t (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v TEXT, n INT REFERENCES a.t ON UPDATE CASCADE ON DELETE SET NULL)
CREATE TABLE "Big"."Mixed" AS SELECT 1 AS n
SELECT "Mixed".n, "Big"."Mixed".n FROM "Big"."Mixed"
INSERT INTO t (v, n) VALUES ('public', 1)
INSERT INTO a.t (v, n) VALUES ('a1', 1), ('a2', 2) RETURNING a.t.id, t.v
INSERT INTO b.t (v, n) VALUES ('b', 2) RETURNING *
INSERT INTO b.t (v, n) VALUES ('b', 9)
INSERT INTO a.t (id, v, n) VALUES (1, 'x', 5) ON CONFLICT (id) DO UPDATE SET n = t.n + excluded.n, v = t.v RETURNING t.n
INSERT INTO a.t AS x (id, v, n) VALUES (1, 'x', 5) ON CONFLICT (id) DO UPDATE SET n = x.n + 1 RETURNING x.n
SELECT t.v, a.t.n FROM a.t WHERE t.id = 1
SELECT a.t.* FROM a.t ORDER BY 1
SELECT a.t.v, b.t.v FROM a.t JOIN b.t ON a.t.id = b.t.n
SELECT a.t.v FROM a.t WHERE EXISTS (SELECT 1 FROM b.t WHERE b.t.n = a.t.id)
SELECT public.t.v, a.t.v FROM t, a.t WHERE public.t.id = a.t.id
SELECT t.v FROM a.t UNION SELECT t.v FROM b.t UNION SELECT t.v FROM t ORDER BY 1
UPDATE a.t SET n = t.n + 1 FROM b.t o WHERE o.n = t.id RETURNING t.n
CREATE INDEX same ON t (n)
CREATE INDEX same ON a.t (n)
CREATE INDEX same ON a.t (v)
CREATE INDEX IF NOT EXISTS same ON a.t (v)
CREATE INDEX ON b.t (n)
ALTER INDEX a.same RENAME TO other
COMMENT ON INDEX a.other IS 'x'
COMMENT ON COLUMN a.t.v IS 'y'
COMMENT ON CONSTRAINT t_pkey ON a.t IS 'z'
DROP INDEX a.same
DROP INDEX a.other, b.t_n_idx
ALTER TABLE a.t DROP CONSTRAINT t_n_check
SELECT nextval('a.t_id_seq'), nextval('t_id_seq'), currval('a.t_id_seq'::regclass)
SELECT setval(pg_get_serial_sequence('a.t', 'id'), 20)
-- The search path
SET search_path = a, public
SELECT current_schema(), current_schemas(true)::text
SELECT v FROM t ORDER BY 1
SELECT v FROM public.t
SELECT nextval('t_id_seq'), nextval('t_id' || '_seq'), nextval('public.t_id_seq'::regclass)
INSERT INTO public.t (v, n) VALUES ('default', 1) RETURNING id
CREATE TABLE public.tree (id INT PRIMARY KEY)
CREATE TABLE tree (id INT PRIMARY KEY, parent INT REFERENCES tree, at TIMESTAMP WITH TIME ZONE)
INSERT INTO tree VALUES (1, NULL, NULL), (2, 1, NULL)
WITH t AS (SELECT v || '!' AS v FROM t) SELECT v FROM t ORDER BY 1
WITH x AS (SELECT v FROM t), t AS (SELECT 'cte' AS v) SELECT * FROM x, t ORDER BY 1
WITH RECURSIVE t (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM t WHERE i < 3) SELECT sum(i)::int FROM t
SELECT (WITH t AS (SELECT 0) SELECT count(*) FROM t), (SELECT count(*) FROM t WHERE v LIKE 'a%')
SELECT extract(year FROM DATE '2020-01-01')::int, substring(v FROM id), trim(BOTH 'a' FROM v), v IS DISTINCT FROM v FROM t ORDER BY id
SELECT x.v, y.v, z.v FROM (t x JOIN t y USING (id)), LATERAL (SELECT v FROM t WHERE id = x.id) z ORDER BY 1
SELECT x.v, y.v FROM t x JOIN tree ON CASE WHEN x.id = 1 THEN true END, ONLY t y ORDER BY 1, 2
SELECT x.v, 1 AS from FROM t x, tree WHERE x.id = tree.id ORDER BY 1 FOR UPDATE OF x, tree
SELECT v FROM (TABLE t) AS x ORDER BY 1
MERGE INTO tree USING t ON t.id + 1 = tree.id WHEN MATCHED THEN UPDATE SET parent = NULL, at = NULL WHEN NOT MATCHED THEN INSERT (id) VALUES (t.id + 1)
DELETE FROM tree USING t, b.t AS o WHERE tree.id = t.id AND o.n = t.id RETURNING tree.id
SELECT id FROM tree ORDER BY 1
CREATE VIEW both_tables AS SELECT t.v FROM t UNION ALL SELECT v FROM public.t
CREATE TEMP TABLE t (v TEXT)
SELECT count(*) FROM t
SELECT count(*) FROM both_tables
DROP TABLE t
BEGIN
LOCK TABLE t, tree IN SHARE MODE
SET LOCAL search_path = b
SELECT v FROM t
SELECT v FROM a.both_tables ORDER BY 1
SELECT * FROM tree
ROLLBACK
PREPARE values_of_t AS SELECT v FROM t ORDER BY 1
EXECUTE values_of_t
SET search_path = 'b'
EXECUTE values_of_t
SET search_path = 'Mixed Case', b
SHOW search_path
SET search_path = nowhere
SELECT current_schema()
SELECT * FROM t
CREATE TABLE u (n INT)
DROP TABLE IF EXISTS t
SELECT set_config('search_path', '', false)
SELECT * FROM t
SELECT count(*) > 0 FROM pg_class
RESET search_path
SELECT count(*) FROM t
BEGIN
CREATE SCHEMA AUTHORIZATION CURRENT_USER
CREATE TABLE mine (n INT)
SELECT current_schema() = current_user, to_regclass('public.mine') IS NULL, count(*) FROM mine
ROLLBACK
-- Types and functions
CREATE TYPE a.mood AS ENUM ('low', 'high')
CREATE TYPE mood AS ENUM ('high', 'low')
CREATE FUNCTION a.size() RETURNS BIGINT LANGUAGE sql AS 'SELECT count(*) FROM a.t'
CREATE FUNCTION size() RETURNS BIGINT LANGUAGE sql AS 'SELECT -1'
SET search_path = a, public
CREATE TABLE feelings (id INT PRIMARY KEY, m mood)
INSERT INTO feelings VALUES (1, 'high'), (2, 'low')
SELECT id FROM feelings ORDER BY m
SELECT 'low'::mood < CAST('high' AS mood), 'low'::public.mood < 'high', size(), public.size()
SET search_path = b
SELECT size()
SELECT 'low'::mood
DROP TYPE IF EXISTS mood
RESET search_path
SELECT size(), a.size(), 'low'::mood::text
-- Moving and renaming
ALTER TABLE a.t SET SCHEMA b
ALTER TABLE a.t SET SCHEMA nowhere
ALTER TABLE a.t RENAME TO u
ALTER TABLE a.u SET SCHEMA b
ALTER TABLE a.u SET SCHEMA "Big"
INSERT INTO "Big".u (v) VALUES ('moved') RETURNING id
SELECT pg_get_serial_sequence('"Big".u', 'id')
SELECT v FROM a.both_tables ORDER BY 1
ALTER TABLE "Big".u SET SCHEMA a
ALTER TABLE a.u RENAME TO t
ALTER SCHEMA a RENAME TO b
ALTER SCHEMA a RENAME TO c
SELECT * FROM a.t
SELECT v FROM c.both_tables ORDER BY 1
INSERT INTO c.t (v) VALUES ('renamed') RETURNING id
INSERT INTO c.t (v) VALUES ('renamed')
INSERT INTO b.t (v, n) VALUES ('b', 99)
SELECT m::text FROM c.feelings WHERE m > 'low'::c.mood
-- What the parser drops, copies or respells
CREATE SCHEMA p
CREATE TABLE p.orders (x INT)
INSERT INTO p.orders VALUES (1)
SELECT CASE (SELECT orders.x FROM p.orders) WHEN 3 THEN 'c' WHEN 1 THEN 'inner' WHEN 2 THEN 'outer' END FROM (SELECT 2 x) orders
SELECT count(p.orders.*) FROM p.orders
SELECT p . orders . * FROM p.orders
CREATE TABLE p.Copy1 AS SELECT x AS "Copy1" FROM p.orders
SELECT * FROM p."copy1"
CREATE VIEW p.v AS TABLE /* a table */ p.orders UNION SELECT orders.x FROM /* the table */ p.orders
SELECT * FROM p.v
CREATE TYPE p.string AS ENUM ('z', 'a')
CREATE VIEW p.typed AS SELECT 'z'::p.string < CAST('a' AS p.string) AS less, p.string 'a'::text AS a
SELECT * FROM p.typed
SET search_path = p
WITH Orders AS (SELECT * FROM orders WHERE x = 2) SELECT count(*) AS "Orders" FROM Orders
WITH "Orders" AS (SELECT 5 AS x) SELECT x FROM Orders
RESET search_path
DROP SCHEMA p CASCADE
-- Dropping
BEGIN
CREATE SCHEMA undone
CREATE TABLE undone.t (n INT)
INSERT INTO undone.t VALUES (1)
SELECT * FROM undone.t
DROP SCHEMA c CASCADE
ROLLBACK
CREATE TABLE undone.t (n INT)
TRUNCATE c.tree, "Big"."Mixed"
ANALYZE c.t
CREATE VIEW outside AS SELECT v FROM c.t
CREATE FUNCTION c.one() RETURNS INT LANGUAGE sql RETURN 1
CREATE VIEW calling AS SELECT c.one()
DROP SCHEMA c
DROP SCHEMA c, "Big" CASCADE
SELECT * FROM outside
SELECT * FROM calling
INSERT INTO b.t (v, n) VALUES ('b', 99)
SELECT n.nspname, relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname IN ('public', 'a', 'b', 'c', 'Big') ORDER BY 1, 2
