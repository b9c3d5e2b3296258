# Constraints that two transactions violate only together. `parent` starts with the row 1|ann, and `child` is empty.

== an INSERT of the same key fails after the other commits @ rc rr
A: BEGIN; INSERT INTO test VALUES (3, 30)
B: BEGIN; INSERT INTO test VALUES (3, 31) -> waits
A: COMMIT -> COMMIT
B: ... -> error 23505

== an INSERT of the same key succeeds after the other rolls back @ rc rr
A: BEGIN; INSERT INTO test VALUES (3, 30)
B: BEGIN; INSERT INTO test VALUES (3, 31) -> waits
A: ROLLBACK
B: ... -> INSERT 0 1
B: COMMIT -> COMMIT
C: SELECT value FROM test WHERE id = 3 -> 31

== an INSERT of a key that is being deleted waits @ rc
A: BEGIN; DELETE FROM test WHERE id = 1
B: BEGIN; INSERT INTO test VALUES (1, 12) -> waits
A: COMMIT -> COMMIT
B: ... -> INSERT 0 1
B: COMMIT -> COMMIT

== an INSERT of the same unique value fails after the other commits @ rc
A: BEGIN; INSERT INTO parent VALUES (2, 'bob')
B: BEGIN; INSERT INTO parent VALUES (3, 'bob') -> waits
A: COMMIT -> COMMIT
B: ... -> error 23505

== an INSERT of the same unique value succeeds after the other rolls back @ rc
A: BEGIN; INSERT INTO parent VALUES (2, 'bob')
B: BEGIN; INSERT INTO parent VALUES (3, 'bob') -> waits
A: ROLLBACK
B: ... -> INSERT 0 1
B: COMMIT -> COMMIT
C: SELECT id FROM parent WHERE name = 'bob' -> 3

== ON CONFLICT DO UPDATE changes the row that it waited for @ rc rr
A: BEGIN; INSERT INTO test VALUES (3, 30)
B: BEGIN; INSERT INTO test VALUES (3, 1) ON CONFLICT (id) DO UPDATE SET value = test.value + 1 RETURNING value -> waits
A: COMMIT -> COMMIT
B: ... -> 31 [rr: error 40001]
B: COMMIT -> COMMIT [rr: ROLLBACK]

== ON CONFLICT DO NOTHING skips the row that it waited for @ rc rr
A: BEGIN; INSERT INTO test VALUES (3, 30)
B: BEGIN; INSERT INTO test VALUES (3, 31) ON CONFLICT DO NOTHING -> waits
A: COMMIT -> COMMIT
B: ... -> INSERT 0 0 [rr: error 40001]

== ON CONFLICT on a unique column changes the row that it waited for @ rc
A: BEGIN; INSERT INTO parent VALUES (2, 'bob')
B: INSERT INTO parent VALUES (3, 'bob') ON CONFLICT (name) DO UPDATE SET name = 'bob 2' RETURNING id -> waits
A: COMMIT -> COMMIT
B: ... -> 2

== a DELETE of a parent waits for the INSERT of its child @ rc
A: BEGIN; INSERT INTO child VALUES (1, 1)
B: BEGIN; DELETE FROM parent WHERE id = 1 -> waits
A: COMMIT -> COMMIT
B: ... -> error 23503

== an INSERT of a child waits for the DELETE of its parent @ rc
A: BEGIN; DELETE FROM parent WHERE id = 1
B: BEGIN; INSERT INTO child VALUES (1, 1) -> waits
A: COMMIT -> COMMIT
B: ... -> error 23503

== an INSERT of a child succeeds after the DELETE of its parent rolls back @ rc
A: BEGIN; DELETE FROM parent WHERE id = 1
B: BEGIN; INSERT INTO child VALUES (1, 1) -> waits
A: ROLLBACK
B: ... -> INSERT 0 1
B: COMMIT -> COMMIT

== children of one parent do not conflict @ rc
A: BEGIN; INSERT INTO child VALUES (1, 1)
B: BEGIN; INSERT INTO child VALUES (2, 1)
A: COMMIT -> COMMIT
B: COMMIT -> COMMIT

== FOR UPDATE blocks new references @ rc rr
A: BEGIN; SELECT id FROM parent WHERE id = 1 FOR UPDATE -> 1
B: BEGIN; INSERT INTO child VALUES (1, 1) -> waits
A: INSERT INTO child VALUES (2, 1) -> INSERT 0 1
A: ROLLBACK
B: ... -> INSERT 0 1
B: COMMIT -> COMMIT

== FOR UPDATE blocks new references to a unique column @ rc
A: CREATE TABLE pet (owner TEXT REFERENCES parent (name))
A: BEGIN; SELECT id FROM parent FOR UPDATE -> 1
B: INSERT INTO pet VALUES ('ann') -> waits
A: DELETE FROM parent WHERE id = 1; COMMIT -> COMMIT
B: ... -> error 23503
A: DROP TABLE pet

== FOR UPDATE waits for a new reference, whose writer may still update the row @ rc
A: BEGIN; INSERT INTO child VALUES (1, 1)
C: SELECT id FROM parent FOR UPDATE NOWAIT -> error 55P03
C: SELECT id FROM parent FOR UPDATE SKIP LOCKED -> no rows
B: BEGIN; SELECT name FROM parent WHERE id = 1 FOR UPDATE -> waits
A: UPDATE parent SET name = 'ann' WHERE id = 1 -> UPDATE 1
A: COMMIT -> COMMIT
B: ... -> ann
B: SELECT count(*) FROM child -> 1

== a deferred reference locks its row at COMMIT @ rc
A: CREATE TABLE pet (id INT PRIMARY KEY, owner INT REFERENCES parent INITIALLY DEFERRED)
A: BEGIN; INSERT INTO pet VALUES (1, 1)
B: BEGIN; INSERT INTO pet VALUES (2, 1)
A: SELECT id FROM parent FOR UPDATE NOWAIT -> 1
B: COMMIT -> waits
A: UPDATE parent SET name = 'amy' WHERE id = 1; COMMIT -> COMMIT
B: ... -> COMMIT
A: DROP TABLE pet

== a deferred reference survives DDL on the referenced table @ rc
A: CREATE TABLE owner (id INT PRIMARY KEY, tag INT UNIQUE); INSERT INTO owner VALUES (1, 5)
A: CREATE TABLE pet (id INT REFERENCES owner INITIALLY DEFERRED, tag INT REFERENCES owner (tag) INITIALLY DEFERRED)
A: BEGIN; INSERT INTO pet VALUES (1, 5)
B: ALTER TABLE owner ADD COLUMN age INT
A: COMMIT -> COMMIT
A: DROP TABLE pet, owner

== FOR NO KEY UPDATE and FOR SHARE do not block new references @ rc
A: BEGIN; SELECT id FROM parent FOR SHARE -> 1
B: INSERT INTO child VALUES (1, 1) -> INSERT 0 1
A: SELECT id FROM parent FOR NO KEY UPDATE -> 1
B: INSERT INTO child VALUES (2, 1) -> INSERT 0 1
B: SELECT id FROM parent FOR SHARE NOWAIT -> error 55P03

== ON CONFLICT DO NOTHING waits for the DELETE of its row @ rc
A: BEGIN; DELETE FROM test WHERE id = 1
B: BEGIN; INSERT INTO test VALUES (1, 12) ON CONFLICT DO NOTHING -> waits
A: COMMIT -> COMMIT
B: ... -> INSERT 0 1

== ON CONFLICT DO NOTHING waits for the change of a unique value @ rc
A: BEGIN; UPDATE parent SET name = 'amy' WHERE id = 1
B: INSERT INTO parent VALUES (2, 'ann') ON CONFLICT (name) DO NOTHING RETURNING id -> waits
A: COMMIT -> COMMIT
B: ... -> 2

== ON CONFLICT DO NOTHING keeps no lock on its row, and releases no other @ rc
A: BEGIN; UPDATE test SET value = 21 WHERE id = 2
A: INSERT INTO test VALUES (1, 12) ON CONFLICT DO NOTHING -> INSERT 0 0
B: SELECT id FROM test FOR UPDATE SKIP LOCKED -> 1

== ON CONFLICT DO UPDATE locks a row that its WHERE rejects @ rc rr
A: BEGIN; UPDATE test SET value = 0 WHERE id = 1
B: BEGIN; INSERT INTO test VALUES (1, 5) ON CONFLICT (id) DO UPDATE SET value = 5 WHERE test.value < 5 -> waits
A: ROLLBACK
B: ... -> INSERT 0 0
A: SELECT id FROM test FOR UPDATE SKIP LOCKED -> 2

== ON CONFLICT DO UPDATE evaluates its WHERE after the wait @ rc
A: BEGIN; UPDATE test SET value = 0 WHERE id = 1
B: INSERT INTO test VALUES (1, 5) ON CONFLICT (id) DO UPDATE SET value = 5 WHERE test.value < 5 -> waits
A: COMMIT -> COMMIT
B: ... -> INSERT 0 1
