#include "tiers/policy.h"

#include <doctest/doctest.h>

#include <vector>

namespace dlog::tiers {
namespace {

/// Each record has 10 bytes, and the record before offset N was appended at time N.
struct PolicyLog {
    PolicyLog() {
        config.retention_ms = -1;
        for (const std::int64_t base : {300, 400, 500}) {
            segments.push_back({.base_offset = Offset(base),
                                .end_offset = Offset(base + 100),
                                .size_bytes = 1000,
                                .max_timestamp = Timestamp{base + 100},
                                .last_append = Timestamp{base + 100}});
        }
        // The last two entries overlap the local segments.
        for (std::int64_t start = 0; start < 480; start += 120) {
            RemoteSegment& entry = list.recent.emplace_back();
            entry.id.start = Offset(start);
            list.end = entry.end = Offset(start + 120);
            entry.log_bytes = 1200;
            entry.max_timestamp = entry.last_append = Timestamp{start + 120};
        }
    }
    [[nodiscard]] LocalLog local() const {
        return {config, segments, Offset(0), Offset(300), Timestamp{600}};
    }
    [[nodiscard]] std::int64_t retained_from(bool is_checked = true) const {
        RetentionScan scan(local(), list, is_checked);
        for (const RemoteSegment& entry : list.recent) {
            if (!scan.expire(extent_of(entry))) break;
        }
        return scan.finish(local()).value;
    }

    storage::LogConfig config;
    std::vector<storage::Segment> segments;
    SegmentList list;
};

TEST_CASE("retention.bytes never deletes records within the limit (KAFKA-20732)") {
    PolicyLog log;
    CHECK(log.retained_from() == 0);
    for (std::int64_t limit = 0; limit < 7000; limit += 50) {
        log.config.retention_bytes = limit;
        const std::int64_t kept = (600 - log.retained_from()) * 10;
        CHECK(kept >= std::min<std::int64_t>(limit, 6000));
        CHECK(kept <= limit + 2 * 1200);
    }
}

TEST_CASE("retention.ms expires remote segments, and then local ones") {
    PolicyLog log;
    log.config.retention_ms = 400;
    CHECK(log.retained_from() == 120);
    log.config.retention_ms = 150;
    CHECK(log.retained_from() == 400);
    log.config.deletes_old = false;
    CHECK(log.retained_from() == 0);
}

TEST_CASE("stale entries do not expire the local records that reuse their offsets") {
    PolicyLog log;
    for (RemoteSegment& entry : log.list.recent) entry.max_timestamp = Timestamp{1};
    log.config.retention_ms = 400;
    CHECK(log.retained_from(false) == 300);
}

TEST_CASE("nothing expires while the remote segments are unknown") {
    PolicyLog log;
    log.list = {};
    log.config.retention_ms = 0;
    CHECK(log.retained_from(false) == 0);
}

TEST_CASE("local retention goes by the append time and the size, and spares compacted logs") {
    PolicyLog log;
    log.segments[0].max_timestamp = Timestamp{9000};
    CHECK(log.local().local_retention_end() == Offset(0));
    log.config.tier.local_retention_ms = 150;
    CHECK(log.local().local_retention_end() == Offset(400));
    log.config.tier.local_retention_bytes = 1000;
    CHECK(log.local().local_retention_end() == Offset(500));
    log.config.compacts = true;
    CHECK(log.local().local_retention_end() == Offset(0));
}

TEST_CASE("an upload is due by size, by age, or when local retention waits for it") {
    PolicyLog log;
    const Backlog waiting{Offset(480), Offset(600), Timestamp{480}, 1201, milliseconds(121)};
    CHECK(!is_upload_due(log.local(), waiting));
    Backlog large = waiting;
    large.segment_bytes = 1200;
    CHECK(is_upload_due(log.local(), large));
    Backlog old = waiting;
    old.segment_age = milliseconds(120);
    CHECK(is_upload_due(log.local(), old));
    log.config.tier.local_retention_ms = 50;
    CHECK(is_upload_due(log.local(), waiting));
}

TEST_CASE("local retention cannot cause tiny uploads in quick succession") {
    PolicyLog log;
    log.config.tier.local_retention_ms = 0;
    Backlog tiny{Offset(480), Offset(600), Timestamp{480}, 64 << 20, seconds(600)};
    CHECK(!is_upload_due(log.local(), tiny));
    tiny.first_appended = Timestamp{600 - 10'000};
    CHECK(is_upload_due(log.local(), tiny));
}

TEST_CASE("remote.copy.lag delays uploads, and does not count as upload lag (KIP-1241)") {
    PolicyLog log;
    CHECK(log.local().copyable_end() == Offset(600));
    CHECK(log.local().upload_lag(Offset(350), Timestamp{350}) == milliseconds(250));
    log.config.tier.copy_lag_ms = 150;
    CHECK(log.local().copyable_end() == Offset(400));
    CHECK(log.local().upload_lag(Offset(350), Timestamp{350}) == milliseconds(50));
    CHECK(log.local().upload_lag(Offset(400), Timestamp{400}) == Duration{});
    log.config.tier.copy_lag_bytes = 1000;
    CHECK(log.local().copyable_end() == Offset(500));
}

TEST_CASE("the copy of a compacted log is replaced once it is twice as large, or too old") {
    PolicyLog log;
    Extent listed{.start = Offset(300), .end = Offset(500), .log_bytes = 3900};
    CHECK(!is_rewrite_due(log.local(), listed, Timestamp{0}));
    log.config.max_compaction_lag_ms = 100;
    CHECK(is_rewrite_due(log.local(), listed, Timestamp{0}));
    CHECK(!is_rewrite_due(log.local(), listed, Timestamp{550}));
    listed.log_bytes = 4000;
    CHECK(is_rewrite_due(log.local(), listed, Timestamp{550}));
}

}  // namespace
}  // namespace dlog::tiers
