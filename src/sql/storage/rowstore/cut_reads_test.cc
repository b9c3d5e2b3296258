/// Keyed tables show exactly the records of a cut, through every access path.
#include <doctest/doctest.h>

#include <atomic>
#include <functional>
#include <map>
#include <random>
#include <thread>
#include <utility>

#include "base/key_partition.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

constexpr std::int64_t kLongProducer = 7;
constexpr std::int64_t kHourMs = 3'600'000;

NewRecord row_record(std::int64_t id, std::int64_t n) {
    return {.key = std::to_string(id), .value = "{\"n\":" + std::to_string(n) + '}'};
}

std::string as_of_now(TestingLog& log) {
    return " AT (TIMESTAMP => make_timestamptz(" + std::to_string(log.now_ns() / 1000) + "))";
}

/// The table `t`, in a log that can run a hook before its next read.
struct CutTable {
    struct HookedLog : TestingLog {
        std::unique_ptr<Cursor> read(Scan scan) override {
            // Concurrent readers never have a hook, and so must not write this member.
            if (before_read) std::exchange(before_read, nullptr)();
            return TestingLog::read(std::move(scan));
        }
        std::function<void()> before_read;
    };

    explicit CutTable(Topic topic = {.history_ms = kHourMs}, Options options = {.threads = 1})
        : engine(*open_engine(options)) {
        topic.name = "t";
        topic.fields = {{"id", "BIGINT", true}, {"n", "BIGINT"}};
        log->add_topic(std::move(topic));
    }
    void put(std::int64_t id, std::int64_t n, std::int64_t producer = kNoTransaction) const {
        log->append("t", 0, {row_record(id, n)}, producer);
    }
    [[nodiscard]] OffsetRange cut(std::int32_t partition = 0) const {
        return log->range_of(*log->find("t"), partition).value();
    }
    void follow() const {
        const std::atomic<bool> is_unwanted = false;
        REQUIRE(engine->refresh_table(*log, *log->find("t"), is_unwanted));
    }

    const std::shared_ptr<HookedLog> log = std::make_shared<HookedLog>();
    const std::unique_ptr<Engine> engine;
    TestingSession sql{log, *engine};
};

/// Runs random writers against a table, and compares its readers with a list of the records.
class CutComparison {
  public:
    CutComparison(unsigned seed, std::int32_t partition_count, CompactionStrategy strategy)
        : random_(seed),
          partition_count_(partition_count),
          is_ranked_(strategy.is_ranked()),
          table_({.partition_count = partition_count, .history_ms = kHourMs, .strategy = strategy},
                 {.table_tail_records = 6, .threads = 1}) {
        REQUIRE(table_.sql("CREATE INDEX ON t (n DESC, id)") == "");
    }

    void run(int step_count) {
        for (int step = 0; step < step_count; ++step) {
            CAPTURE(step);
            for (int i = number(12); i >= 0; --i) write();
            if (number(3) == 0) table_.follow();
            if (!is_ranked_ && number(15) == 0) compact();
            const Past now{current_rows(), as_of_now(*table_.log), stable_ends()};
            if (step % 6 == 0) begin_old(now);
            if (number(3) > 0) check(table_.sql, "t", now.rows);
            if (!is_ranked_ && number(2) == 0) write_by_sql(now.rows);
            if (step % 6 > 2 && !is_compacted(old_state_)) check(old_, "t", old_state_.rows);
            pasts_.push_back(now);
            const Past& past = pasts_[random_() % pasts_.size()];
            if (!is_compacted(past) || !is_too_old(past))
                check(table_.sql, "t" + past.clause, past.rows);
        }
    }

  private:
    static constexpr int kIds = 14;
    static constexpr int kValues = 5;
    enum class Outcome : std::uint8_t { kOpen, kCommitted, kAborted };
    struct Written {
        int id;
        std::optional<int> n;
        int rank;
        std::int64_t offset;
        std::int64_t producer;
        Outcome outcome;
    };
    using ModelRows = std::map<int, Written>;
    struct Past {
        ModelRows rows;
        std::string clause;
        std::vector<std::int64_t> stable_ends;
    };

    int number(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }
    [[nodiscard]] std::int32_t home(int id) const {
        return partition_for_key(as_bytes(std::to_string(id)), partition_count_);
    }
    [[nodiscard]] std::vector<std::int64_t> stable_ends() const {
        std::vector<std::int64_t> ends;
        for (std::int32_t i = 0; i < partition_count_; ++i)
            ends.push_back(table_.cut(i).stable_end());
        return ends;
    }
    Written& note(int id, std::optional<int> n, std::int64_t producer = kNoTransaction) {
        return written_.emplace_back(
            Written{id, n, is_ranked_ ? number(4) : 0, table_.cut(home(id)).end, producer,
                    producer == kNoTransaction ? Outcome::kCommitted : Outcome::kOpen});
    }

    /// Producer 0 keeps its transactions open for long.
    void write() {
        const std::int64_t producer = number(4) - 1;
        if (number(producer == 0 ? 15 : 3) == 0 && end_transaction(producer)) return;
        const Written& one = note(
            number(kIds), number(6) == 0 ? std::nullopt : std::optional(number(kValues)), producer);
        NewRecord record = row_record(one.id, one.n.value_or(0));
        if (!one.n) record.value.reset();
        record.timestamp_ms = 1000 + one.rank;
        record.headers.emplace_back("rank", std::to_string(one.rank));
        table_.log->append("t", home(one.id), {std::move(record)}, producer);
    }

    bool end_transaction(std::int64_t producer) {
        const Outcome outcome = number(4) == 0 ? Outcome::kAborted : Outcome::kCommitted;
        bool was_open = false;
        for (Written& one : written_) {
            if (one.producer != producer || one.outcome != Outcome::kOpen) continue;
            one.outcome = outcome;
            was_open = true;
        }
        if (was_open && outcome == Outcome::kAborted) table_.log->abort(producer);
        if (was_open && outcome == Outcome::kCommitted)
            table_.log->commit(producer, number(2) == 0);
        return was_open;
    }

    /// The log accepts the write only if the statement has seen the key's latest record.
    void write_by_sql(const ModelRows& rows) {
        const int id = number(kIds);
        const auto is_locked = [&](const Written& one) {
            return one.id == id && one.outcome == Outcome::kOpen;
        };
        if (std::ranges::any_of(written_, is_locked)) return;
        const std::string key = std::to_string(id);
        const std::string insert = "INSERT INTO t VALUES (" + key + ", 1)";
        if (!rows.contains(id)) {
            note(id, 1);
            REQUIRE(table_.sql(insert) == "");
            return;
        }
        REQUIRE(table_.sql(insert).starts_with("23505 "));
        const bool deletes = number(3) == 0;
        note(id, deletes ? std::nullopt : std::optional(*rows.at(id).n ^ 1));
        REQUIRE(table_.sql((deletes ? "DELETE FROM t" : "UPDATE t SET n = xor(n, 1)") +
                           (" WHERE id = " + key)) == "");
    }

    void compact() {
        compacted_ends_ = stable_ends();
        for (std::int32_t i = 0; i < partition_count_; ++i)
            table_.log->compact("t", i, compacted_ends_[static_cast<std::size_t>(i)]);
    }
    [[nodiscard]] bool is_compacted(const Past& past) const {
        return !compacted_ends_.empty() &&
               !std::ranges::equal(past.stable_ends, compacted_ends_, std::greater_equal());
    }
    bool is_too_old(const Past& past) {
        return table_.sql("SELECT count(*) FROM t" + past.clause).starts_with("72000 ");
    }

    /// Fixes the snapshot, but reads no row store yet, so that it will be far ahead.
    void begin_old(const Past& now) {
        REQUIRE(old_("ROLLBACK") == "");
        REQUIRE(old_(kBeginRepeatableRead) == "");
        REQUIRE(old_("SELECT count(*) FROM other") == "0\n");
        old_state_ = now;
    }

    [[nodiscard]] ModelRows current_rows() const {
        ModelRows rows;
        for (const Written& one : written_) {
            if (one.outcome != Outcome::kCommitted) continue;
            if (!one.n)
                rows.erase(one.id);
            else if (!rows.contains(one.id) || one.rank >= rows.at(one.id).rank)
                rows.insert_or_assign(one.id, one);
        }
        return rows;
    }

    void check(TestingSession& session, const std::string& from, const ModelRows& rows) {
        std::vector<Written> all;
        for (const auto& [id, row] : rows) all.push_back(row);
        const auto expect = [&](const std::string& rest, auto passes, int limit = kIds) {
            std::string text;
            for (const Written& row : all) {
                if (!passes(row) || limit-- <= 0) continue;
                text += std::to_string(row.id) + '|' + std::to_string(*row.n) + '|' +
                        std::to_string(row.offset) + '\n';
            }
            const std::string statement = "SELECT id, n, _offset FROM " + from + rest;
            CAPTURE(statement);
            REQUIRE(session(statement) == text);
        };
        const int id = number(kIds);
        const int n = number(kValues);
        const auto any = [](const Written&) { return true; };
        const auto has_id = [&](const Written& row) { return row.id == id; };
        expect(" ORDER BY id + 0", any);
        expect(" WHERE id = " + std::to_string(id), has_id);
        expect(" WHERE id = " + std::to_string(id) + " AND n + 1 > 0", has_id);
        expect(" WHERE n = " + std::to_string(n) + " ORDER BY id + 0",
               [&](const Written& row) { return row.n == n; });
        expect(
            " WHERE id > " + std::to_string(id) + " ORDER BY id LIMIT 2",
            [&](const Written& row) { return row.id > id; }, 2);
        std::ranges::sort(all, {}, [](const Written& row) { return std::pair(-*row.n, row.id); });
        expect(" ORDER BY n DESC, id LIMIT 3", any, 3);
    }

    std::mt19937 random_;
    const std::int32_t partition_count_;
    const bool is_ranked_;
    CutTable table_;
    TestingSession old_{table_.log, *table_.engine};
    const std::string created_ = old_("CREATE TABLE other (id BIGINT PRIMARY KEY)");
    std::vector<Written> written_;
    std::vector<Past> pasts_;
    Past old_state_;
    std::vector<std::int64_t> compacted_ends_;
};

TEST_CASE("every access path shows the rows of its cut: now, in the past, in a transaction") {
    using Kind = CompactionStrategy::Kind;
    CutComparison(1, 1, {}).run(40);
    CutComparison(2, 2, {}).run(25);
    CutComparison(3, 1, {.kind = Kind::kTimestamp}).run(30);
    CutComparison(4, 2, {.kind = Kind::kHeader, .source = "rank"}).run(20);
}

TEST_CASE("behind an open transaction, each record is read once and updates take no memory") {
    CutTable table;
    table.put(0, 0, kLongProducer);
    constexpr int kRounds = 20;
    constexpr int kUpdates = 1000;
    for (int round = 1; round <= kRounds; ++round) {
        for (int i = 0; i < kUpdates; ++i) table.put(1 + i % 10, round);
        table.put(20, round, kLongProducer + 1);
        REQUIRE(table.sql("SELECT count(*), max(n) FROM t WHERE id < 20") ==
                "10|" + std::to_string(round) + '\n');
        table.log->commit(kLongProducer + 1);
        REQUIRE(table.sql("SELECT n FROM t WHERE id = 20") == std::to_string(round) + '\n');
    }
    // Compacting the overlay interrupts a read, so a few records may be read again.
    CHECK(table.log->records_read() < kRounds * kUpdates * 11 / 10);
    CHECK(table.sql("SELECT n FROM t WHERE id = 0") == "");
    // One statement replaces all overlays, so the result does not depend on when idle ones expire.
    const auto bytes_after = [&](int updates) {
        for (int i = 0; i < updates; ++i) table.put(1, 0);
        CHECK(table.sql("SELECT n FROM t WHERE id = 1") == "0\n");
        return table.engine->table_memory().tail_bytes;
    };
    const std::size_t bytes = bytes_after(kRounds * kUpdates);
    CHECK(bytes > 0);
    CHECK(bytes_after(2 * kRounds * kUpdates) < bytes * 3 / 2);
}

TEST_CASE("concurrent statements that share overlays see whole transactions") {
    CutTable table({.history_ms = kHourMs}, {.table_tail_records = 500, .threads = 1});
    constexpr int kRows = 100;
    for (int id = 0; id < kRows; ++id) table.put(id, 0);
    REQUIRE(table.sql("SELECT count(*) FROM t") == "100\n");
    std::atomic<int> round_count = 0;
    std::atomic<bool> is_done = false;
    const auto read = [&] {
        TestingSession sql(table.log, *table.engine);
        for (; !is_done; ++round_count)
            CHECK(sql("SELECT count(*), max(n) - min(n) FROM t WHERE id >= 0") == "100|0\n");
    };
    const std::jthread one(read);
    const std::jthread other(read);
    for (int n = 1; n <= 100 || round_count < 10; ++n) {
        if (n % 40 == 1) table.put(-1, 0, kLongProducer);
        for (int id = 0; id < kRows; ++id) {
            table.put(id, n, kLongProducer + 1);
            if (id % 50 == 0) table.put(-2, 0);
        }
        table.log->commit(kLongProducer + 1);
        if (n % 40 == 30) table.log->abort(kLongProducer);
        table.follow();
        CHECK(table.sql("SELECT n FROM t WHERE id = 5") == std::to_string(n) + '\n');
    }
    is_done = true;
}

TEST_CASE("ordered indexes cover an overlay of several blocks") {
    CutTable table;
    REQUIRE(table.sql("CREATE INDEX ON t (n)") == "");
    table.put(0, 0, kLongProducer);
    table.put(1, -1, kLongProducer + 1);
    for (int id = 2; id < 5000; ++id) table.put(id, id);
    const std::string past = as_of_now(*table.log);
    CHECK(table.sql("SELECT id FROM t ORDER BY n LIMIT 2") == "2\n3\n");
    table.log->commit(kLongProducer + 1);
    for (int id = 2; id < 2000; ++id) table.put(id, 9000);
    CHECK(table.sql("SELECT id FROM t ORDER BY n LIMIT 2") == "1\n2000\n");
    CHECK(table.sql("SELECT id FROM t" + past + " ORDER BY n LIMIT 2") == "2\n3\n");
}

TEST_CASE("too many rows behind an open transaction fail with an error that names it") {
    CutTable table({}, {.memory_bytes = std::size_t{64} << 20, .threads = 1});
    table.put(0, 0, kLongProducer);
    const std::string value = R"({"s":")" + std::string(100'000, 'x') + "\"}";
    for (int id = 1; id <= 100; ++id)
        table.log->append("t", 0, {{.key = std::to_string(id), .value = value}});
    const Answer answer = table.sql.run("SELECT count(*) FROM t");
    REQUIRE(answer.error);
    CHECK(answer.error->sqlstate == "53200");
    CHECK(answer.error->detail.starts_with("The transaction of producer 7 begins at offset 0"));
    table.log->commit(kLongProducer);
    CHECK(table.sql("SELECT count(*) FROM t") == "101\n");
}

TEST_CASE("an overlay drops the records that the log has lost") {
    CutTable table;
    table.put(0, 0, kLongProducer);
    table.put(1, 1);
    CHECK(table.sql("SELECT * FROM t") == "1|1\n");
    table.log->lose_end("t", 0, 1);
    table.put(2, 2);
    CHECK(table.sql("SELECT * FROM t") == "2|2\n");
}

TEST_CASE("history that was compacted before its replay fails, and replayed history stays") {
    CutTable table;
    table.put(1, 250);
    const std::string past = "SELECT * FROM t" + as_of_now(*table.log);
    table.put(1, 999);
    CHECK(table.sql(past) == "1|250\n");
    table.log->compact("t", 0, 2);
    CHECK(table.sql(past) == "1|250\n");
    TestingSession other(table.log);
    CHECK(other(past).starts_with("72000 "));
    CHECK(other("SELECT * FROM t AT (VERSION => 1)").starts_with("72000 "));
    CHECK(other("SELECT * FROM t") == "1|999\n");
}

TEST_CASE("a statement that the cleaner overtakes restarts, unless its snapshot must last") {
    for (const bool has_overlay : {false, true}) {
        for (const std::string begin : {"", "BEGIN", kBeginRepeatableRead}) {
            CAPTURE(has_overlay);
            CAPTURE(begin);
            CutTable table(Topic{});
            if (has_overlay) table.put(2, 0, kLongProducer);
            table.put(1, 1);
            table.log->before_read = [&] {
                if (has_overlay) table.log->abort(kLongProducer);
                table.put(1, 2);
                table.log->compact("t", 0, table.cut().end);
            };
            if (!begin.empty()) REQUIRE(table.sql(begin) == "");
            CHECK(table.sql("SELECT * FROM t").substr(0, 5) ==
                  (begin == kBeginRepeatableRead ? "72000" : "1|2\n"));
        }
    }
}

TEST_CASE("history and missed tombstones follow commit times, not record timestamps") {
    CutTable imported({.history_ms = kHourMs}, {.table_tail_records = 2, .threads = 1});
    imported.put(1, 0);
    const std::string past = "SELECT * FROM t" + as_of_now(*imported.log);
    for (int n = 1; n < 9; ++n) imported.put(1, n);
    CHECK(imported.sql("SELECT * FROM t") == "1|8\n");
    CHECK(imported.sql(past) == "1|0\n");
    CHECK(imported.sql("SELECT * FROM t AT (VERSION => 2)") == "1|1\n");

    CutTable future({.deletions_ms = 0});
    NewRecord record = row_record(1, 1);
    record.timestamp_ms = INT64_MAX / 2;
    future.log->append("t", 0, {record});
    CHECK(future.sql("SELECT * FROM t") == "1|1\n");
    future.log->append("t", 0, {{.key = "1"}});
    future.log->compact("t", 0, 2);
    future.log->erase("t", 0, 1);
    future.put(2, 2);
    CHECK(future.sql("SELECT * FROM t") == "2|2\n");
}

}  // namespace
}  // namespace dlog::contract
