CREATE TABLE Items (ID integer NOT NULL, "Name" character varying(10) DEFAULT 'none'::character varying NOT NULL, tags text[] DEFAULT '{}', made timestamp(6) with time zone DEFAULT CURRENT_TIMESTAMP) WITH (fillfactor = 100)
-- CREATE TABLE
INSERT INTO items (id) VALUES (1), (2), (2)
-- INSERT 0 3
ALTER TABLE ONLY public.items ADD CONSTRAINT items_key PRIMARY KEY (id)
-- ERROR 23505 could not create unique index "items_key"
TRUNCATE items
-- TRUNCATE TABLE
INSERT INTO items (id) VALUES (1), (2)
-- INSERT 0 2
ALTER TABLE ONLY public.items ADD CONSTRAINT items_key PRIMARY KEY (id)
-- ALTER TABLE
INSERT INTO items (id) VALUES (1)
-- ERROR 23505 duplicate key value violates unique constraint "items_key"
UPDATE items SET "Name" = 'pen' WHERE id = 1
-- UPDATE 1
ALTER TABLE items ADD COLUMN price numeric(6,2) DEFAULT 1.5 NOT NULL, ADD code text
-- ALTER TABLE
ALTER TABLE items ADD COLUMN size int NOT NULL
-- ERROR 23502 column "size" of relation "items" contains null values
ALTER TABLE items ADD COLUMN code text
-- ERROR 42701
ALTER TABLE items ADD COLUMN IF NOT EXISTS code text
-- ALTER TABLE
ALTER TABLE items ALTER COLUMN price DROP DEFAULT
-- ALTER TABLE
INSERT INTO items (id) VALUES (3)
-- ERROR 23502 null value in column "price" of relation "items" violates not-null constraint
ALTER TABLE items ALTER code SET NOT NULL
-- ERROR 23502 column "code" of relation "items" contains null values
UPDATE items SET code = (id * 11)::text
-- UPDATE 2
ALTER TABLE items ALTER code SET NOT NULL, ALTER price DROP NOT NULL, ADD CONSTRAINT has_code CHECK (code IS NOT NULL)
-- ALTER TABLE
ALTER TABLE items ALTER COLUMN code TYPE integer USING code::integer + 1
-- ALTER TABLE
ALTER TABLE items ALTER COLUMN id TYPE bigint USING id::bigint
-- ALTER TABLE
ALTER TABLE items ALTER COLUMN "Name" TYPE varchar(3)
-- ERROR 22001
ALTER TABLE items RENAME COLUMN code TO number
-- ALTER TABLE
ALTER TABLE items RENAME id TO item
-- ALTER TABLE
ALTER TABLE items ADD place serial UNIQUE
-- ALTER TABLE
SELECT item, "Name", tags, price, number, place > 0, made < now() FROM items ORDER BY 1
-- 1|pen|[]|1.50|12|True|True
-- 2|none|[]|1.50|23|True|True
COMMENT ON TABLE items IS 'it''s all'
-- COMMENT
COMMENT ON COLUMN public.items.price IS E'in\neuros'
-- COMMENT
SELECT obj_description('items'::regclass, 'pg_class'), col_description('items'::regclass, 5) = E'in\neuros'
-- it's all|True
COMMENT ON COLUMN items.nothing IS 'x'
-- ERROR 42703
CREATE INDEX by_price ON items (price DESC)
-- CREATE INDEX
CREATE INDEX by_price ON items (number)
-- ERROR 42P07
CREATE INDEX by_tags ON items (tags) WHERE price > 0
-- CREATE INDEX
ALTER INDEX by_price RENAME TO price_order
-- ALTER INDEX
DROP INDEX price_order, by_tags
-- DROP INDEX
DROP INDEX IF EXISTS price_order
-- DROP INDEX
CREATE TABLE parts (item bigint REFERENCES items, n int)
-- CREATE TABLE
INSERT INTO parts VALUES (1, 1), (1, 2)
-- INSERT 0 2
ALTER TABLE parts ADD COLUMN id bigserial PRIMARY KEY
-- ALTER TABLE
DELETE FROM parts WHERE n = 1
-- DELETE 1
ALTER TABLE items RENAME TO goods
-- ALTER TABLE
SELECT count(*) FROM items
-- ERROR 42P01
DELETE FROM goods WHERE item = 1
-- ERROR 23503 update or delete on table "goods" violates foreign key constraint "parts_item_fkey" on table "parts"
INSERT INTO goods (item, number) VALUES (3, 3) RETURNING place
-- 3
INSERT INTO parts (item) VALUES (3) RETURNING id
-- 3
ANALYZE goods
-- ANALYZE
VACUUM (ANALYZE) goods, parts
-- VACUUM
ANALYZE nothing
-- ERROR 42P01
BEGIN
-- BEGIN
CREATE TABLE drafts (id serial PRIMARY KEY, word text UNIQUE)
-- CREATE TABLE
INSERT INTO drafts (word) VALUES ('a')
-- INSERT 0 1
ALTER TABLE goods ADD COLUMN color text DEFAULT 'red', DROP COLUMN price
-- ALTER TABLE
DROP TABLE parts
-- DROP TABLE
SELECT color, count(*) FROM goods GROUP BY 1
-- red|3
ROLLBACK
-- ROLLBACK
SELECT * FROM drafts
-- ERROR 42P01
SELECT color FROM goods
-- ERROR 42703
SELECT count(price), (SELECT count(*) FROM parts) FROM goods
-- 2|2
BEGIN
-- BEGIN
CREATE TABLE history (rank int NOT NULL, script text)
-- CREATE TABLE
ALTER TABLE history ADD CONSTRAINT history_pk PRIMARY KEY (rank)
-- ALTER TABLE
CREATE INDEX history_script ON history (script)
-- CREATE INDEX
INSERT INTO history VALUES (1, 'first')
-- INSERT 0 1
DROP TABLE parts
-- DROP TABLE
CREATE TABLE parts (word text PRIMARY KEY)
-- CREATE TABLE
INSERT INTO parts VALUES ('new')
-- INSERT 0 1
COMMIT
-- COMMIT
SELECT * FROM history, parts
-- 1|first|new
CREATE TABLE wrong (a nothing)
-- ERROR 42704
CREATE TABLE wrong (a int, A text)
-- ERROR 42701
CREATE TABLE wrong (a int DEFAULT 'x')
-- ERROR 22P02
CREATE TABLE wrong (a int PRIMARY KEY, b int PRIMARY KEY)
-- ERROR 42P16
CREATE TABLE wrong (a int,, b int)
-- ERROR 42601
CREATE TABLE other.wrong (a int)
-- ERROR 3F000
DROP TABLE history, nothing
-- ERROR 42P01
DROP TABLE IF EXISTS history, nothing, parts, goods
-- DROP TABLE
CREATE TABLE pairs (id int PRIMARY KEY, u int UNIQUE, a int, b int)
-- CREATE TABLE
CREATE TABLE links (id int PRIMARY KEY, u int REFERENCES pairs (u))
-- CREATE TABLE
INSERT INTO pairs VALUES (1, 1, 10, NULL)
-- INSERT 0 1
INSERT INTO links VALUES (1, 1)
-- INSERT 0 1
ALTER TABLE pairs ALTER u TYPE bigint USING u + 1
-- ERROR 23503 insert or update on table "links" violates foreign key constraint "links_u_fkey"
INSERT INTO pairs (id, u) VALUES (1, 2) ON CONFLICT (u) DO NOTHING
-- ERROR 23505 duplicate key value violates unique constraint "pairs_pkey"
ALTER TABLE pairs DROP a
-- ALTER TABLE
ALTER TABLE pairs RENAME b TO a
-- ALTER TABLE
SELECT * FROM pairs
-- 1|1|None
DROP TABLE pairs, links
-- DROP TABLE
