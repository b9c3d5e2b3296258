/// Random statements on a keyed table, compared with a replay of its records.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <random>

#include "base/joined.h"
#include "base/testing_environment.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

using ValuesByKey = std::map<int, int>;

std::string rows_text(const ValuesByKey& rows) {
    std::string text;
    for (const auto& [id, n] : rows) text += std::to_string(id) + "|" + std::to_string(n) + "\n";
    return text;
}

/// An offset for each partition.
using EndOffsets = std::vector<std::int64_t>;

EndOffsets ends_of(TestingLog& log) {
    const TopicPtr topic = *log.find("t");
    EndOffsets ends;
    const auto ranges = log.ranges({&topic, 1});
    for (const OffsetRange& range : ranges->at(0)) ends.push_back(range.end);
    return ends;
}

/// Reads the records before the `ends` one by one.
ValuesByKey replay_before(TestingLog& log, EndOffsets ends) {
    ValuesByKey rows;
    for (const NewRecord& record : log.records("t")) {
        if (ends.at(static_cast<std::size_t>(*record.partition))-- <= 0) continue;
        const int id = std::stoi(*record.key);
        if (record.value)
            rows[id] = std::stoi(record.value->substr(record.value->rfind(':') + 1));
        else
            rows.erase(id);
    }
    return rows;
}

std::string select_before(const EndOffsets& ends) {
    const std::string list =
        joined(ends, ", ", [](std::int64_t end) { return std::to_string(end); });
    return "SELECT * FROM t AT (VERSION => " + (ends.size() == 1 ? list : '[' + list + ']') +
           ") ORDER BY id";
}

/// Rows whose key is not below `first`, and whose other column is even.
ValuesByKey even_from(const ValuesByKey& rows, int first) {
    ValuesByKey chosen;
    for (const auto& [id, n] : rows)
        if (id >= first && n % 2 == 0) chosen.emplace(id, n);
    return chosen;
}

class KeyedStatements {
  public:
    explicit KeyedStatements(unsigned seed) : random_(seed) {}

    int number(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }

    EndOffsets earlier(EndOffsets ends) {
        for (std::int64_t& end : ends) end = number(static_cast<int>(end) + 1);
        return ends;
    }

    /// Returns a random statement, and applies its effect to `rows`.
    std::string next(ValuesByKey& rows) {
        const int id = number(12);
        const int n = number(100);
        const auto values = "(" + std::to_string(id) + ", " + std::to_string(n) + ")";
        switch (number(7)) {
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
            case 4:
                if (rows.contains(id)) rows[id] += n;
                return "UPDATE t SET n = n + " + std::to_string(n) +
                       " WHERE id = " + std::to_string(id);
            case 5: {
                // The row may move to another partition.
                const int other = number(12);
                if (!rows.emplace(other, rows.contains(id) ? rows[id] : n).second)
                    return "DELETE FROM t WHERE false";
                if (id == other || rows.erase(id) == 0)
                    return "INSERT INTO t VALUES (" + std::to_string(other) + ", " +
                           std::to_string(n) + ")";
                return "UPDATE t SET id = " + std::to_string(other) +
                       " WHERE id = " + std::to_string(id);
            }
            default:
                std::erase_if(rows, [&](const auto& row) { return row.second % 7 == n % 7; });
                return "DELETE FROM t WHERE n % 7 = " + std::to_string(n % 7);
        }
    }

  private:
    std::mt19937 random_;
};

/// Runs between two statements: the log may be truncated, and the engine may replay in the
/// background.
void disturb(Engine& engine, TestingLog& log, KeyedStatements& statements) {
    const EndOffsets ends = ends_of(log);
    const int partition = statements.number(static_cast<int>(ends.size()));
    const std::int64_t end = ends[static_cast<std::size_t>(partition)];
    if (statements.number(10) == 0)
        log.lose_end("t", partition, std::max<std::int64_t>(end - statements.number(12), 0));
    if (statements.number(2) == 0) return;
    const std::atomic<bool> is_unwanted = false;
    for (const TopicPtr& topic : engine.open_tables())
        REQUIRE(engine.refresh_table(log, topic, is_unwanted).has_value());
}

void compare_with_replay(unsigned seed, int partition_count) {
    CAPTURE(seed);
    CAPTURE(partition_count);
    const auto log = std::make_shared<TestingLog>();
    // The tail limit is so low that rows are constantly merged into `base` and `hist`.
    const auto engine = *open_engine({.table_tail_records = 7, .threads = 1});
    TestingSession sql(log, *engine);
    REQUIRE(sql("CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER) "
                "WITH (\"min.compaction.lag.ms\" = 3153600000000, partitions = " +
                std::to_string(partition_count) + ")") == "");
    KeyedStatements statements(seed);
    ValuesByKey rows;
    for (int step = 0; step < 40; ++step) {
        disturb(*engine, *log, statements);
        rows = replay_before(*log, ends_of(*log));
        const bool is_transaction = statements.number(3) == 0;
        const bool is_kept = statements.number(4) > 0;
        ValuesByKey changed = rows;
        if (is_transaction) REQUIRE(sql("BEGIN") == "");
        for (int i = 0; i < (is_transaction ? 4 : 1); ++i) {
            const std::string statement = statements.next(changed);
            CAPTURE(statement);
            REQUIRE(sql(statement) == "");
            REQUIRE(sql("SELECT * FROM t ORDER BY id") == rows_text(changed));
            const int first = statements.number(12);
            REQUIRE(sql("SELECT * FROM t WHERE id >= $1 AND n % 2 = 0 ORDER BY id",
                        {std::to_string(first)}) == rows_text(even_from(changed, first)));
            const auto row = changed.find(first);
            REQUIRE(sql("SELECT n FROM t WHERE id = $1", {std::to_string(first)}) ==
                    (row == changed.end() ? "" : std::to_string(row->second) + "\n"));
        }
        if (is_transaction) REQUIRE(sql(is_kept ? "COMMIT" : "ROLLBACK") == "");
        if (!is_transaction || is_kept) rows = changed;
        REQUIRE(sql("SELECT * FROM t ORDER BY id") == rows_text(rows));
        REQUIRE(rows_text(replay_before(*log, ends_of(*log))) == rows_text(rows));
        const EndOffsets ends = statements.earlier(ends_of(*log));
        REQUIRE(sql(select_before(ends)) == rows_text(replay_before(*log, ends)));
    }
    // Another engine replays the whole log at once, including each key's history.
    const auto other = *open_engine({.table_tail_records = 7, .threads = 2});
    TestingSession late(log, *other);
    for (int i = 0; i < 12; ++i) {
        const EndOffsets ends = statements.earlier(ends_of(*log));
        REQUIRE(late(select_before(ends)) == rows_text(replay_before(*log, ends)));
    }
}

TEST_CASE("random statements leave the rows that their records say, now and at any offset") {
    const std::array partition_counts{1, 5, 1, 2, 1, 16};
    const auto first = static_cast<unsigned>(number_from_environment("DLOG_SEED", 1));
    for (unsigned i = 0; i < 2 * number_from_environment("DLOG_ROUNDS", 1); ++i)
        compare_with_replay(first + i, partition_counts[(first + i - 1) % partition_counts.size()]);
}

}  // namespace
}  // namespace dlog::contract
