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
