CREATE TABLE writers (id SERIAL PRIMARY KEY, name TEXT, code UUID DEFAULT gen_random_uuid())
-- CREATE TABLE
CREATE TABLE works (writer INT, number INT, title TEXT, pages INT, PRIMARY KEY (writer, number))
-- CREATE TABLE
SELECT pg_sequence_last_value('writers_id_seq')
-- None
INSERT INTO writers (name) VALUES ('Ann'), ('Ann'), ('Bob')
-- INSERT 0 3
SELECT pg_sequence_last_value('writers_id_seq'::regclass)
-- 3
INSERT INTO works VALUES (1, 1, 'Logs', 10), (1, 2, 'Keys', 20), (2, 1, 'Tables', 5)
-- INSERT 0 3
SELECT w.id, w.name, sum(pages) FROM writers w LEFT JOIN works ON writer = id GROUP BY w.id ORDER BY 1
-- 1|Ann|30
-- 2|Ann|5
-- 3|Bob|None
SELECT id, count(*) FROM writers JOIN works ON writer = id GROUP BY 1 HAVING name = 'Ann' ORDER BY code IS NULL, id
-- 1|2
-- 2|1
WITH sums AS (SELECT works.*, count(*) FROM works GROUP BY number, writer) SELECT * FROM sums ORDER BY title
-- 1|2|Keys|20|1
-- 1|1|Logs|10|1
-- 2|1|Tables|5|1
SELECT title, count(*) FROM works GROUP BY writer
-- ERROR 42803
SELECT title, count(*) FROM writers JOIN works ON writer = id GROUP BY id
-- ERROR 42803
SELECT b.name FROM writers a, writers b GROUP BY a.id
-- ERROR 42803
SELECT name FROM writers GROUP BY ROLLUP (id)
-- ERROR 42803
WITH writers AS (SELECT 1 AS id, 'Cy' AS name) SELECT name FROM writers GROUP BY id
-- ERROR 42803
SELECT array_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'works'::regclass AND attnum > 0
-- ['writer', 'number', 'title', 'pages']
DROP TABLE writers, works
-- DROP TABLE
