/// The files that persist the rows of keyed tables across restarts.
#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>
#include <utility>

#include "instance/testing_session.h"
#include "rowstore/testing_table_files.h"

namespace dlog::contract {
namespace {

/// Streams bytes in pieces, as a copy of a table's file.
class Bytes : public TableCopy {
  public:
    explicit Bytes(std::string bytes, bool has_end = true)
        : bytes_(std::move(bytes)), has_end_(has_end) {}

    Result<std::optional<std::string_view>> next() override {
        if (std::exchange(is_waiting_, !is_waiting_)) return std::string_view();
        constexpr std::size_t kPiece = 100'000;
        const std::string_view piece = std::string_view(bytes_).substr(at_, kPiece);
        at_ += piece.size();
        if (!piece.empty()) return piece;
        if (!has_end_) return std::unexpected(Error{.message = "the other node has died"});
        return std::nullopt;
    }

  private:
    const std::string bytes_;
    const bool has_end_;
    std::size_t at_ = 0;
    bool is_waiting_ = true;
};

/// A log that can fetch a table's file from another engine.
class SharedLog : public TestingLog {
  public:
    using Answer = std::function<std::unique_ptr<TableCopy>(const Topic&, const std::string&)>;
    void set_answer(Answer answer) { answer_ = std::move(answer); }

    std::unique_ptr<TableCopy> find_copy(const TopicPtr& topic, const std::string& version,
                                         std::int64_t /*least*/) override {
        return answer_ ? answer_(*topic, version) : nullptr;
    }

  private:
    Answer answer_;
};

/// A long-lived engine with its own directory.
struct OtherEngine {
    explicit OtherEngine(const std::shared_ptr<SharedLog>& log) : sql(log, *engine) {}
    std::unique_ptr<TableCopy> copy(const Topic& topic, const std::string& version) {
        return engine->copy_table(topic.id, version, is_unwanted);
    }
    /// Returns the whole file.
    std::string bytes(const Topic& topic, const std::string& version) {
        std::string all;
        const auto pieces = copy(topic, version);
        REQUIRE(pieces);
        for (auto piece = pieces->next(); *piece; piece = pieces->next()) all += **piece;
        return all;
    }

    const TablesDirectory dir{"other"};
    const std::unique_ptr<Engine> engine =
        *open_engine({.tables_dir = dir.path(), .table_tail_records = 10});
    TestingSession sql;
    std::atomic<bool> is_unwanted = false;
};

/// Simulates a full disk by limiting the size of this process's files while it exists.
class FullDisk {
  public:
    explicit FullDisk(rlim_t bytes) {
        ::getrlimit(RLIMIT_FSIZE, &before_);
        const rlimit limit{.rlim_cur = bytes, .rlim_max = before_.rlim_max};
        ::setrlimit(RLIMIT_FSIZE, &limit);
    }
    FullDisk(const FullDisk&) = delete;
    FullDisk& operator=(const FullDisk&) = delete;
    ~FullDisk() {
        ::setrlimit(RLIMIT_FSIZE, &before_);
        std::signal(SIGXFSZ, handler_);
    }

  private:
    rlimit before_{};
    /// The signal would end the process; if it is ignored, writes fail with EFBIG.
    void (*const handler_)(int) = std::signal(SIGXFSZ, SIG_IGN);
};

TEST_CASE("the history in a file counts only as far as the log still has it") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t",
                    .fields = {{"id", "BIGINT", true}, {"n", "BIGINT"}},
                    .history_ms = 3'600'000});
    for (int n = 0; n < 100; ++n)
        log->append("t", 0, {{.key = "1", .value = "{\"n\":" + std::to_string(n) + '}'}});
    const TablesDirectory dir;
    const auto at = [&](const std::string& version) {
        return query_new_engine(log, dir, "SELECT n FROM t AT (VERSION => " + version + ')');
    };
    CHECK(at("5") == "4\n");
    CHECK(at("5") == "4\n");
    log->compact("t", 0, 50);
    CHECK(at("5").starts_with("72000 "));
    CHECK(at("50") == "49\n");
}

TEST_CASE("the next process reads only what is new, unless the file is damaged") {
    const auto log = std::make_shared<TestingLog>();
    const TablesDirectory dir;
    REQUIRE(query_new_engine(log, dir, "CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    REQUIRE(query_new_engine(log, dir, "INSERT INTO t SELECT range, range FROM range(5000)") == "");
    const std::string sum = "SELECT count(*), sum(n) FROM t";
    CHECK(query_new_engine(log, dir, sum) == "5000|12497500\n");
    REQUIRE(dir.files().size() == 1);

    const auto records_for = [&](std::string_view text, const std::string& answer) {
        const auto before = log->records_read();
        CHECK(query_new_engine(log, dir, text) == answer);
        return log->records_read() - before;
    };
    CHECK(records_for(sum, "5000|12497500\n") == 0);
    log->append("t", 0, {{.key = "7"}});
    CHECK(records_for(sum, "4999|12497493\n") == 1);

    std::fstream file(dir.files().at(0), std::ios::in | std::ios::out | std::ios::binary);
    file << std::string(20'000, 'x');
    file.close();
    CHECK(records_for(sum, "4999|12497493\n") == 5001);

    CHECK(query_new_engine(log, dir, "ALTER TABLE t ADD COLUMN name VARCHAR") == "");
    CHECK(query_new_engine(log, dir, "SELECT * FROM t WHERE id = 8") == "8|8|NULL\n");
    CHECK(query_new_engine(log, dir, "DROP TABLE t") == "");
}

TEST_CASE("facts go to the file as other rows do, and keep their past") {
    const auto log = std::make_shared<TestingLog>();
    const TablesDirectory dir;
    REQUIRE(query_new_engine(log, dir, "CREATE FACTS kb") == "");
    REQUIRE(query_new_engine(
                log, dir,
                "INSERT INTO kb (subject, predicate, object, graph) SELECT '<s' || range || '>', "
                "'<p' || range % 3 || '>', '\"' || range || '\"', '' FROM range(300)") == "");
    REQUIRE(query_new_engine(log, dir, "DELETE FROM kb WHERE subject = '<s4>'") == "");
    const auto before = log->records_read();
    CHECK(query_new_engine(log, dir, "SELECT count(*) FROM kb WHERE predicate = '<p1>'") == "99\n");
    CHECK(query_new_engine(log, dir, "SELECT object FROM kb WHERE subject = '<s7>'") == "\"7\"\n");
    CHECK(query_new_engine(log, dir, "SELECT count(*) FROM kb AT (VERSION => 300)") == "300\n");
    // The file has all but the last record, which is read each time.
    CHECK(log->records_read() - before == 3);
}

TEST_CASE("a damaged block anywhere in the file is answered with the log's rows") {
    const auto log = std::make_shared<TestingLog>();
    const TablesDirectory dir;
    REQUIRE(query_new_engine(log, dir, "CREATE TABLE t (id BIGINT PRIMARY KEY, name VARCHAR)") ==
            "");
    REQUIRE(query_new_engine(
                log, dir, "INSERT INTO t SELECT range, md5(range::TEXT) FROM range(40000)") == "");
    const std::string all = "SELECT count(*), sum(id), sum(length(name)) FROM t";
    const std::string answer = "40000|799980000|1280000\n";
    REQUIRE(query_new_engine(log, dir, all) == answer);
    const auto read_anew =
        corruption_blocks(*log, dir, [&] { CHECK(query_new_engine(log, dir, all) == answer); });
    CHECK(read_anew > 1);
}

TEST_CASE("a fresh engine begins with a copy of another's file") {
    const auto log = std::make_shared<SharedLog>();
    OtherEngine other(log);
    REQUIRE(other.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    REQUIRE(other.sql("INSERT INTO t SELECT range, range FROM range(5000)") == "");
    const std::string sum = "SELECT count(*), sum(n) FROM t";
    REQUIRE(other.sql(sum) == "5000|12497500\n");
    log->append("t", 0, {{.key = "7"}});

    log->set_answer([&](const Topic& topic, const std::string& version) {
        CHECK(other.engine->table_position(topic.id, version) == 5000);
        CHECK(other.engine->table_position(topic.id, "another") == 0);
        return other.copy(topic, version);
    });
    const auto before = log->records_read();
    {
        const TablesDirectory dir;
        CHECK(query_new_engine(log, dir, sum) == "4999|12497493\n");
        CHECK(log->records_read() - before == 1);
        log->set_answer({});
        CHECK(query_new_engine(log, dir, sum) == "4999|12497493\n");
        CHECK(log->records_read() - before == 2);
        CHECK(dir.files().size() == 1);
    }
    CHECK(other.dir.files().size() == 1);

    // The other engine has not read the table since the column was added.
    log->set_answer(
        [&](const Topic& topic, const std::string& version) { return other.copy(topic, version); });
    log->alter(*log->find("t"), {.fields = {{{"id", "BIGINT", true}, {"n", "VARCHAR"}}}}).value();
    const TablesDirectory dir;
    CHECK(query_new_engine(log, dir, "SELECT max(n) FROM t") == "999\n");
    CHECK(log->records_read() - before == 2 + 5001);
}

TEST_CASE("whatever is wrong with a copy, the rows are those of the topic") {
    const auto log = std::make_shared<SharedLog>();
    OtherEngine other(log);
    for (const std::string table : {"t", "u"}) {
        REQUIRE(other.sql("CREATE TABLE " + table + " (id BIGINT PRIMARY KEY, n VARCHAR)") == "");
        REQUIRE(other.sql("INSERT INTO " + table + " SELECT range, md5(range::TEXT || '" + table +
                          "') FROM range(20000)") == "");
        REQUIRE(other.sql("SELECT count(*) FROM " + table) == "20000\n");
    }
    const std::string all = "SELECT count(*), min(n), max(n) FROM t";
    const std::string answer = other.sql(all);
    const auto read_for = [&](const SharedLog::Answer& copy) {
        log->set_answer(copy);
        const TablesDirectory dir;
        const auto before = log->records_read();
        CHECK(query_new_engine(log, dir, all) == answer);
        CHECK(dir.files().size() == 1);
        return log->records_read() - before;
    };
    const auto changed = [&](const std::function<void(std::string&)>& change) {
        return [&, change](const Topic& topic, const std::string& version) {
            std::string bytes = other.bytes(topic, version);
            change(bytes);
            return std::make_unique<Bytes>(std::move(bytes));
        };
    };
    CHECK(read_for(changed([](std::string&) {})) == 0);
    CHECK(read_for(changed([](std::string& bytes) { bytes.clear(); })) == 20000);
    CHECK(read_for(changed([](std::string& bytes) { bytes.resize(bytes.size() / 2); })) == 20000);
    CHECK(read_for(changed([](std::string& bytes) { bytes.replace(0, 20'000, 20'000, 'x'); })) ==
          20000);
    // Every block is corrupt, but the headers are intact.
    CHECK(read_for(changed([](std::string& bytes) {
              for (std::size_t at = 3 * 4096 + 1000; at + 100 < bytes.size(); at += 256 << 10)
                  bytes.replace(at, 100, 100, 'x');
          })) == 20000);
    CHECK(read_for([&](const Topic& topic, const std::string& version) {
              return std::make_unique<Bytes>(other.bytes(topic, version), false);
          }) == 20000);
    CHECK(read_for([&](const Topic& /*topic*/, const std::string& version) {
              return other.copy(**log->find("u"), version);
          }) == 20000);

    // An old copy is usable, unless the log has since lost records that it contains.
    std::string old;
    read_for([&](const Topic& topic, const std::string& version) {
        old = other.bytes(topic, version);
        return nullptr;
    });
    const auto give_old = [&](const Topic&, const std::string&) {
        return std::make_unique<Bytes>(old);
    };
    log->append("t", 0, {{.key = "none", .value = "{}"}, {.key = "none"}});
    CHECK(read_for(give_old) == 2);
    const auto shorter = std::make_shared<SharedLog>();
    shorter->add_topic(**log->find("t"));
    for (int i = 0; i < 50; ++i) shorter->append("t", 0, {{.key = "1", .value = R"({"n":"a"})"}});
    shorter->set_answer(give_old);
    const TablesDirectory dir;
    CHECK(query_new_engine(shorter, dir, all) == "1|a|a\n");
}

TEST_CASE("a copy is of one moment, whatever is written meanwhile") {
    const auto log = std::make_shared<SharedLog>();
    OtherEngine other(log);
    REQUIRE(other.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    REQUIRE(other.sql("INSERT INTO t SELECT range, 0 FROM range(1000)") == "");
    int copies = 0;
    log->set_answer([&](const Topic& topic, const std::string& version) {
        auto copy = other.copy(topic, version);
        if (copy) ++copies;
        return copy;
    });
    std::atomic<bool> is_done = false;
    std::thread writer([&] {
        while (!is_done) CHECK(other.sql("UPDATE t SET n = n + 1") == "");
    });
    for (int i = 0; i < 8; ++i) {
        const TablesDirectory dir;
        CHECK(query_new_engine(log, dir, "SELECT count(*), max(n) - min(n) FROM t") == "1000|0\n");
    }
    is_done = true;
    writer.join();
    CHECK(copies > 0);
}

TEST_CASE("a log that has lost its end and grown again is read anew") {
    const auto log = std::make_shared<SharedLog>();
    OtherEngine other(log);
    REQUIRE(other.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    REQUIRE(other.sql("INSERT INTO t SELECT range, 1 FROM range(100)") == "");
    const TablesDirectory dir;
    const std::string all = "SELECT count(*), sum(n) FROM t";
    const auto replace_end = [&](std::int64_t left, int value) {
        log->lose_end("t", 0, left);
        std::vector<NewRecord> records(200);
        for (std::size_t i = 0; i < records.size(); ++i) {
            records[i].key = std::to_string(i % 50);
            records[i].value = "{\"n\":" + std::to_string(value) + "}";
        }
        log->append("t", 0, std::move(records));
    };
    CHECK(query_new_engine(log, dir, all) == "100|100\n");
    CHECK(other.sql(all) == "100|100\n");

    // Neither the file, nor the tail, nor another node's copy may be continued with the new
    // records.
    replace_end(20, 2);
    CHECK(query_new_engine(log, dir, all) == "50|100\n");
    log->set_answer(
        [&](const Topic& topic, const std::string& version) { return other.copy(topic, version); });
    const TablesDirectory fresh;
    CHECK(query_new_engine(log, fresh, all) == "50|100\n");
    CHECK(other.sql(all) == "50|100\n");

    // Truncating the log also removes the rows of the lost records.
    log->lose_end("t", 0, 20);
    CHECK(query_new_engine(log, dir, all) == "20|20\n");
    CHECK(other.sql(all) == "20|20\n");
    CHECK(other.sql("INSERT INTO t VALUES (1000, 5)") == "");
    CHECK(other.sql(all) == "21|25\n");
}

TEST_CASE("a disk that is full costs the file, not the answer") {
    const auto log = std::make_shared<SharedLog>();
    OtherEngine other(log);
    REQUIRE(other.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n VARCHAR)") == "");
    REQUIRE(other.sql("INSERT INTO t SELECT range, md5(range::TEXT) FROM range(20000)") == "");
    const std::string all = "SELECT count(*), min(n), max(n) FROM t";
    const std::string answer = other.sql(all);
    log->set_answer(
        [&](const Topic& topic, const std::string& version) { return other.copy(topic, version); });
    for (const rlim_t bytes : {0, 5'000, 300'000, 600'000}) {
        CAPTURE(bytes);
        const TablesDirectory dir;
        const auto before = log->records_read();
        {
            const FullDisk full(bytes);
            CHECK(query_new_engine(log, dir, all) == answer);
            CHECK(log->records_read() - before == 20000);
        }
        // The disk has space again, and any leftover files are harmless.
        CHECK(query_new_engine(log, dir, all) == answer);
    }
}

}  // namespace
}  // namespace dlog::contract
