# The anomalies of Adya's "Weak Consistency" (1999) and of Bailis et al., "Highly Available Transactions" (2014), in
# the selection of Martin Kleppmann's Hermitage. The table `test` starts with the rows 1|10 and 2|20.

== G0, write cycles @ rc rr ser
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: BEGIN; UPDATE test SET value = 12 WHERE id = 1 -> waits
A: UPDATE test SET value = 21 WHERE id = 2
A: COMMIT -> COMMIT
B: ... -> UPDATE 1 [rr ser: error 40001]
C: SELECT * FROM test ORDER BY id -> 1|11 2|21
B: UPDATE test SET value = 22 WHERE id = 2 -> UPDATE 1 [rr ser: error 25P02]
B: COMMIT -> COMMIT [rr ser: ROLLBACK]
C: SELECT * FROM test ORDER BY id -> 1|12 2|22 [rr ser: 1|11 2|21]

== G1a, aborted reads @ rc rr ser
A: BEGIN; UPDATE test SET value = 101 WHERE id = 1
B: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|20
A: ROLLBACK
B: SELECT * FROM test ORDER BY id -> 1|10 2|20
B: COMMIT -> COMMIT

== G1b, intermediate reads @ rc rr ser
A: BEGIN; UPDATE test SET value = 101 WHERE id = 1
B: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|20
A: UPDATE test SET value = 11 WHERE id = 1
A: COMMIT -> COMMIT
B: SELECT * FROM test ORDER BY id -> 1|11 2|20 [rr ser: 1|10 2|20]
B: ROLLBACK

== G1c, circular information flow @ rc rr ser
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: BEGIN; UPDATE test SET value = 22 WHERE id = 2
A: SELECT value FROM test WHERE id = 2 -> 20
B: SELECT value FROM test WHERE id = 1 -> 10
A: COMMIT -> COMMIT
B: COMMIT -> COMMIT [ser: error 40001]

== OTV, observed transaction vanishes @ rc rr ser
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1; UPDATE test SET value = 19 WHERE id = 2
B: BEGIN; UPDATE test SET value = 12 WHERE id = 1 -> waits
A: COMMIT -> COMMIT
B: ... -> UPDATE 1 [rr ser: error 40001]
C: BEGIN; SELECT value FROM test WHERE id = 1 -> 11
B: UPDATE test SET value = 18 WHERE id = 2 -> UPDATE 1 [rr ser: error 25P02]
C: SELECT value FROM test WHERE id = 2 -> 19
B: COMMIT -> COMMIT [rr ser: ROLLBACK]
C: SELECT value FROM test WHERE id = 2 -> 18 [rr ser: 19]
C: SELECT value FROM test WHERE id = 1 -> 12 [rr ser: 11]
C: COMMIT -> COMMIT

== PMP, predicate-many-preceders with a read @ rc rr ser
A: BEGIN; SELECT * FROM test WHERE value = 30 -> no rows
B: BEGIN; INSERT INTO test VALUES (3, 30)
B: COMMIT -> COMMIT
A: SELECT * FROM test WHERE value % 3 = 0 -> 3|30 [rr ser: no rows]
A: ROLLBACK

== PMP, predicate-many-preceders with a write @ rc rr ser
differs: After a wait, PostgreSQL checks only the row that it waited for again, and so misses row 1, which now matches.
differs: DLog runs the whole statement again with a new snapshot.
A: BEGIN; UPDATE test SET value = value + 10
B: BEGIN; DELETE FROM test WHERE value = 20 -> waits
A: COMMIT -> COMMIT
B: ... -> DELETE 0 [dlog rc: DELETE 1] [rr ser: error 40001]
B: SELECT * FROM test WHERE value = 20 -> 1|20 [dlog rc: no rows] [rr ser: error 25P02]
B: COMMIT -> COMMIT [rr ser: ROLLBACK]

== P4, lost update @ rc rr ser
A: BEGIN; SELECT value FROM test WHERE id = 1 -> 10
B: BEGIN; SELECT value FROM test WHERE id = 1 -> 10
A: UPDATE test SET value = 11 WHERE id = 1
B: UPDATE test SET value = 12 WHERE id = 1 -> waits
A: COMMIT -> COMMIT
B: ... -> UPDATE 1 [rr ser: error 40001]
B: COMMIT -> COMMIT [rr ser: ROLLBACK]
C: SELECT value FROM test WHERE id = 1 -> 12 [rr ser: 11]

== G-single, read skew @ rc rr ser
A: BEGIN; SELECT value FROM test WHERE id = 1 -> 10
B: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|20
B: UPDATE test SET value = 12 WHERE id = 1; UPDATE test SET value = 18 WHERE id = 2
B: COMMIT -> COMMIT
A: SELECT value FROM test WHERE id = 2 -> 18 [rr ser: 20]
A: ROLLBACK

== G-single, read skew with predicates @ rc rr ser
A: BEGIN; SELECT * FROM test WHERE value % 5 = 0 ORDER BY id -> 1|10 2|20
B: BEGIN; UPDATE test SET value = 12 WHERE value = 10
B: COMMIT -> COMMIT
A: SELECT * FROM test WHERE value % 3 = 0 -> 1|12 [rr ser: no rows]
A: ROLLBACK

== G-single, read skew with a write predicate @ rc rr ser
A: BEGIN; SELECT value FROM test WHERE id = 1 -> 10
B: BEGIN; UPDATE test SET value = 12 WHERE id = 1; UPDATE test SET value = 18 WHERE id = 2
B: COMMIT -> COMMIT
A: DELETE FROM test WHERE value = 20 -> DELETE 0 [rr ser: error 40001]
A: COMMIT -> COMMIT [rr ser: ROLLBACK]

== G2-item, write skew @ rc rr ser
A: BEGIN; SELECT * FROM test WHERE id IN (1, 2) ORDER BY id -> 1|10 2|20
B: BEGIN; SELECT * FROM test WHERE id IN (1, 2) ORDER BY id -> 1|10 2|20
A: UPDATE test SET value = 11 WHERE id = 1
B: UPDATE test SET value = 21 WHERE id = 2
A: COMMIT -> COMMIT
B: COMMIT -> COMMIT [ser: error 40001]
C: SELECT * FROM test ORDER BY id -> 1|11 2|21 [ser: 1|11 2|20]

== G2, write skew with predicates @ rc rr ser
A: BEGIN; SELECT * FROM test WHERE value % 3 = 0 -> no rows
B: BEGIN; SELECT * FROM test WHERE value % 3 = 0 -> no rows
A: INSERT INTO test VALUES (3, 30)
B: INSERT INTO test VALUES (4, 42)
A: COMMIT -> COMMIT
B: COMMIT -> COMMIT [ser: error 40001]
C: SELECT * FROM test WHERE value % 3 = 0 ORDER BY id -> 3|30 4|42 [ser: 3|30]

== G2, two anti-dependencies @ rc rr ser
differs: PostgreSQL detects the cycle at the write. DLog validates SERIALIZABLE at COMMIT.
A: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|20
B: BEGIN; UPDATE test SET value = value + 5 WHERE id = 2
B: COMMIT -> COMMIT
C: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|25
C: COMMIT -> COMMIT
A: UPDATE test SET value = 0 WHERE id = 1 -> UPDATE 1 [ser: error 40001] [dlog ser: UPDATE 1]
A: COMMIT -> COMMIT [ser: ROLLBACK] [dlog ser: error 40001]
C: SELECT * FROM test ORDER BY id -> 1|0 2|25 [ser: 1|10 2|25]

== one anti-dependency is no anomaly @ rc rr ser
differs: DLog validates SERIALIZABLE per table, so any write to a table that the transaction has read fails it.
A: BEGIN; SELECT * FROM test ORDER BY id -> 1|10 2|20
B: BEGIN; UPDATE test SET value = 21 WHERE id = 2
B: COMMIT -> COMMIT
A: UPDATE test SET value = 11 WHERE id = 1
A: COMMIT -> COMMIT [dlog ser: error 40001]

== a reader never fails beside transactions that only write @ ser
A: BEGIN; SELECT count(*) FROM test, parent -> 2
B: BEGIN; UPDATE test SET value = 11 WHERE id = 1; INSERT INTO parent VALUES (2, 'bob'); COMMIT
A: SELECT count(*) FROM test, parent -> 2
A: COMMIT -> COMMIT
