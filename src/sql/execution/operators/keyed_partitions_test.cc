/// Keyed tables with several partitions. keyed_random_test.cc compares them with a model.
#include <doctest/doctest.h>

#include <atomic>

#include "base/key_partition.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

constexpr std::int32_t kCount = 4;

struct Spread {
    Spread() {
        REQUIRE(sql("CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (partitions = 4)") == "");
        REQUIRE(sql("INSERT INTO t SELECT i, i * 10 FROM generate_series(1, 40) AS s(i)") == "");
    }

    /// Writes a record to a partition other than its key's.
    void add_misplaced(const std::string& key, const std::string& value) const {
        std::vector<NewRecord> records;
        records.push_back({.key = key, .value = value});
        log->append("t", (partition_for_key(as_bytes(key), kCount) + 1) % kCount,
                    std::move(records));
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    /// Some rows are in the row store files, and some in memory.
    const std::unique_ptr<Engine> engine = *open_engine({.table_tail_records = 12, .threads = 2});
    TestingSession sql{log, *engine};
    TestingSession other{log, *engine};
};

TEST_CASE_FIXTURE(Spread, "each row lies in the partition of its key") {
    for (int id = 1; id <= 40; ++id) {
        const std::string key = std::to_string(id);
        CHECK(sql("SELECT _partition, n FROM t WHERE id = " + key) ==
              std::to_string(partition_for_key(as_bytes(key), kCount)) + '|' + key + "0\n");
    }
    CHECK(sql("SELECT count(DISTINCT _partition), count(*) FROM t") == "4|40\n");
    CHECK(sql("INSERT INTO t VALUES (41, 0), (7, 0)").substr(0, 5) == "23505");
    CHECK(sql("SELECT count(*) FROM t") == "40\n");
}

TEST_CASE("a statement that names a whole key reads only that key's partition") {
    /// Records which partitions are read.
    struct WatchedLog : TestingLog {
        std::unique_ptr<Cursor> read(Scan scan) override {
            partitions |= 1U << scan.partition;
            return TestingLog::read(std::move(scan));
        }
        std::atomic<unsigned> partitions = 0;
    };
    const auto log = std::make_shared<WatchedLog>();
    TestingSession writer(log);
    REQUIRE(
        writer("CREATE TABLE t (a TEXT, b INT, n INT, PRIMARY KEY (a, b)) WITH (partitions = 4)") ==
        "");
    REQUIRE(writer("INSERT INTO t SELECT 'x', range, range FROM range(40)") == "");
    for (const char* const output : {"n", "max(n)"}) {
        const auto engine = *open_engine({.threads = 1});
        log->partitions = 0;
        CHECK(TestingSession(log, *engine)(
                  "SELECT " + std::string(output) + " FROM t WHERE b = $1 AND a = 'x'", {"7"}) ==
              "7\n");
        CHECK(log->partitions == 1U << partition_for_key(as_bytes(R"(["x",7])"), kCount));
    }
}

TEST_CASE_FIXTURE(Spread, "indexes find rows in all partitions") {
    REQUIRE(sql("CREATE INDEX by_n ON t (n)") == "");
    CHECK(sql("SELECT id FROM t ORDER BY id DESC LIMIT 3") == "40\n39\n38\n");
    CHECK(sql("SELECT id FROM t WHERE n BETWEEN 95 AND 125 ORDER BY id") == "10\n11\n12\n");
    REQUIRE(sql("BEGIN") == "");
    REQUIRE(sql("UPDATE t SET n = 0 WHERE id = 11") == "");
    CHECK(sql("SELECT id FROM t ORDER BY n LIMIT 2") == "11\n1\n");
    CHECK(sql("SELECT id FROM t WHERE n BETWEEN 95 AND 125 ORDER BY id") == "10\n12\n");
}

TEST_CASE_FIXTURE(Spread, "a change may choose its rows by the columns that identify them") {
    CHECK(sql("DELETE FROM t WHERE _key = '1' RETURNING id, n") == "1|10\n");
    CHECK(sql("DELETE FROM t WHERE ctid = (SELECT ctid FROM t WHERE id = 2) RETURNING id") ==
          "2\n");
    CHECK(sql("UPDATE t SET n = 0 WHERE _rest IS NULL AND _partition >= 0 AND _key = '3' RETURNING "
              "id") == "3\n");
    CHECK(sql("MERGE INTO t USING (SELECT '4' AS k) s ON t._partition >= 0 AND t._key = s.k WHEN "
              "MATCHED THEN DELETE") == "");
    CHECK(sql("SELECT id, n FROM t WHERE id <= 5 ORDER BY id") == "3|0\n5|50\n");
    CHECK(sql("DELETE FROM t WHERE _rest IS NULL AND _partition > 0") == "");
    CHECK(sql("SELECT DISTINCT _partition FROM t") == "0\n");
}

TEST_CASE_FIXTURE(Spread, "one version does not name a moment of several partitions") {
    const Answer refused = sql.run("SELECT * FROM t AT (VERSION => 3)");
    REQUIRE(refused.error.has_value());
    CHECK(refused.error->hint.contains("TIMESTAMP"));
    CHECK(sql("SELECT * FROM t AT (VERSION => [1, 2])").substr(0, 5) == "22023");
    CHECK(sql("SELECT count(*) FROM t AT (TIMESTAMP => now())") == "40\n");
}

TEST_CASE_FIXTURE(Spread, "a record in the wrong partition is a row without a key") {
    add_misplaced("7", R"({"n":-1})");
    CHECK(sql("SELECT n FROM t WHERE id = 7") == "70\n");
    CHECK(sql("SELECT id, n, _key, _error LIKE '%murmur2%' FROM t WHERE n < 0") ==
          "NULL|-1|7|true\n");
    CHECK(sql("UPDATE t SET n = -2 WHERE n < 0").substr(0, 5) == "23502");
    CHECK(sql("UPDATE t SET id = 7 WHERE n < 0").substr(0, 5) == "23505");

    REQUIRE(sql("BEGIN") == "");
    SUBCASE("which can be deleted") {
        REQUIRE(sql("DELETE FROM t WHERE id IS NULL") == "");
        CHECK(sql("SELECT n FROM t WHERE _key = '7'") == "70\n");
        REQUIRE(sql("COMMIT") == "");
        CHECK(sql("SELECT n FROM t WHERE _key = '7'") == "70\n");
    }
    SUBCASE("or take the place of its key's row") {
        REQUIRE(sql("DELETE FROM t WHERE id = 7") == "");
        CHECK(sql("SELECT n FROM t WHERE _key = '7'") == "-1\n");
        REQUIRE(sql("UPDATE t SET id = _key::INT WHERE id IS NULL") == "");
        REQUIRE(sql("COMMIT") == "");
        CHECK(sql("SELECT id, n, _error FROM t WHERE _key = '7'") == "7|-1|NULL\n");
    }
}

TEST_CASE_FIXTURE(Spread, "a lost lock conflicts with changes of that row alone") {
    log->disable_locks();
    for (int id = 1; id <= 8; ++id) {
        CAPTURE(id);
        REQUIRE(sql("BEGIN") == "");
        REQUIRE(sql("SELECT id FROM t WHERE id = 5 FOR UPDATE") == "5\n");
        if (id % 2 == 1) REQUIRE(sql("UPDATE t SET n = n + 1 WHERE id = 40") == "");
        REQUIRE(other("UPDATE t SET n = n + 1 WHERE id = " + std::to_string(id == 6 ? 5 : id)) ==
                "");
        CHECK(sql("COMMIT").substr(0, 5) == (id == 5 || id == 6 ? "40001" : ""));
    }
}

TEST_CASE_FIXTURE(Spread, "a table keeps its partitions when its definition changes") {
    REQUIRE(sql("ALTER TABLE t ADD COLUMN m INT DEFAULT 1") == "");
    REQUIRE(sql("ALTER TABLE t RENAME TO u") == "");
    CHECK(sql("SELECT count(DISTINCT _partition), sum(m) FROM u") == "4|40\n");
    REQUIRE(sql("TRUNCATE u") == "");
    CHECK(sql("SELECT count(*) FROM u") == "0\n");
    CHECK((*log->find("u"))->partition_count == kCount);

    REQUIRE(sql("CREATE TABLE plain (id INT) WITH (partitions = 3)") == "");
    REQUIRE(sql("INSERT INTO plain SELECT * FROM generate_series(1, 20)") == "");
    REQUIRE(sql("ALTER TABLE plain ADD PRIMARY KEY (id)") == "");
    CHECK(sql("SELECT count(DISTINCT _partition), count(id), count(*) FROM plain") == "3|20|20\n");
}

TEST_CASE("a table may have 128 partitions") {
    const auto engine = *open_engine({.memory_bytes = std::size_t{128} << 20, .threads = 2});
    TestingSession sql(std::make_shared<TestingLog>(), *engine);
    REQUIRE(sql("CREATE TABLE t (id INT PRIMARY KEY) WITH (partitions = 128)") == "");
    REQUIRE(sql("INSERT INTO t SELECT * FROM generate_series(1, 2000)") == "");
    CHECK(sql("SELECT count(DISTINCT _partition), count(*) FROM t") == "128|2000\n");
    CHECK(sql("SELECT count(*) FROM t x JOIN t y USING (id)") == "2000\n");
    REQUIRE(sql("BEGIN") == "");
    CHECK(sql("SELECT id FROM t WHERE _partition = 127 LIMIT 1 FOR UPDATE").contains('\n'));
    CHECK(sql("COMMIT") == "");
    REQUIRE(sql("CREATE TABLE u (id INT PRIMARY KEY) WITH (partitions = 129)") == "");
    CHECK(sql("SELECT * FROM u").substr(0, 5) == "54000");
}

}  // namespace
}  // namespace dlog::contract
