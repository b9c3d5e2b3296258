#include "metadata/backupplan/plan.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "base/time_text.h"

namespace dlog::backupplan {
namespace {

/// Returns the next time, to the minute, after Friday, 2027-01-01, 02:30.
std::string next_of(std::string_view text) {
    const auto schedule = Schedule::parse(text);
    REQUIRE_MESSAGE(schedule.has_value(), std::string(text));
    return utc_text(schedule->next_after({*parse_rfc3339("2027-01-01T02:30:00Z")})).substr(0, 16);
}

Timestamp at_minute(std::int64_t minute) {
    return Timestamp{minute * 60'000};
}

/// A backup every six hours, which is overdue after one.
struct Planned {
    void attempt(std::int64_t minute, Outcome outcome) {
        begin_attempt(history, settings, NodeId(2), at_minute(minute));
        end_attempt(history, std::move(outcome), at_minute(minute + 1));
    }
    [[nodiscard]] std::int64_t next(std::int64_t minute) const {
        return next_run(settings, history, at_minute(minute)).ms / 60'000;
    }
    [[nodiscard]] Status status(std::int64_t minute) const {
        return status_of(settings, history, at_minute(minute));
    }

    Settings settings{
        .url = "saved", .schedule = *Schedule::parse("6h"), .overdue_after = seconds(3'600)};
    History history;
};

TEST_CASE("a schedule is an interval or a cron expression in UTC (crontab(5))") {
    CHECK(next_of("6h") == "2027-01-01T06:00");
    CHECK(next_of("30 2 * * *") == "2027-01-02T02:30");
    CHECK(next_of(" */20  * * * *") == "2027-01-01T02:40");
    CHECK(next_of("5,45 1-9/4 * * 7") == "2027-01-03T01:05");
    CHECK(next_of("0 0 * MAR mon-fri") == "2027-03-01T00:00");
    CHECK(next_of("0 0 29 2 *") == "2028-02-29T00:00");
    CHECK(next_of("0 0 15 * mon") == "2027-01-04T00:00");
    CHECK(next_of("0 0 */10 * mon") == "2027-01-11T00:00");
    for (const std::string text :
         {"", "6", "999ms", "366d", "* * * *", "60 * * * *", "* * 0 * *", "5-1 * * * *",
          "*/0 * * * *", "5/2 * * * *", "1, * * * *", "* * * * monday", "0 0 30 2 *"}) {
        CHECK_MESSAGE(!Schedule::parse(text).has_value(), text);
    }
}

TEST_CASE("the first backup starts at once, and missed ones are made up once") {
    Planned plan;
    CHECK(plan.next(10) == 10);
    plan.attempt(10, {.is_success = true, .backup_id = "a"});
    CHECK(plan.next(11) == 360);
    CHECK(plan.next(2'000) == 360);
    plan.attempt(2'000, {.is_success = true, .backup_id = "b"});
    CHECK(plan.next(2'001) == 2'160);
    plan.settings.url = "elsewhere";
    CHECK(plan.next(2'001) == 2'001);
}

TEST_CASE("a failure is retried with backoff, and no later than the next scheduled time") {
    Planned plan;
    std::int64_t minute = 0;
    for (const std::int64_t wanted : {2, 5, 10, 19, 36, 69, 130, 191, 252, 313, 360, 421}) {
        plan.attempt(minute, {.error = "no space"});
        minute = plan.next(minute + 1);
        CHECK(minute == wanted);
    }
    CHECK(plan.history.attempts.size() == kAttemptsMax);
    CHECK(plan.history.failure_count == 12);
    plan.attempt(421, {.is_success = true, .backup_id = "a"});
    plan.attempt(720, {.error = "no space"});
    CHECK(plan.next(721) == 722);
}

TEST_CASE("only a complete backup ends an overdue state") {
    Planned plan;
    CHECK(plan.status(60).problem.empty());
    CHECK(plan.status(61).problem.contains("overdue. It has not started"));
    plan.attempt(70, {.is_success = true, .backup_id = "a"});
    CHECK(plan.status(420).problem.empty());
    plan.attempt(360, {.backup_id = "b", .error = "t has no leader"});
    CHECK_FALSE(plan.status(420).is_overdue);
    CHECK(plan.status(421).is_overdue);
    CHECK(plan.status(421).problem.ends_with("on node 2, failed: t has no leader"));
    CHECK(plan.status(421).json.contains(R"("outcome":"incomplete","backup":"b")"));
    plan.attempt(430, {.is_success = true, .backup_id = "c", .error = "pruning failed"});
    CHECK_FALSE(plan.status(431).is_overdue);
    CHECK(plan.status(431).problem.ends_with("succeeded, but pruning failed"));
}

TEST_CASE("a clock that was far ahead postpones neither backups nor the alert") {
    Planned plan;
    plan.attempt(1'000'000, {.is_success = true, .backup_id = "a"});
    CHECK(plan.next(10) == 10);
    plan.attempt(10, {.error = "no space"});
    CHECK(plan.status(421).is_overdue);
}

}  // namespace
}  // namespace dlog::backupplan
