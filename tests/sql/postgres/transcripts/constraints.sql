CREATE TABLE people (id int PRIMARY KEY, email varchar(8) UNIQUE, age int CHECK (age >= 0), a int, b int, CONSTRAINT pair UNIQUE (a, b), CHECK (a < b))
-- CREATE TABLE
INSERT INTO people VALUES (1, 'a@x', 30, 1, 2), (2, NULL, NULL, 1, NULL), (3, NULL, 0, 1, NULL)
-- INSERT 0 3
INSERT INTO people (id, email) VALUES (4, 'a@x')
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
INSERT INTO people (id, email) VALUES (4, 'b@x'), (5, 'b@x')
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
INSERT INTO people (id, a, b) VALUES (4, 1, 2)
-- ERROR 23505 duplicate key value violates unique constraint "pair"
INSERT INTO people (id, age) VALUES (4, -1)
-- ERROR 23514 new row for relation "people" violates check constraint "people_age_check"
INSERT INTO people (id, a, b) VALUES (4, 2, 1)
-- ERROR 23514 new row for relation "people" violates check constraint "people_check"
INSERT INTO people (id, email) VALUES (4, 'too long@x')
-- ERROR 22001
UPDATE people SET email = 'a@x' WHERE id = 2
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
UPDATE people SET email = 'a@x'
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
UPDATE people SET age = age - 1
-- ERROR 23514 new row for relation "people" violates check constraint "people_age_check"
UPDATE people SET email = 'new@x' WHERE id = 1
-- UPDATE 1
UPDATE people SET email = 'a@x' WHERE id = 2
-- UPDATE 1
INSERT INTO people (id, email, age) VALUES (9, 'a@x', 5) ON CONFLICT (email) DO UPDATE SET age = excluded.age RETURNING id, age
-- 2|5
INSERT INTO people (id, email) VALUES (10, 'a@x'), (11, NULL), (12, NULL), (1, 'z') ON CONFLICT DO NOTHING
-- INSERT 0 2
BEGIN
-- BEGIN
DELETE FROM people WHERE id = 2
-- DELETE 1
INSERT INTO people (id, email) VALUES (13, 'a@x')
-- INSERT 0 1
INSERT INTO people (id, email) VALUES (14, 'a@x')
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
ROLLBACK
-- ROLLBACK
INSERT INTO people (id, email) SELECT n, n::text FROM generate_series(100, 3000) AS g(n)
-- INSERT 0 2901
INSERT INTO people (id, email) SELECT n + 5000, n::text FROM generate_series(3000, 3200) AS g(n)
-- ERROR 23505 duplicate key value violates unique constraint "people_email_key"
CREATE UNIQUE INDEX by_lower ON people (lower(email)) WHERE age IS NULL
-- CREATE INDEX
INSERT INTO people (id, email) VALUES (20, 'Q'), (21, 'q')
-- ERROR 23505 duplicate key value violates unique constraint "by_lower"
INSERT INTO people (id, email, age) VALUES (20, 'Q', NULL), (21, 'q', 1)
-- INSERT 0 2
DROP INDEX by_lower
-- DROP INDEX
DROP INDEX pair
-- ERROR 2BP01
ALTER TABLE people DROP CONSTRAINT pair
-- ALTER TABLE
INSERT INTO people (id, a, b) VALUES (22, 1, 2)
-- INSERT 0 1
ALTER TABLE people ADD UNIQUE (a, b)
-- ERROR 23505 could not create unique index "people_a_b_key"
ALTER TABLE people ADD CHECK (id < 10)
-- ERROR 23514 check constraint "people_id_check" of relation "people" is violated by some row
ALTER TABLE people ADD CHECK (id < 10) NOT VALID
-- ALTER TABLE
INSERT INTO people (id) VALUES (23)
-- ERROR 23514 new row for relation "people" violates check constraint "people_id_check"
ALTER TABLE people DROP CONSTRAINT people_id_check
-- ALTER TABLE
ALTER TABLE people ADD CHECK (id IN (SELECT 1))
-- ERROR 0A000
CREATE TABLE posts (id int PRIMARY KEY, author bigint REFERENCES people ON DELETE CASCADE ON UPDATE CASCADE, editor int REFERENCES people (id) ON DELETE SET NULL, mail text REFERENCES people (email))
-- CREATE TABLE
CREATE TABLE notes (id int PRIMARY KEY, post int NOT NULL REFERENCES posts ON DELETE CASCADE, parent int REFERENCES notes DEFERRABLE INITIALLY DEFERRED)
-- CREATE TABLE
INSERT INTO posts VALUES (1, 100, 101, '102'), (2, 103, NULL, NULL)
-- INSERT 0 2
INSERT INTO posts VALUES (3, 99, NULL, NULL)
-- ERROR 23503 insert or update on table "posts" violates foreign key constraint "posts_author_fkey"
INSERT INTO posts VALUES (3, 9999999999, NULL, NULL)
-- ERROR 23503 insert or update on table "posts" violates foreign key constraint "posts_author_fkey"
INSERT INTO posts VALUES (3, NULL, NULL, 'nobody')
-- ERROR 23503 insert or update on table "posts" violates foreign key constraint "posts_mail_fkey"
UPDATE posts SET editor = 99
-- ERROR 23503 insert or update on table "posts" violates foreign key constraint "posts_editor_fkey"
INSERT INTO notes VALUES (1, 1, 2), (2, 1, NULL), (3, 2, NULL)
-- INSERT 0 3
DELETE FROM people WHERE id = 102
-- ERROR 23503 update or delete on table "people" violates foreign key constraint "posts_mail_fkey" on table "posts"
UPDATE people SET email = 'other' WHERE id = 102
-- ERROR 23503 update or delete on table "people" violates foreign key constraint "posts_mail_fkey" on table "posts"
UPDATE people SET age = 3 WHERE id = 102
-- UPDATE 1
UPDATE people SET id = 50 WHERE id = 100
-- UPDATE 1
DELETE FROM people WHERE id = 101
-- DELETE 1
SELECT * FROM posts ORDER BY id
-- 1|50|None|102
-- 2|103|None|None
DELETE FROM people WHERE id = 50
-- DELETE 1
SELECT id FROM notes
-- 3
BEGIN
-- BEGIN
INSERT INTO notes VALUES (4, 2, 5)
-- INSERT 0 1
INSERT INTO notes VALUES (5, 2, NULL)
-- INSERT 0 1
COMMIT
-- COMMIT
BEGIN
-- BEGIN
DELETE FROM notes WHERE id = 5
-- DELETE 1
COMMIT
-- ERROR 23503 update or delete on table "notes" violates foreign key constraint "notes_parent_fkey" on table "notes"
BEGIN
-- BEGIN
INSERT INTO notes VALUES (6, 2, 77)
-- INSERT 0 1
SET CONSTRAINTS ALL IMMEDIATE
-- ERROR 23503 insert or update on table "notes" violates foreign key constraint "notes_parent_fkey"
ROLLBACK
-- ROLLBACK
BEGIN
-- BEGIN
SAVEPOINT s
-- SAVEPOINT
INSERT INTO notes VALUES (6, 2, 77)
-- INSERT 0 1
ROLLBACK TO s
-- ROLLBACK
COMMIT
-- COMMIT
SELECT id FROM notes ORDER BY id
-- 3
-- 4
-- 5
INSERT INTO posts (id, author) SELECT n, n FROM generate_series(200, 3001) AS g(n)
-- ERROR 23503 insert or update on table "posts" violates foreign key constraint "posts_author_fkey"
INSERT INTO posts (id, author) SELECT n, n FROM generate_series(200, 3000) AS g(n)
-- INSERT 0 2801
DELETE FROM people WHERE id >= 300
-- DELETE 2701
SELECT count(*) FROM posts
-- 101
CREATE TABLE tags (post int REFERENCES posts, word text, UNIQUE (post, word))
-- CREATE TABLE
INSERT INTO tags VALUES (2, 'a'), (2, 'b')
-- INSERT 0 2
INSERT INTO tags VALUES (2, 'a')
-- ERROR 23505 duplicate key value violates unique constraint "tags_post_word_key"
INSERT INTO tags VALUES (7, 'a')
-- ERROR 23503 insert or update on table "tags" violates foreign key constraint "tags_post_fkey"
DELETE FROM posts WHERE id = 2
-- ERROR 23503 update or delete on table "posts" violates foreign key constraint "tags_post_fkey" on table "tags"
CREATE TABLE wrong (age int REFERENCES people (age))
-- ERROR 42830
CREATE TABLE wrong (id text REFERENCES people)
-- ERROR 42804
TRUNCATE posts
-- ERROR 0A000
TRUNCATE posts, notes, tags
-- TRUNCATE TABLE
DROP TABLE people
-- ERROR 2BP01
ALTER TABLE people DROP COLUMN email
-- ERROR 2BP01
DROP TABLE people CASCADE
-- DROP TABLE
INSERT INTO posts VALUES (1, 99, 99, 'nobody')
-- INSERT 0 1
DROP TABLE posts, notes, tags
-- DROP TABLE
CREATE TABLE codes (code text PRIMARY KEY CHECK (code ~ '^[a-z]'), kind varchar(9) DEFAULT 'new' CHECK (kind::text = ANY (ARRAY['new'::character varying, 'old'::character varying]::text[])), doc jsonb DEFAULT '{}'::jsonb CHECK (NOT doc ? 'secret'), at date DEFAULT now())
-- CREATE TABLE
INSERT INTO codes (code) VALUES ('a1') RETURNING kind, doc
-- new|{}
INSERT INTO codes (code) VALUES ('1a')
-- ERROR 23514 new row for relation "codes" violates check constraint "codes_code_check"
INSERT INTO codes (code, kind) VALUES ('b', 'odd')
-- ERROR 23514 new row for relation "codes" violates check constraint "codes_kind_check"
INSERT INTO codes (code, doc) VALUES ('b', '{"secret": 1}')
-- ERROR 23514 new row for relation "codes" violates check constraint "codes_doc_check"
DROP TABLE codes
-- DROP TABLE
