/// Dynamic filters never change which rows ORDER BY, LIMIT and DISTINCT ON choose.
#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// 1,000 orders of 1,000 customers, and the two customers that the queries look for.
std::shared_ptr<TestingLog> shop_log() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "orders", .fields = {{"customer", "BIGINT"}, {"placed", "BIGINT"}}});
    std::vector<NewRecord> records(1000);
    for (std::size_t i = 0; i < records.size(); ++i)
        records[i].value = "{\"customer\":" + std::to_string(i * 37 % 1000) +
                           ",\"placed\":" + std::to_string(i) + "}";
    log->append("orders", 0, std::move(records));
    log->add_topic({.name = "vip", .fields = {{"customer", "BIGINT"}}});
    log->append("vip", 0, R"({"customer":3})");
    log->append("vip", 0, R"({"customer":4})");
    return log;
}

TEST_CASE("a join filters a scan, but none from which another operator has chosen rows") {
    TestingSession sql(shop_log());
    const auto is_filtered = [&](const std::string& orders) {
        return sql("EXPLAIN ANALYZE SELECT * FROM " + orders + " JOIN vip USING (customer)")
            .contains("Dynamic Filters");
    };
    CHECK(is_filtered("orders"));
    CHECK_FALSE(is_filtered("(SELECT * FROM orders LIMIT 500)"));
    for (int run = 0; run < 20; ++run) {
        CHECK(sql("SELECT count(*) FROM (SELECT * FROM orders ORDER BY placed DESC LIMIT 5) "
                  "JOIN vip USING (customer)") == "0\n");
        CHECK(sql("SELECT count(*) FROM (SELECT DISTINCT ON (placed // 100) customer FROM orders "
                  "ORDER BY placed // 100, placed DESC) JOIN vip USING (customer)") == "0\n");
    }
}

/// Rows in a file, where DuckDB skips whole row groups of 16,384 by their min/max statistics.
class StoredRows {
  public:
    StoredRows() {
        REQUIRE(sql_("CREATE TABLE runs (id BIGINT PRIMARY KEY, run STRUCT(result VARCHAR, down "
                     "BIGINT, up BIGINT))") == "");
        REQUIRE(sql_("INSERT INTO runs SELECT i, {'result': 'r' || i, 'down': -i, 'up': i} FROM "
                     "range(40000) r(i)") == "");
    }
    StoredRows(const StoredRows&) = delete;
    StoredRows& operator=(const StoredRows&) = delete;
    ~StoredRows() { std::filesystem::remove_all(dir_); }

    std::string operator()(std::string_view text) { return sql_(text); }

  private:
    const std::filesystem::path dir_ =
        std::filesystem::temp_directory_path() / ("dlog-filters-" + std::to_string(::getpid()));
    const std::unique_ptr<Engine> engine_ =
        *open_engine({.tables_dir = dir_, .table_tail_records = 10, .threads = 1});
    TestingSession sql_{std::make_shared<TestingLog>(), *engine_};
};

TEST_CASE("ORDER BY ... LIMIT finds the first rows, whatever it is ordered by") {
    StoredRows sql;
    CHECK(sql("SELECT run.result FROM runs WHERE id >= 0 ORDER BY run.up DESC LIMIT 1") ==
          "r39999\n");
    CHECK(sql("SELECT run.down FROM runs WHERE id >= 0 ORDER BY run.up DESC LIMIT 1") ==
          "-39999\n");
    CHECK(sql("SELECT run.up FROM runs ORDER BY run.down LIMIT 2") == "39999\n39998\n");
    CHECK(sql("SELECT id::INTEGER AS short FROM runs ORDER BY short DESC LIMIT 2") ==
          "39999\n39998\n");
    // Each row has a match, unless a dynamic filter wrongly removes it.
    CHECK(sql("SELECT a.id, b.id FROM (SELECT id FROM runs WHERE id < 35000) a LEFT JOIN runs b "
              "ON b.id = a.id ORDER BY b.id NULLS FIRST LIMIT 2") == "0|0\n1|1\n");
}

}  // namespace
}  // namespace dlog::contract
