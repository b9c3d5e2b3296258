#include "contract/transaction_snapshot.h"

#include <doctest/doctest.h>

#include <string>

#include "contract/testing_log.h"

namespace dlog::contract {
namespace {

struct ThreeTables {
    static constexpr std::int64_t kProducer = 7;

    ThreeTables() {
        for (const char* const name : {"a", "b", "c"})
            log.add_topic({.name = name, .fields = {{.name = "id", .is_key = true}}});
    }

    /// Returns the topic's stable end, or the SQLSTATE.
    std::string cut(const char* name, SnapshotKind kind) {
        const TopicPtr topic = *log.find(name);
        const auto cuts = snapshot.cut({&topic, 1}, kind);
        return cuts ? std::to_string(cuts->at(0).at(0).stable_end()) : cuts.error().sqlstate;
    }

    TestingLog log;
    TransactionSnapshot snapshot{log};
};

TEST_CASE_FIXTURE(ThreeTables, "a lasting snapshot cuts each table on first use, and no other") {
    log.set_available("c", false);
    CHECK(cut("a", SnapshotKind::kLasting) == "0");
    log.append("b", 0, "later");
    CHECK(cut("b", SnapshotKind::kLasting) == "0");
    CHECK(log.calls_of_ranges() == 2);
    snapshot.renew();
    CHECK(cut("b", SnapshotKind::kLasting) == "1");
}

TEST_CASE_FIXTURE(ThreeTables, "a statement needs a timestamp only for a late table") {
    CHECK(cut("a", SnapshotKind::kStatement) == "0");
    CHECK(log.calls_of_ranges_at() == 0);
    log.append("b", 0, "before the timestamp");
    CHECK(cut("b", SnapshotKind::kStatement) == "1");
    log.append("c", 0, "after the timestamp");
    CHECK(cut("c", SnapshotKind::kStatement) == "0");
    CHECK(cut("c", SnapshotKind::kLatest) == "1");
}

TEST_CASE_FIXTURE(ThreeTables, "a late table makes a snapshot stale if an early cut has changed") {
    log.append("a", 0, "debit", kProducer);
    log.append("b", 0, "credit", kProducer);
    CHECK(cut("a", SnapshotKind::kStatement) == "0");
    log.commit(kProducer, /*has_markers=*/false);
    CHECK(cut("b", SnapshotKind::kStatement) == "40001");
    CHECK(snapshot.is_stale());
    snapshot.renew();
    CHECK(!snapshot.is_stale());
}

TEST_CASE("a snapshot that the log replaces by another fails") {
    struct ForgetfulLog : TestingLog {
        Result<SnapshotRanges> ranges_at(std::span<const TopicPtr> topics,
                                         const std::optional<Snapshot>& /*snapshot*/) override {
            return TestingLog::ranges_at(topics, std::nullopt);
        }
    } log;
    log.add_topic({.name = "a"});
    const TopicPtr topic = *log.find("a");
    TransactionSnapshot snapshot(log);
    REQUIRE(snapshot.fix());
    log.append("a", 0, "later");
    CHECK(snapshot.cut({&topic, 1}, SnapshotKind::kLasting).error().sqlstate == "40001");
    CHECK(snapshot.cut_at(topic, INT64_MAX).error().sqlstate == "40001");
}

TEST_CASE_FIXTURE(ThreeTables, "time travel never goes beyond the snapshot") {
    const TopicPtr topic = *log.find("a");
    log.append("a", 0, "first");
    const std::int64_t then = log.now_ns();
    log.append("a", 0, "second");
    REQUIRE(snapshot.fix());
    log.append("a", 0, "third");
    CHECK(snapshot.cut_at(topic, -5)->value().at(0).end == 0);
    CHECK(snapshot.cut_at(topic, then)->value().at(0).end == 1);
    CHECK(snapshot.cut_at(topic, INT64_MAX)->value().at(0).end == 2);
    log.mark_copied("a");
    CHECK(!*snapshot.cut_at(topic, then));
}

TEST_CASE("a partition with only copied records does not disable commit times") {
    struct PartlyCopiedLog : TestingLog {
        Result<SnapshotRanges> ranges_at(std::span<const TopicPtr> topics,
                                         const std::optional<Snapshot>& snapshot) override {
            auto found = TestingLog::ranges_at(topics, snapshot);
            for (auto& cuts : found->ranges) cuts.at(0).has_commit_times = false;
            return found;
        }
    } log;
    log.add_topic({.name = "t", .partition_count = 2});
    log.append("t", 0, "old");
    const std::int64_t before = log.now_ns();
    log.append("t", 1, "new");
    TransactionSnapshot snapshot(log);
    CHECK(!*snapshot.cut_at(*log.find("t"), before));
    CHECK(*snapshot.cut_at(*log.find("t"), log.now_ns()));
}

}  // namespace
}  // namespace dlog::contract
