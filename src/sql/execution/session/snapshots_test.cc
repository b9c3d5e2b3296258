/// Snapshots and time travel beside open transactions, which cuts exclude.
#include <doctest/doctest.h>

#include <functional>
#include <utility>

#include "instance/testing_transactions.h"

namespace dlog::contract {
namespace {

struct SessionsAndProducer : TwoSessions {
    static constexpr std::int64_t kProducer = 7;

    /// These write in the producer's open transaction.
    void produce_row(int id, int n) {
        log->append("t", 0, {{.key = std::to_string(id), .value = value_of(n)}}, kProducer);
    }
    void produce_record(int n) { log->append("l", 0, value_of(n), kProducer); }
    static std::string value_of(int n) { return "{\"n\":" + std::to_string(n) + '}'; }

    std::string now() { return "make_timestamptz(" + std::to_string(log->now_ns() / 1000) + ')'; }
    /// Returns the sums of both tables.
    std::string sums(const std::string& time = "") {
        const std::string at = time.empty() ? "" : " AT (TIMESTAMP => " + time + ')';
        return ann("SELECT (SELECT sum(n) FROM t" + at + "), (SELECT sum(n) FROM l" + at + ')');
    }
};

TEST_CASE_FIXTURE(SessionsAndProducer, "an open transaction hides no later commit") {
    produce_row(1, 1000);
    produce_record(1000);
    run_all(bob, {"INSERT INTO t VALUES (4, 40)", "INSERT INTO l VALUES (4)"});
    CHECK(sums() == "100|7\n");
    CHECK(ann("SELECT count(*), max(_offset) FROM l") == "3|3\n");
    CHECK(ann("SELECT n FROM l ORDER BY _offset DESC LIMIT 2") == "4\n2\n");
    run_all(ann, {"BEGIN", "INSERT INTO l VALUES (5)"});
    CHECK(ann("SELECT _offset, n FROM l WHERE _offset > 1") == "3|4\n4|5\n");
    log->commit(kProducer, /*has_markers=*/false);
    CHECK(sums() == "1090|1012\n");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "the first query fixes the snapshot of all tables") {
    run_all(bob, {"CREATE TABLE stuck (id INT PRIMARY KEY)"});
    log->set_available("stuck", false);
    run_all(ann, {kBeginRepeatableRead, "SET timezone = 'UTC'", "LOCK t IN ACCESS SHARE MODE"});
    run_all(bob, {"INSERT INTO l VALUES (3)"});
    produce_row(1, 1000);
    run_all(ann, {"SELECT 1"});
    log->commit(kProducer);
    run_all(bob, {"INSERT INTO l VALUES (100)", "DELETE FROM t WHERE id = 2",
                  "CREATE TABLE u AS SELECT 1 AS a"});
    CHECK(ann("SELECT sum(n) FROM t") == "60\n");
    CHECK(ann("SELECT sum(n) FROM l") == "6\n");
    CHECK(ann("SELECT count(*) FROM u") == "0\n");
    CHECK(state_after(ann, "UPDATE t SET n = 0 WHERE id = 1") == "40001");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "READ COMMITTED and constraints need no timestamp") {
    run_all(ann, {"CREATE TABLE c (id INT PRIMARY KEY, u INT UNIQUE, p BIGINT REFERENCES t)"});
    const std::int64_t calls = log->calls_of_ranges_at();
    run_all(ann, {"FROM t, l", "INSERT INTO c VALUES (1, 1, 1)", "BEGIN", "FROM t, l",
                  "UPDATE c SET u = 2, p = 2", "DELETE FROM t WHERE id = 3", "COMMIT"});
    CHECK(log->calls_of_ranges_at() == calls);
}

TEST_CASE_FIXTURE(SessionsAndProducer, "COMMIT counts an excluded transaction as a change") {
    std::string read;
    SUBCASE("SERIALIZABLE") {
        read = "SELECT sum(n) FROM t";
        run_all(ann, {"BEGIN ISOLATION LEVEL SERIALIZABLE"});
    }
    SUBCASE("a shared row lock") {
        read = "SELECT n FROM t WHERE id = 1 FOR SHARE";
        run_all(ann, {"BEGIN"});
    }
    produce_row(1, 1000);
    run_all(ann, {read, "INSERT INTO l VALUES (0)"});
    log->commit(kProducer, /*has_markers=*/false);
    CHECK(state_after(ann, "COMMIT") == "40001");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "a row behind an open transaction can be locked") {
    produce_row(1, 1000);
    run_all(bob, {"INSERT INTO t VALUES (4, 40)"});
    for (const std::string mode : {"UPDATE", "SHARE"})
        run_all(ann, {"BEGIN", "SELECT n FROM t WHERE id = 4 FOR " + mode,
                      "INSERT INTO l VALUES (0)", "COMMIT"});
}

TEST_CASE_FIXTURE(SessionsAndProducer, "truncating a log divides no transaction") {
    produce_record(1000);
    run_all(ann, {"BEGIN", "DELETE FROM l"});
    CHECK(ann("SELECT count(*) FROM l") == "0\n");
    run_all(ann, {"COMMIT", "INSERT INTO l VALUES (3)", "BEGIN"});
    CHECK(state_after(ann, "DELETE FROM l") == "40001");
    run_all(ann, {"ROLLBACK"});
    log->commit(kProducer);
    CHECK(ann("SELECT n FROM l") == "1000\n3\n");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "time travel shows a transaction from its commit on") {
    produce_row(1, 0);
    run_all(bob, {"INSERT INTO t VALUES (4, 40)", "INSERT INTO l VALUES (4)"});
    const std::string between = now();
    produce_record(10);
    const std::string before = now();
    log->commit(kProducer);
    const std::string after = now();
    run_all(bob, {"DELETE FROM t", "INSERT INTO l VALUES (100)"});
    CHECK(sums(between) == "100|7\n");
    CHECK(sums(before) == "100|7\n");
    CHECK(sums(after) == "90|17\n");
    CHECK(sums("TIMESTAMPTZ 'infinity'") == "NULL|117\n");
    CHECK(sums("TIMESTAMPTZ '-infinity'") == "NULL|NULL\n");
    run_all(ann, {"SET as_of = " + before});
    CHECK(sums() == "100|7\n");
    CHECK(ann("SELECT n FROM t WHERE id = 1") == "10\n");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "time travel fails where the history is lost") {
    const std::int64_t from = log->now_ns();
    const std::string lost = now();
    log->lose_timestamps(from, log->now_ns());
    for (const std::string table : {"t", "l"})
        CHECK(state_after(ann, "FROM " + table + " AT (TIMESTAMP => " + lost + ')') == "72000");
    const std::string deleted = now();
    REQUIRE(log->truncate(*log->find("l")));
    run_all(ann, {"INSERT INTO l VALUES (3)"});
    CHECK(state_after(ann, "FROM l AT (TIMESTAMP => " + deleted + ')') == "72000");
}

TEST_CASE_FIXTURE(SessionsAndProducer, "time travel can use the records' own timestamps") {
    const std::string first = "TIMESTAMPTZ '2020-01-01 00:00:00Z'";
    CHECK(sums(first) == "NULL|NULL\n");
    CHECK(state_after(ann, "SET time_travel_by = sundial") == "22023");
    SUBCASE("on request") {
        run_all(ann, {"SET time_travel_by = record_time"});
    }
    SUBCASE("in copied topics") {
        for (const char* const name : {"t", "l"}) log->mark_copied(name);
    }
    CHECK(sums(first) == "10|1\n");
}

}  // namespace
}  // namespace dlog::contract
