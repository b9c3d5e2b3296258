# Row and table locks. The table `test` starts with the rows 1|10 and 2|20.

== the default level is READ COMMITTED @ rc
A: START TRANSACTION; SHOW transaction_isolation -> read committed
A: SELECT value FROM test WHERE id = 1 -> 10
B: UPDATE test SET value = 11 WHERE id = 1
A: SELECT value FROM test WHERE id = 1 -> 11

== set_config changes the default level, but not that of a running query @ rc
A: SELECT set_config('default_transaction_isolation', 'repeatable read', false)
A: SELECT set_config('transaction_isolation', 'read committed', false) -> error 25001
A: START TRANSACTION; SELECT value FROM test WHERE id = 1 -> 10
B: UPDATE test SET value = 11 WHERE id = 1
A: SELECT value FROM test WHERE id = 1 -> 10

== FOR UPDATE waits and returns the new row @ rc rr
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: BEGIN; SELECT value FROM test WHERE id = 1 FOR UPDATE -> waits
C: SELECT value FROM test WHERE id = 1 -> 10
A: COMMIT
B: ... -> 11 [rr: error 40001]

== a waiter proceeds after a rollback @ rc rr ser
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: BEGIN; UPDATE test SET value = value + 5 WHERE id = 1 RETURNING value -> waits
A: ROLLBACK
B: ... -> 15
B: COMMIT -> COMMIT

== a holder that changes nothing causes no failure @ rc rr
A: BEGIN; SELECT value FROM test WHERE id = 1 FOR UPDATE -> 10
B: BEGIN; UPDATE test SET value = 12 WHERE id = 1 -> waits
A: COMMIT
B: ... -> UPDATE 1
B: COMMIT -> COMMIT

== a statement outside a transaction block waits too @ rc
A: BEGIN; UPDATE test SET value = value + 1 WHERE id = 1
B: UPDATE test SET value = value + 1 WHERE id = 1 -> waits
A: COMMIT -> COMMIT
B: ... -> UPDATE 1
C: SELECT value FROM test WHERE id = 1 -> 12

== WHERE is evaluated again after a wait @ rc
A: BEGIN; UPDATE test SET value = 0 WHERE id = 1
B: BEGIN; UPDATE test SET value = value - 10 WHERE value >= 10 RETURNING id, value -> waits
A: COMMIT
B: ... -> 2|10
B: COMMIT -> COMMIT
C: SELECT * FROM test ORDER BY id -> 1|0 2|10

== a row that is deleted during a wait is not updated @ rc rr
A: BEGIN; DELETE FROM test WHERE id = 1
B: BEGIN; UPDATE test SET value = 12 WHERE id = 1 -> waits
A: COMMIT
B: ... -> UPDATE 0 [rr: error 40001]

== waiters are served in order @ rc
A: BEGIN; UPDATE test SET value = 1 WHERE id = 1
B: BEGIN; UPDATE test SET value = value * 10 + 2 WHERE id = 1 -> waits
C: BEGIN; UPDATE test SET value = value * 10 + 3 WHERE id = 1 RETURNING value -> waits
# After a COMMIT, PostgreSQL's waiters would race for the new version of the row.
A: ROLLBACK
B: ... -> UPDATE 1
B: COMMIT -> COMMIT
C: ... -> 1023

== SKIP LOCKED locks only the rows within LIMIT @ rc rr
A: BEGIN; SELECT id FROM test ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> 1
B: BEGIN; SELECT id FROM test ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> 2
C: BEGIN; SELECT id FROM test ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> no rows
A: ROLLBACK
C: SELECT id FROM test ORDER BY id FOR UPDATE SKIP LOCKED -> 1

== NOWAIT fails only on a locked row @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: SELECT value FROM test WHERE id = 2 FOR UPDATE NOWAIT -> 20
B: SELECT value FROM test WHERE id = 1 FOR UPDATE NOWAIT -> error 55P03
B: SELECT value FROM test WHERE id = 1 FOR SHARE NOWAIT -> error 55P03
A: COMMIT
B: SELECT value FROM test WHERE id = 1 FOR UPDATE NOWAIT -> 11

== lock_timeout ends a wait @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: SET lock_timeout = '20ms'
B: UPDATE test SET value = 12 WHERE id = 1 -> error 55P03
A: COMMIT -> COMMIT
C: SELECT value FROM test WHERE id = 1 FOR UPDATE -> 11

== statement_timeout ends a wait @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: SET statement_timeout = '100ms'
B: UPDATE test SET value = 12 WHERE id = 1 -> error 57014
A: COMMIT -> COMMIT
C: SELECT value FROM test WHERE id = 1 FOR UPDATE -> 11

== a cancel request ends a wait @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: UPDATE test SET value = 12 WHERE id = 1 -> waits
B: \cancel -> error 57014
A: COMMIT -> COMMIT
B: SELECT value FROM test WHERE id = 1 FOR UPDATE -> 11

# The victim depends on timing in PostgreSQL. In DLog it is the younger transaction.
== a deadlock fails one of its transactions @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: BEGIN; UPDATE test SET value = 22 WHERE id = 2
A: UPDATE test SET value = 21 WHERE id = 2 -> waits
B: UPDATE test SET value = 12 WHERE id = 1 -> sent
AB: ... -> UPDATE 1 & error 40P01
A: COMMIT -> sent
B: COMMIT -> sent
AB: ... -> COMMIT & ROLLBACK
C: SELECT max(value) - min(value) FROM test -> 10

== two sessions hold FOR SHARE, and a writer waits for both @ rc
A: BEGIN; SELECT value FROM test WHERE id = 1 FOR SHARE -> 10
B: BEGIN; SELECT value FROM test WHERE id = 1 FOR SHARE -> 10
C: UPDATE test SET value = 13 WHERE id = 1 -> waits
A: COMMIT -> COMMIT
C: ... -> waits
B: COMMIT -> COMMIT
C: ... -> UPDATE 1

== LOCK TABLE blocks writers but not readers @ rc
A: BEGIN; LOCK TABLE test IN EXCLUSIVE MODE
B: INSERT INTO test VALUES (3, 30) -> waits
C: SELECT count(*) FROM test -> 2
A: COMMIT -> COMMIT
B: ... -> INSERT 0 1

== LOCK TABLE waits for writers and then sees their rows @ rc rr
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
C: BEGIN; LOCK TABLE test IN SHARE MODE NOWAIT -> error 55P03
B: BEGIN; LOCK TABLE test IN SHARE MODE -> waits
A: COMMIT -> COMMIT
B: ... -> LOCK TABLE
B: SELECT value FROM test WHERE id = 1 -> 11
B: COMMIT -> COMMIT

== ROLLBACK TO releases the later locks only @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
A: SAVEPOINT s; UPDATE test SET value = 21 WHERE id = 2
B: UPDATE test SET value = value + 2 WHERE id = 2 RETURNING value -> waits
A: ROLLBACK TO s
B: ... -> 22
B: SELECT value FROM test WHERE id = 1 FOR UPDATE NOWAIT -> error 55P03
A: COMMIT -> COMMIT
C: SELECT * FROM test ORDER BY id -> 1|11 2|22

== an error releases the locks before ROLLBACK @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: UPDATE test SET value = value + 2 WHERE id = 1 RETURNING value -> waits
A: INSERT INTO test VALUES (2, 0) -> error 23505
B: ... -> 12

== a vanished client loses its locks @ rc
A: BEGIN; UPDATE test SET value = 11 WHERE id = 1
B: UPDATE test SET value = value + 2 WHERE id = 1 RETURNING value -> waits
A: \vanish
B: ... -> 12
