#include "contract/staged_log.h"

#include <doctest/doctest.h>

#include "contract/testing_log.h"

namespace dlog::contract {
namespace {

/// A buffer limit of about twenty small records.
constexpr std::size_t kSmall = 4000;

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
    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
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
    CHECK(values_of(*log, "c") == "absent");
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

TEST_CASE_FIXTURE(Logs, "a table that replaces another takes any number of rows") {
    REQUIRE(staged.drop(*staged.find("a")));
    REQUIRE(staged.create({.name = "a", .fields = {}, .settings = {}}));
    add(staged, "a", "x", 500);
    CHECK(values_of(*log, "a") == "o");
    REQUIRE(staged.commit({}));
    CHECK(values_of(*log, "a") == std::string(500, 'x'));
}

TEST_CASE_FIXTURE(Logs, "a commit applies all of its changes, or none") {
    log->add_topic({.name = "emptied"});
    log->append("emptied", 0, "o");
    REQUIRE(staged.rename(*staged.find("a"), "swap"));
    REQUIRE(staged.rename(*staged.find("b"), "a"));
    REQUIRE(staged.rename(*staged.find("swap"), "b"));
    REQUIRE(staged.truncate(*staged.find("emptied")));
    REQUIRE(staged.create({.name = "new", .fields = {}, .settings = {}}));
    for (const char* const name : {"a", "new", "emptied"}) add(staged, name, "n");
    const std::string id_of_b = (*log->find("b"))->id;
    const auto all_values = [&] {
        return values_of(*log, "a") + ' ' + values_of(*log, "b") + ' ' +
               values_of(*log, "emptied") + ' ' + values_of(*log, "new");
    };
    SUBCASE("all") {
        REQUIRE(staged.commit({}));
        CHECK(all_values() == "on o n n");
        CHECK((*log->find("a"))->id == id_of_b);
    }
    SUBCASE("none after a concurrent alteration") {
        REQUIRE(log->alter(*log->find("a"), {.settings = {{"comments", ""}}}));
        CHECK(is_outdated_definition(staged.commit({}).error()));
        staged.roll_back();
        CHECK(all_values() == "o o o absent");
    }
    SUBCASE("none if a name is taken") {
        log->add_topic({.name = "new"});
        CHECK(staged.commit({}).error().sqlstate == "40001");
        CHECK(all_values() == "o o o ");
    }
}

TEST_CASE("the error of a commit names a new table, and not its hidden topic") {
    struct LosingLog : TestingLog {
        struct Rejecting : Writer {
            Result<void> add(std::vector<NewRecord> records) override {
                return fail("57P03", records.at(0).topic->address() + " has no leader");
            }
            Result<void> commit() override { return {}; }
        };
        std::unique_ptr<Writer> write() override { return std::make_unique<Rejecting>(); }
    };
    StagedLog staged(std::make_shared<LosingLog>());
    REQUIRE(staged.create({.name = "c", .fields = {}, .settings = {}}));
    add(staged, "c", "n");
    CHECK(staged.commit({}).error().message == "c has no leader");
}

}  // namespace
}  // namespace dlog::contract
