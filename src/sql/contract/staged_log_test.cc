#include "contract/staged_log.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <limits>

#include "contract/testing_log.h"

namespace dlog::contract {
namespace {

/// A buffer limit of about twenty small records.
constexpr std::size_t kSmall = 4000;

/// Accepts `changes_left` changes and rejects all later ones, as if its node had crashed.
class DyingLog : public TestingLog {
  public:
    int changes_left = std::numeric_limits<int>::max();

    Result<void> create(NewTopic topic) override {
        return lives() ? TestingLog::create(std::move(topic)) : dead();
    }
    Result<void> drop(const TopicPtr& topic) override {
        return lives() ? TestingLog::drop(topic) : dead();
    }
    Result<void> alter(const TopicPtr& topic, TopicChange change) override {
        return lives() ? TestingLog::alter(topic, std::move(change)) : dead();
    }
    Result<void> delete_before(const TopicEnds& ends) override {
        return lives() ? TestingLog::delete_before(ends) : dead();
    }
    std::unique_ptr<Writer> write() override {
        return std::make_unique<DyingWriter>(*this, TestingLog::write());
    }

  private:
    struct DyingWriter : Writer {
        DyingWriter(DyingLog& of, std::unique_ptr<Writer> to) : log(of), writer(std::move(to)) {}
        Result<void> add(std::vector<NewRecord> records) override {
            return writer->add(std::move(records));
        }
        Result<void> commit() override { return commit_if_unchanged({}); }
        Result<void> commit_if_unchanged(std::span<const TopicEnds> read) override {
            return log.lives() ? writer->commit_if_unchanged(read) : dead();
        }
        DyingLog& log;
        std::unique_ptr<Writer> writer;
    };

    bool lives() { return changes_left-- > 0; }
    static Result<void> dead() {
        return std::unexpected(Error{.sqlstate = "57P01", .message = ""});
    }
};

void add(StagedLog& log, const std::string& topic, const std::string& value,
         std::size_t count = 1) {
    REQUIRE(
        log.add(std::vector(count, NewRecord{.topic = *log.find(topic), .value = value}), true));
    log.show_added();
}

/// Returns the concatenated values, or the SQLSTATE on error.
std::string values_of(Log& log, const std::string& name) {
    const TopicPtr topic = *log.find(name);
    if (!topic) return "absent";
    const auto ranges = log.ranges({&topic, 1});
    if (!ranges) return ranges.error().sqlstate;
    std::string values;
    const auto cursor = log.read({.topic = topic, .range = ranges->at(0).at(0)});
    while (const RecordsPtr records = *cursor->next())
        for (const Record& record : records->all())
            if (!topic->is_keyed() || record.key.data() != nullptr) values += record.value;
    return values;
}

struct Logs {
    Logs() {
        for (const char* const name : {"a", "b"}) {
            log->add_topic({.name = name});
            log->append(name, 0, "o");
        }
    }
    std::shared_ptr<DyingLog> log = std::make_shared<DyingLog>();
    StagedLog staged{log, kSmall};
};

TEST_CASE_FIXTURE(Logs, "beyond the limit only the largest topic cannot be read") {
    add(staged, "a", "x");
    add(staged, "b", "y", 100);
    CHECK(log->greatest_write() == 100);
    CHECK(values_of(staged, "a") == "ox");
    CHECK(values_of(staged, "b") == "54000");
    CHECK(staged.truncate(*staged.find("b")).error().sqlstate == "54000");
    const Step step = staged.set_savepoint();
    add(staged, "b", "z");
    REQUIRE(staged.roll_back_to(step));
    CHECK(values_of(*log, "b") == "o");
    REQUIRE(staged.commit({}));
    CHECK(values_of(*log, "b") == "o" + std::string(100, 'y'));
}

TEST_CASE_FIXTURE(Logs, "a savepoint takes back all records that were sent, or none") {
    add(staged, "a", "x");
    const Step first = staged.set_savepoint();
    REQUIRE(staged.create({.name = "c", .fields = {}, .settings = {}}));
    add(staged, "c", "y", 100);
    CHECK(values_of(*log, "c").empty());
    const Step second = staged.set_savepoint();
    add(staged, "c", "z", 100);
    CHECK(staged.roll_back_to(second).error().sqlstate == "54000");
    REQUIRE(staged.roll_back_to(first));
    CHECK(values_of(*log, "c") == "absent");
    REQUIRE(staged.commit({}));
    CHECK(values_of(*log, "a") == "ox");
}

TEST_CASE_FIXTURE(Logs, "no savepoint hides that earlier records have not reached the log") {
    add(staged, "a", "x", 18);
    const Step step = staged.set_savepoint();
    log->forbid("a");
    REQUIRE(!staged.add(std::vector(10, NewRecord{.topic = *staged.find("b")}), true));
    CHECK(staged.roll_back_to(step).error().sqlstate == "54000");
}

TEST_CASE_FIXTURE(Logs, "rows of a table that replaces another wait up to a higher limit") {
    REQUIRE(staged.drop(*staged.find("a")));
    REQUIRE(staged.create({.name = "a", .fields = {}, .settings = {}}));
    add(staged, "a", "x", 50);
    CHECK(values_of(staged, "a").size() == 50);
    const auto more = staged.add(std::vector(500, NewRecord{.topic = *staged.find("a")}), true);
    CHECK(more.error().sqlstate == "54000");
}

TEST_CASE("a crash between any two steps of a commit leaves the old rows or their copies") {
    bool has_committed = false;
    int crash_count = 0;
    for (; !has_committed; ++crash_count) {
        CAPTURE(crash_count);
        const auto log = std::make_shared<DyingLog>();
        StagedLog staged(log);
        for (const std::string name : {"renamed", "replaced", "emptied", "keyed"}) {
            log->add_topic({.name = name});
            log->append(name, 0, "o");
            REQUIRE(values_of(staged, name) == "o");
        }
        REQUIRE(staged.drop(*staged.find("renamed")));
        REQUIRE(staged.drop(*staged.find("replaced")));
        REQUIRE(staged.truncate(*staged.find("emptied")));
        REQUIRE(staged.alter(*staged.find("keyed"), {.fields = {{{"id", "BIGINT", true}}}}));
        for (const char* const name : {"new", "replaced"})
            REQUIRE(staged.create({.name = name, .fields = {}, .settings = {}}));
        for (const char* const name : {"new", "replaced", "emptied"}) add(staged, name, "n");
        std::vector<NewRecord> rows{{.topic = *staged.find("keyed"), .key = "1", .value = "n"}};
        log->changes_left = crash_count;
        has_committed = staged
                            .commit({.more = [&] { return std::exchange(rows, {}); },
                                     .was_read = [](const Topic&) { return true; }})
                            .has_value();
        const auto has = [&](const char* name, const char* value) {
            return values_of(*log, name) != "absent" && values_of(*log, name).contains(value);
        };
        const bool is_new = has("new", "n");
        CHECK(has("emptied", is_new ? "n" : "o"));
        CHECK(has("keyed", is_new ? "n" : "o"));
        if (is_new) CHECK((has("replaced", "n") || has("replaced__replacement", "n")));
        if (!is_new) CHECK((has("replaced", "o") && has("renamed", "o")));
        if (!has_committed) continue;
        for (const char* const name : {"new", "replaced", "emptied", "keyed"})
            CHECK(values_of(*log, name) == "n");
    }
    CHECK(crash_count == 10);
}

}  // namespace
}  // namespace dlog::contract
