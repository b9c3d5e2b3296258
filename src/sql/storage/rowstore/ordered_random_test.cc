/// Random queries that ordered indexes can serve, compared with a simple model of the table.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <random>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

using Cell = std::optional<int>;
using IndexedRow = std::array<Cell, 3>;
using IndexedRows = std::map<int, IndexedRow>;
constexpr std::array kColumns = {"id", "a", "b"};

std::string cell_text(Cell cell) {
    return cell ? std::to_string(*cell) : "NULL";
}

struct Order {
    std::size_t column = 0;
    bool is_descending = false;
    bool has_nulls_first = false;

    [[nodiscard]] std::pair<bool, int> key_of(const IndexedRow& row) const {
        return {row[column].has_value() == has_nulls_first,
                row[column].value_or(0) * (is_descending ? -1 : 1)};
    }
};

/// A query selects only the columns that it sorts by, so the order of tied rows does not matter.
struct Question {
    std::string where = "true";
    std::vector<std::function<bool(const IndexedRow&)>> conditions;
    std::vector<Order> orders;
    std::optional<std::size_t> limit;
    std::size_t offset = 0;

    [[nodiscard]] std::string sql(const std::string& table) const {
        std::string columns;
        std::string by;
        for (const Order& order : orders) {
            const std::string name = (by.empty() ? "" : ", ") + std::string(kColumns[order.column]);
            columns += name;
            by += name + (order.is_descending ? " DESC" : "") +
                  (order.has_nulls_first ? " NULLS FIRST" : " NULLS LAST");
        }
        return "SELECT " + columns + " FROM " + table + " WHERE " + where + " ORDER BY " + by +
               (limit ? " LIMIT " + std::to_string(*limit) : "") + " OFFSET " +
               std::to_string(offset);
    }

    [[nodiscard]] std::string answer(const IndexedRows& rows) const {
        std::vector<IndexedRow> found;
        for (const auto& [id, row] : rows)
            if (std::ranges::all_of(conditions, [&](const auto& holds) { return holds(row); }))
                found.push_back(row);
        std::ranges::sort(found, [&](const IndexedRow& one, const IndexedRow& other) {
            for (const Order& order : orders)
                if (order.key_of(one) != order.key_of(other))
                    return order.key_of(one) < order.key_of(other);
            return false;
        });
        std::string text;
        for (auto i = offset; i < found.size() && i - offset < limit.value_or(SIZE_MAX); ++i) {
            for (const Order& order : orders) text += cell_text(found[i][order.column]) + '|';
            text.back() = '\n';
        }
        return text;
    }
};

class Chance {
  public:
    Chance(unsigned seed, int id_count) : random_(seed), ends_{id_count, 3 + id_count / 50, 6} {}

    int number(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }
    int value(std::size_t column) { return number(ends_[column]); }
    IndexedRow row() {
        const auto cell = [&](std::size_t column) { return number(8) ? value(column) : Cell(); };
        return {value(0), cell(1), cell(2)};
    }

    Question question() {
        Question question;
        for (int i = number(3); i > 0; --i) add_condition(question);
        for (int i = 1 + number(3); i > 0; --i)
            question.orders.push_back({column(), number(2) == 0, number(3) == 0});
        if (number(4) > 0) question.limit = number(12);
        if (number(3) == 0) question.offset = static_cast<std::size_t>(number(9));
        return question;
    }

  private:
    std::size_t column() { return static_cast<std::size_t>(number(3)); }

    void add_condition(Question& question) {
        const std::size_t at = column();
        const int x = value(at);
        const int y = value(at);
        const std::string name = kColumns[at];
        const auto add = [&](const std::string& text, std::function<bool(int)> holds) {
            question.where += " AND " + name + text;
            question.conditions.emplace_back(
                [=](const IndexedRow& row) { return row[at] && holds(*row[at]); });
        };
        const std::string first = std::to_string(x);
        switch (number(9)) {
            case 0:
                return add(" = " + first, [=](int v) { return v == x; });
            case 1:
                return add(" > " + first, [=](int v) { return v > x; });
            case 2:
                return add(" <= " + first, [=](int v) { return v <= x; });
            case 3:
                return add(" < " + first + ".4", [=](int v) { return v <= x; });
            case 4:
                return add(" BETWEEN " + first + " AND " + std::to_string(x + 2),
                           [=](int v) { return v >= x && v <= x + 2; });
            case 5:
                return add(" IN (" + first + ", " + std::to_string(y) + ")",
                           [=](int v) { return v == x || v == y; });
            case 6:
                return add(" % 3 = 0", [](int v) { return v % 3 == 0; });
            case 7:
                question.where += " AND " + name + " IS NULL";
                return question.conditions.push_back(
                    [=](const IndexedRow& row) { return !row[at]; });
            default:
                const std::pair bound(value(1), value(2));
                question.where += " AND a IS NOT NULL AND b IS NOT NULL AND (a, b) > (" +
                                  cell_text(bound.first) + ", " + cell_text(bound.second) + ")";
                question.conditions.emplace_back([=](const IndexedRow& row) {
                    return row[1] && row[2] && std::pair(*row[1], *row[2]) > bound;
                });
        }
    }

    std::mt19937 random_;
    std::array<int, 3> ends_;
};

class IndexComparison {
  public:
    IndexComparison(unsigned seed, int id_count, std::int64_t tail_records)
        : chance_(seed, id_count),
          engine_(*open_engine(
              {.memory_bytes = kMemoryBytes, .table_tail_records = tail_records, .threads = 1})) {
        for (const char* const text :
             {"CREATE TABLE t (id INTEGER PRIMARY KEY, a INTEGER, b SMALLINT) "
              "WITH (\"min.compaction.lag.ms\" = 3153600000000)",
              "CREATE INDEX ON t (a, b)", "CREATE INDEX ON t (b DESC, a, id DESC)"})
            REQUIRE(sql_(text) == "");
        // The transaction changes rows that have newer versions, and never commits.
        log_->disable_locks();
    }

    /// In each step, another client first writes `record_count` records.
    void run(int step_count, int record_count) {
        IndexedRows old_rows;
        for (int step = 0; step < step_count; ++step) {
            for (int i = 0; i < record_count; ++i) produce();
            if (step % 7 == 0) {
                REQUIRE(old_("ROLLBACK") == "");
                REQUIRE(old_(kBeginRepeatableRead) == "");
                old_rows = rows_before(records_.size());
            }
            ask(old_, "t", old_rows);
            for (int i = 0; i < 3; ++i) change_in_transaction(old_rows);
            ask(old_, "t", old_rows);
            ask(sql_, "t", rows_before(records_.size()));
            const auto end =
                static_cast<std::size_t>(chance_.number(static_cast<int>(records_.size()) + 1));
            ask(sql_, "t AT (VERSION => " + std::to_string(end) + ")", rows_before(end));
            if (step % 10 == 4) evict();
        }
    }

  private:
    static constexpr std::size_t kMemoryBytes = 48 << 20;

    void produce() {
        const IndexedRow row = chance_.row();
        NewRecord record{.topic = nullptr, .key = cell_text(row[0])};
        const auto json = [](Cell cell) { return cell ? cell_text(cell) : "null"; };
        if (chance_.number(6) > 0)
            record.value = "{\"a\":" + json(row[1]) + ",\"b\":" + json(row[2]) + '}';
        records_.emplace_back(row, record.value.has_value());
        log_->append("t", 0, {std::move(record)});
    }

    [[nodiscard]] IndexedRows rows_before(std::size_t end) const {
        IndexedRows rows;
        for (const auto& [row, is_there] : std::span(records_).first(end)) {
            rows[*row[0]] = row;
            if (!is_there) rows.erase(*row[0]);
        }
        return rows;
    }

    void change_in_transaction(IndexedRows& rows) {
        const IndexedRow row = chance_.row();
        REQUIRE(old_("DELETE FROM t WHERE id = " + cell_text(row[0])) == "");
        rows.erase(*row[0]);
        if (chance_.number(3) == 0) return;
        REQUIRE(old_("INSERT INTO t VALUES (" + cell_text(row[0]) + ", " + cell_text(row[1]) +
                     ", " + cell_text(row[2]) + ")") == "");
        rows[*row[0]] = row;
    }

    void ask(TestingSession& session, const std::string& table, const IndexedRows& rows) {
        for (int i = 0; i < 4; ++i) {
            const Question question = chance_.question();
            const std::string statement = question.sql(table);
            CAPTURE(statement);
            REQUIRE(session(statement) == question.answer(rows));
        }
    }

    /// DuckDB evicts its cache before a statement fails with an out-of-memory error.
    void evict() {
        REQUIRE(engine_->table_memory().index_bytes > 0);
        (void)sql_("CREATE TEMP TABLE large AS SELECT range, range + 1 FROM range(1e9::BIGINT)");
        REQUIRE(engine_->table_memory().index_bytes == 0);
    }

    Chance chance_;
    /// Each record writes a row, or deletes that row's key.
    std::vector<std::pair<IndexedRow, bool>> records_;
    const std::shared_ptr<TestingLog> log_ = std::make_shared<TestingLog>();
    const std::unique_ptr<Engine> engine_;
    TestingSession sql_{log_, *engine_};
    TestingSession old_{log_, *engine_};
};

TEST_CASE("ordered indexes find the rows of a plain model: now, in the past, in a transaction") {
    // Few rows, which are constantly merged from the tail into `base` and `hist`.
    IndexComparison(1, 60, 23).run(15, 9);
    // Enough rows that the tail's index is cached, and that an index is not always worthwhile.
    IndexComparison(2, 4000, 5000).run(12, 1000);
}

}  // namespace
}  // namespace dlog::contract
