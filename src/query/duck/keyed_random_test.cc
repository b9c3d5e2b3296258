/// Random statements on a keyed table, compared with what its records say.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <random>

#include "duck/testing_session.h"

namespace dlog::engine {
namespace {

using Rows = std::map<int, int>;

std::string text_of(const Rows& rows) {
    std::string text;
    for (const auto& [id, n] : rows) text += std::to_string(id) + "|" + std::to_string(n) + "\n";
    return text;
}

/// Reads the records before `end` one by one.
Rows rows_before(TestingLog& log, std::size_t end) {
    Rows rows;
    const auto records = log.records("t");
    for (std::size_t i = 0; i < std::min(end, records.size()); ++i) {
        const int id = std::stoi(*records[i].key);
        if (records[i].value)
            rows[id] = std::stoi(records[i].value->substr(records[i].value->rfind(':') + 1));
        else
            rows.erase(id);
    }
    return rows;
}

/// Rows whose key is not below `first`, and whose other column is even.
Rows even_from(const Rows& rows, int first) {
    Rows chosen;
    for (const auto& [id, n] : rows)
        if (id >= first && n % 2 == 0) chosen.emplace(id, n);
    return chosen;
}

class Statements {
  public:
    explicit Statements(unsigned seed) : random_(seed) {}

    int number(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }

    /// One statement, and what it does to the rows.
    std::string next(Rows& rows) {
        const int id = number(12);
        const int n = number(100);
        const auto values = "(" + std::to_string(id) + ", " + std::to_string(n) + ")";
        switch (number(5)) {
            case 0:
                rows[id] = n;
                return "INSERT INTO t VALUES " + values +
                       " ON CONFLICT (id) DO UPDATE SET n = excluded.n";
            case 1:
                rows.emplace(id, n);
                return "INSERT INTO t VALUES " + values + " ON CONFLICT DO NOTHING";
            case 2:
                for (auto& [other, value] : rows)
                    if (other >= id) ++value;
                return "UPDATE t SET n = n + 1 WHERE id >= " + std::to_string(id);
            case 3:
                rows.erase(id);
                return "DELETE FROM t WHERE id = " + std::to_string(id);
            default:
                std::erase_if(rows, [&](const auto& row) { return row.second % 7 == n % 7; });
                return "DELETE FROM t WHERE n % 7 = " + std::to_string(n % 7);
        }
    }

  private:
    std::mt19937 random_;
};

/// Between two statements: the log may lose its end, and the engine may fold by itself.
void disturb(Engine& engine, TestingLog& log, Statements& statements) {
    const auto count = std::ssize(log.records("t"));
    if (statements.number(10) == 0)
        log.lose_end("t", 0, std::max<std::int64_t>(count - statements.number(12), 0));
    if (statements.number(2) == 0) return;
    const std::atomic<bool> is_unwanted = false;
    for (const TopicPtr& topic : engine.open_tables())
        REQUIRE(engine.fold_table(log, topic, is_unwanted).has_value());
}

void compare(unsigned seed) {
    CAPTURE(seed);
    const auto log = std::make_shared<TestingLog>();
    // There are so few that rows go from memory to the file and to the history all the time.
    const auto engine = *open_engine({.table_tail_records = 7, .threads = 1});
    TestingSession sql(log, *engine);
    REQUIRE(sql("CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER) "
                "WITH (\"min.compaction.lag.ms\" = 3153600000000)") == "");
    Statements statements(seed);
    Rows rows;
    for (int step = 0; step < 40; ++step) {
        disturb(*engine, *log, statements);
        rows = rows_before(*log, SIZE_MAX);
        const bool is_transaction = statements.number(3) == 0;
        const bool is_kept = statements.number(4) > 0;
        Rows changed = rows;
        if (is_transaction) REQUIRE(sql("BEGIN") == "");
        for (int i = 0; i < (is_transaction ? 4 : 1); ++i) {
            const std::string statement = statements.next(changed);
            CAPTURE(statement);
            REQUIRE(sql(statement) == "");
            REQUIRE(sql("SELECT * FROM t ORDER BY id") == text_of(changed));
            const int first = statements.number(12);
            REQUIRE(sql("SELECT * FROM t WHERE id >= $1 AND n % 2 = 0 ORDER BY id",
                        {std::to_string(first)}) == text_of(even_from(changed, first)));
            const auto row = changed.find(first);
            REQUIRE(sql("SELECT n FROM t WHERE id = $1", {std::to_string(first)}) ==
                    (row == changed.end() ? "" : std::to_string(row->second) + "\n"));
        }
        if (is_transaction) REQUIRE(sql(is_kept ? "COMMIT" : "ROLLBACK") == "");
        if (!is_transaction || is_kept) rows = changed;
        REQUIRE(sql("SELECT * FROM t ORDER BY id") == text_of(rows));
        REQUIRE(text_of(rows_before(*log, SIZE_MAX)) == text_of(rows));
        const auto end = static_cast<std::size_t>(
            statements.number(static_cast<int>(log->records("t").size()) + 1));
        CAPTURE(end);
        REQUIRE(sql("SELECT * FROM t AT (VERSION => " + std::to_string(end) + ") ORDER BY id") ==
                text_of(rows_before(*log, end)));
    }
    // Another engine reads all of it at once, with what each key was before.
    const auto other = *open_engine({.table_tail_records = 7, .threads = 1});
    TestingSession late(log, *other);
    for (std::size_t end = 0; end <= log->records("t").size(); end += 5) {
        CAPTURE(end);
        REQUIRE(late("SELECT * FROM t AT (VERSION => " + std::to_string(end) + ") ORDER BY id") ==
                text_of(rows_before(*log, end)));
    }
}

TEST_CASE("random statements leave the rows that their records say, now and at any offset") {
    for (unsigned seed = 1; seed <= 4; ++seed) compare(seed);
}

}  // namespace
}  // namespace dlog::engine
